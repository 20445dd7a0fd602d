//! Holds records between their arrival and their delivery.
//!
//! The buffer is a queue of *entries*. Each entry holds consecutive records of one batch, uncompressed:
//!
//! ```text
//! entry:  | partition slot | length of the records | batch header | records |
//! buffer: | delivered entries | verified entries | pending entry | free |
//! ```
//!
//! The pending entry collects records until the checksum of its batch has matched. Only verified entries can be read, apart
//! from one provisional record of a streamed batch. Whenever the queue is empty, it returns to the start of its memory.

use super::unreadable::Unreadable;
use crate::bytes::take_varint;
use crate::slot::{PartitionSlot, Slot};
use core::cell::Cell;
use kafka_view::records::{BatchHeader, HEADER_LEN, Record, RecordPrefix};

/// The bytes of an entry before its records.
pub(super) const ENTRY_OVERHEAD: usize = BufferEntryPrefix::LEN + HEADER_LEN;
/// The most bytes from the start of a record to the end of its offset delta.
pub(super) const MAX_RECORD_PREFIX_LEN: usize = 21;
/// Small batches use only this much of the memory, so that they stay in the processor's cache.
pub(super) const CACHE_FRIENDLY_LEN: usize = 256 << 10;

/// The queue of fetched records.
pub(crate) struct RecordBuffer<'m> {
    memory: &'m mut [u8],
    /// The partition of the front entry, which is the entry that is being delivered.
    slot: PartitionSlot,
    /// The last offset of the front entry's batch.
    last_offset: i64,
    /// The leader epoch of the front entry's batch.
    leader_epoch: i32,
    /// Where the next record of the front entry starts.
    next_record: usize,
    /// Where the front entry ends.
    entry_end: usize,
    /// Where the verified entries end.
    verified_end: usize,
    /// Whether the front entry had an invalid record, so that the later records of its partition must not be delivered.
    has_invalid_record: bool,
    /// Whether the front entry is one record of a batch whose checksum is still to come.
    is_provisional: bool,
    /// The header of the front entry's batch.
    header: [u8; HEADER_LEN],
}

/// An entry whose batch is still arriving. It keeps as many records as fit, from the first wanted record on.
pub(super) struct PendingBufferEntry {
    /// The offset delta of the first wanted record.
    pub first_wanted_delta: i64,
    /// The bytes of the stored records.
    pub records_len: usize,
    /// The bytes of an unwanted record that have yet to arrive.
    pub skip_len: usize,
    /// The record count in the batch's header, minus the records that have left the entry.
    pub remaining_count: i64,
    pub first_unstored: Option<FirstUnstoredRecord>,
}

/// The first wanted record that did not fit into a [`PendingBufferEntry`].
#[derive(Clone, Copy)]
pub(super) struct FirstUnstoredRecord {
    /// Every wanted record below this offset delta is stored.
    pub offset_delta: i64,
    /// Set if even an empty buffer could not store the record, so that fetching it again would not help.
    pub unreadable: Option<Unreadable>,
}

/// The first bytes of an entry.
struct BufferEntryPrefix {
    /// The index of the partition's slot, or [`DISCARDED`](Self::DISCARDED).
    slot_index: u32,
    records_len: u32,
}

impl<'m> RecordBuffer<'m> {
    /// The smallest buffer with which reading a batch always stores a record or reports an error, and so never stalls.
    pub(super) const MIN_LEN: usize = ENTRY_OVERHEAD + MAX_RECORD_PREFIX_LEN;

    pub(super) fn new(memory: &'m mut [u8]) -> Self {
        RecordBuffer {
            memory,
            slot: PartitionSlot::FIRST,
            last_offset: 0,
            leader_epoch: 0,
            header: [0; HEADER_LEN],
            next_record: 0,
            entry_end: 0,
            verified_end: 0,
            has_invalid_record: false,
            is_provisional: false,
        }
    }

    pub(crate) fn capacity(&self) -> usize {
        self.memory.len()
    }

    // Reading

    /// Finds the next record that has not been discarded, and returns its partition.
    #[inline]
    pub(crate) fn next_record_partition(&mut self) -> Option<PartitionSlot> {
        if self.next_record < self.entry_end { Some(self.slot) } else { self.advance_to_next_entry() }
    }

