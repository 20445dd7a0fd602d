//! Positions and committed offsets.

use super::{ONE_SOCKET, every_error, requests, world};
use client_simulation::app::{ConsumerApp, Size};
use client_simulation::model::Fault;
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::consumer::{ConsumeError, ConsumerConfig, Start, Unreadable};
use kafka_view_client::{Error, Invalid};

fn consume(world: &mut World, size: Size, case: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    (config.group, config.window_len) = (Some("group"), 256);
    ConsumerApp::with(world, &config, size, Codec::None, case);
    assert!(world.cluster.faults.is_script_finished());
}

#[test]
fn an_error_of_offset_fetch_does_not_mean_no_offset() {
    for (api, code) in every_error(&[ApiKey::OFFSET_FETCH]) {
        consume(&mut world(1), ONE_SOCKET, |app| {
            app.writer.write(app.world, 0, 3);
            app.world.cluster.partitions[0].commits.push((2, 0));
            app.world.cluster.faults.script(api, [Fault::Error(code), Fault::PartitionError(0, code)]);
            app.assign(0, Start::Committed);
            app.catch_up();
            assert_eq!(app.received, [(0, 2)], "{code:?}");
        });
    }
}

#[test]
fn an_error_or_the_end_does_not_move_the_position() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        for (api, code) in every_error(&[ApiKey::FETCH]).filter(|(_, code)| *code != ErrorCode::OFFSET_OUT_OF_RANGE) {
            app.world.cluster.faults.script(api, [Fault::Error(code), Fault::PartitionError(0, code), Fault::None]);
            app.run_until("the errors have passed", |app| {
                assert_eq!(app.position(0), Some(3), "{code:?}");
                app.world.cluster.faults.is_script_finished()
            });
        }
    });
}

#[test]
fn the_consumer_recovers_from_every_error_code() {
    for (api, code) in
        every_error(&[ApiKey::METADATA, ApiKey::FIND_COORDINATOR, ApiKey::LIST_OFFSETS, ApiKey::OFFSET_COMMIT])
    {
        consume(&mut world(1), ONE_SOCKET, |app| {
            app.writer.write(app.world, 0, 2);
            app.world.cluster.faults.script(api, [Fault::Error(code)]);
            app.assign(0, Start::Committed);
            app.catch_up();
            app.commit().or_else(|_| app.commit()).unwrap();
            assert_eq!(
                (app.received.len(), &app.world.cluster.partitions[0].commits[..]),
                (2, &[(2, 0)][..]),
                "{api} {code:?}"
            );
        });
    }
}

#[test]
fn a_truncation_below_the_committed_offset_is_noticed() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        (0..2).for_each(|_| app.writer.write(app.world, 0, 2));
        app.world.cluster.partitions[0].commits.push((4, 0));
        app.world.cause(Incident::Truncate { partition: 0, node: 1, lost: 2 });
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Committed);
        app.catch_up();
        assert!(matches!(app.errors[..], [ConsumeError::Truncated { position: 4, end_offset: 2, .. }]));
        assert_eq!(app.received, [(0, 2), (0, 3), (0, 4)]);
    });
}

#[test]
fn a_record_that_does_not_fit_names_the_memory_that_it_needs() {
    let (mut size, mut sizes_tried) = (Size { sockets: 1, buffer_len: 128 }, Vec::new());
    while !sizes_tried.contains(&size.buffer_len) {
        sizes_tried.push(size.buffer_len);
        consume(&mut world(1), size, |app| {
            app.writer.write(app.world, 0, 40);
            app.assign(0, Start::Earliest);
            app.run_for(10_000);
            assert_eq!(app.position(0), Some(app.received.len() as i64));
            match app.errors.first() {
                Some(&ConsumeError::Unreadable { cause: Unreadable::TooLarge { needed, .. }, .. })
                    if needed > size.buffer_len =>
                {
                    size.buffer_len = needed
                }
                error => assert_eq!((error, app.received.len()), (None, 40)),
            }
        });
    }
    assert!(sizes_tried.len() > 1);
}

#[test]
fn an_idle_consumer_uses_long_polls() {
    consume(&mut world(3), ONE_SOCKET, |app| {
        (0..3).for_each(|partition| app.assign(partition, Start::Earliest));
        app.run_for(10_000);
        assert!((10..=70).contains(&requests(app.world, ApiKey::FETCH).len()));
    });
}

#[test]
fn metadata_of_any_size_passes_a_small_window() {
    consume(&mut world(1000), ONE_SOCKET, |app| {
        app.writer.write(app.world, 700, 1);
        app.assign(700, Start::Earliest);
        app.catch_up();
        assert_eq!(app.received, [(700, 0)]);
    });
}

#[test]
fn a_recreated_topic_is_out_of_range() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        app.appetite = 0;
        app.world.cluster.partitions[0].topic_id.0[0] ^= 0xff;
        app.writer.write(app.world, 0, 3);
        app.run_for(5000);
        assert!(matches!(app.consumer.poll(), Err(ConsumeError::OutOfRange { offset: 3, .. })));
        assert_eq!(app.consumer.poll().unwrap().unwrap().offset, 0);
    });
}

