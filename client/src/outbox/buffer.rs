//! The one buffer between the log and its storage. It joins small writes, reads ahead, and keeps all I/O aligned.

use super::entry::PADDING;
use super::error::{LogError, OutboxError};
use super::storage::{Geometry, Storage};
use crate::error::{Error, Resource};
use core::num::NonZeroU32;

/// The most bytes in one read or write, unless an entry is longer. The rest of a large buffer then stays untouched.
const CHUNK_LEN: u32 = 128 << 10;

/// The most bytes in a read that does not continue the previous one. The read-ahead doubles with each sequential read.
const FIRST_READ_LEN: u32 = 4 << 10;

/// The DMA of some flash controllers needs this.
const ALIGNMENT: usize = 4;

pub(super) struct Buffer<'m, S: Storage> {
    storage: S,
    bytes: &'m mut [u8],
    /// The place in the storage that the first `len` bytes belong to.
    sector: u32,
    offset: u32,
    len: u32,
    mode: Mode,
    /// Whether the storage has writes that are not synced.
    is_dirty: bool,
    /// Whether a write has failed or was canceled.
    is_torn: bool,
    /// Whether flash may still be working on a write or an erase that has failed or was canceled.
    may_be_busy: bool,
    /// The unit that the headers name, once one has been read.
    stored_unit_len: Option<NonZeroU32>,
    /// The details of the latest `LogError`.
    error: Option<S::Error>,
    needed: u32,
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Reading,
    Writing,
}

impl<'m, S: Storage> Buffer<'m, S> {
    /// The geometry has to be valid.
    pub fn new(storage: S, bytes: &'m mut [u8]) -> Self {
        let (geometry, start) = (storage.geometry(), bytes.as_ptr().align_offset(ALIGNMENT));
        // The length must not depend on the address, or a firmware update could make it too short for stored entries.
        let len = u32::try_from(bytes.len().saturating_sub(ALIGNMENT)).unwrap_or(u32::MAX).min(geometry.sector_len);
        let bytes = bytes.get_mut(start..).and_then(|rest| rest.get_mut(..geometry.round_down(len) as usize));
        Buffer {
            storage,
            bytes: bytes.unwrap_or_default(),
            sector: 0,
            offset: 0,
            len: 0,
            mode: Mode::Reading,
            is_dirty: false,
            is_torn: false,
            may_be_busy: false,
            stored_unit_len: None,
            error: None,
            needed: 0,
        }
    }

    pub fn storage(&self) -> &S {
        &self.storage
    }

    /// It is not kept here, so that the compiler sees what is constant for a kind of storage.
    pub fn geometry(&self) -> Geometry {
        self.storage.geometry()
    }

    /// The geometry in the headers, which keep the unit of the driver that created the outbox.
    pub fn stored_geometry(&self) -> Geometry {
        let geometry = self.geometry();
        Geometry { unit_len: self.stored_unit_len.map_or(geometry.unit_len, NonZeroU32::get), ..geometry }
    }

