//! Divides bytes into regions of any size, which can grow, shrink and move.
//!
//! The regions form a list in the order of their addresses. A search for a gap continues where the last one ended, so
//! regions that are freed in the order of their age make the bytes a ring. If no gap is large enough, compaction joins
//! all of them.
//!
//! A region can end in a *tail*, which moves with it but is not part of its [range](Arena::range).

use crate::bytes::shift;
use crate::platform::IS_HOST;
use crate::slot::{BlockSlot, Slot, Table};
use core::ops::{Index, IndexMut, Range};

/// Up to this many bytes, and on a device, compaction costs too little to avoid it.
const SMALL_LEN: usize = 64 << 10;

/// Beyond that, it has to join at least one free byte for this many that it moves.
const MOVES_PER_BYTE: usize = 16;

pub(super) struct Arena<'m, T> {
    rows: Table<'m, BlockSlot, Row<T>>,
    bytes: &'m mut [u8],
    /// The region at the lowest address.
    first: Option<BlockSlot>,
    /// Where the next search starts.
    latest: Gap,
    /// The rows that have been given back, linked by `after`.
    vacant: Option<BlockSlot>,
    count: usize,
    used: usize,
    has_compacted: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Row<T> {
    start: usize,
    /// Zero in a vacant row.
    len: usize,
    /// How many of those bytes are the tail.
    tail_len: usize,
    before: Option<BlockSlot>,
    after: Option<BlockSlot>,
    value: T,
}

impl<T> Row<T> {
    pub const fn vacant(value: T) -> Self {
        Row { start: 0, len: 0, tail_len: 0, before: None, after: None, value }
    }
}

/// The free bytes after a region, or before the first.
#[derive(Clone, Copy)]
struct Gap(Option<BlockSlot>);

/// Whether a caller that finds no gap wants the other regions moved.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Effort {
    Compact,
    /// Regions are about to be freed, which costs less.
    Wait,
}

impl<'m, T> Arena<'m, T> {
    pub fn new(rows: Table<'m, BlockSlot, Row<T>>, bytes: &'m mut [u8]) -> Self {
        Arena { rows, bytes, first: None, latest: Gap(None), vacant: None, count: 0, used: 0, has_compacted: false }
    }

    /// The number of regions.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The most regions.
    pub fn capacity(&self) -> usize {
        self.rows.capacity()
    }

    pub fn free_len(&self) -> usize {
        self.bytes.len() - self.used
    }

    pub fn bytes(&self) -> &[u8] {
        self.bytes
    }

    pub fn bytes_mut(&mut self) -> &mut [u8] {
        self.bytes
    }

    /// Whether moving regions costs too little to avoid it.
    pub fn is_small(&self) -> bool {
        !IS_HOST || self.used <= SMALL_LEN
    }

    /// Where a region lies in the [bytes](Self::bytes), without its tail.
    pub fn range(&self, slot: BlockSlot) -> Range<usize> {
        let row = &self.rows[slot];
        row.start..row.start + row.len - row.tail_len
    }

    /// Where a region lies, with its tail.
    fn extent(&self, slot: BlockSlot) -> Range<usize> {
        let row = &self.rows[slot];
        row.start..row.start + row.len
    }

    pub fn tail(&self, slot: BlockSlot) -> Range<usize> {
        self.range(slot).end..self.extent(slot).end
    }

    #[cfg_attr(target_os = "none", inline(never))]
    pub fn with_bytes(&mut self, slot: BlockSlot) -> (&mut T, &mut [u8]) {
        let row = &mut self.rows[slot];
        debug_assert!(row.len > 0, "region {slot:?} is not in use");
        (&mut row.value, self.bytes.get_mut(row.start..row.start + row.len - row.tail_len).unwrap_or_default())
    }

    /// The region that follows one, or the first.
    pub fn after(&self, slot: Option<BlockSlot>) -> Option<BlockSlot> {
        slot.map_or(self.first, |slot| self.rows[slot].after)
    }

    /// Returns whether regions have moved since the last call, other than by growing themselves.
    pub fn take_compacted(&mut self) -> bool {
        core::mem::take(&mut self.has_compacted)
    }

    /// Adds a region. The caller has checked that a row and `len` bytes are free, and assigns its value.
    pub fn insert(&mut self, len: usize, effort: Effort) -> Option<BlockSlot> {
        debug_assert!(self.count < self.capacity() && (1..=self.free_len()).contains(&len));
        let gap = self.find_gap(len).or_else(|| self.compact(self.latest, effort))?;
        let slot = self.vacant.unwrap_or(Slot::at(self.count));
        self.vacant = self.rows[slot].after;
        self.count += 1;
        self.link(slot, gap);
        self.set_len(slot, len);
        Some(slot)
    }

