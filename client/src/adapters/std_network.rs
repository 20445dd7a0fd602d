//! Non-blocking `std` sockets, served by the calling thread.

use super::host::{Host, Session, Trial, io_slices, nonzero, put, unresolved};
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

type Wrap<S> = Box<dyn FnMut(&str, StdStream) -> io::Result<S> + Send>;

/// The network of the [`blocking`](crate::blocking) clients on a host. It starts no threads.
///
/// A slow broker does not delay the others. A slow DNS lookup does, because `std` has only a blocking resolver.
pub struct StdNetwork<S = StdStream> {
    host: Host,
    poll: Poll,
    events: Events,
    wrap: Wrap<S>,
    /// Whether a drained stream has nothing to read until its socket has an event. A wrapped one might.
    trusts_events: bool,
    /// The number of times that events were collected.
    polls: u64,
    /// Whether a read has collected events that `wait` would otherwise miss.
    has_events: bool,
    links: Vec<Option<Link<S>>>,
}

/// Whether a socket may have something to read. A round asks every socket, and most have nothing.
#[derive(Clone, Copy, PartialEq)]
enum Input {
    Possible,
    /// It had nothing when it was last asked, after this number of polls.
    Drained(u64),
}

struct Link<S> {
    name: String,
    peer: String,
    /// The socket, until it is connected and becomes the stream.
    attempt: Option<TcpStream>,
    stream: Option<S>,
    other_addresses: IntoIter<SocketAddr>,
    /// When to try the next address.
    next_address_at: u64,
    ms_per_address: u64,
    needs_flush: bool,
    input: Input,
    session: Option<Session>,
    trial: Trial,
}

