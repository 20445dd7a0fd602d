//! Reads generated logs through small windows and buffers, and compares the result with what was written.

use super::aborted_transactions::{AbortedTransactions, RefetchPlan};
use super::buffer::{ENTRY_OVERHEAD, RecordBuffer};
use super::progress::{FetchProgress, ResponseFlaw};
use super::records_reader::{RecordsDestination, RecordsReadInterruption, RecordsReader};
use super::unreadable::Unreadable;
use super::{HeapDecompressor, RecordStore, WhenBufferFull, lane::Lane};
use crate::slot::Slot;
use kafka_view::compression::{Codec, Decompressor, compress};
use kafka_view::records::{BatchSettings, HEADER_LEN, NewRecord, RecordBatchBuilder, crc32, crc32c};
use kafka_view::{ReadError, Window};
use std::ops::RangeInclusive;
use std::vec;
use std::vec::Vec;

const CODECS: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

/// The offset of a record, and the length of its value.
type TestRecord = (i64, usize);

fn value((offset, len): TestRecord) -> Vec<u8> {
    offset.to_le_bytes().into_iter().cycle().take(len).collect()
}

/// A partition's log, as a broker would store it.
#[derive(Default)]
struct TestLog {
    /// The last offset and the bytes of each batch.
    batches: Vec<(i64, Vec<u8>)>,
    /// The producer ID and the offsets of each aborted transaction.
    aborted: Vec<(i64, RangeInclusive<i64>)>,
}

/// The sizes of the window, of the record buffer and of each read from the socket, and how the reader behaves.
#[derive(Clone, Copy)]
struct ReaderSetup {
    window: usize,
    buffer: usize,
    chunk: usize,
    can_wait: bool,
    has_decompressor: bool,
    /// The limit of the batch queue, if there is one.
    queue: Option<usize>,
}

const SMALL: ReaderSetup =
    ReaderSetup { window: 512, buffer: 256, chunk: 7, can_wait: true, has_decompressor: true, queue: None };

/// What a consumer has got out of a log.
#[derive(Debug, Default)]
struct ConsumedLog {
    records: Vec<TestRecord>,
    failures: Vec<(RangeInclusive<i64>, Unreadable)>,
    fetches: usize,
    /// The offset at which a batch that extends beyond its response has stopped the reader.
    cut_at: Option<i64>,
}

impl TestLog {
    fn push(&mut self, codec: Codec, entries: &[TestRecord]) -> &mut Vec<u8> {
        self.push_with(BatchSettings::default(), codec, entries)
    }

    fn push_with(&mut self, settings: BatchSettings, codec: Codec, entries: &[TestRecord]) -> &mut Vec<u8> {
        let mut plain = vec![0; 8192];
        let mut compressed = vec![0; 8192];
        let mut builder = RecordBatchBuilder::new(&mut plain, BatchSettings { base_offset: None, ..settings }).unwrap();
        for &entry in entries {
            let offset = Some(entry.0);
            let timestamp = entry.0 << 20;
            builder.push(&NewRecord { offset, timestamp, value: Some(&value(entry)), ..Default::default() }).unwrap();
        }
        let batch = builder.finish().unwrap().compress(codec, &mut compressed).unwrap();
        self.batches.push((batch.last_offset(), batch.as_bytes().to_vec()));
        &mut self.batches.last_mut().unwrap().1
    }

    fn push_transactional(&mut self, producer_id: i64, is_marker: bool) -> i64 {
        let offset = self.batches.len() as i64;
        let settings = BatchSettings {
            producer_id,
            producer_epoch: 0,
            base_sequence: 0,
            is_transactional: true,
            ..Default::default()
        };
        let batch = self.push_with(settings, Codec::None, &[(offset, 1)]);
        batch[22] |= u8::from(is_marker) << 5;
        update_checksum(batch);
        offset
    }

