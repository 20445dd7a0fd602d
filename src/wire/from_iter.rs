//! Arrays whose elements come from an iterator.

use super::{ElementSink, Generator, Items, Transcode, Write};
use core::marker::PhantomData;

/// Makes an array from an iterator, without storing its elements. A reference to the result becomes [`Items`] by `into()`.
///
/// **The iterator must only read**, because it may run several times, or not at all. Act first, and then encode the results.
///
/// The iterator yields values, or anything that converts into them, such as views or `&str`. If an element borrows from a local
/// variable, such as another array of this kind, use [`array_from_fn`](crate::array_from_fn).
///
/// ```
/// use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
/// use kafka_view::{Encode, array_from_iter};
///
/// let topics = array_from_iter("a,bc".split(',').map(MetadataRequestTopic::by_name));
/// let request = MetadataRequest { topics: Some((&topics).into()), ..Default::default() };
/// let mut buf = [0; 64];
/// let len = request.encode(4, &mut buf)?;
/// assert_eq!(buf[..len], *b"\0\0\0\x02\0\x01a\0\x02bc\0");
/// # Ok::<(), kafka_view::EncodeError>(())
/// ```
///
/// Each pass of the encoder runs a clone of the iterator. Unless the iterator's `size_hint` is exact, this function runs another
/// clone to count the elements. The check for repeated partitions runs more clones. [`Items`](Items#generated-elements) has the rules
/// for such arrays.
pub fn array_from_iter<T, I>(elements: I) -> ArrayFromIter<T, I::IntoIter>
where
    I: IntoIterator<Item: Into<T>, IntoIter: Clone + Sync>,
{
    let elements = elements.into_iter();
    let len = match elements.size_hint() {
        (min, Some(max)) if min == max => min,
        _ => elements.clone().count(),
    };
    ArrayFromIter { elements, len, of: PhantomData }
}

/// An array of values `T` that come from an iterator. [`array_from_iter`] returns it.
#[must_use]
pub struct ArrayFromIter<T, I> {
    elements: I,
    len: usize,
    of: PhantomData<fn() -> T>,
}

impl<T: Write, I: Iterator<Item: Into<T>> + Clone + Sync> Generator for ArrayFromIter<T, I> {
    const IS_FLAT: bool = T::IS_FLAT && !T::HAS_RECORDS;

    fn len(&self) -> usize {
        self.len
    }

    #[inline(always)]
    fn run(&self, sink: &mut ElementSink<'_>) {
        for element in self.elements.clone() {
            sink.push(&element.into());
        }
    }
}

// The elements keep their own lifetime `'e`. Tying it to `'i` would make the array borrow from itself.
impl<'i, 'e, T, V, E, I> From<&'i ArrayFromIter<E, I>> for Items<'i, T, V>
where
    T: From<V>,
    V: Transcode<Value<'e> = E>,
    E: Write,
    I: Iterator<Item: Into<E>> + Clone + Sync,
{
    fn from(array: &'i ArrayFromIter<E, I>) -> Self {
        Items::generated(array)
    }
}

show!([T, I] ArrayFromIter<T, I>, |array| { len });
