//! A [`Network`] of non-blocking sockets, which the calling thread polls with mio.
//!
//! `connect` only starts an attempt. Later reads and writes complete the attempt, or move on to the host's next IP address. Only
//! `wait` and DNS lookups block.

use super::host::{
    ConnectionHealth, HostNetworkCore, NetworkDiagnostics, TlsSession, insert_socket, io_slices, tag_as_resolve_error,
    zero_len_as_eof,
};
use super::keepalive;
use super::network::{Blocking, Network};
#[cfg(feature = "rustls")]
use super::tls::Tls;
use crate::address::Address;
use crate::error::NetworkError;
use crate::time::Time;
use core::fmt;
use core::time::Duration;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use std::boxed::Box;
use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::net::{SocketAddr, ToSocketAddrs};
use std::string::{String, ToString};
use std::vec::{IntoIter, Vec};

/// Turns a connected socket into the network's stream, given the broker's host name.
type StreamWrapper<S> = Box<dyn FnMut(&str, StdStream) -> io::Result<S> + Send>;

/// The network of the [`blocking`](crate::blocking) clients on a host. It starts no threads.
///
/// A slow broker does not delay the others. A slow DNS lookup does, because `std` has only a blocking resolver.
pub struct StdNetwork<S = StdStream> {
    host: HostNetworkCore,
    poll: Poll,
    events: Events,
    wrap_stream: StreamWrapper<S>,
    /// Whether reads from a drained socket can be skipped until mio reports an event for it. This is false for the application's
    /// own streams, which may buffer bytes that mio does not know about.
    can_skip_drained_reads: bool,
    /// The number of times that mio has been polled for events.
    poll_count: u64,
    /// Whether a read has collected events from mio since the last `wait`. mio reports an event only once, so the next `wait`
    /// must not block.
    should_skip_next_wait: bool,
    sockets: Vec<Option<StdSocket<S>>>,
}

/// Whether a socket may have something to read. Each step reads from every socket and most have nothing, so tracking this saves
/// system calls.
#[derive(Clone, Copy, PartialEq)]
enum ReadReadiness {
    MaybeReadable,
    /// The socket's latest read found nothing. The number is the value of `StdNetwork::poll_count` at that read.
    Drained(u64),
}

/// A socket that is connecting or connected.
struct StdSocket<S> {
    host_name: String,
    /// The broker's host and port, for error messages.
    peer: String,
    /// The TCP socket while it is connecting. Once it is connected, it is wrapped and moves to `stream`.
    connecting_tcp: Option<TcpStream>,
    stream: Option<S>,
    untried_addresses: IntoIter<SocketAddr>,
    /// When to try the next address.
    next_address_at: u64,
    ms_per_address: u64,
    needs_flush: bool,
    readiness: ReadReadiness,
    tls_session: Option<TlsSession>,
    history: ConnectionHealth,
}

impl StdNetwork {
    /// A network of plain TCP connections.
    ///
    /// # Errors
    ///
    /// The system has no entropy or file descriptors.
    pub fn new() -> io::Result<Self> {
        Ok(StdNetwork { can_skip_drained_reads: true, ..Self::with_streams(|_, tcp| Ok(tcp))? })
    }
}

impl<S: Read + Write> StdNetwork<S> {
    /// A network that passes each host name and connected socket to `wrap`, for a tunnel or your own TLS.
    ///
    /// The socket is non-blocking, and the stream has to pass on `WouldBlock`, as `rustls::StreamOwned` does.
    ///
    /// # Errors
    ///
    /// The system has no entropy or file descriptors.
    pub fn with_streams(wrap: impl FnMut(&str, StdStream) -> io::Result<S> + Send + 'static) -> io::Result<Self> {
        Ok(StdNetwork {
            host: HostNetworkCore::new()?,
            poll: Poll::new()?,
            events: Events::with_capacity(256),
            wrap_stream: Box::new(wrap),
            can_skip_drained_reads: false,
            poll_count: 0,
            should_skip_next_wait: false,
            sockets: Vec::new(),
        })
    }

    /// Encrypts the connections that it opens from now on. `None` turns TLS off, so that you can choose at run time.
    #[cfg(feature = "rustls")]
    #[must_use]
    pub fn with_tls(mut self, tls: impl Into<Option<Tls>>) -> Self {
        self.host.tls = tls.into();
        self
    }

    /// The details of the latest [`NetworkError`], with the broker's address. Its `source` is the stream's own
    /// [`io::Error`].
    #[must_use]
    pub fn last_error(&self) -> Option<&io::Error> {
        self.host.last_error.as_ref()
    }

