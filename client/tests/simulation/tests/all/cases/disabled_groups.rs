//! A broker that has a type of group disabled advertises its heartbeat, but answers it with `UNSUPPORTED_VERSION`.
//!
//! A member reports each refusal, and keeps trying. It therefore joins once an operator has enabled that type of group.

use super::{ROOMY, requests, world};
use client_simulation::app::{GroupApp, ShareApp};
use client_simulation::model::Fault;
use client_simulation::{App, World, trace};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::group::GroupConfig;
use kafka_view_client::share::ShareConfig;

const REFUSALS: usize = 6;

#[test]
fn a_share_consumer_reports_disabled_groups_and_joins_once_they_are_enabled() {
    let api = ApiKey::SHARE_GROUP_HEARTBEAT;
    let mut world = world_that_refuses(api);
    let config = ShareConfig::new("broker-0", "group", &["t"]);
    ShareApp::with(&mut world, &config, ROOMY, Codec::None, |app| {
        app.writer.write(app.world, 0, 1);
        app.catch_up();
        let error = Error::Broker(api, ErrorCode::UNSUPPORTED_VERSION);
        assert_eq!(app.errors, [error.into(); REFUSALS]);
        assert!(!error.is_retriable());
        assert_eq!(app.errors[0].to_string(), "ShareGroupHeartbeat failed with UNSUPPORTED_VERSION");
        assert_eq!(app.received, [(0, 0, 1)]);
    });
    check_retries_and_log(&world, api);
}

#[test]
fn a_group_consumer_reports_disabled_groups_and_joins_once_they_are_enabled() {
    let api = ApiKey::CONSUMER_GROUP_HEARTBEAT;
    let mut world = world_that_refuses(api);
    let config = GroupConfig::new("broker-0", "group", &["t"]);
    GroupApp::with(&mut world, &config, (1, ROOMY), |app| {
        app.join();
        app.writer.write(app.world, 0, 1);
        app.run_until("the group has no lag", |app| app.has_no_lag());
        let error = Error::Unsupported(api);
        assert_eq!(app.errors, [error.into(); REFUSALS]);
        assert!(!error.is_retriable());
        assert!(app.errors[0].to_string().starts_with("the broker lacks the consumer group protocol"));
        assert_eq!(app.received, [(0, 0, 0)]);
    });
    check_retries_and_log(&world, api);
}

fn world_that_refuses(api: ApiKey) -> World {
    trace::enable();
    let mut world = world(1);
    world.cluster.faults.script(api, [Fault::Error(ErrorCode::UNSUPPORTED_VERSION); REFUSALS]);
    world
}

/// Checks that a lookup and a backoff follow each refusal, and that only the first refusal causes a warning.
fn check_retries_and_log(world: &World, api: ApiKey) {
    assert_eq!(requests(world, ApiKey::FIND_COORDINATOR).len(), 1 + REFUSALS);
    let heartbeats = requests(world, api);
    let shortest_pauses_ms: [u64; REFUSALS] = [50, 100, 200, 400, 500, 500];
    for (pair, shortest_ms) in heartbeats.windows(2).zip(shortest_pauses_ms) {
        assert!((shortest_ms..1100).contains(&(pair[1].1 - pair[0].1)), "{heartbeats:?}");
    }
    let warnings = trace::take_client_log(log::Level::Warn);
    assert_eq!(warnings, [format!("broker 2 at broker-2:9092: {api} failed with UNSUPPORTED_VERSION")]);
}
