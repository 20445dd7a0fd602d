//! The owned producer.

use super::config_strings::OwnedConfigStrings;
use super::error_style::ErrorStyle;
#[cfg(feature = "std")]
use super::{
    error::{ClientError, ErrorFacts, ErrorKind, ResendMethod},
    explain::Explain,
    partition_count::await_partition_count,
    ready::check_cluster,
    runtime::{HostNetwork, Std},
    settings::{ApplySettings, ClientSettings},
};
#[cfg(feature = "tokio")]
use super::{runtime::Tokio, waiting::box_future};
use crate::adapters::{self, Network};
use crate::error::Error;
use crate::producer::{Delivery, Flushed, Memory, ProduceError, ProducerConfig, Record};
use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;
use kafka_view::records::RecordBatch;
#[cfg(feature = "std")]
use std::string::ToString;

/// How long the drop of a blocking producer waits for its queued records.
#[cfg(feature = "std")]
const DROP_FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// Sends records from one thread or task. [`Client::producer`](crate::Client::producer) creates it.
///
/// ```no_run
/// use kafka_view_client::Client;
///
/// let mut producer = Client::new("localhost:9092").producer()?;
/// for number in 0..1000 {
///     producer.send("readings", Some(b"sensor-1"), number.to_string().as_bytes())?;
/// }
/// producer.flush()?;
/// # Ok::<(), kafka_view_client::ClientError>(())
/// ```
///
/// `send` only queues a record, and `flush` tells you whether the records are stored.
///
/// Dropping a `Producer<Std>` flushes for up to 5 seconds, unless the thread is panicking, or a flush has just failed or timed
/// out. Other producers cannot wait in a drop, so **call `flush` before you drop them**. A producer from a `Client` logs an error
/// with the number of records that its drop loses.
///
/// The producer has no background task, so records leave only during calls of its methods. Wait with `run_for` instead of
/// sleeping, or use a [`SharedProducer`](super::SharedProducer), which sends in the background.
///
/// It is idempotent by default, and retries for two minutes. Each partition stores its records once and in order.
///
/// `N` is [`Std`](super::Std), [`Tokio`](super::Tokio) or [a network of your own](super#a-network-of-your-own). `H` is the
/// handler of outcomes, if there is one.
pub struct Producer<N: 'static, H: 'static = fn(&mut Delivery<'_, '_>)> {
    cell: ProducerCell<N, H>,
    /// A `Drop` impl cannot have stricter bounds than its type, so a `Client` supplies the function that the drop calls.
    on_drop: Option<fn(&mut ProducerCell<N, H>)>,
}

/// The producer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
struct ProducerCell<N: 'static, H: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    config: ProducerConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 16, 512, 32, 32, 64>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    client: adapters::Producer<'this, N, H>,
}

waiting_methods! {
    impl Producer where H: FnMut(&mut Delivery<'_, '_>) {
        /// Queues a record with an optional key, and waits while the queue is too long for the memory or the link.
        /// A later call sends the record. Records with the same key go to the same partition, as in the Java client.
        ///
        /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
        ///
        /// # Errors
        ///
        /// The record is invalid or too large, earlier records were not delivered, or the client has an error that retrying is
        /// unlikely to fix. The producer stays usable.
        async fn send(topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), ProduceError>;

        /// Like `send`, for a record with headers, a partition or a timestamp.
        async fn send_record(record: &Record<'_>) -> Result<(), ProduceError>;

        /// Like `send_record`, and faster for records that are already available. After an error or a cancellation, all records
        /// that were taken from the iterator are accepted, except the last.
        async fn send_all<'r>(records: impl IntoIterator<Item = Record<'r>, IntoIter: Send> + Send) -> Result<(), ProduceError>;

        /// Like `send_record`, for a [finished batch](crate::producer::Producer::send_batch).
        async fn send_batch(topic: &str, partition: i32, batch: RecordBatch<'_>, id: u32) -> Result<(), ProduceError>;

        /// Waits until every queued record is stored or has failed, which takes at most the delivery timeout.
        ///
        /// # Errors
        ///
        /// Records were not stored, or may not have been. Or the client has an error that retrying is unlikely to fix, and the
        /// records stay queued.
        async fn flush() -> Result<(), ProduceError> = flush;

        /// Like `flush`, for at most `timeout`. If the time runs out, `last_failure` says why.
        async fn flush_timeout(timeout: Duration) -> Result<Flushed, ProduceError> = flush_timeout;

        /// Sends and receives for a time. Use it instead of sleeping. It ends early with the errors of `flush`.
        async fn run_for(duration: Duration) -> Result<(), ProduceError>;

        /// Closes all connections without waiting for responses, so flush first. The next records connect again.
        async fn disconnect() = adapters::Producer::disconnect;

        /// Checks that the cluster answers, that the login works, and that a broker is reachable. See
        /// [`Client`](crate::Client#mistakes-show-at-the-start), which calls this unless it is lazy.
        async fn ready() -> Result<(), Error> = ready;
    }
}

/// Constructors for a network of your own. Most programs use [`Client`](crate::Client) instead.
impl<N: Network> Producer<N> {
    /// Creates a producer with `memory_len` bytes, which connects on demand. See [`adapters::Producer::new`].
    pub fn new(network: N, config: &ProducerConfig<'_>, memory_len: usize) -> Result<Self, Error> {
        Self::build(network, config, memory_len, |producer| producer)
    }
}

impl<N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    /// Like [`new`](Producer::new), and passes every outcome to `handler`. See [`adapters::Producer::on_delivery`].
    pub fn with_handler(network: N, config: &ProducerConfig<'_>, memory_len: usize, handler: H) -> Result<Self, Error> {
        Self::build(network, config, memory_len, |producer| producer.on_delivery(handler))
    }

    fn build(
        network: N,
        config: &ProducerConfig<'_>,
        memory_len: usize,
        add_handler: impl for<'m> FnOnce(adapters::Producer<'m, N>) -> adapters::Producer<'m, N, H>,
    ) -> Result<Self, Error> {
        let cell = ProducerCell::try_new(
            OwnedConfigStrings::new(&config.client, None, &[])?,
            |strings| Ok(strings.producer_config(config)),
            Memory::on_heap(memory_len),
            |config, memory| adapters::Producer::new(network, config, memory).map(add_handler),
        )?;
        Ok(Producer { cell, on_drop: None })
    }
}

