//! The CRC and carry-less multiplication instructions of x86-64.
//!
//! The two run on different execution units, so each gets a part of the input, and both work at once. A *block* of n steps
//! has this layout:
//!
//! ```text
//! | 80 n bytes, folded by multiplication | four lanes of 24 n bytes each |
//! ```
//!
//! The bytes before a block, its *head*, form a short lane of their own. A block needs the head's register only at its end, so the
//! processor works on both at once.

#![allow(unsafe_code, reason = "the instructions may only run after they were detected")]
#![allow(unused_unsafe, reason = "in Rust 1.86, intrinsics are unsafe even where their features are enabled")]

use super::lanes::{self, word};
use super::polynomial::{multiply, power_of_x};
use core::arch::x86_64::{
    __m128i, _mm_clmulepi64_si128, _mm_crc32_u8, _mm_crc32_u64, _mm_extract_epi64, _mm_set_epi64x, _mm_xor_si128,
};

cpufeatures::new!(has_crc_and_clmul, "sse4.2", "pclmulqdq");
// The processor models of some virtual machines lack the multiplication.
cpufeatures::new!(has_crc, "sse4.2");

const FOLDED_STEP_LEN: usize = 80;
const FOLDED_STEP_BITS: usize = 8 * FOLDED_STEP_LEN;
const LANES: usize = 4;
const LANE_STEP_LEN: usize = 24;
const STEP_LEN: usize = FOLDED_STEP_LEN + LANES * LANE_STEP_LEN;
/// Below this length, combining the parts of a block costs more time than splitting saves.
const MIN_LEN_FOR_BLOCKS: usize = 320;
const MAX_STEPS: usize = 128;
const CACHE_LINE_LEN: usize = 64;

/// A product that is fed into a register gains a factor of x^33: x from the reflected multiplication, and x^32 from the CRC.
const PRODUCT_SHIFT: usize = 33;

/// Entry n - 1 has the factors that shift a register past one to four lanes of n steps, and past the whole block.
static SHIFT_FACTORS: [[u32; LANES + 1]; MAX_STEPS] = {
    let step_lens = [LANE_STEP_LEN, 2 * LANE_STEP_LEN, 3 * LANE_STEP_LEN, 4 * LANE_STEP_LEN, STEP_LEN];
    let mut factors = [[0; LANES + 1]; MAX_STEPS];
    let mut column = 0;
    while column < step_lens.len() {
        let bits_per_step = 8 * step_lens[column];
        let one_step = power_of_x(bits_per_step);
        factors[0][column] = power_of_x(bits_per_step - PRODUCT_SHIFT);
        let mut row = 1;
        while row < MAX_STEPS {
            factors[row][column] = multiply(factors[row - 1][column], one_step);
            row += 1;
        }
        column += 1;
    }
    factors
};

#[inline]
pub(crate) fn update(register: u32, bytes: &[u8]) -> Option<u32> {
    if bytes.len() >= MIN_LEN_FOR_BLOCKS && has_crc_and_clmul::get() {
        // SAFETY: the processor has both features.
        Some(unsafe { in_blocks(register, bytes) })
    } else if has_crc::get() {
        // SAFETY: the processor has the feature.
        Some(unsafe { in_three_lanes(register, bytes) })
    } else {
        None
    }
}

#[target_feature(enable = "sse4.2")]
fn in_three_lanes(register: u32, bytes: &[u8]) -> u32 {
    lanes::in_three_lanes(register, bytes, |crc, word| feed_word(crc, word), |crc, byte| feed_byte(crc, byte))
}

#[target_feature(enable = "sse4.2,pclmulqdq")]
fn in_blocks(mut register: u32, mut bytes: &[u8]) -> u32 {
    while let Some((head, rest)) = split_head(bytes) {
        register =
            lanes::in_one_lane(register, head, |crc, word| feed_word(crc, word), |crc, byte| feed_byte(crc, byte));
        let Some((block, rest)) = Block::split(rest) else {
            debug_assert!(rest.is_empty());
            break;
        };
        register = block.feed(register);
        bytes = rest;
    }
    register
}

/// Splits off the next block's head, or returns `None` for empty input. The rest is empty, or at least one step long.
#[inline(always)]
fn split_head(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    if bytes.is_empty() {
        return None;
    }
    let len = if bytes.len() / STEP_LEN <= MAX_STEPS {
        // The last block ends with the input.
        bytes.len() % STEP_LEN
    } else {
        // Earlier blocks start at a cache line, because a load across two lines is slower.
        bytes.as_ptr().addr().wrapping_neg() % CACHE_LINE_LEN
    };
    bytes.split_at_checked(len)
}

/// The unread bytes of each part of a block.
struct Block<'a> {
    folded: &'a [u8],
    lanes: [&'a [u8]; LANES],
    factors: &'static [u32; LANES + 1],
}

impl<'a> Block<'a> {
    /// Splits off the longest possible block, if `bytes` are long enough for one.
    #[inline(always)]
    fn split(bytes: &'a [u8]) -> Option<(Self, &'a [u8])> {
        let steps = MAX_STEPS.min(bytes.len() / STEP_LEN);
        let (folded, rest) = bytes.split_at_checked(steps * FOLDED_STEP_LEN)?;
        let (a, rest) = rest.split_at_checked(steps * LANE_STEP_LEN)?;
        let (b, rest) = rest.split_at_checked(steps * LANE_STEP_LEN)?;
        let (c, rest) = rest.split_at_checked(steps * LANE_STEP_LEN)?;
        let (d, rest) = rest.split_at_checked(steps * LANE_STEP_LEN)?;
        let factors = SHIFT_FACTORS.get(steps.checked_sub(1)?)?;
        Some((Block { folded, lanes: [a, b, c, d], factors }, rest))
    }

