//! The producer as an outbox uses it. The outbox chooses each record's partition, and the numbers of all batches.
//!
//! It fills at most one batch per partition, and seals them together. A sealed batch is never split, renumbered or given up
//! for its age: it is repeated until it is stored, or until it has a [`Failure`] that only other batches can get around.

use super::batch::{Batch, Head, ID_LEN, Numbers, OVERHEAD};
use super::block::Block;
use super::config::ProducerConfig;
use super::dispatch::Dispatcher;
use super::identity::Identity;
use super::memory::Memory;
use super::numbering::{Numbering, Renewal};
use super::outcome::Outcome;
use super::partitioner::{NO_SUCH_PARTITION, Partitioner};
use super::partitions::{NO_LEADER, Partitions};
use super::pool::Terms;
use super::response::Responses;
use super::sequencer::{Clock, MIN_UNIX_MS, Sequencer};
use super::window::MIN_LEN;
use crate::cluster::{Cluster, Coverage};
use crate::error::{Error, Invalid};
use crate::machine::Socket;
use crate::slot::{BlockSlot, PartitionSlot, TopicSlot};
use crate::time::Time;
use kafka_view::ErrorCode;

/// With many partitions, a round may exceed the send window until each batch has this size. Smaller batches are mostly header.
const WORTHWHILE_BATCH_LEN: usize = 1 << 10;

/// The most send windows that one round may fill.
const MAX_WINDOWS: usize = 4;

pub(crate) struct OutboxProducer<'m> {
    partitions: Partitions<'m>,
    partitioner: Partitioner<'m>,
    dispatcher: Dispatcher<'m>,
    identity: Identity,
    pub cluster: Cluster<'m>,
    responses: Responses<'m>,
    /// The latest epoch that was taken.
    numbering: Numbering,
    /// What the batches are sealed with.
    numbers: Numbers,
    /// Whether a partition was given its slot after the latest metadata arrived, so that its leader is unknown.
    lacks_leaders: bool,
    /// The bytes of the records that have been added since the courier was last empty.
    added_len: usize,
}

/// What limits the batches.
#[derive(Clone, Copy)]
pub(crate) enum Fit {
    /// The memory, the sizes that the settings, the brokers and the link allow, and this number of batches.
    New(usize),
    /// Only the memory, because they have been sent before.
    AsBefore,
    /// The size of a probe, which any link carries.
    Probe,
}

/// A batch that has ended without being stored.
#[derive(Clone, Copy)]
pub(crate) struct Failure {
    pub topic: TopicSlot,
    pub partition: i32,
    pub count: usize,
    /// Whether an earlier attempt may have stored it.
    pub is_in_doubt: bool,
    pub reason: Reason,
}

/// Why a batch has ended without being stored.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reason {
    /// The broker has refused its records, or their size.
    Records(Error),
    /// It is in doubt, and exceeds the send window.
    ExceedsWindow,
    /// The broker may have stored another batch with its numbers.
    OutOfOrder,
    /// The broker no longer accepts its producer ID or epoch.
    Producer,
    /// The outbox has taken it back.
    Withdrawn,
}

impl Failure {
    /// Whether its size is to blame, and not one of its records.
    pub fn is_too_large(&self) -> bool {
        matches!(
            self.reason,
            Reason::Records(Error::Broker(_, ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE))
        )
    }
}

impl<'m> OutboxProducer<'m> {
    /// Also returns `spare_len` bytes of the memory.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N, Q>,
        spare_len: usize,
        entropy: [u8; 32],
    ) -> Result<(Self, &'m mut [u8]), Error> {
        let ((mut cluster, partitioner, mut partitions, dispatcher, responses), spare) =
            memory.divide(config, spare_len, entropy)?;
        cluster.brokers.topics.allow_sparse();
        partitions.keep_batches_whole();
        let (identity, numbering, numbers) = (Identity::new(true), Numbering::NEW, Numbers::NONE);
        let courier = OutboxProducer {
            partitions,
            partitioner,
            dispatcher,
            identity,
            cluster,
            responses,
            numbering,
            numbers,
            lacks_leaders: false,
            added_len: 0,
        };
        Ok((courier, spare))
    }

    pub fn config(&self) -> &'m ProducerConfig<'m> {
        self.partitions.config()
    }

    pub fn is_empty(&self) -> bool {
        self.partitions.pool.is_empty()
    }

    pub fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.dispatcher.socket(&mut self.cluster, &mut self.partitions.pool, index)
    }

    pub fn error_message(&self) -> Option<kafka_view::Str<'_>> {
        self.responses.error_message()
    }
}

