//! Appends encoded messages to a `Vec`.
//!
//! Safe code has to clear memory before it writes there, and the length of a message is only known once it has been encoded.
//! So the first pass writes everything but the records on the stack, and the [`Pieces`] are copied into the `Vec`. Small records
//! are not worth a piece each, so a message with those is encoded in place.
//!
//! If the first pass runs out of room, it counts the rest, and a second one gets the exact length.

use super::{Pieces, SMALL};
use crate::error::{EncodeError, EncodeErrorKind};
use alloc::vec::Vec;

/// The room that the first pass has for everything but records.
const FIRST_ATTEMPT_LEN: usize = 1024;
/// The further room for the fields around each records field.
const PARTITION_LEN: usize = 64;
/// Clearing this many bytes takes as long as handling one more piece.
const MIN_PIECE_LEN: usize = 2048;

/// What a pass over a message writes.
#[derive(Clone, Copy)]
pub(crate) enum Pass {
    Whole,
    /// Everything but the records. If the buffer is too small, the error has the length of the whole message.
    WithoutRecords,
}

/// Appends the message that `encode` writes, and returns its length. After an error, `out` is unchanged.
///
/// `records` are those that [`Pass::WithoutRecords`] leaves out.
#[inline]
pub(crate) fn append_message<'r, R: Iterator<Item = &'r [u8]>>(
    out: &mut Vec<u8>,
    records: impl Fn() -> R,
    encode: impl Fn(&mut [u8], Pass) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let encode_whole = |buf: &mut [u8]| encode(buf, Pass::Whole);
    if SMALL {
        return append_encoded(out, encode_whole);
    }
    let mut partitions = 0usize;
    let mut records_len = 0usize;
    for field in records() {
        partitions = partitions.saturating_add(1);
        records_len = records_len.saturating_add(field.len());
    }
    if records_len >= partitions.saturating_mul(MIN_PIECE_LEN) {
        return append_pieces(out, records(), encode);
    }
    let others_len = partitions.saturating_mul(PARTITION_LEN).saturating_add(FIRST_ATTEMPT_LEN);
    append_in_place(out, records_len.saturating_add(others_len), encode_whole)
}

/// Appends a message without clearing the memory for its records, unless its other fields are large too.
#[inline(never)]
fn append_pieces<'r>(
    out: &mut Vec<u8>,
    records: impl Iterator<Item = &'r [u8]>,
    encode: impl Fn(&mut [u8], Pass) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let mut other_fields = [0; FIRST_ATTEMPT_LEN];
    match encode(&mut other_fields, Pass::WithoutRecords) {
        Ok(len) => {
            out.reserve(len);
            // The closure shortens the lifetime of the records to that of the other fields.
            for piece in Pieces::new(&other_fields, len, records.map(|records| -> &[u8] { records })) {
                out.extend_from_slice(piece);
            }
            Ok(len)
        }
        Err(error) => append_again(out, error, |buf| encode(buf, Pass::Whole)),
    }
}

/// Appends what `encode` puts into a buffer, and returns its length. After an error, `out` is unchanged.
pub(crate) fn append_encoded(
    out: &mut Vec<u8>,
    encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    append_in_place(out, FIRST_ATTEMPT_LEN, encode)
}

/// Gives the first pass up to `room` bytes of the spare capacity, so `out` only grows if the message needs it.
#[inline]
fn append_in_place(
    out: &mut Vec<u8>,
    room: usize,
    encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let spare_len = out.capacity().saturating_sub(out.len());
    match append_within(out, room.min(spare_len), &encode) {
        Ok(len) => Ok(len),
        Err(error) => append_again(out, error, encode),
    }
}

/// Runs the second pass if the first one failed for lack of room. Otherwise, it returns that pass's `error`.
#[inline(never)]
fn append_again(
    out: &mut Vec<u8>,
    error: EncodeError,
    encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let len = error.needed().ok_or(error)?;
    // A generated array that grows in every pass would never fit, so there is no third pass.
    append_within(out, len, encode).map_err(|error| match error.needed() {
        Some(_) => EncodeError { kind: EncodeErrorKind::ElementsChanged, ..error },
        None => error,
    })
}

/// Clears `room` bytes at the end of `out`, and keeps those that `encode` fills.
///
/// `append_with` would copy the whole result, and waiting for that copy makes a small message a third slower.
#[inline(always)]
fn append_within(
    out: &mut Vec<u8>,
    room: usize,
    encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>,
) -> Result<usize, EncodeError> {
    let start = out.len();
    out.resize(start.saturating_add(room), 0);
    match encode(out.get_mut(start..).unwrap_or_default()) {
        Ok(len) => {
            out.truncate(start.saturating_add(len));
            Ok(len)
        }
        Err(error) => {
            out.truncate(start);
            Err(error)
        }
    }
}
