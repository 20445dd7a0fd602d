//! Holds fetched records until their delivery, and chooses between the record buffer and the batch queue for each batch.
//!
//! A partition's records stay in order because of two rules: the buffer accepts none while the queue has any, and the queue
//! advances only while the buffer is empty.

use super::batch_queue::FetchedBatchQueue;
use super::buffer::RecordBuffer;
use super::decompressor::DynDecompressor;
use super::heap_decompressor::HeapDecompressor;
use super::lane::Lane;
use super::unreadable::Unreadable;
use super::when_full::WhenBufferFull;
use crate::platform::HAS_STD;
use crate::slot::{PartitionSlot, SocketSlot};
use kafka_view::compression::Codec;
use kafka_view::records::{BatchHeader, Record};

/// The records that have arrived, and that the application has yet to receive.
pub(crate) struct RecordStore<'m> {
    pub(super) buffer: RecordBuffer<'m>,
    /// Decompresses into the buffer.
    pub(super) decompressor: Option<&'m mut dyn DynDecompressor>,
    latest_batch_len: u32,
    queue: Option<FetchedBatchQueue>,
    /// Whether the application has supplied the decompressor, whose limits then apply to all compressed batches.
    has_custom_decompressor: bool,
}

/// Where the records of a batch are kept.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum BatchPlace {
    Buffer,
    Queue,
}

impl<'m> RecordStore<'m> {
    /// A store with only a record buffer.
    pub fn new(buffer: &'m mut [u8], decompressor: Option<&'m mut dyn DynDecompressor>) -> Self {
        RecordStore {
            buffer: RecordBuffer::new(buffer),
            decompressor,
            latest_batch_len: 0,
            queue: None,
            has_custom_decompressor: false,
        }
    }

    /// A store that also has a batch queue, if this is a host and the memory is on the heap.
    pub fn growing(buffer: &'m mut [u8], heap: &'m mut HeapDecompressor<'m>, memory_limit: usize) -> Self {
        let queue = FetchedBatchQueue::new(buffer.len(), heap.len(), memory_limit);
        RecordStore { queue, ..Self::new(buffer, heap.decompressor()) }
    }

    pub(super) fn set_decompressor(&mut self, decompressor: &'m mut dyn DynDecompressor) {
        self.decompressor = Some(decompressor);
        self.has_custom_decompressor = true;
    }

    /// The size of the record buffer.
    pub fn buffer_len(&self) -> usize {
        self.buffer.capacity()
    }

    /// The bytes of batches that the store can hold without growing.
    pub fn base_len(&self) -> usize {
        self.queue.as_ref().map_or(self.buffer_len(), FetchedBatchQueue::base_len)
    }

    /// The most bytes of batches that the store can hold.
    pub fn max_len(&self) -> usize {
        self.queue.as_ref().map_or(self.buffer_len(), FetchedBatchQueue::limit)
    }

    /// The most bytes that the store may allocate. It is zero without a batch queue.
    pub(super) fn heap_limit(&self) -> usize {
        self.queue.as_ref().map_or(0, FetchedBatchQueue::limit)
    }

    /// The size of the latest batch on the wire, or zero.
    pub fn latest_batch_len(&self) -> u32 {
        self.latest_batch_len
    }

    /// Notes the size of an arriving batch. A transaction marker says nothing about the size of other batches.
    pub(super) fn on_batch_header(&mut self, header: &BatchHeader<'_>) {
        if !header.is_control() {
            self.latest_batch_len = u32::try_from(header.size()).unwrap_or(u32::MAX);
        }
    }

    /// The lane in which the socket's responses are read.
    pub fn lane(&self, socket: SocketSlot) -> Lane {
        if self.queue.is_some() { Lane::of(socket) } else { Lane::FIRST }
    }
}

