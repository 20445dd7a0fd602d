//! The outcome of a shared producer's record that was not confirmed.

use crate::error::Error;
use core::fmt;

/// Why a record was not confirmed as stored. The variants match the other [outcomes](crate::producer::Outcome).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryError {
    /// The partition does not have the record.
    Refused(Error),
    /// The partition has the record once or not at all. Sending it again may duplicate it.
    Unknown(Error),
}

impl fmt::Display for DeliveryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DeliveryError::Refused(cause) => write!(f, "the record was refused: {cause}"),
            DeliveryError::Unknown(cause) => write!(f, "the record may or may not be stored: {cause}"),
        }
    }
}

impl core::error::Error for DeliveryError {}
