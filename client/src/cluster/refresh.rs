//! When to refresh the metadata, and when refreshing has stopped helping.

use crate::time::NEVER;

/// After this many refreshes for a cause, the broker that answers them may be cut off from its cluster.
const REFRESHES_PER_BROKER: u8 = 8;

/// A refresh takes several requests if there are many topics.
pub(super) struct Refresh {
    /// Whether a refresh is wanted, and its first request has not succeeded yet.
    is_starting: bool,
    cause: Cause,
    /// The numbers of refreshes by cause. They wrap.
    for_missing_topics: u8,
    for_other_causes: u8,
    /// The number of topics that are up to date.
    done: usize,
    /// When a client in use starts the next refresh.
    due_at: u64,
    /// When the partition counts reach their maximum age.
    expires_at: u64,
}

/// The strongest reason for a refresh.
#[derive(Clone, Copy, PartialEq)]
enum Cause {
    Age,
    /// The metadata lacks something, or the application has asked.
    Doubt,
    /// A connection or a request has failed.
    Failure,
}

/// What a refresh calls for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Verdict {
    /// Nothing was wrong.
    Routine,
    Patience,
    AnotherBroker,
    /// Also another connection for the application's own requests.
    AnotherBrokerAndConnection,
}

impl Refresh {
    pub const NEW: Self = Refresh {
        is_starting: false,
        cause: Cause::Age,
        for_missing_topics: 0,
        for_other_causes: 0,
        done: 0,
        due_at: 0,
        expires_at: 0,
    };

    pub fn is_starting(&self) -> bool {
        self.is_starting
    }

    /// The number of topics that are up to date.
    pub fn done(&self) -> usize {
        self.done
    }

    pub fn is_running(&self, topics: usize) -> bool {
        self.is_starting || self.done < topics
    }

    pub fn is_due(&self, now: u64) -> bool {
        now >= self.due_at
    }

    pub fn start(&mut self) {
        (self.is_starting, self.done) = (true, 0);
    }

    /// Asks for all topics again. Unlike a new refresh, this does not wait for the backoff.
    pub fn repeat(&mut self) {
        self.done = 0;
    }

    pub fn doubt(&mut self) {
        if self.cause == Cause::Age {
            self.cause = Cause::Doubt;
        }
    }

    pub fn request_failed(&mut self) {
        self.cause = Cause::Failure;
    }

    /// The next use of a broker starts a refresh.
    pub fn connection_failed(&mut self) {
        (self.due_at, self.cause) = (0, Cause::Failure);
    }

    /// Takes a response after which `done` topics are up to date. Returns whether it is the first of its refresh.
    pub fn answered(&mut self, done: usize, now: u64, max_age_ms: u32) -> bool {
        self.is_starting = false;
        let is_first = core::mem::replace(&mut self.done, done) == 0;
        if is_first {
            self.expires_at = now + u64::from(max_age_ms);
            // It is early, so that a busy producer never has to wait for partition counts.
            self.due_at = self.expires_at - u64::from(max_age_ms / 8);
        }
        is_first
    }

    /// Returns `true` once, when the partition counts are past their maximum age.
    pub fn take_expiry(&mut self, now: u64) -> bool {
        let has_expired = now > self.expires_at;
        if has_expired {
            self.expires_at = NEVER;
        }
        has_expired
    }

    /// Counts a refresh whose first request has ended.
    pub fn count(&mut self, has_missing_topic: bool) -> Verdict {
        if !has_missing_topic {
            self.for_missing_topics = 0;
        }
        match core::mem::replace(&mut self.cause, Cause::Age) {
            Cause::Age => Verdict::Routine,
            // That is mostly a typo. So a second broker is asked soon, but the next only when the count has wrapped.
            Cause::Doubt if has_missing_topic => {
                self.for_missing_topics = self.for_missing_topics.wrapping_add(1);
                if self.for_missing_topics == REFRESHES_PER_BROKER { Verdict::AnotherBroker } else { Verdict::Patience }
            }
            Cause::Doubt | Cause::Failure => {
                self.for_other_causes = self.for_other_causes.wrapping_add(1);
                match self.for_other_causes % REFRESHES_PER_BROKER {
                    0 => Verdict::AnotherBrokerAndConnection,
                    _ => Verdict::Patience,
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of 100 refreshes with a cause change the broker.
    fn changes(cause: fn(&mut Refresh), has_missing_topic: bool) -> usize {
        let mut refresh = Refresh::NEW;
        let verdicts = (0..100).map(|_| {
            cause(&mut refresh);
            refresh.count(has_missing_topic)
        });
        verdicts.filter(|verdict| !matches!(verdict, Verdict::Routine | Verdict::Patience)).count()
    }

    #[test]
    fn failures_keep_changing_the_broker_and_a_typo_does_so_once() {
        assert_eq!(changes(Refresh::request_failed, true), 12);
        assert_eq!(changes(Refresh::doubt, false), 12);
        assert_eq!(changes(Refresh::doubt, true), 1);
        assert_eq!(changes(|_| (), false), 0);
    }

    #[test]
    fn the_age_counts_from_the_first_response_and_a_refresh_is_due_before_it_is_reached() {
        let mut refresh = Refresh::NEW;
        refresh.start();
        assert!(refresh.answered(4, 0, 800) && refresh.is_running(5));
        assert!(!refresh.answered(5, 50, 800) && !refresh.is_running(5));
        assert_eq!([699, 700].map(|now| refresh.is_due(now)), [false, true]);
        assert_eq!([800, 801, 802].map(|now| refresh.take_expiry(now)), [false, true, false]);
    }
}
