//! The rules of idempotence, for one partition.
//!
//! A broker keeps a producer's epoch and last five batches per partition. It forgets them once the last batch's
//! timestamp is older than `producer.id.expiration.ms`, and accepts any sequence from a producer that it does not know.
//! The rules follow from that:
//!
//! 1. The records of a batch in doubt keep their numbers. They are repeated only while the broker must remember them.
//! 2. Batches are pipelined only while the broker must know the producer, so that it refuses one that overtakes another.
//! 3. After a failure, the oldest unsettled batch, the head, is sent alone. Only the head is given up or split.
//! 4. A sequence number belongs to one record. After a gap, the batches in doubt are settled, and then a new epoch starts.
//! 5. The first attempt of a repeated batch may still be on its way. Old timestamps would make the broker forget that
//!    batch, so they are sent with a new producer ID.
//! 6. A batch is split within its epoch, even in doubt. The broker takes the first part only if it has not stored the
//!    original, and then refuses the original. Otherwise it answers `OUT_OF_ORDER_SEQUENCE_NUMBER`. That confirms nothing,
//!    because the leader answers from its own log before replication, so the whole batch ends as unknown.
//! 7. A batch in doubt that exceeds the send window is split in the same way, into a small *probe* and the rest. If the broker
//!    refuses the probe, the whole batch is sent again with more time, so that the broker can confirm it as a duplicate.
//! 8. A broker that restarts keeps only the last batch, and answers the repeat of an earlier one with
//!    `OUT_OF_ORDER_SEQUENCE_NUMBER`. That batch then *awaits its successor*, which becomes the head. A broker that
//!    remembers the producer leaves no gap, so the successor's acknowledgement confirms both.

use super::batch::Numbers;
use super::block::Block;
use super::config::{Acks, ProducerConfig};
use super::identity::Identity;
use super::numbering::{Numbering, Renewal};
use super::pool::{Pool, Queue};
use super::window::MIN_LEN;
use crate::cluster::{Backoff, Refusal, Ticket};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::Error;
use crate::slot::{BlockSlot, SocketSlot};
use crate::time::Time;
use kafka_view::{ApiKey, ErrorAction, ErrorCode};

/// A wall clock that shows an earlier time (September 2001) has not been set.
pub(super) const MIN_UNIX_MS: i64 = 1_000_000_000_000;

/// Each stored batch raises a lowered batch size by this fraction, because the topic's limit may have been raised. If it
/// has not, one batch in about 45 is refused and split.
const GROWTH_DIVISOR: usize = 64;

/// The time by which brokers expire the producer: the records' timestamp, or their append time.
#[derive(Clone, Copy)]
pub(super) struct Clock {
    /// The uptime, if brokers set the timestamps.
    append_time: Option<i64>,
    /// A broker must still remember a batch with a later stamp.
    horizon: i64,
}

impl Clock {
    pub fn new(config: &ProducerConfig<'_>, now: Time) -> Self {
        // This is a setting, because the first batch may be in doubt before any response shows the kind of topic.
        let append_time = config.log_append_time.then_some(now.uptime() as i64);
        let time = append_time.or(now.unix_ms.filter(|time| *time >= MIN_UNIX_MS)).filter(|_| config.idempotent);
        // The margins are for a clock that lags, and for the time until a request arrives.
        let safe_ms = (config.producer_expiry_ms / 16 * 15).saturating_sub(config.client.request_timeout_ms);
        Clock { append_time, horizon: time.map_or(i64::MAX, |time| time - i64::from(safe_ms)) }
    }

    /// For a caller that decides itself whether a batch may be repeated.
    pub const TIMELESS: Self = Clock { append_time: None, horizon: i64::MIN };

    /// Whether a broker that has stored the numbered batch may have forgotten its producer.
    pub fn has_expired(&self, block: &Block) -> bool {
        block.stamp().is_some_and(|stamp| stamp <= self.horizon)
    }

    /// The append time of a batch that was first sent `age_ms` ago, or long ago if its age is unknown.
    pub fn earlier_append_time(&self, age_ms: Option<i64>) -> Option<i64> {
        self.append_time.map(|now| age_ms.map_or(i64::MIN + 1, |age_ms| now - age_ms))
    }

