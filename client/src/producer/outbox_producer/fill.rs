//! Adds an outbox's records to the batches of a round: finds the slots of their topics and partitions, and limits the sizes.

use super::invalid_records::record_id;
use super::{BatchSizing, OutboxProducer};
use crate::cluster::PartitionScope;
use crate::error::{Error, Invalid};
use crate::producer::encoded_batch::{EncodedBatch, RecordInfo, SINGLE_RECORD_OVERHEAD};
use crate::producer::partitioner::NO_SUCH_PARTITION;
use crate::producer::pool::AllocationPolicy;
use crate::producer::producer_batch::ProducerBatch;
use crate::producer::sequencer::PartitionSequencer;
use crate::producer::window::MIN_WINDOW_LEN;
use crate::slot::{BatchSlot, PartitionSlot, TopicSlot};
use crate::time::Time;

/// A round with many partitions may exceed the send window, until its batches have this size on average. Smaller batches would
/// spend too many bytes on headers.
const WORTHWHILE_BATCH_LEN: usize = 1 << 10;

/// The most send windows that one round may fill.
const MAX_SEND_WINDOWS_PER_ROUND: usize = 4;

impl OutboxProducer<'_> {
    /// Checks that the topic name is valid, and that the client's own limits will ever allow sending the record. Also gives the
    /// topic a slot if one is free.
    pub fn check_record_is_sendable(&mut self, topic: &str, content_len: usize, now: Time) -> Result<(), Error> {
        if matches!(topic, "." | "..") {
            return Err(Invalid::TopicName.into());
        }
        self.accumulator.pool.check_can_ever_fit(content_len.saturating_add(SINGLE_RECORD_OVERHEAD))?;
        self.config().check_max_request_size(content_len.saturating_add(SINGLE_RECORD_OVERHEAD))?;
        // If no slot is free, the topic gets one when its record is about to be sent. Evicting another topic here could displace
        // the topic that a round is waiting for.
        match self.cluster.brokers.topics.find_or_add_topic(topic, PartitionScope::All) {
            Ok(slot) => self.cluster.brokers.topics.mark_used(slot, now.uptime()),
            Err(Error::TooSmall { .. }) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Returns the slot of a topic, and adds the topic if it is new. If no slot is free, an idle topic is evicted.
    pub fn find_or_add_topic(&mut self, name: &str) -> Result<TopicSlot, Error> {
        let brokers = &mut self.cluster.brokers;
        let topic =
            brokers.topics.add_topic_evicting_idle(name, &mut self.partitioner.eviction_view(&mut self.accumulator))?;
        brokers.topics.mark_used(topic, brokers.context.now());
        Ok(topic)
    }

    /// Returns a topic's number of partitions, and the partition for records without a key. Each call chooses that partition
    /// anew.
    ///
    /// # Errors
    ///
    /// The metadata has an error for the topic, or has not arrived ([`Error::Full`]).
    pub fn count_partitions_and_switch_sticky(&mut self, topic: TopicSlot) -> Result<(i32, i32), Error> {
        let brokers = &mut self.cluster.brokers;
        let has_made_room =
            brokers.topics.make_room_for_partitions(topic, &mut self.partitioner.eviction_view(&mut self.accumulator));
        if has_made_room {
            return Err(Error::Full);
        }
        if let Some(error) = brokers.topics.error(topic) {
            return Err(error);
        }
        let count = i32::try_from(brokers.topics.partition_count(topic)).unwrap_or(i32::MAX);
        let keyless = self.partitioner.switch_sticky_partition(brokers, &self.accumulator, topic).ok_or(Error::Full)?;
        Ok((count, keyless))
    }

    /// The error for a partition beyond its topic's count.
    pub const NO_SUCH_PARTITION: Error = NO_SUCH_PARTITION;

    /// Adds a record, given as its encoded key, value and headers, to the batch of a partition.
    ///
    /// # Errors
    ///
    /// The record does not fit. The error is [`Error::Full`] if it would fit without the other records.
    #[inline(never)]
    pub fn add_record(
        &mut self,
        topic: TopicSlot,
        index: i32,
        number: u64,
        timestamp: i64,
        content: &[u8],
        sizing: BatchSizing,
    ) -> Result<(), Error> {
        let slot = self.find_or_add_partition(topic, index)?;
        let record = RecordInfo { id: record_id(number), timestamp, content_len: content.len() };
        if self.is_empty() {
            self.round_content_len = 0;
        } else if matches!(sizing, BatchSizing::New(_))
            && self.round_content_len.saturating_add(content.len()) > self.max_round_content_len()
        {
            return Err(Error::Full);
        }
        let batch = match self.accumulator.sequencers[slot].queue.first() {
            Some(batch) => {
                self.grow_batch(slot, batch, &record, sizing)?;
                batch
            }
            None => self.start_batch(slot, &record, sizing)?,
        };
        let (batch, memory) = self.accumulator.pool.batch_and_memory_mut(batch);
        let place = batch.encoded.push_record(memory, usize::MAX, &record);
        debug_assert!(place.is_some(), "the room was made for this record");
        crate::bytes::copy(place.unwrap_or_default(), content);
        self.round_content_len += content.len();
        Ok(())
    }

    /// Makes room for one more record in a partition's batch.
    fn grow_batch(
        &mut self,
        slot: PartitionSlot,
        batch: BatchSlot,
        record: &RecordInfo,
        sizing: BatchSizing,
    ) -> Result<(), Error> {
        let wire_limit = match sizing {
            BatchSizing::New(_) => self.accumulator.batch_limit(Some(slot)).min(self.window_len()),
            BatchSizing::Rebuilt => usize::MAX,
            BatchSizing::Probe => MIN_WINDOW_LEN,
        };
        let is_compressed = self.config().compression.is_some();
        let pool = &mut self.accumulator.pool;
        // A partition has only one batch, so that batch may use all memory. With compression, however, a new batch's compressed
        // copy has to fit into the scratch. A rebuilt batch may be larger, and is then sent uncompressed.
        let max_new_len = if is_compressed { pool.max_batch_len() } else { pool.max_allocation_len() };
        let max_len = if matches!(sizing, BatchSizing::New(_)) { max_new_len } else { pool.max_allocation_len() };
        let len = pool[batch].encoded.memory_len_if_record_fits(record, max_len, wire_limit).ok_or(Error::Full)?;
        if !pool[batch].is_open() {
            return Err(Error::Full);
        }
        // A rebuilt batch must not get more slack than it had when it was new, or the round's other batches might no longer fit.
        let slack_end = if len <= max_new_len { max_new_len } else { max_len };
        pool.grow_batch(batch, record, len, slack_end, AllocationPolicy::UNRESTRICTED)
    }

    /// Queues a new batch with room for one record.
    fn start_batch(
        &mut self,
        slot: PartitionSlot,
        record: &RecordInfo,
        sizing: BatchSizing,
    ) -> Result<BatchSlot, Error> {
        let accumulator = &mut self.accumulator;
        if matches!(sizing, BatchSizing::New(max_batches) if accumulator.pool.len() >= max_batches) {
            return Err(Error::Full);
        }
        let mut batch = ProducerBatch::new(EncodedBatch::new(record.timestamp), 0);
        let len = accumulator.size_new_batch(&mut batch, record.content_len.saturating_add(SINGLE_RECORD_OVERHEAD));
        let batch = accumulator.pool.allocate(&batch, len, AllocationPolicy::UNRESTRICTED)?;
        accumulator.enqueue_batch(slot, batch);
        Ok(batch)
    }

    fn window_len(&self) -> usize {
        let limit = self.next_round_limit.get().map_or(usize::MAX, |limit| MIN_WINDOW_LEN.max(*limit));
        self.accumulator.window.len().min(limit)
    }

    /// The most bytes of records in a new round.
    fn max_round_content_len(&self) -> usize {
        let window_len = self.window_len();
        let worthwhile_len = self.accumulator.pool.len() * WORTHWHILE_BATCH_LEN;
        worthwhile_len.min(window_len.saturating_mul(MAX_SEND_WINDOWS_PER_ROUND)).max(window_len)
    }

    /// Returns the slot of a partition, and adds the partition if it is new. A partition needs its slot only while it has a
    /// batch, so if the table is full, the slot of a partition without a batch is reused.
    fn find_or_add_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        let topics = &mut self.cluster.brokers.topics;
        let sequencers = &mut self.accumulator.sequencers;
        if let Some(slot) = topics.find_partition(topic, index) {
            return Ok(slot);
        }
        self.has_unknown_leaders = true;
        let error = match topics.add_partition(topic, index) {
            Ok(slot) => return Ok(slot),
            Err(error) => error,
        };
        let idle = topics.partition_slots().find(|slot| sequencers[*slot].queue.is_empty()).ok_or(error)?;
        topics.replace_partition(idle, topic, index);
        sequencers[idle] = PartitionSequencer::NEW;
        // The slot may still be in its former leader's queue.
        self.accumulator.ready.request_full_scan();
        Ok(idle)
    }
}
