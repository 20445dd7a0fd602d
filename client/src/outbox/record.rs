//! A record in the log: its topic, the time at which it was accepted, and then a record as Kafka encodes it.

use crate::bytes::{CountingWriter, take_varint};
use crate::producer::Record;
use kafka_view::records::{self, RecordHeaders, RecordPrefix};

/// The most bytes in an encoded [`RecordPrefix`].
const MAX_PREFIX_LEN: usize = 21;

/// A record in an outbox.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredRecord<'a> {
    /// How many records the outbox had accepted before this one.
    pub number: u64,
    /// The topic.
    pub topic: &'a str,
    /// The partition, if the application has chosen it.
    pub partition: Option<i32>,
    /// The timestamp in milliseconds since 1970, or -1.
    pub timestamp: i64,
    /// When the outbox accepted the record, in milliseconds since 1970, if it knew the date.
    pub accepted_at: Option<i64>,
    /// The key.
    pub key: Option<&'a [u8]>,
    /// The value.
    pub value: Option<&'a [u8]>,
    /// The headers.
    pub headers: RecordHeaders<'a>,
}

impl core::fmt::Debug for StoredRecord<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "StoredRecord({} for {})", self.number, self.topic)
    }
}

/// The body of a record's entry, decoded as far as forwarding needs. The key, value and headers stay encoded.
pub(super) struct RecordBody<'a> {
    pub topic: &'a str,
    pub partition: Option<i32>,
    pub timestamp: i64,
    /// Milliseconds since 1970, or -1 without a clock.
    pub accepted_at: i64,
    /// The encoded key, value and headers.
    pub content: &'a [u8],
    /// The whole record in Kafka's encoding: its prefix and its content.
    kafka_record: &'a [u8],
}

impl<'a> RecordBody<'a> {
    pub fn decode(mut bytes: &'a [u8]) -> Option<Self> {
        let topic_len = take_varint(&mut bytes)?.try_into().ok()?;
        let (topic, mut record) = bytes.split_at_checked(topic_len)?;
        let accepted_at = take_varint(&mut record)?;
        let (prefix, len) = RecordPrefix::read(record)?;
        Some(RecordBody {
            topic: core::str::from_utf8(topic).ok()?,
            partition: Some(prefix.offset_delta).filter(|partition| *partition >= 0),
            timestamp: accepted_at.wrapping_add(prefix.timestamp_delta),
            accepted_at,
            content: record.get(len..)?.get(..prefix.content_len)?,
            kafka_record: record,
        })
    }

    pub fn key(&self) -> Option<&'a [u8]> {
        let mut content = self.content;
        let len = take_varint(&mut content)?.try_into().ok()?;
        content.get(..len)
    }

    /// Decodes the key, value and headers. Returns `None` if they are malformed.
    pub fn to_stored_record(&self, number: u64) -> Option<StoredRecord<'a>> {
        let (records::Record { key, value, headers, .. }, _) =
            records::Record::decode_prefix(self.kafka_record).ok()?;
        let RecordBody { topic, partition, timestamp, accepted_at, .. } = *self;
        let accepted_at = Some(accepted_at).filter(|time| *time >= 0);
        Some(StoredRecord { number, topic, partition, timestamp, accepted_at, key, value, headers })
    }
}

/// Writes the body of a record's entry. The record's partition, or -1, is stored in the offset delta field of Kafka's encoding.
pub(super) fn encode_record_body(record: &Record<'_>, accepted_at: i64, out: &mut CountingWriter<'_>) {
    out.write_varint(record.topic.len() as i64);
    out.write_bytes(record.topic.as_bytes());
    out.write_varint(accepted_at);
    let content_len = record.content_len();
    let timestamp_delta = record.timestamp.map_or(0, |timestamp| timestamp.wrapping_sub(accepted_at));
    let prefix = RecordPrefix { timestamp_delta, offset_delta: record.partition.unwrap_or(-1), content_len };
    let mut bytes = [0; MAX_PREFIX_LEN];
    let len = prefix.write(&mut bytes);
    out.write_bytes(len.and_then(|len| bytes.get(..len)).unwrap_or_default());
    record.write_content(out);
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::records::RecordHeader;

    #[test]
    fn a_record_comes_back_as_it_was_sent() {
        let headers = [RecordHeader::new("unit", None)];
        let full = Record::new("t", b"").key(b"k").partition(i32::MAX).timestamp(i64::MAX).headers(&headers);
        for (record, accepted_at, timestamp) in [(full, -1, i64::MAX), (Record::tombstone("t", b""), 5, 5)] {
            let mut bytes = [0; 100];
            let mut out = CountingWriter::new(&mut bytes);
            encode_record_body(&record, accepted_at, &mut out);
            let len = out.len();
            let body = RecordBody::decode(&bytes[..len]).unwrap();
            let stored = body.to_stored_record(7).unwrap();
            assert_eq!((stored.topic, stored.partition, stored.timestamp), ("t", record.partition, timestamp));
            assert_eq!((stored.key, body.key()), (record.key, record.key));
            assert_eq!(stored.value.is_some(), stored.headers.iter().eq(headers));
        }
    }
}
