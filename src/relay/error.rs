//! Why a relay ends its connection.

use crate::ApiKey;
use crate::error::{DecodeError, EncodeError};
use crate::in_flight::CorrelationError;
use crate::rewrite::RewriteError;
use crate::show::padded;
use core::fmt;

/// One end of a relayed connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Peer {
    /// The client.
    Client,
    /// The broker.
    Broker,
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Peer::Client => "the client",
            Peer::Broker => "the broker",
        })
    }
}

/// Why a relay cannot continue. Close the connections to the client and to the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum RelayError {
    /// The peer closed its connection in the middle of a message.
    Truncated(Peer),
    /// The peer sent an invalid frame or message. The offset counts from the start of the frame.
    Invalid(Peer, DecodeError),
    /// The peer sent a frame that does not fit into the conversation.
    Correlation(Peer, CorrelationError),
    /// The client used an API or a version that the relay has not offered, or does not speak Kafka's protocol. The relay did not
    /// forward the request, because it could not have read the response.
    UnsupportedRequest {
        /// The API.
        api_key: ApiKey,
        /// The version.
        version: i16,
    },
    /// The client sent a Produce request that is invalid before its `acks`. The relay did not forward the request, because it could not
    /// have matched later responses.
    InvalidRequest,
    /// The client has started a TLS handshake. The relay needs plaintext, so terminate TLS in the sockets that you give it.
    TlsClient,
    /// An advertised address cannot be encoded, because its host is too long.
    InvalidAddress(EncodeError),
    /// The start of a Produce request, up to its `acks`, does not fit into the buffer `REQUESTS` of the [`Memory`](super::Memory).
    RequestBufferTooSmall {
        /// The size of the buffer in bytes.
        size: usize,
    },
    /// An ApiVersions response, an address, or the addresses of new leaders do not fit into the buffer `RESPONSES` of the [`Memory`](super::Memory).
    ResponseBufferTooSmall {
        /// The API of the response.
        api_key: ApiKey,
        /// The size of the buffer in bytes.
        size: usize,
    },
}

impl RelayError {
    /// Converts the error of changing a response in buffers of this size.
    pub(super) fn of_rewrite(error: RewriteError, api_key: ApiKey, size: usize) -> Self {
        match error {
            RewriteError::Decode(error) => RelayError::Invalid(Peer::Broker, error),
            RewriteError::Encode(cause) if !is_lack_of_memory(error) => RelayError::InvalidAddress(cause),
            RewriteError::Encode(_) | RewriteError::WindowTooSmall { .. } => {
                RelayError::ResponseBufferTooSmall { api_key, size }
            }
        }
    }
}

/// Whether larger buffers would have avoided the error.
pub(super) const fn is_lack_of_memory(error: RewriteError) -> bool {
    match error {
        RewriteError::Decode(_) => false,
        RewriteError::Encode(error) => error.needed().is_some(),
        RewriteError::WindowTooSmall { .. } => true,
    }
}

impl fmt::Display for RelayError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self {
            RelayError::Truncated(peer) => write!(f, "{peer} closed the connection in the middle of a message"),
            RelayError::Invalid(peer, error) => write!(f, "{peer} sent an invalid message: {error}"),
            RelayError::Correlation(peer, error) => write!(f, "{peer} sent an unexpected frame: {error}"),
            RelayError::UnsupportedRequest { api_key, version } => {
                write!(
                    f,
                    "the client does not speak Kafka's protocol, or uses an unknown version: API {api_key}, version {version}"
                )
            }
            RelayError::InvalidRequest => {
                f.write_str("the client sent a Produce request whose header or transactional ID is invalid")
            }
            RelayError::TlsClient => f.write_str("the client speaks TLS, but the relay expects plaintext"),
            RelayError::InvalidAddress(error) => write!(f, "an advertised address cannot be encoded: {error}"),
            RelayError::RequestBufferTooSmall { size } => {
                write!(f, "the relay's buffer REQUESTS of {size} bytes is too small for the start of this request")
            }
            RelayError::ResponseBufferTooSmall { api_key, size } => {
                write!(f, "the relay's buffer RESPONSES of {size} bytes is too small for this {api_key} response")
            }
        })
    }
}

impl core::error::Error for RelayError {}
