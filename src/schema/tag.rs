//! Reading tagged fields. The value of one that the schema has is read in place, and has to fill its declared size.

use crate::error::DecodeErrorKind;
use crate::wire::Reader;

/// Goes back to the value of the tagged field that was just read, and ends the reader there. Returns where it ended before.
pub(super) fn enter<'a>(value: &[u8], r: &mut Reader<'a>, message: &'a [u8]) -> usize {
    let value_end = r.position();
    r.set_position(value_end.wrapping_sub(value.len()));
    r.set_end(message, value_end)
}

/// Goes on after the value of a tagged field, up to the old end. Fails if the value did not fill its size.
pub(super) fn leave<'a>(r: &mut Reader<'a>, message: &'a [u8], outer_end: usize) -> bool {
    let is_filled = r.finish().is_ok();
    if is_filled {
        r.set_end(message, outer_end);
    } else {
        r.fail(DecodeErrorKind::TagSize, r.position());
    }
    is_filled
}
