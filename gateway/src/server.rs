//! What a configuration opens, and what the next one takes over from it.

pub mod listener;
pub mod state;

use crate::config::{self, Address, Config};
use crate::server::listener::{Listener, Shared, bind};
use crate::server::state::ProcessState;
use crate::session;
use crate::sync::{lock, spawn_vital};
use crate::transport::{open_files, tls};
use crate::upstream::Upstream;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tracing::{info, warn};

/// A configuration with its certificates, keys and passwords.
pub struct Prepared {
    pub config: Config,
    upstream: Upstream,
    acceptors: Vec<Option<TlsAcceptor>>,
}

impl Prepared {
    /// Reads the files that the configuration names.
    pub fn new(config: Config) -> Result<Self, String> {
        let upstream = Upstream::new(&config.upstream, &config.limits)?;
        let tls = config.listeners.iter().map(|listener| listener.tls.as_ref().map(tls::acceptor).transpose());
        let acceptors = tls.collect::<Result<_, _>>()?;
        for warning in config.warnings(open_files::raise_limit(config.max_open_files())) {
            warn!("{warning}");
        }
        Ok(Prepared { config, upstream, acceptors })
    }
}

/// The listeners of a configuration.
pub struct Gateway {
    pub config: Config,
    shared: Arc<Shared>,
    listeners: Vec<Arc<Listener>>,
    learning: JoinHandle<()>,
}

/// What is known and open from an earlier configuration.
#[derive(Default)]
pub struct Inherited {
    nodes: Vec<(i32, Option<Address>)>,
    sockets: Vec<TcpListener>,
    upstream: Option<config::Upstream>,
}

impl Gateway {
    /// Opens all ports.
    pub fn open(prepared: Prepared, process: Arc<ProcessState>, inherited: Inherited) -> Result<Self, String> {
        let Prepared { config, upstream, acceptors } = prepared;
        let shared = Shared::new(&config, upstream, process, inherited.sockets);
        let mut listeners = Vec::new();
        for (listener, tls) in config.listeners.iter().zip(acceptors) {
            listeners.push(Listener::open(shared.clone(), listener.clone(), tls, session::serve)?);
        }
        // Another cluster has its nodes elsewhere.
        let is_same_cluster = inherited.upstream.as_ref() == Some(&config.upstream);
        for (id, address) in inherited.nodes {
            let address = address.filter(|_| is_same_cluster);
            listeners.iter().for_each(|listener| _ = listener.node(id, address.clone()));
        }
        shared.close_unused();
        let addresses: Vec<_> = listeners.iter().map(|listener| listener.config.listen.to_string()).collect();
        let cluster: Vec<_> = config.upstream.bootstrap.iter().map(Address::to_string).collect();
        info!("clients connect to {}, the cluster is {}", addresses.join(", "), cluster.join(", "));
        let learning = spawn_vital(follow_nodes(shared.clone(), listeners.clone()));
        Ok(Gateway { config, shared, listeners, learning })
    }

    /// Opens another configuration in the place of this one, which stays if a new address is in use.
    pub async fn replace(&self, new: Prepared) -> Result<Self, String> {
        let mut sockets = Vec::new();
        for listener in &new.config.listeners {
            if !lock(&self.shared.upstream.own_ports).contains(&listener.listen) {
                sockets.push(bind(listener.listen)?);
            }
        }
        let mut inherited = self.close().await;
        inherited.sockets.extend(sockets);
        Gateway::open(new, self.shared.process.clone(), inherited)
    }

    /// Accepts no more connections. Open ones stay.
    pub async fn close(&self) -> Inherited {
        self.learning.abort();
        let mut inherited = Inherited { upstream: Some(self.config.upstream.clone()), ..Default::default() };
        for listener in &self.listeners {
            let (nodes, sockets) = listener.close().await;
            inherited.nodes.extend(nodes);
            inherited.sockets.extend(sockets);
        }
        inherited
    }
}

/// Opens the ports of all nodes, so that clients that already know them can return after a restart, and follows nodes that move.
///
/// If the cluster wants credentials that only the clients have, the nodes are learned from the responses to them.
async fn follow_nodes(shared: Arc<Shared>, listeners: Vec<Arc<Listener>>) {
    /// The pause between attempts to reach the cluster, and the time after which it is asked again without a reason.
    const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
    /// After this many unanswered questions in a row, the gateway stops asking. A bad link can be the reason for one.
    const MAX_CLOSED: u32 = 3;
    let mut pause = PAUSES.0;
    let mut closed = 0;
    loop {
        let found = if closed == MAX_CLOSED {
            // It would only log an error for each question.
            shared.upstream.connect(&shared.upstream.bootstrap).await.map(|_| None)
        } else {
            shared.upstream.nodes().await
        };
        let health = found.as_ref().map(|_| ()).map_err(|reason| format!("the cluster cannot be reached: {reason}"));
        let before = std::mem::replace(&mut *lock(&shared.process.health), health.clone());
        match found {
            Ok(nodes) => {
                if nodes.is_none() && closed < MAX_CLOSED {
                    closed += 1;
                    if closed < MAX_CLOSED {
                        tokio::time::sleep(pause).await;
                        continue;
                    }
                    let hint = if shared.upstream.has_tls() { "" } else { ". If it expects TLS, add [upstream.tls]" };
                    info!(
                        "the cluster answers only clients that log in, and the responses to them name its nodes{hint}"
                    );
                }
                if let Some(nodes) = nodes {
                    closed = 0;
                    listeners.iter().for_each(|listener| listener.learn(&nodes));
                }
                pause = PAUSES.0;
                tokio::time::sleep(pause).await;
                let _ = timeout(PAUSES.1, shared.search.notified()).await;
            }
            Err(_) => {
                if let Some(reason) = health.err().filter(|reason| before.as_ref().err() != Some(reason)) {
                    warn!("{reason}");
                }
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(PAUSES.1);
            }
        }
    }
}
