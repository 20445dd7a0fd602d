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
use kafka_view::messages::produce::ProduceResponseView;
use kafka_view::{ChunkedEvents, ErrorCode, Str};

/// The most partitions in one request.
pub(super) const BATCHES_PER_REQUEST: usize = if IS_HOST { 32 } else { 4 };

const MAX_MESSAGE_LEN: usize = if IS_HOST { 1024 } else { 0 };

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
    /// By socket.
    pub(super) responses: &'m mut [Option<Response>],
    /// The uptime at which `advance` should be called.
    pub(crate) due_at: u64,
    /// Whether a `flush` is waiting, so that a late call is the network's doing and not the application's.
    pub(crate) is_awaited: bool,
    pub(super) identity: Identity,
    pub(crate) cluster: Cluster<'m>,
    pub(super) error_message: heapless::Vec<u8, MAX_MESSAGE_LEN>,
}

/// The latest Produce response on a socket.
pub(super) struct Response {
    pub id: i32,
    /// The slot of its current topic.
    pub topic: Option<usize>,
    /// The result of its current partition, until the error message has arrived too.
    pub answer: Option<Answer>,
    pub events: ChunkedEvents<ProduceResponseView<'static>>,
}

pub(super) struct Answer {
    pub slot: Option<usize>,
    pub code: ErrorCode,
    pub base_offset: i64,
    pub has_create_time: bool,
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

    /// The first 1,024 bytes of the broker's explanation for the latest batch that it answered with an error.
    ///
    /// It needs a host, Produce 8, and a [`request_buffer_len`](crate::Config::request_buffer_len) of at least 4 KiB.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        (!self.error_message.is_empty()).then(|| self.error_message.as_slice().into())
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
