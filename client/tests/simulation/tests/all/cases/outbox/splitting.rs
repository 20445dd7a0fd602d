//! A batch that may be stored already is refused as too large. Its first piece keeps the epoch, and shows whether it is.

use super::{FLASH, Rig, on_both_media, send_unanswered};
use client_simulation::app::OutboxApp;
use client_simulation::model::{DAY, Fault};
use client_simulation::storage::Mishap;
use client_simulation::writer::id_of;
use client_simulation::{App, Incident, World};
use kafka_view::{ApiKey, ErrorCode};
use test_support::cases::one_of;

const TAKEN: ErrorCode = ErrorCode::NONE;
const TOO_LARGE: ErrorCode = ErrorCode::MESSAGE_TOO_LARGE;
const OUT_OF_ORDER: ErrorCode = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;

/// Lets each partition take batches of up to this many records.
fn limit(world: &mut World, records: usize) {
    (0..3).for_each(|partition| world.cause(Incident::Limit { partition, bytes: 70 + 28 * records }));
}

/// The count of records and the answer, for each batch of a partition that has the numbers of its first.
fn with_first_numbers(world: &World, partition: usize) -> Vec<(usize, ErrorCode)> {
    let produced = &world.cluster.partitions[partition].produced;
    let numbers = |at: usize| {
        let view = produced[at].0.view();
        (view.producer_id(), view.producer_epoch(), view.base_sequence())
    };
    let same = (0..produced.len()).filter(|at| numbers(*at) == numbers(0));
    same.map(|at| (produced[at].0.entries.len(), produced[at].1)).collect()
}

fn run_until_answered(app: &mut OutboxApp<'_, '_>, batches: usize) {
    app.run_until("the batch has arrived", |app| app.world.cluster.partitions[0].produced.len() >= batches);
}

fn lose_responses(app: &mut OutboxApp<'_, '_>, count: usize) {
    app.world.cluster.faults.script(ApiKey::PRODUCE, vec![Fault::LoseResponse; count]);
}

#[test]
fn a_piece_is_split_again_with_the_same_numbers_and_nothing_is_counted() {
    let mut rig = Rig::new(FLASH);
    limit(&mut rig.world, 2);
    rig.boot(|app| {
        app.store(0, 8);
        lose_responses(app, 1);
        app.drain();
    });
    assert_eq!(with_first_numbers(&rig.world, 0), [(8, TOO_LARGE), (8, TOO_LARGE), (4, TOO_LARGE), (2, TAKEN)]);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (8, 0));
}

#[test]
fn without_a_clock_the_uptime_shows_that_a_broker_remembers_the_producer() {
    let mut rig = Rig::new(FLASH);
    rig.world.has_clock = false;
    rig.config.producer.log_append_time = true;
    rig.world.cluster.partitions.iter_mut().for_each(|partition| partition.topic.log_append_time = true);
    limit(&mut rig.world, 4);
    rig.boot(|app| {
        app.store(0, 8);
        lose_responses(app, 1);
        app.drain();
    });
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (8, 0));
}

#[test]
fn a_stored_original_is_counted_and_sent_again() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 8);
        send_unanswered(app);
    });
    limit(&mut rig.world, 4);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (16, 8));
    assert_eq!(with_first_numbers(&rig.world, 0), [(8, TAKEN), (8, TOO_LARGE), (4, OUT_OF_ORDER)]);
}

#[test]
fn a_leader_that_crashes_with_the_only_copy_loses_nothing() {
    // It crashes before it gets the piece, or after it has found the piece out of order.
    for (batches, counted) in [(2, 0), (3, 8)] {
        let mut rig = Rig::new(FLASH);
        rig.boot(|app| {
            app.store(0, 8);
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT)]);
            run_until_answered(app, 1);
            limit(app.world, 4);
            run_until_answered(app, batches);
            app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
            assert_eq!(app.world.cluster.partitions[0].log.end(), 0);
            app.drain();
        });
        assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (8, counted));
    }
}

#[test]
fn a_broker_that_may_have_forgotten_the_producer_means_counting() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 8);
        send_unanswered(app);
    });
    limit(&mut rig.world, 4);
    rig.boot(|app| run_until_answered(app, 2));
    rig.world.sleep(2 * DAY as u64);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (16, 8));
}

