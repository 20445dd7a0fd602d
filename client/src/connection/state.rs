//! The public [`Connection`], which drives the login and forwards everything else to its request pipeline.

use super::login::Login;
use super::login_failure::LoginFailure;
use super::outgoing::{RecordsSplice, SplicedRecords};
use super::pipeline::{ConnectionPhase, RequestPipeline, Status, decode_response};
use super::round_trip::RoundTripEstimator;
use crate::config::Config;
use crate::error::{Error, Invalid};
use crate::time::NEVER;
use core::fmt;
use core::ops::RangeInclusive;
use kafka_view::schema::{Event, Value, Walk};
use kafka_view::{ApiKey, Decode, Request, VersionError, Window};

/// A sans-IO connection to one broker, for any request that gets a response.
///
/// It negotiates versions, logs in and re-authenticates (KIP-368), matches responses to up to five requests, and closes
/// after a timeout or when idle. Drive it as a [`Machine`](crate::Machine).
///
/// At the moment when it becomes [ready](Self::is_ready), no request is in flight. A proxy can then drop the `Connection` and
/// keep the logged-in socket.
pub struct Connection<'m> {
    pipeline: RequestPipeline<'m>,
    login: Login,
    /// The number of times that the connection has been opened. It wraps.
    generation: u32,
    /// Whether the latest long poll has come back without records.
    was_long_poll_empty: bool,
}

impl<'m> Connection<'m> {
    /// Starts a connection to the first address of `config.bootstrap`.
    ///
    /// Requests use [`Config::request_buffer_len`] bytes of `memory`, and the rest is the window for responses.
    /// `entropy` must be unpredictable, because SCRAM derives its nonces from it.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new(config: &'m Config<'m>, memory: &'m mut [u8], entropy: [u8; 32]) -> Result<Self, Error> {
        config.validate_and_count_servers(1, memory.len())?;
        let mut connection = Self::unused();
        connection.set_up(config, memory, entropy.first_chunk().copied().unwrap_or_default());
        connection.open();
        Ok(connection)
    }

    /// Connects again, if the connection [is closed](Self::is_closed).
    pub fn open(&mut self) {
        if self.is_closed() {
            self.login.restart();
            self.start_connecting();
        }
    }

    /// Makes a new connection renew the login of a socket that a proxy has taken over. Call it before any I/O.
    ///
    /// The connection skips ApiVersions, because a broker refuses that request once the login has expired. It therefore does
    /// not learn the broker's versions, and is of no use for other requests.
    ///
    /// Except on a microcontroller, it drops the responses that come before its own first one. Some brokers answer a Produce
    /// request with `acks=0`, and the proxy cannot know whether such an answer is on its way.
    pub fn resume(&mut self) {
        if self.phase() == ConnectionPhase::Connecting && self.config().sasl.is_some() {
            self.login.skip_api_versions();
            self.pipeline.disable_login_hints();
            self.pipeline.expect_foreign_responses();
        }
    }

    /// Asks the caller to close the socket. Requests in flight are lost.
    pub fn close(&mut self) {
        self.pipeline.close();
    }

    /// Whether the socket has been closed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.phase() == ConnectionPhase::Closed
    }

    /// Whether [`send`](Self::send) accepts a request.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.pipeline.is_ready()
    }

    /// Why the connection failed. It closes without an error when it is idle, or when its re-authentication fails.
    #[must_use]
    pub fn error(&self) -> Option<Error> {
        self.pipeline.error()
    }

    /// The details of a failed login: the broker's reason, the SASL mechanisms that it offers, or a hint that it expects TLS or
    /// SASL.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.login.failure(&self.pipeline)
    }

    /// The uptime at which the login has to be renewed, if the broker limits its lifetime.
    #[must_use]
    pub fn reauthenticate_at(&self) -> Option<u64> {
        Some(self.pipeline.timers.reauthenticate_at()).filter(|at| *at != NEVER)
    }

    /// The broker's versions of an API, for [`kafka_view::Request::best_version`]. The range is empty if it has none.
    #[must_use]
    pub fn versions(&self, api: ApiKey) -> RangeInclusive<i16> {
        self.login.versions().get(api)
    }

    /// Encodes a request, and returns its correlation ID. `wait_ms` extends the timeout, for a long poll.
    ///
    /// # Errors
    ///
    /// The request cannot be encoded, the connection is closed, or it is not ready yet ([`Error::Full`]).
    pub fn send<R: Request>(&mut self, request: &R, version: i16, wait_ms: u32) -> Result<i32, Error> {
        self.check_ready()?;
        let encoded = self.pipeline.encode(request, version);
        self.pipeline.enqueue(R::API_KEY, version, wait_ms, &encoded)
    }

    /// What has become of the request with a correlation ID.
    #[must_use]
    pub fn status(&self, id: i32) -> Status {
        self.pipeline.status(id)
    }

    /// Decodes the response to a request of type `R` once all of it has arrived. Call [`finish`](Self::finish) afterward.
    ///
    /// # Errors
    ///
    /// The request is lost, or the response is malformed or larger than the [window](Self::window).
    pub fn response<R: Request>(&self, id: i32) -> Result<Option<R::Response<'_>>, Error> {
        let Some(body) = self.pipeline.complete_response_body(id)? else { return Ok(None) };
        let version = self.pipeline.in_flight().oldest().version;
        decode_response::<R>(body, version).map(Some)
    }

    /// The received bytes, for reading an [arriving](Status::Arriving) response of any size with `ChunkedEvents`.
    /// Call its `allow_trailing_bytes`, because some brokers send them. No timeout runs while the window is full.
    pub fn window(&mut self) -> &mut Window<'m> {
        self.pipeline.incoming.window()
    }

    /// Ends a request. The unread part of its response is skipped whenever it arrives.
    pub fn finish(&mut self, id: i32) {
        self.pipeline.finish(id);
    }

    /// Holds back requests for the `throttle_time_ms` of a response (KIP-219).
    pub fn throttle(&mut self, throttle_time_ms: i32) {
        self.pipeline.throttle(throttle_time_ms);
    }
}

