//! The public face of the partition consumer, and its round.

use super::assignment::Assignment;
use super::config::{ConsumerConfig, Start};
use super::due::DueIter;
use super::leaders::{Leaders, Request, next_request};
use super::memory::Memory;
use super::partition::Place;
use super::positions::{Fetched, Positions};
use super::resets;
use super::status::PartitionStatus;
use crate::cluster::{Cluster, Context, Coverage, Topics};
use crate::connection::LoginFailure;
use crate::coordination::{Offsets, Outsider, Sender, TOPIC_RECREATED};
use crate::error::{Error, Invalid};
use crate::fetched::{AssignedBy, ConsumeError, Position, TopicName};
use crate::machine::{Machine, Socket};
use crate::slot::PartitionSlot;
use crate::time::Time;
use core::fmt;
use core::task::Poll;
use kafka_view::compression::Decompressor;

/// A sans-IO consumer of assigned partitions. Drive it as a [`Machine`], and [`poll`](Self::poll) it.
///
/// It hands over the records of each partition once and in order, after the checksum of their batch has matched,
/// unless you choose [`BatchMode::STREAMED`](super::BatchMode::STREAMED).
pub struct Consumer<'m> {
    /// Whether the application has polled since it last started to wait for something else.
    pub(super) wants_records: bool,
    /// Whether the application has assigned a start since it last polled.
    has_new_start: bool,
    assignment: Assignment<'m>,
    pub(super) offsets: Offsets<'m>,
    pub(super) cluster: Cluster<'m>,
    pub(super) positions: Positions<'m>,
    pub(super) leaders: Leaders<'m>,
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
        let (cluster, assignment, positions, leaders, offsets) = memory.divide(config, entropy)?;
        Ok(Consumer { wants_records: false, has_new_start: false, assignment, offsets, cluster, positions, leaders })
    }

    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.positions.set_decompressor(decompressor);
    }

    /// The latest error of any kind, such as an outage that the consumer is waiting out.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.last_error()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.cluster.login_failure()
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        name.resolve(self.topics())
    }

    pub(crate) fn context(&mut self) -> &mut Context<'m> {
        &mut self.cluster.brokers.context
    }

    pub(crate) fn topics(&self) -> &Topics<'m> {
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
        self.check(start)?;
        let topics = &mut self.cluster.brokers.topics;
        let topic = topics.add(topic, Coverage::Chosen)?;
        let slot = topics.add_partition(topic, partition);
        self.assignment.update_use(topics, topic);
        let slot = slot?;
        self.positions.restart(slot, start);
        self.positions.partitions[slot].set_explicit(true);
        self.positions.forget_error(topics, topic, Some(partition));
        self.offsets.await_start(slot, false);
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
        let topics = &mut self.cluster.brokers.topics;
        let topic = topics.add(topic, Coverage::Whole)?;
        self.positions.forget_error(topics, topic, None);
        for (slot, _) in topics.partitions().filter(|(_, found)| found.topic == topic) {
            self.positions.partitions[slot].set_explicit(false);
        }
        self.assignment.set_whole(topic, Some(start));
        self.assignment.update_use(topics, topic);
        self.has_new_start = true;
        self.assign_gained();
        Ok(())
    }

    /// Removes a partition, and frees its place in the memory. Commit first: its position and an unsent commit are dropped.
    ///
    /// # Errors
    ///
    /// The partition is not among the [`partitions`](Self::partitions).
    pub fn unassign(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.find(topic, partition).map(|slot| self.remove(slot))
    }

    /// Removes all partitions of a topic, and ends [`assign_all`](Self::assign_all). Another topic can take its place in the memory.
    pub fn unassign_all(&mut self, topic: &str) {
        let Some(topic) = self.topics().find(topic.as_bytes()) else { return };
        self.assignment.set_whole(topic, None);
        for slot in self.topics().partition_slots() {
            if self.topics().partition(slot).is_some_and(|found| found.topic == topic) {
                self.remove(slot);
            }
        }
        self.assignment.update_use(&mut self.cluster.brokers.topics, topic);
    }

    /// Stops reading a partition. It keeps its position.
    ///
    /// # Errors
    ///
    /// The partition is not assigned.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.find(topic, partition).map(|slot| self.positions.pause(slot))
    }

    /// Continues reading a paused partition.
    ///
    /// # Errors
    ///
    /// The partition is not assigned.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.find(topic, partition).map(|slot| self.positions.resume(slot))
    }

    pub(super) fn check(&self, start: Start) -> Result<(), Invalid> {
        match start {
            Start::Committed if self.positions.config().group.is_none() => Err(Invalid::Group),
            Start::Offset(..0) | Start::Timestamp(..0) => Err(Invalid::Start),
            _ => Ok(()),
        }
    }

    pub(crate) fn find(&self, topic: &str, partition: i32) -> Result<PartitionSlot, Error> {
        let topic = self.topics().find(topic.as_bytes());
        topic.and_then(|topic| self.topics().find_partition(topic, partition)).ok_or(Invalid::Unassigned.into())
    }

    fn remove(&mut self, slot: PartitionSlot) {
        let topics = &mut self.cluster.brokers.topics;
        let found = topics[slot];
        topics.remove_partition(slot);
        self.offsets.remove(slot);
        self.positions.remove(slot);
        self.positions.forget_error(topics, found.topic, Some(found.index));
        self.assignment.update_use(topics, found.topic);
    }

    fn assign_gained(&mut self) {
        let brokers = &mut self.cluster.brokers;
        let result = self.assignment.take_gained(&mut brokers.topics, |gained| {
            if !self.positions.partitions[gained.slot].is_explicit() {
                self.offsets.await_start(gained.slot, gained.is_awaited);
                self.positions.restart(gained.slot, gained.start);
                self.positions.join_query(gained.slot);
            }
        });
        if let Err(error) = result {
            brokers.context.report(error);
        }
    }
}

