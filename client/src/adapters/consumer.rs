//! The async partition consumer. Each call drives the sans-IO consumer until a condition holds.

use super::consumer_wait::{
    READY_TIMEOUT_FACTOR, RETRY_TIMEOUT_FACTOR, drive_until_committed, drive_until_result, drive_with_timeout,
};
use super::network::Network;
use crate::consumer::{self, ConsumeError, ConsumerConfig, Fetched, Memory, PartitionStatus, Start};
use crate::error::Error;
use crate::time::{NEVER, millis};
use core::time::Duration;
use kafka_view::compression::Decompressor;

/// An async consumer of assigned partitions. It works only during its calls.
#[derive(Debug)]
pub struct Consumer<'m, N> {
    pub(crate) machine: consumer::Consumer<'m>,
    pub(crate) network: N,
}

impl<'m, N: Network> Consumer<'m, N> {
    /// Creates a consumer without partitions, which connects on demand.
    ///
    /// # Errors
    ///
    /// A setting is invalid, the memory is too small, or the network has too few sockets.
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        mut network: N,
        config: &'m ConsumerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        memory.offer_sockets(N::SOCKETS)?;
        let machine = consumer::Consumer::new(config, memory, network.entropy())?;
        Ok(Consumer { machine, network })
    }

    /// Waits until a broker has answered. A failed or canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The login fails, or there is no answer within [`request_timeout_ms`](crate::Config::request_timeout_ms).
    pub async fn ready(&mut self) -> Result<(), Error> {
        self.machine.request_metadata_refresh();
        drive_until_result(&mut self.network, &mut self.machine, READY_TIMEOUT_FACTOR, |machine| {
            match machine.context().take_error() {
                Some(error) => Some(Err(error)),
                None => machine.has_metadata().then_some(Ok(())),
            }
        })
        .await
    }

    /// Waits for the next record, through any outage. A canceled call consumes no record.
    ///
    /// # Errors
    ///
    /// The errors of [`poll`](consumer::Consumer::poll).
    pub async fn recv(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        if self.machine.poll_ready().is_pending() {
            self.wait_for_record(NEVER).await;
        }
        self.machine.deliver_next()
    }

    /// Same as [`recv`](Self::recv), but returns `None` after the timeout, even during an outage (see `last_error`).
    ///
    /// # Errors
    ///
    /// The errors of `recv`.
    pub async fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if self.machine.poll_ready().is_pending() {
            self.wait_for_record(millis(timeout)).await;
        }
        self.machine.poll()
    }

    /// Commits the positions, which are past every record that was returned. After a cancellation or a timeout, the commit
    /// continues during later calls. Right after partitions are assigned, it [commits their start
    /// positions](consumer::Consumer::commit).
    ///
    /// # Errors
    ///
    /// There is no group, the broker refuses, or it takes longer than twice `request_timeout_ms`.
    pub async fn commit(&mut self) -> Result<(), Error> {
        self.machine.commit()?;
        drive_until_committed(&mut self.network, &mut self.machine).await
    }

    /// Like [`commit`](Self::commit), for [one offset](consumer::Consumer::commit_offset): the next one to process.
    ///
    /// # Errors
    ///
    /// The errors of `commit`, the offset is negative, or the partition is not assigned.
    pub async fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        self.machine.commit_offset(topic, partition, offset)?;
        drive_until_committed(&mut self.network, &mut self.machine).await
    }

    /// Looks up the committed offset and the end of each assigned partition. Canceling it loses nothing.
    ///
    /// # Errors
    ///
    /// A topic does not exist, a broker refuses, or it takes longer than twice `request_timeout_ms`.
    pub async fn offsets(&mut self) -> Result<impl Iterator<Item = PartitionStatus<'_>>, Error> {
        self.machine.query_offsets();
        drive_until_result(&mut self.network, &mut self.machine, RETRY_TIMEOUT_FACTOR, |machine| {
            machine.query_result().or_else(|| machine.context().take_error().map(Err))
        })
        .await?;
        Ok(self.machine.partitions())
    }

    /// Adds a partition, or seeks in it. See [`consumer::Consumer::assign`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn assign(&mut self, topic: &str, partition: i32, start: Start) -> Result<(), Error> {
        self.machine.assign(topic, partition, start)
    }

    /// Adds all partitions of a topic. See [`consumer::Consumer::assign_all`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn assign_all(&mut self, topic: &str, start: Start) -> Result<(), Error> {
        self.machine.assign_all(topic, start)
    }

    /// Removes a partition. See [`consumer::Consumer::unassign`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn unassign(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.machine.unassign(topic, partition)
    }

    /// Removes all partitions of a topic. See [`consumer::Consumer::unassign_all`].
    pub fn unassign_all(&mut self, topic: &str) {
        self.machine.unassign_all(topic);
    }

    /// Stops reading a partition. See [`consumer::Consumer::pause`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.machine.pause(topic, partition)
    }

    /// Continues reading a partition. See [`consumer::Consumer::resume`].
    ///
    /// # Errors
    ///
    /// The errors of that method.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.machine.resume(topic, partition)
    }

    /// Gives up unreadable records. See [`consumer::Consumer::skip`].
    pub fn skip(&mut self, error: &ConsumeError) {
        self.machine.skip(error);
    }

    /// Lets the consumer read compressed batches. See [`consumer::Consumer::set_decompressor`].
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.machine.set_decompressor(decompressor);
    }

    /// The sans-IO consumer, which has the positions and the latest error.
    pub fn machine(&self) -> &consumer::Consumer<'m> {
        &self.machine
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    /// Drives the consumer until a record or an error is ready, or until the timeout.
    pub(crate) fn wait_for_record(&mut self, timeout_ms: u64) -> impl Future {
        drive_with_timeout(&mut self.network, &mut self.machine, timeout_ms, |machine| {
            machine.poll_ready().is_ready().then_some(Ok(()))
        })
    }
}
