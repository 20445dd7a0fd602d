//! Reads a ShareFetchResponse with records, and writes a ShareFetchRequest with acknowledgements.

use super::workload::{Workload, encoded, leak};
use super::{allocations, floor, records};
use kafka_view::compression::Decompressor;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::*;
use kafka_view::records::{BatchEvent, RecordBatch};
use kafka_view::share::{Acknowledgements, ChunkedAcquiredReader};
use kafka_view::{Decode, Encode, Events, Records, Uuid, Window};
use std::ops::RangeInclusive;

pub fn workloads() -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in responses() {
        all.extend([
            with_acquired(name, &bytes),
            Workload::read(name, "view", &bytes, |bytes| by_view(bytes, records::verify_crc)),
            Workload::read(name, "Events", &bytes, |bytes| by_events(bytes, records::verify_crc)),
            Workload::read(name, "ChunkedEvents", &bytes, by_chunks),
            Workload::read(name, "floor", &bytes, |bytes| floor::read_share_fetch(bytes, floor::verify_crc)),
        ]);
    }
    for (name, bytes) in plain_responses() {
        let no_crc = format!("{name}, no CRC");
        all.extend([
            Workload::read(name, "ChunkedAcquiredReader", &bytes, by_acquired_chunks),
            Workload::read(name, "tables", &bytes, |bytes| by_view(bytes, records::verify_crc_by_tables)),
            Workload::read(&*no_crc, "view", &bytes, |bytes| by_view(bytes, records::ignore_crc)),
            Workload::read(&*no_crc, "Events", &bytes, |bytes| by_events(bytes, records::ignore_crc)),
            Workload::read(&*no_crc, "floor", &bytes, |bytes| floor::read_share_fetch(bytes, floor::ignore_crc)),
        ]);
    }
    let (request, by_hand) = (request(), floor::ShareFetchRequest::new());
    let len = encoded(&request, 1).len();
    all.extend([
        Workload::write("write ShareFetch", "value", len, move |buf| request.encode(1, buf).unwrap()),
        Workload::write("write ShareFetch", "floor", len, move |buf| by_hand.encode(buf)),
    ]);
    all
}

/// The responses to read, with the names of their workloads.
pub fn responses() -> Vec<(&'static str, Vec<u8>)> {
    let hourly = leak(records::batch_of(0..100, 0, |offset| offset * 3_600_000));
    let single = |offset| records::batch_of(offset..offset + 1, 0, |offset| offset);
    let mut all = Vec::from(plain_responses());
    all.extend([
        ("read ShareFetch, hourly records", response(hourly, 1, 1, 1)),
        ("read ShareFetch, 100 batches of 1 record", response(leak((0..100).flat_map(single)), 1, 1, 1)),
        ("read ShareFetch, 500 partitions of 1 record", response(leak(single(0)), 1, 500, 1)),
        ("read ShareFetch, README", include_bytes!("../../examples/data/share-fetch-response.bin")[9..].to_vec()),
    ]);
    all
}

