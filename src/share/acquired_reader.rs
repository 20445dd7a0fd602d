//! Reads the acquired records of a partition that is in memory.

use super::acknowledgements::Acknowledgements;
use super::batch_cursor::BatchCursor;
use super::range_cursor::RangeCursor;
use super::share_error::ShareError;
use crate::broker_error::{BrokerError, ErrorScope};
use crate::compression::{DecompressError, DecompressErrorKind::MemoryTooSmall, Decompressor};
use crate::messages::share_fetch::{AcknowledgeType, AcquiredRecordsView, PartitionDataView};
use crate::read_error::ReadError;
use crate::records::{Batches, Record};
use crate::wire::{ArrayIter, SMALL};
use core::ops::Deref;

impl<'a> PartitionDataView<'a> {
    /// Reads the records that the member has acquired. The [`share`](crate::share) module has an example.
    ///
    /// Only compressed batches use `decompressor`. This [table](crate::compression#memory) shows how much memory it
    /// needs; a compressed message of magic 0 or 1 has to fit as a whole.
    ///
    /// # Errors
    /// The partition's `error_code`. Check `acknowledge_error_code` separately: it concerns earlier records.
    #[cfg_attr(not(kafka_view_small), inline)]
    pub fn acquired<'w>(&self, decompressor: &'a mut Decompressor<'w>) -> Result<AcquiredReader<'a, 'w>, BrokerError> {
        ErrorScope::Partition { index: self.partition_index }.check(self.error_code)?;
        Ok(AcquiredReader {
            ranges: self.acquired_records.iter(),
            range: RangeCursor::new(),
            batches: self.records.unwrap_or_default().batches(),
            previous_last: -1,
            records: BatchCursor::new(decompressor),
            state: State::BETWEEN_BATCHES,
        })
    }
}

/// Reads the acquired records of a partition in order, with any codec. [`PartitionDataView::acquired`] creates it.
///
/// It verifies the checksum of a batch before it returns a record from it, and does not decompress batches without
/// acquired offsets. It is not an [`Iterator`], because a decompressed record is only valid until the next call.
pub struct AcquiredReader<'a, 'w> {
    ranges: ArrayIter<'a, AcquiredRecordsView<'a>>,
    range: RangeCursor,
    batches: Batches<'a>,
    /// The last offset of the latest batch that was intact and in order.
    previous_last: i64,
    records: BatchCursor<'a, 'w>,
    state: State,
}

struct State {
    /// The last offset of the batch that is being read, if any.
    last_offset: Option<i64>,
    /// How to acknowledge the offsets before the next record.
    missing: AcknowledgeType,
}

impl State {
    const BETWEEN_BATCHES: Self = State { last_offset: None, missing: AcknowledgeType::GAP };
    /// No more batches follow, so nothing is known about the remaining offsets.
    const END: Self = State { last_offset: Some(i64::MAX), missing: AcknowledgeType::RELEASE };

    /// Whether a batch is being read that ends at or after this offset.
    #[inline]
    fn covers(&self, offset: i64) -> bool {
        self.last_offset.is_some_and(|last| offset <= last)
    }

    /// Gives up the batch. Its header may be wrong, so any offset before the next good record may have been in it.
    fn fail(&mut self, error: impl Into<ShareError>) -> ShareError {
        *self = State { last_offset: None, missing: AcknowledgeType::RELEASE };
        error.into()
    }
}