    pub(crate) fn diagnostics(&self) -> NetworkDiagnostics<'_> {
        self.host.diagnostics()
    }

    /// Removes a connected socket from the network, and returns its stream, which is non-blocking. Returns `None` if
    /// `with_tls` encrypts the socket.
    pub fn take_stream(&mut self, socket: usize) -> Option<S> {
        self.sockets.get_mut(socket)?.take_if(|entry| entry.tls_session.is_none())?.stream
    }

    /// Creates the waker with which another thread ends `wait`. A network can have only one.
    #[cfg(all(feature = "file", unix))]
    pub(super) fn new_waker(&self) -> io::Result<mio::Waker> {
        mio::Waker::new(self.poll.registry(), Token(usize::MAX))
    }

    /// Connects a socket, given the result of the DNS lookup.
    pub(super) fn connect_resolved(
        &mut self,
        socket: usize,
        address: Address<'_>,
        resolved: io::Result<IntoIter<SocketAddr>>,
        deadline_ms: u64,
    ) -> Result<(), NetworkError> {
        let resolved = resolved.map_err(tag_as_resolve_error);
        let entry = resolved.and_then(|resolved| self.start_connect(socket, address, resolved, deadline_ms));
        let entry = entry.map_err(|error| self.host.record_error(&address.to_string(), error))?;
        insert_socket(&mut self.sockets, socket, entry);
        Ok(())
    }

    /// Starts to connect to one of the broker's IP addresses, which are in `resolved`. Each of them gets an equal share of the
    /// time until the deadline.
    fn start_connect(
        &mut self,
        socket: usize,
        address: Address<'_>,
        resolved: IntoIter<SocketAddr>,
        deadline_ms: u64,
    ) -> io::Result<StdSocket<S>> {
        let mut addresses = self.host.suspects.sort_suspects_last(resolved).into_iter();
        let now = self.host.clock.now().uptime_ms;
        let ms_per_address = deadline_ms.saturating_sub(now) / addresses.len().max(1) as u64;
        Ok(StdSocket {
            host_name: address.host.into(),
            peer: address.to_string(),
            connecting_tcp: Some(connect_to_next_address(
                &self.poll,
                socket,
                &mut addresses,
                ErrorKind::NotFound.into(),
            )?),
            stream: None,
            untried_addresses: addresses,
            next_address_at: now + ms_per_address,
            ms_per_address,
            needs_flush: false,
            readiness: ReadReadiness::MaybeReadable,
            tls_session: self.host.start_tls(address.host)?,
            history: ConnectionHealth { started_at: now, ..ConnectionHealth::default() },
        })
    }

    /// Polls mio for at most `timeout`, and marks each socket with an event as possibly readable. Returns whether there were
    /// events.
    fn collect_events(&mut self, timeout: Duration) -> bool {
        // An error can be ignored: if a signal interrupts this poll, the next poll returns the events.
        let _ = self.poll.poll(&mut self.events, Some(timeout));
        self.poll_count += 1;
        for event in &self.events {
            if let Some(Some(entry)) = self.sockets.get_mut(event.token().0) {
                entry.readiness = ReadReadiness::MaybeReadable;
            }
        }
        !self.events.is_empty()
    }

    /// The read readiness of a socket, or `None` if the socket is not connected.
    fn read_readiness_mut(&mut self, socket: usize) -> Option<&mut ReadReadiness> {
        self.sockets.get_mut(socket)?.as_mut().filter(|entry| entry.stream.is_some()).map(|entry| &mut entry.readiness)
    }

    /// Whether a read would find nothing, and can be skipped. This may poll mio, but one poll serves all sockets of a step.
    fn is_drained(&mut self, socket: usize) -> bool {
        // If mio has not been polled since the socket was drained, bytes may have arrived unnoticed.
        if self.read_readiness_mut(socket).copied() == Some(ReadReadiness::Drained(self.poll_count)) {
            self.should_skip_next_wait |= self.collect_events(Duration::ZERO);
        }
        self.read_readiness_mut(socket).is_some_and(|readiness| *readiness != ReadReadiness::MaybeReadable)
    }

    /// Runs the read or write in `transfer`, after completing the connect if necessary. Returns 0 if the socket is not ready.
    fn try_read_or_write(
        &mut self,
        socket: usize,
        mut transfer: impl FnMut(&mut S, Option<&mut TlsSession>, &mut bool, &mut ConnectionHealth) -> io::Result<usize>,
    ) -> Result<usize, NetworkError> {
        let entry = self.sockets.get_mut(socket).and_then(Option::as_mut).ok_or(NetworkError::Closed)?;
        loop {
            let result = match &mut entry.stream {
                Some(stream) => {
                    transfer(stream, entry.tls_session.as_mut(), &mut entry.needs_flush, &mut entry.history)
                }
                None => {
                    match entry.advance_connect(
                        &self.poll,
                        socket,
                        &mut self.wrap_stream,
                        self.host.clock.now().uptime_ms,
                    ) {
                        Ok(()) => continue,
                        Err(error) => Err(error),
                    }
                }
            };
            match result {
                Ok(len) => return Ok(len),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(0),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(self.host.record_error(&entry.peer, error)),
            }
        }
    }
}

