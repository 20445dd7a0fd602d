//! The `Sequences_Section` of a compressed block (section 3.1.1.3.2).

use super::bitstream::{BackwardBits, REFILL_BITS};
use super::error::BlockError::{self, Corrupted};
use super::execution::{Executor, Sequence};
use super::fields;
use super::fse::{FseTable, State};
use super::symbol_types::{
    LITERALS_LENGTH, MATCH_LENGTH, OFFSET, SymbolType, read_literals_length, read_match_length, read_offset_value,
};

/// The most bits that updating all three states reads.
const UPDATE_BITS: u32 = LITERALS_LENGTH.max_accuracy_log + MATCH_LENGTH.max_accuracy_log + OFFSET.max_accuracy_log;

/// Decodes sequences, and keeps the tables and offsets that the next block may repeat.
pub(super) struct SequenceDecoder {
    literals_lengths: FseTable<[State; 1 << LITERALS_LENGTH.max_accuracy_log]>,
    offsets: FseTable<[State; 1 << OFFSET.max_accuracy_log]>,
    match_lengths: FseTable<[State; 1 << MATCH_LENGTH.max_accuracy_log]>,
    repeat_offsets: RepeatOffsets,
}

impl SequenceDecoder {
    pub(super) const EMPTY: Self = SequenceDecoder {
        literals_lengths: FseTable::EMPTY,
        offsets: FseTable::EMPTY,
        match_lengths: FseTable::EMPTY,
        repeat_offsets: RepeatOffsets([0; 3]),
    };

    pub(super) fn start_frame(&mut self) {
        self.literals_lengths.clear();
        self.offsets.clear();
        self.match_lengths.clear();
        self.repeat_offsets = RepeatOffsets::INITIAL;
    }

    /// Decodes and executes the section that fills `input`. Returns the position at which the block's output ends.
    pub(super) fn decode(&mut self, mut input: &[u8], executor: Executor<'_>) -> Result<usize, BlockError> {
        let count = read_number_of_sequences(&mut input)?;
        if count == 0 {
            return if input.is_empty() { Ok(executor.finish()) } else { Err(Corrupted) };
        }
        self.read_tables(&mut input)?;
        self.decode_bitstream(input, count, executor)
    }

    /// Reads the `Symbol_Compression_Modes` (section 3.1.1.3.2.1), and the tables that follow them.
    fn read_tables(&mut self, input: &mut &[u8]) -> Result<(), BlockError> {
        const RESERVED: u8 = 0b11;
        let modes = fields::byte(input)?;
        if modes & RESERVED != 0 {
            return Err(Corrupted);
        }
        read_table(input, CompressionMode::new(modes >> 6), &LITERALS_LENGTH, &mut self.literals_lengths)?;
        read_table(input, CompressionMode::new(modes >> 4), &OFFSET, &mut self.offsets)?;
        read_table(input, CompressionMode::new(modes >> 2), &MATCH_LENGTH, &mut self.match_lengths)
    }

    /// Decodes one or more sequences (section 3.1.1.3.2.1.2), and executes each at once.
    #[inline(never)]
    fn decode_bitstream(
        &mut self,
        input: &[u8],
        mut count: usize,
        mut executor: Executor<'_>,
    ) -> Result<usize, BlockError> {
        let mut bits = BackwardBits::new(input)?;
        let mut literals_length_state = self.literals_lengths.initial_state(&mut bits)?;
        let mut offset_state = self.offsets.initial_state(&mut bits)?;
        let mut match_length_state = self.match_lengths.initial_state(&mut bits)?;
        // A block that runs out of room must leave the offsets unchanged, because it is decoded again.
        let mut repeat_offsets = self.repeat_offsets;
        loop {
            let offset_value = read_offset_value(offset_state.symbol, &mut bits);
            let match_length = read_match_length(match_length_state.symbol, &mut bits);
            let literals_length = read_literals_length(literals_length_state.symbol, &mut bits);
            let offset = repeat_offsets.resolve(offset_value, literals_length);
            executor.execute(Sequence { literals_length, offset, match_length })?;
            count -= 1;
            if count == 0 {
                break;
            }

            bits.load(UPDATE_BITS.min(REFILL_BITS));
            literals_length_state = self.literals_lengths.next_state(literals_length_state, &mut bits);
            match_length_state = self.match_lengths.next_state(match_length_state, &mut bits);
            // A 32-bit refill guarantees only 24 of the 26 bits.
            if UPDATE_BITS > REFILL_BITS {
                bits.load(OFFSET.max_accuracy_log);
            }
            offset_state = self.offsets.next_state(offset_state, &mut bits);
        }
        bits.finish()?;
        self.repeat_offsets = repeat_offsets;
        Ok(executor.finish())
    }
}

/// Reads the `Number_of_Sequences` (section 3.1.1.3.2.1).
fn read_number_of_sequences(input: &mut &[u8]) -> Result<usize, BlockError> {
    Ok(match usize::from(fields::byte(input)?) {
        first @ ..128 => first,
        first @ 128..255 => ((first - 128) << 8) + fields::number(input, 1)?,
        _ => fields::number(input, 2)? + 0x7f00,
    })
}

/// Where the table of a symbol type comes from.
enum CompressionMode {
    Predefined,
    Rle,
    FseCompressed,
    Repeat,
}

impl CompressionMode {
    /// The mode in the lowest two bits.
    fn new(bits: u8) -> Self {
        match bits & 3 {
            0 => CompressionMode::Predefined,
            1 => CompressionMode::Rle,
            2 => CompressionMode::FseCompressed,
            _ => CompressionMode::Repeat,
        }
    }
}

fn read_table(
    input: &mut &[u8],
    mode: CompressionMode,
    symbol_type: &SymbolType,
    table: &mut FseTable<[State]>,
) -> Result<(), BlockError> {
    match mode {
        CompressionMode::Predefined => table.build(&symbol_type.default_distribution),
        CompressionMode::Rle => match fields::byte(input)? {
            code if code <= symbol_type.max_code => table.build_rle(code),
            _ => Err(Corrupted),
        },
        CompressionMode::FseCompressed => table.read(input, symbol_type.max_code),
        // `initial_state` fails if there is no earlier table.
        CompressionMode::Repeat => Ok(()),
    }
}

/// The three latest offsets, the most recent first (section 3.1.1.5).
#[derive(Clone, Copy)]
struct RepeatOffsets([usize; 3]);

impl RepeatOffsets {
    const INITIAL: Self = RepeatOffsets([1, 4, 8]);

    /// Converts an `Offset_Value` to an offset, which becomes the most recent. Corrupted data can give an offset of 0.
    #[inline(always)]
    fn resolve(&mut self, offset_value: usize, literals_length: usize) -> usize {
        let [first, second, third] = self.0;
        self.0 = if offset_value > 3 {
            [offset_value - 3, first, second]
        } else {
            match offset_value + usize::from(literals_length == 0) {
                1 => [first, second, third],
                2 => [second, first, third],
                3 => [third, first, second],
                _ => [first - 1, first, second],
            }
        };
        self.0[0]
    }
}
