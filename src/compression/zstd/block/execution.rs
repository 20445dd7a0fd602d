//! Sequence execution (section 3.1.1.4), in a single buffer.
//!
//! ```text
//! | history | output of this block | gap | remaining literals |
//! ```
//!
//! Copying literals moves the gap, and only matches narrow it. The output therefore reaches the remaining literals only if the
//! block does not fit, and a buffer of exactly the output's size is enough.

use super::error::BlockError::{self, Corrupted, NoRoom};
use crate::window::{fill, move_to_front};
use crate::wire::SMALL;

/// Most copies are rounded up to chunks of these sizes, which need no call of `memcpy`. The excess lands in the gap.
const LITERALS_CHUNK: usize = if SMALL { 4 } else { 16 };
const MATCH_CHUNK: usize = if SMALL { 4 } else { 32 };

/// A command to copy literals, and then a match that starts `offset` bytes back in the output.
#[derive(Clone, Copy)]
pub(super) struct Sequence {
    pub(super) literals_length: usize,
    pub(super) offset: usize,
    pub(super) match_length: usize,
}

/// Writes the output of a compressed block.
pub(super) struct Executor<'a> {
    buffer: &'a mut [u8],
    output_end: usize,
    literals_start: usize,
}

impl<'a> Executor<'a> {
    /// Starts the output at `start`. The literals are the last `literal_count` bytes of the buffer.
    pub(super) fn new(buffer: &'a mut [u8], start: usize, literal_count: usize) -> Self {
        Executor { output_end: start, literals_start: buffer.len() - literal_count, buffer }
    }

    #[inline(always)]
    pub(super) fn execute(&mut self, sequence: Sequence) -> Result<(), BlockError> {
        let Sequence { literals_length, offset, match_length } = sequence;
        if self.copy_in_chunks(sequence).is_none() {
            // Passing `self` or `sequence` would keep them in memory rather than in registers.
            Executor { buffer: self.buffer, ..*self }.copy_exactly(literals_length, offset, match_length)?;
        }
        self.output_end += literals_length + match_length;
        self.literals_start += literals_length;
        Ok(())
    }

    /// Appends the literals that follow the last sequence, and returns the position at which the output ends.
    #[inline(always)]
    pub(super) fn finish(self) -> usize {
        let gap = self.literals_start - self.output_end;
        close_gap(self.buffer.get_mut(self.output_end..).unwrap_or_default(), gap);
        self.buffer.len() - gap
    }

    /// Returns `None` if a chunk would cross the end of its source or of the gap. Only the gap has then changed.
    #[inline(always)]
    fn copy_in_chunks(&mut self, sequence: Sequence) -> Option<()> {
        let (front, literals) = self.buffer.split_at_mut_checked(self.literals_start)?;
        copy_chunks::<LITERALS_CHUNK>(front.get_mut(self.output_end..)?, literals, sequence.literals_length)?;
        let (output, gap) = front.split_at_mut_checked(self.output_end + sequence.literals_length)?;
        let source = output.get(output.len().checked_sub(sequence.offset)?..)?;
        copy_chunks::<MATCH_CHUNK>(gap, source, sequence.match_length)
    }

    /// Handles every sequence, including invalid ones.
    #[cold]
    #[inline(never)]
    fn copy_exactly(self, literals_length: usize, offset: usize, match_length: usize) -> Result<(), BlockError> {
        let gap = self.literals_start - self.output_end;
        let literals_end = self.literals_start + literals_length;
        close_gap(self.buffer.get_mut(self.output_end..literals_end).ok_or(Corrupted)?, gap);

        let match_start = self.output_end + literals_length;
        if offset == 0 || offset > match_start {
            return Err(Corrupted);
        }
        if match_length > gap {
            return Err(NoRoom);
        }
        repeat_prefix(self.buffer.get_mut(match_start - offset..match_start + match_length).ok_or(NoRoom)?, offset);
        Ok(())
    }
}

/// Copies at least `len` bytes, and at least one chunk.
#[inline(always)]
fn copy_chunks<const CHUNK: usize>(mut to: &mut [u8], mut from: &[u8], mut len: usize) -> Option<()> {
    loop {
        *to.first_chunk_mut::<CHUNK>()? = *from.first_chunk()?;
        if len <= CHUNK {
            return Some(());
        }
        to = to.get_mut(CHUNK..)?;
        from = from.get(CHUNK..)?;
        len -= CHUNK;
    }
}

/// Moves the bytes after the first `gap` to the front.
fn close_gap(bytes: &mut [u8], gap: usize) {
    if gap > 0 {
        move_to_front(bytes, gap);
    }
}

/// Fills `bytes` with repetitions of its first `len` bytes. `len` must not be 0.
fn repeat_prefix(bytes: &mut [u8], mut len: usize) {
    while let Some((prefix, rest)) = bytes.split_at_mut_checked(len) {
        fill(rest, prefix);
        len *= 2;
    }
}
