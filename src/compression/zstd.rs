//! zstd frames (RFC 8878). A back end decompresses their blocks, and allocates: `ruzstd`, or libzstd with the feature
//! `zstd-native`.
//!
//! This module reads the frame headers and checks all lengths and checksums, so both back ends have the same limits. It gives
//! them a smaller window than the frame asks for, so that the limit on the output also limits their memory.
//!
//! `--cfg kafka_view_portable` overrides the feature `zstd-native`, for tests whose other packages turn it on.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "a header has at most 18 bytes, the length of a block 21 bits, and sizes of content 64"
)]

mod block_decoder;
mod format;
#[cfg(all(feature = "zstd-native", any(test, not(kafka_view_portable))))]
mod native;
#[cfg(any(test, kafka_view_portable, not(feature = "zstd-native")))]
mod portable;
#[cfg(all(test, feature = "zstd-native"))]
mod tests;

use super::decompress_error::{DecompressError, DecompressErrorKind as Kind};
use super::output::Output;
use super::payload::Halt;
use crate::window::Input;
use alloc::boxed::Box;
use block_decoder::BlockDecoder;
use core::hash::Hasher as _;
use format::{BLOCK, CHECKSUM, LAST_BLOCK, MAGIC, MAX_BLOCK, MAX_WINDOW, RESERVED, SINGLE_SEGMENT, body_len};
#[cfg(all(feature = "zstd-native", not(kafka_view_portable)))]
use native as back_end;
#[cfg(any(kafka_view_portable, not(feature = "zstd-native")))]
use portable as back_end;
use twox_hash::XxHash64;

pub(super) use back_end::compress;

pub(super) type Zstd = Frames<back_end::Decoder>;

/// Decompresses the frames of a payload.
pub(super) struct Frames<D> {
    decoder: Option<Box<D>>,
    frame: Option<Box<Frame>>,
}

struct Frame {
    /// The size of the window, reduced to the limit on the output.
    history: u64,
    /// The hash of the content so far, if the frame has a checksum.
    hash: Option<XxHash64>,
    /// The checksum that follows the last block.
    checksum: u32,
    content_size: Option<u64>,
    /// The size of the content so far.
    size: u64,
    has_more_blocks: bool,
}

impl<D: BlockDecoder> Frames<D> {
    pub(super) const fn new() -> Self {
        Frames { decoder: None, frame: None }
    }

    #[inline(never)]
    pub(super) fn fill(&mut self, input: &mut Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
        loop {
            let (Some(frame), Some(decoder)) = (&mut self.frame, self.decoder.as_deref_mut()) else {
                // A payload has at least one frame.
                if input.left() == 0 && input.at() > 0 {
                    self.decoder = None;
                    return Ok(false);
                }
                if !input.skip_frame()? {
                    let frame = self.frame.insert(Frame::new(input, output)?);
                    self.decoder =
                        Some(D::start(self.decoder.take(), frame.history).map_err(|kind| input.error(kind))?);
                }
                continue;
            };
            if decoder.ready() > 0 {
                return frame.collect(decoder, input, output);
            }
            if frame.has_more_blocks {
                frame.block(decoder, input)?;
            } else {
                frame.end(input)?;
                self.frame = None;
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
        let hash = (flags & CHECKSUM != 0).then(XxHash64::default);
        input.advance(end);
        Ok(Box::new(Frame { history, hash, checksum: 0, content_size, size: 0, has_more_blocks: true }))
    }

    /// Decodes a block. Its output stays in the decoder.
    fn block(&mut self, decoder: &mut impl BlockDecoder, input: &mut Input<'_>) -> Result<(), Halt> {
        let header @ [flags, ..] = input.peek_at::<BLOCK>(0)?;
        let len = BLOCK + body_len(header).ok_or_else(|| input.error(Kind::InvalidData))?;
        let is_last = flags & LAST_BLOCK != 0;
        let mut end = len;
        if is_last && self.hash.is_some() {
            self.checksum = u32::from_le_bytes(input.peek_at(len)?);
            end += 4;
        }
        decoder.decode(input.peek(len)?).map_err(|kind| input.error(kind))?;
        input.advance(end);
        self.has_more_blocks = !is_last;
        Ok(())
    }

    /// Writes the output that the decoder has ready.
    fn collect(
        &mut self,
        decoder: &mut impl BlockDecoder,
        input: &Input<'_>,
        output: &mut Output<'_>,
    ) -> Result<bool, Halt> {
        if output.room() == 0 {
            // A reader that wants a piece needs at most one more byte. Otherwise, ask for space for everything that is ready.
            let step = if output.wanted > output.unread().len() { 1 } else { decoder.ready() };
            output.make_room(0, 1, step).map_err(|kind| input.error(kind))?;
        }
        let (_, room) = output.split(0);
        let n = decoder.read(room).map_err(|kind| input.error(kind))?;
        if let Some(hash) = &mut self.hash {
            hash.write(room.get(..n).unwrap_or_default());
        }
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
        if self.hash.as_ref().is_some_and(|hash| hash.finish() & 0xffff_ffff != u64::from(self.checksum)) {
            return Err(DecompressError::new(Kind::ChecksumMismatch, input.at() - 4).into());
        }
        Ok(())
    }
}
