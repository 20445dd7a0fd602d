//! What the networks of hosts share: clocks, entropy, TLS, errors, and the order of addresses.

use super::driver::MAX_PIECES;
#[cfg(feature = "rustls")]
pub(super) use super::tls_session::Session;
use crate::error::NetworkError;
use crate::time::Time;
use core::fmt;
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::string::String;
use std::time::{Duration, Instant, SystemTime};
use std::vec::Vec;

/// The longest single wait. It keeps distant deadlines within the range of timers.
const MAX_WAIT_MS: u64 = 3_600_000;

/// A connection that ends sooner may have led to a broken or a wrong broker.
const PROVEN_MS: u64 = 60_000;

/// The networks of hosts have as many sockets as any client uses.
pub(super) const SOCKETS: usize = u16::MAX as usize;

const MAX_SUSPECTS: usize = 64;

pub(super) struct Host {
    pub clock: HostClock,
    #[cfg(feature = "rustls")]
    pub tls: Option<super::tls::Tls>,
    entropy: [u8; 32],
    pub last_error: Option<io::Error>,
    pub suspects: Suspects,
    /// The recent warnings, with their uptimes.
    #[cfg(feature = "log")]
    warnings: Vec<(String, u64)>,
}

/// The clocks of a network. A clone has the same uptime.
#[derive(Clone)]
pub(crate) struct HostClock {
    start: Instant,
    latest: Time,
    /// The millisecond of the wall clock in which `latest` was read.
    valid: core::ops::Range<SystemTime>,
}

/// Without rustls, no connection has a TLS session.
#[cfg(not(feature = "rustls"))]
pub(super) enum Session {}

#[cfg(not(feature = "rustls"))]
impl Session {
    pub fn read(&mut self, _: &mut impl io::Read, _: &mut [u8]) -> io::Result<usize> {
        match *self {}
    }

    pub fn write(&mut self, _: &mut impl io::Write, _: &[IoSlice<'_>]) -> io::Result<usize> {
        match *self {}
    }
}

/// The IP addresses whose connections failed early, oldest first.
///
/// An address can accept connections and still be useless, so trying the others only after a refusal is not enough.
#[derive(Clone, Default)]
pub(super) struct Suspects(Vec<SocketAddr>);

/// How a connection has fared.
#[derive(Default)]
pub(super) struct Trial {
    /// Its IP address, once it is connected.
    pub address: Option<SocketAddr>,
    pub started_at: u64,
    pub has_received: bool,
}

impl Suspects {
    /// The order in which to try a host's addresses: the resolver's, but with the suspects last.
    pub fn sort(&self, addresses: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
        let mut addresses = Vec::from_iter(addresses);
        addresses.sort_by_key(|address| self.0.iter().position(|suspect| suspect == address));
        addresses
    }
}

impl HostClock {
    /// Reads the wall clock, and the monotonic one only once per millisecond.
    pub fn now(&mut self) -> Time {
        let wall = SystemTime::now();
        if !self.valid.contains(&wall) {
            self.read_clocks(wall);
        }
        self.latest
    }

    fn read_clocks(&mut self, wall: SystemTime) {
        let unix = wall.duration_since(SystemTime::UNIX_EPOCH).ok();
        let rest = 1_000_000 - unix.map_or(0, |unix| unix.subsec_nanos() % 1_000_000);
        self.valid = wall..wall.checked_add(Duration::from_nanos(rest.into())).unwrap_or(wall);
        let uptime_ms = self.start.elapsed().as_millis().try_into().unwrap_or(u64::MAX);
        self.latest = Time::new(uptime_ms, unix.and_then(|unix| unix.as_millis().try_into().ok()));
    }

    /// How long to wait for a deadline.
    pub fn time_until(&mut self, deadline_ms: u64) -> Duration {
        self.read_clocks(SystemTime::now());
        self.valid.end = self.valid.start; // the wait has to show, even if the wall clock is stopped
        Duration::from_millis(deadline_ms.saturating_sub(self.latest.uptime_ms).min(MAX_WAIT_MS))
    }
}

impl Host {
    pub fn new() -> io::Result<Self> {
        let mut entropy = [0; 32];
        getrandom::getrandom(&mut entropy).map_err(|error| io::Error::other(std::format!("no entropy: {error}")))?;
        let valid = SystemTime::UNIX_EPOCH..SystemTime::UNIX_EPOCH;
        Ok(Host {
            clock: HostClock { start: Instant::now(), latest: Time::new(0, None), valid },
            #[cfg(feature = "rustls")]
            tls: None,
            entropy,
            last_error: None,
            suspects: Suspects::default(),
            #[cfg(feature = "log")]
            warnings: Vec::new(),
        })
    }

