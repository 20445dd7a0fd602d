//! Finds the rows of a table by a key. `Memory::on_heap` has an index for that, and other memories are searched.

#[cfg(feature = "alloc")]
mod index;

pub(super) use index::Index;

use crate::platform::HostOnly;
use core::hash::Hash;
use core::marker::PhantomData;

/// Searching this many rows costs less than hashing a key.
const SEARCHED_LEN: usize = 4;

/// Its owner reports each change of a row's key. Any number of rows can have the same key.
pub(super) struct Lookup<'m, K: ?Sized> {
    index: HostOnly<&'m mut Index>,
    key: PhantomData<fn(&K)>,
}

impl<'m, K: Hash + ?Sized> Lookup<'m, K> {
    pub const SEARCH: Self = Lookup { index: HostOnly::NONE, key: PhantomData };

    pub fn new(index: &'m mut Index) -> Self {
        Lookup { index: HostOnly::new(|| index), key: PhantomData }
    }

    /// The number of rows that have a key, if there is an index.
    pub fn len(&self) -> Option<usize> {
        self.index.get().map(|index| index.len())
    }

    /// Gives a row a key, in place of any other.
    pub fn set(&mut self, row: usize, key: &K) {
        if let Some(index) = self.index.get_mut() {
            index.set(row, index.digest(key));
        }
    }

    pub fn remove(&mut self, row: usize) {
        if let Some(index) = self.index.get_mut() {
            index.remove(row);
        }
    }

    /// Of a table's `len` rows, at least those with a key. The caller has to check each.
    pub fn candidates<'a>(&'a self, key: &K, len: usize) -> impl Iterator<Item = usize> + use<'a, K> {
        let index = HostOnly::from_option(|| self.index.get().map(|index| &**index).filter(|_| len > SEARCHED_LEN));
        let (mut next, len) = index.get().map_or((0, len), |index| index.ring(index.digest(key)));
        (0..len).map(move |row| match index.get() {
            Some(index) => index.step(&mut next),
            None => row,
        })
    }

    /// The position of a row that `has_key`.
    pub fn position<T>(&self, key: &K, rows: &[T], has_key: impl Fn(&T) -> bool) -> Option<usize> {
        match self.index.get() {
            Some(_) => self.candidates(key, rows.len()).find(|row| rows.get(*row).is_some_and(&has_key)),
            None => rows.iter().position(has_key),
        }
    }
}

#[cfg(not(feature = "alloc"))]
mod index {
    /// There is none without a heap.
    pub(in crate::cluster) enum Index {}

    impl Index {
        pub fn len(&self) -> usize {
            match *self {}
        }

        pub fn digest<K>(&self, _: K) -> u32 {
            match *self {}
        }

        pub fn set(&mut self, _: usize, _: u32) {}

        pub fn remove(&mut self, _: usize) {}

        pub fn ring(&self, _: u32) -> (usize, usize) {
            match *self {}
        }

        pub fn step(&self, _: &mut usize) -> usize {
            match *self {}
        }
    }
}
