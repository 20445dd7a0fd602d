//! Holds the queued batches of all partitions, as the Java client's `RecordAccumulator` does.
//!
//! This file moves batches through each step: it handles responses, lost requests and timeouts, and decides which
//! partitions have a batch to send. [`allocation`] finds memory for new records.

mod allocation;

pub(super) use allocation::AppendContext;

use super::attendance::Attendance;
use super::config::ProducerConfig;
use super::expiry_clock::ProducerExpiryClock;
use super::outcome::GiveUpReason;
use super::pool::BatchPool;
use super::producer_batch::ProducerBatch;
use super::producer_id::ProducerIdManager;
use super::ready::{DueLeader, ReadyPartitions};
use super::retry::AttemptFailure;
use super::sequencer::PartitionSequencer;
use super::window::SendWindow;
use crate::cluster::{BrokerError, Brokers, SentRequest};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::{Error, Invalid, NetworkError};
use crate::platform::StdOnly;
use crate::slot::{BatchSlot, PartitionSlot, Table};
use crate::time::NEVER;
use kafka_view::{ApiKey, ErrorCode};

pub(super) const NO_LEADER: Error = Error::Broker(ApiKey::METADATA, ErrorCode::LEADER_NOT_AVAILABLE);

/// Scanning this many partitions, or twice as many batches, is cheap enough to do for each new batch or step.
const CHEAP_SCAN_LEN: usize = 32;

/// A connection that breaks within this fraction of the request timeout after a request began was closed *at once*.
const AT_ONCE_DIVISOR: u32 = 10;

/// The batches of all partitions, from their first record to their outcome.
pub(super) struct RecordAccumulator<'m> {
    config: &'m ProducerConfig<'m>,
    /// A copy of the configuration's `batch_limit`, which is needed for each record.
    batch_limit: usize,
    pub pool: BatchPool<'m>,
    pub sequencers: Table<'m, PartitionSlot, PartitionSequencer>,
    pub ready: ReadyPartitions<'m>,
    pub window: SendWindow,
    pub owner: BatchOwner,
    /// The latest setting that a broker has contradicted, although it accepts the records.
    pub warning: Option<Invalid>,
    pub attendance: Attendance,
    /// The uptime at which the next step is due.
    next_step_at: u64,
}

/// Who may split, renumber or give up a batch.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum BatchOwner {
    Producer,
    /// An outbox has to record each such change in its storage first, so the accumulator only resends its batches.
    Outbox,
}

/// What a Produce response says about one partition.
pub(super) struct ProducePartitionResult {
    /// `None` if the producer does not use the partition.
    pub slot: Option<PartitionSlot>,
    pub code: ErrorCode,
    pub base_offset: i64,
    /// The partition's log start offset, or -1 before Produce 5.
    pub log_start_offset: i64,
    /// Whether the response lacks an append time. In Kafka, that means that the topic keeps the producer's timestamps.
    pub lacks_append_time: bool,
}

impl<'m> RecordAccumulator<'m> {
    pub fn new(
        config: &'m ProducerConfig<'m>,
        pool: BatchPool<'m>,
        sequencers: Table<'m, PartitionSlot, PartitionSequencer>,
        ready: ReadyPartitions<'m>,
    ) -> Self {
        RecordAccumulator {
            config,
            batch_limit: config.batch_limit(),
            pool,
            sequencers,
            ready,
            window: SendWindow::new(config.client.request_timeout_ms),
            owner: BatchOwner::Producer,
            warning: None,
            attendance: Attendance::Stepping,
            next_step_at: NEVER,
        }
    }

    pub fn config(&self) -> &'m ProducerConfig<'m> {
        self.config
    }

    /// The most bytes in a batch of several records. `partition` is `None` while the records wait for metadata.
    pub fn batch_limit(&self, partition: Option<PartitionSlot>) -> usize {
        partition.map_or(self.batch_limit, |slot| self.sequencers[slot].max_batch_len().min(self.batch_limit))
    }

    pub fn next_step_at(&self) -> u64 {
        self.next_step_at
    }

    pub fn set_next_step_at(&mut self, time: u64) {
        self.next_step_at = time;
    }

    /// Makes the next step due by the uptime `time`.
    pub fn request_step_by(&mut self, time: u64) {
        self.next_step_at = self.next_step_at.min(time);
    }

