//! The acquired offsets that have not been handed over.

use crate::slot::{Slot, SocketSlot};
use core::ops::Range;
use zerocopy::native_endian::{I16, I64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The bytes of one range.
pub(super) const RANGE_LEN: usize = size_of::<Row>();

/// Each socket has an equal part of the table. Unread ranges stay there when their partition leaves the session.
pub(super) struct Ranges<'m>(&'m mut [Row]);

#[derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)] // It lies in the application's bytes.
struct Row {
    first: I64,
    last: I64,
    delivery_count: I16,
}

/// Consecutive offsets with the same delivery count.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Run {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i16,
}

impl Run {
    /// Whether this may be the last delivery of its records.
    pub fn is_redelivered(&self) -> bool {
        self.delivery_count > 1
    }
}

/// Adjacent rows of the table: the unread ranges of a partition, or the room for new ones.
#[derive(Clone)]
pub(super) struct Span(Range<usize>);

impl Span {
    pub const EMPTY: Self = Span(0..0);

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// An empty span that can grow into this one.
    pub fn start(&self) -> Span {
        Span(self.0.start..self.0.start)
    }
}

/// A socket's part of the table has no room.
#[derive(Debug, PartialEq)]
pub(super) struct Full;

impl<'m> Ranges<'m> {
    pub fn new(bytes: &'m mut [u8]) -> Self {
        Ranges(<[Row]>::mut_from_bytes(bytes).unwrap_or_default())
    }

    /// The room in the part of one of the `sockets`, after all `unread` ranges in it.
    pub fn room<'a>(&self, socket: SocketSlot, sockets: usize, unread: impl Iterator<Item = &'a Span>) -> Span {
        let count = self.0.len().checked_div(sockets).unwrap_or(0);
        let mut room = socket.index() * count..(socket.index() + 1) * count;
        for Span(unread) in unread {
            if !unread.is_empty() && room.contains(&unread.start) {
                room.start = unread.end;
            }
        }
        Span(room)
    }

    pub fn iter(&self, unread: &Span) -> impl Iterator<Item = Run> {
        let rows = self.0.get(unread.0.clone()).unwrap_or_default().iter();
        rows.map(|row| Run { first: row.first.get(), last: row.last.get(), delivery_count: row.delivery_count.get() })
    }

    pub fn first(&self, unread: &Span) -> Option<Run> {
        self.iter(unread).next()
    }

    /// Appends a range to `unread`, which ends where `room` starts.
    pub fn push(&mut self, unread: &mut Span, room: &mut Span, run: Run) -> Result<(), Full> {
        debug_assert_eq!(unread.0.end, room.0.start);
        match self.0.get_mut(unread.0.clone()).and_then(<[Row]>::last_mut) {
            Some(row) if row.last.get() + 1 == run.first && row.delivery_count.get() == run.delivery_count => {
                row.last.set(run.last);
            }
            _ => {
                let row = room.0.next().and_then(|index| self.0.get_mut(index)).ok_or(Full)?;
                *row =
                    Row { first: run.first.into(), last: run.last.into(), delivery_count: run.delivery_count.into() };
                unread.0.end += 1;
            }
        }
        Ok(())
    }

    /// Takes the offsets of the first unread range, through `last` at most.
    pub fn take(&mut self, unread: &mut Span, last: i64) -> Option<Run> {
        let (run, row) = (self.first(unread)?, self.0.get_mut(unread.0.start)?);
        let taken = Run { last: run.last.min(last), ..run };
        row.first.set(taken.last + 1);
        unread.0.start += usize::from(taken.last == run.last);
        Some(taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(first: i64, last: i64, delivery_count: i16) -> Run {
        Run { first, last, delivery_count }
    }

    #[test]
    fn neighbors_of_the_same_delivery_share_a_row_and_a_socket_keeps_to_its_part() {
        let mut bytes = [0; 4 * RANGE_LEN];
        let mut ranges = Ranges::new(&mut bytes);
        let mut room = ranges.room(SocketSlot::FIRST, 2, [].iter());
        let mut unread = room.start();
        let runs = [run(0, 1, 1), run(2, 3, 1), run(4, 4, 2), run(6, 6, 2)];
        assert_eq!(runs.map(|run| ranges.push(&mut unread, &mut room, run)), [Ok(()), Ok(()), Ok(()), Err(Full)]);
        let rooms = |ranges: &Ranges<'_>, unread: &Span| {
            [0, 1].map(|at| ranges.room(Slot::at(at), 2, [unread].into_iter()).len())
        };
        assert_eq!(rooms(&ranges, &unread), [0, 2]);

        let taken = [0, i64::MAX, i64::MAX, i64::MAX].map(|last| ranges.take(&mut unread, last));
        assert_eq!(taken, [Some(run(0, 0, 1)), Some(run(1, 3, 1)), Some(run(4, 4, 2)), None]);
        assert_eq!(rooms(&ranges, &unread), [2, 2]);
    }
}
