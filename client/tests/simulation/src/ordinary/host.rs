//! What an application sees of a trial: a network for the client's adapters, and a place to report to.

use super::property::Verdict;
use super::shape::{Role, Shape};
use super::trial::Trial;
use crate::writer;
use kafka_view::records::Record;
use kafka_view_client::adapters::Network;
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::{Cell, RefCell};
use std::fmt::Display;
use std::future::poll_fn;
use std::task::Poll;

pub struct Host {
    pub(super) trial: RefCell<Trial>,
    has_exited: Cell<bool>,
}

/// Its `wait` moves the simulated clock.
struct HostNetwork<'h> {
    trial: &'h RefCell<Trial>,
    /// The reads and writes that have returned 0 since the last wait.
    blocked: Vec<BlockedIo>,
}

#[derive(Clone, Copy, PartialEq)]
enum BlockedIo {
    Read(usize),
    Write(usize),
}

impl Host {
    pub fn new(role: Role, seed: u64) -> Self {
        Host::of_trial(Trial::new(seed, |rng| Shape::draw(role, rng)))
    }

    pub(super) fn of_trial(trial: Trial) -> Self {
        Host { trial: RefCell::new(trial), has_exited: Cell::new(false) }
    }

    pub fn bootstrap(&self) -> &'static str {
        if self.trial.borrow().shape.brokers == 1 { "broker-0" } else { "broker-0,broker-1,broker-2" }
    }

    pub fn network(&self) -> impl Network {
        HostNetwork { trial: &self.trial, blocked: Vec::new() }
    }

    /// Whether the application has exited, all records have arrived, or the time is up.
    pub fn is_over(&self) -> bool {
        let trial = &mut *self.trial.borrow_mut();
        self.has_exited.get() || trial.ledger.is_settled() || trial.world.now() >= trial.ends_at
    }

    /// Takes a record from a consumer.
    pub fn receive(&self, record: &Record<'_>) {
        let trial = &mut *self.trial.borrow_mut();
        let value = record.value.unwrap();
        let id = writer::id_in(value);
        let item = &trial.ledger.items[id];
        trace!("received {id} of p{}", item.partition);
        assert!(value == writer::value(id, item.len), "record {id} changed");
        trial.ledger.add_arrival(id, trial.world.now());
    }

    /// Like `receive`, but it may fail.
    pub fn run_job(&self, record: &Record<'_>) -> Result<(), &'static str> {
        let id = writer::id_in(record.value.unwrap());
        if std::mem::take(&mut self.trial.borrow_mut().ledger.items[id].will_job_fail) {
            return Err("the database is busy");
        }
        self.receive(record);
        Ok(())
    }

    /// Ends the trial, as the programs in the manual exit at a consumer's error.
    pub fn exit(&self, error: impl Display) {
        trace!("exit: {error}");
        self.trial.borrow_mut().ledger.first_error = Some(error.to_string());
        self.has_exited.set(true);
    }

    pub fn verdict(&self) -> Verdict {
        Verdict::new(&self.trial.borrow())
    }
}

impl HostNetwork<'_> {
    fn note_result(&mut self, io: BlockedIo, result: Result<usize, NetworkError>) -> Result<usize, NetworkError> {
        if result == Ok(0) && !self.blocked.contains(&io) {
            self.blocked.push(io);
        }
        result
    }
}

impl Network for HostNetwork<'_> {
    const SOCKETS: usize = u16::MAX as usize;

    fn now(&mut self) -> Time {
        let world = &mut self.trial.borrow_mut().world;
        world.count_call();
        world.time()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.trial.borrow_mut().world.entropy()
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, _: u64) -> Result<(), NetworkError> {
        let world = &mut self.trial.borrow_mut().world;
        world.network.connect(&world.cluster, socket, address)
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        let world = &mut self.trial.borrow_mut().world;
        let result = world.network.write(&mut world.cluster, socket, pieces.iter().copied());
        self.note_result(BlockedIo::Write(socket), result)
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let world = &mut self.trial.borrow_mut().world;
        let result = world.network.read(world.cluster.now, socket, buffer);
        self.note_result(BlockedIo::Read(socket), result)
    }

    fn close(&mut self, socket: usize) {
        let world = &mut self.trial.borrow_mut().world;
        world.network.close(world.cluster.now, socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        // The jobs of `serve` run before any time passes.
        yield_now().await;
        let trial = &mut *self.trial.borrow_mut();
        loop {
            let next = trial.step();
            let now = trial.world.now();
            assert!(now < 2 * trial.ends_at, "a call of the client does not return");
            let is_ready = |io: &BlockedIo| match *io {
                BlockedIo::Read(socket) => trial.world.network.is_readable(now, socket),
                BlockedIo::Write(socket) => trial.world.network.is_writable(now, socket),
            };
            if now >= deadline_ms || self.blocked.iter().any(is_ready) {
                break;
            }
            trial.world.tick(next.min(deadline_ms).min(2 * trial.ends_at));
        }
        self.blocked.clear();
    }
}

async fn yield_now() {
    let mut poll = Poll::Pending;
    poll_fn(|context| {
        context.waker().wake_by_ref();
        std::mem::replace(&mut poll, Poll::Ready(()))
    })
    .await;
}
