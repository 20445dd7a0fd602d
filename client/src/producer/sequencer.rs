//! The rules of idempotence, for one partition.
//!
//! A broker keeps a producer's epoch and last five batches per partition. It forgets them once the last batch's
//! timestamp is older than `producer.id.expiration.ms`, and accepts any sequence from a producer that it does not know.
//! The rules follow from that:
//!
//! 1. The records of a batch in doubt keep their sequence numbers. They are repeated only while the broker must remember them.
//! 2. Batches are pipelined only on evidence. An acknowledgement on the same connection shows that the broker knows the
//!    producer, and so refuses a batch that overtakes another. A batch's first record travels alone if it is larger than what
//!    the partition has acknowledged, because its refusal would leave all records after it in doubt for good.
//! 3. After a failure, the oldest unconfirmed batch, the *head*, is sent alone. Only the head is given up or split.
//! 4. A sequence number belongs to one record. After a gap, a new epoch starts once no batch is in doubt.
//! 5. The first attempt of a repeated batch may still be on its way. Old timestamps would make the broker forget that
//!    batch, so they are sent with a new producer ID.
//! 6. A batch is split within its epoch, even in doubt. The broker accepts the first part only if it has not stored the
//!    original, and then refuses the original. Otherwise it answers `OUT_OF_ORDER_SEQUENCE_NUMBER`. That confirms nothing,
//!    because the leader answers from its own log before replication, so the whole batch ends as unknown.
//! 7. A batch that [keeps failing](super::retry) is split in the same way, into a small *probe* and the rest. If the broker
//!    refuses the probe for its sequence numbers, the whole batch is sent again, so that the broker can confirm it.
//! 8. A broker that restarts keeps only the last batch, and answers the repeat of an earlier one with
//!    `OUT_OF_ORDER_SEQUENCE_NUMBER`. That batch then *awaits its successor*, which becomes the head. A broker that
//!    remembers the producer leaves no gap, so the successor's acknowledgement confirms both. A broker also forgets
//!    a producer whose records retention has deleted, so the log must still contain the last acknowledged batch.

use super::config::{Acks, ProducerConfig};
use super::encoded_batch::ProducerFields;
use super::expiry_clock::ProducerExpiryClock;
use super::pool::{BatchPool, BatchQueue};
use super::producer_batch::ProducerBatch;
use super::producer_id::ProducerIdManager;
use super::rejection::{Rejection, is_returned_before_append, may_blame_codec};
use super::retry::{AttemptFailure, SMALL_BATCH_LEN};
use super::sequence_state::{SequenceReset, SequenceState};
use super::window::MIN_WINDOW_LEN;
use crate::cluster::{Backoff, BrokerError, Brokers, SentRequest};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::Error;
use crate::slot::{BatchSlot, SocketSlot};
use kafka_view::{ApiKey, ErrorCode};

/// After a broker has refused a batch as too large, each stored batch raises the partition's size limit by this fraction, because
/// the topic's limit may have been raised. If the topic's limit is unchanged, one batch in about 45 is refused and split.
const BATCH_LIMIT_GROWTH_DIVISOR: usize = 64;

/// The batch queue of one partition, and the state that decides which batch may be sent next, and with which sequence numbers.
#[derive(Clone, Copy)]
pub(super) struct PartitionSequencer {
    pub queue: BatchQueue,
    /// The size to which batches are split. It drops when the broker refuses a batch as too large, and grows with each stored
    /// batch.
    max_batch_len: usize,
    pub backoff: Backoff,
    /// How long the latest acknowledgement has taken.
    pub latest_response_ms: u16,
    /// Why the latest attempt failed.
    last_error: Option<Error>,
    sequence_state: SequenceState,
    /// A lower bound for the timestamp of the last batch that the broker has stored, from which the broker counts the producer's
    /// expiry. It does not cover the head and later batches, whose timestamps are checked separately.
    last_batch_timestamp: i64,
    /// The base offset of the last acknowledged head. It becomes `NOT_IN_LOG` as soon as an acknowledgement's log start offset
    /// fails to show that the log still contains that batch.
    last_acked_head_offset: i64,
    /// The request that has stored a head in this epoch, unless an attempt has failed or the connection has changed since.
    /// Batches are pipelined only while there is one.
    confirming_request: Option<SentRequest>,
    /// The size up to which the partition is known to accept a batch with one record.
    accepted_len: usize,
    /// Whether batches are sent uncompressed, because the broker has refused the codec.
    is_codec_refused: bool,
}

