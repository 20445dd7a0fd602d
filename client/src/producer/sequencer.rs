//! The rules of idempotence, for one partition.
//!
//! A broker keeps a producer's epoch and last five batches per partition. It forgets them once the last batch's
//! timestamp is older than `producer.id.expiration.ms`, and accepts any sequence from a producer that it does not know.
//! The rules follow from that:
//!
//! 1. The records of a batch in doubt keep their sequence numbers. They are repeated only while the broker must remember them.
//! 2. Batches are pipelined only while the broker must know the producer, so that it refuses one that overtakes another.
//! 3. After a failure, the oldest unconfirmed batch, the *head*, is sent alone. Only the head is given up or split.
//! 4. A sequence number belongs to one record. After a gap, a new epoch starts once no batch is in doubt.
//! 5. The first attempt of a repeated batch may still be on its way. Old timestamps would make the broker forget that
//!    batch, so they are sent with a new producer ID.
//! 6. A batch is split within its epoch, even in doubt. The broker accepts the first part only if it has not stored the
//!    original, and then refuses the original. Otherwise it answers `OUT_OF_ORDER_SEQUENCE_NUMBER`. That confirms nothing,
//!    because the leader answers from its own log before replication, so the whole batch ends as unknown.
//! 7. A batch in doubt that exceeds the send window is split in the same way, into a small *probe* and the rest. If the broker
//!    refuses the probe, the whole batch is sent again with more time, so that the broker can confirm it as a duplicate.
//! 8. A broker that restarts keeps only the last batch, and answers the repeat of an earlier one with
//!    `OUT_OF_ORDER_SEQUENCE_NUMBER`. That batch then *awaits its successor*, which becomes the head. A broker that
//!    remembers the producer leaves no gap, so the successor's acknowledgement confirms both. A broker also forgets
//!    a producer whose records retention has deleted, so the log must still contain the last acknowledged batch.

use super::config::Acks;
use super::encoded_batch::ProducerFields;
use super::expiry_clock::ProducerExpiryClock;
use super::pool::{BatchPool, BatchQueue};
use super::producer_batch::ProducerBatch;
use super::producer_id::ProducerIdManager;
use super::sequence_state::{SequenceReset, SequenceState};
use super::window::MIN_WINDOW_LEN;
use crate::cluster::{Backoff, BrokerError, SentRequest};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::Error;
use crate::slot::{BatchSlot, SocketSlot};
use kafka_view::{ApiKey, ErrorAction, ErrorCode};

/// After a broker has refused a batch as too large, each stored batch raises the partition's size limit by this fraction, because
/// the topic's limit may have been raised. If the topic's limit is unchanged, one batch in about 45 is refused and split.
const BATCH_LIMIT_GROWTH_DIVISOR: usize = 64;

/// Why an attempt to store a batch has failed.
#[derive(Clone, Copy)]
pub(super) enum AttemptFailure {
    /// The broker has answered with an error.
    Refused(BrokerError),
    /// The response is lost, for this reason.
    Lost(Error),
}

/// The batch queue of one partition, and the state that decides which batch may be sent next, and with which sequence numbers.
#[derive(Clone, Copy)]
pub(super) struct PartitionSequencer {
    pub queue: BatchQueue,
    /// The size to which batches are split. It drops when the broker refuses a batch as too large, and grows with each stored
    /// batch.
    max_batch_len: usize,
    pub backoff: Backoff,
    /// Why the latest attempt failed.
    last_error: Option<Error>,
    sequence_state: SequenceState,
    /// A lower bound for the timestamp of the last batch that the broker has stored, from which the broker counts the producer's
    /// expiry. It does not cover the head and later batches, whose timestamps are checked separately.
    last_batch_timestamp: i64,
    /// The base offset of the last acknowledged head. It becomes `NOT_IN_LOG` as soon as an acknowledgement's log start offset
    /// fails to show that the log still contains that batch.
    last_acked_head_offset: i64,
    /// Whether a head has been stored in this epoch, and no attempt has failed since. Batches are pipelined only then.
    is_epoch_confirmed: bool,
}

const NOT_IN_LOG: i64 = -1;

const OUT_OF_ORDER: Error = Error::Broker(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);

