//! The async group consumer. Each call drives the sans-IO consumer until a condition holds.

use super::consumer_wait::{
    READY_TIMEOUT_FACTOR, RETRY_TIMEOUT_FACTOR, drive_until_committed, drive_until_result, drive_with_timeout,
};
use super::network::Network;
use crate::error::Error;
use crate::group::{self, ConsumeError, Event, Fetched, GroupConfig, Memory, Start};
use crate::time::{NEVER, millis};
use core::task::Poll;
use core::time::Duration;
use kafka_view::compression::Decompressor;

/// While the application receives buffered records, which needs no I/O, the consumer still runs a step this often, so that
/// heartbeats and commits are sent.
const MAX_STEP_INTERVAL_MS: u64 = 10;

/// An async member of a consumer group.
///
/// A record counts as finished when you ask for the next one, or [`commit`](Self::commit). Only finished records are
/// committed, so the obvious loop processes each record at least once.
///
/// It sends heartbeats only during its calls, so return within two thirds of
/// [`session_timeout_ms`](GroupConfig::session_timeout_ms). Wait with [`run_for`](Self::run_for) instead of sleeping, and
/// [`close`](Self::close) it before you drop it.
#[derive(Debug)]
pub struct GroupConsumer<'m, N> {
    pub(crate) machine: group::GroupConsumer<'m>,
    pub(crate) network: N,
}

