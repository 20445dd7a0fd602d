//! The one buffer between the log and its storage. It joins small writes, reads ahead, and keeps all I/O aligned.
//!
//! The buffer holds one range of one sector: either bytes that were read, or bytes that have yet to be written.

use super::entry::PADDING;
use super::error::{LogError, OutboxError};
use super::storage::{Geometry, Storage};
use crate::error::{Error, Resource};
use core::num::NonZeroU32;

/// The most bytes in one read or write, unless an entry is longer. With short entries, the rest of a large buffer is therefore
/// never touched.
const CHUNK_LEN: u32 = 128 << 10;

/// The most bytes in a read that does not continue the previous one. The read-ahead doubles with each sequential read.
const FIRST_READ_LEN: u32 = 4 << 10;

/// The alignment of the buffer in memory, which the DMA of some flash controllers needs.
const ALIGNMENT: usize = 4;

/// A storage with a buffer for reading and writing it.
pub(super) struct BufferedStorage<'m, S: Storage> {
    storage: S,
    bytes: &'m mut [u8],
    /// The sector and the offset in the storage that correspond to the first `len` bytes of the buffer.
    sector: u32,
    offset: u32,
    len: u32,
    mode: LogBufferMode,
    /// Whether the storage has writes that are not synced.
    has_unsynced_writes: bool,
    /// Whether a write has failed or was canceled.
    is_torn: bool,
    /// Whether flash may still be working on a write or an erase that has failed or was canceled.
    may_be_busy: bool,
    /// The unit length in the sectors' headers, once one has been read.
    stored_unit_len: Option<NonZeroU32>,
    /// The storage's error for the latest [`LogError::Storage`].
    error: Option<S::Error>,
    /// The entry's length for the latest [`LogError::BufferTooSmall`].
    needed_len: u32,
}

/// What the buffer holds.
#[derive(Clone, Copy, PartialEq)]
enum LogBufferMode {
    /// A copy of bytes that are in the storage.
    Reading,
    /// Bytes that have yet to be written.
    Writing,
}

/// Whether a write is followed by a sync.
#[derive(Clone, Copy, PartialEq)]
enum WriteDurability {
    Cached,
    Synced,
}

impl<'m, S: Storage> BufferedStorage<'m, S> {
    /// Creates a buffer in the aligned part of `bytes`. The storage's geometry has to be valid.
    pub fn new(storage: S, bytes: &'m mut [u8]) -> Self {
        let geometry = storage.geometry();
        let start = bytes.as_ptr().align_offset(ALIGNMENT);
        // The length must not depend on the address, or a firmware update could make it too short for stored entries.
        let len = u32::try_from(bytes.len().saturating_sub(ALIGNMENT)).unwrap_or(u32::MAX).min(geometry.sector_len);
        let bytes = bytes.get_mut(start..).and_then(|rest| rest.get_mut(..geometry.align_down(len) as usize));
        BufferedStorage {
            storage,
            bytes: bytes.unwrap_or_default(),
            sector: 0,
            offset: 0,
            len: 0,
            mode: LogBufferMode::Reading,
            has_unsynced_writes: false,
            is_torn: false,
            may_be_busy: false,
            stored_unit_len: None,
            error: None,
            needed_len: 0,
        }
    }

    pub fn storage(&self) -> &S {
        &self.storage
    }

    /// The geometry is not cached, so that the compiler sees what is constant for a kind of storage.
    pub fn geometry(&self) -> Geometry {
        self.storage.geometry()
    }

    /// The geometry that is stored in the sectors' headers. It keeps the unit length of the driver that created the outbox.
    pub fn stored_geometry(&self) -> Geometry {
        let geometry = self.geometry();
        Geometry { unit_len: self.stored_unit_len.map_or(geometry.unit_len, NonZeroU32::get), ..geometry }
    }

    /// Returns whether a header's geometry is compatible with the storage, and equals the geometry of the headers that were read
    /// earlier. The first compatible header sets `stored_unit_len`.
    pub fn accept_stored_geometry(&mut self, stored: Geometry) -> bool {
        if self.stored_unit_len.is_none() && self.geometry().can_open(stored) {
            self.stored_unit_len = NonZeroU32::new(stored.unit_len);
        }
        stored == self.stored_geometry()
    }

