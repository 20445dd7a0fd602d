//! Chooses a record's partition, and the batch that the record joins.
//!
//! A record that is accepted before its topic's metadata has arrived goes into an *unassigned* batch, in a queue of its
//! topic. [`unassigned`] moves such records to their partitions later.

mod unassigned;

use super::accumulator::{AppendContext, RecordAccumulator};
use super::encoded_batch::{EncodedBatch, RecordInfo, SINGLE_RECORD_OVERHEAD};
use super::pool::{BatchPool, BatchQueue};
use super::producer_batch::ProducerBatch;
use super::producer_id::ProducerIdManager;
use super::sequencer::PartitionSequencer;
use super::sticky::StickyPartitioner;
use crate::cluster::{Brokers, ClientTopicState, PartitionScope, TopicCache};
use crate::error::{Error, Invalid};
use crate::platform::StdOnly;
use crate::slot::{BatchSlot, PartitionSlot, Table, TopicSlot, slots};
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};

pub(super) const NO_SUCH_PARTITION: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

/// Routes records to partitions, and holds the batches that have no partition yet.
pub(super) struct Partitioner<'m> {
    topics: Table<'m, TopicSlot, TopicPartitionerState>,
    /// Whether any topic may have unassigned batches, or may be an unknown topic that has to be retired.
    may_have_unassigned: bool,
    /// Whether a partition has been evicted together with its sequence numbers, and the `ProducerIdManager` has yet to learn of
    /// it.
    has_evicted_partition: bool,
}

/// The partitioner's state for one topic.
#[derive(Clone, Copy)]
pub(super) struct TopicPartitionerState {
    /// The batches that wait for the topic's metadata.
    unassigned: BatchQueue,
    sticky: StickyPartitioner,
    /// Until this uptime, the application may be waiting for the topic's partition count.
    lookup_expires_at: StdOnly<u64>,
}

impl TopicPartitionerState {
    pub const NEW: Self = TopicPartitionerState {
        unassigned: BatchQueue::EMPTY,
        sticky: StickyPartitioner::NEW,
        lookup_expires_at: StdOnly::NONE,
    };

    fn is_looked_up(&self, now: u64) -> bool {
        self.lookup_expires_at.get().is_some_and(|at| now < *at)
    }
}

/// The topic and partition that a record goes to.
#[derive(Clone, Copy)]
pub(super) struct RecordDestination {
    pub topic: TopicSlot,
    /// The partition's index, unless it depends on metadata that has not arrived.
    pub partition: Option<i32>,
    /// The partition's slot, unless the record has to wait for metadata.
    pub slot: Option<PartitionSlot>,
    /// Whether the record has neither key nor partition, so that any other partition would do as well.
    pub is_sticky: bool,
}

impl<'m> Partitioner<'m> {
    pub fn new(topics: Table<'m, TopicSlot, TopicPartitionerState>) -> Self {
        Partitioner { topics, may_have_unassigned: false, has_evicted_partition: false }
    }

    /// The batches that wait for a topic's metadata.
    pub fn unassigned_queue(&mut self, topic: TopicSlot) -> &mut BatchQueue {
        &mut self.topics[topic].unassigned
    }

    /// The topics that may have unassigned batches.
    pub fn topics_with_unassigned(&self, brokers: &Brokers<'_>) -> impl Iterator<Item = TopicSlot> + use<> {
        slots(if self.may_have_unassigned { brokers.topics.topic_slot_count() } else { 0 })
    }

    /// Gives a topic a slot, and keeps asking for its metadata for a while, although it has no records.
    #[cfg(feature = "std")]
    pub fn look_up_topic(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        name: &str,
        now: u64,
    ) -> Result<TopicSlot, Error> {
        const LOOKUP_LIFETIME_MS: u64 = 1000;
        let topic = brokers.topics.add_topic_evicting_idle(name, &mut self.eviction_view(accumulator))?;
        brokers.topics.mark_used(topic, now);
        if brokers.topics.partition_count(topic) == 0 {
            brokers.topics.make_room_for_partitions(topic, &mut self.eviction_view(accumulator));
            self.topics[topic].lookup_expires_at = StdOnly::new(|| now + LOOKUP_LIFETIME_MS);
            self.may_have_unassigned = true;
        }
        Ok(topic)
    }

