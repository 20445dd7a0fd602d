//! The entries of a sector: how they are framed, and how they are found among padding, stale bytes and damage.
//!
//! A frame's tag and checksum depend on the sector's salt and the entry's offset, so an entry is valid only where it was
//! written. The scanner therefore tries each offset in turn. It does no I/O, and asks `reader.rs` for the bytes that it needs.

use super::header::SectorHeader;
use core::ops::Range;
use kafka_view::records::{crc32c, crc32c_append};
use zerocopy::little_endian::{U16, U32};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// The bytes before an entry's body.
pub(super) const FRAME_LEN: u32 = 14;

/// The bytes at the start of a frame that its checksum does not cover.
const CRC_LEN: u32 = 4;

/// The byte that fills a unit after the last entry of a write. Erased flash reads as the same byte.
pub(super) const PADDING: u8 = 0xff;

/// The bit of the kind byte that stores [`LogEntry::follows_sync`].
const FOLLOWS_SYNC: u8 = 0x80;

/// The unused part of a file is all zeros, which cannot be an entry because no entry has the kind 0. When the scanner sees
/// `ZERO_RUN_LEN` zeros, it skips `ZERO_SKIP_LEN` bytes at once. It does not skip the whole run, because a frame may begin with
/// zeros.
const ZERO_RUN_LEN: usize = 256;
const ZERO_SKIP_LEN: u8 = 240;

/// What the body of an entry holds. The values are those of the stored format.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum EntryKind {
    Record = 1,
    Checkpoint = 2,
    /// An empty entry that is written after a sync. It lets recovery tell damage to the synced entries from a torn write at the
    /// end of the log.
    SyncMark = 3,
    Note = 4,
    /// The handler's note at the start of a sector, which replaces the notes of all earlier sectors.
    Summary = 5,
    /// A kind that a later release has added, and that this release skips. It is never written.
    Unknown = 6,
}

/// The decoded frame of an entry, and the entry's offset in its sector.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct LogEntry {
    pub kind: EntryKind,
    /// On a disk: whether the earlier entries, except for a mark, were synced before this one was written.
    pub follows_sync: bool,
    /// The number of records before this entry in its sector. If it skips numbers, that many records are damaged.
    pub records_before: u16,
    /// The number of checkpoints before this entry in its sector. It wraps.
    pub checkpoints_before: u16,
    pub offset: u32,
    /// The entry's length, including the frame.
    pub len: u32,
}

/// The stored bytes before an entry's body.
#[derive(FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct EntryFrame {
    crc: U32,
    /// Rules out nearly all bytes that are not a frame, without the cost of a checksum.
    tag: U16,
    records_before: U16,
    checkpoints_before: U16,
    /// The kind and [`FOLLOWS_SYNC`] in the low byte, and the entry's length in the other three.
    kind_and_len: U32,
}

/// The running totals of a sector's bytes, records and checkpoints, up to and including one of its entries.
#[derive(Clone, Copy, Default)]
pub(super) struct SectorTotals {
    /// The offset at which the last counted entry ends.
    pub end: u32,
    pub records: u16,
    pub checkpoints: u16,
}

/// Searches a sector for valid entries.
#[derive(Clone, Copy)]
pub(super) struct EntryScanner {
    pub offset: u32,
    /// Whether the scanner has skipped bytes that are neither an entry nor padding.
    pub has_garbage: bool,
    /// The offset after the last nonzero byte that the scanner has skipped.
    nonzero_end: u32,
}

/// A plausible frame whose checksum is still to be verified.
pub(super) struct UnverifiedEntry {
    pub entry: LogEntry,
    expected_crc: u32,
    /// The CRC of the entry's bytes before `checked_end`.
    crc: u32,
    checked_end: u32,
}

/// Why the scanner has stopped.
pub(super) enum ScanOutcome {
    Valid(LogEntry),
    /// The frame at the scanner's offset has to be loaded.
    NeedsFrame,
    /// The whole entry has to be loaded. If it is too long for the buffer, it has to be checksummed in chunks and passed to
    /// [`EntryScanner::accept_or_skip_candidate`].
    NeedsBody(UnverifiedEntry),
    End,
}

impl LogEntry {
    pub fn end(&self) -> u32 {
        self.offset + self.len
    }

