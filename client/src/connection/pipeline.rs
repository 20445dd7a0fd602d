//! Puts requests in flight on one socket, and matches the responses to them.

use super::in_flight::{InFlight, MAX_IN_FLIGHT, Sent};
use super::incoming::Incoming;
use super::login_failure::LoginProgress;
use super::outgoing::{Outgoing, Payload, Splice, encode_error};
use super::timers::Timers;
use crate::bytes::take;
use crate::config::Config;
use crate::error::{Error, NetworkError, ProtocolError};
use crate::time::NEVER;
use kafka_view::{ApiKey, ChunkedEvents, Decode, EncodeError, Request, WithLifetime, frame};

/// The first byte of a TLS alert.
const TLS_ALERT: u8 = 0x15;

pub(super) struct Pipeline<'m> {
    config: &'m Config<'m>,
    phase: Phase,
    login_progress: LoginProgress,
    /// Whether a request has ended since the timers were checked, so that other work may be possible.
    has_changed: bool,
    /// Whether the broker has answered a request after the login, since the owner last asked.
    has_answered: bool,
    error: Option<Error>,
    outgoing: Outgoing<'m>,
    in_flight: InFlight,
    pub incoming: Incoming<'m>,
    pub timers: Timers,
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

impl<'m> Pipeline<'m> {
    /// A closed pipeline without memory.
    pub fn unused() -> Self {
        Pipeline {
            config: const { &Config::new("") },
            phase: Phase::Closed,
            login_progress: LoginProgress::Silent,
            has_changed: false,
            has_answered: false,
            error: None,
            outgoing: Outgoing::new(&mut []),
            in_flight: InFlight::NONE,
            incoming: Incoming::new(&mut []),
            timers: Timers::NEW,
        }
    }

    pub fn set_up(&mut self, config: &'m Config<'m>, mut memory: &'m mut [u8]) {
        self.config = config;
        self.outgoing = Outgoing::new(take(&mut memory, config.request_buffer_len));
        self.incoming = Incoming::new(memory);
    }

    pub fn config(&self) -> &'m Config<'m> {
        self.config
    }

    // Opening and closing

    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Moves an open connection to a phase of its login.
    pub fn enter(&mut self, phase: Phase) {
        debug_assert!(self.is_open() && phase > Phase::Connecting, "{:?} cannot lead to {phase:?}", self.phase);
        self.phase = phase;
    }

    pub fn is_open(&self) -> bool {
        self.phase >= Phase::Connecting
    }

    pub fn is_idle(&self) -> bool {
        self.phase == Phase::Ready && self.in_flight.is_empty()
    }

    pub fn open(&mut self) {
        debug_assert_eq!(self.phase, Phase::Closed);
        (self.phase, self.login_progress, self.error, self.has_answered) =
            (Phase::Connecting, LoginProgress::Silent, None, false);
        self.incoming.clear();
        self.timers.open();
        self.restart_timeout();
    }

    /// Takes over a socket that has been in use.
    pub fn resume(&mut self) {
        self.login_progress = LoginProgress::Unremarkable;
    }

    #[inline(never)]
    pub fn close(&mut self) {
        if self.is_open() {
            (self.phase, self.has_changed) = (Phase::Closing, true);
            self.in_flight.lose_all();
            self.outgoing.start(0, false);
        }
    }

    pub fn fail(&mut self, error: Error) {
        if self.is_open() {
            self.error = Some(error);
            self.login_progress.failed(error, self.config.sasl.is_none() && !self.in_flight.is_empty());
            self.close();
        }
    }

    /// Takes the news that the socket is closed, whether or not the pipeline asked for that.
    pub fn closed(&mut self) {
        self.fail(NetworkError::Closed.into());
        self.phase = Phase::Closed;
    }

    pub fn error(&self) -> Option<Error> {
        self.error
    }

    /// Why a request cannot be sent or is lost, on a connection that is not open.
    pub fn cause(&self) -> Error {
        self.error.unwrap_or(NetworkError::Closed.into())
    }

