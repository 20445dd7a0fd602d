//! Errors of a share consumer.

use crate::broker_error::BrokerError;
use crate::read_error::ReadError;
use core::fmt;

/// An error while reading or acknowledging acquired records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ShareError {
    /// The broker refused the request, or the fetch from a partition.
    Broker(BrokerError),
    /// A batch is corrupt, or needs another codec or more memory.
    Batch(ReadError),
    /// A range of offsets is negative or reversed, or a response lists it out of order.
    InvalidRange,
    /// The [`Acknowledgements`](super::Acknowledgements) have no room for another range. Send and clear them, then try
    /// again.
    Full,
}

impl From<BrokerError> for ShareError {
    fn from(error: BrokerError) -> Self {
        ShareError::Broker(error)
    }
}

impl fmt::Display for ShareError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShareError::Broker(error) => error.fmt(f),
            ShareError::Batch(error) => error.fmt(f),
            ShareError::InvalidRange => f.pad("offset range is negative, reversed or out of order"),
            ShareError::Full => f.pad("no room for another acknowledgement range"),
        }
    }
}

impl core::error::Error for ShareError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            ShareError::Broker(error) => Some(error),
            ShareError::Batch(error) => Some(error),
            ShareError::InvalidRange | ShareError::Full => None,
        }
    }
}
