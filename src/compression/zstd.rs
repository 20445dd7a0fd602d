//! zstd frames (RFC 8878). `ruzstd` decompresses their blocks, and allocates.
//!
//! This module reads the frame headers, and passes `ruzstd` a header with a smaller window, so that the limit on the output
//! also limits its memory. It also checks all lengths, so that `ruzstd` never runs out of input.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "a header has at most 18 bytes, the length of a block 21 bits, and sizes of content 64"
)]

extern crate alloc;

use super::decompress_error::{DecompressError, DecompressErrorKind as Kind};
use super::output::Output;
use super::payload::Halt;
use super::sink::Sink;
use crate::window::Input;
use alloc::boxed::Box;
use alloc::vec::Vec;
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use ruzstd::encoding::{CompressionLevel, FrameCompressor};
use ruzstd::io::Read as _;
use twox_hash::XxHash64;

const MAGIC: [u8; 4] = 0xfd2f_b528u32.to_le_bytes();

/// The maximum window of a frame: the default of libzstd, and therefore of Kafka.
const MAX_WINDOW: u64 = 128 << 20;
/// The maximum output of a block.
const MAX_BLOCK: u64 = 128 << 10;
/// The size of a block's header.
const BLOCK: usize = 3;
/// The flag in the first byte of a frame's last block.
const LAST_BLOCK: u8 = 1;

/// The flags of a frame, in the byte after the magic.
const CHECKSUM: u8 = 1 << 2;
const RESERVED: u8 = 1 << 3;
const SINGLE_SEGMENT: u8 = 1 << 5;

pub(super) struct Zstd {
    frame: Option<Box<Frame>>,
}

struct Frame {
    decoder: FrameDecoder,
    has_checksum: bool,
    content_size: Option<u64>,
    /// The size of the content so far.
    size: u64,
}

impl Zstd {
    pub(super) const fn new() -> Self {
        Zstd { frame: None }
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
                    self.frame = Some(Frame::new(input, output)?);
                }
                continue;
            };
            if frame.decoder.can_collect() > 0 {
                return frame.collect(input, output);
            }
            if frame.decoder.is_finished() {
                frame.end(input)?;
                self.frame = None;
            } else {
                frame.block(input)?;
            }
        }
    }
}

impl Frame {
    /// Reads the header of a frame.
    fn new(input: &mut Input<'_>, output: &Output<'_>) -> Result<Box<Self>, Halt> {
        if input.peek_at(0)? != MAGIC {
            return Err(input.error(Kind::InvalidHeader));
        }
        let [flags] = input.peek_at(4)?;
        if flags & RESERVED != 0 {
            return Err(input.error_at(Kind::InvalidHeader, 4));
        }
        let mut end = 5;
        let mut history = None;
        if flags & SINGLE_SEGMENT == 0 {
            let [descriptor] = input.peek_at(end)?;
            let base = 1u64 << 10 << (descriptor >> 3);
            history = Some(base + base / 8 * u64::from(descriptor & 7));
            end += 1;
        }
        let dictionary = [0, 1, 2, 4].get(usize::from(flags & 3)).copied().unwrap_or(0);
        let dictionary_at = end;
        end += dictionary;
        let dictionary = input.peek(end)?.get(dictionary_at..).unwrap_or_default();
        let content_size_at = end;
        let content_size = match (flags >> 6, flags & SINGLE_SEGMENT) {
            (0, 0) => None,
            (0, _) => Some((u64::from(input.peek_at::<1>(end)?[0]), 1)),
            (1, _) => Some((u64::from(u16::from_le_bytes(input.peek_at(end)?)) + 256, 2)),
            (2, _) => Some((u64::from(u32::from_le_bytes(input.peek_at(end)?)), 4)),
            _ => Some((u64::from_le_bytes(input.peek_at(end)?), 8)),
        };
        end += content_size.map_or(0, |(_, width)| width);
        let content_size = content_size.map(|(size, _)| size);
        if dictionary.iter().any(|&byte| byte != 0) {
            return Err(input.error_at(Kind::Unsupported, dictionary_at));
        }
        if let Some(history) = history {
            if history > MAX_WINDOW {
                return Err(input.error_at(Kind::Unsupported, 5));
            }
        }
        if let Some(size) = content_size {
            // The input cannot expand to that size: it is truncated, or the size is wrong. A block has at least four bytes.
            if size.div_ceil(MAX_BLOCK) > input.left() as u64 / 4 {
                return Err(input.truncated());
            }
            if size > output.left() {
                return Err(input.error_at(output.too_large(size), content_size_at));
            }
        }
        // References never exceed the limit on the output.
        let history = history.or(content_size).unwrap_or(0).min(output.left()).clamp(MAX_BLOCK, MAX_WINDOW);
        let mut decoder = FrameDecoder::new();
        decoder.set_max_window_size(MAX_WINDOW);
        decoder.reset(&header(flags & CHECKSUM, history)[..]).map_err(|_| input.error(Kind::InvalidHeader))?;
        input.advance(end);
        Ok(Box::new(Frame { decoder, has_checksum: flags & CHECKSUM != 0, content_size, size: 0 }))
    }

