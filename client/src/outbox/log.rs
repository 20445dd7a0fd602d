//! The ring of sectors. Entries are appended at its *head*, and the oldest record that is still needed is in its *tail*.
//!
//! The last two free sectors are reserved for checkpoints, and get no records. Once both are full of checkpoints, the head
//! alternates between them. So a checkpoint can always be written, and a full outbox can always start and drain.

use super::buffer::BufferedStorage;
use super::entry::{EntryKind, EntryScanner, FRAME_LEN, LogEntry, SectorTotals};
use super::error::LogError;
use super::header::{HEADER_LEN, SectorHeader};
use super::reader::{check_entry_fits_buffer, loaded_body, next_entry, read_header};
use super::record::{RecordBody, StoredRecord};
use super::storage::{Geometry, Medium, Storage};
use kafka_view::records::crc32c;

/// The number of free sectors that are reserved for checkpoints.
const RESERVED_SECTORS: u32 = 2;

/// How often `copy_to` reads the same bytes at most, while it waits for two reads to agree. A torn unit may return different
/// bytes at every read.
const MAX_COPY_READS: u32 = 8;

/// An append-only log of entries on a ring of sectors.
pub(super) struct SectorLog<'m, S: Storage> {
    pub buffer: BufferedStorage<'m, S>,
    head: HeadSector,
    /// The oldest generation that must not be erased.
    tail_generation: u64,
    /// The header of the sector that was read most recently, other than the head, and the number of the first record after that
    /// sector.
    cached_sector: Option<(SectorHeader, u64)>,
    /// The number of records that have been synced.
    synced_records: u64,
    /// How far the log is known to be durable.
    durable: LogWriteProgress,
    pending_sync_work: PendingSyncWork,
}

/// How far a log has been written. Unlike a [`LogPosition`], it only grows, even when the head moves back.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct LogWriteProgress {
    serial: u64,
    end: u32,
}

/// What the next sync has to do for the latest entries.
#[derive(Clone, Copy, PartialEq)]
enum PendingSyncWork {
    Nothing,
    /// The entries are synced, and their mark is still to be written.
    Mark,
    Sync,
    /// The entries have to be synced, and then followed by a mark. On a disk, the mark lets recovery distinguish damage from a
    /// torn write. After a checkpoint, the mark reveals if that checkpoint is damaged later.
    SyncAndMark,
}

/// The sector to which entries are appended.
#[derive(Clone, Copy, Default)]
pub(super) struct HeadSector {
    pub header: SectorHeader,
    pub totals: SectorTotals,
    /// Whether entries may be written to the sector's remaining bytes.
    pub is_appendable: bool,
    /// The highest serial of any sector, including sectors whose opening was interrupted.
    pub last_serial: u64,
}

/// A byte position in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub(super) struct LogPosition {
    generation: u64,
    offset: u32,
}

/// A record whose bytes are in the buffer. They stay there until the next call that reads or writes.
#[derive(Clone, Copy)]
pub(super) struct LoadedRecord {
    pub number: u64,
    generation: u64,
    sector: u32,
    entry: LogEntry,
}

/// Where a record or a note can be appended.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum AppendTarget {
    HeadSector,
    NextSector,
    /// Nowhere, until sectors are released.
    Full,
}

impl LogWriteProgress {
    const EMPTY: Self = LogWriteProgress { serial: 0, end: 0 };
}

impl HeadSector {
    pub fn write_progress(&self) -> LogWriteProgress {
        LogWriteProgress { serial: self.header.open_serial, end: self.totals.end }
    }
}

impl LoadedRecord {
    pub fn position(&self) -> LogPosition {
        LogPosition { generation: self.generation, offset: self.entry.offset }
    }

    pub fn end_position(&self) -> LogPosition {
        LogPosition { generation: self.generation, offset: self.entry.end() }
    }
}

