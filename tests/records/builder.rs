//! Tests `RecordBatchBuilder` and changes in place: against Kafka's bytes, against the reader, and with invalid
//! settings.

use crate::support::codecs::decompressed;
use crate::support::vectors;
use kafka_view::compression::{Codec, CompressError};
use kafka_view::messages::control_record::{EndTxnMarker, KRaftVersionRecord, SnapshotFooterRecord};
use kafka_view::messages::leader_change_message::LeaderChangeMessage;
use kafka_view::records::{
    BatchSettings, Batches, BuildError, ControlRecord, NewRecord, Recipient, RecordBatch, RecordBatchBuilder,
    RecordBatchMut, RecordHeader, TimestampType, crc32c,
};
use kafka_view::{DecodeErrorKind as Kind, EncodeErrorKind};
use proptest::prelude::*;
use std::io::Write;

fn spans() -> Vec<(String, Vec<u8>)> {
    let rows = vectors::rows("records/batches.jsonl");
    rows.iter().map(|row| (row["name"].as_str().unwrap().to_owned(), vectors::bytes_of(row))).collect()
}

/// The records of a batch as the producer wrote them: with their own timestamps, even if it has log append time.
fn records_of<'d>(batch: &RecordBatch<'_>, payload: &'d [u8]) -> Vec<NewRecord<'d>> {
    let records = batch.records_in(payload).unwrap().map(|record| {
        let record = record.unwrap();
        NewRecord { timestamp: batch.base_timestamp().wrapping_add(record.timestamp_delta), ..record.into() }
    });
    records.collect()
}

fn built(settings: BatchSettings, records: &[NewRecord<'_>]) -> Result<Vec<u8>, BuildError> {
    let mut buf = vec![0xaa; RecordBatchBuilder::size_of(settings, records.iter().copied())?];
    let mut builder = RecordBatchBuilder::new(&mut buf, settings)?;
    for record in records {
        let size = builder.size_with(record)?;
        builder.push(record)?;
        assert_eq!(builder.size(), size);
    }
    let size = builder.size();
    let batch = builder.finish()?;
    assert_eq!(batch.size(), size);
    assert_eq!(batch.verify_crc(), Ok(()));
    let len = batch.as_bytes().len();
    assert_eq!(len, buf.len(), "the predicted size is exact");
    Ok(buf)
}

#[test]
fn rebuilds_kafkas_batches() {
    let (mut plain, mut payloads, mut markers) = (0, 0, 0);
    for (name, bytes) in spans() {
        for batch in Batches::new(&bytes).flatten().filter(|batch| batch.magic() == 2) {
            let payload = decompressed(&batch).unwrap();
            let again = built(BatchSettings::of(&batch), &records_of(&batch, &payload)).unwrap();
            if batch.codec() == Codec::None {
                assert_eq!(again, batch.as_bytes(), "{name}");
                plain += 1;
            } else {
                assert_eq!(again[61..], payload, "{name}");
                // Put our header in front of Kafka's compressed payload.
                let again = Batches::new(&again).next().unwrap().unwrap();
                let mut out = vec![0; bytes.len()];
                let compressed = again.with_payload(batch.codec(), &mut out, |records, room| {
                    assert_eq!(records, payload);
                    room[..batch.payload().len()].copy_from_slice(batch.payload());
                    Ok::<_, BuildError>(batch.payload().len())
                });
                assert_eq!(compressed.unwrap().as_bytes(), batch.as_bytes(), "{name}");
                payloads += 1;
            }
            if batch.is_control() {
                // Build the control records from messages instead of bytes.
                let mut buf = vec![0; batch.size()];
                let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::of(&batch)).unwrap();
                for record in batch.records().unwrap() {
                    let record = record.unwrap();
                    let control = ControlRecord::from_view(record.control().unwrap()).unwrap();
                    builder.push_control(record.timestamp, &control).unwrap();
                    markers += 1;
                }
                assert_eq!(builder.finish().unwrap().as_bytes(), batch.as_bytes(), "{name}");
            }
        }
    }
    assert!(plain >= 41 && payloads >= 33 && markers >= 12, "{plain} plain, {payloads} payloads, {markers} markers");
}

