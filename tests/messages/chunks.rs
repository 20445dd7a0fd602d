//! Messages in chunks produce the same events as whole messages, for any size of chunks and windows.

use super::lengths::{AFTER_OFFSETS, BEFORE_OFFSETS};
use crate::support::cases::one_of;
use crate::support::chunks::{
    Chunks, Peer, Seen, assert_same, compare_all, compare_all_before, response, seen_asking_for, seen_at_once,
    seen_in_chunks,
};
use crate::support::rng::Rng;
use crate::support::vectors;
use kafka_view::compression::{Codec, DecompressError, DecompressErrorKind, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::Message;
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent, ShareFetchResponseView};
use kafka_view::records::{
    BatchEvent, BatchSettings, Batches, BuildError, HEADER_LEN, NewRecord, RecordBatch, RecordBatchBuilder,
    RecordHeader,
};
use kafka_view::{Encode, ReadError, Window, WithLifetime};
use lzzzz::lz4f;
use std::collections::BTreeSet;
use std::io::Write as _;

/// One body in ten, unless the tests are thorough.
fn some_bodies() -> impl Iterator<Item = (Message, i16, Vec<u8>)> {
    vectors::bodies().into_iter().step_by(one_of(10))
}

#[test]
fn a_byte_at_a_time() {
    for (message, version, body) in vectors::bodies() {
        compare_all(message, &body, version, &[Chunks::Of(1), Chunks::All]);
    }
}

#[test]
fn every_split() {
    for (message, version, body) in some_bodies() {
        let splits: Vec<_> = (1..body.len()).step_by(1 + body.len() / 200).map(Chunks::Split).collect();
        compare_all(message, &body, version, &splits);
    }
}

/// A truncated body, as in a frame that is too short, has the same events and the same error in chunks.
#[test]
fn cut_bodies() {
    for (message, version, body) in some_bodies() {
        for len in (0..body.len()).step_by(1 + body.len() / 40) {
            compare_all(message, &body[..len], version, &[Chunks::Of(1), Chunks::Any(len as u64 + 1), Chunks::All]);
        }
        compare_all(message, &[&body[..], &[1, 2]].concat(), version, &[Chunks::Of(1)]);
    }
}

/// The next frame starts with the very bytes that the body lacks, so reading too far would succeed.
#[test]
fn a_short_body_is_not_completed_from_the_next_frame() {
    // The time grows with the square of a body's length.
    for (message, version, body) in some_bodies().filter(|(.., body)| body.len() <= 300) {
        let frames = [&body[..], b"the next frame"].concat();
        for len in (0..=body.len()).rev().step_by(one_of(3)) {
            let (short_body, next_frame) = frames.split_at(len);
            compare_all_before(message, short_body, next_frame, version, &[Chunks::Any(len as u64), Chunks::All]);
        }
    }
}

#[test]
fn damaged_bodies() {
    let mut rng = Rng::new(0x5eed);
    for (message, version, body) in some_bodies().filter(|(.., body)| !body.is_empty()) {
        for round in 0..12 {
            let mut body = body.clone();
            for _ in 0..=round % 3 {
                let at = rng.below(body.len());
                body[at] = [0, 0xff, 0x7f, 0x80, body[at] ^ 1, body[at] ^ 0x80, 2, 0x0f][rng.below(8)];
            }
            compare_all(message, &body, version, &[Chunks::Of(1), Chunks::Any(round + 1)]);
        }
    }
}

/// A snapshot arrives in pieces that may start and end inside a batch.
#[test]
fn pieces_of_snapshots_are_bytes() {
    use kafka_view::messages::fetch_snapshot::*;
    let batch = plain(0, 3, 40);
    let piece = &batch[5..batch.len() - 5];
    let partitions = [ResponsePartitionSnapshot { unaligned_records: piece, ..Default::default() }];
    let topics = [ResponseTopicSnapshot { partitions: (&partitions).into(), ..Default::default() }];
    let response = FetchSnapshotResponse { topics: (&topics).into(), ..Default::default() };
    let mut body = vec![0; response.encoded_len(1).unwrap()];
    response.encode(1, &mut body).unwrap();
    let (mut memory, mut seen) = ([0; 64], vec![]);
    let (mut window, mut peer) = (Window::new(&mut memory), Peer::new(&body, Chunks::Of(7)));
    let mut events = ChunkedEvents::<FetchSnapshotResponseView<'_>>::new(body.len(), 1).unwrap();
    loop {
        match events.next(&mut window).unwrap() {
            Next::More => peer.send(&mut window),
            Next::Bytes { bytes, .. } => seen.extend_from_slice(bytes),
            Next::Records(event) => panic!("{event:?}"),
            Next::End => break assert_eq!(seen, piece),
            _ => {}
        }
    }
}