    /// Fetches up to the end of the log, and skips what fails.
    fn consume(&self, from: i64, setup: ReaderSetup) -> ConsumedLog {
        let mut window = vec![0; setup.window];
        let mut buffer = vec![0; setup.buffer];
        let mut history = vec![0; 1 << 17];
        let mut window = Window::new(&mut window);
        let mut decompressor = Decompressor::new(&mut history, 1 << 20);
        let mut heap = HeapDecompressor::new(setup.queue.unwrap_or(0));
        let mut store = match setup.queue {
            Some(_) => RecordStore::growing(&mut buffer, &mut heap, 0),
            None => RecordStore::new(&mut buffer, if setup.has_decompressor { Some(&mut decompressor) } else { None }),
        };
        let mut reader = RecordsReader::default();
        let mut progress = FetchProgress::new(from, -1);
        let mut aborted = AbortedTransactions::default();
        aborted.allow_heap_like(&store);
        let mut plan = RefetchPlan::NONE;
        let mut outcome = ConsumedLog::default();
        while let Some(first) = self.batches.iter().position(|(last, _)| *last >= progress.offset) {
            outcome.fetches += 1;
            assert!(outcome.fetches < 1000, "stuck at {progress:?}");
            aborted.start_partition(&plan, progress.offset);
            for (producer_id, offsets) in self.aborted.iter().filter(|(_, offsets)| *offsets.end() >= progress.offset) {
                aborted.add(*producer_id, *offsets.start());
            }
            // The limit of a response truncates its last batch.
            let first_len = self.batches[first].1.len();
            let limit = (plan.max_bytes() as usize).clamp(first_len, first_len + 1500);
            let field: Vec<u8> =
                self.batches[first..].iter().flat_map(|(_, bytes)| bytes).copied().take(limit).collect();
            let mut rest = &field[..];
            reader.start_records_field(field.len());
            loop {
                let on_batch =
                    &mut |batch: &kafka_view::records::BatchHeader<'_>| aborted.choose_batch_action(batch, &mut plan);
                let destination = RecordsDestination {
                    slot: Slot::at(3),
                    progress: &mut progress,
                    store: &mut store,
                    lane: Lane::FIRST,
                    when_full: if setup.can_wait { WhenBufferFull::Wait } else { WhenBufferFull::Skip },
                    is_buffer_taken: false,
                    on_batch,
                };
                let result = reader.read(&mut window, Some(destination));
                if setup.can_wait || result.is_ok() {
                    outcome.drain(&mut store);
                }
                let n = std::io::Read::read(&mut &rest[..rest.len().min(setup.chunk)], window.space()).unwrap();
                window.filled(n);
                rest = &rest[n..];
                match result {
                    Ok(()) => break,
                    Err(RecordsReadInterruption::NeedsInput) => assert!(n > 0, "it waits for bytes that cannot come"),
                    Err(RecordsReadInterruption::BufferFull) => assert!(setup.can_wait),
                    Err(RecordsReadInterruption::TooLongToSkip) => unreachable!("only a streamed batch is abandoned"),
                }
            }
            assert!(rest.is_empty() && window.unread().is_empty());
            if progress.flaw == Some(ResponseFlaw::CutFirstBatch) {
                outcome.cut_at = Some(progress.offset);
                break;
            }
            if let Some((cause, last)) = progress.unreadable_error() {
                outcome.failures.push((progress.offset..=last, cause));
                progress = FetchProgress::new(last + 1, -1);
            }
        }
        outcome
    }
}

impl ConsumedLog {
    fn drain(&mut self, buffer: &mut RecordStore<'_>) {
        while let Some(slot) = buffer.next_record_partition() {
            let offset = buffer.peek_offset().unwrap();
            let (record, _) = buffer.pop_record(offset).unwrap();
            let entry = (offset, record.value.unwrap().len());
            assert_eq!((slot.index(), record.offset, record.timestamp), (3, offset, offset << 20));
            assert_eq!(record.value.unwrap(), value(entry));
            self.records.push(entry);
        }
    }
}

/// Corrects the checksum of a changed batch.
fn update_checksum(batch: &mut [u8]) {
    let crc = crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
}

