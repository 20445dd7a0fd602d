//! Acquired records and their acknowledgements, from views and from chunks.
//!
//! A line of `tests/data/share.jsonl` has a response of Kafka 4.4 (`version`, `hex`), and the `records` and `gaps` that
//! Kafka's Java share consumer finds in it. `tests/kafka/share/record` writes the file.

use crate::support::boundaries::numbers;
use crate::support::chunks::{Chunks, Peer, ResponseEvents};
use crate::support::project;
use crate::support::rng::Rng;
use crate::support::vectors::{bytes_of, record_json, rows, version_of};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
    ShareFetchResponse, ShareFetchResponseEvent as Event, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchEvent, BatchSettings, HEADER_LEN, NewRecord, RecordBatchBuilder};
use kafka_view::share::{
    AcknowledgeType as Type, Acknowledgements, ChunkedAcquiredReader, ShareDelivery, ShareError, Step,
};
use kafka_view::{ApiKey, Decode, Encode, ErrorAction, ErrorCode, ReadError, Request, Uuid, Window};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

const MEMORY: usize = 1 << 17;
pub const TOPIC: Uuid = Uuid([7; 16]);

/// What a member that accepts every record makes of a response.
#[derive(Debug, Default, PartialEq)]
struct Outcome {
    records: Vec<Value>,
    acks: Vec<(RangeInclusive<i64>, Type)>,
    errors: Vec<ShareError>,
}

impl Outcome {
    fn deliver(&mut self, mut record: Value, delivery_count: i16) {
        record["delivery_count"] = delivery_count.into();
        self.records.push(record);
    }

    fn delivered(&self) -> Vec<i64> {
        self.records.iter().map(|record| record["offset"].as_i64().unwrap()).collect()
    }

    fn acknowledged(&self, kind: Type) -> Vec<i64> {
        self.acks.iter().filter(|ack| ack.1 == kind).flat_map(|ack| ack.0.clone()).collect()
    }
}

fn by_view<const N: usize>(body: &[u8], version: i16, memory: usize) -> Outcome {
    let (mut memory, mut outcome) = (vec![0; memory], Outcome::default());
    let mut decompressor = Decompressor::new(&mut memory, 1 << 24);
    for (_, partition) in ShareFetchResponseView::decode(body, version).unwrap().partitions().unwrap() {
        let mut acks = Acknowledgements::<N>::new();
        let records = partition.acquired(&mut decompressor);
        let Ok(mut records) = records.map_err(|error| outcome.errors.push(error.into())) else { continue };
        while let Some(record) = records.next_record(&mut acks).transpose() {
            match record {
                Ok(record) => {
                    outcome.deliver(record_json(&record), record.delivery_count);
                    acks.accept(record.offset).unwrap();
                }
                Err(error) => outcome.errors.push(error),
            }
        }
        outcome.acks.extend(acks.iter());
    }
    outcome
}

/// A way to read a response in chunks.
struct Chunked {
    version: i16,
    chunks: Chunks,
    window: usize,
    /// The memory of the decompressor, if there is one.
    memory: Option<usize>,
    /// Asks for events.
    ask: fn(ResponseEvents) -> ResponseEvents,
    /// Runs after each event.
    interfere: fn(&mut ResponseEvents, &Next<'_, Event<'_>>),
}

const CHUNKED: Chunked = Chunked {
    version: 1,
    chunks: Chunks::Any(1),
    window: 512,
    memory: Some(MEMORY),
    ask: ChunkedEvents::allow_large_records,
    interfere: |_, _| (),
};

/// A member that asks for no event, and has no decompressor.
const PLAIN: Chunked = Chunked { memory: None, ask: |events| events, ..CHUNKED };

impl Chunked {
    fn read<const N: usize>(&self, body: &[u8]) -> Outcome {
        let (mut window, mut memory) = (vec![0; self.window], vec![0; self.memory.unwrap_or(0)]);
        let (mut window, mut decompressor) = (Window::new(&mut window), Decompressor::new(&mut memory, 1 << 24));
        let mut events = (self.ask)(ChunkedEvents::new(body.len(), self.version).unwrap());
        let (mut acquired, mut acks) = (ChunkedAcquiredReader::<N>::new(), Acknowledgements::<N>::new());
        let (mut peer, mut candidates, mut outcome) =
            (Peer::new(body, self.chunks), BTreeMap::new(), Outcome::default());
        loop {
            let next = match self.memory {
                Some(_) => events.next_with(&mut window, &mut decompressor).unwrap(),
                None => events.next(&mut window).unwrap(),
            };
            match acquired.observe(&events, &next) {
                Ok(Some(BatchEvent::Record(record))) => {
                    candidates.insert(record.offset, record_json(&record));
                }
                Ok(Some(BatchEvent::LargeRecord { numbers, .. })) => {
                    candidates.insert(numbers.offset, json!({ "offset": numbers.offset, "large": true }));
                }
                Ok(other) => assert!(matches!(other, None | Some(BatchEvent::Piece { .. }))),
                Err(error) => outcome.errors.push(error),
            }
            (self.interfere)(&mut events, &next);
            while let Some(range) = acquired.next_range(&mut acks) {
                for (_, record) in candidates.range(range.offsets()) {
                    outcome.deliver(record.clone(), range.delivery_count);
                }
                acks.add(range.offsets(), Type::ACCEPT).unwrap();
            }
            match next {
                Next::Event(Event::PartitionData(partition)) if partition.is_end() => {
                    outcome.acks.extend(std::mem::take(&mut acks).iter());
                    candidates.clear();
                }
                Next::More => peer.send(&mut window),
                Next::End => return outcome,
                _ => {}
            }
        }
    }
}