impl<'m, S: Storage> SectorLog<'m, S> {
    pub fn new(buffer: BufferedStorage<'m, S>) -> Self {
        SectorLog {
            buffer,
            head: HeadSector::default(),
            tail_generation: 0,
            cached_sector: None,
            synced_records: 0,
            durable: LogWriteProgress::EMPTY,
            pending_sync_work: PendingSyncWork::Nothing,
        }
    }

    /// Continues the log at the head sector that `recovery` has found. On a blank storage, the first sector to be opened is
    /// generation 1. If `lacks_mark` is set, the next sync appends a mark.
    pub fn resume_at_head(&mut self, head: HeadSector, lacks_mark: bool) {
        // If the head has records, keep the reserved sectors free. With an old checkpoint, the ring could otherwise look full,
        // and the head would move back a generation, away from its own records.
        let reserved = if head.totals.records > 0 { RESERVED_SECTORS } else { 0 };
        let earlier_generations = head.header.earlier_generations.min(self.geometry().sectors - 1 - reserved);
        self.tail_generation = head.header.generation.saturating_sub(earlier_generations.into()).max(1);
        self.head = head;
        self.cached_sector = None;
        self.pending_sync_work = if lacks_mark { PendingSyncWork::Mark } else { PendingSyncWork::Nothing };
        self.set_synced();
    }

    fn set_synced(&mut self) {
        self.synced_records = self.next_record_number();
        self.durable = self.head.write_progress();
    }

    pub fn durable(&self) -> LogWriteProgress {
        self.durable
    }

    pub fn geometry(&self) -> Geometry {
        self.buffer.geometry()
    }

    pub fn head(&self) -> &HeadSector {
        &self.head
    }

    /// The number of records that have ever been appended.
    pub fn next_record_number(&self) -> u64 {
        self.head.header.first_record + u64::from(self.head.totals.records)
    }

    /// The number of records at the end that a power cut may lose.
    pub fn unsynced_record_count(&self) -> u64 {
        self.next_record_number() - self.synced_records
    }

    /// The number of sectors that are not in use, and so can be erased. It includes the reserved sectors.
    fn free_sectors(&self) -> u32 {
        let used =
            u32::try_from((self.head.header.generation + 1).saturating_sub(self.tail_generation)).unwrap_or(u32::MAX);
        self.geometry().sectors.saturating_sub(used)
    }

    /// The number of bytes from a position to the end of the log.
    pub fn byte_len_from(&self, position: LogPosition) -> u64 {
        let sectors = self.head.header.generation.saturating_sub(position.generation.max(self.tail_generation));
        let from_sector_start =
            sectors.wrapping_mul(self.geometry().sector_len.into()) + u64::from(self.head.totals.end);
        from_sector_start.saturating_sub(position.offset.into())
    }

    /// The number of bytes that are still free for records.
    pub fn free_len(&self) -> u64 {
        let Some(sectors) = self.free_sectors().checked_sub(RESERVED_SECTORS) else { return 0 };
        let entries = self.geometry().entry_area();
        let in_head = if self.head.is_appendable { entries.end.saturating_sub(self.head.totals.end) } else { 0 };
        u64::from(sectors) * u64::from(entries.end - entries.start) + u64::from(in_head)
    }

    // Appending

    /// The most bytes that an entry of `len` bytes occupies, with its padding and the mark after it.
    pub fn space_needed(&self, len: u32) -> u32 {
        self.geometry().align_up(len) + self.geometry().align_up(FRAME_LEN)
    }

    /// Whether an entry of `len` bytes can be appended to the head.
    pub fn fits_in_head(&self, len: u32) -> bool {
        let geometry = self.geometry();
        let head = &self.head;
        head.is_appendable
            && len <= head.header.max_entry_len
            && head.totals.records < u16::MAX
            && geometry.align_up(head.totals.end) + self.space_needed(len) <= geometry.entry_area().end
    }

