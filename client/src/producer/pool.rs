//! The memory for batches. Each takes the bytes that its records need, and is linked into a queue.
//!
//! An open batch grows with some slack, so that it seldom has to move. It gives that back when it closes, or when the memory
//! runs out.

use super::arena::{self, Arena, Effort};
use super::batch::{Batch, Head};
use super::block::Block;
use super::overflow::Parked;
use crate::error::{Error, Resource};
use crate::platform::IS_HOST;
use crate::slot::{BlockSlot, Table};
use core::ops::{Index, IndexMut, Range};

/// An open batch may always keep this fraction of its length as slack.
const SLACK_DIVISOR: usize = 8;

pub(super) struct Pool<'m> {
    arena: Arena<'m, Block>,
    /// The most bytes that a batch of several records takes.
    batch_len: usize,
    /// Counts the batches that have left a queue.
    dequeued: usize,
    /// Whether `trim` and `flush` may find work. A full pool would otherwise search for it with each record.
    has_slack: bool,
    has_lingering: bool,
}

pub(super) type Row = arena::Row<Block>;

pub(super) const VACANT: Row = Row::vacant(Block::new(Batch::new(0), 0));

/// The terms on which a batch gets memory.
#[derive(Clone, Copy)]
pub(super) struct Terms {
    /// The number of other batches for which memory has to stay free.
    pub spare: usize,
    pub effort: Effort,
}

impl Terms {
    /// Any free memory will do.
    pub const ANY: Self = Terms { spare: 0, effort: Effort::Compact };
}

/// Batches in the order in which they were accepted.
#[derive(Clone, Copy)]
pub(super) struct Queue {
    first: Option<BlockSlot>,
    last: Option<BlockSlot>,
}

impl Queue {
    pub const EMPTY: Self = Queue { first: None, last: None };

    pub fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    pub fn first(&self) -> Option<BlockSlot> {
        self.first
    }

    pub fn last(&self) -> Option<BlockSlot> {
        self.last
    }
}

