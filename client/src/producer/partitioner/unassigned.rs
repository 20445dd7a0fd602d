//! Moves the records that were accepted before their topic's metadata to their partitions, or refuses them.
//!
//! A batch for one partition moves as a whole. The records of any other batch are *distributed*: each is copied to a batch
//! of its own partition. A topic's batches are handled oldest first, which keeps the order within each partition.

use super::{NO_SUCH_PARTITION, Partitioner};
use crate::bytes::copy_within;
use crate::cluster::Brokers;
use crate::error::Error;
use crate::platform::StdOnly;
use crate::producer::accumulator::{AppendContext, RecordAccumulator};
use crate::producer::encoded_batch::{BatchedRecord, InPlaceRecordFilter};
use crate::producer::outcome::GiveUpReason;
use crate::producer::pool::BatchPool;
use crate::slot::{BatchSlot, TopicSlot};

/// Why a batch stays unassigned.
#[derive(Clone, Copy)]
enum AssignmentObstacle {
    /// The batch waits for free memory, or for a metadata refresh that is running. The error, if any, is the reason why the old
    /// metadata gives the batch no partition.
    Temporary(Option<Error>),
    /// The latest metadata gives the batch no partition, perhaps because of an error. Only a refresh can change that.
    Metadata(Option<Error>),
}

/// Why a record stays in its unassigned batch.
struct UndistributedRecord {
    error: Error,
    /// Whether all later records have to stay too, because one of them could overtake this record in its partition.
    blocks_later_records: bool,
}

impl Partitioner<'_> {
    /// Moves unassigned batches to their partitions, or refuses them.
    #[inline(never)]
    pub fn assign_batches(&mut self, brokers: &mut Brokers<'_>, accumulator: &mut RecordAccumulator<'_>) {
        let is_metadata_current = !brokers.is_refreshing_metadata();
        let mut has_unassigned = false;
        for topic in self.topics_with_unassigned(brokers) {
            self.assign_batches_of_topic(brokers, accumulator, topic, is_metadata_current);
            let state = &self.topics[topic];
            if state.unassigned.is_empty() && !state.is_looked_up(brokers.context.now()) {
                brokers.topics.retire_if_unknown(topic);
            } else {
                has_unassigned = true;
            }
        }
        self.may_have_unassigned = has_unassigned;
    }

    /// Assigns a topic's batches until one has to wait or is refused. Metadata is current if no refresh is running.
    fn assign_batches_of_topic(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        topic: TopicSlot,
        is_metadata_current: bool,
    ) {
        while let Some(first) = self.topics[topic].unassigned.first() {
            let batch = &mut accumulator.pool[first];
            if !batch.is_queued() {
                return;
            }
            if batch.needs_backoff() {
                // The application has requeued this batch with `send_again`. The same metadata would refuse it again, so refresh
                // first.
                batch.clear_needs_backoff();
                brokers.request_metadata_refresh();
                brokers.context.wake_now();
                return;
            }
            if let Err(obstacle) = self.assign_batch(brokers, accumulator, topic, first, is_metadata_current) {
                keep_waiting_or_refuse_batch(brokers, accumulator, topic, first, obstacle);
                return;
            }
        }
    }

    /// Moves the records of a topic's oldest unassigned batch.
    fn assign_batch(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        topic: TopicSlot,
        batch: BatchSlot,
        is_metadata_current: bool,
    ) -> Result<(), AssignmentObstacle> {
        let obstacle_for = |error| match error {
            Error::Full => AssignmentObstacle::Temporary(None),
            _ if is_metadata_current => AssignmentObstacle::Metadata(Some(error)),
            _ => AssignmentObstacle::Temporary(None),
        };
        let has_partitions = brokers.topics.partition_count(topic) > 0;
        let partition = accumulator.pool[batch].partition();
        if has_partitions && partition.is_none() && accumulator.pool[batch].encoded.can_split() {
            return self.distribute_records(brokers, accumulator, topic, batch).map_err(obstacle_for);
        }

        let key = accumulator.pool[batch].encoded.first_key(accumulator.pool.memory(batch));
        let to = self.choose_partition(brokers, accumulator, topic, partition, key);
        let to = self.resolve_partition_slot(brokers, accumulator, to).map_err(obstacle_for)?;
        if let Some(slot) = to.slot {
            if accumulator.has_overflow(slot) {
                return Err(AssignmentObstacle::Temporary(None));
            }
            accumulator.pool.pop(self.unassigned_queue(topic));
            accumulator.pool[batch].set_partition(to.partition);
            accumulator.enqueue_batch(slot, batch);
            return Ok(());
        }

        if is_metadata_current {
            let has_made_room = brokers.topics.make_room_for_partitions(topic, &mut self.eviction_view(accumulator));
            if has_made_room {
                return Err(AssignmentObstacle::Metadata(None));
            }
        }
        let error = brokers.topics.error(topic).or(has_partitions.then_some(NO_SUCH_PARTITION));
        Err(if is_metadata_current {
            AssignmentObstacle::Metadata(error)
        } else {
            AssignmentObstacle::Temporary(error)
        })
    }

    /// Copies each record of an unassigned batch to its partition, and frees the batch.
    ///
    /// # Errors
    ///
    /// Some records are left in the batch. The error is [`Error::Full`] if any of them waits for memory. Otherwise none of their
    /// partitions could get a slot.
    fn distribute_records(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        topic: TopicSlot,
        source: BatchSlot,
    ) -> Result<(), Error> {
        accumulator.pool.close(source);
        let mut filter = InPlaceRecordFilter::new(&accumulator.pool[source].encoded);
        let mut result = Ok(());
        let mut is_blocked = false;
        while let Some(record) = filter.next(accumulator.pool.memory(source)) {
            let mut error = Error::Full;
            if !is_blocked {
                let Err(failure) = self.distribute_record(brokers, accumulator, topic, source, &record) else {
                    continue;
                };
                is_blocked = failure.blocks_later_records;
                error = failure.error;
            }
            if is_blocked && filter.is_at_first() {
                return Err(error);
            }
            filter.keep(accumulator.pool.batch_and_memory_mut(source).1, &record);
            if result != Err(Error::Full) {
                result = Err(error);
            }
        }
        let pool = &mut accumulator.pool;
        pool[source].encoded = filter.into_kept_batch();
        if result.is_ok() {
            pool.pop(self.unassigned_queue(topic));
            pool.free(source);
        } else {
            pool.trim_slack(source, 0);
        }
        result
    }

    /// Copies one record of the batch `source` to a batch of its partition.
    fn distribute_record(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        topic: TopicSlot,
        source: BatchSlot,
        record: &BatchedRecord,
    ) -> Result<(), UndistributedRecord> {
        let key = record.key(accumulator.pool.memory(source));
        let to = self.choose_partition(brokers, accumulator, topic, None, key);
        let to = self
            .resolve_partition_slot(brokers, accumulator, to)
            .map_err(|error| UndistributedRecord { error, blocks_later_records: false })?;
        let append = AppendContext { now: brokers.context.now(), source_batch: Some(source) };
        match self.make_room_for_record(brokers, accumulator, to, &record.info, &append) {
            Ok(target) => {
                copy_record(&mut accumulator.pool, record, source, target);
                Ok(())
            }
            Err(error) => {
                // Later records may be distributed only if none of them can join this record's partition ahead of it. That is
                // certain if the partition has no open batch, and the pool has no slot for a new one.
                let has_free_slot = accumulator.pool.len() < accumulator.pool.capacity();
                let blocks_later_records =
                    to.is_sticky || has_free_slot || self.find_open_batch(accumulator, to).is_some();
                Err(UndistributedRecord { error, blocks_later_records })
            }
        }
    }
}

