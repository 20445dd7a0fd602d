//! What lets the tables of `Memory::on_heap` exceed its const parameters, on a host.
//!
//! Their room is reserved when the memory is made, and not touched until it is used. So it is not resident before.

use crate::config::IS_HOST;
use core::ops::{Deref, DerefMut};
use heapless::VecView;

const HAS_HEAP: bool = IS_HOST && cfg!(feature = "alloc");

/// An `Option` that can only be `Some` on a host with the feature `alloc`. Elsewhere it takes neither room nor code.
#[derive(Clone, Copy)]
pub(crate) struct OnHeap<T>([Option<T>; HAS_HEAP as usize]);

impl<T> OnHeap<T> {
    pub const NONE: Self = OnHeap([const { None }; HAS_HEAP as usize]);

    /// Calls `make` where there can be a value.
    pub fn new(make: impl FnOnce() -> Option<T>) -> Self {
        let mut new = Self::NONE;
        if let Some(place) = new.0.first_mut() {
            *place = make();
        }
        new
    }

    pub fn get(&self) -> Option<&T> {
        self.0.first()?.as_ref()
    }

    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.0.first_mut()?.as_mut()
    }

    pub fn lend(&mut self) -> OnHeap<&mut T> {
        OnHeap::new(|| self.get_mut())
    }
}

/// A vector that never allocates again.
#[cfg(feature = "alloc")]
pub(crate) struct Reserved<T>(alloc::vec::Vec<T>);

#[cfg(feature = "alloc")]
impl<T> Reserved<T> {
    pub fn new(capacity: usize) -> Self {
        Reserved(alloc::vec::Vec::with_capacity(capacity))
    }

    pub fn capacity(&self) -> usize {
        self.0.capacity()
    }

    pub fn push(&mut self, row: T) -> Result<(), T> {
        if self.len() == self.capacity() {
            return Err(row);
        }
        self.0.push(row);
        Ok(())
    }

    fn retain_mut(&mut self, keep: impl FnMut(&mut T) -> bool) {
        self.0.retain_mut(keep);
    }
}

#[cfg(feature = "alloc")]
impl Reserved<u8> {
    /// Bytes that are not resident until they are written, unless the allocator has no room for them.
    pub fn zeroed(len: usize) -> Option<Self> {
        <u8 as zerocopy::FromZeros>::new_vec_zeroed(len).ok().map(Reserved)
    }
}

#[cfg(not(feature = "alloc"))]
pub(crate) struct Reserved<T>([T; 0]);

#[cfg(not(feature = "alloc"))]
impl<T> Reserved<T> {
    pub fn capacity(&self) -> usize {
        0
    }

    pub fn push(&mut self, row: T) -> Result<(), T> {
        Err(row)
    }

    fn retain_mut(&mut self, _: impl FnMut(&mut T) -> bool) {}
}

#[cfg(not(feature = "alloc"))]
impl Reserved<u8> {
    pub fn zeroed(_: usize) -> Option<Self> {
        None
    }
}

impl<T> Deref for Reserved<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T> DerefMut for Reserved<T> {
    fn deref_mut(&mut self) -> &mut [T] {
        &mut self.0
    }
}

/// The rows of a [`Table`](super::Table) after those that its const parameter counts.
pub(super) struct MoreRows<T> {
    /// They reach up to the last one that has been written.
    pub rows: Reserved<T>,
    /// What the others read as.
    blank: T,
    new_blank: fn() -> T,
}

impl<T> MoreRows<T> {
    #[cfg(feature = "alloc")]
    pub fn new(capacity: usize, new_blank: fn() -> T) -> Self {
        MoreRows { rows: Reserved::new(capacity), blank: new_blank(), new_blank }
    }

    pub fn row(&self, index: usize) -> &T {
        self.rows.get(index).unwrap_or(&self.blank)
    }

    pub fn row_mut(&mut self, index: usize) -> Option<&mut T> {
        if index >= self.rows.len() {
            self.extend_to(index);
        }
        self.rows.get_mut(index)
    }

    #[cold]
    fn extend_to(&mut self, index: usize) {
        while self.rows.len() <= index && self.rows.push((self.new_blank)()).is_ok() {}
    }
}

/// A vector in a `Memory`: the one that its const parameter sizes, or else a larger one on the heap.
pub(crate) struct List<'m, T> {
    fixed: &'m mut VecView<T>,
    heap: OnHeap<&'m mut Reserved<T>>,
}

impl<'m, T> List<'m, T> {
    pub fn new(fixed: &'m mut VecView<T>) -> Self {
        List { fixed, heap: OnHeap::NONE }
    }

    pub fn move_to(&mut self, heap: &'m mut Reserved<T>) {
        debug_assert!(self.is_empty(), "the rows would be lost");
        self.heap = OnHeap::new(|| Some(heap));
    }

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
