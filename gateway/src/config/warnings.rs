//! Settings that are valid, but probably not what the operator wants.

use super::types::{Config, Listener, Login, Mechanism, PLAINTEXT_REMEDY};
use std::net::{IpAddr, SocketAddr};

/// A socket to the client, and one to the broker.
const FILES_PER_CONNECTION: u64 = 2;

/// The files and the runtime of a topic in a spool, and its connections to a few brokers.
const FILES_PER_TOPIC: u64 = 16;

/// For the standard streams, the runtime, pipes, scrapers, DNS and discovery.
const SPARE_FILES: u64 = 144;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Warning {
    #[error(
        "listener {0} advertises {1}, which clients on other machines cannot connect to: set advertise to the gateway's host"
    )]
    AdvertisesWildcard(SocketAddr, IpAddr),
    #[error(
        "listener {0} allows Produce but not InitProducerId, without which Java's default producer fails: add it to apis"
    )]
    NoProducerIds(SocketAddr),
    #[error("listener {0} allows ShareFetch but not ShareAcknowledge, which share consumers need too: add it to apis")]
    NoAcknowledgements(SocketAddr),
    #[error(
        "listener {0} takes records from anyone who reaches it, because a spool cannot check passwords: \
         set tls.client_ca, or allow_anonymous if you trust the network"
    )]
    OpenSpool(SocketAddr),
    #[error(
        "listener {0} refuses logins with PLAIN and OAUTHBEARER, whose secrets would travel on to the cluster unencrypted. \
         If its clients use them, {PLAINTEXT_REMEDY}"
    )]
    RefusesLogins(SocketAddr),
    #[error("upstream.login.user is empty, which Kafka refuses")]
    EmptyUser,
    #[error("the password for the cluster is empty")]
    EmptyPassword,
    #[error("the password for the cluster starts or ends with whitespace, or has several lines: all of it is used")]
    PaddedPassword,
    #[error(
        "the gateway may open {limit} files, but can need {needed}: raise the limit (`ulimit -n`, or LimitNOFILE in systemd), or lower limits.connections"
    )]
    FewFiles { limit: u64, needed: u64 },
}

impl Config {
    /// What to warn of in a process with this limit of open files.
    pub fn warnings(&self, file_limit: u64) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for listener in &self.listeners {
            let wildcard = listener.advertised_host().parse().ok().filter(IpAddr::is_unspecified);
            let wildcard = wildcard.filter(|_| listener.node_names().is_none() && !listener.advertises_own_address());
            warnings.extend(wildcard.map(|ip| Warning::AdvertisesWildcard(listener.listen, ip)));
            let is_open = listener.spool.is_some() && listener.is_open_by_default();
            warnings.extend(is_open.then_some(Warning::OpenSpool(listener.listen)));
            let relays_logins = listener.spool.is_none() && self.upstream.login.is_none();
            let refuses_logins = relays_logins && listener.tls.is_some() && self.upstream.exposed_bootstrap().is_some();
            warnings.extend(refuses_logins.then_some(Warning::RefusesLogins(listener.listen)));
            let allows = |api: &str| listener.apis.iter().flatten().any(|name| name == api);
            let lacks_ids = allows("Produce") && !allows("InitProducerId");
            warnings.extend(lacks_ids.then_some(Warning::NoProducerIds(listener.listen)));
            let lacks_acknowledgements = allows("ShareFetch") && !allows("ShareAcknowledge");
            warnings.extend(lacks_acknowledgements.then_some(Warning::NoAcknowledgements(listener.listen)));
        }
        if let Some(login) = &self.upstream.login {
            if login.mechanism != Mechanism::OAuthBearer && login.user.as_deref() == Some("") {
                warnings.push(Warning::EmptyUser);
            }
            warnings.extend(password_warning(login));
        }
        let needed = self.max_open_files();
        warnings.extend((file_limit < needed).then_some(Warning::FewFiles { limit: file_limit, needed }));
        warnings
    }

    /// The file descriptors in use when all ports and connections are open.
    pub fn max_open_files(&self) -> u64 {
        let ports: u64 = self.listeners.iter().map(|listener| 1 + u64::from(listener.node_ports())).sum();
        let topics = self.listeners.iter().flat_map(Listener::spooled_topics).count() as u64;
        let others = ports + topics * FILES_PER_TOPIC + SPARE_FILES;
        (self.limits.connections as u64).saturating_mul(FILES_PER_CONNECTION).saturating_add(others)
    }
}

fn password_warning(login: &Login) -> Option<Warning> {
    // A pipe can be read only once, and the login needs it.
    if login.password_file.as_ref().is_some_and(|path| !path.is_file()) {
        return None;
    }
    match login.password().ok()?.as_str() {
        "" => Some(Warning::EmptyPassword),
        password => (password != password.trim() || password.contains('\n')).then_some(Warning::PaddedPassword),
    }
}
