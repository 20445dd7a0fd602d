//! Estimates how long the application takes for a *job*, which is its work on one record.
//!
//! The consumer reads the clock only at the start of a step. It therefore divides the time between two steps by the number of
//! jobs that started in between. That estimate follows changes at once, but cannot resolve jobs of under a millisecond. A
//! consumer that may acquire whole batches needs to measure such quick jobs too, so its estimator also keeps a [`JobHistory`].
//!
//! If jobs run concurrently, the *job time* is a job's duration divided by the number of jobs that can run at a time.

use super::concurrent_jobs::ConcurrentJobs;
use crate::platform::HostOnly;
use crate::slot::PartitionSlot;
use kafka_view::records::Record;

/// The resolution of the clock, in microseconds.
pub(super) const TICK_US: u64 = 1000;

/// Before each request, the history is scaled down to this many records, so that the next response can change its averages.
const HISTORY_RECORDS: u64 = 1024;

/// The approximate bytes of a record besides its key, value and headers.
const RECORD_OVERHEAD: usize = 10;

/// A job is short for its link if it takes less than this many round trips.
const SHORT_JOB_ROUND_TRIPS: u32 = 2;

/// Measures the application's jobs.
pub(super) struct JobTimeEstimator {
    /// The average time of the latest jobs, plus a margin of a quarter. It is 0 for jobs of under a millisecond.
    job_ms: u32,
    activity: ApplicationActivity,
    history: HostOnly<JobHistory>,
    /// This is `None` if the application runs one job at a time, between its calls.
    concurrent: HostOnly<ConcurrentJobs>,
}

/// What the application is doing, as far as the steps of the consumer can tell.
#[derive(Clone, Copy)]
enum ApplicationActivity {
    /// The step at `since` found the application waiting for a record.
    Waiting { since: u64 },
    /// The application has started `jobs` since the step at `since`.
    Busy { since: u64, jobs: u32 },
}

impl JobTimeEstimator {
    pub const WITHOUT_HISTORY: Self = JobTimeEstimator {
        job_ms: 0,
        activity: ApplicationActivity::Waiting { since: 0 },
        history: HostOnly::NONE,
        concurrent: HostOnly::NONE,
    };

    /// An estimator that also keeps a history, unless it runs on a microcontroller.
    pub fn with_history() -> Self {
        JobTimeEstimator { history: HostOnly::new(JobHistory::default), ..Self::WITHOUT_HISTORY }
    }

    /// Updates the estimates at the start of a step. `has_records` returns whether records are ready for the application.
    pub fn on_step(&mut self, now: u64, is_waiting: bool, has_records: impl FnOnce() -> bool) {
        if self.are_jobs_concurrent() {
            return self.measure_concurrent_jobs(now);
        }
        if let ApplicationActivity::Busy { since, jobs } = self.activity {
            let elapsed_ms = u32::try_from(now.saturating_sub(since)).unwrap_or(u32::MAX);
            let average_ms = elapsed_ms.checked_div(jobs).unwrap_or(elapsed_ms);
            self.job_ms = average_ms.saturating_add(average_ms / 4);
            if is_waiting {
                self.activity = ApplicationActivity::Waiting { since: now };
            }
        }
        if let Some(history) = self.history.get_mut() {
            history.on_step(now, has_records());
        }
    }

    fn measure_concurrent_jobs(&mut self, now: u64) {
        let Some(jobs) = self.concurrent.get_mut() else { return };
        let busy_us = jobs.measure_until(now);
        let duration_ms = jobs.duration_ms();
        self.job_ms = duration_ms.saturating_add(duration_ms / 4).checked_div(jobs.limit()).unwrap_or(0);
        if let Some(history) = self.history.get_mut() {
            history.add_busy_time(busy_us, now);
        }
    }

    /// Sets how many jobs can run concurrently, or `None` for jobs that run between the application's calls.
    #[cfg(feature = "tokio")]
    pub fn set_concurrency(&mut self, limit: Option<u32>, now: u64) {
        self.concurrent = HostOnly::from_option(|| limit.map(ConcurrentJobs::new));
        self.activity = ApplicationActivity::Waiting { since: now };
        self.measure_concurrent_jobs(now);
    }

    #[cfg(feature = "tokio")]
    pub fn on_concurrent_job_ended(&mut self, now: u64) {
        self.measure_concurrent_jobs(now);
        if let Some(jobs) = self.concurrent.get_mut() {
            jobs.on_job_ended();
        }
    }

