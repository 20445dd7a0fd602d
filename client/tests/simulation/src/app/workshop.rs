//! Share workers as the manual writes them, which run one after another on the adapters. They may close after a few jobs, and
//! their jobs may fail.

use crate::adapter_network::{AdapterNetwork, BlockedIo, Surroundings, yield_now};
use crate::world::World;
use crate::writer::{self, Writer};
use kafka_view::compression::Codec;
use kafka_view_client::adapters::{self, Blocking, Network, block_on};
use kafka_view_client::share::{AcknowledgeType, Acquired, Memory, Receipt, ShareConfig};
use kafka_view_client::{Error, blocking};
use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// Kafka's default.
pub const DELIVERY_LIMIT: i16 = 5;
/// A worker that runs a job with this delivery count knows that records are at risk.
const WARNING_DELIVERY_COUNT: i16 = 3;
/// How often a worker without a record checks whether its shift is over.
const TURN: Duration = Duration::from_millis(700);
const JOB_LEN: usize = 100;
const HEAP_LEN: usize = 4 << 20;
const SOCKETS: usize = 4;
const RECORD_BUFFER_LEN: usize = 32 << 10;
/// A call of the client that is still waiting at this time is stuck.
const END_OF_TIME_MS: u64 = 3_600_000;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Form {
    Blocking,
    Async,
    HeapFree,
}

impl Form {
    pub const ALL: [Form; 3] = [Form::Blocking, Form::Async, Form::HeapFree];
}

/// How a worker acknowledges the jobs that succeed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Habit {
    AcceptEach,
    /// It accepts them together, when its shift is over or it runs out of records, as after one database transaction.
    AcceptAtEnd,
    /// It finds them invalid.
    RejectEach,
}

impl Habit {
    pub const ALL: [Habit; 3] = [Habit::AcceptEach, Habit::AcceptAtEnd, Habit::RejectEach];
}

/// When a worker closes, unless the group has finished all records earlier.
#[derive(Clone, Copy, Debug)]
pub enum Shift {
    Jobs(usize),
    Until(u64),
}

/// One attempt at a job.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    pub id: usize,
    pub delivery_count: i16,
    pub started_at: u64,
    pub has_succeeded: bool,
}

pub struct Workshop<'w> {
    pub world: RefCell<&'w mut World>,
    pub job_ms: u64,
    pub habit: Habit,
    /// Whether a job that fails on its last delivery is rejected.
    pub rejects_last_failure: bool,
    /// Whether the receive loops leave a failed job unacknowledged, instead of releasing it.
    pub skips_failures: bool,
    /// All jobs fail during this time.
    pub outage: Range<u64>,
    /// These jobs always fail.
    pub bad_jobs: BTreeSet<usize>,
    pub attempts: RefCell<Vec<Attempt>>,
    /// How often a worker has reported that it waits because of its failed jobs.
    pub slowdown_reports: Cell<usize>,
    /// How many acquisitions a partition had when the latest worker first ran one of its jobs, or got its first warning.
    blind_acquisitions: RefCell<BTreeMap<usize, usize>>,
    writer: Writer,
}

impl<'w> Workshop<'w> {
    /// Makes the cluster archive records and rotate partitions, as Kafka does.
    pub fn new(world: &'w mut World) -> Self {
        world.cluster.rotates_share_partitions = true;
        for partition in &mut world.cluster.partitions {
            partition.share.delivery_limit = DELIVERY_LIMIT;
        }
        Workshop {
            world: RefCell::new(world),
            job_ms: 0,
            habit: Habit::AcceptEach,
            rejects_last_failure: false,
            skips_failures: false,
            outage: 0..0,
            bad_jobs: BTreeSet::new(),
            attempts: RefCell::default(),
            slowdown_reports: Cell::new(0),
            blind_acquisitions: RefCell::default(),
            writer: Writer::new(Codec::None),
        }
    }

    /// Writes batches of jobs to the partitions in turn. The IDs of the jobs count up from 0.
    pub fn add_jobs(&mut self, batches: usize, jobs_per_batch: usize) {
        let world = self.world.get_mut();
        for batch in 0..batches {
            self.writer.write_sized(world, batch % world.cluster.partitions.len(), jobs_per_batch, JOB_LEN);
        }
    }

