//! Decompresses through a window on the heap, so that the caller's memory needs to hold only one record.

use super::block_decoder::BlockDecoder;
use super::format::MAX_BLOCK_SIZE;
use super::frame::Frame;
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use crate::compression::output::Output;
use crate::compression::payload::Halt;
use crate::window::Input;
use crate::wire::SMALL;
use alloc::boxed::Box;

/// The largest window that is kept for the next payload: what Java and librdkafka declare at their default level.
/// A microcontroller has no heap to spare for it.
const MAX_KEPT_WINDOW_SIZE: usize = if SMALL { 0 } else { 2 << 20 };

/// Decompresses the frames of one payload at a time.
pub(crate) struct OnHeap<D> {
    decoder: Option<Box<D>>,
    frame: Option<Box<Frame>>,
    /// The largest window that the decoder has had.
    max_window_size: usize,
}

impl<D: BlockDecoder> OnHeap<D> {
    pub(crate) const fn new() -> Self {
        OnHeap { decoder: None, frame: None, max_window_size: 0 }
    }

    /// Ends the payload, even if it is unfinished. The decoder is kept for the next payload, unless its window is large.
    pub(in crate::compression) fn end_payload(&mut self) {
        self.frame = None;
        if self.has_large_window() {
            *self = Self::new();
        }
    }

    #[inline]
    pub(in crate::compression) fn has_large_window(&self) -> bool {
        self.max_window_size > MAX_KEPT_WINDOW_SIZE
    }

    #[inline(never)]
    pub(in crate::compression) fn fill(
        &mut self,
        input: &mut Input<'_>,
        output: &mut Output<'_>,
    ) -> Result<bool, Halt> {
        loop {
            let (Some(frame), Some(decoder)) = (&mut self.frame, self.decoder.as_deref_mut()) else {
                if !Frame::find(input)? {
                    return Ok(false);
                }
                let frame = self.frame.insert(Box::new(Frame::read_header(input, output)?));
                // With a smaller window, libzstd would also lower its limit on the size of a block.
                let window_size = frame.window_size().max(MAX_BLOCK_SIZE).next_power_of_two();
                self.max_window_size = self.max_window_size.max(window_size);
                self.decoder = Some(D::start(self.decoder.take(), window_size).map_err(|kind| input.error(kind))?);
                continue;
            };
            if decoder.ready() > 0 {
                let len = collect(decoder, output).map_err(|kind| input.error(kind))?;
                frame.add_content(len, input, output)?;
                return Ok(true);
            }
            if frame.has_more_blocks() {
                frame.next_block(input, |_, block| decoder.decode(block))?;
            } else {
                frame.verify(input)?;
                self.frame = None;
            }
        }
    }

    #[cfg(all(test, feature = "zstd", feature = "zstd-native"))]
    pub(in crate::compression) fn has_decoder(&self) -> bool {
        self.decoder.is_some()
    }

    #[cfg(all(test, feature = "zstd-native"))]
    pub(super) fn into_decoder(self) -> Option<Box<D>> {
        self.decoder
    }
}

/// Moves the bytes that the decoder has ready into the output's free space, and returns how many fit.
fn collect(decoder: &mut impl BlockDecoder, output: &mut Output<'_>) -> Result<usize, Kind> {
    if output.room() == 0 {
        // A reader that wants a piece needs at most one more byte. For other callers, the memory at least doubles.
        let unread = output.unread().len();
        let step = if output.wanted > unread { 1 } else { decoder.ready().max(unread) };
        output.make_room(0, 1, step)?;
    }
    let (_, room) = output.split(0);
    decoder.read(room)
}
