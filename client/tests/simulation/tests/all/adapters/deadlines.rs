//! Calls with a time limit, on a device whose connects and writes wait for a silent link.

use super::wire::pass;
use super::{TOPIC, answer, assert_stored};
use client_simulation::World;
use client_simulation::model::{Connection, Topic};
use client_simulation::storage::Drive;
use embedded_io_async::{ErrorKind, ErrorType, Read, Write};
use kafka_view_client::adapters::{Blocking, Clock, Connector, EmbeddedNetwork};
use kafka_view_client::blocking::{Consumer, GroupConsumer, Outbox, Producer, ShareConsumer};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::group::{self, GroupConfig};
use kafka_view_client::outbox::{Geometry, Medium, Obstacle, OutboxConfig, OutboxError};
use kafka_view_client::producer::{self, Flushed, ProducerConfig, Record};
use kafka_view_client::share::{self, ShareConfig};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::future::{pending, poll_fn};
use std::task::Poll;
use std::time::Duration;

const LIMITS: [Duration; 2] = [Duration::ZERO, Duration::from_millis(300)];
const CONNECT_TIMEOUT_MS: u64 = 10_000;

/// Lets a client learn the brokers, so that it has another to try after each failure.
const WARM_UP: Duration = Duration::from_secs(2);

/// What the clock's steps add to a call.
const SLACK_MS: u64 = 50;

struct Device {
    world: RefCell<World>,
    /// How long a connect takes, unless its node is silent.
    connect_ms: u64,
    /// How long a write of up to 100 bytes takes.
    write_ms: Cell<u64>,
    /// The time at which each connect started.
    attempts: RefCell<Vec<u64>>,
}

impl Device {
    /// Node N leads partition N.
    fn new(nodes: usize) -> Self {
        let mut world = World::new(0, nodes);
        world.cluster.create(Topic::new(TOPIC, nodes as i32));
        Device { world: world.into(), connect_ms: 0, write_ms: 0.into(), attempts: RefCell::default() }
    }

    /// Ends the connections to a node, and leaves new ones unanswered.
    fn silence(&self, node: usize) {
        self.world.borrow_mut().cluster.nodes[node].is_up = false;
    }

    fn network<const SOCKETS: usize>(&self) -> EmbeddedNetwork<&Self, &Self, SOCKETS> {
        EmbeddedNetwork::new(self, self, [7; 32])
    }

    fn uptime(&self) -> u64 {
        self.world.borrow().now()
    }

    /// The timer that races with it moves the clock.
    async fn delay(&self, ms: u64) {
        let until = self.uptime() + ms;
        poll_fn(|_| if self.uptime() >= until { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    fn time(&self, call: impl FnOnce()) -> u64 {
        let start = self.uptime();
        call();
        self.uptime() - start
    }

    /// Silences all nodes, and repeats a call with each limit. It has to keep trying, but only one connect may outlast
    /// the limit.
    fn check_outage(&self, mut call: impl FnMut(Duration)) {
        (0..3).for_each(|node| self.silence(node));
        for limit in LIMITS {
            self.attempts.borrow_mut().clear();
            for _ in 0..12 {
                let deadline = self.uptime() + limit.as_millis() as u64;
                call(limit);
                assert!(self.attempts.borrow().iter().all(|at| *at <= deadline), "{:?} {deadline}", self.attempts);
                assert!(self.uptime() <= deadline + CONNECT_TIMEOUT_MS + SLACK_MS);
                pass(&self.world, 700);
            }
            assert!(self.attempts.borrow().len() >= 3, "{limit:?}: {:?}", self.attempts);
        }
    }
}

impl Blocking for &Device {}

impl Clock for &Device {
    fn now(&mut self) -> Time {
        self.world.borrow().time()
    }

    async fn sleep_until(&mut self, deadline_ms: u64) {
        poll_fn(|_| {
            if self.uptime() >= deadline_ms {
                return Poll::Ready(());
            }
            pass(&self.world, 5);
            Poll::Pending
        })
        .await;
    }
}

impl<'a> Connector for &'a Device {
    type Stream = Stream<'a>;

    async fn connect(&mut self, socket: usize, address: Address<'_>) -> Result<Stream<'a>, NetworkError> {
        self.attempts.borrow_mut().push(self.uptime());
        let node = self.world.borrow().cluster.node_at(address.host, address.port);
        let Some(node) = node else { return pending().await };
        self.delay(self.connect_ms).await;
        Ok(Stream { device: self, broker: Connection::new(socket, node, 0), received: VecDeque::new() })
    }
}

struct Stream<'a> {
    device: &'a Device,
    broker: Connection,
    received: VecDeque<u8>,
}

impl ErrorType for Stream<'_> {
    type Error = ErrorKind;
}

impl Read for Stream<'_> {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, ErrorKind> {
        if !self.device.world.borrow().cluster.nodes[self.broker.node as usize].is_up {
            return Err(ErrorKind::ConnectionReset);
        }
        if self.received.is_empty() {
            return pending().await;
        }
        Ok(std::io::Read::read(&mut self.received, buffer).unwrap())
    }
}