/// Compresses a payload with `flate2`, as a producer would, and reads it with the crate's own decoder.
#[test]
fn the_caller_compresses_the_payload() {
    let mut buf = [0; 4096];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    for i in 0..30 {
        builder.push(&NewRecord { timestamp: i, value: Some(&[b'x'; 100]), ..Default::default() }).unwrap();
    }
    let plain = builder.finish().unwrap();
    let gzip = |records: &[u8], mut room: &mut [u8]| {
        let len = room.len();
        let mut encoder = flate2::write::GzEncoder::new(&mut room, flate2::Compression::default());
        encoder
            .write_all(records)
            .and_then(|()| encoder.finish().map(|left| len - left.len()))
            .map_err(|_| BuildError::BufferTooSmall { needed: 0 })
    };
    let mut out = [0; 600];
    let batch = plain.with_payload(Codec::Gzip, &mut out, gzip).unwrap();
    assert_eq!((batch.codec(), batch.verify_crc(), batch.records_count()), (Codec::Gzip, Ok(()), Some(30)));
    assert!(batch.size() < 250, "{}", batch.size());
    let payload = decompressed(&batch).unwrap();
    assert_eq!(payload, plain.payload());
    assert!(batch.records_in(&payload).unwrap().map(Result::unwrap).eq(plain.records().unwrap().map(Result::unwrap)));

    // Replace it with the uncompressed payload again.
    let mut again = [0; 4096];
    let back = batch.with_payload(Codec::None, &mut again, |_, room| {
        room[..payload.len()].copy_from_slice(&payload);
        Ok::<_, BuildError>(payload.len())
    });
    assert_eq!(back.unwrap().as_bytes(), plain.as_bytes());
    for (error, result) in [
        (BuildError::BufferTooSmall { needed: 61 }, plain.with_payload(Codec::Lz4, &mut [0; 60], gzip)),
        (BuildError::BufferTooSmall { needed: 0 }, plain.with_payload(Codec::Gzip, &mut [0; 70], gzip)),
        (
            BuildError::BufferTooSmall { needed: 71 },
            plain.with_payload(Codec::Lz4, &mut [0; 70], |_, _| Ok::<_, BuildError>(10)),
        ),
        (BuildError::TooLarge, plain.with_payload(Codec::Lz4, &mut [0; 70], |_, _| Ok::<_, BuildError>(usize::MAX))),
        (
            BuildError::Compress(CompressError::Unavailable(Codec::Unknown(5))),
            plain.with_payload(Codec::Unknown(5), &mut [0; 70], gzip),
        ),
        (BuildError::NoRecords, plain.with_payload(Codec::Lz4, &mut [0; 70], |_, _| Ok::<_, BuildError>(0))),
    ] {
        assert_eq!(result, Err(error));
    }
    // A batch that compaction has emptied has nothing to compress.
    let mut buf = [0; 61];
    let settings = BatchSettings { last_offset: Some(4), ..Default::default() };
    let empty = RecordBatchBuilder::new(&mut buf, settings).unwrap().finish().unwrap();
    let mut out = [0; 61];
    let empty = empty.with_payload(Codec::Lz4, &mut out, |_, _| Ok::<_, BuildError>(0)).unwrap();
    assert_eq!((empty.size(), empty.next_offset(), empty.records().unwrap().count()), (61, 5, 0));
    let (_, old) = spans().into_iter().find(|(name, _)| name == "m1-none-create-1").unwrap();
    let old = Batches::new(&old).next().unwrap().unwrap();
    assert_eq!(old.with_payload(Codec::None, &mut [0; 70], gzip), Err(BuildError::Magic));
}

#[test]
fn refuses_what_kafka_refuses() {
    let fine = BatchSettings::default();
    let producer = BatchSettings { producer_id: 1, producer_epoch: 0, base_sequence: 0, ..fine };
    for (settings, refused) in [
        (BatchSettings { is_transactional: true, ..fine }, Some(BuildError::ProducerId)),
        (BatchSettings { producer_epoch: -1, ..producer }, Some(BuildError::ProducerEpoch)),
        (BatchSettings { base_sequence: -1, ..producer }, Some(BuildError::Sequence)),
        (BatchSettings { base_sequence: -1, is_control: true, ..producer }, None),
        (BatchSettings { is_transactional: true, ..producer }, None),
        // Incomplete or invalid producers.
        (BatchSettings { producer_id: -2, ..producer }, Some(BuildError::ProducerId)),
        (BatchSettings { producer_id: i64::MIN, ..fine }, Some(BuildError::ProducerId)),
        (BatchSettings { producer_id: -1, ..producer }, Some(BuildError::ProducerId)),
        (BatchSettings { producer_epoch: 0, ..fine }, Some(BuildError::ProducerId)),
        (BatchSettings { producer_epoch: -2, ..fine }, Some(BuildError::ProducerId)),
        (BatchSettings { base_sequence: 0, ..fine }, Some(BuildError::ProducerId)),
        (BatchSettings { base_sequence: -2, ..fine }, Some(BuildError::ProducerId)),
        (BatchSettings { base_sequence: -2, is_control: true, ..producer }, Some(BuildError::Sequence)),
        (BatchSettings { producer_epoch: -1, is_control: true, ..producer }, Some(BuildError::ProducerEpoch)),
        (BatchSettings { last_offset: Some(0), ..fine }, None),
        (BatchSettings { last_offset: Some(-1), ..fine }, Some(BuildError::OffsetOrder)),
        (BatchSettings { last_offset: Some(1 << 31), ..fine }, Some(BuildError::OffsetRange)),
        (
            BatchSettings { base_offset: Some(i64::MIN), last_offset: Some(i64::MAX), ..fine },
            Some(BuildError::OffsetRange),
        ),
        (BatchSettings { timestamp_type: TimestampType::LogAppend, ..fine }, Some(BuildError::Timestamp)),
        (
            BatchSettings { timestamp_type: TimestampType::LogAppend, max_timestamp: Some(-1), ..fine },
            Some(BuildError::Timestamp),
        ),
        (BatchSettings { timestamp_type: TimestampType::LogAppend, max_timestamp: Some(0), ..fine }, None),
        (BatchSettings { timestamp_type: TimestampType::None, ..fine }, Some(BuildError::Timestamp)),
        (
            BatchSettings { timestamp_type: TimestampType::None, max_timestamp: Some(0), ..fine },
            Some(BuildError::Timestamp),
        ),
        (BatchSettings { max_timestamp: Some(-1), ..fine }, None),
        (BatchSettings { max_timestamp: Some(-2), ..fine }, Some(BuildError::Timestamp)),
        (BatchSettings { max_timestamp: Some(i64::MIN), ..fine }, Some(BuildError::Timestamp)),
        (BatchSettings { delete_horizon: Some(0), ..fine }, None),
        (BatchSettings { delete_horizon: Some(-1), ..fine }, None),
        (BatchSettings { delete_horizon: Some(-2), ..fine }, Some(BuildError::Timestamp)),
        (BatchSettings { delete_horizon: Some(i64::MIN), ..fine }, Some(BuildError::Timestamp)),
    ] {
        assert_eq!(RecordBatchBuilder::new(&mut [], settings).err(), refused, "{settings:?}");
        assert_eq!(RecordBatchBuilder::size_of(settings, []).err(), refused, "{settings:?}");
    }

    let at = |offset| NewRecord { offset: Some(offset), ..Default::default() };
    let timed = |timestamp| NewRecord { timestamp, ..Default::default() };
    let based = |base| BatchSettings { base_offset: Some(base), ..fine };
    let up_to = |time| BatchSettings { max_timestamp: Some(time), ..fine };
    let max = i64::from(i32::MAX);
    for (settings, first, second, refused) in [
        (fine, at(0), at(0), Some(BuildError::OffsetOrder)),
        (fine, at(5), at(4), Some(BuildError::OffsetOrder)),
        (based(9), at(9), at(10), None),
        (fine, at(0), at(max), None),
        (fine, at(0), at(max + 1), Some(BuildError::OffsetRange)),
        (fine, at(max), NewRecord::default(), Some(BuildError::OffsetRange)),
        (based(i64::MAX), at(i64::MAX), NewRecord::default(), Some(BuildError::OffsetRange)),
        (based(i64::MIN), at(i64::MIN), at(i64::MAX), Some(BuildError::OffsetRange)),
        (fine, timed(-1), timed(-2), Some(BuildError::Timestamp)),
        (fine, timed(i64::MAX), timed(-1), None),
        (fine, NewRecord::default(), timed(i64::MIN), Some(BuildError::Timestamp)),
        (fine, NewRecord::default(), NewRecord { timestamp: i64::MIN, ..at(1) }, None),
        (up_to(5), timed(5), timed(-1), None),
        (up_to(5), timed(4), timed(6), None),
        (up_to(-1), timed(-1), timed(0), None),
        (BatchSettings { timestamp_type: TimestampType::LogAppend, ..up_to(5) }, timed(9), timed(6), None),
        (BatchSettings { last_offset: Some(7), ..fine }, at(7), at(8), Some(BuildError::OffsetRange)),
        (BatchSettings { last_offset: Some(7), ..fine }, at(6), at(7), None),
    ] {
        let mut buf = [0; 100];
        let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
        builder.push(&first).unwrap();
        let before = builder.size();
        assert_eq!(builder.size_with(&second).err(), refused);
        assert_eq!(builder.push(&second).err(), refused);
        assert_eq!(RecordBatchBuilder::size_of(settings, [first, second]).err(), refused);
        // The refused record does not affect the first one.
        if refused.is_some() {
            assert_eq!((builder.size(), builder.count()), (before, 1));
            let batch = builder.finish().unwrap();
            assert_eq!((batch.size(), batch.records().unwrap().count()), (before, 1));
        }
    }
    assert_eq!(RecordBatchBuilder::new(&mut [0; 100], based(9)).unwrap().push(&at(8)), Err(BuildError::OffsetOrder));
}

