//! Formats batches and records as lines of a table.

use super::stored::Stored;
use crate::inspect::control;
use crate::inspect::cut::CutBatch;
use crate::inspect::record::MAX_HEADERS;
use crate::output::batch_json::control_type;
use crate::value::{blob, quoted, time};
use kafka_view::compression::Codec;
use kafka_view::records::{Record, RecordBatch, RecordHeaders, TimestampType};
use std::fmt;

/// The columns of a batch.
#[derive(Default)]
struct Columns<T> {
    position: T,
    offsets: T,
    records: T,
    size: T,
    magic: T,
    codec: T,
    time: T,
    notes: T,
}

impl<T: fmt::Display> Columns<T> {
    fn line(&self) -> String {
        let Columns { position, offsets, records, size, magic, codec, time, notes } = self;
        let line = format!(
            "{position:>10}  {offsets:<19} {records:>7} {size:>9}  {magic:<5}  {codec:<6}  {time:<24}  {notes}"
        );
        line.trim_end().to_owned()
    }
}

impl Columns<String> {
    /// Puts a warning before the other notes.
    fn flagged(self, warning: &str) -> Self {
        let separator = if self.notes.is_empty() { "" } else { ", " };
        Columns { notes: format!("{warning}{separator}{}", self.notes), ..self }
    }
}

pub(super) fn headings() -> String {
    let columns = Columns {
        position: "position",
        offsets: "offsets",
        records: "records",
        size: "size",
        magic: "magic",
        codec: "codec",
        time: "max timestamp",
        notes: "notes",
    };
    columns.line()
}

/// An entry in an unknown format.
pub(super) fn unreadable(position: u64, size: usize, error: &str) -> String {
    let columns = Columns {
        position: position.to_string(),
        size: size.to_string(),
        notes: format!("not decoded: {error}"),
        ..Columns::default()
    };
    columns.line()
}

/// A batch. `crc` is the correct checksum, `wrong_size` the size that a damaged length field declared, and `first` the
/// first record if it was read.
pub(super) fn batch(
    batch: &RecordBatch<'_>,
    position: u64,
    crc: u32,
    wrong_size: Option<i64>,
    first: Option<&Record<'_>>,
) -> String {
    let columns = columns(batch, position, crc, first);
    match wrong_size {
        Some(declared) => columns.flagged(&format!("WRONG LENGTH, declares {declared} bytes")).line(),
        None => columns.line(),
    }
}

/// A batch of which only `len` bytes are there.
pub(super) fn cut(batch: &CutBatch, position: u64, len: usize) -> String {
    let mut columns = match batch.header() {
        Some(header) => columns(&header, position, header.crc(), None),
        None => Columns {
            position: position.to_string(),
            offsets: format!("{}{}", batch.offset, if batch.magic == 2 { ".." } else { "" }),
            magic: batch.magic.to_string(),
            ..Columns::default()
        },
    };
    columns.size = batch.size.to_string();
    columns.flagged(&format!("TRUNCATED after {len} bytes")).line()
}

fn columns(batch: &RecordBatch<'_>, position: u64, crc: u32, first: Option<&Record<'_>>) -> Columns<String> {
    let first_offset = first.filter(|_| batch.magic() < 2).map_or(batch.base_offset(), |record| record.offset);
    let offsets = match (first_offset, batch.last_offset()) {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first}..{last}"),
    };
    Columns {
        position: position.to_string(),
        offsets,
        records: match (batch.records_count(), batch.codec()) {
            (Some(count), _) => count.to_string(),
            (None, Codec::None) => "1".to_owned(),
            (None, _) => "-".to_owned(),
        },
        size: batch.size().to_string(),
        magic: batch.magic().to_string(),
        codec: match batch.codec() {
            Codec::Unknown(id) => id.to_string(),
            codec => codec.to_string(),
        },
        time: time(batch.max_timestamp()).unwrap_or_default(),
        notes: notes(batch, crc, first).join(", "),
    }
}

fn notes(batch: &RecordBatch<'_>, crc: u32, first: Option<&Record<'_>>) -> Vec<String> {
    let mut notes = Vec::new();
    if batch.crc() != crc {
        notes.push(format!("WRONG CHECKSUM {}, should be {crc}", batch.crc()));
    }
    if batch.is_control() {
        notes.push(format!("control {}", first.map_or("batch", control_type)));
    }
    if batch.is_transactional() {
        notes.push("transactional".to_owned());
    }
    if batch.producer_id() >= 0 {
        notes.push(format!("producer {} epoch {}", batch.producer_id(), batch.producer_epoch()));
    }
    if batch.base_sequence() >= 0 {
        let last = batch.base_sequence().wrapping_add(batch.last_offset_delta()) & i32::MAX;
        notes.push(format!("sequence {}..{last}", batch.base_sequence()));
    }
    if batch.partition_leader_epoch() >= 0 {
        notes.push(format!("leader epoch {}", batch.partition_leader_epoch()));
    }
    if batch.timestamp_type() == TimestampType::LogAppend {
        notes.push("append time".to_owned());
    }
    if let Some(horizon) = batch.delete_horizon() {
        notes.push(format!("delete horizon {}", time(horizon).unwrap_or_else(|| "none".to_owned())));
    }
    notes
}

/// A record below its batch, with trees of its key and value if their format is known. `is_verified` is false if the
/// checksum of the batch is wrong.
pub(super) fn record(
    record: &Record<'_>,
    batch: &RecordBatch<'_>,
    is_verified: bool,
    stored: Option<&Stored<'_>>,
) -> String {
    let mut line = format!("{:>10}  {}", "", record.offset);
    if !is_verified {
        line += "  UNVERIFIED";
    }
    if let Some(time) = time(record.timestamp) {
        line += &format!("  {time}");
    }
    if batch.is_control() {
        return line + "  " + &control::describe(record);
    }
    line += &match stored {
        Some(stored) => stored.titles(),
        None => key_and_value(record.key, record.value),
    };
    line + &headers(record.headers) + &stored.map_or_else(String::new, Stored::trees)
}

/// The key and value of a record, after two spaces.
pub(crate) fn key_and_value(key: Option<&[u8]>, value: Option<&[u8]>) -> String {
    format!("  key {}  value {}", shown(key), shown(value))
}

/// The first headers of a record, if it has any, after two spaces.
pub(crate) fn headers(headers: RecordHeaders<'_>) -> String {
    let mut line = String::new();
    for (i, header) in headers.iter().take(MAX_HEADERS).enumerate() {
        line += if i == 0 { "  headers " } else { ", " };
        line += &format!("{} = {}", quoted(header.key.as_bytes()), shown(header.value));
    }
    if headers.len() > MAX_HEADERS {
        line += &format!(" and {} more", headers.len() - MAX_HEADERS);
    }
    line
}

fn shown(bytes: Option<&[u8]>) -> String {
    bytes.map_or_else(|| "null".to_owned(), blob)
}
