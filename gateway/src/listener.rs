//! What the connections of a listener share, and what of it outlives a reload.

mod access;
mod budget;
mod endpoint;
mod ports;
mod process;

pub use access::{Reloads, Rights};
pub use process::ProcessState;

use crate::config::{self, Address, Config, Limits};
use crate::failure::Side;
use crate::policy::quota::Quota;
use crate::spool::LocalBroker;
use crate::sync::lock;
use crate::telemetry::metrics::Metrics;
use crate::tenant::Tenant;
use crate::transport::connection::Connection;
use crate::transport::tls::Acceptor;
use crate::upstream::cache::Cache;
use crate::upstream::{Dialer, Link, Upstream};
use access::Access;
use budget::Budget;
use endpoint::Endpoint;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// An address that clients use as their cluster, in one configuration. A connection keeps the listener that accepted it.
pub struct Listener {
    pub shared: Arc<Shared>,
    pub config: config::Listener,
    pub tenant: Option<Arc<Tenant>>,
    pub cache: Option<Cache>,
    pub metrics: Arc<Metrics>,
    pub access: Access,
    pub endpoint: Arc<Mutex<Endpoint>>,
    budget: Arc<Mutex<Budget>>,
}

impl Listener {
    /// Creates a listener without ports. It shares state with the `others`, which include those that it replaces.
    pub fn new(
        shared: Arc<Shared>,
        whole: &Config,
        config: config::Listener,
        tls: Option<Acceptor>,
        others: &[Arc<Listener>],
    ) -> Arc<Self> {
        let process = &shared.process;
        let previous = others.iter().find(|other| other.config.listen == config.listen);
        let endpoint = previous.map_or_else(|| Arc::new(Endpoint::new(&config).into()), |old| old.endpoint.clone());
        let budget = Budget::new(whole, &config, process);
        let budget = match previous {
            Some(old) => {
                lock(&old.budget).update(budget);
                old.budget.clone()
            }
            None => Arc::new(budget.into()),
        };
        let mut same_cluster = others.iter().filter(|other| other.shared.upstream.shares_cluster(&shared.upstream));
        let tenant = match same_cluster.find(|other| other.config.prefix == config.prefix) {
            Some(other) => other.tenant.clone(),
            None => config.prefix.as_deref().map(Tenant::new).map(Arc::new),
        };
        let cache = config
            .cache_seconds
            .map(|seconds| Cache::new(Duration::from_secs(seconds), shared.process.changes.clone()));
        let metrics = process.metrics.of(config.listen);
        let access = Access::new(Rights::new(whole, &config), tls, previous.map(|old| &old.access));
        Arc::new(Listener { shared, config, tenant, cache, metrics, access, endpoint, budget })
    }

    /// The first listener of a configuration, without TLS. It never opens a port.
    #[cfg(any(test, feature = "hostile"))]
    #[expect(clippy::expect_used, reason = "it is for tests")]
    pub fn detached(config: &Config) -> Arc<Self> {
        let dialer = Dialer::new(&config.upstream, &config.limits).expect("the secrets can be read");
        let shared = Shared::new(dialer, Arc::new(ProcessState::new(&config.limits)), None);
        Self::new(shared, config, config.listeners.first().expect("there is a listener").clone(), None, &[])
    }

    /// Waits until its connections have to drain.
    pub async fn stopped(&self) {
        tokio::select! {
            biased;
            () = self.shared.process.stopped() => {}
            _ = self.access.withdrawn() => {}
        }
    }

