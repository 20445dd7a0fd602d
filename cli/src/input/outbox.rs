//! Recognizes the outboxes in a file or a flash dump, and reads their sectors.

mod header;

use super::segment;
use header::{HEADER_LEN, Header, MAGIC};
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Contents, Geometry, Storage};
use std::fs::File;
use std::io::{self, BufRead, Cursor, Read, Seek, SeekFrom};
use std::ops::Range;

/// How far a file is searched. It covers the largest NOR chips.
const FILE_SEARCH: u64 = 256 << 20;
/// How far a pipe is searched. Those bytes stay in memory.
const PIPE_SEARCH: u64 = 64 << 20;
/// The largest pipe with an outbox.
const MAX_PIPE: u64 = 256 << 20;
/// The bytes that a search reads at a time.
const CHUNK: usize = 256 << 10;
/// How many reads may miss a truncated image. A header can claim millions of sectors.
const MAX_MISSES: u32 = 1 << 19;

/// The result of a search for an outbox.
pub(crate) enum Search {
    Found(Image),
    NotFound,
    /// The input does not begin like a segment, and has no outbox in this many bytes. The rest was not searched.
    NotWithin(u64),
}

/// The note for an input of which only `searched` bytes were searched.
pub(crate) fn limit_note(searched: u64) -> String {
    format!("the search for outboxes ended at the limit of {} MiB", searched >> 20)
}

/// A file or a dump with an outbox. It is only read, and never locked.
pub(crate) enum Image {
    File(File, u64),
    Memory(Vec<u8>),
}

/// The result of a search.
pub(crate) enum Found {
    Outbox(Location),
    /// A header of an unknown version.
    Newer {
        version: u16,
        position: u64,
    },
}

/// Where an outbox is.
#[derive(Clone, Copy)]
pub(crate) struct Location {
    /// The position of its first sector. It is negative if the image lacks that.
    pub(crate) start: i64,
    pub(crate) geometry: Geometry,
}

impl Location {
    /// Follows a header at a position in the image, and at an offset in its sector.
    fn of(Header { geometry, index }: Header, position: u64, offset: u32) -> Self {
        let distance = i64::from(index) * i64::from(geometry.sector_len) + i64::from(offset);
        Location { start: position.cast_signed() - distance, geometry }
    }

    /// Its bytes, which are fewer than 2^48.
    pub(crate) fn len(&self) -> u64 {
        u64::from(self.geometry.sectors) * u64::from(self.geometry.sector_len)
    }

    /// The position after its last sector.
    pub(crate) fn end(&self) -> u64 {
        self.len().saturating_add_signed(self.start)
    }

    /// A buffer for `Contents` that suits any entry.
    pub(crate) fn buffer(&self) -> Vec<u8> {
        vec![0; self.geometry.sector_len as usize + 4]
    }
}

impl Image {
    /// Returns a regular file if it has an outbox.
    pub(crate) fn of_file(path: &str) -> io::Result<Search> {
        let file = File::open(path)?;
        let len = file.metadata()?.len();
        let image = Image::File(file, len);
        if image.has_outbox()? {
            return Ok(Search::Found(image));
        }
        let is_unsearched = len > FILE_SEARCH && !segment::is_front(&image.bytes(0, segment::FRONT)?);
        Ok(if is_unsearched { Search::NotWithin(FILE_SEARCH) } else { Search::NotFound })
    }

    /// Says so if the bytes after the last outbox, which ends at `end`, were not all searched.
    pub(crate) fn limit_note(&self, end: u64) -> Option<String> {
        (self.len() > end.max(FILE_SEARCH)).then(|| limit_note(FILE_SEARCH))
    }

