//! Comparisons with Kafka's own classes and brokers.

mod internal;
mod kcat;
mod records;
mod remote_log;
mod segments;