fn plain_responses() -> [(&'static str, Vec<u8>); 2] {
    let batch = records::batch(100, 0).leak();
    [
        ("read ShareFetch, 1 partition", response(batch, 1, 1, 1)),
        ("read ShareFetch, 100 partitions", response(batch, 10, 10, 3)),
    ]
}

/// A response in which each partition has these batches. All their records are acquired, in this many ranges.
pub fn response(batches: &'static [u8], topics: u8, partitions: i32, ranges: i64) -> Vec<u8> {
    let end = allocations::forbid(|| Records::from(batches).batches().last()).unwrap().unwrap().next_offset();
    response_with_ranges(
        batches,
        topics,
        partitions,
        (0..ranges).map(|i| i * end / ranges..=(i + 1) * end / ranges - 1),
    )
}

/// A response in which each partition has these batches and these acquired ranges.
pub fn response_with_ranges(
    batches: &'static [u8],
    topics: u8,
    partitions: i32,
    ranges: impl Iterator<Item = RangeInclusive<i64>>,
) -> Vec<u8> {
    let acquired = leak(ranges.map(|range| AcquiredRecords {
        first_offset: *range.start(),
        last_offset: *range.end(),
        delivery_count: 1,
        ..Default::default()
    }));
    let partitions = leak((0..partitions).map(|partition_index| PartitionData {
        partition_index,
        // A broker sends zeros unless the leader has changed.
        current_leader: LeaderIdAndEpochView::default().into(),
        records: Some(batches.into()),
        acquired_records: acquired.into(),
        ..Default::default()
    }));
    let responses = leak((0..topics).map(|i| ShareFetchableTopicResponse {
        topic_id: Uuid([i; 16]),
        partitions: partitions.into(),
        ..Default::default()
    }));
    encoded(&ShareFetchResponse { responses: responses.into(), ..Default::default() }, 1)
}

/// Reads and accepts the acquired records with an `AcquiredReader`.
fn with_acquired(name: &str, response: &[u8]) -> Workload {
    let decompressor = records::decompressor();
    Workload::read(name, "acquired", response, move |bytes| by_acquired(bytes, &mut decompressor.borrow_mut()))
}

/// It also reads the fields that a member ignores, so that its sum is the same as with the other ways.
fn by_acquired(bytes: &[u8], decompressor: &mut Decompressor<'_>) -> u64 {
    let response = ShareFetchResponseView::decode(bytes, 1).unwrap();
    let mut sum = of_response(&response);
    let mut previous_topic = None;
    for (topic_id, partition) in response.partitions().unwrap() {
        let mut acks = Acknowledgements::<512>::new();
        let mut records = partition.acquired(decompressor).unwrap();
        while let Some(record) = records.next_record(&mut acks).unwrap() {
            sum = sum.wrapping_add(records::of_record(&record));
            acks.accept(record.offset).unwrap();
        }
        std::hint::black_box(&acks);
        if previous_topic.replace(topic_id) != Some(topic_id) {
            sum += u64::from(topic_id.0[0]);
        }
        sum += of_partition(&partition);
        for range in partition.acquired_records {
            sum += of_range(&range);
        }
    }
    for node in response.node_endpoints {
        sum += of_node(&node);
    }
    sum
}

pub fn by_view(bytes: &[u8], check: impl Fn(&RecordBatch<'_>) + Copy) -> u64 {
    let response = ShareFetchResponseView::decode(bytes, 1).unwrap();
    let mut sum = of_response(&response);
    for topic in response.responses {
        sum += u64::from(topic.topic_id.0[0]);
        for partition in topic.partitions {
            sum += of_partition(&partition) + records::every_record(partition.records.unwrap_or_default(), check);
            for range in partition.acquired_records {
                sum += of_range(&range);
            }
        }
    }
    for node in response.node_endpoints {
        sum += of_node(&node);
    }
    sum
}

pub fn by_events(bytes: &[u8], check: impl Fn(&RecordBatch<'_>) + Copy) -> u64 {
    use ShareFetchResponseEvent as Event;
    let mut sum = 0u64;
    for event in Events::<ShareFetchResponseView>::new(bytes, 1).unwrap() {
        let event = event.unwrap();
        sum += of_event(&event);
        if let Event::PartitionData(partition) = event {
            sum += records::every_record(partition.records().flatten().unwrap_or_default(), check);
        }
    }
    sum
}

/// Reads through a window of 4 KiB, which is refilled whenever more bytes are needed. This always checks the CRC.
pub fn by_chunks(bytes: &[u8]) -> u64 {
    by_chunks_with(bytes, |_, _| ())
}

/// Same as [`by_chunks`], and accepts the acquired records.
fn by_acquired_chunks(bytes: &[u8]) -> u64 {
    let mut acquired = ChunkedAcquiredReader::<16>::new();
    let mut acks = Acknowledgements::<16>::new();
    by_chunks_with(bytes, |events, next| {
        std::hint::black_box(acquired.observe(events, next).unwrap().is_some());
        while let Some(range) = acquired.next_range(&mut acks) {
            acks.add(range.offsets(), AcknowledgeType::ACCEPT).unwrap();
        }
        if matches!(next, Next::Event(ShareFetchResponseEvent::PartitionData(partition)) if partition.is_end()) {
            assert_eq!(acks.len(), 1);
            acks.clear();
        }
    })
}

/// Same as [`by_chunks`], and passes each event to `observe`.
#[inline(always)]
pub fn by_chunks_with(
    bytes: &[u8],
    mut observe: impl for<'x> FnMut(&ChunkedEvents<ShareFetchResponseView<'_>>, &Next<'x, ShareFetchResponseEvent<'x>>),
) -> u64 {
    let (mut memory, mut socket, mut sum) = ([0; 4096], bytes, 0u64);
    let mut window = Window::new(&mut memory);
    let mut events = ChunkedEvents::<ShareFetchResponseView>::new(bytes.len(), 1).unwrap();
    loop {
        let next = events.next(&mut window).unwrap();
        observe(&events, &next);
        match next {
            Next::More => {
                let space = window.space();
                let (chunk, rest) = socket.split_at(space.len().min(socket.len()));
                space[..chunk.len()].copy_from_slice(chunk);
                window.filled(chunk.len());
                socket = rest;
            }
            Next::Event(event) => sum += of_event(&event),
            Next::Records(event) => {
                if let BatchEvent::Record(record) = event.unwrap() {
                    sum = sum.wrapping_add(records::of_record(&record));
                }
            }
            Next::End => return sum,
            _ => {}
        }
    }
}

#[inline(always)]
fn of_response(r: &ShareFetchResponseView<'_>) -> u64 {
    let sum = r.throttle_time_ms as u64 + r.error_code.0 as u64 + r.acquisition_lock_timeout_ms as u64;
    sum + r.error_message.map_or(0, |m| m.len()) as u64
}

#[inline(always)]
fn of_partition(p: &PartitionDataView<'_>) -> u64 {
    let mut sum = p.partition_index as u64 + p.error_code.0 as u64 + p.acknowledge_error_code.0 as u64;
    sum += (p.error_message.map_or(0, |m| m.len()) + p.acknowledge_error_message.map_or(0, |m| m.len())) as u64;
    sum + p.current_leader.leader_id as u64 + p.current_leader.leader_epoch as u64
}

#[inline(always)]
fn of_range(range: &AcquiredRecordsView<'_>) -> u64 {
    (range.first_offset + range.last_offset) as u64 + range.delivery_count as u64
}

#[inline(always)]
fn of_node(node: &NodeEndpointView<'_>) -> u64 {
    node.node_id as u64 + node.port as u64 + (node.host.len() + node.rack.map_or(0, |rack| rack.len())) as u64
}

/// The same for an event. A field that it lacks counts as 0.
#[inline(always)]
fn of_event(event: &ShareFetchResponseEvent<'_>) -> u64 {
    use ShareFetchResponseEvent as Event;
    match event {
        Event::ShareFetchResponse(r) => {
            let sum = r.throttle_time_ms().unwrap_or(0) as u64 + r.error_code().unwrap_or_default().0 as u64;
            let message = r.error_message().flatten().map_or(0, |m| m.len()) as u64;
            sum + r.acquisition_lock_timeout_ms().unwrap_or(0) as u64 + message
        }
        Event::ShareFetchableTopicResponse(topic) => topic.topic_id().map_or(0, |id| id.0[0].into()),
        Event::PartitionData(p) => {
            let codes = [p.error_code(), p.acknowledge_error_code()].map(|code| code.unwrap_or_default().0 as u64);
            let messages =
                [p.error_message(), p.acknowledge_error_message()].map(|m| m.flatten().map_or(0, |m| m.len() as u64));
            let leader = p.current_leader().map_or(0, |leader| leader.leader_id as u64 + leader.leader_epoch as u64);
            p.partition_index().unwrap_or(0) as u64 + codes[0] + codes[1] + messages[0] + messages[1] + leader
        }
        Event::AcquiredRecords(range) => range.whole().map_or(0, |range| of_range(&range)),
        Event::NodeEndpoint(node) => node.whole().map_or(0, |node| of_node(&node)),
        _ => 0,
    }
}

/// A request for 10 topics of 10 partitions. Each partition has two ranges of acknowledgements: one with a single type
/// for all offsets, one with a type per offset.
pub fn request() -> ShareFetchRequest<'static> {
    let each = &[1, 1, 2, 1, 3, 1, 1, 1];
    let batches = leak([
        AcknowledgementBatch {
            first_offset: 1000,
            last_offset: 1099,
            acknowledge_types: (&[1]).into(),
            ..Default::default()
        },
        AcknowledgementBatch {
            first_offset: 1100,
            last_offset: 1107,
            acknowledge_types: each.into(),
            ..Default::default()
        },
    ]);
    let partitions = leak((0..10).map(|partition_index| FetchPartition {
        partition_index,
        acknowledgement_batches: batches.into(),
        ..Default::default()
    }));
    let topics = leak((0..10).map(|i| FetchTopic {
        topic_id: Uuid([i; 16]),
        partitions: partitions.into(),
        ..Default::default()
    }));
    ShareFetchRequest {
        group_id: Some("share-group".into()),
        member_id: Some("AAAAAAAAAAAAAAAAAAAAAA".into()),
        share_session_epoch: 5,
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 50 << 20,
        max_records: 500,
        batch_size: 500,
        topics: topics.into(),
        ..Default::default()
    }
}
