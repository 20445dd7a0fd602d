//! Decides how many records a ShareFetch acquires, from the job times that the [`JobTimeEstimator`] has measured.
//!
//! The jobs for all acquired records should take at most half the lock duration. There are two ways to ask for records:
//!
//! - **A strict record limit** follows the broker's [`AcquisitionWindow`], and for concurrent jobs also its horizon.
//! - **Whole batches** are for jobs of under a millisecond, on a host. A broker sends a whole batch even if it acquires only a
//!   few of its records, so a strict limit transfers a large batch many times. Without a strict limit, the broker acquires the
//!   rest of the batch in which it reaches the requested number. Under a quota, slower jobs also get large batches whole, if they can
//!   finish them in time.

use super::config::HOST_RECORD_LIMIT;
use super::job_time::{JobHistory, JobTimeEstimator, TICK_US};
use super::window::AcquisitionWindow;
use crate::fetched::{RecordStore, saturating_i32};
use kafka_view::messages::share_fetch::ShareAcquireMode;

/// The largest batch that other clients write by default, before compression.
const MAX_BATCH_LEN: u64 = 1 << 20;
/// The number of the smallest possible records in such a batch. In the worst case, each of them needs a row in the range table,
/// in addition to the rows of the requested records.
const MAX_BATCH_RECORDS: usize = 112_000;
/// The memory that a response may use for each millisecond of the round trip, which is what a link of 2 Gbit/s carries.
const MEMORY_PER_ROUND_TRIP_MS: usize = 256 << 10;
/// The number of partitions whose acknowledgements fit into one request.
const PARTITIONS_PER_ACK_REQUEST: u64 = 128;
/// The number of jobs after which their average time counts as known.
const MIN_SAMPLE_JOBS: u32 = 32;
/// The number of requests that are limited to the size of the record buffer after whole batches have overflowed it.
const REQUESTS_LIMITED_AFTER_OVERFLOW: u8 = 64;
/// Records are overdue once they have waited this many times as long as their jobs were expected to take.
const OVERDUE_FACTOR: u32 = 4;
/// The most offsets to acquire for one slow job. Gaps can end anywhere, and each further offset is then a job.
const MAX_OFFSETS_PER_SLOW_JOB: u32 = 64;
/// A request exceeds `max_jobs` by one offset for this many gaps in a row, so that a long run of gaps takes few round trips.
const GAPS_PER_EXTRA_OFFSET: u32 = 8;
/// The most offsets by which a request exceeds `max_jobs`. They are all jobs if the run of gaps has just ended.
const MAX_EXTRA_OFFSETS: u32 = 63;

/// Chooses the limits of each ShareFetch that acquires records.
pub(super) struct AcquisitionSizer {
    /// How long the jobs for the latest request were expected to take, or its horizon if that is longer.
    planned_ms: u32,
    /// Whether the latest request was for whole batches.
    requested_whole_batches: bool,
    /// How many more requests are limited to the size of the record buffer. An overflow has shown that the sizes of recent
    /// records do not predict the size of a response.
    buffer_limited_requests: u8,
}

/// The limits of time and memory that the records of one response have to stay within.
#[derive(Clone, Copy)]
pub(super) struct AcquisitionBudget {
    /// The duration of a lock.
    pub lock_ms: u32,
    /// The time for which the responses of all sessions should supply concurrent jobs. It does not apply to whole batches.
    pub horizon_ms: u32,
    /// The number of open sessions, whose records share the application's time.
    pub open_sessions: u32,
    /// The configured limit, which does not apply to whole batches.
    pub max_records: u32,
    /// A limit that protects the deliveries of records. It rules out whole batches.
    pub max_jobs: Option<u32>,
    /// The free rows of the range table. In the worst case, each record needs one.
    pub free_range_rows: usize,
    /// The memory for the response.
    pub buffer_len: usize,
    /// The most bytes that the settings and the link allow.
    pub max_response_bytes: u32,
    /// Whether a quota paces the fetches, and batches are so large that each should be downloaded only once.
    pub is_paced_with_large_batches: bool,
}

/// What a ShareFetch asks for.
pub(super) struct AcquisitionLimits {
    pub records: u32,
    pub bytes: u32,
    /// Whether the broker may exceed `records` to finish a batch.
    pub mode: ShareAcquireMode,
}

impl AcquisitionLimits {
    /// Limits that the broker does not exceed to finish a batch.
    pub fn with_strict_record_limit(records: u32, bytes: u32) -> Self {
        AcquisitionLimits { records, bytes, mode: ShareAcquireMode::RECORD_LIMIT }
    }
}

impl AcquisitionSizer {
    pub const NEW: Self =
        AcquisitionSizer { planned_ms: 0, requested_whole_batches: false, buffer_limited_requests: 0 };

