//! Handles any message without naming its type, for tests and tools that go through all messages.
//!
//! The code for all messages takes long to compile. With the feature `precompiled` this crate contains it, so the test
//! programs share it. Otherwise the methods are inline, and a fuzz target compiles only those that it calls.

use core::fmt::Debug;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::Message;
use kafka_view::{
    Decode, DecodeError, Encode, EncodeError, Events, FieldId, ReadError, Visit, Visitor, Window, WithLifetime,
};

/// A message whose type is not known at compile time.
#[derive(Clone, Copy, Debug)]
pub struct AnyMessage(usize);

impl From<Message> for AnyMessage {
    fn from(message: Message) -> Self {
        AnyMessage(Message::all().take_while(|other| *other != message).count())
    }
}

/// Lists one instance of a generic function for each message.
macro_rules! for_each_view {
    ($function:ident $($module:ident: $($view:ident),+;)+) => {
        &[$($( $function::<kafka_view::messages::$module::$view<'static>> ),+),+]
    };
}

/// Methods of [`AnyMessage`]. Each calls the function of the same name below, with the type of the view.
macro_rules! by_type {
    ($( $(#[doc = $doc:literal])+ $name:ident($($argument:ident: $type:ty),+) -> $result:ty; )+) => {
        impl AnyMessage { $(
            $(#[doc = $doc])+
            ///
            /// # Errors
            /// Those of the library.
            #[cfg_attr(not(feature = "precompiled"), inline)]
            pub fn $name(self, $($argument: $type),+) -> $result {
                const FUNCTIONS: &[fn($($type),+) -> $result] = kafka_view::__for_each_message!(for_each_view! { $name });
                FUNCTIONS[self.0]($($argument),+)
            }
        )+ }
    };
}

by_type! {
    /// Decodes a body that fills `bytes`, as [`Decode::decode`].
    decode(bytes: &[u8], version: i16) -> Result<(), DecodeError>;

    /// Goes through the events of a body that fills `bytes`.
    check_events(bytes: &[u8], version: i16) -> Result<(), DecodeError>;

    /// Calls `then` with the events of a body that fills `bytes`.
    events(bytes: &[u8], version: i16, then: &mut dyn FnMut(&dyn Visit)) -> Result<(), DecodeError>;

    /// Calls `then` with a reader for a body of `len` bytes in chunks. If `is_raw`, records fields come as bytes.
    chunked(len: usize, version: i16, is_raw: bool, then: &mut dyn FnMut(&mut dyn Chunked)) -> Result<(), DecodeError>;

    /// Encodes the value of the body at the start of `bytes` in the version `other`, as [`Encode::encode`]. Panics if
    /// the body does not decode.
    encode(bytes: &[u8], version: i16, other: i16, buf: &mut [u8]) -> Result<usize, EncodeError>;

    /// Returns the length of the same value in the version `other`, as [`Encode::encoded_len`].
    encoded_len(bytes: &[u8], version: i16, other: i16) -> Result<usize, EncodeError>;

    /// Encodes the same value in the version `other`, and calls `then` with each piece, as [`Encode::encode_pieces`].
    pieces(bytes: &[u8], version: i16, other: i16, buf: &mut [u8], then: &mut dyn FnMut(&[u8])) -> Result<(), EncodeError>;

    /// Decodes the body at the start of `bytes` and visits the fields of its view. Returns the length of the body.
    visit(bytes: &[u8], version: i16, visitor: &mut dyn Visitor) -> Result<usize, DecodeError>;

    /// Whether the bodies at the start of `one` and `other` have equal views and equal values.
    are_equal(one: &[u8], other: &[u8], version: i16) -> Result<bool, DecodeError>;

    /// Calls `then` with everything of a body that implements `Debug`: the view, the value, and the events.
    debug(bytes: &[u8], version: i16, then: &mut dyn FnMut(&dyn Debug)) -> Result<(), DecodeError>;
}

fn decode<M: WithLifetime>(bytes: &[u8], version: i16) -> Result<(), DecodeError> {
    M::View::decode(bytes, version).map(|_| ())
}

fn check_events<M: WithLifetime>(bytes: &[u8], version: i16) -> Result<(), DecodeError> {
    each_event::<M>(bytes, version, &mut |_| {})
}

fn events<M: WithLifetime>(bytes: &[u8], version: i16, then: &mut dyn FnMut(&dyn Visit)) -> Result<(), DecodeError> {
    each_event::<M>(bytes, version, &mut |event| then(event))
}

fn chunked<M: WithLifetime>(
    len: usize,
    version: i16,
    is_raw: bool,
    then: &mut dyn FnMut(&mut dyn Chunked),
) -> Result<(), DecodeError> {
    let events = ChunkedEvents::<M>::new(len, version)?;
    then(&mut if is_raw { events.raw() } else { events });
    Ok(())
}

fn encode<M: WithLifetime>(bytes: &[u8], version: i16, other: i16, buf: &mut [u8]) -> Result<usize, EncodeError> {
    value::<M>(bytes, version).encode(other, buf)
}

fn encoded_len<M: WithLifetime>(bytes: &[u8], version: i16, other: i16) -> Result<usize, EncodeError> {
    value::<M>(bytes, version).encoded_len(other)
}

fn pieces<M: WithLifetime>(
    bytes: &[u8],
    version: i16,
    other: i16,
    buf: &mut [u8],
    then: &mut dyn FnMut(&[u8]),
) -> Result<(), EncodeError> {
    value::<M>(bytes, version).encode_pieces(other, buf)?.for_each(then);
    Ok(())
}

fn visit<M: WithLifetime>(bytes: &[u8], version: i16, visitor: &mut dyn Visitor) -> Result<usize, DecodeError> {
    let (view, rest) = prefix::<M>(bytes, version)?;
    view.visit(version, visitor);
    Ok(bytes.len() - rest.len())
}

fn are_equal<M: WithLifetime>(one: &[u8], other: &[u8], version: i16) -> Result<bool, DecodeError> {
    fn compare<'a, M: Decode<'a>>(one: M, other: M) -> bool {
        one == other && M::Value::from(one) == M::Value::from(other)
    }
    Ok(compare(view::<M>(one, version)?, view::<M>(other, version)?))
}

fn debug<M: WithLifetime>(bytes: &[u8], version: i16, then: &mut dyn FnMut(&dyn Debug)) -> Result<(), DecodeError> {
    if let Ok(view) = view::<M>(bytes, version) {
        then(&view);
        then(&value::<M>(bytes, version));
    }
    each_event::<M>(bytes, version, &mut |event| then(event))
}

/// The library inlines its readers into every caller. The functions above share this copy.
fn prefix<M: WithLifetime>(bytes: &[u8], version: i16) -> Result<(M::View<'_>, &[u8]), DecodeError> {
    M::View::decode_prefix(bytes, version)
}

fn view<M: WithLifetime>(bytes: &[u8], version: i16) -> Result<M::View<'_>, DecodeError> {
    prefix::<M>(bytes, version).map(|(view, _)| view)
}

fn value<M: WithLifetime>(bytes: &[u8], version: i16) -> <M::View<'_> as Decode<'_>>::Value {
    match view::<M>(bytes, version) {
        Ok(view) => view.into(),
        Err(error) => panic!("{error}, but only a body that decodes has a value"),
    }
}

type EventOf<'a, M> = <<M as WithLifetime>::View<'a> as Decode<'a>>::Event;

fn each_event<'a, M: WithLifetime>(
    bytes: &'a [u8],
    version: i16,
    then: &mut dyn FnMut(&EventOf<'a, M>),
) -> Result<(), DecodeError> {
    let mut events = Events::<M::View<'a>>::new(bytes, version)?;
    loop {
        match &events.next() {
            Some(Ok(event)) => then(event),
            Some(Err(error)) => return Err(*error),
            None => return Ok(()),
        }
    }
}

/// Reads the events of a message in chunks, as [`ChunkedEvents`].
pub trait Chunked {
    /// Calls `then` with what comes next.
    ///
    /// # Errors
    /// As [`ChunkedEvents::next`].
    fn next(&mut self, window: &mut Window<'_>, then: &mut dyn FnMut(Next<'_, &dyn Visit>)) -> Result<(), ReadError>;
    /// As [`ChunkedEvents::field`].
    fn field(&self) -> Option<FieldId>;
    /// As [`ChunkedEvents::left`].
    fn left(&self) -> usize;
    /// As [`ChunkedEvents::skip_rest`].
    fn skip_rest(&mut self, window: &mut Window<'_>) -> bool;
}

impl<M: WithLifetime> Chunked for ChunkedEvents<M> {
    fn next(&mut self, window: &mut Window<'_>, then: &mut dyn FnMut(Next<'_, &dyn Visit>)) -> Result<(), ReadError> {
        match self.next(window)? {
            Next::Event(event) => then(Next::Event(&event)),
            Next::Records(event) => then(Next::Records(event)),
            Next::Bytes { bytes, left } => then(Next::Bytes { bytes, left }),
            Next::More => then(Next::More),
            _ => then(Next::End),
        }
        Ok(())
    }
    fn field(&self) -> Option<FieldId> {
        self.field()
    }
    fn left(&self) -> usize {
        self.left()
    }
    fn skip_rest(&mut self, window: &mut Window<'_>) -> bool {
        self.skip_rest(window)
    }
}
