//! Reads headers and entries from the storage. Bytes with a matching checksum are trusted at once. Other bytes are read again
//! before they count as damage, because a single read can be wrong.

use super::buffer::BufferedStorage;
use super::entry::{EntryScanner, FRAME_LEN, LogEntry, PADDING, ScanOutcome, UnverifiedEntry};
use super::error::LogError;
use super::header::{HEADER_LEN, SectorHeader};
use super::storage::{Medium, Storage};

/// How many searches in a row must have the same result before the skipped bytes count as damaged. If the scanner has skipped
/// only padding, one search fewer is enough.
const AGREEING_SEARCHES: u32 = 3;

/// The most searches for one entry. It allows a second full series of searches, in case a wrong read spoils the last search of
/// the first series.
const MAX_SEARCHES: u32 = 2 * AGREEING_SEARCHES;

/// On a disk, stale bytes follow a sector's last entry. A repeated search looks for an entry only in this many of those bytes.
const STALE_RECHECK_LEN: u32 = 4096;

/// Whether bytes look erased or unused.
pub(super) fn is_blank(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| matches!(*byte, 0 | PADDING))
}

/// Reads both copies of a sector's header, and returns the valid one with the higher serial. The copies differ only if the
/// sector's opening was interrupted.
pub(super) async fn read_header(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    index: u32,
) -> Result<Option<SectorHeader>, LogError> {
    let mut latest: Option<SectorHeader> = None;
    for offset in [0, buffer.geometry().entry_area().end] {
        // A header that is neither valid nor blank is read a second time.
        for _ in 0..2 {
            buffer.load(index, offset, HEADER_LEN, offset + HEADER_LEN).await?;
            let bytes = buffer.loaded_bytes(index, offset);
            let Some((header, geometry)) = SectorHeader::decode(bytes)? else {
                if is_blank(bytes) {
                    break;
                }
                continue;
            };
            if header.index != index || !buffer.accept_stored_geometry(geometry) {
                return Err(LogError::OtherGeometry);
            }
            if latest.is_none_or(|other| other.open_serial < header.open_serial) {
                latest = Some(header);
            }
            break;
        }
    }
    Ok(latest)
}

/// Finds the scanner's next entry, and loads the entry if it fits into the buffer.
///
/// A search that skips more than padding is repeated with new reads, until several in a row agree.
pub(super) async fn next_entry(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    sector: &SectorHeader,
    limit: u32,
    scanner: &mut EntryScanner,
) -> Result<Option<LogEntry>, LogError> {
    let start = scanner.offset;
    let next_unit = buffer.geometry().align_up(start);
    let mut last_start = limit;
    let mut previous_offset = u32::MAX;
    let mut searches = 0;
    let mut agreeing = 0;
    loop {
        *scanner = EntryScanner::at(start);
        let found = loop {
            match scanner.find_next(sector, last_start, limit, buffer.loaded_bytes(sector.index, scanner.offset)) {
                ScanOutcome::Valid(entry) => break Some(entry),
                ScanOutcome::End => break None,
                ScanOutcome::NeedsFrame => buffer.load(sector.index, scanner.offset, FRAME_LEN, limit).await?,
                ScanOutcome::NeedsBody(UnverifiedEntry { entry, .. }) if buffer.can_load(entry.offset, entry.len) => {
                    buffer.load(sector.index, entry.offset, entry.len, limit).await?;
                }
                ScanOutcome::NeedsBody(mut candidate) => {
                    while let Some(offset) = candidate.next_chunk_offset() {
                        buffer.load(sector.index, offset, 1, limit).await?;
                        candidate.add_chunk(buffer.loaded_bytes(sector.index, offset));
                    }
                    let is_valid = scanner.accept_or_skip_candidate(&candidate);
                    if is_valid {
                        break Some(candidate.entry);
                    }
                }
            }
        };
        let offset = found.map_or(limit, |entry| entry.offset);
        let skipped_nothing = offset < start + FRAME_LEN || offset <= next_unit && !scanner.has_garbage;
        searches += 1;
        agreeing = if offset == previous_offset { agreeing + 1 } else { 1 };
        let needed = if scanner.has_garbage { AGREEING_SEARCHES } else { AGREEING_SEARCHES - 1 };
        if skipped_nothing || agreeing >= needed || searches == MAX_SEARCHES {
            return Ok(found);
        }
        // If nothing was found, repeat only the start of the search where possible. Recovery searches the whole unused rest of
        // the head sector, and reading all of that twice would double the cost of a start.
        last_start = match found {
            None if scanner.is_blank_from(next_unit) => next_unit,
            None if buffer.geometry().medium == Medium::Disk => next_unit + STALE_RECHECK_LEN,
            _ => limit,
        };
        previous_offset = offset;
        buffer.discard_loaded_bytes();
    }
}

/// Fails if the entry that was found last is too long for the buffer.
pub(super) fn check_entry_fits_buffer(
    buffer: &mut BufferedStorage<'_, impl Storage>,
    entry: &LogEntry,
) -> Result<(), LogError> {
    if buffer.can_load(entry.offset, entry.len) { Ok(()) } else { Err(buffer.fail_too_small(entry.len)) }
}

/// The body of the entry that was found last. [`check_entry_fits_buffer`] must have succeeded for the entry.
pub(super) fn loaded_body<'b>(
    buffer: &'b BufferedStorage<'_, impl Storage>,
    sector: u32,
    entry: &LogEntry,
) -> &'b [u8] {
    buffer.loaded_bytes(sector, entry.offset).get(entry.body_range()).unwrap_or_default()
}
