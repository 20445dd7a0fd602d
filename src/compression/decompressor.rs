//! Decompresses payloads of any codec, piece by piece.

use super::decompress_error::{DecompressError, DecompressErrorKind as Kind};
#[cfg(feature = "gzip")]
use super::gzip::Gzip;
#[cfg(feature = "lz4")]
use super::lz4::Lz4;
use super::output::Output;
use super::payload::Halt;
#[cfg(feature = "snappy")]
use super::snappy;
#[cfg(any(feature = "gzip", kafka_view_zstd_heap_free))]
use super::tables::Tables;
#[cfg(kafka_view_zstd_heap_free)]
use super::zstd::Context;
#[cfg(feature = "zstd-decode")]
use super::zstd::Zstd;
use crate::codec::Codec;
use crate::window::Input;
use crate::wire::Buffer;
#[cfg(feature = "alloc")]
use crate::wire::append_with;
#[cfg(feature = "alloc")]
use alloc::vec::Vec;
use core::sync::atomic::{AtomicUsize, Ordering};

/// Decompresses payloads, one at a time, through memory that may be smaller than their output.
///
/// Create it once and reuse it: its state takes up to 10.8 KB with the features `gzip` or `zstd-decode`, or both, and 0.3 KB
/// otherwise. With `native`, the state of both codecs is on the heap, where it is
/// [kept for the next payload](super#memory).
/// Pass the decompressor to a [`RecordReader`](crate::records::RecordReader) or a
/// [`ChunkedEvents`](crate::ChunkedEvents) to read the records of compressed batches.
/// To read other payloads, [`start`](Self::start) one, decompress pieces with [`fill`](Self::fill), and get
/// the output with [`take`](Self::take).
///
/// The memory must hold the history that the format refers to, and the bytes that are taken at once: see this
/// [table](super#memory).
///
/// ```
/// # #[cfg(feature = "snappy")] {
/// use kafka_view::compression::{Codec, Decompressor};
///
/// // A frame of two chunks.
/// let mut input = &b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01\0\0\0\x05\x03\x08one\0\0\0\x05\x03\x08two"[..];
/// let mut memory = [0; 4];
/// let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
/// decompressor.start(Codec::Snappy)?;
/// assert!(decompressor.fill(&mut input)?);
/// assert_eq!(decompressor.unread(), b"one");
/// assert_eq!(decompressor.take(2), b"on");
/// assert!(decompressor.fill(&mut input)?);
/// assert_eq!(decompressor.take(4), b"etwo");
/// assert!(!decompressor.fill(&mut input)?);
/// # }
/// # Ok::<(), kafka_view::compression::DecompressError>(())
/// ```
pub struct Decompressor<'w> {
    output: Output<'w>,
    codec: State,
    // Not part of `codec`, because they are too large to be replaced for each payload.
    #[cfg(any(feature = "gzip", kafka_view_zstd_heap_free))]
    tables: Tables,
    /// Kept outside `codec` too, because setting it up takes longer than decompressing a small payload.
    #[cfg(any(feature = "zstd", feature = "zstd-native"))]
    zstd: Zstd,
    /// The final result, after the end of the payload.
    end: Option<Result<(), DecompressError>>,
    /// The position of the next compressed byte.
    at: usize,
    /// The number of the payload, if a reader of records started it; 0 if the caller uses the decompressor directly.
    payload: usize,
}

#[allow(clippy::large_enum_variant, reason = "there is no heap, and disabled features cost nothing")]
enum State {
    None,
    #[cfg(feature = "gzip")]
    Gzip,
    #[cfg(feature = "snappy")]
    Snappy,
    #[cfg(feature = "lz4")]
    Lz4(Lz4),
    #[cfg(kafka_view_zstd_heap_free)]
    Zstd(Zstd),
    #[cfg(any(feature = "zstd", feature = "zstd-native"))]
    Zstd,
}

