//! Appends encoded messages to a `Vec`.
//!
//! Safe code has to clear memory before it writes there, and the length of a message is only known once it has been encoded.
//! The first pass therefore writes an *outline* on the stack: the message without its records. If the outline fits, it is
//! copied into the `Vec` together with the records. Otherwise, the pass shows how much memory to clear for the next one.

use super::{Pieces, SMALL, append_with};
use crate::error::{EncodeError, EncodeErrorKind};
use alloc::vec::Vec;

/// The memory to clear before anything is known about the length.
const FIRST_ATTEMPT_LEN: usize = 1024;

/// What a pass over a message writes.
#[derive(Clone, Copy)]
pub(crate) enum Pass {
    Whole,
    /// Everything but the records. If the buffer is too small, the error has the length of the whole message.
    Outline,
    /// The same, but that length is a generous guess, which takes far less time than counting.
    RoughOutline,
}

/// Appends the message that `encode` writes, and returns its length. After an error, `out` is unchanged.
///
/// `records` are those that an outline leaves out.
pub(crate) fn append_message<'r, R: Iterator<Item = &'r [u8]>>(
    out: &mut Vec<u8>,
    records: impl Fn() -> R,
    encode: impl Fn(&mut [u8], Pass) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let encode_whole = |buf: &mut [u8]| encode(buf, Pass::Whole);
    if SMALL {
        return append_encoded(out, encode_whole);
    }
    // A guess must not cause an allocation, so it only decides how much of the spare capacity to clear.
    let spare_len = out.capacity().saturating_sub(out.len());
    let (pass, max_len) =
        if spare_len > FIRST_ATTEMPT_LEN { (Pass::RoughOutline, spare_len) } else { (Pass::Outline, usize::MAX) };
    let mut outline = [0; FIRST_ATTEMPT_LEN];
    match encode(&mut outline, pass) {
        Ok(len) => {
            out.reserve(len);
            // The closure shortens the lifetime of the records to that of the outline.
            for piece in Pieces::new(&outline, len, records().map(|records| -> &[u8] { records })) {
                out.extend_from_slice(piece);
            }
            Ok(len)
        }
        Err(error) => append_with_room(out, error.needed().ok_or(error)?.min(max_len), encode_whole),
    }
}

/// Appends what `encode` puts into a buffer, and returns its length. After an error, `out` is unchanged.
pub(crate) fn append_encoded(
    out: &mut Vec<u8>,
    encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let spare_len = out.capacity().saturating_sub(out.len());
    append_with_room(out, spare_len.min(FIRST_ATTEMPT_LEN), encode)
}

/// Encodes into `room` bytes. If those are too few, it encodes again into as many as were needed.
fn append_with_room(
    out: &mut Vec<u8>,
    room: usize,
    encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let start = out.len();
    append_with(out, |out| {
        let mut encode_in = |room| {
            out.resize(start.saturating_add(room), 0);
            encode(out.get_mut(start..).unwrap_or_default())
        };
        let attempt = encode_in(room);
        let Some(needed) = attempt.as_ref().err().and_then(EncodeError::needed) else { return attempt };
        // A generated array that grows in every pass would never fit, so there is no further attempt.
        encode_in(needed).map_err(|error| match error.needed() {
            Some(_) => EncodeError { kind: EncodeErrorKind::ElementsChanged, ..error },
            None => error,
        })
    })
}
