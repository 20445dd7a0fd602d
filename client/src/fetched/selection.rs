//! Chooses the partitions that fit into one request, and builds the request's topics in arrays on the stack.

use crate::cluster::{PartitionInfo, TopicCache};
use crate::platform::SIZES;
use crate::slot::{PartitionSlot, Slot, TopicSlot, slots_wrapping_from};
use kafka_view::Uuid;

/// The most partitions in one request.
pub(crate) const MAX_PARTITIONS: usize = SIZES.partitions_per_request;

/// An upper bound for the bytes of a topic, without its name and partitions.
const TOPIC_LEN: usize = 20;

/// The partitions of one request, in the order in which the request lists them.
pub(crate) struct PartitionSelection {
    slots: [PartitionSlot; MAX_PARTITIONS],
    len: usize,
    is_partial: bool,
    has_topic_ids: bool,
}

impl PartitionSelection {
    /// Selects partitions in the order of their slots, starting at `first` and wrapping around.
    ///
    /// It stops at the first partition that exceeds `budget` bytes, but selects at least one. `partition_len` returns the
    /// bytes that a partition needs in the request, or 0 to leave the partition out.
    pub fn new(
        topics: &TopicCache<'_>,
        first: PartitionSlot,
        budget: usize,
        partition_len: &dyn Fn(PartitionSlot) -> usize,
    ) -> Self {
        Self::from_candidates(
            topics,
            slots_wrapping_from(first.index(), topics.partition_slot_count()),
            budget,
            partition_len,
        )
    }

    /// Like `new`, but considers only the `candidates`, in their order.
    pub fn from_candidates(
        topics: &TopicCache<'_>,
        candidates: impl Iterator<Item = PartitionSlot>,
        budget: usize,
        partition_len: &dyn Fn(PartitionSlot) -> usize,
    ) -> Self {
        let mut selection = PartitionSelection {
            slots: [PartitionSlot::FIRST; MAX_PARTITIONS],
            len: 0,
            is_partial: false,
            has_topic_ids: true,
        };
        let mut previous_topic = None;
        let mut request_len = 0;
        for slot in candidates {
            let Some(partition) = topics.partition(slot) else { continue };
            let len = partition_len(slot);
            if len == 0 {
                continue;
            }
            request_len += len;
            if previous_topic != Some(partition.topic) {
                previous_topic = Some(partition.topic);
                request_len += TOPIC_LEN + topics.name(partition.topic).len();
            }
            let is_within_budget = request_len <= budget || selection.len == 0;
            let Some(entry) = selection.slots.get_mut(selection.len).filter(|_| is_within_budget) else {
                selection.is_partial = true;
                break;
            };
            *entry = slot;
            selection.len += 1;
            selection.has_topic_ids &= topics.id(partition.topic) != Uuid::ZERO;
        }
        selection
    }

    pub fn slots(&self) -> &[PartitionSlot] {
        self.slots.get(..self.len).unwrap_or_default()
    }

    /// Whether any partition was left out for lack of room, and has to wait for another request.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Whether the request can address its topics by ID, so that the broker refuses it for a recreated topic.
    pub fn has_topic_ids(&self) -> bool {
        self.has_topic_ids
    }

    /// An array for the partition entries or the topic entries of a request.
    #[inline(never)]
    pub fn new_request_entry_array<T: Copy + Default>() -> [T; MAX_PARTITIONS] {
        [T::default(); MAX_PARTITIONS]
    }

    /// Builds the topic entries of a request in two arrays from [`new_request_entry_array`](Self::new_request_entry_array).
    ///
    /// Consecutive partitions of the same topic share a topic entry. `fill_topic` gets their partition entries.
    pub fn build_request_topics<'p, 't, P, T>(
        &self,
        topics: &TopicCache<'_>,
        partition_entries: &'p mut [P; MAX_PARTITIONS],
        topic_entries: &'t mut [T; MAX_PARTITIONS],
        mut fill_partition: impl FnMut(&mut P, PartitionSlot, &PartitionInfo),
        mut fill_topic: impl FnMut(&mut T, TopicSlot, &'p [P]),
    ) -> &'t [T] {
        for (entry, slot) in partition_entries.iter_mut().zip(self.slots()) {
            fill_partition(entry, *slot, &topics[*slot]);
        }
        let partition_entries: &'p [P] = partition_entries;
        let mut start = 0;
        let mut topic_count = 0;
        for entry in topic_entries.iter_mut() {
            let Some(rest @ [first, ..]) = self.slots().get(start..) else { break };
            let topic = topics[*first].topic;
            let end = start + rest.iter().take_while(|slot| topics[**slot].topic == topic).count();
            fill_topic(entry, topic, partition_entries.get(start..end).unwrap_or_default());
            start = end;
            topic_count += 1;
        }
        topic_entries.get(..topic_count).unwrap_or_default()
    }

    /// Like [`build_request_topics`](Self::build_request_topics), but gives each partition a topic entry of its own.
    pub fn build_topic_per_partition<'p, 't, P, T>(
        &self,
        partition_entries: &'p mut [P; MAX_PARTITIONS],
        topic_entries: &'t mut [T; MAX_PARTITIONS],
        mut fill_partition: impl FnMut(&mut P, PartitionSlot),
        mut fill_topic: impl FnMut(&mut T, PartitionSlot, &'p [P]),
    ) -> &'t [T] {
        for ((slot, partition), topic) in self.slots().iter().zip(partition_entries).zip(topic_entries.iter_mut()) {
            fill_partition(partition, *slot);
            fill_topic(topic, *slot, core::slice::from_ref(partition));
        }
        topic_entries.get(..self.len).unwrap_or_default()
    }
}

/// Converts a limit to the `i32` of a request, saturating at its maximum.
pub(crate) fn saturating_i32(limit: impl TryInto<i32>) -> i32 {
    limit.try_into().unwrap_or(i32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{PartitionScope, with_brokers};
    use std::{format, string::String, vec::Vec};

    /// The topic entries of a request and whether it is partial, if a-0, a-1, b-2 and a-3 need 10 bytes each.
    fn select(first: usize, budget: usize) -> (Vec<String>, bool) {
        with_brokers(|brokers| {
            let topics = &mut brokers.topics;
            for (name, index) in ["a", "a", "b", "a"].into_iter().zip(0..) {
                let topic = topics.find_or_add_topic(name, PartitionScope::Selected).unwrap();
                topics.add_partition(topic, index).unwrap();
            }
            let selection = PartitionSelection::new(topics, Slot::at(first), budget, &|_| 10);
            let mut indexes = PartitionSelection::new_request_entry_array::<i32>();
            let mut entries = PartitionSelection::new_request_entry_array::<(&str, &[i32])>();
            let entries = selection.build_request_topics(
                topics,
                &mut indexes,
                &mut entries,
                |entry, _, metadata| *entry = metadata.index,
                |entry, topic, indexes| *entry = (topics.name(topic), indexes),
            );
            (entries.iter().map(|(name, indexes)| format!("{name}{indexes:?}")).collect(), selection.is_partial())
        })
    }

    #[test]
    fn a_request_goes_around_the_table_until_its_budget_is_used() {
        assert_eq!(select(2, 1000), (["b[2]", "a[3, 0, 1]"].map(String::from).into(), false));
        assert_eq!(select(0, 72), (["a[0, 1]", "b[2]"].map(String::from).into(), true));
        assert_eq!(select(1, 0), (["a[1]"].map(String::from).into(), true));
    }
}
