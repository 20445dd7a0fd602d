//! The ring of sectors. Entries are appended at its *head*, and the oldest record that is still needed is in its *tail*.
//!
//! Records leave the last two free sectors to checkpoints. Once those are full, the head steps back and forth between
//! them. So a checkpoint can always be written, and a full outbox can always start and drain.

use super::buffer::Buffer;
use super::entry::{Entry, FRAME_LEN, Kind, Scan, Tally};
use super::error::LogError;
use super::header::{HEADER_LEN, Header};
use super::reader::{body, next_entry, read_header, require_body};
use super::storage::{Geometry, Medium, Storage};
use kafka_view::records::crc32c;

/// The free sectors that take no records.
const RESERVE: u32 = 2;

/// The most times that a copy reads the same bytes. A torn unit may return different bytes at every read.
const MAX_COPY_READS: u32 = 8;

pub(super) struct Log<'m, S: Storage> {
    pub buffer: Buffer<'m, S>,
    head: Head,
    /// The generation from which on no sector may be erased.
    tail: u64,
    /// The latest sector before the head that has been read, with the number at which its records end.
    visited: Option<(Header, u64)>,
    /// The number of records that have been synced.
    synced: u64,
    /// How far the log is known to be durable.
    durable: Extent,
    pending: Pending,
}

/// How far a log has been written. It only grows, also when the head steps back.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct Extent {
    serial: u64,
    end: u32,
}

/// What the latest entries call for.
#[derive(Clone, Copy, PartialEq)]
enum Pending {
    Nothing,
    /// They are synced, and their mark is still to be written.
    Mark,
    Sync,
    /// On a disk, the mark tells damage from a torn tail. After a checkpoint, it shows if that gets damaged.
    SyncAndMark,
}

/// The sector that takes new entries.
#[derive(Clone, Copy, Default)]
pub(super) struct Head {
    pub header: Header,
    pub tally: Tally,
    /// Whether its remaining bytes are fit for entries.
    pub is_open: bool,
    /// The highest serial of any sector, including those whose opening was cut off.
    pub last_serial: u64,
}

/// A place in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub(super) struct Place {
    generation: u64,
    offset: u32,
}

/// A record whose bytes are loaded, until the next call that reads or writes.
#[derive(Clone, Copy)]
pub(super) struct Found {
    pub number: u64,
    generation: u64,
    sector: u32,
    entry: Entry,
}

/// Where an entry of the application can go.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Room {
    Head,
    NextSector,
    None,
}

impl Extent {
    pub const EMPTY: Self = Extent { serial: 0, end: 0 };
}

impl Head {
    pub fn extent(&self) -> Extent {
        Extent { serial: self.header.serial, end: self.tally.end }
    }
}

impl Found {
    pub fn place(&self) -> Place {
        Place { generation: self.generation, offset: self.entry.offset }
    }

    pub fn after(&self) -> Place {
        Place { generation: self.generation, offset: self.entry.end() }
    }
}

impl<'m, S: Storage> Log<'m, S> {
    pub fn new(buffer: Buffer<'m, S>) -> Self {
        Log {
            buffer,
            head: Head::default(),
            tail: 0,
            visited: None,
            synced: 0,
            durable: Extent::EMPTY,
            pending: Pending::Nothing,
        }
    }

    /// Continues at a head that `recovery` has found. Without one, the first sector to be opened is generation 1.
    /// With `lacks_mark`, the next sync appends one.
    pub fn resume(&mut self, head: Head, lacks_mark: bool) {
        // With an old checkpoint, the tail could otherwise lie so far back that the head steps back from its own records.
        let most = self.geometry().sectors - 1 - if head.tally.records > 0 { RESERVE } else { 0 };
        self.tail = head.header.generation.saturating_sub(head.header.backlog.min(most).into()).max(1);
        (self.head, self.visited) = (head, None);
        self.pending = if lacks_mark { Pending::Mark } else { Pending::Nothing };
        self.set_synced();
    }

    fn set_synced(&mut self) {
        self.synced = self.end();
        self.durable = self.head.extent();
    }

    pub fn durable(&self) -> Extent {
        self.durable
    }

    pub fn geometry(&self) -> Geometry {
        self.buffer.geometry()
    }

    pub fn head(&self) -> &Head {
        &self.head
    }

    /// The number of records that have ever been appended.
    pub fn end(&self) -> u64 {
        self.head.header.first + u64::from(self.head.tally.records)
    }

    /// The number of records at the end that a power cut may take.
    pub fn unsynced(&self) -> u64 {
        self.end() - self.synced
    }

    /// The number of sectors between the head and the tail that can be erased.
    fn free_sectors(&self) -> u32 {
        let used = u32::try_from((self.head.header.generation + 1).saturating_sub(self.tail)).unwrap_or(u32::MAX);
        self.geometry().sectors.saturating_sub(used)
    }

    /// The bytes from a place to the end of the log.
    pub fn len_from(&self, place: Place) -> u64 {
        let sectors = self.head.header.generation.saturating_sub(place.generation.max(self.tail));
        (sectors.wrapping_mul(self.geometry().sector_len.into()) + u64::from(self.head.tally.end))
            .saturating_sub(place.offset.into())
    }

