//! The application's position in one partition, and the offsets that the consumer has yet to look up for the partition.

use super::config::Start;
use crate::fetched::FetchPosition;
use crate::platform::StdOnly;
use kafka_view::messages::list_offsets::{EARLIEST, LATEST};

/// The state of one partition as the application sees it. Its fetch state is in its cursor.
#[derive(Clone, Copy)]
pub(super) struct AssignedPartition {
    state: PositionState,
    /// The leader epoch that the metadata has to reach before the partition is fetched, or -1. It comes from the committed offset
    /// at which the partition started.
    min_leader_epoch: i32,
    /// The value of the `fetch_turn` counter when the partition last used its turn to come first in a Fetch.
    pub last_fetch_turn: u32,
    /// Changes with each new start, and is missing while the partition is unassigned.
    pub start_id: StdOnly<u64>,
    is_paused: bool,
    /// Whether the partition is paused, and its end offset has not been looked up since.
    is_end_offset_stale: bool,
    /// Whether the partition was assigned individually, which overrides the start of its whole topic.
    pub is_assigned_individually: bool,
    query: PendingOffsetsQuery,
    /// What the latest ListOffsets request asked for.
    requested_lookup_target: ListOffsetsTarget,
}

/// Whether a partition has a position, and which.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum PositionState {
    Unassigned,
    /// The start has to be looked up. It is never [`Start::Offset`].
    AwaitingLookup(Start),
    /// The second stage of [`Start::Timestamp`]. If no record is that recent, reading starts at `high_watermark`. That offset is
    /// looked up first, so that a record that arrives between the two lookups is not skipped.
    AwaitingTimestamp {
        timestamp: i64,
        high_watermark: i64,
    },
    /// The position after the last verified record that was delivered. This is what a commit stores.
    Valid(FetchPosition),
    /// The position belongs to an earlier topic of the same name.
    TopicRecreated(FetchPosition),
}

/// What the application's query of offsets still lacks for a partition.
#[derive(Clone, Copy)]
struct PendingOffsetsQuery {
    needs_committed: bool,
    /// The end is looked up after the committed offset, so that the lag is never too small.
    end: EndQueryStage,
}

/// Which offset at the end of a partition the query looks up next.
#[derive(Clone, Copy, PartialEq)]
enum EndQueryStage {
    HighWatermark,
    /// It follows the high watermark, so that records that arrive between the two lookups do not count as held back.
    LastStableOffset,
    Finished,
}

/// Which offset of a partition ListOffsets looks up.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ListOffsetsTarget {
    /// The offset at which reading starts.
    Start,
    /// The high watermark at which reading starts if no record is as recent as a timestamp.
    TimestampFallback,
    /// The first record that is as recent as a timestamp.
    Timestamp,
    /// For the application's query.
    HighWatermark,
    /// For the application's query, with `read_committed`.
    LastStableOffset,
}

/// A lookup with ListOffsets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct ListOffsetsLookup {
    target: ListOffsetsTarget,
    /// The timestamp in the request, which may be `EARLIEST` or `LATEST`.
    timestamp: i64,
}

impl ListOffsetsLookup {
    const HIGH_WATERMARK: Self = ListOffsetsLookup { target: ListOffsetsTarget::HighWatermark, timestamp: LATEST };
    const LAST_STABLE_OFFSET: Self =
        ListOffsetsLookup { target: ListOffsetsTarget::LastStableOffset, timestamp: LATEST };
    const TIMESTAMP_FALLBACK: Self =
        ListOffsetsLookup { target: ListOffsetsTarget::TimestampFallback, timestamp: LATEST };

    /// Whether the request has to see past open transactions, whatever the consumer's isolation level.
    pub fn ignores_isolation(&self) -> bool {
        match self.target {
            ListOffsetsTarget::TimestampFallback | ListOffsetsTarget::Timestamp | ListOffsetsTarget::HighWatermark => {
                true
            }
            ListOffsetsTarget::Start | ListOffsetsTarget::LastStableOffset => false,
        }
    }

    const fn start_at(timestamp: i64) -> Self {
        ListOffsetsLookup { target: ListOffsetsTarget::Start, timestamp }
    }
}

impl AssignedPartition {
    pub const VACANT: Self = AssignedPartition {
        state: PositionState::Unassigned,
        min_leader_epoch: -1,
        last_fetch_turn: 0,
        start_id: StdOnly::NONE,
        is_paused: false,
        is_end_offset_stale: false,
        is_assigned_individually: false,
        query: PendingOffsetsQuery { needs_committed: false, end: EndQueryStage::Finished },
        requested_lookup_target: ListOffsetsTarget::HighWatermark,
    };

