//! Members of one consumer group that each run one job at a time. Checks that:
//!
//! - a member gets the records of a partition in order, from a committed offset, between `Assigned` and `Revoked` or `Lost`;
//! - no commit covers a record that no member has finished, or a partition that its sender does not own;
//! - a member gets no record after its session has ended.

use super::run::{App, Size};
use crate::choose::Choose;
use crate::model::Entry;
use crate::world::World;
use crate::writer::{Writer, id_of};
use kafka_view::compression::Codec;
use kafka_view_client::group::{ConsumeError, Event, GroupConfig, GroupConsumer, Memory};
use kafka_view_client::{Config, Connection, Error, Machine, Socket, Time};
use std::collections::{BTreeMap, BTreeSet};

pub struct GroupApp<'a, 'm> {
    pub world: &'a mut World,
    pub writer: Writer,
    /// The duration of each job is one of these. A member is not called during a job.
    pub job_ms: Vec<u64>,
    /// Whether the coordinator never takes a partition away unannounced, so that only its owner may get records.
    pub is_orderly: bool,
    /// Members, partitions and offsets.
    pub received: Vec<(usize, usize, i64)>,
    /// Members, and what has become of a partition.
    pub changes: Vec<(usize, Change, usize)>,
    pub errors: Vec<ConsumeError>,
    /// The results of the commits that the applications have asked for, and of closing.
    pub commit_results: Vec<Result<(), Error>>,
    /// Partitions and offsets.
    finished: BTreeSet<(usize, i64)>,
    checked_commits: usize,
    config: &'m GroupConfig<'m>,
    members: Members<'m>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Change {
    Assigned,
    Revoked,
    Lost,
}

/// All members as one client.
struct Members<'m> {
    all: Vec<Member<'m>>,
    sockets: usize,
    /// Takes the place of the sockets of a member that is not running.
    closed: Connection<'m>,
}

pub struct Member<'m> {
    pub consumer: GroupConsumer<'m>,
    /// How many more records it takes. Without appetite it does not poll, but keeps the consumer running.
    pub appetite: usize,
    state: State,
    is_committing: bool,
    /// The record that it has not finished.
    current: Option<(usize, i64)>,
    /// The partitions that it has heard of, each with the offset after its latest record.
    partitions: BTreeMap<usize, Option<i64>>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Unborn,
    Running,
    AwayUntil(u64),
    Closing,
    Gone,
}

