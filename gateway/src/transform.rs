//! Changes to messages on their way: addresses and compression.

pub mod addresses;
pub mod compress;
