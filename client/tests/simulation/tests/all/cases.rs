//! Mistakes that Kafka clients have made, each as a scripted situation. The applications check their invariants here too.

mod broker_restart;
mod connection;
mod consumer;
mod consumer_links;
mod coordinator_breaks;
mod cut_off_coordinator;
mod diagnosis;
mod disabled_groups;
mod failover;
mod group;
mod idle_polls;
mod idle_topics;
mod keyless;
mod limits;
mod memory;
mod narrow_links;
mod odd_batches;
mod other_brokers;
mod outage;
mod outbox;
mod producer;
mod request_size;
mod retries;
mod routing;
mod scale;
mod share;
mod share_pace;
mod share_start;
mod share_turns;
mod split;
mod streaming;
mod transactions;
mod unset_clock;
mod wake;

use client_simulation::World;
use client_simulation::app::Size;
use client_simulation::model::Topic;
use kafka_view::{ApiKey, ErrorCode};
use test_support::cases::one_of;

const ROOMY: Size = Size { sockets: 4, buffer_len: 1000 };
const ONE_SOCKET: Size = Size { sockets: 1, ..ROOMY };

/// Three nodes. Node N leads partition N of the topic `t`, and node 2 is the coordinator.
fn world(partitions: i32) -> World {
    client_simulation::trace::enable_on_request();
    let mut world = World::new(0, 3);
    world.cluster.create(Topic::new("t", partitions));
    world
}

/// The node and time of each request of an API.
fn requests(world: &World, api: ApiKey) -> Vec<(i32, u64)> {
    world.cluster.requests.iter().filter(|request| request.0 == api).map(|request| (request.1, request.2)).collect()
}

/// Each API with each of Kafka's error codes, and with an unknown one. Only a thorough run takes all codes.
fn every_error(apis: &[ApiKey]) -> impl Iterator<Item = (ApiKey, ErrorCode)> {
    let codes =
        || ErrorCode::ALL.iter().copied().filter(|code| !code.is_ok()).step_by(one_of(11)).chain([ErrorCode(999)]);
    apis.iter().flat_map(move |api| codes().map(|code| (*api, code)))
}
