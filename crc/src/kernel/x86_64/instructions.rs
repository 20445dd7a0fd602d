//! The instructions of x86-64 that the kernels use.
//!
//! Only a function that enables a set of instructions can create the `Processor` that proves their presence.

use crate::kernel::blocks::VectorInstructions;
use crate::kernel::lanes::CrcInstructions;
use core::arch::x86_64::{
    __m128i, __m256i, __m512i, _mm_clmulepi64_si128, _mm_crc32_u8, _mm_crc32_u16, _mm_crc32_u32, _mm_crc32_u64,
    _mm_cvtsi32_si128, _mm_cvtsi64_si128, _mm_cvtsi128_si64, _mm_extract_epi64, _mm_xor_si128,
    _mm256_clmulepi64_epi128, _mm256_extracti128_si256, _mm256_xor_si256, _mm256_zextsi128_si256,
    _mm512_clmulepi64_epi128, _mm512_extracti64x4_epi64, _mm512_ternarylogic_epi64, _mm512_xor_si512,
    _mm512_zextsi128_si512,
};
use core::mem::transmute;

/// The multiplications of the low words, and of the high words, of two parts.
const LOW: i32 = 0x00;
const HIGH: i32 = 0x11;
/// The truth table of `a ^ b ^ c`.
const XOR_OF_THREE: i32 = 0x96;

/// Proves that the processor has the CRC instructions, and multiplies vectors of up to `WIDTH` bytes.
#[derive(Clone, Copy)]
pub(super) struct Processor<const WIDTH: usize>(());

#[inline]
#[target_feature(enable = "sse4.2")]
pub(super) fn sse42() -> Processor<0> {
    Processor(())
}

#[inline]
#[target_feature(enable = "sse4.2,pclmulqdq")]
pub(super) fn pclmulqdq() -> Processor<16> {
    Processor(())
}

#[inline]
#[target_feature(enable = "avx2,vpclmulqdq")]
pub(super) fn avx2() -> Processor<32> {
    Processor(())
}

#[inline]
#[target_feature(enable = "avx512f,vpclmulqdq")]
pub(super) fn avx512() -> Processor<64> {
    Processor(())
}

impl<const WIDTH: usize> CrcInstructions for Processor<WIDTH> {
    #[inline(always)]
    fn feed_word(self, register: u64, word: u64) -> u64 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { _mm_crc32_u64(register, word) }
    }

    #[inline(always)]
    fn feed_u32(self, register: u32, value: u32) -> u32 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { _mm_crc32_u32(register, value) }
    }

    #[inline(always)]
    fn feed_u16(self, register: u32, value: u16) -> u32 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { _mm_crc32_u16(register, value) }
    }

    #[inline(always)]
    fn feed_u8(self, register: u32, value: u8) -> u32 {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { _mm_crc32_u8(register, value) }
    }
}

impl VectorInstructions<16> for Processor<16> {
    type Vector = __m128i;

    #[inline(always)]
    fn load(self, bytes: &[u8; 16]) -> __m128i {
        // SAFETY: any bytes are a valid vector.
        unsafe { transmute(*bytes) }
    }

    #[inline(always)]
    fn add_register(self, vector: __m128i, register: u32) -> __m128i {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe { _mm_xor_si128(vector, _mm_cvtsi32_si128(register as i32)) }
    }

    #[inline(always)]
    fn fold(self, sum: __m128i, factors: __m128i, next: __m128i) -> __m128i {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe {
            let low = _mm_clmulepi64_si128::<LOW>(sum, factors);
            let high = _mm_clmulepi64_si128::<HIGH>(sum, factors);
            _mm_xor_si128(_mm_xor_si128(low, next), high)
        }
    }

    #[inline(always)]
    fn add_parts(self, vector: __m128i) -> [u64; 2] {
        // SAFETY: `self` proves that the processor has the instruction.
        unsafe { [_mm_extract_epi64::<0>(vector) as u64, _mm_extract_epi64::<1>(vector) as u64] }
    }

    #[inline(always)]
    fn multiply(self, register: u64, factor: u32) -> u64 {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe {
            let register = _mm_cvtsi64_si128(register as i64);
            let factor = _mm_cvtsi64_si128(factor.into());
            _mm_cvtsi128_si64(_mm_clmulepi64_si128::<LOW>(register, factor)) as u64
        }
    }
}

impl VectorInstructions<32> for Processor<32> {
    type Vector = __m256i;

    #[inline(always)]
    fn load(self, bytes: &[u8; 32]) -> __m256i {
        // SAFETY: any bytes are a valid vector.
        unsafe { transmute(*bytes) }
    }

    #[inline(always)]
    fn add_register(self, vector: __m256i, register: u32) -> __m256i {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe { _mm256_xor_si256(vector, _mm256_zextsi128_si256(_mm_cvtsi32_si128(register as i32))) }
    }

    #[inline(always)]
    fn fold(self, sum: __m256i, factors: __m256i, next: __m256i) -> __m256i {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe {
            let low = _mm256_clmulepi64_epi128::<LOW>(sum, factors);
            let high = _mm256_clmulepi64_epi128::<HIGH>(sum, factors);
            _mm256_xor_si256(_mm256_xor_si256(low, next), high)
        }
    }

    #[inline(always)]
    fn add_parts(self, vector: __m256i) -> [u64; 2] {
        // SAFETY: `self` proves that the processor has the instructions.
        let sum =
            unsafe { _mm_xor_si128(_mm256_extracti128_si256::<0>(vector), _mm256_extracti128_si256::<1>(vector)) };
        Processor::<16>(()).add_parts(sum)
    }

    #[inline(always)]
    fn multiply(self, register: u64, factor: u32) -> u64 {
        Processor::<16>(()).multiply(register, factor)
    }
}

impl VectorInstructions<64> for Processor<64> {
    type Vector = __m512i;

    #[inline(always)]
    fn load(self, bytes: &[u8; 64]) -> __m512i {
        // SAFETY: any bytes are a valid vector.
        unsafe { transmute(*bytes) }
    }

    #[inline(always)]
    fn add_register(self, vector: __m512i, register: u32) -> __m512i {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe { _mm512_xor_si512(vector, _mm512_zextsi128_si512(_mm_cvtsi32_si128(register as i32))) }
    }

    #[inline(always)]
    fn fold(self, sum: __m512i, factors: __m512i, next: __m512i) -> __m512i {
        // SAFETY: `self` proves that the processor has the instructions.
        unsafe {
            let low = _mm512_clmulepi64_epi128::<LOW>(sum, factors);
            let high = _mm512_clmulepi64_epi128::<HIGH>(sum, factors);
            _mm512_ternarylogic_epi64::<XOR_OF_THREE>(low, high, next)
        }
    }

    #[inline(always)]
    fn add_parts(self, vector: __m512i) -> [u64; 2] {
        // SAFETY: `self` proves that the processor has the instructions.
        let sum =
            unsafe { _mm256_xor_si256(_mm512_extracti64x4_epi64::<0>(vector), _mm512_extracti64x4_epi64::<1>(vector)) };
        Processor::<32>(()).add_parts(sum)
    }

    #[inline(always)]
    fn multiply(self, register: u64, factor: u32) -> u64 {
        Processor::<16>(()).multiply(register, factor)
    }
}
