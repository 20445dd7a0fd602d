//! Programs for `measure`: one for each feature.
#![no_std]
#![no_main]

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    loop {}
}

/// Bytes that are unknown to the compiler.
#[inline(never)]
fn input() -> &'static [u8] {
    static BYTES: [u8; 4] = [0; 4];
    core::hint::black_box(&BYTES[..])
}

/// Uses every field of a value.
#[inline(always)]
fn output<T>(value: T) {
    core::hint::black_box(&value);
}

#[unsafe(no_mangle)]
extern "C" fn main() -> i32 {
    output(input());
    #[cfg(any(feature = "share-fetch", feature = "five"))]
    views::share_fetch();
    #[cfg(feature = "five")]
    views::four_more();
    #[cfg(feature = "readme")]
    readme();
    #[cfg(feature = "acquired")]
    output(acquired());
    #[cfg(feature = "offsets")]
    offsets();
    #[cfg(feature = "device")]
    output(kafka_view::frame::split(input(), kafka_view::frame::FrameKind::Response, 1 << 20));
    #[cfg(feature = "records")]
    records();
    #[cfg(feature = "build")]
    build();
    #[cfg(feature = "cursor")]
    cursor();
    #[cfg(feature = "chunks")]
    chunks();
    #[cfg(feature = "encode")]
    encode();
    #[cfg(feature = "pieces")]
    pieces();
    #[cfg(feature = "table")]
    table();
    #[cfg(feature = "table-apis")]
    table_apis();
    #[cfg(feature = "in-flight")]
    in_flight();
    #[cfg(feature = "rewrite")]
    rewrite();
    #[cfg(feature = "relay")]
    relay::run();
    #[cfg(feature = "defmt")]
    log::record_and_error();
    #[cfg(any(feature = "codecs", feature = "zstd-decode"))]
    codec();
    #[cfg(feature = "types")]
    types::all();
    0
}

#[cfg(any(feature = "share-fetch", feature = "five"))]
mod views {
    use super::{input, output};
    use kafka_view::{Decode, messages::share_fetch::ShareFetchResponseView};

    /// Every field of a ShareFetch response.
    pub fn share_fetch() {
        let Ok(view) = ShareFetchResponseView::decode(input(), 1) else { return };
        output(view);
        for topic in view.responses {
            output(topic);
            for partition in topic.partitions {
                output(partition);
                partition.acquired_records.iter().for_each(output);
            }
        }
        view.node_endpoints.iter().for_each(output);
    }

    #[cfg(feature = "five")]
    pub fn four_more() {
        use kafka_view::messages::{api_versions::*, metadata::*, offset_fetch::*};
        if let Ok(view) = ApiVersionsResponseView::decode(input(), 3) {
            output(view);
            view.api_keys.iter().for_each(output);
            view.supported_features.iter().for_each(output);
            view.finalized_features.iter().for_each(output);
        }
        if let Ok(view) = MetadataResponseView::decode(input(), 12) {
            output(view);
            view.brokers.iter().for_each(output);
            for topic in view.topics {
                output(topic);
                for partition in topic.partitions {
                    output(partition);
                    partition
                        .replica_nodes
                        .iter()
                        .chain(partition.isr_nodes)
                        .chain(partition.offline_replicas)
                        .for_each(output);
                }
            }
        }
        if let Ok(view) = OffsetFetchResponseView::decode(input(), 9) {
            output(view);
            for group in view.groups {
                output(group);
                for topic in group.topics {
                    output(topic);
                    topic.partitions.iter().for_each(output);
                }
            }
        }
        if let Ok(view) = OffsetFetchRequestView::decode(input(), 9) {
            output(view);
            for group in view.groups {
                output(group);
                for topic in group.topics.unwrap_or_default() {
                    output(topic);
                    topic.partition_indexes.iter().for_each(output);
                }
            }
        }
    }
}

#[cfg(feature = "readme")]
#[path = "../../../examples/share_fetch/src/work.rs"]
mod example;

