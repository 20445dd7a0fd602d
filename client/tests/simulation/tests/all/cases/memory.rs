//! The producer's memory follows its records, for any number of partitions.

use super::{ONE_SOCKET, requests, world};
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::model::Fault;
use client_simulation::{App, BOOTSTRAP, Incident};
use kafka_view::ApiKey;
use kafka_view_client::Error;
use kafka_view_client::producer::{Compression, ProducerConfig};

const CONFIG: ProducerConfig = ProducerConfig::new(BOOTSTRAP);

/// The bytes of key and value in each record.
const RECORD_LEN: usize = 108;

fn keyed(app: &ProducerApp<'_, '_>) -> Sent {
    let mut sent = Sent { partition: None, ..app.record(0, 100) };
    sent.entry.value.resize(100, 0);
    sent.entry.key = Some((app.sent.len() as u64).to_be_bytes().into());
    sent
}

/// Sends records until the memory is full, and returns their number.
fn fill(app: &mut ProducerApp<'_, '_>, record: impl Fn(&ProducerApp<'_, '_>) -> Sent) -> usize {
    let before = app.sent.len();
    loop {
        match app.try_send(&record(app)) {
            Err(Error::Full) => return app.sent.len() - before,
            result => result.unwrap(),
        }
    }
}

fn assert_all_stored(app: &mut ProducerApp<'_, '_>) {
    app.settle();
    assert!(app.sent.iter().all(Sent::is_stored));
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outage {
    BeforeMetadata,
    Unnoticed,
    Noticed,
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn in_an_outage_two_thirds_of_the_memory_hold_records() {
    const LEN: usize = 256 << 10;
    for (partitions, outage, compression) in [
        (1, Outage::Noticed, None),
        (3, Outage::Unnoticed, Some(Compression::LZ4)),
        (12, Outage::BeforeMetadata, None),
        (100, Outage::Noticed, Some(Compression::LZ4)),
        (100, Outage::BeforeMetadata, None),
        (300, Outage::Unnoticed, None),
    ] {
        let mut config = CONFIG;
        config.compression = compression;
        ProducerApp::on_heap(&mut world(partitions), &config, LEN, |app| {
            if outage != Outage::BeforeMetadata {
                app.try_send(&keyed(app)).unwrap();
                app.settle();
            }
            (0..3).for_each(|node| app.world.cause(Incident::Stop(node)));
            app.try_send(&keyed(app)).unwrap();
            app.run_for(if outage == Outage::Unnoticed { 0 } else { 3000 });
            let held = fill(app, keyed) * RECORD_LEN;
            assert!(held >= LEN * 2 / 3, "{held} bytes with {partitions} partitions, {outage:?}");
            (0..3).for_each(|node| app.world.cause(Incident::Start(node)));
            assert_all_stored(app);
        });
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn partitions_that_fall_silent_give_back_their_slack() {
    const LEN: usize = 256 << 10;
    ProducerApp::on_heap(&mut world(30), &CONFIG, LEN, |app| {
        app.try_send(&keyed(app)).unwrap();
        app.settle();
        let held = fill(app, |app| Sent { partition: Some((app.sent.len() as i32 / 70).min(29)), ..keyed(app) });
        assert!(held * RECORD_LEN >= LEN * 2 / 3, "{held} records");
        assert_all_stored(app);
    });
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn one_request_carries_the_batches_of_all_of_a_leaders_partitions() {
    ProducerApp::on_heap(&mut world(500), &CONFIG, 1 << 20, |app| {
        for is_first in [true, false] {
            app.world.cluster.requests.clear();
            (0..2000).for_each(|_| app.try_send(&keyed(app)).unwrap());
            assert_all_stored(app);
            // The first requests are small, until the link has shown what it carries.
            let count = requests(app.world, ApiKey::PRODUCE).len();
            assert!(count == 3 || is_first && count < 10, "{count} requests");
        }
        assert!(app.world.cluster.partitions.iter().all(|partition| partition.log.batches.len() <= 2));
    });
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn a_far_partition_has_all_of_the_memory_in_flight() {
    let mut world = world(1);
    world.network.latency_ms = 20;
    ProducerApp::on_heap(&mut world, &CONFIG, 128 << 10, |app| {
        app.try_send(&keyed(app)).unwrap();
        app.settle();
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
        let held = fill(app, keyed);
        app.run_for(1000);
        let produced = &app.world.cluster.partitions[0].produced;
        assert_eq!(produced.iter().map(|(batch, _)| batch.entries.len()).sum::<usize>(), 1 + held);
        assert!(held * RECORD_LEN > 110 << 10, "{held}");
        assert_all_stored(app);
    });
}

/// The model panics if a batch does not match its checksum.
#[test]
fn a_batch_may_move_while_it_is_written() {
    for compression in [None, Some(Compression::LZ4)] {
        let mut config = CONFIG;
        config.compression = compression;
        // Partitions 0 and 3 have the same leader.
        ProducerApp::with(&mut world(4), &config, ONE_SOCKET, |app| {
            app.try_send(&app.record(0, 20)).unwrap();
            app.settle();
            app.try_send(&app.record(0, 900)).unwrap();
            let large = app.compressible_record(0, 1100);
            app.try_send(&large).unwrap();
            app.world.network.write_budget = if compression.is_some() { 400 } else { 1300 };
            app.run_for(100);
            assert!(app.sent[1].is_stored());
            // Only both gaps together hold it.
            let len = if compression.is_some() { 2550 } else { 6000 };
            app.try_send(&app.record(3, len)).unwrap();
            assert_eq!((app.world.network.write_budget, app.sent[2].outcome), (0, None));
            app.world.network.write_budget = usize::MAX;
            assert_all_stored(app);
        });
    }
}

#[test]
fn a_small_memory_serves_one_busy_partition_among_several() {
    ProducerApp::with(&mut world(4), &CONFIG, ONE_SOCKET, |app| {
        app.try_send(&app.record(0, 20)).unwrap();
        app.settle();
        (0..3).for_each(|node| app.world.cause(Incident::Stop(node)));
        (0..4).for_each(|partition| app.try_send(&app.record(partition, 20)).unwrap());
        app.run_for(5000);
        let held = fill(app, |app| Sent { partition: Some(0), ..keyed(app) });
        assert!(held * RECORD_LEN >= 8000 * 2 / 3, "{held} records");
    });
}
