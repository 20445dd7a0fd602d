//! Chooses a record's partition and batch, also for the records that were accepted before their topic's metadata.

use super::batch::{Batch, Head, OVERHEAD, Sieve};
use super::block::Block;
use super::identity::Identity;
use super::partitions::{Origin, Partitions};
use super::pool::{Pool, Queue};
use super::sequencer::Sequencer;
use super::sticky::Sticky;
use crate::bytes::shift;
use crate::cluster::{Brokers, Coverage, TopicState, Topics};
use crate::error::{Error, Invalid};
use crate::slot::{BlockSlot, PartitionSlot, Table, TopicSlot};
use core::ops::ControlFlow::{self, Break, Continue};
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};

pub(super) const NO_SUCH_PARTITION: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

pub(super) struct Partitioner<'m> {
    topics: Table<'m, TopicSlot, Topic>,
    /// Whether a topic may have unassigned batches, or be one to retire.
    is_waiting: bool,
    /// Whether the sequence numbers of a partition have been forgotten, and the `Identity` does not know yet.
    has_forgotten: bool,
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
    /// Whether any other partition would do as well.
    is_sticky: bool,
}

impl<'m> Partitioner<'m> {
    pub fn new(topics: Table<'m, TopicSlot, Topic>) -> Self {
        Partitioner { topics, is_waiting: false, has_forgotten: false }
    }

    /// The batches that wait for a topic's metadata.
    pub fn unassigned(&mut self, topic: TopicSlot) -> &mut Queue {
        &mut self.topics[topic].unassigned
    }

    /// The topics that may have unassigned batches.
    pub fn waiting(&self, brokers: &Brokers<'_>) -> impl Iterator<Item = TopicSlot> + use<> {
        crate::slot::slots(if !self.is_waiting { 0 } else { brokers.topics.len() })
    }

    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn destination(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        name: &str,
        partition: Option<i32>,
        key: Option<&[u8]>,
    ) -> Result<Destination, Error> {
        if partition.is_some_and(i32::is_negative) {
            return Err(Invalid::Partition.into());
        }
        let topic = match brokers.topics.add(name, Coverage::Whole) {
            Ok(topic) => topic,
            Err(_) => brokers.topics.add_evicting(name, &mut self.queues(partitions))?,
        };
        // The record must not overtake those that waited for the metadata.
        if brokers.topics.partition_count(topic) > 0 && !self.topics[topic].unassigned.is_empty() {
            return Err(Error::Full);
        }
        let to = self.choose(brokers, partitions, topic, partition, key);
        self.find_slot(brokers, partitions, to)
    }

    #[cfg_attr(target_pointer_width = "64", inline(always))]
    #[cfg_attr(target_os = "none", inline(never))]
    fn choose(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &Partitions<'_>,
        topic: TopicSlot,
        partition: Option<i32>,
        key: Option<&[u8]>,
    ) -> Destination {
        let (count, is_sticky) = (brokers.topics.partition_count(topic), partition.is_none() && key.is_none());
        let partition = partition.or_else(|| match key {
            _ if count == 0 => None,
            Some(key) => partition_for_key(key, count),
            None => self.topics[topic].sticky.choose(brokers, partitions, topic),
        });
        Destination { topic, partition, slot: None, is_sticky }
    }

