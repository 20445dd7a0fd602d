//! Arrays in views and in values.

#[cfg(feature = "alloc")]
use super::Write;
use super::{Fixed, Read, Reader, Transcode, Writer, debug_bounded, writer::transcode};
use core::{fmt, iter::FusedIterator, marker::PhantomData};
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

/// What an array in a view can have as elements: views, strings and numbers. Generic functions need it as a bound.
///
/// ```
/// use kafka_view::{Array, Decode, Element, messages::metadata::MetadataResponseView};
///
/// /// Changes each element, and keeps the results until they are encoded.
/// fn changed<'a, V: Element<'a>, T>(array: Array<'a, V>, change: impl Fn(V) -> T) -> Vec<T> {
///     array.iter().map(change).collect()
/// }
///
/// let body = b"\0\0\0\x01\0\0\0\x05\0\x01h\0\0\0\x09\0\0\0\0";
/// let response = MetadataResponseView::decode(body, 0)?;
/// assert_eq!(changed(response.brokers, |broker| broker.port + 1), [10]);
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
pub trait Element<'a>: Read<'a> + Transcode {}

impl<'a, T: Read<'a> + Transcode> Element<'a> for T {}

impl<'a, T> Array<'a, T> {
    #[inline]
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
    #[cfg_attr(test, expect(dead_code, reason = "the unit tests leave out OffsetFetch"))]
    pub(crate) const fn version(&self) -> i16 {
        self.version
    }

    /// Reads the elements as another struct, which must have the same layout in this version.
    #[cfg_attr(test, expect(dead_code, reason = "the unit tests leave out OffsetFetch"))]
    #[inline]
    pub(crate) fn cast<U>(self) -> Array<'a, U> {
        Array::new(self.bytes, self.count, self.version, self.flexible)
    }

    /// The bytes of the elements, without the count before them.
    #[must_use]
    pub const fn as_bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Whether the array has its elements. In a [`Part`](crate::Part) it has only their number.
    const fn is_read(&self) -> bool {
        self.count == 0 || !self.bytes.is_empty()
    }

    /// A reader of the elements.
    #[inline]
    pub(super) fn reader(&self) -> Reader<'a> {
        Reader::new(self.bytes, self.version, self.flexible)
    }

    /// Whether the elements have the same bytes in this version.
    pub(super) const fn is_of(&self, version: i16, flexible: bool) -> bool {
        self.version == version && self.flexible == flexible
    }
}

impl<'a, T: Read<'a>> Array<'a, T> {
    /// Iterates the elements.
    #[must_use]
    #[inline]
    pub fn iter(&self) -> ArrayIter<'a, T> {
        let left = if self.is_read() { self.count } else { 0 };
        ArrayIter { r: self.reader(), left, of: PhantomData }
    }
}

#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
impl<'a, T: Element<'a>> Array<'a, T> {
    /// Changes the elements while they are encoded, so that neither they nor their new strings need storage.
    ///
    /// `change` gets an element and the place where it writes the new one. It can use local buffers, and change an array
    /// inside the element in the same way. It runs once or twice for each pass of the encoder, so it has to write the same
    /// each time. It is [`Sync`], so that a task of an asynchronous runtime can hold the message while it waits.
    ///
    /// ```
    /// use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataRequestView};
    /// use kafka_view::{Decode, Encode};
    ///
    /// let body = b"\0\0\0\x02\0\x01a\0\x02bc"; // the topics "a" and "bc"
    /// let request = MetadataRequestView::decode(body, 0)?;
    /// let topics = request.topics.unwrap_or_default().encode_with(|topic, place| {
    ///     let name = format!("tenant.{}", topic.name.unwrap_or_default());
    ///     place.write(MetadataRequestTopic { name: Some(name.as_str().into()), ..topic.into() })
    /// });
    /// let mut out = Vec::new();
    /// MetadataRequest { topics: Some((&topics).into()), ..request.into() }.append_to(0, &mut out)?;
    /// assert_eq!(out, b"\0\0\0\x02\0\x08tenant.a\0\x09tenant.bc");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// To leave elements out, collect the others in a `Vec`: their number comes first. Records inside the elements are
    /// copied, also by [`encode_pieces`](crate::Encode::encode_pieces).
    pub fn encode_with<F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement>(self, change: F) -> EncodeWith<'a, T, F> {
        EncodeWith { array: self, change }
    }
}

