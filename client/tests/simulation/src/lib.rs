//! Runs the client against a [model](model) of Kafka, with faults that a seed determines.
//!
//! A [`World`] is the cluster, the network and the clock. An [`App`] uses one client in it, and checks what the client
//! reports against what the cluster did. A [schedule](schedule) derives settings, workload and faults from its seed.
//! The [ordinary] trials check how well a client with its defaults copes with a realistic workload.

#[macro_use]
pub mod trace;

mod adapter_network;
pub mod app;
mod bottleneck;
mod choose;
pub mod image;
mod incident;
pub mod model;
mod network;
pub mod ordinary;
pub mod schedule;
pub mod storage;
mod tamper;
pub mod transcript;
mod world;
pub mod writer;

pub use app::App;
pub use bottleneck::Bottleneck;
pub use incident::Incident;
pub use world::{BOOTSTRAP, World};
