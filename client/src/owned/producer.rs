//! The owned producer.

use super::error_style::ErrorStyle;
use super::producer_cell::ProducerCell;
#[cfg(feature = "std")]
use super::{
    error::{ClientError, ErrorFacts, ErrorKind, ResendMethod},
    explain::Explain,
    partition_count::await_partition_count,
    producer_drop::finish_briefly,
    producer_thread::ThreadedProducer,
    ready::check_cluster,
    runtime::{HostNetwork, Std},
    settings::{ApplySettings, ClientSettings},
};
#[cfg(feature = "tokio")]
use super::{producer_drop::finish_with_explanation, runtime::Tokio, waiting::box_future};
use crate::adapters::{self, Network, NetworkKind};
#[cfg(feature = "std")]
use crate::adapters::{DeliveryReport, ProducerCall};
#[cfg(feature = "std")]
use crate::cluster::ClusterClient;
use crate::connection::LoginFailure;
use crate::error::Error;
use crate::producer::{Delivery, Flushed, ProduceError, ProducerConfig, Record};
use core::fmt;
use core::time::Duration;
use kafka_view::records::RecordBatch;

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
/// A `Client`'s blocking producer has a thread, which keeps sending while your program does something else. The handler runs, and
/// errors are returned, only inside your calls. So if there is a handler, a failed batch holds up its partition until your next call.
/// If your token source or logger panics on the thread, your next call resumes the panic.
///
/// The other producers, including a pipeline's, send only during their calls: after a pause, `send` first works off the waiting
/// records. A pause counts against no delivery timeout. On tokio, a [`SharedProducer`](super::SharedProducer) sends in the background.
///
/// Dropping a producer on `Std` or a `StdNetwork` flushes for up to 5 seconds, unless the thread is panicking, or a flush has just
/// failed or timed out. Other producers cannot wait in a drop, so **call `flush` before you drop them**. On this crate's networks for
/// hosts, a drop reports the number of records that it loses: to the logger, or else on standard error.
///
/// It is idempotent by default, and retries for two minutes. Each partition stores its records once and in order.
///
/// `N` is [`Std`](super::Std), [`Tokio`](super::Tokio) or [a network of your own](super#a-network-of-your-own). `H` is the
/// handler of outcomes, if there is one.
pub struct Producer<N: 'static, H: 'static = fn(&mut Delivery<'_, '_>)> {
    home: ProducerHome<N, H>,
}

/// Where the wrapped producer is kept.
#[allow(
    clippy::large_enum_variant,
    reason = "a producer is seldom moved, and a box would cost each `send` an indirection"
)]
enum ProducerHome<N: 'static, H: 'static> {
    Local(LocalProducer<N, H>),
    /// It is a `Producer<Std>`, and not a pipeline's.
    #[cfg(feature = "std")]
    Threaded(ThreadedProducer<H>),
}

/// A producer that only the application's calls drive.
struct LocalProducer<N: 'static, H: 'static> {
    cell: ProducerCell<N, H>,
    /// A `Drop` impl cannot have stricter bounds than its type, so the constructor supplies the function that the drop calls.
    on_drop: fn(&mut ProducerCell<N, H>),
}

waiting_methods! {
    impl Producer where H: FnMut(&mut Delivery<'_, '_>) {
        /// Queues a record with an optional key, and waits while the queue is too long for the memory or the link.
        /// Records with the same key go to the same partition, as in the Java client.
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
        async fn flush() -> Result<(), ProduceError>;

        /// Like `flush`, for at most `timeout`. If the time runs out, `last_failure` says why.
        async fn flush_timeout(timeout: Duration) -> Result<Flushed, ProduceError>;

        /// Sends and receives for a time. It ends early with the errors of `flush`.
        async fn run_for(duration: Duration) -> Result<(), ProduceError>;

        /// Closes all connections without waiting for responses, so flush first. The next records connect again. If the producer has
        /// a thread, that rests until the next call that may wait, so `try_send` causes no I/O.
        async fn disconnect() = disconnect;

        /// Checks that the cluster answers, that the login works, and that a broker is reachable. See
        /// [`Client`](crate::Client#mistakes-show-at-the-start), which calls this unless it is lazy.
        async fn ready() -> Result<(), Error> = ready;
    }
}

/// Constructors for a network of your own. Most programs use [`Client`](crate::Client) instead.
impl<N: Network> Producer<N> {
    /// Creates a producer with `memory_len` bytes, which connects on demand. See [`adapters::Producer::new`].
    pub fn new(network: N, config: &ProducerConfig<'_>, memory_len: usize) -> Result<Self, Error> {
        Ok(Self::local(ProducerCell::build(network, config, memory_len, None)?, Self::finish))
    }
}