    pub fn append_target(&self, len: u32) -> AppendTarget {
        match self.free_sectors() {
            free if free >= RESERVED_SECTORS && self.fits_in_head(len) => AppendTarget::HeadSector,
            free if free > RESERVED_SECTORS => AppendTarget::NextSector,
            _ => AppendTarget::Full,
        }
    }

    /// Appends an entry of `len` bytes, which must fit into the head and the buffer. `write` fills the entry's body.
    pub fn append_entry(&mut self, kind: EntryKind, len: u32, write: &mut dyn FnMut(&mut [u8])) -> LogPosition {
        let HeadSector { header, totals, .. } = &mut self.head;
        let offset = self.buffer.next_write_offset(totals.end);
        let is_disk = self.buffer.geometry().medium == Medium::Disk;
        let follows_sync =
            is_disk && matches!(self.pending_sync_work, PendingSyncWork::Nothing | PendingSyncWork::Mark);
        let entry = LogEntry {
            kind,
            follows_sync,
            records_before: totals.records,
            checkpoints_before: totals.checkpoints,
            offset,
            len,
        };
        debug_assert!(entry.end() <= self.buffer.geometry().entry_area().end, "the room was checked");
        let bytes = self.buffer.reserve_for_write(header.index, offset, len);
        write(bytes.get_mut(entry.body_range()).unwrap_or_default());
        entry.write_frame(header, bytes);
        *totals = entry.sector_totals();
        self.pending_sync_work =
            if is_disk || kind == EntryKind::Checkpoint { PendingSyncWork::SyncAndMark } else { PendingSyncWork::Sync };
        LogPosition { generation: header.generation, offset }
    }

    /// Makes all entries durable, and then appends a mark if one is due.
    pub async fn sync(&mut self) -> Result<(), LogError> {
        if matches!(self.pending_sync_work, PendingSyncWork::Sync | PendingSyncWork::SyncAndMark) {
            self.buffer.sync().await?;
            self.set_synced();
            self.pending_sync_work = if self.pending_sync_work == PendingSyncWork::Sync {
                PendingSyncWork::Nothing
            } else {
                PendingSyncWork::Mark
            };
        }
        if self.pending_sync_work == PendingSyncWork::Mark {
            self.append_entry(EntryKind::SyncMark, FRAME_LEN, &mut |_| {});
            self.buffer.flush().await?;
            self.pending_sync_work = PendingSyncWork::Nothing;
        }
        Ok(())
    }

    /// Moves the head to the next sector, or back to the previous one if no sector is free, and writes that sector's headers. The
    /// caller must append a checkpoint next: recovery ignores a sector that is empty or has only a summary.
    pub async fn open_sector(&mut self, salt: u64) -> Result<(), LogError> {
        // Syncing the old head first ensures that only the newest sector can have gaps.
        self.buffer.sync().await?;
        let geometry = self.geometry();
        let old = &self.head.header;
        let (generation, index) = match self.free_sectors() {
            0 => (old.generation - 1, old.index.checked_sub(1).unwrap_or(geometry.sectors - 1)),
            _ => (old.generation + 1, if old.index + 1 < geometry.sectors { old.index + 1 } else { 0 }),
        };
        let header = SectorHeader {
            open_serial: self.head.last_serial + 1,
            generation,
            first_record: self.next_record_number(),
            salt,
            index,
            earlier_generations: u32::try_from(generation.saturating_sub(self.tail_generation)).unwrap_or(0),
            max_entry_len: self.buffer.max_entry_len(),
        };
        write_headers(&mut self.buffer, &header).await?;
        // After this sync, any entry in the sector proves that both headers were written.
        self.buffer.sync().await?;
        let totals = SectorTotals { end: geometry.entry_area().start, ..SectorTotals::default() };
        self.head = HeadSector { header, totals, is_appendable: true, last_serial: header.open_serial };
        self.cached_sector = None;
        Ok(())
    }

