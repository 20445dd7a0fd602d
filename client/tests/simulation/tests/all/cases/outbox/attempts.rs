//! An outbox that leaves its retries to the caller, as in the gateway.

#![cfg(not(kafka_view_small))]

use super::super::requests;
use super::Rig;
use super::narrow_links::{self, boot, finish, store};
use client_simulation::app::{OutboxApp, Sent};
use client_simulation::model::{DAY, Fault, Topic};
use client_simulation::{App, Bottleneck, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::outbox::Obstacle;

fn rig() -> Rig {
    without_retries(narrow_links::rig(Bottleneck::FAST))
}

fn without_retries(mut rig: Rig) -> Rig {
    rig.config.producer.client.bootstrap = "broker-2";
    rig.config.producer.client.backoff_ms = u32::MAX;
    rig.config.producer.client.max_backoff_ms = u32::MAX;
    rig
}

/// Runs one attempt, and returns whether it has emptied the outbox.
fn attempt(app: &mut OutboxApp<'_, '_>) -> bool {
    app.outbox.end_backoffs();
    // Like the adapters, read the sockets before the first step.
    app.wait(0);
    app.run_until("the attempt has ended", |app| !app.work() && (app.outbox.is_stalled() || app.outbox.is_empty()));
    app.outbox.is_empty()
}

/// Runs an attempt that fails, and checks that the outbox then leaves the link alone.
fn fail_attempt(app: &mut OutboxApp<'_, '_>) {
    let traffic = |app: &OutboxApp<'_, '_>| (app.world.cluster.requests.len(), app.world.network.attempts.len());
    assert!(!attempt(app));
    assert!(app.site.status.obstacle.is_some());
    let traffic_before = traffic(app);
    app.run_for(20_000);
    assert_eq!(traffic(app), traffic_before);
}

#[test]
fn each_attempt_sends_a_refused_request_once() {
    for (api, code) in [
        (ApiKey::PRODUCE, ErrorCode::NOT_ENOUGH_REPLICAS),
        (ApiKey::PRODUCE, ErrorCode::NOT_LEADER_OR_FOLLOWER),
        (ApiKey::PRODUCE, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        (ApiKey::INIT_PRODUCER_ID, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
    ] {
        let mut rig = rig();
        boot(&mut rig, |app| {
            app.world.cluster.faults.script(api, [Fault::Error(code); 3]);
            store(app, 1, 2);
            for attempts in 1..=3 {
                fail_attempt(app);
                assert_eq!(requests(app.world, api).len(), attempts, "{code}");
            }
            assert!(attempt(app), "{code}");
        });
        assert_eq!(finish(&mut rig), (2, 0));
    }
}

#[test]
fn an_attempt_serves_the_live_leaders_and_follows_an_election() {
    let mut rig = rig();
    boot(&mut rig, |app| {
        app.world.cause(Incident::Stop(0));
        store(app, 3, 3);
        fail_attempt(app);
        assert_eq!(requests(app.world, ApiKey::PRODUCE).len(), 2);
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        assert!(attempt(app));
    });
    assert_eq!(finish(&mut rig), (3, 0));
}

#[test]
fn the_next_attempt_finds_a_new_topic() {
    let mut rig = rig();
    boot(&mut rig, |app| {
        app.send(&Sent { topic: "new", ..app.record(0, 20) }).unwrap();
        app.sync().unwrap();
        fail_attempt(app);
        fail_attempt(app);
        app.world.cluster.create(Topic::new("new", 1));
        assert!(attempt(app));
    });
    assert_eq!(finish(&mut rig), (1, 0));
}

#[test]
fn neither_a_split_nor_a_record_that_is_set_aside_nor_a_slow_broker_ends_an_attempt() {
    let mut rig = rig();
    boot(&mut rig, |app| {
        app.world.cause(Incident::Limit { partition: 0, bytes: 3000 });
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Throttle(5000), Fault::Delay(5000)]);
        let mut from_the_future = app.record(0, 20);
        from_the_future.entry.timestamp += DAY;
        app.send(&from_the_future).unwrap();
        store(app, 1, 20);
        assert!(attempt(app));
    });
    assert_eq!((finish(&mut rig), rig.site.status.refused), ((20, 0), 1));
}

#[test]
fn attempts_tell_a_request_limit_from_a_link_that_keeps_breaking() {
    for is_link_breaking in [false, true] {
        let mut rig = without_retries(super::other_brokers::rig_for_large_records());
        if is_link_breaking {
            rig.world.network.bottleneck = Some(Bottleneck { breaks_each_ms: Some(2000), ..Bottleneck::TUNNEL });
        } else {
            rig.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest; 100]);
        }
        boot(&mut rig, |app| {
            app.send(&app.record(0, 255_000)).unwrap();
            app.sync().unwrap();
            let is_blamed = (0..100).any(|_| {
                app.world.sleep(500);
                assert!(!attempt(app));
                app.site.status.obstacle == Some(Obstacle::Fault(Error::RequestTooLarge))
            });
            assert_eq!(is_blamed, !is_link_breaking);
        });
    }
}
