//! Puts requests in flight on one socket, and matches the responses to them.
//!
//! One request is written at a time. A broker answers in order, so the next response always belongs to the oldest request.
//! That response stays in the receive buffer (the *window*) until its reader calls `finish`.

use super::in_flight::{InFlightEntry, InFlightRequests, MAX_IN_FLIGHT};
use super::incoming::IncomingResponses;
use super::login_failure::LoginProgress;
use super::outgoing::{OutgoingRequest, RecordsSplice, SplicedRecords, encode_error};
use super::timers::ConnectionTimers;
use crate::bytes::split_off_front;
use crate::config::Config;
use crate::error::{Error, NetworkError, ProtocolError};
use crate::platform::{HostOnly, IS_HOST};
use crate::time::NEVER;
use kafka_view::{ApiKey, ChunkedEvents, Decode, EncodeError, Request, WithLifetime, frame};

/// The first byte of a TLS alert.
const TLS_ALERT: u8 = 0x15;

/// The buffers, requests in flight and timers of one connection.
pub(super) struct RequestPipeline<'m> {
    config: &'m Config<'m>,
    phase: ConnectionPhase,
    login_progress: LoginProgress,
    /// Whether a request has ended or the connection has closed since the timers were checked. The client should then take
    /// another step at once.
    needs_immediate_step: bool,
    /// Whether the broker has answered a request after the login, since the last [`take_success_or_failure`](Self::take_success_or_failure).
    has_answered: bool,
    /// The error that has ended the connection. It stays until the connection opens again.
    error: Option<Error>,
    is_error_taken: bool,
    outgoing: OutgoingRequest<'m>,
    write_progress: WriteProgress,
    /// Whether the connection last closed before the network had the last byte of its latest request.
    was_closed_mid_request: bool,
    /// Whether responses to the socket's previous user may still arrive.
    expects_foreign_responses: HostOnly<bool>,
    in_flight: InFlightRequests,
    pub incoming: IncomingResponses<'m>,
    pub timers: ConnectionTimers,
}

/// What is known about the bytes of the latest request that have not been reported as written.
#[derive(Clone, Copy, PartialEq)]
enum WriteProgress {
    /// The network may have taken them. With a sans-IO caller, this is always possible.
    Uncertain,
    /// The network has not taken them.
    Exact,
    /// Like `Exact`, and they stay unwritten. The connection closes once the earlier requests have their responses.
    Abandoned,
}

/// The state of a connection. Phases are compared with `>`: a later variant is further along in opening.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) enum ConnectionPhase {
    Closed,
    /// The caller has to close the socket.
    Closing,
    /// The caller has to connect the socket.
    Connecting,
    /// ApiVersions is in flight.
    Negotiating,
    /// SaslHandshake is in flight.
    Handshaking,
    /// SaslAuthenticate is in flight.
    Authenticating,
    /// The login is complete. A re-authentication returns to `Handshaking`.
    Ready,
}

/// What has become of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Status {
    /// Its response has not started, or an earlier one has to be finished first.
    Pending,
    /// The body of its response is next in the window.
    #[non_exhaustive]
    Arriving {
        /// The version of the request.
        version: i16,
        /// The length of the whole body.
        len: usize,
    },
    /// It is no longer in flight. If the connection failed, the broker may still have executed it.
    Lost,
}

impl<'m> RequestPipeline<'m> {
    /// A closed pipeline without memory.
    pub fn unused() -> Self {
        RequestPipeline {
            config: const { &Config::new("") },
            phase: ConnectionPhase::Closed,
            login_progress: LoginProgress::NoResponse,
            needs_immediate_step: false,
            has_answered: false,
            error: None,
            is_error_taken: false,
            outgoing: OutgoingRequest::new(&mut []),
            write_progress: WriteProgress::Uncertain,
            was_closed_mid_request: false,
            expects_foreign_responses: HostOnly::new(|| false),
            in_flight: InFlightRequests::EMPTY,
            incoming: IncomingResponses::new(&mut []),
            timers: ConnectionTimers::NEW,
        }
    }

    pub fn set_up(&mut self, config: &'m Config<'m>, mut memory: &'m mut [u8]) {
        self.config = config;
        self.outgoing = OutgoingRequest::new(split_off_front(&mut memory, config.request_buffer_len));
        self.incoming = IncomingResponses::new(memory);
    }

    pub fn config(&self) -> &'m Config<'m> {
        self.config
    }

    // Opening and closing

    pub fn phase(&self) -> ConnectionPhase {
        self.phase
    }

    /// Moves an open connection to a phase of its login.
    pub fn set_phase(&mut self, phase: ConnectionPhase) {
        debug_assert!(
            self.is_open() && phase > ConnectionPhase::Connecting,
            "{:?} cannot lead to {phase:?}",
            self.phase
        );
        self.phase = phase;
    }

