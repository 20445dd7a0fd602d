//! Sends ConsumerGroupHeartbeat when the member's [`Membership`] asks for it, and tracks the session that the heartbeats keep
//! alive.
//!
//! Each heartbeat includes all optional fields. The coordinator then repeats the assignment, so a lost response does no harm.

use super::config::GroupConfig;
use super::ownership::OwnedPartitions;
use crate::cluster::{Brokers, Context, RequestSender, SentRequest, TopicCache};
use crate::consumer::Consumer;
use crate::coordination::{
    AssignmentStatus, HeartbeatOutcome, MAX_TOPICS, Membership, MembershipChange, MembershipIntent,
};
use crate::error::Error;
use crate::fetched::saturating_i32;
use crate::slot::{List, SocketSlot};
use crate::time::NEVER;
use kafka_view::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponseView, TopicPartitions,
};
use kafka_view::{ApiKey, ErrorCode, Str};

const API: ApiKey = ApiKey::CONSUMER_GROUP_HEARTBEAT;

/// How long a heartbeat response may wait behind records that the application has not read. A step that is delayed by this
/// much also counts as a stall of the application.
const HEARTBEAT_GRACE_MS: u32 = 1000;

/// A heartbeat for up to this many topics uses smaller arrays on the stack than the largest subscription needs.
const FEW_TOPICS: usize = 8;

/// Keeps up a group consumer's heartbeats, and notices when they are late or the session has expired.
pub(super) struct HeartbeatManager<'m> {
    config: &'m GroupConfig<'m>,
    member: Membership,
    timing: HeartbeatTiming,
    /// Room for the owned partitions in a request.
    partition_indexes: List<'m, i32>,
}

/// When heartbeats were accepted and are expected, and what has delayed them.
struct HeartbeatTiming {
    /// When the latest accepted heartbeat was sent. The coordinator restarted its session timer no earlier than that.
    accepted_heartbeat_sent_at: u64,
    /// The next heartbeat is late unless it has been accepted by this time.
    late_at: u64,
    urgent_heartbeat: UrgentHeartbeatState,
    stall: ApplicationStall,
}

impl HeartbeatTiming {
    fn on_heartbeat_sent(&mut self, context: &Context<'_>) {
        if self.urgent_heartbeat == UrgentHeartbeatState::Unsent {
            self.urgent_heartbeat = UrgentHeartbeatState::Unanswered;
        }
        self.late_at = self.late_at.min(context.time_after_ms(HEARTBEAT_GRACE_MS));
    }

    fn on_heartbeat_accepted(&mut self, sent_at: u64, interval_ms: u32) {
        if self.urgent_heartbeat == UrgentHeartbeatState::Unanswered {
            self.urgent_heartbeat = UrgentHeartbeatState::None;
        }
        if sent_at >= self.stall.ended_at {
            self.stall.ms = 0;
        }
        self.accepted_heartbeat_sent_at = sent_at;
        self.late_at = sent_at + u64::from(interval_ms + HEARTBEAT_GRACE_MS);
    }
}

/// The state of a heartbeat that has to be accepted before more records are handed over. A heartbeat is urgent if the member may
/// have been fenced, or if other members are waiting for partitions that it has released.
#[derive(Clone, Copy, PartialEq)]
enum UrgentHeartbeatState {
    None,
    Unsent,
    Unanswered,
}

/// The longest time by which the application has delayed a step. It is cleared once a later heartbeat is accepted.
#[derive(Clone, Copy, Default)]
struct ApplicationStall {
    ms: u64,
    ended_at: u64,
}

/// What has become of the member's session in a step.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum GroupSessionChange {
    Unchanged,
    Lost,
    /// The session was lost because the application was busy for too long.
    LostDuringJob,
}

/// Whether the heartbeats are on schedule. If not, records may have to wait for the next one.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum HeartbeatTimeliness {
    OnTime,
    /// A heartbeat is late, and unread records may be in its way.
    Late,
    /// A heartbeat has to be accepted before the application's next job, because none is sent during a job.
    Urgent,
}

impl<'m> HeartbeatManager<'m> {
    pub fn new(config: &'m GroupConfig<'m>, indexes: List<'m, i32>, context: &mut Context<'_>) -> Self {
        HeartbeatManager {
            config,
            member: Membership::new(context),
            timing: HeartbeatTiming {
                accepted_heartbeat_sent_at: 0,
                late_at: NEVER,
                urgent_heartbeat: UrgentHeartbeatState::None,
                stall: ApplicationStall::default(),
            },
            partition_indexes: indexes,
        }
    }

    pub fn member(&self) -> &Membership {
        &self.member
    }

