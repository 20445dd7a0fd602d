//! The handle through which connections reach a topic's worker.

use super::queue;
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
}

/// The state that a worker publishes about its topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicState {
    /// The partition count that clients see. It is unknown until the file has been read.
    pub partition_count: Option<i32>,
    pub readiness: TopicReadiness,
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
    /// Waits until the worker has read the outbox's file, and returns the partition count. Returns `None` after a timeout, or if
    /// the count is unknown, because a guess would send keys to the wrong partitions.
    pub async fn wait_for_partition_count(&self) -> Option<i32> {
        let mut state = self.state.clone();
        let is_known =
            |state: &TopicState| state.partition_count.is_some() || state.readiness != TopicReadiness::Opening;
        timeout(OPENING_TIMEOUT, state.wait_for(is_known)).await.ok()?.ok()?.partition_count
    }
}