    /// Locks the newest configuration's budget.
    pub fn budget(&self) -> MutexGuard<'_, Budget> {
        lock(&self.budget)
    }

    /// The newest configuration's `[limits]`.
    pub fn limits(&self) -> Limits {
        self.budget().limits
    }

    /// The newest configuration's quotas for what clients send and receive.
    pub fn quotas(&self) -> Option<Arc<[Quota; 2]>> {
        self.budget().quotas.clone()
    }

    /// The advertised host of a node, or of the cluster.
    pub fn host(&self, node: Option<i32>) -> String {
        lock(&self.endpoint).host(node)
    }

    /// The advertised bootstrap port.
    pub fn bootstrap_port(&self) -> u16 {
        lock(&self.endpoint).bootstrap_port()
    }

    /// If the listener has a spool, starts the broker for a client that has connected to the address `local`.
    pub fn connect_to_spool(&self, local: SocketAddr) -> Option<(Connection, Link)> {
        self.config.spool.as_ref()?;
        let own = || local.ip().to_canonical().to_string();
        let host = if self.config.advertises_own_address() { own() } else { self.host(None) };
        let (advertised, budget) = (Address { host, port: self.bootstrap_port() }, self.budget());
        let link = self.shared.upstream.local_link(advertised.clone());
        // The session may hold memory for the same request. Its responses need next to none, so their pool is free.
        let (spools, pool) = (self.shared.process.spools.clone(), budget.pool(Side::Cluster).clone());
        Some((
            LocalBroker { spools, listener: self.config.listen, advertised, limits: budget.limits, pool }.connect(),
            link,
        ))
    }

    /// Learns of a node, and returns its advertised port, which is open by then.
    pub fn node(&self, id: i32, address: Option<Address>) -> u16 {
        if let Some(address) = address {
            self.shared.upstream.learn(id, address);
        }
        lock(&self.endpoint).port(id)
    }
}

/// What the listeners of a configuration share.
pub struct Shared {
    pub upstream: Upstream,
    pub process: Arc<ProcessState>,
}

impl Shared {
    pub fn new(dialer: Dialer, process: Arc<ProcessState>, previous: Option<&Self>) -> Arc<Self> {
        let upstream = Upstream::new(dialer, process.sockets.clone(), previous.map(|shared| &shared.upstream));
        Arc::new(Shared { upstream, process })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Side;

    fn config(broker: &str, listener: &str) -> Config {
        let text = format!("[upstream]\nbootstrap = ['{broker}']\n[[listener]]\nlisten = '127.0.0.1:9000'\n{listener}");
        Config::parse(&text).unwrap()
    }

    fn reload(old: &Arc<Listener>, config: Config) -> Arc<Listener> {
        let dialer = Dialer::new(&config.upstream, &config.limits).unwrap();
        let shared = Shared::new(dialer, old.shared.process.clone(), Some(&old.shared));
        Listener::new(shared, &config, config.listeners[0].clone(), None, std::slice::from_ref(old))
    }

    #[test]
    fn old_and_new_connections_share_quotas_and_memory() {
        let first = Listener::detached(&config("a:1", ""));
        let second = reload(&first, config("a:1", "bytes_per_second = 1000"));
        let quotas = first.quotas().unwrap();
        let memory = first.budget().pool(Side::Client).clone();
        let third = reload(&second, config("a:1", "bytes_per_second = 1000"));
        assert!(Arc::ptr_eq(&quotas, &third.quotas().unwrap()));
        assert!(Arc::ptr_eq(&memory, third.budget().pool(Side::Client)));
        reload(&third, config("a:1", ""));
        assert!(second.quotas().is_none());
    }

    #[test]
    fn old_connections_leave_memory_to_a_new_listener() {
        let old = Listener::detached(&config("a:1", ""));
        reload(&old, config("a:1", "[[listener]]\nlisten = 19000"));
        assert_eq!(old.budget().pool(Side::Client).bytes, old.shared.process.requests.bytes / 2);
    }

    #[test]
    fn a_tenant_lasts_as_long_as_its_prefix_and_cluster() {
        let old = Listener::detached(&config("a:1", "prefix = 'x.'"));
        for (broker, prefix, is_same) in [("a:1", "x.", true), ("a:1", "y.", false), ("b:1", "x.", false)] {
            let new = reload(&old, config(broker, &format!("prefix = '{prefix}'")));
            assert_eq!(Arc::ptr_eq(old.tenant.as_ref().unwrap(), new.tenant.as_ref().unwrap()), is_same);
        }
    }
}
