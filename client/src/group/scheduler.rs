//! Decides which records of a group consumer get a job, when jobs run concurrently. It does no I/O and spawns nothing.
//!
//! Each partition runs one job at a time, and the partitions take turns. The consumer has a single record buffer, in which the
//! records of a slow partition would hold up all others. So each step moves the buffered records into one [`JobQueue`] per
//! partition.
//!
//! The consumer's positions are therefore ahead of the finished work. The scheduler replaces them in every commit, and moves
//! them back when it is dropped.

mod queue;
mod queued_record;

use super::config::DEFAULT_AUTO_COMMIT_MS;
use super::state::GroupConsumer;
use crate::consumer::{ConsumeError, Fetched};
use crate::error::Error;
use crate::machine::{Machine, Socket};
use crate::slot::PartitionSlot;
use crate::time::Time;
pub(crate) use queue::JobId;
use queue::{JobQueue, PartitionJobState};
use queued_record::QueuedRecord;
use std::collections::{HashMap, VecDeque};
use std::vec::Vec;

/// The bytes of queued records that the partitions share equally. A partition that has used up its share is not fetched.
const READ_AHEAD_LEN: usize = 16 << 20;

/// A response that is already on its way may exceed a partition's share, until all queues together hold this many bytes. The rest
/// of such a response is then dropped, and fetched again later.
const MAX_QUEUED_LEN: usize = 64 << 20;

/// A Fetch asks a partition for this fraction of its share. A queued copy is larger than its record, and the partition is fetched
/// again while half of its share is still queued.
const FETCHES_PER_SHARE: usize = 4;

/// The jobs of revoked partitions may use this percentage of the rebalance timeout. The rest is for the commit and the heartbeat.
const REVOKED_JOB_TIME_PERCENT: u64 = 90;

/// A group consumer whose records are processed by concurrent jobs. Drive it as a [`Machine`], in place of the consumer.
pub(crate) struct JobScheduler<'c, 'm> {
    member: &'c mut GroupConsumer<'m>,
    queues: HashMap<PartitionSlot, JobQueue>,
    /// The bytes of memory in all queues.
    queued_len: usize,
    /// The partitions that can start a job, in the order of their turns.
    ready: VecDeque<PartitionSlot>,
    /// The jobs that a revocation is waiting for, if there are any.
    revocation: Option<RevokedJobs>,
    /// The jobs that the caller has yet to abort.
    jobs_to_abort: Vec<JobId>,
    /// The jobs whose result no longer counts, and that have yet to end.
    abandoned_jobs: Vec<JobId>,
    /// Whether no more jobs start.
    is_stopping: bool,
    /// The error that has stopped the scheduler, until the caller takes it.
    error: Option<ConsumeError>,
    /// The consumer's own setting, which the scheduler restores.
    auto_commit_ms: Option<u32>,
}

/// The running jobs of revoked partitions.
#[derive(Clone, Copy)]
struct RevokedJobs {
    count: usize,
    abort_at: u64,
}

/// How a job has ended.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum JobOutcome {
    Succeeded,
    Failed,
}

impl<'c, 'm> JobScheduler<'c, 'm> {
    /// Takes control of a consumer. Like a poll, this finishes the consumer's previous record.
    pub fn new(member: &'c mut GroupConsumer<'m>) -> Self {
        member.finish_record();
        // The application cannot commit while the scheduler has the consumer.
        let auto_commit_ms = member.committer.auto_commit_ms();
        member.committer.set_auto_commit_ms(Some(auto_commit_ms.unwrap_or(DEFAULT_AUTO_COMMIT_MS)));
        JobScheduler {
            member,
            queues: HashMap::new(),
            queued_len: 0,
            ready: VecDeque::new(),
            revocation: None,
            jobs_to_abort: Vec::new(),
            abandoned_jobs: Vec::new(),
            is_stopping: false,
            error: None,
            auto_commit_ms,
        }
    }

    /// Starts no more jobs. The running jobs go on, and are committed when they finish.
    pub fn stop(&mut self) {
        self.is_stopping = true;
        self.member.stop_fetching();
    }

    pub fn is_stopping(&self) -> bool {
        self.is_stopping
    }