    pub fn concurrent_jobs(&self) -> Option<&ConcurrentJobs> {
        self.concurrent.get()
    }

    /// How many jobs could start at once, divided among the sessions. It is at least 1.
    pub fn free_slots_per_session(&self, sessions: u32) -> u32 {
        self.concurrent_jobs().map_or(1, ConcurrentJobs::free_slots).div_ceil(sessions.max(1)).max(1)
    }

    /// Whether the consumer keeps running during jobs.
    pub fn are_jobs_concurrent(&self) -> bool {
        self.concurrent_jobs().is_some()
    }

    /// Counts a job. `now` is the time of the latest step.
    pub fn on_job_started(&mut self, now: u64) {
        if let Some(jobs) = self.concurrent.get_mut() {
            return jobs.on_job_started();
        }
        let earlier_jobs = match self.activity {
            ApplicationActivity::Busy { since, jobs } if since == now => jobs,
            _ => 0,
        };
        self.activity = ApplicationActivity::Busy { since: now, jobs: earlier_jobs.saturating_add(1) };
    }

    /// Adds the record of the latest job to the history. It is not called for a job that handles unreadable records.
    pub fn on_record_taken(&mut self, slot: PartitionSlot, record: &Record<'_>) {
        if let Some(history) = self.history.get_mut() {
            history.add_record(slot, record);
        }
    }

    pub fn history(&self) -> Option<&JobHistory> {
        self.history.get()
    }

    /// Limits the weight of the history, so that the jobs of the next response can change its averages.
    pub fn decay_history(&mut self) {
        if let Some(history) = self.history.get_mut() {
            history.decay();
        }
    }

    /// The expected time of the next job. It is 0 for jobs of under a millisecond.
    pub fn job_ms(&self) -> u32 {
        self.job_ms
    }

    /// How long one job takes from its start to its end.
    pub fn duration_ms(&self) -> u32 {
        self.concurrent_jobs().map_or(self.job_ms, ConcurrentJobs::duration_ms)
    }

    /// Whether the estimates rest on finished jobs. An application with one job at a time asks for more only after a job.
    pub fn is_measured(&self) -> bool {
        self.concurrent_jobs().is_none_or(ConcurrentJobs::has_finished_round)
    }

    /// Whether jobs take a millisecond or more, which is long enough to send their acknowledgements one by one.
    pub fn are_jobs_slow(&self) -> bool {
        self.duration_ms() > 0
    }

    /// Whether a round trip for each job would slow the application down.
    pub fn are_jobs_short_for_link(&self, round_trip_ms: u32) -> bool {
        self.duration_ms() < round_trip_ms.saturating_mul(SHORT_JOB_ROUND_TRIPS)
    }

    /// Whether the application has done nothing but wait for the consumer since `time`. Concurrent jobs do not count.
    pub fn is_app_waiting_since(&self, time: u64) -> bool {
        matches!(self.activity, ApplicationActivity::Waiting { since } if since <= time)
    }

    /// Whether jobs are slow, and no step has checked the locks and sent the acknowledgements since the latest job.
    pub fn should_step_before_next_job(&self) -> bool {
        self.are_jobs_slow() && matches!(self.activity, ApplicationActivity::Busy { .. })
    }

    /// The time that must remain of a lock when the next job starts. The lock lasts `lock_ms`, and ends at `locked_until`.
    pub fn required_lock_time_ms(&self, locked_until: u64, lock_ms: u32, can_renew: bool) -> u32 {
        if let Some(jobs) = self.concurrent_jobs() {
            // A lock that can be renewed only has to last until its first renewal. A fresh lock is always good enough.
            let unrenewed_ms = if can_renew { 0 } else { jobs.duration_ms().min(lock_ms / 2) };
            return unrenewed_ms + lock_ms / 16;
        }
        match self.activity {
            // A record that was acquired after the latest job is always handed over, since the application can renew its lock.
            ApplicationActivity::Waiting { since } if locked_until >= since + u64::from(lock_ms) => 0,
            // The lock may have started early in a long poll, and the acknowledgement takes time too.
            _ => self.job_ms.saturating_add(lock_ms / 16),
        }
    }

    /// Whether this number of jobs would take longer than a lock lasts.
    pub fn would_outlast_lock(&self, jobs: u32, lock_ms: u32) -> bool {
        self.job_ms.saturating_mul(jobs) > lock_ms
    }
}

