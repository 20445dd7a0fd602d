//! The outbox's handler of refused records.

use crate::error::Error;
use crate::outbox::{Handler, StoredRecord};
use crate::owned::settings::RefusalHandler;
use core::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::string::String;

/// The latest record that was refused.
pub(super) struct LatestRefusal {
    pub topic: String,
    pub partition: Option<i32>,
    pub cause: Error,
}

/// Notes each refusal for later errors, and calls the application's handler. If that handler panics, the record stays in the
/// queue, and the thread lives on.
pub(super) struct RefusalRecorder<'a> {
    pub latest: &'a RefCell<Option<LatestRefusal>>,
    pub handler: Option<RefusalHandler>,
}

impl Handler for RefusalRecorder<'_> {
    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        self.latest.replace(Some(LatestRefusal { topic: record.topic.into(), partition: record.partition, cause }));
        let Some(handler) = &self.handler else { return true };
        catch_unwind(AssertUnwindSafe(|| handler(record, cause))).is_ok()
    }
}
