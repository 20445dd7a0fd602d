//! One call of a producer. It drives the sans-IO producer until a condition holds, and reports the outcomes that arrive.
//!
//! [`Producer`](super::Producer) documents the methods. Those that only start a wait return its future, because each nested `async
//! fn` costs flash.

use super::report::DeliveryReport;
use crate::adapters::driver::{CallPhase, disconnect_sockets, drive_with_io_limits, hard_limit_for_deadline};
use crate::adapters::network::Network;
use crate::cluster::ConnectingTimeout;
use crate::error::Error;
use crate::producer::QueueLimit::MemoryAndLink;
use crate::producer::{self, Delivery, Flushed, ProduceError, Record};
use crate::time::{NEVER, Time, millis};
use core::time::Duration;
use kafka_view::records::RecordBatch;

/// How often a `send` that waits for memory tries again, even if no batch has left its queue. The retry is needed because a
/// record may also get memory once its leader has become reachable.
pub(crate) const SEND_RETRY_MS: u64 = 1000;

/// After a pause, `send` works off the waiting records for at most this fraction of the pause.
const CATCH_UP_DIVISOR: u32 = 10;
const MAX_CATCH_UP_MS: u32 = 3000;

/// The parts of a producer, borrowed for one call.
pub(crate) struct ProducerCall<'a, 'm, N, H> {
    pub machine: &'a mut producer::Producer<'m>,
    pub network: &'a mut N,
    pub report: &'a mut DeliveryReport,
    pub handler: &'a mut Option<H>,
    /// Whether a thread drives the producer between the calls.
    pub has_thread: bool,
}

/// What a call waits for.
#[derive(Clone, Copy)]
enum ProducerWaitCondition {
    /// A broker has answered a Metadata request.
    Metadata,
    /// Nothing. The call only does the I/O that is due.
    Step,
    /// A batch has left its queue, which may have made room for a record.
    Room,
    /// Every record has its outcome, or waits for a backoff or for its lingering to end.
    CaughtUp,
    /// Every record has its outcome.
    Empty,
    /// Only the deadline ends the call.
    Deadline,
}

/// The time in which the application waits for the producer. It ends with a drop, so that a canceled call counts too.
struct AttendedWait<'a, 'm, N: Network> {
    machine: &'a mut producer::Producer<'m>,
    network: &'a mut N,
}

impl<N: Network> Drop for AttendedWait<'_, '_, N> {
    fn drop(&mut self) {
        self.machine.end_call(self.network.now());
    }
}

