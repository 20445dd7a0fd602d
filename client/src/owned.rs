//! Clients that own their memory and configuration, so that a struct can hold them. Dropping one frees both.
//!
//! ```no_run
//! use kafka_view_client::{adapters::StdNetwork, owned::Producer, producer::ProducerConfig};
//!
//! fn connect(servers: String) -> Result<Producer<StdNetwork>, Box<dyn std::error::Error>> {
//!     Ok(Producer::new(StdNetwork::new()?, &ProducerConfig::new(&servers), 4 << 20)?)
//! }
//! ```
//!
//! Each client wraps the client of the same name in [`adapters`](crate::adapters), which documents the methods and their errors.
//! The methods block on a [`Blocking`](crate::adapters::Blocking) network. On a `TokioNetwork` they are async, and each call
//! allocates its future. On any network, `with` and `with_ref` give access to the wrapped client.
//!
//! A client is `Send` if its network and handler are. The constructors copy the configuration, and pass `memory_len` to
//! `Memory::on_heap`. If you implement [`TokenSource`](crate::TokenSource) yourself, wrap it in an `Arc` so that it can be
//! copied.

#![allow(clippy::missing_errors_doc, reason = "each method links to the one that it wraps")]

#[macro_use]
mod forward;

mod commit_schedule;
mod config_strings;
#[cfg(feature = "tokio")]
mod connect_error;
mod consumer;
mod group;
mod leave_on_drop;
#[cfg(feature = "tokio")]
mod non_waiting;
#[cfg(feature = "tokio")]
mod outcome_table;
mod pipeline;
mod producer;
mod share;
#[cfg(feature = "tokio")]
mod shared;
#[cfg(feature = "tokio")]
mod shared_state;
#[cfg(feature = "tokio")]
mod shared_task;
#[cfg(feature = "tokio")]
mod wait_queue;

pub use commit_schedule::PipelineError;
#[cfg(feature = "tokio")]
pub use connect_error::ConnectError;
pub use consumer::Consumer;
pub use group::GroupConsumer;
#[cfg(feature = "tokio")]
pub use outcome_table::{DeliveryError, Queued, Stored};
pub use pipeline::{Output, Pipeline};
pub use producer::Producer;
pub use share::ShareConsumer;
#[cfg(feature = "tokio")]
pub use shared::SharedProducer;
