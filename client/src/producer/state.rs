//! The public `Producer`: how it accepts records, hands out their outcomes, and what each step does.

mod pauses;

use super::accumulator::{AppendContext, RecordAccumulator};
use super::attendance::Attendance;
use super::backlog::{QueueLimit, is_queue_too_long_for_link};
use super::config::ProducerConfig;
use super::delivery::Delivery;
use super::dispatch::ProduceDispatcher;
use super::encoded_batch::{self, EncodedBatch, ID_LEN, RecordInfo, SINGLE_RECORD_OVERHEAD};
use super::expiry_clock::ProducerExpiryClock;
use super::memory::{Memory, ProducerParts};
use super::partitioner::{Partitioner, RecordDestination};
use super::pool::BatchPool;
use super::producer_id::ProducerIdManager;
use super::record::Record;
use super::response::ProduceResponseReader;
use crate::bytes::CountingWriter;
use crate::cluster::{Brokers, Cluster};
use crate::connection::LoginFailure;
use crate::error::{Error, Invalid};
use crate::machine::{Machine, Socket};
use crate::platform::IS_HOST;
use crate::slot::BatchSlot;
use crate::time::Time;
use core::fmt;
use kafka_view::Str;
use kafka_view::compression::Codec;
use kafka_view::records::RecordBatch;

/// A sans-IO producer. Drive it as a [`Machine`], and take each [`delivery`](Self::delivery).
///
/// If `advance` is called over a second late, the time since its previous call counts against no delivery timeout.
pub struct Producer<'m> {
    /// Whether the latest step has left work that needs neither a backoff nor lingering to end.
    has_work_in_progress: bool,
    accumulator: RecordAccumulator<'m>,
    partitioner: Partitioner<'m>,
    dispatcher: ProduceDispatcher<'m>,
    producer_ids: ProducerIdManager,
    cluster: Cluster<'m>,
    responses: ProduceResponseReader<'m>,
}

