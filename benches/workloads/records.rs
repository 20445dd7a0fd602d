//! Reads records, in a large batch and inside other messages, and builds a batch.

use super::workload::{Workload, leak};
use super::{allocations, floor};
use kafka_view::Records;
use kafka_view::compression::Decompressor;
use kafka_view::records::{
    BatchSettings, HEADER_LEN, NewRecord, Record, RecordBatch, RecordBatchBuilder, RecordHeader, RecordReader,
};
use std::cell::RefCell;
use std::ops::Range;

pub fn workloads() -> Vec<Workload> {
    let large = large_batch();
    let (readings, size) = readings();
    vec![
        Workload::write("write records", "builder", size, |buf| build(readings, buf)),
        Workload::write("write records", "floor", size, |buf| floor::write_batch(readings, buf)),
        Workload::read("read headers", "view", &large, header_lengths),
        Workload::read("read headers", "floor", &large, floor::header_lengths),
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
    batch_of(0..records as i64, headers, |offset| offset / 10)
}

/// Same as [`batch`], with these offsets. `delay` returns the milliseconds from offset 0 to an offset.
pub fn batch_of(offsets: Range<i64>, headers: usize, delay: fn(i64) -> i64) -> Vec<u8> {
    let keys = ["header-00", "header-01"];
    let headers: Vec<_> = keys[..headers].iter().map(|key| RecordHeader::new(*key, Some(&[7; 16]))).collect();
    let mut buf = vec![0; HEADER_LEN + 200 * offsets.clone().count()];
    let settings = BatchSettings { base_offset: Some(offsets.start), ..Default::default() };
    let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    for offset in offsets {
        let value: [u8; 100] = std::array::from_fn(|at| (at as i64 + offset) as u8);
        let timestamp = 1_700_000_000_000 + delay(offset);
        let record = NewRecord { timestamp, value: Some(&value), headers: headers[..].into(), ..Default::default() };
        allocations::forbid(|| builder.push(&record)).unwrap();
    }
    let size = allocations::forbid(|| builder.finish()).unwrap().size();
    buf.truncate(size);
    buf
}

/// The timestamps and values that "write records" puts into a batch, and the size of that batch.
pub fn readings() -> (&'static [(i64, &'static [u8])], usize) {
    let batch = Records::from(leak(batch(100, 0))).batches().next().unwrap().unwrap();
    let mut records = allocations::forbid(|| batch.assume_intact().records()).unwrap();
    let records = std::iter::from_fn(|| allocations::forbid(|| records.next())).map(Result::unwrap);
    (leak(records.map(|record| (record.timestamp, record.value.unwrap()))), batch.size())
}

/// Builds a batch as `docs/writing.md` does.
fn build(readings: &[(i64, &[u8])], buf: &mut [u8]) -> usize {
    let mut builder = RecordBatchBuilder::new(buf, BatchSettings::default()).unwrap();
    for &(timestamp, value) in readings {
        builder.push(&NewRecord { timestamp, value: Some(value), ..Default::default() }).unwrap();
    }
    builder.finish().unwrap().size()
}

/// The sum of the lengths of all headers' keys and values.
fn header_lengths(bytes: &[u8]) -> u64 {
    let mut sum = 0;
    for batch in Records::from(bytes).batches() {
        for record in batch.unwrap().assume_intact().records().unwrap() {
            for header in record.unwrap().headers {
                sum += header.key.len() + header.value.map_or(0, <[u8]>::len);
            }
        }
    }
    sum as u64
}

/// Same as [`every_record`], streaming through a decompressor.
pub fn by_reader(records: Records<'_>, decompressor: &mut Decompressor<'_>) -> u64 {
    let mut sum = 0u64;
    for batch in records.batches() {
        let batch = batch.unwrap();
        let mut reader = RecordReader::new(&batch, decompressor).unwrap();
        while let Some(record) = reader.next_record().unwrap() {
            sum = sum.wrapping_add(of_record(&record));
        }
    }
    sum
}

/// The README's decompressor. A program creates it once, so that is not part of an operation.
pub fn decompressor() -> RefCell<Decompressor<'static>> {
    let memory = vec![0; 2 << 20].leak();
    RefCell::new(allocations::forbid(|| Decompressor::new(memory, 16 << 20)))
}

/// Checks the CRC of a batch without the processor's CRC instructions.
pub fn verify_crc_by_tables(batch: &RecordBatch<'_>) {
    batch.verify_crc_with(kafka_view::records::crc32c_portable).unwrap();
}

/// Checks the CRC of a batch.
pub fn verify_crc(batch: &RecordBatch<'_>) {
    batch.verify_crc().unwrap();
}

/// Leaves the CRC unchecked, to show the cost of everything else.
pub fn ignore_crc(_: &RecordBatch<'_>) {}

/// Reads every record and sums up the results of [`of_record`].
#[inline(always)]
pub fn every_record(records: Records<'_>, check: impl Fn(&RecordBatch<'_>)) -> u64 {
    let mut sum = 0u64;
    for batch in records.batches() {
        let batch = batch.unwrap();
        check(&batch);
        for record in batch.assume_intact().records().unwrap() {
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
        for record in batch.assume_intact().records().unwrap() {
            sum += record.unwrap().value.map_or(0, <[u8]>::len) as u64;
        }
    }
    sum
}