    fn stamp(&self, block: &Block) -> i64 {
        block.stamp().or(self.append_time).unwrap_or(block.batch.front.max_timestamp)
    }
}

#[derive(Clone, Copy)]
pub(super) struct Sequencer {
    pub queue: Queue,
    /// The size to which batches are split, after the broker has found one too large. It grows back.
    max_len: usize,
    pub backoff: Backoff,
    /// Why the latest attempt failed.
    error: Option<Error>,
    numbering: Numbering,
    /// The broker's last batch has at least this stamp, unless that batch is the head or a later one.
    last_stamp: i64,
    /// Whether a head has been stored in this epoch, and no attempt has failed since.
    is_confirmed: bool,
}

const OUT_OF_ORDER: Error = Error::Broker(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);

impl Sequencer {
    pub const NEW: Self = Sequencer {
        queue: Queue::EMPTY,
        max_len: usize::MAX,
        backoff: Backoff::NONE,
        error: None,
        numbering: Numbering::NEW,
        last_stamp: i64::MIN,
        is_confirmed: false,
    };

    /// The size to which batches are split.
    pub fn max_len(&self) -> usize {
        self.max_len
    }

    /// Why the latest attempt failed.
    pub fn error(&self) -> Option<Error> {
        self.error
    }

    /// The oldest batch that is neither stored nor awaits its successor.
    #[cfg_attr(target_os = "none", inline(never))]
    pub fn head(&self, pool: &Pool<'_>) -> Option<BlockSlot> {
        let mut blocks = pool.iter(self.queue.first());
        blocks.find(|(_, block)| !block.is_stored() && !block.awaits_successor()).map(|(slot, _)| slot)
    }

    /// Whether the oldest batch has its outcome.
    pub fn has_outcome(&self, pool: &Pool<'_>) -> bool {
        self.queue.first().is_some_and(|first| pool[first].outcome().is_some())
    }

    /// The head, unless it has failed and waits for its outcome to be taken.
    pub fn unsettled_head(&self, pool: &Pool<'_>) -> Option<BlockSlot> {
        self.head(pool).filter(|head| pool[*head].outcome().is_none())
    }

    /// The head, if it is queued and nothing is in flight.
    pub fn resting_head(&self, pool: &Pool<'_>) -> Option<BlockSlot> {
        self.head(pool).filter(|head| pool[*head].is_queued() && self.socket(pool).is_none())
    }

    /// The socket of the batches in flight. Another one would not keep the order.
    pub fn socket(&self, pool: &Pool<'_>) -> Option<SocketSlot> {
        find_sent(pool, self.head(pool), &|block| block.ticket().is_some())?.ticket().map(Ticket::socket)
    }

    /// Whether the broker must know the producer, whichever numbered batch from `first` on it stored last.
    fn is_remembered(pool: &Pool<'_>, first: BlockSlot, clock: &Clock) -> bool {
        find_sent(pool, Some(first), &|block| clock.has_expired(block)).is_none()
    }

    /// Whether the resting head can be sent without the risk of a duplicate or a wrong order.
    pub fn is_safe(pool: &Pool<'_>, head: BlockSlot, clock: &Clock) -> bool {
        let is_numbered = pool[head].sequence().is_some();
        if pool[head].is_in_doubt() {
            is_numbered && Self::is_remembered(pool, head, clock)
        } else {
            // Only a broker that forgot the producer too early lets a later batch pass.
            !(is_numbered && find_sent(pool, Some(head), &Block::is_stored).is_some())
        }
    }

    /// Shortens the resting head to a probe if it needs one, unless the probe's own timestamps are too old to repeat it.
    pub fn probe_if_above(&mut self, pool: &mut Pool<'_>, head: BlockSlot, limit: usize, clock: &Clock) {
        let (block, memory) = pool.with_memory(head);
        if !block.needs_probe(limit) {
            return;
        }
        let mut probe = *block;
        probe.start_probe(memory);
        if !clock.has_expired(&probe) {
            *block = probe;
            self.note_possibly_stored(&probe);
        }
    }