/// For the clients that own connections.
impl<'m> Connection<'m> {
    /// A closed connection without memory.
    pub(crate) fn unused() -> Self {
        Connection {
            pipeline: RequestPipeline::unused(),
            login: Login::new(),
            generation: 0,
            was_long_poll_empty: false,
        }
    }

    /// Gives an unused connection its settings, its buffers, and the seed for its SCRAM nonces.
    pub(crate) fn set_up(&mut self, config: &'m Config<'m>, memory: &'m mut [u8], seed: [u8; 16]) {
        self.pipeline.set_up(config, memory);
        self.login.set_nonce_seed(seed);
    }

    /// Connects a closed connection to the same broker again, and skips ApiVersions. The previous login must have completed.
    ///
    /// A broker closes the connection at a request whose version it no longer supports, so [`open`](Self::open) has to follow any
    /// failure.
    pub(crate) fn open_with_known_versions(&mut self) {
        self.start_connecting();
        self.pipeline.on_api_versions_skipped();
    }

    fn start_connecting(&mut self) {
        self.generation = self.generation.wrapping_add(1);
        self.was_long_poll_empty = false;
        self.pipeline.open();
    }

    /// Moves on to the next response, continues the login or a re-authentication, and checks the timers.
    pub(crate) fn advance_login_and_timers(&mut self, now: u64) {
        self.pipeline.timers.set_now(now);
        self.pipeline.advance_to_next_response();
        match self.login.advance(&mut self.pipeline) {
            Ok(()) => {}
            // A failed re-authentication is not reported as an error, because a new connection may succeed: for example, a
            // broker rejects a change of principal only here. No other request is in flight during a re-authentication, so
            // closing loses none.
            Err(error) if self.reauthenticate_at().is_some() => {
                info!("closing a connection whose re-authentication has failed: {}", error);
                self.close();
            }
            Err(error) => self.fail(error),
        }
        self.pipeline.check_timers();
    }

    /// When the connection next has something to do.
    pub(crate) fn deadline(&self) -> u64 {
        self.pipeline.deadline()
    }

    pub(crate) fn config(&self) -> &'m Config<'m> {
        self.pipeline.config()
    }

    pub(crate) fn phase(&self) -> ConnectionPhase {
        self.pipeline.phase()
    }

    /// A number that changes each time the connection opens.
    pub(crate) fn generation(&self) -> u32 {
        self.generation
    }

    /// Whether the connection is connecting, logging in or ready.
    pub(crate) fn is_open(&self) -> bool {
        self.pipeline.is_open()
    }

