//! Keeps the application's position in each partition consistent with the partition's cursor in the fetcher.
//!
//! The position is after the last delivered record, and the cursor is after the last buffered record. This file moves both.
//! `lookups` finds the offsets at which partitions start and end, and `delivery` returns records and errors.

mod delivery;
mod lookups;

use super::config::{ConsumerConfig, Reset, Start};
use super::due::DuePartitions;
use super::partition::AssignedPartition;
use crate::cluster::{Brokers, SentRequest, TopicCache};
use crate::error::Error;
use crate::fetched::{AssignedBy, FetchPosition, Fetcher, PartitionError};
use crate::platform::StdOnly;
use crate::slot::{PartitionSlot, Table, TopicSlot};
use core::ops::Deref;
use kafka_view::records::Record;

/// A record with its origin. It dereferences to the [`Record`], and borrows from the consumer.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Fetched<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// The offset, timestamp, key, value and headers.
    pub record: Record<'a>,
}

impl<'a> Deref for Fetched<'a> {
    type Target = Record<'a>;

    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

/// The positions of the assigned partitions, and the fetcher that reads ahead of them.
pub(super) struct Positions<'m> {
    config: &'m ConsumerConfig<'m>,
    pub partitions: Table<'m, PartitionSlot, AssignedPartition>,
    /// The result so far of the application's query of offsets, if one is in progress.
    offsets_query: Option<Result<(), Error>>,
    /// The deadline for committing reset positions, after which the resets are reported anyway. It is 0 once the commits have
    /// ended.
    pub report_resets_at: u64,
    pub fetcher: Fetcher<'m>,
    pub due: DuePartitions<'m>,
    /// The revision of the `TopicCache` in the previous step. A different revision means that the metadata may have changed.
    topics_revision: Option<usize>,
    latest_start_id: StdOnly<u64>,
}

impl<'m> Positions<'m> {
    pub fn new(
        config: &'m ConsumerConfig<'m>,
        partitions: Table<'m, PartitionSlot, AssignedPartition>,
        mut fetcher: Fetcher<'m>,
        due: DuePartitions<'m>,
    ) -> Self {
        fetcher.batch_mode = config.batch_mode;
        Positions {
            config,
            partitions,
            offsets_query: None,
            report_resets_at: 0,
            fetcher,
            due,
            topics_revision: None,
            latest_start_id: StdOnly::new(|| 0),
        }
    }

    pub fn config(&self) -> &'m ConsumerConfig<'m> {
        self.config
    }

    // Steps

    /// Starts a step. Returns whether the topics may have changed since the previous step, which makes all partitions due.
    pub fn begin_step(&mut self, brokers: &mut Brokers<'_>, assigned_by: AssignedBy) -> bool {
        self.fetcher.next_error.report_missing_topics(brokers, assigned_by);
        let revision = Some(brokers.topics.revision());
        let has_changed = revision != self.topics_revision;
        if has_changed {
            self.topics_revision = revision;
            for slot in brokers.topics.partition_slots() {
                self.due.insert(slot);
            }
        }
        for slot in self.due.iter() {
            // Polling the timer schedules another step for the end of the backoff.
            let _ = brokers.context.poll_timer(self.fetcher.cursors[slot].backoff.ends_at());
        }
        has_changed
    }

    /// Handles the end of a request to a leader: blocked partitions become due, and those that got no answer back off.
    pub fn on_request_ended(&mut self, brokers: &mut Brokers<'_>, request: SentRequest) {
        self.due.make_blocked_partitions_due();
        self.fetcher.on_request_ended(brokers, request, self.due.iter());
    }

    /// Whether only a request to its leader can move a partition forward. Such a partition has no buffered records, no error and
    /// no backoff, and does not wait for the coordinator.
    pub fn waits_only_for_leader(&self, slot: PartitionSlot, now: u64) -> bool {
        let partition = &self.partitions[slot];
        let cursor = &self.fetcher.cursors[slot];
        let is_caught_up = partition.position().is_none_or(|position| position == cursor.position());
        let has_error = cursor.has_error() || partition.should_report_recreation();
        let needs_coordinator = partition.query_needs_committed_offset() || partition.is_awaiting_committed_start();
        is_caught_up && !has_error && !needs_coordinator && cursor.backoff.ends_at() <= now
    }

