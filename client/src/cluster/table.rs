//! A growing list in borrowed memory.

use crate::error::{Error, Resource};
use core::ops::{Deref, DerefMut};

/// The used part of a slice. Entries are never removed, so their indices are stable.
pub(super) struct Table<'m, T> {
    entries: &'m mut [T],
    len: usize,
}

impl<'m, T> Table<'m, T> {
    pub fn new(entries: &'m mut [T]) -> Self {
        Table { entries, len: 0 }
    }

    pub fn capacity(&self) -> usize {
        self.entries.len()
    }

    /// Takes the next entry into use.
    pub fn grow(&mut self, resource: Resource) -> Result<&mut T, Error> {
        let entry = self.entries.get_mut(self.len).ok_or(resource.needs(self.len + 1))?;
        self.len += 1;
        Ok(entry)
    }
}

impl<T> Deref for Table<'_, T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        self.entries.get(..self.len.min(self.capacity())).unwrap_or_default()
    }
}

impl<T> DerefMut for Table<'_, T> {
    fn deref_mut(&mut self) -> &mut [T] {
        let len = self.len();
        self.entries.get_mut(..len).unwrap_or_default()
    }
}
