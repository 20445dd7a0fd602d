//! Connections to the cluster.

pub mod cache;
mod client;

use crate::config::{self, Address, Limits};
use crate::sync::lock;
use crate::transport::connection::{Connection, plain, set_up, wrapped};
use crate::transport::tls;
use client::Login;
use kafka_view_client::NetworkError;
use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

/// How to reach the cluster.
pub struct Upstream {
    pub bootstrap: Vec<Address>,
    tls: Option<TlsConnector>,
    pub login: Option<Arc<Login>>,
    limits: Limits,
    /// The ports that the gateway has opened. A broker may have one of them as its address by mistake.
    pub own_ports: Mutex<HashSet<SocketAddr>>,
    /// The index of the address to try first, where there are several.
    first: AtomicUsize,
    /// The addresses that could not be reached last time.
    failures: Mutex<HashMap<Address, Failed>>,
}

/// An address that could not be reached. It gets no connection for a while, so that clients do not flood a thin link with attempts.
struct Failed {
    reason: String,
    pause: Duration,
    until: Instant,
}

/// The shortest and the longest pause after a failed attempt.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(5));

/// Maximum number of nodes to remember. No cluster has more.
pub const MAX_NODES: usize = 1000;

impl Upstream {
    pub fn new(config: &config::Upstream, limits: &Limits) -> Result<Self, String> {
        Ok(Upstream {
            bootstrap: config.bootstrap.clone(),
            tls: config.tls.as_ref().map(tls::connector).transpose()?,
            login: config.login.as_ref().map(Login::new).transpose()?.map(Arc::new),
            limits: limits.clone(),
            own_ports: Mutex::default(),
            first: AtomicUsize::new(0),
            failures: Mutex::default(),
        })
    }

    pub fn has_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// Connects to the first of these addresses that answers, and logs in. Also returns the address.
    pub async fn connect<'a>(&self, addresses: &'a [Address]) -> Result<(Connection, &'a Address), String> {
        let mut reason = String::from("the cluster has no address");
        let first = self.first.load(Ordering::Relaxed) % addresses.len().max(1);
        for address in addresses.iter().cycle().skip(first).take(addresses.len()) {
            let failed = lock(&self.failures).get(address).map(|failed| (failed.until, failed.reason.clone()));
            if let Some((_, text)) = failed.filter(|(until, _)| *until > Instant::now()) {
                reason = text;
                continue;
            }
            reason = match timeout(self.limits.connect(), self.connect_to(address)).await {
                Ok(Ok(stream)) => {
                    lock(&self.failures).remove(address);
                    return Ok((stream, address));
                }
                Ok(Err(error)) => format!("{address}: {error}"),
                Err(_) => format!("{address}: no answer in {} s", self.limits.connect_seconds),
            };
            let mut failures = lock(&self.failures);
            let pause = failures.get(address).map_or(PAUSES.0, |failed| (failed.pause * 2).min(PAUSES.1));
            let failed = Failed { reason: reason.clone(), pause, until: Instant::now() + pause };
            if failures.len() >= MAX_NODES {
                failures.clear();
            }
            failures.insert(address.clone(), failed);
        }
        Err(reason)
    }

    /// Tries another address first from now on. Something else than a broker may accept connections, such as a load balancer.
    pub fn start_with_next(&self) {
        self.first.fetch_add(1, Ordering::Relaxed);
    }

    async fn connect_to(&self, address: &Address) -> Result<Connection, String> {
        let stream =
            TcpStream::connect((address.host.as_str(), address.port)).await.map_err(|error| error.to_string())?;
        if self.is_own(&stream) {
            let place = "upstream.bootstrap, or advertised.listeners of the broker";
            return Err(format!("this is the gateway itself: correct {place}"));
        }
        set_up(&stream).map_err(|error| error.to_string())?;
        let mut stream = match &self.tls {
            None => plain(stream),
            Some(tls) => {
                let name = ServerName::try_from(address.host.clone()).map_err(|error| error.to_string())?;
                let stream = tls.connect(name, stream).await;
                wrapped(stream.map_err(|error| tls::explain(&error, tls::Peer::Cluster))?)
            }
        };
        if let Some(login) = &self.login {
            stream = login.clone().run(stream).await?;
        }
        Ok(stream)
    }

    /// Whether a connection leads to the gateway itself.
    fn is_own(&self, stream: &TcpStream) -> bool {
        let (Ok(from), Ok(to)) = (stream.local_addr(), stream.peer_addr()) else { return false };
        // A connection within a machine has the same IP address at both ends.
        let leads_to = |own: &SocketAddr| own.ip() == to.ip() || own.ip().is_unspecified() && from.ip() == to.ip();
        lock(&self.own_ports).iter().any(|own| own.port() == to.port() && leads_to(own))
    }

    /// The nodes of the cluster. `None` if the cluster answers only clients that log in.
    pub async fn nodes(&self) -> Result<Option<Vec<(i32, Address)>>, String> {
        let (stream, address) = self.connect(&self.bootstrap).await?;
        let answer = timeout(self.limits.connect(), client::nodes(stream, MAX_NODES)).await;
        if !matches!(answer, Ok(Ok(Some(_)))) {
            self.start_with_next();
        }
        match answer {
            // Brokers close the connection if a client asks for something before it logs in. After a login, it is a failure.
            Ok(Ok(None)) if self.login.is_some() => Err(format!("{address}: {}", NetworkError::Closed)),
            Ok(nodes) => nodes.map_err(|reason| format!("{address}: {reason}")),
            Err(_) => Err(format!("{address}: no answer in {} s", self.limits.connect_seconds)),
        }
    }
}
