//! Holds records between their arrival and their delivery.

use super::unreadable::Unreadable;
use crate::slot::{PartitionSlot, Slot};
use core::cell::Cell;
use kafka_view::records::{BatchHeader, HEADER_LEN, Record, RecordPrefix};

/// An entry starts with the slot of its partition and the length of its records.
const PREFIX_LEN: usize = 8;
/// The bytes of an entry before its records.
pub(crate) const OVERHEAD: usize = PREFIX_LEN + HEADER_LEN;
/// The slot of an entry that has been discarded.
const DISCARDED: [u8; 4] = [u8::MAX; 4];
/// The most bytes that a record has up to the end of its offset.
pub(super) const MAX_NUMBERS_LEN: usize = 21;
/// Small batches stay in this much of the memory, and so in the processor's cache.
const CACHED_LEN: usize = 256 << 10;

/// A queue of entries, each with the header of a batch and some of its records, uncompressed.
///
/// ```text
/// | delivered | verified | draft | free |
/// ```
///
/// Only verified entries can be read, apart from a provisional one. The queue returns to the start of its memory whenever it is empty.
pub(crate) struct RecordBuffer<'m> {
    memory: &'m mut [u8],
    /// The entry that is being read.
    slot: PartitionSlot,
    last_offset: i64,
    leader_epoch: i32,
    /// The positions of its next record and of its end.
    next: usize,
    entry_end: usize,
    /// The end of the verified entries.
    end: usize,
    /// Whether the entry had an invalid record, so that the later ones of its partition must not be read.
    is_poisoned: bool,
    /// Whether the entry is one record of a batch whose checksum is still to come.
    is_provisional: bool,
    header: [u8; HEADER_LEN],
}

/// An entry whose batch is still arriving. It keeps as many records as fit, from the first wanted one on.
pub(super) struct Draft {
    /// The offset delta of the first wanted record.
    pub(super) wanted: i64,
    /// The length of the stored records.
    pub(super) len: usize,
    /// What has yet to arrive of a record that is not wanted.
    pub(super) skip: usize,
    /// The first wanted record that found no room.
    pub(super) overflow: Option<Overflow>,
}

#[derive(Clone, Copy)]
pub(super) struct Overflow {
    /// Every wanted record below this offset delta is stored.
    pub(super) delta: i64,
    /// Why an empty buffer would not help.
    pub(super) cause: Option<Unreadable>,
}

impl<'m> RecordBuffer<'m> {
    /// The least memory with which every batch makes progress or fails.
    pub(crate) const MIN_LEN: usize = OVERHEAD + MAX_NUMBERS_LEN;

    pub(crate) fn new(memory: &'m mut [u8]) -> Self {
        RecordBuffer {
            memory,
            slot: PartitionSlot::FIRST,
            last_offset: 0,
            leader_epoch: 0,
            header: [0; HEADER_LEN],
            next: 0,
            entry_end: 0,
            end: 0,
            is_poisoned: false,
            is_provisional: false,
        }
    }

    pub(crate) fn capacity(&self) -> usize {
        self.memory.len()
    }

    /// Moves to the next record, past discarded ones, and returns its partition.
    pub(crate) fn front(&mut self) -> Option<PartitionSlot> {
        if self.next < self.entry_end { Some(self.slot) } else { self.next_entry() }
    }

    #[inline(never)] // keeps `front` small enough to be inlined
    fn next_entry(&mut self) -> Option<PartitionSlot> {
        self.is_provisional = false;
        if core::mem::take(&mut self.is_poisoned) {
            self.discard(self.slot);
        }
        loop {
            let entry = self.memory.get(self.entry_end..self.end)?;
            let (&[a, b, c, d, len @ ..], rest) = entry.split_first_chunk::<PREFIX_LEN>()?;
            (self.slot, self.header) = (Slot::at(u32::from_ne_bytes([a, b, c, d]) as usize), *rest.first_chunk()?);
            self.next = self.entry_end + OVERHEAD;
            self.entry_end = self.next + u32::from_ne_bytes(len) as usize;
            if [a, b, c, d] != DISCARDED {
                let (header, _) = BatchHeader::decode_prefix(&self.header).ok()?;
                (self.last_offset, self.leader_epoch) = (header.last_offset(), header.partition_leader_epoch());
                return Some(self.slot);
            }
            self.next = self.entry_end;
        }
    }