/// Totals for roughly the latest thousand jobs. They give the average job time, the average record size, and how often the
/// partition changes.
#[derive(Default)]
pub(super) struct JobHistory {
    record_count: u64,
    bytes: u64,
    /// How often a record came from another partition than the record before it.
    partition_changes: u64,
    /// The time in which the application had records, or records were waiting for the application.
    busy_us: u64,
    latest_partition: Option<PartitionSlot>,
    latest_step_at: u64,
    has_taken_record_since_step: bool,
}

impl JobHistory {
    fn on_step(&mut self, now: u64, has_records: bool) {
        let was_busy = self.has_taken_record_since_step || has_records;
        let busy_ms = if was_busy { now.saturating_sub(self.latest_step_at) } else { 0 };
        self.add_busy_time(busy_ms.saturating_mul(TICK_US), now);
    }

    fn add_busy_time(&mut self, busy_us: u64, now: u64) {
        self.busy_us = self.busy_us.saturating_add(busy_us);
        self.latest_step_at = now;
        self.has_taken_record_since_step = false;
    }

    fn add_record(&mut self, slot: PartitionSlot, record: &Record<'_>) {
        let key_len = record.key.map_or(0, <[u8]>::len);
        let value_len = record.value.map_or(0, <[u8]>::len);
        self.record_count += 1;
        self.bytes += (RECORD_OVERHEAD + key_len + value_len + record.headers.as_bytes().len()) as u64;
        self.partition_changes += u64::from(self.latest_partition != Some(slot));
        self.latest_partition = Some(slot);
        self.has_taken_record_since_step = true;
    }

    fn decay(&mut self) {
        let record_count = self.record_count;
        if record_count > HISTORY_RECORDS {
            for sum in [&mut self.bytes, &mut self.partition_changes, &mut self.busy_us] {
                *sum = sum.saturating_mul(HISTORY_RECORDS).div_ceil(record_count);
            }
            self.record_count = HISTORY_RECORDS;
        }
    }

    pub fn record_count(&self) -> u64 {
        self.record_count
    }

    /// Whether there have been jobs, and none of them took a measurable time.
    pub fn has_only_instant_jobs(&self) -> bool {
        self.record_count > 0 && self.busy_us == 0
    }

    /// An upper bound for the average time of a job. It allows for a measurement that is off by one tick of the clock.
    pub fn average_job_us(&self) -> Option<u64> {
        (self.record_count > 0).then(|| self.busy_us.saturating_add(TICK_US).div_ceil(self.record_count))
    }

    pub fn average_record_len(&self) -> Option<u64> {
        self.bytes.checked_div(self.record_count)
    }

    /// How many consecutive records it takes, on average, to span `partitions` partitions.
    pub fn records_spanning_partitions(&self, partitions: u64) -> Option<u64> {
        self.record_count.saturating_mul(partitions).checked_div(self.partition_changes)
    }

    #[cfg(test)]
    pub fn of_equal_jobs(records: u64, record_len: u64, job_us: u64, partition_changes: u64) -> Self {
        let bytes = records * record_len;
        JobHistory { record_count: records, bytes, partition_changes, busy_us: records * job_us, ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCK_MS: u32 = 30_000;

    #[test]
    fn only_locks_from_before_the_last_job_have_to_outlast_the_next() {
        let mut job_time = JobTimeEstimator::WITHOUT_HISTORY;
        job_time.on_job_started(0);
        job_time.on_step(28_000, true, || false);
        assert!(job_time.required_lock_time_ms(u64::from(LOCK_MS), LOCK_MS, true) > LOCK_MS);
        assert_eq!(job_time.required_lock_time_ms(28_000 + u64::from(LOCK_MS), LOCK_MS, true), 0);
    }

    #[test]
    fn a_tick_of_the_clock_does_not_make_quick_jobs_slow() {
        let mut job_time = JobTimeEstimator::WITHOUT_HISTORY;
        for _ in 0..10 {
            job_time.on_job_started(7);
        }
        job_time.on_step(8, true, || false);
        assert!(!job_time.are_jobs_slow());
        job_time.on_job_started(8);
        job_time.on_step(9, false, || false);
        assert!(job_time.should_step_before_next_job());
        job_time.on_step(9, true, || false);
        assert!(job_time.are_jobs_slow() && !job_time.should_step_before_next_job());
    }

    #[test]
    fn a_long_quick_past_does_not_hide_slow_jobs() {
        let mut history = JobHistory::of_equal_jobs(10_000_000, 128, 0, 1);
        assert_eq!(history.average_job_us(), Some(1));
        history.decay();
        history.on_step(2000, true);
        assert!(history.average_job_us() > Some(TICK_US));
    }
}
