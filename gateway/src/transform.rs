//! Changes to messages on their way: addresses, topic creation and compression.

pub mod addresses;
pub mod auto_create;
pub mod compress;
pub mod growth;