    /// Decodes a block. Its output stays in `ruzstd`.
    fn block(&mut self, input: &mut Input<'_>) -> Result<(), Halt> {
        let header @ [flags, ..] = input.peek_at::<BLOCK>(0)?;
        let mut end = BLOCK + body_len(header).ok_or_else(|| input.error(Kind::InvalidData))?;
        if flags & LAST_BLOCK != 0 && self.has_checksum {
            end += 4;
        }
        let mut bytes = input.peek(end)?;
        let strategy = BlockDecodingStrategy::UptoBlocks(1);
        self.decoder.decode_blocks(&mut bytes, strategy).map_err(|_| input.error(Kind::InvalidData))?;
        input.advance(end);
        Ok(())
    }

    /// Writes the output that `ruzstd` no longer needs.
    fn collect(&mut self, input: &Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
        if output.room() == 0 {
            // A reader that wants a piece needs at most one more byte. Otherwise, ask for space for everything that is ready.
            let step = if output.wanted > output.unread().len() { 1 } else { self.decoder.can_collect() };
            output.make_room(0, 1, step).map_err(|kind| input.error(kind))?;
        }
        let (_, room) = output.split(0);
        let n = self.decoder.read(room).map_err(|_| input.error(Kind::InvalidData))?;
        output.written(n);
        self.size += n as u64;
        if self.content_size.is_some_and(|size| size < self.size) {
            return Err(input.error(Kind::SizeMismatch));
        }
        Ok(true)
    }

    /// Checks the size and the checksum of the content.
    fn end(&self, input: &Input<'_>) -> Result<(), Halt> {
        if self.content_size.is_some_and(|size| size != self.size) {
            return Err(input.error(Kind::SizeMismatch));
        }
        if self.has_checksum && self.decoder.get_checksum_from_data() != self.decoder.get_calculated_checksum() {
            return Err(DecompressError::new(Kind::ChecksumMismatch, input.at() - 4).into());
        }
        Ok(())
    }
}

/// The number of bytes after the header of a block. `None` for the reserved block type.
fn body_len([a, b, c]: [u8; BLOCK]) -> Option<usize> {
    let header = u32::from_le_bytes([a, b, c, 0]);
    match header >> 1 & 3 {
        0 | 2 => Some((header >> 3) as usize),
        1 => Some(1),
        _ => None,
    }
}

/// The header of a frame with a window of at least `history` bytes, which are at least [`MAX_BLOCK`].
fn header(checksum: u8, history: u64) -> [u8; 6] {
    let [a, b, c, d] = MAGIC;
    let exponent = history.next_power_of_two().trailing_zeros() - 10;
    let [.., exponent] = exponent.to_be_bytes();
    [a, b, c, d, checksum, exponent << 3]
}

/// Writes one frame with the only level that `ruzstd` has, which corresponds to level 1 of libzstd.
///
/// Each block is taken from a frame of its own. When `ruzstd` falls back to a raw block, it remembers the Huffman table that it
/// did not send, and may use it for the next block of that frame. Its blocks share nothing else: no matches, repeated offsets or
/// FSE tables.
#[inline(never)]
#[expect(
    clippy::cast_possible_truncation,
    reason = "a block has 128 KiB, and the checksum is the low half of the hash"
)]
pub(super) fn compress(input: &[u8], out: &mut Sink<'_>) {
    let frame_header = header(CHECKSUM, MAX_BLOCK);
    out.write(&frame_header);
    let mut compressor = FrameCompressor::new(CompressionLevel::Fastest);
    let mut rest = input;
    loop {
        let content;
        (content, rest) = rest.split_at_checked(MAX_BLOCK as usize).unwrap_or((rest, &[]));
        compressor.set_source(content);
        compressor.set_drain(Vec::new());
        compressor.compress();
        let frame = compressor.take_drain().unwrap_or_default();
        if let Some(&[a, b, c, ref body @ ..]) = frame.get(frame_header.len()..) {
            out.write(&[a & !LAST_BLOCK | u8::from(rest.is_empty()), b, c]);
            out.write(body_len([a, b, c]).and_then(|len| body.get(..len)).unwrap_or_default());
        }
        if rest.is_empty() {
            return out.write(&(XxHash64::oneshot(0, input) as u32).to_le_bytes());
        }
    }
}