    /// How long the group waits for the member to give up a revoked partition.
    #[cfg(feature = "tokio")]
    pub fn rebalance_timeout_ms(&self) -> u32 {
        self.config.rebalance_timeout_ms
    }

    /// Sends the next heartbeat without a pause, and holds back records until it is accepted.
    pub fn request_urgent_heartbeat(&mut self) {
        self.timing.urgent_heartbeat = UrgentHeartbeatState::Unsent;
    }

    /// Starts to leave without waiting for the heartbeat in flight.
    #[cfg(feature = "std")]
    pub fn abandon(&mut self, brokers: &mut Brokers<'_>) {
        self.member.abandon_heartbeat(brokers);
    }

    /// Notes how late a step is that should have run at `due_at`. A long delay counts as a stall of the application.
    pub fn record_step_delay(&mut self, due_at: u64, now: u64) {
        let ms = now.saturating_sub(due_at);
        if ms >= u64::from(HEARTBEAT_GRACE_MS) {
            self.timing.stall = ApplicationStall { ms: ms.max(self.timing.stall.ms), ended_at: now };
        }
    }

    pub fn timeliness(&self, context: &mut Context<'_>) -> HeartbeatTimeliness {
        if self.member.epoch() == 0 {
            HeartbeatTimeliness::OnTime
        } else if self.timing.urgent_heartbeat != UrgentHeartbeatState::None
            || self.is_last_heartbeat_older_than(context, self.config.session_timeout_ms / 3)
        {
            HeartbeatTimeliness::Urgent
        } else if context.poll_timer(self.timing.late_at).is_ready() {
            HeartbeatTimeliness::Late
        } else {
            HeartbeatTimeliness::OnTime
        }
    }

    /// Whether the latest accepted heartbeat was sent at least `ms` ago.
    fn is_last_heartbeat_older_than(&self, context: &mut Context<'_>, ms: u32) -> bool {
        context.poll_timer(self.timing.accepted_heartbeat_sent_at + u64::from(ms)).is_ready()
    }

    /// Reads the heartbeat response, if it has arrived, and notes the changes of the assignment in `ownership`. Returns whether
    /// the member has lost its session.
    #[inline(never)]
    pub fn receive_response(
        &mut self,
        consumer: &mut Consumer<'_>,
        ownership: &mut OwnedPartitions<'_>,
        intent: MembershipIntent,
    ) -> GroupSessionChange {
        let (brokers, coordinator) = consumer.brokers_and_coordinator();
        let was_joining = self.member.epoch() == 0;
        let sent_at = self.member.heartbeat_sent_at();
        let mut code = ErrorCode::NONE;
        let change = self.member.receive_heartbeat_response::<ConsumerGroupHeartbeatRequest<'_>>(
            brokers,
            coordinator,
            |response, topics| {
                let outcome = read_heartbeat_response(response, self.config, topics, ownership, intent);
                code = outcome.code;
                if code.is_ok() {
                    self.timing.on_heartbeat_accepted(sent_at, outcome.interval_ms.unsigned_abs());
                }
                outcome
            },
        );
        match code {
            // A broker can advertise the API and still refuse it: Kafka 3.9 does, and later brokers can turn the protocol off.
            ErrorCode::UNSUPPORTED_VERSION => brokers.context.report_error(Error::Unsupported(API)),
            // Older brokers do not let a member that they still know join again.
            ErrorCode::FENCED_MEMBER_EPOCH if was_joining => self.member.regenerate_id(&mut brokers.context),
            _ => {}
        }
        let has_lost_epoch = !was_joining && self.member.epoch() == 0;
        if change == MembershipChange::Fenced || has_lost_epoch {
            // Even a short stall may be the cause, because the broker's session timeout may be much shorter than the configured
            // one.
            return self.lose_session(ownership, HEARTBEAT_GRACE_MS);
        }
        GroupSessionChange::Unchanged
    }

    /// Loses the partitions and joins again, once the coordinator may have ended the session.
    pub fn rejoin_if_session_expired(
        &mut self,
        brokers: &mut Brokers<'_>,
        ownership: &mut OwnedPartitions<'_>,
    ) -> GroupSessionChange {
        if self.member.epoch() > 0
            && self.is_last_heartbeat_older_than(&mut brokers.context, self.config.session_timeout_ms)
        {
            warn!("member {:?} has had no heartbeat answered for a whole session", self.member.id());
            self.member.rejoin(brokers);
            return self.lose_session(ownership, self.config.session_timeout_ms / 2);
        }
        GroupSessionChange::Unchanged
    }

    /// Marks all partitions as lost, and returns the cause. The application is the cause if it has stalled for at least
    /// `min_stall_ms`. Otherwise the cause is an outage or the group.
    fn lose_session(&self, ownership: &mut OwnedPartitions<'_>, min_stall_ms: u32) -> GroupSessionChange {
        ownership.mark_all_lost();
        if self.timing.stall.ms >= u64::from(min_stall_ms) {
            GroupSessionChange::LostDuringJob
        } else {
            GroupSessionChange::Lost
        }
    }

    /// Sends a heartbeat if one is due.
    #[inline(never)]
    pub fn send_if_due(
        &mut self,
        consumer: &mut Consumer<'_>,
        ownership: &OwnedPartitions<'_>,
        intent: MembershipIntent,
    ) {
        let (brokers, coordinator) = consumer.brokers_and_coordinator();
        if self.timing.urgent_heartbeat == UrgentHeartbeatState::Unsent {
            self.member.request_immediate_heartbeat();
        }
        self.member.send_heartbeat_if_due(
            brokers,
            coordinator,
            self.config.group(),
            intent,
            |brokers, socket, id, epoch| {
                self.timing.on_heartbeat_sent(&brokers.context);
                let send = if brokers.topics.topic_slot_count() <= FEW_TOPICS {
                    send::<FEW_TOPICS>
                } else {
                    send::<MAX_TOPICS>
                };
                send(brokers, socket, self.config, id, epoch, ownership, &mut self.partition_indexes)
            },
        );
        self.member.watch_connection(brokers);
    }
}

