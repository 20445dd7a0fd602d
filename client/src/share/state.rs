//! The public face of the share consumer, and its round.

use super::config::ShareConfig;
use super::demand::Demand;
use super::handover::{Acquired, Handover};
use super::heartbeat;
use super::memory::Memory;
use super::receipt::{Acknowledged, Receipt};
use super::request::{self, MIN_REQUEST_LEN};
use super::response::Responses;
use super::sessions::Sessions;
use crate::cluster::{Brokers, Cluster, Context, Coverage, Topics};
use crate::connection::LoginFailure;
use crate::coordination::{Intent, MAX_TOPICS, Membership};
use crate::error::{Error, Invalid, Resource};
use crate::fetched::{AssignedBy, ConsumeError, TopicName};
use crate::machine::{Machine, Socket};
use crate::slot::slots_from;
use crate::time::Time;
use core::fmt;
use core::task::Poll;
use kafka_view::Str;
use kafka_view::compression::Decompressor;
use kafka_view::share::AcknowledgeType;

/// A sans-IO member of a share group. Drive it as a [`Machine`].
///
/// After each advance, [`poll`](Self::poll) for records, [`acknowledge`](Self::acknowledge) them, and take all results
/// from [`acknowledged`](Self::acknowledged). It hands over a record only if this member has acquired it, and the checksum of
/// its batch has matched.
pub struct ShareConsumer<'m> {
    /// Whether the next job waits for a renewal, or until the acknowledgements of earlier jobs have been written.
    is_held_back: bool,
    /// Whether it leaves the group without waiting for its sessions to close.
    is_abandoned: bool,
    /// The revision of the topics that the resting partitions agree with.
    revision: Option<u64>,
    demand: Demand,
    cluster: Cluster<'m>,
    sessions: Sessions<'m>,
    member: Membership,
    handover: Handover,
    responses: Responses,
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
        Resource::RequestBuffer.check(config.client.request_buffer_len, needed)?;
        let (mut cluster, sessions) = memory.divide(config, entropy)?;
        for topic in config.topics {
            cluster.brokers.topics.add(topic, Coverage::Chosen)?;
        }
        Ok(ShareConsumer {
            is_held_back: false,
            is_abandoned: false,
            revision: None,
            demand: Demand::new(config.may_grow()),
            member: Membership::new(&mut cluster.brokers.context),
            cluster,
            sessions,
            handover: Handover::NEW,
            responses: Responses::new(),
        })
    }

    /// Lets the consumer read compressed batches. Only `Memory::on_heap` has a decompressor of its own.
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.sessions.fetcher.set_decompressor(decompressor);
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

    /// The coordinator's explanation for the latest heartbeat that it refused, such as one for a group that is full.
    ///
    /// The text is truncated to 1,024 bytes on a host, and to 80 on a microcontroller.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.member.error_message()
    }

    /// How long a lock lasts from its acquisition or renewal, once a broker has said so.
    #[must_use]
    pub fn lock_timeout_ms(&self) -> Option<u32> {
        Some(self.sessions.lock_ms()).filter(|lock_ms| *lock_ms > 0)
    }

    /// The whole name of the topic in an error.
    #[must_use]
    pub fn topic(&self, name: &TopicName) -> &str {
        name.resolve(self.topics())
    }

    pub(crate) fn context(&mut self) -> &mut Context<'m> {
        &mut self.cluster.brokers.context
    }

    pub(super) fn topics(&self) -> &Topics<'m> {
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

    /// The assigned topics and partitions. Other members may have the same ones.
    pub fn assignment(&self) -> impl Iterator<Item = (&str, i32)> {
        let assigned = self.topics().partitions().filter(|(slot, _)| self.sessions.partitions[*slot].is_assigned());
        assigned.map(|(_, found)| (self.topics().name(found.topic), found.index))
    }

    /// Starts to send the remaining acknowledgements, close the sessions and leave the group. The brokers release all other
    /// records of this member. An outage is retried without limit, so set a deadline of your own.
    pub fn close(&mut self) {
        self.demand.close();
    }

    /// Like [`close`](Self::close), but waits for no response before it asks to leave.
    #[cfg(feature = "alloc")]
    pub(crate) fn abandon(&mut self) {
        self.close();
        self.is_abandoned = true;
        self.member.abandon_heartbeat(&mut self.cluster.brokers);
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.demand.is_closing()
    }

    /// Whether [`close`](Self::close) has finished, and all results have been taken.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.is_closing() && self.sessions.count() == 0 && !self.member.has_joined() && self.is_flushed()
    }

    fn intent(&self) -> Intent {
        match self.is_closing() {
            false => Intent::Stay,
            true if self.sessions.count() > 0 && !self.is_abandoned => Intent::Finish,
            true => Intent::Leave,
        }
    }
}

