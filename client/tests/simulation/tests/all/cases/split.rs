//! Splitting a batch that the broker finds too large, also while it is in doubt.

use super::producer::{established, outcomes, send, wire};
use client_simulation::app::ProducerApp;
use client_simulation::model::{DAY, Fault};
use client_simulation::{App, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::producer::Outcome;

/// The bytes of a batch's header, and of a record from `send`.
const HEADER: usize = 61;
const RECORD: usize = 27;

const NOT_LEADER: Fault = Fault::Error(ErrorCode::NOT_LEADER_OR_FOLLOWER);

/// Sets `max.message.bytes` to a batch of this many records.
fn limit_to(app: &mut ProducerApp<'_, '_>, records: usize) {
    app.world.cause(Incident::Limit { partition: 0, bytes: HEADER + records * RECORD });
}

/// Waits until the broker has seen this many batches after the first.
fn await_batches(app: &mut ProducerApp<'_, '_>, count: usize) {
    app.run_until("the broker has seen the batches", |app| wire(app, 0).len() > count);
}

/// Sends eight records, and two batches of one record behind them.
fn send_three_batches(app: &mut ProducerApp<'_, '_>) {
    send(app, 0, 8);
    for _ in 0..2 {
        app.try_send_batch(0, 1).unwrap();
    }
}

fn send_with_timestamp(app: &mut ProducerApp<'_, '_>, timestamp: i64) {
    let mut record = app.record(0, 20);
    record.entry.timestamp = timestamp;
    app.try_send(&record).unwrap();
}

#[test]
fn the_parts_keep_their_epoch_and_sequence_numbers() {
    for first_attempt in [Fault::None, Fault::LoseResponse, NOT_LEADER] {
        established(&[first_attempt], |app| {
            limit_to(app, 4);
            send(app, 0, 8);
            assert_eq!(outcomes(app), "S".repeat(9));
            assert!(wire(app, 0).ends_with(&[(0, 1, 8), (0, 1, 2), (0, 3, 2), (0, 5, 3), (0, 8, 1)]));
        });
    }
}

#[test]
fn the_batches_after_a_split_one_are_stored_too() {
    for faults in [[NOT_LEADER; 3], [Fault::None, Fault::None, Fault::LoseResponse], [Fault::Silence; 3]] {
        established(&faults, |app| {
            limit_to(app, 4);
            send_three_batches(app);
            assert_eq!(outcomes(app), "S".repeat(11));
            assert!(wire(app, 0).ends_with(&[(0, 9, 1), (0, 10, 1)]));
        });
    }
}

#[test]
fn a_part_in_doubt_is_split_again() {
    established(&[Fault::LoseResponse, Fault::None, Fault::LoseResponse, Fault::None, Fault::LoseResponse], |app| {
        limit_to(app, 2);
        send(app, 0, 12);
        assert_eq!(outcomes(app), "S".repeat(13));
        assert_eq!(wire(app, 0)[1..8], [(0, 1, 12), (0, 1, 12), (0, 1, 4), (0, 1, 4), (0, 1, 1), (0, 1, 1), (0, 2, 1)]);
    });
}

#[test]
fn a_large_record_takes_no_batch_in_doubt_with_it() {
    established(&[NOT_LEADER; 3], |app| {
        limit_to(app, 4);
        send(app, 0, 2);
        app.try_send(&app.record(0, 200)).unwrap();
        send_three_batches(app);
        assert_eq!(outcomes(app), format!("SSSR{}", "S".repeat(10)));
    });
}

#[test]
fn a_refused_record_takes_no_batch_with_it_whose_response_is_lost() {
    established(&[Fault::None, Fault::LoseResponse], |app| {
        limit_to(app, 1);
        for count in [2, 1, 1] {
            app.try_send_batch(0, count).unwrap();
        }
        assert_eq!(outcomes(app), "SRRSS");
    });
}

#[test]
fn a_gap_says_nothing_about_a_batch_in_doubt_from_an_earlier_epoch() {
    established(&[Fault::Silence], |app| {
        app.repeats = 1;
        (0..2).for_each(|_| app.try_send_batch(0, 1).unwrap());
        await_batches(app, 2);
        let refusals = [ErrorCode::TOPIC_AUTHORIZATION_FAILED; 2].map(Fault::Error);
        app.world.cluster.faults.script(ApiKey::PRODUCE, refusals);
        assert_eq!(outcomes(app), "SRU");
    });
}

#[test]
fn a_stored_original_ends_as_unknown_and_the_batches_after_it_are_confirmed() {
    established(&[Fault::Silence], |app| {
        send_three_batches(app);
        await_batches(app, 3);
        limit_to(app, 4);
        assert_eq!(outcomes(app), "SUUUUUUUUSS");
        let out_of_order = Error::Broker(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
        assert_eq!(app.sent[8].outcome, Some(Outcome::Unknown(out_of_order)));
        assert_eq!(app.world.cluster.partitions[0].log.end(), 11);
    });
}

#[test]
fn a_stored_part_ends_as_unknown_after_a_second_split() {
    established(&[NOT_LEADER, Fault::None, Fault::LoseResponse], |app| {
        limit_to(app, 4);
        send(app, 0, 12);
        await_batches(app, 3);
        limit_to(app, 2);
        assert_eq!(outcomes(app), format!("S{}", "U".repeat(12)));
        assert_eq!(app.world.cluster.partitions[0].log.end(), 1 + 4);
    });
}

/// The leader refuses the part because its own log has the original, which its crash then takes away.
#[test]
fn an_original_that_only_the_leader_has_is_not_confirmed() {
    established(&[Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT)], |app| {
        send(app, 0, 8);
        await_batches(app, 1);
        limit_to(app, 4);
        assert_eq!(outcomes(app), "SUUUUUUUU");
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        assert_eq!(app.world.cluster.partitions[0].log.end(), 1);
    });
}

#[test]
fn a_part_that_is_lost_with_its_leader_is_sent_again() {
    established(&[NOT_LEADER, Fault::None, Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT)], |app| {
        limit_to(app, 4);
        send(app, 0, 8);
        await_batches(app, 3);
        app.world.cause(Incident::Stop(0));
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        assert_eq!(app.world.cluster.partitions[0].log.truncations, 1);
        assert_eq!(outcomes(app), "S".repeat(9));
    });
}

