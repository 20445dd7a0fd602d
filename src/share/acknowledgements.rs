//! Collects acknowledgements as sorted ranges.

#![expect(clippy::arithmetic_side_effects, reason = "offsets are not negative, and positions stay inside the table")]

use super::share_error::ShareError;
use crate::messages::share_fetch::{AcknowledgeType, AcknowledgementBatch, AcknowledgementBatchView};
use crate::wire::{Array, ElementFns, Items, Search, Write};
use core::mem;
use core::ops::RangeInclusive;
use zerocopy::big_endian::I64;
use zerocopy::{Immutable, IntoBytes};

/// The acknowledgements for one partition, as at most `N` ranges of 19 bytes each.
///
/// Add them in any order; the last one for an offset wins. They are kept as the fewest ranges of one type each, sorted
/// as the broker requires. A reference converts into the `acknowledgement_batches` of a ShareFetch or
/// ShareAcknowledge request without a copy.
///
/// ```
/// use kafka_view::messages::share_fetch::FetchPartition;
/// use kafka_view::share::{AcknowledgeType, Acknowledgements};
///
/// let mut acks = Acknowledgements::<8>::new();
/// acks.reject(12)?;
/// acks.accept(10)?;
/// acks.accept(11)?;
/// assert!(acks.iter().eq([(10..=11, AcknowledgeType::ACCEPT), (12..=12, AcknowledgeType::REJECT)]));
/// assert_eq!(FetchPartition::new(0, &acks).acknowledgement_batches.len(), 2);
/// # Ok::<(), kafka_view::share::ShareError>(())
/// ```
///
/// Acknowledge only acquired offsets: one other offset makes the broker refuse all ranges of the partition.
///
/// # Capacity
///
/// Compacted and transactional topics can have a gap after every record. When room runs out, gaps therefore join an
/// accepted or released neighbor, which affects no record. So a member that accepts each record as it reads it needs
/// one range for each acquired range, and two more for each record that it treats differently. Check
/// [`has_room`](Self::has_room) before you process a record.
///
/// Adding in ascending order takes constant time while there is room. Otherwise the work is linear in `N`.
#[derive(Clone)]
#[repr(C)] // If `len` came last, the compiler would initialize it with one `memset` of the whole struct.
pub struct Acknowledgements<const N: usize> {
    /// The number of slots in use. Unlike the length of a vector, a `const fn` can read and reset it.
    len: usize,
    slots: Slots<N>,
}

impl<const N: usize> Acknowledgements<N> {
    /// Starts without acknowledgements.
    #[must_use]
    #[inline]
    pub const fn new() -> Self {
        Acknowledgements { len: 0, slots: Slots::new() }
    }

    /// Marks a record as processed.
    ///
    /// # Errors
    /// Same as [`add`](Self::add).
    #[inline]
    pub fn accept(&mut self, offset: i64) -> Result<(), ShareError> {
        self.add(offset..=offset, AcknowledgeType::ACCEPT)
    }

    /// Gives a record back to the group for another delivery. [`AcknowledgeType::RELEASE`] says when to do that.
    ///
    /// # Errors
    /// Same as [`add`](Self::add).
    #[inline]
    pub fn release(&mut self, offset: i64) -> Result<(), ShareError> {
        self.add(offset..=offset, AcknowledgeType::RELEASE)
    }

    /// Marks a record as impossible to process. It is not delivered again.
    ///
    /// # Errors
    /// Same as [`add`](Self::add).
    #[inline]
    pub fn reject(&mut self, offset: i64) -> Result<(), ShareError> {
        self.add(offset..=offset, AcknowledgeType::REJECT)
    }

    /// Extends the lock of a record, which a later request has to acknowledge (KIP-1222). Needs version 2.
    ///
    /// # Errors
    /// Same as [`add`](Self::add).
    #[inline]
    pub fn renew(&mut self, offset: i64) -> Result<(), ShareError> {
        self.add(offset..=offset, AcknowledgeType::RENEW)
    }

