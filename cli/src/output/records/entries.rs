//! Reads a segment one entry at a time, repairs a length that the checksum disproves, and resumes after other damage.

use super::tail::{Tail, TailKind};
use crate::inspect::cut::CutBatch;
use kafka_view::records::{Batches, HEADER_LEN, RecordBatch, crc32c_append};
use kafka_view::{DecodeError, DecodeErrorKind};
use std::io::{self, Read};
use std::ops::Range;

/// The length field, which counts the bytes after it. No checksum covers it.
const LENGTH: Range<usize> = 8..12;
const MAGIC: usize = 16;
/// The bytes up to and including the magic.
const HEAD: usize = MAGIC + 1;

/// How much is read on the word of a length field, and how far a batch is followed beyond a length that is too small.
const WINDOW: usize = 16 << 20;
const MAX_ALLOWANCE: usize = 4 * WINDOW;

pub(super) enum Entry<'a> {
    Batch {
        batch: RecordBatch<'a>,
        /// The correct checksum.
        crc: u32,
        /// The size that its length field declared, if that was wrong.
        wrong_size: Option<i64>,
    },
    /// An entry in an unknown format.
    Unknown { error: DecodeError, size: usize },
    /// Bytes without a usable length or checksum, up to the next intact batch.
    Damaged { size: usize },
    /// An entry above the limit, which is skipped without reading it whole.
    TooLarge { size: usize },
    /// No whole entry is left. There is an error if the next one has an invalid length.
    End { error: Option<DecodeError>, tail: Tail },
}

pub(super) struct Entries<'i> {
    input: &'i mut dyn Read,
    has_ended: bool,
    /// The size of the largest batch to read.
    max_batch: usize,
    buffer: Vec<u8>,
    /// The offset of the next entry in `buffer`.
    start: usize,
    /// The last batch with a correct checksum, or else the first one.
    previous: Option<Head>,
    /// How many bytes may still be searched beyond the likely end of a batch. It keeps the time linear if many are damaged.
    allowance: usize,
}

/// Where a batch ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    /// Nothing disproves its length field.
    Declared,
    /// Its checksum matches at the declared size.
    Confirmed,
    /// Its checksum matches at this other size.
    Proven(usize),
    /// Its checksum matches nowhere, and an intact batch begins at this size, within the declared one.
    BeforeIntact(usize),
}

impl<'i> Entries<'i> {
    pub(super) fn new(input: &'i mut dyn Read, max_batch: usize) -> Self {
        Entries {
            input,
            has_ended: false,
            max_batch,
            buffer: Vec::new(),
            start: 0,
            previous: None,
            allowance: MAX_ALLOWANCE,
        }
    }