    /// Writes jobs to the partitions in turn, each in a transaction of its own. So every other offset is a marker.
    pub fn add_transactional_jobs(&mut self, jobs: usize) {
        let world = self.world.get_mut();
        for job in 0..jobs {
            let partition = job % world.cluster.partitions.len();
            self.writer.write_sized_in_transaction(world, partition, 1, JOB_LEN, false);
            self.writer.end_transaction(world, partition, 1);
        }
    }

    pub fn now(&self) -> u64 {
        self.world.borrow().now()
    }

    /// Whether the group has accepted or archived every record.
    pub fn is_finished(&self) -> bool {
        self.world.borrow().cluster.partitions.iter().all(|it| it.share.start() == it.log.end())
    }

    /// The good jobs that have not succeeded.
    pub fn undone_jobs(&self) -> BTreeSet<usize> {
        let mut undone = BTreeSet::from_iter((0..self.writer.records.len()).filter(|id| !self.bad_jobs.contains(id)));
        for attempt in self.attempts.borrow().iter().filter(|attempt| attempt.has_succeeded) {
            undone.remove(&attempt.id);
        }
        undone
    }

    /// The partitions and offsets that the latest worker has left to be archived unfinished, unless it acquired them blind.
    pub fn last_deliveries_spent_knowingly(&self) -> Vec<(usize, i64)> {
        let world = self.world.borrow();
        let mut spent = Vec::new();
        for (&at, &blind_count) in self.blind_acquisitions.borrow().iter() {
            let share = &world.cluster.partitions[at].share;
            let offsets = share.acquired[blind_count..].iter().map(|(offset, _)| *offset);
            spent.extend(offsets.filter(|offset| share.archived.contains(offset)).map(|offset| (at, offset)));
        }
        spent
    }

    /// The bytes of the batches in all ShareFetch responses.
    pub fn downloaded(&self) -> usize {
        self.world.borrow().cluster.partitions.iter().map(|it| it.share.transferred).sum()
    }

    /// The network of the next worker.
    pub fn network(&self) -> impl Network + Blocking {
        self.world.borrow_mut().network.forget_sockets();
        AdapterNetwork::new(self)
    }

    /// Runs a job, and returns what `Err(_) => RELEASE` would.
    pub fn run_job(&self, job: &Acquired<'_>) -> AcknowledgeType {
        let id = writer::id_in(job.value.unwrap());
        let started_at = self.now();
        let has_succeeded = !self.outage.contains(&started_at) && !self.bad_jobs.contains(&id);
        let attempt = Attempt { id, delivery_count: job.delivery_count, started_at, has_succeeded };
        event!(if has_succeeded { "job" } else { "job failed" }, "p{} {attempt:?}", job.partition);
        self.attempts.borrow_mut().push(attempt);
        self.note_delivery_count(job);
        if self.job_ms > 0 {
            self.world.borrow_mut().sleep(self.job_ms);
        }
        match has_succeeded {
            true if self.habit == Habit::RejectEach => AcknowledgeType::REJECT,
            true => AcknowledgeType::ACCEPT,
            false if self.rejects_last_failure && job.delivery_count == DELIVERY_LIMIT => AcknowledgeType::REJECT,
            false => AcknowledgeType::RELEASE,
        }
    }

    /// A job shows the delivery counts of its partition. A high count is a warning for all partitions.
    fn note_delivery_count(&self, job: &Acquired<'_>) {
        let cluster = &self.world.borrow().cluster;
        let job_partition = cluster.find(job.topic, job.partition).unwrap();
        for (at, partition) in cluster.partitions.iter().enumerate() {
            if at == job_partition || job.delivery_count >= WARNING_DELIVERY_COUNT {
                self.blind_acquisitions.borrow_mut().entry(at).or_insert(partition.share.acquired.len());
            }
        }
    }

    /// Whether the worker acknowledges the jobs that it holds, after a turn with or without a job.
    fn should_acknowledge(&self, has_job: bool, is_over: bool) -> bool {
        self.habit != Habit::AcceptAtEnd || !has_job || is_over
    }

