//! The public API of the partition consumer. Its methods record what the application wants, and `step` does the work.

use super::assignment::AssignedTopics;
use super::config::{ConsumerConfig, Start};
use super::leaders::LeaderRequests;
use super::memory::{ConsumerParts, Memory};
use super::partition::PositionState;
use super::positions::{Fetched, Positions};
use super::status::PartitionStatus;
use crate::cluster::{Cluster, Context, PartitionScope, TopicCache};
use crate::connection::LoginFailure;
use crate::coordination::{GroupOffsetManager, TOPIC_RECREATED};
use crate::error::{Error, Invalid};
use crate::fetched::{ConsumeError, FetchPosition, PartitionEnd, TopicName};
use crate::slot::PartitionSlot;
use core::fmt;
use core::task::Poll;
use kafka_view::compression::Decompressor;

/// A sans-IO consumer of assigned partitions. Drive it as a [`Machine`](crate::machine::Machine), and [`poll`](Self::poll) it.
///
/// It hands over the records of each partition once and in order, after the checksum of their batch has matched,
/// unless you choose [`BatchMode::STREAMED`](super::BatchMode::STREAMED).
pub struct Consumer<'m> {
    /// Whether to fetch. Polling sets it, and starting a commit or a query of offsets clears it.
    pub(super) wants_records: bool,
    /// Whether the application has called `assign` or `assign_all` since it last polled.
    has_new_start: bool,
    pub(super) assignment: AssignedTopics<'m>,
    pub(super) offsets: GroupOffsetManager<'m>,
    pub(super) cluster: Cluster<'m>,
    pub(super) positions: Positions<'m>,
    pub(super) leaders: LeaderRequests<'m>,
}

impl<'m> Consumer<'m> {
    /// Creates a consumer without partitions. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m ConsumerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        if config.group.is_some_and(str::is_empty) {
            return Err(Invalid::Group.into());
        }
        let ConsumerParts { cluster, assignment, positions, leaders, offsets } =
            memory.divide_into_parts(config, entropy)?;
        Ok(Consumer { wants_records: false, has_new_start: false, assignment, offsets, cluster, positions, leaders })
    }

    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.positions.fetcher.set_decompressor(decompressor);
    }

    /// The latest error of any kind, such as an outage that the consumer is waiting out.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.last_error()
    }

    /// Details of a failed login: the broker's reason, the mechanisms that it supports, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.cluster.login_failure()
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        name.full_name(self.topics())
    }

    /// The error that the next poll returns, if one is waiting.
    #[cfg(feature = "std")]
    pub(crate) fn next_error(&self) -> Option<&ConsumeError> {
        self.positions.fetcher.next_error.peek()
    }

    pub(crate) fn context(&mut self) -> &mut Context<'m> {
        &mut self.cluster.brokers.context
    }

    pub(crate) fn request_metadata_refresh(&mut self) {
        self.cluster.refresh();
    }

    /// Whether the refresh has been answered. While a topic is missing, the next refresh follows at once.
    pub(crate) fn has_metadata(&self) -> bool {
        let brokers = &self.cluster.brokers;
        !brokers.is_refreshing_metadata() || brokers.topics.slots().any(|topic| brokers.topics.is_missing(topic))
    }

    pub(crate) fn topics(&self) -> &TopicCache<'m> {
        &self.cluster.brokers.topics
    }
}