impl<'m> Producer<'m> {
    /// Creates a producer that connects on demand. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N, Q>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        Self::with_attendance(config, memory, entropy, Attendance::Stepping)
    }

    pub(crate) fn with_attendance<const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N, Q>,
        entropy: [u8; 32],
        attendance: Attendance,
    ) -> Result<Self, Error> {
        let growth_limit = if memory.can_grow() { config.growth_limit() } else { 0 };
        let (mut parts, _) = memory.divide_into_parts(config, 0, entropy)?;
        parts.accumulator.pool.set_growth_limit(growth_limit);
        parts.accumulator.attendance = attendance;
        parts.cluster.brokers.topics.allow_partial_topics();
        let ProducerParts { cluster, partitioner, accumulator, dispatcher, responses } = parts;
        let producer_ids = ProducerIdManager::new(config.idempotent);
        Ok(Producer {
            has_work_in_progress: false,
            accumulator,
            partitioner,
            dispatcher,
            producer_ids,
            cluster,
            responses,
        })
    }

    /// Accepts a record, with or without a connection.
    ///
    /// # Errors
    ///
    /// The record is not accepted. After [`Error::Full`], drive the producer, take its deliveries and try again.
    /// Otherwise the record is invalid, or can never fit.
    pub fn send(&mut self, record: &Record<'_>, now: Time) -> Result<(), Error> {
        self.send_within(QueueLimit::Memory, record, now)
    }

    pub(crate) fn send_within(&mut self, queue_limit: QueueLimit, record: &Record<'_>, now: Time) -> Result<(), Error> {
        let timestamp = record.timestamp.or(now.date()).unwrap_or(-1);
        if timestamp < -1 {
            return Err(Invalid::Timestamp.into());
        }
        self.expire_partition_counts(now.uptime());
        let Producer { cluster, accumulator, partitioner, .. } = self;
        let brokers = &mut cluster.brokers;
        let to = partitioner.route_record(brokers, accumulator, record.topic, record.partition, record.key)?;
        let info = RecordInfo { id: record.id, timestamp, content_len: record.content_len() };
        let append = AppendContext { now: now.uptime(), source_batch: None };
        // Usually the record fits into an open batch, and no memory has to be allocated.
        if let Some((batch, limit)) = partitioner.find_open_batch(accumulator, to) {
            let is_too_old =
                accumulator.is_too_old_to_join(brokers, to.slot, accumulator.pool[batch].timeout_start(), &append);
            let is_appended = !is_too_old && try_append_record(&mut accumulator.pool, batch, limit, &info, record);
            if is_appended {
                return Ok(());
            }
        }
        accumulator.config().check_max_request_size(info.content_len.saturating_add(SINGLE_RECORD_OVERHEAD))?;
        self.check_queue_limit(queue_limit, to, info.content_len)?;
        let batch = self.partitioner.make_room_for_record(
            &mut self.cluster.brokers,
            &mut self.accumulator,
            to,
            &info,
            &append,
        )?;
        let place = self.accumulator.pool.push_record(batch, &info);
        debug_assert!(place.is_some(), "the room was made for this record");
        record.write_content(&mut CountingWriter::new(place.unwrap_or_default()));
        Ok(())
    }

    /// Expiring a partition count makes new records wait for metadata, in a batch of their own. In an outage, the queued batches may
    /// have left no slot for such a batch, so the counts stay valid while batches are queued and a refresh runs.
    #[inline(always)]
    fn expire_partition_counts(&mut self, now: u64) {
        if self.accumulator.pool.is_empty() || !self.cluster.brokers.is_refreshing_metadata() {
            self.cluster.brokers.expire_partition_counts(now);
        }
    }

    /// Returns the slot of a topic whose partition count the application wants. The count is the one that `send` would use.
    #[cfg(feature = "std")]
    pub(crate) fn look_up_topic(&mut self, name: &str, now: u64) -> Result<crate::slot::TopicSlot, Error> {
        self.expire_partition_counts(now);
        self.partitioner.look_up_topic(&mut self.cluster.brokers, &mut self.accumulator, name, now)
    }

    #[cfg(feature = "std")]
    pub(crate) fn end_lookup(&mut self, topic: crate::slot::TopicSlot) {
        self.partitioner.end_lookup(topic);
    }

    /// Accepts a finished batch, which is one that the application has encoded and perhaps compressed. The producer replaces its
    /// base offset and producer fields. The batch is never split, and its delivery reports the single `id` for all records.
    ///
    /// # Errors
    ///
    /// Those of [`send`](Self::send), and [`Invalid::Batch`].
    pub fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
        now: Time,
    ) -> Result<(), Error> {
        self.send_batch_within(QueueLimit::Memory, topic, partition, batch, id, now)
    }

    pub(crate) fn send_batch_within(
        &mut self,
        queue_limit: QueueLimit,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
        now: Time,
    ) -> Result<(), Error> {
        let count = count_records_if_sendable(&batch).ok_or(Invalid::Batch)?;
        self.accumulator.config().check_max_request_size(batch.size())?;
        let brokers = &mut self.cluster.brokers;
        let to = self.partitioner.route_record(brokers, &mut self.accumulator, topic, Some(partition), None)?;
        self.check_queue_limit(queue_limit, to, batch.size())?;
        let Producer { cluster, accumulator, partitioner, .. } = self;
        let brokers = &mut cluster.brokers;
        let finished = EncodedBatch::from_finished(&batch, count);
        let append = AppendContext { now: now.uptime(), source_batch: None };
        let slot = partitioner.start_batch(brokers, accumulator, to, finished, batch.size() + ID_LEN, &append)?;
        encoded_batch::copy_finished_batch(&batch, id, accumulator.pool.batch_and_memory_mut(slot).1);
        Ok(())
    }

    /// Ends the lingering of the accepted records, so that they are sent as soon as possible.
    pub fn flush(&mut self) {
        self.accumulator.flush();
    }

    /// Gives up all connections before the link goes off. Perform each socket's [action](Socket::action), and do not call
    /// [`advance`](Machine::advance) until the link is back. The producer then connects without a backoff, and has forgotten any
    /// outage.
    ///
    /// Queued records stay queued. A batch in flight is treated as after a broken connection:
    /// it is sent again if that cannot duplicate it, and otherwise ends as unknown.
    pub fn disconnect(&mut self) {
        self.cluster.disconnect();
        self.producer_ids.on_disconnected();
        self.accumulator.on_disconnected(&self.cluster.brokers);
    }

    /// The next outcome. A partition's outcomes come in the order of its records.
    ///
    /// Records keep their memory until their delivery is taken. After a batch has failed or has been split, its partition also
    /// sends nothing more until the delivery is taken.
    pub fn delivery(&mut self) -> Option<Delivery<'_, 'm>> {
        let Producer { cluster, accumulator, partitioner, .. } = self;
        let brokers = &mut cluster.brokers;
        let (topic, queue) = match accumulator.next_deliverable(brokers) {
            Some(slot) => (brokers.topics[slot].topic, &mut accumulator.sequencers[slot].queue),
            None => {
                let mut topics = partitioner.topics_with_unassigned(brokers);
                let topic = topics.find(|topic| {
                    Delivery::first_outcome(&accumulator.pool, partitioner.unassigned_queue(*topic)).is_some()
                })?;
                (topic, partitioner.unassigned_queue(topic))
            }
        };
        Delivery::new(&mut accumulator.pool, queue, brokers.topics.name(topic), &brokers.context)
    }

    /// Whether the delivery of every accepted record has been taken.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.accumulator.pool.is_empty()
    }

    /// Removes and returns an error that retrying is unlikely to fix, such as a wrong password. The records stay queued.
    pub fn take_error(&mut self) -> Option<Error> {
        self.cluster.take_error()
    }

    /// The first 1,024 bytes of the broker's explanation for the latest batch that it answered with an error.
    ///
    /// It needs a host, Produce 8, and a [`request_buffer_len`](crate::Config::request_buffer_len) of at least 4 KiB.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.responses.error_message()
    }

    /// The latest error of a connection. It is cleared when a broker answers again after a failure.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.last_error()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.cluster.login_failure()
    }
}

