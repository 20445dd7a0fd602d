//! Computes the CRC with carry-less multiplication and CRC instructions at once, for vectors of any width.
//!
//! The two kinds of instructions run on different execution units, so each gets a part of the input. A *block* of n steps
//! has this layout:
//!
//! ```text
//! | n × SUMS vectors, folded by multiplication | LANES lanes of n × LANE_STEP_LEN bytes each |
//! ```
//!
//! The bytes before a block are its *head*. A block with lanes needs the head's register only at its end, so the processor
//! works on both at once. A block without lanes starts from the register instead, which saves a multiplication. So that the
//! last such block need not wait for a head, the bytes that do not fill a step come after it.
//!
//! All functions are inlined into a caller that enables the instructions.

use super::lanes::{self, CrcInstructions};
use super::polynomial::{divide_by_power_of_x, multiply, power_of_x};
use super::unrolled;
use core::marker::PhantomData;

pub(super) const MAX_STEPS: usize = 128;
const CACHE_LINE_LEN: usize = 64;
/// Multiplication works on each *part* of a vector separately.
pub(super) const PART_LEN: usize = 16;
/// A product that is fed into a register gains a factor of x^33: x from the reflected multiplication, and x^32 from the CRC.
const PRODUCT_SHIFT: usize = 33;

/// Carry-less multiplication of vectors of `WIDTH` bytes.
pub(super) trait VectorInstructions<const WIDTH: usize>: CrcInstructions {
    type Vector: Copy;

    fn load(self, bytes: &[u8; WIDTH]) -> Self::Vector;

    /// Adds a register to the first four bytes.
    fn add_register(self, vector: Self::Vector, register: u32) -> Self::Vector;

    /// Multiplies each word of `sum` by the same word of `factors`, and adds both products of each part to that part of `next`.
    fn fold(self, sum: Self::Vector, factors: Self::Vector, next: Self::Vector) -> Self::Vector;

    /// Returns the two words of the sum of all parts.
    fn add_parts(self, vector: Self::Vector) -> [u64; 2];

    /// Returns the product of two 32-bit values.
    fn multiply(self, register: u64, factor: u32) -> u64;
}

/// A way to feed bytes into a register.
pub(super) trait Kernel<const WIDTH: usize> {
    fn update(cpu: impl VectorInstructions<WIDTH>, register: u32, bytes: &[u8]) -> u32;
}

/// The kernel for a few bytes.
pub(super) struct OneLane;

impl<const WIDTH: usize> Kernel<WIDTH> for OneLane {
    #[inline(always)]
    fn update(cpu: impl VectorInstructions<WIDTH>, register: u32, bytes: &[u8]) -> u32 {
        lanes::in_one_lane(cpu, register, bytes)
    }
}

/// The kernel that splits its input into blocks, and leaves the other bytes to the kernel `Rest`.
pub(super) struct Blocks<const WIDTH: usize, const SUMS: usize, const LANES: usize, const LANE_STEP_LEN: usize, Rest>(
    PhantomData<Rest>,
);

impl<const WIDTH: usize, const SUMS: usize, const LANES: usize, const LANE_STEP_LEN: usize, Rest: Kernel<WIDTH>>
    Kernel<WIDTH> for Blocks<WIDTH, SUMS, LANES, LANE_STEP_LEN, Rest>
{
    #[inline(always)]
    fn update(cpu: impl VectorInstructions<WIDTH>, mut register: u32, mut bytes: &[u8]) -> u32 {
        while bytes.len() / Self::STEP_LEN > MAX_STEPS {
            // These blocks start at a cache line, because a load across two lines is slower.
            let head_len = bytes.as_ptr().addr().wrapping_neg() % CACHE_LINE_LEN;
            let Some((block, rest)) = bytes.split_at_checked(head_len + MAX_STEPS * Self::STEP_LEN) else { break };
            register = Self::feed_head_and_block(cpu, register, block, MAX_STEPS);
            bytes = rest;
        }
        let steps = bytes.len() / Self::STEP_LEN;
        if LANES == 0 {
            let (block, tail) = bytes.split_at_checked(steps * Self::STEP_LEN).unwrap_or_default();
            register = Self::feed_block(cpu, register, block, steps).unwrap_or(register);
            return Rest::update(cpu, register, tail);
        }
        Self::feed_head_and_block(cpu, register, bytes, steps)
    }
}

