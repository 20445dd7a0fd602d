//! A connection's requests in flight, and its timers.

use super::incoming::Incoming;
use super::outgoing::{Outgoing, Splice, encode_error};
use super::versions::Versions;
use crate::bytes::take;
use crate::config::Config;
use crate::error::{Error, NetworkError, ProtocolError};
use crate::sasl::Exchange;
use crate::time::{LATE_MS, NEVER};
use core::fmt;
use core::ops::RangeInclusive;
use kafka_view::{ApiKey, Decode, EncodeError, Request, Window, frame};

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
    in_flight: u8,
    /// The correlation ID of the oldest. IDs continue across reconnections, so that a lost request stays lost.
    oldest_id: i32,
    generation: u32,
    /// Whether bytes have moved since the timers were last checked.
    has_progressed: bool,
    /// Whether a request has ended since then, so that other work may be possible.
    has_changed: bool,
    /// Whether the timeout has been extended since the last progress.
    had_grace: bool,
    /// Whether the broker has answered a request after the login.
    pub(crate) has_answered: bool,
    error: Option<Error>,
    pub(crate) outgoing: Outgoing<'m>,
    pub(super) incoming: Incoming<'m>,
    pub(super) now: u64,
    timeout_at: u64,
    pub(super) idle_at: u64,
    throttled_until: u64,
    pub(super) login_started_at: u64,
    pub(super) reauthenticate_at: u64,
    /// A ring, indexed by correlation ID.
    sent: [Sent; MAX_IN_FLIGHT.next_power_of_two()],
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
    wait_ms: u32,
    /// Whether the rest of its response is to be skipped.
    is_finished: bool,
}

impl Sent {
    const NONE: Self = Sent { api: ApiKey(0), version: 0, wait_ms: 0, is_finished: false };
}

