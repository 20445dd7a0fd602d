//! A record to send, and its encoding.

use crate::bytes::CountingWriter;
use core::fmt;
use kafka_view::records::RecordHeader;

/// A record to send. The producer copies it.
///
/// ```
/// let record = kafka_view_client::producer::Record::new("readings", b"21.5").key(b"sensor-1").id(7);
/// ```
#[derive(Clone, Copy)]
#[must_use]
pub struct Record<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: Option<i32>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) headers: &'a [RecordHeader<'a>],
    pub(crate) timestamp: Option<i64>,
    pub(super) id: u32,
}

impl<'a> Record<'a> {
    /// A record without a key. Such records fill a batch for one partition, and then move on to a healthy one.
    pub const fn new(topic: &'a str, value: &'a [u8]) -> Self {
        Record { topic, partition: None, key: None, value: Some(value), headers: &[], timestamp: None, id: 0 }
    }

    /// A record with a null value, which deletes its key from a compacted topic.
    pub const fn tombstone(topic: &'a str, key: &'a [u8]) -> Self {
        Self::new(topic, &[]).key(key).without_value()
    }

    /// Makes the value null, with or without a key.
    pub const fn without_value(self) -> Self {
        Record { value: None, ..self }
    }

    /// Sets the key, which selects the same partition as in the Java client (murmur2).
    pub const fn key(self, key: &'a [u8]) -> Self {
        Record { key: Some(key), ..self }
    }

    /// Sets the partition, whatever the key.
    pub const fn partition(self, partition: i32) -> Self {
        Record { partition: Some(partition), ..self }
    }

    /// Sets the headers.
    pub const fn headers(self, headers: &'a [RecordHeader<'a>]) -> Self {
        Record { headers, ..self }
    }

    /// Sets the timestamp, in milliseconds since 1970. The default is the wall clock, or -1 while there is none or it
    /// [has not been set](crate::Time::unix_ms).
    pub const fn timestamp(self, unix_ms: i64) -> Self {
        Record { timestamp: Some(unix_ms), ..self }
    }

    /// Sets a number that comes back in [`Delivery::ids`](super::Delivery::ids), and is not sent. The default is 0.
    pub const fn id(self, id: u32) -> Self {
        Record { id, ..self }
    }

    /// The length of key, value and headers on the wire.
    #[inline]
    pub(crate) fn content_len(&self) -> usize {
        let mut counter = CountingWriter::new(&mut []);
        self.write_content(&mut counter);
        counter.len()
    }

    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub(crate) fn write_content(&self, out: &mut CountingWriter<'_>) {
        write_field(self.key, out);
        write_field(self.value, out);
        out.write_varint(self.headers.len() as i64);
        for header in self.headers {
            write_field(Some(header.key.as_bytes()), out);
            write_field(header.value, out);
        }
    }
}

impl fmt::Debug for Record<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Record({} for {}, {} bytes)", self.id, self.topic, self.content_len())
    }
}

#[cfg_attr(target_pointer_width = "64", inline(always))]
fn write_field(field: Option<&[u8]>, out: &mut CountingWriter<'_>) {
    out.write_varint(field.map_or(-1, |bytes| bytes.len() as i64));
    if let Some(bytes) = field {
        out.write_bytes(bytes);
    }
}
