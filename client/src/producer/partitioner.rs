//! Chooses partitions, also for the records that were accepted before their topic's metadata.

use super::batch::Batch;
use super::partitions::Partitions;
use super::pool::{Pool, Queue};
use super::sticky::Sticky;
use crate::bytes::copy;
use crate::cluster::{Brokers, Coverage, Topics};
use crate::error::{Error, Invalid};
use crate::slot::{BlockSlot, PartitionSlot, Table, TopicSlot};
use core::ops::ControlFlow::{self, Break, Continue};
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};

const NO_SUCH_PARTITION: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

pub(super) struct Partitioner<'m> {
    topics: Table<'m, TopicSlot, Topic>,
}

#[derive(Clone, Copy)]
pub(super) struct Topic {
    /// Batches that wait for the topic's metadata.
    unassigned: Queue,
    sticky: Sticky,
}

impl Topic {
    pub const NEW: Self = Topic { unassigned: Queue::EMPTY, sticky: Sticky::NONE };
}

/// Where a record goes.
#[derive(Clone, Copy)]
pub(super) struct Destination {
    pub topic: TopicSlot,
    pub partition: Option<i32>,
    /// The partition's slot, unless the record has to wait for metadata.
    pub slot: Option<PartitionSlot>,
}

impl<'m> Partitioner<'m> {
    pub fn new(topics: Table<'m, TopicSlot, Topic>) -> Self {
        Partitioner { topics }
    }

    /// The batches that wait for a topic's metadata.
    pub fn unassigned(&mut self, topic: TopicSlot) -> &mut Queue {
        &mut self.topics[topic].unassigned
    }

    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn destination(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &Partitions<'_>,
        name: &str,
        partition: Option<i32>,
        key: Option<&[u8]>,
    ) -> Result<Destination, Error> {
        if partition.is_some_and(i32::is_negative) {
            return Err(Invalid::Partition.into());
        }
        let topic = brokers.topics.add(name, Coverage::Whole)?;
        let (count, state) = (brokers.topics.partition_count(topic), &mut self.topics[topic]);
        if count == 0 {
            return Ok(Destination { topic, partition, slot: None });
        }
        // The record must not overtake those that waited for the metadata.
        if !state.unassigned.is_empty() {
            return Err(Error::Full);
        }
        let partition = partition.or_else(|| match key {
            Some(key) => partition_for_key(key, count),
            None => state.sticky.current(count).or_else(|| state.sticky.advance(brokers, partitions, topic)),
        });
        Ok(Destination { topic, partition, slot: slot_for(&mut brokers.topics, topic, partition, count).transpose()? })
    }

    /// Moves a topic's records without a key to another partition.
    pub fn move_on(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) -> Destination {
        let partition = self.topics[topic].sticky.advance(brokers, partitions, topic);
        Destination { topic, partition, slot: partition.and_then(|index| brokers.topics.find_partition(topic, index)) }
    }

    pub fn leave_unhealthy_partitions(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>) {
        for topic in brokers.topics.slots() {
            self.topics[topic].sticky.leave_if_unhealthy(brokers, partitions, topic);
        }
    }

    /// The unassigned batch that a record may join. It may only pass batches that are certainly for other partitions.
    pub fn joinable(&self, pool: &Pool<'_>, to: Destination) -> Option<BlockSlot> {
        let mut found = None;
        for (slot, block) in pool.iter(self.topics[to.topic].unassigned.first()) {
            if block.partition == to.partition {
                found = Some(slot);
            } else if block.partition.is_none() || to.partition.is_none() {
                found = None;
            }
        }
        found
    }

    /// Moves unassigned batches to their partitions, or refuses them.
    #[inline(never)]
    pub fn assign(&mut self, brokers: &mut Brokers<'_>, partitions: &mut Partitions<'_>) {
        let is_current = !brokers.is_refreshing();
        for topic in brokers.topics.slots() {
            let state = &mut self.topics[topic];
            while state.assign_first(brokers, partitions, topic, is_current).is_continue() {}
            if state.unassigned.is_empty() {
                brokers.topics.retire_if_unknown(topic);
            }
        }
    }
}

