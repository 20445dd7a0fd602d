//! Changes the elements of a decoded array while they are encoded.

use super::items::{Elements, WriteElements};
use super::{Array, Element, Items, Transcode, Write, Writer};
use core::marker::PhantomData;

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
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub struct EncodeWith<'a, T, F> {
    array: Array<'a, T>,
    change: F,
}

/// Where [`Array::encode_with`] expects an element.
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub struct ElementPlace<'w, 'b, T> {
    w: &'w mut Writer<'b>,
    of: PhantomData<fn() -> T>,
}

/// Shows that an element was written. Only [`ElementPlace::write`] returns it.
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
#[derive(Debug)]
pub struct WrittenElement(());

impl<T: Transcode> ElementPlace<'_, '_, T> {
    /// Writes the element.
    pub fn write(self, value: T::Value<'_>) -> WrittenElement {
        value.write(self.w);
        WrittenElement(())
    }
}

impl<'a, T: Element<'a>, F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement> WriteElements for EncodeWith<'a, T, F> {
    fn write_elements(&self, w: &mut Writer<'_>) {
        for element in self.array {
            let WrittenElement(()) = (self.change)(element, ElementPlace { w, of: PhantomData });
        }
    }
}

impl<'i, 'a, T: Element<'a> + Sync, F: Fn(T, ElementPlace<'_, '_, T>) -> WrittenElement + Sync>
    From<&'i EncodeWith<'a, T, F>> for Items<'i, T::Value<'i>, T::View<'i>>
{
    fn from(elements: &'i EncodeWith<'a, T, F>) -> Self {
        Items(Elements::Changing { count: elements.array.count(), elements })
    }
}

show!([T, F] EncodeWith<'_, T, F>, |elements| { len: elements.array.len() });
show!([T] ElementPlace<'_, '_, T>, |place| { version: place.w.version });
