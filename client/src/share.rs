//! A member of a share group, which works off a topic like a queue (KIP-932).
//!
//! [`ShareConsumer`] is sans-IO. Most programs use it through [`adapters::ShareConsumer`](crate::adapters::ShareConsumer) or
//! [`blocking::ShareConsumer`](crate::blocking::ShareConsumer).
//!
//! A response lists the acquired offsets after the records. So the consumer stores the records that fit, and all offsets. It
//! reads the remaining records with Fetch while it holds their locks, because releasing them would use up a delivery.

// `state` is the facade. `sessions` holds the partitions and their sessions, on which `request`, `response`, `handover` and
// `heartbeat` work.
mod acks;
mod config;
mod demand;
mod handover;
mod heartbeat;
mod intake;
mod locks;
mod memory;
mod pace;
mod partition;
mod partitions;
mod pieces;
mod ranges;
mod receipt;
mod request;
mod response;
mod session;
mod sessions;
mod state;
mod transit;
mod watch;

pub use crate::fetched::{ConsumeError, TopicName, Unreadable};
pub use config::ShareConfig;
pub use handover::Acquired;
pub use kafka_view::records::RecordPart;
pub use kafka_view::share::AcknowledgeType;
pub use memory::Memory;
pub use pieces::{Piece, PieceReader};
pub use receipt::{Acknowledged, Receipt};
pub use state::ShareConsumer;
