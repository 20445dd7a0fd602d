//! A record batch that is built, split and renumbered in place.
//!
//! Its memory holds the header and the records at the front, and the records' IDs at the back. The library's builder
//! would need a second buffer to take records out, which a producer with full memory does not have.

use crate::bytes::shift;
use core::ops::Range;
use kafka_view::compression::Codec;
use kafka_view::records::{HEADER_LEN, ProduceHeader, RecordBatch, RecordPrefix};
use kafka_view::varint;

pub(super) const ID_LEN: usize = size_of::<u32>();

/// The bytes of a batch with one record, apart from its key, value and headers, at most.
pub(super) const OVERHEAD: usize = HEADER_LEN + 8 + ID_LEN;

/// The bytes of a record before its content, at most: attributes, and three numbers.
const MAX_PREFIX_LEN: usize = 1 + 5 + 10 + 5;

/// Some or all records at the front of a batch.
#[derive(Clone, Copy)]
pub(super) struct Extent {
    /// The bytes, with the header.
    pub len: usize,
    pub count: usize,
    pub max_timestamp: i64,
}

impl Extent {
    const EMPTY: Self = Extent { len: HEADER_LEN, count: 0, max_timestamp: -1 };

    fn add(&mut self, end: usize, timestamp: i64) {
        *self = Extent { len: end, count: self.count + 1, max_timestamp: self.max_timestamp.max(timestamp) };
    }
}

/// What lets a broker recognize a batch.
#[derive(Clone, Copy)]
pub(crate) struct Numbers {
    pub producer_id: i64,
    pub epoch: i16,
    pub sequence: i32,
}

impl Numbers {
    pub const NONE: Self = Numbers { producer_id: -1, epoch: -1, sequence: -1 };
}

/// The sequence number that follows `count` records. It wraps from `i32::MAX` to 0.
pub(super) fn sequence_after(first: i32, count: usize) -> i32 {
    first.wrapping_add(i32::try_from(count).unwrap_or(i32::MAX)) & i32::MAX
}

#[derive(Clone, Copy)]
pub(super) struct Batch {
    /// The records that are sent and get an outcome together. That is all of them, unless the batch is too large.
    pub front: Extent,
    /// The number of records after those.
    pub held_back: usize,
    /// The codec of a batch that the application has finished. It has one ID, and its records are not read.
    pub finished: Option<Codec>,
    pub base_timestamp: i64,
}

/// What a batch needs to know of a record, apart from its content: the key, value and headers.
#[derive(Clone, Copy)]
pub(super) struct Head {
    pub id: u32,
    pub timestamp: i64,
    pub content_len: usize,
}

/// A record in a batch.
pub(super) struct Entry {
    pub head: Head,
    /// Where its content lies in the batch's memory.
    pub content: Range<usize>,
}

impl Entry {
    pub fn key<'a>(&self, memory: &'a [u8]) -> Option<&'a [u8]> {
        let content = memory.get(self.content.clone())?;
        let (len, at) = varint::signed(content).ok()?;
        content.get(at..)?.get(..usize::try_from(len).ok()?)
    }
}

/// Goes through all records of a batch, and makes a batch of those to keep, in the same memory.
pub(super) struct Sieve {
    kept: Batch,
    at: usize,
    indices: Range<usize>,
}

impl Sieve {
    pub fn new(batch: &Batch) -> Self {
        Sieve { kept: Batch::new(batch.base_timestamp), at: HEADER_LEN, indices: 0..batch.record_count() }
    }

    #[inline(never)]
    pub fn next(&mut self, memory: &[u8]) -> Option<Entry> {
        let (id, (timestamp, content)) = (id(memory, self.indices.next()?), self.kept.read(memory, self.at));
        self.at = content.end;
        Some(Entry { head: Head { id, timestamp, content_len: content.len() }, content })
    }

    /// Whether the latest entry is the first, so that the batch is still as it was.
    pub fn is_at_first(&self) -> bool {
        self.indices.start == 1
    }

    /// Keeps the latest entry.
    pub fn keep(&mut self, memory: &mut [u8], entry: &Entry) {
        // The offset delta can only shrink, so the record's new start does not overwrite its content.
        self.kept.push(memory, usize::MAX, &entry.head);
        shift(memory, entry.content.clone(), self.kept.front.len.wrapping_sub(entry.head.content_len));
    }

    pub fn finish(self) -> Batch {
        self.kept
    }
}

impl Batch {
    pub const fn new(base_timestamp: i64) -> Self {
        Batch { front: Extent::EMPTY, held_back: 0, finished: None, base_timestamp }
    }

    /// Describes a finished batch. [`copy`] writes its memory.
    pub fn finished(batch: &RecordBatch<'_>, count: usize) -> Self {
        let front = Extent { len: batch.size(), count, max_timestamp: batch.max_timestamp() };
        Batch { front, held_back: 0, finished: Some(batch.codec()), base_timestamp: batch.base_timestamp() }
    }

