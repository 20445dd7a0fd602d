//! Notices a response that would not arrive within its locks, because the link has collapsed.

use super::pace::Pace;

/// A longer time between two rounds may be the application's doing.
const MAX_PAUSE_MS: u64 = 1000;

/// The progress of a response during a period in which the application does nothing but wait for it.
pub(super) struct Transit {
    /// The unread bytes at the start of the period.
    unread_len: usize,
    waited_ms: u32,
    latest_round: u64,
}

impl Transit {
    pub const fn new(unread_len: usize, now: u64) -> Self {
        Transit { unread_len, waited_ms: 0, latest_round: now }
    }

    /// Notes that `unread_len` bytes are left after a round. Returns whether they would arrive after `locked_until`.
    ///
    /// It measures the rate over `period_ms`, and returns false until such a period is complete.
    pub fn is_too_slow(&mut self, pace: &Pace, unread_len: usize, now: u64, period_ms: u32, locked_until: u64) -> bool {
        if !pace.has_waited_since(self.latest_round) {
            *self = Transit::new(unread_len, now);
        }
        self.waited_ms += now.saturating_sub(self.latest_round).min(MAX_PAUSE_MS) as u32;
        self.latest_round = now;
        if self.waited_ms < period_ms {
            return false;
        }
        let (read, left_ms) = (self.unread_len.saturating_sub(unread_len), locked_until.saturating_sub(now));
        let is_too_slow = unread_len as u64 * u64::from(self.waited_ms) > (read as u64).saturating_mul(left_ms);
        *self = Transit::new(unread_len, now);
        is_too_slow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first round that finds a response of 100,000 bytes too slow for a lock of 30 s.
    fn verdict_at(round_ms: u64, bytes_per_round: usize, has_jobs: bool) -> Option<u64> {
        let (mut transit, mut pace) = (Transit::new(100_000, 0), Pace::NEW);
        let rounds = (1..100_000 / bytes_per_round).map(|round| (round as u64 * round_ms, round * bytes_per_round));
        for (now, read) in rounds {
            if has_jobs {
                pace.hand_over(now - round_ms);
            }
            pace.update(now, true);
            if transit.is_too_slow(&pace, 100_000 - read, now, 7500, 30_000) {
                return Some(now);
            }
        }
        None
    }

    #[test]
    fn only_the_link_can_make_a_response_too_slow() {
        assert_eq!([verdict_at(500, 2000, false), verdict_at(500, 1000, false)], [None, Some(7500)]);
        assert_eq!([verdict_at(500, 1000, true), verdict_at(20_000, 20_000, false)], [None, None]);
    }
}