    /// Whether [`take_error`](Self::take_error) or [`take_job_to_abort`](Self::take_job_to_abort) has something to return.
    pub fn needs_attention(&self) -> bool {
        self.error.is_some() || !self.jobs_to_abort.is_empty()
    }

    /// Removes and returns the consumer's error that has stopped the scheduler.
    pub fn take_error(&mut self) -> Option<ConsumeError> {
        self.error.take()
    }

    /// Removes and returns a job that has to be aborted. Report its end like that of any other job.
    pub fn take_job_to_abort(&mut self) -> Option<JobId> {
        self.jobs_to_abort.pop()
    }

    pub fn topic(&self, job: JobId) -> &str {
        self.member.consumer.topics().name(job.topic)
    }

    fn stop_with_error(&mut self, error: ConsumeError) {
        if self.is_stopping {
            // A reset would never be reported again.
            self.member.consumer.restore_error(error);
            return;
        }
        self.error = Some(error);
        self.stop();
    }

    fn job_id(&self, slot: PartitionSlot) -> JobId {
        let metadata = self.member.consumer.topics()[slot];
        JobId { topic: metadata.topic, partition: metadata.index }
    }
}

/// Starting and ending jobs.
impl JobScheduler<'_, '_> {
    /// Whether a record is waiting for a job. Ask right after a step, which checks that the member still owns its partitions.
    pub fn can_start_job(&self) -> bool {
        !self.is_stopping && !self.ready.is_empty() && !self.member.are_records_blocked()
    }

    /// Passes the next record to `start`, if a job can start.
    pub fn start_job<T>(&mut self, start: impl FnOnce(JobId, Fetched<'_>) -> T) -> Option<T> {
        if !self.can_start_job() {
            return None;
        }
        let slot = self.ready.pop_front()?;
        let share = self.read_ahead_share();
        let queue = self.queues.get_mut(&slot)?;
        let queued = queue.start_job()?;
        self.queued_len -= queued.memory_len();
        if queue.has_paused_partition && queue.memory_len() < share / 2 && !queue.has_error() {
            queue.has_paused_partition = false;
            self.member.consumer.resume_partition(slot);
        }
        self.member.committer.on_job_started(slot, queued.position_before);

        let job = self.job_id(slot);
        let Some(record) = queued.decode() else {
            self.stop_with_error(Error::Internal.into());
            return None;
        };
        Some(start(job, Fetched { topic: self.topic(job), partition: job.partition, record }))
    }

    /// Handles the end of a job, and returns whether its outcome counts. A failure that counts stops the scheduler.
    pub fn on_job_ended(&mut self, job: JobId, outcome: JobOutcome) -> bool {
        let is_abandoned = self.abandoned_jobs.contains(&job);
        self.abandoned_jobs.retain(|abandoned| *abandoned != job);
        self.jobs_to_abort.retain(|to_abort| *to_abort != job);
        let Some(slot) = self.member.consumer.topics().find_partition(job.topic, job.partition) else { return false };
        let Some(queue) = self.queues.get_mut(&slot) else { return false };

        if outcome == JobOutcome::Failed && !is_abandoned {
            self.give_back_records(slot);
            self.stop();
            return true;
        }
        queue.on_job_ended();
        if queue.is_revoked {
            self.remove_queue(slot);
        } else if queue.can_start_job() {
            self.ready.push_back(slot);
        } else if let Some(error) = queue.take_due_error() {
            self.stop_with_error(error);
        }
        !is_abandoned
    }

    /// Gives up on a partition's job, if one is running.
    fn abandon_job(&mut self, slot: PartitionSlot) {
        let Some(job) = self.queues.get(&slot).filter(|queue| queue.is_job_running()).map(JobQueue::id) else { return };
        warn!("aborting the job of {}-{}", self.topic(job), job.partition);
        self.jobs_to_abort.push(job);
        self.abandoned_jobs.push(job);
    }

    /// Moves a partition back to its oldest unfinished record, and leaves the partition to the consumer again.
    fn give_back_records(&mut self, slot: PartitionSlot) {
        let Some(queue) = self.remove_queue(slot) else { return };
        if let Some(position) = queue.first_unfinished() {
            self.member.consumer.rewind_partition(slot, position);
        }
        if queue.has_paused_partition && !queue.is_revoked {
            self.member.consumer.resume_partition(slot);
        }
    }

    fn remove_queue(&mut self, slot: PartitionSlot) -> Option<JobQueue> {
        let queue = self.queues.remove(&slot)?;
        self.queued_len -= queue.memory_len();
        if queue.can_start_job() {
            self.ready.retain(|ready| *ready != slot);
        }
        if let Some(revocation) = self.revocation.as_mut().filter(|_| queue.is_revoked) {
            revocation.count -= 1;
        }
        self.revocation.take_if(|revocation| revocation.count == 0);
        Some(queue)
    }
}

impl<'m> Machine<'m> for JobScheduler<'_, 'm> {
    fn advance(&mut self, now: Time) -> u64 {
        self.member.begin_step_and_sync_ownership(now);
        self.follow_ownership();
        self.abort_overdue_revoked_jobs();
        self.start_commit_if_due();
        self.member.commit_and_send_heartbeat();
        // The other partitions go on while a revocation waits for its jobs.
        let awaits_revocation_commit = self.member.ownership.is_revoking() && self.revocation.is_none();
        self.limit_fetching();
        self.member.gate_records_and_fetch(awaits_revocation_commit);
        let next_step_at = self.member.end_step();
        let has_received = self.receive_records();
        // A response may be waiting for room in the record buffer.
        if has_received { now.uptime_ms } else { next_step_at }
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.member.socket(index)
    }
}

/// Rebalances and commits.
impl JobScheduler<'_, '_> {
    /// Updates the queues of the partitions that have been revoked or lost.
    fn follow_ownership(&mut self) {
        let has_changed = self.member.ownership.skip_events(&mut self.member.consumer);
        if !has_changed {
            return;
        }
        let queues = Vec::from_iter(self.queues.iter().map(|(slot, queue)| (*slot, queue.is_revoked)));
        for (slot, was_revoked) in queues {
            let is_reading = self.member.ownership.is_reading(slot);
            // A revoked partition that is lost frees its slot at once, so a new partition may be reading in that slot.
            let is_lost = !self.member.ownership.is_owned(slot) || (was_revoked && is_reading);
            if is_lost {
                self.abandon_job(slot);
                self.remove_queue(slot);
            } else if !is_reading && !was_revoked {
                self.on_partition_revoked(slot);
            }
        }
    }

