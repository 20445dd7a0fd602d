//! Recognizes a batch by its header alone, so that a record's value is not taken for an outbox even if the batch is large,
//! damaged or truncated.

use kafka_view::records::{Batches, HEADER_LEN};

/// The bytes that tell a batch of magic 2.
pub(super) const HEAD: usize = HEADER_LEN;
/// The bytes of a file to pass to [`is_front`].
pub(super) const FRONT: usize = 8 << 10;
pub(super) const MAGIC: u8 = 2;
pub(super) const MAGIC_AT: usize = 16;

/// Whether these are the first bytes of a segment.
pub(super) fn is_front(bytes: &[u8]) -> bool {
    batch_len(bytes).is_some()
        || old_message(bytes) == Some(Lengths::AddUp)
        || Batches::new(bytes).next().is_some_and(|batch| batch.and_then(|batch| batch.verify_crc()).is_ok())
}

/// Whether the bytes may start a large message of magic 0 or 1. A damaged header of an outbox can look the same.
pub(super) fn may_be_front(bytes: &[u8]) -> bool {
    old_message(bytes).is_some()
}

/// The size of a batch of magic 2, if all fields of its header are plausible.
pub(super) fn batch_len(bytes: &[u8]) -> Option<u64> {
    let (length, last_offset_delta) = (int(bytes, 8)?, int(bytes, 23)?);
    let is_time = |at| long(bytes, at).is_some_and(|time| (-1..1 << 48).contains(&time));
    let is_plausible = bytes.get(MAGIC_AT) == Some(&MAGIC)
        && has_offset(bytes)
        && length > 49
        && int(bytes, 12)? >= -1 // leader epoch
        && matches!(bytes.get(21..23)?, [0, 0..128]) // attributes
        && is_time(27)
        && is_time(35)
        && long(bytes, 43)? >= -1 // producer ID
        && int(bytes, 53)? >= -1 // sequence
        && (1..=length.min(last_offset_delta + 1)).contains(&int(bytes, 57)?);
    is_plausible.then(|| length.unsigned_abs() + 12)
}

/// What the lengths in a message of magic 0 or 1 show.
#[derive(PartialEq)]
enum Lengths {
    AddUp,
    /// The value's length lies beyond the bytes at hand.
    Plausible,
}

/// Checks the lengths of a message of magic 0 or 1, as far as they are there.
fn old_message(bytes: &[u8]) -> Option<Lengths> {
    let key_at: u8 = match bytes.get(MAGIC_AT..MAGIC_AT + 2)? {
        [0, 0..16] => 18,
        [1, 0..16] => 26,
        _ => return None,
    };
    let (end, key_len) = (int(bytes, 8)? + 12, Some(int(bytes, key_at.into())?).filter(|len| *len >= -1)?);
    let value_at = i64::from(key_at) + 4 + key_len.max(0);
    let lengths = match int(bytes, value_at.try_into().ok()?) {
        Some(value_len) if value_len >= -1 && value_at + 4 + value_len.max(0) == end => Lengths::AddUp,
        None if value_at < end && end < 16 << 20 => Lengths::Plausible,
        _ => return None,
    };
    has_offset(bytes).then_some(lengths)
}

/// The magic of an outbox is not an offset.
fn has_offset(bytes: &[u8]) -> bool {
    long(bytes, 0).is_some_and(|offset| (-1..1 << 62).contains(&offset))
}

fn int(bytes: &[u8], at: usize) -> Option<i64> {
    Some(i32::from_be_bytes(*bytes.get(at..)?.first_chunk()?).into())
}

fn long(bytes: &[u8], at: usize) -> Option<i64> {
    Some(i64::from_be_bytes(*bytes.get(at..)?.first_chunk()?))
}