impl<'m> GroupApp<'_, 'm> {
    /// Runs `script` with `count` members that have yet to [`join`](Self::join). With 8 sockets, they have `Memory::on_heap`.
    pub fn with(
        world: &mut World,
        config: &GroupConfig<'_>,
        (count, size): (usize, Size),
        script: impl FnOnce(&mut GroupApp<'_, '_>),
    ) {
        trace!("{count} members, {config:?}, {size:?}");
        let (mut unused, mut buffers) = (Config::new("unused"), [0; 256]);
        unused.request_buffer_len = 128;
        let mut closed = Connection::new(&unused, &mut buffers, [0; 32]).unwrap();
        closed.socket(0).unwrap().closed();
        let bytes = || vec![0xAA; config.memory_len(size.sockets, size.buffer_len)];
        macro_rules! run_with {
            ($memory:expr) => {{
                let mut memories = Vec::from_iter((0..count).map(|_| $memory));
                let new = |memory| Member::new(GroupConsumer::new(config, memory, world.entropy()).unwrap());
                let all = memories.iter_mut().map(|memory| &mut **memory).map(new).collect();
                GroupApp::run_script(world, config, Members { all, sockets: size.sockets, closed }, script)
            }};
        }
        match size.sockets {
            1 => run_with!(Box::new(Memory::<_, 1, 6, 2, 3>::new(bytes()))),
            2 => run_with!(Box::new(Memory::<_, 2, 6, 2, 3>::new(bytes()))),
            4 => run_with!(Box::new(Memory::<_, 4, 6, 2, 3>::new(bytes()))),
            _ => run_with!(Memory::on_heap(bytes().len())),
        }
    }

    fn run_script(
        world: &mut World,
        config: &'m GroupConfig<'m>,
        members: Members<'m>,
        script: impl FnOnce(&mut GroupApp<'_, '_>),
    ) {
        script(&mut GroupApp {
            checked_commits: world.cluster.consumer_group.commits.len(),
            world,
            writer: Writer::new(Codec::None),
            job_ms: vec![0],
            is_orderly: true,
            received: Vec::new(),
            changes: Vec::new(),
            errors: Vec::new(),
            commit_results: Vec::new(),
            finished: BTreeSet::new(),
            config,
            members,
        });
    }

    pub fn member(&mut self, number: usize) -> &mut Member<'m> {
        &mut self.members.all[number]
    }

    /// The members that have joined, and have neither left nor crashed.
    pub fn living(&self) -> Vec<usize> {
        let is_living =
            |number: &usize| matches!(self.members.all[*number].state, State::Running | State::AwayUntil(_));
        (0..self.members.all.len()).filter(is_living).collect()
    }

    /// Starts the next member, if there is one.
    pub fn join(&mut self) -> Option<usize> {
        let number = self.members.all.iter().position(|member| member.state == State::Unborn)?;
        event!("member joined", "member {number} is {}", self.member(number).consumer.member_id());
        self.member(number).state = State::Running;
        Some(number)
    }

    /// Closes a member. Its current job has failed, unless it has just committed.
    pub fn close(&mut self, number: usize) {
        event!("member left", "member {number}");
        self.member(number).consumer.close();
        self.member(number).state = State::Closing;
    }

    /// Stops a member as a power cut does.
    pub fn crash(&mut self, number: usize) {
        event!("member crashed", "member {number}");
        self.member(number).state = State::Gone;
    }

    /// Keeps the application away from a member for a time.
    pub fn stall(&mut self, number: usize, ms: u64) {
        event!("member stalled", "member {number} for {ms} ms");
        self.member(number).state = State::AwayUntil(self.world.now() + ms);
    }

    /// Finishes a member's job, and starts a commit. The member waits for the result.
    pub fn commit(&mut self, number: usize) {
        trace!("member {number} commits");
        let member = &mut self.members.all[number];
        self.finished.extend(member.current.take());
        member.consumer.commit().unwrap();
        member.is_committing = true;
    }

    /// The partitions that a member has heard of.
    pub fn partitions_of(&self, number: usize) -> Vec<usize> {
        self.members.all[number].partitions.keys().copied().collect()
    }

    pub fn is_gone(&self, number: usize) -> bool {
        self.members.all[number].state == State::Gone
    }

    pub fn committed(&self, partition: usize) -> Option<i64> {
        self.world.cluster.partitions[partition].commits.last().map(|commit| commit.0)
    }

    /// Whether the group has committed the end of every partition.
    pub fn has_no_lag(&self) -> bool {
        self.world.cluster.partitions.iter().enumerate().all(|(at, it)| self.committed(at).unwrap_or(0) == it.log.end())
    }

    /// The number of deliveries of records that were delivered before.
    pub fn repeats(&self) -> usize {
        self.received.len() - BTreeSet::from_iter(self.received.iter().map(|it| (it.1, it.2))).len()
    }

    /// The offsets of the records that the applications have to get. Retention may have deleted others after their delivery.
    fn visible(&self, at: usize, from: i64) -> impl Iterator<Item = i64> {
        let is_hidden = |entry| self.config.consumer.read_committed && self.writer.records[id_of(entry)].is_aborted;
        let log = &self.world.cluster.partitions[at].log;
        let from = from.max(log.start);
        let entries = log.batches_from(from).iter().flat_map(|batch| &batch.entries);
        entries.filter(move |entry| entry.offset >= from && !is_hidden(entry)).map(|entry| entry.offset)
    }

    fn check_commits(&mut self) {
        let commits = &self.world.cluster.consumer_group.commits;
        for commit in commits[self.checked_commits..].iter().filter(|_| self.world.is_honest()) {
            let at = commit.partition;
            event!("commit", "{commit:?}");
            assert!(commit.is_by_owner, "p{at} was committed by a member that does not own it");
            let mut covered = self.visible(at, 0).take_while(|offset| *offset < commit.offset);
            let missed = covered.find(|offset| !self.finished.contains(&(at, *offset)));
            assert!(missed.is_none(), "p{at} was committed at {}, but {missed:?} is not finished", commit.offset);
        }
        self.checked_commits = commits.len();
    }

    fn check_record(&mut self, number: usize, at: usize, entry: &Entry) {
        let (member, cluster, offset) = (&self.members.all[number], &self.world.cluster, entry.offset);
        event!("record", "member {number}: p{at} offset {offset}");
        let written = &self.writer.records[id_of(entry)];
        assert_eq!((at, entry), (written.partition, &written.entry), "a record changed");
        let Some(next) = member.partitions.get(&at) else { panic!("p{at} is delivered after its revocation") };

        let commits = cluster.partitions[at].commits.iter().map(|commit| commit.0);
        let starts = next.map_or_else(|| commits.chain([0]).collect(), |next| vec![next]);
        assert!(!(self.config.consumer.read_committed && written.is_aborted), "p{at} offset {offset} is aborted");
        let leads_here =
            |start: &i64| *start <= offset && self.visible(at, *start).next().is_none_or(|it| it >= offset);
        assert!(starts.iter().any(leads_here), "p{at} offset {offset} skips or repeats, from {starts:?}");

        let (group, id) = (&cluster.consumer_group, member.consumer.member_id());
        let (.., heard_at) = group.heartbeats.iter().rfind(|heartbeat| heartbeat.0 == id).unwrap();
        assert!(cluster.now < heard_at + group.session_timeout_ms, "p{at} is delivered after the session has ended");
        assert!(!self.is_orderly || cluster.is_owner(id, at), "p{at} is delivered to a member that does not own it");

        self.received.push((number, at, offset));
        self.member(number).partitions.insert(at, Some(offset + 1));
        self.member(number).current = Some((at, offset));
    }

    fn check_change(&mut self, number: usize, change: Change, at: usize) {
        event!(["assigned", "revoked", "lost"][change as usize], "member {number}: p{at}");
        let partitions = &mut self.member(number).partitions;
        let is_news = match change {
            Change::Assigned => partitions.insert(at, None).is_none(),
            Change::Revoked | Change::Lost => partitions.remove(&at).is_some(),
        };
        assert!(is_news, "p{at} is {change:?} twice");
        self.changes.push((number, change, at));
    }

    /// Lets a member take one event. Returns whether there was one.
    fn poll(&mut self, number: usize) -> bool {
        let (member, is_honest) = (&mut self.members.all[number], self.world.is_honest());
        if !member.wants_events() {
            return false;
        }
        self.finished.extend(member.current.take());
        let find = |topic: &str, partition| self.world.cluster.find(topic, partition).ok().filter(|_| is_honest);
        let (change, at) = match member.consumer.poll() {
            Ok(None) => return false,
            Ok(Some(Event::Record(record))) => {
                let (at, entry) = (find(record.topic, record.partition), Entry::new(&record));
                member.appetite -= 1;
                if let ms @ 1.. = self.world.rng.choose(&self.job_ms) {
                    member.state = State::AwayUntil(self.world.now() + ms);
                }
                at.inspect(|at| self.check_record(number, *at, &entry));
                return true;
            }
            Ok(Some(Event::Assigned { topic, partition, .. })) => (Change::Assigned, find(topic, partition)),
            Ok(Some(Event::Revoked { topic, partition, .. })) => (Change::Revoked, find(topic, partition)),
            Ok(Some(Event::Lost { topic, partition, .. })) => (Change::Lost, find(topic, partition)),
            Ok(Some(event)) => panic!("unknown {event:?}"),
            Err(error) => {
                event!("error", "member {number}: {error:?}");
                if error == Error::JobTooLong.into() {
                    event!("job too long", "member {number}");
                }
                // Retention or an injected OFFSET_OUT_OF_RANGE makes the member start over.
                if let ConsumeError::OutOfRange { topic, partition, .. } = &error {
                    event!("out of range", "member {number}");
                    let at = find(member.consumer.topic(topic), *partition);
                    at.and_then(|at| member.partitions.get_mut(&at)).into_iter().for_each(|next| *next = Some(0));
                }
                self.errors.push(error);
                return true;
            }
        };
        at.inspect(|at| self.check_change(number, change, *at));
        if change == Change::Revoked && self.config.auto_commit_ms.is_none() {
            self.commit(number);
        }
        true
    }
}