impl<'m> Pool<'m> {
    pub fn new(rows: Table<'m, BlockSlot, Row>, bytes: &'m mut [u8], batch_len: usize) -> Self {
        Pool { arena: Arena::new(rows, bytes), batch_len, dequeued: 0, has_slack: false, has_lingering: false }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number of batches.
    pub fn len(&self) -> usize {
        self.arena.count()
    }

    /// The most batches.
    pub fn capacity(&self) -> usize {
        self.arena.capacity()
    }

    /// The most bytes that a batch of several records takes.
    pub fn batch_len(&self) -> usize {
        self.batch_len
    }

    /// The most bytes that any batch takes. Some stay free, so that it does not depend on whether metadata has arrived.
    pub fn max_len(&self) -> usize {
        self.bytes().len() - self.share()
    }

    /// The bytes per batch when all batches are in use.
    fn share(&self) -> usize {
        self.bytes().len().checked_div(self.capacity()).unwrap_or(0)
    }

    /// The bytes that stay free for `spare` batches: a share for each, up to a quarter of the pool. The reserve is never less
    /// than one share, or than an eighth of the pool.
    pub fn reserve(&self, spare: usize) -> usize {
        let (len, share) = (self.bytes().len(), self.share());
        if spare == 0 || self.is_empty() { 0 } else { spare.saturating_mul(share).min(len / 4).max(share).max(len / 8) }
    }

    /// The bytes up to which a partition's only batch may grow into the reserve. A full reserve has that much for half of
    /// the batches.
    pub fn ration(&self) -> usize {
        (self.share() / 2).max(self.bytes().len() / 64)
    }

    /// A number that changes whenever a batch leaves a queue.
    pub fn dequeued(&self) -> usize {
        self.dequeued
    }

    // Bytes

    pub fn bytes(&self) -> &[u8] {
        self.arena.bytes()
    }

    pub fn bytes_mut(&mut self) -> &mut [u8] {
        self.arena.bytes_mut()
    }

    /// Where a batch lies in the [bytes](Self::bytes), until the next call that takes memory.
    pub fn range(&self, slot: BlockSlot) -> Range<usize> {
        self.arena.range(slot)
    }

    /// Returns whether closed batches have moved since the last call.
    pub fn take_moved(&mut self) -> bool {
        self.arena.take_compacted()
    }

    pub fn memory(&self, slot: BlockSlot) -> &[u8] {
        self.bytes().get(self.range(slot)).unwrap_or_default()
    }

    pub fn with_memory(&mut self, slot: BlockSlot) -> (&mut Block, &mut [u8]) {
        self.arena.with_bytes(slot)
    }

    // Taking memory and giving it back

    /// Checks that a batch of `len` bytes can ever fit.
    pub fn check(&self, len: usize) -> Result<(), Error> {
        if len > self.max_len() {
            let capacity = self.capacity();
            return Err(Resource::Batches.needs(len.div_ceil((capacity - 1).max(1)).saturating_mul(capacity)));
        }
        Ok(())
    }

    /// Takes `len` bytes for a new batch.
    pub fn allocate(&mut self, block: &Block, len: usize, terms: Terms) -> Result<BlockSlot, Error> {
        self.check(len)?;
        if self.len() + terms.spare >= self.capacity() {
            return Err(Error::Full);
        }
        self.available(len, terms)?;
        let slot = self.arena.insert(len, terms.effort).ok_or(Error::Full)?;
        (self[slot], self.has_lingering) = (*block, true);
        Ok(slot)
    }

    /// Makes sure that an open batch has room for a record, after which it takes `len` bytes. Its slack ends at `max_len`.
    pub fn grow(
        &mut self,
        slot: BlockSlot,
        head: &Head,
        len: usize,
        max_len: usize,
        terms: Terms,
    ) -> Result<(), Error> {
        if len <= self.range(slot).len() {
            return Ok(());
        }
        if IS_HOST {
            self.shrink(slot, 0); // otherwise `available` might shrink it after `old_len` is read
        }
        let old_len = self.range(slot).len();
        let left = self.available(len - old_len, terms)?;
        // A device takes only the slack that it may keep. Moving its batches costs little.
        let share = if IS_HOST { left.checked_div(self.len()).unwrap_or(0) } else { 0 };
        let slack = share.min(len).max(len / SLACK_DIVISOR).min(left).min(max_len.saturating_sub(len));
        let slack = if slack < head.content_len { 0 } else { slack };
        if !self.arena.grow(slot, len, len + slack, terms.effort) {
            return Err(Error::Full);
        }
        self.has_slack |= IS_HOST && slack > len / SLACK_DIVISOR;
        let (block, memory) = self.with_memory(slot);
        block.batch.move_ids(memory, old_len, memory.len());
        Ok(())
    }

    /// Checks that the terms allow `len` bytes, and returns how many more.
    fn available(&mut self, len: usize, terms: Terms) -> Result<usize, Error> {
        let needed = len + self.reserve(terms.spare);
        if IS_HOST && self.arena.free_len() < needed && terms.effort == Effort::Compact {
            self.trim();
        }
        self.arena.free_len().checked_sub(needed).ok_or(Error::Full)
    }

    /// Takes back the slack that open batches got while memory was plentiful.
    fn trim(&mut self) {
        let mut next = core::mem::take(&mut self.has_slack).then(|| self.arena.after(None)).flatten();
        while let Some(slot) = next {
            if self[slot].is_open() {
                let front = self[slot].batch.front;
                self.shrink(slot, if front.count < SLACK_DIVISOR { 0 } else { front.len / SLACK_DIVISOR });
            }
            next = self.arena.after(next);
        }
    }

    /// Gives back the bytes of an unsent batch beyond its records and some `slack`.
    pub fn shrink(&mut self, slot: BlockSlot, slack: usize) {
        let (block, memory) = self.with_memory(slot);
        let len = memory.len().min(block.batch.memory_len() + slack);
        block.batch.move_ids(memory, memory.len(), len);
        self.arena.shrink(slot, len);
    }

    /// Makes a queued batch take no more records.
    pub fn close(&mut self, slot: BlockSlot) {
        if self[slot].is_open() {
            self.shrink(slot, 0);
        }
        self[slot].close();
    }

    /// Whether moving batches costs too little to avoid it.
    pub fn is_small(&self) -> bool {
        self.arena.is_small()
    }

    pub fn free(&mut self, slot: BlockSlot) {
        debug_assert!(self.next(slot).is_none(), "the batch should be in no queue");
        self.arena.remove(slot);
        // An outbox relies on an empty pool taking the same records as a new one.
        self.has_slack &= !self.is_empty();
    }

    // The batches of all queues

    fn slots(&self) -> impl Iterator<Item = BlockSlot> {
        core::iter::successors(self.arena.after(None), |slot| self.arena.after(Some(*slot)))
    }

    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.slots().map(|slot| &self[slot])
    }

