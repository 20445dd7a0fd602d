//! A member of a share group, which works off a topic like a queue (KIP-932).
//!
//! [`ShareConsumer`] is sans-IO. Most programs use it through [`adapters::ShareConsumer`](crate::adapters::ShareConsumer) or
//! [`blocking::ShareConsumer`](crate::blocking::ShareConsumer).
//!
//! A response lists the acquired offsets after the records. So the consumer stores the records that fit, and all offsets. It
//! reads the remaining records with Fetch while it holds their locks, because releasing them would use up a delivery.

mod acknowledge;
mod config;
mod locks;
mod membership;
mod memory;
mod pace;
mod pieces;
mod poll;
mod request;
mod response;
mod sessions;
mod state;

pub use crate::fetched::{ConsumeError, TopicName, Unreadable};
pub use acknowledge::Acknowledged;
pub use config::ShareConfig;
pub use kafka_view::records::RecordPart;
pub use kafka_view::share::AcknowledgeType;
pub use memory::Memory;
pub use pieces::{Piece, PieceReader};
pub use poll::Acquired;
pub use state::{Receipt, ShareConsumer};
