//! Divides bytes into regions of any size, which can grow, shrink and move.
//!
//! The regions form a list in the order of their addresses. A search for a gap continues where the last one ended, so
//! the bytes act as a ring buffer while regions are freed oldest first. If no gap is large enough, compaction moves the
//! regions to join all gaps.
//!
//! A region can end in a *tail*, which moves with it but is not part of its [range](Arena::range).

mod bytes;

use crate::bytes::copy_within;
use crate::platform::StdOnly;
use crate::slot::{BatchSlot, Slot, Table};
use bytes::ArenaBytes;
use core::ops::{Index, IndexMut, Range};

/// Whether the arena and the pool take care to avoid moving batches, for example by giving open batches generous slack.
///
/// A host's arena can hold many megabytes, so compacting it is expensive. A microcontroller's arena is always cheap to compact,
/// and leaving this code out saves flash.
pub(super) const AVOIDS_MOVING_BATCHES: bool = crate::platform::IS_HOST;

/// Up to this many bytes in use, compaction costs too little to avoid it.
const CHEAP_COMPACTION_LEN: usize = 64 << 10;

/// With more bytes in use, the arena is compacted only if it has at least one free byte for this many used bytes.
const MAX_MOVED_PER_FREE_BYTE: usize = 16;

/// An allocator whose regions each have a slot and a value of type `T`.
pub(super) struct Arena<'m, T> {
    rows: Table<'m, BatchSlot, RegionRow<T>>,
    bytes: ArenaBytes<'m>,
    /// The region at the lowest address.
    first: Option<BatchSlot>,
    /// Where the next search starts.
    search_start: ArenaGap,
    /// The head of the list of freed rows, which are linked by their `after` fields.
    first_vacant_row: Option<BatchSlot>,
    region_count: usize,
    used_len: usize,
    has_moved: bool,
}

/// Where a region lies, its neighbours in the order of addresses, and its value.
#[derive(Clone, Copy)]
pub(super) struct RegionRow<T> {
    start: usize,
    /// Zero in a vacant row.
    len: usize,
    /// How many of the `len` bytes belong to the tail.
    tail_len: usize,
    before: Option<BatchSlot>,
    after: Option<BatchSlot>,
    value: T,
}

impl<T> RegionRow<T> {
    pub const fn vacant(value: T) -> Self {
        RegionRow { start: 0, len: 0, tail_len: 0, before: None, after: None, value }
    }
}

/// The free bytes after a region, or before the first.
#[derive(Clone, Copy)]
struct ArenaGap(Option<BatchSlot>);

/// Whether other regions may be moved if no gap is large enough.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Compaction {
    Allow,
    /// Regions are moved only if that is cheap, because some are about to be freed anyway.
    Avoid,
}

impl<'m, T> Arena<'m, T> {
    pub fn new(rows: Table<'m, BatchSlot, RegionRow<T>>, bytes: &'m mut [u8]) -> Self {
        Arena {
            rows,
            bytes: ArenaBytes::new(bytes),
            first: None,
            search_start: ArenaGap(None),
            first_vacant_row: None,
            region_count: 0,
            used_len: 0,
            has_moved: false,
        }
    }

    /// The number of regions.
    pub fn region_count(&self) -> usize {
        self.region_count
    }

    /// The maximum number of regions.
    pub fn capacity(&self) -> usize {
        self.rows.capacity()
    }

    /// The size of the arena without an extension.
    pub fn base_len(&self) -> usize {
        self.bytes.base.len()
    }

    pub fn used_len(&self) -> usize {
        self.used_len
    }

    pub fn free_len(&self) -> usize {
        if let Some(extension) = self.bytes.extension.get() {
            return self.base_len() + self.range(extension.slot).len() - self.used_len;
        }
        self.base_len() - self.used_len
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.bytes
    }

    /// Whether moving regions costs too little to avoid it.
    pub fn is_cheap_to_compact(&self) -> bool {
        !AVOIDS_MOVING_BATCHES || self.used_len <= CHEAP_COMPACTION_LEN
    }

    /// Where a region lies in the [bytes](Self::bytes), without its tail.
    pub fn range(&self, slot: BatchSlot) -> Range<usize> {
        let row = &self.rows[slot];
        row.start..row.start + row.len - row.tail_len
    }

    /// Where a region lies, with its tail.
    fn range_with_tail(&self, slot: BatchSlot) -> Range<usize> {
        let row = &self.rows[slot];
        row.start..row.start + row.len
    }

    pub fn tail(&self, slot: BatchSlot) -> Range<usize> {
        self.range(slot).end..self.range_with_tail(slot).end
    }

