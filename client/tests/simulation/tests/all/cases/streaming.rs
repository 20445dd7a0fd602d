//! What passes the link: streamed batches on small memory, and the sizes of a host's responses.

use super::world;
use client_simulation::app::{ConsumerApp, Size};
use client_simulation::model::Fault;
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::consumer::{BatchMode, ConsumeError, ConsumerConfig, Start, Unreadable};

const DEVICE: Size = Size { sockets: 1, buffer_len: 4096 };

/// The records of a batch that is many times the buffer.
const COUNT: i64 = 1000;

fn config() -> ConsumerConfig<'static> {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    (config.group, config.window_len, config.batch_mode) = (Some("group"), 512, BatchMode::STREAMED);
    config
}

/// Runs a case with partition 0 assigned, after it has got these batches.
fn stream(batches: &[i64], case: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
    ConsumerApp::with(&mut world(1), &config(), DEVICE, Codec::None, |app| {
        batches.iter().for_each(|count| app.writer.write(app.world, 0, *count));
        app.assign(0, Start::Offset(0));
        case(app);
    });
}

/// Takes this many records or errors, and then no more.
fn take(app: &mut ConsumerApp<'_, '_>, count: usize) {
    app.appetite = count;
    app.run_until("the records are taken", |app| app.appetite == 0);
}

fn finish(app: &mut ConsumerApp<'_, '_>) {
    app.appetite = usize::MAX;
    app.catch_up();
}

/// The bytes of records that the brokers have sent, per stored byte.
fn transfers(world: &World) -> f64 {
    let batches = world.cluster.partitions.iter().flat_map(|partition| &partition.log.batches);
    world.cluster.fetches.record_bytes as f64 / batches.map(|batch| batch.bytes.len()).sum::<usize>() as f64
}

fn commits(app: &ConsumerApp<'_, '_>) -> Vec<i64> {
    app.world.cluster.partitions[0].commits.iter().map(|(offset, _)| *offset).collect()
}

/// Flips a bit in the value of a stored record.
fn damage(app: &mut ConsumerApp<'_, '_>, offset: usize) {
    let batch = &mut app.world.cluster.partitions[0].log.batches[0];
    let value = batch.view().assume_intact().records().unwrap().nth(offset).unwrap().unwrap().value.unwrap();
    let at = value.as_ptr().addr() - batch.bytes.as_ptr().addr();
    batch.bytes[at] ^= 1;
}

#[test]
fn batches_of_any_size_pass_the_link_about_once() {
    for batches in [&[COUNT; 3][..], &[60; 40], &[25; 90], &[2; 500], &[1, 700, 3, 40, 200, 9, 9, 1000, 70, 2]] {
        stream(batches, |app| {
            finish(app);
            assert_eq!((app.taken as i64, &app.errors[..]), (batches.iter().sum(), &[][..]));
            assert!(transfers(app.world) < 1.15, "{} for {batches:?}", transfers(app.world));
        });
    }
}

#[test]
fn partitions_on_several_brokers_share_one_socket() {
    ConsumerApp::with(&mut world(4), &config(), DEVICE, Codec::None, |app| {
        (0..8).for_each(|batch| app.writer.write(app.world, batch % 4, 300));
        (0..4).for_each(|partition| app.assign(partition, Start::Earliest));
        finish(app);
        assert_eq!((app.taken, app.received.len()), (2400, 2400));
        assert!(transfers(app.world) < 1.05, "{}", transfers(app.world));
    });
}

#[test]
fn a_commit_after_each_record_stores_only_the_ends_of_batches() {
    stream(&[COUNT; 2], |app| {
        app.appetite = 0;
        app.commit().unwrap();
        for _ in 0..2 * COUNT {
            take(app, 1);
            app.commit().unwrap();
        }
        assert_eq!((commits(app), transfers(app.world)), (vec![0, COUNT, 2 * COUNT], 1.0));
    });
}

#[test]
fn a_commit_that_needs_the_only_socket_interrupts_the_batch_without_repeating_records() {
    stream(&[COUNT; 2], |app| {
        take(app, COUNT as usize + 10);
        app.consumer.commit_offset("t", 0, COUNT + 10).unwrap();
        app.run_until("it is committed", |app| app.commit_result.take() == Some(Ok(())));
        assert_eq!((commits(app), app.position(0)), (vec![COUNT], Some(COUNT)));
        finish(app);
        assert_eq!((app.taken as i64, &app.errors[..], transfers(app.world) < 1.6), (2 * COUNT, &[][..], true));
    });
}

