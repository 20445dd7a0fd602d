//! Consumers without records: what they cost, and that their long polls delay nothing.

use super::{ONE_SOCKET, ROOMY, requests};
use client_simulation::app::{ConsumerApp, GroupApp, ShareApp, Size};
use client_simulation::model::{NegativeMaxRecords, Profile, Topic};
use client_simulation::writer::Writer;
use client_simulation::{App, Bottleneck, Incident, World};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::consumer::{ConsumerConfig, Start};
use kafka_view_client::group::GroupConfig;
use kafka_view_client::share::ShareConfig;

const BOOTSTRAP: &str = "broker-0";
const HOUR_MS: u64 = 3_600_000;
/// What TLS 1.3 adds to a request and its response.
const TLS_LEN: usize = 2 * 22;
/// Enough to connect again, and far below an idle poll.
const PROMPT_MS: u64 = 1000;

fn world(nodes: usize, partitions: i32) -> World {
    client_simulation::trace::enable_on_request();
    let mut world = World::new(0, nodes);
    world.cluster.create(Topic::new("t", partitions));
    world.network.bottleneck = Some(Bottleneck::FAST);
    world
}

fn fetches(world: &World) -> usize {
    requests(world, ApiKey::FETCH).len() + requests(world, ApiKey::SHARE_FETCH).len()
}

/// Runs until an idle poll has waited for a second.
#[track_caller]
fn fall_idle(app: &mut impl App) {
    let is_idle = (0..100).any(|_| {
        let before = fetches(app.world());
        app.run_for(1000);
        before > 0 && fetches(app.world()) == before
    });
    assert!(is_idle, "the consumer keeps polling");
}

#[track_caller]
fn assert_keeps_polling(app: &mut impl App) {
    app.run_for(100_000);
    let before = fetches(app.world());
    app.run_for(10_000);
    assert!(fetches(app.world()) >= before + 9, "the consumer has an idle poll");
}

/// The megabytes in 30 days, with TLS.
fn monthly_mb(app: &mut impl App) -> f64 {
    let total = |world: &mut World| world.network.carried() + TLS_LEN * world.cluster.requests.len();
    app.run_for(20_000);
    let (before, connections) = (total(app.world()), app.world().network.attempts.len());
    app.run_for(HOUR_MS);
    assert_eq!(app.world().network.attempts.len(), connections, "an idle consumer has connected again");
    let mb = (total(app.world()) - before) as f64 * 720.0 / 1e6;
    println!("{mb:.1} MB a month");
    mb
}

fn consume(world: &mut World, config: &ConsumerConfig<'_>, size: Size, case: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
    ConsumerApp::with(world, config, size, Codec::None, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Latest);
        case(app);
    });
}

fn join(world: &mut World, size: Size, case: impl FnOnce(&mut GroupApp<'_, '_>)) {
    GroupApp::with(world, &GroupConfig::new(BOOTSTRAP, "group", &["t"]), (2, size), |app| {
        app.join();
        case(app);
    });
}

fn share(world: &mut World, case: impl FnOnce(&mut ShareApp<'_, '_>)) {
    ShareApp::with(world, &ShareConfig::new(BOOTSTRAP, "group", &["t"]), ROOMY, Codec::None, case);
}

/// Without fetch sessions, each poll is about twice as large. So a microcontroller needs the manual's longer wait.
fn make_up_for_sessions(config: &mut ConsumerConfig<'_>) {
    if kafka_view::IS_MICROCONTROLLER {
        config.idle_wait_ms = 40_000;
        config.client.request_timeout_ms = 60_000;
    }
}

#[test]
fn an_idle_partition_consumer_costs_25_mb_a_month_even_with_one_socket() {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    make_up_for_sessions(&mut config);
    for size in [ROOMY, ONE_SOCKET] {
        consume(&mut world(1, 1), &config, size, |app| assert!(monthly_mb(app) <= 25.0));
    }
}

/// Measures one heartbeat, and returns the megabytes of 30 days.
fn heartbeats_mb(app: &mut impl App, api: ApiKey) -> f64 {
    // A second after a heartbeat, nothing is in transit.
    let heartbeats = requests(app.world(), api).len();
    while requests(app.world(), api).len() == heartbeats {
        app.run_for(100);
    }
    app.run_for(1000);
    let (bytes, count) = (app.world().network.carried(), app.world().cluster.requests.len());
    app.run_for(5000);
    let [(sent, _, _)] = app.world().cluster.requests[count..] else { panic!("the heartbeat was not alone") };
    assert_eq!(sent, api);
    (app.world().network.carried() - bytes + TLS_LEN) as f64 * (720 * HOUR_MS / 5000) as f64 / 1e6
}

