//! Errors in compressed payloads.

use crate::codec::Codec;
use crate::error::clamp;
use crate::show::padded;
use core::fmt;

/// An error in a compressed payload, and its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct DecompressError {
    /// What is wrong.
    pub kind: DecompressErrorKind,
    /// The position in the compressed bytes of the invalid header, block, chunk or checksum, or of the element inside it if
    /// known. For a truncated payload, its end.
    pub offset: u32,
}

/// What is wrong with a compressed payload, or with the memory for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum DecompressErrorKind {
    /// The codec is unknown, or its feature is disabled.
    Unavailable(Codec),
    /// The payload ends too early: it is truncated, or states a wrong length.
    Truncated,
    /// A header of another format, or with an invalid value.
    InvalidHeader,
    /// Invalid compressed data.
    InvalidData,
    /// An unsupported feature of the format, which Kafka does not use: a dictionary, or a zstd window above 128 MiB.
    Unsupported,
    /// A checksum does not match.
    ChecksumMismatch,
    /// The size of the output differs from the size stated in the payload.
    SizeMismatch,
    /// The output exceeds the limit: the length of the buffer, or the limit of the [`Decompressor`](super::Decompressor).
    ///
    /// `needed` may be only one byte more than the buffer. To retry, grow to `needed.max(2 * buffer.len())`, up to a limit of
    /// your own. With the feature `alloc`, `append_decompressed` does that.
    ///
    /// A share consumer should start with [a generous limit](super::Decompressor::new) instead, because each retry uses up a delivery.
    TooLarge {
        /// A sufficient limit, if the payload states its size: one gzip member, snappy, and lz4 and zstd with a content size.
        /// Otherwise the minimum. Payloads can lie about it.
        needed: usize,
    },
    /// The memory of the [`Decompressor`](super::Decompressor) cannot hold the next piece and the history that the format
    /// refers to.
    MemoryTooSmall {
        /// A size that is sufficient for the next record or block. Less may be enough for it, and a later one may need more.
        ///
        /// With `zstd-decode`, it covers the rest of the current frame, unless a record is larger than the frame's window. If the
        /// frame does not state its size, each block counts as 128 KiB. If you read in chunks, the size about doubles with each
        /// error instead.
        needed: usize,
    },
    /// The [`Decompressor`](super::Decompressor) was used for another payload, or not passed in, before this one was finished. Or
    /// [`start`](super::Decompressor::start) was not called.
    Interrupted,
    /// The window of a zstd frame could not be allocated. Only the features `zstd` and `zstd-native` report this.
    OutOfMemory,
}

impl DecompressErrorKind {
    /// Whether the reader lacks the memory, limit or codec for the payload, as opposed to the payload being corrupt.
    ///
    /// The records may be intact, so a consumer should stop instead of skipping or rejecting them.
    #[must_use]
    pub const fn is_configuration(&self) -> bool {
        match self {
            Self::Unavailable(_) | Self::TooLarge { .. } | Self::MemoryTooSmall { .. } | Self::OutOfMemory => true,
            Self::Truncated
            | Self::InvalidHeader
            | Self::InvalidData
            | Self::Unsupported
            | Self::ChecksumMismatch
            | Self::SizeMismatch => false,
            // The calls came in the wrong order, which no memory, limit or codec would cure.
            Self::Interrupted => false,
        }
    }
}

impl DecompressError {
    pub(crate) const fn new(kind: DecompressErrorKind, offset: usize) -> Self {
        DecompressError { kind, offset: clamp(offset) }
    }
}

impl fmt::Display for DecompressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| write!(f, "{} at byte {}", self.kind, self.offset))
    }
}

impl fmt::Display for DecompressErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            use DecompressErrorKind as Kind;
            f.write_str(match self {
                Kind::Truncated => "compressed data ends too early",
                Kind::InvalidHeader => "invalid header of compressed data",
                Kind::InvalidData => "invalid compressed data",
                Kind::Unsupported => "unsupported kind of compressed data",
                Kind::ChecksumMismatch => "checksum mismatch in compressed data",
                Kind::SizeMismatch => "decompressed size differs from the stated size",
                Kind::Interrupted => "decompression was interrupted",
                Kind::OutOfMemory => "out of memory",
                Kind::Unavailable(Codec::Zstd) => "the feature `zstd-decode` or `zstd` is needed for the data",
                Kind::TooLarge { needed } => {
                    return write!(f, "decompressed data above the limit: {needed} bytes or more");
                }
                Kind::MemoryTooSmall { needed } => {
                    return write!(
                        f,
                        "memory of the decompressor too small: up to {needed} bytes are needed for the next record or block"
                    );
                }
                Kind::Unavailable(codec @ Codec::Unknown(_)) => return write!(f, "{codec} cannot be decompressed"),
                Kind::Unavailable(codec) => return write!(f, "the feature `{codec}` is needed for the data"),
            })
        })
    }
}

impl core::error::Error for DecompressError {}
