//! Arrays in views.

use super::Fixed;
use core::marker::PhantomData;
use zerocopy::FromBytes;

/// An array in a view. Decoding has checked it, so iterating it cannot fail.
///
/// Its elements are views, strings or numbers. Each is read when the iterator gets to it.
///
/// ```
/// use kafka_view::{Decode, messages::share_fetch::ShareFetchRequestView};
///
/// let bytes = b"\x02g\x02m\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x02AAAAAAAAAAAAAAAA\x03\0\0\0\x07\0\0\0\x09\0\0";
/// let request = ShareFetchRequestView::decode(bytes, 0)?;
/// for topic in request.forgotten_topics_data {
///     assert_eq!(topic.partitions.len(), 2);
///     assert!(topic.partitions.iter().eq([7, 9]));
///     assert_eq!(topic.partitions.get(1), Some(9)); // numbers can be picked
/// }
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
pub struct Array<'a, T> {
    bytes: &'a [u8],
    count: u32,
    version: i16,
    flexible: bool,
    of: PhantomData<fn() -> T>,
}

impl<'a, T> Array<'a, T> {
    pub(super) fn new(bytes: &'a [u8], count: u32, version: i16, flexible: bool) -> Self {
        Array { bytes, count, version, flexible, of: PhantomData }
    }

    /// An array of which only the count was read.
    #[inline]
    pub(crate) fn pending(count: u32) -> Self {
        Array::new(&[], count, 0, false)
    }

    /// The number of elements.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.count as usize
    }

    /// Whether there are no elements.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) const fn count(&self) -> u32 {
        self.count
    }

    /// The version of the message that the array was read from. 0 if that version lacks the array.
    pub(crate) const fn version(&self) -> i16 {
        self.version
    }

    pub(super) const fn is_flexible(&self) -> bool {
        self.flexible
    }

    /// Reads the elements as another struct, which must have the same layout in this version.
    pub(crate) fn cast<U>(self) -> Array<'a, U> {
        Array::new(self.bytes, self.count, self.version, self.flexible)
    }

    /// The bytes of the elements, without the count before them.
    #[must_use]
    pub const fn as_bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Whether the array has its elements. In a [`Part`](crate::Part) it has only their number.
    pub(super) const fn is_read(&self) -> bool {
        self.count == 0 || !self.bytes.is_empty()
    }

    /// Whether the elements have the same bytes in this version.
    pub(super) const fn is_of(&self, version: i16, flexible: bool) -> bool {
        self.version == version && self.flexible == flexible
    }
}

impl<T: Fixed> Array<'_, T> {
    /// Returns the element at `index` in constant time. Only arrays of numbers and IDs have this method, because their elements have a
    /// fixed size.
    #[must_use]
    pub fn get(&self, index: usize) -> Option<T> {
        let elements = <[T::Wire]>::ref_from_bytes(self.bytes).ok()?;
        elements.get(index).copied().map(T::from_wire)
    }
}

// A derive would require `T: Copy`.
impl<T> Copy for Array<'_, T> {}

impl<T> Clone for Array<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Default for Array<'_, T> {
    #[inline]
    fn default() -> Self {
        Array::new(&[], 0, 0, false)
    }
}

#[cfg(feature = "defmt")]
impl<T> defmt::Format for Array<'_, T> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=u32} elements", self.count);
    }
}