impl<'w> Decompressor<'w> {
    /// Uses `memory` for the output. A payload that expands to more than `limit` bytes is an error.
    ///
    /// The limit bounds the work for a payload, and can be far larger than `memory`. It costs no RAM with the heap-free codecs.
    /// With the feature `zstd` or `native`, it also bounds [zstd's window on the heap](super#memory).
    // Inlined, so that the state is built in place instead of being copied.
    #[inline(always)]
    #[must_use]
    pub fn new(memory: &'w mut [u8], limit: u64) -> Self {
        Decompressor {
            output: Output::new(memory, limit),
            codec: State::None,
            #[cfg(any(feature = "gzip", kafka_view_zstd_heap_free))]
            tables: Tables::new(),
            #[cfg(any(feature = "zstd", feature = "zstd-native"))]
            zstd: Zstd::new(),
            end: Some(Err(DecompressError::new(Kind::Interrupted, 0))), // until `start`
            at: 0,
            payload: 0,
        }
    }

    /// Starts a payload and discards the previous one. Uncompressed payloads are copied.
    ///
    /// # Errors
    /// [`Unavailable`](Kind::Unavailable) if the codec is unknown or its feature is disabled. An error changes nothing.
    pub fn start(&mut self, codec: Codec) -> Result<(), DecompressError> {
        self.start_with_magic(2, codec)
    }

    /// Same as [`start`](Self::start), for the value of a compressed message of this magic.
    ///
    /// The lz4 frames in messages of magic 0 have a wrong header checksum (KAFKA-3160), which is ignored as in Kafka.
    ///
    /// # Errors
    /// Same as [`start`](Self::start).
    pub fn start_with_magic(&mut self, magic: i8, codec: Codec) -> Result<(), DecompressError> {
        self.codec = State::new(magic, codec).ok_or(DecompressError::new(Kind::Unavailable(codec), 0))?;
        #[cfg(any(feature = "zstd", feature = "zstd-native"))]
        self.zstd.end_payload();
        self.output.clear();
        (self.end, self.at, self.payload) = (None, 0, 0);
        Ok(())
    }

    /// The output that has not been taken.
    #[must_use]
    #[inline]
    pub fn unread(&self) -> &[u8] {
        self.output.unread()
    }

    /// Takes and returns the first `n` unread bytes, or all of them if there are fewer.
    #[inline]
    pub fn take(&mut self, n: usize) -> &[u8] {
        self.payload = 0;
        self.output.take(n)
    }

    /// The position of the first unread byte in the output.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.output.position()
    }

    /// Decompresses the next piece of the payload, at most one block, and advances `input`, which must contain the whole rest
    /// of the payload.
    ///
    /// Returns `false` if the output is complete and the payload is valid up to its last byte.
    ///
    /// # Errors
    /// [`MemoryTooSmall`](Kind::MemoryTooSmall) if there is no space; you can continue after taking more of the output. Take
    /// all that you can, because each call may decode the block again.
    ///
    /// All other errors are final: [`TooLarge`](Kind::TooLarge) above the limit, [`Interrupted`](Kind::Interrupted) if
    /// [`start`](Self::start) was not called, and the errors of an invalid payload.
    ///
    /// An error is returned after the output that precedes it. The output of an invalid lz4, snappy or zstd block is not
    /// returned. Checksums of whole payloads are verified after their output was returned.
    pub fn fill(&mut self, input: &mut &[u8]) -> Result<bool, DecompressError> {
        self.payload = 0;
        if self.end == Some(Ok(())) && !input.is_empty() {
            return Err(DecompressError::new(Kind::Interrupted, self.at));
        }
        let mut rest = Input::new(input, self.at);
        let result = self.piece(&mut rest);
        *input = rest.bytes();
        result.map_err(|halt| halt.into_error(rest.end()))
    }

    fn piece(&mut self, input: &mut Input<'_>) -> Result<bool, Halt> {
        if let Some(end) = self.end {
            return Ok(end.map(|()| false)?);
        }
        let before = self.output.total();
        let output = &mut self.output;
        let result = match &mut self.codec {
            State::None => copy(input, output),
            #[cfg(feature = "gzip")]
            State::Gzip => self.tables.gzip().fill(input, output),
            #[cfg(feature = "snappy")]
            State::Snappy => snappy::fill(input, output),
            #[cfg(feature = "lz4")]
            State::Lz4(lz4) => lz4.fill(input, output),
            #[cfg(kafka_view_zstd_heap_free)]
            State::Zstd(zstd) => zstd.fill(self.tables.zstd(), input, output),
            #[cfg(any(feature = "zstd", feature = "zstd-native"))]
            State::Zstd => self.zstd.fill(input, output),
        };
        self.at = input.at();
        self.end = match result {
            Ok(false) => Some(Ok(())),
            Ok(true) | Err(Halt::NeedsInput(_)) => None,
            Err(Halt::Error(DecompressError { kind: Kind::MemoryTooSmall { .. }, .. })) => None,
            Err(Halt::Error(error)) => Some(Err(error)),
        };
        #[cfg(any(feature = "zstd", feature = "zstd-native"))]
        if self.end.is_some() {
            self.zstd.end_payload();
        }
        if self.output.total() > before { Ok(true) } else { result }
    }
}

