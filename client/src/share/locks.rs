//! The acquisition locks on the records of a partition that the application has not received yet.
//!
//! A release, an expired lock and a lost session each use up a delivery, and after the last delivery the broker archives the
//! record. The protocol does not expose the group's delivery limit, which is at least 2. So the consumer gives up only records on
//! their first delivery. It hands over every redelivered record, even if the record's lock is lost, because that delivery may be
//! the last.

/// The locks on a partition's unread records. One response has acquired those records, so their locks expire together.
#[derive(Clone, Copy)]
pub(super) struct AcquisitionLocks {
    state: LockState,
    expires_at: u64,
}

/// Whether the locks last long enough, and what the consumer does if they do not.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum LockState {
    /// The locks outlast the next job.
    Held,
    /// The locks have to be renewed before the next job.
    RenewalDue,
    /// The renewal is in flight. The partition's acknowledgements are sent in another request, because a partition has only one
    /// result, so a failed renewal would fail them too.
    Renewing,
    /// The locks are left to expire, or have expired.
    LeftToExpire,
    /// The session has ended, so the records cannot be acknowledged.
    SessionLost,
}

impl AcquisitionLocks {
    pub const SESSION_LOST: Self = AcquisitionLocks { state: LockState::SessionLost, expires_at: 0 };

    pub fn held_until(expires_at: u64) -> Self {
        AcquisitionLocks { state: LockState::Held, expires_at }
    }

    pub fn state(&self) -> LockState {
        self.state
    }

    pub fn expires_at(&self) -> u64 {
        self.expires_at
    }

    pub fn set_expiry(&mut self, expires_at: u64) {
        self.expires_at = expires_at;
    }

    /// Whether the consumer has yet to choose between sending a renewal and letting the locks expire.
    pub fn should_check_expiry(&self) -> bool {
        matches!(self.state, LockState::Held | LockState::RenewalDue)
    }

    pub fn is_awaiting_renewal(&self) -> bool {
        matches!(self.state, LockState::RenewalDue | LockState::Renewing)
    }

    /// Whether the consumer no longer keeps the locks, so that records on their first delivery are left to other members.
    pub fn is_given_up(&self) -> bool {
        matches!(self.state, LockState::LeftToExpire | LockState::SessionLost)
    }

    pub fn schedule_renewal(&mut self) {
        debug_assert!(self.should_check_expiry());
        self.state = LockState::RenewalDue;
    }

    pub fn give_up(&mut self) {
        debug_assert!(self.should_check_expiry());
        self.state = LockState::LeftToExpire;
    }

    pub fn on_renewal_sent(&mut self, expires_at: u64) {
        debug_assert_eq!(self.state, LockState::RenewalDue);
        *self = AcquisitionLocks { state: LockState::Renewing, expires_at };
    }

    pub fn on_renewal_result(&mut self, is_renewed: bool) {
        debug_assert_eq!(self.state, LockState::Renewing);
        self.state = if is_renewed { LockState::Held } else { LockState::LeftToExpire };
    }
}
