//! The object tree as a sequence of rows, in the order of the bytes.

use super::budget::Budget;
use crate::error::{Fault, Faults};
use crate::value::count;
use kafka_view::messages::Message;
use kafka_view::records::RecordBatch;
use serde_json::{Value, json};
use std::ops::Range;

/// The part of a message that bytes belong to. Each part has a colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Region {
    /// The length of the frame.
    Frame,
    /// The request or response header.
    Header,
    /// The body of a request.
    Request,
    /// The body of a response.
    Response,
    /// The header of a record batch.
    Batch,
    /// A record, or the compressed records of a batch.
    Record,
    /// Tagged fields.
    Tags,
    /// Bytes after the body, and bytes that could not be read.
    Rest,
}

/// Which of a message's values a row represents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// No value: a length, a number in a batch header, or bytes that are not shown.
    Encoding,
    /// A header, a body, or a message in a bytes field.
    Part { message: Message, version: i16 },
    /// The field with this name in a struct or a record.
    Field(&'static str),
    /// The element with this index in an array or in the headers of a record.
    Element(usize),
    /// A batch, or a message of magic 0 or 1 that is not inside another.
    Batch,
    /// The compressed records of a batch.
    Compressed,
    /// The record with this index in a batch.
    Record(usize),
}

/// A row of the object tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// Its depth in the tree. The message is at 0.
    pub depth: usize,
    /// Kafka's name of the field.
    pub name: String,
    /// Its type.
    pub kind: String,
    /// Its value as text, if it has one.
    pub value: Option<String>,
    /// The offset of its first byte in the input, or in the decompressed records of a batch.
    pub offset: usize,
    /// Whether it is in decompressed records.
    pub decompressed: bool,
    /// Its size in bytes.
    pub size: usize,
    /// What the field means.
    pub about: String,
    /// The part of the message that it belongs to.
    pub region: Region,
    /// Which value the row represents.
    pub role: Role,
    /// Whether an error makes the row's value incomplete or unreliable.
    pub is_damaged: bool,
}

impl Row {
    /// Creates a row without a value or meaning.
    pub fn new(name: impl Into<String>, kind: impl Into<String>, span: Range<usize>, region: Region) -> Self {
        let (name, kind, size) = (name.into(), kind.into(), span.end.saturating_sub(span.start));
        Row {
            depth: 0,
            name,
            kind,
            value: None,
            offset: span.start,
            decompressed: false,
            size,
            about: String::new(),
            region,
            role: Role::Encoding,
            is_damaged: false,
        }
    }

    /// Creates a row for bytes that are not decoded. Its value is the number of bytes.
    pub fn opaque(name: &str, kind: &str, span: Range<usize>) -> Self {
        let row = Row::new(name, kind, span, Region::Rest);
        Row { value: Some(count(row.size, "byte", "bytes")), ..row }
    }

    /// Sets the value.
    #[must_use]
    pub fn value(self, value: impl ToString) -> Self {
        Row { value: Some(value.to_string()), ..self }
    }

    /// Sets the meaning.
    #[must_use]
    pub fn about(self, about: impl Into<String>) -> Self {
        Row { about: about.into(), ..self }
    }

    /// Sets the role.
    #[must_use]
    pub fn role(self, role: Role) -> Self {
        Row { role, ..self }
    }

    /// The row as JSON, including the name of its message.
    #[must_use]
    pub fn json(&self, message: &str) -> Value {
        let mut json = json!({
            "message": message, "depth": self.depth, "name": self.name, "type": self.kind, "value": self.value,
            "offset": self.offset, "size": self.size, "about": self.about,
        });
        if let (true, Some(json)) = (self.decompressed, json.as_object_mut()) {
            json.insert("decompressed".to_owned(), true.into());
        }
        json
    }
}

/// Maximum number of elements to show, per array or batch and per message. A few thousand bytes may hold a million
/// elements. All are decoded, so the first error is always found.
const MAX_IN_LIST: usize = 1000;
const MAX_IN_MESSAGE: usize = 20_000;

/// Maximum number of batches to show per message. A fetch may have a batch for each record.
const MAX_BATCHES: usize = 10_000;

/// What is known about an opened row only when it is closed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Ending {
    pub(super) size: usize,
    pub(super) is_damaged: bool,
}

/// Receives each row as it is added. An opened row comes with the index that its [`Ending`] will have.
pub(crate) type SeeRow<'s> = dyn FnMut(Row, Option<usize>) + 's;

/// A row that later rows go below.
struct Open {
    /// The index of its [`Ending`].
    number: usize,
    offset: usize,
    region: Region,
}

/// Passes on the rows of a message, and collects its errors and notes. By default it only checks, and drops all rows.
#[derive(Default)]
pub struct Rows<'s> {
    see: Option<&'s mut SeeRow<'s>>,
    /// One for each row that was opened.
    pub(super) endings: Vec<Ending>,
    /// The first errors in the bytes.
    pub(super) faults: Vec<Fault>,
    /// The number of other errors.
    pub(super) more_faults: usize,
    /// Findings that are unusual but valid.
    pub notes: Vec<String>,
    /// Whether the next rows are in decompressed records.
    pub decompressed: bool,
    /// The region that the next rows get instead of their own.
    pub(super) region: Option<Region>,
    /// Limits the work for compressed records.
    pub budget: Budget,
    /// The number of array elements and records that have rows.
    elements: usize,
    /// The number of batches so far.
    batches: usize,
    /// Whether the checksums of all batches are known to be correct.
    are_batches_intact: bool,
    /// The open rows, outermost first.
    open: Vec<Open>,
}

