//! Applies the topics and leaders of a Metadata response to the cache, and drops them when they are out of date.

use super::{NO_LEADER, NO_LEADER_EPOCH, PartitionScope, TopicCache};
use crate::error::{Error, Resource};
use crate::slot::{PartitionSlot, Slot, TopicSlot};
use kafka_view::{ApiKey, ErrorCode, Uuid};

impl TopicCache<'_> {
    /// Stores a topic's error code, ID and partition count. The leaders follow through [`set_leader`](Self::set_leader).
    pub(in crate::cluster) fn update_topic(&mut self, slot: TopicSlot, code: ErrorCode, id: Uuid, count: usize) {
        let result = if code.is_ok() {
            self.add_all_partitions(slot, count)
        } else {
            Err(Error::Broker(ApiKey::METADATA, code))
        };
        self.clear_stale_leaders(slot, code, id, count);

        let Some(topic) = self.edit_topic(slot) else { return };
        if result.is_ok() && topic.partition_count != count {
            info!("topic {} has {} partitions", topic.name.as_str(), count);
        }
        topic.error = result.err();
        if !code.is_ok() {
            return;
        }
        // If the partitions do not fit, the count becomes unknown. Keeping the old count would hide that the topic has new
        // partitions.
        topic.partition_count = if result.is_ok() { count } else { 0 };
        topic.id = id;
        if id == Uuid::ZERO {
            self.topics_by_id.remove_key(slot.index());
        } else {
            self.topics_by_id.set_key(slot.index(), &id);
        }
    }

    /// If the client wants all partitions of a topic, gives slots to all `count` of them. If they do not all fit, none is
    /// added, which is an error unless partial topics are allowed.
    fn add_all_partitions(&mut self, slot: TopicSlot, count: usize) -> Result<(), Error> {
        if self.topic(slot).is_none_or(|topic| topic.scope != PartitionScope::All) {
            return Ok(());
        }
        let slots_of_other_topics = self.occupied_partition_slots - self.partitions_of(slot).count();
        let needed = slots_of_other_topics.saturating_add(count);
        if let Err(error) = Resource::Partitions.check_capacity(self.partition_capacity(), needed) {
            if !self.allows_partial_topics {
                return Err(error);
            }
            if self.partition_count(slot) != count {
                warn!("topic {}: {}; records without a key may all go to one partition", self.name(slot), error);
            }
            return Ok(());
        }
        for index in 0..i32::try_from(count).unwrap_or(0) {
            self.add_partition(slot, index)?;
        }
        Ok(())
    }

    /// Clears the leaders of partitions that no longer exist, and the leader epochs of a topic that may have been recreated.
    fn clear_stale_leaders(&mut self, slot: TopicSlot, code: ErrorCode, id: Uuid, count: usize) {
        let is_count_valid = matches!(code, ErrorCode::NONE | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        // A recreated topic starts at leader epoch 0, and only an unchanged ID shows that the topic is the same.
        let may_be_recreated = code.is_ok() && (self.id(slot) != id || id == Uuid::ZERO);
        for row in self.partitions_by_topic.candidate_rows(&Some(slot), self.partitions.len()) {
            let Some(Some(partition)) = self.partitions.get_mut(row) else { continue };
            if partition.topic != slot {
                continue;
            }
            if is_count_valid && partition.index as usize >= count {
                partition.leader = NO_LEADER;
                self.partitions_by_leader.set_key(row, &NO_LEADER);
            }
            if may_be_recreated {
                partition.leader_epoch = NO_LEADER_EPOCH;
            }
        }
    }

    pub(in crate::cluster) fn set_leader(&mut self, slot: PartitionSlot, leader: i32, epoch: i32) {
        self.bump_revision();
        if leader >= 0 && self[slot].leader != leader {
            info!("broker {} leads {} in epoch {}", leader, self.partition_name(slot), epoch);
        }
        if let Some(Some(partition)) = self.partitions.get_mut(slot.index()) {
            partition.leader = leader;
            partition.leader_epoch = epoch;
            self.partitions_by_leader.set_key(slot.index(), &leader);
        }
    }

    pub(in crate::cluster) fn clear_partition_counts(&mut self) {
        self.bump_revision();
        for topic in self.topics.iter_mut() {
            topic.partition_count = 0;
        }
    }

    pub(in crate::cluster) fn clear_leaders(&mut self) {
        self.bump_revision();
        for (row, partition) in self.partitions.iter_mut().enumerate() {
            if let Some(partition) = partition {
                partition.leader = NO_LEADER;
                partition.leader_epoch = NO_LEADER_EPOCH;
                self.partitions_by_leader.set_key(row, &NO_LEADER);
            }
        }
    }
}
