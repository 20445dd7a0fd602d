//! Reads the byte-aligned fields of a block, and advances the input past them.

use super::error::BlockError::{self, Corrupted};

pub(super) fn bytes<'a>(input: &mut &'a [u8], len: usize) -> Result<&'a [u8], BlockError> {
    let (bytes, rest) = input.split_at_checked(len).ok_or(Corrupted)?;
    *input = rest;
    Ok(bytes)
}

pub(super) fn byte(input: &mut &[u8]) -> Result<u8, BlockError> {
    bytes(input, 1)?.first().copied().ok_or(Corrupted)
}

/// Reads a little-endian number of up to four bytes.
pub(super) fn number(input: &mut &[u8], len: usize) -> Result<usize, BlockError> {
    Ok(bytes(input, len)?.iter().rfold(0, |number, &byte| number << 8 | usize::from(byte)))
}
