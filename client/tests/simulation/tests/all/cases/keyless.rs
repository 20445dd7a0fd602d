//! How records without a key spread over slow and fast brokers (KIP-794).

use super::world;
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::{App, BOOTSTRAP};
use kafka_view_client::producer::{Memory, Producer, ProducerConfig};
use test_support::cases::one_of;

const CONFIG: ProducerConfig = ProducerConfig::new(BOOTSTRAP);
const RECORDS: usize = 300;

/// Longer than the records keep coming.
const SILENT_MS: u64 = 20_000;

/// Sends a record every 5 ms while node 2 takes `produce_ms` per request. Returns the records of each partition.
fn spread(app: &mut ProducerApp<'_, '_>, produce_ms: Option<u64>) -> Vec<usize> {
    let partitions = app.world.cluster.partitions.len();
    for partition in 0..partitions {
        app.try_send(&app.record(partition, 4)).unwrap();
        app.settle();
    }
    app.world.cluster.nodes[2].produce_ms = produce_ms;
    for _ in 0..RECORDS {
        app.try_send(&Sent { partition: None, ..app.record(0, 20) }).unwrap();
        app.run_for(5);
    }
    app.world.cluster.nodes[2].produce_ms = None;
    app.settle();
    app.world.cluster.partitions.iter().map(|partition| partition.log.entries().count() - 1).collect()
}

fn in_each_memory(partitions: i32, case: impl Fn(&mut ProducerApp<'_, '_>)) {
    if !kafka_view::IS_MICROCONTROLLER {
        ProducerApp::on_heap(&mut world(partitions), &CONFIG, 1 << 20, &case);
    }
    let mut world = world(partitions);
    let mut memory = Memory::<_, 3, 30, 1, 3, 8>::new(vec![0; CONFIG.memory_len(3, 8, 8000)]);
    let producer = Producer::new(&CONFIG, &mut memory, world.entropy()).unwrap();
    ProducerApp::run_script(&mut world, &CONFIG, producer, (8000, 8), &case);
}

#[test]
fn a_slow_or_silent_broker_gets_at_most_its_share() {
    for partitions in [3, 30].into_iter().step_by(one_of(2)) {
        for produce_ms in [30, 300, SILENT_MS].into_iter().step_by(one_of(2)) {
            in_each_memory(partitions, |app| {
                let count: usize = spread(app, Some(produce_ms)).iter().skip(2).step_by(3).sum();
                assert!(count <= RECORDS / 3 + 5, "{count} records at {produce_ms} ms, with {partitions} partitions");
            });
        }
    }
}

#[test]
fn equal_brokers_get_equal_shares() {
    in_each_memory(30, |app| {
        let counts = spread(app, None);
        assert!(counts.iter().all(|count| (7..=13).contains(count)), "{counts:?}");
    });
}
