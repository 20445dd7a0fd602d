//! Joins a group, keeps up the heartbeats, and leaves. The consumer supplies the heartbeat of its kind of group.

use crate::cluster::{Brokers, Call, Context, Coordinator, Refusal, Ticket, Topics, WholeResponse};
use crate::error::Error;
use crate::platform::SIZES;
use crate::slot::SocketSlot;
use core::task::Poll;
use kafka_view::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka_view::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka_view::{ApiKey, ErrorCode, Str};

pub(crate) const MAX_TOPICS: usize = SIZES.subscribed_topics;

const LEAVE_EPOCH: i32 = -1;

const MAX_MESSAGE_LEN: usize = SIZES.error_message_len;

/// How many heartbeats are sent early while the assignment is empty, as it is until the group has set up its partitions.
const EARLY_HEARTBEATS: u32 = 8;

/// There is one heartbeat at a time, so a response cannot be mistaken for a later heartbeat's.
pub(crate) struct Membership {
    phase: Phase,
    /// It is 0 while the member is joining.
    epoch: i32,
    /// Its pause ends when the next heartbeat is due.
    call: Call,
    sent_at: u64,
    coordinator: Coordinator,
    /// A UUID in base64url.
    id: [u8; 22],
    /// The start of the explanation for the latest refused heartbeat.
    error_message: heapless::Vec<u8, MAX_MESSAGE_LEN>,
}

/// The heartbeat of a kind of group.
pub(crate) trait Heartbeat: WholeResponse {
    fn error_message<'a>(response: &Self::Response<'a>) -> Option<Str<'a>>;
}

impl Heartbeat for ConsumerGroupHeartbeatRequest<'_> {
    fn error_message<'a>(response: &Self::Response<'a>) -> Option<Str<'a>> {
        response.error_message
    }
}

impl Heartbeat for ShareGroupHeartbeatRequest<'_> {
    fn error_message<'a>(response: &Self::Response<'a>) -> Option<Str<'a>> {
        response.error_message
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    /// No heartbeat has been sent.
    Outside,
    /// The coordinator may know the member.
    Inside,
    /// The latest heartbeat asked to leave.
    Leaving,
    Left,
}

/// What the consumer wants of its group.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Intent {
    Stay,
    /// It is closing, and needs to remain a member until it is done.
    Finish,
    Leave,
}

/// A heartbeat's response.
pub(crate) struct Answer {
    pub code: ErrorCode,
    pub epoch: i32,
    pub interval_ms: i32,
    /// What the consumer has made of the assignment. It does not count after an error code.
    pub assignment: Result<Assignment, Error>,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Assignment {
    Empty,
    /// Some partitions have to wait for metadata, or for the slots of revoked ones.
    Incomplete,
    Complete,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum MemberChange {
    None,
    /// The member has lost its partitions, and joins again.
    Fenced,
}

impl Membership {
    pub fn new(context: &mut Context<'_>) -> Self {
        let id = random_id(context);
        Membership {
            phase: Phase::Outside,
            epoch: 0,
            call: Call::NEW,
            sent_at: 0,
            coordinator: Coordinator::NEW,
            id,
            error_message: heapless::Vec::new(),
        }
    }

    pub fn id(&self) -> Str<'_> {
        self.id.as_slice().into()
    }

    pub fn epoch(&self) -> i32 {
        self.epoch
    }

    pub fn error_message(&self) -> Option<Str<'_>> {
        (!self.error_message.is_empty()).then(|| self.error_message.as_slice().into())
    }

    /// Whether the coordinator may know the member.
    pub fn has_joined(&self) -> bool {
        matches!(self.phase, Phase::Inside | Phase::Leaving)
    }

    /// When the latest heartbeat was sent.
    pub fn sent_at(&self) -> u64 {
        self.sent_at
    }

    /// The socket of the heartbeat in flight.
    pub fn socket(&self) -> Option<SocketSlot> {
        self.call.ticket().map(Ticket::socket)
    }

    /// Ends the pause before the next heartbeat. The response to one in flight starts another pause.
    pub fn hurry(&mut self) {
        self.call.backoff().pause_until(0);
    }

