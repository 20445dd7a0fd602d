//! Proves that nothing panics or allocates. The panic handler calls an undefined function, so this program links only if
//! the optimizer finds that every panic is unreachable. It has no allocator. Every entry point gets bytes that are unknown
//! to the compiler, and its results are used.
//!
//! | entry points | where |
//! |---|---|
//! | every message: decode, view to value, encode, cursor, `Debug` | `each_type` |
//! | parts of structs in events | `parts` |
//! | every message through its table: visit, skip, walk, locate, encode | `main` |
//! | arrays from iterators and closures, answers to OffsetFetch | `generated` |
//! | tables and names | `facts` |
//! | batches and records of every magic, control records, compression, the decompressor and the reader around it | `records`, `look`, `read`, `codecs` |
//! | the builder, changes in place, read committed | `rebuild`, `change`, `committed` |
//! | records that brokers store: keys, values, `Topic`, `Store` | `stored` |
//! | frames, headers, requests in flight | `main`, `in_flight`, `in_pieces` |
//! | changing any message on its way, whole and in chunks | `rewrite` |
//! | both halves of a relay | `relaying` |
//! | names, ids, numbers, checksums, errors | `main` |
//!
//! `tests/repo/proofs.rs` checks that this program calls every public function. The proof leaves out:
//!
//! - the code of `lz4_flex`, `miniz_oxide` and `twox-hash`, which `stubs/` replaces;
//! - the features `alloc`, `zstd`, `crc-fast`, `defmt` and `embedded-io-async`;
//! - generic functions with other type arguments than those used here;
//! - the code for hosts with a `usize` of 32 bits;
//! - the CRC-32 without a table, which microcontrollers use unless they have the feature `gzip`;
//! - overflow checks and debug assertions, which a release build does not have, and stack overflow.
#![no_std]
#![no_main]
#![cfg_attr(feature = "bad", allow(dead_code, unused_imports, unused_macros))]

mod calls;
mod clients;
#[expect(dead_code, reason = "this only shows that the example compiles without `std` and `alloc`")]
#[path = "../../../examples/offset_fetch/connection.rs"]
mod connection;
mod editing;
mod generated;
mod relaying;

use calls::{api_key_and_error_code, facts, look};
use core::fmt::{self, Write as _};
use core::hint::black_box;
use kafka_view::compression::{Codec, Decompressor, compress, decompress};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::in_flight::{ClientIds, InFlight, Received, gets_response};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse, ApiVersionsResponseView};
use kafka_view::messages::fetch::{FetchResponse, FetchResponseEvent, FetchResponseView};
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::producer_snapshot::ProducerSnapshot;
use kafka_view::records::{
    BatchSettings, Batches, BuildError, ControlRecord, ControlType, NewRecord, ReadCommitted, Record, RecordBatch,
    RecordBatchBuilder, RecordBatchMut, RecordHeader, RecordIter, RecordReader, TimestampType,
};
use kafka_view::rewrite::{self, Array, ChunkedRewrite, Editor, Field, RewriteError, Rewriter};
use kafka_view::schema::{self, Entity, FieldInfo, FieldType, Secret, Select, Strict, Tree, Value, Walk};
use kafka_view::storage::cluster_metadata::MetadataRecord;
use kafka_view::storage::consumer_offsets::GroupKey;
use kafka_view::storage::producer_snapshot;
use kafka_view::storage::remote_log_metadata::RemoteLogRecord;
use kafka_view::storage::share_group_state::ShareKey;
use kafka_view::storage::transaction_state::TransactionKey;
use kafka_view::storage::{Store, Topic};
use kafka_view::{
    ApiKey, Decode, DecodeError, Encode, ErrorCode, Events, Records, Str, TaggedFields, Uuid, Visit, Visitor, Window,
    WithLifetime, frame, io, varint,
};

unsafe extern "C" {
    fn a_panic_is_reachable() -> !;
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    // SAFETY: a program with this call does not link.
    unsafe { a_panic_is_reachable() }
}

