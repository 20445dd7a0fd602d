//! The locks on a partition's prefetched records.
//!
//! A release, an expired lock and a lost session each use up a delivery, and after the last one the broker archives the
//! record. The protocol does not expose the group's limit, which is at least 2. So the consumer gives up only first
//! deliveries, and hands over every redelivered record, whatever has become of its lock.

#[derive(Clone, Copy)]
pub(super) struct Locks {
    state: State,
    until: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum State {
    /// They outlast the next job.
    Held,
    /// They are to be renewed before the next job.
    Short,
    /// The renewal is in flight. It shares no request with the partition's acknowledgements, which would fail with it.
    Renewing,
    /// They run out, or have expired.
    Ending,
    /// Their session has ended, so nothing can be acknowledged.
    Lost,
}

impl Locks {
    pub const LOST: Self = Locks { state: State::Lost, until: 0 };

    pub fn held_until(until: u64) -> Self {
        Locks { state: State::Held, until }
    }

    pub fn state(&self) -> State {
        self.state
    }

    /// When they expire.
    pub fn until(&self) -> u64 {
        self.until
    }

    /// Whether they can still run short.
    pub fn are_running(&self) -> bool {
        matches!(self.state, State::Held | State::Short)
    }

    pub fn await_renewal(&self) -> bool {
        matches!(self.state, State::Short | State::Renewing)
    }

    /// Whether first deliveries are left to other members.
    pub fn are_given_up(&self) -> bool {
        matches!(self.state, State::Ending | State::Lost)
    }

    pub fn run_short(&mut self, renews: bool) {
        debug_assert!(self.are_running());
        self.state = if renews { State::Short } else { State::Ending };
    }

    pub fn start_renewal(&mut self, until: u64) {
        debug_assert_eq!(self.state, State::Short);
        *self = Locks { state: State::Renewing, until };
    }

    pub fn end_renewal(&mut self, is_renewed: bool) {
        debug_assert_eq!(self.state, State::Renewing);
        self.state = if is_renewed { State::Held } else { State::Ending };
    }
}