impl PartitionSequencer {
    pub const NEW: Self = PartitionSequencer {
        queue: BatchQueue::EMPTY,
        max_batch_len: usize::MAX,
        backoff: Backoff::NONE,
        last_error: None,
        sequence_state: SequenceState::NEW,
        last_batch_timestamp: i64::MIN,
        last_acked_head_offset: NOT_IN_LOG,
        is_epoch_confirmed: false,
    };

    /// The size to which batches are split.
    pub fn max_batch_len(&self) -> usize {
        self.max_batch_len
    }

    /// Why the latest attempt failed.
    pub fn last_error(&self) -> Option<Error> {
        self.last_error
    }

    /// The oldest batch that is neither stored nor awaits its successor.
    #[cfg_attr(target_os = "none", inline(never))]
    pub fn head(&self, pool: &BatchPool<'_>) -> Option<BatchSlot> {
        let mut batches = pool.iter_queue_from(self.queue.first());
        batches.find(|(_, batch)| !batch.is_stored() && !batch.awaits_successor()).map(|(slot, _)| slot)
    }

    /// Whether the oldest batch has its outcome.
    pub fn has_deliverable_outcome(&self, pool: &BatchPool<'_>) -> bool {
        self.queue.first().is_some_and(|first| pool[first].outcome().is_some())
    }

    /// The head, unless it has an outcome that the application has yet to take.
    pub fn pending_head(&self, pool: &BatchPool<'_>) -> Option<BatchSlot> {
        self.head(pool).filter(|head| pool[*head].outcome().is_none())
    }

    /// The head, if it is queued and nothing is in flight.
    pub fn idle_head(&self, pool: &BatchPool<'_>) -> Option<BatchSlot> {
        self.head(pool).filter(|head| pool[*head].is_queued() && self.socket_in_use(pool).is_none())
    }

    /// The socket of the batches in flight. Sending a later batch on another socket could reorder them.
    pub fn socket_in_use(&self, pool: &BatchPool<'_>) -> Option<SocketSlot> {
        find_in_sent_range(pool, self.head(pool), &|batch| batch.sent_request().is_some())?
            .sent_request()
            .map(SentRequest::socket)
    }

    /// Whether the broker is sure to remember the producer, no matter which of the numbered batches from `first` on it stored
    /// last.
    fn is_producer_remembered(pool: &BatchPool<'_>, first: BatchSlot, clock: &ProducerExpiryClock) -> bool {
        find_in_sent_range(pool, Some(first), &|batch| clock.is_batch_expired(batch)).is_none()
    }

    /// Whether the idle head can be sent without the risk of a duplicate or of reordering.
    pub fn is_safe_to_send(pool: &BatchPool<'_>, head: BatchSlot, clock: &ProducerExpiryClock) -> bool {
        let is_numbered = pool[head].sequence().is_some();
        if pool[head].is_in_doubt() {
            is_numbered && Self::is_producer_remembered(pool, head, clock)
        } else {
            // If a later batch is already stored, sending the head would reorder them. That happens only if the broker forgot the
            // producer too early.
            !(is_numbered && find_in_sent_range(pool, Some(head), &ProducerBatch::is_stored).is_some())
        }
    }

    /// Shortens the idle head to a probe if the head is in doubt and exceeds `limit`. The head stays whole if the probe's records
    /// are so old that a broker would forget the producer after storing them.
    pub fn probe_if_oversized(
        &mut self,
        pool: &mut BatchPool<'_>,
        head: BatchSlot,
        limit: usize,
        clock: &ProducerExpiryClock,
    ) {
        let (batch, memory) = pool.batch_and_memory_mut(head);
        if !batch.needs_probe(limit) {
            return;
        }
        let mut probe = *batch;
        probe.start_probe(memory);
        if !clock.is_batch_expired(&probe) {
            *batch = probe;
            self.lower_last_batch_timestamp(&probe);
        }
    }

    /// Lowers `last_batch_timestamp` to cover a batch that the broker may have stored last. The batch may no longer be the head
    /// when the producer's expiry is checked.
    fn lower_last_batch_timestamp(&mut self, batch: &ProducerBatch) {
        self.last_batch_timestamp = self.last_batch_timestamp.min(batch.broker_timestamp().unwrap_or(i64::MIN));
    }

