//! Other shapes of messages: large values, real producers' batches, tiny batches, and messages that are appended to a `Vec`.

use crate::{kafka_protocol, krabka};
use kafka_view::compression::Codec;
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestView};
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::records::{BuildError, RecordBatchMut};
use kafka_view::{Decode, Encode, Records, Uuid};
use test_support::content::zstd_batch;
use workloads::workload::{Workload, encoded, leak};
use workloads::{checksum, consume, offset_fetch, produce, records, share_fetch};

const TOPICS: i32 = 300;

/// The shapes that do not depend on the feature `native`.
pub fn uncompressed() -> Vec<Workload> {
    let mut all = Vec::new();
    for (size, value_len, per_batch, batches) in
        [("1 kB", 1000, 15, 30), ("10 kB", 10_000, 1, 50), ("1 MB", 1_000_000, 1, 1)]
    {
        let batches = repeated(&consume::batch(0..per_batch, value_len), batches);
        all.extend(consuming(&format!("values of {size}"), "ShareDelivery", batches));
    }
    for (producer, batch) in [("Java", "java-16k"), ("librdkafka", "librdkafka-16k")] {
        let batches = repeated(&decompressed(zstd_batch(batch)), 10);
        all.extend(consuming(&format!("JSON from {producer}"), "ShareDelivery", batches));
    }
    all.extend(beside_plain_reading());
    all.extend(appending_produce("append Produce", produce::PARTITIONS, produce::batch));
    all.extend(appending_produce("append Produce, 1 record", 1, produce::one_record));
    all.extend(appending_offsets());
    all
}

pub fn zstd(way: &'static str) -> Vec<Workload> {
    let mut all = consuming("zstd from Java", way, repeated(zstd_batch("java-16k"), 10));
    all.extend(consuming("zstd from Java, 1 record per batch", way, repeated(zstd_batch("java-one"), 100)));
    all
}

/// The CRC-32C beside the crate `crc-fast`. Its input starts at a cache line, which is that crate's best case.
pub fn checksums() -> Vec<Workload> {
    const LENS: [usize; 16] =
        [64, 128, 256, 320, 384, 512, 768, 1000, 1536, 2400, 4096, 11_000, 65_536, 262_144, 1 << 20, 4 << 20];
    let bytes = checksum::input((4 << 20) + 64).leak();
    let aligned = &bytes[bytes.as_ptr().align_offset(64)..];
    let mut all = Vec::new();
    for len in LENS {
        let name = format!("aligned checksum, {len:7} B");
        let input = move || std::hint::black_box(&aligned[..len]);
        all.push(Workload::read(&*name, "hardware", &[], move |_| kafka_view::records::crc32c(input()).into()));
        all.push(Workload::read(&*name, "crc-fast", &[], move |_| crc_fast::crc32_iscsi(input()).into()));
    }
    all
}

fn consuming(shape: &str, way: &'static str, batches: &'static [u8]) -> Vec<Workload> {
    let name = format!("consume ShareFetch, {shape}");
    let response = share_fetch::response(batches, 1, 1, 1);
    vec![delivery(&name, way, &response), krabka::consume(&name, &response), kafka_protocol::consume(&name, &response)]
}

/// The other libraries neither select nor acknowledge the records here.
fn beside_plain_reading() -> [Workload; 4] {
    let name = "consume ShareFetch, while others only read";
    let response = share_fetch::response(repeated(&records::batch(100, 0), 10), 1, 1, 1);
    [
        delivery(name, "ShareDelivery", &response),
        Workload::read(name, "view", &response, by_view),
        krabka::read_acquired(name, &response),
        kafka_protocol::read_acquired(name, &response),
    ]
}

/// Reads as the other libraries do.
fn by_view(bytes: &[u8]) -> u64 {
    let mut sum = 0;
    for topic in ShareFetchResponseView::decode(bytes, 1).unwrap().responses {
        for partition in topic.partitions {
            sum += partition.acquired_records.iter().map(|r| (r.last_offset - r.first_offset + 1) as u64).sum::<u64>();
            sum += records::every_record(partition.records.unwrap(), records::verify_crc);
        }
    }
    sum
}

fn delivery(name: &str, way: &'static str, response: &[u8]) -> Workload {
    let decompressor = records::decompressor();
    Workload::read(name, way, response, move |bytes| consume::by_delivery(bytes, &mut decompressor.borrow_mut()))
}

fn appending_produce(name: &str, partitions: i32, batch: produce::BatchOf) -> [Workload; 3] {
    let value = produce::request_of(partitions, batch);
    let bytes = encoded(&value, produce::VERSION);
    [
        Workload::append(name, "value", bytes.len(), move |out| _ = value.append_to(produce::VERSION, out).unwrap()),
        krabka::append_produce(name, &bytes, batch),
        kafka_protocol::append_produce(name, &bytes, batch),
    ]
}

fn appending_offsets() -> [Workload; 4] {
    let name = "append OffsetFetch, 300 topics";
    let value = offset_fetch::response_of(TOPICS, "");
    let bytes = encoded(&value, 9);
    let request = encoded(&OffsetFetchRequest::new(&[OffsetFetchRequestGroup::all_topics("group")]), 9);
    let names = offset_fetch::topic_names(TOPICS);
    let offsets = offset_fetch::offsets();
    let answer = move |out: &mut Vec<u8>| {
        let response = OffsetFetchRequestView::decode(&request, 9).unwrap().answer(|_, topics| {
            for name in names {
                topics.push(name.as_str(), Uuid::ZERO, offsets.iter().map(offset_fetch::partition));
            }
            Ok(())
        });
        response.append_to(9, out).unwrap();
    };
    [
        Workload::append(name, "answer", bytes.len(), answer),
        Workload::append(name, "value", bytes.len(), move |out| _ = value.append_to(9, out).unwrap()),
        krabka::append_offsets(name, &bytes),
        kafka_protocol::append_offsets(name, &bytes),
    ]
}

/// Copies of a batch, with consecutive offsets from 0.
fn repeated(batch: &[u8], count: i64) -> &'static [u8] {
    let header = Records::from(batch).batches().next().unwrap().unwrap();
    let offsets_per_batch = header.next_offset() - header.base_offset();
    leak((0..count).flat_map(|index| {
        let mut copy = batch.to_vec();
        RecordBatchMut::new(&mut copy).unwrap().set_base_offset(index * offsets_per_batch);
        copy
    }))
}

fn decompressed(batch: &[u8]) -> Vec<u8> {
    let batch = Records::from(batch).batches().next().unwrap().unwrap();
    let decompress =
        |payload: &[u8], room: &mut [u8]| Ok::<_, BuildError>(zstd::bulk::decompress_to_buffer(payload, room).unwrap());
    batch.with_payload(Codec::None, &mut vec![0; 1 << 20], decompress).unwrap().as_bytes().to_vec()
}
