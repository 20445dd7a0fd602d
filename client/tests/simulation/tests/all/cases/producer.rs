//! Retries, sequences and outcomes. A sequence takes too long to wrap here, so the sequencer has a unit test for that.

use super::{ONE_SOCKET, ROOMY, every_error, world};
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::model::{DAY, Fault, HOUR, Topic};
use client_simulation::{App, BOOTSTRAP, Incident};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::producer::{Acks, Compression, Outcome, ProducerConfig};
use std::collections::BTreeSet;
use test_support::cases::one_of;

const CONFIG: ProducerConfig = ProducerConfig::new(BOOTSTRAP);

/// Runs a case after record 0 is stored in partition 0, so that several batches may be in flight.
pub fn established(faults: &[Fault], case: impl FnOnce(&mut ProducerApp<'_, '_>)) {
    ProducerApp::with(&mut world(2), &CONFIG, ROOMY, |app| {
        send(app, 0, 1);
        app.settle();
        app.world.cluster.faults.script(ApiKey::PRODUCE, faults.iter().copied());
        case(app);
        assert!(app.world.cluster.faults.is_script_finished());
    });
}

pub fn send(app: &mut ProducerApp<'_, '_>, partition: usize, records: usize) {
    (0..records).for_each(|_| app.try_send(&app.record(partition, 20)).unwrap());
}

fn send_batches(app: &mut ProducerApp<'_, '_>, batches: usize) {
    (0..batches).for_each(|_| app.try_send_batch(0, 1).unwrap());
}

/// A letter for each record: stored, refused or unknown.
pub fn outcomes(app: &mut ProducerApp<'_, '_>) -> String {
    app.settle();
    let letter = |outcome| match outcome {
        Outcome::Stored { .. } => 'S',
        Outcome::Refused(_) => 'R',
        Outcome::Unknown(_) => 'U',
    };
    app.sent.iter().map(|sent| letter(sent.outcome.unwrap())).collect()
}

/// The epoch, sequence and count of each batch that reached the broker. Epochs count from the partition's first.
pub fn wire(app: &ProducerApp<'_, '_>, partition: usize) -> Vec<(usize, i32, usize)> {
    let mut epochs = Vec::new();
    let batches = app.world.cluster.partitions[partition].produced.iter();
    Vec::from_iter(batches.map(|(batch, _)| {
        epochs.push((batch.view().producer_id(), batch.view().producer_epoch()));
        epochs.dedup();
        (epochs.len() - 1, batch.view().base_sequence(), batch.entries.len())
    }))
}

#[test]
fn without_idempotence_a_moved_leader_leaves_a_doubt_only_if_the_request_waits_for_replicas() {
    for (acks, expected) in [(Acks::Leader, "S"), (Acks::All, "U")] {
        let mut config = CONFIG;
        (config.acks, config.idempotent) = (acks, false);
        ProducerApp::with(&mut world(1), &config, ROOMY, |app| {
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Error(ErrorCode::NOT_LEADER_OR_FOLLOWER)]);
            send(app, 0, 1);
            assert_eq!(outcomes(app), expected);
        });
    }
}

#[test]
fn one_batch_is_in_flight_until_the_first_success() {
    ProducerApp::with(&mut world(1), &CONFIG, ROOMY, |app| {
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Error(ErrorCode::NOT_ENOUGH_REPLICAS)]);
        send_batches(app, 2);
        assert_eq!(outcomes(app), "SS");
        assert_eq!(wire(app, 0), [(0, 0, 1), (0, 0, 1), (0, 1, 1)]);
    });
}

#[test]
fn five_batches_are_in_flight_after_it() {
    established(&[Fault::Silence], |app| {
        send_batches(app, 7);
        app.run_for(1000);
        assert_eq!(wire(app, 0).len(), 1 + 5);
        assert_eq!(outcomes(app), "SSSSSSSS");
    });
}

#[test]
fn giving_up_starts_a_new_epoch() {
    established(&[Fault::Silence], |app| {
        send(app, 0, 1);
        app.run_for(100);
        app.world.cause(Incident::Stop(0));
        assert_eq!(outcomes(app), "SU");
        app.world.cause(Incident::Start(0));
        send(app, 0, 1);
        assert_eq!(outcomes(app), "SUS");
        assert_eq!(wire(app, 0), [(0, 0, 1), (0, 1, 1), (1, 0, 1)]);
    });
}

#[test]
fn an_error_after_the_append_leaves_a_batch_in_doubt() {
    for code in [ErrorCode::REQUEST_TIMED_OUT, ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND] {
        for (retry, expected) in [(Fault::None, "SS"), (Fault::Error(ErrorCode::TOPIC_AUTHORIZATION_FAILED), "SU")] {
            established(&[Fault::ErrorAfterAppend(code), retry], |app| {
                send(app, 0, 1);
                assert_eq!(outcomes(app), expected);
            });
        }
    }
}

