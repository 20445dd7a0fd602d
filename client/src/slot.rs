//! Typed positions in the client's tables, and the tables that they index.

mod heap;

pub(crate) use heap::{List, OnHeap, Reserved};

use crate::error::{Error, Resource};
#[cfg(feature = "alloc")]
use crate::limits;
use core::fmt;
use core::marker::PhantomData;
use core::num::NonZeroUsize;
use core::ops::{Index, IndexMut};
use heap::MoreRows;

/// A position in the tables of one kind of thing.
pub(crate) trait Slot: Copy + 'static {
    fn at(index: usize) -> Self;

    fn index(self) -> usize;
}

macro_rules! slots {
    ($($(#[$doc:meta])* $name:ident;)+) => { $(
        $(#[$doc])*
        // It counts from 1, so that an `Option` of it is one word.
        #[derive(Clone, Copy, PartialEq, Eq, Hash)]
        pub(crate) struct $name(NonZeroUsize);

        impl $name {
            #[allow(dead_code, reason = "not every kind of slot needs it")]
            pub const FIRST: Self = $name(NonZeroUsize::MIN);
        }

        impl Slot for $name {
            fn at(index: usize) -> Self {
                $name(NonZeroUsize::MIN.saturating_add(index))
            }

            fn index(self) -> usize {
                self.0.get() - 1
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.index().fmt(f)
            }
        }

        #[cfg(feature = "defmt")]
        impl defmt::Format for $name {
            fn format(&self, f: defmt::Formatter<'_>) {
                self.index().format(f);
            }
        }
    )+ };
}

slots! {
    /// A socket, whichever broker it is connected to.
    SocketSlot;
    /// A topic that the client uses.
    TopicSlot;
    /// A partition of any of those topics. It is not the partition's index in its topic.
    PartitionSlot;
    /// A block of the producer's pool.
    BlockSlot;
}

/// The first `len` slots. The iterator borrows nothing, so a loop can change the table.
pub(crate) fn slots<S: Slot>(len: usize) -> impl Iterator<Item = S> {
    (0..len).map(S::at)
}

/// All `len` slots, starting at the index `first` and wrapping around.
pub(crate) fn slots_from<S: Slot>(first: usize, len: usize) -> impl Iterator<Item = S> {
    (first..first + len).map(move |index| S::at(if index < len { index } else { index - len }))
}

/// One row for each slot.
///
/// A slot beyond the end is a bug, and fails a debug assertion. A release build must not panic, and so uses the first row.
/// Check a slot that has passed through the application with [`checked`](Self::checked).
///
/// After [`Rows::reserve`], it can be indexed up to its [`capacity`](Self::capacity). A row beyond its [`len`](Self::len) reads
/// as blank, and writing to it extends the table. Loops and searches leave those rows out.
pub(crate) struct Table<'m, S, T> {
    first: &'m mut T,
    rest: &'m mut [T],
    more: OnHeap<&'m mut MoreRows<T>>,
    slot: PhantomData<S>,
}

impl<'m, S: Slot, T> Table<'m, S, T> {
    /// # Errors
    ///
    /// There is no row.
    pub fn new(rows: &'m mut [T]) -> Result<Self, Error> {
        let (first, rest) = rows.split_first_mut().ok_or(Resource::Memory.needs(1))?;
        Ok(Table { first, rest, more: OnHeap::NONE, slot: PhantomData })
    }

    pub fn len(&self) -> usize {
        self.rest.len() + 1 + self.more.get().map_or(0, |more| more.rows.len())
    }

    pub fn capacity(&self) -> usize {
        self.rest.len() + 1 + self.more.get().map_or(0, |more| more.rows.capacity())
    }

    pub fn slots(&self) -> impl Iterator<Item = S> + use<S, T> {
        slots(self.len())
    }

    /// The slot with this index, if the table has it.
    pub fn slot(&self, index: usize) -> Option<S> {
        (index < self.len()).then(|| S::at(index))
    }

    pub fn checked(&self, slot: S) -> Option<&T> {
        (slot.index() < self.len()).then(|| &self[slot])
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots().map(|slot| &self[slot])
    }

    pub fn for_each(&mut self, mut change: impl FnMut(&mut T)) {
        self.slots().for_each(|slot| change(&mut self[slot]));
    }

    /// The slot of the first row that matches.
    pub fn find(&self, mut matches: impl FnMut(&T) -> bool) -> Option<S> {
        self.slots().find(|slot| matches(&self[*slot]))
    }
}

impl<S: Slot, T> Index<S> for Table<'_, S, T> {
    type Output = T;

    #[cfg_attr(target_os = "none", inline(never))]
    fn index(&self, slot: S) -> &T {
        debug_assert!(slot.index() < self.capacity(), "slot {} is beyond its table", slot.index());
        if let (Some(beyond), Some(more)) = (slot.index().checked_sub(self.rest.len() + 1), self.more.get()) {
            return more.row(beyond);
        }
        self.rest.get(slot.index().wrapping_sub(1)).unwrap_or(self.first)
    }
}

