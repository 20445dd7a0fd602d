//! Rebuilds batches with other records, in slices and in a `Vec`.

mod broker;

use crate::support::codecs::decompressed;
use crate::support::content::{CODECS, KINDS, content};
use crate::support::vectors;
use kafka_view::compression::{Codec, DecompressErrorKind, append_decompressed, compress, decompress};
use kafka_view::records::{
    BatchSettings, Batches, BuildError, HEADER_LEN, NewRecord, Recipient, Record, RecordBatch, RecordBatchBuilder,
    RecordBatchMut, RecordHeader, TimestampType, crc32c,
};
use kafka_view::{DecodeErrorKind, Records};

const LIMIT: usize = 1 << 20;

fn first(bytes: &[u8]) -> RecordBatch<'_> {
    Batches::new(bytes).next().unwrap().unwrap()
}

/// A batch with a record for each timestamp.
fn batch(settings: BatchSettings, codec: Codec, timestamps: &[i64]) -> Vec<u8> {
    let (mut plain, value) = (Vec::new(), b"amount=100;".repeat(10));
    let mut builder = RecordBatchBuilder::appending(&mut plain, settings, LIMIT).unwrap();
    for (offset, &timestamp) in (settings.base_offset.unwrap_or(0)..).zip(timestamps) {
        builder
            .push(&NewRecord { offset: Some(offset), timestamp, value: Some(&value), ..Default::default() })
            .unwrap();
    }
    let plain = builder.finish().unwrap();
    plain.compress(codec, &mut vec![0; plain.size()]).unwrap().as_bytes().to_vec()
}

fn idempotent(producer_id: i64, base_sequence: i32) -> BatchSettings {
    BatchSettings { producer_id, producer_epoch: 0, base_sequence, ..Default::default() }
}

fn keep(record: Record<'_>, batch: &mut RecordBatchBuilder<'_>) -> Result<(), BuildError> {
    batch.push(&record.into())
}

/// Rebuilds a batch in slices and in a `Vec`, which must agree.
fn rebuilt(
    bytes: &[u8],
    recipient: Recipient,
    edit: impl Fn(Record<'_>, &mut RecordBatchBuilder<'_>) -> Result<(), BuildError>,
) -> Result<Vec<u8>, BuildError> {
    let (mut scratch, mut out, mut appended) = (vec![0; LIMIT], vec![0; LIMIT], b"before".to_vec());
    let result = first(bytes).rebuild(recipient, &mut scratch, &mut out, &edit).map(|batch| batch.as_bytes());
    assert_eq!(Records::from(bytes).append_rebuilt(recipient, LIMIT, &mut appended, &edit), result.map(<[u8]>::len));
    assert_eq!(appended, [b"before", result.unwrap_or_default()].concat());
    result.map(<[u8]>::to_vec)
}

/// Drops the records with this timestamp.
fn without(timestamp: i64, bytes: &[u8], recipient: Recipient) -> Result<Vec<u8>, BuildError> {
    rebuilt(bytes, recipient, |record, batch| if record.timestamp == timestamp { Ok(()) } else { keep(record, batch) })
}

/// The offset and timestamp of each record of a field.
fn positions(bytes: &[u8]) -> Vec<(i64, i64)> {
    let mut all = Vec::new();
    for batch in Batches::new(bytes).map(Result::unwrap) {
        batch.verify_crc().unwrap();
        let payload = decompressed(&batch).unwrap();
        all.extend(
            batch.records_in(&payload).unwrap().map(Result::unwrap).map(|record| (record.offset, record.timestamp)),
        );
    }
    all
}

#[test]
fn no_call_repairs_a_checksum() {
    let (mut scratch, mut out) = ([0; 1000], [0; 1000]);
    for codec in CODECS {
        let intact = batch(BatchSettings::default(), codec, &[1, 2]);
        // From the checksum to the end.
        for bit in 17 * 8..intact.len() * 8 {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            let (batch, refused) = (first(&bytes), Some(BuildError::CrcMismatch));
            assert_eq!(batch.compress(CODECS[bit % CODECS.len()], &mut out).err(), refused);
            assert_eq!(batch.with_payload(codec, &mut out, |_, _| Ok(1)).err(), refused);
            assert_eq!(batch.with_payload_and_crc(codec, &mut out, |_, _| Ok(1), crc32c).err(), refused);
            for to in [Recipient::Consumer, Recipient::Broker] {
                assert_eq!(batch.rebuild(to, &mut scratch, &mut out, keep).err(), refused);
                assert_eq!(Records::from(&bytes[..]).append_rebuilt(to, LIMIT, &mut Vec::new(), keep).err(), refused);
            }
            let mut in_place = RecordBatchMut::new(&mut bytes).unwrap();
            in_place.set_max_timestamp(TimestampType::LogAppend, 9);
            in_place.set_producer(1, 2, 3).unwrap();
            assert!(first(&bytes).verify_crc().is_err());
        }
    }
}

