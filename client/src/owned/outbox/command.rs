//! What passes between an outbox's handles and its thread.

use super::copied_record::CopiedRecord;
use crate::outbox::Status;
use crate::owned::error::ClientError;
use crate::owned::reply::Reply;
use crate::producer::Flushed;
use core::time::Duration;
use std::collections::VecDeque;
use std::string::String;
use std::sync::{Arc, Mutex};
use std::time::Instant;

/// One call of a handle.
pub(super) enum OutboxCommand {
    Append(AppendCall),
    Flush { timeout: Duration, reported: Arc<Mutex<DiscardCounts>>, reply: Reply<Flushed> },
    Ready(Reply<()>),
    Disconnect(Reply<()>),
    Bind { cluster_id: Option<String>, reply: Reply<()> },
    RefuseNext(Reply<bool>),
    Repartition(Reply<()>),
    Close(CloseCall),
}

/// A call that is answered once its records are durable.
pub(super) struct AppendCall {
    /// The records that have not been appended yet.
    pub records: VecDeque<CopiedRecord>,
    pub waits_for_room: bool,
    pub reply: Reply<()>,
}

/// How many records have left the outbox without reaching the cluster.
#[derive(Clone, Copy)]
pub(super) struct DiscardCounts {
    pub refused: u64,
    pub dropped: u64,
    pub damaged: u64,
}

impl From<&Status> for DiscardCounts {
    fn from(status: &Status) -> Self {
        DiscardCounts { refused: status.refused, dropped: status.dropped, damaged: status.damaged }
    }
}

/// A call that ends the thread. It is answered once the file is unlocked.
pub(super) struct CloseCall {
    /// How long to wait for the records that are in flight.
    pub limit: Duration,
    pub reply: Reply<()>,
}

/// The thread's latest state, which the handles read without waiting for the thread.
pub(super) struct OutboxReport {
    pub status: Status,
    pub reported_at: Instant,
    pub failure: Option<ClientError>,
}
