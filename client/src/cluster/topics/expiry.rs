//! Forgets idle topics: after a time, or when another topic needs their slots.
//!
//! This applies to the clients that are given a topic with each record or request. They all use `Coverage::Whole`.

use super::{Coverage, Topics};
use crate::error::{Error, Resource};
use crate::slot::{PartitionSlot, Slot, TopicSlot};

/// The state that a client keeps for its topics and partitions.
pub(crate) trait TopicState {
    /// Whether nothing waits for a topic.
    fn is_idle(&self, topics: &Topics<'_>, topic: TopicSlot) -> bool;

    /// Drops the state of a partition whose slot is given back.
    fn forget(&mut self, partition: PartitionSlot);
}

/// A client without such state.
impl TopicState for () {
    fn is_idle(&self, _: &Topics<'_>, _: TopicSlot) -> bool {
        true
    }

    fn forget(&mut self, _: PartitionSlot) {}
}

impl Topics<'_> {
    /// Notes a use of a topic.
    pub fn touch(&mut self, slot: TopicSlot, now: u64) {
        if let Some(topic) = self.topics.get_mut(slot.index()) {
            topic.used_at = now;
        }
    }

    /// Forgets the idle topics that have been unused for `max_idle_ms`. It needs no timer, because a topic matters only
    /// when the client asks for metadata.
    pub fn forget_idle(&mut self, now: u64, max_idle_ms: u64, state: &mut dyn TopicState) {
        if now < self.next_expiry {
            return;
        }
        self.next_expiry = now + max_idle_ms;
        for slot in self.slots() {
            match self.used_at(slot).map(|used_at| used_at + max_idle_ms) {
                None => {}
                Some(expiry) if expiry > now => self.next_expiry = self.next_expiry.min(expiry),
                Some(_) if state.is_idle(self, slot) => self.forget(slot, state),
                Some(_) => self.touch(slot, now),
            }
        }
    }

    /// Finds or adds a topic. In a full table, it takes the place of an idle one.
    pub fn add_evicting(&mut self, name: &str, state: &mut dyn TopicState) -> Result<TopicSlot, Error> {
        loop {
            match self.add(name, Coverage::Whole) {
                Err(error @ Error::TooSmall { .. }) => {
                    let oldest = self.least_recently_used(&|slot| state.is_idle(self, slot)).ok_or(error)?;
                    self.forget(oldest, state);
                }
                result => return result,
            }
        }
    }

    /// Finds or adds a partition. In a full table, an idle topic gives up its slots.
    pub fn add_partition_evicting(
        &mut self,
        topic: TopicSlot,
        index: i32,
        state: &mut dyn TopicState,
    ) -> Result<PartitionSlot, Error> {
        loop {
            match self.add_partition(topic, index) {
                Err(Error::TooSmall { .. }) if self.evict_for(topic, state) > 0 => {}
                result => return result,
            }
        }
    }

    /// Forgets idle topics if the latest metadata had more partitions for a topic than fit. Returns whether a refresh may
    /// find enough room.
    pub fn make_room_for_partitions(&mut self, topic: TopicSlot, state: &mut dyn TopicState) -> bool {
        let Some(Error::TooSmall { resource: Resource::Partitions, needed }) = self.error(topic) else { return false };
        let mut freed = 0;
        while freed + self.partition_capacity() < needed {
            match self.evict_for(topic, state) {
                0 => break,
                count => freed += count,
            }
        }
        if freed > 0 {
            self.clear_error(topic);
        }
        freed > 0
    }

    /// Forgets another idle topic that has partitions, and returns their number.
    fn evict_for(&mut self, topic: TopicSlot, state: &mut dyn TopicState) -> usize {
        let can_go = |slot| slot != topic && self.has_partitions(slot) && state.is_idle(self, slot);
        let Some(oldest) = self.least_recently_used(&can_go) else { return 0 };
        let count = self.partitions_of(oldest).count();
        self.forget(oldest, state);
        count
    }

    /// The uptime of a topic's latest use, unless it is retired.
    fn used_at(&self, slot: TopicSlot) -> Option<u64> {
        self.topic(slot).filter(|topic| !topic.is_retired).map(|topic| topic.used_at)
    }

    fn least_recently_used(&self, can_go: &dyn Fn(TopicSlot) -> bool) -> Option<TopicSlot> {
        let mut found = None;
        let mut earliest = u64::MAX;
        for slot in self.slots() {
            if let Some(used_at) = self.used_at(slot).filter(|used_at| *used_at < earliest && can_go(slot)) {
                found = Some(slot);
                earliest = used_at;
            }
        }
        found
    }

    /// Retires a topic, and frees the slots of its partitions. If it is added again, it starts without metadata.
    fn forget(&mut self, slot: TopicSlot, state: &mut dyn TopicState) {
        debug!("forgetting the idle topic {}", self.name(slot));
        while let Some(partition) = self.first_partition(slot) {
            self.remove_partition(partition);
            state.forget(partition);
        }
        self.update_use(slot, Coverage::Chosen);
        self.change(slot, |topic| topic.coverage = Coverage::Whole);
    }
}
