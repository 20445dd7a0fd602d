//! Finds the end of the log and the latest checkpoint, after a start or a failure. It writes nothing.
//!
//! It reads all headers and the newest sector. A *gap* there is a run of bytes that are not an entry:
//!
//! | the gap is followed by | on flash | on a disk |
//! |---|---|---|
//! | nothing | a torn write; the sector is closed | stale bytes, which are overwritten |
//! | entries | damage | writes that overtook others; the log ends at the gap, and the sector is closed |
//! | an entry that was written after a sync | damage | damage |

use super::buffer::Buffer;
use super::checkpoint::Checkpoint;
use super::entry::{Entry, Kind, Scan, Tally};
use super::error::LogError;
use super::handler::{Handler, Logged};
use super::header::Header;
use super::log::{Extent, Head, Log};
use super::reader::{body, is_blank, next_entry, read_header, require_body};
use super::storage::{Medium, Storage};

/// The sector that is opened first. Only it may hold the remains of a torn write in a storage without any header.
/// Other users of flash start with the first or the last sector.
const FIRST_SECTOR: u32 = 1;

/// A disk is too large to read whole. Beyond its first sector, this much of each has to be blank.
const SAMPLE_LEN: u32 = 4096;

/// How many sectors' headers are read while flash may be busy. That takes about 2 seconds on an SPI bus of 80 MHz.
const BUSY_POLLS: u32 = 1 << 17;

/// The entries of a sector, up to some point.
#[derive(Clone, Copy, Default)]
struct Survey {
    tally: Tally,
    /// Whether there is more than the start of an opening that was cut off.
    is_used: bool,
    /// Whether the last entry is a mark.
    is_marked: bool,
    /// The offset of the last checkpoint.
    checkpoint: Option<u32>,
    /// If a later one is damaged: the number of records before it, at most.
    before_damage: Option<u16>,
    /// The records after that point, if it is a gap.
    discarded: u16,
}

impl Survey {
    fn add(&mut self, entry: &Entry) {
        if entry.kind == Kind::Checkpoint {
            (self.checkpoint, self.before_damage) = (Some(entry.offset), None);
        } else if entry.checkpoints != self.tally.checkpoints {
            self.before_damage = Some(entry.index);
        }
        // A number is never given out twice, whatever the entries say.
        let records = entry.tally().records.max(self.tally.records);
        (self.tally, self.is_marked) = (Tally { records, ..entry.tally() }, entry.kind == Kind::Mark);
        self.is_used |= entry.kind != Kind::Summary;
    }
}

/// Sets up the log and the checkpoint from the storage. Returns the number of records that it discards after a gap.
pub(super) async fn recover(log: &mut Log<'_, impl Storage>, checkpoint: &mut Checkpoint) -> Result<u16, LogError> {
    let durable = log.durable();
    let buffer = &mut log.buffer;
    let (is_flash, is_torn) = (buffer.geometry().medium == Medium::Flash, buffer.reset());
    // What a crashed process has left in a cache must not be taken for durable.
    buffer.sync().await?;
    // Busy flash reads as blank, until its canceled write or erase has ended. So read nothing else until a header appears.
    let is_known = durable != Extent::EMPTY;
    if !has_header(buffer, if is_known && is_flash { BUSY_POLLS } else { 0 }).await? {
        if is_known {
            return Err(LogError::RolledBack);
        }
        // The flash may become idle in the middle of the check.
        if !is_storage_blank(buffer).await? && !has_header(buffer, 0).await? {
            return Err(LogError::Foreign);
        }
    }
    let (mut head, mut last_serial, mut below) = (None::<Head>, 0, u64::MAX);
    // The records before this number may have been sent under a checkpoint that is damaged.
    let (mut unaccounted, mut lacks_mark, mut discarded) = (0, false, 0);
    checkpoint.clear();
    while let Some(header) = newest_below(buffer, below).await? {
        (last_serial, below) = (last_serial.max(header.serial), header.serial);
        let (survey, is_clean) = survey(buffer, &header).await?;
        if head.is_none() {
            if !survey.is_used {
                continue;
            }
            // A torn entry in a later sector could become readable, and make that the head.
            let is_open = is_clean && header.serial == last_serial && !(is_flash && is_torn);
            head = Some(Head { header, tally: survey.tally, is_open, last_serial });
            discarded = survey.discarded;
            lacks_mark = is_open && !is_flash && !survey.is_marked;
            unaccounted = survey.before_damage.map_or(0, |records| header.first + u64::from(records));
        }
        if let Some(offset) = survey.checkpoint {
            let entry = next_entry(buffer, &header, survey.tally.end, &mut Scan::at(offset)).await?;
            if let Some(entry) = entry.filter(|entry| entry.offset == offset) {
                require_body(buffer, &entry)?;
                if checkpoint.decode(body(buffer, header.index, &entry)) {
                    // It knows of no records after itself, such as those that will follow this start.
                    checkpoint.reconcile(header.first + u64::from(entry.index), 0);
                    break;
                }
            }
            unaccounted = u64::MAX;
        }
        // The records before the oldest sector have been forwarded.
        checkpoint.cursor = header.first;
    }
    let mut head = head.unwrap_or(Head { last_serial, ..Head::default() });
    // Another driver has padded its last write to its own unit.
    if buffer.stored_geometry().unit_len > buffer.geometry().unit_len {
        head.tally.end = buffer.stored_geometry().round_up(head.tally.end);
    }
    if head.extent() < durable {
        return Err(LogError::RolledBack);
    }
    log.resume(head, lacks_mark);
    checkpoint.reconcile(log.end(), unaccounted);
    if discarded > 0 {
        warn!("the outbox discards its last {} records: their sync did not end, or the disk is damaged", discarded);
    }
    Ok(discarded)
}

