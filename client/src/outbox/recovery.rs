//! Finds the end of the log and the latest checkpoint, after a restart or a failure. It writes nothing.
//!
//! Recovery reads all headers and the newest sector. A *gap* there is a run of bytes that are not an entry:
//!
//! | the gap is followed by | on flash | on a disk |
//! |---|---|---|
//! | nothing | a torn write; the sector is closed | stale bytes, which are overwritten |
//! | entries | damage | writes that overtook others; the log ends at the gap, and the sector is closed |
//! | an entry that was written after a sync | damage | damage |

use super::buffer::BufferedStorage;
use super::checkpoint::Checkpoint;
use super::entry::{EntryKind, EntryScanner, LogEntry, SectorTotals};
use super::error::LogError;
use super::handler::{Handler, Logged};
use super::header::SectorHeader;
use super::log::{HeadSector, SectorLog};
use super::reader::{check_entry_fits_buffer, is_blank, loaded_body, next_entry, read_header};
use super::storage::{Medium, Storage};

/// The sector that a new outbox opens first. If a storage has no header, only this sector may hold the remains of a torn write.
/// It is neither the first nor the last sector, because other users of flash start there, and their data has to be noticed.
const FIRST_SECTOR: u32 = 1;

/// How many bytes at the start of each sector are checked to decide that a disk is blank. A disk is too large to read whole, so
/// only sector 0 is checked in full.
const BLANK_CHECK_LEN: u32 = 4096;

/// How many times recovery reads a sector's headers while it waits for flash that may be busy. That takes about 2 seconds on an
/// SPI bus of 80 MHz.
const MAX_BUSY_FLASH_POLLS: u32 = 1 << 17;

/// What recovery has learned from a sector's entries, from the sector's start up to some entry.
#[derive(Clone, Copy, Default)]
struct ScannedSector {
    totals: SectorTotals,
    /// Whether the sector has an entry other than a summary. If not, its opening was interrupted.
    is_used: bool,
    ends_with_mark: bool,
    /// The offset of the last valid checkpoint.
    checkpoint_offset: Option<u32>,
    /// Set if a checkpoint after the last valid one is damaged. At most this many of the sector's records precede the damaged
    /// checkpoint.
    records_before_lost_checkpoint: Option<u16>,
    /// The number of records that are discarded because they follow a gap.
    discarded_records: u16,
    /// Whether new entries can follow the last one.
    can_append: bool,
}

impl ScannedSector {
    fn add_entry(&mut self, entry: &LogEntry) {
        if entry.kind == EntryKind::Checkpoint {
            self.checkpoint_offset = Some(entry.offset);
            self.records_before_lost_checkpoint = None;
        } else if entry.checkpoints_before != self.totals.checkpoints {
            self.records_before_lost_checkpoint = Some(entry.records_before);
        }
        // A record number is never used twice, whatever the entries say.
        let records = entry.sector_totals().records.max(self.totals.records);
        self.totals = SectorTotals { records, ..entry.sector_totals() };
        self.ends_with_mark = entry.kind == EntryKind::SyncMark;
        self.is_used |= entry.kind != EntryKind::Summary;
    }
}

