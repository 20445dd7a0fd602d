//! Makes a changed message longer, so that it has the length that was announced.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the buffer, and so do the counted fields")]

use crate::error::{DecodeError, DecodeErrorKind, clamp};
use crate::varint;
use crate::window::shift;
use core::ops::Range;

/// The tag of the padding. Kafka ignores tagged fields that it does not know; its own tags are small and ascending.
const TAG: u32 = 0x7f;

/// Maximum number of bytes of a varint.
const MAX_VARINT: usize = 5;

/// The most bytes that [`begin_padding`] adds: one for a longer count, the tag, and its size.
pub(super) const MAX_PADDING_START: usize = 2 + MAX_VARINT;

/// Makes the tag section in `buf[tags]` longer by `gap` bytes. Returns the end of what it wrote; the rest of the gap must be zeros.
///
/// A few bytes go into a longer varint, and more into an unknown tagged field. Both are valid, and both are ignored.
pub(super) fn begin_padding(buf: &mut [u8], tags: Range<usize>, gap: usize) -> Result<usize, DecodeError> {
    let (count, count_len) = varint::unsigned(buf.get(tags.start..).unwrap_or_default())?;
    let fits_into_count = gap + count_len <= MAX_VARINT;
    let new_count = if fits_into_count { count } else { count + 1 };
    let new_count_len = if fits_into_count { count_len + gap } else { varint_len(new_count) };
    let fields = tags.start + count_len..tags.end;
    let moved = tags.start + new_count_len;
    let fields_end = moved + fields.len();
    shift(buf, fields.start, moved, fields.len());
    write_varint(buf.get_mut(tags.start..moved).unwrap_or_default(), new_count);
    if fits_into_count {
        return Ok(fields_end);
    }
    let size_start = fields_end + 1;
    let end = tags.end + gap;
    // A size of one byte reaches up to 127.
    let size_end = size_start + if end <= size_start + 0x80 { 1 } else { MAX_VARINT };
    // There is no room only in a section with more than 2^28 tagged fields.
    let zeros = end.checked_sub(size_end).ok_or(DecodeError::new(DecodeErrorKind::InvalidVarint, tags.start))?;
    write_varint(buf.get_mut(fields_end..size_start).unwrap_or_default(), TAG);
    write_varint(buf.get_mut(size_start..size_end).unwrap_or_default(), clamp(zeros));
    Ok(size_end)
}

/// Stretches the end of a frame from `buf[..len]` to all of `buf`. The message ends with the tag section `tags`.
pub(super) fn pad(buf: &mut [u8], tags: Range<usize>, len: usize) -> Result<(), DecodeError> {
    let gap = buf.len() - len;
    let end = tags.end + gap;
    // Bytes after the message move to the end of the buffer.
    shift(buf, tags.end, end, len - tags.end);
    let zeros_start = begin_padding(buf, tags, gap)?;
    buf.get_mut(zeros_start..end).unwrap_or_default().fill(0);
    Ok(())
}

/// Writes a number as a varint that fills `buf`.
fn write_varint(buf: &mut [u8], mut value: u32) {
    let Some((last, others)) = buf.split_last_mut() else { return };
    for byte in others {
        *byte = value.to_le_bytes()[0] | 0x80;
        value >>= 7;
    }
    *last = value.to_le_bytes()[0] & 0x7f;
}

/// The length of a varint in its shortest form.
fn varint_len(value: u32) -> usize {
    let bits = (u32::BITS - value.leading_zeros()).max(1);
    bits.div_ceil(7) as usize
}
