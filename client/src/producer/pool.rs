//! The memory for batches: equal blocks, linked into queues. A large record takes several adjacent blocks.

use super::batch::Batch;
use super::block::Block;
use crate::error::{Error, Resource};
use crate::slot::{BlockSlot, Slot, SocketSlot, Table};
use core::ops::{Index, IndexMut, Range};

pub(super) struct Pool<'m> {
    rows: Table<'m, BlockSlot, Row>,
    /// The bytes of the blocks. With compression, one more block's worth follows for each socket.
    bytes: &'m mut [u8],
    block_len: usize,
    used: usize,
    /// Counts the batches that have left a queue.
    dequeued: usize,
}

#[derive(Clone, Copy)]
pub(super) struct Row {
    /// The number of blocks of the batch, or 0 if none starts here.
    span: usize,
    next: Option<BlockSlot>,
    block: Block,
}

impl Row {
    pub const FREE: Self = Row { span: 0, next: None, block: Block::new(Batch::new(0), None, 0) };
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
    pub fn new(rows: Table<'m, BlockSlot, Row>, bytes: &'m mut [u8], block_len: usize) -> Self {
        Pool { rows, bytes, block_len, used: 0, dequeued: 0 }
    }

    pub fn is_empty(&self) -> bool {
        self.used == 0
    }

    /// The number of blocks.
    pub fn capacity(&self) -> usize {
        self.rows.len()
    }

    pub fn block_len(&self) -> usize {
        self.block_len
    }

    /// The most bytes that one batch can take.
    pub fn max_len(&self) -> usize {
        (self.capacity() - 1) * self.block_len
    }

    /// A number that changes whenever a batch leaves a queue.
    pub fn dequeued(&self) -> usize {
        self.dequeued
    }

    // Bytes

    pub fn bytes(&self) -> &[u8] {
        self.bytes
    }

    /// Where a batch lies in the [bytes](Self::bytes).
    #[inline]
    pub fn range(&self, slot: BlockSlot) -> Range<usize> {
        slot.index() * self.block_len..(slot.index() + self.rows[slot].span) * self.block_len
    }

    /// Where a socket's compressed batches lie in the [bytes](Self::bytes).
    pub fn scratch(&self, socket: SocketSlot) -> Range<usize> {
        let start = (self.capacity() + socket.index()) * self.block_len;
        start..start + self.block_len
    }

    pub fn memory(&self, slot: BlockSlot) -> &[u8] {
        self.bytes.get(self.range(slot)).unwrap_or_default()
    }

    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
    pub fn with_memory(&mut self, slot: BlockSlot) -> (&mut Block, &mut [u8]) {
        let range = self.range(slot);
        (&mut self.rows[slot].block, self.bytes.get_mut(range).unwrap_or_default())
    }

    /// Two parts of the bytes that do not overlap.
    pub fn pair(&mut self, ranges: [Range<usize>; 2]) -> [&mut [u8]; 2] {
        let pair = self.bytes.get_disjoint_mut(ranges);
        debug_assert!(pair.is_ok(), "the ranges should lie apart, and in the pool");
        pair.unwrap_or_default()
    }

    // Blocks