impl App for GroupApp<'_, '_> {
    fn world(&mut self) -> &mut World {
        self.world
    }

    /// Calls the members as the adapter does: after a job, a round comes before the next record.
    fn work(&mut self) -> bool {
        let (now, mut has_returned) = (self.world.now(), false);
        for member in &mut self.members.all {
            if matches!(member.state, State::AwayUntil(time) if time <= now) {
                (member.state, has_returned) = (State::Running, true);
            }
            if member.wants_events() {
                self.finished.extend(member.current.take());
                let _ = member.consumer.poll_ready();
            }
        }
        if has_returned {
            self.world.wait(&mut self.members, now); // reads what has arrived during the job
        }
        self.world.advance(&mut self.members);
        self.check_commits();
        let mut reports = 0;
        for number in 0..self.members.all.len() {
            let member = &mut self.members.all[number];
            if let Some(result) = member.consumer.commit_result() {
                trace!("member {number} has committed: {result:?}");
                self.commit_results.push(result);
                (member.is_committing, reports) = (false, reports + 1);
            }
            if member.state == State::Closing && member.consumer.is_closed() {
                member.state = State::Gone;
            }
            while self.poll(number) {
                reports += 1;
                assert!(reports < 100_000, "poll never runs dry");
            }
        }
        if reports > 0 {
            self.world.wait(&mut self.members, now); // writes what the round has prepared
        }
        reports > 0
    }

    fn wait(&mut self, until: u64) {
        let returns = self.members.all.iter().filter_map(|member| match member.state {
            State::AwayUntil(time) => Some(time),
            _ => None,
        });
        let until = returns.fold(until, u64::min);
        self.world.wait(&mut self.members, until);
    }
}

impl<'m> Member<'m> {
    fn new(consumer: GroupConsumer<'m>) -> Self {
        let (appetite, state) = (usize::MAX, State::Unborn);
        Member { consumer, appetite, state, is_committing: false, current: None, partitions: BTreeMap::new() }
    }

    fn is_running(&self) -> bool {
        matches!(self.state, State::Running | State::Closing)
    }

    fn wants_events(&self) -> bool {
        self.state == State::Running && self.appetite > 0 && !self.is_committing
    }
}

impl<'m> Machine<'m> for Members<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        let running = self.all.iter_mut().filter(|member| member.is_running());
        running.map(|member| member.consumer.advance(now)).min().unwrap_or(u64::MAX)
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        match self.all.get_mut(index / self.sockets).filter(|member| member.state != State::Unborn)? {
            member if member.is_running() => member.consumer.socket(index % self.sockets),
            _ => self.closed.socket(0),
        }
    }
}