    /// Reads beyond the entry only if it is damaged or very large.
    pub(super) fn next(&mut self) -> io::Result<Entry<'_>> {
        let Some(head) = Head::of(self.fill(HEAD)?).filter(|head| head.0 != [0; HEAD]) else {
            return self.end();
        };
        let declared = match Batches::new(&head.0).next() {
            Some(Err(error)) if matches!(error.kind, DecodeErrorKind::UnsupportedMagic(_)) => {
                let size = head.size().unwrap_or(HEAD);
                let size = self.next_intact(size)?.unwrap_or(size);
                let kind = TailKind::of_unknown(self.bytes());
                return self.skip(size, Entry::Unknown { error, size }, kind);
            }
            Some(Err(error)) if error.is_incomplete() => head.size(),
            _ => None,
        };
        let mut crc = None;
        let mut is_intact = false;
        if let Some(size) = declared.filter(|&size| size <= WINDOW) {
            let checksums = first_batch(self.fill(size)?).map(|batch| (batch.compute_crc(), batch.crc()));
            crc = checksums.map(|(computed, _)| computed);
            is_intact = checksums.is_some_and(|(computed, stored)| computed == stored);
        }
        let end = if is_intact { End::Confirmed } else { self.search(head, declared)? };
        let (proven, damaged) = match end {
            End::Proven(size) => (Some(size), None),
            End::BeforeIntact(size) => (None, Some(size)),
            End::Declared if declared.is_none() => {
                self.previous.get_or_insert(head);
                (None, self.next_intact(WINDOW)?)
            }
            End::Declared | End::Confirmed => (None, None),
        };
        if let Some(size) = damaged {
            self.advance(size);
            return Ok(Entry::Damaged { size });
        }
        if let Some(length) = proven.and_then(|size| i32::try_from(size - LENGTH.end).ok()) {
            if let Some(field) = self.buffer.get_mut(self.start..).and_then(|entry| entry.get_mut(LENGTH)) {
                field.copy_from_slice(&length.to_be_bytes());
            }
        }
        if let Some(size) = declared.filter(|&size| end == End::Declared && size > self.max_batch) {
            let kind = Tail::incomplete(self.bytes()).kind;
            return self.skip(size, Entry::TooLarge { size }, kind);
        }
        let Some(size) = first_batch(self.bytes()).map(|batch| batch.size()) else { return self.end() };
        let start = self.start;
        self.advance(size);
        let is_intact = matches!(end, End::Confirmed | End::Proven(_));
        if is_intact || self.previous.is_none() {
            self.previous = Some(head);
        }
        let batch = first_batch(self.buffer.get(start..).unwrap_or_default()).ok_or(io::ErrorKind::InvalidData)?;
        let wrong_size = proven.map(|_| i64::from(head.length()) + LENGTH.end as i64);
        let crc = if is_intact { batch.crc() } else { crc.unwrap_or_else(|| batch.compute_crc()) };
        Ok(Entry::Batch { batch, crc, wrong_size })
    }

    /// Finds the end of a batch whose checksum does not confirm its declared size.
    fn search(&mut self, head: Head, declared: Option<usize>) -> io::Result<End> {
        let Some(layout) = Layout::of(head) else { return Ok(End::Declared) };
        let within = declared.unwrap_or(0).min(self.max_batch);
        // After a length that was too small, the head is only a part of the previous batch, and has no real offset.
        let earlier = self.previous.filter(|previous| !previous.precedes(&head.0)).unwrap_or(head);
        let is_next = |rest: &[u8]| rest.is_empty() || (rest.len() >= HEAD && head.precedes(rest));
        let is_followed = declared == Some(within)
            && within <= WINDOW
            && self.fill(within + HEAD)?.get(within..).is_some_and(is_next);
        let limit = if is_followed { within } else { within.max(WINDOW.min(self.allowance)) };
        let stored = self.fill(layout.crc.end)?.get(layout.crc.clone()).and_then(<[u8]>::first_chunk).copied();
        let successor = CutBatch::new(self.fill(HEADER_LEN)?).and_then(|it| Some(it.header()?.next_offset()));
        let (mut crc, mut checked) = (0, layout.crc.end);
        let (mut end, mut is_successor) = (End::Declared, false);
        for size in 1..=limit {
            // An intact batch may be only a record's value, so the search for a matching checksum continues for a while.
            let has_intact = end != End::Declared;
            if has_intact && (self.allowance == 0 || (is_successor && size > WINDOW)) {
                break;
            }
            if has_intact || size > within {
                self.allowance = self.allowance.saturating_sub(1);
            }
            let Some((batch, rest)) = self.split_at(size)? else { break };
            // This also finds the end before preallocated zeros, or before another damaged batch.
            let differs_by_a_bit =
                (size.saturating_sub(LENGTH.end) as u64 ^ u64::from(head.length().cast_unsigned())).count_ones() <= 1;
            if size >= layout.min_size && (differs_by_a_bit || head.precedes(rest)) {
                (crc, checked) = ((layout.append)(crc, batch.get(checked..).unwrap_or_default()), size);
                if stored == Some(crc.to_be_bytes()) {
                    return Ok(if Some(size) == declared { End::Confirmed } else { End::Proven(size) });
                }
            }
            if !has_intact && !is_followed && size < within && earlier.precedes(rest) {
                if let Some(next) = self.intact_at(size, earlier)? {
                    (end, is_successor) = (End::BeforeIntact(size), successor == Some(next.offset()));
                }
            }
        }
        Ok(end)
    }

    /// Returns the distance to the first intact batch after the previous one, if that is below `limit`.
    fn next_intact(&mut self, limit: usize) -> io::Result<Option<usize>> {
        let Some(previous) = self.previous else { return Ok(None) };
        for at in 1..limit.min(WINDOW) {
            if self.split_at(at)?.is_none() {
                break;
            }
            if self.intact_at(at, previous)?.is_some() {
                return Ok(Some(at));
            }
        }
        Ok(None)
    }

    /// Returns the head at `at` if it begins a valid batch that comes after `earlier`, and that the log continues from.
    fn intact_at(&mut self, at: usize, earlier: Head) -> io::Result<Option<Head>> {
        let head = self.bytes().get(at..).and_then(Head::of);
        let head = head.filter(|head| earlier.precedes(&head.0) && head.offset() > earlier.offset());
        let size = head.and_then(Head::size).filter(|&size| size <= WINDOW && self.allowance > 0);
        let (Some(head), Some(size)) = (head, size) else { return Ok(None) };
        let bytes = self.fill(at + size + HEAD)?.get(at..).unwrap_or_default();
        let is_continued = |rest: &[u8]| head.precedes(rest) || rest.starts_with(&[0; HEAD]);
        let batch = first_batch(bytes).filter(|_| bytes.get(size..).is_some_and(is_continued));
        let Some(batch) = batch else { return Ok(None) };
        if batch.compute_crc() == batch.crc() {
            return Ok(Some(head));
        }
        self.allowance = self.allowance.saturating_sub(size);
        Ok(None)
    }

    /// Splits the bytes after reading enough for a head at `at`. Returns `None` if the input is shorter than `at`.
    fn split_at(&mut self, at: usize) -> io::Result<Option<(&[u8], &[u8])>> {
        const CHUNK: usize = 1 << 16;
        if self.bytes().len() < at + HEAD {
            self.fill(at + CHUNK)?;
        }
        Ok(self.bytes().split_at_checked(at))
    }

    /// Moves to the entry after these bytes, which have been read.
    fn advance(&mut self, size: usize) {
        self.start += size;
        self.allowance = self.allowance.saturating_add(size).min(MAX_ALLOWANCE);
    }

    /// Skips `size` bytes without loading them, and returns `entry`. If the input ends first, returns a tail of this `kind`.
    fn skip(&mut self, size: usize, entry: Entry<'static>, kind: TailKind) -> io::Result<Entry<'static>> {
        let buffered = self.bytes().len().min(size);
        self.start += buffered;
        let skipped = io::copy(&mut self.input.take((size - buffered) as u64), &mut io::sink())?;
        Ok(match usize::try_from(skipped).map_or(size, |skipped| buffered + skipped) {
            len if len < size => Entry::End { error: None, tail: Tail { len, kind } },
            _ => entry,
        })
    }

    fn end(&mut self) -> io::Result<Entry<'static>> {
        let bytes = self.buffer.get(self.start..).unwrap_or_default();
        Ok(match Batches::new(bytes).next() {
            Some(Err(error)) if !error.is_incomplete() => {
                let tail = Tail::invalid(bytes, self.input)?;
                Entry::End { error: Some(error).filter(|_| !matches!(tail.kind, TailKind::Zeros)), tail }
            }
            _ => Entry::End { error: None, tail: Tail::incomplete(bytes) },
        })
    }

    /// The bytes that have been read, from the next entry on.
    fn bytes(&self) -> &[u8] {
        self.buffer.get(self.start..).unwrap_or_default()
    }

    /// Reads until there are `len` bytes, or the input ends.
    fn fill(&mut self, len: usize) -> io::Result<&[u8]> {
        let missing = len.saturating_sub(self.bytes().len());
        if missing > 0 && !self.has_ended {
            self.buffer.drain(..std::mem::take(&mut self.start));
            self.has_ended = self.input.take(missing as u64).read_to_end(&mut self.buffer)? < missing;
        }
        Ok(self.bytes())
    }
}

