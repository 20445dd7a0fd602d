//! Copies the application's records into batches.

use super::batch::{Batch, ID_LEN, OVERHEAD};
use super::pool::{Block, State};
use super::record::Record;
use super::state::Producer;
use crate::bytes::Writer;
use crate::error::{Error, Invalid};
use crate::time::Time;
use kafka_view::compression::Codec;
use kafka_view::records::RecordBatch;

/// Where a record goes.
#[derive(Clone, Copy)]
struct Destination {
    topic: usize,
    partition: Option<i32>,
    /// The partition's slot, unless the record has to wait for metadata.
    slot: Option<usize>,
}

impl Producer<'_> {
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
        self.cluster.expire_partition_counts(now);
        let mut to = self.destination(record.topic, record.partition, record.key)?;
        let len = record.content_len();
        let mut may_move = record.partition.is_none() && record.key.is_none() && to.slot.is_some();
        loop {
            if self.open_batch(to).is_some_and(|(index, limit)| self.append(index, limit, record, timestamp, len)) {
                return Ok(());
            }
            if !core::mem::take(&mut may_move) {
                break;
            }
            to.partition = self.next_sticky(to.topic);
            to.slot = to.partition.and_then(|partition| self.cluster.topics.find_partition(to.topic, partition));
        }
        let index = self.allocate(len.saturating_add(OVERHEAD), Codec::None, to)?;
        self.enqueue(to, index, Batch::new(timestamp), now);
        self.append(index, usize::MAX, record, timestamp, len);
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
        let to = self.destination(topic, Some(partition), None)?;
        let index = self.allocate(batch.size() + ID_LEN, batch.codec(), to)?;
        let (block, memory) = self.pool.get(index).ok_or(Error::Full)?;
        block.state = State::Waiting;
        let batch = Batch::copy_of(&batch, count as usize, id, memory);
        self.enqueue(to, index, batch, now);
        Ok(())
    }

    #[inline]
    fn destination(&mut self, name: &str, partition: Option<i32>, key: Option<&[u8]>) -> Result<Destination, Error> {
        if partition.is_some_and(i32::is_negative) {
            return Err(Invalid::Partition.into());
        }
        let topic = self.cluster.topics.add(name, true)?;
        if self.partition_count(topic) == 0 {
            return Ok(Destination { topic, partition, slot: None });
        }
        // The record must not overtake those that waited for the metadata.
        if self.topics.get(topic).is_some_and(|topic| !topic.unassigned.is_empty()) {
            return Err(Error::Full);
        }
        let partition = partition.or_else(|| self.partition_for(topic, key));
        let slot = self.slot_for(topic, partition).transpose()?;
        Ok(Destination { topic, partition, slot })
    }

    /// The batch that a record may join, and the limit of its size.
    #[inline]
    fn open_batch(&self, to: Destination) -> Option<(usize, usize)> {
        if let Some(partition) = to.slot.and_then(|slot| self.partitions.get(slot)) {
            return Some((partition.queue.last, partition.max_len.min(self.config.batch_size)));
        }
        // It may only pass batches that are certainly for other partitions.
        let mut found = None;
        for (index, block) in self.pool.iter(self.topics.get(to.topic)?.unassigned.first) {
            if block.partition == to.partition {
                found = Some((index, self.config.batch_size));
            } else if block.partition.is_none() || to.partition.is_none() {
                found = None;
            }
        }
        found
    }

    /// Returns whether the batch took the record.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    fn append(&mut self, index: usize, limit: usize, record: &Record<'_>, timestamp: i64, len: usize) -> bool {
        let block_len = self.pool.block_len;
        let Some((block, memory)) = self.pool.get(index).filter(|(block, _)| block.is_open()) else {
            return false;
        };
        let is_large = memory.len() > block_len;
        let place = block.batch.push(memory, limit, record.id, timestamp, len);
        if is_large || place.is_none() {
            block.state = State::Waiting;
        }
        place.map(|place| record.write_content(&mut Writer::new(place))).is_some()
    }

    /// The blocks that a new batch has to leave free, so that stuck partitions cannot starve the others.
    ///
    /// Up to half of the blocks are kept for reachable partitions that have none. The first batch of a queue may take one
    /// of them, but the last only if it can be sent. Unassigned records need that block to be sorted into partitions.
    fn spare_blocks(&self, to: Destination) -> usize {
        let (mut idle, mut reachable, mut is_stuck) = (0, 0, false);
        let mut is_first = self.topics.get(to.topic).is_some_and(|topic| topic.unassigned.is_empty());
        for (slot, (found, partition)) in self.cluster.topics.partitions().iter().zip(&*self.partitions).enumerate() {
            if to.slot == Some(slot) {
                (is_first, is_stuck) = (partition.queue.is_empty(), !self.cluster.is_reachable(found.leader));
            } else if partition.queue.is_empty() && reachable < self.pool.blocks.len() / 2 {
                idle += 1;
                reachable += usize::from(self.cluster.is_reachable(found.leader));
            }
        }
        let spare = if is_first { usize::from(is_stuck && reachable > 0) } else { reachable.max(idle.min(1)) };
        spare.max(usize::from(to.slot.is_none()))
    }

    /// Takes the blocks for a batch of `len` bytes that has a `codec` already, or none.
    fn allocate(&mut self, mut len: usize, codec: Codec, to: Destination) -> Result<usize, Error> {
        // The compressed copy may not fit into a socket's scratch block, and later there may be no free blocks.
        if self.config.compression.is_some() && matches!(codec, Codec::None) && len > self.pool.block_len {
            len = len.saturating_mul(2).min(self.pool.max_len()).max(len);
        }
        let result = self.pool.allocate(len, self.spare_blocks(to));
        // Lingering must not hold up the caller. While a response is about to make room, batches are better left to grow.
        let frees_soon = |block: &Block| matches!(block.state, State::InFlight(_) | State::Done(_));
        if matches!(result, Err(Error::Full)) && !self.pool.blocks.iter().any(frees_soon) {
            self.flush();
        }
        result
    }

    fn enqueue(&mut self, to: Destination, index: usize, batch: Batch, now: Time) {
        let queue = match to.slot {
            Some(slot) => self.partitions.get_mut(slot).map(|partition| &mut partition.queue),
            None => {
                self.cluster.refresh();
                self.topics.get_mut(to.topic).map(|topic| &mut topic.unassigned)
            }
        };
        if let (Some(queue), Some(block)) = (queue, self.pool.blocks.get_mut(index)) {
            (block.batch, block.partition, block.since) = (batch, to.partition, now.uptime());
            self.pool.push(queue, index);
        }
        self.due_at = self.due_at.min(now.uptime());
    }
}