    /// How long acquired records may wait before it is clear that too many were acquired.
    pub fn overdue_after_ms(&self) -> u32 {
        self.planned_ms.saturating_mul(OVERDUE_FACTOR)
    }

    /// Notes that acquired records did not fit into the record buffer, and have to be fetched again.
    pub fn on_buffer_overflow(&mut self) {
        if self.requested_whole_batches {
            self.buffer_limited_requests = REQUESTS_LIMITED_AFTER_OVERFLOW;
        }
    }

    /// Returns the limits of the next request.
    pub fn next_limits(
        &mut self,
        window: &mut AcquisitionWindow,
        job_time: &mut JobTimeEstimator,
        budget: &AcquisitionBudget,
    ) -> AcquisitionLimits {
        self.planned_ms = budget.horizon_ms;
        let records = strict_record_limit(window, job_time, budget);
        window.on_request(records);
        if let Some(limits) = self.next_whole_batch_limits(records, job_time, budget) {
            return limits;
        }
        let bytes = max_buffered_bytes(budget.max_response_bytes, budget.buffer_len);
        let paced_limit = history_for_whole_batches(job_time, budget)
            .and_then(|history| paced_whole_batch_record_limit(history, job_time.job_ms(), budget));
        match paced_limit {
            Some(limit) => {
                self.requested_whole_batches = true;
                AcquisitionLimits { records: records.min(limit), bytes, mode: ShareAcquireMode::BATCH_OPTIMIZED }
            }
            None => AcquisitionLimits::with_strict_record_limit(records, bytes),
        }
    }

    /// Returns the limits of a request for whole batches, if the application is quick enough for them.
    fn next_whole_batch_limits(
        &mut self,
        strict_limit: u32,
        job_time: &mut JobTimeEstimator,
        budget: &AcquisitionBudget,
    ) -> Option<AcquisitionLimits> {
        let history = history_for_whole_batches(job_time, budget)?;
        // Slow jobs can have a short job time if many run at once. They get whole batches only during a backlog.
        let needs_whole_batches = job_time.duration_ms() <= 1 || strict_limit == budget.max_records;
        let records = whole_batch_record_limit(history, job_time.job_ms(), budget).filter(|_| needs_whole_batches);
        if let (Some(records), Some(job_us)) = (records, history.average_job_us()) {
            let expected_ms = u32::try_from(job_us.saturating_mul(records.into()) / TICK_US).unwrap_or(u32::MAX);
            self.planned_ms = self.planned_ms.max(expected_ms.saturating_mul(budget.open_sessions));
        }
        job_time.decay_history();
        self.requested_whole_batches = records.is_some();
        self.buffer_limited_requests = self.buffer_limited_requests.saturating_sub(1);
        // Kafka divides the byte limit among the partitions, and sends a truncated batch for each partition that uses up its
        // share. To avoid that waste, a response should normally reach the record limit before the byte limit.
        let bytes = if self.buffer_limited_requests > 0 {
            max_buffered_bytes(budget.max_response_bytes, budget.buffer_len)
        } else {
            budget.max_response_bytes.max(1)
        };
        Some(AcquisitionLimits { records: records?, bytes, mode: ShareAcquireMode::BATCH_OPTIMIZED })
    }
}

/// The window's limit, or more if that many jobs could start at once. The jobs of all sessions have to finish in time. The
/// range table, `max_jobs` and `max_records` also cap the limit, but it is always at least 1.
fn strict_record_limit(window: &AcquisitionWindow, job_time: &JobTimeEstimator, budget: &AcquisitionBudget) -> u32 {
    let sessions = budget.open_sessions.max(1);
    let free_slots = job_time.free_slots_per_session(sessions);
    let mut wanted = window.limit().max(free_slots);
    if history_for_whole_batches(job_time, budget).is_some_and(JobHistory::has_only_instant_jobs) {
        // Skip the first doublings, because each of them would transfer a whole batch.
        wanted = wanted.max(MIN_SAMPLE_JOBS);
    }
    // One job at a time gets through too few records within the horizon to be worth downloading a batch.
    let time_ms = if job_time.are_jobs_concurrent() { budget.horizon_ms } else { budget.lock_ms / 2 };
    let jobs_in_time = if job_time.is_measured() {
        (time_ms / sessions).checked_div(job_time.job_ms()).unwrap_or(u32::MAX)
    } else {
        0
    };
    let jobs = jobs_in_time.max(free_slots);
    let max_offsets = if job_time.are_jobs_slow() { jobs.saturating_mul(MAX_OFFSETS_PER_SLOW_JOB) } else { u32::MAX };
    let fit_in_time = window.offsets_for_jobs(jobs).min(max_offsets);
    let fit_in_table = saturating_i32(budget.free_range_rows).unsigned_abs();
    let extra_offsets = (window.gap_run() / GAPS_PER_EXTRA_OFFSET).min(MAX_EXTRA_OFFSETS);
    let safe_offsets = budget.max_jobs.unwrap_or(u32::MAX).saturating_add(extra_offsets);
    wanted.min(fit_in_time).min(fit_in_table).min(safe_offsets).min(budget.max_records).max(1)
}