impl<'s> Rows<'s> {
    /// Passes the rows to `see`. The budget may be shared.
    pub(crate) fn new(budget: Budget, see: &'s mut SeeRow<'s>) -> Self {
        Rows { see: Some(see), budget, ..Rows::default() }
    }

    /// Only checks, and drops the rows. The budget may be shared.
    pub(super) fn unseen(budget: Budget) -> Self {
        Rows { budget, ..Rows::default() }
    }

    /// Whether the rows go anywhere. If not, those that need no check can be left out.
    pub(super) fn are_seen(&self) -> bool {
        self.see.is_some()
    }

    /// Adds an error.
    pub(super) fn fault(&mut self, fault: Fault) {
        if self.faults.len() < Faults::MAX_SHOWN {
            self.faults.push(fault);
        } else {
            self.more_faults += 1;
        }
    }

    /// The number of errors so far.
    pub(super) fn fault_count(&self) -> usize {
        self.faults.len() + self.more_faults
    }

    /// Trusts the checksums of the batches that follow, because they have been verified.
    pub(super) fn assume_intact(&mut self) {
        self.are_batches_intact = true;
    }

    /// Runs `check` for a part of the message that is not shown, and keeps only its errors.
    pub(super) fn hide(&mut self, check: impl FnOnce(&mut Rows<'_>)) {
        let mut hidden = Rows { are_batches_intact: self.are_batches_intact, ..Rows::unseen(self.budget.clone()) };
        check(&mut hidden);
        hidden.faults.into_iter().for_each(|fault| self.fault(fault));
        self.more_faults += hidden.more_faults;
    }

    /// The checksum that a batch should have. It is not computed again if the batch has been verified.
    pub(super) fn checksum(&self, batch: &RecordBatch<'_>) -> u32 {
        if self.are_batches_intact { batch.crc() } else { batch.compute_crc() }
    }

    /// Counts a batch, and returns whether it may have rows.
    pub(super) fn admit_batch(&mut self) -> bool {
        self.batches += 1;
        self.batches <= MAX_BATCHES
    }

    /// Adds a row below the innermost open one.
    pub fn add(&mut self, row: Row) {
        self.pass_on(row, None);
    }

    /// Adds a row and opens it: later rows go below it until it is closed.
    pub fn open(&mut self, row: Row) {
        let open = Open { number: self.endings.len(), offset: row.offset, region: row.region };
        self.pass_on(row, Some(open.number));
        self.endings.push(Ending::default());
        self.open.push(open);
    }

    fn pass_on(&mut self, row: Row, opened: Option<usize>) {
        if let Some(see) = &mut self.see {
            let region = self.region.unwrap_or(row.region);
            see(Row { depth: self.open.len(), decompressed: self.decompressed, region, ..row }, opened);
        }
    }

    /// The region with which the innermost open row was made.
    pub fn innermost_region(&self) -> Option<Region> {
        self.open.last().map(|open| open.region)
    }

    /// The number of open rows.
    #[must_use]
    pub fn depth(&self) -> usize {
        self.open.len()
    }

    /// Closes rows until only `depth` are open. The closed rows end at offset `end`.
    pub fn close_to(&mut self, depth: usize, end: usize) {
        for open in self.open.drain(depth.min(self.open.len())..) {
            if let Some(ending) = self.endings.get_mut(open.number) {
                ending.size = end.saturating_sub(open.offset);
            }
        }
    }

    /// Like [`Rows::close_to`], for rows that an error interrupts.
    pub fn break_off(&mut self, depth: usize, end: usize) {
        for open in self.open.iter().skip(depth) {
            if let Some(ending) = self.endings.get_mut(open.number) {
                ending.is_damaged = true;
            }
        }
        self.close_to(depth, end);
    }

    /// Closes the innermost open row.
    pub fn close(&mut self, end: usize) {
        self.close_to(self.open.len().saturating_sub(1), end);
    }

    /// Whether the list element with this index may have rows.
    #[must_use]
    pub fn has_room(&self, index: usize) -> bool {
        let of_budget = !self.decompressed || self.budget.rows() > 0;
        index < MAX_IN_LIST && self.elements < MAX_IN_MESSAGE && of_budget
    }

    /// Counts an element that has rows.
    pub fn count_element(&mut self) {
        self.elements = self.elements.saturating_add(1);
        if self.decompressed {
            self.budget.spend_row();
        }
    }

    /// Adds a single row for the last `hidden` elements of a list, if there are any.
    pub fn add_hidden(&mut self, hidden: usize, kind: &str, span: Range<usize>, region: Region) {
        if hidden > 0 {
            self.add(Row::new(format!("and {hidden} more"), kind, span, region).about("Decoded, but not shown."));
        }
    }
}