#[test]
fn idle_members_cost_little_more_than_their_heartbeats() {
    let mut config = GroupConfig::new(BOOTSTRAP, "group", &["t"]);
    make_up_for_sessions(&mut config.consumer);
    GroupApp::with(&mut world(1, 1), &config, (1, ROOMY), |app| {
        app.join();
        fall_idle(app);
        let heartbeats = heartbeats_mb(app, ApiKey::CONSUMER_GROUP_HEARTBEAT);
        println!("{heartbeats:.1} MB of heartbeats");
        assert!(monthly_mb(app) <= 1.3 * heartbeats);
    });
    share(&mut world(1, 1), |app| {
        fall_idle(app);
        let heartbeats = heartbeats_mb(app, ApiKey::SHARE_GROUP_HEARTBEAT);
        println!("{heartbeats:.1} MB of heartbeats");
        assert!(monthly_mb(app) <= 1.3 * heartbeats);
    });
}

/// The manual's advice for a device with one socket.
#[test]
fn a_member_with_one_socket_can_lengthen_every_poll() {
    let mut config = GroupConfig::new(BOOTSTRAP, "group", &["t"]);
    config.consumer.max_wait_ms = 10_000;
    GroupApp::with(&mut world(1, 1), &config, (1, ONE_SOCKET), |app| {
        app.join();
        assert!(monthly_mb(app) <= 130.0);
        app.writer.write(app.world, 0, 1);
        assert!(app.run(PROMPT_MS, |app| app.received.len() == 1));
        assert_eq!(app.changes.len(), 1);
    });
}

#[test]
fn an_idle_poll_delays_no_record() {
    consume(&mut world(1, 1), &ConsumerConfig::new(BOOTSTRAP), ROOMY, |app| {
        fall_idle(app);
        app.writer.write(app.world, 0, 1);
        assert!(app.run(20, |app| app.received.len() == 1));
    });
    // It takes one more round trip, at any moment of the poll.
    for ms in [0, 12_000, 17_900, 18_400, 18_900] {
        share(&mut world(1, 1), |app| {
            fall_idle(app);
            app.run_for(ms);
            app.writer.write(app.world, 0, 1);
            assert!(app.run(80, |app| app.received == [(0, 0, 1)]), "after {ms} ms");
        });
    }
}

#[test]
fn an_idle_poll_delays_no_call_of_a_partition_consumer() {
    let config = ConsumerConfig::new(BOOTSTRAP);
    for sessions in [0, 100] {
        let mut world = world(1, 3);
        world.cluster.create(Topic::new("other", 1));
        world.cluster.fetches.max_sessions = sessions;
        consume(&mut world, &config, ONE_SOCKET, |app| {
            fall_idle(app);
            app.assign(0, Start::Offset(2));
            assert!(app.run(PROMPT_MS, |app| app.received.len() == 1), "a seek");
            for (at, count) in [(1, 2), (3, 3)] {
                fall_idle(app);
                app.writer.write(app.world, at, 1);
                app.assign(at, Start::Earliest);
                assert!(app.run(2 * PROMPT_MS, |app| app.received.len() == count), "a new partition or topic");
            }
            app.pause(1, true);
            fall_idle(app);
            app.writer.write(app.world, 1, 1);
            app.run_for(1000);
            app.pause(1, false);
            assert!(app.run(PROMPT_MS, |app| app.received.len() == 4), "a resumed partition");
            fall_idle(app);
            app.consumer.query_offsets();
            assert!(app.run(PROMPT_MS, |app| app.consumer.query_result().is_some()), "a query");
        });
    }
}

#[test]
fn regular_queries_cost_one_connection_in_all() {
    consume(&mut world(1, 1), &ConsumerConfig::new(BOOTSTRAP), ROOMY, |app| {
        fall_idle(app);
        let connections = app.world.network.attempts.len();
        for _ in 0..10 {
            app.consumer.query_offsets();
            app.run_until("the query has a result", |app| app.consumer.query_result().is_some());
            app.run_for(30_000);
        }
        assert_eq!(app.world.network.attempts.len(), connections + 1);
    });
}

#[test]
fn an_idle_poll_delays_no_rebalance_and_no_close() {
    join(&mut world(1, 2), ROOMY, |app| {
        let other = app.join().unwrap();
        app.run_until("each member has a partition", |app| app.partitions_of(other).len() == 1);
        let moved = app.partitions_of(other)[0];
        fall_idle(app);
        app.close(other);
        assert!(app.run(PROMPT_MS, |app| app.is_gone(other)));
        app.writer.write(app.world, moved, 1);
        app.run_until("the partition has moved", |app| app.partitions_of(0).len() == 2);
        assert!(app.run(PROMPT_MS, |app| app.received.len() == 1));
    });
    let mut world = world(1, 2);
    world.cause(Incident::Rebalance(1));
    share(&mut world, |app| {
        app.writer.write(app.world, 1, 1);
        fall_idle(app);
        assert!(app.received.is_empty());
        app.world.cause(Incident::Rebalance(1));
        app.run_until("it has both partitions", |app| app.consumer.assignment().count() == 2);
        assert!(app.run(PROMPT_MS, |app| app.received.len() == 1));
        fall_idle(app);
        app.start_closing();
        assert!(app.run(PROMPT_MS, |app| app.consumer.is_closed()));
    });
}

