//! Delivers the records of a large batch one at a time, while the batch is still arriving.
//!
//! Such a record is [provisional](super::provisional): delivering it does not move the partition's position. The last record
//! of the batch waits for the checksum, and is then delivered like any other. So the position only passes verified records.

use super::buffer::{
    ENTRY_OVERHEAD, FirstUnstoredRecord, MAX_RECORD_PREFIX_LEN, PendingBufferEntry, RecordBuffer, record_size_and_delta,
};
use super::provisional::RecordsDigest;
use super::records_reader::{
    BatchStreamingState, RecordsDestination, RecordsReadInterruption, RecordsReader, RestOfRecordsField,
};
use super::unreadable::Unreadable;
use super::when_full::WhenBufferFull;
use crate::bytes::copy;
use core::fmt;
use kafka_view::Window;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchHeader, ChunkedPayload, HEADER_LEN};

/// The most bytes of an unwanted batch to receive and discard. Beyond that, reconnecting with TLS and a login is cheaper.
const MAX_SKIPPED_LEN: usize = 16 << 10;

/// How a partition consumer reads a batch that exceeds its record buffer. A program links only the modes that it names.
///
/// ```
/// use kafka_view_client::consumer::{BatchMode, ConsumerConfig};
///
/// let mut config = ConsumerConfig::new("broker:9092");
/// config.batch_mode = BatchMode::STREAMED;
/// ```
#[derive(Clone, Copy)]
pub struct BatchMode(Option<ReadRecordsFn>);

/// A replacement for [`RecordsReader::read`]. As a pointer, it keeps the code for streaming out of programs that do not use it.
type ReadRecordsFn =
    fn(&mut RecordsReader, &mut Window<'_>, Option<RecordsDestination<'_, '_>>) -> Result<(), RecordsReadInterruption>;

impl BatchMode {
    /// Hands over a record only after the checksum of its batch has matched. The batch is fetched again for each bufferful.
    pub const VERIFIED: Self = BatchMode(None);

    /// Fetches an uncompressed batch once, and hands over its records **before the checksum**.
    ///
    /// The position stays at the start of the batch until its last record is handed over, which waits for the checksum. So
    /// no commit covers an unverified record. A mismatch is [`ConsumeError::Unreadable`](super::ConsumeError::Unreadable):
    /// distrust the records from its `first_offset` on. Unless you skip them, they are handed over again.
    ///
    /// After a lost connection or a pause, the consumer fetches the batch again. It does not repeat the records that you
    /// have received, but checks that they are unchanged.
    ///
    /// Compressed batches, and those that fit into the buffer, are read as with [`VERIFIED`](Self::VERIFIED).
    pub const STREAMED: Self = BatchMode(Some(read_streaming));

    pub(crate) fn is_streamed(self) -> bool {
        self.0.is_some()
    }

    /// Like [`RecordsReader::read`], in this mode.
    pub(super) fn read_records(
        self,
        reader: &mut RecordsReader,
        window: &mut Window<'_>,
        destination: Option<RecordsDestination<'_, '_>>,
    ) -> Result<(), RecordsReadInterruption> {
        match self.0 {
            Some(read) => read(reader, window, destination),
            None => reader.read(window, destination),
        }
    }

    fn name(self) -> &'static str {
        if self.is_streamed() { "STREAMED" } else { "VERIFIED" }
    }
}

impl PartialEq for BatchMode {
    fn eq(&self, other: &Self) -> bool {
        self.is_streamed() == other.is_streamed()
    }
}

impl Eq for BatchMode {}

impl fmt::Debug for BatchMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for BatchMode {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=str}", self.name());
    }
}

/// Like [`RecordsReader::read`], but streams the uncompressed batches that exceed the buffer.
fn read_streaming(
    reader: &mut RecordsReader,
    window: &mut Window<'_>,
    destination: Option<RecordsDestination<'_, '_>>,
) -> Result<(), RecordsReadInterruption> {
    if let Some(mut destination) = destination {
        while reader.should_keep_reading(&destination) {
            let result = if reader.is_streaming() {
                read_streamed_batch(reader, window, &mut destination)
            } else {
                read_until_streamed_batch(reader, window, &mut destination)
            };
            let rest = match result {
                Err(RecordsReadInterruption::BufferFull) if destination.when_full != WhenBufferFull::Wait => {
                    RestOfRecordsField::Skip
                }
                result => result?,
            };
            reader.is_skipping = rest == RestOfRecordsField::Skip;
        }
    }
    if reader.is_streaming() && reader.batch.as_ref().is_some_and(|batch| batch.payload.left() > MAX_SKIPPED_LEN) {
        return Err(RecordsReadInterruption::TooLongToSkip);
    }
    reader.read(window, None)
}