#[test]
fn a_retry_has_the_same_records_and_boundaries() {
    established(&[Fault::LoseResponse], |app| {
        send(app, 0, 3);
        app.run_until("the response is lost", |app| wire(app, 0).len() == 2);
        send(app, 0, 2);
        assert_eq!(outcomes(app), "SSSSSS");
        assert_eq!(wire(app, 0)[1..], [(0, 1, 3), (0, 1, 3), (0, 4, 2)]);
    });
}

#[test]
fn batches_after_a_failed_one_are_repeated_in_the_same_epoch() {
    established(&[Fault::Error(ErrorCode::NOT_ENOUGH_REPLICAS)], |app| {
        send_batches(app, 3);
        assert_eq!(outcomes(app), "SSSS");
        assert_eq!(wire(app, 0), [0, 1, 2, 3, 1, 2, 3].map(|sequence| (0, sequence, 1)));
    });
}

#[test]
fn an_earlier_batch_is_settled_before_renumbering() {
    established(&[Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT)], |app| {
        app.world.cause(Incident::Limit { partition: 0, bytes: 80 });
        [1, 2, 1].into_iter().for_each(|count| app.try_send_batch(0, count).unwrap());
        assert_eq!(outcomes(app), "SSRRS");
        assert_eq!(wire(app, 0)[1..5], [(0, 1, 1), (0, 2, 2), (0, 4, 1), (0, 1, 1)]);
        assert_eq!(wire(app, 0).last(), Some(&(1, 0, 1)));
    });
}

/// Brokers track epochs by partition, so an idle one may keep its epoch or start the new one at 0.
#[test]
fn a_new_epoch_does_not_confuse_an_idle_partition() {
    established(&[Fault::Error(ErrorCode::INVALID_RECORD)], |app| {
        for partition in [1, 1, 0] {
            send(app, partition, 1);
            app.settle();
        }
        assert_eq!(outcomes(app), "SRSS");
        assert_eq!(wire(app, 1), [(0, 0, 1), (1, 0, 1)]);
        assert!(matches!(wire(app, 0)[1..], [(0, 1, 1) | (1, 0, 1)]));
    });
}

#[test]
fn a_large_batch_is_halved_and_a_large_record_refused() {
    established(&[], |app| {
        app.world.cause(Incident::Limit { partition: 0, bytes: 150 });
        send(app, 0, 5);
        app.try_send(&app.record(0, 150)).unwrap();
        send(app, 0, 2);
        assert_eq!(outcomes(app), "SSSSSSRSS");
        assert_eq!(
            app.sent[6].outcome,
            Some(Outcome::Refused(Error::Broker(ApiKey::PRODUCE, ErrorCode::MESSAGE_TOO_LARGE)))
        );
    });
}

/// The model panics if the rest of the request does not match its checksum.
#[test]
fn a_batch_that_expires_while_it_is_written_keeps_its_buffer() {
    let mut config = CONFIG;
    config.delivery_timeout_ms = Some(2000);
    ProducerApp::with(&mut world(1), &config, ONE_SOCKET, |app| {
        send(app, 0, 1);
        app.settle();
        app.world.network.write_budget = 150;
        send(app, 0, 10);
        app.run_for(5000);
        assert_eq!((app.world.network.write_budget, wire(app, 0).len()), (0, 1));
        while app.try_send(&app.record(0, 300)).is_ok() {}
        app.world.network.write_budget = usize::MAX;
        assert!(outcomes(app)[11..].chars().all(|outcome| outcome == 'S'));
    });
}

#[test]
fn batches_grow_back_after_the_limit_is_raised() {
    established(&[], |app| {
        let mut largest = Vec::new();
        for (bytes, bursts) in [(1 << 20, 1), (150, 1), (1 << 20, 40)] {
            app.world.cause(Incident::Limit { partition: 0, bytes });
            let first = app.world.cluster.partitions[0].log.batches.len();
            for _ in 0..bursts {
                send(app, 0, 20);
                app.settle();
            }
            let batches = &app.world.cluster.partitions[0].log.batches[first..];
            largest.push(batches.iter().map(|batch| batch.entries.len()).max().unwrap());
        }
        assert!(matches!(largest[..], [20, ..4, 20]), "{largest:?}");
    });
}

