//! A table with one row for each slot.

use super::{FixedCapacityVec, Slot, slots};
use crate::error::{Error, Resource};
use crate::platform::HostOnly;
use core::marker::PhantomData;
use core::ops::{Index, IndexMut};
use core::sync::atomic::{AtomicBool, Ordering};

/// One row for each slot.
///
/// After [`TableStorage::reserve`], the table can be indexed up to its [`capacity`](Self::capacity). A row beyond its
/// [`len`](Self::len) reads as a blank row, and writing to such a row extends the table. Loops and searches stop at `len`.
///
/// Indexing beyond the capacity is a bug, and raises the client's [`InvalidSlotFlag`]. For a slot that comes from the
/// application, use [`row_if_valid`](Self::row_if_valid) instead of indexing.
pub(crate) struct Table<'m, S, T> {
    /// The first row. It is stored separately from the others, so that indexing always has a row to return and cannot panic.
    first: &'m mut T,
    rest: &'m mut [T],
    heap: HostOnly<&'m mut HeapRows<T>>,
    invalid_slot: &'m InvalidSlotFlag,
    slot: PhantomData<S>,
}

impl<'m, S: Slot, T> Table<'m, S, T> {
    #[cfg(test)]
    pub fn new(rows: &'m mut [T]) -> Result<Self, Error> {
        Self::with_flag(rows, InvalidSlotFlag::for_test())
    }

    fn with_flag(rows: &'m mut [T], invalid_slot: &'m InvalidSlotFlag) -> Result<Self, Error> {
        let (first, rest) = rows.split_first_mut().ok_or(Resource::Memory.too_small_error(1))?;
        Ok(Table { first, rest, heap: HostOnly::NONE, invalid_slot, slot: PhantomData })
    }

    fn fixed_len(&self) -> usize {
        1 + self.rest.len()
    }

    pub fn len(&self) -> usize {
        self.fixed_len() + self.heap.get().map_or(0, |heap| heap.written.len())
    }

    pub fn capacity(&self) -> usize {
        self.fixed_len() + self.heap.get().map_or(0, |heap| heap.written.capacity())
    }

    pub fn slots(&self) -> impl Iterator<Item = S> + use<S, T> {
        slots(self.len())
    }

    /// The slot with this index, if the table has it.
    pub fn slot(&self, index: usize) -> Option<S> {
        (index < self.len()).then(|| S::at(index))
    }

    pub fn row_if_valid(&self, slot: S) -> Option<&T> {
        (slot.index() < self.len()).then(|| &self[slot])
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots().map(|slot| &self[slot])
    }

    pub fn for_each(&mut self, mut change: impl FnMut(&mut T)) {
        for slot in self.slots() {
            change(&mut self[slot]);
        }
    }

    /// The slot of the first row that matches.
    pub fn find(&self, mut matches: impl FnMut(&T) -> bool) -> Option<S> {
        self.slots().find(|slot| matches(&self[*slot]))
    }
}

impl<S: Slot, T> Index<S> for Table<'_, S, T> {
    type Output = T;

    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
    fn index(&self, slot: S) -> &T {
        let row = match slot.index().checked_sub(self.fixed_len()) {
            None => Some(self.rest.get(slot.index().wrapping_sub(1)).unwrap_or(self.first)),
            Some(index) => self.heap.get().and_then(|heap| heap.get(index)),
        };
        row.unwrap_or_else(|| {
            self.invalid_slot.raise();
            self.first
        })
    }
}

impl<S: Slot, T> IndexMut<S> for Table<'_, S, T> {
    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
    fn index_mut(&mut self, slot: S) -> &mut T {
        let Some(index) = slot.index().checked_sub(self.fixed_len()) else {
            return self.rest.get_mut(slot.index().wrapping_sub(1)).unwrap_or(self.first);
        };
        self.heap.get_mut().and_then(|heap| heap.get_mut(index)).unwrap_or_else(|| {
            self.invalid_slot.raise();
            self.first
        })
    }
}

/// Says that one of a client's tables was indexed with an invalid slot.
///
/// A release build cannot panic, so the table has returned its first row, which may be corrupt now. The client therefore
/// writes no further byte to a socket, confirms no further record, and keeps failing with [`Error::Internal`].
// It is atomic only so that a client stays `Send` and `Sync`.
pub(crate) struct InvalidSlotFlag(AtomicBool);

impl InvalidSlotFlag {
    pub const fn new() -> Self {
        InvalidSlotFlag(AtomicBool::new(false))
    }

