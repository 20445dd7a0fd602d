//! Prints the batches and records of a log segment or a records field, as a table or as JSON.

mod entries;
mod stored;
pub(super) mod table;
mod tail;

use super::batch_json::BatchWriter;
use super::json::Json;
use super::text::Text;
use crate::error::{Error, Fault, Faults};
use crate::inspect::budget::Budget;
use crate::inspect::control;
use crate::inspect::payload::each_record;
use crate::inspect::secrets::Mask;
use crate::limits;
use crate::value::{Safe, count, safe};
use entries::{Entries, Entry};
use kafka_view::records::{Record, RecordBatch};
use kafka_view::storage::Topic;
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use stored::Stored;
use tail::{Tail, TailKind};

/// What to print, and how.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Print the records of each batch.
    pub records: bool,
    /// Print JSON.
    pub json: bool,
    /// Check everything, not only the headers and checksums of batches.
    pub verify: bool,
    /// The internal topic that the records belong to.
    pub topic: Option<Topic>,
}

/// What an input shares with the other inputs of a command.
pub(crate) struct Source<'a> {
    /// Its name, if it is one of several.
    pub(crate) file: Option<&'a str>,
    pub(crate) mask: &'a Mask,
    /// The lowest base offset that the next batch may have.
    pub(crate) next_offset: &'a mut Option<i64>,
}

/// Prints the batches of an input, and calls `progress` with the position after each one.
///
/// # Errors
/// Returns the errors in the input. Batches are still printed, up to the first whose end cannot be found.
pub(crate) fn print(
    source: Source<'_>,
    input: &mut dyn Read,
    options: Options,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
    mut progress: impl FnMut(u64),
) -> Result<(), Error> {
    let mut printer = Printer { options, faults: Faults::default(), position: 0, batches: 0, records: 0, source };
    if !options.json {
        text.title(&table::headings())?;
    }
    // A segment may be larger than memory.
    let mut entries = Entries::new(input, limits::BATCH.most);
    let tail = loop {
        let size = match entries.next().map_err(Error::input)? {
            Entry::Batch { batch, crc, wrong_size } => {
                printer.batch(&batch, crc, wrong_size, text)?;
                batch.size()
            }
            Entry::Unknown { error, size } => {
                let fault = Fault::from(error).shifted(printer.position).to_string();
                printer.unreadable(size, &error.kind.to_string(), fault, text)?;
                size
            }
            Entry::Damaged { size } => {
                let skipped = format!("skipped {} at byte {}", count(size, "byte", "bytes"), printer.position);
                let fault = format!("damaged length and content: {skipped}, up to the next intact batch");
                printer.unreadable(size, "damaged length and content", fault, text)?;
                size
            }
            Entry::TooLarge { size } => {
                let at = printer.position;
                let fault = format!("the batch at byte {at} declares {size} bytes, which exceeds {}", limits::BATCH);
                printer.unreadable(size, "too large", fault, text)?;
                size
            }
            Entry::End { error, tail } => {
                error.into_iter().for_each(|error| printer.fault(error.into()));
                break tail;
            }
        };
        printer.position = printer.position.saturating_add(size as u64);
        progress(printer.position);
    };
    printer.end(&tail, text, notes)
}

struct Printer<'s> {
    options: Options,
    faults: Faults,
    /// The offset of the current batch in the input.
    position: u64,
    batches: usize,
    records: usize,
    source: Source<'s>,
}

