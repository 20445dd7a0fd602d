//! The gateway's side of the cluster: connecting, logging in, discovery and health.

pub mod cache;
mod client;
mod cluster;
mod dialer;
mod discovery;
mod error;
mod failover;
mod forwarding;
mod health;
mod link;
mod login;
mod nodes;
pub mod principal;
mod probe;
mod race;
mod router;

pub use dialer::Dialer;
pub use discovery::discover;
pub use error::{Error, SetupError};
pub use forwarding::{Network, TopicFacts};
pub use link::Link;
pub use nodes::MAX_NODES;
pub use router::Upstream;
