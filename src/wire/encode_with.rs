//! Changes the elements of a decoded array while they are encoded.

use super::{Array, ArrayWriter, Element, ElementSink, Generator, Items, Transcode};

impl<'a, T: Element<'a>> Array<'a, T> {
    /// Changes the elements while they are encoded, so that neither they nor their new strings need storage.
    ///
    /// **`change` must only read**, because it may run several times for an element, or not at all.
    ///
    /// `change` gets an element and the place where it writes the new one. It can use local buffers, and change an array
    /// inside the element in the same way. [`Items`](Items#generated-elements) has the rules for such arrays. If the result is a
    /// request's array of topics, nothing in it is checked for [repeated partitions](crate::EncodeErrorKind::DuplicatePartition).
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
    /// let mut buf = [0; 64];
    /// let len = MetadataRequest { topics: Some((&topics).into()), ..request.into() }.encode(0, &mut buf)?;
    /// assert_eq!(buf[..len], *b"\0\0\0\x02\0\x08tenant.a\0\x09tenant.bc");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// To add elements or leave some out, use [`array_from_fn`](crate::array_from_fn).
    pub fn encode_with<F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement>(self, change: F) -> EncodeWith<'a, T, F> {
        EncodeWith { array: self, change }
    }
}

/// An array whose elements change while they are encoded. [`Array::encode_with`] makes it, and a reference to it becomes
/// [`Items`] by `into()`.
pub struct EncodeWith<'a, T, F> {
    array: Array<'a, T>,
    change: F,
}

/// Where [`Array::encode_with`] expects an element.
pub struct ElementPlace<'w, 'b, T> {
    array: ArrayWriter<'w, 'b, T>,
}

/// Shows that an element was written. Only [`ElementPlace::write`] returns it.
#[derive(Debug)]
pub struct WrittenElement(());

impl<T: Transcode> ElementPlace<'_, '_, T> {
    /// Writes the element.
    pub fn write(mut self, value: T::Value<'_>) -> WrittenElement {
        self.array.push(value);
        WrittenElement(())
    }
}

impl<'a, T: Element<'a>, F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement + Sync> Generator
    for EncodeWith<'a, T, F>
{
    const IS_FROM_VIEW: bool = true;

    fn len(&self) -> usize {
        self.array.len()
    }

    fn run(&self, sink: &mut ElementSink<'_>) {
        for element in self.array {
            let WrittenElement(()) = (self.change)(element, ElementPlace { array: ArrayWriter::new(sink) });
        }
    }
}

impl<'i, 'a, T: Element<'a> + Sync, F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement + Sync>
    From<&'i EncodeWith<'a, T, F>> for Items<'i, T::Value<'i>, T::View<'i>>
{
    fn from(elements: &'i EncodeWith<'a, T, F>) -> Self {
        Items::generated(elements)
    }
}

show!([T, F] EncodeWith<'_, T, F>, |elements| { len: elements.array.len() });
show!([T] ElementPlace<'_, '_, T>, |place| { array });
