//! A share worker that spends seconds between its calls.

use super::TOPIC;
use super::wire::{Wire, pass};
use client_simulation::model::{LOCK_MS, Topic};
use client_simulation::{World, writer::Writer};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::share::{AcknowledgeType, Memory, ShareConfig};
use std::cell::RefCell;
use std::time::Duration;

#[test]
fn a_slow_worker_stays_in_touch_and_acquires_less() {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    Writer::new(Codec::None).write(&mut world, 0, 100);
    let (world, config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
    let mut memory: Memory<'_, _> = Memory::new(vec![0; 1 << 20]);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    // Each job is longer than the heartbeat interval, and the locks would expire during the third.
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
    assert_eq!(world.borrow().cluster.partitions[0].share.acquired[100..], [(2, 2), (3, 2), (4, 2)]);
}

#[test]
fn a_job_that_is_shorter_than_a_lock_is_done_once_and_in_time() {
    for (brokers, percent) in [1, 3].into_iter().flat_map(|brokers| [7, 22, 30, 45, 60, 85].map(|it| (brokers, it))) {
        let mut world = World::new(0, brokers);
        world.cluster.create(Topic::new(TOPIC, brokers as i32));
        (0..brokers).for_each(|partition| Writer::new(Codec::None).write(&mut world, partition, 30));
        let (world, config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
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
