//! In any outage, at least half of a producer's bytes hold records, and young records do not expire with old ones.

use super::world;
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::model::{Cluster, Fault, Topic};
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::producer::{Compression, Memory, Producer, ProducerConfig};
use test_support::cases::one_of;

/// The bytes for batches in the memory of `docs/client/embassy-net.md`.
const QUEUE_LEN: usize = 3072;

/// The bytes that a reading takes in a batch with its ID, at least, and those of its key.
const READING_LEN: usize = 7 + 8 + 4;
const KEY_LEN: usize = 8;

const CONFIG: ProducerConfig = {
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.client.request_buffer_len = 512;
    config.delivery_timeout_ms = None;
    config
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outage {
    Silent,
    /// The broker stores the batches, but its answers are lost.
    InDoubt,
    Refused,
    /// It begins with batches in flight, and outlasts the metadata.
    Long,
    Leaderless,
    BeforeMetadata,
    NoProducerId,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Readings {
    OneKey,
    ManyKeys,
    Keyless,
    EachPartition,
}

fn reading(app: &ProducerApp<'_, '_>, readings: Readings) -> Sent {
    let id = app.sent.len();
    let mut sent = app.record(id % app.world.cluster.partitions.len(), 4);
    sent.entry.value.resize(8, 0);
    sent.partition = sent.partition.filter(|_| readings == Readings::EachPartition);
    sent.entry.key = match readings {
        Readings::OneKey => Some(b"sensor-1".into()),
        Readings::ManyKeys => Some((id as u64).to_be_bytes().into()),
        Readings::Keyless | Readings::EachPartition => None,
    };
    sent
}

fn begin(app: &mut ProducerApp<'_, '_>, outage: Outage, readings: Readings) {
    let nodes = 0..app.world.cluster.nodes.len() as i32;
    if !matches!(outage, Outage::BeforeMetadata | Outage::NoProducerId) {
        for _ in 0..8 {
            app.try_send(&reading(app, readings)).unwrap();
            app.settle();
        }
    }
    let faults = &mut app.world.cluster.faults;
    match outage {
        Outage::Silent | Outage::Long => faults.script(ApiKey::PRODUCE, [Fault::Silence; 30]),
        Outage::InDoubt => faults.script(ApiKey::PRODUCE, [Fault::LoseResponse; 300]),
        Outage::NoProducerId => {
            faults.script(ApiKey::INIT_PRODUCER_ID, [Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS); 300]);
        }
        Outage::Refused | Outage::BeforeMetadata => nodes.for_each(|node| app.world.cause(Incident::Stop(node))),
        Outage::Leaderless => {
            for partition in 0..app.world.cluster.partitions.len() {
                app.world.cause(Incident::MoveLeader { partition, node: -1, lag_ms: 0 });
            }
        }
    }
}

/// Sends readings until the queue is full, checks their bytes, and has all of them stored after the outage.
fn check(app: &mut ProducerApp<'_, '_>, outage: Outage, readings: Readings, queue_len: usize) {
    begin(app, outage, readings);
    for count in 0.. {
        if outage == Outage::Long && count == 8 {
            (0..app.world.cluster.nodes.len() as i32).for_each(|node| app.world.cause(Incident::Stop(node)));
            app.run_for(310_000);
        }
        match app.try_send(&reading(app, readings)) {
            Err(Error::Full) => break,
            result => result.unwrap(),
        }
        app.run_for(if count < 12 { 1000 } else { 0 });
    }
    let queued = app.sent.iter().filter(|sent| sent.outcome.is_none());
    let held: usize = queued.map(|sent| READING_LEN + sent.entry.key.as_ref().map_or(0, |_| KEY_LEN)).sum();
    let (nodes, partitions) = (app.world.cluster.nodes.len(), app.world.cluster.partitions.len());
    assert!(
        held >= queue_len / 2,
        "{held} of {queue_len} bytes: {outage:?}, {readings:?}, {nodes} nodes, {partitions} partitions"
    );
    app.world.cluster.faults = Cluster::new(0, nodes).faults;
    (0..nodes as i32).for_each(|node| app.world.cause(Incident::Start(node)));
    for partition in (0..partitions).filter(|_| outage == Outage::Leaderless) {
        app.world.cause(Incident::MoveLeader { partition, node: 0, lag_ms: 0 });
    }
    app.settle();
    assert!(app.sent.iter().all(Sent::is_stored), "{outage:?}, {readings:?}");
}

fn for_each_situation(case: impl Fn(&mut World, Outage, Readings)) {
    use Outage::*;
    let mut situations = Vec::new();
    for outage in [Silent, InDoubt, Refused, Long, Leaderless, BeforeMetadata, NoProducerId] {
        for readings in [Readings::OneKey, Readings::ManyKeys, Readings::Keyless, Readings::EachPartition] {
            let mut one_broker = World::new(0, 1);
            one_broker.cluster.create(Topic::new("t", 4));
            situations.extend([world(1), world(4), one_broker].map(|world| (world, outage, readings)));
        }
    }
    // The sample has each outage, each kind of readings and each cluster.
    for (mut world, outage, readings) in situations.into_iter().step_by(one_of(11)) {
        case(&mut world, outage, readings);
    }
}

fn check_device(config: &ProducerConfig<'_>) {
    for_each_situation(|world, outage, readings| {
        let mut memory = Memory::<_, 1, 4>::new(vec![0; config.memory_len(1, 6, QUEUE_LEN / 6)]);
        let producer = Producer::new(config, &mut memory, world.entropy()).unwrap();
        ProducerApp::run_script(world, config, producer, (QUEUE_LEN / 6, 6), |app| {
            check(app, outage, readings, QUEUE_LEN);
        });
    });
}

#[test]
fn half_of_a_devices_queue_holds_readings_in_any_outage() {
    check_device(&CONFIG);
}

#[test]
fn half_of_a_devices_queue_holds_readings_with_compression() {
    let mut config = CONFIG;
    config.compression = Some(Compression::LZ4);
    check_device(&config);
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn half_of_the_heap_holds_readings_in_any_outage() {
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.delivery_timeout_ms = None;
    for_each_situation(|world, outage, readings| {
        ProducerApp::on_heap(world, &config, 8000, |app| check(app, outage, readings, 8000));
    });
}

#[test]
fn keyless_readings_fill_the_queue_with_more_partitions_than_batches() {
    for outage in [Outage::Silent, Outage::Refused, Outage::Leaderless] {
        let mut world = world(30);
        let mut memory = Memory::<_, 3, 30>::new(vec![0; CONFIG.memory_len(3, 6, QUEUE_LEN / 6)]);
        let producer = Producer::new(&CONFIG, &mut memory, world.entropy()).unwrap();
        ProducerApp::run_script(&mut world, &CONFIG, producer, (QUEUE_LEN / 6, 6), |app| {
            check(app, outage, Readings::Keyless, QUEUE_LEN);
        });
    }
}

#[test]
fn a_record_gets_fifteen_sixteenths_of_the_delivery_timeout() {
    let config = ProducerConfig::new(BOOTSTRAP);
    for_each_situation(|world, outage, readings| {
        let mut memory = Memory::<_, 3, 4, 1, 4, 40>::new(vec![0; config.memory_len(3, 40, 2000)]);
        let producer = Producer::new(&config, &mut memory, world.entropy()).unwrap();
        // A batch per partition and interval would need more slots before there is metadata.
        let readings = if outage == Outage::BeforeMetadata { Readings::ManyKeys } else { readings };
        ProducerApp::run_script(world, &config, producer, (2000, 40), |app| {
            begin(app, outage, readings);
            let first = app.sent.len();
            for second in 0..200_usize {
                app.try_send(&reading(app, readings)).unwrap();
                app.run_for(1000);
                let old = &app.sent[first..first + second.saturating_sub(121)];
                assert!(old.iter().all(|sent| sent.outcome.is_some()));
                let young = &app.sent[first + second.saturating_sub(111)..];
                let has_failed = |sent: &Sent| sent.outcome.is_some() && !sent.is_stored();
                assert!(!young.iter().any(has_failed), "second {second}: {outage:?}, {readings:?}");
            }
        });
    });
}

/// The readings that fit during an outage, if each partition gets one every eight seconds, and a burst follows.
fn capacity(app: &mut ProducerApp<'_, '_>, burst_len: usize) -> usize {
    begin(app, Outage::Refused, Readings::EachPartition);
    let partitions = app.world.cluster.partitions.len();
    for _ in 0..14 {
        for _ in 0..partitions {
            app.try_send(&reading(app, Readings::EachPartition)).unwrap();
        }
        app.run_for(8000);
    }
    let before = app.sent.len();
    while app.try_send(&app.record(app.sent.len() % partitions, burst_len)).is_ok() {}
    app.sent.len() - before
}

#[test]
fn keeping_young_records_apart_leaves_a_device_its_capacity() {
    for partitions in [1, 4] {
        let [without, with] = [None, Some(120_000)].map(|timeout_ms| {
            let mut config = CONFIG;
            config.delivery_timeout_ms = timeout_ms;
            let mut memory = Memory::<_, 1, 4>::new(vec![0; config.memory_len(1, 6, QUEUE_LEN / 6)]);
            let producer = Producer::new(&config, &mut memory, [0; 32]).unwrap();
            let mut count = 0;
            ProducerApp::run_script(&mut world(partitions), &config, producer, (QUEUE_LEN / 6, 6), |app| {
                count = capacity(app, 8)
            });
            count
        });
        assert!(with > without * 9 / 10, "{with} of {without} readings with {partitions} partitions");
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn keeping_young_records_apart_leaves_500_partitions_their_capacity() {
    let [without, with] = [None, Some(120_000)].map(|timeout_ms| {
        let mut config = ProducerConfig::new(BOOTSTRAP);
        config.delivery_timeout_ms = timeout_ms;
        let mut count = 0;
        ProducerApp::on_heap(&mut world(500), &config, 4 << 20, |app| count = capacity(app, 1000));
        count
    });
    assert!(with > without * 9 / 10, "{with} of {without} records");
}

#[test]
fn a_long_linger_a_slow_broker_and_a_sleep_keep_their_batches_whole() {
    for (linger_ms, response_ms, sleeps, max_batches) in
        [(60_000, 0, false, 11), (5, 12_000, false, 55), (5, 0, true, 1)]
    {
        let mut config = ProducerConfig::new(BOOTSTRAP);
        config.linger_ms = linger_ms;
        config.max_in_flight = 1;
        let mut world = world(1);
        world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Delay(response_ms); 100]);
        ProducerApp::on_heap(&mut world, &config, 1 << 20, |app| {
            for _ in 0..600 {
                app.try_send(&reading(app, Readings::EachPartition)).unwrap();
                if sleeps { app.world.sleep(1000) } else { app.run_for(1000) }
            }
            app.settle();
            assert!(app.sent.iter().all(Sent::is_stored));
        });
        let batches = world.cluster.partitions[0].produced.len();
        assert!(
            batches <= max_batches,
            "{batches} batches, with a linger of {linger_ms} ms and responses after {response_ms} ms"
        );
    }
}
