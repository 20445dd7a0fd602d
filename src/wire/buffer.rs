//! Memory for output whose size is only known once it has been written.

#[cfg(feature = "alloc")]
use alloc::vec::Vec;

/// A slice, or the end of a `Vec` that grows on demand.
///
/// Code that calls the user's closure while it writes cannot start over with a larger buffer.
pub(crate) enum Buffer<'b> {
    Fixed(&'b mut [u8]),
    /// The bytes of `vec` from `start` on, at most `limit`.
    #[cfg(feature = "alloc")]
    Growing {
        vec: &'b mut Vec<u8>,
        start: usize,
        limit: usize,
    },
}

impl<'b> Buffer<'b> {
    /// An empty buffer after the content of `vec`.
    #[cfg(feature = "alloc")]
    pub(crate) fn after(vec: &'b mut Vec<u8>, limit: usize) -> Self {
        let limit = limit.min(isize::MAX.unsigned_abs().saturating_sub(vec.len()));
        Buffer::Growing { start: vec.len(), vec, limit }
    }

    #[inline]
    pub(crate) fn bytes(&mut self) -> &mut [u8] {
        match self {
            Buffer::Fixed(bytes) => bytes,
            #[cfg(feature = "alloc")]
            Buffer::Growing { vec, start, .. } => vec.get_mut(*start..).unwrap_or_default(),
        }
    }

    /// Grows to `len` bytes, or to the limit. Returns whether the buffer got longer.
    #[inline]
    #[cfg_attr(not(feature = "alloc"), expect(unused_variables, reason = "a slice cannot grow"))]
    pub(crate) fn grow(&mut self, len: usize) -> bool {
        match self {
            Buffer::Fixed(_) => false,
            #[cfg(feature = "alloc")]
            Buffer::Growing { vec, start, limit } => grow(vec, start.saturating_add(len.min(*limit))),
        }
    }

    /// The first `len` bytes, or all if there are fewer. A `Vec` ends after them.
    #[inline]
    pub(crate) fn finish(self, len: usize) -> &'b mut [u8] {
        match self {
            Buffer::Fixed(bytes) => {
                let len = len.min(bytes.len());
                bytes.get_mut(..len).unwrap_or_default()
            }
            #[cfg(feature = "alloc")]
            Buffer::Growing { vec, start, .. } => {
                vec.truncate(start.saturating_add(len));
                vec.get_mut(start..).unwrap_or_default()
            }
        }
    }
}

#[cfg(feature = "alloc")]
#[inline(never)]
fn grow(vec: &mut Vec<u8>, len: usize) -> bool {
    let grows = len > vec.len();
    if grows {
        vec.resize(len, 0);
    }
    grows
}

/// Keeps as many new bytes in `vec` as `write` returns, and none after an error.
#[cfg(feature = "alloc")]
pub(crate) fn append_with<E>(
    vec: &mut Vec<u8>,
    write: impl FnOnce(&mut Vec<u8>) -> Result<usize, E>,
) -> Result<usize, E> {
    let start = vec.len();
    let result = write(vec);
    vec.truncate(start.saturating_add(*result.as_ref().unwrap_or(&0)));
    result
}