/// Reads a response in both ways, which must agree.
fn read(body: &[u8]) -> Outcome {
    let outcome = by_view::<99>(body, 1, MEMORY);
    assert_eq!(CHUNKED.read::<99>(body), outcome);
    outcome
}

pub fn encode(message: &impl Encode, version: i16) -> Vec<u8> {
    let mut body = Vec::new();
    message.append_to(version, &mut body).unwrap();
    body
}

pub fn with_partitions(partitions: &[PartitionData<'_>]) -> Vec<u8> {
    let topics = [ShareFetchableTopicResponse { topic_id: TOPIC, partitions: partitions.into(), ..Default::default() }];
    encode(&ShareFetchResponse { responses: (&topics).into(), ..Default::default() }, 1)
}

/// A response whose ranges have the delivery counts 1, 2, 3 and so on.
pub fn response(log: &[u8], ranges: &[(i64, i64)]) -> Vec<u8> {
    let range = |(&(first_offset, last_offset), delivery_count)| AcquiredRecords {
        first_offset,
        last_offset,
        delivery_count,
        ..Default::default()
    };
    let ranges: Vec<_> = ranges.iter().zip(1..).map(range).collect();
    with_partitions(&[PartitionData {
        records: Some(log.into()),
        acquired_records: (&ranges).into(),
        ..Default::default()
    }])
}

pub fn batch(offsets: &[i64], codec: Codec) -> Vec<u8> {
    let (mut plain, mut compressed) = ([0; 1024], [0; 1024]);
    let settings = BatchSettings { base_offset: Some(offsets[0]), ..Default::default() };
    let mut batch = RecordBatchBuilder::new(&mut plain, settings).unwrap();
    for offset in offsets {
        let value = format!("{offset:70}");
        batch.push(&NewRecord { offset: Some(*offset), value: Some(value.as_bytes()), ..Default::default() }).unwrap();
    }
    batch.finish().unwrap().compress(codec, &mut compressed).unwrap().as_bytes().to_vec()
}

/// Offsets 0 to 8 in three batches, of which the second has this codec.
pub fn three_batches(codec: Codec) -> [Vec<u8>; 3] {
    [batch(&[0, 1, 2], Codec::None), batch(&[3, 4, 5], codec), batch(&[6, 7, 8], Codec::None)]
}

/// Checks a line in the format of `share.jsonl`.
pub fn assert_agrees_with_java(row: &Value) {
    let (body, version, name) = (bytes_of(row), version_of(row), &row["name"]);
    let outcome = by_view::<32>(&body, version, MEMORY);
    assert_eq!(outcome.errors, [], "{name}");
    assert_eq!(json!(outcome.records), row["records"], "{name}");
    assert_eq!(json!(outcome.acknowledged(Type::GAP)), row["gaps"], "{name}");
    assert!(outcome.acknowledged(Type::RELEASE).is_empty(), "{name}");
    for chunks in [Chunks::All, Chunks::Of(1), Chunks::Any(5)] {
        assert_eq!(Chunked { version, chunks, window: 160, ..CHUNKED }.read::<32>(&body), outcome, "{name}");
    }
}

#[test]
fn recorded_responses_yield_what_java_yields() {
    let mut seen = BTreeSet::new();
    for row in rows("share.jsonl") {
        assert_agrees_with_java(&row);
        let body = bytes_of(&row);
        let (_, partition) =
            ShareFetchResponseView::decode(&body, version_of(&row)).unwrap().partitions().unwrap().next().unwrap();
        let ranges = partition.acquired_records;
        seen.extend(ranges.iter().any(|range| range.delivery_count > 1).then(|| "redelivered".to_owned()));
        let is_acquired =
            |offset| ranges.iter().any(|range| (range.first_offset..=range.last_offset).contains(&offset));
        seen.extend(partition.records.unwrap().batches().map(|batch| match batch {
            Err(_) => "truncated".into(),
            Ok(batch) if batch.is_control() => "marker".into(),
            Ok(batch) if batch.records_count() <= Some(batch.last_offset_delta()) => "compacted".into(),
            Ok(batch) if batch.is_transactional() && !is_acquired(batch.base_offset()) => "aborted".into(),
            Ok(batch) if is_acquired(batch.base_offset()) != is_acquired(batch.last_offset()) => "partial".into(),
            Ok(batch) => batch.codec().to_string(),
        }));
    }
    let seen = Vec::from_iter(seen).join(" ");
    assert_eq!(seen, "aborted compacted gzip lz4 marker none partial redelivered snappy truncated zstd");
}

#[test]
fn random_logs_yield_their_acquired_offsets() {
    let mut rng = Rng::new(932);
    for _ in 0..300 {
        let present: Vec<i64> = (0..40).filter(|offset| *offset == 39 || !rng.one_in(3)).collect();
        let batches = present.chunks(1 + rng.below(8));
        let log: Vec<_> =
            batches.flat_map(|offsets| batch(offsets, *rng.pick(&[Codec::None, Codec::Lz4]).unwrap())).collect();
        let bounds: Vec<i64> = (0..=40).filter(|_| rng.one_in(4)).collect();
        let ranges: Vec<_> = bounds.windows(2).map(|pair| (pair[0], pair[1] - 1)).filter(|_| !rng.one_in(3)).collect();
        let outcome = read(&response(&log, &ranges));
        let expected = ranges.iter().flat_map(|range| range.0..=range.1).partition(|offset| present.contains(offset));
        assert_eq!((outcome.delivered(), outcome.acknowledged(Type::GAP)), expected);
        for (record, offset) in outcome.records.iter().zip(outcome.delivered()) {
            assert_eq!(record["delivery_count"], 1 + ranges.partition_point(|range| range.1 < offset));
        }
    }
}

#[test]
fn older_formats_are_read() {
    let mut codecs = BTreeSet::new();
    for row in rows("records/batches.jsonl") {
        let Some([batch]) = row["expect"]["batches"].as_array().map(Vec::as_slice) else { continue };
        let records = batch["records"].as_array().filter(|_| batch["magic"] != 2 && batch["last_offset"] != 0);
        let Some(records) =
            records.filter(|_| row["name"].as_str().unwrap().contains(batch["codec"].as_str().unwrap()))
        else {
            continue;
        };
        let mut expected = Outcome::default();
        records[records.len() / 2..].iter().for_each(|record| expected.deliver(record.clone(), 1));
        let body = response(&bytes_of(&row), &[(expected.delivered()[0], i64::MAX)]);
        assert_eq!(by_view::<99>(&body, 1, 1 << 20).records, expected.records, "{}", row["name"]);
        let chunked = Chunked { window: body.len(), ..CHUNKED }.read::<99>(&body);
        if batch["codec"] == "none" {
            assert_eq!(chunked.records, expected.records);
        } else {
            assert_eq!(
                (chunked.acks, chunked.errors.len()),
                (vec![(expected.delivered()[0]..=i64::MAX, Type::RELEASE)], 1)
            );
        }
        codecs.insert(batch["codec"].to_string());
    }
    assert_eq!(codecs.len(), 4);
}

#[test]
fn the_width_of_a_range_costs_nothing() {
    let far = 1 << 60;
    let outcome = read(&response(&batch(&[far], Codec::None), &[(0, i64::MAX), (i64::MAX, i64::MAX)]));
    assert_eq!(
        outcome.acks,
        [(0..=far - 1, Type::GAP), (far..=far, Type::ACCEPT), (far + 1..=i64::MAX, Type::RELEASE)]
    );
}

#[test]
fn records_are_delivered_and_acknowledged_at_any_offset() {
    for last in numbers::<i64>().filter(|&last| last >= 4) {
        for codec in [Codec::None, Codec::Lz4] {
            let log = [batch(&[last - 4, last - 3], codec), batch(&[last - 1, last], codec)].concat();
            let outcome = read(&response(&log, &[(last - 3, last)]));
            assert_eq!(outcome.delivered(), [last - 3, last - 1, last]);
            assert_eq!(outcome.acknowledged(Type::ACCEPT), outcome.delivered());
            assert_eq!((outcome.acknowledged(Type::GAP), outcome.errors), (vec![last - 2], vec![]));
        }
    }
}

#[test]
fn overlapping_ranges_deliver_once_and_invalid_ones_are_errors() {
    let ranges = [(i64::MIN, 0), (1, 3), (2, 4), (6, 4), (0, 0), (8, 8)];
    let outcome = read(&response(&three_batches(Codec::None).concat(), &ranges));
    assert_eq!((outcome.delivered(), outcome.errors), (vec![1, 2, 3, 4, 8], vec![ShareError::InvalidRange; 3]));
}

#[test]
fn empty_ranges_are_skipped() {
    let outcome = read(&response(&three_batches(Codec::None).concat(), &[(0, -1), (0, 2), (6, 5), (6, 8), (9, 8)]));
    assert_eq!((outcome.delivered(), outcome.errors), (vec![0, 1, 2, 6, 7, 8], vec![]));
}

#[test]
fn offsets_in_a_truncated_batch_are_released() {
    let [first, second, _] = three_batches(Codec::Lz4);
    for len in 0..second.len() {
        let outcome = read(&response(&[&first, &second[..len]].concat(), &[(0, 5)]));
        assert_eq!((outcome.acks, outcome.errors), (vec![(0..=2, Type::ACCEPT), (3..=5, Type::RELEASE)], vec![]));
    }
}

#[test]
fn a_corrupt_batch_is_released_and_the_others_are_read() {
    for codec in [Codec::None, Codec::Lz4] {
        let batches = three_batches(codec);
        let mut good = read(&response(&batches.concat(), &[(0, 8)])).records;
        good.drain(3..6);
        // The checksum does not cover the bytes before the magic.
        for (at, bit) in (16..batches[1].len()).flat_map(|at| [(at, 2), (at, 8), (at, 32)]) {
            let mut batches = batches.clone();
            batches[1][at] ^= bit;
            let body = response(&batches.concat(), &[(0, 8)]);
            for outcome in [by_view::<8>(&body, 1, MEMORY), CHUNKED.read::<8>(&body)] {
                assert_eq!(
                    outcome.acks,
                    [(0..=2, Type::ACCEPT), (3..=5, Type::RELEASE), (6..=8, Type::ACCEPT)],
                    "{at}"
                );
                assert!(
                    outcome.records == good && !outcome.errors.last().unwrap().is_configuration(),
                    "{at}: {outcome:?}"
                );
            }
        }
    }
}

#[test]
fn a_candidate_from_a_corrupt_batch_is_not_confirmed_as_part_of_a_gap() {
    let mut corrupt = batch(&[10], Codec::None);
    corrupt[80] ^= 1;
    let settings = BatchSettings { base_offset: Some(5), last_offset: Some(5), ..Default::default() };
    let empty = RecordBatchBuilder::new(&mut [0; 61], settings).unwrap().finish().unwrap().as_bytes().to_vec();
    let body = response(&[corrupt, empty, batch(&[12, 14, 16], Codec::None)].concat(), &[(10, 16)]);
    for outcome in [CHUNKED.read::<2>(&body), CHUNKED.read::<99>(&body)] {
        assert_eq!(outcome.delivered(), [12, 14, 16]);
    }
}

#[test]
fn a_batch_that_does_not_fit_is_released() {
    let log = three_batches(Codec::Snappy).concat();
    let body = response(&log, &[(0, 8)]);
    let [small, none] = [Some(9), None].map(|memory| Chunked { memory, ..CHUNKED }.read::<8>(&body));
    let whole = Chunked { ask: ChunkedEvents::allow_whole_batches, ..PLAIN }.read::<8>(&body);
    assert_eq!(whole, none);
    for outcome in [by_view::<8>(&body, 1, 9), small, none] {
        assert_eq!((outcome.delivered(), outcome.acknowledged(Type::RELEASE)), (vec![0, 1, 2, 6, 7, 8], vec![3, 4, 5]));
        assert!(matches!(outcome.errors[..], [error] if error.is_configuration()), "{outcome:?}");
    }
    assert_eq!(by_view::<8>(&response(&log, &[(0, 2), (6, 8)]), 1, 0).errors, [], "it is not acquired");
}

#[test]
fn a_record_that_does_not_fit_is_released_alone() {
    let (mut plain, mut compressed, value) = (vec![0; 3 * MEMORY], vec![0; 3 * MEMORY], vec![7; 2 * MEMORY]);
    let mut builder = RecordBatchBuilder::new(&mut plain, BatchSettings::default()).unwrap();
    for len in [9, value.len(), 9, 9] {
        builder.push(&NewRecord { value: Some(&value[..len]), ..Default::default() }).unwrap();
    }
    let batch = builder.finish().unwrap();
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let log = batch.compress(codec, &mut compressed).unwrap().as_bytes().to_vec();
        let body = response(&log, &[(0, 3)]);
        let outcome = by_view::<8>(&body, 1, MEMORY);
        assert_eq!(outcome.acks, [(0..=0, Type::ACCEPT), (1..=1, Type::RELEASE), (2..=3, Type::ACCEPT)], "{codec}");
        assert!(matches!(outcome.errors[..], [error] if error.is_configuration()), "{codec}");
        let outcome = by_view::<8>(&response(&log, &[(2, 3)]), 1, MEMORY);
        assert_eq!((outcome.delivered(), outcome.errors), (vec![2, 3], vec![]), "{codec}");
        let outcome = Chunked { window: MEMORY, ..CHUNKED }.read::<8>(&body);
        assert_eq!(outcome.acknowledged(Type::RELEASE), [1, 2, 3], "chunks give up the rest of the batch");
    }
}

