//! Members, jobs and a test's script, which share one thread and the model's clock.
//!
//! Only the script moves the clock, so minutes pass in an instant and every run is the same.

use crate::adapters::TOPIC;
use client_simulation::model::{Connection, Served, Topic};
use client_simulation::{Incident, World, writer::Writer};
use kafka_view::compression::Codec;
use kafka_view_client::adapters::{GroupConsumer, Network};
use kafka_view_client::group::{Fetched, GroupConfig, ServeError};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::io::Read;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use tokio::task::yield_now;

const TICK_MS: u64 = 10;
/// A test fails once the model's clock reaches this time.
const PATIENCE_MS: u64 = 20 * 60_000;

pub type Member<'s, 'm> = GroupConsumer<'m, StageNetwork<'s>>;

pub struct Stage {
    pub world: RefCell<World>,
    writer: RefCell<Writer>,
    clock: Arc<AtomicU64>,
    jobs: Arc<Mutex<Vec<Job>>>,
    network_count: Cell<u8>,
}

/// A job that has been started.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Job {
    pub partition: i32,
    pub offset: i64,
    pub started_at: u64,
    pub state: JobState,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum JobState {
    Running,
    Succeeded,
    /// It has failed or was aborted.
    Unfinished,
}

/// What a job does.
#[derive(Clone, Copy)]
pub enum Work {
    Take(u64),
    Fail,
    Panic,
}

impl Stage {
    /// Three brokers, and a topic whose partitions have `count` records each.
    pub fn new(partitions: i32, count: i64) -> Self {
        let mut world = World::new(0, 3);
        world.cluster.create(Topic::new(TOPIC, partitions));
        let stage = Stage {
            world: RefCell::new(world),
            writer: RefCell::new(Writer::new(Codec::None)),
            clock: Arc::default(),
            jobs: Arc::default(),
            network_count: Cell::new(0),
        };
        for partition in (0..partitions as usize).filter(|_| count > 0) {
            stage.write(partition, count);
        }
        stage
    }

    pub fn config() -> GroupConfig<'static> {
        GroupConfig::new("broker-0", "group", &[TOPIC])
    }

    pub fn network(&self) -> StageNetwork<'_> {
        self.network_count.set(self.network_count.get() + 1);
        StageNetwork { stage: self, number: self.network_count.get(), sockets: BTreeMap::new() }
    }

    pub fn write(&self, partition: usize, count: i64) {
        self.writer.borrow_mut().write(&mut self.world.borrow_mut(), partition, count);
    }

    /// Appends a batch with one record of `len` bytes.
    pub fn write_sized(&self, partition: usize, len: usize) {
        self.write_batch(partition, 1, len);
    }

    /// Appends a batch with `count` records of `len` bytes each.
    pub fn write_batch(&self, partition: usize, count: usize, len: usize) {
        self.writer.borrow_mut().write_sized(&mut self.world.borrow_mut(), partition, count, len);
    }

    pub fn cause(&self, incident: Incident) {
        self.world.borrow_mut().cause(incident);
    }

    pub fn now(&self) -> u64 {
        self.world.borrow().cluster.now
    }

    /// Moves the clock without letting anything run, as when a job blocks the runtime.
    pub fn jump(&self, ms: u64) {
        let now = self.now() + ms;
        assert!(now < PATIENCE_MS, "stuck with the jobs {:?}", self.jobs().last_chunk::<4>());
        self.world.borrow_mut().cluster.advance(now);
        self.clock.store(now, Ordering::Relaxed);
    }

    pub async fn pass(&self, ms: u64) {
        let end = self.now() + ms;
        self.pass_until(|| self.now() >= end).await;
    }

    pub async fn pass_until(&self, mut is_done: impl FnMut() -> bool) {
        while !is_done() {
            yield_now().await;
            self.jump(TICK_MS);
        }
    }

    /// Lets time pass until `call` returns.
    pub async fn run<T>(&self, call: impl Future<Output = T>) -> T {
        tokio::select! {
            biased;
            output = call => output,
            () = self.pass_until(|| false) => unreachable!(),
        }
    }

    /// Serves until `script` ends. Time passes from the start until `serve` returns.
    pub async fn serve(
        &self,
        member: &mut Member<'_, '_>,
        limit: usize,
        work: impl Fn(i32, i64) -> Work,
        script: impl Future<Output = ()>,
    ) -> Result<(), ServeError> {
        self.run(member.serve(limit, script, |record| self.start(record, &work))).await
    }

    /// Like `sleep`, for a spawned task.
    #[cfg(not(kafka_view_small))]
    pub fn timer(&self, ms: u64) -> impl Future<Output = ()> + use<> {
        let clock = Arc::clone(&self.clock);
        let end = self.now() + ms;
        async move {
            while clock.load(Ordering::Relaxed) < end {
                yield_now().await;
            }
        }
    }

    /// Waits for a condition, while something else moves the clock.
    pub async fn until(&self, mut is_done: impl FnMut() -> bool) {
        while !is_done() {
            yield_now().await;
        }
    }

    /// Waits for a time, while something else moves the clock.
    pub async fn sleep(&self, ms: u64) {
        let end = self.now() + ms;
        self.until(|| self.now() >= end).await;
    }

    /// Starts a job. It checks that the partition has no other job in any member, and that no unfinished record is committed.
    pub fn start(
        &self,
        record: Fetched<'_>,
        work: &dyn Fn(i32, i64) -> Work,
    ) -> impl Future<Output = Result<(), &'static str>> + use<> {
        let job = Job {
            partition: record.partition,
            offset: record.offset,
            started_at: self.now(),
            state: JobState::Running,
        };
        assert_eq!(record.topic, TOPIC);
        assert!(self.running().iter().all(|other| other.0 != job.partition), "{job:?} overlaps with another job");
        let is_deleted = job.offset < self.world.borrow().cluster.partitions[job.partition as usize].log.start;
        assert!(is_deleted || self.committed(job.partition) <= job.offset, "{job:?} is already committed");

        let mut jobs = self.jobs.lock().unwrap();
        let guard = JobGuard { jobs: Arc::clone(&self.jobs), index: jobs.len(), state: JobState::Unfinished };
        jobs.push(job);
        let clock = Arc::clone(&self.clock);
        let work = work(job.partition, job.offset);
        async move {
            let ms = match work {
                Work::Take(ms) => ms,
                Work::Fail => return Err("out of paper"),
                Work::Panic => panic!("out of ink"),
            };
            while clock.load(Ordering::Relaxed) < job.started_at + ms {
                yield_now().await;
            }
            guard.succeed();
            Ok(())
        }
    }

    pub fn jobs(&self) -> Vec<Job> {
        self.jobs.lock().unwrap().clone()
    }

    /// The partitions and offsets of the running jobs.
    pub fn running(&self) -> Vec<(i32, i64)> {
        let jobs = self.jobs.lock().unwrap();
        jobs.iter().filter(|job| job.state == JobState::Running).map(|job| (job.partition, job.offset)).collect()
    }

    /// The offsets of a partition's jobs in a state, in the order of their starts.
    pub fn offsets(&self, partition: i32, state: JobState) -> Vec<i64> {
        let jobs = self.jobs.lock().unwrap();
        jobs.iter().filter(|job| job.partition == partition && job.state == state).map(|job| job.offset).collect()
    }

    pub fn done(&self, partition: i32) -> i64 {
        self.offsets(partition, JobState::Succeeded).len() as i64
    }

    /// Checks that each of a partition's first `count` records has been processed once and in order, and is committed.
    #[track_caller]
    pub fn assert_done_once(&self, partition: i32, count: i64) {
        assert_eq!(self.offsets(partition, JobState::Succeeded), Vec::from_iter(0..count), "partition {partition}");
        assert_eq!(self.committed(partition), count, "partition {partition}");
    }

    pub fn committed(&self, partition: i32) -> i64 {
        self.world.borrow().cluster.partitions[partition as usize].commits.last().map_or(0, |commit| commit.0)
    }

    pub fn is_owned(&self, partition: usize) -> bool {
        let cluster = &self.world.borrow().cluster;
        cluster.consumer_group.members.keys().any(|member| cluster.is_owner(member, partition))
    }

    /// How often a member has joined the group.
    pub fn join_count(&self) -> usize {
        self.world.borrow().cluster.consumer_group.heartbeats.iter().filter(|heartbeat| heartbeat.1 == 0).count()
    }
}