/// Bytes that are unknown to the compiler.
#[inline(never)]
fn input() -> &'static [u8] {
    static BYTES: [u8; 256] = [0; 256];
    black_box(&BYTES[..])
}

#[inline(never)]
fn number() -> i16 {
    black_box(0)
}

#[inline(never)]
fn output<T>(value: T) {
    black_box(&value);
}

/// Formats text without storing it.
struct Text;
impl fmt::Write for Text {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        output(text);
        Ok(())
    }
}

fn show(value: impl fmt::Debug) {
    output(write!(Text, "{value:?}"));
}

struct Fields;
impl Visitor for Fields {
    fn secret(&mut self, _: Secret) {}
    fn field(&mut self, name: &'static str, field_type: FieldType) {
        output((name, field_type));
    }
    fn unknown_tagged_fields(&mut self, fields: TaggedFields<'_>) {
        fields.iter().for_each(output);
        show(fields);
        output(fields.is_empty());
    }
    fn string(&mut self, value: Str<'_>) {
        output((value.to_str(), write!(Text, "{value}")));
        output((value.as_bytes(), value.len(), value.is_empty()));
    }
    fn records(&mut self, value: Records<'_>) {
        records(value);
    }
}

fn records(field: Records<'_>) {
    output((field.as_bytes(), field.len(), field.is_empty(), Batches::new(input())));
    let mut batches = field.batches();
    for batch in batches.by_ref() {
        show(batch);
        let Ok(batch) = batch else { continue };
        output((batch.verify_crc(), batch.assume_intact()));
        output((batch.verify_crc_with(|bytes| bytes.len() as u32), batch.payload(), BatchSettings::of(&batch)));
        if let Ok(records) = batch.records() {
            read(records);
        }
        if let Ok(records) = batch.records_in(input()) {
            read(records);
        }
        look(&batch);
        show(batch.header());
        let mut buf = black_box([0; 64]);
        let compressed = batch.with_payload(Codec::from_id(number() as u8), &mut buf, |payload, room| {
            output((payload, room));
            Ok::<_, BuildError>(usize::from(number().unsigned_abs()))
        });
        show(compressed);
        let make = |_: &[u8], _: &mut [u8]| Ok::<_, BuildError>(usize::from(number().unsigned_abs()));
        output(batch.with_payload_and_crc(Codec::None, &mut buf, make, |_| black_box(0)));
        rebuild(&batch);
        codecs(&batch);
    }
    output((batches.consumed(), batches.rest()));
}

/// Calls the code around the codecs' libraries, which the stubs in the folder `stubs` replace.
fn codecs(batch: &RecordBatch<'_>) {
    let (mut buf, limit) = (black_box([0; 64]), u64::from(number().unsigned_abs()));
    show(batch.decompress(&mut buf));
    match decompress(Codec::from_id(number() as u8), input(), &mut buf) {
        Ok(bytes) => output(bytes),
        Err(error) => output((write!(Text, "{error}"), error.kind.is_configuration())),
    }
    match compress(Codec::from_id(number() as u8), input(), &mut buf) {
        Ok(len) => output(len),
        Err(error) => output(write!(Text, "{error} {error:?}")),
    }
    show(batch.compress(Codec::from_id(number() as u8), &mut buf));
    let mut decompressor = Decompressor::new(&mut buf, limit);
    let mut payload = input();
    output((decompressor.start(batch.codec()), decompressor.start_with_magic(batch.magic(), batch.codec())));
    while let Ok(true) = decompressor.fill(&mut payload) {
        output((decompressor.unread(), decompressor.position()));
        output(decompressor.take(usize::from(number().unsigned_abs())));
        show(&decompressor);
    }
    if let Ok((header, rest)) = kafka_view::records::BatchHeader::decode_prefix(input()) {
        let mut memory = [0; 64];
        let mut window = black_box(Window::new(&mut memory));
        let mut payload = black_box(kafka_view::records::ChunkedPayload::new(&header));
        output(payload.decompress(&mut window, &mut decompressor));
        output((payload.take(&mut window), payload.left(), payload.verify_crc(), header.decode_record(rest)));
        show(payload);
        if let Some((prefix, _)) = kafka_view::records::RecordPrefix::read(rest) {
            output(black_box(prefix).write(black_box(&mut memory[..])));
        }
        if let Some(header) = black_box(None::<kafka_view::records::ProduceHeader>) {
            output(header.seal(black_box(&mut memory[..])));
        }
    }
    let mut records = match RecordReader::new(batch, &mut decompressor) {
        Ok(records) => records,
        Err(error) => return output(write!(Text, "{error} {error:?}")),
    };
    while let Ok(Some(record)) = records.next_record() {
        show(record);
    }
    show((records.position(), records));
}

