//! The direction from the broker to the client.

use super::error::{Peer, RelayError};
use super::incoming::Incoming;
use super::observer::Observer;
use super::report::Report;
use super::requests_in_flight::RequestsInFlight;
use crate::ApiKey;
use crate::frame::PREFIX;
use crate::in_flight::Received;
use crate::rewrite::{Address, ChunkedRewrite, Field, Piece, RewriteError, Rewriter, narrow_api_versions};
use crate::schema::Entity;
use core::ops::DerefMut;

/// The address of a broker that the gateway does not serve. The name is reserved, and never resolves (RFC 6761).
const UNREACHABLE: (&str, u16) = ("invalid", 0);

/// The half of a [`Relay`](super::Relay) that forwards responses from the broker to the client. It does no I/O itself.
pub struct Responses<'m, A, O> {
    broker: Incoming<'m>,
    /// The memory for a changed piece.
    changed: &'m mut [u8],
    state: State,
    observer: Observer<'m>,
    advertise: A,
    observe: O,
}

#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
enum State {
    /// The next frame has not been matched to its request.
    BetweenFrames,
    /// A narrowed ApiVersions response of `len` bytes comes next.
    Narrowed { len: usize },
    /// Any other response passes, with new addresses.
    Rewriting { api_key: ApiKey, rewrite: ChunkedRewrite },
    /// The frame has `left` more bytes, which pass unchanged.
    Passing { left: usize },
}

/// What to do next for [`Responses`].
#[derive(PartialEq, Eq)]
#[must_use]
pub enum ResponseStep<'r> {
    /// Read from the broker into [`space`](Responses::space), and call [`filled`](Responses::filled).
    Receive,
    /// Write all of these bytes to the client.
    Send(&'r [u8]),
    /// A response has ended. Flush the connection to the client, and wake the other half if it [waits](super::RequestStep::Wait).
    Flush,
    /// The broker has closed its connection, and all of its responses were sent. Close both connections.
    Closed,
}

