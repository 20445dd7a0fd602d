//! Hands over the records of each partition in order, and the errors that follow them.

use super::config::{ConsumerConfig, Reset, Start};
use super::due::{DueIter, DuePartitions};
use super::partition::{Listing, Partition, Place};
use crate::cluster::{Brokers, Context, Refusal, Ticket, Topics};
use crate::coordination::Committed;
use crate::error::Error;
use crate::fetched::{AssignedBy, ConsumeError, Fetcher, Position, Problem, ResetCause};
use crate::slot::{PartitionSlot, Table, TopicSlot};
use core::ops::Deref;
use core::task::Poll;
use kafka_view::compression::Decompressor;
use kafka_view::records::Record;
use kafka_view::{ApiKey, ErrorCode};

/// After this many refreshes, which include the bootstrap list, a committed leader epoch is reported as unknown.
const REFRESHES_PER_REPORT: u32 = 32;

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

pub(super) struct Positions<'m> {
    config: &'m ConsumerConfig<'m>,
    pub partitions: Table<'m, PartitionSlot, Partition>,
    /// The result so far of the query that the application has started.
    query: Option<Result<(), Error>>,
    /// Until this time, unreported resets wait for their commits.
    pub report_resets_at: u64,
    pub fetcher: Fetcher<'m>,
    pub due: DuePartitions<'m>,
    /// The revision of the topics in the latest round.
    revision: Option<u64>,
}

impl<'m> Positions<'m> {
    pub fn new(
        config: &'m ConsumerConfig<'m>,
        partitions: Table<'m, PartitionSlot, Partition>,
        mut fetcher: Fetcher<'m>,
        due: DuePartitions<'m>,
    ) -> Self {
        fetcher.batch_mode = config.batch_mode;
        Positions { config, partitions, query: None, report_resets_at: 0, fetcher, due, revision: None }
    }