#[test]
fn kafkas_batches_are_masked_and_keep_the_rest() {
    let (mark, mask, mut masked) = ([RecordHeader::new("masked", None)], Some(&[b'*'; 200][..]), 0);
    for bytes in vectors::rows("records/batches.jsonl").iter().map(vectors::bytes_of) {
        for old in Batches::new(&bytes).flatten() {
            let new = rebuilt(old.as_bytes(), Recipient::Consumer, |record, batch| {
                batch.push(&NewRecord { value: mask, headers: record.headers.with(&mark), ..record.into() })
            });
            let mut payload = Vec::new();
            old.append_decompressed(LIMIT, &mut payload).unwrap();
            assert_eq!(payload, decompressed(&old).unwrap());
            if old.magic() < 2 {
                assert_eq!(new, Err(BuildError::Magic));
            } else if old.is_control() {
                assert_eq!(new.unwrap(), old.as_bytes());
                assert_eq!(rebuilt(old.as_bytes(), Recipient::Broker, keep), Err(BuildError::Control));
            } else {
                let new = first(new.as_ref().unwrap());
                assert_eq!(BatchSettings::of(&new), BatchSettings::of(&old));
                assert_eq!(positions(new.as_bytes()), positions(old.as_bytes()));
                assert!(new.codec() == old.codec() || old.records_count() == Some(0));
                let new_payload = decompressed(&new).unwrap();
                for (new, old) in
                    new.records_in(&new_payload).unwrap().flatten().zip(old.records_in(&payload).unwrap().flatten())
                {
                    assert_eq!((new.key, new.value, new.sequence), (old.key, mask, old.sequence));
                    assert!(new.headers.iter().eq(old.headers.iter().chain(mark)));
                }
                masked += 1;
            }
        }
    }
    assert!(masked > 50, "{masked}");
}

#[test]
fn a_dropped_record_leaves_a_gap_only_for_consumers() {
    let timestamps = [-86_400_000, i64::MAX, -2, i64::MIN];
    let stored = BatchSettings {
        base_offset: Some(40),
        partition_leader_epoch: 3,
        delete_horizon: Some(5),
        ..Default::default()
    };
    for codec in CODECS {
        let bytes = batch(stored, codec, &timestamps);
        for dropped in timestamps {
            let kept: Vec<_> = (40..).zip(timestamps).filter(|&(_, time)| time != dropped).collect();
            let fetched = without(dropped, &bytes, Recipient::Consumer).unwrap();
            assert_eq!((&positions(&fetched), first(&fetched).next_offset()), (&kept, 44));
            let kept: Vec<_> = kept.iter().map(|&(_, time)| time).collect();
            assert_eq!(without(dropped, &bytes, Recipient::Broker), Ok(batch(BatchSettings::default(), codec, &kept)));
        }
        let empty = rebuilt(&bytes, Recipient::Consumer, |_, _| Ok(())).unwrap();
        assert_eq!((empty.len(), first(&empty).next_offset()), (HEADER_LEN, 44));
        assert_eq!(rebuilt(&bytes, Recipient::Broker, |_, _| Ok(())), Err(BuildError::NoRecords));
    }
}

#[test]
fn a_builder_for_produce_renumbers_in_a_vec() {
    let (bytes, mut out) = (batch(BatchSettings::default(), Codec::None, &[1, 2, 3]), Vec::new());
    let mut builder =
        RecordBatchBuilder::appending_for_produce(&mut out, BatchSettings::of(&first(&bytes)), LIMIT).unwrap();
    for record in first(&bytes).records().unwrap().step_by(2) {
        builder.push(&record.unwrap().into()).unwrap();
    }
    builder.finish().unwrap();
    assert_eq!(out, batch(BatchSettings::default(), Codec::None, &[1, 3]));
}

#[test]
fn a_builder_for_produce_renumbers_after_it_was_suspended() {
    let (bytes, mut buf) = (batch(BatchSettings::default(), Codec::None, &[1, 2, 3]), [0; 1000]);
    let mut builder = RecordBatchBuilder::for_produce(&mut buf, BatchSettings::of(&first(&bytes))).unwrap();
    for record in first(&bytes).records().unwrap().skip(1) {
        let suspended = builder.suspend();
        builder = RecordBatchBuilder::resume(&mut buf, suspended).unwrap();
        builder.push(&record.unwrap().into()).unwrap();
    }
    assert_eq!(builder.finish().unwrap().as_bytes(), batch(BatchSettings::default(), Codec::None, &[2, 3]));
}

