//! Which partitions are read, and where they stand.

use super::config::Start;
use super::group::TOPIC_RECREATED;
use super::state::{Assigned, Consumer};
use crate::error::{Error, Invalid};
use crate::fetched::{ConsumeError, Cursor, Problem, signed};
use kafka_view::Uuid;

/// The offsets of an assigned partition, as far as the consumer knows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct PartitionStatus<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// Where reading continues.
    pub position: Option<i64>,
    /// The group's offset.
    pub committed: Option<i64>,
    /// The high watermark, or with `read_committed` the last stable offset.
    pub end: Option<i64>,
}

impl PartitionStatus<'_> {
    /// How many offsets the group is behind the end.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        Some(self.end?.saturating_sub(self.committed?).max(0))
    }
}

impl Consumer<'_> {
    /// Adds a partition, or seeks in one that is assigned.
    ///
    /// # Errors
    ///
    /// An argument is invalid, [`Start::Committed`] lacks a group, or a table of the memory is full.
    pub fn assign(&mut self, topic: &str, partition: i32, start: Start) -> Result<(), Error> {
        self.check(start)?;
        let topic = self.fetcher.cluster.topics.add(topic, false)?;
        let slot = self.fetcher.cluster.topics.add_partition(topic, partition);
        self.update_topic(topic);
        let slot = slot?;
        self.restart(slot, start);
        self.forget_position_error(topic, Some(partition));
        if let Some(partition) = self.partitions.get_mut(slot) {
            (partition.is_explicit, partition.commits_start) = (true, false);
        }
        self.has_new_start = true;
        Ok(())
    }

    /// Assigns all partitions of a topic. Those that it gains later start at their oldest record, unless `start` is
    /// [`Committed`](Start::Committed).
    ///
    /// # Errors
    ///
    /// Same as [`assign`](Self::assign). Polling reports a topic that has too many partitions for the memory.
    pub fn assign_all(&mut self, topic: &str, start: Start) -> Result<(), Error> {
        self.check(start)?;
        let topic = self.fetcher.cluster.topics.add(topic, true)?;
        self.forget_position_error(topic, None);
        for (partition, found) in self.partitions.iter_mut().zip(self.fetcher.cluster.topics.partitions()) {
            partition.is_explicit &= found.topic != topic;
        }
        if let Some(whole) = self.topics.get_mut(topic) {
            (whole.start, whole.count, whole.commits_start) = (Some(start), 0, false);
        }
        self.has_new_start = true;
        self.update_topic(topic);
        self.assign_new_partitions();
        Ok(())
    }

    /// Drops an unreported error about a position that a seek replaces. Acting on it would undo the seek.
    fn forget_position_error(&mut self, topic_slot: usize, index: Option<i32>) {
        use ConsumeError::{NoOffset, OutOfRange, Truncated, Unreadable};
        if let Some(
            OutOfRange { topic, partition, .. }
            | Truncated { topic, partition, .. }
            | Unreadable { topic, partition, .. }
            | NoOffset { topic, partition },
        ) = &self.fetcher.error
        {
            if topic.slot == topic_slot && index.is_none_or(|index| index == *partition) {
                self.fetcher.error = None;
            }
        }
    }

    /// Removes a partition, and frees its place in the memory. Commit first: its position and an unsent commit are dropped.
    ///
    /// # Errors
    ///
    /// The partition is not among the [`partitions`](Self::partitions).
    pub fn unassign(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        let (slot, _) = self.find(topic, partition)?;
        self.remove(slot);
        Ok(())
    }

    /// Removes all partitions of a topic, and ends [`assign_all`](Self::assign_all). Another topic can take its place in the memory.
    pub fn unassign_all(&mut self, topic: &str) {
        let Some(topic) = self.fetcher.cluster.topics.find(topic.as_bytes()) else { return };
        if let Some(whole) = self.topics.get_mut(topic) {
            (whole.start, whole.commits_start) = (None, false);
        }
        for slot in 0..self.len() {
            if self.fetcher.cluster.topics.partitions().get(slot).is_some_and(|found| found.topic == topic) {
                self.remove(slot);
            }
        }
        self.update_topic(topic);
    }

    fn remove(&mut self, slot: usize) -> Option<()> {
        let found = *self.fetcher.cluster.topics.partitions().get(slot)?;
        (*self.partitions.get_mut(slot)?, *self.fetcher.cursors.get_mut(slot)?) = (Assigned::NEW, Cursor::NEW);
        self.fetcher.field.buffer.discard(slot);
        self.fetcher.cluster.topics.remove_partition(slot);
        self.forget_position_error(found.topic, Some(found.index));
        self.update_topic(found.topic)
    }

    /// Retires a topic of which nothing is assigned, or takes it back into use.
    fn update_topic(&mut self, slot: usize) -> Option<()> {
        let (topics, is_whole) = (&mut self.fetcher.cluster.topics, self.topics.get(slot)?.start.is_some());
        let is_used = is_whole || topics.partitions().iter().any(|found| found.topic == slot);
        let topic = topics.get_mut(slot)?;
        topic.is_retired = !is_used;
        topic.has_all_partitions &= is_whole;
        if topic.is_retired {
            (topic.id, topic.partition_count) = (Uuid::ZERO, 0);
            self.topics.get_mut(slot)?.id = Uuid::ZERO;
        }
        Some(())
    }

    /// Stops reading a partition. It keeps its position.
    ///
    /// # Errors
    ///
    /// The partition is not assigned.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        let (slot, partition) = self.find(topic, partition)?;
        partition.is_paused = true;
        if let Assigned { start: None, position: (offset, leader_epoch), .. } = *partition {
            self.move_to(slot, offset, leader_epoch);
        }
        Ok(())
    }

    /// Continues reading a paused partition.
    ///
    /// # Errors
    ///
    /// The partition is not assigned.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.find(topic, partition).map(|(_, partition)| partition.is_paused = false)
    }

    /// The slot and the state of an assigned partition.
    pub(super) fn find(&mut self, topic: &str, partition: i32) -> Result<(usize, &mut Assigned), Error> {
        let topics = &self.fetcher.cluster.topics;
        let slot = topics.find(topic.as_bytes()).and_then(|topic| topics.find_partition(topic, partition));
        slot.and_then(|slot| Some((slot, self.partitions.get_mut(slot)?))).ok_or(Invalid::Unassigned.into())
    }

    /// The assigned partitions. [`query_offsets`](Self::query_offsets) brings them up to date.
    pub fn partitions(&self) -> impl Iterator<Item = PartitionStatus<'_>> {
        let (topics, known) = (&self.fetcher.cluster.topics, |offset| (offset >= 0).then_some(offset));
        let rows = topics.partitions().iter().zip(self.partitions.iter().zip(self.fetcher.cursors.iter()));
        rows.filter(|(found, _)| !found.is_vacant()).map(move |(found, (partition, cursor))| PartitionStatus {
            topic: topics.name(found.topic),
            partition: found.index,
            position: partition.start.is_none().then_some(partition.position.0),
            committed: known(partition.committed),
            end: known(cursor.end),
        })
    }

    /// Starts to look up the committed offset and the end of each partition. It fetches no records.
    pub fn query_offsets(&mut self) {
        (self.query, self.wants_records) = (Some(Ok(())), false);
        for slot in 0..self.topics.len() {
            if let Some(topic) = self.fetcher.cluster.topics.get_mut(slot) {
                topic.error = None; // it may have been created since
            }
        }
        for partition in self.partitions.iter_mut() {
            (partition.needs_committed, partition.needs_end) = (self.config.group.is_some(), true);
        }
    }

    /// Takes the result of [`query_offsets`](Self::query_offsets), once it has one. Outages are retried without limit.
    pub fn query_result(&mut self) -> Option<Result<(), Error>> {
        let topics = &self.fetcher.cluster.topics;
        let missing =
            (0..topics.len()).find_map(|slot| topics.get(slot).filter(|topic| topic.partition_count == 0)?.error);
        self.query = self.query.map(|result| missing.map_or(result, Err));
        let is_pending = self.topics.iter().any(|whole| whole.start.is_some() && whole.count == 0)
            || self
                .partitions
                .iter()
                .take(self.len())
                .any(|partition| partition.is_used() && (partition.needs_committed || partition.needs_end));
        self.query.take_if(|result| !is_pending || result.is_err())
    }

    #[inline(never)]
    pub(super) fn assign_new_partitions(&mut self) -> Option<()> {
        for topic in 0..self.fetcher.cluster.topics.len() {
            let count = self.fetcher.cluster.topics.get(topic)?.partition_count;
            let whole = self.topics.get_mut(topic)?;
            let Some(start) = whole.start.filter(|_| whole.count < count) else { continue };
            let later = if start == Start::Committed { start } else { Start::Earliest };
            whole.start = Some(later);
            let commits_start = core::mem::take(&mut whole.commits_start);
            for index in core::mem::replace(&mut whole.count, count)..count {
                let cluster = &mut self.fetcher.cluster;
                let slot =
                    cluster.topics.add_partition(topic, signed(index)).map_err(|error| cluster.report(error)).ok()?;
                if let Some(partition) = self.partitions.get_mut(slot).filter(|partition| !partition.is_explicit) {
                    partition.commits_start = commits_start;
                    self.restart(slot, start);
                }
            }
        }
        Some(())
    }

    /// Treats the positions in a recreated topic or another cluster as out of range, and drops the requests for them.
    pub(super) fn check_topic_ids(&mut self) -> Option<()> {
        let (topics, now) = (&self.fetcher.cluster.topics, self.fetcher.cluster.now());
        let is_replaced = self.fetcher.cluster.is_replaced();
        for (slot, found) in topics.partitions().iter().enumerate().filter(|(_, found)| !found.is_vacant()) {
            let (old, new) = (self.topics.get(found.topic)?.id, topics.get(found.topic)?.id);
            let (partition, cursor) = (self.partitions.get_mut(slot)?, self.fetcher.cursors.get_mut(slot)?);
            if is_replaced || old != new && old != Uuid::ZERO && new != Uuid::ZERO {
                (partition.is_orphaned, partition.committed) = (partition.start.is_none(), -1);
                (partition.awaits_group, cursor.socket) = (false, None);
                if partition.to_commit.take().is_some() {
                    self.commit = Some(Err(TOPIC_RECREATED));
                }
            }
            if partition.is_orphaned && !partition.is_paused && cursor.is_free(now) {
                cursor.problem = Some(Problem::OutOfRange);
            }
        }
        for slot in 0..topics.len() {
            self.topics.get_mut(slot)?.id = topics.get(slot)?.id;
        }
        Some(())
    }

    pub(super) fn check(&self, start: Start) -> Result<(), Invalid> {
        match start {
            Start::Committed if self.config.group.is_none() => Err(Invalid::Group),
            Start::Offset(..0) | Start::Timestamp(..0) => Err(Invalid::Start),
            _ => Ok(()),
        }
    }
}
