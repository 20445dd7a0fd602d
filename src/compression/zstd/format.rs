//! The parts of the zstd format that the frame reader and the back ends share.

pub(super) const MAGIC: [u8; 4] = 0xfd2f_b528u32.to_le_bytes();

/// The maximum window of a frame: the default of libzstd, and therefore of Kafka.
pub(super) const MAX_WINDOW_SIZE: usize = 128 << 20;
/// The maximum size of a block's content, and of its output.
pub(super) const MAX_BLOCK_SIZE: usize = 128 << 10;
pub(super) const BLOCK_HEADER_SIZE: usize = 3;

/// The flags of a frame, in the byte after the magic.
pub(super) const CHECKSUM: u8 = 1 << 2;
pub(super) const RESERVED: u8 = 1 << 3;
pub(super) const SINGLE_SEGMENT: u8 = 1 << 5;

/// A block (section 3.1.1.2).
pub(crate) struct Block<'a> {
    pub(super) header: BlockHeader,
    pub(super) content: &'a [u8],
}

#[derive(Clone, Copy)]
pub(super) struct BlockHeader {
    pub(super) is_last: bool,
    pub(super) block_type: BlockType,
    /// The size of the content, or the number of repetitions in an RLE block.
    pub(super) size: usize,
}

#[derive(Clone, Copy)]
pub(super) enum BlockType {
    Raw = 0,
    Rle = 1,
    Compressed = 2,
}

impl BlockHeader {
    /// `None` for the reserved block type.
    pub(super) fn new([a, b, c]: [u8; BLOCK_HEADER_SIZE]) -> Option<Self> {
        let bits = u32::from_le_bytes([a, b, c, 0]);
        let block_type = match bits >> 1 & 3 {
            0 => BlockType::Raw,
            1 => BlockType::Rle,
            2 => BlockType::Compressed,
            _ => return None,
        };
        Some(BlockHeader { is_last: bits & 1 != 0, block_type, size: (bits >> 3) as usize })
    }

    #[cfg(any(feature = "zstd", feature = "zstd-native"))]
    pub(super) fn to_bytes(self) -> [u8; BLOCK_HEADER_SIZE] {
        let bits = self.size << 3 | (self.block_type as usize) << 1 | usize::from(self.is_last);
        let [a, b, c, ..] = bits.to_le_bytes();
        [a, b, c]
    }

    /// The number of bytes that follow the header.
    pub(super) fn content_len(self) -> usize {
        match self.block_type {
            BlockType::Raw | BlockType::Compressed => self.size,
            BlockType::Rle => 1,
        }
    }
}

/// The header of a frame with a window of at least `window_size` bytes. `window_size` must be at least [`MAX_BLOCK_SIZE`].
#[cfg(any(feature = "zstd", feature = "zstd-native"))]
pub(super) fn header(checksum: u8, window_size: usize) -> [u8; 6] {
    let [a, b, c, d] = MAGIC;
    let exponent = window_size.next_power_of_two().trailing_zeros() - 10;
    let [.., exponent] = exponent.to_be_bytes();
    [a, b, c, d, checksum, exponent << 3]
}