impl Write for Stream<'_> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, ErrorKind> {
        self.device.delay(self.device.write_ms.get()).await;
        let bytes = &bytes[..bytes.len().min(100)];
        self.received.extend(answer(&mut self.device.world.borrow_mut().cluster, &mut self.broker, bytes));
        Ok(bytes.len())
    }

    async fn flush(&mut self) -> Result<(), ErrorKind> {
        Ok(())
    }
}

fn producer_config() -> ProducerConfig<'static> {
    let mut config = ProducerConfig::new("broker-0");
    config.delivery_timeout_ms = None;
    config
}

#[test]
fn a_producer_starts_no_connection_after_its_deadline() {
    let device = Device::new(3);
    let config = producer_config();
    let mut memory = producer::Memory::<_>::new(vec![0; 1 << 16]);
    let mut producer = Producer::new(device.network::<1>(), &config, &mut memory).unwrap();
    producer.try_send(&Record::new(TOPIC, b"")).unwrap();
    producer.flush().unwrap();
    for partition in 0..3 {
        producer.try_send(&Record::new(TOPIC, b"").partition(partition)).unwrap();
    }
    device.check_outage(|limit| producer.run_for(limit).unwrap());
}

#[test]
fn a_partition_consumer_starts_no_connection_after_its_deadline() {
    let device = Device::new(3);
    let config = ConsumerConfig::new("broker-0");
    let mut memory = consumer::Memory::<_>::new(vec![0; 1 << 20]);
    let mut consumer = Consumer::new(device.network::<1>(), &config, &mut memory).unwrap();
    consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
    assert!(consumer.recv_timeout(WARM_UP).unwrap().is_none());
    device.check_outage(|limit| assert!(consumer.recv_timeout(limit).unwrap().is_none()));
}

#[test]
fn a_group_consumer_starts_no_connection_after_its_deadline() {
    let device = Device::new(3);
    let config = GroupConfig::new("broker-0", "group", &[TOPIC]);
    let mut memory = group::Memory::<_>::new(vec![0; 1 << 20]);
    let mut consumer = GroupConsumer::new(device.network::<1>(), &config, &mut memory).unwrap();
    assert!(consumer.recv_timeout(WARM_UP).unwrap().is_none());
    device.check_outage(|limit| assert!(consumer.recv_timeout(limit).unwrap().is_none()));
    device.check_outage(|limit| consumer.run_for(limit).unwrap());
}

#[test]
fn a_share_consumer_starts_no_connection_after_its_deadline() {
    let device = Device::new(3);
    let config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    let mut memory = share::Memory::<_>::new(vec![0; 1 << 20]);
    let mut consumer = ShareConsumer::new(device.network::<2>(), &config, &mut memory).unwrap();
    assert!(consumer.recv_timeout(WARM_UP).unwrap().is_none());
    device.check_outage(|limit| assert!(consumer.recv_timeout(limit).unwrap().is_none()));
    device.check_outage(|limit| consumer.run_for(limit).unwrap());
}

#[test]
fn an_outbox_starts_no_connection_after_its_deadline() {
    let device = Device::new(3);
    let drive = Drive::new(Geometry::new(Medium::Flash, 8, 4096, 8), 0);
    let config = OutboxConfig::new("broker-0");
    let mut memory = producer::Memory::<_>::new(vec![0; 2 << 20]);
    let mut outbox = Outbox::open(drive, device.network::<1>(), &config, &mut memory).unwrap();
    outbox.send(TOPIC, None, b"21.5").unwrap();
    outbox.flush().unwrap();
    outbox.send(TOPIC, None, b"21.6").unwrap();
    outbox.sync().unwrap();
    device.check_outage(|limit| outbox.run_for(limit).unwrap());
}

#[test]
fn settle_reports_once_the_records_that_an_outbox_has_discarded() {
    let device = Device::new(1);
    let drive = Drive::new(Geometry::new(Medium::Flash, 8, 4096, 8), 0);
    let config = OutboxConfig::new("broker-0");
    let mut memory = producer::Memory::<_>::new(vec![0; 2 << 20]);
    let mut outbox = Outbox::open(drive, device.network::<1>(), &config, &mut memory).unwrap();
    let from_the_future = Record::new(TOPIC, b"refused").timestamp(i64::MAX);
    outbox.send_record(&from_the_future).unwrap();
    outbox.send(TOPIC, None, &0u32.to_be_bytes()).unwrap();
    outbox.run_for(WARM_UP).unwrap();
    assert_stored(&device.world.borrow().cluster, 1);
    assert!(matches!(outbox.settle(WARM_UP), Err(OutboxError::Refused { records: 1, .. })));
    assert_eq!(outbox.settle(WARM_UP), Ok(true));

    // A handler has the record, so nothing is discarded.
    let mut outbox = outbox.on_refusal(|_, _| ());
    outbox.send_record(&from_the_future).unwrap();
    outbox.run_for(WARM_UP).unwrap();
    assert_eq!((outbox.settle(WARM_UP), outbox.status().refused), (Ok(true), 2));
}