impl<S> StdSocket<S> {
    /// Checks a pending connect. If it has succeeded, this creates the stream. If it has failed or timed out, this starts to
    /// connect to the next IP address, or fails if none is left. If it is still in progress, this returns `WouldBlock`.
    fn advance_connect(&mut self, poll: &Poll, socket: usize, wrap: &mut StreamWrapper<S>, now: u64) -> io::Result<()> {
        let tcp = self.connecting_tcp.take().ok_or(ErrorKind::NotConnected)?;
        let error = match tcp.take_error()? {
            Some(error) => error,
            None if tcp.peer_addr().is_ok() => {
                self.history.address = tcp.peer_addr().ok();
                tcp.set_nodelay(true)?;
                keepalive::enable(&(&tcp).into())?;
                self.stream = Some(wrap(&self.host_name, StdStream(tcp))?);
                return Ok(());
            }
            None if self.address_failover_at().is_some_and(|deadline_ms| now >= deadline_ms) => {
                ErrorKind::TimedOut.into()
            }
            None => {
                self.connecting_tcp = Some(tcp);
                return Err(ErrorKind::WouldBlock.into());
            }
        };
        self.connecting_tcp = Some(connect_to_next_address(poll, socket, &mut self.untried_addresses, error)?);
        self.next_address_at = now.saturating_add(self.ms_per_address);
        Ok(())
    }

    /// When to give up the current IP address, if the socket is connecting and there is another.
    fn address_failover_at(&self) -> Option<u64> {
        (self.stream.is_none() && self.untried_addresses.len() > 0).then_some(self.next_address_at)
    }
}

impl<S: Read + Write> Network for StdNetwork<S> {
    const SOCKETS: usize = super::host::SOCKETS;

    fn now(&mut self) -> Time {
        self.host.clock.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.host.entropy()
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        self.connect_resolved(socket, address, (address.host, address.port).to_socket_addrs(), deadline_ms)
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _deadline_ms: u64) -> Result<usize, NetworkError> {
        self.try_read_or_write(socket, |stream, session, needs_flush, _| {
            flush_if_needed(stream, needs_flush)?;
            let len = zero_len_as_eof(match session {
                Some(session) => session.write(stream, &io_slices(pieces))?,
                None => stream.write_vectored(&io_slices(pieces))?,
            })?;
            *needs_flush = stream.flush().is_err(); // the next read or write flushes again, and reports the error
            Ok(len)
        })
    }

    fn has_keepalive(&self) -> bool {
        keepalive::IS_KEEPALIVE_TUNABLE
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let read = |stream: &mut S,
                    session: Option<&mut TlsSession>,
                    needs_flush: &mut bool,
                    history: &mut ConnectionHealth| {
            match flush_if_needed(stream, needs_flush) {
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                _ => {}
            }
            let len = zero_len_as_eof(match session {
                Some(session) => session.read(stream, buffer)?,
                None => stream.read(buffer)?,
            })?;
            history.has_received = true;
            Ok(len)
        };
        let len = if self.is_drained(socket) { 0 } else { self.try_read_or_write(socket, read)? };
        if len == 0 && self.can_skip_drained_reads {
            let polls = self.poll_count;
            if let Some(readiness) = self.read_readiness_mut(socket) {
                *readiness = ReadReadiness::Drained(polls);
            }
        }
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        if let Some(entry) = self.sockets.get_mut(socket).and_then(Option::take) {
            self.host.update_suspects_on_close(&entry.history);
        }
    }

    async fn disconnect(&mut self, socket: usize) {
        // The application has cut the connection short, so only silence counts against its address.
        let Some(entry) = self.sockets.get_mut(socket).and_then(Option::take) else { return };
        if !entry.history.has_received {
            self.host.update_suspects_on_close(&entry.history);
        }
    }

    async fn wait(&mut self, deadline_ms: u64) {
        let deadline_ms =
            self.sockets.iter().flatten().filter_map(StdSocket::address_failover_at).fold(deadline_ms, u64::min);
        let timeout = self.host.clock.time_until(deadline_ms);
        let has_events = core::mem::take(&mut self.should_skip_next_wait);
        self.collect_events(if has_events { Duration::ZERO } else { timeout });
    }
}