#[test]
fn a_limit_that_stays_costs_few_requests() {
    established(&[], |app| {
        app.world.cause(Incident::Limit { partition: 0, bytes: 300 });
        for _ in 0..200 {
            send(app, 0, 20);
            app.settle();
        }
        let produced = &app.world.cluster.partitions[0].produced;
        let refused = produced.iter().filter(|(_, code)| *code == ErrorCode::MESSAGE_TOO_LARGE).count();
        assert!(refused * 20 < produced.len(), "{refused} of {}", produced.len());
        assert!(app.sent.iter().all(Sent::is_stored));
    });
}

/// The application checks the codec.
#[test]
fn records_above_one_block_are_compressed_to_fit_the_brokers_limit() {
    for (compression, size) in [(Compression::LZ4, ROOMY), (Compression::SNAPPY, ONE_SOCKET)] {
        let mut config = CONFIG;
        config.compression = Some(compression);
        ProducerApp::with(&mut world(2), &config, size, |app| {
            (0..2).for_each(|partition| app.world.cause(Incident::Limit { partition, bytes: 2800 }));
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseResponse]);
            for (partition, len) in [(0, 3800), (1, 1200), (1, 2500), (0, 3800), (0, 500)] {
                let record = app.compressible_record(partition, len);
                app.run_until("there is room", |app| app.try_send(&record).is_ok());
            }
            assert_eq!(outcomes(app), "SSSSS");
        });
    }
}

#[test]
fn compression_does_not_lower_the_size_of_the_largest_record() {
    let mut config = CONFIG;
    config.compression = Some(Compression::LZ4);
    ProducerApp::with(&mut world(1), &config, ONE_SOCKET, |app| {
        app.try_send(&app.record(0, 6900)).unwrap();
        assert_eq!(outcomes(app), "S");
        assert!(app.world.cluster.partitions[0].log.batches[0].bytes.len() < 1000);
    });
}

/// The application checks the time of each outcome.
#[test]
fn batches_in_flight_end_at_their_delivery_timeout() {
    let mut config = CONFIG;
    config.delivery_timeout_ms = Some(2000);
    ProducerApp::with(&mut world(1), &config, ROOMY, |app| {
        send(app, 0, 1);
        app.settle();
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Delay(2500)]);
        let connections = app.world.network.attempts.len();
        send_batches(app, 1);
        app.run_for(1000);
        send_batches(app, 1);
        assert_eq!(outcomes(app), "SUS");
        assert_eq!(app.sent[1].outcome, Some(Outcome::Unknown(Error::TimedOut)));
        assert_eq!(app.world.network.attempts.len(), connections, "the later batch keeps its connection");
    });
}

/// Sends ten keyless records per second.
fn send_keyless(app: &mut ProducerApp<'_, '_>, records: usize) {
    for _ in 0..records {
        app.try_send(&Sent { partition: None, ..app.record(0, 4) }).unwrap();
        app.run_for(100);
    }
}

#[test]
fn keyless_records_leave_a_dead_partition() {
    let leaderless: fn(usize) -> Incident = |partition| Incident::MoveLeader { partition, node: -1, lag_ms: 0 };
    let (stopped, silent) = (|node| Incident::Stop(node as i32), |node| Incident::DropSilently(node as i32));
    let cases =
        [(leaderless, ROOMY), (leaderless, ONE_SOCKET), (stopped, ROOMY), (stopped, ONE_SOCKET), (silent, ROOMY)];
    for (incident, size) in cases.into_iter().step_by(one_of(3)) {
        // One of the victims gets the next record before the producer can know.
        let mut stuck = 0;
        for victim in 0..3 {
            ProducerApp::with(&mut world(3), &CONFIG, size, |app| {
                send_keyless(app, 10);
                app.world.cause(incident(victim));
                send_keyless(app, 100);
                stuck += app.sent.iter().filter(|sent| !sent.is_stored()).count();
            });
        }
        assert!((1..=6).contains(&stuck), "{stuck} records are stuck");
    }
}

#[test]
fn keyless_records_leave_a_leader_that_never_completes_a_connection() {
    ProducerApp::with(&mut world(3), &CONFIG, ROOMY, |app| {
        send(app, 0, 1);
        app.settle();
        app.world.cluster.faults.script(ApiKey::API_VERSIONS, [Fault::Silence]);
        send_keyless(app, 80);
        let stuck = app.sent.iter().filter(|sent| !sent.is_stored()).count();
        assert!((1..=12).contains(&stuck), "{stuck} records are stuck");
    });
}

#[test]
fn keyless_records_stay_with_the_leader_of_the_only_socket() {
    for (size, expected) in [(ONE_SOCKET, 2), (ROOMY, 6)] {
        ProducerApp::with(&mut world(6), &CONFIG, size, |app| {
            send_keyless(app, 10);
            let connections = app.world.network.attempts.len();
            send_keyless(app, 60);
            assert_eq!(app.world.network.attempts.len(), connections);
            assert_eq!(BTreeSet::from_iter(app.sent[10..].iter().map(|sent| sent.partition)).len(), expected);
        });
    }
}

