//! Appends records and checkpoints to the log, for both `Outbox` and `Appender`.
//!
//! The writer checks that an entry can fit, opens new sectors, and frees the sectors before the cursor of a durable checkpoint.
//! It also tracks whether an operation was interrupted, in which case the storage has to be read again. The checkpoint itself
//! belongs to the caller.

use super::buffer::BufferedStorage;
use super::checkpoint::Checkpoint;
use super::entry::{EntryKind, FRAME_LEN};
use super::error::{LogError, OutboxError};
use super::handler::Handler;
use super::log::{AppendTarget, LogPosition, SectorLog};
use super::record::{self, RecordBody};
use super::recovery::{recover, replay_head_sector};
use super::round::RoundLimits;
use super::status::Status;
use super::storage::Storage;
use crate::bytes::{CountingWriter, copy};
use crate::error::{Error, Invalid, Resource};
use crate::producer::Record;

/// The log, with the state that is needed to append to it safely.
pub(super) struct LogWriter<'m, S: Storage> {
    pub state: StorageState,
    /// The longest entry that fits into a new sector.
    max_entry_len: u32,
    /// A position at or before the oldest waiting record.
    pub oldest_position: LogPosition,
    /// When the oldest waiting record was accepted, or -1.
    pub oldest_accepted_at: i64,
    /// The number of records that were not synced at a failure, and that no `sync` has reported yet.
    unconfirmed_records: u64,
    /// The number of records that the latest recovery discarded because they followed a gap.
    discarded_records: u16,
    pub log: SectorLog<'m, S>,
}

/// Whether the state in memory agrees with the storage.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum StorageState {
    /// The storage has to be read first.
    NeedsRecovery,
    /// The storage has to be erased first, because a `format` has not finished.
    Formatting,
    Consistent,
    /// An operation is in progress. If the next call finds this state, the operation has failed or was canceled.
    Busy,
}

impl<'m, S: Storage> LogWriter<'m, S> {
    /// Creates a writer for a storage with a valid geometry. Also returns the limits that keep a round's checkpoint small
    /// enough for the buffer and the sectors.
    pub fn new(storage: S, buffer: &'m mut [u8]) -> Result<(Self, RoundLimits), Error> {
        let log = SectorLog::new(BufferedStorage::new(storage, buffer));
        let entries = log.geometry().entry_area();
        let capacity = log.buffer.max_entry_len();
        let fits_large_rounds = Checkpoint::max_len(RoundLimits::LARGE) <= capacity.min(entries.end / 8);
        let limits = if fits_large_rounds { RoundLimits::LARGE } else { RoundLimits::SMALL };
        let checkpoint_len = Checkpoint::max_len(limits);
        if checkpoint_len > capacity {
            return Err(log.buffer.too_small_error(checkpoint_len));
        }
        // A new sector needs room for its checkpoint, and for the mark after the entry.
        let overhead = log.space_needed(checkpoint_len) + log.space_needed(0);
        let writer = LogWriter {
            state: StorageState::NeedsRecovery,
            max_entry_len: (entries.end - entries.start).saturating_sub(overhead),
            oldest_position: LogPosition::default(),
            oldest_accepted_at: -1,
            unconfirmed_records: 0,
            discarded_records: 0,
            log,
        };
        Ok((writer, limits))
    }

    /// Reserves room for a summary in each sector. The next call reads the storage again, so that the handler gets its notes.
    pub fn enable_notes(&mut self) {
        self.max_entry_len = self.max_entry_len.saturating_sub(self.max_summary_len());
        if self.state != StorageState::Formatting {
            self.state = StorageState::Busy;
        }
    }

    fn max_summary_len(&self) -> u32 {
        let geometry = self.log.geometry();
        geometry.align_up(geometry.sector_len / 4 + FRAME_LEN)
    }

    pub fn is_consistent(&self) -> bool {
        self.state == StorageState::Consistent
    }

