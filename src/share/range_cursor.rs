//! Steps through the acquired offsets of a partition.

use super::share_error::ShareError;
use crate::messages::share_fetch::AcquiredRecordsView;
use core::ops::RangeInclusive;

/// A position in the current acquired range. It only moves forward, so overlapping ranges yield each offset once.
pub(super) struct RangeCursor {
    first: i64,
    last: i64,
    /// The last offset that was taken from any range, but at least `first - 1`.
    taken: i64,
    pub(super) delivery_count: i16,
}

impl RangeCursor {
    pub(super) const fn new() -> Self {
        RangeCursor { first: 0, last: -1, taken: -1, delivery_count: 0 }
    }

    /// Moves on to the next range.
    #[inline]
    pub(super) fn start(&mut self, range: &AcquiredRecordsView<'_>) -> Result<(), ShareError> {
        // With a `batch_size` of 0, Kafka puts an empty range before the first batch.
        if range.first_offset.checked_sub(1) == Some(range.last_offset) {
            return Ok(());
        }
        if range.first_offset < self.first || range.last_offset < range.first_offset {
            return Err(ShareError::InvalidRange);
        }
        self.first = range.first_offset;
        self.last = range.last_offset;
        self.taken = self.taken.max(self.first.wrapping_sub(1));
        self.delivery_count = range.delivery_count;
        Ok(())
    }

    /// The next offset; `None` at the end of the range.
    #[inline]
    pub(super) fn peek(&self) -> Option<i64> {
        (self.taken < self.last).then_some(self.taken.wrapping_add(1))
    }

    /// The next offset, if it is in the range and at most `last`.
    #[inline]
    pub(super) fn peek_through(&self, last: i64) -> Option<i64> {
        (self.taken < self.last && self.taken < last).then_some(self.taken.wrapping_add(1))
    }

    /// Whether the range ends at or after this offset.
    pub(super) fn covers(&self, offset: i64) -> bool {
        offset <= self.last
    }

    /// Takes the offsets up to and including this one, which is in the range.
    pub(super) fn take(&mut self, offset: i64) {
        debug_assert!(self.taken < offset && self.covers(offset));
        self.taken = offset;
    }

    /// Takes the offsets up to and including `last`, if the range has any.
    #[inline]
    pub(super) fn take_through(&mut self, last: i64) -> Option<RangeInclusive<i64>> {
        let first = self.peek_through(last)?;
        self.taken = last.min(self.last);
        Some(first..=self.taken)
    }
}
