//! When a member of either kind of group counts as healthy again after its brokers have changed.

use super::{ROOMY, world};
use client_simulation::app::{Fleet, GroupApp};
use client_simulation::model::Fault;
use client_simulation::{App, BOOTSTRAP, Incident, trace};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::group::GroupConfig;
use kafka_view_client::share::ShareConfig;

#[test]
fn a_share_worker_recovers_once_it_no_longer_needs_a_failed_broker() {
    let config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    Fleet::with(&mut world(2), &config, 1, 2000, |fleet| restart_brokers(fleet, ApiKey::SHARE_FETCH));
}

#[test]
fn a_group_member_recovers_once_it_no_longer_needs_a_failed_broker() {
    let config = GroupConfig::new(BOOTSTRAP, "group", &["t"]);
    GroupApp::with(&mut world(2), &config, (1, ROOMY), |app| {
        app.join();
        restart_brokers(app, ApiKey::FETCH);
    });
}

fn restart_brokers(app: &mut impl App, fetch_api: ApiKey) {
    trace::enable();
    app.world().cluster.faults.script(fetch_api, [Fault::Error(ErrorCode::KAFKA_STORAGE_ERROR)]);
    assert!(!fails_over_after(app, &[]), "the leader has stayed");

    let move_leader_to = |node| Incident::MoveLeader { partition: 1, node, lag_ms: 0 };
    assert!(!fails_over_after(app, &[Incident::Stop(1)]), "a partition has no leader");
    assert!(fails_over_after(app, &[move_leader_to(0)]));
    assert!(fails_over_after(app, &[Incident::Start(1), move_leader_to(1)]), "the old leader keeps another partition");

    assert!(fails_over_after(app, &[Incident::Stop(2), Incident::MoveCoordinator(0)]));
    assert!(!fails_over_after(app, &[Incident::Stop(0), Incident::Stop(1)]), "no broker is left");
}

/// A monitor needs a real network, so this reads the member's verdict from its log.
fn fails_over_after(app: &mut impl App, incidents: &[Incident]) -> bool {
    for incident in incidents {
        app.world().cause(*incident);
    }
    app.run_for(5000);
    trace::take_client_log(log::Level::Debug).iter().any(|line| line.contains("has failed over"))
}
