//! A consumer that has to find its coordinator again keeps the connections that work.

use super::{ROOMY, requests, world};
use client_simulation::app::{ShareApp, Size};
use client_simulation::{App, Incident, World};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::share::ShareConfig;

const LEADERS: &str = "broker-0,broker-1";

#[test]
fn share_sessions_outlast_broken_connections_to_the_coordinator() {
    // It takes many breaks, because a stuck retry loop acts on every fourth failure, and replaces a connection only by chance.
    let breaks = [Incident::Reset(2); 40];
    assert_eq!([4, 8].map(|sockets| closed_share_sessions(world(2), sockets, &breaks)), [0, 0]);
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
