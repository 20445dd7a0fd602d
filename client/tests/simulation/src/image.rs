//! The body of the fuzz target `outbox`, which opens arbitrary images.
//!
//! The input describes an outbox's history, which `forge` writes with valid checksums. It can replace any field with an odd
//! value, and ends with raw bytes to put anywhere.
//!
//! Whatever the image, nothing may panic, spin or break the medium's rules. `Contents` and the outbox agree, a refused storage
//! is unchanged, a new record is found after the earlier ones, and the outbox drains. An image without odd values also has to
//! read as it was written.

mod forge;

use crate::model::Topic;
use crate::storage::{Drive, Mishap};
use crate::world::World;
use forge::{Image, Input, Stored, TOPICS};
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Contents, Obstacle, Outbox, OutboxConfig, OutboxError, Status, WhenFull};
use kafka_view_client::producer::{Memory, Record};
use std::ops::Range;
use test_support::rng::Rng;

/// How far an input has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    Refused,
    Full,
    /// The outbox has taken a record, and its image had odd values.
    Odd,
    Sound,
}

pub fn run(input: &[u8]) -> Outcome {
    let mut input = Input::new(input);
    let (seed, sends) = (input.byte(), 1 + [0, 0, 3, 40][input.below(4)]);
    let mut world = World::new(seed.into(), 1);
    TOPICS.iter().for_each(|name| world.cluster.create(Topic::new(name, 2)));
    let mut config = OutboxConfig::new("broker-0");
    config.when_full = [WhenFull::Wait, WhenFull::DropOldest][input.below(2)];
    let image = Image::forge(input, world.cluster.id, world.cluster.unix_ms());
    config.buffer_len = image.geometry.sector_len as usize + 4;
    let drive = Drive::with_image(image.geometry, image.bytes.clone(), 0);

    let before = read(&drive);
    assert!(drive.chip().bytes == image.bytes, "`Contents` writes");
    if let Some(expected) = &image.expected {
        let Reading { status, in_flight, records } = before.as_ref().expect("a sound image is refused");
        let counters = [status.possible_duplicates, status.refused, status.dropped, status.damaged];
        assert_eq!((records, in_flight, counters), (&expected.records, &expected.in_flight, expected.counters));
    }

    let mut memory = Memory::on_heap(config.buffer_len + 50_000);
    // With a copy, the first call on the drive is a `send`.
    let opened = if seed % 2 == 0 { drive.clone() } else { drive.copy() };
    let mut outbox = Outbox::new(opened.clone(), &config, &mut memory, world.entropy()).unwrap();
    assert_eq!(block_on(outbox.sync()).err(), before.as_ref().err().copied());
    let Ok(Reading { status, mut records, .. }) = before else {
        assert!(opened.chip().bytes == image.bytes, "a refused storage has changed");
        return Outcome::Refused;
    };
    assert_eq!(counts(outbox.status(world.time())), counts(status));

    let mut memory = Memory::on_heap(config.buffer_len + 50_000);
    let mut outbox = Outbox::new(drive.clone(), &config, &mut memory, world.entropy()).unwrap();
    let mut outcome = Outcome::Full;
    for number in (status.accepted..).take(sends) {
        let stored = Stored { number, topic: TOPICS[0].into(), value: Some(vec![b'+'; 60]), ..Stored::default() };
        match block_on(outbox.send(&Record::new(TOPICS[0], &[b'+'; 60]).timestamp(0), world.time())) {
            Err(OutboxError::Full) if config.when_full == WhenFull::Wait => break,
            result => result.unwrap(),
        }
        records.push(Stored { accepted_at: world.time().unix_ms, ..stored });
        outcome = if image.expected.is_some() { Outcome::Sound } else { Outcome::Odd };
    }
    block_on(outbox.sync()).unwrap();
    drive.chip().cut();
    drive.chip().power_on();
    let mut after = read(&drive.copy()).expect("the outbox has made its storage unreadable");
    let cursor = status.accepted - status.records + after.status.dropped.wrapping_sub(status.dropped);
    records.retain(|record| record.number >= cursor);
    if image.expected.is_none() {
        // With odd numbers, a record after a hole can count once its sector is closed.
        after.records.retain(|record| record.number >= status.accepted || records.contains(record));
    }
    assert_eq!(after.records, records, "the records after a sync");

    drain(&mut world, &mut outbox);
    let end = read(&drive.copy()).expect("the outbox has made its storage unreadable");
    assert_eq!((end.records, end.status.records, end.status.accepted), (vec![], 0, after.status.accepted));
    if let Some(expected) = image.expected {
        // A repair has settled some records of its round.
        let owed = records.iter().filter(|record| !expected.repaired.contains(&record.number)).count();
        let stored: usize = world.cluster.partitions.iter().map(|partition| partition.log.entries().count()).sum();
        assert!((owed..=records.len()).contains(&stored), "{stored} of {owed} records are stored: {:?}", end.status);
    }
    outcome
}

/// Most of its bytes are small, which keeps a field sound.
pub fn random_input(rng: &mut Rng) -> Vec<u8> {
    let odds = [usize::MAX, 300, 60, 15][rng.below(4)];
    let len = rng.below(1000);
    (0..len).map(|_| if rng.one_in(odds) { rng.byte() | forge::ODD } else { rng.byte() % forge::ODD }).collect()
}

struct Reading {
    status: Status,
    in_flight: Range<u64>,
    records: Vec<Stored>,
}

fn read(drive: &Drive) -> Result<Reading, OutboxError<Mishap>> {
    let mut buffer = vec![0; drive.chip().geometry.sector_len as usize + 4];
    let mut contents = block_on(Contents::open(drive.clone(), &mut buffer))?;
    let (status, in_flight, mut records) = (contents.status(), contents.in_flight(), Vec::new());
    let mut left = status.accepted - status.records..status.accepted;
    assert!(in_flight.start == left.start && in_flight.end <= left.end, "{in_flight:?} of {left:?} are in flight");
    while let Some(record) = block_on(contents.next_record()).unwrap() {
        assert!(left.contains(&record.number), "record {} is not in {left:?}", record.number);
        left.start = record.number + 1;
        records.push(Stored::from(record));
    }
    Ok(Reading { status, in_flight, records })
}

fn counts(status: Status) -> [u64; 6] {
    [status.accepted, status.records, status.possible_duplicates, status.refused, status.dropped, status.damaged]
}

/// Plays an operator who gives up any record that holds the queue.
fn drain(world: &mut World, outbox: &mut Outbox<'_, Drive>) {
    let mut patience = world.now() + 2000;
    while !outbox.is_empty() {
        let status = outbox.status(world.time());
        assert!(world.now() < 1_000_000, "the outbox is stuck: {status:?}");
        world.advance(outbox);
        if outbox.is_due(world.time()) {
            block_on(outbox.work(world.time())).unwrap();
        } else if world.now() < patience {
            world.wait(outbox, patience);
        } else {
            if status.obstacle == Some(Obstacle::OtherCluster) {
                block_on(outbox.bind(None)).unwrap();
            }
            outbox.refuse_next();
            patience = world.now() + 2000;
        }
    }
}