#[test]
fn keyless_records_fill_the_memory_when_all_partitions_are_dead() {
    ProducerApp::with(&mut world(3), &CONFIG, ONE_SOCKET, |app| {
        send_keyless(app, 1);
        (0..3).for_each(|node| app.world.cause(Incident::Stop(node)));
        send_keyless(app, 350);
    });
}

#[test]
fn a_stuck_partition_does_not_hold_up_the_others() {
    for incident in [Incident::Stop(1), Incident::MoveLeader { partition: 1, node: -1, lag_ms: 0 }] {
        ProducerApp::with(&mut world(3), &CONFIG, ONE_SOCKET, |app| {
            send(app, 1, 1);
            app.settle();
            app.world.cause(incident);
            while app.try_send(&app.record(1, 200)).is_ok() {}
            for partition in [0, 2].repeat(10) {
                send(app, partition, 1);
                assert!(app.run(5000, |app| app.sent.last().unwrap().is_stored()));
            }
            assert_eq!(app.sent[1].outcome, None);
        });
    }
}

#[test]
fn several_stuck_partitions_do_not_starve_a_healthy_one() {
    for is_sticky in [false, true] {
        let mut world = world(5);
        world.cluster.create(Topic::new("healthy", 1));
        ProducerApp::with(&mut world, &CONFIG, ONE_SOCKET, |app| {
            [0, 5].into_iter().for_each(|partition| send(app, partition, 1));
            app.settle();
            for partition in 0..5 {
                app.world.cause(Incident::MoveLeader { partition, node: -1, lag_ms: 0 });
            }
            for partition in (0..5).cycle().take(10) {
                let chosen = (!is_sticky).then_some(partition);
                while app.try_send(&Sent { partition: chosen, ..app.record(0, 200) }).is_ok() {}
                // The first three fill up before the producer can know that they are stuck.
                if partition >= 2 {
                    send(app, 5, 1);
                    app.run_for(3000);
                    assert!(app.sent.last().unwrap().is_stored());
                }
            }
        });
    }
}

#[test]
fn a_batch_in_doubt_is_unknown_if_the_broker_may_have_forgotten_the_producer() {
    let now = world(1).cluster.unix_ms();
    for (timestamp, sleep, expected) in
        [(-1, 0, "SU"), (1000, 0, "SU"), (now - 25 * HOUR, 0, "SU"), (now, DAY, "SU"), (now - 20 * HOUR, 0, "SS")]
    {
        established(&[Fault::LoseResponse], |app| {
            let mut record = app.record(0, 4);
            record.entry.timestamp = timestamp;
            app.try_send(&record).unwrap();
            app.run_until("the response is lost", |app| wire(app, 0).len() == 2);
            app.world.sleep(sleep as u64);
            assert_eq!(outcomes(app), expected);
        });
    }
}

#[test]
fn old_timestamps_get_a_new_producer_id_after_a_repeated_batch() {
    established(&[Fault::LoseResponse], |app| {
        send_batches(app, 1);
        for _ in 0..2 {
            let mut record = app.record(0, 4);
            record.entry.timestamp = 1000;
            app.try_send(&record).unwrap();
            app.settle();
        }
        assert_eq!(outcomes(app), "SSSS");
        let ids = Vec::from_iter(app.world.cluster.partitions[0].log.batches.iter().map(|it| it.view().producer_id()));
        assert!(ids[0] == ids[1] && ids[1] != ids[2] && ids[2] == ids[3], "{ids:?}");
    });
}

#[test]
fn log_append_time_makes_retries_safe_without_a_clock() {
    let (mut world, mut config) = (world(1), CONFIG);
    (world.has_clock, world.cluster.partitions[0].topic.log_append_time, config.log_append_time) = (false, true, true);
    world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseResponse]);
    ProducerApp::with(&mut world, &config, ROOMY, |app| {
        send(app, 0, 1);
        assert_eq!(outcomes(app), "S");
    });
}

#[test]
fn the_producer_recovers_from_every_error_code() {
    for (api, code) in every_error(&[ApiKey::API_VERSIONS, ApiKey::METADATA, ApiKey::INIT_PRODUCER_ID, ApiKey::PRODUCE])
    {
        ProducerApp::with(&mut world(1), &CONFIG, ONE_SOCKET, |app| {
            app.world.cluster.faults.script(api, [Fault::Error(code)]);
            send_batches(app, 2);
            app.settle();
            app.run_for(2000);
            send(app, 0, 1);
            assert!(outcomes(app).ends_with('S') && app.world.cluster.faults.is_script_finished(), "{api} {code:?}");
        });
    }
}
