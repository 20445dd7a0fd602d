//! Applies lost connections and timeouts to the batches.

use super::pool::State;
use super::sequencer::{Clock, Sequencer};
use super::state::Producer;
use crate::cluster::Ticket;
use crate::connection::Status;
use crate::error::Error;
use crate::time::{LATE_MS, NEVER};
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
        let (head, is_resting) = (partition.head(&self.pool), partition.resting_head(&self.pool).is_some());
        let block = self.pool.blocks.get_mut(head).filter(|block| !matches!(block.state, State::Done(_)))?;
        if is_resting && core::mem::take(&mut block.needs_backoff) {
            self.cluster.backoff(&mut partition.backoff);
        }
        if self.has_expired(head, u32::MAX) || is_resting && !Sequencer::is_safe(&self.pool, head, clock) {
            self.give_up(slot, head);
        } else if is_resting {
            let partition = self.partitions.get_mut(slot)?;
            partition.protect_repeated(&mut self.pool, head, clock);
            partition.renew(&mut self.pool, head, &mut self.identity.current);
        }
        Some(())
    }

    /// Ends a partition's head. If it is in flight, its request stays so for the sake of other batches.
    fn give_up(&mut self, slot: usize, head: usize) -> Option<()> {
        let (partition, block) = (self.partitions.get_mut(slot)?, self.pool.blocks.get_mut(head)?);
        let known = self.cluster.topics.partitions().get(slot)?;
        let mut cause = partition.error.unwrap_or(match known.leader {
            0.. => self.cluster.cause(),
            _ => self.cluster.topics.get(known.topic)?.error.unwrap_or(NO_LEADER),
        });
        if let State::InFlight(ticket) = block.state {
            (block.is_in_doubt, cause) = (true, Error::TimedOut);
            // A request that is still being written needs the batch's memory.
            let is_latest = self.cluster.status(Ticket { id: ticket.id.wrapping_add(1), ..ticket }) == Status::Lost;
            if is_latest && !self.cluster.connection(ticket.socket)?.outgoing.is_empty() {
                self.cluster.fail(ticket.socket, cause);
            }
        }
        partition.give_up(&mut self.pool, head, cause);
        self.cluster.wake_at(0);
        Some(())
    }

    /// The uptime at which the last batch reaches its delivery timeout.
    #[inline(never)]
    pub(crate) fn expires_at(&self) -> u64 {
        let latest = self.pool.blocks.iter().filter(|block| !block.is_free()).map(|block| block.since).max();
        latest.zip(self.config.delivery_timeout_ms).map_or(NEVER, |(since, timeout)| since + u64::from(timeout))
    }

    /// Drops the producer ID, which in another cluster may be another producer's. Batches in doubt end as unknown.
    pub(super) fn forget_cluster(&mut self) {
        self.identity.current.take_if(|_| self.config.idempotent);
        self.partitions.iter_mut().for_each(Sequencer::forget_numbers);
        self.pool.blocks.iter_mut().for_each(|block| block.sequence = None);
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
        if !self.is_awaited && now.saturating_sub(self.due_at) > half_timeout.max(LATE_MS) {
            for block in self.pool.blocks.iter_mut().filter(|block| !block.had_grace) {
                (block.since, block.had_grace, block.is_flushed) = (now, true, true);
            }
        }
    }
}