    pub fn config(&self) -> &'m ConsumerConfig<'m> {
        self.config
    }

    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.fetcher.set_decompressor(decompressor);
    }

    /// Starts a round. Returns whether the topics may have changed since the previous one.
    pub fn begin(&mut self, brokers: &mut Brokers<'_>, assigned_by: AssignedBy) -> bool {
        self.fetcher.next_error.check_topics(brokers, assigned_by);
        let revision = brokers.topics.revision();
        let has_changed = revision.is_none() || revision != self.revision;
        if has_changed {
            self.revision = revision;
            for slot in brokers.topics.partition_slots() {
                self.due.insert(slot);
            }
        }
        for slot in self.due.iter() {
            let _ = brokers.context.poll_timer(self.fetcher.cursors[slot].backoff.until()); // for the wake-up
        }
        has_changed
    }

    /// Makes the blocked partitions due. Those that the request has left unanswered back off.
    pub fn on_request_ended(&mut self, brokers: &mut Brokers<'_>, ticket: Ticket) {
        self.due.on_request_ended();
        self.fetcher.finish(brokers, ticket, self.due.iter());
    }

    // Moving

    /// Drops an unreported error about the position of a partition, or of any in the topic. Acting on it would undo a seek.
    pub fn forget_error(&mut self, topics: &Topics<'_>, topic: TopicSlot, index: Option<i32>) {
        self.fetcher.next_error.forget_position(topics, topic, index);
    }

    /// Continues a partition at a known position.
    /// The position as the application may see it. With streamed batches, it is unknown after a reset until the error has been
    /// taken, because a position beyond such a batch tells the application that the batch's checksum has matched.
    pub fn visible_offset(&self, topics: &Topics<'_>, slot: PartitionSlot) -> Option<i64> {
        let is_reset = self.fetcher.cursors[slot].unreported_reset().is_some()
            || self.config.reset != Reset::Fail && self.fetcher.next_error.is_out_of_range(topics, slot);
        let is_hidden = is_reset && self.config.batch_mode.is_streamed();
        self.partitions[slot].position().filter(|_| !is_hidden).map(|position| position.offset)
    }

    pub fn move_to(&mut self, slot: PartitionSlot, position: Position) {
        self.partitions[slot].move_to(position);
        self.fetcher.seek(slot, position);
        self.due.insert(slot);
    }

    pub fn restart(&mut self, slot: PartitionSlot, start: Start) {
        let position = self.partitions[slot].restart(start);
        self.fetcher.seek(slot, position);
        self.due.insert(slot);
    }

    pub fn remove(&mut self, slot: PartitionSlot) {
        self.partitions[slot] = Partition::VACANT;
        self.fetcher.remove(slot);
        self.due.insert(slot);
    }

    pub fn pause(&mut self, slot: PartitionSlot) {
        self.partitions[slot].set_paused(true);
        if let Some(position) = self.partitions[slot].position() {
            self.fetcher.rewind(slot, position);
            self.due.insert(slot);
        }
    }

    pub fn resume(&mut self, slot: PartitionSlot) {
        self.partitions[slot].set_paused(false);
        self.due.insert(slot);
    }

    /// Continues after unreadable records, unless the position has moved since.
    pub fn skip(&mut self, slot: PartitionSlot, first_offset: i64, last_offset: i64) {
        if self.partitions[slot].position().is_some_and(|position| position.offset == first_offset) {
            self.fetcher.cursors[slot].backoff.pause_until(0);
            self.move_to(slot, Position::at(last_offset.saturating_add(1)));
        }
    }

    /// Moves the positions past markers, aborted records and compacted offsets, unless records are waiting.
    pub fn settle(&mut self) {
        if self.find_record().is_none() {
            let mut due = DueIter::new();
            while let Some(slot) = due.next(&self.due) {
                let partition = &mut self.partitions[slot];
                if partition.position().is_some() {
                    partition.move_to(self.fetcher.cursors[slot].position());
                }
            }
        }
    }

    /// Drops the requests for a partition whose topic is another one now, and treats its position as out of range.
    pub fn topic_recreated(&mut self, slot: PartitionSlot) {
        self.partitions[slot].orphan();
        self.fetcher.cursors[slot].disown();
        self.due.insert(slot);
    }

    pub fn check_orphans(&mut self, brokers: &Brokers<'_>) {
        let mut due = DueIter::new();
        while let Some(slot) = due.next(&self.due) {
            let (partition, cursor) = (&self.partitions[slot], &mut self.fetcher.cursors[slot]);
            if partition.is_orphaned() && cursor.is_free(brokers.context.now()) {
                cursor.raise(Problem::OutOfRange);
            }
        }
    }

    /// Whether a partition needs nothing but requests to its leader.
    pub fn is_settled(&self, slot: PartitionSlot, now: u64) -> bool {
        let (partition, cursor) = (&self.partitions[slot], &self.fetcher.cursors[slot]);
        partition.position().is_none_or(|position| position == cursor.position())
            && cursor.is_healthy()
            && cursor.backoff.until() <= now
            && !(partition.is_orphaned() || partition.needs_committed())
            && *partition.place() != Place::Seeking(Start::Committed)
    }

    // Committing

    /// Limits an offset that the application wants committed to the verified records, if it has taken others.
    pub fn committable(&self, slot: PartitionSlot, offset: i64) -> i64 {
        let verified = self.partitions[slot].position().map(|position| position.offset);
        let verified = verified.filter(|verified| self.fetcher.cursors[slot].has_provisional_after(*verified));
        verified.map_or(offset, |verified| offset.min(verified))
    }

    /// Whether an offset that the group has is committed again, which keeps it from expiring. That would interrupt a
    /// streamed batch.
    pub fn repeats_commits(&self) -> bool {
        !self.config.batch_mode.is_streamed()
    }

    /// Backs off while the metadata is older than the committed offset, which a former leader would find out of range.
    pub fn check_leader_epoch(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot) {
        const CODE: ErrorCode = ErrorCode::UNKNOWN_LEADER_EPOCH;
        if self.partitions[slot].take_leader_epoch(brokers.topics[slot].leader_epoch) {
            let (refusal, topic) = (Refusal::new(ApiKey::FETCH, CODE), brokers.topics[slot].topic);
            warn_if!(
                brokers.take_topic_warning(topic, refusal.error()),
                "{}: the metadata is older than the committed offset",
                brokers.topics.describe(slot)
            );
            let cursor = &mut self.fetcher.cursors[slot];
            cursor.refused(brokers, refusal);
            // The offset may come from another topic or cluster, so that no leader will ever reach its epoch.
            if cursor.backoff.failures() % REFRESHES_PER_REPORT == 0 {
                cursor.raise(Problem::Refused(CODE));
            }
        }
    }

    // Looking up offsets

    /// Starts to look up the end of each partition, and its committed offset if there is a group.
    pub fn start_query(&mut self) {
        self.query = Some(Ok(()));
        self.partitions.slots().for_each(|slot| self.join_query(slot));
    }

    /// Adds a partition to the query, if there is one.
    pub fn join_query(&mut self, slot: PartitionSlot) {
        if self.has_query() {
            self.partitions[slot].query(self.config.group.is_some());
            self.due.insert(slot);
        }
    }

    pub fn has_query(&self) -> bool {
        self.query.is_some()
    }

    pub fn fail_query(&mut self, error: Error) {
        self.query = self.query.map(|_| Err(error));
    }

    /// Takes the result of the query if it has failed, or if it is complete and no partitions `are_expected`.
    pub fn take_query_result(&mut self, are_expected: bool) -> Option<Result<(), Error>> {
        let is_pending = are_expected || self.partitions.iter().any(Partition::is_queried);
        self.query.take_if(|result| !is_pending || result.is_err())
    }

    /// Whether any partition may need its committed offset.
    pub fn has_lookups(&self, brokers: &Brokers<'_>) -> bool {
        let mut due = self.due.iter();
        due.any(|slot| self.needs_committed(slot, brokers.context.now()))
    }

    pub fn needs_committed(&self, slot: PartitionSlot, now: u64) -> bool {
        let partition = &self.partitions[slot];
        partition.needs_committed()
            || matches!(partition.place(), Place::Seeking(Start::Committed)) && self.fetcher.cursors[slot].is_free(now)
    }

    /// Takes the group's offset of a partition.
    pub fn looked_up(&mut self, context: &mut Context<'_>, slot: PartitionSlot, result: Result<Committed, Error>) {
        self.due.insert(slot);
        let partition = &mut self.partitions[slot];
        match (result, partition.committed_found()) {
            (Err(error), true) => self.fail_query(error),
            (Err(error), false) => context.report(error),
            (Ok(Committed { position, is_stale: false }), _)
                if matches!(partition.place(), Place::Seeking(Start::Committed)) =>
            {
                partition.require_leader_epoch(position.leader_epoch);
                match self.config.reset.start() {
                    _ if position.offset >= 0 => self.move_to(slot, position),
                    Some(start) => self.restart(slot, start),
                    None => self.fetcher.cursors[slot].raise(Problem::NoOffset),
                }
            }
            (Ok(_), _) => {}
        }
    }

    /// Takes the offset that ListOffsets has found. It is negative if no record is that late.
    pub fn listed(&mut self, slot: PartitionSlot, offset: i64) {
        let partition = &mut self.partitions[slot];
        if offset < 0 {
            if let Place::Seeking(Start::Timestamp(_)) = partition.place() {
                self.restart(slot, Start::Latest);
            }
        } else if partition.listing() == Listing::Start {
            let reset = self.fetcher.cursors[slot].unreported_reset();
            self.move_to(slot, Position::at(offset));
            if let Some(reset) = reset {
                self.fetcher.cursors[slot].raise(reset);
            }
        } else {
            partition.end_found();
            partition.end_refreshed();
            let cursor = &mut self.fetcher.cursors[slot];
            cursor.stop_waiting();
            cursor.set_end(offset);
        }
    }

    /// Takes an error of ListOffsets that is not transient.
    pub fn listing_failed(&mut self, slot: PartitionSlot, error: Error) {
        if self.partitions[slot].end_found() {
            self.fail_query(error);
        }
    }

    // Handing over

    /// Moves the buffer to its next record, and returns the partition of that.
    pub fn find_record(&mut self) -> Option<PartitionSlot> {
        self.fetcher.field.buffer.front()
    }

    /// Whether no Fetch may be sent yet. A streamed batch would be in the way of the next commit, and could repeat a
    /// provisional record that is still in the buffer.
    pub fn awaits_empty_buffer(&mut self) -> bool {
        self.config.batch_mode.is_streamed() && self.find_record().is_some()
    }

    /// Takes the next record or error. One of them has to be there.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    #[cfg_attr(not(target_pointer_width = "64"), inline(never))]
    pub fn take<'a>(&'a mut self, brokers: &'a mut Brokers<'_>) -> Result<Fetched<'a>, ConsumeError> {
        let fetcher = &mut self.fetcher;
        let Some(slot) = fetcher.field.buffer.front().filter(|_| fetcher.next_error.is_none()) else {
            return Err(fetcher.next_error.take(&brokers.context));
        };
        let (partition, found) = (&mut self.partitions[slot], &brokers.topics[slot]);
        debug_assert!(partition.position().is_some(), "a seek should have discarded the records");
        let position = partition.position().unwrap_or(Position::at(0));
        let provisional = fetcher.field.provisional();
        match fetcher.field.buffer.pop(position.offset) {
            Ok((record, leader_epoch)) => {
                partition.move_to(match provisional {
                    None => Position { offset: record.offset + 1, leader_epoch },
                    Some(taken) => fetcher.cursors[slot].take_provisional(taken),
                });
                Ok(Fetched { topic: brokers.topics.name(found.topic), partition: found.index, record })
            }
            Err((cause, last_offset)) => {
                let cursor = &mut fetcher.cursors[slot];
                cursor.restart(position);
                brokers.context.back_off(&mut cursor.backoff);
                Err(Problem::Unreadable(cause, last_offset).at(&brokers.topics, slot, position.offset))
            }
        }
    }

    /// Deals with the problems of partitions while no record is waiting. Ready once one has to be reported.
    #[inline(never)] // keeps the path of a record short
    pub fn poll_error(&mut self, brokers: &mut Brokers<'_>) -> Poll<()> {
        self.settle();
        let mut due = DueIter::new();
        while let Some(slot) = due.next(&self.due) {
            if self.fetcher.next_error.is_none() {
                self.resolve_problem(brokers, slot);
            }
        }
        self.fetcher.next_error.poll(&mut brokers.context)
    }

    fn resolve_problem(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot) {
        let cursor = &mut self.fetcher.cursors[slot];
        let offset = cursor.position().offset;
        if let Some(reset) = cursor.unreported_reset() {
            if self.report_resets_at <= brokers.context.now() {
                cursor.take_any_problem();
                self.fetcher.next_error.set(reset.at(&brokers.topics, slot, offset));
            }
            return;
        }
        let Some(problem) = cursor.take_any_problem() else { return };
        cursor.stop_waiting();
        brokers.context.back_off(&mut cursor.backoff);
        let cause = match (problem, self.config.reset.start()) {
            // The leader never had our epoch. The next Fetch compares an earlier one.
            (Problem::Truncated { end_offset, leader_epoch }, _) if end_offset >= offset => {
                self.partitions[slot].move_to(Position { offset, leader_epoch });
                self.due.insert(slot);
                return self.fetcher.rewind(slot, Position { offset, leader_epoch });
            }
            (Problem::Truncated { end_offset, leader_epoch }, _) if self.config.reset != Reset::Fail => {
                self.move_to(slot, Position { offset: end_offset, leader_epoch });
                ResetCause::Truncated
            }
            (Problem::OutOfRange, Some(start)) => {
                self.restart(slot, start);
                ResetCause::OutOfRange
            }
            _ => return self.fetcher.next_error.set(problem.at(&brokers.topics, slot, offset)),
        };
        let error = problem.at(&brokers.topics, slot, offset);
        warn!("{}", error);
        if !self.config.report_resets {
            return;
        }
        if self.config.group.is_none() {
            self.fetcher.next_error.set(error);
            return;
        }
        self.fetcher.cursors[slot].raise(Problem::Reset { cause, from: offset, has_commit: false });
        let context = &mut brokers.context;
        if self.report_resets_at <= context.now() {
            self.report_resets_at = context.after(context.config().request_timeout_ms);
        }
        context.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::super::memory::Memory;
    use super::*;
    use crate::cluster::Coverage;

    /// Runs a test with one partition at offset 10.
    fn with_positions(reset: Reset, test: impl FnOnce(&mut Positions<'_>, &mut Brokers<'_>, PartitionSlot)) {
        let config = ConsumerConfig { reset, ..ConsumerConfig::new("bootstrap") };
        let mut memory = Memory::<_>::new(std::vec![0; config.memory_len(1, 1000)]);
        let (mut cluster, _, mut positions, ..) = memory.divide(&config, [0; 32]).unwrap();
        let topic = cluster.brokers.topics.add("t", Coverage::Chosen).unwrap();
        let slot = cluster.brokers.topics.add_partition(topic, 0).unwrap();
        positions.restart(slot, Start::Offset(10));
        test(&mut positions, &mut cluster.brokers, slot);
    }

    #[test]
    fn a_problem_moves_the_position_as_the_reset_policy_says() {
        let truncated = |end_offset| Problem::Truncated { end_offset, leader_epoch: 2 };
        let at = |offset, leader_epoch| Place::At(Position { offset, leader_epoch });
        for (reset, problem, place, is_reported) in [
            (Reset::Latest, truncated(7), at(7, 2), true),
            (Reset::Latest, truncated(10), at(10, 2), false),
            (Reset::Latest, Problem::OutOfRange, Place::Seeking(Start::Latest), true),
            (Reset::Fail, truncated(7), at(10, -1), true),
            (Reset::Fail, Problem::OutOfRange, at(10, -1), true),
        ] {
            with_positions(reset, |positions, brokers, slot| {
                positions.fetcher.cursors[slot].raise(problem);
                assert_eq!(
                    (positions.poll_error(brokers).is_ready(), *positions.partitions[slot].place()),
                    (is_reported, place)
                );
            });
        }
    }

    #[test]
    fn only_a_current_committed_offset_becomes_the_position() {
        for (offset, is_stale, place) in [
            (4, false, Place::At(Position::at(4))),
            (4, true, Place::Seeking(Start::Committed)),
            (-1, false, Place::Seeking(Start::Earliest)),
        ] {
            with_positions(Reset::Earliest, |positions, brokers, slot| {
                positions.restart(slot, Start::Committed);
                positions.looked_up(
                    &mut brokers.context,
                    slot,
                    Ok(Committed { position: Position::at(offset), is_stale }),
                );
                assert_eq!(*positions.partitions[slot].place(), place);
            });
        }
    }
}
