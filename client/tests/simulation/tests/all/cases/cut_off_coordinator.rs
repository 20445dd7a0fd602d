//! A consumer leaves a coordinator that is cut off from its cluster, although that broker keeps naming itself. It also
//! follows the partitions that the coordinator has led.

use super::{ROOMY, requests, world};
use client_simulation::app::{Change, ConsumerApp, GroupApp, ShareApp, Size};
use client_simulation::model::{Fault, Topic};
use client_simulation::{App, Incident, World};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::consumer::{ConsumerConfig, Start};
use kafka_view_client::group::GroupConfig;
use kafka_view_client::share::ShareConfig;
use test_support::rng::Rng;

const BROKERS: &str = "broker-0,broker-1,broker-2";
const SUCCESSOR: i32 = 1;
/// Each refusal takes five seconds, and the fourth lookup asks another broker. A member's session lasts 45 seconds.
const RECOVERY_MS: u64 = 30_000;
/// Enough to refresh the metadata, and to fetch from the new leader. The metadata's maximum age is five minutes.
const FOLLOW_MS: u64 = 5000;
/// Long enough to join, and for a leader without records to get an idle poll.
const WARM_UP_MS: u64 = 8000;
/// With eight sockets, a consumer gets its memory from the heap, and has control connections.
const HOST: Size = Size { sockets: 8, ..ROOMY };

/// A heartbeat and a commit wait at the previous coordinator together. The first refusal leads to the successor, and the second
/// arrives after that.
#[test]
fn a_late_error_from_the_previous_coordinator_causes_no_lookup() {
    for (mut world, size) in setups(&[2, 4, 8]) {
        let previous = world.cluster.coordinator;
        with_group_member(&mut world, size, |app| {
            cut_off(app.world);
            keep_consuming(app, 2 * RECOVERY_MS);
        });
        assert_first_correct_lookup_is_last(&world, previous, size);
    }
}

/// The successor's metadata lacks the former coordinator, so the connection on which the second refusal waits is retired.
#[test]
fn a_late_error_on_a_retired_connection_causes_no_lookup() {
    for (mut world, size) in setups(&[2]) {
        let former = world.cluster.coordinator;
        with_group_member(&mut world, size, |app| {
            cut_off_and_fence(app.world);
            keep_consuming(app, 2 * RECOVERY_MS);
        });
        assert_first_correct_lookup_is_last(&world, former, size);
    }
}

#[test]
fn a_group_consumer_finds_the_successor_and_keeps_its_partitions() {
    for (mut world, size) in setups(&[2, 4, 8]) {
        with_group_member(&mut world, size, |app| {
            cut_off(app.world);
            keep_consuming(app, RECOVERY_MS + 5000);
            assert_has_moved(app.world, ApiKey::OFFSET_COMMIT, size);
            app.run_until("the group has no lag", |app| app.has_no_lag());
            assert!(app.changes.iter().all(|(_, change, _)| *change == Change::Assigned), "{size:?}");
        });
    }
}

#[test]
fn a_share_consumer_finds_the_successor() {
    for (mut world, size) in setups(&[1, 2, 4, 8]) {
        with_share_member(&mut world, size, |app| {
            cut_off(app.world);
            app.run_for(RECOVERY_MS);
            assert_has_moved(app.world, ApiKey::SHARE_GROUP_HEARTBEAT, size);
        });
    }
}

/// The former leader keeps answering fetches without an error.
#[test]
fn a_group_consumer_follows_the_partitions_of_the_former_coordinator() {
    for (mut world, size) in setups(&[1, 2, 4, 8]) {
        with_group_member(&mut world, size, |app| assert_follows_partitions(app, size));
    }
}

/// Other refreshes go to the former coordinator, and one of them may be in flight when the member finds the successor.
#[test]
fn frequent_refreshes_do_not_replace_the_one_at_the_successor() {
    let mut config = GroupConfig::new(BROKERS, "group", &["t"]);
    config.consumer.client.metadata_max_age_ms = 20_000;
    let size = Size { sockets: 2, ..ROOMY };
    for delay_ms in (0..5000).step_by(700) {
        let mut world = world(3);
        world.cluster.coordinator = 0;
        GroupApp::with(&mut world, &config, (1, size), |app| {
            app.join();
            keep_consuming(app, WARM_UP_MS);
            app.run_for(delay_ms);
            assert_follows_partitions(app, size);
        });
    }
}

