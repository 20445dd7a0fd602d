//! The items of `twox-hash` that the library uses.
#![no_std]

use core::hash::Hasher;
use core::hint::black_box;

#[derive(Clone)]
pub struct XxHash32(u32);

impl XxHash32 {
    pub fn oneshot(seed: u32, bytes: &[u8]) -> u32 {
        black_box(bytes);
        black_box(seed)
    }

    pub fn with_seed(seed: u32) -> Self {
        XxHash32(seed)
    }

    pub fn finish_32(&self) -> u32 {
        black_box(self.0)
    }
}

impl Hasher for XxHash32 {
    fn write(&mut self, bytes: &[u8]) {
        black_box(bytes);
        self.0 = black_box(0);
    }

    fn finish(&self) -> u64 {
        self.finish_32().into()
    }
}

#[derive(Default)]
pub struct XxHash64(u64);

impl Hasher for XxHash64 {
    fn write(&mut self, bytes: &[u8]) {
        black_box(bytes);
        self.0 = black_box(0);
    }

    fn finish(&self) -> u64 {
        black_box(self.0)
    }
}