    /// Returns whether the geometry in a header suits the storage, and agrees with the earlier headers.
    pub fn accept_geometry(&mut self, stored: Geometry) -> bool {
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

    /// The error for a buffer that cannot take an entry of `len` bytes.
    pub fn needs(&self, len: u32) -> Error {
        let len = self.geometry().round_down(len.saturating_add(2 * (self.geometry().unit_len - 1)));
        Resource::OutboxBuffer.needs((len as usize).saturating_add(ALIGNMENT))
    }

    /// The same as a fault.
    pub fn too_small(&mut self, len: u32) -> LogError {
        self.needed = len;
        LogError::Buffer
    }

    pub fn has_error(&self) -> bool {
        self.error.is_some()
    }

    pub fn explain(&mut self, fault: LogError) -> OutboxError<S::Error> {
        match (fault, self.error.take()) {
            (_, Some(error)) => OutboxError::Storage(error),
            (LogError::Foreign, _) => OutboxError::Foreign,
            (LogError::NewerFormat, _) => OutboxError::NewerFormat,
            (LogError::OtherGeometry, _) => OutboxError::OtherGeometry,
            (LogError::RolledBack, _) => OutboxError::RolledBack,
            (LogError::Buffer | LogError::Storage, None) => {
                debug_assert_eq!(fault, LogError::Buffer, "the storage's error should have been kept");
                self.needs(self.needed).into()
            }
        }
    }

    /// Forgets the contents, and makes the next sync reach the storage. Returns whether the last write may be torn.
    pub fn reset(&mut self) -> bool {
        (self.len, self.mode, self.is_dirty) = (0, Mode::Reading, true);
        self.stored_unit_len = None;
        self.is_torn
    }

    /// Notes that a read has returned stored bytes, which busy flash does not do.
    pub fn set_idle(&mut self) {
        self.may_be_busy = false;
    }

    fn check(&mut self, result: Result<(), S::Error>) -> Result<(), LogError> {
        self.error = result.err();
        if self.error.is_some() { Err(LogError::Storage) } else { Ok(()) }
    }

    // Reading

    /// The loaded bytes from a place on.
    pub fn loaded(&self, sector: u32, offset: u32) -> &[u8] {
        let start = offset.checked_sub(self.offset).filter(|_| sector == self.sector && self.mode == Mode::Reading);
        start.and_then(|start| self.bytes.get(start as usize..self.len as usize)).unwrap_or_default()
    }

    /// Forgets the loaded bytes, so that they are read again.
    pub fn unload(&mut self) {
        debug_assert!(self.mode == Mode::Reading);
        self.len = 0;
    }

    /// Whether the buffer is long enough for `len` bytes at an offset.
    pub fn can_load(&self, offset: u32, len: u32) -> bool {
        offset + len - self.geometry().round_down(offset) <= self.capacity()
    }

    /// Loads `len` bytes, and more as far as `limit`. There must be no unwritten bytes.
    pub async fn load(&mut self, sector: u32, offset: u32, len: u32, limit: u32) -> Result<(), LogError> {
        debug_assert!(self.mode == Mode::Reading && offset + len <= limit);
        let start = self.geometry().round_down(offset);
        let goes_on = sector == self.sector && (self.offset..=self.offset + self.len).contains(&offset);
        let read_ahead = if goes_on { self.len.saturating_mul(2) } else { 0 };
        let read_ahead = read_ahead.clamp(FIRST_READ_LEN, CHUNK_LEN);
        let end = self.geometry().round_up(limit.min(start + read_ahead.min(self.capacity())).max(offset + len));
        let Some(bytes) = self.bytes.get_mut(..(end - start) as usize) else { return Err(self.too_small(len)) };
        self.len = 0;
        let result = self.storage.read(sector, start, bytes).await;
        self.check(result)?;
        (self.sector, self.offset, self.len) = (sector, start, end - start);
        Ok(())
    }

    // Writing

    /// Whether there are unwritten bytes that `len` more cannot join.
    pub fn is_full(&self, len: u32) -> bool {
        self.mode == Mode::Writing && self.len + len > CHUNK_LEN.min(self.capacity())
    }

    /// Returns the room for `len` bytes at a place, which follows the unwritten bytes or else starts a unit.
    pub fn push(&mut self, sector: u32, offset: u32, len: u32) -> &mut [u8] {
        if core::mem::replace(&mut self.mode, Mode::Writing) == Mode::Reading {
            debug_assert_eq!(self.geometry().round_down(offset), offset);
            (self.sector, self.offset, self.len) = (sector, offset, 0);
        }
        debug_assert!((sector, offset) == (self.sector, self.offset + self.len) && self.len + len <= self.capacity());
        let start = self.len as usize;
        self.len += len;
        self.bytes.get_mut(start..self.len as usize).unwrap_or_default()
    }

    /// Where the next bytes go, if the last ones ended at `offset`. A unit that has been written is closed.
    pub fn next_offset(&self, offset: u32) -> u32 {
        if self.mode == Mode::Writing { offset } else { self.geometry().round_up(offset) }
    }

    /// Writes the unwritten bytes, and pads their last unit. They stay loaded.
    pub fn flush(&mut self) -> impl Future<Output = Result<(), LogError>> {
        self.write(false)
    }

    /// Makes all bytes durable.
    pub fn sync(&mut self) -> impl Future<Output = Result<(), LogError>> {
        self.write(true)
    }

    /// One future for both takes less code.
    async fn write(&mut self, syncs: bool) -> Result<(), LogError> {
        if core::mem::replace(&mut self.mode, Mode::Reading) == Mode::Writing {
            let len = self.len as usize;
            self.len = self.geometry().round_up(self.len);
            let bytes = self.bytes.get_mut(..self.len as usize).unwrap_or_default();
            bytes.iter_mut().skip(len).for_each(|byte| *byte = PADDING);
            (self.is_dirty, self.is_torn) = (true, true);
            self.may_be_busy = true;
            let result = self.storage.write(self.sector, self.offset, bytes).await;
            self.is_torn = result.is_err();
            self.may_be_busy = result.is_err();
            self.check(result)?;
        }
        if syncs && core::mem::take(&mut self.is_dirty) {
            let result = self.storage.sync().await;
            self.check(result)?;
        }
        Ok(())
    }

    pub async fn erase(&mut self, sector: u32) -> Result<(), LogError> {
        debug_assert!(self.mode == Mode::Reading);
        self.len = 0;
        loop {
            // Busy flash ignores an erase. Its driver then waits until it is idle, and reports success.
            let may_be_ignored = core::mem::replace(&mut self.may_be_busy, true);
            let result = self.storage.erase(sector).await;
            self.check(result)?;
            self.may_be_busy = false;
            if !may_be_ignored {
                return Ok(());
            }
        }
    }
}
