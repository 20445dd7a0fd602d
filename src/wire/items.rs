//! Arrays in values.

use super::{
    Array, ArrayIter, ElementFns, Generator, Read, Search, Transcode, Write, Writer, array_iter::have_same_elements,
    debug_list, generator::DynGenerator,
};
use crate::error::clamp;
use core::panic::{RefUnwindSafe, UnwindSafe};
use core::{fmt, marker::PhantomData};

/// An array in a value: a slice of values, an array from a view, or [generated elements](Items#generated-elements). Each becomes
/// one by `into()`.
///
/// With an array from a view, a proxy can change one field of a message and pass on the rest. Elements of the same
/// version are copied as bytes. Elements of another version are read and written one by one.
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
///
/// # Generated elements
///
/// [`array_from_iter`](crate::array_from_iter), [`array_from_fn`](crate::array_from_fn) and [`Array::encode_with`] generate
/// elements while the message is encoded, so the elements need no storage.
///
/// - **The iterator or closure must only read.** It may run several times, or not at all, so one that stores a batch can store it
///   twice or lose it. Act first, and then encode the results.
/// - In a Produce, ShareFetch or ShareAcknowledge request, it also runs for the check for
///   [repeated partitions](crate::EncodeErrorKind::DuplicatePartition). A single topic entry with ascending partitions adds one run to
///   each pass of the encoder. Other requests add one run for every 128 partitions, or for every 16 on a microcontroller, and at most
///   one more.
/// - It should yield the same elements each time. If it does not, you get either a well-formed message or
///   [`ElementsChanged`](crate::EncodeErrorKind::ElementsChanged).
/// - It must be [`Sync`], so that an asynchronous task can hold the message while it waits.
/// - [`len`](Self::len) counts the elements, but [`iter`](Self::iter) and `Debug` omit them. Unless the array is empty, it is
///   equal only to itself.
/// - Records inside the elements are copied into the buffer, even by [`encode_pieces`](crate::Encode::encode_pieces).
pub struct Items<'a, T, V = T>(Elements<'a, T, V>);

enum Elements<'a, T, V> {
    Slice(&'a [T]),
    Untyped(Untyped<'a>, PhantomData<fn() -> V>),
}

/// Elements that are not in a slice of values. Their type is erased, so that all arrays share the code that writes them.
#[derive(Clone, Copy)]
enum Untyped<'a> {
    /// Elements in wire format.
    Decoded { array: Array<'a, ()>, fns: &'static ElementFns },
    /// At least one element.
    Generated { count: u32, source: &'a dyn DynGenerator },
}

impl<'a, T, V> Items<'a, T, V> {
    fn untyped(elements: Untyped<'a>) -> Self {
        Items(Elements::Untyped(elements, PhantomData))
    }

    /// Elements in the wire format of a flexible version.
    pub(crate) fn encoded(bytes: &'a [u8], count: usize, fns: &'static ElementFns) -> Self {
        Self::untyped(Untyped::Decoded { array: Array::new(bytes, clamp(count), 0, true), fns })
    }

    /// The elements of a source, which must push values of the type `T`.
    pub(crate) fn generated(source: &'a impl Generator) -> Self {
        match clamp(source.len()) {
            // An empty array must equal the default, or a tagged struct around it would not be left out.
            0 => Self::default(),
            count => Self::untyped(Untyped::Generated { count, source }),
        }
    }

    pub(crate) fn as_slice(&self) -> Option<&'a [T]> {
        let Elements::Slice(slice) = self.0 else { return None };
        Some(slice)
    }

    /// The elements, if they come from a view.
    pub(crate) fn as_array(&self) -> Option<Array<'a, V>> {
        let Elements::Untyped(Untyped::Decoded { array, .. }, _) = self.0 else { return None };
        Some(array.cast())
    }

    fn source(&self) -> Option<&'a dyn DynGenerator> {
        match self.0 {
            Elements::Untyped(Untyped::Generated { source, .. }, _) => Some(source),
            _ => None,
        }
    }

    /// Whether the elements are those of a view's array, or replace them one by one.
    #[inline]
    pub(crate) fn is_from_view(&self) -> bool {
        self.as_array().is_some() || self.source().is_some_and(DynGenerator::is_from_view)
    }

    /// The number of elements.
    #[must_use]
    pub const fn len(&self) -> usize {
        match &self.0 {
            Elements::Slice(slice) => slice.len(),
            Elements::Untyped(elements, _) => elements.len(),
        }
    }

    /// Whether there are no elements.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<'a, T: Copy + From<V>, V: Read<'a>> Items<'a, T, V> {
    /// Iterates the elements as values. [Generated elements](Items#generated-elements) are omitted.
    pub fn iter(&self) -> impl Iterator<Item = T> + Clone + use<'a, T, V> {
        let (slice, array) = match self.0 {
            Elements::Slice(slice) => (slice, Array::default()),
            Elements::Untyped(Untyped::Decoded { array, .. }, _) => (&[][..], array.cast::<V>()),
            Elements::Untyped(Untyped::Generated { .. }, _) => (&[][..], Array::default()),
        };
        ItemsIter { slice, array: array.iter() }
    }
}