/// For readers of records. Payloads are numbered, so that a reader notices if its payload was replaced by another one.
impl Decompressor<'_> {
    /// Starts a payload and returns its number, which is unique in the program.
    pub(crate) fn start_payload(&mut self, codec: Codec) -> Result<usize, DecompressError> {
        // Odd numbers only, so that they never wrap to 0.
        static NEXT: AtomicUsize = AtomicUsize::new(1);
        self.start(codec)?;
        #[cfg(target_has_atomic = "ptr")]
        let payload = NEXT.fetch_add(2, Ordering::Relaxed);
        #[cfg(not(target_has_atomic = "ptr"))]
        let payload = NEXT.load(Ordering::Relaxed);
        #[cfg(not(target_has_atomic = "ptr"))]
        NEXT.store(payload.wrapping_add(2), Ordering::Relaxed);
        self.payload = payload;
        Ok(payload)
    }

    /// Frees a large window, for a reader that has stopped before the end of its payload.
    #[inline]
    pub(crate) fn abandon_payload(&mut self) {
        #[cfg(any(feature = "zstd", feature = "zstd-native"))]
        if self.zstd.has_large_window() {
            self.zstd.end_payload();
            self.end = Some(Err(DecompressError::new(Kind::Interrupted, self.at)));
        }
    }

    #[cfg(all(test, feature = "zstd", feature = "zstd-native"))]
    pub(crate) fn has_zstd_decoder(&self) -> bool {
        self.zstd.has_decoder()
    }

    /// Whether the payload with this number is still the current one.
    pub(crate) const fn has_payload(&self, number: usize) -> bool {
        self.payload == number
    }

    /// Decompresses until `n` bytes are unread. Returns `false` if the output ends before that.
    pub(crate) fn fill_to(&mut self, n: usize, input: &mut Input<'_>) -> Result<bool, Halt> {
        self.output.wanted = n;
        while self.unread().len() < n {
            if !self.piece(input)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Same as [`take`](Self::take), for the reader that started the payload.
    #[inline]
    pub(crate) fn take_record(&mut self, size: usize) -> &[u8] {
        self.output.take(size)
    }
}

impl State {
    /// `None` if the codec is unknown or its feature is disabled.
    #[cfg_attr(not(feature = "lz4"), expect(unused_variables, reason = "only lz4 depends on the magic"))]
    fn new(magic: i8, codec: Codec) -> Option<Self> {
        Some(match codec {
            Codec::None => State::None,
            #[cfg(feature = "gzip")]
            Codec::Gzip => State::Gzip,
            #[cfg(feature = "snappy")]
            Codec::Snappy => State::Snappy,
            #[cfg(feature = "lz4")]
            Codec::Lz4 => State::Lz4(Lz4::new(magic != 0)),
            #[cfg(kafka_view_zstd_heap_free)]
            Codec::Zstd => State::Zstd(Zstd::new()),
            #[cfg(any(feature = "zstd", feature = "zstd-native"))]
            Codec::Zstd => State::Zstd,
            #[allow(unreachable_patterns, reason = "only unknown codecs are left if all features are on")]
            _ => return None,
        })
    }
}

/// The codec of uncompressed payloads.
fn copy(input: &mut Input<'_>, output: &mut Output<'_>) -> Result<bool, Halt> {
    let left = input.left() as u64;
    if left == 0 {
        return Ok(false);
    }
    if left > output.left() {
        return Err(input.error(output.too_large(left)));
    }
    input.peek(1)?;
    if output.room() == 0 {
        output.make_room(0, 1, 1).map_err(|kind| input.error(kind))?;
    }
    let room = output.room();
    output.write(input.take(room));
    Ok(true)
}

show!(Decompressor<'_>, |decompressor| { position: decompressor.position(), unread: decompressor.unread().len() });

/// Decompresses `input` into `output`, and returns the written part. The rest of `output` may be overwritten as well.
///
/// # Errors
/// [`Unavailable`](Kind::Unavailable) if the codec is unknown or its feature is disabled, [`TooLarge`](Kind::TooLarge) if
/// `output` is too short, and the errors of an invalid payload. A [`Decompressor`] also returns the output before an error.
pub fn decompress<'o>(codec: Codec, input: &[u8], output: &'o mut [u8]) -> Result<&'o [u8], DecompressError> {
    decompress_with_magic(2, codec, input, output)
}