/// The example's `work`.
#[cfg(feature = "readme")]
fn readme() {
    use kafka_view::compression::Decompressor;
    use kafka_view::messages::share_acknowledge::AcknowledgeTopic;
    use kafka_view::share::{AcknowledgeType, AcquiredRecord};
    let process = |record: &AcquiredRecord<'_>| {
        output(record);
        AcknowledgeType::ACCEPT
    };
    let report = |topic_id, partition, error| output((topic_id, partition, error));
    let mut decompressor = Decompressor::new(&mut [], 0);
    // The optimizer could drop a codec if it saw that the memory is empty.
    #[cfg(feature = "readme-codecs")]
    core::hint::black_box(&mut decompressor);
    #[cfg(not(feature = "readme-acknowledge"))]
    let send = |topic: AcknowledgeTopic<'_>| output(topic);
    #[cfg(feature = "readme-acknowledge")]
    let send = |topic: AcknowledgeTopic<'_>| output(acknowledge(topic));
    output(example::work(input(), 1, &mut decompressor, process, report, send));
}

/// Encodes a ShareAcknowledge request as a frame, and reads the error codes in the frame of its response.
#[cfg(feature = "readme-acknowledge")]
fn acknowledge(topic: kafka_view::messages::share_acknowledge::AcknowledgeTopic<'_>) -> Option<()> {
    use core::hint::black_box;
    use kafka_view::frame::{self, FrameKind};
    use kafka_view::messages::share_acknowledge::ShareAcknowledgeRequest;
    let topics = [topic];
    let request = ShareAcknowledgeRequest::new(black_box("workers"), black_box("member"), black_box(1), &topics);
    let mut buf = [0; 64];
    let len = frame::encode_request(&request, 1, black_box(1), black_box(None), black_box(&mut buf[..])).ok()?;
    output(buf.get(..len));

    let (content, _) = frame::split(input(), FrameKind::Response, 1 << 20).ok()?;
    let (correlation_id, response) = frame::decode_response::<ShareAcknowledgeRequest>(content, 1).ok()?;
    output((correlation_id, response.error_code));
    for topic in response.responses {
        for partition in topic.partitions {
            output((topic.topic_id, partition.partition_index, partition.error_code));
        }
    }
    Some(())
}

/// The same records through an `AcquiredReader`, up to the first error.
#[cfg(feature = "acquired")]
fn acquired() -> Option<()> {
    use kafka_view::messages::share_fetch::ShareFetchResponseView;
    use kafka_view::{Decode, compression::Decompressor, share::Acknowledgements};
    let mut decompressor = Decompressor::new(&mut [], 0);
    for (topic_id, partition) in ShareFetchResponseView::decode(input(), 1).ok()?.partitions().ok()? {
        let mut acks = Acknowledgements::<8>::new();
        let mut records = partition.acquired(&mut decompressor).ok()?;
        while let Some(record) = records.next_record(&mut acks).ok()? {
            output(record);
            acks.accept(record.offset).ok()?;
        }
        output((topic_id, &acks));
    }
    Some(())
}

#[cfg(feature = "offsets")]
fn offsets() {
    use kafka_view::{Decode, messages::offset_fetch::OffsetFetchResponseView};
    let Ok(response) = OffsetFetchResponseView::decode(input(), 9) else { return };
    for committed in response.committed_offsets() {
        output(committed);
    }
}

#[cfg(feature = "defmt")]
mod log {
    use core::hint::black_box;
    use kafka_view::{BrokerError, records::Record};