    /// The TLS session for a new connection to `name`, if the network uses TLS.
    #[cfg_attr(not(feature = "rustls"), expect(unused_variables))]
    pub fn session(&self, name: &str) -> io::Result<Option<Session>> {
        #[cfg(feature = "rustls")]
        if let Some(tls) = &self.tls {
            return tls.connect(name).map(|connection| Some(Session::new(connection)));
        }
        Ok(None)
    }

    pub fn entropy(&mut self) -> [u8; 32] {
        let entropy = self.entropy;
        // The source worked in `new`. Should it fail later, the next client still gets other secret bytes.
        if getrandom::getrandom(&mut self.entropy).is_err() {
            self.entropy = entropy.map(|byte| byte.wrapping_add(1));
        }
        entropy
    }

    /// Judges the address of a connection that has ended.
    pub fn closed(&mut self, trial: &Trial) {
        let Some(address) = trial.address else { return };
        let is_proven = trial.has_received && self.clock.now().uptime_ms >= trial.started_at + PROVEN_MS;
        let suspects = &mut self.suspects.0;
        suspects.retain(|suspect| *suspect != address);
        suspects.extend((!is_proven).then_some(address));
        suspects.drain(..suspects.len().saturating_sub(MAX_SUSPECTS));
    }

    /// Classifies an error, and keeps it with the peer's address.
    pub fn failure(&mut self, peer: &str, error: io::Error) -> NetworkError {
        let (kind, error) = (error.kind(), PeerError { peer: peer.into(), source: error });
        // The client's own warning has only the kind.
        #[cfg(feature = "log")]
        if matches!(classify(kind), NetworkError::Resolve | NetworkError::Tls | NetworkError::Other) {
            let text = std::format!("{error}");
            let level = if self.take_warning(&text) { log::Level::Warn } else { log::Level::Debug };
            log::log!(level, "{:?}", kafka_view::Str::from(text.as_str()));
        }
        self.last_error = Some(io::Error::new(kind, error));
        classify(kind)
    }

    /// Returns whether to warn with this text. The same warning then pauses.
    #[cfg(feature = "log")]
    fn take_warning(&mut self, text: &str) -> bool {
        let now = self.clock.now().uptime_ms;
        self.warnings.retain(|(_, at)| now < at + crate::trace::QUIET_MS);
        let is_news = self.warnings.iter().all(|(known, _)| known != text);
        if is_news {
            self.warnings.push((text.into(), now));
        }
        is_news
    }
}

fn classify(kind: ErrorKind) -> NetworkError {
    match kind {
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
#[derive(Debug)]
struct PeerError {
    peer: String,
    source: io::Error,
}

impl fmt::Display for PeerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.peer, self.source)
    }
}

impl core::error::Error for PeerError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        Some(&self.source)
    }
}

/// Marks an error of the resolver, which has no kind of its own.
pub(super) fn unresolved(error: io::Error) -> io::Error {
    io::Error::new(ErrorKind::NotFound, error)
}

/// Turns a read or write of 0 bytes into an error.
pub(super) fn nonzero(len: usize) -> io::Result<usize> {
    if len == 0 { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(len) }
}

pub(super) fn io_slices<'a>(pieces: &[&'a [u8]]) -> heapless::Vec<IoSlice<'a>, MAX_PIECES> {
    pieces.iter().take(MAX_PIECES).map(|piece| IoSlice::new(piece)).collect()
}

/// Stores a socket's state in a table that grows on demand.
pub(super) fn put<T>(sockets: &mut Vec<Option<T>>, socket: usize, state: T) {
    sockets.resize_with(sockets.len().max(socket + 1), || None);
    if let Some(place) = sockets.get_mut(socket) {
        *place = Some(state);
    }
}

#[cfg(all(test, feature = "log"))]
mod tests {
    use super::*;

    #[test]
    fn the_details_of_a_failure_are_news_once() {
        let mut host = Host::new().unwrap();
        assert_eq!(["a", "b", "a", "b"].map(|text| host.take_warning(text)), [true, true, false, false]);
    }
}