    /// The bytes that can still take records.
    pub fn free_len(&self) -> u64 {
        let (entries, Some(sectors)) = (self.geometry().entries(), self.free_sectors().checked_sub(RESERVE)) else {
            return 0;
        };
        let in_head = if self.head.is_open { entries.end.saturating_sub(self.head.tally.end) } else { 0 };
        u64::from(sectors) * u64::from(entries.end - entries.start) + u64::from(in_head)
    }

    // Appending

    /// The bytes that an entry takes at most, with its padding and the mark after it.
    pub fn cost(&self, len: u32) -> u32 {
        self.geometry().round_up(len) + self.geometry().round_up(FRAME_LEN)
    }

    /// Whether the head takes an entry of `len` bytes.
    pub fn fits(&self, len: u32) -> bool {
        let (geometry, head) = (self.geometry(), &self.head);
        head.is_open
            && len <= head.header.max_entry_len
            && head.tally.records < u16::MAX
            && geometry.round_up(head.tally.end) + self.cost(len) <= geometry.entries().end
    }

    pub fn room(&self, len: u32) -> Room {
        match self.free_sectors() {
            free if free >= RESERVE && self.fits(len) => Room::Head,
            free if free > RESERVE => Room::NextSector,
            _ => Room::None,
        }
    }

    /// Appends an entry of `len` bytes, for which the buffer must not be full. `write` fills its body.
    pub fn push(&mut self, kind: Kind, len: u32, write: &mut dyn FnMut(&mut [u8])) -> Place {
        let Head { header, tally, .. } = &mut self.head;
        let offset = self.buffer.next_offset(tally.end);
        let is_disk = self.buffer.geometry().medium == Medium::Disk;
        let follows_sync = is_disk && matches!(self.pending, Pending::Nothing | Pending::Mark);
        let entry = Entry { kind, follows_sync, index: tally.records, checkpoints: tally.checkpoints, offset, len };
        debug_assert!(entry.end() <= self.buffer.geometry().entries().end, "the room was checked");
        let bytes = self.buffer.push(header.index, offset, len);
        write(bytes.get_mut(entry.body()).unwrap_or_default());
        entry.seal(header, bytes);
        *tally = entry.tally();
        self.pending = if is_disk || kind == Kind::Checkpoint { Pending::SyncAndMark } else { Pending::Sync };
        Place { generation: header.generation, offset }
    }

    /// Makes all entries durable.
    pub async fn sync(&mut self) -> Result<(), LogError> {
        if matches!(self.pending, Pending::Sync | Pending::SyncAndMark) {
            self.buffer.sync().await?;
            self.set_synced();
            self.pending = if self.pending == Pending::Sync { Pending::Nothing } else { Pending::Mark };
        }
        if self.pending == Pending::Mark {
            self.push(Kind::Mark, FRAME_LEN, &mut |_| {});
            self.buffer.flush().await?;
            self.pending = Pending::Nothing;
        }
        Ok(())
    }

    /// Moves the head to another sector. That counts after a start only once it has a checkpoint.
    pub async fn open_sector(&mut self, salt: u64) -> Result<(), LogError> {
        // Only the head can then have gaps.
        self.buffer.sync().await?;
        let (geometry, old) = (self.geometry(), &self.head.header);
        let (generation, index) = match self.free_sectors() {
            0 => (old.generation - 1, old.index.checked_sub(1).unwrap_or(geometry.sectors - 1)),
            _ => (old.generation + 1, if old.index + 1 < geometry.sectors { old.index + 1 } else { 0 }),
        };
        let header = Header {
            serial: self.head.last_serial + 1,
            generation,
            first: self.end(),
            salt,
            index,
            backlog: u32::try_from(generation.saturating_sub(self.tail)).unwrap_or(0),
            max_entry_len: self.buffer.max_entry_len(),
        };
        write_headers(&mut self.buffer, &header).await?;
        // Any entry then proves both headers.
        self.buffer.sync().await?;
        let tally = Tally { end: geometry.entries().start, ..Tally::default() };
        (self.head, self.visited) = (Head { header, tally, is_open: true, last_serial: header.serial }, None);
        Ok(())
    }

    /// Allows erasing the sectors before a place, or all but the head. The checkpoint that passes them must be durable.
    pub fn release(&mut self, place: Option<Place>) {
        self.tail = self.tail.max(place.map_or(self.head.header.generation, |place| place.generation));
    }

    // Reading

    /// Whether erasing the tail would take a record.
    pub fn is_in_tail(&self, found: &Found) -> bool {
        found.generation <= self.tail
    }

