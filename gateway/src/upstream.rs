//! The gateway's side of the cluster: connecting, logging in, discovery and health.

pub mod cache;
mod client;
mod cluster;
mod dialer;
mod discovery;
mod error;
mod facts;
mod failover;
mod forwarding;
mod health;
mod kept;
mod link;
mod login;
mod network;
mod nodes;
pub mod principal;
mod probe;
mod router;
mod spooled;

pub use dialer::{Dialer, Exposure};
pub use discovery::discover;
pub use error::{Error, Misconfiguration, SetupError};
pub use facts::{Description, TopicFacts};
pub use link::Link;
pub use network::{ConnectionFailure, Network, Unanswered};
pub use nodes::MAX_NODES;
pub use router::Upstream;
