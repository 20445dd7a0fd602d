//! The public interface of the group consumer.
//!
//! It wraps a partition consumer. Each step first follows the group's assignment, then commits and sends a heartbeat, and
//! fetches last.

use super::commits::GroupCommitter;
use super::config::GroupConfig;
use super::event::Event;
use super::heartbeats::{GroupSessionChange, HeartbeatManager, HeartbeatTimeliness};
use super::long_jobs::LongJobDetector;
#[cfg(feature = "std")]
use super::markers::Marker;
use super::memory::Memory;
use super::ownership::OwnedPartitions;
use crate::cluster::Context;
use crate::connection::LoginFailure;
use crate::consumer::{ConsumeError, Consumer, Fetched, PartitionStatus, Start, TopicName};
use crate::coordination::MembershipIntent;
use crate::error::{Error, Invalid};
use crate::fetched::{AssignedBy, WhenBufferFull};
use crate::machine::{Machine, Socket};
#[cfg(feature = "std")]
use crate::observer::Observer;
use crate::slot::PartitionSlot;
use crate::time::{NEVER, Time};
use core::fmt;
use core::task::Poll;
use kafka_view::Str;
use kafka_view::compression::Decompressor;

/// A sans-IO member of a consumer group. Drive it as a [`Machine`], and [`poll`](Self::poll) it.
///
/// A record counts as finished once you poll again, or commit. Only finished records are committed, so each record reaches
/// the group at least once.
///
/// The consumer reads the time only when it is advanced. So advance it whenever it asks for that, even between the polls of
/// buffered records.
pub struct GroupConsumer<'m> {
    record_gate: RecordDeliveryGate,
    /// Whether the consumer should fetch. A poll sets this. It is cleared when the application waits for something else, such as
    /// a commit.
    pub(super) wants_records: bool,
    intent: MembershipIntent,
    /// The uptime at which the next step is due.
    next_step_at: u64,
    long_jobs: LongJobDetector,
    pub(super) committer: GroupCommitter,
    pub(super) ownership: OwnedPartitions<'m>,
    pub(super) heartbeats: HeartbeatManager<'m>,
    pub(super) consumer: Consumer<'m>,
    #[cfg(feature = "std")]
    pub(crate) observer: Observer<dyn Fn(&GroupConsumer<'_>) + Send>,
}

/// Whether records may be handed over.
#[derive(Clone, Copy, PartialEq)]
enum RecordDeliveryGate {
    /// A poll has found no event that has to be returned before the records.
    Open,
    /// Records are allowed, but no poll since the latest step has found that all events are taken.
    EventsUnchecked,
    /// The records wait for a heartbeat or a revocation, or the consumer is closing.
    Blocked,
}

impl<'m> GroupConsumer<'m> {
    /// Creates a member that joins its group. `entropy` must be unpredictable: it seeds the member ID, jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m GroupConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        config.validate()?;
        let (consumer, ownership, heartbeats) = memory.divide(config, entropy)?;
        Ok(GroupConsumer {
            record_gate: RecordDeliveryGate::EventsUnchecked,
            wants_records: false,
            intent: MembershipIntent::Stay,
            next_step_at: NEVER,
            long_jobs: LongJobDetector::NONE,
            committer: GroupCommitter::new(config.auto_commit_ms),
            ownership,
            heartbeats,
            consumer,
            #[cfg(feature = "std")]
            observer: Observer::NONE,
        })
    }

    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.consumer.set_decompressor(decompressor);
    }

    /// The latest error of any kind, such as an outage that the consumer is waiting out.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.consumer.last_error()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what the broker expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.consumer.login_failure()
    }

    /// The coordinator's explanation for the latest heartbeat that it refused, such as one with an unsupported assignor.
    ///
    /// The text is truncated to 1,024 bytes on a host, and to 80 on a microcontroller.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.heartbeats.member().error_message()
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        self.consumer.topic(name)
    }

    /// The error that the next poll returns, if one is waiting.
    #[cfg(feature = "std")]
    pub(crate) fn next_error(&self) -> Option<&ConsumeError> {
        self.consumer.next_error()
    }

    pub(crate) fn context(&mut self) -> &mut Context<'m> {
        self.consumer.context()
    }
}

