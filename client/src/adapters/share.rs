//! The async share consumer. Each call drives the sans-IO consumer until a condition holds, and reports the results of
//! acknowledgements as they arrive.

use super::driver::{CallPhase, drive, drive_with_io_limits};
use super::network::Network;
use crate::cluster::ConnectingTimeout;
use crate::error::{Error, Invalid};
use crate::share::{
    self, AcknowledgeType, Acknowledged, Acquired, ConsumeError, Memory, Piece, PieceReader, Receipt, ShareConfig,
};
use crate::time::{NEVER, millis};
use core::fmt;
use core::time::Duration;
use kafka_view::compression::Decompressor;

/// An async member of a share group.
///
/// It sends heartbeats and acknowledgements only during its calls. Wait with [`run_for`](Self::run_for) instead of sleeping,
/// and [`close`](Self::close) it before you drop it. To see each result, add a handler `H` with
/// [`on_acknowledged`](Self::on_acknowledged).
pub struct ShareConsumer<'m, N, H = fn(&Acknowledged<'_>)> {
    pub(crate) machine: share::ShareConsumer<'m>,
    pub(crate) network: N,
    pub(super) handler: H,
    pub(super) failures: AcknowledgeFailures,
}

/// The first error of a renewal, and the first error of any other acknowledgement, since the last flush.
#[derive(Default)]
pub(super) struct AcknowledgeFailures {
    /// The error of a renewal is kept separately, because `renew` returns it instead of leaving it to `flush`.
    renewal: Option<Error>,
    pub other: Option<Error>,
}

impl AcknowledgeFailures {
    /// Clears both errors. Returns `other` if it was set, and otherwise `renewal`.
    fn take_error(&mut self) -> Option<Error> {
        self.other.take().or(self.renewal.take())
    }
}

/// What a call waits for.
type ShareWaitCondition<'m> = fn(&mut share::ShareConsumer<'m>) -> bool;

impl<'m, N: Network> ShareConsumer<'m, N> {
    /// Creates a member, which joins its group during the first call.
    ///
    /// # Errors
    ///
    /// A setting is invalid, the memory is too small, or the network has too few sockets.
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        mut network: N,
        config: &'m ShareConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        memory.offer_sockets(N::SOCKETS)?;
        let machine = share::ShareConsumer::new(config, memory, network.entropy())?;
        Ok(ShareConsumer { machine, network, handler: |_| (), failures: AcknowledgeFailures::default() })
    }

    /// Passes the result of every acknowledgement to `handler`.
    pub fn on_acknowledged<H: FnMut(&Acknowledged<'_>)>(self, handler: H) -> ShareConsumer<'m, N, H> {
        ShareConsumer { machine: self.machine, network: self.network, handler, failures: self.failures }
    }
}

