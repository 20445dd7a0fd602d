//! Errors of everything that reads in chunks.

use crate::compression::DecompressError;
use crate::error::DecodeError;
use crate::show::padded;
use crate::window::Halt;
use core::fmt;

/// An error while reading a message or its records in chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ReadError {
    /// Invalid bytes. The offset counts from the start of the message body, or of the records field for an error in its
    /// records.
    Decode(DecodeError),
    /// A compressed batch that cannot be decompressed. The offset counts from the start of its payload.
    Decompress(DecompressError),
    /// An invalid record in a compressed batch. The offset counts in the decompressed bytes.
    Decompressed(DecodeError),
    /// The [`Window`](crate::Window) cannot hold the next item. To continue, move the unread bytes into a larger one.
    ///
    /// In [`Next::Records`](crate::events::Next::Records) it is too late for that. An uncompressed record is skipped alone.
    /// For a compressed batch, the rest of the batch is skipped.
    WindowTooSmall {
        /// The minimum capacity.
        needed: usize,
    },
}

impl From<DecodeError> for ReadError {
    fn from(error: DecodeError) -> Self {
        ReadError::Decode(error)
    }
}

impl From<DecompressError> for ReadError {
    fn from(error: DecompressError) -> Self {
        ReadError::Decompress(error)
    }
}

impl From<DecodeError> for Halt<ReadError> {
    fn from(error: DecodeError) -> Self {
        Halt::Error(error.into())
    }
}

impl From<DecompressError> for Halt<ReadError> {
    fn from(error: DecompressError) -> Self {
        Halt::Error(error.into())
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self {
            ReadError::Decode(error) => error.fmt(f),
            ReadError::Decompress(error) => write!(f, "{error} of the compressed records"),
            ReadError::Decompressed(error) => write!(f, "{error} of the decompressed records"),
            ReadError::WindowTooSmall { needed } => write!(f, "window too small: at least {needed} bytes are needed"),
        })
    }
}

impl core::error::Error for ReadError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            ReadError::Decode(error) | ReadError::Decompressed(error) => Some(error),
            ReadError::Decompress(error) => Some(error),
            ReadError::WindowTooSmall { .. } => None,
        }
    }
}