#[test]
fn each_record_arrives_once_or_is_reported() {
    let mut state = 1u64;
    let mut random_below = |n: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % n
    };
    for _ in 0..150 {
        let mut log = TestLog::default();
        let mut written = Vec::new();
        let mut offset = 0;
        for _ in 0..4 {
            let start = written.len();
            for _ in 0..=random_below(10) {
                offset += 1 + random_below(2) as i64;
                written.push((offset, if random_below(10) == 0 { 700 } else { random_below(60) }));
            }
            log.push(CODECS[random_below(8) % 5], &written[start..]);
        }
        let setup = ReaderSetup {
            buffer: 145 + random_below(500),
            chunk: 1 + random_below(200),
            can_wait: random_below(2) == 0,
            ..SMALL
        };
        let from = random_below(12) as i64;
        let outcome = log.consume(from, setup);
        if crate::platform::IS_HOST {
            let queued = log.consume(from, ReaderSetup { queue: Some(1 << 16), ..setup });
            assert!(queued.records.iter().eq(written.iter().filter(|(offset, _)| *offset >= from)));
        }
        let (large, small): (Vec<TestRecord>, _) =
            written.iter().filter(|(offset, _)| *offset >= from).partition(|(_, len)| *len == 700);
        assert_eq!(outcome.records, small);
        assert!(outcome.failures.iter().map(|(offsets, _)| offsets.clone()).eq(large.iter().map(|(at, _)| *at..=*at)));
    }
}

#[test]
fn the_memory_that_an_error_names_is_exact() {
    for codec in CODECS {
        let mut log = TestLog::default();
        let entries = [(0, 10), (1, 900), (2, 10)];
        log.push(codec, &entries);
        let [(_, Unreadable::TooLarge { needed })] = log.consume(0, SMALL).failures[..] else { panic!("{codec}") };
        assert_eq!(log.consume(0, ReaderSetup { buffer: needed, ..SMALL }).records, entries);
        for buffer in [RecordBuffer::MIN_LEN, needed - 1] {
            assert_eq!(log.consume(0, ReaderSetup { buffer, ..SMALL }).records, [(0, 10), (2, 10)]);
        }
    }
}

#[test]
fn batches_above_and_below_the_limit_of_the_queue_stay_in_order() {
    let mut log = TestLog::default();
    let entries = Vec::from_iter((0..60).map(|offset| (offset, 50)));
    for entries in entries.chunks(15) {
        log.push(Codec::None, &entries[..2]);
        log.push(Codec::None, &entries[2..]);
    }
    for (can_wait, buffer) in [(false, 256), (true, 256), (false, 2000), (true, 2000)] {
        let setup = ReaderSetup { queue: Some(400), chunk: 512, can_wait, buffer, ..SMALL };
        assert_eq!(log.consume(0, setup).records, entries);
    }
}

#[test]
fn batches_that_fit_are_fetched_once() {
    let mut log = TestLog::default();
    for (offset, codec) in (0..).zip(CODECS) {
        log.push(codec, &[(offset, 150)]);
    }
    let outcome = log.consume(0, ReaderSetup { chunk: 512, ..SMALL });
    assert_eq!((outcome.records.len(), outcome.fetches), (5, 1));
}

#[test]
fn no_record_of_a_corrupt_batch_is_handed_over() {
    for codec in CODECS {
        let mut log = TestLog::default();
        log.push(Codec::None, &[(0, 5)]);
        let len = log.push(codec, &[(1, 80), (2, 80), (3, 80)]).len();
        log.push(Codec::None, &[(4, 5)]);
        // No checksum covers the base offset and the leader epoch.
        for at in (8..12).chain(16..len) {
            log.batches[1].1[at] ^= 0x14;
            let ConsumedLog { records, failures, cut_at, .. } = log.consume(0, SMALL);
            log.batches[1].1[at] ^= 0x14;
            // A length that has grown beyond the response looks like a response that is cut short.
            if (8..11).contains(&at) {
                assert_eq!(
                    (&records[..], &failures[..], cut_at),
                    (&[(0, 5)][..], &[][..], Some(1)),
                    "{codec}, byte {at}"
                );
                continue;
            }
            assert_eq!(records, [(0, 5), (4, 5)], "{codec}, byte {at}");
            assert!(failures.iter().all(|(_, cause)| !cause.is_configuration()), "{failures:?}");
            assert!(failures.into_iter().flat_map(|(offsets, _)| offsets).eq(1..=3));
        }
    }
}

