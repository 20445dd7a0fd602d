//! Finding the right broker of the right cluster, and leaving the states in which retrying alone does not help.

use super::producer::{outcomes, send};
use super::{ONE_SOCKET, ROOMY, requests, world};
use client_simulation::app::{ConsumerApp, ProducerApp, Sent, ShareApp, Size};
use client_simulation::model::{Fault, Profile, Topic};
use client_simulation::{App, Incident, World};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::cluster::{Cluster, Memory, Route, Target};
use kafka_view_client::consumer::{ConsumerConfig, Start};
use kafka_view_client::producer::ProducerConfig;
use kafka_view_client::share::ShareConfig;
use kafka_view_client::{Config, Error};

const BOOTSTRAP: &str = "broker-0";
const CONFIG: ProducerConfig = ProducerConfig::new(BOOTSTRAP);

/// Runs a case with one socket and with enough, after a record is stored in each of three partitions.
fn produce(case: impl Fn(&mut ProducerApp<'_, '_>)) {
    for size in [ONE_SOCKET, ROOMY] {
        ProducerApp::with(&mut world(3), &CONFIG, size, |app| {
            (0..3).for_each(|partition| store(app, partition, 5000));
            case(app);
            assert_eq!(app.errors, []);
            app.world.check_other_clusters();
        });
    }
}

#[track_caller]
fn store(app: &mut ProducerApp<'_, '_>, partition: usize, within_ms: u64) {
    send(app, partition, 1);
    assert!(app.run(within_ms, |app| app.sent.last().unwrap().is_stored()), "the record is not stored in time");
}

fn consume(world: &mut World, size: Size, case: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    (config.group, config.window_len) = (Some("group"), 256);
    ConsumerApp::with(world, &config, size, Codec::None, case);
    world.check_other_clusters();
}

