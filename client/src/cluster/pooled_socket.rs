//! One socket of a cluster: its connection, the broker that it leads to, and when it may be given to another broker.

use super::nodes::SocketPeer;
use crate::connection::{Connection, ConnectionPhase, Status, chunked_response_decoder};
use crate::time::NEVER;
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view::{ChunkedEvents, Window};

/// The length of a socket's *turn*: how long a newly established connection keeps its socket while another broker waits for
/// one.
const SOCKET_TURN_MS: u64 = 200;

type MetadataDecoder = ChunkedEvents<MetadataResponseView<'static>>;

/// A socket of the pool, with what the cluster knows about its current connection.
pub(crate) struct PooledSocket<'m> {
    peer: SocketPeer,
    stage: SocketAvailability,
    /// Whether the socket was chosen for the requests that any broker can answer.
    is_for_any_broker: bool,
    /// Whether a part of the client has asked for the socket in this step.
    is_wanted_in_this_step: bool,
    /// Whether closing the socket would release a share consumer's acquired records.
    is_pinned: bool,
    /// The number of brokers that the socket's latest Metadata response has listed. It saturates.
    listed_broker_count: u8,
    /// When the socket may be given to another broker.
    reassignable_at: u64,
    /// When the connection was established, or last had work that an idle poll would have delayed. The quiet period before an
    /// idle poll starts then.
    quiet_since: u64,
    /// The correlation ID of the latest idle poll.
    idle_poll_id: Option<i32>,
    pub connection: Connection<'m>,
    /// The decoder of the Metadata response that is arriving.
    metadata_decoder: Option<MetadataDecoder>,
}

/// Whether the cluster lets the client's parts use an open socket.
#[derive(Clone, Copy, PartialEq)]
enum SocketAvailability {
    /// The login is not complete, or the cluster ID has not been checked.
    Opening,
    /// Like `Opening`, for the connection that replaces a suspended one to the same broker.
    Reopening,
    Established,
    /// The socket accepts no more requests, because another broker is waiting for it.
    Draining,
    /// The application has closed the connection while it was established and idle.
    Suspended,
}

impl<'m> PooledSocket<'m> {
    /// A closed socket without buffers.
    pub(super) fn unused() -> Self {
        PooledSocket {
            peer: SocketPeer::Retired,
            stage: SocketAvailability::Opening,
            is_for_any_broker: false,
            is_wanted_in_this_step: false,
            is_pinned: false,
            listed_broker_count: 0,
            reassignable_at: 0,
            quiet_since: 0,
            idle_poll_id: None,
            connection: Connection::unused(),
            metadata_decoder: None,
        }
    }

    /// Starts to connect a closed socket. If it was suspended with the same peer, it reuses that peer's API versions.
    pub(super) fn open(&mut self, peer: SocketPeer) {
        debug_assert!(self.connection.is_closed(), "the socket should be free");
        if self.stage == SocketAvailability::Suspended && self.peer == peer {
            self.stage = SocketAvailability::Reopening;
            self.connection.open_with_known_versions();
        } else {
            self.stage = SocketAvailability::Opening;
            self.connection.open();
        }
        self.peer = peer;
        self.is_for_any_broker = false;
        self.is_wanted_in_this_step = false;
        self.is_pinned = false;
        self.listed_broker_count = 0;
        self.metadata_decoder = None;
    }

    /// Closes the connection at the application's wish. If the connection was a working one to a known broker, the socket is
    /// suspended.
    pub(super) fn disconnect(&mut self) {
        if self.is_established() && self.connection.is_idle() && matches!(self.peer, SocketPeer::Node(..)) {
            self.stage = SocketAvailability::Suspended;
        }
        self.connection.close();
    }

    /// The broker whose connection was suspended, until the socket opens again.
    pub(super) fn suspended_node(&self) -> Option<i32> {
        match (self.stage, self.peer) {
            (SocketAvailability::Suspended, SocketPeer::Node(id, _)) => Some(id),
            _ => None,
        }
    }

    /// Whether the connection replaces a suspended one, and is not yet in use.
    pub(super) fn is_reopening(&self) -> bool {
        self.stage == SocketAvailability::Reopening
    }

    pub(super) fn is_opening(&self) -> bool {
        matches!(self.stage, SocketAvailability::Opening | SocketAvailability::Reopening)
    }

    pub(super) fn peer(&self) -> SocketPeer {
        self.peer
    }

    pub(super) fn is_open_to(&self, peer: SocketPeer) -> bool {
        self.connection.is_open() && self.peer == peer
    }

    /// Records which broker a bootstrap address has turned out to be.
    pub(super) fn identify_bootstrap_peer(&mut self, node: SocketPeer) {
        debug_assert!(matches!((self.peer, node), (SocketPeer::Bootstrap(_), SocketPeer::Node(..))));
        self.peer = node;
    }

    /// Makes the socket close once its requests have ended.
    pub(super) fn retire(&mut self) {
        self.peer = SocketPeer::Retired;
        self.is_for_any_broker = false;
    }

    pub(super) fn is_for_any_broker(&self) -> bool {
        self.is_for_any_broker
    }