    /// Allows erasing the sectors before `position`, or all sectors except the head if `position` is `None`. A checkpoint whose
    /// cursor is past those sectors must be durable already.
    pub fn release_sectors_before(&mut self, position: Option<LogPosition>) {
        self.tail_generation =
            self.tail_generation.max(position.map_or(self.head.header.generation, |position| position.generation));
    }

    // Reading

    /// Whether erasing the tail would destroy the record.
    pub fn is_in_tail(&self, found: &LoadedRecord) -> bool {
        found.generation <= self.tail_generation
    }

    /// Loads the first readable record from `number` on. The search starts at `from`, which must not be after that record.
    pub async fn load_next_record(&mut self, from: LogPosition, number: u64) -> Result<Option<LoadedRecord>, LogError> {
        self.buffer.flush().await?;
        let mut position = if from.generation < self.tail_generation {
            LogPosition { generation: self.tail_generation, offset: 0 }
        } else {
            from
        };
        while number < self.next_record_number() && position.generation <= self.head.header.generation {
            let sector = self.read_generation_header(position.generation).await?;
            if let Some((header, records_end)) = sector.filter(|(_, records_end)| number < *records_end) {
                let limit = self.entries_end(header.generation);
                let mut scanner = EntryScanner::at(position.offset.max(self.geometry().entry_area().start));
                while let Some(entry) = next_entry(&mut self.buffer, &header, limit, &mut scanner).await? {
                    if entry.kind != EntryKind::Record {
                        continue;
                    }
                    let found = header.first_record + u64::from(entry.records_before);
                    // The next sector's header says where this sector's records end. A recovery has discarded any later records
                    // here.
                    if found >= records_end {
                        break;
                    }
                    if found >= number {
                        check_entry_fits_buffer(&mut self.buffer, &entry)?;
                        return Ok(Some(LoadedRecord {
                            number: found,
                            generation: header.generation,
                            sector: header.index,
                            entry,
                        }));
                    }
                }
            }
            position = LogPosition { generation: position.generation + 1, offset: 0 };
        }
        Ok(None)
    }

    /// The encoded body of the record that was found last.
    pub fn loaded_record_body(&self, found: &LoadedRecord) -> &[u8] {
        loaded_body(&self.buffer, found.sector, &found.entry)
    }

