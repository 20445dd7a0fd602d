//! The CRC instructions of AArch64. They are optional in ARMv8.0, and mandatory from ARMv8.1.

#![allow(unsafe_code, reason = "the instructions may only run after they were detected")]

use super::lanes::{self, CrcInstructions};
use core::arch::aarch64::{__crc32cb, __crc32cd, __crc32ch, __crc32cw};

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
    lanes::in_three_lanes(Crc::new(), register, bytes)
}

/// Proves that the processor has the CRC instructions.
#[derive(Clone, Copy)]
struct Crc(());

impl Crc {
    #[inline]
    #[target_feature(enable = "crc")]
    fn new() -> Self {
        Crc(())
    }
}

impl CrcInstructions for Crc {
    #[inline(always)]
    fn feed_word(self, register: u64, word: u64) -> u64 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { crc32cd(register as u32, word) }.into()
    }

    #[inline(always)]
    fn feed_u32(self, register: u32, value: u32) -> u32 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { crc32cw(register, value) }
    }

    #[inline(always)]
    fn feed_u16(self, register: u32, value: u16) -> u32 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { crc32ch(register, value) }
    }

    #[inline(always)]
    fn feed_u8(self, register: u32, value: u8) -> u32 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { crc32cb(register, value) }
    }
}

// These intrinsics must be inlined, so only a function that enables the instructions may call them.

#[inline]
#[target_feature(enable = "crc")]
fn crc32cd(register: u32, value: u64) -> u32 {
    __crc32cd(register, value)
}

#[inline]
#[target_feature(enable = "crc")]
fn crc32cw(register: u32, value: u32) -> u32 {
    __crc32cw(register, value)
}

#[inline]
#[target_feature(enable = "crc")]
fn crc32ch(register: u32, value: u16) -> u32 {
    __crc32ch(register, value)
}

#[inline]
#[target_feature(enable = "crc")]
fn crc32cb(register: u32, value: u8) -> u32 {
    __crc32cb(register, value)
}
