//! Applies the offsets that the consumer looks up: committed offsets from the coordinator, and offsets from ListOffsets.
//!
//! A lookup either finds the offset at which a partition starts, or serves a *query*. A query is the application's call of
//! `query_offsets`, which asks for the committed offset and the end offset of every assigned partition.

use super::Positions;
use crate::cluster::{BrokerError, Brokers, Context};
use crate::consumer::partition::{AssignedPartition, ListOffsetsTarget, PositionState};
use crate::coordination::CommittedOffsetLookup;
use crate::error::Error;
use crate::fetched::{FetchPosition, PartitionEnd, PartitionError};
use crate::slot::PartitionSlot;
use kafka_view::{ApiKey, ErrorCode};

/// While the metadata lags behind the leader epoch of a committed offset, the application gets an error once per this many failed
/// checks. Each check refreshes the metadata, and this many refreshes include asking the bootstrap servers.
const STALE_EPOCH_CHECKS_PER_ERROR: u32 = 32;

impl Positions<'_> {
    // The application's query

    /// Starts to look up the end offset of each partition, and its committed offset if there is a group.
    pub fn start_offsets_query(&mut self) {
        self.offsets_query = Some(Ok(()));
        for slot in self.partitions.slots() {
            self.add_to_offsets_query(slot);
        }
    }

    /// Adds a partition to the application's query, if one is in progress.
    pub fn add_to_offsets_query(&mut self, slot: PartitionSlot) {
        if self.has_offsets_query() {
            let has_group = self.config.group.is_some();
            self.partitions[slot].join_offsets_query(has_group);
            self.due.insert(slot);
        }
    }

    pub fn has_offsets_query(&self) -> bool {
        self.offsets_query.is_some()
    }

    /// Makes the query end with `error`, if one is in progress.
    pub fn fail_offsets_query(&mut self, error: Error) {
        if let Some(result) = &mut self.offsets_query {
            *result = Err(error);
        }
    }

    /// Ends the query and returns its result, if the query has failed or has all its offsets.
    ///
    /// `is_awaiting_partitions` says that a topic from `assign_all` has no partitions yet, in which case offsets are still
    /// missing.
    pub fn take_query_result(&mut self, is_awaiting_partitions: bool) -> Option<Result<(), Error>> {
        let is_pending = is_awaiting_partitions || self.partitions.iter().any(AssignedPartition::is_query_pending);
        self.offsets_query.take_if(|result| !is_pending || result.is_err())
    }

    // Committed offsets

    /// Whether any partition is ready to have its committed offset looked up.
    pub fn needs_any_committed_offset(&self, now: u64) -> bool {
        self.due.iter().any(|slot| self.needs_committed_offset(slot, now))
    }

    /// Whether to look up the partition's committed offset now, either for the query or to start reading there.
    pub fn needs_committed_offset(&self, slot: PartitionSlot, now: u64) -> bool {
        let partition = &self.partitions[slot];
        partition.query_needs_committed_offset()
            || (partition.is_awaiting_committed_start() && self.fetcher.cursors[slot].can_fetch(now))
    }

    /// Passes the committed offset from the coordinator to the query, and starts the partition there if it waits to do so.
    ///
    /// An error fails the query if the query asked for this offset. Otherwise the application's next poll returns the error.
    pub fn on_committed_offset(
        &mut self,
        context: &mut Context<'_>,
        slot: PartitionSlot,
        result: Result<CommittedOffsetLookup, Error>,
    ) {
        self.due.insert(slot);
        let partition = &mut self.partitions[slot];
        let query_was_waiting = partition.finish_committed_offset_query();
        match result {
            Ok(committed) => {
                if !committed.has_pending_commit && partition.is_awaiting_committed_start() {
                    self.start_at_committed(slot, committed.position);
                }
            }
            Err(error) if query_was_waiting => self.fail_offsets_query(error),
            Err(error) => context.report_error(error),
        }
    }

    /// Starts a partition at the committed offset. If the group has none, the reset policy applies.
    fn start_at_committed(&mut self, slot: PartitionSlot, committed: FetchPosition) {
        self.partitions[slot].require_leader_epoch(committed.leader_epoch);
        if committed.offset >= 0 {
            self.seek(slot, committed);
        } else if let Some(start) = self.config.reset.start_after_reset() {
            self.restart(slot, start);
        } else {
            self.fetcher.cursors[slot].set_error(PartitionError::NoOffset);
        }
    }

    /// Delays a partition's Fetch and refreshes the metadata, if the leader epoch in the metadata is lower than the leader epoch
    /// that was committed with the partition's start offset.
    ///
    /// Such metadata may name a former leader. That broker may lack the offset and answer `OFFSET_OUT_OF_RANGE`, which would
    /// reset a valid position.
    pub fn back_off_if_metadata_is_stale(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot) {
        const CODE: ErrorCode = ErrorCode::UNKNOWN_LEADER_EPOCH;
        let is_metadata_behind = self.partitions[slot].check_metadata_is_stale(brokers.topics[slot].leader_epoch);
        if !is_metadata_behind {
            return;
        }
        // No broker has sent this error. The consumer makes it up to get the usual backoff and metadata refresh.
        let broker_error = BrokerError::new(ApiKey::FETCH, CODE);
        let topic = brokers.topics[slot].topic;
        warn_if!(
            brokers.admit_topic_warning(topic, broker_error.error()),
            "{}: the metadata is older than the committed offset",
            brokers.topics.partition_name(slot)
        );
        let cursor = &mut self.fetcher.cursors[slot];
        cursor.on_error_code(brokers, broker_error, slot, None);
        // The offset may have been committed for another topic or cluster. No leader would then ever reach its epoch, so the
        // application has to learn why the partition makes no progress.
        if cursor.backoff.failures().is_multiple_of(STALE_EPOCH_CHECKS_PER_ERROR) {
            cursor.set_error(PartitionError::Broker(CODE));
        }
    }

    // ListOffsets

    /// Stores an offset from ListOffsets as the partition's position or as its end offset, whichever was requested.
    ///
    /// The offset is negative if no record is as recent as the requested timestamp.
    pub fn on_offset_listed(&mut self, slot: PartitionSlot, offset: i64) {
        let partition = &mut self.partitions[slot];
        let offset = match *partition.state() {
            _ if offset >= 0 => offset,
            PositionState::AwaitingTimestamp { high_watermark, .. } => high_watermark,
            _ => return,
        };
        let cursor = &mut self.fetcher.cursors[slot];
        match partition.requested_lookup_target() {
            ListOffsetsTarget::TimestampFallback => {
                partition.on_timestamp_fallback_listed(offset);
                cursor.stop_awaiting_response();
            }
            ListOffsetsTarget::Start | ListOffsetsTarget::Timestamp => {
                // If a reset has caused this lookup, the cursor may still hold the error that will tell the application about the
                // reset. A seek clears the cursor's error, so the error is put back afterwards.
                let reset = cursor.unreported_reset();
                self.seek(slot, FetchPosition::at(offset));
                if let Some(reset) = reset {
                    self.fetcher.cursors[slot].set_error(reset);
                }
            }
            ListOffsetsTarget::HighWatermark if self.config.read_committed => {
                partition.query_last_stable_offset();
                cursor.stop_awaiting_response();
                cursor.end.set_high_watermark(offset);
            }
            ListOffsetsTarget::HighWatermark => {
                partition.on_end_offset_listed();
                cursor.stop_awaiting_response();
                cursor.end = PartitionEnd::at(offset);
            }
            ListOffsetsTarget::LastStableOffset => {
                partition.on_end_offset_listed();
                cursor.stop_awaiting_response();
                cursor.end.set_last_stable_offset(offset);
            }
        }
    }

    /// Fails the query after a ListOffsets error that is not transient, if the query waits for the partition's end offset.
    ///
    /// The caller has already stored the error in the partition's cursor, from where a poll reports it.
    pub fn fail_query_for_end_offset(&mut self, slot: PartitionSlot, error: Error) {
        let query_was_waiting = self.partitions[slot].finish_end_offset_query();
        if query_was_waiting {
            self.fail_offsets_query(error);
        }
    }
}