    pub fn is_open(&self) -> bool {
        self.phase >= ConnectionPhase::Connecting
    }

    pub fn is_idle(&self) -> bool {
        self.phase == ConnectionPhase::Ready && self.in_flight.is_empty()
    }

    pub fn open(&mut self) {
        debug_assert_eq!(self.phase, ConnectionPhase::Closed);
        self.phase = ConnectionPhase::Connecting;
        self.login_progress = LoginProgress::NoResponse;
        self.error = None;
        self.has_answered = false;
        self.expects_foreign_responses = HostOnly::new(|| false);
        self.incoming.clear();
        self.timers.on_open();
        self.restart_timeout();
    }

    /// Stops blaming a close on wrong TLS or SASL settings, because this socket has worked before.
    pub fn disable_login_hints(&mut self) {
        self.login_progress = LoginProgress::NothingToExplain;
    }

    /// Drops the responses that come before the one to the first request, because the socket has had another user.
    pub fn expect_foreign_responses(&mut self) {
        self.expects_foreign_responses = HostOnly::new(|| true);
    }

    /// Notes that the new connection's first request will not be ApiVersions.
    pub fn on_api_versions_skipped(&mut self) {
        self.login_progress = LoginProgress::NoResponseAfterSkip;
    }

    #[inline(never)]
    pub fn close(&mut self) {
        if self.is_open() {
            self.phase = ConnectionPhase::Closing;
            self.needs_immediate_step = true;
            self.was_closed_mid_request = self.is_writing() && self.write_progress != WriteProgress::Uncertain;
            self.write_progress = WriteProgress::Uncertain;
            self.in_flight.clear();
            self.outgoing.clear();
        }
    }

    pub fn fail(&mut self, error: Error) {
        if self.is_open() {
            self.error = Some(error);
            self.is_error_taken = false;
            let is_request_without_sasl = self.config.sasl.is_none() && !self.in_flight.is_empty();
            self.login_progress.on_failure(error, is_request_without_sasl);
            self.close();
        }
    }

    /// Records that the socket is closed, whether or not the pipeline asked for that.
    pub fn on_closed(&mut self) {
        self.fail(NetworkError::Closed.into());
        self.phase = ConnectionPhase::Closed;
    }

    pub fn error(&self) -> Option<Error> {
        self.error.filter(|_| !self.is_error_taken)
    }

    pub fn has_timed_out(&self) -> bool {
        IS_HOST && self.error == Some(Error::TimedOut)
    }

    /// Why a request cannot be sent or is lost, on a connection that is not open.
    pub fn close_reason(&self) -> Error {
        self.error().unwrap_or(NetworkError::Closed.into())
    }

    pub fn login_progress(&self) -> LoginProgress {
        self.login_progress
    }

    /// Returns and clears what has happened since the last call: an error, or else `Ok` if the broker has answered a request.
    pub fn take_success_or_failure(&mut self) -> Option<Result<(), Error>> {
        let has_answered = core::mem::take(&mut self.has_answered);
        let error = self.error();
        self.is_error_taken = true;
        match error {
            Some(error) => Some(Err(error)),
            None => has_answered.then_some(Ok(())),
        }
    }

    /// Forgets the responses so far, so that `take_success_or_failure` does not report a success.
    pub fn clear_has_answered(&mut self) {
        self.has_answered = false;
    }

    // Requests

    pub fn in_flight(&self) -> &InFlightRequests {
        &self.in_flight
    }

    pub fn is_ready(&self) -> bool {
        self.phase == ConnectionPhase::Ready
            && self.in_flight.len() < MAX_IN_FLIGHT
            && self.outgoing.is_fully_written()
            && self.timers.can_send()
    }

    /// Writes the next request to the start of the [buffer](Self::request_buffer), and returns its length.
    pub fn encode(&mut self, request: &impl Request, version: i16) -> Result<usize, EncodeError> {
        let client_id = Some(self.config.client_id.into());
        frame::encode_request(request, version, self.in_flight.next_id(), client_id, self.outgoing.buffer())
    }

    pub fn request_buffer(&mut self) -> &mut [u8] {
        self.outgoing.buffer()
    }

    /// The request buffer, for a request that is built from the current response.
    pub fn buffer_and_incoming(&mut self) -> (&mut [u8], &IncomingResponses<'m>) {
        (self.outgoing.buffer(), &self.incoming)
    }

