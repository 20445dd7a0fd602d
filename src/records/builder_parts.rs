//! The framing of batches and records, for producers that split and renumber batches in place.

use super::batch_header::{HeaderFields, MAGIC};
use super::build_error::BuildError;
use super::builder::{Deltas, length, seal};
use super::record_fields::{varint, varlong};
use crate::checksum::crc32c;
use crate::codec::Codec;
use crate::wire::Writer;
use zerocopy::FromZeros as _;

/// The header of a non-transactional batch for a Produce request, whose records you have written yourself.
///
/// Nothing checks that it matches the records. Prefer [`RecordBatchBuilder`](super::RecordBatchBuilder) unless you have
/// to take records out of a batch without a second buffer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ProduceHeader {
    /// How the records are compressed.
    pub codec: Codec,
    /// The number of records. Their offset deltas count from 0.
    pub records_count: usize,
    /// The base of the timestamp deltas, in milliseconds since the Unix epoch.
    pub base_timestamp: i64,
    /// The largest timestamp.
    pub max_timestamp: i64,
    /// The ID of an idempotent producer; -1 for none.
    pub producer_id: i64,
    /// The producer epoch; -1 for none.
    pub producer_epoch: i16,
    /// The sequence number of the first record; -1 for none.
    pub base_sequence: i32,
}

impl ProduceHeader {
    /// Writes the header, with its checksum, into the first 61 bytes of `batch`. The records fill the rest.
    ///
    /// # Errors
    /// The batch has no records, is too large for the format, or is shorter than a header.
    #[inline]
    pub fn seal(&self, batch: &mut [u8]) -> Result<(), BuildError> {
        let mut header = HeaderFields {
            partition_leader_epoch: (-1).into(),
            magic: MAGIC,
            last_offset_delta: length(self.records_count.checked_sub(1).ok_or(BuildError::NoRecords)?)?.into(),
            base_timestamp: self.base_timestamp.into(),
            max_timestamp: self.max_timestamp.into(),
            producer_id: self.producer_id.into(),
            producer_epoch: self.producer_epoch.into(),
            base_sequence: self.base_sequence.into(),
            records_count: length(self.records_count)?.into(),
            ..HeaderFields::new_zeroed()
        };
        header.set_codec(self.codec);
        seal(batch, batch.len(), header, crc32c).map(|_| ())
    }
}

show!(ProduceHeader, |header| {
    codec, records_count, base_timestamp, max_timestamp, producer_id, producer_epoch, base_sequence,
});

/// The bytes of a record before its key. They are all that changes when the record moves to another batch.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct RecordPrefix {
    /// The distance from the base timestamp of the batch, in milliseconds.
    pub timestamp_delta: i64,
    /// The distance from the base offset of the batch.
    pub offset_delta: i32,
    /// The size in bytes of the encoded key, value and headers that follow.
    pub content_len: usize,
}

impl RecordPrefix {
    /// Reads the prefix at the front of `bytes`, and returns it with its size. `None` if it is incomplete or invalid.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<(Self, usize)> {
        let mut counted = bytes;
        let length = usize::try_from(varint(&mut counted).ok()?).ok()?;
        let (_attributes, mut rest) = counted.split_first()?;
        let (timestamp_delta, offset_delta) = (varlong(&mut rest).ok()?, varint(&mut rest).ok()?);
        let content_len = length.checked_sub(counted.len().wrapping_sub(rest.len()))?;
        Some((RecordPrefix { timestamp_delta, offset_delta, content_len }, bytes.len().wrapping_sub(rest.len())))
    }

    /// Writes the prefix to the front of `buf`, and returns its size. `None` if it does not fit, or the record is too large
    /// for the format.
    #[must_use]
    #[inline]
    pub fn write(&self, buf: &mut [u8]) -> Option<usize> {
        let deltas = Deltas { length: 0, timestamp: self.timestamp_delta, offset: self.offset_delta };
        let mut w = Writer::new(buf, 0, false);
        w.varint(length(deltas.numbers_size().saturating_add(self.content_len)).ok()?);
        deltas.write_numbers(&mut w);
        w.finish().ok()
    }
}

show!(RecordPrefix, |prefix| { timestamp_delta, offset_delta, content_len });
