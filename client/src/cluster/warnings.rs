//! Keeps a retry loop from repeating its warning in every round.

use super::nodes::Peer;
use super::queue::Lane;
use crate::error::Error;
use crate::platform::IS_HOST;
use crate::slot::TopicSlot;
use crate::trace::{IS_TRACING, QUIET_MS};

const CAPACITY: usize = match (IS_TRACING || cfg!(test), IS_HOST) {
    (false, _) => 0,
    (true, false) => 4,
    (true, true) => 16,
};

/// The latest warnings.
pub(super) struct Warnings([Option<Warning>; CAPACITY]);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Subject {
    Peer(Peer),
    Topic(TopicSlot),
}

#[derive(Clone, Copy)]
struct Warning {
    subject: Subject,
    error: Error,
    at: u64,
    /// Whether the peer has answered since. The warning stays, because a peer may answer between any two failures.
    has_ended: bool,
}

impl Warnings {
    pub const NONE: Self = Warnings([None; CAPACITY]);

    /// Returns whether to warn, and if so remembers that in place of the oldest warning.
    pub fn add(&mut self, subject: Subject, error: Error, now: u64) -> bool {
        let subject = subject.without_lane();
        let recent = || self.0.iter().flatten().filter(|old| now < old.at + QUIET_MS);
        // Otherwise, more subjects than fit would displace each other in every round.
        let is_full = recent().count() == CAPACITY;
        if recent().any(|old| old.error == error && (old.subject == subject || is_full)) {
            return false;
        }
        if let Some(oldest) = self.0.iter_mut().min_by_key(|old| old.map(|old| old.at)) {
            *oldest = Some(Warning { subject, error, at: now, has_ended: false });
        }
        true
    }

    /// Notes that a peer has answered. Returns whether that ends an outage that was warned of.
    pub fn end_outage(&mut self, peer: Peer) -> bool {
        let subject = Subject::Peer(peer).without_lane();
        let mut is_news = false;
        for old in self.0.iter_mut().flatten() {
            if old.subject == subject && !old.has_ended && !matches!(old.error, Error::Broker(..)) {
                old.has_ended = true;
                is_news = true;
            }
        }
        is_news
    }
}

impl Subject {
    /// Both connections to a broker have the same name in the log.
    fn without_lane(self) -> Self {
        match self {
            Subject::Peer(Peer::Node(id, _)) => Subject::Peer(Peer::Node(id, Lane::Data)),
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::{ApiKey, ErrorCode};

    const SUBJECT: Subject = Subject::Peer(Peer::Bootstrap(0));

    #[test]
    fn the_same_trouble_is_news_once_a_minute_even_after_a_recovery() {
        let mut warnings = Warnings::NONE;
        assert_eq!(
            [0, 59_999, 60_000, 60_001].map(|now| warnings.add(SUBJECT, Error::TimedOut, now)),
            [true, false, true, false]
        );
        let refusal = Error::Broker(ApiKey::PRODUCE, ErrorCode::NOT_ENOUGH_REPLICAS);
        assert!(warnings.add(SUBJECT, refusal, 60_001));
        assert_eq!([(); 2].map(|()| warnings.end_outage(Peer::Bootstrap(0))), [true, false]);
        assert_eq!([Error::TimedOut, refusal].map(|error| warnings.add(SUBJECT, error, 60_001)), [false, false]);
        assert!(!warnings.end_outage(Peer::Bootstrap(0)));
    }

    #[test]
    fn many_brokers_and_their_lanes_do_not_defeat_the_limit() {
        let mut warnings = Warnings::NONE;
        let mut round = |lane, now| {
            let brokers = (0..100).map(|id| Subject::Peer(Peer::Node(id, lane)));
            brokers.filter(|broker| warnings.add(*broker, Error::TimedOut, now)).count()
        };
        assert_eq!([round(Lane::Data, 0), round(Lane::Control, 1), round(Lane::Data, 2)], [CAPACITY, 0, 0]);
        assert_eq!(round(Lane::Data, QUIET_MS), CAPACITY);
        assert!(warnings.add(SUBJECT, Error::Full, QUIET_MS), "another cause is still news");
    }
}
