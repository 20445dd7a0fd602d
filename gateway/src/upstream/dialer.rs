//! Opens a connection to one address: the address mapping, DNS, TCP and TLS.

use super::error::{Cause, Error, SetupError};
use super::login::Login;
use crate::config::{self, Address, Limits};
use crate::transport::connection::{Connection, plain, set_up, wrapped};
use crate::transport::sockets::Sockets;
use crate::transport::tls;
use kafka_view_client::adapters::dial::{self, ConnectDeadline, ConnectPatience};
use kafka_view_client::adapters::enable_keepalive;
use socket2::{SockRef, TcpKeepalive};
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_util::either::Either::{self, Left, Right};

/// The settings of `[upstream]`, with their certificates and secrets.
pub struct Dialer {
    pub(super) config: config::Upstream,
    pub(super) login: Option<Arc<Login>>,
    tls: Option<tls::Connector>,
    pub(super) timeout: Duration,
    pub(super) spool_idle_time: Duration,
    patience: ConnectPatience,
}

/// Who uses a connection.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum User {
    /// A client of the gateway, whose session has to end soon after the broker has vanished.
    Session,
    /// The gateway itself. The connection may be idle for long, so its keepalive probes are rarer.
    Gateway,
}

/// Whether a connection may carry a password or a token.
#[derive(Clone, Copy, PartialEq)]
pub enum Exposure {
    /// It has TLS, stays within the machine, or crosses a network that the operator trusts.
    Protected,
    Exposed,
}

/// A connection to a broker that still gives access to its TCP socket, for a reset.
pub(super) type BrokerStream = Either<TcpStream, Box<tls::Stream>>;

impl Dialer {
    /// Reads the files that the settings name.
    pub fn new(config: &config::Upstream, limits: &Limits) -> Result<Self, SetupError> {
        Ok(Dialer {
            config: config.clone(),
            login: config.login.as_ref().map(Login::new).transpose()?.map(Arc::new),
            tls: config.tls.as_ref().map(tls::connector).transpose()?,
            timeout: limits.connect(),
            spool_idle_time: limits.spool_idle(),
            patience: ConnectPatience::default(),
        })
    }

    /// Whether both have the same settings, and have found the same certificates and secrets in their files.
    pub(super) fn is_equivalent(&self, other: &Dialer) -> bool {
        self.config == other.config
            && self.timeout == other.timeout
            && self.spool_idle_time == other.spool_idle_time
            && self.login.as_deref().map(Login::first_secret) == other.login.as_deref().map(Login::first_secret)
            && self.tls.as_ref().map(tls::Connector::certificates)
                == other.tls.as_ref().map(tls::Connector::certificates)
    }

    /// Connects to a broker, unless its address leads back to one of the gateway's `own` sockets, or the link would expose the
    /// gateway's secret. The caller enforces the deadline.
    pub(super) async fn dial(
        &self,
        address: &Address,
        user: User,
        stagger: Duration,
        own: &Sockets,
        deadline: &ConnectDeadline,
    ) -> Result<(BrokerStream, Exposure), Cause> {
        let target = self.config.mapped(address);
        let addresses = dial::resolve(&target.host, target.port).await?;
        let exposure = self.exposure(&addresses);
        let reveals_secret = self.config.login.as_ref().is_some_and(|login| login.mechanism.reveals_secret());
        if reveals_secret && exposure == Exposure::Exposed {
            return Err(Cause::PlaintextSecret);
        }
        let stream = dial::connect_tcp(addresses, stagger, deadline).await?;
        if own.is_peer_of(&stream) {
            return Err(Cause::Loop);
        }
        set_up(&stream)?;
        if user == User::Gateway {
            self.keep_alive_while_idle(&stream)?;
        }
        let Some(tls) = &self.tls else { return Ok((Left(stream), exposure)) };
        // The certificate is the broker's, wherever a tunnel starts.
        let name = self.config.tls.as_ref().and_then(|tls| tls.server_name.as_ref()).unwrap_or(&address.host);
        let name = ServerName::try_from(name.clone()).map_err(|_| Cause::ServerName)?;
        let stream = Box::pin(tls.connect(name, stream, deadline)).await.map_err(Cause::Tls)?;
        Ok((Right(stream.into()), exposure))
    }

    /// A connection may use any of the host's addresses, so a single remote address makes it exposed.
    fn exposure(&self, addresses: &[SocketAddr]) -> Exposure {
        let is_local = addresses.iter().all(|address| config::is_loopback(address.ip()));
        if self.config.keeps_secrets_local() && !is_local { Exposure::Exposed } else { Exposure::Protected }
    }

    /// Turns on TCP keepalive, with a first probe no later than `spool_idle_seconds`.
    fn keep_alive_while_idle(&self, stream: &TcpStream) -> io::Result<()> {
        enable_keepalive(stream)?;
        let socket = SockRef::from(stream);
        if socket.tcp_keepalive_time()? > self.spool_idle_time {
            socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(self.spool_idle_time))?;
        }
        Ok(())
    }

    /// Runs an exchange with a broker, and names the address in its error. The exchange has to obey the deadline that it gets,
    /// which is `limits.connect_seconds` without progress, and longer after a timeout.
    pub(super) async fn exchange<T, F: Future<Output = Result<T, Cause>>>(
        &self,
        address: &Address,
        start: impl FnOnce(ConnectDeadline) -> F,
    ) -> Result<T, Error> {
        let deadline = self.patience.start_attempt(self.timeout);
        let result = start(deadline.clone()).await;
        match &result {
            Ok(_) => deadline.on_succeeded(),
            Err(cause) if cause.is_timeout() => deadline.on_timed_out(),
            Err(_) => {}
        }
        result.map_err(|cause| self.blame(address, cause, deadline.timeout()))
    }

    /// Names the address in an error, and the `timeout` if that has passed.
    pub(super) fn blame(&self, address: &Address, cause: Cause, timeout: Duration) -> Error {
        let cause = if cause.is_timeout() { Cause::TimedOut(timeout.as_secs()) } else { cause };
        cause.at(self.config.mapped(address))
    }
}

/// Runs a future until its deadline has passed.
pub(super) async fn enforce<T>(
    deadline: &ConnectDeadline,
    future: impl Future<Output = Result<T, Cause>>,
) -> Result<T, Cause> {
    /// A step can have less time than the one before it, so the deadline may also come closer.
    const CHECK_INTERVAL: Duration = Duration::from_secs(1);
    let mut future = pin!(future);
    loop {
        if let Ok(result) = timeout(deadline.remaining().min(CHECK_INTERVAL), &mut future).await {
            return result;
        }
        if deadline.remaining().is_zero() {
            return Err(Cause::TimedOut(deadline.timeout().as_secs()));
        }
    }
}

pub(super) fn into_connection(stream: BrokerStream) -> Connection {
    match stream {
        Left(tcp) => plain(tcp),
        Right(tls) => wrapped(*tls),
    }
}

pub(super) fn reset_on_close(stream: &BrokerStream) {
    match stream {
        Left(tcp) => dial::reset_on_close(tcp),
        Right(tls) => dial::reset_on_close(tls.tcp()),
    }
}
