//! Reads, skips, peeks at and rewrites a MetadataResponse.

use super::floor::{self, PROXY_HOST, PROXY_PORT, TOPIC_PREFIX};
use super::workload::{Workload, encoded, leak};
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::metadata::*;
use kafka_view::rewrite::Rewriter;
use kafka_view::schema::{self, Entity, Value};
use kafka_view::{ApiKey, Decode, Encode, Events, Uuid};

const BROKERS: i32 = 100;

pub fn workloads() -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in responses() {
        all.extend([
            Workload::read(name, "view", &bytes, by_view),
            Workload::read(name, "Events", &bytes, by_events),
            Workload::read(name, "floor", &bytes, floor::read_metadata),
        ]);
    }
    let bytes = large_response();
    let with_header = [&[0, 0, 0, 7, 0][..], &bytes].concat();
    all.extend([
        Workload::read("skip Metadata", "Schema", &bytes, skip),
        Workload::read("skip Metadata", "floor", &bytes, floor::skip_metadata),
        Workload::read("peek at Metadata", "Events", &with_header, peek),
        Workload::read("peek at Metadata", "floor", &with_header, floor::peek_at_metadata),
        Workload::transform("rewrite Metadata", "value", &bytes, bytes.len(), rewrite),
        Workload::transform("rewrite Metadata", "floor", &bytes, bytes.len(), floor::rewrite_metadata),
        Workload::transform("prefix topics in Metadata", "Rewriter", &bytes, prefixed_len(&bytes), prefix_by_rewriter),
        Workload::transform("prefix topics in Metadata", "view", &bytes, prefixed_len(&bytes), prefix_by_view),
        Workload::transform("prefix topics in Metadata", "floor", &bytes, prefixed_len(&bytes), floor::prefix_topics),
    ]);
    all
}

/// The responses to read, with the names of their workloads. Those with one broker show the cost of a topic.
pub fn responses() -> [(&'static str, Vec<u8>); 5] {
    [
        ("read Metadata", large_response()),
        ("read Metadata, 10 topics", response(1, 10)),
        ("read Metadata, 100 topics", response(1, 100)),
        ("read Metadata, 1000 topics", response(1, 1000)),
        ("read Metadata, 10000 topics", response(1, 10_000)),
    ]
}

pub fn large_response() -> Vec<u8> {
    response(BROKERS, 1000)
}

fn response(brokers: i32, topics: i32) -> Vec<u8> {
    let brokers = leak((0..brokers).map(|node_id| MetadataResponseBroker {
        node_id,
        host: (&*format!("broker-{node_id:03}.kafka.example.org").leak()).into(),
        port: 9092,
        rack: Some("rack-a".into()),
        ..Default::default()
    }));
    let partitions = leak((0..6).map(|partition_index| MetadataResponsePartition {
        partition_index,
        leader_id: partition_index - 1,
        leader_epoch: 5,
        replica_nodes: (&[1, 2, 3]).into(),
        isr_nodes: (&[1, 2, 3]).into(),
        ..Default::default()
    }));
    let topics = leak((0..topics).map(|i| MetadataResponseTopic {
        name: Some((&*format!("topic-{i:05}").leak()).into()),
        topic_id: Uuid([7; 16]),
        partitions: partitions.into(),
        ..Default::default()
    }));
    let response = MetadataResponse {
        throttle_time_ms: 3,
        brokers: brokers.into(),
        cluster_id: Some("cluster".into()),
        controller_id: 1,
        topics: topics.into(),
        ..Default::default()
    };
    encoded(&response, 12)
}

/// Counts the partitions that have a leader.
fn by_view(bytes: &[u8]) -> u64 {
    let mut led = 0;
    for topic in MetadataResponseView::decode(bytes, 12).unwrap().topics {
        for partition in topic.partitions {
            led += u64::from(partition.leader_id >= 0);
        }
    }
    led
}

fn by_events(bytes: &[u8]) -> u64 {
    let mut led = 0;
    for event in Events::<MetadataResponseView>::new(bytes, 12).unwrap() {
        if let MetadataResponseEvent::MetadataResponsePartition(partition) = event.unwrap() {
            led += u64::from(partition.leader_id().is_some_and(|leader| leader >= 0));
        }
    }
    led
}

/// Returns the offset at which the message ends.
fn skip(bytes: &[u8]) -> u64 {
    schema::skip(MetadataResponseView::SCHEMA, bytes, 12).unwrap() as u64
}

/// Reads only the correlation id and the first field.
fn peek(bytes: &[u8]) -> u64 {
    let (header, body) = ResponseHeaderView::split(bytes, ApiKey::METADATA, 12).unwrap();
    match Events::<MetadataResponseView>::new(body, 12).unwrap().next() {
        Some(Ok(MetadataResponseEvent::MetadataResponse(response))) => {
            header.correlation_id as u64 + response.throttle_time_ms().unwrap() as u64
        }
        other => panic!("{other:?}"),
    }
}

/// Replaces the address of each broker and copies everything else.
fn rewrite(bytes: &[u8], buf: &mut [u8]) -> u64 {
    let view = MetadataResponseView::decode(bytes, 12).unwrap();
    let mut brokers = [MetadataResponseBroker::default(); BROKERS as usize];
    let brokers = &mut brokers[..view.brokers.len()];
    for (to, broker) in brokers.iter_mut().zip(view.brokers) {
        let port = PROXY_PORT + broker.node_id;
        *to = MetadataResponseBroker { host: PROXY_HOST.into(), port, ..broker.into() };
    }
    let response = MetadataResponse { brokers: (&*brokers).into(), ..view.into() };
    response.encode(12, buf).unwrap() as u64
}

/// The length of a response with 1000 topics after they got their prefix.
pub fn prefixed_len(bytes: &[u8]) -> usize {
    bytes.len() + 1000 * TOPIC_PREFIX.len()
}

/// Puts the prefix before each topic name, as in any other message.
fn prefix_by_rewriter(bytes: &[u8], buf: &mut [u8]) -> u64 {
    let mut rewriter = Rewriter::new(Entity::RENAMING, |field| {
        if let Value::String(name) = field.value() {
            field.replace_pieces(&[TOPIC_PREFIX.as_bytes(), name.as_bytes()]);
        }
    });
    rewriter.message(MetadataResponseView::SCHEMA, 12, bytes, buf).unwrap().unwrap() as u64
}

/// The same for this message alone, without a heap.
fn prefix_by_view(bytes: &[u8], buf: &mut [u8]) -> u64 {
    let view = MetadataResponseView::decode(bytes, 12).unwrap();
    let mut names = [[0; 32]; 1000];
    let mut topics = [MetadataResponseTopic::default(); 1000];
    for ((topic, name), to) in view.topics.iter().zip(&mut names).zip(&mut topics) {
        let old = topic.name.unwrap();
        let name = &mut name[..TOPIC_PREFIX.len() + old.len()];
        name[..TOPIC_PREFIX.len()].copy_from_slice(TOPIC_PREFIX.as_bytes());
        name[TOPIC_PREFIX.len()..].copy_from_slice(old.as_bytes());
        *to = MetadataResponseTopic { name: Some((&*name).into()), ..topic.into() };
    }
    MetadataResponse { topics: (&topics).into(), ..view.into() }.encode(12, buf).unwrap() as u64
}
