//! The public handle of a producer that tokio tasks share.
//!
//! All handles lock one [`SharedProducerState`], which a background task drives.

use super::connect_error::ConnectError;
use super::error::{ClientError, ErrorFacts, ErrorKind};
use super::error_style::ErrorStyle;
use super::failure_reports::{HandleId, ReportScope};
use super::outcome_table::Queued;
use super::partition_count::PartitionCountLookup;
use super::ready::READY_POLL_INTERVAL_MS;
use super::reply::{lock, reply_channel};
use super::runtime::Tokio;
use super::settings::ClientSettings;
use super::shared_state::{SendCall, SendCallProgress, SharedProducerState};
use super::shared_task::producer_task;
use super::waiting::box_future;
use crate::adapters::{Network, TokioNetwork, drive};
use crate::cluster::ConnectingTimeout;
use crate::error::Error;
use crate::producer::{Flushed, ProduceError, Producer, ProducerConfig, Record};
use core::fmt;
use core::future::poll_fn;
use core::marker::PhantomData;
use core::task::Poll;
use core::time::Duration;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncWrite};

/// A producer that any number of tokio tasks can share. A task of its own sends the records in the background.
/// [`Client::shared_producer`](crate::Client::shared_producer) creates it.
///
/// ```no_run
/// # async fn example() -> Result<(), kafka_view_client::ClientError> {
/// let producer = kafka_view_client::Client::new("localhost:9092").tokio().shared_producer().await?;
/// let queued = producer.send("orders", Some(b"key"), b"value").await?; // waits for room
/// println!("{:?}", queued.await?.offset); // waits for the broker
/// producer.close().await?;
/// # Ok(()) }
/// ```
///
/// The handle is cheap to clone. When the last handle is dropped, the producer closes in the background. If the runtime shuts
/// down before that has finished, the records that are still pending fail with an unknown outcome, and the producer reports their
/// number: to the logger, or else on standard error. So await `close` at the end.
///
/// A `Client` creates a `SharedProducer<Tokio>`. Without a parameter, the type is a producer on
/// [a network of your own](super#a-network-of-your-own).
pub struct SharedProducer<N = TokioNetwork> {
    state: Arc<Mutex<SharedProducerState>>,
    id: HandleId,
    network: PhantomData<fn() -> N>,
}

/// Sending. For a producer from [`Client`](crate::Client), every `N::Error` is a [`ClientError`].
// One block serves both kinds of producer, because a path such as `SharedProducer::flush` would otherwise be ambiguous.
#[allow(private_bounds, reason = "it holds for every shared producer")]
impl<N: SharedReport> SharedProducer<N> {
    /// Queues a record with an optional key, and waits while the queue is too long for the memory or the link.
    /// Returns the future of the record's outcome, which you can await at once, later or never.
    ///
    /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or too large, or the producer is closed.
    pub async fn send(&self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<Queued<N>, N::Error<Error>> {
        let mut record = Record::new(topic, value);
        record.key = key;
        self.send_record(&record).await
    }

    /// Like `send`, for a record with headers, a partition or a timestamp.
    ///
    /// An ID that was set with `Record::id` is ignored, because the returned future already identifies the record.
    ///
    /// Calls that wait for room are served in the order of their arrival within each partition, and do not delay calls for other
    /// partitions. The exception is a record that is larger than 1/64 of the memory. While such a record waits, later calls for
    /// all partitions wait too, for as long as the requests in flight keep freeing memory.
    pub async fn send_record(&self, record: &Record<'_>) -> Result<Queued<N>, N::Error<Error>> {
        let queued = self.queue(record).await.map_err(|error| N::report(error, ErrorFacts::default))?;
        Ok(queued.for_network())
    }

    /// Waits for the outcomes of all records that were queued before this call, through any handle. It does not wait for records
    /// that are queued later.
    ///
    /// # Errors
    ///
    /// At least one record has failed since this handle was cloned or last flushed, no matter which handle sent the record. The
    /// error contains the cause of the latest failure.
    ///
    /// A handle reports each failure only once, so give each task that flushes its own clone. To find out which records failed,
    /// await their outcomes.
    pub async fn flush(&self) -> Result<(), N::Error<ProduceError>> {
        self.flush_and_report(ReportScope::Flush).await
    }

    /// Refuses further records from all handles, and flushes. The background task then ends, and closes its connections.
    ///
    /// A producer without a delivery timeout normally retries forever. Once it is closed, it stops at the first error that
    /// retrying is unlikely to fix, such as a wrong password. Its pending records then fail with an unknown outcome.
    ///
    /// # Errors
    ///
    /// The errors of [`flush`](Self::flush), and every earlier failure that no handle has reported. So a fresh clone can close
    /// the producer.
    pub async fn close(&self) -> Result<(), N::Error<ProduceError>> {
        lock(&self.state).close();
        self.flush_and_report(ReportScope::Close).await
    }

    async fn flush_and_report(&self, scope: ReportScope) -> Result<(), N::Error<ProduceError>> {
        let facts = || lock(&self.state).outcomes.latest_failure_facts().clone();
        self.await_outcomes(scope).await.map_err(|error| N::report(error, facts))
    }
}

/// Further methods of a producer from [`Client`](crate::Client).
impl SharedProducer<Tokio> {
    pub(super) fn with_settings(settings: &ClientSettings) -> Result<Self, ClientError> {
        let mut network = settings.tokio_network()?;
        let config = settings.producer_config()?;
        settings.check_reach(&config.client)?;
        let mut state = SharedProducerState::new(&config, settings.memory_len, network.entropy(), network.clock())?;
        state.producer.with_client_mut(|machine| settings.apply_to(machine));
        Ok(Self::spawn(state, network))
    }