    #[allow(clippy::cast_possible_truncation, reason = "it is no longer than a sector")]
    pub fn capacity(&self) -> u32 {
        self.bytes.len() as u32
    }

    /// The longest entry that can be read, wherever it starts within a unit.
    pub fn max_entry_len(&self) -> u32 {
        self.capacity().saturating_sub(self.geometry().unit_len - 1)
    }

    /// The error for a buffer that is too small for an entry of `len` bytes.
    pub fn too_small_error(&self, len: u32) -> Error {
        let len = self.geometry().align_down(len.saturating_add(2 * (self.geometry().unit_len - 1)));
        Resource::OutboxBuffer.too_small_error((len as usize).saturating_add(ALIGNMENT))
    }

    /// Returns [`LogError::BufferTooSmall`], and keeps the entry's length for [`take_error`](Self::take_error).
    pub fn fail_too_small(&mut self, len: u32) -> LogError {
        self.needed_len = len;
        LogError::BufferTooSmall
    }

    pub fn has_storage_error(&self) -> bool {
        self.error.is_some()
    }

    /// Converts a `LogError` to the public error, with the storage's error or the needed length that the buffer has kept.
    pub fn take_error(&mut self, error: LogError) -> OutboxError<S::Error> {
        match (error, self.error.take()) {
            (_, Some(error)) => OutboxError::Storage(error),
            (LogError::Foreign, _) => OutboxError::Foreign,
            (LogError::NewerFormat, _) => OutboxError::NewerFormat,
            (LogError::OtherGeometry, _) => OutboxError::OtherGeometry,
            (LogError::RolledBack, _) => OutboxError::RolledBack,
            (LogError::Full, _) => OutboxError::Full,
            (LogError::Internal, _) => Error::Internal.into(),
            (LogError::BufferTooSmall | LogError::Storage, None) => {
                debug_assert_eq!(error, LogError::BufferTooSmall, "the storage's error should have been kept");
                self.too_small_error(self.needed_len).into()
            }
        }
    }

    /// Discards the contents, and makes the next sync reach the storage.
    pub fn reset(&mut self) {
        self.len = 0;
        self.mode = LogBufferMode::Reading;
        self.has_unsynced_writes = true;
        self.stored_unit_len = None;
    }

    /// Whether the last write may be torn.
    pub fn is_torn(&self) -> bool {
        self.is_torn
    }

    /// Records that the flash is idle. Call it after a read has returned stored bytes, because busy flash reads as blank.
    pub fn mark_flash_idle(&mut self) {
        self.may_be_busy = false;
    }

    /// Keeps the storage's error, if any, for [`take_error`](Self::take_error).
    fn keep_storage_error(&mut self, result: Result<(), S::Error>) -> Result<(), LogError> {
        self.error = result.err();
        if self.error.is_some() { Err(LogError::Storage) } else { Ok(()) }
    }

    // Reading

    /// The loaded bytes from `offset` on. The slice is empty if that offset is not loaded.
    pub fn loaded_bytes(&self, sector: u32, offset: u32) -> &[u8] {
        let start =
            offset.checked_sub(self.offset).filter(|_| sector == self.sector && self.mode == LogBufferMode::Reading);
        start.and_then(|start| self.bytes.get(start as usize..self.len as usize)).unwrap_or_default()
    }

    /// Discards the loaded bytes, so that they are read again.
    pub fn discard_loaded_bytes(&mut self) {
        debug_assert!(self.mode == LogBufferMode::Reading);
        self.len = 0;
    }

    /// Whether the buffer is long enough for `len` bytes at an offset.
    pub fn can_load(&self, offset: u32, len: u32) -> bool {
        offset + len - self.geometry().align_down(offset) <= self.capacity()
    }

