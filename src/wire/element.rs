//! Connects the elements of arrays in views with their values.

use super::{Read, Reader, Str, Write, Writer};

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

/// An element of an array in a view, which can be written in another version.
pub trait Transcode {
    /// The element with any lifetime.
    type View<'a>: Read<'a>;
    /// Its value.
    type Value<'a>: Write + From<Self::View<'a>>;
}

/// Reads `count` elements and writes them in the writer's version, without a slice of values in between.
pub fn transcode<V: Transcode>(mut r: Reader<'_>, count: u32, w: &mut Writer<'_>) {
    for _ in 0..count {
        V::Value::from(V::View::read(&mut r)).write(w);
    }
}

impl Transcode for Str<'_> {
    type View<'a> = Str<'a>;
    type Value<'a> = Str<'a>;
}
