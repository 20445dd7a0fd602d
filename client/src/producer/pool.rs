//! The memory for batches: equal blocks, linked into queues. A large record takes several adjacent blocks.

use super::batch::{Batch, Numbers};
use super::outcome::Outcome;
use crate::cluster::Ticket;
use crate::error::{Error, Resource};

/// The index that ends a queue.
const END: usize = usize::MAX;

#[derive(Clone, Copy)]
pub(super) enum State {
    /// The batch takes more records.
    Open,
    Waiting,
    InFlight(Ticket),
    Done(Outcome),
}

/// A block, and the batch that starts in it.
#[derive(Clone, Copy)]
pub(super) struct Block {
    /// The number of blocks of the batch, or 0 if none starts here.
    span: usize,
    pub next: usize,
    pub state: State,
    pub batch: Batch,
    /// The partition, unless it depends on metadata that has not arrived.
    pub partition: Option<i32>,
    /// The first sequence number in the partition's current epoch.
    pub sequence: Option<i32>,
    /// Whether an attempt may have stored the batch.
    pub is_in_doubt: bool,
    /// Whether it has just been queued again, so that a pause has to come first.
    pub needs_backoff: bool,
    /// Whether it no longer waits for more records.
    pub is_flushed: bool,
    /// Whether its delivery timeout was restarted because the application was away.
    pub had_grace: bool,
    /// The uptime from which lingering and the delivery timeout count.
    pub since: u64,
    /// The time by which a broker that stores the batch expires the producer. See `Clock`.
    pub stamp: i64,
}

impl Block {
    pub const FREE: Self = Block {
        span: 0,
        next: END,
        state: State::Open,
        batch: Batch::new(0),
        partition: None,
        sequence: None,
        is_in_doubt: false,
        needs_backoff: false,
        is_flushed: false,
        had_grace: false,
        since: 0,
        stamp: 0,
    };

    pub fn is_free(&self) -> bool {
        self.span == 0
    }

    pub fn is_open(&self) -> bool {
        matches!(self.state, State::Open)
    }

    pub fn is_queued(&self) -> bool {
        matches!(self.state, State::Open | State::Waiting)
    }

    pub fn is_stored(&self) -> bool {
        matches!(self.state, State::Done(Outcome::Stored { .. })) && self.batch.held_back == 0
    }

    pub fn is_lingering(&self) -> bool {
        self.is_open() && self.next == END && !self.is_flushed
    }

    /// Queues the batch as one that was never sent.
    pub fn requeue(&mut self) {
        (self.state, self.sequence, self.is_in_doubt) = (State::Waiting, None, false);
    }
}

/// Batches in the order in which they were accepted.
#[derive(Clone, Copy)]
pub(super) struct Queue {
    pub first: usize,
    pub last: usize,
}

impl Queue {
    pub const EMPTY: Self = Queue { first: END, last: END };

    pub fn is_empty(&self) -> bool {
        self.first == END
    }
}

pub(super) struct Pool<'m> {
    pub blocks: &'m mut [Block],
    /// The bytes of the blocks. With compression, one more block's worth follows for each socket.
    pub bytes: &'m mut [u8],
    pub block_len: usize,
    used: usize,
    /// Counts the batches that have left a queue.
    pub dequeued: usize,
}

impl<'m> Pool<'m> {
    pub fn new(blocks: &'m mut [Block], bytes: &'m mut [u8], block_len: usize) -> Self {
        Pool { blocks, bytes, block_len, used: 0, dequeued: 0 }
    }

    pub fn is_empty(&self) -> bool {
        self.used == 0
    }

    /// The most bytes that one batch can take.
    pub fn max_len(&self) -> usize {
        self.blocks.len().saturating_sub(1) * self.block_len
    }

    #[cfg_attr(target_os = "none", inline(never))]
    pub fn get(&mut self, index: usize) -> Option<(&mut Block, &mut [u8])> {
        let block = self.blocks.get_mut(index)?;
        let memory = self.bytes.get_mut(index * self.block_len..(index + block.span) * self.block_len)?;
        Some((block, memory))
    }

    /// The bytes of two different blocks.
    pub fn pair(&mut self, one: usize, other: usize) -> Option<[&mut [u8]; 2]> {
        let range = |index: usize| index * self.block_len..(index + 1) * self.block_len;
        self.bytes.get_disjoint_mut([range(one), range(other)]).ok()
    }

    pub fn view(&self, index: usize) -> (&Block, &[u8]) {
        let block = self.blocks.get(index).unwrap_or(&Block::FREE);
        (block, self.bytes.get(index * self.block_len..(index + block.span) * self.block_len).unwrap_or_default())
    }

    /// A batch and those after it in its queue.
    pub fn iter(&self, mut next: usize) -> impl Iterator<Item = (usize, &Block)> {
        core::iter::from_fn(move || {
            self.blocks.get(next).map(|block| (core::mem::replace(&mut next, block.next), block))
        })
    }

    /// Takes the first free blocks that hold `len` bytes, if `spare` others stay free.
    #[inline(never)]
    pub fn allocate(&mut self, len: usize, spare: usize) -> Result<usize, Error> {
        let span = len.div_ceil(self.block_len.max(1));
        // The limit always leaves a spare block, so that it does not depend on whether metadata has arrived.
        if span >= self.blocks.len() {
            let block_len = len.div_ceil(self.blocks.len().saturating_sub(1).max(1));
            return Err(Resource::Batches.needs(block_len.saturating_mul(self.blocks.len())));
        }
        if self.used + span + spare > self.blocks.len() {
            return Err(Error::Full);
        }
        let (mut start, mut end) = (0, 0);
        while end - start < span {
            match self.blocks.get(end).ok_or(Error::Full)?.span {
                0 => end += 1,
                taken => (start, end) = (end + taken, end + taken),
            }
        }
        *self.blocks.get_mut(start).ok_or(Error::Full)? = Block { span, ..Block::FREE };
        self.used += span;
        Ok(start)
    }

    pub fn free(&mut self, index: usize) {
        if let Some(block) = self.blocks.get_mut(index) {
            self.used -= core::mem::take(&mut block.span);
        }
    }

    pub fn push(&mut self, queue: &mut Queue, index: usize) {
        *self.blocks.get_mut(queue.last).map_or(&mut queue.first, |last| &mut last.next) = index;
        queue.last = index;
    }

    pub fn push_front(&mut self, queue: &mut Queue, index: usize) {
        if queue.is_empty() {
            queue.last = index;
        }
        if let Some(block) = self.blocks.get_mut(index) {
            block.next = core::mem::replace(&mut queue.first, index);
        }
    }

    #[inline(never)]
    pub fn pop(&mut self, queue: &mut Queue) -> usize {
        let index = queue.first;
        self.dequeued = self.dequeued.wrapping_add(1);
        queue.first = self.blocks.get_mut(index).map_or(END, |block| core::mem::replace(&mut block.next, END));
        if queue.is_empty() {
            *queue = Queue::EMPTY;
        }
        index
    }

    /// Ends a batch as refused, or as unknown if it is in doubt.
    #[inline(never)]
    pub fn give_up(&mut self, index: usize, error: Error) {
        if let Some((block, memory)) = self.get(index) {
            block.state =
                State::Done(if block.is_in_doubt { Outcome::Unknown(error) } else { Outcome::Refused(error) });
            block.batch.seal(memory, &Numbers::NONE);
        }
    }
}