    /// The batches of all queues.
    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.rows.iter().filter(|row| row.span > 0).map(|row| &row.block)
    }

    /// Changes the batches of all queues.
    pub fn for_each(&mut self, change: impl Fn(&mut Block)) {
        self.rows.for_each(|row| change(&mut row.block));
    }

    /// Takes the first free blocks that hold `len` bytes, if `spare` others stay free. The caller assigns their batch.
    pub fn allocate(&mut self, len: usize, spare: usize) -> Result<BlockSlot, Error> {
        let (span, capacity) = (len.div_ceil(self.block_len.max(1)), self.capacity());
        // The limit always leaves a spare block, so that it does not depend on whether metadata has arrived.
        if span >= capacity {
            return Err(Resource::Batches.needs(len.div_ceil((capacity - 1).max(1)).saturating_mul(capacity)));
        }
        if self.used + span + spare > capacity {
            return Err(Error::Full);
        }
        let (mut start, mut end) = (0, 0);
        while end - start < span {
            match self.rows[self.rows.slot(end).ok_or(Error::Full)?].span {
                0 => end += 1,
                taken => (start, end) = (end + taken, end + taken),
            }
        }
        self.rows[Slot::at(start)].span = span;
        self.used += span;
        Ok(Slot::at(start))
    }

    pub fn free(&mut self, slot: BlockSlot) {
        let row = &mut self.rows[slot];
        debug_assert!(row.span > 0 && row.next.is_none(), "the block should be in use, and in no queue");
        self.used -= core::mem::take(&mut row.span);
    }

    pub fn give_up(&mut self, slot: BlockSlot, error: Error) {
        let (block, memory) = self.with_memory(slot);
        block.give_up(memory, error);
    }

    // Queues

    /// The batch after this one in its queue.
    pub fn next(&self, slot: BlockSlot) -> Option<BlockSlot> {
        self.rows[slot].next
    }

    /// A batch and those after it in its queue.
    pub fn iter(&self, mut next: Option<BlockSlot>) -> impl Iterator<Item = (BlockSlot, &Block)> {
        core::iter::from_fn(move || {
            let (slot, row) = next.map(|slot| (slot, &self.rows[slot]))?;
            next = row.next;
            Some((slot, &row.block))
        })
    }

    pub fn push(&mut self, queue: &mut Queue, slot: BlockSlot) {
        *queue.last.map_or(&mut queue.first, |last| &mut self.rows[last].next) = Some(slot);
        queue.last = Some(slot);
    }

    pub fn push_front(&mut self, queue: &mut Queue, slot: BlockSlot) {
        self.rows[slot].next = queue.first.replace(slot);
        queue.last = queue.last.or(queue.first);
    }

    /// Takes the first batch out of a queue. Its blocks stay in use.
    pub fn pop(&mut self, queue: &mut Queue) {
        debug_assert!(!queue.is_empty());
        self.dequeued = self.dequeued.wrapping_add(1);
        queue.first = queue.first.and_then(|first| self.rows[first].next.take());
        queue.last = queue.first.and(queue.last);
    }
}

impl Index<BlockSlot> for Pool<'_> {
    type Output = Block;

    #[inline]
    fn index(&self, slot: BlockSlot) -> &Block {
        debug_assert!(self.rows[slot].span > 0, "no batch starts in block {slot:?}");
        &self.rows[slot].block
    }
}

impl IndexMut<BlockSlot> for Pool<'_> {
    #[inline]
    fn index_mut(&mut self, slot: BlockSlot) -> &mut Block {
        debug_assert!(self.rows[slot].span > 0, "no batch starts in block {slot:?}");
        &mut self.rows[slot].block
    }
}

/// Runs a unit test with four blocks of 100 bytes.
#[cfg(test)]
pub(super) fn with_pool(test: impl FnOnce(&mut Pool<'_>)) {
    test(&mut Pool::new(Table::new(&mut [Row::FREE; 4]).unwrap(), &mut [0; 400], 100));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_batch_needs_adjacent_blocks_and_never_gets_all() {
        with_pool(|pool| {
            assert_eq!(pool.allocate(301, 0), Err(Resource::Batches.needs(404)));
            let slots = [(); 3].map(|()| pool.allocate(1, 0).unwrap());
            pool.free(slots[1]);
            assert_eq!((pool.allocate(101, 0), pool.allocate(1, 2)), (Err(Error::Full), Err(Error::Full)));
            pool.free(slots[0]);
            assert_eq!(pool.allocate(101, 1).map(|slot| pool.range(slot)), Ok(0..200));
        });
    }

    #[test]
    fn a_queue_keeps_its_order() {
        with_pool(|pool| {
            let ([a, b, c], mut queue) = ([(); 3].map(|()| pool.allocate(1, 0).unwrap()), Queue::EMPTY);
            pool.push_front(&mut queue, b);
            pool.push(&mut queue, c);
            pool.push_front(&mut queue, a);
            assert!(pool.iter(queue.first()).map(|(slot, _)| slot).eq([a, b, c]));
            (0..3).for_each(|_| pool.pop(&mut queue));
            assert_eq!((queue.first(), queue.last()), (None, None));
        });
    }
}
