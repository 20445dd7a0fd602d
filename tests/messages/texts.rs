//! Tests the texts and sources of errors, and functions that no other test calls (found by `fuzz/coverage uncovered`).

use kafka_view::compression::{Codec, CompressError, DecompressErrorKind, decompress};
use kafka_view::in_flight::CorrelationError;
use kafka_view::messages::Message;
use kafka_view::messages::fetch::{FetchResponse, FetchResponseView};
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchRequestView};
use kafka_view::records::{BuildError, NewRecord, RecordBatchBuilder, RecordHeader, RecordHeaders};
use kafka_view::schema::{FieldInfo, FieldType, FindingKind, Step, Tree, Value, Walk};
use kafka_view::{
    ApiKey, Decode, DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind, ErrorCode, Events, FieldId, ReadError,
    Records, Str, Uuid,
};
use std::collections::BTreeSet;
use std::error::Error;
use std::fmt::Display;

/// Checks that the texts are single lines without a full stop, and that all are different.
fn assert_texts<T: Display>(all: impl IntoIterator<Item = T>) {
    let mut seen = BTreeSet::new();
    for item in all {
        let text = item.to_string();
        assert!(text.len() > 3 && !text.ends_with('.') && !text.contains(char::is_control), "{text:?}");
        assert!(seen.insert(text.clone()), "two errors have this text: {text}");
    }
}

fn decode_error(kind: DecodeErrorKind) -> DecodeError {
    DecodeError { kind, offset: 3, missing: 1 }
}

fn encode_error(kind: EncodeErrorKind) -> EncodeError {
    EncodeError { kind, field: FieldId { struct_id: 1, field: 2 }, offset: 3 }
}

#[test]
fn errors_have_texts() {
    use DecodeErrorKind as D;
    let kinds = [
        D::Incomplete,
        D::InvalidVarint,
        D::InvalidLength,
        D::UnexpectedNull,
        D::TagSize,
        D::TrailingBytes,
        D::UnsupportedVersion,
        D::NegativeFrame,
        D::FrameTooSmall,
        D::FrameTooLarge,
        D::BatchTooSmall,
        D::UnsupportedMagic(3),
        D::CrcMismatch,
        D::RecordCount,
        D::RecordSize,
        D::Compressed(Codec::Lz4),
        D::MessageCodec(Codec::Zstd),
        D::NoMessages,
        D::NestedCompression,
        D::WrapperOffset,
        D::ControlKey,
        D::UnselectedTopicId,
    ];
    assert_texts(kinds);
    assert_texts(kinds.map(decode_error));
    assert_eq!(D::Compressed(Codec::Snappy).to_string(), "records are compressed with snappy");

    use EncodeErrorKind as E;
    let kinds = [
        E::BufferTooSmall { needed: 9 },
        E::UnsupportedVersion,
        E::FieldNotInVersion,
        E::NullNotInVersion,
        E::TooLong,
        E::GrowthExceeded,
        E::NotRemovable,
        E::TagCollision,
        E::TagOrder,
        E::TagsNotInVersion,
        E::WrongType,
        E::ElementsChanged,
        E::DuplicatePartition,
        E::TooManyPartitions,
    ];
    assert_texts(kinds);
    assert_texts(kinds.map(encode_error));
    let error = encode_error(E::NullNotInVersion).to_string();
    assert_eq!(error, "null is not allowed in this version (struct 1, field 2, byte 3)");
    let named = |kind| encode_error(kind).named::<FetchResponse<'_>>().to_string();
    assert_eq!(named(E::NullNotInVersion), "FetchableTopicResponse.Partitions: null is not allowed in this version");
    assert_eq!(named(E::UnsupportedVersion), "FetchResponse: unsupported version");
    let named = |body: &[u8], version| {
        let error = FetchResponseView::decode(body, version).unwrap_err();
        error.named::<FetchResponseView<'_>>(body, version).to_string()
    };
    assert_eq!(named(&[], 99), "FetchResponse: unsupported version at byte 0");
    assert_eq!(
        named(&[0, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff], 1),
        "FetchResponse.responses[0].topic: unexpected null at byte 8"
    );

    use BuildError as B;
    assert_texts([
        B::BufferTooSmall { needed: 9 },
        B::TooLarge,
        B::NoRecords,
        B::OffsetOrder,
        B::OffsetRange,
        B::Timestamp,
        B::ProducerId,
        B::ProducerEpoch,
        B::Sequence,
        B::Control,
        B::LeaderEpoch,
        B::Message(encode_error(E::TooLong)),
        B::Magic,
        B::Compress(CompressError::Unavailable(Codec::Zstd)),
        B::Compressed(Codec::Lz4),
        B::OtherBuffer,
    ]);
    use CorrelationError as C;
    assert_texts([C::FrameTooSmall, C::Full, C::UnknownCorrelationId(7), C::UnwantedResponse(7)]);
    assert_texts(["x".parse::<Uuid>().unwrap_err()]);

    let unavailable = [Codec::Gzip, Codec::Snappy, Codec::Unknown(5)].map(CompressError::Unavailable);
    assert_texts(
        unavailable.into_iter().chain([CompressError::BufferTooSmall { needed: 9 }, CompressError::OutOfMemory]),
    );
    use DecompressErrorKind as Z;
    assert_texts([
        Z::Unavailable(Codec::Zstd),
        Z::Truncated,
        Z::InvalidHeader,
        Z::InvalidData,
        Z::Unsupported,
        Z::ChecksumMismatch,
        Z::SizeMismatch,
        Z::Interrupted,
        Z::OutOfMemory,
    ]);
    assert_eq!(Z::Unavailable(Codec::Unknown(5)).to_string(), "unknown codec 5 cannot be decompressed");

    use FindingKind as F;
    assert_texts([
        F::LongVarint,
        F::NegativeLength,
        F::Marker,
        F::Bool,
        F::InvalidUtf8,
        F::LongString,
        F::TagOrder,
        F::DuplicateTag,
        F::HighTag,
        F::ManyTags,
        F::DefaultTag,
        F::TrailingBytes,
    ]);
}

