//! Opens a connection to one address: the address mapping, DNS, TCP and TLS.

use super::error::{Cause, Error, SetupError};
use super::login::Login;
use super::race::race;
use crate::config::{self, Address, Limits};
use crate::transport::connection::{Connection, plain, set_up, wrapped};
use crate::transport::sockets::Sockets;
use crate::transport::tls;
use kafka_view_client::adapters::enable_keepalive;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::rustls::pki_types::ServerName;

/// The settings of `[upstream]`, with their certificates and secrets.
pub struct Dialer {
    pub(super) config: config::Upstream,
    pub(super) login: Option<Arc<Login>>,
    tls: Option<tls::Connector>,
    timeout: Duration,
}

/// Who uses a connection.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum User {
    /// A client of the gateway, whose session has to end soon after the broker has vanished.
    Session,
    /// The gateway itself. The connection may be idle for long, so its keepalive probes are rarer.
    Gateway,
}

impl Dialer {
    /// Reads the files that the settings name.
    pub fn new(config: &config::Upstream, limits: &Limits) -> Result<Self, SetupError> {
        Ok(Dialer {
            config: config.clone(),
            login: config.login.as_ref().map(Login::new).transpose()?.map(Arc::new),
            tls: config.tls.as_ref().map(tls::connector).transpose()?,
            timeout: limits.connect(),
        })
    }

    /// Connects to a broker, unless its address leads back to one of the gateway's `own` sockets.
    pub(super) async fn dial(
        &self,
        address: &Address,
        user: User,
        stagger: Duration,
        own: &Sockets,
    ) -> Result<Connection, Cause> {
        let target = self.config.mapped(address);
        let attempts = lookup_host((target.host.as_str(), target.port)).await?.map(TcpStream::connect).collect();
        let stream = race(attempts, stagger, ErrorKind::AddrNotAvailable.into()).await?;
        if own.is_peer_of(&stream) {
            return Err(Cause::Loop);
        }
        set_up(&stream)?;
        if user == User::Gateway {
            enable_keepalive(&stream)?;
        }
        let Some(tls) = &self.tls else { return Ok(plain(stream)) };
        // The certificate is the broker's, wherever a tunnel starts.
        let name = self.config.tls.as_ref().and_then(|tls| tls.server_name.as_ref()).unwrap_or(&address.host);
        let name = ServerName::try_from(name.clone()).map_err(|_| Cause::ServerName)?;
        Ok(wrapped(Box::pin(tls.connect(name, stream)).await.map_err(Cause::Tls)?))
    }

    /// Limits an exchange with a broker to `limits.connect_seconds`, and names the address in its error.
    pub(super) async fn limit<T>(
        &self,
        address: &Address,
        exchange: impl Future<Output = Result<T, Cause>>,
    ) -> Result<T, Error> {
        self.limit_to(self.timeout, address, exchange).await
    }

    /// The same with another timeout.
    pub(super) async fn limit_to<T>(
        &self,
        limit: Duration,
        address: &Address,
        exchange: impl Future<Output = Result<T, Cause>>,
    ) -> Result<T, Error> {
        let result = timeout(limit, exchange).await.unwrap_or(Err(Cause::TimedOut(limit.as_secs())));
        result.map_err(|cause| cause.at(self.config.mapped(address)))
    }
}
