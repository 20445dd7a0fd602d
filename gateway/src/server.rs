//! Runs the listeners: accepting connections, reload and shutdown.

mod accept;
mod error;
mod gateway;
mod handshake;
mod prepared;
mod run;

pub use error::Error;
pub use prepared::Prepared;
pub use run::run;
