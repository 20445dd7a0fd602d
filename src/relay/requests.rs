//! The direction from the client to the broker.

#![expect(clippy::arithmetic_side_effects, reason = "the header and the masked start are parts of their frame")]

use super::error::{Peer, RelayError};
use super::incoming::{Incoming, Progress};
use super::last_send::LastSend;
use super::requests_in_flight::{RequestsInFlight, group_of};
use super::tap::{HiddenBody, MessageHead, Tap, show_body};
use crate::ApiKey;
use crate::frame::PREFIX;
use crate::in_flight::{CorrelationError, Sent, gets_response};
use crate::messages::header::{RequestHeaderView, RequestPreamble, skip_request_header};
use crate::rewrite::mask_api_versions;
use crate::schema::MessageKind;
use core::ops::DerefMut;

/// The start of a ClientHello in every version of TLS. As the length of a frame, it would mean over 350 MiB.
const TLS_HANDSHAKE: [u8; 2] = [0x16, 3];

/// The half of a [`Relay`](super::Relay) that forwards requests from the client to the broker. It does no I/O itself.
///
/// `R` is its [`Tap`].
pub struct Requests<'m, R = ()> {
    client: Incoming<'m>,
    state: State,
    /// The bytes that replace the start of an ApiVersions request in an unknown version.
    masked_start: [u8; 8],
    tap: R,
}

#[derive(Clone, Copy)]
enum State {
    /// The next frame has not entered the requests in flight.
    BetweenFrames,
    /// The masked start comes next, and then `left` unchanged bytes.
    Masking { left: usize },
    /// The frame has `left` more bytes. The tap gets its last `body_len` bytes, unless the body is hidden or the frame is a SASL token.
    Passing { left: usize, body_len: Option<usize> },
}

/// What to do next for [`Requests`].
#[derive(PartialEq, Eq)]
#[must_use]
pub enum RequestStep<'r> {
    /// Read from the client into [`space`](Requests::space), and call [`filled`](Requests::filled).
    Receive,
    /// Write these bytes to the broker. If the socket takes only a part, [hand back](Requests::unsent) the rest.
    Send(&'r [u8]),
    /// A request has ended. Flush the connection to the broker.
    Flush,
    /// The next request has to wait for a response, because too many requests are in flight. Call `next` again once the other half has
    /// returned [`Flush`](super::ResponseStep::Flush), and stop if that half ends.
    Wait,
    /// The client has closed its connection, and all of its requests were sent. Shut down writing to the broker, and let the other half
    /// forward the remaining responses. Closing the broker's socket at once could lose requests.
    Closed,
}

impl<'m, R> Requests<'m, R> {
    pub(super) const fn new(memory: &'m mut [u8], tap: R) -> Self {
        let client = Incoming::new(Peer::Client, memory);
        Requests { client, state: State::BetweenFrames, masked_start: [0; 8], tap }
    }

    pub(super) fn map_tap<T>(self, map: impl FnOnce(R) -> T) -> Requests<'m, T> {
        let Requests { client, state, masked_start, tap } = self;
        Requests { client, state, masked_start, tap: map(tap) }
    }
}

