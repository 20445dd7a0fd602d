//! The requests that cost the gateway the most memory. The large ones are just below `limits.buffer`.

use super::cluster::{TOPICS, topic_id};
use crate::relay::all_topics;
use crate::support::{content_of, framed};
use kafka_view::Request;
use kafka_view::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka_view::messages::create_acls::CreateAclsRequest;
use kafka_view::messages::delete_groups::DeleteGroupsRequest;
use kafka_view::messages::fetch::{FetchRequest, FetchTopic};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use std::ops::Range;

pub struct Ports {
    pub small_tenant: u16,
    pub large_tenant: u16,
    pub read_only: u16,
    pub compressing: u16,
}

pub struct Load {
    pub port: u16,
    pub frames: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Manner {
    /// Sends without waiting for responses.
    Eager,
    /// The same, and never reads.
    Deaf,
    /// Never sends the last byte.
    Stalled,
}

pub fn all(&Ports { small_tenant, large_tenant, read_only, compressing }: &Ports) -> Vec<Load> {
    let pattern = "(^a|b)".repeat(5000);
    let subscription =
        ConsumerGroupHeartbeatRequest { subscribed_topic_regex: Some(pattern.as_str().into()), ..Default::default() };
    let acls = vec![Default::default(); 19_000];
    let loads = [
        // Lists of which little, nearly all, and all remains.
        (small_tenant, frame(&all_topics(), 12)),
        (large_tenant, frame(&all_topics(), 12)),
        (read_only, frame(&all_topics(), 12)),
        // Different questions, whose answers fill the cache.
        (read_only, (0..50).flat_map(|start| metadata(start..start + 200)).collect()),
        // Topic IDs to look up: the tenant's own, foreign ones and unknown ones.
        (large_tenant, fetch(3..TOPICS, 17)),
        (small_tenant, fetch(0..115_000, 17)),
        (small_tenant, (0..20).flat_map(|step| fetch(step * 1700..(step + 1) * 1700, 17)).collect()),
        // Responses that are buffered, and responses that stream.
        (small_tenant, fetch(0..1, 12)),
        (small_tenant, fetch(0..1, 17)),
        // Names that grow with the prefix: to just below the limit, and far beyond it.
        (large_tenant, delete_groups(55_000)),
        (large_tenant, delete_groups(1_000_000)),
        (large_tenant, frame(&subscription, 1)),
        // Records before the last name, records to compress, and records that stream.
        (large_tenant, produce(2, 1, &batch(1_000_000), 12)),
        (small_tenant, produce(1, 1, &batch(2_000_000), 12)),
        (compressing, produce(1, 1, &batch(2_000_000), 12)),
        (compressing, produce(1, 5000, &batch(300), 12)),
        (compressing, produce(500_000, 0, &[], 12)),
        (large_tenant, produce(1, 1, &batch(20_000_000), 12)),
        // Refusals that are larger than their requests.
        (read_only, produce(1, 19_000, &[], 12)),
        (read_only, delete_groups(19_000)),
        (small_tenant, frame(&CreateAclsRequest { creations: acls.as_slice().into(), ..Default::default() }, 3)),
    ];
    loads.map(|(port, frames)| Load { port, frames }).into()
}

fn frame(request: &impl Request, version: i16) -> Vec<u8> {
    framed(&content_of(request, version))
}

/// A batch with one value that hardly compresses.
pub fn batch(len: usize) -> Vec<u8> {
    let value: Vec<_> =
        (0..len as u64).map(|at| (at * at).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes()[0] / 2).collect();
    let mut memory = vec![0; len + 100];
    let mut builder = RecordBatchBuilder::new(&mut memory, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { value: Some(&value), ..Default::default() }).unwrap();
    builder.finish().unwrap().as_bytes().to_vec()
}

pub fn produce(topics: usize, partitions: usize, batch: &[u8], version: i16) -> Vec<u8> {
    let partitions = vec![PartitionProduceData { records: Some(batch.into()), ..Default::default() }; partitions];
    let partition_data = partitions.as_slice().into();
    let topics = vec![
        TopicProduceData { name: "0".into(), topic_id: topic_id(0), partition_data, ..Default::default() };
        topics
    ];
    frame(&kafka_view::UncheckedPartitions(&ProduceRequest { acks: 1, ..ProduceRequest::new(&topics) }), version)
}

pub fn fetch(topics: Range<usize>, version: i16) -> Vec<u8> {
    let topics: Vec<_> =
        topics.map(|index| FetchTopic { topic: "0".into(), topic_id: topic_id(index), ..Default::default() }).collect();
    frame(&FetchRequest { topics: topics.as_slice().into(), ..Default::default() }, version)
}

fn metadata(topics: Range<usize>) -> Vec<u8> {
    let topics: Vec<_> = topics
        .map(|index| MetadataRequestTopic { topic_id: topic_id(index), name: None, ..Default::default() })
        .collect();
    frame(&MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(topics.as_slice()) }, 12)
}

fn delete_groups(count: usize) -> Vec<u8> {
    let groups = vec!["g".into(); count];
    frame(&DeleteGroupsRequest { groups_names: groups.as_slice().into(), ..Default::default() }, 2)
}
