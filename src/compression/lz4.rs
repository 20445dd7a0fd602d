//! lz4 frames (`lz4_Frame_format.md` of the lz4 project). `lz4_flex` decompresses their blocks.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "a header has at most 19 bytes, a block at most 4 MiB, and sizes of content have 64 bits"
)]

use super::decompress_error::DecompressErrorKind as Kind;
use super::matches::{MIN_MATCH, find_matches};
use super::output::{Output, size};
use super::payload::Halt;
use super::sink::Sink;
use crate::error::clamp;
use crate::window::Input;
use crate::wire::SMALL;
use core::hash::Hasher as _;
use lz4_flex::block::{self, decompress_into, decompress_into_with_dict};
use twox_hash::XxHash32;

const MAGIC: u32 = 0x184d_2204;

/// The flags of a frame, in the byte after the magic. Its two highest bits are the version.
const DICTIONARY: u8 = 1;
const RESERVED: u8 = 1 << 1;
const CONTENT_CHECKSUM: u8 = 1 << 2;
const CONTENT_SIZE: u8 = 1 << 3;
const BLOCK_CHECKSUM: u8 = 1 << 4;
const INDEPENDENT: u8 = 1 << 5;
const VERSION: u8 = 0b01;

/// A flag in the length of a block: the block is not compressed.
const STORED: u32 = 1 << 31;
/// The size of a block's length field, and of each checksum.
const LENGTH: usize = 4;
/// The maximum distance of a reference in a block.
const HISTORY: usize = 64 << 10;
/// The maximum number of bytes that one byte of a block expands to.
const MAX_EXPANSION: u64 = 255;
/// The maximum number of unread bytes that are moved in advance for each byte of a block. It keeps the work linear.
const MAX_MOVED: usize = 32;

/// The header of the frames that [`compress`] writes: independent blocks of 64 KiB, no checksums. The last byte is the checksum
/// of the two before it.
const HEADER: [u8; 7] = {
    let [a, b, c, d] = MAGIC.to_le_bytes();
    [a, b, c, d, VERSION << 6 | INDEPENDENT, 0x40, 0x82]
};
const BLOCK: usize = 64 << 10;

pub(super) struct Lz4 {
    frame: Option<Frame>,
    check_headers: bool,
}

struct Frame {
    flags: u8,
    block_size: usize,
    content_size: Option<u64>,
    hash: XxHash32,
    /// The size of the content so far.
    size: u64,
}

impl Lz4 {
    pub(super) const fn new(check_headers: bool) -> Self {
        Lz4 { frame: None, check_headers }
    }

    #[inline(never)]
    pub(super) fn fill(&mut self, input: &mut Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
        loop {
            let Some(frame) = &mut self.frame else {
                // A payload has at least one frame.
                if input.left() == 0 && input.at() > 0 {
                    return Ok(false);
                }
                if !input.skip_frame()? {
                    self.frame = Some(Frame::new(input, output, self.check_headers)?);
                }
                continue;
            };
            match u32::from_le_bytes(input.peek_at(0)?) {
                0 => {
                    frame.end(input)?;
                    self.frame = None;
                }
                length => {
                    if frame.block(length, input, output)? {
                        return Ok(true);
                    }
                }
            }
        }
    }
}

impl Frame {
    /// Reads the header of a frame.
    fn new(input: &mut Input<'_>, output: &Output<'_>, check: bool) -> Result<Self, Halt> {
        if input.peek_at(0)? != MAGIC.to_le_bytes() {
            return Err(input.error(Kind::InvalidHeader));
        }
        let [_, _, _, _, flags, sizes] = input.peek_at(0)?;
        let mut end = 6;
        let mut content_size = None;
        if flags & CONTENT_SIZE != 0 {
            // liblz4 treats a size of 0 as unknown.
            content_size = Some(u64::from_le_bytes(input.peek_at(end)?)).filter(|&size| size > 0);
            end += 8;
        }
        end += if flags & DICTIONARY != 0 { 4 } else { 0 };
        let [checksum] = input.peek_at(end)?;
        if check {
            let descriptor = input.peek(end)?.get(4..).unwrap_or_default();
            let [_, _, wanted, _] = XxHash32::oneshot(0, descriptor).to_be_bytes();
            if checksum != wanted {
                return Err(input.error_at(Kind::ChecksumMismatch, end));
            }
        }
        let block_size = match sizes {
            0x40 => 64 << 10,
            0x50 => 256 << 10,
            0x60 => 1 << 20,
            0x70 => 4 << 20,
            _ => return Err(input.error_at(Kind::InvalidHeader, 5)),
        };
        if flags >> 6 != VERSION || flags & RESERVED != 0 {
            return Err(input.error_at(Kind::InvalidHeader, 4));
        }
        if flags & DICTIONARY != 0 {
            return Err(input.error_at(Kind::Unsupported, 4));
        }
        if let Some(size) = content_size {
            // The input cannot expand to that size: it is truncated, or the size is wrong.
            if size.div_ceil(MAX_EXPANSION) > input.left() as u64 {
                return Err(input.truncated());
            }
            if size > output.left() {
                return Err(input.error_at(output.too_large(size), 6));
            }
        }
        input.advance(end + 1);
        Ok(Frame { flags, block_size, content_size, hash: XxHash32::with_seed(0), size: 0 })
    }

