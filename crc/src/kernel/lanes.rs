//! Computes the CRC with a processor's CRC instructions alone.
//!
//! Such an instruction takes up to three cycles, but a new one can start in every cycle. Long input is therefore split into
//! three *lanes*, whose instructions do not wait for each other.
//!
//! All functions are inlined into a caller that enables the instructions.

use super::polynomial::{multiply, power_of_x};
use super::unrolled;

const LANE_LEN: usize = 256;

/// For each byte of a register and each of its values, the result of a shift past one lane.
static LANE_SHIFT: [[u32; 256]; 4] = {
    let factor = power_of_x(8 * LANE_LEN);
    let mut tables = [[0; 256]; 4];
    let mut entry = 0;
    while entry < 4 * 256 {
        let position = entry / 256;
        let byte = entry % 256;
        tables[position][byte] = multiply((byte as u32) << (8 * position), factor);
        entry += 1;
    }
    tables
};

/// The instructions that feed 8, 4, 2 or 1 bytes into a register. A value of the type proves that the processor has them.
pub(super) trait CrcInstructions: Copy {
    /// Keeps the 32-bit register in a `u64`, because narrowing it after each word would cost x86-64 an instruction.
    fn feed_word(self, register: u64, word: u64) -> u64;
    fn feed_u32(self, register: u32, value: u32) -> u32;
    fn feed_u16(self, register: u32, value: u16) -> u32;
    fn feed_u8(self, register: u32, value: u8) -> u32;
}

#[inline(always)]
pub(super) fn in_three_lanes(cpu: impl CrcInstructions, mut register: u32, mut bytes: &[u8]) -> u32 {
    while let Some((block, rest)) = bytes.split_first_chunk::<{ 3 * LANE_LEN }>() {
        let mut lanes = [register.into(), 0, 0];
        for index in 0..LANE_LEN / 8 {
            lanes[0] = cpu.feed_word(lanes[0], word(block, index));
            lanes[1] = cpu.feed_word(lanes[1], word(block, index + LANE_LEN / 8));
            lanes[2] = cpu.feed_word(lanes[2], word(block, index + 2 * LANE_LEN / 8));
        }
        register = shift_past_lane(lanes[0] as u32) ^ lanes[1] as u32;
        register = shift_past_lane(register) ^ lanes[2] as u32;
        bytes = rest;
    }
    in_one_lane(cpu, register, bytes)
}

#[inline(always)]
pub(super) fn in_one_lane(cpu: impl CrcInstructions, register: u32, mut bytes: &[u8]) -> u32 {
    let mut register = u64::from(register);
    while let Some(chunk) = take::<64>(&mut bytes) {
        register = feed_words(cpu, register, chunk);
    }
    // At most seven words and seven bytes remain. A constant limit lets builds for speed unroll the loop.
    let (words, mut bytes) = bytes.as_chunks();
    for index in 0..7 {
        let Some(next) = words.get(index) else { break };
        register = cpu.feed_word(register, u64::from_le_bytes(*next));
    }
    let mut register = register as u32;
    if bytes.is_empty() {
        return register;
    }
    if let Some(chunk) = take(&mut bytes) {
        register = cpu.feed_u32(register, u32::from_le_bytes(*chunk));
    }
    if let Some(chunk) = take(&mut bytes) {
        register = cpu.feed_u16(register, u16::from_le_bytes(*chunk));
    }
    if let Some(&byte) = bytes.first() {
        register = cpu.feed_u8(register, byte);
    }
    register
}

/// Feeds up to eight words into a register.
#[inline(always)]
pub(super) fn feed_words<const N: usize>(cpu: impl CrcInstructions, mut register: u64, bytes: &[u8; N]) -> u64 {
    unrolled!(for index in 0..N / 8 => {
        register = cpu.feed_word(register, word(bytes, index));
    });
    register
}

#[inline(always)]
fn take<'a, const N: usize>(bytes: &mut &'a [u8]) -> Option<&'a [u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(first)
}

#[inline(always)]
fn shift_past_lane(register: u32) -> u32 {
    let [a, b, c, d] = register.to_le_bytes();
    LANE_SHIFT[0][usize::from(a)]
        ^ LANE_SHIFT[1][usize::from(b)]
        ^ LANE_SHIFT[2][usize::from(c)]
        ^ LANE_SHIFT[3][usize::from(d)]
}

/// Returns the 64-bit word with this index.
#[inline(always)]
fn word<const N: usize>(bytes: &[u8; N], index: usize) -> u64 {
    debug_assert!(index < N / 8);
    match bytes.get(8 * index..).and_then(<[u8]>::first_chunk) {
        Some(word) => u64::from_le_bytes(*word),
        None => 0,
    }
}
