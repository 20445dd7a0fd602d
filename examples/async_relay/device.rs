//! Relays one connection between a Kafka client and a broker, and shows the client another address instead of the broker's: `async`,
//! without a heap or the standard library. A message may be much larger than the memory.
//!
//! A list of addresses has to fit into 10 KiB, before and after the change, or the connection ends. A FindCoordinator response
//! has an address for each group, so an admin tool can ask for about 200 groups at once, if a group ID and a host name add
//! up to 35 bytes. For more, enlarge `responses` and `changed` in [`Memory`].

use core::cell::RefCell;
use core::future::poll_fn;
use core::pin::pin;
use core::task::Poll;
use embedded_io_async::{Read, Write};
use kafka_view::frame::{self, PREFIX};
use kafka_view::in_flight::{CorrelationError, InFlight, Received};
use kafka_view::rewrite::{ChunkedRewrite, Piece, RewriteError, Rewriter, mask_api_versions, narrow_api_versions};
use kafka_view::schema::Entity;
use kafka_view::{ApiKey, DecodeError, Window};

/// Larger messages end the connection. This costs no memory.
const MAX_MESSAGE: usize = 100 << 20;

/// The memory of a connection.
pub struct Memory {
    requests: [u8; 4 << 10],
    responses: [u8; 10 << 10],
    /// Where changed bytes are written.
    changed: [u8; 10 << 10],
}

impl Memory {
    pub const fn new() -> Self {
        Memory { requests: [0; 4 << 10], responses: [0; 10 << 10], changed: [0; 10 << 10] }
    }
}

/// Why a connection ended before its time.
#[allow(dead_code, reason = "the details are for callers that print them")]
#[derive(Debug)]
pub enum RelayError {
    /// A peer closed the connection in the middle of a message, or an error of the network.
    Io,
    Decode(DecodeError),
    Correlation(CorrelationError),
    Rewrite(RewriteError),
}

impl From<DecodeError> for RelayError {
    fn from(error: DecodeError) -> Self {
        RelayError::Decode(error)
    }
}

impl From<RewriteError> for RelayError {
    fn from(error: RewriteError) -> Self {
        RelayError::Rewrite(error)
    }
}

/// Relays until one side closes the connection. Clients reach the node with the ID `n` at `host` and the port `first_port + n`.
pub async fn relay(
    (from_client, to_client): (impl Read, impl Write),
    (from_broker, to_broker): (impl Read, impl Write),
    host: &str,
    first_port: u16,
    memory: &mut Memory,
) -> Result<(), RelayError> {
    let in_flight = RefCell::new(InFlight::<8>::new());
    let Memory { requests: window, responses: other, changed } = memory;
    let mut requests = pin!(requests(from_client, to_broker, &in_flight, Window::new(window)));
    let mut responses =
        pin!(responses(from_broker, to_client, &in_flight, Window::new(other), changed, host, first_port));
    // The responses come first, because requests may wait for them.
    poll_fn(|context| match responses.as_mut().poll(context) {
        Poll::Pending => requests.as_mut().poll(context),
        ready => ready,
    })
    .await
}

async fn requests(
    mut from: impl Read,
    mut to: impl Write,
    in_flight: &RefCell<InFlight<8>>,
    mut window: Window<'_>,
) -> Result<(), RelayError> {
    while receive(&mut from, &mut window, PREFIX).await? {
        let kind = in_flight.borrow().request_kind();
        let len = PREFIX + frame::length(window.unread(), kind, MAX_MESSAGE)?;
        // The start of a request is enough to know what it is.
        let start = len.min(window.capacity());
        receive(&mut from, &mut window, start).await?;
        poll_fn(|_| {
            let content = window.unread().get(PREFIX..start).unwrap_or_default();
            match in_flight.borrow_mut().request(content) {
                Err(CorrelationError::Full) => Poll::Pending,
                result => Poll::Ready(result),
            }
        })
        .await
        .map_err(RelayError::Correlation)?;
        let mut left = len;
        if let Some(start) = mask_api_versions(window.unread()) {
            to.write_all(&start).await.map_err(|_| RelayError::Io)?;
            window.consume(start.len());
            left -= start.len();
        }
        pass(&mut from, &mut to, &mut window, left).await?;
    }
    Ok(())
}

async fn responses(
    mut from: impl Read,
    mut to: impl Write,
    in_flight: &RefCell<InFlight<8>>,
    mut window: Window<'_>,
    changed: &mut [u8],
    host: &str,
    first_port: u16,
) -> Result<(), RelayError> {
    let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
        let Some(address) = field.address() else { return };
        let port = address.broker_id.and_then(|id| first_port.checked_add(id.try_into().ok()?));
        // Clients cannot connect to port 0, so they do not reach the wrong node.
        field.replace_address(host, port.unwrap_or(0));
    });
    while receive(&mut from, &mut window, PREFIX).await? {
        let kind = in_flight.borrow().response_kind();
        let len = PREFIX + frame::length(window.unread(), kind, MAX_MESSAGE)?;
        let start = len.min(window.capacity());
        receive(&mut from, &mut window, start).await?;
        let content = window.unread().get(PREFIX..start).unwrap_or_default();
        let received = in_flight.borrow_mut().response(content).map_err(RelayError::Correlation)?;
        let Received::Response(response) = received else {
            pass(&mut from, &mut to, &mut window, len).await?;
            continue;
        };
        if response.request.api_key == ApiKey::API_VERSIONS {
            let n = narrow_api_versions(content, response.version, ApiKey::versions, changed)?;
            to.write_all(changed.get(..n).unwrap_or_default()).await.map_err(|_| RelayError::Io)?;
            to.flush().await.map_err(|_| RelayError::Io)?;
            window.consume(len);
            continue;
        }
        let mut message =
            ChunkedRewrite::response(response.request.api_key, response.version, window.unread(), MAX_MESSAGE)?;
        loop {
            match message.next(&mut rewriter, &mut window, changed)? {
                Piece::Send(bytes) => to.write_all(bytes).await.map_err(|_| RelayError::Io)?,
                Piece::End => break,
                Piece::More => {
                    let wanted = window.unread().len() + 1;
                    receive(&mut from, &mut window, wanted).await?;
                }
            }
        }
        to.flush().await.map_err(|_| RelayError::Io)?;
    }
    Ok(())
}

/// Passes on a message of this length as it arrives.
async fn pass(
    from: &mut impl Read,
    to: &mut impl Write,
    window: &mut Window<'_>,
    len: usize,
) -> Result<(), RelayError> {
    let mut left = len;
    while left > 0 {
        receive(from, window, 1).await?;
        let n = left.min(window.unread().len());
        to.write_all(window.unread().get(..n).unwrap_or_default()).await.map_err(|_| RelayError::Io)?;
        window.consume(n);
        left -= n;
    }
    to.flush().await.map_err(|_| RelayError::Io)
}

/// Receives until the window has this many bytes. `false` if the connection ends before the first one.
async fn receive(from: &mut impl Read, window: &mut Window<'_>, wanted: usize) -> Result<bool, RelayError> {
    while window.unread().len() < wanted {
        let n = from.read(window.space()).await.map_err(|_| RelayError::Io)?;
        if n == 0 {
            return if window.unread().is_empty() { Ok(false) } else { Err(RelayError::Io) };
        }
        window.filled(n);
    }
    Ok(true)
}
