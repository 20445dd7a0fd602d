//! The interface of the back ends, which keep their window on the heap.

use super::format::Block;
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use alloc::boxed::Box;

/// Decompresses the blocks of a frame, and keeps the history that they refer to.
pub(crate) trait BlockDecoder {
    /// Starts a frame with a window of `window_size` bytes, a power of two. It may reuse the decoder of the previous frame.
    fn start(previous: Option<Box<Self>>, window_size: usize) -> Result<Box<Self>, Kind>;

    /// Decodes a block. All ready output must have been read.
    fn decode(&mut self, block: &Block<'_>) -> Result<(), Kind>;

    /// An upper bound on the output that is ready, and 0 if there is none.
    fn ready(&self) -> usize;

    /// Moves as much ready output as fits into `room`, and returns its length.
    fn read(&mut self, room: &mut [u8]) -> Result<usize, Kind>;
}
