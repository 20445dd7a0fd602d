//! Reads records, in a large batch and inside other messages.

use super::floor;
use super::workload::Workload;
use kafka_view::Records;
use kafka_view::records::{
    BatchSettings, HEADER_LEN, NewRecord, Record, RecordBatch, RecordBatchBuilder, RecordHeader,
};

pub fn workloads() -> Vec<Workload> {
    let large = large_batch();
    vec![
        Workload::read("read records", "view", &large, |bytes| value_lengths(bytes, verify_crc)),
        Workload::read("read records", "floor", &large, |bytes| floor::value_lengths(bytes, floor::verify_crc)),
        Workload::read("read records, no CRC", "view", &large, |bytes| value_lengths(bytes, ignore_crc)),
        Workload::read("read records, no CRC", "floor", &large, |bytes| floor::value_lengths(bytes, floor::ignore_crc)),
    ]
}

pub fn large_batch() -> Vec<u8> {
    batch(10_000, 2)
}

/// A batch of records with values of 100 bytes, without keys.
pub fn batch(records: usize, headers: usize) -> Vec<u8> {
    let keys = ["header-00", "header-01"];
    let headers: Vec<_> = keys[..headers].iter().map(|key| RecordHeader::new(*key, Some(&[7; 16]))).collect();
    let mut buf = vec![0; HEADER_LEN + 200 * records];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    for i in 0..records {
        let value: [u8; 100] = std::array::from_fn(|at| (at + i) as u8);
        let timestamp = 1_700_000_000_000 + i as i64 / 10;
        let record = NewRecord { timestamp, value: Some(&value), headers: headers[..].into(), ..Default::default() };
        builder.push(&record).unwrap();
    }
    let size = builder.finish().unwrap().size();
    buf.truncate(size);
    buf
}

/// Checks the CRC of a batch.
pub fn verify_crc(batch: &RecordBatch<'_>) {
    batch.verify_crc().unwrap();
}

/// Leaves the CRC unchecked: it takes most of the time, which would hide the cost of everything else.
pub fn ignore_crc(_: &RecordBatch<'_>) {}

/// Reads every record and sums up the results of [`of_record`].
#[inline(always)]
pub fn every_record(records: Records<'_>, check: impl Fn(&RecordBatch<'_>)) -> u64 {
    let mut sum = 0u64;
    for batch in records.batches() {
        let batch = batch.unwrap();
        check(&batch);
        for record in batch.records().unwrap() {
            sum = sum.wrapping_add(of_record(&record.unwrap()));
        }
    }
    sum
}

/// Sums up the offset, the timestamp, the first and last byte of key and value, and the number of headers.
#[inline(always)]
pub fn of_record(record: &Record<'_>) -> u64 {
    let sum = (record.offset as u64).wrapping_add(record.timestamp as u64).wrapping_add(ends(record.key));
    sum.wrapping_add(ends(record.value)).wrapping_add(record.headers.len() as u64)
}

/// The sum of the first and the last byte.
#[inline(always)]
pub fn ends(bytes: Option<&[u8]>) -> u64 {
    match bytes {
        Some([first, .., last]) => u64::from(*first) + u64::from(*last),
        Some([only]) => 2 * u64::from(*only),
        _ => 0,
    }
}

/// The sum of the lengths of all values.
pub fn value_lengths(bytes: &[u8], check: impl Fn(&RecordBatch<'_>)) -> u64 {
    let mut sum = 0;
    for batch in Records::from(bytes).batches() {
        let batch = batch.unwrap();
        check(&batch);
        for record in batch.records().unwrap() {
            sum += record.unwrap().value.map_or(0, <[u8]>::len) as u64;
        }
    }
    sum
}
