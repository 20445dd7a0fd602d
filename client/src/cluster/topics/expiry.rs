//! Evicts idle topics from the metadata cache: after a time, or when another topic needs their slots.
//!
//! This applies to the producer and to `Cluster`, where the application names a topic with each record or request. These
//! clients want all partitions of each topic.

use super::{PartitionScope, TopicCache};
use crate::error::{Error, Resource};
use crate::slot::{PartitionSlot, Slot, TopicSlot};

/// A client's own state for its topics and partitions, which decides whether a topic can be evicted.
pub(crate) trait ClientTopicState {
    /// Whether the client has no pending work for a topic, so that the topic can be evicted.
    fn is_idle(&self, topics: &TopicCache<'_>, topic: TopicSlot) -> bool;

    /// Drops the state of a partition whose slot has been freed.
    fn on_partition_evicted(&mut self, partition: PartitionSlot);
}

/// A client without such state.
impl ClientTopicState for () {
    fn is_idle(&self, _: &TopicCache<'_>, _: TopicSlot) -> bool {
        true
    }

    fn on_partition_evicted(&mut self, _: PartitionSlot) {}
}

impl TopicCache<'_> {
    /// Records a use of a topic, which restarts its idle time.
    pub fn mark_used(&mut self, slot: TopicSlot, now: u64) {
        if let Some(topic) = self.topics.get_mut(slot.index()) {
            topic.used_at = now;
        }
    }

    /// Evicts the idle topics that have been unused for `max_idle_ms`. This needs no timer, because keeping a topic for longer
    /// costs nothing until the next Metadata request.
    pub fn evict_idle_topics(&mut self, now: u64, max_idle_ms: u64, state: &mut dyn ClientTopicState) {
        if now < self.next_expiry_at {
            return;
        }
        self.next_expiry_at = now + max_idle_ms;
        for slot in self.slots() {
            let Some(used_at) = self.used_at(slot) else { continue };
            let expires_at = used_at + max_idle_ms;
            if expires_at > now {
                self.next_expiry_at = self.next_expiry_at.min(expires_at);
            } else if state.is_idle(self, slot) {
                self.evict(slot, state);
            } else {
                self.mark_used(slot, now);
            }
        }
    }

    /// Finds or adds a topic. If the table is full, evicts the least recently used idle topic.
    pub fn add_topic_evicting_idle(
        &mut self,
        name: &str,
        state: &mut dyn ClientTopicState,
    ) -> Result<TopicSlot, Error> {
        loop {
            match self.find_or_add_topic(name, PartitionScope::All) {
                Err(error @ Error::TooSmall { .. }) => {
                    let oldest = self.least_recently_used(&|slot| state.is_idle(self, slot)).ok_or(error)?;
                    self.evict(oldest, state);
                }
                result => return result,
            }
        }
    }

    /// Finds or adds a partition. If the table is full, evicts the least recently used idle topic.
    pub fn add_partition_evicting_idle(
        &mut self,
        topic: TopicSlot,
        index: i32,
        state: &mut dyn ClientTopicState,
    ) -> Result<PartitionSlot, Error> {
        loop {
            match self.add_partition(topic, index) {
                Err(error @ Error::TooSmall { .. }) => {
                    let freed_slots = self.evict_other_topic(topic, state);
                    if freed_slots == 0 {
                        return Err(error);
                    }
                }
                result => return result,
            }
        }
    }

    /// Evicts idle topics if the partitions of `topic` did not all fit into the cache at the latest refresh. Returns whether
    /// any slots were freed, in which case another refresh may succeed.
    pub fn make_room_for_partitions(&mut self, topic: TopicSlot, state: &mut dyn ClientTopicState) -> bool {
        let Some(Error::TooSmall { resource: Resource::Partitions, needed }) = self.error(topic) else { return false };
        let mut freed = 0;
        while freed + self.partition_capacity() < needed {
            match self.evict_other_topic(topic, state) {
                0 => break,
                count => freed += count,
            }
        }
        if freed > 0 {
            self.clear_error(topic);
        }
        freed > 0
    }

    /// Evicts the least recently used idle topic that has partition slots, but never `topic` itself. Returns the number of
    /// partition slots freed.
    fn evict_other_topic(&mut self, topic: TopicSlot, state: &mut dyn ClientTopicState) -> usize {
        let can_evict = |slot| slot != topic && self.has_partitions(slot) && state.is_idle(self, slot);
        let Some(oldest) = self.least_recently_used(&can_evict) else { return 0 };
        let count = self.partitions_of(oldest).count();
        self.evict(oldest, state);
        count
    }

    /// The uptime of a topic's latest use, unless the topic is retired.
    fn used_at(&self, slot: TopicSlot) -> Option<u64> {
        self.topic(slot).filter(|topic| !topic.is_retired).map(|topic| topic.used_at)
    }

    fn least_recently_used(&self, can_evict: &dyn Fn(TopicSlot) -> bool) -> Option<TopicSlot> {
        let mut found = None;
        let mut earliest = u64::MAX;
        for slot in self.slots() {
            let Some(used_at) = self.used_at(slot) else { continue };
            if used_at < earliest && can_evict(slot) {
                found = Some(slot);
                earliest = used_at;
            }
        }
        found
    }

    /// Retires a topic, and frees the slots of its partitions. If the topic is added again, it starts without metadata.
    fn evict(&mut self, slot: TopicSlot, state: &mut dyn ClientTopicState) {
        debug!("forgetting the idle topic {}", self.name(slot));
        while let Some(partition) = self.any_partition_of(slot) {
            self.remove_partition(partition);
            state.on_partition_evicted(partition);
        }
        self.retire_if_unused(slot, PartitionScope::Selected);
        if let Some(topic) = self.edit_topic(slot) {
            topic.scope = PartitionScope::All;
        }
    }
}
