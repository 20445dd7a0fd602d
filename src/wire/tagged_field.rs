//! One tagged field, as bytes.

use super::DebugBytes;
use core::fmt;

/// A tagged field that the schema does not know.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TaggedField<'a> {
    /// Its tag.
    pub tag: u32,
    /// Its value as bytes.
    pub bytes: &'a [u8],
}

impl fmt::Debug for TaggedField<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {:?}", self.tag, DebugBytes(self.bytes))
    }
}
