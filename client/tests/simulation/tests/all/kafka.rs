//! The client against the three nodes that `tests/kafka/run client` starts.

mod group;
mod outbox;
mod records;
mod restart;
mod scale;
mod security;
mod service;
mod setup;
mod share;
mod split;
mod wake;

pub use setup::{create, leader};