    pub fn login_progress(&self) -> LoginProgress {
        self.login_progress
    }

    /// Takes the error, or else `Ok` if the broker has answered a request since the last call.
    pub fn take_news(&mut self) -> Option<Result<(), Error>> {
        let has_answered = core::mem::take(&mut self.has_answered);
        self.error.take().map(Err).or(has_answered.then_some(Ok(())))
    }

    /// Leaves the answers so far out of the news.
    pub fn forget_answers(&mut self) {
        self.has_answered = false;
    }

    // Requests

    pub fn in_flight(&self) -> &InFlight {
        &self.in_flight
    }

    pub fn is_ready(&self) -> bool {
        self.phase == Phase::Ready
            && self.in_flight.len() < MAX_IN_FLIGHT
            && self.outgoing.is_empty()
            && self.timers.allow_request()
    }

    /// Writes the next request to the start of the [buffer](Self::buffer), and returns its length.
    pub fn encode(&mut self, request: &impl Request, version: i16) -> Result<usize, EncodeError> {
        let client_id = Some(self.config.client_id.into());
        frame::encode_request(request, version, self.in_flight.next_id(), client_id, self.outgoing.buffer())
    }

    pub fn buffer(&mut self) -> &mut [u8] {
        self.outgoing.buffer()
    }

    /// The request buffer, for a request that is built from the current response.
    pub fn buffer_and_incoming(&mut self) -> (&mut [u8], &Incoming<'m>) {
        (self.outgoing.buffer(), &self.incoming)
    }

    /// Puts the encoded request in flight, and returns its correlation ID.
    pub fn enqueue(
        &mut self,
        api: ApiKey,
        version: i16,
        wait_ms: u32,
        encoded: &Result<usize, EncodeError>,
    ) -> Result<i32, Error> {
        self.outgoing.start(*encoded.as_ref().map_err(|error| encode_error(api, error))?, false);
        let id = self.in_flight.push(api, version, wait_ms);
        if self.in_flight.len() == 1 {
            self.restart_timeout();
        }
        if wait_ms > 0 {
            self.timers.start_long_poll(wait_ms.min(self.config.backoff_ms));
        }
        if self.phase == Phase::Ready {
            self.timers.restart_idle(wait_ms.saturating_add(self.config.max_idle_ms));
        }
        Ok(id)
    }

