//! Changes the size of a topic's outbox, by copying the backlog to a new file that then replaces the old one.

use super::append::TopicOutbox;
use super::attempt::settle;
use super::folder::TopicFolder;
use super::outbox_file::FileState;
use kafka_view_client::adapters::FileStorage;
use kafka_view_client::outbox::OutboxError;
use std::io;
use std::time::Duration;
use tokio::time::Instant;
use tracing::{info, warn};

/// How long to wait after a resize has failed.
const RETRY_BACKOFF: Duration = Duration::from_secs(60);

const COPY_BUFFER_LEN: usize = 128 << 10;

/// Resizes one topic's outbox, and backs off after a failure.
pub struct OutboxResizer {
    next_attempt_at: Instant,
}

impl OutboxResizer {
    pub fn new() -> Self {
        OutboxResizer { next_attempt_at: Instant::now() }
    }

    /// Moves the backlog to a new file of `size` bytes, unless the outbox already has that size, the backlog does not fit yet, or
    /// an attempt has failed recently. Returns whether the file was replaced, in which case the outbox has to be reopened. With a
    /// `settle_timeout`, the open round gets that long to finish first.
    pub async fn resize(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        folder: &TopicFolder,
        topic: &str,
        size: u64,
        settle_timeout: Option<Duration>,
    ) -> Result<bool, OutboxError<io::Error>> {
        let size = size - size % FileStorage::SECTOR_LEN;
        let has_size = size == outbox.machine().storage().size();
        if has_size || !backlog_fits(outbox, size) || Instant::now() < self.next_attempt_at {
            return Ok(false);
        }
        let copied = match folder.create_resized(size) {
            Ok(target) => {
                if let Some(timeout) = settle_timeout {
                    settle(outbox, timeout).await?;
                }
                outbox.machine_mut().copy_to(target, &mut vec![0; COPY_BUFFER_LEN]).await
            }
            Err(error) => Err(OutboxError::Storage(error)),
        };
        // The copy must not take the place of a file that the operator has put there meanwhile.
        if outbox.machine().storage().state() != FileState::Current {
            return Ok(false);
        }
        if let Err(failure) = copied {
            warn!(topic, "the spool keeps its old size for now: {failure}");
            self.next_attempt_at = Instant::now() + RETRY_BACKOFF;
            folder.remove_resized().map_err(OutboxError::Storage)?;
            return Ok(false);
        }
        folder.replace_outbox_with_resized().map_err(OutboxError::Storage)?;
        info!(topic, size, "the spool has its new size");
        Ok(true)
    }
}

/// Whether the backlog fits into a file of `size` bytes.
pub fn backlog_fits(outbox: &mut TopicOutbox<'_>, size: u64) -> bool {
    // Add four sectors: the backlog's first and last sectors may be only partly used, and two sectors always stay free.
    let needed = (outbox.status().bytes + 4 * FileStorage::SECTOR_LEN).next_multiple_of(FileStorage::SECTOR_LEN);
    size >= needed.min(outbox.machine().storage().size())
}
