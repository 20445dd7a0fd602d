//! The public interface of the share consumer.
//!
//! Each step receives the responses of all sessions, keeps up the heartbeats, checks the locks, and sends the next requests. It
//! visits only the *active* partitions, which have pending work. A *job* is the application's work on one record.

use super::application::ApplicationState;
use super::collector::{Acquired, ShareRecordCollector};
use super::config::ShareConfig;
use super::heartbeat;
use super::job_time::JobTimeEstimator;
use super::memory::Memory;
use super::receipt::{Acknowledged, Receipt};
use super::request::{self, MIN_REQUEST_LEN};
use super::response;
use super::sessions::ShareSessions;
use super::share_fetch_reader::ShareFetchReader;
use super::start_offset::StartOffsetCheck;
use crate::cluster::{Brokers, Cluster, Context, CoordinatorFinder, PartitionScope, TopicCache};
use crate::connection::LoginFailure;
use crate::coordination::{MAX_TOPICS, Membership, MembershipIntent};
use crate::error::{Error, Invalid, Resource};
use crate::fetched::{AssignedBy, ConsumeError, PerLane, TopicName};
use crate::machine::{Machine, Socket};
#[cfg(feature = "std")]
use crate::observer::Observer;
use crate::platform::IS_HOST;
use crate::slot::slots_wrapping_from;
use crate::time::Time;
use core::fmt;
use core::task::Poll;
use kafka_view::Str;
use kafka_view::compression::Decompressor;
use kafka_view::share::AcknowledgeType;

/// A sans-IO member of a share group. Drive it as a [`Machine`].
///
/// After each advance, [`poll`](Self::poll) for records, [`acknowledge`](Self::acknowledge) them, and take all results
/// from [`acknowledged`](Self::acknowledged). The consumer hands over a record only if this member has acquired it, and the
/// checksum of its batch has matched.
///
/// The member joins only once the group has chosen its `share.auto.offset.reset`. Until then, it reports [`Invalid::StartOffset`].
/// To read that setting, it needs the ACL `DescribeConfigs` for the group.
pub struct ShareConsumer<'m> {
    /// Whether the next job waits for a renewal, or until the acknowledgements of earlier jobs have been written.
    is_next_job_delayed: bool,
    /// Whether the member leaves the group without waiting for its sessions to close.
    is_abandoned: bool,
    /// The revision of the topics at the start of the latest step. When the revision changes, all partitions are activated,
    /// because their leaders may have moved.
    topics_revision: Option<usize>,
    app: ApplicationState,
    cluster: Cluster<'m>,
    sessions: ShareSessions<'m>,
    member: Membership,
    coordinator: CoordinatorFinder,
    start_offset: StartOffsetCheck,
    collector: ShareRecordCollector,
    fetch_readers: PerLane<ShareFetchReader>,
    #[cfg(feature = "std")]
    pub(crate) observer: Observer<dyn Fn(&ShareConsumer<'_>) + Send>,
}

