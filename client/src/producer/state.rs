//! The public face of the producer, how it accepts records, and its round.

use super::batch::{Batch, ID_LEN, OVERHEAD};
use super::block::Block;
use super::config::ProducerConfig;
use super::delivery::Delivery;
use super::dispatch::Dispatcher;
use super::identity::Identity;
use super::memory::Memory;
use super::partitioner::{Destination, Partitioner};
use super::partitions::Partitions;
use super::record::Record;
use super::response::Responses;
use super::sequencer::Clock;
use crate::bytes::Writer;
use crate::cluster::{Brokers, Cluster};
use crate::connection::{LoginFailure, Payload};
use crate::error::{Error, Invalid};
use crate::machine::{Machine, Socket};
use crate::slot::BlockSlot;
use crate::time::{LATE_MS, NEVER, Time};
use core::fmt;
use kafka_view::Str;
use kafka_view::compression::Codec;
use kafka_view::records::RecordBatch;

/// A sans-IO producer. Drive it as a [`Machine`], and take each [`delivery`](Self::delivery).
pub struct Producer<'m> {
    /// The uptime at which `advance` should be called.
    due_at: u64,
    /// Whether a `flush` is waiting, so that a late call is the network's doing and not the application's.
    is_awaited: bool,
    partitions: Partitions<'m>,
    partitioner: Partitioner<'m>,
    dispatcher: Dispatcher<'m>,
    identity: Identity,
    cluster: Cluster<'m>,
    responses: Responses<'m>,
}

