//! An outbox with its default settings, behind a modem or tunnel.

#![cfg(not(kafka_view_small))]

use super::super::narrow_links::{LINKS, Meter};
use super::super::world;
use super::{Rig, send_unanswered};
use client_simulation::app::{OutboxApp, Sent, Size};
use client_simulation::model::Fault;
use client_simulation::{App, Bottleneck};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::outbox::{Geometry, Medium};
use test_support::cases::one_of;

const LARGE: Size = Size { sockets: 3, buffer_len: 500_000 };

pub(super) fn rig(link: Bottleneck) -> Rig {
    let mut rig = Rig { world: world(3), ..Rig::new(Geometry::new(Medium::Disk, 14, 256 << 10, 1)) };
    rig.config.buffer_len = 16 << 10;
    rig.world.network.bottleneck = Some(link);
    rig
}

/// One boot with memory for large batches, which ends in a power cut.
pub(super) fn boot(rig: &mut Rig, script: impl FnOnce(&mut OutboxApp<'_, '_>)) {
    rig.site.boot(&mut rig.world, &rig.config, Some(LARGE), script);
    rig.site.drive.chip().cut();
}

/// Drains, and returns the number of records in the cluster and of possible duplicates.
pub(super) fn finish(rig: &mut Rig) -> (usize, u64) {
    boot(rig, |app| app.drain());
    rig.site.check(&mut rig.world);
    (rig.stored(), rig.site.status.possible_duplicates)
}

/// Confirms records of 1,000 bytes, for the first `lanes` partitions in turn.
pub(super) fn store(app: &mut OutboxApp<'_, '_>, lanes: usize, count: usize) {
    (0..count).for_each(|number| app.send(&app.record(number % lanes, 1000)).unwrap());
    app.sync().unwrap();
}

/// Lets the window grow on a fast link.
pub(super) fn warm_up(app: &mut OutboxApp<'_, '_>) {
    store(app, 1, 100);
    app.drain();
}

fn has_refused_probe(app: &mut OutboxApp<'_, '_>) -> bool {
    app.world.cluster.partitions[0].produced.iter().any(|(_, code)| *code == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
}

#[test]
fn a_backlog_fills_the_link() {
    for (link, has_keys) in LINKS.into_iter().flat_map(|link| [(link, false), (link, true)]).step_by(one_of(6)) {
        let mut rig = rig(link);
        boot(&mut rig, |app| {
            for number in 0..6000_u32 {
                let mut sent = Sent { partition: None, ..app.record(0, 200) };
                sent.entry.key = has_keys.then(|| number.to_be_bytes().into());
                app.send(&sent).unwrap();
            }
            app.sync().unwrap();
            let meter = Meter::start(app.world);
            app.drain();
            meter.assert_good_use(app.world);
        });
        assert_eq!(finish(&mut rig), (6000, 0));
    }
}

#[test]
fn a_round_in_doubt_is_split_when_the_link_collapses() {
    for lanes in [1, 3] {
        let mut rig = rig(Bottleneck::FAST);
        boot(&mut rig, |app| {
            warm_up(app);
            store(app, lanes, 1900);
            app.world.network.bottleneck = Some(Bottleneck::SATELLITE);
            let meter = Meter::start(app.world);
            app.drain();
            meter.assert_good_use(app.world);
        });
        assert_eq!(finish(&mut rig), (2000, 0));
    }
}

/// An outbox that was written without a limit on the size of its rounds can hold such a round.
#[test]
fn a_stored_round_that_never_arrived_is_split_after_a_start() {
    for link in LINKS.into_iter().step_by(one_of(3)) {
        let mut rig = rig(Bottleneck::FAST);
        boot(&mut rig, |app| {
            warm_up(app);
            store(app, 1, 900);
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
            app.run_until("the request is lost", |app| app.world.cluster.faults.is_script_finished());
        });
        rig.world.network.bottleneck = Some(link);
        assert_eq!(finish(&mut rig), (1000, 0));
    }
}

#[test]
fn a_batch_that_the_broker_has_is_confirmed_although_the_link_has_collapsed() {
    for is_interrupted in [false, true] {
        let mut rig = rig(Bottleneck::FAST);
        boot(&mut rig, |app| {
            warm_up(app);
            store(app, 1, 900);
            send_unanswered(app);
            app.run_for(100);
            app.world.network.bottleneck = Some(Bottleneck::SATELLITE);
            app.run_until("the probe has arrived", has_refused_probe);
            if !is_interrupted {
                app.drain();
            }
        });
        assert_eq!(finish(&mut rig), (1000, 0));
    }
}

/// Runs until the brokers have answered this many Produce requests, and have handled one more without an answer.
fn answer_only(app: &mut OutboxApp<'_, '_>, requests: usize) {
    app.world.cluster.faults.script(ApiKey::PRODUCE, vec![Fault::None; requests]);
    send_unanswered(app);
}

#[test]
fn power_cuts_during_a_split_cause_no_duplicates() {
    let cases = [[1, 0, 1], [0, 0, 0], [0, 1, 0], [1, 0, 0], [1, 1, 0], [1, 2, 0], [2, 0, 0]];
    for starts in cases.into_iter().step_by(one_of(7)) {
        for lanes in [1, 3] {
            let mut rig = rig(Bottleneck::FAST);
            boot(&mut rig, |app| {
                warm_up(app);
                store(app, lanes, 900);
                app.world.cluster.faults.script(ApiKey::PRODUCE, vec![Fault::LoseRequest; lanes]);
                app.run_until("the requests are lost", |app| app.world.cluster.faults.is_script_finished());
            });
            for requests in starts {
                boot(&mut rig, |app| answer_only(app, requests));
            }
            assert_eq!(finish(&mut rig), (1000, 0), "{starts:?} with {lanes} lanes");
        }
    }
}

#[test]
fn the_small_pieces_of_a_repair_do_not_cut_a_later_batch_in_doubt() {
    let mut rig = rig(Bottleneck::FAST);
    boot(&mut rig, |app| {
        warm_up(app);
        store(app, 1, 4);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Error(ErrorCode::INVALID_RECORD)]);
        app.drain();
        store(app, 1, 896);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseResponse; 2]);
        app.drain();
        assert!(has_refused_probe(app));
    });
    assert_eq!(finish(&mut rig), (1000, 0));
}