    /// Notes records that may be the broker's last batch, although they may no longer be the head when that matters.
    fn note_possibly_stored(&mut self, block: &Block) {
        self.last_stamp = self.last_stamp.min(block.stamp().unwrap_or(i64::MIN));
    }

    /// Gives up the batches that await the resting head, once the broker may accept the head after a gap.
    pub fn expire_predecessors(&mut self, pool: &mut Pool<'_>, head: BlockSlot, clock: &Clock) -> bool {
        self.last_stamp <= clock.horizon && self.give_up_predecessors(pool, head)
    }

    /// Ends the batches that await the head as unknown. Returns whether there were any.
    fn give_up_predecessors(&mut self, pool: &mut Pool<'_>, head: BlockSlot) -> bool {
        let has_predecessors = self.awaiting(pool, head).is_some();
        while let Some(slot) = self.awaiting(pool, head) {
            self.numbering.require(Renewal::Epoch, "a batch that was given up may leave a gap");
            pool.give_up(slot, OUT_OF_ORDER);
        }
        has_predecessors
    }

    /// The oldest batch that awaits the acknowledgement of `successor`.
    fn awaiting(&self, pool: &Pool<'_>, successor: BlockSlot) -> Option<BlockSlot> {
        let mut earlier = pool.iter(self.queue.first()).take_while(|(slot, _)| *slot != successor);
        earlier.find(|(_, block)| block.awaits_successor()).map(|(slot, _)| slot)
    }

    /// Starts a new epoch if one is needed and the resting head allows it.
    pub fn prepare(&mut self, pool: &mut Pool<'_>, head: BlockSlot, identity: &mut Identity, clock: &Clock) {
        if pool[head].is_in_doubt() {
            return;
        }
        if self.numbering.has_repeated() || find_sent(pool, Some(head), &Block::has_open_attempt).is_some() {
            let mut batch = pool[head].batch;
            // The send window may leave no more than this in front.
            batch.shorten(pool.memory(head), self.max_len.min(MIN_LEN));
            if clock.append_time.unwrap_or(batch.front.max_timestamp) <= clock.horizon {
                self.numbering
                    .require(Renewal::ProducerId, "old timestamps would make the broker forget a repeated batch");
                self.is_confirmed = false;
            }
        }
        if self.numbering.needs_renewal() {
            self.clear_doubts_after_gap(pool, head);
        }
        if self.numbering.renew(identity) {
            for_each_sent(pool, head, &Block::forget_sequence);
        }
    }

    /// Clears the doubts about later batches if the head leaves a gap for certain. A broker refuses every batch after a gap.
    fn clear_doubts_after_gap(&mut self, pool: &mut Pool<'_>, head: BlockSlot) {
        let block = &pool[head];
        let is_gap = block.sequence().is_some() && block.is_queued() && !block.is_in_doubt();
        // A broker that forgot the producer too early lets a later batch pass, and then expects other numbers.
        let may_be_passed =
            find_sent(pool, Some(head), &Block::is_stored).is_some() || self.error.is_some_and(refuses_numbers);
        if is_gap && !may_be_passed && find_sent(pool, Some(head), &Block::has_open_attempt).is_some() {
            self.numbering.repeat();
            for_each_sent(pool, head, &Block::follow_gap);
        }
    }

    /// Whether the head would get other numbers before it is sent again.
    pub fn needs_renewal(&self) -> bool {
        self.numbering.needs_renewal()
    }

    /// Whether records have been sent again with this producer ID while their first attempt may still arrive.
    pub fn has_repeated(&self) -> bool {
        self.numbering.has_repeated()
    }

    /// Uses the epoch that an outbox has chosen. A pause and its cause carry over only to another attempt at the same batch.
    pub fn pin(&mut self, numbers: Numbers, is_new: bool) {
        self.numbering = Numbering::of(numbers);
        if is_new {
            (self.backoff, self.error) = (Backoff::NONE, None);
        }
    }

    pub fn forget_numbers(&mut self) {
        self.numbering.forget();
        self.is_confirmed = false;
    }

