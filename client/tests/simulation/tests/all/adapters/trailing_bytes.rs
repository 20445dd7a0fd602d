//! Responses with bytes after their body, which Kafka's clients ignore. The random schedules have them too.

use super::TOPIC;
use super::wire::Wire;
use client_simulation::World;
use client_simulation::model::{PASSWORD, Topic, USER};
use kafka_view::events::Next;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view_client::blocking::{Connection, Consumer, Producer};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::producer::{self, ProducerConfig, Record};
use kafka_view_client::{Config, Sasl};
use std::cell::RefCell;
use std::time::Duration;

fn world(trailing_len: usize) -> RefCell<World> {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    world.cluster.sasl_lifetime_ms = Some(0);
    world.cluster.trailing_len = trailing_len;
    RefCell::new(world)
}

fn config() -> Config<'static> {
    let mut config = Config::new("broker-0");
    config.sasl = Some(Sasl::plain(USER, PASSWORD));
    config
}

#[test]
fn a_record_is_produced_and_consumed() {
    for trailing_len in [1, 300] {
        let world = world(trailing_len);
        let mut producer_config = ProducerConfig::new("");
        producer_config.client = config();
        let mut memory = producer::Memory::on_heap(1 << 20);
        let mut producer = Producer::connect(Wire::new(&world), &producer_config, &mut memory).unwrap();
        let now = world.borrow().cluster.unix_ms();
        producer.send_record(&Record::new(TOPIC, b"21.5").timestamp(now)).unwrap();
        producer.flush().unwrap();

        let mut consumer_config = ConsumerConfig::new("");
        consumer_config.client = config();
        let mut memory = consumer::Memory::on_heap(4 << 20);
        let mut consumer = Consumer::new(Wire::new(&world), &consumer_config, &mut memory).unwrap();
        consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
        assert_eq!(consumer.recv_timeout(Duration::from_secs(5)).unwrap().unwrap().value, Some(&b"21.5"[..]));
        assert_eq!(consumer.machine().last_error(), None);
    }
}

#[test]
fn whole_and_chunked_calls_end_with_the_body() {
    let world = world(1);
    let config = config();
    let mut memory = vec![0; config.request_buffer_len + 1000];
    let mut connection = Connection::connect(Wire::new(&world), &config, &mut memory).unwrap();
    let topics = [MetadataRequestTopic::by_name(TOPIC)];
    let request = MetadataRequest::new(&topics);
    // The second exceeds the window.
    for trailing_len in [1, 5000] {
        world.borrow_mut().cluster.trailing_len = trailing_len;
        let mut events = connection.call_chunked(&request).unwrap();
        loop {
            match events.next(connection.window()).unwrap() {
                Next::More => connection.fill().unwrap(),
                Next::End => break,
                _ => {}
            }
        }
        assert_eq!(events.left(), trailing_len);
        world.borrow_mut().cluster.trailing_len = 1;
        assert_eq!(connection.call(&request).unwrap().topics.len(), 1);
    }
}