    /// Adds the slot of the chosen partition, if the metadata has that partition.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    fn find_slot(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        to: Destination,
    ) -> Result<Destination, Error> {
        let topics = &mut brokers.topics;
        let Some(index) = to.partition.filter(|index| (*index as usize) < topics.partition_count(to.topic)) else {
            self.is_waiting = true;
            return Ok(to);
        };
        let slot = match topics.find_partition(to.topic, index) {
            Some(slot) => slot,
            None => topics.add_partition_evicting(to.topic, index, &mut self.queues(partitions))?,
        };
        Ok(Destination { slot: Some(slot), ..to })
    }

    /// Moves on to the best partition for records without a key.
    pub fn next_keyless(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &Partitions<'_>,
        topic: TopicSlot,
    ) -> Option<i32> {
        self.topics[topic].sticky.advance(brokers, partitions, topic)
    }

    /// The open batch that a record may join, and the limit of its size.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn joinable(&self, partitions: &Partitions<'_>, to: Destination) -> Option<(BlockSlot, usize)> {
        let block = match to.slot {
            Some(slot) => partitions.sequencers[slot].queue.last()?,
            None => self.joinable_unassigned(&partitions.pool, to)?,
        };
        partitions.pool[block].is_open().then_some((block, partitions.batch_limit(to.slot)))
    }

    /// A record may only pass batches that are certainly for other partitions.
    fn joinable_unassigned(&self, pool: &Pool<'_>, to: Destination) -> Option<BlockSlot> {
        let mut found = None;
        for (slot, block) in pool.iter(self.topics[to.topic].unassigned.first()) {
            if block.partition() == to.partition {
                found = Some(slot);
            } else if block.partition().is_none() || to.partition.is_none() {
                found = None;
            }
        }
        found
    }

    /// Returns a batch with room for a record: the open one, if need be a larger one, or else a new one. The room may
    /// be in the batch's overflow, unless the record is being sorted.
    #[inline(never)]
    pub fn make_room(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        mut to: Destination,
        head: &Head,
        origin: &Origin,
    ) -> Result<BlockSlot, Error> {
        loop {
            if let Some((block, limit)) = self.joinable(partitions, to) {
                if partitions.extend(brokers, to.slot, block, limit, head, origin)? {
                    return Ok(block);
                }
            }
            let joins_parked = |slot| partitions.joinable_parked(slot, head, origin).is_some();
            if !core::mem::take(&mut to.is_sticky) || to.slot.is_none_or(joins_parked) {
                break;
            }
            to.partition = self.next_keyless(brokers, partitions, to.topic);
            to.slot = to.partition.and_then(|index| brokers.topics.find_partition(to.topic, index));
        }
        if let Some(slot) = to.slot {
            if let Some(block) = partitions.park(brokers, slot, head, origin)? {
                return Ok(block);
            }
        }
        let len = head.content_len.saturating_add(OVERHEAD);
        self.start_batch(brokers, partitions, to, Batch::new(head.timestamp), len, origin)
    }

    /// Queues a new batch of `len` bytes.
    pub fn start_batch(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        to: Destination,
        batch: Batch,
        len: usize,
        origin: &Origin,
    ) -> Result<BlockSlot, Error> {
        brokers.topics.touch(to.topic, origin.now);
        let (pool, mut block) = (&partitions.pool, Block::new(batch, origin.now));
        block.set_partition(to.partition);
        if let Some(source) = origin.source {
            block.inherit(&pool[source]);
        }
        let len = partitions.prepare(&mut block, len);
        let slot = partitions.allocate(brokers, to.slot, &block, len, origin)?;
        match to.slot {
            Some(partition) => partitions.push(partition, slot),
            None => {
                brokers.refresh();
                self.is_waiting = true;
                partitions.pool.push(self.unassigned(to.topic), slot);
                partitions.hasten(block.since());
            }
        }
        Ok(slot)
    }

    /// Moves unassigned batches to their partitions, or refuses them.
    #[inline(never)]
    pub fn assign(&mut self, brokers: &mut Brokers<'_>, partitions: &mut Partitions<'_>) {
        let (is_current, mut is_waiting) = (!brokers.is_refreshing(), false);
        for topic in self.waiting(brokers) {
            while self.assign_first(brokers, partitions, topic, is_current).is_continue() {}
            if self.topics[topic].unassigned.is_empty() {
                brokers.topics.retire_if_unknown(topic);
            } else {
                is_waiting = true;
            }
        }
        self.is_waiting = is_waiting;
    }

    /// Moves the records of a topic's oldest batch. `is_current` says that no newer metadata is on its way.
    fn assign_first(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        topic: TopicSlot,
        is_current: bool,
    ) -> ControlFlow<()> {
        let first = self.topics[topic].unassigned.first();
        let Some(first) = first.filter(|first| partitions.pool[*first].is_queued()) else { return Break(()) };
        let block = &mut partitions.pool[first];
        if block.take_pause() {
            brokers.refresh(); // the same metadata would refuse it again
            brokers.context.wake();
            return Break(());
        }
        let (count, partition) = (brokers.topics.partition_count(topic), block.partition());
        let result = if count > 0 && partition.is_none() && block.batch.can_split() {
            self.sort(brokers, partitions, topic, first)
        } else {
            let key = partitions.pool[first].batch.first_key(partitions.pool.memory(first));
            let to = self.choose(brokers, partitions, topic, partition, key);
            match self.find_slot(brokers, partitions, to) {
                Ok(Destination { slot: Some(slot), .. }) if partitions.has_overflow(slot) => Err(Error::Full),
                Ok(Destination { slot: Some(slot), partition, .. }) => {
                    partitions.pool.pop(self.unassigned(topic));
                    partitions.pool[first].set_partition(partition);
                    partitions.push(slot, first);
                    Ok(())
                }
                Ok(_) if is_current && brokers.topics.make_room_for_partitions(topic, &mut self.queues(partitions)) => {
                    return wait_or_refuse(brokers, partitions, topic, first, None, true);
                }
                Ok(_) => {
                    let error = brokers.topics.error(topic).or((count > 0).then_some(NO_SUCH_PARTITION));
                    return wait_or_refuse(brokers, partitions, topic, first, error, is_current);
                }
                Err(error) => Err(error),
            }
        };
        match result {
            Ok(()) => Continue(()),
            Err(error) if error == Error::Full || !is_current => {
                wait_or_refuse(brokers, partitions, topic, first, None, false)
            }
            Err(error) => wait_or_refuse(brokers, partitions, topic, first, Some(error), true),
        }
    }

    /// Moves each record of an unassigned batch to its partition, and frees the batch.
    ///
    /// # Errors
    ///
    /// Records are left. They wait for memory ([`Error::Full`]), or else their partitions all lack a slot.
    fn sort(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        topic: TopicSlot,
        source: BlockSlot,
    ) -> Result<(), Error> {
        partitions.pool.close(source);
        let origin = Origin { now: brokers.context.now(), source: Some(source) };
        let (mut sieve, mut result, mut is_blocked) = (Sieve::new(&partitions.pool[source].batch), Ok(()), false);
        while let Some(entry) = sieve.next(partitions.pool.memory(source)) {
            let key = entry.key(partitions.pool.memory(source));
            let to = if is_blocked {
                Err(Error::Full)
            } else {
                let to = self.choose(brokers, partitions, topic, None, key);
                self.find_slot(brokers, partitions, to)
            };
            let target = to.and_then(|to| {
                let target = self.make_room(brokers, partitions, to, &entry.head, &origin);
                // Later records may pass this one only if those of its partition are sure to stay too.
                let pool = &partitions.pool;
                is_blocked = target.is_err()
                    && (to.is_sticky || pool.len() < pool.capacity() || self.joinable(partitions, to).is_some());
                target
            });
            let pool = &mut partitions.pool;
            match target {
                Ok(target) => {
                    let (start, (block, memory)) = (pool.range(source).start, pool.with_memory(target));
                    block.batch.push(memory, usize::MAX, &entry.head);
                    let end = block.batch.front.len + pool.range(target).start;
                    let content = start + entry.content.start..start + entry.content.end;
                    shift(pool.bytes_mut(), content, end - entry.head.content_len);
                }
                Err(error) if is_blocked && sieve.is_at_first() => return Err(error),
                Err(error) => {
                    sieve.keep(pool.with_memory(source).1, &entry);
                    if result != Err(Error::Full) {
                        result = Err(error);
                    }
                }
            }
        }
        let pool = &mut partitions.pool;
        pool[source].batch = sieve.finish();
        if result.is_ok() {
            pool.pop(self.unassigned(topic));
            pool.free(source);
        } else {
            pool.shrink(source, 0);
        }
        result
    }
}

