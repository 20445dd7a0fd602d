//! Tracks which partitions need attention, so that the work of a step does not depend on the number of partitions.
//!
//! A step visits only the *due* partitions. Any code that changes a partition marks it as due. Once per step, the
//! [`PartitionReadiness`] of each due partition decides whether it stays due, is *blocked* until a request ends, or is idle.
//! Marking a partition as due or blocked without need is harmless, and costs only one visit.

use crate::slot::{PartitionSlot, ReadyPartitionSet};

/// The partitions that each step visits, and the partitions that become due when a request ends.
pub(super) struct DuePartitions<'m> {
    due: ReadyPartitionSet<'m>,
    blocked: ReadyPartitionSet<'m>,
}

/// When a partition next needs attention.
#[derive(Clone, Copy)]
pub(super) enum PartitionReadiness {
    /// In every step.
    Due,
    /// When a request to a leader ends.
    Blocked,
    /// Not until something changes the partition.
    Idle,
}

impl<'m> DuePartitions<'m> {
    pub fn new(due: ReadyPartitionSet<'m>, blocked: ReadyPartitionSet<'m>) -> Self {
        DuePartitions { due, blocked }
    }

    /// Makes a partition due.
    pub fn insert(&mut self, slot: PartitionSlot) {
        self.due.insert(slot);
    }

    /// Removes the first due partition. Pass it to [`reinsert`](Self::reinsert) afterwards.
    pub fn pop(&mut self) -> Option<PartitionSlot> {
        self.due.pop()
    }

    /// Puts a popped partition into the set that its readiness calls for, if any.
    pub fn reinsert(&mut self, slot: PartitionSlot, readiness: PartitionReadiness) {
        match readiness {
            PartitionReadiness::Due => self.due.insert(slot),
            PartitionReadiness::Blocked => self.blocked.insert(slot),
            PartitionReadiness::Idle => return,
        };
    }

    /// Makes all blocked partitions due.
    pub fn make_blocked_partitions_due(&mut self) {
        while let Some(slot) = self.blocked.pop() {
            self.insert(slot);
        }
    }

    /// The due partitions, in the order in which they became due.
    pub fn iter(&self) -> impl Iterator<Item = PartitionSlot> {
        self.due.iter()
    }

    /// The due partitions, starting at the due partition `first` and wrapping around.
    pub fn iter_from(&self, first: Option<PartitionSlot>) -> impl Iterator<Item = PartitionSlot> {
        let tail = core::iter::successors(first, |slot| self.due.after(*slot));
        let head = self.iter().take_while(move |slot| Some(*slot) != first);
        tail.chain(head)
    }
}

/// An iterator over the due partitions that borrows nothing, so that the body of a loop can change the consumer.
///
/// It also visits the partitions that become due during the loop.
pub(super) struct DuePartitionIter {
    previous: Option<PartitionSlot>,
}

impl DuePartitionIter {
    pub fn new() -> Self {
        DuePartitionIter { previous: None }
    }

    pub fn next(&mut self, partitions: &DuePartitions<'_>) -> Option<PartitionSlot> {
        let slot = match self.previous {
            None => partitions.due.first()?,
            Some(previous) => partitions.due.after(previous)?,
        };
        self.previous = Some(slot);
        Some(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slot::{PartitionQueueLink, Slot, Table};
    use std::vec::Vec;

    fn indexes(slots: impl Iterator<Item = PartitionSlot>) -> Vec<usize> {
        slots.map(Slot::index).collect()
    }

    #[test]
    fn a_blocked_partition_becomes_due_when_a_request_ends() {
        let mut due_links = [PartitionQueueLink::NONE; 3];
        let mut blocked_links = [PartitionQueueLink::NONE; 3];
        let mut partitions = DuePartitions::new(
            ReadyPartitionSet::new(Table::new(&mut due_links).unwrap()),
            ReadyPartitionSet::new(Table::new(&mut blocked_links).unwrap()),
        );
        for index in 0..3 {
            partitions.insert(Slot::at(index));
        }
        assert_eq!(indexes(partitions.iter_from(Some(Slot::at(1)))), [1, 2, 0]);

        for readiness in [PartitionReadiness::Blocked, PartitionReadiness::Idle, PartitionReadiness::Due] {
            let slot = partitions.pop().unwrap();
            partitions.reinsert(slot, readiness);
        }
        assert_eq!(indexes(partitions.iter()), [2]);

        partitions.make_blocked_partitions_due();
        assert_eq!(indexes(partitions.iter()), [2, 0]);
    }
}
