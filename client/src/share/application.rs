//! What a share consumer knows about its application: what the application is waiting for, and how fast it works.

use super::acquisition::AcquisitionSizer;
use super::job_time::JobTimeEstimator;

/// The application's side of a share consumer. The other parts read it to decide when to acquire and to acknowledge.
pub(super) struct ApplicationState {
    /// Whether the latest poll found nothing. Records are acquired only then, because acquiring them starts their locks.
    wants_records: bool,
    /// Whether acknowledgements are sent without delay, until all of them have their results.
    is_flushing: bool,
    is_closing: bool,
    pub job_time: JobTimeEstimator,
    pub acquisition_sizer: AcquisitionSizer,
}

impl ApplicationState {
    pub fn new(job_time: JobTimeEstimator) -> Self {
        ApplicationState {
            wants_records: false,
            is_flushing: false,
            is_closing: false,
            job_time,
            acquisition_sizer: AcquisitionSizer::NEW,
        }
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
