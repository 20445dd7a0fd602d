//! The blocking outbox.

use crate::adapters::{self, Blocking, Network, block_on};
use crate::error::Error;
use crate::outbox::{self, Handler, OutboxConfig, OutboxError, Status, Storage, StoredRecord};
use crate::producer::{Flushed, Memory, Record};
use core::fmt;
use core::time::Duration;

/// A blocking outbox: a producer whose queue is on flash or disk, and survives power cuts.
///
/// [`send`](Self::send) and [`sync`](Self::sync) use only the storage, unless the storage is full. Records are forwarded during
/// [`run_for`](Self::run_for) and [`flush`](Self::flush). Dropping it loses no confirmed record.
pub struct Outbox<'m, S: Storage, N, H = ()>(adapters::Outbox<'m, S, N, H>);

impl<'m, S: Storage + Blocking, N: Network + Blocking> Outbox<'m, S, N> {
    /// Creates an outbox, which reads its storage in the first call. See [`adapters::Outbox::new`].
    pub fn new<const K: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        storage: S,
        network: N,
        config: &'m OutboxConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, K, P, T, B, Q>,
    ) -> Result<Self, Error> {
        adapters::Outbox::new(storage, network, config, memory).map(Self)
    }

    /// Creates an outbox, and reads its storage. See [`adapters::Outbox::open`].
    pub fn open<const K: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        storage: S,
        network: N,
        config: &'m OutboxConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, K, P, T, B, Q>,
    ) -> Result<Self, OutboxError<S::Error>> {
        block_on(adapters::Outbox::open(storage, network, config, memory)).map(Self)
    }

    /// Passes each refused record to `handler`. See [`adapters::Outbox::on_refusal`].
    pub fn on_refusal<H: FnMut(&StoredRecord<'_>, Error)>(self, handler: H) -> Outbox<'m, S, N, H> {
        self.with_handler(handler)
    }

    /// Adds a [`Handler`]. See [`adapters::Outbox::with_handler`].
    pub fn with_handler<H: Handler>(self, handler: H) -> Outbox<'m, S, N, H> {
        Outbox(self.0.with_handler(handler))
    }
}

impl<'m, S: Storage + Blocking, N: Network + Blocking, H: Handler> Outbox<'m, S, N, H> {
    /// Appends a record with a key and a value. See [`adapters::Outbox::send`].
    pub fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.send(topic, key, value))
    }

    /// Appends a record. See [`adapters::Outbox::send_record`].
    pub fn send_record(&mut self, record: &Record<'_>) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.send_record(record))
    }

    /// Appends a record, unless the storage is full. See [`adapters::Outbox::try_send`].
    pub fn try_send(&mut self, record: &Record<'_>) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.try_send(record))
    }

    /// Confirms the accepted records. See [`adapters::Outbox::sync`].
    pub fn sync(&mut self) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.sync())
    }

    /// Forwards for a time. See [`adapters::Outbox::run_for`].
    pub fn run_for(&mut self, duration: Duration) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.run_for(duration))
    }

    /// Confirms the accepted records, and forwards until no record is left. See [`adapters::Outbox::flush`].
    pub fn flush(&mut self) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.flush())
    }

    /// Like [`flush`](Self::flush), for at most `timeout`. See [`adapters::Outbox::flush_timeout`].
    pub fn flush_timeout(&mut self, timeout: Duration) -> Result<Flushed, OutboxError<S::Error>> {
        block_on(self.0.flush_timeout(timeout))
    }

    /// Closes all connections before the link goes off. See [`adapters::Outbox::disconnect`].
    pub fn disconnect(&mut self) {
        block_on(self.0.disconnect());
    }

    /// Ends the open round before a shutdown. See [`adapters::Outbox::settle`].
    pub fn settle(&mut self, limit: Duration) -> Result<bool, OutboxError<S::Error>> {
        block_on(self.0.settle(limit))
    }

    /// The backlog, the counters, and what keeps the records from moving.
    pub fn status(&mut self) -> Status {
        self.0.status()
    }

    /// Forwards only to this cluster from now on. `None` selects the next cluster that answers. See [`outbox::Outbox::bind`].
    pub fn bind(&mut self, cluster_id: Option<&str>) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.bind(cluster_id))
    }

    /// Gives up the record that blocks the queue. See [`outbox::Outbox::refuse_next`].
    pub fn refuse_next(&mut self) -> bool {
        self.0.refuse_next()
    }

    /// Erases the storage, and starts an empty outbox. See [`adapters::Outbox::format`].
    pub fn format(&mut self) -> Result<(), OutboxError<S::Error>> {
        block_on(self.0.format())
    }

    /// The outbox without its network.
    pub fn machine(&self) -> &outbox::Outbox<'m, S, H> {
        self.0.machine()
    }

    /// The outbox without its network, for the rarer calls that change it. [`block_on`] runs its async methods.
    pub fn machine_mut(&mut self) -> &mut outbox::Outbox<'m, S, H> {
        self.0.machine_mut()
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}

impl<S: Storage, N, H> fmt::Debug for Outbox<'_, S, N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
