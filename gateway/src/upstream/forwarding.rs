//! What a spool's outbox needs from the cluster, and what it finds out about the link.

use super::client::{CLIENT_ID, millis};
use super::error::Misconfiguration;
use super::login::{Bearer, Login};
use super::router::Upstream;
use crate::config::Address;
use crate::sync::lock;
use kafka_view_client::Config;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// A client waits for a description until the cluster has been silent for this long, or for the link's
/// [latency](Upstream::latency) if that is longer.
const MIN_DESCRIPTION_WAIT: Duration = Duration::from_secs(2);

/// A description that refuses a record is doubted once it is this old, and this many times the link's latency. Constant refusals
/// then take little of the link, and of the time of a worker that waits for the answers.
const MIN_DOUBTED_AGE: Duration = Duration::from_secs(2);
const DOUBTED_AGE_IN_LATENCIES: u32 = 10;

/// The bootstrap list, the credentials and the time limits for a client of the gateway's own.
pub struct Access {
    bootstrap: String,
    login: Option<(Arc<Login>, String)>,
    connect_timeout: Duration,
    idle_time: Duration,
}

impl Access {
    pub fn bearer(&self) -> Option<Bearer<'_>> {
        self.login.as_ref().map(|(login, _)| login.bearer(|| login.secret()))
    }

    /// The client logs in by itself, so that it can renew the login between two requests.
    pub fn config<'a>(&'a self, bearer: Option<&'a Bearer<'a>>) -> Config<'a> {
        let mut config = Config::new(&self.bootstrap);
        config.client_id = CLIENT_ID;
        config.connect_timeout_ms = millis(self.connect_timeout);
        // The steps of the login are requests.
        config.request_timeout_ms = config.request_timeout_ms.max(config.connect_timeout_ms);
        config.max_idle_ms = millis(self.idle_time);
        config.max_idle_with_keepalive_ms = config.max_idle_ms;
        if let Some(((login, secret), bearer)) = self.login.as_ref().zip(bearer) {
            login.configure(&mut config, secret, bearer);
        }
        config
    }
}

impl Upstream {
    pub fn access(&self) -> Access {
        let bootstrap: Vec<_> = self.dialer.config.bootstrap.iter().map(Address::to_string).collect();
        Access {
            bootstrap: bootstrap.join(","),
            login: self.dialer.login.clone().map(|login| (login.clone(), login.secret())),
            connect_timeout: self.dialer.timeout,
            idle_time: self.spool_idle_time(),
        }
    }

    /// Whether a client with the [`access`](Self::access) of one can go on with the other, on the connections that it has.
    pub fn has_same_access(&self, other: &Upstream) -> bool {
        Arc::ptr_eq(&self.dialer, &other.dialer) || self.dialer.is_equivalent(&other.dialer)
    }

    /// How long a topic keeps a connection that it does not use.
    pub fn spool_idle_time(&self) -> Duration {
        self.dialer.spool_idle_time
    }

    /// How long it normally takes to connect, log in and get an answer.
    pub fn latency(&self) -> Duration {
        lock(&self.cluster.failover).latency()
    }

    /// Waits briefly for a new description of a topic in use, if the latest one is old and the link is not known to be down.
    pub async fn wait_for_description(&self, topic: &str) {
        if !self.cluster.health.is_down() {
            self.spooled.wait_for_answer(topic, self.latency().max(MIN_DESCRIPTION_WAIT)).await;
        }
    }

    /// Makes discovery describe a topic again unless it has just done so, because the description would refuse a record.
    pub fn doubt_description(&self, topic: &str) {
        self.spooled.forget_description(topic, (self.latency() * DOUBTED_AGE_IN_LATENCIES).max(MIN_DOUBTED_AGE));
    }

    /// Whether the cluster is down for a reason that needs an operator, such as a wrong password.
    pub fn needs_operator(&self) -> bool {
        self.cluster.health.is_down() && lock(&self.cluster.failover).misconfiguration().is_some()
    }

    /// What discovery has found to keep the gateway's own clients out of the cluster.
    pub fn misconfiguration(&self) -> Option<Misconfiguration> {
        if self.cluster.health.is_down() {
            return lock(&self.cluster.failover).misconfiguration();
        }
        // Such a cluster is healthy for the clients that bring their own login.
        let lacks_login = self.cluster.requires_login.load(Relaxed) && !self.has_login();
        lacks_login.then_some(Misconfiguration::MissingLogin)
    }

    /// Notes that the cluster has taken records. That does not outweigh a refused login, which spares open connections.
    pub fn forwarded(&self) {
        self.cluster.requires_login.store(false, Relaxed);
        if !self.needs_operator() {
            self.cluster.health.report(Ok(()));
        }
    }

    /// Makes discovery ask on its kept connection, because an outbox has lost the link.
    pub fn doubt_link(&self) {
        self.spooled.request_check();
    }

    /// Makes discovery open a new connection, because an outbox's own connections contradict what is known.
    pub fn doubt_connection(&self) {
        self.cluster.doubted.notify_one();
    }
}
