//! The clients for a program with a heap. They own their memory and settings, so a struct can hold them.
//!
//! A [`Client`] creates all of them. The crate's front page says [which one to choose](crate#which-type-to-choose).
//!
//! A client's type parameter says how it waits: a `Producer<Std>` blocks, and a `Producer<Tokio>` is async. Both have the same
//! methods, and every method that waits returns a [`ClientError`]. All clients are `Send`, and have `ready` to check the cluster.
//!
//! ```no_run
//! use kafka_view_client::owned::{GroupConsumer, Producer, Std};
//!
//! struct Billing {
//!     orders: GroupConsumer<Std>,
//!     invoices: Producer<Std>,
//! }
//!
//! let client = kafka_view_client::Client::new("localhost:9092");
//! let billing = Billing { orders: client.group_consumer("billing", &["orders"])?, invoices: client.producer()? };
//! # Ok::<(), kafka_view_client::ClientError>(())
//! ```
//!
//! # A network of your own
//!
//! For a tunnel, another TLS library, or a device with a heap but without `std`, pass any [`Network`](crate::adapters::Network)
//! to a client's `new`. It copies the configuration, and passes `memory_len` to `Memory::on_heap`.
//!
//! ```no_run
//! use kafka_view_client::{adapters::StdNetwork, owned::Producer, producer::ProducerConfig};
//!
//! let network = StdNetwork::with_streams(|host, tcp| Ok(tcp))?; // wrap the stream here
//! let producer = Producer::new(network, &ProducerConfig::new("localhost:9092"), 4 << 20)?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Such a client starts no thread. It has the methods and the `Copy` errors of the client that it wraps, which has the same name in
//! [`adapters`](crate::adapters). The methods block on a [`Blocking`](crate::adapters::Blocking) network, and are async on a
//! `TokioNetwork`. `with` and `with_ref` give access to the wrapped client, except in a `Producer<Std>`.

#![allow(clippy::missing_errors_doc, reason = "a method's variants refer to the one that lists the errors")]

#[macro_use]
mod forward;
#[macro_use]
mod waiting;

#[cfg(feature = "std")]
mod client;
mod commit_schedule;
mod config_strings;
#[cfg(feature = "tokio")]
mod connect_error;
mod consumer;
#[cfg(feature = "tokio")]
mod delivery_error;
#[cfg(feature = "std")]
mod error;
mod error_style;
#[cfg(feature = "std")]
mod explain;
#[cfg(feature = "tokio")]
mod failure_reports;
mod group;
mod leave_on_drop;
#[cfg(feature = "std")]
mod monitor;
#[cfg(any(feature = "tokio", all(feature = "file", unix)))]
mod non_waiting;
#[cfg(all(feature = "file", unix))]
mod outbox;
#[cfg(feature = "tokio")]
mod outcome_table;
#[cfg(feature = "std")]
mod partition_count;
mod pipeline;
mod producer;
mod producer_cell;
#[cfg(feature = "std")]
mod producer_drop;
#[cfg(feature = "std")]
mod producer_thread;
#[cfg(feature = "std")]
mod ready;
#[cfg(any(feature = "tokio", all(feature = "file", unix)))]
mod ready_calls;
mod record;
#[cfg(any(feature = "tokio", all(feature = "file", unix)))]
mod reply;
#[cfg(feature = "std")]
mod runtime;
#[cfg(feature = "std")]
mod settings;
mod share;
#[cfg(feature = "tokio")]
mod shared;
#[cfg(feature = "tokio")]
mod shared_state;
#[cfg(feature = "tokio")]
mod shared_task;
#[cfg(feature = "tokio")]
mod wait_queue;

#[cfg(feature = "std")]
pub use client::Client;
pub use commit_schedule::PipelineError;
#[cfg(feature = "tokio")]
pub use connect_error::ConnectError;
pub use consumer::Consumer;
#[cfg(feature = "tokio")]
pub use delivery_error::DeliveryError;
#[cfg(feature = "std")]
pub use error::{ClientError, ErrorKind};
pub use error_style::ErrorStyle;
pub use group::GroupConsumer;
#[cfg(feature = "std")]
pub use monitor::{Monitor, MonitoredPartition};
#[cfg(all(feature = "file", unix))]
pub use outbox::Outbox;
#[cfg(feature = "tokio")]
pub use outcome_table::{Queued, Stored};
pub use pipeline::{Output, Pipeline};
pub use producer::Producer;
pub use record::OwnedRecord;
#[cfg(feature = "std")]
pub use runtime::Std;
#[cfg(feature = "tokio")]
pub use runtime::Tokio;
pub use share::ShareConsumer;
#[cfg(feature = "tokio")]
pub use shared::SharedProducer;
