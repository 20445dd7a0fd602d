//! The direction from the broker to the client.

#![expect(clippy::arithmetic_side_effects, reason = "the content is a part of its frame")]

use super::addresses::{AddressRewrite, replace_address};
use super::error::{Peer, RelayError};
use super::incoming::{Incoming, Progress};
use super::last_send::LastSend;
use super::name::Name;
use super::requests_in_flight::RequestsInFlight;
use super::tap::{HiddenBody, MessageHead, Tap, show_body};
use crate::ApiKey;
use crate::frame::PREFIX;
use crate::in_flight::{CorrelationError, Received};
use crate::rewrite::{Address, Field, RewriteError, narrow_api_versions};
use crate::schema::MessageKind;
use core::ops::DerefMut;

/// The half of a [`Relay`](super::Relay) that forwards responses from the broker to the client. It does no I/O itself.
///
/// `A` is the closure `advertise`, and `O` is the half's [`Tap`].
pub struct Responses<'m, A, O> {
    broker: Incoming<'m>,
    /// The memory for a changed piece.
    changed: &'m mut [u8],
    state: State,
    advertise: A,
    tap: O,
}

#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
enum State {
    /// The next frame has not been matched to its request.
    BetweenFrames,
    /// A narrowed ApiVersions response of `len` bytes comes next.
    Narrowed { len: usize },
    /// Any other response passes, with new addresses. The tap gets its last `body_len` bytes, unless the body is hidden.
    Rewriting { api_key: ApiKey, body_len: Option<usize>, rewrite: AddressRewrite },
    /// The frame has `left` more bytes, which pass unchanged.
    Passing { left: usize },
    /// The answer to a Produce request with `acks` 0 has `left` more bytes, which the client must not get.
    Dropping { left: usize },
}

/// What to do next for [`Responses`].
#[derive(PartialEq, Eq)]
#[must_use]
pub enum ResponseStep<'r> {
    /// Read from the broker into [`space`](Responses::space), and call [`filled`](Responses::filled).
    Receive,
    /// Write these bytes to the client. If the socket takes only a part, [hand back](Responses::unsent) the rest.
    Send(&'r [u8]),
    /// A response has ended. Flush the connection to the client, and wake the other half if it [waits](super::RequestStep::Wait).
    Flush,
    /// The broker has closed its connection, and all of its responses were sent. Close both connections.
    Closed,
}

impl<'m, A, O> Responses<'m, A, O> {
    pub(super) const fn new(memory: &'m mut [u8], changed: &'m mut [u8], advertise: A, tap: O) -> Self {
        let broker = Incoming::new(Peer::Broker, memory);
        Responses { broker, changed, state: State::BetweenFrames, advertise, tap }
    }

    pub(super) fn map_tap<T>(self, map: impl FnOnce(O) -> T) -> Responses<'m, A, T> {
        let Responses { broker, changed, state, advertise, tap } = self;
        Responses { broker, changed, state, advertise, tap: map(tap) }
    }

    pub(super) fn reset(&mut self)
    where
        O: Tap,
    {
        self.broker.reset();
        self.state = State::BetweenFrames;
        self.tap.reset();
    }
}

