//! The back end in C: libzstd. It allocates with `malloc`, not with Rust's global allocator.

mod reused;

use super::block_decoder::BlockDecoder;
use super::format::{Block, BlockHeader, MAX_BLOCK_SIZE, header};
use crate::compression::compress_error::CompressError;
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use crate::compression::sink::Sink;
use alloc::boxed::Box;
use reused::Reused;
use zstd_safe::zstd_sys::{ZSTD_EndDirective, ZSTD_ErrorCode};
use zstd_safe::{CCtx, CParameter, DCtx, ErrorCode, InBuffer, OutBuffer, ResetDirective};

/// The default of libzstd and of Kafka's Java producer.
const LEVEL: i32 = 3;
/// A window of 512 KiB, a quarter of the level's default. It keeps the compressor's heap near 2 MB for any input.
const WINDOW_LOG: u32 = 19;

pub(crate) struct Decoder {
    context: Reused<DCtx<'static>>,
    /// The next byte of output. Reading ahead is the only way to learn whether libzstd has more.
    next: Option<u8>,
}

impl BlockDecoder for Decoder {
    fn start(previous: Option<Box<Self>>, window_size: usize) -> Result<Box<Self>, Kind> {
        // Without reuse, each tiny frame of a payload could map and unmap a large window.
        let mut decoder = previous.unwrap_or_else(|| Box::new(Decoder { context: Reused::new(), next: None }));
        decoder.context()?.reset(ResetDirective::SessionOnly).map_err(error_kind)?;
        decoder.feed(&header(0, window_size))?;
        Ok(decoder)
    }

    fn decode(&mut self, block: &Block<'_>) -> Result<(), Kind> {
        // In a last block, libzstd would leave one byte of input unread until all output has been taken.
        self.feed(&BlockHeader { is_last: false, ..block.header }.to_bytes())?;
        self.feed(block.content)
    }

    fn ready(&self) -> usize {
        if self.next.is_some() { MAX_BLOCK_SIZE } else { 0 }
    }

    fn read(&mut self, room: &mut [u8]) -> Result<usize, Kind> {
        let (Some(next), Some((first, rest))) = (self.next, room.split_first_mut()) else { return Ok(0) };
        *first = next;
        let len = 1 + self.stream(&[], rest)?;
        self.feed(&[])?;
        Ok(len)
    }
}

impl Decoder {
    fn context(&mut self) -> Result<&mut DCtx<'static>, Kind> {
        self.context.context().ok_or(Kind::OutOfMemory)
    }

    /// Feeds libzstd input up to the end of the current block at most, and reads one byte of output ahead.
    fn feed(&mut self, input: &[u8]) -> Result<(), Kind> {
        let mut next = [0];
        self.next = (self.stream(input, &mut next)? > 0).then_some(next[0]);
        Ok(())
    }

    fn stream(&mut self, input: &[u8], output: &mut [u8]) -> Result<usize, Kind> {
        let mut output = OutBuffer::around(output);
        self.context()?.decompress_stream(&mut output, &mut InBuffer::around(input)).map_err(error_kind)?;
        Ok(output.pos())
    }
}

/// libzstd returns its error codes negated.
fn error_kind(code: ErrorCode) -> Kind {
    let is_memory = code.wrapping_neg() == ZSTD_ErrorCode::ZSTD_error_memory_allocation as usize;
    if is_memory { Kind::OutOfMemory } else { Kind::InvalidData }
}

/// Writes one frame, with its content size and checksum.
#[inline(never)]
pub(crate) fn compress(input: &[u8], out: &mut Sink<'_>) -> Result<(), CompressError> {
    // The parameters are valid and the output accepts everything, so only an allocation can fail.
    let mut reused = Reused::<CCtx<'static>>::new();
    let context = reused.context().ok_or(CompressError::OutOfMemory)?;
    compress_with(context, input, out).map_err(|_| CompressError::OutOfMemory)
}

pub(super) fn compress_with(context: &mut CCtx<'_>, input: &[u8], out: &mut Sink<'_>) -> Result<(), ErrorCode> {
    context.reset(ResetDirective::SessionOnly)?;
    context.set_parameter(CParameter::CompressionLevel(LEVEL))?;
    context.set_parameter(CParameter::WindowLog(WINDOW_LOG))?;
    context.set_parameter(CParameter::ChecksumFlag(true))?;
    // With a buffer of its own, the frame does not depend on the space in `out`, and its length is known even if it does not fit.
    let (mut input, mut buffer) = (InBuffer::around(input), [0; 4096]);
    loop {
        let mut piece = OutBuffer::around(&mut buffer[..]);
        let left = context.compress_stream2(&mut piece, &mut input, ZSTD_EndDirective::ZSTD_e_end)?;
        out.write(piece.as_slice());
        if left == 0 {
            return Ok(());
        }
    }
}

#[cfg(test)]
impl Decoder {
    pub(super) fn heap(&mut self) -> usize {
        self.context().unwrap().sizeof()
    }
}
