//! The state of one batch on its way from the application to its outcome.
//!
//! A batch is *open* while it accepts records, *queued* until it is sent, then in flight, and finally done. It is *in doubt* if
//! an attempt may have stored it. The sequencer decides on the transitions, and states the rules for them. Splitting a batch
//! divides its records into the *front*, which is sent next, and the *held-back* records after it.

use super::encoded_batch::{EncodedBatch, ProducerFields, sequence_after};
use super::outcome::Outcome;
use super::window::{MIN_WINDOW_LEN, SendWindowSnapshot};
use crate::cluster::SentRequest;
use crate::error::Error;
use crate::slot::BatchSlot;
use core::num::NonZeroU32;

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
    probe_state: ProbeState,
    /// How often the broker has refused a probe.
    refused_probes: u8,
    /// Whether the batch has just been queued again, so that a backoff has to come first.
    needs_backoff: bool,
    /// Whether the delivery timeout has been restarted because the application did not drive the producer.
    has_restarted_timeout: bool,
    /// The uptime from which lingering and the delivery timeout count.
    queued_at: u64,
    /// The uptime of the first attempt if brokers set the timestamps, and otherwise `CREATE_TIME`.
    append_time: i64,
}

/// The `append_time` of a batch whose topic keeps the producer's timestamps.
const CREATE_TIME: i64 = i64::MIN;

/// After this many refused probes, a batch ends as unknown. The broker can only confirm the whole batch, and the link is
/// evidently unable to carry it.
pub(crate) const MAX_REFUSED_PROBES: u8 = 8;

/// A *probe* consists of the first records of a batch in doubt that may be too large for the link. See rule 7 of the sequencer.
#[derive(Clone, Copy, PartialEq)]
enum ProbeState {
    /// The front may be replaced by a probe.
    Allowed,
    /// The front is a probe. The value is the length of the original front, in bytes.
    Active(u32),
    /// The next attempt sends the whole front, because the broker has answered the front or has refused its probe.
    RuledOut,
}

/// Which records of a batch an earlier attempt may have stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DoubtScope {
    None,
    Front,
    /// The batch was split while it was in doubt, so held-back records may be stored too.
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
            probe_state: ProbeState::Allowed,
            refused_probes: 0,
            needs_backoff: false,
            has_restarted_timeout: false,
            queued_at,
            append_time: CREATE_TIME,
        }
    }

    /// Adopts the delivery timeout of `other`, the batch that this batch's records come from. Also ends this batch's lingering,
    /// because the records that remain in `other` may be waiting for memory.
    pub fn inherit_timeout_and_flush(&mut self, other: &ProducerBatch) {
        self.state = ProducerBatchState::Flushed;
        self.queued_at = other.queued_at;
        self.has_restarted_timeout = other.has_restarted_timeout;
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

    /// The uptime from which lingering and the delivery timeout count.
    pub fn queued_at(&self) -> u64 {
        self.queued_at
    }

    /// Restarts the delivery timeout, unless it has been restarted before.
    pub fn restart_timeout_once(&mut self, now: u64) {
        if !self.has_restarted_timeout {
            self.has_restarted_timeout = true;
            self.queued_at = now;
            self.end_lingering();
        }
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
        let broker_timestamp =
            if self.append_time == CREATE_TIME { self.encoded.front.max_timestamp } else { self.append_time };
        self.sequence.map(|_| broker_timestamp)
    }

    /// Numbers the batch. `append_time` is the uptime of its first attempt if brokers set the timestamps, and otherwise `None`.
    pub fn set_sequence(&mut self, sequence: i32, append_time: Option<i64>) {
        debug_assert!(self.sequence.is_none() && !self.is_in_doubt(), "renumbering could duplicate the batch");
        self.sequence = Some(NonNegativeI32::new(sequence));
        self.append_time = append_time.unwrap_or(CREATE_TIME);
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

    /// Notes that the numbered batch may have been stored before a restart.
    pub fn mark_in_doubt(&mut self) {
        debug_assert!(self.sequence.is_some());
        self.doubt_scope = self.doubt_scope.max(DoubtScope::Front);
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

    /// Whether the batch is in doubt, exceeds `limit`, and could be replaced by a probe.
    pub fn needs_probe(&self, limit: usize) -> bool {
        self.is_in_doubt()
            && self.encoded.front.len > limit
            && self.encoded.can_split()
            && self.probe_state == ProbeState::Allowed
    }

    /// Shortens the front to a probe.
    pub fn start_probe(&mut self, memory: &[u8]) {
        self.probe_state = ProbeState::Active(u32::try_from(self.encoded.front.len).unwrap_or(u32::MAX));
        self.encoded.shorten_front(memory, MIN_WINDOW_LEN);
    }

    /// Makes the next attempt send the whole front, unless the front is a probe already.
    pub fn rule_out_probe(&mut self) {
        if self.probe_state == ProbeState::Allowed {
            self.probe_state = ProbeState::RuledOut;
        }
    }

    /// Restores the original front after the broker has refused a probe. Returns `false` if the front is not a probe, or if too
    /// many probes have been refused.
    pub fn restore_after_probe(&mut self, memory: &[u8]) -> bool {
        let ProbeState::Active(len) = self.probe_state else { return false };
        if self.refused_probes == MAX_REFUSED_PROBES {
            return false;
        }
        self.refused_probes += 1;
        self.probe_state = ProbeState::RuledOut;
        self.encoded.extend_front(memory, len as usize);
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
        if self.probe_state == ProbeState::RuledOut {
            self.probe_state = ProbeState::Allowed;
        }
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
        self.queued_at = earlier.queued_at;
        self.has_restarted_timeout = earlier.has_restarted_timeout;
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
        } else if let ProbeState::Active(len) = self.probe_state {
            self.encoded.extend_front(memory, len as usize);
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
        self.probe_state = ProbeState::Allowed;
        self.refused_probes = 0;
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

    /// Queues the batch again although it has an outcome, and requires a backoff first. The batch keeps its sequence numbers, and
    /// stays in doubt if it was in doubt.
    pub fn requeue_unchanged(&mut self) {
        debug_assert!(self.sequence.is_some() && self.sent_request().is_none());
        self.state = ProducerBatchState::Closed;
        self.needs_backoff = true;
    }

    /// Gives a requeued batch a new delivery timeout, which starts with a backoff.
    pub fn restart_timeout_with_backoff(&mut self, now: u64) {
        self.queued_at = now;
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
        batch.set_sequence(0, None);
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