fn in_flight() {
    let mut table = black_box(InFlight::<3, u64>::new());
    while black_box(true) {
        output((table.request_kind(), table.response_kind(), table.len(), table.is_empty()));
        output(table.is_token(input()));
        show(table.request_with(input(), u64::from(number().unsigned_abs())));
        let received = table.response(input());
        if let Err(error) = received {
            output(write!(Text, "{error} {error:?}"));
        }
        if let Ok(Received::Response(response)) = &received {
            show(response.split(input()));
        }
        output(received);
        table.iter().for_each(output);
        show(&table);
        output(table.forget_oldest());
    }
    show((InFlight::<1>::default().request(input()), gets_response(input())));
    let mut ids = black_box(ClientIds::<9>::new());
    ids.request(input());
    output((ids.client_id(), ids.client_instance_id()));
    show(ids);
}

fn read(records: RecordIter<'_>) {
    output(records.size_hint());
    for record in records {
        show(record);
        if let Ok(record) = record {
            output((record.offset, record.timestamp, record.key, record.value));
            record.headers.iter().for_each(output);
            output((record.headers.len(), record.headers.is_empty(), record.headers.as_bytes()));
            output(ControlType::of_key(record.key));
            let control = record.control();
            show(control);
            if let Ok(control) = control {
                output(control.control_type().name());
            }
        }
    }
}

fn rebuild(batch: &RecordBatch<'_>) {
    let mut buf = black_box([0; 64]);
    let settings = black_box(BatchSettings::of(batch));
    let mut builder = match RecordBatchBuilder::new(&mut buf, settings) {
        Ok(builder) => builder,
        Err(error) => return output(write!(Text, "{error} {error:?}")),
    };
    for record in batch.records().into_iter().flatten().flatten() {
        let headers = [RecordHeader::new(input(), Some(input()))];
        let with_headers = NewRecord { headers: (&headers).into(), ..record.into() };
        output((RecordBatchBuilder::size_of(settings, [record.into()]), builder.size_with(&record.into())));
        output((builder.push(&record.into()), builder.push(&with_headers)));
        if let Some(control) = record.control().ok().and_then(ControlRecord::from_view) {
            show(control);
            output((control.control_type(), builder.size_with_control(black_box(0), &control)));
            output(builder.push_control(black_box(0), &control));
        }
    }
    show(&builder);
    output((builder.size(), builder.count()));
    let suspended = black_box(builder.suspend());
    show(suspended);
    output((suspended.size(), suspended.count()));
    let mut other = black_box([0; 64]);
    let builder = match RecordBatchBuilder::resume(&mut other, suspended) {
        Ok(builder) => builder,
        Err(error) => return output(write!(Text, "{error} {error:?}")),
    };
    if black_box(true) {
        return show(builder.finish_with(|bytes| bytes.len() as u32));
    }
    show(builder.finish());
}

