//! Says why an attempt has failed, and whether another one may succeed.

use crate::connection::ExchangeError;
use kafka_view::io::IoError;
use kafka_view::{ApiKey, ErrorCode, ReadError, frame};
use std::io::ErrorKind::{InvalidInput, TimedOut, WouldBlock};
use std::{fmt, io};

/// A larger length is the start of another protocol's message, such as a TLS alert.
const MAX_PLAUSIBLE_LEN: usize = 100 << 20;

pub enum Failure {
    Connect(io::Error),
    Exchange(ExchangeError<io::Error>),
    Unsupported(ApiKey),
    Broker(ApiKey, ErrorCode),
    Partitions { count: usize },
    Print(io::Error),
}

impl Failure {
    /// Whether the broker asks for a retry, as it does while a coordinator is starting or after it has moved.
    pub fn is_retriable(&self) -> bool {
        matches!(self, Failure::Broker(_, code) if code.is_retriable())
    }

    pub fn is_unreachable(&self) -> bool {
        matches!(self, Failure::Connect(_) | Failure::Exchange(ExchangeError::Io(IoError::Io(_) | IoError::Closed)))
    }
}

impl From<ExchangeError<io::Error>> for Failure {
    fn from(error: ExchangeError<io::Error>) -> Self {
        Failure::Exchange(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Connect(error) if error.kind() == InvalidInput => write!(f, "{error}: expected HOST:PORT"),
            Failure::Connect(error) => write!(f, "cannot connect: {error}"),
            Failure::Exchange(ExchangeError::Io(error)) => match error {
                IoError::Io(error) if matches!(error.kind(), TimedOut | WouldBlock) => {
                    write!(f, "timed out waiting for a response")
                }
                IoError::Read(ReadError::Decode(error))
                    if error.frame_len().is_some_and(|len| len <= MAX_PLAUSIBLE_LEN) =>
                {
                    let needed = frame::PREFIX + error.frame_len().unwrap_or_default();
                    write!(f, "the response needs a buffer of {needed} bytes: raise BUFFER_LEN")
                }
                _ => write!(f, "{error} (does this port need TLS or SASL? The example supports neither)"),
            },
            Failure::Exchange(error) => error.fmt(f),
            Failure::Unsupported(api) => write!(f, "no version of {api} in common with the broker"),
            Failure::Broker(api, code) => write!(f, "{api} failed with {code}"),
            Failure::Partitions { count } => write!(f, "{count} of the group's partitions failed"),
            Failure::Print(error) => write!(f, "cannot print the offsets: {error}"),
        }
    }
}
