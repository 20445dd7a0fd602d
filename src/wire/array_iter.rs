//! Reads the elements of an array in a view.

use super::{Array, Read, Reader, debug_bounded};
use core::{fmt, iter::FusedIterator, marker::PhantomData};

/// Iterates an [`Array`].
#[derive(Debug)]
pub struct ArrayIter<'a, T> {
    r: Reader<'a>,
    left: u32,
    of: PhantomData<fn() -> T>,
}

impl<T> Clone for ArrayIter<'_, T> {
    fn clone(&self) -> Self {
        ArrayIter { r: self.r, left: self.left, of: PhantomData }
    }
}

impl<'a, T: Read<'a>> ArrayIter<'a, T> {
    /// Same as `next`, for iterators that are built on this one. Inlining every `next` would repeat an element's code in each loop.
    #[inline(always)]
    pub(crate) fn next_inlined(&mut self) -> Option<T> {
        self.left = self.left.checked_sub(1)?;
        Some(T::read(&mut self.r))
    }
}

impl<'a, T: Read<'a>> Iterator for ArrayIter<'a, T> {
    type Item = T;

    #[inline]
    fn next(&mut self) -> Option<T> {
        self.next_inlined()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left as usize, Some(self.left as usize))
    }
}

impl<'a, T: Read<'a>> ExactSizeIterator for ArrayIter<'a, T> {}
impl<'a, T: Read<'a>> FusedIterator for ArrayIter<'a, T> {}

impl<'a, T> Array<'a, T> {
    /// A reader of the elements.
    #[inline]
    pub(super) fn reader(&self) -> Reader<'a> {
        Reader::new(self.as_bytes(), self.version(), self.is_flexible())
    }
}

impl<'a, T: Read<'a>> Array<'a, T> {
    /// Iterates the elements.
    #[must_use]
    #[inline]
    pub fn iter(&self) -> ArrayIter<'a, T> {
        let left = if self.is_read() { self.count() } else { 0 };
        ArrayIter { r: self.reader(), left, of: PhantomData }
    }

    /// Iterates over the positions of the elements in [`as_bytes`](Self::as_bytes).
    pub(crate) fn positions(&self) -> impl Iterator<Item = usize> + use<'a, T> {
        let mut elements = self.iter();
        core::iter::from_fn(move || {
            let position = elements.r.position();
            elements.next().map(|_| position)
        })
    }
}

/// Compares the elements. They may come from different versions of a message.
impl<'a, T: Read<'a> + PartialEq> PartialEq for Array<'a, T> {
    fn eq(&self, other: &Self) -> bool {
        self.count() == other.count() && have_same_elements(self.iter(), other.iter())
    }
}

/// Same as [`Iterator::eq`], which takes several times as long to compile.
pub(super) fn have_same_elements<I: Iterator<Item: PartialEq>>(mut one: I, mut other: I) -> bool {
    loop {
        match (&one.next(), &other.next()) {
            (Some(a), Some(b)) if *a == *b => {}
            (None, None) => return true,
            _ => return false,
        }
    }
}

impl<'a, T: Read<'a>> IntoIterator for Array<'a, T> {
    type Item = T;
    type IntoIter = ArrayIter<'a, T>;

    #[inline]
    fn into_iter(self) -> ArrayIter<'a, T> {
        self.iter()
    }
}

impl<'a, T: Read<'a>> IntoIterator for &Array<'a, T> {
    type Item = T;
    type IntoIter = ArrayIter<'a, T>;

    #[inline]
    fn into_iter(self) -> ArrayIter<'a, T> {
        self.iter()
    }
}

impl<'a, T: Read<'a> + fmt::Debug> fmt::Debug for Array<'a, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_list(f, self.len(), self.iter())
    }
}

pub(crate) fn debug_list<T: fmt::Debug>(
    f: &mut fmt::Formatter<'_>,
    len: usize,
    items: impl Iterator<Item = T> + Clone,
) -> fmt::Result {
    debug_entries(f, len, &|list| {
        for item in items.clone() {
            list.entry(&item);
        }
    })
}

/// The part of [`debug_list`] that all types of elements share.
fn debug_entries(f: &mut fmt::Formatter<'_>, len: usize, add: &dyn Fn(&mut fmt::DebugList<'_, '_>)) -> fmt::Result {
    debug_bounded(f, &|f| {
        write!(f, "{len} of ")?;
        let mut list = f.debug_list();
        add(&mut list);
        list.finish()
    })
}
