//! Hands outcomes to the application. A delivery borrows the oldest batch of a queue, and frees or requeues it when dropped.

use super::encoded_batch::record_id;
use super::outcome::Outcome;
use super::pool::{BatchPool, BatchQueue};
use crate::cluster::Context;
use crate::error::Error;
use crate::slot::BatchSlot;
use core::fmt;
use kafka_view::Records;

/// The outcome of consecutive records of one partition. Dropping it frees their memory.
pub struct Delivery<'a, 'm> {
    pool: &'a mut BatchPool<'m>,
    queue: &'a mut BatchQueue,
    /// The first batch of the queue. The delivery covers the records of its front.
    batch: BatchSlot,
    topic: &'a str,
    outcome: Outcome,
    now: u64,
    is_sent_again: bool,
}

/// What the explanation of a failed delivery needs after the delivery is dropped.
#[cfg(feature = "std")]
#[derive(Default)]
pub(crate) struct FailureContext {
    pub topic: heapless::String<{ crate::cluster::MAX_TOPIC_NAME_LEN }>,
    pub partition: Option<i32>,
    pub give_up_reason: Option<super::outcome::GiveUpReason>,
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
        Some(Delivery { pool, queue, batch, topic, outcome, now: context.now(), is_sent_again: false })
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
            give_up_reason: self.pool[self.batch].give_up_reason.get().copied(),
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
        self.pool[self.batch].partition()
    }

    /// The number of records.
    #[must_use]
    pub fn count(&self) -> usize {
        self.pool[self.batch].encoded.front.count
    }

    /// The [ID](super::Record::id) of each record, or the one ID of a finished batch.
    pub fn ids(&self) -> impl Iterator<Item = u32> {
        let batch = &self.pool[self.batch];
        let memory = self.pool.memory(self.batch);
        let count = if batch.encoded.finished_codec.is_some() { 1 } else { self.count() };
        (0..count).map(|index| record_id(memory, index))
    }

    /// The records as one batch, for example to keep failed ones in flash. It is compressed only if it was passed in compressed.
    #[must_use]
    pub fn records(&self) -> Records<'_> {
        let batch = &self.pool[self.batch];
        let memory = self.pool.memory(self.batch);
        memory.get(..batch.encoded.front.len).unwrap_or_default().into()
    }

    /// Queues refused or unknown records again, ahead of their partition's other queued records. They get a new delivery
    /// timeout and another outcome, which says nothing about this attempt: unknown records may end up stored twice.
    pub fn send_again(&mut self) {
        self.is_sent_again = !matches!(self.outcome, Outcome::Stored { .. });
    }
}

impl Drop for Delivery<'_, '_> {
    fn drop(&mut self) {
        let (batch, memory) = self.pool.batch_and_memory_mut(self.batch);
        if self.is_sent_again {
            batch.requeue_as_new();
            batch.restart_timeout_with_backoff(self.now);
        } else if batch.encoded.held_back_count > 0 {
            batch.queue_held_back(memory);
        } else {
            self.pool.release_first(self.queue);
        }
    }
}

impl fmt::Debug for Delivery<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Delivery({} records for {}, {:?})", self.count(), self.topic, self.outcome)
    }
}