#[test]
fn a_share_consumer_follows_the_partitions_of_the_former_coordinator() {
    for (mut world, size) in setups(&[1, 2, 4, 8]) {
        with_share_member(&mut world, size, |app| {
            cut_off_and_fence(app.world);
            app.writer.write(app.world, 0, 1);
            app.run_for(RECOVERY_MS + FOLLOW_MS);
            assert_eq!(app.received, [(0, 0, 1)], "{size:?}");
        });
    }
}

/// A commit and a heartbeat wait for their refusals in turn, so finding the successor takes most of the member's session.
#[test]
fn an_idle_member_abandons_its_heartbeat_at_the_former_coordinator() {
    let check = |mut world: World, size: Size, cause_failure: fn(&mut World)| {
        with_group_member(&mut world, size, |app| {
            cause_failure(app.world);
            app.run_for(2 * RECOVERY_MS);
            assert!(app.changes.iter().all(|(_, change, _)| *change == Change::Assigned), "{size:?}");
            let (_, found_at) = *requests(app.world, ApiKey::FIND_COORDINATOR).last().unwrap();
            let heartbeats = requests(app.world, ApiKey::CONSUMER_GROUP_HEARTBEAT);
            let (_, moved_at) = *heartbeats.iter().find(|(node, _)| *node == SUCCESSOR).unwrap();
            assert!(moved_at < found_at + 1500, "{size:?}: found at {found_at}, moved at {moved_at}");
        });
    };
    for sockets in [4, 8] {
        check(world(2), Size { sockets, ..ROOMY }, cut_off);
    }
    for (world, size) in setups(&[4, 8]) {
        check(world, size, cut_off_and_fence);
    }
}

/// The member has to learn of other changes while it cannot connect to its new coordinator. With two partitions, it already has
/// a connection to that broker, but only for fetching.
#[test]
fn a_silent_successor_does_not_block_the_refresh() {
    for (sockets, partitions) in [(4, 1), (8, 1), (4, 2), (8, 2)] {
        let mut world = world(partitions);
        let config = GroupConfig::new("broker-0", "group", &["t"]);
        GroupApp::with(&mut world, &config, (1, Size { sockets, ..ROOMY }), |app| {
            app.join();
            keep_consuming(app, WARM_UP_MS);
            app.world.network.silent_node = Some(SUCCESSOR);
            app.world.cause(Incident::MoveCoordinator(SUCCESSOR));
            app.world.cluster.requests.clear();
            app.run_until("a lookup", |app| !requests(app.world, ApiKey::FIND_COORDINATOR).is_empty());
            app.world.cause(Incident::MoveLeader { partition: 0, node: 2, lag_ms: 0 });
            app.writer.write(app.world, 0, 1);
            app.run_for(FOLLOW_MS);
            assert!(has_received_all(app), "{sockets} sockets, {partitions} partitions");
        });
    }
}

/// The first Metadata request on the new connection only checks the cluster ID.
#[test]
fn another_broker_finishes_a_refresh_that_fails_at_the_successor() {
    for sockets in [2, 4, 8] {
        let mut world = world(1);
        with_group_member(&mut world, Size { sockets, ..ROOMY }, |app| {
            app.world.cluster.requests.clear();
            app.world.cause(Incident::MoveCoordinator(SUCCESSOR));
            app.run_until("a connection", |app| has_reached_successor(app.world, ApiKey::METADATA));
            app.world.cluster.faults.script(ApiKey::METADATA, [Fault::LoseRequest]);
            app.world.network.silent_node = Some(SUCCESSOR);
            app.world.cause(Incident::MoveLeader { partition: 0, node: 2, lag_ms: 0 });
            app.writer.write(app.world, 0, 1);
            app.run_for(FOLLOW_MS);
            assert!(has_received_all(app), "{sockets} sockets");
        });
    }
}

