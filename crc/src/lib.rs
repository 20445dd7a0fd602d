//! CRC-32C with the processor's instructions, for `kafka-view`. It needs neither `std` nor a heap, and does not panic.
//!
//! This is a separate crate so that `kafka-view` can forbid `unsafe` code. Here, `unsafe` is used only to detect the
//! instructions, to call them, and to turn bytes into vectors. All input is read through slices. The crate is an
//! implementation detail: call `kafka_view::records::crc32c` instead.
//!
//! | processor | instructions | detection |
//! |---|---|---|
//! | x86-64 | SSE 4.2; if present, PCLMULQDQ, or VPCLMULQDQ with AVX2 or AVX-512 | at run time, except in SGX enclaves and without an operating system |
//! | AArch64 | CRC32 | at run time on Linux and Android, or with the feature `std` |
//!
//! Instructions that the target always has, as on Apple's processors, need no detection.

#![no_std]
#![warn(missing_docs, clippy::undocumented_unsafe_blocks)]

#[cfg(any(test, feature = "std"))]
extern crate std;

// Targets for kernels and UEFI turn SSE off, and must not touch its registers.
#[cfg(any(target_arch = "aarch64", all(target_arch = "x86_64", target_feature = "sse2")))]
mod kernel;

#[cfg(not(any(target_arch = "aarch64", all(target_arch = "x86_64", target_feature = "sse2"))))]
mod kernel {
    #[inline]
    pub(crate) fn update(_register: u32, _bytes: &[u8]) -> Option<u32> {
        None
    }
}

/// Continues a CRC-32C with more bytes. The CRC of no bytes is 0. Returns `None` if the processor lacks the instructions.
///
/// ```
/// if let Some(crc) = kafka_view_crc::crc32c_append(0, b"123456789") {
///     assert_eq!(crc, 0xe306_9283);
/// }
/// ```
#[must_use]
#[inline]
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> Option<u32> {
    // A checksum is the bitwise complement of the CRC's register.
    kernel::update(!crc, bytes).map(|register| !register)
}