#[test]
fn a_flush_ends_at_its_timeout_and_the_next_wake_has_no_outage() {
    let device = Device::new(1);
    let drive = Drive::new(Geometry::new(Medium::Flash, 8, 4096, 8), 0);
    let config = OutboxConfig::new("broker-0");
    let mut memory = producer::Memory::<_>::new(vec![0; 2 << 20]);
    let mut outbox = Outbox::open(drive, device.network::<1>(), &config, &mut memory).unwrap();
    device.silence(0);
    outbox.send(TOPIC, None, &0u32.to_be_bytes()).unwrap();
    let elapsed = device.time(|| assert_eq!(outbox.flush_timeout(LIMITS[1]), Ok(Flushed::TimedOut)));
    assert!((300..=300 + SLACK_MS).contains(&elapsed), "{elapsed} ms");
    assert!(matches!(outbox.status().obstacle, Some(Obstacle::Outage(_))));
    outbox.disconnect();
    assert_eq!(outbox.status().obstacle, None);

    // The uptime stands still during the sleep, so a backoff would show.
    device.world.borrow_mut().cluster.nodes[0].is_up = true;
    assert_eq!(device.time(|| assert_eq!(outbox.flush_timeout(LIMITS[1]), Ok(Flushed::All))), 0);

    device.write_ms.set(1_000_000);
    outbox.send(TOPIC, None, &1u32.to_be_bytes()).unwrap();
    let elapsed = device.time(|| assert_eq!(outbox.flush_timeout(LIMITS[1]), Ok(Flushed::TimedOut)));
    assert!(elapsed <= 300 + SLACK_MS, "{elapsed} ms");
    outbox.disconnect();
    assert_eq!(outbox.status().obstacle, None);
    device.write_ms.set(0);
    assert_eq!(device.time(|| assert_eq!(outbox.flush_timeout(LIMITS[1]), Ok(Flushed::All))), 0);
    assert_stored(&device.world.borrow().cluster, 2);
}

#[test]
fn silent_brokers_do_not_take_every_turn_to_connect() {
    for limit in LIMITS {
        let device = Device { connect_ms: 3000, ..Device::new(4) };
        let config = producer_config();
        let mut memory = producer::Memory::<_, 4>::new(vec![0; 1 << 18]);
        let mut producer = Producer::connect(device.network::<4>(), &config, &mut memory).unwrap();
        device.silence(1);
        device.silence(2);
        for partition in [1, 2, 3] {
            producer.try_send(&Record::new(TOPIC, &[0; 4]).partition(partition)).unwrap();
        }
        for _ in 0..8 {
            let elapsed = device.time(|| producer.run_for(limit).unwrap());
            assert!(elapsed <= limit.as_millis() as u64 + CONNECT_TIMEOUT_MS + SLACK_MS, "{elapsed} ms");
            pass(&device.world, 15_000);
        }
        assert_stored(&device.world.borrow().cluster, 1);
    }
}

#[test]
fn an_unbuffered_write_pauses_at_the_deadline_and_keeps_its_connection() {
    let device = Device::new(1);
    let config = producer_config();
    let mut memory = producer::Memory::<_>::new(vec![0; 1 << 16]);
    let mut producer = Producer::connect(device.network::<1>().unbuffered(), &config, &mut memory).unwrap();
    device.write_ms.set(1_000_000);
    producer.try_send(&Record::new(TOPIC, &[0; 4])).unwrap();
    for limit in LIMITS {
        let elapsed = device.time(|| producer.run_for(limit).unwrap());
        assert!(elapsed <= limit.as_millis() as u64 + SLACK_MS, "{elapsed} ms");
    }
    device.write_ms.set(0);
    producer.flush().unwrap();
    assert_stored(&device.world.borrow().cluster, 1);
    assert_eq!(device.attempts.borrow().len(), 1);

    device.write_ms.set(1_000_000);
    producer.try_send(&Record::new(TOPIC, b"")).unwrap();
    for _ in 0..110 {
        producer.run_for(LIMITS[1]).unwrap();
    }
    assert_eq!(device.attempts.borrow().len(), 2, "the request timeout still applies");
}

#[test]
fn only_one_buffered_write_outlasts_the_deadline() {
    let device = Device::new(1);
    let config = producer_config();
    let mut memory = producer::Memory::<_>::new(vec![0; 1 << 16]);
    let mut producer = Producer::connect(device.network::<1>(), &config, &mut memory).unwrap();
    device.write_ms.set(500);
    producer.try_send(&Record::new(TOPIC, &[0; 2000])).unwrap();
    for _ in 0..40 {
        // A write has up to three pieces.
        let elapsed = device.time(|| producer.run_for(LIMITS[1]).unwrap());
        assert!(elapsed <= 300 + 3 * 500 + SLACK_MS, "{elapsed} ms");
    }
    assert_stored(&device.world.borrow().cluster, 1);
    assert_eq!(device.attempts.borrow().len(), 1);
}