impl AcquiredReader<'_, '_> {
    /// Returns the next acquired record, or `None` after the last one.
    ///
    /// It adds the [offsets without a record](crate::share#offsets-without-a-record) that it passes to `acks`, so read
    /// up to `None`. The record itself stays locked until you acknowledge it. A program that only observes traffic can
    /// pass `Acknowledgements::<0>`.
    ///
    /// # Errors
    /// [`Batch`](ShareError::Batch), [`BatchOrder`](ShareError::BatchOrder) or [`InvalidRange`](ShareError::InvalidRange).
    /// None ends the partition: further calls release what could not be read, and continue after it. A record that is
    /// too large for the decompressor's memory is released alone. A truncated last batch is not an error.
    ///
    /// Each release uses up a delivery, so stop at an error of [configuration](ShareError::is_configuration).
    #[cfg_attr(not(kafka_view_small), inline(always))]
    pub fn next_record<const N: usize>(
        &mut self,
        acks: &mut Acknowledgements<N>,
    ) -> Result<Option<AcquiredRecord<'_>>, ShareError> {
        if SMALL {
            return self.find_record(acks);
        }
        let Some(wanted) = self.wanted_offset()? else { return Ok(None) };
        // Nearly always, the batch's next record is the wanted one. Only that case is inlined into the caller's loop.
        if !self.records.is_compressed() {
            if let Some(record) = self.records.take_plain(wanted) {
                let delivery_count = self.deliver(wanted);
                return Ok(Some(AcquiredRecord { record, delivery_count }));
            }
        } else if let Some(layout) = self.records.peek_decompressed(wanted) {
            let delivery_count = self.deliver(wanted);
            return Ok(Some(AcquiredRecord { record: self.records.take_decompressed(layout), delivery_count }));
        }
        // Rebuilding the result field by field keeps the records above in registers.
        let Some(found) = self.find_record(acks)? else { return Ok(None) };
        Ok(Some(AcquiredRecord { record: Record { ..found.record }, ..found }))
    }

    /// Same as [`seek_batch`](Self::seek_batch), but inlines the case where the current range and batch contain the offset.
    #[inline(always)]
    fn wanted_offset(&mut self) -> Result<Option<i64>, ShareError> {
        match self.range.peek() {
            Some(wanted) if self.state.covers(wanted) => Ok(Some(wanted)),
            _ => self.seek_batch(),
        }
    }

    /// Skips the ranges and the batches that have no more acquired offsets, and returns the next acquired offset.
    #[cfg_attr(not(kafka_view_small), cold)]
    #[cfg_attr(kafka_view_small, inline)]
    fn seek_batch(&mut self) -> Result<Option<i64>, ShareError> {
        loop {
            match self.range.peek() {
                Some(wanted) if self.state.covers(wanted) => return Ok(Some(wanted)),
                Some(wanted) => self.next_batch(wanted).map_err(|error| self.state.fail(error))?,
                None => {
                    let Some(range) = self.ranges.next() else { return Ok(None) };
                    self.range.start(&range)?;
                }
            }
        }
    }

    /// Takes the next acquired record, from a batch of any format and codec.
    #[cfg_attr(not(kafka_view_small), cold, inline(never))]
    fn find_record<const N: usize>(
        &mut self,
        acks: &mut Acknowledgements<N>,
    ) -> Result<Option<AcquiredRecord<'_>>, ShareError> {
        let Some(offset) = self.seek_record(acks)? else { return Ok(None) };
        let delivery_count = self.deliver(offset);
        match self.records.take() {
            Ok(record) => Ok(record.map(|record| AcquiredRecord { record, delivery_count })),
            Err(error) => {
                let _ = acks.release(offset); // without room, its lock expires
                match error {
                    // The batch is intact, and the next call skips the record.
                    ReadError::Decompress(DecompressError { kind: MemoryTooSmall { .. }, .. }) => Err(error.into()),
                    _ => Err(self.state.fail(error)),
                }
            }
        }
    }

    /// Moves to the next acquired record, and returns its offset. Each step passes a record, or the offsets before one.
    fn seek_record<const N: usize>(&mut self, acks: &mut Acknowledgements<N>) -> Result<Option<i64>, ShareError> {
        while let Some(wanted) = self.seek_batch()? {
            let last_missing = match self.records.peek().map_err(|error| self.state.fail(error))? {
                Some(offset) if offset == wanted => return Ok(Some(wanted)),
                Some(offset) if offset < wanted => {
                    self.state.missing = AcknowledgeType::GAP;
                    self.records.skip().map_err(|error| self.state.fail(error))?;
                    continue;
                }
                Some(offset) => self.state.last_offset.map(|last| last.min(offset.saturating_sub(1))),
                None => self.state.last_offset,
            };
            if let Some(offsets) = last_missing.and_then(|last| self.range.take_through(last)) {
                let _ = acks.add(offsets, self.state.missing); // without room, their lock expires
            }
        }
        Ok(None)
    }

    /// Advances past the wanted offset, whose record was found, and returns its delivery count.
    #[inline(always)]
    fn deliver(&mut self, offset: i64) -> i16 {
        self.state.missing = AcknowledgeType::GAP;
        self.range.take(offset);
        self.range.delivery_count
    }

    fn next_batch(&mut self, wanted: i64) -> Result<(), ShareError> {
        if self.state.last_offset.is_some() {
            // An intact batch has ended, so no earlier batch can have had the offsets after it.
            self.state = State::BETWEEN_BATCHES;
        }
        self.records.clear();
        match self.batches.next() {
            Some(Ok(batch)) => {
                batch.verify_crc().map_err(ReadError::Decode)?;
                let last_offset = batch.last_offset();
                self.check_order(batch.base_offset(), last_offset)?;
                self.state.last_offset = Some(last_offset);
                if !batch.is_control() && wanted <= last_offset {
                    self.records.start(&batch)?;
                }
            }
            Some(Err(error)) if !error.is_incomplete() => return Err(ReadError::Decode(error).into()),
            _ => self.state = State::END,
        }
        Ok(())
    }

    /// No checksum covers base offsets. If the next batch contradicts this one, either may be wrong, so both are dropped.
    fn check_order(&mut self, base_offset: i64, last_offset: i64) -> Result<(), ShareError> {
        if base_offset <= self.previous_last {
            return Err(ShareError::BatchOrder);
        }
        let mut later = self.batches.clone();
        if later.find_map(Result::ok).is_some_and(|next| next.base_offset() <= last_offset) {
            self.batches = later;
            return Err(ShareError::BatchOrder);
        }
        self.previous_last = last_offset;
        Ok(())
    }
}

show!(AcquiredReader<'_, '_>, |reader| { next_offset: reader.range.peek(), batches });

/// A record that the member has acquired. It dereferences to the [`Record`].
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct AcquiredRecord<'a> {
    /// The record.
    pub record: Record<'a>,
    /// The number of deliveries so far, including this one.
    pub delivery_count: i16,
}

impl<'a> Deref for AcquiredRecord<'a> {
    type Target = Record<'a>;

    #[cfg_attr(not(kafka_view_small), inline)]
    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

show!(AcquiredRecord<'_>, |acquired| { record, delivery_count });
