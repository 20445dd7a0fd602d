//! Finds memory for new records: in an open batch, in a new batch, or in a partition's overflow.
//!
//! Some memory stays reserved for partitions that have no batch, so that stuck partitions cannot starve the others.
//! A `partition` of `None` means that the records have to wait for metadata.

use super::{CHEAP_SCAN_LEN, RecordAccumulator};
use crate::cluster::Brokers;
use crate::error::Error;
use crate::producer::arena::Compaction;
use crate::producer::encoded_batch::{EncodedBatch, RecordInfo, SINGLE_RECORD_OVERHEAD};
use crate::producer::overflow::OverflowBatch;
use crate::producer::pool::AllocationPolicy;
use crate::producer::producer_batch::ProducerBatch;
use crate::producer::ready_queues::IMMINENT_RESPONSE_MS;
use crate::slot::{BatchSlot, PartitionSlot};

/// A batch takes records for the delivery timeout divided by this number. Its records share one deadline, so the last of them
/// normally gets 112 of the default 120 seconds. A record that waits for metadata passes through two batches, and gets 105.
const BATCHES_PER_TIMEOUT: u64 = 16;

/// Closing batches for their age adds at most one batch for this many bytes of memory. Their headers take a sixteenth of that.
///
/// With less than 16 KiB per partition, batches therefore stay open longer: for an eighth of the delivery timeout with 8 KiB, and
/// for the whole timeout with 1 KiB.
const MEMORY_PER_AGED_BATCH: usize = 1 << 10;

/// When a record is appended, and where it comes from.
pub(in crate::producer) struct AppendContext {
    pub now: u64,
    /// The batch in which the record has waited for metadata. Such a record may use the reserved memory.
    pub source_batch: Option<BatchSlot>,
}

/// The number of other partitions that have no batch, and how many of those have a reachable leader.
struct EmptyPartitionCounts {
    all: usize,
    reachable: usize,
}