#[test]
fn a_position_is_not_committed_for_a_recreated_topic() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        app.appetite = 0;
        app.world.cluster.partitions[0].topic_id.0[0] ^= 0xff;
        // The broker refuses the first commit. By the second, the consumer has the new ID.
        for _ in 0..2 {
            assert_eq!(app.commit(), Err(Error::Broker(ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_TOPIC_ID)));
            app.run_for(5000);
        }
        app.pause(0, true);
        assert_eq!(app.commit(), Ok(()));
        assert_eq!(app.world.cluster.partitions[0].commits, []);
    });
}

#[test]
fn a_commit_ends_at_a_deleted_topic_and_leaves_a_paused_partition_alone() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        let (api, code) = (ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        app.assign(0, Start::Offset(0));
        app.pause(0, true);
        app.world.cluster.faults.script(api, [Fault::PartitionError(0, code)]);
        assert_eq!([app.commit(), app.commit(), app.commit()], [Err(Error::Broker(api, code)), Ok(()), Ok(())]);
        assert_eq!(app.world.cluster.partitions[0].commits.len(), 1);
    });
}

#[test]
fn a_seek_drops_an_error_about_the_old_position() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Offset(9));
        app.appetite = 0;
        assert!(app.consumer.poll_ready().is_pending());
        app.run_until("the error is ready", |app| app.consumer.poll_ready().is_ready());
        app.assign(0, Start::Offset(2));
        app.appetite = usize::MAX;
        app.catch_up();
        assert_eq!((&app.errors[..], &app.received[..]), (&[][..], &[(0, 2)][..]));
    });
}

#[test]
fn a_commit_right_after_assigning_stores_the_starts() {
    for (start, offset) in
        [(Start::Latest, 3), (Start::Earliest, 0), (Start::Offset(1), 1), (Start::Timestamp(i64::MAX), 3)]
    {
        consume(&mut world(3), ONE_SOCKET, |app| {
            (0..3).for_each(|partition| app.writer.write(app.world, partition, 3));
            app.appetite = 0;
            app.consumer.assign_all("t", start).unwrap();
            app.commit().unwrap();
            app.world.cluster.partitions.iter().for_each(|it| assert_eq!(it.commits, [(offset, -1)], "{start:?}"));
        });
    }
}

#[test]
fn a_commit_fails_if_the_start_is_refused_and_never_covers_later_records() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        let (api, code) = (ApiKey::LIST_OFFSETS, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        app.writer.write(app.world, 0, 3);
        app.world.cluster.faults.script(api, [Fault::PartitionError(0, code)]);
        app.appetite = 0;
        app.assign(0, Start::Earliest);
        assert_eq!(app.commit(), Err(Error::Broker(api, code)));
        app.appetite = usize::MAX;
        app.commit().unwrap();
        app.catch_up();
        assert_eq!(app.world.cluster.partitions[0].commits, [(0, -1)]);
    });
}

#[test]
fn a_partition_that_cannot_start_does_not_hold_up_the_commit_of_records() {
    consume(&mut world(2), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.world.cause(Incident::MoveLeader { partition: 1, node: -1, lag_ms: 0 });
        (0..2).for_each(|partition| app.assign(partition, Start::Earliest));
        app.run_until("the records arrive", |app| app.received.len() == 3);
        app.commit().unwrap();
        assert_eq!(app.world.cluster.partitions[0].commits, [(3, 0)]);
    });
}

#[test]
fn an_earlier_leader_epoch_counts_only_for_a_recreated_topic() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        // This is what node 0 believes if it has missed the election.
        let partition = &mut app.world.cluster.partitions[0];
        (partition.leader, partition.log) = (0, Default::default());
        app.run_for(10_000);
        assert_eq!((&app.errors[..], app.position(0)), (&[][..], Some(3)));

        app.appetite = 0;
        app.world.cluster.partitions[0].topic_id.0[0] ^= 0xff;
        app.run_until("the new topic is read", |app| app.position(0) == Some(0));
    });
}

#[test]
fn a_fetch_that_is_refused_for_its_topic_ids_refreshes_the_metadata() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.assign(0, Start::Earliest);
        app.run_for(10_000);
        let count = requests(app.world, ApiKey::METADATA).len();
        app.world.cluster.faults.script(ApiKey::FETCH, [Fault::Error(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR)]);
        app.run_for(5000);
        assert_eq!((requests(app.world, ApiKey::METADATA).len(), &app.errors[..]), (count + 1, &[][..]));
    });
}