impl<'m> ShareConsumer<'m> {
    /// Creates a member that joins its group. `entropy` must be unpredictable: it seeds the member ID, jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m ShareConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        if config.group.is_empty() {
            return Err(Invalid::Group.into());
        }
        if !(1..=MAX_TOPICS).contains(&config.topics.len()) {
            return Err(Invalid::Subscription.into());
        }
        if config.max_records == 0 {
            return Err(Invalid::MaxRecords.into());
        }
        let needed = MIN_REQUEST_LEN + config.client.client_id.len() + config.group.len();
        Resource::RequestBuffer.check_capacity(config.client.request_buffer_len, needed)?;
        let (mut cluster, sessions) = memory.divide(config, entropy)?;
        for topic in config.topics {
            cluster.brokers.topics.find_or_add_topic(topic, PartitionScope::Selected)?;
        }
        let job_time = if config.allows_whole_batches() {
            JobTimeEstimator::with_history()
        } else {
            JobTimeEstimator::WITHOUT_HISTORY
        };
        Ok(ShareConsumer {
            is_next_job_delayed: false,
            is_abandoned: false,
            topics_revision: None,
            app: ApplicationState::new(job_time, config.release_pause_ms),
            member: Membership::new(&mut cluster.brokers.context),
            cluster,
            sessions,
            collector: ShareRecordCollector::NEW,
            fetch_readers: PerLane::default(),
            coordinator: CoordinatorFinder::NEW,
            start_offset: StartOffsetCheck::NEW,
            #[cfg(feature = "std")]
            observer: Observer::NONE,
        })
    }

    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.sessions.fetcher.set_decompressor(decompressor);
    }

    /// The latest error of any kind, such as an outage that the consumer is waiting out. It is [`Error::JobsReleased`] or
    /// [`Error::JobsUnacknowledged`] while the consumer pauses between records, unless the cluster is failing too. Without `std`,
    /// it takes up to two pauses to show such a failure.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.brokers.context.current_error().or(self.slowdown_error()).or(self.cluster.last_error())
    }

    fn slowdown_error(&self) -> Option<Error> {
        self.app.slowdown.error(self.cluster.brokers.context.now())
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what the broker expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.cluster.login_failure()
    }

    /// The coordinator's explanation for the latest heartbeat that it refused, such as one for a group that is full.
    ///
    /// The text is truncated to 1,024 bytes on a host, and to 80 on a microcontroller.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.member.error_message()
    }

    /// How long a lock lasts from its acquisition or renewal, once a broker has reported the duration.
    #[must_use]
    pub fn lock_timeout_ms(&self) -> Option<u32> {
        Some(self.sessions.lock_ms()).filter(|lock_ms| *lock_ms > 0)
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        name.full_name(self.topics())
    }

    /// The error that the next poll returns, if one is waiting.
    #[cfg(feature = "std")]
    pub(crate) fn next_error(&self) -> Option<&ConsumeError> {
        self.sessions.fetcher.next_error.peek()
    }

    #[cfg(feature = "std")]
    pub(crate) fn config(&self) -> &ShareConfig<'m> {
        self.sessions.config()
    }

    pub(crate) fn context(&mut self) -> &mut Context<'m> {
        &mut self.cluster.brokers.context
    }

    pub(super) fn topics(&self) -> &TopicCache<'m> {
        &self.cluster.brokers.topics
    }
}

/// Membership.
impl ShareConsumer<'_> {
    /// The ID under which the group lists this member.
    #[must_use]
    pub fn member_id(&self) -> &str {
        self.member.id().to_str().unwrap_or_default()
    }

    /// The member's epoch, which grows when the group changes. It is 0 while the member is joining.
    #[must_use]
    pub fn member_epoch(&self) -> i32 {
        self.member.epoch()
    }

    /// When the latest heartbeat was sent.
    #[cfg(feature = "std")]
    pub(crate) fn heartbeat_sent_at(&self) -> u64 {
        self.member.heartbeat_sent_at()
    }

    /// The assigned topics and partitions. Other members may have the same ones.
    pub fn assignment(&self) -> impl Iterator<Item = (&str, i32)> {
        let assigned = self.topics().partitions().filter(|(slot, _)| self.sessions.partitions[*slot].is_assigned());
        assigned.map(|(_, partition)| (self.topics().name(partition.topic), partition.index))
    }

    /// Starts to send the remaining acknowledgements, close the sessions and leave the group. The brokers release all other
    /// records of this member. An outage is retried without limit, so set a deadline of your own.
    pub fn close(&mut self) {
        self.app.start_closing();
    }

    /// Like [`close`](Self::close), but waits for no response before it asks to leave.
    #[cfg(feature = "std")]
    pub(crate) fn abandon(&mut self) {
        self.close();
        self.is_abandoned = true;
        self.member.abandon_heartbeat(&mut self.cluster.brokers);
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.app.is_closing()
    }

    /// Whether [`close`](Self::close) has finished, and all results have been taken.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.is_closing() && self.sessions.open_session_count() == 0 && !self.member.has_joined() && self.is_flushed()
    }

    fn membership_intent(&self) -> MembershipIntent {
        if !self.is_closing() {
            MembershipIntent::Stay
        } else if self.sessions.open_session_count() > 0 && !self.is_abandoned {
            MembershipIntent::FinishBeforeLeaving
        } else {
            MembershipIntent::Leave
        }
    }
}