/// Arrays that end near 2^32 bytes. Their number of missing bytes was once too high in chunks.
#[test]
fn ends_around_four_gibibytes() {
    let message = Message::from_name("ElectLeadersRequest").unwrap();
    for count in (1_u32 << 30) - 12..(1 << 30) + 12 {
        for behind in [0, 1, 5, 30] {
            // One topic, "a", with `count` partitions of four bytes each, of which only `behind` bytes have arrived.
            let body = [&[0, 0, 0, 1, 0, 1, b'a'], &count.to_be_bytes()[..], &vec![0; behind]].concat();
            compare_all(message, &body, 0, &[Chunks::Of(1), Chunks::Any(u64::from(count)), Chunks::All]);
        }
    }
}

/// If the connection ends inside a message, all complete events are returned, at the latest by the next call.
#[test]
fn cut_connections() {
    let field = [plain(0, 3, 40), compressed(Codec::Gzip, &plain(3, 5, 40)), plain(8, 1, 100)].concat();
    let body = response(&[&field, &plain(9, 1, 10)], 30);
    let told = |len: usize, chunks| {
        let (mut memory, mut codec_memory) = (vec![0; body.len()], vec![0; 1 << 16]);
        let (mut window, mut peer) = (Window::new(&mut memory), Peer::new(&body[..len], chunks));
        let mut decompressor = Decompressor::new(&mut codec_memory, 1 << 20);
        let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        let (mut told, mut has_ended) = (Vec::new(), false);
        loop {
            match stream.next_with(&mut window, &mut decompressor).unwrap() {
                Next::More if !peer.is_done() => peer.send(&mut window),
                Next::More if has_ended => return told,
                Next::More => has_ended = true,
                next => {
                    has_ended = false;
                    told.push(format!("{next:?}"));
                    if matches!(next, Next::End) {
                        return told;
                    }
                }
            }
        }
    };
    let mut most = 0;
    for len in 0..=body.len() {
        let wanted = told(len, Chunks::All);
        for chunks in [Chunks::Of(1), Chunks::Of(7), Chunks::Any(len as u64 + 1)] {
            assert_eq!(told(len, chunks), wanted, "{len} bytes of {}, {chunks:?}", body.len());
        }
        assert!(wanted.len() >= most, "fewer events from {len} bytes");
        most = wanted.len();
    }
    assert!(most > 20);
}

/// If a part of a struct does not fit, the error states the size needed. Reading continues in a window of that size.
#[test]
fn small_windows() {
    fn grow<M: WithLifetime>(body: &[u8], version: i16) -> usize {
        let (mut stream, mut peer) =
            (ChunkedEvents::<M>::new(body.len(), version).unwrap().raw(), Peer::new(body, Chunks::Any(3)));
        let mut memory = [vec![0; 1 << 16], vec![0; 1 << 16]];
        let [memory, other] = &mut memory;
        let mut capacity = 1;
        let mut window = Window::new(&mut memory[..capacity]);
        loop {
            match stream.next(&mut window) {
                Ok(Next::More) => peer.send(&mut window),
                Ok(Next::End) => return capacity,
                Ok(_) => {}
                Err(ReadError::WindowTooSmall { needed }) => {
                    assert!(needed > capacity);
                    other[..window.unread().len()].copy_from_slice(window.unread());
                    let unread = window.unread().len();
                    capacity = needed;
                    memory[..unread].copy_from_slice(&other[..unread]);
                    window = Window::new(&mut memory[..capacity]);
                    window.filled(unread);
                }
                Err(error) => panic!("{error}"),
            }
        }
    }
    let body = response(&[&plain(0, 3, 500)], 40);
    let capacity = grow::<ShareFetchResponseView<'_>>(&body, 1);
    assert!(capacity < 80, "{capacity} bytes for the largest part of {}", body.len());
}

#[test]
fn a_window_of_the_size_of_the_largest_event_is_enough() {
    use kafka_view::messages::offset_fetch::OffsetFetchResponseView;
    // A partition with 100 bytes of metadata, which is one event.
    let partition = [&[0; 16][..], &[101], &[b'm'; 100], &[0; 3]].concat();
    let body = [BEFORE_OFFSETS, &[4], &partition.repeat(3), AFTER_OFFSETS].concat();
    let read = |capacity, chunks| {
        let mut memory = vec![0; capacity];
        let mut window = Window::new(&mut memory);
        let mut peer = Peer::new(&body, chunks);
        let mut events = ChunkedEvents::<OffsetFetchResponseView<'_>>::new(body.len(), 9).unwrap();
        loop {
            match events.next(&mut window)? {
                Next::More => peer.send(&mut window),
                Next::End => return Ok(()),
                _ => {}
            }
        }
    };
    let needed = partition.len();
    for chunks in [Chunks::Of(1), Chunks::Of(7), Chunks::All] {
        assert_eq!(read(needed, chunks), Ok(()), "{chunks:?}");
        assert_eq!(read(needed - 1, chunks), Err(ReadError::WindowTooSmall { needed }), "{chunks:?}");
    }
}

