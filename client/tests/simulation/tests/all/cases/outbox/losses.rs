//! Ten ways in which other disk queues have lost or repeated records.

use super::{CONFIG, DISK, FLASH, ROOMY, Rig, fill, on_both_media, run_into};
use client_simulation::model::Fault;
use client_simulation::storage::{Drive, Mishap};
use client_simulation::{App, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::outbox::{Obstacle, OutboxError};
use test_support::cases::one_of;

const MARK_LEN: usize = 14;

#[test]
fn a_full_outbox_starts_and_drains_however_often_its_rounds_fail() {
    on_both_media(|rig| {
        let count = rig.boot(fill);
        // Each boot writes a checkpoint, and frees nothing.
        for _ in 0..100 {
            rig.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
            rig.boot(|app| app.run_until("a request is lost", |app| app.world.cluster.faults.is_script_finished()));
        }
        assert_eq!(rig.finish(), count);
        assert!(rig.boot(fill) > count / 2);
    });
}

#[test]
fn neither_a_long_outage_nor_a_shutdown_removes_a_record() {
    on_both_media(|rig| {
        (0..3).for_each(|node| rig.world.cause(Incident::Stop(node)));
        rig.boot(|app| {
            app.store(0, 10);
            app.run_for(600_000);
            assert!(matches!(app.site.status.obstacle, Some(Obstacle::Outage(_))));
        });
        (0..3).for_each(|node| rig.world.cause(Incident::Start(node)));
        assert_eq!(rig.finish(), 10);
    });
}

#[test]
fn a_damaged_byte_takes_at_most_its_record_wherever_it_is() {
    for geometry in [FLASH, DISK] {
        let losses = (0..5120).step_by(37 * one_of(9_usize)).map(|at| {
            let mut rig = Rig::new(geometry);
            // A power cut could take a disk's last mark, without which the last sync looks unfinished.
            rig.site.boot(&mut rig.world, &CONFIG, Some(ROOMY), |app| (0..10).for_each(|_| app.store(0, 4)));
            let last = rig.site.waiting().pop();
            let lost = rig.site.damage(at..at + 1);
            // On flash, the last entry looks like a write that was cut off.
            let counted = if geometry == DISK || rig.site.waiting().pop() == last { lost } else { 0 };
            assert_eq!((rig.finish(), rig.site.status.damaged), (40 - lost, counted as u64), "byte {at}");
            lost
        });
        assert_eq!(losses.max(), Some(1));
    }
}

#[test]
fn damage_before_the_last_sync_spares_its_records_though_a_power_cut_takes_its_mark() {
    for (len, lost) in [(1, 0), (MARK_LEN, 0), (MARK_LEN + 1, 1)] {
        let (mut rig, second) = two_syncs_without_the_last_mark();
        assert_eq!(rig.site.damage(second - len..second), lost);
        assert_eq!((rig.finish(), rig.site.status.damaged, rig.site.status.discarded), (12 - lost, lost as u64, 0));
    }
}

#[test]
fn the_records_after_a_gap_in_a_sync_without_its_mark_are_discarded_and_reported() {
    let (mut rig, second) = two_syncs_without_the_last_mark();
    assert_eq!(rig.site.damage(second..second + 1), 9);
    assert_eq!((rig.finish(), rig.site.status.accepted, rig.site.status.discarded), (3, 3, 9));
}

/// A disk with syncs of three and nine records, and the place where the second starts.
fn two_syncs_without_the_last_mark() -> (Rig, usize) {
    // The log is in sector 1, and a mark ends in two zeros.
    let end = |image: &[u8]| image[1024..1900].iter().rposition(|byte| *byte != 0).unwrap() + 1024 + 3;
    let mut rig = Rig::new(DISK);
    let second = rig.site.boot(&mut rig.world, &CONFIG, Some(ROOMY), |app| {
        app.store(0, 3);
        let second = end(&app.site.drive.chip().bytes);
        app.store(0, 9);
        second
    });
    let mut image = rig.image();
    let last = end(&image);
    image[last - MARK_LEN..last].fill(0);
    rig.load(DISK, image);
    (rig, second)
}

#[test]
fn a_drained_outbox_sends_nothing_after_a_start() {
    on_both_media(|rig| {
        rig.boot(|app| {
            app.store(0, 3);
            app.run_for(1000);
        });
        rig.world.cluster.requests.clear();
        rig.boot(|app| app.run_for(1000));
        assert!(rig.world.cluster.requests.iter().all(|request| request.0 != ApiKey::PRODUCE));
        assert_eq!((rig.stored(), rig.site.status.records), (3, 0));
    });
}

#[test]
fn new_records_never_overwrite_those_after_the_last_checkpoint() {
    on_both_media(|rig| {
        for count in 1..=40 {
            rig.boot(|app| app.store(0, 1));
            assert_eq!(rig.site.waiting(), Vec::from_iter(0..count));
        }
    });
}

#[test]
fn the_remains_of_an_interrupted_erase_are_not_taken_for_records() {
    // The first operations for a new sector are a sync, its erase and its headers.
    for (operations, seed) in (0..4).flat_map(|operations| (0..8).map(move |seed| (operations, seed))) {
        let mut rig = Rig::new(FLASH);
        rig.site.drive = Drive::new(FLASH, seed);
        rig.boot(|app| {
            while app.site.drive.chip().erases.contains(&0) {
                app.store(0, 10);
                app.drain();
            }
            let erases = app.site.drive.chip().erases.clone();
            while app.site.drive.chip().erases == erases && app.has_power() {
                app.sync().unwrap();
                app.site.drive.chip().plan = Some((operations, Mishap::PowerCut));
                let _ = app.send(&app.record(0, 20));
                app.site.drive.chip().plan = None;
            }
            assert!(!app.has_power());
        });
        rig.boot(|app| app.store(0, 20));
        assert_eq!(rig.finish(), rig.site.records.len());
    }
}

#[test]
fn a_torn_entry_that_reads_differently_at_each_start_changes_nothing() {
    for seed in 0..40 {
        let mut rig = Rig::new(FLASH);
        rig.site.drive = Drive::new(FLASH, seed);
        rig.site.drive.chip().tears_badly = true;
        rig.boot(|app| {
            app.store(0, 3);
            app.send(&app.record(0, 4)).unwrap();
            app.site.drive.chip().plan = Some((0, Mishap::PowerCut));
            app.sync().unwrap_err();
        });
        for _ in 0..4 {
            rig.boot(|app| {
                // A unit that looks erased may fail once.
                let is_stored = (0..2).any(|_| app.send(&app.record(0, 20)).and_then(|()| app.sync()).is_ok());
                assert!(is_stored || app.sync().is_ok());
            });
        }
        assert!(rig.finish() >= 6);
    }
}

#[test]
fn sector_numbers_pass_16_and_32_bits() {
    for limit in [1_u64 << 16, 1 << 32] {
        on_both_media(|rig| {
            let lap = |rig: &mut Rig| {
                for _ in 0..10 {
                    rig.boot(|app| app.store(0, 10));
                    rig.finish();
                }
            };
            lap(rig);
            let number = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().unwrap());
            let serials = rig.image().chunks(1024).map(|sector| number(&sector[24..32])).max();
            let offset = limit - 2 - serials.unwrap();
            rig.edit_headers(|header| {
                for field in header[24..40].chunks_mut(8) {
                    field.copy_from_slice(&(number(field) + offset).to_le_bytes());
                }
            });
            lap(rig);
            assert!(rig.stored() == 200 && rig.image().chunks(1024).all(|sector| number(&sector[32..40]) > limit));
        });
    }
}