    // Moving positions

    /// Continues a partition at a known position, and discards its buffered records.
    pub fn seek(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.partitions[slot].set_position(position);
        self.fetcher.seek(slot, position);
        self.due.insert(slot);
    }

    /// Moves a partition to `start`, and discards its buffered records. The offset of `start` may have to be looked up first.
    pub fn restart(&mut self, slot: PartitionSlot, start: Start) {
        let partition = &mut self.partitions[slot];
        partition.restart(start);
        if let Some(id) = self.latest_start_id.get_mut() {
            *id += 1;
        }
        partition.start_id = self.latest_start_id;
        self.fetcher.seek(slot, partition.position().unwrap_or(FetchPosition::at(0)));
        self.due.insert(slot);
    }

    pub fn remove(&mut self, slot: PartitionSlot) {
        self.partitions[slot] = AssignedPartition::VACANT;
        self.fetcher.remove_partition(slot);
        self.due.insert(slot);
    }

    /// Stops fetching a partition, and discards its buffered records.
    pub fn pause(&mut self, slot: PartitionSlot) {
        self.partitions[slot].pause();
        if let Some(position) = self.partitions[slot].position() {
            self.fetcher.rewind(slot, position);
            self.due.insert(slot);
        }
    }

    pub fn resume(&mut self, slot: PartitionSlot) {
        self.partitions[slot].resume();
        self.due.insert(slot);
    }

    /// Seeks past a range of unreadable records, unless the position has moved since the range was reported.
    pub fn skip_unreadable(&mut self, slot: PartitionSlot, first_offset: i64, last_offset: i64) {
        if self.partitions[slot].position().is_some_and(|position| position.offset == first_offset) {
            self.fetcher.cursors[slot].backoff.pause_until(0);
            self.seek(slot, FetchPosition::at(last_offset.saturating_add(1)));
        }
    }

    /// If the buffer is empty, advances each position to its cursor. This skips the offsets that have no record to deliver:
    /// transaction markers, aborted records and gaps from compaction.
    pub fn catch_up_with_cursors(&mut self) {
        if self.next_record_slot().is_some() {
            return;
        }
        for slot in self.due.iter() {
            let partition = &mut self.partitions[slot];
            if partition.position().is_some() {
                partition.set_position(self.fetcher.cursors[slot].position());
            }
        }
    }

    /// Discards an unreported error about the position of partition `index`. With `None`, any partition of the topic matches.
    pub fn discard_position_error(&mut self, topics: &TopicCache<'_>, topic: TopicSlot, index: Option<i32>) {
        self.fetcher.next_error.discard_position_error(topics, topic, index);
    }

    // Recreated topics

    /// Invalidates the position of a partition whose topic has been recreated, and ignores the responses still to come for it.
    pub fn on_topic_recreated(&mut self, slot: PartitionSlot) {
        self.partitions[slot].on_topic_recreated();
        self.fetcher.cursors[slot].on_topic_recreated();
        self.due.insert(slot);
    }

    /// Treats each position in a recreated topic as out of range, so that the reset policy applies.
    pub fn fail_recreated_partitions(&mut self, now: u64) {
        for slot in self.due.iter() {
            let cursor = &mut self.fetcher.cursors[slot];
            if self.partitions[slot].should_report_recreation() && cursor.can_fetch(now) {
                cursor.set_error(PartitionError::OutOfRange);
            }
        }
    }

    // Offsets for the application