/// Reading. The methods of [`RecordBuffer`] with the same names describe these.
impl RecordStore<'_> {
    #[inline]
    pub fn next_record_partition(&mut self) -> Option<PartitionSlot> {
        if let Some(queue) = &mut self.queue {
            let ready = queue.front.ready_partition();
            return ready.or_else(|| self.buffer.next_record_partition()).or_else(|| queue.advance());
        }
        self.buffer.next_record_partition()
    }

    pub fn peek_offset(&self) -> Option<i64> {
        if let Some(queue) = self.queue.as_ref().filter(|queue| queue.front.ready_partition().is_some()) {
            return queue.front.peek_offset();
        }
        self.buffer.peek_offset()
    }

    /// Why the next records cannot be decompressed, and the last offset that is affected.
    pub fn peek_error(&self) -> Option<(Unreadable, i64)> {
        self.queue.as_ref()?.front.error()
    }

    #[inline(always)]
    pub fn pop_record(&mut self, min_offset: i64) -> Result<(Record<'_>, i32), (Unreadable, i64)> {
        if let Some(queue) = self.queue.as_mut().filter(|queue| queue.front.ready_partition().is_some()) {
            return queue.front.pop_record(min_offset);
        }
        self.buffer.pop_record(min_offset)
    }

    pub fn skip_record(&mut self) -> Result<(), Unreadable> {
        if let Some(queue) = self.queue.as_mut().filter(|queue| queue.front.ready_partition().is_some()) {
            return queue.front.skip_record();
        }
        self.buffer.skip_record()
    }

    pub fn discard_partition(&mut self, slot: PartitionSlot) {
        if let Some(queue) = &mut self.queue {
            queue.discard_partition(slot);
        }
        self.buffer.discard_partition(slot);
    }

    /// Makes the [withheld](WhenBufferFull::Withhold) records of a partition readable.
    pub fn release_partition(&mut self, slot: PartitionSlot) {
        if let Some(queue) = &mut self.queue {
            queue.release_partition(slot);
        }
    }
}

/// Writing. The methods for downloads forward to the batch queue, if there is one.
impl RecordStore<'_> {
    /// Where a batch of `len` bytes can be kept now, or `None` until the application has made room.
    pub(super) fn find_place(
        &mut self,
        lane: Lane,
        slot: PartitionSlot,
        len: usize,
        codec: Codec,
        when_full: WhenBufferFull,
    ) -> Option<BatchPlace> {
        if HAS_STD && len <= self.max_len() && (codec == Codec::None || !self.has_custom_decompressor) {
            self.next_record_partition(); // frees a batch that has been delivered
            if let Some(queue) = &mut self.queue {
                return queue.admit(lane, len, when_full).then_some(BatchPlace::Queue);
            }
        }
        self.find_place_in_buffer(slot, len, codec, when_full)
    }

    /// Like [`find_place`](Self::find_place), for a batch that the batch queue cannot hold.
    pub(super) fn find_place_in_buffer(
        &mut self,
        slot: PartitionSlot,
        len: usize,
        codec: Codec,
        when_full: WhenBufferFull,
    ) -> Option<BatchPlace> {
        let max_stored_len = if codec == Codec::None { len } else { usize::MAX };
        let should_drain = when_full == WhenBufferFull::Wait && self.buffer.should_drain_before_batch(max_stored_len);
        (!should_drain && !self.has_queued_batches(slot)).then_some(BatchPlace::Buffer)
    }

    /// Whether the partition has records in the batch queue, which records in the buffer would overtake.
    pub(super) fn has_queued_batches(&self, slot: PartitionSlot) -> bool {
        self.queue.as_ref().is_some_and(|queue| queue.has_partition(slot))
    }

    pub(super) fn start_download(
        &mut self,
        lane: Lane,
        slot: PartitionSlot,
        len: usize,
        first_wanted_delta: i64,
    ) -> Result<(), Unreadable> {
        if let Some(queue) = &mut self.queue {
            queue.start_download(lane, slot, len, first_wanted_delta)?;
        }
        Ok(())
    }

    pub(super) fn extend_download(&mut self, lane: Lane, bytes: &[u8]) {
        if let Some(queue) = &mut self.queue {
            queue.extend_download(lane, bytes);
        }
    }

    pub(super) fn finish_download(&mut self, lane: Lane, when_full: WhenBufferFull) {
        if let Some(queue) = &mut self.queue {
            queue.finish_download(lane, when_full);
        }
    }

    pub(super) fn abandon_download(&mut self, lane: Lane) {
        if let Some(queue) = &mut self.queue {
            queue.abandon_download(lane);
        }
    }
}
