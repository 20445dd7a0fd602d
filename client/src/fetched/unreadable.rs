//! The reasons why a consumer cannot deliver a record or a batch.

use core::fmt;
use kafka_view::compression::Codec;
use kafka_view::{DecodeError, DecodeErrorKind, ReadError};

/// Why a consumer cannot read a record or a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Unreadable {
    /// The record does not fit into the record buffer.
    #[non_exhaustive]
    TooLarge {
        /// The size of a record buffer that holds it, in bytes.
        needed: usize,
    },
    /// The batch is compressed, and the consumer has no decompressor.
    Compressed(Codec),
    /// The batch is corrupt, or needs another codec, a larger window, a larger decompressor or more heap.
    Batch(ReadError),
    /// An offset or a length contradicts the batch or its neighbors.
    Inconsistent,
    /// The batch holds more or fewer records than its header says.
    RecordCount,
    /// A [streamed](super::BatchMode::STREAMED) batch was fetched again, and differs from the records that have been handed
    /// over. They were damaged on the way, or the log has changed.
    Changed,
    /// The batch is within the consumer's memory limit, but the system has refused the memory.
    #[non_exhaustive]
    OutOfMemory {
        /// The size of the failed allocation, in bytes.
        needed: usize,
    },
}

impl Unreadable {
    /// Whether this consumer lacks the memory or the codec, as opposed to the data being corrupt.
    #[must_use]
    pub const fn is_configuration(&self) -> bool {
        match self {
            Self::TooLarge { .. }
            | Self::OutOfMemory { .. }
            | Self::Compressed(_)
            | Self::Batch(ReadError::WindowTooSmall { .. }) => true,
            Self::Batch(ReadError::Decompress(error)) => error.kind.is_configuration(),
            Self::Batch(ReadError::Decode(error)) => matches!(error.kind, DecodeErrorKind::UnsupportedMagic(0 | 1)),
            Self::Batch(_) | Self::Inconsistent | Self::RecordCount | Self::Changed => false,
        }
    }
}

impl From<DecodeError> for Unreadable {
    fn from(error: DecodeError) -> Self {
        Self::Batch(error.into())
    }
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLarge { needed } => write!(f, "the record needs a record buffer of {needed} bytes"),
            Self::OutOfMemory { needed } => write!(f, "allocating {needed} bytes has failed"),
            Self::Compressed(codec) => write!(f, "the batch needs a decompressor for {codec}"),
            Self::Batch(error) => error.fmt(f),
            Self::Inconsistent => f.write_str("the batch has inconsistent offsets or lengths"),
            Self::RecordCount => f.write_str("the batch's record count does not match its records"),
            Self::Changed => {
                f.write_str("the batch differs from the records that were handed over before its checksum")
            }
        }
    }
}

impl core::error::Error for Unreadable {}
