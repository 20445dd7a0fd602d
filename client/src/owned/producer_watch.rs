//! Decides when a producer's thread or task reports a failure that the application has not heard of.
//!
//! The times are real ones. Unlike in the delivery timeout, the application's pauses count.

use crate::producer::ProduceError;
use core::time::Duration;
use std::time::Instant;

/// How long a failure may wait for a call that returns it.
const UNTAKEN_LIMIT: Duration = Duration::from_secs(5);

const MIN_REPORT_INTERVAL: Duration = Duration::from_secs(60);

pub(super) struct FailureWatch {
    delivery_timeout: Duration,
    /// Since when a failure has waited for a call.
    untaken_since: Option<Instant>,
    /// The waiting failure, as it was reported. It is reported again only if it changes.
    reported: Option<ProduceError>,
    /// Since when records have waited through an error that the producer retries.
    outage_since: Option<Instant>,
    reported_at: Option<Instant>,
}

/// What the thread has to report.
pub(super) enum Unheard {
    Failure(ProduceError),
    /// The outage has lasted this long.
    Outage(Duration),
}

impl FailureWatch {
    pub fn new(delivery_timeout: Duration) -> Self {
        FailureWatch { delivery_timeout, untaken_since: None, reported: None, outage_since: None, reported_at: None }
    }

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

    /// Notes the producer's state, and returns what to report now.
    pub fn check(&mut self, untaken: Option<ProduceError>, has_outage: bool, now: Instant) -> Option<Unheard> {
        if untaken.is_none() {
            self.on_nothing_untaken();
        }
        if !has_outage {
            self.on_no_outage();
        }
        let untaken_for = untaken.map(|_| now - *self.untaken_since.get_or_insert(now));
        let outage = has_outage.then(|| now - *self.outage_since.get_or_insert(now));
        if self.reported_at.is_some_and(|at| now < at + MIN_REPORT_INTERVAL) {
            return None;
        }
        let unheard = if self.is_unreported(untaken) && untaken_for >= Some(UNTAKEN_LIMIT) {
            self.reported = untaken;
            Unheard::Failure(untaken?)
        } else {
            Unheard::Outage(outage.filter(|outage| *outage >= self.delivery_timeout)?)
        };
        self.reported_at = Some(now);
        Some(unheard)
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
        let mut watch = FailureWatch::new(Duration::from_secs(120));
        let is_reported = |second: &u64| {
            let (untaken, has_outage) = state_at(*second, &mut watch);
            watch.check(untaken, has_outage, start + Duration::from_secs(*second)).is_some()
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
