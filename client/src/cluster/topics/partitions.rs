//! Adds, finds and removes the partitions of the metadata cache.
//!
//! The partitions of all topics share one list. A removed partition leaves a vacant slot, which the next new partition reuses.

use super::{NO_LEADER, NO_LEADER_EPOCH, PartitionInfo, PartitionScope, TopicCache};
use crate::cluster::lookup::RowLookup;
use crate::error::{Error, Invalid, Resource};
use crate::slot::{PartitionSlot, Slot, TopicSlot, slots};
use core::fmt;
use core::hash::Hash;
use core::ops::Index;

impl<'m> TopicCache<'m> {
    /// The number of partition slots that have ever been used.
    pub fn partition_slot_count(&self) -> usize {
        self.partitions.len()
    }

    pub fn partition_capacity(&self) -> usize {
        self.partitions.capacity()
    }

    /// All partition slots that have ever been used, including vacant ones.
    pub fn partition_slots(&self) -> impl Iterator<Item = PartitionSlot> + use<> {
        slots(self.partition_slot_count())
    }

    /// The partition in a slot, unless the slot is vacant.
    #[inline]
    pub fn partition(&self, slot: PartitionSlot) -> Option<&PartitionInfo> {
        self.partitions.get(slot.index())?.as_ref()
    }

    /// The partitions of all topics, in the order of their slots.
    pub fn partitions(&self) -> impl Iterator<Item = (PartitionSlot, &PartitionInfo)> {
        self.partitions.iter().enumerate().filter_map(|(row, partition)| Some((Slot::at(row), partition.as_ref()?)))
    }

    /// The partitions of a topic, in no particular order. If the cache is on the heap, an index avoids scanning the other
    /// topics' partitions.
    pub fn partitions_of(&self, topic: TopicSlot) -> impl Iterator<Item = (PartitionSlot, &PartitionInfo)> {
        self.partitions_with_key(&self.partitions_by_topic, Some(topic), move |partition| partition.topic == topic)
    }

    /// Like `partitions_of`, for the partitions that a broker leads. Node -1 selects the partitions without a leader.
    pub fn partitions_led_by(&self, node: i32) -> impl Iterator<Item = (PartitionSlot, &PartitionInfo)> {
        self.partitions_with_key(&self.partitions_by_leader, node, move |partition| partition.leader == node)
    }

