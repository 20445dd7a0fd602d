//! `EmbeddedNetwork` on an `embedded-nal-async` stack in which every operation may be pending.

use super::{TOPIC, answer, assert_stored, cluster};
use client_simulation::model;
use embedded_io_async::{ErrorKind, ErrorType, Read, Write};
use embedded_nal_async::{AddrType, Dns, TcpConnect};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::adapters::{Clock, Cluster, Connection, EmbeddedNetwork, NalConnector, Producer, block_on};
use kafka_view_client::cluster::Target;
use kafka_view_client::producer::{Memory, Outcome, ProduceError, ProducerConfig, Record};
use kafka_view_client::{Config, Error, NetworkError, Resource, Time};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::future::{pending, poll_fn};
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use test_support::cases::one_of;
use test_support::rng::Rng;

struct Stack {
    cluster: RefCell<model::Cluster>,
    rng: RefCell<Rng>,
    /// Whether streams behave like TLS: they need a flush, and a canceled write has taken its bytes.
    is_buffered: bool,
    /// Whether writes never complete.
    is_congested: Cell<bool>,
    connections: Cell<usize>,
    cancellations: Cell<usize>,
}

impl Stack {
    fn new(seed: u64, is_buffered: bool) -> Self {
        Stack {
            cluster: cluster(3).into(),
            rng: Rng::new(seed).into(),
            is_buffered,
            is_congested: false.into(),
            connections: 0.into(),
            cancellations: 0.into(),
        }
    }

    fn network<const SOCKETS: usize>(&self) -> EmbeddedNetwork<NalConnector<'_, Self, &Self>, &Self, SOCKETS> {
        let network = EmbeddedNetwork::new(NalConnector::new(self, self), self, [7; 32]);
        if self.is_buffered { network } else { network.unbuffered() }
    }

    fn below(&self, limit: usize) -> usize {
        self.rng.borrow_mut().below(limit)
    }

    async fn delay(&self) {
        poll_fn(|_| if self.below(2) == 0 { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    /// Polls a future, and may drop it at any await point.
    fn attempt<T>(&self, future: impl Future<Output = T>) -> Option<T> {
        let mut future = pin!(future);
        while self.below(60) > 0 {
            if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return Some(value);
            }
        }
        self.cancellations.set(self.cancellations.get() + 1);
        None
    }
}

impl Clock for &Stack {
    fn now(&mut self) -> Time {
        let cluster = self.cluster.borrow();
        Time::new(cluster.now, Some(cluster.unix_ms()))
    }

    async fn sleep_until(&mut self, deadline: u64) {
        poll_fn(|_| {
            let now = self.now().uptime_ms + 1;
            assert!(now < 1_000_000, "the client is stuck");
            self.cluster.borrow_mut().advance(now);
            if now >= deadline { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

impl Dns for Stack {
    type Error = ();

    async fn get_host_by_name(&self, host: &str, kind: AddrType) -> Result<IpAddr, ()> {
        self.delay().await;
        let host = match (host, kind) {
            ("dual-stack", AddrType::IPv4) => "broker-0",
            ("dual-stack", _) => return Ok("2001:db8::1".parse().unwrap()),
            _ => host,
        };
        Ok([192, 0, 2, self.cluster.borrow().node_at(host, 9092).ok_or(())? as u8].into())
    }

    async fn get_host_by_address(&self, _: IpAddr, _: &mut [u8]) -> Result<usize, ()> {
        Err(())
    }
}

impl TcpConnect for Stack {
    type Error = ErrorKind;
    type Connection<'a> = Stream<'a>;

    async fn connect(&self, remote: SocketAddr) -> Result<Stream<'_>, ErrorKind> {
        self.delay().await;
        let IpAddr::V4(ip) = remote.ip() else { return pending().await };
        let id = self.connections.replace(self.connections.get() + 1);
        let broker = model::Connection::new(id, ip.octets()[3].into(), 0);
        Ok(Stream { stack: self, broker, unflushed: Vec::new(), received: VecDeque::new() })
    }
}

struct Stream<'a> {
    stack: &'a Stack,
    broker: model::Connection,
    unflushed: Vec<u8>,
    received: VecDeque<u8>,
}

impl Stream<'_> {
    fn transmit(&mut self) {
        let bytes = std::mem::take(&mut self.unflushed);
        self.received.extend(answer(&mut self.stack.cluster.borrow_mut(), &mut self.broker, &bytes));
    }
}

impl ErrorType for Stream<'_> {
    type Error = ErrorKind;
}

impl Read for Stream<'_> {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, ErrorKind> {
        if self.received.is_empty() {
            return pending().await;
        }
        self.stack.delay().await;
        Ok(std::io::Read::read(&mut self.received, buffer).unwrap())
    }
}