/// Restores the log and the checkpoint from the storage. Returns the number of records that are discarded after a gap.
pub(super) async fn recover(
    log: &mut SectorLog<'_, impl Storage>,
    checkpoint: &mut Checkpoint,
) -> Result<u16, LogError> {
    let durable = log.durable();
    let expects_header = log.head().header.open_serial > 0;
    let buffer = &mut log.buffer;
    let is_flash = buffer.geometry().medium == Medium::Flash;
    buffer.reset();
    // Bytes that a crashed process has left in a cache must not be mistaken for durable ones.
    buffer.sync().await?;
    check_is_outbox_or_blank(buffer, expects_header).await?;

    // Visit the sectors from the newest to the oldest. The first used sector is the head, and the first valid checkpoint ends the
    // search.
    let mut head: Option<HeadSector> = None;
    let mut last_serial = 0;
    let mut previous_serial = u64::MAX;
    // The records before this number may have been sent under a checkpoint that is damaged.
    let mut maybe_sent_end = 0;
    let mut lacks_mark = false;
    let mut discarded = 0;
    checkpoint.clear();
    while let Some(header) = newest_header_before(buffer, previous_serial).await? {
        last_serial = last_serial.max(header.open_serial);
        previous_serial = header.open_serial;
        let sector = scan_sector(buffer, &header).await?;
        if head.is_none() {
            if !sector.is_used {
                continue;
            }
            // Append only to the newest sector. A torn entry in a newer sector could become readable later, which would make that
            // sector the head and hide the appended entries.
            let is_newest = header.open_serial == last_serial;
            let has_torn_unit = is_flash && buffer.is_torn();
            let is_open = sector.can_append && is_newest && !has_torn_unit;
            head = Some(HeadSector { header, totals: sector.totals, is_appendable: is_open, last_serial });
            discarded = sector.discarded_records;
            lacks_mark = is_open && !is_flash && !sector.ends_with_mark;
            maybe_sent_end =
                sector.records_before_lost_checkpoint.map_or(0, |records| header.first_record + u64::from(records));
        }
        if let Some(offset) = sector.checkpoint_offset {
            let entry = next_entry(buffer, &header, sector.totals.end, &mut EntryScanner::at(offset)).await?;
            if let Some(entry) = entry.filter(|entry| entry.offset == offset) {
                check_entry_fits_buffer(buffer, &entry)?;
                let is_valid = checkpoint.decode(loaded_body(buffer, header.index, &entry));
                if is_valid {
                    // A checkpoint can only refer to records that precede it, and not to those that are appended after this
                    // recovery.
                    checkpoint.clamp_to_log_end(header.first_record + u64::from(entry.records_before), 0);
                    break;
                }
            }
            maybe_sent_end = u64::MAX;
        }
        // If no sector has a valid checkpoint, start at the oldest sector. The records before that sector have been forwarded.
        checkpoint.cursor = header.first_record;
    }

    let mut head = head.unwrap_or(HeadSector { last_serial, ..HeadSector::default() });
    // If the outbox was created by a driver with a larger unit, the last write may have been padded to that unit.
    if buffer.stored_geometry().unit_len > buffer.geometry().unit_len {
        head.totals.end = buffer.stored_geometry().align_up(head.totals.end);
    }
    if head.write_progress() < durable {
        return Err(LogError::RolledBack);
    }
    log.resume_at_head(head, lacks_mark);
    checkpoint.clamp_to_log_end(log.next_record_number(), maybe_sent_end);
    if discarded > 0 {
        warn!("the outbox discards its last {} records: their sync did not end, or the disk is damaged", discarded);
    }
    Ok(discarded)
}

/// Succeeds if the storage has a sector header. A blank storage is accepted too, unless a header was synced to it earlier.
async fn check_is_outbox_or_blank(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    expects_header: bool,
) -> Result<(), LogError> {
    // Busy flash reads as blank, until its canceled write or erase has ended. So read nothing else until a header appears.
    let polls = if expects_header && buffer.geometry().medium == Medium::Flash { MAX_BUSY_FLASH_POLLS } else { 0 };
    if any_sector_has_header(buffer, polls).await? {
        return Ok(());
    }
    if expects_header {
        return Err(LogError::RolledBack);
    }
    // The flash may become idle in the middle of the check, so look for a header once more.
    if is_storage_blank(buffer).await? || any_sector_has_header(buffer, 0).await? {
        Ok(())
    } else {
        Err(LogError::Foreign)
    }
}

/// Replays the head sector's summary, notes and records to a handler, so that the handler can restore its state.
pub(super) async fn replay_head_sector(
    log: &mut SectorLog<'_, impl Storage>,
    handler: &mut impl Handler,
) -> Result<(), LogError> {
    handler.apply(Logged::Start);
    let HeadSector { header, totals, .. } = *log.head();
    let mut scanner = EntryScanner::at(log.geometry().entry_area().start);
    let mut records = 0;
    while let Some(entry) = next_entry(&mut log.buffer, &header, totals.end, &mut scanner).await? {
        // The count includes the records that are damaged.
        while records < entry.sector_totals().records {
            handler.apply(Logged::Record);
            records += 1;
        }
        if matches!(entry.kind, EntryKind::Note | EntryKind::Summary) {
            check_entry_fits_buffer(&mut log.buffer, &entry)?;
            handler.apply(Logged::Note(loaded_body(&log.buffer, header.index, &entry)));
        }
    }
    Ok(())
}

