//! A member of a share group, which consumes a topic like a queue (KIP-932).
//!
//! [`ShareConsumer`] is sans-IO. Most programs use it through [`adapters::ShareConsumer`](crate::adapters::ShareConsumer) or
//! [`blocking::ShareConsumer`](crate::blocking::ShareConsumer).
//!
//! A ShareFetch response lists the acquired offsets after the records. The consumer therefore stores the records that fit into
//! its buffer, and all acquired offsets. It reads the remaining records with Fetch while it holds their locks, because releasing
//! them would use up one of their delivery attempts.

// `state` is the facade. `sessions` holds the partitions and their sessions, on which `request`, `response`, `collector` and
// `heartbeat` work. `start_offset` holds back the first heartbeat. `application` knows what the application waits for, and how
// long its jobs take and how they end. A job is the application's work on one record.
mod acks;
mod acquisition;
mod application;
mod collector;
mod concurrent_jobs;
mod config;
mod feedback;
mod fetch_kind;
mod flow;
mod heartbeat;
mod idle_poll;
#[cfg(feature = "tokio")]
mod job_locks;
mod job_time;
mod locks;
mod long_poll;
mod matching;
mod memory;
mod next_request;
mod partition;
mod partitions;
mod pieces;
mod prefetch;
mod quota;
mod ranges;
mod receipt;
mod request;
mod response;
mod response_shape;
mod session;
mod sessions;
mod share_fetch_reader;
mod slow_response;
mod slowdown;
mod start_offset;
mod state;
mod turns;
mod window;

pub use crate::fetched::{ConsumeError, TopicName, Unreadable};
pub use collector::Acquired;
pub use config::ShareConfig;
#[cfg(feature = "tokio")]
pub(crate) use job_locks::JobLocks;
pub use kafka_view::records::RecordPart;
pub use kafka_view::share::AcknowledgeType;
pub use memory::Memory;
pub use pieces::{Piece, PieceReader};
pub use receipt::{Acknowledged, Receipt};
pub use state::ShareConsumer;