#[test]
fn a_dead_link_is_noticed_as_soon_as_without_an_idle_poll() {
    consume(&mut world(1, 1), &ConsumerConfig::new(BOOTSTRAP), ROOMY, |app| {
        fall_idle(app);
        app.world.cause(Incident::DropSilently(0));
        app.writer.write(app.world, 0, 1);
        assert!(app.run(30_500, |app| app.received.len() == 1));
    });
}

#[test]
fn other_settings_and_a_shared_socket_rule_out_idle_polls() {
    let changes: [fn(&mut ConsumerConfig<'_>); 4] =
        [|it| it.max_wait_ms = 400, |it| it.min_bytes = 2, |it| it.idle_wait_ms = 0, |it| it.group = Some("group")];
    for change in changes {
        let mut config = ConsumerConfig::new(BOOTSTRAP);
        change(&mut config);
        consume(&mut world(1, 1), &config, ONE_SOCKET, |app| assert_keeps_polling(app));
    }
    join(&mut world(1, 1), ONE_SOCKET, |app| assert_keeps_polling(app));
    let mut early = world(1, 1);
    early.cluster.profile = Profile::EarlyShareGroups;
    share(&mut early, |app| assert_keeps_polling(app));
}

#[test]
fn a_share_consumer_that_holds_a_record_has_no_idle_poll() {
    share(&mut world(1, 1), |app| {
        app.holds = true;
        app.writer.write(app.world, 0, 1);
        app.run_for(12_000);
        app.accept_and_flush();
        assert!(app.run(PROMPT_MS, |app| app.acks[0].result == Some(Ok(()))));
    });
}

#[test]
fn the_idle_poll_of_a_closed_member_uses_up_no_delivery() {
    let mut world = world(1, 1);
    share(&mut world, |app| {
        fall_idle(app);
        app.close();
    });
    world.network.forget_sockets();
    Writer::new(Codec::None).write(&mut world, 0, 1);
    world.sleep(30_000);
    assert_eq!(world.cluster.partitions[0].share.acquired, []);
}

#[test]
fn a_share_consumer_that_is_rarely_called_gets_its_record() {
    share(&mut world(1, 1), |app| {
        fall_idle(app);
        app.writer.write(app.world, 0, 1);
        for _ in 0..4 {
            app.world.sleep(21_000);
            app.world.wait(&mut app.consumer, 0);
            app.work();
            app.world.wait(&mut app.consumer, 0);
        }
        assert!(!app.world.cluster.partitions[0].share.acquired.is_empty());
    });
}

#[test]
fn a_broker_that_acquires_for_an_idle_poll_gets_no_more() {
    let mut world = world(1, 1);
    world.cluster.negative_max_records = NegativeMaxRecords::Unlimited;
    share(&mut world, |app| {
        fall_idle(app);
        app.run_for(17_000);
        app.writer.write(app.world, 0, 1);
        app.catch_up();
        assert_eq!((&app.received[..], app.acks[0].result), (&[(0, 0, 1)][..], Some(Ok(()))));
        assert_keeps_polling(app);
    });
}

#[test]
fn a_broker_that_refuses_an_idle_poll_costs_fetches_but_no_error_and_no_delivery() {
    for (answer, fetches_per_minute) in
        [(NegativeMaxRecords::AcquiresNothing, 3..=3), (NegativeMaxRecords::Refused, 110..=120)]
    {
        let mut world = world(1, 1);
        world.cluster.negative_max_records = answer;
        share(&mut world, |app| {
            app.run_for(30_000);
            let before = fetches(app.world);
            app.run_for(60_000);
            let count = fetches(app.world) - before;
            assert!(fetches_per_minute.contains(&count), "{answer:?}: {count} fetches");
            app.writer.write(app.world, 0, 1);
            assert!(app.run(PROMPT_MS, |app| app.received == [(0, 0, 1)]));
            app.catch_up();
            assert_eq!(app.acks[0].result, Some(Ok(())));
            assert!(app.errors.is_empty(), "{:?}", app.errors);
            assert_eq!(app.consumer.last_error(), None);
        });
    }
}