/// Membership.
impl GroupConsumer<'_> {
    /// The ID under which the group lists this member.
    #[must_use]
    pub fn member_id(&self) -> &str {
        self.heartbeats.member().id().to_str().unwrap_or_default()
    }

    /// When the latest heartbeat was sent.
    #[cfg(feature = "std")]
    pub(crate) fn heartbeat_sent_at(&self) -> u64 {
        self.heartbeats.member().heartbeat_sent_at()
    }

    /// The member's epoch, which grows when the group changes. It is 0 while the member is outside the group.
    #[must_use]
    pub fn member_epoch(&self) -> i32 {
        self.heartbeats.member().epoch()
    }

    /// The partitions that the member owns, including revoked ones that it has yet to give up.
    pub fn partitions(&self) -> impl Iterator<Item = PartitionStatus<'_>> {
        let slots = self.consumer.topics().partitions().map(|(slot, _)| slot);
        slots
            .zip(self.consumer.partitions())
            .filter(|(slot, _)| self.ownership.is_owned(*slot))
            .map(|(slot, status)| PartitionStatus { position: self.parked_offset(slot).or(status.position), ..status })
    }

    /// The offset at which the records start that `serve` has left queued.
    #[cfg_attr(not(feature = "tokio"), expect(unused_variables))]
    fn parked_offset(&self, slot: PartitionSlot) -> Option<i64> {
        #[cfg(feature = "tokio")]
        if let Some((_, position)) = self.committer.parked.positions().find(|(parked, _)| *parked == slot) {
            return Some(position.offset);
        }
        None
    }

    /// Like [`partitions`](Self::partitions), but a paused partition has its last known end.
    #[cfg(feature = "std")]
    pub(crate) fn partitions_with_last_known_ends(&self) -> impl Iterator<Item = PartitionStatus<'_>> {
        let owned = self.consumer.topics().partitions().filter(|(slot, _)| self.ownership.is_owned(*slot));
        let ends = owned.map(|(slot, _)| self.consumer.last_known_end(slot));
        self.partitions().zip(ends).map(|(status, end)| PartitionStatus {
            end: end.readable(),
            high_watermark: end.high_watermark(),
            ..status
        })
    }

    /// Starts to leave the group. With automatic commits, it first commits the finished records, and
    /// [`commit_result`](Self::commit_result) has the outcome. An outage is retried without limit, so set a deadline of your own.
    ///
    /// The record of the latest poll is not finished, because its job may have failed. If it succeeded, commit first.
    pub fn close(&mut self) {
        if self.intent == MembershipIntent::Stay {
            self.intent = MembershipIntent::FinishBeforeLeaving;
            self.record_gate = RecordDeliveryGate::Blocked;
            self.committer.start_manual_commit(&mut self.consumer);
            if self.committer.is_auto_commit_enabled() {
                self.fail_commit_if_partitions_lost();
            }
            self.committer.include_unchanged_positions();
            self.committer.auto_commit(&mut self.consumer);
        }
    }

    /// Like [`close`](Self::close), but commits nothing more, and waits for no response before it asks to leave.
    #[cfg(feature = "std")]
    pub(crate) fn abandon(&mut self) {
        self.intent = MembershipIntent::Leave;
        self.ownership.release_all(&mut self.consumer);
        self.heartbeats.abandon(self.consumer.brokers());
    }

    /// Whether [`close`](Self::close) has finished.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.intent == MembershipIntent::Leave && !self.heartbeats.member().has_joined()
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.intent != MembershipIntent::Stay
    }

    fn check_not_closing(&self) -> Result<(), Error> {
        if self.is_closing() { Err(Invalid::Closed.into()) } else { Ok(()) }
    }
}

