//! Why a connection ended before its time, and which side caused it.

use kafka_view::in_flight::CorrelationError;
use kafka_view::messages::header::RequestPreamble;
use kafka_view::rewrite::RewriteError;
use kafka_view::{ApiKey, DecodeError, EncodeError, ErrorCode, ReadError};
use std::{fmt, io};

/// Where to look for the cause of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Client,
    Cluster,
    /// One of the gateway's limits.
    Gateway,
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Side::Client => "client",
            Side::Cluster => "cluster",
            Side::Gateway => "gateway",
        })
    }
}

/// The failure that ended a session.
#[derive(Debug, thiserror::Error)]
#[error("{failure}")]
pub struct SessionError {
    pub side: Side,
    pub failure: Failure,
}

/// The error of a higher layer, which is only reported.
type Source = Box<dyn std::error::Error + Send + Sync>;

/// Why a frame could not be relayed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error("the {0} closed the connection in the middle of a message")]
    Cut(Side),
    #[error("nothing moved for limits.stall_seconds: the {0} has stopped")]
    Stalled(Side),
    #[error("the {0} was too slow while others waited for the memory of its message")]
    Slow(Side),
    #[error("the connection to the {0} failed: {1}")]
    Io(Side, io::Error),
    #[error("the client asked for nothing")]
    Silent,
    #[error("the broker closed the connection without answering any request")]
    Unanswered,
    #[error("the cluster cannot be reached: {0}")]
    Unreachable(Source),
    #[error("re-authentication failed: {0}")]
    Reauthentication(Source),
    #[error("the cluster names no node {0}")]
    UnknownNode(i32),
    #[error("the client logged in before the address of node {0} was known: its next connection will reach that node")]
    LoginElsewhere(i32),

    #[error("other connections use all the memory for large messages: raise limits.memory")]
    Memory,
    #[error("a message that has to be seen whole needs more than {0} bytes: raise limits.buffer")]
    Buffer(usize),
    #[error("a tenant's entries in a list exceed the listener's {0} bytes of memory: raise limits.memory")]
    List(usize),
    #[error("a refusal of {0} bytes exceeds the listener's memory: raise limits.memory")]
    Answer(usize),
    #[error("a message has more than the {0} bytes of limits.message")]
    Message(usize),

    #[error(transparent)]
    Protocol(#[from] Violation),
    #[error(transparent)]
    Correlation(#[from] CorrelationError),
    #[error(transparent)]
    Refusal(#[from] RefusalError),
    #[error("not a valid Kafka message: {0}")]
    Decode(#[from] DecodeError),
    #[error("a message could not be changed: {0}")]
    Rewrite(#[from] RewriteError),
}

/// What a peer must not send.
#[derive(Debug, thiserror::Error)]
pub enum Violation {
    #[error("the client speaks TLS, but the listener has no [listener.tls]")]
    TlsClient,
    #[error("the client speaks HTTP, not Kafka")]
    HttpClient,
    #[error("the cluster speaks TLS on this port: add [upstream.tls]")]
    TlsCluster,
    #[error("the cluster does not speak Kafka on this port")]
    OtherCluster,
    #[error("the client uses {} version {}, which this listener does not allow", .0.api_key, .0.api_version)]
    Version(RequestPreamble),
    #[error("the client sent an invalid SASL token")]
    Token,
    #[error("the header of a request is invalid")]
    Header,
    #[error("the start of a Produce request is invalid")]
    ProduceStart,
    #[error("refused an unreadable {api} request of version {version}: {1}", api = .0.api_key, version = .0.api_version)]
    Unreadable(RequestPreamble, DecodeError),
    /// A guard refused a request whose start had gone upstream.
    #[error("cut off a {0} request: {1}")]
    CutOff(ApiKey, ErrorCode),
    /// Closing the connection is the only way to tell the producer. Kafka does the same.
    #[error("refused a Produce request with acks=0: {0}")]
    RefusedOneWay(ErrorCode),
}

/// Why a request cannot be answered with an error.
#[derive(Debug, thiserror::Error)]
pub enum RefusalError {
    #[error("the gateway does not know this version of {0}")]
    Unknown(ApiKey),
    #[error("a request is too large to refuse it: it has more than 20,000 parts, or many long names")]
    TooLarge,
    #[error("not a valid Kafka message: {0}")]
    Decode(#[from] DecodeError),
    #[error("a request cannot be refused: {0}")]
    Read(#[from] ReadError),
    #[error("a refusal cannot be written: {0}")]
    Encode(#[from] EncodeError),
}

impl Failure {
    /// A failed read or write on the connection to `peer`.
    pub fn io(peer: Side, error: io::Error) -> Self {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, NotConnected, UnexpectedEof};
        match error.kind() {
            ConnectionReset | BrokenPipe | NotConnected | UnexpectedEof => Failure::Cut(peer),
            _ => Failure::Io(peer, error),
        }
    }

    /// Whether a connection has failed. Otherwise, earlier requests can still get their responses.
    pub fn is_about_connection(&self) -> bool {
        use Failure::*;
        matches!(
            self,
            Cut(_) | Stalled(_) | Slow(_) | Io(..) | Silent | Unanswered | Unreachable(_) | Reauthentication(_)
        )
    }

    /// Finds the side that caused this failure of a frame from `sender`.
    pub fn in_frame_from(self, sender: Side) -> SessionError {
        use Failure::*;
        let side = match self {
            Cut(side) | Stalled(side) | Slow(side) | Io(side, _) => side,
            Unanswered | Unreachable(_) | Reauthentication(_) | UnknownNode(_) => Side::Cluster,
            LoginElsewhere(_) => Side::Gateway,
            Memory | Buffer(_) | List(_) | Answer(_) | Message(_) | Refusal(RefusalError::TooLarge) => Side::Gateway,
            Silent | Protocol(_) | Correlation(_) | Decode(_) | Rewrite(_) | Refusal(_) => sender,
        };
        SessionError { side, failure: self }
    }
}

impl From<EncodeError> for Failure {
    fn from(error: EncodeError) -> Self {
        Failure::Rewrite(error.into())
    }
}