    /// Returns the content of a pipe if it has an outbox. If not, the pipe still gives all of its bytes.
    pub(crate) fn of_pipe(pipe: &mut Box<dyn BufRead + '_>) -> io::Result<Search> {
        // A segment is shown as it arrives.
        let mut front = Vec::new();
        while front.len() < segment::HEAD && !segment::is_front(&front) {
            let len = front.len();
            front.extend_from_slice(pipe.fill_buf()?);
            pipe.consume(front.len() - len);
            if front.len() == len {
                *pipe = Box::new(Cursor::new(front));
                return Ok(Search::NotFound);
            }
        }
        if !segment::is_front(&front) {
            pipe.take(PIPE_SEARCH.saturating_sub(front.len() as u64)).read_to_end(&mut front)?;
        }
        let image = Image::Memory(front);
        let has_outbox = image.has_outbox()?;
        let Image::Memory(mut front) = image else { return Ok(Search::NotFound) };
        if !has_outbox {
            let is_unsearched = front.len() as u64 >= PIPE_SEARCH;
            let rest = std::mem::replace(pipe, Box::new(io::empty()));
            *pipe = Box::new(Cursor::new(front).chain(rest));
            return Ok(if is_unsearched { Search::NotWithin(PIPE_SEARCH) } else { Search::NotFound });
        }
        pipe.take((MAX_PIPE + 1).saturating_sub(front.len() as u64)).read_to_end(&mut front)?;
        if front.len() as u64 > MAX_PIPE {
            let limit = MAX_PIPE >> 20;
            return Err(io::Error::other(format!("an outbox of more than {limit} MiB has to be given as a file")));
        }
        Ok(Search::Found(Image::Memory(front)))
    }

    pub(crate) fn len(&self) -> u64 {
        match self {
            Image::File(_, len) => *len,
            Image::Memory(bytes) => bytes.len() as u64,
        }
    }

    /// Finds the first outbox that has a header at or after a position.
    pub(crate) fn find(&self, from: u64) -> io::Result<Option<Found>> {
        let (position, header) = match self.first_header(from)? {
            Some((position, Ok(header))) => (position, header),
            Some((position, Err(version))) => return Ok(Some(Found::Newer { version, position })),
            None => return Ok(None),
        };
        // A header alone does not say whether it starts or ends its sector.
        let [front, back] = [0, header.distance()].map(|offset| Location::of(header, position, offset));
        let paired = self.search(position..front.end(), (MAGIC[0], 0), HEADER_LEN, |position, bytes| {
            let Some(Ok(header)) = Header::decode(bytes) else { return Ok(None) };
            let is_paired = self.bytes(position + u64::from(header.distance()), HEADER_LEN)? == bytes;
            Ok(is_paired.then(|| Found::Outbox(Location::of(header, position, 0))))
        })?;
        if paired.is_some() {
            return Ok(paired);
        }
        // Entries are valid only at their own offset in a sector.
        let rank = |location: Location| {
            let mut buffer = location.buffer();
            let contents = block_on(Contents::open(self.sectors(location), &mut buffer));
            (contents.map_or(0, |contents| contents.status().accepted), location.start == 0)
        };
        Ok(Some(Found::Outbox(if rank(back) > rank(front) { back } else { front })))
    }

