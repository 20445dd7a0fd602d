//! Blocking clients after a failed call.

use super::wire::Wire;
use client_simulation::World;
use client_simulation::model::{Profile, Topic};
use kafka_view::ApiKey;
use kafka_view_client::blocking::{Producer, ShareConsumer};
use kafka_view_client::producer::{self, ProducerConfig};
use kafka_view_client::share::{self, ShareConfig};
use kafka_view_client::{Error, Invalid, NetworkError};
use std::{cell::RefCell, time::Duration};

#[test]
fn a_producer_connects_at_the_second_attempt_and_returns_its_bytes() {
    let (world, config) = (RefCell::new(World::new(0, 1)), ProducerConfig::new("broker-0"));
    let mut bytes = vec![0; config.memory_len(1, 6, 100)];
    for _ in 0..2 {
        let mut memory = producer::Memory::<_>::new(&mut bytes);
        let mut producer = Producer::new(Wire::new(&world), &config, &mut memory).unwrap();
        for result in [Err(NetworkError::Refused.into()), Ok(())] {
            world.borrow_mut().cluster.nodes[0].is_up = result.is_ok();
            assert_eq!(producer.ready(), result);
        }
    }
}

#[test]
fn a_share_consumer_stops_running_at_a_permanent_error() {
    let (world, config) = (RefCell::new(World::new(0, 1)), ShareConfig::new("broker-0", "group", &["t"]));
    world.borrow_mut().cluster.profile = Profile::EventHubs;
    let mut memory = share::Memory::on_heap(4 << 20);
    assert_eq!(size_of_val(&memory), size_of::<usize>());
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    assert_eq!(consumer.run_for(Duration::from_secs(60)), Err(Error::Unsupported(ApiKey::SHARE_GROUP_HEARTBEAT)));
}

#[test]
fn a_share_consumer_is_ready_once_its_group_has_a_start_offset() {
    let world = RefCell::new(World::new(0, 1));
    world.borrow_mut().cluster.group.start_offset = None;
    let config = ShareConfig::new("broker-0", "group", &["t"]);
    world.borrow_mut().cluster.create(Topic::new("t", 1));
    let mut memory = share::Memory::<_>::new(vec![0; config.memory_len(2, 1000)]);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    let refusal = Error::from(Invalid::StartOffset);
    assert_eq!(consumer.ready(), Err(refusal));
    assert_eq!(consumer.recv().unwrap_err(), refusal.into());
    assert_eq!(consumer.run_for(Duration::from_secs(60)), Err(refusal));
    world.borrow_mut().cluster.group.start_offset = Some("earliest");
    assert_eq!(consumer.ready(), Ok(()));
}
