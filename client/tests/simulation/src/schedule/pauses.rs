//! Programs that pause between their calls of a producer, in its blocking, async and heap-free forms.
//!
//! A healthy broker gets every accepted record, and gets it without a flush. An outage costs no record while the program pauses, and
//! a program that does not pause learns of the outage. A topic that refuses its records costs the others none.

mod form;
mod interruptions;

use super::setting;
use crate::choose::Choose;
use crate::incident::Incident;
use crate::model::{DAY, HOUR, Topic};
use crate::world::World;
use crate::writer::{self, id_of};
use form::Form;
use kafka_view_client::Error;
use kafka_view_client::producer::{ProduceError, ProducerConfig, Record};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

const MAX_CATCH_UP_MS: u64 = 3000;

/// A `send` has time to connect, log in and produce after a pause of this many round trips.
const ROUND_TRIPS_IN_LONG_PAUSE: u64 = 600;

/// A due record is stored within this many long pauses that end with a `send`. A `send` stops at a backoff, and a pause can have
/// killed each connection.
const MAX_LONG_PAUSES: usize = 6;

/// So few records never fill the memory, which would make `send` wait.
const MAX_RECORDS: usize = 40;

struct Program<'a> {
    world: &'a RefCell<World>,
    producer: &'a mut dyn Form,
    /// How long the program is frozen in its next wait for the network.
    next_freeze_ms: &'a Cell<u64>,
    linger_ms: u64,
    delivery_timeout_ms: u64,
    accepted: Vec<Accepted>,
    /// When the latest call that does I/O has ended.
    called_at: u64,
}

struct Accepted {
    due_at: u64,
    /// How many long pauses have ended with a `send` since the record became due.
    long_pauses: usize,
}

pub fn run(world: &mut World) {
    event!("pausing program", "");
    world.cluster.faults.percent = 0;
    world.cluster.failing_node = None;
    world.network.cut_percent = 0;
    let mut config = ProducerConfig::new("");
    config.client = setting::config(world);
    config.client.bootstrap = "broker-0";
    config.linger_ms = world.rng.choose(&[0, 5, 5, 2000]);
    // A flush has to outlast the connections that a pause has killed.
    config.delivery_timeout_ms =
        Some(config.linger_ms + 2 * (config.client.connect_timeout_ms + config.client.request_timeout_ms));
    config.batch_size = world.rng.choose(&[100, 16_384]);
    world.has_clock = !world.rng.one_in(5);
    let script = world.rng.choose(&[
        pause_on_healthy_cluster,
        pause_on_healthy_cluster,
        pause_through_outage,
        stay_busy_in_outage,
        freeze_in_outage,
        carry_on_beside_a_failing_topic,
    ]);

    let shared = Rc::new(RefCell::new(std::mem::replace(world, World::new(0, 1))));
    let next_freeze_ms = Rc::new(Cell::new(0));
    form::with_any(&shared, &next_freeze_ms, &config, |producer| {
        script(&mut Program {
            world: &shared,
            producer,
            next_freeze_ms: &next_freeze_ms,
            linger_ms: config.linger_ms.into(),
            delivery_timeout_ms: config.delivery_timeout_ms.unwrap().into(),
            accepted: Vec::new(),
            called_at: 0,
        });
    });
    *world = Rc::into_inner(shared).unwrap().into_inner();
}

fn pause_on_healthy_cluster(program: &mut Program<'_>) {
    let pauses = [20, 700, 1500, 5000, 25_000, 70_000, 200_000, 300_000, HOUR as u64, 60 * DAY as u64];
    let usual_ms = program.choose(&pauses);
    let is_regular = program.choose(&[false, true]);
    while program.accepted.len() < MAX_RECORDS {
        match program.choose(&[0, 0, 0, 0, 0, 0, 1, 2]) {
            0 => program.send().expect("a call has failed on a healthy cluster"),
            1 => (0..3).for_each(|_| program.try_send()),
            _ => program.run_for(1).expect("a call has failed on a healthy cluster"),
        }
        program.check_progress();
        let pause_ms = if is_regular { usual_ms } else { program.choose(&pauses) };
        program.pause(pause_ms);
    }
    program.flush_and_check();
}