/// Receiving and acknowledging records.
impl ShareConsumer<'_> {
    /// Returns the next record. Unless you acknowledge it before its lock expires, it is delivered again. `None` can also
    /// mean that requests must be sent before the next record, so advance the consumer and poll again.
    ///
    /// # Errors
    ///
    /// After [`ConsumeError::Unreadable`], you hold the records: see [`unreadable`](Self::unreadable). After other errors, the
    /// consumer tries again with a backoff.
    pub fn poll(&mut self) -> Result<Option<Acquired<'_>>, ConsumeError> {
        if self.poll_ready().is_ready() { self.take_record().map(Some) } else { Ok(None) }
    }

    /// Ready if [`poll`](Self::poll) returns a record or an error. Otherwise, the call makes the consumer acquire records.
    pub fn poll_ready(&mut self) -> Poll<()> {
        let brokers = &mut self.cluster.brokers;
        let has_record = self.collector.poll_record(brokers, &mut self.sessions, &mut self.app).is_ready();
        let result = if has_record && !self.is_next_job_delayed && !self.app.job_time.should_step_before_next_job() {
            Poll::Ready(())
        } else {
            self.sessions.fetcher.next_error.poll(&mut brokers.context)
        };
        self.app.set_wants_records(result.is_pending());
        result
    }

    /// Returns the record or the error that [`poll_ready`](Self::poll_ready) has found.
    pub(crate) fn take_record(&mut self) -> Result<Acquired<'_>, ConsumeError> {
        self.collector.take_record(&self.cluster.brokers, &mut self.sessions, &mut self.app)
    }

    /// Tells the next step whether the application is waiting for a record, without a poll.
    pub(crate) fn set_wants_records(&mut self, wants_records: bool) {
        self.app.set_wants_records(wants_records);
    }

    /// Sets how many jobs can run while the consumer keeps running, or `None` if jobs run between its calls.
    #[cfg(feature = "tokio")]
    pub(crate) fn set_concurrency(&mut self, limit: Option<u32>) {
        self.app.job_time.set_concurrency(limit, self.cluster.brokers.context.now());
    }

    #[cfg(feature = "tokio")]
    pub(crate) fn on_concurrent_job_ended(&mut self, now: Time) {
        self.app.job_time.on_concurrent_job_ended(now.uptime());
    }

    /// The topic, partition and offset of a receipt's record.
    #[cfg(feature = "tokio")]
    pub(crate) fn locate(&self, receipt: Receipt) -> (&str, i32, i64) {
        (receipt.topic(self.topics()), receipt.partition(), *receipt.offsets().start())
    }

    /// Returns the receipt for the latest [`ConsumeError::Unreadable`], once. Reject or release the records if they are corrupt.
    ///
    /// If the cause [`is_configuration`](super::Unreadable::is_configuration), the records are intact, so [`close`](Self::close)
    /// the consumer. Do not restart automatically, because each start uses a delivery. The exception is a record that is
    /// [too large](super::Unreadable::TooLarge), if you can [read it in pieces](super::PieceReader).
    pub fn unreadable(&mut self) -> Option<Receipt> {
        self.collector.take_unreadable_receipt()
    }

    /// Queues an acknowledgement. If your records take a millisecond or more, it is sent before the next record is handed
    /// over, unless they take less than two round trips and a request is in flight. With quicker records, it goes with the next
    /// fetch, or within 200 ms if no fetch is in flight.
    ///
    /// Accept, release or reject each receipt once, in any order. Before that, you can renew its lock. An acknowledgement
    /// replaces one for the same offset that is still queued, and only the later one gets a result. Many releases in a row
    /// [slow the consumer down](ShareConfig::release_pause_ms), and so do many records that you never acknowledge.
    ///
    /// # Errors
    ///
    /// `kind` is not accept, release, reject or renew, or it is renew and the broker does not support renewals. If you hold
    /// several receipts or have not taken a result, the error can also be [`Error::Full`]: advance the consumer, take the
    /// results, and repeat the call.
    pub fn acknowledge(&mut self, receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error> {
        if !(AcknowledgeType::ACCEPT.0..=AcknowledgeType::RENEW.0).contains(&kind.0) {
            return Err(Invalid::AcknowledgeType.into());
        }
        self.collector.acknowledge(&mut self.sessions, receipt, kind)?;
        self.app.on_acknowledged(&receipt, kind, self.cluster.brokers.context.now());
        Ok(())
    }

    /// Removes and returns the next result of an acknowledgement. A session waits until all of its results have been taken.
    pub fn acknowledged(&mut self) -> Option<Acknowledged<'_>> {
        self.collector.take_ack_result(&self.cluster.brokers.topics, &mut self.sessions)
    }

    /// Sends the queued acknowledgements without delay, and acquires no records until the next poll.
    pub fn flush(&mut self) {
        self.app.start_flushing();
    }

    /// Whether the results of all acknowledgements have been taken.
    #[must_use]
    pub fn is_flushed(&self) -> bool {
        self.collector.is_flushed(&self.sessions)
    }
}

