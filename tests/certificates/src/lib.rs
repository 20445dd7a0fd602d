//! Keys, certificates and rustls configurations for tests.

mod entity;
mod identity;

pub use entity::{Entity, Key};
pub use identity::{Identity, provider, root_store, server_config};
