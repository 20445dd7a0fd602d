//! The state of a share consumer.

use super::config::ShareConfig;
use super::pace::Pace;
use crate::cluster::{Backoff, Coordinator, Ticket};
use crate::config::IS_HOST;
use crate::error::Error;
use crate::fetched::{Fetcher, TopicName};
use core::fmt;
use core::ops::Range;
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::share::{AcknowledgeType, Acknowledgements};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Uuid};
use zerocopy::native_endian::{I16, I64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The ranges of acknowledgements per partition and request. More of them take more requests.
pub(super) const ACK_RANGES: usize = if IS_HOST { 16 } else { 8 };

/// The result of an acknowledgement whose session has ended. The broker delivers the record again.
pub(super) const SESSION_LOST: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::SHARE_SESSION_NOT_FOUND);

/// What the broker says about a record whose lock has expired.
pub(super) const EXPIRED: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::INVALID_RECORD_STATE);

/// A sans-IO member of a share group. Drive it as a [`Machine`](crate::Machine).
///
/// After each advance, [`poll`](Self::poll) for records, [`acknowledge`](Self::acknowledge) them, and take all results
/// from [`acknowledged`](Self::acknowledged). It hands over a record only if this member has acquired it, and the checksum of
/// its batch has matched.
#[repr(C)] // Small offsets for the busiest fields make Thumb code shorter.
pub struct ShareConsumer<'m> {
    /// Whether the last poll found nothing. Only then are records acquired, because their locks start to run.
    pub(crate) wants_records: bool,
    /// Whether the next job waits for a renewal, or until the acknowledgements of earlier jobs have been written.
    pub(super) is_held_back: bool,
    pub(super) is_flushing: bool,
    pub(crate) is_closing: bool,
    pub(super) config: &'m ShareConfig<'m>,
    /// Indexed by slot, like the cluster's table.
    pub(super) partitions: &'m mut [SharePartition],
    /// Indexed by socket, because a session ends with its connection.
    pub(super) sessions: &'m mut [Session],
    /// Each socket has an equal part. Unread ranges stay there when their partition leaves the session.
    pub(super) ranges: &'m mut [AcquiredRange],
    pub(super) pace: Pace,
    pub(super) lock_ms: u32,
    pub(super) member: Member,
    pub(crate) fetcher: Fetcher<'m>,
    /// The receipts for the latest error that was returned, and for the one that the next poll returns.
    pub(super) unreadable: Option<Receipt>,
    pub(super) next_unreadable: Option<Receipt>,
    /// An acknowledgement that failed without being sent.
    pub(super) unsent: Option<(Receipt, AcknowledgeType, Error)>,
    pub(super) response: Response,
}

#[repr(C)]
pub(super) struct Member {
    pub epoch: i32,
    /// Whether the coordinator may know the member.
    pub has_joined: bool,
    /// Whether the latest heartbeat asked to leave.
    pub is_leaving: bool,
    pub request: Option<Ticket>,
    pub sent_at: u64,
    /// When the next heartbeat is due.
    pub backoff: Backoff,
    pub coordinator: Coordinator,
    /// A UUID in base64url.
    pub id: [u8; 22],
}

/// The ShareFetch response that is being read.
pub(super) struct Response {
    pub topic_id: Uuid,
    /// The free part of the session's ranges.
    pub free: Range<usize>,
    /// The last acquired offset of the current partition, or -1.
    pub last_offset: i64,
    /// When the locks of its records expire.
    pub locked_until: u64,
    pub has_acquired: bool,
    /// Whether it has an error for a partition that the session should not have.
    pub has_foreign_error: bool,
    /// The latest error of a partition, with that partition's earlier failures.
    pub refusal: Option<(ErrorCode, Backoff)>,
    pub events: Option<ChunkedEvents<ShareFetchResponseView<'static>>>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Session {
    /// The broker, and the generation of the connection to it.
    pub peer: Option<(i32, u32)>,
    /// The epoch of the next request.
    pub epoch: i32,
    pub can_renew: bool,
    pub request: Option<(Ticket, Purpose)>,
    /// Whether another broker was waiting for the socket when records were last acquired.
    pub must_yield: bool,
    /// When the latest ShareFetch or ShareAcknowledge was sent.
    pub sent_at: u64,
    /// When the last of the locks that the application holds expires.
    pub held_until: u64,
}

