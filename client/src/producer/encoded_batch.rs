//! The bytes of a record batch, which is built, split and renumbered in place.
//!
//! A batch's memory starts with the header and the records, and ends with the records' IDs in reverse order. A batch that is
//! too large is split into its *front*, which is sent, and the records after it, which are *held back*.
//!
//! The batch builder of `kafka_view` is not used, because it needs a second buffer to remove records, and a producer whose memory
//! is full has no such buffer.

use crate::bytes::copy_within;
use core::ops::Range;
use kafka_view::compression::Codec;
use kafka_view::records::{HEADER_LEN, ProduceHeader, RecordBatch, RecordPrefix};
use kafka_view::varint;

pub(super) const ID_LEN: usize = size_of::<u32>();

/// The most bytes that a batch with one record needs beyond the record's key, value and headers.
pub(super) const SINGLE_RECORD_OVERHEAD: usize = HEADER_LEN + 8 + ID_LEN;

/// The most bytes of a record before its content: attributes, length, timestamp delta and offset delta.
const MAX_PREFIX_LEN: usize = 1 + 5 + 10 + 5;

/// The first records of a batch, or all of them.
#[derive(Clone, Copy)]
pub(super) struct BatchFront {
    /// The length in bytes, including the batch header.
    pub len: usize,
    pub count: usize,
    pub max_timestamp: i64,
}

impl BatchFront {
    const EMPTY: Self = BatchFront { len: HEADER_LEN, count: 0, max_timestamp: -1 };

    fn add_record(&mut self, end: usize, timestamp: i64) {
        *self = BatchFront { len: end, count: self.count + 1, max_timestamp: self.max_timestamp.max(timestamp) };
    }
}

/// The fields of a batch header by which a broker detects duplicates: producer ID, epoch and base sequence.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct ProducerFields {
    pub producer_id: i64,
    pub epoch: i16,
    pub sequence: i32,
}

impl ProducerFields {
    pub const NONE: Self = ProducerFields { producer_id: -1, epoch: -1, sequence: -1 };
}

/// The sequence number that follows `count` records. It wraps from `i32::MAX` to 0.
pub(super) fn sequence_after(first: i32, count: usize) -> i32 {
    first.wrapping_add(i32::try_from(count).unwrap_or(i32::MAX)) & i32::MAX
}

/// Describes the records in a batch's memory. The memory itself is passed to each method.
#[derive(Clone, Copy)]
pub(super) struct EncodedBatch {
    /// The records that are sent and get an outcome together. That is all of them, unless the batch is too large.
    pub front: BatchFront,
    /// The number of records after the front.
    pub held_back_count: usize,
    /// The codec of a *finished* batch, which is one that the application has encoded. Such a batch has one ID for all records,
    /// and its records are never read.
    pub finished_codec: Option<Codec>,
    pub base_timestamp: i64,
}

/// What a batch needs to know about a record, apart from its *content*: the key, value and headers.
#[derive(Clone, Copy)]
pub(super) struct RecordInfo {
    pub id: u32,
    pub timestamp: i64,
    pub content_len: usize,
}

/// A record in a batch.
pub(super) struct BatchedRecord {
    pub info: RecordInfo,
    /// Where its content lies in the batch's memory.
    pub content: Range<usize>,
}

impl BatchedRecord {
    pub fn key<'a>(&self, memory: &'a [u8]) -> Option<&'a [u8]> {
        let content = memory.get(self.content.clone())?;
        let (len, position) = varint::signed(content).ok()?;
        content.get(position..)?.get(..usize::try_from(len).ok()?)
    }
}

/// Iterates over the records of a batch, and rebuilds the batch in the same memory from the records that the caller keeps.
pub(super) struct InPlaceRecordFilter {
    kept: EncodedBatch,
    position: usize,
    indices: Range<usize>,
}

impl InPlaceRecordFilter {
    pub fn new(batch: &EncodedBatch) -> Self {
        InPlaceRecordFilter {
            kept: EncodedBatch::new(batch.base_timestamp),
            position: HEADER_LEN,
            indices: 0..batch.record_count(),
        }
    }

    #[inline(never)]
    pub fn next(&mut self, memory: &[u8]) -> Option<BatchedRecord> {
        let id = record_id(memory, self.indices.next()?);
        let (timestamp, content) = self.kept.read_record_at(memory, self.position);
        self.position = content.end;
        Some(BatchedRecord { info: RecordInfo { id, timestamp, content_len: content.len() }, content })
    }

