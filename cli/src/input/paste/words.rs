//! Reads little-endian words without offsets, as from `od -A n -x`. Only their layout sets them apart from plain hex.

use super::candidate::Candidate;
use crate::input::reading::{Form, Reading};
use crate::value::count;

/// The bytes in a full row of od and hexdump.
const ROW: usize = 16;

/// Reads rows of words with one width. All rows but the last must be full.
pub(super) fn parse(text: &str, reading: Reading<'_>) -> Option<Candidate> {
    let width = text.split_whitespace().next()?.len();
    let (size, radix) = match width {
        4 | 8 | 16 => (width / 2, 16),
        6 => (2, 8),
        _ => return None,
    };
    let mut bytes = Vec::new();
    for line in text.trim().lines() {
        let start = bytes.len();
        for word in line.trim().split(' ') {
            if word.len() != width || !word.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f')) {
                return None;
            }
            let value = u128::from_str_radix(word, radix).ok().filter(|value| value >> (8 * size) == 0)?;
            bytes.extend(value.to_le_bytes().into_iter().take(size));
        }
        if start % ROW != 0 || bytes.len() > start + ROW {
            return None;
        }
    }
    // The last word is padded with zeros. Without a final offset, only the message tells how many.
    let zeros = bytes.iter().rev().take(size - 1).take_while(|&&byte| byte == 0).count();
    let padding = (0..=zeros).find(|padding| (reading.fits)(bytes.split_at(bytes.len() - padding).0)).unwrap_or(0);
    bytes.truncate(bytes.len() - padding);
    let remark = format!("ignored {} of padding in the last word", count(padding, "byte", "bytes"));
    Some(Candidate::new(Form::Words, bytes).remark_if(padding > 0, remark))
}

/// Whether the rows begin with one space, as od's do. A paste often loses the space in the first row.
pub(super) fn is_from_od(text: &str) -> bool {
    text.trim_end().lines().next_back().is_some_and(|line| line.starts_with(' ') && !line.starts_with("  "))
}
