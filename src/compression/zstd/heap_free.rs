//! Decompresses without a heap: the caller's memory is the window.

use super::block::{BlockError, Context};
use super::format::{Block, BlockHeader, MAX_BLOCK_SIZE};
use super::frame::Frame;
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use crate::compression::output::{MAX_MOVED_PER_BYTE, Output, size};
use crate::compression::payload::Halt;
use crate::window::Input;

/// Decompresses the frames of a payload.
pub(crate) struct HeapFree {
    frame: Option<Frame>,
}

impl HeapFree {
    pub(crate) const fn new() -> Self {
        HeapFree { frame: None }
    }

    /// Decodes blocks until one has output. All calls for a payload must pass the same context.
    #[inline(never)]
    pub(in crate::compression) fn fill(
        &mut self,
        context: &mut Context,
        input: &mut Input<'_>,
        output: &mut Output<'_>,
    ) -> Result<bool, Halt> {
        loop {
            match &mut self.frame {
                None => {
                    if !Frame::find(input)? {
                        return Ok(false);
                    }
                    self.frame = Some(Frame::read_header(input, output)?);
                    context.start_frame();
                }
                Some(frame) if frame.has_more_blocks() => {
                    let blocks = input.bytes();
                    let len = frame.next_block(input, |frame, block| decode(context, frame, block, blocks, output))?;
                    frame.add_content(len, input, output)?;
                    if len > 0 {
                        return Ok(true);
                    }
                }
                Some(frame) => {
                    frame.verify(input)?;
                    self.frame = None;
                }
            }
        }
    }
}

/// Decodes a block into the output's free space, and returns its length. Only an attempt shows whether the block fits.
///
/// `blocks` is the available input from this block on.
fn decode(
    context: &mut Context,
    frame: &Frame,
    block: &Block<'_>,
    blocks: &[u8],
    output: &mut Output<'_>,
) -> Result<usize, Kind> {
    loop {
        let (buffer, start) = output.tail(frame.history_len());
        match context.decode(block, buffer, start) {
            Ok(len) => return Ok(len),
            Err(BlockError::NoRoom) => make_more_room(frame, blocks, output)?,
            Err(BlockError::Corrupted) => return Err(Kind::InvalidData),
        }
    }
}

/// Drops the bytes that have left the window, after a block has not fit. Fails if there are too few of them.
fn make_more_room(frame: &Frame, blocks: &[u8], output: &mut Output<'_>) -> Result<(), Kind> {
    let room = output.room();
    if frame.content_left().is_some_and(|left| left <= room) {
        // The stated size would have fit, so it is wrong.
        return Err(Kind::SizeMismatch);
    }
    let step = room_to_ask_for(frame, blocks, output);
    output.make_room(frame.history_len(), room + 1, step).map_err(|kind| match kind {
        // Memory of the limit's size is always enough.
        Kind::MemoryTooSmall { needed } => Kind::MemoryTooSmall { needed: needed.min(size(output.limit())) },
        kind => kind,
    })
}

/// How much free space `MemoryTooSmall` asks for.
///
/// A caller who grows the memory has to start the payload over, which costs a share consumer a delivery. So this covers the rest
/// of the frame, or doubles the memory if the rest has not arrived. The declared window alone would be far too much, because
/// producers declare megabytes even for one record.
fn room_to_ask_for(frame: &Frame, blocks: &[u8], output: &Output<'_>) -> usize {
    let history_len = frame.history_len();
    let window_size = frame.window_size();
    let room_for_sliding = window_size + window_size / MAX_MOVED_PER_BYTE + MAX_BLOCK_SIZE - history_len;
    let content_left = frame.content_left().or_else(|| max_output_len(blocks, room_for_sliding));
    let expected_content = content_left.unwrap_or(history_len + MAX_BLOCK_SIZE);
    // A few bytes before the history are not worth a move, and stay.
    let for_the_frame = expected_content.saturating_add(history_len / MAX_MOVED_PER_BYTE).min(room_for_sliding);
    // Output that the caller leaves unread can outgrow both the window and the frame.
    for_the_frame.max(output.unread().len())
}

/// The most output that a frame's remaining blocks can have, counted up to `enough`. `None` if their headers cannot be read.
fn max_output_len(mut blocks: &[u8], enough: usize) -> Option<usize> {
    let mut len = 0;
    while len < enough {
        let (header, rest) = blocks.split_first_chunk()?;
        let header = BlockHeader::new(*header)?;
        if header.is_last {
            // Java ends its frames with an empty block.
            return Some(if header.size == 0 { len } else { len + MAX_BLOCK_SIZE });
        }
        len += MAX_BLOCK_SIZE;
        blocks = rest.get(header.content_len()..)?;
    }
    Some(len)
}