    /// Leaves a partition's waiting records to its next owner. Only the running job has to finish.
    fn on_partition_revoked(&mut self, slot: PartitionSlot) {
        let Some(queue) = self.queues.get_mut(&slot) else { return };
        // The partition stays paused from now on, even if it is given a position again.
        queue.has_paused_partition = false;
        self.member.consumer.pause_and_discard(slot);
        if !queue.is_job_running() {
            self.give_back_records(slot);
            return;
        }
        if let Some(position) = queue.first_waiting() {
            self.member.consumer.rewind_partition(slot, position);
        }
        self.queued_len -= queue.memory_len();
        queue.clear();
        queue.is_revoked = true;

        let time_ms = u64::from(self.member.heartbeats.rebalance_timeout_ms()) * REVOKED_JOB_TIME_PERCENT / 100;
        let abort_at = self.member.context().now() + time_ms;
        self.revocation.get_or_insert(RevokedJobs { count: 0, abort_at }).count += 1;
    }

    /// Aborts the jobs of revoked partitions shortly before the rebalance timeout. The group would otherwise fence the member,
    /// which would then lose its other partitions and their jobs too.
    fn abort_overdue_revoked_jobs(&mut self) {
        let Some(revocation) = self.revocation else { return };
        if self.member.context().poll_timer(revocation.abort_at).is_pending() {
            return;
        }
        let revoked = Vec::from_iter(self.queues.iter().filter(|(_, queue)| queue.is_revoked).map(|(slot, _)| *slot));
        for slot in revoked {
            self.abandon_job(slot);
            self.give_back_records(slot);
        }
    }

