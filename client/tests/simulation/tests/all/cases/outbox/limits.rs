//! The producer's limits on requests and topics hold for an outbox too.

use super::super::request_size::longest_output;
use super::{DISK, Rig};
use client_simulation::App;
use client_simulation::model::Topic;
use kafka_view_client::outbox::{Geometry, Medium, OutboxError};
use kafka_view_client::{Error, Resource};

#[test]
fn requests_stay_within_max_request_size() {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 5, 16_384, 1));
    rig.config.producer.max_request_size = Some(450);
    rig.boot(|app| {
        let result = app.send(&app.record(0, 400));
        assert!(matches!(result, Err(OutboxError::Client(Error::TooSmall { resource: Resource::RequestSize, .. }))));
        (0..60).for_each(|_| app.send(&app.record(0, 20)).unwrap());
        app.sync().unwrap();
        app.run_until("the outbox is empty", |app| {
            assert!(longest_output(&mut app.outbox) <= 450);
            app.outbox.is_empty()
        });
    });
    assert_eq!(rig.finish(), 60);
}

/// The memory has room for two topics.
#[test]
fn topics_take_turns_in_a_full_table_and_idle_ones_are_forgotten() {
    let mut rig = Rig::new(DISK);
    rig.config.producer.client.metadata_max_idle_ms = 20_000;
    rig.config.producer.client.metadata_max_age_ms = 4000;
    ["u", "v"].into_iter().for_each(|name| rig.world.cluster.create(Topic::new(name, 1)));
    rig.boot(|app| {
        (0..15).for_each(|index| app.send(&app.record(index % 5, 20)).unwrap());
        app.sync().unwrap();
        app.drain();
        for _ in 0..30 {
            app.store(3, 1);
            app.run_for(1000);
        }
        assert_eq!(app.world.cluster.described, ["u"]);
        app.store(0, 1);
    });
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (46, 0));
}
