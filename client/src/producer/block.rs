//! A batch on its way from the application to its outcome.

use super::batch::{Batch, Numbers, sequence_after};
use super::outcome::Outcome;
use super::window::{Departure, MIN_LEN};
use crate::cluster::Ticket;
use crate::error::Error;
use crate::slot::BlockSlot;
use core::num::NonZeroU32;

#[derive(Clone, Copy)]
pub(super) struct Block {
    state: State,
    pub batch: Batch,
    /// The batch after this one in its queue. Only the pool changes it.
    pub next: Option<BlockSlot>,
    partition: Option<Unsigned>,
    /// The first sequence number in the partition's current epoch. Held-back records have the numbers after the front's.
    sequence: Option<Unsigned>,
    doubt: Doubt,
    probe: Probe,
    /// How often the broker has refused a probe.
    refused_probes: u8,
    /// Whether it has just been queued again, so that a pause has to come first.
    needs_pause: bool,
    /// Whether its delivery timeout was restarted because the application was away.
    had_grace: bool,
    /// The uptime from which lingering and the delivery timeout count.
    since: u64,
    /// The uptime of the first attempt if brokers set the timestamps, and otherwise `CREATE_TIME`.
    append_time: i64,
}

const CREATE_TIME: i64 = i64::MIN;

/// After this many refused probes, a batch stays unconfirmed, because the link cannot carry it for the broker to confirm.
pub(crate) const MAX_REFUSED_PROBES: u8 = 8;

/// A probe is the first records of a batch in doubt that the link may not carry. See rule 7 of the sequencer.
#[derive(Clone, Copy, PartialEq)]
enum Probe {
    /// The front may be replaced by one.
    Allowed,
    /// The front is a probe. The value is the length of the original front, in bytes.
    For(u32),
    /// The next attempt has the whole front, because the broker has answered it, or has refused its probe.
    RuledOut,
}

/// The records that an earlier attempt may have stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Doubt {
    None,
    Front,
    /// The batch was split while it was in doubt, so held-back records may be stored too.
    All,
    /// None, even if a response is lost, because its sequence numbers follow a gap.
    Impossible,
}

/// An `i32` that is not negative. An `Option` of it takes half as much, which saves a device eight bytes per batch.
#[derive(Clone, Copy)]
struct Unsigned(NonZeroU32);

impl Unsigned {
    const fn new(value: i32) -> Self {
        debug_assert!(value >= 0);
        Unsigned(NonZeroU32::MIN.saturating_add(value as u32))
    }

    fn get(self) -> i32 {
        (self.0.get() - 1) as i32
    }
}

#[derive(Clone, Copy)]
enum State {
    /// The batch takes more records, and waits for them.
    Lingering,
    /// It takes more records until it is sent.
    Flushed,
    Closed,
    InFlight(Ticket, Departure),
    /// The broker no longer recognizes the batch, so only the acknowledgement of a later one can confirm it.
    AwaitingSuccessor,
    Done(Outcome),
}

impl Block {
    pub const fn new(batch: Batch, since: u64) -> Self {
        Block {
            state: State::Lingering,
            batch,
            next: None,
            partition: None,
            sequence: None,
            doubt: Doubt::None,
            probe: Probe::Allowed,
            refused_probes: 0,
            needs_pause: false,
            had_grace: false,
            since,
            append_time: CREATE_TIME,
        }
    }

    /// Takes records from another block, and so its timeout. It does not linger, because the other may need its memory.
    pub fn inherit(&mut self, other: &Block) {
        (self.state, self.since, self.had_grace) = (State::Flushed, other.since, other.had_grace);
    }

    /// The partition, unless it depends on metadata that has not arrived.
    pub fn partition(&self) -> Option<i32> {
        self.partition.map(Unsigned::get)
    }

    pub fn set_partition(&mut self, partition: Option<i32>) {
        self.partition = partition.map(Unsigned::new);
    }

    // Queued

    pub fn is_open(&self) -> bool {
        matches!(self.state, State::Lingering | State::Flushed)
    }

    pub fn is_lingering(&self) -> bool {
        matches!(self.state, State::Lingering)
    }

    pub fn is_queued(&self) -> bool {
        matches!(self.state, State::Lingering | State::Flushed | State::Closed)
    }

    pub fn flush(&mut self) {
        if self.is_lingering() {
            self.state = State::Flushed;
        }
    }

    pub fn close(&mut self) {
        debug_assert!(self.is_queued());
        self.state = State::Closed;
    }

    /// The uptime from which lingering and the delivery timeout count.
    pub fn since(&self) -> u64 {
        self.since
    }

    /// Restarts the delivery timeout, once.
    pub fn excuse(&mut self, now: u64) {
        if !core::mem::replace(&mut self.had_grace, true) {
            self.since = now;
            self.flush();
        }
    }

    pub fn require_pause(&mut self) {
        self.needs_pause = true;
    }

