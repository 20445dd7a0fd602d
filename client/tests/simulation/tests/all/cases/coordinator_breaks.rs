//! A consumer that has to find its coordinator again keeps the connections that work.

use super::{ROOMY, requests, world};
use client_simulation::app::{ConsumerApp, ShareApp, Size};
use client_simulation::model::Fault;
use client_simulation::{App, Incident, World};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::consumer::{ConsumerConfig, Start};
use kafka_view_client::share::ShareConfig;

const LEADERS: &str = "broker-0,broker-1";

#[test]
fn share_sessions_outlast_broken_connections_to_the_coordinator() {
    // It takes many breaks, because a stuck retry loop acts on every fourth failure, and replaces a connection only by chance.
    let breaks = [Incident::Reset(2); 40];
    assert_eq!([4, 8].map(|sockets| closed_share_sessions(world(2), sockets, &breaks)), [0, 0]);
}

/// With as many sockets as leaders, the heartbeats use a connection that has a share session.
#[test]
fn share_sessions_outlast_moves_of_the_coordinator() {
    let mut world = world(2);
    world.cluster.coordinator = 0;
    let moves = [1, 0].map(Incident::MoveCoordinator).repeat(4);
    assert_eq!(closed_share_sessions(world, 2, &moves), 0);
}

#[test]
fn an_accepted_commit_confirms_the_coordinator() {
    assert_eq!(new_connections(ApiKey::OFFSET_COMMIT, |app| app.commit().unwrap()), 0);
}

#[test]
fn an_accepted_offset_fetch_confirms_the_coordinator() {
    let fetch_offset = |app: &mut ConsumerApp<'_, '_>| {
        app.assign(0, Start::Committed);
        app.catch_up();
    };
    assert_eq!(new_connections(ApiKey::OFFSET_FETCH, fetch_offset), 0);
}

/// Counts the sessions that a share consumer closes. The coordinator accepts a heartbeat after each incident.
fn closed_share_sessions(mut world: World, sockets: usize, incidents: &[Incident]) -> usize {
    let config = ShareConfig::new(LEADERS, "group", &["t"]);
    ShareApp::with(&mut world, &config, Size { sockets, ..ROOMY }, Codec::None, |app| {
        app.run_until("both leaders have a session", |app| app.world.cluster.share_sessions.len() == 2);
        for (round, incident) in incidents.iter().enumerate() {
            app.world.cause(*incident);
            app.writer.write(app.world, round % 2, 1);
            app.run_for(6000);
        }
        app.catch_up();
        assert_eq!(app.received.len(), incidents.len(), "each job should arrive once");
    });
    assert_eq!(requests(&world, ApiKey::FIND_COORDINATOR).len(), 1 + incidents.len());
    world.cluster.disconnected_share_sessions
}

/// Counts the connections that a partition consumer opens while the coordinator refuses the first attempt of each `request`.
/// This consumer sends no heartbeats that could confirm the coordinator.
fn new_connections(api: ApiKey, request: impl Fn(&mut ConsumerApp<'_, '_>)) -> usize {
    const REFUSALS: usize = 20;
    let mut world = world(2);
    let mut config = ConsumerConfig::new(LEADERS);
    config.group = Some("group");
    let mut initial_connections = 0;
    ConsumerApp::with(&mut world, &config, ROOMY, Codec::None, |app| {
        app.assign(0, Start::Offset(0));
        app.assign(1, Start::Offset(0));
        app.commit().unwrap();
        app.run_for(1000);
        initial_connections = app.world.network.attempts.len();
        for _ in 0..REFUSALS {
            app.world.cluster.faults.script(api, [Fault::Error(ErrorCode::COORDINATOR_NOT_AVAILABLE)]);
            // Both leaders stay busy, because interrupting an idle poll also replaces a connection.
            app.writer.write(app.world, 0, 1);
            app.writer.write(app.world, 1, 1);
            app.catch_up();
            request(app);
        }
    });
    assert_eq!(requests(&world, ApiKey::FIND_COORDINATOR).len(), 1 + REFUSALS);
    world.network.attempts.len() - initial_connections
}
