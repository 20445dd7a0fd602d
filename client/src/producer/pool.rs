//! The memory for batches. Each batch occupies only the bytes that its records need, and is linked into a queue.
//!
//! An open batch grows with some *slack*, so that it seldom has to move. It gives the slack back when it closes, or when memory
//! runs out.

use super::arena::{AVOIDS_MOVING_BATCHES, Arena, Compaction, RegionRow};
use super::encoded_batch::{EncodedBatch, RecordInfo};
use super::overflow::OverflowBatch;
use super::producer_batch::ProducerBatch;
use crate::error::{Error, Resource};
use crate::platform::StdOnly;
use crate::slot::{BatchSlot, Table};
use core::ops::{Index, IndexMut, Range};

/// An open batch may always keep this fraction of its length as slack.
const SLACK_DIVISOR: usize = 8;

/// All batches of a producer, with their bytes.
pub(super) struct BatchPool<'m> {
    arena: Arena<'m, ProducerBatch>,
    /// The most memory for a batch of several records.
    max_batch_len: usize,
    /// Counts the batches that have left a queue.
    dequeued_count: usize,
    /// Whether `reclaim_slack` may find work. A full pool would otherwise search for slack with each record.
    has_slack: bool,
    /// Whether `flush` may find work.
    has_lingering: bool,
    /// The largest batch for which the pool may grow.
    growth_limit: StdOnly<usize>,
}

pub(super) type BatchRow = RegionRow<ProducerBatch>;

pub(super) const VACANT_BATCH_ROW: BatchRow = BatchRow::vacant(ProducerBatch::new(EncodedBatch::new(0), 0));

/// The conditions under which a batch gets memory.
#[derive(Clone, Copy)]
pub(super) struct AllocationPolicy {
    /// The number of other batches for which memory has to stay free.
    pub reserved_batches: usize,
    pub compaction: Compaction,
}

impl AllocationPolicy {
    /// Any free memory will do.
    pub const UNRESTRICTED: Self = AllocationPolicy { reserved_batches: 0, compaction: Compaction::Allow };
}

/// A linked list of batches, in the order in which they were accepted.
#[derive(Clone, Copy)]
pub(super) struct BatchQueue {
    first: Option<BatchSlot>,
    last: Option<BatchSlot>,
}

impl BatchQueue {
    pub const EMPTY: Self = BatchQueue { first: None, last: None };

    pub fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    pub fn first(&self) -> Option<BatchSlot> {
        self.first
    }

    pub fn last(&self) -> Option<BatchSlot> {
        self.last
    }
}