/// Choosing partitions.
impl Consumer<'_> {
    /// Adds a partition, or seeks in one that is assigned.
    ///
    /// # Errors
    ///
    /// An argument is invalid, [`Start::Committed`] lacks a group, or a table of the memory is full.
    pub fn assign(&mut self, topic: &str, partition: i32, start: Start) -> Result<(), Error> {
        self.validate_start(start)?;
        let topics = &mut self.cluster.brokers.topics;
        let topic = topics.find_or_add_topic(topic, PartitionScope::Selected)?;
        let slot = topics.add_partition(topic, partition);
        // If there was no room for the partition, this retires a topic that was added only for it.
        self.assignment.update_scope_or_retire(topics, topic);
        let slot = slot?;
        self.positions.restart(slot, start);
        self.positions.partitions[slot].is_assigned_individually = true;
        self.positions.discard_position_error(topics, topic, Some(partition));
        self.offsets.set_awaiting_start_offset(slot, false);
        self.has_new_start = true;
        Ok(())
    }

    /// Assigns all partitions of a topic. Partitions that are added later start at their oldest record, unless `start` is
    /// [`Committed`](Start::Committed).
    ///
    /// # Errors
    ///
    /// Same as [`assign`](Self::assign). Polling reports a topic that has too many partitions for the memory.
    pub fn assign_all(&mut self, topic: &str, start: Start) -> Result<(), Error> {
        self.validate_start(start)?;
        let topics = &mut self.cluster.brokers.topics;
        let topic = topics.find_or_add_topic(topic, PartitionScope::All)?;
        self.positions.discard_position_error(topics, topic, None);
        for (slot, _) in topics.partitions().filter(|(_, metadata)| metadata.topic == topic) {
            self.positions.partitions[slot].is_assigned_individually = false;
        }
        self.assignment.assign_whole_topic(topic, start);
        self.assignment.update_scope_or_retire(topics, topic);
        self.has_new_start = true;
        self.assign_discovered_partitions();
        Ok(())
    }

    /// Removes a partition, and frees its place in the memory. Commit first: its position and an unsent commit are dropped.
    ///
    /// # Errors
    ///
    /// The partition is not among the [`partitions`](Self::partitions).
    pub fn unassign(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        let slot = self.find_partition(topic, partition)?;
        self.remove_partition(slot);
        Ok(())
    }

    /// Removes all partitions of a topic, and ends [`assign_all`](Self::assign_all). Another topic can take its place in the
    /// memory.
    pub fn unassign_all(&mut self, topic: &str) {
        let Some(topic) = self.topics().find_by_name(topic.as_bytes()) else { return };
        self.assignment.unassign_whole_topic(topic);
        for slot in self.topics().partition_slots() {
            if self.topics().partition(slot).is_some_and(|metadata| metadata.topic == topic) {
                self.remove_partition(slot);
            }
        }
        self.assignment.update_scope_or_retire(&mut self.cluster.brokers.topics, topic);
    }

    /// Stops reading a partition. It keeps its position.
    ///
    /// # Errors
    ///
    /// The partition is not assigned.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        let slot = self.find_partition(topic, partition)?;
        self.positions.pause(slot);
        Ok(())
    }

    /// Continues reading a paused partition.
    ///
    /// # Errors
    ///
    /// The partition is not assigned.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        let slot = self.find_partition(topic, partition)?;
        self.positions.resume(slot);
        Ok(())
    }

    pub(super) fn validate_start(&self, start: Start) -> Result<(), Invalid> {
        match start {
            Start::Committed if self.positions.config().group.is_none() => Err(Invalid::Group),
            Start::Offset(..0) | Start::Timestamp(..0) => Err(Invalid::Start),
            _ => Ok(()),
        }
    }

    /// The slot of an assigned partition.
    pub(crate) fn find_partition(&self, topic: &str, partition: i32) -> Result<PartitionSlot, Error> {
        let topic = self.topics().find_by_name(topic.as_bytes());
        topic.and_then(|topic| self.topics().find_partition(topic, partition)).ok_or(Invalid::Unassigned.into())
    }

    fn remove_partition(&mut self, slot: PartitionSlot) {
        let topics = &mut self.cluster.brokers.topics;
        let metadata = topics[slot];
        topics.remove_partition(slot);
        self.offsets.remove_partition(slot);
        self.positions.remove(slot);
        self.positions.discard_position_error(topics, metadata.topic, Some(metadata.index));
        self.assignment.update_scope_or_retire(topics, metadata.topic);
    }

    /// Assigns the partitions that have newly appeared in the metadata of the topics from `assign_all`.
    pub(super) fn assign_discovered_partitions(&mut self) {
        let brokers = &mut self.cluster.brokers;
        let result = self.assignment.discover_partitions(&mut brokers.topics, |partition| {
            if !self.positions.partitions[partition.slot].is_assigned_individually {
                self.offsets.set_awaiting_start_offset(partition.slot, partition.is_commit_waiting);
                self.positions.restart(partition.slot, partition.start);
                self.positions.add_to_offsets_query(partition.slot);
            }
        });
        if let Err(error) = result {
            brokers.context.report_error(error);
        }
    }
}

