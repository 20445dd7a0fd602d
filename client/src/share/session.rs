//! The share session on one socket.
//!
//! A session has at most one request in flight, and each request has the next epoch. The session ends with its connection.

use super::response_shape::ResponseShape;
use crate::cluster::SentRequest;
use crate::platform::HostOnly;
use crate::slot::FlowSlot;

/// The client's side of the share session with one broker.
#[derive(Clone, Copy)]
pub(super) struct ShareSession {
    /// The connection that the session belongs to, or `None` if the socket has no session.
    connection: Option<SessionConnectionId>,
    /// The epoch of the next request.
    epoch: i32,
    request: Option<(SentRequest, ShareRequestKind)>,
    can_renew_locks: bool,
    /// Whether another broker was waiting for the socket when records were last acquired.
    pub is_socket_contended: bool,
    /// Whether the request in flight asks for whole batches, and none of its response has been read.
    pub is_awaiting_whole_batches: bool,
    /// Whether the latest ShareFetch added partitions to the session, and had no room for all of them.
    pub has_more_partitions_to_add: bool,
    /// How long the broker may wait for records for the latest ShareFetch, unless that is a long idle poll.
    pub wait_ms: u32,
    /// Whether the latest ShareFetch is a [turn](super::turns).
    pub has_turn: bool,
    /// The number of the session's partitions that are inactive. The broker's side of the session has all of them.
    inactive_partitions: u32,
    /// When the latest ShareFetch or ShareAcknowledge was sent.
    sent_at: u64,
    /// The latest expiry time among the locks on records that the application has received.
    receipts_expire_at: u64,
    /// The shape of the latest response that has acquired records.
    pub latest_shape: HostOnly<ResponseShape>,
    flow: FlowSlot,
}

/// Identifies the connection of a session among all connections that its socket has had.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct SessionConnectionId {
    pub node: i32,
    pub generation: u32,
}

/// What a request on a session's connection is for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ShareRequestKind {
    /// A ShareFetch that acquires records. It also carries acknowledgements.
    Acquire,
    /// A ShareAcknowledge with acknowledgements or renewals.
    Acknowledge,
    /// A ShareAcknowledge that closes the session.
    Close,
    /// A Fetch for acquired records that did not fit into the record buffer.
    Refetch,
    /// A ShareFetch that waits for records, but acquires none.
    IdlePoll(IdlePollState),
}

/// What is known about the time at which the response to an idle poll arrives.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum IdlePollState {
    /// No step in the second half of the wait has found the poll unanswered. A response may thus have come early even if it is
    /// read late, because the application may have been busy.
    Sent,
    /// A step in the second half of the wait has found no response.
    UnansweredAtHalfway,
}

impl ShareSession {
    pub const NONE: Self = ShareSession {
        connection: None,
        epoch: 0,
        request: None,
        can_renew_locks: false,
        is_socket_contended: false,
        is_awaiting_whole_batches: false,
        has_more_partitions_to_add: false,
        wait_ms: 0,
        has_turn: false,
        inactive_partitions: 0,
        sent_at: 0,
        receipts_expire_at: 0,
        latest_shape: HostOnly::NONE,
        flow: FlowSlot::FIRST,
    };

    pub fn connection(&self) -> Option<SessionConnectionId> {
        self.connection
    }

    /// The flow of the session's broker.
    pub fn flow(&self) -> FlowSlot {
        self.flow
    }

    /// Starts the session, unless it is open already.
    pub fn open(&mut self, connection: SessionConnectionId, flow: FlowSlot) {
        self.connection = Some(connection);
        self.flow = flow;
    }

    pub fn is_open(&self) -> bool {
        self.connection.is_some()
    }

    /// Whether the session has sent a request, so that the broker may know the session.
    pub fn has_sent_request(&self) -> bool {
        self.epoch != 0
    }

    /// Returns the epoch for a request that is sent `now`. The largest epoch is followed by 1, because 0 opens a session.
    pub fn take_epoch_for_request(&mut self, now: u64) -> i32 {
        let epoch = self.epoch;
        self.epoch = epoch.checked_add(1).unwrap_or(1);
        self.sent_at = now;
        epoch
    }

    pub fn sent_at(&self) -> u64 {
        self.sent_at
    }

    /// The request in flight.
    pub fn request(&self) -> Option<(SentRequest, ShareRequestKind)> {
        self.request
    }

    pub fn request_kind(&self) -> Option<ShareRequestKind> {
        self.request.map(|(_, kind)| kind)
    }

    pub fn on_request_sent(&mut self, sent_request: SentRequest, kind: ShareRequestKind) {
        debug_assert!(self.request.is_none() && self.is_open(), "a session has one request at a time");
        self.request = Some((sent_request, kind));
    }

    pub fn set_request_kind(&mut self, kind: ShareRequestKind) {
        self.request = self.request.map(|(sent_request, _)| (sent_request, kind));
    }

    /// The state of the request in flight, if that request is an idle poll.
    pub fn idle_poll_state(&self) -> Option<IdlePollState> {
        match self.request_kind() {
            Some(ShareRequestKind::IdlePoll(state)) => Some(state),
            _ => None,
        }
    }

    pub fn on_request_finished(&mut self) {
        self.request = None;
    }

    /// Whether the broker can renew locks.
    pub fn can_renew_locks(&self) -> bool {
        self.can_renew_locks
    }

    /// Notes the version of ShareFetch that the session uses. Renewals (KIP-1222) need version 2.
    pub fn set_share_fetch_version(&mut self, version: i16) {
        self.can_renew_locks = version >= 2;
    }

    pub fn inactive_partition_count(&self) -> u32 {
        self.inactive_partitions
    }

    pub fn has_inactive_partitions(&self) -> bool {
        self.inactive_partitions > 0
    }

    pub fn on_partition_deactivated(&mut self) {
        self.inactive_partitions += 1;
    }

    pub fn on_partition_activated(&mut self) {
        debug_assert!(self.has_inactive_partitions(), "the partition should have been counted");
        self.inactive_partitions = self.inactive_partitions.saturating_sub(1);
    }

    pub fn receipts_expire_at(&self) -> u64 {
        self.receipts_expire_at
    }

    /// Notes that the application has received a record whose lock ends at `expires_at`.
    pub fn on_receipt_issued(&mut self, expires_at: u64) {
        self.receipts_expire_at = self.receipts_expire_at.max(expires_at);
    }

    /// Notes that the application renews a lock until `expires_at`.
    pub fn on_receipt_renewed(&mut self, expires_at: u64) {
        self.receipts_expire_at = expires_at;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_wraps_past_the_one_that_opens_a_session() {
        let mut session = ShareSession { epoch: i32::MAX, ..ShareSession::NONE };
        assert_eq!([(); 3].map(|()| session.take_epoch_for_request(0)), [i32::MAX, 1, 2]);
    }
}
