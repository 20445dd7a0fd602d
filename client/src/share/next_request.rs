//! Decides which request a share session sends next.
//!
//! One pass over the active partitions collects the [`NextRequestInputs`]. The first rule that applies to them chooses the request.

use super::application::ApplicationState;
use super::locks::LockState;
use super::session::ShareRequestKind;
use super::sessions::ShareSessions;
use super::turns;
use crate::cluster::Brokers;
use crate::slot::SocketSlot;

/// The acknowledgements of quick jobs wait for a ShareFetch to carry them, until this long after the session's previous request.
const ACK_LINGER_MS: u64 = 200;

/// Returns the request that the session on a socket should send. The session has no request in flight.
pub(super) fn choose_request_kind(
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    socket: SocketSlot,
) -> Option<ShareRequestKind> {
    let facts = NextRequestInputs::collect(brokers, sessions, socket)?;
    let rules = NextRequestRules { facts, sessions, app, socket };
    if rules.should_acknowledge_at_once() {
        Some(ShareRequestKind::Acknowledge)
    } else if app.is_closing() {
        Some(ShareRequestKind::Close)
    } else if rules.should_acquire(brokers) {
        Some(ShareRequestKind::Acquire)
    } else if rules.should_acknowledge_without_fetch(brokers) {
        Some(ShareRequestKind::Acknowledge)
    } else if rules.should_close_to_free_moved_partition(brokers.context.now()) {
        Some(ShareRequestKind::Close)
    } else if rules.should_refetch(brokers) {
        Some(ShareRequestKind::Refetch)
    } else {
        None
    }
}

/// The state of the consumer's records and of one session's partitions, as far as it decides the session's next request.
#[derive(Default)]
struct NextRequestInputs {
    /// The record buffer has records of any session.
    has_buffered_records: bool,
    /// A partition of any session has unread records. Records that wait for their leader do not count, so that they do not
    /// hold up the other partitions.
    has_fetchable_unread_records: bool,
    has_queued_acks: bool,
    /// A lock has to be renewed, or a queue of acknowledgements is full.
    has_urgent_acks: bool,
    /// The broker's side of the session has a partition, or should have one.
    has_partitions_to_fetch: bool,
    /// The next acquired record of a partition is missing from the record buffer.
    has_records_to_refetch: bool,
    /// A partition has moved to another leader, but the broker's side of the session still has it.
    has_moved_partition: bool,
    /// Such a partition has unread records.
    has_moved_partition_with_unread: bool,
}

impl NextRequestInputs {
    /// Returns `None` if the session has to wait until the application has received the results of its acknowledgements.
    fn collect(brokers: &Brokers<'_>, sessions: &mut ShareSessions<'_>, socket: SocketSlot) -> Option<Self> {
        let mut facts = NextRequestInputs {
            has_buffered_records: sessions.has_buffered_records(),
            has_partitions_to_fetch: sessions.sockets[socket].has_inactive_partitions(),
            ..NextRequestInputs::default()
        };
        for slot in sessions.partitions.active_slots() {
            let partition = &sessions.partitions[slot];
            facts.has_fetchable_unread_records |= partition.has_unread_records()
                && sessions.is_fetchable(brokers, slot)
                && !sessions.is_stalled(brokers, slot);
            if !partition.is_attached_to(socket) {
                continue;
            }
            let acks = &partition.acks;
            if acks.has_unreported_sent_acks() {
                return None;
            }
            let needs_renewal = acks.has_queued_renewal() || partition.locks.state() == LockState::RenewalDue;
            facts.has_queued_acks |= acks.has_queued();
            facts.has_urgent_acks |= needs_renewal || !acks.queued().has_room();
            facts.has_partitions_to_fetch |=
                partition.is_in_broker_session() || sessions.should_be_in_broker_session(brokers, slot);
            facts.has_records_to_refetch |= sessions.should_refetch(brokers, slot);
            let has_moved = partition.is_in_broker_session() && !sessions.is_attached_to_leader(&brokers.topics, slot);
            facts.has_moved_partition |= has_moved;
            facts.has_moved_partition_with_unread |= has_moved && partition.has_unread_records();
        }
        Some(facts)
    }
}

