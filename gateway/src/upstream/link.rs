//! What a session knows about its connection to a broker.

use super::client;
use super::cluster::Cluster;
use super::dialer::{Dialer, Exposure};
use super::error::{Cause, Error};
use super::login::Round;
use crate::config::Address;
use crate::sync::lock;
use crate::transport::connection::Connection;
use kafka_view_client::adapters::dial::ConnectDeadline;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

/// How long the first response may take before other clients try another broker first.
const FIRST_RESPONSE: Duration = Duration::from_secs(2);

/// Reports a broker connection's responses to failover and health, and renews its login.
pub struct Link {
    cluster: Arc<Cluster>,
    dialer: Arc<Dialer>,
    /// The node that the client wants.
    node: Option<i32>,
    address: Address,
    exposure: Exposure,
    /// Whether the address has ever been known as the node's.
    has_reached_node: AtomicBool,
    reauthenticate_at: Mutex<Option<Instant>>,
    first_response: Mutex<Option<oneshot::Sender<()>>>,
}

impl Link {
    /// The broker is demoted and probed if its first response is late, or if the link is dropped without one.
    pub(super) fn new(
        cluster: Arc<Cluster>,
        dialer: Arc<Dialer>,
        node: Option<i32>,
        address: Address,
        exposure: Exposure,
        reauthenticate_at: Option<Instant>,
    ) -> Self {
        let (first_response, answered) = oneshot::channel();
        let link = Link {
            cluster: cluster.clone(),
            dialer,
            node,
            address: address.clone(),
            exposure,
            has_reached_node: AtomicBool::new(false),
            reauthenticate_at: Mutex::new(reauthenticate_at),
            first_response: Mutex::new(Some(first_response)),
        };
        tokio::spawn(async move {
            if timeout(FIRST_RESPONSE, answered).await != Ok(Ok(())) {
                cluster.doubt(&address);
            }
        });
        link
    }

    pub fn exposure(&self) -> Exposure {
        self.exposure
    }

    /// Reports a response from the broker.
    pub fn answered(&self) {
        let Some(first_response) = lock(&self.first_response).take() else { return self.cluster.health.confirm() };
        let _ = first_response.send(());
        self.cluster.served(&self.address);
    }

    /// Whether the node has moved, or was unknown and has turned out to be elsewhere.
    pub fn is_misrouted(&self) -> bool {
        self.node.is_some_and(|id| lock(&self.cluster.nodes).address(id).is_some_and(|at| *at != self.address))
    }

    /// Whether any broker took the connection because the node was unknown, and has not turned out to be that node.
    pub fn is_stand_in(&self) -> bool {
        let Some(id) = self.node.filter(|_| !self.has_reached_node.load(Relaxed)) else { return false };
        let is_node = lock(&self.cluster.nodes).address(id) == Some(&self.address);
        self.has_reached_node.store(is_node, Relaxed);
        !is_node
    }

    /// Asks for the nodes of the cluster, under the login of the connection. No request may be in flight.
    pub async fn ask_nodes(&self, connection: Connection) -> Result<(BTreeMap<i32, Address>, Connection), Error> {
        let ask = |deadline: ConnectDeadline| async move {
            client::nodes(connection, deadline.timeout()).await?.ok_or(Cause::Closed)
        };
        Box::pin(self.dialer.exchange(&self.address, ask)).await
    }

    /// The time after which the next request has to wait for [`reauthenticate`](Self::reauthenticate).
    pub fn reauthenticate_at(&self) -> Option<Instant> {
        *lock(&self.reauthenticate_at)
    }

    /// Renews the gateway's login, even an expired one. No request may be in flight.
    pub async fn reauthenticate(&self, connection: Connection, limit: Duration) -> Result<Connection, Error> {
        let Some(login) = &self.dialer.login else { return Ok(connection) };
        let ready = Box::pin(self.cluster.newest(login).run(connection, Round::Renewal, limit)).await;
        let ready = ready.map_err(|cause| self.dialer.blame(&self.address, cause, limit));
        let ready = ready.inspect_err(|_| self.cluster.doubt(&self.address))?;
        *lock(&self.reauthenticate_at) = ready.reauthenticate_at;
        Ok(ready.connection)
    }
}