/// Appends a record of the batch `source` to the batch `target`, which has room for it.
fn copy_record(pool: &mut BatchPool<'_>, record: &BatchedRecord, source: BatchSlot, target: BatchSlot) {
    let source_start = pool.byte_range(source).start;
    let (batch, memory) = pool.batch_and_memory_mut(target);
    batch.encoded.push_record(memory, usize::MAX, &record.info);
    let target_end = batch.encoded.front.len + pool.byte_range(target).start;
    let content = source_start + record.content.start..source_start + record.content.end;
    copy_within(pool.bytes_mut(), content, target_end - record.info.content_len);
}

/// Refuses an unassigned batch if its obstacle is final or its time is up. Otherwise the batch keeps waiting, and a metadata
/// refresh is requested if the obstacle is the metadata.
fn keep_waiting_or_refuse_batch(
    brokers: &mut Brokers<'_>,
    accumulator: &mut RecordAccumulator<'_>,
    topic: TopicSlot,
    batch: BatchSlot,
    obstacle: AssignmentObstacle,
) {
    let mut is_final = false;
    let mut max_wait_ms = u32::MAX;
    let has_grace_period = !brokers.topics.has_existed(topic) && !brokers.context.config().create_topics;
    let mut waiting_since = accumulator.pool[batch].timeout_start();
    if let AssignmentObstacle::Metadata(Some(error)) = obstacle {
        let topic_exists = brokers.topics.partition_count(topic) > 0;
        is_final = topic_exists || !error.is_retriable();
        // A missing topic may be about to be created, but it is more likely a typo than an outage.
        max_wait_ms = brokers.missing_topic_timeout_ms(topic);
        // The grace period keeps real time, so that a program that pauses learns of a typo too.
        if has_grace_period && brokers.topics.is_missing(topic) {
            waiting_since = accumulator.pool[batch].queued_at();
        }
    }
    let deadline = accumulator.capped_delivery_deadline(waiting_since, max_wait_ms);
    if is_final || brokers.context.poll_timer(deadline).is_ready() {
        let (AssignmentObstacle::Temporary(error) | AssignmentObstacle::Metadata(error)) = obstacle;
        let error = error.unwrap_or(brokers.context.last_error_or_timeout());
        warn_if!(
            brokers.admit_topic_warning(topic, error),
            "giving up a batch for {}: {}",
            brokers.topics.name(topic),
            error
        );
        if error == NO_SUCH_PARTITION && has_grace_period {
            accumulator.pool[batch].give_up_reason = StdOnly::new(|| GiveUpReason::MissingTopic);
        }
        accumulator.pool.give_up(batch, error);
        brokers.context.wake_now();
    } else if matches!(obstacle, AssignmentObstacle::Metadata(_)) {
        brokers.request_metadata_refresh();
    }
}