#[test]
fn a_window_of_the_size_of_the_largest_compressed_block_is_enough() {
    let memory = Some(1 << 16);
    let field = compressed(Codec::Snappy, &plain(0, 60, 100));
    // The frame has a header of 16 bytes, and a length of four bytes before each block.
    let mut blocks = &field[HEADER_LEN + 16..];
    let mut needed = 0;
    while let Some(length) = blocks.first_chunk() {
        let size = 4 + u32::from_be_bytes(*length) as usize;
        needed = needed.max(size);
        blocks = &blocks[size..];
    }
    let wanted = seen_at_once(&field, memory);
    for chunks in [Chunks::Of(1), Chunks::Of(needed * 3 / 4), Chunks::All] {
        assert_same(&seen_in_chunks(&field, memory, chunks, needed), &wanted, format_args!("{chunks:?}"));
        let seen = seen_in_chunks(&field, memory, chunks, needed - 1);
        assert!(seen.contains(&Seen::Error(ReadError::WindowTooSmall { needed })), "{chunks:?}");
    }
}

/// A batch of `count` records with values of about `len` bytes, with and without keys and headers.
fn plain(base_offset: i64, count: u32, len: usize) -> Vec<u8> {
    let mut buf = vec![0; 200 + count as usize * (len + 100)];
    let settings = BatchSettings { base_offset: Some(base_offset), ..Default::default() };
    let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    for i in 0..count {
        let (key, value) = (format!("key {i}"), value(base_offset, i, len));
        let headers = [
            RecordHeader::new("h", Some(&b"1"[..])),
            RecordHeader::new("", None),
            RecordHeader::new("h", Some(&b""[..])),
        ];
        builder
            .push(&NewRecord {
                timestamp: 1_700_000_000_000 + i64::from(i),
                key: (i % 3 != 0).then_some(key.as_bytes()),
                value: (i % 7 != 5).then_some(&value[..]),
                headers: if i % 2 == 0 { (&headers[..i as usize % 4]).into() } else { Default::default() },
                ..Default::default()
            })
            .unwrap();
    }
    let size = builder.finish().unwrap().size();
    buf.truncate(size);
    buf
}

fn value(base_offset: i64, i: u32, len: usize) -> Vec<u8> {
    let mut rng = Rng::new((base_offset as u64) << 20 | u64::from(i));
    (0..len).map(|at| if at % 4 == 0 { b"abcd"[rng.below(4)] } else { b'.' }).collect()
}

/// The same batch, compressed as producers do.
fn compressed(codec: Codec, batch: &[u8]) -> Vec<u8> {
    let plain = Batches::new(batch).next().unwrap().unwrap();
    let mut out = vec![0; batch.len() * 2 + 1000];
    let batch = plain.with_payload(codec, &mut out, |records, room| {
        let bytes = match codec {
            Codec::Gzip => {
                let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::new(6));
                encoder.write_all(records).unwrap();
                encoder.finish().unwrap()
            }
            Codec::Lz4 => {
                let preferences = lz4f::PreferencesBuilder::new()
                    .block_size(lz4f::BlockSize::Max64KB)
                    .block_mode(lz4f::BlockMode::Independent)
                    .block_checksum(lz4f::BlockChecksum::Enabled)
                    .build();
                let mut encoder = lz4f::WriteCompressor::new(Vec::new(), preferences).unwrap();
                encoder.write_all(records).unwrap();
                encoder.into_inner()
            }
            Codec::Snappy => {
                let mut bytes = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
                for chunk in records.chunks(1000) {
                    let block = snap::raw::Encoder::new().compress_vec(chunk).unwrap();
                    bytes.extend_from_slice(&u32::try_from(block.len()).unwrap().to_be_bytes());
                    bytes.extend_from_slice(&block);
                }
                bytes
            }
            _ => zstd::bulk::compress(records, 3).unwrap(),
        };
        room[..bytes.len()].copy_from_slice(&bytes);
        Ok::<_, BuildError>(bytes.len())
    });
    batch.unwrap().as_bytes().to_vec()
}

/// Records fields of all kinds: made here, written by Kafka, and captured from real clients.
fn fields() -> Vec<Vec<u8>> {
    let mut fields = vec![Vec::new(), plain(5, 20, 30), [plain(0, 3, 10), plain(3, 1, 0), plain(4, 9, 99)].concat()];
    for file in ["records/batches.jsonl", "records/captured.jsonl"] {
        fields.extend(vectors::rows(file).iter().map(vectors::bytes_of));
    }
    assert!(fields.len() > 100);
    fields
}

#[test]
fn records_one_by_one() {
    for field in fields() {
        let wanted = seen_at_once(&field, None);
        for chunks in [Chunks::Of(1), Chunks::All, Chunks::Any(7), Chunks::Any(8)] {
            let seen = seen_in_chunks(&field, None, chunks, field.len() + 200);
            assert_same(&seen, &wanted, format_args!("{chunks:?} {}", hex::encode(&field)));
        }
    }
}

