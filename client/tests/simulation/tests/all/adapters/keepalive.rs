//! A quiet producer keeps its connection if, and only if, the network has TCP keepalive.

use super::wire::{Wire, pass};
use super::{TOPIC, assert_stored};
use client_simulation::World;
use client_simulation::model::{PASSWORD, Topic, USER};
use kafka_view::ApiKey;
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::blocking::Producer;
use kafka_view_client::producer::{self, ProducerConfig, Record};
use kafka_view_client::{Address, NetworkError, Sasl, Time};
use std::cell::{Cell, RefCell};
use std::time::Duration;

const CONFIG: ProducerConfig = ProducerConfig::new("broker-0");
const MINUTE_MS: u64 = 60_000;

/// A network for one connection at a time, which it may drop without telling either side.
struct Nat<'a> {
    wire: Wire<'a>,
    has_keepalive: bool,
    has_dropped: Cell<bool>,
}

impl<'a> Nat<'a> {
    fn new(world: &'a RefCell<World>, has_keepalive: bool) -> Self {
        Nat { wire: Wire::new(world), has_keepalive, has_dropped: Cell::new(false) }
    }
}

impl Blocking for Nat<'_> {}

impl Network for Nat<'_> {
    fn now(&mut self) -> Time {
        self.wire.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.wire.entropy()
    }

    fn prepare_connect(&mut self, config: &kafka_view_client::Config<'_>) {
        self.wire.prepare_connect(config);
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        self.has_dropped.set(false);
        self.wire.connect(socket, address, deadline_ms).await
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        if self.has_dropped.get() { Ok(pieces[0].len()) } else { self.wire.write(socket, pieces, deadline_ms).await }
    }

    fn has_keepalive(&self) -> bool {
        self.has_keepalive
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        self.wire.read(socket, buffer).await
    }

    fn close(&mut self, socket: usize) {
        self.wire.close(socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.wire.wait(deadline_ms).await;
    }
}

fn world() -> RefCell<World> {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    RefCell::new(world)
}

fn requests(world: &RefCell<World>, api: ApiKey) -> usize {
    world.borrow().cluster.requests.iter().filter(|request| request.0 == api).count()
}

/// Sends four records, and calls `pause` after each. Returns the number of connections.
fn produce(
    world: &RefCell<World>,
    network: Nat<'_>,
    config: &ProducerConfig<'_>,
    mut pause: impl FnMut(&mut Producer<'_, Nat<'_>>),
) -> usize {
    let mut memory = producer::Memory::on_heap(1 << 20);
    let mut producer = Producer::new(network, config, &mut memory).unwrap();
    for number in 0..4u32 {
        let now = world.borrow().cluster.unix_ms();
        producer.send_record(&Record::new(TOPIC, &number.to_be_bytes()).timestamp(now)).unwrap();
        producer.flush().unwrap();
        pause(&mut producer);
    }
    assert_stored(&world.borrow().cluster, 4);
    requests(world, ApiKey::API_VERSIONS)
}

#[test]
fn a_record_every_five_minutes_takes_one_refresh_and_no_connection() {
    let world = world();
    assert_eq!(produce(&world, Nat::new(&world, true), &CONFIG, |_| pass(&world, 5 * MINUTE_MS)), 1);
    let counts = [ApiKey::METADATA, ApiKey::INIT_PRODUCER_ID, ApiKey::PRODUCE].map(|api| requests(&world, api));
    assert_eq!(counts, [4, 1, 4]);
}

#[test]
fn a_connection_is_not_trusted_without_keepalive_or_once_the_broker_would_close_it() {
    for (has_keepalive, max_idle_ms, minutes) in [(false, 180_000, 4), (true, 180_000, 10), (true, 60_000, 2)] {
        let (world, mut config) = (world(), CONFIG);
        config.client.max_idle_ms = max_idle_ms;
        let network = Nat::new(&world, has_keepalive);
        assert_eq!(produce(&world, network, &config, |_| pass(&world, minutes * MINUTE_MS)), 4);
    }
}

#[test]
fn a_connection_that_was_dropped_despite_keepalive_loses_no_record() {
    let world = world();
    let network = Nat::new(&world, true);
    let connections = produce(&world, network, &CONFIG, |producer| {
        pass(&world, 5 * MINUTE_MS);
        producer.network().has_dropped.set(true);
    });
    assert_eq!(connections, 4);
}

#[test]
fn renewing_a_login_does_not_keep_a_connection_open() {
    let (world, mut config) = (world(), CONFIG);
    config.client.sasl = Some(Sasl::plain(USER, PASSWORD));
    config.client.max_idle_with_keepalive_ms = 200_000;
    world.borrow_mut().cluster.sasl_lifetime_ms = Some(MINUTE_MS);
    let connections = produce(&world, Nat::new(&world, true), &config, |producer| {
        for _ in 0..21 {
            pass(&world, 10_000);
            producer.run_for(Duration::from_millis(100)).unwrap();
        }
    });
    assert_eq!(connections, 4);
}
