//! Compresses payloads with any codec.

use super::compress_error::CompressError;
#[cfg(all(feature = "gzip", feature = "alloc"))]
use super::gzip;
#[cfg(feature = "lz4")]
use super::lz4;
use super::sink::Sink;
#[cfg(feature = "snappy")]
use super::snappy;
#[cfg(any(feature = "zstd", feature = "zstd-native"))]
use super::zstd;
use crate::codec::Codec;

/// Compresses `input` into `output`, and returns the number of bytes written. The rest of `output` may be overwritten as well.
/// [`Codec::None`] copies.
///
/// The output can be longer than the input, by at most 0.1 % and 40 bytes. To compress the records of a batch, use
/// [`RecordBatch::compress`](crate::records::RecordBatch::compress).
///
/// # Errors
/// [`Unavailable`](CompressError::Unavailable) if the codec is unknown or a feature that it needs is disabled, and
/// [`BufferTooSmall`](CompressError::BufferTooSmall) with the exact length of the output. With the feature `zstd-native`, also
/// [`OutOfMemory`](CompressError::OutOfMemory).
///
/// ```
/// # #[cfg(feature = "snappy")] {
/// use kafka_view::compression::{Codec, CompressError, compress, decompress};
///
/// let (mut compressed, mut text) = ([0; 100], [0; 1000]);
/// let n = compress(Codec::Snappy, &[b'a'; 1000], &mut compressed)?;
/// assert_eq!(n, 78);
/// assert_eq!(decompress(Codec::Snappy, &compressed[..n], &mut text), Ok(&[b'a'; 1000][..]));
///
/// let error = compress(Codec::Snappy, &text, &mut compressed[..20]).unwrap_err();
/// assert_eq!(error, CompressError::BufferTooSmall { needed: n });
/// # }
/// # Ok::<(), kafka_view::compression::CompressError>(())
/// ```
pub fn compress(codec: Codec, input: &[u8], output: &mut [u8]) -> Result<usize, CompressError> {
    let mut sink = Sink::new(output);
    match codec {
        Codec::None => sink.write(input),
        #[cfg(all(feature = "gzip", feature = "alloc"))]
        Codec::Gzip => gzip::compress(input, &mut sink),
        #[cfg(feature = "snappy")]
        Codec::Snappy => snappy::compress(input, &mut sink),
        #[cfg(feature = "lz4")]
        Codec::Lz4 => lz4::compress(input, &mut sink),
        #[cfg(any(feature = "zstd", feature = "zstd-native"))]
        Codec::Zstd => zstd::compress(input, &mut sink)?,
        codec => return Err(CompressError::Unavailable(codec)),
    }
    sink.finish()
}
