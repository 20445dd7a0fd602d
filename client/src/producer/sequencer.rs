//! The rules of idempotence, for one partition.
//!
//! A broker keeps a producer's epoch and last five batches per partition. It forgets them once the last batch's
//! timestamp is older than `producer.id.expiration.ms`, and accepts any sequence from a producer that it does not know.
//! The rules follow from that:
//!
//! 1. A batch in doubt keeps its records and numbers. It is repeated only while the broker must remember it.
//! 2. Batches are pipelined only while the broker must know the producer, so that it refuses one that overtakes another.
//! 3. After a failure, the oldest unsettled batch, the head, is sent alone. Only the head is given up or split.
//! 4. Sequence numbers are never reused. After a gap, the batches in doubt are settled, and then a new epoch starts.
//! 5. The first attempt of a repeated batch may still be on its way. Old timestamps would make the broker forget that
//!    batch, so they are sent with a new producer ID.

use super::batch::Numbers;
use super::config::ProducerConfig;
use super::outcome::Outcome;
use super::pool::{Block, Pool, Queue, State};
use crate::cluster::Backoff;
use crate::error::Error;
use crate::time::Time;
use kafka_view::{ApiKey, ErrorCode};

/// A wall clock that shows an earlier time (September 2001) has not been set.
const MIN_UNIX_MS: i64 = 1_000_000_000_000;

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

    #[inline(never)]
    fn stamp(&self, block: &Block) -> i64 {
        if block.sequence.is_some() { block.stamp } else { self.append_time.unwrap_or(block.batch.front.max_timestamp) }
    }
}

#[derive(Clone, Copy)]
pub(super) struct Sequencer {
    pub queue: Queue,
    /// The size to which batches are split, after the broker has found one too large. It grows back.
    pub max_len: usize,
    pub backoff: Backoff,
    /// Why the latest attempt failed.
    pub error: Option<Error>,
    /// The numbers of the next new batch.
    next: Numbers,
    /// The stamp of the last stored batch, or `i64::MIN` after a failure.
    confirmed: i64,
    needs_epoch: bool,
    needs_id: bool,
    /// Whether a batch in doubt has been repeated with this producer ID.
    has_repeated: bool,
}

impl Sequencer {
    pub const NEW: Self = Sequencer {
        queue: Queue::EMPTY,
        max_len: usize::MAX,
        backoff: Backoff::NONE,
        error: None,
        next: Numbers::NONE,
        confirmed: i64::MIN,
        needs_epoch: true,
        needs_id: false,
        has_repeated: false,
    };

    /// The index of the oldest batch that is not stored.
    #[inline(never)]
    pub fn head(&self, pool: &Pool<'_>) -> usize {
        pool.iter(self.queue.first).find(|(_, block)| !block.is_stored()).map_or(usize::MAX, |(index, _)| index)
    }

    /// The head, if it is queued and nothing is in flight.
    #[inline(never)]
    pub fn resting_head(&self, pool: &Pool<'_>) -> Option<usize> {
        let head = self.head(pool);
        (pool.blocks.get(head)?.is_queued() && self.socket(pool).is_none()).then_some(head)
    }

    /// The socket of the batches in flight. Another one would not keep the order.
    #[inline(never)]
    pub fn socket(&self, pool: &Pool<'_>) -> Option<usize> {
        pool.iter(self.queue.first).find_map(|(_, block)| match block.state {
            State::InFlight(ticket) => Some(ticket.socket),
            _ => None,
        })
    }

    /// Whether the broker must know the producer, whichever numbered batch from `first` on it stored last.
    #[inline(never)]
    fn is_remembered(pool: &Pool<'_>, first: usize, clock: &Clock) -> bool {
        pool.iter(first).all(|(_, block)| block.sequence.is_none() || block.stamp > clock.horizon)
    }

