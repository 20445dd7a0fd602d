//! The queued batches of all partitions: their memory, their timeouts, and which of them may be sent.

use super::arena::Effort;
use super::batch::{Batch, Head, ID_LEN, OVERHEAD};
use super::block::Block;
use super::config::ProducerConfig;
use super::identity::Identity;
use super::overflow::Parked;
use super::pool::{Pool, Terms};
use super::ready::{DueLeader, ReadyPartitions};
use super::ready_queues::IMMINENT_RESPONSE_MS;
use super::sequencer::{Clock, Sequencer};
use super::window::SendWindow;
use crate::cluster::{Brokers, Refusal, Ticket};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::{Error, Invalid};
use crate::slot::{BlockSlot, PartitionSlot, Table};
use crate::time::NEVER;
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};

pub(super) const NO_LEADER: Error = Error::Broker(ApiKey::METADATA, ErrorCode::LEADER_NOT_AVAILABLE);

/// Up to this many partitions, or batches, are cheap enough to look at for each new batch or round.
const FEW: usize = 32;

pub(super) struct Partitions<'m> {
    config: &'m ProducerConfig<'m>,
    /// The configuration's `batch_limit`, which each record needs.
    batch_limit: usize,
    pub pool: Pool<'m>,
    pub sequencers: Table<'m, PartitionSlot, Sequencer>,
    pub ready: ReadyPartitions<'m>,
    pub window: SendWindow,
    /// Whether the batches are an outbox's, which fits them to the window itself, because it has to store each split.
    keeps_batches_whole: bool,
    /// The uptime at which the next round is due.
    next_round: u64,
}

/// When a record needs memory, and where it comes from.
pub(super) struct Origin {
    pub now: u64,
    /// The batch in which it has waited for metadata. It may take the memory that was kept free for sorting.
    pub source: Option<BlockSlot>,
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
        ready: ReadyPartitions<'m>,
    ) -> Self {
        Partitions {
            config,
            batch_limit: config.batch_limit(),
            pool,
            sequencers,
            ready,
            window: SendWindow::new(config.client.request_timeout_ms),
            keeps_batches_whole: false,
            next_round: NEVER,
        }
    }

    pub fn keep_batches_whole(&mut self) {
        self.keeps_batches_whole = true;
    }

    /// The size to which a batch is split if the window has room for `len` bytes.
    pub fn split_limit(&self, len: usize) -> usize {
        if self.keeps_batches_whole { usize::MAX } else { len }
    }

    pub fn config(&self) -> &'m ProducerConfig<'m> {
        self.config
    }

    /// The most bytes in a batch of several records, for a partition or for a topic without metadata.
    pub fn batch_limit(&self, to: Option<PartitionSlot>) -> usize {
        to.map_or(self.batch_limit, |slot| self.sequencers[slot].max_len().min(self.batch_limit))
    }

    pub fn next_round(&self) -> u64 {
        self.next_round
    }

    pub fn end_round(&mut self, next_round: u64) {
        self.next_round = next_round;
    }

    /// Makes the next round due by an uptime.
    pub fn hasten(&mut self, time: u64) {
        self.next_round = self.next_round.min(time);
    }

    pub fn push(&mut self, slot: PartitionSlot, block: BlockSlot) {
        let queue = &mut self.sequencers[slot].queue;
        // An earlier batch is due now, unless it has been sent.
        let follows_unsent = queue.last().is_some_and(|last| self.pool[last].is_queued());
        self.pool.push(queue, block);
        let linger_ms = if self.pool[block].is_lingering() && !follows_unsent { self.config.linger_ms } else { 0 };
        self.hasten(self.pool[block].since() + u64::from(linger_ms));
        self.ready.mark_changed(slot);
    }

    /// Ends all lingering.
    pub fn flush(&mut self) {
        self.pool.flush();
        self.ready.end_lingering();
    }
}