    /// Appends a batch to a partition's queue.
    pub fn enqueue_batch(&mut self, slot: PartitionSlot, batch: BatchSlot) {
        let queue = &mut self.sequencers[slot].queue;
        // If the previous batch is still unsent, it stops lingering now, because new records join the new batch.
        let follows_unsent = queue.last().is_some_and(|last| self.pool[last].is_queued());
        self.pool.push(queue, batch);
        let linger_ms = if self.pool[batch].is_lingering() && !follows_unsent { self.config.linger_ms } else { 0 };
        self.request_step_by(self.pool[batch].queued_at() + u64::from(linger_ms));
        self.ready.mark_changed(slot);
    }

    /// Ends the lingering of all batches.
    pub fn flush(&mut self) {
        self.pool.end_lingering();
        self.ready.end_lingering();
    }

    /// A partition whose oldest batch has its outcome. The caller is expected to take the outcome.
    pub fn next_deliverable(&mut self, brokers: &Brokers<'_>) -> Option<PartitionSlot> {
        self.ready.next_deliverable(brokers, |slot| self.sequencers[slot].has_deliverable_outcome(&self.pool))
    }

    /// Drops all producer IDs and sequence numbers, because another cluster may have given the same ID to another
    /// producer. Batches in doubt then end as unknown.
    pub fn on_cluster_replaced(&mut self) {
        self.sequencers.for_each(PartitionSequencer::on_cluster_replaced);
        self.pool.for_each(&ProducerBatch::clear_sequence);
    }
}

/// Finding the batches to send.
impl RecordAccumulator<'_> {
    /// Checks the partitions that may have changed, and records what each of them waits for.
    pub fn check_changed_partitions(
        &mut self,
        brokers: &mut Brokers<'_>,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) {
        if self.ready.begin_full_scan_if_due(brokers) {
            self.check_all_partitions(brokers, producer_ids, clock);
        }
        while let Some(slot) = self.ready.pop_changed() {
            self.expire_or_prepare_head(brokers, slot, producer_ids, clock);
            self.schedule_partition(brokers, slot, clock);
        }
        brokers.context.wake_at(self.ready.next_full_scan_at());
        debug_assert!(
            brokers
                .topics
                .partition_slots()
                .take(CHEAP_SCAN_LEN)
                .all(|slot| self.is_partition_scheduled(brokers, slot, clock))
        );
    }

    /// The full scan. It checks every partition, marks those with batches as changed, and removes partitions from the leaders'
    /// queues if they no longer have a batch to send to that leader.
    fn check_all_partitions(
        &mut self,
        brokers: &mut Brokers<'_>,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) {
        for slot in brokers.topics.partition_slots() {
            self.expire_or_prepare_head(brokers, slot, producer_ids, clock);
            if !self.sequencers[slot].queue.is_empty() {
                self.ready.mark_changed(slot);
            }
        }
        self.ready.prune_leader_queues(|slot, leader| {
            let next = self.sequencers[slot].next_sendable(&self.pool, self.config.max_in_flight, clock);
            next.is_some() && brokers.topics[slot].leader == leader
        });
    }

    /// Records what a partition waits for: the application, a timeout, the end of a backoff, or its leader.
    fn schedule_partition(&mut self, brokers: &Brokers<'_>, slot: PartitionSlot, clock: &ProducerExpiryClock) {
        let sequencer = &self.sequencers[slot];
        if sequencer.has_deliverable_outcome(&self.pool) {
            self.ready.mark_deliverable(slot);
        }
        if let Some(head) = sequencer.pending_head(&self.pool) {
            self.ready.request_full_scan_by(self.delivery_deadline(head));
        }
        let Some(due_at) = self.next_batch_due_at(slot, clock) else { return };
        if sequencer.backoff.ends_at() > brokers.context.now() {
            self.ready.request_full_scan_by(sequencer.backoff.ends_at());
        } else {
            self.ready.enqueue_for_leader(slot, brokers.topics[slot].leader, due_at);
        }
    }

    /// For debug assertions: whether `ready` already tracks everything that a full scan would find for a partition.
    fn is_partition_scheduled(&self, brokers: &Brokers<'_>, slot: PartitionSlot, clock: &ProducerExpiryClock) -> bool {
        let sequencer = &self.sequencers[slot];
        let is_lost = |request: SentRequest| {
            request.is_finished_or_lost(&brokers.sockets) && brokers.sockets[request.socket()].connection.is_open()
        };
        let mut sent = self.pool.iter_queue_from(sequencer.head(&self.pool)).take(MAX_IN_FLIGHT);
        let has_lost_request = sent.any(|(_, batch)| batch.sent_request().is_some_and(is_lost));
        let deadline = sequencer.pending_head(&self.pool).map_or(NEVER, |head| self.delivery_deadline(head));
        let waits_to_send = sequencer.idle_head(&self.pool).is_some() && self.next_batch_due_at(slot, clock).is_some();
        !has_lost_request
            && self.ready.will_scan_by(deadline)
            && (!waits_to_send || self.ready.will_visit_partition_by(slot, sequencer.backoff.ends_at()))
    }

    /// The uptime at which a partition's next batch has finished lingering and its backoff has ended. It is `None` if the
    /// partition has no batch that may be sent.
    pub fn next_batch_due_at(&self, slot: PartitionSlot, clock: &ProducerExpiryClock) -> Option<u64> {
        let sequencer = &self.sequencers[slot];
        let next = sequencer.next_sendable(&self.pool, self.config.max_in_flight, clock)?;
        let lingers = self.pool[next].is_lingering() && self.pool.next_in_queue(next).is_none();
        let due_at = if lingers { self.pool[next].queued_at() + u64::from(self.config.linger_ms) } else { 0 };
        Some(due_at.max(sequencer.backoff.ends_at()))
    }

    /// The next leader after `previous` for which a request is due.
    pub fn next_due_leader(
        &self,
        brokers: &mut Brokers<'_>,
        previous: Option<DueLeader>,
        clock: &ProducerExpiryClock,
    ) -> Option<DueLeader> {
        self.ready.next_due_leader(brokers, previous, |slot| self.next_batch_due_at(slot, clock))
    }

    /// Whether the next batch for a leader is known to be open and shorter than `len` bytes.
    pub fn is_next_batch_open_and_small(&self, leader: DueLeader, len: usize) -> bool {
        let Some(slot) = self.ready.longest_waiting_partition(leader) else { return false };
        let mut batches = self.pool.iter_queue_from(self.sequencers[slot].queue.first());
        let next = batches.find(|(_, batch)| batch.is_queued());
        next.is_some_and(|(_, batch)| batch.is_open() && batch.encoded.front.len < len)
    }
}

