//! The blocking share consumer.

use crate::adapters::{self, Blocking, Network, block_on};
use crate::error::Error;
use crate::share::{self, AcknowledgeType, Acknowledged, Acquired, ConsumeError, Memory, Piece, Receipt, ShareConfig};
use core::time::Duration;
use kafka_view::compression::Decompressor;

/// A blocking member of a share group.
///
/// It sends heartbeats and acknowledgements only during its calls. Wait with [`run_for`](Self::run_for) instead of sleeping,
/// and [`close`](Self::close) it before you drop it.
#[derive(Debug)]
pub struct ShareConsumer<'m, N, H = fn(&Acknowledged<'_>)>(adapters::ShareConsumer<'m, N, H>);

impl<'m, N: Network + Blocking> ShareConsumer<'m, N> {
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

impl<'m, N: Network + Blocking, H: FnMut(&Acknowledged<'_>)> ShareConsumer<'m, N, H> {
    /// Waits until the member has joined its group. See [`adapters::ShareConsumer::ready`].
    pub fn ready(&mut self) -> Result<(), Error> {
        block_on(self.0.ready())
    }

    /// Waits for the next record. See [`adapters::ShareConsumer::recv`].
    pub fn recv(&mut self) -> Result<Acquired<'_>, ConsumeError> {
        // A buffered record is returned without creating a future, which would cost about as much as decoding the record.
        if self.0.has_record_without_step() { self.0.machine.take_record() } else { block_on(self.0.recv()) }
    }

    /// Waits for the next record, with a timeout. See [`adapters::ShareConsumer::recv_timeout`].
    pub fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<Acquired<'_>>, ConsumeError> {
        if self.0.has_record_without_step() {
            self.0.machine.take_record().map(Some)
        } else {
            block_on(self.0.recv_timeout(timeout))
        }
    }

    /// Streams a record that is too large for the memory. See [`adapters::ShareConsumer::read_in_pieces`].
    pub fn read_in_pieces(&mut self, receipt: Receipt, sink: impl FnMut(Piece<'_>)) -> Result<(), ConsumeError> {
        block_on(self.0.read_in_pieces(receipt, sink))
    }

    /// Marks a record as processed. See [`adapters::ShareConsumer::accept`].
    pub fn accept(&mut self, receipt: Receipt) -> Result<(), Error> {
        self.acknowledge(receipt, AcknowledgeType::ACCEPT)
    }

    /// Gives a record back for another delivery. See [`adapters::ShareConsumer::release`].
    pub fn release(&mut self, receipt: Receipt) -> Result<(), Error> {
        self.acknowledge(receipt, AcknowledgeType::RELEASE)
    }

    /// Marks a record as impossible to process. See [`adapters::ShareConsumer::reject`].
    pub fn reject(&mut self, receipt: Receipt) -> Result<(), Error> {
        self.acknowledge(receipt, AcknowledgeType::REJECT)
    }

    /// Restarts a record's acquisition lock. See [`adapters::ShareConsumer::renew`].
    pub fn renew(&mut self, receipt: Receipt) -> Result<(), Error> {
        block_on(self.0.renew(receipt))
    }

    /// Queues an acknowledgement. See [`adapters::ShareConsumer::acknowledge`].
    pub fn acknowledge(&mut self, receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error> {
        match self.0.machine.acknowledge(receipt, kind) {
            Err(Error::Full) => block_on(self.0.acknowledge(receipt, kind)),
            result => result,
        }
    }

    /// Waits until every acknowledgement has its result. See [`adapters::ShareConsumer::flush`].
    pub fn flush(&mut self) -> Result<(), Error> {
        block_on(self.0.flush())
    }

    /// Sends heartbeats and acknowledgements for a time. See [`adapters::ShareConsumer::run_for`].
    pub fn run_for(&mut self, duration: Duration) -> Result<(), Error> {
        block_on(self.0.run_for(duration))
    }

    /// Flushes, and leaves the group. See [`adapters::ShareConsumer::close`].
    pub fn close(&mut self) -> Result<(), Error> {
        block_on(self.0.close())
    }

    /// Hands over the receipt for unreadable records. See [`share::ShareConsumer::unreadable`].
    pub fn unreadable(&mut self) -> Option<Receipt> {
        self.0.unreadable()
    }

    /// Lets the consumer read compressed batches. See [`share::ShareConsumer::set_decompressor`].
    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.0.set_decompressor(decompressor);
    }

    /// The sans-IO consumer, which has the assignment, the lock timeout and the latest error.
    pub fn machine(&self) -> &share::ShareConsumer<'m> {
        self.0.machine()
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}
