//! A wall clock that has not been set. Retention would soon delete records with its timestamps.

use super::{ROOMY, world};
use client_simulation::app::{ProducerApp, Sent, Site};
use client_simulation::storage::Drive;
use client_simulation::{BOOTSTRAP, World};
use kafka_view_client::outbox::{Geometry, Medium, OutboxConfig};
use kafka_view_client::producer::ProducerConfig;

/// Dates in 1969, 1970 and 2000.
const UNSET: [i64; 3] = [-5000, 600_000, 946_684_800_000];
const OWN_TIMESTAMP: i64 = 1234;

fn world_with_clock_at(unix_ms: i64) -> World {
    let mut world = world(1);
    world.has_clock = false;
    world.unset_clock = Some(unix_ms);
    world
}

fn with_own_timestamp(mut sent: Sent) -> Sent {
    sent.entry.timestamp = OWN_TIMESTAMP;
    sent
}

fn timestamps(world: &World) -> Vec<i64> {
    world.cluster.partitions[0].log.entries().map(|entry| entry.timestamp).collect()
}

#[test]
fn a_producer_stamps_no_record_until_the_clock_is_set() {
    for unix_ms in UNSET {
        let mut world = world_with_clock_at(unix_ms);
        let today = world.cluster.unix_ms();
        ProducerApp::with(&mut world, &ProducerConfig::new(BOOTSTRAP), ROOMY, |app| {
            app.try_send(&app.record(0, 20)).unwrap();
            app.try_send(&with_own_timestamp(app.record(0, 20))).unwrap();
            app.world.has_clock = true;
            app.try_send(&app.record(0, 20)).unwrap();
            app.settle();
        });
        assert_eq!(timestamps(&world), [-1, OWN_TIMESTAMP, today]);
    }
}

#[test]
fn an_outbox_stamps_no_record_until_the_clock_is_set() {
    for unix_ms in UNSET {
        let mut world = world_with_clock_at(unix_ms);
        let today = world.cluster.unix_ms();
        let mut config = OutboxConfig::new(BOOTSTRAP);
        config.buffer_len = 516;
        let mut site = Site::new(Drive::new(Geometry::new(Medium::Disk, 5, 1024, 1), 0));
        site.boot(&mut world, &config, Some(ROOMY), |app| {
            app.send(&app.record(0, 20)).unwrap();
            app.send(&with_own_timestamp(app.record(0, 20))).unwrap();
            app.world.has_clock = true;
            app.store(0, 1);
            assert_eq!(app.outbox.status(app.world.time()).age_ms, None);
            app.drain();
        });
        assert_eq!(timestamps(&world), [-1, OWN_TIMESTAMP, today]);
    }
}