#[test]
fn last_offsets() {
    let finish = |last_offset: Option<i64>, offset: Option<i64>| {
        let mut buf = [0; 100];
        let settings = BatchSettings { base_offset: Some(10), last_offset, ..Default::default() };
        let mut builder = RecordBatchBuilder::new(&mut buf, settings)?;
        if let Some(offset) = offset {
            builder.push(&NewRecord { offset: Some(offset), ..Default::default() })?;
        }
        builder.finish().map(|batch| (batch.last_offset_delta(), batch.next_offset()))
    };
    assert_eq!(finish(None, None), Err(BuildError::NoRecords));
    assert_eq!(finish(None, Some(12)), Ok((2, 13)));
    assert_eq!(finish(Some(15), Some(12)), Ok((5, 16)));
    assert_eq!(finish(Some(12), Some(12)), Ok((2, 13)));
    assert_eq!(finish(Some(15), None), Ok((5, 16)));
    assert_eq!(finish(Some(10), None), Ok((0, 11)));
    assert_eq!(finish(Some(9), None), Err(BuildError::OffsetOrder));
    assert_eq!(finish(Some(11), Some(12)), Err(BuildError::OffsetRange));
    assert_eq!(finish(Some(11 + i64::from(i32::MAX)), Some(12)), Err(BuildError::OffsetRange));

    // Without a base offset, the first record's offset is used.
    let unsaid = BatchSettings { base_offset: None, ..Default::default() };
    let finish = |last_offset, offsets: &[Option<i64>]| {
        let mut buf = [0; 100];
        let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings { last_offset, ..unsaid })?;
        for &offset in offsets {
            builder.push(&NewRecord { offset, ..Default::default() })?;
        }
        builder.finish().map(|batch| (batch.base_offset(), batch.last_offset()))
    };
    assert_eq!(finish(None, &[None, None]), Ok((0, 1)));
    assert_eq!(finish(None, &[Some(-7), None, Some(5)]), Ok((-7, 5)));
    assert_eq!(finish(Some(9), &[Some(7), None]), Ok((7, 9)));
    assert_eq!(finish(None, &[Some(7), Some(7)]), Err(BuildError::OffsetOrder));
    assert_eq!(finish(Some(i64::MAX), &[Some(7)]), Err(BuildError::OffsetRange));
    for last_offset in [None, Some(9)] {
        assert_eq!(finish(last_offset, &[]), Err(BuildError::NoRecords));
    }
    let settings = BatchSettings { last_offset: Some(9), ..Default::default() };
    assert_eq!(
        RecordBatchBuilder::new(&mut [0; 60], settings).unwrap().finish(),
        Err(BuildError::BufferTooSmall { needed: 61 })
    );
}

