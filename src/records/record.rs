//! A record, and how it is read from the bytes of a batch.

#![expect(clippy::arithmetic_side_effects, reason = "lengths have 31 bits, and positions stay inside the record")]

use super::batch_header::Base;
use super::record_fields::{Fault, Short, sized, varint, varlong};
use super::record_headers::RecordHeaders;
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use crate::varint;
use crate::wire::DebugBytes;

/// A record of a batch (KIP-98), or a message of the older formats.
///
/// A record in a batch of magic 2 has these fields, whose numbers are zigzag-encoded varints:
///
/// | field | type | |
/// |---|---|---|
/// | length | varint | number of bytes after this field |
/// | attributes | int8 | unused |
/// | timestamp delta | varlong | milliseconds since the batch's base timestamp |
/// | offset delta | varint | difference from the batch's base offset |
/// | key length | varint | negative is null |
/// | key | bytes | |
/// | value length | varint | negative is null |
/// | value | bytes | |
/// | header count | varint | |
/// | headers | | for each: key length (never null), key, value length, value |
///
/// [`RecordBatch`](super::RecordBatch) shows the layout of a message of magic 0 or 1, which has no headers, no sequence number
/// and no deltas.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Record<'a> {
    /// Unused; producers send 0. In a message of magic 0 or 1: the codec and the timestamp type.
    pub attributes: i8,
    /// Milliseconds since the Unix epoch; -1 if the producer set none, and in magic 0.
    ///
    /// This is the batch's base timestamp + [`timestamp_delta`](Self::timestamp_delta), wrapping as in Kafka. In a batch with
    /// [`LogAppend`](super::TimestampType::LogAppend), it is the batch's maximum timestamp instead.
    pub timestamp: i64,
    /// The timestamp delta in the record.
    pub timestamp_delta: i64,
    /// The position in the partition: the batch's base offset + [`offset_delta`](Self::offset_delta), wrapping as in Kafka.
    /// Compaction leaves gaps between offsets.
    pub offset: i64,
    /// The offset delta in the record.
    pub offset_delta: i32,
    /// The sequence number, which counts the records of an idempotent producer in the partition: the batch's base sequence +
    /// [`offset_delta`](Self::offset_delta). 2^31 - 1 is followed by 0. `None` if the batch has no sequence.
    pub sequence: Option<i32>,
    /// The key. Null and empty are distinct.
    pub key: Option<&'a [u8]>,
    /// The value. Null is a tombstone, which deletes the key from a compacted topic.
    pub value: Option<&'a [u8]>,
    /// The headers, in order.
    pub headers: RecordHeaders<'a>,
}

impl<'a> Record<'a> {
    /// Decodes a record without a batch from the front of `bytes`, and returns it with the remaining bytes. Its offset and
    /// timestamp count from 0.
    ///
    /// # Errors
    /// The errors of [`RecordIter`](super::RecordIter), and [`Incomplete`](Kind::Incomplete) for a truncated record.
    ///
    /// ```
    /// use kafka_view::records::Record;
    ///
    /// let (record, rest) = Record::decode_prefix(b"\x10\0\0\0\x02k\x02v\0...")?;
    /// assert_eq!((record.key, record.value, rest), (Some(&b"k"[..]), Some(&b"v"[..]), &b"..."[..]));
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    pub fn decode_prefix(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), DecodeError> {
        Self::decode_sized(bytes, &Base::ZERO).map(|(record, size)| (record, bytes.get(size..).unwrap_or_default()))
    }

    /// Decodes the record at the front of `bytes`, which may be truncated, and returns it with its size.
    pub(super) fn decode_sized(bytes: &'a [u8], base: &Base) -> Result<(Self, usize), DecodeError> {
        Self::read_any(bytes, base).map_err(|fault| match fault {
            (Kind::Incomplete, _) => DecodeError::cut(bytes.len(), needed(bytes)),
            (kind, at) => DecodeError::new(kind, at),
        })
    }

    /// Reads the record at the front of `bytes`, and returns it with its size.
    ///
    /// [`Incomplete`](Kind::Incomplete) means that `bytes` ends inside the record: see [`needed`].
    #[inline]
    pub(super) fn read(bytes: &'a [u8], base: &Base) -> Result<(Self, usize), Fault> {
        let mut r = Short { bytes, at: 0 };
        match Self::read_short(&mut r, base) {
            Some(record) => Ok((record, r.at)),
            None => Self::read_any(bytes, base),
        }
    }

    /// Same as [`read`](Self::read), without trying the fast path.
    pub(super) fn read_any(bytes: &'a [u8], base: &Base) -> Result<(Self, usize), Fault> {
        let (start, size) = record_size(bytes).map_err(|kind| (kind, 0))?;
        let mut rest = bytes.get(start..size).ok_or((Kind::Incomplete, 0))?;
        match Self::read_fields(&mut rest, base) {
            Ok(record) => Ok((record, size)),
            // The record ends inside a number.
            Err(Kind::Incomplete) => Err((Kind::RecordSize, size)),
            Err(kind) => Err((kind, size - rest.len())),
        }
    }

