//! Why a payload was not compressed.

use crate::codec::Codec;
use crate::show::padded;
use core::fmt;

/// Why a payload was not compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum CompressError {
    /// The codec is unknown, or a [feature](super#features) that it needs is disabled.
    Unavailable(Codec),
    /// The buffer is shorter than the output. It now contains a part of the output.
    BufferTooSmall {
        /// The exact length of the output.
        needed: usize,
    },
    /// libzstd could not allocate memory. Only the feature `zstd-native` reports this.
    OutOfMemory,
}

impl fmt::Display for CompressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self {
            CompressError::BufferTooSmall { needed } => {
                write!(f, "buffer too small: {needed} bytes are needed")
            }
            CompressError::Unavailable(codec @ Codec::Unknown(_)) => write!(f, "{codec} cannot be used to compress"),
            CompressError::Unavailable(Codec::Gzip) => {
                f.write_str("compressing with gzip needs the features `gzip` and `alloc`")
            }
            CompressError::Unavailable(codec) => write!(f, "{codec} needs the feature `{codec}`, which is off"),
            CompressError::OutOfMemory => f.write_str("out of memory"),
        })
    }
}

impl core::error::Error for CompressError {}
