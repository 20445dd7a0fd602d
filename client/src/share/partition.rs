//! One partition of a share consumer: its session, its acquired records and its acknowledgements.

use super::acks::Acks;
use super::locks::{Locks, State};
use super::ranges::Span;
use crate::error::Error;
use crate::slot::SocketSlot;
use kafka_view::Uuid;

pub(super) struct SharePartition {
    is_assigned: bool,
    tie: Option<Tie>,
    /// Changes when it leaves its session, which voids its receipts.
    lease: u32,
    /// The number of receipts that the application has not acknowledged.
    held: u32,
    /// The acquired ranges that have not been handed over, and their locks.
    pub unread: Span,
    pub locks: Locks,
    /// Where the next acquired records probably start, so that the start of a large batch need not be stored. It is 0 while
    /// all records fit, and after a wrong guess.
    guess: i64,
    /// The ID of its topic when it joined its latest session.
    topic_id: Uuid,
    pub acks: Acks,
}

/// The session from which a partition's records come, and to which they are acknowledged.
#[derive(Clone, Copy)]
struct Tie {
    socket: SocketSlot,
    /// Whether the broker's side of the session has the partition.
    is_listed: bool,
}

impl SharePartition {
    pub const fn new() -> Self {
        SharePartition {
            is_assigned: false,
            tie: None,
            lease: 0,
            held: 0,
            unread: Span::EMPTY,
            locks: Locks::LOST,
            guess: 0,
            topic_id: Uuid::ZERO,
            acks: Acks::new(),
        }
    }

    pub fn is_assigned(&self) -> bool {
        self.is_assigned
    }

    pub fn set_assigned(&mut self, is_assigned: bool) {
        self.is_assigned = is_assigned;
    }

    /// Whether it needs a session, to acquire records or to read those that it has.
    pub fn is_in_use(&self) -> bool {
        self.is_assigned || !self.unread.is_empty()
    }

    /// Whether its slot can go to another partition.
    pub fn is_done(&self) -> bool {
        !self.is_in_use() && self.tie.is_none() && self.acks.is_flushed()
    }

    /// Whether it has no records, receipts or acknowledgements.
    pub fn is_idle(&self) -> bool {
        self.unread.is_empty() && !self.is_held() && self.acks.is_flushed() && !self.locks.await_renewal()
    }

    // Its session

    pub fn socket(&self) -> Option<SocketSlot> {
        self.tie.map(|tie| tie.socket)
    }

    pub fn is_at(&self, socket: SocketSlot) -> bool {
        self.socket() == Some(socket)
    }

    pub fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    pub fn attach(&mut self, socket: SocketSlot, topic_id: Uuid) {
        debug_assert!(self.tie.is_none() && self.acks.is_flushed(), "the previous session should be over");
        if core::mem::replace(&mut self.topic_id, topic_id) != topic_id {
            self.unread = Span::EMPTY; // they were deleted with their topic
        }
        self.tie = Some(Tie { socket, is_listed: false });
    }

    /// Leaves the session. The unread ranges stay, because they may be last deliveries.
    pub fn detach(&mut self) {
        (self.tie, self.lease, self.held, self.locks) = (None, self.lease.wrapping_add(1), 0, Locks::LOST);
    }

    /// Whether the broker's side of the session has the partition.
    pub fn is_listed(&self) -> bool {
        self.tie.is_some_and(|tie| tie.is_listed)
    }

    /// Whether the broker may acquire records for it, although it cannot take any before its unread ones.
    pub fn is_listed_with_unread(&self) -> bool {
        self.is_listed() && !self.unread.is_empty()
    }

    pub fn set_listed(&mut self, is_listed: bool) {
        debug_assert!(self.tie.is_some());
        self.tie = self.tie.map(|tie| Tie { is_listed, ..tie });
    }

    /// Takes the result of the acknowledgements in flight, if there are any.
    #[inline(never)]
    pub fn settle(&mut self, result: Result<(), Error>) {
        if self.locks.state() == State::Renewing {
            self.locks.end_renewal(result.is_ok());
            self.acks.forget_sent(); // the application did not ask for this
        } else {
            self.acks.settle(result);
        }
    }

    // Its records

    /// The lease for a new receipt. It is void already if the record's session has ended.
    pub fn lease(&self) -> u32 {
        self.lease.wrapping_sub((self.locks.state() == State::Lost).into())
    }

    /// The session that can acknowledge a receipt with this lease.
    pub fn socket_for(&self, lease: u32) -> Option<SocketSlot> {
        self.socket().filter(|_| self.lease == lease)
    }

    /// Whether the application has records that it has not acknowledged.
    pub fn is_held(&self) -> bool {
        self.held > 0
    }

    pub fn hand_over(&mut self) {
        self.held = self.held.saturating_add(1);
    }

    /// Counts an acknowledgement of the application. After a renewal it still holds the record.
    pub fn acknowledged(&mut self, is_renewal: bool) {
        self.held = if is_renewal { self.held.max(1) } else { self.held.saturating_sub(1) };
    }

    pub fn expire_held(&mut self) {
        self.held = 0;
    }

    /// Whether closing its session would release records.
    pub fn holds_records(&self, now: u64) -> bool {
        self.is_held() || !self.unread.is_empty() && self.locks.until() > now || !self.acks.queued().is_empty()
    }

    /// Where the next acquired records probably start.
    pub fn guess(&self) -> i64 {
        self.guess
    }

    /// Takes the `first` and `last` acquired offsets of a response, which was stored from the guess up to `stored`.
    /// Returns whether the guess was too high, so that records have been dropped.
    pub fn update_guess(&mut self, first: i64, last: i64, stored: i64) -> bool {
        let was_wrong = first < self.guess;
        if was_wrong {
            self.guess = 0;
        } else if self.guess > 0 || stored <= last {
            self.guess = last + 1;
        }
        was_wrong
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOCKET: SocketSlot = SocketSlot::FIRST;

    fn acquired() -> SharePartition {
        let mut partition = SharePartition::new();
        partition.attach(SOCKET, Uuid([1; 16]));
        partition.locks = Locks::held_until(100);
        partition
    }

    #[test]
    fn a_receipt_is_good_only_in_the_session_that_acquired_its_record() {
        let mut partition = acquired();
        let early = partition.lease();
        assert_eq!(partition.socket_for(early), Some(SOCKET));
        partition.detach();
        partition.attach(SOCKET, Uuid([1; 16]));
        assert_eq!([early, partition.lease()].map(|lease| partition.socket_for(lease)), [None, None]);
    }

    #[test]
    fn the_application_does_not_see_the_consumers_own_renewal() {
        for (result, state) in [(Ok(()), State::Held), (Err(Error::TimedOut), State::Ending)] {
            let mut partition = acquired();
            partition.locks.run_short(true);
            partition.acks.send_renewal(0..=9);
            partition.locks.start_renewal(200);
            partition.settle(result);
            assert_eq!((partition.locks.state(), partition.acks.is_flushed()), (state, true));
        }
    }

    #[test]
    fn guessing_starts_when_records_do_not_fit_and_stops_when_it_is_wrong() {
        let mut partition = acquired();
        let responses = [(0, 9, 10), (10, 19, 15), (20, 29, 30), (5, 5, 30)];
        let guesses =
            responses.map(|(first, last, stored)| (partition.update_guess(first, last, stored), partition.guess()));
        assert_eq!(guesses, [(false, 0), (false, 20), (false, 30), (true, 0)]);
    }
}