/// The parts of a step.
impl<'m> ShareConsumer<'m> {
    /// Runs one step, and returns when the next one is due. `first` runs before the consumer reads its responses, so that a
    /// `PieceReader` can send and receive its own Fetch.
    pub(super) fn step(
        &mut self,
        now: Time,
        before_responses: impl FnOnce(&mut Brokers<'m>, &mut ShareSessions<'m>),
    ) -> u64 {
        self.cluster.begin_step(now);
        self.track_metadata_and_backoffs();
        before_responses(&mut self.cluster.brokers, &mut self.sessions);
        self.receive_responses();
        self.advance_membership();
        self.renew_or_give_up_locks();
        self.queue_gaps_and_releases();
        self.attach_or_detach_partitions();
        self.send_requests();
        if self.collector.has_ack_result(&self.sessions) {
            self.context().wake_now(); // work continues once the application has taken the results
        }
        self.sessions.deactivate_idle_partitions(&self.cluster.brokers);
        self.sessions.fetcher.next_error.fail_if_corrupt(&self.cluster.brokers.context);
        #[cfg(feature = "std")]
        self.end_failure_after_failover();
        #[cfg(feature = "std")]
        if let Some(observe) = self.observer.take_if_due(&mut self.cluster.brokers.context) {
            observe(self);
            self.observer.set(observe);
        }
        self.cluster.end_step()
    }