/// Taking and acknowledging records.
impl ShareConsumer<'_> {
    /// Takes the next record. Unless you acknowledge it before its lock expires, it is delivered again.
    /// After `None`, advance the consumer. It may have records, but first send what must not wait for another job.
    ///
    /// # Errors
    ///
    /// After [`ConsumeError::Unreadable`], you hold the records: see [`unreadable`](Self::unreadable). After other errors, the
    /// consumer tries again with a backoff.
    pub fn poll(&mut self) -> Result<Option<Acquired<'_>>, ConsumeError> {
        if self.poll_ready().is_ready() { self.take().map(Some) } else { Ok(None) }
    }

    /// Ready if [`poll`](Self::poll) returns a record or an error. If not, the consumer acquires records.
    pub fn poll_ready(&mut self) -> Poll<()> {
        let (brokers, sessions, demand) = (&mut self.cluster.brokers, &mut self.sessions, &mut self.demand);
        let result = match self.handover.poll_record(brokers, sessions, demand) {
            Poll::Ready(()) if !self.is_held_back && !demand.pace.needs_round() => Poll::Ready(()),
            _ => sessions.fetcher.next_error.poll(&mut brokers.context),
        };
        demand.set_wants_records(result.is_pending());
        result
    }

    /// Whether [`poll_ready`](Self::poll_ready) is ready.
    #[deprecated = "use `poll_ready`, whose name shows that it makes the consumer acquire records"]
    pub fn is_ready(&mut self) -> bool {
        self.poll_ready().is_ready()
    }

    /// Takes what [`poll_ready`](Self::poll_ready) found.
    pub(crate) fn take(&mut self) -> Result<Acquired<'_>, ConsumeError> {
        self.handover.take(&self.cluster.brokers, &mut self.sessions, &mut self.demand)
    }

    /// Tells the next round whether the application is waiting for a record, without a poll.
    pub(crate) fn set_wants_records(&mut self, wants_records: bool) {
        self.demand.set_wants_records(wants_records);
    }

    /// Takes the receipt for the latest [`ConsumeError::Unreadable`]. Reject it, or release it to a member that can read it.
    /// A record that is [too large](super::Unreadable::TooLarge) can be [read in pieces](super::PieceReader).
    pub fn unreadable(&mut self) -> Option<Receipt> {
        self.handover.take_unreadable()
    }

    /// Queues an acknowledgement. It is sent before the next record is handed over. If recent jobs took under a
    /// millisecond, it waits for the next fetch instead, or for at most 200 ms if none is in flight.
    ///
    /// Accept, release or reject each receipt once, in any order. Before that, you can renew its lock. An acknowledgement
    /// replaces one for the same offset that is still queued, and only the later one gets a result.
    ///
    /// # Errors
    ///
    /// `kind` is none of these four, or the broker cannot renew. If you hold several receipts or have left a result, it
    /// can also be [`Error::Full`]: advance the consumer, take the results, and repeat the call.
    pub fn acknowledge(&mut self, receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error> {
        if !(AcknowledgeType::ACCEPT.0..=AcknowledgeType::RENEW.0).contains(&kind.0) {
            return Err(Invalid::AcknowledgeType.into());
        }
        self.handover.acknowledge(&mut self.sessions, receipt, kind)
    }

    /// Takes the next result. A session waits until all of its results have been taken.
    pub fn acknowledged(&mut self) -> Option<Acknowledged<'_>> {
        self.handover.take_result(&self.cluster.brokers.topics, &mut self.sessions)
    }

    /// Sends the queued acknowledgements without delay, and acquires no records until the next poll.
    pub fn flush(&mut self) {
        self.demand.flush();
    }

    /// Whether all of its acknowledgements have been reported.
    #[must_use]
    pub fn is_flushed(&self) -> bool {
        self.handover.is_flushed(&self.sessions)
    }
}