impl<'m> BatchPool<'m> {
    pub fn new(rows: Table<'m, BatchSlot, BatchRow>, bytes: &'m mut [u8], max_batch_len: usize) -> Self {
        BatchPool {
            arena: Arena::new(rows, bytes),
            max_batch_len,
            dequeued_count: 0,
            has_slack: false,
            has_lingering: false,
            growth_limit: StdOnly::NONE,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn set_growth_limit(&mut self, len: usize) {
        self.growth_limit = StdOnly::new(|| len);
    }

    /// The number of batches.
    pub fn len(&self) -> usize {
        self.arena.region_count()
    }

    /// The bytes that the batches occupy, with their slack.
    pub fn used_len(&self) -> usize {
        self.arena.used_len()
    }

    /// The maximum number of batches.
    pub fn capacity(&self) -> usize {
        self.arena.capacity()
    }

    /// The most memory for a batch of several records.
    pub fn max_batch_len(&self) -> usize {
        self.max_batch_len
    }

    /// The most memory for any batch, even one with a single large record.
    pub fn max_allocation_len(&self) -> usize {
        match self.growth_limit.get() {
            Some(&limit) if limit > self.arena.base_len() => limit,
            _ => self.max_len_without_growing(),
        }
    }

    /// One fair share always stays free, so that the limit is the same before and after the topic's metadata has arrived.
    fn max_len_without_growing(&self) -> usize {
        self.arena.base_len() - self.fair_share_len()
    }

    /// The bytes per batch when all slots are in use.
    fn fair_share_len(&self) -> usize {
        self.arena.base_len().checked_div(self.capacity()).unwrap_or(0)
    }

    /// The bytes that stay free for `reserved_batches` batches: a fair share for each, up to a quarter of the pool, but at least
    /// one share and at least an eighth of the pool. The result is 0 if `reserved_batches` is 0 or the pool is empty.
    pub fn reserved_len(&self, reserved_batches: usize) -> usize {
        if reserved_batches == 0 || self.is_empty() {
            return 0;
        }
        let len = self.arena.base_len();
        let share = self.fair_share_len();
        reserved_batches.saturating_mul(share).min(len / 4).max(share).max(len / 8)
    }

    /// The size up to which a partition's only batch may grow into the reserved memory. It is half a fair share, so that the
    /// largest reserve holds such a batch for half of the pool's slots, but at least 1/64 of the pool.
    pub fn guaranteed_batch_len(&self) -> usize {
        (self.fair_share_len() / 2).max(self.arena.base_len() / 64)
    }

    /// A number that changes whenever a batch leaves a queue.
    pub fn dequeued_count(&self) -> usize {
        self.dequeued_count
    }

    // Bytes

    pub fn bytes(&self) -> &[u8] {
        self.arena.bytes()
    }

    pub fn bytes_mut(&mut self) -> &mut [u8] {
        self.arena.bytes_mut()
    }

    /// Where a batch lies in the pool's [bytes](Self::bytes). The range is valid until the next allocation.
    pub fn byte_range(&self, slot: BatchSlot) -> Range<usize> {
        self.arena.range(slot)
    }

    /// Returns whether closed batches have moved since the last call.
    pub fn take_moved_flag(&mut self) -> bool {
        self.arena.take_moved_flag()
    }

    pub fn memory(&self, slot: BatchSlot) -> &[u8] {
        self.bytes().get(self.byte_range(slot)).unwrap_or_default()
    }

    pub fn batch_and_memory_mut(&mut self, slot: BatchSlot) -> (&mut ProducerBatch, &mut [u8]) {
        self.arena.value_and_bytes_mut(slot)
    }

    // Allocating and freeing

    /// Checks that a batch of `len` bytes can ever fit.
    pub fn check_can_ever_fit(&self, len: usize) -> Result<(), Error> {
        if len > self.max_allocation_len() {
            let capacity = self.capacity();
            return Err(Resource::Batches.too_small_error(len.div_ceil((capacity - 1).max(1)).saturating_mul(capacity)));
        }
        Ok(())
    }

    /// Allocates `len` bytes for a new batch.
    pub fn allocate(
        &mut self,
        batch: &ProducerBatch,
        len: usize,
        policy: AllocationPolicy,
    ) -> Result<BatchSlot, Error> {
        self.check_can_ever_fit(len)?;
        if self.len() + policy.reserved_batches >= self.capacity() {
            return Err(Error::Full);
        }
        let slot = self.insert_region(len, policy)?;
        self[slot] = *batch;
        self.has_lingering = true;
        Ok(slot)
    }

    fn insert_region(&mut self, len: usize, policy: AllocationPolicy) -> Result<BatchSlot, Error> {
        #[cfg(feature = "std")]
        if len > self.max_len_without_growing() {
            if self.arena.is_extended() {
                return Err(Error::Full);
            }
            return self.arena.insert_into_extension(len).ok_or(Resource::Memory.too_small_error(len));
        }
        self.check_free_bytes(len, policy)?;
        self.arena.insert(len, policy.compaction).ok_or(Error::Full)
    }

    /// Grows an open batch to the `len` bytes that it needs with one more record, and adds slack up to `max_len`.
    pub fn grow_batch(
        &mut self,
        slot: BatchSlot,
        record: &RecordInfo,
        len: usize,
        max_len: usize,
        policy: AllocationPolicy,
    ) -> Result<(), Error> {
        if len <= self.byte_range(slot).len() {
            return Ok(());
        }
        if AVOIDS_MOVING_BATCHES {
            // Otherwise `check_free_bytes` might shrink the batch after `old_len` is read.
            self.trim_slack(slot, 0);
        }
        let old_len = self.byte_range(slot).len();
        let left = self.check_free_bytes(len - old_len, policy)?;
        // On a host, a batch gets its share of the free bytes as slack, so that it seldom moves. Otherwise it gets only the
        // fraction that it may always keep.
        let generous_slack = if AVOIDS_MOVING_BATCHES { left.checked_div(self.len()).unwrap_or(0) } else { 0 };
        let wanted_slack = generous_slack.min(len).max(len / SLACK_DIVISOR);
        let possible_slack = wanted_slack.min(left).min(max_len.saturating_sub(len));
        // Slack is useless unless another record like this one fits into it.
        let slack = if possible_slack < record.content_len { 0 } else { possible_slack };
        if !self.arena.grow(slot, len, len + slack, policy.compaction) {
            return Err(Error::Full);
        }
        self.has_slack |= AVOIDS_MOVING_BATCHES && slack > len / SLACK_DIVISOR;
        let (batch, memory) = self.batch_and_memory_mut(slot);
        batch.encoded.move_record_ids(memory, old_len, memory.len());
        Ok(())
    }

    /// Checks that `len` bytes are free beyond the policy's reserve, and returns how many more are. If bytes are short, it may
    /// first reclaim the slack of open batches.
    fn check_free_bytes(&mut self, len: usize, policy: AllocationPolicy) -> Result<usize, Error> {
        let needed = len + self.reserved_len(policy.reserved_batches);
        if AVOIDS_MOVING_BATCHES && self.arena.free_len() < needed && policy.compaction == Compaction::Allow {
            self.reclaim_slack();
        }
        self.arena.free_len().checked_sub(needed).ok_or(Error::Full)
    }

    /// Frees the slack that open batches got while memory was plentiful.
    fn reclaim_slack(&mut self) {
        if !self.has_slack {
            return;
        }
        self.has_slack = false;
        let mut next = self.arena.next_region(None);
        while let Some(slot) = next {
            if self[slot].is_open() {
                let front = self[slot].encoded.front;
                self.trim_slack(slot, if front.count < SLACK_DIVISOR { 0 } else { front.len / SLACK_DIVISOR });
            }
            next = self.arena.next_region(next);
        }
    }

    /// Shrinks an unsent batch's memory to what its records need, plus at most `slack` bytes.
    pub fn trim_slack(&mut self, slot: BatchSlot, slack: usize) {
        let (batch, memory) = self.batch_and_memory_mut(slot);
        let len = memory.len().min(batch.encoded.memory_len() + slack);
        batch.encoded.move_record_ids(memory, memory.len(), len);
        self.arena.shrink(slot, len);
    }

    /// Makes a queued batch accept no more records, and frees its slack.
    pub fn close(&mut self, slot: BatchSlot) {
        if self[slot].is_open() {
            self.trim_slack(slot, 0);
        }
        self[slot].close();
    }

    /// Whether moving batches costs too little to avoid it.
    pub fn is_cheap_to_compact(&self) -> bool {
        self.arena.is_cheap_to_compact()
    }

    pub fn free(&mut self, slot: BatchSlot) {
        debug_assert!(self.next_in_queue(slot).is_none(), "the batch should be in no queue");
        self.arena.remove(slot);
        // An outbox relies on an empty pool accepting the same records as a new one.
        self.has_slack &= !self.is_empty();
    }

    // The batches of all queues

    fn slots(&self) -> impl Iterator<Item = BatchSlot> {
        core::iter::successors(self.arena.next_region(None), |slot| self.arena.next_region(Some(*slot)))
    }

    pub fn batches(&self) -> impl Iterator<Item = &ProducerBatch> {
        self.slots().map(|slot| &self[slot])
    }

    /// The number of records in all batches, including overflow batches.
    #[cfg(feature = "std")]
    pub fn record_count(&self) -> usize {
        let in_slot = |slot| {
            let overflow = OverflowBatch::all(self.overflow(slot)).map(|batch| batch.encoded.record_count());
            self[slot].encoded.record_count() + overflow.sum::<usize>()
        };
        self.slots().map(in_slot).sum()
    }

    /// The latest uptime at which the delivery timeout of any batch has started, including overflow batches.
    pub fn latest_timeout_start(&self) -> Option<u64> {
        let timeout_start = |slot| {
            self.last_overflow_batch(slot)
                .map_or(0, |overflow_batch| overflow_batch.timeout_start)
                .max(self[slot].timeout_start())
        };
        self.slots().map(timeout_start).max()
    }

    pub fn for_each(&mut self, change: &dyn Fn(&mut ProducerBatch)) {
        let mut at = None;
        while let Some(slot) = self.arena.next_region(at) {
            change(&mut self[slot]);
            at = Some(slot);
        }
    }

    /// Takes a pause that ends at `now` out of all delivery timeouts. A batch that was queued during the pause starts at `now`.
    pub fn postpone_timeouts(&mut self, pause_ms: u64, now: u64) {
        let postponed = |start: u64| (start + pause_ms).min(now);
        let mut at = None;
        while let Some(slot) = self.arena.next_region(at) {
            let batch = &mut self[slot];
            batch.postpone_timeout(postponed(batch.timeout_start()));
            let overflow = self.overflow_mut(slot);
            let mut start = 0;
            while let Some(mut overflow_batch) = OverflowBatch::read_description(overflow, start) {
                overflow_batch.timeout_start = postponed(overflow_batch.timeout_start);
                overflow_batch.write_description(overflow);
                start = overflow_batch.range().end;
            }
            at = Some(slot);
        }
    }

    /// Ends all lingering.
    pub fn end_lingering(&mut self) {
        if self.has_lingering {
            self.has_lingering = false;
            self.for_each(&ProducerBatch::end_lingering);
        }
    }

    pub fn give_up(&mut self, slot: BatchSlot, error: Error) {
        let (batch, memory) = self.batch_and_memory_mut(slot);
        batch.give_up(memory, error);
    }

    // Queues

    /// The batch after this one in its queue.
    pub fn next_in_queue(&self, slot: BatchSlot) -> Option<BatchSlot> {
        self.arena[slot].next
    }

    /// A batch and those after it in its queue.
    pub fn iter_queue_from(&self, mut next: Option<BatchSlot>) -> impl Iterator<Item = (BatchSlot, &ProducerBatch)> {
        core::iter::from_fn(move || {
            let slot = next?;
            let batch = &self[slot];
            next = batch.next;
            Some((slot, batch))
        })
    }

    /// The bytes that a queue occupies, with its overflow.
    pub fn queue_len(&self, queue: &BatchQueue) -> usize {
        self.iter_queue_from(queue.first).map(|(slot, _)| self.memory(slot).len() + self.overflow(slot).len()).sum()
    }

    pub fn push(&mut self, queue: &mut BatchQueue, slot: BatchSlot) {
        debug_assert!(!self.has_overflow(queue), "the batch would overtake the overflow");
        match queue.last {
            Some(last) => self.arena[last].next = Some(slot),
            None => queue.first = Some(slot),
        }
        queue.last = Some(slot);
    }

    /// Removes the first batch from a queue. Its memory stays allocated.
    pub fn pop(&mut self, queue: &mut BatchQueue) {
        debug_assert!(!queue.is_empty());
        self.dequeued_count = self.dequeued_count.wrapping_add(1);
        if let Some(first) = queue.first {
            queue.first = self.arena[first].next.take();
        }
        if queue.first.is_none() {
            queue.last = None;
        }
    }

    /// Frees the first batch of a queue. Its slot passes to the queue's oldest overflow batch, if there is one.
    pub fn release_first(&mut self, queue: &mut BatchQueue) {
        let BatchQueue { first: Some(first), last: Some(last) } = *queue else { return };
        self.pop(queue);
        let Some(overflow_batch) = OverflowBatch::read_description(self.overflow(last), 0) else {
            return self.free(first);
        };
        let mut batch = ProducerBatch::new(overflow_batch.encoded, overflow_batch.timeout_start);
        batch.set_partition(self[last].partition());
        batch.end_lingering();
        if self[last].timeout_start() > overflow_batch.timeout_start {
            // The delivery timeout has been restarted.
            batch.inherit_timeout_and_flush(&self[last]);
        }
        let has_successor = overflow_batch.len < self.overflow(last).len();
        if has_successor || overflow_batch.len > self.max_batch_len {
            batch.close();
        }
        self.arena.turn_tail_into_region(first, last, overflow_batch.len);
        self[first] = batch;
        self.push(queue, first);
    }
}

/// The [overflow](super::overflow) after the last batch of a queue.
impl BatchPool<'_> {
    fn overflow(&self, slot: BatchSlot) -> &[u8] {
        self.bytes().get(self.arena.tail(slot)).unwrap_or_default()
    }

    fn overflow_mut(&mut self, slot: BatchSlot) -> &mut [u8] {
        let tail = self.arena.tail(slot);
        self.bytes_mut().get_mut(tail).unwrap_or_default()
    }

    pub fn has_overflow(&self, queue: &BatchQueue) -> bool {
        queue.last.is_some_and(|last| !self.arena.tail(last).is_empty())
    }

    pub fn last_overflow_batch(&self, slot: BatchSlot) -> Option<OverflowBatch> {
        OverflowBatch::last(self.overflow(slot))
    }

    /// Describes a new batch at the end of the overflow of `slot`. The batch has no memory until `grow_overflow_batch` is called.
    pub fn new_overflow_batch(&self, slot: BatchSlot, encoded: EncodedBatch, timeout_start: u64) -> OverflowBatch {
        OverflowBatch { encoded, timeout_start, start: self.overflow(slot).len(), len: 0 }
    }

    /// Grows the last overflow batch, or a new one, to at least `len` bytes.
    pub fn grow_overflow_batch(
        &mut self,
        slot: BatchSlot,
        mut overflow_batch: OverflowBatch,
        len: usize,
        policy: AllocationPolicy,
    ) -> Result<(), Error> {
        debug_assert!(!self[slot].is_open(), "only the newest batch takes records");
        let old_len = overflow_batch.len;
        if len <= old_len {
            return Ok(());
        }
        self.check_can_ever_fit(len)?;
        let left = self.check_free_bytes(len - old_len, policy)?;
        let slack = (len / SLACK_DIVISOR).min(left).min(self.max_batch_len.saturating_sub(len));
        let end = overflow_batch.start + len;
        if !self.arena.grow_tail(slot, end, end + slack, policy.compaction) {
            return Err(Error::Full);
        }
        let overflow = self.overflow_mut(slot);
        overflow_batch.len = overflow.len() - overflow_batch.start;
        overflow_batch.encoded.move_record_ids(overflow_batch.write_description(overflow), old_len, overflow_batch.len);
        Ok(())
    }

    /// Adds a record to the last overflow batch of `slot`, or else to the batch itself. Returns the place for its content.
    pub fn push_record(&mut self, slot: BatchSlot, record: &RecordInfo) -> Option<&mut [u8]> {
        let Some(mut overflow_batch) = self.last_overflow_batch(slot) else {
            let (batch, memory) = self.batch_and_memory_mut(slot);
            return batch.encoded.push_record(memory, usize::MAX, record);
        };
        let overflow = self.overflow_mut(slot);
        overflow_batch.encoded.push_record(overflow.get_mut(overflow_batch.range())?, usize::MAX, record)?;
        let end = overflow_batch.encoded.front.len;
        overflow_batch.write_description(overflow).get_mut(end - record.content_len..end)
    }
}

impl Index<BatchSlot> for BatchPool<'_> {
    type Output = ProducerBatch;