impl<A, H, O> Responses<'_, A, O>
where
    A: FnMut(Address<'_>) -> Option<(H, u16)>,
    H: AsRef<str>,
    O: Tap,
{
    /// Returns the next step. At the start of a response, it calls `lock` to get at the shared table.
    ///
    /// # Errors
    /// A [`RelayError`] that concerns the broker, or an advertised address.
    pub fn next<G, const IN_FLIGHT: usize>(&mut self, lock: impl FnOnce() -> G) -> Result<ResponseStep<'_>, RelayError>
    where
        G: DerefMut<Target = RequestsInFlight<IN_FLIGHT>>,
    {
        if self.can_begin()? {
            self.begin(lock)?;
        }
        self.step()
    }

    /// The memory for the broker's next bytes. It is not empty after [`Receive`](ResponseStep::Receive). After a `Send`, it leaves out
    /// the bytes that you may [hand back](Self::unsent).
    pub fn space(&mut self) -> &mut [u8] {
        self.broker.space()
    }

    /// Reports that the first `len` bytes of the [space](Self::space) were received.
    ///
    /// As with `read`, 0 means that the broker has closed the connection, unless the space was empty. If a non-blocking socket has no
    /// bytes yet, do not call this.
    pub fn filled(&mut self, len: usize) {
        self.broker.filled(len);
    }

    /// Hands back the last `len` bytes of the latest [`Send`](ResponseStep::Send), because the socket did not take them. They are
    /// the next step. Without this call, all bytes count as written.
    pub fn unsent(&mut self, len: usize) {
        self.broker.last_send.hand_back(len);
    }

    /// Whether the next frame can [`begin`](Self::begin). After the broker has closed its connection, a partial frame begins too, so that
    /// a tap sees its head.
    pub(super) fn can_begin(&self) -> Result<bool, RelayError> {
        let State::BetweenFrames = self.state else { return Ok(false) };
        Ok(self.broker.frame_start()?.is_some_and(|start| start.is_ready || self.broker.is_closed()))
    }

    /// Matches the next frame to its request.
    #[cfg_attr(kafka_view_small, inline(never))] // Otherwise, its stack frame adds to those of the rewriters.
    pub(super) fn begin<G, const IN_FLIGHT: usize>(&mut self, lock: impl FnOnce() -> G) -> Result<(), RelayError>
    where
        G: DerefMut<Target = RequestsInFlight<IN_FLIGHT>>,
    {
        let Some(start) = self.broker.frame_start()? else { return Ok(()) };
        let unless_cut = |error| if start.is_ready { error } else { RelayError::Truncated(Peer::Broker) };
        let mut group_id = None;
        // The lock ends with this statement, before the tap runs.
        let received = lock().response(start.content, &mut group_id);
        let response = match received {
            Ok(Received::Response(response)) => response,
            Ok(Received::Token) => {
                self.state = State::Passing { left: start.size };
                return Ok(());
            }
            Err(CorrelationError::UnwantedResponse(_)) => {
                self.state = State::Dropping { left: start.size };
                return Ok(());
            }
            Err(error) => return Err(unless_cut(RelayError::Correlation(Peer::Broker, error))),
        };
        let api_key = response.request.api_key;
        let head = |body_len: usize| MessageHead {
            kind: MessageKind::Response,
            api_key,
            version: response.version,
            correlation_id: response.request.correlation_id,
            group_id: group_id.as_ref().map(Name::as_str),
            body_len: HiddenBody::check_secrets(api_key).map(|()| body_len),
            number: Some(response.context.number()),
        };
        let size = self.broker.window.capacity();
        let too_small = unless_cut(RelayError::ResponseBufferTooSmall { api_key, size });
        if api_key == ApiKey::API_VERSIONS {
            if start.size > PREFIX + start.content.len() {
                return Err(too_small);
            }
            let len = narrow_api_versions(start.content, response.version, ApiKey::versions, self.changed);
            let len = len.map_err(|error| RelayError::of_rewrite(after_prefix(error), api_key, size))?;
            // The header is the correlation ID alone, in all versions.
            let body = start.content.get(size_of::<i32>()..).unwrap_or_default();
            self.tap.begin(&head(body.len()));
            self.tap.read(body);
            self.broker.window.consume(start.size);
            self.state = State::Narrowed { len };
            return Ok(());
        }
        let (rewrite, body_len) = match AddressRewrite::new(api_key, response.version, self.broker.window.unread()) {
            Ok(rewrite) => rewrite,
            Err(error) if error.is_incomplete() => return Err(too_small),
            Err(error) => return Err(RelayError::Invalid(Peer::Broker, error)),
        };
        let head = head(body_len);
        self.state = State::Rewriting { api_key, body_len: head.body_len.ok(), rewrite };
        self.tap.begin(&head);
        Ok(())
    }

    /// Returns the next step that does not need the table.
    pub(super) fn step(&mut self) -> Result<ResponseStep<'_>, RelayError> {
        let progress = if self.broker.last_send.keep_unsent() { Progress::Send } else { self.advance()? };
        Ok(match progress {
            Progress::Send => ResponseStep::Send(self.broker.last_send.bytes(&self.broker.window, self.changed)),
            Progress::NeedsBytes if matches!(self.state, State::BetweenFrames) && self.broker.has_ended() => {
                ResponseStep::Closed
            }
            Progress::NeedsBytes => self.broker.check_open().map(|()| ResponseStep::Receive)?,
            Progress::End => {
                self.state = State::BetweenFrames;
                ResponseStep::Flush
            }
        })
    }

    fn advance(&mut self) -> Result<Progress, RelayError> {
        match &mut self.state {
            State::BetweenFrames => Ok(Progress::NeedsBytes),
            State::Narrowed { len } => {
                self.broker.last_send = LastSend::changed(*len);
                self.state = State::Passing { left: 0 };
                Ok(Progress::Send)
            }
            State::Rewriting { api_key, body_len, rewrite } => {
                let size = self.broker.window.capacity();
                let left = rewrite.left();
                let mut edit = |field: &mut Field<'_, '_>| replace_address(field, &mut self.advertise);
                let progress = rewrite.advance(&mut self.broker, self.changed, &mut edit);
                let progress = progress.map_err(|error| RelayError::of_rewrite(error, *api_key, size))?;
                let original = self.broker.window.released(left.saturating_sub(rewrite.left()));
                show_body(&mut self.tap, *body_len, original, rewrite.left());
                Ok(progress)
            }
            State::Passing { left } => Ok(self.broker.pass(left)),
            State::Dropping { left } => Ok(self.broker.discard(left)),
        }
    }
}

/// Turns an error's offset in the content of a frame into one in the frame.
fn after_prefix(error: RewriteError) -> RewriteError {
    if let RewriteError::Decode(error) = error { error.shifted(PREFIX).into() } else { error }
}

show!([A, O] Responses<'_, A, O>, |responses| { window: responses.broker.window });
show_step!(ResponseStep: Receive, Flush, Closed);
