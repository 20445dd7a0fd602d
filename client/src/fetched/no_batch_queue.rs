//! Stands in for the batch queue without the feature `std`. Its types have no values, so the code that uses them compiles to nothing.

use super::lane::Lane;
use super::unreadable::Unreadable;
use super::when_full::WhenBufferFull;
use crate::slot::PartitionSlot;
use kafka_view::records::Record;

pub(super) struct FetchedBatchQueue {
    pub front: BatchReader,
}

pub(super) enum BatchReader {}

impl FetchedBatchQueue {
    pub fn new(_: usize, _: usize, _: usize) -> Option<Self> {
        None
    }

    pub fn base_len(&self) -> usize {
        match self.front {}
    }

    pub fn limit(&self) -> usize {
        match self.front {}
    }

    pub fn advance(&mut self) -> Option<PartitionSlot> {
        match self.front {}
    }

    pub fn has_partition(&self, _: PartitionSlot) -> bool {
        match self.front {}
    }

    pub fn admit(&mut self, _: Lane, _: usize, _: WhenBufferFull) -> bool {
        match self.front {}
    }

    pub fn start_download(&mut self, _: Lane, _: PartitionSlot, _: usize, _: i64) -> Result<(), Unreadable> {
        match self.front {}
    }

    pub fn extend_download(&mut self, _: Lane, _: &[u8]) {}

    pub fn finish_download(&mut self, _: Lane, _: WhenBufferFull) {}

    pub fn abandon_download(&mut self, _: Lane) {}

    pub fn discard_partition(&mut self, _: PartitionSlot) {}

    pub fn release_partition(&mut self, _: PartitionSlot) {}
}

impl BatchReader {
    pub fn ready_partition(&self) -> Option<PartitionSlot> {
        match *self {}
    }

    pub fn error(&self) -> Option<(Unreadable, i64)> {
        match *self {}
    }

    pub fn peek_offset(&self) -> Option<i64> {
        match *self {}
    }

    pub fn skip_record(&mut self) -> Result<(), Unreadable> {
        match *self {}
    }

    pub fn pop_record(&mut self, _: i64) -> Result<(Record<'_>, i32), (Unreadable, i64)> {
        match *self {}
    }
}
