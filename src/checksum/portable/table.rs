//! Table-driven CRCs, over the tables that the `crc` crate computes at compile time.
//!
//! The crate's own loop has bounds checks that the optimizer cannot remove, so it fails the panic proof. The loops here are
//! unrolled by hand, because builds that optimize for size would not unroll them.

#![expect(clippy::indexing_slicing, reason = "bytes index tables of 256 entries")]

/// Feeds bytes into the register of a reflected CRC, with slicing-by-16 if there are 16 tables.
pub(crate) fn update<const N: usize>(tables: &[[u32; 256]; N], mut state: u32, mut bytes: &[u8]) -> u32 {
    if let Some(tables) = tables.first_chunk() {
        while let Some((block, rest)) = bytes.split_first_chunk() {
            state = slice_by_16(tables, state, block);
            bytes = rest;
        }
    }
    let table = &tables[0];
    // Loading a word at a time saves a Cortex-M two fifths of its instructions, without more tables.
    while let [a, b, c, d, ref rest @ ..] = *bytes {
        state ^= u32::from_le_bytes([a, b, c, d]);
        state = shift(table, shift(table, shift(table, shift(table, state))));
        bytes = rest;
    }
    for &byte in bytes {
        state = shift(table, state ^ u32::from(byte));
    }
    state
}

/// Shifts one byte out of the register.
#[inline]
fn shift(table: &[u32; 256], state: u32) -> u32 {
    table[(state & 0xff) as usize] ^ (state >> 8)
}

#[inline]
fn slice_by_16(tables: &[[u32; 256]; 16], state: u32, block: &[u8; 16]) -> u32 {
    let first = (u32::from_le_bytes([block[0], block[1], block[2], block[3]]) ^ state).to_le_bytes();
    tables[0][block[15] as usize]
        ^ tables[1][block[14] as usize]
        ^ tables[2][block[13] as usize]
        ^ tables[3][block[12] as usize]
        ^ tables[4][block[11] as usize]
        ^ tables[5][block[10] as usize]
        ^ tables[6][block[9] as usize]
        ^ tables[7][block[8] as usize]
        ^ tables[8][block[7] as usize]
        ^ tables[9][block[6] as usize]
        ^ tables[10][block[5] as usize]
        ^ tables[11][block[4] as usize]
        ^ tables[12][first[3] as usize]
        ^ tables[13][first[2] as usize]
        ^ tables[14][first[1] as usize]
        ^ tables[15][first[0] as usize]
}