    // The position

    pub fn state(&self) -> &PositionState {
        &self.state
    }

    pub fn position(&self) -> Option<FetchPosition> {
        match self.state {
            PositionState::Valid(position) | PositionState::TopicRecreated(position) => Some(position),
            PositionState::Unassigned | PositionState::AwaitingLookup(_) | PositionState::AwaitingTimestamp { .. } => {
                None
            }
        }
    }

    /// The start whose offset is being looked up, if any.
    pub fn pending_start(&self) -> Option<Start> {
        match self.state {
            PositionState::AwaitingLookup(start) => Some(start),
            PositionState::AwaitingTimestamp { timestamp, .. } => Some(Start::Timestamp(timestamp)),
            PositionState::Unassigned | PositionState::Valid(_) | PositionState::TopicRecreated(_) => None,
        }
    }

    /// Sets the position. If the topic has been recreated, the new position still belongs to the earlier topic.
    pub fn set_position(&mut self, position: FetchPosition) {
        match &mut self.state {
            PositionState::Valid(old) | PositionState::TopicRecreated(old) => *old = position,
            state => *state = PositionState::Valid(position),
        }
    }

    /// Replaces the position with a new start.
    pub fn restart(&mut self, start: Start) {
        self.min_leader_epoch = -1;
        self.state = match start {
            Start::Offset(offset) => PositionState::Valid(FetchPosition::at(offset)),
            _ => PositionState::AwaitingLookup(start),
        };
    }

    pub fn on_topic_recreated(&mut self) {
        if let PositionState::Valid(position) = self.state {
            self.state = PositionState::TopicRecreated(position);
        } else if let Some(start) = self.pending_start() {
            self.state = PositionState::AwaitingLookup(start);
        }
    }

    /// Whether the application has to be told that its position belongs to an earlier topic.
    pub fn should_report_recreation(&self) -> bool {
        matches!(self.state, PositionState::TopicRecreated(_)) && !self.is_paused
    }

    /// Whether the partition is to start at the group's committed offset, which has not arrived yet.
    pub fn is_awaiting_committed_start(&self) -> bool {
        matches!(self.state, PositionState::AwaitingLookup(Start::Committed))
    }

    /// Whether the partition has a valid position, and is not paused.
    pub fn is_fetchable(&self) -> bool {
        matches!(self.state, PositionState::Valid(_)) && !self.is_paused
    }

    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    pub fn pause(&mut self) {
        self.is_paused = true;
        self.is_end_offset_stale = true;
    }

    pub fn resume(&mut self) {
        self.is_paused = false;
        self.is_end_offset_stale = false;
    }

    pub fn is_end_offset_stale(&self) -> bool {
        self.is_end_offset_stale
    }

    // The leader epoch of a committed offset

    pub fn require_leader_epoch(&mut self, leader_epoch: i32) {
        self.min_leader_epoch = leader_epoch;
    }

    /// Returns whether the metadata's leader epoch is known, and lower than the required epoch. Once the metadata has reached the
    /// required epoch, the requirement is dropped.
    pub fn check_metadata_is_stale(&mut self, metadata_epoch: i32) -> bool {
        if metadata_epoch >= self.min_leader_epoch {
            self.min_leader_epoch = -1;
        }
        (0..self.min_leader_epoch).contains(&metadata_epoch)
    }

    // The application's query

    /// Adds the partition to the query. A consumer without a group has no committed offset to look up.
    pub fn join_offsets_query(&mut self, has_group: bool) {
        self.query = PendingOffsetsQuery { needs_committed: has_group, end: EndQueryStage::HighWatermark };
    }

    /// Whether the query still lacks an offset of the partition.
    pub fn is_query_pending(&self) -> bool {
        (self.query.needs_committed || self.query.end != EndQueryStage::Finished) && self.is_assigned()
    }

    /// Whether the query still lacks the partition's committed offset.
    pub fn query_needs_committed_offset(&self) -> bool {
        self.query.needs_committed && self.is_assigned()
    }

    fn is_assigned(&self) -> bool {
        !matches!(self.state, PositionState::Unassigned)
    }

    /// Ends the query's wait for the committed offset. Returns whether the query was waiting for it.
    pub fn finish_committed_offset_query(&mut self) -> bool {
        core::mem::take(&mut self.query.needs_committed)
    }

    /// Ends the query's wait for the end offset. Returns whether the query was waiting for it.
    pub fn finish_end_offset_query(&mut self) -> bool {
        core::mem::replace(&mut self.query.end, EndQueryStage::Finished) != EndQueryStage::Finished
    }