#[test]
fn damaged_records() {
    let mut rng = Rng::new(77);
    for field in fields().into_iter().filter(|field| (1..5000).contains(&field.len())) {
        for round in 0..40 / one_of(3) {
            let mut field = field.clone();
            match round % 4 {
                0 => field.truncate(rng.below(field.len())),
                // Change the header of the first batch.
                1 => {
                    let at = rng.below(field.len().min(70));
                    field[at] ^= 1 << rng.below(8);
                }
                _ => {
                    let at = rng.below(field.len());
                    field[at] = [0, 0xff, 0x7f, 0x80, 1, 2, field[at] ^ 0x40][rng.below(7)];
                }
            }
            let wanted = seen_at_once(&field, None);
            for chunks in [Chunks::Of(1), Chunks::Any(round + 1), Chunks::All] {
                let seen = seen_in_chunks(&field, None, chunks, field.len() + 200);
                assert_same(&seen, &wanted, format_args!("{chunks:?} {}", hex::encode(&field)));
            }
        }
    }
}

/// Records larger than the window arrive in pieces. Put together, they have the same content and the same errors.
#[test]
fn large_records() {
    let field = [plain(0, 12, 300), plain(12, 3, 5000), plain(15, 4, 20)].concat();
    let wanted = seen_at_once(&field, None);
    for capacity in [61, 64, 100, 333] {
        for chunks in [Chunks::Of(1), Chunks::Any(9), Chunks::All] {
            let seen = seen_in_chunks(&field, None, chunks, capacity);
            assert_same(&seen, &wanted, format_args!("{chunks:?} through {capacity}"));
        }
    }
    let mut rng = Rng::new(5);
    let good = plain(0, 2, 200);
    for _ in 0..4000 {
        let mut field = good.clone();
        let at = [61 + rng.below(30), 61 + rng.below(field.len() - 61), field.len() - 1 - rng.below(30)][rng.below(3)];
        field[at] = [0, 0xff, 0x7f, 0x80, 1, 2, 3, field[at] ^ 0x40][rng.below(8)];
        let wanted = seen_at_once(&field, None);
        let mut seen = seen_in_chunks(&field, None, Chunks::Any(9), 61);
        // The beginning of a damaged record may be returned before the damage is found.
        if seen.len() == wanted.len() + 1 {
            let fault = seen.iter().position(|seen| matches!(seen, Seen::Error(_))).unwrap();
            assert!(matches!(seen.remove(fault - 1), Seen::Record { .. }));
        }
        assert_same(&seen, &wanted, format_args!("{at} {}", hex::encode(&field)));
    }
}

/// A record that is larger than the window is an error in its place, unless the program has asked for its pieces.
#[test]
fn only_a_large_record_is_skipped() {
    let field = [plain(0, 12, 100), plain(12, 3, 5000), plain(15, 4, 20)].concat();
    let whole = seen_at_once(&field, None);
    for capacity in [61, 112, 120, 333] {
        for chunks in [Chunks::Of(1), Chunks::Any(9), Chunks::All] {
            let seen = seen_asking_for(ChunkedEvents::allow_whole_batches, &field, None, chunks, capacity);
            assert_eq!(seen.len(), whole.len());
            let differences = Vec::from_iter(seen.iter().zip(&whole).filter(|(seen, whole)| seen != whole));
            assert!(differences.len() >= 3, "{chunks:?} through {capacity}");
            for difference in differences {
                let (Seen::Error(ReadError::WindowTooSmall { needed }), Seen::Record { .. }) = difference else {
                    panic!("{difference:?}");
                };
                assert!(*needed > capacity);
            }
        }
    }
}

/// The records of every format are those of `RecordBatch::records`, which has an error for a compressed batch or message.
#[test]
fn a_program_that_asks_for_nothing_gets_each_record_or_an_error() {
    let mut formats = BTreeSet::new();
    for field in fields() {
        let Ok(batches) = Batches::new(&field).collect::<Result<Vec<_>, _>>() else { continue };
        // The header of a message does not show that its value is malformed.
        if batches.iter().any(|batch| batch.magic() < 2 && batch.payload().is_empty()) {
            continue;
        }
        formats.extend(batches.iter().map(|batch| (batch.magic(), batch.codec() == Codec::None)));
        let mut errors = batches.iter().filter_map(|batch| batch.assume_intact().records().err());
        let mut wanted = seen_at_once(&field, None);
        for seen in wanted.iter_mut().filter(|seen| matches!(seen, Seen::Whole(_))) {
            *seen = Seen::Error(errors.next().unwrap().into());
        }
        for chunks in [Chunks::Of(1), Chunks::All] {
            let seen = seen_asking_for(|events| events, &field, None, chunks, field.len() + 200);
            assert_same(&seen, &wanted, format_args!("{chunks:?} {}", hex::encode(&field)));
        }
    }
    assert_eq!(formats.len(), 6, "each magic, with and without compression");
}

/// The batch need not fit into the window, and asking for large records is not enough.
#[test]
fn a_compressed_batch_is_an_error() {
    let batch = compressed(Codec::Gzip, &plain(0, 20, 200));
    let seen = seen_asking_for(ChunkedEvents::allow_large_records, &batch, None, Chunks::Any(5), 61);
    let [Seen::Begin(..), Seen::Error(ReadError::Decode(error)), Seen::End] = seen[..] else { panic!("{seen:?}") };
    assert_eq!(error.to_string(), "records are compressed with gzip at byte 21");
}