    /// Gives up the batches that await the idle head's acknowledgement, if the broker may have forgotten the producer. Such a
    /// broker would accept the head even after a gap, so its acknowledgement would prove nothing. Returns whether any batch was
    /// given up.
    pub fn expire_predecessors(
        &mut self,
        pool: &mut BatchPool<'_>,
        head: BatchSlot,
        clock: &ProducerExpiryClock,
    ) -> bool {
        if !clock.is_timestamp_expired(self.last_batch_timestamp) {
            return false;
        }
        self.give_up_predecessors(pool, head)
    }

    /// Ends the batches that await the head as unknown. Returns whether there were any.
    fn give_up_predecessors(&mut self, pool: &mut BatchPool<'_>, head: BatchSlot) -> bool {
        let has_predecessors = self.oldest_awaiting_predecessor(pool, head).is_some();
        while let Some(slot) = self.oldest_awaiting_predecessor(pool, head) {
            self.sequence_state.require_reset(SequenceReset::Epoch, "a batch that was given up may leave a gap");
            pool.give_up(slot, OUT_OF_ORDER);
        }
        has_predecessors
    }

    /// The oldest batch that awaits the acknowledgement of `successor`.
    fn oldest_awaiting_predecessor(&self, pool: &BatchPool<'_>, successor: BatchSlot) -> Option<BatchSlot> {
        let mut earlier = pool.iter_queue_from(self.queue.first()).take_while(|(slot, _)| *slot != successor);
        earlier.find(|(_, batch)| batch.awaits_successor()).map(|(slot, _)| slot)
    }

    /// Starts a new epoch if one is needed, and clears the old sequence numbers of the batches. It first checks whether the
    /// head's timestamps are so old that rule 5 requires a new producer ID. Does nothing while the idle head is in doubt.
    pub fn reset_sequence_if_needed(
        &mut self,
        pool: &mut BatchPool<'_>,
        head: BatchSlot,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) {
        if pool[head].is_in_doubt() {
            return;
        }
        if self.sequence_state.has_resent_batch_in_doubt()
            || find_in_sent_range(pool, Some(head), &ProducerBatch::has_unresolved_attempt).is_some()
        {
            let mut front_only = pool[head].encoded;
            // The send window may shorten the front down to this size.
            front_only.shorten_front(pool.memory(head), self.max_batch_len.min(MIN_WINDOW_LEN));
            if clock.is_timestamp_expired(clock.append_time().unwrap_or(front_only.front.max_timestamp)) {
                self.sequence_state.require_reset(
                    SequenceReset::ProducerId,
                    "old timestamps would make the broker forget a repeated batch",
                );
                self.is_epoch_confirmed = false;
            }
        }
        if self.sequence_state.needs_reset() {
            self.clear_doubts_after_gap(pool, head);
        }
        let has_reset = self.sequence_state.try_start_new_epoch(producer_ids);
        if has_reset {
            for_each_in_sent_range(pool, head, &ProducerBatch::clear_sequence);
        }
    }

    /// If the head is certainly not stored, marks the later batches as not stored either. The head's sequence numbers are then a
    /// gap, and a broker refuses every batch after a gap.
    fn clear_doubts_after_gap(&mut self, pool: &mut BatchPool<'_>, head: BatchSlot) {
        let batch = &pool[head];
        let is_gap = batch.sequence().is_some() && batch.is_queued() && !batch.is_in_doubt();
        // A broker that forgot the producer too early accepts a later batch despite the gap, and then refuses the head's numbers.
        let may_be_overtaken = find_in_sent_range(pool, Some(head), &ProducerBatch::is_stored).is_some()
            || self.last_error.is_some_and(is_sequence_mismatch);
        if is_gap
            && !may_be_overtaken
            && find_in_sent_range(pool, Some(head), &ProducerBatch::has_unresolved_attempt).is_some()
        {
            self.sequence_state.on_batch_repeated();
            for_each_in_sent_range(pool, head, &ProducerBatch::on_sequence_gap_before);
        }
    }

    /// Whether the head would get other sequence numbers before it is sent again.
    pub fn needs_sequence_reset(&self) -> bool {
        self.sequence_state.needs_reset()
    }