/// Receiving records.
impl Consumer<'_> {
    /// Returns the next record, and moves the position past it. After `None`, advance the consumer.
    ///
    /// # Errors
    ///
    /// A partition's error follows its earlier records, and the other partitions go on. Unless [`Reset`](super::Reset)
    /// applies, the position stays, and the consumer tries again after a backoff.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn poll(&mut self) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if self.poll_ready().is_ready() { self.deliver_next().map(Some) } else { Ok(None) }
    }

    /// Ready if [`poll`](Self::poll) returns a record or an error. Like polling, it makes the consumer fetch.
    #[inline]
    pub fn poll_ready(&mut self) -> Poll<()> {
        self.wants_records = true;
        self.has_new_start = false;
        if self.positions.next_record_slot().is_some() {
            Poll::Ready(())
        } else {
            self.positions.poll_error(&mut self.cluster.brokers)
        }
    }

    /// Returns the record or error that [`poll_ready`](Self::poll_ready) found.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub(crate) fn deliver_next(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        self.positions.deliver_next(&mut self.cluster.brokers)
    }

    /// Skips the records of a [`ConsumeError::Unreadable`], and continues after them. Other errors change nothing.
    ///
    /// If the cause [`is_configuration`](crate::consumer::Unreadable::is_configuration), the records are intact, so correct the
    /// configuration instead.
    pub fn skip(&mut self, error: &ConsumeError) {
        let ConsumeError::Unreadable { topic, partition, first_offset, last_offset, .. } = *error else { return };
        if let Some(slot) = topic.slot(self.topics()).and_then(|topic| self.topics().find_partition(topic, partition)) {
            self.positions.skip_unreadable(slot, first_offset, last_offset);
        }
    }
}

