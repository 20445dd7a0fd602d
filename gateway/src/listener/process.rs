//! State that all listeners share for the life of the process.

use crate::config::Limits;
use crate::spool::Spools;
use crate::telemetry::metrics::AllMetrics;
use crate::transport::memory::Pool;
use crate::transport::sockets::Sockets;
use crate::upstream::cache::Changes;
use std::sync::Arc;
use tokio::sync::watch;

/// What outlives configurations, because connections do.
pub struct ProcessState {
    pub metrics: Arc<AllMetrics>,
    /// The number of open connections.
    pub connections: watch::Sender<usize>,
    /// Memory for large messages in each direction.
    pub requests: Arc<Pool>,
    pub responses: Arc<Pool>,
    pub sockets: Arc<Sockets>,
    pub spools: Arc<Spools>,
    /// Invalidates cached responses.
    pub changes: Changes,
    /// Becomes true when the gateway ends.
    pub stop: watch::Sender<bool>,
}

impl ProcessState {
    pub fn new(limits: &Limits) -> Self {
        ProcessState {
            metrics: Arc::default(),
            connections: watch::Sender::new(0),
            requests: Pool::new(limits.memory / 2),
            responses: Pool::new(limits.memory / 2),
            sockets: Arc::default(),
            spools: Arc::default(),
            changes: Changes::default(),
            stop: watch::Sender::new(false),
        }
    }

    /// Waits until the gateway ends.
    pub async fn stopped(&self) {
        // The sender lives as long as `self`.
        let _ = self.stop.subscribe().wait_for(|stop| *stop).await;
    }
}
