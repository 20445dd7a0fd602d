//! Tests the choice of the kernel for every set of features.
//!
//! Tests each kernel twice: on a model of the instructions, which any processor runs, and on the instructions themselves.

use super::Feature::{self, Avx2, Avx512f, Pclmulqdq, Sse4a, Sse42, Vpclmulqdq};
use super::{Choice, MIN_LEN_FOR_BLOCKS, choose, is_detected};
use super::{Folded512, LongMixed512, Mixed128, Mixed256, ShortMixed512};
use crate::kernel::blocks::{Kernel, MAX_STEPS, PART_LEN, VectorInstructions};
use crate::kernel::lanes::{self, CrcInstructions};
use crate::kernel::polynomial::{multiply, power_of_x};
use crate::kernel::tests::{Reference, report_not_run};
use std::arch::is_x86_feature_detected;
use std::format;
use std::vec::Vec;

/// The bytes that three lanes take at once.
const THREE_LANES_LEN: usize = 768;

const FEATURES: [Feature; 6] = [Sse42, Pclmulqdq, Vpclmulqdq, Avx2, Avx512f, Sse4a];

/// Both sides of each length at which the choice changes.
const LENS: [usize; 8] = [0, 319, 320, 831, 832, 2399, 2400, usize::MAX];

/// The features that the function of a kernel enables, with those that they imply.
fn needed_features(choice: Choice) -> &'static [Feature] {
    match choice {
        Choice::OneLane | Choice::ThreeLanes => &[Sse42],
        Choice::Mixed128 => &[Sse42, Pclmulqdq],
        Choice::Mixed256 => &[Sse42, Pclmulqdq, Vpclmulqdq, Avx2],
        Choice::Folded512 | Choice::ShortMixed512 | Choice::LongMixed512 => {
            &[Sse42, Pclmulqdq, Vpclmulqdq, Avx2, Avx512f]
        }
    }
}

fn is_detected_by_std(feature: Feature) -> bool {
    match feature {
        Sse42 => is_x86_feature_detected!("sse4.2"),
        Pclmulqdq => is_x86_feature_detected!("pclmulqdq"),
        Vpclmulqdq => is_x86_feature_detected!("vpclmulqdq"),
        Avx2 => is_x86_feature_detected!("avx2"),
        Avx512f => is_x86_feature_detected!("avx512f"),
        Sse4a => is_x86_feature_detected!("sse4a"),
    }
}

#[test]
fn detection_agrees_with_the_standard_library() {
    for feature in FEATURES {
        assert_eq!(is_detected(feature), is_detected_by_std(feature), "{feature:?}");
    }
}

#[test]
fn no_processor_gets_a_kernel_that_it_cannot_run() {
    for bits in 0..1 << FEATURES.len() {
        let features: Vec<_> = FEATURES.into_iter().filter(|feature| bits >> *feature as u32 & 1 == 1).collect();
        for len in LENS {
            let choice = choose(|feature| features.contains(&feature), len);
            assert_eq!(choice.is_some(), features.contains(&Sse42), "{len} bytes with {features:?}");
            let can_run = choice.into_iter().flat_map(needed_features).all(|needed| features.contains(needed));
            assert!(can_run, "{choice:?} for {len} bytes with {features:?}");
        }
    }
}

#[test]
fn each_processor_gets_its_fastest_kernels() {
    use Choice::*;
    // The kernels for at least 320, 832 and 2,400 bytes.
    let processors: [(&str, &[Feature], [Choice; 3]); 8] = [
        ("Nehalem", &[Sse42], [ThreeLanes; 3]),
        ("Westmere", &[Sse42, Pclmulqdq], [Mixed128; 3]),
        ("Zen 2", &[Sse42, Pclmulqdq, Avx2, Sse4a], [Mixed128; 3]),
        ("Skylake-SP", &[Sse42, Pclmulqdq, Avx2, Avx512f], [Mixed128; 3]),
        ("Alder Lake", &[Sse42, Pclmulqdq, Vpclmulqdq, Avx2], [Mixed256; 3]),
        ("Zen 3", &[Sse42, Pclmulqdq, Vpclmulqdq, Avx2, Sse4a], [Mixed256; 3]),
        ("Ice Lake", &[Sse42, Pclmulqdq, Vpclmulqdq, Avx2, Avx512f], [Folded512; 3]),
        ("Zen 5", &FEATURES, [Folded512, ShortMixed512, LongMixed512]),
    ];
    for (name, features, [short, medium, long]) in processors {
        let choices = LENS.map(|len| choose(|feature| features.contains(&feature), len).unwrap());
        assert_eq!(choices, [OneLane, OneLane, short, short, medium, medium, long, long], "{name}");
    }
}

#[test]
fn one_lane() {
    check(size_of::<u64>(), |register, bytes| lanes::in_one_lane(Model, register, bytes));
    check_on_processor(Choice::OneLane, MIN_LEN_FOR_BLOCKS);
}

#[test]
fn three_lanes() {
    check(THREE_LANES_LEN, |register, bytes| lanes::in_three_lanes(Model, register, bytes));
    check_on_processor(Choice::ThreeLanes, THREE_LANES_LEN);
}

#[test]
fn vectors_of_128_bits() {
    check(Mixed128::STEP_LEN, |register, bytes| Mixed128::update(Model, register, bytes));
    check_on_processor(Choice::Mixed128, Mixed128::STEP_LEN);
}

#[test]
fn vectors_of_256_bits() {
    check(Mixed256::STEP_LEN, |register, bytes| Mixed256::update(Model, register, bytes));
    check_on_processor(Choice::Mixed256, Mixed256::STEP_LEN);
}

#[test]
fn vectors_of_512_bits_alone() {
    check(Folded512::STEP_LEN, |register, bytes| Folded512::update(Model, register, bytes));
    check_on_processor(Choice::Folded512, Folded512::STEP_LEN);
}

#[test]
fn vectors_of_512_bits_beside_few_lanes() {
    check(ShortMixed512::STEP_LEN, |register, bytes| ShortMixed512::update(Model, register, bytes));
    check_on_processor(Choice::ShortMixed512, ShortMixed512::STEP_LEN);
}

#[test]
fn vectors_of_512_bits_beside_many_lanes() {
    check(LongMixed512::STEP_LEN, |register, bytes| LongMixed512::update(Model, register, bytes));
    check_on_processor(Choice::LongMixed512, LongMixed512::STEP_LEN);
}

/// Runs a kernel as `update` does, but at all lengths, even if this processor would choose another one.
fn check_on_processor(choice: Choice, step_len: usize) {
    if !needed_features(choice).iter().copied().all(is_detected_by_std) {
        return report_not_run(&format!("{choice:?}"));
    }
    // SAFETY: the processor has the features.
    check(step_len, |register, bytes| unsafe { choice.update(register, bytes) });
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
