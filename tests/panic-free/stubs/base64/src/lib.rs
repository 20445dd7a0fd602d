//! The part of `base64` that SCRAM uses. It may return anything.
#![no_std]

use core::hint::black_box;

pub struct Error;

pub trait Engine {
    fn encode_slice(&self, input: &[u8], output: &mut [u8]) -> Result<usize, Error> {
        black_box((input, output));
        black_box(Err(Error))
    }

    fn decode_slice(&self, input: &[u8], output: &mut [u8]) -> Result<usize, Error> {
        self.encode_slice(input, output)
    }
}

pub mod engine {
    pub mod general_purpose {
        pub struct GeneralPurpose;

        pub const STANDARD: GeneralPurpose = GeneralPurpose;

        impl crate::Engine for GeneralPurpose {}
    }
}