impl<'m> ShareConsumer<'m> {
    /// Does a round. A request that is not the consumer's own gets its turn in `first`.
    pub(super) fn round(&mut self, now: Time, first: impl FnOnce(&mut Brokers<'m>, &mut Sessions<'m>)) -> u64 {
        self.cluster.begin(now);
        self.begin();
        first(&mut self.cluster.brokers, &mut self.sessions);
        self.receive();
        self.send();
        self.cluster.end()
    }

    pub(super) fn sessions(&self) -> &Sessions<'m> {
        &self.sessions
    }

    pub(super) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    fn begin(&mut self) {
        let (brokers, sessions) = (&mut self.cluster.brokers, &mut self.sessions);
        if self.revision.is_none() || self.revision != brokers.topics.revision() {
            sessions.wake_all(); // leaders may have moved
        }
        sessions.fetcher.next_error.check_topics(brokers, AssignedBy::Coordinator);
        self.revision = brokers.topics.revision();
        for slot in sessions.partitions.active() {
            let _ = brokers.context.poll_timer(sessions.fetcher.cursors[slot].backoff.until()); // for the wake-up
        }
    }

    fn receive(&mut self) {
        let (brokers, sessions, demand) = (&mut self.cluster.brokers, &mut self.sessions, &mut self.demand);
        demand.pace.update(brokers.context.now(), demand.wants_records());
        if let Some(intake) = demand.intake.get_mut() {
            intake.update(brokers.context.now(), sessions.has_deliverable());
        }
        for socket in sessions.sockets.slots() {
            self.responses.receive(brokers, sessions, demand, socket);
            sessions.check(brokers, demand, socket);
        }
    }

    fn send(&mut self) {
        let intent = self.intent();
        let (brokers, sessions, demand) = (&mut self.cluster.brokers, &mut self.sessions, &mut self.demand);
        heartbeat::advance(&mut self.member, brokers, sessions, intent);
        let mut walk = sessions.partitions.walk();
        while let Some(slot) = walk.next(&sessions.partitions) {
            sessions.check_locks(&mut brokers.context, demand, slot);
        }
        let may_block = demand.intake.get().is_some() && sessions.fetcher.field.buffer.front().is_some();
        let _ = self.handover.poll_record(brokers, sessions, demand); // for the gaps and releases that it queues
        if may_block && sessions.fetcher.field.buffer.front().is_none() {
            brokers.context.wake(); // for a response that waits for an empty buffer
        }
        if self.handover.is_flushed(sessions) {
            demand.flushed();
        }
        let mut walk = sessions.partitions.walk();
        while let Some(slot) = walk.next(&sessions.partitions) {
            sessions.place(brokers, demand, slot);
        }
        self.is_held_back = false;
        for socket in slots_from(demand.pace.next_socket(), sessions.sockets.len()) {
            request::send(brokers, sessions, demand, self.member.id(), socket);
            self.is_held_back |= sessions.guard(brokers, demand, socket);
        }
        if self.handover.has_result(sessions) {
            brokers.context.wake(); // work continues once the application has taken the results
        }
        sessions.retire(brokers);
    }
}

impl<'m> Machine<'m> for ShareConsumer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.round(now, |_, _| ())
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
