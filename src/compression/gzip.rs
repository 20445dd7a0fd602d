//! gzip (RFC 1952): any number of members. A back end inflates and deflates their content: `miniz_oxide`, or `zlib-rs` with
//! the feature `native`.
//!
//! This module reads the headers, checks the trailers and manages the output, so both back ends have the same limits.
//!
//! `--cfg kafka_view_portable` overrides the feature `native`, for tests whose other packages turn it on.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "positions stay inside the payload, or at most 64 KiB after it; sizes of content have 64 bits"
)]

mod inflater;
#[cfg(all(feature = "native", any(test, not(kafka_view_portable))))]
mod native;
#[cfg_attr(feature = "native", allow(dead_code, reason = "`native` uses only its compressor"))]
mod portable;
#[cfg(all(test, feature = "native"))]
mod tests;

use super::decompress_error::DecompressErrorKind as Kind;
use super::output::Output;
use super::payload::Halt;
#[cfg(feature = "alloc")]
use super::sink::Sink;
use crate::checksum::{append_crc32, crc32};
use crate::window::Input;
use inflater::{Inflater, Stop};
#[cfg(all(feature = "native", not(kafka_view_portable)))]
use native as back_end;
#[cfg(any(kafka_view_portable, not(feature = "native")))]
use portable as back_end;

/// The maximum distance of a reference in deflate (RFC 1951).
const HISTORY: usize = 32 << 10;
/// The space that the memory should have in addition to the history.
const STEP: usize = HISTORY / 32;
/// The maximum number of bytes that one byte of deflate expands to.
const MAX_EXPANSION: u64 = 1032;

const HEADER_CRC: u8 = 1 << 1;
const EXTRA: u8 = 1 << 2;
const NAME: u8 = 1 << 3;
const COMMENT: u8 = 1 << 4;
const RESERVED: u8 = 0b1110_0000;

/// The size of the fixed part of a header, and of the trailer: CRC-32 and size of the content.
const HEADER: usize = 10;
const TRAILER: usize = 8;

pub(super) type Gzip = Members<back_end::Decoder>;

/// Decompresses the members of a payload.
pub(super) struct Members<I> {
    inflater: I,
    crc: u32,
    /// The size of the member's content so far.
    size: u64,
    next: Next,
}

#[derive(Clone, Copy, PartialEq)]
enum Next {
    /// A member, or the end.
    Member,
    Content,
    Trailer,
}

impl<I: Inflater> Members<I> {
    #[inline(always)]
    pub(super) fn new() -> Self {
        Members { inflater: I::new(), crc: 0, size: 0, next: Next::Member }
    }

    /// Same as `new`, as a part of a `Decompressor`.
    ///
    /// The inner function is not inlined, so it writes its 10 KB directly to their destination. With `new`, link-time
    /// optimization builds them on the stack and copies them. For `decompress`, `new` is the better choice.
    #[cfg(not(kafka_view_zstd_heap_free))]
    #[inline(always)]
    pub(super) fn in_place() -> Self {
        #[inline(never)]
        fn inflater<I: Inflater>() -> I {
            I::new()
        }
        Members { inflater: inflater(), crc: 0, size: 0, next: Next::Member }
    }

    /// Same as `new`, for overwriting the tables of zstd. An assignment avoids a copy on the stack only if the optimizer sees
    /// that it writes zeros, which `default` shows and `new` hides.
    #[cfg(kafka_view_zstd_heap_free)]
    #[inline(always)]
    pub(super) fn zeroed() -> Self
    where
        I: Default,
    {
        Members { inflater: I::default(), crc: 0, size: 0, next: Next::Member }
    }

    #[inline(never)]
    pub(super) fn fill(&mut self, input: &mut Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
        if input.at() == 0 {
            // A `Decompressor` still has the state of the previous payload.
            self.next = Next::Member;
        }
        loop {
            match self.next {
                // A payload has at least one member.
                Next::Member if input.left() == 0 && input.at() > 0 => return Ok(false),
                Next::Member => {
                    let size = header(input)?;
                    input.advance(size);
                    self.inflater.start();
                    self.crc = 0;
                    self.size = 0;
                    self.next = Next::Content;
                }
                Next::Content => {
                    if self.content(input, output)? {
                        return Ok(true);
                    }
                }
                Next::Trailer => {
                    self.trailer(input)?;
                    self.next = Next::Member;
                }
            }
        }
    }