/// A batch whose records have these offsets. Those in `large` exceed the window of [`PLAIN`].
fn batch_with_large_records(offsets: &[i64], large: &[i64]) -> Vec<u8> {
    let mut buf = vec![0; 1 << 16];
    let settings = BatchSettings { base_offset: Some(offsets[0]), ..Default::default() };
    let mut batch = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    for offset in offsets {
        let value = vec![7; if large.contains(offset) { PLAIN.window } else { 9 }];
        batch.push(&NewRecord { offset: Some(*offset), value: Some(&value), ..Default::default() }).unwrap();
    }
    batch.finish().unwrap().as_bytes().to_vec()
}

#[test]
fn a_record_that_exceeds_the_window_is_released_alone() {
    let offsets = [0, 1, 3, 5, 6, 7, 9];
    for choice in 1..1_u32 << offsets.len() {
        let (large, small): (Vec<_>, Vec<_>) =
            offsets.iter().partition(|offset| choice >> offsets.binary_search(offset).unwrap() & 1 == 1);
        let log = [&offsets[..5], &offsets[5..]].map(|offsets| batch_with_large_records(offsets, &large)).concat();
        let body = response(&log, &[(0, 9)]);
        let outcome = PLAIN.read::<16>(&body);
        assert_eq!((outcome.delivered(), outcome.acknowledged(Type::ACCEPT)), (small.clone(), small));
        assert_eq!(outcome.acknowledged(Type::RELEASE), large);
        assert_eq!(outcome.acknowledged(Type::GAP), [2, 4, 8]);
        assert_eq!(outcome.errors.len(), large.len());
        for error in outcome.errors {
            assert!(matches!(error, ShareError::Batch(ReadError::WindowTooSmall { needed }) if needed > PLAIN.window));
            assert!(error.is_configuration());
        }
    }
}

