//! What a producer pipelines, and what its retries cost.

#![cfg(not(kafka_view_small))]

use super::narrow_links::{assert_all_stored, produce, send, warm_up};
use super::producer::{established, outcomes, wire};
use client_simulation::model::{DAY, Fault};
use client_simulation::{App, Bottleneck, Incident};
use kafka_view::{ApiKey, ErrorCode};

#[test]
fn a_new_connection_gets_one_batch_until_it_has_stored_one() {
    established(&[Fault::Error(ErrorCode::INVALID_RECORD), Fault::LoseResponse], |app| {
        app.world.cause(Incident::Delete { partition: 0, count: 1 });
        app.world.cause(Incident::Stop(0));
        app.world.cause(Incident::Start(0));
        app.run_for(1000);
        app.try_send_batch(0, 1).unwrap();
        app.try_send_batch(0, 1).unwrap();
        assert_eq!(outcomes(app), "SRS");
        assert_eq!(wire(app, 0)[1..], [(0, 1, 1), (1, 0, 1), (1, 0, 1)]);
    });
}

#[test]
fn an_oversized_record_in_doubt_fails_alone() {
    for (before, outcome) in [(0, "U"), (10, "R")] {
        produce(Bottleneck::FAST, 1, |app| {
            app.world.cause(Incident::Limit { partition: 0, bytes: 100_000 });
            warm_up(app);
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
            send(app, before, 200);
            send(app, 1, 110_000);
            send(app, 100, 200);
            assert_eq!(outcomes(app), [&"S".repeat(100 + before), outcome, &"S".repeat(100)].concat());
        });
    }
}

#[test]
fn a_batch_is_resent_whole_after_one_break_and_probed_after_two() {
    for (breaks, expected) in [(1, &[300, 300][..]), (2, &[300, 300, 1, 300])] {
        produce(Bottleneck::FAST, 1, |app| {
            warm_up(app);
            let first = wire(app, 0).len();
            app.world.cluster.faults.script(ApiKey::PRODUCE, vec![Fault::LoseResponse; breaks]);
            send(app, 300, 1000);
            assert_all_stored(app);
            assert_eq!(Vec::from_iter(wire(app, 0)[first..].iter().map(|(_, _, count)| *count)), expected);
        });
    }
}

#[test]
fn a_large_record_on_a_dead_connection_is_resent_in_time() {
    produce(Bottleneck::FAST, 1, |app| {
        for len in [100, 600_000] {
            let started_at = app.world.now();
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
            send(app, 1, len);
            assert_all_stored(app);
            assert!(app.world.now() - started_at < 63_000);
        }
    });
}

#[test]
fn a_partition_without_replicas_is_retried_cheaply() {
    // A single record cannot be split, so only longer pauses help.
    for (count, len, max_carried) in [(500, 1000, 900_000), (1, 500_000, 9_000_000)] {
        produce(Bottleneck::FAST, 1, |app| {
            warm_up(app);
            app.world.cluster.under_replicated = Some(0);
            send(app, count, len);
            app.run_for(90_000);
            assert!(app.world.network.carried() < max_carried, "{}", app.world.network.carried());
            app.world.cluster.under_replicated = None;
            assert_all_stored(app);
        });
    }
}

#[test]
fn a_future_timestamp_does_not_make_a_late_resend_safe() {
    established(&[Fault::Silence], |app| {
        app.world.cluster.partitions[0].topic.log_append_time = true;
        let mut record = app.record(0, 20);
        record.entry.timestamp += 400 * DAY;
        app.try_send(&record).unwrap();
        app.run_until("the batch has arrived", |app| wire(app, 0).len() == 2);
        app.world.sleep(2 * DAY as u64);
        assert_eq!(outcomes(app), "SU");
    });
}
