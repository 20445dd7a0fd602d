//! The file for records that the cluster refuses for good. It is an outbox that nothing forwards.

use kafka_view::records::RecordHeader;
use kafka_view_client::adapters::{FileStorage, block_on};
use kafka_view_client::outbox::{Outbox, OutboxConfig, OutboxError, StoredRecord};
use kafka_view_client::producer::{Memory, Record};
use kafka_view_client::{Error, Time};
use ring::rand::SystemRandom;
use std::io;
use std::path::PathBuf;
use tracing::{error, warn};

/// The header that a refused record gets.
const REASON: &str = "kafka-view-refusal";

pub struct RefusedFile {
    path: PathBuf,
    /// The size of a new file.
    pub size: u64,
    /// Whether the latest record could not be kept.
    is_failing: bool,
}

impl RefusedFile {
    pub fn new(path: PathBuf, size: u64) -> Self {
        RefusedFile { path, size, is_failing: false }
    }

    /// Returns whether the record is synced to the file.
    pub fn keep(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        let (topic, file) = (record.topic, self.path.display());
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

    /// The file is open only during this call, so that an operator can take it away at any time.
    fn append(&self, record: &StoredRecord<'_>, cause: Error) -> Result<(), OutboxError<io::Error>> {
        let storage = FileStorage::open(&self.path, self.size).map_err(OutboxError::Storage)?;
        let entropy = ring::rand::generate(&SystemRandom::new());
        let entropy = entropy.map_err(|_| OutboxError::Storage(io::Error::other("the system has no entropy")))?;
        let config = OutboxConfig::new("nowhere");
        let (mut memory, reason) = (Memory::on_heap(3 * config.buffer_len), cause.to_string());
        let mut outbox = Outbox::new(storage, &config, &mut memory, entropy.expose())?;
        let headers: Vec<_> =
            record.headers.iter().chain([RecordHeader::new(REASON, Some(reason.as_bytes()))]).collect();
        let copy = new_record(record.topic, record.key, record.value).timestamp(record.timestamp).headers(&headers);
        let copy = record.partition.map_or(copy, |partition| copy.partition(partition));
        block_on(outbox.send(&copy, Time::new(0, record.accepted_at)))?;
        block_on(outbox.sync())
    }
}

/// A record whose key and value may each be null.
pub fn new_record<'a>(topic: &'a str, key: Option<&'a [u8]>, value: Option<&'a [u8]>) -> Record<'a> {
    let record = value.map_or(Record::new(topic, &[]).without_value(), |value| Record::new(topic, value));
    key.map_or(record, |key| record.key(key))
}
