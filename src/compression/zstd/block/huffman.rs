//! Huffman coding of literals (section 4.2).

#![expect(clippy::cast_possible_truncation, reason = "there are 256 literals, and a weight has four bits")]

use super::bitstream::{BackwardBits, REFILL_BITS};
use super::error::BlockError::{self, Corrupted};
use super::fields;
use super::fse::FseTable;
use crate::wire::SMALL;

/// The length of the longest code that the format allows, which is also the largest weight.
const MAX_CODE_BITS: u32 = 11;
const TABLE_SIZE: usize = 1 << MAX_CODE_BITS;
const LITERALS_PER_REFILL: usize = (REFILL_BITS / MAX_CODE_BITS) as usize;
/// The largest accuracy log of the FSE table that compresses the weights.
const MAX_WEIGHTS_ACCURACY_LOG: u32 = 6;

/// A Huffman tree, as a table with an entry for each value of the next `max_number_of_bits` bits.
pub(super) struct HuffmanTable {
    entries: [Entry; TABLE_SIZE],
    /// The length of the longest code, or 0 if there is no tree.
    max_number_of_bits: u32,
}

#[derive(Clone, Copy)]
#[repr(align(2))] // one load reads both fields
struct Entry {
    literal: u8,
    number_of_bits: u8,
}

/// A Huffman-coded stream, and the space for its literals.
pub(super) struct Stream<'a> {
    pub(super) bits: BackwardBits<'a>,
    pub(super) literals: &'a mut [u8],
}

impl HuffmanTable {
    pub(super) const EMPTY: Self =
        HuffmanTable { entries: [Entry { literal: 0, number_of_bits: 0 }; TABLE_SIZE], max_number_of_bits: 0 };

    pub(super) fn clear(&mut self) {
        self.max_number_of_bits = 0;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.max_number_of_bits == 0
    }

    /// Reads a `Huffman_Tree_Description` (section 4.2.1), and builds the table.
    #[inline(never)]
    pub(super) fn read(&mut self, input: &mut &[u8]) -> Result<(), BlockError> {
        let mut weights = [0; 256];
        let stated_count = match usize::from(fields::byte(input)?) {
            compressed_size @ ..128 => decompress_weights(fields::bytes(input, compressed_size)?, &mut weights)?,
            header => {
                let count = header - 127;
                unpack_weights(fields::bytes(input, count.div_ceil(2))?, &mut weights);
                count
            }
        };
        self.build(weights.get_mut(..stated_count + 1).ok_or(Corrupted)?)
    }

    /// Deduces the last weight, and converts the weights to prefix codes (section 4.2.1.3).
    fn build(&mut self, weights: &mut [u8]) -> Result<(), BlockError> {
        let (last_weight, stated_weights) = weights.split_last_mut().ok_or(Corrupted)?;
        let mut entries_by_weight = [0; MAX_CODE_BITS as usize + 1];
        for &weight in &*stated_weights {
            *entries_by_weight.get_mut(usize::from(weight)).ok_or(Corrupted)? += entry_count(weight);
        }

        // The last literal completes the table to the next power of two.
        let stated_entries: usize = entries_by_weight.iter().sum();
        let max_number_of_bits = stated_entries.checked_ilog2().ok_or(Corrupted)? + 1;
        let last_entries: usize = (1 << max_number_of_bits) - stated_entries;
        if max_number_of_bits > MAX_CODE_BITS || !last_entries.is_power_of_two() {
            return Err(Corrupted);
        }
        *last_weight = last_entries.trailing_zeros() as u8 + 1;
        *entries_by_weight.get_mut(usize::from(*last_weight)).ok_or(Corrupted)? += last_entries;
        // By definition, the longest codes have a weight of 1.
        if entries_by_weight[1] == 0 {
            return Err(Corrupted);
        }

        // Codes are sorted by weight, and then by literal.
        let mut position_by_weight = [0; MAX_CODE_BITS as usize + 1];
        let mut total = 0;
        for (position, count) in position_by_weight.iter_mut().zip(&entries_by_weight) {
            *position = total;
            total += count;
        }
        for (literal, &weight) in weights.iter().enumerate() {
            if weight > 0 {
                let entry = Entry { literal: literal as u8, number_of_bits: max_number_of_bits as u8 + 1 - weight };
                let position = position_by_weight.get_mut(usize::from(weight)).ok_or(Corrupted)?;
                let end = *position + entry_count(weight);
                self.entries.get_mut(*position..end).ok_or(Corrupted)?.fill(entry);
                *position = end;
            }
        }
        self.max_number_of_bits = max_number_of_bits;
        Ok(())
    }