    #[cfg(test)]
    pub fn for_test() -> &'static Self {
        std::boxed::Box::leak(std::boxed::Box::new(Self::new()))
    }

    #[cold]
    fn raise(&self) {
        self.0.store(true, Ordering::Relaxed);
        debug_assert!(!self.is_raised(), "a slot is beyond its table");
    }

    /// Indexes a table as a bug would, and survives the debug assertion.
    #[cfg(test)]
    pub fn raise_by_indexing(&self) {
        let outcome = std::panic::catch_unwind(|| {
            Table::with_flag(&mut [0], self).unwrap()[super::TopicSlot::at(1)] = 1;
        });
        assert_eq!(outcome.is_err(), cfg!(debug_assertions));
    }

    pub fn is_raised(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// The storage for a [`Table`]. It holds `N` rows, or more after [`reserve`](Self::reserve).
pub(crate) struct TableStorage<T, const N: usize> {
    fixed: FixedRows<T, N>,
    heap: HostOnly<HeapRows<T>>,
}

enum FixedRows<T, const N: usize> {
    Array([T; N]),
    /// The only row when `N` is 0. A table always needs a first row, even if no slot refers to it.
    Placeholder(T),
}

impl<T: Copy, const N: usize> TableStorage<T, N> {
    pub const fn filled(row: T) -> Self {
        let fixed = if N > 0 { FixedRows::Array([row; N]) } else { FixedRows::Placeholder(row) };
        TableStorage { fixed, heap: HostOnly::NONE }
    }
}

impl<T, const N: usize> TableStorage<T, N> {
    pub fn from_fn(row: impl Fn() -> T) -> Self {
        let fixed =
            if N > 0 { FixedRows::Array(core::array::from_fn(|_| row())) } else { FixedRows::Placeholder(row()) };
        TableStorage { fixed, heap: HostOnly::NONE }
    }

    /// On a host, reserves room on the heap for `capacity` rows in all.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, capacity: usize, new_blank: fn() -> T) {
        let heap_len = capacity.saturating_sub(N.max(1));
        self.heap =
            HostOnly::new(|| HeapRows { written: FixedCapacityVec::new(heap_len), blank: new_blank(), new_blank });
    }

    pub fn table<'m, S: Slot>(&'m mut self, invalid_slot: &'m InvalidSlotFlag) -> Result<Table<'m, S, T>, Error> {
        let fixed = match &mut self.fixed {
            FixedRows::Array(rows) => rows,
            FixedRows::Placeholder(row) => core::slice::from_mut(row),
        };
        Ok(Table { heap: self.heap.as_mut(), ..Table::with_flag(fixed, invalid_slot)? })
    }
}

/// The rows of a [`Table`] after the fixed ones.
struct HeapRows<T> {
    /// The rows up to the last one that has been written.
    written: FixedCapacityVec<T>,
    /// The value that is returned for a row that has not been written.
    blank: T,
    new_blank: fn() -> T,
}

impl<T> HeapRows<T> {
    fn get(&self, index: usize) -> Option<&T> {
        self.written.get(index).or_else(|| (index < self.written.capacity()).then_some(&self.blank))
    }

    fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        if index >= self.written.len() {
            self.extend_to(index);
        }
        self.written.get_mut(index)
    }

    #[cold]
    fn extend_to(&mut self, index: usize) {
        while self.written.len() <= index && self.written.push((self.new_blank)()).is_ok() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slot::TopicSlot;
    use std::vec::Vec;

    #[test]
    fn each_slot_has_its_own_row() {
        let mut rows = [10, 11, 12];
        let mut table = Table::<TopicSlot, _>::new(&mut rows).unwrap();
        for slot in table.slots() {
            table[slot] += 10 * slot.index();
        }
        assert_eq!(table.iter().copied().collect::<Vec<_>>(), [10, 21, 32]);
        assert_eq!((table.slot(3), table.row_if_valid(TopicSlot::at(3))), (None, None));
        assert!(!table.invalid_slot.is_raised());
    }

    #[test]
    fn an_invalid_slot_raises_the_flag() {
        let flag = InvalidSlotFlag::new();
        flag.raise_by_indexing();
        assert!(flag.is_raised());
    }

    #[test]
    fn a_table_for_no_slots_can_be_built() {
        assert!(TableStorage::<u8, 0>::filled(0).table::<TopicSlot>(&InvalidSlotFlag::new()).is_ok());
    }

    #[test]
    #[cfg(feature = "alloc")]
    fn reserved_rows_read_as_blank_until_they_are_written() {
        let mut storage = TableStorage::<u8, 2>::filled(7);
        storage.reserve(6, || 7);
        let mut table = storage.table::<TopicSlot>(InvalidSlotFlag::for_test()).unwrap();
        if crate::platform::IS_HOST {
            assert_eq!((table[Slot::at(5)], table.len(), table.capacity()), (7, 2, 6));
            table[Slot::at(3)] += 1;
            assert_eq!(table.iter().copied().collect::<Vec<_>>(), [7, 7, 7, 8]);
        } else {
            assert_eq!(table.capacity(), 2);
        }
    }
}
