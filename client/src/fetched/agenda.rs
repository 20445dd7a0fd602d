//! Keeps a round from visiting the partitions that need nothing.
//!
//! The slots have an order, which has three parts:
//!
//! ```text
//! | quiet | parked | due |
//! ```
//!
//! Rounds visit only the due ones. A new slot is due. Whatever changes a partition [touches](Agenda::touch) it, and its
//! consumer shelves it again. Without a heap the tables are small, and all slots stay due.

use super::cursor::Cursor;
use crate::platform::HostOnly;
use crate::slot::{PartitionSlot, Slot, Table};
use core::ops::Range;

type Cursors<'m> = Table<'m, PartitionSlot, Cursor>;

pub(super) struct Agenda(HostOnly<Starts>);

/// Where the second and the third part start.
#[derive(Clone, Copy, Default)]
struct Starts {
    parked: usize,
    due: usize,
}

/// Why rounds can leave out a partition.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Shelf {
    /// Nothing can be done for it until a request ends.
    Parked,
    /// Nothing has to be done for it.
    Quiet,
}

impl Agenda {
    pub fn new() -> Self {
        Agenda(HostOnly::new(|| Starts::default()))
    }

    /// The places of the due slots, of `len` in all. A loop over them may touch any slot, and shelve the current one.
    pub fn due(&self, len: usize) -> Range<usize> {
        self.0.get().map_or(0, |starts| starts.due)..len
    }

    pub fn slot_at(cursors: &Cursors<'_>, place: usize) -> PartitionSlot {
        let row = Slot::at(place);
        HostOnly::from_option(|| cursors[row].seat.occupant.get().copied()).get().copied().unwrap_or(row)
    }

    /// Makes a slot due.
    pub fn touch(&mut self, cursors: &mut Cursors<'_>, slot: PartitionSlot) {
        let Some(starts) = self.0.get_mut() else { return };
        for start in [&mut starts.parked, &mut starts.due] {
            if place_of(cursors, slot) < *start {
                *start -= 1;
                move_to(cursors, slot, *start);
            }
        }
    }

    /// Makes the parked slots due.
    pub fn unpark(&mut self) {
        if let Some(starts) = self.0.get_mut() {
            starts.due = starts.parked;
        }
    }

    /// Takes a due slot out of the rounds.
    pub fn shelve(&mut self, cursors: &mut Cursors<'_>, slot: PartitionSlot, shelf: Shelf) {
        let Some(starts) = self.0.get_mut() else { return };
        debug_assert!(place_of(cursors, slot) >= starts.due, "slot {slot:?} should be due");
        move_to(cursors, slot, starts.due);
        starts.due += 1;
        if shelf == Shelf::Quiet {
            move_to(cursors, slot, starts.parked);
            starts.parked += 1;
        }
    }
}

fn place_of(cursors: &Cursors<'_>, slot: PartitionSlot) -> usize {
    cursors[slot].seat.place.get().unwrap_or(&slot).index()
}

/// Swaps a slot with the one in `place`.
fn move_to(cursors: &mut Cursors<'_>, slot: PartitionSlot, place: usize) {
    for (slot, place) in [(Agenda::slot_at(cursors, place), place_of(cursors, slot)), (slot, place)] {
        let row = Slot::at(place);
        cursors[row].seat.occupant = HostOnly::new(|| slot);
        cursors[slot].seat.place = HostOnly::new(|| row);
    }
}

#[cfg(all(test, feature = "alloc"))]
mod tests {
    use super::*;
    use crate::platform::IS_HOST;
    use std::vec::Vec;

    #[test]
    fn exactly_the_slots_that_are_not_shelved_are_due() {
        let (mut rows, mut shelves, mut agenda) = ([Cursor::NEW; 7], [None; 7], Agenda::new());
        let mut cursors = Table::new(&mut rows).unwrap();
        let mut state = 1u64;
        for _ in 0..2000 {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let index = (state >> 40) as usize % shelves.len();
            match (state >> 60, shelves[index]) {
                (0, _) => {
                    agenda.unpark();
                    shelves = shelves.map(|shelf| shelf.filter(|shelf| *shelf == Shelf::Quiet));
                }
                (choice @ 6.., None) => {
                    let shelf = if choice % 2 == 0 { Shelf::Parked } else { Shelf::Quiet };
                    agenda.shelve(&mut cursors, Slot::at(index), shelf);
                    shelves[index] = IS_HOST.then_some(shelf);
                }
                _ => {
                    agenda.touch(&mut cursors, Slot::at(index));
                    shelves[index] = None;
                }
            }
            let mut due = Vec::from_iter(agenda.due(7).map(|place| Agenda::slot_at(&cursors, place).index()));
            due.sort_unstable();
            assert_eq!(due, Vec::from_iter((0..7).filter(|index| shelves[*index].is_none())));
        }
    }
}