/// Taking records.
impl Consumer<'_> {
    /// Takes the next record, and moves the position past it. After `None`, advance the consumer.
    ///
    /// # Errors
    ///
    /// A partition's error follows its earlier records, and the other partitions go on. Unless [`Reset`](super::Reset)
    /// applies, the position stays, and the consumer tries again after a backoff.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn poll(&mut self) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if self.poll_ready().is_ready() { self.take().map(Some) } else { Ok(None) }
    }

    /// Ready if [`poll`](Self::poll) returns a record or an error. Like polling, it makes the consumer fetch.
    pub fn poll_ready(&mut self) -> Poll<()> {
        (self.wants_records, self.has_new_start) = (true, false);
        if self.positions.find_record().is_some() {
            Poll::Ready(())
        } else {
            self.positions.poll_error(&mut self.cluster.brokers)
        }
    }

    /// Whether [`poll_ready`](Self::poll_ready) is ready.
    #[deprecated = "use `poll_ready`, whose name shows that it makes the consumer fetch"]
    pub fn is_ready(&mut self) -> bool {
        self.poll_ready().is_ready()
    }

    /// Takes what [`poll_ready`](Self::poll_ready) found.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub(crate) fn take(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        self.positions.take(&mut self.cluster.brokers)
    }

    /// Gives up the records of a [`ConsumeError::Unreadable`], and continues after them. Other errors change nothing.
    pub fn skip(&mut self, error: &ConsumeError) {
        let ConsumeError::Unreadable { topic, partition, first_offset, last_offset, .. } = *error else { return };
        if let Some(slot) = topic.slot(self.topics()).and_then(|topic| self.topics().find_partition(topic, partition)) {
            self.positions.skip(slot, first_offset, last_offset);
        }
    }
}