fn committed(response: FetchResponseView<'_>) {
    for partition in response.responses.iter().flat_map(|topic| topic.partitions) {
        let mut table = black_box([0; 8]);
        let aborted = partition.aborted_transactions.unwrap_or_default();
        output(ReadCommitted::table_len(aborted));
        match ReadCommitted::new(aborted, &mut table) {
            Ok(mut filter) => {
                show(&filter);
                for batch in partition.records.unwrap_or_default().batches().flatten() {
                    output((filter.admits(&batch), filter.admits_header(&batch)));
                }
            }
            Err(error) => output(write!(Text, "{error} {error:?}")),
        }
    }
}

fn change() {
    let mut bytes = black_box([0; 256]);
    if let Ok(mut batch) = RecordBatchMut::new(&mut bytes) {
        batch.set_base_offset(black_box(0));
        batch.set_partition_leader_epoch(black_box(0));
        batch.set_max_timestamp(black_box(TimestampType::Create), black_box(0));
        batch.set_max_timestamp_with(black_box(TimestampType::Create), black_box(0), |_| black_box(0));
        output(batch.set_producer(black_box(0), number(), black_box(0)));
        output(batch.set_producer_with(black_box(0), number(), black_box(0), |_| black_box(0)));
        show(&batch);
        output(batch.as_bytes());
    }
}

/// Records that brokers store, through the enums and `Topic`.
fn stored() {
    let mut buf = black_box([0; 64]);
    macro_rules! coordinator {
        ($($key:ident)+) => { $(
            if let Ok(key) = $key::decode(input()) {
                show(key);
                output((key.record_type(), key.store(&mut buf)));
                if let Ok(value) = key.value(input()) {
                    show(value);
                    output(value.store(&mut buf));
                }
            }
        )+ };
    }
    macro_rules! framed {
        ($($record:ident)+) => { $(
            if let Ok(record) = $record::decode(input()) {
                show(record);
                output((record.record_type(), record.store(&mut buf)));
            }
        )+ };
    }
    coordinator! { GroupKey ShareKey TransactionKey }
    framed! { MetadataRecord RemoteLogRecord }
    if let Ok(snapshot) = producer_snapshot(input()) {
        output(ProducerSnapshot::from(snapshot).store(number(), &mut buf));
    }
    let topics = [
        Topic::ConsumerOffsets,
        Topic::ShareGroupState,
        Topic::TransactionState,
        Topic::ClusterMetadata,
        Topic::RemoteLogMetadata,
    ];
    for topic in topics {
        output(topic.has_keys());
        show((topic, topic.key(input()), topic.value(black_box(None), input())));
    }
}

fn look_at_error(error: DecodeError) {
    output((error.is_incomplete(), error.frame_len(), error.shifted(usize::from(number().unsigned_abs()))));
    output(write!(Text, "{error} {error:?}"));
}

/// A tree that is unknown to the compiler.
#[derive(Clone, Copy)]
struct Any;
impl<'t> Tree<'t> for Any {
    fn value(self) -> Option<Value<'t>> {
        black_box(None)
    }
    fn elements(self) -> Option<usize> {
        black_box(None)
    }
    fn item(self, _: usize) -> Option<Self> {
        black_box(Some(Any))
    }
    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        black_box(info);
        black_box(None)
    }
    fn unknown_tagged_fields(self) -> TaggedFields<'t> {
        black_box(TaggedFields::default())
    }
}

macro_rules! each_type {
    ($($module:ident: $($view:ident),+;)+) => { $($( {
        type View = kafka_view::messages::$module::$view<'static>;
        type Value = <View as Decode<'static>>::Value;
        output(View::decode_prefix(input(), number()).map(|(view, rest)| (view, rest.len())));
        if let Ok(view) = View::decode(input(), number()) {
            show(view);
            view.visit(number(), &mut Fields);
            let value = black_box(Value::from(view));
            show(value);
            let mut buf = black_box([0; 64]);
            output(value.encoded_len(number()));
            output(value.encode(number(), &mut buf));
            output(value == Value::default());
        }
        if let Ok(mut stream) = Events::<View>::new(input(), number()) {
            show(&stream);
            for event in stream.by_ref() {
                show(event);
            }
        }
    } )+)+ };
}

