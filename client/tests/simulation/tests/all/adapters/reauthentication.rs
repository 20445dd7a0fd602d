//! Brokers that reject a re-authentication. Kafka does so if the principal has changed, although it accepts a new login.

use super::wire::Wire;
use super::{TOPIC, assert_stored};
use client_simulation::World;
use client_simulation::model::{Fault, PASSWORD, Topic, USER};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::blocking::{GroupConsumer, Producer, ShareConsumer};
use kafka_view_client::group::{self, GroupConfig};
use kafka_view_client::producer::{self, ProduceError, ProducerConfig, Record};
use kafka_view_client::share::{self, ShareConfig};
use kafka_view_client::{AuthError, Sasl};
use std::cell::RefCell;
use std::time::Duration;

const LIFETIME: Duration = Duration::from_secs(2);
const SASL: Option<Sasl> = Some(Sasl::plain(USER, PASSWORD));

fn world() -> RefCell<World> {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    world.cluster.sasl_lifetime_ms = Some(LIFETIME.as_millis() as u64);
    RefCell::new(world)
}

fn connections(world: &RefCell<World>) -> usize {
    world.borrow().cluster.requests.iter().filter(|request| request.0 == ApiKey::API_VERSIONS).count()
}

/// Connects, scripts the next `faults` of an API, and sends 100 records during five lifetimes.
fn produce(world: &RefCell<World>, api: ApiKey, faults: &[Fault]) -> Result<(), ProduceError> {
    let mut config = ProducerConfig::new("broker-0");
    config.client.sasl = SASL;
    let mut memory = producer::Memory::on_heap(1 << 20);
    let mut producer = Producer::connect(Wire::new(world), &config, &mut memory).unwrap();
    world.borrow_mut().cluster.faults.script(api, faults.iter().copied());
    for number in 0..100u32 {
        let now = world.borrow().cluster.unix_ms();
        producer.send_record(&Record::new(TOPIC, &number.to_be_bytes()).timestamp(now))?;
        producer.run_for(LIFETIME / 20)?;
    }
    producer.flush()
}

#[test]
fn a_producer_reconnects_and_stores_each_record_once() {
    for (api, code) in [
        (ApiKey::SASL_AUTHENTICATE, ErrorCode::SASL_AUTHENTICATION_FAILED),
        (ApiKey::SASL_HANDSHAKE, ErrorCode::ILLEGAL_SASL_STATE),
        (ApiKey::SASL_HANDSHAKE, ErrorCode::UNSUPPORTED_SASL_MECHANISM),
    ] {
        let world = world();
        assert_eq!(produce(&world, api, &[Fault::Error(code)]), Ok(()), "{code}");
        assert_stored(&world.borrow().cluster, 100);
        assert_eq!(connections(&world), 2, "{code}");
    }
}

#[test]
fn the_error_comes_if_the_new_login_fails_too() {
    let world = world();
    let rejections = [Fault::Error(ErrorCode::SASL_AUTHENTICATION_FAILED); 2];
    let result = produce(&world, ApiKey::SASL_AUTHENTICATE, &rejections);
    assert_eq!(result, Err(ProduceError::Client(AuthError::Rejected.into())));
    assert_eq!(connections(&world), 2);
}

#[test]
fn a_group_consumer_reconnects() {
    let world = world();
    world.borrow_mut().cluster.rejects_reauthentication = true;
    let mut config = GroupConfig::new("broker-0", "group", &[TOPIC]);
    config.consumer.client.sasl = SASL;
    let mut memory = group::Memory::on_heap(4 << 20);
    let mut consumer = GroupConsumer::connect(Wire::new(&world), &config, &mut memory).unwrap();
    assert!(consumer.recv_timeout(5 * LIFETIME).unwrap().is_none());
    assert!(connections(&world) > 3);
}

#[test]
fn a_share_consumer_reconnects() {
    let world = world();
    world.borrow_mut().cluster.rejects_reauthentication = true;
    let mut config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    config.client.sasl = SASL;
    let mut memory = share::Memory::on_heap(4 << 20);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    assert!(consumer.recv_timeout(5 * LIFETIME).unwrap().is_none());
    assert!(connections(&world) > 3);
}
