//! The outbox: a queue on flash or disk that survives power cuts, and forwards its records when the cluster is reachable.
//!
//! On a host, most programs use `Client::outbox`. Without a heap, use [`adapters::Outbox`](crate::adapters::Outbox) or
//! [`blocking::Outbox`](crate::blocking::Outbox). [`Outbox`] is the form without a network. [`Contents`] reads a storage without
//! changing it, and [`Appender`] adds records to a storage without forwarding them.
//!
//! A record is *confirmed* once a `sync` after its `send` has succeeded. A confirmed record is not lost while the medium
//! survives, and each partition gets its records in order. [`Status::possible_duplicates`] counts the records that the cluster
//! may get twice.

// The format: `header` starts a sector, `entry` frames the sector's contents, and `record` and `checkpoint` are the contents.
// The log: `buffer` talks to the `storage`, `reader` finds the valid entries, `log` keeps the ring of sectors, `recovery` finds
// its end after a restart, and `writer` appends records and checkpoints.
// Forwarding: `round` and `probe` have the rules, `forwarder` applies them, and `state` is the facade.
mod appender;
mod buffer;
mod checkpoint;
mod config;
mod contents;
mod entry;
mod error;
mod forwarder;
mod handler;
mod header;
mod log;
mod obstacle;
mod probe;
mod reader;
mod record;
mod recovery;
mod round;
mod state;
mod status;
mod storage;
#[cfg(test)]
mod storage_for_tests;
mod writer;

pub use appender::Appender;
#[cfg(all(feature = "file", unix))]
pub(crate) use appender::bookmark::Bookmark;
pub use config::{OutboxConfig, WhenFull};
pub use contents::Contents;
pub use error::OutboxError;
pub use handler::{Handler, Logged};
pub use obstacle::Obstacle;
pub use record::StoredRecord;
pub use state::Outbox;
pub use status::Status;
pub use storage::{Geometry, Medium, Storage};
