//! Compares the kernel with the table of the `crc` crate. `crc/emulate` runs these tests on other processors.

use crate::crc32c_append;
use crc::{CRC_32_ISCSI, Crc};
use std::vec::Vec;

static TABLE: Crc<u32> = Crc::<u32>::new(&CRC_32_ISCSI);

/// The standard library decides whether the kernel has to return a checksum.
fn if_supported(crc: u32) -> Option<u32> {
    #[cfg(target_arch = "x86_64")]
    let is_supported = std::arch::is_x86_feature_detected!("sse4.2");
    #[cfg(target_arch = "aarch64")]
    let is_supported = std::arch::is_aarch64_feature_detected!("crc");
    is_supported.then_some(crc)
}

fn noise(len: usize) -> Vec<u8> {
    let mut seed = 1u32;
    let next = |_| {
        seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        seed.to_be_bytes()[0]
    };
    (0..len).map(next).collect()
}

/// The stride is shorter than a step on x86-64, so every size of block occurs, both alone and after a full block.
#[test]
fn every_short_length_and_every_block_size() {
    let bytes = noise(46_000);
    let mut digest = TABLE.digest();
    for len in 0..bytes.len() {
        if len < 2400 || len % 67 == 0 {
            assert_eq!(crc32c_append(0, &bytes[..len]), if_supported(digest.clone().finalize()), "{len} bytes");
        }
        digest.update(&bytes[len..=len]);
    }
}

/// This varies both the initial register and the alignment.
#[test]
fn continues_the_tables_checksum_at_any_byte() {
    let bytes = noise(2000);
    let expected = if_supported(TABLE.checksum(&bytes));
    for at in 0..=bytes.len() {
        assert_eq!(crc32c_append(TABLE.checksum(&bytes[..at]), &bytes[at..]), expected, "split at {at}");
    }
}

/// On x86-64, the first block starts at a cache line if the input has 129 steps (22,704 bytes) or more. The input's address then
/// determines the head's length.
#[test]
fn long_input_at_every_alignment() {
    let bytes = noise(46_000);
    for start in 0..64 {
        for len in [22_703, 22_704, 45_260] {
            let expected = if_supported(TABLE.checksum(&bytes[..start + len]));
            assert_eq!(
                crc32c_append(TABLE.checksum(&bytes[..start]), &bytes[start..start + len]),
                expected,
                "{len} bytes at {start}"
            );
        }
    }
}

#[test]
fn a_megabyte() {
    for bytes in [noise(1 << 20), std::vec![0; 1 << 20], std::vec![0xff; 1 << 20]] {
        assert_eq!(crc32c_append(0, &bytes), if_supported(TABLE.checksum(&bytes)));
    }
}