    /// The offset to show to the application as the partition's position.
    ///
    /// With streamed batches, it is `None` after a reset until the application has received the reset's error. Otherwise the
    /// application could see a position beyond a streamed batch, and wrongly conclude that the batch's checksum has matched.
    pub fn visible_position_offset(&self, topics: &TopicCache<'_>, slot: PartitionSlot) -> Option<i64> {
        let has_unreported_reset = self.fetcher.cursors[slot].unreported_reset().is_some()
            || (self.config.reset != Reset::Fail && self.fetcher.next_error.is_out_of_range(topics, slot));
        if has_unreported_reset && self.config.batch_mode.is_streamed() {
            return None;
        }
        self.partitions[slot].position().map(|position| position.offset)
    }

    /// Limits an offset that the application wants to commit to the verified position, if the application has received
    /// provisional records of the partition. Those records have not passed their checksum yet.
    pub fn committable_offset(&self, slot: PartitionSlot, offset: i64) -> i64 {
        match self.partitions[slot].position() {
            Some(verified) if self.fetcher.cursors[slot].has_provisional_after(verified.offset) => {
                offset.min(verified.offset)
            }
            _ => offset,
        }
    }

    /// Whether to commit an offset again that the group already has, which keeps the offset from expiring.
    ///
    /// With streamed batches, unchanged offsets are left out, because their commit would interrupt the transfer of a batch.
    pub fn should_commit_unchanged_offsets(&self) -> bool {
        !self.config.batch_mode.is_streamed()
    }
}

#[cfg(test)]
mod tests {
    use super::super::memory::{ConsumerParts, Memory};
    use super::*;
    use crate::cluster::PartitionScope;
    use crate::consumer::partition::PositionState;
    use crate::coordination::CommittedOffsetLookup;

    /// Runs a test with one partition at offset 10.
    fn with_positions(reset: Reset, test: impl FnOnce(&mut Positions<'_>, &mut Brokers<'_>, PartitionSlot)) {
        let config = ConsumerConfig { reset, ..ConsumerConfig::new("bootstrap") };
        let mut memory = Memory::<_>::new(std::vec![0; config.memory_len(1, 1000)]);
        let ConsumerParts { mut cluster, mut positions, .. } = memory.divide_into_parts(&config, [0; 32]).unwrap();
        let topic = cluster.brokers.topics.find_or_add_topic("t", PartitionScope::Selected).unwrap();
        let slot = cluster.brokers.topics.add_partition(topic, 0).unwrap();
        positions.restart(slot, Start::Offset(10));
        test(&mut positions, &mut cluster.brokers, slot);
    }

    #[test]
    fn an_error_moves_the_position_as_the_reset_policy_says() {
        let truncated = |end_offset| PartitionError::Truncated { end_offset, leader_epoch: 2 };
        let at = |offset, leader_epoch| PositionState::Valid(FetchPosition { offset, leader_epoch });
        for (reset, error, state, is_reported) in [
            (Reset::Latest, truncated(7), at(7, 2), true),
            (Reset::Latest, truncated(10), at(10, 2), false),
            (Reset::Latest, PartitionError::OutOfRange, PositionState::AwaitingLookup(Start::Latest), true),
            (Reset::Fail, truncated(7), at(10, -1), true),
            (Reset::Fail, PartitionError::OutOfRange, at(10, -1), true),
        ] {
            with_positions(reset, |positions, brokers, slot| {
                positions.fetcher.cursors[slot].set_error(error);
                assert_eq!(
                    (positions.poll_error(brokers).is_ready(), *positions.partitions[slot].state()),
                    (is_reported, state)
                );
            });
        }
    }

    #[test]
    fn only_a_current_committed_offset_becomes_the_position() {
        for (offset, is_stale, state) in [
            (4, false, PositionState::Valid(FetchPosition::at(4))),
            (4, true, PositionState::AwaitingLookup(Start::Committed)),
            (-1, false, PositionState::AwaitingLookup(Start::Earliest)),
        ] {
            with_positions(Reset::Earliest, |positions, brokers, slot| {
                positions.restart(slot, Start::Committed);
                positions.on_committed_offset(
                    &mut brokers.context,
                    slot,
                    Ok(CommittedOffsetLookup { position: FetchPosition::at(offset), has_pending_commit: is_stale }),
                );
                assert_eq!(*positions.partitions[slot].state(), state);
            });
        }
    }
}