#[cfg(feature = "std")]
impl<H: FnMut(&mut Delivery<'_, '_>)> Producer<Std, H> {
    /// The number of a topic's partitions, for a program that chooses them itself. It comes from the producer's metadata, so call it
    /// for each record. The call waits only while the count is unknown or older than the metadata's maximum age.
    ///
    /// # Errors
    ///
    /// The topic does not exist or is forbidden, the login fails, or there is no answer within
    /// [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub fn partition_count(&mut self, topic: &str) -> Result<u32, ClientError> {
        self.with(|client| adapters::block_on(partition_count(client, topic)))
    }
}

#[cfg(feature = "tokio")]
impl<H: FnMut(&mut Delivery<'_, '_>) + Send> Producer<Tokio, H> {
    /// The number of a topic's partitions. It works and fails like the blocking method.
    pub async fn partition_count(&mut self, topic: &str) -> Result<u32, ClientError> {
        self.with(|client| box_future(partition_count(client, topic))).await
    }
}

forward! {
    impl Producer where H: FnMut(&mut Delivery<'_, '_>) {
        /// Queues a record without any I/O. It fails with [`Error::Full`] instead of waiting for memory.
        fn try_send(record: &Record<'_>) -> Result<(), Error>;
    }
}

#[cfg(feature = "std")]
impl<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)> Explain for adapters::Producer<'_, N, H> {
    fn explain(&self, error: impl Into<ErrorKind>) -> ClientError {
        let kind = error.into();
        let network = self.network.diagnostics();
        let facts = match kind {
            ErrorKind::Produce(_) => ErrorFacts::of_delivery(kind, self.first_undelivered(), &self.machine, &network),
            _ => ErrorFacts::collect(kind, None, &self.machine, &network),
        };
        ClientError::new(kind, ErrorFacts { resend_method: ResendMethod::Handler, ..facts })
    }
}

#[cfg(feature = "std")]
impl<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)> ApplySettings for Producer<N, H> {
    fn apply_settings(&mut self, settings: &ClientSettings) {
        self.with(|client| settings.apply_to(&mut client.machine));
    }
}

#[cfg(feature = "std")]
#[allow(private_bounds, reason = "the method is private too")]
impl<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    /// Makes a drop flush if it may block, and log the records that are lost.
    ///
    /// A pipeline's producer needs neither, because the inputs of its queued records are not committed.
    pub(super) fn finish_on_drop(&mut self) {
        self.on_drop = Some(|cell| cell.with_client_mut(finish));
    }
}

impl<N, H> Drop for Producer<N, H> {
    fn drop(&mut self) {
        if let Some(on_drop) = self.on_drop {
            on_drop(&mut self.cell);
        }
    }
}

#[cfg(feature = "std")]
fn finish<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)>(client: &mut adapters::Producer<'_, N, H>) {
    let may_block = N::IS_BLOCKING && !std::thread::panicking();
    let mut flush_error = None;
    if may_block && !client.machine.is_empty() && !client.is_unchanged_since_flush() {
        flush_error = adapters::block_on(client.flush_timeout(DROP_FLUSH_TIMEOUT)).err();
    }
    for error in flush_error.into_iter().chain(client.take_undelivered()) {
        error!("a producer was dropped with an error: {}", client.explain(error).to_string().as_str());
    }
    let count = client.machine.queued_record_count();
    if count > 0 {
        error!("a producer was dropped with queued records, so {} may not have been stored", count);
    }
}

#[cfg(feature = "std")]
async fn flush<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)>(
    client: &mut adapters::Producer<'_, N, H>,
) -> Result<(), ClientError> {
    let result = client.flush().await;
    client.on_flush_ended();
    result.map_err(|error| client.explain(error))
}

#[cfg(feature = "std")]
async fn flush_timeout<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)>(
    client: &mut adapters::Producer<'_, N, H>,
    timeout: Duration,
) -> Result<Flushed, ClientError> {
    let result = client.flush_timeout(timeout).await;
    client.on_flush_ended();
    result.map_err(|error| client.explain(error))
}

#[cfg(feature = "std")]
async fn ready<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)>(
    client: &mut adapters::Producer<'_, N, H>,
) -> Result<(), ClientError> {
    check_cluster(&mut client.network, &mut client.machine).await.map_err(|error| client.explain(error))
}

#[cfg(feature = "std")]
async fn partition_count<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)>(
    client: &mut adapters::Producer<'_, N, H>,
    topic: &str,
) -> Result<u32, ClientError> {
    await_partition_count(&mut client.network, &mut client.machine, topic).await.map_err(|error| {
        let kind = error.into();
        let facts = ErrorFacts::collect(kind, Some((topic, None)), &client.machine, &client.network.diagnostics());
        ClientError::new(kind, facts)
    })
}
