//! Counts the failed records of a shared producer, and tracks which of them its handles have reported.
//!
//! A flush reports the failures since its handle was cloned or last flushed. So a failure that is older than a handle can remain
//! unreported, until an older handle flushes or any handle closes the producer.

use super::delivery_error::DeliveryError;
use crate::error::Error;
use crate::producer::ProduceError;
use core::sync::atomic::{AtomicBool, Ordering};
use slab::Slab;
use std::sync::Arc;

#[derive(Default)]
pub(super) struct FailureReports {
    /// All failures since the producer started.
    total: FailureCounts,
    /// The failures that no handle has reported.
    unreported: FailureCounts,
    /// The failures since the application last got one, from a flush or from a record's future.
    unheard: FailureCounts,
    /// Set when the application gets a failure. The futures share it, because they do not take the producer's lock.
    pub has_heard: Arc<AtomicBool>,
    latest_cause: Option<Error>,
    handles: Slab<HandleStart>,
}

/// Identifies a handle of a shared producer.
#[derive(Clone, Copy)]
pub(super) struct HandleId(usize);

/// Where a handle's next report starts.
#[derive(Clone, Copy, Default)]
pub(super) struct HandleStart {
    /// The number of earlier failures.
    total: FailureCounts,
    /// How many of those no handle has reported.
    unreported: FailureCounts,
}

/// Which failures a call reports.
#[derive(Clone, Copy)]
pub(super) enum ReportScope {
    /// Those since the handle was cloned or last flushed.
    Flush,
    /// Also the earlier ones that no handle has reported.
    Close,
}

#[derive(Clone, Copy, Default, PartialEq)]
struct FailureCounts {
    refused: usize,
    unknown: usize,
}

impl FailureReports {
    pub fn add_handle(&mut self) -> HandleId {
        HandleId(self.handles.insert(HandleStart { total: self.total, unreported: self.unreported }))
    }

    pub fn remove_handle(&mut self, handle: HandleId) {
        let removed = self.handles.try_remove(handle.0);
        debug_assert!(removed.is_some(), "a handle is dropped once");
    }

    pub fn has_handles(&self) -> bool {
        !self.handles.is_empty()
    }

    pub fn count_failure(&mut self, error: DeliveryError) {
        let (failure, cause) = match error {
            DeliveryError::Refused(cause) => (FailureCounts { refused: 1, unknown: 0 }, cause),
            DeliveryError::Unknown(cause) => (FailureCounts { refused: 0, unknown: 1 }, cause),
        };
        self.total = self.total.plus(failure);
        self.unreported = self.unreported.plus(failure);
        self.unheard = self.unheard.plus(failure);
        self.latest_cause = Some(cause);
    }

    /// A call reads this before it waits, so that concurrent calls on one handle all report a failure.
    pub fn start_of(&self, handle: HandleId) -> HandleStart {
        let start = self.handles.get(handle.0);
        debug_assert!(start.is_some(), "a handle stays until it is dropped");
        start.copied().unwrap_or_default()
    }

    /// Returns the failures for a call that began at `start`, and marks them as reported.
    pub fn report(&mut self, handle: HandleId, start: HandleStart, scope: ReportScope) -> Result<(), ProduceError> {
        let own = self.total.minus(start.total);
        let older = self.start_of(handle).unreported;
        let (reported, left) = match scope {
            ReportScope::Flush => (own, older),
            ReportScope::Close => (own.plus(older), FailureCounts::default()),
        };
        if left != self.unreported {
            self.unreported = left;
            // The report includes the failures between this handle's start and each later start.
            for (_, other) in &mut self.handles {
                other.unreported = other.unreported.min(left);
            }
        }
        if let Some(next_start) = self.handles.get_mut(handle.0) {
            *next_start = HandleStart { total: self.total, unreported: left };
        }
        let Some(error) = self.error_for(reported) else { return Ok(()) };
        self.has_heard.store(true, Ordering::Relaxed);
        Err(error)
    }

    /// The failures that no handle has reported.
    pub fn unreported(&self) -> Option<ProduceError> {
        self.error_for(self.unreported)
    }

    /// Clears the unheard failures if the application has got a failure since the last call.
    pub fn clear_if_heard(&mut self) {
        if self.has_heard.swap(false, Ordering::Relaxed) {
            self.unheard = FailureCounts::default();
        }
    }

    pub fn unheard(&self) -> Option<ProduceError> {
        self.error_for(self.unheard)
    }

    fn error_for(&self, counts: FailureCounts) -> Option<ProduceError> {
        let cause = self.latest_cause.filter(|_| counts != FailureCounts::default())?;
        Some(ProduceError::undelivered(counts.refused, counts.unknown, cause))
    }
}

impl FailureCounts {
    fn plus(self, other: Self) -> Self {
        FailureCounts {
            refused: self.refused.wrapping_add(other.refused),
            unknown: self.unknown.wrapping_add(other.unknown),
        }
    }

    fn minus(self, other: Self) -> Self {
        FailureCounts {
            refused: self.refused.wrapping_sub(other.refused),
            unknown: self.unknown.wrapping_sub(other.unknown),
        }
    }

    fn min(self, other: Self) -> Self {
        FailureCounts { refused: self.refused.min(other.refused), unknown: self.unknown.min(other.unknown) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    /// Compares the counts with a model that keeps a flag for each failure.
    #[test]
    fn a_close_reports_exactly_the_failures_that_no_handle_has_reported() {
        for seed in 0..200 {
            let mut random = oorandom::Rand32::new(seed);
            let mut reports = FailureReports::default();
            let mut is_reported: Vec<bool> = Vec::new();
            let mut handles = Vec::from([(reports.add_handle(), 0)]);
            for _ in 0..60 {
                let scope = match random.rand_range(0..12) {
                    0..5 => {
                        reports.count_failure(DeliveryError::Refused(Error::TimedOut));
                        is_reported.push(false);
                        continue;
                    }
                    5..8 => {
                        handles.push((reports.add_handle(), is_reported.len()));
                        continue;
                    }
                    8..11 => ReportScope::Flush,
                    _ => ReportScope::Close,
                };
                let index = random.rand_u32() as usize % handles.len();
                let (handle, first) = &mut handles[index];
                let mut refused = 0;
                for (failure, is_reported) in is_reported.iter_mut().enumerate() {
                    if failure >= *first || (matches!(scope, ReportScope::Close) && !*is_reported) {
                        *is_reported = true;
                        refused += 1;
                    }
                }
                *first = is_reported.len();
                let expected = ProduceError::undelivered(refused, 0, Error::TimedOut);
                let report = reports.report(*handle, reports.start_of(*handle), scope);
                assert_eq!(report.err(), (refused > 0).then_some(expected), "seed {seed}");
            }
        }
    }
}
