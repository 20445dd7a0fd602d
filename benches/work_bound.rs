//! Shows that work is linear in the input. Runs each entry point on its most expensive kind of input, in three sizes.
//!
//! The script `work-bound` starts this under callgrind, and fails if work grows faster than the input. Add a case for
//! every new way to read or write bytes.

use kafka_view::compression::{Codec, Decompressor, decompress};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::in_flight::{InFlight, Received};
use kafka_view::messages::api_versions::{ApiVersionsResponse, ApiVersionsResponseView};
use kafka_view::messages::fetch::{
    AbortedTransaction, FetchResponse, FetchResponseView, FetchableTopicResponse, PartitionData,
};
use kafka_view::messages::header::{ResponseHeader, ResponseHeaderView};
use kafka_view::messages::join_group::JoinGroupRequestView;
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view::messages::offset_fetch::OffsetFetchRequestView;
use kafka_view::messages::share_fetch::{
    self, AcquiredRecords, ShareFetchResponse, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use kafka_view::records::{
    BatchSettings, Batches, ControlRecord, HEADER_LEN, NewRecord, ReadCommitted, Recipient, RecordBatchBuilder,
    RecordReader,
};
use kafka_view::rewrite::{ChunkedRewrite, Piece, Rewriter};
use kafka_view::schema::{self, Entity, Select, Strict, Value, Walk};
use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader};
use kafka_view::{ApiKey, Decode, Encode, Events, Records, Schema, Window, WithLifetime};
use std::fmt::Write as _;
use std::hint::black_box;
use std::io::Write as _;
use test_support::rng::Rng;

