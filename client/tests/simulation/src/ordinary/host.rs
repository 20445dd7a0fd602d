//! What an application sees of a trial: a network for the client's adapters, and a place to report to.

use super::property::Verdict;
use super::shape::{Role, Shape};
use super::trial::Trial;
use crate::adapter_network::{AdapterNetwork, BlockedIo, Surroundings, yield_now};
use crate::world::World;
use crate::writer;
use kafka_view::records::Record;
use kafka_view_client::adapters::Network;
use std::cell::{Cell, RefCell, RefMut};
use std::fmt::Display;

pub struct Host {
    pub(super) trial: RefCell<Trial>,
    has_exited: Cell<bool>,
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
        AdapterNetwork::new(self)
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

impl Surroundings for &Host {
    const SOCKETS: usize = u16::MAX as usize;

    fn world(&self) -> RefMut<'_, World> {
        RefMut::map(self.trial.borrow_mut(), |trial| &mut trial.world)
    }

    async fn wait(&self, deadline_ms: u64, blocked: &BlockedIo) {
        yield_now().await;
        let trial = &mut *self.trial.borrow_mut();
        loop {
            let next = trial.step();
            let now = trial.world.now();
            assert!(now < 2 * trial.ends_at, "a call of the client does not return");
            if now >= deadline_ms || blocked.can_proceed(&trial.world) {
                return;
            }
            trial.world.tick(next.min(deadline_ms).min(2 * trial.ends_at));
        }
    }
}
