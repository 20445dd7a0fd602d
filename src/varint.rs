//! Decodes standalone variable-length numbers, such as those in front of stored metadata records.
//!
//! Each byte holds seven bits of the number, lowest first. Its top bit is set if another byte follows. As in Kafka's
//! `ByteUtils`, encodings may be longer than necessary. Unlike there, bits that do not fit are an error. Signed numbers are
//! zigzag-encoded: 0, -1, 1, -2 are written as 0, 1, 2, 3.
//!
//! ```
//! use kafka_view::varint;
//!
//! assert_eq!(varint::unsigned(&[0x96, 0x01, 7])?, (150, 2));
//! assert_eq!(varint::signed(&[0x96, 0x01, 7])?, (75, 2));
//! assert_eq!(varint::signed_long(&[0x01])?, (-1, 1));
//! assert_eq!(varint::unsigned(&[0x96]).unwrap_err().missing, 1);
//! # Ok::<(), kafka_view::DecodeError>(())
//! ```

#![expect(clippy::arithmetic_side_effects, reason = "shifts and counts are below 70")]

use crate::error::{DecodeError, DecodeErrorKind as Kind};

/// Reads an unsigned 32-bit number of at most 5 bytes from the front of `bytes`, and returns it with its size.
///
/// # Errors
/// [`Incomplete`](Kind::Incomplete) if `bytes` ends inside the number; [`InvalidVarint`](Kind::InvalidVarint) if the number is
/// too long or has bits that do not fit.
pub fn unsigned(bytes: &[u8]) -> Result<(u32, usize), DecodeError> {
    uvarint(bytes).map_err(|kind| error(kind, bytes))
}

/// Reads a signed 32-bit number of at most 5 bytes.
///
/// # Errors
/// Same as [`unsigned`].
pub fn signed(bytes: &[u8]) -> Result<(i32, usize), DecodeError> {
    varint(bytes).map_err(|kind| error(kind, bytes))
}

/// Reads a signed 64-bit number of at most 10 bytes.
///
/// # Errors
/// Same as [`unsigned`].
pub fn signed_long(bytes: &[u8]) -> Result<(i64, usize), DecodeError> {
    varlong(bytes).map_err(|kind| error(kind, bytes))
}

fn error(kind: Kind, bytes: &[u8]) -> DecodeError {
    match kind {
        Kind::Incomplete => DecodeError::incomplete(bytes.len(), 1),
        kind => DecodeError::new(kind, 0),
    }
}