#[test]
fn skipping_after_a_large_record_releases_the_rest_of_its_batch() {
    let body = response(&batch_with_large_records(&[0, 3, 4], &[3]), &[(0, 4)]);
    let skipping = Chunked {
        interfere: |events, next| {
            if matches!(next, Next::Records(Err(_))) {
                events.skip_batch()
            }
        },
        ..PLAIN
    };
    assert_eq!(skipping.read::<8>(&body).acks, [(0..=0, Type::ACCEPT), (1..=2, Type::GAP), (3..=4, Type::RELEASE)]);
}

#[test]
fn the_wrong_offset_of_a_large_record_hides_no_other_batch() {
    let mut log = batch_with_large_records(&[0, 5], &[5]);
    // The header says that the batch ends at offset 0.
    log[23..27].fill(0);
    let crc = kafka_view::records::crc32c(&log[21..]);
    log[17..21].copy_from_slice(&crc.to_be_bytes());
    log.extend(batch(&[1, 2], Codec::None));
    assert_eq!(PLAIN.read::<8>(&response(&log, &[(0, 2)])).acks, [(0..=2, Type::ACCEPT)]);
}

/// With too few runs, confirmed ranges span gaps. They must not span a record that the member has not seen.
#[test]
fn a_reader_without_room_confirms_no_unread_record() {
    let offsets = Vec::from_iter((0..100).map(|n| 2 * n));
    let large = Vec::from_iter((0..10).map(|n| 20 * n + 6));
    let mut memory = [0; 512];
    let mut window = Window::new(&mut memory);
    let body = response(&batch_with_large_records(&offsets, &large), &[(0, 198)]);
    let mut peer = Peer::new(&body, Chunks::Any(1));
    let mut events = ResponseEvents::new(body.len(), 1).unwrap();
    let mut acquired = ChunkedAcquiredReader::<4>::new();
    let mut confirmed = Vec::new();
    loop {
        let next = events.next(&mut window).unwrap();
        let _ = acquired.observe(&events, &next);
        while let Some(range) = acquired.next_range(&mut Acknowledgements::<4>::new()) {
            confirmed.extend(range.offsets());
        }
        match next {
            Next::More => peer.send(&mut window),
            Next::End => break,
            _ => {}
        }
    }
    assert!(confirmed.contains(&9), "a range spans a gap: {confirmed:?}");
    assert!(!large.iter().any(|offset| confirmed.contains(offset)), "{confirmed:?}");
}

