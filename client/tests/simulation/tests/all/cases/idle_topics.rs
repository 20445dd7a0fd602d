//! Topics that a client has stopped using. `ProducerApp` checks that no numbers are reused when they come back.

use super::{ROOMY, requests, world};
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::model::{Fault, Topic};
use client_simulation::{App, BOOTSTRAP, World};
use kafka_view::ApiKey;
use kafka_view_client::cluster::{self, Cluster, Route, Target};
use kafka_view_client::producer::ProducerConfig;
use kafka_view_client::{Config, Error, Properties, Resource};

const CONFIG: ProducerConfig = ProducerConfig::new(BOOTSTRAP);

/// The topics `t`, `u` and `v`, each with this many partitions.
fn three_topics(partitions: i32) -> World {
    let mut world = world(partitions);
    world.cluster.create(Topic::new("u", partitions));
    world.cluster.create(Topic::new("v", partitions));
    world
}

#[track_caller]
fn store(app: &mut ProducerApp<'_, '_>, partition: usize) {
    app.try_send(&app.record(partition, 4)).unwrap();
    app.settle();
    assert!(app.sent.last().unwrap().is_stored(), "{:?}", app.sent.last());
}

#[test]
fn metadata_requests_leave_out_an_idle_topic_until_it_comes_back() {
    let text = format!("bootstrap.servers={BOOTSTRAP}\nmetadata.max.idle.ms=20000\nmetadata.max.age.ms=4000");
    let properties = Properties::parse(&text).unwrap();
    ProducerApp::with(&mut three_topics(1), &properties.producer().unwrap(), ROOMY, |app| {
        for _ in 0..2 {
            store(app, 0);
            for expected in [&["t", "u"][..], &["u"]] {
                for _ in 0..15 {
                    store(app, 1);
                    app.run_for(1000);
                }
                assert_eq!(app.world.cluster.described, expected);
            }
        }
        assert_eq!(requests(app.world, ApiKey::INIT_PRODUCER_ID).len(), 1);
    });
}

#[test]
fn a_topic_with_queued_records_is_neither_forgotten_nor_replaced() {
    let mut config = CONFIG;
    config.client.metadata_max_idle_ms = 5000;
    ProducerApp::with(&mut three_topics(1), &config, ROOMY, |app| {
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence; 2]);
        (0..2).for_each(|partition| app.try_send(&app.record(partition, 4)).unwrap());
        app.run_for(20_000);
        let result = app.try_send(&app.record(2, 4));
        assert!(matches!(result, Err(Error::TooSmall { resource: Resource::Topics, .. })), "{result:?}");
        app.settle();
        assert!(app.sent.iter().all(Sent::is_stored));
    });
}

/// The memory has room for two topics and six partitions.
#[test]
fn topics_take_turns_in_a_full_table() {
    for partitions in [1, 6] {
        ProducerApp::with(&mut three_topics(partitions), &CONFIG, ROOMY, |app| {
            (0..9 * partitions as usize).for_each(|index| store(app, index % (3 * partitions as usize)));
            assert_eq!(requests(app.world, ApiKey::INIT_PRODUCER_ID).len(), 1);
        });
    }
}

#[test]
fn a_topic_that_repeated_a_batch_comes_back_with_another_producer_id() {
    ProducerApp::with(&mut three_topics(1), &CONFIG, ROOMY, |app| {
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseResponse]);
        [0, 1, 2, 0].into_iter().for_each(|partition| store(app, partition));
        let ids = app.world.cluster.partitions[0].produced.iter().map(|(batch, _)| batch.view().producer_id());
        assert_eq!(Vec::from_iter(ids), [0, 0, 1]);
    });
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn on_the_heap_an_idle_topic_gives_up_its_partitions() {
    let mut world = world(8200);
    world.cluster.create(Topic::new("u", 8200));
    ProducerApp::on_heap(&mut world, &CONFIG, 1 << 16, |app| [0, 8200, 0].into_iter().for_each(|at| store(app, at)));
}

#[test]
fn the_routes_of_a_cluster_take_turns_in_a_full_table() {
    let (mut world, config) = (three_topics(3), Config::new(BOOTSTRAP));
    let mut memory = cluster::Memory::<_, 3, 4, 2>::new(vec![0; 100_000]);
    let mut cluster = Cluster::new(&config, &mut memory, world.entropy()).unwrap();
    for topic in ["t", "u", "v", "t"] {
        let mut route = Route::new(&mut cluster, Target::Leader(topic, 1));
        loop {
            world.advance(&mut route);
            if let Some(result) = route.result() {
                assert!(result.is_ok(), "{topic}: {result:?}");
                break;
            }
            assert!(world.now() < 30_000, "no route to {topic}");
            world.wait(&mut route, 30_000);
        }
    }
}
