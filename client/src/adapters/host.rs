//! What `StdNetwork` and `TokioNetwork` share: clocks, entropy, TLS, errors, and the order in which to try IP addresses.

use super::dial::{ConnectDeadline, ConnectPatience};
use super::driver::MAX_WRITE_SLICES;
use super::reach::{Reach, is_beyond_reach};
#[cfg(feature = "rustls")]
pub(super) use super::tls_session::TlsSession;
use crate::config::Config;
use crate::error::NetworkError;
use crate::time::{Time, millis};
use core::fmt;
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::string::String;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use std::vec::Vec;

/// The longest single wait. It keeps distant deadlines within the range of timers.
const MAX_WAIT_MS: u64 = 3_600_000;

/// A connection must last this long to count as healthy. If it ends sooner, its IP address may belong to a broken or a wrong
/// broker, and becomes a suspect.
const MIN_HEALTHY_CONNECTION_MS: u64 = 60_000;

/// The number of sockets that a host's network offers. It is more than any client uses.
pub(super) const SOCKETS: usize = u16::MAX as usize;

const MAX_SUSPECT_ADDRESSES: usize = 64;

const MAX_PEER_ERRORS: usize = 16;

/// The parts of a host's network that do not depend on its kind of socket.
pub(super) struct HostNetworkCore {
    pub clock: HostClock,
    #[cfg(feature = "rustls")]
    pub tls: Option<super::tls::Tls>,
    entropy: [u8; 32],
    pub last_error: Option<io::Error>,
    /// The latest error of each address that has failed recently. The oldest is first.
    peer_errors: Vec<PeerError>,
    pub suspects: SuspectAddresses,
    /// Whether the application supplies the streams. It then answers for the link.
    pub has_connector: bool,
    pub allows_plaintext_secrets: bool,
    /// Where the next connect may go.
    pub reach: Reach,
    patience: ConnectPatience,
    /// The text and uptime of each recent warning.
    #[cfg(feature = "log")]
    recent_warnings: Vec<(String, u64)>,
}

/// The wall clock and the uptime of a network. A clone counts its uptime from the same start.
#[derive(Clone)]
pub(crate) struct HostClock {
    start: Instant,
    cached_time: Time,
    /// The wall-clock times during which `latest` is reused: from its reading until the end of that millisecond.
    cache_valid_during: core::ops::Range<SystemTime>,
}

/// Without rustls, no connection has a TLS session.
#[cfg(not(feature = "rustls"))]
pub(super) enum TlsSession {}

#[cfg(not(feature = "rustls"))]
impl TlsSession {
    pub fn read(&mut self, _: &mut impl io::Read, _: &mut [u8]) -> io::Result<usize> {
        match *self {}
    }

    pub fn write(&mut self, _: &mut impl io::Write, _: &[IoSlice<'_>]) -> io::Result<usize> {
        match *self {}
    }
}

/// The IP addresses to try last, because their latest connection ended early or never received anything. The oldest entry is
/// first.
///
/// An address can accept connections and still be useless. So it is not enough to move on to a host's next address when a connect
/// is refused.
#[derive(Clone, Default)]
pub(super) struct SuspectAddresses(Vec<SocketAddr>);

/// How far a connection has come. When it ends, that decides whether its IP address becomes a suspect.
pub(super) struct ConnectionHealth {
    /// The peer's IP address, once the socket is connected.
    pub address: Option<SocketAddr>,
    started_at: u64,
    /// The deadline for connecting, until the broker's first bytes have been received.
    deadline: Option<ConnectDeadline>,
}

/// Why the client has ended a connection.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum ConnectionEnd {
    Closed,
    TimedOut,
    /// The application has called `disconnect`.
    Disconnected,
}

impl ConnectionHealth {
    pub fn connect_deadline(&self) -> Option<&ConnectDeadline> {
        self.deadline.as_ref()
    }

    pub fn has_received(&self) -> bool {
        self.deadline.is_none()
    }