    /// The batch that may be sent next.
    pub fn sendable(&self, pool: &Pool<'_>, max_in_flight: usize, clock: &Clock) -> Option<BlockSlot> {
        let head = self.head(pool)?;
        if self.resting_head(pool).is_some() {
            return (!self.numbering.needs_renewal() || pool[head].is_in_doubt()).then_some(head);
        }
        if !self.is_confirmed || self.last_stamp <= clock.horizon || !Self::is_remembered(pool, head, clock) {
            return None;
        }
        let is_passed = |block: &Block| block.is_stored() || block.ticket().is_some() && block.batch.held_back == 0;
        let (slot, block) = pool.iter(Some(head)).take(max_in_flight).find(|(_, block)| !is_passed(block))?;
        // Splitting may leave older timestamps in front, and a batch in doubt from an earlier epoch cannot be repeated.
        let is_regular =
            if block.is_in_doubt() { block.sequence().is_some() } else { block.batch.front.len <= self.max_len };
        (block.is_queued() && is_regular && clock.stamp(block) > clock.horizon).then_some(slot)
    }

    /// Numbers a closed batch, unless it has numbers. It is split to `limit` and the topic's limit, unless it is in doubt.
    pub fn number(&mut self, block: &mut Block, memory: &[u8], limit: usize, clock: &Clock) -> Numbers {
        if block.is_in_doubt() {
            self.numbering.repeat();
        } else {
            block.split(memory, self.max_len.min(limit));
        }
        let sequence = block.sequence().unwrap_or_else(|| {
            let sequence = self.numbering.take(block.batch.record_count());
            block.number(sequence, clock.append_time);
            sequence
        });
        self.numbering.numbers(sequence)
    }

    pub fn stored(&mut self, pool: &mut Pool<'_>, slot: BlockSlot, base_offset: Option<i64>) {
        let is_head = self.head(pool) == Some(slot);
        pool[slot].stored(base_offset);
        self.max_len = self.max_len.saturating_add(self.max_len / GROWTH_DIVISOR + 1);
        if is_head {
            self.confirm_up_to(pool, slot);
        }
    }

    /// Handles an acknowledgement that covers all earlier batches.
    fn confirm_up_to(&mut self, pool: &mut Pool<'_>, stored: BlockSlot) {
        while let Some(slot) = self.awaiting(pool, stored) {
            pool[slot].confirm();
        }
        if self.numbering.needs_renewal() {
            return;
        }
        // A later batch may have been acknowledged first.
        let later = pool.iter(Some(stored)).take(MAX_IN_FLIGHT).filter(|(_, block)| block.is_stored()).last();
        let last = later.map_or(&pool[stored], |(_, block)| block);
        self.last_stamp = last.stamp().unwrap_or(i64::MIN);
        self.is_confirmed = true;
        self.backoff = Backoff::NONE;
        self.error = None;
    }

    /// Lets the next batch decide the outcome of a head that the broker does not recognize. Returns whether it can.
    fn defer_to_successor(&mut self, pool: &mut Pool<'_>, head: BlockSlot) -> bool {
        let block = pool[head];
        let Some(next) = pool.next(head).filter(|next| block.can_be_confirmed_by(&pool[*next])) else { return false };
        // After a batch was given up, the error may be for the gap that it left.
        if self.numbering.needs_renewal() {
            return false;
        }
        debug!("the broker does not recognize a batch in doubt, so the next batch has to confirm it");
        pool[head].await_successor();
        if pool[next].is_stored() {
            self.confirm_up_to(pool, next);
        } else {
            pool[next].share_timeout(&block);
        }
        true
    }