/// What has become of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Status {
    /// Its response has not started, or an earlier one has to be finished first.
    Pending,
    /// The body of its response is next in the window.
    Arriving {
        /// The version of the request.
        version: i16,
        /// The length of the whole body.
        len: usize,
    },
    /// It is no longer in flight. If the connection failed, the broker may still have executed it.
    Lost,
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

    /// The broker's versions of an API, for [`Request::best_version`]. The range is empty if it has none.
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

    /// Encodes a request, and returns its correlation ID. `wait_ms` extends the timeout, for a long poll.
    ///
    /// # Errors
    ///
    /// The request cannot be encoded, the connection is closed, or it is not ready yet ([`Error::Full`]).
    pub fn send<R: Request>(&mut self, request: &R, version: i16, wait_ms: u32) -> Result<i32, Error> {
        self.check_ready()?;
        let encoded = self.encode(request, version);
        self.enqueue(R::API_KEY, version, wait_ms, &encoded)
    }

    /// Sends a request without copying its records. `splices` has their places, and gets the distances between them.
    pub(crate) fn send_spliced<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        splices: &mut [Splice],
    ) -> Result<i32, Error> {
        self.check_ready()?;
        let client_id = Some(self.config.client_id.into());
        let pieces = frame::request_pieces(request, version, self.next_id(), client_id, self.outgoing.buffer);
        let encoded = pieces.map(|mut pieces| {
            let len = pieces.left();
            for splice in splices {
                splice.after = pieces.first().len();
                pieces.advance(splice.after + splice.len);
            }
            len
        });
        let id = self.enqueue(R::API_KEY, version, 0, &encoded)?;
        self.outgoing.start(encoded.unwrap_or(0), true);
        Ok(id)
    }

    #[inline(never)]
    fn check_ready(&self) -> Result<(), Error> {
        match self.is_ready() {
            true => Ok(()),
            false if self.is_open() => Err(Error::Full),
            false => Err(self.error.unwrap_or(NetworkError::Closed.into())),
        }
    }

    pub(super) fn encode(&mut self, request: &impl Request, version: i16) -> Result<usize, EncodeError> {
        frame::encode_request(
            request,
            version,
            self.next_id(),
            Some(self.config.client_id.into()),
            self.outgoing.buffer,
        )
    }

    /// Puts the encoded request in flight.
    #[inline(never)]
    pub(super) fn enqueue(
        &mut self,
        api: ApiKey,
        version: i16,
        wait_ms: u32,
        encoded: &Result<usize, EncodeError>,
    ) -> Result<i32, Error> {
        self.outgoing.start(*encoded.as_ref().map_err(|error| encode_error(api, error))?, false);
        let id = self.next_id();
        if let Some(sent) = self.sent.get_mut(ring_index(id)) {
            *sent = Sent { api, version, wait_ms, is_finished: false };
        }
        self.in_flight += 1;
        if self.in_flight == 1 {
            self.restart_timeout();
        }
        if self.phase == Phase::Ready {
            self.idle_at = self.now + u64::from(wait_ms.saturating_add(self.config.max_idle_ms));
        }
        Ok(id)
    }

    fn next_id(&self) -> i32 {
        self.oldest_id.wrapping_add(self.in_flight.into())
    }

    pub(super) fn oldest(&self) -> &Sent {
        self.sent.get(ring_index(self.oldest_id)).unwrap_or(&Sent::NONE)
    }

    /// The correlation ID of the oldest request in flight, if it is of this API.
    pub(crate) fn oldest_of(&self, api: ApiKey) -> Option<i32> {
        (self.in_flight > 0 && self.oldest().api == api).then_some(self.oldest_id)
    }

    /// What has become of the request with a correlation ID.
    #[must_use]
    #[inline(never)]
    pub fn status(&self, id: i32) -> Status {
        match self.incoming.body_len {
            _ if id.wrapping_sub(self.oldest_id) as usize >= self.in_flight() => Status::Lost,
            Some(len) if id == self.oldest_id && !self.oldest().is_finished => {
                Status::Arriving { version: self.oldest().version, len }
            }
            _ => Status::Pending,
        }
    }

    /// Whether [`response`](Self::response) has a result.
    pub(crate) fn has_result(&self, id: i32) -> bool {
        !matches!(self.body(id), Ok(None))
    }

    #[inline(never)]
    pub(super) fn body(&self, id: i32) -> Result<Option<&[u8]>, Error> {
        match self.status(id) {
            Status::Pending => Ok(None),
            Status::Arriving { .. } => self.incoming.body(),
            Status::Lost => Err(self.error.unwrap_or(NetworkError::Closed.into())),
        }
    }

    /// Decodes the response to a request of type `R` once all of it has arrived. Call [`finish`](Self::finish) afterward.
    ///
    /// # Errors
    ///
    /// The request is lost, or the response is malformed or larger than the [window](Self::window).
    pub fn response<R: Request>(&self, id: i32) -> Result<Option<R::Response<'_>>, Error> {
        self.body(id)?.map(|body| decode::<R>(body, self.oldest().version)).transpose()
    }

    /// The received bytes, for reading an [arriving](Status::Arriving) response of any size with `ChunkedEvents`.
    /// No timeout runs while the window is full.
    pub fn window(&mut self) -> &mut Window<'m> {
        &mut self.incoming.window
    }

    /// Ends a request. What is unread of its response is skipped, whenever it arrives.
    #[inline(never)]
    pub fn finish(&mut self, id: i32) {
        if self.status(id) != Status::Lost {
            if let Some(sent) = self.sent.get_mut(ring_index(id)) {
                sent.is_finished = true;
            }
            self.find_response();
        }
    }

    /// Ends the oldest request.
    pub(crate) fn finish_response(&mut self) {
        self.finish(self.oldest_id);
    }

    /// Holds back requests for the `throttle_time_ms` of a response (KIP-219).
    #[inline(never)]
    pub fn throttle(&mut self, throttle_time_ms: i32) {
        if let Ok(pause @ 1..) = u32::try_from(throttle_time_ms) {
            self.throttled_until = self.now + u64::from(pause.min(self.config.max_idle_ms));
            self.restart_timeout();
        }
    }

    pub(crate) fn written(&mut self, len: usize) {
        self.outgoing.advance(len);
        // A dead connection accepts bytes too, so later requests must not extend the timeout of the oldest.
        self.has_progressed |= len > 0 && self.in_flight == 1;
    }

    pub(crate) fn received(&mut self, len: usize) {
        self.incoming.filled(len);
        self.has_progressed |= len > 0;
    }

    /// Skips finished responses, and starts the next.
    pub(super) fn find_response(&mut self) {
        if let Err(error) = self.try_find_response() {
            self.fail(error);
        }
    }

    fn try_find_response(&mut self) -> Result<(), Error> {
        while self.in_flight > 0 {
            let Sent { api, version, is_finished, .. } = *self.oldest();
            if self.incoming.body_len.is_none() {
                match (self.phase, self.incoming.window.unread()) {
                    (Phase::Negotiating, [0x15, ..]) => return Err(ProtocolError::Tls.into()),
                    (Phase::Negotiating, [1..=u8::MAX, ..]) => return Err(ProtocolError::NotKafka.into()),
                    // A premature response must not free records that are still being written.
                    _ if self.in_flight == 1 && !self.outgoing.is_empty() => return Ok(()),
                    _ => self.incoming.start(api, version, self.oldest_id)?,
                }
            }
            if !(is_finished && self.incoming.body_len.is_some() && self.incoming.skip()) {
                return Ok(());
            }
            self.incoming.body_len = None;
            (self.oldest_id, self.in_flight) = (self.oldest_id.wrapping_add(1), self.in_flight - 1);
            self.has_answered |= self.phase == Phase::Ready;
            self.has_changed = true;
            self.restart_timeout();
        }
        if self.incoming.available() > 0 { Err(ProtocolError::Correlation.into()) } else { Ok(()) }
    }

    #[inline(never)]
    fn restart_timeout(&mut self) {
        let timeout = match self.phase {
            Phase::Connecting | Phase::Negotiating => self.config.connect_timeout_ms,
            _ => self.config.request_timeout_ms.saturating_add(self.oldest().wait_ms),
        };
        self.timeout_at = self.now.max(self.throttled_until) + u64::from(timeout);
        self.had_grace = false;
    }

    pub(super) fn check_timers(&mut self) {
        if core::mem::take(&mut self.has_progressed) || self.incoming.awaits_reader() {
            self.restart_timeout();
        }
        if self.is_idle() {
            if self.now >= self.idle_at {
                self.close();
            }
        } else if self.now > self.timeout_at + LATE_MS && !self.had_grace {
            // The response may be waiting in a network stack that has not run either.
            (self.timeout_at, self.had_grace) = (self.now + LATE_MS, true);
        } else if self.now >= self.timeout_at {
            self.fail(Error::TimedOut);
        }
        self.has_changed = false;
    }

    /// When the connection fails unless bytes move.
    pub(crate) fn timeout_at(&self) -> u64 {
        self.timeout_at
    }

    /// When the connection next has something to do.
    pub(crate) fn deadline(&self) -> u64 {
        let deadline = match self.phase {
            _ if self.has_changed => return self.now,
            Phase::Closed | Phase::Closing => return NEVER,
            _ if self.is_idle() => self.idle_at.min(self.reauthenticate_at),
            _ => self.timeout_at,
        };
        if self.throttled_until > self.now { deadline.min(self.throttled_until) } else { deadline }
    }
}

// The buffers may hold credentials.
impl fmt::Debug for Connection<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Connection({:?}, {} in flight)", self.phase, self.in_flight)
    }
}

fn ring_index(id: i32) -> usize {
    id as usize % MAX_IN_FLIGHT.next_power_of_two()
}

pub(super) fn decode<R: Request>(body: &[u8], version: i16) -> Result<R::Response<'_>, Error> {
    let decoded = R::Response::decode_prefix(body, version);
    decoded.map(|(response, _)| response).map_err(|_| ProtocolError::Malformed(R::API_KEY).into())
}