    fn partitions_with_key<'a, K: Hash>(
        &'a self,
        lookup: &'a RowLookup<'m, K>,
        key: K,
        has_key: impl Fn(&PartitionInfo) -> bool,
    ) -> impl Iterator<Item = (PartitionSlot, &'a PartitionInfo)> {
        lookup.candidate_rows(&key, self.partition_slot_count()).filter_map(move |row| {
            let slot = Slot::at(row);
            let partition = self.partition(slot)?;
            has_key(partition).then_some((slot, partition))
        })
    }

    /// The slot of any one partition of a topic.
    pub(super) fn any_partition_of(&self, topic: TopicSlot) -> Option<PartitionSlot> {
        self.partitions_of(topic).next().map(|(slot, _)| slot)
    }

    /// Whether any partition of a topic has a slot.
    pub(super) fn has_partitions(&self, topic: TopicSlot) -> bool {
        self.any_partition_of(topic).is_some()
    }

    /// Whether a broker leads any of the partitions.
    pub(in crate::cluster) fn leads_any_partition(&self, node: i32) -> bool {
        self.partitions_led_by(node).next().is_some()
    }

    /// The name of a partition, for logs.
    pub fn partition_name(&self, slot: PartitionSlot) -> PartitionName<'_> {
        let partition = &self[slot];
        PartitionName { topic: self.name(partition.topic), index: partition.index }
    }

    pub fn find_partition(&self, topic: TopicSlot, index: i32) -> Option<PartitionSlot> {
        // The partitions of a topic usually have consecutive slots.
        let likely_slot = Slot::at(self.topic(topic)?.first_partition_row.wrapping_add(index as usize));
        if self.partition(likely_slot).is_some_and(|partition| partition.has_topic_and_index(topic, index)) {
            Some(likely_slot)
        } else {
            self.find_partition_in_index(topic, index)
        }
    }

    #[inline(never)]
    fn find_partition_in_index(&self, topic: TopicSlot, index: i32) -> Option<PartitionSlot> {
        let has_key =
            |row: &Option<PartitionInfo>| row.is_some_and(|partition| partition.has_topic_and_index(topic, index));
        self.partitions_by_index.find_row(&(topic, index), &self.partitions, has_key).map(Slot::at)
    }

    /// Finds or adds a partition.
    pub fn add_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        match self.find_partition(topic, index) {
            Some(slot) => Ok(slot),
            None => self.insert_partition(topic, index),
        }
    }

    /// Stores a new partition in a vacant slot, or else in a new slot.
    #[cold]
    fn insert_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        if index < 0 {
            return Err(Invalid::Partition.into());
        }
        let vacant_row = self.partitions_by_topic.find_row(&None, &self.partitions, Option::is_none);
        let row = vacant_row.unwrap_or(self.partition_slot_count());
        if vacant_row.is_none() {
            self.partitions.push(None).map_err(|_| Resource::Partitions.too_small_error(row + 1))?;
        }
        self.replace_partition(Slot::at(row), topic, index);
        if index == 0 {
            if let Some(topic) = self.edit_topic(topic) {
                topic.first_partition_row = row;
            }
        }
        Ok(Slot::at(row))
    }

    /// Gives a slot to a new partition, in place of any partition that has the slot.
    pub fn replace_partition(&mut self, slot: PartitionSlot, topic: TopicSlot, index: i32) {
        debug_assert!(index >= 0 && self.find_partition(topic, index).is_none(), "the partition should be new");
        let row = slot.index();
        let Some(entry) = self.partitions.get_mut(row) else { return };
        if entry.is_none() {
            self.occupied_partition_slots += 1;
        }
        *entry = Some(PartitionInfo::new(topic, index));
        self.bump_revision();
        self.partitions_by_index.set_key(row, &(topic, index));
        self.partitions_by_topic.set_key(row, &Some(topic));
        self.partitions_by_leader.set_key(row, &NO_LEADER);
    }

    /// Frees the slot of a partition, and switches its topic to `PartitionScope::Selected`, so that later metadata does not add
    /// the partition again.
    pub fn remove_partition(&mut self, slot: PartitionSlot) {
        let row = slot.index();
        let Some(removed) = self.partitions.get_mut(row).and_then(Option::take) else { return };
        self.occupied_partition_slots -= 1;
        if let Some(topic) = self.edit_topic(removed.topic) {
            topic.scope = PartitionScope::Selected;
        }
        self.partitions_by_index.remove_key(row);
        self.partitions_by_topic.set_key(row, &None);
        self.partitions_by_leader.remove_key(row);
    }
}

/// The partition in a slot that is not vacant.
impl Index<PartitionSlot> for TopicCache<'_> {
    type Output = PartitionInfo;

    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
    fn index(&self, slot: PartitionSlot) -> &PartitionInfo {
        debug_assert!(self.partition(slot).is_some(), "partition slot {slot:?} is not in use");
        self.partition(slot).unwrap_or(const { &PartitionInfo::new(TopicSlot::FIRST, -1) })
    }
}

impl PartitionInfo {
    const fn new(topic: TopicSlot, index: i32) -> Self {
        PartitionInfo { topic, index, leader: NO_LEADER, leader_epoch: NO_LEADER_EPOCH }
    }

    fn has_topic_and_index(&self, topic: TopicSlot, index: i32) -> bool {
        self.topic == topic && self.index == index
    }
}

/// Formats a partition as Kafka does, such as `orders-3`.
pub(crate) struct PartitionName<'a> {
    topic: &'a str,
    index: i32,
}

impl fmt::Display for PartitionName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for PartitionName<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=str}-{=i32}", self.topic, self.index);
    }
}