#[test]
fn a_record_that_is_too_large_is_set_aside_and_the_others_go_on() {
    let cause = Error::Broker(ApiKey::PRODUCE, ErrorCode::MESSAGE_TOO_LARGE);
    on_both_media(|rig| {
        rig.world.cause(Incident::Limit { partition: 0, bytes: 250 });
        rig.site.declines = usize::MAX;
        rig.boot(|app| {
            app.store(0, 7);
            app.send(&app.record(0, 200)).unwrap();
            app.store(0, 9);
            app.store(1, 2);
            run_into(app, Obstacle::Handler(cause));
        });
        rig.site.declines = 0;
        assert_eq!((rig.stored(), rig.finish()), (9, 18));
        let status = rig.site.status;
        assert_eq!((rig.site.records[7].1.refusal, status.refused, status.possible_duplicates), (Some(cause), 1, 0));
    });
}

#[test]
fn a_sync_that_succeeds_after_a_failed_one_confirms_nothing() {
    let mut rig = Rig::new(DISK);
    rig.boot(|app| {
        app.store(0, 2);
        (0..5).for_each(|_| app.send(&app.record(0, 20)).unwrap());
        // The write passes, and the sync fails.
        app.site.drive.chip().plan = Some((1, Mishap::Failure));
        assert_eq!(app.sync(), Err(OutboxError::Storage(Mishap::Failure)));
        assert!(matches!(app.sync(), Err(OutboxError::Unconfirmed { records: 5, .. })));
        app.store(0, 3);
    });
    assert!((5..=10).contains(&rig.finish()));
}
