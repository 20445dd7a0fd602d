//! Shows at run time that nothing allocates: the allocator aborts the process if decoding, encoding or iterating calls it.
//!
//! | entry points | where |
//! |---|---|
//! | every message: view, value, encode in every version, cursor, `Debug`; through its table: visit, skip, walk, locate | `nothing_allocates` |
//! | encode through the table | `encoding_by_the_table_does_not_allocate` |
//! | tables, names, numbers, errors, frames, headers, requests in flight | `facts_and_frames_do_not_allocate` |
//! | changing any message on its way, whole and in chunks | `rewriting_does_not_allocate` |
//! | gzip, snappy, lz4, whole and through windows; compressing with snappy and lz4 (the rest needs a heap) | `codecs_do_not_allocate` |
//! | records through a window | `a_record_reader_does_not_allocate` |
//! | batches and records of every magic, control records, the builder, changes in place | `records_do_not_allocate` |
//! | read committed, parts of structs | `read_committed_does_not_allocate` |
//! | records that brokers store: keys, values, `Topic`, `Store` | `stored_records_do_not_allocate` |
//! | arrays from iterators and closures, `examples/offset_server.rs` | `generated` |
//! | a relay with both observers: partial writes, `reset`, padding, the `async` adapter | `relaying` |
//! | accessors of values, views and readers | `round_trip` |
//!
//! `tests/panic-free` calls every function in a program without an allocator. These tests add what it leaves out: the real
//! codecs, and a library that has the feature `alloc`. Only a call inside `armed` shows anything.

#[path = "../panic-free/src/calls.rs"]
mod calls;
mod clients;
mod editing;
mod generated;
mod guard;
#[path = "../../examples/offset_server.rs"]
#[allow(dead_code, reason = "the tests do not call its `main`")]
mod offset_server;
mod relaying;
mod round_trip;

