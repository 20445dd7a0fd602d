//! Questions that a message asks about its own arrays.

use super::RepeatSearch;
use crate::ErrorCode;

/// What a message looks for in the elements of its arrays.
///
/// The elements of a [`Generator`](super::Generator) exist only behind a trait object that does not name their type, so no closure
/// can inspect them. Instead, each element answers a search in [`Write::is_found_by`](super::Write::is_found_by).
#[derive(Clone, Copy)]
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
    /// A partition at which this pass of the check for repeats stops.
    Repeated(&'s RepeatSearch<'s>),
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
