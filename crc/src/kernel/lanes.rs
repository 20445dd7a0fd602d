//! Computes the CRC with a processor's CRC instructions alone.
//!
//! Such an instruction takes up to three cycles, but a new one can start in every cycle. Long input is therefore split into
//! three *lanes*, whose instructions do not wait for each other.
//!
//! All functions are inlined into a caller that enables the instructions, and passes them as `feed_word` and `feed_byte`.
//! `feed_word` keeps the 32-bit register in a `u64`, because narrowing it after each word would cost x86-64 an instruction.

use super::polynomial::{multiply, power_of_x};

const LANE_LEN: usize = 256;
/// The bytes per iteration of a single lane.
const CHUNK_LEN: usize = 64;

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

#[inline(always)]
pub(super) fn in_three_lanes(
    mut register: u32,
    mut bytes: &[u8],
    feed_word: impl Fn(u64, u64) -> u64,
    feed_byte: impl Fn(u32, u8) -> u32,
) -> u32 {
    while let Some((block, rest)) = bytes.split_first_chunk::<{ 3 * LANE_LEN }>() {
        let mut lanes = [register.into(), 0, 0];
        for index in 0..LANE_LEN / 8 {
            lanes[0] = feed_word(lanes[0], word(block, index));
            lanes[1] = feed_word(lanes[1], word(block, index + LANE_LEN / 8));
            lanes[2] = feed_word(lanes[2], word(block, index + 2 * LANE_LEN / 8));
        }
        register = shift_past_lane(lanes[0] as u32) ^ lanes[1] as u32;
        register = shift_past_lane(register) ^ lanes[2] as u32;
        bytes = rest;
    }
    in_one_lane(register, bytes, feed_word, feed_byte)
}

#[inline(always)]
pub(super) fn in_one_lane(
    register: u32,
    mut bytes: &[u8],
    feed_word: impl Fn(u64, u64) -> u64,
    feed_byte: impl Fn(u32, u8) -> u32,
) -> u32 {
    let mut register = u64::from(register);
    while let Some((chunk, rest)) = bytes.split_first_chunk::<CHUNK_LEN>() {
        // The body is written out, because builds for size do not unroll loops.
        register = feed_word(register, word(chunk, 0));
        register = feed_word(register, word(chunk, 1));
        register = feed_word(register, word(chunk, 2));
        register = feed_word(register, word(chunk, 3));
        register = feed_word(register, word(chunk, 4));
        register = feed_word(register, word(chunk, 5));
        register = feed_word(register, word(chunk, 6));
        register = feed_word(register, word(chunk, 7));
        bytes = rest;
    }
    // At most seven words and seven bytes remain. Constant limits let builds for speed unroll both loops.
    for index in 0..CHUNK_LEN / 8 - 1 {
        let Some(next) = bytes.get(8 * index..8 * index + 8).and_then(<[u8]>::first_chunk) else { break };
        register = feed_word(register, u64::from_le_bytes(*next));
    }
    let mut register = register as u32;
    let tail = bytes.chunks_exact(8).remainder();
    for index in 0..7 {
        let Some(&byte) = tail.get(index) else { break };
        register = feed_byte(register, byte);
    }
    register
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
pub(super) fn word<const N: usize>(bytes: &[u8; N], index: usize) -> u64 {
    debug_assert!(index < N / 8);
    match bytes.get(8 * index..).and_then(<[u8]>::first_chunk) {
        Some(word) => u64::from_le_bytes(*word),
        None => 0,
    }
}
