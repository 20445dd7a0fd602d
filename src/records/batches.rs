//! Splits a records field into batches.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the field")]

use super::batch::RecordBatch;
use super::batch_header::{EntryPrefix, LENGTH_AT, MAGIC, MAGIC_AT};
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use crate::wire::{DebugBytes, Records};
use core::iter::FusedIterator;

impl<'a> Records<'a> {
    /// Iterates over the batches.
    #[must_use]
    #[inline]
    pub const fn batches(self) -> Batches<'a> {
        Batches::new(self.as_bytes())
    }
}

/// Iterates over the entries of a records field: record batches, and messages of the older formats.
///
/// [`Records::batches`] and [`Batches::new`] create it. For each entry it checks the length, the magic, and that the entry is
/// complete, but does not touch the payload. Error offsets count from the start of the bytes.
///
/// # Errors
/// These errors end the iteration, and [`rest`](Self::rest) begins with the bad entry:
///
/// - [`BatchTooSmall`](Kind::BatchTooSmall) at the length, if it is below 49 in magic 2, 22 in magic 1, or 14 otherwise. The
///   position of the next entry is unknown then.
/// - [`Incomplete`](Kind::Incomplete) at the end of the bytes, if they end inside an entry. `missing` is the number of bytes to
///   the end of the entry, or to the end of its length field if that is truncated.
///
/// After this error, the iteration continues with the next entry:
///
/// - [`UnsupportedMagic`](Kind::UnsupportedMagic) at the magic, if it is not 0, 1 or 2.
///
/// ```
/// use kafka_view::{DecodeErrorKind, records::Batches};
///
/// // A message of magic 1, and the first six bytes of a batch.
/// let bytes = b"\0\0\0\0\0\0\0\x05\0\0\0\x16\xa6\xf6\xe1\x29\x01\0\0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\xff\xff\xff\xff\
///     \0\0\0\0\0\0";
/// let mut batches = Batches::new(bytes);
///
/// let message = batches.next().unwrap()?;
/// assert_eq!((message.magic(), message.base_offset(), message.max_timestamp()), (1, 5, 1000));
/// assert_eq!(batches.consumed(), 34);
///
/// let error = batches.next().unwrap().unwrap_err();
/// assert_eq!((error.kind, error.offset, error.missing), (DecodeErrorKind::Incomplete, 40, 6));
/// assert_eq!(batches.rest(), [0; 6]);
/// assert!(batches.next().is_none());
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
#[derive(Clone)]
pub struct Batches<'a> {
    rest: &'a [u8],
    consumed: usize,
    next: Next,
}

#[derive(Clone, Copy, PartialEq)]
enum Next {
    /// An entry, or the end of the bytes.
    Entry,
    /// The error of a truncated entry, after its unsupported magic was reported.
    Cut,
    /// Nothing, after an error that ends the iteration.
    Nothing,
}

impl<'a> Batches<'a> {
    /// Iterates over the entries in `bytes`, which must begin with an entry.
    #[must_use]
    pub const fn new(bytes: &'a [u8]) -> Self {
        Batches { rest: bytes, consumed: 0, next: Next::Entry }
    }

    /// The total size of the entries so far, which is the position of [`rest`](Self::rest).
    #[must_use]
    pub const fn consumed(&self) -> usize {
        self.consumed
    }

    /// The remaining bytes. At the end they are empty, or begin with a truncated or invalid entry.
    #[must_use]
    pub const fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Skips the next whole batch if it starts at or before this offset, and returns whether it did.
    #[inline]
    pub(crate) fn skip_if_overlapping(&mut self, last_offset: i64) -> bool {
        // The first bytes nearly always settle it.
        if let (Some(base_offset), Some(&magic)) = (self.rest.first_chunk(), self.rest.get(MAGIC_AT)) {
            if i8::from_be_bytes([magic]) == MAGIC && i64::from_be_bytes(*base_offset) > last_offset {
                return false;
            }
        }
        let mut later = self.clone();
        let overlaps = later.find_map(Result::ok).is_some_and(|next| next.base_offset() <= last_offset);
        if overlaps {
            *self = later;
        }
        overlaps
    }

    /// If the iteration has ended at a truncated batch that starts at or before this offset, drops that batch and returns its error.
    #[cold]
    pub(crate) fn take_truncated(&mut self, offset: i64) -> Option<DecodeError> {
        let base_offset = i64::from_be_bytes(*self.rest.first_chunk()?);
        if self.next != Next::Nothing || offset < base_offset {
            return None;
        }
        // An unsupported magic and a length that is too small have errors of their own.
        let is_truncated = match EntryPrefix::read(self.rest, self.rest.len()) {
            Ok(prefix) => prefix.unsupported().is_none(),
            Err(error) => error.is_incomplete(),
        };
        self.rest = &[];
        is_truncated.then(|| DecodeError::new(Kind::InvalidLength, LENGTH_AT).shifted(self.consumed))
    }

    /// Ends the iteration with an error whose offset counts from the current entry.
    #[inline]
    fn end(&mut self, error: DecodeError) -> DecodeError {
        self.next = Next::Nothing;
        error.shifted(self.consumed)
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn entry(&mut self) -> Result<RecordBatch<'a>, DecodeError> {
        let left = self.rest.len();
        let prefix = match EntryPrefix::read(self.rest, left) {
            Ok(prefix) => prefix,
            Err(error) => return Err(self.end(error)),
        };
        let entry = self.rest.split_at_checked(prefix.size);
        let start = self.consumed;
        if let (Some(magic), Next::Entry) = (prefix.unsupported(), self.next) {
            match entry {
                Some(entry) => self.advance(entry),
                None => self.next = Next::Cut,
            }
            return Err(DecodeError::new(Kind::UnsupportedMagic(magic), start + MAGIC_AT));
        }
        let Some(entry) = entry else {
            return Err(self.end(DecodeError::cut(left, prefix.size)));
        };
        self.advance(entry);
        Ok(RecordBatch::new(entry.0, start))
    }

    #[inline]
    fn advance(&mut self, (entry, rest): (&'a [u8], &'a [u8])) {
        self.consumed += entry.len();
        self.rest = rest;
    }
}

impl<'a> Iterator for Batches<'a> {
    type Item = Result<RecordBatch<'a>, DecodeError>;

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, inline)]
    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() || self.next == Next::Nothing {
            return None;
        }
        Some(self.entry())
    }
}

impl FusedIterator for Batches<'_> {}

show!(Batches<'_>, |batches| { consumed: batches.consumed, rest: DebugBytes(batches.rest) });
