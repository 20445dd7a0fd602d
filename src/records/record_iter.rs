//! Reads the records of a batch that is in memory as a whole.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the batch, and the batch inside its field")]

use super::batch_header::Base;
use super::legacy::{self, MessageSet};
use super::record::Record;
use super::record_fields::{Fault, Short};
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use crate::wire::{DebugBytes, SMALL};
use core::iter::FusedIterator;

/// Iterates over the records of a batch. Created by [`RecordBatch::records`](super::RecordBatch::records).
///
/// # Errors
/// An error ends the iteration. Its offset counts from the start of the records field, as in [`Batches`](super::Batches).
///
/// - [`RecordCount`](Kind::RecordCount) at the count in the batch header, if there are fewer or more records.
/// - [`InvalidLength`](Kind::InvalidLength) at a record length that is negative, truncated, or exceeds the batch; at the length
///   of a key or value that exceeds the record; at a header count that is negative or exceeds the bytes left in the record.
/// - [`InvalidVarint`](Kind::InvalidVarint) at a number that is too long.
/// - [`UnexpectedNull`](Kind::UnexpectedNull) at the length of a null header key.
/// - [`RecordSize`](Kind::RecordSize) at the end of a record that is too short for its fields, or at the first byte after them.
///
/// Messages inside a compressed message of magic 0 or 1 have these errors as well:
///
/// - [`BatchTooSmall`](Kind::BatchTooSmall) at a length that is too small for the magic.
/// - [`UnsupportedMagic`](Kind::UnsupportedMagic) at a magic other than 0 and 1.
/// - [`NestedCompression`](Kind::NestedCompression) at the attributes of a message that is itself compressed.
#[derive(Clone)]
pub struct RecordIter<'a> {
    bytes: &'a [u8],
    at: usize,
    /// The number of records left. 0 in a set of messages, which has no count; this also disables `peek_short`.
    left: usize,
    is_legacy: bool,
    base: Base,
    /// The position of the bytes in the records field.
    start: usize,
    /// The position at which an incorrect count is reported.
    count_at: usize,
}

/// The place of a [`RecordIter`] between two records.
pub(crate) struct Position {
    at: usize,
    left: usize,
}

impl<'a> RecordIter<'a> {
    #[inline]
    pub(super) fn new(bytes: &'a [u8], left: usize, base: Base, start: usize, count_at: usize) -> Self {
        RecordIter { bytes, at: 0, left, is_legacy: false, base, start, count_at }
    }

    /// Iterates over the messages of a set.
    #[inline]
    pub(super) fn of_messages(set: &MessageSet<'a>, base: Base, start: usize) -> Self {
        RecordIter { bytes: set.bytes, at: 0, left: 0, is_legacy: true, base, start, count_at: start }
    }

    /// The same position in other bytes. With empty ones, the position can be stored without a borrow.
    pub(crate) fn with_bytes<'b>(&self, bytes: &'b [u8]) -> RecordIter<'b> {
        let RecordIter { at, left, is_legacy, base, start, count_at, .. } = *self;
        RecordIter { bytes, at, left, is_legacy, base, start, count_at }
    }

    pub(crate) fn rest(&self) -> &'a [u8] {
        self.bytes.get(self.at..).unwrap_or_default()
    }

    /// Returns the next record and its end, if it is valid and has short numbers.
    #[inline(always)]
    pub(crate) fn peek_short(&self) -> Option<(Record<'a>, Position)> {
        let left = self.left.checked_sub(1)?;
        let mut r = Short { bytes: self.bytes, at: self.at };
        let record = Record::read_short(&mut r, &self.base)?;
        Some((record, Position { at: r.at, left }))
    }

    /// Moves past the record that [`peek_short`](Self::peek_short) found.
    pub(crate) fn pass_short(&mut self, end: Position) {
        self.at = end.at;
        self.left = end.left;
    }

    /// Reads the next record and returns it with its size.
    ///
    /// The caller converts a fault into an error, because converting the result here would keep the record on the stack twice.
    #[cfg_attr(not(kafka_view_small), cold)]
    #[inline(never)]
    fn any_record(&self) -> Result<(Record<'a>, usize), Fault> {
        let rest = self.rest();
        if self.is_legacy {
            legacy::record(rest, &self.base)
        } else if rest.is_empty() || self.left == 0 {
            Err((Kind::RecordCount, 0))
        } else {
            Record::read_any(rest, &self.base)
        }
    }
}

impl<'a> Iterator for RecordIter<'a> {
    type Item = Result<Record<'a>, DecodeError>;

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        if let Some((record, end)) = self.peek_short() {
            self.pass_short(end);
            return Some(Ok(record));
        }
        if self.left == 0 && self.at == self.bytes.len() {
            return None;
        }
        // With a copy, the address of `self` never escapes, so it stays in registers.
        let result = if SMALL { self.any_record() } else { self.clone().any_record() };
        Some(match result {
            Ok((record, size)) => {
                self.at += size;
                self.left = self.left.saturating_sub(1);
                Ok(record)
            }
            Err(fault) => {
                let error = error_of(fault, self.start + self.at, self.count_at);
                self.at = self.bytes.len();
                self.left = 0;
                Err(error)
            }
        })
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        // An error replaces a record, or follows the last one. The number of messages is unknown.
        let more = if self.is_legacy {
            self.rest().len().div_ceil(legacy::MIN_SIZE)
        } else {
            usize::from(self.at != self.bytes.len())
        };
        (usize::from(self.left > 0 || more > 0), self.left.checked_add(more))
    }
}

impl FusedIterator for RecordIter<'_> {}

/// Converts a fault in the record at position `start` of the records field.
#[cold]
fn error_of((kind, at): Fault, start: usize, count_at: usize) -> DecodeError {
    match kind {
        Kind::RecordCount => DecodeError::new(kind, count_at),
        // The batch is complete, so the length of a truncated record is invalid.
        Kind::Incomplete => DecodeError::new(Kind::InvalidLength, start + at),
        kind => DecodeError::new(kind, start + at),
    }
}

show!(RecordIter<'_>, |records| { left: records.left, rest: DebugBytes(records.rest()) });

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::Rng;
    use proptest::test_runner::{RngAlgorithm, TestRng};

    /// Both readers return the same records and headers.
    #[test]
    fn ways_agree() {
        let base = Base { offset: 1 << 40, timestamp: -5, timestamp_mask: -1, sequence: i32::MAX };
        let mut rng = TestRng::deterministic_rng(RngAlgorithm::XorShift);
        let mut next = |below: u64| rng.next_u64() % below;
        let (mut records, mut headers) = (0, 0);
        for _ in 0..300_000 {
            // Mostly small even bytes, so that many records are valid. Some records end before or after the bytes.
            let mut bytes = [0; 24];
            for byte in &mut bytes {
                let any = next(256);
                *byte = u8::try_from(if next(12) == 0 { any } else { any % 4 }).unwrap();
            }
            let len = 8 + usize::try_from(next(17)).unwrap();
            bytes[0] = u8::try_from(2 * (len - [0, 1, 1, 1, 2, 3][next(6) as usize])).unwrap();
            let iter = RecordIter::new(&bytes[..len], 1, base, 61, 57);
            let wanted = iter.any_record();
            if let Some((record, end)) = iter.peek_short() {
                assert_eq!(wanted, Ok((record, end.at)), "{bytes:?}");
                records += 1;
                assert_eq!(record.headers.iter().count(), record.headers.len(), "{bytes:?}");
                headers += record.headers.len();
            }
        }
        assert!(records > 1000 && headers > 1000, "{records} {headers}");
    }
}
