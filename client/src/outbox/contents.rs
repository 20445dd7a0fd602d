//! Reads an outbox without changing it.

use super::buffer::Buffer;
use super::checkpoint::Checkpoint;
use super::error::{LogError, OutboxError};
use super::log::{Found, Log, Place};
use super::record::{Body, StoredRecord};
use super::recovery::recover;
use super::status::Status;
use super::storage::Storage;
use crate::error::{Error, Invalid};
use core::fmt;
use core::ops::Range;

/// The waiting records of an outbox, for tools that inspect or rescue them. It never writes to the storage.
pub struct Contents<'m, S: Storage> {
    log: Log<'m, S>,
    status: Status,
    round: Range<u64>,
    place: Place,
    number: u64,
}

impl<'m, S: Storage> Contents<'m, S> {
    /// Finds the records as a start would. A `buffer` of four bytes more than a sector suits any outbox.
    ///
    /// # Errors
    ///
    /// The storage fails, or holds no outbox that this release can read. A blank one is an empty outbox.
    pub async fn open(storage: S, buffer: &'m mut [u8]) -> Result<Self, OutboxError<S::Error>> {
        if !storage.geometry().is_valid() {
            return Err(Error::from(Invalid::Geometry).into());
        }
        let (mut log, mut checkpoint) = (Log::new(Buffer::new(storage, buffer)), Checkpoint::NEW);
        let (place, status) =
            Self::locate(&mut log, &mut checkpoint).await.map_err(|fault| log.buffer.explain(fault))?;
        let number = checkpoint.cursor;
        Ok(Contents { log, status, round: number..checkpoint.round.end.max(number), place, number })
    }

    async fn locate(log: &mut Log<'m, S>, checkpoint: &mut Checkpoint) -> Result<(Place, Status), LogError> {
        let discarded = recover(log, checkpoint).await?;
        let place = log.find(Place::default(), checkpoint.cursor).await?.as_ref().map(Found::place);
        log.release(place);
        let place = place.unwrap_or_default();
        Ok((place, Status::of(log, checkpoint, place, discarded)))
    }

    /// The status when the storage was opened. It has no age and no obstacle.
    #[must_use]
    pub fn status(&self) -> Status {
        self.status
    }

    /// The numbers of the records that were being forwarded. The cluster may have some of them.
    #[must_use]
    pub fn in_flight(&self) -> Range<u64> {
        self.round.clone()
    }

    /// The next waiting record. A gap in the [numbers](StoredRecord::number) stands for damaged records.
    ///
    /// # Errors
    ///
    /// The storage fails, or the buffer is too small.
    pub async fn next_record(&mut self) -> Result<Option<StoredRecord<'_>>, OutboxError<S::Error>> {
        loop {
            let found = self.log.find(self.place, self.number).await.map_err(|fault| self.log.buffer.explain(fault))?;
            let Some(found) = found else { return Ok(None) };
            (self.place, self.number) = (found.after(), found.number + 1);
            if self.view(&found).is_some() {
                return Ok(self.view(&found));
            }
        }
    }

    fn view(&self, found: &Found) -> Option<StoredRecord<'_>> {
        Body::decode(self.log.body(found))?.view(found.number)
    }
}

impl<S: Storage> fmt::Debug for Contents<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Contents({} records)", self.status.records)
    }
}
