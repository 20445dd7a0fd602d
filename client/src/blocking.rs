//! Blocking clients, for `StdNetwork` or any other [`Blocking`](crate::adapters::Blocking) network.
//!
//! Each wraps the async client of the same name in [`adapters`](crate::adapters), which documents the methods and their errors.

#![allow(clippy::missing_errors_doc, reason = "each method links to its async form")]

mod cluster;
mod connection;
mod consumer;
mod group;
mod outbox;
mod producer;
mod share;

pub use cluster::Cluster;
pub use connection::Connection;
pub use consumer::Consumer;
pub use group::GroupConsumer;
pub use outbox::Outbox;
pub use producer::Producer;
pub use share::ShareConsumer;
