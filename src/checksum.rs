//! The checksums of records and codecs: CRC-32C and CRC-32.
//!
//! `--cfg kafka_view_portable` overrides the features `crc-hardware` and `crc-fast`, for tests whose other packages turn
//! them on.

mod portable;
#[cfg(test)]
mod tests;

/// Computes the CRC-32C (Castagnoli), the checksum of record batches.
///
/// [`RecordBatch::verify_crc`](crate::records::RecordBatch::verify_crc) applies it to the right bytes. With the default feature
/// `crc-hardware`, it uses the CRC instructions of x86-64 and AArch64 processors. Otherwise it is [`crc32c_portable`].
///
/// ```
/// assert_eq!(kafka_view::records::crc32c(b"123456789"), 0xe306_9283);
/// ```
#[must_use]
#[inline]
pub fn crc32c(bytes: &[u8]) -> u32 {
    append_crc32c(0, bytes)
}

/// Continues a CRC-32C with more bytes, for input that arrives in pieces. The CRC of no bytes is 0.
///
/// ```
/// use kafka_view::records::{crc32c, crc32c_append};
///
/// assert_eq!(crc32c_append(crc32c(b"1234"), b"56789"), crc32c(b"123456789"));
/// ```
#[must_use]
#[inline]
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    append_crc32c(crc, bytes)
}

/// Computes the CRC-32C with tables, whatever the processor and the features.
///
/// The tables take 1 KB on microcontrollers and 16 KB elsewhere. On x86-64 and AArch64, inputs of 1 KiB or more take a faster
/// path with 2 KB of stack.
///
/// ```
/// assert_eq!(kafka_view::records::crc32c_portable(b"123456789"), 0xe306_9283);
/// ```
#[must_use]
pub fn crc32c_portable(bytes: &[u8]) -> u32 {
    portable::append_crc32c(0, bytes)
}

/// Computes the CRC-32 (IEEE 802.3), the checksum of messages of magic 0 and 1.
///
/// It works like [`crc32c_portable`], but has no table on microcontrollers, unless the feature `gzip` needs one. The feature
/// `crc-fast` uses the processor's instructions instead. Since Kafka 0.11, brokers no longer write such messages on their own.
///
/// ```
/// assert_eq!(kafka_view::records::crc32(b"123456789"), 0xcbf4_3926);
/// ```
#[must_use]
pub fn crc32(bytes: &[u8]) -> u32 {
    append_crc32(0, bytes)
}

/// A CRC-32C that is computed piece by piece. Long pieces are faster.
#[derive(Clone)]
pub(crate) struct Checksum(u32);

impl Checksum {
    pub(crate) const fn crc32c() -> Self {
        Checksum(0)
    }

    pub(crate) fn update(&mut self, bytes: &[u8]) {
        self.0 = append_crc32c(self.0, bytes);
    }

    pub(crate) const fn value(&self) -> u32 {
        self.0
    }
}

pub(crate) fn append_crc32c(crc: u32, bytes: &[u8]) -> u32 {
    #[cfg(all(feature = "crc-hardware", not(kafka_view_portable)))]
    if let Some(crc) = kafka_view_crc::crc32c_append(crc, bytes) {
        return crc;
    }
    portable::append_crc32c(crc, bytes)
}

pub(crate) fn append_crc32(crc: u32, bytes: &[u8]) -> u32 {
    #[cfg(feature = "crc-fast")]
    if !cfg!(kafka_view_portable) {
        let mut hasher = crc32fast::Hasher::new_with_initial(crc);
        hasher.update(bytes);
        return hasher.finalize();
    }
    portable::append_crc32(crc, bytes)
}