    pub fn remove(&mut self, slot: BlockSlot) {
        debug_assert!(self.rows[slot].len > 0, "region {slot:?} is not in use");
        debug_assert!(self.tail(slot).is_empty(), "the tail would be lost");
        self.unlink(slot);
        self.set_len(slot, 0);
        self.rows[slot].after = self.vacant.replace(slot);
        self.count -= 1;
    }

    /// Extends a region to `len` bytes, for which enough are free. If it can reach `min_len` where it is, that will do.
    /// Returns whether it has grown.
    pub fn grow(&mut self, slot: BlockSlot, min_len: usize, len: usize, effort: Effort) -> bool {
        let (old, own) = (self.extent(slot), Gap(Some(slot)));
        debug_assert!(old.len() < min_len && min_len <= len && len - old.len() <= self.free_len());
        if self.gap(own).end - old.start < min_len {
            if let Some(gap) = self.find_gap(len) {
                self.unlink(slot);
                self.link(slot, gap);
                shift(self.bytes, old, self.rows[slot].start);
            } else if self.compact(own, effort).is_none() {
                return false;
            }
        }
        self.set_len(slot, len.min(self.gap(own).end - self.rows[slot].start));
        true
    }

    /// Like `grow`, for the tail. The region may move although it is closed.
    pub fn grow_tail(&mut self, slot: BlockSlot, min_len: usize, len: usize, effort: Effort) -> bool {
        let front_len = self.range(slot).len();
        let has_grown = self.grow(slot, front_len + min_len, front_len + len, effort);
        let row = &mut self.rows[slot];
        row.tail_len = row.len - front_len;
        self.has_compacted = true;
        has_grown
    }

    /// Frees the bytes of `slot`, and gives it the tail of `owner` instead, which may be the same region. The bytes after the
    /// first `len` are its tail.
    pub fn take_tail(&mut self, slot: BlockSlot, owner: BlockSlot, len: usize) {
        let tail = self.tail(owner);
        self.rows[owner].tail_len = 0;
        if slot != owner {
            self.set_len(owner, self.rows[owner].len - tail.len());
            self.unlink(slot);
            self.link(slot, Gap(Some(owner)));
        }
        self.set_len(slot, tail.len());
        let row = &mut self.rows[slot];
        row.start = tail.start;
        row.tail_len = tail.len() - len;
    }

    /// Gives back the end of a region that has no tail.
    pub fn shrink(&mut self, slot: BlockSlot, len: usize) {
        debug_assert!((1..=self.rows[slot].len).contains(&len) && self.tail(slot).is_empty());
        self.set_len(slot, len);
    }

    fn set_len(&mut self, slot: BlockSlot, len: usize) {
        self.used = self.used + len - core::mem::replace(&mut self.rows[slot].len, len);
    }

    fn gap(&self, Gap(before): Gap) -> Range<usize> {
        let start = before.map_or(0, |slot| self.extent(slot).end);
        start..self.after(before).map_or(self.bytes.len(), |slot| self.rows[slot].start)
    }

    fn find_gap(&self, len: usize) -> Option<Gap> {
        // A ring through all bytes would make them resident, however few are in use.
        let is_far_ahead = IS_HOST && self.gap(self.latest).start / 4 > self.used + SMALL_LEN;
        let mut gap = if is_far_ahead { Gap(None) } else { self.latest };
        for _ in 0..=self.count {
            if self.gap(gap).len() >= len {
                return Some(gap);
            }
            gap = Gap(self.after(gap.0));
        }
        None
    }

    /// Moves the regions to both ends, so that all free bytes are in one gap.
    fn compact(&mut self, gap: Gap, effort: Effort) -> Option<Gap> {
        if !self.is_small() && (effort == Effort::Wait || self.free_len() < self.used / MOVES_PER_BYTE) {
            return None;
        }
        // The walk up moves the regions before the gap, and the walk down the others.
        let (mut at, mut edge, mut is_before) = (None, 0, gap.0.is_some());
        while let Some(slot) = self.after(at) {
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
        (self.latest, self.has_compacted) = (gap, true);
        Some(gap)
    }

    fn move_to(&mut self, slot: BlockSlot, start: usize) -> Range<usize> {
        let old = self.extent(slot);
        shift(self.bytes, old, start);
        self.rows[slot].start = start;
        self.extent(slot)
    }

    /// Puts a region at the start of a gap.
    fn link(&mut self, slot: BlockSlot, gap: Gap) {
        let (start, after) = (self.gap(gap).start, self.after(gap.0));
        self.rows[slot].start = start;
        self.join(gap.0, Some(slot));
        self.join(Some(slot), after);
        self.latest = Gap(Some(slot));
    }

    fn unlink(&mut self, slot: BlockSlot) {
        let Row { before, after, .. } = self.rows[slot];
        self.join(before, after);
        if self.latest.0 == Some(slot) {
            self.latest = Gap(before);
        }
    }

    fn join(&mut self, before: Option<BlockSlot>, after: Option<BlockSlot>) {
        *before.map_or(&mut self.first, |slot| &mut self.rows[slot].after) = after;
        if let Some(slot) = after {
            self.rows[slot].before = before;
        }
    }
}

impl<T> Index<BlockSlot> for Arena<'_, T> {
    type Output = T;

