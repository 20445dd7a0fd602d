//! Applies lost connections and timeouts to the batches.

use super::pool::State;
use super::sequencer::{Clock, Sequencer};
use super::state::Producer;
use crate::connection::Status;
use crate::error::Error;
use crate::time::LATE_MS;
use kafka_view::{ApiKey, ErrorCode};

const NO_LEADER: Error = Error::Broker(ApiKey::METADATA, ErrorCode::LEADER_NOT_AVAILABLE);

impl Producer<'_> {
    /// Handles a partition's lost requests, and then gives up its head or prepares it for sending.
    #[inline(never)]
    pub(super) fn settle(&mut self, slot: usize, clock: &Clock) -> Option<()> {
        let partition = self.partitions.get_mut(slot)?;
        let mut next = partition.queue.first;
        while let Some(block) = self.pool.blocks.get(next) {
            let index = core::mem::replace(&mut next, block.next);
            if matches!(block.state, State::InFlight(ticket) if self.cluster.status(ticket) == Status::Lost) {
                partition.failed(&mut self.pool, index, Err(self.cluster.cause()));
            }
        }
        let head = partition.resting_head(&self.pool)?;
        if core::mem::take(&mut self.pool.blocks.get_mut(head)?.needs_backoff) {
            self.cluster.backoff(&mut partition.backoff);
        }
        let must_end = self.has_expired(head, u32::MAX) || !Sequencer::is_safe(&self.pool, head, clock);
        let partition = self.partitions.get_mut(slot)?;
        if must_end {
            let known = self.cluster.topics.partitions().get(slot)?;
            let cause = match known.leader {
                0.. => self.cluster.cause(),
                _ => self.cluster.topics.get(known.topic)?.error.unwrap_or(NO_LEADER),
            };
            partition.give_up(&mut self.pool, head, partition.error.unwrap_or(cause));
            self.cluster.wake_at(0);
        } else {
            partition.protect_repeated(&mut self.pool, head, clock);
            partition.renew(&mut self.pool, head, &mut self.identity.current);
        }
        Some(())
    }

    /// Whether a batch has reached its delivery timeout, or `limit_ms` if that is shorter.
    #[inline(never)]
    pub(super) fn has_expired(&mut self, index: usize, limit_ms: u32) -> bool {
        match (self.pool.blocks.get(index), self.config.delivery_timeout_ms) {
            (Some(block), Some(timeout)) => self.cluster.is_due(block.since + u64::from(timeout.min(limit_ms))),
            _ => false,
        }
    }

    /// Restarts the delivery timeout, once, of batches that spent much of it while the application was away.
    pub(super) fn excuse_absence(&mut self, now: u64) {
        let half_timeout = u64::from(self.config.delivery_timeout_ms.unwrap_or(u32::MAX) / 2);
        if now.saturating_sub(self.due_at) > half_timeout.max(LATE_MS) {
            for block in self.pool.blocks.iter_mut().filter(|block| !block.had_grace) {
                (block.since, block.had_grace, block.is_flushed) = (now, true, true);
            }
        }
    }
}
