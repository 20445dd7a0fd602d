//! The ports that clients connect to: one for the cluster, and one for each of its nodes.

use crate::config::{self, Address, Config, Limits};
use crate::policy::quota::Quota;
use crate::server::state::ProcessState;
use crate::sync::{lock, spawn_vital};
use crate::telemetry::metrics::Metrics;
use crate::tenant::Tenant;
use crate::transport::memory::Pool;
use crate::upstream::cache::Cache;
use crate::upstream::{MAX_NODES, Upstream};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tokio_rustls::TlsAcceptor;
use tracing::{info, warn};

/// What all listeners share.
pub struct Shared {
    pub upstream: Upstream,
    pub limits: Limits,
    pub process: Arc<ProcessState>,
    /// What each listener may use of the memory for large messages, in each direction.
    memory: usize,
    /// Open ports of an earlier configuration, so that clients notice nothing.
    sockets: Mutex<Vec<TcpListener>>,
    /// Something moved or failed, so that the cluster should be asked for its nodes.
    pub search: Notify,
}

/// An address that clients use as their cluster.
pub struct Listener {
    pub shared: Arc<Shared>,
    pub config: config::Listener,
    pub tenant: Option<Tenant>,
    pub tls: Option<TlsAcceptor>,
    /// Limits what clients send and receive.
    pub quotas: Option<[Quota; 2]>,
    pub cache: Option<Cache>,
    /// Memory for large requests and large responses.
    pub memory: [Arc<Pool>; 2],
    serve: Serve,
    nodes: Mutex<BTreeMap<i32, Node>>,
    pub metrics: Arc<Metrics>,
    /// The tasks that accept connections. They return their ports when `closed` becomes true.
    tasks: Mutex<Vec<JoinHandle<TcpListener>>>,
    closed: watch::Sender<bool>,
}

/// Serves a client that connected to the port of the cluster or of a node.
pub type Serve = fn(Arc<Listener>, TcpStream, SocketAddr, Option<i32>) -> Pin<Box<dyn Future<Output = ()> + Send>>;

struct Node {
    /// The port that clients use. It is the cluster's if there is no other for it.
    port: u16,
    /// `None` until the cluster says it.
    address: Option<Address>,
    /// The cluster did not name it when it was asked last.
    is_missing: bool,
}

/// The longest name that DNS allows.
const MAX_HOST_LEN: usize = 255;

impl Listener {
    /// Opens the port for the cluster, and those of the configured nodes.
    pub fn open(
        shared: Arc<Shared>,
        config: config::Listener,
        tls: Option<TlsAcceptor>,
        serve: Serve,
    ) -> Result<Arc<Self>, String> {
        let socket = shared.bind(config.listen)?;
        let listener = Self::new(shared, config, tls, serve);
        for &id in &listener.config.nodes {
            listener.node(id, None);
        }
        listener.spawn(socket, listener.config.listen.port());
        Ok(listener)
    }

    /// A listener without a port.
    pub fn new(shared: Arc<Shared>, config: config::Listener, tls: Option<TlsAcceptor>, serve: Serve) -> Arc<Self> {
        let tenant = config.prefix.as_deref().map(Tenant::new);
        let metrics = shared.process.metrics.of(config.listen);
        let quotas = config.bytes_per_second.map(|bytes| [Quota::new(bytes), Quota::new(bytes)]);
        let cache = config.cache_seconds.map(|seconds| Cache::new(Duration::from_secs(seconds)));
        let memory = [&shared.process.requests, &shared.process.responses].map(|pool| pool.part(shared.memory));
        let (nodes, tasks) = (Mutex::default(), Mutex::default());
        Arc::new(Listener {
            shared,
            config,
            tenant,
            tls,
            quotas,
            cache,
            memory,
            serve,
            nodes,
            metrics,
            tasks,
            closed: watch::Sender::new(false),
        })
    }

    /// Accepts no more connections, and returns the nodes and the open ports. Open connections stay.
    pub async fn close(&self) -> (Vec<(i32, Option<Address>)>, Vec<TcpListener>) {
        self.closed.send_replace(true);
        let tasks = std::mem::take(&mut *lock(&self.tasks));
        let mut sockets = Vec::new();
        for task in tasks {
            sockets.extend(task.await);
        }
        (lock(&self.nodes).iter().map(|(id, node)| (*id, node.address.clone())).collect(), sockets)
    }

    fn spawn(self: &Arc<Self>, socket: TcpListener, port: u16) {
        lock(&self.tasks).push(spawn_vital(self.clone().accept(socket, port)));
    }

    /// The host that clients find in the address of a node.
    pub fn host(&self, node: Option<i32>) -> String {
        if let (Some(names), Some(node)) = (self.config.node_names(), node) {
            return names.replace('*', &node.to_string());
        }
        self.config.advertised_host()
    }