impl<R: Tap> Requests<'_, R> {
    pub(super) fn reset(&mut self) {
        self.client.reset();
        self.state = State::BetweenFrames;
        self.tap.reset();
    }

    /// Returns the next step. At the start of a request, it calls `lock` to get at the shared table.
    ///
    /// # Errors
    /// A [`RelayError`] that concerns the client.
    pub fn next<G, const IN_FLIGHT: usize>(&mut self, lock: impl FnOnce() -> G) -> Result<RequestStep<'_>, RelayError>
    where
        G: DerefMut<Target = RequestsInFlight<IN_FLIGHT>>,
    {
        if self.can_begin()? {
            self.begin(lock)?;
        }
        self.step()
    }

    /// The memory for the client's next bytes. It is not empty after [`Receive`](RequestStep::Receive). After a `Send`, it leaves out
    /// the bytes that you may [hand back](Self::unsent).
    pub fn space(&mut self) -> &mut [u8] {
        self.client.space()
    }

    /// Reports that the first `len` bytes of the [space](Self::space) were received.
    ///
    /// As with `read`, 0 means that the client has closed the connection, unless the space was empty. If a non-blocking socket has no
    /// bytes yet, do not call this.
    pub fn filled(&mut self, len: usize) {
        self.client.filled(len);
    }

    /// Hands back the last `len` bytes of the latest [`Send`](RequestStep::Send), because the socket did not take them. They are the
    /// next step. Without this call, all bytes count as written.
    pub fn unsent(&mut self, len: usize) {
        self.client.last_send.hand_back(len);
    }

    /// Whether enough of the next frame has arrived to [`begin`](Self::begin) it.
    fn can_begin(&self) -> Result<bool, RelayError> {
        let State::BetweenFrames = self.state else { return Ok(false) };
        // A client of another protocol would never send the rest of what looks like a large frame.
        if self.client.window.unread().starts_with(&TLS_HANDSHAKE) {
            return Err(RelayError::TlsClient);
        }
        let Some(start) = self.client.frame_start()? else { return Ok(false) };
        Ok(start.is_ready || RequestHeaderView::preamble(start.content).is_ok_and(|request| !is_supported(request)))
    }

    /// Enters the next frame into the table. Returns `false` if the frame has to wait.
    pub(super) fn begin<G, const IN_FLIGHT: usize>(&mut self, lock: impl FnOnce() -> G) -> Result<bool, RelayError>
    where
        G: DerefMut<Target = RequestsInFlight<IN_FLIGHT>>,
    {
        let Some(start) = self.client.frame_start()? else { return Ok(false) };
        let body = body_of(start.content);
        let group_id = body.ok().and_then(|(request, body)| group_of(request, body));
        // The lock ends with this statement, before the tap runs.
        let entered = lock().request(start.content, group_id);
        let (request, number) = match entered {
            Ok((Sent::Request(request), number)) => (request, Some(number)),
            Ok((Sent::OneWay(request), _)) => (request, None),
            Ok((Sent::Token, _)) => {
                self.state = State::Passing { left: start.size, body_len: None };
                return Ok(true);
            }
            Err(CorrelationError::Full) => return Ok(false),
            Err(error) => return Err(RelayError::Correlation(Peer::Client, error)),
        };
        let RequestPreamble { api_key, api_version: version, correlation_id } = request;
        if !is_supported(request) {
            return Err(RelayError::UnsupportedRequest { api_key, version });
        }
        let missing = start.size - PREFIX - start.content.len();
        // Without its `acks`, a Produce request may not get the response that the table awaits.
        if gets_response(start.content).is_none() {
            let is_cut = missing > 0;
            let size = self.client.window.capacity();
            return Err(if is_cut { RelayError::RequestBufferTooSmall { size } } else { RelayError::InvalidRequest });
        }
        let body_len = body.map(|(_, received)| received.len() + missing);
        let kind = MessageKind::Request;
        self.tap.begin(&MessageHead { kind, api_key, version, correlation_id, group_id, body_len, number });
        self.state = match mask_api_versions(self.client.window.unread()) {
            Some(masked_start) => {
                self.masked_start = masked_start;
                State::Masking { left: start.size - masked_start.len() }
            }
            None => State::Passing { left: start.size, body_len: body_len.ok() },
        };
        Ok(true)
    }

    /// Returns the next step that does not need the table, or `Wait` if the next frame has to enter the table first.
    pub(super) fn step(&mut self) -> Result<RequestStep<'_>, RelayError> {
        if self.can_begin()? {
            return Ok(RequestStep::Wait);
        }
        let progress = if self.client.last_send.keep_unsent() { Progress::Send } else { self.advance() };
        Ok(match progress {
            Progress::Send => RequestStep::Send(self.client.last_send.bytes(&self.client.window, &self.masked_start)),
            Progress::NeedsBytes if matches!(self.state, State::BetweenFrames) && self.client.has_ended() => {
                RequestStep::Closed
            }
            Progress::NeedsBytes => self.client.check_open().map(|()| RequestStep::Receive)?,
            Progress::End => {
                self.state = State::BetweenFrames;
                RequestStep::Flush
            }
        })
    }

    fn advance(&mut self) -> Progress {
        match &mut self.state {
            State::BetweenFrames => Progress::NeedsBytes,
            State::Masking { left } => {
                self.state = State::Passing { left: *left, body_len: None };
                self.client.window.consume(self.masked_start.len());
                self.client.last_send = LastSend::changed(self.masked_start.len());
                Progress::Send
            }
            State::Passing { left, body_len } => {
                let progress = self.client.pass(left);
                if let Progress::Send = progress {
                    show_body(&mut self.tap, *body_len, self.client.last_send.bytes(&self.client.window, &[]), *left);
                }
                progress
            }
        }
    }
}

/// Finds the received bytes of the body in the start of a request, if a tap may see them.
fn body_of(start: &[u8]) -> Result<(RequestPreamble, &[u8]), HiddenBody> {
    let request = RequestHeaderView::preamble(start).map_err(|_| HiddenBody::UnreadableHeader)?;
    HiddenBody::check_secrets(request.api_key)?;
    if !request.api_key.has_version(request.api_version) {
        return Err(HiddenBody::UnknownVersion);
    }
    let header_version = request.api_key.request_header_version(request.api_version);
    let body = skip_request_header(start, header_version).ok_or(HiddenBody::UnreadableHeader)?;
    Ok((request, body))
}

/// Whether this crate can read the response to a request.
///
/// ApiVersions passes in any version, because a broker refuses an unknown one in the layout of version 0.
fn is_supported(request: RequestPreamble) -> bool {
    request.api_key == ApiKey::API_VERSIONS || request.api_key.has_version(request.api_version)
}

show!([R] Requests<'_, R>, |requests| { window: requests.client.window });
show_step!(RequestStep: Receive, Flush, Wait, Closed);
