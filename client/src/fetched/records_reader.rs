//! Moves the batches of a response's `records` field from the socket's window into the record store.
//!
//! The reader stores whole records, in order and without gaps. From the first record that it cannot store, it skips the rest
//! of the field. The partition's [`FetchProgress`] then says where the next Fetch has to start.

use super::buffer::PendingBufferEntry;
use super::lane::Lane;
use super::progress::{FetchProgress, ResponseFlaw};
use super::provisional::RecordsDigest;
use super::store::{BatchPlace, RecordStore};
use super::unreadable::Unreadable;
use super::when_full::WhenBufferFull;
use crate::platform::HostOnly;
use crate::slot::PartitionSlot;
use kafka_view::Window;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchHeader, ChunkedPayload, HEADER_LEN};

/// Reads the `records` fields of one response.
#[derive(Default)]
pub(crate) struct RecordsReader {
    /// The bytes of the field after the current batch.
    remaining_len: usize,
    /// The last offset of the previous batch in the field, or -1. Batches that end before the fetch offset do not count, so the
    /// position has moved before anything is left to the next Fetch on account of this batch.
    previous_last_offset: i64,
    /// The base offset of that batch.
    previous_base_offset: i64,
    pub(super) batch: Option<IncomingBatch>,
    /// Whether the rest of the field is being skipped.
    pub(super) is_skipping: bool,
    pub(super) streaming: BatchStreamingState,
    /// Whether the response has batches that have to be fetched again.
    pub(super) has_wasted_batches: bool,
}

/// A batch whose header has been read, and whose records are still arriving.
pub(super) struct IncomingBatch {
    pub payload: ChunkedPayload,
    base_offset: i64,
    last_offset: i64,
    leader_epoch: i32,
    pub codec: Codec,
    /// Whether the record count in the header agrees with the last offset. If so, an error for a failed checksum can name the
    /// batch's whole range of offsets. Otherwise it names only the base offset.
    is_last_offset_confirmed: bool,
    /// The buffer entry that collects the records. It is `None` if no record is wanted, or the batch queue gets them.
    pub entry: Result<Option<PendingBufferEntry>, Unreadable>,
    /// The error from allocating the whole batch, if the batch passes through the record buffer for that reason.
    allocation_error: HostOnly<Unreadable>,
}

/// The state that a [`RecordsReader`] keeps for [streaming](super::streaming).
#[derive(Default)]
pub(super) struct BatchStreamingState {
    /// Whether the current batch is streamed.
    pub is_active: bool,
    /// Whether the latest batch was too small to be worth a request of its own.
    pub has_small_batches: bool,
    /// The bytes at the front of the window that have been copied, but have not passed through the checksum yet.
    pub copied_len: usize,
    /// The digest of the wanted records in this transfer of the batch, up to and including the provisional record.
    pub digest: RecordsDigest,
}

/// What a consumer wants done with a batch.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum FetchedBatchAction {
    Keep,
    /// The records are not for the application, so the position moves past them.
    Discard,
    /// Reading stops before the batch, which has to be fetched again.
    Refetch,
}

/// Why reading has stopped before the end of the field.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum RecordsReadInterruption {
    /// The window needs more bytes.
    NeedsInput,
    /// The application has to receive the stored records first, or another response has to finish its batch.
    BufferFull,
    /// The rest is not wanted, and is so long that closing the connection is cheaper than skipping it.
    TooLongToSkip,
}

/// What to do with the rest of a field.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RestOfRecordsField {
    Read,
    Skip,
}

/// The partition that gets the records of a field.
pub(super) struct RecordsDestination<'a, 'm> {
    pub store: &'a mut RecordStore<'m>,
    pub lane: Lane,
    pub slot: PartitionSlot,
    pub progress: &'a mut FetchProgress,
    pub when_full: WhenBufferFull,
    /// Whether the response in another lane is using the record buffer or its decompressor.
    pub is_buffer_taken: bool,
    /// Decides what to do with each batch. It also sees the header of a truncated last batch, with which the next Fetch starts.
    pub on_batch: &'a mut dyn FnMut(&BatchHeader<'_>) -> FetchedBatchAction,
}

impl RecordsReader {
    /// Whether the current batch has a pending entry in the record buffer.
    pub(super) fn is_filling_buffer(&self) -> bool {
        self.batch.as_ref().is_some_and(|batch| matches!(batch.entry, Ok(Some(_))))
    }

