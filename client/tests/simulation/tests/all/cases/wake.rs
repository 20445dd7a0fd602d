//! What one wake of a sensor costs, from its first connection to the confirmed record. `docs/performance/links.md` has the table.

use super::ONE_SOCKET;
use client_simulation::app::{App, OutboxApp, ProducerApp, Sent, Site};
use client_simulation::model::{PASSWORD, Profile, Topic, USER};
use client_simulation::storage::Drive;
use client_simulation::{Bottleneck, Incident, World};
use kafka_view::ApiKey;
use kafka_view_client::outbox::{Geometry, Medium, OutboxConfig};
use kafka_view_client::producer::ProducerConfig;
use kafka_view_client::{Config, Sasl};
use test_support::cases::one_of;

const ROUND_TRIP_MS: u64 = 1000;

/// The metadata is still valid after the first of these, and has expired after the second.
const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;

/// The connections, the round trips with TCP's handshakes, and the bytes of both directions.
type Cost = (usize, u64, usize);

/// The last node leads the topic's only partition. The name `bootstrap` leads to node 0.
fn cluster(nodes: usize) -> World {
    client_simulation::trace::enable_on_request();
    let mut world = World::new(0, nodes);
    world.cluster.create(Topic::new("readings", 1));
    world.cluster.partitions[0].leader = nodes as i32 - 1;
    world.cluster.sasl_lifetime_ms = Some(0);
    world.network.bottleneck = Some(Bottleneck::new(1_000_000, ROUND_TRIP_MS));
    world
}

