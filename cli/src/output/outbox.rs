//! Prints the status and the waiting records of outboxes, as a table or as JSON.

use super::records::{Options, Source, table};
use super::text::Text;
use crate::error::{Error, Faults};
use crate::input::outbox::{Found, Image, Location};
use crate::input::progress_bar;
use crate::limits;
use crate::value::{Safe, count, quoted, safe, time};
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Contents, Medium, OutboxError, Status, StoredRecord};
use serde_json::{Value, json};
use std::io;
use std::ops::Range;

/// Prints each outbox of an image.
pub(crate) fn print(
    image: &Image,
    source: &Source<'_>,
    options: Options,
    text: &mut Text<'_>,
    notes: &mut dyn io::Write,
) -> Result<(), Error> {
    let mut printer = Printer { source, options, text, faults: Faults::default() };
    let mut from = 0;
    loop {
        match image.find(from) {
            Ok(Some(Found::Outbox(location))) => {
                if from > 0 && !options.json {
                    writeln!(printer.text.out)?;
                }
                printer.outbox(image, location)?;
                from = location.end();
                continue;
            }
            Ok(Some(Found::Newer { version, position })) => printer.faults.add(|| {
                format!("the outbox has a newer format (version {version}, at byte {position}): update kafka-view")
            }),
            Ok(None) => limits::report(image.limit_note(from), notes)?,
            Err(error) => printer.faults.add(|| format!("cannot read the outbox: {error}")),
        }
        return printer.faults.into_result();
    }
}

struct Printer<'p, 't> {
    source: &'p Source<'p>,
    options: Options,
    text: &'p mut Text<'t>,
    faults: Faults,
}

impl Printer<'_, '_> {
    fn outbox(&mut self, image: &Image, location: Location) -> io::Result<()> {
        let earlier_faults = self.faults.count();
        let missing = self.check_size(image, location);
        let mut buffer = location.buffer();
        let mut contents = match block_on(Contents::open(image.sectors(location), &mut buffer)) {
            Ok(contents) => contents,
            Err(error) => {
                self.unreadable(location, &error);
                return Ok(());
            }
        };
        let (status, in_flight) = (contents.status(), contents.in_flight());
        self.status(location, missing, &status, &in_flight)?;
        let bar = progress_bar(status.bytes, self.text.width.is_some());
        let (mut next, mut records) = (status.accepted - status.records, 0);
        loop {
            match block_on(contents.next_record()) {
                Ok(Some(record)) => {
                    self.gap(next..record.number)?;
                    self.record(&record, in_flight.contains(&record.number))?;
                    (next, records) = (record.number + 1, records + 1);
                    bar.inc(status.bytes / status.records.max(1));
                }
                Ok(None) => break self.gap(next..status.accepted)?,
                Err(error) => break self.unreadable(location, &error),
            }
        }
        bar.finish_and_clear();
        if self.options.verify && !self.options.json {
            let result = match self.faults.count() - earlier_faults {
                0 => "no errors".to_owned(),
                n => count(n, "error", "errors"),
            };
            self.text.note(&format!("{}: {result}", count(records, "record", "records")))?;
        }
        Ok(())
    }

    /// Returns how many bytes of an outbox the image lacks.
    fn check_size(&mut self, image: &Image, location: Location) -> u64 {
        let (before, after) = (location.start.min(0).unsigned_abs(), location.end().saturating_sub(image.len()));
        for (missing, side) in [(before, "first"), (after, "last")].into_iter().filter(|(missing, _)| *missing > 0) {
            self.faults.add(|| {
                format!(
                    "the outbox is truncated: the input lacks the {side} {missing} of its {} bytes, so records may be \
                     missing, and those shown may have been forwarded",
                    location.len()
                )
            });
        }
        before + after
    }

    fn unreadable(&mut self, location: Location, error: &OutboxError<io::Error>) {
        let cause = match error {
            OutboxError::Storage(error) => error.to_string(),
            OutboxError::NewerFormat => "it has a newer format: update kafka-view".to_owned(),
            OutboxError::OtherGeometry => "its sectors disagree about its size or position".to_owned(),
            OutboxError::Foreign => "none of its sectors has a valid header".to_owned(),
            error => error.to_string(),
        };
        self.faults.add(|| format!("cannot read the outbox at byte {}: {cause}", location.start));
    }