/// Runs a case with a client for the application's own requests. It has room for one topic.
fn with_cluster(world: &mut World, case: impl FnOnce(&mut World, &mut Cluster<'_>)) {
    let (config, mut memory) = (Config::new(BOOTSTRAP), Memory::<_, 3>::new(vec![0; 100_000]));
    let mut cluster = Cluster::new(&config, &mut memory, world.entropy()).unwrap();
    case(world, &mut cluster);
}

fn route(world: &mut World, cluster: &mut Cluster<'_>, target: Target<'_>) -> Result<usize, Error> {
    let (mut route, deadline) = (Route::new(cluster, target), world.now() + 30_000);
    while world.now() < deadline {
        world.advance(&mut route);
        if let Some(result) = route.result() {
            return result;
        }
        world.wait(&mut route, deadline);
    }
    Err(Error::TimedOut)
}

#[test]
fn a_record_does_not_follow_a_stale_address_to_another_cluster() {
    produce(|app| {
        app.world.cause(Incident::Retire(2));
        app.world.sleep(200_000);
        store(app, 2, 5000);
    });
}

#[test]
fn a_broker_that_the_metadata_drops_is_not_dialed_again() {
    produce(|app| {
        app.world.cause(Incident::Retire(2));
        store(app, 2, 5000);
        let count = app.world.network.other_clusters[0].requests.len();
        for _ in 0..20 {
            app.run_for(400_000);
            store(app, 2, 5000);
        }
        assert_eq!(app.world.network.other_clusters[0].requests.len(), count);
    });
}

#[test]
fn the_connection_to_a_dropped_broker_is_closed() {
    with_cluster(&mut world(3), |world, cluster| {
        let socket = route(world, cluster, Target::Node(2)).unwrap();
        world.cluster.nodes[2].is_up = false; // it is fenced, but keeps its connections
        cluster.refresh();
        route(world, cluster, Target::Leader("t", 0)).unwrap();
        world.advance(cluster);
        assert!(!cluster.connection(socket).unwrap().is_ready());
    });
}

#[test]
fn consumers_stay_in_their_cluster() {
    consume(&mut world(3), ROOMY, |app| {
        app.assign(2, Start::Earliest);
        app.catch_up();
        app.world.cause(Incident::Retire(2));
        app.writer.write(app.world, 2, 3);
        app.catch_up();
        assert_eq!((app.commit(), app.received.len(), &app.errors[..]), (Ok(()), 3, &[][..]));
    });
    ShareApp::with(&mut world(3), &ShareConfig::new(BOOTSTRAP, "group", &["t"]), ROOMY, Codec::None, |app| {
        app.run_for(5000);
        app.world.cause(Incident::Retire(2));
        app.writer.write(app.world, 2, 3);
        app.catch_up();
        app.world.check_other_clusters();
    });
}

/// The missing topic makes the client look for a second opinion.
#[test]
fn a_stale_bootstrap_address_does_not_lead_away_from_connected_brokers() {
    let mut config = ConsumerConfig::new("broker-2");
    (config.window_len, config.client.max_backoff_ms) = (256, 100);
    ConsumerApp::with(&mut world(1), &config, ROOMY, Codec::None, |app| {
        app.assign(0, Start::Earliest);
        app.run_for(2000);
        app.world.cause(Incident::Retire(2));
        app.consumer.assign_all("missing", Start::Earliest).unwrap();
        app.run_for(120_000);
        app.writer.write(app.world, 0, 1);
        app.run_for(2000);
        assert_eq!(app.received, [(0, 0)]);
        app.world.check_other_clusters();
    });
}

#[test]
fn no_coordinator_is_looked_up_before_the_cluster_is_known() {
    let config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    ShareApp::with(&mut world(1), &config, ROOMY, Codec::None, |app| {
        app.world.cluster.faults.script(ApiKey::METADATA, [Fault::Error(ErrorCode::REBOOTSTRAP_REQUIRED); 3]);
        app.run_until("the member has joined", |app| app.world.cluster.group.joins == 1);
        assert!(requests(app.world, ApiKey::FIND_COORDINATOR)[0].1 > requests(app.world, ApiKey::METADATA)[3].1);
    });
}

fn replace_cluster(world: &mut World) {
    world.cluster.id = "rebuilt";
    (0..3).for_each(|node| world.cause(Incident::Reset(node)));
}

#[test]
fn another_cluster_at_the_bootstrap_address_gets_no_old_producer_id() {
    produce(|app| {
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
        send(app, 1, 1);
        app.run_for(1000);
        replace_cluster(app.world);
        app.settle();
        send(app, 1, 1);
        send(app, 2, 1);
        assert_eq!(outcomes(app), "SSSUSS");
        for partition in &app.world.cluster.partitions[1..] {
            let ids = Vec::from_iter(partition.produced.iter().map(|(batch, _)| batch.view().producer_id()));
            assert_ne!(ids.first(), ids.last());
        }
    });
}

#[test]
fn a_position_is_out_of_range_in_another_cluster_even_without_topic_ids() {
    let mut world = world(1);
    world.cluster.profile = Profile::EventHubs;
    consume(&mut world, ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        app.appetite = 0;
        replace_cluster(app.world);
        app.run_until("the position is reset", |app| app.position(0) == Some(0));
    });
}

#[test]
fn rebootstrap_required_replaces_every_connection_without_an_error() {
    produce(|app| {
        app.world.cause(Incident::RequireRebootstrap);
        store(app, 2, 2000);
        (0..2).for_each(|partition| store(app, partition, 2000));
        assert!(app.world.cluster.partitions[..2].iter().all(|partition| partition.produced.len() == 2));
    });
}

#[test]
fn metadata_without_brokers_is_ignored() {
    ProducerApp::with(&mut world(1), &ProducerConfig::new("broker-1,broker-2"), ONE_SOCKET, |app| {
        (1..3).for_each(|node| app.world.cause(Incident::Blank(node, 3000)));
        store(app, 0, 6000);
        assert_eq!(app.errors, []);
    });
}

#[test]
fn a_connection_to_the_wrong_broker_is_replaced() {
    let misroute = Incident::Misroute { node: 2, to: 1, ms: 1500 };
    produce(|app| {
        app.world.cause(misroute);
        store(app, 2, 10_000);
    });
    consume(&mut world(3), ROOMY, |app| {
        app.world.cause(misroute);
        app.writer.write(app.world, 2, 3);
        app.assign(2, Start::Offset(0));
        app.consumer.commit().unwrap();
        assert!(app.run(10_000, |app| app.received.len() == 3 && app.commit_result == Some(Ok(()))));
    });
    ShareApp::with(&mut world(3), &ShareConfig::new(BOOTSTRAP, "group", &["t"]), ROOMY, Codec::None, |app| {
        app.run_for(5000);
        app.world.cause(misroute);
        app.writer.write(app.world, 2, 3);
        assert!(app.run(15_000, |app| app.received.len() == 3));
    });
}