impl<'m, A, H, O> Responses<'m, A, O>
where
    A: FnMut(Address<'_>) -> Option<(H, u16)>,
    H: AsRef<str>,
    O: FnMut(Report<'_>),
{
    pub(super) fn new(
        memory: &'m mut [u8],
        changed: &'m mut [u8],
        observer: &'m mut [u8],
        advertise: A,
        observe: O,
    ) -> Self {
        Responses {
            broker: Incoming::new(Peer::Broker, memory),
            changed,
            state: State::BetweenFrames,
            observer: Observer::new(observer),
            advertise,
            observe,
        }
    }

    /// Returns the next step. At the start of a response, it calls `lock` to get at the shared table.
    ///
    /// # Errors
    /// A [`RelayError`] that concerns the broker, or an advertised address.
    pub fn next<G>(&mut self, lock: impl FnOnce() -> G) -> Result<ResponseStep<'_>, RelayError>
    where
        G: DerefMut<Target = RequestsInFlight>,
    {
        if self.can_begin()? {
            self.begin(&mut lock())?;
        }
        self.step()
    }

    /// The memory for the broker's next bytes. It is not empty after [`Receive`](ResponseStep::Receive).
    pub fn space(&mut self) -> &mut [u8] {
        self.broker.window.space()
    }

    /// Reports that the first `len` bytes of the [space](Self::space) were received. As with `read`, 0 means that the broker has
    /// closed the connection.
    pub fn filled(&mut self, len: usize) {
        self.broker.filled(len);
    }

    /// Whether enough of the next frame has arrived to [`begin`](Self::begin) it.
    pub(super) fn can_begin(&self) -> Result<bool, RelayError> {
        let State::BetweenFrames = self.state else { return Ok(false) };
        Ok(self.broker.frame_start()?.is_some_and(|start| start.is_ready))
    }

    /// Matches the next frame to its request. It calls none of the user's closures, because the table may be locked.
    pub(super) fn begin(&mut self, in_flight: &mut RequestsInFlight) -> Result<(), RelayError> {
        let Some(start) = self.broker.frame_start()? else { return Ok(()) };
        let received = in_flight.table.response(start.content);
        let Received::Response(response) = received.map_err(|error| RelayError::Correlation(Peer::Broker, error))?
        else {
            self.state = State::Passing { left: start.size };
            return Ok(());
        };
        let api_key = response.request.api_key;
        let size = self.broker.window.capacity();
        let too_small = RelayError::ResponseBufferTooSmall { api_key, size };
        if api_key == ApiKey::API_VERSIONS {
            if start.size > size {
                return Err(too_small);
            }
            let len = narrow_api_versions(start.content, response.version, ApiKey::versions, self.changed);
            let len = len.map_err(|error| RelayError::of_rewrite(after_prefix(error), api_key, size))?;
            self.broker.window.consume(start.size);
            self.state = State::Narrowed { len };
            return Ok(());
        }
        let rewrite = match ChunkedRewrite::response(api_key, response.version, self.broker.window.unread(), usize::MAX)
        {
            Ok(rewrite) => rewrite,
            Err(error) if error.is_incomplete() => return Err(too_small),
            Err(error) => return Err(RelayError::Invalid(Peer::Broker, error)),
        };
        self.state = State::Rewriting { api_key, rewrite };
        self.observer.begin(api_key, response.version, response.context);
        Ok(())
    }

    /// Returns the next step that does not need the table.
    pub(super) fn step(&mut self) -> Result<ResponseStep<'_>, RelayError> {
        match &mut self.state {
            State::BetweenFrames if self.broker.has_ended() => Ok(ResponseStep::Closed),
            State::BetweenFrames => self.broker.check_open().map(|()| ResponseStep::Receive),
            State::Narrowed { len } => {
                let bytes = self.changed.get(..*len).unwrap_or_default();
                self.state = State::Passing { left: 0 };
                Ok(ResponseStep::Send(bytes))
            }
            State::Rewriting { api_key, rewrite } => {
                let size = self.broker.window.capacity();
                let receive = self.broker.check_open().map(|()| ResponseStep::Receive);
                let mut rewriter =
                    Rewriter::new(Entity::ADDRESSES, |field| replace_address(field, &mut self.advertise));
                let piece = rewrite.next(&mut rewriter, &mut self.broker.window, self.changed);
                match piece.map_err(|error| RelayError::of_rewrite(error, *api_key, size))? {
                    Piece::More => receive,
                    Piece::Send(bytes) => {
                        self.observer.read(bytes, &mut self.observe);
                        Ok(ResponseStep::Send(bytes))
                    }
                    Piece::End => {
                        self.state = State::BetweenFrames;
                        Ok(ResponseStep::Flush)
                    }
                }
            }
            State::Passing { left: 0 } => {
                self.state = State::BetweenFrames;
                Ok(ResponseStep::Flush)
            }
            State::Passing { left } => Ok(self.broker.pass(left)?.map_or(ResponseStep::Receive, ResponseStep::Send)),
        }
    }
}

fn replace_address<H: AsRef<str>>(field: &mut Field<'_, '_>, advertise: impl FnOnce(Address<'_>) -> Option<(H, u16)>) {
    let Some(address) = field.address() else { return };
    let advertised = advertise(address);
    let (host, port) = advertised.as_ref().map_or(UNREACHABLE, |(host, port)| (host.as_ref(), *port));
    field.replace_address(host, port);
}

/// Turns an error's offset in the content of a frame into one in the frame.
fn after_prefix(error: RewriteError) -> RewriteError {
    if let RewriteError::Decode(error) = error { error.shifted(PREFIX).into() } else { error }
}

show!([A, O] Responses<'_, A, O>, |responses| { window: responses.broker.window });
show_step!(ResponseStep: Receive, Flush, Closed);
