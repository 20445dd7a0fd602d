//! Topics and clients for the tests. Their memory is leaked, so that functions can return them.

use client_simulation::model::Topic;
use kafka_view::ErrorCode;
use kafka_view::compression::Decompressor;
use kafka_view::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, IsolationLevel};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::offset_commit::OffsetCommitRequest;
use kafka_view_client::Config;
use kafka_view_client::adapters::{Blocking, Network, StdNetwork};
use kafka_view_client::blocking::{Cluster, Connection, Consumer, Producer};
use kafka_view_client::cluster::{self, Target};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::producer::{self, ProducerConfig, Record};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;
use test_support::java;

pub const PATIENCE_MS: u64 = 120_000;

/// The distance of each listener's port from the first, as in `tests/kafka/client-cluster.sh`.
#[derive(Clone, Copy)]
pub enum Listener {
    Plain = 0,
    Sasl = 10,
    SaslOverTls = 20,
    Gateway = 30,
}

pub fn leak<T>(value: T) -> &'static mut T {
    Box::leak(Box::new(value))
}

pub fn port() -> u16 {
    java::broker().rsplit_once(':').unwrap().1.parse().unwrap()
}

pub fn config(listener: Listener) -> Config<'static> {
    Config::new(format!("127.0.0.1:{}", port() + listener as u16).leak())
}

/// The path of the brokers' certificate.
pub fn certificate() -> String {
    std::env::var("KAFKA_CERTIFICATE").unwrap()
}

pub fn tcp() -> StdNetwork {
    StdNetwork::new().unwrap()
}

pub fn connection<N: Network + Blocking>(network: N, config: Config<'static>) -> Connection<'static, N> {
    Connection::new(network, leak(config), vec![0; 1 << 16].leak()).unwrap()
}

pub fn producer<N: Network + Blocking>(
    network: N,
    client: Config<'static>,
    change: impl FnOnce(&mut ProducerConfig<'static>),
) -> Producer<'static, N> {
    let config = leak(ProducerConfig::new(""));
    config.client = client;
    change(config);
    Producer::new(network, config, Box::leak(producer::Memory::on_heap(4 << 20))).unwrap()
}

/// A consumer of a whole topic, in a group that is named after it.
pub fn consumer<N: Network + Blocking>(
    network: N,
    client: Config<'static>,
    topic: &'static str,
) -> Consumer<'static, N> {
    let (config, group) = (leak(ConsumerConfig::new("")), &*format!("{topic}-readers").leak());
    if std::env::var("KAFKA_VERSION").is_ok_and(|broker| broker == "kfake") {
        create_group(group);
    }
    config.client = client;
    config.group = Some(group);
    let mut consumer = Consumer::new(network, config, Box::leak(consumer::Memory::on_heap(4 << 20))).unwrap();
    consumer.set_decompressor(leak(Decompressor::new(vec![0; 8 << 20].leak(), 1 << 30)));
    consumer.assign_all(topic, Start::Committed).unwrap();
    consumer
}

/// Commits no offsets. For a group that has never committed, Kafka reports no offsets, but kfake an error.
fn create_group(group: &str) {
    let request = OffsetCommitRequest { group_id: group.into(), ..Default::default() };
    any_broker().call(Target::Coordinator(group), &request).unwrap();
}

pub fn any_broker() -> Cluster<'static, StdNetwork> {
    Cluster::new(tcp(), leak(config(Listener::Plain)), Box::leak(cluster::Memory::on_heap(16 << 20))).unwrap()
}

/// A connection for creating and deleting topics. Kafka forwards such requests to its controller, but kfake does not.
pub fn controller() -> Connection<'static, StdNetwork> {
    let mut any = connection(tcp(), config(Listener::Plain));
    let address = eventually(|| {
        let response = any.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name("none")])).unwrap();
        let broker = response.brokers.iter().find(|broker| broker.node_id == response.controller_id)?;
        Some(format!("{}:{}", broker.host, broker.port))
    });
    connection(tcp(), Config::new(address.leak()))
}

/// Creates a topic, waits for its leaders, and returns its name, which is unique to this run.
pub fn create(topic: Topic) -> &'static str {
    let name = &*format!("{}-{}", topic.name, std::process::id()).leak();
    let limit = topic.max_message_bytes.to_string();
    let configs = [
        ("message.timestamp.type", if topic.log_append_time { "LogAppendTime" } else { "CreateTime" }),
        ("cleanup.policy", if topic.is_compacted { "compact" } else { "delete" }),
        ("max.message.bytes", &limit),
        ("retention.ms", "-1"),
    ];
    let configs = configs.map(|(name, value)| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
        ..Default::default()
    });
    let topics = [CreatableTopic {
        name: name.into(),
        num_partitions: topic.partitions,
        replication_factor: -1,
        configs: (&configs).into(),
        ..Default::default()
    }];
    let mut controller = controller();
    let response = controller.call(&CreateTopicsRequest { topics: (&topics).into(), ..Default::default() }).unwrap();
    assert_eq!(response.topics.iter().next().unwrap().error_code, ErrorCode::NONE);
    let mut consumer = consumer(tcp(), config(Listener::Plain), name);
    let empty = vec![Some(0); topic.partitions as usize];
    eventually(|| (Vec::from_iter(consumer.offsets().ok()?.map(|it| it.end)) == empty).then_some(()));
    name
}