impl Write for Stream<'_> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, ErrorKind> {
        if self.stack.is_congested.get() {
            return pending().await;
        }
        self.stack.delay().await;
        let len = bytes.len().min(1 + self.stack.below(300));
        self.unflushed.extend(&bytes[..len]);
        if self.stack.is_buffered {
            self.stack.delay().await
        } else {
            self.transmit()
        }
        Ok(len)
    }

    async fn flush(&mut self) -> Result<(), ErrorKind> {
        self.transmit();
        self.stack.delay().await;
        Ok(())
    }
}

fn config(bootstrap: &str) -> ProducerConfig<'_> {
    let mut config = ProducerConfig::new(bootstrap);
    config.client.request_buffer_len = 256;
    config
}

fn produce_with_cancellations<const SOCKETS: usize>(stack: &Stack) {
    let config = config("broker-0");
    let mut memory = Memory::<_, SOCKETS>::new(vec![0; SOCKETS * 512 + 1200]);
    let mut confirmed = 0;
    let mut producer = Producer::new(stack.network::<SOCKETS>(), &config, &mut memory)
        .unwrap()
        .on_delivery(|delivery| confirmed += delivery.count());
    for number in (0..200u32).map(u32::to_be_bytes) {
        while stack.attempt(producer.send(TOPIC, Some(&number), &number)).transpose().unwrap().is_none() {}
        if stack.below(20) == 0 {
            assert_eq!(stack.attempt(producer.run_for(Duration::MAX)), None);
        }
    }
    while stack.attempt(producer.flush()).transpose().unwrap().is_none() {}
    assert_stored(&stack.cluster.borrow(), 200);
    assert_eq!(confirmed, 200);
    assert!(stack.cancellations.get() > 5);
}

#[test]
fn canceling_a_producer_neither_loses_nor_repeats_records() {
    for seed in 0..10 / one_of(3_u64) {
        produce_with_cancellations::<1>(&Stack::new(seed, true));
        produce_with_cancellations::<3>(&Stack::new(seed, true));
        let plain = Stack::new(seed, false);
        produce_with_cancellations::<3>(&plain);
        assert_eq!(plain.connections.get(), 3, "unbuffered connections survive");
    }
}

#[test]
fn a_call_never_gets_the_response_of_a_canceled_one() {
    let (stack, config) = (Stack::new(1, false), Config::new("192.0.2.1"));
    let (mut bytes, mut memory) = (vec![0; 20_000], kafka_view_client::cluster::Memory::<_>::new(vec![0; 20_000]));
    let mut connection = Connection::new(stack.network::<1>(), &config, &mut bytes).unwrap();
    let mut cluster = Cluster::new(stack.network::<1>(), &config, &mut memory).unwrap();
    let targets = [(Target::Node(0), 0), (Target::Leader(TOPIC, 1), 1), (Target::Coordinator("group"), 2)];
    for number in 0..600 {
        let (name, (target, node)) = (format!("topic-{number}"), targets[number % 3]);
        let topics = [MetadataRequestTopic::by_name(name.as_str())];
        let request = MetadataRequest::new(&topics);
        let responses = [stack.attempt(connection.call(&request)), stack.attempt(cluster.call(target, &request))];
        for response in responses.into_iter().flatten() {
            assert_eq!(response.unwrap().topics.iter().next().unwrap().name, topics[0].name);
        }
        assert!(responses[1].is_none() || stack.cluster.borrow().requests.last().unwrap().1 == node);
    }
    assert!((50..600).contains(&stack.cancellations.get()));
}

#[test]
fn undelivered_records_are_reported_once() {
    let (stack, config) = (Stack::new(1, false), config("broker-0"));
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut producer = Producer::new(stack.network::<1>(), &config, &mut memory).unwrap();
    let missing = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let record = Record::new(TOPIC, &[0; 4]);
    block_on(async {
        producer.try_send(&record.partition(3)).unwrap();
        let error = producer.run_for(Duration::from_secs(10)).await.unwrap_err();
        assert!(matches!(error, ProduceError::Undelivered { refused: 1, unknown: 0, cause, .. } if cause == missing));
        producer.send_all([record]).await.unwrap();
        producer.flush().await.unwrap();

        let mut outcomes = Vec::new();
        let mut producer = producer.on_delivery(|delivery| {
            outcomes.push(delivery.outcome());
            if outcomes.len() == 1 {
                delivery.send_again();
            }
        });
        producer.try_send(&record.partition(3)).unwrap();
        producer.run_for(Duration::from_secs(10)).await.unwrap();
        assert!(matches!(producer.flush().await, Err(ProduceError::Undelivered { refused: 1, .. })));
        assert_eq!(outcomes, [Outcome::Refused(missing); 2]);
    });
    assert_stored(&stack.cluster.borrow(), 1);
}

