//! Batches for which the pool has bytes, but no row.
//!
//! In an outage, a few small batches in flight can use up `BATCHES`. A partition's later batches are then *parked* in its
//! *overflow*: the bytes after the memory of its last block. Whenever the partition is done with a block, that block's row
//! passes to the oldest parked batch.

use super::batch::Batch;
use core::ops::Range;
use kafka_view::records::HEADER_LEN;

const WORDS: usize = 6;

// A parked batch is described in the room for its header, which is unused until the batch is sealed.
const _: () = assert!(WORDS * size_of::<u64>() <= HEADER_LEN);

#[derive(Clone, Copy)]
pub(super) struct Parked {
    pub batch: Batch,
    /// The uptime from which its delivery timeout counts.
    pub since: u64,
    /// Where its memory starts in the overflow.
    pub start: usize,
    /// The bytes of its memory.
    pub len: usize,
}

impl Parked {
    /// The batch whose memory starts at `start`, unless the overflow ends there.
    pub fn read(overflow: &[u8], start: usize) -> Option<Self> {
        let header = overflow.get(start..)?.get(..HEADER_LEN)?;
        let mut words = [0; WORDS];
        for (word, bytes) in words.iter_mut().zip(header.chunks_exact(size_of::<u64>())) {
            *word = u64::from_ne_bytes(bytes.try_into().ok()?);
        }
        let [len, since, base_timestamp, max_timestamp, front_len, count] = words;
        let mut batch = Batch::new(base_timestamp as i64);
        batch.front.max_timestamp = max_timestamp as i64;
        batch.front.len = front_len.try_into().ok()?;
        batch.front.count = count.try_into().ok()?;
        Some(Parked { batch, since, start, len: len.try_into().ok()? })
    }

    /// The newest batch of an overflow.
    pub fn last(overflow: &[u8]) -> Option<Self> {
        let mut last = Self::read(overflow, 0)?;
        while let Some(next) = Self::read(overflow, last.range().end) {
            last = next;
        }
        Some(last)
    }

    pub fn range(&self) -> Range<usize> {
        self.start..self.start + self.len
    }

    /// Writes the description, and returns the batch's memory.
    pub fn write<'o>(&self, overflow: &'o mut [u8]) -> &'o mut [u8] {
        let Batch { front, base_timestamp, .. } = self.batch;
        let words: [u64; WORDS] = [
            self.len as u64,
            self.since,
            base_timestamp as u64,
            front.max_timestamp as u64,
            front.len as u64,
            front.count as u64,
        ];
        let memory = overflow.get_mut(self.range()).unwrap_or_default();
        debug_assert!(memory.len() >= HEADER_LEN, "the overflow should have room for the batch");
        for (word, bytes) in words.iter().zip(memory.chunks_exact_mut(size_of::<u64>())) {
            crate::bytes::copy(bytes, &word.to_ne_bytes());
        }
        memory
    }
}