impl StdNetwork {
    /// A network of plain TCP connections.
    ///
    /// # Errors
    ///
    /// The system has no entropy or file descriptors.
    pub fn new() -> io::Result<Self> {
        Ok(StdNetwork { trusts_events: true, ..Self::with_streams(|_, tcp| Ok(tcp))? })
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
            host: Host::new()?,
            poll: Poll::new()?,
            events: Events::with_capacity(256),
            wrap: Box::new(wrap),
            trusts_events: false,
            polls: 0,
            has_events: false,
            links: Vec::new(),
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

    /// Takes over a connected socket, which is non-blocking. One that `with_tls` encrypts cannot be taken.
    pub fn take_stream(&mut self, socket: usize) -> Option<S> {
        self.links.get_mut(socket)?.take_if(|link| link.session.is_none())?.stream
    }

    /// Starts to connect to one of the IP addresses that `address` has `resolved` to.
    fn start(
        &mut self,
        socket: usize,
        address: Address<'_>,
        resolved: IntoIter<SocketAddr>,
        deadline_ms: u64,
    ) -> io::Result<Link<S>> {
        let mut addresses = self.host.suspects.sort(resolved).into_iter();
        let now = self.host.clock.now().uptime_ms;
        let ms_per_address = deadline_ms.saturating_sub(now) / addresses.len().max(1) as u64;
        Ok(Link {
            name: address.host.into(),
            peer: address.to_string(),
            attempt: Some(connect_next(&self.poll, socket, &mut addresses, ErrorKind::NotFound.into())?),
            stream: None,
            other_addresses: addresses,
            next_address_at: now + ms_per_address,
            ms_per_address,
            needs_flush: false,
            input: Input::Possible,
            session: self.host.session(address.host)?,
            trial: Trial { started_at: now, ..Trial::default() },
        })
    }

    /// Collects the events of all sockets. Returns whether there were any.
    fn collect_events(&mut self, timeout: Duration) -> bool {
        // After an interruption, the events come with the next poll.
        let _ = self.poll.poll(&mut self.events, Some(timeout));
        self.polls += 1;
        for event in &self.events {
            if let Some(Some(link)) = self.links.get_mut(event.token().0) {
                link.input = Input::Possible;
            }
        }
        !self.events.is_empty()
    }

    fn input(&mut self, socket: usize) -> Option<&mut Input> {
        self.links.get_mut(socket)?.as_mut().filter(|link| link.stream.is_some()).map(|link| &mut link.input)
    }

    /// Whether a read would find nothing. One poll answers that for all sockets of a round.
    fn is_drained(&mut self, socket: usize) -> bool {
        if self.input(socket).copied() == Some(Input::Drained(self.polls)) {
            self.has_events |= self.collect_events(Duration::ZERO);
        }
        self.input(socket).is_some_and(|input| *input != Input::Possible)
    }

    /// Reads or writes, if the socket is connected and ready.
    fn transfer(
        &mut self,
        socket: usize,
        mut transfer: impl FnMut(&mut S, Option<&mut Session>, &mut bool, &mut Trial) -> io::Result<usize>,
    ) -> Result<usize, NetworkError> {
        let link = self.links.get_mut(socket).and_then(Option::as_mut).ok_or(NetworkError::Closed)?;
        loop {
            let result = match &mut link.stream {
                Some(stream) => {
                    transfer(stream, link.session.as_mut(), &mut link.needs_flush, &mut link.trial).map(Some)
                }
                None => {
                    link.establish(&self.poll, socket, &mut self.wrap, self.host.clock.now().uptime_ms).map(|()| None)
                }
            };
            match result {
                Ok(Some(len)) => return Ok(len),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(0),
                Err(error) if error.kind() != ErrorKind::Interrupted => {
                    return Err(self.host.failure(&link.peer, error));
                }
                _ => {}
            }
        }
    }
}

impl<S> Link<S> {
    /// Creates the stream, moves on to the next address, or fails with `WouldBlock`.
    fn establish(&mut self, poll: &Poll, socket: usize, wrap: &mut Wrap<S>, now: u64) -> io::Result<()> {
        let tcp = self.attempt.take().ok_or(ErrorKind::NotConnected)?;
        let error = match tcp.take_error()? {
            Some(error) => error,
            None if tcp.peer_addr().is_ok() => {
                self.trial.address = tcp.peer_addr().ok();
                tcp.set_nodelay(true)?;
                keepalive::enable(&(&tcp).into())?;
                self.stream = Some(wrap(&self.name, StdStream(tcp))?);
                return Ok(());
            }
            None if self.deadline_ms().is_some_and(|deadline_ms| now >= deadline_ms) => ErrorKind::TimedOut.into(),
            None => {
                self.attempt = Some(tcp);
                return Err(ErrorKind::WouldBlock.into());
            }
        };
        self.attempt = Some(connect_next(poll, socket, &mut self.other_addresses, error)?);
        self.next_address_at = now.saturating_add(self.ms_per_address);
        Ok(())
    }

    fn deadline_ms(&self) -> Option<u64> {
        (self.stream.is_none() && self.other_addresses.len() > 0).then_some(self.next_address_at)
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
        let resolved = (address.host, address.port).to_socket_addrs().map_err(unresolved);
        let link = resolved.and_then(|resolved| self.start(socket, address, resolved, deadline_ms));
        let link = link.map_err(|error| self.host.failure(&address.to_string(), error))?;
        put(&mut self.links, socket, link);
        Ok(())
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _deadline_ms: u64) -> Result<usize, NetworkError> {
        self.transfer(socket, |stream, session, needs_flush, _| {
            flush(stream, needs_flush)?;
            let len = nonzero(match session {
                Some(session) => session.write(stream, &io_slices(pieces))?,
                None => stream.write_vectored(&io_slices(pieces))?,
            })?;
            *needs_flush = stream.flush().is_err(); // the next call repeats it, and reports the error
            Ok(len)
        })
    }

    fn has_keepalive(&self) -> bool {
        keepalive::IS_SUPPORTED
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let read = |stream: &mut S, session: Option<&mut Session>, needs_flush: &mut bool, trial: &mut Trial| {
            let len = match (flush(stream, needs_flush), session) {
                (Err(error), _) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                (_, Some(session)) => session.read(stream, buffer)?,
                (_, None) => stream.read(buffer)?,
            };
            nonzero(len).inspect(|_| trial.has_received = true)
        };
        let len = if self.is_drained(socket) { 0 } else { self.transfer(socket, read)? };
        let (is_drained, polls) = (len == 0 && self.trusts_events, self.polls);
        if let Some(input) = self.input(socket).filter(|_| is_drained) {
            *input = Input::Drained(polls);
        }
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        if let Some(link) = self.links.get_mut(socket).and_then(Option::take) {
            self.host.closed(&link.trial);
        }
    }

