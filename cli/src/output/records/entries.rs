//! Reads a segment one entry at a time, and repairs a length that the checksum disproves.

use super::tail::{Tail, TailKind};
use kafka_view::records::{Batches, HEADER_LEN, RecordBatch};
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
    /// No whole entry is left. There is an error if the next one has an invalid length.
    End { error: Option<DecodeError>, tail: Tail },
}

pub(super) struct Entries<'i> {
    input: &'i mut dyn Read,
    has_ended: bool,
    buffer: Vec<u8>,
    /// The offset of the next entry in `buffer`.
    start: usize,
    /// How many bytes may still be searched beyond declared lengths. It keeps the time linear if many batches are damaged.
    allowance: usize,
}

impl<'i> Entries<'i> {
    pub(super) fn new(input: &'i mut dyn Read) -> Self {
        Entries { input, has_ended: false, buffer: Vec::new(), start: 0, allowance: 4 * WINDOW }
    }

    /// Reads beyond the entry only if it is damaged or very large.
    pub(super) fn next(&mut self) -> io::Result<Entry<'_>> {
        let Some(head) = self.fill(HEAD)?.first_chunk().copied().map(Head).filter(|head| head.0 != [0; HEAD]) else {
            return self.end();
        };
        let declared = match Batches::new(&head.0).next() {
            Some(Err(error)) if matches!(error.kind, DecodeErrorKind::UnsupportedMagic(_)) => {
                return self.skip(error, head.size().unwrap_or(HEAD));
            }
            Some(Err(error)) if error.is_incomplete() => head.size(),
            _ => None,
        };
        let mut crc = None;
        if let Some(size) = declared.filter(|&size| size <= WINDOW) {
            let checksums = first_batch(self.fill(size)?).map(|batch| (batch.compute_crc(), batch.crc()));
            crc = checksums.filter(|(computed, stored)| computed == stored).map(|(crc, _)| crc);
        }
        let proven = if crc.is_some() { None } else { self.search(head, declared)? };
        let proven = proven.filter(|&size| Some(size) != declared);
        if let Some(length) = proven.and_then(|size| i32::try_from(size - LENGTH.end).ok()) {
            if let Some(field) = self.buffer.get_mut(self.start..).and_then(|entry| entry.get_mut(LENGTH)) {
                field.copy_from_slice(&length.to_be_bytes());
            }
        }
        let Some(size) = first_batch(self.bytes()).map(|batch| batch.size()) else { return self.end() };
        let start = self.start;
        self.start += size;
        self.allowance = self.allowance.saturating_add(size);
        let batch = first_batch(self.buffer.get(start..).unwrap_or_default()).ok_or(io::ErrorKind::InvalidData)?;
        let wrong_size = proven.map(|_| i64::from(head.length()) + LENGTH.end as i64);
        Ok(Entry::Batch { batch, crc: crc.unwrap_or_else(|| batch.compute_crc()), wrong_size })
    }

    /// Returns the first size at which the batch may end and its checksum matches.
    fn search(&mut self, head: Head, declared: Option<usize>) -> io::Result<Option<usize>> {
        const CHUNK: usize = 1 << 16;
        let Some(layout) = Layout::of(head) else { return Ok(None) };
        let within = declared.unwrap_or(0);
        let is_followed = |bytes: &[u8]| bytes.get(within..within + HEAD).is_some_and(|next| head.precedes(next));
        let ends_within = within > WINDOW || (within > 0 && is_followed(self.fill(within + HEAD)?));
        let limit = if ends_within { within } else { within.max(WINDOW.min(self.allowance)) };
        let stored = self.fill(layout.crc.end)?.get(layout.crc.clone()).and_then(<[u8]>::first_chunk).copied();
        let (mut crc, mut checked) = (0, layout.crc.end);
        for size in layout.min_size..=limit {
            if self.bytes().len() < size + HEAD {
                self.fill(size + CHUNK)?;
            }
            if size > within {
                self.allowance = self.allowance.saturating_sub(1);
            }
            let Some((batch, rest)) = self.bytes().split_at_checked(size) else { break };
            // This also finds the end before preallocated zeros, or before another damaged batch.
            let differs_by_a_bit =
                ((size - LENGTH.end) as u64 ^ u64::from(head.length().cast_unsigned())).count_ones() <= 1;
            if differs_by_a_bit || head.precedes(rest) {
                (crc, checked) = ((layout.append)(crc, batch.get(checked..).unwrap_or_default()), size);
                if stored == Some(crc.to_be_bytes()) {
                    return Ok(Some(size));
                }
            }
        }
        Ok(None)
    }

    /// Skips an entry without loading it.
    fn skip(&mut self, error: DecodeError, size: usize) -> io::Result<Entry<'static>> {
        let buffered = self.bytes().len().min(size);
        self.start += buffered;
        let skipped = io::copy(&mut self.input.take((size - buffered) as u64), &mut io::sink())?;
        Ok(match usize::try_from(skipped).map_or(size, |skipped| buffered + skipped) {
            len if len < size => Entry::End { error: None, tail: Tail { len, kind: TailKind::Other } },
            _ => Entry::Unknown { error, size },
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
        let Some(next) = rest.first_chunk().copied().map(Head) else { return true };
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
            2 => Some(Layout { min_size: HEADER_LEN, crc: HEAD..HEAD + 4, append: crc32c::crc32c_append }),
            _ => None,
        }
    }
}

fn crc32_append(crc: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(crc);
    hasher.update(bytes);
    hasher.finalize()
}