/// For the adapters.
impl<'m> Producer<'m> {
    pub(crate) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    /// Whether the record's content alone exceeds the memory, even after growing.
    #[cfg(feature = "tokio")]
    pub(crate) fn can_never_fit(&self, record: &Record<'_>) -> bool {
        self.accumulator.pool.check_can_ever_fit(record.content_len()).is_err()
    }

    /// Whether a step should come before the next record: after each full batch, after background steps, and once per
    /// millisecond.
    pub(crate) fn is_step_due(&self, now: Time) -> bool {
        now.uptime() >= self.accumulator.next_step_at()
            || now.uptime() != self.cluster.brokers.context.now()
            || self.has_run_in_background()
    }

    /// Fails the connections that are logging in, after the token source has panicked. They connect again after a backoff.
    #[cfg(feature = "std")]
    pub(crate) fn fail_logins(&mut self) {
        let sockets = &mut self.cluster.brokers.sockets;
        for socket in sockets.slots() {
            let connection = &mut sockets[socket].connection;
            if connection.phase() != crate::connection::ConnectionPhase::Ready {
                connection.fail(crate::error::NetworkError::Other.into());
            }
        }
    }

    /// Discards the error that waits for the application, if the client has recovered, or if no record is left to send.
    #[cfg(feature = "std")]
    pub(crate) fn discard_ended_error(&mut self) {
        let context = &mut self.cluster.brokers.context;
        if !context.has_unreported_error() {
            return;
        }
        if context.current_error().is_none() || self.accumulator.pool.batches().all(|batch| batch.outcome().is_some()) {
            context.take_error();
        }
    }

