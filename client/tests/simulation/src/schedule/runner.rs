//! Runs schedules, and reports the first that fails.

use super::{
    backlog, consumer, fleet, group, hostile, narrow_link, outbox, pauses, producer, setting, share, workshop,
};
use crate::trace::{self, TALLY, Tally};

use std::ops::Range;
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::{fmt, thread};

#[derive(Clone, Copy, Debug)]
pub enum Client {
    Producer,
    Consumer,
    Share,
    Group,
    Outbox,
    /// One of the first four, in the fuzz target with random input.
    Hostile,
}

pub struct Failure {
    client: Client,
    seed: u64,
    message: String,
}

impl Client {
    pub const HONEST: [Client; 5] = [Client::Producer, Client::Consumer, Client::Share, Client::Group, Client::Outbox];

    pub fn name(self) -> &'static str {
        ["producer", "consumer", "share", "group", "outbox", "hostile"][self as usize]
    }

    /// Runs one schedule, and panics if it fails.
    pub fn run(self, seed: u64) {
        let world = &mut setting::world(seed);
        let has_narrow_link = seed % 41 == 40;
        match self {
            Client::Producer if has_narrow_link => narrow_link::run_producer(world),
            Client::Outbox if has_narrow_link => narrow_link::run_outbox(world),
            Client::Producer if seed % 7 == 6 => pauses::run(world),
            Client::Producer => producer::run(world),
            Client::Consumer if has_narrow_link => backlog::consumer(world),
            Client::Share if has_narrow_link => backlog::share(world),
            Client::Group if has_narrow_link => backlog::group(world),
            Client::Consumer => consumer::run(world),
            Client::Share if seed % 7 == 3 => workshop::run(world),
            Client::Share if world.rng.one_in(8) => fleet::run(world),
            Client::Share => share::run(world),
            Client::Group => group::run(world),
            Client::Outbox => outbox::run(world),
            Client::Hostile => hostile::run(&hostile::random_input(&mut world.rng)),
        }
        world.check_other_clusters();
    }
}

/// Runs schedules on all cores. The lowest seed that fails runs again, and prints its trace.
pub fn run_all(client: Client, seeds: Range<u64>) -> Result<Tally, Failure> {
    let (next, end) = (AtomicU64::new(seeds.start), AtomicU64::new(seeds.end));
    let work = || {
        while let Some(seed) = Some(next.fetch_add(1, Relaxed)).filter(|seed| *seed < end.load(Relaxed)) {
            if catch_unwind(|| client.run(seed)).is_err() {
                end.fetch_min(seed, Relaxed);
            }
        }
        TALLY.take()
    };
    let mut tally = Tally::new();
    thread::scope(|scope| {
        let workers: Vec<_> =
            (0..thread::available_parallelism().map_or(1, usize::from)).map(|_| scope.spawn(work)).collect();
        for (event, count) in workers.into_iter().flat_map(|worker| worker.join().unwrap()) {
            *tally.entry(event).or_default() += count;
        }
    });
    let seed = end.into_inner();
    if seed == seeds.end {
        return Ok(tally);
    }
    trace::enable();
    let panic = catch_unwind(|| client.run(seed)).expect_err("a schedule should depend only on its seed");
    let message = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
    Err(Failure { client, seed, message: message.unwrap_or_default().into() })
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, seed) = (self.client.name(), self.seed);
        writeln!(f, "{name} seed {seed} failed: {}", self.message)?;
        let wrapper = if kafka_view::IS_MICROCONTROLLER { "tests/as-device " } else { "" };
        write!(f, "to repeat it: {wrapper}cargo run -p client-simulation -- {name} --trace {seed}")
    }
}
