//! Reads the header and the blocks of a frame (section 3.1.1), and checks the size and the checksum of its content.

use super::format::{
    BLOCK_HEADER_SIZE, Block, BlockHeader, CHECKSUM, MAGIC, MAX_BLOCK_SIZE, MAX_WINDOW_SIZE, RESERVED, SINGLE_SEGMENT,
};
use crate::compression::decompress_error::{DecompressError, DecompressErrorKind as Kind};
use crate::compression::output::{Output, size};
use crate::compression::payload::Halt;
use crate::window::Input;
use core::hash::Hasher as _;
use twox_hash::XxHash64;

/// A frame that is being read.
pub(super) struct Frame {
    window_size: usize,
    /// The hash of the content so far, if the frame has a checksum.
    hash: Option<XxHash64>,
    /// The checksum that follows the last block.
    checksum: u32,
    content_size: Option<u64>,
    /// The size of the content so far.
    decompressed_size: u64,
    has_more_blocks: bool,
}

impl Frame {
    /// Skips any skippable frames (section 3.1.2). Returns `false` at the end of the payload.
    pub(super) fn find(input: &mut Input<'_>) -> Result<bool, Halt> {
        // A payload has at least one frame.
        while input.left() > 0 || input.at() == 0 {
            if !input.skip_frame()? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads the header of a frame, and checks it against the limits.
    pub(super) fn read_header(input: &mut Input<'_>, output: &Output<'_>) -> Result<Self, Halt> {
        let header = FrameHeader::parse(input)?;
        header.check_limits(input, output)?;
        input.advance(header.len);
        // References never exceed the limit on the output.
        let window_size = header.window_size.or(header.content_size).unwrap_or(0).min(output.left());
        Ok(Frame {
            window_size: size(window_size).min(MAX_WINDOW_SIZE),
            hash: header.has_checksum.then(XxHash64::default),
            checksum: 0,
            content_size: header.content_size,
            decompressed_size: 0,
            has_more_blocks: true,
        })
    }

    /// The size of the window, reduced to the limit on the output.
    pub(super) fn window_size(&self) -> usize {
        self.window_size
    }

    /// The number of earlier bytes that the next block may refer to.
    #[cfg(kafka_view_zstd_heap_free)]
    pub(super) fn history_len(&self) -> usize {
        size(self.decompressed_size).min(self.window_size)
    }

    /// The size of the remaining content, if the header states a size.
    #[cfg(kafka_view_zstd_heap_free)]
    pub(super) fn content_left(&self) -> Option<usize> {
        self.content_size.map(|content_size| size(content_size.saturating_sub(self.decompressed_size)))
    }

    pub(super) fn has_more_blocks(&self) -> bool {
        self.has_more_blocks
    }

    /// Passes the next block to `decode`. The input advances only if that succeeds.
    pub(super) fn next_block<T>(
        &mut self,
        input: &mut Input<'_>,
        decode: impl FnOnce(&Self, &Block<'_>) -> Result<T, Kind>,
    ) -> Result<T, Halt> {
        let header = BlockHeader::new(input.peek_at(0)?).ok_or_else(|| input.error(Kind::InvalidData))?;
        let len = BLOCK_HEADER_SIZE + header.content_len();
        let mut end = len;
        if header.is_last && self.hash.is_some() {
            self.checksum = u32::from_le_bytes(input.peek_at(len)?);
            end += 4;
        }
        let content = input.peek(len)?.get(BLOCK_HEADER_SIZE..).unwrap_or_default();
        let decoded = decode(self, &Block { header, content }).map_err(|kind| input.error(kind))?;
        input.advance(end);
        self.has_more_blocks = !header.is_last;
        Ok(decoded)
    }

    /// Adds the first `len` bytes of the output's free space to the content, and makes them readable.
    pub(super) fn add_content(&mut self, len: usize, input: &Input<'_>, output: &mut Output<'_>) -> Result<(), Halt> {
        if let Some(hash) = &mut self.hash {
            let (_, room) = output.split(0);
            hash.write(room.get(..len).unwrap_or_default());
        }
        output.written(len);
        self.decompressed_size += len as u64;
        if self.content_size.is_some_and(|size| size < self.decompressed_size) {
            return Err(input.error(Kind::SizeMismatch));
        }
        Ok(())
    }

    /// Checks the size and the checksum of the content.
    pub(super) fn verify(&self, input: &Input<'_>) -> Result<(), Halt> {
        if self.content_size.is_some_and(|size| size != self.decompressed_size) {
            return Err(input.error(Kind::SizeMismatch));
        }
        if self.hash.as_ref().is_some_and(|hash| hash.finish() & 0xffff_ffff != u64::from(self.checksum)) {
            return Err(DecompressError::new(Kind::ChecksumMismatch, input.at() - 4).into());
        }
        Ok(())
    }
}

/// The header of a frame (section 3.1.1.1). Its length and positions count from the magic number.
struct FrameHeader {
    /// `None` for a single segment, whose window is its whole content.
    window_size: Option<u64>,
    has_dictionary: bool,
    dictionary_at: usize,
    content_size: Option<u64>,
    content_size_at: usize,
    has_checksum: bool,
    len: usize,
}

impl FrameHeader {
    const DESCRIPTOR_AT: usize = 4;
    const WINDOW_DESCRIPTOR_AT: usize = 5;

    /// Parses the header, without advancing the input.
    fn parse(input: &Input<'_>) -> Result<Self, Halt> {
        if input.peek_at(0)? != MAGIC {
            return Err(input.error(Kind::InvalidHeader));
        }
        let [flags] = input.peek_at(Self::DESCRIPTOR_AT)?;
        if flags & RESERVED != 0 {
            return Err(input.error_at(Kind::InvalidHeader, Self::DESCRIPTOR_AT));
        }
        let mut end = Self::WINDOW_DESCRIPTOR_AT;
        let mut window_size = None;
        if flags & SINGLE_SEGMENT == 0 {
            let [descriptor] = input.peek_at(end)?;
            let base = 1u64 << 10 << (descriptor >> 3);
            window_size = Some(base + base / 8 * u64::from(descriptor & 7));
            end += 1;
        }
        let did_field_size = [0, 1, 2, 4].get(usize::from(flags & 3)).copied().unwrap_or(0);
        let dictionary_at = end;
        end += did_field_size;
        let dictionary_id = input.peek(end)?.get(dictionary_at..).unwrap_or_default();
        let (content_size, fcs_field_size) = match (flags >> 6, flags & SINGLE_SEGMENT) {
            (0, 0) => (None, 0),
            (0, _) => (Some(u64::from(input.peek_at::<1>(end)?[0])), 1),
            (1, _) => (Some(u64::from(u16::from_le_bytes(input.peek_at(end)?)) + 256), 2),
            (2, _) => (Some(u64::from(u32::from_le_bytes(input.peek_at(end)?))), 4),
            _ => (Some(u64::from_le_bytes(input.peek_at(end)?)), 8),
        };
        Ok(FrameHeader {
            window_size,
            has_dictionary: dictionary_id.iter().any(|&byte| byte != 0),
            dictionary_at,
            content_size,
            content_size_at: end,
            has_checksum: flags & CHECKSUM != 0,
            len: end + fcs_field_size,
        })
    }

    /// Refuses a frame that needs more than the decoder, the input or the output can provide.
    fn check_limits(&self, input: &Input<'_>, output: &Output<'_>) -> Result<(), Halt> {
        if self.has_dictionary {
            return Err(input.error_at(Kind::Unsupported, self.dictionary_at));
        }
        if self.window_size.is_some_and(|size| size > MAX_WINDOW_SIZE as u64) {
            return Err(input.error_at(Kind::Unsupported, Self::WINDOW_DESCRIPTOR_AT));
        }
        let Some(size) = self.content_size else { return Ok(()) };
        // The input cannot expand to that size: it is truncated, or the size is wrong. A block has at least four bytes.
        if size.div_ceil(MAX_BLOCK_SIZE as u64) > input.left() as u64 / 4 {
            return Err(input.truncated());
        }
        if size > output.left() {
            return Err(input.error_at(output.too_large(size), self.content_size_at));
        }
        Ok(())
    }
}
