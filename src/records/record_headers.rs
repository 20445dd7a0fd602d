//! The headers that applications add to records.

use super::record_fields::{Short, sized, varint};
use crate::error::DecodeErrorKind as Kind;
use crate::wire::{DebugBytes, SMALL, Str, debug_list};
use core::fmt;
use core::iter::FusedIterator;

/// The headers of a record, in their original order and with duplicate keys.
///
/// They were checked when the record was decoded, so iterating over them cannot fail.
#[derive(Clone, Copy, Default)]
pub struct RecordHeaders<'a> {
    bytes: &'a [u8],
    count: usize,
}

impl<'a> RecordHeaders<'a> {
    /// Headers that have been checked.
    pub(super) const fn new(bytes: &'a [u8], count: usize) -> Self {
        RecordHeaders { bytes, count }
    }

    /// The number of headers.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.count
    }

    /// Whether there are no headers.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The headers in wire format, without their count.
    #[must_use]
    pub const fn as_bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Iterates over the headers.
    #[must_use]
    #[inline]
    pub const fn iter(&self) -> RecordHeaderIter<'a> {
        RecordHeaderIter { rest: self.bytes, left: self.count }
    }

    /// Reads a count and that number of headers, which must fill `rest`. After an error, `rest` begins with the invalid bytes.
    pub(super) fn read(rest: &mut &'a [u8]) -> Result<Self, Kind> {
        let before = *rest;
        let count = match usize::try_from(varint(rest)?) {
            Ok(count) if count <= rest.len() => count,
            _ => {
                *rest = before;
                return Err(Kind::InvalidLength);
            }
        };
        let bytes = *rest;
        for _ in 0..count {
            RecordHeader::read(rest)?;
        }
        if rest.is_empty() { Ok(RecordHeaders { bytes, count }) } else { Err(Kind::RecordSize) }
    }

    /// Reads a count and that number of headers, if they fill `r`, are valid and have short numbers.
    #[inline(always)]
    pub(super) fn read_short(r: &Short<'a>) -> Option<Self> {
        match *r.bytes.get(r.at..)? {
            // Most records have none.
            [0] => Some(RecordHeaders::default()),
            // A non-negative count of one byte.
            [count, ref bytes @ ..] if count & 0x81 == 0 => {
                let headers = RecordHeaders { bytes, count: usize::from(count >> 1) };
                headers.are_short().then_some(headers)
            }
            _ => None,
        }
    }

    #[inline(never)]
    fn are_short(self) -> bool {
        let mut r = Short { bytes: self.bytes, at: 0 };
        for _ in 0..self.count {
            // The key, which is never null, and the value. A loop takes less flash than two inlined reads.
            for field in 0..2 {
                if r.sized().is_none_or(|bytes| bytes.is_none() && field == 0) {
                    return false;
                }
            }
        }
        r.at == r.bytes.len()
    }
}

impl<'a> IntoIterator for RecordHeaders<'a> {
    type Item = RecordHeader<'a>;
    type IntoIter = RecordHeaderIter<'a>;

    #[inline]
    fn into_iter(self) -> RecordHeaderIter<'a> {
        self.iter()
    }
}

impl<'a> IntoIterator for &RecordHeaders<'a> {
    type Item = RecordHeader<'a>;
    type IntoIter = RecordHeaderIter<'a>;

    #[inline]
    fn into_iter(self) -> RecordHeaderIter<'a> {
        self.iter()
    }
}

impl PartialEq for RecordHeaders<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.count == other.count && self.iter().eq(other.iter())
    }
}

impl Eq for RecordHeaders<'_> {}

impl fmt::Debug for RecordHeaders<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_list(f, self.count, self.iter())
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for RecordHeaders<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=usize} headers", self.count);
    }
}

/// Iterates over [`RecordHeaders`].
#[derive(Clone)]
pub struct RecordHeaderIter<'a> {
    rest: &'a [u8],
    left: usize,
}

impl<'a> Iterator for RecordHeaderIter<'a> {
    type Item = RecordHeader<'a>;

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn next(&mut self) -> Option<RecordHeader<'a>> {
        self.left = self.left.checked_sub(1)?;
        if !SMALL {
            if let Some(header) = RecordHeader::read_short(&mut self.rest) {
                return Some(header);
            }
        }
        // It was checked when the record was decoded.
        RecordHeader::read(&mut self.rest).ok()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for RecordHeaderIter<'_> {}
impl FusedIterator for RecordHeaderIter<'_> {}

show!(RecordHeaderIter<'_>, |headers| { left: headers.left, rest: DebugBytes(headers.rest) });

/// A record header (KIP-82): a key and a value for use by applications.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordHeader<'a> {
    /// The key, which should be UTF-8. Several headers of a record may have the same key.
    pub key: Str<'a>,
    /// The value. Null and empty are distinct.
    pub value: Option<&'a [u8]>,
}

impl<'a> RecordHeader<'a> {
    /// Creates a header for a [`NewRecord`](super::NewRecord).
    #[must_use]
    pub fn new(key: impl Into<Str<'a>>, value: Option<&'a [u8]>) -> Self {
        RecordHeader { key: key.into(), value }
    }

    /// Reads a header from the front of `rest`, if it is valid and has short lengths.
    #[inline(always)]
    fn read_short(rest: &mut &'a [u8]) -> Option<Self> {
        let mut r = Short { bytes: rest, at: 0 };
        let key = r.sized()??;
        let value = r.sized()?;
        *rest = r.bytes.get(r.at..)?;
        Some(RecordHeader { key: Str::from(key), value })
    }

    /// Reads a header from the front of `rest`. After an error, `rest` begins with the invalid bytes.
    fn read(rest: &mut &'a [u8]) -> Result<Self, Kind> {
        let before = *rest;
        let Some(key) = sized(rest)? else {
            *rest = before;
            return Err(Kind::UnexpectedNull);
        };
        let value = sized(rest)?;
        Ok(RecordHeader { key: Str::from(key), value })
    }
}

show!(RecordHeader<'_>, |header| { key: header.key, value: header.value.map(DebugBytes) });