impl<'m> Producer<'m> {
    /// Creates a producer that connects on demand. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    #[inline]
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N, Q>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        config.check()?;
        let (mut cluster, partitioner, partitions, dispatcher, responses) = memory.divide(config, entropy)?;
        cluster.brokers.topics.allow_sparse();
        let identity = Identity::new(config.idempotent);
        Ok(Producer {
            due_at: NEVER,
            is_awaited: false,
            partitions,
            partitioner,
            dispatcher,
            identity,
            cluster,
            responses,
        })
    }

    /// Accepts a record, with or without a connection.
    ///
    /// # Errors
    ///
    /// The record is not accepted. After [`Error::Full`], drive the producer, take its deliveries and try again.
    /// Otherwise the record is invalid, or can never fit.
    pub fn send(&mut self, record: &Record<'_>, now: Time) -> Result<(), Error> {
        let timestamp = record.timestamp.or(now.unix_ms).unwrap_or(-1);
        if timestamp < -1 {
            return Err(Invalid::Timestamp.into());
        }
        let brokers = &mut self.cluster.brokers;
        brokers.expire_partition_counts(now.uptime());
        let mut to =
            self.partitioner.destination(brokers, &self.partitions, record.topic, record.partition, record.key)?;
        let len = record.content_len();
        let mut may_move = record.partition.is_none() && record.key.is_none() && to.slot.is_some();
        loop {
            if self.joinable(to).is_some_and(|(block, limit)| self.append(block, limit, record, timestamp, len)) {
                return Ok(());
            }
            if !core::mem::take(&mut may_move) {
                break;
            }
            to = self.partitioner.move_on(&mut self.cluster.brokers, &self.partitions, to.topic);
        }
        let block = self.allocate(len.saturating_add(OVERHEAD), Codec::None, to)?;
        self.enqueue(to, block, Batch::new(timestamp), now);
        let has_fitted = self.append(block, usize::MAX, record, timestamp, len);
        debug_assert!(has_fitted, "the blocks were allocated for this record");
        Ok(())
    }

    /// Accepts a finished batch, which may be compressed. The producer replaces its base offset and producer fields.
    /// It is never split, and its delivery has the one `id`.
    ///
    /// # Errors
    ///
    /// Those of [`send`](Self::send), and [`Invalid::Batch`].
    pub fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
        now: Time,
    ) -> Result<(), Error> {
        let is_valid = !batch.is_transactional() && !batch.is_control() && !matches!(batch.codec(), Codec::Unknown(_));
        let count =
            batch.records_count().filter(|count| is_valid && *count > 0 && *count - 1 == batch.last_offset_delta());
        let count = count.filter(|_| batch.magic() == 2 && batch.verify_crc().is_ok()).ok_or(Invalid::Batch)?;
        let to =
            self.partitioner.destination(&mut self.cluster.brokers, &self.partitions, topic, Some(partition), None)?;
        let block = self.allocate(batch.size() + ID_LEN, batch.codec(), to)?;
        let batch = Batch::copy_of(&batch, count as usize, id, self.partitions.pool.with_memory(block).1);
        self.enqueue(to, block, batch, now);
        self.partitions.pool[block].close();
        Ok(())
    }

    /// Makes the accepted records stop waiting for more.
    pub fn flush(&mut self) {
        self.partitions.pool.for_each(Block::flush);
    }

    /// The next outcome. Those of a partition come in the order of its records.
    ///
    /// Records keep their memory until it is taken. After a failure, their partition also waits for that.
    pub fn delivery(&mut self) -> Option<Delivery<'_, 'm>> {
        let (topics, now) = (&self.cluster.brokers.topics, self.cluster.brokers.context.now());
        let (pool, sequencers) = (&mut self.partitions.pool, &mut self.partitions.sequencers);
        let assigned =
            topics.partitions().find(|(slot, _)| Delivery::waiting_in(pool, &sequencers[*slot].queue).is_some());
        let (topic, queue) = match assigned {
            Some((slot, found)) => (found.topic, &mut sequencers[slot].queue),
            None => {
                let has_outcome = |topic: &_| Delivery::waiting_in(pool, self.partitioner.unassigned(*topic)).is_some();
                let topic = topics.slots().find(has_outcome)?;
                (topic, self.partitioner.unassigned(topic))
            }
        };
        Delivery::new(pool, queue, topics.name(topic), now)
    }

    /// Whether the delivery of every accepted record has been taken.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.partitions.pool.is_empty()
    }

    /// Takes an error that retrying is unlikely to fix, such as a wrong password. The records stay queued.
    pub fn take_error(&mut self) -> Option<Error> {
        self.cluster.take_error()
    }

    /// The first 1,024 bytes of the broker's explanation for the latest batch that it answered with an error.
    ///
    /// It needs a host, Produce 8, and a [`request_buffer_len`](crate::Config::request_buffer_len) of at least 4 KiB.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.responses.error_message()
    }

    /// The latest error of a connection. It is cleared when a broker answers again after a failure.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.last_error()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.cluster.login_failure()
    }
}

/// For the adapter.
impl<'m> Producer<'m> {
    pub(crate) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    /// Whether a round should come before the next record: after each new batch, and once per millisecond.
    #[inline]
    pub(crate) fn is_due(&self, now: Time) -> bool {
        now.uptime() >= self.due_at || now.uptime() != self.cluster.brokers.context.now()
    }

    /// Says whether a `flush` is waiting, so that a late round is the network's doing and not the application's.
    pub(crate) fn set_awaited(&mut self, is_awaited: bool) {
        self.is_awaited = is_awaited;
    }

    /// A number that changes whenever there may be room after [`Error::Full`].
    pub(crate) fn dequeued(&self) -> usize {
        self.partitions.pool.dequeued()
    }

    /// The uptime at which the last batch reaches its delivery timeout.
    pub(crate) fn expires_at(&self) -> u64 {
        self.partitions.expires_at()
    }
}

