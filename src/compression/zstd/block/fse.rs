//! Decoding tables for Finite State Entropy (section 4.1).

#![expect(clippy::cast_possible_truncation, reason = "a table has at most 512 states and 53 symbols")]

use super::bitstream::{BackwardBits, ForwardBits};
use super::error::BlockError::{self, Corrupted};

/// More symbols than any alphabet has.
const MAX_SYMBOLS: usize = 64;
/// The probability of a symbol that is rarer than one state in the table. The symbol still gets one state.
const LESS_THAN_ONE: i16 = -1;

/// The probability of each symbol, as its number of states in a table of `1 << accuracy_log`.
pub(super) struct Distribution<'a> {
    pub(super) accuracy_log: u8,
    pub(super) probabilities: &'a [i16],
}

/// A row of a decoding table. The next state is `baseline` plus the next `number_of_bits` bits of the stream.
#[derive(Clone, Copy)]
pub(super) struct State {
    baseline: u16,
    number_of_bits: u8,
    pub(super) symbol: u8,
}

/// A decoding table. `States` is an array for decoding, and a slice for building, so that all sizes share that code.
pub(super) struct FseTable<States: ?Sized> {
    /// `None` if no table has been built.
    accuracy_log: Option<u8>,
    states: States,
}

impl<const N: usize> FseTable<[State; N]> {
    pub(super) const EMPTY: Self =
        FseTable { accuracy_log: None, states: [State { baseline: 0, number_of_bits: 0, symbol: 0 }; N] };

    pub(super) fn clear(&mut self) {
        self.accuracy_log = None;
    }

    /// Loads and reads the initial state. Fails if no table has been built.
    #[inline(always)]
    pub(super) fn initial_state(&self, bits: &mut BackwardBits<'_>) -> Result<&State, BlockError> {
        let accuracy_log = self.accuracy_log.ok_or(Corrupted)?;
        bits.refill();
        Ok(self.state(bits.read(accuracy_log)))
    }

    /// Reads the state that follows `state`. Its bits must be loaded.
    #[inline(always)]
    pub(super) fn next_state(&self, state: &State, bits: &mut BackwardBits<'_>) -> &State {
        self.state(usize::from(state.baseline) + bits.read(state.number_of_bits))
    }

    #[inline(always)]
    #[expect(clippy::indexing_slicing, reason = "the remainder proves to the compiler that the index is in bounds")]
    fn state(&self, index: usize) -> &State {
        &self.states[index % N]
    }
}

impl FseTable<[State]> {
    /// Reads the description of a table (section 4.1.1), and builds the table.
    pub(super) fn read(&mut self, input: &mut &[u8], max_symbol: u8) -> Result<(), BlockError> {
        let mut bits = ForwardBits::new(input);
        let accuracy_log = bits.read(4) as u8 + 5;
        let mut remaining: usize = 1 << accuracy_log;
        if remaining > self.states.len() {
            return Err(Corrupted);
        }
        let mut probabilities = [0; MAX_SYMBOLS];
        let mut symbol_count = 0;
        while remaining > 0 {
            let probability = read_value(&mut bits, remaining + 1) as i16 - 1;
            *probabilities.get_mut(symbol_count).ok_or(Corrupted)? = probability;
            remaining -= usize::from(probability.unsigned_abs());
            symbol_count += 1;
            if probability == 0 {
                symbol_count += read_repeat_flags(&mut bits);
            }
        }
        if symbol_count > usize::from(max_symbol) + 1 {
            return Err(Corrupted);
        }
        *input = bits.finish()?;
        self.build(&Distribution { accuracy_log, probabilities: probabilities.get(..symbol_count).ok_or(Corrupted)? })
    }

    /// Builds a table that repeats one symbol, and reads no bits.
    pub(super) fn build_rle(&mut self, symbol: u8) -> Result<(), BlockError> {
        *self.states.first_mut().ok_or(Corrupted)? = State { baseline: 0, number_of_bits: 0, symbol };
        self.accuracy_log = Some(0);
        Ok(())
    }

    /// Builds the table of a distribution, whose probabilities must add up to its number of states (section 4.1.1).
    pub(super) fn build(&mut self, distribution: &Distribution<'_>) -> Result<(), BlockError> {
        let Distribution { accuracy_log, probabilities } = *distribution;
        let table_size: u16 = 1 << accuracy_log;
        let states = self.states.get_mut(..usize::from(table_size)).ok_or(Corrupted)?;
        spread_symbols(probabilities, states)?;

        // A symbol with probability P ranks its states from P to 2P - 1. `number_of_bits` is the shift that brings a rank into
        // `table_size..2 * table_size`, and `baseline` is the result minus `table_size`.
        let mut next_ranks = [0; MAX_SYMBOLS];
        for (rank, probability) in next_ranks.iter_mut().zip(probabilities) {
            *rank = probability.unsigned_abs();
        }
        for state in states {
            let rank = next_ranks.get_mut(usize::from(state.symbol)).ok_or(Corrupted)?;
            state.number_of_bits = accuracy_log - u32::from(*rank).checked_ilog2().ok_or(Corrupted)? as u8;
            state.baseline = (*rank << state.number_of_bits) - table_size;
            *rank += 1;
        }
        self.accuracy_log = Some(accuracy_log);
        Ok(())
    }
}

/// Reads a value from 0 to `max`. The smallest values take one bit less than the others.
fn read_value(bits: &mut ForwardBits<'_>, max: usize) -> usize {
    let short_width = max.checked_ilog2().unwrap_or(0) as u8;
    let short_value_count = (2 << short_width) - 1 - max;
    let low = bits.read(short_width);
    if low < short_value_count {
        return low;
    }
    low + bits.read(1) * ((1 << short_width) - short_value_count)
}

/// Reads how many more probabilities of zero follow the first.
fn read_repeat_flags(bits: &mut ForwardBits<'_>) -> usize {
    let mut count = 0;
    loop {
        let flag = bits.read(2);
        count += flag;
        if flag < 3 {
            return count;
        }
    }
}

/// Assigns a symbol to each state. The rarest symbols get the last states, and the others are scattered over the rest.
fn spread_symbols(probabilities: &[i16], mut states: &mut [State]) -> Result<(), BlockError> {
    let table_size = states.len();
    for (symbol, &probability) in probabilities.iter().enumerate() {
        if probability == LESS_THAN_ONE {
            let (last, rest) = states.split_last_mut().ok_or(Corrupted)?;
            last.symbol = symbol as u8;
            states = rest;
        }
    }
    // The step is odd, so it visits every position once.
    let step = (table_size >> 1) + (table_size >> 3) + 3;
    let mut position = 0;
    for (symbol, &probability) in probabilities.iter().enumerate() {
        let mut missing = probability;
        while missing > 0 {
            if let Some(state) = states.get_mut(position) {
                state.symbol = symbol as u8;
                missing -= 1;
            }
            position = (position + step) & (table_size - 1);
        }
    }
    Ok(())
}
