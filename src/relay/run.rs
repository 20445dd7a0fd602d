//! Drives both halves of a relay in one future, on sockets of `embedded-io-async`.
//!
//! Each direction has a future that runs up to the boundary of a frame, and then hands its half back. So only the outer future
//! touches the requests in flight. It needs neither a lock nor a `RefCell`, which would keep it from being `Send`.

use super::Relay;
use super::error::{Peer, RelayError};
use super::requests::{RequestStep, Requests};
use super::requests_in_flight::RequestsInFlight;
use super::responses::{ResponseStep, Responses};
use super::tap::Tap;
use crate::rewrite::Address;
use core::error::Error;
use core::fmt;
use core::future::poll_fn;
use core::mem;
use core::pin::pin;
use core::task::{Poll, ready};
use embedded_io_async::{Read, Write};

/// Why [`Relay::run`] has ended early. `C` and `B` are the errors of the client's and the broker's socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum RunError<C, B> {
    /// An error of the client's socket.
    Client(C),
    /// An error of the broker's socket.
    Broker(B),
    /// An error of the relay.
    Relay(RelayError),
}

/// Which peers' writers are flushed after each message.
#[derive(Clone, Copy)]
pub(super) struct Flushes {
    client: bool,
    broker: bool,
}

impl Flushes {
    pub(super) const BOTH: Self = Flushes { client: true, broker: true };
}

/// A half of the relay with its sockets.
struct Direction<'h, H, R, W> {
    half: &'h mut H,
    from: R,
    to: W,
    /// Whether `to` is flushed after each message.
    flushes: bool,
}

/// What the direction from the client is doing.
enum ClientState<D> {
    Forwarding,
    /// The next request has to enter the table.
    Waiting(D),
    /// The client has sent its last request, and may still read responses.
    Closed,
}

impl<A, H, O, R, const IN_FLIGHT: usize> Relay<'_, A, O, R, IN_FLIGHT>
where
    A: FnMut(Address<'_>) -> Option<(H, u16)>,
    H: AsRef<str>,
    O: Tap,
    R: Tap,
{
    /// Promises that the writer of this peer's socket sends its bytes without a `flush`, which is usual for plain TCP and not for TLS.
    /// [`run`](Self::run) then does not flush it after each message.
    ///
    /// Use this with embassy-net. Its `flush` waits for the peer's ACK, so pipelined requests would get the rate of a single one.
    #[cfg_attr(docsrs, doc(cfg(feature = "embedded-io-async")))]
    #[must_use]
    pub const fn unbuffered(mut self, peer: Peer) -> Self {
        match peer {
            Peer::Client => self.flushes.client = false,
            Peer::Broker => self.flushes.broker = false,
        }
        self
    }

    /// Relays until the broker closes its connection, or until the client has closed its own and all of its requests are answered.
    /// It flushes both writers before it returns `Ok`. Close both connections afterwards.
    ///
    /// Once a broker has answered a Produce request with `acks` 0, `run` waits for the answers to the others too, because an answer to a
    /// closed socket resets the connection. If the client closes before the first such answer, that reset can still lose its last requests.
    ///
    /// `client` and `broker` are the reading and the writing half of each socket. Turn off Nagle's algorithm on both sockets, or
    /// it delays the ends of messages.
    ///
    /// Once the client has closed its connection, `run` flushes the broker's writer and drops it. With tokio's owned halves, that tells the
    /// broker to close too. It does nothing for embassy-net or a split TLS stream, and `run` has no timeouts of its own. So turn on
    /// keepalive or a timeout for the sockets, or a peer that vanishes keeps them forever. A broker that is alive but never answers needs
    /// a read timeout, because `run` does not notice a client's close while a request [waits](RequestStep::Wait).
    ///
    /// The future is `Send` if the sockets, the closures and the taps are, so `tokio::spawn` accepts it.
    ///
    /// # Errors
    /// An error of a socket, or a [`RelayError`].
    #[cfg_attr(docsrs, doc(cfg(feature = "embedded-io-async")))]
    #[expect(clippy::manual_async_fn, reason = "an `async fn` would store the relay twice")]
    pub fn run<C, B>(
        mut self,
        client: (impl Read<Error = C>, impl Write<Error = C>),
        broker: (impl Read<Error = B>, impl Write<Error = B>),
    ) -> impl Future<Output = Result<(), RunError<C, B>>> {
        async move {
            let Relay { requests, responses, flushes } = &mut self;
            let mut requests =
                Direction { half: requests, from: client.0, to: Some(broker.1), flushes: flushes.broker };
            let mut responses = Direction { half: responses, from: broker.0, to: client.1, flushes: flushes.client };
            {
                let mut in_flight = const { RequestsInFlight::<IN_FLIGHT>::new() };
                let mut next_request = pin!(forward_request(&mut requests));
                let mut next_response = pin!(forward_response(&mut responses));
                let mut client = ClientState::Forwarding;
                let mut is_in_response = false;
                poll_fn(|context| -> Poll<Result<(), RunError<C, B>>> {
                    // The responses come first, because they make room for requests.
                    while let Poll::Ready(responses) = next_response.as_mut().poll(context)? {
                        let Some(responses) = responses else { return Poll::Ready(Ok(())) };
                        is_in_response = responses.half.can_begin()?;
                        if is_in_response {
                            responses.half.begin(|| &mut in_flight)?;
                        }
                        next_response.set(forward_response(responses));
                    }
                    loop {
                        match mem::replace(&mut client, ClientState::Forwarding) {
                            ClientState::Forwarding => {
                                let requests = ready!(next_request.as_mut().poll(context))?;
                                client = requests.map_or(ClientState::Closed, ClientState::Waiting);
                            }
                            ClientState::Waiting(requests) => {
                                if !requests.half.begin(|| &mut in_flight)? {
                                    client = ClientState::Waiting(requests);
                                    return Poll::Pending;
                                }
                                next_request.set(forward_request(requests));
                            }
                            ClientState::Closed if !in_flight.expects_response() && !is_in_response => {
                                return Poll::Ready(Ok(()));
                            }
                            // Closing the broker's socket now would lose the requests that it has not read yet.
                            ClientState::Closed => {
                                client = ClientState::Closed;
                                return Poll::Pending;
                            }
                        }
                    }
                })
                .await?;
            }
            responses.to.flush().await.map_err(RunError::Client)?;
            if let Some(to_broker) = &mut requests.to {
                to_broker.flush().await.map_err(RunError::Broker)?;
            }
            Ok(())
        }
    }
}

/// Forwards the current request, and receives the start of the next one. If the client closes the connection, it drops the broker's
/// writer, and returns `None`.
async fn forward_request<'d, 'h, 'm, O: Tap, R: Read, W: Write>(
    direction: &'d mut Direction<'h, Requests<'m, O>, R, Option<W>>,
) -> Result<Option<&'d mut Direction<'h, Requests<'m, O>, R, Option<W>>>, RunError<R::Error, W::Error>> {
    let Direction { half, from, to: Some(to), flushes } = direction else { return Ok(None) };
    loop {
        match half.step()? {
            RequestStep::Receive => {
                let len = from.read(half.space()).await.map_err(RunError::Client)?;
                half.filled(len);
            }
            RequestStep::Send(bytes) => write_all(to, bytes, Peer::Broker, RunError::Broker).await?,
            RequestStep::Flush if *flushes => to.flush().await.map_err(RunError::Broker)?,
            RequestStep::Flush => {}
            RequestStep::Wait => return Ok(Some(direction)),
            RequestStep::Closed => break,
        }
    }
    to.flush().await.map_err(RunError::Broker)?;
    direction.to = None;
    Ok(None)
}

