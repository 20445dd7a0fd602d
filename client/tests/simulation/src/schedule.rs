//! Seeded schedules. Each works through a storm of faults, and then has to recover. One in five has no faults at all,
//! and allows no error.

mod backlog;
mod consumer;
mod fleet;
mod group;
pub mod hostile;
mod narrow_link;
mod outbox;
mod pauses;
mod producer;
mod runner;
mod setting;
mod share;
mod workshop;

pub use runner::{Client, Failure, run_all};
