//! Comparisons with Kafka's dump tool. `cargo test` ignores them, and `tests/kafka/run` runs them.

mod internal;
mod segments;
