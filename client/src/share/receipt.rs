//! The receipt with which the application acknowledges a record, and the result that it gets back.

use super::ranges::AcquiredRange;
use crate::cluster::TopicCache;
use crate::error::{Error, ProtocolError};
use crate::fetched::{ConsumeError, PartitionError};
use crate::slot::{PartitionSlot, TopicSlot};
use core::ops::RangeInclusive;
use kafka_view::share::AcknowledgeType;
use kafka_view::{ApiKey, ErrorCode};

/// The result of an acknowledgement whose session has ended. The broker delivers the record again.
pub(super) const SESSION_LOST: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::SHARE_SESSION_NOT_FOUND);

/// The broker's error for a record whose lock has expired.
pub(super) const LOCK_EXPIRED: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::INVALID_RECORD_STATE);

/// The error for an invalid response, such as one that leaves out the result of an acknowledgement.
pub(super) const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(ApiKey::SHARE_FETCH));

/// Converts a broker's error code. The error names ShareFetch, whichever request carried the acknowledgements.
pub(super) fn error_code_to_result(code: ErrorCode) -> Result<(), Error> {
    if code.is_ok() { Ok(()) } else { Err(Error::Broker(ApiKey::SHARE_FETCH, code)) }
}

/// Identifies one delivery of a record, for the consumer that delivered it. Unlike the record, a receipt borrows nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Receipt {
    slot: PartitionSlot,
    /// The partition's session generation when the record was handed over.
    lease: u32,
    // The receipt keeps the topic and the index, because the slot may go to another partition.
    topic: TopicSlot,
    partition: i32,
    delivery_count: i16,
    first_offset: i64,
    last_offset: i64,
}

impl Receipt {
    pub(super) fn new(
        topics: &TopicCache<'_>,
        slot: PartitionSlot,
        session_generation: u32,
        range: AcquiredRange,
    ) -> Self {
        let metadata = &topics[slot];
        Receipt {
            slot,
            lease: session_generation,
            topic: metadata.topic,
            partition: metadata.index,
            delivery_count: range.delivery_count,
            first_offset: range.first,
            last_offset: range.last,
        }
    }

    /// The number of deliveries so far, including this one.
    #[must_use]
    pub const fn delivery_count(&self) -> i16 {
        self.delivery_count
    }

    pub(super) fn is_redelivered(&self) -> bool {
        self.delivery_count > 1
    }

    pub(super) fn slot(&self) -> PartitionSlot {
        self.slot
    }

    pub(super) fn session_generation(&self) -> u32 {
        self.lease
    }

    pub(super) fn partition(&self) -> i32 {
        self.partition
    }

    pub(super) fn offsets(&self) -> RangeInclusive<i64> {
        self.first_offset..=self.last_offset
    }

    /// The name of the topic. It is empty if the receipt comes from another consumer, which has more topics.
    pub(super) fn topic<'t>(&self, topics: &'t TopicCache<'_>) -> &'t str {
        topics.checked_name(self.topic)
    }

    /// Converts a partition's error to one that names the receipt's first offset.
    pub(super) fn as_consume_error(&self, topics: &TopicCache<'_>, error: PartitionError) -> ConsumeError {
        error.as_consume_error_by_index(topics, self.topic, self.partition, self.first_offset)
    }
}

/// The result of acknowledging a range of offsets, which may include some without a record.
///
/// The consumer adds acknowledgements of its own. It reports gaps for offsets without a record. It releases records on their
/// first delivery if their partition has moved to another broker, or if their locks would expire before the application gets to
/// them. `serve` also releases them if its jobs have become much slower. If such a lock has expired already,
/// the release has an error as its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Acknowledged<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// The first offset.
    pub first_offset: i64,
    /// The last offset, inclusive.
    pub last_offset: i64,
    /// How the offsets were acknowledged.
    pub kind: AcknowledgeType,
    /// After an error, expect the records to be delivered again. They are not delivered again if the broker applied the
    /// acknowledgement, and only its response was lost. A broker's error names ShareFetch, whichever request carried the
    /// acknowledgement.
    pub result: Result<(), Error>,
}