impl<'m, N: Network, H: FnMut(&Acknowledged<'_>)> ShareConsumer<'m, N, H> {
    /// Waits until the member has joined its group. Its partitions may follow later. A failed or canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The login fails, the broker lacks share groups or refuses the member, the group has [no start offset](Invalid::StartOffset)
    /// or that [cannot be read](Invalid::StartOffsetUnreadable), or it takes longer than
    /// [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn ready(&mut self) -> Result<(), Error> {
        let context = self.machine.context();
        // The group may take the whole grace period to choose its start offset.
        let timeout_ms = context.config().request_timeout_ms.max(context.grace_period_ms());
        let mut timeout = ConnectingTimeout::Own(timeout_ms.into());
        let has_ended: ShareWaitCondition<'m> =
            |machine| machine.member_epoch() > 0 || machine.context().has_unreported_error();
        while let Some(wait_ms) = timeout.next_wait_ms(self.machine.context()) {
            if self.drive_with_timeout(wait_ms, has_ended).await.is_some() {
                break;
            }
        }
        if self.machine.member_epoch() > 0 {
            return Ok(());
        }
        let context = self.machine.context();
        Err(context.take_error().unwrap_or(context.last_error_or_timeout()))
    }

    /// Waits for the next record, through any outage. A canceled call consumes no record.
    ///
    /// # Errors
    ///
    /// The errors of [`poll`](share::ShareConsumer::poll), or the consumer is closed.
    pub async fn recv(&mut self) -> Result<Acquired<'_>, ConsumeError> {
        if self.wait_for_record(NEVER).await {
            self.machine.take_record()
        } else {
            Err(Error::from(Invalid::Closed).into())
        }
    }

    /// Same as [`recv`](Self::recv), but returns `None` after the timeout, even during an outage (see `last_error`).
    ///
    /// A new consumer asks the brokers in turn, so a short timeout can pass although one of them has a backlog.
    ///
    /// # Errors
    ///
    /// The errors of `poll`.
    pub async fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<Acquired<'_>>, ConsumeError> {
        if self.wait_for_record(millis(timeout)).await { self.machine.take_record().map(Some) } else { Ok(None) }
    }

    /// Streams a record that is [too large](share::Unreadable::TooLarge) into `sink`, as [`PieceReader`] describes.
    ///
    /// **Act on the pieces only once this returns `Ok`**, because the checksum comes last. Then acknowledge the receipt.
    /// After an error or a cancellation, another call starts over.
    ///
    /// # Errors
    ///
    /// The session has ended, the broker refuses or throttles until the lock has expired, or the batch is unreadable.
    pub async fn read_in_pieces(&mut self, receipt: Receipt, sink: impl FnMut(Piece<'_>)) -> Result<(), ConsumeError> {
        let ShareConsumer { machine, network, handler, failures } = self;
        let mut reader = PieceReader::new(machine, receipt, sink);
        drive(network, &mut reader, NEVER, |reader| {
            drain_acknowledge_results(reader.consumer(), handler, failures);
            reader.result().map(drop)
        })
        .await;
        reader.result().unwrap_or(Err(Error::TimedOut.into()))
    }

    /// Marks a record as processed. See [`acknowledge`](Self::acknowledge).
    pub fn accept(&mut self, receipt: Receipt) -> impl Future<Output = Result<(), Error>> {
        self.acknowledge(receipt, AcknowledgeType::ACCEPT)
    }

    /// Gives a record back for another delivery, up to the group's limit. See [`acknowledge`](Self::acknowledge).
    ///
    /// The broker redelivers the record at once. Many releases in a row [slow the consumer down](ShareConfig::release_pause_ms).
    pub fn release(&mut self, receipt: Receipt) -> impl Future<Output = Result<(), Error>> {
        self.acknowledge(receipt, AcknowledgeType::RELEASE)
    }

    /// Marks a record as impossible to process. See [`acknowledge`](Self::acknowledge).
    pub fn reject(&mut self, receipt: Receipt) -> impl Future<Output = Result<(), Error>> {
        self.acknowledge(receipt, AcknowledgeType::REJECT)
    }

    /// Restarts a record's acquisition lock (KIP-1222), after sending the queued acknowledgements.
    ///
    /// # Errors
    ///
    /// This lock is not renewed: it has expired, its session has ended, or the broker cannot renew. Log the error, and finish
    /// the job anyway. Its record may be delivered again. Failures of other records are kept for [`flush`](Self::flush).
    pub async fn renew(&mut self, receipt: Receipt) -> Result<(), Error> {
        // A broker fails all acknowledgements of a partition together. So the queued ones are sent first, separately from the
        // renewal.
        self.await_acknowledge_results().await;
        // Move an earlier renewal's error to `other`, where `flush` reports it, so that it is not mistaken for this renewal's
        // result.
        self.failures.other = self.failures.take_error();
        self.acknowledge(receipt, AcknowledgeType::RENEW).await?;
        self.await_acknowledge_results().await;
        self.failures.renewal.take().map_or(Ok(()), Err)
    }

    /// Queues an acknowledgement, and waits only while the queue is full. The next `recv` sends the acknowledgement before it
    /// returns a record, unless recent jobs took under a millisecond or under two round trips. So if the next job may be much
    /// slower than that, call [`flush`](Self::flush) first.
    ///
    /// It is queued if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// `kind` is invalid, or the broker does not support it.
    pub async fn acknowledge(&mut self, receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error> {
        loop {
            match self.machine.acknowledge(receipt, kind) {
                Err(Error::Full) => self.await_acknowledge_results().await,
                result => return result,
            };
        }
    }

    /// Waits until every acknowledgement has its result. Canceling it loses none.
    ///
    /// # Errors
    ///
    /// An acknowledgement has failed since the last flush, so its records may be delivered again.
    pub async fn flush(&mut self) -> Result<(), Error> {
        self.await_acknowledge_results().await;
        self.failures.take_error().map_or(Ok(()), Err)
    }

    /// Sends heartbeats and acknowledgements for a time, and asks for no records. Canceling it loses nothing.
    ///
    /// # Errors
    ///
    /// It ends early if the client has an error that retrying is unlikely to fix, such as a wrong password.
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), Error> {
        self.machine.flush();
        self.drive_with_timeout(millis(duration), |machine| machine.context().has_unreported_error()).await;
        self.machine.context().take_error().map_or(Ok(()), Err)
    }

    /// Flushes, releases all other records, and leaves the group. A canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The errors of [`flush`](Self::flush), or it takes longer than twice `request_timeout_ms`.
    pub async fn close(&mut self) -> Result<(), Error> {
        self.machine.close();
        let timeout_ms = 2 * u64::from(self.machine.context().config().request_timeout_ms);
        self.drive_with_timeout(timeout_ms, |machine| machine.is_closed())
            .await
            .ok_or(self.machine.context().last_error_or_timeout())?;
        self.failures.take_error().map_or(Ok(()), Err)
    }

    /// Hands over the receipt for unreadable records. See [`share::ShareConsumer::unreadable`].
    pub fn unreadable(&mut self) -> Option<Receipt> {
        self.machine.unreadable()
    }

    /// Lets the consumer read compressed batches. See [`share::ShareConsumer::set_decompressor`].
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.machine.set_decompressor(decompressor);
    }

    /// The sans-IO consumer, which has the assignment, the lock timeout and the latest error.
    pub fn machine(&self) -> &share::ShareConsumer<'m> {
        &self.machine
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    /// Whether a record or an error can be returned without running a step first.
    pub(crate) fn has_record_without_step(&mut self) -> bool {
        !self.is_step_due() && !self.machine.is_closing() && self.machine.poll_ready().is_ready()
    }

    /// Whether the clock has moved since the latest step. A step is then due, because the consumer measures the duration of the
    /// application's jobs in its steps.
    fn is_step_due(&mut self) -> bool {
        self.network.now().uptime() > self.machine.context().now()
    }

    /// Drives the consumer until a record or an error is ready. Returns `false` after the timeout, or at once if the consumer is
    /// closing.
    pub(crate) async fn wait_for_record(&mut self, timeout_ms: u64) -> bool {
        if self.machine.is_closing() {
            return false;
        }
        let deadline = self.network.now().uptime_ms.saturating_add(timeout_ms);
        let mut phase = CallPhase::First;
        if self.is_step_due() {
            self.machine.set_wants_records(true);
            self.drive_with_timeout(0, |_| false).await;
            phase = CallPhase::Later;
        }
        let is_ready: ShareWaitCondition<'m> = |machine| machine.poll_ready().is_ready();
        is_ready(&mut self.machine) || self.drive_with_deadline(deadline, phase, is_ready).await.is_some()
    }

    /// Sends the queued acknowledgements, and waits until each has its result.
    fn await_acknowledge_results(&mut self) -> impl Future<Output = Option<()>> {
        self.machine.flush();
        self.drive_with_timeout(NEVER, |machine| machine.is_flushed())
    }

    /// Drives the consumer until the condition holds. The future returns `None` after the timeout.
    fn drive_with_timeout(
        &mut self,
        timeout_ms: u64,
        condition: ShareWaitCondition<'m>,
    ) -> impl Future<Output = Option<()>> {
        let deadline = self.network.now().uptime_ms.saturating_add(timeout_ms);
        self.drive_with_deadline(deadline, CallPhase::First, condition)
    }

    /// Drives the consumer until the condition holds. The future returns `None` after the deadline.
    fn drive_with_deadline(
        &mut self,
        deadline: u64,
        phase: CallPhase,
        condition: ShareWaitCondition<'m>,
    ) -> impl Future<Output = Option<()>> {
        let ShareConsumer { machine, network, handler, failures } = self;
        let check = move |machine: &mut share::ShareConsumer<'m>| {
            drain_acknowledge_results(machine, handler, failures);
            condition(machine).then_some(())
        };
        drive_with_io_limits(network, machine, deadline, phase, |_| NEVER, check)
    }
}

impl<N, H> fmt::Debug for ShareConsumer<'_, N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}

/// Passes the results of acknowledgements to the handler, and keeps the first errors.
fn drain_acknowledge_results(
    machine: &mut share::ShareConsumer<'_>,
    handler: &mut impl FnMut(&Acknowledged<'_>),
    failures: &mut AcknowledgeFailures,
) {
    while let Some(acknowledged) = machine.acknowledged() {
        let failure =
            if acknowledged.kind == AcknowledgeType::RENEW { &mut failures.renewal } else { &mut failures.other };
        *failure = failure.or(acknowledged.result.err());
        handler(&acknowledged);
    }
}
