//! The connection error of a shared producer. It copies its details, because the producer's task overwrites the originals.

use crate::adapters::TokioNetwork;
use crate::error::Error;
use crate::producer::Producer;
use core::fmt;
use std::string::{String, ToString};
use tokio::io::{AsyncRead, AsyncWrite};

/// Why a [`SharedProducer`](super::SharedProducer) cannot reach its cluster. `Display` adds what the broker or the network said.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConnectError {
    /// What went wrong.
    pub error: Error,
    details: Option<String>,
}

impl ConnectError {
    pub(super) fn new<S: AsyncRead + AsyncWrite + Unpin>(
        error: Error,
        machine: &Producer<'_>,
        network: &TokioNetwork<S>,
    ) -> Self {
        let login = machine.login_failure().map(|failure| failure.to_string());
        let socket = network.last_error().filter(|_| matches!(error, Error::Network(_))).map(ToString::to_string);
        ConnectError { error, details: login.or(socket) }
    }
}

impl From<Error> for ConnectError {
    fn from(error: Error) -> Self {
        ConnectError { error, details: None }
    }
}

impl fmt::Display for ConnectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.error.fmt(f)?;
        if let Some(details) = &self.details {
            write!(f, " ({details})")?;
        }
        Ok(())
    }
}

impl core::error::Error for ConnectError {}
