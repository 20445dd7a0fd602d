//! The headers of record batches and of the older messages, as they are on the wire.

use crate::codec::Codec;
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use core::mem::offset_of;
use zerocopy::big_endian::{I16, I32, I64, U32};
use zerocopy::{FromBytes, FromZeros as _, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The size in bytes of the header of a record batch.
pub const HEADER_LEN: usize = size_of::<HeaderFields>();

/// The header of a record batch on the wire.
#[derive(Clone, Copy, FromBytes, IntoBytes, KnownLayout, Immutable, Unaligned)]
#[repr(C)]
pub(super) struct HeaderFields {
    pub(super) base_offset: I64,
    pub(super) batch_length: I32,
    pub(super) partition_leader_epoch: I32,
    pub(super) magic: i8,
    pub(super) crc: U32,
    pub(super) attributes: I16,
    pub(super) last_offset_delta: I32,
    pub(super) base_timestamp: I64,
    pub(super) max_timestamp: I64,
    pub(super) producer_id: I64,
    pub(super) producer_epoch: I16,
    pub(super) base_sequence: I32,
    pub(super) records_count: I32,
}

/// The start of a message of magic 0 or 1. Only magic 1 has the timestamp; in magic 0 the key follows the attributes.
#[derive(Clone, Copy, FromBytes, KnownLayout, Immutable, Unaligned)]
#[repr(C)]
struct MessageFields {
    offset: I64,
    length: I32,
    crc: U32,
    magic: i8,
    attributes: i8,
    timestamp: I64,
}

/// Positions of the length and the magic, which are the same in every format.
pub(super) const LENGTH_AT: usize = offset_of!(HeaderFields, batch_length);
pub(super) const MAGIC_AT: usize = offset_of!(HeaderFields, magic);
const _: () = assert!(LENGTH_AT == offset_of!(MessageFields, length) && MAGIC_AT == offset_of!(MessageFields, magic));

/// Positions of the other fields that errors refer to, in a batch and in a message. The checksum covers everything after it.
pub(super) const CRC_AT: usize = offset_of!(HeaderFields, crc);
pub(super) const ATTRIBUTES_AT: usize = offset_of!(HeaderFields, attributes);
pub(super) const COUNT_AT: usize = offset_of!(HeaderFields, records_count);
pub(super) const MESSAGE_CRC_AT: usize = offset_of!(MessageFields, crc);
pub(super) const MESSAGE_ATTRIBUTES_AT: usize = offset_of!(MessageFields, attributes);
const _: () = assert!(HEADER_LEN == 61 && CRC_AT == 17 && ATTRIBUTES_AT == 21 && COUNT_AT == 57);
const _: () = assert!(LENGTH_AT == 8 && MAGIC_AT == 16 && MESSAGE_CRC_AT == 12 && MESSAGE_ATTRIBUTES_AT == 17);

/// The size of an entry's offset and length, which the length does not include.
pub(super) const UNCOUNTED: usize = 12;
/// The minimum length of an entry: a message of magic 0 with null key and value, as in Kafka's `ByteBufferLogInputStream`.
pub(super) const MIN_LENGTH: i32 = 14;
/// The minimum length of a message of magic 1, which also has a timestamp.
pub(super) const MIN_LENGTH_1: i32 = 22;
/// The minimum length of a record batch: its header.
const MIN_LENGTH_2: i32 = 49;

/// The magic of record batches.
pub(super) const MAGIC: i8 = 2;

/// Flags in the attributes.
pub(super) const LOG_APPEND_TIME: i16 = 1 << 3;
pub(super) const TRANSACTIONAL: i16 = 1 << 4;
pub(super) const CONTROL: i16 = 1 << 5;
pub(super) const DELETE_HORIZON: i16 = 1 << 6;

/// The format and the size of an entry.
#[derive(Clone, Copy)]
pub(super) struct EntryPrefix {
    /// `None` if the bytes end before the magic.
    pub(super) magic: Option<i8>,
    /// The size of the whole entry, at most 2^31 + 11.
    pub(super) size: usize,
}

impl EntryPrefix {
    /// The number of bytes it is read from.
    pub(super) const LEN: usize = MAGIC_AT + 1;

    /// Reads the prefix of the next entry, in a field with `left` more bytes. `bytes` holds the first [`LEN`](Self::LEN) of
    /// them, or all if there are fewer.
    ///
    /// Checks that the length is present and large enough for the magic.
    #[inline]
    pub(super) fn read(bytes: &[u8], left: usize) -> Result<Self, DecodeError> {
        let Some((length, size)) = entry_size(bytes) else {
            return Err(DecodeError::cut(left, UNCOUNTED));
        };
        let magic = bytes.get(MAGIC_AT).map(|&byte| i8::from_be_bytes([byte]));
        let least = match magic {
            Some(MAGIC) => MIN_LENGTH_2,
            Some(1) => MIN_LENGTH_1,
            _ => MIN_LENGTH,
        };
        if length < least {
            Err(DecodeError::new(Kind::BatchTooSmall, LENGTH_AT))
        } else {
            Ok(EntryPrefix { magic, size })
        }
    }

    /// The magic, if this crate does not support that format.
    #[inline]
    pub(super) fn unsupported(self) -> Option<i8> {
        self.magic.filter(|magic| !(0..=MAGIC).contains(magic))
    }
}

/// The length field of an entry and the size of the whole entry. `None` if the length is truncated.
#[inline]
pub(super) fn entry_size(bytes: &[u8]) -> Option<(i32, usize)> {
    let &[.., a, b, c, d] = bytes.first_chunk::<UNCOUNTED>()?;
    let length = i32::from_be_bytes([a, b, c, d]);
    Some((length, size_of_length(length)))
}

/// The size of an entry whose length field has this value.
#[expect(clippy::arithmetic_side_effects, reason = "the length has 31 bits")]
#[inline]
fn size_of_length(length: i32) -> usize {
    UNCOUNTED + usize::try_from(length).unwrap_or(0)
}

/// The meaning of the timestamps in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum TimestampType {
    /// No timestamps, as in messages of magic 0.
    None,
    /// Each record has the time set by the producer (Kafka's `CreateTime`).
    Create,
    /// All records have the time when the broker appended the batch to its log (Kafka's `LogAppendTime`).
    LogAppend,
}