/// The conditions under which a session sends each kind of request.
struct NextRequestRules<'a, 'm> {
    facts: NextRequestInputs,
    sessions: &'a ShareSessions<'m>,
    app: &'a ApplicationState,
    socket: SocketSlot,
}

impl NextRequestRules<'_, '_> {
    /// Whether the application is waiting for a record, and the consumer has none left.
    fn is_out_of_records(&self) -> bool {
        self.app.wants_records() && !self.facts.has_buffered_records && !self.facts.has_fetchable_unread_records
    }

    /// Urgent acknowledgements come first, and so do all acknowledgements while the application waits for their results.
    fn should_acknowledge_at_once(&self) -> bool {
        self.facts.has_urgent_acks || (self.facts.has_queued_acks && self.app.wants_ack_results())
    }

    /// Records are acquired only when the application has run out of them, because acquiring them starts their locks.
    fn should_acquire(&self, brokers: &mut Brokers<'_>) -> bool {
        self.is_out_of_records()
            && self.facts.has_partitions_to_fetch
            && !self.should_yield_socket(brokers.context.now())
            && !turns::must_wait(brokers, self.sessions, self.app)
            && self.has_free_range_rows()
            && brokers.context.poll_timer(self.sessions.flow(self.socket).pacer.next_fetch_at()).is_ready()
            && brokers.context.poll_timer(self.app.slowdown.next_fetch_at()).is_ready()
    }

    /// If another broker is waiting for the socket, the session acquires no more records while it has locked ones. The socket
    /// thus becomes free once those records are acknowledged.
    fn should_yield_socket(&self, now: u64) -> bool {
        self.sessions.sockets[self.socket].is_socket_contended && self.sessions.has_locked_records(self.socket, now)
    }

    fn has_free_range_rows(&self) -> bool {
        !self.sessions.free_range_rows(self.socket).is_empty()
    }

    /// Acknowledgements get a request of their own if the ShareFetch that should carry them cannot be sent, after a slow job,
    /// or once they have lingered for long enough.
    fn should_acknowledge_without_fetch(&self, brokers: &mut Brokers<'_>) -> bool {
        if !self.facts.has_queued_acks {
            return false;
        }
        let job_time = &self.app.job_time;
        let is_worth_request = if job_time.are_jobs_concurrent() {
            // The linger can end during a concurrent job, and a request in flight would hold up the next ShareFetch.
            !job_time.are_jobs_short_for_link(brokers.sockets[self.socket].connection.round_trip_ms())
        } else {
            self.app.wants_records()
        };
        let is_after_slow_job = job_time.are_jobs_slow() && is_worth_request;
        let linger_until = self.sessions.sockets[self.socket].sent_at() + ACK_LINGER_MS;
        self.is_out_of_records() || is_after_slow_job || brokers.context.poll_timer(linger_until).is_ready()
    }

    /// Only a ShareFetch can remove a partition from a session. If a full range table or a quota holds up that request, the session
    /// has to close before the partition can join the session of its new leader. A quota's pause ends by itself, so it is no reason
    /// to give up locks.
    fn should_close_to_free_moved_partition(&self, now: u64) -> bool {
        if !self.is_out_of_records() || !self.facts.has_moved_partition {
            return false;
        }
        let is_table_blocked = self.facts.has_moved_partition_with_unread && !self.has_free_range_rows();
        let is_paused = now < self.sessions.flow(self.socket).pacer.next_fetch_at();
        is_table_blocked || (is_paused && !self.sessions.has_locked_records(self.socket, now))
    }

    /// One session at a time fetches missing records, into an empty buffer. No lock can be renewed during that Fetch. With slow
    /// jobs, the Fetch therefore waits until the application wants a record, because only then is it known whether a renewal is
    /// needed.
    fn should_refetch(&self, brokers: &Brokers<'_>) -> bool {
        let are_locks_checked = self.app.wants_records() || !self.app.job_time.are_jobs_slow();
        self.facts.has_records_to_refetch
            && !self.facts.has_buffered_records
            && are_locks_checked
            && !self.sessions.expects_response(brokers, ShareRequestKind::Refetch)
    }
}