    /// The latest uptime from which the delivery timeout of a batch counts, parked or not.
    pub fn latest_since(&self) -> Option<u64> {
        let since = |slot| self.last_parked(slot).map_or(0, |parked| parked.since).max(self[slot].since());
        self.slots().map(since).max()
    }

    pub fn for_each(&mut self, change: &dyn Fn(&mut Block)) {
        let mut at = None;
        while let Some(slot) = self.arena.after(at) {
            change(&mut self[slot]);
            at = Some(slot);
        }
    }

    /// Ends all lingering.
    pub fn flush(&mut self) {
        if core::mem::take(&mut self.has_lingering) {
            self.for_each(&Block::flush);
        }
    }

    pub fn give_up(&mut self, slot: BlockSlot, error: Error) {
        let (block, memory) = self.with_memory(slot);
        block.give_up(memory, error);
    }

    // Queues

    /// The batch after this one in its queue.
    pub fn next(&self, slot: BlockSlot) -> Option<BlockSlot> {
        self.arena[slot].next
    }

    /// A batch and those after it in its queue.
    pub fn iter(&self, mut next: Option<BlockSlot>) -> impl Iterator<Item = (BlockSlot, &Block)> {
        core::iter::from_fn(move || {
            let (slot, block) = next.map(|slot| (slot, &self[slot]))?;
            next = block.next;
            Some((slot, block))
        })
    }

    pub fn push(&mut self, queue: &mut Queue, slot: BlockSlot) {
        debug_assert!(!self.has_overflow(queue), "the batch would overtake parked ones");
        *queue.last.map_or(&mut queue.first, |last| &mut self.arena[last].next) = Some(slot);
        queue.last = Some(slot);
    }

    /// Takes the first batch out of a queue. Its memory stays in use.
    pub fn pop(&mut self, queue: &mut Queue) {
        debug_assert!(!queue.is_empty());
        self.dequeued = self.dequeued.wrapping_add(1);
        queue.first = queue.first.and_then(|first| self.arena[first].next.take());
        queue.last = queue.first.and(queue.last);
    }

    /// Frees the first batch of a queue. Its row passes to the queue's oldest parked batch, if there is one.
    pub fn release_first(&mut self, queue: &mut Queue) {
        let Queue { first: Some(first), last: Some(last) } = *queue else { return };
        self.pop(queue);
        let Some(parked) = Parked::read(self.overflow(last), 0) else { return self.free(first) };
        let mut block = Block::new(parked.batch, parked.since);
        block.set_partition(self[last].partition());
        block.flush();
        if self[last].since() > parked.since {
            // The delivery timeout has been restarted.
            block.inherit(&self[last]);
        }
        if parked.len < self.overflow(last).len() || parked.len > self.batch_len {
            block.close();
        }
        self.arena.take_tail(first, last, parked.len);
        self[first] = block;
        self.push(queue, first);
    }
}

/// The [overflow](super::overflow) after the last block of a queue.
impl Pool<'_> {
    fn overflow(&self, slot: BlockSlot) -> &[u8] {
        self.bytes().get(self.arena.tail(slot)).unwrap_or_default()
    }

    fn overflow_mut(&mut self, slot: BlockSlot) -> &mut [u8] {
        let tail = self.arena.tail(slot);
        self.bytes_mut().get_mut(tail).unwrap_or_default()
    }

    pub fn has_overflow(&self, queue: &Queue) -> bool {
        queue.last.is_some_and(|last| !self.arena.tail(last).is_empty())
    }

    pub fn last_parked(&self, slot: BlockSlot) -> Option<Parked> {
        Parked::last(self.overflow(slot))
    }

    /// A batch without memory at the end of a block's overflow.
    pub fn new_parked(&self, slot: BlockSlot, batch: Batch, since: u64) -> Parked {
        Parked { batch, since, start: self.overflow(slot).len(), len: 0 }
    }

    /// Makes sure that the last or a new parked batch has `len` bytes.
    pub fn grow_parked(&mut self, slot: BlockSlot, mut parked: Parked, len: usize, terms: Terms) -> Result<(), Error> {
        debug_assert!(!self[slot].is_open(), "only the newest batch takes records");
        let old_len = parked.len;
        if len <= old_len {
            return Ok(());
        }
        self.check(len)?;
        let left = self.available(len - old_len, terms)?;
        let slack = (len / SLACK_DIVISOR).min(left).min(self.batch_len.saturating_sub(len));
        let end = parked.start + len;
        if !self.arena.grow_tail(slot, end, end + slack, terms.effort) {
            return Err(Error::Full);
        }
        let overflow = self.overflow_mut(slot);
        parked.len = overflow.len() - parked.start;
        parked.batch.move_ids(parked.write(overflow), old_len, parked.len);
        Ok(())
    }

    /// Adds a record to a block's last parked batch, or else to the block. Returns the place for its content.
    pub fn push_record(&mut self, slot: BlockSlot, head: &Head) -> Option<&mut [u8]> {
        let Some(mut parked) = self.last_parked(slot) else {
            let (block, memory) = self.with_memory(slot);
            return block.batch.push(memory, usize::MAX, head);
        };
        let overflow = self.overflow_mut(slot);
        parked.batch.push(overflow.get_mut(parked.range())?, usize::MAX, head)?;
        let end = parked.batch.front.len;
        parked.write(overflow).get_mut(end - head.content_len..end)
    }
}