    /// Reads the fields after the length, which must fill `rest`. After an error, `rest` begins with the invalid bytes.
    fn read_fields(rest: &mut &'a [u8], base: &Base) -> Result<Self, Kind> {
        let numbers = RecordNumbers::read(rest, base)?;
        let key = sized(rest)?;
        let value = sized(rest)?;
        let headers = RecordHeaders::read(rest)?;
        Ok(numbers.with(key, value, headers))
    }

    /// Reads the record at the front of `reader`, if it is valid and has short numbers.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, inline(never))]
    pub(super) fn read_short(reader: &mut Short<'a>, base: &Base) -> Option<Self> {
        let r = &mut Short { ..*reader }; // a copy stays in registers
        let deltas = RecordDeltas::read_short(r)?;
        // A 32-bit processor has too few registers to keep the numbers, so it computes them last.
        let numbers = if crate::wire::SMALL || usize::BITS < 64 { None } else { Some(deltas.resolve(base)) };
        let key = r.sized()?;
        let value = r.sized()?;
        let headers = RecordHeaders::read_short(r)?;
        reader.at = r.bytes.len();
        Some(numbers.unwrap_or_else(|| deltas.resolve(base)).with(key, value, headers))
    }
}

/// The numbers of a record as they are on the wire.
#[derive(Clone, Copy)]
pub(super) struct RecordDeltas {
    attributes: u8,
    timestamp: i64,
    offset: i32,
}

impl RecordDeltas {
    /// Reads the length and the numbers, if they are short, and limits `r` to the record.
    #[inline(always)]
    pub(super) fn read_short(r: &mut Short<'_>) -> Option<Self> {
        let length = r.length()?;
        r.bytes = r.bytes.get(..r.at.wrapping_add(length))?;
        let attributes = *r.bytes.get(r.at)?;
        r.at = r.at.wrapping_add(1);
        let timestamp = r.timestamp_delta()?;
        let offset = r.number()?;
        Some(RecordDeltas { attributes, timestamp, offset })
    }

    #[inline(always)]
    pub(super) fn resolve(self, base: &Base) -> RecordNumbers {
        RecordNumbers::new(self.attributes, self.timestamp, self.offset, base)
    }
}

/// Returns the size of a record's length field, and the size of the whole record. [`Incomplete`](Kind::Incomplete) if the
/// length field is truncated.
pub(super) fn record_size(bytes: &[u8]) -> Result<(usize, usize), Kind> {
    let (length, used) = varint::varint(bytes)?;
    let length = usize::try_from(length).map_err(|_| Kind::InvalidLength)?;
    Ok((used, length + used))
}

/// Returns the size of the truncated record in `bytes`, as far as known.
pub(super) fn needed(bytes: &[u8]) -> usize {
    record_size(bytes).map_or(bytes.len() + 1, |(_, size)| size)
}

/// The numbers of a record, which precede its key, value and headers. [`Record`] describes them.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordNumbers {
    /// Unused; producers send 0.
    pub attributes: i8,
    /// Milliseconds since the Unix epoch; -1 if the producer set none.
    pub timestamp: i64,
    /// The timestamp delta in the record.
    pub timestamp_delta: i64,
    /// The position in the partition.
    pub offset: i64,
    /// The offset delta in the record.
    pub offset_delta: i32,
    /// The sequence number. `None` if the batch has none.
    pub sequence: Option<i32>,
}

impl RecordNumbers {
    /// The maximum number of bytes before the key length, including the record length.
    pub(super) const MAX_SIZE: usize = 5 + 1 + 10 + 5;

    /// Reads the numbers after the length. After an error, `rest` begins with the invalid bytes.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub(super) fn read(rest: &mut &[u8], base: &Base) -> Result<Self, Kind> {
        let (&attributes, tail) = rest.split_first().ok_or(Kind::Incomplete)?;
        *rest = tail;
        Ok(Self::new(attributes, varlong(rest)?, varint(rest)?, base))
    }

    #[inline(always)]
    fn new(attributes: u8, timestamp_delta: i64, offset_delta: i32, base: &Base) -> Self {
        RecordNumbers {
            attributes: i8::from_be_bytes([attributes]),
            timestamp: base.timestamp.wrapping_add(timestamp_delta & base.timestamp_mask),
            timestamp_delta,
            offset: base.offset.wrapping_add(i64::from(offset_delta)),
            offset_delta,
            // Sequences have 31 bits.
            sequence: (base.sequence >= 0).then_some(base.sequence.wrapping_add(offset_delta) & i32::MAX),
        }
    }

    #[inline]
    pub(super) fn with<'a>(
        self,
        key: Option<&'a [u8]>,
        value: Option<&'a [u8]>,
        headers: RecordHeaders<'a>,
    ) -> Record<'a> {
        let RecordNumbers { attributes, timestamp, timestamp_delta, offset, offset_delta, sequence } = self;
        Record { attributes, timestamp, timestamp_delta, offset, offset_delta, sequence, key, value, headers }
    }
}

show!(RecordNumbers, |numbers| { attributes, timestamp, timestamp_delta, offset, offset_delta, sequence });

show!(Record<'_>, |record| {
    attributes, timestamp, timestamp_delta, offset, offset_delta, sequence,
    key: record.key.map(DebugBytes), value: record.value.map(DebugBytes), headers,
});