impl<const WIDTH: usize, const SUMS: usize, const LANES: usize, const LANE_STEP_LEN: usize, Rest: Kernel<WIDTH>>
    Blocks<WIDTH, SUMS, LANES, LANE_STEP_LEN, Rest>
{
    pub(super) const STEP_LEN: usize = SUMS * WIDTH + LANES * LANE_STEP_LEN;

    /// Entry n - 1 is for a block of n steps.
    const SHIFTS: &[Shifts<LANES>; MAX_STEPS] = &Shifts::table(LANE_STEP_LEN, Self::STEP_LEN);

    /// The factors that shift a sum by one step.
    const STEP_FACTORS: [u8; WIDTH] = fold_factors(SUMS * WIDTH, 0);

    /// For each sum, the factors that shift all its parts to the last part of the last sum.
    const FINAL_FACTORS: [[u8; WIDTH]; SUMS] = {
        let mut factors = [[0; WIDTH]; SUMS];
        let mut sum = 0;
        while sum < SUMS {
            factors[sum] = fold_factors((SUMS - sum) * WIDTH - PART_LEN, PART_LEN);
            sum += 1;
        }
        factors
    };

    /// Feeds bytes that end with a block of this many steps into a register.
    #[inline(always)]
    fn feed_head_and_block(cpu: impl VectorInstructions<WIDTH>, register: u32, bytes: &[u8], steps: usize) -> u32 {
        let (head, block) = bytes.split_at_checked(bytes.len() - steps * Self::STEP_LEN).unwrap_or_default();
        let register = Rest::update(cpu, register, head);
        let after_block = Self::feed_block(cpu, register, block, steps);
        debug_assert_eq!(after_block.is_none(), block.is_empty());
        after_block.unwrap_or(register)
    }

    /// Feeds a block into a register. Returns `None` if the block has no steps.
    #[inline(always)]
    fn feed_block(cpu: impl VectorInstructions<WIDTH>, register: u32, mut block: &[u8], steps: usize) -> Option<u32> {
        let shifts = Self::SHIFTS.get(steps.checked_sub(1)?)?;
        let folded = take_chunks::<WIDTH>(&mut block, steps * SUMS)?.as_chunks::<SUMS>().0.get(..steps)?;
        let mut lanes: [&[[u8; LANE_STEP_LEN]]; LANES] = [&[]; LANES];
        unrolled!(for lane in 0..LANES => {
            lanes[lane] = take_chunks(&mut block, steps)?;
        });

        let zero = cpu.load(&[0; WIDTH]);
        let factors = cpu.load(&Self::STEP_FACTORS);
        let mut sums = [zero; SUMS];
        let mut registers = [0; LANES];
        unrolled!(for sum in 0..SUMS => {
            sums[sum] = cpu.load(&folded.first()?[sum]);
        });
        if LANES == 0 {
            sums[0] = cpu.add_register(sums[0], register);
        }
        Self::feed_lanes(cpu, &mut registers, &lanes, 0)?;
        for step in 1..steps {
            let vectors = folded.get(step)?;
            unrolled!(for sum in 0..SUMS => {
                sums[sum] = cpu.fold(sums[sum], factors, cpu.load(&vectors[sum]));
            });
            Self::feed_lanes(cpu, &mut registers, &lanes, step)?;
        }

        let mut total = zero;
        unrolled!(for sum in 0..SUMS => {
            total = cpu.fold(sums[sum], cpu.load(&Self::FINAL_FACTORS[sum]), total);
        });
        let [low, high] = cpu.add_parts(total);
        let mut last = cpu.feed_word(cpu.feed_word(0, low), high);
        if LANES == 0 {
            return Some(last as u32);
        }
        // Each register is shifted past the lanes that follow it. The last one needs no shift.
        let mut shifted = cpu.multiply(register.into(), shifts.past_block);
        unrolled!(for lane in 0..LANES => {
            shifted ^= cpu.multiply(last, shifts.past_lanes[LANES - 1 - lane]);
            last = registers[lane];
        });
        Some((cpu.feed_word(0, shifted) ^ last) as u32)
    }

    #[inline(always)]
    fn feed_lanes(
        cpu: impl CrcInstructions,
        registers: &mut [u64; LANES],
        lanes: &[&[[u8; LANE_STEP_LEN]]; LANES],
        step: usize,
    ) -> Option<()> {
        unrolled!(for lane in 0..LANES => {
            registers[lane] = lanes::feed_words(cpu, registers[lane], lanes[lane].get(step)?);
        });
        Some(())
    }
}

#[inline(always)]
fn take_chunks<'a, const N: usize>(bytes: &mut &'a [u8], count: usize) -> Option<&'a [[u8; N]]> {
    let (front, rest) = bytes.split_at_checked(count * N)?;
    *bytes = rest;
    front.as_chunks().0.get(..count)
}

/// The factors that shift a register within a block.
#[derive(Clone, Copy)]
struct Shifts<const LANES: usize> {
    /// Entry n - 1 shifts past n lanes.
    past_lanes: [u32; LANES],
    past_block: u32,
}

impl<const LANES: usize> Shifts<LANES> {
    const fn table(lane_step_len: usize, step_len: usize) -> [Self; MAX_STEPS] {
        let mut table = [Shifts { past_lanes: [0; LANES], past_block: 0 }; MAX_STEPS];
        let lane_step = power_of_x(8 * lane_step_len);
        let block_step = power_of_x(8 * step_len);
        let mut past_lane = power_of_x(0);
        let mut past_block = shift_factor(0);
        let mut row = 0;
        while row < MAX_STEPS {
            past_lane = multiply(past_lane, lane_step);
            past_block = multiply(past_block, block_step);
            table[row].past_block = past_block;
            let mut past_lanes = shift_factor(0);
            let mut lane = 0;
            while lane < LANES {
                past_lanes = multiply(past_lanes, past_lane);
                table[row].past_lanes[lane] = past_lanes;
                lane += 1;
            }
            row += 1;
        }
        table
    }
}

/// Returns the factors that shift a vector's first part by `distance` bytes, and each further part by `decrement` bytes less.
const fn fold_factors<const WIDTH: usize>(distance: usize, decrement: usize) -> [u8; WIDTH] {
    let mut factors = [0; WIDTH];
    let mut at = 0;
    while at < WIDTH {
        let of_part = distance - at / PART_LEN * decrement;
        // The first word of a part is eight bytes further from the end than the second.
        let of_word = if at % PART_LEN < 8 { of_part + 8 } else { of_part };
        factors[at] = (shift_factor(of_word) as u64).to_le_bytes()[at % 8];
        at += 1;
    }
    factors
}

/// Returns the factor for a multiplication that shifts by `len` bytes.
const fn shift_factor(len: usize) -> u32 {
    divide_by_power_of_x(power_of_x(8 * len), PRODUCT_SHIFT)
}
