//! Numbers at which a narrowing conversion or a wrong comparison shows.

/// Yields 0, the powers of two at which an integer type ends, their negatives, and the neighbors of each, in ascending order.
/// It skips numbers that do not fit into `T`.
pub fn numbers<T: TryFrom<i128>>() -> impl Iterator<Item = T> {
    let powers = [7, 8, 15, 16, 31, 32, 63].map(|bits| 1_i128 << bits).into_iter();
    let centers = powers.clone().rev().map(|power| -power).chain([0]).chain(powers);
    centers.flat_map(|center| center - 1..=center + 1).filter_map(|number| T::try_from(number).ok())
}

/// Lengths up to 65,537 on both sides of each point at which a varint grows or an integer type ends.
pub const LENGTHS: [usize; 19] =
    [0, 1, 63, 64, 126, 127, 128, 255, 256, 8191, 8192, 16_382, 16_383, 16_384, 32_767, 32_768, 65_535, 65_536, 65_537];
