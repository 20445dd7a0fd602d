//! Exchanges requests and responses with a broker. It needs neither the standard library nor a heap, so firmware can copy it.

use core::fmt;
use embedded_io::{Read, Write};
use kafka_view::frame::{self, FrameKind};
use kafka_view::io::{self, IoError};
use kafka_view::{DecodeError, EncodeError, Request, Window};

/// Far above the window's capacity, so that the error for a large response states its size.
const FRAME_LIMIT: usize = 100 << 20;

/// A connection with at most one request in flight.
pub struct Connection<S> {
    socket: S,
    client_id: &'static str,
    correlation_id: i32,
}

impl<S: Read + Write> Connection<S> {
    /// The socket should have a timeout, because a broker may never answer.
    pub fn new(socket: S, client_id: &'static str) -> Self {
        Connection { socket, client_id, correlation_id: 0 }
    }

    /// Sends a request, and receives its response. The window holds first the request and then the response.
    ///
    /// The response borrows only the window. To send another request while you read it, pass a second window.
    /// After an error, close the connection.
    pub fn exchange<'w, R: Request>(
        &mut self,
        request: &R,
        version: i16,
        window: &'w mut Window<'_>,
    ) -> Result<R::Response<'w>, ExchangeError<S::Error>> {
        // A connection that has failed may have left a part of a response.
        window.consume(window.unread().len());

        self.correlation_id = self.correlation_id.wrapping_add(1);
        let buf = window.space();
        let len = frame::encode_request(request, version, self.correlation_id, Some(self.client_id.into()), buf)
            .map_err(ExchangeError::Encode)?;
        io::send(&mut self.socket, &mut &buf[..len])?;

        let content = io::read_frame(&mut self.socket, window, FrameKind::Response, FRAME_LIMIT)?;
        let (received, response) = frame::decode_response::<R>(content, version).map_err(ExchangeError::Decode)?;
        if received != self.correlation_id {
            return Err(ExchangeError::CorrelationId { sent: self.correlation_id, received });
        }
        Ok(response)
    }
}

/// Why a request got no response. `E` is the socket's error.
#[derive(Debug)]
pub enum ExchangeError<E> {
    Encode(EncodeError),
    /// The connection has failed, or the response does not fit into the window.
    Io(IoError<E>),
    Decode(DecodeError),
    CorrelationId {
        sent: i32,
        received: i32,
    },
}

impl<E> From<IoError<E>> for ExchangeError<E> {
    fn from(error: IoError<E>) -> Self {
        ExchangeError::Io(error)
    }
}

impl<E: fmt::Display> fmt::Display for ExchangeError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExchangeError::Encode(error) => write!(f, "cannot encode the request: {error}"),
            ExchangeError::Io(error) => write!(f, "cannot get a response: {error}"),
            ExchangeError::Decode(error) => write!(f, "cannot decode the response: {error}"),
            ExchangeError::CorrelationId { sent, received } => {
                write!(f, "the response has correlation ID {received} instead of {sent}")
            }
        }
    }
}

impl<E: core::error::Error> core::error::Error for ExchangeError<E> {}
