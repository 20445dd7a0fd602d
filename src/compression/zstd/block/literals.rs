//! The `Literals_Section` of a compressed block (section 3.1.1.3.1).

use super::bitstream::BackwardBits;
use super::error::BlockError::{self, Corrupted, NoRoom};
use super::fields;
use super::huffman::{HuffmanTable, Stream};
use crate::compression::zstd::format::MAX_BLOCK_SIZE;
use crate::window::fill;

/// Decodes the literals to the end of `room`, and returns their number.
#[inline(never)]
pub(super) fn decode(input: &mut &[u8], table: &mut HuffmanTable, room: &mut [u8]) -> Result<usize, BlockError> {
    let header = LiteralsHeader::read(input)?;
    if header.regenerated_size > MAX_BLOCK_SIZE {
        return Err(Corrupted);
    }
    let mut content = fields::bytes(input, header.content_size)?;
    let start = room.len().checked_sub(header.regenerated_size).ok_or(NoRoom)?;
    let literals = room.get_mut(start..).ok_or(NoRoom)?;
    match header.block_type {
        LiteralsBlockType::Raw => fill(literals, content),
        LiteralsBlockType::Rle => literals.fill(fields::byte(&mut content)?),
        LiteralsBlockType::Compressed(streams) => {
            table.read(&mut content)?;
            decode_streams(streams, content, table, literals)?;
        }
        LiteralsBlockType::Treeless(_) if table.is_empty() => return Err(Corrupted),
        LiteralsBlockType::Treeless(streams) => decode_streams(streams, content, table, literals)?,
    }
    Ok(header.regenerated_size)
}

/// The `Literals_Section_Header` (section 3.1.1.3.1.1).
struct LiteralsHeader {
    block_type: LiteralsBlockType,
    /// The number of literals.
    regenerated_size: usize,
    /// The size of the section after its header.
    content_size: usize,
}

enum LiteralsBlockType {
    Raw,
    Rle,
    /// A Huffman tree, followed by streams.
    Compressed(StreamCount),
    /// Streams that use the previous Huffman tree.
    Treeless(StreamCount),
}

enum StreamCount {
    One,
    Four,
}

impl LiteralsHeader {
    fn read(input: &mut &[u8]) -> Result<Self, BlockError> {
        let first = usize::from(fields::byte(input)?);
        let size_format = first >> 2 & 3;
        let streams = if size_format == 0 { StreamCount::One } else { StreamCount::Four };
        let block_type = match first & 3 {
            0 => LiteralsBlockType::Raw,
            1 => LiteralsBlockType::Rle,
            2 => LiteralsBlockType::Compressed(streams),
            _ => LiteralsBlockType::Treeless(streams),
        };
        if matches!(block_type, LiteralsBlockType::Raw | LiteralsBlockType::Rle) {
            let regenerated_size = match size_format {
                1 => first >> 4 | fields::number(input, 1)? << 4,
                3 => first >> 4 | fields::number(input, 2)? << 4,
                _ => first >> 3,
            };
            let content_size = if matches!(block_type, LiteralsBlockType::Rle) { 1 } else { regenerated_size };
            return Ok(LiteralsHeader { block_type, regenerated_size, content_size });
        }

        // Two sizes of the same width follow. Their lowest four bits are in the first byte.
        let (rest, width) = match size_format {
            0 | 1 => (fields::number(input, 2)?, 10),
            2 => (fields::number(input, 3)?, 14),
            _ => (fields::number(input, 4)?, 18),
        };
        let regenerated_size = (first >> 4 | rest << 4) & ((1 << width) - 1);
        Ok(LiteralsHeader { block_type, regenerated_size, content_size: rest >> (width - 4) })
    }
}

fn decode_streams(
    count: StreamCount,
    input: &[u8],
    table: &HuffmanTable,
    literals: &mut [u8],
) -> Result<(), BlockError> {
    match count {
        StreamCount::One => table.decode_stream(Stream { bits: BackwardBits::new(input)?, literals }),
        StreamCount::Four => table.decode_four_streams(split_streams(input, literals)?),
    }
}

/// Divides the input as its `Jump_Table` says (section 3.1.1.3.1.6). Each stream gets a quarter of the literals.
fn split_streams<'a>(mut input: &'a [u8], literals: &'a mut [u8]) -> Result<[Stream<'a>; 4], BlockError> {
    let quarter = literals.len().div_ceil(4);
    let (first, rest) = literals.split_at_mut_checked(quarter).ok_or(Corrupted)?;
    let (second, rest) = rest.split_at_mut_checked(quarter).ok_or(Corrupted)?;
    let (third, fourth) = rest.split_at_mut_checked(quarter).ok_or(Corrupted)?;

    let mut jump_table = fields::bytes(&mut input, 6)?;
    let mut next_bits = || {
        let size = fields::number(&mut jump_table, 2)?;
        BackwardBits::new(fields::bytes(&mut input, size)?)
    };
    Ok([
        Stream { bits: next_bits()?, literals: first },
        Stream { bits: next_bits()?, literals: second },
        Stream { bits: next_bits()?, literals: third },
        Stream { bits: BackwardBits::new(input)?, literals: fourth },
    ])
}
