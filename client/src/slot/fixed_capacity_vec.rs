//! Room on the heap that is reserved when a `Memory` is made. It does not become resident until it is used.

use core::ops::{Deref, DerefMut};

/// A vector on the heap whose capacity is allocated once, and never grows.
#[cfg(feature = "alloc")]
pub(crate) struct FixedCapacityVec<T>(alloc::vec::Vec<T>);

#[cfg(feature = "alloc")]
impl<T> FixedCapacityVec<T> {
    pub fn new(capacity: usize) -> Self {
        FixedCapacityVec(alloc::vec::Vec::with_capacity(capacity))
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

    pub(super) fn retain_mut(&mut self, keep: impl FnMut(&mut T) -> bool) {
        self.0.retain_mut(keep);
    }
}

#[cfg(feature = "alloc")]
impl FixedCapacityVec<u8> {
    /// Allocates `len` zero bytes, which do not become resident until they are written. Returns `None` if the allocation fails.
    pub fn zeroed(len: usize) -> Option<Self> {
        <u8 as zerocopy::FromZeros>::new_vec_zeroed(len).ok().map(FixedCapacityVec)
    }
}

/// The stand-in for builds without a heap. Its capacity is always 0.
#[cfg(not(feature = "alloc"))]
pub(crate) struct FixedCapacityVec<T>([T; 0]);

#[cfg(not(feature = "alloc"))]
impl<T> FixedCapacityVec<T> {
    pub fn capacity(&self) -> usize {
        0
    }

    pub fn push(&mut self, row: T) -> Result<(), T> {
        Err(row)
    }

    pub(super) fn retain_mut(&mut self, _: impl FnMut(&mut T) -> bool) {}
}

#[cfg(not(feature = "alloc"))]
impl FixedCapacityVec<u8> {
    pub fn zeroed(_: usize) -> Option<Self> {
        None
    }
}

impl<T> Deref for FixedCapacityVec<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T> DerefMut for FixedCapacityVec<T> {
    fn deref_mut(&mut self) -> &mut [T] {
        &mut self.0
    }
}
