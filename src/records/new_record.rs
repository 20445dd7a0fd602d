//! A record to write, and its headers.

use super::record::Record;
use super::record_headers::{RecordHeader, RecordHeaders};
use crate::wire::{DebugBytes, debug_list};
use core::fmt;

/// A record to write.
///
/// ```
/// use kafka_view::records::{NewRecord, RecordHeader};
///
/// let headers = [RecordHeader::new("trace", Some(b"abc"))];
/// let record = NewRecord { timestamp: 1000, value: Some(b"v"), headers: (&headers).into(), ..Default::default() };
/// assert_eq!((record.key, record.offset), (None, None));
/// ```
#[derive(Clone, Copy, PartialEq)]
pub struct NewRecord<'a> {
    /// The offset. `None` continues after the previous record; the first record gets the base offset, or 0. Gaps are valid, but
    /// only brokers write them.
    pub offset: Option<i64>,
    /// Milliseconds since the Unix epoch; -1 for none. A lower value is refused, because it would keep a broker from
    /// compacting the partition. Only a stored record may have one: in a [rebuilt](super::RecordBatch::rebuild) batch, or
    /// with its [`offset`](Self::offset) in a batch that is not [for Produce](super::RecordBatchBuilder::for_produce).
    pub timestamp: i64,
    /// The key. Null and empty are distinct.
    pub key: Option<&'a [u8]>,
    /// The value. Null is a tombstone.
    pub value: Option<&'a [u8]>,
    /// The headers, in this order.
    pub headers: NewHeaders<'a>,
}

show!(NewRecord<'_>, |record| {
    offset, timestamp, key: record.key.map(DebugBytes), value: record.value.map(DebugBytes), headers,
});

/// A record without offset, timestamp, key, value and headers.
impl Default for NewRecord<'_> {
    #[inline]
    fn default() -> Self {
        NewRecord { offset: None, timestamp: -1, key: None, value: None, headers: NewHeaders::default() }
    }
}

impl<'a> From<Record<'a>> for NewRecord<'a> {
    fn from(record: Record<'a>) -> Self {
        NewRecord {
            offset: Some(record.offset),
            timestamp: record.timestamp,
            key: record.key,
            value: record.value,
            headers: record.headers.into(),
        }
    }
}

/// The headers of a record to write: a slice, the headers of a decoded record, or [both](RecordHeaders::with).
#[derive(Clone, Copy, Default)]
pub struct NewHeaders<'a> {
    slice: &'a [RecordHeader<'a>],
    read: RecordHeaders<'a>,
}

impl<'a> NewHeaders<'a> {
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.slice.len().saturating_add(self.read.len())
    }

    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = RecordHeader<'a>> + Clone {
        self.read.iter().chain(self.slice.iter().copied())
    }
}

impl<'a> RecordHeaders<'a> {
    /// These headers followed by `added`, for a [`NewRecord`].
    #[must_use]
    pub const fn with(self, added: &'a [RecordHeader<'a>]) -> NewHeaders<'a> {
        NewHeaders { read: self, slice: added }
    }
}

impl fmt::Debug for NewHeaders<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_list(f, self.len(), self.iter())
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for NewHeaders<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=usize} headers", self.len());
    }
}

impl PartialEq for NewHeaders<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<'a> From<&'a [RecordHeader<'a>]> for NewHeaders<'a> {
    fn from(headers: &'a [RecordHeader<'a>]) -> Self {
        NewHeaders { slice: headers, ..Default::default() }
    }
}

impl<'a, const N: usize> From<&'a [RecordHeader<'a>; N]> for NewHeaders<'a> {
    fn from(headers: &'a [RecordHeader<'a>; N]) -> Self {
        NewHeaders { slice: headers, ..Default::default() }
    }
}

impl<'a> From<RecordHeaders<'a>> for NewHeaders<'a> {
    fn from(headers: RecordHeaders<'a>) -> Self {
        NewHeaders { read: headers, ..Default::default() }
    }
}
