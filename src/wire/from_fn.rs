//! Arrays whose elements come from a closure.

use super::{ElementSink, Generator, Items, Transcode};
use core::marker::PhantomData;

/// Makes an array from a closure that pushes the elements. A reference to the result becomes [`Items`] by `into()`.
///
/// **The closure must only read**, because it runs several times. Act first, and then encode the results.
///
/// An element is encoded as soon as it is pushed. It can therefore borrow from the closure's local variables, such as a
/// formatted name or a nested array.
///
/// ```
/// use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
/// use kafka_view::{Encode, array_from_fn, array_from_iter};
/// use std::collections::BTreeMap;
///
/// let positions = BTreeMap::from([("orders", BTreeMap::from([(0, 42), (1, 7)]))]);
/// let topics = array_from_fn(|topics| {
///     for (&name, offsets) in &positions {
///         let partitions = array_from_iter(offsets.iter().map(|(&index, &offset)| FetchPartition::new(index, offset)));
///         topics.push(FetchTopic { topic: name.into(), partitions: (&partitions).into(), ..Default::default() });
///     }
/// });
/// let request = FetchRequest { topics: (&topics).into(), ..Default::default() };
/// assert_eq!(request.encode(4, &mut [0; 128]), Ok(65));
/// ```
///
/// This function runs the closure once to count the elements, and each pass of the encoder runs it again. Every run of a closure
/// also counts the arrays that it makes, so each level of nesting adds one run. The check for repeated partitions adds more.
/// [`Items`](Items#generated-elements) has the rules for such arrays.
pub fn array_from_fn<V, F>(push_elements: F) -> ArrayFromFn<V, F>
where
    F: Fn(&mut ArrayWriter<'_, '_, V>) + Sync,
{
    let mut sink = ElementSink::counting();
    push_elements(&mut ArrayWriter::new(&mut sink));
    ArrayFromFn { push_elements, len: sink.len(), of: PhantomData }
}

/// An array whose elements come from a closure. [`array_from_fn`] returns it, and [`ArrayWriter`] explains `V`.
#[must_use]
pub struct ArrayFromFn<V, F> {
    push_elements: F,
    len: usize,
    of: PhantomData<fn() -> V>,
}

impl<V, F: Fn(&mut ArrayWriter<'_, '_, V>) + Sync> Generator for ArrayFromFn<V, F> {
    fn len(&self) -> usize {
        self.len
    }

    fn run(&self, sink: &mut ElementSink<'_>) {
        (self.push_elements)(&mut ArrayWriter::new(sink));
    }
}

impl<'i, T, V, E, F> From<&'i ArrayFromFn<E, F>> for Items<'i, T, V>
where
    T: From<V>,
    V: Transcode<View<'static> = E>,
    F: Fn(&mut ArrayWriter<'_, '_, E>) + Sync,
{
    fn from(array: &'i ArrayFromFn<E, F>) -> Self {
        Items::generated(array)
    }
}

show!([V, F] ArrayFromFn<V, F>, |array| { len });

/// Receives the elements of an [`array_from_fn`].
///
/// `V` is the view of an element, such as `FetchTopicView<'static>`, `Str<'static>` or `i32`. The compiler infers it from the
/// field that gets the array.
pub struct ArrayWriter<'w, 'b, V> {
    sink: &'w mut ElementSink<'b>,
    of: PhantomData<fn() -> V>,
}

impl<'w, 'b, V> ArrayWriter<'w, 'b, V> {
    pub(super) fn new(sink: &'w mut ElementSink<'b>) -> Self {
        ArrayWriter { sink, of: PhantomData }
    }
}

impl<V: Transcode> ArrayWriter<'_, '_, V> {
    /// Appends an element, such as a `FetchTopic`. If it cannot be encoded, the function that encodes the message fails.
    #[inline]
    pub fn push(&mut self, element: V::Value<'_>) {
        self.sink.push(&element);
    }
}

show!([V] ArrayWriter<'_, '_, V>, |array| { len: array.sink.len() });