    /// Whether records have been sent again with this producer ID while their first attempt may still arrive.
    pub fn has_resent_batch_in_doubt(&self) -> bool {
        self.sequence_state.has_resent_batch_in_doubt()
    }

    /// Uses the producer ID, epoch and sequence number that an outbox has chosen.
    pub fn set_producer_fields(&mut self, fields: ProducerFields) {
        self.sequence_state = SequenceState::starting_at(fields);
    }

    /// Ends the backoff and forgets its cause.
    pub fn clear_failure(&mut self) {
        self.backoff = Backoff::NONE;
        self.last_error = None;
    }

    /// Ends the backoff, and forgets its cause if that was a lost connection.
    pub fn on_disconnected(&mut self, pool: &mut BatchPool<'_>) {
        if let Some(head) = self.head(pool) {
            pool[head].clear_needs_backoff();
        }
        self.backoff.end_pause();
        self.last_error.take_if(|error| matches!(error, Error::Network(_) | Error::TimedOut));
    }

    pub fn on_cluster_replaced(&mut self) {
        self.sequence_state.on_cluster_replaced();
        self.is_epoch_confirmed = false;
    }

    /// The batch that may be sent next.
    pub fn next_sendable(
        &self,
        pool: &BatchPool<'_>,
        max_in_flight: usize,
        clock: &ProducerExpiryClock,
    ) -> Option<BatchSlot> {
        let head = self.head(pool)?;
        if self.idle_head(pool).is_some() {
            return (!self.sequence_state.needs_reset() || pool[head].is_in_doubt()).then_some(head);
        }
        if !self.is_epoch_confirmed
            || clock.is_timestamp_expired(self.last_batch_timestamp)
            || !Self::is_producer_remembered(pool, head, clock)
        {
            return None;
        }
        let is_fully_sent = |batch: &ProducerBatch| {
            batch.is_stored() || (batch.sent_request().is_some() && batch.encoded.held_back_count == 0)
        };
        let (slot, batch) =
            pool.iter_queue_from(Some(head)).take(max_in_flight).find(|(_, batch)| !is_fully_sent(batch))?;
        // Splitting may leave older timestamps in front, and a batch in doubt from an earlier epoch cannot be repeated.
        let can_be_pipelined = if batch.is_in_doubt() {
            batch.sequence().is_some()
        } else {
            batch.encoded.front.len <= self.max_batch_len
        };
        (batch.is_queued() && can_be_pipelined && !clock.would_expire_once_stored(batch)).then_some(slot)
    }

    /// Gives a closed batch sequence numbers, unless it has some, and returns its header fields. A batch that is not in doubt
    /// is first split to `limit` and to the topic's limit.
    pub fn assign_sequence(
        &mut self,
        batch: &mut ProducerBatch,
        memory: &[u8],
        limit: usize,
        clock: &ProducerExpiryClock,
    ) -> ProducerFields {
        if batch.is_in_doubt() {
            self.sequence_state.on_batch_repeated();
        } else {
            batch.hold_back_beyond(memory, self.max_batch_len.min(limit));
        }
        let sequence = match batch.sequence() {
            Some(sequence) => sequence,
            None => {
                let sequence = self.sequence_state.reserve_sequence_numbers(batch.encoded.record_count());
                batch.set_sequence(sequence, clock.append_time());
                sequence
            }
        };
        self.sequence_state.producer_fields(sequence)
    }

    /// Marks an acknowledged batch as stored. If it is the head, this also gives an outcome to the batches that await it. Either
    /// offset is -1 if the response does not include it.
    pub fn on_stored(&mut self, pool: &mut BatchPool<'_>, slot: BatchSlot, base_offset: i64, log_start_offset: i64) {
        let is_head = self.head(pool) == Some(slot);
        pool[slot].on_stored((base_offset >= 0).then_some(base_offset));
        self.max_batch_len = self.max_batch_len.saturating_add(self.max_batch_len / BATCH_LIMIT_GROWTH_DIVISOR + 1);
        if !(0..=self.last_acked_head_offset).contains(&log_start_offset) {
            self.last_acked_head_offset = NOT_IN_LOG;
        }
        if !is_head {
            return;
        }
        if self.last_acked_head_offset == NOT_IN_LOG {
            self.give_up_predecessors(pool, slot);
        }
        self.confirm_up_to(pool, slot);
        self.last_acked_head_offset = base_offset.max(NOT_IN_LOG);
    }

