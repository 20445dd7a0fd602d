//! A parsed record that does not borrow its bytes.

use super::batch_header::Base;
use super::record::{Record, RecordDeltas, RecordNumbers};
use super::record_fields::Short;
use super::record_headers::RecordHeaders;
use core::ops::Range;

/// The numbers of a valid record, and the positions of its other fields.
///
/// A reader that returns a [`Record`] from a decompressor on its fast path could not borrow the decompressor again on its slow
/// path. So it reads the layout first, and borrows the bytes only once it has chosen the fast path.
pub(crate) struct RecordLayout {
    numbers: RecordNumbers,
    key: Option<Range<usize>>,
    value: Option<Range<usize>>,
    headers: Range<usize>,
    header_count: usize,
}

impl RecordLayout {
    /// Reads the record at the front of `bytes`, if it is complete, is valid and has short numbers.
    ///
    /// If `takes` refuses its offset, the work is constant, however many headers the record has.
    #[inline(always)]
    pub(super) fn read(bytes: &[u8], base: &Base, takes: impl FnOnce(i64) -> bool) -> Option<Self> {
        let mut r = Short { bytes, at: 0 };
        let numbers = RecordDeltas::read_short(&mut r)?.resolve(base);
        if !takes(numbers.offset) {
            return None;
        }
        let key = r.sized()?.map(|key| ending_at(r.at, key));
        let value = r.sized()?.map(|value| ending_at(r.at, value));
        let headers = RecordHeaders::read_short(&r)?;
        let header_count = headers.len();
        Some(RecordLayout { numbers, key, value, headers: ending_at(r.bytes.len(), headers.as_bytes()), header_count })
    }

    pub(crate) fn offset(&self) -> i64 {
        self.numbers.offset
    }

    /// The size of the record, including its length.
    pub(super) fn size(&self) -> usize {
        self.headers.end
    }

    /// Returns the record, given the bytes that the layout was read from.
    #[inline]
    pub(super) fn record_in(self, bytes: &[u8]) -> Record<'_> {
        debug_assert_eq!(bytes.len(), self.size());
        let field = |range: Range<usize>| bytes.get(range).unwrap_or_default();
        let headers = RecordHeaders::new(field(self.headers), self.header_count);
        self.numbers.with(self.key.map(field), self.value.map(field), headers)
    }
}

fn ending_at(end: usize, field: &[u8]) -> Range<usize> {
    end.wrapping_sub(field.len())..end
}
