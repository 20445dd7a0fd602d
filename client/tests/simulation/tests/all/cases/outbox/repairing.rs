//! The cost of sending a refused batch in pieces.

use super::super::world;
use super::Rig;
use client_simulation::{App, Incident};
use kafka_view_client::outbox::{Geometry, Medium, OutboxError};

/// Drains a backlog for a topic that takes few records in a batch. Returns the bytes read for each byte of the backlog.
fn read_amplification(rig: &mut Rig, count: usize) -> u64 {
    let partitions = rig.world.cluster.partitions.len();
    (0..partitions).for_each(|partition| rig.world.cause(Incident::Limit { partition, bytes: 200 }));
    let (backlog, read) = rig.boot(|app| {
        (0..count).for_each(|number| app.send(&app.record(number % partitions, 20)).unwrap());
        app.sync().unwrap();
        let (backlog, before) = (app.site.status.bytes, app.site.drive.chip().bytes_read);
        app.drain();
        (backlog, app.site.drive.chip().bytes_read - before)
    });
    assert_eq!(rig.finish(), count);
    read as u64 / backlog
}

#[test]
fn a_piece_does_not_read_its_whole_round() {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 8, 16_384, 1));
    rig.world = world(1);
    let amplification = read_amplification(&mut rig, 180);
    assert!(amplification < 15, "{amplification}");
}

#[test]
fn a_round_whose_lanes_are_all_refused_is_not_read_for_each_of_them() {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 8, 16_384, 1));
    rig.world = world(6);
    let amplification = read_amplification(&mut rig, 180);
    assert!(amplification < 6, "{amplification}");
}

#[test]
fn a_record_that_is_damaged_during_a_repair_is_counted_once() {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 8, 16_384, 1));
    (0..2).for_each(|partition| rig.world.cause(Incident::Limit { partition, bytes: 200 }));
    rig.boot(|app| {
        // A lane that is stored keeps the round from being halved.
        app.store(2, 1);
        (0..60).for_each(|number| app.store(number % 2, 1));
        app.run_until("a piece is stored", |app| app.world.cluster.partitions[..2].iter().any(|it| it.log.end() > 0));
        let value = app.site.records[50].0.entry.value.clone();
        let at = app.site.drive.chip().bytes.windows(value.len()).position(|bytes| bytes == value).unwrap();
        assert_eq!(app.site.damage(at..at + 1), 1);
        app.drain();
        assert!(matches!(app.outbox.take_damaged(), Some(OutboxError::Damaged { records: 1, .. })));
        assert_eq!(app.outbox.take_damaged(), None);
    });
    assert_eq!((rig.finish(), rig.site.status.damaged, rig.site.status.possible_duplicates), (60, 1, 0));
}

#[test]
fn a_large_buffer_is_not_filled_for_each_piece() {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 5, 131_072, 1));
    rig.world = world(1);
    rig.config.buffer_len = 131_072;
    let amplification = read_amplification(&mut rig, 1000);
    assert!(amplification < 60, "{amplification}");
}

#[test]
fn invalid_records_are_not_sent_with_a_whole_round_each() {
    const COUNT: usize = 90;
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 8, 16_384, 1));
    // A compacted topic refuses records without a key.
    rig.world.cluster.partitions.iter_mut().for_each(|partition| partition.topic.is_compacted = true);
    rig.boot(|app| {
        (0..COUNT).for_each(|number| app.send(&app.record(number % 3, 20)).unwrap());
        app.sync().unwrap();
        app.drain();
    });
    let produced = rig.world.cluster.partitions.iter().flat_map(|partition| &partition.produced);
    let sent: usize = produced.map(|(batch, _)| batch.entries.len()).sum();
    assert_eq!(rig.site.status.refused, COUNT as u64);
    assert!(sent < 6 * COUNT, "{sent}");
}
