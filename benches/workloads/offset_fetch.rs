//! Reads and writes an OffsetFetchResponse with the offsets of 50 topics of 20 partitions, and reads the request for them.

use super::floor;
use super::workload::{Workload, encoded, leak};
use kafka_view::messages::offset_fetch::*;
use kafka_view::{Decode, Encode, Events, Uuid, array_from_fn, array_from_iter};

const TOPICS: i32 = 50;
const PARTITIONS: i32 = 20;

pub fn workloads() -> Vec<Workload> {
    let (value, by_hand) = (response(), floor::OffsetFetchResponse::new(TOPICS, PARTITIONS));
    let bytes = encoded(&value, 9);
    let request = request();
    let names = topic_names(TOPICS);
    let offsets = offsets();
    let all_topics = encoded(&OffsetFetchRequest::new(&[OffsetFetchRequestGroup::all_topics("group")]), 9);
    let mut all = vec![
        Workload::read("read OffsetFetch request", "requested_groups", &request, by_requested_groups),
        Workload::read("read OffsetFetch request", "view", &request, request_by_view),
        Workload::read("read OffsetFetch request", "floor", &request, floor::read_offset_fetch_request),
        Workload::write("write OffsetFetch", "value", bytes.len(), move |buf| value.encode(9, buf).unwrap()),
        Workload::write("write OffsetFetch", "array_from_fn", bytes.len(), |buf| by_array_from_fn(names, offsets, buf)),
        Workload::transform("write OffsetFetch", "answer", &all_topics, bytes.len(), |request, buf| {
            by_answer(request, names, offsets, buf) as u64
        }),
        Workload::write("write OffsetFetch", "floor", bytes.len(), move |buf| by_hand.encode(buf)),
    ];
    for (name, bytes) in responses() {
        all.extend([
            Workload::read(name, "committed_offsets", &bytes, by_committed_offsets),
            Workload::read(name, "view", &bytes, by_view),
            Workload::read(name, "Events", &bytes, by_events),
            Workload::read(name, "floor", &bytes, floor::read_offset_fetch),
        ]);
    }
    all
}

/// The responses to read, with the names of their workloads.
pub fn responses() -> [(&'static str, Vec<u8>); 2] {
    [
        ("read OffsetFetch", encoded(&response(), 9)),
        ("read OffsetFetch, metadata of 200 B", encoded(&response_of(TOPICS, "m".repeat(200).leak()), 9)),
    ]
}

pub fn response() -> OffsetFetchResponse<'static> {
    response_of(TOPICS, "")
}

pub fn response_of(topics: i32, metadata: &'static str) -> OffsetFetchResponse<'static> {
    let partitions = leak((0..PARTITIONS).map(|partition_index| OffsetFetchResponsePartitions {
        partition_index,
        committed_offset: 1_000_000 + i64::from(partition_index),
        committed_leader_epoch: 7,
        metadata: Some(metadata.into()),
        ..Default::default()
    }));
    let topics = leak((0..topics).map(|i| OffsetFetchResponseTopics {
        name: (&*format!("topic-{i:03}").leak()).into(),
        partitions: partitions.into(),
        ..Default::default()
    }));
    let groups =
        leak([OffsetFetchResponseGroup { group_id: "group".into(), topics: topics.into(), ..Default::default() }]);
    OffsetFetchResponse { groups: groups.into(), ..Default::default() }
}

pub fn topic_names(topics: i32) -> &'static [String] {
    leak((0..topics).map(|i| format!("topic-{i:03}")))
}

/// The index and the offset of each partition of a topic.
pub fn offsets() -> &'static [(i32, i64)] {
    leak((0..PARTITIONS).map(|index| (index, 1_000_000 + i64::from(index))))
}

#[inline]
pub fn partition(&(index, offset): &(i32, i64)) -> OffsetFetchResponsePartitions<'static> {
    OffsetFetchResponsePartitions {
        committed_leader_epoch: 7,
        ..OffsetFetchResponsePartitions::new(index, Some(offset))
    }
}

/// Writes the response from the program's own data, without slices of values.
fn by_array_from_fn(names: &[String], offsets: &[(i32, i64)], buf: &mut [u8]) -> usize {
    let topics = array_from_fn(|topics| {
        for name in names {
            let partitions = array_from_iter(offsets.iter().map(partition));
            topics.push(OffsetFetchResponseTopics {
                name: name.as_str().into(),
                partitions: (&partitions).into(),
                ..Default::default()
            });
        }
    });
    let groups =
        [OffsetFetchResponseGroup { group_id: "group".into(), topics: (&topics).into(), ..Default::default() }];
    OffsetFetchResponse { groups: (&groups).into(), ..Default::default() }.encode(9, buf).unwrap()
}

/// Writes the same response as the answer to a request for all topics.
fn by_answer(request: &[u8], names: &[String], offsets: &[(i32, i64)], buf: &mut [u8]) -> usize {
    let response = OffsetFetchRequestView::decode(request, 9).unwrap().answer(|_, topics| {
        for name in names {
            topics.push(name.as_str(), Uuid::ZERO, offsets.iter().map(partition));
        }
        Ok(())
    });
    response.encode(9, buf).unwrap()
}

fn request() -> Vec<u8> {
    let partitions = leak(0..PARTITIONS);
    let topics = leak((0..TOPICS).map(|i| OffsetFetchRequestTopics {
        name: (&*format!("topic-{i:03}").leak()).into(),
        partition_indexes: partitions.into(),
        ..Default::default()
    }));
    encoded(&OffsetFetchRequest::new(&[OffsetFetchRequestGroup::new("group", topics)]), 9)
}

/// The sum of the partition indexes.
fn by_requested_groups(bytes: &[u8]) -> u64 {
    let mut sum = 0u64;
    for group in OffsetFetchRequestView::decode(bytes, 9).unwrap().requested_groups() {
        for topic in group.topics().unwrap() {
            for index in topic.partition_indexes {
                sum += index as u64;
            }
        }
    }
    sum
}

fn request_by_view(bytes: &[u8]) -> u64 {
    let mut sum = 0u64;
    for group in OffsetFetchRequestView::decode(bytes, 9).unwrap().groups {
        for topic in group.topics.unwrap() {
            for index in topic.partition_indexes {
                sum += index as u64;
            }
        }
    }
    sum
}

/// The sum of the offsets, with the calls of the crate's front page.
fn by_committed_offsets(bytes: &[u8]) -> u64 {
    let mut sum = 0u64;
    for committed in OffsetFetchResponseView::decode(bytes, 9).unwrap().committed_offsets() {
        if let Some(offset) = committed.unwrap().offset.unwrap() {
            sum += offset as u64;
        }
    }
    sum
}

fn by_view(bytes: &[u8]) -> u64 {
    let mut sum = 0u64;
    for group in OffsetFetchResponseView::decode(bytes, 9).unwrap().groups {
        for topic in group.topics {
            for partition in topic.partitions {
                sum += partition.committed_offset as u64;
            }
        }
    }
    sum
}

fn by_events(bytes: &[u8]) -> u64 {
    let mut sum = 0u64;
    for event in Events::<OffsetFetchResponseView>::new(bytes, 9).unwrap() {
        if let OffsetFetchResponseEvent::OffsetFetchResponsePartitions(partition) = event.unwrap() {
            sum += partition.committed_offset().unwrap() as u64;
        }
    }
    sum
}
