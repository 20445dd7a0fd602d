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
//! Each wraps its namesake in [`adapters`](crate::adapters), which documents the methods and their errors. The network
//! decides their form: they block on a [`Blocking`](crate::adapters::Blocking) network, and are async on a `TokioNetwork`,
//! where a call allocates its future. On any network, `with` lends the wrapped client.
//!
//! A client is `Send` if its network and handler are. The constructors copy the configuration, and pass `len` to
//! `Memory::on_heap`. A [`TokenSource`](crate::TokenSource) has to be in an `Arc`.

#![allow(clippy::missing_errors_doc, reason = "each method links to the one that it wraps")]

#[macro_use]
mod forward;

mod checkpoints;
mod consumer;
mod group;
#[cfg(feature = "tokio")]
mod outcomes;
mod pipeline;
mod producer;
mod share;
#[cfg(feature = "tokio")]
mod shared;
#[cfg(feature = "tokio")]
mod shared_state;
mod strings;

pub use checkpoints::PipelineError;
pub use consumer::Consumer;
pub use group::GroupConsumer;
#[cfg(feature = "tokio")]
pub use outcomes::{NotStored, Queued, Stored};
pub use pipeline::{Output, Pipeline};
pub use producer::Producer;
pub use share::ShareConsumer;
#[cfg(feature = "tokio")]
pub use shared::{ConnectError, SharedProducer};
