//! `explain --strict`: reports what Kafka accepts but never writes.

use super::budget::Budget;
use super::message::{Decoded, Explained};
use super::payload::decompress;
use super::record::{Cursor, Number};
use super::record_field;
use crate::error::{Fault, Faults, Inner};
use kafka_view::Records;
use kafka_view::compression::Codec;
use kafka_view::records::RecordBatch;
use kafka_view::schema::{Event, MessageKind, Strict, Value, Walk};

/// Adds the findings in a message and its records. `input` must end where the message ends.
pub(crate) fn check(budget: &Budget, input: &[u8], explained: &Explained, found: &mut Faults) {
    let mut report = |fault: &dyn Fn() -> Fault| found.add(|| format!("strict: {}", fault().report(input)));
    for part in &explained.parts {
        // A header ends where the body begins. Bytes after the body are a finding.
        let is_header = part.message.schema().kind == MessageKind::Header;
        let end = if is_header { part.end } else { input.len() };
        let Some(bytes) = input.get(part.start..end) else { continue };
        check_fields(part, bytes, &mut report);
        check_records(budget, part, bytes, &mut report);
    }
}

/// Receives the findings.
type Report<'r> = dyn FnMut(&dyn Fn() -> Fault) + 'r;

/// Checks a header or a body, but not its records.
fn check_fields(part: &Decoded, bytes: &[u8], report: &mut Report<'_>) {
    let (schema, names) = (part.message.schema(), part.message.names());
    let findings = Strict::new(schema, names, bytes, part.version).into_iter().flatten();
    // Errors were reported when the message was decoded.
    for finding in findings.map_while(Result::ok) {
        report(&|| {
            let at = part.start.saturating_add(finding.offset as usize);
            Fault::at(at, finding.kind.to_string()).in_field(finding.path.with(names).to_string())
        });
    }
}

/// Checks the records fields of a header or a body.
fn check_records(budget: &Budget, part: &Decoded, bytes: &[u8], report: &mut Report<'_>) {
    let Ok(mut walk) = Walk::new(part.message.schema(), bytes, part.version) else { return };
    while let Some(Ok(step)) = walk.next() {
        let Event::Value(Value::Records(records)) = step.event else { continue };
        let path = walk.path().with(part.message.names()).to_string();
        let at = part.start.saturating_add(step.end as usize).saturating_sub(records.len());
        check_batches(budget, records, at, &path, report);
    }
}

/// Checks the records of all batches in a records field, each up to the first invalid record.
fn check_batches(budget: &Budget, records: Records<'_>, at: usize, path: &str, report: &mut Report<'_>) {
    let batches = records.batches().map_while(Result::ok).enumerate().filter(|(_, batch)| batch.magic() == 2);
    for (i, batch) in batches {
        let path = format!("{path}, batch {i}");
        let start = at.saturating_add(batch.start());
        if batch.codec() == Codec::None {
            let from = start.saturating_add(batch.size()).saturating_sub(batch.payload().len());
            check_batch(&batch, Cursor::new(batch.payload(), from), batch.payload(), &mut |what, at, record| {
                let field = || record_field::name(batch.magic(), batch.payload(), record, at.saturating_sub(from));
                report(&|| Fault::at(at, what).in_field(&path).in_record(record, Some(field())));
            });
        } else {
            let (payload, _) = decompress(&batch, budget);
            check_batch(&batch, Cursor::new(&payload, 0), &payload, &mut |what, at, record| {
                let inner = Inner::Decompressed(at as u64);
                let field = || record_field::name(batch.magic(), &payload, record, at);
                report(&|| Fault::at(start, what).inside(inner).in_field(&path).in_record(record, Some(field())));
            });
        }
    }
}

/// Checks the records of a batch. `report` receives each finding, its offset, and the index of the record.
fn check_batch(
    batch: &RecordBatch<'_>,
    mut cursor: Cursor<'_>,
    payload: &[u8],
    report: &mut dyn FnMut(&'static str, usize, usize),
) {
    let Ok(records) = batch.assume_intact().records_in(payload) else { return };
    for (i, _) in records.map_while(Result::ok).enumerate() {
        check_record(&mut cursor, &mut |what, at| report(what, at, i));
    }
}

fn check_record(cursor: &mut Cursor<'_>, report: &mut dyn FnMut(&'static str, usize)) {
    check_number(&cursor.number(), report);
    let at = cursor.at;
    if cursor.byte() != 0 {
        report("record attributes other than 0", at);
    }
    // The timestamp and offset deltas, then key and value.
    check_number(&cursor.number(), report);
    check_number(&cursor.number(), report);
    check_bytes(cursor, report);
    check_bytes(cursor, report);
    let headers = cursor.number();
    check_number(&headers, report);
    for _ in 0..headers.value {
        check_bytes(cursor, report);
        check_bytes(cursor, report);
    }
}

fn check_number(number: &Number, report: &mut dyn FnMut(&'static str, usize)) {
    if number.is_overlong {
        report("varint longer than it needs to be", number.at);
    }
}

fn check_bytes(cursor: &mut Cursor<'_>, report: &mut dyn FnMut(&'static str, usize)) {
    let (length, _) = cursor.bytes();
    check_number(&length, report);
    if length.value < -1 {
        report("negative length other than -1", length.at);
    }
}