/// Decompresses `input`, and appends at most `limit` bytes to `out`. Returns their number. After an error, `out` is unchanged.
///
/// # Errors
/// The errors of [`decompress`], with [`TooLarge`](Kind::TooLarge) above the limit.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub fn append_decompressed(
    codec: Codec,
    input: &[u8],
    limit: usize,
    out: &mut Vec<u8>,
) -> Result<usize, DecompressError> {
    append_with(out, |out| decompress_growing(2, codec, input, &mut Buffer::after(out, limit)))
}

/// Decompresses into a buffer, and returns the length of the output. The buffer at least doubles after each attempt that does
/// not fit, so the work stays linear.
pub(crate) fn decompress_growing(
    magic: i8,
    codec: Codec,
    input: &[u8],
    out: &mut Buffer<'_>,
) -> Result<usize, DecompressError> {
    /// Most payloads expand less, and take one attempt.
    const RATIO: usize = 8;
    out.grow(input.len().saturating_mul(if codec == Codec::None { 1 } else { RATIO }));
    loop {
        let twice = out.bytes().len().saturating_mul(2);
        match decompress_with_magic(magic, codec, input, out.bytes()).map(<[u8]>::len) {
            Err(DecompressError { kind: Kind::TooLarge { needed }, .. }) if out.grow(needed.max(twice)) => {}
            result => return result,
        }
    }
}

/// Same as [`decompress`], for the value of a compressed message of this magic: see [`Decompressor::start_with_magic`].
#[cfg_attr(not(feature = "lz4"), expect(unused_variables, reason = "only lz4 depends on the magic"))]
pub(crate) fn decompress_with_magic<'o>(
    magic: i8,
    codec: Codec,
    input: &[u8],
    output: &'o mut [u8],
) -> Result<&'o [u8], DecompressError> {
    // A `Decompressor` would take the stack of all codecs.
    match codec {
        Codec::None => whole(|| (), |(), input, output| copy(input, output), input, output),
        #[cfg(feature = "gzip")]
        Codec::Gzip => whole(Gzip::new, Gzip::fill, input, output),
        #[cfg(feature = "snappy")]
        Codec::Snappy => whole(|| (), |(), input, output| snappy::fill(input, output), input, output),
        #[cfg(feature = "lz4")]
        Codec::Lz4 => whole(|| Lz4::new(magic != 0), Lz4::fill, input, output),
        #[cfg(kafka_view_zstd_heap_free)]
        Codec::Zstd => {
            let mut zstd = Zstd::new();
            whole(|| Context::EMPTY, |context, input, output| zstd.fill(context, input, output), input, output)
        }
        #[cfg(any(feature = "zstd", feature = "zstd-native"))]
        Codec::Zstd => whole(Zstd::new, Zstd::fill, input, output),
        #[allow(unreachable_patterns, reason = "only unknown codecs are left if all features are on")]
        codec => Err(DecompressError::new(Kind::Unavailable(codec), 0)),
    }
}

/// Writes the whole output of a codec into `output`.
#[inline(never)]
fn whole<'o, C>(
    new: impl FnOnce() -> C,
    mut fill: impl FnMut(&mut C, &mut Input<'_>, &mut Output<'_>) -> Result<bool, Halt>,
    input: &[u8],
    output: &'o mut [u8],
) -> Result<&'o [u8], DecompressError> {
    let limit = output.len() as u64;
    let (mut codec, mut input, mut output) = (new(), Input::new(input, 0), Output::new(output, limit));
    while fill(&mut codec, &mut input, &mut output).map_err(|halt| halt.into_error(input.end()))? {}
    Ok(output.into_unread())
}
