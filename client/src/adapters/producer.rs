//! The async producer. Each call drives the sans-IO producer until a condition holds, and reports the outcomes that arrive.

use super::driver::{CallPhase, disconnect_sockets, drive_with_io_limits, hard_limit_for_deadline};
use super::network::Network;
use crate::cluster::ConnectingTimeout;
use crate::error::Error;
use crate::producer::QueueLimit::MemoryAndLink;
use crate::producer::{self, Delivery, Flushed, Memory, Outcome, ProduceError, ProducerConfig, Record};
use crate::time::{NEVER, Time, millis};
use core::fmt;
use core::time::Duration;
use kafka_view::records::RecordBatch;

/// How often a `send` that waits for memory tries again, even if no batch has left its queue. The retry is needed because a
/// record may also get memory once its leader has become reachable.
pub(crate) const SEND_RETRY_MS: u64 = 1000;

/// An async producer.
///
/// It works only during its calls. Wait with [`run_for`](Self::run_for) instead of sleeping, and
/// [`flush`](Self::flush) before you drop it: queued records are dropped with it.
///
/// Records that are not stored make a later call fail with [`ProduceError::Undelivered`]. To see each outcome, add a
/// handler `H` with [`on_delivery`](Self::on_delivery).
pub struct Producer<'m, N, H = fn(&mut Delivery<'_, '_>)> {
    pub(crate) machine: producer::Producer<'m>,
    pub(crate) network: N,
    reporter: DeliveryReporter<H>,
}

/// Passes outcomes to the application's handler, and counts the records that were not stored.
struct DeliveryReporter<H> {
    handler: Option<H>,
    /// The failures that no call has returned yet.
    undelivered: Option<ProduceError>,
    /// The context of the first record in the latest `undelivered`.
    #[cfg(feature = "std")]
    first_undelivered: producer::FailureContext,
    /// The state of the queue after an owned producer's latest flush.
    #[cfg(feature = "std")]
    queue_after_flush: Option<QueueSnapshot>,
}

/// The state of a producer's queue. It changes whenever a record is accepted or gets its outcome.
#[cfg(feature = "std")]
#[derive(Clone, Copy, PartialEq)]
struct QueueSnapshot {
    record_count: usize,
    dequeued_batch_count: usize,
}

/// What a call waits for.
#[derive(Clone, Copy)]
enum ProducerWaitCondition {
    /// A broker has answered a Metadata request.
    Metadata,
    /// A batch has left its queue, which may have made room for a record.
    Room,
    /// Every record has its outcome.
    Empty,
    /// Only the deadline ends the call.
    Deadline,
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
        let machine = producer::Producer::new(config, memory, network.entropy())?;
        Ok(Producer { machine, network, reporter: DeliveryReporter::new(None, None) })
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
        let reporter = DeliveryReporter::new(Some(handler), self.reporter.undelivered);
        Producer { machine: self.machine, network: self.network, reporter }
    }
}

