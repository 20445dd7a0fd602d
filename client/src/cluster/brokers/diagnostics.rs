//! Explains failures: names brokers in the log, limits repeated warnings, and finds the details of a failed login.

use super::Brokers;
use crate::cluster::nodes::{PeerName, SocketPeer};
use crate::cluster::warnings::WarningSubject;
use crate::connection::LoginFailure;
use crate::error::{Error, NetworkError};
use crate::slot::{SocketSlot, TopicSlot};

impl Brokers<'_> {
    /// Returns whether to log a warning about `error` from a socket's broker. If so, the same warning is then suppressed for a
    /// while.
    pub fn admit_broker_warning(&mut self, socket: SocketSlot, error: Error) -> bool {
        self.warnings.admit_warning(WarningSubject::Peer(self.sockets[socket].peer()), error, self.context.now())
    }

    /// Returns whether to log a warning about a topic's `error`. If so, the same warning is then suppressed for a while.
    pub fn admit_topic_warning(&mut self, topic: TopicSlot, error: Error) -> bool {
        self.warnings.admit_warning(WarningSubject::Topic(topic), error, self.context.now())
    }

    /// The name of a socket's broker, for logs.
    pub fn peer_name(&self, socket: SocketSlot) -> PeerName<'_> {
        self.nodes.peer_name(self.sockets[socket].peer(), self.context.config())
    }

    /// Logs a failed connection, or the first answer after an outage.
    pub(super) fn log_connection_outcome(&mut self, socket: SocketSlot, outcome: Result<(), Error>) {
        match outcome {
            Ok(()) => {
                let was_in_outage = self.warnings.end_outage(self.sockets[socket].peer());
                if was_in_outage {
                    info!("{} answers again", self.peer_name(socket));
                }
            }
            Err(error) => self.log_connection_failure(socket, error),
        }
    }

    fn log_connection_failure(&mut self, socket: SocketSlot, error: Error) {
        let should_warn = self.admit_broker_warning(socket, error);
        let peer = self.peer_name(socket);
        match (self.login_failure_of(socket), error) {
            (Some(failure), Error::Authentication(_)) => warn_if!(should_warn, "{}: {}; {}", peer, error, failure),
            (Some(hint), _) => warn_if!(should_warn, "{}: {}", peer, hint),
            // The error's own text hints at SASL or TLS, which does not apply here.
            (None, Error::Network(NetworkError::Closed)) => {
                warn_if!(should_warn, "{}: the broker closed the connection", peer)
            }
            (None, _) => warn_if!(should_warn, "{}: {}", peer, error),
        }
    }

    /// The details of the latest error, if that error is a failed login.
    pub(in crate::cluster) fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.login_failure_for(self.context.last_error()?)
    }

    /// The details of a failed login that explain `error`.
    pub fn login_failure_for(&self, error: Error) -> Option<LoginFailure<'_>> {
        self.sockets.slots().filter_map(|socket| self.login_failure_of(socket)).find(|failure| failure.explains(error))
    }

    /// The details of a socket's failed login. Hints at SASL or TLS are left out if the same settings have worked with
    /// this peer, or are working on another socket.
    pub(super) fn login_failure_of(&self, socket: SocketSlot) -> Option<LoginFailure<'_>> {
        let failure = self.sockets[socket].connection.login_failure()?;
        let is_hint = failure.explains(NetworkError::Closed.into());
        let has_answered = self.has_answered(self.sockets[socket].peer());
        let has_working_socket =
            self.sockets.iter().any(|pooled| pooled.is_established() && pooled.has_listed_brokers());
        if is_hint && (has_answered || has_working_socket) { None } else { Some(failure) }
    }

    /// Records that a socket's peer has answered a Metadata request, so the settings for TLS and SASL suit it.
    pub(in crate::cluster) fn mark_peer_answered(&mut self, socket: SocketSlot) {
        let Some(id) = self.sockets[socket].peer().node_id() else { return };
        if let Some(state) = self.nodes.connect_state_mut(id) {
            state.has_answered = true;
        }
    }

    /// Whether a peer's address has ever worked. The bootstrap list counts as one address.
    pub(super) fn has_answered(&self, peer: SocketPeer) -> bool {
        match peer {
            SocketPeer::Node(id, _) => self.nodes.connect_state(id).is_some_and(|state| state.has_answered),
            SocketPeer::Bootstrap(_) | SocketPeer::Retired => !self.is_first_bootstrap(),
        }
    }
}