    #[inline(never)] // keeps `front` small enough to be inlined
    fn advance_to_next_entry(&mut self) -> Option<PartitionSlot> {
        self.is_provisional = false;
        if self.has_invalid_record {
            self.has_invalid_record = false;
            self.discard_partition(self.slot);
        }
        loop {
            let entries = self.memory.get(self.entry_end..self.verified_end)?;
            let (prefix, rest) = entries.split_first_chunk()?;
            let prefix = BufferEntryPrefix::from_bytes(*prefix);
            self.header = *rest.first_chunk()?;
            self.slot = Slot::at(prefix.slot_index as usize);
            self.next_record = self.entry_end + ENTRY_OVERHEAD;
            self.entry_end = self.next_record + prefix.records_len as usize;
            if prefix.slot_index != BufferEntryPrefix::DISCARDED {
                let (header, _) = BatchHeader::decode_prefix(&self.header).ok()?;
                self.last_offset = header.last_offset();
                self.leader_epoch = header.partition_leader_epoch();
                return Some(self.slot);
            }
            self.next_record = self.entry_end;
        }
    }

    /// Whether the record that [`next_record_partition`](Self::next_record_partition) found has yet to be verified.
    pub(super) fn is_provisional(&self) -> bool {
        self.is_provisional
    }

    /// The offset of the record that [`next_record_partition`](Self::next_record_partition) found, unless the record is invalid.
    pub(crate) fn peek_offset(&self) -> Option<i64> {
        let (_, delta) = record_size_and_delta(self.memory.get(self.next_record..self.entry_end)?)?;
        let base_offset = i64::from_be_bytes(*self.header.first_chunk()?);
        let offset = base_offset.checked_add(delta)?;
        (delta >= 0 && offset <= self.last_offset).then_some(offset)
    }

    /// Removes the record that [`next_record_partition`](Self::next_record_partition) found, and returns it with the leader epoch of its batch.
    ///
    /// A record is invalid if it is malformed, outside its batch, or below `min_offset`. All buffered records of its partition
    /// are then discarded, and the error includes the last offset of the batch.
    #[inline(always)]
    pub(crate) fn pop_record(&mut self, min_offset: i64) -> Result<(Record<'_>, i32), (Unreadable, i64)> {
        let records = self.memory.get(self.next_record..self.entry_end).unwrap_or_default();
        // The record counts as invalid until it has passed all checks.
        self.next_record = self.entry_end;
        self.has_invalid_record = true;
        let (header, _) = BatchHeader::decode_prefix(&self.header).map_err(|error| (error.into(), min_offset))?;
        let last_offset = self.last_offset;
        let (record, rest) = header.decode_record(records).map_err(|error| (error.into(), last_offset))?;
        if record.offset_delta < 0 || record.offset < min_offset || record.offset > last_offset {
            return Err((Unreadable::Inconsistent, last_offset));
        }
        self.next_record = self.entry_end - rest.len();
        self.has_invalid_record = false;
        Ok((record, self.leader_epoch))
    }

    /// Discards the record that [`next_record_partition`](Self::next_record_partition) found, without decoding it.
    pub(crate) fn skip_record(&mut self) -> Result<(), Unreadable> {
        let records = self.memory.get(self.next_record..self.entry_end).unwrap_or_default();
        match record_size_and_delta(records) {
            Some((size, _)) if size <= records.len() => {
                self.next_record += size;
                Ok(())
            }
            _ => Err(Unreadable::Inconsistent),
        }
    }

    /// Discards the verified records of a partition.
    pub(crate) fn discard_partition(&mut self, slot: PartitionSlot) {
        if self.slot == slot {
            self.next_record = self.entry_end;
        }
        let mut entries = self.memory.get_mut(self.entry_end..self.verified_end).unwrap_or_default();
        while let Some((prefix_bytes, rest)) = entries.split_first_chunk_mut() {
            let mut prefix = BufferEntryPrefix::from_bytes(*prefix_bytes);
            if prefix.slot_index as usize == slot.index() {
                prefix.slot_index = BufferEntryPrefix::DISCARDED;
                *prefix_bytes = prefix.to_bytes();
            }
            entries = rest.get_mut(HEADER_LEN + prefix.records_len as usize..).unwrap_or_default();
        }
    }

    // Writing

    /// Whether the buffered records should be delivered before a batch of `batch_len` bytes is added.
    pub(super) fn should_drain_before_batch(&mut self, batch_len: usize) -> bool {
        let new_end = (self.verified_end + BufferEntryPrefix::LEN).saturating_add(batch_len);
        self.next_record_partition().is_some() && new_end > self.capacity().min(CACHE_FRIENDLY_LEN)
    }

