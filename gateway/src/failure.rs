//! Why a connection ended before its time.

use crate::policy::refuse;
use kafka_view::in_flight::CorrelationError;
use kafka_view::messages::header::RequestPreamble;
use kafka_view::rewrite::RewriteError;
use kafka_view::{DecodeError, EncodeError};
use std::{fmt, io};

/// Why a connection ended before its time.
#[derive(Debug)]
pub enum Failure {
    /// A peer closed the connection in the middle of something.
    Cut,
    /// The client closed the connection, and never asked for anything.
    Probe,
    /// A peer took no bytes for too long, or stopped within a message.
    Stalled,
    /// A peer was slow, and others needed the memory for its message.
    Slow,
    /// Other connections use all the memory for large messages.
    Memory,
    /// Other connections use up the bytes per second.
    Quota,
    /// A message needs more memory than this limit.
    Buffer(usize),
    /// An answer of this length exceeds all the memory that the listener may use.
    Answer(usize),
    /// A message is longer than this limit.
    Message(usize),
    Unreachable(String),
    Protocol(String),
    Correlation(CorrelationError),
    Decode(DecodeError),
    /// A guard could not read this request.
    Unreadable(RequestPreamble, DecodeError),
    Rewrite(RewriteError),
    Refusal(refuse::Error),
    Io(io::Error),
}

impl Failure {
    /// Whether the cause is a message's content or size, so that both connections still work.
    pub fn is_about_message(&self) -> bool {
        use Failure::{Answer, Buffer, Decode, Message, Protocol, Refusal, Rewrite, Unreadable};
        matches!(
            self,
            Answer(_) | Buffer(_) | Decode(_) | Message(_) | Protocol(_) | Refusal(_) | Rewrite(_) | Unreadable(..)
        )
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Cut => f.write_str("the connection was closed in the middle of a message"),
            Failure::Probe => f.write_str("the client asked for nothing"),
            Failure::Stalled => {
                f.write_str("nothing moved for limits.stall_seconds: the client or the cluster has stopped")
            }
            Failure::Slow => f.write_str("the peer was too slow while others waited for the memory of its message"),
            Failure::Memory => {
                f.write_str("other connections use all the memory for large messages: raise limits.memory")
            }
            Failure::Quota => f.write_str("other connections use up bytes_per_second: raise it"),
            Failure::Buffer(limit) => {
                write!(f, "a message that has to be seen whole needs more than {limit} bytes: raise limits.buffer")
            }
            Failure::Answer(len) => {
                write!(f, "a refusal of {len} bytes exceeds the listener's memory: raise limits.memory")
            }
            Failure::Message(limit) => write!(f, "a message has more than the {limit} bytes of limits.message"),
            Failure::Unreachable(reason) => write!(f, "the cluster cannot be reached: {reason}"),
            Failure::Protocol(reason) => f.write_str(reason),
            Failure::Correlation(error) => error.fmt(f),
            Failure::Decode(error) => write!(f, "not a valid Kafka message: {error}"),
            Failure::Unreadable(RequestPreamble { api_key, api_version, .. }, error) => {
                write!(f, "refused an unreadable {api_key} request of version {api_version}: {error}")
            }
            Failure::Rewrite(error) => write!(f, "a message could not be changed: {error}"),
            Failure::Refusal(error) => error.fmt(f),
            Failure::Io(error) => error.fmt(f),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe | io::ErrorKind::UnexpectedEof => Failure::Cut,
            _ => Failure::Io(error),
        }
    }
}

impl From<CorrelationError> for Failure {
    fn from(error: CorrelationError) -> Self {
        Failure::Correlation(error)
    }
}

impl From<refuse::Error> for Failure {
    fn from(error: refuse::Error) -> Self {
        Failure::Refusal(error)
    }
}

impl From<DecodeError> for Failure {
    fn from(error: DecodeError) -> Self {
        Failure::Decode(error)
    }
}

impl From<EncodeError> for Failure {
    fn from(error: EncodeError) -> Self {
        Failure::Rewrite(error.into())
    }
}

impl From<RewriteError> for Failure {
    fn from(error: RewriteError) -> Self {
        Failure::Rewrite(error)
    }
}
