//! What is known about a cluster.

use super::failover::Failover;
use super::health::Health;
use super::login::Login;
use super::nodes::Nodes;
use crate::config::Address;
use crate::sync::lock;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use tokio::sync::Notify;

/// What is known about a cluster. All connections to it share this, whichever configuration accepted them.
#[derive(Default)]
pub struct Cluster {
    pub(super) nodes: Mutex<Nodes>,
    pub(super) failover: Mutex<Failover>,
    pub(super) health: Health,
    /// The credentials of the newest configuration.
    pub(super) login: Mutex<Option<Arc<Login>>>,
    /// Wakes discovery, because a client's experience contradicts what is known.
    pub(super) doubted: Notify,
    /// Whether discovery has got the list of nodes, so that asking for it needs no client's login.
    pub(super) names_nodes: AtomicBool,
    /// Whether the cluster has repeatedly hung up on discovery for lack of a login, and has not served the gateway since.
    pub(super) requires_login: AtomicBool,
}

impl Cluster {
    /// Notes the first response on a client's connection.
    pub(super) fn served(&self, address: &Address) {
        if self.health.is_down() {
            self.doubted.notify_one();
        }
        self.answered(address);
    }

    /// Notes that a broker has answered on a new connection, or to a probe.
    pub(super) fn answered(&self, address: &Address) {
        let mut failover = lock(&self.failover);
        failover.answered(address);
        if self.health.is_down() {
            failover.resume();
        }
        self.health.report(Ok(()));
    }

    /// Notes that a client got no answer. A probe decides what that means, so no client can fail the health check.
    pub(super) fn doubt(&self, address: &Address) {
        lock(&self.failover).demote(address);
        if !self.health.is_down() {
            self.doubted.notify_one();
        }
    }

    /// The newest credentials of the same user, so that a new password reaches open connections.
    pub(super) fn newest(&self, login: &Arc<Login>) -> Arc<Login> {
        lock(&self.login).as_ref().filter(|newest| newest.is_same_user(login)).unwrap_or(login).clone()
    }
}