impl<T: Write, V> Items<'_, T, V> {
    /// Whether `search` finds any element, including generated ones.
    #[inline]
    pub(crate) fn contains(&self, search: Search<'_>) -> bool {
        match &self.0 {
            Elements::Slice(slice) => slice.iter().any(|value| value.is_found_by(search)),
            Elements::Untyped(Untyped::Decoded { array, fns }, _) => (fns.contains)(array, search),
            Elements::Untyped(Untyped::Generated { source, .. }, _) => source.contains(search),
        }
    }
}

/// The elements of a slice, or those of an array as values.
///
/// The adapters of `core` would add some twenty functions for each struct of each message to an unoptimized build.
struct ItemsIter<'a, T, V> {
    slice: &'a [T],
    array: ArrayIter<'a, V>,
}

impl<T, V> Clone for ItemsIter<'_, T, V> {
    fn clone(&self) -> Self {
        ItemsIter { slice: self.slice, array: self.array.clone() }
    }
}

impl<'a, T: Copy + From<V>, V: Read<'a>> Iterator for ItemsIter<'a, T, V> {
    type Item = T;

    #[inline]
    fn next(&mut self) -> Option<T> {
        if let [first, rest @ ..] = self.slice {
            self.slice = rest;
            return Some(*first);
        }
        self.array.next().map(T::from)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        if self.slice.is_empty() { self.array.size_hint() } else { self.slice.iter().size_hint() }
    }
}

// A derive would require `T: Copy`.
impl<T, V> Copy for Items<'_, T, V> {}

impl<T, V> Clone for Items<'_, T, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T, V> Copy for Elements<'_, T, V> {}

impl<T, V> Clone for Elements<'_, T, V> {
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
        Self::untyped(Untyped::Decoded { array: array.cast(), fns: &const { ElementFns::of::<V>() } })
    }
}

impl<'a, T: Copy + From<V> + PartialEq, V: Read<'a>> PartialEq for Items<'a, T, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len()
            && match (self.source(), other.source()) {
                (None, None) => have_same_elements(self.iter(), other.iter()),
                (Some(one), Some(other)) => core::ptr::addr_eq(one, other),
                _ => false,
            }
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

impl<T: Write, V> Write for Items<'_, T, V> {
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn write(&self, w: &mut Writer<'_>) {
        match &self.0 {
            Elements::Slice(slice) => {
                w.long_length(Some(slice.len()));
                T::write_all(slice, w);
            }
            Elements::Untyped(elements, _) if T::HAS_RECORDS => {
                w.out_of_line_with_records(|w| elements.write::<true>(w))
            }
            Elements::Untyped(elements, _) => w.out_of_line(|w| elements.write::<false>(w)),
        }
    }

    /// An array of the same version stays where it is as a whole.
    #[inline]
    fn records(&self, version: i16, flexible: bool) -> impl Iterator<Item = &[u8]> + Clone {
        let (slice, mut whole) = match &self.0 {
            Elements::Slice(slice) => (*slice, None),
            Elements::Untyped(Untyped::Decoded { array, .. }, _)
                if T::HAS_RECORDS && array.is_of(version, flexible) =>
            {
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

// Values must stay unwind safe despite the trait object. The library keeps no state in a source that a panic could break.
impl RefUnwindSafe for Untyped<'_> {}
impl UnwindSafe for Untyped<'_> {}

impl Untyped<'_> {
    #[inline]
    const fn len(&self) -> usize {
        match self {
            Untyped::Decoded { array, .. } => array.len(),
            Untyped::Generated { count, .. } => *count as usize,
        }
    }

    /// Writes the count and the elements.
    #[inline(never)]
    fn write<const HAS_RECORDS: bool>(&self, w: &mut Writer<'_>) {
        w.long_length(Some(self.len()));
        match self {
            Untyped::Decoded { array, .. } if array.is_of(w.version, w.flexible) => {
                if HAS_RECORDS {
                    w.records(array.as_bytes())
                } else {
                    w.raw(array.as_bytes())
                }
            }
            _ if HAS_RECORDS => w.with_records(|w| self.write_each(w)),
            _ => self.write_each(w),
        }
    }

    fn write_each(&self, w: &mut Writer<'_>) {
        match self {
            Untyped::Decoded { array, fns } => (fns.transcode)(array.reader(), array.count(), w),
            Untyped::Generated { source, .. } => source.write(w),
        }
    }
}
