//! A group's offsets. OffsetCommit and OffsetFetch go one at a time, so that commits stay in order.

use super::membership::Membership;
use crate::cluster::{Brokers, Call, Channel, Context, Coordinator, Refusal, Ticket, Topics};
use crate::error::Error;
use crate::fetched::{Answers, Position, Selection};
use crate::slot::{PartitionSlot, SocketSlot, Table};
use core::task::Poll;
use kafka_view::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_view::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_view::{ApiKey, ErrorCode};

/// The bytes of a partition in either direction, with some room for the metadata that other clients commit.
const PARTITION_LEN: usize = 64;

/// What a broker says about a commit for an earlier topic of the same name.
pub(crate) const TOPIC_RECREATED: Error = Error::Broker(ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_TOPIC_ID);

/// The first version of both APIs for a member of a consumer group (KIP-848).
const AS_MEMBER: i16 = 9;

pub(crate) struct Offsets<'m> {
    partitions: Table<'m, PartitionSlot, GroupOffset>,
    /// The result so far of the commit that the application has started.
    commit: Option<Result<(), Error>>,
    /// Whether a reset may be among the wanted offsets. It needs no `commit`, and has no result.
    has_reset: bool,
    /// The API of the latest request.
    api: ApiKey,
    call: Call,
    coordinator: Coordinator,
}

/// The group's offset of one partition.
#[derive(Clone, Copy)]
pub(crate) struct GroupOffset {
    /// The latest that the coordinator has confirmed, or -1, and its leader epoch.
    committed: i64,
    committed_epoch: i32,
    /// What the application wants committed.
    wanted: Option<Position>,
    /// Whether the commit also waits for the partition's start to be looked up.
    awaits_start: bool,
    asked: Asked,
}

/// What the coordinator owes an answer to. Any other answer is ignored.
#[derive(Clone, Copy, PartialEq)]
enum Asked {
    Nothing,
    Fetch,
    Commit(Position),
}

/// The result of looking up a partition.
pub(crate) struct Committed {
    /// The offset is negative if the group has none.
    pub position: Position,
    /// Whether a commit that is still to be sent will replace it.
    pub is_stale: bool,
}

/// Who sends the requests: a member, or a partition consumer. It is a type, so that a program links only the requests of its own consumer.
pub(crate) trait Sender: Copy {
    fn member(&self) -> Option<&Membership>;
}

/// A consumer that uses a group only to store offsets.
#[derive(Clone, Copy)]
pub(crate) struct Outsider;

impl Sender for Outsider {
    fn member(&self) -> Option<&Membership> {
        None
    }
}

impl Sender for &Membership {
    fn member(&self) -> Option<&Membership> {
        Some(self)
    }
}

impl GroupOffset {
    pub const NEW: Self =
        GroupOffset { committed: -1, committed_epoch: -1, wanted: None, awaits_start: false, asked: Asked::Nothing };
}

impl<'m> Offsets<'m> {
    pub fn new(partitions: Table<'m, PartitionSlot, GroupOffset>) -> Self {
        Offsets {
            partitions,
            commit: None,
            has_reset: false,
            api: ApiKey::OFFSET_FETCH,
            call: Call::NEW,
            coordinator: Coordinator::NEW,
        }
    }

    pub fn committed(&self, slot: PartitionSlot) -> Option<i64> {
        Some(self.partitions[slot].committed).filter(|offset| *offset >= 0)
    }

    /// Whether the group has this position, and no other is on its way. After a truncation, only the epoch may differ.
    pub fn is_committed(&self, slot: PartitionSlot, position: Position) -> bool {
        let partition = &self.partitions[slot];
        Position { offset: partition.committed, leader_epoch: partition.committed_epoch } == position
            && partition.wanted.is_none()
    }

    /// Drops a partition, with its unsent commit.
    pub fn remove(&mut self, slot: PartitionSlot) {
        self.partitions[slot] = GroupOffset::NEW;
    }

