//! The kinds of errors that the model tells apart.

use kafka_view::compression::{DecompressError, DecompressErrorKind};
use kafka_view::share::ShareError;
use kafka_view::{BrokerError, DecodeErrorKind, ErrorScope, ReadError};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    Checksum,
    /// An invalid length, magic, count, record or compressed payload.
    Malformed,
    /// The decompressor's memory is too small.
    Memory,
    /// The output exceeds the decompressor's limit.
    Limit,
    /// The reader cannot decompress this codec.
    Codec,
    /// The window for chunks is too small.
    Window,
    BatchOrder,
    InvalidRange,
    /// The broker refused the request, or the fetch from a partition.
    Broker(ErrorScope, i16),
    Acknowledge(ErrorScope, i16),
    /// The broker sent only this throttle time.
    Throttled(i32),
}

impl Fault {
    /// Classifies an error, and checks its `is_configuration`.
    pub fn of(error: impl Into<ShareError>) -> Self {
        let error = error.into();
        let fault = match error {
            ShareError::Batch(ReadError::Decode(error)) => match error.kind {
                DecodeErrorKind::CrcMismatch => Fault::Checksum,
                DecodeErrorKind::Compressed(_) => Fault::Codec,
                _ => Fault::Malformed,
            },
            ShareError::Batch(ReadError::Decompress(error)) => error.into(),
            ShareError::Batch(ReadError::Decompressed(_)) => Fault::Malformed,
            ShareError::Batch(ReadError::WindowTooSmall { .. }) => Fault::Window,
            ShareError::BatchOrder => Fault::BatchOrder,
            ShareError::InvalidRange => Fault::InvalidRange,
            ShareError::Broker(error) => Fault::Broker(error.scope, error.code.0),
            ShareError::Acknowledge(error) => Fault::Acknowledge(error.scope, error.code.0),
            ShareError::Throttled { throttle_time_ms } => Fault::Throttled(throttle_time_ms),
            _ => panic!("reading records cannot fail with {error:?}"),
        };
        assert_eq!(error.is_configuration(), fault.is_configuration(), "{error:?}");
        fault
    }

    pub fn is_configuration(self) -> bool {
        matches!(self, Fault::Memory | Fault::Limit | Fault::Codec | Fault::Window | Fault::Throttled(_))
    }
}

impl From<DecompressError> for Fault {
    fn from(error: DecompressError) -> Self {
        match error.kind {
            DecompressErrorKind::MemoryTooSmall { .. } | DecompressErrorKind::OutOfMemory => Fault::Memory,
            DecompressErrorKind::TooLarge { .. } => Fault::Limit,
            DecompressErrorKind::Unavailable(_) => Fault::Codec,
            _ => Fault::Malformed,
        }
    }
}

pub fn assert_broker_error(error: Option<BrokerError>, scope: ErrorScope, code: i16) {
    assert_eq!(error.map(|error| (error.scope, error.code.0)), (code != 0).then_some((scope, code)));
}