    /// Returns whether a pause has to come before the next attempt.
    pub fn take_pause(&mut self) -> bool {
        core::mem::take(&mut self.needs_pause)
    }

    // Numbers

    /// The first sequence number in the partition's current epoch.
    pub fn sequence(&self) -> Option<i32> {
        self.sequence.map(Unsigned::get)
    }

    /// The time by which a broker that stores the front expires the producer, once the batch has numbers. See `Clock`.
    pub fn stamp(&self) -> Option<i64> {
        let stamp = if self.append_time == CREATE_TIME { self.batch.front.max_timestamp } else { self.append_time };
        self.sequence.map(|_| stamp)
    }

    pub fn number(&mut self, sequence: i32, append_time: Option<i64>) {
        debug_assert!(self.sequence.is_none() && !self.is_in_doubt(), "renumbering could duplicate the batch");
        self.sequence = Some(Unsigned::new(sequence));
        self.append_time = append_time.unwrap_or(CREATE_TIME);
    }

    pub fn forget_sequence(&mut self) {
        self.sequence = None;
        if self.doubt == Doubt::Impossible {
            self.doubt = Doubt::None;
        }
    }

    /// Whether an attempt may have stored the batch.
    pub fn is_in_doubt(&self) -> bool {
        matches!(self.doubt, Doubt::Front | Doubt::All)
    }

    /// Notes that the numbered batch may have been stored before a restart.
    pub fn doubt(&mut self) {
        debug_assert!(self.sequence.is_some());
        self.doubt = self.doubt.max(Doubt::Front);
    }

    /// Whether an attempt with its current numbers is in doubt or in flight.
    pub fn has_open_attempt(&self) -> bool {
        self.sequence.is_some() && (self.is_in_doubt() || self.ticket().is_some())
    }

    /// Notes a gap before its sequence numbers. That says nothing about a batch whose doubt is from an earlier epoch.
    pub fn follow_gap(&mut self) {
        if self.has_open_attempt() {
            self.doubt = Doubt::Impossible;
        }
    }

    /// Holds back the records beyond `limit`. Every record keeps its sequence number.
    pub fn split(&mut self, memory: &[u8], limit: usize) {
        debug_assert!(matches!(self.state, State::Closed));
        self.batch.shorten(memory, limit);
        if self.is_in_doubt() {
            self.doubt = Doubt::All;
        }
    }

    /// Whether the batch is in doubt, exceeds `limit`, and could be replaced by a probe.
    pub fn needs_probe(&self, limit: usize) -> bool {
        self.is_in_doubt() && self.batch.front.len > limit && self.batch.can_split() && self.probe == Probe::Allowed
    }

    /// Shortens the front to a probe.
    pub fn start_probe(&mut self, memory: &[u8]) {
        self.probe = Probe::For(u32::try_from(self.batch.front.len).unwrap_or(u32::MAX));
        self.batch.shorten(memory, MIN_LEN);
    }

    /// Makes the next attempt have the whole front, unless that is a probe already.
    pub fn rule_out_probe(&mut self) {
        if self.probe == Probe::Allowed {
            self.probe = Probe::RuledOut;
        }
    }

    /// Restores the front after the broker has refused a probe. Returns whether it has.
    pub fn restore_after_probe(&mut self, memory: &[u8]) -> bool {
        let Probe::For(len) = self.probe else { return false };
        if self.refused_probes == MAX_REFUSED_PROBES {
            return false;
        }
        self.refused_probes += 1;
        self.probe = Probe::RuledOut;
        self.batch.extend_front(memory, len as usize);
        true
    }

    // In flight

    pub fn ticket(&self) -> Option<Ticket> {
        if let State::InFlight(ticket, _) = self.state { Some(ticket) } else { None }
    }

    pub fn departure(&self) -> Option<Departure> {
        if let State::InFlight(_, departure) = self.state { Some(departure) } else { None }
    }

    pub fn send(&mut self, ticket: Ticket, departure: Departure) {
        debug_assert!(matches!(self.state, State::Closed) && self.sequence.is_some(), "the batch should be sealed");
        self.state = State::InFlight(ticket, departure);
        if self.probe == Probe::RuledOut {
            self.probe = Probe::Allowed;
        }
    }

    pub fn stored(&mut self, base_offset: Option<i64>) {
        debug_assert!(self.ticket().is_some());
        self.state = State::Done(Outcome::Stored { base_offset });
    }

    /// Queues the batch again after an attempt.
    pub fn failed(&mut self, may_be_stored: bool) {
        debug_assert!(self.ticket().is_some());
        self.state = State::Closed;
        if may_be_stored {
            self.doubt = self.doubt.max(Doubt::Front);
        }
    }

    // Awaiting a successor

