//! A producer that sends to a healthy topic and to one that refuses its records.

use super::TOPIC;
use super::wire::{Wire, pass};
use client_simulation::World;
use client_simulation::model::Topic;
use kafka_view_client::blocking::Producer;
use kafka_view_client::producer::{Memory, ProduceError, ProducerConfig, Record};
use std::cell::RefCell;
use std::time::Duration;

const AUDIT: &str = "audit";

/// A producer whose sends to the healthy topic have read the refusal of one record for `AUDIT`. The latest was in this millisecond,
/// so no step is due.
fn after_a_refusal() -> Producer<'static, Wire<'static>> {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    world.cluster.create(Topic { max_message_bytes: 10, ..Topic::new(AUDIT, 1) });
    let world = Box::leak(Box::new(RefCell::new(world)));
    let config = Box::leak(Box::new(ProducerConfig::new("broker-0")));
    let mut producer = Producer::new(Wire::new(world), config, Box::leak(Memory::on_heap(1 << 20))).unwrap();
    producer.send(AUDIT, None, b"refused").unwrap();
    for _ in 0..50 {
        pass(world, 100);
        producer.send(TOPIC, None, b"healthy").unwrap();
    }
    producer
}

#[track_caller]
fn assert_one_refusal(result: Result<(), ProduceError>, is_send: bool) {
    let error = result.unwrap_err();
    let ProduceError::Undelivered { refused: 1, unknown: 0, is_from_send, .. } = error else { panic!("{error}") };
    assert_eq!(is_from_send, is_send);
    assert_eq!(error.to_string().starts_with("this record was not queued"), is_send, "{error}");
}

#[test]
fn a_send_to_the_failing_topic_returns_the_failure_once_and_queues_nothing() {
    let mut producer = after_a_refusal();
    assert_one_refusal(producer.send(AUDIT, None, b"dropped"), true);
    assert_eq!(producer.flush(), Ok(()));
    assert_eq!(producer.send(AUDIT, None, b"refused"), Ok(()));
    assert_one_refusal(producer.flush(), false);
}

#[test]
fn send_all_stops_at_the_first_record_for_the_failing_topic() {
    let mut producer = after_a_refusal();
    let mut records = [TOPIC, TOPIC, AUDIT, TOPIC].map(|topic| Record::new(topic, b"")).into_iter();
    assert_one_refusal(producer.send_all(&mut records), true);
    assert_eq!(records.len(), 1);
}

#[test]
fn flush_and_run_for_return_the_failure_of_any_topic() {
    assert_one_refusal(after_a_refusal().flush(), false);
    assert_one_refusal(after_a_refusal().flush_timeout(Duration::ZERO).map(drop), false);
    assert_one_refusal(after_a_refusal().run_for(Duration::ZERO), false);
}
