//! What the application is waiting for.

use super::intake::Intake;
use super::pace::Pace;
use crate::platform::HostOnly;

pub(super) struct Demand {
    /// Whether the last poll found nothing. Only then are records acquired, because their locks start to run.
    wants_records: bool,
    /// Whether acknowledgements leave at once, until all have their results.
    is_flushing: bool,
    is_closing: bool,
    pub pace: Pace,
    /// Present if the consumer may grow to whole batches.
    pub intake: HostOnly<Intake>,
}

impl Demand {
    pub fn new(may_grow: bool) -> Self {
        let intake = HostOnly::from_option(|| may_grow.then_some(Intake::NEW));
        Demand { wants_records: false, is_flushing: false, is_closing: false, pace: Pace::NEW, intake }
    }

    pub fn wants_records(&self) -> bool {
        self.wants_records
    }

    pub fn set_wants_records(&mut self, wants_records: bool) {
        self.wants_records = wants_records;
    }

    pub fn flush(&mut self) {
        (self.is_flushing, self.wants_records) = (true, false);
    }

    pub fn flushed(&mut self) {
        self.is_flushing = false;
    }

    pub fn close(&mut self) {
        self.is_closing = true;
    }

    pub fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Whether acknowledgements must not wait.
    pub fn wants_results(&self) -> bool {
        self.is_flushing || self.is_closing
    }
}
