//! Hands outcomes to the application.

use super::batch;
use super::outcome::Outcome;
use super::pool::{Pool, Queue};
use crate::cluster::Context;
use crate::error::Error;
use crate::slot::BlockSlot;
use core::fmt;
use kafka_view::Records;

/// The outcome of consecutive records of one partition. Dropping it frees their memory.
pub struct Delivery<'a, 'm> {
    pool: &'a mut Pool<'m>,
    queue: &'a mut Queue,
    /// The first batch of the queue. The records are its front.
    block: BlockSlot,
    topic: &'a str,
    outcome: Outcome,
    now: u64,
    is_sent_again: bool,
}

impl<'a, 'm> Delivery<'a, 'm> {
    /// The delivery of a queue's first batch, if that has its outcome.
    pub(super) fn new(
        pool: &'a mut Pool<'m>,
        queue: &'a mut Queue,
        topic: &'a str,
        context: &Context<'_>,
    ) -> Option<Self> {
        let (block, outcome) = Self::waiting_in(pool, queue)?;
        let outcome = if context.is_corrupt() { Outcome::Unknown(Error::Internal) } else { outcome };
        Some(Delivery { pool, queue, block, topic, outcome, now: context.now(), is_sent_again: false })
    }

    pub(super) fn waiting_in(pool: &Pool<'_>, queue: &Queue) -> Option<(BlockSlot, Outcome)> {
        queue.first().and_then(|block| Some((block, pool[block].outcome()?)))
    }

    pub(crate) fn is_sent_again(&self) -> bool {
        self.is_sent_again
    }

    /// What became of the records.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        self.outcome
    }

    /// Their topic.
    #[must_use]
    pub fn topic(&self) -> &str {
        self.topic
    }

    /// Their partition, unless they were refused before it was chosen.
    #[must_use]
    pub fn partition(&self) -> Option<i32> {
        self.pool[self.block].partition()
    }

    /// The number of records.
    #[must_use]
    pub fn count(&self) -> usize {
        self.pool[self.block].batch.front.count
    }

    /// The [ID](super::Record::id) of each record, or the one ID of a finished batch.
    pub fn ids(&self) -> impl Iterator<Item = u32> {
        let (block, memory) = (&self.pool[self.block], self.pool.memory(self.block));
        let count = if block.batch.finished.is_some() { 1 } else { self.count() };
        (0..count).map(|index| batch::id(memory, index))
    }

    /// The records as one batch, for example to keep failed ones in flash. It is compressed only if it was accepted so.
    #[must_use]
    pub fn records(&self) -> Records<'_> {
        let (block, memory) = (&self.pool[self.block], self.pool.memory(self.block));
        memory.get(..block.batch.front.len).unwrap_or_default().into()
    }

    /// Queues refused or unknown records again, ahead of their partition's other queued records. They get a new delivery
    /// timeout and another outcome, which says nothing about this attempt: unknown records may end up stored twice.
    pub fn send_again(&mut self) {
        self.is_sent_again = !matches!(self.outcome, Outcome::Stored { .. });
    }
}

impl Drop for Delivery<'_, '_> {
    fn drop(&mut self) {
        let (block, memory) = self.pool.with_memory(self.block);
        if self.is_sent_again {
            block.requeue();
            block.restart(self.now);
        } else if block.batch.held_back > 0 {
            block.queue_held_back(memory);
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