    /// Inflates a piece. Returns whether there is new output.
    fn content(&mut self, input: &mut Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
        // A member never refers to the previous one.
        let history = usize::try_from(self.size).map_or(HISTORY, |size| size.min(HISTORY));
        let (tail, at) = output.tail(history);
        let (stop, used, written) = self.inflater.inflate(input.bytes(), input.has_more(), tail, at);
        let new = tail.get(at..).and_then(|new| new.get(..written)).unwrap_or_default();
        self.crc = append_crc32(self.crc, new);
        self.size += written as u64;
        output.written(written);
        input.advance(used);
        match stop {
            Stop::End => self.next = Next::Trailer,
            // An error is returned with the next piece, so that the valid bytes before it are not lost.
            _ if written > 0 => {}
            Stop::NeedsRoom => match output.make_room(HISTORY, 1, STEP) {
                Ok(()) => {}
                // With a full output, miniz_oxide asks for room when it lacks input. That input may be just the end of
                // the stream, which needs no room.
                Err(_) if input.bytes().is_empty() && input.has_more() => return Err(input.missing_more()),
                Err(kind) => return Err(input.error(with_size(kind, input, output))),
            },
            Stop::NeedsInput => return Err(input.missing_more()),
            Stop::Invalid => return Err(input.error(Kind::InvalidData)),
        }
        Ok(written > 0)
    }

    fn trailer(&mut self, input: &mut Input<'_>) -> Result<(), Halt> {
        let crc = u32::from_le_bytes(input.peek_at(0)?);
        let size = u32::from_le_bytes(input.peek_at(4)?);
        if crc != self.crc {
            return Err(input.error(Kind::ChecksumMismatch));
        }
        // The trailer contains the lowest 32 bits.
        if u64::from(size) != self.size & u64::from(u32::MAX) {
            return Err(input.error_at(Kind::SizeMismatch, 4));
        }
        input.advance(TRAILER);
        Ok(())
    }
}

/// Checks the next header and returns its size.
fn header(input: &Input<'_>) -> Result<usize, Halt> {
    let [id1, id2, method, flags, ..] = input.peek_at::<HEADER>(0)?;
    if (id1, id2, method) != (0x1f, 0x8b, 8) || flags & RESERVED != 0 {
        return Err(input.error(Kind::InvalidHeader));
    }
    let mut size = HEADER;
    if flags & EXTRA != 0 {
        let extra = u16::from_le_bytes(input.peek_at(size)?);
        size += 2 + usize::from(extra);
    }
    for text in [NAME, COMMENT] {
        if flags & text != 0 {
            let rest = input.bytes().get(size..).ok_or(input.missing(size))?;
            let len = rest.iter().position(|&byte| byte == 0).ok_or(input.missing_more())?;
            size += len + 1;
        }
    }
    if flags & HEADER_CRC != 0 {
        let crc = u16::from_le_bytes(input.peek_at(size)?);
        let [.., high, low] = crc32(input.peek(size)?).to_be_bytes();
        if crc != u16::from_be_bytes([high, low]) {
            return Err(input.error_at(Kind::ChecksumMismatch, size));
        }
        size += 2;
    }
    input.peek(size)?;
    Ok(size)
}

/// Reads the required size from the last trailer, which states all of it if there is only one member.
#[cold]
fn with_size(kind: Kind, input: &Input<'_>, output: &Output<'_>) -> Kind {
    let (Kind::TooLarge { needed }, Some(size), false) = (kind, input.bytes().last_chunk(), input.has_more()) else {
        return kind;
    };
    let size = u32::from_le_bytes(*size);
    // The trailer is wrong if the input cannot expand to that size.
    let most = (input.bytes().len() as u64).saturating_mul(MAX_EXPANSION).saturating_add(output.total());
    let said = usize::try_from(size).ok().filter(|_| u64::from(size) <= most);
    Kind::TooLarge { needed: said.unwrap_or(0).max(needed) }
}

/// Writes one member at level 6, the default of zlib, as Kafka's own clients do.
#[cfg(feature = "alloc")]
#[inline(never)]
pub(super) fn compress(input: &[u8], out: &mut Sink<'_>) {
    /// Less input fits into Kafka's default `max.message.bytes`, however badly it compresses.
    const NEAR_MAX_MESSAGE_BYTES: usize = 1_000_000;

    // No time, and 255 for an unknown operating system.
    out.write(&[0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255]);
    // zlib-rs can write more bytes than zlib and miniz_oxide. A spool or a proxy could then no longer forward a record that
    // met the broker's limit only because its producer had compressed it.
    if input.len() < NEAR_MAX_MESSAGE_BYTES {
        back_end::deflate(input, out);
    } else {
        portable::deflate(input, out);
    }
    out.write(&crc32(input).to_le_bytes());
    // The lowest 32 bits of the size.
    let [a, b, c, d, ..] = (input.len() as u64).to_le_bytes();
    out.write(&[a, b, c, d]);
}
