//! Finds a broker for a connection.

use super::cluster::Cluster;
use super::dialer::{Dialer, Exposure, User, enforce, into_connection};
use super::error::{Cause, Error};
use super::link::Link;
use super::login::{Ready, Round};
use super::spooled::SpooledTopics;
use crate::config::Address;
use crate::sync::lock;
use crate::transport::connection::Connection;
use crate::transport::sockets::Sockets;
use kafka_view_client::adapters::dial::{ConnectDeadline, race};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// A cluster, as one configuration reaches it.
#[derive(Clone)]
pub struct Upstream {
    pub(super) dialer: Arc<Dialer>,
    pub(super) cluster: Arc<Cluster>,
    pub(super) sockets: Arc<Sockets>,
    pub spooled: Arc<SpooledTopics>,
}

impl Upstream {
    /// Takes over what `previous` knows, if it is about the same cluster.
    pub fn new(dialer: Dialer, sockets: Arc<Sockets>, previous: Option<&Upstream>) -> Self {
        let previous = previous.filter(|previous| previous.is_same_cluster(&dialer));
        let cluster = previous.map(|previous| previous.cluster.clone()).unwrap_or_default();
        lock(&cluster.login).clone_from(&dialer.login);
        // The new settings may fix what failed, so clients retry at once.
        lock(&cluster.failover).resume();
        Upstream { dialer: Arc::new(dialer), cluster, sockets, spooled: Arc::default() }
    }

    pub fn shares_cluster(&self, other: &Upstream) -> bool {
        Arc::ptr_eq(&self.cluster, &other.cluster)
    }

    /// A link for a connection that a test supplies.
    #[cfg(any(test, feature = "hostile"))]
    pub fn detached_link(&self, node: Option<i32>) -> Link {
        Link::new(
            self.cluster.clone(),
            self.dialer.clone(),
            node,
            self.candidates(node).swap_remove(0),
            Exposure::Protected,
            None,
        )
    }

    /// A link for a connection to a broker in this process. What it reports says nothing about the cluster.
    pub fn local_link(&self, address: Address) -> Link {
        Link::new(Arc::default(), self.dialer.clone(), None, address, Exposure::Protected, None)
    }

    /// Whether the gateway logs in with its own credentials.
    pub fn has_login(&self) -> bool {
        self.dialer.login.is_some()
    }

    /// Whether the gateway can ask for the nodes without a client's login.
    pub fn names_nodes_to_gateway(&self) -> bool {
        self.has_login() || self.cluster.names_nodes.load(Relaxed)
    }

    /// Learns where a node is, from a response to a client.
    pub fn learn(&self, node: i32, address: Address) {
        lock(&self.cluster.nodes).learn(node, address);
    }

    /// The IDs of the known nodes, in ascending order.
    pub fn nodes(&self) -> Vec<i32> {
        lock(&self.cluster.nodes).present().map(|(id, _)| id).collect()
    }

    /// Whether a new client would be served. It may wait for a probe, but with a spool only for the first one.
    pub async fn health(&self) -> Result<(), Error> {
        if let Some(result) = self.cluster.health.latest().filter(|_| !self.spooled.is_empty()) {
            return result;
        }
        let latency = lock(&self.cluster.failover).latency();
        self.cluster.health.check(latency).await
    }

    /// Whether the last attempt to reach the cluster, or this node, has failed.
    pub fn is_down(&self, node: Option<i32>) -> bool {
        let has_failed = |address: &Address| lock(&self.cluster.failover).has_failed(address);
        self.cluster.health.is_down()
            || node.is_some_and(|id| lock(&self.cluster.nodes).address(id).is_some_and(has_failed))
    }

    /// Connects to a node and logs in. For an unknown node, any broker [stands in](Link::is_stand_in).
    pub async fn connect(&self, node: Option<i32>) -> Result<(Connection, Link), Error> {
        let attempt = |address: Address| async move {
            lock(&self.cluster.failover).check_pause(&address)?;
            self.attempt(&address, |deadline| Box::pin(self.open(&address, User::Session, deadline)))
                .await
                .inspect_err(|_| self.cluster.doubt(&address))
        };
        let (address, (ready, exposure)) = self.first(self.candidates(node), attempt).await?;
        let link =
            Link::new(self.cluster.clone(), self.dialer.clone(), node, address, exposure, ready.reauthenticate_at);
        Ok((ready.connection, link))
    }

    /// The addresses to try, best first.
    pub(super) fn candidates(&self, node: Option<i32>) -> Vec<Address> {
        let nodes = lock(&self.cluster.nodes);
        if let Some(address) = node.and_then(|id| nodes.address(id)) {
            return vec![address.clone()];
        }
        let all = self.dialer.config.bootstrap.iter().chain(nodes.present().map(|(_, address)| address));
        lock(&self.cluster.failover).rank(all)
    }