    pub fn record_and_error() {
        if let Some((record, error)) = black_box(None::<(&Record<'_>, &BrokerError)>) {
            defmt::println!("{} {}", record, error);
        }
    }

    #[defmt::global_logger]
    struct Logger;

    // SAFETY: the logger has no state.
    unsafe impl defmt::Logger for Logger {
        fn acquire() {}
        unsafe fn flush() {}
        unsafe fn release() {}
        #[inline(never)]
        unsafe fn write(bytes: &[u8]) {
            black_box(bytes);
        }
    }

    defmt::timestamp!("");
}

/// Every field of every record.
#[cfg(feature = "records")]
fn records() {
    for batch in kafka_view::Records::from(input()).batches() {
        let Ok(batch) = batch else { continue };
        #[cfg(not(feature = "crc"))]
        let batch = batch.assume_intact();
        for record in batch.records().into_iter().flatten() {
            output(record);
            if let Ok(record) = record {
                record.headers.iter().for_each(output);
            }
        }
    }
}

#[cfg(feature = "build")]
fn build() {
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
    let mut buf = [0; 64];
    let Ok(mut builder) = RecordBatchBuilder::new(&mut buf, core::hint::black_box(BatchSettings::default())) else {
        return;
    };
    output(builder.push(&NewRecord { timestamp: 1, value: Some(input()), ..Default::default() }));
    let batch = builder.finish();
    output(batch);
    #[cfg(any(feature = "build-snappy", feature = "build-lz4"))]
    if let Ok(batch) = batch {
        use kafka_view::compression::Codec;
        let codec = if cfg!(feature = "build-snappy") { Codec::Snappy } else { Codec::Lz4 };
        output(batch.compress(codec, core::hint::black_box(&mut [0; 64])));
    }
}

#[cfg(feature = "cursor")]
fn cursor() {
    use kafka_view::{Events, messages::share_fetch::ShareFetchResponseView};
    let Ok(stream) = Events::<ShareFetchResponseView<'_>>::new(input(), 1) else { return };
    stream.for_each(output);
}

/// Reads a response in chunks, record by record, and checks the checksum of each batch.
#[cfg(feature = "chunks")]
fn chunks() {
    use kafka_view::{ChunkedEvents, Window, events::Next, messages::share_fetch::ShareFetchResponseView};
    let mut memory = [0; 512];
    let mut window = Window::new(&mut memory);
    let Ok(mut stream) = ChunkedEvents::<ShareFetchResponseView<'_>>::new(input().len(), 1) else { return };
    loop {
        match stream.next(&mut window) {
            Ok(Next::More) => {
                output(window.space());
                window.filled(input().len());
            }
            Ok(Next::End) | Err(_) => return,
            next => output(next),
        }
    }
}

#[cfg(feature = "encode")]
fn encode() {
    use kafka_view::{
        Encode,
        messages::{
            api_versions::ApiVersionsRequest, offset_fetch::OffsetFetchRequest, share_fetch::ShareFetchRequest,
        },
    };
    let mut buf = [0; 64];
    let version = input().len() as i16;
    output(core::hint::black_box(ShareFetchRequest::default()).encode(version, &mut buf));
    output(core::hint::black_box(OffsetFetchRequest::default()).encode(version, &mut buf));
    output(core::hint::black_box(ApiVersionsRequest::default()).encode(version, &mut buf));
}

/// A Produce request with one batch, which is not copied.
#[cfg(feature = "pieces")]
fn pieces() {
    use kafka_view::frame::request_pieces;
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
    let partitions = [PartitionProduceData { records: Some(input().into()), ..Default::default() }];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    let mut buf = [0; 64];
    if let Ok(pieces) = request_pieces(&request, input().len() as i16, 1, Some("device".into()), &mut buf) {
        pieces.for_each(output);
    }
}

#[cfg(feature = "table")]
fn table() {
    use kafka_view::{messages::Message, schema};
    for message in Message::all() {
        output(schema::skip(message.schema(), input(), 1));
    }
}

/// Requests and responses only. They are selected at compile time.
#[cfg(feature = "table-apis")]
fn table_apis() {
    use kafka_view::{Decode, schema, schema::Schema};
    macro_rules! apis {
        ($($module:ident: $($view:ident),+;)+) => {
            [$($( {
                const SCHEMA: &Schema = kafka_view::messages::$module::$view::SCHEMA;
                if SCHEMA.api_key.is_some() { Some(SCHEMA) } else { None }
            } ),+),+]
        };
    }
    static APIS: &[Option<&Schema>] = &kafka_view::__for_each_message!(apis! {});
    for schema in core::hint::black_box(APIS).iter().flatten() {
        output(schema::skip(schema, input(), 1));
    }
}

#[cfg(feature = "in-flight")]
fn in_flight() {
    let mut table = core::hint::black_box(kafka_view::in_flight::InFlight::<16>::new());
    output(table.request(input()));
    output(table.response(input()));
}

/// Puts a prefix before the names of topics.
#[cfg(feature = "rewrite")]
fn rewrite() {
    use kafka_view::schema::{Entity, Value};
    let mut rewriter = kafka_view::rewrite::Rewriter::new(Entity::RENAMING, |field| {
        if let Value::String(name) = field.value() {
            field.replace_pieces(&[b"tenant.", name.as_bytes()]);
        }
    });
    let mut out = [0; 64];
    #[cfg(not(feature = "rewrite-any"))]
    {
        use kafka_view::{Encode, messages::metadata::MetadataRequest};
        output(rewriter.message(MetadataRequest::SCHEMA, 12, input(), &mut out));
    }
    #[cfg(feature = "rewrite-any")]
    {
        output(rewriter.request(input(), &mut out));
        output(rewriter.response(kafka_view::ApiKey(input().len() as i16), 0, input(), &mut out));
    }
    output(out);
}

#[cfg(feature = "relay")]
mod relay;

/// Decompresses a payload into a buffer, with the codec of the feature.
#[cfg(any(feature = "codecs", feature = "zstd-decode"))]
fn codec() {
    use kafka_view::compression::{Codec, decompress};
    #[cfg(feature = "gzip")]
    let codec = Codec::Gzip;
    #[cfg(feature = "snappy")]
    let codec = Codec::Snappy;
    #[cfg(feature = "lz4")]
    let codec = Codec::Lz4;
    #[cfg(any(feature = "zstd", feature = "zstd-decode"))]
    let codec = Codec::Zstd;
    let mut buf = [0; 64];
    output(decompress(codec, input(), core::hint::black_box(&mut buf)));
}

/// An allocator for zstd. The size of a real one is not counted.
#[cfg(feature = "all-codecs")]
mod heap {
    use core::alloc::{GlobalAlloc, Layout};

