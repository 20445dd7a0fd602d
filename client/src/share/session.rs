//! The share session on one socket. It ends with its connection.

use crate::cluster::Ticket;

#[derive(Clone, Copy)]
pub(super) struct Session {
    peer: Option<Peer>,
    /// The epoch of the next request.
    epoch: i32,
    request: Option<(Ticket, Purpose)>,
    can_renew: bool,
    /// Whether another broker was waiting for the socket when records were last acquired.
    must_yield: bool,
    /// Whether the response in flight brings whole batches, and none of it has been read.
    awaits_batches: bool,
    /// Whether the latest ShareFetch has added partitions, and had no room for all.
    is_growing: bool,
    /// The number of its partitions that rest. The broker's side has all of them.
    resting: u32,
    /// When the latest ShareFetch or ShareAcknowledge was sent.
    sent_at: u64,
    /// When the last of the locks that the application holds expires.
    held_until: u64,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Peer {
    pub node: i32,
    /// The connection's generation.
    pub generation: u32,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Purpose {
    Acquire,
    Acknowledge,
    Close,
    /// A Fetch for acquired records that found no room.
    Reread,
    /// An idle poll, which acquires nothing.
    Watch(Watch),
}

/// What is known of a watch in flight.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Watch {
    /// Its response may have come early. A late read does not rule that out, because the application may have been busy.
    Started,
    /// A round in the second half of its wait has found no response.
    Silent,
}

impl Session {
    pub const NONE: Self = Session {
        peer: None,
        epoch: 0,
        request: None,
        can_renew: false,
        must_yield: false,
        awaits_batches: false,
        is_growing: false,
        resting: 0,
        sent_at: 0,
        held_until: 0,
    };

    pub fn peer(&self) -> Option<Peer> {
        self.peer
    }

    /// Starts the session, unless it is under way.
    pub fn open(&mut self, peer: Peer) {
        self.peer = Some(peer);
    }

    /// Whether the broker may know the session.
    pub fn has_begun(&self) -> bool {
        self.epoch != 0
    }

    /// Takes the epoch for a request. After the largest comes 1, because 0 opens a session.
    pub fn next_epoch(&mut self, now: u64) -> i32 {
        let next = self.epoch.checked_add(1).unwrap_or(1);
        self.sent_at = now;
        core::mem::replace(&mut self.epoch, next)
    }

    pub fn sent_at(&self) -> u64 {
        self.sent_at
    }

    pub fn request(&self) -> Option<(Ticket, Purpose)> {
        self.request
    }

    pub fn start_request(&mut self, ticket: Ticket, purpose: Purpose) {
        debug_assert!(self.request.is_none() && self.peer.is_some(), "a session has one request at a time");
        self.request = Some((ticket, purpose));
    }

    pub fn set_purpose(&mut self, purpose: Purpose) {
        self.request = self.request.map(|(ticket, _)| (ticket, purpose));
    }

    /// The state of the request in flight, if that is a watch.
    pub fn watch(&self) -> Option<Watch> {
        if let Some((_, Purpose::Watch(watch))) = self.request { Some(watch) } else { None }
    }

    pub fn end_request(&mut self) {
        self.request = None;
    }

    pub fn can_renew(&self) -> bool {
        self.can_renew
    }

    /// Takes the version of ShareFetch. Renewals (KIP-1222) came with 2.
    pub fn set_version(&mut self, version: i16) {
        self.can_renew = version >= 2;
    }

    pub fn must_yield(&self) -> bool {
        self.must_yield
    }

    pub fn set_must_yield(&mut self, must_yield: bool) {
        self.must_yield = must_yield;
    }

    pub fn awaits_batches(&self) -> bool {
        self.awaits_batches
    }

    pub fn set_awaits_batches(&mut self, awaits_batches: bool) {
        self.awaits_batches = awaits_batches;
    }

    pub fn is_growing(&self) -> bool {
        self.is_growing
    }

    pub fn set_growing(&mut self, is_growing: bool) {
        self.is_growing = is_growing;
    }

    pub fn has_resting(&self) -> bool {
        self.resting > 0
    }

    pub fn on_partition_deactivated(&mut self) {
        self.resting += 1;
    }

    pub fn on_partition_activated(&mut self) {
        self.resting -= 1;
    }

    pub fn held_until(&self) -> u64 {
        self.held_until
    }

    /// Notes the lock of a record that the application gets.
    pub fn hold(&mut self, until: u64) {
        self.held_until = self.held_until.max(until);
    }

    pub fn renew_held(&mut self, until: u64) {
        self.held_until = until;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_wraps_past_the_one_that_opens_a_session() {
        let mut session = Session { epoch: i32::MAX, ..Session::NONE };
        assert_eq!([(); 3].map(|()| session.next_epoch(0)), [i32::MAX, 1, 2]);
    }
}