    /// Starts a field of `len` bytes, and forgets the previous field.
    pub(crate) fn start_records_field(&mut self, len: usize) {
        self.remaining_len = len;
        self.previous_last_offset = -1;
        self.batch = None;
        self.is_skipping = false;
    }

    /// Reads up to the end of the field. Without a destination, the rest of the field is skipped.
    pub(super) fn read(
        &mut self,
        window: &mut Window<'_>,
        destination: Option<RecordsDestination<'_, '_>>,
    ) -> Result<(), RecordsReadInterruption> {
        if let Some(mut destination) = destination {
            while self.should_keep_reading(&destination) {
                let rest = self.read_header_or_payload(window, &mut destination)?;
                self.is_skipping = rest == RestOfRecordsField::Skip;
            }
        } else if !self.is_skipping && self.previous_last_offset >= 0 && self.remaining_len > 0 {
            self.has_wasted_batches = true;
        }
        self.skip_rest_of_field(window)
    }

    pub(super) fn should_keep_reading(&self, destination: &RecordsDestination<'_, '_>) -> bool {
        !self.is_skipping && destination.progress.error.is_none()
    }

    fn skip_rest_of_field(&mut self, window: &mut Window<'_>) -> Result<(), RecordsReadInterruption> {
        self.is_skipping = true;
        if let Some(batch) = self.batch.take() {
            self.remaining_len += batch.payload.left();
        }
        let skipped_len = window.unread().len().min(self.remaining_len);
        window.consume(skipped_len);
        self.remaining_len -= skipped_len;
        if self.remaining_len == 0 { Ok(()) } else { Err(RecordsReadInterruption::NeedsInput) }
    }

    /// Reads the header of the next batch, or the payload of the current batch.
    pub(super) fn read_header_or_payload(
        &mut self,
        window: &mut Window<'_>,
        destination: &mut RecordsDestination<'_, '_>,
    ) -> Result<RestOfRecordsField, RecordsReadInterruption> {
        match self.batch {
            Some(_) => self.read_payload(window, destination),
            None if self.remaining_len > 0 => self.read_header(window, destination),
            None => Ok(RestOfRecordsField::Skip),
        }
    }

    /// Leaves the rest of the field to another Fetch.
    fn leave_rest_to_next_fetch(&mut self) -> RestOfRecordsField {
        self.has_wasted_batches = true;
        RestOfRecordsField::Skip
    }

    /// Waits for room in the store if the response may, and otherwise leaves the rest of the field to another Fetch.
    fn wait_or_skip(&mut self, when_full: WhenBufferFull) -> Result<RestOfRecordsField, RecordsReadInterruption> {
        match when_full {
            WhenBufferFull::Wait => Err(RecordsReadInterruption::BufferFull),
            WhenBufferFull::Skip | WhenBufferFull::Withhold => Ok(self.leave_rest_to_next_fetch()),
        }
    }

