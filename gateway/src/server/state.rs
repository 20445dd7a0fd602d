//! What outlives configurations.

use crate::config::Limits;
use crate::telemetry::metrics::AllMetrics;
use crate::transport::memory::{self, Pool};
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// What outlives configurations, because connections do.
pub struct ProcessState {
    pub metrics: AllMetrics,
    /// The number of open connections.
    pub connections: watch::Sender<usize>,
    /// Memory for large messages in each direction.
    pub requests: Arc<Pool>,
    pub responses: Arc<Pool>,
    /// Why the cluster cannot be reached.
    pub health: Mutex<Result<(), String>>,
    /// Becomes true when the gateway ends.
    pub stop: watch::Sender<bool>,
}

impl ProcessState {
    pub fn new(limits: &Limits) -> Self {
        ProcessState {
            metrics: AllMetrics::default(),
            connections: watch::Sender::new(0),
            requests: Pool::new(limits.memory / 2),
            responses: Pool::new(limits.memory / 2),
            health: Mutex::new(Err("the cluster has not answered yet".into())),
            stop: watch::Sender::new(false),
        }
    }

    /// Waits until the gateway ends.
    pub async fn stopped(&self) {
        // The sender lives as long as `self`.
        let _ = self.stop.subscribe().wait_for(|stop| *stop).await;
    }

    /// Checks the limits of a new configuration: the memory stays as large as it was at the start.
    pub fn check(&self, limits: &Limits) -> Result<(), String> {
        if memory::share(usize::MAX, limits.buffer) > self.requests.bytes {
            return Err("limits.buffer is too large for the limits.memory of the start: restart the gateway".into());
        }
        Ok(())
    }
}