    pub fn on_received(&mut self) {
        if let Some(deadline) = self.deadline.take() {
            deadline.on_succeeded();
        }
    }
}

impl SuspectAddresses {
    /// Returns a host's addresses in the order in which to try them: the resolver's order, but with the suspects last.
    pub fn sort_suspects_last(&self, mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
        addresses.sort_by_key(|address| self.0.iter().position(|suspect| suspect == address));
        addresses
    }

    /// Makes an address the latest suspect, and forgets the oldest if there are too many.
    fn insert(&mut self, address: SocketAddr) {
        self.remove(address);
        self.0.push(address);
        let excess = self.0.len().saturating_sub(MAX_SUSPECT_ADDRESSES);
        self.0.drain(..excess);
    }

    fn remove(&mut self, address: SocketAddr) {
        self.0.retain(|suspect| *suspect != address);
    }
}

impl HostClock {
    /// Returns the current time. Each call reads the wall clock, but the monotonic clock is read only once per millisecond.
    #[inline]
    pub fn now(&mut self) -> Time {
        let wall = SystemTime::now();
        if !self.cache_valid_during.contains(&wall) {
            self.read_clocks(wall);
        }
        self.cached_time
    }

    fn read_clocks(&mut self, wall: SystemTime) {
        let unix = wall.duration_since(SystemTime::UNIX_EPOCH).ok();
        let nanos_left = 1_000_000 - unix.map_or(0, |unix| unix.subsec_nanos() % 1_000_000);
        self.cache_valid_during = wall..wall.checked_add(Duration::from_nanos(nanos_left.into())).unwrap_or(wall);
        let uptime_ms = self.start.elapsed().as_millis().try_into().unwrap_or(u64::MAX);
        self.cached_time = Time::new(uptime_ms, unix.and_then(|unix| unix.as_millis().try_into().ok()));
    }

    /// Returns how long to wait for a deadline, at most `MAX_WAIT_MS`. It also makes the next `now` read both clocks.
    pub fn time_until(&mut self, deadline_ms: u64) -> Duration {
        self.read_clocks(SystemTime::now());
        // The next `now` must see the time that the wait took, even if the wall clock is stopped.
        self.cache_valid_during.end = self.cache_valid_during.start;
        Duration::from_millis(deadline_ms.saturating_sub(self.cached_time.uptime_ms).min(MAX_WAIT_MS))
    }
}

impl HostNetworkCore {
    pub fn new() -> io::Result<Self> {
        let mut entropy = [0; 32];
        getrandom::getrandom(&mut entropy).map_err(|error| io::Error::other(std::format!("no entropy: {error}")))?;
        let valid_during = SystemTime::UNIX_EPOCH..SystemTime::UNIX_EPOCH;
        Ok(HostNetworkCore {
            clock: HostClock {
                start: Instant::now(),
                cached_time: Time::new(0, None),
                cache_valid_during: valid_during,
            },
            #[cfg(feature = "rustls")]
            tls: None,
            entropy,
            last_error: None,
            peer_errors: Vec::new(),
            suspects: SuspectAddresses::default(),
            has_connector: true,
            allows_plaintext_secrets: false,
            reach: Reach::Anywhere,
            patience: ConnectPatience::default(),
            #[cfg(feature = "log")]
            recent_warnings: Vec::new(),
        })
    }

    /// Starts the deadline of an attempt to connect, which the client would end at the uptime `deadline_ms`.
    pub fn start_attempt(&mut self, deadline_ms: u64) -> ConnectDeadline {
        self.patience.start_attempt(self.clock.time_until(deadline_ms))
    }

    pub fn new_connection_health(&mut self, deadline: ConnectDeadline) -> ConnectionHealth {
        ConnectionHealth { address: None, started_at: self.clock.now().uptime_ms, deadline: Some(deadline) }
    }