    /// Puts the encoded request in flight, and returns its correlation ID. The broker may hold the request for `wait_ms`.
    ///
    /// An error leaves the connection open.
    pub fn enqueue(
        &mut self,
        api: ApiKey,
        version: i16,
        wait_ms: u32,
        encoded: &Result<usize, EncodeError>,
    ) -> Result<i32, Error> {
        let len = *encoded.as_ref().map_err(|error| encode_error(api, error))?;
        self.outgoing.start(len);
        let id = self.in_flight.push(api, version, wait_ms);
        if self.in_flight.len() == 1 {
            self.restart_timeout();
            let now = self.timers.now();
            if let Some(round_trip) = self.timers.round_trip.get_mut() {
                round_trip.on_request(now);
            }
        }
        if wait_ms > 0 {
            self.timers.set_min_poll_interval(wait_ms.min(self.config.backoff_ms));
        }
        if self.phase == ConnectionPhase::Ready {
            self.timers.restart_idle_timer(wait_ms.saturating_add(self.config.max_idle_ms));
        }
        Ok(id)
    }

    /// Sends a request without copying its records. `splices` gives the positions of the records in memory. This method fills
    /// in each [`RecordsSplice::encoded_len_before`].
    pub fn send_spliced<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        splices: &mut [RecordsSplice],
        wait_ms: u32,
    ) -> Result<i32, Error> {
        let encoded = self.encode_without_records(request, version, splices);
        let id = self.enqueue(R::API_KEY, version, wait_ms, &encoded)?;
        self.outgoing.enable_splices();
        Ok(id)
    }

    /// Encodes the bytes around a request's records, and returns the length of the frame with the records.
    fn encode_without_records(
        &mut self,
        request: &impl Request,
        version: i16,
        splices: &mut [RecordsSplice],
    ) -> Result<usize, EncodeError> {
        let id = self.in_flight.next_id();
        let client_id = Some(self.config.client_id.into());
        let mut pieces = frame::request_pieces(request, version, id, client_id, self.outgoing.buffer())?;
        let frame_len = pieces.left();
        for splice in splices {
            splice.encoded_len_before = pieces.first().len();
            pieces.advance(splice.encoded_len_before + splice.len);
        }
        Ok(frame_len)
    }

    pub fn is_writing(&self) -> bool {
        !self.outgoing.is_fully_written()
    }

    pub fn wants_to_write(&self) -> bool {
        self.is_writing() && self.write_progress != WriteProgress::Abandoned
    }

    pub fn set_written_len_exact(&mut self, is_exact: bool) {
        self.write_progress = if is_exact { WriteProgress::Exact } else { WriteProgress::Uncertain };
    }

    pub fn abandon_write(&mut self) {
        if self.is_writing() && self.write_progress == WriteProgress::Exact {
            self.write_progress = WriteProgress::Abandoned;
        }
    }

    pub fn was_cut_short(&self, id: i32) -> bool {
        self.was_closed_mid_request && self.in_flight.was_last_before_clear(id)
    }

    pub fn is_writing_records(&self) -> bool {
        self.outgoing.has_unwritten_records()
    }

    pub fn output<'a>(&'a self, payload: SplicedRecords<'a>) -> impl Iterator<Item = &'a [u8]> {
        self.outgoing.unwritten_pieces(payload)
    }

    pub fn on_written(&mut self, len: usize) {
        self.outgoing.mark_written(len);
        // Writes also succeed on a dead connection, so writing a later request must not extend the timeout of the oldest one.
        if len > 0 && self.in_flight.len() == 1 {
            self.timers.on_bytes_moved();
        }
    }

    // Responses

    pub fn on_received(&mut self, len: usize) {
        self.incoming.on_received(len);
        if len > 0 {
            if let Some(round_trip) = self.timers.round_trip.get_mut() {
                round_trip.on_received();
            }
            self.timers.on_bytes_moved();
        }
    }

    #[inline(never)]
    pub fn status(&self, id: i32) -> Status {
        if !self.in_flight.contains(id) {
            return Status::Lost;
        }
        let oldest = self.in_flight.oldest();
        match self.incoming.body_len() {
            Some(len) if id == self.in_flight.oldest_id() && !oldest.is_finished => {
                Status::Arriving { version: oldest.version, len }
            }
            _ => Status::Pending,
        }
    }

    /// The body of a response, once all of it has arrived.
    pub fn complete_response_body(&self, id: i32) -> Result<Option<&[u8]>, Error> {
        match self.status(id) {
            Status::Pending => Ok(None),
            Status::Arriving { .. } => self.incoming.body(),
            Status::Lost => Err(self.close_reason()),
        }
    }

    /// Ends a request. The rest of its response is skipped, even if it has not arrived yet.
    pub fn finish(&mut self, id: i32) {
        if self.in_flight.contains(id) {
            self.in_flight.finish(id);
            self.advance_to_next_response();
        }
    }

    /// Skips the responses of finished requests, and reads the header of the next response.
    pub fn advance_to_next_response(&mut self) {
        if let Err(error) = self.try_advance_to_next_response() {
            self.fail(error);
        }
    }

    fn try_advance_to_next_response(&mut self) -> Result<(), Error> {
        while !self.in_flight.is_empty() {
            if self.incoming.body_len().is_none() {
                self.read_response_header()?;
            }
            let has_header = self.incoming.body_len().is_some();
            if !has_header || !self.in_flight.oldest().is_finished {
                return Ok(());
            }
            let is_skipped = self.incoming.skip_body();
            if !is_skipped {
                return Ok(());
            }
            self.remove_oldest_request();
        }
        // With no request in flight, no bytes may arrive.
        if self.incoming.buffered_len() > 0 { Err(ProtocolError::Correlation.into()) } else { Ok(()) }
    }

    /// Reads the header of the oldest request's response, if the header has arrived.
    fn read_response_header(&mut self) -> Result<(), Error> {
        if self.phase == ConnectionPhase::Negotiating {
            // The first response is small, so its length starts with a zero byte.
            match self.incoming.unread().first() {
                None | Some(0) => {}
                Some(&TLS_ALERT) => return Err(ProtocolError::Tls.into()),
                Some(_) => return Err(ProtocolError::NotKafka.into()),
            }
        }
        // A response that arrives before its request is fully written has to wait. Reading it could free records that are still
        // being written.
        if self.in_flight.len() == 1 && self.is_writing() {
            return Ok(());
        }
        if let Some(expects_foreign_responses @ true) = self.expects_foreign_responses.get_mut() {
            if !self.incoming.skip_to_response(self.in_flight.oldest_id()) {
                return Ok(());
            }
            *expects_foreign_responses = false;
        }
        let InFlightEntry { api, version, .. } = *self.in_flight.oldest();
        self.incoming.read_header(api, version, self.in_flight.oldest_id())
    }

    /// Removes the oldest request, whose response has left the window.
    fn remove_oldest_request(&mut self) {
        self.incoming.end_response();
        self.in_flight.pop();
        self.login_progress.on_response();
        self.has_answered |= self.phase == ConnectionPhase::Ready;
        self.needs_immediate_step = true;
        self.restart_timeout();
    }

    // Time

    pub fn throttle(&mut self, throttle_time_ms: i32) {
        if let Ok(pause_ms @ 1..) = u32::try_from(throttle_time_ms) {
            self.timers.throttle(pause_ms.min(self.config.max_idle_ms));
            self.restart_timeout();
        }
    }

    fn restart_timeout(&mut self) {
        let timeout_ms = match self.phase {
            ConnectionPhase::Connecting | ConnectionPhase::Negotiating => self.config.connect_timeout_ms,
            // Until the first response, the network may still be connecting.
            _ if self.login_progress == LoginProgress::NoResponseAfterSkip => self.config.connect_timeout_ms,
            _ => self.config.request_timeout_ms.saturating_add(self.in_flight.oldest().wait_ms),
        };
        self.timers.restart_timeout(timeout_ms);
    }

    /// Fails a connection that has timed out, and closes one that has been idle for too long.
    pub fn check_timers(&mut self) {
        let have_bytes_moved = self.timers.take_bytes_moved();
        if have_bytes_moved || self.incoming.is_waiting_for_reader() {
            self.restart_timeout();
        }
        if self.write_progress == WriteProgress::Abandoned && self.in_flight.len() == 1 {
            self.close();
        } else if !self.is_idle() {
            self.timers.extend_timeout_if_called_late();
            if self.timers.has_timed_out() {
                self.fail(Error::TimedOut);
            }
        } else if self.timers.has_idle_time_expired() {
            debug!("closing an idle connection");
            self.close();
        }
        self.needs_immediate_step = false;
    }

    /// When the connection next has something to do.
    pub fn deadline(&self) -> u64 {
        if self.needs_immediate_step {
            self.timers.now()
        } else if self.is_open() {
            let timer_at = if self.is_idle() { self.timers.idle_deadline() } else { self.timers.timeout_at() };
            self.timers.cap_at_throttle_end(timer_at)
        } else {
            NEVER
        }
    }
}

/// Starts to read a response in chunks. As in Kafka, bytes after the message are ignored: finishing the request skips them.
pub(crate) fn chunked_response_decoder<M: WithLifetime>(len: usize, version: i16) -> Option<ChunkedEvents<M>> {
    ChunkedEvents::new(len, version).ok().map(ChunkedEvents::allow_trailing_bytes)
}

/// Decodes a whole response. As in Kafka, bytes after the message are ignored.
pub(super) fn decode_response<R: Request>(body: &[u8], version: i16) -> Result<R::Response<'_>, Error> {
    let decoded = R::Response::decode_prefix(body, version);
    decoded.map(|(response, _)| response).map_err(|_| ProtocolError::Malformed(R::API_KEY).into())
}