/// `BatchSettings::of` an old batch fits its records into a batch of magic 2.
#[test]
fn rewrites_old_batches() {
    let (mut messages, mut wrappers) = (0, 0);
    for (name, bytes) in spans() {
        for batch in Batches::new(&bytes).flatten().filter(|batch| batch.magic() < 2) {
            let payload = decompressed(&batch).unwrap();
            let records: Vec<_> = batch.records_in(&payload).unwrap().map(Result::unwrap).collect();
            let mut settings = BatchSettings::of(&batch);
            let is_wrapper = batch.codec() != Codec::None;
            for base in [settings.base_offset, Some(records[0].offset)] {
                settings.base_offset = base;
                let new: Vec<_> = records.iter().map(|&record| record.into()).collect();
                let bytes = built(settings, &new).unwrap_or_else(|error| panic!("{name}: {error}"));
                let again = Batches::new(&bytes).next().unwrap().unwrap();
                let same = again.records().unwrap().zip(&records).all(|(new, old)| {
                    let new = new.unwrap();
                    (new.offset, new.timestamp, new.key, new.value) == (old.offset, old.timestamp, old.key, old.value)
                });
                assert!(same && again.records_count() == Some(records.len() as i32), "{name}");
                assert_eq!(
                    (again.base_offset(), again.last_offset()),
                    (records[0].offset, batch.last_offset()),
                    "{name}"
                );
            }
            *(if is_wrapper { &mut wrappers } else { &mut messages }) += 1;
        }
    }
    assert!(messages > 5 && wrappers > 5, "{messages} {wrappers}");
}

#[test]
fn a_buffer_of_any_size() {
    let record = NewRecord { key: Some(b"key"), value: Some(b"value"), ..Default::default() };
    let whole = built(BatchSettings::default(), &[record; 3]).unwrap();
    let one = (whole.len() - 61) / 3;
    for len in 0..whole.len() {
        let mut buf = vec![0; len];
        let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
        let room = len.saturating_sub(61) / one;
        for _ in 0..room {
            builder.push(&record).unwrap();
        }
        let needed = 61 + (room + 1) * one;
        assert_eq!(builder.push(&record), Err(BuildError::BufferTooSmall { needed }));
        if room > 0 {
            assert_eq!(builder.finish().unwrap().records().unwrap().map(Result::unwrap).count(), room);
        }
    }
}

#[test]
fn control_records() {
    let transaction = BatchSettings {
        producer_id: 7,
        producer_epoch: 0,
        is_transactional: true,
        is_control: true,
        ..Default::default()
    };
    let quorum = BatchSettings { is_control: true, partition_leader_epoch: 3, ..Default::default() };
    let abort = ControlRecord::Abort(EndTxnMarker { coordinator_epoch: 5, ..Default::default() });
    let leader = ControlRecord::LeaderChange(LeaderChangeMessage { leader_id: 1, ..Default::default() });
    let footer = ControlRecord::SnapshotFooter(SnapshotFooterRecord::default());
    // Predicting the size has the same result as writing.
    let push = |settings, control: &ControlRecord<'_>| {
        let mut buf = [0; 128];
        let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
        let size = builder.size_with_control(1, control);
        let pushed = builder.push_control(1, control);
        assert_eq!(size, pushed.map(|()| builder.size()), "{settings:?} {control:?}");
        pushed
    };
    for (settings, control, result) in [
        (transaction, &abort, Ok(())),
        (quorum, &abort, Err(BuildError::ProducerId)),
        (quorum, &leader, Ok(())),
        (BatchSettings { partition_leader_epoch: -1, ..quorum }, &leader, Err(BuildError::LeaderEpoch)),
        (BatchSettings { partition_leader_epoch: -1, ..quorum }, &footer, Ok(())),
        (BatchSettings { is_control: false, ..quorum }, &footer, Err(BuildError::Control)),
    ] {
        assert_eq!(push(settings, control), result, "{settings:?} {control:?}");
    }
    let later = KRaftVersionRecord { version: 9, ..Default::default() };
    let Err(BuildError::Message(error)) = push(quorum, &ControlRecord::KRaftVersion(later)) else { panic!() };
    assert_eq!(error.kind, EncodeErrorKind::UnsupportedVersion);

    // Control records as bytes are checked by their keys.
    let mut buf = [0; 128];
    let mut builder = RecordBatchBuilder::new(&mut buf, quorum).unwrap();
    for (key, result) in [
        (None, Err(BuildError::Control)),
        (Some(&[0, 0, 0][..]), Err(BuildError::Control)),
        (Some(&[0xff, 0xff, 0, 0]), Err(BuildError::Control)),
        (Some(&[0, 1, 0, 99]), Ok(())),
        (Some(&[0, 0, 0, 0]), Err(BuildError::ProducerId)),
        (Some(&[0, 9, 0, 1, 7]), Err(BuildError::ProducerId)),
    ] {
        let record = NewRecord { key, ..Default::default() };
        let size = builder.size_with(&record);
        assert_eq!(RecordBatchBuilder::size_of(quorum, [record]), size, "{key:?}");
        assert_eq!(builder.push(&record), result, "{key:?}");
        assert_eq!(size, result.map(|()| builder.size()), "{key:?}");
    }

    // Control records are refused for the same reasons as messages and as bytes.
    for settings in [transaction, quorum, BatchSettings { partition_leader_epoch: -1, ..quorum }] {
        for control in [&abort, &leader, &footer] {
            let key = [0, 0, 0, control.control_type().0 as u8];
            let record = NewRecord { key: Some(&key), ..Default::default() };
            let mut buf = [0; 128];
            let pushed = RecordBatchBuilder::new(&mut buf, settings).unwrap().push(&record);
            assert_eq!(pushed, push(settings, control), "{settings:?} {control:?}");
        }
    }

    // Try every buffer that is too small.
    let mut buf = [0; 128];
    let mut builder = RecordBatchBuilder::new(&mut buf, transaction).unwrap();
    builder.push_control(1, &abort).unwrap();
    let needed = builder.size();
    for len in 0..needed {
        let mut buf = vec![0; len];
        let mut builder = RecordBatchBuilder::new(&mut buf, transaction).unwrap();
        assert_eq!(builder.push_control(1, &abort), Err(BuildError::BufferTooSmall { needed }));
    }
}