    /// The memory for the batch header and the records of the next entry. A pending entry is stored there.
    pub(super) fn next_entry_space(&mut self) -> &mut [u8] {
        if self.next_record_partition().is_none() {
            self.next_record = 0;
            self.entry_end = 0;
            self.verified_end = 0;
        }
        self.memory.get_mut(self.verified_end + BufferEntryPrefix::LEN..).unwrap_or_default()
    }

    /// Starts an entry for the batch whose header is at the front of `header`. Returns `None` if the header does not fit.
    pub(super) fn start_entry(&mut self, header: &[u8], first_wanted_delta: i64) -> Option<PendingBufferEntry> {
        let header: &[u8; HEADER_LEN] = header.first_chunk()?;
        *self.next_entry_space().first_chunk_mut()? = *header;
        let remaining_count = i32::from_be_bytes(*header.last_chunk()?).into();
        Some(PendingBufferEntry {
            first_wanted_delta,
            records_len: 0,
            skip_len: 0,
            remaining_count,
            first_unstored: None,
        })
    }

    /// Appends the next bytes of the batch's records. The records are parsed only when the memory runs out.
    pub(super) fn extend_entry(&mut self, entry: &mut PendingBufferEntry, mut bytes: &[u8]) {
        let capacity = self.capacity();
        let memory = self.memory.get_mut(self.verified_end + ENTRY_OVERHEAD..).unwrap_or_default();
        while entry.first_unstored.is_none() {
            let skipped_len = entry.skip_len.min(bytes.len());
            entry.skip_len -= skipped_len;
            bytes = bytes.get(skipped_len..).unwrap_or_default();

            let free = memory.get_mut(entry.records_len..).unwrap_or_default();
            let len = free.len().min(bytes.len());
            if let (Some(target), Some((source, rest))) = (free.get_mut(..len), bytes.split_at_checked(len)) {
                target.copy_from_slice(source);
                entry.records_len += len;
                bytes = rest;
            }
            if bytes.is_empty() {
                return;
            }

            let freed_len = entry.remove_unwanted_records(memory);
            if freed_len == 0 {
                entry.truncate_to_whole_records(memory, capacity);
            }
        }
    }

    /// Makes the records of the pending entry readable. The checksum of their batch must have matched.
    pub(super) fn finish_verified_entry(
        &mut self,
        entry: &mut PendingBufferEntry,
        slot: PartitionSlot,
    ) -> Result<(), Unreadable> {
        let memory = self.memory.get_mut(self.verified_end + ENTRY_OVERHEAD..).unwrap_or_default();
        entry.remove_unwanted_records(memory);
        if entry.skip_len > 0 {
            return Err(Unreadable::Inconsistent); // a record extends beyond the batch
        }
        if entry.first_unstored.is_none() {
            check_record_count(memory.get(..entry.records_len).unwrap_or_default(), entry.remaining_count)?;
        }
        self.push_entry(slot, entry.records_len);
        Ok(())
    }

    /// Makes the entry in [`next_entry_space`](Self::next_entry_space) readable, unless it has no records.
    pub(super) fn push_entry(&mut self, slot: PartitionSlot, records_len: usize) {
        let Ok(slot_index) = u32::try_from(slot.index()) else { return };
        let Ok(len @ 1..) = u32::try_from(records_len) else { return };
        let Some(prefix) = self.memory.get_mut(self.verified_end..).and_then(<[u8]>::first_chunk_mut) else { return };
        *prefix = BufferEntryPrefix { slot_index, records_len: len }.to_bytes();
        self.verified_end += ENTRY_OVERHEAD + records_len;
    }

    /// Like `push_entry`, for one unverified record. The buffer must be empty.
    pub(super) fn push_provisional(&mut self, slot: PartitionSlot, record_len: usize) {
        debug_assert_eq!(self.verified_end, 0, "a provisional record should be the first");
        self.push_entry(slot, record_len);
        self.is_provisional = self.next_record_partition().is_some();
    }
}

impl BufferEntryPrefix {
    const LEN: usize = 8;
    const DISCARDED: u32 = u32::MAX;

    fn from_bytes(bytes: [u8; Self::LEN]) -> Self {
        let [a, b, c, d, records_len @ ..] = bytes;
        BufferEntryPrefix { slot_index: u32::from_ne_bytes([a, b, c, d]), records_len: u32::from_ne_bytes(records_len) }
    }

    fn to_bytes(&self) -> [u8; Self::LEN] {
        let [a, b, c, d] = self.slot_index.to_ne_bytes();
        let [e, f, g, h] = self.records_len.to_ne_bytes();
        [a, b, c, d, e, f, g, h]
    }
}

