//! The three symbol types of a sequence: their codes (section 3.1.1.3.2.1.1) and default distributions (section 3.1.1.3.2.2).

use super::bitstream::{BackwardBits, REFILL_BITS};
use super::fse::Distribution;

pub(super) struct SymbolType {
    pub(super) max_code: u8,
    pub(super) max_accuracy_log: u32,
    pub(super) default_distribution: Distribution<'static>,
}

pub(super) const LITERALS_LENGTH: SymbolType = SymbolType {
    max_code: 35,
    max_accuracy_log: 9,
    default_distribution: Distribution {
        accuracy_log: 6,
        probabilities: &[
            4, 3, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 1, 1, 1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 2, 1, 1, 1, 1, 1, -1, -1, -1,
            -1,
        ],
    },
};

pub(super) const MATCH_LENGTH: SymbolType = SymbolType {
    max_code: 52,
    max_accuracy_log: 9,
    default_distribution: Distribution {
        accuracy_log: 6,
        probabilities: &[
            1, 4, 3, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1,
            1, 1, 1, 1, 1, 1, 1, 1, 1, 1, -1, -1, -1, -1, -1, -1, -1,
        ],
    },
};

pub(super) const OFFSET: SymbolType = SymbolType {
    max_code: 31,
    max_accuracy_log: 8,
    default_distribution: Distribution {
        accuracy_log: 5,
        probabilities: &[1, 1, 1, 1, 1, 1, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, -1, -1, -1, -1, -1],
    },
};

/// Reads the `Literals_Length` of a code.
#[inline(always)]
pub(super) fn read_literals_length(code: u8, bits: &mut BackwardBits<'_>) -> usize {
    const CODES: LengthCodes<20> =
        LengthCodes::new(16, [1, 1, 1, 1, 2, 2, 3, 3, 4, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]);
    CODES.read(code, bits)
}

/// Reads the `Match_Length` of a code.
#[inline(always)]
pub(super) fn read_match_length(code: u8, bits: &mut BackwardBits<'_>) -> usize {
    const MIN_MATCH_LENGTH: usize = 3;
    const CODES: LengthCodes<21> =
        LengthCodes::new(32, [1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]);
    MIN_MATCH_LENGTH + CODES.read(code, bits)
}

/// Reads the `Offset_Value` of a code.
#[inline(always)]
pub(super) fn read_offset_value(code: u8, bits: &mut BackwardBits<'_>) -> usize {
    bits.refill();
    // A 32-bit processor loads the longest offsets in two parts.
    if usize::BITS < 64 && u32::from(code) > REFILL_BITS {
        let high = bits.read(code - 16) << 16;
        bits.refill();
        return (1 << code) + high + bits.read(16);
    }
    (1 << code) + bits.read(code)
}

/// The length codes from `first_code` on, which add bits from the stream to a baseline. A smaller code is the length itself.
struct LengthCodes<const N: usize> {
    first_code: u8,
    baselines: [u32; N],
    numbers_of_bits: [u8; N],
}

impl<const N: usize> LengthCodes<N> {
    /// The lengths of each code begin where those of the previous code end.
    #[expect(clippy::indexing_slicing, reason = "it runs at compile time")]
    const fn new(first_code: u8, numbers_of_bits: [u8; N]) -> Self {
        let mut baselines = [first_code as u32; N];
        let mut index = 1;
        while index < N {
            baselines[index] = baselines[index - 1] + (1 << numbers_of_bits[index - 1]);
            index += 1;
        }
        LengthCodes { first_code, baselines, numbers_of_bits }
    }

    #[inline(always)]
    fn read(&self, code: u8, bits: &mut BackwardBits<'_>) -> usize {
        let index = usize::from(code).wrapping_sub(self.first_code.into());
        let (Some(&baseline), Some(&number_of_bits)) = (self.baselines.get(index), self.numbers_of_bits.get(index))
        else {
            return code.into();
        };
        bits.load(number_of_bits.into());
        baseline as usize + bits.read(number_of_bits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A frame would need more than 32 MiB of content to reach the codes that 32-bit processors read in two parts.
    #[test]
    fn offset_values_of_every_code_and_alignment() {
        for code in 0..=OFFSET.max_code {
            for later_bits in 0..8 {
                // The highest bit of the value doubles as the end of the padding.
                let value = 0xd2b4_96e7_u64 >> (31 - code);
                let stream = (value << later_bits).to_le_bytes();
                let mut bits = BackwardBits::new(&stream[..=usize::from(code + later_bits) / 8]).unwrap();
                assert_eq!(read_offset_value(code, &mut bits) as u64, value);
                bits.refill();
                bits.skip(later_bits);
                assert_eq!(bits.finish(), Ok(()));
            }
        }
    }
}
