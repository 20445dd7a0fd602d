//! ConsumerGroupHeartbeat, for the member's [`Membership`], and the session that it keeps alive.
//!
//! Each heartbeat has all fields. The coordinator then repeats the assignment, so a lost response does no harm.

use super::config::GroupConfig;
use super::ownership::Ownership;
use crate::cluster::{Brokers, Channel, Context, Ticket};
use crate::coordination::{Answer, Assignment, Intent, MAX_TOPICS, MemberChange, Membership};
use crate::error::Error;
use crate::fetched::signed;
use crate::slot::{List, SocketSlot};
use crate::time::NEVER;
use kafka_view::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, TopicPartitions};
use kafka_view::{ApiKey, ErrorCode, Str};

const API: ApiKey = ApiKey::CONSUMER_GROUP_HEARTBEAT;

/// How long a heartbeat waits for the application to read the records that are in its way.
const PATIENCE_MS: u32 = 1000;

/// A subscription to this many topics does not take the stack of the largest one.
const FEW_TOPICS: usize = 8;

pub(super) struct Heartbeats<'m> {
    config: &'m GroupConfig<'m>,
    member: Membership,
    /// When the latest accepted heartbeat was sent. The coordinator's session started no earlier.
    confirmed_at: u64,
    /// When the next accepted heartbeat is late.
    late_at: u64,
    urgency: Urgency,
    absence: Absence,
    /// Room for the owned partitions in a request.
    indexes: List<'m, i32>,
}

/// A heartbeat that records wait for, because the member may have been fenced, or other members wait for it.
#[derive(Clone, Copy, PartialEq)]
enum Urgency {
    None,
    Unsent,
    Unanswered,
}

/// The longest time by which the application has delayed a round. It is cleared once a later heartbeat is accepted.
#[derive(Clone, Copy, Default)]
struct Absence {
    ms: u64,
    ended_at: u64,
}

/// What has become of the member's session in a step.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum SessionChange {
    Unchanged,
    Lost,
    /// It was lost because the application stayed away.
    Overrun,
}

/// How the heartbeats are getting on.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Health {
    Good,
    /// One is late, and unread records may be in its way.
    Late,
    /// One has to come before the application's next job, during which there is none.
    Critical,
}

impl<'m> Heartbeats<'m> {
    pub fn new(config: &'m GroupConfig<'m>, indexes: List<'m, i32>, context: &mut Context<'_>) -> Self {
        Heartbeats {
            config,
            member: Membership::new(context),
            confirmed_at: 0,
            late_at: NEVER,
            urgency: Urgency::None,
            absence: Absence::default(),
            indexes,
        }
    }

    pub fn member(&self) -> &Membership {
        &self.member
    }

    /// Sends the next heartbeat without a pause, and holds back records until it is accepted.
    pub fn hurry(&mut self) {
        self.urgency = Urgency::Unsent;
    }

    /// Starts to leave without waiting for the heartbeat in flight.
    #[cfg(feature = "alloc")]
    pub fn abandon(&mut self, brokers: &mut Brokers<'_>) {
        self.member.abandon_heartbeat(brokers);
    }

    /// Notes the delay of a round that should have run at `due_at`.
    pub fn note_delay(&mut self, due_at: u64, now: u64) {
        let ms = now.saturating_sub(due_at);
        if ms >= u64::from(PATIENCE_MS) {
            self.absence = Absence { ms: ms.max(self.absence.ms), ended_at: now };
        }
    }

    pub fn health(&self, context: &mut Context<'_>) -> Health {
        if self.member.epoch() == 0 {
            Health::Good
        } else if self.urgency != Urgency::None || self.has_passed(context, self.config.session_timeout_ms / 3) {
            Health::Critical
        } else if context.poll_timer(self.late_at).is_ready() {
            Health::Late
        } else {
            Health::Good
        }
    }

    /// Whether the latest accepted heartbeat is `ms` old.
    fn has_passed(&self, context: &mut Context<'_>, ms: u32) -> bool {
        context.poll_timer(self.confirmed_at + u64::from(ms)).is_ready()
    }