impl<'m, N: Network> GroupConsumer<'m, N> {
    /// Creates a member, which joins its group during the first call.
    ///
    /// # Errors
    ///
    /// A setting is invalid, the memory is too small, or the network has too few sockets.
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        mut network: N,
        config: &'m GroupConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        memory.offer_sockets(N::SOCKETS)?;
        let machine = group::GroupConsumer::new(config, memory, network.entropy())?;
        Ok(GroupConsumer { machine, network })
    }

    /// Creates a member, and waits until it has joined its group.
    ///
    /// # Errors
    ///
    /// The errors of [`new`](Self::new) and [`ready`](Self::ready). To try again with the same memory, call these two instead.
    pub async fn connect<const S: usize, const P: usize, const T: usize, const B: usize>(
        network: N,
        config: &'m GroupConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        let mut consumer = Self::new(network, config, memory)?;
        consumer.ready().await?;
        Ok(consumer)
    }

    /// Waits until the member has joined its group. Its partitions may follow later. A failed or canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The login fails, the broker lacks KIP-848 or refuses the member, or it takes longer than
    /// [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn ready(&mut self) -> Result<(), Error> {
        drive_until_result(&mut self.network, &mut self.machine, READY_TIMEOUT_FACTOR, |machine| {
            match machine.member_epoch() {
                0 => machine.context().take_error().map(Err),
                _ => Some(Ok(())),
            }
        })
        .await
    }

    /// Finishes the previous record, and waits for the next, through any outage or rebalance. A canceled call consumes no record.
    ///
    /// # Errors
    ///
    /// The errors of [`poll`](group::GroupConsumer::poll).
    pub async fn recv(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        if !self.has_record_without_step() {
            self.wait_for_record(NEVER).await;
        }
        self.machine.take_record()
    }

    /// Same as [`recv`](Self::recv), but returns `None` after the timeout, even during an outage (see `last_error`).
    ///
    /// # Errors
    ///
    /// The errors of `recv`.
    pub async fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if self.has_record_without_step() || self.wait_for_record(millis(timeout)).await.is_some() {
            return self.machine.take_record().map(Some);
        }
        Ok(None)
    }

    /// Like [`recv`](Self::recv), but also returns the changes of the member's partitions, which `recv` skips.
    ///
    /// # Errors
    ///
    /// The errors of `recv`.
    pub async fn recv_event(&mut self) -> Result<Event<'_>, ConsumeError> {
        if !self.has_event_without_step() {
            self.wait_for_event(NEVER).await;
        }
        self.machine.take_event()
    }

    /// Same as [`recv_event`](Self::recv_event), but returns `None` after the timeout.
    ///
    /// # Errors
    ///
    /// The errors of `recv`.
    pub async fn recv_event_timeout(&mut self, timeout: Duration) -> Result<Option<Event<'_>>, ConsumeError> {
        if self.has_event_without_step() || self.wait_for_event(millis(timeout)).await.is_some() {
            return self.machine.take_event().map(Some);
        }
        Ok(None)
    }

    /// Commits the returned records, including the latest, of the partitions that the member still owns. After a cancellation
    /// or a timeout, the commit continues during later calls.
    ///
    /// It does not report partitions that the member lost before the latest `recv`. [`recv_event`](Self::recv_event) does.
    ///
    /// # Errors
    ///
    /// After [`Error::PartitionsLost`], carry on: the member joins again. Otherwise the broker refuses, the consumer is
    /// closed, or it takes longer than twice `request_timeout_ms`.
    pub async fn commit(&mut self) -> Result<(), Error> {
        self.machine.commit()?;
        drive_until_committed(&mut self.network, &mut self.machine).await
    }

    /// Like [`commit`](Self::commit), but does not count the latest record as finished.
    #[cfg(feature = "std")]
    pub(crate) async fn commit_finished(&mut self) -> Result<(), Error> {
        self.machine.commit_finished()?;
        drive_until_committed(&mut self.network, &mut self.machine).await
    }

    /// Like [`commit`](Self::commit), for [one offset](group::GroupConsumer::commit_offset): the next one to process.
    ///
    /// # Errors
    ///
    /// The errors of `commit`, the offset is negative, or the member does not own the partition.
    pub async fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        self.machine.commit_offset(topic, partition, offset)?;
        drive_until_committed(&mut self.network, &mut self.machine).await
    }

    /// Sends heartbeats and commits for a time, and asks for no records. The latest record stays unfinished, and a revoked
    /// partition stays with the member until the next `recv`. Canceling it loses nothing.
    ///
    /// # Errors
    ///
    /// It ends early if the client has an error that retrying is unlikely to fix, such as a wrong password.
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), Error> {
        self.machine.stop_fetching();
        drive_with_timeout(&mut self.network, &mut self.machine, millis(duration), |machine| {
            machine.context().take_error().map(Err)
        })
        .await
        .unwrap_or(Ok(()))
    }

    /// Commits the finished records, unless commits are manual, and leaves the group. A canceled call can be repeated.
    ///
    /// The record of the latest `recv` is not finished, because its job may have failed. If it succeeded,
    /// [`commit`](Self::commit) first.
    ///
    /// # Errors
    ///
    /// The commit has failed, or it takes longer than twice `request_timeout_ms`.
    pub async fn close(&mut self) -> Result<(), Error> {
        self.machine.close();
        drive_until_result(&mut self.network, &mut self.machine, RETRY_TIMEOUT_FACTOR, close_result).await
    }

    /// Continues a partition at another position. See [`group::GroupConsumer::seek`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn seek(&mut self, topic: &str, partition: i32, start: Start) -> Result<(), Error> {
        self.machine.seek(topic, partition, start)
    }

    /// Stops reading a partition. See [`group::GroupConsumer::pause`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.machine.pause(topic, partition)
    }

    /// Continues reading a partition. See [`group::GroupConsumer::resume`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.machine.resume(topic, partition)
    }

    /// Keeps the latest record unfinished until it is marked. See [`group::GroupConsumer::defer`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    #[cfg(feature = "std")]
    pub fn defer(&mut self) -> Result<group::Marker, Error> {
        self.machine.defer()
    }

    /// Gives up unreadable records. See [`group::GroupConsumer::skip`].
    pub fn skip(&mut self, error: &ConsumeError) {
        self.machine.skip(error);
    }

    /// Lets the consumer read compressed batches. See [`group::GroupConsumer::set_decompressor`].
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.machine.set_decompressor(decompressor);
    }

    /// The sans-IO consumer, which has the partitions, the member ID, the latest error and the broker's `error_message`.
    pub fn machine(&self) -> &group::GroupConsumer<'m> {
        &self.machine
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    /// Whether a record or an error can be returned without running a step first.
    #[inline]
    pub(crate) fn has_record_without_step(&mut self) -> bool {
        self.machine.poll_record_ready().is_ready() && self.has_stepped_recently()
    }

    /// Whether an event or an error can be returned without running a step first.
    pub(crate) fn has_event_without_step(&mut self) -> bool {
        self.machine.poll_ready().is_ready() && self.has_stepped_recently()
    }

    /// Whether the latest step was less than `MAX_STEP_INTERVAL_MS` ago. The clock is read for every record, because the
    /// application may have spent a long time on the previous record.
    fn has_stepped_recently(&mut self) -> bool {
        self.network.now().uptime() < self.machine.context().now() + MAX_STEP_INTERVAL_MS
    }

    pub(crate) fn wait_for_record(&mut self, timeout_ms: u64) -> impl Future<Output = Option<Result<(), Error>>> {
        drive_with_timeout(&mut self.network, &mut self.machine, timeout_ms, |machine| {
            ok_if_ready(machine.poll_record_ready())
        })
    }

    pub(crate) fn wait_for_event(&mut self, timeout_ms: u64) -> impl Future<Output = Option<Result<(), Error>>> {
        drive_with_timeout(&mut self.network, &mut self.machine, timeout_ms, |machine| {
            ok_if_ready(machine.poll_ready())
        })
    }
}

fn ok_if_ready(poll: Poll<()>) -> Option<Result<(), Error>> {
    poll.is_ready().then_some(Ok(()))
}

/// The result of the last commit, once the member has left its group.
fn close_result(machine: &mut group::GroupConsumer<'_>) -> Option<Result<(), Error>> {
    machine.is_closed().then(|| machine.commit_result().unwrap_or(Ok(())))
}