/// The member learns of an ordinary move from a heartbeat. The former coordinator still leads the partition.
#[test]
fn leaving_a_coordinator_keeps_the_share_session_at_that_broker() {
    for sockets in [2, 4, 8] {
        let mut world = world(1);
        world.cluster.coordinator = 0;
        with_share_member(&mut world, Size { sockets, ..ROOMY }, |app| {
            app.holds = true;
            app.writer.write(app.world, 0, 1);
            app.run_until("the member holds a record", |app| !app.received.is_empty());
            app.world.cluster.requests.clear();
            app.world.cause(Incident::MoveCoordinator(SUCCESSOR));
            app.run_for(WARM_UP_MS);
            assert_has_moved(app.world, ApiKey::METADATA, Size { sockets, ..ROOMY });
            app.holds = false;
            app.catch_up();
            assert_eq!(app.received, [(0, 0, 1)], "{sockets} sockets");
            assert_eq!(app.world.cluster.disconnected_share_sessions, 0, "{sockets} sockets");
        });
    }
}

#[test]
fn a_partition_consumer_commits_at_the_successor() {
    let mut config = ConsumerConfig::new(BROKERS);
    config.group = Some("group");
    for (mut world, size) in setups(&[1, 2, 4, 8]) {
        ConsumerApp::with(&mut world, &config, size, Codec::None, |app| {
            for partition in 0..app.world.cluster.partitions.len() {
                app.assign(partition, Start::Offset(0));
            }
            app.commit().unwrap();
            app.writer.write(app.world, 0, 1);
            app.run_for(WARM_UP_MS);
            cut_off(app.world);
            app.consumer.commit().unwrap();
            app.run_for(RECOVERY_MS);
            assert_has_moved(app.world, ApiKey::OFFSET_COMMIT, size);
            assert_eq!(app.world.cluster.partitions[0].commits.last().unwrap().0, 1, "{size:?}");
        });
    }
}

/// After a broken connection, a host asks one broker after another. Repeated refusals must not send it back to an earlier one.
#[test]
#[cfg_attr(kafka_view_small, ignore = "only a host remembers which broker it has asked")]
fn a_host_asks_no_broker_of_a_cut_off_zone_twice() {
    client_simulation::trace::enable_on_request();
    let mut world = World::new(0, 6);
    world.cluster.create(Topic::new("t", 1));
    world.cluster.coordinator = 3;
    world.cluster.coordinator_neighbors = vec![4, 5];
    with_group_member(&mut world, HOST, |app| {
        cut_off(app.world);
        app.run_until("a commit waits", |app| !requests(app.world, ApiKey::OFFSET_COMMIT).is_empty());
        app.world.cause(Incident::Reset(3));
        keep_consuming(app, RECOVERY_MS);
    });
    let asked = Vec::from_iter(requests(&world, ApiKey::FIND_COORDINATOR).iter().map(|(node, _)| *node));
    assert_eq!(asked, [3, 4, 5, 0]);
}

/// A coordinator that is loading its groups refuses requests too, but it is the right one.
#[test]
fn a_silent_broker_does_not_keep_a_member_from_a_loading_coordinator() {
    let config = GroupConfig::new("broker-1", "group", &["t"]);
    let connect_timeout_ms = u64::from(config.consumer.client.connect_timeout_ms);
    for silent_node in [0, 2] {
        let mut world = world(3);
        world.cluster.coordinator = 1;
        world.network.silent_node = Some(silent_node);
        let refusals = [Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS); 3];
        world.cluster.faults.script(ApiKey::CONSUMER_GROUP_HEARTBEAT, refusals);
        GroupApp::with(&mut world, &config, (1, HOST), |app| {
            app.join();
            app.run_until("the member has partitions", |app| !app.changes.is_empty());
            let elapsed_ms = app.world.now();
            assert!(elapsed_ms < connect_timeout_ms, "node {silent_node}: {elapsed_ms} ms");
        });
    }
}

/// The lookup at another broker needs a socket, and every socket may have a share session.
#[test]
fn refused_heartbeats_repeat_no_job() {
    let refusals = [Fault::Error(ErrorCode::COORDINATOR_NOT_AVAILABLE); 100];
    for (mut world, size) in setups(&[1, 2, 8]) {
        with_share_member(&mut world, size, |app| {
            app.world.cluster.requests.clear();
            app.world.cluster.faults.script(ApiKey::SHARE_GROUP_HEARTBEAT, refusals);
            for _ in 0..20 {
                app.writer.write(app.world, 0, 1);
                app.holds = true;
                app.run_for(1000);
                app.holds = false;
                app.run_for(300);
            }
            let refused_count = requests(app.world, ApiKey::SHARE_GROUP_HEARTBEAT).len();
            assert!(refused_count >= 4, "{size:?}: only {refused_count} heartbeats were refused");
            app.world.cluster.faults.clear_script();
            app.catch_up();
            let offsets = Vec::from_iter(app.received.iter().map(|(_, offset, _)| *offset));
            assert_eq!(offsets, Vec::from_iter(0..20), "{size:?}");
        });
    }
}