    /// Lets the next step retire a topic that a lookup has not found.
    #[cfg(feature = "std")]
    pub fn end_lookup(&mut self, topic: TopicSlot) {
        self.topics[topic].lookup_expires_at = StdOnly::NONE;
    }

    /// Decides where a record goes. Its topic and partition get slots, if need be by evicting idle topics.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn route_record(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        topic_name: &str,
        partition: Option<i32>,
        key: Option<&[u8]>,
    ) -> Result<RecordDestination, Error> {
        if partition.is_some_and(i32::is_negative) {
            return Err(Invalid::Partition.into());
        }
        let topic = match brokers.topics.find_or_add_topic(topic_name, PartitionScope::All) {
            Ok(topic) => topic,
            Err(_) => brokers.topics.add_topic_evicting_idle(topic_name, &mut self.eviction_view(accumulator))?,
        };
        // The record must not overtake the records that waited for the metadata.
        if brokers.topics.partition_count(topic) > 0 && !self.topics[topic].unassigned.is_empty() {
            return Err(Error::Full);
        }
        let to = self.choose_partition(brokers, accumulator, topic, partition, key);
        self.resolve_partition_slot(brokers, accumulator, to)
    }

    /// Chooses the explicit partition, or else the one for the key's hash, or else the sticky one. The result has no slot yet.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    fn choose_partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        topic: TopicSlot,
        partition: Option<i32>,
        key: Option<&[u8]>,
    ) -> RecordDestination {
        let count = brokers.topics.partition_count(topic);
        let is_sticky = partition.is_none() && key.is_none();
        let partition = match key {
            _ if partition.is_some() || count == 0 => partition,
            Some(key) => partition_for_key(key, count),
            None => self.topics[topic].sticky.partition(brokers, accumulator, topic),
        };
        RecordDestination { topic, partition, slot: None, is_sticky }
    }

    /// Adds the slot of the chosen partition, if the metadata lists that partition.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    fn resolve_partition_slot(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        to: RecordDestination,
    ) -> Result<RecordDestination, Error> {
        let topics = &mut brokers.topics;
        let Some(index) = to.partition.filter(|index| (*index as usize) < topics.partition_count(to.topic)) else {
            self.may_have_unassigned = true;
            return Ok(to);
        };
        let slot = match topics.find_partition(to.topic, index) {
            Some(slot) => slot,
            None => topics.add_partition_evicting_idle(to.topic, index, &mut self.eviction_view(accumulator))?,
        };
        Ok(RecordDestination { slot: Some(slot), ..to })
    }

    /// Moves on to the best partition for records without a key, and returns it.
    pub fn switch_sticky_partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        topic: TopicSlot,
    ) -> Option<i32> {
        self.topics[topic].sticky.switch_partition(brokers, accumulator, topic)
    }

    /// The open batch that a record may join, and the limit for that batch's size.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn find_open_batch(
        &self,
        accumulator: &RecordAccumulator<'_>,
        to: RecordDestination,
    ) -> Option<(BatchSlot, usize)> {
        let batch = match to.slot {
            Some(slot) => accumulator.sequencers[slot].queue.last()?,
            None => self.joinable_unassigned_batch(&accumulator.pool, to)?,
        };
        accumulator.pool[batch].is_open().then_some((batch, accumulator.batch_limit(to.slot)))
    }

    /// The newest unassigned batch for the same partition. A record may only overtake batches that are certainly for other
    /// partitions.
    fn joinable_unassigned_batch(&self, pool: &BatchPool<'_>, to: RecordDestination) -> Option<BatchSlot> {
        let mut joinable = None;
        for (slot, batch) in pool.iter_queue_from(self.topics[to.topic].unassigned.first()) {
            if batch.partition() == to.partition {
                joinable = Some(slot);
            } else if batch.partition().is_none() || to.partition.is_none() {
                joinable = None;
            }
        }
        joinable
    }

    /// Returns a batch with room for a record: the open batch, which grows if need be, or else a new one. The room may be in
    /// the batch's overflow, unless the record comes from an unassigned batch.
    #[inline(never)]
    pub fn make_room_for_record(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        mut to: RecordDestination,
        record: &RecordInfo,
        append: &AppendContext,
    ) -> Result<BatchSlot, Error> {
        loop {
            if let Some((batch, limit)) = self.find_open_batch(accumulator, to) {
                let has_room = accumulator.grow_or_close_batch(brokers, to.slot, batch, limit, record, append)?;
                if has_room {
                    return Ok(batch);
                }
            }
            // Before a keyless record starts a batch, it tries one other partition.
            let needs_new_batch = |slot| accumulator.joinable_overflow_batch(brokers, slot, record, append).is_none();
            let should_switch = to.is_sticky && to.slot.is_some_and(needs_new_batch);
            if !should_switch {
                break;
            }
            to.is_sticky = false;
            to.partition = self.switch_sticky_partition(brokers, accumulator, to.topic);
            to.slot = to.partition.and_then(|index| brokers.topics.find_partition(to.topic, index));
        }
        if let Some(slot) = to.slot {
            if let Some(owner) = accumulator.make_room_in_overflow(brokers, slot, record, append)? {
                return Ok(owner);
            }
        }
        let len = record.content_len.saturating_add(SINGLE_RECORD_OVERHEAD);
        self.start_batch(brokers, accumulator, to, EncodedBatch::new(record.timestamp), len, append)
    }

    /// Allocates a new batch of `len` bytes, and queues it for its partition or as unassigned.
    pub fn start_batch(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        to: RecordDestination,
        encoded: EncodedBatch,
        len: usize,
        append: &AppendContext,
    ) -> Result<BatchSlot, Error> {
        brokers.topics.mark_used(to.topic, append.now);
        let mut batch = ProducerBatch::new(encoded, append.now);
        batch.set_partition(to.partition);
        if let Some(source) = append.source_batch {
            batch.inherit_timeout_and_flush(&accumulator.pool[source]);
        }
        let len = accumulator.size_new_batch(&mut batch, len);
        let slot = accumulator.allocate_batch(brokers, to.slot, &batch, len, append)?;
        match to.slot {
            Some(partition) => accumulator.enqueue_batch(partition, slot),
            None => {
                brokers.request_metadata_refresh();
                self.may_have_unassigned = true;
                accumulator.pool.push(self.unassigned_queue(to.topic), slot);
                accumulator.request_step_by(batch.queued_at());
            }
        }
        Ok(slot)
    }
}