impl Topic {
    /// Moves the records of one partition. `is_current` says that no newer metadata is on its way.
    fn assign_first(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        topic: TopicSlot,
        is_current: bool,
    ) -> ControlFlow<()> {
        let Some(first) = self.unassigned.first().filter(|first| partitions.pool[*first].is_queued()) else {
            return Break(());
        };
        let (count, (block, memory)) = (brokers.topics.partition_count(topic), partitions.pool.with_memory(first));
        if block.take_pause() {
            brokers.refresh(); // the same metadata would refuse it again
            brokers.context.wake();
            return Break(());
        }
        let is_mixed = block.partition.is_none() && block.batch.can_split();
        let partition = block.partition.or_else(|| partition_for_key(block.batch.first(memory).key()?, count));
        let partition = partition.or_else(|| self.sticky.advance(brokers, partitions, topic));
        let Some(slot) = slot_for(&mut brokers.topics, topic, partition, count) else {
            let error = brokers.topics.error(topic).or((count > 0).then_some(NO_SUCH_PARTITION));
            return wait_or_refuse(brokers, partitions, topic, first, error, is_current);
        };
        let pool = &mut partitions.pool;
        let moved = match is_mixed {
            _ if slot.is_err() && !is_current => None,
            true => extract(pool, first, partition, count, slot.is_ok()),
            false => Some(first),
        };
        let Some(moved) = moved else { return wait_or_refuse(brokers, partitions, topic, first, None, false) };
        if moved == first || pool[first].batch.front.count == 0 {
            pool.pop(&mut self.unassigned);
            if moved != first {
                pool.free(first);
            }
        }
        pool[moved].partition = partition;
        match slot {
            Ok(slot) => partitions.push(slot, moved),
            Err(error) => {
                pool.push_front(&mut self.unassigned, moved);
                refuse(brokers, pool, topic, moved, error);
            }
        }
        Continue(())
    }
}

/// Finds or takes the slot of a partition, if it is among the topic's `count`.
#[inline]
fn slot_for(
    topics: &mut Topics<'_>,
    topic: TopicSlot,
    partition: Option<i32>,
    count: usize,
) -> Option<Result<PartitionSlot, Error>> {
    partition.filter(|index| (*index as usize) < count).map(|index| topics.add_partition(topic, index))
}

/// Moves the records of one partition, and optionally those without a key, into a new batch.
fn extract(
    pool: &mut Pool<'_>,
    from: BlockSlot,
    partition: Option<i32>,
    count: usize,
    with_keyless: bool,
) -> Option<BlockSlot> {
    let (to, mut rest) = (pool.allocate(1, 0).ok()?, pool[from].batch);
    // With the same base timestamp, no record grows, so all fit.
    let mut moved = Batch::new(rest.base_timestamp);
    let [source, target] = pool.pair([pool.range(from), pool.range(to)]);
    // The first record always moves, so the new batch is not empty.
    let with_keyless = with_keyless || rest.first(source).key().is_none();
    rest.retain(source, &mut |entry| {
        if entry.key().map_or(!with_keyless, |key| partition_for_key(key, count) != partition) {
            return true;
        }
        let place = moved.push(target, usize::MAX, entry.id, entry.timestamp, entry.content.len());
        place.map(|place| copy(place, entry.content)).is_none()
    });
    pool[from].batch = rest;
    pool[to] = pool[from].split_off(moved);
    Some(to)
}

/// Decides on a batch that has no partition yet. `error` is what the metadata says against it.
fn wait_or_refuse(
    brokers: &mut Brokers<'_>,
    partitions: &mut Partitions<'_>,
    topic: TopicSlot,
    block: BlockSlot,
    error: Option<Error>,
    is_current: bool,
) -> ControlFlow<()> {
    let topic_exists = brokers.topics.partition_count(topic) > 0;
    let is_final = is_current && error.is_some_and(|error| topic_exists || !error.is_retriable());
    // A missing topic may be on its way, but is more likely a typo than an outage.
    let patience_ms =
        if is_current && error.is_some() { partitions.config().client.request_timeout_ms } else { u32::MAX };
    if is_final || partitions.poll_expiry(&mut brokers.context, block, patience_ms).is_ready() {
        refuse(brokers, &mut partitions.pool, topic, block, error.unwrap_or(brokers.context.cause()));
    } else if is_current {
        brokers.refresh();
    }
    Break(())
}

fn refuse(brokers: &mut Brokers<'_>, pool: &mut Pool<'_>, topic: TopicSlot, block: BlockSlot, error: Error) {
    warn_if!(
        brokers.take_topic_warning(topic, error),
        "giving up a batch for {}: {}",
        brokers.topics.name(topic),
        error
    );
    pool.give_up(block, error);
    brokers.context.wake();
}