    /// Whether the login is complete, and no request is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.pipeline.is_idle()
    }

    /// Whether part of the latest request has yet to be written.
    pub(crate) fn is_writing(&self) -> bool {
        self.pipeline.is_writing()
    }

    /// Gives up a request that is known to be half written. The connection closes once the earlier ones have their responses.
    pub(crate) fn abandon_write(&mut self) {
        self.pipeline.abandon_write();
    }

    /// Whether the connection is known to have closed before the network had the last byte of a request.
    pub(crate) fn was_cut_short(&self, id: i32) -> bool {
        self.pipeline.was_cut_short(id)
    }

    /// The connection's round-trip time. It is 0 before the first response, and on a microcontroller.
    pub(crate) fn round_trip_ms(&self) -> u32 {
        self.pipeline.timers.round_trip.get().map_or(0, RoundTripEstimator::ms)
    }

    /// The time from which the broker owes more bytes of a response, if it does. Long polls and throttling postpone that time.
    pub(crate) fn silent_since(&self) -> Option<u64> {
        let is_waiting = self.phase() == ConnectionPhase::Ready && self.is_waiting_for_broker();
        is_waiting.then(|| self.timeout_at().saturating_sub(self.config().request_timeout_ms.into()))
    }

    /// The bytes of the current response that have not been read.
    pub(crate) fn unread_response_len(&self) -> usize {
        self.pipeline.incoming.unread_response_len()
    }

    /// Whether a request was sent since the connection last closed.
    pub(crate) fn has_sent(&self, id: i32) -> bool {
        self.pipeline.in_flight().has_sent(id)
    }

    /// Whether a request in flight may be answered with records.
    pub(crate) fn has_fetch_in_flight(&self) -> bool {
        self.pipeline.in_flight().apis().any(|api| matches!(api, ApiKey::FETCH | ApiKey::SHARE_FETCH))
    }

    /// The number of requests in flight.
    pub(crate) fn in_flight_count(&self) -> usize {
        self.pipeline.in_flight().len()
    }

    /// The correlation ID and the version of the oldest request in flight, if that request is for `api`.
    pub(crate) fn oldest_request_of_api(&self, api: ApiKey) -> Option<(i32, i16)> {
        let in_flight = self.pipeline.in_flight();
        let oldest = in_flight.oldest();
        if in_flight.is_empty() || oldest.api != api {
            return None;
        }
        Some((in_flight.oldest_id(), oldest.version))
    }

    /// The highest of `ours` that the broker supports.
    pub(crate) fn choose_version(&self, api: ApiKey, ours: RangeInclusive<i16>) -> Result<i16, Error> {
        self.login.versions().highest_common_version(api, ours)
    }

    /// Sends a request without copying its records. `splices` gives the positions of the records in memory. This method fills
    /// in each [`RecordsSplice::encoded_len_before`].
    pub(crate) fn send_spliced(
        &mut self,
        request: &impl Request,
        version: i16,
        splices: &mut [RecordsSplice],
        wait_ms: u32,
    ) -> Result<i32, Error> {
        self.check_ready()?;
        self.pipeline.send_spliced(request, version, splices, wait_ms)
    }

    /// Whether the splices of the latest request are still needed.
    pub(crate) fn is_writing_records(&self) -> bool {
        self.pipeline.is_writing_records()
    }

    fn check_ready(&self) -> Result<(), Error> {
        if self.is_ready() {
            Ok(())
        } else if self.is_open() {
            Err(Error::Full)
        } else {
            Err(self.pipeline.close_reason())
        }
    }

    /// Closes an open connection with an error.
    pub(crate) fn fail(&mut self, error: Error) {
        self.pipeline.fail(error);
    }

    /// Returns and clears what has happened since the last call: an error, or else `Ok` if the broker has answered a request.
    pub(crate) fn take_success_or_failure(&mut self) -> Option<Result<(), Error>> {
        self.pipeline.take_success_or_failure()
    }

    /// Keeps the responses so far from counting as a successful [outcome](Self::take_success_or_failure).
    pub(crate) fn clear_has_answered(&mut self) {
        self.pipeline.clear_has_answered();
    }

    /// Records whether a long poll has returned records. If it came back early and empty, the connection pauses, so that the
    /// next poll cannot start a busy loop.
    pub(crate) fn on_long_poll_response(&mut self, has_records: bool) {
        self.was_long_poll_empty = !has_records;
        if !has_records {
            self.pipeline.timers.pause_after_empty_poll();
        }
    }

    /// Whether the latest long poll has come back without records.
    pub(crate) fn was_long_poll_empty(&self) -> bool {
        self.was_long_poll_empty
    }

    /// Keeps the connection from closing as idle before `time`. The next request restarts the idle timer as usual.
    pub(crate) fn keep_open_until(&mut self, time: u64) {
        self.pipeline.timers.keep_open_until(time);
    }
}