    /// Whether the record that [`front`](Self::front) found has yet to be verified.
    pub(super) fn is_provisional(&self) -> bool {
        self.is_provisional
    }

    /// The offset of the record that [`front`](Self::front) found, unless it is invalid.
    pub(crate) fn peek_offset(&self) -> Option<i64> {
        let (_, delta) = size_and_delta(self.memory.get(self.next..self.entry_end)?)?;
        let offset = i64::from_be_bytes(*self.header.first_chunk()?).checked_add(delta)?;
        (delta >= 0 && offset <= self.last_offset).then_some(offset)
    }

    /// Takes the record that [`front`](Self::front) found, with the leader epoch of its batch. Its offset must be at least
    /// `lowest`.
    ///
    /// An error drops all records of the partition, and has the last offset of the batch.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub(crate) fn pop(&mut self, lowest: i64) -> Result<(Record<'_>, i32), (Unreadable, i64)> {
        let records = self.memory.get(self.next..self.entry_end).unwrap_or_default();
        (self.next, self.is_poisoned) = (self.entry_end, true);
        let (header, _) = BatchHeader::decode_prefix(&self.header).map_err(|error| (error.into(), lowest))?;
        let last_offset = self.last_offset;
        let (record, rest) = header.decode_record(records).map_err(|error| (error.into(), last_offset))?;
        if record.offset_delta < 0 || record.offset < lowest || record.offset > last_offset {
            return Err((Unreadable::Inconsistent, last_offset));
        }
        (self.next, self.is_poisoned) = (self.entry_end - rest.len(), false);
        Ok((record, self.leader_epoch))
    }

    /// Drops the record that [`front`](Self::front) found, without decoding it.
    pub(crate) fn skip(&mut self) -> Result<(), Unreadable> {
        let records = self.memory.get(self.next..self.entry_end).unwrap_or_default();
        let (size, _) =
            size_and_delta(records).filter(|(size, _)| *size <= records.len()).ok_or(Unreadable::Inconsistent)?;
        self.next += size;
        Ok(())
    }

    /// Drops the verified records of a partition.
    pub(crate) fn discard(&mut self, slot: PartitionSlot) {
        if self.slot == slot {
            self.next = self.entry_end;
        }
        let mut rest = self.memory.get_mut(self.entry_end..self.end).unwrap_or_default();
        while let Some(([a, b, c, d, len @ ..], tail)) = rest.split_first_chunk_mut::<PREFIX_LEN>() {
            if u32::from_ne_bytes([*a, *b, *c, *d]) as usize == slot.index() {
                [*a, *b, *c, *d] = DISCARDED;
            }
            rest = tail.get_mut(HEADER_LEN + u32::from_ne_bytes(*len) as usize..).unwrap_or_default();
        }
    }

    /// Whether the records should be taken before a batch of `size` bytes is added.
    pub(super) fn needs_draining_for(&mut self, size: usize) -> bool {
        self.front().is_some() && (self.end + PREFIX_LEN).saturating_add(size) > self.capacity().min(CACHED_LEN)
    }

    /// The memory for the header and the records of a new entry. It ends any draft.
    pub(super) fn space(&mut self) -> &mut [u8] {
        if self.front().is_none() {
            (self.next, self.entry_end, self.end) = (0, 0, 0);
        }
        self.memory.get_mut(self.end + PREFIX_LEN..).unwrap_or_default()
    }

    /// Starts an entry for the batch at the front of `bytes`, whose records are wanted from an offset delta on.
    pub(super) fn begin(&mut self, bytes: &[u8], wanted: i64) -> Option<Draft> {
        *self.space().first_chunk_mut::<HEADER_LEN>()? = *bytes.first_chunk()?;
        Some(Draft { wanted, len: 0, skip: 0, overflow: None })
    }

    /// Adds the next bytes of the records. They are only looked at when memory runs out.
    pub(super) fn extend(&mut self, draft: &mut Draft, mut bytes: &[u8]) {
        let capacity = self.capacity();
        let memory = self.memory.get_mut(self.end + OVERHEAD..).unwrap_or_default();
        while draft.overflow.is_none() {
            let skipped = draft.skip.min(bytes.len());
            draft.skip -= skipped;
            bytes = bytes.get(skipped..).unwrap_or_default();
            let free = memory.get_mut(draft.len..).unwrap_or_default();
            let n = free.len().min(bytes.len());
            if let (Some(to), Some((from, rest))) = (free.get_mut(..n), bytes.split_at_checked(n)) {
                to.copy_from_slice(from);
                (draft.len, bytes) = (draft.len + n, rest);
            }
            if bytes.is_empty() {
                return;
            }
            if !draft.drop_unwanted(memory) {
                draft.cut(memory, capacity);
            }
        }
    }

    /// Makes the records of a draft readable, once the checksum has matched.
    pub(super) fn commit(&mut self, draft: &mut Draft, slot: PartitionSlot) -> Result<(), Unreadable> {
        draft.drop_unwanted(self.memory.get_mut(self.end + OVERHEAD..).unwrap_or_default());
        if draft.skip > 0 {
            return Err(Unreadable::Inconsistent); // a record reaches beyond the batch
        }
        self.push(slot, draft.len);
        Ok(())
    }

    /// Makes the entry in the [space](Self::space) readable. Its records have `len` bytes.
    pub(super) fn push(&mut self, slot: PartitionSlot, len: usize) {
        let prefix = self.memory.get_mut(self.end..).and_then(<[u8]>::first_chunk_mut::<PREFIX_LEN>);
        if let (Some([a, b, c, d, rest @ ..]), Ok(slot), Ok(n @ 1..)) =
            (prefix, u32::try_from(slot.index()), u32::try_from(len))
        {
            ([*a, *b, *c, *d], *rest) = (slot.to_ne_bytes(), n.to_ne_bytes());
            self.end += OVERHEAD + len;
        }
    }

    /// Like `push`, for one unverified record. The buffer has to be empty.
    pub(super) fn push_provisional(&mut self, slot: PartitionSlot, len: usize) {
        debug_assert_eq!(self.end, 0, "a provisional record should be the first");
        self.push(slot, len);
        self.is_provisional = self.front().is_some();
    }
}

