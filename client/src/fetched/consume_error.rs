//! The errors that a consumer returns in place of a record, and the compact form in which a partition stores them.

use super::unreadable::Unreadable;
use crate::bytes::copy;
use crate::cluster::TopicCache;
use crate::error::Error;
use crate::slot::{PartitionSlot, TopicSlot};
use core::fmt;
use kafka_view::ErrorCode;

/// What a consumer returns in place of a record. The consumer stays usable after each error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum ConsumeError {
    /// A failure that retrying is unlikely to fix, such as a wrong password.
    Client(Error),
    /// The broker refuses a partition, or it has been missing for `request_timeout_ms`. `None` is the whole topic.
    #[non_exhaustive]
    Partition { topic: TopicName, partition: Option<i32>, code: ErrorCode },
    /// The records from `first_offset` through `last_offset` cannot be read. Nothing is skipped until you say so.
    #[non_exhaustive]
    Unreadable { topic: TopicName, partition: i32, first_offset: i64, last_offset: i64, cause: Unreadable },
    /// The broker has repeatedly cut off the batch at the fetch `offset`, or has sent batches out of order. The records may be
    /// intact, so `skip` ignores this error, and the consumer fetches from `offset` again. Only a seek gives
    /// them up.
    #[non_exhaustive]
    BadResponse { topic: TopicName, partition: i32, offset: i64 },
    /// The log does not contain `offset`, for example because retention has deleted it, or the topic was created anew.
    #[non_exhaustive]
    OutOfRange { topic: TopicName, partition: i32, offset: i64 },
    /// A new leader lacks the records from `end_offset` up to `position`, which were read from an earlier leader.
    #[non_exhaustive]
    Truncated { topic: TopicName, partition: i32, position: i64, end_offset: i64 },
    /// The group has no committed offset, and the consumer must not reset.
    #[non_exhaustive]
    NoOffset { topic: TopicName, partition: i32 },
}

impl From<Error> for ConsumeError {
    fn from(error: Error) -> Self {
        ConsumeError::Client(error)
    }
}

impl fmt::Display for ConsumeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(error) => error.fmt(f),
            Self::Partition { topic, partition: None, code } => write!(f, "{topic}: {code}"),
            Self::Partition { topic, partition: Some(partition), code } => write!(f, "{topic}-{partition}: {code}"),
            Self::Unreadable { topic, partition, first_offset, last_offset, cause } => {
                write!(f, "{topic}-{partition}, offsets {first_offset} to {last_offset}: {cause}")
            }
            Self::BadResponse { topic, partition, offset } => {
                write!(f, "{topic}-{partition}: the broker's batches at offset {offset} are cut short or out of order")
            }
            Self::OutOfRange { topic, partition, offset } => {
                write!(f, "{topic}-{partition}: offset {offset} is out of range")
            }
            Self::Truncated { topic, partition, position, end_offset } => {
                write!(
                    f,
                    "{topic}-{partition}: the log was truncated to offset {end_offset}, below the position {position}"
                )
            }
            Self::NoOffset { topic, partition } => write!(f, "{topic}-{partition}: the group has no committed offset"),
        }
    }
}

impl core::error::Error for ConsumeError {}

/// The name of the topic in an error. It borrows nothing, and keeps only the first 48 characters.
///
/// The consumer's `topic` method returns the whole name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TopicName {
    slot: TopicSlot,
    len: usize,
    prefix: [u8; 48],
}

impl TopicName {
    /// The name, unless it has more than 48 characters.
    #[must_use]
    pub fn to_str(&self) -> Option<&str> {
        (self.len <= self.prefix.len()).then(|| self.prefix())
    }

    /// The topic's slot, unless the name comes from another consumer that has more topics.
    pub(crate) fn slot(&self, topics: &TopicCache<'_>) -> Option<TopicSlot> {
        topics.contains(self.slot).then_some(self.slot)
    }

    /// The whole name.
    pub(crate) fn full_name<'t>(&self, topics: &'t TopicCache<'_>) -> &'t str {
        topics.checked_name(self.slot)
    }

    fn ellipsis(&self) -> &'static str {
        if self.len > self.prefix.len() { "..." } else { "" }
    }

    fn prefix(&self) -> &str {
        core::str::from_utf8(self.prefix.get(..self.len).unwrap_or(&self.prefix)).unwrap_or_default()
    }
}

impl fmt::Display for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.prefix())?;
        f.write_str(self.ellipsis())
    }
}

impl fmt::Debug for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{self}\"")
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for TopicName {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=str}{=str}", self.prefix(), self.ellipsis());
    }
}

/// The error of one partition. It becomes a [`ConsumeError`] when the topic, partition and offset are added.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum PartitionError {
    /// The broker has answered with this error code.
    Broker(ErrorCode),
    /// Records are unreadable, up to and including this offset.
    Unreadable(Unreadable, i64),
    BadResponse,
    OutOfRange,
    /// The leader's log diverges from the fetched records at `end_offset` (KIP-595).
    Truncated {
        end_offset: i64,
        leader_epoch: i32,
    },
    NoOffset,
    /// The reset policy has already moved the position. The error is reported once the new position is committed.
    Reset {
        cause: ResetCause,
        /// The position before the reset.
        old_offset: i64,
        is_commit_started: bool,
    },
}

/// Why the consumer has moved a position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum ResetCause {
    OutOfRange,
    Truncated,
}

impl PartitionError {
    /// The error for the partition in `slot`, at `offset`.
    pub fn as_consume_error(&self, topics: &TopicCache<'_>, slot: PartitionSlot, offset: i64) -> ConsumeError {
        self.as_consume_error_by_index(topics, topics[slot].topic, topics[slot].index, offset)
    }

    /// The error for a partition that need not have a slot. A negative `partition` means the whole topic.
    pub fn as_consume_error_by_index(
        &self,
        topics: &TopicCache<'_>,
        topic: TopicSlot,
        partition: i32,
        offset: i64,
    ) -> ConsumeError {
        let name = topics.checked_name(topic).as_bytes();
        let mut topic = TopicName { slot: topic, len: name.len(), prefix: [0; 48] };
        copy(&mut topic.prefix, name);
        match *self {
            PartitionError::Broker(code) => {
                ConsumeError::Partition { topic, partition: (partition >= 0).then_some(partition), code }
            }
            PartitionError::Unreadable(cause, last_offset) => {
                ConsumeError::Unreadable { topic, partition, first_offset: offset, last_offset, cause }
            }
            PartitionError::BadResponse => ConsumeError::BadResponse { topic, partition, offset },
            PartitionError::OutOfRange => ConsumeError::OutOfRange { topic, partition, offset },
            PartitionError::Truncated { end_offset, .. } => {
                ConsumeError::Truncated { topic, partition, position: offset, end_offset }
            }
            PartitionError::NoOffset => ConsumeError::NoOffset { topic, partition },
            PartitionError::Reset { cause: ResetCause::OutOfRange, old_offset, .. } => {
                ConsumeError::OutOfRange { topic, partition, offset: old_offset }
            }
            PartitionError::Reset { cause: ResetCause::Truncated, old_offset, .. } => {
                ConsumeError::Truncated { topic, partition, position: old_offset, end_offset: offset }
            }
        }
    }
}
