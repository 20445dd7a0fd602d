//! Ends the access of open connections, after a reload or when a certificate expires.

use crate::config::{self, Config};
use crate::transport::tls::{Acceptor, CLOCK_CHECK_SECONDS, Certificate, Restriction};
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::rustls::{self, pki_types::UnixTime};

/// What one configuration grants a listener's clients, and what the newest does.
pub struct Access {
    granted: Rights,
    /// All configurations of the listener share it. `None` once the listener is removed.
    newest: watch::Sender<Option<Terms>>,
}

struct Terms {
    rights: Rights,
    tls: Option<Arc<Acceptor>>,
}

/// Why a reload ends the connections of a listener.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum Withdrawal {
    #[error("a reload has removed the listener")]
    Removed,
    #[error("a reload has changed {0}")]
    Changed(&'static str),
}

impl Access {
    /// Also applies the terms to the connections of the `previous` configurations.
    pub fn new(rights: Rights, tls: Option<Acceptor>, previous: Option<&Access>) -> Self {
        let newest = previous.map_or_else(|| watch::Sender::new(None), |access| access.newest.clone());
        newest.send_replace(Some(Terms { rights: rights.clone(), tls: tls.map(Arc::new) }));
        Access { granted: rights, newest }
    }

    /// Ends the access of all connections, because the listener is gone.
    pub fn remove(&self) {
        self.newest.send_replace(None);
    }

    /// The TLS settings for a new connection, and the reloads after them. It must be called before the next reload.
    pub fn enter(&self) -> (Option<Arc<Acceptor>>, Reloads) {
        let mut reloads = Reloads(self.newest.subscribe());
        (reloads.tls(), reloads)
    }

    /// Waits until a reload takes something away that this configuration has granted.
    pub async fn withdrawn(&self) -> Withdrawal {
        let mut newest = self.newest.subscribe();
        loop {
            let withdrawal = match &*newest.borrow_and_update() {
                Some(terms) => self.granted.beyond(&terms.rights).map(Withdrawal::Changed),
                None => Some(Withdrawal::Removed),
            };
            if let Some(withdrawal) = withdrawal {
                return withdrawal;
            }
            // The sender lives as long as `self`.
            let _ = newest.changed().await;
        }
    }
}

/// Tells a connection of the reloads since it was accepted.
pub struct Reloads(watch::Receiver<Option<Terms>>);

impl Reloads {
    /// Waits until the listener would refuse a certificate that a handshake has accepted.
    pub async fn refusal(mut self, certificate: Option<Certificate>) -> rustls::Error {
        let Some(certificate) = certificate else { return pending().await };
        let (mut valid_until, mut is_reloaded) = (certificate.valid_until(0), false);
        loop {
            let now = UnixTime::now();
            if is_reloaded || now.as_secs() > valid_until || self.0.has_changed().unwrap_or_default() {
                let clients = self.tls().and_then(|tls| tls.clients.clone());
                valid_until = match clients.map(|clients| clients.verify(&certificate, now)) {
                    Some(Err(error)) => return error,
                    Some(Ok(())) => certificate.valid_until(now.as_secs()),
                    None => u64::MAX,
                };
            }
            let pause = Duration::from_secs(valid_until.saturating_sub(now.as_secs()).min(CLOCK_CHECK_SECONDS) + 1);
            // The connection's listener keeps the sender alive.
            is_reloaded = timeout(pause, self.0.changed()).await.is_ok();
        }
    }

    fn tls(&mut self) -> Option<Arc<Acceptor>> {
        self.0.borrow_and_update().as_ref()?.tls.clone()
    }
}

/// The settings that decide what a connection may do. A connection keeps those that it started with.
#[derive(Clone)]
pub struct Rights {
    prefix: Option<String>,
    read_only: bool,
    has_spool: bool,
    apis: Option<Vec<String>>,
    needs: Entry,
    login: Option<config::Login>,
    lends_certificate: bool,
    allows_plaintext_secrets: bool,
}

/// What a client needs to connect.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Entry {
    Nothing,
    Tls,
    Certificate,
}