    /// Passes each partition's deliveries to `take`, up to its first failure.
    #[cfg(feature = "std")]
    pub(crate) fn take_stored_deliveries(&mut self, mut take: impl FnMut(&Delivery<'_, 'm>)) {
        let brokers = &self.cluster.brokers;
        let RecordAccumulator { pool, sequencers, ready, .. } = &mut self.accumulator;
        for slot in brokers.topics.partition_slots() {
            let queue = &mut sequencers[slot].queue;
            while queue.first().is_some_and(|first| pool[first].is_front_stored()) {
                let topic = brokers.topics.name(brokers.topics[slot].topic);
                if let Some(delivery) = Delivery::new(pool, queue, topic, &brokers.context) {
                    take(&delivery);
                }
                ready.mark_changed(slot);
            }
        }
    }

    /// Describes the next delivery if it has failed, and leaves it in its queue.
    #[cfg(feature = "std")]
    pub(crate) fn peek_failed_delivery(&mut self) -> Option<(super::ProduceError, super::FailureContext)> {
        // Its drop would free the batch.
        let delivery = core::mem::ManuallyDrop::new(self.delivery()?);
        let mut error = None;
        super::ProduceError::count(&mut error, delivery.outcome(), delivery.count());
        Some((error?, delivery.failure_context()))
    }

    /// The number of accepted records whose delivery has not been taken.
    #[cfg(feature = "std")]
    pub(crate) fn queued_record_count(&self) -> usize {
        self.accumulator.pool.record_count()
    }

    /// A number that changes whenever there may be room after [`Error::Full`].
    pub(crate) fn dequeued_batch_count(&self) -> usize {
        self.accumulator.pool.dequeued_count()
    }

    /// An uptime by which all batches reach their delivery timeout.
    pub(crate) fn last_delivery_deadline(&self) -> u64 {
        self.accumulator.last_delivery_deadline(self.cluster.brokers.context.now())
    }
}

impl Producer<'_> {
    /// Fails with [`Error::Full`] if the caller should wait, because its record might expire in the queue.
    fn check_queue_limit(&mut self, queue_limit: QueueLimit, to: RecordDestination, len: usize) -> Result<(), Error> {
        if !IS_HOST || queue_limit == QueueLimit::Memory || self.producer_ids.is_stuck() {
            return Ok(());
        }
        let brokers = &mut self.cluster.brokers;
        let unassigned = self.partitioner.unassigned_queue(to.topic);
        if !is_queue_too_long_for_link(brokers, &self.accumulator, unassigned, to, len) {
            return Ok(());
        }
        if to.is_sticky && to.slot.is_some() {
            self.partitioner.switch_sticky_partition(brokers, &self.accumulator, to.topic);
        }
        self.flush();
        Err(Error::Full)
    }
}

/// The number of records in a batch that the application has encoded, or `None` if a producer must not send the batch.
fn count_records_if_sendable(batch: &RecordBatch<'_>) -> Option<usize> {
    let is_plain = !batch.is_transactional() && !batch.is_control() && !matches!(batch.codec(), Codec::Unknown(_));
    let count = batch.records_count()?;
    let has_consecutive_offsets = count > 0 && count - 1 == batch.last_offset_delta();
    let is_valid = is_plain && has_consecutive_offsets && batch.magic() == 2 && batch.verify_crc().is_ok();
    is_valid.then_some(count as usize)
}

/// Appends a record to an open batch if it fits into the batch's memory and within `limit`. Returns whether it did.
#[cfg_attr(target_pointer_width = "64", inline(always))]
fn try_append_record(
    pool: &mut BatchPool<'_>,
    batch: BatchSlot,
    limit: usize,
    info: &RecordInfo,
    record: &Record<'_>,
) -> bool {
    let (batch, memory) = pool.batch_and_memory_mut(batch);
    let Some(place) = batch.encoded.push_record(memory, limit, info) else { return false };
    record.write_content(&mut CountingWriter::new(place));
    true
}