#[test]
fn a_compressed_batch_comes_whole_on_request() {
    let batch = compressed(Codec::Gzip, &plain(0, 20, 200));
    let seen = seen_asking_for(ChunkedEvents::allow_whole_batches, &batch, None, Chunks::Any(5), batch.len() + 61);
    assert!(matches!(seen[..], [Seen::Begin(..), Seen::Whole(_), Seen::End]), "{seen:?}");
}

#[test]
fn a_skipped_batch_has_no_error_but_its_checksum() {
    let mut entries = vec![plain(0, 2, 300), compressed(Codec::Gzip, &plain(0, 20, 200))];
    for field in fields() {
        let messages = Batches::new(&field).flatten().filter(|batch| batch.magic() < 2 && batch.verify_crc().is_ok());
        entries.extend(messages.map(|message| message.as_bytes().to_vec()));
    }
    for (mut entry, damage) in entries.into_iter().flat_map(|entry| [(entry.clone(), 0), (entry, 1)]) {
        *entry.last_mut().unwrap() ^= damage;
        let verdict = Batches::new(&entry).next().unwrap().unwrap().verify_crc();
        let body = response(&[&entry], 0);
        let mut memory = [0; 61];
        let mut window = Window::new(&mut memory);
        let mut peer = Peer::new(&body, Chunks::Any(3));
        let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        let mut verdicts = Vec::new();
        loop {
            match stream.next(&mut window).unwrap() {
                Next::More => peer.send(&mut window),
                Next::Records(Ok(BatchEvent::Begin(_))) => stream.skip_batch(),
                Next::Records(event) => verdicts.push(event.map(|event| assert_eq!(event, BatchEvent::End))),
                Next::End => break,
                _ => {}
            }
        }
        assert_eq!(verdicts, [verdict.map_err(ReadError::Decode)], "{}", hex::encode(&entry));
    }
}

/// Compressed batches have the same records and errors one by one as in the whole batch.
#[test]
fn codecs() {
    let memory = 1 << 18;
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let batch = plain(9, 60, 100);
        let field = [compressed(codec, &batch), plain(69, 1, 1), compressed(codec, &plain(70, 1, 3000))].concat();
        let wanted = seen_at_once(&field, Some(memory));
        assert_eq!(wanted.iter().filter(|seen| matches!(seen, Seen::Record { .. })).count(), 62);
        for chunks in [Chunks::Of(1), Chunks::Of(9), Chunks::All] {
            let seen = seen_in_chunks(&field, Some(memory), chunks, 8192);
            assert_same(&seen, &wanted, format_args!("{codec} {chunks:?}"));
        }
        let mut rng = Rng::new(99);
        for round in 0..300 / one_of(4) {
            let mut field = field.clone();
            match round % 3 {
                0 => field.truncate(rng.below(field.len())),
                _ => {
                    let at = rng.below(field.len());
                    field[at] ^= 1 << rng.below(8);
                }
            }
            let wanted = seen_at_once(&field, Some(memory));
            let seen = seen_in_chunks(&field, Some(memory), Chunks::Any(round + 1), 8192);
            assert_same(&seen, &wanted, format_args!("{codec} {}", hex::encode(&field)));
        }
    }
}

/// Kafka's own batches with every codec, and those of real clients.
#[test]
fn kafkas_codecs() {
    for field in fields() {
        let wanted = seen_at_once(&field, Some(1 << 20));
        for chunks in [Chunks::Of(1), Chunks::All] {
            let seen = seen_in_chunks(&field, Some(1 << 20), chunks, field.len() + 200);
            assert_same(&seen, &wanted, format_args!("{chunks:?} {}", hex::encode(&field)));
        }
    }
}