    /// Sends a request without copying its records. `splices` has their places, and gets the distances between them.
    pub fn send_spliced<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        splices: &mut [Splice],
        wait_ms: u32,
    ) -> Result<i32, Error> {
        let (id, client_id) = (self.in_flight.next_id(), Some(self.config.client_id.into()));
        let encoded =
            frame::request_pieces(request, version, id, client_id, self.outgoing.buffer()).map(|mut pieces| {
                let len = pieces.left();
                for splice in splices {
                    splice.after = pieces.first().len();
                    pieces.advance(splice.after + splice.len);
                }
                len
            });
        self.enqueue(R::API_KEY, version, wait_ms, &encoded)?;
        self.outgoing.start(encoded.unwrap_or(0), true);
        Ok(id)
    }

    pub fn is_writing(&self) -> bool {
        !self.outgoing.is_empty()
    }

    pub fn is_writing_records(&self) -> bool {
        self.outgoing.has_unwritten_records()
    }

    pub fn output<'a>(&'a self, payload: Payload<'a>) -> impl Iterator<Item = &'a [u8]> {
        self.outgoing.pieces(payload)
    }

    pub fn written(&mut self, len: usize) {
        self.outgoing.advance(len);
        // A dead connection accepts bytes too, so later requests must not extend the timeout of the oldest.
        if len > 0 && self.in_flight.len() == 1 {
            self.timers.bytes_moved();
        }
    }

    // Responses

    pub fn received(&mut self, len: usize) {
        self.incoming.filled(len);
        if len > 0 {
            self.timers.bytes_moved();
        }
    }

    #[inline(never)]
    pub fn status(&self, id: i32) -> Status {
        let oldest = self.in_flight.oldest();
        match self.incoming.body_len() {
            _ if !self.in_flight.contains(id) => Status::Lost,
            Some(len) if id == self.in_flight.oldest_id() && !oldest.is_finished => {
                Status::Arriving { version: oldest.version, len }
            }
            _ => Status::Pending,
        }
    }

    /// The body of a response, once all of it has arrived.
    pub fn body(&self, id: i32) -> Result<Option<&[u8]>, Error> {
        match self.status(id) {
            Status::Pending => Ok(None),
            Status::Arriving { .. } => self.incoming.body(),
            Status::Lost => Err(self.cause()),
        }
    }

    pub fn finish(&mut self, id: i32) {
        if self.in_flight.contains(id) {
            self.in_flight.finish(id);
            self.find_response();
        }
    }

    /// Skips finished responses, and starts the next.
    pub fn find_response(&mut self) {
        if let Err(error) = self.try_find_response() {
            self.fail(error);
        }
    }

    fn try_find_response(&mut self) -> Result<(), Error> {
        while !self.in_flight.is_empty() {
            let Sent { api, version, is_finished, .. } = *self.in_flight.oldest();
            if self.incoming.body_len().is_none() {
                match (self.phase, self.incoming.unread()) {
                    (Phase::Negotiating, [TLS_ALERT, ..]) => return Err(ProtocolError::Tls.into()),
                    (Phase::Negotiating, [1..=u8::MAX, ..]) => return Err(ProtocolError::NotKafka.into()),
                    // A premature response must not free records that are still being written.
                    _ if self.in_flight.len() == 1 && self.is_writing() => return Ok(()),
                    _ => self.incoming.start(api, version, self.in_flight.oldest_id())?,
                }
            }
            if !(is_finished && self.incoming.body_len().is_some() && self.incoming.skip()) {
                return Ok(());
            }
            self.incoming.end();
            self.in_flight.pop();
            self.login_progress.answered();
            self.has_answered |= self.phase == Phase::Ready;
            self.has_changed = true;
            self.restart_timeout();
        }
        if self.incoming.available() > 0 { Err(ProtocolError::Correlation.into()) } else { Ok(()) }
    }

    // Time

    pub fn throttle(&mut self, throttle_time_ms: i32) {
        if let Ok(pause_ms @ 1..) = u32::try_from(throttle_time_ms) {
            self.timers.throttle(pause_ms.min(self.config.max_idle_ms));
            self.restart_timeout();
        }
    }

    fn restart_timeout(&mut self) {
        self.timers.restart_timeout(match self.phase {
            Phase::Connecting | Phase::Negotiating => self.config.connect_timeout_ms,
            _ => self.config.request_timeout_ms.saturating_add(self.in_flight.oldest().wait_ms),
        });
    }

    pub fn check_timers(&mut self) {
        if self.timers.take_progress() || self.incoming.awaits_reader() {
            self.restart_timeout();
        }
        if !self.is_idle() {
            self.timers.excuse_absence();
            if self.timers.has_timed_out() {
                self.fail(Error::TimedOut);
            }
        } else if self.timers.is_idle_too_long() {
            debug!("closing an idle connection");
            self.close();
        }
        self.has_changed = false;
    }

    /// When the connection next has something to do.
    pub fn deadline(&self) -> u64 {
        if self.has_changed {
            self.timers.now()
        } else if self.is_open() {
            self.timers.deadline(self.is_idle())
        } else {
            NEVER
        }
    }
}

/// Starts to read a response in chunks. As in Kafka, bytes after the message are ignored: finishing the request skips them.
pub(crate) fn response_events<M: WithLifetime>(len: usize, version: i16) -> Option<ChunkedEvents<M>> {
    ChunkedEvents::new(len, version).ok().map(ChunkedEvents::allow_trailing_bytes)
}

pub(super) fn decode<R: Request>(body: &[u8], version: i16) -> Result<R::Response<'_>, Error> {
    let decoded = R::Response::decode_prefix(body, version);
    decoded.map(|(response, _)| response).map_err(|_| ProtocolError::Malformed(R::API_KEY).into())
}