const NOT_IN_LOG: i64 = -1;

const OUT_OF_ORDER: Error = Error::Broker(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);

impl PartitionSequencer {
    pub const NEW: Self = PartitionSequencer {
        queue: BatchQueue::EMPTY,
        max_batch_len: usize::MAX,
        backoff: Backoff::NONE,
        latest_response_ms: 0,
        last_error: None,
        sequence_state: SequenceState::NEW,
        last_batch_timestamp: i64::MIN,
        last_acked_head_offset: NOT_IN_LOG,
        confirming_request: None,
        accepted_len: SMALL_BATCH_LEN,
        is_codec_refused: false,
    };

    /// The size to which batches are split.
    pub fn max_batch_len(&self) -> usize {
        self.max_batch_len
    }

    /// Why the latest attempt failed.
    pub fn last_error(&self) -> Option<Error> {
        self.last_error
    }

    pub fn is_codec_refused(&self) -> bool {
        self.is_codec_refused
    }

    /// The oldest batch that is neither stored nor awaits its successor.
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
        find_in_sent_range(pool, Some(first), &|batch| batch.may_be_forgotten(clock)).is_none()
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

    /// Shortens the idle head to a probe if its history calls for one. A head in doubt stays whole if the probe's records
    /// are so old that a broker would forget the producer after storing them.
    pub fn probe_if_needed(
        &mut self,
        pool: &mut BatchPool<'_>,
        head: BatchSlot,
        window_len: usize,
        clock: &ProducerExpiryClock,
    ) {
        let (batch, memory) = pool.batch_and_memory_mut(head);
        if !batch.needs_probe(window_len) {
            return;
        }
        let mut probe = *batch;
        probe.start_probe(memory);
        if !probe.is_in_doubt() || !probe.may_be_forgotten(clock) {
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
            if clock.would_expire_once_stored(&front_only.front) {
                self.sequence_state.require_reset(
                    SequenceReset::ProducerId,
                    "old timestamps would make the broker forget a repeated batch",
                );
                self.confirming_request = None;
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
            || self.last_error.and_then(Rejection::of).is_some_and(Rejection::is_sequence_mismatch);
        if is_gap
            && !may_be_overtaken
            && find_in_sent_range(pool, Some(head), &ProducerBatch::has_unresolved_attempt).is_some()
        {
            self.sequence_state.on_batch_repeated();
            for_each_in_sent_range(pool, head, &ProducerBatch::on_sequence_gap_before);
        }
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
        self.confirming_request = None;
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
        if self.confirming_request.is_none()
            || self.starts_with_untried_size(&pool[head], pool.memory(head))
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
        let needs_to_be_head = clock.would_expire_once_stored(&batch.encoded.front)
            || self.starts_with_untried_size(batch, pool.memory(slot));
        (batch.is_queued() && can_be_pipelined && !needs_to_be_head).then_some(slot)
    }

    /// Whether the batch's first record may be too large for the partition.
    fn starts_with_untried_size(&self, batch: &ProducerBatch, memory: &[u8]) -> bool {
        batch.encoded.front.len > self.accepted_len && batch.encoded.min_front_len(memory) > self.accepted_len
    }

    /// Ends pipelining unless the broker has confirmed the epoch on the connection that is about to get a batch. A broker that
    /// has restarted may have forgotten the producer.
    pub fn on_sending(&mut self, brokers: &Brokers<'_>, socket: SocketSlot) {
        self.confirming_request.take_if(|request| !request.was_sent_on_connection(&brokers.sockets, socket));
    }

    /// Splits a closed batch to `limit`, to the topic's limit, and as rule 2 requires. A batch in doubt stays as it is.
    pub fn split_to_fit(&self, batch: &mut ProducerBatch, memory: &[u8], limit: usize) {
        if !batch.is_in_doubt() {
            let limit = if self.starts_with_untried_size(batch, memory) { 0 } else { self.max_batch_len.min(limit) };
            batch.hold_back_beyond(memory, limit);
        }
    }

    /// Gives a closed batch sequence numbers, unless it has some, and returns its header fields.
    pub fn assign_sequence(&mut self, batch: &mut ProducerBatch, clock: &ProducerExpiryClock) -> ProducerFields {
        if batch.is_in_doubt() {
            self.sequence_state.on_batch_repeated();
        }
        let sequence = match batch.sequence() {
            Some(sequence) => sequence,
            None => {
                let sequence = self.sequence_state.reserve_sequence_numbers(batch.encoded.record_count());
                batch.set_sequence(sequence, clock.attempt_time());
                sequence
            }
        };
        self.sequence_state.producer_fields(sequence)
    }

    /// Notes the size of an acknowledged batch. If it may have been compressed, its size says little about a single record's.
    pub fn on_size_accepted(&mut self, pool: &BatchPool<'_>, slot: BatchSlot, config: &ProducerConfig<'_>) {
        let batch = &pool[slot].encoded;
        let len = if config.compression.is_some() { batch.min_front_len(pool.memory(slot)) } else { batch.front.len };
        self.accepted_len = self.accepted_len.max(len);
        self.max_batch_len = self.max_batch_len.saturating_add(self.max_batch_len / BATCH_LIMIT_GROWTH_DIVISOR + 1);
    }

    /// Marks an acknowledged batch as stored. If it is the head, this also gives an outcome to the batches that await it. Either
    /// offset is -1 if the response does not include it.
    pub fn on_stored(&mut self, pool: &mut BatchPool<'_>, slot: BatchSlot, base_offset: i64, log_start_offset: i64) {
        let is_head = self.head(pool) == Some(slot);
        let request = pool[slot].sent_request();
        pool[slot].on_stored((base_offset >= 0).then_some(base_offset));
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
        self.confirming_request = request.filter(|_| !self.sequence_state.needs_reset());
        self.last_acked_head_offset = base_offset.max(NOT_IN_LOG);
    }

    /// Confirms the batches that await the acknowledged batch `stored`. Unless a new epoch is pending, this also ends the backoff.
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

    /// Requeues a batch whose request was lost. It is in doubt if the request `may_have_arrived`.
    pub fn on_lost(
        &mut self,
        pool: &mut BatchPool<'_>,
        slot: BatchSlot,
        cause: Error,
        failure: AttemptFailure,
        may_have_arrived: bool,
    ) {
        let is_head = self.head(pool) == Some(slot);
        let batch = &mut pool[slot];
        if may_have_arrived {
            batch.on_attempt_in_doubt();
        } else {
            batch.on_attempt_refused();
        }
        batch.retries.record(failure);
        self.confirming_request = None;
        if is_head {
            self.last_error = Some(cause);
            batch.require_backoff();
        }
    }

    /// Requeues a batch that the broker has answered with an error. Returns whether the batch is the head, and the broker
    /// would return the same error for its next attempt.
    pub fn on_error(&mut self, pool: &mut BatchPool<'_>, slot: BatchSlot, error: BrokerError, acks: Acks) -> bool {
        let is_head = self.head(pool) == Some(slot);
        let batch = &mut pool[slot];
        let is_refused = is_returned_before_append(error.code, acks);
        if is_refused {
            batch.on_attempt_refused();
        } else {
            batch.on_attempt_in_doubt();
        }
        self.confirming_request = None;
        // The error of a later batch may follow from the head's.
        if !is_head {
            return false;
        }
        let rejection = Rejection::of(error.error());
        match rejection {
            Some(Rejection::TooLarge) => self.on_too_large(batch),
            Some(_) => {}
            None => batch.require_backoff(),
        }
        batch.retries.record(if is_refused && rejection.is_none() {
            AttemptFailure::Blocked
        } else {
            AttemptFailure::OtherError
        });
        self.last_error = Some(error.error());
        !error.is_transient()
    }

    fn on_too_large(&mut self, batch: &ProducerBatch) {
        let len = batch.encoded.front.len;
        debug!("a batch of {} bytes is too large", len);
        self.accepted_len = self.accepted_len.min(len / 2).max(SMALL_BATCH_LEN);
        if batch.encoded.can_split() {
            self.max_batch_len = len / 2;
        }
    }

    /// Stops compressing if the broker may have refused the head's codec, and queues the head again. Returns whether it did.
    pub fn try_without_codec(&mut self, pool: &mut BatchPool<'_>, slot: BatchSlot, code: ErrorCode) -> bool {
        let has_own_codec = pool[slot].encoded.is_precompressed();
        if self.is_codec_refused || has_own_codec || !may_blame_codec(code) || self.head(pool) != Some(slot) {
            return false;
        }
        self.is_codec_refused = true;
        self.confirming_request = None;
        pool[slot].on_attempt_refused();
        true
    }

    /// Handles an error that the broker would return again for the same head. Depending on the error, the head is split,
    /// renumbered, restored after its probe, left to await its successor, or given up.
    pub fn recover_head(&mut self, pool: &mut BatchPool<'_>, head: BatchSlot, error: Error) {
        let (batch, memory) = pool.batch_and_memory_mut(head);
        let rejection = Rejection::of(error);
        if rejection == Some(Rejection::Fenced) {
            self.sequence_state.require_reset(SequenceReset::ProducerId, "the broker has fenced it");
        }
        match rejection {
            Some(Rejection::TooLarge) if batch.encoded.can_split() => {
                batch.hold_back_beyond(memory, self.max_batch_len);
            }
            Some(rejection) if rejection.is_sequence_mismatch() && !batch.is_in_doubt() => {
                self.sequence_state.require_reset(SequenceReset::Epoch, "the broker expects other numbers");
                batch.require_backoff();
            }
            Some(Rejection::OutOfOrder) => {
                let is_restored = batch.restore_after_probe(memory, error);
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
        self.confirming_request = None;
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

#[cfg(test)]
mod tests {
    use super::super::encoded_batch::{EncodedBatch, RecordInfo};
    use super::super::pool::{AllocationPolicy, with_pool};
    use super::super::window::SendWindow;
    use super::*;
    use crate::time::{MIN_UNIX_MS, Time};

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
        let batch = &mut pool[slot];
        let fields = sequencer.assign_sequence(batch, &clock(NOW));
        batch.on_sent(SentRequest::new(SocketSlot::FIRST, 0), SendWindow::new(0).snapshot(0));
        Some((fields.epoch, fields.sequence))
    }

    fn refuse(sequencer: &mut PartitionSequencer, pool: &mut BatchPool<'_>, head: BatchSlot, code: ErrorCode) {
        let error = BrokerError::new(ApiKey::PRODUCE, code);
        assert!(sequencer.on_error(pool, head, error, Acks::All));
        sequencer.recover_head(pool, head, error.error());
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
            sequencer.on_lost(pool, first, Error::TimedOut, AttemptFailure::TimedOut, true);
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
                sequencer.on_lost(pool, third, Error::TimedOut, AttemptFailure::TimedOut, true);
                refuse(&mut sequencer, pool, second, code);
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
            refuse(&mut sequencer, pool, first, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
            assert_eq!(send(&mut sequencer, pool), Some((1, 0)));
        });
    }
}