    /// The uptime at which an attempt fails unless it makes progress.
    pub fn expiry_of(&mut self, deadline: &ConnectDeadline) -> u64 {
        self.clock.now().uptime_ms.saturating_add(millis(deadline.remaining()))
    }

    /// The TLS session for a new connection to `name`, if the network uses TLS.
    #[cfg_attr(not(feature = "rustls"), expect(unused_variables))]
    pub fn start_tls(&self, name: &str, deadline: &ConnectDeadline) -> io::Result<Option<TlsSession>> {
        #[cfg(feature = "rustls")]
        if let Some(tls) = &self.tls {
            return tls.start_handshake(name).map(|connection| Some(TlsSession::new(connection, deadline.clone())));
        }
        Ok(None)
    }

    pub fn entropy(&mut self) -> [u8; 32] {
        let entropy = self.entropy;
        // Prepare the bytes for the next client. `getrandom` worked in `new`. If it fails now, derive them from the current
        // bytes, so that they are still secret and different.
        if getrandom::getrandom(&mut self.entropy).is_err() {
            self.entropy = entropy.map(|byte| byte.wrapping_add(1));
        }
        entropy
    }

    /// Judges a connection that has ended. Its IP address is cleared if the connection was healthy, and otherwise becomes a
    /// suspect.
    pub fn on_connection_ended(&mut self, history: &ConnectionHealth, end: ConnectionEnd) {
        match (end, &history.deadline) {
            (ConnectionEnd::TimedOut, Some(deadline)) => deadline.on_timed_out(),
            // The application has cut the connection short, so only silence counts against its address.
            (ConnectionEnd::Disconnected, _) if history.has_received() => return,
            _ => {}
        }
        let Some(address) = history.address else { return };
        let was_healthy =
            history.has_received() && self.clock.now().uptime_ms >= history.started_at + MIN_HEALTHY_CONNECTION_MS;
        if was_healthy {
            self.suspects.remove(address);
        } else {
            self.suspects.insert(address);
        }
    }

    /// Stores an error in `last_error`, together with the peer's address, and converts it to a `NetworkError`. It also logs the
    /// details of errors that the `NetworkError` does not explain.
    pub fn record_error(&mut self, peer: &str, error: io::Error) -> NetworkError {
        let kind = error.kind();
        let class = classify_io_error(&error);
        let error = PeerError { peer: peer.into(), source: error.into() };
        // The client's own warning names only the `NetworkError`, which says little for these three variants.
        #[cfg(feature = "log")]
        if matches!(class, NetworkError::Resolve | NetworkError::Tls | NetworkError::Other) {
            let text = std::format!("{error}");
            let level = if self.admit_warning(&text) { log::Level::Warn } else { log::Level::Debug };
            write_log!(level, "{:?}", kafka_view::Str::from(text.as_str()));
        }
        self.peer_errors.retain(|earlier| earlier.peer != peer);
        if self.peer_errors.len() == MAX_PEER_ERRORS {
            self.peer_errors.remove(0);
        }
        self.peer_errors.push(error.clone());
        self.last_error = Some(io::Error::new(kind, error));
        class
    }

    /// Keeps the following connects on loopback if their login would reveal a password or token.
    pub fn limit_reach(&mut self, config: &Config<'_>) {
        self.reach = Reach::of(config, self.has_connector || self.allows_plaintext_secrets || self.has_tls());
    }

    pub fn diagnostics(&self) -> NetworkDiagnostics<'_> {
        NetworkDiagnostics {
            has_tls: self.has_tls(),
            has_connector: self.has_connector,
            peer_errors: &self.peer_errors,
        }
    }

    fn has_tls(&self) -> bool {
        #[cfg(feature = "rustls")]
        return self.tls.is_some();
        #[cfg(not(feature = "rustls"))]
        false
    }

    /// Returns whether to log this text as a warning, which is allowed once per `WARNING_INTERVAL_MS` for each text.
    #[cfg(feature = "log")]
    fn admit_warning(&mut self, text: &str) -> bool {
        let now = self.clock.now().uptime_ms;
        self.recent_warnings.retain(|(_, at)| now < at + crate::trace::WARNING_INTERVAL_MS);
        let is_new = self.recent_warnings.iter().all(|(known, _)| known != text);
        if is_new {
            self.recent_warnings.push((text.into(), now));
        }
        is_new
    }
}