#[test]
fn changes_in_place() {
    for (name, mut bytes) in spans() {
        let Some(Ok(batch)) = Batches::new(&bytes).next() else { continue };
        if batch.magic() < 2 {
            let error = RecordBatchMut::new(&mut bytes).unwrap_err();
            assert!(matches!(error.kind, Kind::UnsupportedMagic(0 | 1)) && error.offset == 16, "{name}");
            continue;
        }
        let (size, crc, delta, base) = (batch.size(), batch.crc(), batch.last_offset_delta(), batch.base_timestamp());
        let behind = bytes[size..].to_vec();
        let mut edit = RecordBatchMut::new(&mut bytes).unwrap();
        edit.set_base_offset(777);
        edit.set_partition_leader_epoch(i32::MAX);
        assert_eq!(edit.as_bytes().len(), size);
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        assert_eq!((batch.base_offset(), batch.last_offset(), batch.crc()), (777, 777 + i64::from(delta), crc));
        assert_eq!((batch.partition_leader_epoch(), batch.verify_crc()), (i32::MAX, Ok(())));

        for timestamp_type in [TimestampType::LogAppend, TimestampType::Create] {
            RecordBatchMut::new(&mut bytes).unwrap().set_max_timestamp(timestamp_type, 99);
            let batch = Batches::new(&bytes).next().unwrap().unwrap();
            assert_eq!((batch.timestamp_type(), batch.max_timestamp()), (timestamp_type, 99));
            assert_eq!((batch.verify_crc(), batch.base_timestamp()), (Ok(()), base));
        }
        assert_eq!(bytes[size..], behind);

        // A wrong checksum stays wrong.
        let last = size - 1;
        bytes[last] ^= 4;
        let before = Batches::new(&bytes).next().unwrap().unwrap();
        let difference = before.crc() ^ before.compute_crc();
        RecordBatchMut::new(&mut bytes).unwrap().set_max_timestamp(TimestampType::LogAppend, 100);
        let after = Batches::new(&bytes).next().unwrap().unwrap();
        assert_eq!(after.crc() ^ after.compute_crc(), difference, "{name}");
        assert_ne!(difference, 0);
        let cut = RecordBatchMut::new(&mut bytes[..last]).unwrap_err();
        assert_eq!((cut.kind, cut.missing), (Kind::Incomplete, 1));
    }
    assert_eq!(RecordBatchMut::new(&mut []).unwrap_err().missing, 12);
}

#[derive(Clone, Debug)]
struct Written {
    gap: i64,
    timestamp: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

fn content() -> impl Strategy<Value = Option<Vec<u8>>> {
    prop_oneof![Just(None), Just(Some(Vec::new())), prop::collection::vec(any::<u8>(), 0..200).prop_map(Some)]
}

fn written() -> impl Strategy<Value = Written> {
    let gap = prop_oneof![4 => Just(0i64), 1 => 0..1000i64, 1 => 0..100_000_000i64];
    let timestamp = prop_oneof![Just(-1), -1..i64::MAX, 1_700_000_000_000..1_700_000_100_000i64];
    let header = (prop::collection::vec(any::<u8>(), 0..20), content());
    (gap, timestamp, content(), content(), prop::collection::vec(header, 0..5))
        .prop_map(|(gap, timestamp, key, value, headers)| Written { gap, timestamp, key, value, headers })
}

fn settings() -> impl Strategy<Value = BatchSettings> {
    let producer = prop::option::of((0..i64::MAX, 0..i16::MAX, prop_oneof![0..i32::MAX, i32::MAX - 3..i32::MAX]));
    let times = (prop::option::of(0..i64::MAX), any::<bool>(), prop::option::of(0..i64::MAX));
    (any::<i64>(), any::<i32>(), producer, any::<bool>(), times).prop_map(
        |(offset, epoch, producer, transactional, times)| {
            let (max_timestamp, append, delete_horizon) = times;
            let append = append && max_timestamp.is_some();
            let (producer_id, producer_epoch, base_sequence) = producer.unwrap_or((-1, -1, -1));
            BatchSettings {
                base_offset: Some(offset >> 1),
                partition_leader_epoch: epoch,
                timestamp_type: if append { TimestampType::LogAppend } else { TimestampType::Create },
                max_timestamp,
                producer_id,
                producer_epoch,
                base_sequence,
                is_transactional: transactional && producer.is_some(),
                is_control: false,
                delete_horizon,
                last_offset: None,
            }
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, failure_persistence: None, ..ProptestConfig::default() })]

