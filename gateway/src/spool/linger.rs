//! Lets a topic's records accumulate, so that they share one request and compress well.
//!
//! The outbox's own `linger_ms` is unsuitable, because it also delays the end of a round. With a linger of minutes, records that
//! the cluster has stored would still count as backlog, and every power cut would leave a round with an unknown outcome.

use kafka_view_client::outbox::Status;
use std::time::Duration;
use tokio::time::Instant;

/// A backlog of this many bytes is about a full round, so waiting saves nothing more.
const MAX_LINGERING_LEN: u64 = 1 << 20;

/// Tracks which records have waited long enough to be forwarded.
pub struct LingerTracker {
    /// Records with a lower number than this have waited long enough. Records are numbered as `Status::accepted` counts them.
    due_records_end: u64,
    /// When the oldest record that is not yet due was first seen.
    lingering_since: Option<Instant>,
}

impl LingerTracker {
    /// Creates a tracker for which the current backlog is due at once, so that only later records linger.
    pub fn with_backlog_due(status: &Status) -> Self {
        LingerTracker { due_records_end: status.accepted, lingering_since: None }
    }

    /// Whether some records were not due at the latest call of [`remaining`](Self::remaining).
    pub fn has_lingering_records(&self) -> bool {
        self.lingering_since.is_some()
    }

    /// Returns how much longer the backlog has to wait, or `None` if a round may start. All waiting records become due once the
    /// oldest has waited for `linger`, or the backlog reaches `MAX_LINGERING_LEN`.
    pub fn remaining_wait(&mut self, linger: Duration, status: &Status) -> Option<Duration> {
        let cursor = status.accepted - status.records;
        if status.accepted <= self.due_records_end.max(cursor) {
            self.lingering_since = None;
            return None;
        }
        let lingering_since = *self.lingering_since.get_or_insert_with(Instant::now);
        let remaining = linger.saturating_sub(lingering_since.elapsed());
        if remaining.is_zero() || status.bytes >= MAX_LINGERING_LEN {
            *self = LingerTracker::with_backlog_due(status);
        }
        (cursor >= self.due_records_end).then_some(remaining)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    const MINUTE: Duration = Duration::from_secs(60);

    fn status(forwarded: u64, accepted: u64) -> Status {
        let mut status = Status::default();
        status.accepted = accepted;
        status.records = accepted - forwarded;
        status.bytes = status.records * 1024;
        status
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_record_sets_the_time_and_those_during_a_round_wait_for_the_next() {
        let mut linger = LingerTracker::with_backlog_due(&status(0, 0));
        advance(MINUTE * 5).await;
        assert_eq!(linger.remaining_wait(MINUTE, &status(0, 1)), Some(MINUTE));
        advance(MINUTE / 2).await;
        assert_eq!(linger.remaining_wait(MINUTE, &status(0, 30)), Some(MINUTE / 2));
        advance(MINUTE / 2).await;
        assert_eq!(linger.remaining_wait(MINUTE, &status(0, 60)), None);
        assert_eq!(linger.remaining_wait(MINUTE, &status(59, 61)), None);
        advance(MINUTE / 2).await;
        assert_eq!(linger.remaining_wait(MINUTE, &status(60, 90)), Some(MINUTE / 2));
    }

    #[tokio::test(start_paused = true)]
    async fn an_old_or_large_backlog_does_not_wait() {
        let mut linger = LingerTracker::with_backlog_due(&status(0, 5));
        assert_eq!(linger.remaining_wait(MINUTE, &status(0, 6)), None);
        assert_eq!(linger.remaining_wait(MINUTE, &status(5, 1028)), Some(MINUTE));
        assert_eq!(linger.remaining_wait(MINUTE, &status(5, 1029)), None);
        assert_eq!(linger.remaining_wait(MINUTE, &status(1028, 1029)), None);
        assert_eq!(linger.remaining_wait(Duration::ZERO, &status(1029, 1030)), None);
    }
}