    /// The first readable record from `number` on. The search starts at a place that is not after it.
    pub async fn find(&mut self, from: Place, number: u64) -> Result<Option<Found>, LogError> {
        self.buffer.flush().await?;
        let mut place = if from.generation < self.tail { Place { generation: self.tail, offset: 0 } } else { from };
        while number < self.end() && place.generation <= self.head.header.generation {
            if let Some((header, end)) = self.visit(place.generation).await?.filter(|(_, end)| number < *end) {
                let entries = self.geometry().entries();
                let limit =
                    if header.generation == self.head.header.generation { self.head.tally.end } else { entries.end };
                let mut scan = Scan::at(place.offset.max(entries.start));
                while let Some(entry) = next_entry(&mut self.buffer, &header, limit, &mut scan).await? {
                    let found = header.first + u64::from(entry.index);
                    // The next sector says where this one ended. What follows was cut off by a start.
                    if entry.kind == Kind::Record && found >= end {
                        break;
                    }
                    if entry.kind == Kind::Record && found >= number {
                        require_body(&mut self.buffer, &entry)?;
                        let Header { generation, index: sector, .. } = header;
                        return Ok(Some(Found { number: found, generation, sector, entry }));
                    }
                }
            }
            place = Place { generation: place.generation + 1, offset: 0 };
        }
        Ok(None)
    }

    pub fn body(&self, found: &Found) -> &[u8] {
        body(&self.buffer, found.sector, &found.entry)
    }

    /// The header of a generation, unless it is damaged, and the number at which its records end.
    async fn visit(&mut self, generation: u64) -> Result<Option<(Header, u64)>, LogError> {
        if generation == self.head.header.generation {
            return Ok(Some((self.head.header, self.end())));
        }
        if self.visited.is_none_or(|(header, _)| header.generation != generation) {
            self.visited = None;
            for next in generation..self.head.header.generation {
                let index = self.index_of(next);
                let header = read_header(&mut self.buffer, index).await?.filter(|header| header.generation == next);
                match (header, &mut self.visited) {
                    (None, None) => break,
                    (None, Some(_)) => {}
                    (Some(header), None) => self.visited = Some((header, self.head.header.first)),
                    (Some(header), Some((_, end))) => {
                        *end = header.first.min(*end);
                        break;
                    }
                }
            }
        }
        Ok(self.visited)
    }

    /// The sector of a generation between the tail and the head.
    fn index_of(&self, generation: u64) -> u32 {
        let Header { generation: newest, index, .. } = self.head.header;
        let distance = u32::try_from(newest - generation).unwrap_or(0);
        if distance <= index { index - distance } else { (index + self.geometry().sectors).wrapping_sub(distance) }
    }

    // The whole storage

    /// Whether a ring of this many sectors can take those in use, with its reserve.
    pub fn fits_into(&self, sectors: u32) -> bool {
        self.geometry().sectors - self.free_sectors() + RESERVE <= sectors
    }

    /// Copies the sectors in use to a blank storage into which they fit. Entries do not depend on their sector's index.
    pub async fn copy_to(&mut self, target: &mut Buffer<'_, impl Storage>) -> Result<(), LogError> {
        if !target.accept_geometry(Geometry { sectors: target.geometry().sectors, ..self.buffer.stored_geometry() }) {
            return Err(LogError::OtherGeometry);
        }
        for (generation, backlog) in (self.tail..=self.head.header.generation).zip(0..) {
            let Some((header, _)) = self.visit(generation).await? else { continue };
            let entries = self.geometry().entries();
            let end = if generation == self.head.header.generation { self.head.tally.end } else { entries.end };
            write_headers(target, &Header { index: backlog, backlog, ..header }).await?;
            let mut offset = entries.start;
            while offset < end {
                self.load_repeatably(header.index, offset, end.min(offset + target.capacity())).await?;
                let bytes = self.buffer.loaded(header.index, offset);
                let len = u32::try_from(bytes.len()).unwrap_or(u32::MAX).min(target.capacity());
                crate::bytes::copy(target.push(backlog, offset, len), bytes);
                target.flush().await?;
                offset += len;
            }
        }
        target.sync().await
    }

    /// Loads bytes until two reads in a row agree. A wrong read would otherwise become damage in the copy.
    async fn load_repeatably(&mut self, sector: u32, offset: u32, limit: u32) -> Result<(), LogError> {
        let mut previous = None;
        for _ in 0..MAX_COPY_READS {
            self.buffer.load(sector, offset, 1, limit).await?;
            let crc = crc32c(self.buffer.loaded(sector, offset));
            if previous.replace(crc) == Some(crc) {
                break;
            }
        }
        Ok(())
    }

    /// Makes the storage blank.
    pub async fn wipe(&mut self) -> Result<(), LogError> {
        self.durable = Extent::EMPTY;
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
                buffer.push(sector, offset, len).fill(0);
                buffer.flush().await?;
                offset += len;
            }
        }
        buffer.sync().await
    }
}

async fn write_headers(buffer: &mut Buffer<'_, impl Storage>, header: &Header) -> Result<(), LogError> {
    let geometry = buffer.geometry();
    if geometry.medium == Medium::Flash {
        buffer.erase(header.index).await?;
    }
    for offset in [0, geometry.entries().end] {
        header.encode(&buffer.stored_geometry(), buffer.push(header.index, offset, HEADER_LEN));
        buffer.flush().await?;
    }
    Ok(())
}
