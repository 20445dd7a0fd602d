//! How long large messages take if the broker is far away.

use crate::messages::{JOBS_PER_MEGABYTE, batch, delivery, produce, share_fetch};
use crate::world::{RoundTrips, World};
use smoltcp::time::Duration;

fn world(clients_ms: u64, broker_ms: u64) -> World {
    World::with(RoundTrips { clients: Duration::from_millis(clients_ms), broker: Duration::from_millis(broker_ms) })
}

fn megabyte() -> Vec<u8> {
    let bytes = batch(JOBS_PER_MEGABYTE);
    assert!(bytes.len() > 1 << 20);
    bytes
}

fn time_of_response(mut world: World) -> Duration {
    let connection = world.connect();
    world.request(connection, &share_fetch());
    world.respond(connection, &delivery(&megabyte(), JOBS_PER_MEGABYTE))
}

fn time_of_request(mut world: World) -> Duration {
    let connection = world.connect();
    world.request(connection, &produce(&megabyte()))
}

/// Checks the manual's rule, and prints the rate for its table. Partial segments and late ACKs may cost 15 %.
fn expect_one_buffer_per_round_trip(what: &str, time: Duration, buffer_len: u64, round_trip_ms: u64) {
    let len = megabyte().len() as u64;
    println!("{what} at {round_trip_ms} ms: {time}, {:.1} KB/s", len as f64 / time.total_millis() as f64);
    let ideal_ms = len / buffer_len * round_trip_ms;
    assert!((ideal_ms..ideal_ms * 115 / 100).contains(&time.total_millis()), "{time} instead of {ideal_ms} ms");
}

#[test]
fn a_response_of_1_mb_passes_within_15_seconds_at_a_round_trip_of_150_ms() {
    for clients_ms in [0, 1, 2, 5] {
        let time = time_of_response(world(clients_ms, 150));
        assert!(time <= Duration::from_secs(15), "{time} with clients at {clients_ms} ms");
    }
}

#[test]
fn one_buffer_of_responses_passes_per_round_trip() {
    for broker_ms in [50, 150] {
        expect_one_buffer_per_round_trip("responses", time_of_response(world(1, broker_ms)), 12_328, broker_ms);
    }
}

#[test]
fn one_buffer_of_requests_passes_per_round_trip() {
    for broker_ms in [50, 150] {
        expect_one_buffer_per_round_trip("requests", time_of_request(world(1, broker_ms)), 2144, broker_ms);
    }
}

#[test]
fn the_round_trip_of_clients_limits_the_rates_too() {
    expect_one_buffer_per_round_trip("responses to clients", time_of_response(world(10, 1)), 1072, 10);
    expect_one_buffer_per_round_trip("requests from clients", time_of_request(world(10, 1)), 536, 10);
}
