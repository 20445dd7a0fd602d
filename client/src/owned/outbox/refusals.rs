//! The outbox's handler of refused records.

use crate::error::Error;
use crate::outbox::{Handler, StoredRecord};
use crate::owned::settings::RefusalHandler;
use core::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::string::String;

#[derive(Default)]
pub(super) struct LatestRefusals {
    /// The latest refused record that has left the outbox.
    pub discarded: Option<RefusedRecord>,
    /// The latest refused record that has stayed, because the application's handler has panicked.
    pub kept: Option<RefusedRecord>,
}

pub(super) struct RefusedRecord {
    topic: String,
    partition: Option<i32>,
    pub cause: Error,
}

impl RefusedRecord {
    pub fn destination(&self) -> (&str, Option<i32>) {
        (&self.topic, self.partition)
    }
}

/// Notes each refusal for later errors, and calls the application's handler. If that handler panics, the record stays in the
/// queue, and the thread lives on.
pub(super) struct RefusalRecorder<'a> {
    pub latest: &'a RefCell<LatestRefusals>,
    pub handler: Option<RefusalHandler>,
}

impl Handler for RefusalRecorder<'_> {
    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        let has_returned = |handler: &RefusalHandler| catch_unwind(AssertUnwindSafe(|| handler(record, cause))).is_ok();
        let may_leave = self.handler.as_ref().is_none_or(has_returned);
        let refused = Some(RefusedRecord { topic: record.topic.into(), partition: record.partition, cause });
        if may_leave {
            self.latest.borrow_mut().discarded = refused;
        } else {
            self.latest.borrow_mut().kept = refused;
        }
        may_leave
    }
}
