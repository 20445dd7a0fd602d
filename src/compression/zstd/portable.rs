//! The back end in Rust: our own decoder over a window on the heap, and `ruzstd` to compress.

use super::block::{BlockError, Context};
use super::block_decoder::BlockDecoder;
use super::format::{Block, BlockHeader, BlockType, CHECKSUM, MAX_BLOCK_SIZE, header};
use crate::compression::compress_error::CompressError;
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use crate::compression::sink::Sink;
use crate::window::{fill, move_to_front};
use crate::wire::SMALL;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::ops::Range;
use ruzstd::encoding::{CompressionLevel, FrameCompressor};
use twox_hash::XxHash64;

/// The compression ratio that sizes the first attempt at a block. A lower one saves heap, but more blocks are decoded again.
const EXPECTED_RATIO: usize = if SMALL { 4 } else { 16 };

pub(crate) struct Decoder {
    context: Box<Context>,
    window_size: usize,
    /// The history, followed by free space. It grows with the output, whatever window the frame declares.
    buffer: Vec<u8>,
    /// The last bytes of the history, which have not been read yet.
    ready: Range<usize>,
}

impl BlockDecoder for Decoder {
    fn start(previous: Option<Box<Self>>, window_size: usize) -> Result<Box<Self>, Kind> {
        let new =
            || Box::new(Decoder { context: Box::new(Context::EMPTY), window_size, buffer: Vec::new(), ready: 0..0 });
        let mut decoder = previous.unwrap_or_else(new);
        decoder.context.start_frame();
        decoder.window_size = window_size;
        decoder.ready = 0..0;
        Ok(decoder)
    }

    fn decode(&mut self, block: &Block<'_>) -> Result<(), Kind> {
        self.slide_window();
        let start = self.ready.end;
        let history_len = start.min(self.window_size);
        let mut room = match block.header.block_type {
            BlockType::Raw | BlockType::Rle => block.header.size,
            BlockType::Compressed => history_len.max(EXPECTED_RATIO * block.header.size),
        };
        loop {
            self.grow(start + room.min(MAX_BLOCK_SIZE))?;
            let buffer = self.buffer.get_mut(start - history_len..).unwrap_or_default();
            match self.context.decode(block, buffer, history_len) {
                Ok(len) => {
                    self.ready = start..start + len;
                    return Ok(());
                }
                Err(BlockError::NoRoom) => room = 2 * (self.buffer.len() - start + 1),
                Err(BlockError::Corrupted) => return Err(Kind::InvalidData),
            }
        }
    }

    fn ready(&self) -> usize {
        self.ready.len()
    }

    fn read(&mut self, room: &mut [u8]) -> Result<usize, Kind> {
        fill(room, self.buffer.get(self.ready.clone()).unwrap_or_default());
        let len = room.len().min(self.ready.len());
        self.ready.start += len;
        Ok(len)
    }
}

impl Decoder {
    /// The history may exceed the window by a quarter, so that sliding moves at most four bytes per byte of output.
    fn max_history_len(&self) -> usize {
        self.window_size + self.window_size / 4
    }

    fn slide_window(&mut self) {
        let end = self.ready.end;
        if end > self.max_history_len() {
            move_to_front(self.buffer.get_mut(..end).unwrap_or_default(), end - self.window_size);
            self.ready = self.window_size..self.window_size;
        }
    }

    /// Extends the buffer to at least `len` bytes.
    fn grow(&mut self, len: usize) -> Result<(), Kind> {
        if len > self.buffer.capacity() {
            let capacity = if self.ready.end == 0 {
                // Most frames have a single block. There is no history yet, so the old buffer is freed first.
                self.buffer = Vec::new();
                len
            } else {
                len.next_power_of_two().min(self.max_history_len() + MAX_BLOCK_SIZE)
            };
            self.buffer.try_reserve_exact(capacity - self.buffer.len()).map_err(|_| Kind::OutOfMemory)?;
        }
        self.buffer.resize(len.max(self.buffer.len()), 0);
        Ok(())
    }
}

/// Writes one frame with the only level that `ruzstd` has, which corresponds to level 1 of libzstd.
///
/// Each block is taken from a frame of its own. When `ruzstd` falls back to a raw block, it remembers the Huffman table that it
/// did not send, and may use it for the next block of that frame. Its blocks share nothing else: no matches, repeated offsets or
/// FSE tables.
#[inline(never)]
#[expect(clippy::cast_possible_truncation, reason = "the checksum is the low half of the hash")]
pub(crate) fn compress(input: &[u8], out: &mut Sink<'_>) -> Result<(), CompressError> {
    let frame_header = header(CHECKSUM, MAX_BLOCK_SIZE);
    out.write(&frame_header);
    let mut compressor = FrameCompressor::new(CompressionLevel::Fastest);
    let mut rest = input;
    loop {
        let content;
        (content, rest) = rest.split_at_checked(MAX_BLOCK_SIZE).unwrap_or((rest, &[]));
        compressor.set_source(content);
        compressor.set_drain(Vec::new());
        compressor.compress();
        let frame = compressor.take_drain().unwrap_or_default();
        if let Some(block) = frame.get(frame_header.len()..).and_then(first_block) {
            out.write(&BlockHeader { is_last: rest.is_empty(), ..block.header }.to_bytes());
            out.write(block.content);
        }
        if rest.is_empty() {
            out.write(&(XxHash64::oneshot(0, input) as u32).to_le_bytes());
            return Ok(());
        }
    }
}

fn first_block(blocks: &[u8]) -> Option<Block<'_>> {
    let (header, rest) = blocks.split_first_chunk()?;
    let header = BlockHeader::new(*header)?;
    Some(Block { header, content: rest.get(..header.content_len())? })
}
