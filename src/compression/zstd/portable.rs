//! The back end in Rust: `ruzstd`.

use super::block_decoder::BlockDecoder;
use super::format::{CHECKSUM, LAST_BLOCK, MAX_BLOCK, MAX_WINDOW, body_len, header};
use crate::compression::compress_error::CompressError;
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use crate::compression::sink::Sink;
use alloc::boxed::Box;
use alloc::vec::Vec;
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use ruzstd::encoding::{CompressionLevel, FrameCompressor};
use ruzstd::io::Read as _;
use twox_hash::XxHash64;

/// Holds back a window of output until the last block.
pub(crate) struct Decoder(FrameDecoder);

impl BlockDecoder for Decoder {
    fn start(previous: Option<Box<Self>>, history: u64) -> Result<Box<Self>, Kind> {
        // A new decoder's memory grows with the output, whereas a reused one reserves the whole window.
        drop(previous);
        let mut decoder = Box::new(Decoder(FrameDecoder::new()));
        decoder.0.set_max_window_size(MAX_WINDOW);
        decoder.0.reset(&header(0, history)[..]).map_err(|_| Kind::InvalidHeader)?;
        Ok(decoder)
    }

    fn decode(&mut self, mut block: &[u8]) -> Result<(), Kind> {
        self.0.decode_blocks(&mut block, BlockDecodingStrategy::UptoBlocks(1)).map_err(|_| Kind::InvalidData)?;
        Ok(())
    }

    fn ready(&self) -> usize {
        self.0.can_collect()
    }

    fn read(&mut self, room: &mut [u8]) -> Result<usize, Kind> {
        self.0.read(room).map_err(|_| Kind::InvalidData)
    }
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
pub(crate) fn compress(input: &[u8], out: &mut Sink<'_>) -> Result<(), CompressError> {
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
            out.write(&(XxHash64::oneshot(0, input) as u32).to_le_bytes());
            return Ok(());
        }
    }
}
