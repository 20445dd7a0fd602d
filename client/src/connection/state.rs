//! What a connection holds, and how it opens and closes.

use super::incoming::Incoming;
use super::outgoing::Outgoing;
use super::versions::Versions;
use crate::bytes::take;
use crate::config::Config;
use crate::error::Error;
use crate::sasl::Exchange;
use crate::time::NEVER;
use core::fmt;
use core::ops::RangeInclusive;
use kafka_view::ApiKey;

/// A broker recognizes the last five batches of a producer.
pub(crate) const MAX_IN_FLIGHT: usize = 5;

/// A sans-IO connection to one broker, for any request that gets a response.
///
/// It negotiates versions, logs in and re-authenticates (KIP-368), matches responses to up to five requests, and closes
/// after a timeout or when idle. Drive it as a [`Machine`](crate::Machine).
///
/// When it has become [ready](Self::is_ready), no request is in flight. A proxy can then drop it and keep the socket.
#[repr(C)] // Small offsets for the busiest fields make Thumb code shorter.
pub struct Connection<'m> {
    pub(crate) config: &'m Config<'m>,
    pub(crate) phase: Phase,
    /// The number of requests in flight.
    pub(super) in_flight: u8,
    /// The correlation ID of the oldest. IDs continue across reconnections, so that a lost request stays lost.
    pub(super) oldest_id: i32,
    generation: u32,
    /// Whether bytes have moved since the timers were last checked.
    pub(super) has_progressed: bool,
    /// Whether a request has ended since then, so that other work may be possible.
    pub(super) has_changed: bool,
    /// Whether the timeout has been extended since the last progress.
    pub(super) had_grace: bool,
    /// Whether the broker has answered a request after the login.
    pub(crate) has_answered: bool,
    pub(super) error: Option<Error>,
    pub(crate) outgoing: Outgoing<'m>,
    pub(super) incoming: Incoming<'m>,
    pub(super) now: u64,
    pub(super) timeout_at: u64,
    pub(super) idle_at: u64,
    pub(super) throttled_until: u64,
    /// The earliest time for a request after the latest long poll, if that has no records.
    pub(super) next_poll_at: u64,
    pub(super) login_started_at: u64,
    pub(super) reauthenticate_at: u64,
    /// A ring, indexed by correlation ID.
    pub(super) sent: [Sent; MAX_IN_FLIGHT.next_power_of_two()],
    pub(super) exchange: Exchange,
    pub(super) versions: Versions,
}

#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) enum Phase {
    Closed,
    /// The caller has to close the socket.
    Closing,
    /// The caller has to connect the socket.
    Connecting,
    Negotiating,
    Handshaking,
    Authenticating,
    Ready,
}

/// A request in flight.
#[derive(Clone, Copy)]
pub(super) struct Sent {
    pub api: ApiKey,
    pub version: i16,
    pub wait_ms: u32,
    /// Whether the rest of its response is to be skipped.
    pub is_finished: bool,
}

impl Sent {
    const NONE: Self = Sent { api: ApiKey(0), version: 0, wait_ms: 0, is_finished: false };
}

