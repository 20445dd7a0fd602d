//! What a consumer returns in place of a record.

use super::unreadable::Unreadable;
use crate::bytes::copy;
use crate::cluster::Topics;
use crate::error::Error;
use crate::slot::{PartitionSlot, TopicSlot};
use core::fmt;
use kafka_view::ErrorCode;

/// What a consumer returns in place of a record. The consumer stays usable after each.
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
    /// The log does not contain `offset`, for example because retention has deleted it, or the topic was created anew.
    #[non_exhaustive]
    OutOfRange { topic: TopicName, partition: i32, offset: i64 },
    /// A new leader lacks the records from `end_offset` up to `position`, which were read from an earlier one.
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

/// The topic of an error, which borrows nothing. It keeps the first 48 characters; the consumer's `topic` method has all.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TopicName {
    slot: TopicSlot,
    len: usize,
    start: [u8; 48],
}

impl TopicName {
    /// The name, unless it has more than 48 characters.
    #[must_use]
    pub fn to_str(&self) -> Option<&str> {
        (self.len <= self.start.len()).then(|| self.start())
    }

    /// Its slot, unless it comes from another consumer that has more topics.
    pub(crate) fn slot(&self, topics: &Topics<'_>) -> Option<TopicSlot> {
        topics.contains(self.slot).then_some(self.slot)
    }

    /// The whole name.
    pub(crate) fn resolve<'t>(&self, topics: &'t Topics<'_>) -> &'t str {
        topics.checked_name(self.slot)
    }

    fn ellipsis(&self) -> &'static str {
        if self.len > self.start.len() { "..." } else { "" }
    }

    fn start(&self) -> &str {
        core::str::from_utf8(self.start.get(..self.len).unwrap_or(&self.start)).unwrap_or_default()
    }
}

impl fmt::Display for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.start())?;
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
        defmt::write!(f, "{=str}{=str}", self.start(), self.ellipsis());
    }
}

/// A [`ConsumeError`] without its partition and offset.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Problem {
    Refused(ErrorCode),
    Unreadable(Unreadable, i64),
    OutOfRange,
    Truncated {
        end_offset: i64,
        leader_epoch: i32,
    },
    NoOffset,
    /// The position has already moved, and the report waits for its commit.
    Reset {
        cause: ResetCause,
        from: i64,
        has_commit: bool,
    },
}

/// Why the consumer has moved a position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum ResetCause {
    OutOfRange,
    Truncated,
}

impl Problem {
    /// The error for the partition in `slot`, at `offset`.
    pub fn at(&self, topics: &Topics<'_>, slot: PartitionSlot, offset: i64) -> ConsumeError {
        self.of(topics, topics[slot].topic, topics[slot].index, offset)
    }

    pub fn of(&self, topics: &Topics<'_>, topic: TopicSlot, partition: i32, offset: i64) -> ConsumeError {
        let name = topics.checked_name(topic).as_bytes();
        let mut topic = TopicName { slot: topic, len: name.len(), start: [0; 48] };
        copy(&mut topic.start, name);
        match *self {
            Problem::Refused(code) => {
                ConsumeError::Partition { topic, partition: (partition >= 0).then_some(partition), code }
            }
            Problem::Unreadable(cause, last_offset) => {
                ConsumeError::Unreadable { topic, partition, first_offset: offset, last_offset, cause }
            }
            Problem::OutOfRange => ConsumeError::OutOfRange { topic, partition, offset },
            Problem::Truncated { end_offset, .. } => {
                ConsumeError::Truncated { topic, partition, position: offset, end_offset }
            }
            Problem::NoOffset => ConsumeError::NoOffset { topic, partition },
            Problem::Reset { cause: ResetCause::OutOfRange, from, .. } => {
                ConsumeError::OutOfRange { topic, partition, offset: from }
            }
            Problem::Reset { cause: ResetCause::Truncated, from, .. } => {
                ConsumeError::Truncated { topic, partition, position: from, end_offset: offset }
            }
        }
    }
}
