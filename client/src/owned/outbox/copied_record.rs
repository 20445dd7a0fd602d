//! A copy of a record, for its way to the outbox's thread.

use crate::producer::Record;
use kafka_view::records::RecordHeader;
use std::string::String;
use std::vec::Vec;

pub(super) struct CopiedRecord {
    topic: String,
    partition: Option<i32>,
    timestamp: Option<i64>,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<CopiedHeader>,
}

struct CopiedHeader {
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

impl CopiedRecord {
    pub fn new(record: &Record<'_>) -> Self {
        let copy_header = |header: &RecordHeader<'_>| CopiedHeader {
            key: header.key.as_bytes().into(),
            value: header.value.map(Vec::from),
        };
        CopiedRecord {
            topic: record.topic.into(),
            partition: record.partition,
            timestamp: record.timestamp,
            key: record.key.map(Vec::from),
            value: record.value.map(Vec::from),
            headers: record.headers.iter().map(copy_header).collect(),
        }
    }

    /// Passes the record to `call`.
    pub fn lend<T>(&self, call: impl FnOnce(&Record<'_>) -> T) -> T {
        let headers =
            self.headers.iter().map(|header| RecordHeader::new(header.key.as_slice(), header.value.as_deref()));
        let headers = Vec::from_iter(headers);
        let mut record = Record::new(&self.topic, &[]).headers(&headers);
        record.partition = self.partition;
        record.timestamp = self.timestamp;
        record.key = self.key.as_deref();
        record.value = self.value.as_deref();
        call(&record)
    }
}