    pub(super) fn sessions(&self) -> &ShareSessions<'m> {
        &self.sessions
    }

    pub(super) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    /// Activates all partitions if their leaders may have moved, and asks for a step at the end of each backoff.
    fn track_metadata_and_backoffs(&mut self) {
        let brokers = &mut self.cluster.brokers;
        if self.topics_revision != Some(brokers.topics.revision()) {
            self.sessions.activate_all_partitions();
        }
        self.sessions.fetcher.next_error.report_missing_topics(brokers, AssignedBy::Coordinator);
        self.topics_revision = Some(brokers.topics.revision());
        for slot in self.sessions.partitions.active_slots() {
            let _ = brokers.context.poll_timer(self.sessions.fetcher.cursors[slot].backoff.ends_at());
        }
    }

    fn receive_responses(&mut self) {
        let brokers = &mut self.cluster.brokers;
        let is_waiting = self.app.wants_records();
        self.app.job_time.on_step(brokers.context.now(), is_waiting, || self.sessions.has_record_to_hand_over());
        self.app.slowdown.on_step(brokers.context.now(), self.sessions.lock_ms());
        for socket in self.sessions.sockets.slots() {
            let reader = self.fetch_readers.at(self.sessions.fetcher.store.lane(socket));
            response::receive_session_response(reader, brokers, &mut self.sessions, &mut self.app, socket);
            self.sessions.end_session_if_obsolete(brokers, &self.app, socket);
        }
    }

    fn advance_membership(&mut self) {
        let intent = self.membership_intent();
        let brokers = &mut self.cluster.brokers;
        if self.start_offset.poll(brokers, &mut self.coordinator, self.sessions.config(), intent).is_pending() {
            return;
        }
        heartbeat::advance_heartbeats(
            &mut self.member,
            &mut self.coordinator,
            brokers,
            &mut self.sessions,
            &self.app,
            intent,
        );
    }

    fn renew_or_give_up_locks(&mut self) {
        self.sessions.give_up_overdue_locks(&mut self.cluster.brokers.context, &self.app);
        let mut active = self.sessions.partitions.active_cursor();
        while let Some(slot) = active.next(&self.sessions.partitions) {
            self.sessions.renew_or_give_up_locks(&mut self.cluster.brokers.context, &self.app, slot);
        }
    }

    /// Queues the acknowledgements that the consumer makes itself, for gaps and released records, so that this step can send
    /// them. It also ends a flush once all results have been taken.
    fn queue_gaps_and_releases(&mut self) {
        let buffer_may_block_response = self.app.may_acquire_whole_batches() && self.sessions.has_buffered_records();
        let _ = self.collector.poll_record(&mut self.cluster.brokers, &mut self.sessions, &mut self.app);
        if buffer_may_block_response && !self.sessions.has_buffered_records() {
            self.context().wake_now(); // a response with whole batches may be waiting for an empty buffer
        }
        if self.collector.is_flushed(&self.sessions) {
            self.app.on_flushed();
        }
    }

    fn attach_or_detach_partitions(&mut self) {
        let mut active = self.sessions.partitions.active_cursor();
        while let Some(slot) = active.next(&self.sessions.partitions) {
            self.sessions.attach_or_detach_partition(&mut self.cluster.brokers, &self.app, slot);
        }
    }

    #[cfg(feature = "std")]
    fn end_failure_after_failover(&mut self) {
        let is_assigned = |slot| self.sessions.partitions[slot].is_assigned();
        self.cluster.brokers.end_failure_after_failover(self.coordinator.node(), is_assigned);
    }

    fn send_requests(&mut self) {
        let brokers = &mut self.cluster.brokers;
        self.is_next_job_delayed = false;
        for socket in slots_wrapping_from(self.sessions.first_socket_to_acquire, self.sessions.sockets.len()) {
            request::send_next_session_request(brokers, &mut self.sessions, &mut self.app, self.member.id(), socket);
            self.sessions.keep_connection_while_locked(brokers, socket);
            let is_stalled = IS_HOST && brokers.context.poll_timer(brokers.stalls_at(socket)).is_ready();
            self.is_next_job_delayed |= !is_stalled && self.sessions.should_delay_next_job(brokers, &self.app, socket);
        }
    }
}

#[cfg(feature = "std")]
impl<'m> crate::cluster::ClusterClient<'m> for ShareConsumer<'m> {
    fn as_brokers(&self) -> &crate::cluster::Brokers<'m> {
        &self.cluster.brokers
    }

    fn as_brokers_mut(&mut self) -> &mut crate::cluster::Brokers<'m> {
        &mut self.cluster.brokers
    }

    fn broker_message(&self) -> Option<kafka_view::Str<'_>> {
        self.error_message()
    }

    fn application_error(&self) -> Option<Error> {
        self.slowdown_error()
    }

    fn blocked_partition(&self) -> Option<crate::cluster::BlockedPartition<'_>> {
        self.as_brokers().leaderless_partition(|slot| self.sessions.partitions[slot].is_assigned())
    }
}

impl<'m> Machine<'m> for ShareConsumer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.step(now, |_, _| ())
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.cluster.socket(index)
    }
}

impl fmt::Debug for ShareConsumer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ShareConsumer(epoch {})", self.member_epoch())
    }
}