impl Session {
    /// Takes the epoch for a request. After the largest comes 1, because 0 opens a session.
    pub fn next_epoch(&mut self, now: u64) -> i32 {
        let next = self.epoch.checked_add(1).unwrap_or(1);
        self.sent_at = now;
        core::mem::replace(&mut self.epoch, next)
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Purpose {
    Acquire,
    Acknowledge,
    Close,
    /// A Fetch for acquired records that found no room.
    Reread,
}

#[repr(C)]
pub(super) struct SharePartition {
    pub is_assigned: bool,
    /// Whether the broker's session has the partition.
    pub is_in_session: bool,
    /// Whether the queue may renew a lock.
    pub renews: bool,
    pub locks: Locks,
    /// The session from which its records come, and to which they are acknowledged.
    pub socket: Option<usize>,
    /// Changes when it leaves that session, which voids its receipts.
    pub lease: u32,
    /// The number of receipts that the application has not acknowledged.
    pub held: u32,
    /// The acquired ranges that have not been handed over, as indices.
    pub unread: Range<usize>,
    /// When their locks expire.
    pub locked_until: u64,
    /// Where the next acquired records probably start, so that the start of a large batch need not be stored. It is 0 while
    /// all records fit, and after a wrong guess.
    pub guess: i64,
    /// The result for `sent`, and how many of its ranges the application has seen.
    pub result: Option<Result<(), Error>>,
    pub reported: usize,
    pub topic_id: Uuid,
    pub queued: Acknowledgements<ACK_RANGES>,
    pub sent: Acknowledgements<ACK_RANGES>,
}

impl SharePartition {
    pub const fn new() -> Self {
        SharePartition {
            is_assigned: false,
            is_in_session: false,
            renews: false,
            locks: Locks::Lost,
            socket: None,
            lease: 0,
            held: 0,
            unread: 0..0,
            locked_until: 0,
            guess: 0,
            result: None,
            reported: 0,
            topic_id: Uuid::ZERO,
            queued: Acknowledgements::new(),
            sent: Acknowledgements::new(),
        }
    }

    /// Whether all of its acknowledgements have been reported.
    pub fn is_flushed(&self) -> bool {
        self.queued.is_empty() && self.sent.is_empty()
    }

    #[inline(never)]
    pub fn send_queued(&mut self) {
        self.sent.clone_from(&self.queued);
        self.queued.clear();
        self.renews = false;
    }

    /// Takes the result of the acknowledgements in flight, if there are any.
    #[inline(never)]
    pub fn settle(&mut self, result: Result<(), Error>) {
        if self.locks == Locks::Renewing {
            self.locks = if result.is_ok() { Locks::Held } else { Locks::Ending };
            self.sent.clear(); // the application did not ask for this
        } else if !self.sent.is_empty() && self.result.is_none() {
            (self.result, self.reported) = (Some(result), 0);
        }
    }
}

/// The state of the locks on a partition's unread records.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Locks {
    /// They outlast the next job.
    Held,
    /// They are to be renewed before the next job.
    Short,
    /// The renewal is in flight. It shares no request with the partition's acknowledgements, which would fail with it.
    Renewing,
    /// They run out, or have expired.
    Ending,
    /// Their session has ended, so nothing can be acknowledged.
    Lost,
}

impl Locks {
    pub fn await_renewal(self) -> bool {
        matches!(self, Locks::Short | Locks::Renewing)
    }
}

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(super) struct AcquiredRange {
    pub first: I64,
    pub last: I64,
    pub delivery_count: I16,
}

impl AcquiredRange {
    /// Whether this may be the last delivery of its records.
    pub fn is_redelivered(&self) -> bool {
        self.delivery_count.get() > 1
    }
}

/// Identifies a delivery to the consumer that made it. Unlike the record, it borrows nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Receipt {
    pub(super) slot: usize,
    pub(super) lease: u32,
    pub(super) topic: usize,
    pub(super) partition: i32,
    pub(super) delivery_count: i16,
    pub(super) first_offset: i64,
    pub(super) last_offset: i64,
}

impl Receipt {
    /// The number of deliveries so far, including this one.
    #[must_use]
    pub const fn delivery_count(&self) -> i16 {
        self.delivery_count
    }
}

impl<'m> ShareConsumer<'m> {
    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.fetcher.field.codecs = Some(decompressor);
    }

    /// The latest error of any kind, such as an outage that the consumer is waiting out.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.fetcher.cluster.last_error()
    }

    /// How long a lock lasts from its acquisition or renewal, once a broker has said so.
    #[must_use]
    pub fn lock_timeout_ms(&self) -> Option<u32> {
        (self.lock_ms > 0).then_some(self.lock_ms)
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        self.fetcher.cluster.topics.name(name.slot)
    }

    pub(super) fn len(&self) -> usize {
        self.fetcher.cluster.topics.partitions().len()
    }

    /// The part of `ranges` that a response on the socket can fill.
    #[inline(never)]
    pub(super) fn free_ranges(&self, socket: usize) -> Range<usize> {
        let count = self.ranges.len().checked_div(self.sessions.len()).unwrap_or(0);
        let mut free = socket * count..(socket + 1) * count;
        for SharePartition { unread, .. } in self.used() {
            if !unread.is_empty() && free.contains(&unread.start) {
                free.start = unread.end;
            }
        }
        free
    }

    /// The partitions that have a slot.
    #[inline(never)]
    pub(super) fn used(&self) -> &[SharePartition] {
        self.partitions.get(..self.len()).unwrap_or_default()
    }
}

impl fmt::Debug for ShareConsumer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ShareConsumer(epoch {})", self.member.epoch)
    }
}