/// For [`Socket`](crate::Socket).
impl Connection<'_> {
    pub(crate) fn queue_connect(&mut self) {
        self.pipeline.timers.suspend_connect_timeout();
    }

    pub(crate) fn start_connect(&mut self, now: u64) {
        self.pipeline.timers.start_connect_timeout(now, self.config().connect_timeout_ms);
    }

    pub(crate) fn set_network_deadline(&mut self, deadline_ms: Option<u64>) {
        self.pipeline.timers.set_network_deadline(deadline_ms);
    }

    pub(crate) fn has_timed_out(&self) -> bool {
        self.pipeline.has_timed_out()
    }

    pub(crate) fn connected(&mut self) {
        if self.phase() == ConnectionPhase::Connecting {
            self.pipeline.set_phase(ConnectionPhase::Negotiating);
        }
    }

    pub(crate) fn output<'a>(&'a self, payload: SplicedRecords<'a>) -> impl Iterator<Item = &'a [u8]> {
        self.pipeline.output(payload)
    }

    pub(crate) fn wants_to_write(&self) -> bool {
        self.pipeline.wants_to_write()
    }

    pub(crate) fn set_written_len_exact(&mut self, is_exact: bool) {
        self.pipeline.set_written_len_exact(is_exact);
    }

    pub(crate) fn written(&mut self, len: usize) {
        self.pipeline.on_written(len);
    }

    pub(crate) fn input(&mut self) -> &mut [u8] {
        if self.phase() > ConnectionPhase::Connecting { self.pipeline.incoming.receive_space() } else { &mut [] }
    }

    pub(crate) fn received(&mut self, len: usize) {
        self.pipeline.on_received(len);
    }

    pub(crate) fn closed(&mut self) {
        self.pipeline.on_closed();
    }

    /// When the connection fails unless bytes move.
    pub(crate) fn timeout_at(&self) -> u64 {
        self.pipeline.timers.timeout_at()
    }
}

/// For the adapters, which send one request of any type at a time.
impl Connection<'_> {
    /// Sends a request in the highest version that suits both the request and the broker.
    pub(crate) fn send_in_best_version<R: Request>(&mut self, request: &R) -> Result<i32, Error> {
        let version = request.best_version(self.versions(R::API_KEY)).map_err(|error| match error {
            VersionError::Encode(_) => Invalid::Request(R::API_KEY).into(),
            _ => Error::Unsupported(R::API_KEY),
        })?;
        self.send(request, version, 0)
    }

    /// Whether [`response`](Self::response) would return a response or an error, rather than `None`.
    pub(crate) fn is_response_complete_or_failed(&self, id: i32) -> bool {
        !matches!(self.pipeline.complete_response_body(id), Ok(None))
    }

    /// Whether more of a response has to arrive, and the window has room for more.
    pub(crate) fn is_waiting_for_broker(&self) -> bool {
        self.in_flight_count() > 0 && !self.pipeline.incoming.is_waiting_for_reader()
    }

    /// Decodes the response, and obeys its throttle time.
    pub(crate) fn decode_response_and_throttle<R: Request>(&mut self, id: i32) -> Result<R::Response<'_>, Error> {
        let body = self.pipeline.complete_response_body(id)?.unwrap_or_default();
        let version = self.pipeline.in_flight().oldest().version;
        let throttle_time_ms = find_throttle_time_ms::<R>(body, version).unwrap_or(0);
        self.throttle(throttle_time_ms);
        self.response::<R>(id)?.ok_or(Error::TimedOut)
    }
}

// The buffers may hold credentials.
impl fmt::Debug for Connection<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Connection({:?}, {} in flight)", self.phase(), self.in_flight_count())
    }
}

/// Finds the throttle time in a response of any type, by walking its schema.
fn find_throttle_time_ms<R: Request>(body: &[u8], version: i16) -> Option<i32> {
    let walk = Walk::new(R::Response::SCHEMA, body, version).ok()?;
    walk.map_while(Result::ok).find_map(|item| {
        let Event::Value(Value::Int(value)) = item.event else { return None };
        let (_, field_name) = R::Response::NAMES.field(item.field?)?;
        if field_name.eq_ignore_ascii_case("ThrottleTimeMs") { value.try_into().ok() } else { None }
    })
}