#[test]
fn batches_out_of_order_are_released() {
    let batches = [0, 3, 6, 9, 12].map(|first| batch(&[first, first + 1, first + 2], Codec::None));
    let good = read(&response(&batches.concat(), &[(0, 14)])).records;
    for (position, bit) in (1..4).flat_map(|position| (0..64).map(move |bit| (position, bit))) {
        let (mut batches, base) = (batches.clone(), 3 * position as i64);
        let wrong = base ^ (1 << bit);
        batches[position][..8].copy_from_slice(&wrong.to_be_bytes());
        let outcome = read(&response(&batches.concat(), &[(0, 14)]));
        let released = if wrong < base { base - 3..base + 3 } else { base..base + 6 };
        let mut others = good.clone();
        others.drain(released.start as usize..released.end as usize);
        assert_eq!(outcome.acknowledged(Type::RELEASE), Vec::from_iter(released));
        assert_eq!((outcome.records, outcome.errors), (others, vec![ShareError::BatchOrder]));
    }
}

fn is_record(next: &Next<'_, Event<'_>>) -> bool {
    matches!(next, Next::Records(Ok(BatchEvent::Record(_) | BatchEvent::LargeRecord { .. })))
}

#[test]
fn skipping_at_the_last_record_releases_it_only_if_pieces_are_missing() {
    let body = response(&batch(&[0], Codec::None), &[(0, 0)]);
    for (window, kind) in [(64, Type::RELEASE), (512, Type::ACCEPT)] {
        let skipping = Chunked {
            window,
            interfere: |events, next| {
                if is_record(next) {
                    events.skip_batch()
                }
            },
            ..CHUNKED
        };
        assert_eq!(skipping.read::<8>(&body).acks, [(0..=0, kind)]);
    }
}

#[test]
fn a_skipped_message_of_an_older_format_is_no_gap() {
    // The message has magic 0 and offset 0.
    let mut log = vec![0; 500];
    log[8..12].copy_from_slice(&488_i32.to_be_bytes());
    let crc = kafka_view::records::crc32(&log[16..]);
    log[12..16].copy_from_slice(&crc.to_be_bytes());
    log.extend(batch(&[1], Codec::None));
    let skipping = Chunked {
        interfere: |events, next| {
            if matches!(next, Next::Records(Ok(BatchEvent::Begin(header))) if header.magic() == 0) {
                events.skip_batch()
            }
        },
        ..CHUNKED
    };
    let outcome = skipping.read::<8>(&response(&log, &[(0, 1)]));
    assert_eq!((outcome.acks, outcome.errors), (vec![(0..=0, Type::RELEASE), (1..=1, Type::ACCEPT)], vec![]));
}

#[test]
fn a_table_full_of_gaps_takes_the_records_between_them() {
    for offsets in [[0, 2, 4, 6], [6, 4, 2, 0], [4, 0, 6, 2]] {
        let mut acks = Acknowledgements::<4>::new();
        for gap in [1, 3, 5, 7] {
            acks.add(gap..=gap, Type::GAP).unwrap();
        }
        assert_eq!(offsets.map(|offset| acks.accept(offset)), [Ok(()); 4]);
        assert!(acks.iter().flat_map(|(offsets, _)| offsets).eq(0..=7));
    }
}

