//! Hands outcomes to the application. A delivery borrows the oldest batch of a queue, and frees or requeues it when dropped.

use super::encoded_batch::record_id;
use super::outcome::Outcome;
use super::pool::{BatchPool, BatchQueue};
use super::producer_batch::ProducerBatch;
use crate::cluster::Context;
use crate::error::Error;
use crate::slot::BatchSlot;
use core::fmt;
use kafka_view::Records;

/// The outcome of consecutive records of one partition. Dropping it frees their memory.
pub struct Delivery<'a, 'm> {
    source: DeliverySource<'a, 'm>,
    topic: &'a str,
    outcome: Outcome,
    is_sent_again: bool,
}

/// Where the batch of a delivery is. The delivery covers the records of its front.
enum DeliverySource<'a, 'm> {
    /// It is the first batch of the queue.
    Queue { pool: &'a mut BatchPool<'m>, queue: &'a mut BatchQueue, batch: BatchSlot, now: u64 },
    #[cfg(feature = "std")]
    Copy(&'a StoredBatchCopy),
}

/// A stored batch that has left the producer's memory before the handler could see it.
#[cfg(feature = "std")]
pub(crate) struct StoredBatchCopy {
    batch: ProducerBatch,
    /// The records of the front, and then their IDs.
    memory: std::vec::Vec<u8>,
    topic: std::string::String,
    outcome: Outcome,
}

#[cfg(feature = "std")]
impl StoredBatchCopy {
    pub fn delivery(&self) -> Delivery<'_, '_> {
        Delivery { source: DeliverySource::Copy(self), topic: &self.topic, outcome: self.outcome, is_sent_again: false }
    }
}

/// What the explanation of a failed delivery needs after the delivery is dropped.
#[cfg(feature = "std")]
#[derive(Clone, Default)]
pub(crate) struct FailureContext {
    pub topic: heapless::String<{ crate::cluster::MAX_TOPIC_NAME_LEN }>,
    pub partition: Option<i32>,
    pub give_up_reason: Option<super::outcome::GiveUpReason>,
    /// Whether the error also counts later failures in other topics.
    pub has_other_topics: bool,
}

impl<'a, 'm> Delivery<'a, 'm> {
    /// The delivery of a queue's first batch, if that has its outcome.
    pub(super) fn new(
        pool: &'a mut BatchPool<'m>,
        queue: &'a mut BatchQueue,
        topic: &'a str,
        context: &Context<'_>,
    ) -> Option<Self> {
        let (batch, outcome) = Self::first_outcome(pool, queue)?;
        let outcome = if context.are_tables_corrupt() { Outcome::Unknown(Error::Internal) } else { outcome };
        let source = DeliverySource::Queue { pool, queue, batch, now: context.now() };
        Some(Delivery { source, topic, outcome, is_sent_again: false })
    }

    fn batch(&self) -> &ProducerBatch {
        match &self.source {
            DeliverySource::Queue { pool, batch, .. } => &pool[*batch],
            #[cfg(feature = "std")]
            DeliverySource::Copy(copy) => &copy.batch,
        }
    }

    fn memory(&self) -> &[u8] {
        match &self.source {
            DeliverySource::Queue { pool, batch, .. } => pool.memory(*batch),
            #[cfg(feature = "std")]
            DeliverySource::Copy(copy) => &copy.memory,
        }
    }

    fn id_count(&self) -> usize {
        if self.batch().encoded.finished_codec.is_some() { 1 } else { self.count() }
    }

    #[cfg(feature = "std")]
    pub(crate) fn copy(&self) -> StoredBatchCopy {
        let batch = *self.batch();
        let memory = self.memory();
        let records = memory.get(..batch.encoded.front.len).unwrap_or_default();
        let ids_len = self.id_count() * super::encoded_batch::ID_LEN;
        let ids = memory.get(memory.len() - ids_len..).unwrap_or_default();
        StoredBatchCopy { batch, memory: [records, ids].concat(), topic: self.topic.into(), outcome: self.outcome }
    }

    /// A queue's first batch and its outcome, if it has one.
    pub(super) fn first_outcome(pool: &BatchPool<'_>, queue: &BatchQueue) -> Option<(BatchSlot, Outcome)> {
        let batch = queue.first()?;
        Some((batch, pool[batch].outcome()?))
    }

    pub(crate) fn is_sent_again(&self) -> bool {
        self.is_sent_again
    }

    #[cfg(feature = "std")]
    pub(crate) fn failure_context(&self) -> FailureContext {
        FailureContext {
            topic: self.topic.try_into().unwrap_or_default(),
            partition: self.partition(),
            give_up_reason: self.batch().give_up_reason.get().copied(),
            has_other_topics: false,
        }
    }

    /// What became of the records.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        self.outcome
    }

    /// The topic of the records.
    #[must_use]
    pub fn topic(&self) -> &str {
        self.topic
    }

    /// The partition of the records, unless they were refused before it was chosen.
    #[must_use]
    pub fn partition(&self) -> Option<i32> {
        self.batch().partition()
    }

    /// The number of records.
    #[must_use]
    pub fn count(&self) -> usize {
        self.batch().encoded.front.count
    }

    /// The [ID](super::Record::id) of each record, or the one ID of a finished batch.
    pub fn ids(&self) -> impl Iterator<Item = u32> {
        let memory = self.memory();
        (0..self.id_count()).map(|index| record_id(memory, index))
    }

    /// The records as one batch, for example to keep failed ones in flash. It is compressed only if it was passed in compressed.
    #[must_use]
    pub fn records(&self) -> Records<'_> {
        self.memory().get(..self.batch().encoded.front.len).unwrap_or_default().into()
    }

    /// Queues refused or unknown records again, ahead of their partition's other queued records. They get a new delivery
    /// timeout and another outcome, which says nothing about this attempt: unknown records may end up stored twice.
    pub fn send_again(&mut self) {
        self.is_sent_again = !matches!(self.outcome, Outcome::Stored { .. });
    }
}

impl Drop for Delivery<'_, '_> {
    fn drop(&mut self) {
        #[cfg_attr(not(feature = "std"), expect(irrefutable_let_patterns))]
        let DeliverySource::Queue { pool, queue, batch, now } = &mut self.source else { return };
        let (batch, memory) = pool.batch_and_memory_mut(*batch);
        if self.is_sent_again {
            batch.requeue_as_new();
            batch.restart_timeout_with_backoff(*now);
        } else if batch.encoded.held_back_count > 0 {
            batch.queue_held_back(memory);
        } else {
            pool.release_first(queue);
        }
    }
}

impl fmt::Debug for Delivery<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Delivery({} records for {}, {:?})", self.count(), self.topic, self.outcome)
    }
}
