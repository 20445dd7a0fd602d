//! A [`Network`] for devices, made of a [`Clock`] and a [`Connector`] that opens streams of `embedded-io-async`.

use super::network::{Blocking, Network};
use crate::address::Address;
use crate::error::NetworkError;
use crate::time::Time;
use core::fmt;
use core::future::pending;
use core::net::{IpAddr, SocketAddr};
use embassy_futures::select::{Either, select, select_array};
use embedded_io_async::{ErrorKind, ErrorType, Read, Write};
use embedded_nal_async::{AddrType, Dns, TcpConnect};

/// A device's clocks and timer. With embassy, use `EmbassyClock`.
#[allow(async_fn_in_trait, reason = "embedded futures are not Send")]
pub trait Clock {
    /// Reads the clocks.
    fn now(&mut self) -> Time;

    /// Waits until [`Time::uptime_ms`] reaches `deadline_ms`.
    async fn sleep_until(&mut self, deadline_ms: u64);
}

/// Opens streams. Implement it for a stack without `embedded-nal-async`. The crate `kafka-view-tls` adds TLS to any connector.
///
/// A connector that wraps another has to pass on [`disconnect`](Self::disconnect) and [`classify_error`](Self::classify_error).
/// It also passes on [`BUFFERING`](Self::BUFFERING), unless it buffers itself.
#[allow(async_fn_in_trait, reason = "embedded futures are not Send")]
pub trait Connector {
    /// A connection. Dropping it must lead to a FIN or RST, at once or later, or the broker keeps its side open.
    /// Its `read` must be cancel-safe; `write` and `flush` need not be.
    type Stream: Read + Write;

    /// Whether the streams hold back written bytes until they are flushed.
    const BUFFERING: Buffering = Buffering::Unknown;

    /// Names the cause of a stream's error. By default, the error's `kind` decides.
    fn classify_error(error: <Self::Stream as ErrorType>::Error) -> NetworkError {
        classify_stream_error(error)
    }

    /// Connects. The previous stream of this socket has been dropped, so its buffers are free.
    ///
    /// # Errors
    ///
    /// The broker cannot be reached.
    async fn connect(&mut self, socket: usize, address: Address<'_>) -> Result<Self::Stream, NetworkError>;

    /// Ends a socket's connection before the link goes off, and waits until the FIN or RST has left the device. The default
    /// drops the stream.
    ///
    /// [`EmbeddedNetwork`] calls it for every socket, and cancels the call after four seconds. `stream` is `None` if the socket has
    /// no usable stream. An earlier stream or a canceled connect may then still have an RST to send.
    async fn disconnect(&mut self, socket: usize, stream: Option<Self::Stream>) {
        let _ = socket;
        drop(stream);
    }
}

/// Whether the streams of a [`Connector`] hold back written bytes until they are flushed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Buffering {
    /// They may, so they are flushed unless the application calls [`EmbeddedNetwork::unbuffered`].
    Unknown,
    /// They do, as TLS does, so they are always flushed.
    Buffered,
    /// They do not, and their `write` is cancel-safe. They are never flushed, because a TCP stack's `flush` may wait a round trip.
    Unbuffered,
}

/// Plain TCP connections of an `embedded-nal-async` stack.
///
/// The stack has to tell the peer when a connection is dropped. embassy-net does not, so use `EmbassyConnector` there.
#[derive(Debug)]
pub struct NalConnector<'a, T, D> {
    tcp: &'a T,
    dns: D,
    has_ipv6: bool,
    choice: IpAddressChoice,
}

impl<'a, T: TcpConnect, D: Dns> NalConnector<'a, T, D> {
    /// A connector that asks `dns` for every host that is not an IP address.
    ///
    /// `dns` returns one address, so each attempt asks again. After a failure, some attempts ask for IPv4 first.
    pub const fn new(tcp: &'a T, dns: D) -> Self {
        NalConnector { tcp, dns, has_ipv6: true, choice: IpAddressChoice::FIRST }
    }