    /// Whether the resting head can be sent without the risk of a duplicate or a wrong order.
    pub fn is_safe(pool: &Pool<'_>, head: usize, clock: &Clock) -> bool {
        match pool.blocks.get(head) {
            Some(block) if block.is_in_doubt => block.sequence.is_some() && Self::is_remembered(pool, head, clock),
            // Only a broker that forgot the producer too early lets a later batch pass.
            Some(block) if block.sequence.is_some() => !pool.iter(head).any(|(_, block)| block.is_stored()),
            _ => true,
        }
    }

    /// Asks for a new producer ID if the resting head would make the broker forget a repeated batch.
    pub fn protect_repeated(&mut self, pool: &mut Pool<'_>, head: usize, clock: &Clock) {
        let Some((block, memory)) = pool.get(head).filter(|(block, _)| self.has_repeated && !block.is_in_doubt) else {
            return;
        };
        let mut batch = block.batch;
        batch.shorten(memory, self.max_len);
        if clock.append_time.unwrap_or(batch.front.max_timestamp) <= clock.horizon {
            (self.needs_epoch, self.needs_id, self.confirmed) = (true, true, i64::MIN);
        }
    }

    /// Starts a new epoch if one is needed and the resting head allows it. Takes `identity` if it is used up.
    pub fn renew(&mut self, pool: &mut Pool<'_>, head: usize, identity: &mut Option<(i64, i16)>) {
        if !self.needs_epoch || pool.blocks.get(head).is_none_or(|block| block.is_in_doubt) {
            return;
        }
        let Some((producer_id, first_epoch)) = *identity else { return };
        let epoch = match self.next.epoch.checked_add(1) {
            _ if producer_id != self.next.producer_id || producer_id < 0 => first_epoch,
            Some(epoch) if !self.needs_id => epoch,
            _ => return *identity = None,
        };
        self.has_repeated &= producer_id == self.next.producer_id;
        (self.next, self.needs_epoch, self.needs_id) = (Numbers { producer_id, epoch, sequence: 0 }, false, false);
        let mut next = head;
        while let Some(block) = pool.blocks.get_mut(next) {
            (block.sequence, next) = (None, block.next);
        }
    }

    pub fn forget_numbers(&mut self) {
        (self.next, self.confirmed, self.needs_epoch) = (Numbers::NONE, i64::MIN, true);
    }

    /// The batch that may be sent next.
    #[inline(never)]
    pub fn sendable(&self, pool: &Pool<'_>, max_in_flight: usize, clock: &Clock) -> Option<usize> {
        if let Some(head) = self.resting_head(pool) {
            return (!self.needs_epoch || pool.blocks.get(head)?.is_in_doubt).then_some(head);
        }
        let head = self.head(pool);
        if self.confirmed <= clock.horizon || !Self::is_remembered(pool, head, clock) {
            return None;
        }
        let is_passed = |block: &Block| {
            block.is_stored() || matches!(block.state, State::InFlight(_)) && block.batch.held_back == 0
        };
        let (index, block) = pool.iter(head).take(max_in_flight).find(|(_, block)| !is_passed(block))?;
        // Splitting may leave older timestamps in front, and a batch in doubt from an earlier epoch cannot be repeated.
        let is_regular = block.sequence.is_some() || !block.is_in_doubt && block.batch.front.len <= self.max_len;
        (block.is_queued() && is_regular && clock.stamp(block) > clock.horizon).then_some(index)
    }

    /// Closes a batch, and numbers it unless it has numbers.
    pub fn number(&mut self, block: &mut Block, memory: &[u8], clock: &Clock) -> Numbers {
        block.state = State::Waiting;
        self.has_repeated |= block.is_in_doubt;
        if block.sequence.is_none() {
            block.batch.shorten(memory, self.max_len);
            (block.stamp, block.sequence) = (clock.stamp(block), Some(self.next.sequence));
            let count = i32::try_from(block.batch.front.count).unwrap_or(i32::MAX);
            self.next.sequence = self.next.sequence.wrapping_add(count) & i32::MAX;
        }
        Numbers { sequence: block.sequence.filter(|_| self.next.producer_id >= 0).unwrap_or(-1), ..self.next }
    }