/// Idle topics.
impl<'m> Partitioner<'m> {
    /// What the table of topics consults before it forgets one.
    pub fn queues<'a, 'p>(&'a mut self, partitions: &'a mut Partitions<'p>) -> Queues<'a, 'm, 'p> {
        Queues { partitioner: self, partitions }
    }

    /// Forgets the topics that have had no batch for a while. Call it before a round asks for metadata.
    pub fn forget_idle(&mut self, brokers: &mut Brokers<'_>, partitions: &mut Partitions<'_>, now: u64) {
        let max_idle_ms = brokers.context.config().topic_idle_ms();
        brokers.topics.forget_idle(now, max_idle_ms, &mut self.queues(partitions));
    }

    /// Keeps a forgotten partition that comes back from reusing its numbers. Call it before any partition gets numbers.
    pub fn retire_numbers(&mut self, identity: &mut Identity) {
        if core::mem::take(&mut self.has_forgotten) {
            identity.skip_used_numbers();
        }
    }
}

/// The queues of all topics and partitions.
pub(super) struct Queues<'a, 'm, 'p> {
    partitioner: &'a mut Partitioner<'m>,
    partitions: &'a mut Partitions<'p>,
}

impl TopicState for Queues<'_, '_, '_> {
    fn is_idle(&self, topics: &Topics<'_>, topic: TopicSlot) -> bool {
        self.partitioner.topics[topic].unassigned.is_empty()
            && topics.partitions_of(topic).all(|(slot, _)| self.partitions.sequencers[slot].queue.is_empty())
    }

    fn forget(&mut self, partition: PartitionSlot) {
        self.partitioner.has_forgotten = true;
        self.partitions.sequencers[partition] = Sequencer::NEW;
        // The slot may still be in its former leader's queue.
        self.partitions.ready.request_full_scan();
    }
}

/// Decides on a batch that has no partition yet. `error` is what speaks against it.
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
    if is_final || brokers.context.poll_timer(partitions.expiry(block, patience_ms)).is_ready() {
        let error = error.unwrap_or(brokers.context.cause());
        warn_if!(
            brokers.take_topic_warning(topic, error),
            "giving up a batch for {}: {}",
            brokers.topics.name(topic),
            error
        );
        partitions.pool.give_up(block, error);
        brokers.context.wake();
    } else if is_current {
        brokers.refresh();
    }
    Break(())
}