#[test]
fn a_device_that_is_never_awake_long_enough_for_the_batch_gets_past_it() {
    for (fault, expected) in [(Fault::LoseRequest, (1000, 0)), (Fault::Silence, (1900, 900))] {
        let mut rig = rig(Bottleneck::FAST);
        boot(&mut rig, |app| {
            warm_up(app);
            store(app, 1, 900);
            app.world.cluster.faults.script(ApiKey::PRODUCE, [fault]);
            app.run_until("the request has arrived", |app| app.world.cluster.faults.is_script_finished());
        });
        rig.world.sleep(1000);
        rig.world.network.bottleneck = Some(Bottleneck::SATELLITE);
        (0..25).for_each(|_| boot(&mut rig, |app| app.run_for(25_000)));
        assert_eq!(rig.site.status.records, 0);
        assert_eq!(finish(&mut rig), expected);
    }
}

#[test]
fn a_batch_that_the_link_never_carries_again_is_counted() {
    let mut rig = rig(Bottleneck::FAST);
    boot(&mut rig, |app| {
        warm_up(app);
        store(app, 1, 900);
        send_unanswered(app);
        app.run_for(100);
    });
    rig.world.network.bottleneck = Some(Bottleneck::FLAKY);
    assert_eq!(finish(&mut rig), (1900, 900));
}

#[test]
fn a_batch_that_cannot_be_confirmed_causes_no_duplicates_in_other_partitions() {
    let cases = [([900, 300], false), ([300, 900], false), ([900, 300], true), ([300, 900], true)];
    for (counts, has_power_cuts) in cases.into_iter().step_by(one_of(4)) {
        let mut rig = rig(Bottleneck::FAST);
        boot(&mut rig, |app| {
            warm_up(app);
            for (lane, count) in counts.into_iter().enumerate() {
                (0..count).for_each(|_| app.send(&app.record(lane, 1000)).unwrap());
            }
            app.sync().unwrap();
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence; 2]);
            app.run_until("the requests have arrived", |app| app.world.cluster.faults.is_script_finished());
            app.run_for(100);
        });
        rig.world.network.bottleneck = Some(Bottleneck::FLAKY);
        if has_power_cuts {
            (0..15).for_each(|_| boot(&mut rig, |app| app.run_for(13_000)));
        }
        assert_eq!(finish(&mut rig), (1300 + 900, 1200), "{counts:?}, power cuts: {has_power_cuts}");
    }
}
