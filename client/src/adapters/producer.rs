//! The async producer.

use super::driver::{CallPhase, drive_within};
use super::network::Network;
use crate::error::Error;
use crate::producer::{self, Delivery, Memory, Outcome, ProduceError, ProducerConfig, Record};
use crate::time::{NEVER, Time, millis};
use core::fmt;
use core::time::Duration;
use kafka_view::records::RecordBatch;

/// How often a waiting record is offered again. It may also get memory because its leader has become reachable.
pub(crate) const RETRY_MS: u64 = 1000;

/// An async producer.
///
/// It works only during its calls. Wait with [`run_for`](Self::run_for) instead of sleeping, and
/// [`flush`](Self::flush) before you drop it: queued records are dropped with it.
///
/// Records that are not stored make a later call fail with [`ProduceError::Undelivered`]. To see each outcome, add a
/// handler `H` with [`on_delivery`](Self::on_delivery).
pub struct Producer<'m, N, H = fn(&mut Delivery<'_, '_>)> {
    machine: producer::Producer<'m>,
    network: N,
    outcomes: Outcomes<H>,
}

struct Outcomes<H> {
    handler: Option<H>,
    /// The failures that no call has returned yet.
    undelivered: Option<ProduceError>,
}

/// What a call waits for.
#[derive(Clone, Copy)]
enum Goal {
    Metadata,
    /// A change that may make room for a record.
    Room,
    Empty,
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
        Ok(Producer { machine, network, outcomes: Outcomes { handler: None, undelivered: None } })
    }

    /// Creates a producer, and waits until a broker has answered it.
    ///
    /// # Errors
    ///
    /// Those of [`new`](Self::new) and [`ready`](Self::ready). To try again with the same memory, call these two instead.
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
        let outcomes = Outcomes { handler: Some(handler), undelivered: self.outcomes.undelivered };
        Producer { machine: self.machine, network: self.network, outcomes }
    }
}

impl<'m, N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<'m, N, H> {
    /// Waits until a broker has answered. A failed or canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The login fails, or there is no answer within [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn ready(&mut self) -> Result<(), Error> {
        self.machine.brokers().refresh();
        let deadline =
            self.network.now().uptime() + u64::from(self.machine.brokers().context.config().request_timeout_ms);
        match self.run(Goal::Metadata, deadline).await {
            Err(ProduceError::Client(error)) => Err(error),
            _ if self.machine.brokers().is_refreshing() => Err(self.machine.brokers().context.cause()),
            _ => Ok(()),
        }
    }

    /// Queues a record with a key and a value. See [`send_record`](Self::send_record).
    ///
    /// # Errors
    ///
    /// Those of `send_record`.
    pub async fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), ProduceError> {
        let mut record = Record::new(topic, value);
        record.key = key;
        self.accept(|machine, now| machine.send(&record, now)).await
    }

    /// Does the I/O that is due, waits while the memory is full, and queues a record. A later call sends it.
    ///
    /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, earlier records were not delivered, or the client has an error that
    /// retrying is unlikely to fix. The producer stays usable.
    pub async fn send_record(&mut self, record: &Record<'_>) -> Result<(), ProduceError> {
        self.accept(|machine, now| machine.send(record, now)).await
    }

    /// Queues records that are at hand, and reads the clock once per batch instead of once per record.
    ///
    /// After an error or a cancellation, all records taken from the iterator are accepted, except the last.
    ///
    /// # Errors
    ///
    /// Those of [`send_record`](Self::send_record).
    pub async fn send_all<'r>(&mut self, records: impl IntoIterator<Item = Record<'r>>) -> Result<(), ProduceError> {
        let mut now = self.network.now();
        for record in records {
            if self.machine.is_due(now) || self.machine.send(&record, now).is_err() {
                self.send_record(&record).await?;
                now = self.network.now();
            }
        }
        Ok(())
    }

    /// Queues a [finished batch](producer::Producer::send_batch), as [`send_record`](Self::send_record) does a record.
    ///
    /// # Errors
    ///
    /// Those of `send_record`.
    pub async fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
    ) -> Result<(), ProduceError> {
        self.accept(|machine, now| machine.send_batch(topic, partition, batch, id, now)).await
    }

    /// Waits until every accepted record has its outcome, which takes at most the delivery timeout. Canceling it loses
    /// neither records nor outcomes.
    ///
    /// # Errors
    ///
    /// Records were not delivered, or the client has an error that retrying is unlikely to fix.
    pub async fn flush(&mut self) -> Result<(), ProduceError> {
        self.machine.flush();
        self.run(Goal::Empty, NEVER).await
    }

    /// Sends and receives for a time. Canceling it loses nothing, so `run_for(Duration::MAX)` can wait in a `select!`.
    ///
    /// # Errors
    ///
    /// It ends early with the errors of [`flush`](Self::flush).
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), ProduceError> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(duration));
        self.run(Goal::Deadline, deadline).await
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

    /// All waiting comes before the record is accepted. That makes cancellation unambiguous.
    async fn accept(
        &mut self,
        mut send: impl FnMut(&mut producer::Producer<'m>, Time) -> Result<(), Error>,
    ) -> Result<(), ProduceError> {
        let mut now = self.network.now();
        let mut wait = self.machine.is_due(now).then_some((Goal::Deadline, 0));
        loop {
            if let Some((goal, deadline)) = wait {
                self.run(goal, deadline).await?;
                now = self.network.now();
            }
            match send(&mut self.machine, now) {
                Err(Error::Full) => wait = Some((Goal::Room, now.uptime() + RETRY_MS)),
                result => return Ok(result?),
            }
        }
    }

    async fn run(&mut self, goal: Goal, deadline: u64) -> Result<(), ProduceError> {
        let Producer { machine, network, outcomes } = self;
        let dequeued = machine.dequeued();
        let is_flush = matches!(goal, Goal::Empty);
        machine.set_awaited(false);
        let check = move |machine: &mut producer::Producer<'m>| {
            machine.set_awaited(is_flush);
            outcomes.collect(machine);
            let (is_reached, reports) = match goal {
                Goal::Metadata => (!machine.brokers().is_refreshing(), false),
                Goal::Room => (machine.dequeued() != dequeued, outcomes.handler.is_none()),
                Goal::Empty => (machine.is_empty(), machine.is_empty()),
                Goal::Deadline => (false, outcomes.handler.is_none()),
            };
            let error =
                outcomes.undelivered.take_if(|_| reports).or_else(|| machine.take_error().map(ProduceError::Client));
            error.map(Err).or(is_reached.then_some(Ok(())))
        };
        // Other calls let a slow connect finish, because later records need it.
        let limit = move |machine: &producer::Producer<'m>| if is_flush { machine.expires_at() } else { NEVER };
        drive_within(network, machine, deadline, CallPhase::First, limit, check).await.unwrap_or(Ok(()))
    }
}

impl<H: FnMut(&mut Delivery<'_, '_>)> Outcomes<H> {
    fn collect(&mut self, machine: &mut producer::Producer<'_>) {
        while let Some(mut delivery) = machine.delivery() {
            if let Some(handler) = &mut self.handler {
                handler(&mut delivery);
            }
            let (outcome @ (Outcome::Refused(cause) | Outcome::Unknown(cause)), false) =
                (delivery.outcome(), delivery.is_sent_again())
            else {
                continue;
            };
            let none = ProduceError::Undelivered { refused: 0, unknown: 0, cause };
            if let ProduceError::Undelivered { refused, unknown, .. } = self.undelivered.get_or_insert(none) {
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