    /// Reads back what was built, with any settings.
    #[test]
    fn built_then_read(settings in settings(), written in prop::collection::vec(written(), 1..20)) {
        let headers: Vec<Vec<RecordHeader<'_>>> = written
            .iter()
            .map(|record| record.headers.iter().map(|(k, v)| RecordHeader::new(&k[..], v.as_deref())).collect())
            .collect();
        let mut offset = settings.base_offset.unwrap() - 1;
        let records: Vec<NewRecord<'_>> = written
            .iter()
            .zip(&headers)
            .map(|(record, headers)| {
                offset += 1 + record.gap;
                NewRecord {
                    offset: (record.gap > 0).then_some(offset),
                    timestamp: record.timestamp,
                    key: record.key.as_deref(),
                    value: record.value.as_deref(),
                    headers: headers[..].into(),
                }
            })
            .collect();
        let largest = written.iter().map(|record| record.timestamp).max().unwrap();
        let mut settings = settings;
        if settings.timestamp_type == TimestampType::Create {
            settings.max_timestamp = settings.max_timestamp.map(|time| time.max(largest));
        }
        let bytes = built(settings, &records).unwrap();
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        prop_assert_eq!(batch.max_timestamp(), settings.max_timestamp.unwrap_or(largest));
        // -1 means no timestamp. Then the settings leave the largest one to the records.
        let max_timestamp = Some(batch.max_timestamp()).filter(|&time| time >= 0);
        let expected = BatchSettings { max_timestamp, last_offset: Some(offset), ..settings };
        prop_assert_eq!(BatchSettings::of(&batch), expected);
        prop_assert_eq!(batch.records_count(), Some(written.len() as i32));
        prop_assert_eq!(batch.base_timestamp(), settings.delete_horizon.unwrap_or(written[0].timestamp));

        let read: Vec<_> = batch.records().unwrap().map(Result::unwrap).collect();
        let append = batch.timestamp_type() == TimestampType::LogAppend;
        let mut offset = settings.base_offset.unwrap() - 1;
        for (record, written) in read.iter().zip(&written) {
            offset += 1 + written.gap;
            prop_assert_eq!(record.offset, offset);
            prop_assert_eq!(record.timestamp, if append { batch.max_timestamp() } else { written.timestamp });
            prop_assert_eq!((record.key, record.value), (written.key.as_deref(), written.value.as_deref()));
            let headers: Vec<_> = record.headers.iter().map(|h| (h.key.as_bytes().to_vec(), h.value.map(<[u8]>::to_vec))).collect();
            prop_assert_eq!(&headers, &written.headers);
            let delta = i32::try_from(offset - settings.base_offset.unwrap()).unwrap();
            let sequence = (i64::from(settings.base_sequence) + i64::from(delta)) % (1 << 31);
            prop_assert_eq!(record.sequence, (settings.base_sequence >= 0).then_some(sequence as i32));
        }
        // Building from the view's records, without a copy, produces the same bytes.
        prop_assert_eq!(built(expected, &records_of(&batch, batch.payload())).unwrap(), bytes);
    }
}

#[test]
fn the_caller_computes_the_checksum() {
    let mut buf = [0; 100];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    builder.push(&NewRecord::default()).unwrap();
    let mut seen = 0;
    let batch = builder
        .finish_with(|bytes| {
            seen = bytes.len();
            crc32c(bytes) ^ 1
        })
        .unwrap();
    assert_eq!((seen, batch.crc() ^ 1), (batch.size() - 21, batch.compute_crc()));
    assert!(batch.verify_crc().is_err());
    assert_eq!(batch.verify_crc_with(|bytes| crc32c(bytes) ^ 1), Ok(()));

    // The same for a payload from the caller, and for a change in place.
    let (mut out, mut seen) = ([0; 100], 0);
    let copy = |records: &[u8], room: &mut [u8]| {
        room[..records.len()].copy_from_slice(records);
        Ok::<_, BuildError>(records.len())
    };
    let odd = |bytes: &[u8]| {
        seen = bytes.len();
        crc32c(bytes) ^ 1
    };
    let intact = built(BatchSettings::default(), &[NewRecord::default()]).unwrap();
    let intact = Batches::new(&intact).next().unwrap().unwrap();
    let again = intact.with_payload_and_crc(Codec::None, &mut out, copy, odd).unwrap();
    assert_eq!((again.as_bytes(), seen), (batch.as_bytes(), batch.size() - 21));
    let (size, mut calls) = (again.size(), 0);
    RecordBatchMut::new(&mut out).unwrap().set_max_timestamp_with(TimestampType::Create, 77, |bytes| {
        assert_eq!(bytes.len(), size - 21);
        calls += 1;
        crc32c(bytes) ^ 1
    });
    let changed = Batches::new(&out).next().unwrap().unwrap();
    assert_eq!((calls, changed.max_timestamp()), (2, 77));
    assert_eq!(changed.verify_crc_with(|bytes| crc32c(bytes) ^ 1), Ok(()));
}

/// A batch gets its producer after it was built, and compressed. Then it is the same as if the producer had been known before.
#[test]
fn the_producer_is_set_afterwards() {
    let record = NewRecord { value: Some(b"21.5"), ..Default::default() };
    let plain = built(BatchSettings::default(), &[record; 3]).unwrap();
    for (producer_id, producer_epoch, base_sequence, next) in [
        (4000, 0, 0, Some(3)),
        (i64::MAX, i16::MAX, i32::MAX - 2, Some(0)),
        (0, 1, i32::MAX, Some(2)),
        (-1, -1, -1, None),
    ] {
        let settings = BatchSettings { producer_id, producer_epoch, base_sequence, ..Default::default() };
        let mut bytes = plain.clone();
        RecordBatchMut::new(&mut bytes).unwrap().set_producer(producer_id, producer_epoch, base_sequence).unwrap();
        assert_eq!(bytes, built(settings, &[record; 3]).unwrap());
        assert_eq!(Batches::new(&bytes).next().unwrap().unwrap().next_sequence(), next);
    }

    let (mut compressed, mut refused) = (0, 0);
    for (name, bytes) in spans() {
        let Some(Ok(old)) = Batches::new(&bytes).next().filter(|batch| batch.is_ok_and(|batch| batch.magic() == 2))
        else {
            continue;
        };
        let mut changed = bytes.clone();
        for (id, epoch, sequence) in [-2, -1, 0, 9].into_iter().flat_map(|id| {
            [-2, -1, 0, 7].into_iter().flat_map(move |epoch| [-2, -1, 0, 5].map(move |sequence| (id, epoch, sequence)))
        }) {
            let before = changed.clone();
            let result = RecordBatchMut::new(&mut changed).unwrap().set_producer(id, epoch, sequence);
            let settings = BatchSettings {
                producer_id: id,
                producer_epoch: epoch,
                base_sequence: sequence,
                is_transactional: old.is_transactional(),
                is_control: old.is_control(),
                ..Default::default()
            };
            assert_eq!(result.err(), RecordBatchBuilder::new(&mut [], settings).err(), "{name} {settings:?}");
            let new = Batches::new(&changed).next().unwrap().unwrap();
            if result.is_ok() {
                assert_eq!((new.producer_id(), new.producer_epoch(), new.base_sequence()), (id, epoch, sequence));
            } else {
                assert_eq!(changed, before, "{name}");
                refused += 1;
            }
            assert_eq!(new.verify_crc(), old.verify_crc(), "{name}");
        }
        let mut batch = RecordBatchMut::new(&mut changed).unwrap();
        if batch.set_producer(old.producer_id(), old.producer_epoch(), old.base_sequence()).is_ok() {
            assert_eq!(changed, bytes, "{name}");
            compressed += usize::from(old.codec() != Codec::None);
        }
    }
    assert!(compressed > 20 && refused > 1000, "{compressed} {refused}");

    // An incorrect checksum stays incorrect.
    let mut damaged = plain;
    *damaged.last_mut().unwrap() ^= 1;
    RecordBatchMut::new(&mut damaged).unwrap().set_producer(1, 2, 3).unwrap();
    assert!(Batches::new(&damaged).next().unwrap().unwrap().verify_crc().is_err());
}

