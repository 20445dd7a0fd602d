//! One socket of a cluster, and what it is used for.

use super::nodes::Peer;
use crate::connection::{Connection, Phase, Status, response_events};
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view::{ChunkedEvents, Window};

/// How long after its login a connection accepts requests while another broker waits for its socket.
const TURN_MS: u64 = 200;

type MetadataEvents = ChunkedEvents<MetadataResponseView<'static>>;

pub(crate) struct Link<'m> {
    peer: Peer,
    stage: Stage,
    /// Whether it was opened for the requests that any broker can answer.
    is_probe: bool,
    /// Whether it was asked for in this round.
    is_wanted: bool,
    /// Whether closing it would release records.
    is_pinned: bool,
    /// Whether its latest Metadata response has named a broker.
    has_named_brokers: bool,
    /// When another broker may have it.
    turn_ends_at: u64,
    /// When it was established, or last had work that an idle poll would have held up.
    quiet_since: u64,
    /// The correlation ID of the latest idle poll.
    idle_poll: Option<i32>,
    pub connection: Connection<'m>,
    /// The Metadata response that is arriving.
    metadata: Option<MetadataEvents>,
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    /// The login is not complete, or the cluster ID not checked.
    Opening,
    Established,
    /// It takes no more requests, because another broker is waiting for it.
    Draining,
}

impl<'m> Link<'m> {
    pub(super) fn unused() -> Self {
        Link {
            peer: Peer::Retired,
            stage: Stage::Opening,
            is_probe: false,
            is_wanted: false,
            is_pinned: false,
            has_named_brokers: false,
            turn_ends_at: 0,
            quiet_since: 0,
            idle_poll: None,
            connection: Connection::unused(),
            metadata: None,
        }
    }

    pub(super) fn open(&mut self, peer: Peer, is_probe: bool) {
        debug_assert!(self.connection.is_closed(), "the socket should be free");
        (self.peer, self.is_probe, self.stage, self.metadata) = (peer, is_probe, Stage::Opening, None);
        (self.is_wanted, self.is_pinned, self.has_named_brokers) = (false, false, false);
        self.connection.open();
    }

    pub(super) fn peer(&self) -> Peer {
        self.peer
    }

    pub(super) fn is_open_to(&self, peer: Peer) -> bool {
        self.connection.is_open() && self.peer == peer
    }

    /// Takes the node that a bootstrap address has turned out to be.
    pub(super) fn identify(&mut self, peer: Peer) {
        debug_assert!(matches!((self.peer, peer), (Peer::Bootstrap(_), Peer::Node(..))));
        self.peer = peer;
    }

    /// Makes it close once its requests have ended.
    pub(super) fn retire(&mut self) {
        (self.peer, self.is_probe) = (Peer::Retired, false);
    }

    pub(super) fn is_probe(&self) -> bool {
        self.is_probe
    }

    pub(super) fn use_as_probe(&mut self) {
        self.is_probe = true;
    }

    /// It stays open only if it leads to a known broker.
    pub(super) fn end_probe(&mut self) {
        self.is_probe = false;
        if let Peer::Bootstrap(_) = self.peer {
            self.retire();
        }
    }

    /// Whether the login is complete, and the socket not yet in use.
    pub(super) fn has_just_logged_in(&self) -> bool {
        self.stage == Stage::Opening && self.connection.phase() == Phase::Ready
    }

    pub(super) fn establish(&mut self, now: u64) {
        (self.stage, self.turn_ends_at) = (Stage::Established, now + TURN_MS);
        self.postpone_idle_poll(now);
        // The check of the cluster ID does not show that the broker serves other requests.
        self.connection.forget_answers();
    }

    /// Starts its turn again, because the next request needs the same connection.
    pub fn extend_turn(&mut self, now: u64) {
        self.turn_ends_at = now + TURN_MS;
    }

    pub(super) fn is_established(&self) -> bool {
        self.connection.is_open() && self.stage != Stage::Opening
    }

    /// Whether it takes a request.
    pub(super) fn is_ready(&self) -> bool {
        self.connection.is_ready() && self.stage == Stage::Established
    }

    /// Whether another broker is waiting for the socket.
    pub fn is_draining(&self) -> bool {
        self.stage == Stage::Draining
    }

    /// Keeps it from counting as unused in this round.
    pub(super) fn want(&mut self) {
        self.is_wanted = true;
    }

    pub(super) fn quiet_since(&self) -> u64 {
        self.quiet_since
    }

    pub fn postpone_idle_poll(&mut self, now: u64) {
        self.quiet_since = now;
    }

    pub(super) fn set_idle_poll(&mut self, id: i32) {
        self.idle_poll = Some(id);
    }

    /// Whether the broker holds back the response to an idle poll.
    #[inline(never)]
    pub fn has_idle_poll(&self) -> bool {
        self.idle_poll.is_some_and(|id| self.connection.status(id) == Status::Pending)
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.is_pinned
    }

    /// Keeps the socket from being given to another broker, until it closes.
    pub fn pin(&mut self, is_pinned: bool) {
        self.is_pinned = is_pinned;
    }

    /// Ends a round, and closes a retired socket that is done. Returns when another broker may have the socket.
    pub(super) fn end_round(&mut self) -> Option<u64> {
        let is_unused = !core::mem::take(&mut self.is_wanted) && self.connection.is_idle();
        if self.is_draining() {
            self.stage = Stage::Established;
        }
        if self.peer == Peer::Retired && (is_unused || !self.is_established() || self.has_idle_poll()) {
            self.connection.close();
        }
        (self.is_established() && !self.is_pinned).then_some(if is_unused { 0 } else { self.turn_ends_at })
    }

    /// Refuses requests in the next round, and closes if none is in flight but an idle poll.
    pub(super) fn drain(&mut self) {
        self.stage = Stage::Draining;
        if self.connection.is_idle() || self.has_idle_poll() {
            self.connection.close();
        }
    }

    /// Starts to read a Metadata response, unless that is under way.
    pub(super) fn begin_metadata(&mut self, version: i16, len: usize) {
        if self.metadata.is_none() {
            self.metadata = response_events(len, version);
            self.has_named_brokers = false;
        }
    }

    pub(super) fn metadata(&mut self) -> Option<(&mut MetadataEvents, &mut Window<'m>)> {
        Some((self.metadata.as_mut()?, self.connection.window()))
    }

    pub(super) fn end_metadata(&mut self) {
        self.metadata = None;
    }

    pub(super) fn has_named_brokers(&self) -> bool {
        self.has_named_brokers
    }

    pub(super) fn name_broker(&mut self) {
        self.has_named_brokers = true;
    }
}