    /// The number of records, including those that are held back.
    pub fn record_count(&self) -> usize {
        self.front.count + self.held_back
    }

    /// The bytes that its records and their IDs take, while none is held back.
    pub fn memory_len(&self) -> usize {
        debug_assert!(self.held_back == 0 && self.finished.is_none());
        self.front.len + self.front.count * ID_LEN
    }

    /// Like `memory_len`, with one more record.
    pub fn memory_len_with(&self, head: &Head) -> usize {
        let prefix_len = self.prefix(head).and_then(|prefix| prefix.write(&mut [0; MAX_PREFIX_LEN]));
        (self.memory_len() + ID_LEN).saturating_add(prefix_len.unwrap_or(usize::MAX)).saturating_add(head.content_len)
    }

    /// Moves the IDs from the back of a memory of one length to the back of one of another.
    pub fn move_ids(&self, memory: &mut [u8], from_len: usize, to_len: usize) {
        let len = self.front.count * ID_LEN;
        shift(memory, from_len.wrapping_sub(len)..from_len, to_len.wrapping_sub(len));
    }

    fn prefix(&self, head: &Head) -> Option<RecordPrefix> {
        let (timestamp_delta, content_len) = (head.timestamp.wrapping_sub(self.base_timestamp), head.content_len);
        Some(RecordPrefix { timestamp_delta, offset_delta: self.front.count.try_into().ok()?, content_len })
    }

    pub fn can_split(&self) -> bool {
        self.finished.is_none() && self.front.count > 1
    }

    /// Adds a record if the batch stays within `limit`, and returns the place for its content.
    #[cfg_attr(target_os = "none", inline(never))]
    pub fn push<'b>(&mut self, memory: &'b mut [u8], limit: usize, head: &Head) -> Option<&'b mut [u8]> {
        let Extent { len, count, .. } = self.front;
        let limit = limit.min(memory.len().checked_sub((count + 1) * ID_LEN)?);
        let start = len + self.prefix(head)?.write(memory.get_mut(len..limit)?)?;
        let end = start.checked_add(head.content_len).filter(|end| *end <= limit)?;
        set_id(memory, count, head.id);
        self.front.add(end, head.timestamp);
        memory.get_mut(start..end)
    }

    /// Holds back the records beyond `limit`, but never the first.
    pub fn shorten(&mut self, memory: &[u8], limit: usize) {
        if self.front.len <= limit || !self.can_split() {
            return;
        }
        self.held_back += self.front.count;
        self.front = Extent::EMPTY;
        self.extend_front(memory, limit);
    }

    /// Moves held-back records to the front while it stays within `limit`. An empty front always gets one.
    pub fn extend_front(&mut self, memory: &[u8], limit: usize) {
        while self.held_back > 0 {
            let (timestamp, content) = self.read(memory, self.front.len);
            if self.front.count > 0 && content.end > limit {
                break;
            }
            self.front.add(content.end, timestamp);
            self.held_back -= 1;
        }
    }

    /// Drops the front, and puts the records that were held back into its place.
    pub fn drop_front(&mut self, memory: &mut [u8]) {
        let (mut sieve, mut dropped) = (Sieve::new(self), 0..self.front.count);
        while let Some(entry) = sieve.next(memory) {
            if dropped.next().is_none() {
                sieve.keep(memory, &entry);
            }
        }
        *self = sieve.finish();
    }

    pub fn first_key<'b>(&self, memory: &'b [u8]) -> Option<&'b [u8]> {
        Sieve::new(self).next(memory)?.key(memory)
    }

    /// The timestamp and the content of the record at a position.
    fn read(&self, memory: &[u8], at: usize) -> (i64, Range<usize>) {
        let (prefix, len) = memory.get(at..).and_then(RecordPrefix::read).unwrap_or_default();
        (self.base_timestamp.wrapping_add(prefix.timestamp_delta), at + len..at + len + prefix.content_len)
    }

    /// Writes the header and the checksum of the front.
    pub fn seal(&self, memory: &mut [u8], numbers: &Numbers) {
        let header = ProduceHeader {
            codec: self.finished.unwrap_or(Codec::None),
            records_count: self.front.count,
            base_timestamp: self.base_timestamp,
            max_timestamp: self.front.max_timestamp,
            producer_id: numbers.producer_id,
            producer_epoch: numbers.epoch,
            base_sequence: numbers.sequence,
        };
        // Only a batch above 2 GiB fails, and no request can carry that.
        let _ = header.seal(memory.get_mut(..self.front.len).unwrap_or_default());
    }
}

