//! A record that borrows nothing.

use crate::consumer::Fetched;
use crate::share::Acquired;
use alloc::{string::String, vec::Vec};
use kafka_view::records::Record;

/// A copy of a received record, for channels, streams and jobs. Convert any consumer's record with `into`.
///
/// A test can construct one:
///
/// ```
/// use kafka_view_client::OwnedRecord;
///
/// let mut order = OwnedRecord::new("orders", "2 pizzas");
/// order.headers.push(("trace".into(), Some("a1".into())));
/// assert_eq!(order.header("trace"), Some(&b"a1"[..]));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct OwnedRecord {
    /// The name of the topic.
    pub topic: String,
    /// The index of the partition.
    pub partition: i32,
    /// The offset in the partition.
    pub offset: i64,
    /// Milliseconds since the Unix epoch, or -1.
    pub timestamp: i64,
    /// The key, or `None` for null.
    pub key: Option<Vec<u8>>,
    /// The value, or `None` for a tombstone.
    pub value: Option<Vec<u8>>,
    /// The keys and values of the headers, in order. Invalid UTF-8 in a key is replaced, as in Kafka.
    pub headers: Vec<(String, Option<Vec<u8>>)>,
    /// In a share group, the number of deliveries so far, including this one.
    pub delivery_count: Option<i16>,
}

impl OwnedRecord {
    /// A record at offset 0 of partition 0, without a key or headers.
    pub fn new(topic: impl Into<String>, value: impl Into<Vec<u8>>) -> Self {
        OwnedRecord { topic: topic.into(), value: Some(value.into()), ..Self::default() }
    }

    /// The value of the last header with this key, unless there is none or its value is null.
    #[must_use]
    pub fn header(&self, key: &str) -> Option<&[u8]> {
        let (_, value) = self.headers.iter().rfind(|(candidate, _)| candidate == key)?;
        value.as_deref()
    }

    fn copy(topic: &str, partition: i32, record: &Record<'_>) -> Self {
        let headers = record
            .headers
            .into_iter()
            .map(|header| (String::from_utf8_lossy(header.key.as_bytes()).into_owned(), header.value.map(Vec::from)));
        OwnedRecord {
            topic: topic.into(),
            partition,
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.map(Vec::from),
            value: record.value.map(Vec::from),
            headers: headers.collect(),
            delivery_count: None,
        }
    }
}

impl From<Fetched<'_>> for OwnedRecord {
    fn from(fetched: Fetched<'_>) -> Self {
        Self::copy(fetched.topic, fetched.partition, &fetched)
    }
}

impl From<Acquired<'_>> for OwnedRecord {
    fn from(acquired: Acquired<'_>) -> Self {
        let delivery_count = Some(acquired.delivery_count);
        OwnedRecord { delivery_count, ..Self::copy(acquired.topic, acquired.partition, &acquired) }
    }
}