impl<N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    /// Like [`new`](Producer::new), and passes every outcome to `handler`. See [`adapters::Producer::on_delivery`].
    pub fn with_handler(network: N, config: &ProducerConfig<'_>, memory_len: usize, handler: H) -> Result<Self, Error> {
        Ok(Self::local(ProducerCell::build(network, config, memory_len, Some(handler))?, Self::finish))
    }

    /// A pipeline's producer does nothing when it is dropped, because the inputs of its queued records are not committed.
    pub(super) fn for_pipeline(
        network: N,
        config: &ProducerConfig<'_>,
        memory_len: usize,
        handler: H,
    ) -> Result<Self, Error> {
        Ok(Self::local(ProducerCell::build(network, config, memory_len, Some(handler))?, |_| ()))
    }

    fn local(cell: ProducerCell<N, H>, on_drop: fn(&mut ProducerCell<N, H>)) -> Self {
        Producer { home: ProducerHome::Local(LocalProducer { cell, on_drop }) }
    }

    /// What the drop of a producer from `new` or `with_handler` does.
    #[cfg_attr(not(feature = "std"), expect(unused_variables))]
    fn finish(cell: &mut ProducerCell<N, H>) {
        #[cfg(feature = "std")]
        if N::KIND != NetworkKind::Other {
            cell.with_client_mut(|client| finish_briefly(&mut client.call()));
        }
    }
}

impl<N, H> Drop for LocalProducer<N, H> {
    fn drop(&mut self) {
        (self.on_drop)(&mut self.cell);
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
        self.with_blocking(|call| adapters::block_on(partition_count(call, topic)))
    }

    pub(super) fn start(
        network: Std,
        config: &ProducerConfig<'_>,
        settings: &ClientSettings,
        handler: Option<H>,
    ) -> Result<Self, ClientError> {
        Ok(Producer { home: ProducerHome::Threaded(ThreadedProducer::start(network, config, settings, handler)?) })
    }

    /// Runs a call that may block.
    fn with_blocking<T>(&mut self, call: impl FnOnce(&mut ProducerCall<'_, '_, Std, H>) -> T) -> T {
        match &mut self.home {
            ProducerHome::Local(local) => local.cell.with_client_mut(|client| call(&mut client.call())),
            ProducerHome::Threaded(threaded) => threaded.call(call),
        }
    }
}

#[cfg(feature = "tokio")]
impl<H: FnMut(&mut Delivery<'_, '_>) + Send> Producer<Tokio, H> {
    /// The number of a topic's partitions. It works and fails like the blocking method.
    pub async fn partition_count(&mut self, topic: &str) -> Result<u32, ClientError> {
        self.with(|client| box_future(partition_count(client, topic))).await
    }

    pub(super) fn start(
        network: Tokio,
        config: &ProducerConfig<'_>,
        settings: &ClientSettings,
        handler: Option<H>,
    ) -> Result<Self, ClientError> {
        let cell = ProducerCell::build(network, config, settings.memory_len, handler)?;
        let mut producer =
            Self::local(cell, |cell| cell.with_client_mut(|client| finish_with_explanation(&mut client.call())));
        producer.apply_settings(settings);
        Ok(producer)
    }
}

/// The methods that never wait, on any network.
impl<N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    /// Queues a record without any I/O. It fails with [`Error::Full`] instead of waiting for memory.
    ///
    /// If the producer has a thread, this first runs the handler for the batches that the thread has finished. So do not hold a
    /// lock or a `RefCell` borrow that the handler needs.
    ///
    /// See [`adapters::Producer::try_send`] for details and errors.
    pub fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        match &mut self.home {
            ProducerHome::Local(local) => local.cell.with_client_mut(|client| client.try_send(record)),
            #[cfg(feature = "std")]
            ProducerHome::Threaded(threaded) => threaded.try_send(record),
        }
    }

    /// The latest error, such as an outage that the client is waiting out.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.with_machine(|machine| machine.last_error())
    }

    /// Runs `look` with the sans-IO producer, for example to read its `error_message` or `login_failure`. If the producer has a
    /// thread, `look` runs under its lock, and so must not call the producer.
    pub fn with_machine<T>(&self, look: impl FnOnce(&crate::producer::Producer<'_>) -> T) -> T {
        match &self.home {
            ProducerHome::Local(local) => local.cell.with_client(|client| look(&client.machine)),
            #[cfg(feature = "std")]
            ProducerHome::Threaded(threaded) => threaded.inspect(|client| look(&client.machine)),
        }
    }

    /// A producer's drop does not depend on its earlier calls.
    fn allow_blocking(&mut self) {}
}