impl Index<BlockSlot> for Pool<'_> {
    type Output = Block;

    fn index(&self, slot: BlockSlot) -> &Block {
        &self.arena[slot]
    }
}

impl IndexMut<BlockSlot> for Pool<'_> {
    fn index_mut(&mut self, slot: BlockSlot) -> &mut Block {
        &mut self.arena[slot]
    }
}

/// Runs a unit test with 4,000 bytes for four batches.
#[cfg(test)]
pub(super) fn with_pool(test: impl FnOnce(&mut Pool<'_>)) {
    test(&mut Pool::new(Table::new(&mut [VACANT; 4]).unwrap(), &mut [0; 4000], 2000));
}

#[cfg(test)]
mod tests {
    use super::super::batch::{OVERHEAD, id};
    use super::*;

    const BLOCK: Block = Block::new(Batch::new(0), 0);

    /// Adds a record of 100 bytes whose ID is its place in the batch.
    fn add(pool: &mut Pool<'_>, slot: BlockSlot) -> Result<(), Error> {
        let head = Head { id: pool[slot].batch.front.count as u32, timestamp: 0, content_len: 100 };
        pool.grow(slot, &head, pool[slot].batch.memory_len_with(&head), usize::MAX, Terms::ANY)?;
        let (block, memory) = pool.with_memory(slot);
        block.batch.push(memory, usize::MAX, &head).unwrap().fill(head.id as u8);
        Ok(())
    }

    #[test]
    fn a_batch_never_gets_all_and_leaves_the_reserve() {
        with_pool(|pool| {
            let sparing = Terms { spare: 1, ..Terms::ANY };
            assert_eq!(pool.allocate(&BLOCK, 3001, Terms::ANY), Err(Resource::Batches.needs(4004)));
            pool.allocate(&BLOCK, 2900, sparing).unwrap();
            assert_eq!(pool.allocate(&BLOCK, 101, sparing), Err(Error::Full));
            assert!(pool.allocate(&BLOCK, 100, sparing).is_ok() && pool.allocate(&BLOCK, 1000, Terms::ANY).is_ok());
        });
    }

    #[test]
    fn batches_that_grow_in_turn_fill_the_pool_and_keep_their_ids() {
        with_pool(|pool| {
            let slots = [(); 3].map(|()| pool.allocate(&BLOCK, OVERHEAD, Terms::ANY).unwrap());
            let added = [0, 0, 1, 0, 2].iter().cycle().take_while(|at| add(pool, slots[**at]).is_ok()).count();
            assert!(added >= 31, "{added}");
            for slot in slots {
                pool.close(slot);
                assert_eq!(pool.range(slot).len(), pool[slot].batch.memory_len());
                assert!((0..pool[slot].batch.front.count).all(|index| id(pool.memory(slot), index) == index as u32));
            }
        });
    }

    #[test]
    fn a_queue_keeps_its_order() {
        with_pool(|pool| {
            let (slots, mut queue) = ([(); 3].map(|()| pool.allocate(&BLOCK, 1, Terms::ANY).unwrap()), Queue::EMPTY);
            slots.iter().for_each(|slot| pool.push(&mut queue, *slot));
            assert!(pool.iter(queue.first()).map(|(slot, _)| slot).eq(slots));
            (0..3).for_each(|_| pool.pop(&mut queue));
            assert_eq!((queue.first(), queue.last()), (None, None));
        });
    }
}