    /// Drops what belongs to an earlier topic of the same name. That fails a commit.
    pub fn topic_recreated(&mut self, slot: PartitionSlot) {
        let partition = &mut self.partitions[slot];
        (partition.committed, partition.asked) = (-1, Asked::Nothing);
        if partition.wanted.take().is_some() {
            self.fail_commit(TOPIC_RECREATED);
        }
    }

    /// Starts a commit, to which the partitions are then added. Those of an unfinished one stay.
    pub fn start_commit(&mut self) {
        self.commit = Some(Ok(()));
    }

    pub fn commit(&mut self, slot: PartitionSlot, position: Position) {
        self.partitions[slot].wanted = Some(position);
    }

    /// Commits the position after a reset, independently of the application's commits.
    pub fn commit_reset(&mut self, slot: PartitionSlot, position: Position) {
        self.has_reset = true;
        self.commit(slot, position);
    }

    /// Whether a commit of the partition has yet to end.
    pub fn is_wanted(&self, slot: PartitionSlot) -> bool {
        self.partitions[slot].wanted.is_some()
    }

    /// Makes the commit wait, or no longer wait, for a partition's start.
    pub fn await_start(&mut self, slot: PartitionSlot, awaits_start: bool) {
        self.partitions[slot].awaits_start = awaits_start;
    }

    /// Takes a partition's start, or the error of looking it up. Returns whether the commit has waited for it.
    pub fn start_found(&mut self, slot: PartitionSlot, start: Result<Position, Error>) -> bool {
        let was_awaited = core::mem::take(&mut self.partitions[slot].awaits_start);
        match start {
            Ok(position) if was_awaited => self.commit(slot, position),
            Err(error) if was_awaited => self.fail_commit(error),
            _ => {}
        }
        was_awaited
    }

    /// Fails the application's commit, if there is one.
    pub fn fail_commit(&mut self, error: Error) {
        if self.has_commit() {
            self.commit = Some(Err(error));
        }
    }

    /// Whether a commit has been started, and its result not taken.
    pub fn has_commit(&self) -> bool {
        self.commit.is_some()
    }

    pub fn awaits_starts(&self) -> bool {
        self.has_commit() && self.partitions.iter().any(|partition| partition.awaits_start)
    }

    pub fn is_committing(&self) -> bool {
        (self.has_commit() || self.has_reset) && self.partitions.iter().any(|partition| partition.wanted.is_some())
    }

    /// Takes the result of a commit, once it has one.
    pub fn take_result(&mut self) -> Option<Result<(), Error>> {
        if self.is_committing() || self.awaits_starts() { None } else { self.commit.take() }
    }

    /// Whether [`send`](Self::send) may have anything to do but lookups.
    pub fn has_work(&self) -> bool {
        self.has_commit() || self.has_reset || self.coordinator.is_asking()
    }

    /// The socket of the request in flight.
    pub fn socket(&self) -> Option<SocketSlot> {
        self.call.ticket().map(Ticket::socket)
    }

    /// Sends the pending commits, or looks up the partitions for which `needs_lookup` is true.
    #[inline(never)]
    pub fn send(
        &mut self,
        brokers: &mut Brokers<'_>,
        (group, sender): (&str, impl Sender),
        budget: usize,
        needs_lookup: impl Fn(PartitionSlot) -> bool,
    ) {
        if self.call.ticket().is_some() {
            return;
        }
        let is_committing = self.is_committing();
        self.has_reset &= is_committing;
        // On a slow link, one commit may follow another, so lookups take turns with them.
        let yields = || self.api == ApiKey::OFFSET_COMMIT && brokers.topics.partition_slots().any(&needs_lookup);
        let is_commit = is_committing && !yields();
        let is_needed = |slot| if is_commit { self.partitions[slot].wanted.is_some() } else { needs_lookup(slot) };
        let cost: &dyn Fn(_) -> _ = &|slot| if is_needed(slot) { PARTITION_LEN } else { 0 };
        let first = brokers.topics.partition_slots().find(|slot| cost(*slot) > 0);
        if first.is_none() && !self.coordinator.is_asking() {
            return;
        }
        let node =
            self.coordinator.node(brokers, group).filter(|_| self.call.poll_due(&mut brokers.context).is_ready());
        let Some((node, first)) = node.zip(first) else { return };
        let Some(socket) = brokers.control_socket(node) else { return };
        let selection = Selection::new(&brokers.topics, first, budget, cost);
        let (api, ticket) = match (is_commit, sender.member()) {
            (true, _) => (ApiKey::OFFSET_COMMIT, self.send_commit(brokers, socket, (group, sender), &selection)),
            (false, None) => (ApiKey::OFFSET_FETCH, send_fetch(brokers, socket, group, &selection)),
            (false, Some(member)) => {
                (ApiKey::OFFSET_FETCH, send_member_fetch(brokers, socket, (group, member), &selection))
            }
        };
        if self.call.start(ticket) {
            self.api = api;
            for slot in selection.slots() {
                let partition = &mut self.partitions[*slot];
                partition.asked = partition.wanted.filter(|_| is_commit).map_or(Asked::Fetch, Asked::Commit);
            }
        }
    }

