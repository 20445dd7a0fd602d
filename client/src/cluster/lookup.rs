//! Finds the rows of a table by a key.
//!
//! After [`RowLookupStorage::reserve`], a hash index narrows the search down to the rows with that key. Without an index,
//! every row is checked.

#[cfg(feature = "alloc")]
mod hash_index;

use crate::platform::HostOnly;
use core::hash::Hash;
use core::marker::PhantomData;
use hash_index::HashIndex;

/// A table with at most this many rows is scanned, because that costs less than hashing the key.
const MAX_SCANNED_ROWS: usize = 4;

/// The storage for a [`RowLookup`]. It is empty until [`reserve`](Self::reserve) allocates a hash index.
pub(super) struct RowLookupStorage {
    index: HostOnly<HashIndex>,
}

impl RowLookupStorage {
    pub const fn new() -> Self {
        RowLookupStorage { index: HostOnly::NONE }
    }

    /// On a host, reserves an index on the heap for a table of `rows` rows, which have at most `keys` different keys.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, rows: usize, keys: usize) {
        self.index = HostOnly::new(|| HashIndex::new(rows, keys));
    }

    pub fn lookup<K: ?Sized>(&mut self) -> RowLookup<'_, K> {
        RowLookup { index: self.index.as_mut(), key: PhantomData }
    }
}

/// Finds rows by a key of type `K`, which any number of rows can share. The table has to report each change of a row's key.
pub(super) struct RowLookup<'m, K: ?Sized> {
    index: HostOnly<&'m mut HashIndex>,
    key: PhantomData<fn(&K)>,
}

impl<'m, K: Hash + ?Sized> RowLookup<'m, K> {
    /// Sets or replaces the key of a row.
    pub fn set_key(&mut self, row: usize, key: &K) {
        if let Some(index) = self.index.get_mut() {
            index.set(row, index.hash(key));
        }
    }

    /// Sets the keys of consecutive rows, starting at row 0.
    pub fn set_all_keys(&mut self, keys: impl Iterator<Item = K>)
    where
        K: Sized,
    {
        if let Some(index) = self.index.get_mut() {
            for (row, key) in keys.enumerate() {
                index.set(row, index.hash(&key));
            }
        }
    }

    /// Removes the key of a row.
    pub fn remove_key(&mut self, row: usize) {
        if let Some(index) = self.index.get_mut() {
            index.remove(row);
        }
    }

    /// The rows that may have `key`, in a table of `table_len` rows. The caller has to check each row.
    pub fn candidate_rows<'a>(&'a self, key: &K, table_len: usize) -> impl Iterator<Item = usize> + use<'a, 'm, K> {
        let (mut next_row, count) = match self.index_if_worthwhile(table_len) {
            Some(index) => index.first_row_and_count(index.hash(key)),
            None => (0, table_len),
        };
        (0..count).map(move |position| {
            let Some(index) = self.index_if_worthwhile(table_len) else { return position };
            let row = next_row;
            next_row = index.row_after(row);
            row
        })
    }

    /// The position of a row for which `has_key` returns `true`.
    pub fn find_row<T>(&self, key: &K, rows: &[T], has_key: impl Fn(&T) -> bool) -> Option<usize> {
        match self.index_if_worthwhile(rows.len()) {
            Some(_) => self.candidate_rows(key, rows.len()).find(|row| rows.get(*row).is_some_and(&has_key)),
            None => rows.iter().position(has_key),
        }
    }

    /// The index, if there is one and the table is too long to scan.
    fn index_if_worthwhile(&self, table_len: usize) -> Option<&HashIndex> {
        self.index.get().map(|index| &**index).filter(|_| table_len > MAX_SCANNED_ROWS)
    }
}

#[cfg(not(feature = "alloc"))]
mod hash_index {
    /// An index cannot exist without a heap.
    pub(super) enum HashIndex {}

    impl HashIndex {
        pub fn hash<K>(&self, _: K) -> u32 {
            match *self {}
        }

        pub fn set(&mut self, _: usize, _: u32) {}

        pub fn remove(&mut self, _: usize) {}

        pub fn first_row_and_count(&self, _: u32) -> (usize, usize) {
            match *self {}
        }

        pub fn row_after(&self, _: usize) -> usize {
            match *self {}
        }
    }
}
