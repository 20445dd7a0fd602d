//! Moves the records that the cluster refuses permanently to their topic's file, and logs the outcome.

use kafka_view_client::Error;
use kafka_view_client::adapters::refused::RefusedRecordsFile;
use kafka_view_client::outbox::{OutboxConfig, OutboxError, StoredRecord};
use std::path::PathBuf;
use tracing::{error, warn};

/// The buffer for the files of records that are set aside. It has the same size as for the topic's outbox, so the largest record
/// fits together with its reason header.
pub const SET_ASIDE_BUFFER_LEN: usize = OutboxConfig::new("").buffer_len;

/// A topic's refused records.
pub struct RefusedRecords {
    pub file: RefusedRecordsFile,
    /// Whether storing the latest record failed. Further failures are then not logged.
    is_failing: bool,
}

impl RefusedRecords {
    pub fn new(path: PathBuf, size: u64) -> Self {
        RefusedRecords { file: RefusedRecordsFile::new(path, size, SET_ASIDE_BUFFER_LEN), is_failing: false }
    }

    /// Appends a record and logs the outcome. Returns whether the record is synced to the file.
    pub fn store(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        let topic = record.topic;
        let result = self.file.append(record, cause);
        let file = self.file.path.display();
        match &result {
            Ok(()) => warn!(%file, "the cluster refuses a record for {topic}, which is set aside: {cause}"),
            Err(_) if self.is_failing => {}
            Err(OutboxError::Full) => {
                error!(topic, %file, "the file of refused records is full: rename it")
            }
            Err(failure) => error!(topic, %file, "a refused record cannot be set aside: {failure}"),
        }
        self.is_failing = result.is_err();
        result.is_ok()
    }
}
