//! Decides when to refresh the metadata, and notices when refreshing has stopped helping.
//!
//! A refresh asks for all topics in the order of their slots, with several requests if there are many. The schedule counts the
//! topics that are up to date. A topic that is added in a new slot lies beyond that count, so it is requested without a new
//! refresh.

use crate::time::NEVER;

/// After this many refreshes for the same cause, the client asks another broker, because the current one may be cut off from
/// its cluster.
const REFRESHES_PER_BROKER: u8 = 8;

/// The progress of the current refresh, and the time of the next.
pub(super) struct MetadataRefreshSchedule {
    /// Whether a refresh is wanted, and its first request has not succeeded yet.
    awaits_first_response: bool,
    cause: RefreshCause,
    /// The number of refreshes since a topic went missing. It wraps.
    missing_topic_refreshes: u8,
    /// The number of refreshes for failures and other incomplete metadata. It wraps.
    other_refreshes: u8,
    /// The number of topics that are up to date.
    refreshed_topics: usize,
    /// When the next refresh is due. It starts only once the client asks for a socket to a specific broker.
    due_at: u64,
    /// When the partition counts reach their maximum age.
    partition_counts_expire_at: u64,
    /// A group's new coordinator, until a refresh at that broker has started.
    new_coordinator: Option<i32>,
}

/// The reason for a refresh. If several apply, the one that is listed last counts.
#[derive(Clone, Copy, PartialEq)]
enum RefreshCause {
    MaxAge,
    /// The metadata lacks something, or the application has asked.
    IncompleteMetadata,
    /// A connection or a request has failed.
    Failure,
}

/// How the client escalates after an attempt to refresh, from not at all to replacing connections.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum RefreshEscalation {
    /// The refresh was routine, so the backoff does not grow.
    KeepBackoff,
    /// The same broker gets the next refresh, after a longer backoff.
    IncreaseBackoff,
    ChangeBroker,
    /// Changes the broker, and also replaces the connection for the application's own requests.
    ChangeBrokerAndReconnect,
}

impl MetadataRefreshSchedule {
    pub const NEW: Self = MetadataRefreshSchedule {
        awaits_first_response: false,
        cause: RefreshCause::MaxAge,
        missing_topic_refreshes: 0,
        other_refreshes: 0,
        refreshed_topics: 0,
        due_at: 0,
        partition_counts_expire_at: 0,
        new_coordinator: None,
    };

    /// Whether a refresh is wanted, and its first request has not succeeded yet.
    pub fn awaits_first_response(&self) -> bool {
        self.awaits_first_response
    }

    /// The number of topics that are up to date.
    pub fn refreshed_topics(&self) -> usize {
        self.refreshed_topics
    }

    pub fn is_running(&self, topic_count: usize) -> bool {
        self.awaits_first_response || self.refreshed_topics < topic_count
    }

    pub fn is_due(&self, now: u64) -> bool {
        now >= self.due_at
    }

    pub fn start(&mut self) {
        self.awaits_first_response = true;
        self.refreshed_topics = 0;
    }

    /// Asks for a refresh at a group's new coordinator. Refreshes at other brokers do not replace it.
    pub fn on_coordinator_moved(&mut self, node: i32) {
        self.new_coordinator = Some(node);
    }

    /// The new coordinator whose refresh has not started yet.
    pub fn new_coordinator(&self) -> Option<i32> {
        self.new_coordinator
    }

    pub fn start_at_new_coordinator(&mut self) {
        self.new_coordinator = None;
        self.start();
    }

    /// Asks for all topics again. Unlike a new refresh, this does not wait for the backoff.
    pub fn repeat_without_backoff(&mut self) {
        self.refreshed_topics = 0;
    }

    pub fn on_incomplete_metadata(&mut self) {
        if self.cause == RefreshCause::MaxAge {
            self.cause = RefreshCause::IncompleteMetadata;
        }
    }

    pub fn on_request_failed(&mut self) {
        self.cause = RefreshCause::Failure;
    }

    /// Makes the next use of a broker start a refresh.
    pub fn on_connection_failed(&mut self) {
        self.due_at = 0;
        self.cause = RefreshCause::Failure;
    }

