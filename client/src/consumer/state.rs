//! The state of a partition consumer.

use super::config::{ConsumerConfig, Start};
use crate::cluster::{Backoff, Coordinator, Ticket};
use crate::error::Error;
use crate::fetched::{Aborted, Fetcher, TopicName};
use core::fmt;
use kafka_view::compression::Decompressor;
use kafka_view::{ApiKey, Uuid};

/// A sans-IO consumer of assigned partitions. Drive it as a [`Machine`](crate::Machine), and [`poll`](Self::poll) it.
///
/// It hands over the records of each partition once and in order, after the checksum of their batch has matched.
#[repr(C)] // Small offsets for the busiest fields make Thumb code shorter.
pub struct Consumer<'m> {
    pub(super) config: &'m ConsumerConfig<'m>,
    /// Indexed by slot, like the cluster's tables.
    pub(super) partitions: &'m mut [Assigned],
    pub(super) topics: &'m mut [WholeTopic],
    /// The request to a leader on each socket.
    pub(super) requests: &'m mut [Option<(Ticket, ApiKey)>],
    /// Whether the application has polled since it last started to wait for something else.
    pub(super) wants_records: bool,
    /// Whether the application has assigned a start since it last polled.
    pub(super) has_new_start: bool,
    /// Counts Fetch requests.
    pub(super) turn: u32,
    pub(super) group_request: Option<(Ticket, ApiKey)>,
    pub(super) group_backoff: Backoff,
    /// The results so far of the commit and the query that the application has started.
    pub(super) commit: Option<Result<(), Error>>,
    pub(super) query: Option<Result<(), Error>>,
    pub(super) coordinator: Coordinator,
    pub(crate) fetcher: Fetcher<'m>,
    pub(super) aborted: Aborted,
}

/// An offset, with the leader epoch of the record before it, or -1.
pub(super) type Position = (i64, i32);

#[derive(Clone, Copy)]
pub(super) struct Assigned {
    /// Where to start, until the position is known.
    pub start: Option<Start>,
    /// The offset after the last record that was handed over.
    pub position: Position,
    /// What the application wants committed, and what the latest OffsetCommit carried.
    pub to_commit: Option<Position>,
    pub committing: Position,
    /// Whether the commit waits for `start` to be looked up.
    pub commits_start: bool,
    /// The group's offset, or -1.
    pub committed: i64,
    /// The leader epoch of a committed start, until the metadata has reached it, or -1.
    pub min_leader_epoch: i32,
    /// When the partition last came first in a Fetch.
    pub turn: u32,
    pub is_paused: bool,
    /// Whether the position belongs to an earlier topic of the same name.
    pub is_orphaned: bool,
    /// Whether it was assigned on its own, which overrides the start of its topic.
    pub is_explicit: bool,
    /// What a query still lacks.
    pub needs_committed: bool,
    pub needs_end: bool,
    /// Whether the latest ListOffsets asked for the start, as opposed to the end.
    pub is_listing_start: bool,
    /// Whether the coordinator owes an answer for it. Without this, an answer is ignored.
    pub awaits_group: bool,
}

impl Assigned {
    /// The start in an unused slot. No request looks it up.
    pub const NO_START: Start = Start::Offset(-1);

    pub const NEW: Self = Assigned {
        start: Some(Self::NO_START),
        position: (0, -1),
        to_commit: None,
        committing: (0, 0),
        commits_start: false,
        committed: -1,
        min_leader_epoch: -1,
        turn: 0,
        is_paused: false,
        is_orphaned: false,
        is_explicit: false,
        needs_committed: false,
        needs_end: false,
        is_listing_start: false,
        awaits_group: false,
    };

    pub fn is_used(&self) -> bool {
        // A real offset becomes the position at once.
        !matches!(self.start, Some(Start::Offset(_)))
    }
}

#[derive(Clone, Copy)]
pub(super) struct WholeTopic {
    /// Where new partitions start, if all are to be read.
    pub start: Option<Start>,
    /// The partitions below this index have been assigned.
    pub count: usize,
    /// Whether the commit waits for the first partitions.
    pub commits_start: bool,
    /// The latest ID in the metadata, or zero.
    pub id: Uuid,
}

impl<'m> Consumer<'m> {
    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.fetcher.field.codecs = Some(decompressor);
    }

    /// The latest error of any kind, such as an outage that the consumer is waiting out.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.fetcher.cluster.last_error()
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        self.fetcher.cluster.topics.name(name.slot)
    }

    pub(super) fn len(&self) -> usize {
        self.fetcher.cluster.topics.partitions().len()
    }

    /// Continues a partition at a known offset.
    #[inline(never)]
    pub(super) fn move_to(&mut self, slot: usize, offset: i64, leader_epoch: i32) {
        if let (Some(partition), Some(cursor)) = (self.partitions.get_mut(slot), self.fetcher.cursors.get_mut(slot)) {
            (partition.start, partition.position) = (None, (offset, leader_epoch));
            cursor.restart(offset, leader_epoch);
            self.fetcher.field.buffer.discard(slot);
        }
    }

    #[inline(never)]
    pub(super) fn restart(&mut self, slot: usize, start: Start) {
        let (offset, start) = if let Start::Offset(offset) = start { (offset, None) } else { (0, Some(start)) };
        self.move_to(slot, offset, -1);
        if let Some(partition) = self.partitions.get_mut(slot) {
            (partition.start, partition.is_orphaned, partition.min_leader_epoch) = (start, false, -1);
        }
    }

    /// Moves the positions past markers, aborted records and compacted offsets, unless records are waiting.
    pub(super) fn settle_positions(&mut self) {
        if self.fetcher.field.buffer.front().is_none() {
            let len = self.len();
            for (partition, cursor) in self.partitions.iter_mut().zip(self.fetcher.cursors.iter()).take(len) {
                partition.position = (cursor.progress.offset, cursor.progress.leader_epoch);
            }
        }
    }
}

impl fmt::Debug for Consumer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Consumer({} partitions)", self.len())
    }
}
