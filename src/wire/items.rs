//! Arrays in values.

use super::{Array, Read, Reader, Transcode, Write, Writer, debug_list, element::transcode};
use core::fmt;

/// An array in a value: a slice of values, or an array from a view. Both become one by `into()`.
///
/// With an array from a view, a proxy can change one field of a message and pass on the rest. Elements of the same
/// version are copied as bytes. Elements of another version are read and written one by one. `Array::encode_with`, with the
/// feature `alloc`, changes them on the way. Such elements exist only while they are encoded: [`iter`](Self::iter) does not have
/// them, and they are equal only to themselves.
///
/// ```
/// use kafka_view::{Decode, Encode, messages::share_fetch::{ShareFetchRequest, ShareFetchRequestView}};
///
/// let bytes = b"\x02g\x02m\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x02AAAAAAAAAAAAAAAA\x03\0\0\0\x07\0\0\0\x09\0\0";
/// let view = ShareFetchRequestView::decode(bytes, 0)?;
/// let request = ShareFetchRequest { max_wait_ms: 500, ..view.into() };
/// let mut buf = [0; 64];
/// let n = request.encode(0, &mut buf)?;
/// assert_eq!(buf[8..12], [0, 0, 1, 0xf4]);
/// assert_eq!(buf[12..n], bytes[12..]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Items<'a, T, V = T>(pub(super) Elements<'a, T, V>);

pub(super) enum Elements<'a, T, V> {
    Slice(&'a [T]),
    /// `transcode` is [`transcode`] for these elements. As a pointer, it is only linked into programs that encode what they
    /// decoded.
    Array {
        array: Array<'a, V>,
        transcode: fn(Reader<'_>, u32, &mut Writer<'_>),
    },
    /// Needs the feature `alloc`, because every array in a value has code for it, and devices would pay for that in flash.
    #[cfg(feature = "alloc")]
    Changing {
        count: u32,
        elements: &'a (dyn WriteElements + Sync),
    },
}

impl<'a, T, V> Items<'a, T, V> {
    /// Elements in wire format, for a struct that has the same flexible layout in every version.
    pub(crate) fn encoded(bytes: &'a [u8], count: usize) -> Self {
        let array = Array::new(bytes, crate::error::clamp(count), 0, true);
        Items(Elements::Array { array, transcode: |r, _, w| w.raw(r.rest()) })
    }

    /// The number of elements.
    #[must_use]
    pub const fn len(&self) -> usize {
        match self.0 {
            Elements::Slice(slice) => slice.len(),
            Elements::Array { array, .. } => array.len(),
            #[cfg(feature = "alloc")]
            Elements::Changing { count, .. } => count as usize,
        }
    }

    /// Whether there are no elements.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<'a, T: Copy + From<V>, V: Read<'a>> Items<'a, T, V> {
    /// Iterates the elements as values.
    pub fn iter(&self) -> impl Iterator<Item = T> + Clone + use<'a, T, V> {
        let (slice, array) = match self.0 {
            Elements::Slice(slice) => (slice, Array::default()),
            Elements::Array { array, .. } => (&[][..], array),
            #[cfg(feature = "alloc")]
            Elements::Changing { .. } => (&[][..], Array::default()),
        };
        slice.iter().copied().chain(array.iter().map(T::from))
    }
}

// A derive would require `T: Copy`.
impl<T, V> Copy for Items<'_, T, V> {}

impl<T, V> Clone for Items<'_, T, V> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}

impl<T, V> Copy for Elements<'_, T, V> {}

impl<T, V> Clone for Elements<'_, T, V> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}

impl<T, V> Default for Items<'_, T, V> {
    fn default() -> Self {
        Items(Elements::Slice(&[]))
    }
}

impl<'a, T, V> From<&'a [T]> for Items<'a, T, V> {
    fn from(slice: &'a [T]) -> Self {
        Items(Elements::Slice(slice))
    }
}

impl<'a, T, V, const N: usize> From<&'a [T; N]> for Items<'a, T, V> {
    fn from(slice: &'a [T; N]) -> Self {
        Items(Elements::Slice(slice))
    }
}

#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
impl<'a, T, V> From<&'a alloc::vec::Vec<T>> for Items<'a, T, V> {
    fn from(values: &'a alloc::vec::Vec<T>) -> Self {
        values.as_slice().into()
    }
}

impl<'a, T: From<V>, V: Transcode> From<Array<'a, V>> for Items<'a, T, V> {
    fn from(array: Array<'a, V>) -> Self {
        Items(Elements::Array { array, transcode: transcode::<V> })
    }
}

impl<'a, T: Copy + From<V> + PartialEq, V: Read<'a>> PartialEq for Items<'a, T, V> {
    fn eq(&self, other: &Self) -> bool {
        #[cfg(feature = "alloc")]
        match (self.0, other.0) {
            (Elements::Changing { elements: one, .. }, Elements::Changing { elements: other, .. }) => {
                return core::ptr::addr_eq(one, other);
            }
            (Elements::Changing { .. }, _) | (_, Elements::Changing { .. }) => return false,
            _ => {}
        }
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl<'a, T: Copy + From<V> + fmt::Debug, V: Read<'a>> fmt::Debug for Items<'a, T, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_list(f, self.len(), self.iter())
    }
}

#[cfg(feature = "defmt")]
impl<T, V> defmt::Format for Items<'_, T, V> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=usize} elements", self.len());
    }
}

impl<T: Write, V> Items<'_, T, V> {
    /// Writes elements that are not in a slice of values.
    #[inline(never)]
    fn write_array(&self, w: &mut Writer<'_>) {
        w.long_length(Some(self.len()));
        match &self.0 {
            Elements::Slice(_) => {}
            Elements::Array { array, .. } if array.is_of(w.version, w.flexible) => {
                if T::HAS_RECORDS {
                    w.records(array.as_bytes())
                } else {
                    w.raw(array.as_bytes())
                }
            }
            Elements::Array { array, transcode } => {
                w.with_records(|w| transcode(array.reader(), array.count(), w));
            }
            #[cfg(feature = "alloc")]
            Elements::Changing { elements, .. } => w.with_records(|w| elements.write_elements(w)),
        }
    }
}

impl<T: Write, V> Write for Items<'_, T, V> {
    #[cfg_attr(not(kafka_view_small), inline(always))]
    fn write(&self, w: &mut Writer<'_>) {
        match &self.0 {
            Elements::Slice(slice) => {
                w.long_length(Some(slice.len()));
                T::write_all(slice, w);
            }
            _ => w.out_of_line(|w| self.write_array(w)),
        }
    }

    /// An array of the same version stays where it is as a whole.
    #[inline]
    fn records(&self, version: i16, flexible: bool) -> impl Iterator<Item = &[u8]> + Clone {
        let (slice, mut whole) = match &self.0 {
            Elements::Slice(slice) => (*slice, None),
            Elements::Array { array, .. } if T::HAS_RECORDS && array.is_of(version, flexible) => {
                (&[][..], Some(array.as_bytes()))
            }
            _ => (&[][..], None),
        };
        // `flat_map` can also run backwards, which doubles its code and its state with each level of arrays.
        let (mut values, mut current) = (slice.iter(), None);
        core::iter::from_fn(move || {
            loop {
                if let Some(records) = whole.take().or_else(|| current.as_mut().and_then(Iterator::next)) {
                    return Some(records);
                }
                current = Some(values.next()?.records(version, flexible));
            }
        })
    }
}

/// Elements that exist only while they are written.
#[cfg(feature = "alloc")]
pub(super) trait WriteElements {
    fn write_elements(&self, w: &mut Writer<'_>);
}
