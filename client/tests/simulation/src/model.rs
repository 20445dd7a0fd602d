//! A Kafka cluster on a simulated clock. It shares no code with the client, and panics on a request that no correct
//! client sends. Comments name the classes of Kafka whose behavior it follows.

mod cluster;
mod configs;
mod connection;
mod consumer_group;
mod cut_off;
mod fault;
mod fetch;
mod log;
mod metadata;
mod offsets;
mod produce;
mod profile;
mod quota;
mod request;
mod sasl;
mod share_group;
mod share_partition;
mod share_session;

pub use cluster::{Cluster, DAY, HOUR, Partition, Topic};
pub use connection::{Connection, Served};
pub use fault::{Fault, Faults};
pub use log::{Batch, Entry, Log};
pub use profile::{Profile, Quirk};
pub use quota::FetchQuota;
pub use sasl::{PASSWORD, TOKEN, USER};
pub use share_partition::{LOCK_MS, RIVAL, SharePartition};
pub use share_session::NegativeMaxRecords;