#[test]
fn an_original_that_arrives_after_its_parts_is_refused() {
    established(&[Fault::Delay(60_000)], |app| {
        limit_to(app, 4);
        send(app, 0, 8);
        assert_eq!(outcomes(app), "S".repeat(9));
        limit_to(app, 8);
        app.run_for(60_000);
        let (original, code) = app.world.cluster.partitions[0].produced.last().unwrap();
        assert_eq!((original.entries.len(), *code), (8, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
    });
}

#[test]
fn no_part_is_sent_to_a_broker_that_may_have_forgotten_the_producer() {
    established(&[Fault::LoseResponse], |app| {
        send(app, 0, 8);
        await_batches(app, 1);
        limit_to(app, 4);
        await_batches(app, 2);
        app.world.sleep(DAY as u64);
        assert_eq!(outcomes(app), "SUUUUUUUU");
        assert_eq!(wire(app, 0)[1..], [(0, 1, 8); 2]);
    });
}

/// The broker would forget the producer with that part, and then accept the original if it is still on its way.
#[test]
fn a_first_part_with_old_timestamps_is_not_sent() {
    established(&[NOT_LEADER], |app| {
        limit_to(app, 4);
        (0..4).for_each(|_| send_with_timestamp(app, 1000));
        send(app, 0, 4);
        assert_eq!(outcomes(app), "SUUUUUUUU");
        assert_eq!(wire(app, 0)[1..], [(0, 1, 8); 2]);
    });
}

#[test]
fn a_later_part_with_old_timestamps_gets_a_new_producer_id() {
    established(&[NOT_LEADER; 3], |app| {
        limit_to(app, 4);
        send(app, 0, 2);
        (0..6).for_each(|_| send_with_timestamp(app, 1000));
        (0..2).for_each(|_| app.try_send_batch(0, 1).unwrap());
        assert_eq!(outcomes(app), "S".repeat(11));
        let ids = Vec::from_iter(app.world.cluster.partitions[0].log.batches.iter().map(|it| it.view().producer_id()));
        assert!(ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
    });
}

/// The batches behind the one that is sent again stay in doubt, but lose their numbers.
#[test]
fn old_timestamps_before_a_batch_in_doubt_need_only_one_new_producer_id() {
    established(&[Fault::Silence], |app| {
        app.repeats = 1;
        send_three_batches(app);
        await_batches(app, 3);
        app.world.sleep(DAY as u64);
        assert_eq!(outcomes(app), format!("{}UU", "S".repeat(9)));
    });
}

#[test]
fn sending_an_unknown_batch_again_covers_all_its_records() {
    established(&[Fault::LoseResponse], |app| {
        app.repeats = 1;
        send(app, 0, 8);
        await_batches(app, 1);
        limit_to(app, 4);
        assert_eq!(outcomes(app), "S".repeat(9));
        assert!(app.sent[1..].iter().all(|sent| sent.repeats == 1));
    });
}