    /// Runs a new worker until it closes.
    pub fn run_worker(&self, form: Form, config: &ShareConfig<'_>, shift: Shift) {
        event!("worker started", "{form:?}, {shift:?}");
        self.blind_acquisitions.take();
        let earlier_attempts = self.attempts.borrow().len();
        let is_over = || {
            self.is_finished()
                || match shift {
                    Shift::Jobs(jobs) => self.attempts.borrow().len() - earlier_attempts == jobs,
                    Shift::Until(time) => self.now() >= time,
                }
        };
        match form {
            Form::Blocking => {
                let mut memory = Memory::on_heap(HEAP_LEN);
                self.run_blocking(blocking::ShareConsumer::new(self.network(), config, &mut memory).unwrap(), is_over);
            }
            Form::Async => {
                let mut memory = Memory::on_heap(HEAP_LEN);
                let worker = adapters::ShareConsumer::new(self.network(), config, &mut memory).unwrap();
                block_on(self.run_async(worker, is_over));
            }
            Form::HeapFree => {
                let bytes = vec![0; config.memory_len(SOCKETS, RECORD_BUFFER_LEN)];
                let mut memory = Memory::<_, SOCKETS, 6, 2, 3>::new(bytes);
                self.run_blocking(blocking::ShareConsumer::new(self.network(), config, &mut memory).unwrap(), is_over);
            }
        }
    }

    fn run_blocking(
        &self,
        mut worker: blocking::ShareConsumer<'_, impl Network + Blocking>,
        is_over: impl Fn() -> bool,
    ) {
        let mut held: Vec<(Receipt, AcknowledgeType)> = Vec::new();
        while !is_over() {
            let outcome = worker.recv_timeout(TURN).unwrap().map(|job| (job.receipt, self.run_job(&job)));
            match outcome {
                Some((_, AcknowledgeType::RELEASE)) if self.skips_failures => {}
                Some(outcome) => held.push(outcome),
                None => self.note_wait(worker.machine().last_error()),
            }
            if self.should_acknowledge(outcome.is_some(), is_over()) {
                for (receipt, kind) in held.drain(..) {
                    worker.acknowledge(receipt, kind).unwrap();
                }
            }
        }
        let closing_at = self.now();
        worker.close().unwrap();
        self.check_closing_time(closing_at);
    }

    async fn run_async(&self, mut worker: adapters::ShareConsumer<'_, impl Network>, is_over: impl Fn() -> bool) {
        let mut held: Vec<(Receipt, AcknowledgeType)> = Vec::new();
        while !is_over() {
            let outcome = worker.recv_timeout(TURN).await.unwrap().map(|job| (job.receipt, self.run_job(&job)));
            match outcome {
                Some((_, AcknowledgeType::RELEASE)) if self.skips_failures => {}
                Some(outcome) => held.push(outcome),
                None => self.note_wait(worker.machine().last_error()),
            }
            if self.should_acknowledge(outcome.is_some(), is_over()) {
                for (receipt, kind) in held.drain(..) {
                    worker.acknowledge(receipt, kind).await.unwrap();
                }
            }
        }
        let closing_at = self.now();
        worker.close().await.unwrap();
        self.check_closing_time(closing_at);
    }

    fn note_wait(&self, last_error: Option<Error>) {
        if let Some(cause @ (Error::JobsReleased | Error::JobsUnacknowledged)) = last_error {
            assert_eq!(cause == Error::JobsUnacknowledged, self.skips_failures, "the worker names the wrong cause");
            let has_failed = self.attempts.borrow().last().is_some_and(|attempt| !attempt.has_succeeded);
            assert!(has_failed, "the worker reports a slowdown after a success");
            self.slowdown_reports.set(self.slowdown_reports.get() + 1);
        }
    }

    /// Closing may wait for a long poll and a few responses, but not for a pause.
    fn check_closing_time(&self, closing_at: u64) {
        let elapsed_ms = self.now() - closing_at;
        assert!(elapsed_ms < 600 + 8 * self.world.borrow().network.latency_ms, "closing took {elapsed_ms} ms");
    }
}

impl Surroundings for &Workshop<'_> {
    const SOCKETS: usize = u16::MAX as usize;

    fn world(&self) -> RefMut<'_, World> {
        RefMut::map(self.world.borrow_mut(), |world| &mut **world)
    }

    async fn wait(&self, deadline_ms: u64, blocked: &BlockedIo) {
        yield_now().await;
        let world = &mut *self.world();
        blocked.pass_time(world, deadline_ms.saturating_sub(world.uptime_offset), END_OF_TIME_MS);
    }
}
