//! In any outage, at least half of a producer's bytes hold records.

use super::world;
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::model::{Cluster, Fault, Topic};
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::producer::{Compression, Memory, Producer, ProducerConfig};
use test_support::cases::one_of;

/// The bytes for batches in the memory of `docs/embedded.md`.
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
