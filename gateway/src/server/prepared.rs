//! Reads the files of a configuration, before anything changes.

use super::error::Error;
use crate::config::Config;
use crate::listener::Rights;
use crate::spool;
use crate::transport::open_files;
use crate::transport::tls::{Acceptor, Clients};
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
        let mut acceptors = Vec::new();
        for (listener, clients) in config.listeners.iter().zip(separate_clients(&config)?) {
            acceptors.push(listener.tls.as_ref().map(|tls| Acceptor::new(tls, clients)).transpose()?);
        }
        spool::check_disks(&config)?;
        for warning in config.warnings(open_files::raise_limit(config.max_open_files())) {
            warn!("{warning}");
        }
        Ok(Prepared { config, dialer, acceptors })
    }
}

/// The clients of each listener. They exclude those of other listeners who would escape a restriction there.
fn separate_clients(config: &Config) -> Result<Vec<Option<Clients>>, Error> {
    let all = config.listeners.iter().map(Clients::new).collect::<Result<Vec<_>, _>>()?;
    let all_rights = Vec::from_iter(config.listeners.iter().map(|listener| Rights::new(config, listener)));
    let mut all_rivals = Vec::new();
    for (clients, rights) in all.iter().zip(&all_rights) {
        let rivals = all.iter().zip(&all_rights).filter_map(|(theirs, their_rights)| {
            Some(clients.as_ref()?.rival(theirs.as_ref()?, rights.lifted_restriction(their_rights)?))
        });
        all_rivals.push(rivals.collect::<Result<Vec<_>, _>>()?);
    }
    Ok(all.into_iter().zip(all_rivals).map(|(clients, rivals)| Some(clients?.excluding(rivals))).collect())
}
