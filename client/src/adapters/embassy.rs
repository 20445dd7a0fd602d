//! A [`Connector`] for the TCP sockets of embassy-net.

use super::embedded::{Connector, IpAddressChoice};
use crate::address::Address;
use crate::error::NetworkError;
use core::cell::{Cell, RefCell, RefMut};
use core::fmt;
use core::net::IpAddr;
use embassy_net::dns::DnsQueryType::{A, Aaaa};
use embassy_net::tcp::{self, ConnectError, TcpSocket};
use embassy_net::{IpAddress, Stack};
use embassy_time::{Duration, with_timeout};
use embedded_io_async::{ErrorType, Read, Write};

/// How long to wait until a TCP RST has been sent. The stack cannot send it while the link is down, or while the peer does not
/// answer ARP.
const RST_SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// Plain TCP connections of embassy-net. A reference to it is the [`Connector`].
///
/// embassy-net sends nothing for a socket that is dropped. So the connector keeps its sockets, and resets a connection when the
/// stream is dropped. Call [`close`](Self::close) before the connector itself goes away.
///
/// An IPv6 address fails with [`NetworkError::Resolve`] unless embassy-net has the feature `proto-ipv6`. If a host has
/// several addresses, the attempt after a failure selects among them again. smoltcp keeps only one per family, unless it has
/// a feature such as `dns-max-result-count-4`.
pub struct EmbassyConnector<'d, const SOCKETS: usize = 1> {
    stack: Stack<'d>,
    sockets: [RefCell<TcpSocket<'d>>; SOCKETS],
    choice: Cell<IpAddressChoice>,
}

impl<'d, const SOCKETS: usize> EmbassyConnector<'d, SOCKETS> {
    /// A connector for one client. Pass one unconnected `TcpSocket` for each socket that the client uses.
    #[must_use]
    pub fn new(stack: Stack<'d>, mut sockets: [TcpSocket<'d>; SOCKETS]) -> Self {
        // A request is written in several pieces, and Nagle's algorithm would delay the later ones.
        for socket in &mut sockets {
            socket.set_nagle_enabled(false);
        }
        EmbassyConnector { stack, sockets: sockets.map(RefCell::new), choice: Cell::new(IpAddressChoice::FIRST) }
    }

    /// Waits until the pending TCP resets have been sent, for at most a second per socket. Drop the client first.
    pub async fn close(self) {
        for socket in self.sockets {
            reset_connection(&mut socket.into_inner()).await;
        }
    }

    async fn resolve(&self, host: &str, choice: IpAddressChoice) -> Option<IpAddress> {
        // `cfg` cannot see embassy-net's features, so parsing an IPv6 address reveals whether `proto-ipv6` is on.
        let has_ipv6 = "::1".parse::<IpAddress>().is_ok();
        let kinds: &[_] = match (host.parse(), has_ipv6) {
            (Ok(IpAddr::V6(_)), false) => &[],
            (Ok(IpAddr::V6(_)), true) => &[Aaaa],
            (Ok(IpAddr::V4(_)), _) | (Err(_), false) => &[A],
            (Err(_), true) if choice.should_swap_families() => &[Aaaa, A],
            (Err(_), true) => &[A, Aaaa],
        };
        for kind in kinds {
            // `dns_query` answers for an IP address without asking a server.
            let addresses = self.stack.dns_query(host, *kind).await.unwrap_or_default();
            if let Some(ip) = choice.select(&addresses) {
                return Some(*ip);
            }
        }
        None
    }
}

impl<'a, 'd, const SOCKETS: usize> Connector for &'a EmbassyConnector<'d, SOCKETS> {
    type Stream = EmbassyStream<'a, 'd>;

    async fn connect(&mut self, socket: usize, address: Address<'_>) -> Result<Self::Stream, NetworkError> {
        let socket = self.sockets.get(socket).and_then(|socket| socket.try_borrow_mut().ok());
        // The stream is created before the connect, so that its `Drop` also resets a canceled attempt.
        let mut stream = EmbassyStream { socket: socket.ok_or(NetworkError::Other)?, unconfirmed_choice: None };
        reset_connection(&mut stream.socket).await; // connecting would discard an RST that has not been sent yet
        // Assume that this attempt fails, and move on to the next choice. The stream undoes this when the peer sends data.
        let choice = self.choice.get();
        self.choice.set(choice.next());
        let ip = self.resolve(address.host, choice).await.ok_or(NetworkError::Resolve)?;
        stream.socket.connect((ip, address.port)).await.map_err(|error| match error {
            ConnectError::ConnectionReset => NetworkError::Refused,
            ConnectError::TimedOut => NetworkError::TimedOut,
            ConnectError::InvalidState | ConnectError::NoRoute => NetworkError::Other,
        })?;
        stream.unconfirmed_choice = Some((&self.choice, choice));
        Ok(stream)
    }
}

impl<const SOCKETS: usize> fmt::Debug for EmbassyConnector<'_, SOCKETS> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EmbassyConnector({SOCKETS} sockets)")
    }
}

/// A connection of an [`EmbassyConnector`]. Dropping it resets the connection.
///
/// It suits an [`unbuffered`](super::EmbeddedNetwork::unbuffered) network.
pub struct EmbassyStream<'a, 'd> {
    socket: RefMut<'a, TcpSocket<'d>>,
    /// The connector's `choice` cell, and the choice that selected this peer's address. When the peer's first bytes arrive, the
    /// stream writes that choice back into the cell, so that the connector keeps an address that works.
    unconfirmed_choice: Option<(&'a Cell<IpAddressChoice>, IpAddressChoice)>,
}

impl ErrorType for EmbassyStream<'_, '_> {
    type Error = tcp::Error;
}

impl Read for EmbassyStream<'_, '_> {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, tcp::Error> {
        let len = self.socket.read(buffer).await?;
        if len > 0 {
            if let Some((current, confirmed)) = self.unconfirmed_choice.take() {
                current.set(confirmed);
            }
        }
        Ok(len)
    }
}

impl Write for EmbassyStream<'_, '_> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, tcp::Error> {
        if bytes.is_empty() { Ok(0) } else { self.socket.write(bytes).await }
    }

    async fn flush(&mut self) -> Result<(), tcp::Error> {
        self.socket.flush().await
    }
}

impl Drop for EmbassyStream<'_, '_> {
    fn drop(&mut self) {
        // Send an RST rather than a FIN. After a FIN, the socket would stay busy until the peer closes too, which a dead peer
        // never does.
        self.socket.abort();
    }
}

impl fmt::Debug for EmbassyStream<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EmbassyStream({})", self.socket.state())
    }
}

/// Ends the socket's connection, if it has one, and waits until the stack has sent the RST.
async fn reset_connection(socket: &mut TcpSocket<'_>) {
    socket.abort();
    let _ = with_timeout(RST_SEND_TIMEOUT, socket.flush()).await;
}