/// Receiving records and events.
impl GroupConsumer<'_> {
    /// Finishes the previous record, and returns the next record or change of partitions. After `None`, advance the consumer.
    /// It may have records, but first needs a heartbeat or has to give up a partition.
    ///
    /// # Errors
    ///
    /// It returns the errors of a [partition consumer](Consumer::poll). It also fails if the group refuses the member or an
    /// automatic commit, the memory has too few `PARTITIONS` for the assignment, a job is [too long](Error::JobTooLong), or the
    /// consumer is closed.
    pub fn poll(&mut self) -> Result<Option<Event<'_>>, ConsumeError> {
        if self.poll_ready().is_ready() { self.take_event().map(Some) } else { Ok(None) }
    }

    /// Ready if [`poll`](Self::poll) returns an event or an error. Like polling, it finishes the previous record, and makes
    /// the consumer fetch.
    pub fn poll_ready(&mut self) -> Poll<()> {
        self.wants_records = true;
        self.committer.finish_record();
        if self.record_gate == RecordDeliveryGate::Open && self.consumer.has_buffered_record() {
            Poll::Ready(())
        } else {
            self.poll_event_or_error()
        }
    }

    /// The rest of [`poll_ready`](Self::poll_ready), for when no record can be handed over right away.
    #[inline(never)] // keeps the path of a record short
    fn poll_event_or_error(&mut self) -> Poll<()> {
        if self.intent != MembershipIntent::Stay {
            return Poll::Ready(());
        }
        #[cfg(feature = "tokio")]
        self.committer.parked.give_back_if(&mut self.consumer, |_| true);
        let is_done_with_revoked = self.ownership.on_poll();
        if is_done_with_revoked {
            self.committer.auto_commit(&mut self.consumer);
        }
        if self.record_gate == RecordDeliveryGate::EventsUnchecked && !self.ownership.has_event() {
            self.record_gate = RecordDeliveryGate::Open;
        }
        if self.ownership.has_event()
            || (self.record_gate == RecordDeliveryGate::Open && self.consumer.has_buffered_record())
        {
            return Poll::Ready(());
        }
        self.consumer.poll_error()
    }

    /// Like [`poll_ready`](Self::poll_ready), but skips the changes of partitions.
    #[inline]
    pub(crate) fn poll_record_ready(&mut self) -> Poll<()> {
        loop {
            let result = self.poll_ready();
            if !self.has_partition_event() {
                return result;
            }
            let skipped = self.ownership.take_event(&mut self.consumer);
            if skipped.is_none() {
                return result;
            }
        }
    }

    /// Whether the next event is a change of partitions.
    pub(crate) fn has_partition_event(&self) -> bool {
        self.ownership.has_event() && self.intent == MembershipIntent::Stay
    }

    /// Returns the event or the error that [`poll_ready`](Self::poll_ready) has found.
    pub(crate) fn take_event(&mut self) -> Result<Event<'_>, ConsumeError> {
        if self.has_partition_event() {
            let cause = self.context().last_error_or_timeout();
            return self.ownership.take_event(&mut self.consumer).ok_or(cause.into());
        }
        self.take_record().map(Event::Record)
    }

    /// Returns the record or the error that [`poll_record_ready`](Self::poll_record_ready) has found.
    #[inline(always)]
    pub(crate) fn take_record(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        self.check_not_closing()?;
        self.committer.on_record_started(&mut self.consumer);
        self.consumer.deliver_next()
    }

    /// Asks for no more records until the next poll.
    pub(crate) fn stop_fetching(&mut self) {
        self.wants_records = false;
    }

    /// Gives up the records of a [`ConsumeError::Unreadable`], and continues after them. Other errors change nothing.
    ///
    /// If the cause [`is_configuration`](crate::consumer::Unreadable::is_configuration), the records are intact, so correct the
    /// configuration instead.
    pub fn skip(&mut self, error: &ConsumeError) {
        self.consumer.skip(error);
    }
}

