//! When slots are taken and freed.

use crate::host::Condition;
use crate::messages::{JOBS_PER_MEGABYTE, api_versions, batch, delivery, produce, response, share_fetch};
use crate::world::{Connection, World};
use kafka_view::ApiKey;
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use relay::SLOTS;
use smoltcp::time::Duration;
use std::collections::BTreeSet;

#[test]
fn three_java_workers_fit_and_the_last_slot_is_logged() {
    let mut world = World::new();
    let mut connections = Vec::new();
    for _ in 0..3 * 3 {
        assert_eq!(world.logged("full: "), [""; 0]);
        connections.push(world.connect());
    }
    assert_eq!(world.logged("full: ").len(), 1);
    for connection in &connections {
        world.request(*connection, &share_fetch());
        world.respond(*connection, &delivery(&batch(40), 40));
    }

    let refused = world.dial();
    world.run_until("the tenth is refused", |world| !world.clients.socket(refused).is_open());

    world.close(connections[4]);
    world.connect();
    assert_eq!(world.logged("full: ").len(), 2);
}

/// The broker may still remember an earlier connection.
#[test]
fn each_connection_has_a_new_ephemeral_port() {
    let mut world = World::new();
    let mut ports = BTreeSet::new();
    for _ in 0..3 {
        for connection in [(); SLOTS].map(|()| world.connect()) {
            let port = world.broker.socket(connection.broker).remote_endpoint().unwrap().port;
            assert!(port >= 49_152 && ports.insert(port), "{port}");
            world.close(connection);
        }
    }
}

/// Confluent's brokers list more APIs than Apache's.
#[test]
fn an_api_versions_response_of_2_kb_passes() {
    let known = ApiVersion { api_key: ApiKey::METADATA, max_version: 12, ..Default::default() };
    let unknown = (10_000..10_280).map(|key| ApiVersion { api_key: ApiKey(key), ..Default::default() });
    let all = Vec::from_iter([known].into_iter().chain(unknown));
    let sent = response(&ApiVersionsResponse { api_keys: all[..].into(), ..Default::default() }, 3);
    let narrowed = response(&ApiVersionsResponse { api_keys: all[..1].into(), ..Default::default() }, 3);
    assert!(sent.len() > 1950);

    let mut world = World::new();
    let connection = world.connect();
    world.request(connection, &api_versions());
    world.broker.send(connection.broker, &sent);
    world.run_for(Duration::from_secs(1));
    assert_eq!(*world.clients.received(connection.client), narrowed);
}

/// Sends more requests than may be in flight to a broker that does not answer.
fn make_requests_wait(world: &mut World) -> Connection {
    let connection = world.connect();
    let request = api_versions();
    world.clients.send(connection.client, &request.repeat(140));
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.broker.received(connection.broker).len(), 128 * request.len());
    connection
}

#[test]
fn a_client_that_resets_while_its_requests_wait_loses_its_slot() {
    let mut world = World::new();
    let connection = make_requests_wait(&mut world);
    world.clients.socket(connection.client).abort();
    let time = world.run_until("the broker sees the end", |world| !world.broker.socket(connection.broker).may_recv());
    assert!(time < Duration::from_secs(1), "{time}");
    let time = world.run_until_slot_is_freed();
    assert!(time < Duration::from_secs(41), "{time}");
}

#[test]
fn a_client_that_vanishes_while_its_requests_wait_loses_its_slot() {
    let mut world = World::new();
    make_requests_wait(&mut world);
    world.clients.condition = Condition::Vanished;
    let time = world.run_until_slot_is_freed();
    assert!(time < Duration::from_secs(81), "{time}");
}

#[test]
fn a_client_that_half_closes_while_its_requests_wait_gets_every_response() {
    let mut world = World::new();
    let connection = make_requests_wait(&mut world);
    world.clients.socket(connection.client).close();
    world.run_for(Duration::from_secs(300));
    let answer = response(&ApiVersionsResponse::default(), 3);
    world.respond(connection, &answer.repeat(128));
    world.run_until("the other requests arrive", |world| !world.broker.socket(connection.broker).may_recv());
    assert_eq!(*world.broker.received(connection.broker), api_versions().repeat(140));
    world.respond(connection, &answer.repeat(12));
}

#[test]
fn a_client_that_stops_reading_loses_its_slot() {
    let mut world = World::new();
    let connection = world.connect();
    world.request(connection, &share_fetch());
    world.clients.condition = Condition::NotReading;
    world.broker.send(connection.broker, &delivery(&batch(JOBS_PER_MEGABYTE), JOBS_PER_MEGABYTE));
    let time = world.run_until("the broker sees the end", |world| !world.broker.socket(connection.broker).may_recv());
    assert!((100..110).contains(&time.secs()), "{time}");
    world.broker.socket(connection.broker).close();
    world.run_until_slot_is_freed();
}

#[test]
fn a_broker_that_stops_reading_loses_its_slot() {
    let mut world = World::new();
    let connection = world.connect();
    world.broker.condition = Condition::NotReading;
    world.clients.send(connection.client, &produce(&batch(JOBS_PER_MEGABYTE)));
    let time = world.run_until("the client sees the end", |world| !world.clients.socket(connection.client).may_recv());
    assert!((100..110).contains(&time.secs()), "{time}");
    world.clients.socket(connection.client).close();
    world.run_until_slot_is_freed();
}
