//! A proxy for one broker on smoltcp, without a heap. It counts jobs, validates batches, and keeps the offsets that clients fetch.
//! firmware/README.md explains it, and `qemu/` has its start-up code.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

mod batches;
mod jobs;
mod offsets;
mod proxy;
mod slot;
mod statistics;
mod throttles;

pub use proxy::{Buffers, MTU, Memory, Proxy, SLOTS, Settings, Slots, Sockets};
pub use statistics::Statistics;
