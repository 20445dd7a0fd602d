//! Measures the time that the application takes for a record, and decides how many to acquire.

use crate::slot::{Slot, SocketSlot};

pub(super) struct Pace {
    /// The index of the socket after the one that acquired last.
    next_socket: usize,
    /// How many records to acquire from a broker. It starts at 1 and grows with each record, like TCP's slow start.
    record_limit: u32,
    /// The average time for the latest records, plus a margin of a quarter. It is 0 below a millisecond.
    job_ms: u32,
    activity: Activity,
}

#[derive(Clone, Copy)]
enum Activity {
    /// The round at `since` found the application waiting for a record.
    Waiting { since: u64 },
    /// It has taken `records` since the round at `since`.
    Busy { since: u64, records: u32 },
}

impl Pace {
    pub const NEW: Self = Pace { next_socket: 0, record_limit: 1, job_ms: 0, activity: Activity::Waiting { since: 0 } };

    /// Starts a round.
    pub fn update(&mut self, now: u64, is_waiting: bool) {
        if let Activity::Busy { since, records } = self.activity {
            let elapsed = u32::try_from(now.saturating_sub(since)).unwrap_or(u32::MAX);
            let average = elapsed.checked_div(records).unwrap_or(elapsed);
            self.job_ms = average.saturating_add(average / 4);
            if is_waiting {
                self.activity = Activity::Waiting { since: now };
            }
        }
    }

    pub fn hand_over(&mut self, now: u64) {
        let earlier = match self.activity {
            Activity::Busy { since, records } if since == now => records,
            _ => 0,
        };
        self.activity = Activity::Busy { since: now, records: earlier.saturating_add(1) };
        self.record_limit = self.record_limit.saturating_add(1);
    }

    /// Returns how many records to ask for, so that those of all `sessions` take half a lock at most.
    pub fn acquire(&mut self, socket: SocketSlot, sessions: u32, lock_ms: u32, max_records: u32) -> u32 {
        let fitting = (lock_ms / 2).checked_div(self.job_ms.saturating_mul(sessions)).unwrap_or(u32::MAX);
        self.record_limit = self.record_limit.min(fitting).min(max_records).max(1);
        self.next_socket = socket.index() + 1;
        self.record_limit
    }

    /// Skips the first steps of the slow start.
    pub fn raise_limit(&mut self, records: u32) {
        self.record_limit = self.record_limit.max(records);
    }

    pub fn job_ms(&self) -> u32 {
        self.job_ms
    }

    /// The index of the socket that may acquire first, so that brokers take turns.
    pub fn next_socket(&self) -> usize {
        self.next_socket
    }

    /// Whether jobs take long enough to send their acknowledgements one by one.
    pub fn is_slow(&self) -> bool {
        self.job_ms > 0
    }

    /// Whether the application has done nothing but wait for a record since `time`.
    pub fn has_waited_since(&self, time: u64) -> bool {
        matches!(self.activity, Activity::Waiting { since } if since <= time)
    }

    /// Whether the application is slow, and no round has prepared its next job.
    pub fn needs_round(&self) -> bool {
        self.is_slow() && matches!(self.activity, Activity::Busy { .. })
    }

    /// How much the next job needs of a lock that ends at `locked_until`.
    pub fn needed_ms(&self, locked_until: u64, lock_ms: u32) -> u32 {
        // A lock that is newer than the last job always gets its chance, since the application can renew it.
        let is_new = matches!(self.activity, Activity::Waiting { since } if locked_until >= since + u64::from(lock_ms));
        // A lock may have started early in a long poll, and the acknowledgement takes time too.
        if is_new { 0 } else { self.job_ms.saturating_add(lock_ms / 16) }
    }

    /// Whether the application needs more than a lock for this number of records.
    pub fn outlasts(&self, records: u32, lock_ms: u32) -> bool {
        self.job_ms.saturating_mul(records) > lock_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCK_MS: u32 = 30_000;

    /// The limits of successive requests, if each brings that many records and each record takes `job_ms`.
    fn limits<const N: usize>(job_ms: u64, sessions: u32) -> [u32; N] {
        let (mut pace, mut now) = (Pace::NEW, 0);
        core::array::from_fn(|_| {
            let limit = pace.acquire(SocketSlot::FIRST, sessions, LOCK_MS, 20);
            for _ in 0..limit {
                pace.hand_over(now);
                now += job_ms;
                pace.update(now, true);
            }
            limit
        })
    }

    #[test]
    fn the_limit_doubles_up_to_half_a_lock_or_the_setting() {
        assert_eq!(limits(0, 1), [1, 2, 4, 8, 16, 20, 20]);
        assert_eq!(limits(1000, 1), [1, 2, 4, 8, 12, 12]);
        assert_eq!(limits(1000, 3), [1, 2, 4, 4]);
        assert_eq!(limits(60_000, 1), [1, 1, 1]);
    }

    #[test]
    fn only_locks_from_before_the_last_job_have_to_outlast_the_next() {
        let (mut pace, lock_ms) = (Pace::NEW, u64::from(LOCK_MS));
        pace.hand_over(0);
        pace.update(28_000, true);
        assert!(pace.needed_ms(lock_ms, LOCK_MS) > LOCK_MS);
        assert_eq!(pace.needed_ms(28_000 + lock_ms, LOCK_MS), 0);
    }

    #[test]
    fn a_tick_of_the_clock_does_not_make_quick_jobs_slow() {
        let mut pace = Pace::NEW;
        (0..10).for_each(|_| pace.hand_over(7));
        pace.update(8, true);
        assert!(!pace.is_slow());
        pace.hand_over(8);
        pace.update(9, false);
        assert!(pace.needs_round());
        pace.update(9, true);
        assert!(pace.is_slow() && !pace.needs_round());
    }
}