impl<'m, N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<'m, N, H> {
    /// Waits until a broker has answered. A failed or canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The login fails, or there is no answer within [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn ready(&mut self) -> Result<(), Error> {
        self.machine.brokers().request_metadata_refresh();
        let mut timeout = ConnectingTimeout::Own(self.machine.brokers().context.config().request_timeout_ms.into());
        let mut deadline = self.network.now().uptime();
        while let Some(wait_ms) = timeout.next_wait_ms(&self.machine.brokers().context) {
            deadline += wait_ms;
            match self.drive_until(ProducerWaitCondition::Metadata, deadline).await {
                Err(ProduceError::Client(error)) => return Err(error),
                _ if self.machine.brokers().is_refreshing_metadata() => {}
                _ => return Ok(()),
            }
        }
        Err(self.machine.brokers().context.last_error_or_timeout())
    }

    /// Queues a record with a key and a value. See [`send_record`](Self::send_record).
    ///
    /// # Errors
    ///
    /// The errors of `send_record`.
    pub async fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), ProduceError> {
        let mut record = Record::new(topic, value);
        record.key = key;
        self.send_with_backpressure(|machine, now| machine.send_within(MemoryAndLink, &record, now)).await
    }

    /// Does the I/O that is due, waits for room, and queues a record. A later call sends it.
    ///
    /// There is no room while the memory is full, or while a working link could not carry the queue in a quarter of the
    /// delivery timeout.
    ///
    /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, earlier records were not delivered, or the client has an error that
    /// retrying is unlikely to fix. The producer stays usable.
    pub async fn send_record(&mut self, record: &Record<'_>) -> Result<(), ProduceError> {
        self.send_with_backpressure(|machine, now| machine.send_within(MemoryAndLink, record, now)).await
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
        let mut now = self.network.now();
        for record in records {
            let is_queued =
                !self.machine.is_step_due(now) && self.machine.send_within(MemoryAndLink, &record, now).is_ok();
            if !is_queued {
                self.send_record(&record).await?;
                now = self.network.now();
            }
        }
        Ok(())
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
        self.send_with_backpressure(|machine, now| {
            machine.send_batch_within(MemoryAndLink, topic, partition, batch, id, now)
        })
        .await
    }

    /// Waits until every accepted record has its outcome, which takes at most the delivery timeout. Canceling it loses
    /// neither records nor outcomes.
    ///
    /// # Errors
    ///
    /// Records were not delivered, or the client has an error that retrying is unlikely to fix.
    pub async fn flush(&mut self) -> Result<(), ProduceError> {
        self.machine.flush();
        self.drive_until(ProducerWaitCondition::Empty, NEVER).await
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
        let deadline = self.network.now().uptime_ms.saturating_add(millis(timeout));
        self.machine.flush();
        self.drive_until(ProducerWaitCondition::Empty, deadline).await?;
        match self.reporter.undelivered.take() {
            Some(error) => Err(error),
            None if self.machine.is_empty() => Ok(Flushed::All),
            None => Ok(Flushed::TimedOut),
        }
    }

    /// Closes all connections, and waits until the network [has told the brokers](Network::disconnect). Call it before the link
    /// goes off. The next call with records to send connects again at once.
    ///
    /// It does not wait for responses, so flush first. See [`producer::Producer::disconnect`] for the records that are left.
    pub async fn disconnect(&mut self) {
        self.machine.disconnect();
        disconnect_sockets(&mut self.network, &mut self.machine).await;
    }

    /// Sends and receives for a time. Canceling it loses nothing, so `run_for(Duration::MAX)` can wait in a `select!`.
    ///
    /// # Errors
    ///
    /// It ends early with the errors of [`flush`](Self::flush).
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), ProduceError> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(duration));
        self.drive_until(ProducerWaitCondition::Deadline, deadline).await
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

    /// Does the I/O that is due, and calls `send`. While `send` fails with `Error::Full`, this waits for memory and calls it
    /// again.
    ///
    /// All waiting comes before the record is accepted, so a canceled call has never queued its record.
    async fn send_with_backpressure(
        &mut self,
        mut send: impl FnMut(&mut producer::Producer<'m>, Time) -> Result<(), Error>,
    ) -> Result<(), ProduceError> {
        let mut now = self.network.now();
        let mut wait = self.machine.is_step_due(now).then_some((ProducerWaitCondition::Deadline, 0));
        loop {
            if let Some((condition, deadline)) = wait {
                self.drive_until(condition, deadline).await?;
                now = self.network.now();
            }
            match send(&mut self.machine, now) {
                Err(Error::Full) => wait = Some((ProducerWaitCondition::Room, now.uptime() + SEND_RETRY_MS)),
                result => return Ok(result?),
            }
        }
    }

    /// Drives the producer until the condition holds, there is an error to return, or the deadline has passed.
    async fn drive_until(&mut self, condition: ProducerWaitCondition, deadline: u64) -> Result<(), ProduceError> {
        let Producer { machine, network, reporter } = self;
        let dequeued = machine.dequeued_batch_count();
        let is_flush = matches!(condition, ProducerWaitCondition::Empty);
        machine.set_flush_waiting(false);
        let check = move |machine: &mut producer::Producer<'m>| {
            machine.set_flush_waiting(is_flush);
            reporter.drain_deliveries(machine);
            let is_reached = match condition {
                ProducerWaitCondition::Metadata => !machine.brokers().is_refreshing_metadata(),
                ProducerWaitCondition::Room => machine.dequeued_batch_count() != dequeued,
                ProducerWaitCondition::Empty => machine.is_empty(),
                ProducerWaitCondition::Deadline => false,
            };
            let reports_undelivered = match condition {
                ProducerWaitCondition::Metadata => false,
                ProducerWaitCondition::Empty => is_reached,
                ProducerWaitCondition::Room | ProducerWaitCondition::Deadline => reporter.handler.is_none(),
            };
            if reports_undelivered {
                if let Some(error) = reporter.undelivered.take() {
                    return Some(Err(error));
                }
            }
            if let Some(error) = machine.take_error() {
                return Some(Err(ProduceError::Client(error)));
            }
            is_reached.then_some(Ok(()))
        };
        // A flush must end at the delivery timeout or at its deadline, so a blocked connect or write fails then. Other calls let a
        // slow connect finish, because later records need the connection.
        let hard_limit = move |machine: &producer::Producer<'m>| {
            if is_flush { machine.last_delivery_deadline().min(hard_limit_for_deadline(deadline)) } else { NEVER }
        };
        drive_with_io_limits(network, machine, deadline, CallPhase::First, hard_limit, check).await.unwrap_or(Ok(()))
    }
}

