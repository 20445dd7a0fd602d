//! The entries of a sector: how they are framed, and how they are found among padding, stale bytes and damage.

use super::header::Header;
use crate::platform::IS_HOST;
use core::ops::Range;
use kafka_view::records::{crc32c, crc32c_append};
use zerocopy::little_endian::{U16, U32};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// The bytes before an entry's body.
pub(super) const FRAME_LEN: u32 = 14;

/// The bytes at the start of a frame that its checksum does not cover.
const CRC_LEN: u32 = 4;

/// What fills a unit after the last entry of a write. It is also what erased flash reads as.
pub(super) const PADDING: u8 = 0xff;

/// The bit beside an entry's kind for [`Entry::follows_sync`].
const FOLLOWS_SYNC: u8 = 0x80;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Kind {
    Record = 1,
    Checkpoint = 2,
    /// An empty entry after a sync, so that the entries of that sync are not the last.
    Mark = 3,
    Note = 4,
    /// The note that sums up the earlier sectors.
    Summary = 5,
    /// A later release may add kinds that this one can skip. It is never written.
    Unknown = 6,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Entry {
    pub kind: Kind,
    /// On a disk: whether the earlier entries, except for a mark, were synced before this one was written.
    pub follows_sync: bool,
    /// The number of records before it in its sector. A gap shows how many were damaged.
    pub index: u16,
    /// The same for checkpoints. It wraps.
    pub checkpoints: u16,
    pub offset: u32,
    /// With the frame.
    pub len: u32,
}

#[derive(FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct Frame {
    crc: U32,
    /// Rules out nearly all other bytes without the cost of a checksum.
    tag: U16,
    index: U16,
    checkpoints: U16,
    kind_and_len: U32,
}

/// What a sector holds up to some entry.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    /// Where that entry ends.
    pub end: u32,
    pub records: u16,
    pub checkpoints: u16,
}

/// A pass over the entries of a sector.
#[derive(Clone, Copy)]
pub(super) struct Scan {
    pub offset: u32,
    /// Whether it has passed bytes that are neither an entry nor padding.
    pub has_garbage: bool,
    /// The offset after the last byte that it has skipped, not counting zeros.
    nonzero_end: u32,
}

/// A plausible frame whose checksum is still to be verified.
pub(super) struct Candidate {
    pub entry: Entry,
    expected_crc: u32,
    /// The CRC of its bytes before `checked_end`.
    crc: u32,
    checked_end: u32,
}

pub(super) enum Step {
    Found(Entry),
    /// The scan needs the frame at its offset.
    NeedsFrame,
    /// The scan needs all of the candidate at its offset, or else a call of [`Scan::pass`].
    NeedsBody(Candidate),
    End,
}

impl Entry {
    pub fn end(&self) -> u32 {
        self.offset + self.len
    }

    /// The tally of its sector, up to and including it.
    pub fn tally(&self) -> Tally {
        Tally {
            end: self.end(),
            records: self.index.saturating_add((self.kind == Kind::Record).into()),
            checkpoints: self.checkpoints.wrapping_add((self.kind == Kind::Checkpoint).into()),
        }
    }

    pub fn body(&self) -> Range<usize> {
        FRAME_LEN as usize..self.len as usize
    }

    /// Writes the frame in front of the body in `bytes`.
    pub fn seal(&self, sector: &Header, bytes: &mut [u8]) {
        let (tag, key) = checks(sector, self.offset);
        let kind = self.kind as u8 | if self.follows_sync { FOLLOWS_SYNC } else { 0 };
        let kind_and_len = (self.len << 8 | u32::from(kind)).into();
        let (index, checkpoints) = (self.index.into(), self.checkpoints.into());
        let frame = Frame { crc: U32::ZERO, tag: tag.into(), index, checkpoints, kind_and_len };
        crate::bytes::copy(bytes, frame.as_bytes());
        let crc = checksum(bytes) ^ key;
        crate::bytes::copy(bytes, &crc.to_le_bytes());
    }
}

impl Scan {
    pub fn at(offset: u32) -> Self {
        Scan { offset, has_garbage: false, nonzero_end: 0 }
    }

    /// Whether the skipped bytes look erased: all `0xff`, or all zeros from an offset on.
    pub fn is_blank_from(&self, offset: u32) -> bool {
        !self.has_garbage || self.nonzero_end <= offset
    }

