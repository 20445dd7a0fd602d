//! What a relay tells its observer.

use super::tap::HiddenBody;
use crate::messages::offset_fetch::CommittedOffset;
use crate::messages::share_fetch::{AcknowledgeType, AcquiredRecordsView};
use crate::{ApiKey, DecodeError, ErrorCode, Str, Uuid};

/// Receives the [`Report`]s of a relay, each with its group. Any `FnMut(Report<'_>)` is an observer that ignores the group.
///
/// ```
/// use kafka_view::Str;
/// use kafka_view::relay::{Observer, Report};
///
/// struct Log;
///
/// impl Observer for Log {
///     fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
///         println!("{}: {report:?}", group_id.unwrap_or_default());
///     }
/// }
/// ```
pub trait Observer {
    /// Receives a report before the end of its message is sent. The message waits meanwhile, so this should not block.
    ///
    /// `group_id` is `None` if the relay could not remember the [group](super::MessageHead#groups). It is also `None` for the reports of
    /// Metadata, and for a `Missed` OffsetFetch.
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>);

    /// Whether this observer wants the reports of an API. By default, it wants all. A program links only the readers that it wants.
    #[must_use]
    #[inline]
    fn wants(_api_key: ApiKey) -> bool
    where
        Self: Sized,
    {
        true
    }
}

impl<F: FnMut(Report<'_>)> Observer for F {
    #[inline]
    fn observe(&mut self, _: Option<Str<'_>>, report: Report<'_>) {
        self(report);
    }
}

/// Something that a relay has seen in a message. The reports of one direction come in wire order.
///
/// The [observer of requests](super::Relay::observe_requests) gets [`Acknowledged`](Self::Acknowledged), and the observer of responses
/// gets the others. Both can get [`Missed`](Self::Missed).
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
    /// A ShareFetch or ShareAcknowledge request acknowledges a range of offsets.
    ///
    /// The broker has not seen the request yet, and never does if the connection breaks. So count jobs with
    /// [`count_jobs`](super::Relay::count_jobs), and not with this report. The broker may also refuse the acknowledgement, which is reported as
    /// [`AcknowledgementFailed`](Self::AcknowledgementFailed), [`ShareFetchFailed`](Self::ShareFetchFailed) or
    /// [`ShareAcknowledgeFailed`](Self::ShareAcknowledgeFailed). Kafka ignores offsets that the group has already passed, without
    /// an error, so a slow member's records can be reported twice.
    ///
    /// A batch with one type for each offset gives one report for each run of equal types. A batch gives no report if its offsets are
    /// negative or reversed, or do not match the number of its types.
    Acknowledged {
        /// The topic ID.
        topic_id: Uuid,
        /// The partition index.
        partition_index: i32,
        /// The offsets and their type.
        range: AcknowledgedRange,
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
    /// The acknowledgements that a ShareFetch or ShareAcknowledge request carried for a partition have failed.
    AcknowledgementFailed {
        /// The topic ID.
        topic_id: Uuid,
        /// The partition index.
        partition_index: i32,
        /// The error.
        code: ErrorCode,
    },
    /// A ShareFetch has failed as a whole. Its acknowledgements have usually failed too, but the broker may have applied them.
    ShareFetchFailed {
        /// The error.
        code: ErrorCode,
    },
    /// A ShareAcknowledge has failed as a whole.
    ShareAcknowledgeFailed {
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
    /// A client has fetched a partition's committed offset with OffsetFetch. It has a `group_id` in every version. The commits
    /// themselves are not reported.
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
    /// The rest of a message passes without reports.
    Missed {
        /// The API of the message.
        api_key: ApiKey,
        /// The reason.
        cause: MissCause,
    },
}

/// A range of offsets that a member has [acknowledged](Report::Acknowledged) with one type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct AcknowledgedRange {
    /// The first offset, which is not negative.
    pub first_offset: i64,
    /// The last offset, inclusive. It is not below the first one.
    pub last_offset: i64,
    /// How the records have ended, or that their locks are renewed.
    pub acknowledge_type: AcknowledgeType,
}

impl AcknowledgedRange {
    /// The number of offsets in the range.
    #[must_use]
    #[inline]
    pub const fn offset_count(&self) -> u64 {
        self.last_offset.abs_diff(self.first_offset).saturating_add(1)
    }
}

/// Why an observer has [missed](Report::Missed) the rest of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum MissCause {
    /// A value is too large for the buffer `OBSERVER` of the [`Memory`](super::Memory), or for that of the
    /// [observer of requests](super::Relay::observe_requests).
    ObserverBufferTooSmall {
        /// The size of the buffer in bytes.
        size: usize,
    },
    /// A group ID or a topic name in an OffsetFetch response has more than 255 bytes.
    NameTooLong,
    /// The message is invalid. The offset counts from the start of its body.
    Invalid(DecodeError),
    /// The relay could not remember the [group](super::MessageHead#groups) of an OffsetFetch request, and the response does not name it.
    UnknownGroup,
    /// The relay could not show the body.
    Hidden(HiddenBody),
}