/// For the producers of a `Client`.
#[cfg(feature = "std")]
impl<N, H> Producer<'_, N, H> {
    /// The context of the first record in the latest [`ProduceError::Undelivered`].
    pub(crate) fn first_undelivered(&self) -> &producer::FailureContext {
        &self.reporter.first_undelivered
    }

    /// Removes and returns the failures that no call has returned yet.
    pub(crate) fn take_undelivered(&mut self) -> Option<ProduceError> {
        self.reporter.undelivered.take()
    }

    pub(crate) fn on_flush_ended(&mut self) {
        self.reporter.queue_after_flush = Some(self.queue_snapshot());
    }

    /// Whether a flush has already returned with exactly the records that are queued.
    pub(crate) fn is_unchanged_since_flush(&self) -> bool {
        self.reporter.queue_after_flush == Some(self.queue_snapshot())
    }

    fn queue_snapshot(&self) -> QueueSnapshot {
        QueueSnapshot {
            record_count: self.machine.queued_record_count(),
            dequeued_batch_count: self.machine.dequeued_batch_count(),
        }
    }
}

impl<H: FnMut(&mut Delivery<'_, '_>)> DeliveryReporter<H> {
    fn new(handler: Option<H>, undelivered: Option<ProduceError>) -> Self {
        DeliveryReporter {
            handler,
            undelivered,
            #[cfg(feature = "std")]
            first_undelivered: Default::default(),
            #[cfg(feature = "std")]
            queue_after_flush: None,
        }
    }

    /// Passes each finished batch to the handler. Adds its records to `undelivered` if they were not stored and will not be sent
    /// again.
    fn drain_deliveries(&mut self, machine: &mut producer::Producer<'_>) {
        while let Some(mut delivery) = machine.delivery() {
            if let Some(handler) = &mut self.handler {
                handler(&mut delivery);
            }
            let outcome = delivery.outcome();
            let (Outcome::Refused(cause) | Outcome::Unknown(cause)) = outcome else { continue };
            if delivery.is_sent_again() {
                continue;
            }
            #[cfg(feature = "std")]
            if self.undelivered.is_none() {
                self.first_undelivered = delivery.failure_context();
            }
            let totals = self.undelivered.get_or_insert(ProduceError::Undelivered { refused: 0, unknown: 0, cause });
            if let ProduceError::Undelivered { refused, unknown, .. } = totals {
                let count = if matches!(outcome, Outcome::Refused(_)) { refused } else { unknown };
                *count = count.saturating_add(delivery.count());
            }
        }
    }
}

impl<N, H> fmt::Debug for Producer<'_, N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}