impl Printer<'_> {
    /// Adds an error in the current batch.
    fn fault(&mut self, fault: Fault) {
        self.faults.add(|| fault.shifted(self.position).to_string());
    }

    /// Adds an error that concerns the current batch as a whole.
    fn batch_fault(&mut self, text: &str) {
        self.faults.add(|| format!("{text}, in the batch at byte {}", self.position));
    }

    /// `crc` is the correct checksum, and `wrong_size` the size that a damaged length field declared.
    fn batch(
        &mut self,
        batch: &RecordBatch<'_>,
        crc: u32,
        wrong_size: Option<i64>,
        text: &mut Text<'_>,
    ) -> Result<(), Error> {
        let options = self.options;
        let crc_fault = batch.verify_crc_with(|_| crc).err().map(Fault::from);
        self.batches = self.batches.saturating_add(1);
        let mut output = if options.json {
            Output::Json(JsonLine::begin(batch, self.source.file, text)?)
        } else {
            let shows_records = options.records;
            Output::Table(Row { batch, position: self.position, crc, wrong_size, shows_records, is_begun: false })
        };
        let (mut offsets, mut printed, mut rest) = (Offsets::default(), Ok(()), 0);
        // If the checksum is wrong, the records are not checked. They are shown only if requested, and marked as
        // unverified.
        let is_verified = crc_fault.is_none();
        let reads_records = if is_verified {
            options.records || options.json || options.verify || batch.is_control()
        } else {
            options.records && !options.json
        };
        let mut records_fault = None;
        if reads_records {
            // Nothing of a batch outlasts it, so each has a budget of its own.
            let budget = Budget::default();
            let mask = Some(self.source.mask).filter(|_| (options.records || options.json) && !batch.is_control());
            let mut show = |record: &Record<'_>| {
                let stored = if is_verified {
                    self.records = self.records.saturating_add(1);
                    offsets.add(record.offset);
                    self.check_record(batch, record)
                } else {
                    None
                };
                if printed.is_ok() {
                    printed = match &mut output {
                        Output::Table(row) => row.record(record, stored.as_ref(), text),
                        Output::Json(line) => line.record(record, stored, text),
                    };
                }
            };
            // Records are printed one by one, as a small compressed batch may hold millions.
            let read = each_record(batch, &budget, |record| match mask {
                Some(mask) => mask.record(record, options.topic, &mut show),
                None => show(record),
            });
            match read {
                Ok(bytes) => rest = bytes,
                Err(fault) => records_fault = Some(fault),
            }
        }
        printed?;
        let is_readable = crc_fault.is_none() && records_fault.is_none();
        let fault = crc_fault.or(records_fault).map(|fault| fault.shifted(self.position).to_string());
        let length_fault = wrong_size.map(|declared| {
            let (real, at) = (batch.size(), self.position);
            format!("wrong length: {declared} bytes are declared, but the checksum matches {real}, in the batch at byte {at}")
        });
        match output {
            Output::Table(row) => row.end(text)?,
            Output::Json(line) => line.end(fault.as_deref().or(length_fault.as_deref()), text)?,
        }
        for fault in length_fault.into_iter().chain(fault) {
            self.faults.add(|| fault);
        }
        if options.verify && is_readable {
            self.verify_offsets(batch, &offsets);
            if rest > 0 {
                self.batch_fault(&format!("{} after the last message", count(rest, "byte", "bytes")));
            }
        }
        Ok(())
    }

    /// Decodes and checks the content of a record if its format is known.
    fn check_record<'a>(&mut self, batch: &RecordBatch<'_>, record: &Record<'a>) -> Option<Stored<'a>> {
        if batch.is_control() {
            if let (true, Err(error)) = (self.options.verify, record.control()) {
                let field = control::invalid_field(error.kind);
                let offset = record.offset;
                self.batch_fault(&format!("{} in the {field} of the control record at offset {offset}", error.kind));
            }
            return None;
        }
        let stored = Stored::new(self.options.topic?, record);
        for fault in stored.faults() {
            self.faults.add(|| format!("{fault} of the record at offset {}", record.offset));
        }
        Some(stored)
    }

    /// Checks that offsets are not negative, ascend, and lie within the range in the header.
    fn verify_offsets(&mut self, batch: &RecordBatch<'_>, offsets: &Offsets) {
        let (base, last) = (batch.base_offset(), batch.last_offset());
        let first = if batch.magic() < 2 { offsets.first.unwrap_or(base) } else { base };
        if self.source.next_offset.is_some_and(|next| first < next) {
            self.batch_fault(&format!("offset {first} is not above the offsets of earlier batches"));
        }
        if first < 0 {
            self.batch_fault(&format!("offset {first} is negative"));
        }
        let is_in_range = first <= last
            && [offsets.first, offsets.last].iter().flatten().all(|offset| (first..=last).contains(offset));
        // Some producers of magic 1 left all offsets, or the offset of the compressed message, at 0.
        if offsets.descend || !(is_in_range || (batch.magic() < 2 && base == 0)) {
            self.batch_fault(&format!("record offsets do not ascend from {first} to {last}"));
        }
        *self.source.next_offset = Some(batch.next_offset());
    }

    /// Prints bytes that are not a readable batch, and adds their `error`. The table shows the shorter `cause`.
    fn unreadable(&mut self, size: usize, cause: &str, error: String, text: &mut Text<'_>) -> Result<(), Error> {
        self.faults.add(|| error.clone());
        if self.options.json {
            return self
                .print_json(text, json!({ "batches": [{ "size": size, "error": error }], "trailing_bytes": 0 }));
        }
        writeln!(text.out, "{}", table::unreadable(self.position, size, cause))?;
        Ok(())
    }

    fn print_json(&self, text: &mut Text<'_>, mut json: Value) -> Result<(), Error> {
        if let (Some(file), Value::Object(fields)) = (self.source.file, &mut json) {
            fields.insert("file".to_owned(), file.into());
        }
        Ok(writeln!(text.out, "{}", Safe(&json))?)
    }

    /// Reports the bytes after the last whole batch.
    fn tail(&mut self, tail: &Tail, text: &mut Text<'_>, notes: &mut dyn Write) -> io::Result<()> {
        let file = self.source.file.map_or_else(String::new, |file| format!("{}: ", safe(file)));
        let mut what =
            format!("{} after the last batch, from byte {} on", count(tail.len, "byte", "bytes"), self.position);
        match &tail.kind {
            TailKind::Zeros => {
                return writeln!(notes, "kafka-view: note: {file}{what}: all zero, as in a preallocated segment");
            }
            TailKind::Cut(batch) => {
                if !self.options.json {
                    writeln!(text.out, "{}", table::cut(batch, self.position, tail.len))?;
                }
                what += &format!(": an incomplete batch that declares {} bytes", batch.size);
            }
            TailKind::Text if self.position == 0 => {
                what = format!("the input is {} of text, not record batches", count(tail.len, "byte", "bytes"));
            }
            TailKind::Text => what += ": text, not a batch",
            TailKind::Other if self.options.verify => {}
            TailKind::Other => what += ": an incomplete batch",
        }
        if self.options.verify {
            self.faults.add(|| what);
        } else if self.faults.count() == 0 {
            writeln!(notes, "kafka-view: note: {file}{what}")?;
        }
        Ok(())
    }

    /// Reports the tail, and prints the summary.
    fn end(mut self, tail: &Tail, text: &mut Text<'_>, notes: &mut dyn Write) -> Result<(), Error> {
        if tail.len > 0 {
            self.tail(tail, text, notes)?;
        }
        if self.options.json && (tail.len > 0 || self.batches == 0) {
            self.print_json(text, json!({ "batches": [], "trailing_bytes": tail.len }))?;
        }
        if self.position == 0 && tail.len == 0 && !self.options.json && self.source.file.is_none() {
            writeln!(notes, "kafka-view: note: the input is empty")?;
        }
        if self.options.verify && !self.options.json {
            let bytes = usize::try_from(self.position).unwrap_or(usize::MAX);
            let totals = [
                count(self.batches, "batch", "batches"),
                count(self.records, "record", "records"),
                count(bytes, "byte", "bytes"),
            ];
            let result = match self.faults.count() {
                0 => "no errors".to_owned(),
                n => count(n, "error", "errors"),
            };
            text.note(&format!("{}: {result}", totals.join(", ")))?;
        }
        self.faults.into_result()
    }
}

