//! Remembers which brokers have failed and why, so that an error on a host can name the broker.

use super::Brokers;
use crate::address::Address;
use crate::cluster::connect_queue::ConnectionKind;
use crate::cluster::nodes::{PeerName, SocketPeer};
use crate::connection::LoginFailure;
use crate::error::Error;
use crate::slot::SocketSlot;
use core::task::Poll;

const MAX_FAILED_PEERS: usize = 16;

/// How many brokers [`Brokers::poll_advertised_address`] connects to at a time.
const MAX_PARALLEL_PROBES: usize = 3;

/// The latest failure of each peer that has not answered since. The oldest is first.
#[derive(Default)]
pub(super) struct FailedPeers(heapless::Vec<PeerFailure, MAX_FAILED_PEERS>);

#[derive(Clone, Copy)]
struct PeerFailure {
    peer: SocketPeer,
    error: Error,
    /// The hint at TLS or SASL. The connection forgets it when its socket is used again.
    hint: Option<LoginFailure<'static>>,
    failed_at: u64,
}

/// A broker or a bootstrap server that an error is about.
pub(crate) struct BlamedPeer<'a> {
    pub name: PeerName<'a>,
    /// `None` for a bootstrap server.
    pub broker_id: Option<i32>,
    pub address: Address<'a>,
    /// Whether the address has ever worked.
    pub has_answered: bool,
    /// Why its latest connection has failed, unless it has answered since.
    pub connection_error: Option<Error>,
    pub hint: Option<LoginFailure<'static>>,
}

impl FailedPeers {
    fn of_peer(&self, peer: SocketPeer) -> Option<&PeerFailure> {
        self.0.iter().find(|failure| failure.peer == peer)
    }

    /// The latest failure of a known broker that matches, or else the latest of a bootstrap server.
    fn find(&self, matches: impl Fn(&PeerFailure) -> bool) -> Option<&PeerFailure> {
        let matching = self.0.iter().filter(|failure| matches(failure));
        matching.max_by_key(|failure| matches!(failure.peer, SocketPeer::Node(..)))
    }

    /// The latest error of `count` peers, if all of them have failed, or as many as the list can hold.
    fn error_if_all_failed(&self, count: usize, is_counted: impl Fn(SocketPeer) -> bool) -> Option<Error> {
        let counted = || self.0.iter().filter(|failure| is_counted(failure.peer));
        let have_all_failed = counted().count() >= count || self.0.is_full();
        counted().next_back().filter(|_| have_all_failed).map(|failure| failure.error)
    }
}

impl Brokers<'_> {
    /// Records that a socket's peer has answered or failed.
    pub(super) fn remember_connection_outcome(&mut self, socket: SocketSlot, outcome: Result<(), Error>) {
        let peer = match self.sockets[socket].peer() {
            SocketPeer::Node(id, _) => SocketPeer::Node(id, ConnectionKind::Data),
            SocketPeer::Retired => return,
            bootstrap => bootstrap,
        };
        self.failed_peers.0.retain(|failure| failure.peer != peer);
        let Err(error) = outcome else { return };
        let hint = match self.login_failure_of(socket) {
            Some(LoginFailure::MayExpectTls) => Some(LoginFailure::MayExpectTls),
            Some(LoginFailure::MayExpectSasl) => Some(LoginFailure::MayExpectSasl),
            _ => None,
        };
        if self.failed_peers.0.is_full() {
            self.failed_peers.0.remove(0);
        }
        let _ = self.failed_peers.0.push(PeerFailure { peer, error, hint, failed_at: self.context.now() });
    }

    pub fn forget_connection_failures(&mut self) {
        self.failed_peers.0.clear();
    }

    /// The peer whose connection has caused `error`. A timeout is also blamed on a peer that has recently failed in another way.
    pub fn blame_connection(&self, error: Error) -> Option<BlamedPeer<'_>> {
        let config = self.context.config();
        let recent_ms = u64::from(config.connect_timeout_ms) + u64::from(config.request_timeout_ms);
        let is_recent = |failure: &PeerFailure| self.context.now() < failure.failed_at + recent_ms;
        let failure = match self.failed_peers.find(|failure| failure.error == error) {
            None if error == Error::TimedOut => self.failed_peers.find(is_recent),
            found => found,
        };
        self.blame(failure?.peer)
    }

    /// The leader of a partition, if it is known.
    pub fn blame_leader(&self, topic: &str, partition: i32) -> Option<BlamedPeer<'_>> {
        let topic = self.topics.find_by_name(topic.as_bytes())?;
        let slot = self.topics.find_partition(topic, partition)?;
        self.blame(SocketPeer::Node(self.topics[slot].leader, ConnectionKind::Data))
    }

    fn blame(&self, peer: SocketPeer) -> Option<BlamedPeer<'_>> {
        let broker_id = match peer {
            SocketPeer::Node(id, _) if !self.nodes.contains(id) => return None,
            SocketPeer::Node(id, _) => Some(id),
            SocketPeer::Bootstrap(_) | SocketPeer::Retired => None,
        };
        let config = self.context.config();
        let failure = self.failed_peers.of_peer(peer);
        Some(BlamedPeer {
            name: self.nodes.peer_name(peer, config),
            broker_id,
            address: self.nodes.address(peer, config),
            has_answered: self.has_answered(peer),
            connection_error: failure.map(|failure| failure.error),
            hint: failure.and_then(|failure| failure.hint),
        })
    }

    /// The error of a connection that retrying is unlikely to fix.
    pub fn lasting_connection_error(&self) -> Option<Error> {
        self.failed_peers.find(|failure| !failure.error.is_retriable()).map(|failure| failure.error)
    }

    /// Like `lasting_connection_error`, but ignores the failures before the uptime `since`.
    pub fn lasting_connection_error_since(&self, since: u64) -> Option<Error> {
        let failure = self.failed_peers.find(|failure| !failure.error.is_retriable() && failure.failed_at >= since);
        failure.map(|failure| failure.error)
    }

    /// The latest error of a bootstrap server, if all of them have failed and no broker is connected.
    pub fn bootstrap_error(&self) -> Option<Error> {
        if self.sockets.iter().any(|pooled| pooled.is_established() && pooled.has_listed_brokers()) {
            return None;
        }
        let count = Address::parse_list(self.context.config().bootstrap).count();
        self.failed_peers.error_if_all_failed(count, |peer| matches!(peer, SocketPeer::Bootstrap(_)))
    }

    /// Asks for connections to the addresses that the brokers advertise. Ready once one of them is established, or once all
    /// have failed. Polling after a failure tries them again.
    pub fn poll_advertised_address(&mut self) -> Poll<Result<(), Error>> {
        let is_node = |peer| matches!(peer, SocketPeer::Node(..));
        if self.sockets.iter().any(|pooled| pooled.is_established() && is_node(pooled.peer())) {
            return Poll::Ready(Ok(()));
        }
        let error = self.failed_peers.error_if_all_failed(self.nodes.len(), is_node);
        let is_untried = |id: &i32| self.failed_peers.of_peer(SocketPeer::Node(*id, ConnectionKind::Data)).is_none();
        let candidates = self.nodes.ids().filter(|id| error.is_some() || is_untried(id));
        let candidates: heapless::Vec<i32, MAX_PARALLEL_PROBES> = candidates.take(MAX_PARALLEL_PROBES).collect();
        for id in candidates {
            self.socket_to(id, ConnectionKind::Data);
        }
        error.map_or(Poll::Pending, |error| Poll::Ready(Err(error)))
    }
}
