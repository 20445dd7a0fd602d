//! The queued batches of all partitions: their memory, their timeouts, and which of them may be sent.

use super::block::Block;
use super::config::ProducerConfig;
use super::identity::Identity;
use super::pool::Pool;
use super::sequencer::{Clock, Sequencer};
use crate::cluster::{Brokers, Context, Refusal, Ticket};
use crate::error::{Error, Invalid};
use crate::slot::{BlockSlot, PartitionSlot, Table};
use crate::time::NEVER;
use core::task::Poll;
use kafka_view::{ApiKey, ErrorCode};

const NO_LEADER: Error = Error::Broker(ApiKey::METADATA, ErrorCode::LEADER_NOT_AVAILABLE);

pub(super) struct Partitions<'m> {
    config: &'m ProducerConfig<'m>,
    pub pool: Pool<'m>,
    pub sequencers: Table<'m, PartitionSlot, Sequencer>,
}

/// What a Produce response says about a partition.
pub(super) struct Answer {
    /// `None` if the producer does not use the partition.
    pub slot: Option<PartitionSlot>,
    pub code: ErrorCode,
    pub base_offset: i64,
    pub has_create_time: bool,
}

impl<'m> Partitions<'m> {
    pub fn new(
        config: &'m ProducerConfig<'m>,
        pool: Pool<'m>,
        sequencers: Table<'m, PartitionSlot, Sequencer>,
    ) -> Self {
        Partitions { config, pool, sequencers }
    }

    #[inline]
    pub fn config(&self) -> &'m ProducerConfig<'m> {
        self.config
    }

    pub fn push(&mut self, slot: PartitionSlot, block: BlockSlot) {
        self.pool.push(&mut self.sequencers[slot].queue, block);
    }

    /// The blocks that a new batch has to leave free, so that stuck partitions cannot starve the others. Without a slot,
    /// `is_first` says whether the batch is the first that waits for its topic's metadata.
    ///
    /// Up to half of the blocks are kept for reachable partitions that have none. The first batch of a queue may take one
    /// of them, but the last only if it can be sent. Unassigned records need that block to be sorted into partitions.
    pub fn spare_blocks(&self, brokers: &Brokers<'_>, to: Option<PartitionSlot>, mut is_first: bool) -> usize {
        let (mut idle, mut reachable, mut is_stuck) = (0, 0, false);
        for (slot, found) in brokers.topics.partitions() {
            let is_empty = self.sequencers[slot].queue.is_empty();
            if to == Some(slot) {
                (is_first, is_stuck) = (is_empty, !brokers.is_reachable(found.leader));
            } else if is_empty && reachable < self.pool.capacity() / 2 {
                idle += 1;
                reachable += usize::from(brokers.is_reachable(found.leader));
            }
        }
        let spare = if is_first { usize::from(is_stuck && reachable > 0) } else { reachable.max(idle.min(1)) };
        spare.max(usize::from(to.is_none()))
    }

    /// The partition's batch that may be sent now. If it has to linger or pause, the producer wakes when that is over.
    pub fn ready_batch(&self, context: &mut Context<'_>, slot: PartitionSlot, clock: &Clock) -> Option<BlockSlot> {
        let sequencer = &self.sequencers[slot];
        let next = sequencer.sendable(&self.pool, self.config.max_in_flight, clock)?;
        let lingers = self.pool[next].is_lingering() && self.pool.next(next).is_none();
        let ready_at = if lingers { self.pool[next].since() + u64::from(self.config.linger_ms) } else { 0 };
        context.poll_timer(ready_at.max(sequencer.backoff.until())).is_ready().then_some(next)
    }

