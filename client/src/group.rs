//! A member of a consumer group, which shares the partitions of its topics with the other members (KIP-848).
//!
//! [`GroupConsumer`] is sans-IO. Most programs use it through [`adapters::GroupConsumer`](crate::adapters::GroupConsumer) or
//! [`blocking::GroupConsumer`](crate::blocking::GroupConsumer).
//!
//! ```no_run
//! use kafka_view_client::group::{GroupConfig, Memory};
//! use kafka_view_client::{adapters::StdNetwork, blocking::GroupConsumer};
//!
//! let config = GroupConfig::new("localhost:9092", "billing", &["orders"]);
//! let mut memory = Memory::on_heap(4 << 20);
//! let mut consumer = GroupConsumer::connect(StdNetwork::new()?, &config, &mut memory)?;
//! loop {
//!     let record = consumer.recv()?; // the previous record now counts as finished
//!     println!("{}-{} at {}", record.topic, record.partition, record.offset);
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! It needs Kafka 4.0 or later. The classic protocol and static membership are not supported.

// `state` is the facade, and runs a partition consumer. `heartbeats` receives the group's assignment, and `ownership` starts and
// stops the partitions to match. `commits` decides what to commit, and when. `scheduler` takes control of the member while
// `serve` runs concurrent jobs. `parked` and `markers` track records that have been handed over, but are not finished.
mod commits;
mod config;
mod event;
mod heartbeats;
#[cfg(feature = "tokio")]
mod job_queue;
mod long_jobs;
#[cfg(feature = "std")]
mod markers;
mod memory;
mod ownership;
#[cfg(feature = "tokio")]
mod parked;
#[cfg(feature = "tokio")]
mod queued_record;
#[cfg(feature = "tokio")]
mod scheduler;
#[cfg(feature = "tokio")]
mod serve_error;
mod state;

pub use crate::consumer::{ConsumeError, Fetched, PartitionStatus, Reset, Start, TopicName, Unreadable};
#[cfg(feature = "std")]
pub(crate) use config::DEFAULT_AUTO_COMMIT_MS;
pub use config::GroupConfig;
pub use event::Event;
#[cfg(feature = "tokio")]
pub(crate) use job_queue::JobId;
#[cfg(feature = "std")]
pub use markers::Marker;
pub use memory::Memory;
#[cfg(feature = "tokio")]
pub(crate) use scheduler::{JobOutcome, JobScheduler};
#[cfg(feature = "tokio")]
pub use serve_error::ServeError;
pub use state::GroupConsumer;