    /// Acknowledges a range of offsets. The work does not depend on its width.
    ///
    /// # Errors
    /// [`Full`](ShareError::Full) or [`InvalidRange`](ShareError::InvalidRange). Every record keeps the acknowledgement
    /// that it had.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub fn add(&mut self, offsets: RangeInclusive<i64>, kind: AcknowledgeType) -> Result<(), ShareError> {
        let (first, last) = offsets.into_inner();
        if first < 0 || last < first {
            return Err(ShareError::InvalidRange);
        }
        if self.append(first, last, kind) { Ok(()) } else { self.add_anywhere(first, last, kind) }
    }

    /// Adds a valid range, if it comes after all others, as nearly all do, and if there is room.
    #[inline]
    pub(super) fn append(&mut self, first: i64, last: i64, kind: AcknowledgeType) -> bool {
        self.continue_last(first, last, kind) || self.start_range(first, last, kind)
    }

    /// Lengthens the last range, if this valid one directly follows it and has its type.
    #[inline]
    pub(super) fn continue_last(&mut self, first: i64, last: i64, kind: AcknowledgeType) -> bool {
        let Some(entry) = self.slots.entries.get_mut(self.len.wrapping_sub(1)) else { return false };
        if entry.kind() != kind || entry.last() != first - 1 {
            return false;
        }
        entry.last_offset.set(last);
        true
    }

    /// Moves the end of the last range to a later offset.
    #[cfg(not(kafka_view_small))]
    #[inline]
    pub(super) fn end_last_at(&mut self, last: i64) {
        if let Some(entry) = self.slots.entries.get_mut(self.len.wrapping_sub(1)) {
            entry.last_offset.set(last);
        }
    }

    inline_on_hosts! {
        fn start_range(&mut self, first: i64, last: i64, kind: AcknowledgeType) -> bool {
            let is_last = self.slots.entries.get(self.len.wrapping_sub(1)).is_none_or(|entry| entry.last() < first);
            is_last && self.push(Entry::new(first, last, kind))
        }
    }

    /// Puts an entry after the others, if there is room.
    #[inline]
    fn push(&mut self, entry: Entry) -> bool {
        match self.slots.entries.get_mut(self.len) {
            Some(slot) => *slot = entry,
            None if self.len < N => self.slots.grow(entry),
            None => return false,
        }
        self.len += 1;
        true
    }

    #[cold]
    #[inline(never)]
    fn add_anywhere(&mut self, first: i64, last: i64, kind: AcknowledgeType) -> Result<(), ShareError> {
        let new = Entry::new(first, last, kind);
        if self.insert(new) || self.insert_absorbing_gaps(new) { Ok(()) } else { Err(ShareError::Full) }
    }

    /// Iterates over the ranges in ascending order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (RangeInclusive<i64>, AcknowledgeType)> + Clone {
        self.entries().iter().map(|entry| (entry.first()..=entry.last(), entry.kind()))
    }

    /// The number of ranges.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Whether there is nothing to send.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Whether any one acknowledgement is sure to fit. That takes two free ranges, because it may split another one.
    ///
    /// If not, send the acknowledgements, [`clear`](Self::clear) them, and continue with the same reader.
    #[must_use]
    pub const fn has_room(&self) -> bool {
        self.len < N.saturating_sub(1)
    }

    /// Removes all ranges, once they are sent.
    pub const fn clear(&mut self) {
        self.len = 0;
    }

    /// Removes the offsets after `last`.
    pub(super) fn truncate(&mut self, last: i64) {
        while let Some(entry) = self.slots.entries.get_mut(self.len.wrapping_sub(1)) {
            if entry.first() <= last {
                entry.last_offset.set(entry.last().min(last));
                break;
            }
            self.len -= 1;
        }
    }

    fn entries(&self) -> &[Entry] {
        self.slots.entries.get(..self.len).unwrap_or_default()
    }

    /// Replaces the entries that `new` overlaps or touches. Returns `false`, and changes nothing, if there is no room.
    fn insert(&mut self, mut new: Entry) -> bool {
        let (first, last) = (new.first(), new.last());
        let (mut start, mut end) = (self.len, self.len);
        // What remains of those entries on either side.
        let (mut before, mut after) = (None, None);
        for old in self.entries().iter().rev().take_while(|old| old.last() >= first - 1) {
            start -= 1;
            if old.first() - 1 > last {
                end = start;
            } else if old.kind() == new.kind() {
                new = Entry::new(old.first().min(new.first()), old.last().max(new.last()), new.kind());
            } else {
                if old.first() < first {
                    before = Some(Entry::new(old.first(), first - 1, old.kind()));
                }
                if old.last() > last {
                    after = Some(Entry::new(last + 1, old.last(), old.kind()));
                }
            }
        }
        if self.len - (end - start) + usize::from(before.is_some()) + usize::from(after.is_some()) >= N {
            return false;
        }
        self.remove(start, end);
        for entry in [after, Some(new), before].iter().flatten() {
            let mut carried = *entry;
            for slot in self.slots.entries.get_mut(start..self.len).unwrap_or_default() {
                mem::swap(slot, &mut carried);
            }
            self.push(carried); // the room was checked above
        }
        true
    }

    fn remove(&mut self, start: usize, end: usize) {
        let old_len = mem::replace(&mut self.len, start);
        for position in end..old_len {
            self.keep(position);
        }
    }

    /// Moves the entry at `position`, which is past the end, to the end.
    #[cfg_attr(kafka_view_small, inline(never))]
    fn keep(&mut self, position: usize) {
        if let (Some(entry), Some(slot)) =
            (self.slots.entries.get(position).copied(), self.slots.entries.get_mut(self.len))
        {
            *slot = entry;
            self.len += 1;
        }
    }

    /// Makes room for `new` by joining gaps with their neighbors.
    #[cold]
    fn insert_absorbing_gaps(&mut self, new: Entry) -> bool {
        for position in 0..mem::take(&mut self.len) {
            if !self.slots.entries.get(position).copied().is_some_and(|entry| self.extend_last(entry)) {
                self.keep(position);
            }
        }
        let joined = self.entries().iter().find_map(|old| old.join(&new).or_else(|| new.join(old)));
        self.insert(new) || joined.is_some_and(|joined| self.insert(joined))
    }

    /// Joins `next` to the last entry, if possible.
    fn extend_last(&mut self, next: Entry) -> bool {
        let Some(last) = self.slots.entries.get_mut(self.len.wrapping_sub(1)) else { return false };
        let Some(joined) = last.join(&next) else { return false };
        *last = joined;
        true
    }
}