/// Notes how a job has ended, even if it is aborted.
struct JobGuard {
    jobs: Arc<Mutex<Vec<Job>>>,
    index: usize,
    state: JobState,
}

impl JobGuard {
    fn succeed(mut self) {
        self.state = JobState::Succeeded;
    }
}

impl Drop for JobGuard {
    fn drop(&mut self) {
        self.jobs.lock().unwrap()[self.index].state = self.state;
    }
}

/// A network without latency. Its `wait` never returns early, so a member that forgets a wake-up gets stuck.
pub struct StageNetwork<'s> {
    stage: &'s Stage,
    number: u8,
    sockets: BTreeMap<usize, StageSocket>,
}

struct StageSocket {
    broker: Connection,
    responses: VecDeque<u8>,
    /// Whether the latest read has found nothing.
    is_awaited: bool,
}

impl StageSocket {
    fn has_response(&mut self, stage: &Stage) -> bool {
        while let Served::Response(response, _) = self.serve(stage) {
            self.responses.extend(response);
        }
        !self.responses.is_empty()
    }

    fn serve(&mut self, stage: &Stage) -> Served {
        let cluster = &mut stage.world.borrow_mut().cluster;
        match self.broker.serve(cluster) {
            Served::BusyUntil(time) if time <= cluster.now => self.broker.serve(cluster),
            served => served,
        }
    }
}

impl Network for StageNetwork<'_> {
    fn now(&mut self) -> Time {
        Time::new(self.stage.now(), None)
    }

    fn entropy(&mut self) -> [u8; 32] {
        [self.number; 32]
    }

    fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

    async fn connect(&mut self, socket: usize, address: Address<'_>, _: u64) -> Result<(), NetworkError> {
        let node =
            self.stage.world.borrow().cluster.node_at(address.host, address.port).ok_or(NetworkError::Refused)?;
        let broker = Connection::new(usize::from(self.number) * 100 + socket, node, 0);
        self.sockets.insert(socket, StageSocket { broker, responses: VecDeque::new(), is_awaited: false });
        Ok(())
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        self.sockets.get_mut(&socket).unwrap().broker.input.extend(pieces[0]);
        Ok(pieces[0].len())
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let socket = self.sockets.get_mut(&socket).unwrap();
        socket.is_awaited = !socket.has_response(self.stage);
        Ok(socket.responses.read(buffer).unwrap())
    }

    fn close(&mut self, socket: usize) {
        self.sockets.remove(&socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        let stage = self.stage;
        let mut is_readable =
            || self.sockets.values_mut().any(|socket| socket.is_awaited && socket.has_response(stage));
        stage.until(|| stage.now() >= deadline_ms || is_readable()).await;
    }
}