    /// Continues the query after the high watermark.
    pub fn query_last_stable_offset(&mut self) {
        self.query.end = EndQueryStage::LastStableOffset;
    }

    /// Records that ListOffsets has returned the offset at which reading ends.
    pub fn on_end_offset_listed(&mut self) {
        self.query.end = EndQueryStage::Finished;
        self.is_end_offset_stale = false;
    }

    // ListOffsets

    /// The lookup that the partition needs next, if any.
    pub fn next_offset_lookup(&self) -> Option<ListOffsetsLookup> {
        match self.state {
            PositionState::AwaitingLookup(Start::Earliest) => Some(ListOffsetsLookup::start_at(EARLIEST)),
            PositionState::AwaitingLookup(Start::Latest) => Some(ListOffsetsLookup::start_at(LATEST)),
            PositionState::AwaitingLookup(Start::Timestamp(_)) => Some(ListOffsetsLookup::TIMESTAMP_FALLBACK),
            PositionState::AwaitingTimestamp { timestamp, .. } => {
                Some(ListOffsetsLookup { target: ListOffsetsTarget::Timestamp, timestamp })
            }
            PositionState::Unassigned => None,
            _ if self.query.needs_committed => None,
            _ => match self.query.end {
                EndQueryStage::HighWatermark => Some(ListOffsetsLookup::HIGH_WATERMARK),
                EndQueryStage::LastStableOffset => Some(ListOffsetsLookup::LAST_STABLE_OFFSET),
                EndQueryStage::Finished => None,
            },
        }
    }

    /// Remembers what the next lookup asks for, and returns the timestamp for the request.
    pub fn start_offset_lookup(&mut self) -> i64 {
        debug_assert!(self.next_offset_lookup().is_some(), "only partitions that need ListOffsets should be selected");
        let lookup = self.next_offset_lookup().unwrap_or(ListOffsetsLookup::HIGH_WATERMARK);
        self.requested_lookup_target = lookup.target;
        lookup.timestamp
    }

    /// Continues the lookup of a [`Start::Timestamp`] after the high watermark.
    pub fn on_timestamp_fallback_listed(&mut self, high_watermark: i64) {
        if let PositionState::AwaitingLookup(Start::Timestamp(timestamp)) = self.state {
            self.state = PositionState::AwaitingTimestamp { timestamp, high_watermark };
        }
    }

    pub fn requested_lookup_target(&self) -> ListOffsetsTarget {
        self.requested_lookup_target
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn starting_at(start: Start) -> AssignedPartition {
        let mut partition = AssignedPartition::VACANT;
        partition.restart(start);
        partition
    }

    #[test]
    fn only_a_new_start_replaces_the_position_in_a_recreated_topic() {
        let mut partition = starting_at(Start::Offset(3));
        partition.on_topic_recreated();
        partition.set_position(FetchPosition::at(4));
        assert_eq!(*partition.state(), PositionState::TopicRecreated(FetchPosition::at(4)));
        assert!(!partition.is_fetchable());
        partition.restart(Start::Offset(0));
        assert!(partition.is_fetchable());
    }

    #[test]
    fn a_start_is_listed_first_and_the_end_after_the_committed_offset() {
        let mut partition = starting_at(Start::Earliest);
        partition.join_offsets_query(true);
        assert_eq!(partition.next_offset_lookup(), Some(ListOffsetsLookup::start_at(EARLIEST)));
        partition.set_position(FetchPosition::at(1));
        assert_eq!(partition.next_offset_lookup(), None);
        assert!(partition.finish_committed_offset_query());
        assert!(!partition.finish_committed_offset_query());
        assert_eq!(partition.next_offset_lookup(), Some(ListOffsetsLookup::HIGH_WATERMARK));
        assert!(partition.finish_end_offset_query());
        assert!(!partition.is_query_pending());
    }

    #[test]
    fn a_query_waits_in_a_vacant_slot() {
        let mut partition = AssignedPartition::VACANT;
        partition.join_offsets_query(true);
        assert!(!partition.is_query_pending());
        partition.restart(Start::Committed);
        assert!(partition.query_needs_committed_offset());
    }

    #[test]
    fn metadata_has_to_reach_the_committed_epoch_once() {
        let mut partition = starting_at(Start::Offset(3));
        partition.require_leader_epoch(5);
        assert_eq!([-1, 4, 5, 4].map(|epoch| partition.check_metadata_is_stale(epoch)), [false, true, false, false]);
    }
}
