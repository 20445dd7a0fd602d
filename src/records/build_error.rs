//! Why a batch cannot be written.

use crate::codec::Codec;
use crate::compression::{CompressError, DecompressErrorKind};
use crate::error::{DecodeError, EncodeError};
use crate::show::padded;
use core::fmt;

/// Why a batch cannot be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum BuildError {
    /// The buffer is smaller than the batch.
    BufferTooSmall {
        /// The size of the batch in bytes, as far as known.
        needed: usize,
    },
    /// More than 2^31 - 1 bytes, records or headers.
    TooLarge,
    /// A batch without records whose last offset is unknown, or an empty payload for records.
    NoRecords,
    /// An offset that does not exceed the previous one, or is below the base offset.
    OffsetOrder,
    /// An offset that exceeds the base offset by 2^31 or more, the last offset in the settings, or 64 bits.
    OffsetRange,
    /// A new record's timestamp, a maximum timestamp or a delete horizon below -1, log append time without a maximum, or
    /// [`TimestampType::None`](super::TimestampType::None).
    Timestamp,
    /// A transaction, its end, an epoch or a sequence without a producer ID, or a producer ID below -1.
    ProducerId,
    /// A producer ID without an epoch.
    ProducerEpoch,
    /// A producer ID without a sequence.
    Sequence,
    /// A control record outside of a control batch, or a record in a control batch whose key has no control type. Also a
    /// control batch for a Produce request.
    Control,
    /// A leader change without the leader epoch.
    LeaderEpoch,
    /// A control record whose message cannot be encoded.
    Message(EncodeError),
    /// A batch below magic 2. Only magic 2 is written.
    Magic,
    /// The records cannot be compressed.
    Compress(CompressError),
    /// The buffer does not contain the suspended batch.
    OtherBuffer,
    /// A batch that is compressed already.
    Compressed(Codec),
    /// The checksum of the original batch is wrong. A new checksum would hide the damage.
    CrcMismatch,
    /// The original batch or one of its records is invalid. In a compressed batch, the offset of an invalid record counts in the
    /// decompressed bytes.
    Decode(DecodeError),
    /// The records of the original batch cannot be decompressed.
    Decompress(DecompressErrorKind),
    /// The number of records changed in a batch with sequence numbers: see [`Recipient::Broker`](super::Recipient::Broker).
    SequenceGap,
}

impl fmt::Display for BuildError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            f.write_str(match self {
                BuildError::BufferTooSmall { needed } => {
                    return write!(f, "buffer too small: {needed} bytes are needed");
                }
                BuildError::Message(error) => return write!(f, "control record: {error}"),
                BuildError::Compress(error) => return error.fmt(f),
                BuildError::Compressed(codec) => return write!(f, "the batch is already compressed with {codec}"),
                BuildError::Decode(error) => return error.fmt(f),
                BuildError::Decompress(kind) => return kind.fmt(f),
                BuildError::CrcMismatch => "checksum mismatch in the original batch",
                BuildError::SequenceGap => "another number of records would break the producer's sequence",
                BuildError::TooLarge => "more than 2^31 - 1 bytes, records or headers",
                BuildError::NoRecords => "a batch without records, or an empty payload for its records",
                BuildError::OffsetOrder => "offset must be above the previous one, and not below the base offset",
                BuildError::OffsetRange => "offset is too far above the base offset, or above the last offset",
                BuildError::Timestamp => {
                    "timestamp below -1, log append time without a maximum timestamp, or unknown timestamp type"
                }
                BuildError::ProducerId => {
                    "a transaction, epoch or sequence without a producer, or a negative producer id"
                }
                BuildError::ProducerEpoch => "a producer without an epoch",
                BuildError::Sequence => "a producer without a sequence",
                BuildError::Control => {
                    "a control record outside of a broker's control batch, or another record inside one"
                }
                BuildError::LeaderEpoch => "a change of leader without the leader's epoch",
                BuildError::Magic => "only batches of magic 2 are written",
                BuildError::OtherBuffer => "the buffer does not contain the suspended batch",
            })
        })
    }
}

impl core::error::Error for BuildError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            BuildError::Message(error) => Some(error),
            BuildError::Compress(error) => Some(error),
            BuildError::Decode(error) => Some(error),
            _ => None,
        }
    }
}
