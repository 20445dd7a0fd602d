//! Reads the acquired records of a partition that is in memory.

use super::acknowledgements::Acknowledgements;
use super::batch_cursor::BatchCursor;
use super::range_cursor::RangeCursor;
use super::share_error::ShareError;
use crate::broker_error::{BrokerError, ErrorScope};
use crate::compression::{DecompressError, DecompressErrorKind::MemoryTooSmall, Decompressor};
use crate::messages::share_fetch::{AcknowledgeType, AcquiredRecordsView, PartitionDataView};
use crate::read_error::ReadError;
use crate::records::{Batches, Record, RecordLayout};
use crate::wire::{Array, ArrayIter};
use core::ops::{Deref, RangeInclusive};

impl<'a> PartitionDataView<'a> {
    /// Reads the records that the member has acquired. [`ShareDelivery`](super::ShareDelivery) does that for a whole response, and
    /// also manages the acknowledgements and the errors.
    ///
    /// Only compressed batches use `decompressor`. This [table](crate::compression#memory) shows how much memory it
    /// needs; a compressed message of magic 0 or 1 has to fit as a whole.
    ///
    /// # Errors
    /// The partition's `error_code`. Check `acknowledge_error_code` separately: it concerns earlier records.
    #[inline]
    pub fn acquired<'w>(&self, decompressor: &'a mut Decompressor<'w>) -> Result<AcquiredReader<'a, 'w>, BrokerError> {
        let mut reader = AcquiredReader::idle(decompressor);
        reader.start(self)?;
        Ok(reader)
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
    /// The last offset of the current batch, or `i64::MAX` after the last batch. At the start and after a failure it is -1, which
    /// covers no acquired offset. An `Option` would cost the fast path a branch per record.
    last_offset: i64,
    /// How to acknowledge the offsets before the next record.
    missing: AcknowledgeType,
    /// The value of `missing` at the start of the next batch.
    missing_after_batch: AcknowledgeType,
}

impl State {
    const START: Self = State::without_batch(-1, AcknowledgeType::GAP);
    /// The failed batch's header may be wrong, so any offset before the next good record may have been in that batch.
    const FAILED: Self = State::without_batch(-1, AcknowledgeType::RELEASE);
    /// No more batches follow, so nothing is known about the remaining offsets.
    const END: Self = State::without_batch(i64::MAX, AcknowledgeType::RELEASE);

    const fn without_batch(last_offset: i64, missing: AcknowledgeType) -> Self {
        State { last_offset, missing, missing_after_batch: missing }
    }

    /// Starts an intact batch. An earlier failed batch cannot reach beyond this batch, so the next batch starts with `GAP`.
    fn start_batch(&mut self, last_offset: i64) {
        self.last_offset = last_offset;
        self.missing = self.missing_after_batch;
        self.missing_after_batch = AcknowledgeType::GAP;
    }

    /// Whether a batch is being read that ends at or after this acquired offset.
    #[inline]
    fn covers(&self, offset: i64) -> bool {
        offset <= self.last_offset
    }

    /// Gives up the batch.
    fn fail(&mut self, error: impl Into<ShareError>) -> ShareError {
        *self = State::FAILED;
        error.into()
    }
}

/// Where [`AcquiredReader::advance`] has stopped.
pub(super) enum Progress {
    /// At the start of a range or a batch, or after a skipped batch. The next record may be on the fast path.
    Moved,
    /// After acquired offsets without a record, which need this acknowledgement.
    Missing(RangeInclusive<i64>, AcknowledgeType),
    /// Before the acquired record with this offset.
    Record(i64),
    /// After the last acquired offset.
    End,
}

impl<'a, 'w> AcquiredReader<'a, 'w> {
    /// A reader that has no partition yet.
    #[inline]
    pub(super) fn idle(decompressor: &'a mut Decompressor<'w>) -> Self {
        AcquiredReader {
            ranges: Array::default().iter(),
            range: RangeCursor::new(),
            batches: Batches::new(&[]),
            previous_last: -1,
            records: BatchCursor::new(decompressor),
            state: State::START,
        }
    }

    /// Moves on to another partition.
    #[inline]
    pub(super) fn start(&mut self, partition: &PartitionDataView<'a>) -> Result<(), BrokerError> {
        ErrorScope::Partition { index: partition.partition_index }.check(partition.error_code)?;
        self.ranges = partition.acquired_records.iter();
        self.range = RangeCursor::new();
        self.batches = partition.records.unwrap_or_default().batches();
        self.previous_last = -1;
        self.state = State::START;
        Ok(())
    }

