//! Runs the gateway between a client and a broker that are part of the test.

mod access;
mod addresses;
mod busy;
mod cache;
mod capacity;
mod certificates;
mod command;
mod connections;
mod delivery;
mod health;
mod memory;
mod oversized;
mod policies;
mod protocol;
mod reload;
mod secrets;
mod spool;
mod telemetry;
mod tenants;
mod tls;
mod upstream;

use kafka_view::Uuid;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;

fn all_topics() -> MetadataRequest<'static> {
    MetadataRequest::all_topics()
}

/// Topics to send, each with these partitions.
fn topics_with<'a, const N: usize>(
    topics: [(&'a str, Uuid); N],
    partitions: &'a [PartitionProduceData<'a>],
) -> [TopicProduceData<'a>; N] {
    topics.map(|(name, topic_id)| TopicProduceData {
        name: name.into(),
        topic_id,
        partition_data: partitions.into(),
        ..Default::default()
    })
}