#[test]
fn a_leader_that_predates_the_committed_offset_causes_no_reset() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        // Node 0 has missed an election, and the records that followed it.
        app.writer.write(app.world, 0, 2);
        app.world.cluster.partitions[0].commits.push((4, 1));
        app.assign(0, Start::Committed);
        app.run_for(10_000);
        assert_eq!((&app.errors[..], app.position(0)), (&[][..], Some(4)));
        app.run_until("the wait is reported", |app| !app.errors.is_empty());
        let [ConsumeError::Partition { partition, code, .. }] = app.errors[..] else { panic!("{:?}", app.errors) };
        assert_eq!((partition, code), (Some(0), ErrorCode::UNKNOWN_LEADER_EPOCH));

        app.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        app.writer.write(app.world, 0, 3);
        app.catch_up();
        assert_eq!(app.received, [(0, 4)]);
    });
}

#[test]
fn an_unassigned_partition_is_left_alone_and_frees_its_slot() {
    consume(&mut world(7), ONE_SOCKET, |app| {
        (0..6).for_each(|partition| app.assign(partition, Start::Earliest));
        app.writer.write(app.world, 0, 3);
        app.appetite = 1;
        app.run_until("two records are buffered", |app| app.received.len() == 1);
        assert!(matches!(app.consumer.assign("t", 6, Start::Earliest), Err(Error::TooSmall { .. })));
        (0..2).for_each(|partition| app.unassign(partition));
        assert_eq!(app.consumer.unassign("t", 0), Err(Invalid::Unassigned.into()));
        app.assign(6, Start::Earliest);
        app.commit().unwrap();
        app.consumer.query_offsets();
        app.run_until("the query ends", |app| app.consumer.query_result() == Some(Ok(())));
        (0..7).for_each(|partition| app.writer.write(app.world, partition, 1));
        app.appetite = usize::MAX;
        app.catch_up();
        app.received.sort_unstable();
        assert_eq!(app.received, [0, 2, 3, 4, 5, 6].map(|partition| (partition, 0)));
        assert!(app.world.cluster.partitions.iter().map(|it| it.commits.len()).eq([0, 0, 1, 1, 1, 1, 1]));
    });
}

#[test]
fn metadata_does_not_bring_back_what_is_unassigned() {
    consume(&mut world(3), ONE_SOCKET, |app| {
        let missing = "long-name-".repeat(6);
        app.consumer.assign_all("t", Start::Earliest).unwrap();
        app.consumer.assign_all(&missing, Start::Earliest).unwrap();
        app.run_until("the topic is reported", |app| !app.errors.is_empty());
        let [ConsumeError::Partition { topic, partition: None, .. }] = app.errors[..] else {
            panic!("{:?}", app.errors)
        };
        assert_eq!((topic.to_str(), app.consumer.topic(&topic)), (None, missing.as_str()));
        app.unassign(1);
        app.consumer.unassign_all(&missing);
        app.run_for(400_000);
        assert!(app.consumer.partitions().map(|it| it.partition).eq([0, 2]));
        app.consumer.unassign_all("t");
        assert_eq!((app.consumer.partitions().count(), app.errors.len()), (0, 1));
        app.consumer.assign_all("t", Start::Earliest).unwrap();
        app.run_until("its partitions are back", |app| app.consumer.partitions().count() == 3);
    });
}

#[test]
fn one_offset_is_committed_without_moving_the_position() {
    consume(&mut world(2), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        (0..2).for_each(|partition| app.assign(partition, Start::Earliest));
        app.catch_up();
        assert_eq!(app.consumer.commit_offset("t", 0, -1), Err(Invalid::Start.into()));
        assert_eq!(app.consumer.commit_offset("t", 2, 0), Err(Invalid::Unassigned.into()));
        for offset in [1, 3] {
            app.consumer.commit_offset("t", 0, offset).unwrap();
            app.run_until("it is committed", |app| app.commit_result.take() == Some(Ok(())));
            assert_eq!(app.position(0), Some(3));
        }
        assert!(app.world.cluster.partitions.iter().map(|it| &it.commits[..]).eq([&[(1, -1), (3, 0)][..], &[]]));
    });
}

#[test]
fn an_unassigned_topic_is_forgotten() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Latest);
        app.catch_up();
        app.unassign(0);
        app.consumer.assign_all("missing", Start::Earliest).unwrap(); // causes refreshes
        app.run_for(5000);
        app.consumer.unassign_all("missing");
        app.run_for(5000);
        app.world.cluster.partitions[0].topic_id.0[0] ^= 0xff;
        app.assign(0, Start::Offset(2));
        app.catch_up();
        assert_eq!((&app.received[..], &app.errors[..]), (&[(0, 2)][..], &[][..]));
    });
}

#[test]
fn instant_empty_responses_cause_no_busy_loop() {
    consume(&mut world(1), ONE_SOCKET, |app| {
        app.assign(0, Start::Offset(0));
        app.world.cluster.faults.script(ApiKey::FETCH, [Fault::NoWait; 20]);
        app.run_until("they have passed", |app| app.world.cluster.faults.is_script_finished());
        assert!(requests(app.world, ApiKey::FETCH).windows(2).all(|pair| pair[1].1 - pair[0].1 >= 99));
    });
}
