//! Delivers the records of one verified batch.
//!
//! The reader works through *runs* of whole records. An uncompressed batch is a single run. In a compressed batch, a run is what
//! one step of the decompressor has produced. The last record is a run of its own, so that it waits for the check of the record count.

use super::decompression::GrowingDecompressor;
use crate::fetched::buffer::{
    ENTRY_OVERHEAD, MAX_RECORD_PREFIX_LEN, check_record_count, count_whole_records, record_size_and_delta,
};
use crate::fetched::lane::Lane;
use crate::fetched::unreadable::Unreadable;
use crate::heap_bytes::HeapBytes;
use crate::slot::PartitionSlot;
use core::ops::Range;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchHeader, HEADER_LEN, Record};

/// A batch as the broker has sent it.
pub(super) struct WholeBatch {
    pub slot: PartitionSlot,
    pub lane: Lane,
    /// The length of `bytes` once the download is complete.
    pub len: usize,
    pub first_wanted_delta: i64,
    pub bytes: HeapBytes,
}

/// Reads the batch at the front of the queue.
pub(in crate::fetched) struct BatchReader {
    batch: Option<WholeBatch>,
    base_offset: i64,
    last_offset: i64,
    is_compressed: bool,
    /// The undelivered part of the run, in the batch's bytes or in the decompressor's window.
    run: Range<usize>,
    after_run: AfterRun,
    /// How many records follow the run of a compressed batch, according to the header.
    remaining_count: i64,
    max_record_len: usize,
    decompressor: GrowingDecompressor,
}

/// What follows the current run.
#[derive(Clone, Copy)]
enum AfterRun {
    CompressedRecords,
    EndOfBatch,
    /// The records through this offset are unreadable. The error is delivered in place of the next record.
    Error(Unreadable, i64),
    /// An error has been delivered.
    Nothing,
}

/// Where [`BatchReader::advance`] has arrived.
pub(super) enum BatchProgress {
    /// At a record, or at an error in its place.
    AtRecord(PartitionSlot),
    /// After an error, so the partition's later records must not be delivered.
    Failed(PartitionSlot),
    Finished,
}

impl BatchReader {
    pub(super) fn new(max_record_len: usize) -> Self {
        BatchReader {
            batch: None,
            base_offset: 0,
            last_offset: 0,
            is_compressed: false,
            run: 0..0,
            after_run: AfterRun::EndOfBatch,
            remaining_count: 0,
            max_record_len,
            decompressor: GrowingDecompressor::new(max_record_len),
        }
    }

    pub(super) fn partition(&self) -> Option<PartitionSlot> {
        self.batch.as_ref().map(|batch| batch.slot)
    }

    /// The partition of the batch, once an error has been delivered.
    pub(super) fn failed_partition(&self) -> Option<PartitionSlot> {
        self.partition().filter(|_| matches!(self.after_run, AfterRun::Nothing))
    }

    pub(super) fn start(&mut self, batch: WholeBatch) {
        debug_assert!(self.batch.is_none(), "the previous batch should be finished");
        self.after_run = self.find_first_run(&batch).unwrap_or_else(|cause| AfterRun::Error(cause, self.last_offset));
        self.batch = Some(batch);
    }

    fn find_first_run(&mut self, batch: &WholeBatch) -> Result<AfterRun, Unreadable> {
        let (header, mut records) = BatchHeader::decode_prefix(&batch.bytes)?;
        self.base_offset = header.base_offset();
        self.last_offset = header.last_offset();
        self.remaining_count = header.records_count().unwrap_or_default().into();
        self.is_compressed = header.codec() != Codec::None && !records.is_empty();
        if self.is_compressed {
            self.decompressor.start(header.codec());
            return Ok(AfterRun::CompressedRecords);
        }
        check_record_count(records, self.remaining_count)?;
        while let Some((size, _)) = record_size_and_delta(records).filter(|(_, delta)| batch.is_unwanted(*delta)) {
            records = records.get(size..).ok_or(Unreadable::Inconsistent)?;
        }
        self.run = batch.len - records.len()..batch.len;
        Ok(AfterRun::EndOfBatch)
    }

    /// Stops reading, and returns the batch.
    pub(super) fn finish(&mut self) -> Option<WholeBatch> {
        self.run = 0..0;
        self.after_run = AfterRun::EndOfBatch;
        self.decompressor.finish();
        self.batch.take()
    }

    pub(super) fn advance(&mut self) -> BatchProgress {
        let Some(slot) = self.partition() else { return BatchProgress::Finished };
        if self.run.is_empty() && matches!(self.after_run, AfterRun::CompressedRecords) {
            self.after_run = self.decompress_run().unwrap_or_else(|cause| AfterRun::Error(cause, self.last_offset));
        }
        match self.after_run {
            AfterRun::Nothing => BatchProgress::Failed(slot),
            AfterRun::EndOfBatch if self.run.is_empty() => BatchProgress::Finished,
            _ => BatchProgress::AtRecord(slot),
        }
    }