    /// Makes an IPv6 address fail with [`NetworkError::Resolve`], for a stack that would panic on it.
    #[must_use]
    pub const fn ipv4_only(mut self) -> Self {
        self.has_ipv6 = false;
        self
    }

    async fn resolve(&self, host: &str, choice: IpAddressChoice) -> Option<IpAddr> {
        if let Ok(ip) = host.parse() {
            return Some(ip);
        }
        let kinds = [AddrType::IPv4, AddrType::Either];
        let skips_ipv4_query = self.has_ipv6 && !choice.should_swap_families();
        for kind in kinds.into_iter().skip(usize::from(skips_ipv4_query)) {
            if let Ok(ip) = self.dns.get_host_by_name(host, kind).await {
                return Some(ip);
            }
        }
        None
    }
}

impl<'a, T: TcpConnect, D: Dns> Connector for NalConnector<'a, T, D> {
    type Stream = T::Connection<'a>;

    async fn connect(&mut self, _socket: usize, address: Address<'_>) -> Result<Self::Stream, NetworkError> {
        let choice = self.choice;
        // Move on to the next choice now, and undo that on success. A timeout drops this future, so no code would run after it.
        self.choice = choice.next();
        let ip = self.resolve(address.host, choice).await;
        let ip = ip.filter(|ip| self.has_ipv6 || ip.is_ipv4()).ok_or(NetworkError::Resolve)?;
        let stream = T::connect(self.tcp, SocketAddr::new(ip, address.port)).await.map_err(classify_stream_error)?;
        self.choice = choice;
        Ok(stream)
    }
}

/// Selects one of a host's IP addresses. A connector keeps its choice for as long as connecting succeeds.
///
/// After a failure, the next choice is pseudorandom. A counter would not do: all hosts share one sequence, so when the client
/// tries its hosts in turn, each host could get the same address at every attempt.
#[derive(Clone, Copy)]
pub(super) struct IpAddressChoice(u32);

impl IpAddressChoice {
    pub const FIRST: Self = IpAddressChoice(0);

    pub fn next(self) -> Self {
        IpAddressChoice(oorandom::Rand32::new(self.0.into()).rand_u32())
    }

    /// Whether to start with the address family that is otherwise the fallback.
    pub fn should_swap_families(self) -> bool {
        self.0 % 2 == 1
    }

    #[cfg(feature = "embassy-net")]
    pub fn select<T>(self, addresses: &[T]) -> Option<&T> {
        addresses.get((self.0 as usize / 2).checked_rem(addresses.len())?)
    }
}

/// This is part of the `Debug` output of [`NalConnector`].
impl fmt::Debug for IpAddressChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Choice").field(&self.0).finish()
    }
}

/// The longest single sleep. It keeps distant deadlines within the range of timers that count ticks.
pub(super) const MAX_SLEEP_MS: u64 = 3_600_000;

/// The time limit of [`Connector::disconnect`].
const DISCONNECT_TIMEOUT_MS: u64 = 4000;

/// The network of the async clients on a device.
///
/// It reads from all sockets at once, but connects and writes to one at a time. Dropping a client's future during a connect
/// restarts the attempt. Dropping it during a write closes the connection, unless the network is
/// [`unbuffered`](Self::unbuffered). The client recovers as from any other broken connection.
pub struct EmbeddedNetwork<C: Connector, K, const SOCKETS: usize = 1> {
    sockets: [Option<EmbeddedSocket<C>>; SOCKETS],
    connector: C,
    clock: K,
    entropy: [u8; 32],
    is_unbuffered: bool,
}

/// A connected socket.
struct EmbeddedSocket<C: Connector> {
    stream: C::Stream,
    /// The byte or error that `wait` has read ahead, which the next read returns. `embedded-io-async` cannot wait for data
    /// without reading it.
    peeked: Option<Result<u8, NetworkError>>,
    /// Whether a write has started and not succeeded. The stream is then in an unknown state, and cannot be used again.
    has_unfinished_write: bool,
}