    #[cfg_attr(target_os = "none", inline(never))]
    pub fn value_and_bytes_mut(&mut self, slot: BatchSlot) -> (&mut T, &mut [u8]) {
        let row = &mut self.rows[slot];
        debug_assert!(row.len > 0, "region {slot:?} is not in use");
        (&mut row.value, self.bytes.get_mut(row.start..row.start + row.len - row.tail_len).unwrap_or_default())
    }

    /// The region that follows `slot`, or the first region for `None`.
    pub fn next_region(&self, slot: Option<BatchSlot>) -> Option<BatchSlot> {
        slot.map_or(self.first, |slot| self.rows[slot].after)
    }

    /// Returns whether regions have moved since the last call. A region that `grow` relocates to a larger gap does not count.
    pub fn take_moved_flag(&mut self) -> bool {
        core::mem::take(&mut self.has_moved)
    }

    /// Adds a region of `len` bytes. Returns `None` if no gap is large enough and compaction is too expensive. The caller has
    /// checked that a row and `len` bytes are free, and assigns the region's value.
    pub fn insert(&mut self, len: usize, compaction: Compaction) -> Option<BatchSlot> {
        debug_assert!(self.region_count < self.capacity() && (1..=self.free_len()).contains(&len));
        let gap = match self.find_gap(len) {
            Some(gap) => gap,
            None => self.compact(self.search_start, compaction)?,
        };
        Some(self.insert_into_gap(len, gap))
    }

    fn insert_into_gap(&mut self, len: usize, gap: ArenaGap) -> BatchSlot {
        let slot = self.first_vacant_row.unwrap_or(Slot::at(self.region_count));
        self.first_vacant_row = self.rows[slot].after;
        self.region_count += 1;
        self.link_into_gap(slot, gap);
        self.set_len(slot, len);
        slot
    }

    pub fn remove(&mut self, slot: BatchSlot) {
        debug_assert!(self.rows[slot].len > 0, "region {slot:?} is not in use");
        debug_assert!(self.tail(slot).is_empty(), "the tail would be lost");
        self.unlink(slot);
        self.set_len(slot, 0);
        self.rows[slot].after = self.first_vacant_row;
        self.first_vacant_row = Some(slot);
        self.region_count -= 1;
        self.end_extension_for(slot);
    }

    /// Extends a region to `len` bytes. If at least `min_len` bytes fit where the region is, it takes what fits instead of
    /// moving. The caller has checked that enough bytes are free. Returns whether the region has grown.
    pub fn grow(&mut self, slot: BatchSlot, min_len: usize, len: usize, compaction: Compaction) -> bool {
        let old = self.range_with_tail(slot);
        let own = ArenaGap(Some(slot));
        debug_assert!(old.len() < min_len && min_len <= len && len - old.len() <= self.free_len());
        if self.gap_range(own).end - old.start < min_len {
            if let Some(gap) = self.find_gap(len) {
                self.unlink(slot);
                self.link_into_gap(slot, gap);
                copy_within(&mut self.bytes, old, self.rows[slot].start);
            } else if self.compact(own, compaction).is_none() {
                return false;
            }
        }
        self.set_len(slot, len.min(self.gap_range(own).end - self.rows[slot].start));
        true
    }

    /// Like `grow`, but extends the tail. This always counts as a move, because a request that is being written may refer to the
    /// region's bytes.
    pub fn grow_tail(&mut self, slot: BatchSlot, min_len: usize, len: usize, compaction: Compaction) -> bool {
        let front_len = self.range(slot).len();
        let has_grown = self.grow(slot, front_len + min_len, front_len + len, compaction);
        let row = &mut self.rows[slot];
        row.tail_len = row.len - front_len;
        self.has_moved = true;
        has_grown
    }

    /// Frees the bytes of `slot`, and gives `slot` the tail of `owner` instead. Both may be the same region. The first `len`
    /// bytes of that tail become the range of `slot`, and the rest becomes its tail.
    pub fn turn_tail_into_region(&mut self, slot: BatchSlot, owner: BatchSlot, len: usize) {
        let tail = self.tail(owner);
        self.rows[owner].tail_len = 0;
        if slot != owner {
            self.set_len(owner, self.rows[owner].len - tail.len());
            self.unlink(slot);
            self.link_into_gap(slot, ArenaGap(Some(owner)));
        }
        self.set_len(slot, tail.len());
        let row = &mut self.rows[slot];
        row.start = tail.start;
        row.tail_len = tail.len() - len;
        self.end_extension_for(slot);
    }

    /// Gives back the end of a region that has no tail.
    pub fn shrink(&mut self, slot: BatchSlot, len: usize) {
        debug_assert!((1..=self.rows[slot].len).contains(&len) && self.tail(slot).is_empty());
        self.set_len(slot, len);
    }

    fn set_len(&mut self, slot: BatchSlot, len: usize) {
        let row = &mut self.rows[slot];
        self.used_len = self.used_len - row.len + len;
        row.len = len;
    }

