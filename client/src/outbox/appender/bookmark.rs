//! Lets an appender continue where an earlier one has stopped, without the recovery that reads a whole sector.
//!
//! Anything may have happened to the storage in between. But every writer either appends at the end of the head sector, or opens
//! a sector beside it, and a sector's random salt tells one storage from another. So a few small reads show whether a bookmark
//! still holds.

use super::Appender;
use crate::bytes::copy;
use crate::outbox::buffer::BufferedStorage;
use crate::outbox::checkpoint::Checkpoint;
use crate::outbox::entry::FRAME_LEN;
use crate::outbox::error::LogError;
use crate::outbox::log::{HeadSector, LogPosition};
use crate::outbox::reader::read_header;
use crate::outbox::storage::Storage;
use crate::outbox::writer::StorageState;
use core::fmt;

/// The bytes that the frame of the next entry will overwrite.
type NextFrame = [u8; FRAME_LEN as usize];

/// What an appender knows about its storage.
pub(crate) struct Bookmark {
    head: HeadSector,
    next_frame: NextFrame,
    oldest_position: LogPosition,
    checkpoint: Checkpoint,
}

impl<S: Storage> Appender<'_, S> {
    /// Closes the appender. There is no bookmark if the storage has failed, or a record is not synced.
    pub(crate) async fn into_bookmark(mut self) -> Option<Bookmark> {
        if !self.writer.is_consistent() || self.writer.log.unsynced_record_count() > 0 {
            return None;
        }
        let head = *self.writer.log.head();
        let next_frame = read_next_frame(&mut self.writer.log.buffer, &head).await.ok()?;
        Some(Bookmark { head, next_frame, oldest_position: self.writer.oldest_position, checkpoint: self.checkpoint })
    }

    /// Makes a new appender continue at the bookmark, if that still holds. Otherwise the next call reads the storage as usual,
    /// and reports any error.
    pub(crate) async fn resume_at(&mut self, bookmark: Bookmark) {
        debug_assert!(self.writer.state == StorageState::NeedsRecovery, "the appender should be new");
        if bookmark.holds(&mut self.writer.log.buffer).await != Ok(true) {
            return;
        }
        self.checkpoint = bookmark.checkpoint;
        self.writer.log.resume_at_head(bookmark.head, false);
        self.writer.oldest_position = bookmark.oldest_position;
        self.writer.release_sectors(&self.checkpoint);
        self.writer.state = StorageState::Consistent;
    }
}

impl Bookmark {
    async fn holds(&self, buffer: &mut BufferedStorage<'_, impl Storage>) -> Result<bool, LogError> {
        let sectors = buffer.geometry().sectors;
        let index = self.head.header.index;
        if index >= sectors || read_header(buffer, index).await? != Some(self.head.header) {
            return Ok(false);
        }
        for neighbor in [(index + 1) % sectors, (index + sectors - 1) % sectors] {
            if read_header(buffer, neighbor).await?.is_some_and(|header| header.open_serial > self.head.last_serial) {
                return Ok(false);
            }
        }
        Ok(read_next_frame(buffer, &self.head).await? == self.next_frame)
    }
}

impl fmt::Debug for Bookmark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Bookmark").finish_non_exhaustive()
    }
}

/// If the sector is full, the bytes belong to the second copy of its header.
async fn read_next_frame(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    head: &HeadSector,
) -> Result<NextFrame, LogError> {
    let offset = buffer.geometry().align_up(head.totals.end);
    buffer.load(head.header.index, offset, FRAME_LEN, offset + FRAME_LEN).await?;
    let mut frame = NextFrame::default();
    copy(&mut frame, buffer.loaded_bytes(head.header.index, offset));
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::block_on;
    use crate::outbox::storage_for_tests::TestStorage;
    use crate::outbox::{Medium, OutboxError};
    use crate::producer::Record;

    /// Appends a record of `len` bytes with a new appender. Returns whether it has continued at the bookmark, and the result.
    fn append(
        storage: &mut TestStorage,
        bookmark: &mut Option<Bookmark>,
        len: usize,
        seed: u8,
    ) -> (bool, Result<(), OutboxError<()>>) {
        let mut buffer = [0; 1024];
        let mut appender = Appender::new(storage, &mut buffer, [seed; 32]).unwrap();
        if let Some(bookmark) = bookmark.take() {
            block_on(appender.resume_at(bookmark));
        }
        let has_resumed = appender.writer.is_consistent();
        let result = block_on(appender.append(&Record::new("t", &[7; 500][..len]), None));
        let result = result.and_then(|()| block_on(appender.sync()));
        *bookmark = block_on(appender.into_bookmark());
        (has_resumed, result)
    }

    #[test]
    fn a_bookmark_changes_no_entry_and_holds_until_the_storage_is_full() {
        let mut resumed = TestStorage::new(Medium::Disk);
        let mut recovered = TestStorage::new(Medium::Disk);
        let mut bookmark = None;
        let mut result = Ok(());
        for number in 0..50 {
            result = append(&mut recovered, &mut None, 100, number).1;
            assert_eq!(append(&mut resumed, &mut bookmark, 100, number), (number > 0, result));
            assert_eq!(resumed.entries(), recovered.entries());
        }
        assert_eq!(result, Err(OutboxError::Full));
    }

    #[test]
    fn a_bookmark_does_not_hold_after_another_writer_or_for_another_storage() {
        // The short record joins the head sector, and the long one opens the next sector.
        for len in [1, 450] {
            let mut storage = TestStorage::new(Medium::Disk);
            let mut bookmark = None;
            assert_eq!(append(&mut storage, &mut bookmark, 450, 1), (false, Ok(())));
            assert_eq!(append(&mut storage, &mut None, len, 2), (false, Ok(())));
            assert_eq!(append(&mut storage, &mut bookmark, 1, 3), (false, Ok(())), "{len}");
        }
        let mut other = TestStorage::new(Medium::Disk);
        let mut bookmark = None;
        assert_eq!(append(&mut TestStorage::new(Medium::Disk), &mut bookmark, 1, 1), (false, Ok(())));
        assert_eq!(append(&mut other, &mut None, 1, 2), (false, Ok(())));
        assert_eq!(append(&mut other, &mut bookmark, 1, 3), (false, Ok(())));
    }

    #[test]
    fn a_failed_write_leaves_no_bookmark() {
        let mut storage = TestStorage::new(Medium::Disk);
        let mut bookmark = None;
        assert_eq!(append(&mut storage, &mut bookmark, 1, 1), (false, Ok(())));
        storage.fails_next_write.set(true);
        assert_eq!(append(&mut storage, &mut bookmark, 1, 2), (true, Err(OutboxError::Storage(()))));
        assert!(bookmark.is_none());
    }
}
