//! What a consumer sends and reads, against a real broker.

mod connection;
mod constructors;
mod consume;
mod group;
mod quota;
mod readme;
mod transactions;