#[test]
fn only_records_for_partitions_that_do_not_fit_are_refused() {
    let (stack, config) = (Stack::new(1, false), config("broker-0"));
    let mut memory = Memory::<_, 1, 2>::new([0; 4096]);
    let mut producer = Producer::new(stack.network::<1>(), &config, &mut memory).unwrap();
    let key = |partition| (0..).map(|byte| [byte]).find(|key| partition_for_key(key, 3) == Some(partition)).unwrap();
    for (number, partition) in [(0u32, Some(2)), (1, Some(0)), (99, Some(1)), (2, None), (3, Some(2))] {
        let (value, key) = (number.to_be_bytes(), partition.map(key));
        let record = Record::new(TOPIC, &value);
        producer.try_send(&key.as_ref().map_or(record, |key| record.key(key))).unwrap();
    }
    let Err(ProduceError::Undelivered { refused: 1, cause: full, .. }) = block_on(producer.flush()) else {
        panic!("one record should be refused")
    };
    assert!(matches!(full, Error::TooSmall { resource: Resource::Partitions, needed: 3, .. }));
    assert_eq!(producer.try_send(&Record::new(TOPIC, b"").partition(1)), Err(full));
    for number in (4..200u32).map(u32::to_be_bytes) {
        block_on(producer.send(TOPIC, None, &number)).unwrap();
    }
    block_on(producer.flush()).unwrap();
    assert_stored(&stack.cluster.borrow(), 200);
}

#[test]
fn records_for_a_deleted_topic_are_refused() {
    let (stack, mut config) = (Stack::new(1, false), config("broker-0"));
    config.delivery_timeout_ms = Some(3000);
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut producer = Producer::new(stack.network::<1>(), &config, &mut memory).unwrap();
    let mut send = || {
        producer.try_send(&Record::new(TOPIC, b"")).unwrap();
        block_on(producer.flush())
    };
    send().unwrap();
    stack.cluster.borrow_mut().partitions.iter_mut().for_each(|partition| partition.topic.name = "other");
    assert!(matches!(send(), Err(ProduceError::Undelivered { unknown: 1, .. })));
    assert!(matches!(send(), Err(ProduceError::Undelivered { refused: 1, .. })));
}

#[test]
fn a_missing_append_time_fails_no_call() {
    let (stack, mut config) = (Stack::new(1, false), config("broker-0"));
    config.log_append_time = true;
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut producer = Producer::new(stack.network::<1>(), &config, &mut memory).unwrap();
    producer.try_send(&Record::new(TOPIC, b"")).unwrap();
    assert_eq!(block_on(producer.flush()), Ok(()));
}

#[test]
fn the_last_error_ends_with_the_outage() {
    let (stack, config) = (Stack::new(1, false), config("broker-0"));
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut producer = Producer::new(stack.network::<1>(), &config, &mut memory).unwrap();
    producer.try_send(&Record::new(TOPIC, b"")).unwrap();
    for is_up in [false, true] {
        stack.cluster.borrow_mut().nodes[0].is_up = is_up;
        block_on(producer.run_for(Duration::from_secs(3))).unwrap();
        assert_eq!(producer.machine().last_error().is_none(), is_up);
    }
}

#[test]
fn connect_names_the_cause_of_an_outage() {
    for (bootstrap, cause) in [("nowhere", NetworkError::Resolve), ("[2001:db8::1]", NetworkError::TimedOut)] {
        let (stack, config) = (Stack::new(1, false), config(bootstrap));
        let mut memory = Memory::<_>::new([0; 4096]);
        assert_eq!(block_on(Producer::connect(stack.network::<1>(), &config, &mut memory)).err(), Some(cause.into()));
    }
}

#[test]
fn an_ipv6_address_does_not_reach_a_stack_without_ipv6() {
    let (stack, config) = (Stack::new(1, false), config("[2001:db8::1]"));
    let network = EmbeddedNetwork::<_, _>::new(NalConnector::new(&stack, &stack).ipv4_only(), &stack, [7; 32]);
    let mut memory = Memory::<_>::new([0; 4096]);
    assert_eq!(block_on(Producer::connect(network, &config, &mut memory)).err(), Some(NetworkError::Resolve.into()));
}

#[test]
fn ipv4_is_tried_when_ipv6_fails() {
    let (stack, mut config) = (Stack::new(1, false), config("dual-stack"));
    config.client.connect_timeout_ms = 1000;
    let mut memory = Memory::<_>::new([0; 4096]);
    block_on(Producer::connect(stack.network::<1>(), &config, &mut memory)).unwrap();
}

#[test]
fn flush_ends_on_time_while_a_connect_or_write_is_pending() {
    for bootstrap in ["[2001:db8::1]", "broker-0"] {
        let (stack, mut config) = (Stack::new(1, false), config(bootstrap));
        config.delivery_timeout_ms = Some(3000);
        let mut memory = Memory::<_>::new([0; 4096]);
        let mut producer = Producer::new(stack.network::<1>(), &config, &mut memory).unwrap();
        for is_congested in [false, true] {
            stack.is_congested.set(is_congested);
            let start = stack.cluster.borrow().now;
            producer.try_send(&Record::new(TOPIC, b"").partition(0)).unwrap();
            assert_eq!(block_on(producer.flush()).is_ok(), bootstrap == "broker-0" && !is_congested);
            let elapsed = stack.cluster.borrow().now - start;
            assert!(elapsed < 3050, "{elapsed} ms");
        }
    }
}