/// Moving in a partition. The effect of each call lasts until the member gives up the partition.
impl GroupConsumer<'_> {
    /// Continues a partition at another position.
    ///
    /// # Errors
    ///
    /// The start is negative, or the partition is revoked or not assigned.
    pub fn seek(&mut self, topic: &str, partition: i32, start: Start) -> Result<(), Error> {
        let slot = self.prepare_to_move(topic, partition)?;
        self.consumer.start_partition_at(slot, start)?;
        self.committer.forget_latest_record_if(|record_slot| record_slot == slot);
        Ok(())
    }

    /// Stops reading a partition. It keeps its position.
    ///
    /// # Errors
    ///
    /// The partition is revoked or not assigned.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.prepare_to_move(topic, partition)?;
        self.consumer.pause(topic, partition)
    }

    /// Continues reading a paused partition.
    ///
    /// # Errors
    ///
    /// The partition is revoked or not assigned.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.prepare_to_move(topic, partition)?;
        self.consumer.resume(topic, partition)
    }

    /// Finds a partition that the member reads, and discards the records that `serve` has left queued for it.
    fn prepare_to_move(&mut self, topic: &str, partition: i32) -> Result<PartitionSlot, Error> {
        let slot = self.find_partition_if(topic, partition, OwnedPartitions::is_reading)?;
        #[cfg(feature = "tokio")]
        self.committer.parked.give_back_if(&mut self.consumer, |parked| parked == slot);
        Ok(slot)
    }
}

/// Committing.
impl<'m> GroupConsumer<'m> {
    /// Finishes the previous record, and starts to commit the positions of the owned partitions. Positions that have not
    /// moved are included once a minute, which keeps them from expiring.
    ///
    /// # Errors
    ///
    /// The consumer is closed.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.check_not_closing()?;
        self.finish_record();
        self.commit_finished()
    }

    /// Keeps the latest record unfinished until its [`Marker`] is marked, while you go on receiving. Commits stop before the first
    /// unmarked record of each partition. A rebalance does not wait for markers, so the next owner gets the unmarked records again.
    ///
    /// # Errors
    ///
    /// There is no unfinished record. Call it once, right after receiving a record.
    #[cfg(feature = "std")]
    pub fn defer(&mut self) -> Result<Marker, Error> {
        self.committer.defer_record(&self.consumer).ok_or(Invalid::NothingToDefer.into())
    }

    pub(crate) fn finish_record(&mut self) {
        self.committer.finish_record();
    }

    /// Like [`commit`](Self::commit), but leaves out an unfinished record.
    pub(crate) fn commit_finished(&mut self) -> Result<(), Error> {
        self.check_not_closing()?;
        self.stop_fetching();
        self.committer.start_manual_commit(&mut self.consumer);
        self.fail_commit_if_partitions_lost();
        self.committer.add_positions_to_commit(&mut self.consumer);
        Ok(())
    }

    /// Fails the commit that has just been started if partitions were lost since the latest poll.
    fn fail_commit_if_partitions_lost(&mut self) {
        if self.ownership.has_unseen_loss() {
            self.consumer.offsets().fail_commit(Error::PartitionsLost);
        }
    }

    /// Makes the next commit include the positions that have not moved.
    #[cfg(feature = "std")]
    pub(crate) fn include_unchanged_positions_in_next_commit(&mut self) {
        self.committer.include_unchanged_positions();
    }

    /// Whether a commit has yet to end.
    #[cfg(feature = "std")]
    pub(crate) fn is_committing(&mut self) -> bool {
        self.consumer.offsets().has_started_commit()
    }

    /// Moves back to the unfinished record, so that it is handed over again.
    #[cfg(feature = "std")]
    pub(crate) fn rewind_to_unfinished_record(&mut self) {
        if let Some((slot, position)) = self.committer.unfinished_record() {
            let result = self.consumer.start_partition_at(slot, Start::Offset(position.offset));
            debug_assert!(result.is_ok(), "a record's offset should be a valid start");
            self.finish_record();
        }
    }

    /// Starts to commit, for one partition, the offset of the next record to process. The partition's position does not change,
    /// so an automatic commit would overwrite the committed offset.
    ///
    /// # Errors
    ///
    /// The offset is negative, the member does not own the partition, or the consumer is closed. After a loss, the error for a
    /// partition that is not owned is [`Error::PartitionsLost`], until the poll that follows the last [`Event::Lost`].
    pub fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        self.check_not_closing()?;
        let owned = self.find_partition_if(topic, partition, OwnedPartitions::is_owned);
        owned.map_err(|error| if self.ownership.is_reporting_loss() { Error::PartitionsLost } else { error })?;
        self.consumer.commit_offset(topic, partition, offset)?;
        self.stop_fetching();
        self.committer.start_manual_commit(&mut self.consumer);
        Ok(())
    }

    /// Removes and returns the result of your latest commit, once there is one. It is [`Error::PartitionsLost`] if the member has
    /// lost partitions since the latest poll. During an outage, the commit is retried until it has a result or the partitions are
    /// lost.
    pub fn commit_result(&mut self) -> Option<Result<(), Error>> {
        self.committer.take_manual_result()
    }

    /// Finds a partition, and fails unless `is_allowed` returns `true` for it.
    fn find_partition_if(
        &self,
        topic: &str,
        partition: i32,
        is_allowed: fn(&OwnedPartitions<'m>, PartitionSlot) -> bool,
    ) -> Result<PartitionSlot, Error> {
        let slot = self.consumer.find_partition(topic, partition)?;
        if is_allowed(&self.ownership, slot) { Ok(slot) } else { Err(Invalid::Unassigned.into()) }
    }
}