    /// Like `flush`, for at most `timeout`. If the time runs out, `last_failure` says why.
    pub async fn flush_timeout(&self, timeout: Duration) -> Result<Flushed, ClientError> {
        match tokio::time::timeout(timeout, self.flush()).await {
            Ok(result) => result.map(|()| Flushed::All),
            Err(_) => Ok(Flushed::TimedOut),
        }
    }

    /// Checks that the cluster answers, that the login works, and that a broker is reachable. See
    /// [`Client`](crate::Client#mistakes-show-at-the-start), which calls this unless it is lazy.
    pub async fn ready(&self) -> Result<(), ClientError> {
        let (reply, result) = reply_channel();
        lock(&self.state).start_ready_check(reply);
        result.await
    }

    /// The number of a topic's partitions, for a program that chooses them itself. It comes from the producer's metadata, so call it
    /// for each record. The call waits only while the count is unknown or older than the metadata's maximum age.
    ///
    /// # Errors
    ///
    /// The topic does not exist or is forbidden, the login fails, the producer is closed, or there is no answer within
    /// [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn partition_count(&self, topic: &str) -> Result<u32, ClientError> {
        let mut lookup = PartitionCountLookup::new(topic);
        loop {
            if let Poll::Ready(result) = lock(&self.state).poll_partition_count(&mut lookup) {
                return result;
            }
            tokio::time::sleep(Duration::from_millis(READY_POLL_INTERVAL_MS)).await;
        }
    }

    /// Explains the failure that the producer is retrying, such as an outage. Use it for a log or a health check.
    ///
    /// It is `None` again once the producer has recovered. After a failover or the error of a single partition, that takes a
    /// little longer than [`request_timeout_ms`](crate::Config::request_timeout_ms).
    #[must_use]
    pub fn last_failure(&self) -> Option<ClientError> {
        lock(&self.state).last_failure()
    }
}

/// The constructors and methods of a producer on a network of your own. Their errors are brief.
impl SharedProducer {
    /// Starts a producer with `memory_len` bytes of memory, and waits until a broker has answered its Metadata request.
    ///
    /// # Errors
    ///
    /// [`new`](Self::new) fails, the login fails, or there is no answer within
    /// [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn connect<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        mut network: TokioNetwork<S>,
        config: &ProducerConfig<'_>,
        memory_len: usize,
    ) -> Result<Self, ConnectError> {
        let mut state = SharedProducerState::new(config, memory_len, network.entropy(), network.clock())?;
        state.producer.with_client_mut(|machine| box_future(await_metadata(&mut network, machine))).await?;
        Ok(Self::spawn(state, network))
    }

    /// Starts a producer with `memory_len` bytes of memory. It accepts records at once, and connects when it has records to send.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or `memory_len` is too small.
    ///
    /// # Panics
    ///
    /// Panics if it is called outside of a tokio runtime.
    pub fn new<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        mut network: TokioNetwork<S>,
        config: &ProducerConfig<'_>,
        memory_len: usize,
    ) -> Result<Self, Error> {
        let state = SharedProducerState::new(config, memory_len, network.entropy(), network.clock())?;
        Ok(Self::spawn(state, network))
    }

    /// The latest connection error. It is cleared when a broker answers again after a failure.
    #[must_use]
    pub fn last_error(&self) -> Option<ConnectError> {
        lock(&self.state).last_error()
    }
}

