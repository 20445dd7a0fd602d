//! Compares the kernels with the table of the `crc` crate. `crc/emulate` runs these tests on other processors.

use crate::crc32c_append;
use crc::{CRC_32_ISCSI, Crc};
use std::io::Write;
use std::vec::Vec;

static TABLE: Crc<u32> = Crc::<u32>::new(&CRC_32_ISCSI);

/// Beyond every length at which the choice of the kernel changes.
const MAX_SHORT_LEN: usize = 3000;

/// Noise, and the register after each of its prefixes.
pub(super) struct Reference {
    bytes: Vec<u8>,
    registers: Vec<u32>,
    /// The position of the first cache line.
    aligned: usize,
}

impl Reference {
    /// Has room for `len` bytes at any alignment.
    pub(super) fn new(len: usize) -> Self {
        let mut seed = 1u32;
        let next = |_| {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            seed.to_be_bytes()[0]
        };
        let bytes: Vec<u8> = (0..len + 128).map(next).collect();
        let mut digest = TABLE.digest();
        let mut registers = Vec::new();
        for byte in &bytes {
            registers.push(!digest.clone().finalize());
            digest.update(&[*byte]);
        }
        let aligned = bytes.as_ptr().align_offset(64);
        Reference { bytes, registers, aligned }
    }

    /// Checks `len` bytes that start this far into a cache line. The initial register varies with the alignment.
    pub(super) fn check(&self, update: impl Fn(u32, &[u8]) -> u32, alignment: usize, len: usize) {
        let start = self.aligned + alignment;
        let register = update(self.registers[start], &self.bytes[start..start + len]);
        assert_eq!(register, self.registers[start + len], "{len} bytes at alignment {alignment}");
    }
}

/// Writes past the capture of the test harness, so that a passing run shows it.
pub(super) fn report_not_run(what: &str) {
    let line = std::format!("not run, because this processor lacks the instructions: {what}\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
}

/// The standard library decides whether the crate has to return a checksum.
fn has_crc_instructions() -> bool {
    #[cfg(target_arch = "x86_64")]
    return std::arch::is_x86_feature_detected!("sse4.2");
    #[cfg(target_arch = "aarch64")]
    return std::arch::is_aarch64_feature_detected!("crc");
}

#[test]
fn every_short_length_at_every_alignment() {
    if !has_crc_instructions() {
        report_not_run("the choice of the kernel");
        return;
    }
    let reference = Reference::new(MAX_SHORT_LEN);
    for alignment in 0..64 {
        for len in 0..=MAX_SHORT_LEN {
            reference.check(|register, bytes| !crc32c_append(!register, bytes).unwrap(), alignment, len);
        }
    }
}

#[test]
fn returns_a_checksum_if_the_processor_has_the_instructions() {
    for bytes in [Reference::new(1 << 20).bytes, std::vec![0; 1 << 20], std::vec![0xff; 1 << 20], std::vec![1]] {
        assert_eq!(crc32c_append(0, &bytes), has_crc_instructions().then(|| TABLE.checksum(&bytes)));
    }
}