    /// Confirms the batches that await the acknowledged batch `stored`. Unless a new epoch is pending, this also ends the backoff
    /// and allows pipelining.
    fn confirm_up_to(&mut self, pool: &mut BatchPool<'_>, stored: BatchSlot) {
        while let Some(slot) = self.oldest_awaiting_predecessor(pool, stored) {
            pool[slot].confirm_by_successor();
        }
        if self.sequence_state.needs_reset() {
            return;
        }
        // A later batch may have been acknowledged first.
        let later =
            pool.iter_queue_from(Some(stored)).take(MAX_IN_FLIGHT).filter(|(_, batch)| batch.is_stored()).last();
        let last = later.map_or(&pool[stored], |(_, batch)| batch);
        self.last_batch_timestamp = last.broker_timestamp().unwrap_or(i64::MIN);
        self.is_epoch_confirmed = true;
        self.clear_failure();
    }

    /// Makes a head that the broker does not recognize await its successor, as rule 8 describes. Returns `false` if the successor
    /// cannot confirm the head.
    fn defer_to_successor(&mut self, pool: &mut BatchPool<'_>, head: BatchSlot) -> bool {
        let batch = pool[head];
        let Some(next) = pool.next_in_queue(head).filter(|next| batch.can_be_confirmed_by(&pool[*next])) else {
            return false;
        };
        // After a batch was given up, the error may be for the gap that it left.
        if self.sequence_state.needs_reset() || self.last_acked_head_offset == NOT_IN_LOG {
            return false;
        }
        debug!("the broker does not recognize a batch in doubt, so the next batch has to confirm it");
        self.lower_last_batch_timestamp(&batch);
        pool[head].await_successor();
        if pool[next].is_front_stored() {
            self.confirm_up_to(pool, next);
        } else {
            pool[next].inherit_delivery_timeout(&batch);
        }
        true
    }

    /// Queues a batch again after a failed attempt. If it is the head, this also decides how the partition goes on.
    pub fn on_failure(&mut self, pool: &mut BatchPool<'_>, slot: BatchSlot, failure: AttemptFailure, acks: Acks) {
        let is_head = self.head(pool) == Some(slot);
        let batch = &mut pool[slot];
        match failure {
            AttemptFailure::Refused(broker_error) if is_returned_before_append(broker_error.code, acks) => {
                batch.on_attempt_refused()
            }
            _ => batch.on_attempt_in_doubt(),
        }
        let error = match failure {
            AttemptFailure::Refused(broker_error) => {
                // The link has carried the whole batch.
                batch.rule_out_probe();
                broker_error.error()
            }
            AttemptFailure::Lost(cause) => cause,
        };
        self.is_epoch_confirmed = false;
        if !is_head {
            return;
        }
        self.last_error = Some(error);
        match failure {
            AttemptFailure::Refused(broker_error) if !broker_error.is_transient() => {
                self.on_head_refused(pool, slot, broker_error)
            }
            _ => batch.require_backoff(),
        }
    }

    /// Handles an error that the broker would return again for the same head. Depending on the error, the head is split,
    /// renumbered, restored after its probe, left to await its successor, or given up.
    fn on_head_refused(&mut self, pool: &mut BatchPool<'_>, head: BatchSlot, broker_error: BrokerError) {
        let error = broker_error.error();
        let (batch, memory) = pool.batch_and_memory_mut(head);
        match broker_error.action {
            ErrorAction::SplitBatch if batch.encoded.can_split() => {
                debug!("splitting a batch of {} bytes, because it is too large", batch.encoded.front.len);
                self.max_batch_len = batch.encoded.front.len / 2;
                batch.hold_back_beyond(memory, self.max_batch_len);
            }
            ErrorAction::RenewProducerId if !batch.is_in_doubt() => {
                self.sequence_state.require_reset(SequenceReset::Epoch, "the broker expects other numbers");
                batch.require_backoff();
            }
            _ if broker_error.code == ErrorCode::INVALID_PRODUCER_EPOCH && !batch.is_in_doubt() => {
                self.sequence_state.require_reset(SequenceReset::ProducerId, "the broker knows a later epoch");
                batch.require_backoff();
            }
            _ if error == OUT_OF_ORDER => {
                let is_restored = batch.restore_after_probe(memory);
                if is_restored {
                    return;
                }
                let is_deferred = self.defer_to_successor(pool, head);
                if !is_deferred {
                    self.give_up_head(pool, head, error);
                }
            }
            _ => self.give_up_head(pool, head, error),
        }
    }

