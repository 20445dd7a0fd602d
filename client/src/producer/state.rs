//! What a producer holds.

use super::config::ProducerConfig;
use super::identity::Identity;
use super::pool::{Pool, Queue};
use super::sequencer::Sequencer;
use crate::cluster::Cluster;
use crate::config::IS_HOST;
use crate::connection::Splice;
use crate::error::Error;
use core::fmt;

/// The most partitions in one request.
pub(super) const BATCHES_PER_REQUEST: usize = if IS_HOST { 32 } else { 4 };

/// A sans-IO producer. Drive it as a [`Machine`](crate::Machine), and take each [`delivery`](Self::delivery).
#[repr(C)] // Small offsets for the busiest fields make Thumb code shorter.
pub struct Producer<'m> {
    pub(super) config: &'m ProducerConfig<'m>,
    pub(super) pool: Pool<'m>,
    /// By partition slot.
    pub(super) partitions: &'m mut [Sequencer],
    /// By topic slot.
    pub(super) topics: &'m mut [TopicState],
    /// By socket: the batches of the request that is being written. Unused entries are empty.
    pub(super) splices: &'m mut [[Splice; BATCHES_PER_REQUEST]],
    /// The uptime at which `advance` should be called.
    pub(crate) due_at: u64,
    pub(super) identity: Identity,
    pub(crate) cluster: Cluster<'m>,
}

#[derive(Clone, Copy)]
pub(super) struct TopicState {
    /// Batches that wait for the topic's metadata.
    pub unassigned: Queue,
    /// The partition for records without a key.
    pub sticky: Option<i32>,
}

impl Producer<'_> {
    /// Makes the accepted records stop waiting for more.
    #[inline(never)]
    pub fn flush(&mut self) {
        self.pool.blocks.iter_mut().for_each(|block| block.is_flushed = true);
    }

    /// Whether the delivery of every accepted record has been taken.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pool.is_empty()
    }

    /// A number that changes whenever there may be room after [`Error::Full`].
    pub(crate) fn dequeued(&self) -> usize {
        self.pool.dequeued
    }

    /// Takes an error that retrying is unlikely to fix, such as a wrong password. The records stay queued.
    pub fn take_error(&mut self) -> Option<Error> {
        self.cluster.take_error()
    }

    /// The latest error of a connection. It is cleared when a broker answers again after a failure.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.last_error()
    }
}

impl fmt::Debug for Producer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Producer({:?})", self.cluster)
    }
}
