//! The state of one batch on its way from the application to its outcome.
//!
//! A batch is *open* while it accepts records, *queued* until it is sent, then in flight, and finally done. It is *in doubt* if
//! an attempt may have stored it. The sequencer decides on the transitions, and states the rules for them. Splitting a batch
//! divides its records into the *front*, which is sent next, and the *held-back* records after it.

use super::encoded_batch::{EncodedBatch, ProducerFields, sequence_after};
use super::expiry_clock::{FirstAttemptTime, ProducerExpiryClock};
use super::outcome::{GiveUpReason, Outcome};
use super::retry::RetryHistory;
use super::window::{MIN_WINDOW_LEN, SendWindowSnapshot};
use crate::cluster::SentRequest;
use crate::error::Error;
use crate::platform::StdOnly;
use crate::slot::BatchSlot;
use core::num::NonZeroU32;
use kafka_view::records::TimestampType;

/// A batch with its delivery state. Its bytes are in the pool.
#[derive(Clone, Copy)]
pub(super) struct ProducerBatch {
    state: ProducerBatchState,
    pub encoded: EncodedBatch,
    /// The batch after this one in its queue. Only the pool changes it.
    pub next: Option<BatchSlot>,
    partition: Option<NonNegativeI32>,
    /// The sequence number of the first record, in the partition's current epoch. The numbers of the held-back records follow
    /// those of the front.
    sequence: Option<NonNegativeI32>,
    doubt_scope: DoubtScope,
    pub retries: RetryHistory,
    /// It explains the outcome in the errors of the owned producers.
    pub give_up_reason: StdOnly<GiveUpReason>,
    /// Whether the batch has just been queued again, so that a backoff has to come first.
    needs_backoff: bool,
    /// The uptime from which the delivery timeout counts. Each pause of the application postpones it.
    timeout_start: u64,
    /// How far pauses have postponed `timeout_start`. It saturates.
    paused_ms: u32,
    /// The time of the first attempt, by the `ProducerExpiryClock`.
    first_sent_at: i64,
    timestamp_type: TimestampType,
}

/// Which records of a batch an earlier attempt may have stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DoubtScope {
    None,
    Front,
    /// The batch was split while it was in doubt, so the records after the front may be stored too.
    All,
    /// No record can be stored, even if a response is lost. The batch's sequence numbers follow a gap, so the broker refuses it.
    Impossible,
}

/// An `i32` that is not negative. An `Option` of it is half as large, which saves a microcontroller eight bytes per batch.
#[derive(Clone, Copy)]
struct NonNegativeI32(NonZeroU32);

impl NonNegativeI32 {
    const fn new(value: i32) -> Self {
        debug_assert!(value >= 0);
        NonNegativeI32(NonZeroU32::MIN.saturating_add(value as u32))
    }

    fn get(self) -> i32 {
        (self.0.get() - 1) as i32
    }
}

/// How far a batch has come.
#[derive(Clone, Copy)]
enum ProducerBatchState {
    /// The batch accepts more records, and waits for them until `linger_ms` has passed.
    Lingering,
    /// The batch is due, but accepts more records until it is sent.
    Flushed,
    /// The batch accepts no more records, and waits to be sent.
    Closed,
    InFlight(SentRequest, SendWindowSnapshot),
    /// The broker no longer recognizes the batch, so only the acknowledgement of a later one can confirm it.
    AwaitingSuccessor,
    Done(Outcome),
}

impl ProducerBatch {
    pub const fn new(encoded: EncodedBatch, queued_at: u64) -> Self {
        ProducerBatch {
            state: ProducerBatchState::Lingering,
            encoded,
            next: None,
            partition: None,
            sequence: None,
            doubt_scope: DoubtScope::None,
            retries: RetryHistory::NEW,
            give_up_reason: StdOnly::NONE,
            needs_backoff: false,
            timeout_start: queued_at,
            paused_ms: 0,
            first_sent_at: 0,
            timestamp_type: TimestampType::Create,
        }
    }

    /// Adopts the delivery timeout of `other`, the batch that this batch's records come from. Also ends this batch's lingering,
    /// because the records that remain in `other` may be waiting for memory.
    pub fn inherit_timeout_and_flush(&mut self, other: &ProducerBatch) {
        self.state = ProducerBatchState::Flushed;
        self.inherit_delivery_timeout(other);
    }

    /// The partition, unless it depends on metadata that has not arrived.
    pub fn partition(&self) -> Option<i32> {
        self.partition.map(NonNegativeI32::get)
    }

