//! What one wake of a sensor costs with real brokers. `cases/wake.rs` has the same counts for the model.

use super::setup::{Listener::Plain, *};
use client_simulation::model::{PASSWORD, Topic, USER};
use client_simulation::storage::Drive;
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view_client::adapters::{Blocking, Network, StdNetwork};
use kafka_view_client::blocking::{Outbox, Producer};
use kafka_view_client::outbox::{Geometry, Medium, OutboxConfig};
use kafka_view_client::producer::{Flushed, Memory, ProducerConfig};
use kafka_view_client::{Address, Config, NetworkError, Sasl, Time};
use std::cell::Cell;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_millis(PATIENCE_MS);
const ROUND_TRIP_MS: u64 = 20;

/// What the sensor has used since it woke up. The round trips include TCP's handshakes.
#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    connections: usize,
    round_trips: usize,
    bytes: usize,
}

/// A network with one socket, which counts what passes. Its clock moves only while the client waits or sleeps, so that a busy
/// computer cannot separate two requests that belong to one round trip.
struct Modem<'a> {
    network: StdNetwork,
    usage: &'a Cell<Usage>,
    uptime_ms: &'a Cell<u64>,
    /// Whether the client has written since it last waited. Responses are held back until it does.
    is_sending: bool,
    /// Whether the client has read since it last wrote.
    has_response: bool,
}

impl Modem<'_> {
    fn count(&self, connections: usize, round_trips: usize, bytes: usize) {
        let mut usage = self.usage.get();
        usage.connections += connections;
        usage.round_trips += round_trips;
        usage.bytes += bytes;
        self.usage.set(usage);
    }
}

impl Blocking for Modem<'_> {}

impl Network for Modem<'_> {
    const SOCKETS: usize = 1;

    fn now(&mut self) -> Time {
        Time::new(self.uptime_ms.get(), self.network.now().unix_ms)
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.network.entropy()
    }

    fn prepare_connect(&mut self, config: &kafka_view_client::Config<'_>) {
        self.network.prepare_connect(config);
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, _: u64) -> Result<(), NetworkError> {
        self.count(1, 1, 0);
        self.has_response = true;
        let deadline_ms = self.network.now().uptime_ms + 1000;
        self.network.connect(socket, address, deadline_ms).await
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        let len = self.network.write(socket, pieces, deadline_ms).await?;
        if len > 0 {
            self.count(0, usize::from(self.has_response), len);
            self.has_response = false;
            self.is_sending = true;
        }
        Ok(len)
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        if self.is_sending {
            return Ok(0);
        }
        let len = self.network.read(socket, buffer).await?;
        self.count(0, 0, len);
        self.has_response |= len > 0;
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        self.network.close(socket);
    }

    async fn wait(&mut self, _: u64) {
        self.is_sending = false;
        let deadline_ms = self.network.now().uptime_ms + ROUND_TRIP_MS;
        self.network.wait(deadline_ms).await;
        self.uptime_ms.set(self.uptime_ms.get() + ROUND_TRIP_MS);
    }
}

/// The clock and the counters of a sensor.
#[derive(Default)]
struct Sensor {
    usage: Cell<Usage>,
    uptime_ms: Cell<u64>,
}

impl Sensor {
    fn modem(&self) -> Modem<'_> {
        Modem { network: tcp(), usage: &self.usage, uptime_ms: &self.uptime_ms, is_sending: false, has_response: true }
    }

    /// Measures a cold start, and wakes after a minute and after an hour. `wake` gets the number of its reading.
    fn wakes(&self, first: u32, mut wake: impl FnMut(&[u8])) -> [Usage; 3] {
        let mut number = first;
        [0, 60_000, 3_600_000].map(|sleep_ms| {
            self.uptime_ms.set(self.uptime_ms.get() + sleep_ms);
            wake(format!("{number:020}").as_bytes());
            number += 1;
            self.usage.take()
        })
    }
}

fn producer_wakes(client: Config<'static>, topic: &str, first: u32) -> [Usage; 3] {
    let sensor = Sensor::default();
    let mut config = ProducerConfig::new("");
    config.client = client;
    let mut memory = Memory::<_>::new(vec![0; config.memory_len(1, 6, 512)]);
    let mut producer = Producer::new(sensor.modem(), &config, &mut memory).unwrap();
    sensor.wakes(first, |reading| {
        producer.send(topic, None, reading).unwrap();
        assert_eq!(producer.flush_timeout(PATIENCE), Ok(Flushed::All));
        producer.disconnect();
    })
}

fn outbox_wakes(client: Config<'static>, topic: &str, first: u32) -> [Usage; 3] {
    let sensor = Sensor::default();
    let mut config = OutboxConfig::new("");
    config.producer.client = client;
    let mut memory = Memory::<_>::new(vec![0; config.memory_len(1, 6, 512)]);
    let drive = Drive::new(Geometry::new(Medium::Flash, 8, 4096, 4), 0);
    let mut outbox = Outbox::open(drive, sensor.modem(), &config, &mut memory).unwrap();
    sensor.wakes(first, |reading| {
        outbox.send(topic, None, reading).unwrap();
        assert_eq!(outbox.flush_timeout(PATIENCE), Ok(Flushed::All));
        outbox.disconnect();
    })
}

/// Checks the wakes of both clients, with the leader's advertised name and with another name for it. A login takes
/// `login_round_trips`, with the handshake.
fn check_wakes(name: &'static str, listener: Listener, sasl: Option<Sasl<'static>>, login_round_trips: usize) {
    let topic = create(Topic::new(name, 1));
    let leader_port: u16 = leader(topic).1.rsplit_once(':').unwrap().1.parse().unwrap();
    let brokers = connection(tcp(), config(Plain)).call(&MetadataRequest::new(&[])).unwrap().brokers.iter().count();
    // A broker's first InitProducerId can fail while it fetches its block of IDs.
    producer_wakes(Config::new(format!("127.0.0.1:{leader_port}").leak()), topic, 0);
    let mut next_reading = 3;
    for host in ["127.0.0.1", "localhost"] {
        let mut client = Config::new(format!("{host}:{}", leader_port + listener as u16).leak());
        client.sasl = sasl;
        client.request_buffer_len = 512;
        // Each connection takes TCP's handshake, the login, and Metadata. A new one also takes ApiVersions. Produce follows.
        let connections = if host == "localhost" && brokers > 1 { 2 } else { 1 };
        let cold = (connections, connections * (3 + login_round_trips) + 1);
        let warm = (1, 3 + login_round_trips);
        for wakes in [producer_wakes, outbox_wakes] {
            let usage = wakes(client, topic, next_reading);
            next_reading += 3;
            println!("{sasl:?}, {brokers} brokers, {host}: {usage:?}");
            assert_eq!(usage.map(|usage| (usage.connections, usage.round_trips)), [cold, warm, warm]);
        }
    }
    expect(&mut consumer(tcp(), config(Plain), topic), 0..next_reading);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_wake_without_a_login() {
    check_wakes("wake-0", Plain, None, 0);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_wake_with_sasl() {
    check_wakes("wake-1", Listener::Sasl, Some(Sasl::plain(USER, PASSWORD)), 2);
    check_wakes("wake-2", Listener::Sasl, Some(Sasl::scram_sha_256(USER, PASSWORD)), 3);
}
