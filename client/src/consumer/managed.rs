//! The methods with which a group consumer controls its inner partition consumer: it chooses the partitions, and runs the steps.
//!
//! The topics are a subscription, so they stay in use even while none of their partitions is assigned.

use super::config::Start;
#[cfg(feature = "tokio")]
use super::leaders::FetchCaps;
use super::state::Consumer;
use crate::cluster::{Brokers, CoordinatorFinder};
use crate::coordination::GroupOffsetManager;
use crate::error::Error;
#[cfg(feature = "tokio")]
use crate::fetched::ConsumeError;
use crate::fetched::FetchPosition;
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::Poll;

/// Which positions a commit includes.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum CommitScope {
    /// Only the positions that differ from the group's committed offsets.
    Changed,
    /// All positions, which keeps the broker from expiring the offsets of quiet partitions.
    All,
}

impl<'m> Consumer<'m> {
    pub(crate) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    pub(crate) fn brokers_and_coordinator(&mut self) -> (&mut Brokers<'m>, &mut CoordinatorFinder) {
        (&mut self.cluster.brokers, &mut self.offsets.coordinator)
    }

    pub(crate) fn offsets(&mut self) -> &mut GroupOffsetManager<'m> {
        &mut self.offsets
    }

    // Partitions

    /// Reads a partition from `start` on, and drops what has been fetched for it.
    pub(crate) fn start_partition_at(&mut self, slot: PartitionSlot, start: Start) -> Result<(), Error> {
        self.validate_start(start)?;
        self.positions.restart(slot, start);
        self.discard_position_error(slot);
        Ok(())
    }

    /// Stops delivering a partition, but keeps its position for a commit. If it has no position yet, the lookup is abandoned.
    pub(crate) fn stop_partition(&mut self, slot: PartitionSlot) {
        match self.positions.partitions[slot].position() {
            Some(_) => self.positions.pause(slot),
            None => self.positions.remove(slot),
        }
        self.discard_position_error(slot);
    }

    /// Drops the position and the unsent commit of a partition. The partition keeps its slot.
    pub(crate) fn clear_partition(&mut self, slot: PartitionSlot) {
        self.offsets.remove_partition(slot);
        self.positions.remove(slot);
        self.discard_position_error(slot);
    }

    fn discard_position_error(&mut self, slot: PartitionSlot) {
        let topics = &self.cluster.brokers.topics;
        self.positions.discard_position_error(topics, topics[slot].topic, Some(topics[slot].index));
    }

    // Records

    pub(crate) fn has_buffered_record(&mut self) -> bool {
        self.positions.next_record_slot().is_some()
    }

    /// The partition of the next record, and the position that may be committed until the application has finished that record.
    #[inline]
    pub(crate) fn position_before_next_record(&mut self) -> Option<(PartitionSlot, FetchPosition)> {
        let slot = self.positions.next_record_slot()?;
        Some((slot, self.positions.partitions[slot].position()?))
    }

    pub(crate) fn position(&self, slot: PartitionSlot) -> Option<i64> {
        self.positions.partitions[slot].position().map(|position| position.offset)
    }

    /// A number that changes when the partition is sought, given up or assigned anew, or its position was out of range.
    #[cfg(feature = "std")]
    pub(crate) fn start_id(&self, slot: PartitionSlot) -> u64 {
        self.positions.partitions[slot].start_id.get().copied().unwrap_or(0)
    }

    /// The end in the latest response, even if the partition has been paused since.
    #[cfg(feature = "std")]
    pub(crate) fn last_known_end(&self, slot: PartitionSlot) -> crate::fetched::PartitionEnd {
        self.positions.fetcher.cursors[slot].end
    }

    /// Ready if there is an error to report, whether or not records are buffered.
    pub(crate) fn poll_error(&mut self) -> Poll<()> {
        if self.has_buffered_record() {
            self.positions.fetcher.next_error.poll(&mut self.cluster.brokers.context)
        } else {
            self.positions.poll_error(&mut self.cluster.brokers)
        }
    }

    /// Adds the positions to the commit.
    ///
    /// `unfinished` replaces the position of the partition whose record the application is still processing.
    pub(crate) fn commit_positions(&mut self, unfinished: Option<(PartitionSlot, FetchPosition)>, scope: CommitScope) {
        self.positions.catch_up_with_cursors();
        for slot in self.cluster.brokers.topics.partition_slots() {
            let position = match unfinished {
                Some((unfinished_slot, position)) if unfinished_slot == slot => Some(position),
                _ => self.positions.partitions[slot].position(),
            };
            let Some(position) = position else { continue };
            if scope == CommitScope::All || !self.offsets.is_committed(slot, position) {
                self.offsets.set_pending_commit(slot, position);
            }
        }
    }

    // Steps

    /// Whether a Fetch or ListOffsets request in flight would delay another request on `socket`.
    ///
    /// With `None`, the other request has no socket yet, and counts as blocked if all sockets are in use.
    pub(crate) fn is_blocked_by_leader_request(&self, socket: Option<SocketSlot>) -> bool {
        let sockets = &self.cluster.brokers.sockets;
        match socket {
            Some(socket) => self.leaders.has_request_in_flight(socket),
            None => {
                sockets.len() == sockets.max_sockets() && !sockets.iter().any(|pooled| pooled.connection.is_closed())
            }
        }
    }

    pub(crate) fn set_wants_records(&mut self, wants_records: bool) {
        self.wants_records = wants_records;
    }

    /// Ends a step, and returns when the next step is due.
    pub(crate) fn end_step(&mut self) -> u64 {
        self.positions.fetcher.next_error.fail_if_corrupt(&self.cluster.brokers.context);
        self.cluster.end_step()
    }
}

