//! Applies the offsets that the consumer looks up: committed offsets from the coordinator, and offsets from ListOffsets.
//!
//! A lookup either finds the start of a partition, or serves the application's *query* of committed and end offsets.

use super::Positions;
use crate::cluster::{BrokerError, Brokers, Context};
use crate::consumer::config::Start;
use crate::consumer::partition::{AssignedPartition, LookupTarget, PositionState};
use crate::coordination::CommittedOffsetLookup;
use crate::error::Error;
use crate::fetched::{FetchPosition, PartitionError};
use crate::slot::PartitionSlot;
use kafka_view::{ApiKey, ErrorCode};

/// After this many refreshes, which include the bootstrap list, a committed leader epoch is reported as unknown.
const REFRESHES_PER_REPORT: u32 = 32;

impl Positions<'_> {
    // The application's query

    /// Starts to look up the end offset of each partition, and its committed offset if there is a group.
    pub fn start_query(&mut self) {
        self.query = Some(Ok(()));
        for slot in self.partitions.slots() {
            self.add_to_query(slot);
        }
    }

    /// Adds a partition to the query, if there is one.
    pub fn add_to_query(&mut self, slot: PartitionSlot) {
        if self.has_query() {
            let has_group = self.config.group.is_some();
            self.partitions[slot].start_query(has_group);
            self.due.insert(slot);
        }
    }

    pub fn has_query(&self) -> bool {
        self.query.is_some()
    }

    pub fn fail_query(&mut self, error: Error) {
        if let Some(result) = &mut self.query {
            *result = Err(error);
        }
    }

    /// Ends the query and returns its result, if it has failed or is complete. It is not complete while the assignment
    /// `expects_partitions`.
    pub fn take_query_result(&mut self, expects_partitions: bool) -> Option<Result<(), Error>> {
        let is_pending = expects_partitions || self.partitions.iter().any(AssignedPartition::is_query_pending);
        self.query.take_if(|result| !is_pending || result.is_err())
    }

    // Committed offsets

    /// Whether any partition is ready to have its committed offset looked up.
    pub fn needs_any_committed_offset(&self, now: u64) -> bool {
        self.due.iter().any(|slot| self.needs_committed_offset(slot, now))
    }

    pub fn needs_committed_offset(&self, slot: PartitionSlot, now: u64) -> bool {
        let partition = &self.partitions[slot];
        partition.is_committed_queried()
            || (partition.is_awaiting_committed_start() && self.fetcher.cursors[slot].can_fetch(now))
    }

    /// Handles the coordinator's answer about the committed offset of a partition.
    pub fn on_committed_offset(
        &mut self,
        context: &mut Context<'_>,
        slot: PartitionSlot,
        result: Result<CommittedOffsetLookup, Error>,
    ) {
        self.due.insert(slot);
        let partition = &mut self.partitions[slot];
        let was_queried = partition.finish_committed_query();
        match result {
            Ok(committed) => {
                if !committed.is_stale && partition.is_awaiting_committed_start() {
                    self.start_at_committed(slot, committed.position);
                }
            }
            Err(error) if was_queried => self.fail_query(error),
            Err(error) => context.report_error(error),
        }
    }

    /// Starts a partition at the committed offset. If the group has none, the reset policy applies.
    fn start_at_committed(&mut self, slot: PartitionSlot, committed: FetchPosition) {
        self.partitions[slot].require_leader_epoch(committed.leader_epoch);
        if committed.offset >= 0 {
            self.seek(slot, committed);
        } else if let Some(start) = self.config.reset.start() {
            self.restart(slot, start);
        } else {
            self.fetcher.cursors[slot].set_error(PartitionError::NoOffset);
        }
    }

    /// Backs off while the metadata is older than the committed offset, which a former leader would find out of range.
    pub fn check_leader_epoch(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot) {
        const CODE: ErrorCode = ErrorCode::UNKNOWN_LEADER_EPOCH;
        let is_stale = self.partitions[slot].check_metadata_is_stale(brokers.topics[slot].leader_epoch);
        if !is_stale {
            return;
        }
        let broker_error = BrokerError::new(ApiKey::FETCH, CODE);
        let topic = brokers.topics[slot].topic;
        warn_if!(
            brokers.admit_topic_warning(topic, broker_error.error()),
            "{}: the metadata is older than the committed offset",
            brokers.topics.partition_name(slot)
        );
        let cursor = &mut self.fetcher.cursors[slot];
        cursor.on_error_code(brokers, broker_error);
        // The offset may come from another topic or cluster, so that no leader will ever reach its epoch.
        if cursor.backoff.failures() % REFRESHES_PER_REPORT == 0 {
            cursor.set_error(PartitionError::Broker(CODE));
        }
    }

    // ListOffsets

    /// Handles the offset that ListOffsets has found. It is negative if no record is as recent as the requested timestamp.
    pub fn on_offset_listed(&mut self, slot: PartitionSlot, offset: i64) {
        let partition = &mut self.partitions[slot];
        if offset < 0 {
            if let PositionState::AwaitingLookup(Start::Timestamp(_)) = partition.state() {
                self.restart(slot, Start::Latest);
            }
            return;
        }
        let cursor = &mut self.fetcher.cursors[slot];
        match partition.requested_offset() {
            LookupTarget::Start => {
                // If a reset has caused the lookup, its report has to survive the seek.
                let reset = cursor.unreported_reset();
                self.seek(slot, FetchPosition::at(offset));
                if let Some(reset) = reset {
                    self.fetcher.cursors[slot].set_error(reset);
                }
            }
            LookupTarget::End => {
                partition.on_end_listed();
                cursor.ignore_response();
                cursor.set_end_offset(offset);
            }
        }
    }

    /// Handles an error of ListOffsets that is not transient.
    pub fn on_list_offsets_failed(&mut self, slot: PartitionSlot, error: Error) {
        let was_queried = self.partitions[slot].finish_end_query();
        if was_queried {
            self.fail_query(error);
        }
    }
}