    fn index(&self, slot: BatchSlot) -> &ProducerBatch {
        &self.arena[slot]
    }
}

impl IndexMut<BatchSlot> for BatchPool<'_> {
    fn index_mut(&mut self, slot: BatchSlot) -> &mut ProducerBatch {
        &mut self.arena[slot]
    }
}

/// Runs a unit test with 4,000 bytes for four batches.
#[cfg(test)]
pub(super) fn with_pool(test: impl FnOnce(&mut BatchPool<'_>)) {
    test(&mut BatchPool::new(Table::new(&mut [VACANT_BATCH_ROW; 4]).unwrap(), &mut [0; 4000], 2000));
}

#[cfg(test)]
mod tests {
    use super::super::encoded_batch::{SINGLE_RECORD_OVERHEAD, record_id};
    use super::*;

    const BATCH: ProducerBatch = ProducerBatch::new(EncodedBatch::new(0), 0);

    /// Adds a record of 100 bytes whose ID is its place in the batch.
    fn add(pool: &mut BatchPool<'_>, slot: BatchSlot) -> Result<(), Error> {
        let record = RecordInfo { id: pool[slot].encoded.front.count as u32, timestamp: 0, content_len: 100 };
        pool.grow_batch(
            slot,
            &record,
            pool[slot].encoded.memory_len_with_record(&record),
            usize::MAX,
            AllocationPolicy::UNRESTRICTED,
        )?;
        let (batch, memory) = pool.batch_and_memory_mut(slot);
        batch.encoded.push_record(memory, usize::MAX, &record).unwrap().fill(record.id as u8);
        Ok(())
    }

    #[test]
    fn a_batch_never_gets_all_and_leaves_the_reserve() {
        with_pool(|pool| {
            let with_reserve = AllocationPolicy { reserved_batches: 1, ..AllocationPolicy::UNRESTRICTED };
            assert_eq!(
                pool.allocate(&BATCH, 3001, AllocationPolicy::UNRESTRICTED),
                Err(Resource::Batches.too_small_error(4004))
            );
            pool.allocate(&BATCH, 2900, with_reserve).unwrap();
            assert_eq!(pool.allocate(&BATCH, 101, with_reserve), Err(Error::Full));
            assert!(
                pool.allocate(&BATCH, 100, with_reserve).is_ok()
                    && pool.allocate(&BATCH, 1000, AllocationPolicy::UNRESTRICTED).is_ok()
            );
        });
    }

    #[test]
    fn batches_that_grow_in_turn_fill_the_pool_and_keep_their_ids() {
        with_pool(|pool| {
            let slots = [(); 3]
                .map(|()| pool.allocate(&BATCH, SINGLE_RECORD_OVERHEAD, AllocationPolicy::UNRESTRICTED).unwrap());
            let added = [0, 0, 1, 0, 2].iter().cycle().take_while(|at| add(pool, slots[**at]).is_ok()).count();
            assert!(added >= 31, "{added}");
            for slot in slots {
                pool.close(slot);
                assert_eq!(pool.byte_range(slot).len(), pool[slot].encoded.memory_len());
                assert!(
                    (0..pool[slot].encoded.front.count)
                        .all(|index| record_id(pool.memory(slot), index) == index as u32)
                );
            }
        });
    }

    #[test]
    fn a_queue_keeps_its_order() {
        with_pool(|pool| {
            let slots = [(); 3].map(|()| pool.allocate(&BATCH, 1, AllocationPolicy::UNRESTRICTED).unwrap());
            let mut queue = BatchQueue::EMPTY;
            for slot in slots.iter() {
                pool.push(&mut queue, *slot);
            }
            assert!(pool.iter_queue_from(queue.first()).map(|(slot, _)| slot).eq(slots));
            for _ in 0..3 {
                pool.pop(&mut queue);
            }
            assert_eq!((queue.first(), queue.last()), (None, None));
        });
    }
}