/// For a group consumer that queues records ahead of their jobs.
#[cfg(feature = "tokio")]
impl Consumer<'_> {
    /// Stops fetching a partition, and discards its buffered records.
    pub(crate) fn pause_and_discard(&mut self, slot: PartitionSlot) {
        self.positions.pause(slot);
    }

    /// Stops fetching a partition, but still delivers the records that are buffered or on their way.
    pub(crate) fn pause_fetching(&mut self, slot: PartitionSlot) {
        self.positions.partitions[slot].pause();
    }

    pub(crate) fn resume_partition(&mut self, slot: PartitionSlot) {
        self.positions.resume(slot);
    }

    /// Moves back to an earlier position, so that the records after it are delivered again. A paused partition stays paused.
    pub(crate) fn rewind_partition(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.positions.seek(slot, position);
        self.discard_position_error(slot);
    }

    pub(crate) fn set_fetch_caps(&mut self, caps: Option<FetchCaps>) {
        self.leaders.set_fetch_caps(caps);
    }

    /// Whether the broker may have records of the partition that have not been fetched.
    pub(crate) fn may_have_backlog(&self, slot: PartitionSlot) -> bool {
        let cursor = &self.positions.fetcher.cursors[slot];
        cursor.end.readable().is_none() || !cursor.is_at_end()
    }

    /// Keeps an error for the next poll, unless another error is already waiting.
    pub(crate) fn restore_error(&mut self, error: ConsumeError) {
        if self.positions.fetcher.next_error.is_empty() {
            self.positions.fetcher.next_error.set(error);
        }
    }

    /// The assigned partition that an error is about, if there is one.
    pub(crate) fn partition_of_error(&self, error: &ConsumeError) -> Option<PartitionSlot> {
        use ConsumeError::{BadResponse, Client, NoOffset, OutOfRange, Partition, Truncated, Unreadable};
        match *error {
            Partition { topic, partition: Some(partition), .. }
            | Unreadable { topic, partition, .. }
            | BadResponse { topic, partition, .. }
            | OutOfRange { topic, partition, .. }
            | Truncated { topic, partition, .. }
            | NoOffset { topic, partition } => self.topics().find_partition(topic.slot(self.topics())?, partition),
            Partition { partition: None, .. } | Client(_) => None,
        }
    }
}