    /// The totals of the sector, up to and including this entry.
    pub fn sector_totals(&self) -> SectorTotals {
        SectorTotals {
            end: self.end(),
            records: self.records_before.saturating_add((self.kind == EntryKind::Record).into()),
            checkpoints: self.checkpoints_before.wrapping_add((self.kind == EntryKind::Checkpoint).into()),
        }
    }

    /// The range of the body within the entry's bytes.
    pub fn body_range(&self) -> Range<usize> {
        FRAME_LEN as usize..self.len as usize
    }

    /// Writes the frame in front of the body in `bytes`.
    pub fn write_frame(&self, sector: &SectorHeader, bytes: &mut [u8]) {
        let (tag, crc_mask) = tag_and_crc_mask(sector, self.offset);
        let kind_byte = self.kind as u8 | if self.follows_sync { FOLLOWS_SYNC } else { 0 };
        let frame = EntryFrame {
            crc: U32::ZERO,
            tag: tag.into(),
            records_before: self.records_before.into(),
            checkpoints_before: self.checkpoints_before.into(),
            kind_and_len: (self.len << 8 | u32::from(kind_byte)).into(),
        };
        crate::bytes::copy(bytes, frame.as_bytes());
        let crc = checksum(bytes) ^ crc_mask;
        crate::bytes::copy(bytes, &crc.to_le_bytes());
    }
}

impl EntryScanner {
    pub fn at(offset: u32) -> Self {
        EntryScanner { offset, has_garbage: false, nonzero_end: 0 }
    }

    /// Whether the skipped bytes look erased: either all of them are `0xff`, or the bytes from `offset` on are all zeros.
    pub fn is_blank_from(&self, offset: u32) -> bool {
        !self.has_garbage || self.nonzero_end <= offset
    }

    /// Finds the next valid entry that starts at or before `last_start` and ends at or before `limit`, and moves past it. `bytes`
    /// are the loaded bytes from the scanner's offset on.
    pub fn find_next(&mut self, sector: &SectorHeader, last_start: u32, limit: u32, mut bytes: &[u8]) -> ScanOutcome {
        while self.offset <= last_start && self.offset + FRAME_LEN <= limit {
            let Ok((frame, _)) = EntryFrame::ref_from_prefix(bytes) else { return ScanOutcome::NeedsFrame };
            if let Some(candidate) = frame.decode(sector, self.offset, limit) {
                let entry = candidate.entry;
                let Some(entry_bytes) = bytes.get(..entry.len as usize) else {
                    return ScanOutcome::NeedsBody(candidate);
                };
                if checksum(entry_bytes) == candidate.expected_crc {
                    self.offset += entry.len;
                    return ScanOutcome::Valid(entry);
                }
            }
            let [first_byte, ..] = frame.crc.to_bytes();
            self.has_garbage |= first_byte != PADDING;
            if first_byte != 0 {
                self.nonzero_end = self.offset + 1;
            }
            let skip_len = if bytes.starts_with(&[0; ZERO_RUN_LEN]) { ZERO_SKIP_LEN } else { 1 };
            self.offset += u32::from(skip_len);
            bytes = bytes.get(skip_len.into()..).unwrap_or_default();
        }
        ScanOutcome::End
    }

    /// Returns whether a candidate's checksum matches, after all of its chunks have been added. If so, the scanner moves past the
    /// entry, and otherwise it moves on by one byte.
    pub fn accept_or_skip_candidate(&mut self, candidate: &UnverifiedEntry) -> bool {
        if candidate.crc == candidate.expected_crc {
            self.offset = candidate.entry.end();
            return true;
        }
        self.offset += 1;
        self.has_garbage = true;
        self.nonzero_end = candidate.entry.offset + FRAME_LEN;
        false
    }
}

impl EntryFrame {
    /// Decodes the frame at `offset`, if its tag and kind are valid and its entry ends by `limit`.
    fn decode(&self, sector: &SectorHeader, offset: u32, limit: u32) -> Option<UnverifiedEntry> {
        let (tag, crc_mask) = tag_and_crc_mask(sector, offset);
        let len = self.kind_and_len.get() >> 8;
        let max_len = sector.max_entry_len.min(limit - offset);
        if self.tag.get() != tag || !(FRAME_LEN..=max_len).contains(&len) {
            return None;
        }
        let [kind_byte, ..] = self.kind_and_len.to_bytes();
        let entry = LogEntry {
            kind: decode_kind(kind_byte & !FOLLOWS_SYNC)?,
            follows_sync: kind_byte & FOLLOWS_SYNC != 0,
            records_before: self.records_before.get(),
            checkpoints_before: self.checkpoints_before.get(),
            offset,
            len,
        };
        Some(UnverifiedEntry { entry, expected_crc: self.crc.get() ^ crc_mask, crc: 0, checked_end: offset + CRC_LEN })
    }
}