/// Memory for records. `to` is their partition, unless they have to wait for metadata.
impl Partitions<'_> {
    /// Makes room for a record in an open batch. If that would exceed `limit`, it closes the batch and returns `false`.
    pub fn extend(
        &mut self,
        brokers: &Brokers<'_>,
        to: Option<PartitionSlot>,
        block: BlockSlot,
        limit: usize,
        head: &Head,
        origin: &Origin,
    ) -> Result<bool, Error> {
        let pool = &self.pool;
        // Each record of a batch without a partition has to fit into the memory that stays free for sorting.
        let needs_sorting = to.is_none() && pool[block].partition().is_none();
        let max_len = pool.batch_len().min(if needs_sorting { pool.reserve(1) } else { usize::MAX });
        let Some(len) = len_within(&pool[block].batch, head, max_len, limit) else {
            self.pool.close(block);
            to.into_iter().for_each(|slot| self.ready.mark_changed(slot));
            return Ok(false);
        };
        let terms = self.terms(brokers, to, Some(block).filter(|_| len <= pool.ration()), origin);
        let result = self.pool.grow(block, head, len, max_len, terms);
        self.unless_full(result).map(|()| true)
    }

    /// Closes a new batch of `len` bytes if it can take no more records, and returns the memory that it needs.
    pub fn prepare(&self, block: &mut Block, len: usize) -> usize {
        let (pool, finished) = (&self.pool, block.batch.finished);
        if len > pool.batch_len() || finished.is_some() {
            block.close();
        }
        // The compressed copy may not fit into a socket's scratch, and later there may be no free memory.
        if self.config.compression.is_some() && matches!(finished, None | Some(Codec::None)) && len > pool.batch_len() {
            return len.saturating_mul(2).min(pool.max_len()).max(len);
        }
        len
    }

    /// Takes `len` bytes for a new batch.
    pub fn allocate(
        &mut self,
        brokers: &Brokers<'_>,
        to: Option<PartitionSlot>,
        block: &Block,
        len: usize,
        origin: &Origin,
    ) -> Result<BlockSlot, Error> {
        if to.is_some_and(|slot| self.has_overflow(slot)) {
            self.pool.check(len)?;
            return self.unless_full(Err(Error::Full));
        }
        let result = self.pool.allocate(block, len, self.terms(brokers, to, None, origin));
        self.unless_full(result)
    }

    /// Lingering must not hold up a caller that waits for memory.
    fn unless_full<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        if matches!(result, Err(Error::Full)) {
            self.flush();
        }
        result
    }

    /// The terms for a new batch, or for the growth of a `small` one. They keep stuck partitions from starving the others.
    ///
    /// Memory is kept for reachable partitions that have none, for up to half of the batches. The first batch of a queue may
    /// take some of it, but the last only if it can be sent. Unassigned records need that to be sorted into partitions.
    fn terms(
        &self,
        brokers: &Brokers<'_>,
        to: Option<PartitionSlot>,
        small: Option<BlockSlot>,
        origin: &Origin,
    ) -> Terms {
        if origin.source.is_some() {
            return Terms::ANY;
        }
        let (most, mut idle, mut reachable) = (self.pool.capacity() / 2, 0, 0);
        if brokers.topics.partition_len() > FEW && self.pool.len() < most {
            (idle, reachable) = (1, 1);
        } else {
            for (slot, found) in brokers.topics.partitions() {
                if to != Some(slot) && self.sequencers[slot].queue.is_empty() && reachable < most {
                    idle += 1;
                    reachable += usize::from(brokers.is_reachable(found.leader));
                }
            }
        }
        let spare = match to {
            Some(slot) if self.sequencers[slot].queue.first() == small => {
                usize::from(reachable > 0 && !brokers.is_reachable(brokers.topics[slot].leader))
            }
            Some(_) => reachable.max(idle.min(1)),
            None if self.pool.is_empty() => 1,
            None => reachable.max(1),
        };
        Terms {
            spare,
            effort: if self.ready.is_response_imminent(origin.now) { Effort::Wait } else { Effort::Compact },
        }
    }
}