impl Rights {
    pub fn new(whole: &Config, listener: &config::Listener) -> Self {
        let needs = match &listener.tls {
            None => Entry::Nothing,
            Some(tls) if tls.client_ca.is_none() => Entry::Tls,
            Some(_) => Entry::Certificate,
        };
        let (prefix, apis) = (listener.prefix.clone(), listener.apis.clone());
        let (read_only, has_spool) = (listener.read_only, listener.spool.is_some());
        Rights {
            prefix,
            read_only,
            has_spool,
            apis,
            needs,
            login: whole.upstream.login.clone(),
            lends_certificate: whole.upstream.tls.as_ref().is_some_and(|tls| tls.certificate.is_some()),
            allows_plaintext_secrets: whole.upstream.allow_plaintext_secrets,
        }
    }

    /// The first key by which these allow something that the others do not.
    pub fn beyond(&self, other: &Rights) -> Option<&'static str> {
        let is_other_user = |own: &config::Login| other.login.as_ref().is_none_or(|other| other.user != own.user);
        let keys = [
            ("prefix", self.prefix != other.prefix),
            ("read_only", !self.read_only && other.read_only),
            ("spool", self.has_spool != other.has_spool),
            ("apis", self.has_more_apis(other)),
            ("tls", self.needs < other.needs),
            ("upstream.login", self.login.as_ref().is_some_and(is_other_user)),
            ("upstream.tls.certificate", self.lends_certificate && !other.lends_certificate),
            ("upstream.allow_plaintext_secrets", self.allows_plaintext_secrets && !other.allows_plaintext_secrets),
        ];
        keys.into_iter().find_map(|(key, is_beyond)| is_beyond.then_some(key))
    }

    /// The first restriction of another listener that its clients would escape if they also got these rights.
    pub fn lifted_restriction(&self, other: &Rights) -> Option<Restriction> {
        let restrictions = [
            (Restriction::Prefix, other.prefix.is_some() && self.prefix != other.prefix),
            (Restriction::ReadOnly, !self.read_only && other.read_only),
            (Restriction::Spool, !self.has_spool && other.has_spool),
            (Restriction::Apis, self.has_more_apis(other)),
        ];
        restrictions.into_iter().find_map(|(restriction, is_lifted)| is_lifted.then_some(restriction))
    }

    fn has_more_apis(&self, other: &Rights) -> bool {
        match (&self.apis, &other.apis) {
            (Some(own), Some(other)) => own.iter().any(|api| !other.contains(api)),
            (own, other) => own.is_none() && other.is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_loss_counts() {
        let rights = |settings: &str| {
            let text = format!("[[listener]]\nlisten = 9000\n{settings}");
            let upstream = if settings.contains("[upstream]") { "" } else { "[upstream]" };
            let config = Config::parse(&format!("{text}\n{upstream}\nbootstrap = 'localhost'")).unwrap();
            Rights::new(&config, &config.listeners[0])
        };
        let tls = "[listener.tls]\ncertificate = 'c'\nkey = 'k'\n";
        let login = |user| format!("[upstream.login]\nmechanism = 'PLAIN'\npassword_env = 'P'\nuser = '{user}'");
        // Each row has the loss from the first to the second, and in the other direction.
        for (first, second, losses) in [
            ("", "cache_seconds = 1\nconnections = 1", [None, None]),
            ("prefix = 'a.'", "prefix = 'b.'", [Some("prefix"); 2]),
            ("", "prefix = 'b.'", [Some("prefix"); 2]),
            ("", "read_only = true", [Some("read_only"), None]),
            ("", "apis = 'Fetch'", [Some("apis"), None]),
            ("apis = 'Produce, Fetch'", "apis = 'fetch'", [Some("apis"), None]),
            ("", tls, [Some("tls"), None]),
            (tls, &format!("{tls}client_ca = 'ca'"), [Some("tls"), None]),
            (&login("a"), "", [Some("upstream.login"), None]),
            (&login("a"), &login("b"), [Some("upstream.login"); 2]),
            (&login("a"), &login("a").replace("'P'", "'Q'"), [None, None]),
            (
                "[upstream.tls]\ncertificate = 'c'\nkey = 'k'",
                "[upstream.tls]",
                [Some("upstream.tls.certificate"), None],
            ),
            ("[upstream]\nallow_plaintext_secrets = true", "", [Some("upstream.allow_plaintext_secrets"), None]),
        ] {
            let (a, b) = (rights(first), rights(second));
            assert_eq!([a.beyond(&b), b.beyond(&a)], losses, "{first} / {second}");
        }
    }
}
