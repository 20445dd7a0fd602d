//! Finds brokers, leaders and coordinators, and shares a fixed number of sockets among them.
//!
//! The producer and the consumers are built on [`Cluster`]. Use it directly for other requests.

mod backoff;
mod coordinator;
mod memory;
mod metadata;
mod nodes;
mod probes;
mod recovery;
mod requests;
mod routing;
mod sockets;
mod state;
mod topics;

pub(crate) use backoff::Backoff;
pub(crate) use coordinator::Coordinator;
pub use memory::Memory;
pub(crate) use memory::Tables;
pub(crate) use nodes::Lane;
pub use routing::{Route, Target};
pub use state::Cluster;
pub(crate) use state::Ticket;
pub(crate) use topics::{Partition, Topics};