/// Accepting records.
impl Producer<'_> {
    /// The batch that a record may join, and the limit of its size.
    #[inline]
    fn joinable(&self, to: Destination) -> Option<(BlockSlot, usize)> {
        let batch_size = self.partitions.config().batch_size;
        match to.slot.map(|slot| &self.partitions.sequencers[slot]) {
            Some(sequencer) => Some((sequencer.queue.last()?, sequencer.max_len().min(batch_size))),
            None => Some((self.partitioner.joinable(&self.partitions.pool, to)?, batch_size)),
        }
    }

    /// Returns whether the batch took the record.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    fn append(&mut self, block: BlockSlot, limit: usize, record: &Record<'_>, timestamp: i64, len: usize) -> bool {
        let block_len = self.partitions.pool.block_len();
        let (block, memory) = self.partitions.pool.with_memory(block);
        if !block.is_open() {
            return false;
        }
        let is_large = memory.len() > block_len;
        let place = block.batch.push(memory, limit, record.id, timestamp, len);
        if is_large || place.is_none() {
            block.close();
        }
        place.map(|place| record.write_content(&mut Writer::new(place))).is_some()
    }

    /// Takes the blocks for a batch of `len` bytes that has a `codec` already, or none.
    fn allocate(&mut self, mut len: usize, codec: Codec, to: Destination) -> Result<BlockSlot, Error> {
        let (pool, config) = (&self.partitions.pool, self.partitions.config());
        // The compressed copy may not fit into a socket's scratch block, and later there may be no free blocks.
        if config.compression.is_some() && matches!(codec, Codec::None) && len > pool.block_len() {
            len = len.saturating_mul(2).min(pool.max_len()).max(len);
        }
        let is_first = self.partitioner.unassigned(to.topic).is_empty();
        let spare = self.partitions.spare_blocks(&self.cluster.brokers, to.slot, is_first);
        let result = self.partitions.pool.allocate(len, spare);
        // Lingering must not hold up the caller. While a response is about to make room, batches are better left to grow.
        if matches!(result, Err(Error::Full)) && self.partitions.pool.blocks().all(Block::is_queued) {
            self.flush();
        }
        result
    }

    fn enqueue(&mut self, to: Destination, block: BlockSlot, batch: Batch, now: Time) {
        self.partitions.pool[block] = Block::new(batch, to.partition, now.uptime());
        match to.slot {
            Some(slot) => self.partitions.push(slot, block),
            None => {
                self.cluster.refresh();
                self.partitions.pool.push(self.partitioner.unassigned(to.topic), block);
            }
        }
        self.due_at = self.due_at.min(now.uptime());
    }

    /// Restarts the delivery timeout, once, of batches that spent much of it while the application was away.
    fn excuse_absence(&mut self, now: u64) {
        let half_timeout = u64::from(self.partitions.config().delivery_timeout_ms.unwrap_or(u32::MAX) / 2);
        if !self.is_awaited && now.saturating_sub(self.due_at) > half_timeout.max(LATE_MS) {
            self.partitions.pool.for_each(|block| block.excuse(now));
        }
    }
}

impl<'m> Machine<'m> for Producer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.excuse_absence(now.uptime());
        self.cluster.begin(now);
        let (brokers, partitions) = (&mut self.cluster.brokers, &mut self.partitions);
        if brokers.is_replaced() {
            self.identity.discard();
            partitions.forget_numbers();
        }
        self.partitioner.assign(brokers, partitions);
        self.identity.receive(brokers);
        brokers.links.slots().for_each(|socket| self.responses.receive(brokers, partitions, socket));
        if !partitions.pool.is_empty() {
            let clock = Clock::new(partitions.config(), now);
            brokers
                .topics
                .partition_slots()
                .for_each(|slot| partitions.settle(brokers, slot, &mut self.identity, &clock));
            self.partitioner.leave_unhealthy_partitions(brokers, partitions);
            self.identity.send(brokers);
            brokers.topics.partition_slots().for_each(|slot| self.dispatcher.send(brokers, partitions, slot, &clock));
        }
        self.due_at = self.cluster.end();
        self.due_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        let splices = self.dispatcher.splices(self.cluster.brokers.links.slot(index)?);
        Some(self.cluster.socket(index)?.with_payload(Payload { bytes: self.partitions.pool.bytes(), splices }))
    }
}

impl fmt::Debug for Producer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Producer({:?})", self.cluster)
    }
}
