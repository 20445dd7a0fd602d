//! The table of a share consumer's partitions, and the set of those that a step has to visit.
//!
//! Most partitions of a large assignment are *inactive*: they only wait for the broker to return records. A step visits only
//! the *active* partitions, so the work for a record does not grow with the assignment.

use super::partition::SharePartition;
use crate::slot::{PartitionSlot, ReadyPartitionSet, Table, slots};
use core::ops::{Index, IndexMut};

/// The state of each partition, and which partitions are active.
pub(super) struct SharePartitions<'m> {
    table: Table<'m, PartitionSlot, SharePartition>,
    /// The number of partitions that have a slot.
    slot_count: usize,
    active: ReadyPartitionSet<'m>,
}

/// A position among the active partitions. It borrows nothing, so a loop can change the partitions.
pub(super) struct ActivePartitionCursor(Option<PartitionSlot>);

impl<'m> SharePartitions<'m> {
    pub fn new(table: Table<'m, PartitionSlot, SharePartition>, active: ReadyPartitionSet<'m>) -> Self {
        SharePartitions { table, slot_count: 0, active }
    }

    pub fn set_slot_count(&mut self, len: usize) {
        self.slot_count = len;
    }

    pub fn checked_partition(&self, slot: PartitionSlot) -> Option<&SharePartition> {
        self.table.row_if_valid(slot)
    }

    /// The slots of all partitions, including the inactive ones.
    pub fn all_slots(&self) -> impl Iterator<Item = PartitionSlot> + use<> {
        slots(self.slot_count)
    }

    /// The slots of the active partitions, in the order of their activation.
    pub fn active_slots(&self) -> impl Iterator<Item = PartitionSlot> {
        let mut cursor = self.active_cursor();
        core::iter::from_fn(move || cursor.next(self))
    }

    /// The active partitions.
    pub fn active(&self) -> impl Iterator<Item = &SharePartition> {
        self.active_slots().map(|slot| &self.table[slot])
    }

    pub fn active_cursor(&self) -> ActivePartitionCursor {
        ActivePartitionCursor(self.active.first())
    }

    /// Makes a partition active. Returns whether it was inactive.
    pub fn activate(&mut self, slot: PartitionSlot) -> bool {
        self.active.insert(slot)
    }

    /// Deactivates the partitions for which `keep` returns `false`.
    pub fn retain_active(&mut self, mut keep: impl FnMut(PartitionSlot, &SharePartition) -> bool) {
        self.active.retain(|slot| keep(slot, &self.table[slot]));
    }
}

impl ActivePartitionCursor {
    pub fn next(&mut self, partitions: &SharePartitions<'_>) -> Option<PartitionSlot> {
        let slot = self.0?;
        self.0 = partitions.active.after(slot);
        Some(slot)
    }
}

impl Index<PartitionSlot> for SharePartitions<'_> {
    type Output = SharePartition;

    fn index(&self, slot: PartitionSlot) -> &SharePartition {
        &self.table[slot]
    }
}

impl IndexMut<PartitionSlot> for SharePartitions<'_> {
    fn index_mut(&mut self, slot: PartitionSlot) -> &mut SharePartition {
        &mut self.table[slot]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slot::{PartitionQueueLink, Slot};
    use std::vec::Vec;

    #[test]
    fn a_partition_is_visited_from_its_activation_until_its_deactivation() {
        let mut rows = [(); 5].map(|()| SharePartition::new());
        let mut links = [PartitionQueueLink::NONE; 5];
        let active = ReadyPartitionSet::new(Table::new(&mut links).unwrap());
        let mut partitions = SharePartitions::new(Table::new(&mut rows).unwrap(), active);
        partitions.set_slot_count(5);
        let were_inactive = [4, 3, 1, 3, 0].map(|index| partitions.activate(Slot::at(index)));
        assert_eq!(were_inactive, [true, true, true, false, true]);
        partitions.retain_active(|slot, _| ![0, 3].contains(&slot.index()));
        assert_eq!(Vec::from_iter(partitions.active_slots().map(Slot::index)), [4, 1]);
        assert!(partitions.activate(Slot::at(3)));
    }
}