    pub fn set_partition(&mut self, partition: Option<i32>) {
        self.partition = partition.map(NonNegativeI32::new);
    }

    // Queued

    pub fn is_open(&self) -> bool {
        matches!(self.state, ProducerBatchState::Lingering | ProducerBatchState::Flushed)
    }

    pub fn is_lingering(&self) -> bool {
        matches!(self.state, ProducerBatchState::Lingering)
    }

    pub fn is_queued(&self) -> bool {
        matches!(self.state, ProducerBatchState::Lingering | ProducerBatchState::Flushed | ProducerBatchState::Closed)
    }

    pub fn end_lingering(&mut self) {
        if self.is_lingering() {
            self.state = ProducerBatchState::Flushed;
        }
    }

    pub fn close(&mut self) {
        debug_assert!(self.is_queued());
        self.state = ProducerBatchState::Closed;
    }

    /// The uptime from which lingering counts.
    pub fn queued_at(&self) -> u64 {
        self.timeout_start.saturating_sub(self.paused_ms.into())
    }

    /// The uptime from which the delivery timeout counts.
    pub fn timeout_start(&self) -> u64 {
        self.timeout_start
    }

    /// Moves the start of the delivery timeout to a later uptime.
    pub fn postpone_timeout(&mut self, start: u64) {
        let delay_ms = start.saturating_sub(self.timeout_start);
        self.paused_ms = self.paused_ms.saturating_add(delay_ms.try_into().unwrap_or(u32::MAX));
        self.timeout_start = start;
    }

    pub fn require_backoff(&mut self) {
        self.needs_backoff = true;
    }

    /// Whether a backoff has to start before the next attempt.
    pub fn needs_backoff(&self) -> bool {
        self.needs_backoff
    }

    pub fn clear_needs_backoff(&mut self) {
        self.needs_backoff = false;
    }

    // Sequence numbers

    /// The sequence number of the first record, in the partition's current epoch.
    pub fn sequence(&self) -> Option<i32> {
        self.sequence.map(NonNegativeI32::get)
    }

    /// The timestamp from which a broker that stores the front counts the producer's expiry. It is `None` until the batch has
    /// a sequence number. See `ProducerExpiryClock`.
    pub fn broker_timestamp(&self) -> Option<i64> {
        let first_attempt = FirstAttemptTime { at: self.first_sent_at, timestamp_type: self.timestamp_type };
        self.sequence.map(|_| first_attempt.broker_timestamp(&self.encoded.front))
    }

    /// Whether a broker that has stored the numbered batch may have forgotten its producer.
    pub fn may_be_forgotten(&self, clock: &ProducerExpiryClock) -> bool {
        self.broker_timestamp().is_some_and(|timestamp| clock.is_timestamp_expired(timestamp))
    }

    pub fn set_sequence(&mut self, sequence: i32, first_attempt: FirstAttemptTime) {
        debug_assert!(self.sequence.is_none() && !self.is_in_doubt(), "renumbering could duplicate the batch");
        self.sequence = Some(NonNegativeI32::new(sequence));
        self.first_sent_at = first_attempt.at;
        self.timestamp_type = first_attempt.timestamp_type;
    }

    pub fn clear_sequence(&mut self) {
        self.sequence = None;
        if self.doubt_scope == DoubtScope::Impossible {
            self.doubt_scope = DoubtScope::None;
        }
    }

    /// Whether an attempt may have stored the batch.
    pub fn is_in_doubt(&self) -> bool {
        matches!(self.doubt_scope, DoubtScope::Front | DoubtScope::All)
    }

    /// Whether the batch is in doubt or in flight.
    pub fn may_be_stored(&self) -> bool {
        self.is_in_doubt() || self.sent_request().is_some()
    }

    /// Whether the front is only the start of what an earlier attempt may have stored.
    pub fn is_split_in_doubt(&self) -> bool {
        self.doubt_scope == DoubtScope::All || self.retries.original_len().is_some()
    }

    /// Notes that the numbered batch, which an outbox has rebuilt, may be stored. If `is_split`, so may the records after it.
    pub fn mark_in_doubt(&mut self, is_split: bool) {
        debug_assert!(self.sequence.is_some());
        self.doubt_scope = if is_split { DoubtScope::All } else { DoubtScope::Front };
    }