    /// Whether `next` has returned only the first record, so that the batch is still unchanged.
    pub fn is_at_first(&self) -> bool {
        self.indices.start == 1
    }

    /// Keeps the record that `next` has just returned.
    pub fn keep(&mut self, memory: &mut [u8], entry: &BatchedRecord) {
        // The offset delta can only shrink, so the record's new start does not overwrite its content.
        self.kept.push_record(memory, usize::MAX, &entry.info);
        copy_within(memory, entry.content.clone(), self.kept.front.len.wrapping_sub(entry.info.content_len));
    }

    pub fn into_kept_batch(self) -> EncodedBatch {
        self.kept
    }
}

impl EncodedBatch {
    pub const fn new(base_timestamp: i64) -> Self {
        EncodedBatch { front: BatchFront::EMPTY, held_back_count: 0, finished_codec: None, base_timestamp }
    }

    /// Describes a finished batch. [`copy_finished_batch`] writes its memory.
    pub fn from_finished(batch: &RecordBatch<'_>, count: usize) -> Self {
        let front = BatchFront { len: batch.size(), count, max_timestamp: batch.max_timestamp() };
        EncodedBatch {
            front,
            held_back_count: 0,
            finished_codec: Some(batch.codec()),
            base_timestamp: batch.base_timestamp(),
        }
    }

    /// The number of records, including those that are held back.
    pub fn record_count(&self) -> usize {
        self.front.count + self.held_back_count
    }

    /// The bytes of the header, the records and their IDs. No record may be held back.
    pub fn memory_len(&self) -> usize {
        debug_assert!(self.held_back_count == 0 && self.finished_codec.is_none());
        self.front.len + self.front.count * ID_LEN
    }

    /// Like `memory_len`, with one more record.
    pub fn memory_len_with_record(&self, record: &RecordInfo) -> usize {
        let prefix_len = self.next_record_prefix(record).and_then(|prefix| prefix.write(&mut [0; MAX_PREFIX_LEN]));
        (self.memory_len() + ID_LEN).saturating_add(prefix_len.unwrap_or(usize::MAX)).saturating_add(record.content_len)
    }

    /// The memory that the batch needs with one more record. Returns `None` if that exceeds `max_len`, or if the batch's size on
    /// the wire, which leaves out the IDs, would exceed `limit`.
    pub fn memory_len_if_record_fits(&self, record: &RecordInfo, max_len: usize, limit: usize) -> Option<usize> {
        let len = self.memory_len_with_record(record);
        let wire_len = len - (self.front.count + 1) * ID_LEN;
        (len <= max_len && wire_len <= limit).then_some(len)
    }

    /// Moves the IDs to the new end of the batch's memory, whose length changes from `from_len` to `to_len`.
    pub fn move_record_ids(&self, memory: &mut [u8], from_len: usize, to_len: usize) {
        let len = self.front.count * ID_LEN;
        copy_within(memory, from_len.wrapping_sub(len)..from_len, to_len.wrapping_sub(len));
    }

    fn next_record_prefix(&self, record: &RecordInfo) -> Option<RecordPrefix> {
        let timestamp_delta = record.timestamp.wrapping_sub(self.base_timestamp);
        let content_len = record.content_len;
        Some(RecordPrefix { timestamp_delta, offset_delta: self.front.count.try_into().ok()?, content_len })
    }

    /// Whether the application has compressed the batch itself.
    pub fn is_precompressed(&self) -> bool {
        !matches!(self.finished_codec, None | Some(Codec::None))
    }

    pub fn can_split(&self) -> bool {
        self.finished_codec.is_none() && self.front.count > 1
    }

    /// The length of the shortest front to which the batch can be split.
    pub fn min_front_len(&self, memory: &[u8]) -> usize {
        if self.can_split() { self.read_record_at(memory, HEADER_LEN).1.end } else { self.front.len }
    }

