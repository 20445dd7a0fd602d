//! Chooses the partitions of a request, and groups them by topic on the stack.

use crate::cluster::{Partition, Topics};
use crate::platform::SIZES;
use crate::slot::{PartitionSlot, Slot, TopicSlot, slots_from};
use kafka_view::Uuid;

/// The most partitions in one request.
pub(crate) const MAX_PARTITIONS: usize = SIZES.partitions_per_request;

/// An upper bound for the bytes of a topic, without its name and partitions.
const TOPIC_LEN: usize = 20;

pub(crate) struct Selection {
    slots: [PartitionSlot; MAX_PARTITIONS],
    len: usize,
    is_partial: bool,
    has_topic_ids: bool,
}

impl Selection {
    /// Goes around the table from slot `first`, and takes partitions while they fit into `budget` bytes, but at least one.
    /// `cost` returns the bytes of a partition, or 0 to leave it out.
    pub fn new(
        topics: &Topics<'_>,
        first: PartitionSlot,
        budget: usize,
        cost: &dyn Fn(PartitionSlot) -> usize,
    ) -> Self {
        Self::among(topics, slots_from(first.index(), topics.partition_len()), budget, cost)
    }

    /// Like `new`, for the `candidates` only.
    pub fn among(
        topics: &Topics<'_>,
        candidates: impl Iterator<Item = PartitionSlot>,
        budget: usize,
        cost: &dyn Fn(PartitionSlot) -> usize,
    ) -> Self {
        let mut selection =
            Selection { slots: [PartitionSlot::FIRST; MAX_PARTITIONS], len: 0, is_partial: false, has_topic_ids: true };
        let (mut topic, mut used) = (None, 0);
        for slot in candidates {
            let Some((partition, bytes @ 1..)) = topics.partition(slot).map(|found| (found, cost(slot))) else {
                continue;
            };
            used += bytes;
            if topic.replace(partition.topic) != Some(partition.topic) {
                used += TOPIC_LEN + topics.name(partition.topic).len();
            }
            let Some(place) = selection.slots.get_mut(selection.len).filter(|_| used <= budget || selection.len == 0)
            else {
                selection.is_partial = true;
                break;
            };
            (*place, selection.len) = (slot, selection.len + 1);
            selection.has_topic_ids &= topics.id(partition.topic) != Uuid::ZERO;
        }
        selection
    }

    pub fn slots(&self) -> &[PartitionSlot] {
        self.slots.get(..self.len).unwrap_or_default()
    }

    /// Whether a partition has to wait for another request.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Whether the request can address its topics by ID, so that the broker refuses it for a recreated one.
    pub fn has_topic_ids(&self) -> bool {
        self.has_topic_ids
    }

    /// Room for the partitions or the topics of a request.
    #[inline(never)]
    pub fn room<T: Copy + Default>() -> [T; MAX_PARTITIONS] {
        [T::default(); MAX_PARTITIONS]
    }

    /// Builds the topics of a request. `partition` fills in each partition, and `topic` each run of one topic.
    pub fn group<'p, 't, P, T>(
        &self,
        topics: &Topics<'_>,
        (partition_room, topic_room): (&'p mut [P; MAX_PARTITIONS], &'t mut [T; MAX_PARTITIONS]),
        mut partition: impl FnMut(&mut P, PartitionSlot, &Partition),
        mut topic: impl FnMut(&mut T, TopicSlot, &'p [P]),
    ) -> &'t [T] {
        for (entry, slot) in partition_room.iter_mut().zip(self.slots()) {
            partition(entry, *slot, &topics[*slot]);
        }
        let (partitions, mut start, mut count): (&'p [P], _, _) = (partition_room, 0, 0);
        for entry in topic_room.iter_mut() {
            let Some(rest @ [first, ..]) = self.slots().get(start..) else { break };
            let slot = topics[*first].topic;
            let end = start + rest.iter().take_while(|other| topics[**other].topic == slot).count();
            topic(entry, slot, partitions.get(start..end).unwrap_or_default());
            (start, count) = (end, count + 1);
        }
        topic_room.get(..count).unwrap_or_default()
    }

    /// Like `group`, for a request that lists each partition as a topic of its own.
    pub fn singly<'p, 't, P, T>(
        &self,
        (partition_room, topic_room): (&'p mut [P; MAX_PARTITIONS], &'t mut [T; MAX_PARTITIONS]),
        mut partition: impl FnMut(&mut P, PartitionSlot),
        mut topic: impl FnMut(&mut T, PartitionSlot, &'p [P]),
    ) -> &'t [T] {
        for ((slot, entry), outer) in self.slots().iter().zip(partition_room).zip(topic_room.iter_mut()) {
            partition(entry, *slot);
            topic(outer, *slot, core::slice::from_ref(entry));
        }
        topic_room.get(..self.len).unwrap_or_default()
    }
}

/// A limit as a request states it.
pub(crate) fn signed(limit: impl TryInto<i32>) -> i32 {
    limit.try_into().unwrap_or(i32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Coverage, with_brokers};
    use std::{format, string::String, vec::Vec};

    /// The runs of a request, if the partitions a-0, a-1, b-2 and a-3 cost 10 bytes each.
    fn runs(first: usize, budget: usize) -> (Vec<String>, bool) {
        with_brokers(|brokers| {
            let topics = &mut brokers.topics;
            for (name, index) in ["a", "a", "b", "a"].into_iter().zip(0..) {
                let topic = topics.add(name, Coverage::Chosen).unwrap();
                topics.add_partition(topic, index).unwrap();
            }
            let selection = Selection::new(topics, Slot::at(first), budget, &|_| 10);
            let (mut indexes, mut runs) = (Selection::room::<i32>(), Selection::room::<(&str, &[i32])>());
            let runs = selection.group(
                topics,
                (&mut indexes, &mut runs),
                |entry, _, found| *entry = found.index,
                |entry, topic, run| *entry = (topics.name(topic), run),
            );
            (runs.iter().map(|(name, run)| format!("{name}{run:?}")).collect(), selection.is_partial())
        })
    }

    #[test]
    fn a_request_goes_around_the_table_until_its_budget_is_used() {
        assert_eq!(runs(2, 1000), (["b[2]", "a[3, 0, 1]"].map(String::from).into(), false));
        assert_eq!(runs(0, 72), (["a[0, 1]", "b[2]"].map(String::from).into(), true));
        assert_eq!(runs(1, 0), (["a[1]"].map(String::from).into(), true));
    }
}