    fn index(&self, slot: BlockSlot) -> &T {
        debug_assert!(self.rows[slot].len > 0, "region {slot:?} is not in use");
        &self.rows[slot].value
    }
}

impl<T> IndexMut<BlockSlot> for Arena<'_, T> {
    fn index_mut(&mut self, slot: BlockSlot) -> &mut T {
        debug_assert!(self.rows[slot].len > 0, "region {slot:?} is not in use");
        &mut self.rows[slot].value
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{vec, vec::Vec};

    /// Each region has a vector as its model. Whatever the history, every free byte can be had.
    #[test]
    fn regions_keep_their_bytes_and_free_bytes_are_never_out_of_reach() {
        let (mut rows, mut bytes, mut rng) = ([Row::vacant(()); 8], [0; 300], oorandom::Rand32::new(1));
        let (mut arena, mut models) = (Arena::new(Table::new(&mut rows).unwrap(), &mut bytes), Vec::new());
        let mut below = |limit: usize| rng.rand_range(0..limit.max(1) as u32) as usize;
        for step in 0..20_000 {
            let (at, extra) = (below(models.len()), arena.free_len().min(1 + below(80)));
            match (below(4), models.get_mut(at)) {
                (0, _) if extra > 0 && arena.count() < 8 => {
                    models.push((arena.insert(extra, Effort::Compact).unwrap(), Vec::new()));
                }
                (1, Some((slot, model))) if extra > 0 => {
                    assert!(arena.grow(*slot, model.len() + 1 + below(extra), model.len() + extra, Effort::Compact));
                }
                (2, Some((slot, model))) => arena.shrink(*slot, 1 + below(model.len())),
                (3, Some(_)) if below(2) == 0 => arena.remove(models.swap_remove(at).0),
                _ => {}
            }
            for (slot, model) in &mut models {
                let bytes = arena.with_bytes(*slot).1;
                bytes.iter_mut().skip(model.len()).zip(step..).for_each(|(byte, fill)| *byte = fill as u8);
                assert!(bytes.iter().zip(&*model).all(|(byte, expected)| byte == expected), "step {step}");
                *model = bytes.to_vec();
            }
            assert_eq!(arena.free_len() + models.iter().map(|(_, model)| model.len()).sum::<usize>(), 300);
        }
    }

    #[test]
    #[cfg(not(kafka_view_small))]
    fn a_large_arena_is_compacted_only_on_request_and_if_that_pays() {
        let (mut rows, mut bytes) = ([Row::vacant(()); 64], vec![0; 64 * SMALL_LEN]);
        let mut arena = Arena::new(Table::new(&mut rows).unwrap(), &mut bytes);
        let slots = [(); 64].map(|()| arena.insert(SMALL_LEN, Effort::Wait).unwrap());
        [0, 2].into_iter().for_each(|at| arena.remove(slots[at]));
        assert_eq!(arena.insert(2 * SMALL_LEN, Effort::Compact), None);
        [4, 6].into_iter().for_each(|at| arena.remove(slots[at]));
        assert_eq!((arena.insert(2 * SMALL_LEN, Effort::Wait), arena.take_compacted()), (None, false));
        assert!(arena.insert(2 * SMALL_LEN, Effort::Compact).is_some() && arena.take_compacted());
    }

    #[test]
    #[cfg(not(kafka_view_small))]
    fn a_light_load_stays_at_the_front() {
        let (mut rows, mut bytes) = ([Row::vacant(()); 2], vec![0; 64 * SMALL_LEN]);
        let mut arena = Arena::new(Table::new(&mut rows).unwrap(), &mut bytes);
        let mut previous = arena.insert(1000, Effort::Wait).unwrap();
        for _ in 0..5000 {
            let slot = arena.insert(1000, Effort::Wait).unwrap();
            arena.remove(core::mem::replace(&mut previous, slot));
            assert!(arena.range(slot).end < 5 * SMALL_LEN);
        }
    }
}