impl PendingBufferEntry {
    /// Removes the records before the first wanted one, and returns their length. The last of them may still be arriving.
    fn remove_unwanted_records(&mut self, memory: &mut [u8]) -> usize {
        let records = memory.get_mut(..self.records_len).unwrap_or_default();
        let mut unwanted_len = 0;
        while let Some((size, delta)) = records.get(unwanted_len..).and_then(record_size_and_delta) {
            if delta < 0 || delta >= self.first_wanted_delta {
                break;
            }
            unwanted_len += size;
            self.remaining_count -= 1;
        }
        if unwanted_len > 0 {
            // This is `copy_within`, without the code for its panic.
            let cells = Cell::from_mut(records).as_slice_of_cells();
            for (target, source) in cells.iter().zip(cells.get(unwanted_len..).unwrap_or_default()) {
                target.set(source.get());
            }
            self.skip_len = unwanted_len.saturating_sub(self.records_len);
            self.records_len = self.records_len.saturating_sub(unwanted_len);
        }
        unwanted_len
    }

    /// Ends the entry after its last whole record, and remembers the first record that did not fit. `records` fills all of the
    /// entry's memory.
    fn truncate_to_whole_records(&mut self, mut records: &[u8], buffer_capacity: usize) {
        let mut offset_delta = self.first_wanted_delta;
        let unreadable = loop {
            let Some((size, delta)) = record_size_and_delta(records).filter(|(_, delta)| *delta >= offset_delta) else {
                // Either the record's prefix is cut off, or the record is invalid.
                break (records.len() >= MAX_RECORD_PREFIX_LEN).then_some(Unreadable::Inconsistent);
            };
            offset_delta = delta;
            let Some(rest) = records.get(size..) else {
                let needed = ENTRY_OVERHEAD + size;
                break (needed > buffer_capacity).then_some(Unreadable::TooLarge { needed });
            };
            records = rest;
            offset_delta += 1;
        };
        self.records_len -= records.len();
        self.first_unstored = Some(FirstUnstoredRecord { offset_delta, unreadable });
    }
}

/// The size and the offset delta of the record at the front of `bytes`. Only the record's prefix has to be present.
pub(super) fn record_size_and_delta(bytes: &[u8]) -> Option<(usize, i64)> {
    let (prefix, prefix_len) = RecordPrefix::read(bytes)?;
    Some((prefix_len + prefix.content_len, prefix.offset_delta.into()))
}

/// Counts the complete records at the front of `bytes`, and returns the bytes after them. It reads only their lengths.
pub(super) fn count_whole_records(mut bytes: &[u8]) -> (i64, &[u8]) {
    let mut count = 0;
    while let Some(rest) = after_first_record(bytes) {
        bytes = rest;
        count += 1;
    }
    (count, bytes)
}

fn after_first_record(mut bytes: &[u8]) -> Option<&[u8]> {
    // The lengths of records below 8 KiB are read in place, because a call for each adds a tenth to a consumer's instructions.
    // An odd varint is negative.
    match *bytes {
        [low, ref rest @ ..] if low & 0x81 == 0 => rest.get(usize::from(low >> 1)..),
        [low, high @ ..0x80, ref rest @ ..] if low & 0x81 == 0x80 => {
            rest.get((usize::from(high) << 6) | usize::from((low & 0x7f) >> 1)..)
        }
        _ => {
            let len = take_varint(&mut bytes)?;
            bytes.get(usize::try_from(len).ok()?..)
        }
    }
}

/// Checks the number of the records that end a batch. The offsets cannot reveal a missing record, because compaction leaves gaps.
///
/// A record with an invalid length passes, because it is reported when the application reaches it.
pub(super) fn check_record_count(records: &[u8], expected: i64) -> Result<(), Unreadable> {
    match count_whole_records(records) {
        (count, []) if count != expected => Err(Unreadable::RecordCount),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_length_is_read_like_a_varint() {
        let mut bytes = [0; 8100];
        for start in 0..=u16::MAX {
            bytes[..2].copy_from_slice(&start.to_be_bytes());
            let (len, varint_len) = kafka_view::varint::signed_long(&bytes).unwrap();
            let expected = usize::try_from(len).ok().and_then(|len| bytes.len().checked_sub(varint_len + len));
            assert_eq!(after_first_record(&bytes).map(<[u8]>::len), expected, "{start:#06x}");
        }
    }
}
