//! A batch is in doubt only if the network may have taken the last byte of its request. Without idempotence, such a batch ends as
//! unknown, and any other is sent again.

use super::deadline::{HOUR_MS, PATIENCE};
use super::tcp_broker::TcpBroker;
use crate::adapters::TOPIC;
use kafka_view_client::adapters::{Network, Producer, StdNetwork, block_on};
use kafka_view_client::producer::{Memory, ProduceError, ProducerConfig, Record};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::Cell;
use std::future::pending;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

const VALUE: &[u8] = b"interrupted";

/// What happens to the first Produce request.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Interruption {
    /// The network takes all but the last byte, and then the connection closes.
    Closed,
    /// The network takes all but the last byte. The program pauses, and a NAT drops the connection silently.
    Paused,
    FailedWrite,
    CanceledWrite,
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Before,
    /// The call that was writing to this socket is about to be canceled.
    Interrupted(usize),
    /// Only a write reveals that the connection of this socket is dead.
    Silent(usize),
    Broken(usize),
    After,
}

struct InterruptedNetwork<'a> {
    inner: StdNetwork,
    interruption: Interruption,
    stage: &'a Cell<Stage>,
    paused_ms: &'a Cell<u64>,
}

impl Network for InterruptedNetwork<'_> {
    fn now(&mut self) -> Time {
        let now = self.inner.now();
        Time::new(now.uptime_ms + self.paused_ms.get(), now.unix_ms)
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.inner.entropy()
    }

    fn prepare_connect(&mut self, config: &kafka_view_client::Config<'_>) {
        self.inner.prepare_connect(config);
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        self.inner.connect(socket, address, deadline_ms - self.paused_ms.get()).await
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        let bytes = pieces.concat();
        match self.stage.get() {
            Stage::Before if bytes.windows(VALUE.len()).any(|window| window == VALUE) => {
                self.stage.set(Stage::Interrupted(socket));
                match self.interruption {
                    Interruption::Closed | Interruption::Paused => Ok(bytes.len() - 1),
                    Interruption::FailedWrite => Err(NetworkError::Closed),
                    Interruption::CanceledWrite => pending().await,
                }
            }
            Stage::Silent(dead) if dead == socket => {
                self.stage.set(Stage::Broken(socket));
                Ok(bytes.len())
            }
            _ => self.inner.write(socket, pieces, deadline_ms).await,
        }
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        match self.stage.get() {
            Stage::Interrupted(_) => pending().await,
            Stage::Broken(dead) if dead == socket => Err(NetworkError::Closed),
            _ => self.inner.read(socket, buffer).await,
        }
    }

    fn close(&mut self, socket: usize) {
        if [Stage::Interrupted(socket), Stage::Silent(socket), Stage::Broken(socket)].contains(&self.stage.get()) {
            self.stage.set(Stage::After);
        }
        self.inner.close(socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.inner.wait(deadline_ms.saturating_sub(self.paused_ms.get())).await;
    }
}

/// The result of the flush, and the number of stored records.
fn flush_through(interruption: Interruption) -> (Result<(), ProduceError>, usize) {
    let broker = TcpBroker::start();
    let mut config = ProducerConfig::new(&broker.address);
    config.idempotent = false;
    config.delivery_timeout_ms = None;
    config.client.connect_timeout_ms = PATIENCE.as_millis() as u32;
    config.client.request_timeout_ms = PATIENCE.as_millis() as u32;
    let stage = Cell::new(Stage::Before);
    let paused_ms = Cell::new(0);
    let inner = StdNetwork::new().unwrap();
    let network = InterruptedNetwork { inner, interruption, stage: &stage, paused_ms: &paused_ms };
    let mut memory = Memory::<_>::new(vec![0; 1 << 16]);
    let mut producer = Producer::new(network, &config, &mut memory).unwrap();
    producer.try_send(&Record::new(TOPIC, VALUE).partition(0)).unwrap();

    let first_flush = pin!(producer.flush()).poll(&mut Context::from_waker(Waker::noop()));
    if let Poll::Ready(result) = first_flush {
        return (result, broker.values().len());
    }
    let Stage::Interrupted(socket) = stage.get() else { panic!("the write was not interrupted") };
    if interruption == Interruption::Paused {
        paused_ms.set(HOUR_MS.into());
        stage.set(Stage::Silent(socket));
    } else {
        stage.set(Stage::Broken(socket));
    }
    (block_on(producer.flush()), broker.values().len())
}

#[test]
fn a_request_without_its_last_byte_is_sent_again() {
    for interruption in [Interruption::Closed, Interruption::Paused] {
        assert_eq!(flush_through(interruption), (Ok(()), 1), "{interruption:?}");
    }
}

#[test]
fn a_write_that_fails_or_is_canceled_leaves_its_batch_in_doubt() {
    for interruption in [Interruption::FailedWrite, Interruption::CanceledWrite] {
        let (result, stored_count) = flush_through(interruption);
        assert!(matches!(result, Err(ProduceError::Undelivered { unknown: 1, .. })), "{interruption:?}: {result:?}");
        assert_eq!(stored_count, 0);
    }
}
