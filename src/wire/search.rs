//! Questions that a message asks about its own arrays.

use super::Uuid;
use crate::ErrorCode;
use core::cell::Cell;

/// What a message looks for in the elements of its arrays.
///
/// The elements of a [`Generator`](super::Generator) exist only behind a trait object that does not name their type, so no closure
/// can inspect them. Instead, each element answers a search in [`Write::is_found_by`](super::Write::is_found_by).
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Search<'s> {
    /// A topic that this version cannot identify, or a value that it does not understand.
    LostIn(i16),
    /// A topic with an ID, or one without.
    HasTopicId(bool),
    /// This number in an array of `int8`.
    Int8(i8),
    /// An entry whose error code is 0.
    Success,
    /// An entry with any other error code.
    Failure,
    /// A partition that equals the one before it. Arrays from a view are not searched, so that whatever decodes can be encoded.
    Repeated(&'s PreviousPartition),
}

impl Search<'_> {
    /// Whether this is a search for what a version loses, and `is_kept` is false for that version.
    #[inline]
    pub(crate) fn is_lost_unless(self, is_kept: impl FnOnce(i16) -> bool) -> bool {
        matches!(self, Search::LostIn(version) if !is_kept(version))
    }

    /// Whether this is a search for the outcome that `code` reports.
    #[inline]
    pub(crate) fn is_outcome(self, code: ErrorCode) -> bool {
        if code.is_ok() { matches!(self, Search::Success) } else { matches!(self, Search::Failure) }
    }
}

/// The partition that a search for [repeated](Search::Repeated) ones has seen last.
#[derive(Default, PartialEq, Eq)]
pub struct PreviousPartition {
    topic_id: Cell<Uuid>,
    index: Cell<Option<i32>>,
}

impl PreviousPartition {
    /// Notes that the partitions of this topic follow. A topic without any does not separate its neighbors.
    #[inline]
    pub(crate) fn enter_topic(&self, topic_id: Uuid, partition_count: usize) {
        if partition_count > 0 && self.topic_id.replace(topic_id) != topic_id {
            self.index.set(None);
        }
    }

    /// Moves on to the next partition of the topic, and returns whether it is the same.
    #[inline]
    pub(crate) fn is_repeated_by(&self, index: i32) -> bool {
        self.index.replace(Some(index)) == Some(index)
    }
}