/// A name, a function that builds an input of `n` elements, `n` for the smallest size, and the operation.
type Case = (&'static str, fn(usize) -> Vec<u8>, usize, Operation);

/// Reads the whole input. The result keeps the compiler from removing the work.
type Operation = fn(&[u8], &mut Buffers) -> usize;

struct Buffers {
    out: Vec<u8>,
    window: Vec<u8>,
}

/// `work_bound NAME` runs only the case with that name.
fn main() {
    let mut buffers = Buffers { out: vec![0; 4 << 20], window: vec![0; 200 << 10] };
    let wanted = std::env::args().nth(1).filter(|arg| !arg.starts_with("--"));
    for &(name, make, elements, run) in
        cases().iter().filter(|case| wanted.as_deref().is_none_or(|name| name == case.0))
    {
        for times in [1, 2, 4] {
            let input = make(elements * times);
            // The first run includes one-time work.
            run(&input, &mut buffers);
            println!("{name}\t{times}\t{}", input.len());
            black_box(measured_operation(run, &input, &mut buffers));
        }
    }
}

/// Callgrind counts only in functions with this name.
#[inline(never)]
fn measured_operation(run: Operation, input: &[u8], buffers: &mut Buffers) -> usize {
    run(black_box(input), black_box(buffers))
}

fn cases() -> &'static [Case] {
    &[
        ("unknown tags, view", unknown_tags, 2000, |bytes, _| {
            ResponseHeaderView::decode(bytes, 1).unwrap().unknown_tagged_fields().iter().count()
        }),
        ("unknown tags, walk", unknown_tags, 2000, |bytes, _| walk::<ResponseHeaderView<'_>>(bytes, 1)),
        ("unknown tags, skip", unknown_tags, 2000, |bytes, _| skip::<ResponseHeaderView<'_>>(bytes, 1)),
        ("unknown tags, strict", unknown_tags, 2000, |bytes, _| strict::<ResponseHeaderView<'_>>(bytes, 1)),
        ("unknown tags, chunks", unknown_tags, 2000, |bytes, buffers| {
            chunks::<ResponseHeaderView<'_>>(bytes, 1, &mut buffers.window, 1)
        }),
        ("long tags, chunks", long_tags, 200, |bytes, buffers| {
            chunks::<ResponseHeaderView<'_>>(bytes, 1, &mut buffers.window, 1)
        }),
        ("unknown tags, encode", unknown_tags, 2000, |bytes, buffers| {
            let value = ResponseHeader::from(ResponseHeaderView::decode(bytes, 1).unwrap());
            value.encode(1, &mut buffers.out).unwrap()
        }),
        ("duplicate tags, view", duplicate_tags, 2000, |bytes, _| {
            ApiVersionsResponseView::decode(bytes, 3).unwrap().supported_features.len()
        }),
        ("duplicate tags, Events", duplicate_tags, 2000, |bytes, _| events::<ApiVersionsResponseView<'_>>(bytes, 3)),
        ("duplicate tags, walk", duplicate_tags, 2000, |bytes, _| walk::<ApiVersionsResponseView<'_>>(bytes, 3)),
        ("duplicate tags, skip", duplicate_tags, 2000, |bytes, _| skip::<ApiVersionsResponseView<'_>>(bytes, 3)),
        ("duplicate tags, strict", duplicate_tags, 2000, |bytes, _| strict::<ApiVersionsResponseView<'_>>(bytes, 3)),
        ("duplicate tags, encode", duplicate_tags, 2000, |bytes, buffers| {
            let value = ApiVersionsResponse::from(ApiVersionsResponseView::decode(bytes, 3).unwrap());
            value.encode(3, &mut buffers.out).unwrap()
        }),
        ("nested arrays, view", nested_arrays, 500, |bytes, _| {
            let view = MetadataResponseView::decode(bytes, 12).unwrap();
            let partitions = view.topics.iter().flat_map(|topic| topic.partitions);
            partitions.map(|partition| 1 + partition.replica_nodes.iter().count()).sum()
        }),
        ("nested arrays, Events", nested_arrays, 500, |bytes, _| events::<MetadataResponseView<'_>>(bytes, 12)),
        ("nested arrays, walk", nested_arrays, 500, |bytes, _| walk::<MetadataResponseView<'_>>(bytes, 12)),
        ("nested arrays, skip", nested_arrays, 500, |bytes, _| skip::<MetadataResponseView<'_>>(bytes, 12)),
        ("nested arrays, strict", nested_arrays, 500, |bytes, _| strict::<MetadataResponseView<'_>>(bytes, 12)),
        ("nested arrays, chunks", nested_arrays, 500, |bytes, buffers| {
            chunks::<MetadataResponseView<'_>>(bytes, 12, &mut buffers.window[..100], 1)
        }),
        ("nested arrays, locate", nested_arrays, 500, |bytes, _| {
            locate::<MetadataResponseView<'_>>(&bytes[..bytes.len() - 1], 12)
        }),
        ("empty arrays, view", empty_arrays, 2000, |bytes, _| {
            let view = MetadataResponseView::decode(bytes, 12).unwrap();
            view.topics.iter().map(|topic| 1 + topic.partitions.iter().count()).sum()
        }),
        ("strings, view", strings, 2000, |bytes, _| {
            let view = MetadataResponseView::decode(bytes, 12).unwrap();
            view.topics.iter().map(|topic| topic.name.unwrap_or_default().to_str().unwrap().len()).sum()
        }),
        ("duplicate tags, select", duplicate_tags, 2000, |bytes, _| {
            let schema = ApiVersionsResponseView::SCHEMA;
            1 + count(Select::new(schema, bytes, 3, &[Entity::ErrorCode]).unwrap())
        }),
        ("strings, rewrite", strings, 2000, |bytes, buffers| {
            rewrite::<MetadataResponseView<'_>>(bytes, 12, buffers, false)
        }),
        ("strings, remove", strings, 2000, |bytes, buffers| {
            rewrite::<MetadataResponseView<'_>>(bytes, 12, buffers, true)
        }),
        ("long counts, rewrite", long_counts, 2000, |bytes, buffers| {
            rewrite::<OffsetFetchRequestView<'_>>(bytes, 8, buffers, true)
        }),
        ("duplicate addresses, rewrite", duplicate_addresses, 1000, |bytes, buffers| {
            rewrite::<FetchResponseView<'_>>(bytes, 16, buffers, true)
        }),
        ("subscriptions, rewrite", subscriptions, 1000, |bytes, buffers| {
            rewrite::<JoinGroupRequestView<'_>>(bytes, 5, buffers, false)
        }),
        ("topics, rewrite in chunks", strings, 2000, rewrite_in_chunks),
        ("bad UTF-8, shown", bad_utf8, 8000, |bytes, _| {
            let mut count = Count(0);
            write!(count, "{}", kafka_view::Str::from(bytes)).unwrap();
            count.0
        }),
        ("records", records, 2000, |bytes, _| records_of(bytes)),
        ("records, reader", records, 2000, |bytes, buffers| read_through(bytes, &mut buffers.window[..64])),
        ("headers", headers, 2000, |bytes, _| records_of(bytes)),
        ("batches", batches, 200, |bytes, _| {
            Records::from(bytes)
                .batches()
                .map(|batch| batch.unwrap())
                .filter(|batch| batch.verify_crc().is_ok())
                .count()
        }),
        ("messages of magic 1", messages, 500, |bytes, _| records_of(bytes)),
        ("messages in a wrapper", messages, 500, |bytes, _| {
            let wrapper = wrapper();
            let batch = Batches::new(&wrapper).next().unwrap().unwrap();
            count(batch.assume_intact().records_in(bytes).unwrap())
        }),
        ("builder", zeros, 2000, |bytes, buffers| {
            let mut builder = RecordBatchBuilder::new(&mut buffers.out, BatchSettings::default()).unwrap();
            for value in bytes.chunks(10) {
                builder.push(&NewRecord { value: Some(value), ..Default::default() }).unwrap();
            }
            builder.finish().unwrap().size()
        }),
        ("records, rebuild", one_batch, 2000, |bytes, buffers| {
            let batch = Batches::new(bytes).next().unwrap().unwrap();
            let rebuilt = batch.rebuild(Recipient::Consumer, &mut buffers.window, &mut buffers.out, |record, batch| {
                batch.push(&record.into())
            });
            rebuilt.unwrap().size()
        }),
        // The gaps prevent merging, so each acknowledgement scans up to 64 ranges.
        ("scattered ranges, acquired", scattered_ranges, 500, |bytes, _| acquired(bytes, &mut [])),
        ("scattered ranges, acquired in chunks", scattered_ranges, 500, |bytes, buffers| {
            acquired_in_chunks(bytes, &mut buffers.window[..100])
        }),
        // The reader looks at the record once for each range before it.
        ("ranges before headers, acquired", ranges_before_headers, 500, |bytes, buffers| {
            acquired(bytes, &mut buffers.window)
        }),
        ("pieces", zeros, 2000, |bytes, buffers| {
            let partition = |records| PartitionData { records: Some(Records::from(records)), ..Default::default() };
            let partitions: Vec<_> = bytes.chunks(10).map(partition).collect();
            let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
            let response = FetchResponse { responses: (&topics).into(), ..Default::default() };
            kafka_view::frame::response_pieces(&response, 12, 1, &mut buffers.out).unwrap().map(<[u8]>::len).sum()
        }),
        ("aborted transactions of 1 producer, sorted", |n| transactions(n, 1), 4000, committed),
        ("aborted transactions of many producers, sorted", |n| transactions(n, n), 4000, committed),
        // The table is full, and the newest request is always answered first, which takes the longest search.
        ("in flight, 64", zeros, 1000, |bytes, _| in_flight(bytes)),
        ("frames", frames, 2000, |mut bytes, _| {
            let mut count = 0;
            while let Ok((_, rest)) = kafka_view::frame::split(bytes, kafka_view::frame::FrameKind::Raw, 9) {
                (bytes, count) = (rest, count + 1);
            }
            count
        }),
        ("gzip, small members", gzip_members, 50, |bytes, buffers| whole(Codec::Gzip, bytes, buffers)),
        ("gzip, zeros", gzip_zeros, 100_000, |bytes, buffers| whole(Codec::Gzip, bytes, buffers)),
        ("gzip, long name, chunks", gzip_name, 1000, |bytes, buffers| {
            chunks::<ShareFetchResponseView<'_>>(bytes, 1, &mut buffers.window, 1)
        }),
        ("gzip, window", gzip_zeros, 100_000, |bytes, buffers| {
            windowed(Codec::Gzip, bytes, &mut buffers.window[..40_000])
        }),
        ("snappy, small chunks", snappy_chunks, 1000, |bytes, buffers| whole(Codec::Snappy, bytes, buffers)),
        ("snappy, copies", snappy_copies, 2000, |bytes, buffers| whole(Codec::Snappy, bytes, buffers)),
        ("snappy, window", snappy_chunks, 1000, |bytes, buffers| {
            windowed(Codec::Snappy, bytes, &mut buffers.window[..100])
        }),
        ("lz4, small blocks", lz4_blocks, 1000, |bytes, buffers| whole(Codec::Lz4, bytes, buffers)),
        ("lz4, small frames", lz4_frames, 200, |bytes, buffers| whole(Codec::Lz4, bytes, buffers)),
        ("lz4, window", lz4_blocks, 1000, |bytes, buffers| windowed(Codec::Lz4, bytes, &mut buffers.window[..140_000])),
        ("zstd, small frames", zstd_frames, 50, |bytes, buffers| whole(Codec::Zstd, bytes, buffers)),
        ("zstd, tiny blocks with new tables", zstd_tables, 100, |bytes, buffers| whole(Codec::Zstd, bytes, buffers)),
        ("zstd, text", zstd_text, 400_000, |bytes, buffers| whole(Codec::Zstd, bytes, buffers)),
    ]
}

/// Counts the items. Panics if one is an error.
fn count<T, E: std::fmt::Debug>(items: impl Iterator<Item = Result<T, E>>) -> usize {
    items.fold(0, |n, item| {
        item.unwrap();
        n + 1
    })
}

fn walk<'a, M: Decode<'a>>(bytes: &'a [u8], version: i16) -> usize {
    count(Walk::new(M::SCHEMA, bytes, version).unwrap())
}

fn skip<'a, M: Decode<'a>>(bytes: &'a [u8], version: i16) -> usize {
    schema::skip(M::SCHEMA, bytes, version).unwrap()
}

fn events<'a, M: Decode<'a>>(bytes: &'a [u8], version: i16) -> usize {
    count(Events::<M>::new(bytes, version).unwrap())
}

/// Returns the number of findings plus the length of the message.
fn strict<'a, M: Decode<'a>>(bytes: &'a [u8], version: i16) -> usize {
    count(Strict::new(M::SCHEMA, M::NAMES, bytes, version).unwrap()) + bytes.len()
}

/// Counts the events of a message that arrives in chunks of `size` bytes.
fn chunks<M: WithLifetime>(bytes: &[u8], version: i16, memory: &mut [u8], size: usize) -> usize {
    let mut window = Window::new(memory);
    let mut rest = bytes.chunks(size);
    let mut events = ChunkedEvents::<M>::new(bytes.len(), version).unwrap();
    let mut memory = [0; 100];
    let mut decompressor = Decompressor::new(&mut memory, u64::MAX);
    let mut count = 0;
    loop {
        match events.next_with(&mut window, &mut decompressor).unwrap() {
            Next::More => {
                let chunk = rest.next().unwrap();
                window.space()[..chunk.len()].copy_from_slice(chunk);
                window.filled(chunk.len());
            }
            Next::End => return count,
            _ => count += 1,
        }
    }
}

/// Puts a prefix before all names. Then leaves out every second element with one, if `removes`.
fn rewrite<'a, M: Decode<'a>>(bytes: &'a [u8], version: i16, buffers: &mut Buffers, removes: bool) -> usize {
    let mut names = 0;
    let entities = [
        Entity::TopicName,
        Entity::GroupId,
        Entity::TransactionalId,
        Entity::CoordinatorKey,
        Entity::UncheckedTopicId,
        Entity::Host,
    ];
    let mut rewriter = Rewriter::new(&entities, |field| {
        let Value::String(name) = field.value() else { return };
        field.replace_pieces(&[b"tenant.", name.as_bytes()]);
        names += 1;
        if removes && names % 2 == 0 {
            field.remove_element();
        }
    });
    rewriter.message(M::SCHEMA, version, bytes, &mut buffers.out).unwrap().unwrap()
}

/// Sends a response whose bytes arrive one by one.
fn rewrite_in_chunks(bytes: &[u8], buffers: &mut Buffers) -> usize {
    let frame = [&(bytes.len() as u32 + 5).to_be_bytes()[..], &[0; 5], bytes].concat();
    let mut memory = vec![0; frame.len()];
    let (mut window, mut sent) = (Window::new(&mut memory), 0);
    window.space()[..9].copy_from_slice(&frame[..9]);
    window.filled(9);
    let mut rest = frame[9..].iter();
    let mut rewriter = Rewriter::new(Entity::RENAMING, |field| field.replace("t"));
    let mut rewrite = ChunkedRewrite::response(ApiKey::METADATA, 12, window.unread(), usize::MAX).unwrap();
    loop {
        match rewrite.next(&mut rewriter, &mut window, &mut buffers.out).unwrap() {
            Piece::More => {
                window.space()[0] = *rest.next().unwrap();
                window.filled(1);
            }
            Piece::Send(bytes) => sent += bytes.len(),
            Piece::End => return sent,
        }
    }
}

/// Finds the path of the field in which a truncated body ends.
fn locate<'a, M: Decode<'a>>(bytes: &'a [u8], version: i16) -> usize {
    let schema: &'static Schema = M::SCHEMA;
    let error = M::decode(bytes, version).unwrap_err();
    schema::locate(schema, bytes, version, error.offset).segments().len() + error.offset as usize
}

/// Returns the number of records and headers plus the length of all header keys.
fn records_of(bytes: &[u8]) -> usize {
    let batches = Records::from(bytes).batches().map(|batch| batch.unwrap());
    let records = batches.flat_map(|batch| batch.assume_intact().records().unwrap()).map(|record| record.unwrap());
    records.map(|record| 1 + record.headers.iter().map(|header| header.key.len() + 1).sum::<usize>()).sum()
}

fn read_through(bytes: &[u8], window: &mut [u8]) -> usize {
    let batch = Batches::new(bytes).next().unwrap().unwrap();
    let mut decompressor = Decompressor::new(window, u64::MAX);
    let mut reader = RecordReader::new(&batch.assume_intact(), &mut decompressor).unwrap();
    let mut count = 0;
    while reader.next_record().unwrap().is_some() {
        count += 1;
    }
    count
}

fn whole(codec: Codec, bytes: &[u8], buffers: &mut Buffers) -> usize {
    decompress(codec, bytes, &mut buffers.out).unwrap().len()
}

/// Counts the bytes that are written to it.
struct Count(usize);

impl std::fmt::Write for Count {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.0 += text.len();
        Ok(())
    }
}

/// Decompresses through a window and takes the output byte by byte.
fn windowed(codec: Codec, mut bytes: &[u8], window: &mut [u8]) -> usize {
    let mut stream = Decompressor::new(window, u64::MAX);
    stream.start(codec).unwrap();
    let mut count = 0;
    while stream.fill(&mut bytes).unwrap() {
        while !stream.take(1).is_empty() {
            count += 1;
        }
    }
    count
}

fn committed(bytes: &[u8], buffers: &mut Buffers) -> usize {
    let response = FetchResponseView::decode(bytes, 12).unwrap();
    let partition = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
    let mut filter = ReadCommitted::new(partition.aborted_transactions.unwrap(), &mut buffers.out).unwrap();
    let admitted = partition.records.unwrap().batches().filter(|batch| filter.admits(&batch.unwrap()).unwrap()).count();
    assert_eq!(admitted, 0);
    admitted
}

/// Accepts and counts the acquired records of a ShareFetch response.
fn acquired(bytes: &[u8], memory: &mut [u8]) -> usize {
    let (_, partition) = ShareFetchResponseView::decode(bytes, 1).unwrap().partitions().unwrap().next().unwrap();
    let mut decompressor = Decompressor::new(memory, u64::MAX);
    let mut records = partition.acquired(&mut decompressor).unwrap();
    let (mut acks, mut count) = (Acknowledgements::<64>::new(), 0);
    while let Some(record) = records.next_record(&mut acks).unwrap() {
        if acks.accept(record.offset).is_err() {
            acks.clear();
        }
        count += 1;
    }
    count
}

/// Accepts and counts the confirmed ranges of a ShareFetch response that arrives byte by byte.
fn acquired_in_chunks(bytes: &[u8], memory: &mut [u8]) -> usize {
    let (mut window, mut rest) = (Window::new(memory), bytes.iter());
    let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(bytes.len(), 1).unwrap();
    let (mut reader, mut acks, mut count) = (ChunkedAcquiredReader::<64>::new(), Acknowledgements::<64>::new(), 0);
    loop {
        let next = events.next(&mut window).unwrap();
        reader.observe(&events, &next).unwrap();
        while let Some(range) = reader.next_range(&mut acks) {
            if acks.add(range.offsets(), AcknowledgeType::ACCEPT).is_err() {
                acks.clear();
            }
            count += 1;
        }
        match next {
            Next::More => {
                window.space()[0] = *rest.next().unwrap();
                window.filled(1);
            }
            Next::End => return count,
            _ => {}
        }
    }
}

/// Sends a request and a response for each byte of the input, while 63 older requests wait.
fn in_flight(bytes: &[u8]) -> usize {
    let mut table = InFlight::<64>::new();
    let mut id = 0_i32;
    let mut request = |table: &mut InFlight<64>| {
        id += 1;
        let [a, b, c, d] = id.to_be_bytes();
        table.request(&[0, 1, 0, 4, a, b, c, d, 0xff, 0xff]).unwrap();
        id.to_be_bytes()
    };
    for _ in 1..64 {
        request(&mut table);
    }
    let answered = bytes.iter().filter(|_| {
        let id = request(&mut table);
        matches!(table.response(&id), Ok(Received::Response(_)))
    });
    answered.count()
}

// The inputs. `n` is the number of elements.

fn uvarint(mut n: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while n >= 0x80 {
        bytes.push(n as u8 | 0x80);
        n >>= 7;
    }
    bytes.push(n as u8);
    bytes
}

/// A signed varint (zigzag).
fn varint(n: usize) -> Vec<u8> {
    uvarint(2 * n)
}

fn zeros(n: usize) -> Vec<u8> {
    vec![0; n]
}

/// A response header with `n` unknown tagged fields of two bytes.
fn unknown_tags(n: usize) -> Vec<u8> {
    [vec![0, 0, 0, 1], uvarint(n), [99, 0].repeat(n)].concat()
}

/// The same with twenty bytes in each field.
fn long_tags(n: usize) -> Vec<u8> {
    [vec![0, 0, 0, 1], uvarint(n), [&[99, 20][..], &[0; 20]].concat().repeat(n)].concat()
}

/// An ApiVersionsResponse with the same tagged field `n` times, each an array with one element.
fn duplicate_tags(n: usize) -> Vec<u8> {
    let one = b"\0\x08\x02\x02f\0\x01\0\x02\0";
    [b"\0\0\x01\0\0\0\0".to_vec(), uvarint(n), one.repeat(n)].concat()
}

/// A MetadataResponse with topics of eight partitions of four replicas.
fn nested_arrays(n: usize) -> Vec<u8> {
    let partition = [&[0; 14][..], &[5], &[0; 16], &[1, 1, 0]].concat();
    let topic = [b"\0\0\x02t".to_vec(), vec![0; 17], vec![9], partition.repeat(8), vec![0; 5]].concat();
    metadata(n, &topic)
}

/// A MetadataResponse with topics without partitions.
fn empty_arrays(n: usize) -> Vec<u8> {
    metadata(n, &[&b"\0\0\x02t"[..], &[0; 17], &[1], &[0; 5]].concat())
}

fn strings(n: usize) -> Vec<u8> {
    metadata(n, &[&b"\0\0\x29"[..], "ä".repeat(20).as_bytes(), &[0; 17], &[1], &[0; 5]].concat())
}

/// A MetadataResponse v12 with `n` copies of a topic, and nothing else.
fn metadata(n: usize, topic: &[u8]) -> Vec<u8> {
    [vec![0, 0, 0, 0, 1, 0, 0, 0, 0, 0], uvarint(n + 1), topic.repeat(n), vec![0]].concat()
}

/// An OffsetFetchRequest with groups of two topics. The counts of the topics are longer than necessary, so that all of them shrink.
fn long_counts(n: usize) -> Vec<u8> {
    [uvarint(n + 1), b"\x02g\x83\x80\x80\x80\0\x02a\x01\0\x02b\x01\0\0".repeat(n), vec![0, 0]].concat()
}

/// A FetchResponse with the same tagged field `n` times: the address of a broker, in a field whose size changes its length.
fn duplicate_addresses(n: usize) -> Vec<u8> {
    let host = [&[121][..], &[b'h'; 120]].concat();
    let node = [&[0; 4][..], &host, &[0; 4], &[1, 0]].concat();
    let tag = [&[0][..], &uvarint(node.len() + 1), &[2], &node].concat();
    [vec![0; 10], vec![1], uvarint(n), tag.repeat(n)].concat()
}

/// A JoinGroupRequest with `n` protocols, each a subscription to one topic.
fn subscriptions(n: usize) -> Vec<u8> {
    let protocol = b"\0\x01p\0\0\0\x0d\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff";
    let front = b"\0\x01g\0\0\0\0\0\0\0\0\0\0\xff\xff\0\x08consumer";
    [&front[..], &u32::try_from(n).unwrap().to_be_bytes(), &protocol.repeat(n)].concat()
}

fn bad_utf8(n: usize) -> Vec<u8> {
    vec![0xff; n]
}

/// A batch with records of the smallest size.
fn records(n: usize) -> Vec<u8> {
    batch(n, &b"\x0c\0\0\0\x01\x01\0".repeat(n))
}

/// A batch of one record with `n` headers of two bytes.
fn headers(n: usize) -> Vec<u8> {
    let content = [b"\0\0\0\x01\x01".to_vec(), varint(n), b"\0\x01".repeat(n)].concat();
    batch(1, &[varint(content.len()), content].concat())
}

/// A batch with this payload and record count. The CRC is wrong.
fn batch(count: usize, payload: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; HEADER_LEN];
    let settings = BatchSettings { last_offset: Some(0), ..Default::default() };
    RecordBatchBuilder::new(&mut bytes, settings).unwrap().finish().unwrap();
    bytes[8..12].copy_from_slice(&u32::try_from(HEADER_LEN + payload.len() - 12).unwrap().to_be_bytes());
    bytes[57..61].copy_from_slice(&u32::try_from(count).unwrap().to_be_bytes());
    bytes.extend(payload);
    bytes
}

fn batches(n: usize) -> Vec<u8> {
    let mut bytes = [0; HEADER_LEN];
    let settings = BatchSettings { last_offset: Some(0), ..Default::default() };
    RecordBatchBuilder::new(&mut bytes, settings).unwrap().finish().unwrap();
    bytes.repeat(n)
}

/// An intact batch with `n` empty records, starting at `base_offset`.
fn batch_at(base_offset: i64, n: usize) -> Vec<u8> {
    let mut bytes = vec![0; HEADER_LEN + 10 * n];
    let settings = BatchSettings { base_offset: Some(base_offset), ..Default::default() };
    let mut builder = RecordBatchBuilder::new(&mut bytes, settings).unwrap();
    for _ in 0..n {
        builder.push(&NewRecord::default()).unwrap();
    }
    builder.finish().unwrap().as_bytes().to_vec()
}

fn one_batch(n: usize) -> Vec<u8> {
    batch_at(0, n)
}

/// A ShareFetchResponse with `n` batches of one record, and as many acquired ranges. Each range also covers a gap.
fn scattered_ranges(n: usize) -> Vec<u8> {
    let offsets = (0..).step_by(3).take(n);
    let records: Vec<_> = offsets.clone().flat_map(|offset| batch_at(offset, 1)).collect();
    let range = |first_offset| AcquiredRecords { first_offset, last_offset: first_offset + 1, ..Default::default() };
    share_fetch_response(&records, &offsets.map(range).collect::<Vec<_>>())
}

/// A ShareFetchResponse with `n` acquired ranges without records, and then an acquired, compressed record with `n` headers.
fn ranges_before_headers(n: usize) -> Vec<u8> {
    let content = [vec![0, 0], varint(n), vec![1, 1], varint(n), b"\0\x01".repeat(n)].concat();
    let mut records = batch(1, &gzip(&[varint(content.len()), content].concat()));
    records[22] = 1; // gzip
    records[23..27].copy_from_slice(&u32::try_from(n).unwrap().to_be_bytes()); // the last offset delta
    let crc = kafka_view::records::crc32c(&records[21..]);
    records[17..21].copy_from_slice(&crc.to_be_bytes());
    let range = |offset| AcquiredRecords { first_offset: offset, last_offset: offset, ..Default::default() };
    share_fetch_response(&records, &(0..).take(n + 1).map(range).collect::<Vec<_>>())
}

/// A ShareFetchResponse v1 with one partition.
fn share_fetch_response(records: &[u8], acquired: &[AcquiredRecords<'_>]) -> Vec<u8> {
    let (records, acquired_records) = (Some(Records::from(records)), acquired.into());
    let partitions = [share_fetch::PartitionData { records, acquired_records, ..Default::default() }];
    let responses = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let response = ShareFetchResponse { responses: (&responses).into(), ..Default::default() };
    let mut bytes = vec![0; response.encoded_len(1).unwrap()];
    response.encode(1, &mut bytes).unwrap();
    bytes
}

/// A Fetch response with `n` aborted transactions of one batch each, which it lists in random order.
fn transactions(n: usize, producers: usize) -> Vec<u8> {
    let mut rng = Rng::new(1);
    let mut records = Vec::new();
    let mut aborted = Vec::new();
    for first_offset in (0..).step_by(2).take(n) {
        let producer_id = rng.below(producers) as i64;
        aborted.push(AbortedTransaction { producer_id, first_offset, ..Default::default() });
        let last = aborted.len() - 1;
        aborted.swap(last, rng.below(last + 1));
        for is_control in [false, true] {
            let settings = BatchSettings {
                base_offset: Some(first_offset + i64::from(is_control)),
                producer_id,
                producer_epoch: 0,
                base_sequence: if is_control { -1 } else { 0 },
                is_transactional: true,
                is_control,
                ..Default::default()
            };
            let mut buf = [0; 2 * HEADER_LEN];
            let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
            if is_control {
                builder.push_control(0, &ControlRecord::Abort(Default::default())).unwrap();
            } else {
                builder.push(&NewRecord::default()).unwrap();
            }
            records.extend(builder.finish().unwrap().as_bytes());
        }
    }
    let partitions = [PartitionData {
        aborted_transactions: Some((&aborted).into()),
        records: Some(records[..].into()),
        ..Default::default()
    }];
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let mut bytes = Vec::new();
    FetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(12, &mut bytes).unwrap();
    bytes
}

/// Messages of magic 1 whose key and value are null.
fn messages(n: usize) -> Vec<u8> {
    (0..n as u64).flat_map(|offset| [&offset.to_be_bytes()[..], MESSAGE].concat()).collect()
}

const MESSAGE: &[u8] = b"\0\0\0\x16\0\0\0\0\x01\0\0\0\0\0\0\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff";

/// A compressed message of magic 1. The messages in it are passed separately.
fn wrapper() -> Vec<u8> {
    let mut bytes = [&[0; 8], MESSAGE].concat();
    bytes[17] = 1;
    bytes
}

fn frames(n: usize) -> Vec<u8> {
    vec![0; 4 * n]
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    gzip.write_all(content).unwrap();
    gzip.finish().unwrap()
}

fn gzip_members(n: usize) -> Vec<u8> {
    gzip(b"").repeat(n)
}

/// A ShareFetchResponse with a batch whose gzip header has a file name of `n` bytes.
fn gzip_name(n: usize) -> Vec<u8> {
    let mut payload = gzip(b"");
    payload[3] = 8;
    payload.splice(10..10, [vec![b'n'; n], vec![0]].concat());
    let mut records = batch(0, &payload);
    records[22] = 1;
    share_fetch_response(&records, &[])
}

fn gzip_zeros(n: usize) -> Vec<u8> {
    gzip(&vec![0; n])
}

/// A xerial frame with chunks of one byte.
fn snappy_chunks(n: usize) -> Vec<u8> {
    [b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec(), b"\0\0\0\x03\x01\0x".repeat(n)].concat()
}

/// Four bytes, and then copies of them.
fn snappy_copies(n: usize) -> Vec<u8> {
    [uvarint(4 + 4 * n), b"\x0cabcd".to_vec(), b"\x01\x04".repeat(n)].concat()
}

/// The header of an lz4 frame with independent blocks of up to 64 KiB and no checksums.
const LZ4: &[u8] = b"\x04\x22\x4d\x18\x60\x40\x82";

/// Uncompressed blocks of one byte.
fn lz4_blocks(n: usize) -> Vec<u8> {
    [LZ4.to_vec(), b"\x01\0\0\x80x".repeat(n), vec![0; 4]].concat()
}

fn lz4_frames(n: usize) -> Vec<u8> {
    [LZ4, &[0; 4]].concat().repeat(n)
}

fn zstd_frames(n: usize) -> Vec<u8> {
    zstd::encode_all(&b"x"[..], 3).unwrap().repeat(n)
}

/// Blocks of one literal and one sequence, each of which builds all four tables at their largest size.
fn zstd_tables(n: usize) -> Vec<u8> {
    let header_and_history = b"\x28\xb5\x2f\xfd\0\x58\x42\0\0x";
    let block_header = [23 << 3 | 2 << 1, 0, 0];
    // The weights 11 to 1 give codes of up to 11 bits.
    let literals = [0x12, 0, 0x02, 127 + 11, 0xba, 0x98, 0x76, 0x54, 0x32, 0x10, 0b11];
    // Code 0 gets all 512, 256 and 512 states.
    let sequences = [1, 0xa8, 0xf4, 0x3f, 0xf3, 0x1f, 0xf4, 0x3f, 0, 0, 0, 4];
    let block = [&block_header[..], &literals, &sequences].concat();
    let empty_last_block = [1, 0, 0];
    [&header_and_history[..], &block.repeat(n), &empty_last_block].concat()
}

/// Random letters. Repetitive text would mostly measure how tables are built, which does not depend on the length.
fn zstd_text(n: usize) -> Vec<u8> {
    let text: Vec<u8> = Rng::new(1).bytes(n).into_iter().map(|byte| b'a' + byte % 16).collect();
    zstd::encode_all(&text[..], 3).unwrap()
}