#[test]
fn repeated_refreshes_replace_the_connection_of_a_route() {
    with_cluster(&mut world(3), |world, cluster| {
        route(world, cluster, Target::Leader("t", 2)).unwrap();
        world.cause(Incident::Misroute { node: 2, to: 1, ms: 500 });
        world.wait(cluster, 0);
        for _ in 0..10 {
            cluster.refresh();
            route(world, cluster, Target::Leader("t", 2)).unwrap();
        }
        let logins = requests(world, ApiKey::API_VERSIONS);
        assert!(logins.iter().any(|(node, time)| *node == 2 && *time > 500), "{logins:?}");
    });
}

/// Lets the consumer learn of a new leader, restores the earlier epoch on `node`, and writes three records.
fn restore_earlier_epoch(app: &mut ConsumerApp<'_, '_>, node: i32) {
    app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
    app.assign(0, Start::Earliest);
    app.catch_up();
    app.world.cause(Incident::Restore { partition: 0, node });
    app.writer.write(app.world, 0, 3);
}

#[test]
fn a_leader_epoch_that_went_back_is_accepted_in_the_end() {
    produce(|app| {
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        app.world.cause(Incident::MoveLeader { partition: 1, node: 2, lag_ms: 0 });
        store(app, 1, 5000);
        app.world.cause(Incident::Restore { partition: 0, node: 2 });
        store(app, 0, 20_000);
    });
    consume(&mut world(1), ONE_SOCKET, |app| {
        restore_earlier_epoch(app, 2);
        assert!(app.run(20_000, |app| app.received.len() == 3));
    });
}

#[test]
fn a_leader_epoch_that_went_back_is_accepted_although_the_leader_comes_and_goes() {
    consume(&mut world(1), ROOMY, |app| {
        restore_earlier_epoch(app, 1);
        // A leader that is stopped itself would leave the metadata.
        app.world.cause(Incident::Stop(2));
        for _ in 0..20 {
            app.world.cause(Incident::Misroute { node: 1, to: 2, ms: 2000 });
            app.run_for(6000);
        }
        assert_eq!(app.received.len(), 3);
    });
}

#[test]
fn an_earlier_epoch_is_not_accepted_while_the_later_leader_is_out_of_reach() {
    consume(&mut world(1), ROOMY, |app| {
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        // The client is left with brokers that have missed the election.
        app.world.cause(Incident::Misroute { node: 1, to: 2, ms: u32::MAX.into() });
        app.world.cause(Incident::Stop(2));
        let partition = &mut app.world.cluster.partitions[0];
        (partition.leader, partition.log) = (0, Default::default());
        app.run_for(120_000);
        assert_eq!((&app.errors[..], app.position(0)), (&[][..], Some(3)));
    });
}

#[test]
fn a_request_for_any_broker_leaves_the_one_that_keeps_failing() {
    for size in [ONE_SOCKET, ROOMY] {
        ProducerApp::with(&mut world(1), &CONFIG, size, |app| {
            app.world.cause(Incident::KeepFailing(0));
            store(app, 0, 5000);
        });
        consume(&mut world(1), size, |app| {
            app.world.cause(Incident::KeepFailing(0));
            app.assign(0, Start::Offset(0));
            app.consumer.commit().unwrap();
            assert!(app.run(5000, |app| app.commit_result == Some(Ok(()))));
        });
    }
    with_cluster(&mut world(1), |world, cluster| {
        world.cause(Incident::KeepFailing(0));
        route(world, cluster, Target::Coordinator("group")).unwrap();
    });
    // The connection to the only other broker leads to the failing one too.
    let mut world = World::new(0, 2);
    with_cluster(&mut world, |world, cluster| {
        world.cause(Incident::KeepFailing(0));
        world.cause(Incident::Misroute { node: 1, to: 0, ms: 500 });
        route(world, cluster, Target::Node(1)).unwrap();
        assert!((0..10).any(|_| route(world, cluster, Target::Coordinator("group")).is_ok()));
    });
}