    /// Joins again without having been fenced. The heartbeat in flight no longer counts.
    pub fn start_over(&mut self, brokers: &mut Brokers<'_>) {
        self.call.abandon(&mut brokers.links);
        self.epoch = 0;
    }

    /// Lets the request to leave follow the heartbeat in flight, without waiting for its response.
    #[cfg(feature = "alloc")]
    pub fn abandon_heartbeat(&mut self, brokers: &mut Brokers<'_>) {
        if self.phase == Phase::Inside {
            self.call.abandon(&mut brokers.links);
        }
    }

    /// Joins as another member from now on.
    pub fn renew_id(&mut self, context: &mut Context<'_>) {
        debug_assert!(self.epoch == 0, "a member should keep its ID");
        self.id = random_id(context);
    }

    /// Sends a heartbeat if one is due. `send` gets the socket, the member ID and the epoch.
    pub fn send(
        &mut self,
        brokers: &mut Brokers<'_>,
        group: &str,
        intent: Intent,
        send: impl FnOnce(&mut Brokers<'_>, SocketSlot, Str<'_>, i32) -> Option<Ticket>,
    ) {
        let is_done = intent != Intent::Stay && !self.has_joined();
        if self.call.ticket().is_some() || is_done && !self.coordinator.is_asking() {
            return;
        }
        let Some(node) = self.coordinator.node(brokers, group).filter(|_| !is_done) else { return };
        let (phase, epoch) =
            if intent == Intent::Leave { (Phase::Leaving, LEAVE_EPOCH) } else { (Phase::Inside, self.epoch) };
        let starts_to_leave = phase == Phase::Leaving && self.phase != Phase::Leaving;
        if !starts_to_leave && self.call.poll_due(&mut brokers.context).is_pending() {
            return;
        }
        let ticket = brokers.control_socket(node).and_then(|socket| send(brokers, socket, self.id(), epoch));
        if self.call.start(ticket) {
            (self.phase, self.sent_at) = (phase, brokers.context.now());
        }
    }

    /// Reads the response to a heartbeat of type `R`, if it has arrived.
    pub fn receive<R: Heartbeat>(
        &mut self,
        brokers: &mut Brokers<'_>,
        read: impl FnOnce(&R::Response<'_>, &mut Topics<'_>) -> Answer,
    ) -> MemberChange {
        let poll = |ticket: Ticket| {
            ticket.poll_whole::<R, _>(brokers, |response, known| {
                let answer = read(response, known.topics);
                if !answer.code.is_ok() {
                    let message = R::error_message(response).unwrap_or_default().as_bytes();
                    self.error_message.clear();
                    let _ = self.error_message.extend_from_slice(message.get(..MAX_MESSAGE_LEN).unwrap_or(message));
                }
                answer
            })
        };
        let Poll::Ready((socket, answer)) = self.call.poll(poll) else { return MemberChange::None };
        self.call.back_off(&mut brokers.context);
        answer.map_or(MemberChange::None, |answer| self.answered(brokers, socket, R::API_KEY, &answer))
    }

    fn answered(
        &mut self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        api: ApiKey,
        answer: &Answer,
    ) -> MemberChange {
        if self.phase == Phase::Leaving && !answer.code.is_retriable() {
            info!("member {:?} has left the group", self.id());
            self.phase = Phase::Left;
        }
        if answer.code.is_ok() {
            self.accepted(brokers, answer);
            return MemberChange::None;
        }
        let refusal = Refusal::new(api, answer.code);
        if matches!(answer.code, ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH)
            || answer.code == ErrorCode::GROUP_ID_NOT_FOUND && self.epoch > 0
        {
            refusal.trace(brokers, socket);
            info!("member {:?} is fenced, and loses its partitions", self.id());
            self.epoch = 0;
            brokers.context.note(refusal.error());
            return MemberChange::Fenced;
        }
        refusal.report(brokers, socket);
        self.coordinator.forget(brokers, answer.code);
        MemberChange::None
    }