    /// Records a successful response, which has brought the first `refreshed_topics` topics up to date. Returns whether it is
    /// the first response of its refresh.
    pub fn on_response(&mut self, refreshed_topics: usize, now: u64, max_age_ms: u32) -> bool {
        let is_first = self.refreshed_topics == 0;
        self.awaits_first_response = false;
        self.refreshed_topics = refreshed_topics;
        if is_first {
            self.partition_counts_expire_at = now + u64::from(max_age_ms);
            // The next refresh starts early, so that a busy producer never has to wait for partition counts.
            self.due_at = self.partition_counts_expire_at - u64::from(max_age_ms / 8);
        }
        is_first
    }

    /// Whether the partition counts are past their maximum age, and have not been cleared.
    pub fn have_partition_counts_expired(&self, now: u64) -> bool {
        now > self.partition_counts_expire_at
    }

    pub fn on_partition_counts_cleared(&mut self) {
        self.partition_counts_expire_at = NEVER;
    }

    /// Counts an attempt to refresh, with a separate count for missing topics, and returns how to escalate. Resets the cause
    /// for the next refresh.
    pub fn count_attempt_and_escalate(&mut self, has_missing_topic: bool) -> RefreshEscalation {
        if !has_missing_topic {
            self.missing_topic_refreshes = 0;
        }
        let cause = self.cause;
        self.cause = RefreshCause::MaxAge;
        match cause {
            RefreshCause::MaxAge => RefreshEscalation::KeepBackoff,
            // A missing topic is usually a misspelled name, which no broker knows. So the client changes the broker once, and
            // then not again until the counter has wrapped around.
            RefreshCause::IncompleteMetadata if has_missing_topic => {
                self.missing_topic_refreshes = self.missing_topic_refreshes.wrapping_add(1);
                match self.missing_topic_refreshes {
                    REFRESHES_PER_BROKER => RefreshEscalation::ChangeBroker,
                    _ => RefreshEscalation::IncreaseBackoff,
                }
            }
            RefreshCause::IncompleteMetadata | RefreshCause::Failure => {
                self.other_refreshes = self.other_refreshes.wrapping_add(1);
                match self.other_refreshes % REFRESHES_PER_BROKER {
                    0 => RefreshEscalation::ChangeBrokerAndReconnect,
                    _ => RefreshEscalation::IncreaseBackoff,
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOPIC_IS_MISSING: bool = true;
    const TOPICS_EXIST: bool = false;

    /// How many of 100 refreshes with a cause change the broker.
    fn broker_changes(set_cause: fn(&mut MetadataRefreshSchedule), has_missing_topic: bool) -> usize {
        let mut schedule = MetadataRefreshSchedule::NEW;
        let mut changes = 0;
        for _ in 0..100 {
            set_cause(&mut schedule);
            let follow_up = schedule.count_attempt_and_escalate(has_missing_topic);
            if matches!(follow_up, RefreshEscalation::ChangeBroker | RefreshEscalation::ChangeBrokerAndReconnect) {
                changes += 1;
            }
        }
        changes
    }

    #[test]
    fn failures_keep_changing_the_broker_and_a_typo_does_so_once() {
        assert_eq!(broker_changes(MetadataRefreshSchedule::on_request_failed, TOPIC_IS_MISSING), 12);
        assert_eq!(broker_changes(MetadataRefreshSchedule::on_incomplete_metadata, TOPICS_EXIST), 12);
        assert_eq!(broker_changes(MetadataRefreshSchedule::on_incomplete_metadata, TOPIC_IS_MISSING), 1);
        assert_eq!(broker_changes(|_| (), TOPICS_EXIST), 0);
    }

    #[test]
    fn the_age_counts_from_the_first_response_and_a_refresh_is_due_before_it_is_reached() {
        let mut schedule = MetadataRefreshSchedule::NEW;
        schedule.start();
        assert!(schedule.on_response(4, 0, 800));
        assert!(schedule.is_running(5));
        assert!(!schedule.on_response(5, 50, 800));
        assert!(!schedule.is_running(5));
        assert_eq!([699, 700].map(|now| schedule.is_due(now)), [false, true]);
        assert_eq!([800, 801].map(|now| schedule.have_partition_counts_expired(now)), [false, true]);
        schedule.on_partition_counts_cleared();
        assert!(!schedule.have_partition_counts_expired(802));
    }
}
