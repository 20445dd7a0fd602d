//! Questions that a request asks about its own arrays.

/// What a request looks for in the elements of its arrays.
///
/// The elements of a [`Generator`](super::Generator) exist only behind a trait object that does not name their type, so no closure
/// can inspect them. Instead, each element answers a search in [`Write::is_found_by`](super::Write::is_found_by).
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Search {
    /// A topic that this version cannot identify, or a value that it does not understand.
    LostIn(i16),
    /// This number in an array of `int8`.
    Int8(i8),
}

impl Search {
    /// Whether this is a search for what a version loses, and `is_kept` is false for that version.
    #[inline]
    pub(crate) fn is_lost_unless(self, is_kept: impl FnOnce(i16) -> bool) -> bool {
        matches!(self, Search::LostIn(version) if !is_kept(version))
    }
}