    /// Reads the response, if it has arrived, and notes its changes in `ownership`.
    #[inline(never)]
    pub fn receive(
        &mut self,
        brokers: &mut Brokers<'_>,
        ownership: &mut Ownership<'_>,
        intent: Intent,
    ) -> SessionChange {
        let (was_joining, sent_at) = (self.member.epoch() == 0, self.member.sent_at());
        let mut code = ErrorCode::NONE;
        let change = self.member.receive::<ConsumerGroupHeartbeatRequest<'_>>(brokers, |response, topics| {
            // A session always has room for several heartbeats, and a longer pause would hold up records.
            let interval_ms = response.heartbeat_interval_ms.min(signed(self.config.session_timeout_ms / 4)).max(1);
            let (epoch, mut assignment) = (response.member_epoch.max(0), Ok(Assignment::Complete));
            code = response.error_code;
            if code.is_ok() {
                if self.urgency == Urgency::Unanswered {
                    self.urgency = Urgency::None;
                }
                if sent_at >= self.absence.ended_at {
                    self.absence.ms = 0;
                }
                self.confirmed_at = sent_at;
                self.late_at = sent_at + u64::from(interval_ms.unsigned_abs() + PATIENCE_MS);
                if let Some(new) = response.assignment.as_ref().filter(|_| epoch > 0 && intent == Intent::Stay) {
                    assignment = ownership.compare(topics, new);
                }
            }
            Answer { code, epoch, interval_ms, assignment }
        });
        match code {
            // Kafka 3.9 has the API, and later brokers can turn it off.
            ErrorCode::UNSUPPORTED_VERSION => brokers.context.report(Error::Unsupported(API)),
            // Older brokers do not let a member that they still know join again.
            ErrorCode::FENCED_MEMBER_EPOCH if was_joining => self.member.renew_id(&mut brokers.context),
            _ => {}
        }
        if change == MemberChange::Fenced || !was_joining && self.member.epoch() == 0 {
            // The group's session may be much shorter than the settings say.
            return self.lose_session(ownership, PATIENCE_MS);
        }
        SessionChange::Unchanged
    }

    /// Loses the partitions and joins again, once the coordinator may have ended the session.
    pub fn check_session(&mut self, brokers: &mut Brokers<'_>, ownership: &mut Ownership<'_>) -> SessionChange {
        if self.member.epoch() > 0 && self.has_passed(&mut brokers.context, self.config.session_timeout_ms) {
            warn!("member {:?} has had no heartbeat answered for a whole session", self.member.id());
            self.member.start_over(brokers);
            return self.lose_session(ownership, self.config.session_timeout_ms / 2);
        }
        SessionChange::Unchanged
    }

    /// Blames the application if it has been away for `min_absence_ms`. Otherwise the cause is an outage, or the group.
    fn lose_session(&self, ownership: &mut Ownership<'_>, min_absence_ms: u32) -> SessionChange {
        ownership.lose_all();
        if self.absence.ms >= u64::from(min_absence_ms) { SessionChange::Overrun } else { SessionChange::Lost }
    }

    /// Sends a heartbeat if one is due.
    #[inline(never)]
    pub fn send(&mut self, brokers: &mut Brokers<'_>, ownership: &Ownership<'_>, intent: Intent) {
        if self.urgency == Urgency::Unsent {
            self.member.hurry();
        }
        self.member.send(brokers, self.config.group(), intent, |brokers, socket, id, epoch| {
            if self.urgency == Urgency::Unsent {
                self.urgency = Urgency::Unanswered;
            }
            self.late_at = self.late_at.min(brokers.context.after(PATIENCE_MS));
            let send = if brokers.topics.len() <= FEW_TOPICS { send::<FEW_TOPICS> } else { send::<MAX_TOPICS> };
            send(brokers, socket, self.config, (id, epoch), ownership, &mut self.indexes)
        });
    }
}

/// Sends a heartbeat for at most `TOPICS` topics.
#[inline(never)]
fn send<const TOPICS: usize>(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    config: &GroupConfig<'_>,
    (member_id, member_epoch): (Str<'_>, i32),
    ownership: &Ownership<'_>,
    indexes: &mut List<'_, i32>,
) -> Option<Ticket> {
    let (channel, topics) = (Channel::open(&mut brokers.links, socket, API, 1..=1)?, &brokers.topics);
    // The coordinator gives a revoked partition to another member as soon as this list leaves it out.
    let mut ends = [0; TOPICS];
    indexes.clear();
    for (end, topic) in ends.iter_mut().zip(topics.slots()) {
        for (_, found) in topics.partitions_of(topic).filter(|(slot, _)| ownership.owns(*slot)) {
            let _ = indexes.push(found.index); // it has room for every slot
        }
        *end = indexes.len();
    }
    debug_assert!(member_epoch != 0 || indexes.is_empty(), "a member should join without partitions");
    let (mut names, mut owned) = ([Str::default(); TOPICS], [TopicPartitions::default(); TOPICS]);
    let (mut start, mut count) = (0, 0);
    for ((name, end), topic) in names.iter_mut().zip(ends).zip(topics.slots()) {
        *name = topics.name(topic).into();
        if let (Some(entry), Some(run @ [_, ..])) = (owned.get_mut(count), indexes.get(start..end)) {
            (entry.topic_id, entry.partitions) = (topics.id(topic), run.into());
            (start, count) = (end, count + 1);
        }
    }
    let request = ConsumerGroupHeartbeatRequest {
        group_id: config.group().into(),
        member_id,
        member_epoch,
        rebalance_timeout_ms: signed(config.rebalance_timeout_ms),
        subscribed_topic_names: Some(names.get(..topics.len())?.into()),
        server_assignor: config.assignor.map(Str::from),
        topic_partitions: Some(owned.get(..count)?.into()),
        ..Default::default()
    };
    channel.send(&mut brokers.links, &request, 0)
}
