//! The table of acquired offsets whose records the application has not received yet.
//!
//! Each socket has its own part of the table. `Memory::on_heap` adds spare rows after those parts, and all sockets share the
//! spare rows. A response appends the ranges of each partition to adjacent rows, and the consumer removes them from the front.
//! The ranges of a partition stay where they are when the partition leaves its session.

use crate::slot::{Slot, SocketSlot};
use core::ops::Range;
use zerocopy::native_endian::{I16, I64, U32};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The bytes of one row of the table.
pub(super) const RANGE_ROW_LEN: usize = size_of::<AcquiredRangeRow>();

/// The acquired ranges of all partitions. Each partition knows its own [`RangeTableSpan`].
pub(super) struct AcquiredRangeTable<'m>(&'m mut [AcquiredRangeRow]);

/// An [`AcquiredRange`] as the table stores it.
#[derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)] // The table lies in the application's bytes.
struct AcquiredRangeRow {
    first: I64,
    /// The last offset minus the first. A broker counts the records of a response in 31 bits.
    last_offset_delta: U32,
    delivery_count: I16,
}

impl AcquiredRangeRow {
    /// Returns `None` if the range is empty, or too long for a row.
    fn new(range: AcquiredRange) -> Option<Self> {
        let last_offset_delta = u32::try_from(range.last - range.first).ok()?;
        Some(AcquiredRangeRow {
            first: range.first.into(),
            last_offset_delta: last_offset_delta.into(),
            delivery_count: range.delivery_count.into(),
        })
    }

    fn range(&self) -> AcquiredRange {
        let first = self.first.get();
        let last = first + i64::from(self.last_offset_delta.get());
        AcquiredRange { first, last, delivery_count: self.delivery_count.get() }
    }
}

/// Consecutive acquired offsets with the same delivery count. Both ends are inclusive.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct AcquiredRange {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i16,
}

impl AcquiredRange {
    /// Whether the records have been delivered before, so that this delivery may be their last.
    pub fn is_redelivered(&self) -> bool {
        self.delivery_count > 1
    }

    pub fn offset_count(&self) -> u32 {
        u32::try_from(self.last.saturating_sub(self.first).saturating_add(1)).unwrap_or(u32::MAX)
    }

    fn can_merge_with(&self, next: &AcquiredRange) -> bool {
        self.last + 1 == next.first && self.delivery_count == next.delivery_count
    }
}

/// Adjacent rows of the table: the unread ranges of a partition, or the free rows for a response.
#[derive(Clone)]
pub(super) struct RangeTableSpan(Range<usize>);

impl RangeTableSpan {
    pub const EMPTY: Self = RangeTableSpan(0..0);

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn overlaps(&self, other: &Self) -> bool {
        self.0.start.max(other.0.start) < self.0.end.min(other.0.end)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// An empty span at the start of these rows. It grows into them as ranges are pushed.
    pub fn empty_at_start(&self) -> RangeTableSpan {
        RangeTableSpan(self.0.start..self.0.start)
    }
}

/// A response has used up its free rows, or has a range that no row can hold.
#[derive(Debug, PartialEq)]
pub(super) struct RangeTableFull;

impl<'m> AcquiredRangeTable<'m> {
    pub fn new(bytes: &'m mut [u8]) -> Self {
        AcquiredRangeTable(<[AcquiredRangeRow]>::mut_from_bytes(bytes).unwrap_or_default())
    }

    /// Returns the rows that a response on `socket` can fill, which come after all `unread` ranges. They are in the socket's own
    /// part of the table, or among the spare rows if more spare rows are free.
    pub fn free_rows<'a>(
        &self,
        socket: SocketSlot,
        sockets: usize,
        rows_per_socket: usize,
        unread: impl Iterator<Item = &'a RangeTableSpan>,
    ) -> RangeTableSpan {
        let mut own = socket.index() * rows_per_socket..(socket.index() + 1) * rows_per_socket;
        let mut spare = sockets * rows_per_socket..self.0.len();
        for RangeTableSpan(used) in unread.filter(|rows| !rows.is_empty()) {
            if own.contains(&used.start) {
                own.start = used.end;
            } else if spare.contains(&used.start) {
                spare.start = used.end;
            }
        }
        RangeTableSpan(if spare.len() > own.len() { spare } else { own })
    }

    /// Moves the ranges of `unread` to the start of `free`, so that more can be appended. The locks of ranges that do not fit are
    /// left to expire.
    pub fn move_to_free_rows(&mut self, unread: &mut RangeTableSpan, free: &mut RangeTableSpan) {
        let RangeTableSpan(old_rows) = core::mem::replace(unread, free.empty_at_start());
        for row in old_rows {
            if let Some(range) = self.0.get(row).map(AcquiredRangeRow::range) {
                let _ = self.push(unread, free, range);
            }
        }
    }

