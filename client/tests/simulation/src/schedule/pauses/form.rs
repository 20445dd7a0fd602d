//! The forms of the producer that have no thread, behind one interface.

use super::interruptions::Interruptions;
use crate::adapter_network::AdapterNetwork;
use crate::choose::Choose;
use crate::world::World;
use kafka_view_client::adapters::{self, block_on};
use kafka_view_client::producer::{Memory, ProduceError, ProducerConfig, Record};
use kafka_view_client::{Error, blocking};
use std::cell::{Cell, RefCell};
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// The memory never fills, even if each record has a batch of its own.
const MEMORY_LEN: usize = 200_000;
const BATCHES: usize = 64;

pub trait Form {
    fn send(&mut self, record: &Record<'_>) -> Result<(), ProduceError>;

    fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error>;

    fn run_for(&mut self, ms: u64) -> Result<(), ProduceError>;

    fn flush(&mut self) -> Result<(), ProduceError>;
}

/// An async producer whose program waits as in a `select!` with a timer.
struct AsyncForm<'m> {
    producer: adapters::Producer<'m, AdapterNetwork<Interruptions>>,
    world: Rc<RefCell<World>>,
    cancel_at: Rc<Cell<u64>>,
}

/// Runs `script` with a producer in a random form.
pub fn with_any(
    world: &Rc<RefCell<World>>,
    next_freeze_ms: &Rc<Cell<u64>>,
    config: &ProducerConfig<'_>,
    script: impl FnOnce(&mut dyn Form),
) {
    let cancel_at = Rc::new(Cell::new(u64::MAX));
    let network = AdapterNetwork::new(Interruptions {
        world: Rc::clone(world),
        cancel_at: Rc::clone(&cancel_at),
        next_freeze_ms: Rc::clone(next_freeze_ms),
    });
    let name = world.borrow_mut().rng.choose(&["heap form", "async form", "heap-free form"]);
    event!(name, "{config:?}");
    match name {
        "heap form" => script(&mut blocking::Producer::new(network, config, &mut Memory::on_heap(MEMORY_LEN)).unwrap()),
        "async form" => {
            let mut memory = Memory::<_, 4, 6, 2, 3, BATCHES>::new(vec![0; MEMORY_LEN]);
            let producer = adapters::Producer::new(network, config, &mut memory).unwrap();
            script(&mut AsyncForm { producer, world: Rc::clone(world), cancel_at });
        }
        _ => {
            let mut memory = Memory::<_, 1, 6, 2, 3, BATCHES>::new(vec![0; MEMORY_LEN]);
            script(&mut blocking::Producer::new(network, config, &mut memory).unwrap());
        }
    }
}

impl Form for blocking::Producer<'_, AdapterNetwork<Interruptions>> {
    fn send(&mut self, record: &Record<'_>) -> Result<(), ProduceError> {
        self.send_record(record)
    }

    fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        Self::try_send(self, record)
    }

    fn run_for(&mut self, ms: u64) -> Result<(), ProduceError> {
        Self::run_for(self, Duration::from_millis(ms))
    }

    fn flush(&mut self) -> Result<(), ProduceError> {
        Self::flush(self)
    }
}

impl Form for AsyncForm<'_> {
    fn send(&mut self, record: &Record<'_>) -> Result<(), ProduceError> {
        block_on(self.producer.send_record(record))
    }

    fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        self.producer.try_send(record)
    }

    fn run_for(&mut self, ms: u64) -> Result<(), ProduceError> {
        self.cancel_at.set(self.world.borrow().now() + ms);
        let poll = pin!(self.producer.run_for(Duration::MAX)).poll(&mut Context::from_waker(Waker::noop()));
        self.cancel_at.set(u64::MAX);
        match poll {
            Poll::Ready(result) => result,
            Poll::Pending => Ok(()),
        }
    }

    fn flush(&mut self) -> Result<(), ProduceError> {
        block_on(self.producer.flush())
    }
}