#[test]
fn a_suspended_batch_continues() {
    let headers = [RecordHeader::new("h", Some(b"1"))];
    let records = [
        NewRecord { offset: Some(5), timestamp: 1000, value: Some(b"one"), ..Default::default() },
        NewRecord { timestamp: 900, key: Some(b"k"), headers: (&headers).into(), ..Default::default() },
        NewRecord { offset: Some(9), timestamp: 1100, ..Default::default() },
    ];
    let fine = BatchSettings::default();
    for settings in [
        fine,
        BatchSettings { base_offset: None, ..fine },
        BatchSettings { last_offset: Some(20), max_timestamp: Some(2000), ..fine },
        BatchSettings { producer_id: 1, producer_epoch: 2, base_sequence: 3, is_transactional: true, ..fine },
    ] {
        // The buffer moves and grows.
        let mut buf = Vec::new();
        let mut batch = RecordBatchBuilder::new(&mut buf, settings).unwrap().suspend();
        for (record, count) in records.iter().zip(1..) {
            buf.resize(batch.size() + 20, 0xaa);
            let mut builder = RecordBatchBuilder::resume(&mut buf, batch).unwrap();
            builder.push(record).unwrap();
            // A builder that is dropped loses its records, but not those that were suspended.
            let mut builder = RecordBatchBuilder::resume(&mut buf, batch).unwrap();
            assert_eq!(builder.count(), count - 1);
            builder.push(record).unwrap();
            let size = builder.size();
            batch = builder.suspend();
            assert_eq!((batch.count(), batch.size()), (count, size));
        }
        let finished = RecordBatchBuilder::resume(&mut buf, batch).unwrap().finish().unwrap();
        assert_eq!(finished.as_bytes(), built(settings, &records).unwrap(), "{settings:?}");
    }
}

#[test]
fn a_suspended_batch_is_missing_in_other_buffers() {
    let resume = |buf: &mut [u8], batch| RecordBatchBuilder::resume(buf, batch).err();
    let with = |value| NewRecord { value: Some(value), ..Default::default() };
    let mut buf = [0; 100];
    let empty = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap().suspend();
    let push = |buf: &mut [u8], batch, value| {
        let mut builder = RecordBatchBuilder::resume(buf, batch).unwrap();
        builder.push(&with(value)).unwrap();
        builder.suspend()
    };
    let first = push(&mut buf, empty, b"1");
    for len in 0..first.size() {
        assert_eq!(resume(&mut buf[..len], first), Some(BuildError::BufferTooSmall { needed: first.size() }));
    }
    let size = first.size();
    assert_eq!(resume(&mut buf[..size], first), None);
    // Another buffer, without a batch and with another one. A batch without records does not need its buffer.
    assert_eq!(resume(&mut [0; 100], first), Some(BuildError::OtherBuffer));
    let mut other = [0; 100];
    let second = push(&mut other, empty, b"22");
    assert_eq!(resume(&mut other, first), Some(BuildError::OtherBuffer));
    assert_eq!((resume(&mut other, second), resume(&mut other, empty)), (None, None));
    // A state that is out of date, because the batch went on, ended, or was replaced.
    let later = push(&mut buf, first, b"3");
    assert_eq!((resume(&mut buf, first), resume(&mut buf, later)), (Some(BuildError::OtherBuffer), None));
    RecordBatchBuilder::resume(&mut buf, later).unwrap().finish().unwrap();
    assert_eq!(resume(&mut buf, later), Some(BuildError::OtherBuffer));
    RecordBatchBuilder::new(&mut other, BatchSettings::default()).unwrap().push(&with(b"4")).unwrap();
    assert_eq!(resume(&mut other, second), Some(BuildError::OtherBuffer));
    // A batch without records starts again. Its builder is dropped, but has overwritten the records of the other batch.
    let first = push(&mut buf, empty, b"1");
    RecordBatchBuilder::resume(&mut buf, empty).unwrap().push(&with(b"2")).unwrap();
    assert_eq!(resume(&mut buf, first), Some(BuildError::OtherBuffer));
    // After a builder with records is dropped, those that were suspended are still there.
    let first = push(&mut buf, empty, b"1");
    RecordBatchBuilder::resume(&mut buf, first).unwrap().push(&with(b"3")).unwrap();
    let finished = RecordBatchBuilder::resume(&mut buf, first).unwrap().finish().unwrap();
    assert_eq!(finished.as_bytes(), built(BatchSettings::default(), &[with(b"1")]).unwrap());
}

