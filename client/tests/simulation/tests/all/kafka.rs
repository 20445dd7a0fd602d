//! The client against the three nodes that `tests/kafka/run client` starts.

mod records;
mod restart;
mod security;
mod setup;
mod share;

pub use setup::{create, leader};
