//! A share worker that spends seconds between its calls.

use super::TOPIC;
use super::wire::{Wire, pass};
use client_simulation::model::{Fault, LOCK_MS, Profile, RIVAL, Topic};
use client_simulation::{World, writer::Writer};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::share::{AcknowledgeType, Memory, Receipt, ShareConfig};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;
use test_support::cases::one_of;

#[test]
fn a_slow_worker_stays_in_touch_and_acquires_little() {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    Writer::new(Codec::None).write(&mut world, 0, 100);
    let (world, config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
    let mut memory: Memory<'_, _> = Memory::new(vec![0; 1 << 20]);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    // Each job is longer than the heartbeat interval, and three would outlast a lock.
    for done in 0..4 {
        let called_at = world.borrow().cluster.now;
        let receipt = consumer.recv_timeout(Duration::from_secs(60)).unwrap().unwrap().receipt;
        {
            let cluster = &world.borrow().cluster;
            let acknowledged = cluster.partitions[0].share.acknowledged.iter();
            assert_eq!(acknowledged.filter(|ack| ack.1 == AcknowledgeType::ACCEPT).count(), done);
            assert!(cluster.requests.iter().any(|it| it.0 == ApiKey::SHARE_GROUP_HEARTBEAT && it.2 >= called_at));
        }
        pass(&world, 6000);
        consumer.accept(receipt).unwrap();
    }
    assert_eq!(world.borrow().cluster.partitions[0].share.acquired, [(0, 1), (1, 1), (2, 1), (3, 1)]);
}

#[test]
fn a_job_that_is_shorter_than_a_lock_is_done_once_and_in_time() {
    let cases = [1, 3].into_iter().flat_map(|brokers| [7, 22, 30, 45, 60, 85].map(|percent| (brokers, percent)));
    for (brokers, percent) in cases.step_by(one_of(5)) {
        let mut world = World::new(0, brokers);
        world.cluster.create(Topic::new(TOPIC, brokers as i32));
        (0..brokers).for_each(|partition| Writer::new(Codec::None).write(&mut world, partition, 30));
        let (world, mut config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
        config.idle_wait_ms = 0; // on a `Wire`, a long poll holds up all sockets
        let mut memory = Memory::on_heap(4 << 20);
        let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
        let mut done = 0;
        while let Some(job) = consumer.recv_timeout(Duration::from_secs(20)).unwrap() {
            let receipt = job.receipt;
            pass(&world, LOCK_MS * percent / 100);
            consumer.accept(receipt).unwrap();
            done += 1;
        }
        assert_eq!((done, consumer.close()), (30 * brokers, Ok(())), "{brokers} brokers, {percent} %");
    }
}

#[test]
fn renewals_and_acknowledgements_continue_while_repeated_throttles_pause_the_fetches() {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    Writer::new(Codec::None).write(&mut world, 0, 1);
    let world = RefCell::new(world);
    let config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    let mut memory = Memory::on_heap(4 << 20);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    let receipt = consumer.recv().unwrap().receipt;
    world.borrow_mut().cluster.faults.script(ApiKey::SHARE_FETCH, [Fault::Throttle(100); 6]);
    for _ in 0..40 {
        assert_eq!(consumer.recv_timeout(Duration::from_secs(10)), Ok(None));
        consumer.renew(receipt).unwrap();
    }
    consumer.accept(receipt).unwrap();
    consumer.flush().unwrap();

    let cluster = &world.borrow().cluster;
    assert_eq!(cluster.partitions[0].share.start(), 1);
    let throttled = Vec::from_iter(cluster.requests.iter().filter(|it| it.0 == ApiKey::SHARE_FETCH).skip(1));
    let pause_seconds = Vec::from_iter(throttled.windows(2).map(|pair| (pair[1].2 - pair[0].2) / 1000));
    assert_eq!(pause_seconds, [11, 22, 44, 88, 176]);
}

#[test]
fn an_earlier_pause_costs_a_fast_worker_no_delivery() {
    let (mut world, mut writer) = (World::new(0, 1), Writer::new(Codec::None));
    world.cluster.create(Topic::new(TOPIC, 1));
    let (world, config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
    let mut memory = Memory::on_heap(4 << 20);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    for _ in 0..2 {
        writer.write(&mut world.borrow_mut(), 0, 10);
        for _ in 0..10 {
            let receipt = consumer.recv_timeout(Duration::from_secs(20)).unwrap().unwrap().receipt;
            assert_eq!(receipt.delivery_count(), 1);
            consumer.accept(receipt).unwrap();
        }
        consumer.run_for(Duration::from_millis(LOCK_MS)).unwrap();
    }
}

type Worker<'a, 'm> = ShareConsumer<'m, Wire<'a>>;

/// Runs a case with the manual's memory, on one batch of `count` records.
fn with_jobs(
    count: i64,
    change: impl FnOnce(&mut World, &mut ShareConfig<'_>),
    case: impl FnOnce(&RefCell<World>, &mut Worker<'_, '_>),
) {
    let (mut world, mut config) = (World::new(0, 1), ShareConfig::new("broker-0", "group", &[TOPIC]));
    world.cluster.create(Topic::new(TOPIC, 1));
    Writer::new(Codec::None).write(&mut world, 0, count);
    change(&mut world, &mut config);
    let (world, mut memory) = (RefCell::new(world), Memory::on_heap(4 << 20));
    case(&world, &mut ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap());
}

fn next(worker: &mut Worker<'_, '_>) -> Option<(i64, Receipt)> {
    worker.recv_timeout(Duration::from_secs(20)).unwrap().map(|job| (job.offset, job.receipt))
}

#[test]
fn accepts_leave_before_the_next_job_unless_jobs_are_short_for_the_link() {
    // The round trip is 5 ms here.
    for (job_ms, is_each_sent) in [(0, false), (1, false), (5, true), (7, true), (150, true)] {
        with_jobs(
            100,
            |_, _| (),
            |world, worker| {
                let mut unsent = 0;
                while let Some((offset, receipt)) = next(worker) {
                    unsent = unsent.max(offset - world.borrow().cluster.partitions[0].share.start());
                    pass(world, job_ms);
                    worker.accept(receipt).unwrap();
                }
                assert_eq!(unsent == 0, is_each_sent, "{job_ms} ms");
            },
        );
    }
}

#[test]
fn renew_returns_the_result_of_its_own_receipt() {
    let expired = Err(Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::INVALID_RECORD_STATE));
    with_jobs(
        3,
        |_, _| (),
        |world, worker| {
            let (_, old) = next(worker).unwrap();
            pass(world, LOCK_MS * 2 / 3);
            let (_, new) = next(worker).unwrap();
            pass(world, LOCK_MS * 2 / 3);
            worker.accept(old).unwrap();
            assert_eq!((worker.renew(new), worker.flush()), (Ok(()), expired));
            assert_eq!((worker.renew(old), worker.flush()), (expired, Ok(())));
        },
    );
}

#[test]
fn a_session_that_holds_a_record_is_not_idle() {
    let change = |_: &mut World, config: &mut ShareConfig<'_>| config.client.max_idle_ms = 2000;
    with_jobs(1, change, |world, worker| {
        let (_, receipt) = next(worker).unwrap();
        worker.run_for(Duration::from_secs(10)).unwrap();
        worker.renew(receipt).unwrap();
        pass(world, 10_000);
        worker.accept(receipt).unwrap();
        assert_eq!(worker.flush(), Ok(()));
    });
}

/// Like Kafka 4.1, the broker acquires the whole batch at each delivery, and cannot renew.
#[test]
fn a_batch_that_outlasts_all_its_deliveries_is_still_worked_off() {
    let change = |world: &mut World, config: &mut ShareConfig<'_>| {
        (world.cluster.profile, config.max_records) = (Profile::EarlyShareGroups, 10);
        world.cluster.partitions[0].share.delivery_limit = 5;
    };
    with_jobs(500, change, |world, worker| {
        let mut done = BTreeSet::new();
        while let Some((offset, receipt)) = next(worker) {
            pass(world, LOCK_MS / 80);
            done.insert(offset);
            worker.accept(receipt).unwrap();
        }
        assert!(!world.borrow().cluster.partitions[0].share.archived.is_empty());
        assert_eq!(done.len(), 500);
    });
}

#[test]
fn scattered_last_deliveries_beyond_max_records_all_arrive() {
    let change = |world: &mut World, config: &mut ShareConfig<'_>| {
        (world.cluster.profile, config.max_records) = (Profile::EarlyShareGroups, 10);
        let share = &mut world.cluster.partitions[0].share;
        share.delivery_limit = 2;
        (0..400).step_by(2).for_each(|offset| assert_eq!(share.acquire(RIVAL, offset, 0), Some(1)));
        share.release(RIVAL);
    };
    with_jobs(400, change, |_, worker| {
        let offsets = std::iter::from_fn(|| {
            next(worker).map(|(offset, receipt)| worker.accept(receipt).map(|()| offset).unwrap())
        });
        assert!(offsets.eq(0..400));
    });
}