/// What a host's network can add to the explanation of an error.
#[derive(Default)]
pub(crate) struct NetworkDiagnostics<'a> {
    pub has_tls: bool,
    pub has_connector: bool,
    peer_errors: &'a [PeerError],
}

impl NetworkDiagnostics<'_> {
    pub fn without_socket_errors(&self) -> NetworkDiagnostics<'static> {
        NetworkDiagnostics { has_tls: self.has_tls, has_connector: self.has_connector, peer_errors: &[] }
    }

    /// The latest error of a socket to `peer`, which is a host and a port, if that error was reported as `reported`.
    pub fn socket_error(&self, peer: &str, reported: NetworkError) -> Option<Arc<io::Error>> {
        let error = self.peer_errors.iter().find(|error| error.peer == peer)?;
        (classify_io_error(&error.source) == reported).then(|| Arc::clone(&error.source))
    }

    /// Whether a socket's error is a failure of TLS, whose message already has the cause and the remedy.
    pub fn is_tls_failure(error: &io::Error) -> bool {
        #[cfg(feature = "rustls")]
        if super::tls::is_handshake_error(error) {
            return true;
        }
        classify_io_error(error) == NetworkError::Tls
    }
}

fn classify_io_error(error: &io::Error) -> NetworkError {
    match error.kind() {
        _ if is_beyond_reach(error) => NetworkError::PlaintextLogin,
        ErrorKind::NotFound => NetworkError::Resolve,
        ErrorKind::ConnectionRefused => NetworkError::Refused,
        ErrorKind::UnexpectedEof
        | ErrorKind::ConnectionReset
        | ErrorKind::ConnectionAborted
        | ErrorKind::BrokenPipe => NetworkError::Closed,
        ErrorKind::TimedOut => NetworkError::TimedOut,
        ErrorKind::InvalidData => NetworkError::Tls,
        _ => NetworkError::Other,
    }
}

/// The error of a socket, with the address that it was for.
#[derive(Clone, Debug)]
struct PeerError {
    peer: String,
    source: Arc<io::Error>,
}

impl fmt::Display for PeerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.peer, self.source)
    }
}

impl core::error::Error for PeerError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        Some(&*self.source)
    }
}

/// Wraps a DNS error, which has no kind of its own, so that it is classified as [`NetworkError::Resolve`].
pub(super) fn tag_as_resolve_error(error: io::Error) -> io::Error {
    io::Error::new(ErrorKind::NotFound, error)
}

/// Turns a read or write of 0 bytes into an error.
pub(super) fn zero_len_as_eof(len: usize) -> io::Result<usize> {
    if len == 0 { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(len) }
}

pub(super) fn io_slices<'a>(pieces: &[&'a [u8]]) -> heapless::Vec<IoSlice<'a>, MAX_WRITE_SLICES> {
    pieces.iter().take(MAX_WRITE_SLICES).map(|piece| IoSlice::new(piece)).collect()
}

/// Stores a socket's state in a table that grows on demand.
pub(super) fn insert_socket<T>(sockets: &mut Vec<Option<T>>, socket: usize, state: T) {
    sockets.resize_with(sockets.len().max(socket + 1), || None);
    if let Some(place) = sockets.get_mut(socket) {
        *place = Some(state);
    }
}

#[cfg(all(test, feature = "log"))]
mod tests {
    use super::*;

    #[test]
    fn the_details_of_a_failure_are_a_warning_only_once() {
        let mut host = HostNetworkCore::new().unwrap();
        assert_eq!(["a", "b", "a", "b"].map(|text| host.admit_warning(text)), [true, true, false, false]);
    }
}