    /// Takes the answer for a partition's batch in a request.
    pub fn answered(&mut self, brokers: &mut Brokers<'_>, ticket: Ticket, answer: &Answer) {
        let Some(slot) = answer.slot else { return };
        let sequencer = &mut self.sequencers[slot];
        let sent = self.pool.iter(sequencer.queue.first()).find(|(_, block)| block.ticket() == Some(ticket));
        let Some((sent, block)) = sent else { return };
        if self.config.log_append_time && answer.code.is_ok() && answer.has_create_time && !block.is_in_doubt() {
            brokers.context.report(Invalid::LogAppendTime.into());
        }
        if matches!(answer.code, ErrorCode::NONE | ErrorCode::DUPLICATE_SEQUENCE_NUMBER) {
            return sequencer.stored(&mut self.pool, sent, Some(answer.base_offset).filter(|offset| *offset >= 0));
        }
        let refusal = Refusal::new(ApiKey::PRODUCE, answer.code);
        refusal.trace_for(brokers, ticket.socket(), slot);
        // Also after a timeout, the broker may be a former leader that is cut off from its cluster.
        if refusal.is_transient() {
            brokers.doubt_leader(Some(ticket.socket()), answer.code, &sequencer.backoff);
        }
        sequencer.failed(&mut self.pool, sent, Ok(refusal));
    }

    /// Handles a partition's lost requests, and then gives up its head or prepares it for sending.
    pub fn settle(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot, identity: &mut Identity, clock: &Clock) {
        let (pool, sequencer) = (&mut self.pool, &mut self.sequencers[slot]);
        let mut next = sequencer.queue.first();
        while let Some(block) = next {
            if pool[block].ticket().is_some_and(|ticket| ticket.is_over(&brokers.links)) {
                debug!("a batch for {} has no answer: {}", brokers.topics.describe(slot), brokers.context.cause());
                sequencer.failed(pool, block, Err(brokers.context.cause()));
            }
            next = pool.next(block);
        }
        let Some(head) = sequencer.head(pool).filter(|head| pool[*head].outcome().is_none()) else { return };
        let is_resting = sequencer.resting_head(pool).is_some();
        if is_resting && pool[head].take_pause() {
            brokers.context.back_off(&mut sequencer.backoff);
        }
        if self.poll_expiry(&mut brokers.context, head, u32::MAX).is_ready()
            || is_resting && !Sequencer::is_safe(&self.pool, head, clock)
        {
            self.give_up(brokers, slot, head);
        } else if is_resting {
            self.sequencers[slot].prepare(&mut self.pool, head, identity, clock);
        }
    }

    /// Ends a partition's head. If it is in flight, its request stays so for the sake of other batches.
    fn give_up(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot, head: BlockSlot) {
        let (sequencer, found) = (&mut self.sequencers[slot], brokers.topics[slot]);
        let ticket = self.pool[head].ticket();
        let cause = match (ticket, sequencer.error()) {
            (Some(_), _) => Error::TimedOut,
            (_, Some(error)) => error,
            _ if found.leader >= 0 => brokers.context.cause(),
            _ => brokers.topics.error(found.topic).unwrap_or(NO_LEADER),
        };
        // A request that is still being written needs the batch's memory.
        if let Some(ticket) = ticket.filter(|ticket| ticket.is_being_written(&brokers.links)) {
            brokers.links[ticket.socket()].connection.fail(cause);
        }
        warn_if!(
            brokers.take_topic_warning(found.topic, cause),
            "giving up a batch for {}: {}",
            brokers.topics.describe(slot),
            cause
        );
        sequencer.give_up(&mut self.pool, head, cause);
        brokers.context.wake();
    }

    /// Ready once a batch has reached its delivery timeout, or `limit_ms` if that is shorter.
    pub fn poll_expiry(&self, context: &mut Context<'_>, block: BlockSlot, limit_ms: u32) -> Poll<()> {
        let Some(timeout_ms) = self.config.delivery_timeout_ms else { return Poll::Pending };
        context.poll_timer(self.pool[block].since() + u64::from(timeout_ms.min(limit_ms)))
    }

    /// The uptime at which the last batch reaches its delivery timeout.
    pub fn expires_at(&self) -> u64 {
        let latest = self.pool.blocks().map(Block::since).max();
        latest.zip(self.config.delivery_timeout_ms).map_or(NEVER, |(since, timeout)| since + u64::from(timeout))
    }

    /// Drops all numbers, which in another cluster may be another producer's. Batches in doubt end as unknown.
    pub fn forget_numbers(&mut self) {
        self.sequencers.for_each(Sequencer::forget_numbers);
        self.pool.for_each(Block::forget_sequence);
    }
}
