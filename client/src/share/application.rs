//! What a share consumer knows about its application: what the application is waiting for, how fast it works, and
//! how its jobs end.

use super::acquisition::AcquisitionSizer;
use super::job_time::JobTimeEstimator;
use super::prefetch::PrefetchLimiter;
use super::receipt::Receipt;
use super::slowdown::Slowdown;
use kafka_view::share::AcknowledgeType;

/// The application's side of a share consumer. The other parts read it to decide when to acquire and to acknowledge.
pub(super) struct ApplicationState {
    /// Whether the latest poll found nothing. Records are acquired only then, because acquiring them starts their locks.
    wants_records: bool,
    /// Whether acknowledgements are sent without delay, until all of them have their results.
    is_flushing: bool,
    is_closing: bool,
    pub job_time: JobTimeEstimator,
    pub acquisition_sizer: AcquisitionSizer,
    pub slowdown: Slowdown,
    pub prefetch: PrefetchLimiter,
}

impl ApplicationState {
    pub fn new(job_time: JobTimeEstimator, release_pause_ms: u32) -> Self {
        ApplicationState {
            wants_records: false,
            is_flushing: false,
            is_closing: false,
            job_time,
            acquisition_sizer: AcquisitionSizer::NEW,
            slowdown: Slowdown::new(release_pause_ms),
            prefetch: PrefetchLimiter::NEW,
        }
    }

    /// Counts a job. `now` is the time of the latest step.
    pub fn on_job_started(&mut self, receipt: &Receipt, now: u64) {
        self.job_time.on_job_started(now);
        self.prefetch.on_job_started(receipt);
        self.slowdown.on_job_started(receipt, now);
    }

    /// Notes the application's own acknowledgement, whatever its result will be.
    pub fn on_acknowledged(&mut self, receipt: &Receipt, kind: AcknowledgeType, now: u64) {
        self.slowdown.on_acknowledged();
        match kind {
            AcknowledgeType::ACCEPT | AcknowledgeType::REJECT => self.slowdown.on_job_finished(),
            AcknowledgeType::RELEASE => {
                self.prefetch.on_job_released(receipt);
                self.slowdown.on_job_released(receipt, now);
            }
            _ => {} // a renewal does not end the job
        }
    }

    pub fn on_response_lost(&mut self, records: u32) {
        self.prefetch.on_response_lost(records);
    }

    /// The most jobs to acquire from one broker, if the delivery counts call for a limit below `max_records`.
    pub fn prefetch_limit_per_session(&self, open_sessions: u32, max_records: u32) -> Option<u32> {
        let share = self.prefetch.max_jobs()?.checked_div(open_sessions)?;
        // Records whose jobs start at once are not prefetched.
        (share < max_records).then(|| share.max(self.job_time.free_slots_per_session(open_sessions)))
    }

    /// Whether acquiring this many records would exceed the limit on prefetching. Concurrent jobs are exempt, because they start
    /// at once.
    pub fn would_exceed_prefetch_limit(&self, records: u32) -> bool {
        !self.job_time.are_jobs_concurrent() && self.prefetch.max_jobs().is_some_and(|max_jobs| max_jobs < records)
    }

    pub fn wants_records(&self) -> bool {
        self.wants_records
    }

    pub fn set_wants_records(&mut self, wants_records: bool) {
        self.wants_records = wants_records;
    }

    /// Whether the consumer acquires whole batches once jobs prove to be quick.
    pub fn may_acquire_whole_batches(&self) -> bool {
        self.job_time.history().is_some()
    }

    pub fn start_flushing(&mut self) {
        self.is_flushing = true;
        self.wants_records = false;
    }

    pub fn on_flushed(&mut self) {
        self.is_flushing = false;
    }

    pub fn start_closing(&mut self) {
        self.is_closing = true;
    }

    pub fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Whether the application is waiting for the results of its acknowledgements, which therefore must not linger.
    pub fn wants_ack_results(&self) -> bool {
        self.is_flushing || self.is_closing
    }
}