impl RecordAccumulator<'_> {
    /// Whether a record should start a new batch rather than share the delivery deadline of one whose timeout counts from
    /// `timeout_start`.
    #[inline]
    pub fn is_too_old_to_join(
        &self,
        brokers: &Brokers<'_>,
        partition: Option<PartitionSlot>,
        timeout_start: u64,
        append: &AppendContext,
    ) -> bool {
        let Some(timeout_ms) = self.config.delivery_timeout_ms.map(u64::from) else { return false };
        let accepted_at = match append.source_batch {
            Some(source) => self.pool[source].timeout_start(),
            // A batch does not age while the application pauses, because its timeout is postponed afterwards.
            None => append.now.min(self.attendance.attended_until(self.next_step_at)),
        };
        let age_ms = accepted_at.saturating_sub(timeout_start).min(timeout_ms);
        age_ms > timeout_ms / BATCHES_PER_TIMEOUT && self.can_afford_batch_every(age_ms, timeout_ms, brokers, partition)
    }

    /// Whether a new batch every `interval_ms` suits the linger, the broker, and the memory in an outage of `timeout_ms`.
    fn can_afford_batch_every(
        &self,
        interval_ms: u64,
        timeout_ms: u64,
        brokers: &Brokers<'_>,
        partition: Option<PartitionSlot>,
    ) -> bool {
        let can_queue_more = match partition {
            // A request carries one batch per partition, so batches must not form faster than the broker answers.
            Some(slot) => interval_ms > 2 * u64::from(self.sequencers[slot].latest_response_ms),
            // Records that wait for metadata have no overflow, so they must not run out of slots.
            None => self.pool.len() < self.pool.capacity() / 2,
        };
        let max_batches = (self.pool.bytes().len() / MEMORY_PER_AGED_BATCH) as u64;
        let partitions = brokers.topics.partition_slot_count().max(1) as u64;
        let has_memory = interval_ms * max_batches > timeout_ms * partitions;
        interval_ms > u64::from(self.config.linger_ms) && can_queue_more && has_memory
    }

    /// Makes room for a record in an open batch. If the batch is too old or would exceed `limit`, closes it and returns `false`.
    pub fn grow_or_close_batch(
        &mut self,
        brokers: &Brokers<'_>,
        partition: Option<PartitionSlot>,
        batch: BatchSlot,
        limit: usize,
        record: &RecordInfo,
        append: &AppendContext,
    ) -> Result<bool, Error> {
        // The records of a batch without a partition will later be copied to their partitions' batches. The copies may have only
        // the reserved memory, so the batch must not outgrow the reserve.
        let needs_distributing = partition.is_none() && self.pool[batch].partition().is_none();
        let reserve_limit = if needs_distributing { self.pool.reserved_len(1) } else { usize::MAX };
        let max_len = self.pool.max_batch_len().min(reserve_limit);
        let is_too_old = self.is_too_old_to_join(brokers, partition, self.pool[batch].timeout_start(), append);
        let len = self.pool[batch].encoded.memory_len_if_record_fits(record, max_len, limit);
        let Some(len) = len.filter(|_| !is_too_old) else {
            self.pool.close(batch);
            if let Some(slot) = partition {
                self.ready.mark_changed(slot);
            }
            return Ok(false);
        };
        let small_batch = (len <= self.pool.guaranteed_batch_len()).then_some(batch);
        let policy = self.allocation_policy(brokers, partition, small_batch, append);
        let result = self.pool.grow_batch(batch, record, len, max_len, policy);
        self.flush_if_full(result)?;
        Ok(true)
    }

    /// Returns the memory that a new batch of `len` bytes needs. Closes the batch if it can accept no more records.
    pub fn size_new_batch(&self, batch: &mut ProducerBatch, len: usize) -> usize {
        let is_oversized = len > self.pool.max_batch_len();
        if is_oversized || batch.encoded.finished_codec.is_some() {
            batch.close();
        }
        let will_be_compressed = self.config.compression.is_some() && !batch.encoded.is_precompressed();
        // Allocate room for the compressed copy now. The copy may not fit into the compression scratch, and there may be no free
        // memory when the batch is sent.
        if will_be_compressed && is_oversized {
            return len.saturating_mul(2).min(self.pool.max_allocation_len()).max(len);
        }
        len
    }

    /// Allocates `len` bytes for a new batch.
    pub fn allocate_batch(
        &mut self,
        brokers: &Brokers<'_>,
        partition: Option<PartitionSlot>,
        batch: &ProducerBatch,
        len: usize,
        append: &AppendContext,
    ) -> Result<BatchSlot, Error> {
        // The batch must not overtake the partition's overflow.
        if partition.is_some_and(|slot| self.has_overflow(slot)) {
            self.pool.check_can_ever_fit(len)?;
            return self.flush_if_full(Err(Error::Full));
        }
        let policy = self.allocation_policy(brokers, partition, None, append);
        let result = self.pool.allocate(batch, len, policy);
        self.flush_if_full(result)
    }

    /// Returns `result` unchanged, but ends all lingering if it is `Error::Full`. The caller then waits for memory, which only
    /// sending the batches can free.
    fn flush_if_full<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        if matches!(result, Err(Error::Full)) {
            self.flush();
        }
        result
    }

    /// Decides how much memory has to stay free when a batch is created or grows, and whether the pool may be compacted for it.
    /// `small_batch` is the growing batch, if it stays within the pool's `guaranteed_batch_len`.
    ///
    /// Memory is reserved for each reachable partition that has no batch, for at most half of the pool's slots. A partition's
    /// first batch may use this reserve. If its leader is unreachable, it has to leave room for one batch of a reachable
    /// partition. Records that wait for metadata leave room for at least one batch too, because they will be copied to their
    /// partitions.
    fn allocation_policy(
        &self,
        brokers: &Brokers<'_>,
        partition: Option<PartitionSlot>,
        small_batch: Option<BatchSlot>,
        append: &AppendContext,
    ) -> AllocationPolicy {
        if append.source_batch.is_some() {
            return AllocationPolicy::UNRESTRICTED;
        }
        let empty = self.count_empty_partitions(brokers, partition);
        let reserved_batches = match partition {
            // The queue is empty, or the small batch is its first.
            Some(slot) if self.sequencers[slot].queue.first() == small_batch => {
                usize::from(empty.reachable > 0 && !brokers.is_reachable(brokers.topics[slot].leader))
            }
            Some(_) => empty.reachable.max(empty.all.min(1)),
            None if self.pool.is_empty() => 1,
            None => empty.reachable.max(1),
        };
        let compaction =
            if self.ready.is_response_imminent(append.now) { Compaction::Avoid } else { Compaction::Allow };
        AllocationPolicy { reserved_batches, compaction }
    }

    /// Counts the partitions without a batch, other than `except`. It stops when half of the pool would be reserved.
    fn count_empty_partitions(&self, brokers: &Brokers<'_>, except: Option<PartitionSlot>) -> EmptyPartitionCounts {
        let max_reserved = self.pool.capacity() / 2;
        // While slots are plentiful, an exact count is not worth a scan of many partitions.
        if brokers.topics.partition_slot_count() > CHEAP_SCAN_LEN && self.pool.len() < max_reserved {
            return EmptyPartitionCounts { all: 1, reachable: 1 };
        }
        let mut empty = EmptyPartitionCounts { all: 0, reachable: 0 };
        for (slot, partition) in brokers.topics.partitions() {
            if except != Some(slot) && self.sequencers[slot].queue.is_empty() && empty.reachable < max_reserved {
                empty.all += 1;
                empty.reachable += usize::from(brokers.is_reachable(partition.leader));
            }
        }
        empty
    }
}

