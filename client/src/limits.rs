//! The sizes of the tables of `Memory::on_heap`. The documentation of each `on_heap` states them.

#[cfg(feature = "alloc")]
pub(crate) const SOCKETS: usize = 128;
pub(crate) const PARTITIONS: usize = 16_384;
pub(crate) const TOPICS: usize = 2048;
pub(crate) const BROKERS: usize = 512;