    struct Nothing;
    // SAFETY: it returns no memory, which an allocator may do.
    unsafe impl GlobalAlloc for Nothing {
        unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
            core::hint::black_box(layout.size() as *mut u8)
        }
        unsafe fn dealloc(&self, _: *mut u8, _: Layout) {}
    }

    #[global_allocator]
    static NOTHING: Nothing = Nothing;
}

/// Defines a symbol with the name and size of each type that a device is likely to keep. `_16` stands for `<16>`.
#[cfg(feature = "types")]
mod types {
    use kafka_view::messages::share_fetch::ShareFetchResponseView;
    use kafka_view::records::{Record, RecordBatchBuilder, RecordReader};
    use kafka_view::relay::{
        JobMemory, Memory, RequestObserver, Requests, RequestsInFlight, ResponseObserver, Responses,
    };
    use kafka_view::{ChunkedEvents, DecodeError, Events};
    use kafka_view::{compression::Decompressor, in_flight::InFlight, schema::Walk};

    macro_rules! sizes {
        ($($name:ident: $type:ty,)+) => { $({
            #[unsafe(export_name = stringify!($name))]
            static SIZE: [u8; size_of::<$type>()] = [0; size_of::<$type>()];
            super::output(SIZE.as_ptr());
        })+ };
    }

    pub fn all() {
        sizes! {
            ChunkedEvents_: ChunkedEvents<ShareFetchResponseView<'static>>,
            DecodeError_: DecodeError,
            Decompressor_: Decompressor<'static>,
            Events_: Events<'static, ShareFetchResponseView<'static>>,
            InFlight_16: InFlight<16>,
            JobMemory_: JobMemory,
            Memory_: Memory,
            Record_: Record<'static>,
            RecordBatchBuilder_: RecordBatchBuilder<'static>,
            RecordReader_: RecordReader<'static, 'static>,
            RequestObserver_: RequestObserver<'static, fn()>,
            Requests_: Requests<'static>,
            RequestsInFlight_16: RequestsInFlight<16>,
            RequestsInFlight_256: RequestsInFlight<256>,
            ResponseObserver_: ResponseObserver<'static, fn()>,
            Responses_: Responses<'static, fn(), ()>,
            ShareFetchResponseView_: ShareFetchResponseView<'static>,
            Walk_: Walk<'static>,
        }
    }
}
