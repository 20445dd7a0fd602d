//! What a relay tells its observer.

use crate::messages::offset_fetch::CommittedOffset;
use crate::messages::share_fetch::AcquiredRecordsView;
use crate::{ApiKey, DecodeError, ErrorCode, Str, Uuid};

/// Something that a relay has seen in a ShareFetch, OffsetFetch or Metadata response. Reports come in wire order.
///
/// Observing never changes or stops the traffic.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Report<'a> {
    /// A share group member has acquired a range of offsets.
    Acquired {
        /// The topic ID.
        topic_id: Uuid,
        /// The partition index.
        partition_index: i32,
        /// The offsets and their delivery count.
        range: AcquiredRecordsView<'a>,
    },
    /// A ShareFetch could not fetch from a partition.
    FetchFailed {
        /// The topic ID.
        topic_id: Uuid,
        /// The partition index.
        partition_index: i32,
        /// The error.
        code: ErrorCode,
    },
    /// The acknowledgements that a ShareFetch carried for a partition have failed.
    AcknowledgementFailed {
        /// The topic ID.
        topic_id: Uuid,
        /// The partition index.
        partition_index: i32,
        /// The error.
        code: ErrorCode,
    },
    /// A ShareFetch has failed as a whole.
    ShareFetchFailed {
        /// The error.
        code: ErrorCode,
    },
    /// A ShareFetch response had a throttle time, but neither an acquired range nor an error for the whole request. The broker may
    /// have dropped records and still counted their delivery. An idle fetch over a quota looks the same. This is the response's last
    /// report.
    Throttled {
        /// The throttle time in milliseconds.
        throttle_time_ms: i32,
    },
    /// A partition of an OffsetFetch response. It has a `group_id` in every version.
    Committed(CommittedOffset<'a>),
    /// An OffsetFetch has failed for a group. This voids the response's earlier reports for that group, but Kafka sends no
    /// partitions in that case.
    OffsetFetchFailed {
        /// The group ID.
        group_id: Str<'a>,
        /// The error.
        code: ErrorCode,
    },
    /// A topic of a Metadata response. ShareFetch, and OffsetFetch from version 10, identify topics only by ID.
    Topic {
        /// The topic name; `None` if the broker does not know the requested ID.
        topic_name: Option<Str<'a>>,
        /// The topic ID; `None` up to version 9, or if the broker does not know the requested name.
        topic_id: Option<Uuid>,
    },
    /// The rest of a response passes without reports.
    Missed {
        /// The API of the response.
        api_key: ApiKey,
        /// The reason.
        cause: MissCause,
    },
}

/// Why an observer has [missed](Report::Missed) the rest of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum MissCause {
    /// A value is too large for the buffer `OBSERVER` of the [`Memory`](super::Memory).
    ObserverBufferTooSmall {
        /// The size of the buffer in bytes.
        size: usize,
    },
    /// A group ID or a topic name in an OffsetFetch request or response has more than 255 bytes, or the request's header and group ID
    /// do not fit into the buffer `REQUESTS`.
    NameTooLong,
    /// The response is invalid. The offset counts from the start of its body.
    Invalid(DecodeError),
}