    /// Commits the finished records periodically, and once the revoked partitions have no more jobs. The consumer releases those
    /// partitions after that commit.
    fn start_commit_if_due(&mut self) {
        let GroupConsumer { consumer, ownership, committer, .. } = &mut *self.member;
        let is_done_with_revoked = self.revocation.is_none() && ownership.on_poll();
        if !is_done_with_revoked && !committer.is_auto_commit_due(consumer) {
            return;
        }
        committer.auto_commit(consumer);
        for (slot, queue) in &self.queues {
            if let Some(position) = queue.first_unfinished() {
                consumer.offsets().set_pending_commit(*slot, position);
            }
        }
    }
}

/// Filling the queues.
impl JobScheduler<'_, '_> {
    /// Asks for no more records than the queues can keep.
    fn limit_fetching(&mut self) {
        let limit = u32::try_from(self.read_ahead_share() / FETCHES_PER_SHARE).ok();
        self.member.consumer.set_default_partition_limit(limit);
        // Even a partition with a tiny share queues one record, so many partitions with large records could exceed any limit.
        let is_full = self.queued_len >= MAX_QUEUED_LEN && !self.ready.is_empty();
        self.member.wants_records = !self.is_stopping && !is_full;
    }

    /// Moves the buffered records and the next errors into the queues. Returns whether there were any.
    fn receive_records(&mut self) -> bool {
        let mut has_received = false;
        while !self.is_stopping && self.has_record_or_error() {
            has_received = true;
            if let Err(error) = self.receive_record() {
                self.on_error(error);
            }
        }
        has_received
    }

    fn has_record_or_error(&mut self) -> bool {
        let has_record = !self.member.are_records_blocked() && self.member.consumer.has_buffered_record();
        has_record || self.member.consumer.poll_error().is_ready()
    }

    fn receive_record(&mut self) -> Result<(), ConsumeError> {
        let origin = self.member.consumer.position_before_next_record();
        let fetched = self.member.consumer.deliver_next()?;
        let (slot, position) = origin.ok_or(Error::Internal)?;
        let Some(record) = QueuedRecord::new(&fetched, position) else {
            self.member.consumer.rewind_partition(slot, position);
            return Err(Error::Internal.into());
        };
        self.enqueue(slot, record);
        Ok(())
    }

    fn enqueue(&mut self, slot: PartitionSlot, record: QueuedRecord) {
        let share = self.read_ahead_share();
        let job = self.job_id(slot);
        let queue = self.queues.entry(slot).or_insert_with(|| {
            let has_abandoned_job = self.abandoned_jobs.contains(&job);
            let state = if has_abandoned_job { PartitionJobState::AwaitingAborted } else { PartitionJobState::Idle };
            JobQueue::new(job, state)
        });
        let was_ready = queue.can_start_job();
        self.queued_len += record.memory_len();
        queue.push(record);
        if queue.can_start_job() && !was_ready {
            self.ready.push_back(slot);
        }

        if queue.memory_len() < share {
            return;
        }
        queue.has_paused_partition = true;
        if self.queued_len < MAX_QUEUED_LEN {
            self.member.consumer.pause_fetching(slot);
        } else {
            self.member.consumer.pause_and_discard(slot);
        }
    }

    /// The bytes of queued records at which a partition is no longer fetched.
    fn read_ahead_share(&self) -> usize {
        READ_AHEAD_LEN / self.member.consumer.topics().occupied_partition_count().max(1)
    }

    /// Stops at an error. As in a loop around `recv`, a partition's error waits until its earlier records are finished. Otherwise
    /// the application could not skip unreadable records, because the position would move back to before them.
    fn on_error(&mut self, error: ConsumeError) {
        let slot = self.member.consumer.partition_of_error(&error);
        let queue = slot.and_then(|slot| self.queues.get_mut(&slot));
        match (slot, queue) {
            (Some(slot), Some(queue)) if queue.first_unfinished().is_some() => {
                queue.defer_error(error);
                queue.has_paused_partition = true;
                self.member.consumer.pause_and_discard(slot);
            }
            _ => self.stop_with_error(error),
        }
    }
}

/// Leaves the consumer as if it had never handed over the unfinished records.
impl Drop for JobScheduler<'_, '_> {
    fn drop(&mut self) {
        self.ready.clear();
        for slot in Vec::from_iter(self.queues.keys().copied()) {
            self.give_back_records(slot);
        }
        self.member.consumer.set_default_partition_limit(None);
        self.member.committer.set_auto_commit_ms(self.auto_commit_ms);
        self.member.committer.forget_latest_record_if(|_| true);
    }
}