#[test]
fn sending_when_room_runs_out_acknowledges_every_offset() {
    let log: Vec<_> = (0..250).flat_map(|n| batch(&[2 * n + 1], Codec::None)).collect();
    let body = response(&log, &[(0, 499)]);
    let (_, partition) = ShareFetchResponseView::decode(&body, 1).unwrap().partitions().unwrap().next().unwrap();
    let (mut decompressor, mut acks) = (Decompressor::new(&mut [], 0), Acknowledgements::<8>::new());
    let (mut records, mut sent) = (partition.acquired(&mut decompressor).unwrap(), Vec::new());
    while let Some(record) = records.next_record(&mut acks).unwrap() {
        if !acks.has_room() {
            sent.extend(acks.iter());
            acks.clear();
        }
        acks.reject(record.offset).unwrap();
    }
    sent.extend(acks.iter());
    assert_eq!(sent, Vec::from_iter((0..500).map(|n| (n..=n, if n % 2 == 0 { Type::GAP } else { Type::REJECT }))));
}

#[test]
fn skipped_records_are_released_and_large_ones_confirmed() {
    let body = response(&three_batches(Codec::None).concat(), &[(0, 7)]);
    let outcome = Chunked {
        interfere: |events, next| {
            if is_record(next) {
                events.skip_batch()
            }
        },
        ..CHUNKED
    }
    .read::<8>(&body);
    assert_eq!((outcome.delivered(), outcome.acknowledged(Type::RELEASE)), (vec![0, 3, 6], vec![1, 2, 4, 5, 7]));
    let skipping = Chunked {
        interfere: |events, next| {
            if is_record(next) {
                events.skip()
            }
        },
        ..CHUNKED
    };
    assert_eq!(skipping.read::<8>(&body).acks, [(0..=7, Type::RELEASE)]);
    let outcome = Chunked { window: 64, ..CHUNKED }.read::<8>(&body);
    assert_eq!(outcome.records.iter().filter(|record| record["large"] == true).count(), 8);
    assert_eq!(outcome.acks, [(0..=7, Type::ACCEPT)]);
}

#[test]
fn a_record_comes_in_pieces_only_if_it_exceeds_the_window() {
    let log = batch(&[0], Codec::None);
    let record_size = log.len() - HEADER_LEN;
    for (window, is_large) in [(record_size, false), (record_size - 1, true)] {
        let outcome = Chunked { window, chunks: Chunks::Of(1), ..CHUNKED }.read::<1>(&response(&log, &[(0, 0)]));
        assert_eq!(outcome.records[0].get("large").is_some(), is_large, "a window of {window} bytes");
    }
}

#[test]
fn one_range_is_enough_for_any_number_of_gaps() {
    let log: Vec<_> = (0..100).flat_map(|n| batch(&[2 * n + 1], Codec::None)).collect();
    let body = response(&log, &[(0, 199)]);
    for outcome in [by_view::<1>(&body, 1, 0), CHUNKED.read::<1>(&body)] {
        assert_eq!((outcome.records.len(), outcome.acks), (100, vec![(0..=199, Type::ACCEPT)]));
    }
}

#[test]
fn errors_of_the_broker_do_not_look_like_no_records() {
    let body = encode(&ShareFetchResponse { error_code: ErrorCode::SHARE_SESSION_NOT_FOUND, ..Default::default() }, 1);
    let error = ShareFetchResponseView::decode(&body, 1).unwrap().partitions().err().unwrap();
    assert_eq!(error.to_string(), "the request failed with SHARE_SESSION_NOT_FOUND");
    assert_eq!(CHUNKED.read::<1>(&body).errors, [error.into()]);

    let body = response(&batch(&[0, 1], Codec::None), &[(1, 1)]);
    let (topic_id, good) = ShareFetchResponseView::decode(&body, 1).unwrap().partitions().unwrap().next().unwrap();
    let failed =
        PartitionData { partition_index: 4, error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER, ..Default::default() };
    let outcome = read(&with_partitions(&[good.into(), failed, good.into()]));
    assert_eq!((topic_id, outcome.delivered()), (TOPIC, vec![1, 1]));
    assert_eq!(outcome.errors[0].to_string(), "partition 4 failed with NOT_LEADER_OR_FOLLOWER");
}

/// Checks that every reader reports these errors of acknowledgements, and then the throttle.
fn assert_throttled(body: &[u8], version: i16, reports: &[&str]) {
    let response = ShareFetchResponseView::decode(body, version).unwrap();
    let throttled = ShareError::Throttled { throttle_time_ms: response.throttle_time_ms };
    assert!(throttled.is_configuration());
    assert!(throttled.to_string().contains(&format!(
        "may have dropped acquired records, and throttles the client for {} ms",
        response.throttle_time_ms
    )));

    let error = response.partitions().err().unwrap();
    assert_eq!(ShareError::from(error), throttled);
    assert_eq!(error.code.action_for(ApiKey::SHARE_FETCH), ErrorAction::GiveUp);
    assert_eq!(error.to_string(), throttled.to_string());

    let mut errors = Chunked { version, ..CHUNKED }.read::<1>(body).errors;
    assert_eq!(errors.pop(), Some(throttled));
    assert_eq!(Vec::from_iter(errors.iter().map(ShareError::to_string)), reports);

    let mut decompressor = Decompressor::new(&mut [], 0);
    let mut delivery = ShareDelivery::<2>::new(&response, &mut decompressor);
    for error in errors {
        assert!(matches!(delivery.next_step(), Ok(Some((_, _, Step::Report(reported)))) if reported == error));
    }
    assert_eq!(delivery.next_step().err(), Some(throttled));
}