    /// Drops the remaining acquired offsets.
    pub(super) fn clear(&mut self) {
        self.ranges = Array::default().iter();
        self.range = RangeCursor::new();
    }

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
    #[inline(always)]
    pub fn next_record<const N: usize>(
        &mut self,
        acks: &mut Acknowledgements<N>,
    ) -> Result<Option<AcquiredRecord<'_>>, ShareError> {
        // Without room in `acks`, the locks of offsets without a record expire.
        loop {
            if let Some(wanted) = self.wanted_offset() {
                if let Some(record) = self.take_plain(wanted, |offsets, kind| _ = acks.add(offsets, kind)) {
                    return Ok(Some(record));
                }
                if let Some(layout) = self.peek_decompressed(wanted) {
                    return Ok(Some(self.take_decompressed(layout)));
                }
            }
            match self.advance()? {
                Progress::Moved => {}
                Progress::Missing(offsets, kind) => _ = acks.add(offsets, kind),
                Progress::Record(offset) => {
                    return self.take(offset).inspect_err(|_| _ = acks.release(offset)).map(Some);
                }
                Progress::End => return Ok(None),
            }
        }
    }

    /// The next acquired offset, if it is in the current range and batch.
    #[inline]
    pub(super) fn wanted_offset(&self) -> Option<i64> {
        self.range.peek_through(self.state.last_offset)
    }

    /// The fast path for uncompressed batches: takes the first record at or after the [wanted offset](Self::wanted_offset), if it is in
    /// the current range and batch. Passes the acquired offsets before that record to `on_missing`.
    #[inline(always)]
    pub(super) fn take_plain(
        &mut self,
        wanted: i64,
        on_missing: impl FnOnce(RangeInclusive<i64>, AcknowledgeType),
    ) -> Option<AcquiredRecord<'a>> {
        let records = self.records.plain()?;
        loop {
            let (record, end) = records.peek_short()?;
            if record.offset != wanted {
                if record.offset < wanted {
                    self.state.missing = AcknowledgeType::GAP;
                    records.pass_short(end);
                    continue;
                }
                if !self.range.covers(record.offset) || !self.state.covers(record.offset) {
                    return None;
                }
                on_missing(wanted..=record.offset.wrapping_sub(1), self.state.missing);
            }
            records.pass_short(end);
            let delivery_count = self.deliver(record.offset);
            return Some(AcquiredRecord { record, delivery_count });
        }
    }

    /// The fast path for compressed batches: returns the layout of the next record, if that has the wanted offset.
    #[inline(always)]
    pub(super) fn peek_decompressed(&self, wanted: i64) -> Option<RecordLayout> {
        self.records.peek_decompressed(wanted)
    }

    /// Takes the record that [`peek_decompressed`](Self::peek_decompressed) found.
    #[inline]
    pub(super) fn take_decompressed(&mut self, layout: RecordLayout) -> AcquiredRecord<'_> {
        let delivery_count = self.deliver(layout.offset());
        AcquiredRecord { record: self.records.take_decompressed(layout), delivery_count }
    }

    /// The slow path: moves toward the next acquired record, in a batch of any format and codec.
    #[inline(always)]
    pub(super) fn advance(&mut self) -> Result<Progress, ShareError> {
        let Some(wanted) = self.range.peek() else {
            let Some(range) = self.ranges.next() else {
                self.records.finish();
                return Ok(Progress::End);
            };
            return self.range.start(&range).map(|()| Progress::Moved);
        };
        if self.state.covers(wanted) {
            return self.seek_record(wanted).map_err(|error| self.state.fail(error));
        }
        self.next_batch(wanted).map_err(|error| self.state.fail(error))?;
        // If the batch ends before the wanted offset, `pass_missing` returns `Moved`, and the next call reads the next batch.
        Ok(if self.records.has_batch() { Progress::Moved } else { self.pass_missing(i64::MAX) })
    }

    /// Returns an error, once per partition, if this released offset lies in or after a truncated batch.
    ///
    /// Offsets between the last whole batch and the truncated one were removed by compaction, which is no error.
    #[inline]
    pub(super) fn take_truncation(&mut self, released: i64) -> Option<ShareError> {
        self.batches.take_truncated(released).map(|error| ReadError::Decode(error).into())
    }

    /// Skips the records before the wanted offset, which is in the current batch.
    #[cold]
    fn seek_record(&mut self, wanted: i64) -> Result<Progress, ShareError> {
        loop {
            match self.records.peek()? {
                Some(offset) if offset == wanted => return Ok(Progress::Record(offset)),
                Some(offset) if offset < wanted => {
                    self.state.missing = AcknowledgeType::GAP;
                    self.records.skip()?;
                }
                Some(offset) => return Ok(self.pass_missing(offset.saturating_sub(1))),
                None => return Ok(self.pass_missing(i64::MAX)),
            }
        }
    }

    /// Passes the offsets up to and including `last`, as far as they are in the current range and batch.
    #[inline]
    fn pass_missing(&mut self, last: i64) -> Progress {
        let offsets = self.range.take_through(last.min(self.state.last_offset));
        offsets.map_or(Progress::Moved, |offsets| Progress::Missing(offsets, self.state.missing))
    }

    /// Takes the record that [`advance`](Self::advance) found. After an error, the caller releases its offset.
    #[inline(always)]
    pub(super) fn take(&mut self, offset: i64) -> Result<AcquiredRecord<'_>, ShareError> {
        let delivery_count = self.deliver(offset);
        match self.records.take() {
            // Rebuilding the record field by field keeps the records of the fast paths in registers.
            Ok(record) => Ok(AcquiredRecord { record: Record { ..record }, delivery_count }),
            // The batch is intact, and the next call skips the record.
            Err(error @ ReadError::Decompress(DecompressError { kind: MemoryTooSmall { .. }, .. })) => {
                Err(error.into())
            }
            Err(error) => Err(self.state.fail(error)),
        }
    }

    /// Advances past an acquired offset whose record was found, and returns its delivery count.
    #[inline]
    fn deliver(&mut self, offset: i64) -> i16 {
        self.state.missing = AcknowledgeType::GAP;
        self.range.take(offset);
        self.range.delivery_count
    }

    fn next_batch(&mut self, wanted: i64) -> Result<(), ShareError> {
        self.records.clear();
        match self.batches.next() {
            Some(Ok(batch)) => {
                batch.verify_crc().map_err(ReadError::Decode)?;
                let last_offset = batch.last_offset();
                self.check_order(batch.base_offset(), last_offset)?;
                self.state.start_batch(last_offset);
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
        if self.batches.skip_if_overlapping(last_offset) {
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

    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

show!(AcquiredRecord<'_>, |acquired| { record, delivery_count });