/// Records for a partition that has a batch, and gets no row for another. See [`overflow`](super::overflow).
impl Partitions<'_> {
    pub fn has_overflow(&self, slot: PartitionSlot) -> bool {
        self.pool.has_overflow(&self.sequencers[slot].queue)
    }

    /// A partition's last block, if batches may be parked after it. Parking moves memory, so in a large pool a record waits
    /// instead if a response is imminent.
    fn parking_block(&self, slot: PartitionSlot, origin: &Origin) -> Option<BlockSlot> {
        let queue = &self.sequencers[slot].queue;
        let is_stalled = self.pool[queue.first()?].since() + IMMINENT_RESPONSE_MS < origin.now;
        queue.last().filter(|_| origin.source.is_none() && (is_stalled || self.pool.is_small()))
    }

    /// The parked batch that a record can join, and its bytes with the record.
    pub fn joinable_parked(&self, slot: PartitionSlot, head: &Head, origin: &Origin) -> Option<(Parked, usize)> {
        let parked = self.pool.last_parked(self.parking_block(slot, origin)?)?;
        let len = len_within(&parked.batch, head, self.pool.batch_len(), self.batch_limit(Some(slot)))?;
        Some((parked, len))
    }

    /// Whether a partition's next batch would get no row, or one that another partition needs for its first batch.
    fn lacks_row(&self, brokers: &Brokers<'_>, slot: PartitionSlot, terms: Terms) -> bool {
        let free = self.pool.capacity() - self.pool.len();
        let count = brokers.topics.partition_len();
        let idle = || brokers.topics.partitions().filter(|(other, _)| self.sequencers[*other].queue.is_empty()).count();
        let has_row_per_partition = count < self.pool.capacity();
        let takes_first_row = || has_row_per_partition && free <= count && free <= idle();
        self.has_overflow(slot) || free <= terms.spare || takes_first_row()
    }

    /// Makes room for a record in a partition's overflow, if it belongs there. Returns the block that has the overflow.
    pub fn park(
        &mut self,
        brokers: &Brokers<'_>,
        slot: PartitionSlot,
        head: &Head,
        origin: &Origin,
    ) -> Result<Option<BlockSlot>, Error> {
        let Some(last) = self.parking_block(slot, origin) else { return Ok(None) };
        let terms = self.terms(brokers, Some(slot), None, origin);
        if !self.lacks_row(brokers, slot, terms) {
            return Ok(None);
        }
        let (parked, len) = self.joinable_parked(slot, head, origin).unwrap_or_else(|| {
            let mut block = Block::new(Batch::new(head.timestamp), origin.now);
            let len = self.prepare(&mut block, head.content_len.saturating_add(OVERHEAD));
            (self.pool.new_parked(last, block.batch, origin.now), len)
        });
        let result = self.pool.grow_parked(last, parked, len, terms);
        self.unless_full(result).map(|()| Some(last))
    }
}

/// The memory of a batch with one more record, unless that exceeds `max_len`, or the batch would exceed `limit` on the wire.
fn len_within(batch: &Batch, head: &Head, max_len: usize, limit: usize) -> Option<usize> {
    let len = batch.memory_len_with(head);
    (len <= max_len && len - (batch.front.count + 1) * ID_LEN <= limit).then_some(len)
}