/// Asks for the fields of parts of structs.
fn parts() {
    let Ok(mut events) = Events::<FetchResponseView<'_>>::new(input(), number()) else { return };
    for event in events.by_ref().flatten() {
        let FetchResponseEvent::PartitionData(part) = event else { continue };
        output((part.is_start(), part.is_end(), part.whole(), part.unknown_tagged_fields()));
        output((part.error_code(), part.records(), part.aborted_transactions()));
    }
    output(events.rest());
}

/// Reads a message in chunks. `each_type` covers the cursors of all messages, so this is for those with bytes and
/// records.
fn in_chunks<M: WithLifetime>() {
    if let Ok(stream) = ChunkedEvents::<M>::new(input().len(), number()) {
        let stream = if black_box(true) { stream.allow_large_records().allow_whole_batches() } else { stream };
        let mut stream = if black_box(true) { stream.raw().allow_trailing_bytes() } else { stream };
        let mut memory = black_box([0; 64]);
        let mut window = Window::new(&mut memory);
        let mut more_memory = black_box([0; 64]);
        let mut decompressor = Decompressor::new(&mut more_memory, u64::from(number().unsigned_abs()));
        show(&decompressor);
        while black_box(true) {
            show(stream.next_with(&mut window, &mut decompressor));
            show(stream.next_part(&mut window));
            let next = stream.next(&mut window);
            if let Ok(Next::Event(event)) = &next {
                output((event, stream.field()));
            }
            show(next);
            output(window.space());
            window.filled(input().len());
            stream.skip();
            stream.skip_batch();
        }
        show(&stream);
        output((stream.position(), stream.left(), stream.skip_rest(&mut window), window.capacity()));
    }
}