/// A batch that is being printed.
enum Output<'b> {
    Table(Row<'b>),
    Json(JsonLine<'b>),
}

/// A batch in the table. Its line is written together with the first record, which may know more than the header.
struct Row<'b> {
    batch: &'b RecordBatch<'b>,
    position: u64,
    /// The correct checksum.
    crc: u32,
    wrong_size: Option<i64>,
    shows_records: bool,
    is_begun: bool,
}

impl Row<'_> {
    fn begin(&mut self, first: Option<&Record<'_>>, text: &mut Text<'_>) -> io::Result<()> {
        self.is_begun = true;
        writeln!(text.out, "{}", safe(&table::batch(self.batch, self.position, self.crc, self.wrong_size, first)))
    }

    fn record(&mut self, record: &Record<'_>, stored: Option<&Stored<'_>>, text: &mut Text<'_>) -> io::Result<()> {
        if !self.is_begun {
            self.begin(Some(record), text)?;
        }
        if self.shows_records {
            let is_verified = self.batch.crc() == self.crc;
            for line in table::record(record, self.batch, is_verified, stored).split('\n') {
                writeln!(text.out, "{}", safe(line))?;
            }
        }
        Ok(())
    }

    fn end(mut self, text: &mut Text<'_>) -> io::Result<()> {
        if self.is_begun { Ok(()) } else { self.begin(None, text) }
    }
}

/// The line of JSON around a batch.
struct JsonLine<'b> {
    batch: BatchWriter<'b>,
    file: Option<&'b str>,
}

impl<'b> JsonLine<'b> {
    fn begin(batch: &'b RecordBatch<'b>, file: Option<&'b str>, text: &mut Text<'_>) -> io::Result<Self> {
        write!(text.out, "{{\"batches\":[")?;
        Ok(JsonLine { batch: BatchWriter::new(batch), file })
    }

    fn record(&mut self, record: &Record<'_>, stored: Option<Stored<'_>>, text: &mut Text<'_>) -> io::Result<()> {
        self.batch.record(record, stored.map(Stored::json).unwrap_or_default(), text.out)
    }

    fn end(self, error: Option<&str>, text: &mut Text<'_>) -> io::Result<()> {
        self.batch.end(error, text.out)?;
        let file = self.file.map_or_else(String::new, |file| format!(",\"file\":{}", Json::of(file)));
        writeln!(text.out, "],\"trailing_bytes\":0{file}}}")
    }
}

/// The offsets of a batch's records.
#[derive(Default)]
struct Offsets {
    first: Option<i64>,
    last: Option<i64>,
    /// Whether any offset is not above the previous one.
    descend: bool,
}

impl Offsets {
    fn add(&mut self, offset: i64) {
        self.descend |= self.last.is_some_and(|last| last >= offset);
        self.first.get_or_insert(offset);
        self.last = Some(offset);
    }
}
