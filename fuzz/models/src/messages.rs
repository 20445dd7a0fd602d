//! Checks the decoders and encoders of one message.

use super::body_reader::{BodyReader, Malformed, Value};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::schema::Secret;
use kafka_view::{
    Decode, DecodeError, DecodeErrorKind, Encode, Events, ReadError, Records, Str, TaggedFields, Uuid, Visit, Visitor,
    Window, WithLifetime,
};
use test_support::chunks::{Chunks, Peer};

/// Decodes a body that `model` has read, and returns its view if the body is valid.
///
/// The view must have the model's values. For a malformed body, every decoder must report the model's error.
pub fn decode_checked<'a, M: WithLifetime>(body: &'a [u8], version: i16, model: BodyReader<'_>) -> Option<M::View<'a>> {
    let expected = model.finish();
    let view = M::View::decode(body, version).map_err(kind_and_offset);
    assert_eq!(view.map(|view| values(&view, version)), expected);
    let mut events = Events::<M::View<'a>>::new(body, version).expect("the version exists");
    assert_eq!(events.find_map(Result::err).map(kind_and_offset), view.err());
    if let Err(error) = expected {
        assert_eq!(error_in_chunks::<M>(body, version), error);
        let prefix_len = M::View::decode_prefix(body, version).map(|(_, rest)| body.len() - rest.len());
        assert_eq!(prefix_len.map_or_else(kind_and_offset, |len| (DecodeErrorKind::TrailingBytes, len)), error);
    }
    view.ok()
}

/// Encodes a message in every way, all of which must agree.
pub fn encode_checked(message: &impl Encode, version: i16) -> Vec<u8> {
    let len = message.encoded_len(version).expect("the message is valid");
    let mut buf = vec![0; len];
    assert_eq!(message.encode(version, &mut buf[..len / 2]).map_err(|error| error.needed()), Err(Some(len)));
    assert_eq!(message.encode(version, &mut buf), Ok(len));
    let mut appended = vec![7];
    assert_eq!(message.append_to(version, &mut appended), Ok(len));
    assert_eq!(appended.split_first(), Some((&7, &buf[..])));
    buf
}

fn error_in_chunks<M: WithLifetime>(body: &[u8], version: i16) -> Malformed {
    let mut memory = vec![0; body.len() + 1];
    let mut window = Window::new(&mut memory);
    let mut peer = Peer::new(body, Chunks::Any(body.len() as u64));
    let mut events = ChunkedEvents::<M>::new(body.len(), version).expect("the version exists");
    loop {
        match events.next(&mut window) {
            Ok(Next::More) => peer.send(&mut window),
            Ok(Next::End) => panic!("the malformed body is accepted in chunks"),
            Ok(_) => {}
            Err(ReadError::Decode(error)) => return kind_and_offset(error),
            Err(error) => panic!("{error}, although the window holds the whole body"),
        }
    }
}

fn kind_and_offset(error: DecodeError) -> Malformed {
    (error.kind, error.offset as usize)
}

fn values(view: &dyn Visit, version: i16) -> Vec<Value> {
    let mut values = Values(Vec::with_capacity(64));
    view.visit(version, &mut values);
    values.0
}

struct Values(Vec<Value>);

impl Visitor for Values {
    fn secret(&mut self, _: Secret) {}

    fn unknown_tagged_fields(&mut self, fields: TaggedFields<'_>) {
        self.0.extend(fields.iter().map(|field| Value::Tagged { tag: field.tag, bytes: field.bytes.to_vec() }));
    }

    fn begin_array(&mut self, len: usize) {
        self.0.push(Value::Array { len });
    }

    fn null(&mut self) {
        self.0.push(Value::Null);
    }

    fn bool(&mut self, value: bool) {
        self.int(value.into());
    }

    fn int(&mut self, value: i64) {
        self.0.push(Value::Int(value));
    }

    fn uuid(&mut self, value: Uuid) {
        self.bytes(&value.0);
    }

    fn string(&mut self, value: Str<'_>) {
        self.bytes(value.as_bytes());
    }

    fn bytes(&mut self, value: &[u8]) {
        self.0.push(Value::Bytes(value.to_vec()));
    }

    fn records(&mut self, value: Records<'_>) {
        self.bytes(value.as_bytes());
    }
}
