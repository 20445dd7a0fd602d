//! The records of one partition that the consumer has handed over, and whose jobs have not finished.

use super::queued_record::QueuedRecord;
use crate::consumer::ConsumeError;
use crate::fetched::FetchPosition;
use crate::slot::TopicSlot;
use std::collections::VecDeque;

/// A partition's running job, the records that wait for it, and the error that follows them.
pub(super) struct JobQueue {
    id: JobId,
    job: PartitionJobState,
    records: VecDeque<QueuedRecord>,
    /// The bytes of memory that `records` occupy.
    memory_len: usize,
    /// An error of the partition, which is reported once the earlier records are finished.
    error: Option<ConsumeError>,
    /// Whether the scheduler has paused the partition, and so has to resume it.
    pub has_paused_partition: bool,
    /// Whether the group is waiting for the running job, so that it can give the partition to another member.
    pub is_revoked: bool,
}

/// Identifies a job by its partition. It is not a `PartitionSlot`, because a job can outlast the slot of a lost partition.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct JobId {
    pub(super) topic: TopicSlot,
    pub partition: i32,
}

/// Whether a partition can start its next job.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum PartitionJobState {
    Idle,
    /// A job is running. The position is the one before its record.
    Running(FetchPosition),
    /// The member has owned the partition before, and an aborted job from that time has yet to end.
    AwaitingAborted,
}

impl JobQueue {
    pub fn new(id: JobId, job: PartitionJobState) -> Self {
        JobQueue {
            id,
            job,
            records: VecDeque::new(),
            memory_len: 0,
            error: None,
            has_paused_partition: false,
            is_revoked: false,
        }
    }

    pub fn id(&self) -> JobId {
        self.id
    }

    pub fn memory_len(&self) -> usize {
        self.memory_len
    }

    pub fn is_job_running(&self) -> bool {
        matches!(self.job, PartitionJobState::Running(_))
    }

    pub fn can_start_job(&self) -> bool {
        self.job == PartitionJobState::Idle && !self.records.is_empty()
    }

    /// The position before the oldest unfinished record, if there is one.
    pub fn first_unfinished(&self) -> Option<FetchPosition> {
        match self.job {
            PartitionJobState::Running(position) => Some(position),
            _ => self.first_waiting(),
        }
    }

    /// The position before the oldest record whose job has not started, if there is one.
    pub fn first_waiting(&self) -> Option<FetchPosition> {
        self.records.front().map(|record| record.position_before)
    }

    pub fn push(&mut self, record: QueuedRecord) {
        self.memory_len += record.memory_len();
        self.records.push_back(record);
    }

    /// Removes the oldest record, and notes that its job is running.
    pub fn start_job(&mut self) -> Option<QueuedRecord> {
        let record = self.records.pop_front()?;
        self.memory_len -= record.memory_len();
        self.job = PartitionJobState::Running(record.position_before);
        // Otherwise each partition would keep room for the longest queue that it has ever had.
        if self.records.len() < self.records.capacity() / 4 {
            self.records.shrink_to(self.records.capacity() / 2);
        }
        Some(record)
    }

    pub fn on_job_ended(&mut self) {
        self.job = PartitionJobState::Idle;
    }

    /// Drops the waiting records and the error.
    pub fn clear(&mut self) {
        self.records = VecDeque::new();
        self.memory_len = 0;
        self.error = None;
    }

    pub fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Holds an error back until the earlier records are finished. Only the first error is kept.
    pub fn defer_error(&mut self, error: ConsumeError) {
        self.error.get_or_insert(error);
    }

    /// Removes and returns the error, once the earlier records are finished.
    pub fn take_due_error(&mut self) -> Option<ConsumeError> {
        if self.first_unfinished().is_none() { self.error.take() } else { None }
    }
}