#[test]
fn a_piece_whose_own_timestamps_are_old_is_counted() {
    let mut rig = Rig::new(FLASH);
    limit(&mut rig.world, 5);
    rig.boot(|app| {
        for _ in 0..4 {
            let mut sent = app.record(0, 20);
            sent.entry.timestamp -= 2 * DAY;
            app.send(&sent).unwrap();
        }
        app.store(0, 4);
        lose_responses(app, 1);
        app.drain();
    });
    assert_eq!(with_first_numbers(&rig.world, 0), [(8, TOO_LARGE), (8, TOO_LARGE), (4, TAKEN)]);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (8, 8));
}

/// Leaves a round in doubt, with four records for each partition.
fn lose_three_lanes(rig: &mut Rig) {
    rig.boot(|app| {
        (0..12).for_each(|number| app.store(number % 3, 1));
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence; 3]);
        app.run_until("the requests have arrived", |app| app.world.cluster.faults.is_script_finished());
    });
}

/// Cuts the power at each operation on the storage in turn, until the outbox drains before the cut.
fn cut_everywhere(prepare: impl Fn(&mut Rig), check: impl Fn(&mut Rig)) {
    for operations in (0..).step_by(one_of(17)) {
        let has_drained = std::cell::Cell::new(true);
        on_both_media(|rig| {
            prepare(rig);
            rig.boot(|app| {
                app.site.drive.chip().plan = Some((operations, Mishap::PowerCut));
                app.run_until("the power fails", |app| !app.has_power() || app.outbox.is_empty());
                has_drained.set(has_drained.get() && app.has_power());
                app.site.drive.chip().plan = None;
            });
            check(rig);
        });
        if has_drained.get() {
            return;
        }
    }
}

#[test]
fn each_lane_is_split_within_the_rounds_epoch_whenever_the_power_fails() {
    let prepare = |rig: &mut Rig| {
        limit(&mut rig.world, 1);
        lose_three_lanes(rig);
    };
    cut_everywhere(prepare, |rig| {
        assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (12, 0));
        (0..3).for_each(|partition| assert!(with_first_numbers(&rig.world, partition).contains(&(1, TAKEN))));
    });
}

#[test]
fn a_stored_lane_that_waits_for_its_repair_is_counted_whenever_the_power_fails() {
    let prepare = |rig: &mut Rig| {
        limit(&mut rig.world, 2);
        rig.world.cause(Incident::Limit { partition: 1, bytes: 1000 });
        lose_three_lanes(rig);
        limit(&mut rig.world, 2);
    };
    cut_everywhere(prepare, |rig| assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (16, 12)));
}

#[test]
fn a_piece_without_an_answer_is_recognized_after_a_start() {
    let mut rig = Rig::new(FLASH);
    limit(&mut rig.world, 4);
    rig.boot(|app| {
        app.store(0, 8);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseResponse, Fault::None]);
        send_unanswered(app);
    });
    assert_eq!((rig.stored(), rig.finish(), rig.site.status.possible_duplicates), (4, 8, 0));
    assert_eq!(with_first_numbers(&rig.world, 0)[2..], [(4, TAKEN), (4, TAKEN)]);
}

#[test]
fn a_piece_that_is_damaged_before_its_answer_leaves_the_rest_counted() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 2);
        send_unanswered(app);
    });
    limit(&mut rig.world, 1);
    rig.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::None]);
    rig.boot(send_unanswered);
    let value = rig.site.records[0].0.entry.value.clone();
    let image = rig.image();
    let at = (1024..).find(|at| image[*at..].starts_with(&[&[40], &value[..]].concat())).unwrap();
    assert_eq!(rig.site.damage(at..at + 1), 1);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (3, 2));
}

/// This image of format 1 must never change. It follows `lose_three_lanes` and the repair of partition 2.
#[test]
fn an_image_with_lanes_in_doubt_opens() {
    let mut rig = Rig::new(FLASH);
    limit(&mut rig.world, 2);
    lose_three_lanes(&mut rig);
    rig.world.cluster.partitions.iter_mut().for_each(|partition| partition.produced.clear());
    rig.load(FLASH, include_bytes!("flash-1-in-doubt.bin").into());
    rig.boot(|app| app.drain());
    for partition in &rig.world.cluster.partitions[..2] {
        let (first, _) = partition.produced.iter().find(|(_, answer)| *answer == TAKEN).unwrap();
        assert_eq!((first.view().producer_id(), first.view().producer_epoch()), (0, 0));
        assert!(partition.log.entries().map(id_of).eq((partition.index as usize..12).step_by(3)));
    }
    assert_eq!(rig.site.status.possible_duplicates, 0);
}