/// An entry that was written with a larger buffer may not fit into the present one, and is then verified in chunks.
impl UnverifiedEntry {
    /// The offset of the next chunk, if there is one.
    pub fn next_chunk_offset(&self) -> Option<u32> {
        (self.checked_end < self.entry.end()).then_some(self.checked_end)
    }

    /// Adds the next chunk to the CRC. Bytes after the entry are ignored.
    pub fn add_chunk(&mut self, chunk: &[u8]) {
        let len = (self.entry.end() - self.checked_end).min(u32::try_from(chunk.len()).unwrap_or(u32::MAX));
        self.crc = crc32c_append(self.crc, chunk.get(..len as usize).unwrap_or_default());
        self.checked_end += len;
    }
}

fn decode_kind(byte: u8) -> Option<EntryKind> {
    Some(match byte {
        1 => EntryKind::Record,
        2 => EntryKind::Checkpoint,
        3 => EntryKind::SyncMark,
        4 => EntryKind::Note,
        5 => EntryKind::Summary,
        6..=127 => EntryKind::Unknown,
        _ => return None,
    })
}

/// The tag of an entry at an offset, and the mask that its checksum is XORed with.
#[allow(clippy::cast_possible_truncation, reason = "each takes a part of the salt")]
fn tag_and_crc_mask(sector: &SectorHeader, offset: u32) -> (u16, u32) {
    let tag = ((sector.salt >> 32) as u16).wrapping_add(offset as u16);
    let crc_mask = (sector.salt as u32).wrapping_add(offset);
    (tag, crc_mask)
}

fn checksum(entry: &[u8]) -> u32 {
    crc32c(entry.get(CRC_LEN as usize..).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: LogEntry = LogEntry {
        kind: EntryKind::Record,
        follows_sync: true,
        records_before: 3,
        checkpoints_before: 1,
        offset: 100,
        len: 20,
    };

    fn sector(salt: u64) -> SectorHeader {
        SectorHeader { salt, max_entry_len: 100, ..SectorHeader::default() }
    }

    fn sector_with_entry() -> [u8; 200] {
        let mut bytes = [PADDING; 200];
        bytes[114..120].copy_from_slice(b"a body");
        ENTRY.write_frame(&sector(7), &mut bytes[100..120]);
        bytes
    }

    fn find_first(salt: u64, bytes: &[u8]) -> (Option<LogEntry>, bool) {
        let mut scanner = EntryScanner::at(0);
        let found = if let ScanOutcome::Valid(entry) = scanner.find_next(&sector(salt), 200, 200, bytes) {
            Some(entry)
        } else {
            None
        };
        (found, scanner.has_garbage)
    }

    #[test]
    fn an_entry_is_found_after_padding_or_garbage() {
        let mut bytes = sector_with_entry();
        assert_eq!(find_first(7, &bytes), (Some(ENTRY), false));
        bytes[50] = 0;
        assert_eq!(find_first(7, &bytes), (Some(ENTRY), true));
    }

    #[test]
    fn an_entry_is_verified_in_chunks() {
        for (damage, is_valid) in [(0, true), (1, false)] {
            let mut bytes = sector_with_entry();
            bytes[119] ^= damage;
            let mut scanner = EntryScanner::at(100);
            let ScanOutcome::NeedsBody(mut candidate) = scanner.find_next(&sector(7), 200, 200, &bytes[100..115])
            else {
                panic!()
            };
            while let Some(offset) = candidate.next_chunk_offset() {
                candidate.add_chunk(&bytes[offset as usize..][..7]);
            }
            assert_eq!(scanner.accept_or_skip_candidate(&candidate), is_valid);
            assert_eq!(scanner.offset, if is_valid { 120 } else { 101 });
        }
    }

    #[test]
    fn an_entry_counts_only_in_its_own_place_and_unchanged() {
        assert_eq!(find_first(8, &sector_with_entry()), (None, true));
        let mut moved = sector_with_entry();
        moved.rotate_left(1);
        assert_eq!(find_first(7, &moved), (None, true));
        for bit in 800..960 {
            let mut bytes = sector_with_entry();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(find_first(7, &bytes), (None, true));
        }
    }
}
