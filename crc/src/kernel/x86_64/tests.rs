//! Tests each kernel twice: on a model of the instructions, which any processor runs, and on the instructions themselves.

use super::{Folded512, LongMixed512, Mixed128, Mixed256, ShortMixed512};
use super::{in_three_lanes, instructions, with_128, with_256};
use crate::kernel::blocks::{Kernel, MAX_STEPS, PART_LEN, VectorInstructions};
use crate::kernel::lanes::{self, CrcInstructions};
use crate::kernel::polynomial::{multiply, power_of_x};
use crate::kernel::tests::{Reference, report_not_run};
use std::arch::is_x86_feature_detected;

/// The bytes that three lanes take at once.
const THREE_LANES_LEN: usize = 768;

#[test]
fn three_lanes() {
    check(THREE_LANES_LEN, |register, bytes| lanes::in_three_lanes(Model, register, bytes));
    if !is_x86_feature_detected!("sse4.2") {
        return report_not_run("three lanes");
    }
    // SAFETY: the processor has the feature.
    check(THREE_LANES_LEN, |register, bytes| unsafe { in_three_lanes(register, bytes) });
}

#[test]
fn vectors_of_128_bits() {
    check(Mixed128::STEP_LEN, |register, bytes| Mixed128::update(Model, register, bytes));
    if !is_x86_feature_detected!("sse4.2") || !is_x86_feature_detected!("pclmulqdq") {
        return report_not_run("Mixed128");
    }
    // SAFETY: the processor has the features.
    check(Mixed128::STEP_LEN, |register, bytes| unsafe { with_128(register, bytes) });
}

#[test]
fn vectors_of_256_bits() {
    check(Mixed256::STEP_LEN, |register, bytes| Mixed256::update(Model, register, bytes));
    if !is_x86_feature_detected!("avx2") || !is_x86_feature_detected!("vpclmulqdq") {
        return report_not_run("Mixed256");
    }
    // SAFETY: the processor has the features.
    check(Mixed256::STEP_LEN, |register, bytes| unsafe { with_256(register, bytes) });
}

#[test]
fn vectors_of_512_bits_alone() {
    check_512::<Folded512>("Folded512", Folded512::STEP_LEN);
}

#[test]
fn vectors_of_512_bits_beside_few_lanes() {
    check_512::<ShortMixed512>("ShortMixed512", ShortMixed512::STEP_LEN);
}

#[test]
fn vectors_of_512_bits_beside_many_lanes() {
    check_512::<LongMixed512>("LongMixed512", LongMixed512::STEP_LEN);
}

/// Runs a kernel at all lengths, even those for which this processor would choose another one.
fn check_512<K: Kernel<64>>(name: &str, step_len: usize) {
    #[target_feature(enable = "avx512f,vpclmulqdq")]
    fn update<K: Kernel<64>>(register: u32, bytes: &[u8]) -> u32 {
        K::update(instructions::avx512(), register, bytes)
    }

    check(step_len, |register, bytes| K::update(Model, register, bytes));
    if !is_x86_feature_detected!("avx512f") || !is_x86_feature_detected!("vpclmulqdq") {
        return report_not_run(name);
    }
    // SAFETY: the processor has the features.
    check(step_len, |register, bytes| unsafe { update::<K>(register, bytes) });
}

fn check(step_len: usize, update: impl Fn(u32, &[u8]) -> u32) {
    let reference = Reference::new(3 * MAX_STEPS * step_len);
    // Every length of a head, before no step, the first step and a further one.
    for len in 0..=3 * step_len {
        reference.check(&update, len % 61, len);
    }
    // Every size of a block.
    for steps in 1..=MAX_STEPS {
        reference.check(&update, steps % 64, steps * step_len + steps % 7);
    }
    // From one more step on, the first block starts at a cache line, so the address determines the length of its head.
    let threshold = (MAX_STEPS + 1) * step_len;
    for alignment in 0..64 {
        reference.check(&update, alignment, threshold - 1);
        reference.check(&update, alignment, threshold);
    }
    reference.check(&update, 5, 3 * MAX_STEPS * step_len);
}

/// What the instructions compute, in plain arithmetic.
#[derive(Clone, Copy)]
struct Model;

impl Model {
    fn feed<const LEN: usize>(register: u32, value: u32) -> u32 {
        multiply(register ^ value, const { power_of_x(8 * LEN) })
    }

    fn carry_less_product(a: u64, mut b: u64) -> u128 {
        let mut product = 0;
        while b != 0 {
            product ^= u128::from(a) << b.trailing_zeros();
            b &= b - 1;
        }
        product
    }

    fn part(vector: &[u8], index: usize) -> u128 {
        u128::from_le_bytes(vector.as_chunks().0[index])
    }
}

impl CrcInstructions for Model {
    fn feed_word(self, register: u64, word: u64) -> u64 {
        let register = self.feed_u32(register as u32, word as u32);
        self.feed_u32(register, (word >> 32) as u32).into()
    }

    fn feed_u32(self, register: u32, value: u32) -> u32 {
        Model::feed::<4>(register, value)
    }

    fn feed_u16(self, register: u32, value: u16) -> u32 {
        Model::feed::<2>(register, value.into())
    }

    fn feed_u8(self, register: u32, value: u8) -> u32 {
        Model::feed::<1>(register, value.into())
    }
}

impl<const WIDTH: usize> VectorInstructions<WIDTH> for Model {
    type Vector = [u8; WIDTH];

    fn load(self, bytes: &[u8; WIDTH]) -> [u8; WIDTH] {
        *bytes
    }

    fn add_register(self, mut vector: [u8; WIDTH], register: u32) -> [u8; WIDTH] {
        for (byte, added) in vector.iter_mut().zip(register.to_le_bytes()) {
            *byte ^= added;
        }
        vector
    }

    fn fold(self, sum: [u8; WIDTH], factors: [u8; WIDTH], mut next: [u8; WIDTH]) -> [u8; WIDTH] {
        for (index, part) in next.as_chunks_mut::<PART_LEN>().0.iter_mut().enumerate() {
            let sum = Model::part(&sum, index);
            let factors = Model::part(&factors, index);
            let low = Model::carry_less_product(sum as u64, factors as u64);
            let high = Model::carry_less_product((sum >> 64) as u64, (factors >> 64) as u64);
            *part = (u128::from_le_bytes(*part) ^ low ^ high).to_le_bytes();
        }
        next
    }

    fn add_parts(self, vector: [u8; WIDTH]) -> [u64; 2] {
        let sum = (0..WIDTH / PART_LEN).fold(0, |sum, index| sum ^ Model::part(&vector, index));
        [sum as u64, (sum >> 64) as u64]
    }

    fn multiply(self, register: u64, factor: u32) -> u64 {
        Model::carry_less_product(register, factor.into()) as u64
    }
}
