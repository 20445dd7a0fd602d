//! Finds repeated bytes, for the compressors of lz4 and snappy.

#![expect(clippy::arithmetic_side_effects, reason = "positions and lengths stay inside a block of 64 KiB")]

use crate::error::clamp;
use crate::wire::SMALL;

/// The size of the table: 1 KB on small targets, 16 KB on others.
const BITS: u32 = if SMALL { 9 } else { 13 };
/// The minimum length of a match.
pub(super) const MIN_MATCH: usize = 4;
/// lz4 has two rules for the end of a block: the last match begins at least 12 bytes before it, and ends at least 5 bytes
/// before it. Keeping them costs snappy a few bytes for each block.
const LAST_START: usize = 12;
const LAST_END: usize = 5;

/// Bytes that occurred before.
pub(super) struct Match {
    /// The distance to the earlier occurrence, at least 1.
    pub(super) offset: u16,
    /// The number of bytes, at least [`MIN_MATCH`]. They may overlap with the earlier ones.
    pub(super) len: usize,
}

/// Splits a block of at most 64 KiB into matches and the literals between them.
///
/// Calls `write` for each literal and the match that follows it, and returns the last literal. A literal is the rest of the
/// block from its start, and its length: the bytes after it allow faster copies.
///
/// The search is greedy: it takes the first match that it finds. A table has the last position for each hash of four bytes.
/// The longer there is no match, the more bytes are skipped, so that incompressible bytes take little time.
#[inline]
pub(super) fn find_matches<'x>(block: &'x [u8], mut write: impl FnMut(&'x [u8], usize, Match)) -> (&'x [u8], usize) {
    // A match may begin where four of these bytes can be read.
    let starts = block.get(..block.len().saturating_sub(LAST_START - MIN_MATCH)).unwrap_or_default();
    let ends = block.get(..block.len().saturating_sub(LAST_END)).unwrap_or_default();
    let mut table = [0; 1 << BITS];
    // The table is full of position 0, so the search begins after it.
    let (mut at, mut done, mut misses) = (1, 0, 0);
    while let Some(bytes) = four(starts, at) {
        let before = replace(&mut table, bytes, at);
        if four(starts, before.into()) != Some(bytes) {
            misses += 1;
            at += 1 + misses / 32;
            continue;
        }
        let [low, high, ..] = (at - u32::from(before)).to_le_bytes();
        let offset = u16::from_le_bytes([low, high]);
        let start = at as usize;
        let len = MIN_MATCH + common(ends, usize::from(before) + MIN_MATCH, start + MIN_MATCH);
        write(block.get(done..).unwrap_or_default(), start - done, Match { offset, len });
        done = start + len;
        (at, misses) = (clamp(done), 0);
        // Repetitions often begin shortly before the end of a match.
        if let Some(bytes) = four(starts, at - 2) {
            replace(&mut table, bytes, at - 2);
        }
    }
    (block.get(done..).unwrap_or_default(), block.len() - done)
}

/// The four bytes at position `at`. With positions of 32 bits, the compiler sees on 64 bits that their sum does not overflow.
#[inline]
fn four(bytes: &[u8], at: u32) -> Option<u32> {
    let at = at as usize;
    bytes.get(at..at + 4)?.first_chunk().copied().map(u32::from_le_bytes)
}

/// Returns the last position of four bytes with the same hash, and replaces it with `at`.
#[inline]
fn replace(table: &mut [u16; 1 << BITS], bytes: u32, at: u32) -> u16 {
    // Multiplying by 2^32 divided by the golden ratio spreads the bytes over the highest bits.
    let hash = bytes.wrapping_mul(0x9e37_79b1) >> (u32::BITS - BITS);
    let [low, high, ..] = at.to_le_bytes();
    table.get_mut(hash as usize).map_or(0, |slot| core::mem::replace(slot, u16::from_le_bytes([low, high])))
}

/// The number of equal bytes from positions `a` and `b`.
#[inline]
fn common(bytes: &[u8], a: usize, b: usize) -> usize {
    let (mut a, mut b) = (bytes.get(a..).unwrap_or_default(), bytes.get(b..).unwrap_or_default());
    let mut len = 0;
    while let (Some((x, after_x)), Some((y, after_y))) = (a.split_first_chunk(), b.split_first_chunk()) {
        let difference = usize::from_le_bytes(*x) ^ usize::from_le_bytes(*y);
        if difference != 0 {
            return len + difference.trailing_zeros() as usize / 8;
        }
        (a, b, len) = (after_x, after_y, len + size_of::<usize>());
    }
    len + a.iter().zip(b).take_while(|(x, y)| x == y).count()
}