    /// Whether an attempt with the batch's current sequence numbers is in doubt or in flight.
    pub fn has_unresolved_attempt(&self) -> bool {
        self.sequence.is_some() && self.may_be_stored()
    }

    /// Notes that the batch's sequence numbers follow a gap, so that no attempt with these numbers can store it. A batch that is
    /// in doubt from an earlier epoch stays in doubt.
    pub fn on_sequence_gap_before(&mut self) {
        if self.has_unresolved_attempt() {
            self.doubt_scope = DoubtScope::Impossible;
        }
    }

    /// Holds back the records beyond `limit`. Every record keeps its sequence number.
    pub fn hold_back_beyond(&mut self, memory: &[u8], limit: usize) {
        debug_assert!(matches!(self.state, ProducerBatchState::Closed));
        self.encoded.shorten_front(memory, limit);
        if self.is_in_doubt() {
            self.doubt_scope = DoubtScope::All;
        }
    }

    /// Whether the next attempt should send only a probe.
    pub fn needs_probe(&self, window_len: usize) -> bool {
        self.encoded.can_split() && self.retries.calls_for_probe(self.encoded.front.len, window_len)
    }

    /// Shortens the front to a probe. Only a front in doubt may have to be restored.
    pub fn start_probe(&mut self, memory: &[u8]) {
        if self.is_in_doubt() {
            self.retries.start_probe(self.encoded.front.len);
        }
        self.encoded.shorten_front(memory, MIN_WINDOW_LEN);
    }

    /// Restores the original front if the broker has refused a probe, and may confirm the original. Returns whether it did.
    pub fn restore_after_probe(&mut self, memory: &[u8], error: Error) -> bool {
        let Some(len) = self.retries.end_refused_probe(error) else { return false };
        self.encoded.extend_front(memory, len);
        true
    }

    // In flight

    pub fn sent_request(&self) -> Option<SentRequest> {
        if let ProducerBatchState::InFlight(request, _) = self.state { Some(request) } else { None }
    }

    pub fn send_snapshot(&self) -> Option<SendWindowSnapshot> {
        if let ProducerBatchState::InFlight(_, snapshot) = self.state { Some(snapshot) } else { None }
    }

    pub fn on_sent(&mut self, request: SentRequest, snapshot: SendWindowSnapshot) {
        debug_assert!(
            matches!(self.state, ProducerBatchState::Closed) && self.sequence.is_some(),
            "the batch should be sealed"
        );
        self.state = ProducerBatchState::InFlight(request, snapshot);
    }

    pub fn on_stored(&mut self, base_offset: Option<i64>) {
        debug_assert!(self.sent_request().is_some());
        self.state = ProducerBatchState::Done(Outcome::Stored { base_offset });
    }

    /// Queues the batch again after an attempt that has certainly not stored it.
    pub fn on_attempt_refused(&mut self) {
        debug_assert!(self.sent_request().is_some());
        self.state = ProducerBatchState::Closed;
    }

    /// Queues the batch again after an attempt that may have stored it.
    pub fn on_attempt_in_doubt(&mut self) {
        self.on_attempt_refused();
        self.doubt_scope = self.doubt_scope.max(DoubtScope::Front);
    }

    // Awaiting a successor

    /// Whether an acknowledgement of `next` would prove that this batch is stored too. For that, this batch must be in doubt and
    /// unsplit, and `next` must continue its sequence numbers. The front of `next` must be stored, or in doubt and either
    /// queued or in flight.
    pub fn can_be_confirmed_by(&self, next: &ProducerBatch) -> bool {
        let is_whole = self.doubt_scope == DoubtScope::Front && self.encoded.held_back_count == 0;
        let next_sequence = self.sequence().map(|first| sequence_after(first, self.encoded.record_count()));
        let is_consecutive = next_sequence.is_some() && next.sequence() == next_sequence;
        is_whole && is_consecutive && (next.is_front_stored() || next.outcome().is_none() && next.is_in_doubt())
    }

    /// Stops resending the batch. Its successor is resent instead, within this batch's delivery timeout.
    pub fn await_successor(&mut self) {
        debug_assert!(self.is_queued() && self.is_in_doubt());
        self.state = ProducerBatchState::AwaitingSuccessor;
    }

    pub fn awaits_successor(&self) -> bool {
        matches!(self.state, ProducerBatchState::AwaitingSuccessor)
    }

    /// Makes the delivery timeout end together with the timeout of an earlier batch.
    pub fn inherit_delivery_timeout(&mut self, earlier: &ProducerBatch) {
        self.timeout_start = earlier.timeout_start;
        self.paused_ms = earlier.paused_ms;
    }