    /// Takes the epoch, and schedules the next heartbeat. It comes early while the assignment is not complete.
    fn accepted(&mut self, brokers: &mut Brokers<'_>, answer: &Answer) {
        if self.epoch != answer.epoch && self.phase == Phase::Inside {
            info!("member {:?} is in epoch {}", self.id(), answer.epoch);
        }
        self.epoch = answer.epoch;
        let backoff = self.call.backoff();
        match answer.assignment {
            Ok(Assignment::Complete) => backoff.start_over(),
            Ok(Assignment::Empty) if backoff.failures() == EARLY_HEARTBEATS => warn!("the group assigns no partition"),
            Ok(Assignment::Empty) => {}
            Ok(Assignment::Incomplete) => brokers.refresh(),
            Err(error) => {
                warn!("the assignment cannot be used: {}", error);
                brokers.context.report(error);
            }
        }
        // A busy application reads the response late.
        let due = self.sent_at + u64::from(answer.interval_ms.max(1).unsigned_abs());
        let is_complete = matches!(answer.assignment, Ok(Assignment::Complete));
        if is_complete || backoff.failures() > EARLY_HEARTBEATS || due < backoff.until() {
            backoff.pause_until(due);
        }
    }
}

fn random_id(context: &mut Context<'_>) -> [u8; 22] {
    // The last character of a UUID has only two bits.
    let mut id = [b'A'; 22];
    for character in id.iter_mut().take(21) {
        let [random, ..] = context.random().to_le_bytes();
        *character = if random < 128 { b'A' } else { b'a' } + random % 26;
    }
    id
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::with_brokers;

    /// Answers one heartbeat, as `receive` does.
    fn answer(
        member: &mut Membership,
        brokers: &mut Brokers<'_>,
        code: ErrorCode,
        assignment: Assignment,
    ) -> MemberChange {
        member.call.back_off(&mut brokers.context);
        let answer = Answer { code, epoch: 3, interval_ms: 5000, assignment: Ok(assignment) };
        member.answered(brokers, SocketSlot::FIRST, ApiKey::SHARE_GROUP_HEARTBEAT, &answer)
    }

    fn member(brokers: &mut Brokers<'_>, phase: Phase) -> Membership {
        Membership { phase, ..Membership::new(&mut brokers.context) }
    }

    #[test]
    fn a_limited_number_of_heartbeats_come_early_for_an_assignment() {
        for (assignment, expected) in [(Assignment::Complete, 0), (Assignment::Empty, EARLY_HEARTBEATS as usize)] {
            with_brokers(|brokers| {
                let mut member = member(brokers, Phase::Inside);
                let early = (0..20).filter(|_| {
                    answer(&mut member, brokers, ErrorCode::NONE, assignment);
                    member.call.backoff().until() < 5000
                });
                assert_eq!(early.count(), expected);
            });
        }
    }

    #[test]
    fn a_missing_group_fences_a_member_but_is_an_error_for_a_newcomer() {
        with_brokers(|brokers| {
            let (mut member, code) = (member(brokers, Phase::Inside), ErrorCode::GROUP_ID_NOT_FOUND);
            answer(&mut member, brokers, ErrorCode::NONE, Assignment::Complete);
            assert_eq!(answer(&mut member, brokers, code, Assignment::Empty), MemberChange::Fenced);
            assert_eq!((member.epoch(), brokers.context.take_error()), (0, None));
            assert_eq!(answer(&mut member, brokers, code, Assignment::Empty), MemberChange::None);
            assert!(brokers.context.has_error());
        });
    }

    #[test]
    fn leaving_is_repeated_only_after_a_transient_error() {
        for (code, has_joined) in
            [(ErrorCode::NONE, false), (ErrorCode::UNKNOWN_MEMBER_ID, false), (ErrorCode::NOT_COORDINATOR, true)]
        {
            with_brokers(|brokers| {
                let mut member = member(brokers, Phase::Leaving);
                answer(&mut member, brokers, code, Assignment::Empty);
                assert_eq!(member.has_joined(), has_joined);
            });
        }
    }
}
