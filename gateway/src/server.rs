//! The clients' side of the gateway: listeners and their ports, accepting, reload and shutdown.

mod accept;
mod endpoint;
mod error;
mod gateway;
mod handshake;
pub mod listener;
mod ports;
mod prepared;
mod run;
pub mod state;

pub use error::Error;
pub use prepared::Prepared;
pub use run::run;
