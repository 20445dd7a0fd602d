//! Records as clients send them, and as the cluster and the spool's files have them.

use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, Batches, NewRecord, RecordBatch, RecordBatchBuilder, RecordHeader};
use kafka_view_client::adapters::{FileStorage, block_on};
use kafka_view_client::outbox::Contents;
use std::path::Path;

/// November 2023.
pub const TIMESTAMP: i64 = 1_700_000_000_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Record {
    pub partition: i32,
    pub timestamp: i64,
    pub key: Option<String>,
    pub value: Option<String>,
    pub headers: Vec<(String, Option<String>)>,
}

/// A batch's producer ID, epoch and first sequence number.
pub type Stamp = (i64, i16, i32);

/// The stamp of a producer that is not idempotent.
pub const PLAIN: Stamp = (-1, -1, -1);

/// A record with a key, for partition 0.
pub fn record(value: &str) -> Record {
    Record { timestamp: TIMESTAMP, key: Some("key".into()), value: Some(value.into()), ..Default::default() }
}

/// One record for each word.
pub fn records(values: &str) -> Vec<Record> {
    values.split(' ').map(record).collect()
}

/// A record whose value is a word, padded to `len` bytes.
pub fn large(word: &str, len: usize) -> Record {
    record(&(word.to_owned() + &" ".repeat(len - word.len())))
}

/// The values without their padding, as one text.
pub fn words(records: &[Record]) -> String {
    let values = records.iter().map(|record| record.value.as_deref().unwrap_or("null"));
    values.map(|value| value.split(' ').next().unwrap()).collect::<Vec<_>>().join(" ")
}

/// Records for partition 1 with null and empty fields, repeated headers, and timestamps out of order.
pub fn varied() -> Vec<Record> {
    let headers = [("unit", Some("°C")), ("unit", Some("")), ("", None)];
    let headers = headers.map(|(key, value)| (key.into(), value.map(Into::into))).into();
    let records = [
        Record { headers, timestamp: TIMESTAMP + 5, ..record(&"21.5\0".repeat(100)) },
        Record { key: None, timestamp: TIMESTAMP - 86_400_000, ..record("") },
        Record { key: Some(String::new()), value: None, ..record("") },
        Record { timestamp: -1, ..record("timeless") },
    ];
    records.map(|record| Record { partition: 1, ..record }).into()
}

pub fn batch(records: &[Record], (producer_id, producer_epoch, base_sequence): Stamp, codec: Codec) -> Vec<u8> {
    fn bytes(field: &Option<String>) -> Option<&[u8]> {
        field.as_deref().map(str::as_bytes)
    }
    let settings = BatchSettings { producer_id, producer_epoch, base_sequence, ..Default::default() };
    let mut plain = Vec::new();
    let mut builder = RecordBatchBuilder::appending(&mut plain, settings, 1 << 30).unwrap();
    for (offset, Record { timestamp, key, value, headers, .. }) in (0..).zip(records) {
        let headers: Vec<_> = headers.iter().map(|(key, value)| RecordHeader::new(&key[..], bytes(value))).collect();
        let (timestamp, key, value, headers) = (*timestamp, bytes(key), bytes(value), headers[..].into());
        // With an offset, a record may have any timestamp.
        builder.push(&NewRecord { offset: Some(offset), timestamp, key, value, headers }).unwrap();
    }
    let plain = builder.finish().unwrap();
    let mut out = vec![0; plain.size()];
    let len = plain.compress(codec, &mut out).unwrap().size();
    out.truncate(len);
    assert_eq!(Batches::new(&out).next().unwrap().unwrap().codec(), codec, "the records do not shrink");
    out
}

pub fn in_batch(batch: &RecordBatch<'_>, partition: i32) -> Vec<Record> {
    batch.verify_crc().unwrap();
    let mut plain = Vec::new();
    batch.append_decompressed(1 << 30, &mut plain).unwrap();
    let records = batch.records_in(&plain).unwrap().map(Result::unwrap);
    records.map(|it| copy(partition, it.timestamp, [it.key, it.value], it.headers.iter())).collect()
}

/// The records in a file that no gateway has open.
pub fn in_file(path: &Path) -> Vec<Record> {
    let (mut buffer, mut records) = (vec![0; FileStorage::SECTOR_LEN as usize + 4], Vec::new());
    let mut contents = block_on(Contents::open(FileStorage::open(path, 0).unwrap(), &mut buffer)).unwrap();
    while let Some(it) = block_on(contents.next_record()).unwrap() {
        records.push(copy(it.partition.unwrap(), it.timestamp, [it.key, it.value], it.headers.iter()));
    }
    records
}

fn copy<'a>(
    partition: i32,
    timestamp: i64,
    [key, value]: [Option<&[u8]>; 2],
    headers: impl Iterator<Item = RecordHeader<'a>>,
) -> Record {
    let text = |bytes: &[u8]| String::from_utf8(bytes.into()).unwrap();
    let headers = headers.map(|header| (text(header.key.as_bytes()), header.value.map(text))).collect();
    Record { partition, timestamp, key: key.map(text), value: value.map(text), headers }
}