    /// Loads at least `len` bytes at `offset`, and reads ahead no further than the offset `limit`. The buffer must hold no
    /// unwritten bytes.
    pub async fn load(&mut self, sector: u32, offset: u32, len: u32, limit: u32) -> Result<(), LogError> {
        debug_assert!(self.mode == LogBufferMode::Reading && offset + len <= limit);
        let start = self.geometry().align_down(offset);
        let is_sequential = sector == self.sector && (self.offset..=self.offset + self.len).contains(&offset);
        let read_ahead = if is_sequential { self.len.saturating_mul(2) } else { 0 };
        let read_ahead = read_ahead.clamp(FIRST_READ_LEN, CHUNK_LEN);
        let read_ahead_end = limit.min(start + read_ahead.min(self.capacity()));
        let end = self.geometry().align_up(read_ahead_end.max(offset + len));
        let Some(bytes) = self.bytes.get_mut(..(end - start) as usize) else { return Err(self.fail_too_small(len)) };
        self.len = 0;
        let result = self.storage.read(sector, start, bytes).await;
        self.keep_storage_error(result)?;
        self.sector = sector;
        self.offset = start;
        self.len = end - start;
        Ok(())
    }

    // Writing

    /// Whether the unwritten bytes have to be flushed before `len` more are pushed.
    pub fn needs_flush_for(&self, len: u32) -> bool {
        self.mode == LogBufferMode::Writing && self.len + len > CHUNK_LEN.min(self.capacity())
    }

    /// Reserves `len` bytes for the caller to fill. `offset` must directly follow the buffer's unwritten bytes. If there are
    /// none, it must be the start of a unit.
    pub fn reserve_for_write(&mut self, sector: u32, offset: u32, len: u32) -> &mut [u8] {
        if self.mode == LogBufferMode::Reading {
            debug_assert_eq!(self.geometry().align_down(offset), offset);
            self.mode = LogBufferMode::Writing;
            self.sector = sector;
            self.offset = offset;
            self.len = 0;
        }
        debug_assert!(sector == self.sector && offset == self.offset + self.len && self.len + len <= self.capacity());
        let start = self.len as usize;
        self.len += len;
        self.bytes.get_mut(start..self.len as usize).unwrap_or_default()
    }

    /// The offset for the next entry, if the previous entry ends at `offset`. After a flush that is the next unit boundary,
    /// because a unit cannot be written twice.
    pub fn next_write_offset(&self, offset: u32) -> u32 {
        if self.mode == LogBufferMode::Writing { offset } else { self.geometry().align_up(offset) }
    }

    /// Writes the unwritten bytes, and pads their last unit. The bytes stay loaded.
    pub fn flush(&mut self) -> impl Future<Output = Result<(), LogError>> {
        self.flush_and_maybe_sync(WriteDurability::Cached)
    }

    /// Makes all bytes durable.
    pub fn sync(&mut self) -> impl Future<Output = Result<(), LogError>> {
        self.flush_and_maybe_sync(WriteDurability::Synced)
    }

    /// Writes the unwritten bytes, and then syncs if `durability` asks for it. Flushing and syncing share this one future,
    /// because that needs less code.
    async fn flush_and_maybe_sync(&mut self, durability: WriteDurability) -> Result<(), LogError> {
        if self.mode == LogBufferMode::Writing {
            self.mode = LogBufferMode::Reading;
            let unpadded_len = self.len as usize;
            self.len = self.geometry().align_up(self.len);
            let bytes = self.bytes.get_mut(..self.len as usize).unwrap_or_default();
            bytes.get_mut(unpadded_len..).unwrap_or_default().fill(PADDING);
            self.has_unsynced_writes = true;
            // These two flags stay set if the write is canceled.
            self.is_torn = true;
            self.may_be_busy = true;
            let result = self.storage.write(self.sector, self.offset, bytes).await;
            self.is_torn = result.is_err();
            self.may_be_busy = result.is_err();
            self.keep_storage_error(result)?;
        }
        if durability == WriteDurability::Synced && self.has_unsynced_writes {
            self.has_unsynced_writes = false;
            let result = self.storage.sync().await;
            self.keep_storage_error(result)?;
        }
        Ok(())
    }

    pub async fn erase(&mut self, sector: u32) -> Result<(), LogError> {
        debug_assert!(self.mode == LogBufferMode::Reading);
        self.len = 0;
        loop {
            // Busy flash ignores an erase, but its driver waits until the flash is idle and reports success. So an erase that may
            // have been ignored is repeated.
            let may_be_ignored = self.may_be_busy;
            self.may_be_busy = true;
            let result = self.storage.erase(sector).await;
            self.keep_storage_error(result)?;
            self.may_be_busy = false;
            if !may_be_ignored {
                return Ok(());
            }
        }
    }
}
