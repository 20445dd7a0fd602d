//! Keeps whole batches on the heap between their arrival and their delivery.
//!
//! Each lane downloads into its own allocation, so a silent broker holds up no other. A batch stays compressed until it reaches
//! the front of the queue, so it is downloaded once however far it expands.

mod batch_reader;
mod decompression;
mod spare_buffers;

use super::buffer::CACHE_FRIENDLY_LEN;
use super::lane::{Lane, PerLane};
use super::unreadable::Unreadable;
use super::when_full::WhenBufferFull;
use crate::platform::IS_HOST;
use crate::slot::PartitionSlot;
use alloc::collections::VecDeque;
use batch_reader::{BatchProgress, BatchReader, WholeBatch};
use spare_buffers::SpareBuffers;

/// The batches that are arriving, waiting, or being delivered.
pub(super) struct FetchedBatchQueue {
    /// Reads the front batch.
    pub front: BatchReader,
    /// The verified batches after the front batch.
    ready: VecDeque<WholeBatch>,
    /// The verified batches that wait for [`release_partition`](Self::release_partition).
    withheld: VecDeque<WholeBatch>,
    downloads: PerLane<Option<WholeBatch>>,
    /// The bytes of each lane's batches, at any stage.
    held_by_lane: PerLane<usize>,
    held_len: usize,
    /// A response that may wait does so once its lane holds this many bytes.
    read_ahead_len: usize,
    /// The size of the memory before it grows.
    base_len: usize,
    limit: usize,
    /// The lane that waits for room under the limit. It goes first, so that small batches cannot starve a large one.
    next_in_line: Option<Lane>,
    spare_buffers: SpareBuffers,
}

impl FetchedBatchQueue {
    /// Returns `None` unless this is a host whose memory has `base_len` bytes on the heap.
    pub fn new(buffer_len: usize, base_len: usize, limit: usize) -> Option<Self> {
        let limit = limit.max(base_len);
        (IS_HOST && base_len > 0).then(|| FetchedBatchQueue {
            front: BatchReader::new(limit),
            ready: VecDeque::new(),
            withheld: VecDeque::new(),
            downloads: PerLane::default(),
            held_by_lane: PerLane::default(),
            held_len: 0,
            read_ahead_len: buffer_len.min(CACHE_FRIENDLY_LEN),
            base_len,
            limit,
            next_in_line: None,
            spare_buffers: SpareBuffers::default(),
        })
    }

    pub fn base_len(&self) -> usize {
        self.base_len
    }

    /// The most bytes of batches to hold at once.
    pub fn limit(&self) -> usize {
        self.limit
    }

    // Reading

    /// Finds the next record, and returns its partition.
    #[inline(never)]
    pub fn advance(&mut self) -> Option<PartitionSlot> {
        loop {
            match self.front.advance() {
                BatchProgress::AtRecord(slot) => return Some(slot),
                BatchProgress::Failed(slot) => self.discard_partition(slot),
                BatchProgress::Finished => self.free_front_batch(),
            }
            self.front.start(self.ready.pop_front()?);
        }
    }

    /// Whether the partition has a verified batch.
    pub fn has_partition(&self, slot: PartitionSlot) -> bool {
        self.front.partition() == Some(slot) || self.ready.iter().chain(&self.withheld).any(|batch| batch.slot == slot)
    }

    /// Discards the verified batches of a partition.
    pub fn discard_partition(&mut self, slot: PartitionSlot) {
        if self.front.partition() == Some(slot) {
            self.free_front_batch();
        }
        self.release_partition(slot);
        for batch in take_batches_of(slot, &mut self.ready) {
            self.free(batch);
        }
    }

    /// Makes the withheld batches of a partition readable.
    pub fn release_partition(&mut self, slot: PartitionSlot) {
        self.ready.extend(take_batches_of(slot, &mut self.withheld));
    }

    fn free_front_batch(&mut self) {
        if let Some(batch) = self.front.finish() {
            self.free(batch);
        }
    }

    fn free(&mut self, batch: WholeBatch) {
        self.held_len -= batch.len;
        *self.held_by_lane.at(batch.lane) -= batch.len;
        self.spare_buffers.give_back(batch.bytes, self.base_len.saturating_sub(self.held_len));
    }