/// Committing and looking up offsets.
impl Consumer<'_> {
    /// Starts to commit the positions, which are past every record that was handed over. It replaces an unfinished commit.
    ///
    /// Between assigning and the next poll, it also looks up and commits each [`Start`] other than `Committed`. Later it
    /// leaves out partitions that still have no position. It always leaves out paused ones whose position is committed.
    ///
    /// With [`BatchMode::STREAMED`](super::BatchMode::STREAMED), a position passes only verified records, and one that is
    /// committed is left out.
    ///
    /// # Errors
    ///
    /// The configuration has no group.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.positions.config().group.ok_or(Invalid::Group)?;
        self.positions.settle();
        self.wants_records = false;
        self.offsets.start_commit();
        let is_awaited = |start| self.has_new_start && start != Start::Committed;
        self.assignment.await_starts(is_awaited);
        for slot in self.cluster.brokers.topics.partition_slots() {
            let partition = &self.positions.partitions[slot];
            self.offsets.await_start(slot, matches!(*partition.place(), Place::Seeking(start) if is_awaited(start)));
            let is_repeated = !partition.is_paused() && self.positions.repeats_commits();
            match *partition.place() {
                Place::At(position) if is_repeated || !self.offsets.is_committed(slot, position) => {
                    self.offsets.commit(slot, position);
                }
                Place::Orphaned(_) if !partition.is_paused() => self.offsets.fail_commit(TOPIC_RECREATED),
                _ => {}
            }
        }
        Ok(())
    }

    /// Starts to commit, for one assigned partition, the offset of the next record to process. The position stays.
    ///
    /// Unless it is the position, it is stored without a leader epoch, so that truncation goes unnoticed across a restart.
    /// While a [streamed](super::BatchMode::STREAMED) batch is unverified, the offset is lowered to the position.
    ///
    /// # Errors
    ///
    /// The configuration has no group, the offset is negative, the partition is not assigned, or its topic was recreated.
    pub fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        self.positions.config().group.ok_or(Invalid::Group)?;
        self.check(Start::Offset(offset))?;
        let slot = self.find(topic, partition)?;
        let offset = self.positions.committable(slot, offset);
        let position = match *self.positions.partitions[slot].place() {
            Place::Orphaned(_) => return Err(TOPIC_RECREATED),
            Place::At(position) if position.offset == offset => position,
            _ => Position::at(offset),
        };
        self.wants_records = false;
        self.offsets.start_commit();
        self.offsets.await_start(slot, false);
        if self.positions.repeats_commits() || !self.offsets.is_committed(slot, position) {
            self.offsets.commit(slot, position);
        }
        Ok(())
    }

    /// Takes the result of a commit, once it has one. Outages are retried without limit.
    pub fn commit_result(&mut self) -> Option<Result<(), Error>> {
        if self.assignment.is_awaited() { None } else { self.offsets.take_result() }
    }

    /// The assigned partitions. [`query_offsets`](Self::query_offsets) brings them up to date.
    pub fn partitions(&self) -> impl Iterator<Item = PartitionStatus<'_>> {
        self.topics().partitions().map(|(slot, found)| PartitionStatus {
            topic: self.topics().name(found.topic),
            partition: found.index,
            position: self.positions.visible_offset(self.topics(), slot),
            committed: self.offsets.committed(slot),
            end: self.positions.fetcher.cursors[slot].end().filter(|_| !self.positions.partitions[slot].is_end_stale()),
        })
    }

    /// Starts to look up the committed offset and the end of each partition. It fetches no records.
    pub fn query_offsets(&mut self) {
        self.wants_records = false;
        self.positions.start_query();
        let topics = &mut self.cluster.brokers.topics;
        topics.slots().for_each(|topic| topics.clear_error(topic)); // it may have been created since
    }

    /// Takes the result of [`query_offsets`](Self::query_offsets), once it has one. Outages are retried without limit.
    pub fn query_result(&mut self) -> Option<Result<(), Error>> {
        let topics = &self.cluster.brokers.topics;
        let mut unknown = topics.slots().filter(|topic| topics.partition_count(*topic) == 0);
        if let Some(error) = unknown.find_map(|topic| topics.error(topic)) {
            self.positions.fail_query(error);
        }
        self.positions.take_query_result(self.assignment.expects_partitions())
    }
}

impl<'m> Machine<'m> for Consumer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        if self.begin(now, AssignedBy::Application, |_| ()) {
            self.assign_gained();
        }
        self.talk_to_coordinator(Outsider);
        self.talk_to_leaders(false);
        self.cluster.end()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.cluster.socket(index)
    }
}

