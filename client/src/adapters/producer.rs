//! The async producer. [`call`] has what its methods do.

mod call;
mod report;

#[cfg(feature = "std")]
pub(crate) use call::ProducerCall;
#[cfg(feature = "tokio")]
pub(crate) use call::SEND_RETRY_MS;
use report::DeliveryReport;

use super::network::Network;
use crate::error::Error;
use crate::producer::{self, Attendance, Delivery, Flushed, Memory, ProduceError, ProducerConfig, Record};
use core::fmt;
use core::time::Duration;
use kafka_view::records::RecordBatch;

/// An async producer.
///
/// It works only during its calls, so a record leaves sooner if you wait in [`run_for`](Self::run_for). Pauses between the calls
/// count against no delivery timeout. [`flush`](Self::flush) before you drop it: queued records are dropped with it.
///
/// Records that are not stored make a later call fail with [`ProduceError::Undelivered`]: a flush, `run_for`, or a `send` to the
/// topic that failed last. To see each outcome, add a handler `H` with [`on_delivery`](Self::on_delivery).
pub struct Producer<'m, N, H = fn(&mut Delivery<'_, '_>)> {
    pub(crate) machine: producer::Producer<'m>,
    pub(crate) network: N,
    pub(crate) report: DeliveryReport,
    handler: Option<H>,
}

impl<'m, N: Network> Producer<'m, N> {
    /// Creates a producer that accepts records at once, and connects when it has some.
    ///
    /// # Errors
    ///
    /// A setting is invalid, the memory is too small, or the network has too few sockets.
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        mut network: N,
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B, Q>,
    ) -> Result<Self, Error> {
        memory.offer_sockets(N::SOCKETS)?;
        let entropy = network.entropy();
        let attendance = Attendance::Away { since: network.now().uptime() };
        let machine = producer::Producer::with_attendance(config, memory, entropy, attendance)?;
        Ok(Producer { machine, network, report: DeliveryReport::default(), handler: None })
    }

    /// Creates a producer, and waits until a broker has answered it.
    ///
    /// # Errors
    ///
    /// The errors of [`new`](Self::new) and [`ready`](Self::ready). To try again with the same memory, call these two instead.
    pub async fn connect<const S: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        network: N,
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B, Q>,
    ) -> Result<Self, Error> {
        let mut producer = Self::new(network, config, memory)?;
        producer.ready().await?;
        Ok(producer)
    }

    /// Passes every outcome to `handler`. After that, only [`flush`](Self::flush) reports undelivered records.
    pub fn on_delivery<H: FnMut(&mut Delivery<'_, '_>)>(self, handler: H) -> Producer<'m, N, H> {
        Producer { machine: self.machine, network: self.network, report: self.report, handler: Some(handler) }
    }
}

impl<'m, N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<'m, N, H> {
    /// Waits until a broker has answered. A failed or canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The login fails, or there is no answer within [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn ready(&mut self) -> Result<(), Error> {
        self.call().ready().await
    }

    /// Queues a record with a key and a value. See [`send_record`](Self::send_record).
    ///
    /// # Errors
    ///
    /// The errors of `send_record`.
    pub async fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), ProduceError> {
        self.call().send(topic, key, value).await
    }

    /// Does the I/O that is due, waits for room, and queues a record. A later call sends it.
    ///
    /// After a pause, it first works off the waiting records, for at most a tenth of the pause and 3 seconds. It does not wait for a
    /// backoff or for `linger_ms`.
    ///
    /// There is no room while the memory is full, or while a working link could not carry the queue in a quarter of the
    /// delivery timeout.
    ///
    /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, or the client has an error that retrying is unlikely to fix. Or earlier records have
    /// failed, and the latest failure was in this topic. The producer stays usable.
    pub async fn send_record(&mut self, record: &Record<'_>) -> Result<(), ProduceError> {
        self.call().send_record(record).await
    }

    /// Queues records that are already available, and reads the clock once per batch instead of once per record.
    ///
    /// After an error or a cancellation, every record that was taken from the iterator has been accepted, except the last one
    /// taken.
    ///
    /// # Errors
    ///
    /// The errors of [`send_record`](Self::send_record).
    pub async fn send_all<'r>(&mut self, records: impl IntoIterator<Item = Record<'r>>) -> Result<(), ProduceError> {
        self.call().send_all(records).await
    }

    /// Like [`send_record`](Self::send_record), but queues a [finished batch](producer::Producer::send_batch).
    ///
    /// # Errors
    ///
    /// The errors of `send_record`.
    pub async fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
    ) -> Result<(), ProduceError> {
        self.call().send_batch(topic, partition, batch, id).await
    }

    /// Waits until every accepted record has its outcome, which takes at most the delivery timeout. Canceling it loses
    /// neither records nor outcomes.
    ///
    /// # Errors
    ///
    /// Records were not delivered, or the client has an error that retrying is unlikely to fix.
    pub async fn flush(&mut self) -> Result<(), ProduceError> {
        self.call().flush().await
    }

    /// Like [`flush`](Self::flush), for at most `timeout`. If the time runs out, the records without an outcome stay queued.
    ///
    /// Unlike [`run_for`](Self::run_for), it breaks off a connect or a write that would outlast the timeout. So leave enough time
    /// to connect.
    ///
    /// # Errors
    ///
    /// The errors of `flush`.
    pub async fn flush_timeout(&mut self, timeout: Duration) -> Result<Flushed, ProduceError> {
        self.call().flush_timeout(timeout).await
    }

    /// Closes all connections, and waits until the network [has told the brokers](Network::disconnect). Call it before the link
    /// goes off. The next call with records to send connects again at once.
    ///
    /// It does not wait for responses, so flush first. See [`producer::Producer::disconnect`] for the records that are left.
    pub async fn disconnect(&mut self) {
        self.call().disconnect().await
    }

    /// Sends and receives for a time. Canceling it loses nothing, so `run_for(Duration::MAX)` can wait in a `select!`.
    ///
    /// # Errors
    ///
    /// It ends early with the errors of [`flush`](Self::flush).
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), ProduceError> {
        self.call().run_for(duration).await
    }

    /// Queues a record without any I/O, for a program that must not wait for memory.
    ///
    /// # Errors
    ///
    /// The memory is full ([`Error::Full`]), or the record is invalid or can never fit.
    pub fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        self.machine.send(record, self.network.now())
    }

    /// The sans-IO producer, which has the latest error of a connection.
    pub fn machine(&self) -> &producer::Producer<'m> {
        &self.machine
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    fn call(&mut self) -> call::ProducerCall<'_, 'm, N, H> {
        let Producer { machine, network, report, handler } = self;
        call::ProducerCall { machine, network, report, handler, has_thread: false }
    }
}

impl<N, H> fmt::Debug for Producer<'_, N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}