/// Writes the memory of a finished batch.
pub(super) fn copy(batch: &RecordBatch<'_>, id: u32, memory: &mut [u8]) {
    crate::bytes::copy(memory, batch.as_bytes());
    set_id(memory, 0, id);
}

pub(super) fn id(memory: &[u8], index: usize) -> u32 {
    let bytes = memory.get(..memory.len().wrapping_sub(index * ID_LEN)).and_then(<[u8]>::last_chunk);
    bytes.map_or(0, |bytes| u32::from_ne_bytes(*bytes))
}

fn set_id(memory: &mut [u8], index: usize, id: u32) {
    let end = memory.len().wrapping_sub(index * ID_LEN);
    if let Some(bytes) = memory.get_mut(..end).and_then(<[u8]>::last_chunk_mut) {
        *bytes = id.to_ne_bytes();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{bytes::Writer, producer::Record};
    use kafka_view::records::{BatchSettings, Batches, NewRecord, RecordBatchBuilder, RecordHeader};
    use std::{vec, vec::Vec};

    /// Records whose lengths, offsets and timestamps cross the sizes of varints.
    fn records<'a>(headers: &'a [RecordHeader<'a>]) -> Vec<(Record<'a>, NewRecord<'a>)> {
        static BYTES: [u8; 200] = [7; 200];
        let pair = |id: usize| {
            let (timestamp, key, value) = ([1000, -1, 1064, i64::MAX, 999][id % 5], &BYTES[..id % 4], &BYTES[..id]);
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

    fn build(records: &[(Record<'_>, NewRecord<'_>)]) -> (Batch, Vec<u8>) {
        let (mut batch, mut memory) = (Batch::new(1000), vec![0; 30_000]);
        for (record, NewRecord { timestamp, .. }) in records {
            let head = Head { id: record.id, timestamp: *timestamp, content_len: record.content_len() };
            let expected = batch.memory_len_with(&head);
            record.write_content(&mut Writer::new(batch.push(&mut memory, usize::MAX, &head).unwrap()));
            assert_eq!(batch.memory_len(), expected);
        }
        (batch, memory)
    }

    fn assert_front(batch: &Batch, memory: &mut [u8], expected: &[(Record<'_>, NewRecord<'_>)]) {
        batch.seal(memory, &Numbers::NONE);
        let view = Batches::new(&memory[..batch.front.len]).next().unwrap().unwrap();
        view.verify_crc().unwrap();
        assert_eq!(Some(view.max_timestamp()), expected.iter().map(|(_, record)| record.timestamp).max());
        assert_eq!(view.records().unwrap().count(), expected.len());
        for (index, (read, (sent, record))) in view.records().unwrap().zip(expected).enumerate() {
            assert_eq!(NewRecord::from(read.unwrap()), NewRecord { offset: Some(index as i64), ..*record });
            assert_eq!(id(memory, index), sent.id);
        }
    }

    #[test]
    fn the_bytes_are_those_of_the_librarys_builder() {
        let headers = [RecordHeader::new("a", Some(b"b")), RecordHeader::new("", None)];
        let records = records(&headers);
        let (batch, mut memory) = build(&records);
        batch.seal(&mut memory, &Numbers { producer_id: 1, epoch: 2, sequence: 3 });
        let mut buffer = vec![0; memory.len()];
        let settings = BatchSettings { producer_id: 1, producer_epoch: 2, base_sequence: 3, ..Default::default() };
        let mut builder = RecordBatchBuilder::new(&mut buffer, settings).unwrap();
        records.iter().for_each(|(_, record)| builder.push(record).unwrap());
        assert_eq!(&memory[..batch.front.len], builder.finish().unwrap().as_bytes());
    }

    #[test]
    fn splitting_and_filtering_keep_records_and_ids() {
        for limit in (0..14_000).step_by(777) {
            let mut records = records(&[]);
            let (mut batch, mut memory) = build(&records);
            batch.shorten(&memory, limit);
            let Extent { len, count, .. } = batch.front;
            assert!(len <= limit || count == 1);
            assert_front(&batch, &mut memory, &records[..count]);

            batch.drop_front(&mut memory);
            let mut sieve = Sieve::new(&batch);
            while let Some(entry) = sieve.next(&memory) {
                if entry.head.id % 4 != 0 {
                    sieve.keep(&mut memory, &entry);
                }
            }
            batch = sieve.finish();
            records.retain(|(record, _)| record.id as usize >= count && record.id % 4 != 0);
            assert_front(&batch, &mut memory, &records);
        }
    }

    #[test]
    fn the_overhead_covers_any_single_record() {
        for len in [0, 60, 61, 8188, 8189, 1 << 20, 1 << 27] {
            assert!(Batch::new(5).memory_len_with(&Head { id: 0, timestamp: 5, content_len: len }) <= len + OVERHEAD);
        }
    }
}
