//! The acquired offsets that have not been handed over.

use crate::slot::{Slot, SocketSlot};
use core::ops::Range;
use zerocopy::native_endian::{I16, I64, U32};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The bytes of one range.
pub(super) const RANGE_LEN: usize = size_of::<Row>();

/// Each socket has its own part of the table. All share the spare rows after those parts, which `Memory::on_heap` adds.
/// Unread ranges stay where they are when their partition leaves the session.
pub(super) struct Ranges<'m>(&'m mut [Row]);

#[derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)] // It lies in the application's bytes.
struct Row {
    first: I64,
    /// The offsets after the first. A broker counts the records of a response in 31 bits.
    others: U32,
    delivery_count: I16,
}

impl Row {
    fn new(run: Run) -> Option<Self> {
        let others = u32::try_from(run.last - run.first).ok()?;
        Some(Row { first: run.first.into(), others: others.into(), delivery_count: run.delivery_count.into() })
    }

    fn run(&self) -> Run {
        let first = self.first.get();
        Run { first, last: first + i64::from(self.others.get()), delivery_count: self.delivery_count.get() }
    }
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

/// A response has used up its room, or has a range that no row can hold.
#[derive(Debug, PartialEq)]
pub(super) struct Full;

impl<'m> Ranges<'m> {
    pub fn new(bytes: &'m mut [u8]) -> Self {
        Ranges(<[Row]>::mut_from_bytes(bytes).unwrap_or_default())
    }

    /// The room after all `unread` ranges: in the part of one of the `sockets`, or in the spare rows if they have more.
    pub fn room<'a>(
        &self,
        socket: SocketSlot,
        (sockets, part_len): (usize, usize),
        unread: impl Iterator<Item = &'a Span>,
    ) -> Span {
        let (mut own, mut spare) =
            (socket.index() * part_len..(socket.index() + 1) * part_len, sockets * part_len..self.0.len());
        for Span(unread) in unread.filter(|unread| !unread.is_empty()) {
            if own.contains(&unread.start) {
                own.start = unread.end;
            } else if spare.contains(&unread.start) {
                spare.start = unread.end;
            }
        }
        Span(if spare.len() > own.len() { spare } else { own })
    }

    pub fn iter(&self, unread: &Span) -> impl Iterator<Item = Run> {
        self.0.get(unread.0.clone()).unwrap_or_default().iter().map(Row::run)
    }

    pub fn first(&self, unread: &Span) -> Option<Run> {
        self.iter(unread).next()
    }

    /// Appends a range to `unread`, which ends where `room` starts.
    pub fn push(&mut self, unread: &mut Span, room: &mut Span, run: Run) -> Result<(), Full> {
        debug_assert_eq!(unread.0.end, room.0.start);
        let continues = |row: Run| row.last + 1 == run.first && row.delivery_count == run.delivery_count;
        match self.0.get_mut(unread.0.clone()).and_then(<[Row]>::last_mut) {
            Some(row) if continues(row.run()) => *row = Row::new(Run { first: row.first.get(), ..run }).ok_or(Full)?,
            _ => {
                let row = Row::new(run).ok_or(Full)?;
                *room.0.next().and_then(|index| self.0.get_mut(index)).ok_or(Full)? = row;
                unread.0.end += 1;
            }
        }
        Ok(())
    }

    /// Takes the offsets of the first unread range, through `last` at most.
    pub fn take(&mut self, unread: &mut Span, last: i64) -> Option<Run> {
        let (run, row) = (self.first(unread)?, self.0.get_mut(unread.0.start)?);
        let taken = Run { last: run.last.min(last), ..run };
        match Row::new(Run { first: taken.last + 1, ..run }) {
            Some(rest) => *row = rest,
            None => unread.0.start += 1,
        }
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
        let mut room = ranges.room(SocketSlot::FIRST, (2, 2), [].iter());
        let mut unread = room.start();
        let runs = [run(0, 1, 1), run(2, 3, 1), run(4, 4, 2), run(6, 6, 2)];
        assert_eq!(runs.map(|run| ranges.push(&mut unread, &mut room, run)), [Ok(()), Ok(()), Ok(()), Err(Full)]);
        let rooms = |ranges: &Ranges<'_>, unread: &Span| {
            [0, 1].map(|at| ranges.room(Slot::at(at), (2, 2), [unread].into_iter()).len())
        };
        assert_eq!(rooms(&ranges, &unread), [0, 2]);

        let taken = [0, i64::MAX, i64::MAX, i64::MAX].map(|last| ranges.take(&mut unread, last));
        assert_eq!(taken, [Some(run(0, 0, 1)), Some(run(1, 3, 1)), Some(run(4, 4, 2)), None]);
        assert_eq!(rooms(&ranges, &unread), [2, 2]);
    }

    #[test]
    fn a_range_that_no_row_can_hold_is_refused() {
        let mut bytes = [0; 2 * RANGE_LEN];
        let mut ranges = Ranges::new(&mut bytes);
        let (mut unread, mut room, longest) = (Span::EMPTY, Span(0..2), run(0, u32::MAX.into(), 1));
        let runs = [run(0, i64::MAX - 1, 1), longest, run(1 << 32, 1 << 32, 1)];
        assert_eq!(runs.map(|run| ranges.push(&mut unread, &mut room, run)), [Err(Full), Ok(()), Err(Full)]);
        assert!(ranges.iter(&unread).eq([longest]));
    }

    #[test]
    fn a_socket_gets_the_spare_rows_while_they_have_more_room_than_its_part() {
        let mut bytes = [0; 7 * RANGE_LEN];
        let ranges = Ranges::new(&mut bytes);
        let room = |unread| ranges.room(Slot::at(1), (2, 2), [Span(unread)].iter()).0;
        assert_eq!([room(0..0), room(2..3), room(5..6)], [4..7, 4..7, 2..4]);
    }
}