    pub(super) fn use_for_any_broker(&mut self) {
        self.is_for_any_broker = true;
    }

    /// Stops treating the socket as an any-broker connection. A connection to an unidentified bootstrap server has no other
    /// use, so it is retired.
    pub(super) fn stop_using_for_any_broker(&mut self) {
        self.is_for_any_broker = false;
        if let SocketPeer::Bootstrap(_) = self.peer {
            self.retire();
        }
    }

    /// Whether the login is complete, and the socket is not yet in use.
    pub(super) fn has_just_logged_in(&self) -> bool {
        self.is_opening() && self.connection.phase() == ConnectionPhase::Ready
    }

    /// Puts the socket into use, and starts its turn.
    pub(super) fn mark_established(&mut self, now: u64) {
        self.stage = SocketAvailability::Established;
        self.postpone_reassignment(now);
        self.postpone_idle_poll(now);
        // An answer to the cluster ID check does not prove that the broker serves other requests, so it must not reset the
        // reconnect backoff.
        self.connection.clear_has_answered();
    }

    /// Restarts the socket's turn, during which no other broker gets the socket. Call this when the next request has to use the
    /// same connection.
    pub fn postpone_reassignment(&mut self, now: u64) {
        self.reassignable_at = now + SOCKET_TURN_MS;
    }

    /// Whether the socket is open and has been put into use. It may be draining.
    pub(super) fn is_established(&self) -> bool {
        self.connection.is_open() && !self.is_opening()
    }

    /// Whether the socket accepts a request.
    pub(super) fn accepts_requests(&self) -> bool {
        self.connection.is_ready() && self.stage == SocketAvailability::Established
    }

    /// Whether another broker is waiting for the socket.
    pub fn is_draining(&self) -> bool {
        self.stage == SocketAvailability::Draining
    }

    /// Keeps the socket from counting as unused in this step.
    pub(super) fn mark_wanted(&mut self) {
        self.is_wanted_in_this_step = true;
    }

    pub(super) fn quiet_since(&self) -> u64 {
        self.quiet_since
    }

    /// Restarts the quiet period that has to pass before an idle poll.
    pub fn postpone_idle_poll(&mut self, now: u64) {
        self.quiet_since = now;
    }

    pub(super) fn set_idle_poll(&mut self, correlation_id: i32) {
        self.idle_poll_id = Some(correlation_id);
    }

    /// Whether the broker is holding back the response to an idle poll.
    #[inline(never)]
    pub fn has_idle_poll_in_flight(&self) -> bool {
        self.idle_poll_id.is_some_and(|id| self.connection.status(id) == Status::Pending)
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.is_pinned
    }

    /// A pinned socket is not given to another broker. The pin ends when the socket closes.
    pub fn set_pinned(&mut self, is_pinned: bool) {
        self.is_pinned = is_pinned;
    }

    /// Ends a step, and closes a retired socket that has finished its work.
    ///
    /// Returns the uptime from which the socket may be given to another broker: 0 if the socket is unused, and [`NEVER`] if it
    /// is pinned or not established.
    pub(super) fn end_step(&mut self) -> u64 {
        let is_unused = !self.is_wanted_in_this_step && self.connection.is_idle();
        self.is_wanted_in_this_step = false;
        if self.is_draining() {
            self.stage = SocketAvailability::Established;
        }
        if self.peer == SocketPeer::Retired && (is_unused || !self.is_established() || self.has_idle_poll_in_flight()) {
            self.connection.close();
        }
        if !self.is_established() || self.is_pinned {
            NEVER
        } else if is_unused {
            0
        } else {
            self.reassignable_at
        }
    }

    /// Makes the socket refuse requests in the next step, and closes it if nothing but an idle poll is in flight.
    pub(super) fn drain_for_reassignment(&mut self) {
        self.stage = SocketAvailability::Draining;
        if self.connection.is_idle() || self.has_idle_poll_in_flight() {
            self.connection.close();
        }
    }

    /// Creates the decoder for an arriving Metadata response, unless the socket already has one.
    pub(super) fn begin_metadata_response(&mut self, version: i16, len: usize) {
        if self.metadata_decoder.is_none() {
            self.metadata_decoder = chunked_response_decoder(len, version);
            self.listed_broker_count = 0;
        }
    }

    /// The decoder of the arriving Metadata response, and the window that it reads from.
    pub(super) fn metadata_decoder(&mut self) -> Option<(&mut MetadataDecoder, &mut Window<'m>)> {
        Some((self.metadata_decoder.as_mut()?, self.connection.window()))
    }

    pub(super) fn end_metadata_response(&mut self) {
        self.metadata_decoder = None;
    }

    /// Whether the socket's latest Metadata response has listed a broker.
    pub(super) fn has_listed_brokers(&self) -> bool {
        self.listed_broker_count > 0
    }

    /// Whether the socket's latest Metadata response has listed exactly one broker.
    pub(super) fn has_listed_single_broker(&self) -> bool {
        self.listed_broker_count == 1
    }

    pub(super) fn on_broker_listed(&mut self) {
        self.listed_broker_count = self.listed_broker_count.saturating_add(1);
    }
}
