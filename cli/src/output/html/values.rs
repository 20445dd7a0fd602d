//! Collects the full values of a message for a page, because the rows show only the beginning of each value. The page embeds
//! the command's own JSON of each header, body and batch, and the decompressed records.

use crate::inspect::Explained;
use crate::inspect::body::Struct;
use crate::inspect::budget::Budget;
use crate::inspect::payload::Payload;
use crate::inspect::rows::{Role, Row};
use crate::names::camel_case;
use crate::output::batch_json::BatchWriter;
use crate::output::body_json::struct_json;
use crate::output::json::{Object, written_within};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::records::{Batches, RecordBatch};
use serde_json::{Map, Value};
use std::io::{self, Write};

/// The limit on a page's JSON of headers and bodies, in bytes. Records have a separate limit of the same size.
const ROOM: usize = 16 << 20;

/// The values of one message. The keys of the maps are the indices of rows.
#[derive(Default)]
pub(super) struct Values {
    /// For each row, the keys that lead to its value from its parent's value, such as `records/3`. Empty if the row
    /// has a document, or no value.
    pub(super) pointers: Vec<String>,
    /// The JSON of each header, body and batch as a compact text, or null if the page has no room for it.
    pub(super) documents: Map<String, Value>,
    /// The decompressed records for which the page has room, in base64.
    pub(super) decompressed: Map<String, Value>,
}

/// Converts the messages of one page, as long as it has room.
#[derive(Default)]
pub(super) struct Converter {
    for_parts: Room,
    for_records: Room,
    budget: Budget,
}

impl Converter {
    pub(super) fn convert(&mut self, input: &[u8], message: &Explained, rows: &[Row]) -> Values {
        self.budget.earn(message.end.saturating_sub(message.start));
        let mut values = Values::default();
        // Holds the decompressed records of the last batch until the loop reaches their row.
        let mut decompressed = None;
        // The roles of the next row's ancestors.
        let mut open = Vec::new();
        for (index, row) in rows.iter().enumerate() {
            open.truncate(row.depth);
            values.pointers.push(pointer(row, open.last().copied()));
            open.push(row.role);
            let bytes = input.get(row.offset..message.end).unwrap_or_default();
            match row.role {
                Role::Part { message, version } => {
                    let limit = self.for_parts.left();
                    let json = self.for_parts.keep(row.size, || part_json(message, version, bytes, limit));
                    values.documents.insert(index.to_string(), json.into());
                }
                Role::Batch => {
                    let batch = Batches::new(bytes).next().and_then(Result::ok);
                    let (json, records) = batch.map_or((None, None), |batch| self.convert_batch(&batch));
                    values.documents.insert(index.to_string(), json.into());
                    decompressed = records;
                }
                Role::Compressed => {
                    values.decompressed.extend(decompressed.take().map(|records| (index.to_string(), records.into())));
                }
                Role::Encoding | Role::Field(_) | Role::Element(_) | Role::Record(_) => {}
            }
        }
        values
    }

    /// Whether a value did not fit.
    pub(super) fn has_left_out(&self) -> bool {
        self.for_parts.is_full || self.for_records.is_full
    }

    /// Returns the JSON of a batch, and its decompressed records in base64.
    fn convert_batch(&mut self, batch: &RecordBatch<'_>) -> (Option<String>, Option<String>) {
        let room = &mut self.for_records;
        if room.is_full {
            return (None, None);
        }
        let payload = Payload::of(batch, &self.budget);
        let decompressed = payload.decompressed();
        let base64 = decompressed.and_then(|bytes| room.keep(bytes.len(), || Some(BASE64_STANDARD.encode(bytes))));
        let (size, limit) = (decompressed.unwrap_or(batch.payload()).len(), room.left());
        let json = room.keep(size, || written_within(limit, |out| write_batch(batch, &payload, out)).ok());
        (json, base64)
    }
}

/// The space in a page for one kind of value. Once a value does not fit, all later values are skipped.
#[derive(Default)]
struct Room {
    used: usize,
    is_full: bool,
}

impl Room {
    fn left(&self) -> usize {
        ROOM.saturating_sub(self.used)
    }

    /// Returns the text that `write` makes from `size` bytes, if both fit. `write` may give up on a text that is too long.
    fn keep(&mut self, size: usize, write: impl FnOnce() -> Option<String>) -> Option<String> {
        let may_fit = !self.is_full && size <= self.left();
        let text = may_fit.then(write).flatten().filter(|text| text.len() <= self.left());
        match &text {
            Some(text) => self.used = self.used.saturating_add(text.len()),
            None => self.is_full = true,
        }
        text
    }
}

/// The keys that lead to the value of a row from the value of its parent, which has the role `outer`.
fn pointer(row: &Row, outer: Option<Role>) -> String {
    let is_in_batch = outer == Some(Role::Batch);
    match row.role {
        // A message of magic 0 or 1 is a batch of one record.
        Role::Field(name) if is_in_batch => format!("records/0/{name}"),
        Role::Field(name) => camel_case(name),
        Role::Record(index) if is_in_batch => format!("records/{index}"),
        Role::Record(index) | Role::Element(index) => index.to_string(),
        Role::Compressed => "records".to_owned(),
        Role::Encoding | Role::Part { .. } | Role::Batch => String::new(),
    }
}

/// What `json` prints for a header or a body, without whitespace. If it is invalid, these are the fields before the error.
/// Returns `None` if that takes more than `limit` bytes.
fn part_json(message: Message, version: i16, bytes: &[u8], limit: usize) -> Option<String> {
    struct_json(Struct::salvage(message, version, bytes, 0)).text_within(limit).ok()
}

/// Writes what `records --json` prints for a batch. Unlike that, it has the records of a batch with a wrong checksum, because
/// the page shows them.
fn write_batch(batch: &RecordBatch<'_>, payload: &Payload<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut writer = BatchWriter::new(batch);
    payload.records().try_for_each(|record| writer.record(&record, Object::default(), out))?;
    writer.end(None, out)
}