/// An array whose elements change while they are encoded. [`Array::encode_with`] makes it, and a reference to it becomes
/// [`Items`] by `into()`.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub struct EncodeWith<'a, T, F> {
    array: Array<'a, T>,
    change: F,
}

/// Where [`Array::encode_with`] expects an element.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub struct ElementPlace<'w, 'b, T> {
    w: &'w mut Writer<'b>,
    of: PhantomData<fn() -> T>,
}

/// Shows that an element was written. Only [`ElementPlace::write`] returns it.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
#[derive(Debug)]
pub struct WrittenElement(());

#[cfg(feature = "alloc")]
impl<T: Transcode> ElementPlace<'_, '_, T> {
    /// Writes the element.
    pub fn write(self, value: T::Value<'_>) -> WrittenElement {
        value.write(self.w);
        WrittenElement(())
    }
}

/// Elements that exist only while they are written.
#[cfg(feature = "alloc")]
pub(super) trait WriteElements {
    fn write_elements(&self, w: &mut Writer<'_>);
}

#[cfg(feature = "alloc")]
impl<'a, T: Element<'a>, F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement> WriteElements for EncodeWith<'a, T, F> {
    fn write_elements(&self, w: &mut Writer<'_>) {
        for element in self.array {
            let WrittenElement(()) = (self.change)(element, ElementPlace { w, of: PhantomData });
        }
    }
}

#[cfg(feature = "alloc")]
impl<'i, 'a, T: Element<'a> + Sync, F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement + Sync>
    From<&'i EncodeWith<'a, T, F>> for Items<'i, T::Value<'i>, T::View<'i>>
{
    fn from(elements: &'i EncodeWith<'a, T, F>) -> Self {
        Items(Elements::Changing { count: elements.array.count, elements })
    }
}

#[cfg(feature = "alloc")]
show!([T, F] EncodeWith<'_, T, F>, |elements| { len: elements.array.len() });
#[cfg(feature = "alloc")]
show!([T] ElementPlace<'_, '_, T>, |place| { version: place.w.version });

impl<T: Fixed> Array<'_, T> {
    /// The element at `index`. Only numbers and ids have this method: they have a fixed size, so it takes no walk.
    #[must_use]
    pub fn get(&self, index: usize) -> Option<T> {
        let elements = <[T::Wire]>::ref_from_bytes(self.bytes).ok()?;
        elements.get(index).copied().map(T::from_wire)
    }
}

/// Makes a type `Copy`, whatever its elements are. A derive would ask them for it.
macro_rules! copy {
    ($($name:ident<$($of:ident),+>)+) => { $(
        impl<$($of),+> Copy for $name<'_, $($of),+> {}
        impl<$($of),+> Clone for $name<'_, $($of),+> {
            #[inline]
            fn clone(&self) -> Self { *self }
        }
    )+ };
}

copy! { Array<T> Items<T, V> Elements<T, V> }

impl<T> Default for Array<'_, T> {
    #[inline]
    fn default() -> Self {
        Array::new(&[], 0, 0, false)
    }
}

/// Compares the elements. They may come from different versions of a message.
impl<'a, T: Read<'a> + PartialEq> PartialEq for Array<'a, T> {
    fn eq(&self, other: &Self) -> bool {
        self.count == other.count && self.iter().eq(other.iter())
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
        debug_list(f, self.count as usize, self.iter())
    }
}

pub(crate) fn debug_list<T: fmt::Debug>(
    f: &mut fmt::Formatter<'_>,
    len: usize,
    items: impl Iterator<Item = T> + Clone,
) -> fmt::Result {
    debug_bounded(f, &|f| {
        write!(f, "{len} of ")?;
        f.debug_list().entries(items.clone()).finish()
    })
}

#[cfg(feature = "defmt")]
impl<T> defmt::Format for Array<'_, T> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=u32} elements", self.count);
    }
}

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

    #[cfg_attr(not(kafka_view_small), inline)]
    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left as usize, Some(self.left as usize))
    }
}

impl<'a, T: Read<'a>> ExactSizeIterator for ArrayIter<'a, T> {}
impl<'a, T: Read<'a>> FusedIterator for ArrayIter<'a, T> {}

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
