//! Reads the files of a configuration, before anything changes.

use super::error::Error;
use crate::config::Config;
use crate::listener::Rights;
use crate::spool;
use crate::transport::open_files;
use crate::transport::tls::Acceptor;
use crate::upstream::Dialer;
use tracing::warn;

/// A configuration with its certificates, keys and passwords.
pub struct Prepared {
    pub config: Config,
    pub(super) dialer: Dialer,
    /// One for each listener.
    pub(super) acceptors: Vec<Option<Acceptor>>,
}

impl Prepared {
    pub fn new(config: Config) -> Result<Self, Error> {
        let dialer = Dialer::new(&config.upstream, &config.limits)?;
        let tls = config.listeners.iter().map(|listener| listener.tls.as_ref().map(Acceptor::new).transpose());
        let acceptors = tls.collect::<Result<Vec<_>, _>>()?;
        spool::check_disks(&config)?;
        warn_of_shared_authorities(&config, &acceptors);
        for warning in config.warnings(open_files::raise_limit(config.max_open_files())) {
            warn!("{warning}");
        }
        Ok(Prepared { config, dialer, acceptors })
    }
}

/// Warns of each listener that gives the clients of another one more than they get there.
fn warn_of_shared_authorities(config: &Config, acceptors: &[Option<Acceptor>]) {
    let listeners = config.listeners.iter().zip(acceptors).filter_map(|(listener, tls)| {
        Some((listener.listen, Rights::new(config, listener), tls.as_ref()?.clients.as_ref()?))
    });
    let listeners: Vec<_> = listeners.collect();
    for (own, rights, clients) in &listeners {
        let mut others = listeners.iter().filter(|(.., others)| clients.include(others));
        if let Some((other, key)) = others.find_map(|(other, theirs, _)| Some((other, rights.beyond(theirs)?))) {
            warn!(
                "listener {own} admits the clients of listener {other}, despite its {key}, because they share a CA in \
                 client_ca: set client_subjects, or use separate CAs"
            );
        }
    }
}