    /// Decodes the record that was found last. Returns `None` if the record is malformed.
    pub fn stored_record(&self, found: &LoadedRecord) -> Option<StoredRecord<'_>> {
        RecordBody::decode(self.loaded_record_body(found))?.to_stored_record(found.number)
    }

    /// An upper bound for the offset at which a generation's entries end. It is exact for the head.
    fn entries_end(&self, generation: u64) -> u32 {
        if generation == self.head.header.generation { self.head.totals.end } else { self.geometry().entry_area().end }
    }

    /// Returns a generation's header and the number of the first record after that generation, or `None` if the header is
    /// damaged.
    async fn read_generation_header(&mut self, generation: u64) -> Result<Option<(SectorHeader, u64)>, LogError> {
        if generation == self.head.header.generation {
            return Ok(Some((self.head.header, self.next_record_number())));
        }
        if self.cached_sector.is_none_or(|(header, _)| header.generation != generation) {
            self.cached_sector = None;
            for next in generation..self.head.header.generation {
                let index = self.sector_of_generation(next);
                let header = read_header(&mut self.buffer, index).await?.filter(|header| header.generation == next);
                match (header, &mut self.cached_sector) {
                    // These two cases read the header of the requested generation.
                    (None, None) => break,
                    (Some(header), None) => self.cached_sector = Some((header, self.head.header.first_record)),
                    // These two cases look for the next generation with a valid header, which says where the records end.
                    (None, Some(_)) => {}
                    (Some(header), Some((_, records_end))) => {
                        *records_end = header.first_record.min(*records_end);
                        break;
                    }
                }
            }
        }
        Ok(self.cached_sector)
    }

    /// The sector of a generation between the tail and the head.
    fn sector_of_generation(&self, generation: u64) -> u32 {
        let SectorHeader { generation: newest, index, .. } = self.head.header;
        let distance = u32::try_from(newest - generation).unwrap_or(0);
        if distance <= index { index - distance } else { (index + self.geometry().sectors).wrapping_sub(distance) }
    }

    // The whole storage

    /// Whether a ring of this many sectors has room for the sectors in use and the reserved ones.
    pub fn fits_into_sectors(&self, sectors: u32) -> bool {
        self.geometry().sectors - self.free_sectors() + RESERVED_SECTORS <= sectors
    }

    /// Copies the sectors in use to a blank storage that has room for them. Only the headers are rewritten, because entries do
    /// not depend on their sector's index.
    pub async fn copy_to(&mut self, target: &mut BufferedStorage<'_, impl Storage>) -> Result<(), LogError> {
        if !target
            .accept_stored_geometry(Geometry { sectors: target.geometry().sectors, ..self.buffer.stored_geometry() })
        {
            return Err(LogError::OtherGeometry);
        }
        for (generation, target_index) in (self.tail_generation..=self.head.header.generation).zip(0..) {
            let Some((header, _)) = self.read_generation_header(generation).await? else { continue };
            let entries = self.geometry().entry_area();
            let end = self.entries_end(generation);
            write_headers(target, &SectorHeader { index: target_index, earlier_generations: target_index, ..header })
                .await?;
            let mut offset = entries.start;
            while offset < end {
                self.load_until_stable(header.index, offset, end.min(offset + target.capacity())).await?;
                let bytes = self.buffer.loaded_bytes(header.index, offset);
                let len = u32::try_from(bytes.len()).unwrap_or(u32::MAX).min(target.capacity());
                crate::bytes::copy(target.reserve_for_write(target_index, offset, len), bytes);
                target.flush().await?;
                offset += len;
            }
        }
        target.sync().await
    }

    /// Reads the same bytes until two reads in a row agree, at most `MAX_COPY_READS` times. A wrong read would otherwise become
    /// damage in the copy.
    async fn load_until_stable(&mut self, sector: u32, offset: u32, limit: u32) -> Result<(), LogError> {
        let mut previous = None;
        for _ in 0..MAX_COPY_READS {
            self.buffer.load(sector, offset, 1, limit).await?;
            let crc = crc32c(self.buffer.loaded_bytes(sector, offset));
            if previous == Some(crc) {
                break;
            }
            previous = Some(crc);
        }
        Ok(())
    }

    /// Makes the storage blank.
    pub async fn wipe(&mut self) -> Result<(), LogError> {
        self.durable = LogWriteProgress::EMPTY;
        // Recovery must not expect a header. The status reads the rest of the head until then.
        self.head.header.open_serial = 0;
        let buffer = &mut self.buffer;
        let geometry = buffer.geometry();
        buffer.reset();
        for sector in 0..geometry.sectors {
            if geometry.medium == Medium::Flash {
                buffer.erase(sector).await?;
                continue;
            }
            let mut offset = 0;
            while offset < geometry.sector_len {
                let len = buffer.capacity().min(geometry.sector_len - offset);
                buffer.reserve_for_write(sector, offset, len).fill(0);
                buffer.flush().await?;
                offset += len;
            }
        }
        buffer.sync().await
    }
}

/// Writes both copies of a sector's header. On flash, it erases the sector first.
async fn write_headers(buffer: &mut BufferedStorage<'_, impl Storage>, header: &SectorHeader) -> Result<(), LogError> {
    let geometry = buffer.geometry();
    if geometry.medium == Medium::Flash {
        buffer.erase(header.index).await?;
    }
    for offset in [0, geometry.entry_area().end] {
        header.encode(&buffer.stored_geometry(), buffer.reserve_for_write(header.index, offset, HEADER_LEN));
        buffer.flush().await?;
    }
    Ok(())
}
