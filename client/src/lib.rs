//! A Kafka client that needs neither `std` nor a heap.
//!
//! ```no_run
//! use kafka_view_client::producer::{Memory, ProducerConfig};
//! use kafka_view_client::{adapters::StdNetwork, blocking::Producer};
//!
//! let config = ProducerConfig::new("localhost:9092");
//! let mut memory = Memory::on_heap(4 << 20);
//! let mut producer = Producer::connect(StdNetwork::new()?, &config, &mut memory)?;
//! producer.send("readings", Some(b"sensor-1"), b"21.5")?;
//! producer.flush()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Each client comes in three forms: async in [`adapters`], in [`blocking`], and as a sans-IO [`Machine`], for which
//! you supply bytes, time and entropy. A client works only while you call it: only `owned::SharedProducer` has a background
//! task.
//!
//! The classic group protocol and transactions are not supported.
//!
//! # Features
//!
//! | feature | adds |
//! |---|---|
//! | `scram` (default) | SCRAM-SHA-256 and SCRAM-SHA-512 |
//! | `embedded` | `EmbeddedNetwork`, for `embedded-nal-async` and `embedded-io-async` |
//! | `embassy-net` | `embedded`, and `EmbassyConnector` for embassy-net 0.9; it needs Rust 1.91 |
//! | `std` | `StdNetwork` |
//! | `tokio` | `TokioNetwork`, `owned::SharedProducer`, and `serve` for the jobs of a share group |
//! | `rustls` | `Tls` for both; it needs a C compiler |
//! | `properties` | `rustls`, and `Properties`, which reads the settings of Java and librdkafka clients |
//! | `file` | `std`, and `FileStorage` for an [`outbox`] on Unix |
//! | `embedded-storage` | `Flash` and `BlockingFlash` for an outbox |
//! | `gzip`, `lz4`, `snappy`, `zstd` | the codec; zstd needs a heap |
//! | `native` | for hosts: all codecs with their fastest decompressors, and the hardware CRC; it needs a C compiler and Rust 1.87 |
//! | `legacy` (with `std`) | consuming messages of magic 0 and 1, the formats before Kafka 0.11 |
//! | `alloc` | `Memory::on_heap`, the clients in `owned`, and compression with gzip |
//! | `log` | tracing through the `log` crate |
//! | `defmt` | tracing through `defmt`, and `defmt::Format` for configurations, errors and outcomes |

#![no_std]
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    warn(
        clippy::cast_possible_truncation,
        clippy::expect_used,
        clippy::indexing_slicing,
        clippy::missing_errors_doc,
        clippy::panic,
        clippy::unwrap_used,
        missing_docs
    )
)]

#[cfg(feature = "alloc")]
extern crate alloc;
#[cfg(any(feature = "std", test))]
extern crate std;

#[macro_use]
mod trace;

pub mod adapters;
mod address;
pub mod blocking;
mod bytes;
pub mod cluster;
mod config;
mod connection;
pub mod consumer;
mod coordination;
mod error;
mod fetched;
pub mod group;
mod limits;
mod machine;
pub mod outbox;
#[cfg(feature = "alloc")]
pub mod owned;
mod platform;
pub mod producer;
#[cfg(feature = "properties")]
mod properties;
mod sasl;
pub mod share;
mod slot;
mod time;

pub use address::Address;
pub use config::Config;
pub use connection::{Connection, LoginFailure, Status};
pub use error::{AuthError, Error, Invalid, NetworkError, ProtocolError, Resource};
/// The protocol library, whose types appear in this API.
pub use kafka_view;
pub use machine::{Action, Machine, Socket};
#[cfg(feature = "properties")]
pub use properties::{Properties, PropertyError};
pub use sasl::{Sasl, TokenSource};
pub use time::Time;
