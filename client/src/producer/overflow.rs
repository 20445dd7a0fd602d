//! Batches for which the pool has bytes, but no slot.
//!
//! In an outage, a few small batches in flight can use up `BATCHES`. A partition's later batches then go into its *overflow*:
//! the bytes after the memory of its last regular batch. Whenever one of the partition's batches is freed, its slot passes to
//! the oldest overflow batch.

use super::encoded_batch::EncodedBatch;
use core::ops::Range;
use kafka_view::records::HEADER_LEN;

const DESCRIPTION_WORDS: usize = 6;

// An overflow batch's description is stored in the bytes for its batch header, which are unused until the batch is sealed.
const _: () = assert!(DESCRIPTION_WORDS * size_of::<u64>() <= HEADER_LEN);

/// A copy of the description that is stored at the start of an overflow batch's memory.
#[derive(Clone, Copy)]
pub(super) struct OverflowBatch {
    pub encoded: EncodedBatch,
    /// The uptime from which its delivery timeout counts.
    pub timeout_start: u64,
    /// Where its memory starts in the overflow.
    pub start: usize,
    /// The length of its memory.
    pub len: usize,
}

impl OverflowBatch {
    /// The batch whose memory starts at `start`, unless the overflow ends there.
    pub fn read_description(overflow: &[u8], start: usize) -> Option<Self> {
        let header = overflow.get(start..)?.get(..HEADER_LEN)?;
        let mut words = [0; DESCRIPTION_WORDS];
        for (word, bytes) in words.iter_mut().zip(header.chunks_exact(size_of::<u64>())) {
            *word = u64::from_ne_bytes(bytes.try_into().ok()?);
        }
        let [len, timeout_start, base_timestamp, max_timestamp, front_len, count] = words;
        let mut encoded = EncodedBatch::new(base_timestamp as i64);
        encoded.front.max_timestamp = max_timestamp as i64;
        encoded.front.len = front_len.try_into().ok()?;
        encoded.front.count = count.try_into().ok()?;
        Some(OverflowBatch { encoded, timeout_start, start, len: len.try_into().ok()? })
    }

    /// The batches of an overflow, oldest first.
    #[cfg(feature = "std")]
    pub fn all(overflow: &[u8]) -> impl Iterator<Item = Self> {
        let first = Self::read_description(overflow, 0);
        core::iter::successors(first, |batch| Self::read_description(overflow, batch.range().end))
    }

    /// The newest batch of an overflow.
    pub fn last(overflow: &[u8]) -> Option<Self> {
        let mut last = Self::read_description(overflow, 0)?;
        while let Some(next) = Self::read_description(overflow, last.range().end) {
            last = next;
        }
        Some(last)
    }

    pub fn range(&self) -> Range<usize> {
        self.start..self.start + self.len
    }

    /// Stores the description in the overflow, and returns the batch's memory.
    pub fn write_description<'o>(&self, overflow: &'o mut [u8]) -> &'o mut [u8] {
        let EncodedBatch { front, base_timestamp, .. } = self.encoded;
        let words: [u64; DESCRIPTION_WORDS] = [
            self.len as u64,
            self.timeout_start,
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