/// Each open connection has a Fetch, so the lookups get control connections.
#[test]
fn a_lookup_of_the_coordinator_replaces_a_connection_that_leads_to_the_failing_broker() {
    for seed in 0..10 {
        let mut world = World::new(seed, 2);
        world.cluster.create(Topic::new("t", 2));
        consume(&mut world, Size { sockets: 8, ..ROOMY }, |app| {
            app.assign(0, Start::Earliest);
            app.assign(1, Start::Earliest);
            app.run_for(600_000);
            app.world.cause(Incident::KeepFailing(0));
            app.world.cause(Incident::Misroute { node: 1, to: 0, ms: 2000 });
            app.consumer.commit().unwrap();
            assert!(app.run(120_000, |app| app.commit_result == Some(Ok(()))), "seed {seed}");
        });
    }
}

#[test]
fn silent_bootstrap_addresses_do_not_use_up_the_request_timeout() {
    for seed in 0..10 {
        let mut world = World::new(seed, 1);
        world.cluster.create(Topic::new("t", 1));
        let config = ProducerConfig::new("silent-0,silent-1,silent-2,silent-3,broker-0");
        ProducerApp::with(&mut world, &config, ROOMY, |app| store(app, 0, 12_000));
    }
}

#[test]
fn a_partition_count_past_its_maximum_age_is_not_used() {
    let mut world = world(3);
    let grown = world.cluster.partitions.split_off(1);
    world.cluster.partitions[0].topic.partitions = 1;
    ProducerApp::with(&mut world, &CONFIG, ROOMY, |app| {
        store(app, 0, 5000);
        app.world.cluster.partitions[0].topic.partitions = 3;
        app.world.cluster.partitions.extend(grown);
        app.world.sleep(301_000);
        // The application checks each key's partition.
        for key in 0..6 {
            let mut sent = Sent { partition: None, ..app.record(0, 4) };
            sent.entry.key = Some(vec![key]);
            app.try_send(&sent).unwrap();
        }
        assert_eq!(outcomes(app), "S".repeat(7));
    });
}

#[test]
fn topics_that_never_existed_give_their_entries_back() {
    const TYPOS: [&str; 3] = ["a", "b", "c"];
    ProducerApp::with(&mut world(1), &CONFIG, ROOMY, |app| {
        for topic in TYPOS {
            app.try_send(&Sent { topic, partition: None, ..app.record(0, 4) }).unwrap();
            app.settle();
            app.run_for(1);
        }
        store(app, 0, 5000);
    });
    consume(&mut world(1), ROOMY, |app| {
        for topic in TYPOS {
            app.consumer.assign_all(topic, Start::Earliest).unwrap();
            app.run_for(1000);
            app.consumer.unassign_all(topic);
        }
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
    });
    with_cluster(&mut world(1), |world, cluster| {
        for topic in TYPOS {
            let missing = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            assert_eq!(route(world, cluster, Target::Leader(topic, 0)), Err(missing));
        }
        route(world, cluster, Target::Leader("t", 0)).unwrap();
    });
}

#[test]
fn a_missing_topic_leaves_healthy_connections_alone() {
    for (size, most) in [(ONE_SOCKET, 3), (ROOMY, 2)] {
        consume(&mut world(1), size, |app| {
            app.assign(0, Start::Earliest);
            app.consumer.assign_all("missing", Start::Earliest).unwrap();
            app.run_for(120_000);
            assert!(app.world.network.attempts.len() <= most, "{:?}", app.world.network.attempts);
        });
    }
}

#[test]
fn refreshes_for_age_open_no_connections() {
    let mut config = CONFIG;
    config.client.metadata_max_age_ms = 1000;
    ProducerApp::with(&mut world(1), &config, ONE_SOCKET, |app| {
        for _ in 0..100 {
            store(app, 0, 2000);
            app.run_for(300);
        }
        assert_eq!(app.world.network.attempts.len(), 1);
    });
}