/// Reads a response, and notes the changes of its assignment in `ownership`.
fn read_heartbeat_response(
    response: &ConsumerGroupHeartbeatResponseView<'_>,
    config: &GroupConfig<'_>,
    topics: &mut TopicCache<'_>,
    ownership: &mut OwnedPartitions<'_>,
    intent: MembershipIntent,
) -> HeartbeatOutcome {
    let code = response.error_code;
    let epoch = response.member_epoch.max(0);
    // Cap the interval so that several heartbeats fit into one session timeout. A longer interval would also hold up records,
    // which wait once the latest heartbeat is older than a third of the timeout.
    let interval_ms = response.heartbeat_interval_ms.min(saturating_i32(config.session_timeout_ms / 4)).max(1);
    let should_follow_assignment = code.is_ok() && epoch > 0 && intent == MembershipIntent::Stay;
    let assignment = match &response.assignment {
        Some(assignment) if should_follow_assignment => ownership.on_assignment(topics, assignment),
        _ => Ok(AssignmentStatus::Complete),
    };
    HeartbeatOutcome { code, epoch, interval_ms, assignment }
}

/// Sends a heartbeat for at most `TOPICS` topics.
#[inline(never)]
fn send<const TOPICS: usize>(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    config: &GroupConfig<'_>,
    member_id: Str<'_>,
    member_epoch: i32,
    ownership: &OwnedPartitions<'_>,
    indexes: &mut List<'_, i32>,
) -> Option<SentRequest> {
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, API, 1..=1)?;
    let topics = &brokers.topics;
    // The coordinator gives a revoked partition to another member as soon as this list leaves it out.
    let mut ends = [0; TOPICS]; // where the partitions of each topic end in `indexes`
    indexes.clear();
    for (end, topic) in ends.iter_mut().zip(topics.slots()) {
        for (_, metadata) in topics.partitions_of(topic).filter(|(slot, _)| ownership.is_owned(*slot)) {
            let _ = indexes.push(metadata.index); // the list has room for every slot
        }
        *end = indexes.len();
    }
    debug_assert!(member_epoch != 0 || indexes.is_empty(), "a member should join without partitions");
    let mut names = [Str::default(); TOPICS];
    let mut owned = [TopicPartitions::default(); TOPICS];
    let mut start = 0;
    let mut count = 0;
    for ((name, end), topic) in names.iter_mut().zip(ends).zip(topics.slots()) {
        *name = topics.name(topic).into();
        if let (Some(entry), Some(partitions @ [_, ..])) = (owned.get_mut(count), indexes.get(start..end)) {
            entry.topic_id = topics.id(topic);
            entry.partitions = partitions.into();
            start = end;
            count += 1;
        }
    }
    let request = ConsumerGroupHeartbeatRequest {
        group_id: config.group().into(),
        member_id,
        member_epoch,
        rebalance_timeout_ms: saturating_i32(config.rebalance_timeout_ms),
        subscribed_topic_names: Some(names.get(..topics.topic_slot_count())?.into()),
        server_assignor: config.assignor.map(Str::from),
        topic_partitions: Some(owned.get(..count)?.into()),
        ..Default::default()
    };
    sender.send(&mut brokers.sockets, &request, 0)
}
