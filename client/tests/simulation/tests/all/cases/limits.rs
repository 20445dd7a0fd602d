//! Consumers that run out of memory, sockets or time lose no record.

use super::{ONE_SOCKET, ROOMY, world};
use client_simulation::app::{ConsumerApp, ShareApp, Size};
use client_simulation::model::{LOCK_MS, Profile};
use client_simulation::{App, BOOTSTRAP};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::consumer::{ConsumeError, ConsumerConfig, Reset, Start};
use kafka_view_client::share::{AcknowledgeType, Memory, ShareConfig, ShareConsumer};
use kafka_view_client::{Error, Resource};
use std::collections::BTreeSet;

/// Its request buffer is the smallest that the consumer accepts.
fn share(partitions: i32, size: Size, codec: Codec, case: impl FnOnce(&mut ShareApp<'_, '_>)) {
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    (config.window_len, config.client.request_buffer_len) = (4096, 128);
    let too_small = config;
    let mut memory: Memory<'_, _> = Memory::new(vec![0; 1 << 16]);
    config.client.request_buffer_len = match ShareConsumer::new(&too_small, &mut memory, [0; 32]).err() {
        Some(Error::TooSmall { resource: Resource::RequestBuffer, needed, .. }) => needed,
        error => panic!("{error:?}"),
    };
    ShareApp::with(&mut world(partitions), &config, size, codec, case);
}

/// Its requests have room for one partition.
fn consume(partitions: i32, size: Size, case: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    (config.group, config.window_len, config.reset) = (Some("group"), 128, Reset::Fail);
    ConsumerApp::with(&mut world(partitions), &config, size, Codec::None, case);
}

#[test]
fn scattered_rejects_in_a_large_batch_take_one_delivery() {
    share(1, ROOMY, Codec::None, |app| {
        app.writer.write(app.world, 0, 200);
        app.verdicts.extend([AcknowledgeType::REJECT, AcknowledgeType::ACCEPT].repeat(100));
        app.catch_up();
        assert_eq!(app.received, Vec::from_iter((0..200).map(|offset| (0, offset, 1))));
    });
}

#[test]
fn an_oversized_record_costs_its_neighbors_no_delivery() {
    share(1, Size { buffer_len: 160, ..ROOMY }, Codec::Lz4, |app| {
        (0..6).for_each(|_| app.writer.write(app.world, 0, 10));
        app.unreadable_verdict = AcknowledgeType::REJECT;
        app.catch_up();
        let mut offsets = BTreeSet::from_iter(app.errors.iter().map(|error| match *error {
            ConsumeError::Unreadable { first_offset, last_offset, .. } if first_offset == last_offset => first_offset,
            _ => panic!("{error}"),
        }));
        assert!((1..30).contains(&offsets.len()));
        assert!(app.received.iter().all(|&(_, offset, count)| count == 1 && offsets.insert(offset)));
        assert!(offsets.into_iter().eq(0..60));
    });
}

#[test]
fn a_first_delivery_whose_lock_has_expired_is_not_handed_over() {
    share(1, ROOMY, Codec::None, |app| {
        app.world.cluster.profile = Profile::EarlyShareGroups; // it acquires the whole batch
        app.writer.write(app.world, 0, 3);
        while app.consumer.poll_ready().is_pending() {
            app.world.advance(&mut app.consumer);
            app.wait(app.world.now() + 10);
        }
        assert_eq!(app.consumer.lock_timeout_ms().map(u64::from), Some(LOCK_MS));
        app.world.sleep(LOCK_MS + 1000);
        app.catch_up();
        assert_eq!(app.received, [(0, 0, 2), (0, 1, 2), (0, 2, 2)]);
    });
}

#[test]
fn busy_share_sessions_take_turns_on_two_sockets() {
    share(3, Size { sockets: 2, ..ROOMY }, Codec::None, |app| {
        (0..900).for_each(|batch| app.writer.write(app.world, batch % 3, 10));
        let count = |app: &ShareApp<'_, '_>, at| app.received.iter().filter(|record| record.0 == at).count();
        app.run_until("every leader has had a turn", |app| (0..3).all(|at| count(app, at) > 0));
        assert!((0..3).all(|at| count(app, at) < 3000));
        assert!(app.received.iter().all(|record| record.2 == 1));
    });
}

#[test]
fn an_assignment_that_does_not_fit_is_reported() {
    share(8, ROOMY, Codec::None, |app| {
        app.run_until("there is an error", |app| !app.errors.is_empty());
        let [ConsumeError::Client(error)] = app.errors[..] else { panic!("{:?}", app.errors) };
        assert!(matches!(error, Error::TooSmall { resource: Resource::Partitions, needed: 8, .. }));
        assert_eq!(app.consumer.assignment().count(), 6);
    });
}

#[test]
fn a_busy_partition_does_not_starve_another_of_its_leader() {
    consume(4, ONE_SOCKET, |app| {
        for partition in [0, 3] {
            app.writer.write(app.world, partition, 200);
            app.assign(partition, Start::Offset(0));
        }
        app.catch_up();
        assert_eq!(BTreeSet::from_iter(app.received[..100].iter().map(|record| record.0)), [0, 3].into());
    });
}

#[test]
fn a_query_finds_the_lag_of_every_partition_or_a_missing_topic() {
    let query = |app: &mut ConsumerApp<'_, '_>| {
        app.consumer.query_offsets();
        app.run_for(10_000);
        app.consumer.query_result()
    };
    consume(5, ONE_SOCKET, |app| {
        app.appetite = 0;
        for partition in 1..5 {
            app.writer.write(app.world, partition, 7);
            app.world.cluster.partitions[partition].commits.push((partition as i64, 0));
        }
        app.consumer.assign_all("t", Start::Committed).unwrap();
        assert_eq!(query(app), Some(Ok(())));
        assert_eq!(
            Vec::from_iter(app.consumer.partitions().map(|it| it.lag())),
            [None, Some(6), Some(5), Some(4), Some(3)]
        );
        assert!(matches!(app.consumer.poll(), Err(ConsumeError::NoOffset { partition: 0, .. })));
        app.consumer.assign_all("typo", Start::Committed).unwrap();
        assert_eq!(query(app), Some(Err(Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))));
    });
}