/// Evicting idle topics.
impl<'m> Partitioner<'m> {
    /// The view of the producer's queues that the topic cache needs to find idle topics and to evict them.
    pub fn eviction_view<'a, 'p>(
        &'a mut self,
        accumulator: &'a mut RecordAccumulator<'p>,
    ) -> ProducerEvictionView<'a, 'm, 'p> {
        ProducerEvictionView { partitioner: self, accumulator }
    }

    /// Forgets the topics that have had no batch for a while. Call it before a step asks for metadata.
    pub fn forget_idle_topics(&mut self, brokers: &mut Brokers<'_>, accumulator: &mut RecordAccumulator<'_>, now: u64) {
        let max_idle_ms = brokers.context.config().topic_idle_ms();
        brokers.topics.evict_idle_topics(now, max_idle_ms, &mut self.eviction_view(accumulator));
    }

    /// After an eviction, makes new partitions start in an unused epoch, so that an evicted partition that comes back does not
    /// reuse its sequence numbers. Call it before any partition starts an epoch.
    pub fn skip_epochs_of_evicted_partitions(&mut self, producer_ids: &mut ProducerIdManager) {
        if self.has_evicted_partition {
            self.has_evicted_partition = false;
            producer_ids.skip_used_epochs();
        }
    }
}

/// The batch queues of all topics and partitions, which decide whether a topic is idle.
pub(super) struct ProducerEvictionView<'a, 'm, 'p> {
    partitioner: &'a mut Partitioner<'m>,
    accumulator: &'a mut RecordAccumulator<'p>,
}

impl ClientTopicState for ProducerEvictionView<'_, '_, '_> {
    fn is_idle(&self, topics: &TopicCache<'_>, topic: TopicSlot) -> bool {
        self.partitioner.topics[topic].unassigned.is_empty()
            && topics.partitions_of(topic).all(|(slot, _)| self.accumulator.sequencers[slot].queue.is_empty())
    }

    fn on_partition_evicted(&mut self, partition: PartitionSlot) {
        self.partitioner.has_evicted_partition = true;
        self.accumulator.sequencers[partition] = PartitionSequencer::NEW;
        // The slot may still be in its former leader's queue.
        self.accumulator.ready.request_full_scan();
    }
}