fn pause_through_outage(program: &mut Program<'_>) {
    event!("pauses in an outage", "");
    program.send().unwrap();
    program.flush_and_check();
    program.set_brokers(Incident::Stop);
    // The producer notices that its connections are closed, so no batch is in doubt.
    program.run_for(100).unwrap();
    let pause_ms = program.choose(&[700, 5000, 50_000, HOUR as u64]);
    while program.accepted.len() < MAX_RECORDS {
        program.pause(pause_ms);
        if program.choose(&[false, true]) {
            program.try_send();
            continue;
        }
        let started_at = program.now();
        program.send().expect("a pause has counted against the delivery timeout");
        assert_eq!(program.now(), started_at, "send has waited for a backoff");
    }
    program.set_brokers(Incident::Start);
    program.pause(pause_ms);
    program.flush_and_check();
}

/// The program is stopped or suspended in a call. The async form cancels the call afterward.
fn freeze_in_outage(program: &mut Program<'_>) {
    event!("frozen in an outage", "");
    program.set_brokers(Incident::Stop);
    program.send().unwrap();
    program.next_freeze_ms.set(HOUR as u64);
    for _ in 0..2 {
        program.run_for(1000).expect("a freeze has counted against the delivery timeout");
    }
    assert_eq!(program.next_freeze_ms.get(), 0, "the program was not frozen");
    program.set_brokers(Incident::Start);
    program.flush_and_check();
}

/// The program spends its time in short gaps, or in calls that the async form cancels.
fn stay_busy_in_outage(program: &mut Program<'_>) {
    event!("busy in an outage", "");
    program.set_brokers(Incident::Stop);
    program.send().unwrap();
    let step_ms = program.delivery_timeout_ms / 400;
    let (call_ms, gap_ms) = program.choose(&[(0, step_ms), (700, 0)]);
    let deadline = program.now() + program.delivery_timeout_ms + call_ms + gap_ms;
    while program.run_for(call_ms).is_ok() {
        assert!(program.now() <= deadline, "a busy program does not learn of the outage");
        program.pause(gap_ms);
    }
}

/// The program also sends to a topic that refuses every record, and ignores the errors.
fn carry_on_beside_a_failing_topic(program: &mut Program<'_>) {
    event!("failing neighbor", "");
    program.world.borrow_mut().cluster.create(Topic { max_message_bytes: 10, ..Topic::new("audit", 1) });
    let healthy_topic = program.world.borrow().cluster.partitions[0].topic.name;
    // A request that a pause delays beyond its SASL session gets no response, which leaves its batch in doubt.
    let may_be_in_doubt = program.world.borrow().cluster.sasl_lifetime_ms.is_some_and(|ms| ms > 0);
    let count_failures = |error| match error {
        ProduceError::Undelivered { refused, unknown, .. } if unknown == 0 || may_be_in_doubt => refused + unknown,
        _ => panic!("the failing topic has an unexpected error: {error}"),
    };
    let mut unreported = 0;
    for id in 0..MAX_RECORDS / 2 {
        match program.producer.send(&Record::new("audit", b"refused")) {
            Ok(()) => unreported += 1,
            Err(error @ ProduceError::Undelivered { is_from_send: true, .. }) => unreported -= count_failures(error),
            Err(error) => panic!("the failing topic has an unexpected error: {error}"),
        }
        program.pause(program.choose(&[0, 20, 700, 5000]));
        let result = program.producer.send(&Record::new(healthy_topic, &writer::value(id, 20)).partition(0));
        result.expect("a failing topic has cost its neighbor a record");
        program.accepted.push(Accepted { due_at: program.now(), long_pauses: 0 });
    }
    if unreported > 0 {
        let flushed = program.producer.flush();
        let is_complete = flushed.map_err(count_failures) == Err(unreported);
        assert!(is_complete, "{unreported} refusals are unreported, but the flush returns {flushed:?}");
    }
    program.flush_and_check();
}