#[test]
fn a_mismatch_is_reported_before_the_position_moves() {
    stream(&[COUNT, 5], |app| {
        damage(app, 3);
        take(app, COUNT as usize);
        let [error @ ConsumeError::Unreadable { first_offset: 0, last_offset, cause: Unreadable::Batch(_), .. }] =
            app.errors[..]
        else {
            panic!("{:?}", app.errors)
        };
        app.commit().unwrap();
        assert_eq!((last_offset, app.taken as i64, commits(app)), (COUNT - 1, COUNT - 1, vec![0]));
        app.consumer.skip(&error);
        assert_eq!(app.position(0), Some(COUNT));
    });
}

#[test]
fn a_broken_transfer_goes_on_after_the_records_that_were_taken() {
    for interrupt in [
        (|app| app.world.cause(Incident::Reset(0))) as fn(&mut ConsumerApp<'_, '_>),
        |app| app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 }),
        |app| [true, false].into_iter().for_each(|is_paused| app.pause(0, is_paused)),
        |app| app.world.sleep(700_000),
    ] {
        stream(&[COUNT], |app| {
            app.world.cluster.faults.script(ApiKey::FETCH, [Fault::CutResponse]);
            for _ in 0..3 {
                take(app, 200);
                app.run_for(50); // the next record waits in the buffer
                interrupt(app);
            }
            finish(app);
            assert_eq!((app.taken as i64, app.received.len() as i64, &app.errors[..]), (COUNT, COUNT, &[][..]));
        });
    }
}

#[test]
fn damage_is_reported_even_if_its_checksum_never_arrives() {
    stream(&[COUNT], |app| {
        damage(app, 3);
        take(app, 10);
        damage(app, 3); // the next transfer is intact
        app.world.cause(Incident::Reset(0));
        finish(app);
        assert!(
            matches!(app.errors[..], [ConsumeError::Unreadable { first_offset: 0, cause: Unreadable::Changed, .. }]),
            "{:?}",
            app.errors
        );
        assert_eq!(app.received.len() as i64, COUNT);
    });
}

#[test]
fn a_seek_starts_anew_and_leaves_the_rest_of_the_batch_unread() {
    stream(&[COUNT], |app| {
        take(app, 10);
        let connections = app.world.network.attempts.len();
        app.assign(0, Start::Offset(5));
        finish(app);
        assert_eq!((app.received.first(), app.taken as i64), (Some(&(0, 5)), 10 + COUNT - 5));
        assert!(app.world.network.attempts.len() > connections);
    });
}

#[test]
fn a_slow_application_causes_no_timeout() {
    stream(&[200], |app| {
        for _ in 0..200 {
            take(app, 1);
            app.run_for(if app.taken % 50 == 0 { 100_000 } else { 100 });
        }
        assert_eq!((app.received.len(), transfers(app.world)), (200, 1.0));
    });
}

#[test]
fn a_record_above_the_buffer_affects_no_other() {
    ConsumerApp::with(&mut world(1), &config(), Size { buffer_len: 200, ..DEVICE }, Codec::None, |app| {
        app.writer.write(app.world, 0, 200);
        app.assign(0, Start::Offset(0));
        let (mut offsets, mut skipped) = (Vec::new(), 0);
        app.appetite = 0;
        app.run_until("all records are taken or skipped", |app| {
            loop {
                app.world.advance(&mut app.consumer);
                match app.consumer.poll() {
                    Ok(None) => break,
                    Ok(Some(record)) => offsets.push(record.offset),
                    Err(error @ ConsumeError::Unreadable { first_offset, last_offset, cause, .. }) => {
                        assert!(matches!(cause, Unreadable::TooLarge { needed, .. } if needed > 200), "{error}");
                        offsets.extend(first_offset..=last_offset);
                        app.consumer.skip(&error);
                        skipped += 1;
                    }
                    Err(error) => panic!("{error}"),
                }
            }
            app.position(0) == Some(200)
        });
        assert!(offsets.into_iter().eq(0..200) && (1..100).contains(&skipped), "{skipped} are skipped");
    });
}

