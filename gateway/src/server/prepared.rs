//! Reads the files of a configuration, before anything changes.

use super::error::Error;
use crate::config::Config;
use crate::transport::{open_files, tls};
use crate::upstream::Dialer;
use tokio_rustls::TlsAcceptor;
use tracing::warn;

/// A configuration with its certificates, keys and passwords.
pub struct Prepared {
    pub config: Config,
    pub(super) dialer: Dialer,
    /// One for each listener.
    pub(super) acceptors: Vec<Option<TlsAcceptor>>,
}

impl Prepared {
    pub fn new(config: Config) -> Result<Self, Error> {
        let dialer = Dialer::new(&config.upstream, &config.limits)?;
        let tls = config.listeners.iter().map(|listener| listener.tls.as_ref().map(tls::acceptor).transpose());
        let acceptors = tls.collect::<Result<_, _>>()?;
        for warning in config.warnings(open_files::raise_limit(config.max_open_files())) {
            warn!("{warning}");
        }
        Ok(Prepared { config, dialer, acceptors })
    }
}