/// Reads 10 MB, or a quarter of that unless the tests are thorough, through a window of 4 KiB. Records and message must be complete and unchanged.
fn ten_megabytes(codecs: &[Codec]) {
    const RECORDS: u32 = 40;
    let mut fields: Vec<Vec<u8>> = Vec::new();
    let (mut offset, mut size, mut decompressed) = (0i64, 0, 0);
    while decompressed < (10 << 20) / one_of(4) {
        let mut field = Vec::new();
        for i in 0..60 {
            let batch = plain(offset, RECORDS, 120);
            decompressed += batch.len();
            field.extend(match codecs.get(i % codecs.len().max(1)) {
                None => batch,
                Some(&codec) => compressed(codec, &batch),
            });
            offset += i64::from(RECORDS);
        }
        size += field.len();
        fields.push(field);
    }
    let body = response(&fields.iter().map(|field| &field[..]).collect::<Vec<_>>(), 0);
    assert!(body.len() >= size);

    let (mut memory, mut codec_memory) = ([0; 4096], vec![0; if codecs.is_empty() { 0 } else { 64 << 10 }]);
    let mut window = Window::new(&mut memory);
    let mut decompressor = Decompressor::new(&mut codec_memory, 1 << 20);
    let mut peer = Peer::new(&body, Chunks::Of(1460));
    let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
    let (mut next, mut batches, mut ends, mut partitions, mut acquired) = (0i64, 0, 0, 0, 0);
    loop {
        match stream.next_with(&mut window, &mut decompressor).unwrap() {
            Next::More => peer.send(&mut window),
            Next::Event(ShareFetchResponseEvent::PartitionData(data)) if data.is_start() => {
                assert_eq!(data.partition_index(), Some(partitions));
                partitions += 1;
            }
            Next::Event(ShareFetchResponseEvent::AcquiredRecords(range)) => {
                let range = range.whole().unwrap();
                acquired += range.offset_count().unwrap();
            }
            Next::Event(_) => {}
            Next::Records(event) => match event.unwrap() {
                BatchEvent::Begin(header) => {
                    assert_eq!((header.base_offset(), header.records_count()), (next, RECORDS.try_into().ok()));
                    batches += 1;
                }
                BatchEvent::Record(record) => {
                    let i = u32::try_from(next % i64::from(RECORDS)).unwrap();
                    assert_eq!((record.offset, record.timestamp), (next, 1_700_000_000_000 + i64::from(i)));
                    let wanted = value(next - i64::from(i), i, 120);
                    assert_eq!(record.value, (i % 7 != 5).then_some(&wanted[..]));
                    assert_eq!(record.key, (i % 3 != 0).then_some(format!("key {i}").as_bytes()));
                    assert_eq!(record.headers.len(), if i % 2 == 0 { i as usize % 4 } else { 0 });
                    next += 1;
                }
                BatchEvent::End => ends += 1,
                other => panic!("{other:?}"),
            },
            Next::End => break,
            other => panic!("{other:?}"),
        }
    }
    assert_eq!((next, batches, ends), (offset, offset / i64::from(RECORDS), offset / i64::from(RECORDS)));
    assert_eq!((partitions as usize, acquired), (fields.len(), 2 * partitions as u64));
    println!("{} bytes, {next} records in {batches} batches", body.len());
}

#[test]
fn ten_megabytes_plain() {
    ten_megabytes(&[]);
}

#[test]
fn ten_megabytes_compressed() {
    ten_megabytes(&[Codec::Gzip, Codec::Lz4]);
}

/// Skips a field, a batch, and the rest of a message. The next frame stays untouched.
#[test]
fn skipping() {
    let field = [plain(0, 3, 100), plain(3, 3, 100)].concat();
    let body = response(&[&field, &plain(6, 1, 10)], 0);
    let frames = [&body[..], b"the next frame"].concat();
    for chunks in [Chunks::Of(1), Chunks::Any(3), Chunks::All] {
        // Skip all but the first record of each batch.
        let mut memory = [0; 1000];
        let mut window = Window::new(&mut memory);
        let mut peer = Peer::new(&frames, chunks);
        let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        let (mut offsets, mut ends, mut parts) = (Vec::new(), 0, 0);
        loop {
            match stream.next(&mut window).unwrap() {
                Next::More => peer.send(&mut window),
                Next::Records(Ok(BatchEvent::Record(record))) => {
                    offsets.push(record.offset);
                    stream.skip_batch();
                }
                Next::Records(Ok(BatchEvent::End)) => ends += 1,
                Next::Records(event) => assert!(matches!(event, Ok(BatchEvent::Begin(_))), "{event:?}"),
                Next::Event(_) => parts += 1,
                Next::End => break,
                other => panic!("{other:?}"),
            }
        }
        assert_eq!((offsets, ends), (vec![0, 3, 6], 3));
        while window.unread().len() < 14 {
            peer.send(&mut window);
        }
        assert_eq!(window.unread(), b"the next frame");

        // Skip the first field after its first batch.
        let mut window = Window::new(&mut memory);
        let mut peer = Peer::new(&frames, chunks);
        let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        let (mut offsets, mut all_parts) = (Vec::new(), 0);
        loop {
            match stream.next(&mut window).unwrap() {
                Next::More => peer.send(&mut window),
                Next::Records(Ok(BatchEvent::Record(record))) => offsets.push(record.offset),
                Next::Records(Ok(BatchEvent::End)) => stream.skip(),
                Next::Event(_) => all_parts += 1,
                Next::End => break,
                _ => {}
            }
        }
        assert_eq!((offsets, all_parts), (vec![0, 1, 2, 6], parts));

        // Skip everything after the first event.
        let mut window = Window::new(&mut memory);
        let mut peer = Peer::new(&frames, chunks);
        let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        while matches!(stream.next(&mut window).unwrap(), Next::More) {
            peer.send(&mut window);
        }
        while !stream.skip_rest(&mut window) {
            peer.send(&mut window);
        }
        assert_eq!(stream.next(&mut window), Ok(Next::End));
        while window.unread().len() < 14 {
            peer.send(&mut window);
        }
        assert_eq!(window.unread(), b"the next frame");
    }
}