/// Filling the batches.
impl OutboxProducer<'_> {
    /// Checks that a record can be sent one day, as far as that depends on the client.
    pub fn check(&mut self, topic: &str, content_len: usize) -> Result<(), Error> {
        if matches!(topic, "." | "..") {
            return Err(Invalid::TopicName.into());
        }
        self.partitions.pool.check(content_len.saturating_add(OVERHEAD))?;
        self.config().check_size(content_len.saturating_add(OVERHEAD))?;
        // The topic gets a place when its record is next. Taking one here could displace the topic that a round waits for.
        match self.cluster.brokers.topics.add(topic, Coverage::Whole) {
            Ok(slot) => self.cluster.brokers.topics.touch(slot, self.cluster.brokers.context.now()),
            Err(Error::TooSmall { .. }) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    pub fn topic(&mut self, name: &str) -> Result<TopicSlot, Error> {
        let brokers = &mut self.cluster.brokers;
        let topic = brokers.topics.add_evicting(name, &mut self.partitioner.queues(&mut self.partitions))?;
        brokers.topics.touch(topic, brokers.context.now());
        Ok(topic)
    }

    /// A topic's number of partitions, and the next one for records without a key.
    ///
    /// # Errors
    ///
    /// The metadata speaks against the topic, or has not arrived ([`Error::Full`]).
    pub fn layout(&mut self, topic: TopicSlot) -> Result<(i32, i32), Error> {
        let brokers = &mut self.cluster.brokers;
        if brokers.topics.make_room_for_partitions(topic, &mut self.partitioner.queues(&mut self.partitions)) {
            return Err(Error::Full);
        }
        if let Some(error) = brokers.topics.error(topic) {
            return Err(error);
        }
        let count = i32::try_from(brokers.topics.partition_count(topic)).unwrap_or(i32::MAX);
        Ok((count, self.partitioner.next_keyless(brokers, &self.partitions, topic).ok_or(Error::Full)?))
    }

    /// The error for a partition beyond its topic's count.
    pub const NO_SUCH_PARTITION: Error = NO_SUCH_PARTITION;

    /// Adds a record, given as its encoded key, value and headers, to the batch of a partition.
    ///
    /// # Errors
    ///
    /// It does not fit. That is [`Error::Full`] if it would without the other records.
    #[inline(never)]
    pub fn add(&mut self, topic: TopicSlot, index: i32, timestamp: i64, content: &[u8], fit: Fit) -> Result<(), Error> {
        let (slot, head) = (self.slot(topic, index)?, Head { id: 0, timestamp, content_len: content.len() });
        if self.is_empty() {
            self.added_len = 0;
        } else if matches!(fit, Fit::New(_)) && self.added_len.saturating_add(content.len()) > self.max_added_len() {
            return Err(Error::Full);
        }
        let (config, partitions) = (self.config(), &mut self.partitions);
        let window_len = partitions.window.len();
        let (sequencer, pool) = (&partitions.sequencers[slot], &mut partitions.pool);
        // No other batch of the partition needs memory, but a compressed copy has to fit into the scratch.
        let new_len = if config.compression.is_some() { pool.batch_len() } else { pool.max_len() };
        let (max_batches, limit, max_len) = match fit {
            Fit::New(batches) => (batches, sequencer.max_len().min(config.batch_limit()).min(window_len), new_len),
            // If its copy does not fit, it is sent uncompressed.
            Fit::AsBefore => (usize::MAX, usize::MAX, pool.max_len()),
            Fit::Probe => (usize::MAX, MIN_LEN, pool.max_len()),
        };
        let block = match sequencer.queue.first() {
            Some(block) => {
                let (batch, len) = (&pool[block].batch, pool[block].batch.memory_len_with(&head));
                if !pool[block].is_open() || len > max_len || len - (batch.front.count + 1) * ID_LEN > limit {
                    return Err(Error::Full);
                }
                // With more slack than it had when it was new, a batch would leave too little for the others.
                let slack_end = if len <= new_len { new_len } else { max_len };
                pool.grow(block, &head, len, slack_end, Terms::ANY).map(|()| block)?
            }
            None if pool.len() >= max_batches => return Err(Error::Full),
            None => {
                let mut block = Block::new(Batch::new(timestamp), 0);
                let len = partitions.prepare(&mut block, content.len().saturating_add(OVERHEAD));
                let block = partitions.pool.allocate(&block, len, Terms::ANY)?;
                partitions.push(slot, block);
                block
            }
        };
        let (block, memory) = partitions.pool.with_memory(block);
        let place = block.batch.push(memory, usize::MAX, &head);
        debug_assert!(place.is_some(), "the room was made for this record");
        crate::bytes::copy(place.unwrap_or_default(), content);
        self.added_len += content.len();
        Ok(())
    }

    fn max_added_len(&self) -> usize {
        let window_len = self.partitions.window.len();
        let worthwhile_len = self.partitions.pool.len() * WORTHWHILE_BATCH_LEN;
        worthwhile_len.min(window_len.saturating_mul(MAX_WINDOWS)).max(window_len)
    }

    /// A partition needs its slot only while it has a batch, so a full table gives it that of another.
    fn slot(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        let (topics, sequencers) = (&mut self.cluster.brokers.topics, &mut self.partitions.sequencers);
        if let Some(slot) = topics.find_partition(topic, index) {
            return Ok(slot);
        }
        self.lacks_leaders = true;
        topics.add_partition(topic, index).or_else(|error| {
            let idle = topics.partition_slots().find(|slot| sequencers[*slot].queue.is_empty()).ok_or(error)?;
            topics.replace_partition(idle, topic, index);
            sequencers[idle] = Sequencer::NEW;
            // The slot may still be in its former leader's queue.
            self.partitions.ready.request_full_scan();
            Ok(idle)
        })
    }

    pub fn has_id(&self) -> bool {
        self.identity.current().is_some()
    }

    /// Seals the batches in an epoch that has never been used, unless that has to wait for another producer ID.
    pub fn seal(&mut self, now: Time) -> Option<Numbers> {
        let clock = Clock::new(self.config(), now);
        self.number(&clock, Some(0), false);
        self.numbering.require(Renewal::Epoch, "the outbox starts an attempt");
        // The first attempt of a repeated batch may still be on its way.
        if self.numbering.has_repeated() && self.partitions.pool.blocks().any(|block| clock.has_expired(block)) {
            self.numbering.require(Renewal::ProducerId, "old timestamps would make the broker forget a repeated batch");
        }
        let numbers = self.numbering.renew(&mut self.identity).then(|| self.numbering.numbers(0))?;
        self.pin(numbers);
        Some(numbers)
    }

    /// Seals batches whose numbers have been in use since the date `started_at`. `started_uptime` is `None` after a restart.
    pub fn seal_as_before(&mut self, numbers: Numbers, started_at: i64, started_uptime: Option<u64>, now: Time) {
        let by_date = now.unix_ms.filter(|now| (MIN_UNIX_MS..=*now).contains(&started_at)).map(|now| now - started_at);
        let age_ms = started_uptime.map(|started| now.uptime().saturating_sub(started) as i64).or(by_date);
        self.number(&Clock::new(self.config(), now), age_ms, true);
        self.pin(numbers);
    }

    /// Lets each sealed batch have one attempt, even if it exceeds the send window.
    pub fn rule_out_probes(&mut self) {
        self.partitions.pool.for_each(&Block::rule_out_probe);
    }

    fn number(&mut self, clock: &Clock, age_ms: Option<i64>, is_in_doubt: bool) {
        let Partitions { sequencers, pool, .. } = &mut self.partitions;
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(block) = sequencers[slot].queue.first() else { continue };
            pool.close(block);
            let block = &mut pool[block];
            block.number(0, clock.earlier_append_time(age_ms));
            if is_in_doubt {
                block.doubt();
            }
        }
    }

    fn pin(&mut self, numbers: Numbers) {
        self.numbers = numbers;
        if self.lacks_leaders {
            self.cluster.brokers.ask_for_leaders();
        }
        self.cluster
            .brokers
            .topics
            .partition_slots()
            .for_each(|slot| self.partitions.sequencers[slot].pin(numbers, true));
    }

    /// Drops all batches, and passes them to `failed`.
    pub fn clear(&mut self, failed: &mut dyn FnMut(&Failure)) {
        self.clear_unless(None, failed);
    }

    /// The same, except for the batches that an error keeps back.
    pub fn clear_unless(&mut self, spared: Option<Error>, failed: &mut dyn FnMut(&Failure)) {
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(block) = self.partitions.sequencers[slot].queue.first() else { continue };
            if spared.is_some() && self.cause(slot) == spared {
                continue;
            }
            // The request may still need the batch's memory.
            if let Some(ticket) = self.partitions.pool[block].ticket() {
                self.cluster.brokers.links[ticket.socket()].connection.close();
            }
            failed(&self.fail(slot, block, Reason::Withdrawn));
        }
        self.partitions.ready.request_full_scan();
    }

    /// Frees a batch that has not been stored, and describes it.
    fn fail(&mut self, slot: PartitionSlot, block: BlockSlot, reason: Reason) -> Failure {
        let found = self.cluster.brokers.topics[slot];
        let count = self.partitions.pool[block].batch.record_count();
        let is_in_doubt = is_in_doubt(&self.partitions.pool[block]);
        self.free(slot, block);
        Failure { topic: found.topic, partition: found.index, count, is_in_doubt, reason }
    }

    fn free(&mut self, slot: PartitionSlot, block: BlockSlot) {
        let pool = &mut self.partitions.pool;
        if is_in_doubt(&pool[block]) {
            self.numbering.repeat();
        }
        pool.pop(&mut self.partitions.sequencers[slot].queue);
        pool.free(block);
    }
}