    /// Ends the head as refused or unknown, together with the batches that await it.
    pub fn give_up_head(&mut self, pool: &mut BatchPool<'_>, head: BatchSlot, error: Error) {
        if pool[head].sequence().is_some() {
            self.sequence_state.require_reset(SequenceReset::Epoch, "a batch that was given up leaves a gap");
        }
        self.clear_doubts_after_gap(pool, head);
        self.is_epoch_confirmed = false;
        self.give_up_predecessors(pool, head);
        pool.give_up(head, error);
    }
}

/// Finds a matching batch among the `MAX_IN_FLIGHT` batches from `head` on. Only those can have been sent, and a queue may hold
/// thousands more.
#[cfg_attr(not(target_os = "none"), inline(always))]
fn find_in_sent_range<'p>(
    pool: &'p BatchPool<'_>,
    head: Option<BatchSlot>,
    matches: &dyn Fn(&ProducerBatch) -> bool,
) -> Option<&'p ProducerBatch> {
    pool.iter_queue_from(head).take(MAX_IN_FLIGHT).map(|(_, batch)| batch).find(|batch| matches(batch))
}

/// Calls `change` for the `MAX_IN_FLIGHT` batches from `head` on, which are the only ones that can have been sent.
fn for_each_in_sent_range(pool: &mut BatchPool<'_>, head: BatchSlot, change: &dyn Fn(&mut ProducerBatch)) {
    let mut next = Some(head);
    for _ in 0..MAX_IN_FLIGHT {
        let Some(slot) = next else { break };
        change(&mut pool[slot]);
        next = pool.next_in_queue(slot);
    }
}

/// Whether an error says that a batch's producer ID, epoch or sequence number does not match the broker's state.
fn is_sequence_mismatch(error: Error) -> bool {
    matches!(
        error,
        Error::Broker(
            _,
            ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
                | ErrorCode::UNKNOWN_PRODUCER_ID
                | ErrorCode::INVALID_PRODUCER_EPOCH
        )
    )
}

/// Whether a broker returns this error only before it appends.
///
/// `KAFKA_STORAGE_ERROR` can interrupt an append.
fn is_returned_before_append(code: ErrorCode, acks: Acks) -> bool {
    // With `acks=all`, a broker also returns these errors after appending, while the request waits for the replicas.
    if matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
        return acks == Acks::Leader;
    }
    matches!(
        code,
        ErrorCode::CORRUPT_MESSAGE
            | ErrorCode::LEADER_NOT_AVAILABLE
            | ErrorCode::MESSAGE_TOO_LARGE
            | ErrorCode::INVALID_TOPIC_EXCEPTION
            | ErrorCode::RECORD_LIST_TOO_LARGE
            | ErrorCode::NOT_ENOUGH_REPLICAS
            | ErrorCode::INVALID_REQUIRED_ACKS
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::INVALID_TIMESTAMP
            | ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::INVALID_REQUEST
            | ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT
            | ErrorCode::POLICY_VIOLATION
            | ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
            | ErrorCode::INVALID_PRODUCER_EPOCH
            | ErrorCode::UNKNOWN_PRODUCER_ID
            | ErrorCode::UNSUPPORTED_COMPRESSION_TYPE
            | ErrorCode::INVALID_RECORD
            | ErrorCode::THROTTLING_QUOTA_EXCEEDED
    )
}

#[cfg(test)]
mod tests {
    use super::super::config::ProducerConfig;
    use super::super::encoded_batch::{EncodedBatch, RecordInfo};
    use super::super::expiry_clock::MIN_UNIX_MS;
    use super::super::pool::{AllocationPolicy, with_pool};
    use super::super::window::SendWindow;
    use super::*;
    use crate::time::Time;

    const NOW: i64 = 2 * MIN_UNIX_MS;

    fn clock(unix_ms: i64) -> ProducerExpiryClock {
        ProducerExpiryClock::new(&ProducerConfig::new(""), Time::new(0, Some(unix_ms)))
    }