    async fn wait(&mut self, deadline_ms: u64) {
        let deadline_ms = self.links.iter().flatten().filter_map(Link::deadline_ms).fold(deadline_ms, u64::min);
        let timeout = self.host.clock.time_until(deadline_ms);
        let has_events = core::mem::take(&mut self.has_events);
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

/// Starts to connect to the next address. Returns the latest error if none is left.
fn connect_next(
    poll: &Poll,
    socket: usize,
    addresses: &mut IntoIter<SocketAddr>,
    mut error: io::Error,
) -> io::Result<TcpStream> {
    for address in addresses {
        match TcpStream::connect(address) {
            Ok(mut tcp) => {
                return poll
                    .registry()
                    .register(&mut tcp, Token(socket), Interest::READABLE | Interest::WRITABLE)
                    .map(|()| tcp);
            }
            Err(next) => error = next,
        }
    }
    Err(error)
}

fn flush(stream: &mut impl Write, needs_flush: &mut bool) -> io::Result<()> {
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
            let link = network.start(0, Address::default(), resolved.clone().into_iter(), u64::MAX >> 2).unwrap();
            put(&mut network.links, 0, link);
            while block_on(network.write(0, &[b"?"], u64::MAX)).unwrap() == 0 {}
            let stream = network.links[0].as_ref().unwrap().stream.as_ref().unwrap();
            assert_eq!(stream.0.peer_addr().unwrap(), resolved[expected]);
            network.close(0);
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn connections_have_keepalive() {
        let (listener, mut network) = (TcpListener::bind("127.0.0.1:0").unwrap(), StdNetwork::new().unwrap());
        let address = Address { host: "127.0.0.1", port: listener.local_addr().unwrap().port() };
        block_on(network.connect(0, address, u64::MAX >> 2)).unwrap();
        while block_on(network.write(0, &[b"?"], u64::MAX)).unwrap() == 0 {}
        keepalive::assert_enabled(&(&network.take_stream(0).unwrap().0).into());
        assert!(network.has_keepalive());
    }

    #[test]
    fn quiet_sockets_cost_one_poll_per_round_and_miss_nothing() {
        let (listener, mut network) = (TcpListener::bind("127.0.0.1:0").unwrap(), StdNetwork::new().unwrap());
        let address = Address { host: "127.0.0.1", port: listener.local_addr().unwrap().port() };
        let mut peers = Vec::from_iter((0..300).map(|socket| {
            block_on(network.connect(socket, address, u64::MAX >> 2)).unwrap();
            listener.accept().unwrap().0
        }));
        let round = |network: &mut StdNetwork| {
            Vec::from_iter((0..300).filter(|socket| block_on(network.read(*socket, &mut [0])).unwrap() > 0))
        };
        (0..4).for_each(|_| assert_eq!(round(&mut network), []));
        let polls = network.polls;
        assert_eq!(round(&mut network), []);
        assert_eq!(network.polls, polls + 1);
        assert!((0..300).all(|socket| network.input(socket).copied() == Some(Input::Drained(polls + 1))));

        // A busy client never waits.
        peers[299].write_all(b"ab").unwrap();
        let read = Vec::from_iter(core::iter::repeat_with(|| round(&mut network)).flatten().take(2));
        assert_eq!(read, [299, 299]);

        // The poll for one socket takes the event of another, which the round has passed.
        assert_eq!(round(&mut network), []);
        block_on(network.wait(0));
        peers[0].write_all(b"c").unwrap();
        while network.is_drained(0) {
            block_on(network.read(1, &mut [0])).unwrap();
        }
        block_on(network.wait(u64::MAX));
        assert_eq!(round(&mut network), [0]);
    }
}
