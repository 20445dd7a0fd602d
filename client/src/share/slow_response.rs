//! Detects a ShareFetch response that would arrive only after its locks have expired, because the link has become too slow.
//!
//! It measures the rate of the response over periods in which the application does nothing but wait for records.

use super::job_time::JobTimeEstimator;

/// At most this much of the time between two steps counts as waiting for the link. The application may have caused a longer
/// pause.
const MAX_PAUSE_MS: u64 = 1000;

/// The progress of a response during the current period of measurement.
pub(super) struct SlowResponseDetector {
    /// The bytes of the response that were unread at the start of the period.
    initial_unread_len: usize,
    waited_ms: u32,
    latest_step_at: u64,
}

impl SlowResponseDetector {
    pub const fn new(unread_len: usize, now: u64) -> Self {
        SlowResponseDetector { initial_unread_len: unread_len, waited_ms: 0, latest_step_at: now }
    }

    /// Notes that `unread_len` bytes of the response are left after a step. Returns whether, at the measured rate, the last of
    /// them would arrive after `locked_until`.
    ///
    /// It measures the rate over `period_ms`, and returns `false` until such a period is complete.
    pub fn check_outlasts_locks(
        &mut self,
        job_time: &JobTimeEstimator,
        unread_len: usize,
        now: u64,
        period_ms: u32,
        locked_until: u64,
    ) -> bool {
        if !job_time.is_app_waiting_since(self.latest_step_at) {
            *self = SlowResponseDetector::new(unread_len, now);
        }
        self.waited_ms += now.saturating_sub(self.latest_step_at).min(MAX_PAUSE_MS) as u32;
        self.latest_step_at = now;
        if self.waited_ms < period_ms {
            return false;
        }
        let read_len = self.initial_unread_len.saturating_sub(unread_len);
        let remaining_ms = locked_until.saturating_sub(now);
        // This compares the required rate, `unread_len / remaining_ms`, with the measured rate, `read_len / waited_ms`.
        let is_too_slow =
            unread_len as u64 * u64::from(self.waited_ms) > (read_len as u64).saturating_mul(remaining_ms);
        *self = SlowResponseDetector::new(unread_len, now);
        is_too_slow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(PartialEq)]
    enum BetweenSteps {
        Waiting,
        Working,
    }

    /// The time of the first step that finds a response of 100,000 bytes too slow for a lock of 30 s.
    fn detected_at(step_ms: u64, bytes_per_step: usize, application: BetweenSteps) -> Option<u64> {
        let mut detector = SlowResponseDetector::new(100_000, 0);
        let mut job_time = JobTimeEstimator::WITHOUT_HISTORY;
        for step in 1..100_000 / bytes_per_step {
            let now = step as u64 * step_ms;
            if application == BetweenSteps::Working {
                job_time.on_job_started(now - step_ms);
            }
            job_time.on_step(now, true, || false);
            if detector.check_outlasts_locks(&job_time, 100_000 - step * bytes_per_step, now, 7500, 30_000) {
                return Some(now);
            }
        }
        None
    }

    #[test]
    fn only_the_link_can_make_a_response_too_slow() {
        assert_eq!(detected_at(500, 2000, BetweenSteps::Waiting), None);
        assert_eq!(detected_at(500, 1000, BetweenSteps::Waiting), Some(7500));
        assert_eq!(detected_at(500, 1000, BetweenSteps::Working), None);
        assert_eq!(detected_at(20_000, 20_000, BetweenSteps::Waiting), None);
    }
}