    fn gap_range(&self, gap: ArenaGap) -> Range<usize> {
        let ArenaGap(before) = gap;
        let start = before.map_or(0, |slot| self.range_with_tail(slot).end);
        start..self.next_region(before).map_or(self.bytes.len(), |slot| self.rows[slot].start)
    }

    /// The next gap of at least `len` bytes.
    fn find_gap(&self, len: usize) -> Option<ArenaGap> {
        // The search restarts at the lowest address once it is far ahead of the bytes in use. Cycling through the whole arena
        // would make all its pages resident, however few bytes are in use.
        let is_far_ahead =
            AVOIDS_MOVING_BATCHES && self.gap_range(self.search_start).start / 4 > self.used_len + CHEAP_COMPACTION_LEN;
        let mut gap = if is_far_ahead { ArenaGap(None) } else { self.search_start };
        for _ in 0..=self.region_count {
            if self.gap_range(gap).len() >= len {
                return Some(gap);
            }
            gap = ArenaGap(self.next_region(gap.0));
        }
        None
    }

    /// Moves the regions towards both ends, so that all free bytes are in `gap`. Returns `None` if that is too expensive.
    fn compact(&mut self, gap: ArenaGap, compaction: Compaction) -> Option<ArenaGap> {
        if !self.is_cheap_to_compact()
            && (compaction == Compaction::Avoid || self.free_len() < self.used_len / MAX_MOVED_PER_FREE_BYTE)
        {
            return None;
        }
        // The first loop moves the regions before the gap to the start. The second moves the others to the end, last region
        // first.
        let mut at = None;
        let mut edge = 0;
        let mut is_before = gap.0.is_some();
        while let Some(slot) = self.next_region(at) {
            if is_before {
                edge = self.move_to(slot, edge).end;
            }
            at = Some(slot);
            is_before &= at != gap.0;
        }
        edge = self.bytes.len();
        while let Some(slot) = at.filter(|_| at != gap.0) {
            edge = self.move_to(slot, edge - self.rows[slot].len).start;
            at = self.rows[slot].before;
        }
        self.search_start = gap;
        self.has_moved = true;
        Some(gap)
    }

    fn move_to(&mut self, slot: BatchSlot, start: usize) -> Range<usize> {
        let old = self.range_with_tail(slot);
        copy_within(&mut self.bytes, old, start);
        self.rows[slot].start = start;
        self.range_with_tail(slot)
    }

    /// Puts a region at the start of a gap.
    fn link_into_gap(&mut self, slot: BatchSlot, gap: ArenaGap) {
        let start = self.gap_range(gap).start;
        let after = self.next_region(gap.0);
        self.rows[slot].start = start;
        self.make_adjacent(gap.0, Some(slot));
        self.make_adjacent(Some(slot), after);
        self.search_start = ArenaGap(Some(slot));
    }

    fn unlink(&mut self, slot: BatchSlot) {
        let RegionRow { before, after, .. } = self.rows[slot];
        self.make_adjacent(before, after);
        if self.search_start.0 == Some(slot) {
            self.search_start = ArenaGap(before);
        }
    }

    fn make_adjacent(&mut self, before: Option<BatchSlot>, after: Option<BatchSlot>) {
        match before {
            Some(slot) => self.rows[slot].after = after,
            None => self.first = after,
        }
        if let Some(slot) = after {
            self.rows[slot].before = before;
        }
    }
}

/// One region at a time may exceed the arena. It takes none of the other regions' room.
impl<T> Arena<'_, T> {
    #[cfg(feature = "std")]
    pub fn is_extended(&self) -> bool {
        self.bytes.extension.get().is_some()
    }

    /// Extends the arena by a new region of `len` bytes. Returns `None` if the allocation fails.
    #[cfg(feature = "std")]
    pub fn insert_into_extension(&mut self, len: usize) -> Option<BatchSlot> {
        debug_assert!(!self.is_extended() && self.region_count < self.capacity());
        let mut bytes = crate::heap_bytes::HeapBytes::zeroed(self.base_len().checked_add(len)?)?;
        let gap = self.move_all_to_start();
        crate::bytes::copy(&mut bytes, self.bytes.get(..self.used_len)?);
        let slot = self.insert_into_gap(len, gap);
        self.bytes.extension = StdOnly::new(|| bytes::Extension { bytes, slot });
        Some(slot)
    }

    /// Returns to the base bytes if the region that has just been freed is the one that the extension was for.
    fn end_extension_for(&mut self, freed: BatchSlot) {
        if self.bytes.extension.get().is_none_or(|extension| extension.slot != freed) {
            return;
        }
        self.move_all_to_start();
        if let Some(extension) = self.bytes.extension.get() {
            crate::bytes::copy(self.bytes.base, extension.bytes.get(..self.used_len).unwrap_or_default());
        }
        self.bytes.extension = StdOnly::NONE;
    }

    /// Closes all gaps between the regions, and returns the gap after them.
    fn move_all_to_start(&mut self) -> ArenaGap {
        let mut last = None;
        let mut end = 0;
        while let Some(slot) = self.next_region(last) {
            end = self.move_to(slot, end).end;
            last = Some(slot);
        }
        self.has_moved = true;
        ArenaGap(last)
    }
}

