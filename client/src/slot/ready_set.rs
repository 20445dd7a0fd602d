//! The partitions that need attention, so that a client does not have to visit all of them in each step.

use super::{PartitionSlot, Table};

/// A set of partitions, in the order of their insertion. Inserting and popping take constant time.
pub(crate) struct ReadyPartitionSet<'m> {
    links: PartitionQueueLinks<'m>,
    queue: PartitionQueue,
}

impl<'m> ReadyPartitionSet<'m> {
    pub fn new(links: PartitionQueueLinks<'m>) -> Self {
        ReadyPartitionSet { links, queue: PartitionQueue::EMPTY }
    }

    pub fn contains(&self, slot: PartitionSlot) -> bool {
        self.links[slot].is_queued()
    }

    /// Appends a partition unless the set contains it. Returns whether it is new.
    pub fn insert(&mut self, slot: PartitionSlot) -> bool {
        self.queue.push(&mut self.links, slot)
    }

    /// Removes the partition that was inserted first.
    pub fn pop(&mut self) -> Option<PartitionSlot> {
        self.queue.pop(&mut self.links)
    }

    /// Keeps the partitions for which `keep` returns `true`, in their order.
    pub fn retain(&mut self, keep: impl FnMut(PartitionSlot) -> bool) {
        self.queue.retain(&mut self.links, keep);
    }

    pub fn first(&self) -> Option<PartitionSlot> {
        self.queue.first()
    }

    /// The partition after `slot`. Unlike [`iter`](Self::iter), this does not keep the set borrowed, so a loop can insert
    /// partitions, and then visits them too.
    pub fn after(&self, slot: PartitionSlot) -> Option<PartitionSlot> {
        self.links[slot].0.filter(|next| *next != slot)
    }

    pub fn iter(&self) -> impl Iterator<Item = PartitionSlot> {
        core::iter::successors(self.first(), |slot| self.after(*slot))
    }
}

/// A partition's successor in its queue. The last partition is its own successor.
#[derive(Clone, Copy)]
pub(crate) struct PartitionQueueLink(Option<PartitionSlot>);

impl PartitionQueueLink {
    pub const NONE: Self = PartitionQueueLink(None);

    pub fn is_queued(self) -> bool {
        self.0.is_some()
    }
}

type PartitionQueueLinks<'m> = Table<'m, PartitionSlot, PartitionQueueLink>;

/// A FIFO queue of partitions, which a [`ReadyPartitionSet`] is built on. The queue stores only its first and last partition, and the
/// links are in a separate table. Several queues can share one table of links, and a partition is then in at most one of them.
#[derive(Clone, Copy)]
pub(crate) struct PartitionQueue {
    first: Option<PartitionSlot>,
    last: Option<PartitionSlot>,
}

impl PartitionQueue {
    pub const EMPTY: Self = PartitionQueue { first: None, last: None };

    pub fn first(&self) -> Option<PartitionSlot> {
        self.first
    }

    /// Appends a partition unless it is in a queue. Returns whether it is new.
    pub fn push(&mut self, links: &mut PartitionQueueLinks<'_>, slot: PartitionSlot) -> bool {
        if links[slot].is_queued() {
            return false;
        }
        links[slot] = PartitionQueueLink(Some(slot));
        match self.last.replace(slot) {
            Some(last) => links[last] = PartitionQueueLink(Some(slot)),
            None => self.first = Some(slot),
        }
        true
    }

    pub fn pop(&mut self, links: &mut PartitionQueueLinks<'_>) -> Option<PartitionSlot> {
        let slot = self.first?;
        self.first = links[slot].0.take().filter(|next| *next != slot);
        if self.first.is_none() {
            self.last = None;
        }
        Some(slot)
    }

    pub fn retain(&mut self, links: &mut PartitionQueueLinks<'_>, mut keep: impl FnMut(PartitionSlot) -> bool) {
        let mut unvisited = core::mem::replace(self, Self::EMPTY);
        while let Some(slot) = unvisited.pop(links) {
            if keep(slot) {
                self.push(links, slot);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slot::Slot;
    use std::vec::Vec;

    #[test]
    fn it_agrees_with_a_vector() {
        let mut links = [PartitionQueueLink::NONE; 7];
        let mut set = ReadyPartitionSet::new(Table::new(&mut links).unwrap());
        let mut model = Vec::new();
        let mut random = oorandom::Rand32::new(1);
        for _ in 0..2000 {
            let slot = PartitionSlot::at(random.rand_range(0..7) as usize);
            assert_eq!(set.contains(slot), model.contains(&slot));
            match random.rand_range(0..4) {
                0 => assert_eq!(set.pop(), (!model.is_empty()).then(|| model.remove(0))),
                1 => {
                    set.retain(|other| other != slot);
                    model.retain(|other| *other != slot);
                }
                _ if set.insert(slot) => model.push(slot),
                _ => {}
            }
            assert_eq!(set.iter().collect::<Vec<_>>(), model);
        }
    }
}
