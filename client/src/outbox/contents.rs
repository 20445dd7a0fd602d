//! Reads an outbox without changing it.

use super::buffer::BufferedStorage;
use super::checkpoint::Checkpoint;
use super::error::{LogError, OutboxError};
use super::log::{LoadedRecord, LogPosition, SectorLog};
use super::record::StoredRecord;
use super::recovery::recover;
use super::status::Status;
use super::storage::Storage;
use crate::error::{Error, Invalid};
use core::fmt;
use core::ops::Range;

/// The waiting records of an outbox, for tools that inspect or rescue them. It never writes to the storage.
pub struct Contents<'m, S: Storage> {
    log: SectorLog<'m, S>,
    status: Status,
    in_flight: Range<u64>,
    /// A position at or before the next record.
    position: LogPosition,
    next_number: u64,
}

impl<'m, S: Storage> Contents<'m, S> {
    /// Finds the records as an outbox does when it starts. A `buffer` that is four bytes longer than a sector is enough for any
    /// outbox.
    ///
    /// # Errors
    ///
    /// The storage fails, or holds no outbox that this release can read. A blank storage is an empty outbox.
    pub async fn open(storage: S, buffer: &'m mut [u8]) -> Result<Self, OutboxError<S::Error>> {
        if !storage.geometry().is_valid() {
            return Err(Error::from(Invalid::Geometry).into());
        }
        let mut log = SectorLog::new(BufferedStorage::new(storage, buffer));
        let mut checkpoint = Checkpoint::NEW;
        let result = Self::recover_and_find_oldest(&mut log, &mut checkpoint).await;
        let (position, status) = result.map_err(|error| log.buffer.take_error(error))?;
        let cursor = checkpoint.cursor;
        let in_flight = cursor..checkpoint.round.end.max(cursor);
        Ok(Contents { log, status, in_flight, position, next_number: cursor })
    }

    /// Reads the storage, and returns the position of the oldest waiting record and the status.
    async fn recover_and_find_oldest(
        log: &mut SectorLog<'m, S>,
        checkpoint: &mut Checkpoint,
    ) -> Result<(LogPosition, Status), LogError> {
        let discarded = recover(log, checkpoint).await?;
        let oldest = log.load_next_record(LogPosition::default(), checkpoint.cursor).await?;
        let position = oldest.as_ref().map(LoadedRecord::position);
        log.release_sectors_before(position);
        let position = position.unwrap_or_default();
        Ok((position, Status::of(log, checkpoint, position, discarded)))
    }

    /// The status when the storage was opened. It has no age and no obstacle.
    #[must_use]
    pub fn status(&self) -> Status {
        self.status
    }

    /// The numbers of the records that were being forwarded. The cluster may have some of them.
    #[must_use]
    pub fn in_flight(&self) -> Range<u64> {
        self.in_flight.clone()
    }

    /// The next waiting record. A gap in the [numbers](StoredRecord::number) means that records are damaged.
    ///
    /// # Errors
    ///
    /// The storage fails, or the buffer is too small.
    pub async fn next_record(&mut self) -> Result<Option<StoredRecord<'_>>, OutboxError<S::Error>> {
        loop {
            let result = self.log.load_next_record(self.position, self.next_number).await;
            let Some(found) = result.map_err(|error| self.log.buffer.take_error(error))? else { return Ok(None) };
            self.position = found.end_position();
            self.next_number = found.number + 1;
            // The record is decoded twice, because the borrow checker does not accept a conditional return of the first result.
            if self.log.stored_record(&found).is_some() {
                return Ok(self.log.stored_record(&found));
            }
        }
    }
}

impl<S: Storage> fmt::Debug for Contents<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Contents({} records)", self.status.records)
    }
}