/// Records for a partition that has a batch, and gets no slot for another. See [`overflow`](crate::producer::overflow).
impl RecordAccumulator<'_> {
    pub fn has_overflow(&self, slot: PartitionSlot) -> bool {
        self.pool.has_overflow(&self.sequencers[slot].queue)
    }

    /// The batch that stores a partition's overflow, which is its last batch, or `None` if the record may not go into the
    /// overflow. Growing an overflow moves memory, which is expensive in a large pool. There, a record waits instead, unless the
    /// partition's oldest batch is so old that no response seems imminent.
    fn overflow_owner(&self, slot: PartitionSlot, append: &AppendContext) -> Option<BatchSlot> {
        let queue = &self.sequencers[slot].queue;
        let is_stalled = self.pool[queue.first()?].queued_at() + IMMINENT_RESPONSE_MS < append.now;
        let may_overflow = append.source_batch.is_none() && (is_stalled || self.pool.is_cheap_to_compact());
        queue.last().filter(|_| may_overflow)
    }

    /// The overflow batch that a record can join, and the memory that the batch then needs.
    pub fn joinable_overflow_batch(
        &self,
        brokers: &Brokers<'_>,
        slot: PartitionSlot,
        record: &RecordInfo,
        append: &AppendContext,
    ) -> Option<(OverflowBatch, usize)> {
        let last = self.pool.last_overflow_batch(self.overflow_owner(slot, append)?)?;
        if self.is_too_old_to_join(brokers, Some(slot), last.timeout_start, append) {
            return None;
        }
        let len =
            last.encoded.memory_len_if_record_fits(record, self.pool.max_batch_len(), self.batch_limit(Some(slot)))?;
        Some((last, len))
    }

    /// Whether a partition's next batch belongs in the overflow. It does if the partition already has an overflow, if no slot is
    /// available, or if other partitions need the free slots for their first batches.
    fn should_overflow(&self, brokers: &Brokers<'_>, slot: PartitionSlot, policy: AllocationPolicy) -> bool {
        let free_slots = self.pool.capacity() - self.pool.len();
        if self.has_overflow(slot) || free_slots <= policy.reserved_batches {
            return true;
        }
        let partition_count = brokers.topics.partition_slot_count();
        let has_slot_per_partition = partition_count < self.pool.capacity();
        if !has_slot_per_partition || free_slots > partition_count {
            return false;
        }
        let empty = brokers.topics.partitions().filter(|(other, _)| self.sequencers[*other].queue.is_empty());
        free_slots <= empty.count()
    }

    /// Makes room for a record in a partition's overflow, if it belongs there. Returns the batch that owns the overflow.
    pub fn make_room_in_overflow(
        &mut self,
        brokers: &Brokers<'_>,
        slot: PartitionSlot,
        record: &RecordInfo,
        append: &AppendContext,
    ) -> Result<Option<BatchSlot>, Error> {
        let Some(owner) = self.overflow_owner(slot, append) else { return Ok(None) };
        let policy = self.allocation_policy(brokers, Some(slot), None, append);
        if !self.should_overflow(brokers, slot, policy) {
            return Ok(None);
        }
        let (overflow_batch, len) = self.joinable_overflow_batch(brokers, slot, record, append).unwrap_or_else(|| {
            let mut batch = ProducerBatch::new(EncodedBatch::new(record.timestamp), append.now);
            let len = self.size_new_batch(&mut batch, record.content_len.saturating_add(SINGLE_RECORD_OVERHEAD));
            (self.pool.new_overflow_batch(owner, batch.encoded, append.now), len)
        });
        let result = self.pool.grow_overflow_batch(owner, overflow_batch, len, policy);
        self.flush_if_full(result)?;
        Ok(Some(owner))
    }
}
