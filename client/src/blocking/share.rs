//! The blocking share consumer.

use crate::adapters::{self, Network, block_on};
use crate::error::Error;
use crate::share::{self, AcknowledgeType, Acknowledged, Acquired, ConsumeError, Memory, Receipt, ShareConfig};
use core::ops::{Deref, DerefMut};

/// A blocking member of a share group.
///
/// It sends heartbeats and acknowledgements only during its calls. Wait with [`run_for`](Self::run_for) instead of sleeping,
/// and [`close`](Self::close) it before you drop it.
///
/// It dereferences to the [sans-IO consumer](share::ShareConsumer) for what needs no I/O, such as `set_decompressor`.
#[derive(Debug)]
pub struct ShareConsumer<'m, N, H = fn(&Acknowledged<'_>)>(adapters::ShareConsumer<'m, N, H>);

impl<'m, N: Network> ShareConsumer<'m, N> {
    /// Creates a member. See [`adapters::ShareConsumer::new`].
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        network: N,
        config: &'m ShareConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        adapters::ShareConsumer::new(network, config, memory).map(Self)
    }

    /// Passes the result of every acknowledgement to `handler`.
    pub fn on_acknowledged<H: FnMut(&Acknowledged<'_>)>(self, handler: H) -> ShareConsumer<'m, N, H> {
        ShareConsumer(self.0.on_acknowledged(handler))
    }
}

impl<N: Network, H: FnMut(&Acknowledged<'_>)> ShareConsumer<'_, N, H> {
    /// Waits for the next record. See [`adapters::ShareConsumer::recv`].
    pub fn recv(&mut self) -> Result<Acquired<'_>, ConsumeError> {
        block_on(self.0.recv())
    }

    /// Waits for the next record for a time. See [`adapters::ShareConsumer::recv_timeout`].
    pub fn recv_timeout(&mut self, timeout_ms: u64) -> Result<Option<Acquired<'_>>, ConsumeError> {
        block_on(self.0.recv_timeout(timeout_ms))
    }

    /// Marks a record as processed. See [`adapters::ShareConsumer::accept`].
    pub fn accept(&mut self, receipt: Receipt) -> Result<(), Error> {
        block_on(self.0.accept(receipt))
    }

    /// Gives a record back for another delivery. See [`adapters::ShareConsumer::release`].
    pub fn release(&mut self, receipt: Receipt) -> Result<(), Error> {
        block_on(self.0.release(receipt))
    }

    /// Marks a record as impossible to process. See [`adapters::ShareConsumer::reject`].
    pub fn reject(&mut self, receipt: Receipt) -> Result<(), Error> {
        block_on(self.0.reject(receipt))
    }

    /// Starts the lock of a record again. See [`adapters::ShareConsumer::renew`].
    pub fn renew(&mut self, receipt: Receipt) -> Result<(), Error> {
        block_on(self.0.renew(receipt))
    }

    /// Queues an acknowledgement. See [`adapters::ShareConsumer::acknowledge`].
    pub fn acknowledge(&mut self, receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error> {
        block_on(self.0.acknowledge(receipt, kind))
    }

    /// Waits until every acknowledgement has its result. See [`adapters::ShareConsumer::flush`].
    pub fn flush(&mut self) -> Result<(), Error> {
        block_on(self.0.flush())
    }

    /// Sends heartbeats and acknowledgements for a time. See [`adapters::ShareConsumer::run_for`].
    pub fn run_for(&mut self, duration_ms: u64) {
        block_on(self.0.run_for(duration_ms));
    }

    /// Flushes, and leaves the group. See [`adapters::ShareConsumer::close`].
    pub fn close(&mut self) -> Result<(), Error> {
        block_on(self.0.close())
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}

impl<'m, N, H> Deref for ShareConsumer<'m, N, H> {
    type Target = share::ShareConsumer<'m>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<N, H> DerefMut for ShareConsumer<'_, N, H> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}