fn first_batch(bytes: &[u8]) -> Option<RecordBatch<'_>> {
    Batches::new(bytes).next()?.ok()
}

/// The first bytes of an entry, which all formats share.
#[derive(Clone, Copy)]
struct Head([u8; HEAD]);

impl Head {
    fn of(bytes: &[u8]) -> Option<Self> {
        bytes.first_chunk().copied().map(Head)
    }

    fn offset(self) -> i64 {
        self.0.first_chunk().copied().map_or(0, i64::from_be_bytes)
    }

    fn length(self) -> i32 {
        self.0[LENGTH].first_chunk().copied().map_or(0, i32::from_be_bytes)
    }

    fn size(self) -> Option<usize> {
        Some(usize::try_from(self.length()).ok()? + LENGTH.end)
    }

    /// Whether `rest` is the end of the input, or looks like the next entry of the same log.
    fn precedes(self, rest: &[u8]) -> bool {
        let Some(next) = Head::of(rest) else { return true };
        (self.0[MAGIC]..=2).contains(&next.0[MAGIC])
            && next.offset().checked_sub(self.offset()).is_some_and(|gap| u32::try_from(gap).is_ok())
            && Layout::of(next).zip(next.size()).is_some_and(|(layout, size)| size >= layout.min_size)
    }
}