impl Program<'_> {
    fn now(&self) -> u64 {
        self.world.borrow().now()
    }

    fn choose<T: Copy>(&self, options: &[T]) -> T {
        self.world.borrow_mut().rng.choose(options)
    }

    fn pause(&self, ms: u64) {
        self.world.borrow_mut().sleep(ms);
    }

    fn set_brokers(&self, incident: fn(i32) -> Incident) {
        let world = &mut *self.world.borrow_mut();
        (0..world.cluster.nodes.len()).for_each(|node| world.cause(incident(node as i32)));
    }

    /// Passes the next record to `send`, and notes it if it is accepted.
    fn offer<E>(&mut self, send: impl FnOnce(&mut dyn Form, &Record<'_>) -> Result<(), E>) -> Result<(), E> {
        let partition = setting::any_partition(&mut self.world.borrow_mut());
        let (topic, index) = {
            let partition = &self.world.borrow().cluster.partitions[partition];
            (partition.topic.name, partition.index)
        };
        trace!("send {} to p{partition}", self.accepted.len());
        send(self.producer, &Record::new(topic, &writer::value(self.accepted.len(), 20)).partition(index))?;
        self.accepted.push(Accepted { due_at: self.now() + self.linger_ms, long_pauses: 0 });
        Ok(())
    }

    fn send(&mut self) -> Result<(), ProduceError> {
        let started_at = self.now();
        let pause_ms = started_at - self.called_at;
        if pause_ms >= ROUND_TRIPS_IN_LONG_PAUSE * self.world.borrow().network.latency_ms {
            self.accepted
                .iter_mut()
                .filter(|record| record.due_at <= started_at)
                .for_each(|record| record.long_pauses += 1);
        }
        self.offer(|producer, record| producer.send(record))?;
        self.called_at = self.now();
        let waited_ms = self.called_at - started_at;
        assert!(
            waited_ms <= (pause_ms / 10).min(MAX_CATCH_UP_MS),
            "send has waited {waited_ms} ms after a pause of {pause_ms} ms"
        );
        Ok(())
    }

    fn try_send(&mut self) {
        let started_at = self.now();
        self.offer::<Error>(|producer, record| producer.try_send(record)).unwrap();
        assert_eq!(self.now(), started_at, "try_send has waited");
    }

    fn run_for(&mut self, ms: u64) -> Result<(), ProduceError> {
        let result = self.producer.run_for(ms);
        self.called_at = self.now();
        result
    }

    /// How often each accepted record is in the logs.
    fn count_copies(&self) -> Vec<usize> {
        let mut copies = vec![0; self.accepted.len()];
        for partition in &self.world.borrow().cluster.partitions {
            let ids = Vec::from_iter(partition.log.entries().map(id_of));
            assert!(ids.is_sorted(), "records are stored out of order");
            ids.into_iter().for_each(|id| copies[id] += 1);
        }
        copies
    }

    fn check_progress(&self) {
        for (id, (record, copies)) in self.accepted.iter().zip(self.count_copies()).enumerate() {
            assert!(
                copies > 0 || record.long_pauses < MAX_LONG_PAUSES,
                "record {id} still waits after {MAX_LONG_PAUSES} long pauses"
            );
        }
    }

    fn flush_and_check(&mut self) {
        self.producer.flush().expect("the flush has failed on a healthy cluster");
        self.called_at = self.now();
        for (id, copies) in self.count_copies().into_iter().enumerate() {
            assert_eq!(copies, 1, "record {id} is in the log {copies} times");
        }
    }
}