    fn status(&mut self, location: Location, missing: u64, status: &Status, in_flight: &Range<u64>) -> io::Result<()> {
        let Location { start, geometry } = location;
        let Status { records, bytes, free_bytes, accepted, possible_duplicates, refused, dropped, damaged, .. } =
            *status;
        let (sectors, sector_len, in_flight) = (geometry.sectors, geometry.sector_len, in_flight.end - in_flight.start);
        let medium = if geometry.medium == Medium::Flash { "flash" } else { "disk" };
        if self.options.json {
            let json = json!({
                "position": start, "medium": medium, "sectors": sectors, "sector_len": sector_len,
                "unit_len": geometry.unit_len, "missing_bytes": missing, "records": records, "in_flight": in_flight,
                "bytes": bytes, "free_bytes": free_bytes, "accepted": accepted,
                "possible_duplicates": possible_duplicates, "refused": refused, "dropped": dropped, "damaged": damaged,
                "discarded": status.discarded,
            });
            return self.json("outbox", json);
        }
        let warning = if missing > 0 { ", TRUNCATED" } else { "" };
        self.text.title(&format!(
            "outbox on {medium}: {sectors} sectors of {sector_len} bytes, from byte {start}{warning}"
        ))?;
        writeln!(
            self.text.out,
            "now:   waiting {records}, in flight {in_flight}, bytes {bytes}, free bytes {free_bytes}"
        )?;
        writeln!(
            self.text.out,
            "ever:  accepted {accepted}, possible duplicates {possible_duplicates}, refused {refused}, dropped {dropped}, \
             damaged {damaged}"
        )?;
        if let count @ 1.. = status.discarded {
            writeln!(self.text.out, "end:   discarded {count}: their sync did not end, or the disk is damaged")?;
        }
        if records == 0 {
            return Ok(());
        }
        self.text.title(&line(["number", "state", "topic", "partition", "timestamp", "accepted"], "  content"))
    }

    fn record(&mut self, record: &StoredRecord<'_>, is_in_flight: bool) -> io::Result<()> {
        let StoredRecord { number, topic, partition, timestamp, accepted_at, key, headers, .. } = *record;
        let value = record.value.map(|value| self.source.mask.value(key, value, None));
        if self.options.json {
            let headers: Vec<_> =
                headers.iter().map(|it| json!([hex::encode(it.key.as_bytes()), it.value.map(hex::encode)])).collect();
            let json = json!({
                "number": number, "in_flight": is_in_flight, "topic": topic, "partition": partition,
                "timestamp": timestamp, "accepted_at": accepted_at, "key": key.map(hex::encode),
                "value": value.map(hex::encode), "headers": headers,
            });
            return self.json("outbox_record", json);
        }
        let is_name =
            !topic.is_empty() && topic.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
        let topic = if is_name { topic.to_owned() } else { quoted(topic.as_bytes()) };
        let [partition, timestamp, accepted_at] =
            [partition.map(|it| it.to_string()), time(timestamp), accepted_at.and_then(time)]
                .map(|cell| cell.unwrap_or_else(|| "-".to_owned()));
        let state = if is_in_flight { "in flight" } else { "waiting" };
        let content = table::key_and_value(key, value.as_deref()) + &table::headers(headers);
        let line = line([&number.to_string(), state, &topic, &partition, &timestamp, &accepted_at], &content);
        writeln!(self.text.out, "{}", safe(&line))
    }

    /// Prints the numbers of records that cannot be read, if there are any.
    fn gap(&mut self, numbers: Range<u64>) -> io::Result<()> {
        let (first, len) = (numbers.start, numbers.end.saturating_sub(numbers.start));
        let what = match len {
            0 => return Ok(()),
            1 => format!("record {first} is"),
            _ => format!("the {len} records {first}..{} are", numbers.end - 1),
        };
        self.faults.add(|| format!("{what} damaged"));
        if self.options.json {
            return self.json("outbox_gap", json!({ "number": first, "count": len }));
        }
        writeln!(self.text.out, "{first:>10}  DAMAGED    {what} lost")
    }

    /// Each line has the keys of a line with batches, as for an index.
    fn json(&mut self, key: &str, value: Value) -> io::Result<()> {
        let mut json = json!({ "batches": [], "trailing_bytes": 0 });
        if let Value::Object(fields) = &mut json {
            fields.insert(key.to_owned(), value);
            fields.extend(self.source.file.map(|file| ("file".to_owned(), file.into())));
        }
        writeln!(self.text.out, "{}", Safe(&json))
    }
}

fn line([number, state, topic, partition, timestamp, accepted]: [&str; 6], content: &str) -> String {
    format!("{number:>10}  {state:<9}  {topic:<16} {partition:>9}  {timestamp:<24}  {accepted:<24}{content}")
}
