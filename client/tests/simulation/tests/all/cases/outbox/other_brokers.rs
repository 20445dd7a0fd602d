//! An outbox with brokers that are not Apache's.

#![cfg(not(kafka_view_small))]

use super::narrow_links::{boot, finish, rig, store, warm_up};
use super::{Rig, run_into};
use client_simulation::model::{Fault, Quirk};
use client_simulation::{App, Bottleneck, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::outbox::{Geometry, Medium, Obstacle};
use kafka_view_client::producer::Compression;
use kafka_view_client::{Error, Invalid};

#[test]
fn most_quirks_cost_no_record_and_no_duplicate() {
    for quirk in [
        Quirk::RefusesCodecs(ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT),
        Quirk::ExpiresProducerId,
        Quirk::FencesRaisedEpochs,
        Quirk::OmitsAppendTime,
    ] {
        let mut rig = rig(Bottleneck::FAST);
        rig.world.cluster.quirk = Some(quirk);
        rig.world.cluster.partitions[0].topic.log_append_time = true;
        rig.config.producer.log_append_time = true;
        rig.config.producer.compression = Some(Compression::LZ4);
        let warning = match quirk {
            Quirk::RefusesCodecs(_) => Some(Invalid::Compression.into()),
            Quirk::OmitsAppendTime => Some(Invalid::LogAppendTime.into()),
            _ => None,
        };
        boot(&mut rig, |app| {
            warm_up(app);
            assert_eq!([app.outbox.take_warning(), app.outbox.take_warning()], [warning, None]);
        });
        assert_eq!(finish(&mut rig), (100, 0), "{quirk:?}");
    }
}

#[test]
fn a_duplicate_probe_restores_the_original_unless_the_probe_itself_may_be_stored() {
    use Fault::{LoseRequest, LoseResponse};
    let cases = [(&[LoseResponse; 2][..], (400, 0)), (&[LoseRequest, LoseRequest, LoseResponse], (401, 300))];
    for (faults, expected) in cases {
        let mut rig = rig(Bottleneck::FAST);
        rig.world.cluster.quirk = Some(Quirk::KeepsOnlyNextSequence);
        boot(&mut rig, |app| {
            warm_up(app);
            store(app, 1, 300);
            app.world.cluster.faults.script(ApiKey::PRODUCE, faults.iter().copied());
            app.drain();
        });
        assert_eq!(finish(&mut rig), expected);
    }
}

pub(super) fn rig_for_large_records() -> Rig {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 4, 512 << 10, 1));
    rig.config.buffer_len = 256 << 10;
    rig
}

#[test]
fn a_record_above_the_request_limit_is_named_and_can_be_refused() {
    let mut rig = rig_for_large_records();
    rig.world.cluster.quirk = Some(Quirk::ClosesAbove(252_000));
    boot(&mut rig, |app| {
        app.send(&app.record(0, 255_000)).unwrap();
        store(app, 3, 10);
        run_into(app, Obstacle::Fault(Error::RequestTooLarge));
        assert!(app.outbox.refuse_next());
        app.drain();
    });
    assert_eq!(finish(&mut rig), (10, 1));
    assert_eq!(rig.site.records[0].1.refusal, Some(Error::RequestTooLarge));
}

#[test]
fn outages_make_no_record_refusable() {
    let mut rig = rig_for_large_records();
    boot(&mut rig, |app| {
        app.send(&app.record(0, 255_000)).unwrap();
        app.sync().unwrap();
        // The broker crashes each time that it gets the record.
        for _ in 0..10 {
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
            app.run_until("the request has arrived", |app| app.world.cluster.faults.is_script_finished());
            app.world.cause(Incident::Stop(0));
            assert!(!app.run(20_000, |app| app.outbox.refuse_next()));
            app.world.cause(Incident::Start(0));
        }
    });
    assert_eq!(finish(&mut rig), (1, 0));
}

#[test]
fn a_link_that_keeps_breaking_makes_no_record_refusable() {
    for breaks_each_ms in [700, 2000, 2900, 3500, 5000] {
        let mut rig = rig_for_large_records();
        rig.world.network.bottleneck = Some(Bottleneck { breaks_each_ms: Some(breaks_each_ms), ..Bottleneck::TUNNEL });
        boot(&mut rig, |app| {
            app.send(&app.record(0, 255_000)).unwrap();
            app.sync().unwrap();
            assert!(!app.run(600_000, |app| app.outbox.refuse_next()), "{breaks_each_ms} ms");
        });
        rig.world.network.bottleneck = Some(Bottleneck::FAST);
        assert_eq!(finish(&mut rig), (1, 0));
    }
}