/// The steps of each `advance`, in their order.
impl OutboxProducer<'_> {
    /// Reads the responses. Returns whether a refresh of the metadata has ended, or a new producer ID has come.
    pub fn begin(&mut self, now: Time) -> bool {
        // No numbers are lost with a topic, because all partitions share the courier's epochs.
        self.partitioner.forget_idle(&mut self.cluster.brokers, &mut self.partitions, now.uptime());
        self.cluster.begin(now);
        let (brokers, partitions) = (&mut self.cluster.brokers, &mut self.partitions);
        if brokers.is_replaced() {
            self.identity.discard();
            self.numbering.forget();
        }
        let has_id = self.identity.receive(brokers);
        if has_id || brokers.has_new_metadata() {
            partitions.ready.request_full_scan_by(now.uptime());
        }
        brokers.links.slots().for_each(|socket| self.responses.receive(brokers, partitions, socket));
        let has_refreshed = brokers.has_new_metadata() && !brokers.is_refreshing();
        self.lacks_leaders &= !has_refreshed;
        has_id || has_refreshed
    }

    /// Frees the sealed batches that have ended, and queues the others again. Returns what keeps one of those back.
    pub fn review(&mut self, failed: &mut dyn FnMut(&Failure)) -> Option<Error> {
        let mut cause = None;
        for slot in self.cluster.brokers.topics.partition_slots() {
            let sequencer = &mut self.partitions.sequencers[slot];
            let Some(block) = sequencer.queue.first() else { continue };
            let error = match self.partitions.pool[block].outcome() {
                Some(Outcome::Stored { .. }) => {
                    self.free(slot, block);
                    self.cluster.brokers.context.clear_last_error();
                    continue;
                }
                Some(Outcome::Refused(error) | Outcome::Unknown(error)) => Some(error),
                // A producer would now send the batch's first part, or renumber the batch.
                None if self.partitions.pool[block].batch.held_back > 0 => sequencer.error(),
                None => sequencer.error().filter(|_| sequencer.needs_renewal()),
            };
            if let Some(error) = error {
                if let Some(reason) = reason(error) {
                    if matches!(reason, Reason::OutOfOrder | Reason::Producer) {
                        self.numbering.require(Renewal::ProducerId, "the broker expects other numbers");
                    }
                    failed(&self.fail(slot, block, reason));
                    continue;
                }
                sequencer.pin(self.numbers, false);
                self.partitions.pool[block].repeat();
                self.partitions.ready.mark_changed(slot);
            }
            // One that needs an operator matters most.
            cause = cause.filter(|cause: &Error| !cause.is_retriable()).or(self.cause(slot)).or(cause);
        }
        self.partitions.review(&mut self.cluster.brokers, &mut self.identity, &Clock::TIMELESS);
        self.fail_oversized(failed);
        cause
    }

    /// Frees the batches in doubt that exceed the send window.
    fn fail_oversized(&mut self, failed: &mut dyn FnMut(&Failure)) {
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Partitions { sequencers, pool, window, ready, .. } = &mut self.partitions;
            let Some(block) = sequencers[slot].queue.first() else { continue };
            if pool[block].is_queued() && pool[block].needs_probe(window.len()) {
                ready.request_full_scan();
                failed(&self.fail(slot, block, Reason::ExceedsWindow));
            }
        }
    }

    fn cause(&self, slot: PartitionSlot) -> Option<Error> {
        let (topics, error) = (&self.cluster.brokers.topics, self.partitions.sequencers[slot].error());
        let (found, count) = (&topics[slot], topics.partition_count(topics[slot].topic));
        topics.error(found.topic).or(match found.leader {
            0.. => error,
            _ if count == 0 => None,
            _ if found.index as usize >= count => Some(NO_SUCH_PARTITION),
            _ if self.lacks_leaders => None,
            _ => Some(NO_LEADER),
        })
    }

    /// Whether a queued batch is for a partition up to `highest` that the topic's metadata does not list.
    pub fn waits_for_missing_partition(&self, topic: TopicSlot, highest: i32) -> bool {
        let topics = &self.cluster.brokers.topics;
        let Partitions { sequencers, pool, .. } = &self.partitions;
        let count = i32::try_from(topics.partition_count(topic)).unwrap_or(i32::MAX);
        if count == 0 || topics.error(topic).is_some() {
            return false;
        }
        let mut missing = topics.partitions_of(topic).filter(|(_, found)| (count..=highest).contains(&found.index));
        missing.any(|(slot, _)| sequencers[slot].resting_head(pool).is_some())
    }

    /// Whether a batch is next that may be stored already, in a broker that may have forgotten it.
    pub fn may_duplicate(&self, now: Time) -> bool {
        let clock = Clock::new(self.config(), now);
        self.partitions.pool.blocks().any(|block| block.is_queued() && block.is_in_doubt() && clock.has_expired(block))
    }

    pub fn send_batches(&mut self) {
        self.dispatcher.send(&mut self.cluster.brokers, &mut self.partitions, &mut self.identity, &Clock::TIMELESS);
    }

    /// Asks for a producer ID, unless it has one.
    pub fn request_id(&mut self) {
        self.identity.send(&mut self.cluster.brokers);
    }
}

fn is_in_doubt(block: &Block) -> bool {
    block.is_in_doubt() || block.ticket().is_some()
}

/// Why an error ends a batch, or `None` if the same batch may succeed later.
fn reason(error: Error) -> Option<Reason> {
    use ErrorCode as E;
    match error {
        Error::Broker(
            _,
            E::MESSAGE_TOO_LARGE
            | E::RECORD_LIST_TOO_LARGE
            | E::INVALID_RECORD
            | E::INVALID_TIMESTAMP
            | E::INVALID_TOPIC_EXCEPTION,
        ) => Some(Reason::Records(error)),
        Error::Broker(_, E::OUT_OF_ORDER_SEQUENCE_NUMBER) => Some(Reason::OutOfOrder),
        Error::Broker(
            _,
            E::UNKNOWN_PRODUCER_ID | E::INVALID_PRODUCER_EPOCH | E::INVALID_PRODUCER_ID_MAPPING | E::PRODUCER_FENCED,
        ) => Some(Reason::Producer),
        _ => None,
    }
}