    /// Marks the batch as stored, because the broker has acknowledged a later one. Its offsets stay unknown.
    pub fn confirm_by_successor(&mut self) {
        debug_assert!(self.awaits_successor());
        self.state = ProducerBatchState::Done(Outcome::Stored { base_offset: None });
    }

    // Done

    /// Ends the batch as refused, or as unknown if it is in flight or in doubt.
    pub fn give_up(&mut self, memory: &mut [u8], error: Error) {
        debug_assert!(self.outcome().is_none(), "a batch has one outcome");
        if self.sent_request().is_some() {
            self.on_attempt_in_doubt();
        }
        if self.doubt_scope == DoubtScope::All {
            self.encoded.extend_front(memory, usize::MAX);
        } else if let Some(len) = self.retries.original_len() {
            self.encoded.extend_front(memory, len);
        }
        self.state = ProducerBatchState::Done(if self.is_in_doubt() {
            Outcome::Unknown(error)
        } else {
            Outcome::Refused(error)
        });
        self.encoded.seal(memory, &ProducerFields::NONE);
    }

    pub fn outcome(&self) -> Option<Outcome> {
        if let ProducerBatchState::Done(outcome) = self.state { Some(outcome) } else { None }
    }

    /// Whether the broker has acknowledged the front. Held-back records may remain.
    pub fn is_front_stored(&self) -> bool {
        matches!(self.state, ProducerBatchState::Done(Outcome::Stored { .. }))
    }

    /// Whether all of its records are stored.
    pub fn is_stored(&self) -> bool {
        self.is_front_stored() && self.encoded.held_back_count == 0
    }

    /// Queues the batch as one that was never sent.
    pub fn requeue_as_new(&mut self) {
        self.state = ProducerBatchState::Closed;
        self.sequence = None;
        self.doubt_scope = DoubtScope::None;
        self.retries = RetryHistory::NEW;
        self.give_up_reason = StdOnly::NONE;
        self.needs_backoff = false;
    }

    /// Drops the front, which has its outcome, and queues the held-back records.
    ///
    /// If the front was stored, the held-back records keep their sequence numbers and are no longer in doubt. Had the broker
    /// stored an earlier attempt that included them, it would have refused the front. If such an attempt still arrives, the
    /// broker refuses it.
    pub fn queue_held_back(&mut self, memory: &mut [u8]) {
        let is_stored = self.is_front_stored();
        let next = self.sequence().filter(|_| is_stored).map(|first| sequence_after(first, self.encoded.front.count));
        self.requeue_as_new();
        self.sequence = next.map(NonNegativeI32::new);
        self.encoded.drop_front(memory);
    }

    /// Gives a requeued batch a new delivery timeout, which starts with a backoff.
    pub fn restart_timeout_with_backoff(&mut self, now: u64) {
        self.timeout_start = now;
        self.paused_ms = 0;
        self.needs_backoff = true;
    }
}

#[cfg(test)]
mod tests {
    use super::super::window::SendWindow;
    use super::*;
    use crate::slot::SocketSlot;

    /// The outcome of a batch that is given up after these attempts. Each says whether it may have stored the batch, or is
    /// `None` while it is in flight.
    fn outcome(attempts: &[Option<bool>]) -> Option<Outcome> {
        let mut batch = ProducerBatch::new(EncodedBatch::new(0), 0);
        batch.close();
        batch.set_sequence(0, ProducerExpiryClock::NEVER_EXPIRES.attempt_time());
        for may_be_stored in attempts {
            batch.on_sent(SentRequest::new(SocketSlot::FIRST, 0), SendWindow::new(0).snapshot(0));
            match may_be_stored {
                Some(true) => batch.on_attempt_in_doubt(),
                Some(false) => batch.on_attempt_refused(),
                None => {}
            }
        }
        batch.give_up(&mut [0; 100], Error::TimedOut);
        batch.outcome()
    }

    #[test]
    fn a_batch_is_refused_only_if_no_attempt_can_have_stored_it() {
        let refused = Some(Outcome::Refused(Error::TimedOut));
        let unknown = Some(Outcome::Unknown(Error::TimedOut));
        assert_eq!([outcome(&[]), outcome(&[Some(false), Some(false)])], [refused; 2]);
        assert_eq!([outcome(&[None]), outcome(&[Some(true), Some(false)])], [unknown; 2]);
    }
}
