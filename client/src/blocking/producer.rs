//! The blocking producer.

use crate::adapters::{self, Blocking, Network, block_on};
use crate::error::Error;
use crate::producer::{self, Delivery, Flushed, Memory, ProduceError, ProducerConfig, Record};
use core::time::Duration;
use kafka_view::records::RecordBatch;

/// A blocking producer.
///
/// It works only during its calls, so a record leaves sooner if you wait in [`run_for`](Self::run_for). Pauses between the calls
/// count against no delivery timeout. [`flush`](Self::flush) before you drop it: queued records are dropped with it.
#[derive(Debug)]
pub struct Producer<'m, N, H = fn(&mut Delivery<'_, '_>)>(adapters::Producer<'m, N, H>);

impl<'m, N: Network + Blocking> Producer<'m, N> {
    /// Creates a producer that connects on demand. See [`adapters::Producer::new`].
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        network: N,
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B, Q>,
    ) -> Result<Self, Error> {
        adapters::Producer::new(network, config, memory).map(Self)
    }

    /// Creates a producer, and waits until a broker has answered it. See [`adapters::Producer::connect`].
    pub fn connect<const S: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        network: N,
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B, Q>,
    ) -> Result<Self, Error> {
        block_on(adapters::Producer::connect(network, config, memory)).map(Self)
    }

    /// Passes every outcome to `handler`. See [`adapters::Producer::on_delivery`].
    pub fn on_delivery<H: FnMut(&mut Delivery<'_, '_>)>(self, handler: H) -> Producer<'m, N, H> {
        Producer(self.0.on_delivery(handler))
    }
}

impl<'m, N: Network + Blocking, H: FnMut(&mut Delivery<'_, '_>)> Producer<'m, N, H> {
    /// Waits until a broker has answered. See [`adapters::Producer::ready`].
    pub fn ready(&mut self) -> Result<(), Error> {
        block_on(self.0.ready())
    }

    /// Queues a record with a key and a value. See [`adapters::Producer::send`].
    pub fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), ProduceError> {
        block_on(self.0.send(topic, key, value))
    }

    /// Queues a record. See [`adapters::Producer::send_record`].
    pub fn send_record(&mut self, record: &Record<'_>) -> Result<(), ProduceError> {
        block_on(self.0.send_record(record))
    }

    /// Queues records that are already available. See [`adapters::Producer::send_all`].
    pub fn send_all<'r>(&mut self, records: impl IntoIterator<Item = Record<'r>>) -> Result<(), ProduceError> {
        block_on(self.0.send_all(records))
    }

    /// Queues a finished batch. See [`adapters::Producer::send_batch`].
    pub fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
    ) -> Result<(), ProduceError> {
        block_on(self.0.send_batch(topic, partition, batch, id))
    }

    /// Waits until every accepted record has its outcome. See [`adapters::Producer::flush`].
    pub fn flush(&mut self) -> Result<(), ProduceError> {
        block_on(self.0.flush())
    }

    /// Like [`flush`](Self::flush), for at most `timeout`. See [`adapters::Producer::flush_timeout`].
    pub fn flush_timeout(&mut self, timeout: Duration) -> Result<Flushed, ProduceError> {
        block_on(self.0.flush_timeout(timeout))
    }

    /// Closes all connections before the link goes off. See [`adapters::Producer::disconnect`].
    pub fn disconnect(&mut self) {
        block_on(self.0.disconnect());
    }

    /// Sends and receives for a time. See [`adapters::Producer::run_for`].
    pub fn run_for(&mut self, duration: Duration) -> Result<(), ProduceError> {
        block_on(self.0.run_for(duration))
    }

    /// Queues a record without any I/O. See [`adapters::Producer::try_send`].
    pub fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        self.0.try_send(record)
    }

    /// The sans-IO producer, which has the latest error of a connection.
    pub fn machine(&self) -> &producer::Producer<'m> {
        self.0.machine()
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}
