//! The outbox: a queue on flash or disk that survives power cuts, and forwards its records when the cluster is reachable.
//!
//! Most programs use [`adapters::Outbox`](crate::adapters::Outbox) or [`blocking::Outbox`](crate::blocking::Outbox).
//! [`Outbox`] is the form without a network, and [`Contents`] reads a storage without changing it.
//!
//! A record is *confirmed* once a `sync` after its `send` has succeeded. It is then not lost while the medium survives,
//! and each partition gets its records in order. [`Status::possible_duplicates`] counts those that it may get twice.

// The format: `header` starts a sector, `entry` frames its contents, and `record` and `checkpoint` are the contents.
// The log: `buffer` talks to the `storage`, `reader` finds what is valid, `log` keeps the ring, and `recovery` finds its
// end after a start.
// Forwarding: `round` has the rules, `forwarder` applies them, and `state` is the facade.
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

pub use config::{OutboxConfig, WhenFull};
pub use contents::Contents;
pub use error::OutboxError;
pub use handler::{Handler, Logged};
pub use obstacle::Obstacle;
pub use record::StoredRecord;
pub use state::Outbox;
pub use status::Status;
pub use storage::{Geometry, Medium, Storage};