    fn send_commit(
        &self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        (group, sender): (&str, impl Sender),
        selection: &Selection,
    ) -> Option<Ticket> {
        let oldest = if sender.member().is_some() { AS_MEMBER } else { 2 };
        let channel = Channel::open(&mut brokers.links, socket, ApiKey::OFFSET_COMMIT, oldest..=newest(selection))?;
        let mut partitions = Selection::room::<OffsetCommitRequestPartition<'_>>();
        let (mut topics, names) = (Selection::room::<OffsetCommitRequestTopic<'_>>(), &brokers.topics);
        let topics = selection.group(
            names,
            (&mut partitions, &mut topics),
            |entry, slot, found| {
                let wanted = self.partitions[slot].wanted;
                debug_assert!(wanted.is_some(), "only partitions with a commit should be selected");
                let Position { offset, leader_epoch } = wanted.unwrap_or(Position::at(-1));
                (entry.partition_index, entry.committed_offset, entry.committed_leader_epoch) =
                    (found.index, offset, leader_epoch);
            },
            |entry, topic, run| {
                (entry.name, entry.topic_id, entry.partitions) =
                    (names.name(topic).into(), names.id(topic), run.into());
            },
        );
        let mut request = OffsetCommitRequest { group_id: group.into(), topics: topics.into(), ..Default::default() };
        if let Some(member) = sender.member() {
            (request.member_id, request.generation_id_or_member_epoch) = (member.id(), member.epoch());
        }
        channel.send(&mut brokers.links, &request, 0)
    }

    /// Reads the response, if it has arrived. `looked_up` gets each committed offset, or an error that is not transient.
    ///
    /// Returns whether the coordinator doubts the sender's membership. The request is repeated, and a heartbeat has to settle
    /// the doubt: it gets the current epoch, or is fenced.
    #[inline(never)]
    pub fn receive(
        &mut self,
        brokers: &mut Brokers<'_>,
        sender: impl Sender,
        mut looked_up: impl FnMut(&mut Context<'_>, PartitionSlot, Result<Committed, Error>),
    ) -> bool {
        let (api, mut answers) = (self.api, Answers::default());
        let Poll::Ready((socket, code)) = self.call.poll(|ticket| poll(brokers, ticket, (api, sender), &mut answers))
        else {
            return false;
        };
        let (code, mut has_failed, mut is_doubted) = (code.unwrap_or_default(), false, false);
        for slot in brokers.topics.partition_slots() {
            let asked = core::mem::replace(&mut self.partitions[slot].asked, Asked::Nothing);
            if asked == Asked::Nothing {
                continue;
            }
            let answer = answers.iter().find(|answer| answer.slot == slot && code.is_ok());
            let result = match (answer, answer.map_or(code, |answer| answer.code)) {
                (Some(answer), ErrorCode::NONE) => self.partitions[slot].answered(asked, answer.position).map(Ok),
                (_, code) if sender.member().is_some() && doubts_membership(code) => {
                    debug!("{} for {}", Error::Broker(api, code), brokers.topics.describe(slot));
                    brokers.context.note(Error::Broker(api, code));
                    (has_failed, is_doubted) = (true, true);
                    None
                }
                (_, code) => {
                    has_failed = true;
                    // Without a code, the request is lost or the response has left out the partition.
                    let refusal = (!code.is_ok()).then(|| Refusal::new(api, code));
                    refusal
                        .inspect(|refusal| refusal.trace_for(brokers, socket, slot))
                        .and_then(|refusal| self.refused(brokers, slot, refusal))
                        .map(Err)
                }
            };
            if let Some(result) = result {
                looked_up(&mut brokers.context, slot, result);
            }
        }
        if has_failed {
            self.call.back_off(&mut brokers.context)
        } else {
            self.call.succeed()
        }
        is_doubted
    }

    /// Returns the error of a lookup that is not transient. An error never means "no offset".
    fn refused(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot, refusal: Refusal) -> Option<Error> {
        brokers.context.note(refusal.error());
        let is_commit = refusal.api == ApiKey::OFFSET_COMMIT;
        // Retrying for a deleted topic would hold up every later request.
        let is_deleted = matches!(refusal.code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID);
        if refusal.is_transient() && !(is_commit && is_deleted) {
            self.coordinator.forget(brokers, refusal.code);
        } else if is_commit {
            self.partitions[slot].wanted = None;
            self.fail_commit(refusal.error());
            brokers.refresh();
        } else {
            return Some(refusal.error());
        }
        None
    }
}

impl GroupOffset {
    /// Takes an answer without an error, and returns the result of a lookup.
    fn answered(&mut self, asked: Asked, position: Position) -> Option<Committed> {
        if let Asked::Commit(sent) = asked {
            (self.committed, self.committed_epoch) = (sent.offset, sent.leader_epoch);
            self.wanted.take_if(|latest| *latest == sent);
            return None;
        }
        (self.committed, self.committed_epoch) = (position.offset, position.leader_epoch);
        Some(Committed { position, is_stale: self.wanted.is_some() })
    }
}

fn doubts_membership(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(code, E::STALE_MEMBER_EPOCH | E::FENCED_MEMBER_EPOCH | E::UNKNOWN_MEMBER_ID | E::GROUP_ID_NOT_FOUND)
}

/// Version 10 of both APIs has topic IDs instead of names.
fn newest(selection: &Selection) -> i16 {
    if selection.has_topic_ids() { 10 } else { 9 }
}

#[inline(never)]
fn send_fetch(brokers: &mut Brokers<'_>, socket: SocketSlot, group: &str, selection: &Selection) -> Option<Ticket> {
    let (channel, names) = (Channel::open(&mut brokers.links, socket, ApiKey::OFFSET_FETCH, 2..=7)?, &brokers.topics);
    let (mut partitions, mut topics) = (Selection::room::<i32>(), Selection::room::<OffsetFetchRequestTopic<'_>>());
    let topics = selection.group(
        names,
        (&mut partitions, &mut topics),
        |entry, _, found| *entry = found.index,
        |entry, topic, run| (entry.name, entry.partition_indexes) = (names.name(topic).into(), run.into()),
    );
    channel.send(&mut brokers.links, &OffsetFetchRequest::single_group(group, Some(topics.into()), channel.version), 0)
}

#[inline(never)]
fn send_member_fetch(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    (group, member): (&str, &Membership),
    selection: &Selection,
) -> Option<Ticket> {
    let channel = Channel::open(&mut brokers.links, socket, ApiKey::OFFSET_FETCH, AS_MEMBER..=newest(selection))?;
    let (mut partitions, mut topics) = (Selection::room::<i32>(), Selection::room::<OffsetFetchRequestTopics<'_>>());
    let names = &brokers.topics;
    let topics = selection.group(
        names,
        (&mut partitions, &mut topics),
        |entry, _, found| *entry = found.index,
        |entry, topic, run| {
            (entry.name, entry.topic_id, entry.partition_indexes) =
                (names.name(topic).into(), names.id(topic), run.into());
        },
    );
    let groups = [OffsetFetchRequestGroup {
        member_id: Some(member.id()),
        member_epoch: member.epoch(),
        ..OffsetFetchRequestGroup::new(group, topics)
    }];
    channel.send(&mut brokers.links, &OffsetFetchRequest::new(&groups), 0)
}

/// Reads either response into `answers`. The result is the error code of the whole request.
fn poll(
    brokers: &mut Brokers<'_>,
    ticket: Ticket,
    (api, sender): (ApiKey, impl Sender),
    answers: &mut Answers,
) -> Poll<Result<ErrorCode, Error>> {
    if api == ApiKey::OFFSET_COMMIT {
        return ticket.poll_whole::<OffsetCommitRequest<'_>, _>(brokers, |response, known| {
            let topics: &Topics<'_> = known.topics;
            for topic in response.topics {
                let slot = topics.find_either(topic.name, topic.topic_id);
                for found in topic.partitions {
                    answers.add(topics, slot, found.partition_index, found.error_code, Position::at(-1));
                }
            }
            ErrorCode::NONE
        });
    }
    ticket.poll_whole::<OffsetFetchRequest<'_>, _>(brokers, |response, known| {
        if sender.member().is_some() {
            let Some(group) = response.groups.iter().next() else { return ErrorCode::NONE };
            for topic in group.topics {
                let slot = known.topics.find_either(topic.name, topic.topic_id);
                for found in topic.partitions {
                    let position =
                        Position { offset: found.committed_offset, leader_epoch: found.committed_leader_epoch };
                    answers.add(known.topics, slot, found.partition_index, found.error_code, position);
                }
            }
            return group.error_code;
        }
        for topic in response.topics {
            let slot = known.topics.find(topic.name.as_bytes());
            for found in topic.partitions {
                let position = Position { offset: found.committed_offset, leader_epoch: found.committed_leader_epoch };
                answers.add(known.topics, slot, found.partition_index, found.error_code, position);
            }
        }
        response.error_code
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::with_brokers;

    const SLOT: PartitionSlot = PartitionSlot::FIRST;

    fn with_commit(test: impl FnOnce(&mut Offsets<'_>)) {
        let mut rows = [GroupOffset::NEW];
        let mut offsets = Offsets::new(Table::new(&mut rows).unwrap());
        offsets.start_commit();
        offsets.commit(SLOT, Position::at(5));
        test(&mut offsets);
    }

    #[test]
    fn the_answer_to_an_earlier_commit_does_not_end_a_later_one() {
        with_commit(|offsets| {
            for (offset, result) in [(4, None), (5, Some(Ok(())))] {
                offsets.partitions[SLOT].answered(Asked::Commit(Position::at(offset)), Position::at(-1));
                assert_eq!((offsets.committed(SLOT), offsets.take_result()), (Some(offset), result));
            }
        });
    }

    #[test]
    fn the_same_offset_in_another_epoch_is_not_committed() {
        with_commit(|offsets| {
            offsets.partitions[SLOT].answered(Asked::Commit(Position::at(5)), Position::at(-1));
            let positions = [Position::at(5), Position { offset: 5, leader_epoch: 2 }];
            assert_eq!(positions.map(|position| offsets.is_committed(SLOT, position)), [true, false]);
        });
    }

    #[test]
    fn a_lookup_is_stale_while_a_commit_waits() {
        with_commit(|offsets| {
            assert!(offsets.partitions[SLOT].answered(Asked::Fetch, Position::at(3)).unwrap().is_stale)
        });
    }

    #[test]
    fn a_commit_outlasts_its_coordinator_but_not_its_topic() {
        for (code, result) in
            [(ErrorCode::NOT_COORDINATOR, None), (ErrorCode::UNKNOWN_TOPIC_ID, Some(Err(TOPIC_RECREATED)))]
        {
            with_commit(|offsets| {
                with_brokers(|brokers| offsets.refused(brokers, SLOT, Refusal::new(ApiKey::OFFSET_COMMIT, code)));
                assert_eq!(offsets.take_result(), result);
            });
        }
    }
}
