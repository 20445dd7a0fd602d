//! Hands outcomes to the application.

use super::batch;
use super::outcome::Outcome;
use super::pool::{Pool, Queue, State};
use super::state::Producer;
use core::fmt;
use kafka_view::Records;

/// The outcome of consecutive records of one partition. Dropping it frees their memory.
pub struct Delivery<'a, 'm> {
    pool: &'a mut Pool<'m>,
    /// The records are the front of its first batch.
    queue: &'a mut Queue,
    topic: &'a str,
    outcome: Outcome,
    now: u64,
    pub(crate) is_sent_again: bool,
}

impl<'m> Producer<'m> {
    /// The next outcome. Those of a partition come in the order of its records.
    ///
    /// Records keep their memory until it is taken. After a failure, their partition also waits for that.
    #[inline(never)]
    pub fn delivery(&mut self) -> Option<Delivery<'_, 'm>> {
        let known = &self.cluster.topics;
        let assigned = self
            .partitions
            .iter_mut()
            .zip(known.partitions())
            .map(|(state, partition)| (partition.topic, &mut state.queue));
        let unassigned = self.topics.iter_mut().map(|topic| &mut topic.unassigned).enumerate();
        for (topic, queue) in assigned.chain(unassigned) {
            if let Some(State::Done(outcome)) = self.pool.blocks.get(queue.first).map(|block| block.state) {
                let (topic, now) = (known.get(topic)?.name(), self.cluster.now());
                return Some(Delivery { pool: &mut self.pool, queue, topic, outcome, now, is_sent_again: false });
            }
        }
        None
    }
}

impl Delivery<'_, '_> {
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
        self.pool.view(self.queue.first).0.partition
    }

    /// The number of records.
    #[must_use]
    pub fn count(&self) -> usize {
        self.pool.view(self.queue.first).0.batch.front.count
    }

    /// The [ID](super::Record::id) of each record, or the one ID of a finished batch.
    pub fn ids(&self) -> impl Iterator<Item = u32> {
        let (block, memory) = self.pool.view(self.queue.first);
        let count = if block.batch.finished.is_some() { 1 } else { self.count() };
        (0..count).map(|index| batch::id(memory, index))
    }

    /// The records as one batch, for example to keep failed ones in flash. It is compressed only if it was accepted so.
    #[must_use]
    pub fn records(&self) -> Records<'_> {
        let (block, memory) = self.pool.view(self.queue.first);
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
        let Some((block, memory)) = self.pool.get(self.queue.first) else { return };
        block.requeue();
        if self.is_sent_again {
            (block.since, block.needs_backoff) = (self.now, true);
        } else if block.batch.held_back > 0 {
            let mut delivered = 0..block.batch.front.count;
            block.batch.retain(memory, &mut |_| delivered.next().is_none());
        } else {
            let index = self.pool.pop(self.queue);
            self.pool.free(index);
        }
    }
}

impl fmt::Debug for Delivery<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Delivery({} records for {}, {:?})", self.count(), self.topic, self.outcome)
    }
}
