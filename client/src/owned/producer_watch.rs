//! Decides when a producer's thread or task reports a failure that the application has not heard of.
//!
//! The times are real ones. Unlike in the delivery timeout, the application's pauses count.

use crate::producer::ProduceError;
use core::time::Duration;
use std::time::Instant;

/// How often a producer looks for such failures, however busy the application is.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How long a failure may wait for a call that returns it.
const UNTAKEN_LIMIT: Duration = Duration::from_secs(5);

const MIN_REPORT_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct FailureWatch {
    /// Since when a failure has waited for a call.
    untaken_since: Option<Instant>,
    /// The waiting failure, as it was reported. It is reported again only if it changes.
    reported: Option<ProduceError>,
    /// Since when records have waited through an error that the producer retries.
    outage_since: Option<Instant>,
    reported_at: Option<Instant>,
}

impl FailureWatch {
    /// Notes that no failure waits for a call.
    pub fn on_nothing_untaken(&mut self) {
        self.untaken_since = None;
        self.reported = None;
    }

    /// Notes that no record waits through an outage.
    pub fn on_no_outage(&mut self) {
        self.outage_since = None;
    }

    /// Whether a later check may report this waiting failure.
    pub fn is_unreported(&self, untaken: Option<ProduceError>) -> bool {
        untaken.is_some() && untaken != self.reported
    }

    /// Notes which failure waits for a call, and returns it if it is due to be reported.
    pub fn check_failure(&mut self, untaken: Option<ProduceError>, now: Instant) -> Option<ProduceError> {
        if untaken.is_none() {
            self.on_nothing_untaken();
            return None;
        }
        let untaken_for = now - *self.untaken_since.get_or_insert(now);
        if untaken_for < UNTAKEN_LIMIT || !self.is_unreported(untaken) || !self.admit_report(now) {
            return None;
        }
        self.reported = untaken;
        untaken
    }

    /// Notes whether records wait through an outage, and returns its length if it is due to be reported.
    pub fn check_outage(&mut self, has_outage: bool, limit: Duration, now: Instant) -> Option<Duration> {
        if !has_outage {
            self.on_no_outage();
            return None;
        }
        let outage = now - *self.outage_since.get_or_insert(now);
        (outage >= limit && self.admit_report(now)).then_some(outage)
    }

    fn admit_report(&mut self, now: Instant) -> bool {
        let is_admitted = self.reported_at.is_none_or(|at| now >= at + MIN_REPORT_INTERVAL);
        if is_admitted {
            self.reported_at = Some(now);
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Error;
    use std::vec::Vec;

    fn refused(count: usize) -> Option<ProduceError> {
        Some(ProduceError::undelivered(count, 0, Error::TimedOut))
    }

    /// The seconds at which a watch reports, given the waiting failure and the outage in each second.
    fn reports(mut state_at: impl FnMut(u64, &mut FailureWatch) -> (Option<ProduceError>, bool)) -> Vec<u64> {
        let start = Instant::now();
        let mut watch = FailureWatch::default();
        let is_reported = |second: &u64| {
            let (untaken, has_outage) = state_at(*second, &mut watch);
            let now = start + Duration::from_secs(*second);
            let failure = watch.check_failure(untaken, now);
            let outage = watch.check_outage(has_outage, Duration::from_secs(120), now);
            failure.is_some() || outage.is_some()
        };
        (0..250).filter(is_reported).collect()
    }

    #[test]
    fn a_failure_is_reported_after_five_seconds_and_again_if_it_grows() {
        assert_eq!(reports(|_, _| (refused(1), false)), [5]);
        assert_eq!(reports(|second, _| (refused(second.min(100) as usize), false)), [5, 65, 125]);
    }

    #[test]
    fn a_failure_that_a_call_takes_in_time_is_not_reported() {
        assert_eq!(reports(|second, _| (refused(1).filter(|_| second % 6 < 5), false)), []);
        // Each check finds a new failure.
        let taken_between_checks = |_, watch: &mut FailureWatch| {
            watch.on_nothing_untaken();
            (refused(1), false)
        };
        assert_eq!(reports(taken_between_checks), []);
    }

    #[test]
    fn a_second_failure_like_the_first_is_reported_too() {
        assert_eq!(reports(|second, _| (refused(1).filter(|_| second != 10), false)), [5, 65]);
    }

    #[test]
    fn an_outage_is_reported_after_a_delivery_timeout_and_then_once_a_minute() {
        assert_eq!(reports(|_, _| (None, true)), [120, 180, 240]);
        assert_eq!(reports(|second, _| (None, second != 100)), [221]);
        assert_eq!(reports(|second, _| (refused(1).filter(|_| second >= 100), true)), [105, 165, 225]);
    }
}
