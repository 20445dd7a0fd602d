//! What a client knows about its cluster, with its clock and its errors.

use super::backoff::Backoff;
use super::nodes::{Candidate, Node, Peer};
use super::topics::Topics;
use crate::config::Config;
use crate::connection::Connection;
use crate::error::Error;
use crate::time::{NEVER, Time};
use core::fmt;
use heapless::VecView;
use kafka_view::ChunkedEvents;
use kafka_view::messages::metadata::MetadataResponseView;
use oorandom::Rand32;

/// Sans-IO connections to the brokers of a cluster. Drive it as a [`Machine`](crate::Machine), and get a connection
/// with a [`Route`](super::Route).
//
// A client works in rounds: `begin`, its own responses and requests, `end`. It asks in every round for the sockets and
// wake-ups that it needs, so there is nothing to cancel.
#[repr(C)] // Small offsets for the busiest fields make Thumb code shorter.
pub struct Cluster<'m> {
    pub(super) now: u64,
    pub(super) wake_at: u64,
    pub(crate) config: &'m Config<'m>,
    pub(super) slots: &'m mut [Slot<'m>],
    pub(super) nodes: &'m mut VecView<Node>,
    pub(crate) topics: Topics<'m>,
    /// A probe is a connection to any broker that answers.
    pub(super) probe: Candidate,
    /// Counts probes from a random start, to rotate through the addresses.
    pub(super) probes: usize,
    /// When the latest probe has been silent for so long that others are tried.
    pub(super) probe_late_at: u64,
    /// The peer that got the latest request for any broker.
    pub(super) asked: Peer,
    /// Whether only a new probe may answer for any broker, because `asked` does not help.
    pub(super) is_changing_broker: bool,
    /// Whether the brokers are known to be those of `cluster_id`. Until then, only the bootstrap list is used.
    pub(super) is_bound: bool,
    /// Whether another cluster has replaced the previous one in this round.
    pub(super) is_replaced: bool,
    /// A hash of the cluster ID.
    pub(super) cluster_id: Option<u32>,
    /// The broker that got the application's latest own request.
    pub(super) routed: Option<i32>,
    pub(super) bootstrap_len: usize,
    /// The number of connection attempts.
    pub(super) turns: u32,
    /// The latest coordinator or explicit target. Like a leader, it keeps its entry in `nodes`.
    pub(super) kept_node: i32,
    pub(super) last_error: Option<Error>,
    pub(super) unreported_error: Option<Error>,
    /// For jitter and IDs, not for secrets.
    pub(super) random: Rand32,
    pub(super) refresh: Refresh,
}

/// A socket.
#[repr(C)]
pub(super) struct Slot<'m> {
    pub usage: Usage,
    pub connection: Connection<'m>,
    /// The Metadata response that is arriving.
    pub events: Option<ChunkedEvents<MetadataResponseView<'static>>>,
}

/// What a socket is used for, since it was last opened.
#[derive(Clone, Copy)]
pub(super) struct Usage {
    pub peer: Peer,
    pub is_probe: bool,
    /// Whether it was asked for in this round.
    pub is_wanted: bool,
    pub is_pinned: bool,
    /// Whether it takes no more requests, because another broker is waiting for it.
    pub is_draining: bool,
    /// Whether the Metadata response that is arriving has named a broker.
    pub has_brokers: bool,
    /// When another broker may have it. It is 0 until the login is complete and the cluster ID is checked.
    pub turn_ends_at: u64,
}

impl Usage {
    pub const fn new(peer: Peer, is_probe: bool) -> Self {
        Usage {
            peer,
            is_probe,
            is_wanted: false,
            is_pinned: false,
            is_draining: false,
            has_brokers: false,
            turn_ends_at: 0,
        }
    }

    pub fn retire(&mut self) {
        (self.peer, self.is_probe) = (Peer::Retired, false);
    }
}

/// A request in flight.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Ticket {
    pub socket: usize,
    pub id: i32,
}

