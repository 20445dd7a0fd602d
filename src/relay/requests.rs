//! The direction from the client to the broker.

#![expect(clippy::arithmetic_side_effects, reason = "the masked start is a part of its frame")]

use super::error::{Peer, RelayError};
use super::incoming::{FrameStart, Incoming};
use super::requests_in_flight::{Name, RequestsInFlight, copy_name};
use crate::error::DecodeError;
use crate::frame::PREFIX;
use crate::in_flight::{CorrelationError, Sent, gets_response};
use crate::messages::header::{RequestHeaderView, RequestPreamble};
use crate::messages::offset_fetch::OffsetFetchRequestView;
use crate::rewrite::mask_api_versions;
use crate::schema::{ChunkedSelect, Entity, Value};
use crate::{ApiKey, Decode};
use core::ops::DerefMut;

/// The start of a ClientHello. Its next bytes can look like a valid request.
const TLS_HANDSHAKE: [u8; 3] = [0x16, 3, 1];

/// The half of a [`Relay`](super::Relay) that forwards requests from the client to the broker. It does no I/O itself.
pub struct Requests<'m> {
    client: Incoming<'m>,
    state: State,
    /// The bytes that replace the start of an ApiVersions request in an unknown version.
    masked_start: [u8; 8],
}

#[derive(Clone, Copy)]
enum State {
    /// The next frame has not entered the requests in flight.
    BetweenFrames,
    /// The masked start comes next, and then `left` unchanged bytes.
    Masking { left: usize },
    /// The frame has `left` more bytes.
    Passing { left: usize },
}

/// What to do next for [`Requests`].
#[derive(PartialEq, Eq)]
#[must_use]
pub enum RequestStep<'r> {
    /// Read from the client into [`space`](Requests::space), and call [`filled`](Requests::filled).
    Receive,
    /// Write all of these bytes to the broker.
    Send(&'r [u8]),
    /// A request has ended. Flush the connection to the broker.
    Flush,
    /// Too many requests are in flight. Wait until the other half returns [`Flush`](super::ResponseStep::Flush) or ends.
    Wait,
    /// The client has closed its connection, and all of its requests were sent. Shut down writing to the broker, and let the other half
    /// forward the remaining responses. Closing the broker's socket at once could lose requests.
    Closed,
}

impl<'m> Requests<'m> {
    pub(super) const fn new(memory: &'m mut [u8]) -> Self {
        Requests { client: Incoming::new(Peer::Client, memory), state: State::BetweenFrames, masked_start: [0; 8] }
    }

    /// Returns the next step. At the start of a request, it calls `lock` to get at the shared table.
    ///
    /// # Errors
    /// A [`RelayError`] that concerns the client.
    pub fn next<G>(&mut self, lock: impl FnOnce() -> G) -> Result<RequestStep<'_>, RelayError>
    where
        G: DerefMut<Target = RequestsInFlight>,
    {
        if self.can_begin()? {
            self.begin(&mut lock())?;
        }
        self.step()
    }

    /// The memory for the client's next bytes. It is not empty after [`Receive`](RequestStep::Receive).
    pub fn space(&mut self) -> &mut [u8] {
        self.client.window.space()
    }

    /// Reports that the first `len` bytes of the [space](Self::space) were received. As with `read`, 0 means that the client has
    /// closed the connection.
    pub fn filled(&mut self, len: usize) {
        self.client.filled(len);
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

    /// Enters the next frame into the table. Returns `false` if the table is full.
    pub(super) fn begin(&mut self, in_flight: &mut RequestsInFlight) -> Result<bool, RelayError> {
        let Some(start) = self.client.frame_start()? else { return Ok(false) };
        let request = match in_flight.table.request_with(start.content, single_group_id(&start)) {
            Ok(Sent::Request(request) | Sent::OneWay(request)) => request,
            Ok(Sent::Token) => {
                self.state = State::Passing { left: start.size };
                return Ok(true);
            }
            Err(CorrelationError::Full) => return Ok(false),
            Err(error) => return Err(RelayError::Correlation(Peer::Client, error)),
        };
        if !is_supported(request) {
            return Err(RelayError::UnsupportedRequest { api_key: request.api_key, version: request.api_version });
        }
        // Without its `acks`, a Produce request may not get the response that the table awaits.
        if gets_response(start.content).is_none() {
            let is_cut = PREFIX + start.content.len() < start.size;
            let size = self.client.window.capacity();
            return Err(if is_cut { RelayError::RequestBufferTooSmall { size } } else { RelayError::InvalidRequest });
        }
        self.state = match mask_api_versions(self.client.window.unread()) {
            Some(masked_start) => {
                self.masked_start = masked_start;
                State::Masking { left: start.size - masked_start.len() }
            }
            None => State::Passing { left: start.size },
        };
        Ok(true)
    }

    /// Returns the next step that does not need the table, or `Wait` if the next frame has to enter the table first.
    pub(super) fn step(&mut self) -> Result<RequestStep<'_>, RelayError> {
        if self.can_begin()? {
            return Ok(RequestStep::Wait);
        }
        match &mut self.state {
            State::BetweenFrames if self.client.has_ended() => Ok(RequestStep::Closed),
            State::BetweenFrames => self.client.check_open().map(|()| RequestStep::Receive),
            State::Masking { left } => {
                self.state = State::Passing { left: *left };
                self.client.window.consume(self.masked_start.len());
                Ok(RequestStep::Send(&self.masked_start))
            }
            State::Passing { left: 0 } => {
                self.state = State::BetweenFrames;
                Ok(RequestStep::Flush)
            }
            State::Passing { left } => Ok(self.client.pass(left)?.map_or(RequestStep::Receive, RequestStep::Send)),
        }
    }
}

/// Whether this crate can read the response to a request.
///
/// ApiVersions passes in any version, because a broker refuses an unknown one in the layout of version 0.
fn is_supported(request: RequestPreamble) -> bool {
    request.api_key == ApiKey::API_VERSIONS || request.api_key.has_version(request.api_version)
}

/// The group ID of an OffsetFetch request up to version 7. `None` for other frames, and if the ID is too long.
fn single_group_id(start: &FrameStart<'_>) -> Option<Name> {
    let request = RequestHeaderView::preamble(start.content).ok()?;
    if request.api_key != ApiKey::OFFSET_FETCH || request.api_version > 7 {
        return None;
    }
    let (_, body) = RequestHeaderView::split(start.content).ok()?;
    let body_len = start.size - PREFIX - (start.content.len() - body.len());
    let schema = OffsetFetchRequestView::SCHEMA;
    let mut select = ChunkedSelect::new(schema, body_len, request.api_version, &[Entity::GroupId]).ok()?;
    let mut group_id = None;
    let result = select.read::<DecodeError>(body, body_len, |field| {
        if let Value::String(id) = field.value {
            group_id = copy_name(id);
        }
        Ok(())
    });
    result.ok().and(group_id)
}

show!(Requests<'_>, |requests| { window: requests.client.window });
show_step!(RequestStep: Receive, Flush, Wait, Closed);
