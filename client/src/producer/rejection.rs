//! What the error code for a batch means.

use super::config::Acks;
use crate::error::Error;
use kafka_view::{ApiKey, ErrorCode};

/// Why a broker would never accept a batch as it is. An earlier attempt may still have stored the batch.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Rejection {
    TooLarge,
    InvalidRecords,
    /// The broker has other records with these sequence numbers, or lacks earlier ones.
    OutOfOrder,
    UnknownProducer,
    /// The producer ID is of no further use.
    Fenced,
}

impl Rejection {
    /// Returns `None` if the batch is not to blame for the error.
    pub fn of(error: Error) -> Option<Self> {
        use ErrorCode as E;
        let Error::Broker(ApiKey::PRODUCE, code) = error else { return None };
        match code {
            E::MESSAGE_TOO_LARGE | E::RECORD_LIST_TOO_LARGE => Some(Rejection::TooLarge),
            E::INVALID_RECORD | E::INVALID_TIMESTAMP | E::INVALID_TOPIC_EXCEPTION => Some(Rejection::InvalidRecords),
            E::OUT_OF_ORDER_SEQUENCE_NUMBER | E::DUPLICATE_SEQUENCE_NUMBER => Some(Rejection::OutOfOrder),
            E::UNKNOWN_PRODUCER_ID => Some(Rejection::UnknownProducer),
            E::INVALID_PRODUCER_EPOCH | E::INVALID_PRODUCER_ID_MAPPING | E::PRODUCER_FENCED => Some(Rejection::Fenced),
            _ => None,
        }
    }

    /// Whether the producer ID, the epoch or the sequence number is to blame, and not the records.
    pub fn is_sequence_mismatch(self) -> bool {
        matches!(self, Rejection::OutOfOrder | Rejection::UnknownProducer | Rejection::Fenced)
    }
}

/// Whether a broker refuses a codec with this error. Azure Event Hubs uses the second one.
pub(super) fn may_blame_codec(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE | ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT)
}

/// Whether a broker returns this error only before it appends. `KAFKA_STORAGE_ERROR`, for example, can interrupt an append.
pub(super) fn is_returned_before_append(code: ErrorCode, acks: Acks) -> bool {
    match code {
        // With `acks=all`, a broker also returns these errors after appending, while the request waits for the replicas.
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => acks == Acks::Leader,
        ErrorCode::CORRUPT_MESSAGE
        | ErrorCode::LEADER_NOT_AVAILABLE
        | ErrorCode::NOT_ENOUGH_REPLICAS
        | ErrorCode::INVALID_REQUIRED_ACKS
        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
        | ErrorCode::UNSUPPORTED_VERSION
        | ErrorCode::INVALID_REQUEST
        | ErrorCode::POLICY_VIOLATION
        | ErrorCode::THROTTLING_QUOTA_EXCEEDED => true,
        _ => may_blame_codec(code) || Rejection::of(Error::Broker(ApiKey::PRODUCE, code)).is_some(),
    }
}
