//! Slows a member down while its application releases every record, as it does while a database is down.
//!
//! A broker redelivers a released record at once, so such a member would use up the deliveries of a whole backlog in seconds.
//!
//! The pause is short and never grows. Kafka hands out the lowest offset first, so the good jobs behind a run of bad ones have to
//! wait for every delivery of that run.

use super::receipt::Receipt;
use crate::error::Error;

/// The number of releases in a row after which the member slows down.
const RELEASES_IN_A_ROW: u8 = 8;

/// Counts the application's releases, and decides when the member may acquire its next record.
pub(super) struct ReleaseSlowdown {
    /// A pause of 0 turns the slowdown off.
    pause_ms: u32,
    releases: u8,
    /// Whether the application has ever accepted or rejected a record.
    has_finished_job: bool,
    /// When the latest job started, or the member slowed down if that was later.
    pause_started_at: u64,
}

impl ReleaseSlowdown {
    pub const fn new(pause_ms: u32) -> Self {
        ReleaseSlowdown { pause_ms, releases: 0, has_finished_job: false, pause_started_at: 0 }
    }

    /// Whether the member acquires one record at a time, with a pause after each.
    pub fn is_active(&self) -> bool {
        self.releases >= RELEASES_IN_A_ROW && self.pause_ms > 0
    }

    pub fn next_fetch_at(&self) -> u64 {
        if self.is_active() { self.pause_started_at + u64::from(self.pause_ms) } else { 0 }
    }

    /// The reason why the member waits. It also covers the fetch after a pause, but not a topic that has run out of records.
    pub fn error(&self, now: u64) -> Option<Error> {
        let is_waiting = self.is_active() && now < self.next_fetch_at() + u64::from(self.pause_ms);
        is_waiting.then_some(Error::JobsReleased)
    }

    pub fn on_job_started(&mut self, now: u64) {
        self.pause_started_at = now;
    }

    /// Notes that the application has accepted or rejected a record.
    pub fn on_job_finished(&mut self) {
        self.releases = 0;
        self.has_finished_job = true;
    }

    pub fn on_job_released(&mut self, receipt: &Receipt, now: u64) {
        // Bad jobs come back together, so their redeliveries fail in a row even if the application is healthy.
        let may_be_bad_job = receipt.is_redelivered() && self.has_finished_job;
        if may_be_bad_job || self.is_active() {
            return;
        }
        self.releases = self.releases.saturating_add(1);
        self.pause_started_at = now;
    }
}
