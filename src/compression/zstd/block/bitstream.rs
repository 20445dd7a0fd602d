//! Little-endian bitstreams. Reading past the end of a stream gives zeros, and `finish` reports it.

use super::error::BlockError::{self, Corrupted};
use crate::wire::SMALL;

/// The minimum number of bits that are loaded after [`BackwardBits::refill`].
pub(super) const REFILL_BITS: u32 = usize::BITS - 8;

/// A stream that is read from its last byte to its first, as FSE and Huffman streams are (sections 4.1 and 4.2.2).
///
/// Bits must be loaded before they are read. One load then serves several reads.
#[derive(Clone, Copy)]
pub(super) struct BackwardBits<'a> {
    bytes: &'a [u8],
    /// The position of `word` in `bytes`. It wraps around below zero.
    position: usize,
    word: usize,
    /// The number of unread bits in `word`, which are its lowest.
    loaded: u32,
}

impl<'a> BackwardBits<'a> {
    /// Skips the padding, which ends with the highest set bit of the last byte.
    #[inline(always)]
    pub(super) fn new(bytes: &'a [u8]) -> Result<Self, BlockError> {
        let last = *bytes.last().ok_or(Corrupted)?;
        let loaded = last.checked_ilog2().ok_or(Corrupted)?;
        Ok(BackwardBits { bytes, position: bytes.len() - 1, word: last.into(), loaded })
    }

    /// Loads as many whole bytes as fit.
    #[inline(always)]
    pub(super) fn refill(&mut self) {
        let free_bytes = (usize::BITS - 1 - self.loaded) / 8;
        self.position = self.position.wrapping_sub(free_bytes as usize);
        self.word = word_at(self.bytes, self.position);
        self.loaded |= REFILL_BITS; // same as adding `8 * free_bytes`
    }

    /// Makes sure that `count` bits are loaded, at most [`REFILL_BITS`].
    #[inline(always)]
    pub(super) fn load(&mut self, count: u32) {
        if self.loaded < count {
            self.refill();
        }
    }

    /// The next `count` bits.
    #[inline(always)]
    pub(super) fn peek(&self, count: u32) -> usize {
        self.word >> (self.loaded - count) & ((1 << count) - 1)
    }

    #[inline(always)]
    pub(super) fn skip(&mut self, count: u8) {
        self.loaded -= u32::from(count);
    }

    /// Reads `count` bits, which must be loaded. `count` is at most 31.
    #[inline(always)]
    pub(super) fn read(&mut self, count: u8) -> usize {
        self.skip(count);
        self.word >> self.loaded & mask(count)
    }

    /// Whether more bits were read than the stream has.
    pub(super) fn has_overflowed(&self) -> bool {
        self.unread() < 0
    }

    /// Checks that the stream was consumed exactly.
    #[inline(always)]
    pub(super) fn finish(self) -> Result<(), BlockError> {
        if self.unread() == 0 { Ok(()) } else { Err(Corrupted) }
    }

    #[inline(always)]
    fn unread(&self) -> isize {
        self.position as isize * 8 + self.loaded as isize
    }
}

/// A stream that is read from its first byte, as the description of an FSE table is (section 4.1.1).
pub(super) struct ForwardBits<'a> {
    bytes: &'a [u8],
    /// The number of bits read so far.
    position: usize,
}

impl<'a> ForwardBits<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        ForwardBits { bytes, position: 0 }
    }

    /// Reads up to 16 bits.
    pub(super) fn read(&mut self, count: u8) -> usize {
        let word = word_at(self.bytes, self.position / 8) >> (self.position % 8);
        self.position += usize::from(count);
        word & mask(count)
    }

    /// Returns the whole bytes that follow the bits read so far.
    pub(super) fn finish(self) -> Result<&'a [u8], BlockError> {
        self.bytes.get(self.position.div_ceil(8)..).ok_or(Corrupted)
    }
}

/// A number whose lowest `count` bits are set, for up to 31 bits. On x86-64, a lookup is faster than a variable shift.
#[inline(always)]
#[expect(clippy::indexing_slicing, reason = "the table has an entry for every byte")]
fn mask(count: u8) -> usize {
    static MASKS: [u32; 256] = {
        let mut masks = [0; 256];
        let mut count = 0;
        while count < 32 {
            masks[count] = (1 << count) - 1;
            count += 1;
        }
        masks
    };
    if SMALL { (1 << count) - 1 } else { MASKS[usize::from(count)] as usize }
}

/// The little-endian word at `position`, with zeros in place of the bytes outside of `bytes`.
#[inline(always)]
fn word_at(bytes: &[u8], position: usize) -> usize {
    match bytes.get(position..position.wrapping_add(size_of::<usize>())).and_then(<[u8]>::first_chunk) {
        Some(word) => usize::from_le_bytes(*word),
        None => partial_word_at(bytes, position),
    }
}

#[cold]
#[inline(never)]
fn partial_word_at(bytes: &[u8], position: usize) -> usize {
    let byte = |index: usize| bytes.get(position.wrapping_add(index)).copied().unwrap_or(0);
    (0..size_of::<usize>()).rfold(0, |word, index| word << 8 | usize::from(byte(index)))
}
