//! The blocking partition consumer.

use crate::adapters::{self, Blocking, Network, block_on};
use crate::consumer::{self, ConsumeError, ConsumerConfig, Fetched, Memory, PartitionStatus, Start};
use crate::error::Error;
use crate::time::{NEVER, millis};
use core::time::Duration;
use kafka_view::compression::Decompressor;

/// A blocking consumer of assigned partitions. It works only during its calls.
#[derive(Debug)]
pub struct Consumer<'m, N>(adapters::Consumer<'m, N>);

impl<'m, N: Network + Blocking> Consumer<'m, N> {
    /// Creates a consumer without partitions. See [`adapters::Consumer::new`].
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        network: N,
        config: &'m ConsumerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        adapters::Consumer::new(network, config, memory).map(Self)
    }

    /// Waits until a broker has answered. See [`adapters::Consumer::ready`].
    pub fn ready(&mut self) -> Result<(), Error> {
        block_on(self.0.ready())
    }

    /// Waits for the next record. See [`adapters::Consumer::recv`].
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn recv(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        if self.0.machine.poll_ready().is_pending() {
            block_on(self.0.wait_for_record(NEVER));
        }
        self.0.machine.deliver_next()
    }

    /// Waits for the next record, with a timeout. See [`adapters::Consumer::recv_timeout`].
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if self.0.machine.poll_ready().is_pending() {
            block_on(self.0.wait_for_record(millis(timeout)));
        }
        self.0.machine.poll()
    }

    /// Commits the positions. See [`adapters::Consumer::commit`].
    pub fn commit(&mut self) -> Result<(), Error> {
        block_on(self.0.commit())
    }

    /// Commits one offset. See [`adapters::Consumer::commit_offset`].
    pub fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        block_on(self.0.commit_offset(topic, partition, offset))
    }

    /// Looks up the committed offsets and the ends. See [`adapters::Consumer::offsets`].
    pub fn offsets(&mut self) -> Result<impl Iterator<Item = PartitionStatus<'_>>, Error> {
        block_on(self.0.offsets())
    }

    /// Adds a partition, or seeks in it. See [`consumer::Consumer::assign`].
    pub fn assign(&mut self, topic: &str, partition: i32, start: Start) -> Result<(), Error> {
        self.0.assign(topic, partition, start)
    }

    /// Adds all partitions of a topic. See [`consumer::Consumer::assign_all`].
    pub fn assign_all(&mut self, topic: &str, start: Start) -> Result<(), Error> {
        self.0.assign_all(topic, start)
    }

    /// Removes a partition. See [`consumer::Consumer::unassign`].
    pub fn unassign(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.0.unassign(topic, partition)
    }

    /// Removes all partitions of a topic. See [`consumer::Consumer::unassign_all`].
    pub fn unassign_all(&mut self, topic: &str) {
        self.0.unassign_all(topic);
    }

    /// Stops reading a partition. See [`consumer::Consumer::pause`].
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.0.pause(topic, partition)
    }

    /// Continues reading a partition. See [`consumer::Consumer::resume`].
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        self.0.resume(topic, partition)
    }

    /// Gives up unreadable records. See [`consumer::Consumer::skip`].
    pub fn skip(&mut self, error: &ConsumeError) {
        self.0.skip(error);
    }

    /// Lets the consumer read compressed batches. See [`consumer::Consumer::set_decompressor`].
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.0.set_decompressor(decompressor);
    }

    /// The sans-IO consumer, which has the positions and the latest error.
    pub fn machine(&self) -> &consumer::Consumer<'m> {
        self.0.machine()
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}
