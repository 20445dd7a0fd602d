//! A bounded vector in a `Memory`.

use super::FixedCapacityVec;
use crate::platform::HostOnly;
use core::ops::{Deref, DerefMut};
use heapless::VecView;

/// The storage for a [`List`]. It holds `N` rows, or more after [`reserve`](Self::reserve).
pub(crate) struct ListStorage<T, const N: usize> {
    fixed: heapless::Vec<T, N>,
    heap: HostOnly<FixedCapacityVec<T>>,
}

impl<T, const N: usize> ListStorage<T, N> {
    pub const fn new() -> Self {
        ListStorage { fixed: heapless::Vec::new(), heap: HostOnly::NONE }
    }

    /// On a host, replaces the fixed rows with room on the heap for `capacity` rows.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, capacity: usize) {
        self.heap = HostOnly::new(|| FixedCapacityVec::new(capacity));
    }

    pub fn list(&mut self) -> List<'_, T> {
        List { fixed: &mut self.fixed, heap: self.heap.as_mut() }
    }

    /// The rows that have been pushed, borrowed for as long as the storage.
    pub fn as_mut_slice(&mut self) -> &mut [T] {
        self.heap.get_mut().map_or(&mut self.fixed, |heap| heap)
    }
}

/// A vector that never allocates.
pub(crate) struct List<'m, T> {
    fixed: &'m mut VecView<T>,
    /// The rows on the heap. If this is present, it holds all rows, and `fixed` is unused.
    heap: HostOnly<&'m mut FixedCapacityVec<T>>,
}

impl<T> List<'_, T> {
    pub fn is_on_heap(&self) -> bool {
        self.heap.get().is_some()
    }

    pub fn capacity(&self) -> usize {
        self.heap.get().map_or(self.fixed.capacity(), |heap| heap.capacity())
    }

    pub fn push(&mut self, row: T) -> Result<(), T> {
        match self.heap.get_mut() {
            Some(heap) => heap.push(row),
            None => self.fixed.push(row),
        }
    }

    /// Pushes new rows until the list is full.
    #[cfg(feature = "alloc")]
    pub fn fill_to_capacity(&mut self, new_row: impl Fn() -> T) {
        for _ in self.len()..self.capacity() {
            let _ = self.push(new_row());
        }
    }

    pub fn retain_mut(&mut self, keep: impl FnMut(&mut T) -> bool) {
        match self.heap.get_mut() {
            Some(heap) => heap.retain_mut(keep),
            None => self.fixed.retain_mut(keep),
        }
    }

    pub fn clear(&mut self) {
        match self.heap.get_mut() {
            Some(heap) => heap.retain_mut(|_| false),
            None => self.fixed.clear(),
        }
    }
}

impl<T> Deref for List<'_, T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        self.heap.get().map_or(self.fixed, |heap| heap)
    }
}

impl<T> DerefMut for List<'_, T> {
    fn deref_mut(&mut self) -> &mut [T] {
        self.heap.get_mut().map_or(self.fixed, |heap| heap)
    }
}
