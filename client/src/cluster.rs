//! Finds brokers, leaders and coordinators, and shares a fixed number of sockets among them.
//!
//! The producer and the consumers are built on [`Cluster`]. Use it directly for other requests.

// From the bottom up: `context` has the clock; `topics`, `nodes` and `links` are the tables; `brokers` combines them with
// `probes`, `queue` and `refresh`; `call` and `refusal` are the request engine; `metadata` is its first user.
mod backoff;
mod brokers;
mod call;
mod context;
mod coordinator;
mod idle;
mod link;
mod links;
mod lookup;
mod memory;
mod metadata;
mod nodes;
mod probes;
mod queue;
mod refresh;
mod refusal;
mod routing;
mod state;
mod topics;
mod warnings;

pub(crate) use backoff::Backoff;
pub(crate) use brokers::Brokers;
pub(crate) use call::{Arriving, Call, Channel, Ticket, WholeResponse};
pub(crate) use context::Context;
pub(crate) use coordinator::Coordinator;
pub(crate) use idle::{DEFAULT_IDLE_WAIT_MS, DEFAULT_WAIT_MS};
pub(crate) use links::Links;
pub use memory::Memory;
#[cfg(test)]
pub(crate) use memory::with_brokers;
#[cfg(feature = "alloc")]
pub(crate) use memory::{on_heap_limits, set_max_sockets};
pub(crate) use metadata::hash_cluster_id;
pub(crate) use queue::Lane;
pub(crate) use refusal::Refusal;
pub use routing::{Route, Target};
pub use state::Cluster;
pub(crate) use topics::{Coverage, MAX_NAME_LEN, Partition, TopicState, Topics};