/// The base of the deltas in the records of a batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Base {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    /// The significant bits of a timestamp delta: all, or none with log append time.
    pub(super) timestamp_mask: i64,
    pub(super) sequence: i32,
}

impl Base {
    /// The base of records without a batch, and of messages, which have their own offsets and timestamps.
    pub(super) const ZERO: Self = Base { offset: 0, timestamp: 0, timestamp_mask: -1, sequence: -1 };
}

/// The header of a record batch of magic 2, or of a message of magic 0 or 1.
///
/// A [`RecordBatch`](super::RecordBatch) dereferences to it; its docs show both layouts. When a field is read in chunks, the
/// header is available before the records.
///
/// Headers are equal if their bytes are equal, regardless of where they [start](Self::start).
#[derive(Clone, Copy)]
pub struct BatchHeader<'a> {
    /// The whole batch in a [`RecordBatch`](super::RecordBatch), otherwise only the header.
    pub(super) bytes: &'a [u8],
    /// The fields of magic 2.
    pub(super) fields: Option<&'a HeaderFields>,
    start: usize,
}

impl<'a> BatchHeader<'a> {
    /// The header of the entry in `bytes`, which begins at position `start` of the records field.
    #[inline]
    pub(super) fn new(bytes: &'a [u8], start: usize) -> Self {
        let fields = HeaderFields::ref_from_prefix(bytes).ok().map(|(fields, _)| fields);
        BatchHeader { bytes, fields: fields.filter(|fields| fields.magic == MAGIC), start }
    }

    /// The header of `bytes`, which are known to be a message of magic 0 or 1.
    #[inline]
    pub(super) fn of_message(bytes: &'a [u8]) -> Self {
        BatchHeader { bytes, fields: None, start: 0 }
    }

    /// The offset of the first record that the producer put into the batch. Compaction may have removed that record.
    ///
    /// A compressed message of magic 0 or 1 only states the offset of the *last* message inside it, which is returned here. The
    /// offsets of its records are correct.
    #[must_use]
    #[inline]
    pub fn base_offset(&self) -> i64 {
        self.read(|header| header.base_offset.get(), |message| message.offset.get())
    }

