//! Messages of magic 0 and 1 (before KIP-98). A compressed message, the wrapper, has a set of other messages as its value.
//!
//! A message is a [`BatchHeader`], a timestamp in magic 1, the key and the value. Key and value begin with an int32 length.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside a message or a set of messages")]

use super::batch_header::{
    Base, BatchHeader, LENGTH_AT, MAGIC_AT, MESSAGE_ATTRIBUTES_AT, MIN_LENGTH, MIN_LENGTH_1, TimestampType, UNCOUNTED,
    entry_size,
};
use super::record::Record;
use super::record_fields::Fault;
use super::record_headers::RecordHeaders;
use crate::codec::Codec;
use crate::error::DecodeErrorKind as Kind;

/// The minimum size of a message.
pub(super) const MIN_SIZE: usize = UNCOUNTED + MIN_LENGTH as usize;
/// The size of the length of a key or a value.
const LENGTH: usize = 4;

/// A key and a value.
type Content<'a> = (Option<&'a [u8]>, Option<&'a [u8]>);

/// Reads the key and value of a message, which must fill it.
fn content<'a>(message: &BatchHeader<'a>) -> Result<Content<'a>, Fault> {
    let size = message.bytes.len();
    let key_at = MESSAGE_ATTRIBUTES_AT + if message.magic() == 0 { 1 } else { 9 };
    let mut rest = message.bytes.get(key_at..).unwrap_or_default();
    let mut next = || {
        let at = size - rest.len();
        sized(&mut rest).map_err(|kind| (kind, if kind == Kind::RecordSize { size } else { at }))
    };
    let content = (next()?, next()?);
    if rest.is_empty() { Ok(content) } else { Err((Kind::RecordSize, size - rest.len())) }
}

/// Returns the compressed messages in a wrapper: its value.
pub(super) fn wrapped<'a>(wrapper: &BatchHeader<'a>) -> Result<&'a [u8], Fault> {
    let (_, value) = content(wrapper)?;
    // The length of a null value is the last field of the message.
    value.ok_or((Kind::UnexpectedNull, wrapper.bytes.len() - LENGTH))
}

/// The complete messages at the front of a byte slice.
pub(super) struct MessageSet<'a> {
    pub(super) bytes: &'a [u8],
    /// The stored offset of the last message, and its position in `bytes`.
    last_offset: i64,
    last_at: usize,
    /// Whether the length of the last message is too small.
    has_fault: bool,
}

impl<'a> MessageSet<'a> {
    /// Walks over the lengths of the messages. A truncated last message is dropped, as in Kafka's `DataLogInputStream`.
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        let mut set = MessageSet { bytes: &[], last_offset: 0, last_at: 0, has_fault: false };
        let mut rest = bytes;
        while let Some((length, size)) = entry_size(rest) {
            let at = bytes.len() - rest.len();
            set.has_fault = length < MIN_LENGTH;
            if set.has_fault {
                rest = &[];
            } else if let Some((message, after)) = rest.split_at_checked(size) {
                set.last_offset = BatchHeader::new(message, 0).base_offset();
                rest = after;
            } else {
                break;
            }
            set.last_at = at;
            set.bytes = bytes.get(..bytes.len() - rest.len()).unwrap_or_default();
        }
        set
    }

    /// Returns the base of the offsets and timestamps in a wrapper.
    ///
    /// Offsets in magic 1 are relative, and the wrapper has the absolute offset of the last message (Kafka's
    /// `AbstractLegacyRecordBatch.DeepRecordsIterator`). Some producers send wrappers with offset 0: the base is 0 then.
    pub(super) fn base(&self, wrapper: &BatchHeader<'_>) -> Result<Base, Fault> {
        let offset = match wrapper.base_offset() {
            _ if wrapper.magic() == 0 => 0,
            0 => 0,
            _ if self.has_fault => return Err((Kind::BatchTooSmall, self.last_at + LENGTH_AT)),
            offset if offset < self.last_offset => return Err((Kind::WrapperOffset, self.last_at)),
            offset => offset.wrapping_sub(self.last_offset),
        };
        Ok(match wrapper.timestamp_type() {
            TimestampType::LogAppend => {
                Base { offset, timestamp: wrapper.max_timestamp(), timestamp_mask: 0, ..Base::ZERO }
            }
            _ => Base { offset, ..Base::ZERO },
        })
    }
}

/// Reads the next message of a set as a record, and returns it with its size.
pub(super) fn record<'a>(bytes: &'a [u8], base: &Base) -> Result<(Record<'a>, usize), Fault> {
    let (length, size) = entry_size(bytes).unwrap_or_default();
    if length < MIN_LENGTH {
        return Err((Kind::BatchTooSmall, LENGTH_AT));
    }
    let message = BatchHeader::new(bytes.get(..size).ok_or((Kind::InvalidLength, LENGTH_AT))?, 0);
    match message.magic() {
        0 => {}
        1 if length < MIN_LENGTH_1 => return Err((Kind::BatchTooSmall, LENGTH_AT)),
        1 => {}
        magic => return Err((Kind::UnsupportedMagic(magic), MAGIC_AT)),
    }
    if message.codec() != Codec::None {
        return Err((Kind::NestedCompression, MESSAGE_ATTRIBUTES_AT));
    }
    Ok((plain_record(&message, base)?, size))
}

/// Reads a whole message, whose length and magic are valid and which is not compressed.
#[inline(always)]
pub(super) fn plain_record<'a>(message: &BatchHeader<'a>, base: &Base) -> Result<Record<'a>, Fault> {
    let (key, value) = content(message)?;
    let [_, attributes] = message.attributes().to_be_bytes();
    Ok(Record {
        attributes: i8::from_be_bytes([attributes]),
        timestamp: match message.magic() {
            0 => -1,
            _ => base.timestamp.wrapping_add(message.max_timestamp() & base.timestamp_mask),
        },
        timestamp_delta: 0,
        offset: base.offset.wrapping_add(message.base_offset()),
        offset_delta: 0,
        sequence: None,
        key,
        value,
        headers: RecordHeaders::default(),
    })
}

/// Reads an int32 length and that number of bytes. A negative length is null.
fn sized<'a>(rest: &mut &'a [u8]) -> Result<Option<&'a [u8]>, Kind> {
    let (length, after) = rest.split_first_chunk::<LENGTH>().ok_or(Kind::RecordSize)?;
    let Ok(length) = usize::try_from(i32::from_be_bytes(*length)) else {
        *rest = after;
        return Ok(None);
    };
    let (bytes, after) = after.split_at_checked(length).ok_or(Kind::InvalidLength)?;
    *rest = after;
    Ok(Some(bytes))
}
