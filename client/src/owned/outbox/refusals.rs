//! The outbox's handler of refused records.

use crate::adapters::FileStorage;
use crate::adapters::refused::RefusedRecordsFile;
use crate::error::Error;
use crate::outbox::{Handler, OutboxError, StoredRecord};
use crate::owned::settings::RefusalHandler;
use core::cell::RefCell;
use std::boxed::Box;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::string::{String, ToString};

/// The file of refused records is as large as its outbox, up to this size.
const MAX_REFUSED_FILE_LEN: u64 = 64 << 20;

/// A buffer for any entry of a sector, so that the file stays usable whatever `buffer_len` the outbox has later.
const REFUSED_BUFFER_LEN: usize = 2 << 20;

#[derive(Default)]
pub(super) struct LatestRefusals {
    /// The latest refused record that has left the outbox.
    pub removed: Option<RefusedRecord>,
    /// The refused record that blocks the queue, because the file has failed or the handler has panicked.
    pub kept: Option<RefusedRecord>,
    /// Why that record could not be written to the file.
    pub file_failure: Option<String>,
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

/// Where refused records go.
pub(super) enum RefusalSink {
    Handler(RefusalHandler),
    File(Box<RefusedRecordsFile>),
}

impl RefusalSink {
    /// The file `PATH.refused`, for the outbox at `path`.
    pub fn file_beside(path: &Path, outbox: &FileStorage) -> io::Result<Self> {
        // The program may change its working directory before the first refusal.
        let mut path = std::path::absolute(path)?.into_os_string();
        path.push(".refused");
        let size = outbox.size().min(MAX_REFUSED_FILE_LEN);
        Ok(RefusalSink::File(Box::new(RefusedRecordsFile::new(path.into(), size, REFUSED_BUFFER_LEN))))
    }

    pub fn file_path(&self) -> Option<&Path> {
        match self {
            RefusalSink::Handler(_) => None,
            RefusalSink::File(file) => Some(&file.path),
        }
    }
}

/// Passes each refused record to the sink, and notes it for later errors. If the file fails or the application's handler panics,
/// the record stays in the queue, and the thread lives on.
pub(super) struct RefusalRecorder<'a> {
    pub latest: &'a RefCell<LatestRefusals>,
    pub sink: RefusalSink,
}

impl LatestRefusals {
    /// Notes the result of moving a record to the file, and returns whether it is synced there. It logs a failure only once.
    fn on_appended(&mut self, result: Result<(), OutboxError<io::Error>>) -> bool {
        let failure = match result {
            Ok(()) => None,
            Err(OutboxError::Full) => Some("that file is full".into()),
            Err(OutboxError::Storage(error)) => Some(error.to_string()),
            Err(error) => Some(error.to_string()),
        };
        if let Some(failure) = failure.as_deref().filter(|_| failure != self.file_failure) {
            warn!("the outbox waits, because a refused record cannot be set aside: {}", failure);
        }
        self.file_failure = failure;
        self.file_failure.is_none()
    }
}

impl Handler for RefusalRecorder<'_> {
    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        let may_leave = match &mut self.sink {
            RefusalSink::Handler(handler) => catch_unwind(AssertUnwindSafe(|| handler(record, cause))).is_ok(),
            RefusalSink::File(file) => self.latest.borrow_mut().on_appended(file.append(record, cause)),
        };
        let refused = Some(RefusedRecord { topic: record.topic.into(), partition: record.partition, cause });
        if may_leave {
            self.latest.borrow_mut().removed = refused;
        } else {
            self.latest.borrow_mut().kept = refused;
        }
        may_leave
    }
}