    /// The size of the batch without its first 12 bytes: at least 49, in magic 1 at least 22, in magic 0 at least 14.
    /// [`size`](Self::size) includes them.
    #[must_use]
    #[inline]
    pub fn batch_length(&self) -> i32 {
        self.read(|header| header.batch_length.get(), |message| message.length.get())
    }

    /// The epoch of the leader that appended the batch; -1 from a producer and below magic 2. Not covered by the checksum.
    #[must_use]
    #[inline]
    pub fn partition_leader_epoch(&self) -> i32 {
        self.read(|header| header.partition_leader_epoch.get(), |_| -1)
    }

    /// The format: 2, or 0 or 1 for older messages.
    #[must_use]
    #[inline]
    pub fn magic(&self) -> i8 {
        self.read(|header| header.magic, |message| message.magic)
    }

    /// The checksum in the header. [`RecordBatch::verify_crc`](super::RecordBatch::verify_crc) verifies it.
    #[must_use]
    #[inline]
    pub fn crc(&self) -> u32 {
        self.read(|header| header.crc.get(), |message| message.crc.get())
    }

    /// The flags: 16 bits, or 8 below magic 2. Bits 7 to 15 are unused.
    #[must_use]
    #[inline]
    pub fn attributes(&self) -> i16 {
        self.read(|header| header.attributes.get(), |message| message.attributes.into())
    }

    /// The offset of the last record minus [`base_offset`](Self::base_offset); 0 below magic 2. Compaction does not change it.
    #[must_use]
    #[inline]
    pub fn last_offset_delta(&self) -> i32 {
        self.read(|header| header.last_offset_delta.get(), |_| 0)
    }

    /// The base of the timestamp deltas, in milliseconds since the Unix epoch: the timestamp of the first record, or -1 if it
    /// has none. With a [delete horizon](Self::delete_horizon) it is the horizon.
    ///
    /// Below magic 2 it is the same as [`max_timestamp`](Self::max_timestamp), because every message has its own timestamp.
    #[must_use]
    #[inline]
    pub fn base_timestamp(&self) -> i64 {
        self.read(|header| header.base_timestamp.get(), MessageFields::timestamp)
    }

    /// The largest timestamp of the records, in milliseconds since the Unix epoch; -1 in magic 0. With
    /// [`TimestampType::LogAppend`], it applies to all records.
    #[must_use]
    #[inline]
    pub fn max_timestamp(&self) -> i64 {
        self.read(|header| header.max_timestamp.get(), MessageFields::timestamp)
    }

    /// The ID of an idempotent or transactional producer; -1 for none.
    #[must_use]
    #[inline]
    pub fn producer_id(&self) -> i64 {
        self.read(|header| header.producer_id.get(), |_| -1)
    }

    /// The producer epoch; -1 for none.
    #[must_use]
    #[inline]
    pub fn producer_epoch(&self) -> i16 {
        self.read(|header| header.producer_epoch.get(), |_| -1)
    }

    /// The sequence number of the first record, which counts the producer's records in the partition; -1 for none, as in
    /// control batches.
    #[must_use]
    #[inline]
    pub fn base_sequence(&self) -> i32 {
        self.read(|header| header.base_sequence.get(), |_| -1)
    }

    /// The base sequence of the producer's next batch in the partition, which follows the last record of this batch. 2^31 - 1
    /// is followed by 0. `None` if this batch has no sequence.
    #[must_use]
    pub fn next_sequence(&self) -> Option<i32> {
        let next = self.base_sequence().wrapping_add(self.last_offset_delta()).wrapping_add(1) & i32::MAX;
        (self.base_sequence() >= 0).then_some(next)
    }

    /// The number of records according to the header, which is checked when they are read. `None` below magic 2, where headers
    /// have no count.
    #[must_use]
    #[inline]
    pub fn records_count(&self) -> Option<i32> {
        self.read(|header| Some(header.records_count.get()), |_| None)
    }

    /// The codec that compresses the records.
    #[must_use]
    #[inline]
    pub fn codec(&self) -> Codec {
        Codec::from_attributes(self.attributes())
    }

    /// The meaning of the timestamps.
    #[must_use]
    pub fn timestamp_type(&self) -> TimestampType {
        match self.attributes() & LOG_APPEND_TIME {
            _ if self.magic() == 0 => TimestampType::None,
            0 => TimestampType::Create,
            _ => TimestampType::LogAppend,
        }
    }

