//! Decodes blocks (section 3.1.1.2) into a buffer that also holds their history.

mod bitstream;
mod error;
mod execution;
mod fields;
mod fse;
mod huffman;
mod literals;
mod sequences;
mod symbol_types;

use super::format::{Block, BlockType, MAX_BLOCK_SIZE};
use crate::window::fill;
use execution::Executor;
use huffman::HuffmanTable;
use sequences::SequenceDecoder;

pub(super) use error::BlockError;

/// What a compressed block inherits from the earlier blocks of its frame, besides their output (section 3.1.1.3).
pub(crate) struct Context {
    huffman_table: HuffmanTable,
    sequences: SequenceDecoder,
}

impl Context {
    /// Consists of zeros, so that it takes no flash and is written in place. Call [`start_frame`](Self::start_frame) next.
    pub(crate) const EMPTY: Self = Context { huffman_table: HuffmanTable::EMPTY, sequences: SequenceDecoder::EMPTY };

    /// Forgets the previous frame.
    pub(super) fn start_frame(&mut self) {
        self.huffman_table.clear();
        self.sequences.start_frame();
    }

    /// Decodes a block to `buffer[start..]`, and returns the length of its output. Matches may refer to `buffer[..start]`.
    ///
    /// The bytes after the output may be overwritten as well.
    pub(super) fn decode(&mut self, block: &Block<'_>, buffer: &mut [u8], start: usize) -> Result<usize, BlockError> {
        if block.header.size > MAX_BLOCK_SIZE {
            return Err(BlockError::Corrupted);
        }
        match buffer.get_mut(..start + MAX_BLOCK_SIZE) {
            // With this much room, `NoRoom` means that the block is too large. Callers rely on that to stop retrying.
            Some(buffer) => self.decode_content(block, buffer, start).map_err(|_| BlockError::Corrupted),
            None => self.decode_content(block, buffer, start),
        }
    }

    fn decode_content(&mut self, block: &Block<'_>, buffer: &mut [u8], start: usize) -> Result<usize, BlockError> {
        let mut content = block.content;
        let size = block.header.size;
        let room = buffer.get_mut(start..).ok_or(BlockError::NoRoom)?;
        match block.header.block_type {
            BlockType::Raw => {
                fill(room.get_mut(..size).ok_or(BlockError::NoRoom)?, content);
                Ok(size)
            }
            BlockType::Rle => {
                room.get_mut(..size).ok_or(BlockError::NoRoom)?.fill(fields::byte(&mut content)?);
                Ok(size)
            }
            BlockType::Compressed => {
                let literal_count = literals::decode(&mut content, &mut self.huffman_table, room)?;
                let end = self.sequences.decode(content, Executor::new(buffer, start, literal_count))?;
                Ok(end - start)
            }
        }
    }
}