/// What the search needs to know about a format.
struct Layout {
    min_size: usize,
    /// The checksum, which covers all bytes after it.
    crc: Range<usize>,
    /// Continues a checksum.
    append: fn(u32, &[u8]) -> u32,
}

impl Layout {
    fn of(head: Head) -> Option<Self> {
        let legacy = |min_size| Layout { min_size, crc: LENGTH.end..MAGIC, append: crc32_append };
        match head.0[MAGIC] {
            0 => Some(legacy(26)),
            1 => Some(legacy(34)),
            2 => Some(Layout { min_size: HEADER_LEN, crc: HEAD..HEAD + 4, append: crc32c_append }),
            _ => None,
        }
    }
}

fn crc32_append(crc: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(crc);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};

    /// A damaged batch that declares `size` bytes, and then zeros.
    fn damaged(size: usize, zeros: usize) -> impl Read {
        let mut buffer = [0; 128];
        let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
        builder.push(&NewRecord::default()).unwrap();
        let mut batch = builder.finish().unwrap().as_bytes().to_vec();
        batch[LENGTH].copy_from_slice(&u32::try_from(size - LENGTH.end).unwrap().to_be_bytes());
        batch[HEAD] ^= 1;
        io::Cursor::new(batch).chain(io::repeat(0).take(zeros as u64))
    }

    #[test]
    fn a_damaged_length_does_not_decide_how_much_is_loaded() {
        const SIZE: usize = 2 * WINDOW;
        for (zeros, is_whole) in [(SIZE, true), (SIZE - 1000, false)] {
            let mut input = damaged(SIZE, zeros);
            let mut entries = Entries { allowance: 0, ..Entries::new(&mut input, 1000) };
            match entries.next().unwrap() {
                Entry::TooLarge { size } => assert!(is_whole && size == SIZE),
                Entry::End { tail: Tail { len, kind: TailKind::Cut(_) }, .. } => assert!(!is_whole && len > zeros),
                _ => panic!("the batch was read"),
            }
            assert!(entries.buffer.len() < 1 << 20, "{}", entries.buffer.len());
        }
    }
}