    /// Whether the batch is part of a transaction.
    #[must_use]
    #[inline]
    pub fn is_transactional(&self) -> bool {
        self.has(TRANSACTIONAL)
    }

    /// Whether the records are control records, such as the end of a transaction, which are not meant for applications.
    /// [`Record::control`](super::Record::control) decodes them.
    #[must_use]
    #[inline]
    pub fn is_control(&self) -> bool {
        self.has(CONTROL)
    }

    /// The time from which compaction may remove the tombstones and transaction markers of the batch, in milliseconds since the
    /// Unix epoch (KIP-534). `None` if it has not seen any yet.
    #[must_use]
    pub fn delete_horizon(&self) -> Option<i64> {
        self.has(DELETE_HORIZON).then(|| self.base_timestamp())
    }

    /// The offset of the last record, even if compaction has removed it: base offset + last offset delta, wrapping as in Kafka.
    #[must_use]
    #[inline]
    pub fn last_offset(&self) -> i64 {
        self.base_offset().wrapping_add(i64::from(self.last_offset_delta()))
    }

    /// The offset at which a consumer continues after this batch, even if it is empty: last offset + 1, wrapping as in Kafka.
    #[must_use]
    #[inline]
    pub fn next_offset(&self) -> i64 {
        self.last_offset().wrapping_add(1)
    }

    /// The position of the batch in the records field. Error offsets also count from the start of the field.
    #[must_use]
    #[inline]
    pub const fn start(&self) -> usize {
        self.start
    }

    /// The size of the whole batch in bytes.
    #[must_use]
    #[inline]
    pub fn size(&self) -> usize {
        size_of_length(self.batch_length())
    }

    /// The codec of the payload. A batch that compaction has emptied keeps its codec in the attributes, but has no payload.
    #[inline]
    pub(super) fn payload_codec(&self) -> Codec {
        let is_emptied =
            |fields: &HeaderFields| fields.batch_length.get() == MIN_LENGTH_2 && fields.records_count.get() == 0;
        if self.fields.is_some_and(is_emptied) { Codec::None } else { self.codec() }
    }

    /// An error at byte `at` of the batch.
    pub(super) fn error(&self, kind: Kind, at: usize) -> DecodeError {
        DecodeError::new(kind, at).shifted(self.start)
    }

    #[inline]
    fn has(&self, flag: i16) -> bool {
        self.read(|header| header.attributes.get() & flag != 0, |_| false)
    }

    /// Reads a field of either format.
    #[inline]
    fn read<T>(&self, of_batch: impl FnOnce(&HeaderFields) -> T, of_message: impl FnOnce(&MessageFields) -> T) -> T {
        match self.fields {
            Some(fields) => of_batch(fields),
            // A message is never shorter.
            None => match MessageFields::ref_from_prefix(self.bytes) {
                Ok((fields, _)) => of_message(fields),
                Err(_) => of_message(&MessageFields::new_zeroed()),
            },
        }
    }
}

impl HeaderFields {
    pub(super) fn set_codec(&mut self, codec: Codec) {
        self.attributes.set(self.attributes.get() & !0b111 | i16::from(codec.id()));
    }

    /// The base of the deltas in the records.
    #[inline]
    pub(super) fn base(&self) -> Base {
        let append_time = self.attributes.get() & LOG_APPEND_TIME != 0;
        Base {
            offset: self.base_offset.get(),
            timestamp: if append_time { self.max_timestamp.get() } else { self.base_timestamp.get() },
            timestamp_mask: if append_time { 0 } else { -1 },
            sequence: self.base_sequence.get(),
        }
    }
}

impl MessageFields {
    fn timestamp(&self) -> i64 {
        if self.magic == 0 { -1 } else { self.timestamp.get() }
    }
}

impl PartialEq for BatchHeader<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for BatchHeader<'_> {}

show!(BatchHeader<'_>, |header| {
    start, magic: header.magic(), base_offset: header.base_offset(), batch_length: header.batch_length(),
    partition_leader_epoch: header.partition_leader_epoch(), crc: header.crc(), attributes: header.attributes(),
    last_offset_delta: header.last_offset_delta(), base_timestamp: header.base_timestamp(),
    max_timestamp: header.max_timestamp(), producer_id: header.producer_id(), producer_epoch: header.producer_epoch(),
    base_sequence: header.base_sequence(), records_count: header.records_count(),
});