#[test]
fn the_throttled_responses_of_real_brokers_stop_every_reader() {
    for (release, version) in [("4.1.1", 1), ("4.4.0", 2)] {
        let refused = ["acknowledging partition 0 failed with INVALID_RECORD_STATE"];
        for (acknowledgements, reports) in [("none", &[][..]), ("accepted", &[]), ("refused", &refused)] {
            let path = project(format!("tests/data/throttled/{release}-{acknowledgements}.bin"));
            assert_throttled(&std::fs::read(path).unwrap(), version, reports);
        }
    }
}

#[test]
fn only_an_acquired_range_shows_that_a_throttle_has_dropped_nothing() {
    let body = response(&batch(&[0, 1], Codec::None), &[(0, 1)]);
    let (_, acquired) = ShareFetchResponseView::decode(&body, 1).unwrap().partitions().unwrap().next().unwrap();
    let unacquired = PartitionData { records: acquired.records, ..Default::default() };
    let throttled = |partitions: &[PartitionData<'_>], version| {
        let body = with_partitions(partitions);
        let response = ShareFetchResponseView::decode(&body, 1).unwrap();
        let response = ShareFetchResponse { throttle_time_ms: 900, acquisition_lock_timeout_ms: 0, ..response.into() };
        encode(&response, version)
    };
    for version in 0..=2 {
        assert_throttled(&throttled(&[], version), version, &[]);
        assert_throttled(&throttled(&[unacquired, unacquired], version), version, &[]);
    }
    for partitions in [[acquired.into(), unacquired], [unacquired, acquired.into()]] {
        let outcome = read(&throttled(&partitions, 1));
        assert_eq!((outcome.delivered(), outcome.errors), (vec![0, 1], vec![]));
    }
}

#[test]
fn a_chunked_reader_reports_a_throttle_before_the_end() {
    let body = std::fs::read(project("tests/data/throttled/4.4.0-accepted.bin")).unwrap();
    let mut memory = body.clone();
    let mut window = Window::new(&mut memory);
    window.filled(body.len());
    let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 2).unwrap();
    let mut acquired = ChunkedAcquiredReader::<1>::new();
    let mut errors = Vec::new();
    while let next @ Next::Event(_) = events.next(&mut window).unwrap() {
        errors.extend(acquired.observe(&events, &next).err());
    }
    assert!(matches!(errors[..], [ShareError::Throttled { .. }]), "{errors:?}");
}

#[test]
fn a_throttle_time_hides_neither_records_nor_an_error() {
    let body = response(&batch(&[0, 1], Codec::None), &[(0, 1)]);
    let complete = ShareFetchResponseView::decode(&body, 1).unwrap();
    assert_eq!(read(&encode(&ShareFetchResponse { throttle_time_ms: 900, ..complete.into() }, 1)), read(&body));

    let error_code = ErrorCode::SHARE_SESSION_NOT_FOUND;
    let body = encode(&ShareFetchResponse { throttle_time_ms: 900, error_code, ..Default::default() }, 1);
    assert_eq!(ShareFetchResponseView::decode(&body, 1).unwrap().partitions().err().unwrap().code, error_code);
}

#[test]
fn refused_acknowledgements_are_reported_in_chunks_even_if_the_fetch_fails_too() {
    let body = response(&batch(&[0, 1], Codec::None), &[(1, 1)]);
    let (_, good) = ShareFetchResponseView::decode(&body, 1).unwrap().partitions().unwrap().next().unwrap();
    let refused = PartitionData { acknowledge_error_code: ErrorCode::INVALID_RECORD_STATE, ..good.into() };
    let failed = PartitionData {
        partition_index: 4,
        error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER,
        acknowledge_error_code: ErrorCode::FENCED_LEADER_EPOCH,
        ..Default::default()
    };
    let outcome = CHUNKED.read::<9>(&with_partitions(&[refused, failed, good.into()]));
    assert_eq!(outcome.delivered(), [1, 1]);
    let expected = [
        "acknowledging partition 0 failed with INVALID_RECORD_STATE",
        "partition 4 failed with NOT_LEADER_OR_FOLLOWER, and acknowledging it failed with FENCED_LEADER_EPOCH",
    ];
    assert_eq!(Vec::from_iter(outcome.errors.iter().map(ShareError::to_string)), expected);
}

/// Compares with a map of single offsets. Returns how often there was no room.
fn acknowledge_at_random<const N: usize>(rng: &mut Rng) -> usize {
    let (mut acks, mut model, mut refused) = (Acknowledgements::<N>::new(), BTreeMap::new(), 0);
    for _ in 0..30 {
        let first = rng.below(24) as i64;
        let (offsets, kind) = (first..=first + rng.below(6) as i64, Type(rng.below(5) as i8));
        let had_room = acks.has_room();
        match acks.add(offsets.clone(), kind) {
            Ok(()) => model.extend(offsets.map(|offset| (offset, kind))),
            Err(error) => {
                assert_eq!((error, had_room), (ShareError::Full, false));
                refused += 1;
            }
        }
        let each: Vec<_> = acks.iter().flat_map(|(offsets, kind)| offsets.map(move |offset| (offset, kind))).collect();
        assert!(each.iter().map(|(offset, _)| offset).eq(model.keys()));
        for (offset, kind) in each {
            let is_absorbed = N < 30 && model[&offset] == Type::GAP && [Type::ACCEPT, Type::RELEASE].contains(&kind);
            assert!(kind == model[&offset] || is_absorbed, "{acks:?}");
        }
        for (one, next) in acks.iter().zip(acks.iter().skip(1)) {
            assert!(one.1 != next.1 || one.0.end() + 1 < *next.0.start(), "fewer ranges would do: {acks:?}");
        }
    }
    refused
}

