//! More partitions and topics than the const parameters of `Memory::on_heap` name.

use super::setup::{
    Listener::Plain, PATIENCE_MS, any_broker, config, consumer, create, expect, number, producer, send, tcp,
};
use client_simulation::model::Topic;
use kafka_view::ErrorCode;
use kafka_view::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use kafka_view_client::cluster::Target;
use kafka_view_client::consumer::Start;
use std::time::Duration;

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn the_clients_use_70_topics_beside_one_with_500_partitions() {
    let wide = create(Topic::new("wide", 500));
    let narrow = Vec::from_iter((0..70).map(|number| create(Topic::new(format!("narrow-{number}").leak(), 1))));

    let mut producer = producer(tcp(), config(Plain), |_| ());
    send(&mut producer, wide, 0..10_000);
    narrow.iter().zip(0..).for_each(|(topic, number)| send(&mut producer, topic, number..number + 1));
    producer.flush().unwrap();

    let mut consumer = consumer(tcp(), config(Plain), wide);
    expect(&mut consumer, 0..10_000);
    narrow.iter().for_each(|topic| consumer.assign_all(topic, Start::Committed).unwrap());
    for _ in &narrow {
        let record = consumer.recv_timeout(Duration::from_millis(PATIENCE_MS)).unwrap().expect("a record is missing");
        assert_eq!(record.topic, narrow[number(record.value) as usize]);
    }
    consumer.commit().unwrap();
    let offsets = Vec::from_iter(consumer.offsets().unwrap().map(|it| (it.end > Some(0), it.lag())));
    assert_eq!(offsets, [(true, Some(0)); 570]);

    // Only a partition's leader answers this without an error.
    let mut cluster = any_broker();
    for (topic, partition_index) in narrow.iter().map(|topic| (*topic, 0)).chain((0..500).map(|index| (wide, index))) {
        let partitions = [ListOffsetsPartition { partition_index, timestamp: -1, ..Default::default() }];
        let topics = [ListOffsetsTopic { name: topic.into(), partitions: (&partitions).into(), ..Default::default() }];
        let request = ListOffsetsRequest { replica_id: -1, topics: (&topics).into(), ..Default::default() };
        let response = cluster.call(Target::Leader(topic, partition_index), &request).unwrap();
        let answer = response.topics.iter().flat_map(|topic| topic.partitions).next().unwrap();
        assert_eq!((answer.error_code, answer.offset > 0), (ErrorCode::NONE, true));
    }
}
