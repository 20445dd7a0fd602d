//! No way from a damaged batch to its records returns one, unless the batch is assumed intact.

use super::share::batch;
use kafka_view::compression::{Codec, DecompressErrorKind, Decompressor};
use kafka_view::messages::control_record::EndTxnMarker;
use kafka_view::messages::fetch::AbortedTransaction;
use kafka_view::records::{
    BatchSettings, Batches, BuildError, ControlRecord, NewRecord, ReadCommitted, Recipient, RecordBatch,
    RecordBatchBuilder, RecordReader,
};
use kafka_view::{DecodeError, DecodeErrorKind as Kind, ReadError, TaggedField};

const CODECS: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
const CRC_AT: usize = 17;

fn first(bytes: &[u8]) -> RecordBatch<'_> {
    Batches::new(bytes).next().unwrap().unwrap()
}

/// The number of records that `records`, `records_in` and a `RecordReader` read, as far as they suit the codec.
fn counts(batch: RecordBatch<'_>) -> Vec<Result<usize, ReadError>> {
    let mut memory = vec![0; 1 << 17];
    let mut counts = Vec::new();
    if batch.codec() == Codec::None {
        counts.push(batch.records().map(Iterator::count).map_err(ReadError::from));
    }
    let plain = batch.decompress(&mut memory).unwrap();
    counts.push(batch.records_in(plain).map(Iterator::count).map_err(ReadError::from));
    let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
    counts.push(
        RecordReader::new(&batch, &mut decompressor)
            .map(|mut reader| std::iter::from_fn(|| reader.next_record().unwrap().map(drop)).count()),
    );
    counts
}

#[test]
fn every_reader_refuses_a_wrong_checksum_unless_the_batch_is_assumed_intact() {
    for codec in CODECS {
        let mut bytes = batch(&[0, 1, 2], codec);
        assert!(counts(first(&bytes)).iter().all(|count| *count == Ok(3)), "{codec}");
        bytes[CRC_AT] ^= 1;
        let damaged = first(&bytes);
        let error = damaged.verify_crc().unwrap_err();
        assert_eq!((error.kind, error.offset as usize), (Kind::CrcMismatch, CRC_AT));
        assert!(counts(damaged).iter().all(|count| *count == Err(error.into())), "{codec}");
        assert!(counts(damaged.assume_intact()).iter().all(|count| *count == Ok(3)), "{codec}");
        assert_eq!(damaged.assume_intact(), damaged);
    }
}

#[test]
fn damage_to_a_compressed_batch_does_not_pass_for_another_fault() {
    let mut memory = vec![0; 1 << 12];
    for codec in CODECS {
        let intact = batch(&[0, 1, 2], codec);
        assert!(matches!(first(&intact).decompress(&mut []).unwrap_err().kind, DecompressErrorKind::TooLarge { .. }));
        for at in CRC_AT..intact.len() {
            let mut bytes = intact.clone();
            bytes[at] ^= 1;
            let damaged = first(&bytes);
            let appended = damaged.append_decompressed(memory.len(), &mut Vec::new());
            match damaged.decompress(&mut memory) {
                Ok(plain) => assert_eq!(damaged.records_in(plain).unwrap_err().kind, Kind::CrcMismatch),
                Err(error) => {
                    assert_eq!(error.kind, DecompressErrorKind::ChecksumMismatch, "{codec}, byte {at}");
                    assert_eq!(appended, Err(error));
                }
            }
        }
    }
}

#[test]
fn a_batch_that_is_assumed_intact_gets_no_new_checksum() {
    let mut bytes = batch(&[0], Codec::None);
    bytes[CRC_AT] ^= 1;
    let damaged = first(&bytes).assume_intact();
    assert!(damaged.verify_crc().is_err());
    assert_eq!(damaged.compress(Codec::Lz4, &mut [0; 256]), Err(BuildError::CrcMismatch));
    let mut out = [0; 256];
    let rebuilt = damaged.rebuild(Recipient::Consumer, &mut [], &mut out, |record, new| new.push(&record.into()));
    assert_eq!(rebuilt, Err(BuildError::CrcMismatch));
}

/// An aborted record, its marker, and a committed record of the same producer.
fn transactions() -> [Vec<u8>; 3] {
    let build = |offset, is_control| {
        let producer = BatchSettings { producer_id: 9, producer_epoch: 0, base_sequence: 0, ..Default::default() };
        let settings = BatchSettings { base_offset: Some(offset), is_transactional: true, is_control, ..producer };
        let mut bytes = Vec::new();
        let mut builder = RecordBatchBuilder::appending(&mut bytes, settings, 256).unwrap();
        match is_control {
            true => builder.push_control(0, &ControlRecord::Abort(EndTxnMarker::default())),
            false => builder.push(&NewRecord::default()),
        }
        .unwrap();
        builder.finish().unwrap();
        bytes
    };
    [build(0, false), build(1, true), build(2, false)]
}

fn committed(log: &[u8], mut filter: ReadCommitted<'_, '_>) -> Result<Vec<i64>, DecodeError> {
    let mut offsets = Vec::new();
    for batch in Batches::new(log) {
        let batch = batch?;
        if filter.admits(&batch)? {
            for record in batch.records()? {
                offsets.push(record?.offset);
            }
        }
    }
    Ok(offsets)
}

fn aborted() -> AbortedTransaction<'static> {
    AbortedTransaction { producer_id: 9, first_offset: 0, ..Default::default() }
}

#[test]
fn no_damage_makes_read_committed_drop_or_admit_a_record_silently() {
    let list = [aborted()];
    let read = |log: &[u8]| committed(log, ReadCommitted::new(&list, &mut [0]).unwrap());
    assert_eq!(read(&transactions().concat()), Ok(vec![2]));
    for damaged in 0..3 {
        for bit in 8 * CRC_AT..8 * transactions()[damaged].len() {
            let mut batches = transactions();
            batches[damaged][bit / 8] ^= 1 << (bit % 8);
            assert!(read(&batches.concat()).is_err(), "bit {bit} of batch {damaged}");
        }
    }
}

#[test]
fn read_committed_uses_a_generated_list() {
    let tags = [TaggedField { tag: 7, bytes: b"new" }];
    let other = AbortedTransaction { producer_id: 8, unknown_tagged_fields: (&tags).into(), ..aborted() };
    let list = kafka_view::array_from_iter([other, aborted()]);
    let mut table = [0xff; 1 + 1 + 2 * 17 + 5]; // the bits, the count, the transactions and the tagged field
    assert_eq!(ReadCommitted::new(&list, &mut table[1..]).unwrap_err().needed, table.len());
    assert_eq!(committed(&transactions().concat(), ReadCommitted::new(&list, &mut table).unwrap()), Ok(vec![2]));
}