    /// Reads the header of a batch, and starts to store the batch if any of its records are wanted.
    fn read_header(
        &mut self,
        window: &mut Window<'_>,
        destination: &mut RecordsDestination<'_, '_>,
    ) -> Result<RestOfRecordsField, RecordsReadInterruption> {
        let bytes =
            window.unread().get(..HEADER_LEN.min(self.remaining_len)).ok_or(RecordsReadInterruption::NeedsInput)?;
        let header = match BatchHeader::decode_prefix(bytes) {
            Ok((header, _)) if header.size() <= self.remaining_len => header,
            #[cfg(feature = "legacy")]
            Err(error) if matches!(error.kind, kafka_view::DecodeErrorKind::UnsupportedMagic(0 | 1)) => {
                return self.read_legacy_message(window, destination);
            }
            Err(error) if !error.is_incomplete() => {
                destination.progress.set_unreadable(error.into(), -1);
                return Ok(RestOfRecordsField::Skip);
            }
            Ok((truncated, _)) => {
                (destination.on_batch)(&truncated);
                return Ok(self.on_truncated_batch(destination));
            }
            Err(_) => return Ok(self.on_truncated_batch(destination)),
        };
        destination.store.on_batch_header(&header);

        let base_offset = header.base_offset();
        let last_offset = header.last_offset();
        if base_offset < 0 || last_offset < base_offset || last_offset == i64::MAX {
            destination.progress.set_unreadable(Unreadable::Inconsistent, -1);
            return Ok(RestOfRecordsField::Skip);
        }
        if base_offset <= self.previous_last_offset {
            let is_inside = base_offset >= self.previous_base_offset;
            destination.progress.flaw = Some(if is_inside { ResponseFlaw::Overlap } else { ResponseFlaw::Disorder });
            return Ok(self.leave_rest_to_next_fetch());
        }

        let codec = if header.size() == HEADER_LEN { Codec::None } else { header.codec() };
        let RecordsDestination { lane, slot, when_full, .. } = *destination;
        let store = &mut *destination.store;
        let Some(mut place) = store.find_place(lane, slot, header.size(), codec, when_full) else {
            return self.wait_or_skip(when_full);
        };
        if place == BatchPlace::Buffer && destination.is_buffer_taken {
            return Err(RecordsReadInterruption::BufferFull);
        }

        let fetch_offset = destination.progress.offset;
        let first_wanted_delta = fetch_offset.max(base_offset) - base_offset;
        let is_wanted = !header.is_control() && last_offset >= fetch_offset;
        let is_kept = match (destination.on_batch)(&header) {
            FetchedBatchAction::Refetch => return Ok(self.leave_rest_to_next_fetch()),
            FetchedBatchAction::Keep => is_wanted,
            FetchedBatchAction::Discard => false,
        };
        let mut allocation_error = HostOnly::NONE;
        if is_kept && place == BatchPlace::Queue {
            let started = store.start_download(lane, slot, header.size(), first_wanted_delta);
            allocation_error = HostOnly::from_option(|| started.err());
            store.extend_download(lane, bytes);
        }
        // Without memory for the whole batch, the record buffer can still take its smaller records.
        if allocation_error.get().is_some() {
            let Some(buffer) = store.find_place_in_buffer(slot, header.size(), codec, when_full) else {
                return self.wait_or_skip(when_full);
            };
            if destination.is_buffer_taken {
                return Err(RecordsReadInterruption::BufferFull);
            }
            place = buffer;
        }
        let mut entry = None;
        if is_kept && place == BatchPlace::Buffer {
            entry = store.buffer.start_entry(bytes, first_wanted_delta);
            if entry.is_none() {
                return Ok(self.leave_rest_to_next_fetch());
            }
        }
        self.batch = Some(IncomingBatch {
            payload: ChunkedPayload::new(&header),
            base_offset,
            last_offset,
            leader_epoch: header.partition_leader_epoch(),
            codec,
            is_last_offset_confirmed: header.records_count() == header.last_offset_delta().checked_add(1),
            entry: Ok(entry),
            allocation_error,
        });
        self.remaining_len -= header.size();
        if last_offset >= fetch_offset {
            self.previous_base_offset = base_offset;
            self.previous_last_offset = last_offset;
        }
        window.consume(HEADER_LEN);
        Ok(RestOfRecordsField::Read)
    }

    /// Skips a batch that extends beyond the field.
    fn on_truncated_batch(&self, destination: &mut RecordsDestination<'_, '_>) -> RestOfRecordsField {
        if self.previous_last_offset < 0 {
            destination.progress.flaw = Some(ResponseFlaw::CutFirstBatch);
        }
        RestOfRecordsField::Skip
    }

    /// Reads what has arrived of the current batch's payload, and verifies the batch at its end.
    fn read_payload(
        &mut self,
        window: &mut Window<'_>,
        destination: &mut RecordsDestination<'_, '_>,
    ) -> Result<RestOfRecordsField, RecordsReadInterruption> {
        let Some(batch) = &mut self.batch else { return Ok(RestOfRecordsField::Read) };
        while let Ok(Some(entry @ PendingBufferEntry { first_unstored: None, .. })) = &mut batch.entry {
            let chunk = match (batch.codec, &mut destination.store.decompressor) {
                (Codec::None, _) if batch.payload.left() == 0 => Ok(None),
                (Codec::None, _) => Ok(Some(batch.payload.take(window))),
                (_, Some(decompressor)) => {
                    decompressor.decompress(&mut batch.payload, window).map_err(Unreadable::Batch)
                }
                (codec, None) => Err(Unreadable::Compressed(codec)),
            };
            match chunk {
                Ok(None) => break,
                Ok(Some([])) => return Err(RecordsReadInterruption::NeedsInput),
                Ok(Some(bytes)) => destination.store.buffer.extend_entry(entry, bytes),
                Err(cause) => batch.entry = Err(cause),
            }
        }
        // The bytes that do not enter the buffer pass through the checksum, whether or not the batch queue keeps them.
        let bytes = batch.payload.take(window);
        destination.store.extend_download(destination.lane, bytes);
        if batch.payload.left() > 0 {
            return Err(RecordsReadInterruption::NeedsInput);
        }
        let rest = match batch.verify_and_make_readable(destination) {
            Ok(rest) => rest,
            Err(cause) => {
                destination.progress.set_unreadable(cause, batch.last_offset);
                if let Some(allocation_error) = batch.allocation_error.get().filter(|_| cause.is_configuration()) {
                    destination.progress.replace_unreadable_cause(*allocation_error);
                }
                RestOfRecordsField::Skip
            }
        };
        self.batch = None;
        if rest == RestOfRecordsField::Skip {
            self.has_wasted_batches = true;
        }
        Ok(rest)
    }