use flate2::write::GzEncoder;
use guard::armed;
use kafka_view::compression::{Codec, Decompressor, compress, decompress};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::in_flight::{ClientIds, InFlight, Received, gets_response};
use kafka_view::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse, ApiVersionsResponseView};
use kafka_view::messages::fetch::{FetchResponseEvent, FetchResponseView};
use kafka_view::messages::share_fetch::{
    PartitionData, ShareFetchResponse, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use kafka_view::messages::{Message, header::RequestHeaderView};
use kafka_view::records::{
    BatchEvent, BatchSettings, Batches, BuildError, ControlRecord, ControlType, NewRecord, ReadCommitted, Record,
    RecordBatch, RecordBatchBuilder, RecordBatchMut, RecordHeader, RecordReader, TimestampType,
};
use kafka_view::rewrite::{self, Array, ChunkedRewrite, Editor, Field, Piece, Rewriter};
use kafka_view::schema::{
    Entity, FieldType, MessageKind, Secret, Select, Strict, Value, Walk, first_error, locate, skip,
};
use kafka_view::storage::{Store, Topic};
use kafka_view::{
    ApiKey, Decode, Encode, ErrorCode, Events, ReadError, Records, Str, TaggedFields, Uuid, Visitor, Window, frame,
    varint,
};
use lzzzz::lz4f;
use std::fmt::Write as _;
use std::io::Write as _;
use test_support::any_message::{AnyMessage, Chunked};
use test_support::cases::one_of;
use test_support::vectors;

/// Reads every field, and every record in records fields.
#[derive(Default)]
struct Sum(u64);

impl Sum {
    fn add(&mut self, n: impl TryInto<u64>) {
        self.0 = self.0.wrapping_add(n.try_into().unwrap_or(1));
    }
}

impl Visitor for Sum {
    fn secret(&mut self, _: Secret) {}
    fn field(&mut self, name: &'static str, _: FieldType) {
        self.add(name.len());
    }
    fn unknown_tagged_fields(&mut self, fields: TaggedFields<'_>) {
        fields.iter().for_each(|field| self.add(field.bytes.len()));
    }
    fn int(&mut self, value: i64) {
        self.add(value);
    }
    fn uuid(&mut self, value: Uuid) {
        self.add(value.0[0]);
    }
    fn string(&mut self, value: Str<'_>) {
        self.add(value.len());
    }
    fn bytes(&mut self, value: &[u8]) {
        self.add(value.len());
    }
    fn records(&mut self, value: Records<'_>) {
        for batch in value.batches().flatten() {
            self.add(batch.base_offset());
            self.add(batch.verify_crc().is_ok());
            for record in batch.records().into_iter().flatten().flatten() {
                self.add(record.offset);
                self.add(record.key.map_or(0, <[u8]>::len) + record.value.map_or(0, <[u8]>::len));
                record.headers.iter().for_each(|header| self.add(header.key.len()));
            }
        }
    }
}

/// Discards text.
struct Nowhere;
impl std::fmt::Write for Nowhere {
    fn write_str(&mut self, _: &str) -> std::fmt::Result {
        Ok(())
    }
}

fn show(value: impl std::fmt::Debug) {
    write!(Nowhere, "{value:?}").unwrap();
}

fn output<T>(value: T) {
    std::hint::black_box(value);
}

/// Reads a message in chunks of seven bytes, through a window that is large enough for each part of the vectors.
fn in_chunks(stream: &mut dyn Chunked, mut bytes: &[u8], version: i16) {
    let mut memory = [0; 4096];
    let mut window = Window::new(&mut memory);
    let mut has_ended = false;
    while !has_ended {
        let mut needs_more = false;
        let result = stream.next(&mut window, &mut |next| match next {
            Next::More => needs_more = true,
            Next::End => has_ended = true,
            Next::Event(event) => event.visit(version, &mut Sum::default()),
            Next::Records(event) => write!(Nowhere, "{event:?}").unwrap(),
            _ => {}
        });
        result.unwrap();
        if needs_more {
            let (chunk, rest) = bytes.split_at(bytes.len().min(7));
            window.space()[..chunk.len()].copy_from_slice(chunk);
            window.filled(chunk.len());
            bytes = rest;
        }
    }
    assert_eq!(stream.left(), 0);
}

/// Counts the records of a response in chunks. Compressed ones are decompressed in `memory`.
fn records_in_chunks(mut bytes: &[u8], memory: &mut [u8]) -> usize {
    let (mut small, mut records) = ([0; 40 << 10], 0);
    let (mut window, mut decompressor) = (Window::new(&mut small), Decompressor::new(memory, u64::MAX));
    let mut stream = ChunkedEvents::<ShareFetchResponseView<'_>>::new(bytes.len(), 1).unwrap();
    loop {
        let next = stream.next_with(&mut window, &mut decompressor).unwrap();
        write!(Nowhere, "{next:?}").unwrap();
        match next {
            Next::More => {
                let (chunk, rest) = bytes.split_at(bytes.len().min(700));
                window.space()[..chunk.len()].copy_from_slice(chunk);
                window.filled(chunk.len());
                bytes = rest;
            }
            Next::Records(event) => records += usize::from(matches!(event.unwrap(), BatchEvent::Record(_))),
            Next::End => return records,
            _ => {}
        }
    }
}

/// Uses everything that needs the message's type, and returns the number of events.
fn typed(message: Message, bytes: &[u8], version: i16, buf: &mut [u8]) -> usize {
    let (typed, mut events) = (AnyMessage::from(message), 0);
    typed.decode(bytes, version).unwrap();
    for other in message.schema().versions() {
        if let Ok(n) = typed.encoded_len(bytes, version, other) {
            assert_eq!(typed.encode(bytes, version, other, buf).is_ok(), n <= buf.len());
        }
    }
    typed.pieces(bytes, version, version, buf, &mut |_| ()).unwrap();
    assert_eq!(typed.are_equal(bytes, bytes, version), Ok(true));
    typed.debug(bytes, version, &mut |value| write!(Nowhere, "{value:?}").unwrap()).unwrap();
    typed.events(bytes, version, &mut |_| events += 1).unwrap();
    typed.chunked(bytes.len(), version, false, &mut |stream| in_chunks(stream, bytes, version)).unwrap();
    events
}

#[test]
fn nothing_allocates() {
    let (mut vectors, mut events, mut sum) = (0, 0, Sum::default());
    let mut buf = vec![0; 1 << 16];
    let step = one_of(32); // reading the environment allocates
    for (message, version, bytes) in vectors::bodies() {
        events += armed(|| typed(message, &bytes, version, &mut buf));
        armed(|| {
            assert_eq!(AnyMessage::from(message).visit(&bytes, version, &mut sum), Ok(bytes.len()));
            let (schema, names) = (message.schema(), message.names());
            assert_eq!(skip(schema, &bytes, version), Ok(bytes.len()));
            for step in Walk::new(schema, &bytes, version).unwrap() {
                let step = step.unwrap();
                write!(Nowhere, "{step:?} {}", locate(schema, &bytes, version, step.start).with(names)).unwrap();
            }
            assert!(Strict::new(schema, names, &bytes, version).unwrap().next().is_none());
            // Truncated and changed bytes: errors do not allocate either.
            for at in (0..bytes.len().min(64)).step_by(step) {
                let error = AnyMessage::from(message).visit(&bytes[..at], version, &mut Sum::default()).unwrap_err();
                let mut strict = Strict::new(schema, names, &bytes[..at], version).unwrap();
                while let Some(finding) = strict.next() {
                    write!(Nowhere, "{finding:?} {}", strict.path().with(names)).unwrap();
                }
                write!(
                    Nowhere,
                    "{error} {error:?} {}",
                    locate(schema, &bytes[..at], version, error.offset).with(names)
                )
                .unwrap();
            }
        });
        vectors += 1;
    }
    armed(|| {
        let stream = [0, 0, 0, 8, 0, 18, 0, 0, 0, 0, 0, 7];
        let (request, _) = frame::split(&stream, frame::FrameKind::Request, 100).unwrap();
        assert_eq!(frame::length(&stream, frame::FrameKind::Request, 100), Ok(8));
        let front = frame::response_preamble(&stream[..8], ApiKey::API_VERSIONS, 4, 100).unwrap();
        write!(Nowhere, "{front:?}").unwrap();
        let (asked, answer) = (ApiVersionsRequest::default(), ApiVersionsResponse::default());
        let mut buf = [0; 64];
        let len = frame::request_len(&asked, 4, Some("me".into())).unwrap();
        assert_eq!(frame::encode_request(&asked, 4, 7, Some("me".into()), &mut buf), Ok(len));
        assert_eq!(frame::encode_response(&answer, 4, 7, &mut buf), frame::response_len(&answer, 4));
        let error = frame::encode_response(&ApiVersionsResponse::refusal(), 99, 7, &mut buf).unwrap_err();
        let named = error.named::<ApiVersionsResponse<'_>>();
        write!(Nowhere, "{named} {named:?} {:?}", named.field()).unwrap();
        let error = ApiVersionsResponseView::decode(&stream, 3).unwrap_err();
        write!(Nowhere, "{}", error.named::<ApiVersionsResponseView<'_>>(&stream, 3)).unwrap();
        let mut pieces = frame::request_pieces(&asked, 4, 7, Some("me".into()), &mut buf).unwrap();
        assert_eq!((pieces.first().len(), pieces.left()), (len, len));
        pieces.advance(5);
        drop(pieces); // it borrows the buffer until here
        assert_eq!(frame::response_pieces(&answer, 4, 7, &mut buf).unwrap().count(), 1);
        assert_eq!(frame::encode_raw(b"token", &mut buf), Ok(9));
        let peek = RequestHeaderView::preamble(request).unwrap();
        assert_eq!(peek.api_key, ApiKey::API_VERSIONS);
        write!(Nowhere, "{peek:?} {} {:?}", ErrorCode(35), RequestHeaderView::split(request)).unwrap();
        let refused = [0, 35, 0, 0, 0, 0];
        assert!(ApiVersionsResponseView::decode_or_fallback(&refused, 4).is_ok());
        let frame = [0, 0, 0, 7, 0, 35, 0, 0, 0, 0];
        assert_eq!(frame::decode_response::<ApiVersionsRequest<'_>>(&frame, 4).unwrap().0, 7);
        assert!(frame::decode_response::<ApiVersionsRequest<'_>>(&frame[..3], 4).is_err());
        let mut table = InFlight::<2>::new();
        for turn in [&b"\0\x12\0\x04\0\0\0\x07\xff\xff\0"[..], b"\0\x11\0\0\0\0\0\x07\xff\xff", b"token", b"\0"] {
            write!(Nowhere, "{:?} {:?} {:?}", table.request(turn), table.request(turn), gets_response(turn)).unwrap();
            write!(Nowhere, "{:?} {table:?}", table.response(&[0, 0, 0, 7, 0, 35, 0, 0, 0, 0])).unwrap();
        }
        table.iter().for_each(drop);
        let mut table = InFlight::<2>::new();
        table.request(request).unwrap();
        let Ok(Received::Response(response)) = table.response(&frame) else { panic!("no response") };
        assert_eq!(response.split(&frame).unwrap().1.len(), 6);
        let mut ids = ClientIds::<2>::new();
        ids.request(b"\0\x12\0\x09\0\0\0\x07\0\x03abc\0");
        write!(Nowhere, "{ids:?} {:?} {:?}", ids.client_id(), ids.client_instance_id()).unwrap();
        write!(Nowhere, "{:?}", RequestHeaderView::of_any_version(request)).unwrap();
        let id: Uuid = "ESIzRFVmdwmImaq7zN3uCQ".parse().unwrap();
        write!(Nowhere, "{id} {id:#} {id:?} {:?}", Str::from("a\u{7}")).unwrap();
    });
    println!("{vectors} vectors, {events} events, sum {}", sum.0);
    assert!(vectors >= 3400 && events > vectors);
}

#[test]
fn encoding_by_the_table_does_not_allocate() {
    let (mut good, mut bad) = (0, 0);
    let mut buf = [0; 512];
    armed(|| {
        for message in Message::all() {
            for version in message.schema().versions() {
                match message.encode(version, (), &mut buf) {
                    Ok(n) => {
                        good += 1;
                        assert_eq!(skip(message.schema(), &buf[..n], version), Ok(n));
                    }
                    Err(error) => {
                        bad += 1;
                        write!(Nowhere, "{error} {error:?}").unwrap();
                    }
                }
                if let Err(error) = message.encode(version, (), &mut []) {
                    write!(Nowhere, "{error}").unwrap();
                }
            }
        }
    });
    assert!(good > 500, "{good} good, {bad} bad");
}

#[test]
fn facts_and_frames_do_not_allocate() {
    let mut sum = Sum::default();
    armed(|| {
        for message in Message::all() {
            let (schema, names) = (message.schema(), message.names());
            schema.versions().for_each(|version| calls::facts(schema, names, version));
            assert!(schema.api_key.is_none_or(|api| Message::of(api, schema.kind) == Some(message)));
            for node in schema.struct_ids() {
                for (_, number) in schema.fields(node).iter().zip(0..) {
                    let id = kafka_view::FieldId { struct_id: node, field: number };
                    assert!(schema.field(id).is_some() && names.field_info(id).is_some() && names.field(id).is_some());
                }
            }
            assert!(!schema.has_version(-1));
            assert_eq!(message.name(), names.message());
            assert!(schema.split_version(&[0x7f; 2]).is_ok() && schema.split_version(&[0xff; 2]).is_err());
        }
        for number in 0..100 {
            let (api, code) = (ApiKey(number), ErrorCode(number));
            sum.add(api.name().and_then(ApiKey::from_name).map_or(0, |api| api.0));
            calls::api_key_and_error_code(api, code, 5);
        }
        assert!(Message::of(ApiKey::FETCH, MessageKind::Header).is_none());
        for kind in [frame::FrameKind::Request, frame::FrameKind::Response, frame::FrameKind::Raw] {
            for bytes in [&[0, 0, 0, 9, 1][..], &[0, 0], &[0xff; 9], &[0, 0, 0, 1, 0], &[0x7f; 5]] {
                if let Err(error) = frame::split(bytes, kind, 100) {
                    write!(Nowhere, "{error} {:?} {}", error.shifted(4), error.is_incomplete()).unwrap();
                }
                sum.add(kind.min_len());
                sum.add(varint::unsigned(bytes).map_or(0, |(number, _)| number));
                sum.add(varint::signed(bytes).map_or(0, |(number, _)| number));
                sum.add(varint::signed_long(bytes).map_or(0, |(number, _)| number));
                sum.add(kafka_view::records::crc32(bytes));
                sum.add(kafka_view::records::crc32c_append(1, bytes));
                sum.add(kafka_view::records::crc32c_portable(bytes));
                sum.add(kafka_view::records::partition_for_key(bytes, 9).unwrap_or_default());
                let text = Str::from(bytes);
                sum.add(text.as_bytes().len() + text.to_str().map_or(0, str::len));
            }
        }
        let refused = [0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 3];
        let (view, ..) = ApiVersionsResponseView::decode_or_fallback(&refused, 4).unwrap();
        assert_eq!(ApiVersionsResponseView::answered_version(&refused, 4), 0);
        assert_eq!(view.common_version(ApiKey::API_VERSIONS), Some(3));
        assert!(view.api_keys.iter().all(|api| api.narrowed().is_some() && api.common_version() == Some(3)));
        let mut table = InFlight::<2, u8>::new();
        table.request_with(b"\0\x12\0\x04\0\0\0\x07\xff\xff\0", 1).unwrap();
        write!(Nowhere, "{:?} {:?}", table.request_kind(), table.response_kind()).unwrap();
        assert_eq!(table.len(), 1);
        assert!(table.forget_oldest().is_some() && table.is_empty());
        // A path of every kind of field.
        let message = Message::from_name("FetchResponse").unwrap();
        sum.add(locate(message.schema(), &[0; 64], 16, 9).segments().len());
    });
    assert!(sum.0 > 0);
}

/// Reads each stored record of the vectors through `Topic` and the enums, whole and truncated, and stores it again.
#[test]
fn stored_records_do_not_allocate() {
    use kafka_view::storage::{
        cluster_metadata, consumer_offsets, producer_snapshot, remote_log_metadata, share_group_state,
        transaction_state,
    };

    let (mut stored, mut refused) = (0, 0);
    let mut buf = vec![0; 1 << 12];
    // A key of each type of each topic, with empty fields.
    macro_rules! stubs {
        ($key:ty) => {{
            let stub = |record_type| (2..27).map(move |n| [&[0, record_type][..], &[0; 24]].concat()[..n].to_vec());
            let of_type = |record_type| stub(record_type).find(|stub| <$key>::decode(stub).is_ok());
            (0..24).filter_map(of_type).collect::<Vec<_>>()
        }};
    }
    let group_stubs = stubs!(consumer_offsets::GroupKey<'_>);
    let share_stubs = stubs!(share_group_state::ShareKey<'_>);
    let transaction_stubs = stubs!(transaction_state::TransactionKey<'_>);
    for (_, row, _) in vectors::OF_MESSAGES.iter() {
        let Some(framed) = row["framed"].as_str().map(|framed| hex::decode(framed).unwrap()) else { continue };
        armed(|| {
            for bytes in [&framed[..], &framed[..framed.len() / 2], &framed[..1]] {
                macro_rules! coordinator {
                    ($($key:ty, $stubs:ident);+) => { $(
                        match <$key>::decode(bytes) {
                            Ok(key) => {
                                write!(Nowhere, "{key:?} {}", key.record_type()).unwrap();
                                stored += usize::from(key.store(&mut buf).is_ok());
                            }
                            Err(error) => {
                                write!(Nowhere, "{error}").unwrap();
                                refused += 1;
                            }
                        }
                        for key in $stubs.iter().map(|stub| <$key>::decode(stub).unwrap()) {
                            match key.value(bytes) {
                                Ok(value) => {
                                    write!(Nowhere, "{value:?}").unwrap();
                                    stored += usize::from(value.store(&mut buf).is_ok());
                                }
                                Err(_) => refused += 1,
                            }
                        }
                    )+ };
                }
                macro_rules! framed {
                    ($($record:ty),+) => { $(
                        match <$record>::decode(bytes) {
                            Ok(record) => {
                                write!(Nowhere, "{record:?} {}", record.record_type()).unwrap();
                                stored += usize::from(record.store(&mut buf).is_ok());
                            }
                            Err(_) => refused += 1,
                        }
                    )+ };
                }
                coordinator! {
                    consumer_offsets::GroupKey<'_>, group_stubs;
                    share_group_state::ShareKey<'_>, share_stubs;
                    transaction_state::TransactionKey<'_>, transaction_stubs
                }
                framed! { cluster_metadata::MetadataRecord<'_>, remote_log_metadata::RemoteLogRecord<'_> }
                if let Ok(snapshot) = producer_snapshot(bytes) {
                    let value = kafka_view::messages::producer_snapshot::ProducerSnapshot::from(snapshot);
                    stored += usize::from(value.store(1, &mut buf).is_ok());
                }
                for topic in
                    [Topic::ConsumerOffsets, Topic::ShareGroupState, Topic::TransactionState, Topic::ClusterMetadata]
                {
                    let value = topic.value(topic.has_keys().then_some(3), bytes);
                    write!(Nowhere, "{:?} {value:?}", topic.key(bytes)).unwrap();
                }
            }
        });
    }
    assert!(stored > 1000 && refused > 1000, "{stored} stored, {refused} refused");
}

/// zstd allocates in this build, so `tests/heap-free` covers it. With the feature `native`, gzip allocates too. The wrapper
/// `.ci/small` overrides that feature.
fn is_heap_free(codec: Codec) -> bool {
    match codec {
        Codec::Gzip => cfg!(any(kafka_view_portable, not(feature = "native"))),
        codec => codec != Codec::Zstd,
    }
}

/// A frame from liblz4, with linked blocks and both checksums. It states `content_size` unless that is 0.
fn linked_lz4(content: &[u8], content_size: usize) -> Vec<u8> {
    let preferences = lz4f::PreferencesBuilder::new()
        .block_mode(lz4f::BlockMode::Linked)
        .block_checksum(lz4f::BlockChecksum::Enabled)
        .content_checksum(lz4f::ContentChecksum::Enabled)
        .content_size(content_size)
        .build();
    let mut encoder = lz4f::WriteCompressor::new(Vec::new(), preferences).unwrap();
    encoder.write_all(content).unwrap();
    encoder.into_inner()
}

/// gzip, snappy and lz4 work in memory that the caller owns, for any input.
#[test]
fn codecs_do_not_allocate() {
    let content: Vec<u8> = (0..300_000u32).map(|i| (i.wrapping_mul(2_654_435_761) >> 29) as u8).collect();
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::default());
    gzip.write_all(&content).unwrap();
    let mut xerial = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
    for chunk in content.chunks(32 << 10) {
        let block = snap::raw::Encoder::new().compress_vec(chunk).unwrap();
        xerial.extend((block.len() as u32).to_be_bytes());
        xerial.extend(block);
    }
    let raw = snap::raw::Encoder::new().compress_vec(&content).unwrap();
    let inputs = [
        (Codec::Gzip, gzip.finish().unwrap(), 40 << 10),
        (Codec::Lz4, linked_lz4(&content, content.len()), 128 << 10),
        (Codec::Snappy, xerial, 32 << 10),
        (Codec::Snappy, raw, content.len()),
    ];
    let (mut buf, mut out) = (vec![0; content.len()], vec![0; content.len()]);
    for codec in [Codec::None, Codec::Snappy, Codec::Lz4] {
        armed(|| {
            let len = compress(codec, &content, &mut out).unwrap();
            assert_eq!(decompress(codec, &out[..len], &mut buf), Ok(&content[..]));
            let error = compress(codec, &content, &mut out[..len - 1]).unwrap_err();
            write!(Nowhere, "{error} {error:?}").unwrap();
        });
    }
    for (codec, input, window) in inputs.into_iter().filter(|(codec, ..)| is_heap_free(*codec)) {
        armed(|| {
            assert_eq!(decompress(codec, &input, &mut buf), Ok(&content[..]));
            let (mut sum, mut wrong) = (0, 0);
            let (mut rest, mut stream) = (&input[..], Decompressor::new(&mut buf[..window], u64::MAX));
            stream.start(codec).unwrap();
            while stream.fill(&mut rest).unwrap() {
                assert!(!stream.unread().is_empty() && stream.position() == sum as u64);
                sum += stream.take(usize::MAX).len();
            }
            assert!(codec.can_decompress() && (codec.can_compress() || codec == Codec::Gzip));
            assert_eq!(Codec::from_id(codec.id()), codec);
            assert!(Decompressor::new(&mut buf[..window], 9).start_with_magic(1, codec).is_ok());
            assert_eq!(sum, content.len());
            for at in (0..input.len()).step_by(input.len() / 30) {
                let error = decompress(codec, &input[..at], &mut buf).unwrap_err();
                write!(Nowhere, "{error} {error:?}").unwrap();
                wrong += 1;
            }
            assert!(wrong >= 30);
        });
    }
}

/// Counts the records up to the end or to the first error.
fn drain(batch: &RecordBatch<'_>, window: &mut [u8]) -> (usize, Result<(), ReadError>) {
    let mut count = 0;
    let mut decompressor = Decompressor::new(window, 1 << 20);
    let mut reader = match RecordReader::new(batch, &mut decompressor) {
        Ok(reader) => reader,
        Err(error) => return (0, Err(error)),
    };
    loop {
        match reader.next_record() {
            Ok(Some(record)) => {
                write!(Nowhere, "{record:?}").unwrap();
                count += 1;
            }
            Ok(None) => return (count, Ok(())),
            Err(error) => {
                write!(Nowhere, "{error} {error:?} {reader:?} {}", reader.position()).unwrap();
                return (count, Err(error));
            }
        }
    }
}

/// Tests [`RecordReader`] with every codec that needs no heap, on complete and truncated payloads.
#[test]
fn a_record_reader_does_not_allocate() {
    const RECORDS: usize = 500;
    let mut plain = vec![0; 1 << 20];
    let mut builder = RecordBatchBuilder::new(&mut plain, BatchSettings::default()).unwrap();
    for i in 0..RECORDS {
        let value: Vec<u8> = (0..i % 300).map(|n| (n * i % 11) as u8).collect();
        let record = NewRecord { timestamp: 5, value: Some(&value), ..Default::default() };
        builder.push(&record).unwrap();
    }
    let plain = builder.finish().unwrap();
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::default());
    gzip.write_all(plain.payload()).unwrap();
    let mut xerial = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
    for chunk in plain.payload().chunks(4 << 10) {
        let block = snap::raw::Encoder::new().compress_vec(chunk).unwrap();
        xerial.extend((block.len() as u32).to_be_bytes());
        xerial.extend(block);
    }
    let (mut out, mut window) = (vec![0; 1 << 20], vec![0; 200 << 10]);
    let payloads = [
        (Codec::None, plain.payload().to_vec()),
        (Codec::Gzip, gzip.finish().unwrap()),
        (Codec::Lz4, linked_lz4(plain.payload(), 0)),
        (Codec::Snappy, xerial),
    ];
    for (codec, payload) in payloads.into_iter().filter(|(codec, _)| is_heap_free(*codec)) {
        let (mut cuts, mut refused, mut some) = (0, 0, 0);
        let (whole, narrow) = armed(|| {
            let mut whole = ((0, Ok(())), (0, Ok(())));
            for len in (1..payload.len()).step_by(payload.len() / 30).chain([payload.len()]) {
                let make = |_: &[u8], room: &mut [u8]| {
                    room[..len].copy_from_slice(&payload[..len]);
                    Ok::<_, BuildError>(len)
                };
                let batch = plain.with_payload(codec, &mut out, make).unwrap();
                let (count, result) = drain(&batch, &mut window);
                if len == payload.len() {
                    // The error for a small window does not allocate either.
                    whole = ((count, result), drain(&batch, &mut window[..100]));
                } else {
                    cuts += 1;
                    refused += usize::from(result.is_err());
                    some += usize::from(count > 0);
                }
            }
            whole
        });
        // A panic would allocate, so the results are checked outside of `armed`.
        assert_eq!(whole, (RECORDS, Ok(())), "{codec}");
        assert!(narrow.1.is_err(), "{codec}");
        let make = |_: &[u8], room: &mut [u8]| {
            room[..payload.len()].copy_from_slice(&payload);
            Ok::<_, BuildError>(payload.len())
        };
        let batch = plain.with_payload(codec, &mut out, make).unwrap();
        let partitions = [PartitionData { records: Some(batch.as_bytes().into()), ..Default::default() }];
        let topics = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
        let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
        let mut body = vec![0; response.encoded_len(1).unwrap()];
        response.encode(1, &mut body).unwrap();
        assert_eq!(armed(|| records_in_chunks(&body, &mut window)), RECORDS, "{codec}");
        assert!(cuts >= 30 && refused == cuts && some > 0, "{codec} {cuts} {refused} {some}");
    }
}

/// Every magic, control records, the builder, changes in place, records through a window, and their errors.
#[test]
fn records_do_not_allocate() {
    let mut buf = vec![0; 1 << 16];
    let mut out = vec![0; 1 << 16];
    let (mut records, mut wrappers, mut controls, mut errors, mut looks) = (0, 0, 0, 0, 0);
    for mut bytes in vectors::rows("records/batches.jsonl").iter().map(vectors::bytes_of) {
        // Any bytes can stand in for decompressed ones.
        let inner = bytes.clone();
        armed(|| {
            for batch in Batches::new(&bytes).flatten() {
                batch.verify_crc_with(kafka_view::records::crc32c).or(batch.verify_crc()).unwrap();
                write!(Nowhere, "{batch:?} {:?}", batch.records()).unwrap();
                calls::look(&batch);
                looks += 1;
                if batch.magic() < 2 && batch.codec() != Codec::None {
                    for record in batch.records_in(&inner).into_iter().flatten() {
                        write!(Nowhere, "{record:?}").unwrap();
                        wrappers += 1;
                    }
                }
                errors += usize::from(Record::decode_prefix(&batch.payload()[..batch.payload().len() / 2]).is_err());
                assert_eq!(batch.header().size(), batch.size());
                let settings = BatchSettings::of(&batch);
                let Ok(mut builder) = RecordBatchBuilder::new(&mut buf, settings) else { continue };
                for record in batch.records().into_iter().flatten() {
                    let record = record.unwrap();
                    assert!(record.headers.is_empty() || record.headers.as_bytes().len() >= record.headers.len());
                    assert!(ControlType::of_key(record.key).is_ok() || record.control().is_err());
                    let header = [RecordHeader::new("h", None)];
                    let new = NewRecord::from(record);
                    assert!(
                        builder.size_with(&NewRecord { headers: (&header).into(), ..new }).unwrap() > builder.size()
                    );
                    if let (true, Ok(control)) = (batch.is_control(), record.control()) {
                        write!(Nowhere, "{control:?}").unwrap();
                        let view_type = control.control_type();
                        let control = ControlRecord::from_view(control).unwrap();
                        assert_eq!(control.control_type(), view_type);
                        assert!(view_type.name().is_some());
                        assert!(builder.size_with_control(record.timestamp, &control).unwrap() > builder.size());
                        builder.push_control(record.timestamp, &control).unwrap();
                        controls += 1;
                    } else if record.timestamp >= -1 && batch.magic() == 2 {
                        builder.push(&new).unwrap();
                        records += 1;
                    }
                }
                write!(Nowhere, "{:?}", RecordBatchBuilder::size_of(settings, [NewRecord::default()])).unwrap();
                let suspended = builder.suspend();
                write!(Nowhere, "{suspended:?} {} {}", suspended.size(), suspended.count()).unwrap();
                let builder = RecordBatchBuilder::resume(&mut buf, suspended).unwrap();
                let Ok(built) = builder.finish_with(kafka_view::records::crc32c) else { continue };
                let payload = built.with_payload(Codec::Lz4, &mut out, |payload, room| {
                    room[..payload.len()].copy_from_slice(payload);
                    Ok::<_, BuildError>(payload.len())
                });
                assert_eq!(payload.unwrap().size(), built.size());
                assert!(built.compress(Codec::Snappy, &mut out).unwrap().size() <= built.size());
                let make = |payload: &[u8], room: &mut [u8]| {
                    room[..payload.len()].copy_from_slice(payload);
                    Ok::<_, BuildError>(payload.len())
                };
                let copy = built.with_payload_and_crc(Codec::None, &mut out, make, kafka_view::records::crc32c);
                assert_eq!(copy.unwrap().as_bytes(), built.as_bytes());
            }
            if let Ok(mut batch) = RecordBatchMut::new(&mut bytes) {
                batch.set_base_offset(5);
                batch.set_partition_leader_epoch(6);
                batch.set_max_timestamp(TimestampType::LogAppend, 7);
                batch.set_max_timestamp_with(TimestampType::LogAppend, 8, kafka_view::records::crc32c);
                batch.set_producer(1, 2, 3).unwrap();
                batch.set_producer_with(-2, 2, 3, kafka_view::records::crc32c).unwrap_err();
                write!(Nowhere, "{batch:?} {}", batch.as_bytes().len()).unwrap();
            }
            let cut = &bytes[..bytes.len().saturating_sub(1)];
            let mut batches = Batches::new(cut);
            for batch in batches.by_ref() {
                write!(Nowhere, "{batch:?}").unwrap();
            }
            assert_eq!(batches.consumed() + batches.rest().len(), cut.len());
        });
    }
    assert!(looks > 100, "{looks}");
    assert!(records > 200 && wrappers > 10 && controls > 10 && errors > 10, "{records} {wrappers} {controls} {errors}");
}

/// And neither do the parts of structs that the cursor returns.
#[test]
fn read_committed_does_not_allocate() {
    let (mut seen, mut partitions, mut table) = (0, 0, [0; 64]);
    for row in vectors::rows("messages/Fetch.jsonl").iter().filter(|row| row["message"] == "FetchResponse") {
        let (version, bytes) = (vectors::version_of(row), vectors::bytes_of(row));
        armed(|| {
            let response = FetchResponseView::decode(&bytes, version).unwrap();
            for event in Events::<FetchResponseView<'_>>::new(&bytes, version).unwrap() {
                let FetchResponseEvent::PartitionData(part) = event.unwrap() else { continue };
                partitions += usize::from(part.is_start());
                assert_eq!(part.whole().is_some(), part.is_start() && part.is_end());
            }
            for partition in response.responses.iter().flat_map(|topic| topic.partitions) {
                let aborted = partition.aborted_transactions.unwrap_or_default();
                let mut filter = ReadCommitted::new(aborted, &mut table).unwrap();
                for batch in partition.records.unwrap_or_default().batches().flatten() {
                    seen += usize::from(filter.admits(&batch) == Ok(filter.admits_header(&batch)));
                }
            }
        });
    }
    assert!(seen > 10 && partitions > 10, "{seen} {partitions}");
}

/// Changes every name, leaves out every third element with one, and looks at the ends of arrays.
#[derive(Default)]
struct Changes {
    names: usize,
    arrays: usize,
}

impl Editor for Changes {
    fn field(&mut self, field: &mut Field<'_, '_>) {
        write!(Nowhere, "{field:?} {:?} {:?} {:?}", field.entity(), field.id(), field.broker_id()).unwrap();
        let Value::String(name) = field.value() else { return };
        self.names += 1;
        match self.names % 3 {
            0 => field.remove_element(),
            1 => field.replace_pieces(&[b"tenant.", name.as_bytes()]),
            _ => field.replace(name),
        }
    }
    fn end_of_array(&mut self, array: &mut Array<'_, '_>) {
        write!(Nowhere, "{array:?} {:?} {:?}", array.id(), array.entity()).unwrap();
        let len = array.len();
        self.arrays += usize::from(array.is_empty() == (len == 0));
        if array.entity() == Some(Entity::TopicName) {
            array.push(&Str::from("added"));
        }
    }
}

#[test]
fn rewriting_does_not_allocate() {
    let entities = Entity::RENAMING;
    let mut rewriter = Rewriter::with_editor(entities, Changes::default());
    let (mut out, mut selected, mut changed, mut errors) = (vec![0; 1 << 16], 0, 0, 0);
    for (message, version, bytes) in vectors::bodies() {
        armed(|| {
            let mut select = Select::new(message.schema(), &bytes, version, entities).unwrap();
            selected += select.by_ref().map(Result::unwrap).count();
            write!(Nowhere, "{select:?} {}", select.path().with(message.names())).unwrap();
            errors += usize::from(first_error(message.schema(), &bytes, version).unwrap().is_some());
            match rewriter.message(message.schema(), version, &bytes, &mut out) {
                Ok(len) => changed += usize::from(len.is_some()),
                Err(error) => write!(Nowhere, "{error} {error:?} {:?}", error.needed()).unwrap(),
            }
        });
    }
    assert!(selected > 500 && changed > 200 && errors > 50, "{selected} {changed} {errors}");
    let Changes { names, arrays } = *rewriter.editor();
    assert!(names >= selected / 2 && arrays > 200, "{names} {arrays}");

    let heartbeat = b"\0\0\0\x13\0\x0c\0\0\0\0\0\x07\xff\xff\0\x01g\0\0\0\0\0\0";
    let (frame, mut memory) = (&heartbeat[4..], [0; 64]);
    let mut rewriter = Rewriter::new(entities, |field| field.replace("group"));
    armed(|| {
        assert_eq!(rewriter.request(frame, &mut out), Ok(Some(heartbeat.len() + 4)));
        assert_eq!(rewriter.response(ApiKey::HEARTBEAT, 0, b"\0\0\0\x07\0\0", &mut out), Ok(None));
        let mut window = Window::new(&mut memory);
        window.space()[..heartbeat.len()].copy_from_slice(heartbeat);
        window.filled(heartbeat.len());
        assert!(ChunkedRewrite::response(ApiKey::HEARTBEAT, 0, window.unread(), 100).is_ok());
        let mut request = ChunkedRewrite::request(window.unread(), 100).unwrap();
        let piece = request.next(&mut rewriter, &mut window, &mut out).unwrap();
        assert!(matches!(piece, Piece::Send(bytes) if bytes.len() == heartbeat.len() + 4));
        request.passed(request.passing());
        assert_eq!(request.left(), 0);
    });
}

#[test]
fn validating_and_padding_in_chunks_do_not_allocate() {
    let heartbeat = b"\0\0\0\x13\0\x0c\0\0\0\0\0\x07\xff\xff\0\x01g\0\0\0\0\0\0";
    let body = &heartbeat[14..];
    let schema = Message::from_name("HeartbeatRequest").unwrap().schema();
    armed(|| {
        let mut select = kafka_view::schema::ChunkedSelect::new(schema, body.len(), 0, Entity::NAMES).unwrap();
        assert_eq!(select.read(&body[..4], body.len(), |_| Ok::<_, kafka_view::DecodeError>(())), Ok(3));
        assert!(select.remaining(Entity::NAMES).is_zero() && !select.is_complete());

        assert!(rewrite::PaddedRewrite::response(ApiKey::HEARTBEAT, 0, heartbeat, 100, &[]).is_ok());
        let mut request = rewrite::PaddedRewrite::request(heartbeat, 100, Entity::NAMES).unwrap();
        let rename = |field: &mut Field<'_, '_>| {
            field.replace("group");
            Ok::<_, rewrite::RewriteError>(())
        };
        let mut sent = 0;
        while !request.is_complete() {
            sent += request.passing();
            request.passed(request.passing());
            let mut memory = *heartbeat;
            let mut window = Window::new(&mut memory[heartbeat.len() - request.left()..]);
            window.filled(request.left());
            if let Piece::Send(bytes) = request.next(&mut window, &mut [0; 8], |_| 10, rename).unwrap() {
                sent += bytes.len();
            }
        }
        assert_eq!(sent, heartbeat.len() + 10);
    });
}

#[test]
fn addresses_and_versions_do_not_allocate() {
    let mut out = [0; 64];
    let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
        let Some(address) = field.address() else { return };
        write!(Nowhere, "{address:?}").unwrap();
        field.replace_address("proxy", 1);
    });
    armed(|| {
        let coordinator = b"\0\0\0\x07\0\0\0\0\0\x01\0\x01b\0\0\x23\x84";
        assert_eq!(rewriter.response(ApiKey::FIND_COORDINATOR, 0, coordinator, &mut out), Ok(Some(25)));
        assert!(!ApiVersionsResponseView::SCHEMA.has_entity(Entity::Host, 3));

        let request = b"\0\0\0\x08\0\x12\0\x63\0\0\0\x07";
        assert!(rewrite::mask_api_versions(request).is_some());
        let refusal = rewrite::refuse_api_versions(RequestHeaderView::preamble(&request[4..]).unwrap()).unwrap();
        assert_eq!(rewrite::narrow_api_versions(&refusal[4..], 99, ApiKey::versions, &mut out), Ok(refusal.len()));
    });
}

/// Reads the preamble of a response and skips its body through a small window.
#[test]
fn skipping_does_not_allocate() {
    let mut body = vec![0, 0, 0, 7, 0, 35, 0, 0, 0, 0];
    body.splice(0..0, (body.len() as u32).to_be_bytes());
    let mut memory = [0; 9];
    armed(|| {
        let mut window = Window::new(&mut memory);
        assert_eq!(window.capacity(), 9);
        window.space().copy_from_slice(&body[..9]);
        window.filled(9);
        let front = frame::response_preamble(window.unread(), ApiKey::API_VERSIONS, 0, 100).unwrap();
        window.consume(front.size);
        let mut stream = ChunkedEvents::<ApiVersionsResponseView<'_>>::new(front.body_len, 0).unwrap();
        stream.skip_batch();
        assert!(!stream.skip_rest(&mut window));
        assert_eq!((stream.position(), stream.left()), (1, 5));
        window.space()[..5].copy_from_slice(&body[9..]);
        window.filled(5);
        assert!(stream.skip_rest(&mut window));
    });
}

#[test]
fn payloads_in_chunks_do_not_allocate() {
    use kafka_view::messages::share_fetch::ShareFetchResponseView;
    use kafka_view::records::{BatchHeader, ChunkedPayload, HEADER_LEN};
    let body = &include_bytes!("../../examples/data/share-fetch-response.bin")[9..];
    let (mut memory, mut output) = (body.to_vec(), [0; 512]);
    armed(|| {
        let (mut window, mut decompressor) = (Window::new(&mut memory), Decompressor::new(&mut output, 512));
        window.filled(body.len());
        let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        assert_eq!([(); 3].map(|()| events.next_part(&mut window).unwrap().1), [0, 0, 282]);
        let (header, _) = BatchHeader::decode_prefix(&body[events.position() - 282..]).unwrap();
        window.consume(HEADER_LEN);
        let mut payload = ChunkedPayload::new(&header);
        assert!(payload.verify_crc().is_err());
        let records = payload.decompress(&mut window, &mut decompressor).unwrap().unwrap();
        assert_eq!(header.decode_record(records).unwrap().0.timestamp, header.base_timestamp());
        assert_eq!((payload.take(&mut window).len(), payload.left(), payload.verify_crc()), (0, 0, Ok(())));
    });
}

#[test]
fn framing_a_batch_in_place_does_not_allocate() {
    use kafka_view::records::{Batches, HEADER_LEN, ProduceHeader, RecordPrefix};
    armed(|| {
        let prefix = RecordPrefix { timestamp_delta: 64, offset_delta: 0, content_len: 3 };
        let mut bytes = [0; HEADER_LEN + 8];
        assert_eq!((prefix.write(&mut [0; 4]), prefix.write(&mut bytes[HEADER_LEN..])), (None, Some(5)));
        assert_eq!(RecordPrefix::read(&bytes[HEADER_LEN..]), Some((prefix, 5)));
        let header = ProduceHeader {
            codec: kafka_view::compression::Codec::None,
            records_count: 1,
            base_timestamp: 1,
            max_timestamp: 65,
            producer_id: 2,
            producer_epoch: 3,
            base_sequence: 4,
        };
        header.seal(&mut bytes).unwrap();
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        let record = batch.records().unwrap().next().unwrap().unwrap();
        assert_eq!((batch.verify_crc(), record.timestamp, record.sequence), (Ok(()), 65, Some(4)));
    });
}

#[cfg(feature = "embedded-io")]
#[test]
fn sockets_do_not_allocate() {
    use kafka_view::io;
    let bytes = [0, 0, 0, 10, 0, 0, 0, 7, 0, 35, 0, 0, 0, 0];
    let (mut memory, mut sent) = ([0; 64], [0; 64]);
    armed(|| {
        let mut window = Window::new(&mut memory);
        let frame = io::read_frame(&mut &bytes[..], &mut window, frame::FrameKind::Response, 100).unwrap();
        assert_eq!(frame, &bytes[4..]);
        let front = io::read_response_preamble(&mut &bytes[..], &mut window, ApiKey::API_VERSIONS, 0, 100).unwrap();
        assert_eq!((front.correlation_id, front.body_len), (7, 6));
        assert!(io::send(&mut &mut sent[..], &mut &bytes[..]).is_ok());
        let mut buf = [0; 64];
        let request = ApiVersionsRequest::default();
        let mut pieces = frame::request_pieces(&request, 0, 1, None, &mut buf).unwrap();
        assert!(io::send_pieces(&mut &mut [0; 64][..], &mut pieces).is_ok());
        assert!(matches!(io::fill(&mut &[][..], &mut window), Err(io::IoError::Closed)));
    });
}
