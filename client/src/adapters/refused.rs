//! The file for records that the cluster will never accept. The outbox of a `Client` and the gateway's spool both use this code.
//!
//! The file has the format of an outbox, but is never forwarded. This module is public only for the gateway, and is not part of
//! the API.

use super::{FileStorage, block_on};
use crate::error::Error;
use crate::outbox::{Appender, Bookmark, OutboxError, StoredRecord};
use crate::producer::Record;
use kafka_view::records::RecordHeader;
use std::path::{Path, PathBuf};
use std::string::ToString;
use std::vec::Vec;
use std::{format, io, vec};

/// The header that carries the reason for a record's refusal.
const REASON_HEADER: &str = "kafka-view-refusal";

/// A file of refused records. It is created when the first record arrives.
#[derive(Debug)]
pub struct RefusedRecordsFile {
    pub path: PathBuf,
    /// The size of a new file.
    pub size: u64,
    buffer_len: usize,
    /// Where the previous call has stopped.
    bookmark: Option<Bookmark>,
}

impl RefusedRecordsFile {
    /// `buffer_len` is at least that of the outbox that the records come from. It also ends up in the file: each sector's header
    /// stores the length of the longest entry that the buffer allows.
    #[must_use]
    pub fn new(path: PathBuf, size: u64, buffer_len: usize) -> Self {
        RefusedRecordsFile { path, size, buffer_len, bookmark: None }
    }

    /// Appends and syncs a copy of the record, with `cause` in an extra header. The file is open only during this call, so that
    /// an operator can rename and open it at any time.
    ///
    /// # Errors
    ///
    /// The file cannot be created, opened or written, or it is full.
    pub fn append(&mut self, record: &StoredRecord<'_>, cause: Error) -> Result<(), OutboxError<io::Error>> {
        let mut buffer = vec![0; self.buffer_len];
        let mut appender = new_appender(&self.path, self.size, &mut buffer)?;
        if let Some(bookmark) = self.bookmark.take() {
            block_on(appender.resume_at(bookmark));
        }
        let result = append_with_reason(&mut appender, record, cause);
        self.bookmark = block_on(appender.into_bookmark());
        result
    }
}

fn append_with_reason(
    appender: &mut Appender<'_, FileStorage>,
    record: &StoredRecord<'_>,
    cause: Error,
) -> Result<(), OutboxError<io::Error>> {
    let mut append_with = |headers: &[RecordHeader<'_>]| {
        block_on(appender.append(&record_to_resend(record, headers), record.accepted_at))
    };
    let reason = cause.to_string();
    let reason_header = RecordHeader::new(REASON_HEADER, Some(reason.as_bytes()));
    let own_headers = Vec::from_iter(record.headers.iter());
    match append_with(&[own_headers.as_slice(), &[reason_header]].concat()) {
        // The record fit into its outbox, so only the extra header can have made it too large.
        Err(OutboxError::Client(Error::TooSmall { .. })) => append_with(&own_headers)?,
        result => result?,
    }
    block_on(appender.sync())
}

/// Opens a file for records that are set aside, and creates it with `size` bytes if it is missing.
///
/// # Errors
///
/// The file cannot be created or opened, or the buffer is too small.
pub fn new_appender<'b>(
    path: &Path,
    size: u64,
    buffer: &'b mut [u8],
) -> Result<Appender<'b, FileStorage>, OutboxError<io::Error>> {
    FileStorage::check_room_for(path, size).map_err(OutboxError::Storage)?;
    let storage = FileStorage::open(path, size).map_err(OutboxError::Storage)?;
    let mut entropy = [0; 32];
    getrandom::getrandom(&mut entropy)
        .map_err(|error| OutboxError::Storage(io::Error::other(format!("no entropy: {error}"))))?;
    Ok(Appender::new(storage, buffer, entropy)?)
}

/// A copy of a stored record, with these headers.
pub fn record_to_resend<'a>(record: &StoredRecord<'a>, headers: &'a [RecordHeader<'a>]) -> Record<'a> {
    let mut copy = Record::new(record.topic, &[]).timestamp(record.timestamp).headers(headers);
    copy.partition = record.partition;
    copy.key = record.key;
    copy.value = record.value;
    copy
}