    // Writing

    /// Returns whether a lane may download a batch of `len` bytes now. A lane that waits for room gets in line.
    pub fn admit(&mut self, lane: Lane, len: usize, when_full: WhenBufferFull) -> bool {
        if let Some(slot) = self.front.failed_partition() {
            self.discard_partition(slot); // a later discard would hit the batches that are fetched again
        }
        let held_by_lane = *self.held_by_lane.at(lane);
        let is_within_read_ahead = match when_full {
            WhenBufferFull::Wait => held_by_lane + len <= self.read_ahead_len,
            WhenBufferFull::Skip => self.held_len + len <= self.base_len,
            WhenBufferFull::Withhold => true,
        };
        if held_by_lane > 0 && !is_within_read_ahead {
            return false;
        }
        if self.next_in_line.is_some_and(|next| next != lane) {
            return false;
        }
        let has_room = self.held_len + len <= self.limit;
        self.next_in_line = (!has_room && when_full == WhenBufferFull::Wait).then_some(lane);
        has_room
    }

    /// Allocates an admitted batch of `len` bytes. Its records before `first_wanted_delta` will not be delivered.
    pub fn start_download(
        &mut self,
        lane: Lane,
        slot: PartitionSlot,
        len: usize,
        first_wanted_delta: i64,
    ) -> Result<(), Unreadable> {
        debug_assert!(self.downloads.at(lane).is_none(), "a lane should download one batch at a time");
        let bytes = self.spare_buffers.take_or_allocate(len).ok_or(Unreadable::OutOfMemory { needed: len })?;
        self.held_len += len;
        *self.held_by_lane.at(lane) += len;
        *self.downloads.at(lane) = Some(WholeBatch { slot, lane, len, first_wanted_delta, bytes });
        Ok(())
    }

    /// Appends to the lane's download, if it has one.
    pub fn extend_download(&mut self, lane: Lane, bytes: &[u8]) {
        if let Some(batch) = self.downloads.at(lane) {
            batch.bytes.extend_from_slice(bytes);
        }
    }

    /// Queues the lane's download, if it has one. The checksum must have matched.
    pub fn finish_download(&mut self, lane: Lane, when_full: WhenBufferFull) {
        let batches = if when_full == WhenBufferFull::Withhold { &mut self.withheld } else { &mut self.ready };
        batches.extend(self.downloads.at(lane).take());
    }

    /// Drops the lane's download and its place in line, if it has either.
    pub fn abandon_download(&mut self, lane: Lane) {
        self.next_in_line.take_if(|next| *next == lane);
        if let Some(batch) = self.downloads.at(lane).take() {
            self.free(batch);
        }
    }
}

/// Removes and returns the batches of a partition. All batches keep their order.
fn take_batches_of(slot: PartitionSlot, batches: &mut VecDeque<WholeBatch>) -> VecDeque<WholeBatch> {
    if !batches.iter().any(|batch| batch.slot == slot) {
        return VecDeque::new();
    }
    let (taken, kept) = batches.drain(..).partition(|batch| batch.slot == slot);
    *batches = kept;
    taken
}

#[cfg(test)]
mod tests {
    use super::*;

    fn download(queue: &mut FetchedBatchQueue, lane: usize, len: usize) -> bool {
        let is_admitted = queue.admit(Lane([lane]), len, WhenBufferFull::Wait);
        if is_admitted {
            queue.start_download(Lane([lane]), PartitionSlot::FIRST, len, 0).unwrap();
        }
        is_admitted
    }

    #[test]
    fn lanes_download_at_once_up_to_the_limit_and_then_in_turn() {
        let mut queue = FetchedBatchQueue::new(100, 1000, 0).unwrap();
        assert!(download(&mut queue, 0, 400));
        assert!(download(&mut queue, 1, 400));
        assert!(!download(&mut queue, 2, 900));
        queue.abandon_download(Lane([0]));
        assert!(!download(&mut queue, 0, 100));
        queue.abandon_download(Lane([1]));
        assert!(download(&mut queue, 2, 900));
        assert!(download(&mut queue, 0, 100));
    }
}