impl<'m, N: Network, H: FnMut(&mut Delivery<'_, '_>)> ProducerCall<'_, 'm, N, H> {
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

    pub fn send<'r>(
        &mut self,
        topic: &'r str,
        key: Option<&'r [u8]>,
        value: &'r [u8],
    ) -> impl Future<Output = Result<(), ProduceError>> {
        let mut record = Record::new(topic, value);
        record.key = key;
        self.send_with_backpressure(topic, move |machine, now| machine.send_within(MemoryAndLink, &record, now))
    }

    pub fn send_record(&mut self, record: &Record<'_>) -> impl Future<Output = Result<(), ProduceError>> {
        self.send_with_backpressure(record.topic, |machine, now| machine.send_within(MemoryAndLink, record, now))
    }

    pub async fn send_all<'r>(&mut self, records: impl IntoIterator<Item = Record<'r>>) -> Result<(), ProduceError> {
        let mut now = self.network.now();
        for record in records {
            if !self.queue_without_io(&record, now) {
                self.send_record(&record).await?;
                now = self.network.now();
            }
        }
        Ok(())
    }

    /// Queues a record if `send_record` would do nothing else. Returns whether it has.
    #[inline]
    pub fn queue_without_io(&mut self, record: &Record<'_>, now: Time) -> bool {
        let has_other_work = self.machine.is_step_due(now) || self.is_failure_due(record.topic);
        !has_other_work && self.machine.send_within(MemoryAndLink, record, now).is_ok()
    }

    pub fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
    ) -> impl Future<Output = Result<(), ProduceError>> {
        self.send_with_backpressure(topic, move |machine, now| {
            machine.send_batch_within(MemoryAndLink, topic, partition, batch, id, now)
        })
    }

    pub fn flush(&mut self) -> impl Future<Output = Result<(), ProduceError>> {
        self.machine.flush();
        self.drive_until(ProducerWaitCondition::Empty, NEVER)
    }

    pub async fn flush_timeout(&mut self, timeout: Duration) -> Result<Flushed, ProduceError> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(timeout));
        self.machine.flush();
        self.drive_until(ProducerWaitCondition::Empty, deadline).await?;
        match self.report.take_undelivered() {
            Some(error) => Err(error),
            None if self.machine.is_empty() => Ok(Flushed::All),
            None => Ok(Flushed::TimedOut),
        }
    }

    pub fn disconnect(&mut self) -> impl Future<Output = ()> {
        self.machine.disconnect();
        disconnect_sockets(self.network, self.machine)
    }

    pub fn run_for(&mut self, duration: Duration) -> impl Future<Output = Result<(), ProduceError>> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(duration));
        self.drive_until(ProducerWaitCondition::Deadline, deadline)
    }

    /// Does the I/O that is due, and calls `send`. While `send` fails with `Error::Full`, this waits for memory and calls it
    /// again.
    ///
    /// All waiting comes before the record is accepted, so a canceled call has never queued its record.
    async fn send_with_backpressure(
        &mut self,
        topic: &str,
        mut send: impl FnMut(&mut producer::Producer<'m>, Time) -> Result<(), Error>,
    ) -> Result<(), ProduceError> {
        let mut now = self.network.now();
        let mut wait = self.machine.is_step_due(now).then(|| self.wait_before_send(now));
        loop {
            if let Some((condition, deadline)) = wait {
                self.drive_until(condition, deadline).await?;
                now = self.network.now();
            }
            if self.is_failure_due(topic) {
                if let Some(error) = self.report.take_undelivered() {
                    return Err(error.for_send());
                }
            }
            match send(self.machine, now) {
                Err(Error::Full) => wait = Some((ProducerWaitCondition::Room, now.uptime() + SEND_RETRY_MS)),
                result => return Ok(result?),
            }
        }
    }

    /// Whether a `send` to this topic has to return the failures of earlier records. A failing topic never makes a `send` to another
    /// topic fail.
    fn is_failure_due(&self, topic: &str) -> bool {
        self.handler.is_none() && self.report.is_latest_failed_topic(topic)
    }

    /// What `send` waits for if a step is due, and until when. It only waits after a pause in which nothing could be sent.
    fn wait_before_send(&self, now: Time) -> (ProducerWaitCondition, u64) {
        let pause_ms = u32::try_from(self.machine.pause_before_call(now)).unwrap_or(u32::MAX);
        if pause_ms == 0 || self.machine.is_empty() || self.has_thread {
            return (ProducerWaitCondition::Step, 0);
        }
        let catch_up_ms = (pause_ms / CATCH_UP_DIVISOR).min(MAX_CATCH_UP_MS);
        (ProducerWaitCondition::CaughtUp, now.uptime() + u64::from(catch_up_ms))
    }

    /// Drives the producer until the condition holds, there is an error to return, or the deadline has passed.
    async fn drive_until(&mut self, condition: ProducerWaitCondition, deadline: u64) -> Result<(), ProduceError> {
        let ProducerCall { machine, network, report, handler, .. } = self;
        let now = network.now();
        machine.close_interrupted_connections(now);
        // Catching up belongs to the pause, because it may wait for a connection that the pause has killed.
        if !matches!(condition, ProducerWaitCondition::CaughtUp) {
            machine.end_pause(now);
        }
        let wait = AttendedWait { machine, network: &mut **network };
        let dequeued = wait.machine.dequeued_batch_count();
        let is_flush = matches!(condition, ProducerWaitCondition::Empty);
        let check = |machine: &mut producer::Producer<'m>| {
            report.drain_deliveries(machine, handler);
            let is_reached = match condition {
                ProducerWaitCondition::Metadata => !machine.brokers().is_refreshing_metadata(),
                ProducerWaitCondition::Room => machine.dequeued_batch_count() != dequeued,
                ProducerWaitCondition::CaughtUp => machine.has_caught_up(),
                ProducerWaitCondition::Empty => machine.is_empty(),
                ProducerWaitCondition::Step | ProducerWaitCondition::Deadline => false,
            };
            let reports_undelivered = match condition {
                ProducerWaitCondition::Metadata => false,
                // `send` decides by its topic.
                ProducerWaitCondition::Step | ProducerWaitCondition::Room | ProducerWaitCondition::CaughtUp => false,
                ProducerWaitCondition::Empty => is_reached,
                ProducerWaitCondition::Deadline => handler.is_none(),
            };
            if reports_undelivered {
                if let Some(error) = report.take_undelivered() {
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
        let result =
            drive_with_io_limits(wait.network, wait.machine, deadline, CallPhase::First, hard_limit, check).await;
        result.unwrap_or(Ok(()))
    }
}
