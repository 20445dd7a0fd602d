//! Turns a record of magic 2 into rows, and finds the offsets of its fields.

use super::control;
use super::rows::{Region, Role, Row, Rows};
use crate::value::{blob, count, date, quoted};
use kafka_view::records::{Record, RecordBatch};
use kafka_view::varint;

/// Maximum number of headers to show per record.
pub(crate) const MAX_HEADERS: usize = 100;

/// Steps over the fields of valid records to find the offset of each.
pub(super) struct Cursor<'a> {
    rest: &'a [u8],
    /// The offset of the next byte.
    pub(super) at: usize,
}

/// A variable-length number.
pub(super) struct Number {
    pub(super) value: i64,
    /// Its offset.
    pub(super) at: usize,
    /// Whether fewer bytes would have been enough.
    pub(super) is_overlong: bool,
}

impl<'a> Cursor<'a> {
    /// Creates a cursor over the records in `bytes`, which begin at offset `at`.
    pub(super) fn new(bytes: &'a [u8], at: usize) -> Self {
        Cursor { rest: bytes, at }
    }

    fn take(&mut self, n: usize) -> &'a [u8] {
        let (taken, rest) = self.rest.split_at_checked(n).unwrap_or((self.rest, &[]));
        self.rest = rest;
        self.at = self.at.saturating_add(taken.len());
        taken
    }

    pub(super) fn byte(&mut self) -> u8 {
        self.take(1).first().copied().unwrap_or(0)
    }

    /// Reads a varint or varlong.
    pub(super) fn number(&mut self) -> Number {
        let (value, size) = varint::signed_long(self.rest).unwrap_or((0, 0));
        let (at, bytes) = (self.at, self.take(size));
        // The last byte holds the highest bits.
        Number { value, at, is_overlong: size > 1 && bytes.last() == Some(&0) }
    }

    /// Reads a length and that many bytes. A negative length means null.
    pub(super) fn bytes(&mut self) -> (Number, Option<&'a [u8]>) {
        let length = self.number();
        let bytes = usize::try_from(length.value).ok().map(|length| self.take(length));
        (length, bytes)
    }

    /// Reads a 32-bit length and that many bytes, as in old messages. A negative length means null.
    pub(super) fn classic_bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.take(4).first_chunk().copied().map_or(-1, i32::from_be_bytes);
        usize::try_from(length).ok().map(|length| self.take(length))
    }

    /// Steps over a whole record.
    pub(super) fn skip_record(&mut self) {
        self.bytes();
    }

    /// Steps over a whole message of magic 0 or 1: its offset, its size and its content.
    pub(super) fn skip_message(&mut self) {
        self.take(8);
        self.classic_bytes();
    }

    fn number_text(&mut self) -> String {
        self.number().value.to_string()
    }

    fn bytes_text(&mut self) -> String {
        let (length, bytes) = self.bytes();
        format!("{} (varint len={})", bytes.map_or_else(|| "null".to_owned(), blob), length.value)
    }
}

/// Reads a value as text.
type ReadText = for<'a, 'b> fn(&'b mut Cursor<'a>) -> String;

/// Adds the record that begins at the cursor.
pub(super) fn add(
    rows: &mut Rows<'_>,
    batch: &RecordBatch<'_>,
    index: usize,
    record: &Record<'_>,
    cursor: &mut Cursor<'_>,
) {
    let about = match record.value {
        _ if batch.is_control() => format!("A control record: {}", control::describe(record)),
        None => "A tombstone: the value is null.".to_owned(),
        Some(_) => String::new(),
    };
    rows.count_element();
    let row = Row::new(format!("Record[{index}]"), "record", cursor.at..cursor.at, Region::Record);
    rows.open(row.value(format!("offset {}", record.offset)).about(about).role(Role::Record(index)));
    let time = date(record.timestamp).unwrap_or_else(|| record.timestamp.to_string());
    let mut add = |name: &'static str, kind, read: ReadText, about: &str| {
        let from = cursor.at;
        let value = read(cursor);
        let role = if kind == "bytes" { Role::Field(name) } else { Role::Encoding };
        rows.add(Row::new(name, kind, from..cursor.at, Region::Record).value(value).about(about).role(role));
    };
    add("length", "varint", |cursor| cursor.number_text(), "Number of bytes after this field.");
    add("attributes", "int8", |cursor| i8::from_be_bytes([cursor.byte()]).to_string(), "Unused.");
    add("timestampDelta", "varlong", |cursor| cursor.number_text(), &format!("Timestamp: {time}"));
    add("offsetDelta", "varint", |cursor| cursor.number_text(), &format!("Offset: {}", record.offset));
    add("key", "bytes", |cursor| cursor.bytes_text(), "Determines the partition, and which records compaction keeps.");
    add("value", "bytes", |cursor| cursor.bytes_text(), "The content of the record.");
    add_headers(rows, record, cursor);
    rows.close(cursor.at);
}

fn add_headers(rows: &mut Rows<'_>, record: &Record<'_>, cursor: &mut Cursor<'_>) {
    let from = cursor.at;
    let headers = count(record.headers.len(), "element", "elements");
    let row = Row::new("headers", "[]header", from..from, Region::Record).value(headers).role(Role::Field("headers"));
    rows.open(row.about("Names and values that the application added."));
    let value = cursor.number_text();
    rows.add(Row::new("length", "varint", from..cursor.at, Region::Record).value(value));
    let (mut hidden, mut shown_to) = (0_usize, cursor.at);
    for (i, header) in record.headers.iter().enumerate() {
        let from = cursor.at;
        cursor.bytes();
        cursor.bytes();
        if i >= MAX_HEADERS {
            hidden = hidden.saturating_add(1);
            continue;
        }
        shown_to = cursor.at;
        let value = header.value.map_or_else(|| "null".to_owned(), blob);
        let row = Row::new(format!("header[{i}]"), "header", from..cursor.at, Region::Record).role(Role::Element(i));
        rows.add(row.value(format!("{} = {value}", quoted(header.key.as_bytes()))));
    }
    rows.add_hidden(hidden, "headers", shown_to..cursor.at, Region::Record);
    rows.close(cursor.at);
}
