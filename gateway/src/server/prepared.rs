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
        check_shared_authorities(&config, &acceptors)?;
        spool::check_disks(&config)?;
        for warning in config.warnings(open_files::raise_limit(config.max_open_files())) {
            warn!("{warning}");
        }
        Ok(Prepared { config, dialer, acceptors })
    }
}

/// Refuses a listener at which the clients of another one would escape their restrictions.
fn check_shared_authorities(config: &Config, acceptors: &[Option<Acceptor>]) -> Result<(), Error> {
    let listeners =
        config.listeners.iter().zip(acceptors).filter_map(|(listener, tls)| {
            Some((listener, Rights::new(config, listener), tls.as_ref()?.clients.as_ref()?))
        });
    let listeners: Vec<_> = listeners.collect();
    for (own, rights, clients) in &listeners {
        for (other, their_rights, _) in listeners.iter().filter(|(.., theirs)| clients.include(theirs)) {
            if let Some(key) = rights.lifted_restriction(their_rights) {
                return Err(Error::SharedAuthority { own: own.listen, other: other.listen, key });
            }
        }
    }
    Ok(())
}
