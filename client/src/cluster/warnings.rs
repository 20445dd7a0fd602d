//! Keeps a retry loop from repeating its warning in every round.

use super::nodes::Peer;
use crate::config::IS_HOST;
use crate::error::Error;
use crate::slot::TopicSlot;
use crate::trace::IS_TRACING;

/// How long the same trouble stays at the level `debug`.
const QUIET_MS: u64 = 60_000;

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
}

impl Warnings {
    pub const NONE: Self = Warnings([None; CAPACITY]);

    /// Returns whether to warn, and if so remembers that in place of the oldest warning.
    pub fn add(&mut self, subject: Subject, error: Error, now: u64) -> bool {
        if self.0.iter().flatten().any(|old| (old.subject, old.error) == (subject, error) && now < old.at + QUIET_MS) {
            return false;
        }
        if let Some(oldest) = self.0.iter_mut().min_by_key(|old| old.map(|old| old.at)) {
            *oldest = Some(Warning { subject, error, at: now });
        }
        true
    }

    /// Forgets the failed connections of a peer that has answered. Returns whether there were any.
    pub fn end_outage(&mut self, peer: Peer) -> bool {
        let is_outage =
            |old: &mut Warning| old.subject == Subject::Peer(peer) && !matches!(old.error, Error::Broker(..));
        self.0.iter_mut().filter_map(|old| old.take_if(is_outage)).count() > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::{ApiKey, ErrorCode};

    const SUBJECT: Subject = Subject::Peer(Peer::Bootstrap(0));

    #[test]
    fn the_same_trouble_is_news_once_a_minute_and_after_a_recovery() {
        let mut warnings = Warnings::NONE;
        assert_eq!(
            [0, 59_999, 60_000, 60_001].map(|now| warnings.add(SUBJECT, Error::TimedOut, now)),
            [true, false, true, false]
        );
        let refusal = Error::Broker(ApiKey::PRODUCE, ErrorCode::NOT_ENOUGH_REPLICAS);
        assert!(warnings.add(SUBJECT, refusal, 60_001));
        assert_eq!([(); 2].map(|()| warnings.end_outage(Peer::Bootstrap(0))), [true, false]);
        assert_eq!([Error::TimedOut, refusal].map(|error| warnings.add(SUBJECT, error, 60_001)), [true, false]);
    }
}
