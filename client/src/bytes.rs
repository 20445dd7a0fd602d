//! Handling bytes without a path to a panic.

use core::ops::Range;

/// Copies as much of `from` as fits to the start of `to`.
pub(crate) fn copy(to: &mut [u8], from: &[u8]) {
    let len = to.len().min(from.len());
    if let (Some(to), Some(from)) = (to.get_mut(..len), from.get(..len)) {
        to.copy_from_slice(from);
    }
}

/// Copies some bytes to the position `to`, which may overlap them. This replaces `copy_within`, which contains a panic.
#[inline(never)]
pub(crate) fn shift(bytes: &mut [u8], from: Range<usize>, to: usize) {
    let (distance, mut left) = (from.start.abs_diff(to), from.len());
    while left.min(distance) > 0 {
        let len = left.min(distance);
        // The first piece to move is the one that the others would overwrite.
        let at = if to > from.start { left - len } else { from.len() - left };
        let span = bytes.get_mut(from.start.min(to) + at..).and_then(|span| span.split_at_mut_checked(distance));
        let Some((low, high)) = span else { return };
        let (target, source) = if to > from.start { (high, low) } else { (low, high) };
        copy(target, source.get(..len).unwrap_or_default());
        left -= len;
    }
}

/// Cuts up to `len` bytes from the front of `bytes`.
pub(crate) fn take<'b>(bytes: &mut &'b mut [u8], len: usize) -> &'b mut [u8] {
    let len = len.min(bytes.len());
    let (front, rest) = core::mem::take(bytes).split_at_mut_checked(len).unwrap_or_default();
    *bytes = rest;
    front
}

/// Parses decimal digits. No digits are 0.
pub(crate) fn decimal(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0u32, |sum, digit| sum.checked_mul(10)?.checked_add(char::from(*digit).to_digit(10)?))
}

/// Cuts a signed varint from the front of `bytes`.
pub(crate) fn take_varint(bytes: &mut &[u8]) -> Option<i64> {
    let (value, len) = kafka_view::varint::signed_long(bytes).ok()?;
    *bytes = bytes.get(len..)?;
    Some(value)
}

/// Appends to a buffer, and keeps counting when it is full.
pub(crate) struct Writer<'b> {
    buffer: &'b mut [u8],
    len: usize,
}

impl<'b> Writer<'b> {
    pub fn new(buffer: &'b mut [u8]) -> Self {
        Writer { buffer, len: 0 }
    }

    /// The number of bytes appended, including those that did not fit.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn byte(&mut self, byte: u8) {
        if let Some(place) = self.buffer.get_mut(self.len) {
            *place = byte;
        }
        self.len = self.len.saturating_add(1);
    }

    pub fn bytes(&mut self, bytes: &[u8]) {
        copy(self.buffer.get_mut(self.len..).unwrap_or_default(), bytes);
        self.len = self.len.saturating_add(bytes.len());
    }

    /// Appends a signed varint.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn varint(&mut self, value: i64) {
        let mut zigzag = ((value << 1) ^ (value >> 63)) as u64;
        while zigzag >= 0x80 {
            self.byte(zigzag.to_le_bytes()[0] | 0x80);
            zigzag >>= 7;
        }
        self.byte(zigzag.to_le_bytes()[0]);
    }
}