    pub fn stored(&mut self, pool: &mut Pool<'_>, index: usize, base_offset: Option<i64>) {
        let is_head = self.head(pool) == index;
        let Some(block) = pool.blocks.get_mut(index) else { return };
        block.state = State::Done(Outcome::Stored { base_offset });
        self.max_len = self.max_len.saturating_add(self.max_len / GROWTH_DIVISOR + 1);
        if is_head && !self.needs_epoch {
            (self.confirmed, self.backoff, self.error) = (block.stamp, Backoff::NONE, None);
        }
    }

    /// Takes the error code of an attempt, or the reason why its response is lost.
    #[inline(never)]
    pub fn failed(&mut self, pool: &mut Pool<'_>, index: usize, answer: Result<ErrorCode, Error>) {
        let is_head = self.head(pool) == index;
        let Some(block) = pool.blocks.get_mut(index) else { return };
        block.state = State::Waiting;
        block.is_in_doubt |= !answer.is_ok_and(precedes_append);
        self.confirmed = i64::MIN;
        if !is_head {
            return;
        }
        let error = *self.error.insert(answer.map_or_else(|cause| cause, |code| Error::Broker(ApiKey::PRODUCE, code)));
        match answer {
            Err(_) => {}
            Ok(_) if error.is_retriable() => {}
            Ok(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE)
                if !block.is_in_doubt && block.batch.can_split() =>
            {
                (self.max_len, self.needs_epoch) = (block.batch.front.len / 2, true);
                return;
            }
            Ok(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID) if !block.is_in_doubt => {
                self.needs_epoch = true
            }
            Ok(ErrorCode::INVALID_PRODUCER_EPOCH) if !block.is_in_doubt => {
                (self.needs_epoch, self.needs_id) = (true, true)
            }
            Ok(_) => return self.give_up(pool, index, error),
        }
        block.needs_backoff = true;
    }

    #[inline(never)]
    pub fn give_up(&mut self, pool: &mut Pool<'_>, head: usize, error: Error) {
        self.needs_epoch |= pool.blocks.get(head).is_some_and(|block| block.sequence.is_some());
        self.confirmed = i64::MIN;
        pool.give_up(head, error);
    }
}

/// Whether a broker returns this error only before it appends.
///
/// `NOT_LEADER_OR_FOLLOWER`, `UNKNOWN_TOPIC_OR_PARTITION` and `KAFKA_STORAGE_ERROR` are not among them: they also end a
/// request that has been appended and waits for the replicas.
fn precedes_append(code: ErrorCode) -> bool {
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

/// The limits that a simulation would need billions of records, or thousands of failures, to reach.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sequence_wraps_to_zero_also_inside_a_batch() {
        let clock = Clock::new(&ProducerConfig::new(""), Time::new(0, None));
        for (sequence, expected) in [(i32::MAX - 3, i32::MAX), (i32::MAX - 2, 0), (i32::MAX, 2)] {
            let mut sequencer = Sequencer { next: Numbers { producer_id: 1, epoch: 0, sequence }, ..Sequencer::NEW };
            let [mut first, mut second] = [Block::FREE; 2];
            first.batch.front.count = 3;
            assert_eq!(sequencer.number(&mut first, &[], &clock).sequence, sequence);
            assert_eq!(sequencer.number(&mut second, &[], &clock).sequence, expected);
        }
    }

    #[test]
    fn the_last_epoch_is_followed_by_a_new_producer_id() {
        let mut blocks = [Block::FREE];
        let mut pool = Pool::new(&mut blocks, &mut [], 0);
        let mut sequencer =
            Sequencer { next: Numbers { producer_id: 1, epoch: i16::MAX, sequence: 9 }, ..Sequencer::NEW };
        let mut identity = Some((1, 0));
        sequencer.renew(&mut pool, 0, &mut identity);
        assert!(identity.is_none() && sequencer.needs_epoch);
        sequencer.renew(&mut pool, 0, &mut Some((2, 0)));
        assert!(matches!(sequencer.next, Numbers { producer_id: 2, epoch: 0, sequence: 0 }));
    }
}
