//! Keeps a retry loop from repeating its warning in every step.
//!
//! The limiter remembers the latest warnings. It suppresses a warning about the same error and the same broker or topic for
//! [`WARNING_INTERVAL_MS`].

use super::connect_queue::ConnectionKind;
use super::nodes::SocketPeer;
use crate::error::Error;
use crate::slot::TopicSlot;
use crate::trace::{IS_LOGGING_ENABLED, WARNING_INTERVAL_MS};

/// How many warnings are remembered.
const MAX_RECENT_WARNINGS: usize = match (IS_LOGGING_ENABLED || cfg!(test), crate::platform::IS_HOST) {
    (false, _) => 0,
    (true, false) => 4,
    (true, true) => 16,
};

/// Limits how often the same warning is logged.
pub(super) struct WarningLimiter {
    recent: [Option<RecentWarning>; MAX_RECENT_WARNINGS],
}

/// What a warning is about.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum WarningSubject {
    Peer(SocketPeer),
    Topic(TopicSlot),
}

/// A warning that has been logged.
#[derive(Clone, Copy)]
struct RecentWarning {
    subject: WarningSubject,
    error: Error,
    logged_at: u64,
    /// Whether the peer has answered since the warning. The entry is kept, because a peer that alternates between answers and
    /// failures would otherwise cause a warning for each failure.
    has_recovered: bool,
}

impl WarningLimiter {
    pub const NEW: Self = WarningLimiter { recent: [None; MAX_RECENT_WARNINGS] };

    /// Returns whether to warn, and if so remembers the warning in place of the oldest one.
    pub fn admit_warning(&mut self, subject: WarningSubject, error: Error, now: u64) -> bool {
        let subject = subject.without_connection_kind();
        let active = || self.recent.iter().flatten().filter(|old| now < old.logged_at + WARNING_INTERVAL_MS);
        // When all entries are in use, a remembered error is suppressed for every subject. Otherwise, many subjects with the
        // same error would keep replacing each other's entries, and warn in every step.
        let is_full = active().count() == MAX_RECENT_WARNINGS;
        if active().any(|old| old.error == error && (old.subject == subject || is_full)) {
            return false;
        }
        if let Some(oldest) = self.recent.iter_mut().min_by_key(|old| old.map(|old| old.logged_at)) {
            *oldest = Some(RecentWarning { subject, error, logged_at: now, has_recovered: false });
        }
        true
    }

    /// Records that a peer has answered. Returns whether this ends an outage for which a warning was logged.
    pub fn end_outage(&mut self, peer: SocketPeer) -> bool {
        let subject = WarningSubject::Peer(peer).without_connection_kind();
        let mut was_in_outage = false;
        for old in self.recent.iter_mut().flatten() {
            // A broker that returns an error code is reachable, so that is not an outage.
            let is_outage = !matches!(old.error, Error::Broker(..));
            if old.subject == subject && is_outage && !old.has_recovered {
                old.has_recovered = true;
                was_in_outage = true;
            }
        }
        was_in_outage
    }
}

impl WarningSubject {
    /// Makes both connections to a broker the same subject, because the log does not tell them apart.
    fn without_connection_kind(self) -> Self {
        match self {
            WarningSubject::Peer(SocketPeer::Node(id, _)) => {
                WarningSubject::Peer(SocketPeer::Node(id, ConnectionKind::Data))
            }
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::{ApiKey, ErrorCode};

    const SUBJECT: WarningSubject = WarningSubject::Peer(SocketPeer::Bootstrap(0));

    #[test]
    fn the_same_error_warns_once_a_minute_even_after_a_recovery() {
        let mut limiter = WarningLimiter::NEW;
        assert_eq!(
            [0, 59_999, 60_000, 60_001].map(|now| limiter.admit_warning(SUBJECT, Error::TimedOut, now)),
            [true, false, true, false]
        );
        let broker_error = Error::Broker(ApiKey::PRODUCE, ErrorCode::NOT_ENOUGH_REPLICAS);
        assert!(limiter.admit_warning(SUBJECT, broker_error, 60_001));
        assert_eq!([(); 2].map(|()| limiter.end_outage(SocketPeer::Bootstrap(0))), [true, false]);
        assert_eq!(
            [Error::TimedOut, broker_error].map(|error| limiter.admit_warning(SUBJECT, error, 60_001)),
            [false, false]
        );
        assert!(!limiter.end_outage(SocketPeer::Bootstrap(0)));
    }

    #[test]
    fn many_brokers_and_their_connections_do_not_defeat_the_limit() {
        let mut limiter = WarningLimiter::NEW;
        let mut count_warnings = |kind, now| {
            let brokers = (0..100).map(|id| WarningSubject::Peer(SocketPeer::Node(id, kind)));
            brokers.filter(|broker| limiter.admit_warning(*broker, Error::TimedOut, now)).count()
        };
        assert_eq!(
            [
                count_warnings(ConnectionKind::Data, 0),
                count_warnings(ConnectionKind::Control, 1),
                count_warnings(ConnectionKind::Data, 2)
            ],
            [MAX_RECENT_WARNINGS, 0, 0]
        );
        assert_eq!(count_warnings(ConnectionKind::Data, WARNING_INTERVAL_MS), MAX_RECENT_WARNINGS);
        assert!(limiter.admit_warning(SUBJECT, Error::Full, WARNING_INTERVAL_MS), "another error still warns");
    }
}