/// Whether any sector has a header. It reads every sector's headers once, and then keeps going around the ring until it has made
/// `polls` tries in total.
async fn any_sector_has_header(buffer: &mut BufferedStorage<'_, impl Storage>, polls: u32) -> Result<bool, LogError> {
    let sectors = buffer.geometry().sectors;
    for poll in 0..polls.max(sectors) {
        let index = poll.checked_rem(sectors).unwrap_or(0);
        if read_header(buffer, index).await?.is_some_and(|header| header.open_serial > 0) {
            buffer.mark_flash_idle();
            return Ok(true);
        }
    }
    Ok(false)
}

/// The header with the highest serial below `serial`.
async fn newest_header_before(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    serial: u64,
) -> Result<Option<SectorHeader>, LogError> {
    let mut newest: Option<SectorHeader> = None;
    for index in 0..buffer.geometry().sectors {
        if let Some(header) = read_header(buffer, index).await? {
            if header.open_serial < serial && newest.is_none_or(|other| other.open_serial < header.open_serial) {
                newest = Some(header);
            }
        }
    }
    Ok(newest)
}

/// Reads all entries of a sector, and returns their totals. On a disk, the entries after a gap are left out, unless one of them
/// was written after a sync.
async fn scan_sector(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    header: &SectorHeader,
) -> Result<ScannedSector, LogError> {
    let geometry = buffer.geometry();
    let is_flash = geometry.medium == Medium::Flash;
    let entries = geometry.entry_area();
    let mut all = ScannedSector {
        totals: SectorTotals { end: entries.start, ..SectorTotals::default() },
        ..ScannedSector::default()
    };
    let mut counted = all;
    let mut has_gap = false;
    loop {
        let mut scanner = EntryScanner::at(all.totals.end);
        let Some(entry) = next_entry(buffer, header, entries.end, &mut scanner).await? else {
            counted.discarded_records = all.totals.records - counted.totals.records;
            counted.can_append =
                if is_flash { scanner.is_blank_from(geometry.align_up(all.totals.end)) } else { !has_gap };
            return Ok(counted);
        };
        // Bytes up to the next unit boundary are never a gap. The padding before that boundary may be missing, if a write has
        // failed after its last entry.
        let follows_gap =
            entry.offset > geometry.align_up(all.totals.end) || entry.records_before != all.totals.records;
        all.add_entry(&entry);
        has_gap = (has_gap || follows_gap) && !is_flash && !entry.follows_sync;
        if !has_gap {
            counted = all;
        }
    }
}

/// Whether all sectors but [`FIRST_SECTOR`] are blank. Bytes that are not blank are read a second time, in case the read was
/// wrong.
async fn is_storage_blank(buffer: &mut BufferedStorage<'_, impl Storage>) -> Result<bool, LogError> {
    let geometry = buffer.geometry();
    for sector in (0..geometry.sectors).filter(|sector| *sector != FIRST_SECTOR) {
        let is_sampled = geometry.medium == Medium::Disk && sector > 0;
        let end = if is_sampled { geometry.sector_len.min(BLANK_CHECK_LEN) } else { geometry.sector_len };
        let mut offset = 0;
        let mut is_second_read = false;
        while offset < end {
            buffer.load(sector, offset, 1, end).await?;
            let bytes = buffer.loaded_bytes(sector, offset);
            if is_blank(bytes) {
                offset += u32::try_from(bytes.len()).unwrap_or(end);
                is_second_read = false;
            } else if is_second_read {
                return Ok(false);
            } else {
                is_second_read = true;
            }
        }
    }
    Ok(true)
}
