//! Chooses the kernel for an x86-64 processor and the length of the input.

#![allow(unsafe_code, reason = "the instructions may only run after they were detected")]

mod instructions;
#[cfg(test)]
mod tests;

use super::blocks::{Blocks, Kernel, OneLane};
use super::lanes;

type Mixed128 = Blocks<16, 5, 4, 24, OneLane>;
type Mixed256 = Blocks<32, 4, 4, 24, OneLane>;
/// For short input, and for Intel's processors. Those issue one CRC instruction per cycle, so the lanes that suit AMD's would
/// hold up their multiplication.
type Folded512 = Blocks<64, 3, 0, 0, OneLane>;
/// On AMD's processors, both kinds of instruction have about the same throughput. Fewer lanes take less time to combine.
type ShortMixed512 = Blocks<64, 2, 2, 32, OneLane>;
type LongMixed512 = Blocks<64, 4, 6, 40, Folded512>;

/// Below this length, combining the parts of a block costs more time than splitting saves.
const MIN_LEN_FOR_BLOCKS: usize = 320;
const MIN_LEN_FOR_SHORT_MIXED_512: usize = 832;
const MIN_LEN_FOR_LONG_MIXED_512: usize = 2400;

#[inline]
pub(crate) fn update(register: u32, bytes: &[u8]) -> Option<u32> {
    let choice = choose(is_detected, bytes.len())?;
    // SAFETY: `choose` only returns a kernel whose features were detected.
    Some(unsafe { choice.update(register, bytes) })
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Feature {
    Sse42,
    Pclmulqdq,
    Vpclmulqdq,
    Avx2,
    Avx512f,
    /// No kernel uses it, but only AMD's processors have it.
    Sse4a,
}

#[inline(always)]
fn is_detected(feature: Feature) -> bool {
    cpufeatures::new!(sse42, "sse4.2");
    cpufeatures::new!(pclmulqdq, "pclmulqdq");
    cpufeatures::new!(vpclmulqdq, "vpclmulqdq");
    cpufeatures::new!(avx2, "avx2");
    cpufeatures::new!(avx512f, "avx512f");
    cpufeatures::new!(sse4a, "sse4a");
    match feature {
        Feature::Sse42 => sse42::get(),
        Feature::Pclmulqdq => pclmulqdq::get(),
        Feature::Vpclmulqdq => vpclmulqdq::get(),
        Feature::Avx2 => avx2::get(),
        Feature::Avx512f => avx512f::get(),
        Feature::Sse4a => sse4a::get(),
    }
}

/// The kernel that runs.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Choice {
    OneLane,
    ThreeLanes,
    Mixed128,
    Mixed256,
    Folded512,
    ShortMixed512,
    LongMixed512,
}

/// Returns the fastest kernel for `len` bytes on a processor with the features that `has` accepts.
#[inline(always)]
fn choose(has: impl Fn(Feature) -> bool, len: usize) -> Option<Choice> {
    if !has(Feature::Sse42) {
        return None;
    }
    let choice = if len < MIN_LEN_FOR_BLOCKS {
        Choice::OneLane
    } else if !has(Feature::Pclmulqdq) {
        // The processor models of some virtual machines lack the multiplication.
        Choice::ThreeLanes
    } else if !has(Feature::Vpclmulqdq) || !has(Feature::Avx2) {
        Choice::Mixed128
    } else if !has(Feature::Avx512f) {
        Choice::Mixed256
    } else if len < MIN_LEN_FOR_SHORT_MIXED_512 || !has(Feature::Sse4a) {
        Choice::Folded512
    } else if len < MIN_LEN_FOR_LONG_MIXED_512 {
        Choice::ShortMixed512
    } else {
        Choice::LongMixed512
    };
    Some(choice)
}

impl Choice {
    /// Runs the kernel, which is correct for any length.
    ///
    /// # Safety
    /// The processor must have the features that the kernel's function enables.
    #[inline(always)]
    unsafe fn update(self, register: u32, bytes: &[u8]) -> u32 {
        // SAFETY: the caller guarantees the features.
        unsafe {
            match self {
                Choice::OneLane => in_one_lane(register, bytes),
                Choice::ThreeLanes => in_three_lanes(register, bytes),
                Choice::Mixed128 => mixed_128(register, bytes),
                Choice::Mixed256 => mixed_256(register, bytes),
                Choice::Folded512 => folded_512(register, bytes),
                Choice::ShortMixed512 => short_mixed_512(register, bytes),
                Choice::LongMixed512 => long_mixed_512(register, bytes),
            }
        }
    }
}

#[target_feature(enable = "sse4.2")]
fn in_one_lane(register: u32, bytes: &[u8]) -> u32 {
    lanes::in_one_lane(instructions::sse42(), register, bytes)
}

#[target_feature(enable = "sse4.2")]
fn in_three_lanes(register: u32, bytes: &[u8]) -> u32 {
    lanes::in_three_lanes(instructions::sse42(), register, bytes)
}

#[target_feature(enable = "sse4.2,pclmulqdq")]
fn mixed_128(register: u32, bytes: &[u8]) -> u32 {
    Mixed128::update(instructions::pclmulqdq(), register, bytes)
}

#[target_feature(enable = "avx2,vpclmulqdq")]
fn mixed_256(register: u32, bytes: &[u8]) -> u32 {
    Mixed256::update(instructions::avx2(), register, bytes)
}

/// Short input gets its own copy of the kernel, which needs no loop over blocks and no spilled registers.
#[target_feature(enable = "avx512f,vpclmulqdq")]
fn folded_512(register: u32, bytes: &[u8]) -> u32 {
    if bytes.len() < MIN_LEN_FOR_SHORT_MIXED_512 {
        Folded512::update(instructions::avx512(), register, bytes)
    } else {
        long_folded_512(register, bytes)
    }
}

#[inline(never)]
#[target_feature(enable = "avx512f,vpclmulqdq")]
fn long_folded_512(register: u32, bytes: &[u8]) -> u32 {
    Folded512::update(instructions::avx512(), register, bytes)
}

#[target_feature(enable = "avx512f,vpclmulqdq")]
fn short_mixed_512(register: u32, bytes: &[u8]) -> u32 {
    ShortMixed512::update(instructions::avx512(), register, bytes)
}

#[target_feature(enable = "avx512f,vpclmulqdq")]
fn long_mixed_512(register: u32, bytes: &[u8]) -> u32 {
    LongMixed512::update(instructions::avx512(), register, bytes)
}
