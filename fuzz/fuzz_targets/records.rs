//! Fuzzes a records field of any magic. Batches are adjacent, a record reads the same in its batch and on its own, and
//! there are no more records and headers than bytes. The bytes also serve as the decompressed content of old messages.
#![no_main]

use kafka_view::compression::Codec;
use kafka_view::records::{Batches, Record, RecordBatch};
use kafka_view::{DecodeErrorKind as Kind, Records};
use kafka_view_fuzz::assert_bounded;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| records(data));

fn records(data: &[u8]) {
    let mut batches = Records::from(data).batches();
    let (mut at, mut held) = (0, 0);
    while let Some(batch) = batches.next() {
        let batch = match batch {
            Ok(batch) => batch,
            Err(error) => {
                assert!(error.offset as usize >= at && error.offset as usize <= data.len());
                at = batches.consumed();
                continue;
            }
        };
        assert_eq!((batch.start(), batches.consumed()), (at, at + batch.size()));
        assert_eq!(*batch.as_bytes(), data[at..at + batch.size()]);
        at = batches.consumed();
        assert_eq!(batch.verify_crc().is_ok(), batch.crc() == batch.compute_crc());
        assert_bounded(batch);
        if let Err(error) = batch.verify_crc() {
            assert!(batch.records().is_err());
            assert_eq!(batch.records_in(data).err(), Some(error));
        }
        held += records_of(&batch.assume_intact());
        check_inner(&batch.assume_intact(), data);
    }
    assert_eq!(data[at..], *batches.rest());
    assert!(held <= data.len(), "{held} records and headers in {} bytes", data.len());
}

/// Reads the records of an uncompressed batch, together and on their own. Returns the number of records and headers.
fn records_of(batch: &RecordBatch<'_>) -> usize {
    let iter = match batch.records() {
        Ok(iter) => iter,
        Err(error) => {
            assert!(!error.is_incomplete(), "a batch has a known end");
            return 0;
        }
    };
    let (least, most) = iter.size_hint();
    let (mut held, mut items) = (0, 0);
    let mut rest = batch.payload();
    for record in iter {
        items += 1;
        match record {
            Ok(record) => {
                held += 1 + headers(&record);
                if batch.magic() == 2 {
                    let (alone, after) = Record::decode_prefix(rest).expect("the iterator has read it");
                    assert_eq!((alone.key, alone.value, alone.headers), (record.key, record.value, record.headers));
                    assert_eq!((alone.offset, alone.timestamp), (record.offset_delta.into(), record.timestamp_delta));
                    rest = after;
                }
                if let (true, Ok(control)) = (batch.is_control(), record.control()) {
                    assert_bounded(control);
                }
            }
            Err(error) => {
                assert!(!error.is_incomplete(), "a batch has a known end");
                assert!(batch.magic() < 2 || error.kind == Kind::RecordCount || Record::decode_prefix(rest).is_err());
            }
        }
    }
    assert!(least <= items && most.is_none_or(|most| items <= most), "{items} not from {least} to {most:?}");
    held
}

fn headers(record: &Record<'_>) -> usize {
    let headers = record.headers.iter().inspect(|header| assert!(header.key.len() <= record.headers.as_bytes().len()));
    let n = headers.count();
    assert_eq!(n, record.headers.len());
    n
}

/// Reads any bytes as the content of an old compressed message: its records are those of the inner messages.
fn check_inner(batch: &RecordBatch<'_>, decompressed: &[u8]) {
    if batch.magic() == 2 || batch.codec() == Codec::None {
        return;
    }
    let Ok(records) = batch.records_in(decompressed) else { return };
    let alone = Batches::new(decompressed);
    for (record, alone) in records.zip(alone) {
        let Ok(record) = record else { return };
        let alone = alone
            .expect("`records_in` has read it")
            .assume_intact()
            .records()
            .expect("inner messages are not compressed")
            .next();
        let alone = alone.expect("a message is a record").expect("`records_in` has read it");
        assert_eq!((record.key, record.value), (alone.key, alone.value));
    }
}
