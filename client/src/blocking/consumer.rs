//! The blocking partition consumer.

use crate::adapters::{self, Network, block_on};
use crate::consumer::{self, ConsumeError, ConsumerConfig, Fetched, Memory, PartitionStatus};
use crate::error::Error;
use crate::time::NEVER;
use core::ops::{Deref, DerefMut};

/// A blocking consumer of assigned partitions. It works only during its calls.
///
/// It dereferences to the [sans-IO consumer](consumer::Consumer) for what needs no I/O, such as `assign` and `skip`.
#[derive(Debug)]
pub struct Consumer<'m, N>(adapters::Consumer<'m, N>);

impl<'m, N: Network> Consumer<'m, N> {
    /// Creates a consumer without partitions. See [`adapters::Consumer::new`].
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        network: N,
        config: &'m ConsumerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        adapters::Consumer::new(network, config, memory).map(Self)
    }

    /// Waits for the next record. See [`adapters::Consumer::recv`].
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn recv(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        if !self.is_ready() {
            block_on(self.0.wait(NEVER));
        }
        self.take()
    }

    /// Waits for the next record for a time. See [`adapters::Consumer::recv_timeout`].
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn recv_timeout(&mut self, timeout_ms: u64) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if !self.is_ready() {
            block_on(self.0.wait(timeout_ms));
        }
        self.poll()
    }

    /// Commits the positions. See [`adapters::Consumer::commit`].
    pub fn commit(&mut self) -> Result<(), Error> {
        block_on(self.0.commit())
    }

    /// Looks up the committed offsets and the ends. See [`adapters::Consumer::offsets`].
    pub fn offsets(&mut self) -> Result<impl Iterator<Item = PartitionStatus<'_>>, Error> {
        block_on(self.0.offsets())
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}

impl<'m, N> Deref for Consumer<'m, N> {
    type Target = consumer::Consumer<'m>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<N> DerefMut for Consumer<'_, N> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}