    /// Decodes a stream (section 4.2.2).
    #[inline(never)]
    pub(super) fn decode_stream(&self, stream: Stream<'_>) -> Result<(), BlockError> {
        let Stream { mut bits, literals } = stream;
        for literal in literals {
            bits.load(MAX_CODE_BITS);
            *literal = self.decode_literal(&mut bits);
        }
        bits.finish()
    }

    /// Decodes four streams, of which the last has the fewest literals.
    #[inline(always)]
    pub(super) fn decode_four_streams(&self, streams: [Stream<'_>; 4]) -> Result<(), BlockError> {
        let [mut first, mut second, mut third, mut fourth] = streams;
        // Interleaving the streams lets a superscalar processor work on all of them at once.
        while !SMALL && fourth.literals.len() >= LITERALS_PER_REFILL {
            first = self.decode_one_refill(first)?;
            second = self.decode_one_refill(second)?;
            third = self.decode_one_refill(third)?;
            fourth = self.decode_one_refill(fourth)?;
        }
        self.decode_stream(first)?;
        self.decode_stream(second)?;
        self.decode_stream(third)?;
        self.decode_stream(fourth)
    }

    /// Decodes the next [`LITERALS_PER_REFILL`] literals, and returns the rest of the stream.
    #[inline(always)]
    fn decode_one_refill<'a>(&self, stream: Stream<'a>) -> Result<Stream<'a>, BlockError> {
        let Stream { mut bits, literals } = stream;
        let (next, rest) = literals.split_first_chunk_mut::<LITERALS_PER_REFILL>().ok_or(Corrupted)?;
        bits.refill();
        for literal in next {
            *literal = self.decode_literal(&mut bits);
        }
        Ok(Stream { bits, literals: rest })
    }

    #[inline(always)]
    #[expect(clippy::indexing_slicing, reason = "the remainder proves to the compiler that the index is in bounds")]
    fn decode_literal(&self, bits: &mut BackwardBits<'_>) -> u8 {
        let entry = self.entries[bits.peek(self.max_number_of_bits) % TABLE_SIZE];
        bits.skip(entry.number_of_bits);
        entry.literal
    }
}

/// The number of table entries of a literal with this weight.
fn entry_count(weight: u8) -> usize {
    1 << weight >> 1
}

/// Reads weights in their direct representation of four bits each (section 4.2.1.1).
fn unpack_weights(mut packed: &[u8], mut weights: &mut [u8]) {
    while let ([pair, more_pairs @ ..], [first, second, more_weights @ ..]) = (packed, weights) {
        *first = pair >> 4;
        *second = pair & 0xf;
        packed = more_pairs;
        weights = more_weights;
    }
}

/// Decodes FSE-compressed weights (section 4.2.1.2), and returns their number. Two states take turns on one stream.
fn decompress_weights(mut input: &[u8], weights: &mut [u8]) -> Result<usize, BlockError> {
    let mut table = FseTable::<[_; 1 << MAX_WEIGHTS_ACCURACY_LOG]>::EMPTY;
    FseTable::read(&mut table, &mut input, MAX_CODE_BITS as u8)?;
    let mut bits = BackwardBits::new(input)?;
    let mut state = table.initial_state(&mut bits)?;
    let mut other_state = table.initial_state(&mut bits)?;
    if bits.has_overflowed() {
        return Err(Corrupted);
    }
    for (index, weight) in weights.iter_mut().enumerate() {
        *weight = state.symbol;
        if bits.has_overflowed() {
            return Ok(index + 1);
        }
        bits.load(MAX_WEIGHTS_ACCURACY_LOG);
        let next_state = table.next_state(state, &mut bits);
        state = other_state;
        other_state = next_state;
    }
    Err(Corrupted)
}