impl RecordsReader {
    fn is_streaming(&self) -> bool {
        self.streaming.is_active && self.batch.is_some()
    }
}

impl PendingBufferEntry {
    /// Empties the entry of a streamed batch, which holds one record at a time.
    fn remove_streamed_record(&mut self) {
        self.records_len = 0;
        self.remaining_count -= 1;
    }
}

/// Reads the next batch header or payload in the ordinary way. After a header, it decides whether to stream the batch.
fn read_until_streamed_batch(
    reader: &mut RecordsReader,
    window: &mut Window<'_>,
    destination: &mut RecordsDestination<'_, '_>,
) -> Result<RestOfRecordsField, RecordsReadInterruption> {
    let progress_before = *destination.progress;
    let is_at_header = reader.batch.is_none();
    // An earlier transfer of the batch has delivered provisional records.
    let is_resumed = progress_before.delivered_digest().is_some();
    let is_buffer_empty = destination.store.buffer.next_record_partition().is_none();
    if is_resumed && !is_buffer_empty {
        return Err(RecordsReadInterruption::BufferFull);
    }

    let result = reader.read_header_or_payload(window, destination);
    if is_resumed && destination.progress.offset != progress_before.offset {
        // A compressed or aborted batch has arrived in place of the streamed batch, so the log has changed.
        let last_offset = destination.progress.offset - 1;
        destination.store.buffer.discard_partition(destination.slot);
        *destination.progress = progress_before;
        destination.progress.set_unreadable(Unreadable::Changed, last_offset);
        return Ok(RestOfRecordsField::Skip);
    }

    if let Some(batch) = reader.batch.as_ref().filter(|_| is_at_header) {
        let entry_len = batch.payload.left().saturating_add(ENTRY_OVERHEAD);
        let capacity = destination.store.buffer.capacity();
        let can_stream = batch.codec == Codec::None && matches!(batch.entry, Ok(Some(_)));
        let streaming = &mut reader.streaming;
        streaming.is_active = can_stream && (is_resumed || entry_len > capacity);
        streaming.copied_len = 0;
        streaming.has_small_batches = entry_len <= capacity / 4;
        // A provisional record in the buffer still needs the old digest. If the buffer has such a record at this point, the
        // response is not allowed to wait for room, so the new batch will be skipped and needs no digest.
        if is_buffer_empty {
            let header = destination.store.buffer.next_entry_space().get(..HEADER_LEN).unwrap_or_default();
            streaming.digest = RecordsDigest::of_header(header);
        }
    }
    result
}

/// Reads a streamed batch up to its next provisional record, or to its end.
fn read_streamed_batch(
    reader: &mut RecordsReader,
    window: &mut Window<'_>,
    destination: &mut RecordsDestination<'_, '_>,
) -> Result<RestOfRecordsField, RecordsReadInterruption> {
    let buffer = &mut destination.store.buffer;
    let RecordsReader { batch: Some(batch), streaming, .. } = reader else {
        return Ok(RestOfRecordsField::Read);
    };
    if let Ok(Some(entry @ PendingBufferEntry { first_unstored: None, .. })) = &mut batch.entry {
        if buffer.next_record_partition().is_some() {
            return Err(RecordsReadInterruption::BufferFull);
        }
        let delivered = destination.progress.delivered_digest().unwrap_or(RecordsDigest::NONE);
        match streaming.copy_next_record(buffer, entry, &mut batch.payload, window, delivered) {
            Ok(RecordCopyOutcome::Incomplete) => return Err(RecordsReadInterruption::NeedsInput),
            Ok(RecordCopyOutcome::Provisional) => {
                buffer.push_provisional(destination.slot, entry.records_len);
                entry.remove_streamed_record();
                return Err(RecordsReadInterruption::BufferFull);
            }
            Ok(RecordCopyOutcome::EndOfBatch) => {
                if streaming.digest.record_count < delivered.record_count {
                    batch.entry = Err(Unreadable::Changed);
                }
            }
            Err(cause) => batch.entry = Err(cause),
        }
        // The window may still hold the end of the batch, which must not be stored a second time.
        batch.payload.take(window);
    }
    reader.read_header_or_payload(window, destination)
}

