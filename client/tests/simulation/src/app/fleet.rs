//! Members of one share group that each run one blocking job at a time. Checks that every record reaches one of them,
//! although the broker archives records after their last delivery.

use super::run::{App, Size};
use crate::world::World;
use kafka_view::messages::share_fetch::AcknowledgeType;
use kafka_view_client::share::{ConsumeError, Memory, Receipt, ShareConfig, ShareConsumer};
use kafka_view_client::{Config, Connection, Machine, Socket, Time};

const SOCKETS: usize = 4;
const HEAP_SOCKETS: usize = 8;

pub struct Fleet<'a, 'm> {
    pub world: &'a mut World,
    /// The duration of each job is one of these.
    pub job_ms: Vec<u64>,
    /// The partition, offset and delivery count of each job.
    pub jobs: Vec<(usize, i64, i16)>,
    pub errors: Vec<ConsumeError>,
    /// The number of acknowledgements that have failed.
    pub failures: usize,
    workers: Workers<'m>,
    /// When the sockets were last read at the end of a job.
    read_at: u64,
}

/// All workers as one client. A worker is not called during a job, and its sockets are not served.
struct Workers<'m> {
    all: Vec<Worker<'m>>,
    /// Per worker.
    sockets: usize,
    /// Takes the place of those sockets.
    closed: Connection<'m>,
}

struct Worker<'m> {
    consumer: ShareConsumer<'m>,
    /// The current job, and the time at which it ends.
    job: Option<(Receipt, u64)>,
}

impl Fleet<'_, '_> {
    /// Runs `script` with `count` new members.
    pub fn with(
        world: &mut World,
        config: &ShareConfig<'_>,
        count: usize,
        buffer_len: usize,
        script: impl FnOnce(&mut Fleet<'_, '_>),
    ) {
        trace!("{count} workers, {config:?}, {:?}", Size { sockets: SOCKETS, buffer_len });
        let new_memory = |_| Memory::<_, SOCKETS, 6, 2, 3>::new(vec![0; config.memory_len(SOCKETS, buffer_len)]);
        let mut memories = Vec::from_iter((0..count).map(new_memory));
        let consumers = memories.iter_mut().map(|memory| ShareConsumer::new(config, memory, world.entropy()).unwrap());
        Fleet::start(consumers.collect(), SOCKETS, &mut (Config::new("unused"), [0; 256]), world, script);
    }

    /// Like `with`, for members with `Memory::on_heap(len)`.
    pub fn on_heap(
        world: &mut World,
        config: &ShareConfig<'_>,
        count: usize,
        len: usize,
        script: impl FnOnce(&mut Fleet<'_, '_>),
    ) {
        trace!("{count} workers, {config:?}, {len} bytes on the heap");
        let mut memories = Vec::from_iter((0..count).map(|_| Memory::on_heap(len)));
        let consumers = memories.iter_mut().map(|memory| ShareConsumer::new(config, memory, world.entropy()).unwrap());
        Fleet::start(consumers.collect(), HEAP_SOCKETS, &mut (Config::new("unused"), [0; 256]), world, script);
    }

    fn start<'m>(
        consumers: Vec<ShareConsumer<'m>>,
        sockets: usize,
        (unused, bytes): &'m mut (Config<'m>, [u8; 256]),
        world: &mut World,
        script: impl FnOnce(&mut Fleet<'_, '_>),
    ) {
        let all = consumers.into_iter().map(|consumer| Worker { consumer, job: None }).collect();
        unused.request_buffer_len = 128;
        let mut closed = Connection::new(unused, bytes, [0; 32]).unwrap();
        closed.socket(0).unwrap().closed();
        let workers = Workers { all, sockets, closed };
        script(&mut Fleet {
            world,
            job_ms: vec![0],
            jobs: Vec::new(),
            errors: Vec::new(),
            failures: 0,
            workers,
            read_at: 0,
        });
    }

    /// Works until nothing is left to do, and checks that no record was missed.
    #[track_caller]
    pub fn finish(&mut self) {
        let is_finished = |fleet: &mut Self| {
            fleet.world.cluster.partitions.iter().all(|it| it.share.start() == it.log.end())
                && fleet.workers.all.iter().all(|worker| worker.job.is_none())
        };
        // A worker may still have archived records to hand over.
        loop {
            let jobs = self.jobs.len();
            self.run_until("a job starts or all are finished", |fleet| fleet.jobs.len() > jobs || is_finished(fleet));
            if !self.run(QUIET_MS, |fleet| fleet.jobs.len() > jobs) {
                break;
            }
            assert!(self.jobs.len() < MAX_JOBS, "the jobs never end");
        }
        for (at, partition) in self.world.cluster.partitions.iter().enumerate() {
            for offset in (0..partition.log.end()).filter(|offset| partition.log.entry(*offset).is_some()) {
                let has_run = self.jobs.iter().any(|job| (job.0, job.1) == (at, offset));
                assert!(has_run, "p{at} offset {offset} was archived without reaching the application");
            }
        }
    }
}

/// Longer than a worker needs to connect again and read a record.
const QUIET_MS: u64 = 10_000;
const MAX_JOBS: usize = 10_000;

impl App for Fleet<'_, '_> {
    fn world(&mut self) -> &mut World {
        self.world
    }

    fn work(&mut self) -> bool {
        let (now, mut has_worked) = (self.world.now(), false);
        for worker in &mut self.workers.all {
            if let Some((receipt, _)) = worker.job.take_if(|(_, ends_at)| *ends_at <= now) {
                worker.consumer.acknowledge(receipt, AcknowledgeType::ACCEPT).unwrap();
                has_worked = true; // the poll below may ask for another round
            }
        }
        if has_worked && std::mem::replace(&mut self.read_at, now) < now {
            self.world.wait(&mut self.workers, now); // reads what has arrived during the job
        }
        self.world.advance(&mut self.workers);
        for (number, worker) in self.workers.all.iter_mut().enumerate().filter(|(_, worker)| worker.job.is_none()) {
            while let Some(report) = worker.consumer.acknowledged() {
                trace!("worker {number}: {report:?}");
                self.failures += usize::from(report.result.is_err());
                has_worked = true;
            }
            match worker.consumer.poll() {
                Ok(None) => continue,
                Ok(Some(record)) => {
                    let at = self.world.cluster.find(record.topic, record.partition).unwrap();
                    let (offset, count) = (record.offset, record.delivery_count);
                    event!("job", "worker {number}: p{at} offset {offset}, delivery {count}");
                    self.jobs.push((at, offset, count));
                    worker.job = Some((record.receipt, now + self.job_ms[self.world.rng.below(self.job_ms.len())]));
                }
                Err(error) => {
                    event!("error", "worker {number}: {error:?}");
                    self.errors.push(error);
                }
            }
            has_worked = true;
        }
        has_worked
    }

    fn wait(&mut self, until: u64) {
        let until = self.workers.all.iter().filter_map(|worker| Some(worker.job?.1)).fold(until, u64::min);
        self.world.wait(&mut self.workers, until);
    }
}

impl<'m> Machine<'m> for Workers<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        let idle = self.all.iter_mut().filter(|worker| worker.job.is_none());
        idle.map(|worker| worker.consumer.advance(now)).min().unwrap_or(u64::MAX)
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        match self.all.get_mut(index / self.sockets)? {
            Worker { consumer, job: None } => consumer.socket(index % self.sockets),
            Worker { job: Some(_), .. } => self.closed.socket(0),
        }
    }
}