fn client_config(bootstrap: &'static str) -> Config<'static> {
    let mut config = Config::new(bootstrap);
    config.sasl = Some(Sasl::plain(USER, PASSWORD));
    config.request_buffer_len = 512;
    config
}

trait Sensor: App {
    fn store_reading(&mut self);
    fn is_empty(&self) -> bool;
    fn disconnect(&mut self);

    /// Closes the connections, and sleeps.
    fn sleep(&mut self, ms: u64) {
        self.disconnect();
        let now = self.world().now();
        self.wait(now);
        self.world().sleep(ms);
    }

    /// Forwards one reading, whatever that takes.
    fn forward(&mut self) {
        self.store_reading();
        self.run_until("the reading is confirmed", |sensor| sensor.is_empty());
    }

    /// Forwards one reading, and checks that the sensor has waited for nothing but the link.
    fn wake(&mut self) -> Cost {
        let world = self.world();
        let (connections, started_at, bytes) = (world.network.attempts.len(), world.now(), world.network.carried());
        self.forward();
        let world = self.world();
        let elapsed = world.now() - started_at;
        assert!(elapsed % ROUND_TRIP_MS < 50, "{elapsed} ms include a pause");
        (world.network.attempts.len() - connections, elapsed / ROUND_TRIP_MS, world.network.carried() - bytes)
    }

    /// The costs of a cold start, and of wakes after a minute and after an hour. Later wakes must cost the same.
    fn wakes(&mut self) -> [Cost; 3] {
        let cold = self.wake();
        let warm = [(); 4].map(|()| {
            [MINUTE, HOUR].map(|ms| {
                self.sleep(ms);
                self.wake()
            })
        });
        assert_eq!(warm, [warm[0]; 4]);
        [cold, warm[0][0], warm[0][1]]
    }
}

impl Sensor for ProducerApp<'_, '_> {
    fn store_reading(&mut self) {
        self.try_send(&Sent { partition: None, ..self.record(0, 20) }).unwrap();
        self.producer.flush();
    }

    fn is_empty(&self) -> bool {
        self.sent.iter().all(Sent::is_stored)
    }

    fn disconnect(&mut self) {
        self.producer.disconnect();
        assert_eq!(self.producer.last_error(), None);
    }
}

impl Sensor for OutboxApp<'_, '_> {
    fn store_reading(&mut self) {
        self.send(&Sent { partition: None, ..self.record(0, 20) }).unwrap();
        self.sync().unwrap();
        self.outbox.flush();
    }

    fn is_empty(&self) -> bool {
        self.outbox.is_empty()
    }

    fn disconnect(&mut self) {
        self.outbox.disconnect();
        assert_eq!(self.outbox.status(self.world.time()).obstacle, None);
    }
}

fn with_producer(world: &mut World, bootstrap: &'static str, script: impl FnOnce(&mut ProducerApp<'_, '_>)) {
    let mut config = ProducerConfig::new(bootstrap);
    config.client = client_config(bootstrap);
    config.delivery_timeout_ms = None;
    ProducerApp::with(world, &config, ONE_SOCKET, script);
}

/// Runs the script in the outbox's second boot, so that the outbox is bound to its cluster.
fn with_outbox(world: &mut World, bootstrap: &'static str, script: impl FnOnce(&mut OutboxApp<'_, '_>)) {
    let mut config = OutboxConfig::new(bootstrap);
    config.producer.client = client_config(bootstrap);
    // A flush must not wait for this.
    config.producer.linger_ms = 10_500;
    let mut site = Site::new(Drive::new(Geometry::new(Medium::Flash, 8, 4096, 4), 0));
    site.boot(world, &config, Some(ONE_SOCKET), |outbox| outbox.forward());
    world.sleep(HOUR);
    site.boot(world, &config, Some(ONE_SOCKET), script);
    assert_eq!(site.check(world), 0);
    assert_eq!(site.status.possible_duplicates, 0);
}

/// Runs a script with a producer, and with an outbox.
macro_rules! with_each_sensor {
    ($nodes:expr, $bootstrap:expr, $script:expr) => {
        with_producer(&mut cluster($nodes), $bootstrap, $script);
        with_outbox(&mut cluster($nodes), $bootstrap, $script);
    };
}

#[test]
fn a_wake_takes_fixed_connections_round_trips_and_bytes() {
    let one_broker = [(1, 6, 722), (1, 5, 435), (1, 5, 521)];
    let via_leader = [(1, 6, 776), (1, 5, 473), (1, 5, 575)];
    let via_other_address = [(2, 11, 1177), (1, 5, 473), (1, 5, 575)];
    for (nodes, bootstrap, costs) in [
        (1, "broker-0", one_broker),
        (1, "bootstrap", one_broker),
        (3, "broker-2", via_leader),
        (3, "broker-0", via_other_address),
        (3, "bootstrap", via_other_address),
    ] {
        with_each_sensor!(nodes, bootstrap, |sensor| assert_eq!(sensor.wakes(), costs, "{nodes} nodes, {bootstrap}"));
    }
}

#[test]
fn a_disconnect_at_any_moment_neither_loses_nor_repeats_a_reading() {
    for ms in (0..12_000).step_by(250 * one_of(7_usize)) {
        with_each_sensor!(3, "bootstrap", |sensor| {
            for sleep_ms in [0, HOUR] {
                sensor.store_reading();
                sensor.run_for(ms);
                sensor.sleep(sleep_ms);
                let (now, attempts) = (sensor.world.now(), sensor.world.network.attempts.len());
                sensor.forward();
                assert!(sensor.world.network.attempts[attempts] <= now + 1, "the wake starts with a backoff");
                sensor.sleep(HOUR);
            }
        });
    }
}

#[test]
fn short_wakes_find_the_new_leader_if_the_old_one_hangs() {
    with_each_sensor!(3, "bootstrap", |sensor| {
        sensor.forward();
        sensor.sleep(MINUTE);
        sensor.world.cluster.nodes[2].produce_ms = Some(HOUR);
        sensor.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        sensor.store_reading();
        // Each wake ends before the request timeout, and the metadata does not expire.
        let wakes = [(); 3].map(|()| {
            let is_forwarded = sensor.run(15_000, |sensor| sensor.is_empty());
            sensor.sleep(0);
            is_forwarded
        });
        assert!(matches!(wakes, [false, _, true]), "{wakes:?}");
    });
}

#[test]
fn another_cluster_at_the_leaders_address_gets_no_reading() {
    for sleep_ms in [MINUTE, HOUR] {
        with_each_sensor!(3, "bootstrap", |sensor| {
            sensor.forward();
            sensor.sleep(sleep_ms);
            sensor.world.cause(Incident::Retire(2));
            sensor.forward();
            assert!(!sensor.world.network.other_clusters[0].requests.is_empty());
            sensor.world.check_other_clusters();
        });
    }
}

#[test]
fn a_broker_that_has_lost_versions_during_the_sleep_is_asked_again() {
    with_each_sensor!(1, "broker-0", |sensor| {
        sensor.forward();
        sensor.sleep(HOUR);
        sensor.world.cluster.profile = Profile::EventHubs;
        sensor.world.cluster.requests.clear();
        sensor.forward();
        assert_eq!(super::requests(sensor.world, ApiKey::API_VERSIONS).len(), 1);
    });
}
