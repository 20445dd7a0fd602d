//! The parts of the zstd format that the frame reader and the back ends share.

pub(super) const MAGIC: [u8; 4] = 0xfd2f_b528u32.to_le_bytes();

/// The maximum window of a frame: the default of libzstd, and therefore of Kafka.
pub(super) const MAX_WINDOW: u64 = 128 << 20;
/// The maximum output of a block.
pub(super) const MAX_BLOCK: u64 = 128 << 10;
/// The size of a block's header.
pub(super) const BLOCK: usize = 3;
/// The flag in the first byte of a frame's last block.
pub(super) const LAST_BLOCK: u8 = 1;

/// The flags of a frame, in the byte after the magic.
pub(super) const CHECKSUM: u8 = 1 << 2;
pub(super) const RESERVED: u8 = 1 << 3;
pub(super) const SINGLE_SEGMENT: u8 = 1 << 5;

/// The number of bytes after the header of a block. `None` for the reserved block type.
pub(super) fn body_len([a, b, c]: [u8; BLOCK]) -> Option<usize> {
    let header = u32::from_le_bytes([a, b, c, 0]);
    match header >> 1 & 3 {
        0 | 2 => Some((header >> 3) as usize),
        1 => Some(1),
        _ => None,
    }
}

/// The header of a frame with a window of at least `history` bytes. `history` must be at least [`MAX_BLOCK`].
pub(super) fn header(checksum: u8, history: u64) -> [u8; 6] {
    let [a, b, c, d] = MAGIC;
    let exponent = history.next_power_of_two().trailing_zeros() - 10;
    let [.., exponent] = exponent.to_be_bytes();
    [a, b, c, d, checksum, exponent << 3]
}
