//! Batches above the topic's `max.message.bytes`, on a connection that breaks.

use super::setup::{Listener::*, *};
use client_simulation::model::Topic;
use kafka_view_client::adapters::{Blocking, Network, StdNetwork};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::Cell;
use std::collections::BTreeMap;

/// Only Produce requests are longer than this.
const SMALL_REQUEST_LEN: usize = 1000;

/// The response to every third request with records breaks its connection, starting with the first.
const BREAK_PERIOD: usize = 3;

struct BreakingNetwork<'a> {
    network: StdNetwork,
    /// The bytes that each socket has written since its last read.
    written: BTreeMap<usize, usize>,
    responses: &'a Cell<usize>,
}

impl Blocking for BreakingNetwork<'_> {}

impl Network for BreakingNetwork<'_> {
    fn now(&mut self) -> Time {
        self.network.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.network.entropy()
    }

    fn prepare_connect(&mut self, config: &kafka_view_client::Config<'_>) {
        self.network.prepare_connect(config);
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        self.written.remove(&socket);
        self.network.connect(socket, address, deadline_ms).await
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        let len = self.network.write(socket, pieces, deadline_ms).await?;
        *self.written.entry(socket).or_default() += len;
        Ok(len)
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let len = self.network.read(socket, buffer).await?;
        if len > 0 && self.written.remove(&socket) > Some(SMALL_REQUEST_LEN) {
            let earlier = self.responses.replace(self.responses.get() + 1);
            if earlier.is_multiple_of(BREAK_PERIOD) {
                return Err(NetworkError::Closed);
            }
        }
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        self.network.close(socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.network.wait(deadline_ms).await;
    }
}

/// Sends 85 KB to a topic that takes batches of 8 KB. The first record lets the producer pipeline the others.
fn store_all(name: &'static str, batch_size: Option<usize>) {
    let topic = create(Topic { max_message_bytes: 8000, ..Topic::new(name, 1) });
    let responses = Cell::new(0);
    let network = BreakingNetwork { network: tcp(), written: BTreeMap::new(), responses: &responses };
    let mut producer = producer(network, config(Plain), |config| {
        config.batch_size = batch_size.unwrap_or(config.batch_size);
        config.linger_ms = 1000;
    });
    for numbers in [0..1, 1..5000] {
        send(&mut producer, topic, numbers);
        producer.flush().unwrap();
    }
    assert!(responses.get() > 2 * BREAK_PERIOD, "the connection should break several times");
    expect(&mut consumer(tcp(), config(Plain), topic), 0..5000);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_large_batch_in_doubt_is_stored_once() {
    store_all("split-one", None);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn pipelined_large_batches_in_doubt_are_stored_once() {
    store_all("split-several", Some(20_000));
}