/// A socket that may return anything.
struct Socket;
impl embedded_io::ErrorType for Socket {
    type Error = embedded_io::ErrorKind;
}
impl embedded_io::Read for Socket {
    fn read(&mut self, buf: &mut [u8]) -> Result<usize, Self::Error> {
        output(buf);
        black_box(Ok(0))
    }
}
impl embedded_io::Write for Socket {
    fn write(&mut self, buf: &[u8]) -> Result<usize, Self::Error> {
        output(buf);
        black_box(Ok(0))
    }
    fn flush(&mut self) -> Result<(), Self::Error> {
        black_box(Ok(()))
    }
}
/// Blocking I/O. The asynchronous functions do the same with `.await`. They are not called here, because the compiler
/// adds a panic to every `async fn`, for futures that are polled after their end.
fn talk() {
    let size = || usize::from(number().unsigned_abs());
    let (api_key, mut memory) = (ApiKey(number()), black_box([0; 64]));
    let mut window = Window::new(&mut memory);
    window.consume(size());
    window.filled(size());
    show(&window);
    output(window.unread());
    let read = io::read_frame(&mut Socket, &mut window, frame::FrameKind::Raw, size());
    if let Err(error) = &read {
        output(write!(Text, "{error} {error:?}"));
    }
    output(read);
    output(io::read_response_preamble(&mut Socket, &mut window, api_key, number(), size()));
    output(frame::request_head(input(), size()));
    output(frame::response_preamble(input(), api_key, number(), size()));
    output(frame::length(input(), frame::FrameKind::Response, size()));
    output(io::fill(&mut Socket, &mut window));
    output(io::send(&mut Socket, &mut input()));
    let mut buf = black_box([0; 64]);
    let request = ApiVersionsRequest::default();
    output(frame::request_len(&request, number(), Some(input().into())));
    output(frame::encode_request(&request, number(), number().into(), Some(input().into()), &mut buf));
    show(frame::decode_response::<ApiVersionsRequest<'_>>(input(), number()));
    show(frame::decode_response::<MetadataRequest<'_>>(input(), number()));
    let response = kafka_view::messages::share_fetch::ShareFetchResponse::default();
    output(frame::response_len(&response, number()));
    output(frame::encode_response(&response, number(), number().into(), &mut buf));
    let refusal = frame::encode_response(&ApiVersionsResponse::refusal(), number(), number().into(), &mut buf);
    if let Err(error) = refusal {
        let named = error.named::<ApiVersionsResponse<'_>>();
        output((error.needed(), named.field(), write!(Text, "{named} {named:?}")));
    }
    output(frame::encode_raw(input(), &mut buf));
    in_pieces(&mut buf);
}

/// Makes every kind of change.
struct Changes;
impl Editor for Changes {
    fn field(&mut self, field: &mut Field<'_, '_>) {
        show(&*field);
        output((field.entity(), field.value(), field.id(), field.broker_id()));
        match number() {
            0 => field.replace(field.value()),
            1 => field.replace_pieces(&[input(), input()]),
            2 => field.replace_address(black_box("host"), number().unsigned_abs()),
            3 => show(field.address()),
            _ => field.remove_element(),
        }
    }
    fn end_of_array(&mut self, array: &mut Array<'_, '_>) {
        show(&*array);
        output((array.id(), array.entity(), array.len(), array.is_empty()));
        array.push(&black_box(MetadataRequestTopic::default()));
    }
}

/// Changes messages on their way.
fn rewrite() {
    let entities = [Entity::TopicName, Entity::AclResource, Entity::BrokerId, Entity::Host, Entity::ErrorCode];
    for message in Message::all() {
        if let Ok(mut select) = Select::new(message.schema(), input(), number(), &entities) {
            select.by_ref().for_each(output);
            output(write!(Text, "{} {select:?}", select.path().with(message.names())));
        }
        show(schema::first_error(message.schema(), input(), number()));
        output(message.schema().has_entity(black_box(Entity::Host), number()));
    }
    let look = |result: Result<Option<usize>, RewriteError>| match result {
        Ok(len) => output(len),
        Err(error) => output((error.needed(), write!(Text, "{error} {error:?}"))),
    };
    let mut buf = black_box([0; 64]);
    let mut rewriter = Rewriter::with_editor(&entities, Changes);
    output(rewriter.editor());
    for message in Message::all() {
        look(rewriter.message(message.schema(), number(), input(), &mut buf));
    }
    look(rewrite::narrow_api_versions(input(), number(), |_| black_box(Some(0..=1)), &mut buf).map(Some));
    output(RequestHeaderView::preamble(input()).map(rewrite::refuse_api_versions));
    output(rewrite::mask_api_versions(input()));
    look(rewriter.request(input(), &mut buf));
    look(rewriter.response(ApiKey(number()), number(), input(), &mut buf));

    let mut rewriter = Rewriter::new(&entities, |field| Changes.field(field));
    let (limit, mut memory) = (usize::from(number().unsigned_abs()), black_box([0; 64]));
    let mut window = Window::new(&mut memory);
    let starts =
        [ChunkedRewrite::request(input(), limit), ChunkedRewrite::response(ApiKey(number()), number(), input(), limit)];
    for mut frame in starts.into_iter().flatten() {
        while black_box(true) {
            show(frame.next(&mut rewriter, &mut window, &mut buf));
            output(window.space());
            window.filled(usize::from(number().unsigned_abs()));
            frame.passed(usize::from(number().unsigned_abs()));
        }
        show((frame.left(), frame.passing(), &frame));
    }

    let growth = |rest: &schema::ChunkedSelect| {
        show((rest.remaining(&entities), rest.remaining(&entities).is_zero()));
        black_box(0)
    };
    let starts = [
        rewrite::PaddedRewrite::request(input(), black_box(0), &entities),
        rewrite::PaddedRewrite::response(ApiKey(number()), number(), input(), black_box(0), &entities),
    ];
    for mut frame in starts.into_iter().flatten() {
        while black_box(true) {
            show(frame.next(black_box(&mut window), black_box(&mut buf[..]), growth, |field| {
                Changes.field(field);
                black_box(Ok::<_, RewriteError>(()))
            }));
            frame.passed(black_box(0));
        }
        show((frame.left(), frame.passing(), frame.is_complete(), &frame));
    }
    let schema = black_box(RequestHeaderView::SCHEMA);
    if let Ok(mut select) = schema::ChunkedSelect::new(schema, black_box(0), number(), &entities) {
        show(black_box(&mut select).read(input(), black_box(0), |field| {
            show(field);
            black_box(Ok::<_, RewriteError>(()))
        }));
        show((select.is_complete(), &select));
    }
}

/// Messages whose records stay where they are, in slices and in arrays from a view.
fn in_pieces(buf: &mut [u8]) {
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, ProduceRequestView, TopicProduceData};
    let partition = PartitionProduceData { records: black_box(Some(input().into())), ..Default::default() };
    let partitions = black_box([partition; 2]);
    let topic = TopicProduceData { partition_data: (&partitions).into(), ..Default::default() };
    let topics = black_box([topic; 2]);
    let mut request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
    if let Ok(received) = ProduceRequestView::decode(input(), number()) {
        request = black_box(received.into());
    }
    output((request.topic_data.len(), request.topic_data.is_empty()));
    request.topic_data.iter().for_each(output);
    if let Ok(mut pieces) = frame::request_pieces(&request, number(), number().into(), Some(input().into()), buf) {
        show(&pieces);
        output((pieces.first(), pieces.left()));
        pieces.advance(usize::from(number().unsigned_abs()));
        output(io::send_pieces(&mut Socket, &mut pieces));
        pieces.for_each(output);
    }
    if let Ok(response) = FetchResponseView::decode(input(), number()) {
        let response = black_box(FetchResponse::from(response));
        if let Ok(pieces) = frame::response_pieces(&response, number(), number().into(), buf) {
            pieces.for_each(output);
        }
        if let Ok(pieces) = response.encode_pieces(number(), buf) {
            pieces.for_each(output);
        }
    }
}

/// A program with a panic: an index that may be out of range.
#[cfg(feature = "bad")]
#[unsafe(no_mangle)]
extern "C" fn main() -> i32 {
    output(input()[usize::from(number().unsigned_abs())]);
    0
}

#[cfg(not(feature = "bad"))]
#[unsafe(no_mangle)]
extern "C" fn main() -> i32 {
    kafka_view::__for_each_message!(each_type! {});
    for message in Message::all() {
        let (schema, names) = (message.schema(), message.names());
        if let Some(notes) = message.api_notes() {
            show((notes, notes.history.first(), notes.errors.first()));
            for level in notes.errors.iter().flat_map(|error| error.levels) {
                show((level, level.name().len()));
            }
        }
        facts(schema, names, number());
        if let Err(error) = schema::skip(schema, input(), number()) {
            look_at_error(error);
        }
        show(schema.split_version(input()));
        show((schema, names, message));
        output(Walk::in_struct(schema, black_box(1), input(), number()).map(|mut walk| walk.next()));
        if let Ok(mut walk) = Walk::new(schema, input(), number()) {
            for step in walk.by_ref() {
                show(step);
                show(step.as_ref().ok().and_then(schema::Step::debug_value));
            }
            output(write!(Text, "{}", walk.path().with(names)));
            show((walk.rest().len(), walk));
        }
        let path = schema::locate(schema, input(), number(), u32::from(number().unsigned_abs()));
        show(path.segments());
        output(write!(Text, "{}", path.with(names)));
        if let Ok(mut strict) = Strict::new(schema, names, input(), number()) {
            for finding in strict.by_ref() {
                if let Ok(finding) = finding {
                    output(write!(Text, "{finding} {}", finding.path.with(names)));
                }
                show(finding);
            }
            output(write!(Text, "{}", strict.path().with(names)));
            show(strict);
        }
        let mut buf = black_box([0; 64]);
        let encoded = message.encode(number(), Any, &mut buf);
        if let Err(error) = encoded {
            output((names.field(error.field), write!(Text, "{error} {error:?}")));
        }
    }
    if let Some(message) = Message::from_name(black_box("ShareFetchRequest")) {
        show(message);
    }
    if let Some(message) = Message::of(ApiKey(number()), schema::MessageKind::Response) {
        output(message.name());
    }
    for kind in [frame::FrameKind::Request, frame::FrameKind::Response, frame::FrameKind::Raw] {
        output(kind.min_len());
        let split = frame::split(input(), kind, usize::from(number().unsigned_abs()));
        if let Err(error) = split {
            output(write!(Text, "{error} {error:?}"));
        }
        output(split);
    }
    let (api_key, code) = (ApiKey(number()), ErrorCode(number()));
    api_key_and_error_code(api_key, code, number());
    show(RequestHeaderView::preamble(input()));
    show(RequestHeaderView::split(input()));
    show(RequestHeaderView::of_any_version(input()));
    show(ResponseHeaderView::split(input(), api_key, number()));
    let answer = ApiVersionsResponseView::decode_or_fallback(input(), number());
    if let Ok((view, ..)) = answer {
        output(view.common_version(api_key));
        output((view.api_keys.len(), view.api_keys.is_empty(), view.api_keys.as_bytes()));
        view.api_keys.iter().for_each(|api| output((api.narrowed(), api.common_version())));
    }
    if let Err(error) = answer {
        let named = error.named::<ApiVersionsResponseView<'_>>(input(), number());
        output(write!(Text, "{named} {named:?}"));
    }
    show((answer, ApiVersionsResponseView::answered_version(input(), number())));
    if let Ok(text) = core::str::from_utf8(input()) {
        output((ApiKey::from_name(text), write!(Text, "{api_key:>20} {code:<40}")));
        let id = text.parse::<Uuid>();
        if let Ok(id) = id {
            output(write!(Text, "{id} {id:#} {id:?}"));
        }
    }
    output((varint::unsigned(input()), varint::signed(input()), varint::signed_long(input())));
    clients::run();
    editing::run();
    generated::run();
    relaying::run();
    in_flight();
    talk();
    rewrite();
    stored();
    {
        use kafka_view::messages::*;
        in_chunks::<share_fetch::ShareFetchResponseView<'_>>();
        in_chunks::<fetch::FetchResponseView<'_>>();
        in_chunks::<produce::ProduceRequestView<'_>>();
        in_chunks::<fetch_snapshot::FetchSnapshotResponseView<'_>>();
        in_chunks::<metadata::MetadataResponseView<'_>>();
        in_chunks::<join_group::JoinGroupResponseView<'_>>();
        in_chunks::<envelope::EnvelopeRequestView<'_>>();
    }
    parts();
    records(Records::from(input()));
    output((kafka_view::records::crc32c(input()), kafka_view::records::crc32(input())));
    output(kafka_view::records::crc32c_append(black_box(1), input()));
    output(kafka_view::records::crc32c_portable(input()));
    output(kafka_view::records::partition_for_key(input(), usize::from(number().unsigned_abs())));
    output((write!(Text, "{}", ControlType(number())), Record::decode_prefix(input())));
    if let Ok(response) = FetchResponseView::decode(input(), number()) {
        committed(response);
    }
    change();
    if let Ok(view) = kafka_view::messages::offset_fetch::OffsetFetchRequestView::decode(input(), number()) {
        for topic in view.topics.unwrap_or_default() {
            output(topic.partition_indexes.get(usize::from(number().unsigned_abs())));
            show((topic.partition_indexes.iter(), topic.unknown_tagged_fields().iter()));
        }
    }
    0
}
