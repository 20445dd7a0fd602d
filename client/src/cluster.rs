//! Finds brokers, leaders and coordinators, and shares a fixed number of sockets among them.
//!
//! The producer and the consumers are built on [`Cluster`]. Use it directly for other requests.

// The modules, from the bottom up:
// - `context` has the clock and the latest error.
// - `topics`, `nodes` and `socket_pool` are the tables.
// - `any_broker`, `connect_queue` and `refresh` decide where to connect, and when to ask for metadata.
// - `brokers` combines all of these.
// - `request` and `broker_error` are the request engine, which `metadata` and `coordinator` use.
mod any_broker;
mod backoff;
mod broker_error;
mod brokers;
#[cfg(feature = "std")]
mod client;
mod connect_queue;
mod context;
mod coordinator;
mod idle_poll;
mod lookup;
mod memory;
mod metadata;
mod nodes;
mod pooled_socket;
mod refresh;
mod request;
mod routing;
mod socket_pool;
mod stall;
mod state;
mod topics;
mod warnings;
mod watched_node;

pub(crate) use backoff::{Backoff, FAILURES_UNTIL_STUCK};
pub(crate) use broker_error::BrokerError;
#[cfg(feature = "std")]
pub(crate) use brokers::BlamedPeer;
pub(crate) use brokers::Brokers;
#[cfg(feature = "std")]
pub(crate) use client::{BlockedPartition, ClusterClient};
pub(crate) use connect_queue::ConnectionKind;
pub(crate) use context::{ConnectingTimeout, Context};
pub(crate) use coordinator::CoordinatorFinder;
pub(crate) use idle_poll::{DEFAULT_IDLE_WAIT_MS, DEFAULT_MAX_WAIT_MS};
pub use memory::Memory;
#[cfg(test)]
pub(crate) use memory::with_brokers;
#[cfg(feature = "alloc")]
pub(crate) use memory::{on_heap_limits, set_max_sockets};
pub(crate) use metadata::hash_cluster_id;
pub(crate) use request::{ArrivingResponse, RequestSender, RequestWithWholeResponse, RetryingRequest, SentRequest};
pub use routing::{Route, Target};
pub(crate) use socket_pool::SocketPool;
pub(crate) use stall::ControlWatchdog;
pub use state::Cluster;
pub(crate) use topics::{
    ClientTopicState, MAX_TOPIC_NAME_LEN, PartitionInfo, PartitionScope, TopicCache, is_legal_topic_name,
};