/// The methods that lend out the wrapped client. A `Producer<Std>` may share that with a thread, so calling them on one does not
/// compile. Use [`with_machine`](Self::with_machine) or `last_failure` instead.
///
/// ```compile_fail,E0080
/// let producer = kafka_view_client::Client::new("localhost:9092").lazy().producer().unwrap();
/// let _ = producer.login_failure();
/// ```
impl<N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    const CAN_LEND: () = assert!(
        !matches!(N::KIND, NetworkKind::BlockingClient),
        "a `Producer<Std>` may share its state with a thread, and cannot lend it out; call `with_machine` or `last_failure`"
    );

    /// Runs `call` with mutable access to the wrapped client.
    pub fn with<'a, T>(&'a mut self, call: impl for<'m> FnOnce(&'a mut adapters::Producer<'m, N, H>) -> T) -> T {
        let () = Self::CAN_LEND;
        self.with_local(call)
    }

    /// Runs `call` with shared access to the wrapped client, for example to query its `machine`.
    pub fn with_ref<'a, T>(&'a self, call: impl for<'m> FnOnce(&'a adapters::Producer<'m, N, H>) -> T) -> T {
        let () = Self::CAN_LEND;
        self.with_local_ref(call)
    }

    /// Details of a failed login: the broker's reason, the mechanisms that it supports, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.with_ref(|client| client.machine.login_failure())
    }

    /// The network.
    #[must_use]
    pub fn network(&self) -> &N {
        self.with_ref(|client| client.network())
    }

    /// Like `with`, for a caller that knows that the producer has no thread.
    pub(super) fn with_local<'a, T>(
        &'a mut self,
        call: impl for<'m> FnOnce(&'a mut adapters::Producer<'m, N, H>) -> T,
    ) -> T {
        match &mut self.home {
            ProducerHome::Local(local) => local.cell.with_client_mut(call),
            #[cfg(feature = "std")]
            ProducerHome::Threaded(_) => unreachable!("only a `Client`'s blocking producer has a thread"),
        }
    }

    /// Like `with_ref`, for a caller that knows that the producer has no thread.
    pub(super) fn with_local_ref<'a, T>(
        &'a self,
        call: impl for<'m> FnOnce(&'a adapters::Producer<'m, N, H>) -> T,
    ) -> T {
        match &self.home {
            ProducerHome::Local(local) => local.cell.with_client(call),
            #[cfg(feature = "std")]
            ProducerHome::Threaded(_) => unreachable!("only a `Client`'s blocking producer has a thread"),
        }
    }
}

impl<N: Network, H> fmt::Debug for Producer<N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Producer").finish_non_exhaustive()
    }
}

#[cfg(feature = "std")]
#[allow(private_bounds, reason = "the method is private too")]
impl<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    fn explain_current_error(&self) -> Option<ClientError> {
        fn current<N: HostNetwork, H>(client: &adapters::Producer<'_, N, H>) -> Option<ClientError> {
            Some(client.explain(client.machine.current_error()?))
        }
        match &self.home {
            ProducerHome::Local(local) => local.cell.with_client(|client| current(client)),
            ProducerHome::Threaded(threaded) => threaded.inspect(current),
        }
    }
}

#[cfg(feature = "std")]
impl<N: HostNetwork, H> Explain for adapters::Producer<'_, N, H> {
    fn explain(&self, error: impl Into<ErrorKind>) -> ClientError {
        explain(error.into(), &self.machine, &self.network, self.report())
    }
}

#[cfg(feature = "std")]
impl<N: HostNetwork, H> Explain for ProducerCall<'_, '_, N, H> {
    fn explain(&self, error: impl Into<ErrorKind>) -> ClientError {
        explain(error.into(), self.machine, self.network, self.report)
    }
}

#[cfg(feature = "std")]
fn explain(
    kind: ErrorKind,
    machine: &crate::producer::Producer<'_>,
    network: &impl HostNetwork,
    report: &DeliveryReport,
) -> ClientError {
    let network = network.diagnostics();
    let facts = match kind {
        ErrorKind::Produce(_) => ErrorFacts::of_delivery(kind, report.first_undelivered(), machine, &network),
        _ => ErrorFacts::collect(kind, None, machine, &network),
    };
    ClientError::new(kind, ErrorFacts { resend_method: ResendMethod::Handler, ..facts })
}

#[cfg(feature = "std")]
impl<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)> ApplySettings for Producer<N, H> {
    fn apply_settings(&mut self, settings: &ClientSettings) {
        self.with_local(|client| settings.apply_to(&mut client.machine));
    }
}

#[cfg(feature = "std")]
async fn disconnect<'a, 'm: 'a, N: HostNetwork + 'a, H: FnMut(&mut Delivery<'_, '_>) + 'a>(
    client: impl Into<ProducerCall<'a, 'm, N, H>>,
) {
    client.into().disconnect().await;
}

#[cfg(feature = "std")]
async fn ready<'a, 'm: 'a, N: HostNetwork + 'a, H: 'a>(
    client: impl Into<ProducerCall<'a, 'm, N, H>>,
) -> Result<(), ClientError> {
    let call = client.into();
    check_cluster(call.network, call.machine).await.map_err(|error| call.explain(error))
}

#[cfg(feature = "std")]
async fn partition_count<'a, 'm: 'a, N: HostNetwork + 'a, H: 'a>(
    client: impl Into<ProducerCall<'a, 'm, N, H>>,
    topic: &str,
) -> Result<u32, ClientError> {
    let call = client.into();
    await_partition_count(call.network, call.machine, topic).await.map_err(|error| {
        let kind = error.into();
        let facts = ErrorFacts::collect(kind, Some((topic, None)), call.machine, &call.network.diagnostics());
        ClientError::new(kind, facts)
    })
}
