//! The handle through which connections reach a topic's worker.

use crate::transport::memory::Share;
use kafka_view::ErrorCode;
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;

/// How long a Metadata request waits for a topic whose file is being opened.
const OPENING_PATIENCE: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub struct Topic {
    pub jobs: mpsc::Sender<Job>,
    pub state: watch::Receiver<State>,
}

/// What a worker says about its topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct State {
    /// The number that clients see. It is unknown until the file has been read.
    pub partitions: Option<i32>,
    pub readiness: Readiness,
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

/// A client's batch on its way to the disk.
pub struct Job {
    pub partition: i32,
    /// The records field, or only its start if it is `is_oversized`.
    pub bytes: Vec<u8>,
    pub is_oversized: bool,
    /// The memory for the bytes, if they are many.
    pub _share: Option<Share>,
    pub reply: oneshot::Sender<Verdict>,
}

/// `Ok` means that the batch is synced.
pub type Verdict = Result<(), Refusal>;

/// What a client gets for a batch that is not confirmed.
#[derive(Clone, Debug, PartialEq)]
pub struct Refusal {
    pub code: ErrorCode,
    pub reason: Cow<'static, str>,
}

impl Refusal {
    /// Clients retry both. Unlike the second, the first tells them that nothing was stored.
    pub const FULL: Self = Self::new(ErrorCode::NOT_ENOUGH_REPLICAS, "The gateway's spool for this topic is full.");
    pub const STORAGE: Self = Self::new(ErrorCode::KAFKA_STORAGE_ERROR, "The gateway cannot write to its spool.");

    pub const fn new(code: ErrorCode, reason: &'static str) -> Self {
        Refusal { code, reason: Cow::Borrowed(reason) }
    }

    pub fn with(code: ErrorCode, reason: String) -> Self {
        Refusal { code, reason: Cow::Owned(reason) }
    }
}

impl Topic {
    /// A guess would send keys to the wrong partitions, so there is none before the file has been read.
    pub async fn partitions(&self) -> Option<i32> {
        let mut state = self.state.clone();
        let is_known = |state: &State| state.partitions.is_some() || state.readiness != Readiness::Opening;
        timeout(OPENING_PATIENCE, state.wait_for(is_known)).await.ok()?.ok()?.partitions
    }
}
