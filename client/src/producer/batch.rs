//! A record batch that is built, split and renumbered in place.
//!
//! Its memory holds the header and the records at the front, and the records' IDs at the back. The library's builder
//! would need a second buffer to take records out, which a producer with full memory does not have.

use crate::bytes::copy;
use core::cell::Cell;
use core::ops::Range;
use kafka_view::compression::Codec;
use kafka_view::records::{HEADER_LEN, ProduceHeader, RecordBatch, RecordPrefix};
use kafka_view::varint;

pub(super) const ID_LEN: usize = size_of::<u32>();

/// The bytes of a batch with one record, apart from its key, value and headers, at most.
pub(super) const OVERHEAD: usize = HEADER_LEN + 8 + ID_LEN;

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

    #[inline]
    fn add(&mut self, end: usize, timestamp: i64) {
        *self = Extent { len: end, count: self.count + 1, max_timestamp: self.max_timestamp.max(timestamp) };
    }
}

/// What lets a broker recognize a batch.
#[derive(Clone, Copy)]
pub(super) struct Numbers {
    pub producer_id: i64,
    pub epoch: i16,
    pub sequence: i32,
}

impl Numbers {
    pub const NONE: Self = Numbers { producer_id: -1, epoch: -1, sequence: -1 };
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

/// A record in a batch.
pub(super) struct Entry<'a> {
    pub id: u32,
    pub timestamp: i64,
    /// Its key, value and headers.
    pub content: &'a [u8],
}

impl<'a> Entry<'a> {
    pub fn key(&self) -> Option<&'a [u8]> {
        let (len, at) = varint::signed(self.content).ok()?;
        self.content.get(at..)?.get(..usize::try_from(len).ok()?)
    }
}

impl Batch {
    pub const fn new(base_timestamp: i64) -> Self {
        Batch { front: Extent::EMPTY, held_back: 0, finished: None, base_timestamp }
    }

    pub fn copy_of(batch: &RecordBatch<'_>, count: usize, id: u32, memory: &mut [u8]) -> Self {
        copy(memory, batch.as_bytes());
        set_id(memory, 0, id);
        let front = Extent { len: batch.size(), count, max_timestamp: batch.max_timestamp() };
        Batch { front, held_back: 0, finished: Some(batch.codec()), base_timestamp: batch.base_timestamp() }
    }

    pub fn can_split(&self) -> bool {
        self.finished.is_none() && self.front.count > 1
    }

    /// Adds a record if the batch stays within `limit`, and returns the place for its content.
    #[inline]
    pub fn push<'b>(
        &mut self,
        memory: &'b mut [u8],
        limit: usize,
        id: u32,
        timestamp: i64,
        content_len: usize,
    ) -> Option<&'b mut [u8]> {
        let Extent { len, count, .. } = self.front;
        let limit = limit.min(memory.len().checked_sub((count + 1) * ID_LEN)?);
        let timestamp_delta = timestamp.wrapping_sub(self.base_timestamp);
        let prefix = RecordPrefix { timestamp_delta, offset_delta: count.try_into().ok()?, content_len };
        let start = len + prefix.write(memory.get_mut(len..limit)?)?;
        let end = start.checked_add(content_len).filter(|end| *end <= limit)?;
        set_id(memory, count, id);
        self.front.add(end, timestamp);
        memory.get_mut(start..end)
    }

    /// Holds back the records beyond `limit`, but never the first.
    pub fn shorten(&mut self, memory: &[u8], limit: usize) {
        if self.front.len <= limit || !self.can_split() {
            return;
        }
        let count = core::mem::replace(&mut self.front, Extent::EMPTY).count;
        while self.front.count < count {
            let (timestamp, content) = self.read(memory, self.front.len);
            if self.front.count > 0 && content.end > limit {
                break;
            }
            self.front.add(content.end, timestamp);
        }
        self.held_back += count - self.front.count;
    }

    /// Keeps the records for which `keep` is true, and puts all of them into the front.
    pub fn retain(&mut self, memory: &mut [u8], keep: &mut dyn FnMut(&Entry<'_>) -> bool) {
        let count = self.front.count + self.held_back;
        *self = Batch::new(self.base_timestamp);
        let mut at = HEADER_LEN;
        for index in 0..count {
            let ((timestamp, content), id) = (self.read(memory, at), id(memory, index));
            at = content.end;
            if keep(&Entry { id, timestamp, content: memory.get(content.clone()).unwrap_or_default() }) {
                // The offset delta can only shrink, so the record's new start does not overwrite its content.
                self.push(memory, usize::MAX, id, timestamp, content.len());
                let cells = Cell::from_mut(&mut *memory).as_slice_of_cells();
                let to = cells.get(self.front.len.wrapping_sub(content.len())..).unwrap_or_default();
                to.iter().zip(cells.get(content).unwrap_or_default()).for_each(|(to, from)| to.set(from.get()));
            }
        }
    }

    pub fn first<'b>(&self, memory: &'b [u8]) -> Entry<'b> {
        let (timestamp, content) = self.read(memory, HEADER_LEN);
        Entry { id: id(memory, 0), timestamp, content: memory.get(content).unwrap_or_default() }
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

pub(super) fn id(memory: &[u8], index: usize) -> u32 {
    let bytes = memory.get(..memory.len().wrapping_sub(index * ID_LEN)).and_then(<[u8]>::last_chunk);
    bytes.map_or(0, |bytes| u32::from_ne_bytes(*bytes))
}

#[inline]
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
            let place = batch.push(&mut memory, usize::MAX, record.id, *timestamp, record.content_len()).unwrap();
            record.write_content(&mut Writer::new(place));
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

            let keep = |id: u32| id as usize >= count && id % 4 != 0;
            batch.retain(&mut memory, &mut |entry| keep(entry.id));
            records.retain(|(record, _)| keep(record.id));
            assert_front(&batch, &mut memory, &records);
        }
    }

    #[test]
    fn the_overhead_covers_any_single_record() {
        for len in [0, 60, 61, 8188, 8189, 1 << 20, 1 << 27] {
            assert!(Batch::new(5).push(&mut vec![0; len + OVERHEAD], usize::MAX, 0, 5, len).is_some());
        }
    }
}