    /// Moves past the next entry that starts by `last_start` and ends by `limit`. `bytes` are those from the scan's offset
    /// on, as far as they are loaded.
    pub fn step(&mut self, sector: &Header, last_start: u32, limit: u32, mut bytes: &[u8]) -> Step {
        while self.offset <= last_start && self.offset + FRAME_LEN <= limit {
            let Ok((frame, _)) = Frame::ref_from_prefix(bytes) else { return Step::NeedsFrame };
            let ((tag, key), len) = (checks(sector, self.offset), frame.kind_and_len.get() >> 8);
            let fits = (FRAME_LEN..=sector.max_entry_len.min(limit - self.offset)).contains(&len);
            let [kind_byte, ..] = frame.kind_and_len.to_bytes();
            if let Some(kind) = kind(kind_byte & !FOLLOWS_SYNC).filter(|_| frame.tag.get() == tag && fits) {
                let (index, checkpoints) = (frame.index.get(), frame.checkpoints.get());
                let follows_sync = kind_byte & FOLLOWS_SYNC != 0;
                let entry = Entry { kind, follows_sync, index, checkpoints, offset: self.offset, len };
                let expected_crc = frame.crc.get() ^ key;
                let Some(whole) = bytes.get(..len as usize) else {
                    let checked_end = self.offset + CRC_LEN;
                    return Step::NeedsBody(Candidate { entry, expected_crc, crc: 0, checked_end });
                };
                if checksum(whole) == expected_crc {
                    self.offset += len;
                    return Step::Found(entry);
                }
            }
            let [byte, ..] = frame.crc.to_bytes();
            self.has_garbage |= byte != PADDING;
            if byte != 0 {
                self.nonzero_end = self.offset + 1;
            }
            // No entry has the kind 0, and the unused part of a file is all zeros.
            let step: u8 = if IS_HOST && bytes.starts_with(&[0; 256]) { 240 } else { 1 };
            (self.offset, bytes) = (self.offset + u32::from(step), bytes.get(step.into()..).unwrap_or_default());
        }
        Step::End
    }

    /// Moves on from a candidate that has been checked to its end. Returns whether it is an entry.
    pub fn pass(&mut self, candidate: &Candidate) -> bool {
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

/// An entry that was written with a larger buffer is verified in pieces.
impl Candidate {
    /// The offset of the next piece, if there is one.
    pub fn next_offset(&self) -> Option<u32> {
        (self.checked_end < self.entry.end()).then_some(self.checked_end)
    }

    /// Adds the next piece to the CRC. Bytes after the entry are ignored.
    pub fn check(&mut self, piece: &[u8]) {
        let len = (self.entry.end() - self.checked_end).min(u32::try_from(piece.len()).unwrap_or(u32::MAX));
        self.crc = crc32c_append(self.crc, piece.get(..len as usize).unwrap_or_default());
        self.checked_end += len;
    }
}

fn kind(byte: u8) -> Option<Kind> {
    Some(match byte {
        1 => Kind::Record,
        2 => Kind::Checkpoint,
        3 => Kind::Mark,
        4 => Kind::Note,
        5 => Kind::Summary,
        6..=127 => Kind::Unknown,
        _ => return None,
    })
}

/// The tag of an entry at an offset, and the key of its checksum.
#[allow(clippy::cast_possible_truncation, reason = "each takes a part of the salt")]
fn checks(sector: &Header, offset: u32) -> (u16, u32) {
    (((sector.salt >> 32) as u16).wrapping_add(offset as u16), (sector.salt as u32).wrapping_add(offset))
}

fn checksum(entry: &[u8]) -> u32 {
    crc32c(entry.get(CRC_LEN as usize..).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: Entry =
        Entry { kind: Kind::Record, follows_sync: true, index: 3, checkpoints: 1, offset: 100, len: 20 };

    fn sector(salt: u64) -> Header {
        Header { salt, max_entry_len: 100, ..Header::default() }
    }

    fn sealed() -> [u8; 200] {
        let mut bytes = [PADDING; 200];
        bytes[114..120].copy_from_slice(b"a body");
        ENTRY.seal(&sector(7), &mut bytes[100..120]);
        bytes
    }

    fn first(salt: u64, bytes: &[u8]) -> (Option<Entry>, bool) {
        let mut scan = Scan::at(0);
        let found = if let Step::Found(entry) = scan.step(&sector(salt), 200, 200, bytes) { Some(entry) } else { None };
        (found, scan.has_garbage)
    }

    #[test]
    fn an_entry_is_found_after_padding_or_garbage() {
        let mut bytes = sealed();
        assert_eq!(first(7, &bytes), (Some(ENTRY), false));
        bytes[50] = 0;
        assert_eq!(first(7, &bytes), (Some(ENTRY), true));
    }

    #[test]
    fn an_entry_is_verified_in_pieces() {
        for (damage, is_valid) in [(0, true), (1, false)] {
            let mut bytes = sealed();
            bytes[119] ^= damage;
            let mut scan = Scan::at(100);
            let Step::NeedsBody(mut candidate) = scan.step(&sector(7), 200, 200, &bytes[100..115]) else { panic!() };
            while let Some(offset) = candidate.next_offset() {
                candidate.check(&bytes[offset as usize..][..7]);
            }
            assert_eq!(scan.pass(&candidate), is_valid);
            assert_eq!(scan.offset, if is_valid { 120 } else { 101 });
        }
    }

    #[test]
    fn an_entry_counts_only_in_its_own_place_and_unchanged() {
        assert_eq!(first(8, &sealed()), (None, true));
        let mut moved = sealed();
        moved.rotate_left(1);
        assert_eq!(first(7, &moved), (None, true));
        for bit in 800..960 {
            let mut bytes = sealed();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(first(7, &bytes), (None, true));
        }
    }
}