/// After skipping anything at any point, the remaining events arrive without a request for more bytes.
#[test]
fn skipping_anywhere() {
    let field = [plain(0, 2, 10), compressed(Codec::Gzip, &plain(2, 2, 10)), plain(4, 1, 100)].concat();
    let body = response(&[&field], 0);
    for raw in [false, true] {
        for (at, whole) in (0..12).flat_map(|at| [(at, false), (at, true)]) {
            let mut memory = vec![0; body.len()];
            let mut window = Window::new(&mut memory);
            Peer::new(&body, Chunks::All).send(&mut window);
            let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
            stream = if raw { stream.raw() } else { stream.allow_whole_batches() };
            let mut ranges = 0;
            for event in 0.. {
                if event == at {
                    if whole { stream.skip() } else { stream.skip_batch() }
                }
                match stream.next(&mut window).unwrap() {
                    Next::Event(ShareFetchResponseEvent::AcquiredRecords(..)) => ranges += 1,
                    Next::Records(event) => assert!(event.is_ok()),
                    Next::End => break,
                    Next::More => panic!("the whole message is in the window"),
                    _ => {}
                }
            }
            assert_eq!((ranges, stream.left(), window.unread().len()), (1, 0, 0));
        }
    }
}

/// A part that does not fit into the window is an error with the size needed. The rest of the message still arrives.
#[test]
fn windows_too_small() {
    let errors = |field: &[u8], codecs, capacity| {
        let seen = seen_in_chunks(field, codecs, Chunks::Any(5), capacity);
        seen.into_iter().filter(|seen| !matches!(seen, Seen::Begin(..))).collect::<Vec<_>>()
    };
    // The header of a batch does not fit.
    let field = plain(0, 1, 100);
    assert_eq!(errors(&field, None, 60), [Seen::Error(ReadError::WindowTooSmall { needed: 61 })]);
    // A whole compressed batch does not fit, or one of its blocks.
    for (codec, memory) in [(Codec::Gzip, None), (Codec::Lz4, None), (Codec::Lz4, Some(1 << 18))] {
        let batch = compressed(codec, &plain(0, 20, 200));
        let field = [&batch[..], &plain(20, 1, 0)].concat();
        let seen = errors(&field, memory, 200);
        let [Seen::Error(ReadError::WindowTooSmall { needed }), Seen::End, Seen::Record { offset: 20, .. }, Seen::End] =
            seen[..]
        else {
            panic!("{seen:?}");
        };
        assert!(needed <= batch.len());
        let seen = errors(&field, memory, needed);
        assert!(
            !seen.iter().any(|seen| matches!(seen, Seen::Error(_))),
            "{codec} {memory:?} {needed} of {}: {seen:?}",
            batch.len()
        );
    }
    // gzip accepts input of any size, and only needs memory for its history.
    let batch = compressed(Codec::Gzip, &plain(0, 20, 200));
    assert_eq!(errors(&batch, Some(8192), 100).len(), 21);
}

/// The header of a batch is returned before its records.
#[test]
fn headers() {
    let field = plain(7, 3, 10);
    let batch: RecordBatch<'_> = Batches::new(&field).next().unwrap().unwrap();
    let body = response(&[&field], 0);
    let mut memory = [0; 300];
    let mut window = Window::new(&mut memory);
    let mut peer = Peer::new(&body, Chunks::All);
    let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
    let header = loop {
        match stream.next(&mut window).unwrap() {
            Next::More => peer.send(&mut window),
            Next::Records(Ok(BatchEvent::Begin(header))) => break header,
            _ => {}
        }
    };
    assert_eq!(
        (header.base_offset(), header.next_offset(), header.size(), header.start(), header.records_count()),
        (batch.base_offset(), batch.next_offset(), batch.size(), batch.start(), batch.records_count())
    );
    assert_eq!((header.crc(), header.codec(), header.is_control()), (batch.crc(), batch.codec(), false));
    assert_eq!((header.max_timestamp(), header.timestamp_type()), (batch.max_timestamp(), batch.timestamp_type()));
}

/// A response that has arrived completely, with one compressed batch of three records starting at `base_offset`.
fn compressed_response(
    base_offset: i64,
    memory: &mut Vec<u8>,
) -> (ChunkedEvents<ShareFetchResponseView<'_>>, Window<'_>) {
    let body = response(&[&compressed(Codec::Gzip, &plain(base_offset, 3, 10))], 0);
    *memory = vec![0; body.len()];
    let mut window = Window::new(memory);
    Peer::new(&body, Chunks::All).send(&mut window);
    (ChunkedEvents::new(body.len(), 1).unwrap(), window)
}

/// Returns the offset of the next record, the error in its place, or `None` at the end of the batch.
fn next_offset(
    events: &mut ChunkedEvents<ShareFetchResponseView<'_>>,
    window: &mut Window<'_>,
    mut decompressor: Option<&mut Decompressor<'_>>,
) -> Result<Option<i64>, ReadError> {
    loop {
        let next = match &mut decompressor {
            Some(decompressor) => events.next_with(window, decompressor),
            None => events.next(window),
        };
        match next.unwrap() {
            Next::Records(Ok(BatchEvent::Record(record))) => return Ok(Some(record.offset)),
            Next::Records(Err(error)) => return Err(error),
            Next::Records(Ok(BatchEvent::End)) => return Ok(None),
            _ => {}
        }
    }
}