    /// Writes the next block, whose length was peeked. Returns whether there is new output.
    fn block(&mut self, length: u32, input: &mut Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
        let len = usize::try_from(length & !STORED).unwrap_or(usize::MAX);
        // A block that compression does not shorten is stored uncompressed.
        if len > self.block_size {
            return Err(input.error(Kind::InvalidHeader));
        }
        let checksum = LENGTH + len;
        let end = checksum + if self.flags & BLOCK_CHECKSUM != 0 { LENGTH } else { 0 };
        let block = input.peek(end)?.get(LENGTH..checksum).unwrap_or_default();
        if end > checksum && u32::from_le_bytes(input.peek_at(checksum)?) != XxHash32::oneshot(0, block) {
            return Err(input.error_at(Kind::ChecksumMismatch, checksum));
        }
        let written = match length & STORED {
            0 => self.compressed(block, input, output)?,
            _ => {
                self.make_room(block.len(), input, output)?;
                output.write(block);
                block.len()
            }
        };
        if self.flags & CONTENT_CHECKSUM != 0 {
            let start = output.unread().len() - written;
            self.hash.write(output.unread().get(start..).unwrap_or_default());
        }
        self.size += written as u64;
        input.advance(end);
        Ok(written > 0)
    }

    fn compressed(&self, block: &[u8], input: &Input<'_>, output: &mut Output<'_>) -> Result<usize, Halt> {
        // A block that runs out of space is decoded again from its start. It is cheaper to move the unread bytes first.
        let may_run_out = output.room() < self.block_size;
        if may_run_out && self.flags & INDEPENDENT != 0 && output.unread().len() <= MAX_MOVED * block.len() {
            output.make_room(0, 0, 0).map_err(|kind| input.error(kind))?;
        }
        loop {
            let (history, room) = output.split(self.history());
            let most = room.len().min(self.block_size);
            let room = room.get_mut(..most).unwrap_or_default();
            let result = match history {
                // This is a second, faster copy of the decoder, which is not worth its flash on a microcontroller.
                [] if !SMALL => decompress_into(block, room),
                _ => decompress_into_with_dict(block, room, history),
            };
            match result {
                Ok(written) => {
                    output.written(written);
                    return Ok(written);
                }
                // The output size of a block is not known in advance.
                Err(block::DecompressError::OutputTooSmall { expected, .. }) if expected <= self.block_size => {
                    self.make_room(expected.max(most + 1), input, output)?;
                }
                Err(_) => return Err(input.error(Kind::InvalidData)),
            }
        }
    }

    fn make_room(&self, least: usize, input: &Input<'_>, output: &mut Output<'_>) -> Result<(), Halt> {
        if output.room() >= least {
            return Ok(());
        }
        let history = if self.flags & INDEPENDENT == 0 { HISTORY } else { 0 };
        output.make_room(history, least, self.block_size).map_err(|kind| input.error(kind))
    }

    /// The number of bytes that the next block may refer back to.
    fn history(&self) -> usize {
        if self.flags & INDEPENDENT == 0 { size(self.size).min(HISTORY) } else { 0 }
    }

    /// Checks the end of the frame, after its last block.
    fn end(&self, input: &mut Input<'_>) -> Result<(), Halt> {
        let mut end = LENGTH;
        if self.flags & CONTENT_CHECKSUM != 0 {
            if u32::from_le_bytes(input.peek_at(end)?) != self.hash.finish_32() {
                return Err(input.error_at(Kind::ChecksumMismatch, end));
            }
            end += LENGTH;
        }
        if self.content_size.is_some_and(|size| size != self.size) {
            return Err(input.error(Kind::SizeMismatch));
        }
        input.advance(end);
        Ok(())
    }
}

/// Writes a frame as Kafka's own clients do: see [`HEADER`].
#[inline(never)]
pub(super) fn compress(input: &[u8], out: &mut Sink<'_>) {
    out.write_array(HEADER);
    for block in input.chunks(BLOCK) {
        let start = out.len();
        let content = start + LENGTH;
        out.write_array([0; LENGTH]);
        let (last, len) = find_matches(block, |literal, len, found| {
            let more = found.len - MIN_MATCH;
            write_literal(literal, len, more, out);
            out.write_array(found.offset.to_le_bytes());
            write_more(more, out);
        });
        write_literal(last, len, 0, out);
        let (mut len, mut stored) = (out.len() - content, 0);
        if len >= block.len() {
            out.truncate(content);
            out.write(block);
            (len, stored) = (block.len(), STORED);
        }
        out.replace(start, (clamp(len) | stored).to_le_bytes());
    }
    out.write_array([0; LENGTH]);
}

/// The start of a sequence has four bits for each of its two lengths. If they are all set, more bytes of the length follow.
const FOUR_BITS: usize = 15;

/// Writes the start of a sequence: the first bits of both lengths, and the literal, which is the first `len` bytes.
fn write_literal(bytes: &[u8], len: usize, match_len: usize, out: &mut Sink<'_>) {
    let [token, ..] = (len.min(FOUR_BITS) << 4 | match_len.min(FOUR_BITS)).to_le_bytes();
    out.write_array([token]);
    write_more(len, out);
    out.write_first(len, bytes);
}

/// Writes the rest of a length, if it does not fit into four bits.
fn write_more(len: usize, out: &mut Sink<'_>) {
    let Some(mut rest) = len.checked_sub(FOUR_BITS) else { return };
    while let Some(less) = rest.checked_sub(255) {
        out.write_array([255]);
        rest = less;
    }
    out.write_array([rest.to_le_bytes()[0]]);
}
