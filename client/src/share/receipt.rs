//! What the application acknowledges a record with, and what it gets back.

use super::ranges::Run;
use crate::cluster::Topics;
use crate::error::Error;
use crate::fetched::{ConsumeError, Problem};
use crate::slot::{PartitionSlot, TopicSlot};
use core::ops::RangeInclusive;
use kafka_view::share::AcknowledgeType;
use kafka_view::{ApiKey, ErrorCode};

/// The result of an acknowledgement whose session has ended. The broker delivers the record again.
pub(super) const SESSION_LOST: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::SHARE_SESSION_NOT_FOUND);

/// What the broker says about a record whose lock has expired.
pub(super) const EXPIRED: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::INVALID_RECORD_STATE);

/// Identifies a delivery to the consumer that made it. Unlike the record, it borrows nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Receipt {
    slot: PartitionSlot,
    lease: u32,
    // The slot may go to another partition.
    topic: TopicSlot,
    partition: i32,
    delivery_count: i16,
    first_offset: i64,
    last_offset: i64,
}

impl Receipt {
    pub(super) fn new(topics: &Topics<'_>, slot: PartitionSlot, lease: u32, run: Run) -> Self {
        let (found, Run { first: first_offset, last: last_offset, delivery_count }) = (&topics[slot], run);
        Receipt { slot, lease, topic: found.topic, partition: found.index, delivery_count, first_offset, last_offset }
    }

    /// The number of deliveries so far, including this one.
    #[must_use]
    pub const fn delivery_count(&self) -> i16 {
        self.delivery_count
    }

    /// The slot of its partition, and that partition's lease when the record was handed over.
    pub(super) fn lease(&self) -> (PartitionSlot, u32) {
        (self.slot, self.lease)
    }

    pub(super) fn partition(&self) -> i32 {
        self.partition
    }

    pub(super) fn offsets(&self) -> RangeInclusive<i64> {
        self.first_offset..=self.last_offset
    }

    /// The name of its topic. It is empty if the receipt comes from another consumer, which has more topics.
    pub(super) fn topic<'t>(&self, topics: &'t Topics<'_>) -> &'t str {
        topics.checked_name(self.topic)
    }

    /// The error for a problem at its first offset.
    pub(super) fn error(&self, topics: &Topics<'_>, problem: Problem) -> ConsumeError {
        problem.of(topics, self.topic, self.partition, self.first_offset)
    }
}

/// The result of acknowledging a range of offsets, which may include some without a record.
///
/// The consumer adds its own: gaps for offsets without a record, and releases for first deliveries that have left their
/// broker, or whose locks would not last at the pace of the application. If such a lock has expired, the release is a
/// failed one.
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
    /// How they were acknowledged.
    pub kind: AcknowledgeType,
    /// After an error, expect the records to be delivered again. If only the response was lost, they are not.
    /// A broker's error names ShareFetch, whichever request carried the acknowledgement.
    pub result: Result<(), Error>,
}
