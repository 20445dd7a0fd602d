//! Where the compressors write their output.

use super::compress_error::CompressError;
use crate::window::fill;
use crate::wire::SMALL;

/// The output of a compressor. Bytes that do not fit into the buffer are only counted, so that the error has the exact length.
pub(crate) struct Sink<'o> {
    buffer: &'o mut [u8],
    /// The length of the output, even if the buffer is shorter. It cannot overflow: the input has at most half of the address
    /// space, and no codec doubles it.
    len: usize,
}

/// The number of bytes that [`Sink::write_first`] copies in one step.
const WIDE: usize = 16;

#[allow(dead_code, reason = "each codec uses some of them")]
impl<'o> Sink<'o> {
    pub(super) const fn new(buffer: &'o mut [u8]) -> Self {
        Sink { buffer, len: 0 }
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// Appends bytes.
    pub(super) fn write(&mut self, bytes: &[u8]) {
        if let Some(room) = self.free().get_mut(..bytes.len()) {
            fill(room, bytes);
        }
        self.len = self.len.wrapping_add(bytes.len());
    }

    /// Appends a few bytes.
    pub(super) fn write_array<const N: usize>(&mut self, bytes: [u8; N]) {
        self.replace(self.len, bytes);
        self.len = self.len.wrapping_add(N);
    }

    /// Appends the first `n` bytes of `bytes`. More of them may be copied, which the next output overwrites.
    pub(super) fn write_first(&mut self, n: usize, bytes: &[u8]) {
        if !SMALL && n <= WIDE {
            if let (Some(room), Some(wide)) = (self.free().first_chunk_mut::<WIDE>(), bytes.first_chunk()) {
                *room = *wide;
                self.len = self.len.wrapping_add(n);
                return;
            }
        }
        self.write(bytes.get(..n).unwrap_or_default());
    }

    /// Replaces the bytes at position `at`, if they are in the buffer.
    pub(super) fn replace<const N: usize>(&mut self, at: usize, bytes: [u8; N]) {
        if let Some(room) = self.buffer.get_mut(at..).and_then(<[u8]>::first_chunk_mut) {
            *room = bytes;
        }
    }

    /// Drops the output from position `len`.
    pub(super) const fn truncate(&mut self, len: usize) {
        self.len = len;
    }

    /// Returns the length of the output. It is an error if the buffer is shorter.
    pub(super) const fn finish(self) -> Result<usize, CompressError> {
        if self.len > self.buffer.len() {
            Err(CompressError::BufferTooSmall { needed: self.len })
        } else {
            Ok(self.len)
        }
    }

    fn free(&mut self) -> &mut [u8] {
        self.buffer.get_mut(self.len..).unwrap_or_default()
    }
}
