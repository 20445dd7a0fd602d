//! One partition of a share consumer: its session, its acquired records and its acknowledgements.
//!
//! An acquired record is *unread* until the application receives it. The application then has a *receipt* for the record,
//! until it acknowledges the record.

use super::acks::PartitionAcks;
use super::locks::{AcquisitionLocks, LockState};
use super::ranges::RangeTableSpan;
use crate::error::Error;
use crate::slot::SocketSlot;
use kafka_view::Uuid;

/// What a share consumer knows about one partition.
pub(super) struct SharePartition {
    is_assigned: bool,
    session: Option<SessionAttachment>,
    /// Grows when the partition leaves its session, which invalidates the partition's receipts.
    session_generation: u32,
    /// The number of receipts that the application has not acknowledged.
    unacked_receipts: u32,
    /// The acquired ranges that the application has not received.
    pub unread: RangeTableSpan,
    /// The locks on the unread records.
    pub locks: AcquisitionLocks,
    /// The offset at which the next acquired records probably start. Earlier records in a response are not stored, so the start
    /// of a large batch takes no room in the record buffer. It is 0 while all records fit, and after a wrong prediction.
    predicted_acquire_offset: i64,
    /// The ID that the topic had when the partition joined its latest session.
    topic_id: Uuid,
    pub acks: PartitionAcks,
}

/// The session that acquires a partition's records, and to which they are acknowledged.
#[derive(Clone, Copy)]
struct SessionAttachment {
    socket: SocketSlot,
    /// Whether the broker's side of the session has the partition.
    is_in_broker_session: bool,
}

impl SharePartition {
    pub const fn new() -> Self {
        SharePartition {
            is_assigned: false,
            session: None,
            session_generation: 0,
            unacked_receipts: 0,
            unread: RangeTableSpan::EMPTY,
            locks: AcquisitionLocks::SESSION_LOST,
            predicted_acquire_offset: 0,
            topic_id: Uuid::ZERO,
            acks: PartitionAcks::new(),
        }
    }

    pub fn is_assigned(&self) -> bool {
        self.is_assigned
    }

    pub fn assign(&mut self) {
        self.is_assigned = true;
    }

    pub fn revoke(&mut self) {
        self.is_assigned = false;
    }

    pub fn has_unread_records(&self) -> bool {
        !self.unread.is_empty()
    }

    /// Whether the partition needs a session, to acquire records or to read those that it has acquired.
    pub fn is_assigned_or_has_unread(&self) -> bool {
        self.is_assigned || self.has_unread_records()
    }

    /// Whether another partition can have this partition's slot.
    pub fn can_reuse_slot(&self) -> bool {
        !self.is_assigned_or_has_unread() && self.session.is_none() && self.acks.is_flushed()
    }

    /// Whether the partition has no records, receipts or acknowledgements.
    pub fn is_idle(&self) -> bool {
        !self.has_unread_records()
            && !self.has_unacked_receipts()
            && self.acks.is_flushed()
            && !self.locks.is_awaiting_renewal()
    }

    // The session

    /// The socket of the partition's session.
    pub fn socket(&self) -> Option<SocketSlot> {
        self.session.map(|session| session.socket)
    }

    pub fn is_attached_to(&self, socket: SocketSlot) -> bool {
        self.socket() == Some(socket)
    }

    pub fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    /// Joins the session on a socket. The broker learns of that from the next ShareFetch.
    pub fn attach_to_session(&mut self, socket: SocketSlot, topic_id: Uuid) {
        debug_assert!(self.session.is_none() && self.acks.is_flushed(), "the previous session should be over");
        if self.topic_id != topic_id {
            self.topic_id = topic_id;
            self.unread = RangeTableSpan::EMPTY; // the records were deleted with their topic
        }
        self.session = Some(SessionAttachment { socket, is_in_broker_session: false });
    }

    /// Leaves the session. That invalidates the receipts. The unread ranges stay, because their records may be on their last
    /// delivery.
    pub fn detach_from_session(&mut self) {
        self.session = None;
        self.session_generation = self.session_generation.wrapping_add(1);
        self.unacked_receipts = 0;
        self.locks = AcquisitionLocks::SESSION_LOST;
    }

    /// Whether the broker's side of the session has the partition.
    pub fn is_in_broker_session(&self) -> bool {
        self.session.is_some_and(|session| session.is_in_broker_session)
    }

    /// Whether a ShareFetch may acquire records that the partition cannot store, because it still has unread records.
    pub fn is_in_broker_session_with_unread(&self) -> bool {
        self.is_in_broker_session() && self.has_unread_records()
    }

    pub fn set_in_broker_session(&mut self, is_in_broker_session: bool) {
        debug_assert!(self.session.is_some());
        if let Some(session) = &mut self.session {
            session.is_in_broker_session = is_in_broker_session;
        }
    }