/// The steps of a round.
impl Consumer<'_> {
    /// `recreated` gets each partition whose topic has been recreated, or is in another cluster now.
    ///
    /// Returns whether the topics may have changed since the previous round.
    pub(crate) fn begin(&mut self, now: Time, assigned_by: AssignedBy, recreated: impl FnMut(PartitionSlot)) -> bool {
        self.cluster.begin(now);
        let has_changed = self.positions.begin(&mut self.cluster.brokers, assigned_by);
        if has_changed {
            self.check_topic_ids(recreated);
        }
        self.positions.check_orphans(&self.cluster.brokers);
        has_changed
    }

    fn check_topic_ids(&mut self, mut recreated: impl FnMut(PartitionSlot)) {
        let brokers = &self.cluster.brokers;
        for topic in brokers.topics.slots() {
            if self.assignment.update_id(topic, brokers.topics.id(topic)) || brokers.is_replaced() {
                warn!("topic {} was recreated, or is in another cluster", brokers.topics.name(topic));
                for (slot, _) in brokers.topics.partitions().filter(|(_, found)| found.topic == topic) {
                    self.positions.topic_recreated(slot);
                    self.offsets.topic_recreated(slot);
                    recreated(slot);
                }
            }
        }
    }

    /// Returns whether the coordinator doubts the sender's membership.
    pub(crate) fn talk_to_coordinator(&mut self, sender: impl Sender) -> bool {
        let Some(group) = self.positions.config().group else { return false };
        let (brokers, positions) = (&mut self.cluster.brokers, &mut self.positions);
        let is_doubted =
            self.offsets.receive(brokers, sender, |context, slot, result| positions.looked_up(context, slot, result));
        if self.offsets.has_work() || positions.has_lookups(brokers) {
            let (now, budget) = (brokers.context.now(), positions.fetcher.budget());
            self.offsets.send(brokers, (group, sender), budget, |slot| positions.needs_committed(slot, now));
        }
        is_doubted
    }

    /// With `frees_sockets`, no Fetch response waits for room in the buffer.
    pub(crate) fn talk_to_leaders(&mut self, frees_sockets: bool) {
        self.read_leaders(frees_sockets);
        self.check_partitions();
        self.leaders.send(&mut self.cluster.brokers, &mut self.positions, self.wants_records);
    }

    fn read_leaders(&mut self, frees_sockets: bool) {
        for socket in self.cluster.brokers.links.slots() {
            if self.leaders.is_busy(socket) {
                let can_wait = self.wants_records || !self.positions.has_query() && !self.may_block_commit();
                self.leaders.receive(
                    &mut self.cluster.brokers,
                    &mut self.positions,
                    socket,
                    can_wait && !frees_sockets,
                    |slot, error| {
                        self.offsets.start_found(slot, Err(error));
                    },
                );
            }
        }
    }

    /// Whether an unread Fetch response can keep a commit from finishing.
    fn may_block_commit(&self) -> bool {
        let has_own_socket = self.offsets.socket().is_some_and(|socket| !self.leaders.is_busy(socket));
        self.offsets.has_commit() && self.assignment.is_awaited()
            || self.offsets.awaits_starts()
            || self.offsets.is_committing() && !has_own_socket
    }

    fn check_partitions(&mut self) {
        let (brokers, positions) = (&mut self.cluster.brokers, &mut self.positions);
        let mut due = DueIter::new();
        while let Some(slot) = due.next(&positions.due) {
            if self.wants_records && next_request(positions, slot, brokers.context.now()) == Some(Request::Fetch) {
                positions.check_leader_epoch(brokers, slot);
            }
            // A start that this round has found joins the commit before a poll can move past it.
            if positions.partitions[slot].position().is_some_and(|start| self.offsets.start_found(slot, Ok(start))) {
                brokers.context.wake();
            }
        }
        resets::commit(brokers, positions, &mut self.offsets);
        if self.wants_records && positions.find_record().is_none() {
            let _ = positions.poll_error(brokers); // the next poll takes the error
        }
    }
}

impl fmt::Debug for Consumer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Consumer({} partitions)", self.topics().partition_len())
    }
}
