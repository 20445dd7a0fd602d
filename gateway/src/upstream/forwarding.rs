//! What a spool's outbox needs from the cluster, and what it finds out about the link.

use super::client::CONFIG;
use super::login::{Bearer, Login};
use super::router::Upstream;
use crate::config::Address;
use crate::sync::lock;
use kafka_view_client::Config;
use std::sync::Arc;
use std::time::Duration;

/// The bootstrap list and the credentials for a client of the gateway's own.
pub struct Access {
    bootstrap: String,
    login: Option<(Arc<Login>, String)>,
}

impl Access {
    pub fn bearer(&self) -> Option<Bearer<'_>> {
        self.login.as_ref().map(|(login, _)| login.bearer(|| login.secret()))
    }

    /// The client logs in by itself, so that it can renew the login between two requests.
    pub fn config<'a>(&'a self, bearer: Option<&'a Bearer<'a>>) -> Config<'a> {
        let mut config = Config::new(&self.bootstrap);
        config.client_id = CONFIG.client_id;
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
        }
    }

    /// Whether a client with the [`access`](Self::access) of one can go on with the other.
    pub fn has_same_access(&self, other: &Upstream) -> bool {
        let (own, other) = (&self.dialer, &other.dialer);
        let has_same_password =
            || own.login.as_ref().zip(other.login.as_ref()).is_none_or(|(a, b)| a.has_same_password(b));
        Arc::ptr_eq(own, other) || own.config == other.config && has_same_password()
    }

    /// How long it normally takes to connect, log in and get an answer.
    pub fn latency(&self) -> Duration {
        lock(&self.cluster.failover).latency()
    }

    /// Whether the cluster is down for a reason that needs an operator, such as a wrong password.
    pub fn needs_operator(&self) -> bool {
        self.cluster.health.is_down() && lock(&self.cluster.failover).needs_operator()
    }

    /// Notes that the cluster has taken records. That does not outweigh a refused login, which spares open connections.
    pub fn forwarded(&self) {
        if !self.needs_operator() {
            self.cluster.health.report(Ok(()));
        }
    }

    /// Makes discovery ask on its kept connection, because an outbox has lost the link.
    pub fn doubt_link(&self) {
        self.spooled.request_check();
    }

    /// Makes discovery open a new connection, because an outbox's login contradicts what is known.
    pub fn doubt_login(&self) {
        self.cluster.doubted.notify_one();
    }
}
