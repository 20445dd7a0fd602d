//! Batches in doubt at a broker that has restarted, and so recognizes only the producer's last batch.

use super::producer::{established, outcomes, wire};
use client_simulation::app::ProducerApp;
use client_simulation::model::{DAY, Fault, HOUR};
use client_simulation::{App, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::producer::Outcome;

const OUT_OF_ORDER: Error = Error::Broker(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);

/// Sends three batches of one record, and restarts the leader once it has seen them.
fn restart_after_three_batches(app: &mut ProducerApp<'_, '_>) {
    let seen = wire(app, 0).len();
    for _ in 0..3 {
        app.try_send_batch(0, 1).unwrap();
    }
    app.run_until("the broker has seen the batches", |app| wire(app, 0).len() == seen + 3);
    app.world.cause(Incident::Stop(0));
    app.world.cause(Incident::Start(0));
}

fn sequences(app: &ProducerApp<'_, '_>) -> Vec<i32> {
    wire(app, 0).iter().map(|(_, sequence, _)| *sequence).collect()
}

#[test]
fn the_last_batch_confirms_the_earlier_ones() {
    established(&[Fault::Silence], |app| {
        restart_after_three_batches(app);
        assert_eq!(outcomes(app), "SSSS");
        assert_eq!(sequences(app), [0, 1, 2, 3, 1, 2, 3]);
        assert!(matches!(app.sent[1].outcome, Some(Outcome::Stored { base_offset: None, .. })));
        assert!(matches!(app.sent[3].outcome, Some(Outcome::Stored { base_offset: Some(3), .. })));
    });
}

#[test]
fn a_batch_that_was_acknowledged_before_the_restart_confirms_the_earlier_one() {
    established(&[Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT)], |app| {
        for _ in 0..2 {
            app.try_send_batch(0, 1).unwrap();
        }
        app.run_for(50);
        assert_eq!(sequences(app), [0, 1, 2]);
        app.world.cause(Incident::Stop(0));
        app.world.cause(Incident::Start(0));
        assert_eq!(outcomes(app), "SSS");
        assert_eq!(sequences(app), [0, 1, 2, 1]);
    });
}

/// The second batch confirms the first, so the producer repeats the other two without waiting for a response in between.
#[test]
fn a_batch_that_is_in_flight_again_confirms_the_earlier_one() {
    established(&[Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT), Fault::None, Fault::Silence], |app| {
        for _ in 0..4 {
            app.try_send_batch(0, 1).unwrap();
        }
        app.run_for(50);
        app.world.cause(Incident::Stop(0));
        app.world.cause(Incident::Start(0));
        assert_eq!(outcomes(app), "SSSSS");
        assert_eq!(sequences(app), [0, 1, 2, 3, 4, 1, 3, 4]);
    });
}

#[test]
fn the_batches_are_unknown_if_a_new_leader_lacks_the_one_that_awaits_its_successor() {
    established(&[Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT); 3], |app| {
        restart_after_three_batches(app);
        app.run_until("the first batch is refused", |app| wire(app, 0).len() == 5);
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        assert_eq!(outcomes(app), "SUUU");
        assert_eq!(app.world.cluster.partitions[0].log.end(), 1);
    });
}

#[test]
fn the_earlier_batches_are_unknown_if_the_last_one_is() {
    established(&[Fault::Silence], |app| {
        restart_after_three_batches(app);
        let forbidden = Fault::Error(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::None, Fault::None, forbidden]);
        assert_eq!(outcomes(app), "SUUU");
        assert_eq!(app.sent[1].outcome, Some(Outcome::Unknown(OUT_OF_ORDER)));
    });
}

#[test]
fn a_broker_that_has_deleted_the_producers_records_confirms_no_earlier_batch() {
    let not_leader = Fault::Error(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    for faults in [[not_leader, Fault::None], [not_leader, Fault::LoseResponse]] {
        established(&faults, |app| {
            app.world.cause(Incident::Delete { partition: 0, count: 1 });
            // A restart would close the connection, and so end the pipelining.
            app.world.cluster.partitions[0].log.reload_producers();
            for _ in 0..2 {
                app.try_send_batch(0, 1).unwrap();
            }
            assert_eq!(outcomes(app), "SUS");
            assert_eq!(app.world.cluster.partitions[0].log.end(), 2);
        });
    }
}

/// The new leader has only the first batch, and forgets the producer by that batch's timestamp.
#[test]
fn the_timestamps_of_the_awaiting_batches_count_too() {
    established(&[Fault::Silence], |app| {
        let mut old = app.record(0, 20);
        old.entry.timestamp -= DAY - 2 * HOUR;
        app.try_send(&old).unwrap();
        for _ in 0..2 {
            app.try_send_batch(0, 1).unwrap();
        }
        app.run_until("the broker has seen the batches", |app| wire(app, 0).len() == 4);
        app.world.cause(Incident::Stop(0));
        app.world.cause(Incident::Start(0));
        let not_leader = Fault::Error(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::None, Fault::None, not_leader]);
        app.run_until("the third batch is repeated", |app| wire(app, 0).len() == 7);
        app.world.cluster.elect(0, 1, 2, 0);
        app.world.sleep(3 * HOUR as u64);
        app.world.cause(Incident::SweepProducers);

        assert_eq!(outcomes(app), "SUUS");
    });
}

/// The new leader lacks all three batches and has forgotten the producer, so it accepts the second one after a gap.
#[test]
fn a_broker_that_may_have_forgotten_the_producer_confirms_no_earlier_batch() {
    established(&[], |app| {
        let mut old = app.record(0, 20);
        old.entry.timestamp -= DAY - 2 * HOUR;
        app.try_send(&old).unwrap();
        app.settle();
        let end = app.world.cluster.partitions[0].log.end();

        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
        restart_after_three_batches(app);
        app.run_until("the first batch is refused", |app| wire(app, 0).len() == 6);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Error(ErrorCode::NOT_LEADER_OR_FOLLOWER)]);
        app.run_until("the second batch is repeated", |app| wire(app, 0).len() == 7);
        app.world.cluster.elect(0, 1, end, 0);
        app.world.sleep(3 * HOUR as u64);
        app.world.cause(Incident::SweepProducers);

        assert_eq!(outcomes(app), "SSUSS");
    });
}