#[test]
fn sequences_change_only_on_request() {
    let at = |sequence, timestamps: &[i64]| {
        batch(BatchSettings { is_transactional: true, ..idempotent(9, sequence) }, Codec::Lz4, timestamps)
    };
    let bytes = at(5, &[1, 2, 3]);
    assert_eq!(rebuilt(&bytes, Recipient::Broker, keep).unwrap(), bytes);
    assert_eq!(without(2, &bytes, Recipient::Broker), Err(BuildError::SequenceGap));
    let twice = rebuilt(&bytes, Recipient::Broker, |record, batch| keep(record, batch).and(keep(record, batch)));
    assert_eq!(twice, Err(BuildError::SequenceGap));
    assert_eq!(without(2, &bytes, Recipient::BrokerAtSequence { base_sequence: 4 }), Ok(at(4, &[1, 3])));
    assert_eq!(without(2, &bytes, Recipient::BrokerAtSequence { base_sequence: -1 }), Err(BuildError::Sequence));

    let mut out = Vec::new();
    Records::from(&bytes.repeat(2)[..])
        .append_rebuilt(Recipient::BrokerAtSequence { base_sequence: i32::MAX }, LIMIT, &mut out, keep)
        .unwrap();
    assert_eq!(out, [at(i32::MAX, &[1, 2, 3]), at(2, &[1, 2, 3])].concat());
}

#[test]
fn a_truncated_batch_leaks_no_record() {
    let whole = batch(BatchSettings::default(), Codec::None, &[1, 2]);
    for len in 1..whole.len() {
        let (field, mut out) = ([&whole, &whole[..len]].concat(), Vec::new());
        let result = Records::from(&field[..]).append_rebuilt(Recipient::Broker, LIMIT, &mut out, keep);
        assert!(matches!(result, Err(BuildError::Decode(error)) if error.is_incomplete()), "{result:?}");
        Records::from(&field[..]).append_rebuilt(Recipient::Consumer, LIMIT, &mut out, keep).unwrap();
        assert_eq!(out, field[..whole.len() + len.min(12)]);
    }
}

#[test]
fn invalid_records_under_a_valid_checksum_are_refused() {
    let bytes = batch(BatchSettings::default(), Codec::None, &[1]);
    let zeros = |codec| {
        let mut out = [0; 100];
        let batch = first(&bytes).with_payload(codec, &mut out, |_, _| Ok::<_, BuildError>(20)).unwrap();
        rebuilt(batch.as_bytes(), Recipient::Consumer, keep).unwrap_err()
    };
    assert!(matches!(zeros(Codec::None), BuildError::Decode(error) if error.kind == DecodeErrorKind::RecordSize));
    assert_eq!(zeros(Codec::Zstd), BuildError::Decompress(DecompressErrorKind::InvalidHeader));
}

#[test]
fn the_limit_bounds_each_batch_and_the_field() {
    let size = batch(BatchSettings::default(), Codec::None, &[1, 2]).len();
    for codec in CODECS {
        let bytes = batch(BatchSettings::default(), codec, &[1, 2]);
        let (field, enough) = (bytes.repeat(2), bytes.len() + size);
        for limit in (0..enough).step_by(20).chain([enough - 1, enough]) {
            match Records::from(&field[..]).append_rebuilt(Recipient::Consumer, limit, &mut Vec::new(), keep) {
                Err(BuildError::Decompress(DecompressErrorKind::TooLarge { .. })) => assert!(limit < size - HEADER_LEN),
                Err(BuildError::BufferTooSmall { .. }) => assert!(limit < enough),
                result => assert_eq!((result, limit), (Ok(field.len()), enough)),
            }
        }
    }
}

#[test]
fn output_of_unknown_size_takes_few_attempts() {
    for (codec, kind) in CODECS.into_iter().flat_map(|codec| KINDS.map(|kind| (codec, kind))) {
        for len in [1, 61_000, 300_000] {
            let (input, mut payload) = (content(kind, len), vec![0; 2 * len + 50]);
            let n = compress(codec, &input, &mut payload).unwrap();
            let (payload, mut out) = (&payload[..n], b"before".to_vec());
            let error = append_decompressed(codec, payload, len - 1, &mut out).unwrap_err();
            assert!(matches!(error.kind, DecompressErrorKind::TooLarge { .. }), "{codec} {kind}: {error}");
            for limit in [len, usize::MAX] {
                assert_eq!(append_decompressed(codec, payload, limit, &mut out), Ok(len));
            }
            assert!(out == [&b"before"[..], &input, &input].concat(), "{codec} {kind}");

            // The rule in the docs of `TooLarge`.
            let (mut buf, mut attempts) = (vec![0; 1024], 1);
            while let Err(error) = decompress(codec, payload, &mut buf) {
                let DecompressErrorKind::TooLarge { needed } = error.kind else { panic!("{error}") };
                buf.resize(needed.max(2 * buf.len()), 0);
                attempts += 1;
            }
            assert!(attempts <= 10 && buf.starts_with(&input), "{codec} {kind}: {attempts}");
        }
    }
}