impl<const N: usize> Default for Acknowledgements<N> {
    fn default() -> Self {
        Self::new()
    }
}

impl<'a, const N: usize> From<&'a Acknowledgements<N>>
    for Items<'a, AcknowledgementBatch<'a>, AcknowledgementBatchView<'a>>
{
    fn from(acks: &'a Acknowledgements<N>) -> Self {
        Items::encoded(acks.entries().as_bytes(), acks.len, &const { ElementFns::copying(contains_type) })
    }
}

/// Answers a search as `AcknowledgementBatch::matches` does, but links no reader of batches.
fn contains_type(entries: &Array<'_, ()>, search: Search<'_>) -> bool {
    let (entries, _) = entries.as_bytes().as_chunks::<{ size_of::<Entry>() }>();
    entries.iter().any(|entry| entry[mem::offset_of!(Entry, acknowledge_type)].cast_signed().is_found_by(search))
}

show!([const N: usize] Acknowledgements<N>, |acks| { batches: Items::from(acks) });

/// Room for `N` entries.
#[derive(Clone)]
struct Slots<const N: usize> {
    /// The slots that have ever been used; the others cost no time to initialize. A destructor would keep this type out of
    /// constant expressions, and entries need none.
    #[cfg(not(kafka_view_small))]
    entries: mem::ManuallyDrop<heapless::Vec<Entry, N>>,
    /// Microcontrollers have few slots, and a plain array of zeros takes less stack to construct.
    #[cfg(kafka_view_small)]
    entries: [Entry; N],
}

#[cfg(not(kafka_view_small))]
impl<const N: usize> Slots<N> {
    const fn new() -> Self {
        Slots { entries: mem::ManuallyDrop::new(heapless::Vec::new()) }
    }

    /// Uses the next slot for the first time. The caller has checked that there is one.
    #[inline]
    fn grow(&mut self, entry: Entry) {
        _ = self.entries.push(entry);
    }
}

#[cfg(kafka_view_small)]
impl<const N: usize> Slots<N> {
    const fn new() -> Self {
        Slots { entries: [const { Entry { types_length: 0, ..Entry::new(0, 0, AcknowledgeType::GAP) } }; N] }
    }

    /// Does nothing, because all slots exist from the start.
    fn grow(&mut self, _: Entry) {}
}

/// An [`AcknowledgementBatch`] of one type in wire format, which is the same in every version.
#[derive(Clone, Copy, IntoBytes, Immutable)]
#[repr(C)]
struct Entry {
    first_offset: I64,
    last_offset: I64,
    /// The compact length of `acknowledge_types`: one more than its one element.
    types_length: u8,
    acknowledge_type: i8,
    tag_count: u8,
}

impl Entry {
    inline_on_hosts! {
        const fn new(first: i64, last: i64, kind: AcknowledgeType) -> Self {
            let (first_offset, last_offset) = (I64::new(first), I64::new(last));
            Entry { first_offset, last_offset, types_length: 2, acknowledge_type: kind.0, tag_count: 0 }
        }
    }

    /// One entry for both, if `next` follows directly and no record changes its type.
    #[cfg_attr(not(kafka_view_small), inline)]
    fn join(&self, next: &Entry) -> Option<Entry> {
        use AcknowledgeType as Type;
        // A rejected gap could reach a dead-letter topic, and a renewed one would stay locked.
        let kind = match (self.kind(), next.kind()) {
            (kind @ (Type::ACCEPT | Type::RELEASE), Type::GAP) | (Type::GAP, kind @ (Type::ACCEPT | Type::RELEASE)) => {
                kind
            }
            (kind, other) if kind == other => kind,
            _ => return None,
        };
        (self.last() == next.first() - 1).then(|| Entry::new(self.first(), next.last(), kind))
    }

    const fn first(&self) -> i64 {
        self.first_offset.get()
    }

    const fn last(&self) -> i64 {
        self.last_offset.get()
    }

    const fn kind(&self) -> AcknowledgeType {
        AcknowledgeType(self.acknowledge_type)
    }
}
