//! The handle through which connections reach a topic's worker.

use super::queue;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

/// How long a Metadata request waits for a topic whose file is being opened.
const OPENING_PATIENCE: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub struct Topic {
    pub jobs: queue::Sender,
    pub state: watch::Receiver<State>,
}

/// What a worker says about its topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct State {
    /// The number that clients see. It is unknown until the file has been read.
    pub partitions: Option<i32>,
    pub readiness: Readiness,
    /// Why its backlog does not reach the cluster, if the link or a broker is to blame.
    pub outage: Option<String>,
}

/// Whether a topic takes records.
#[derive(Clone, Debug, Default, PartialEq, thiserror::Error)]
pub enum Readiness {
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

impl Topic {
    /// A guess would send keys to the wrong partitions, so there is none before the file has been read.
    pub async fn partitions(&self) -> Option<i32> {
        let mut state = self.state.clone();
        let is_known = |state: &State| state.partitions.is_some() || state.readiness != Readiness::Opening;
        timeout(OPENING_PATIENCE, state.wait_for(is_known)).await.ok()?.ok()?.partitions
    }
}
