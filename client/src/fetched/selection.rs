//! Chooses the partitions of a request, and groups them by topic on the stack.

use crate::cluster::{Partition, Topics};
use crate::config::IS_HOST;
use kafka_view::Uuid;

/// The most partitions in one request.
pub(crate) const MAX_PARTITIONS: usize = if IS_HOST { 128 } else { 4 };

/// An upper bound for the bytes of a topic, without its name and partitions.
const TOPIC_LEN: usize = 20;

/// Slots of partitions.
pub(crate) struct Selection {
    slots: [usize; MAX_PARTITIONS],
    len: usize,
    /// Whether a partition has to wait for another request.
    pub is_partial: bool,
    /// Whether the request can address its topics by ID, so that the broker refuses it for a recreated one.
    pub has_topic_ids: bool,
}

impl Selection {
    /// Goes around the table from slot `first`, and takes partitions while they fit into `budget` bytes, but at least one.
    /// `cost` returns the bytes of a partition, or 0 to leave it out.
    #[inline(never)]
    pub fn new(topics: &Topics<'_>, first: usize, budget: usize, cost: &dyn Fn(usize, &Partition) -> usize) -> Self {
        let mut selection = Selection { slots: [0; MAX_PARTITIONS], len: 0, is_partial: false, has_topic_ids: true };
        let (partitions, mut topic, mut used) = (topics.partitions(), usize::MAX, 0);
        for turn in 0..partitions.len() {
            let slot = (first + turn).checked_rem(partitions.len()).unwrap_or(0);
            let Some((partition, bytes @ 1..)) = partitions.get(slot).map(|found| (found, cost(slot, found))) else {
                continue;
            };
            used += bytes;
            if core::mem::replace(&mut topic, partition.topic) != partition.topic {
                used += TOPIC_LEN + topics.name(topic).len();
            }
            let Some(place) = selection.slots.get_mut(selection.len).filter(|_| used <= budget || selection.len == 0)
            else {
                selection.is_partial = true;
                break;
            };
            (*place, selection.len) = (slot, selection.len + 1);
            selection.has_topic_ids &= topics.id(topic) != Uuid::ZERO;
        }
        selection
    }

    pub fn slots(&self) -> &[usize] {
        self.slots.get(..self.len).unwrap_or_default()
    }

    /// Room for the partitions or the topics of a request.
    pub fn room<T: Copy + Default>() -> [T; MAX_PARTITIONS] {
        [T::default(); MAX_PARTITIONS]
    }

    /// Builds the topics of a request. `partition` fills in each partition, and `topic` each run of one topic. Both get the
    /// slot and the metadata of a partition.
    #[inline]
    pub fn group<'p, 't, P, T>(
        &self,
        topics: &Topics<'_>,
        (mut partition_room, topic_room): (&'p mut [P], &'t mut [T]),
        mut partition: impl FnMut(&mut P, usize, &Partition) -> Option<()>,
        mut topic: impl FnMut(&mut T, usize, &Partition, &'p [P]) -> Option<()>,
    ) -> Option<&'t [T]> {
        let (mut slots, mut run_len, mut count) = (self.slots(), 0, 0);
        while let Some((&slot, rest)) = slots.split_first() {
            let found = topics.partitions().get(slot)?;
            partition(partition_room.get_mut(run_len)?, slot, found)?;
            (slots, run_len) = (rest, run_len + 1);
            if rest.first().and_then(|next| topics.partitions().get(*next)).is_none_or(|next| next.topic != found.topic)
            {
                let (run, free) = partition_room.split_at_mut_checked(run_len)?;
                topic(topic_room.get_mut(count)?, slot, found, run)?;
                (partition_room, run_len, count) = (free, 0, count + 1);
            }
        }
        topic_room.get(..count)
    }
}

/// A limit as a request states it.
pub(crate) fn signed(limit: impl TryInto<i32>) -> i32 {
    limit.try_into().unwrap_or(i32::MAX)
}