/// Forwards the current response, or else receives the start of the next one. Returns `None` if the broker closes the connection.
async fn forward_response<'d, 'h, 'm, A, H, O, R: Read, W: Write>(
    direction: &'d mut Direction<'h, Responses<'m, A, O>, R, W>,
) -> Result<Option<&'d mut Direction<'h, Responses<'m, A, O>, R, W>>, RunError<W::Error, R::Error>>
where
    A: FnMut(Address<'_>) -> Option<(H, u16)>,
    H: AsRef<str>,
    O: Tap,
{
    let Direction { half, from, to, flushes } = direction;
    while !half.can_begin()? {
        match half.step()? {
            ResponseStep::Receive => {
                let len = from.read(half.space()).await.map_err(RunError::Broker)?;
                half.filled(len);
            }
            ResponseStep::Send(bytes) => write_all(to, bytes, Peer::Client, RunError::Client).await?,
            ResponseStep::Flush => {
                if *flushes {
                    to.flush().await.map_err(RunError::Client)?;
                }
                break;
            }
            ResponseStep::Closed => return Ok(None),
        }
    }
    Ok(Some(direction))
}

/// Replaces `Write::write_all`, which panics if the socket accepts nothing.
async fn write_all<W: Write, C, B>(
    socket: &mut W,
    mut bytes: &[u8],
    peer: Peer,
    socket_error: impl Fn(W::Error) -> RunError<C, B>,
) -> Result<(), RunError<C, B>> {
    while !bytes.is_empty() {
        match socket.write(bytes).await.map_err(&socket_error)? {
            0 => return Err(RelayError::Truncated(peer).into()),
            len => bytes = bytes.get(len..).unwrap_or_default(),
        }
    }
    Ok(())
}

impl<C, B> From<RelayError> for RunError<C, B> {
    fn from(error: RelayError) -> Self {
        RunError::Relay(error)
    }
}

impl<C: fmt::Display, B: fmt::Display> fmt::Display for RunError<C, B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunError::Client(error) => write!(f, "the connection to the client has failed: {error}"),
            RunError::Broker(error) => write!(f, "the connection to the broker has failed: {error}"),
            RunError::Relay(error) => error.fmt(f),
        }
    }
}

impl<C: Error + 'static, B: Error + 'static> Error for RunError<C, B> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            RunError::Client(error) => Some(error),
            RunError::Broker(error) => Some(error),
            RunError::Relay(error) => Some(error),
        }
    }
}