impl<N> SharedProducer<N> {
    fn spawn<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        state: SharedProducerState,
        network: TokioNetwork<S>,
    ) -> Self {
        let state = Arc::new(Mutex::new(state));
        let producer = Self::new_handle(&state);
        tokio::spawn(producer_task(state, network));
        producer
    }

    fn new_handle(state: &Arc<Mutex<SharedProducerState>>) -> Self {
        let id = lock(state).outcomes.failures.add_handle();
        SharedProducer { state: Arc::clone(state), id, network: PhantomData }
    }

    async fn queue(&self, record: &Record<'_>) -> Result<Queued, Error> {
        let mut call = SendCall::new(&self.state);
        loop {
            match poll_fn(|context| call.poll_send(record, context)).await {
                SendCallProgress::Done(result) => return result,
                SendCallProgress::YieldFirst => tokio::task::yield_now().await,
            }
        }
    }

    /// Flushes, and fails if records within the scope have failed.
    async fn await_outcomes(&self, scope: ReportScope) -> Result<(), ProduceError> {
        let start = lock(&self.state).outcomes.failures.start_of(self.id);
        let pending = {
            let mut state = lock(&self.state);
            state.flush();
            state.outcomes.pending_outcome_futures()
        };
        for queued in pending {
            let _ = queued.await;
        }
        lock(&self.state).outcomes.failures.report(self.id, start, scope)
    }
}

/// Gives an error the style of a shared producer's network.
trait SharedReport: ErrorStyle {
    fn report<E: Into<ErrorKind>>(error: E, facts: impl FnOnce() -> ErrorFacts) -> Self::Error<E>;
}

impl SharedReport for Tokio {
    fn report<E: Into<ErrorKind>>(error: E, facts: impl FnOnce() -> ErrorFacts) -> ClientError {
        ClientError::new(error.into(), facts())
    }
}

impl SharedReport for TokioNetwork {
    fn report<E: Into<ErrorKind>>(error: E, _: impl FnOnce() -> ErrorFacts) -> E {
        error
    }
}

impl<N> Clone for SharedProducer<N> {
    fn clone(&self) -> Self {
        Self::new_handle(&self.state)
    }
}

/// Closes the producer when the last handle is gone.
impl<N> Drop for SharedProducer<N> {
    fn drop(&mut self) {
        let mut state = lock(&self.state);
        state.outcomes.failures.remove_handle(self.id);
        if !state.outcomes.failures.has_handles() {
            state.close();
        }
    }
}

impl<N> fmt::Debug for SharedProducer<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last_error = lock(&self.state).last_error();
        f.debug_struct("SharedProducer").field("last_error", &last_error).finish_non_exhaustive()
    }
}

/// Requests metadata, and drives the producer until a broker has answered. Fails after the timeout, or at an error that retrying
/// is unlikely to fix.
async fn await_metadata<S: AsyncRead + AsyncWrite + Unpin>(
    network: &mut TokioNetwork<S>,
    machine: &mut Producer<'_>,
) -> Result<(), ConnectError> {
    machine.brokers().request_metadata_refresh();
    let check = |machine: &mut Producer<'_>| {
        if let Some(error) = machine.take_error() {
            return Some(Err(error));
        }
        let has_metadata = !machine.brokers().is_refreshing_metadata();
        has_metadata.then_some(Ok(()))
    };
    let mut timeout = ConnectingTimeout::Own(machine.brokers().context.config().request_timeout_ms.into());
    let mut deadline = network.now().uptime();
    while let Some(wait_ms) = timeout.next_wait_ms(&machine.brokers().context) {
        deadline += wait_ms;
        if let Some(result) = drive(network, machine, deadline, check).await {
            return result.map_err(|error| ConnectError::new(error, machine, network));
        }
    }
    Err(ConnectError::new(machine.brokers().context.last_error_or_timeout(), machine, network))
}
