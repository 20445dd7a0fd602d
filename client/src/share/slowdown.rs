//! Slows a member down while its application releases or skips every record, as it does while a database is down.
//!
//! A broker redelivers a released record at once, and a skipped one when its lock expires. Such a member would thus use up the
//! deliveries of a whole backlog.
//!
//! The pause is short and never grows. Kafka hands out the lowest offset first, so the good jobs behind a run of bad ones have to
//! wait for every delivery of that run.

use super::receipt::Receipt;
use crate::error::Error;

/// The number of released or skipped jobs in a row after which the member slows down. With fewer, a healthy application meets such
/// a run by chance. With more, a failing one loses more jobs.
const FAILURES_IN_A_ROW: u8 = 16;

/// Watches how the application's jobs end, and decides when the member may acquire its next record.
pub(super) struct Slowdown {
    /// A pause of 0 turns the slowdown off.
    pause_ms: u32,
    pace: Pace,
    /// Whether the application has ever accepted or rejected a record.
    has_finished_job: bool,
    /// When the latest job started, or releases slowed the member down if that was later.
    pause_started_at: u64,
    unacknowledged: Unacknowledged,
}

/// The jobs that have started since the latest acknowledgement or renewal.
#[derive(Clone, Copy)]
enum Unacknowledged {
    Few {
        count: u8,
    },
    /// Their count reached `FAILURES_IN_A_ROW` at this uptime.
    Many {
        since: u64,
    },
}

#[derive(Clone, Copy)]
enum Pace {
    Full { releases: u8 },
    Slow { cause: Error },
}

impl Slowdown {
    pub const fn new(pause_ms: u32) -> Self {
        let pace = Pace::Full { releases: 0 };
        let unacknowledged = Unacknowledged::Few { count: 0 };
        Slowdown { pause_ms, pace, has_finished_job: false, pause_started_at: 0, unacknowledged }
    }

    /// Why the member acquires one record at a time, with a pause after each, if it does.
    pub fn cause(&self) -> Option<Error> {
        match self.pace {
            Pace::Slow { cause } if self.pause_ms > 0 => Some(cause),
            _ => None,
        }
    }

    pub fn is_active(&self) -> bool {
        self.cause().is_some()
    }

    pub fn next_fetch_at(&self) -> u64 {
        if self.is_active() { self.pause_started_at + u64::from(self.pause_ms) } else { 0 }
    }

    /// The reason why the member waits. It also covers the fetch after a pause, but not a topic that has run out of records.
    pub fn error(&self, now: u64) -> Option<Error> {
        self.cause().filter(|_| now < self.next_fetch_at() + u64::from(self.pause_ms))
    }

    /// Slows down if many jobs have gone unacknowledged for a whole lock. That needs no timer, because only a step sends a fetch.
    pub fn on_step(&mut self, now: u64, lock_ms: u32) {
        let Unacknowledged::Many { since } = self.unacknowledged else { return };
        if now > since.saturating_add(lock_ms.into()) {
            self.pace = Pace::Slow { cause: Error::JobsUnacknowledged };
        }
    }

    pub fn on_job_started(&mut self, receipt: &Receipt, now: u64) {
        self.pause_started_at = now;
        if self.may_be_bad_job(receipt) {
            return;
        }
        let Unacknowledged::Few { count } = &mut self.unacknowledged else { return };
        *count = count.saturating_add(1);
        if *count >= FAILURES_IN_A_ROW {
            self.unacknowledged = Unacknowledged::Many { since: now };
        }
    }

    /// Notes an acknowledgement of any kind, including a renewal.
    pub fn on_acknowledged(&mut self) {
        self.unacknowledged = Unacknowledged::Few { count: 0 };
    }

    /// Notes that the application has accepted or rejected a record.
    pub fn on_job_finished(&mut self) {
        self.pace = Pace::Full { releases: 0 };
        self.has_finished_job = true;
    }

    pub fn on_job_released(&mut self, receipt: &Receipt, now: u64) {
        if self.may_be_bad_job(receipt) {
            return;
        }
        let Pace::Full { releases } = &mut self.pace else { return };
        *releases = releases.saturating_add(1);
        if *releases >= FAILURES_IN_A_ROW {
            self.pace = Pace::Slow { cause: Error::JobsReleased };
            self.pause_started_at = now;
        }
    }

    /// Bad jobs come back together, so their redeliveries fail in a row even if the application is healthy.
    fn may_be_bad_job(&self, receipt: &Receipt) -> bool {
        receipt.is_redelivered() && self.has_finished_job
    }
}
