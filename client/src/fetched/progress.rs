//! Tracks how far a partition has been read into the record buffer, and the error that stops it there.

use super::consume_error::PartitionError;
use super::provisional::{ProvisionalRecords, RecordsDigest};
use super::unreadable::Unreadable;

/// The offset at which reading continues.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct FetchPosition {
    pub offset: i64,
    /// The leader epoch of the record before the offset, or -1.
    pub leader_epoch: i32,
}

impl FetchPosition {
    /// A position without a leader epoch.
    pub const fn at(offset: i64) -> Self {
        FetchPosition { offset, leader_epoch: -1 }
    }
}

/// The part of a partition's cursor that changes while its records are read.
#[derive(Clone, Copy, Debug)]
pub(super) struct FetchProgress {
    /// Every wanted record below this offset is verified, and has entered the buffer.
    pub offset: i64,
    /// The leader epoch of the batch before the offset, or -1.
    pub leader_epoch: i32,
    /// Why nothing can be read at the offset. The error is reported after the buffered records.
    pub error: Option<PartitionError>,
    pub provisional: ProvisionalRecords,
    /// Why reading has stopped early in the latest response.
    pub flaw: Option<ResponseFlaw>,
}

/// A fault of a response that says nothing against the records at the offset, so they must not be skipped.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ResponseFlaw {
    /// The batch for the fetch offset extends beyond the response. Kafka truncates only later batches (KIP-74).
    CutFirstBatch,
    /// A batch starts inside the previous one. Nisshi sends that for a compacted topic.
    Overlap,
    /// A batch starts before the previous one.
    Disorder,
}

impl FetchProgress {
    pub const fn new(offset: i64, leader_epoch: i32) -> Self {
        FetchProgress { offset, leader_epoch, error: None, provisional: ProvisionalRecords::NONE, flaw: None }
    }

    /// Marks the records from the current offset through `last_offset` as unreadable. If the cause is a record that is too large,
    /// only that record is marked.
    pub fn set_unreadable(&mut self, cause: Unreadable, last_offset: i64) {
        let is_single_record = matches!(cause, Unreadable::TooLarge { .. });
        let last_offset = if is_single_record { self.offset } else { last_offset.max(self.offset) };
        self.error = Some(PartitionError::Unreadable(cause, last_offset));
    }

    /// Changes why records are unreadable, but not which records.
    pub fn replace_unreadable_cause(&mut self, new_cause: Unreadable) {
        if let Some(PartitionError::Unreadable(cause, _)) = &mut self.error {
            *cause = new_cause;
        }
    }

    /// Why the records at the offset are unreadable, and the last offset that is affected.
    pub fn unreadable_error(&self) -> Option<(Unreadable, i64)> {
        match self.error {
            Some(PartitionError::Unreadable(cause, last_offset)) => Some((cause, last_offset)),
            _ => None,
        }
    }

    /// The digest of the provisional records that the application has received after the offset, if any.
    pub fn delivered_digest(&self) -> Option<RecordsDigest> {
        self.provisional.digest_after(self.offset)
    }
}