/// The history of the jobs, if they have been measured, and the settings and the budget allow whole batches.
fn history_for_whole_batches<'a>(job_time: &'a JobTimeEstimator, budget: &AcquisitionBudget) -> Option<&'a JobHistory> {
    let has_room = budget.max_jobs.is_none() && budget.free_range_rows > MAX_BATCH_RECORDS;
    job_time.history().filter(|_| job_time.is_measured() && has_room)
}

/// The memory for one response. The sessions share three quarters of the memory that the store has without growing.
///
/// A session has one request in flight, so a long link needs larger responses to reach its rate.
pub(super) fn response_memory_len(store: &RecordStore<'_>, open_sessions: u32, round_trip_ms: u32) -> usize {
    let share = (store.base_len() / 4 * 3).checked_div(open_sessions as usize).unwrap_or(0);
    let bandwidth_delay_product = MEMORY_PER_ROUND_TRIP_MS.saturating_mul(round_trip_ms as usize);
    bandwidth_delay_product.min(store.max_len() / 4).max(share).max(store.buffer_len())
}

/// The byte limit of a response that should fit into a record buffer of `buffer_len` bytes.
pub(super) fn max_buffered_bytes(max_response_bytes: u32, buffer_len: usize) -> u32 {
    max_response_bytes.min(saturating_i32(buffer_len).unsigned_abs()).max(1)
}

/// The record limit of a request for whole batches. Returns `None` unless jobs are known to be quick.
fn whole_batch_record_limit(history: &JobHistory, latest_job_ms: u32, budget: &AcquisitionBudget) -> Option<u32> {
    let job_us = history.average_job_us()?;
    let is_sample_complete = history.record_count() >= MIN_SAMPLE_JOBS.into();
    // The latest measurement can be off by one tick of the clock.
    let are_jobs_quick = job_us < TICK_US && latest_job_ms <= 1;
    if !is_sample_complete || !are_jobs_quick {
        return None;
    }
    records_beside_extra_batch(history, job_us, budget)
}

/// The record limit of a request for whole batches that saves quota. The jobs only have to finish in time.
///
/// It does not wait for a full sample of jobs, because each fetch for that sample would download a large batch.
fn paced_whole_batch_record_limit(history: &JobHistory, latest_job_ms: u32, budget: &AcquisitionBudget) -> Option<u32> {
    if !budget.is_paced_with_large_batches {
        return None;
    }
    let job_us = history.average_job_us()?.max(u64::from(latest_job_ms) * TICK_US);
    records_beside_extra_batch(history, job_us, budget)
}