macro_rules! unsigned {
    ($(#[doc = $about:literal])* $name:ident $t:ty) => {
        $(#[doc = $about])*
        pub(crate) fn $name(bytes: &[u8]) -> Result<($t, usize), Kind> {
            let mut value = 0;
            // The number of rounds is a constant, so that the compiler can unroll them.
            for index in 0..<$t>::BITS.div_ceil(7) {
                let &byte = bytes.get(index as usize).ok_or(Kind::Incomplete)?;
                let shift = 7 * index;
                // The last possible byte has the remaining bits: 4 of 32, 1 of 64.
                if shift + 7 >= <$t>::BITS && byte >> (<$t>::BITS - shift) != 0 {
                    break;
                }
                value |= <$t>::from(byte & 0x7f) << shift;
                if byte < 0x80 {
                    return Ok((value, index as usize + 1));
                }
            }
            Err(Kind::InvalidVarint)
        }
    };
}

unsigned! {
    /// An unsigned 32-bit number from the front of `bytes`, and its size.
    uvarint u32
}

unsigned! {
    /// An unsigned 64-bit number from the front of `bytes`, and its size.
    uvarlong u64
}

/// A signed 32-bit number from the front of `bytes`, and its size.
#[inline(always)] // saves a frame at the deepest point of the stack
pub(crate) fn varint(bytes: &[u8]) -> Result<(i32, usize), Kind> {
    uvarint(bytes).map(|(value, used)| (unzigzag(value), used))
}

/// A signed 64-bit number from the front of `bytes`, and its size.
pub(crate) fn varlong(bytes: &[u8]) -> Result<(i64, usize), Kind> {
    uvarlong(bytes).map(|(value, used)| (unzigzag_long(value), used))
}

/// Declares a function that speeds up loops over records, where nearly every number is short. It is inlined, and has a single
/// exit for all other cases.
macro_rules! short {
    ($(#[doc = $about:literal])* $name:ident $t:ty, $max_size:literal) => {
        $(#[doc = $about])*
        #[inline(always)]
        pub(crate) fn $name(bytes: &[u8], mut at: usize) -> Option<($t, usize)> {
            let mut value = <$t>::from(*bytes.get(at)?);
            let mut shift = 7;
            at += 1;
            while value >> shift != 0 {
                if shift == 7 * $max_size {
                    return None;
                }
                // Subtracting 1 clears the continuation bit of the previous byte.
                value = value.wrapping_add(<$t>::from(*bytes.get(at)?).wrapping_sub(1) << shift);
                shift += 7;
                at += 1;
            }
            Some((value, at))
        }
    };
}

short! {
    /// The number at position `at`, and the position after it, if it has at most three bytes.
    short_uvarint u32, 3
}

short! {
    /// Same as [`short_uvarint`], for up to seven bytes. That covers timestamp deltas of 8,000 years.
    short_uvarlong u64, 7
}

/// Decodes a zigzag-encoded number.
pub(crate) const fn unzigzag(value: u32) -> i32 {
    (value >> 1) as i32 ^ ((value & 1) as i32).wrapping_neg()
}

/// Decodes a zigzag-encoded 64-bit number.
pub(crate) const fn unzigzag_long(value: u64) -> i64 {
    (value >> 1) as i64 ^ ((value & 1) as i64).wrapping_neg()
}

/// Zigzag-encodes a 32-bit number.
pub(crate) const fn zigzag(value: i32) -> u32 {
    (value << 1 ^ value >> 31) as u32
}

/// Zigzag-encodes a 64-bit number.
pub(crate) const fn zigzag_long(value: i64) -> u64 {
    (value << 1 ^ value >> 63) as u64
}

/// The size of a signed 32-bit number in its shortest form.
#[inline]
pub(crate) const fn varint_size(value: i32) -> usize {
    size_of_bits(u32::BITS - zigzag(value).leading_zeros())
}

/// The size of a signed 64-bit number in its shortest form.
#[inline]
pub(crate) const fn varlong_size(value: i64) -> usize {
    size_of_bits(u64::BITS - zigzag_long(value).leading_zeros())
}

/// Equals `bits.div_ceil(7).max(1)` up to 64 bits, without a division.
#[inline]
const fn size_of_bits(bits: u32) -> usize {
    (bits * 9 / 64 + 1) as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::boundaries::numbers;
    use test_support::varints::{unsigned_varint, varint as signed_varint};

    #[test]
    fn unsigned_32_bits() {
        assert_eq!(uvarint(&[0x96, 1, 9]), Ok((150, 2)));
        assert_eq!(uvarint(&[0x80, 0x80, 0x80, 0x80, 0]), Ok((0, 5)));
        assert_eq!(uvarint(&[0xff, 0xff, 0xff, 0xff, 0x0f]), Ok((u32::MAX, 5)));
        assert_eq!(uvarint(&[0xff, 0xff, 0xff, 0xff, 0x10]), Err(Kind::InvalidVarint));
        assert_eq!(uvarint(&[0x80, 0x80, 0x80, 0x80, 0x80, 0]), Err(Kind::InvalidVarint));
        assert_eq!(uvarint(&[0xff]), Err(Kind::Incomplete));
        assert_eq!(uvarint(&[]), Err(Kind::Incomplete));
    }

    #[test]
    fn zigzag() {
        for (bytes, value) in
            [(&[0][..], 0), (&[1], -1), (&[2], 1), (&[0x96, 1], 75), (&[0xff, 0xff, 0xff, 0xff, 0x0f], i32::MIN)]
        {
            assert_eq!(varint(bytes), Ok((value, bytes.len())));
            assert_eq!(varlong(bytes), Ok((i64::from(value), bytes.len())));
        }
        let mut longest = [0xff; 10];
        longest[9] = 1;
        assert_eq!(varlong(&longest), Ok((i64::MIN, 10)));
        longest[9] = 2;
        assert_eq!(varlong(&longest), Err(Kind::InvalidVarint));
        assert_eq!(varlong(&[0x80; 10]), Err(Kind::InvalidVarint));
        assert_eq!(varlong(&[0x80; 9]), Err(Kind::Incomplete));
    }

    #[test]
    fn a_cut_number_lacks_one_byte_at_its_end() {
        let incomplete =
            |len: usize| DecodeError { kind: Kind::Incomplete, offset: len.try_into().unwrap(), missing: 1 };
        let too_long = DecodeError { kind: Kind::InvalidVarint, offset: 0, missing: 0 };
        for len in 0..=10 {
            let bytes = &[0x80; 10][..len];
            let expected = |max_size| if len < max_size { incomplete(len) } else { too_long };
            assert_eq!(unsigned(bytes), Err(expected(5)));
            assert_eq!(signed(bytes), Err(expected(5)));
            assert_eq!(signed_long(bytes), Err(expected(10)));
        }
    }

    #[test]
    fn a_number_is_read_if_it_fits_its_type() {
        for value in numbers::<u64>() {
            let bytes = unsigned_varint(value);
            assert_eq!(unsigned(&bytes).ok(), u32::try_from(value).ok().zip(Some(bytes.len())));
        }
        for value in numbers::<i64>() {
            let bytes = signed_varint(value);
            assert_eq!(signed(&bytes).ok(), i32::try_from(value).ok().zip(Some(bytes.len())));
            assert_eq!(signed_long(&bytes), Ok((value, bytes.len())));
        }
    }

    #[test]
    fn sizes() {
        for value in (0..63).flat_map(|bit| [(1i64 << bit) - 1, 1 << bit]).flat_map(|value| [value, !value]) {
            let size = (1..10).find(|size| zigzag_long(value) >> (7 * size) == 0).unwrap_or(10);
            assert_eq!(varlong_size(value), size, "{value}");
            if let Ok(value) = i32::try_from(value) {
                assert_eq!((varint_size(value), unzigzag(super::zigzag(value))), (size, value));
            }
        }
    }

    #[test]
    fn short_64_bit_numbers() {
        for size in 1..=10 {
            for (filler, last) in [(0x80, 0), (0x80, 1), (0xd5, 0x2a), (0xff, 0x7f), (0xff, 0x80)] {
                let bytes = &mut [filler; 10][..size];
                bytes[size - 1] = last;
                assert_eq!(short_uvarlong(bytes, 0), uvarlong(bytes).ok().filter(|_| size <= 7), "{bytes:x?}");
            }
        }
    }

    #[test]
    fn short_numbers() {
        for bits in (0..1u32 << 24).step_by(13) {
            let [_, bytes @ ..] = bits.to_be_bytes();
            for bytes in [&bytes[..], &bytes[..1], &bytes[..2]] {
                assert_eq!(short_uvarint(bytes, 0), uvarint(bytes).ok());
                let long = uvarlong(bytes).map(|(value, used)| (u32::try_from(value).unwrap(), used));
                assert_eq!(uvarint(bytes), long);
            }
        }
    }
}