impl<T> Index<BatchSlot> for Arena<'_, T> {
    type Output = T;

    fn index(&self, slot: BatchSlot) -> &T {
        debug_assert!(self.rows[slot].len > 0, "region {slot:?} is not in use");
        &self.rows[slot].value
    }
}

impl<T> IndexMut<BatchSlot> for Arena<'_, T> {
    fn index_mut(&mut self, slot: BatchSlot) -> &mut T {
        debug_assert!(self.rows[slot].len > 0, "region {slot:?} is not in use");
        &mut self.rows[slot].value
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{vec, vec::Vec};

    /// Each region has a vector as its model. Whatever the history, every free byte can be allocated.
    #[test]
    fn regions_keep_their_bytes_and_free_bytes_are_never_out_of_reach() {
        let mut rows = [RegionRow::vacant(()); 8];
        let mut bytes = [0; 300];
        let mut rng = oorandom::Rand32::new(1);
        let mut arena = Arena::new(Table::new(&mut rows).unwrap(), &mut bytes);
        let mut models = Vec::new();
        let mut below = |limit: usize| rng.rand_range(0..limit.max(1) as u32) as usize;
        for step in 0..20_000 {
            let at = below(models.len());
            let extra = arena.free_len().min(1 + below(80));
            match (below(4), models.get_mut(at)) {
                (0, _) if extra > 0 && arena.region_count() < 8 => {
                    models.push((arena.insert(extra, Compaction::Allow).unwrap(), Vec::new()));
                }
                (1, Some((slot, model))) if extra > 0 => {
                    assert!(arena.grow(*slot, model.len() + 1 + below(extra), model.len() + extra, Compaction::Allow));
                }
                (2, Some((slot, model))) => arena.shrink(*slot, 1 + below(model.len())),
                (3, Some(_)) if below(2) == 0 => arena.remove(models.swap_remove(at).0),
                _ => {}
            }
            for (slot, model) in &mut models {
                let bytes = arena.value_and_bytes_mut(*slot).1;
                for (byte, fill) in bytes.iter_mut().skip(model.len()).zip(step..) {
                    *byte = fill as u8;
                }
                assert!(bytes.iter().zip(&*model).all(|(byte, expected)| byte == expected), "step {step}");
                *model = bytes.to_vec();
            }
            assert_eq!(arena.free_len() + models.iter().map(|(_, model)| model.len()).sum::<usize>(), 300);
        }
    }

    #[test]
    #[cfg(not(kafka_view_small))]
    fn a_large_arena_is_compacted_only_on_request_and_if_that_pays() {
        let mut rows = [RegionRow::vacant(()); 64];
        let mut bytes = vec![0; 64 * CHEAP_COMPACTION_LEN];
        let mut arena = Arena::new(Table::new(&mut rows).unwrap(), &mut bytes);
        let slots = [(); 64].map(|()| arena.insert(CHEAP_COMPACTION_LEN, Compaction::Avoid).unwrap());
        for at in [0, 2] {
            arena.remove(slots[at]);
        }
        assert_eq!(arena.insert(2 * CHEAP_COMPACTION_LEN, Compaction::Allow), None);
        for at in [4, 6] {
            arena.remove(slots[at]);
        }
        assert_eq!((arena.insert(2 * CHEAP_COMPACTION_LEN, Compaction::Avoid), arena.take_moved_flag()), (None, false));
        assert!(arena.insert(2 * CHEAP_COMPACTION_LEN, Compaction::Allow).is_some() && arena.take_moved_flag());
    }

    #[test]
    #[cfg(not(kafka_view_small))]
    fn a_light_load_stays_at_the_front() {
        let mut rows = [RegionRow::vacant(()); 2];
        let mut bytes = vec![0; 64 * CHEAP_COMPACTION_LEN];
        let mut arena = Arena::new(Table::new(&mut rows).unwrap(), &mut bytes);
        let mut previous = arena.insert(1000, Compaction::Avoid).unwrap();
        for _ in 0..5000 {
            let slot = arena.insert(1000, Compaction::Avoid).unwrap();
            arena.remove(core::mem::replace(&mut previous, slot));
            assert!(arena.range(slot).end < 5 * CHEAP_COMPACTION_LEN);
        }
    }
}
