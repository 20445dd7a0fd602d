//! The interface between the frame reader and a back end.

use crate::compression::decompress_error::DecompressErrorKind as Kind;
use alloc::boxed::Box;

/// Decompresses the blocks of a frame, and keeps the history that they refer to.
pub(crate) trait BlockDecoder {
    /// Starts a frame with a window of at least `history` bytes. It may reuse the decoder of the previous frame.
    fn start(previous: Option<Box<Self>>, history: u64) -> Result<Box<Self>, Kind>;

    /// Decodes one whole block, including its header. All ready output must have been read.
    fn decode(&mut self, block: &[u8]) -> Result<(), Kind>;

    /// An upper bound on the output that is ready, and 0 if there is none. After the last block, all output is ready.
    fn ready(&self) -> usize;

    /// Moves as much ready output as fits into `room`, and returns its length.
    fn read(&mut self, room: &mut [u8]) -> Result<usize, Kind>;
}
