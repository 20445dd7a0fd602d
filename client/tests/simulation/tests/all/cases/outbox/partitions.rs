//! Topics whose partitions do not fit the outbox's table, or its open round.

use super::super::{ONE_SOCKET, world};
use super::{DISK, FLASH, Rig, run_into, send_unanswered};
use client_simulation::App;
use client_simulation::app::{OutboxApp, Sent};
use client_simulation::model::Cluster;
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::outbox::{Geometry, Medium, Obstacle};

const MISSING: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

/// Confirms a record whose key belongs to a partition of three.
fn store_by_key(app: &mut OutboxApp<'_, '_>, partition: i32) {
    let mut sent = Sent { partition: None, ..app.record(0, 20) };
    sent.entry.key = (0..).map(|byte| vec![byte]).find(|key| partition_for_key(key, 3) == Some(partition));
    app.send(&sent).unwrap();
    app.sync().unwrap();
}

fn store_in_last_partition(app: &mut OutboxApp<'_, '_>) {
    app.send(&Sent { partition: Some(2), ..app.record(0, 20) }).unwrap();
    app.sync().unwrap();
}

/// Changes only what Metadata reports.
fn report_partitions(cluster: &mut Cluster, count: i32) {
    cluster.partitions.iter_mut().for_each(|partition| partition.topic.partitions = count);
}

fn remove_last_partition(cluster: &mut Cluster) {
    report_partitions(cluster, 2);
    cluster.partitions[2].topic.name = "deleted";
}

fn restore_last_partition(cluster: &mut Cluster) {
    report_partitions(cluster, 3);
    cluster.partitions[2].topic.name = "t";
}

#[test]
fn records_are_partitioned_again_for_a_topic_that_has_shrunk_and_none_can_be_given_up() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        store_by_key(app, 0);
        app.drain();
        remove_last_partition(&mut app.world.cluster);
        [2, 0, 2, 1].into_iter().for_each(|partition| store_by_key(app, partition));
        app.run_until("the outbox is empty", |app| {
            assert!(!app.outbox.refuse_next());
            app.outbox.is_empty()
        });
    });
    assert_eq!(rig.world.cluster.partitions[2].log.end(), 0);
    restore_last_partition(&mut rig.world.cluster);
    rig.finish();
    assert_eq!((rig.site.status.possible_duplicates, rig.site.status.refused), (4, 0));
}

#[test]
fn stale_metadata_after_a_start_duplicates_only_a_counted_round() {
    let mut rig = Rig::new(DISK);
    rig.boot(|app| {
        (0..3).for_each(|_| store_by_key(app, 2));
        send_unanswered(app);
    });
    report_partitions(&mut rig.world.cluster, 2);
    rig.boot(|app| app.drain());
    report_partitions(&mut rig.world.cluster, 3);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (6, 3));
}

#[test]
fn a_missing_partition_that_the_application_chose_holds_the_round_without_duplicates() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 1);
        app.drain();
        remove_last_partition(&mut app.world.cluster);
        store_by_key(app, 1);
        store_in_last_partition(app);
        run_into(app, Obstacle::Fault(MISSING));
        restore_last_partition(&mut app.world.cluster);
        app.drain();
    });
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (3, 0));
}

#[test]
fn of_a_missing_partitions_records_only_the_one_that_names_it_is_given_up() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 1);
        app.drain();
        remove_last_partition(&mut app.world.cluster);
        store_by_key(app, 2);
        store_in_last_partition(app);
        store_by_key(app, 2);
        run_into(app, Obstacle::Fault(MISSING));
        assert!(app.outbox.refuse_next());
        app.drain();
    });
    let refusals = Vec::from_iter(rig.site.records.iter().map(|(_, fate)| fate.refusal));
    assert_eq!((refusals, rig.stored()), (vec![None, None, Some(MISSING), None], 3));
}

/// Confirms a record that names the last of three partitions, and is expected in the partition of its key instead.
fn store_misplaced(app: &mut OutboxApp<'_, '_>, partition_of_two: Option<i32>) {
    let mut sent = Sent { partition: Some(2), ..app.record(0, 20) };
    let key_for = |partition| (0..).map(|byte| vec![byte]).find(|key| partition_for_key(key, 2) == Some(partition));
    sent.entry.key = partition_of_two.and_then(key_for);
    app.send(&sent).unwrap();
    app.sync().unwrap();
    app.site.records.last_mut().unwrap().0.partition = partition_of_two;
}

#[test]
fn repartition_moves_the_waiting_records_of_a_missing_partition_and_no_later_ones() {
    let mut rig = Rig::new(FLASH);
    remove_last_partition(&mut rig.world.cluster);
    rig.boot(|app| {
        for partition in [Some(1), Some(0), None, Some(1)] {
            store_misplaced(app, partition);
            app.store(1, 1);
        }
        run_into(app, Obstacle::Fault(MISSING));
        app.outbox.repartition();
        store_in_last_partition(app);
        run_into(app, Obstacle::Fault(MISSING));
        assert_eq!(app.site.status.records, 1);
    });
    restore_last_partition(&mut rig.world.cluster);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (9, 0));
}

#[test]
fn a_repartitioned_round_is_recognized_after_a_start_even_if_the_partition_has_been_added() {
    let mut rig = Rig::new(DISK);
    remove_last_partition(&mut rig.world.cluster);
    rig.boot(|app| {
        app.store(0, 1);
        store_misplaced(app, Some(0));
        store_misplaced(app, Some(1));
        app.outbox.repartition();
        send_unanswered(app);
    });
    restore_last_partition(&mut rig.world.cluster);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (3, 0));
}

#[test]
fn repartition_counts_an_open_round_that_waits_for_a_missing_partition() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 1);
        app.drain();
        remove_last_partition(&mut app.world.cluster);
        app.store(0, 1);
        store_misplaced(app, Some(1));
        run_into(app, Obstacle::Fault(MISSING));
        app.outbox.repartition();
        app.drain();
    });
    restore_last_partition(&mut rig.world.cluster);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (4, 2));
}

/// Drains 60 records to twelve partitions of one broker, through a table of two. Returns the milliseconds that it takes.
fn drain_through_a_small_table(mut check: impl FnMut(&OutboxApp<'_, '_>)) -> u64 {
    let mut rig = Rig::new(Geometry::new(Medium::Flash, 8, 4096, 4));
    rig.world = world(12);
    rig.world.cluster.partitions.iter_mut().for_each(|partition| partition.leader = 0);
    let ms = rig.site.boot(&mut rig.world, &rig.config, Some(ONE_SOCKET), |app| {
        app.store(0, 1);
        app.drain();
        (1..=60).for_each(|number| app.store(number % 12, 1));
        let start = app.world.now();
        app.run_until("the outbox is empty", |app| {
            check(app);
            app.outbox.is_empty()
        });
        app.world.now() - start
    });
    assert_eq!(rig.finish(), 61);
    ms
}

#[test]
fn more_partitions_than_slots_are_no_obstacle() {
    drain_through_a_small_table(|app| assert_eq!(app.site.status.obstacle, None));
}

#[test]
fn more_partitions_than_slots_cause_no_pauses() {
    // Each of the 30 rounds takes two round trips of 2 ms.
    let ms = drain_through_a_small_table(|_| {});
    assert!(ms < 200, "{ms} ms");
}