    /// Takes the refusal of an attempt, or the reason why its response is lost.
    pub fn failed(&mut self, pool: &mut Pool<'_>, slot: BlockSlot, answer: Result<Refusal, Error>, acks: Acks) {
        let is_head = self.head(pool) == Some(slot);
        let (block, memory) = pool.with_memory(slot);
        block.failed(!answer.is_ok_and(|refusal| precedes_append(refusal.code, acks)));
        if answer.is_ok() {
            block.rule_out_probe(); // the link has carried the batch
        }
        self.is_confirmed = false;
        if !is_head {
            return;
        }
        let error = *self.error.insert(answer.map_or_else(|cause| cause, Refusal::error));
        if let Some(refusal) = answer.ok().filter(|refusal| !refusal.is_transient()) {
            match refusal.action {
                ErrorAction::SplitBatch if block.batch.can_split() => {
                    debug!("splitting a batch of {} bytes, because it is too large", block.batch.front.len);
                    self.max_len = block.batch.front.len / 2;
                    return block.split(memory, self.max_len);
                }
                ErrorAction::RenewProducerId if !block.is_in_doubt() => {
                    self.numbering.require(Renewal::Epoch, "the broker expects other numbers");
                }
                _ if refusal.code == ErrorCode::INVALID_PRODUCER_EPOCH && !block.is_in_doubt() => {
                    self.numbering.require(Renewal::ProducerId, "the broker knows a later epoch");
                }
                _ if error == OUT_OF_ORDER => {
                    if !block.restore_after_probe(memory) && !self.defer_to_successor(pool, slot) {
                        self.give_up(pool, slot, error);
                    }
                    return;
                }
                _ => return self.give_up(pool, slot, error),
            }
        }
        block.require_pause();
    }

    pub fn give_up(&mut self, pool: &mut Pool<'_>, head: BlockSlot, error: Error) {
        if pool[head].sequence().is_some() {
            self.numbering.require(Renewal::Epoch, "a batch that was given up leaves a gap");
        }
        self.clear_doubts_after_gap(pool, head);
        self.is_confirmed = false;
        self.give_up_predecessors(pool, head);
        pool.give_up(head, error);
    }
}

/// Searches the batches from a head on that can have been sent. A queue may hold thousands more.
#[cfg_attr(not(target_os = "none"), inline(always))]
fn find_sent<'p>(pool: &'p Pool<'_>, head: Option<BlockSlot>, matches: &dyn Fn(&Block) -> bool) -> Option<&'p Block> {
    pool.iter(head).take(MAX_IN_FLIGHT).map(|(_, block)| block).find(|block| matches(block))
}

/// Changes the batches from a head on that can have been sent.
fn for_each_sent(pool: &mut Pool<'_>, head: BlockSlot, change: &dyn Fn(&mut Block)) {
    let mut next = Some(head);
    for _ in 0..MAX_IN_FLIGHT {
        let Some(slot) = next else { break };
        change(&mut pool[slot]);
        next = pool.next(slot);
    }
}

/// Whether the broker's state of the producer does not match a batch's numbers.
fn refuses_numbers(error: Error) -> bool {
    matches!(
        error,
        Error::Broker(
            _,
            ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
                | ErrorCode::UNKNOWN_PRODUCER_ID
                | ErrorCode::INVALID_PRODUCER_EPOCH
        )
    )
}

/// Whether a broker returns this error only before it appends.
///
/// `KAFKA_STORAGE_ERROR` can interrupt an append.
fn precedes_append(code: ErrorCode, acks: Acks) -> bool {
    // These also end a request that has been appended and waits for the replicas.
    if matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
        return acks == Acks::Leader;
    }
    matches!(
        code,
        ErrorCode::CORRUPT_MESSAGE
            | ErrorCode::LEADER_NOT_AVAILABLE
            | ErrorCode::MESSAGE_TOO_LARGE
            | ErrorCode::INVALID_TOPIC_EXCEPTION
            | ErrorCode::RECORD_LIST_TOO_LARGE
            | ErrorCode::NOT_ENOUGH_REPLICAS
            | ErrorCode::INVALID_REQUIRED_ACKS
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::INVALID_TIMESTAMP
            | ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::INVALID_REQUEST
            | ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT
            | ErrorCode::POLICY_VIOLATION
            | ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
            | ErrorCode::INVALID_PRODUCER_EPOCH
            | ErrorCode::UNKNOWN_PRODUCER_ID
            | ErrorCode::UNSUPPORTED_COMPRESSION_TYPE
            | ErrorCode::INVALID_RECORD
            | ErrorCode::THROTTLING_QUOTA_EXCEEDED
    )
}