    /// Adds a record if it fits into `memory` and the batch stays within `limit` bytes. Returns the bytes into which the caller
    /// has to write the record's content.
    pub fn push_record<'b>(&mut self, memory: &'b mut [u8], limit: usize, record: &RecordInfo) -> Option<&'b mut [u8]> {
        let BatchFront { len, count, .. } = self.front;
        let limit = limit.min(memory.len().checked_sub((count + 1) * ID_LEN)?);
        let start = len + self.next_record_prefix(record)?.write(memory.get_mut(len..limit)?)?;
        let end = start.checked_add(record.content_len).filter(|end| *end <= limit)?;
        store_id_in_trailer(memory, count, record.id);
        self.front.add_record(end, record.timestamp);
        memory.get_mut(start..end)
    }

    /// Holds back the records beyond `limit`, but never the first.
    pub fn shorten_front(&mut self, memory: &[u8], limit: usize) {
        if self.front.len <= limit || !self.can_split() {
            return;
        }
        self.held_back_count += self.front.count;
        self.front = BatchFront::EMPTY;
        self.extend_front(memory, limit);
    }

    /// Moves held-back records to the front while it stays within `limit`. An empty front always gets one.
    pub fn extend_front(&mut self, memory: &[u8], limit: usize) {
        while self.held_back_count > 0 {
            let (timestamp, content) = self.read_record_at(memory, self.front.len);
            if self.front.count > 0 && content.end > limit {
                break;
            }
            self.front.add_record(content.end, timestamp);
            self.held_back_count -= 1;
        }
    }

    /// Drops the front, and moves the held-back records into its place.
    pub fn drop_front(&mut self, memory: &mut [u8]) {
        let mut filter = InPlaceRecordFilter::new(self);
        let mut to_drop = self.front.count;
        while let Some(entry) = filter.next(memory) {
            if to_drop > 0 {
                to_drop -= 1;
            } else {
                filter.keep(memory, &entry);
            }
        }
        *self = filter.into_kept_batch();
    }

    pub fn first_key<'b>(&self, memory: &'b [u8]) -> Option<&'b [u8]> {
        InPlaceRecordFilter::new(self).next(memory)?.key(memory)
    }

    /// The timestamp of the record that starts at `position`, and where its content lies.
    fn read_record_at(&self, memory: &[u8], position: usize) -> (i64, Range<usize>) {
        let (prefix, len) = memory.get(position..).and_then(RecordPrefix::read).unwrap_or_default();
        (self.base_timestamp.wrapping_add(prefix.timestamp_delta), position + len..position + len + prefix.content_len)
    }

    /// Writes the header and the checksum of the front.
    pub fn seal(&self, memory: &mut [u8], fields: &ProducerFields) {
        let header = ProduceHeader {
            codec: self.finished_codec.unwrap_or(Codec::None),
            records_count: self.front.count,
            base_timestamp: self.base_timestamp,
            max_timestamp: self.front.max_timestamp,
            producer_id: fields.producer_id,
            producer_epoch: fields.epoch,
            base_sequence: fields.sequence,
        };
        // Only a batch above 2 GiB fails, and no request can carry that.
        let _ = header.seal(memory.get_mut(..self.front.len).unwrap_or_default());
    }
}

/// Writes the memory of a finished batch.
pub(super) fn copy_finished_batch(batch: &RecordBatch<'_>, id: u32, memory: &mut [u8]) {
    crate::bytes::copy(memory, batch.as_bytes());
    store_id_in_trailer(memory, 0, id);
}

/// The application's ID for the record at `index`.
pub(super) fn record_id(memory: &[u8], index: usize) -> u32 {
    let bytes = memory.get(..memory.len().wrapping_sub(index * ID_LEN)).and_then(<[u8]>::last_chunk);
    bytes.map_or(0, |bytes| u32::from_ne_bytes(*bytes))
}