fn is_interrupted(result: Result<Option<i64>, ReadError>) -> bool {
    matches!(result, Err(ReadError::Decompress(DecompressError { kind: DecompressErrorKind::Interrupted, .. })))
}

/// If two streams use the same decompressor in the middle of a batch, neither gets the other's records.
#[test]
fn records_never_cross() {
    let (mut memory, mut others, mut of_codec) = (Vec::new(), Vec::new(), vec![0; 40 << 10]);
    let (mut events, mut window) = compressed_response(0, &mut memory);
    let (mut other, mut other_window) = compressed_response(100, &mut others);
    let mut decompressor = Decompressor::new(&mut of_codec, 1 << 20);
    assert_eq!(next_offset(&mut events, &mut window, Some(&mut decompressor)), Ok(Some(0)));
    assert_eq!(next_offset(&mut other, &mut other_window, Some(&mut decompressor)), Ok(Some(100)));
    assert!(is_interrupted(next_offset(&mut events, &mut window, Some(&mut decompressor))));
    assert_eq!(next_offset(&mut other, &mut other_window, Some(&mut decompressor)), Ok(Some(101)));
    assert_eq!(
        next_offset(&mut events, &mut window, Some(&mut decompressor)),
        Ok(None),
        "the checksum is still checked"
    );
    assert_eq!(next_offset(&mut other, &mut other_window, Some(&mut decompressor)), Ok(Some(102)));
    assert_eq!(next_offset(&mut other, &mut other_window, Some(&mut decompressor)), Ok(None));
}

/// If the decompressor is missing, used directly or replaced in the middle of a batch, that is an error.
#[test]
fn a_batch_needs_the_same_decompressor_to_its_end() {
    type Change = fn(&mut Decompressor<'_>);
    let by_hand: [Change; 3] = [
        |decompressor| _ = decompressor.take(1),
        |decompressor| decompressor.start(Codec::Gzip).unwrap(),
        |decompressor| _ = decompressor.fill(&mut &[][..]),
    ];
    for change in by_hand {
        let (mut memory, mut of_codec) = (Vec::new(), vec![0; 40 << 10]);
        let (mut events, mut window) = compressed_response(0, &mut memory);
        let mut decompressor = Decompressor::new(&mut of_codec, 1 << 20);
        assert_eq!(next_offset(&mut events, &mut window, Some(&mut decompressor)), Ok(Some(0)));
        change(&mut decompressor);
        assert!(is_interrupted(next_offset(&mut events, &mut window, Some(&mut decompressor))));
    }
    let (mut memory, mut of_codec) = (Vec::new(), vec![0; 40 << 10]);
    let (mut events, mut window) = compressed_response(0, &mut memory);
    let mut decompressor = Decompressor::new(&mut of_codec, 1 << 20);
    assert_eq!(next_offset(&mut events, &mut window, Some(&mut decompressor)), Ok(Some(0)));
    assert!(is_interrupted(next_offset(&mut events, &mut window, None)));
    // Replace it with a new one over the same memory, which has begun another batch.
    let (mut events, mut window) = compressed_response(0, &mut memory);
    assert_eq!(next_offset(&mut events, &mut window, Some(&mut decompressor)), Ok(Some(0)));
    let mut others = Vec::new();
    let (mut other, mut other_window) = compressed_response(100, &mut others);
    let mut decompressor = Decompressor::new(&mut of_codec, 1 << 20);
    assert_eq!(next_offset(&mut other, &mut other_window, Some(&mut decompressor)), Ok(Some(100)));
    assert!(is_interrupted(next_offset(&mut events, &mut window, Some(&mut decompressor))));
}

/// A frame that declares far more content than it can hold is truncated. More input or memory would not help.
#[test]
fn false_content_sizes() {
    let lz4 = |size: u64| {
        let mut frame = vec![4, 0x22, 0x4d, 0x18, 0x68, 0x40];
        frame.extend(size.to_le_bytes());
        frame.push((twox_hash::XxHash32::oneshot(0, &frame[4..]) >> 8) as u8);
        frame
    };
    let zstd = |size: u64| [&[0x28, 0xb5, 0x2f, 0xfd, 0xe0][..], &size.to_le_bytes()].concat();
    for (codec, mut payload) in [(Codec::Lz4, lz4(1 << 50)), (Codec::Zstd, zstd(1 << 50))] {
        payload.resize(500, 0);
        let batch = plain(0, 1, 10);
        let mut out = vec![0; 1000];
        let batch = Batches::new(&batch).next().unwrap().unwrap().with_payload(codec, &mut out, |_, room| {
            room[..payload.len()].copy_from_slice(&payload);
            Ok::<_, BuildError>(payload.len())
        });
        let seen = seen_in_chunks(batch.unwrap().as_bytes(), Some(1 << 18), Chunks::Of(7), 100);
        let [Seen::Begin(..), Seen::Error(ReadError::Decompress(error)), Seen::End] = seen[..] else {
            panic!("{codec}: {seen:?}");
        };
        assert_eq!((error.kind, error.offset), (DecompressErrorKind::Truncated, 500), "{codec}");
    }
}