    /// Stores the result of the acknowledgements or of the renewal in flight, if there are any.
    #[inline(never)]
    pub fn on_ack_result(&mut self, result: Result<(), Error>) {
        if self.locks.state() == LockState::Renewing {
            self.locks.on_renewal_result(result.is_ok());
            self.acks.clear_sent(); // the application did not ask for this renewal
        } else {
            self.acks.on_result(result);
        }
    }

    // The records

    /// The session generation for a new receipt. If the session that acquired the record has ended, this is an earlier
    /// generation, so that acknowledging the receipt fails.
    pub fn receipt_generation(&self) -> u32 {
        match self.locks.state() {
            LockState::SessionLost => self.session_generation.wrapping_sub(1),
            _ => self.session_generation,
        }
    }

    /// The socket of the session that can acknowledge a receipt of this generation.
    pub fn socket_for_generation(&self, session_generation: u32) -> Option<SocketSlot> {
        self.socket().filter(|_| self.session_generation == session_generation)
    }

    /// Whether the application has records that it has not acknowledged.
    pub fn has_unacked_receipts(&self) -> bool {
        self.unacked_receipts > 0
    }

    pub fn on_receipt_issued(&mut self) {
        self.unacked_receipts = self.unacked_receipts.saturating_add(1);
    }

    /// Notes that the application has accepted, released or rejected a record.
    pub fn on_receipt_acknowledged(&mut self) {
        self.unacked_receipts = self.unacked_receipts.saturating_sub(1);
    }

    /// Notes that the application has renewed a lock. The application thus still holds a receipt, even if its receipts were
    /// counted as expired.
    pub fn on_receipt_renewed(&mut self) {
        self.unacked_receipts = self.unacked_receipts.max(1);
    }

    pub fn on_receipts_expired(&mut self) {
        self.unacked_receipts = 0;
    }

    /// Whether closing the partition's session would release records.
    pub fn has_locked_records(&self, now: u64) -> bool {
        let has_locked_unread = self.has_unread_records() && self.locks.expires_at() > now;
        self.has_unacked_receipts() || has_locked_unread || self.acks.has_queued()
    }

    /// Where the next acquired records probably start. The records of a response are stored from this offset on.
    pub fn predicted_acquire_offset(&self) -> i64 {
        self.predicted_acquire_offset
    }

    /// Updates the predicted offset after a response. The response acquired the offsets from `first` to `last`, and its records
    /// before `stored_until` fit into the buffer. Returns whether the prediction was too high, in which case the first acquired
    /// records have been dropped.
    pub fn update_offset_prediction(&mut self, first: i64, last: i64, stored_until: i64) -> bool {
        let was_too_high = first < self.predicted_acquire_offset;
        if was_too_high {
            self.predicted_acquire_offset = 0;
        } else if self.predicted_acquire_offset > 0 || stored_until <= last {
            self.predicted_acquire_offset = last + 1;
        }
        was_too_high
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOCKET: SocketSlot = SocketSlot::FIRST;

    fn partition_with_locks() -> SharePartition {
        let mut partition = SharePartition::new();
        partition.attach_to_session(SOCKET, Uuid([1; 16]));
        partition.locks = AcquisitionLocks::held_until(100);
        partition
    }

    #[test]
    fn a_receipt_is_good_only_in_the_session_that_acquired_its_record() {
        let mut partition = partition_with_locks();
        let earlier = partition.receipt_generation();
        assert_eq!(partition.socket_for_generation(earlier), Some(SOCKET));
        partition.detach_from_session();
        partition.attach_to_session(SOCKET, Uuid([1; 16]));
        assert_eq!(partition.socket_for_generation(earlier), None);
        assert_eq!(partition.socket_for_generation(partition.receipt_generation()), None);
    }

    #[test]
    fn the_application_does_not_see_the_consumers_own_renewal() {
        for (result, state) in [(Ok(()), LockState::Held), (Err(Error::TimedOut), LockState::LeftToExpire)] {
            let mut partition = partition_with_locks();
            partition.locks.schedule_renewal();
            partition.acks.add_internal_renewal(0..=9);
            partition.locks.on_renewal_sent(200);
            partition.on_ack_result(result);
            assert_eq!(partition.locks.state(), state);
            assert!(partition.acks.is_flushed());
        }
    }

    #[test]
    fn predicting_starts_when_records_do_not_fit_and_stops_when_it_is_wrong() {
        let mut partition = partition_with_locks();
        for (first, last, stored_until, was_too_high, predicted) in
            [(0, 9, 10, false, 0), (10, 19, 15, false, 20), (20, 29, 30, false, 30), (5, 5, 30, true, 0)]
        {
            assert_eq!(partition.update_offset_prediction(first, last, stored_until), was_too_high);
            assert_eq!(partition.predicted_acquire_offset(), predicted);
        }
    }
}