    /// The storage of an outbox.
    pub(crate) fn sectors(&self, location: Location) -> Sectors<'_> {
        Sectors { image: self, location, misses: 0 }
    }

    /// Whether there is a header that is not just part of a record in a segment.
    fn has_outbox(&self) -> io::Result<bool> {
        let front = self.bytes(0, segment::FRONT)?;
        if segment::is_front(&front) {
            return Ok(false);
        }
        let Some((first, header)) = self.first_header(0)? else { return Ok(false) };
        if segment::may_be_front(&front) {
            // An outbox within a message cannot start where the message does.
            let starts_image = |header: Header| {
                [0, header.distance()].into_iter().any(|offset| Location::of(header, first, offset).start == 0)
            };
            return Ok(header.is_ok_and(starts_image));
        }
        // The front of a segment may be damaged or cut off.
        let batch = self.search(0..first, (segment::MAGIC, segment::MAGIC_AT), segment::HEAD, |position, bytes| {
            Ok(segment::batch_len(bytes).filter(|len| position + len > first))
        })?;
        Ok(batch.is_none())
    }

    fn first_header(&self, from: u64) -> io::Result<Option<(u64, Result<Header, u16>)>> {
        self.search(from..FILE_SEARCH, (MAGIC[0], 0), HEADER_LEN, |position, bytes| {
            Ok(Header::decode(bytes).map(|header| (position, header)))
        })
    }

    /// Calls `check` with the runs of `len` bytes that start in a range, until it has a result. It may skip those that
    /// lack a byte at an index.
    fn search<T>(
        &self,
        range: Range<u64>,
        (byte, index): (u8, usize),
        len: usize,
        mut check: impl FnMut(u64, &[u8]) -> io::Result<Option<T>>,
    ) -> io::Result<Option<T>> {
        for start in (range.start..range.end.min(self.len())).step_by(CHUNK) {
            let chunk = self.bytes(start, CHUNK + len - 1)?;
            let mut rest = chunk.get(index..).unwrap_or_default();
            // This is std's way to `memchr`.
            while rest.skip_until(byte)? > 0 {
                let at = chunk.len() - rest.len() - 1 - index;
                let position = start + at as u64;
                let Some(bytes) = chunk.get(at..at + len).filter(|_| position < range.end) else { break };
                if let Some(found) = check(position, bytes)? {
                    return Ok(Some(found));
                }
            }
        }
        Ok(None)
    }

    /// Up to `len` bytes from a position on.
    fn bytes(&self, position: u64, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; len];
        let len = self.read(position, &mut bytes)?;
        bytes.truncate(len);
        Ok(bytes)
    }

    /// Fills `bytes` as far as the image reaches, and returns how far that is.
    fn read(&self, position: u64, bytes: &mut [u8]) -> io::Result<usize> {
        let len = usize::try_from(self.len().saturating_sub(position)).unwrap_or(usize::MAX).min(bytes.len());
        let mut fill = |source: &mut dyn Read| source.read_exact(bytes.get_mut(..len).unwrap_or_default());
        match self {
            _ if len == 0 => {}
            Image::File(file, _) => {
                let mut file = file;
                file.seek(SeekFrom::Start(position))?;
                fill(&mut file)?;
            }
            Image::Memory(all) => {
                let mut cursor = Cursor::new(all);
                cursor.set_position(position);
                fill(&mut cursor)?;
            }
        }
        Ok(len)
    }
}

/// The sectors of an outbox in an image. What the image lacks reads as erased.
pub(crate) struct Sectors<'i> {
    image: &'i Image,
    location: Location,
    misses: u32,
}

impl Storage for Sectors<'_> {
    type Error = io::Error;

    fn geometry(&self) -> Geometry {
        self.location.geometry
    }

    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> io::Result<()> {
        let Location { start, geometry } = self.location;
        let position = start + i64::from(sector) * i64::from(geometry.sector_len) + i64::from(offset);
        let lacking = usize::try_from(-position.min(0)).unwrap_or(usize::MAX).min(bytes.len());
        let (before, rest) = bytes.split_at_mut(lacking);
        let len = self.image.read(position.max(0).unsigned_abs(), rest)?;
        for missing in [before, rest.split_at_mut(len).1].into_iter().filter(|missing| !missing.is_empty()) {
            missing.fill(0xff);
            // A long read costs as much as many short ones.
            self.misses = self.misses.saturating_add(u32::try_from(missing.len().div_ceil(4096)).unwrap_or(u32::MAX));
        }
        if self.misses > MAX_MISSES { Err(io::Error::other("too much of it is missing")) } else { Ok(()) }
    }

    async fn write(&mut self, _: u32, _: u32, _: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    async fn erase(&mut self, _: u32) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    async fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
}