#[test]
fn an_unfinished_batch_is_no_batch() {
    let with = |value| NewRecord { value: Some(value), ..Default::default() };
    let mut buf = [0; 100];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    builder.push(&with(b"1")).unwrap();
    let batch = builder.suspend();
    assert_eq!(RecordBatchMut::new(&mut buf).err().map(|error| error.kind), Some(Kind::UnsupportedMagic(-1)));
    // The same after more records, whose builder was dropped.
    RecordBatchBuilder::resume(&mut buf, batch).unwrap().push(&with(b"2")).unwrap();
    assert_eq!(Batches::new(&buf).next().unwrap().map_err(|error| error.kind), Err(Kind::UnsupportedMagic(-1)));
    RecordBatchBuilder::resume(&mut buf, batch).unwrap().finish().unwrap();
    assert!(RecordBatchMut::new(&mut buf).unwrap().set_producer(1, 2, 3).is_ok());
    // A new batch replaces the finished one.
    RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap().push(&with(b"3")).unwrap();
    assert_eq!(RecordBatchMut::new(&mut buf).err().map(|error| error.kind), Some(Kind::BatchTooSmall));
}

/// A message of magic 1 without a key.
fn message(offset: i64, codec: Codec, timestamp: i64, value: &[u8]) -> Vec<u8> {
    let mut bytes = offset.to_be_bytes().to_vec();
    bytes.extend((22 + value.len() as i32).to_be_bytes());
    bytes.extend([0, 0, 0, 0, 1, codec.id()]);
    bytes.extend(timestamp.to_be_bytes());
    bytes.extend((-1i32).to_be_bytes());
    bytes.extend((value.len() as i32).to_be_bytes());
    bytes.extend(value);
    bytes
}

/// Some producers leave out the largest timestamp or the offset of a batch. Its settings still accept its own records.
#[test]
fn settings_of_real_producers() {
    // Sarama until February 2025 wrote -1 as the largest timestamp.
    let sarama = "000000000000000000000042ffffffff029a229a6600000000000100000000000003e8ffffffffffffffffffffffffffffffffffffffffffff\
                  000000020e000000010278001000d00f0201027800";
    let sarama = hex::decode(sarama).unwrap();
    let batch = Batches::new(&sarama).next().unwrap().unwrap();
    let again = built(BatchSettings::of(&batch), &records_of(&batch, batch.payload())).unwrap();
    let again = Batches::new(&again).next().unwrap().unwrap();
    assert_eq!((again.payload(), again.max_timestamp()), (batch.payload(), 2000));

    // Without a producer ID, Kafka's coordinators and Sarama write a sequence of 0, and KafkaJS also an epoch of 0. kafka-go
    // writes the time of the last record as the largest one.
    let header = "000000000000000000000042ffffffff02";
    for (hex, max_timestamp) in [
        ("76b7f6a200000000000100000000000003e800000000000007d0ffffffffffffffffffff00000000", 2000),
        ("594e3e4900000000000100000000000003e800000000000007d0ffffffffffffffff000000000000", 2000),
        ("fcdf56fa00000000000100000000000007d000000000000003e8ffffffffffffffffffffffffffff", 2000),
    ] {
        let records = if hex.starts_with("fc") {
            "000000020e000000010278001000cf0f0201027800"
        } else {
            "000000020e000000010278001000d00f0201027800"
        };
        let bytes = hex::decode([header, hex, records].concat()).unwrap();
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        batch.verify_crc().unwrap();
        let again = built(BatchSettings::of(&batch), &records_of(&batch, batch.payload())).unwrap();
        let again = Batches::new(&again).next().unwrap().unwrap();
        assert_eq!((again.payload(), again.max_timestamp()), (batch.payload(), max_timestamp));
    }

    // librdkafka writes a compressed message with offset 0, or with the timestamp of the first one inside.
    let inner: Vec<u8> = (0..3).flat_map(|i| message(i, Codec::None, 1000 + i, b"v")).collect();
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    gzip.write_all(&inner).unwrap();
    let gzip = gzip.finish().unwrap();
    for (offset, timestamp) in [(0, 1002), (0, 1000), (2, 1000), (2, 1002)] {
        let bytes = message(offset, Codec::Gzip, timestamp, &gzip);
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        let payload = decompressed(&batch).unwrap();
        let records: Vec<NewRecord<'_>> =
            batch.assume_intact().records_in(&payload).unwrap().map(|record| record.unwrap().into()).collect();
        let again = built(BatchSettings::of(&batch), &records).unwrap();
        let again = Batches::new(&again).next().unwrap().unwrap();
        assert_eq!(
            (again.base_offset(), again.last_offset(), again.max_timestamp()),
            (0, 2, 1002),
            "{offset} {timestamp}"
        );
    }
}

#[test]
fn only_a_stored_record_may_have_a_time_before_1970() {
    let mut buf = [0; 256];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    let new = NewRecord { timestamp: -2, ..Default::default() };
    assert_eq!(builder.push(&new), Err(BuildError::Timestamp));
    assert_eq!(RecordBatchBuilder::size_of(BatchSettings::default(), [new]), Err(BuildError::Timestamp));
    builder.push(&NewRecord { timestamp: -1, ..new }).unwrap();
    builder.push(&NewRecord { offset: Some(1), ..new }).unwrap();
    let stored = builder.finish().unwrap();
    let mut for_produce = RecordBatchBuilder::for_produce(&mut [], BatchSettings::default()).unwrap();
    assert_eq!(for_produce.push(&NewRecord { offset: Some(1), ..new }), Err(BuildError::Timestamp));
    for recipient in [Recipient::Consumer, Recipient::Broker] {
        let mut out = [0; 256];
        let rebuilt = stored.rebuild(recipient, &mut [], &mut out, |record, batch| batch.push(&record.into())).unwrap();
        assert!(rebuilt.records().unwrap().map(|record| record.unwrap().timestamp).eq([-1, -2]));
    }
}