    pub fn iter(&self, unread: &RangeTableSpan) -> impl Iterator<Item = AcquiredRange> {
        self.0.get(unread.0.clone()).unwrap_or_default().iter().map(AcquiredRangeRow::range)
    }

    pub fn first(&self, unread: &RangeTableSpan) -> Option<AcquiredRange> {
        self.iter(unread).next()
    }

    /// Appends a range to `unread`, by extending the last row or by taking the first row of `free`. `unread` must end where
    /// `free` starts.
    pub fn push(
        &mut self,
        unread: &mut RangeTableSpan,
        free: &mut RangeTableSpan,
        range: AcquiredRange,
    ) -> Result<(), RangeTableFull> {
        debug_assert_eq!(unread.0.end, free.0.start);
        match self.0.get_mut(unread.0.clone()).and_then(<[AcquiredRangeRow]>::last_mut) {
            Some(last_row) if last_row.range().can_merge_with(&range) => {
                let merged = AcquiredRange { first: last_row.first.get(), ..range };
                *last_row = AcquiredRangeRow::new(merged).ok_or(RangeTableFull)?;
            }
            _ => {
                let stored = AcquiredRangeRow::new(range).ok_or(RangeTableFull)?;
                let index = free.0.next().ok_or(RangeTableFull)?;
                *self.0.get_mut(index).ok_or(RangeTableFull)? = stored;
                unread.0.end += 1;
            }
        }
        Ok(())
    }

    /// Removes and returns the offsets of the first unread range, up to and including `last`. Later offsets stay unread.
    pub fn take_offsets_through(&mut self, unread: &mut RangeTableSpan, last: i64) -> Option<AcquiredRange> {
        let range = self.first(unread)?;
        let row = self.0.get_mut(unread.0.start)?;
        let taken = AcquiredRange { last: range.last.min(last), ..range };
        match AcquiredRangeRow::new(AcquiredRange { first: taken.last + 1, ..range }) {
            Some(remainder) => *row = remainder,
            None => unread.0.start += 1,
        }
        Some(taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(first: i64, last: i64, delivery_count: i16) -> AcquiredRange {
        AcquiredRange { first, last, delivery_count }
    }

    #[test]
    fn neighbors_of_the_same_delivery_share_a_row_and_a_socket_keeps_to_its_part() {
        let mut bytes = [0; 4 * RANGE_ROW_LEN];
        let mut table = AcquiredRangeTable::new(&mut bytes);
        let mut free = table.free_rows(SocketSlot::FIRST, 2, 2, [].iter());
        let mut unread = free.empty_at_start();
        let ranges = [range(0, 1, 1), range(2, 3, 1), range(4, 4, 2), range(6, 6, 2)];
        let results = ranges.map(|range| table.push(&mut unread, &mut free, range));
        assert_eq!(results, [Ok(()), Ok(()), Ok(()), Err(RangeTableFull)]);
        let free_per_socket = |table: &AcquiredRangeTable<'_>, unread: &RangeTableSpan| {
            [0, 1].map(|socket| table.free_rows(Slot::at(socket), 2, 2, [unread].into_iter()).len())
        };
        assert_eq!(free_per_socket(&table, &unread), [0, 2]);

        let taken = [0, i64::MAX, i64::MAX, i64::MAX].map(|last| table.take_offsets_through(&mut unread, last));
        assert_eq!(taken, [Some(range(0, 0, 1)), Some(range(1, 3, 1)), Some(range(4, 4, 2)), None]);
        assert_eq!(free_per_socket(&table, &unread), [2, 2]);
    }

    #[test]
    fn a_range_that_no_row_can_hold_is_refused() {
        let mut bytes = [0; 2 * RANGE_ROW_LEN];
        let mut table = AcquiredRangeTable::new(&mut bytes);
        let mut unread = RangeTableSpan::EMPTY;
        let mut free = RangeTableSpan(0..2);
        let longest = range(0, u32::MAX.into(), 1);
        let ranges = [range(0, i64::MAX - 1, 1), longest, range(1 << 32, 1 << 32, 1)];
        let results = ranges.map(|range| table.push(&mut unread, &mut free, range));
        assert_eq!(results, [Err(RangeTableFull), Ok(()), Err(RangeTableFull)]);
        assert!(table.iter(&unread).eq([longest]));
    }

    #[test]
    fn a_socket_gets_the_spare_rows_while_they_have_more_room_than_its_part() {
        let mut bytes = [0; 7 * RANGE_ROW_LEN];
        let table = AcquiredRangeTable::new(&mut bytes);
        let free = |unread| table.free_rows(Slot::at(1), 2, 2, [RangeTableSpan(unread)].iter()).0;
        assert_eq!([free(0..0), free(2..3), free(5..6)], [4..7, 4..7, 2..4]);
    }
}
