//! The CRC instructions of AArch64. They are optional in ARMv8.0, and mandatory from ARMv8.1.

#![allow(unsafe_code, reason = "the instructions may only run after they were detected")]
#![allow(unused_unsafe, reason = "in Rust 1.86, intrinsics are unsafe even where their features are enabled")]

use super::lanes;
use core::arch::aarch64::{__crc32cb, __crc32cd};

#[inline]
pub(crate) fn update(register: u32, bytes: &[u8]) -> Option<u32> {
    if cfg!(target_feature = "crc") || detect_crc() {
        // SAFETY: the processor has the instructions.
        Some(unsafe { in_three_lanes(register, bytes) })
    } else {
        None
    }
}

#[cfg(feature = "std")]
fn detect_crc() -> bool {
    std::arch::is_aarch64_feature_detected!("crc")
}

#[cfg(all(not(feature = "std"), any(target_os = "linux", target_os = "android")))]
fn detect_crc() -> bool {
    // SAFETY: `getauxval` has no preconditions. It reads the process's memory, without a system call.
    !cfg!(miri) && unsafe { libc::getauxval(libc::AT_HWCAP) } & libc::HWCAP_CRC32 != 0
}

#[cfg(not(any(feature = "std", target_os = "linux", target_os = "android")))]
fn detect_crc() -> bool {
    false
}

#[target_feature(enable = "crc")]
fn in_three_lanes(register: u32, bytes: &[u8]) -> u32 {
    // SAFETY: this function enables the instruction.
    let feed_word = |register: u64, word| unsafe { __crc32cd(register as u32, word) }.into();
    // SAFETY: as above.
    let feed_byte = |register, byte| unsafe { __crc32cb(register, byte) };
    lanes::in_three_lanes(register, bytes, feed_word, feed_byte)
}
