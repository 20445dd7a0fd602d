//! Logs, metrics and the health endpoint.

mod escape;
pub mod log;
pub mod metrics;
pub mod monitor;
pub mod spool;
