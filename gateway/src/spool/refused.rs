//! The file for records that the cluster refuses permanently. It has the format of an outbox, but is never forwarded.

use super::folder::check_room_for;
use kafka_view::records::RecordHeader;
use kafka_view_client::Error;
use kafka_view_client::adapters::{FileStorage, block_on};
use kafka_view_client::outbox::{Appender, OutboxConfig, OutboxError, StoredRecord};
use kafka_view_client::producer::Record;
use ring::rand::SystemRandom;
use std::io;
use std::path::{Path, PathBuf};
use tracing::{error, warn};

/// The header that carries the reason for a record's refusal.
const REASON_HEADER: &str = "kafka-view-refusal";

/// The same buffer size as for the topic's outbox, so the largest record fits together with its reason header. The size also ends
/// up in the file: each sector's header stores the length of the longest entry that the buffer allows.
const BUFFER_LEN: usize = OutboxConfig::new("").buffer_len;

/// A topic's file of refused records.
pub struct RefusedRecordsFile {
    path: PathBuf,
    /// The size of a new file.
    pub size: u64,
    /// Whether storing the latest record failed. Further failures are then not logged.
    is_failing: bool,
}

impl RefusedRecordsFile {
    pub fn new(path: PathBuf, size: u64) -> Self {
        RefusedRecordsFile { path, size, is_failing: false }
    }

    /// Appends a record and logs the outcome. Returns whether the record is synced to the file.
    pub fn store(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        let topic = record.topic;
        let file = self.path.display();
        let result = self.append(record, cause);
        match &result {
            Ok(()) => warn!(%file, "the cluster refuses a record for {topic}, which is set aside: {cause}"),
            Err(_) if self.is_failing => {}
            Err(OutboxError::Full) => {
                error!(topic, %file, "the file of refused records is full: move it away")
            }
            Err(failure) => error!(topic, %file, "a refused record cannot be set aside: {failure}"),
        }
        self.is_failing = result.is_err();
        result.is_ok()
    }

    /// Appends and syncs a copy of the record, with `cause` in an extra header. The file is open only during this call, so that
    /// an operator can move it away at any time.
    fn append(&self, record: &StoredRecord<'_>, cause: Error) -> Result<(), OutboxError<io::Error>> {
        let mut buffer = Vec::new();
        let mut appender = new_appender(&self.path, self.size, &mut buffer)?;
        let reason = cause.to_string();
        let reason_header = RecordHeader::new(REASON_HEADER, Some(reason.as_bytes()));
        let headers: Vec<_> = record.headers.iter().chain([reason_header]).collect();
        block_on(appender.append(&record_to_resend(record, &headers), record.accepted_at))?;
        block_on(appender.sync())
    }
}

/// Opens a file for records that are set aside, and creates it with `size` bytes if it is missing.
pub fn new_appender<'b>(
    path: &Path,
    size: u64,
    buffer: &'b mut Vec<u8>,
) -> Result<Appender<'b, FileStorage>, OutboxError<io::Error>> {
    check_room_for(path, size).map_err(OutboxError::Storage)?;
    let storage = FileStorage::open(path, size).map_err(OutboxError::Storage)?;
    let entropy = ring::rand::generate(&SystemRandom::new());
    let entropy = entropy.map_err(|_| OutboxError::Storage(io::Error::other("the system has no entropy")))?;
    *buffer = vec![0; BUFFER_LEN];
    Ok(Appender::new(storage, buffer, entropy.expose())?)
}

/// A copy of a stored record, with these headers.
pub fn record_to_resend<'a>(record: &StoredRecord<'a>, headers: &'a [RecordHeader<'a>]) -> Record<'a> {
    let copy = new_record(record.topic, record.key, record.value).timestamp(record.timestamp).headers(headers);
    record.partition.map_or(copy, |partition| copy.partition(partition))
}

/// A record whose key and value may each be null.
pub fn new_record<'a>(topic: &'a str, key: Option<&'a [u8]>, value: Option<&'a [u8]>) -> Record<'a> {
    let record = value.map_or(Record::new(topic, &[]).without_value(), |value| Record::new(topic, value));
    key.map_or(record, |key| record.key(key))
}