    /// Races attempts at these addresses. Those that lose despite their head start are demoted.
    pub(super) async fn first<T, F: Future<Output = Result<T, Error>>>(
        &self,
        addresses: Vec<Address>,
        attempt: impl Fn(Address) -> F,
    ) -> Result<(Address, T), Error> {
        let (stagger, attempt) = (lock(&self.cluster.failover).stagger(), &attempt);
        let attempt = |address: Address| async move { Ok((address.clone(), Box::pin(attempt(address)).await?)) };
        let (winner, value) = race(addresses.iter().cloned().map(attempt).collect(), stagger, Error::Silent).await?;
        let mut failover = lock(&self.cluster.failover);
        addresses.iter().take_while(|address| **address != winner).for_each(|loser| failover.demote(loser));
        Ok((winner, value))
    }

    /// Runs an attempt within its time limit, and remembers a failure.
    pub(super) async fn attempt<T, F: Future<Output = Result<T, Cause>>>(
        &self,
        address: &Address,
        start: impl FnOnce(ConnectDeadline) -> F,
    ) -> Result<T, Error> {
        let may_expect_tls = self.dialer.config.tls.is_none() && !lock(&self.cluster.failover).has_ever_answered();
        let add_hint = |cause| match cause {
            Cause::Closed if may_expect_tls => Cause::ClosedPlaintext,
            cause => cause,
        };
        let start = |deadline| async move { start(deadline).await.map_err(add_hint) };
        let result = self.dialer.exchange(address, start).await;
        result.inspect_err(|error| lock(&self.cluster.failover).failed(address, error.clone()))
    }

    /// Connects to one address, and logs in.
    pub(super) async fn open(
        &self,
        address: &Address,
        user: User,
        deadline: ConnectDeadline,
    ) -> Result<(Ready, Exposure), Cause> {
        let stagger = lock(&self.cluster.failover).stagger();
        let dial = self.dialer.dial(address, user, stagger, &self.sockets, &deadline);
        let (stream, exposure) = enforce(&deadline, dial).await?;
        let connection = into_connection(stream);
        let ready = match &self.dialer.login {
            Some(login) => self.cluster.newest(login).run(connection, Round::First, deadline.timeout()).await?,
            None => Ready { connection, reauthenticate_at: None },
        };
        Ok((ready, exposure))
    }

    /// Whether a bootstrap address of other settings leads to a broker of this cluster.
    fn is_same_cluster(&self, other: &Dialer) -> bool {
        let nodes = lock(&self.cluster.nodes);
        let mut known = self.dialer.config.bootstrap.iter().chain(nodes.present().map(|(_, address)| address));
        known.any(|known| {
            other.config.bootstrap.iter().any(|new| other.config.mapped(new) == self.dialer.config.mapped(known))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use std::time::Duration;
    use tokio::time::{Instant, sleep, timeout};

    fn at(port: u16) -> Address {
        Address { host: "broker".into(), port }
    }

    fn upstream(bootstrap: &[u16], previous: Option<&Upstream>) -> Upstream {
        let config = Config::simple(bootstrap.iter().copied().map(at).collect(), ([127, 0, 0, 1], 9).into(), None);
        Upstream::new(Dialer::new(&config.upstream, &config.limits).unwrap(), Arc::default(), previous)
    }

    fn link(upstream: &Upstream, node: Option<i32>, port: u16) -> Link {
        Link::new(upstream.cluster.clone(), upstream.dialer.clone(), node, at(port), Exposure::Protected, None)
    }

    #[tokio::test(start_paused = true)]
    async fn silent_addresses_delay_only_the_first_client() {
        let upstream = upstream(&[1, 2], None);
        upstream.learn(7, at(3));
        let attempt =
            |address: Address| async move { if address.port == 3 { Ok(()) } else { std::future::pending().await } };
        for delay in [500, 0, 0] {
            let start = Instant::now();
            let (winner, ()) = upstream.first(upstream.candidates(None), attempt).await.unwrap();
            assert_eq!((winner.port, start.elapsed().as_millis()), (3, delay));
        }
        assert_eq!(upstream.candidates(Some(7)), [at(3)]);
        assert_eq!(upstream.candidates(Some(8)), upstream.candidates(None));
    }

    #[tokio::test(start_paused = true)]
    async fn a_broker_that_accepts_but_does_not_answer_is_probed() {
        let upstream = upstream(&[1, 2, 3], None);
        let _frozen = link(&upstream, None, 1);
        drop(link(&upstream, None, 2));
        link(&upstream, None, 3).answered();
        sleep(Duration::from_secs(3)).await;
        assert_eq!(upstream.candidates(None), [3, 2, 1].map(at));
        timeout(Duration::ZERO, upstream.cluster.doubted.notified()).await.unwrap();
        assert!(!upstream.is_down(None));
    }

    #[tokio::test]
    async fn a_reload_keeps_the_nodes_of_the_same_cluster() {
        let old = upstream(&[1, 2], None);
        old.learn(7, at(3));
        let link = link(&old, Some(7), 3);
        assert_eq!(upstream(&[3], Some(&old)).nodes(), [7]);
        upstream(&[4], Some(&old)).learn(7, at(5));
        assert!(!link.is_misrouted());
        upstream(&[4, 2], Some(&old)).learn(7, at(5));
        assert!(link.is_misrouted());
    }
}