fn store_id_in_trailer(memory: &mut [u8], index: usize, id: u32) {
    let end = memory.len().wrapping_sub(index * ID_LEN);
    if let Some(bytes) = memory.get_mut(..end).and_then(<[u8]>::last_chunk_mut) {
        *bytes = id.to_ne_bytes();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{bytes::CountingWriter, producer::Record};
    use kafka_view::records::{BatchSettings, Batches, NewRecord, RecordBatchBuilder, RecordHeader};
    use std::{vec, vec::Vec};

    /// Records whose lengths, offsets and timestamps cross the sizes of varints.
    fn records<'a>(headers: &'a [RecordHeader<'a>]) -> Vec<(Record<'a>, NewRecord<'a>)> {
        static BYTES: [u8; 200] = [7; 200];
        let pair = |id: usize| {
            let timestamp = [1000, -1, 1064, i64::MAX, 999][id % 5];
            let key = &BYTES[..id % 4];
            let value = &BYTES[..id];
            let (record, key, value) = match id % 3 {
                0 => (Record::new("t", value), None, Some(value)),
                1 => (Record::new("t", value).key(key), Some(key), Some(value)),
                _ => (Record::tombstone("t", key), Some(key), None),
            };
            let headers = &headers[..id % 7 % (headers.len() + 1)];
            (
                record.headers(headers).id(id as u32),
                NewRecord { timestamp, key, value, headers: headers.into(), offset: None },
            )
        };
        (0..200).map(pair).collect()
    }

    fn build(records: &[(Record<'_>, NewRecord<'_>)]) -> (EncodedBatch, Vec<u8>) {
        let mut batch = EncodedBatch::new(1000);
        let mut memory = vec![0; 30_000];
        for (record, NewRecord { timestamp, .. }) in records {
            let info = RecordInfo { id: record.id, timestamp: *timestamp, content_len: record.content_len() };
            let expected = batch.memory_len_with_record(&info);
            record.write_content(&mut CountingWriter::new(batch.push_record(&mut memory, usize::MAX, &info).unwrap()));
            assert_eq!(batch.memory_len(), expected);
        }
        (batch, memory)
    }

    fn assert_front(batch: &EncodedBatch, memory: &mut [u8], expected: &[(Record<'_>, NewRecord<'_>)]) {
        batch.seal(memory, &ProducerFields::NONE);
        let view = Batches::new(&memory[..batch.front.len]).next().unwrap().unwrap();
        view.verify_crc().unwrap();
        assert_eq!(Some(view.max_timestamp()), expected.iter().map(|(_, record)| record.timestamp).max());
        assert_eq!(view.records().unwrap().count(), expected.len());
        for (index, (read, (sent, record))) in view.records().unwrap().zip(expected).enumerate() {
            assert_eq!(NewRecord::from(read.unwrap()), NewRecord { offset: Some(index as i64), ..*record });
            assert_eq!(record_id(memory, index), sent.id);
        }
    }

    #[test]
    fn the_bytes_are_those_of_the_librarys_builder() {
        let headers = [RecordHeader::new("a", Some(b"b")), RecordHeader::new("", None)];
        let records = records(&headers);
        let (batch, mut memory) = build(&records);
        batch.seal(&mut memory, &ProducerFields { producer_id: 1, epoch: 2, sequence: 3 });
        let mut buffer = vec![0; memory.len()];
        let settings = BatchSettings { producer_id: 1, producer_epoch: 2, base_sequence: 3, ..Default::default() };
        let mut builder = RecordBatchBuilder::new(&mut buffer, settings).unwrap();
        for (_, record) in records.iter() {
            builder.push(record).unwrap();
        }
        assert_eq!(&memory[..batch.front.len], builder.finish().unwrap().as_bytes());
    }

    #[test]
    fn splitting_and_filtering_keep_records_and_ids() {
        for limit in (0..14_000).step_by(777) {
            let mut records = records(&[]);
            let (mut batch, mut memory) = build(&records);
            batch.shorten_front(&memory, limit);
            let BatchFront { len, count, .. } = batch.front;
            assert!(len <= limit || count == 1);
            assert_front(&batch, &mut memory, &records[..count]);

            batch.drop_front(&mut memory);
            let mut filter = InPlaceRecordFilter::new(&batch);
            while let Some(entry) = filter.next(&memory) {
                if entry.info.id % 4 != 0 {
                    filter.keep(&mut memory, &entry);
                }
            }
            batch = filter.into_kept_batch();
            records.retain(|(record, _)| record.id as usize >= count && record.id % 4 != 0);
            assert_front(&batch, &mut memory, &records);
        }
    }

    #[test]
    fn the_overhead_covers_any_single_record() {
        for len in [0, 60, 61, 8188, 8189, 1 << 20, 1 << 27] {
            assert!(
                EncodedBatch::new(5).memory_len_with_record(&RecordInfo { id: 0, timestamp: 5, content_len: len })
                    <= len + SINGLE_RECORD_OVERHEAD
            );
        }
    }
}
