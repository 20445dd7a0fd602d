//! The type of fields that hold record batches.

use super::{DebugBytes, Read, Reader, SMALL};

/// A records field: record batches and message sets, one after the other.
///
/// Decoding a message does not check them. [`Records::batches`] reads them.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Records<'a>(&'a [u8]);

impl<'a> Records<'a> {
    /// The bytes of the field, without the length before them.
    #[must_use]
    pub const fn as_bytes(self) -> &'a [u8] {
        self.0
    }

    /// The length in bytes.
    #[must_use]
    pub const fn len(self) -> usize {
        self.0.len()
    }

    /// Whether there are no bytes.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0.is_empty()
    }
}

impl<'a> From<&'a [u8]> for Records<'a> {
    #[inline]
    fn from(bytes: &'a [u8]) -> Self {
        Records(bytes)
    }
}

show!(Records<'_>, |records| { bytes: DebugBytes(records.0) });

impl<'a> Read<'a> for Records<'a> {
    #[inline(always)]
    fn read_nullable(r: &mut Reader<'a>, allowed: bool) -> Option<Self> {
        if SMALL {
            return <&[u8]>::read_nullable(r, allowed).map(Records);
        }
        let n = r.records_length(allowed)?;
        Some(Records(r.take(n)))
    }
}