#[cfg(feature = "std")]
impl<'m> crate::cluster::ClusterClient<'m> for Producer<'m> {
    fn as_brokers(&self) -> &crate::cluster::Brokers<'m> {
        &self.cluster.brokers
    }

    fn as_brokers_mut(&mut self) -> &mut crate::cluster::Brokers<'m> {
        &mut self.cluster.brokers
    }

    fn broker_message(&self) -> Option<kafka_view::Str<'_>> {
        self.error_message()
    }

    fn blocked_partition(&self) -> Option<crate::cluster::BlockedPartition<'_>> {
        let topics = &self.cluster.brokers.topics;
        topics.partitions().find_map(|(slot, partition)| {
            let sequencer = &self.accumulator.sequencers[slot];
            let error = match sequencer.last_error() {
                _ if sequencer.queue.is_empty() => return None,
                _ if partition.leader < 0 => topics.error(partition.topic).unwrap_or(super::accumulator::NO_LEADER),
                Some(error @ Error::Broker(..)) if error.is_retriable() => error,
                _ => return None,
            };
            Some(crate::cluster::BlockedPartition {
                topic: topics.name(partition.topic),
                index: partition.index,
                error,
            })
        })
    }
}

impl<'m> Machine<'m> for Producer<'m> {
    #[cfg_attr(target_os = "none", inline(always))]
    fn advance(&mut self, now: Time) -> u64 {
        let due_at = self.accumulator.next_step_at();
        let pause_ms = self.accumulator.attendance.begin_step(now.uptime(), self.cluster.brokers.context.now(), due_at);
        self.exclude_pause(pause_ms, now.uptime());
        self.partitioner.forget_idle_topics(&mut self.cluster.brokers, &mut self.accumulator, now.uptime());
        self.cluster.begin_step(now);
        let brokers = &mut self.cluster.brokers;
        let accumulator = &mut self.accumulator;
        if brokers.has_cluster_changed() {
            self.producer_ids.discard_id();
            accumulator.on_cluster_replaced();
        }
        self.partitioner.assign_batches(brokers, accumulator);
        self.partitioner.skip_epochs_of_evicted_partitions(&mut self.producer_ids);
        let has_new_id = self.producer_ids.receive_new_id(brokers);
        if has_new_id || brokers.has_new_metadata() {
            accumulator.ready.request_full_scan_by(now.uptime());
        }
        for socket in brokers.sockets.slots() {
            self.responses.receive(brokers, accumulator, socket, &mut |_| {});
        }
        if !accumulator.pool.is_empty() {
            let clock = ProducerExpiryClock::new(accumulator.config(), now);
            accumulator.check_changed_partitions(brokers, &mut self.producer_ids, &clock);
            self.producer_ids.request_id_if_wanted(brokers);
            self.dispatcher.send_due_batches(brokers, accumulator, &mut self.producer_ids, &clock);
        }
        let next_step_at = self.cluster.end_step();
        self.accumulator.set_next_step_at(next_step_at);
        self.has_work_in_progress = next_step_at <= now.uptime() || self.has_busy_connection();
        next_step_at
    }

    fn on_wait(&mut self, deadline_ms: u64) {
        self.accumulator.attendance.begin_wait(deadline_ms);
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.dispatcher.socket_with_payload(&mut self.cluster, &mut self.accumulator.pool, index)
    }
}

impl fmt::Debug for Producer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Producer({:?})", self.cluster)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Action;

    #[test]
    fn after_an_invalid_slot_nothing_is_written_and_the_error_stays() {
        let config = ProducerConfig::new("broker");
        let mut memory = Memory::<_>::new(std::vec![0; config.memory_len(1, 6, 500)]);
        let mut producer = Producer::new(&config, &mut memory, [0; 32]).unwrap();
        let now = Time::new(0, None);
        producer.send(&Record::new("t", b"value"), now).unwrap();
        producer.advance(now);
        producer.socket(0).unwrap().connected();
        producer.advance(now);
        assert_eq!(producer.socket(0).unwrap().action(), Some(Action::Write));

        producer.brokers().context.corrupt();
        assert_eq!(producer.socket(0).unwrap().action(), Some(Action::Close));
        assert_eq!([producer.take_error(), producer.take_error()], [Some(Error::Internal); 2]);
    }
}