impl<'m> Connection<'m> {
    /// Starts a connection to the first address of `config.bootstrap`.
    ///
    /// Requests take [`Config::request_buffer_len`] bytes of `memory`, and the rest is the window for responses.
    /// `entropy` must be unpredictable, because SCRAM derives its nonces from it.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new(config: &'m Config<'m>, memory: &'m mut [u8], entropy: [u8; 32]) -> Result<Self, Error> {
        config.check(1, memory.len())?;
        let mut connection = Self::unused();
        connection.set_up(config, memory, entropy.first_chunk().copied().unwrap_or_default());
        connection.open();
        Ok(connection)
    }

    /// A closed connection without memory.
    pub(crate) fn unused() -> Self {
        Connection {
            config: const { &Config::new("") },
            phase: Phase::Closed,
            outgoing: Outgoing::new(&mut []),
            incoming: Incoming::new(&mut []),
            in_flight: 0,
            oldest_id: 0,
            generation: 0,
            error: None,
            has_progressed: false,
            has_changed: false,
            had_grace: false,
            has_answered: false,
            now: 0,
            timeout_at: 0,
            idle_at: 0,
            throttled_until: 0,
            next_poll_at: 0,
            login_started_at: 0,
            reauthenticate_at: 0,
            sent: [Sent::NONE; MAX_IN_FLIGHT.next_power_of_two()],
            exchange: Exchange::new([0; 16]),
            versions: Versions::UNKNOWN,
        }
    }

    pub(crate) fn set_up(&mut self, config: &'m Config<'m>, mut memory: &'m mut [u8], seed: [u8; 16]) {
        self.config = config;
        self.outgoing = Outgoing::new(take(&mut memory, config.request_buffer_len));
        self.incoming = Incoming::new(memory);
        self.exchange = Exchange::new(seed);
    }

    /// Connects again, if the connection [is closed](Self::is_closed).
    pub fn open(&mut self) {
        if self.is_closed() {
            self.phase = Phase::Connecting;
            self.generation = self.generation.wrapping_add(1);
            self.incoming.clear();
            self.versions = Versions::UNKNOWN;
            (self.error, self.has_answered, self.has_progressed) = (None, false, true);
            (self.throttled_until, self.reauthenticate_at) = (0, NEVER);
            self.restart_timeout();
        }
    }

    /// Asks the caller to close the socket. Requests in flight are lost.
    #[inline(never)]
    pub fn close(&mut self) {
        if self.is_open() {
            (self.phase, self.oldest_id, self.in_flight) = (Phase::Closing, self.next_id(), 0);
            self.outgoing.start(0, false);
            self.has_changed = true;
        }
    }

    #[inline(never)]
    pub(crate) fn fail(&mut self, error: Error) {
        if self.is_open() {
            self.error = Some(error);
            self.close();
        }
    }

    /// Whether the socket has been closed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.phase == Phase::Closed
    }

    pub(crate) fn is_open(&self) -> bool {
        self.phase >= Phase::Connecting
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.phase == Phase::Ready && self.in_flight == 0
    }

    /// Whether [`send`](Self::send) accepts a request.
    #[must_use]
    #[inline(never)]
    pub fn is_ready(&self) -> bool {
        self.phase == Phase::Ready
            && self.in_flight() < MAX_IN_FLIGHT
            && self.outgoing.is_empty()
            && (self.throttled_until..self.reauthenticate_at.min(self.idle_at)).contains(&self.now)
    }

    /// Why the connection failed. Closing an idle connection is no failure.
    #[must_use]
    pub fn error(&self) -> Option<Error> {
        self.error
    }

    pub(crate) fn take_error(&mut self) -> Option<Error> {
        self.error.take()
    }

    /// A number that changes each time the connection opens.
    pub(crate) fn generation(&self) -> u32 {
        self.generation
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight.into()
    }

    /// The broker's versions of an API, for [`kafka_view::Request::best_version`]. The range is empty if it has none.
    #[must_use]
    pub fn versions(&self, api: ApiKey) -> RangeInclusive<i16> {
        self.versions.get(api)
    }

    /// The highest of `ours` that the broker supports.
    #[inline(never)]
    pub(crate) fn version(&self, api: ApiKey, ours: RangeInclusive<i16>) -> Result<i16, Error> {
        let theirs = self.versions(api);
        let version = *ours.end().min(theirs.end());
        if version >= *ours.start().max(theirs.start()) { Ok(version) } else { Err(Error::Unsupported(api)) }
    }

    pub(super) fn next_id(&self) -> i32 {
        self.oldest_id.wrapping_add(self.in_flight.into())
    }

    pub(super) fn oldest(&self) -> &Sent {
        self.sent.get(ring_index(self.oldest_id)).unwrap_or(&Sent::NONE)
    }
}

// The buffers may hold credentials.
impl fmt::Debug for Connection<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Connection({:?}, {} in flight)", self.phase, self.in_flight)
    }
}

pub(super) fn ring_index(id: i32) -> usize {
    id as usize % MAX_IN_FLIGHT.next_power_of_two()
}
