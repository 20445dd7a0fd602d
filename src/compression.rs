//! Compresses and decompresses the payloads of record batches.
//!
//! [`decompress`] writes a whole payload into a buffer. A [`Decompressor`] returns the output in pieces, for payloads larger
//! than memory. [`RecordReader`](crate::records::RecordReader) and [`ChunkedEvents`](crate::ChunkedEvents) use it to read
//! records. [`compress`] is the opposite of [`decompress`]. For a batch of records, use
//! [`RecordBatch::compress`](crate::records::RecordBatch::compress) and
//! [`RecordBatch::decompress`](crate::records::RecordBatch::decompress). If the size of the output is unknown, `append_decompressed`
//! (feature `alloc`) grows a `Vec` up to a limit.
//!
//! ```
//! # #[cfg(feature = "snappy")] {
//! use kafka_view::compression::{Codec, DecompressErrorKind, decompress};
//!
//! let payload = b"\x0a\x04ab\x11\x02"; // ten bytes: two literals, and a copy of eight bytes
//! let mut buf = [0; 64];
//! assert_eq!(decompress(Codec::Snappy, payload, &mut buf)?, b"ababababab");
//!
//! let error = decompress(Codec::Snappy, payload, &mut buf[..9]).unwrap_err();
//! assert_eq!(error.kind, DecompressErrorKind::TooLarge { needed: 10 });
//! # }
//! # Ok::<(), kafka_view::compression::DecompressError>(())
//! ```
//!
//! # Features
//!
//! | feature | decompresses | compresses |
//! |---|---|---|
//! | `snappy`, `lz4` | without a heap | without a heap |
//! | `gzip` | without a heap | only with the feature `alloc` |
//! | `zstd-decode` | without a heap | no |
//! | `zstd`, `zstd-native` | with a heap | with a heap |
//!
//! Cargo merges features, so `zstd` or `zstd-native` anywhere in a build selects the heap, even if your crate asks only for
//! `zstd-decode`.
//!
//! The feature `native`, for hosts, turns on all four codecs, with libzstd for zstd. It uses `zlib-rs` for gzip, which needs a
//! heap, and decompresses snappy with `snap`.
//!
//! These libraries accept the same payloads under the same limits, but the error for invalid gzip data may differ. `zlib-rs`
//! compresses large batches about twice as fast, but its output is up to a tenth larger for typical records, and up to half
//! larger for very repetitive ones. Input of 1 MB or more goes to `miniz_oxide`, because its compressed size decides whether a
//! broker with default settings accepts it.
//!
//! A program contains only what it calls, so one that never compresses does not get larger.
//!
//! # Compressing
//!
//! [`compress`] writes what Kafka's own clients write, except that zstd frames have a checksum:
//!
//! | codec | output | heap |
//! |---|---|--:|
//! | snappy | `snappy-java` frame with chunks of 32 KiB | none |
//! | lz4 | one frame with independent blocks of 64 KiB | none |
//! | gzip | one member | 250 KB |
//! | gzip, with `native` | one member | up to 380 KB |
//! | zstd | one frame | up to 3 MB |
//! | zstd, with `zstd-native` | one frame at level 3, with a window of up to 512 KiB | up to 2.2 MB |
//!
//! `docs/performance.md` compares each codec's speed and output size with those of other libraries.
//!
//! The feature `zstd` compresses with `ruzstd`, which has only a fast level, so gzip compresses better. `zstd-native` replaces it with
//! libzstd, under the same limits. For another level, compress the payload yourself and use
//! [`RecordBatch::with_payload`](crate::records::RecordBatch::with_payload).
//!
//! Input that cannot be compressed gets longer by at most 0.1 % and 40 bytes.
//!
//! # Formats
//!
//! Decompression accepts:
//!
//! | codec | |
//! |---|---|
//! | gzip | RFC 1952: any number of members. Checks the CRC-32 and size of each, and the optional CRC of its header |
//! | snappy | a raw block, or `snappy-java` frames with any number of chunks and headers, whose version numbers are ignored |
//! | lz4 | any number of frames (Kafka reads one) and skippable frames; independent and linked blocks. Checks the content size and all checksums, except for the header checksum in messages of magic 0. No dictionaries |
//! | zstd | RFC 8878: any number of frames and skippable frames. Checks the content size and checksum. Windows up to 128 MiB, as in libzstd. No dictionaries |
//!
//! A payload has at least one member or frame, and no bytes after the last one. (Kafka ignores bytes after a gzip member or an
//! lz4 frame.)
//!
//! The output always has a limit: the length of the buffer, or the limit of the [`Decompressor`]. The size stated by a payload
//! is checked against the actual output, and against the maximum that its bytes can expand to. A payload that exceeds this
//! maximum counts as truncated.
//!
//! # Memory
//!
//! The `memory` that you pass to [`Decompressor::new`] needs this size if you take at most R bytes at once, such as a record. It can
//! be smaller if the whole output fits.
//!
//! | codec | memory | heap |
//! |---|---|---|
//! | none | R | |
//! | gzip | max(32 KiB, R) + 1 KiB | none; 48 KB with `native` |
//! | snappy, raw | all of the output | none |
//! | snappy, framed | R + a chunk, 32 KiB by default | none |
//! | lz4, independent blocks | R + a block, which has 64 KiB from Kafka and librdkafka and at most 4 MiB | none |
//! | lz4, linked blocks | max(64 KiB, R) + a block | none |
//! | zstd, with `zstd-decode` | max(W, R) + W / 32 + 128 KiB; in practice, all of the output | none |
//! | zstd, with `zstd` | R + 1 | grows with the output, up to 2.25 W + 300 KB |
//! | zstd, with `zstd-native` | R + 1 | up to W + 700 KB |
//!
//! W is the window that the frame declares, or the limit if that is smaller. On the heap, it is rounded up to a power of two of
//! at least 128 KiB. Java and librdkafka declare 2 MiB even for one record, so `zstd-decode` needs memory for their whole
//! decompressed batch, and no more.
//!
//! On hosts, a [`Decompressor`] keeps a zstd window of up to 2 MiB for its next payload. It frees a larger window when the payload
//! ends, fails or is replaced. With `native`, each thread also keeps libzstd's latest contexts for later calls: at most 700 KB for
//! compression, and 3 MB for decompression.
//!
//! If the window cannot be allocated, zstd reports [`OutOfMemory`](DecompressErrorKind::OutOfMemory). Its small allocations
//! abort instead, and gzip with `native` panics.
//!
//! `tests/stack/stack.md` in the repository lists the stack that each codec takes to compress and to decompress.

mod compress_error;
mod compressor;
mod decompress_error;
mod decompressor;
#[cfg(feature = "gzip")]
mod gzip;
#[cfg(feature = "lz4")]
mod lz4;
#[cfg(any(feature = "lz4", feature = "snappy"))]
mod matches;
mod output;
mod payload;
mod sink;
#[cfg(feature = "snappy")]
mod snappy;
#[cfg(any(feature = "gzip", kafka_view_zstd_heap_free))]
mod tables;
#[cfg(feature = "zstd-decode")]
mod zstd;

pub use crate::codec::Codec;
pub use compress_error::CompressError;
pub use compressor::compress;
pub use decompress_error::{DecompressError, DecompressErrorKind};
#[cfg(feature = "alloc")]
pub use decompressor::append_decompressed;
pub(crate) use decompressor::decompress_growing;
pub(crate) use decompressor::decompress_with_magic;
pub use decompressor::{Decompressor, decompress};
