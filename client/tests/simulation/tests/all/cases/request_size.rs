//! The size of Produce requests on the wire.

use super::{ROOMY, world};
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::{App, BOOTSTRAP};
use kafka_view_client::producer::ProducerConfig;
use kafka_view_client::{Action, Error, Machine, Properties, Resource};

/// The bytes of the longest request that a client is about to write.
pub fn longest_output<'m>(client: &mut impl Machine<'m>) -> usize {
    let lens = (0..).map_while(|index| {
        let socket = client.socket(index)?;
        Some(if socket.action() == Some(Action::Write) { socket.output().map(<[u8]>::len).sum() } else { 0 })
    });
    lens.max().unwrap_or(0)
}

/// Stores `count` records of `len` bytes in some partitions of one leader, and returns the bytes of the longest request.
fn longest_request(config: &ProducerConfig<'_>, partitions: usize, count: usize, len: usize) -> usize {
    let mut longest = 0;
    ProducerApp::on_heap(&mut world(3 * partitions as i32), config, 8 << 20, |app| {
        for index in 0..count {
            let mut sent = app.record(index % partitions * 3, 4);
            sent.entry.value.resize(len, 0);
            app.try_send(&sent).unwrap();
        }
        app.run_until("every record has an outcome", |app| {
            longest = longest.max(longest_output(&mut app.producer));
            app.producer.is_empty()
        });
        assert!(app.sent.iter().all(Sent::is_stored));
    });
    longest
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn by_default_a_request_of_several_records_has_at_most_a_million_bytes() {
    // Two records of 499,950 bytes fit into a batch of a million, but not together with the request around it.
    for (partitions, count, len) in [(200, 2100, 1000), (1, 2100, 1000), (1, 2, 499_950)] {
        let longest = longest_request(&ProducerConfig::new(BOOTSTRAP), partitions, count, len);
        assert!((len..=1_000_000).contains(&longest), "{longest} bytes for {partitions} partitions");
        assert!(count == 2 || longest > 980_000, "only {longest} bytes for {partitions} partitions");
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn by_default_a_larger_record_is_sent_alone() {
    let longest = longest_request(&ProducerConfig::new(BOOTSTRAP), 2, 2, 1_040_000);
    assert!((1_040_000..1_041_000).contains(&longest), "{longest}");
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's tables do not grow")]
fn the_property_lowers_or_raises_the_limit() {
    for (limit, partitions, count) in [(5000, 1, 50), (5000, 20, 50), (1_500_000, 20, 1600)] {
        let properties =
            Properties::parse(&format!("bootstrap.servers={BOOTSTRAP}\nmax.request.size={limit}")).unwrap();
        let longest = longest_request(&properties.producer().unwrap(), partitions, count, 1000);
        assert!((limit * 3 / 4..=limit).contains(&longest), "{longest} bytes with a limit of {limit}");
    }
}

#[test]
fn a_limit_that_is_set_refuses_a_larger_record() {
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.max_request_size = Some(1000);
    ProducerApp::with(&mut world(1), &config, ROOMY, |app| {
        for result in [app.try_send(&app.record(0, 1000)), app.try_send_batch(0, 100)] {
            assert!(matches!(result, Err(Error::TooSmall { resource: Resource::RequestSize, .. })), "{result:?}");
        }
        app.try_send(&app.record(0, 900)).unwrap();
        app.settle();
        assert!(app.sent[0].is_stored());
    });
}