#[test]
fn acknowledgements_are_the_fewest_sorted_ranges() {
    let mut rng = Rng::new(1222);
    assert_eq!((0..200).map(|_| acknowledge_at_random::<30>(&mut rng)).sum::<usize>(), 0);
    assert!((0..200).map(|_| acknowledge_at_random::<5>(&mut rng)).sum::<usize>() > 100);
    assert_eq!(Acknowledgements::<0>::new().accept(0), Err(ShareError::Full));
    for (first, last) in [(-1, 0), (i64::MIN, i64::MAX), (2, 1)] {
        assert_eq!(Acknowledgements::<1>::new().add(first..=last, Type::ACCEPT), Err(ShareError::InvalidRange));
    }
}

#[test]
fn only_adjacent_offsets_share_a_range() {
    for offset in numbers::<i64>().filter(|&offset| offset > 0) {
        for order in [[0, offset], [offset, 0]] {
            let mut acks = Acknowledgements::<2>::new();
            assert_eq!(order.map(|offset| acks.accept(offset)), [Ok(()); 2]);
            let ranges = Vec::from_iter(acks.iter().map(|(offsets, _)| offsets.into_inner()));
            assert_eq!(ranges, if offset == 1 { vec![(0, 1)] } else { vec![(0, 0), (offset, offset)] });
        }
    }
}

#[test]
fn requests_keep_any_session_epoch_and_partition_index() {
    for number in numbers::<i32>() {
        assert_eq!(ShareFetchRequest::new("g", "m", number, &[]).share_session_epoch, number);
        assert_eq!(ShareAcknowledgeRequest::new("g", "m", number, &[]).share_session_epoch, number);
        assert_eq!(FetchPartition::new(number, &[]).partition_index, number);
        assert_eq!(AcknowledgePartition::new(number, &[]).partition_index, number);
    }
}

#[test]
fn a_renewal_needs_version_2_and_fetches_nothing() {
    for (renews, min_version, limits) in [(false, 1, [500, 1, 50 << 20, 500, 500]), (true, 2, [0; 5])] {
        let mut acks = Acknowledgements::<2>::new();
        acks.accept(0).unwrap();
        if renews {
            acks.renew(1).unwrap();
        }

        let partitions = [FetchPartition::new(0, &[]), FetchPartition::new(1, &acks)];
        let topics = [FetchTopic::new(TOPIC, &[]), FetchTopic::new(TOPIC, &partitions)];
        let fetch = ShareFetchRequest::new("g", "m", 1, &topics);
        assert_eq!([fetch.max_wait_ms, fetch.min_bytes, fetch.max_bytes, fetch.max_records, fetch.batch_size], limits);
        assert_eq!((0..=2).find(|&version| fetch.best_version(0..=version).is_ok()), Some(min_version));

        let partitions = [AcknowledgePartition::new(0, &[]), AcknowledgePartition::new(1, &acks)];
        let topics = [AcknowledgeTopic::new(TOPIC, &[]), AcknowledgeTopic::new(TOPIC, &partitions)];
        let acknowledge = ShareAcknowledgeRequest::new("g", "m", 1, &topics);
        assert_eq!((1..=2).find(|&version| acknowledge.best_version(0..=version).is_ok()), Some(min_version));
        assert_eq!([fetch.is_renew_ack, acknowledge.is_renew_ack], [renews; 2]);
    }
}

#[test]
fn acknowledgements_encode_like_values_in_every_version() {
    let mut acks = Acknowledgements::<4>::new();
    acks.reject(3).and(acks.accept(1)).and(acks.release(2)).unwrap();
    let values = [&[1], &[2], &[3]].map(|types: &[i8; 1]| AcknowledgementBatch {
        first_offset: types[0].into(),
        last_offset: types[0].into(),
        acknowledge_types: types.into(),
        ..Default::default()
    });
    for version in ShareFetchRequest::SCHEMA.versions() {
        let [built, plain] = [FetchPartition::new(0, &acks), FetchPartition::new(0, &values)].map(|partition| {
            let partitions = [partition];
            let topics = [FetchTopic::new(TOPIC, &partitions)];
            encode(&ShareFetchRequest { topics: (&topics).into(), max_records: 0, ..Default::default() }, version)
        });
        assert_eq!(built, plain);
    }
    for version in ShareAcknowledgeRequest::SCHEMA.versions() {
        let [built, plain] =
            [AcknowledgePartition::new(0, &acks), AcknowledgePartition::new(0, &values)].map(|partition| {
                encode(
                    &ShareAcknowledgeRequest::new("g", "m", 1, &[AcknowledgeTopic::new(TOPIC, &[partition])]),
                    version,
                )
            });
        assert_eq!(built, plain);
    }
}
