//! Chooses the kernel for an x86-64 processor and the length of the input.

#![allow(unsafe_code, reason = "the instructions may only run after they were detected")]

mod instructions;
#[cfg(test)]
mod tests;

use super::blocks::{Blocks, Kernel, OneLane};
use super::lanes;

// The processor models of some virtual machines lack the multiplication.
cpufeatures::new!(has_crc, "sse4.2");
cpufeatures::new!(has_clmul_128, "sse4.2", "pclmulqdq");
cpufeatures::new!(has_clmul_256, "avx2", "vpclmulqdq");
cpufeatures::new!(has_clmul_512, "avx512f", "vpclmulqdq");
// Intel's processors do not have SSE4a.
cpufeatures::new!(is_amd, "sse4a");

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
    if bytes.len() < MIN_LEN_FOR_BLOCKS {
        // SAFETY: the processor has the feature.
        has_crc::get().then(|| unsafe { in_one_lane(register, bytes) })
    } else if has_clmul_512::get() {
        // SAFETY: the processor has the features.
        Some(unsafe { with_512(register, bytes) })
    } else {
        without_512(register, bytes)
    }
}

fn without_512(register: u32, bytes: &[u8]) -> Option<u32> {
    if has_clmul_256::get() {
        // SAFETY: the processor has the features.
        Some(unsafe { with_256(register, bytes) })
    } else if has_clmul_128::get() {
        // SAFETY: the processor has the features.
        Some(unsafe { with_128(register, bytes) })
    } else {
        // SAFETY: the processor has the feature.
        has_crc::get().then(|| unsafe { in_three_lanes(register, bytes) })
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
fn with_128(register: u32, bytes: &[u8]) -> u32 {
    Mixed128::update(instructions::pclmulqdq(), register, bytes)
}

#[target_feature(enable = "avx2,vpclmulqdq")]
fn with_256(register: u32, bytes: &[u8]) -> u32 {
    Mixed256::update(instructions::avx2(), register, bytes)
}

/// Short input gets its own copy of the kernel, which needs no loop over blocks and no spilled registers.
#[target_feature(enable = "avx512f,vpclmulqdq")]
fn with_512(register: u32, bytes: &[u8]) -> u32 {
    if bytes.len() < MIN_LEN_FOR_SHORT_MIXED_512 {
        Folded512::update(instructions::avx512(), register, bytes)
    } else {
        long_with_512(register, bytes)
    }
}

#[inline(never)]
#[target_feature(enable = "avx512f,vpclmulqdq")]
fn long_with_512(register: u32, bytes: &[u8]) -> u32 {
    let cpu = instructions::avx512();
    if !is_amd::get() {
        Folded512::update(cpu, register, bytes)
    } else if bytes.len() < MIN_LEN_FOR_LONG_MIXED_512 {
        ShortMixed512::update(cpu, register, bytes)
    } else {
        LongMixed512::update(cpu, register, bytes)
    }
}