/// Committing and looking up offsets.
impl Consumer<'_> {
    /// Starts to commit the positions, which are past every record that was handed over. It replaces an unfinished commit.
    ///
    /// If you commit after assigning and before the next poll, it also looks up and commits each [`Start`] other than
    /// `Committed`. After a poll, it leaves out partitions that still have no position. It always leaves out paused partitions
    /// whose position is already committed.
    ///
    /// With [`BatchMode::STREAMED`](super::BatchMode::STREAMED), a position moves only past verified records, and a position that
    /// is already committed is left out.
    ///
    /// # Errors
    ///
    /// The configuration has no group.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.positions.config().group.ok_or(Invalid::Group)?;
        self.positions.catch_up_with_cursors();
        self.wants_records = false;
        self.offsets.start_commit();
        let should_commit_start = |start| self.has_new_start && start != Start::Committed;
        self.assignment.delay_commit_until_discovered(should_commit_start);
        for slot in self.cluster.brokers.topics.partition_slots() {
            let partition = &self.positions.partitions[slot];
            let waits_for_start = partition.pending_start().is_some_and(should_commit_start);
            self.offsets.set_awaiting_start_offset(slot, waits_for_start);
            let is_repeated = !partition.is_paused() && self.positions.should_commit_unchanged_offsets();
            match *partition.state() {
                PositionState::Valid(position) if is_repeated || !self.offsets.is_committed(slot, position) => {
                    self.offsets.set_pending_commit(slot, position);
                }
                PositionState::TopicRecreated(_) if !partition.is_paused() => self.offsets.fail_commit(TOPIC_RECREATED),
                _ => {}
            }
        }
        Ok(())
    }

    /// Starts to commit, for one assigned partition, the offset of the next record to process. The position stays.
    ///
    /// An offset other than the current position is stored without a leader epoch, so truncation goes unnoticed across a restart.
    /// While a [streamed](super::BatchMode::STREAMED) batch is unverified, the offset is lowered to the position.
    ///
    /// # Errors
    ///
    /// The configuration has no group, the offset is negative, the partition is not assigned, or its topic was recreated.
    pub fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        self.positions.config().group.ok_or(Invalid::Group)?;
        self.validate_start(Start::Offset(offset))?;
        let slot = self.find_partition(topic, partition)?;
        let offset = self.positions.committable_offset(slot, offset);
        let position = match *self.positions.partitions[slot].state() {
            PositionState::TopicRecreated(_) => return Err(TOPIC_RECREATED),
            PositionState::Valid(position) if position.offset == offset => position,
            _ => FetchPosition::at(offset),
        };
        self.wants_records = false;
        self.offsets.start_commit();
        self.offsets.set_awaiting_start_offset(slot, false);
        if self.positions.should_commit_unchanged_offsets() || !self.offsets.is_committed(slot, position) {
            self.offsets.set_pending_commit(slot, position);
        }
        Ok(())
    }

    /// Returns the result of a commit as soon as the commit has ended, and only once. Outages are retried without limit.
    pub fn commit_result(&mut self) -> Option<Result<(), Error>> {
        if self.assignment.is_commit_waiting() { None } else { self.offsets.take_commit_result() }
    }

    /// The assigned partitions. [`query_offsets`](Self::query_offsets) brings them up to date.
    pub fn partitions(&self) -> impl Iterator<Item = PartitionStatus<'_>> {
        self.topics().partitions().map(|(slot, metadata)| {
            let is_stale = self.positions.partitions[slot].is_end_offset_stale();
            let end = if is_stale { PartitionEnd::UNKNOWN } else { self.positions.fetcher.cursors[slot].end };
            PartitionStatus {
                topic: self.topics().name(metadata.topic),
                partition: metadata.index,
                position: self.positions.visible_position_offset(self.topics(), slot),
                committed: self.offsets.committed(slot),
                end: end.readable(),
                high_watermark: end.high_watermark(),
            }
        })
    }

    /// Starts to look up the committed offset and the end of each partition. It fetches no records.
    pub fn query_offsets(&mut self) {
        self.wants_records = false;
        self.positions.start_offsets_query();
        let topics = &mut self.cluster.brokers.topics;
        for topic in topics.slots() {
            topics.clear_error(topic); // a missing topic may have been created since
        }
    }

    /// Returns the result of [`query_offsets`](Self::query_offsets) as soon as the query has ended, and only once. Outages are
    /// retried without limit.
    pub fn query_result(&mut self) -> Option<Result<(), Error>> {
        let topics = &self.cluster.brokers.topics;
        let mut without_metadata = topics.slots().filter(|topic| topics.partition_count(*topic) == 0);
        if let Some(error) = without_metadata.find_map(|topic| topics.error(topic)) {
            self.positions.fail_offsets_query(error);
        }
        self.positions.take_query_result(self.assignment.is_awaiting_first_partitions())
    }
}

#[cfg(feature = "std")]
impl<'m> crate::cluster::ClusterClient<'m> for Consumer<'m> {
    fn as_brokers(&self) -> &crate::cluster::Brokers<'m> {
        &self.cluster.brokers
    }

    fn as_brokers_mut(&mut self) -> &mut crate::cluster::Brokers<'m> {
        &mut self.cluster.brokers
    }

    fn broker_message(&self) -> Option<kafka_view::Str<'_>> {
        None
    }
}

impl fmt::Debug for Consumer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Consumer({} partitions)", self.topics().partition_slot_count())
    }
}