    /// The port for a node of the cluster, which opens if it is new.
    pub fn node(self: &Arc<Self>, id: i32, address: Option<Address>) -> u16 {
        let cluster = self.config.listen.port();
        let mut nodes = lock(&self.nodes);
        let known = nodes.get(&id).map(|node| node.port);
        if known.is_none() && nodes.len() >= MAX_NODES {
            nodes.retain(|_, node| !node.is_missing || node.port != cluster);
            if nodes.len() >= MAX_NODES {
                return cluster;
            }
        }
        // The same port after a restart, because clients remember it. With names, there may be no ports.
        let first = id.checked_rem_euclid(self.config.ports.into());
        let first = first.and_then(|first| u16::try_from(first).ok()).unwrap_or_default();
        let port = match known {
            _ if self.config.node_names().is_some() => cluster,
            Some(port) if port != cluster => port,
            // The ports belong to the listener that came after this one.
            _ if *self.closed.borrow() => return cluster + 1 + first,
            _ => self.free_port(&mut nodes, first).unwrap_or_else(|reason| {
                if known.is_none() {
                    warn!(listener = %self.config.listen, node = id, "the node has no port of its own: {reason}");
                }
                cluster
            }),
        };
        let node = nodes.entry(id).or_insert(Node { port, address: None, is_missing: false });
        node.port = port;
        let address = address.filter(|address| address.host.len() <= MAX_HOST_LEN);
        if let Some(address) = address.filter(|address| node.address.as_ref() != Some(address)) {
            info!(listener = %self.config.listen, node = id, port, %address, "the node has a new address");
            node.address = Some(address);
        }
        port
    }

    /// A port for a new node. It opens unless it belonged to a node that is missing.
    fn free_port(self: &Arc<Self>, nodes: &mut BTreeMap<i32, Node>, first: u16) -> Result<u16, String> {
        let (listen, ports) = (self.config.listen, self.config.ports);
        let mut reason = format!("all {ports} are taken, so raise ports");
        for port in (first..ports).chain(0..first).map(|offset| listen.port() + 1 + offset) {
            if nodes.values().any(|node| node.port == port) {
                continue;
            }
            match self.shared.bind(SocketAddr::new(listen.ip(), port)) {
                Ok(socket) => {
                    self.spawn(socket, port);
                    return Ok(port);
                }
                Err(error) => reason = error,
            }
        }
        let missing = nodes.iter().find(|(_, node)| node.is_missing && node.port != listen.port()).map(|(id, _)| *id);
        missing.and_then(|id| nodes.remove(&id)).map(|node| node.port).ok_or(reason)
    }

    /// Learns all nodes of the cluster. One that is missing may come back, so it keeps its port until another node needs it.
    pub fn learn(self: &Arc<Self>, found: &[(i32, Address)]) {
        for (id, node) in lock(&self.nodes).iter_mut() {
            node.is_missing = found.iter().all(|(found, _)| found != id);
        }
        for (id, address) in found {
            self.node(*id, Some(address.clone()));
        }
    }

    /// The node with this port. `None` for the port of the cluster.
    fn node_at(&self, port: u16) -> Option<i32> {
        let nodes = lock(&self.nodes);
        let mut nodes = nodes.iter().filter(|_| port != self.config.listen.port());
        nodes.find(|(_, node)| node.port == port).map(|(id, _)| *id)
    }

    /// The node that a client asks for by this name.
    pub fn node_named(&self, name: &str) -> Option<i32> {
        let (before, after) = self.config.node_names()?.split_once('*')?;
        name.strip_prefix(before)?.strip_suffix(after)?.parse().ok()
    }

    /// The addresses to try for a node, or for the cluster.
    pub fn addresses(&self, node: Option<i32>) -> Vec<Address> {
        let known = node.and_then(|id| lock(&self.nodes).get(&id)?.address.clone());
        // Any node can tell clients where the others are.
        known.map_or_else(|| self.shared.upstream.bootstrap.clone(), |address| vec![address])
    }