impl Draft {
    /// Drops the records before the first wanted one. Returns whether there were any.
    fn drop_unwanted(&mut self, memory: &mut [u8]) -> bool {
        let records = memory.get_mut(..self.len).unwrap_or_default();
        let mut dropped = 0;
        while let Some((size, delta)) = records.get(dropped..).and_then(size_and_delta) {
            if delta < 0 || delta >= self.wanted {
                break;
            }
            dropped += size;
        }
        if dropped > 0 {
            // `copy_within` contains a panic.
            let cells = Cell::from_mut(records).as_slice_of_cells();
            cells.iter().zip(cells.get(dropped..).unwrap_or_default()).for_each(|(to, from)| to.set(from.get()));
            (self.skip, self.len) = (dropped.saturating_sub(self.len), self.len.saturating_sub(dropped));
        }
        dropped > 0
    }

    /// Ends the draft after the last whole record in `records`, which fill its memory.
    fn cut(&mut self, mut records: &[u8], capacity: usize) {
        let mut overflow = Overflow { delta: self.wanted, cause: None };
        overflow.cause = loop {
            let Some((size, delta)) = size_and_delta(records).filter(|(_, delta)| *delta >= overflow.delta) else {
                break (records.len() >= MAX_NUMBERS_LEN).then_some(Unreadable::Inconsistent);
            };
            overflow.delta = delta;
            let Some(rest) = records.get(size..) else {
                let needed = OVERHEAD + size;
                break (needed > capacity).then_some(Unreadable::TooLarge { needed });
            };
            (records, overflow.delta) = (rest, delta + 1);
        };
        self.len -= records.len();
        self.overflow = Some(overflow);
    }
}

/// The size and the offset delta of the record at the front of `bytes`, of which only the start has to be there.
pub(super) fn size_and_delta(bytes: &[u8]) -> Option<(usize, i64)> {
    let (prefix, len) = RecordPrefix::read(bytes)?;
    Some((len + prefix.content_len, prefix.offset_delta.into()))
}
