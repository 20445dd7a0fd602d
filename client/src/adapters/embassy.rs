//! A [`Connector`] for the TCP sockets of embassy-net, and a [`Clock`] on embassy-time.

use super::embedded::{Buffering, Clock, Connector, IpAddressChoice, MAX_SLEEP_MS};
use crate::address::Address;
use crate::error::NetworkError;
use crate::time::Time;
use core::cell::{Cell, RefCell, RefMut};
use core::fmt;
use core::net::IpAddr;
use embassy_net::dns::DnsQueryType::{A, Aaaa};
use embassy_net::tcp::{self, ConnectError, TcpSocket};
use embassy_net::{IpAddress, Stack};
use embassy_time::{Duration, Instant, Timer, with_timeout};
use embedded_io_async::{ErrorType, Read, Write};

/// How long to wait until a TCP RST has been sent. The stack cannot send it while the link is down, or while the peer does not
/// answer ARP.
const RST_SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// How long to wait until the peer has acknowledged a FIN.
const FIN_ACK_TIMEOUT: Duration = Duration::from_secs(2);

/// Plain TCP connections of embassy-net. A reference to it is the [`Connector`].
///
/// embassy-net sends nothing for a socket that is dropped. So the connector keeps its sockets, and resets a connection when the
/// stream is dropped. Before the connector goes away, call `disconnect` on a producer or an outbox, or [`close`](Self::close)
/// after any other client.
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

    const BUFFERING: Buffering = Buffering::Unbuffered;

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

    async fn disconnect(&mut self, socket: usize, stream: Option<Self::Stream>) {
        if let Some(mut stream) = stream {
            // A driver or a modem may hold a packet in its own queue, so only the peer's acknowledgement of a FIN shows that
            // the packet has left. The RST then saves waiting for the peer's FIN.
            stream.socket.close();
            let _ = with_timeout(FIN_ACK_TIMEOUT, stream.socket.flush()).await;
        }
        let Some(socket) = self.sockets.get(socket).and_then(|socket| socket.try_borrow_mut().ok()) else { return };
        let mut stream = EmbassyStream { socket, unconfirmed_choice: None };
        reset_connection(&mut stream.socket).await;
    }
}

impl<const SOCKETS: usize> fmt::Debug for EmbassyConnector<'_, SOCKETS> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EmbassyConnector({SOCKETS} sockets)")
    }
}

/// A connection of an [`EmbassyConnector`]. Dropping it resets the connection.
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

/// The [`Clock`] of embassy-time.
///
/// A client needs the date for the timestamps of records, and to repeat a batch without the risk of a duplicate.
///
/// On some chips, embassy-time stops while the device sleeps, and so do the client's timeouts. On such a chip, read the date from
/// a real-time clock with [`with_date_from`](Self::with_date_from), and leave
/// [`log_append_time`](crate::producer::ProducerConfig::log_append_time) off. That setting measures a batch's age by the uptime,
/// so a repeat after a long sleep could duplicate records.
#[derive(Clone, Copy, Debug)]
pub struct EmbassyClock {
    date: DateSource,
}

/// Where an [`EmbassyClock`] gets the date.
#[derive(Clone, Copy, Debug)]
enum DateSource {
    Unknown,
    /// The Unix time in milliseconds at which the uptime was 0.
    BootedAt(i64),
    Function(fn() -> Option<i64>),
}

impl EmbassyClock {
    /// A clock without a date.
    #[must_use]
    pub const fn new() -> Self {
        EmbassyClock { date: DateSource::Unknown }
    }

    /// A clock whose date is `unix_ms` now, in milliseconds since 1970, and advances with embassy-time.
    #[must_use]
    pub fn with_date(unix_ms: i64) -> Self {
        let uptime_ms = i64::try_from(Instant::now().as_millis()).unwrap_or(i64::MAX);
        EmbassyClock { date: DateSource::BootedAt(unix_ms.saturating_sub(uptime_ms)) }
    }

    /// A clock that calls `unix_ms` for the date at every reading, so the function has to be quick. It returns milliseconds
    /// since 1970, or `None` while the date is unknown.
    ///
    /// Use it for a real-time clock, or for a date that SNTP supplies or corrects later. All copies of the clock follow it.
    #[must_use]
    pub const fn with_date_from(unix_ms: fn() -> Option<i64>) -> Self {
        EmbassyClock { date: DateSource::Function(unix_ms) }
    }
}

impl Default for EmbassyClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for EmbassyClock {
    fn now(&mut self) -> Time {
        let uptime_ms = Instant::now().as_millis();
        let unix_ms = match self.date {
            DateSource::Unknown => None,
            DateSource::BootedAt(booted_at) => Some(booted_at.saturating_add_unsigned(uptime_ms)),
            DateSource::Function(unix_ms) => unix_ms(),
        };
        Time::new(uptime_ms, unix_ms)
    }

    async fn sleep_until(&mut self, deadline_ms: u64) {
        // `Timer::at` would round the deadline down to a tick, and overflow for a distant one.
        loop {
            let remaining_ms = deadline_ms.saturating_sub(Instant::now().as_millis());
            Timer::after_millis(remaining_ms.min(MAX_SLEEP_MS)).await;
            if remaining_ms <= MAX_SLEEP_MS {
                return;
            }
        }
    }
}