    /// Queues three batches of one record.
    fn sequencer(pool: &mut BatchPool<'_>) -> (PartitionSequencer, [BatchSlot; 3]) {
        let mut sequencer = PartitionSequencer::NEW;
        let slots = [(); 3].map(|()| {
            let slot = pool
                .allocate(&ProducerBatch::new(EncodedBatch::new(NOW), 0), 100, AllocationPolicy::UNRESTRICTED)
                .unwrap();
            let (batch, memory) = pool.batch_and_memory_mut(slot);
            batch
                .encoded
                .push_record(memory, usize::MAX, &RecordInfo { id: 0, timestamp: NOW, content_len: 1 })
                .unwrap();
            pool.push(&mut sequencer.queue, slot);
            slot
        });
        (sequencer, slots)
    }

    /// Sends what may be sent, and returns its epoch and sequence number.
    fn send(sequencer: &mut PartitionSequencer, pool: &mut BatchPool<'_>) -> Option<(i16, i32)> {
        if let Some(head) = sequencer.idle_head(pool) {
            sequencer.reset_sequence_if_needed(pool, head, &mut ProducerIdManager::known(1), &clock(NOW));
        }
        let slot = sequencer.next_sendable(pool, 5, &clock(NOW))?;
        pool.close(slot);
        let (batch, memory) = pool.batch_and_memory_mut(slot);
        let fields = sequencer.assign_sequence(batch, memory, usize::MAX, &clock(NOW));
        batch.on_sent(SentRequest::new(SocketSlot::FIRST, 0), SendWindow::new(0).snapshot(0));
        Some((fields.epoch, fields.sequence))
    }

    #[test]
    fn batches_are_pipelined_only_once_the_broker_knows_the_producer() {
        with_pool(|pool| {
            let (mut sequencer, [first, ..]) = sequencer(pool);
            assert_eq!([(); 2].map(|()| send(&mut sequencer, pool)), [Some((0, 0)), None]);
            sequencer.on_stored(pool, first, 0, 0);
            assert_eq!([(); 2].map(|()| send(&mut sequencer, pool)), [Some((0, 1)), Some((0, 2))]);
        });
    }

    #[test]
    fn a_batch_in_doubt_keeps_its_numbers_while_the_broker_must_remember_it() {
        with_pool(|pool| {
            let (mut sequencer, [first, ..]) = sequencer(pool);
            send(&mut sequencer, pool);
            sequencer.on_failure(pool, first, AttemptFailure::Lost(Error::TimedOut), Acks::All);
            assert_eq!(
                [NOW, NOW + 86_400_000].map(|now| PartitionSequencer::is_safe_to_send(pool, first, &clock(now))),
                [true, false]
            );
            assert_eq!(send(&mut sequencer, pool), Some((0, 0)));
        });
    }

    #[test]
    fn a_gap_clears_later_doubts_unless_the_broker_expects_other_numbers() {
        for (code, stays_in_doubt) in
            [(ErrorCode::INVALID_RECORD, false), (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, true)]
        {
            with_pool(|pool| {
                let (mut sequencer, [first, second, third]) = sequencer(pool);
                send(&mut sequencer, pool);
                sequencer.on_stored(pool, first, 0, 0);
                send(&mut sequencer, pool);
                send(&mut sequencer, pool);
                sequencer.on_failure(pool, third, AttemptFailure::Lost(Error::TimedOut), Acks::All);
                sequencer.on_failure(
                    pool,
                    second,
                    AttemptFailure::Refused(BrokerError::new(ApiKey::PRODUCE, code)),
                    Acks::All,
                );
                send(&mut sequencer, pool);
                assert_eq!(pool[third].is_in_doubt(), stays_in_doubt);
            });
        }
    }

    #[test]
    fn a_refused_batch_is_renumbered_in_a_new_epoch() {
        with_pool(|pool| {
            let (mut sequencer, [first, ..]) = sequencer(pool);
            send(&mut sequencer, pool);
            let broker_error = BrokerError::new(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
            sequencer.on_failure(pool, first, AttemptFailure::Refused(broker_error), Acks::All);
            assert_eq!(send(&mut sequencer, pool), Some((1, 0)));
        });
    }
}