#[test]
fn a_missing_codec_or_a_small_window_is_named() {
    let mut log = TestLog::default();
    let entries = Vec::from_iter((0..20).map(|offset| (offset, 100)));
    log.push(Codec::Lz4, &entries);
    assert_eq!(
        log.consume(5, ReaderSetup { has_decompressor: false, ..SMALL }).failures,
        [(5..=19, Unreadable::Compressed(Codec::Lz4))]
    );
    let failures = log.consume(0, ReaderSetup { window: 64, ..SMALL }).failures;
    let [(_, Unreadable::Batch(ReadError::WindowTooSmall { needed }))] = failures[..] else { panic!("{failures:?}") };
    assert_eq!(log.consume(0, ReaderSetup { window: needed, ..SMALL }).records, entries);
}

#[test]
fn an_invalid_record_hides_the_later_ones_of_its_partition_only() {
    let mut log = TestLog::default();
    let mut memory = [0; 4 * ENTRY_OVERHEAD];
    let mut buffer = RecordBuffer::new(&mut memory);
    for (offset, slot) in (0..).zip([1, 1, 2].map(Slot::at)) {
        let batch = log.push(Codec::None, &[(offset, 1)]);
        batch[HEADER_LEN + 3] = if offset == 0 { 2 } else { 0 }; // an offset delta beyond the batch
        let mut entry = buffer.start_entry(batch, 0).unwrap();
        buffer.extend_entry(&mut entry, &batch[HEADER_LEN..]);
        buffer.finish_verified_entry(&mut entry, slot).unwrap();
    }
    assert_eq!((buffer.next_record_partition(), buffer.peek_offset()), (Some(Slot::at(1)), None));
    assert_eq!(buffer.pop_record(0), Err((Unreadable::Inconsistent, 0)));
    assert_eq!((buffer.next_record_partition(), buffer.peek_offset()), (Some(Slot::at(2)), Some(2)));
}

#[test]
fn more_aborted_transactions_than_the_table_holds_are_left_out() {
    let mut log = TestLog::default();
    let mut committed = Vec::new();
    // Many producers at once, and then one with many transactions.
    for (wave, producers) in (0..).zip([30, 30].into_iter().chain([1; 30])) {
        let firsts = Vec::from_iter((0..producers).map(|producer| log.push_transactional(producer, false)));
        for (producer, first) in (0..).zip(firsts) {
            let marker = log.push_transactional(producer, true);
            if (producer + wave) % 4 == 0 {
                committed.push((first, 1));
            } else {
                log.aborted.push((producer, first..=marker));
            }
        }
    }
    // The heap has room for none of the transactions, for ten, and for all.
    for queue in [None, Some(2000), Some(1 << 20)] {
        assert_eq!(log.consume(0, ReaderSetup { queue, ..SMALL }).records, committed, "{queue:?}");
    }
}

fn message(offset: i64, timestamp: i64, codec: Codec, value: &[u8]) -> Vec<u8> {
    let length = |len: usize| u32::try_from(len).unwrap().to_be_bytes();
    let body = [&[1, codec.id()][..], &timestamp.to_be_bytes(), &[0xff; 4], &length(value.len()), value].concat();
    [&offset.to_be_bytes()[..], &length(body.len() + 4), &crc32(&body).to_be_bytes(), &body].concat()
}

#[test]
fn old_formats_mix_with_batches() {
    let plain = |offset, entry: TestRecord| message(offset, entry.0 << 20, Codec::None, &value(entry));
    let inner = [plain(0, (2, 90)), plain(1, (3, 300)), plain(2, (4, 90)), plain(3, (5, 90))].concat();
    let mut packed = [0; 512];
    let len = compress(Codec::Snappy, &inner, &mut packed).unwrap();
    let batches = vec![(0, plain(0, (0, 3))), (1, plain(1, (1, 3))), (5, message(5, 0, Codec::Snappy, &packed[..len]))];
    let mut log = TestLog { batches, ..TestLog::default() };
    log.batches[1].1[35] ^= 1;
    log.push(Codec::None, &[(6, 3)]);
    for can_wait in [false, true] {
        let ConsumedLog { records, failures, .. } = log.consume(0, ReaderSetup { can_wait, ..SMALL });
        assert_eq!(records, [(0, 3), (2, 90), (4, 90), (5, 90), (6, 3)]);
        assert!(
            failures
                .into_iter()
                .map(|(offsets, cause)| (offsets, cause.is_configuration()))
                .eq([(1..=1, false), (3..=3, true)])
        );
    }
}
