//! Copies, splits and writes byte slices without any code path that can panic.

use core::ops::Range;

/// Copies as much of `from` as fits to the start of `to`.
pub(crate) fn copy(to: &mut [u8], from: &[u8]) {
    let len = to.len().min(from.len());
    if let (Some(to), Some(from)) = (to.get_mut(..len), from.get(..len)) {
        to.copy_from_slice(from);
    }
}

/// Copies the range `from` to the position `to`. The two may overlap. This replaces `copy_within`, which can panic.
#[inline(never)]
pub(crate) fn copy_within(bytes: &mut [u8], from: Range<usize>, to: usize) {
    let distance = from.start.abs_diff(to);
    let is_toward_end = to > from.start;
    let mut remaining = from.len();
    // A chunk of at most `distance` bytes does not overlap its target.
    while remaining > 0 && distance > 0 {
        let chunk_len = remaining.min(distance);
        // The first chunk to move is the one that the others would overwrite.
        let chunk_offset = if is_toward_end { remaining - chunk_len } else { from.len() - remaining };
        let Some(span) = bytes.get_mut(from.start.min(to) + chunk_offset..) else { return };
        let Some((low, high)) = span.split_at_mut_checked(distance) else { return };
        if is_toward_end {
            copy(high, low.get(..chunk_len).unwrap_or_default());
        } else {
            copy(low, high.get(..chunk_len).unwrap_or_default());
        }
        remaining -= chunk_len;
    }
}

/// Cuts up to `len` bytes from the front of `bytes`.
pub(crate) fn split_off_front<'b>(bytes: &mut &'b mut [u8], len: usize) -> &'b mut [u8] {
    let len = len.min(bytes.len());
    let (front, rest) = core::mem::take(bytes).split_at_mut_checked(len).unwrap_or_default();
    *bytes = rest;
    front
}

/// Parses decimal digits. An empty slice is 0.
pub(crate) fn parse_decimal(digits: &[u8]) -> Option<u32> {
    let mut value = 0u32;
    for digit in digits {
        let digit = char::from(*digit).to_digit(10)?;
        value = value.checked_mul(10)?.checked_add(digit)?;
    }
    Some(value)
}

/// Cuts a signed varint from the front of `bytes`.
pub(crate) fn take_varint(bytes: &mut &[u8]) -> Option<i64> {
    let (value, len) = kafka_view::varint::signed_long(bytes).ok()?;
    *bytes = bytes.get(len..)?;
    Some(value)
}

/// Appends to a buffer, and keeps counting when the buffer is full, so that the caller learns the needed length.
pub(crate) struct CountingWriter<'b> {
    buffer: &'b mut [u8],
    len: usize,
}

impl<'b> CountingWriter<'b> {
    pub fn new(buffer: &'b mut [u8]) -> Self {
        CountingWriter { buffer, len: 0 }
    }

    /// The number of bytes appended, including those that did not fit.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn write_byte(&mut self, byte: u8) {
        if let Some(place) = self.buffer.get_mut(self.len) {
            *place = byte;
        }
        self.len = self.len.saturating_add(1);
    }

    pub fn write_bytes(&mut self, bytes: &[u8]) {
        copy(self.buffer.get_mut(self.len..).unwrap_or_default(), bytes);
        self.len = self.len.saturating_add(bytes.len());
    }

    /// Appends a signed varint.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn write_varint(&mut self, value: i64) {
        let mut zigzag = ((value << 1) ^ (value >> 63)) as u64;
        while zigzag >= 0x80 {
            self.write_byte(zigzag.to_le_bytes()[0] | 0x80);
            zigzag >>= 7;
        }
        self.write_byte(zigzag.to_le_bytes()[0]);
    }
}