/// The outcome of copying the next record of a streamed batch.
enum RecordCopyOutcome {
    /// The window needs more bytes.
    Incomplete,
    /// The pending entry holds a record for the application, and more records follow.
    Provisional,
    /// Only the checksum remains to be checked. The pending entry holds the last record, a note that a record did not fit, or
    /// nothing.
    EndOfBatch,
}

impl BatchStreamingState {
    /// Copies the next wanted record to the start of the empty buffer. `delivered` describes the records that the application has
    /// received from an earlier transfer of the batch. Those records are checked, but not delivered again.
    fn copy_next_record(
        &mut self,
        buffer: &mut RecordBuffer<'_>,
        entry: &mut PendingBufferEntry,
        payload: &mut ChunkedPayload,
        window: &mut Window<'_>,
        delivered: RecordsDigest,
    ) -> Result<RecordCopyOutcome, Unreadable> {
        let (header, memory) =
            buffer.next_entry_space().split_at_mut_checked(HEADER_LEN).ok_or(Unreadable::Inconsistent)?;
        let (header, _) = BatchHeader::decode_prefix(header)?;
        loop {
            let uncopied_len = payload.left().saturating_sub(self.copied_len);
            let record = memory.get(..entry.records_len).unwrap_or_default();
            let missing_len = match record_size_and_delta(record) {
                None if entry.records_len >= MAX_RECORD_PREFIX_LEN => return Err(Unreadable::Inconsistent),
                // A record's prefix is copied byte by byte, so that nothing of the next record is copied with it.
                None => entry.skip_len.max(1),
                Some((size, delta)) if delta < entry.first_wanted_delta => {
                    if delta < 0 || self.digest.record_count > 0 {
                        return Err(Unreadable::Inconsistent);
                    }
                    entry.skip_len = size.saturating_sub(entry.records_len);
                    entry.remove_streamed_record();
                    continue;
                }
                Some((size, offset_delta)) if size > memory.len() => {
                    let unreadable = Some(Unreadable::TooLarge { needed: size.saturating_add(ENTRY_OVERHEAD) });
                    entry.first_unstored = Some(FirstUnstoredRecord { offset_delta, unreadable });
                    entry.records_len = 0;
                    return Ok(RecordCopyOutcome::EndOfBatch);
                }
                Some((size, _)) if size > entry.records_len => size - entry.records_len,
                Some((_, delta)) => {
                    self.validate_and_digest_record(&header, record, delta, delivered)?;
                    let is_new = self.digest.record_count > delivered.record_count;
                    if is_new && uncopied_len == 0 {
                        return Ok(RecordCopyOutcome::EndOfBatch);
                    }
                    entry.first_wanted_delta = delta + 1;
                    if is_new {
                        return Ok(RecordCopyOutcome::Provisional);
                    }
                    entry.remove_streamed_record();
                    continue;
                }
            };
            if uncopied_len == 0 {
                let is_within_record = entry.records_len > 0 || entry.skip_len > 0;
                return if is_within_record {
                    Err(Unreadable::Inconsistent)
                } else {
                    Ok(RecordCopyOutcome::EndOfBatch)
                };
            }

            let arrived = window.unread().get(self.copied_len..).unwrap_or_default();
            let chunk = arrived.get(..missing_len.min(uncopied_len)).unwrap_or(arrived);
            if chunk.is_empty() {
                payload.take(window);
                self.copied_len = 0;
                return Ok(RecordCopyOutcome::Incomplete);
            }
            self.copied_len += chunk.len();
            if entry.skip_len > 0 {
                entry.skip_len -= chunk.len();
            } else {
                copy(memory.get_mut(entry.records_len..).unwrap_or_default(), chunk);
                entry.records_len += chunk.len();
            }
        }
    }

    /// Validates a complete record, and adds it to the digest. When the digest covers as many records as `delivered`, the two
    /// digests must match.
    fn validate_and_digest_record(
        &mut self,
        header: &BatchHeader<'_>,
        record: &[u8],
        offset_delta: i64,
        delivered: RecordsDigest,
    ) -> Result<(), Unreadable> {
        header.decode_record(record)?;
        if offset_delta > header.last_offset_delta().into() {
            return Err(Unreadable::Inconsistent);
        }
        self.digest.add(record);
        if self.digest.record_count == delivered.record_count && self.digest != delivered {
            return Err(Unreadable::Changed);
        }
        Ok(())
    }
}