    /// Makes the next [`recover_from_storage`](Self::recover_from_storage) erase the storage.
    pub fn schedule_format(&mut self) {
        self.state = StorageState::Formatting;
        self.unconfirmed_records = 0;
    }

    pub fn status(&self, checkpoint: &Checkpoint) -> Status {
        Status::of(&self.log, checkpoint, self.oldest_position, self.discarded_records)
    }

    /// Ends an operation on the storage, and converts its error to the public one. After any failure other than a full log, the
    /// next operation reads the storage again.
    pub fn finish_operation(&mut self, result: Result<(), LogError>) -> Result<(), OutboxError<S::Error>> {
        if matches!(result, Ok(()) | Err(LogError::Full)) {
            self.state = StorageState::Consistent;
        }
        result.map_err(|error| self.log.buffer.take_error(error))
    }

    /// Returns `OutboxError::Unconfirmed` if an earlier failure has left records unsynced. Those records are reported only once.
    pub fn report_unconfirmed(&mut self) -> Result<(), OutboxError<S::Error>> {
        match core::mem::take(&mut self.unconfirmed_records) {
            0 => Ok(()),
            records => Err(OutboxError::Unconfirmed { records }),
        }
    }

    // Appending

    /// Checks a record's timestamp, partition and size, and returns the length of its entry.
    pub fn check_record(&self, record: &Record<'_>, accepted_at: i64) -> Result<u32, Error> {
        if record.timestamp.is_some_and(|timestamp| timestamp < -1) {
            return Err(Invalid::Timestamp.into());
        }
        if record.partition.is_some_and(i32::is_negative) {
            return Err(Invalid::Partition.into());
        }
        let mut counter = CountingWriter::new(&mut []);
        record::encode_record_body(record, accepted_at, &mut counter);
        self.check_body_len(counter.len())
    }

    /// Checks that the body of a record or a note fits into a sector and the buffer, and returns the length of its entry.
    pub fn check_body_len(&self, body_len: usize) -> Result<u32, Error> {
        let len = entry_len(body_len);
        if len > self.max_entry_len {
            let needed_sector_len = (len - self.max_entry_len).saturating_add(self.log.geometry().sector_len);
            return Err(Resource::Sector.too_small_error(needed_sector_len as usize));
        }
        if len > self.log.buffer.max_entry_len() {
            return Err(self.log.buffer.too_small_error(len));
        }
        Ok(len)
    }

    /// Whether an entry of `len` bytes can be appended without any I/O.
    pub fn can_append_without_io(&self, len: u32) -> bool {
        self.is_consistent()
            && self.log.append_target(len) == AppendTarget::HeadSector
            && !self.log.buffer.needs_flush_for(len)
    }

    /// Appends a record whose entry has `len` bytes. There must be [room](Self::can_append_without_io) for the entry.
    pub fn push_record(&mut self, record: &Record<'_>, accepted_at: i64, len: u32, checkpoint: &Checkpoint) {
        let is_oldest = checkpoint.cursor == self.log.next_record_number();
        let mut encode =
            |body: &mut [u8]| record::encode_record_body(record, accepted_at, &mut CountingWriter::new(body));
        let position = self.log.append_entry(EntryKind::Record, len, &mut encode);
        if is_oldest {
            self.oldest_position = position;
            self.oldest_accepted_at = accepted_at;
        }
    }