impl<C: Connector, K: Clock, const SOCKETS: usize> EmbeddedNetwork<C, K, SOCKETS> {
    /// Creates a network. Take `entropy` from a hardware generator: it must differ between devices and between boots.
    pub const fn new(connector: C, clock: K, entropy: [u8; 32]) -> Self {
        let is_unbuffered = matches!(C::BUFFERING, Buffering::Unbuffered);
        EmbeddedNetwork { sockets: [const { None }; SOCKETS], connector, clock, entropy, is_unbuffered }
    }

    /// Promises that the stream's `write` is cancel-safe and needs no `flush`, which is usual for plain TCP and not for TLS.
    /// Canceling a call then keeps the connection open, and a call's timeout also applies while a write is blocked.
    ///
    /// This has no effect if the connector states its [`BUFFERING`](Connector::BUFFERING), as those for embassy-net and TLS do.
    #[must_use]
    pub const fn unbuffered(mut self) -> Self {
        self.is_unbuffered = !matches!(C::BUFFERING, Buffering::Buffered);
        self
    }

    /// Removes a connected socket from the network and returns its stream, unless it is in the middle of a read or write.
    pub fn take_stream(&mut self, socket: usize) -> Option<C::Stream> {
        let entry =
            self.sockets.get_mut(socket)?.take_if(|entry| entry.peeked.is_none() && !entry.has_unfinished_write)?;
        Some(entry.stream)
    }
}

impl<C: Connector, K: Clock, const SOCKETS: usize> Network for EmbeddedNetwork<C, K, SOCKETS> {
    const SOCKETS: usize = SOCKETS;

    fn now(&mut self) -> Time {
        self.clock.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        // Clients that use the network one after another must not repeat nonces and member IDs.
        let mut words: [u64; 4] = zerocopy::transmute!(self.entropy);
        for word in &mut words {
            *word = word.wrapping_add(1);
        }
        core::mem::replace(&mut self.entropy, zerocopy::transmute!(words))
    }

    fn prepare_connect(&mut self, _: &crate::Config<'_>) {}

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        let entry = self.sockets.get_mut(socket).ok_or(NetworkError::Other)?;
        *entry = None;
        let stream = result_or_timed_out(
            select(self.connector.connect(socket, address), self.clock.sleep_until(deadline_ms)).await,
        )?;
        *entry = Some(EmbeddedSocket { stream, peeked: None, has_unfinished_write: false });
        Ok(())
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        let entry = usable_socket(&mut self.sockets, socket)?;
        result_or_timed_out(select(entry.write(pieces, self.is_unbuffered), self.clock.sleep_until(deadline_ms)).await)
    }

    fn can_resume_writes(&self) -> bool {
        self.is_unbuffered
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let entry = usable_socket(&mut self.sockets, socket)?;
        let Some(first) = buffer.first_mut() else { return Ok(0) };
        if let Some(byte) = entry.peeked.take() {
            *first = byte?;
            return Ok(1);
        }
        // The second future is ready at once, so the read is polled only once.
        match select(entry.stream.read(buffer), async {}).await {
            Either::First(result) => transferred_len_or_closed::<C>(result),
            Either::Second(()) => Ok(0),
        }
    }

    fn close(&mut self, socket: usize) {
        if let Some(entry) = self.sockets.get_mut(socket) {
            *entry = None;
        }
    }

    async fn disconnect(&mut self, socket: usize) {
        let Some(entry) = self.sockets.get_mut(socket) else { return };
        // A stream with an unfinished write is only dropped, because nothing more can be written to it.
        let stream = entry.take().filter(|entry| !entry.has_unfinished_write).map(|entry| entry.stream);
        let deadline_ms = self.clock.now().uptime_ms.saturating_add(DISCONNECT_TIMEOUT_MS);
        select(self.connector.disconnect(socket, stream), self.clock.sleep_until(deadline_ms)).await;
    }