impl<S> Blocking for StdNetwork<S> {}

impl<S> fmt::Debug for StdNetwork<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StdNetwork").field("last_error", &self.host.last_error).finish_non_exhaustive()
    }
}

/// A non-blocking TCP connection of a [`StdNetwork`].
#[derive(Debug)]
pub struct StdStream(TcpStream);

impl Read for StdStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Write for StdStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn write_vectored(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.write_vectored(pieces)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl From<StdStream> for std::net::TcpStream {
    fn from(stream: StdStream) -> Self {
        stream.0.into()
    }
}

/// Starts to connect to the next IP address, and registers the socket with mio. If no address is left, this returns the error of
/// the latest attempt. `error` is the error of the attempt before this call.
fn connect_to_next_address(
    poll: &Poll,
    socket: usize,
    addresses: &mut IntoIter<SocketAddr>,
    mut error: io::Error,
) -> io::Result<TcpStream> {
    for address in addresses {
        match TcpStream::connect(address) {
            Ok(mut tcp) => {
                poll.registry().register(&mut tcp, Token(socket), Interest::READABLE | Interest::WRITABLE)?;
                return Ok(tcp);
            }
            Err(next) => error = next,
        }
    }
    Err(error)
}

/// Repeats a flush that has failed or would have blocked.
fn flush_if_needed(stream: &mut impl Write, needs_flush: &mut bool) -> io::Result<()> {
    if *needs_flush {
        stream.flush()?;
        *needs_flush = false;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::block_on;
    use std::net::TcpListener;

    #[test]
    fn an_address_that_accepts_connections_in_vain_goes_last() {
        let listeners = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let resolved = Vec::from_iter(listeners.iter().map(|listener| listener.local_addr().unwrap()));
        let mut network = StdNetwork::new().unwrap();
        for expected in [0, 1, 2, 0] {
            let entry =
                network.start_connect(0, Address::default(), resolved.clone().into_iter(), u64::MAX >> 2).unwrap();
            insert_socket(&mut network.sockets, 0, entry);
            while block_on(network.write(0, &[b"?"], u64::MAX)).unwrap() == 0 {}
            let stream = network.sockets[0].as_ref().unwrap().stream.as_ref().unwrap();
            assert_eq!(stream.0.peer_addr().unwrap(), resolved[expected]);
            network.close(0);
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn connections_have_keepalive() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut network = StdNetwork::new().unwrap();
        let address = Address { host: "127.0.0.1", port: listener.local_addr().unwrap().port() };
        block_on(network.connect(0, address, u64::MAX >> 2)).unwrap();
        while block_on(network.write(0, &[b"?"], u64::MAX)).unwrap() == 0 {}
        keepalive::assert_enabled(&(&network.take_stream(0).unwrap().0).into());
        assert!(network.has_keepalive());
    }

    #[test]
    fn quiet_sockets_cost_one_poll_per_step_and_miss_nothing() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut network = StdNetwork::new().unwrap();
        let address = Address { host: "127.0.0.1", port: listener.local_addr().unwrap().port() };
        let mut peers = Vec::from_iter((0..300).map(|socket| {
            block_on(network.connect(socket, address, u64::MAX >> 2)).unwrap();
            listener.accept().unwrap().0
        }));
        let read_all = |network: &mut StdNetwork| {
            Vec::from_iter((0..300).filter(|socket| block_on(network.read(*socket, &mut [0])).unwrap() > 0))
        };
        for _ in 0..4 {
            assert_eq!(read_all(&mut network), []);
        }
        let polls = network.poll_count;
        assert_eq!(read_all(&mut network), []);
        assert_eq!(network.poll_count, polls + 1);
        assert!(
            (0..300)
                .all(|socket| network.read_readiness_mut(socket).copied() == Some(ReadReadiness::Drained(polls + 1)))
        );

        // A busy client never waits.
        peers[299].write_all(b"ab").unwrap();
        let read = Vec::from_iter(core::iter::repeat_with(|| read_all(&mut network)).flatten().take(2));
        assert_eq!(read, [299, 299]);

        // The poll for one socket takes the event of another, which the step has already read.
        assert_eq!(read_all(&mut network), []);
        block_on(network.wait(0));
        peers[0].write_all(b"c").unwrap();
        while network.is_drained(0) {
            block_on(network.read(1, &mut [0])).unwrap();
        }
        block_on(network.wait(u64::MAX));
        assert_eq!(read_all(&mut network), [0]);
    }
}
