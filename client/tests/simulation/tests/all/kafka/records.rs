//! Producing and consuming, with Kafka's Java client on the other side.

use super::setup::{Listener::*, *};
use client_simulation::model::Topic;
use kafka_view::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use kafka_view::records::RecordHeader;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::consumer::{self, ConsumeError, ConsumerConfig, Start};
use kafka_view_client::producer::{self, Compression, ProduceError, ProducerConfig, Record};
use kafka_view_client::{Error, blocking};
use std::collections::BTreeSet;
use std::time::Duration;

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn three_nodes() {
    round_trip("three-nodes", tcp, config(Plain));
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn through_the_gateway() {
    round_trip("gateway", tcp, config(Gateway));
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn one_socket_and_a_few_kilobytes() {
    let topic = create(Topic::new("small", 4));
    let mut producing = ProducerConfig::new(config(Plain).bootstrap);
    producing.client.request_buffer_len = 512;
    let mut memory = producer::Memory::<_, 1, 4, 1, 3>::new([0; 6000]);
    let mut producer = blocking::Producer::new(tcp(), &producing, &mut memory).unwrap();
    send(&mut producer, topic, 0..1000);
    producer.flush().unwrap();

    // The batches are larger than the consumer's record buffer.
    let mut consuming = ConsumerConfig::new("");
    (consuming.client, consuming.window_len) = (producing.client, 256);
    let mut memory = consumer::Memory::<_, 1, 4, 1, 3>::new([0; 1200]);
    let mut consumer = blocking::Consumer::new(tcp(), &consuming, &mut memory).unwrap();
    consumer.assign_all(topic, Start::Earliest).unwrap();
    expect(&mut consumer, 0..1000);
}

/// Both clients write the same records to a topic each, and read the other one.
#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn codecs_and_partitioner_agree_with_the_java_client() {
    const COUNT: usize = 500;
    let codecs = [
        ("none", None),
        ("gzip", Some(Compression::GZIP)),
        ("snappy", Some(Compression::SNAPPY)),
        ("lz4", Some(Compression::LZ4)),
        ("zstd", Some(Compression::ZSTD)),
    ];
    let (ours, theirs) = (create(Topic::new("ours", 7)), create(Topic::new("theirs", 7)));
    let mut commands = Vec::new();
    for (name, compression) in codecs {
        let mut producer = producer(tcp(), config(Plain), |config| config.compression = compression);
        for number in 0..COUNT {
            let (key, value) = (format!("{number}é").repeat(number % 7), name.repeat(number));
            let headers = [RecordHeader::new(name, None)];
            let record = Record::new(ours, value.as_bytes()).key(key.as_bytes()).headers(&headers);
            producer.send_record(&record.timestamp(number as i64)).unwrap();
        }
        producer.flush().unwrap();
        commands.push(format!("produce {theirs} {name} {COUNT}"));
    }
    commands.push(format!("consume {ours}"));
    let mut read_by_java = java_peer(&commands);

    let mut consumer = consumer(tcp(), config(Plain), theirs);
    let mut read_by_us = Vec::from_iter((0..codecs.len() * COUNT).map(|_| {
        let record = consumer.recv_timeout(Duration::from_millis(PATIENCE_MS)).unwrap().unwrap();
        let [key, value] = [record.key, record.value].map(|bytes| String::from_utf8_lossy(bytes.unwrap()));
        let header = record.headers.iter().next().unwrap().key;
        format!("{} {} {} {key} {header} {value}", record.partition, record.offset, record.timestamp)
    }));
    read_by_java.sort();
    read_by_us.sort();
    assert_eq!(read_by_us.len(), read_by_java.len());
    read_by_us.iter().zip(&read_by_java).for_each(|(ours, theirs)| assert_eq!(ours, theirs));
    assert_eq!(stored_codecs(ours), BTreeSet::from([0, 1, 2, 3, 4]));
}

/// The codecs of the batches in a topic's first partition.
fn stored_codecs(topic: &str) -> BTreeSet<u8> {
    batches(topic).iter().map(|batch| batch.codec).collect()
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn aborted_transactions_are_left_out() {
    let topic = create(Topic::new("transactions", 3));
    java_peer(&[format!("transact {topic} 100")]);
    expect(&mut consumer(tcp(), config(Plain), topic), 0..100);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_large_batch_is_split_and_a_large_record_refused() {
    let topic = create(Topic { max_message_bytes: 500, ..Topic::new("large", 1) });
    let mut producer = producer(tcp(), config(Plain), |config| config.linger_ms = 60_000);
    send(&mut producer, topic, 0..100);
    producer.send(topic, None, &[0; 500]).unwrap();
    send(&mut producer, topic, 100..200);
    let Err(ProduceError::Undelivered { refused: 1, unknown: 0, cause, .. }) = producer.flush() else { panic!() };
    assert_eq!(cause, Error::Broker(ApiKey::PRODUCE, ErrorCode::MESSAGE_TOO_LARGE));
    producer.flush().unwrap();
    expect(&mut consumer(tcp(), config(Plain), topic), 0..200);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_position_out_of_range_is_reported_and_reset() {
    let topic = create(Topic::new("out-of-range", 1));
    let mut producer = producer(tcp(), config(Plain), |_| ());
    send(&mut producer, topic, 0..10);
    producer.flush().unwrap();
    let mut consumer = consumer(tcp(), config(Plain), topic);
    expect(&mut consumer, 0..10);
    consumer.assign(topic, 0, Start::Offset(99)).unwrap();
    assert!(matches!(
        consumer.recv_timeout(Duration::from_millis(PATIENCE_MS)),
        Err(ConsumeError::OutOfRange { offset: 99, .. })
    ));
    expect(&mut consumer, 0..10);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_topic_recreated_between_two_calls_is_read_from_its_start() {
    let create_with = |numbers| {
        let (topic, mut producer) = (create(Topic::new("recreated", 1)), producer(tcp(), config(Plain), |_| ()));
        send(&mut producer, topic, numbers);
        producer.flush().unwrap();
        topic
    };
    let topic = create_with(0..3);
    let [mut reader, mut committer] = [(); 2].map(|()| consumer(tcp(), config(Plain), topic));
    expect(&mut reader, 0..3);
    expect(&mut committer, 0..3);
    let mut admin = controller();
    let topics = [DeleteTopicState { name: Some(topic.into()), ..Default::default() }];
    admin.call(&DeleteTopicsRequest { topics: (&topics).into(), timeout_ms: 30_000, ..Default::default() }).unwrap();
    create_with(10..16);

    assert!(matches!(
        reader.recv_timeout(Duration::from_millis(PATIENCE_MS)),
        Err(ConsumeError::OutOfRange { offset: 3, .. })
    ));
    expect(&mut reader, 10..16);
    if admin.machine().versions(ApiKey::OFFSET_COMMIT).contains(&10) {
        assert_eq!(committer.commit(), Err(Error::Broker(ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_TOPIC_ID)));
    }
}