/// The steps of a round.
impl Partitions<'_> {
    /// Settles the partitions that may have changed, and records what they wait for.
    pub fn review(&mut self, brokers: &mut Brokers<'_>, identity: &mut Identity, clock: &Clock) {
        if self.ready.take_full_scan(brokers) {
            for slot in brokers.topics.partition_slots() {
                self.settle(brokers, slot, identity, clock);
                if !self.sequencers[slot].queue.is_empty() {
                    self.ready.mark_changed(slot);
                }
            }
            let (pool, sequencers, max_in_flight) = (&self.pool, &self.sequencers, self.config.max_in_flight);
            self.ready.retain_for_leaders(|slot, leader| {
                sequencers[slot].sendable(pool, max_in_flight, clock).is_some() && brokers.topics[slot].leader == leader
            });
        }
        while let Some(slot) = self.ready.pop_changed() {
            self.settle(brokers, slot, identity, clock);
            self.schedule(brokers, slot, clock);
        }
        brokers.context.wake_at(self.ready.next_full_scan_at());
        debug_assert!(brokers.topics.partition_slots().take(FEW).all(|slot| self.is_attended(brokers, slot, clock)));
    }

    fn schedule(&mut self, brokers: &Brokers<'_>, slot: PartitionSlot, clock: &Clock) {
        let sequencer = &self.sequencers[slot];
        if sequencer.has_outcome(&self.pool) {
            self.ready.mark_deliverable(slot);
        }
        if let Some(head) = sequencer.unsettled_head(&self.pool) {
            self.ready.request_full_scan_by(self.expiry(head, u32::MAX));
        }
        match self.due_at(slot, clock) {
            Some(_) if sequencer.backoff.until() > brokers.context.now() => {
                self.ready.request_full_scan_by(sequencer.backoff.until())
            }
            Some(due_at) => self.ready.enqueue_for_leader(slot, brokers.topics[slot].leader, due_at),
            None => {}
        }
    }

    /// Whether `ready` has what a sweep would find.
    fn is_attended(&self, brokers: &Brokers<'_>, slot: PartitionSlot, clock: &Clock) -> bool {
        let (sequencer, pool) = (&self.sequencers[slot], &self.pool);
        let mut tickets = pool.iter(sequencer.head(pool)).take(MAX_IN_FLIGHT).filter_map(|(_, block)| block.ticket());
        let expiry = sequencer.unsettled_head(pool).map_or(NEVER, |head| self.expiry(head, u32::MAX));
        let waits = sequencer.resting_head(pool).is_some() && self.due_at(slot, clock).is_some();
        !tickets.any(|ticket| ticket.is_over(&brokers.links) && brokers.links[ticket.socket()].connection.is_open())
            && self.ready.will_scan_by(expiry)
            && (!waits || self.ready.will_visit(slot, sequencer.backoff.until()))
    }

    /// When a partition's next batch is due, if it may be sent. Until then it lingers, or pauses after a failure.
    pub fn due_at(&self, slot: PartitionSlot, clock: &Clock) -> Option<u64> {
        let sequencer = &self.sequencers[slot];
        let next = sequencer.sendable(&self.pool, self.config.max_in_flight, clock)?;
        let lingers = self.pool[next].is_lingering() && self.pool.next(next).is_none();
        let due_at = if lingers { self.pool[next].since() + u64::from(self.config.linger_ms) } else { 0 };
        Some(due_at.max(sequencer.backoff.until()))
    }

    /// Whether the partition that is next for a leader has only an open batch below `len` to send.
    pub fn waits_with_less(&self, leader: DueLeader, len: usize) -> bool {
        let Some(slot) = self.ready.longest_waiting(leader) else { return false };
        let mut queue = self.pool.iter(self.sequencers[slot].queue.first()).map(|(_, block)| block);
        queue.find(|block| block.is_queued()).is_some_and(|block| block.is_open() && block.batch.front.len < len)
    }

    /// A partition whose oldest batch has its outcome, which the caller is going to take.
    pub fn next_outcome(&mut self, brokers: &Brokers<'_>) -> Option<PartitionSlot> {
        self.ready.next_deliverable(brokers, |slot| self.sequencers[slot].has_outcome(&self.pool))
    }

    /// The next leader after `previous` for which a request is due.
    pub fn next_due_leader(
        &self,
        brokers: &mut Brokers<'_>,
        previous: Option<DueLeader>,
        clock: &Clock,
    ) -> Option<DueLeader> {
        self.ready.next_due_leader(brokers, previous, |slot| self.due_at(slot, clock))
    }

    /// Takes the answer for a partition's batch in a request.
    pub fn answered(&mut self, brokers: &mut Brokers<'_>, ticket: Ticket, answer: &Answer) {
        let Some(slot) = answer.slot else { return };
        let sequencer = &mut self.sequencers[slot];
        let sent = self.pool.iter(sequencer.queue.first()).find(|(_, block)| block.ticket() == Some(ticket));
        let Some((sent, block)) = sent else { return };
        if self.pool.has_overflow(&sequencer.queue) {
            brokers.context.wake(); // taking the outcome gives a parked batch its row
        }
        self.ready.on_batch_answered(ticket, slot, brokers.context.now());
        // A refusal is quicker than a write, so it would make all other responses look slow.
        if let Some(departure) = block.departure().filter(|_| answer.code.is_ok()) {
            self.window.answered(departure, block.batch.front.len, brokers.context.now());
        }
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
        sequencer.failed(&mut self.pool, sent, Ok(refusal), self.config.acks);
    }

    /// Handles a partition's lost requests, and then gives up its head or prepares it for sending.
    pub fn settle(&mut self, brokers: &mut Brokers<'_>, slot: PartitionSlot, identity: &mut Identity, clock: &Clock) {
        let (pool, sequencer) = (&mut self.pool, &mut self.sequencers[slot]);
        let mut next = sequencer.head(pool);
        for _ in 0..MAX_IN_FLIGHT {
            let Some(block) = next else { break };
            if pool[block].ticket().is_some_and(|ticket| ticket.is_over(&brokers.links)) {
                debug!("a batch for {} has no answer: {}", brokers.topics.describe(slot), brokers.context.cause());
                if let Some(departure) = pool[block].departure() {
                    self.window.lost(departure, brokers.context.cause(), brokers.context.now());
                }
                sequencer.failed(pool, block, Err(brokers.context.cause()), self.config.acks);
            }
            next = pool.next(block);
        }
        let Some(head) = sequencer.unsettled_head(pool) else { return };
        let is_resting = sequencer.resting_head(pool).is_some();
        if is_resting && pool[head].take_pause() {
            brokers.context.back_off(&mut sequencer.backoff);
        }
        if brokers.context.poll_timer(self.expiry(head, u32::MAX)).is_ready()
            || is_resting && !Sequencer::is_safe(&self.pool, head, clock)
        {
            self.give_up(brokers, slot, head);
        } else if is_resting && self.sequencers[slot].expire_predecessors(&mut self.pool, head, clock) {
            brokers.context.wake();
        } else if is_resting {
            let limit = self.split_limit(self.window.len());
            self.sequencers[slot].probe_if_above(&mut self.pool, head, limit, clock);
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

    /// The uptime at which a batch reaches its delivery timeout, or `limit_ms` if that is shorter.
    pub fn expiry(&self, block: BlockSlot, limit_ms: u32) -> u64 {
        self.timeout_after(self.pool[block].since(), limit_ms)
    }

    /// An uptime by which the last batch reaches its delivery timeout. With few batches, it is the earliest.
    pub fn expires_by(&self, now: u64) -> u64 {
        let latest = if self.pool.len() > 2 * FEW { Some(now) } else { self.pool.latest_since() };
        latest.map_or(NEVER, |since| self.timeout_after(since, u32::MAX))
    }

    fn timeout_after(&self, since: u64, limit_ms: u32) -> u64 {
        self.config.delivery_timeout_ms.map_or(NEVER, |timeout_ms| since + u64::from(timeout_ms.min(limit_ms)))
    }

    /// Drops all numbers, which in another cluster may be another producer's. Batches in doubt end as unknown.
    pub fn forget_numbers(&mut self) {
        self.sequencers.for_each(Sequencer::forget_numbers);
        self.pool.for_each(&Block::forget_sequence);
    }
}