    async fn accept(self: Arc<Self>, socket: TcpListener, port: u16) -> TcpListener {
        let mut closed = self.closed.subscribe();
        loop {
            let accepted = tokio::select! {
                accepted = socket.accept() => accepted,
                _ = closed.wait_for(|closed| *closed) => return socket,
            };
            let (client, address) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    // Most likely, there are too many open files.
                    warn!(listener = %self.config.listen, "a connection failed: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            };
            let open = match self.admit() {
                Ok(open) => open,
                Err(reason) => {
                    self.metrics.refused_connections.inc();
                    warn!(listener = %self.config.listen, client = %address, "refused: {reason}");
                    continue;
                }
            };
            let (listener, node) = (self.clone(), self.node_at(port));
            tokio::spawn(async move {
                (listener.serve)(listener.clone(), client, address, node).await;
                drop(open);
            });
        }
    }

    /// Counts a connection, unless there are too many.
    fn admit(&self) -> Result<Open, String> {
        let (process, metrics) = (self.shared.process.clone(), self.metrics.clone());
        let mut all = 0;
        process.connections.send_modify(|open| {
            all = *open;
            *open += 1;
        });
        let own = usize::try_from(metrics.connections.inc()).unwrap_or_default();
        let open = Open { process, metrics };
        let most = self.shared.limits.connections;
        if all >= most {
            return Err(format!("limits.connections is {most}"));
        }
        match self.config.connections {
            Some(most) if own >= most => Err(format!("the listener may have {most} connections")),
            _ => Ok(open),
        }
    }
}

/// An open connection.
struct Open {
    process: Arc<ProcessState>,
    metrics: Arc<Metrics>,
}

impl Drop for Open {
    fn drop(&mut self) {
        self.process.connections.send_modify(|open| *open -= 1);
        self.metrics.connections.dec();
    }
}

/// Opens a port at once, because its number is about to be sent to a client.
pub fn bind(address: SocketAddr) -> Result<TcpListener, String> {
    let open = || {
        let socket = std::net::TcpListener::bind(address)?;
        socket.set_nonblocking(true)?;
        TcpListener::from_std(socket)
    };
    open().map_err(|error: std::io::Error| format!("the gateway cannot listen at {address}: {error}"))
}

impl Shared {
    pub fn new(
        config: &Config,
        upstream: Upstream,
        process: Arc<ProcessState>,
        sockets: Vec<TcpListener>,
    ) -> Arc<Self> {
        Arc::new(Shared {
            upstream,
            limits: config.limits.clone(),
            process,
            memory: config.memory_per_listener(),
            sockets: Mutex::new(sockets),
            search: Notify::new(),
        })
    }

    /// Closes the ports of the earlier configuration that this one does not have.
    pub fn close_unused(&self) {
        lock(&self.sockets).clear();
    }

    /// Opens a port, or takes it over.
    fn bind(&self, address: SocketAddr) -> Result<TcpListener, String> {
        let mut open = lock(&self.sockets);
        let index = open.iter().position(|socket| socket.local_addr().is_ok_and(|open| open == address));
        let socket = index.map_or_else(|| bind(address), |index| Ok(open.swap_remove(index)))?;
        lock(&self.upstream.own_ports).insert(address);
        Ok(socket)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::hostile::shared;
    use test_support::ports::free_ports;

    fn listener(ports: u16, node_names: Option<&str>) -> Arc<Listener> {
        let mut config = Config::simple(Vec::new(), ([127, 0, 0, 1], free_ports()).into(), None);
        let mut of = config.listeners.remove(0);
        of.ports = ports;
        of.tls = node_names.map(|names| config::ListenerTls { node_names: Some(names.into()), ..Default::default() });
        Listener::new(shared(&config), of, None, |_, _, _, _| Box::pin(async {}))
    }

    fn nodes(ids: impl IntoIterator<Item = i32>) -> Vec<(i32, Address)> {
        ids.into_iter().map(|id| (id, Address { host: format!("broker-{id}"), port: 1 })).collect()
    }

    #[tokio::test]
    async fn a_new_node_gets_the_port_of_a_missing_one() {
        let listener = listener(3, None);
        let cluster = listener.config.listen.port();
        listener.learn(&nodes(0..5));
        let ports: Vec<_> = (0..5).map(|id| listener.node(id, None)).collect();
        assert_eq!(ports.iter().filter(|port| **port == cluster).count(), 2, "{ports:?}");
        assert_eq!((listener.node_at(cluster), listener.node_at(ports[1])), (None, Some(1)));

        // A node that is only down gets its port back.
        listener.learn(&nodes([0, 2]));
        listener.learn(&nodes([0, 1, 2]));
        assert_eq!(listener.node(1, None), ports[1]);
        listener.learn(&nodes([0, 2, 7]));
        assert_eq!((listener.node(7, None), listener.node_at(ports[1])), (ports[1], Some(7)));
        assert_eq!(listener.addresses(Some(7))[0].host, "broker-7");
    }

    #[tokio::test]
    async fn the_number_of_nodes_has_a_limit() {
        // With names, the nodes need no ports.
        let listener = listener(0, Some("node-*"));
        listener.learn(&nodes(0..2000));
        assert_eq!(lock(&listener.nodes).len(), MAX_NODES);
        listener.learn(&nodes(5000..5010));
        assert_eq!(lock(&listener.nodes).len(), 10);
        assert_eq!(listener.addresses(Some(5001))[0].host, "broker-5001");
    }
}