/// Passes the head's notes and records to a handler, which its summary brings up to date.
pub(super) async fn recall(log: &mut Log<'_, impl Storage>, handler: &mut impl Handler) -> Result<(), LogError> {
    handler.apply(Logged::Start);
    let (Head { header, tally, .. }, mut scan) = (*log.head(), Scan::at(log.geometry().entries().start));
    let mut records = 0;
    while let Some(entry) = next_entry(&mut log.buffer, &header, tally.end, &mut scan).await? {
        // The count includes the records that are damaged.
        while records < entry.tally().records {
            handler.apply(Logged::Record);
            records += 1;
        }
        if matches!(entry.kind, Kind::Note | Kind::Summary) {
            require_body(&mut log.buffer, &entry)?;
            handler.apply(Logged::Note(body(&log.buffer, header.index, &entry)));
        }
    }
    Ok(())
}

/// Whether any sector has a header. It tries every sector once, and goes on around the ring until it has tried `polls`.
async fn has_header(buffer: &mut Buffer<'_, impl Storage>, polls: u32) -> Result<bool, LogError> {
    let sectors = buffer.geometry().sectors;
    for poll in 0..polls.max(sectors) {
        let index = poll.checked_rem(sectors).unwrap_or(0);
        if read_header(buffer, index).await?.is_some_and(|header| header.serial > 0) {
            buffer.set_idle();
            return Ok(true);
        }
    }
    Ok(false)
}

async fn newest_below(buffer: &mut Buffer<'_, impl Storage>, serial: u64) -> Result<Option<Header>, LogError> {
    let mut newest: Option<Header> = None;
    for index in 0..buffer.geometry().sectors {
        if let Some(header) = read_header(buffer, index).await? {
            if header.serial < serial && newest.is_none_or(|other| other.serial < header.serial) {
                newest = Some(header);
            }
        }
    }
    Ok(newest)
}

/// The entries of a sector that count, and whether new ones can follow them.
async fn survey(buffer: &mut Buffer<'_, impl Storage>, header: &Header) -> Result<(Survey, bool), LogError> {
    let geometry = buffer.geometry();
    let (is_flash, entries) = (geometry.medium == Medium::Flash, geometry.entries());
    let mut all = Survey { tally: Tally { end: entries.start, ..Tally::default() }, ..Survey::default() };
    let (mut counted, mut has_gap) = (all, false);
    loop {
        let mut scan = Scan::at(all.tally.end);
        let Some(entry) = next_entry(buffer, header, entries.end, &mut scan).await? else {
            counted.discarded = all.tally.records - counted.tally.records;
            let is_clean = if is_flash { scan.is_blank_from(geometry.round_up(all.tally.end)) } else { !has_gap };
            return Ok((counted, is_clean));
        };
        // The padding itself may be missing, if a write has failed after its last entry.
        let follows_gap = entry.offset > geometry.round_up(all.tally.end) || entry.index != all.tally.records;
        all.add(&entry);
        has_gap = (has_gap || follows_gap) && !is_flash && !entry.follows_sync;
        if !has_gap {
            counted = all;
        }
    }
}

async fn is_storage_blank(buffer: &mut Buffer<'_, impl Storage>) -> Result<bool, LogError> {
    let geometry = buffer.geometry();
    for sector in (0..geometry.sectors).filter(|sector| *sector != FIRST_SECTOR) {
        let is_sampled = geometry.medium == Medium::Disk && sector > 0;
        let (mut offset, end) = (0, geometry.sector_len.min(if is_sampled { SAMPLE_LEN } else { u32::MAX }));
        let mut is_second_read = false;
        while offset < end {
            buffer.load(sector, offset, 1, end).await?;
            let bytes = buffer.loaded(sector, offset);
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