    /// Appends the checkpoint, syncs, and frees the sectors that are no longer needed. If `target` is `NextSector` or the
    /// checkpoint does not fit, it first opens a new sector, which starts with the handler's summary if the handler keeps notes.
    pub async fn save_checkpoint<H: Handler>(
        &mut self,
        checkpoint: &Checkpoint,
        target: AppendTarget,
        handler: &mut H,
        mut random: impl FnMut() -> u32,
    ) -> Result<(), LogError> {
        let mut counter = CountingWriter::new(&mut []);
        checkpoint.encode(&mut counter);
        let len = self.check_internal_body_len(counter.len(), u32::MAX)?;
        if target == AppendTarget::NextSector || !self.log.fits_in_head(len) {
            let salt = u64::from(random()) << 32 | u64::from(random());
            self.log.open_sector(salt).await?;
            if H::KEEPS_NOTES {
                let summary_len = self.check_internal_body_len(handler.summary().len(), self.max_summary_len())?;
                self.log.append_entry(EntryKind::Summary, summary_len, &mut |body| copy(body, handler.summary()));
            }
        }
        if self.log.buffer.needs_flush_for(len) {
            self.log.buffer.flush().await?;
        }
        self.log
            .append_entry(EntryKind::Checkpoint, len, &mut |body| checkpoint.encode(&mut CountingWriter::new(body)));
        self.log.sync().await?;
        self.release_sectors(checkpoint);
        Ok(())
    }

    /// Checks the body of a checkpoint or a summary against `max_len` and the buffer, and returns the length of its entry.
    fn check_internal_body_len(&mut self, body_len: usize, max_len: u32) -> Result<u32, LogError> {
        let len = entry_len(body_len);
        if len > max_len.min(self.log.buffer.max_entry_len()) {
            return Err(self.log.buffer.fail_too_small(len));
        }
        Ok(len)
    }

    /// Frees the sectors before the oldest waiting record. The checkpoint must be durable.
    pub fn release_sectors(&mut self, checkpoint: &Checkpoint) {
        let has_backlog = checkpoint.cursor < self.log.next_record_number();
        self.log.release_sectors_before(has_backlog.then_some(self.oldest_position));
    }

    // Reading

    /// Restores the end of the log, the checkpoint and the handler's notes from the storage. If a format is pending, it erases
    /// the storage first.
    pub async fn recover_from_storage<H: Handler>(
        &mut self,
        checkpoint: &mut Checkpoint,
        handler: &mut H,
    ) -> Result<(), LogError> {
        match self.state {
            StorageState::Formatting => self.log.wipe().await?,
            StorageState::Busy => self.unconfirmed_records += self.log.unsynced_record_count(),
            StorageState::NeedsRecovery | StorageState::Consistent => {}
        }
        self.state = StorageState::NeedsRecovery;
        self.discarded_records = recover(&mut self.log, checkpoint).await?;
        if H::KEEPS_NOTES {
            replay_head_sector(&mut self.log, handler).await?;
        }
        self.oldest_position = LogPosition::default();
        self.locate_oldest_record(checkpoint).await?;
        self.release_sectors(checkpoint);
        Ok(())
    }

    /// Updates `oldest_position` and `oldest_accepted_at` after the checkpoint's cursor has moved.
    pub async fn locate_oldest_record(&mut self, checkpoint: &Checkpoint) -> Result<(), LogError> {
        if let Some(found) = self.log.load_next_record(self.oldest_position, checkpoint.cursor).await? {
            self.oldest_position = found.position();
            self.oldest_accepted_at =
                RecordBody::decode(self.log.loaded_record_body(&found)).map_or(-1, |body| body.accepted_at);
        }
        Ok(())
    }
}

fn entry_len(body_len: usize) -> u32 {
    u32::try_from(body_len).unwrap_or(u32::MAX).saturating_add(FRAME_LEN)
}

#[cfg(test)]
mod tests {
    use super::super::Medium;
    use super::super::storage_for_tests::TestStorage;
    use super::*;

    #[test]
    fn a_handler_with_notes_does_not_cancel_an_unfinished_format() {
        let mut storage = TestStorage::new(Medium::Flash);
        let mut buffer = [0; 516];
        let (mut writer, _) = LogWriter::new(&mut storage, &mut buffer).unwrap();
        writer.state = StorageState::Formatting;
        writer.enable_notes();
        assert!(writer.state == StorageState::Formatting);
    }
}