/// The progress of a metadata refresh, which takes several requests if there are many topics.
#[repr(C)]
pub(super) struct Refresh {
    /// Whether a request is due even without topics.
    pub is_wanted: bool,
    /// The topics before this slot are up to date.
    pub next_topic: usize,
    /// The request in flight, and the slot after its last topic.
    pub request: Option<(Ticket, usize)>,
    /// The topic whose partitions are arriving.
    pub topic: Option<usize>,
    pub backoff: Backoff,
    pub cause: Cause,
    /// The numbers of refreshes by cause. They wrap.
    pub for_missing_topics: u8,
    pub for_other_causes: u8,
    /// Whether a leader was ignored for its epoch, and in how many refreshes in a row before.
    pub has_earlier_epoch: bool,
    pub earlier_epochs: u8,
    /// When a client in use starts the next refresh.
    pub due_at: u64,
    /// When the partition counts reach their maximum age.
    pub expires_at: u64,
}

/// The strongest reason for a refresh.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Cause {
    Age,
    /// The metadata lacks something, or the application has asked.
    Doubt,
    /// A connection or a request has failed.
    Failure,
}

impl Cluster<'_> {
    /// Takes an error that retrying is unlikely to fix, such as a wrong password. The client retries all the same.
    pub fn take_error(&mut self) -> Option<Error> {
        self.unreported_error.take()
    }

    pub(crate) fn has_error(&self) -> bool {
        self.unreported_error.is_some()
    }

    /// The latest error of any kind. It is cleared when a broker answers again after a failed connection.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.last_error
    }

    /// The best explanation for a lost request or a missed deadline.
    pub(crate) fn cause(&self) -> Error {
        self.last_error.unwrap_or(Error::TimedOut)
    }

    #[inline(never)]
    pub(crate) fn report(&mut self, error: Error) {
        self.last_error = Some(error);
        if !error.is_retriable() {
            self.unreported_error = Some(error);
        }
    }

    /// Remembers an error that the caller retries, or reports in another way.
    pub(crate) fn note(&mut self, error: Error) {
        self.last_error = Some(error);
    }

    /// Asks for new metadata, for example after `NOT_LEADER_OR_FOLLOWER`. Repeated refreshes back off, and after
    /// a few they go to another broker and replace the connection of the latest [`Route`](super::Route).
    #[inline(never)]
    pub fn refresh(&mut self) {
        if self.refresh.cause == Cause::Age && !self.is_refreshing() {
            self.refresh.cause = Cause::Doubt;
        }
        self.start_refresh();
    }

    #[inline(never)]
    pub(super) fn start_refresh(&mut self) {
        if !self.is_refreshing() {
            (self.refresh.is_wanted, self.refresh.next_topic) = (true, 0);
            self.wake_at = self.now;
        }
    }

    pub(crate) fn is_refreshing(&self) -> bool {
        self.refresh.is_wanted || self.refresh.next_topic < self.topics.len()
    }

    /// Whether another cluster has replaced the previous one in this round. No request to the previous one is in flight.
    pub(crate) fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Forgets the partition counts once they are past their maximum age, so that records wait for new ones.
    #[inline]
    pub(crate) fn expire_partition_counts(&mut self, now: Time) {
        if now.uptime() > self.refresh.expires_at {
            self.refresh.expires_at = NEVER;
            self.topics.forget_partition_counts();
        }
    }

    pub(crate) fn now(&self) -> u64 {
        self.now
    }

    #[inline(never)]
    pub(crate) fn wake_at(&mut self, time: u64) {
        self.wake_at = self.wake_at.min(time);
    }

    /// Whether `time` has come. If not, the client wakes then.
    #[inline(never)]
    pub(crate) fn is_due(&mut self, time: u64) -> bool {
        if time > self.now {
            self.wake_at(time);
        }
        time <= self.now
    }

    /// Counts a failure, and wakes the client after the pause.
    #[inline(never)]
    pub(crate) fn backoff(&mut self, backoff: &mut Backoff) {
        backoff.extend(self.now, self.config, &mut self.random);
        self.wake_at(backoff.until);
    }

    pub(crate) fn random(&mut self) -> u32 {
        self.random.rand_u32()
    }
}

impl fmt::Debug for Cluster<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cluster({} brokers, {} topics)", self.nodes.len(), self.topics.len())
    }
}
