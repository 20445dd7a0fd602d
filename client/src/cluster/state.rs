//! The public [`Cluster`], which also begins and ends every client's step.
//!
//! A step is one call of a client's `advance`. It begins by updating the connections and the metadata. Then the client's
//! parts send and receive, and the step ends by opening the connections that the parts have asked for.

use super::brokers::Brokers;
use super::memory::{BorrowedClusterMemory, Memory};
use super::metadata::MetadataUpdater;
use crate::config::Config;
use crate::connection::{Connection, LoginFailure};
use crate::error::Error;
use crate::machine::{Machine, Socket};
use crate::time::Time;
use core::fmt;

/// Sans-IO connections to the brokers of a cluster. Drive it as a [`Machine`], and get a connection with a
/// [`Route`](super::Route).
pub struct Cluster<'m> {
    /// The clock, sockets and metadata that all parts of a client share.
    pub(crate) brokers: Brokers<'m>,
    metadata: MetadataUpdater,
}

impl<'m> Cluster<'m> {
    /// Creates a client that connects on demand. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m Config<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        Self::with_memory(config, memory.parts(), entropy)
    }

    /// Creates the cluster of another client, which has already taken its own bytes from `memory`.
    pub(crate) fn with_memory<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m Config<'m>,
        memory: BorrowedClusterMemory<'m, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        let brokers = memory.into_brokers(config, entropy)?;
        Ok(Cluster { brokers, metadata: MetadataUpdater::NEW })
    }

    /// The connection of a socket.
    pub fn connection(&mut self, socket: usize) -> Option<&mut Connection<'m>> {
        let socket = self.brokers.sockets.slot(socket)?;
        Some(&mut self.brokers.sockets[socket].connection)
    }

    /// Asks for new metadata, for example after `NOT_LEADER_OR_FOLLOWER`. Repeated refreshes back off. After a few of them, the
    /// client asks another broker, and replaces the connection of the latest [`Route`](super::Route).
    pub fn refresh(&mut self) {
        self.brokers.request_metadata_refresh();
    }

    /// Returns and clears an error that retrying is unlikely to fix, such as a wrong password. The client retries all the same.
    pub fn take_error(&mut self) -> Option<Error> {
        self.brokers.context.take_error()
    }

    /// The latest error of any kind. It is cleared when a broker answers again after a failed connection.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.brokers.context.last_error()
    }

    /// The details of a failed login: the broker's reason, the SASL mechanisms that it offers, or a hint that it expects TLS or
    /// SASL.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.brokers.login_failure()
    }

    /// Gives up all connections at the application's wish, and ends the backoffs.
    pub(crate) fn disconnect(&mut self) {
        self.brokers.disconnect();
        self.metadata.on_disconnected();
    }

    /// Lets the client connect and refresh its metadata at once.
    pub(crate) fn end_backoffs(&mut self) {
        self.brokers.end_reconnect_backoffs_by(self.brokers.context.now());
        self.metadata.end_backoff();
    }

    /// Begins a step: updates the connections and the metadata.
    pub(crate) fn begin_step(&mut self, now: Time) {
        let brokers = &mut self.brokers;
        brokers.begin_step(now.uptime());
        for socket in brokers.sockets.slots() {
            let pooled = &mut brokers.sockets[socket];
            pooled.connection.advance_login_and_timers(now.uptime());
            if pooled.has_just_logged_in() {
                let needs_check = brokers.cluster_id().is_some();
                if !needs_check || self.metadata.poll_cluster_id_check(brokers, socket).is_ready() {
                    brokers.mark_socket_established(socket);
                }
            }
            brokers.update_reconnect_backoff(socket);
        }
        self.metadata.advance(brokers);
    }

    /// Ends a step: opens the connections that were asked for. Returns the uptime at which the next step is due.
    pub(crate) fn end_step(&mut self) -> u64 {
        self.brokers.end_step()
    }
}

impl<'m> Machine<'m> for Cluster<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.begin_step(now);
        self.end_step()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.brokers.sockets.slot(index).map(|socket| self.brokers.socket_for_io(socket))
    }
}

impl fmt::Debug for Cluster<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cluster({} brokers, {} topics)", self.brokers.nodes.len(), self.brokers.topics.topic_slot_count())
    }
}