    /// Whether `next` continues this batch's sequence numbers, and the broker may have stored both, each as a whole.
    pub fn can_be_confirmed_by(&self, next: &Block) -> bool {
        let is_whole = self.doubt == Doubt::Front && self.batch.held_back == 0;
        let next_sequence = self.sequence().map(|first| sequence_after(first, self.batch.record_count()));
        let is_consecutive = next_sequence.is_some() && next.sequence() == next_sequence;
        is_whole && is_consecutive && (next.is_stored() || next.is_queued() && next.is_in_doubt())
    }

    /// Stops repeating the batch. The next one is repeated in its place, within this batch's delivery timeout.
    pub fn await_successor(&mut self) {
        debug_assert!(self.is_queued() && self.is_in_doubt());
        self.state = State::AwaitingSuccessor;
    }

    pub fn awaits_successor(&self) -> bool {
        matches!(self.state, State::AwaitingSuccessor)
    }

    /// Makes the delivery timeout end with that of an earlier batch.
    pub fn share_timeout(&mut self, earlier: &Block) {
        self.since = earlier.since;
        self.had_grace = earlier.had_grace;
    }

    /// Marks the batch as stored, because the broker has acknowledged a later one. Its offsets stay unknown.
    pub fn confirm(&mut self) {
        debug_assert!(self.awaits_successor());
        self.state = State::Done(Outcome::Stored { base_offset: None });
    }

    // Done

    /// Ends the batch as refused, or as unknown if it is in flight or in doubt.
    pub fn give_up(&mut self, memory: &mut [u8], error: Error) {
        debug_assert!(self.outcome().is_none(), "a batch has one outcome");
        if self.ticket().is_some() {
            self.failed(true);
        }
        if self.doubt == Doubt::All {
            self.batch.extend_front(memory, usize::MAX);
        } else if let Probe::For(len) = self.probe {
            self.batch.extend_front(memory, len as usize);
        }
        self.state = State::Done(if self.is_in_doubt() { Outcome::Unknown(error) } else { Outcome::Refused(error) });
        self.batch.seal(memory, &Numbers::NONE);
    }

    pub fn outcome(&self) -> Option<Outcome> {
        if let State::Done(outcome) = self.state { Some(outcome) } else { None }
    }

    /// Whether all of its records are stored.
    pub fn is_stored(&self) -> bool {
        matches!(self.state, State::Done(Outcome::Stored { .. })) && self.batch.held_back == 0
    }

    /// Queues the batch as one that was never sent.
    pub fn requeue(&mut self) {
        self.state = State::Closed;
        self.sequence = None;
        self.doubt = Doubt::None;
        self.probe = Probe::Allowed;
        self.refused_probes = 0;
    }

    /// Drops the front, which has its outcome, and queues the held-back records.
    ///
    /// After a stored front, they keep their sequence numbers and are no longer in doubt. The broker would have refused the
    /// front if it had stored a longer attempt, and it refuses such an attempt from now on.
    pub fn queue_held_back(&mut self, memory: &mut [u8]) {
        let is_stored = matches!(self.outcome(), Some(Outcome::Stored { .. }));
        let next = self.sequence().filter(|_| is_stored).map(|first| sequence_after(first, self.batch.front.count));
        self.requeue();
        self.sequence = next.map(Unsigned::new);
        self.batch.drop_front(memory);
    }

    /// Queues the batch again after its outcome, with the numbers and the doubt that it had.
    pub fn repeat(&mut self) {
        debug_assert!(self.sequence.is_some() && self.ticket().is_none());
        (self.state, self.needs_pause) = (State::Closed, true);
    }

    /// Gives a requeued batch a new delivery timeout, which starts with a pause.
    pub fn restart(&mut self, now: u64) {
        (self.since, self.needs_pause) = (now, true);
    }
}

#[cfg(test)]
mod tests {
    use super::super::window::SendWindow;
    use super::*;
    use crate::slot::SocketSlot;

    /// The outcome of a batch that is given up after these attempts, of which `None` is still in flight.
    fn outcome(attempts: &[Option<bool>]) -> Option<Outcome> {
        let mut block = Block::new(Batch::new(0), 0);
        block.close();
        block.number(0, None);
        for may_be_stored in attempts {
            block.send(Ticket::new(SocketSlot::FIRST, 0), SendWindow::new(0).depart(0));
            may_be_stored.iter().for_each(|may_be_stored| block.failed(*may_be_stored));
        }
        block.give_up(&mut [0; 100], Error::TimedOut);
        block.outcome()
    }

    #[test]
    fn a_batch_is_refused_only_if_no_attempt_can_have_stored_it() {
        let (refused, unknown) = (Some(Outcome::Refused(Error::TimedOut)), Some(Outcome::Unknown(Error::TimedOut)));
        assert_eq!([outcome(&[]), outcome(&[Some(false), Some(false)])], [refused; 2]);
        assert_eq!([outcome(&[None]), outcome(&[Some(true), Some(false)])], [unknown; 2]);
    }
}