    /// Reads a message of magic 0 or 1, which has to fit into the window as a whole.
    #[cfg(feature = "legacy")]
    fn read_legacy_message(
        &mut self,
        window: &mut Window<'_>,
        destination: &mut RecordsDestination<'_, '_>,
    ) -> Result<RestOfRecordsField, RecordsReadInterruption> {
        use super::legacy::{self, LegacyStoreOutcome};
        let (offset, size) = legacy::offset_and_size(window.unread());
        if size > self.remaining_len {
            return Ok(self.on_truncated_batch(destination));
        }
        if size > window.capacity() {
            let cause = Unreadable::Batch(kafka_view::ReadError::WindowTooSmall { needed: size });
            destination.progress.set_unreadable(cause, offset);
            return Ok(RestOfRecordsField::Skip);
        }
        let message = window.unread().get(..size).ok_or(RecordsReadInterruption::NeedsInput)?;
        if destination.is_buffer_taken {
            return Err(RecordsReadInterruption::BufferFull);
        }
        let store = &mut *destination.store;
        if store.has_queued_batches(destination.slot) {
            return self.wait_or_skip(destination.when_full);
        }
        let decompressor = store.decompressor.as_deref_mut();
        match legacy::store_message(message, decompressor, &mut store.buffer, destination.slot, destination.progress) {
            Ok(LegacyStoreOutcome::AllRecords) => {
                window.consume(size);
                self.remaining_len -= size;
                self.previous_last_offset = offset.max(0);
                self.previous_base_offset = self.previous_last_offset;
                Ok(RestOfRecordsField::Read)
            }
            Ok(LegacyStoreOutcome::UntilBufferFull) => self.wait_or_skip(destination.when_full),
            Err(cause) => {
                destination.progress.set_unreadable(cause, offset);
                Ok(RestOfRecordsField::Skip)
            }
        }
    }
}

impl IncomingBatch {
    /// Verifies the checksum, makes the stored records readable, and moves the partition's progress past them.
    ///
    /// The rest of the field has to be skipped if some records of the batch did not fit.
    fn verify_and_make_readable(
        &mut self,
        destination: &mut RecordsDestination<'_, '_>,
    ) -> Result<RestOfRecordsField, Unreadable> {
        if let Err(error) = self.payload.verify_crc() {
            if !self.is_last_offset_confirmed {
                self.last_offset = self.base_offset;
            }
            return Err(error.into());
        }
        let mut next_offset = self.last_offset + 1;
        let mut overflow = None;
        if let Some(entry) = self.entry.as_mut().map_err(|cause| *cause)? {
            overflow = entry.first_unstored;
            if let Some(overflow) = overflow {
                if overflow.offset_delta > self.last_offset - self.base_offset {
                    return Err(Unreadable::Inconsistent);
                }
                next_offset = self.base_offset + overflow.offset_delta;
            }
            destination.store.buffer.finish_verified_entry(entry, destination.slot)?;
        }
        destination.store.finish_download(destination.lane, destination.when_full);
        if next_offset > destination.progress.offset {
            destination.progress.offset = next_offset;
            destination.progress.leader_epoch = self.leader_epoch;
        }
        let Some(overflow) = overflow else { return Ok(RestOfRecordsField::Read) };
        match overflow.unreadable {
            Some(cause) => Err(cause),
            None => Ok(RestOfRecordsField::Skip),
        }
    }
}
