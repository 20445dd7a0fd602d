//! A name that outlives the window in which it arrived.

use crate::Str;

/// The most bytes of a name that the relay remembers. Kafka limits topic names to 249.
const MAX_LEN: usize = 255;

/// A copy of a group ID or a topic name.
#[derive(Default)]
pub(super) struct Name(heapless::Vec<u8, MAX_LEN, u8>);

impl Name {
    pub(super) const EMPTY: Self = Name(heapless::Vec::new());

    pub(super) fn fits(name: Str<'_>) -> bool {
        name.len() <= MAX_LEN
    }

    /// Copies a name. Returns `false` if it is too long.
    pub(super) fn set(&mut self, name: Str<'_>) -> bool {
        self.0.clear();
        self.0.extend_from_slice(name.as_bytes()).is_ok()
    }

    pub(super) fn as_str(&self) -> Str<'_> {
        self.0.as_slice().into()
    }
}