    async fn wait(&mut self, deadline_ms: u64) {
        let deadline_ms = deadline_ms.min(self.clock.now().uptime_ms.saturating_add(MAX_SLEEP_MS));
        select(select_array(self.sockets.each_mut().map(peek_byte)), self.clock.sleep_until(deadline_ms)).await;
    }
}

impl<C: Connector, K: Blocking, const SOCKETS: usize> Blocking for EmbeddedNetwork<C, K, SOCKETS> {}

impl<C: Connector> EmbeddedSocket<C> {
    /// Writes a prefix of the pieces and flushes it. An unbuffered stream gets a single write, and no flush.
    async fn write(&mut self, pieces: &[&[u8]], is_unbuffered: bool) -> Result<usize, NetworkError> {
        self.has_unfinished_write = !is_unbuffered;
        let mut total = 0;
        for piece in pieces {
            let len = transferred_len_or_closed::<C>(self.stream.write(piece).await)?;
            if is_unbuffered {
                return Ok(len); // if a second write were canceled, the caller would never learn of these bytes
            }
            total += len;
            if len < piece.len() {
                break;
            }
        }
        self.stream.flush().await.map_err(C::classify_error)?;
        self.has_unfinished_write = false;
        Ok(total)
    }
}

/// Waits for one byte or an error, and stores it in `peeked` for the next read. Stays pending forever if the socket is closed, or
/// if `peeked` is already set.
async fn peek_byte<C: Connector>(entry: &mut Option<EmbeddedSocket<C>>) {
    let Some(entry @ EmbeddedSocket { peeked: None, .. }) = entry else { return pending().await };
    let mut byte = 0;
    let result = entry.stream.read(core::slice::from_mut(&mut byte)).await;
    entry.peeked = Some(transferred_len_or_closed::<C>(result).map(|_| byte));
}

fn usable_socket<C: Connector>(
    sockets: &mut [Option<EmbeddedSocket<C>>],
    socket: usize,
) -> Result<&mut EmbeddedSocket<C>, NetworkError> {
    sockets
        .get_mut(socket)
        .and_then(Option::as_mut)
        .filter(|entry| !entry.has_unfinished_write)
        .ok_or(NetworkError::Other)
}

/// Converts the result of a `select` between an operation and its timer. If the timer came first, the result is `TimedOut`.
fn result_or_timed_out<T>(raced: Either<Result<T, NetworkError>, ()>) -> Result<T, NetworkError> {
    match raced {
        Either::First(result) => result,
        Either::Second(()) => Err(NetworkError::TimedOut),
    }
}

/// Converts the result of a read or write. A length of 0 means that the peer has closed the stream.
fn transferred_len_or_closed<C: Connector>(
    result: Result<usize, <C::Stream as ErrorType>::Error>,
) -> Result<usize, NetworkError> {
    match result.map_err(C::classify_error)? {
        0 => Err(NetworkError::Closed),
        len => Ok(len),
    }
}

fn classify_stream_error(error: impl embedded_io_async::Error) -> NetworkError {
    match error.kind() {
        ErrorKind::ConnectionRefused => NetworkError::Refused,
        ErrorKind::ConnectionReset | ErrorKind::ConnectionAborted | ErrorKind::BrokenPipe => NetworkError::Closed,
        ErrorKind::TimedOut => NetworkError::TimedOut,
        _ => NetworkError::Other,
    }
}

/// Lets a stream fail with a `NetworkError`. The `kind` loses most causes, so its connector should return the error itself from
/// [`Connector::classify_error`].
impl embedded_io_async::Error for NetworkError {
    fn kind(&self) -> ErrorKind {
        match self {
            NetworkError::Refused => ErrorKind::ConnectionRefused,
            NetworkError::Closed => ErrorKind::ConnectionReset,
            NetworkError::TimedOut => ErrorKind::TimedOut,
            _ => ErrorKind::Other,
        }
    }
}