#[test]
fn errors_have_sources() {
    let decode = decode_error(DecodeErrorKind::RecordSize);
    let decompress = decompress(Codec::Gzip, b"\x1f", &mut []).unwrap_err();
    let cause = |error: &dyn Error| error.source().map(ToString::to_string);
    assert_eq!(cause(&ReadError::Decode(decode)), Some(decode.to_string()));
    assert_eq!(ReadError::Decode(decode).to_string(), decode.to_string());
    assert_eq!(cause(&ReadError::Decompress(decompress)), Some(decompress.to_string()));
    assert_eq!(ReadError::Decompress(decompress).to_string(), format!("{decompress} of the compressed records"));
    assert_eq!(cause(&ReadError::Decompressed(decode)), Some(decode.to_string()));
    assert_eq!(ReadError::Decompressed(decode).to_string(), format!("{decode} of the decompressed records"));
    assert_eq!(cause(&ReadError::WindowTooSmall { needed: 9 }), None);
    assert_eq!(ReadError::WindowTooSmall { needed: 9 }.to_string(), "window too small: at least 9 bytes are needed");
    let encode = encode_error(EncodeErrorKind::TooLong);
    assert_eq!(cause(&BuildError::Message(encode)), Some(encode.to_string()));
    let compress = CompressError::Unavailable(Codec::Gzip);
    assert_eq!(cause(&BuildError::Compress(compress)), Some(compress.to_string()));
    assert_eq!(cause(&BuildError::Magic), None);
    assert_eq!(cause(&encode.named::<FetchResponse<'_>>()), Some(encode.to_string()));
    assert_eq!(cause(&decode.named::<FetchResponseView<'_>>(&[], 0)), Some(decode.to_string()));
}

#[test]
fn conversions() {
    assert_eq!((ErrorCode::from(3), i16::from(ErrorCode(3))), (ErrorCode(3), 3));
    assert_eq!((ApiKey::from(78), i16::from(ApiKey(78))), (ApiKey(78), 78));
    assert!(Str::from("").is_empty() && !Str::from("a").is_empty());
    assert!(Str::from("a") == *"a" && Str::from("a") != *"b");
    assert!(Records::from(&b""[..]).is_empty() && !Records::from(&b"a"[..]).is_empty());
    let pair = [RecordHeader::new("a", Some(b"1")), RecordHeader::new("b", None)];
    let mut buf = [0; 200];
    let mut builder = RecordBatchBuilder::new(&mut buf, Default::default()).unwrap();
    builder.push(&NewRecord { headers: (&pair).into(), ..Default::default() }).unwrap();
    let record = builder.finish().unwrap().records().unwrap().next().unwrap().unwrap();
    let headers: RecordHeaders<'_> = record.headers;
    assert!((&headers).into_iter().eq(pair) && headers.into_iter().eq(pair));
}

/// A request that forgets partitions 7 and 9 of a topic, and has an unknown tagged field.
const REQUEST: &[u8] =
    b"\x02g\x02m\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x02AAAAAAAAAAAAAAAA\x03\0\0\0\x07\0\0\0\x09\0\x01\x63\x02hi";

#[test]
fn arrays_and_tagged_fields() {
    let view = ShareFetchRequestView::decode(REQUEST, 0).unwrap();
    let topics = view.forgotten_topics_data;
    assert_eq!((topics.iter().len(), topics.iter().size_hint()), (1, (1, Some(1))));
    let topic = (&topics).into_iter().next().unwrap();
    let partitions = topic.partitions;
    assert_eq!([0, 1, 2, usize::MAX].map(|at| partitions.get(at)), [Some(7), Some(9), None, None]);
    #[allow(clippy::clone_on_copy, reason = "tests `clone` itself")]
    let cloned = (partitions.clone(), ShareFetchRequest::from(view).forgotten_topics_data.clone());
    assert!(cloned.0 == partitions && cloned.1.len() == 1 && cloned.1.iter().count() == 1);
    assert_eq!(
        view.unknown_tagged_fields().into_iter().map(|field| (field.tag, field.bytes)).collect::<Vec<_>>(),
        [(99, &b"hi"[..])]
    );

    let mut events = Events::<ShareFetchRequestView<'_>>::new(REQUEST, 0).unwrap();
    assert_eq!(events.rest(), REQUEST);
    assert!(events.by_ref().all(|event| event.is_ok()));
    assert_eq!(events.rest(), b"");
}

/// Two steps of a walk are equal if their values are. Floats and bytes have their own comparisons.
#[test]
fn steps() {
    let steps = |name: &str, version, body: &'static [u8]| -> Vec<Step<'static>> {
        let schema = Message::from_name(name).unwrap().schema();
        Walk::new(schema, body, version).unwrap().map(Result::unwrap).collect()
    };
    let quotas = |last: &'static [u8]| steps("AlterClientQuotasRequest", 0, last);
    let (one, other) = (
        quotas(b"\0\0\0\x01\0\0\0\0\0\0\0\x01\0\x01k\x3f\xf0\0\0\0\0\0\0\0\0"),
        quotas(b"\0\0\0\x01\0\0\0\0\0\0\0\x01\0\x01k\x3f\xf8\0\0\0\0\0\0\0\0"),
    );
    assert!(one == one.clone() && one != other);
    let token = |body: &'static [u8]| steps("SaslAuthenticateRequest", 0, body);
    assert!(token(b"\0\0\0\x01a") == token(b"\0\0\0\x01a") && token(b"\0\0\0\x01a") != token(b"\0\0\0\x01b"));
}

/// A message in which only one field is set, or a single value instead of a message.
#[derive(Clone, Copy)]
enum Given {
    Field(&'static str, Value<'static>),
    Value(Value<'static>),
}

impl Tree<'static> for Given {
    fn value(self) -> Option<Value<'static>> {
        if let Given::Value(value) = self { Some(value) } else { None }
    }
    fn elements(self) -> Option<usize> {
        None
    }
    fn item(self, _: usize) -> Option<Self> {
        None
    }
    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        match self {
            Given::Field(name, value) if name == info.name => Some(Given::Value(value)),
            _ => None,
        }
    }
}

/// Encoding refuses values of the wrong type. Tries every type of value in every field of every message.
#[test]
fn values_of_another_type() {
    use FieldType as T;
    let values = [
        Value::Bool(true),
        Value::Int(1),
        Value::Int(i64::MAX),
        Value::Float(1.5),
        Value::Float(0.0),
        Value::Uuid(Uuid([1; 16])),
        Value::String(Str::from("a")),
        Value::Bytes(b"a"),
        Value::Records(Records::from(&b"a"[..])),
    ];
    let mut tried = 0;
    for message in Message::all() {
        let (schema, version) = (message.schema(), *message.schema().versions().end());
        let mut buf = [0; 1000];
        let wrong = message.encode(version, Given::Value(values[0]), &mut buf).unwrap_err();
        assert_eq!(wrong.kind, EncodeErrorKind::WrongType, "{message:?}");
        assert_eq!(
            message.encode(version + 1, Given::Field("", values[0]), &mut buf).unwrap_err().kind,
            EncodeErrorKind::UnsupportedVersion
        );
        let infos = message.names().struct_info(0).unwrap().fields;
        for (field, info) in schema.fields(0).iter().zip(infos).filter(|(field, _)| field.is_in(version)) {
            for value in values {
                let fits = !field.is_array()
                    && match (field.field_type(), value) {
                        (T::Bool, Value::Bool(_)) | (T::Float64, Value::Float(_)) | (T::Uuid, Value::Uuid(_)) => true,
                        (T::String | T::ClassicString, Value::String(_)) => true,
                        (T::Bytes | T::Records, Value::Bytes(_) | Value::Records(_)) => true,
                        (T::Int64, Value::Int(_)) => true,
                        (of, Value::Int(1)) => !matches!(
                            of,
                            T::Bool
                                | T::Float64
                                | T::Uuid
                                | T::String
                                | T::ClassicString
                                | T::Bytes
                                | T::Records
                                | T::Struct
                        ),
                        _ => false,
                    };
                let encoded = message.encode(version, Given::Field(info.name, value), &mut buf);
                assert_eq!(encoded.is_ok(), fits, "{message:?} {} {value:?}: {encoded:?}", info.name);
                if let Err(error) = encoded {
                    assert_eq!(error.kind, EncodeErrorKind::WrongType, "{message:?} {} {value:?}", info.name);
                }
                tried += 1;
            }
        }
    }
    assert!(tried > 5000, "{tried}");
}
