//! The table of partitions, and which of them a round has to look at.
//!
//! Most of a large assignment *rests*: it only waits for the broker to bring records. On a host with a heap, the other
//! partitions form a linked list, so that the work for a record does not grow with the assignment. Elsewhere none rests.

use super::partition::{Link, SharePartition};
use crate::slot::{PartitionSlot, Slot, Table, slots};
use core::ops::{Index, IndexMut};

pub(super) struct Partitions<'m> {
    table: Table<'m, PartitionSlot, SharePartition>,
    /// The number of partitions that have a slot.
    len: usize,
    first: Link,
}

/// A position among the active partitions. It borrows nothing, so a loop can change them.
pub(super) struct Walk(Option<PartitionSlot>);

impl<'m> Partitions<'m> {
    pub fn new(table: Table<'m, PartitionSlot, SharePartition>) -> Self {
        Partitions { table, len: 0, first: Link::from_option(|| Some(None)) }
    }

    pub fn set_len(&mut self, len: usize) {
        self.len = len;
    }

    pub fn checked(&self, slot: PartitionSlot) -> Option<&SharePartition> {
        self.table.checked(slot)
    }

    /// Every slot, also those that rest.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = PartitionSlot> + use<> {
        (0..self.len).map(Slot::at)
    }

    pub fn can_rest(&self) -> bool {
        self.first.get().is_some()
    }

    pub fn active(&self) -> impl Iterator<Item = PartitionSlot> {
        let mut walk = self.walk();
        core::iter::from_fn(move || walk.next(self))
    }

    /// The active partitions.
    pub fn iter(&self) -> impl Iterator<Item = &SharePartition> {
        self.active().map(|slot| &self.table[slot])
    }

    pub fn walk(&self) -> Walk {
        Walk(self.first.get().copied().unwrap_or_else(|| slots(self.len).next()))
    }

    /// Makes a partition active. Returns whether it was resting.
    pub fn wake(&mut self, slot: PartitionSlot) -> bool {
        let Some(first) = self.first.get_mut().filter(|_| self.table[slot].link.get().is_none()) else { return false };
        self.table[slot].link = Link::from_option(|| Some(first.replace(slot)));
        true
    }

    /// Takes the partitions for which `rests` returns `true` out of the list.
    pub fn retire(&mut self, mut rests: impl FnMut(PartitionSlot, &SharePartition) -> bool) {
        let (mut walk, mut previous) = (Walk(self.first.get().copied().flatten()), None);
        while let Some(slot) = walk.next(self) {
            if rests(slot, &self.table[slot]) {
                let next = core::mem::replace(&mut self.table[slot].link, Link::NONE);
                *previous.map_or(&mut self.first, |previous| &mut self.table[previous].link) = next;
            } else {
                previous = Some(slot);
            }
        }
    }
}

impl Walk {
    pub fn next(&mut self, partitions: &Partitions<'_>) -> Option<PartitionSlot> {
        let slot = self.0?;
        self.0 = if partitions.can_rest() {
            partitions[slot].link.get().copied().flatten()
        } else {
            (slot.index() + 1 < partitions.len).then(|| Slot::at(slot.index() + 1))
        };
        Some(slot)
    }
}

impl Index<PartitionSlot> for Partitions<'_> {
    type Output = SharePartition;

    fn index(&self, slot: PartitionSlot) -> &SharePartition {
        &self.table[slot]
    }
}

impl IndexMut<PartitionSlot> for Partitions<'_> {
    fn index_mut(&mut self, slot: PartitionSlot) -> &mut SharePartition {
        &mut self.table[slot]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    #[test]
    fn a_partition_is_active_from_its_waking_until_it_rests() {
        let mut rows = [(); 5].map(|()| SharePartition::new());
        let mut partitions = Partitions::new(Table::new(&mut rows).unwrap());
        partitions.set_len(5);
        let woken = [4, 3, 1, 3, 0].map(|index| partitions.wake(Slot::at(index)));
        partitions.retire(|slot, _| [0, 3].contains(&slot.index()));
        let active = Vec::from_iter(partitions.active().map(Slot::index));
        if partitions.can_rest() {
            assert_eq!((woken, &active[..]), ([true, true, true, false, true], &[1, 4][..]));
            assert!(partitions.wake(Slot::at(3)));
        } else {
            assert_eq!((woken, &active[..]), ([false; 5], &[0, 1, 2, 3, 4][..]));
        }
    }
}
