//! Logs, metrics and the health endpoint.

pub mod log;
pub mod metrics;
pub mod monitor;