#[cfg(test)]
mod tests {
    use super::super::batch::{Batch, Head};
    use super::super::pool::{Terms, with_pool};
    use super::super::window::SendWindow;
    use super::*;

    const NOW: i64 = 2 * MIN_UNIX_MS;

    fn clock(unix_ms: i64) -> Clock {
        Clock::new(&ProducerConfig::new(""), Time::new(0, Some(unix_ms)))
    }

    /// Queues three batches of one record.
    fn sequencer(pool: &mut Pool<'_>) -> (Sequencer, [BlockSlot; 3]) {
        let mut sequencer = Sequencer::NEW;
        let slots = [(); 3].map(|()| {
            let slot = pool.allocate(&Block::new(Batch::new(NOW), 0), 100, Terms::ANY).unwrap();
            let (block, memory) = pool.with_memory(slot);
            block.batch.push(memory, usize::MAX, &Head { id: 0, timestamp: NOW, content_len: 1 }).unwrap();
            pool.push(&mut sequencer.queue, slot);
            slot
        });
        (sequencer, slots)
    }

    /// Sends what may be sent, and returns its epoch and sequence number.
    fn send(sequencer: &mut Sequencer, pool: &mut Pool<'_>) -> Option<(i16, i32)> {
        if let Some(head) = sequencer.resting_head(pool) {
            sequencer.prepare(pool, head, &mut Identity::known(1), &clock(NOW));
        }
        let slot = sequencer.sendable(pool, 5, &clock(NOW))?;
        pool.close(slot);
        let (block, memory) = pool.with_memory(slot);
        let numbers = sequencer.number(block, memory, usize::MAX, &clock(NOW));
        block.send(Ticket::new(SocketSlot::FIRST, 0), SendWindow::new(0).depart(0));
        Some((numbers.epoch, numbers.sequence))
    }

    #[test]
    fn batches_are_pipelined_only_once_the_broker_knows_the_producer() {
        with_pool(|pool| {
            let (mut sequencer, [first, ..]) = sequencer(pool);
            assert_eq!([(); 2].map(|()| send(&mut sequencer, pool)), [Some((0, 0)), None]);
            sequencer.stored(pool, first, Some(0));
            assert_eq!([(); 2].map(|()| send(&mut sequencer, pool)), [Some((0, 1)), Some((0, 2))]);
        });
    }

    #[test]
    fn a_batch_in_doubt_keeps_its_numbers_while_the_broker_must_remember_it() {
        with_pool(|pool| {
            let (mut sequencer, [first, ..]) = sequencer(pool);
            send(&mut sequencer, pool);
            sequencer.failed(pool, first, Err(Error::TimedOut), Acks::All);
            assert_eq!([NOW, NOW + 86_400_000].map(|now| Sequencer::is_safe(pool, first, &clock(now))), [true, false]);
            assert_eq!(send(&mut sequencer, pool), Some((0, 0)));
        });
    }

    #[test]
    fn a_gap_clears_later_doubts_unless_the_broker_expects_other_numbers() {
        for (code, stays_in_doubt) in
            [(ErrorCode::INVALID_RECORD, false), (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, true)]
        {
            with_pool(|pool| {
                let (mut sequencer, [first, second, third]) = sequencer(pool);
                send(&mut sequencer, pool);
                sequencer.stored(pool, first, Some(0));
                send(&mut sequencer, pool);
                send(&mut sequencer, pool);
                sequencer.failed(pool, third, Err(Error::TimedOut), Acks::All);
                sequencer.failed(pool, second, Ok(Refusal::new(ApiKey::PRODUCE, code)), Acks::All);
                send(&mut sequencer, pool);
                assert_eq!(pool[third].is_in_doubt(), stays_in_doubt);
            });
        }
    }

    #[test]
    fn a_refused_batch_is_renumbered_in_a_new_epoch() {
        with_pool(|pool| {
            let (mut sequencer, [first, ..]) = sequencer(pool);
            send(&mut sequencer, pool);
            let refusal = Refusal::new(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
            sequencer.failed(pool, first, Ok(refusal), Acks::All);
            assert_eq!(send(&mut sequencer, pool), Some((1, 0)));
        });
    }
}