/// How many records fit into the budget beside the extra batch by which a broker may exceed the limit. Returns `None` if there is
/// no time for that batch.
fn records_beside_extra_batch(history: &JobHistory, job_us: u64, budget: &AcquisitionBudget) -> Option<u32> {
    let record_len = history.average_record_len()?;
    let records_per_batch = MAX_BATCH_LEN.checked_div(record_len)?;
    let time_us = u64::from((budget.lock_ms / 2).checked_div(budget.open_sessions)?) * TICK_US;
    let fit_in_time = time_us.checked_div(job_us)?.checked_sub(records_per_batch)?;

    let buffer_len = budget.buffer_len as u64;
    let fit_in_buffer = buffer_len.saturating_sub(MAX_BATCH_LEN).max(buffer_len / 4).checked_div(record_len)?;
    let fit_in_ack_request =
        history.records_spanning_partitions(PARTITIONS_PER_ACK_REQUEST)?.max(HOST_RECORD_LIMIT.into());

    let fit_in_table = budget.free_range_rows.saturating_sub(MAX_BATCH_RECORDS) as u64;
    let fit_in_table = fit_in_table.checked_div(budget.open_sessions.into())?;

    let records = fit_in_time.min(fit_in_buffer).min(fit_in_ack_request).min(fit_in_table);
    u32::try_from(records.max(1)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: AcquisitionBudget = AcquisitionBudget {
        lock_ms: 30_000,
        horizon_ms: 1000,
        open_sessions: 1,
        max_records: 20,
        max_jobs: None,
        free_range_rows: 2 * MAX_BATCH_RECORDS,
        buffer_len: 2 << 20,
        max_response_bytes: 50 << 20,
        is_paced_with_large_batches: false,
    };

    /// The limits of successive requests, if each response reaches its limit and each job takes `job_ms`.
    fn slow_start_limits<const N: usize>(job_ms: u64, sessions: u32) -> [u32; N] {
        let mut sizer = AcquisitionSizer::NEW;
        let mut job_time = JobTimeEstimator::WITHOUT_HISTORY;
        let mut window = AcquisitionWindow::NEW;
        let mut now = 0;
        core::array::from_fn(|_| {
            let limit = sizer
                .next_limits(&mut window, &mut job_time, &AcquisitionBudget { open_sessions: sessions, ..BUDGET })
                .records;
            window.on_response(limit, 0, BUDGET.horizon_ms, 0);
            for _ in 0..limit {
                job_time.on_job_started(now);
                now += job_ms;
                job_time.on_step(now, true, || false);
            }
            limit
        })
    }

    #[test]
    fn the_limit_doubles_up_to_half_a_lock_or_the_setting() {
        assert_eq!(slow_start_limits(0, 1), [1, 2, 4, 8, 16, 20, 20]);
        assert_eq!(slow_start_limits(1000, 1), [1, 2, 4, 8, 12, 12]);
        assert_eq!(slow_start_limits(1000, 3), [1, 2, 4, 4]);
        assert_eq!(slow_start_limits(60_000, 1), [1, 1, 1]);
    }

    #[test]
    fn whole_batches_need_a_known_job_time_at_which_a_batch_fits_into_half_a_lock() {
        let records_after = |jobs, record_len, job_us, latest_job_ms| {
            whole_batch_record_limit(&JobHistory::of_equal_jobs(jobs, record_len, job_us, 1), latest_job_ms, &BUDGET)
        };
        assert_eq!(records_after(31, 128, 0, 0), None);
        assert_eq!(records_after(1000, 128, 0, 0), Some(8192));
        assert_eq!(records_after(1000, 128, 0, 2), None);
        assert_eq!(records_after(1000, 128, 999, 0), None);
        assert_eq!(records_after(1000, 128, 959, 1), Some(15_625 - 8192));
        assert_eq!(records_after(1000, 16, 499, 0), None);
    }

    #[test]
    fn slower_jobs_have_time_for_a_whole_batch_if_all_sessions_finish_in_half_a_lock() {
        let records_after = |job_us, latest_job_ms, open_sessions| {
            let budget = AcquisitionBudget { open_sessions, is_paced_with_large_batches: true, ..BUDGET };
            paced_whole_batch_record_limit(&JobHistory::of_equal_jobs(1000, 1024, job_us, 1), latest_job_ms, &budget)
        };
        assert_eq!(records_after(9999, 10, 1), Some(1500 - 1024));
        assert_eq!(records_after(19_999, 10, 1), None);
        assert_eq!(records_after(9999, 2000, 1), None);
        assert_eq!(records_after(9999, 10, 2), None);
    }

    #[test]
    fn large_records_and_many_partitions_lower_the_number() {
        let records_after = |record_len, partition_changes| {
            whole_batch_record_limit(&JobHistory::of_equal_jobs(1000, record_len, 0, partition_changes), 0, &BUDGET)
        };
        assert_eq!(records_after(1 << 16, 1), Some(16));
        assert_eq!(records_after(128, 100), Some(1280));
        assert_eq!(records_after(128, 1000), Some(500));
    }

    #[test]
    fn only_a_long_run_of_gaps_raises_the_limit_above_max_jobs() {
        let budget = AcquisitionBudget { max_records: 500, max_jobs: Some(1), ..BUDGET };
        for (offsets, gaps, limit) in [(7, 7, 1), (80, 80, 11), (80, 79, 1), (5000, 5000, 64)] {
            let mut window = AcquisitionWindow::NEW;
            window.on_response(offsets, 0, budget.horizon_ms, 0);
            window.on_gap(gaps);
            assert_eq!(strict_record_limit(&window, &JobTimeEstimator::WITHOUT_HISTORY, &budget), limit);
        }
    }

    #[test]
    fn gaps_raise_the_limit_less_once_jobs_are_known_to_be_slow() {
        let budget = AcquisitionBudget { max_records: 500, ..BUDGET };
        let mut job_time = JobTimeEstimator::WITHOUT_HISTORY;
        let mut window = AcquisitionWindow::NEW;
        window.on_request(256);
        window.on_offsets_skipped();
        assert_eq!(strict_record_limit(&window, &job_time, &budget), 500);
        job_time.on_job_started(0);
        job_time.on_step(10_000, true, || false);
        assert_eq!(strict_record_limit(&window, &job_time, &budget), 64);
    }
}
