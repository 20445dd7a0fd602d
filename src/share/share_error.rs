//! Errors of a share consumer.

use crate::broker_error::{BrokerError, ErrorScope, write_throttle};
use crate::error::DecodeError;
use crate::error::DecodeErrorKind::{Compressed, FrameTooLarge};
use crate::error_code::ErrorCode;
use crate::read_error::ReadError;
use crate::show::padded;
use core::fmt;

/// An error while decoding a ShareFetch response, or while reading or acknowledging its acquired records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ShareError {
    /// The broker refused the request, or the fetch from a partition.
    Broker(BrokerError),
    /// A batch is corrupt, or needs another codec or more memory. [`is_configuration`](Self::is_configuration) tells which.
    Batch(ReadError),
    /// Batches overlap or go backwards, so a base offset is corrupt.
    BatchOrder,
    /// A range of offsets is negative or reversed, or a response lists it out of order.
    InvalidRange,
    /// The [`Acknowledgements`](super::Acknowledgements) have no room for another range. Send and clear them, then try
    /// again.
    Full,
    /// The response or its frame cannot be decoded.
    Decode(DecodeError),
    /// The broker refused the acknowledgements that the request carried for a partition, so their records may come again.
    Acknowledge(BrokerError),
    /// The broker refused both the fetch from a partition and its acknowledgements, as after a change of leader. Only a
    /// [`ChunkedAcquiredReader`](super::ChunkedAcquiredReader) joins the two, because it returns one error for each event.
    FetchAndAcknowledge {
        /// The partition index.
        partition_index: i32,
        /// The error of the fetch.
        error_code: ErrorCode,
        /// The error of the acknowledgements.
        acknowledge_error_code: ErrorCode,
    },
    /// The fetch exceeded a quota: the response has a throttle time, but no acquired range. Kafka drops the records of such a fetch
    /// after it has counted their delivery. The response does not show whether there were any, so an idle fetch fails too.
    ///
    /// Kafka still handles the acknowledgements that the fetch carried, and the readers report their errors before this one. To
    /// acknowledge or renew without fetching, use ShareAcknowledge.
    ///
    /// This is a [configuration error](Self::is_configuration). Waiting for the throttle time does not help, because the next
    /// fetch exceeds the quota again. Raise the quota, or use the share consumer of `kafka-view-client`, which paces its fetches.
    Throttled {
        /// The throttle time in milliseconds.
        throttle_time_ms: i32,
    },
}

impl ShareError {
    /// Whether this member lacks the memory, limit, codec or quota for a response or a batch, as opposed to the data being
    /// corrupt.
    ///
    /// Stop consuming, and correct the configuration before the member starts again. Otherwise every delivery fails in the same
    /// way, until the broker archives the records. So do not restart automatically. When reading in chunks, corruption can also
    /// cause such an error; a checksum mismatch then follows at the end of the batch.
    ///
    /// That includes [`WindowTooSmall`](ReadError::WindowTooSmall) and [`FrameTooLarge`], because the broker has already acquired
    /// the records of a response that does not fit.
    #[must_use]
    pub const fn is_configuration(&self) -> bool {
        match self {
            ShareError::Batch(ReadError::Decompress(error)) => error.kind.is_configuration(),
            ShareError::Batch(ReadError::Decode(error)) => matches!(error.kind, Compressed(_) | FrameTooLarge),
            ShareError::Decode(error) => matches!(error.kind, FrameTooLarge),
            ShareError::Batch(ReadError::WindowTooSmall { .. }) | ShareError::Throttled { .. } => true,
            ShareError::Batch(ReadError::Decompressed(_))
            | ShareError::Broker(_)
            | ShareError::BatchOrder
            | ShareError::InvalidRange
            | ShareError::Full
            | ShareError::Acknowledge(_)
            | ShareError::FetchAndAcknowledge { .. } => false,
        }
    }
}

impl From<ReadError> for ShareError {
    fn from(error: ReadError) -> Self {
        ShareError::Batch(error)
    }
}

impl From<DecodeError> for ShareError {
    fn from(error: DecodeError) -> Self {
        ShareError::Decode(error)
    }
}

impl From<BrokerError> for ShareError {
    fn from(error: BrokerError) -> Self {
        match error.scope {
            ErrorScope::ThrottledFetch { throttle_time_ms } => ShareError::Throttled { throttle_time_ms },
            ErrorScope::Request | ErrorScope::Group { .. } | ErrorScope::Partition { .. } | ErrorScope::Coordinator => {
                ShareError::Broker(error)
            }
        }
    }
}

impl fmt::Display for ShareError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShareError::Broker(error) => error.fmt(f),
            ShareError::Batch(error) => error.fmt(f),
            ShareError::BatchOrder => f.pad("batch offsets overlap or go backwards"),
            ShareError::InvalidRange => f.pad("offset range is negative, reversed or out of order"),
            ShareError::Full => f.pad("no room for another acknowledgement range"),
            ShareError::Decode(error) => error.fmt(f),
            ShareError::Acknowledge(error) => padded(f, &|f| write!(f, "acknowledging {error}")),
            ShareError::FetchAndAcknowledge { partition_index, error_code, acknowledge_error_code } => {
                padded(f, &|f| {
                    write!(f, "partition {partition_index} failed with {error_code}")?;
                    write!(f, ", and acknowledging it failed with {acknowledge_error_code}")
                })
            }
            ShareError::Throttled { throttle_time_ms } => padded(f, &|f| write_throttle(f, *throttle_time_ms)),
        }
    }
}

impl core::error::Error for ShareError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            ShareError::Broker(error) | ShareError::Acknowledge(error) => Some(error),
            ShareError::Batch(error) => Some(error),
            ShareError::Decode(error) => Some(error),
            ShareError::BatchOrder
            | ShareError::InvalidRange
            | ShareError::Full
            | ShareError::FetchAndAcknowledge { .. }
            | ShareError::Throttled { .. } => None,
        }
    }
}