/// Responses, lost requests and timeouts.
impl RecordAccumulator<'_> {
    /// A partition's batch that is in flight with `request`.
    pub fn batch_in_request(&self, slot: PartitionSlot, request: SentRequest) -> Option<BatchSlot> {
        let mut batches = self.pool.iter_queue_from(self.sequencers[slot].queue.first());
        batches.find(|(_, batch)| batch.sent_request() == Some(request)).map(|(sent, _)| sent)
    }

    /// Applies the result for one partition to the batch that `request` carried.
    pub fn on_partition_result(
        &mut self,
        brokers: &mut Brokers<'_>,
        request: SentRequest,
        result: &ProducePartitionResult,
    ) {
        let Some(slot) = result.slot else { return };
        let Some(sent) = self.batch_in_request(slot, request) else { return };
        let batch = &self.pool[sent];
        let sequencer = &mut self.sequencers[slot];
        if self.pool.has_overflow(&sequencer.queue) {
            // Taking the outcome frees a slot for an overflow batch, which then has to be sent.
            brokers.context.wake_now();
        }
        self.ready.on_batch_answered(request, slot, brokers.context.now());
        if result.code.is_ok() {
            // Only successes count. A broker returns an error faster than it writes a batch, so counting errors would make all
            // other responses look slow.
            if let Some(snapshot) = batch.send_snapshot() {
                self.window.on_response(snapshot, batch.encoded.front.len, brokers.context.now());
                sequencer.latest_response_ms = snapshot.age_ms(brokers.context.now()).try_into().unwrap_or(u16::MAX);
            }
            if self.config.log_append_time && result.lacks_append_time && !batch.is_in_doubt() {
                // This is not an error, because some brokers never report an append time.
                self.warning = Some(log_warning(brokers, slot, Invalid::LogAppendTime));
            }
        }
        // For the first part of a batch in doubt, this error leaves open whether the broker has the other parts too.
        let is_duplicate = result.code == ErrorCode::DUPLICATE_SEQUENCE_NUMBER && !batch.is_split_in_doubt();
        if result.code.is_ok() || is_duplicate {
            sequencer.on_size_accepted(&self.pool, sent, self.config);
            sequencer.on_stored(&mut self.pool, sent, result.base_offset, result.log_start_offset);
            return;
        }
        let broker_error = BrokerError::new(ApiKey::PRODUCE, result.code);
        if self.config.compression.is_some() && sequencer.try_without_codec(&mut self.pool, sent, result.code) {
            self.warning = Some(log_warning(brokers, slot, Invalid::Compression));
            return;
        }
        broker_error.log_for_partition(brokers, request.socket(), slot);
        // Even if it only reports a timeout, the broker may be a former leader that is cut off from its cluster.
        if broker_error.is_transient() {
            brokers.on_leader_error(Some(request.socket()), result.code, &sequencer.backoff);
        }
        let would_recur = sequencer.on_error(&mut self.pool, sent, broker_error, self.config.acks);
        if would_recur && self.owner == BatchOwner::Producer {
            sequencer.recover_head(&mut self.pool, sent, broker_error.error());
        }
    }

    /// Requeues the batches of a partition's lost requests, and then looks at its head, the oldest unconfirmed batch. The head is
    /// given up if it has timed out or cannot be resent safely. Otherwise, if nothing is in flight, the head is prepared for
    /// sending: it gets a backoff, a probe or a new epoch as needed.
    pub fn expire_or_prepare_head(
        &mut self,
        brokers: &mut Brokers<'_>,
        slot: PartitionSlot,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) {
        self.requeue_lost_batches(brokers, slot);
        let sequencer = &self.sequencers[slot];
        let Some(head) = sequencer.pending_head(&self.pool) else { return };
        let is_idle = sequencer.idle_head(&self.pool).is_some();
        if is_idle && self.pool[head].needs_backoff() {
            self.back_off(brokers, slot, head);
        }
        if self.owner == BatchOwner::Outbox {
            return;
        }
        let has_timed_out = brokers.context.poll_timer(self.delivery_deadline(head)).is_ready();
        if has_timed_out || (is_idle && !PartitionSequencer::is_safe_to_send(&self.pool, head, clock)) {
            let reason = if has_timed_out { GiveUpReason::DeliveryTimeout } else { GiveUpReason::UnsafeToResend };
            self.pool[head].give_up_reason = StdOnly::new(|| reason);
            self.give_up_head(brokers, slot, head);
            return;
        }
        if !is_idle {
            return;
        }
        let sequencer = &mut self.sequencers[slot];
        let has_new_outcomes = sequencer.expire_predecessors(&mut self.pool, head, clock);
        if has_new_outcomes {
            brokers.context.wake_now();
            return;
        }
        sequencer.probe_if_needed(&mut self.pool, head, self.window.len(), clock);
        sequencer.reset_sequence_if_needed(&mut self.pool, head, producer_ids, clock);
    }

    /// Starts the pause before the next attempt at a partition's head.
    fn back_off(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot, head: BatchSlot) {
        self.pool[head].clear_needs_backoff();
        let backoff = &mut self.sequencers[slot].backoff;
        brokers.context.back_off(backoff);
        let retries = &self.pool[head].retries;
        if retries.is_stuck() {
            let stuck = self.pool.batches().filter(|batch| batch.retries.is_stuck());
            let stuck_len = stuck.map(|batch| batch.encoded.front.len).sum();
            let pause_ms = retries.min_pause_ms(stuck_len, self.config.delivery_timeout_ms);
            backoff.pause_until(backoff.ends_at().max(brokers.context.now() + pause_ms));
        }
    }

    /// Queues the batches that were in flight again, and lets all partitions send without a backoff.
    ///
    /// The send window shrinks as after any other loss. Otherwise a request that is too large for one wake would never get through.
    pub fn on_disconnected(&mut self, brokers: &Brokers<'_>) {
        for slot in brokers.topics.partition_slots() {
            self.requeue_lost_batches(brokers, slot);
            self.sequencers[slot].on_disconnected(&mut self.pool);
        }
        self.ready.request_full_scan();
    }

    /// Queues a partition's batches again if their request has ended without a result for them.
    fn requeue_lost_batches(&mut self, brokers: &Brokers<'_>, slot: PartitionSlot) {
        let pool = &mut self.pool;
        let sequencer = &mut self.sequencers[slot];
        let mut next = sequencer.head(pool);
        for _ in 0..MAX_IN_FLIGHT {
            let Some(batch) = next else { break };
            let is_lost = pool[batch].sent_request().is_some_and(|it| it.is_finished_or_lost(&brokers.sockets));
            if let Some(snapshot) = pool[batch].send_snapshot().filter(|_| is_lost) {
                let cause = brokers.context.last_error_or_timeout();
                debug!("a batch for {} has no answer: {}", brokers.topics.partition_name(slot), cause);
                let now = brokers.context.now();
                let is_at_once = snapshot.age_ms(now) < self.config.client.request_timeout_ms / AT_ONCE_DIVISOR;
                let failure = match cause {
                    Error::TimedOut | Error::Network(NetworkError::TimedOut) => AttemptFailure::TimedOut,
                    Error::Network(_) if is_at_once => AttemptFailure::ClosedAtOnce,
                    _ => AttemptFailure::Broken,
                };
                self.window.on_loss(snapshot, failure, now);
                // An outbox has already recorded the attempt in its storage.
                let was_cut_short = self.owner == BatchOwner::Producer
                    && pool[batch].sent_request().is_some_and(|it| it.was_cut_short(&brokers.sockets));
                sequencer.on_lost(pool, batch, cause, failure, !was_cut_short);
            }
            next = pool.next_in_queue(batch);
        }
    }

    /// Fails a partition's head. If the head is in flight, its request stays in flight for the sake of the other batches.
    fn give_up_head(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot, head: BatchSlot) {
        let sequencer = &mut self.sequencers[slot];
        let partition = brokers.topics[slot];
        let request = self.pool[head].sent_request();
        let cause = match sequencer.last_error() {
            _ if request.is_some() => Error::TimedOut,
            Some(error) => error,
            None if partition.leader >= 0 => brokers.context.last_error_or_timeout(),
            None => brokers.topics.error(partition.topic).unwrap_or(NO_LEADER),
        };
        // A request that is still being written would read the batch's memory after it is freed.
        if let Some(request) = request.filter(|request| request.is_being_written(&brokers.sockets)) {
            brokers.sockets[request.socket()].connection.fail(cause);
            if request.was_cut_short(&brokers.sockets) {
                self.pool[head].on_attempt_refused();
            }
        }
        warn_if!(
            brokers.admit_topic_warning(partition.topic, cause),
            "giving up a batch for {}: {}",
            brokers.topics.partition_name(slot),
            cause
        );
        sequencer.give_up_head(&mut self.pool, head, cause);
        brokers.context.wake_now();
    }

    /// The uptime at which a batch reaches its delivery timeout.
    fn delivery_deadline(&self, batch: BatchSlot) -> u64 {
        self.capped_delivery_deadline(self.pool[batch].timeout_start(), u32::MAX)
    }

    /// An uptime by which all batches reach their delivery timeout. With few batches, it is the earliest such uptime.
    pub fn last_delivery_deadline(&self, now: u64) -> u64 {
        let latest = if self.pool.len() > 2 * CHEAP_SCAN_LEN { Some(now) } else { self.pool.latest_timeout_start() };
        latest.map_or(NEVER, |start| self.capped_delivery_deadline(start, u32::MAX))
    }

    /// The end of a delivery timeout that starts at `start` and lasts at most `limit_ms`. Returns `NEVER` if no delivery
    /// timeout is configured, whatever the limit, or if the application has been away since before that end.
    pub fn capped_delivery_deadline(&self, start: u64, limit_ms: u32) -> u64 {
        let Some(timeout_ms) = self.config.delivery_timeout_ms else { return NEVER };
        self.attendance.enforceable_deadline(start + u64::from(timeout_ms.min(limit_ms)))
    }
}

/// Logs a warning about a partition's topic, and returns it.
fn log_warning(brokers: &mut Brokers<'_>, slot: PartitionSlot, warning: Invalid) -> Invalid {
    let topic = brokers.topics[slot].topic;
    warn_if!(
        brokers.admit_topic_warning(topic, warning.into()),
        "{}: {}",
        brokers.topics.name(topic),
        Error::from(warning)
    );
    warning
}
