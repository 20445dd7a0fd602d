//! Reads the partitions that it is given, and keeps their offsets in a group. It takes no part in rebalancing.
//!
//! [`Consumer`] is sans-IO. Most programs use it through [`adapters::Consumer`](crate::adapters::Consumer) or
//! [`blocking::Consumer`](crate::blocking::Consumer).

mod answers;
mod assignment;
mod config;
mod group;
mod leaders;
mod memory;
mod poll;
mod state;

pub use crate::fetched::{ConsumeError, TopicName, Unreadable};
pub use assignment::PartitionStatus;
pub use config::{ConsumerConfig, Reset, Start};
pub use memory::Memory;
pub use poll::Fetched;
pub use state::Consumer;