/// The ID and address of the leader of one of a topic's partitions.
pub fn leader(topic: &str) -> (i32, String) {
    let mut connection = connection(tcp(), config(Listener::Plain));
    eventually(|| {
        let response = connection.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(topic)])).unwrap();
        let id = response.topics.iter().flat_map(|topic| topic.partitions).next().map(|it| it.leader_id);
        let broker = response.brokers.iter().find(|broker| Some(broker.node_id) == id)?;
        Some((broker.node_id, format!("{}:{}", broker.host, broker.port)))
    })
}

/// Brokers learn of a new topic some time after the controller has confirmed it.
#[track_caller]
fn eventually<T>(mut ask: impl FnMut() -> Option<T>) -> T {
    for _ in 0..PATIENCE_MS / 100 {
        match ask() {
            Some(answer) => return answer,
            None => std::thread::sleep(std::time::Duration::from_millis(100)),
        }
    }
    panic!("the cluster has named no leader");
}

/// Sends numbers as keys and values.
pub fn send(producer: &mut Producer<'_, impl Network + Blocking>, topic: &str, numbers: Range<u32>) {
    for number in numbers.map(|number| number.to_string()) {
        producer.send_record(&Record::new(topic, number.as_bytes()).key(number.as_bytes())).unwrap();
    }
}

pub fn number(value: Option<&[u8]>) -> u32 {
    std::str::from_utf8(value.unwrap()).unwrap().parse().unwrap()
}

/// Checks that exactly these numbers arrive, in order within each partition.
pub fn expect(consumer: &mut Consumer<'_, impl Network + Blocking>, numbers: Range<u32>) {
    let mut partitions = BTreeMap::<_, Vec<_>>::new();
    for _ in numbers.clone() {
        let record = consumer.recv_timeout(Duration::from_millis(PATIENCE_MS)).unwrap().expect("a record is missing");
        partitions.entry(record.partition).or_default().push(number(record.value));
    }
    assert!(consumer.recv_timeout(Duration::from_millis(700)).unwrap().is_none());
    assert!(partitions.values().all(|numbers| numbers.is_sorted()));
    let mut all: Vec<_> = partitions.into_values().flatten().collect();
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(numbers));
}

/// Produces to three leaders, consumes and commits. A second consumer then resumes.
pub fn round_trip<N: Network + Blocking>(name: &'static str, network: impl Fn() -> N, client: Config<'static>) {
    let topic = create(Topic::new(name, 3));
    let mut producer = producer(network(), client, |config| config.batch_size = 2000);
    for numbers in [0..3000, 3000..3100] {
        send(&mut producer, topic, numbers.clone());
        producer.flush().unwrap();
        let mut consumer = consumer(network(), client, topic);
        expect(&mut consumer, numbers);
        consumer.commit().unwrap();
    }
}

/// Runs commands of `tests/kafka/java/Peer.java`, and returns the lines that they print.
pub fn java_peer(commands: &[String]) -> Vec<String> {
    java::answers("Peer.java", commands).lines().map(String::from).collect()
}

pub struct Batch {
    pub codec: u8,
    pub producer_id: i64,
    pub epoch: i16,
    pub sequence: i32,
}

/// The batches in a topic's first partition.
pub fn batches(topic: &str) -> Vec<Batch> {
    let mut cluster = any_broker();
    let partitions = [FetchPartition::new(0, 0)];
    let topics = [FetchTopic { topic: topic.into(), partitions: (&partitions).into(), ..Default::default() }];
    let request = FetchRequest::new(IsolationLevel::READ_UNCOMMITTED, &topics);
    let response = cluster.call(Target::Leader(topic, 0), &request).unwrap();
    let partition = response.responses.iter().flat_map(|topic| topic.partitions).next().unwrap();
    Vec::from_iter(partition.records.unwrap().batches().map(Result::unwrap).map(|batch| Batch {
        codec: batch.codec().id(),
        producer_id: batch.producer_id(),
        epoch: batch.producer_epoch(),
        sequence: batch.base_sequence(),
    }))
}
