//! The fast path for skipping arrays of structs in flexible versions.
//!
//! A struct is *flat* if it has only fixed-size fields and arrays of fixed-size elements; strings and bytes count as such
//! arrays. It is *short* if each array has a one-byte length and is not null, and no tagged fields follow. The length of a string
//! or of bytes may also have two bytes. Most structs in large responses are flat and short. The fast path stops at any other
//! struct, and leaves it and all errors to the general reader.

use heapless::Vec;

/// The maximum number of arrays in a [`FlatLayout`], and in structs that are compared with their predecessor.
const MAX_ARRAYS: usize = 4;

/// The field sizes of a flat struct, computed at compile time.
#[derive(Clone, Copy)]
pub struct FlatLayout {
    /// The first version with this layout. All later ones have it, too.
    pub(crate) since: i16,
    /// For each array, the number of fixed-size bytes before it and the size of its elements.
    arrays: [(usize, usize); MAX_ARRAYS],
    len: usize,
    /// The number of fixed-size bytes after the last array.
    pub(super) rest: usize,
}

impl FlatLayout {
    /// A struct without fields.
    pub(crate) const EMPTY: Self = FlatLayout { since: 0, arrays: [(0, 0); MAX_ARRAYS], len: 0, rest: 0 };

    /// Appends a field of `width` bytes.
    pub(crate) const fn push_fixed(&mut self, width: usize) {
        self.rest = self.rest.saturating_add(width);
    }

    /// Whether there is no room for another array.
    pub(crate) const fn is_full(&self) -> bool {
        self.len == MAX_ARRAYS
    }

    /// Appends an array whose elements have `width` bytes.
    #[expect(clippy::indexing_slicing, clippy::arithmetic_side_effects, reason = "only runs at compile time")]
    pub(crate) const fn push_array(&mut self, width: usize) {
        self.arrays[self.len] = (self.rest, width);
        (self.len, self.rest) = (self.len + 1, 0);
    }

    #[inline]
    pub(super) fn arrays(&self) -> impl Iterator<Item = (usize, usize)> + Clone {
        self.arrays.get(..self.len).unwrap_or_default().iter().copied()
    }
}

/// Skips up to `count` short structs from position `start`. Returns the new position and the number of structs that are left.
///
/// `arrays` and `rest` are as in [`FlatLayout`]. If they are constants, the compiler unrolls the loops over the arrays.
#[cfg_attr(not(debug_assertions), inline(always))]
pub(super) fn after_short_structs(
    bytes: &[u8],
    start: usize,
    mut count: u32,
    arrays: impl Iterator<Item = (usize, usize)> + Clone,
    rest: usize,
) -> (usize, u32) {
    let Some(mut unread) = bytes.get(start..) else { return (start, count) };
    'structs: while count > 0 {
        // The position and the first byte of each array's length.
        let mut lengths = Vec::<(usize, u8), MAX_ARRAYS>::new();
        let mut has_all_lengths = true;
        // Nothing overflows: each number is small, and `at` was inside the bytes before it grew.
        let mut at = 0usize;
        for (before, width) in arrays.clone() {
            at = at.wrapping_add(before);
            // Arrays of wider numbers are rarely long, and the second byte would cost each of them time.
            let is_short = |first: &&u8| matches!((**first, width), (1..0x80, _) | (0x80.., 1));
            let Some(&first) = unread.get(at).filter(is_short) else { break 'structs };
            has_all_lengths &= lengths.push((at, first)).is_ok();
            let mut length = usize::from(first);
            if first >= 0x80 {
                at = at.wrapping_add(1);
                let Some(&second @ 1..0x80) = unread.get(at) else { break 'structs };
                length = (length & 0x7f) | usize::from(second) << 7;
                has_all_lengths = false;
            }
            at = at.wrapping_add(1).wrapping_add(length.wrapping_sub(1).wrapping_mul(width));
        }
        let tags_at = at.wrapping_add(rest);
        let Some([0, after @ ..]) = unread.get(tags_at..) else { break };
        (unread, count) = (after, count.wrapping_sub(1));
        // Consecutive structs often have the same lengths. Assuming so lets the processor run ahead of loading them.
        while count > 0 && has_all_lengths {
            let Some([0, after @ ..]) = unread.get(tags_at..) else { break };
            if !lengths.iter().all(|&(at, length)| unread.get(at) == Some(&length)) {
                break;
            }
            (unread, count) = (after, count.wrapping_sub(1));
        }
    }
    (bytes.len().wrapping_sub(unread.len()), count)
}

#[cfg(test)]
mod tests {
    extern crate std;

    use super::after_short_structs;
    use proptest::prelude::*;
    use std::vec;
    use std::vec::Vec;

    proptest! {
        /// Most structs have arrays as long as the one before. `odd` is the number of an array that is null or long, or 9 for a
        /// tagged field.
        #[test]
        fn skips_structs_with_short_arrays(
            arrays in prop::collection::vec((0usize..3, 1usize..5), 0..6),
            kinds in prop::collection::vec((prop::collection::vec(prop_oneof![9 => 1u8..4, 1 => 127u8..130], 6), 0usize..30), 1..4),
            order in prop::collection::vec(any::<prop::sample::Index>(), 0..12),
            cut in 0usize..4,
        ) {
            let (mut bytes, mut ends) = (Vec::new(), vec![0]);
            for (lengths, odd) in order.iter().map(|index| index.get(&kinds)) {
                for (number, (&(before, width), &length)) in arrays.iter().zip(lengths).enumerate() {
                    bytes.extend(vec![9; before]);
                    let length = if width == 1 { length } else { length.min(127) };
                    match length {
                        _ if number == *odd => bytes.extend([&[0][..], &[0x80; 3]][number % 2]),
                        0x80.. => bytes.extend([length, 1]),
                        _ => bytes.push(length),
                    }
                    bytes.extend(vec![9; usize::from(length - 1) * width]);
                }
                bytes.extend([9, 9, u8::from(*odd == 9)]);
                if *odd < arrays.len() || *odd == 9 {
                    break;
                }
                ends.push(bytes.len());
            }
            bytes.truncate(bytes.len().saturating_sub(cut));
            let skipped = ends.iter().rposition(|&end| end <= bytes.len()).unwrap();
            let result = after_short_structs(&bytes, 0, 12, arrays.iter().copied(), 2);
            prop_assert_eq!(result, (ends[skipped], 12 - skipped as u32));
        }
    }
}