#[test]
fn aborted_batches_are_left_out_and_compressed_ones_are_verified_first() {
    let mut config = config();
    config.read_committed = true;
    ConsumerApp::with(&mut world(1), &config, DEVICE, Codec::Gzip, |app| {
        for (producer, aborts) in (0..8).zip([true, false].into_iter().cycle()) {
            app.writer.write_in_transaction(app.world, 0, producer, 200, aborts);
        }
        app.writer.end_transactions(app.world);
        app.assign(0, Start::Earliest);
        finish(app);
        assert_eq!((app.taken, app.received.len(), &app.errors[..]), (800, 800, &[][..]));
    });
}

/// The cases for hosts, whose memory has tables on the heap.
#[cfg(not(kafka_view_small))]
mod hosts {
    use super::*;
    use client_simulation::model::Topic;
    use kafka_view_client::consumer::{Consumer, Memory};

    /// Runs a case without a trace, with all partitions of a single broker assigned.
    fn on_heap(topics: usize, partitions: i32, len: usize, case: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
        let mut world = World::new(0, 1);
        for number in 0..topics {
            world.cluster.create(Topic::new(format!("topic-{number}").leak(), partitions));
        }
        let mut config = ConsumerConfig::new("broker-0");
        config.window_len = 16 << 10;
        let mut memory = Memory::on_heap(config.memory_len(8, len));
        let consumer = Consumer::new(&config, &mut memory, world.entropy()).unwrap();
        ConsumerApp::around(&mut world, &config, consumer, Codec::None, |app| {
            (0..app.world.cluster.partitions.len()).for_each(|partition| app.assign(partition, Start::Offset(0)));
            case(app);
        });
    }

    #[test]
    fn little_is_cut_off_batches_that_take_half_of_the_buffer() {
        for (partitions, batches) in [(1, 60), (12, 5), (300, 2)] {
            on_heap(1, partitions, 4000, |app| {
                (0..partitions * batches).for_each(|batch| app.writer.write(app.world, (batch % partitions) as _, 40));
                finish(app);
                assert!(transfers(app.world) < 1.07, "{} for {partitions} partitions", transfers(app.world));
            });
        }
    }

    #[test]
    fn a_record_among_ten_thousand_idle_partitions_takes_one_small_request() {
        let scale: usize = test_support::cases::one_of(10);
        on_heap(1000 / scale, 10, 1 << 20, |app| {
            app.run_for(1500);
            for partition in [9999, 0, 4567, 4567, 31].map(|partition| partition / scale) {
                let (named, received) = (app.world.cluster.fetches.partitions_named, app.received.len());
                app.writer.write(app.world, partition, 1);
                assert!(app.run(2 * app.world.network.latency_ms, |app| app.received.len() > received));
                app.run_for(20);
                assert_eq!(app.world.cluster.fetches.partitions_named - named, 2);
            }
            assert_eq!(app.world.cluster.fetches.sessions_opened, 1);
        });
    }

    #[test]
    fn a_paused_partition_leaves_the_session_and_a_dropped_session_is_replaced() {
        on_heap(1, 3, 4000, |app| {
            app.run_for(1000);
            app.pause(1, true);
            app.run_for(1000);
            (0..3).for_each(|partition| app.writer.write(app.world, partition, 5));
            app.run_for(1000);
            assert_eq!((app.received.len(), app.world.cluster.fetches.sessions_opened), (10, 1));
            app.pause(1, false);
            app.world.cluster.fetches.evict_sessions();
            finish(app);
            assert_eq!((transfers(app.world), app.world.cluster.fetches.sessions_opened), (1.0, 2));
            let metadata_requests = crate::cases::requests(app.world, ApiKey::METADATA);
            assert_eq!((metadata_requests.len(), app.consumer.last_error()), (1, None));
        });
    }

    #[test]
    fn without_a_session_the_partitions_take_turns() {
        on_heap(1, 1000, 4000, |app| {
            app.world.cluster.fetches.max_sessions = 0;
            app.run_for(1000);
            for partition in [999, 0, 500] {
                let received = app.received.len();
                app.writer.write(app.world, partition, 1);
                assert!(app.run(300, |app| app.received.len() > received));
            }
        });
    }
}
