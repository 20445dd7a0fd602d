//! Connects the elements of arrays in views with their values.

use super::{Array, Read, Reader, Search, Str, Write, Writer};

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

/// The code that depends on the element type of an array in wire format.
///
/// It is called through pointers, so only programs that encode what they decoded link the readers of the elements.
pub(crate) struct ElementFns {
    /// Writes a number of elements in the writer's version.
    pub(super) transcode: fn(Reader<'_>, u32, &mut Writer<'_>),
    /// Whether the search finds any element.
    pub(super) contains: fn(&Array<'_, ()>, Search<'_>) -> bool,
}

impl ElementFns {
    /// For the elements of a view's array.
    pub(super) const fn of<V: Transcode>() -> Self {
        ElementFns { transcode: transcode::<V>, contains: contains::<V> }
    }

    /// For a struct that has the same flexible layout in every version, so that its bytes can be copied.
    pub(crate) const fn copying(contains: fn(&Array<'_, ()>, Search<'_>) -> bool) -> Self {
        ElementFns { transcode: |r, _, w| w.raw(r.rest()), contains }
    }
}

/// Reads `count` elements and writes them in the writer's version, without a slice of values in between.
fn transcode<V: Transcode>(mut r: Reader<'_>, count: u32, w: &mut Writer<'_>) {
    for _ in 0..count {
        V::Value::from(V::View::read(&mut r)).write(w);
    }
}

fn contains<V: Transcode>(array: &Array<'_, ()>, search: Search<'_>) -> bool {
    for view in array.cast::<V::View<'_>>() {
        if V::Value::from(view).is_found_by(search) {
            return true;
        }
    }
    false
}

impl Transcode for Str<'_> {
    type View<'a> = Str<'a>;
    type Value<'a> = Str<'a>;
}