    fn decompress_run(&mut self) -> Result<AfterRun, Unreadable> {
        let Some(batch) = &mut self.batch else { return Ok(AfterRun::EndOfBatch) };
        let payload = batch.bytes.get(HEADER_LEN..).unwrap_or_default();
        self.decompressor.skip(self.run.end);
        self.run = 0..0;
        let (size, delta) = loop {
            let prefix = self.decompressor.fill(payload, MAX_RECORD_PREFIX_LEN)?;
            if prefix.is_empty() {
                check_record_count(&[], self.remaining_count)?;
                return Ok(AfterRun::EndOfBatch);
            }
            let (size, delta) = record_size_and_delta(prefix).ok_or(Unreadable::Inconsistent)?;
            if !batch.is_unwanted(delta) {
                break (size, delta);
            }
            self.decompressor.skip(size);
            self.remaining_count -= 1;
        };
        // From here on, a lower offset is an error.
        batch.first_wanted_delta = 0;
        if !(0..=self.last_offset - self.base_offset).contains(&delta) {
            return Err(Unreadable::Inconsistent);
        }
        if size > self.max_record_len {
            let cause = Unreadable::TooLarge { needed: size.saturating_add(ENTRY_OVERHEAD) };
            return Ok(AfterRun::Error(cause, self.base_offset + delta));
        }
        // One more byte shows whether the record is the last one.
        let records = match self.decompressor.fill(payload, size.saturating_add(1)) {
            // Skipping the record needs no memory, so the later records stay readable.
            Err(cause @ Unreadable::OutOfMemory { .. }) => return Ok(AfterRun::Error(cause, self.base_offset + delta)),
            result => result?,
        };
        if records.len() == size {
            check_record_count(records, self.remaining_count)?;
            self.run = 0..size;
            return Ok(AfterRun::EndOfBatch);
        }
        let (_, records) = records.split_last().ok_or(Unreadable::Inconsistent)?;
        let (count, rest) = count_whole_records(records);
        if count == 0 {
            return Err(Unreadable::Inconsistent);
        }
        self.remaining_count -= count;
        if self.remaining_count <= 0 {
            return Err(Unreadable::RecordCount);
        }
        self.run = 0..records.len() - rest.len();
        Ok(AfterRun::CompressedRecords)
    }
}

/// The front record. The methods of `RecordBuffer` with the same names describe these.
impl BatchReader {
    /// The partition of the next record or error, if that is ready without advancing.
    #[inline]
    pub fn ready_partition(&self) -> Option<PartitionSlot> {
        self.partition().filter(|_| !self.run.is_empty() || matches!(self.after_run, AfterRun::Error(..)))
    }

    /// The error in place of the next record, and the last offset that it affects.
    pub fn error(&self) -> Option<(Unreadable, i64)> {
        match self.after_run {
            AfterRun::Error(cause, last_offset) => Some((cause, last_offset)),
            _ => None,
        }
    }

    pub fn peek_offset(&self) -> Option<i64> {
        let (_, delta) = self.peek_size_and_delta()?;
        (0..=self.last_offset - self.base_offset).contains(&delta).then(|| self.base_offset + delta)
    }

    pub fn skip_record(&mut self) -> Result<(), Unreadable> {
        let record = self.peek_size_and_delta().filter(|(size, _)| *size <= self.run.len());
        let (size, _) = record.ok_or(Unreadable::Inconsistent)?;
        self.run.start += size;
        Ok(())
    }

    fn peek_size_and_delta(&self) -> Option<(usize, i64)> {
        let bytes = if self.is_compressed { self.decompressor.window() } else { &self.batch.as_ref()?.bytes };
        record_size_and_delta(bytes.get(self.run.clone())?)
    }

    #[inline(always)]
    pub fn pop_record(&mut self, min_offset: i64) -> Result<(Record<'_>, i32), (Unreadable, i64)> {
        let batch: &[u8] = self.batch.as_ref().map_or(&[], |batch| &batch.bytes);
        let bytes = if self.is_compressed { self.decompressor.window() } else { batch };
        let records = bytes.get(self.run.clone()).unwrap_or_default();
        let cause = match BatchHeader::decode_prefix(batch) {
            Ok((header, _)) => match header.decode_record(records) {
                Ok((record, rest))
                    if record.offset_delta >= 0 && (min_offset..=self.last_offset).contains(&record.offset) =>
                {
                    self.run.start = self.run.end - rest.len();
                    return Ok((record, header.partition_leader_epoch()));
                }
                Ok(_) => Unreadable::Inconsistent,
                Err(error) => error.into(),
            },
            Err(error) => error.into(),
        };
        let error = self.error().unwrap_or((cause, self.last_offset));
        self.run = 0..0;
        self.after_run = AfterRun::Nothing;
        Err(error)
    }
}

impl WholeBatch {
    fn is_unwanted(&self, offset_delta: i64) -> bool {
        (0..self.first_wanted_delta).contains(&offset_delta)
    }
}
