//! The handle through which connections reach a topic's worker.

use super::queue;
use super::worker_config::WorkerConfig;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

/// How long a Metadata request waits for a topic whose file is being opened.
const OPENING_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection's access to a topic's worker.
#[derive(Clone)]
pub struct TopicHandle {
    pub queue: queue::AppendSender,
    pub state: watch::Receiver<TopicState>,
    pub config: watch::Receiver<WorkerConfig>,
}

/// The state that a worker publishes about its topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicState {
    /// The partition count that clients see. It is unknown until the file has been read.
    pub partition_count: Option<i32>,
    /// The partition count in the latest description that the worker has seen. The worker may have ignored it.
    pub described_partition_count: Option<i32>,
    pub readiness: TopicReadiness,
    pub has_backlog: bool,
    /// Why the topic's backlog does not reach the cluster, if the link or a broker is to blame.
    pub outage: Option<String>,
}

/// Whether a topic accepts records.
#[derive(Clone, Debug, Default, PartialEq, thiserror::Error)]
pub enum TopicReadiness {
    #[default]
    #[error("its file is being opened")]
    Opening,
    #[error("it takes records")]
    Open,
    #[error("it is full")]
    Full,
    #[error("{0}")]
    Failed(Arc<str>),
}

impl TopicHandle {
    /// Requests a new description of the topic if the latest one is old. The returned future waits briefly for the answer.
    pub fn refresh_description(&self, name: &str) -> impl Future<Output = ()> {
        let upstream = self.config.borrow().upstream.clone();
        upstream.spooled.mark_used(name);
        async move { upstream.wait_for_description(name).await }
    }

    /// Waits until the worker has read the outbox's file and the latest description, and returns the partition count. Returns
    /// `None` if the count is still unknown, because a guess would send keys to the wrong partitions.
    pub async fn wait_for_partition_count(&self) -> Option<i32> {
        let mut state = self.state.clone();
        let is_current = |state: &TopicState| match state.readiness {
            TopicReadiness::Opening => false,
            TopicReadiness::Failed(_) => true,
            TopicReadiness::Open | TopicReadiness::Full => {
                state.described_partition_count == self.config.borrow().facts.map(|facts| facts.partitions)
            }
        };
        let _ = timeout(OPENING_TIMEOUT, state.wait_for(is_current)).await;
        self.state.borrow().partition_count
    }
}