/// Worlds for each number of sockets. The coordinator leads the only partition, neither of two, or one of three. The seed
/// decides which brokers the client connects to.
fn setups(socket_counts: &[usize]) -> Vec<(World, Size)> {
    let mut setups = Vec::new();
    for &sockets in socket_counts {
        for (partitions, coordinator) in [(1, 0), (2, 2), (3, 0)] {
            for seed in 0..6 {
                let mut world = world(partitions);
                world.cluster.coordinator = coordinator;
                world.rng = Rng::new(seed);
                setups.push((world, Size { sockets, ..ROOMY }));
            }
        }
    }
    setups
}

fn with_group_member(world: &mut World, size: Size, case: impl FnOnce(&mut GroupApp<'_, '_>)) {
    let config = GroupConfig::new(BROKERS, "group", &["t"]);
    GroupApp::with(world, &config, (1, size), |app| {
        app.join();
        keep_consuming(app, WARM_UP_MS);
        case(app);
    });
}

fn with_share_member(world: &mut World, size: Size, case: impl FnOnce(&mut ShareApp<'_, '_>)) {
    let config = ShareConfig::new(BROKERS, "group", &["t"]);
    let script = |app: &mut ShareApp<'_, '_>| {
        app.run_for(WARM_UP_MS);
        case(app);
    };
    match size.sockets {
        1 => ShareApp::sized::<1>(world, &config, size, Codec::None, script),
        _ => ShareApp::with(world, &config, size, Codec::None, script),
    }
}

/// Writes a record to each partition every second, so that the member always has something to commit.
fn keep_consuming(app: &mut GroupApp<'_, '_>, ms: u64) {
    for _ in 0..ms / 1000 {
        for partition in 0..app.world.cluster.partitions.len() {
            app.writer.write(app.world, partition, 1);
        }
        app.run_for(1000);
    }
}

/// Fences the coordinator, and checks that the member receives new records soon after it has found the successor.
fn assert_follows_partitions(app: &mut GroupApp<'_, '_>, size: Size) {
    cut_off_and_fence(app.world);
    let deadline = app.world.now() + 2 * RECOVERY_MS;
    while !has_reached_successor(app.world, ApiKey::CONSUMER_GROUP_HEARTBEAT) {
        assert!(app.world.now() < deadline, "{size:?}: the member has not moved");
        keep_consuming(app, 1000);
    }
    app.run_for(FOLLOW_MS);
    assert!(has_received_all(app), "{size:?}");
}

/// Whether the member has received the last record of the first partition.
fn has_received_all(app: &GroupApp<'_, '_>) -> bool {
    app.received.contains(&(0, 0, app.world.cluster.partitions[0].log.end() - 1))
}

/// Cuts the coordinator off, and forgets the requests until now.
fn cut_off(world: &mut World) {
    world.cluster.requests.clear();
    world.cause(Incident::CutOffCoordinator { successor: SUCCESSOR });
}

/// Checks that the successor has received a request of this API, after no more than four lookups.
#[track_caller]
fn assert_has_moved(world: &World, api: ApiKey, size: Size) {
    assert!(has_reached_successor(world, api), "{size:?}");
    let lookups = requests(world, ApiKey::FIND_COORDINATOR);
    assert!(lookups.len() <= 4, "{size:?}: {lookups:?}");
}

/// Checks that no lookup has followed the first one at another broker than the former coordinator.
#[track_caller]
fn assert_first_correct_lookup_is_last(world: &World, former: i32, size: Size) {
    let lookups = requests(world, ApiKey::FIND_COORDINATOR);
    let first_correct = lookups.iter().position(|(node, _)| *node != former);
    assert_eq!(first_correct, Some(lookups.len() - 1), "{size:?}: {lookups:?}");
}

fn cut_off_and_fence(world: &mut World) {
    cut_off(world);
    world.cause(Incident::FenceCutOffNodes { successor: SUCCESSOR });
}

fn has_reached_successor(world: &World, api: ApiKey) -> bool {
    requests(world, api).iter().any(|(node, _)| *node == SUCCESSOR)
}