    /// Takes the bytes of one step from each part.
    #[inline(always)]
    fn next_step(&mut self) -> Option<(&'a [u8; FOLDED_STEP_LEN], [&'a [u8; LANE_STEP_LEN]; LANES])> {
        let [a, b, c, d] = &mut self.lanes;
        Some((take(&mut self.folded)?, [take(a)?, take(b)?, take(c)?, take(d)?]))
    }

    /// Feeds the block into a register. The loop's body is written out, because builds for size do not unroll loops.
    #[inline]
    #[target_feature(enable = "sse4.2,pclmulqdq")]
    fn feed(mut self, register: u32) -> u32 {
        let mut sums = [vector(0, 0); FOLDED_STEP_LEN / 16];
        let mut registers = [0; LANES];
        while let Some((folded, lanes)) = self.next_step() {
            sums[0] = fold::<FOLDED_STEP_BITS>(sums[0], load(folded, 0));
            registers[0] = feed_lane(registers[0], lanes[0]);
            sums[1] = fold::<FOLDED_STEP_BITS>(sums[1], load(folded, 1));
            registers[1] = feed_lane(registers[1], lanes[1]);
            sums[2] = fold::<FOLDED_STEP_BITS>(sums[2], load(folded, 2));
            registers[2] = feed_lane(registers[2], lanes[2]);
            sums[3] = fold::<FOLDED_STEP_BITS>(sums[3], load(folded, 3));
            registers[3] = feed_lane(registers[3], lanes[3]);
            sums[4] = fold::<FOLDED_STEP_BITS>(sums[4], load(folded, 4));
        }
        let last_four = fold::<256>(fold::<128>(sums[1], sums[2]), fold::<128>(sums[3], sums[4]));
        let sum = fold::<512>(sums[0], last_four);
        let [low, high] = words(sum);
        let folded = feed_word(feed_word(0, low), high);

        let [past_one, past_two, past_three, past_four, past_block] = *self.factors;
        let shifted = clmul(register.into(), past_block)
            ^ clmul(folded, past_four)
            ^ clmul(registers[0], past_three)
            ^ clmul(registers[1], past_two)
            ^ clmul(registers[2], past_one);
        (feed_word(0, shifted) ^ registers[3]) as u32
    }
}

#[inline(always)]
fn take<'a, const N: usize>(bytes: &mut &'a [u8]) -> Option<&'a [u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(first)
}

#[inline]
#[target_feature(enable = "sse4.2")]
fn feed_lane(register: u64, bytes: &[u8; LANE_STEP_LEN]) -> u64 {
    let register = feed_word(register, word(bytes, 0));
    let register = feed_word(register, word(bytes, 1));
    feed_word(register, word(bytes, 2))
}

/// Shifts `sum` by `BITS`, to the position of `next`, and adds `next`.
#[inline]
#[target_feature(enable = "pclmulqdq")]
fn fold<const BITS: usize>(sum: __m128i, next: __m128i) -> __m128i {
    let low_factor = const { power_of_x(BITS + 64 - PRODUCT_SHIFT) };
    let high_factor = const { power_of_x(BITS - PRODUCT_SHIFT) };
    let factors = vector(low_factor.into(), high_factor.into());
    // SAFETY: this function enables the instruction.
    let low = unsafe { _mm_clmulepi64_si128::<0x00>(sum, factors) };
    // SAFETY: as above.
    let high = unsafe { _mm_clmulepi64_si128::<0x11>(sum, factors) };
    xor(xor(low, next), high)
}

/// Returns the carry-less product of a register and a factor.
#[inline]
#[target_feature(enable = "sse4.2,pclmulqdq")]
fn clmul(register: u64, factor: u32) -> u64 {
    // SAFETY: this function enables the instruction.
    let product = unsafe { _mm_clmulepi64_si128::<0x00>(vector(register, 0), vector(factor.into(), 0)) };
    words(product)[0]
}

#[inline]
#[target_feature(enable = "sse4.2")]
fn words(vector: __m128i) -> [u64; 2] {
    // SAFETY: this function enables the instruction.
    unsafe { [_mm_extract_epi64::<0>(vector) as u64, _mm_extract_epi64::<1>(vector) as u64] }
}

/// Returns the 16-byte vector with this index.
#[inline(always)]
fn load(bytes: &[u8; FOLDED_STEP_LEN], index: usize) -> __m128i {
    vector(word(bytes, 2 * index), word(bytes, 2 * index + 1))
}

#[inline(always)]
fn vector(low: u64, high: u64) -> __m128i {
    // SAFETY: this module is only compiled for targets with SSE2.
    unsafe { _mm_set_epi64x(high as i64, low as i64) }
}

#[inline(always)]
fn xor(a: __m128i, b: __m128i) -> __m128i {
    // SAFETY: this module is only compiled for targets with SSE2.
    unsafe { _mm_xor_si128(a, b) }
}

#[inline]
#[target_feature(enable = "sse4.2")]
fn feed_word(register: u64, word: u64) -> u64 {
    // SAFETY: this function enables the instruction.
    unsafe { _mm_crc32_u64(register, word) }
}

#[inline]
#[target_feature(enable = "sse4.2")]
fn feed_byte(register: u32, byte: u8) -> u32 {
    // SAFETY: this function enables the instruction.
    unsafe { _mm_crc32_u8(register, byte) }
}