impl<S: Slot, T> IndexMut<S> for Table<'_, S, T> {
    #[cfg_attr(target_os = "none", inline(never))]
    fn index_mut(&mut self, slot: S) -> &mut T {
        debug_assert!(slot.index() < self.capacity(), "slot {} is beyond its table", slot.index());
        if let (Some(beyond), Some(more)) = (slot.index().checked_sub(self.rest.len() + 1), self.more.get_mut()) {
            return more.row_mut(beyond).unwrap_or(self.first);
        }
        self.rest.get_mut(slot.index().wrapping_sub(1)).unwrap_or(self.first)
    }
}

/// The rows of a [`Table`] in a `Memory` whose size parameter `N` may be 0.
pub(crate) struct Rows<T, const N: usize> {
    fixed: Fixed<T, N>,
    more: OnHeap<MoreRows<T>>,
}

enum Fixed<T, const N: usize> {
    Array([T; N]),
    /// A table needs a row, even if no slot leads to it.
    Spare(T),
}

impl<T: Copy, const N: usize> Rows<T, N> {
    pub const fn filled(row: T) -> Self {
        Rows { fixed: if N > 0 { Fixed::Array([row; N]) } else { Fixed::Spare(row) }, more: OnHeap::NONE }
    }
}

impl<T, const N: usize> Rows<T, N> {
    pub fn from_fn(row: impl Fn() -> T) -> Self {
        let fixed = if N > 0 { Fixed::Array(core::array::from_fn(|_| row())) } else { Fixed::Spare(row()) };
        Rows { fixed, more: OnHeap::NONE }
    }

    /// On a host, reserves room on the heap for `capacity` rows in all.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, capacity: usize, blank: fn() -> T) {
        self.more = OnHeap::new(|| Some(MoreRows::new(capacity.saturating_sub(N.max(1)), blank)));
    }

    pub fn table<S: Slot>(&mut self) -> Result<Table<'_, S, T>, Error> {
        let fixed = match &mut self.fixed {
            Fixed::Array(rows) => rows,
            Fixed::Spare(row) => core::slice::from_mut(row),
        };
        Ok(Table { more: self.more.lend(), ..Table::new(fixed)? })
    }
}

/// Like [`Rows`], for a table with a row for each socket. `N` is not 0, which saves a tag.
pub(crate) struct SocketRows<T, const N: usize> {
    fixed: [T; N],
    more: OnHeap<MoreRows<T>>,
}

impl<T, const N: usize> SocketRows<T, N> {
    pub fn new(blank: impl Fn() -> T) -> Self {
        SocketRows { fixed: core::array::from_fn(|_| blank()), more: OnHeap::NONE }
    }

    /// On a host, reserves room on the heap for as many sockets as a client can have.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, blank: fn() -> T) {
        self.more = OnHeap::new(|| Some(MoreRows::new(limits::SOCKETS.saturating_sub(N), blank)));
    }

    pub fn table(&mut self) -> Result<Table<'_, SocketSlot, T>, Error> {
        Ok(Table { more: self.more.lend(), ..Table::new(&mut self.fixed)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    #[test]
    fn each_slot_has_its_own_row() {
        let mut rows = [10, 11, 12];
        let mut table = Table::<TopicSlot, _>::new(&mut rows).unwrap();
        table.slots().for_each(|slot| table[slot] += 10 * slot.index());
        assert_eq!(table.iter().copied().collect::<Vec<_>>(), [10, 21, 32]);
        assert_eq!((table.slot(3), table.checked(TopicSlot::at(3))), (None, None));
    }

    #[test]
    #[cfg(debug_assertions)]
    #[should_panic = "beyond its table"]
    fn a_foreign_slot_is_loud() {
        Table::new(&mut [0]).unwrap()[TopicSlot::at(1)] = 1;
    }

    #[test]
    fn a_table_for_no_slots_can_be_built() {
        assert!(Rows::<u8, 0>::filled(0).table::<TopicSlot>().is_ok());
    }

    #[test]
    #[cfg(feature = "alloc")]
    fn reserved_rows_read_as_blank_until_they_are_written() {
        let mut rows = Rows::<u8, 2>::filled(7);
        rows.reserve(6, || 7);
        let mut table = rows.table::<TopicSlot>().unwrap();
        if crate::config::IS_HOST {
            assert_eq!((table[Slot::at(5)], table.len(), table.capacity()), (7, 2, 6));
            table[Slot::at(3)] += 1;
            assert_eq!(table.iter().copied().collect::<Vec<_>>(), [7, 7, 7, 8]);
        } else {
            assert_eq!(table.capacity(), 2);
        }
    }

    #[test]
    fn a_rotation_visits_each_slot_once() {
        let rotation = |first| slots_from::<SocketSlot>(first, 3).map(Slot::index).collect::<Vec<_>>();
        assert_eq!([rotation(0), rotation(2), rotation(3)], [[0, 1, 2], [2, 0, 1], [0, 1, 2]]);
    }
}