#[cfg(feature = "std")]
impl<'m> crate::cluster::ClusterClient<'m> for GroupConsumer<'m> {
    fn as_brokers(&self) -> &crate::cluster::Brokers<'m> {
        self.consumer.as_brokers()
    }

    fn as_brokers_mut(&mut self) -> &mut crate::cluster::Brokers<'m> {
        self.consumer.as_brokers_mut()
    }

    fn broker_message(&self) -> Option<kafka_view::Str<'_>> {
        self.error_message()
    }

    fn blocked_partition(&self) -> Option<crate::cluster::BlockedPartition<'_>> {
        self.as_brokers().leaderless_partition(|slot| self.ownership.is_owned(slot))
    }
}

impl<'m> Machine<'m> for GroupConsumer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.begin_step_and_sync_ownership(now);
        self.commit_and_send_heartbeat();
        self.gate_records_and_fetch(self.ownership.is_revoking());
        self.end_step()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.consumer.socket(index)
    }
}

/// The parts of a step.
impl GroupConsumer<'_> {
    /// Starts the step, and updates which partitions the member owns before anything is committed. Ownership changes if a topic
    /// was recreated, a heartbeat response has arrived, or the session has timed out.
    pub(super) fn begin_step_and_sync_ownership(&mut self, now: Time) {
        let GroupConsumer { consumer, ownership, heartbeats, committer, long_jobs, .. } = self;
        consumer.begin_step(now, AssignedBy::Coordinator, |recreated| ownership.mark_lost(recreated));
        ownership.apply_changes(consumer);
        committer.forget_latest_record_if(|slot| !ownership.is_owned(slot));
        heartbeats.record_step_delay(self.next_step_at, consumer.context().now());
        let session = heartbeats.receive_response(consumer, ownership, self.intent);
        if session == GroupSessionChange::LostDuringJob {
            long_jobs.on_session_lost(consumer, committer.latest_record());
        }
        ownership.apply_changes(consumer);
        let session = heartbeats.rejoin_if_session_expired(consumer.brokers(), ownership);
        if session == GroupSessionChange::LostDuringJob {
            long_jobs.on_session_lost(consumer, committer.latest_record());
        }
        ownership.apply_changes(consumer);
        #[cfg(feature = "tokio")]
        committer.parked.follow_ownership(consumer, ownership);
    }

    /// Commits, releases the partitions that have waited for the commit, and sends a heartbeat if one is due.
    pub(super) fn commit_and_send_heartbeat(&mut self) {
        let GroupConsumer { consumer, ownership, heartbeats, committer, .. } = self;
        committer.forget_latest_record_if(|slot| !ownership.is_owned(slot));
        if self.intent == MembershipIntent::Stay {
            committer.auto_commit_if_due(consumer);
        }
        let is_membership_rejected = consumer.advance_offset_requests(heartbeats.member());
        if committer.poll_commit_finished(consumer).is_ready() {
            if self.intent == MembershipIntent::FinishBeforeLeaving {
                ownership.release_all(consumer);
                self.intent = MembershipIntent::Leave;
            } else {
                ownership.release_revoked(consumer);
            }
        }
        let has_freed_slot = ownership.take_has_freed_slot();
        if has_freed_slot || is_membership_rejected {
            heartbeats.request_urgent_heartbeat();
        }
        heartbeats.send_if_due(consumer, ownership, self.intent);
    }

    /// Decides whether records have to wait for a heartbeat or for the release of partitions. Then it fetches, unless fetching
    /// would delay the requests to the coordinator.
    pub(super) fn gate_records_and_fetch(&mut self, awaits_revocation_commit: bool) {
        let GroupConsumer { consumer, heartbeats, .. } = self;
        let is_releasing_partitions = awaits_revocation_commit || self.intent != MembershipIntent::Stay;
        let are_records_blocked = is_releasing_partitions
            || match heartbeats.timeliness(consumer.context()) {
                HeartbeatTimeliness::OnTime => false,
                HeartbeatTimeliness::Late => {
                    consumer.is_blocked_by_leader_request(heartbeats.member().heartbeat_socket())
                }
                HeartbeatTimeliness::Urgent => true,
            };
        self.record_gate =
            if are_records_blocked { RecordDeliveryGate::Blocked } else { RecordDeliveryGate::EventsUnchecked };
        // An empty buffer is refilled even while records wait for a heartbeat. Otherwise, slow heartbeats could take every turn
        // on a shared socket.
        let may_fetch = !is_releasing_partitions && (!are_records_blocked || !consumer.has_buffered_record());
        consumer.set_wants_records(self.wants_records && may_fetch);
        let may_block_coordinator = are_records_blocked && !consumer.brokers().has_control_connections();
        let when_full = if may_block_coordinator { WhenBufferFull::Skip } else { WhenBufferFull::Wait };
        consumer.advance_leader_requests(when_full);
    }

    /// Ends the step, and returns when the next step is due.
    pub(super) fn end_step(&mut self) -> u64 {
        #[cfg(feature = "std")]
        self.end_failure_after_failover();
        #[cfg(feature = "std")]
        if let Some(observe) = self.observer.take_if_due(self.consumer.context()) {
            observe(self);
            self.observer.set(observe);
        }
        self.next_step_at = self.consumer.end_step();
        self.next_step_at
    }

    #[cfg(feature = "std")]
    fn end_failure_after_failover(&mut self) {
        let (brokers, coordinator) = self.consumer.brokers_and_coordinator();
        brokers.end_failure_after_failover(coordinator.node(), |slot| self.ownership.is_owned(slot));
    }

    /// Makes the next poll take its slow path, which gives back the parked records.
    #[cfg(feature = "tokio")]
    pub(super) fn on_serve_ended(&mut self) {
        self.stop_fetching();
        if self.record_gate == RecordDeliveryGate::Open {
            self.record_gate = RecordDeliveryGate::EventsUnchecked;
        }
    }

    /// Whether the latest step has decided that records have to wait.
    #[cfg(feature = "tokio")]
    pub(super) fn are_records_blocked(&self) -> bool {
        self.record_gate == RecordDeliveryGate::Blocked
    }
}

impl fmt::Debug for GroupConsumer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GroupConsumer(epoch {}, {} partitions)", self.member_epoch(), self.partitions().count())
    }
}
