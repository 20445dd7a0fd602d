//! Turns a records field into rows: batches, their headers and their records.

use super::cut::CutBatch;
use super::payload::{decompress, each_record, in_payload, in_records};
use super::record::{self, Cursor};
use super::record_field;
use super::rows::{Region, Role, Row, Rows};
use crate::error::Fault;
use crate::value::{blob, count, date};
use kafka_view::compression::Codec;
use kafka_view::records::{Batches, HEADER_LEN, RecordBatch, RecordIter, TimestampType};
use kafka_view::{DecodeError, DecodeErrorKind, Records};
use std::ops::Range;

/// The number of batches in a records field whose headers can be read.
pub fn count_readable(records: Records<'_>) -> usize {
    records.batches().flatten().count()
}

/// Adds the rows of a records field that begins at offset `at`. `path` is the path of the field. `may_be_cut` means that the
/// field may end inside its last batch.
pub fn add(rows: &mut Rows<'_>, records: Records<'_>, at: usize, may_be_cut: bool, path: &dyn Fn() -> String) {
    let has_several = records.batches().flatten().nth(1).is_some();
    let mut batches = records.batches();
    let mut index = 0;
    loop {
        let start = at.saturating_add(batches.consumed());
        if !batches.rest().is_empty() && !rows.admit_batch() {
            let hidden = check_hidden(rows, batches, index, may_be_cut, FaultLocation { at, path, wrapper: None });
            rows.add_hidden(hidden.max(1), "batches", start..at.saturating_add(records.len()), Region::Batch);
            break;
        }
        let Some(entry) = batches.next() else { break };
        let end = at.saturating_add(batches.consumed());
        let depth = rows.depth();
        match entry {
            Ok(batch) => {
                let earlier_faults = rows.fault_count();
                let name = |name: &str| if has_several { format!("{name}[{index}]") } else { name.to_owned() };
                let path = || format!("{}, batch {index}", path());
                let place = FaultLocation { at, path: &path, wrapper: None };
                if batch.magic() < 2 {
                    add_message(rows, &batch, &name("Message"), Role::Batch, start..end, place);
                } else {
                    add_batch(rows, &batch, &name("RecordBatch"), start..end, place);
                }
                // The rows of the batch and of its compressed records are still open.
                if rows.fault_count() > earlier_faults {
                    rows.break_off(depth, end);
                } else {
                    rows.close_to(depth, end);
                }
                index += 1;
            }
            Err(error) => {
                add_unreadable(rows, error, start..end, batches.rest());
                if !(error.is_incomplete() && may_be_cut) {
                    rows.fault(FaultLocation { at, path, wrapper: None }.fault(error));
                }
            }
        }
    }
}

/// Checks the batches that get no rows, and returns their number. `first` is the index of the first one. Only the first
/// error is reported in full, and the others are counted.
fn check_hidden(
    rows: &mut Rows<'_>,
    batches: Batches<'_>,
    first: usize,
    may_be_cut: bool,
    place: FaultLocation<'_>,
) -> usize {
    let mut index = first;
    let mut damaged = 0_usize;
    for entry in batches {
        let fault = match entry {
            Ok(batch) => {
                let verified = batch.verify_crc_with(|_| rows.checksum(&batch)).map_err(Fault::from);
                let fault = verified.and_then(|()| each_record(&batch, &rows.budget, |_| {})).err();
                let fault =
                    fault.map(|it| it.shifted(place.at as u64).within(&format!("{}, batch {index}", (place.path)())));
                index += 1;
                fault
            }
            Err(error) if error.is_incomplete() && may_be_cut => None,
            Err(error) => Some(place.fault(error)),
        };
        if let Some(fault) = fault {
            if damaged == 0 {
                rows.fault(fault);
            }
            damaged += 1;
        }
    }
    if damaged > 1 {
        let more = count(damaged - 1, "more batch is", "more batches are");
        rows.fault(Fault::new(format!("{more} damaged")).in_field((place.path)()));
    }
    index - first
}

/// Locates errors: adds the offset and path of a records field, or of a batch in it, to those of the error.
#[derive(Clone, Copy)]
struct FaultLocation<'p> {
    /// The offset of the records field in the input.
    at: usize,
    /// The path of the field, or of a batch in it.
    path: &'p dyn Fn() -> String,
    /// The batch and its decompressed records, if the errors are in those.
    wrapper: Option<(&'p RecordBatch<'p>, &'p [u8])>,
}

impl FaultLocation<'_> {
    fn fault(self, error: DecodeError) -> Fault {
        let fault = self.wrapper.map_or_else(|| in_records(error), |(batch, _)| in_payload(batch, error));
        fault.shifted(self.at as u64).in_field((self.path)()).expected(expected(error.kind))
    }

    /// The error in record `index` of a batch.
    fn record_fault(self, batch: &RecordBatch<'_>, index: usize, error: DecodeError) -> Fault {
        let decompressed = self.wrapper.map(|(_, records)| records);
        self.fault(error).in_record(index, record_field::of_error(batch, decompressed, index, error))
    }

    /// The error in a message of magic 0 or 1, which is its own record.
    fn message_fault(self, message: &RecordBatch<'_>, error: DecodeError) -> Fault {
        let field = record_field::of_error(message, None, 0, error).unwrap_or_default();
        self.fault(error).in_field(field).within(&(self.path)())
    }

    /// The error for a wrong checksum. `crc` is the correct one.
    fn wrong_crc(self, error: DecodeError, crc: u32) -> Fault {
        self.fault(error).expected(format!("{crc:08x} ({crc}), the checksum of the bytes that follow"))
    }
}

/// Describes what a valid records field has in place of the error.
fn expected(kind: DecodeErrorKind) -> &'static str {
    match kind {
        DecodeErrorKind::UnsupportedMagic(_) => "format 0, 1 or 2",
        DecodeErrorKind::BatchTooSmall => {
            "a length that has room for the header: at least 49 in magic 2, 22 in magic 1, 14 in magic 0"
        }
        DecodeErrorKind::Incomplete => "whole batches, as this is not a fetch, whose last batch may be cut off",
        DecodeErrorKind::RecordCount => "as many records as the batch header declares, and nothing after them",
        DecodeErrorKind::InvalidLength => "a length or count that fits into the record or batch, or -1 for null",
        DecodeErrorKind::InvalidVarint => {
            "a varint of at most 5 bytes that fits into 32 bits, or of 10 bytes and 64 bits for a timestamp"
        }
        DecodeErrorKind::UnexpectedNull => "the length of a header's name, which is never null",
        DecodeErrorKind::RecordSize => "a record whose content has exactly the record's length",
        DecodeErrorKind::MessageCodec(_) => "gzip, snappy or lz4",
        DecodeErrorKind::NoMessages => "at least one message",
        DecodeErrorKind::NestedCompression => "an uncompressed message, as this one is inside a compressed message",
        DecodeErrorKind::WrapperOffset => "the offset of the last message inside",
        DecodeErrorKind::ControlKey => "a version and a type, each an int16",
        _ => "",
    }
}

/// Adds a row for an entry that cannot be read. If its end is unknown, the row covers the remaining `bytes`.
fn add_unreadable(rows: &mut Rows<'_>, error: DecodeError, entry: Range<usize>, bytes: &[u8]) {
    let rest = entry.start..entry.start.saturating_add(bytes.len());
    match error.kind {
        DecodeErrorKind::UnsupportedMagic(magic) => {
            // An empty entry is incomplete. The next error says so and adds the row.
            if !entry.is_empty() {
                rows.add(Row::opaque("RecordBatch", &format!("v{magic}"), entry).about("Unknown format."));
            }
        }
        DecodeErrorKind::Incomplete => {
            let missing = count(error.missing as usize, "byte is", "bytes are");
            let about = format!("Cut off: at least {missing} missing. Only the last batch of a fetch may be cut off.");
            rows.open(Row::opaque("RecordBatch", "cut", rest.clone()).about(about));
            if let Some(cut) = CutBatch::new(bytes) {
                add_cut(rows, &cut, rest.clone());
            }
            rows.close(rest.end);
        }
        _ => rows.add(Row::opaque("unread", "bytes", rest)),
    }
}

/// Adds the header of a batch whose records are cut off.
fn add_cut(rows: &mut Rows<'_>, cut: &CutBatch, span: Range<usize>) {
    let Some(header) = cut.header() else { return };
    add_header(rows, &header, span.start, cut.length, "crc32c of the bytes that follow: not checked.");
    if span.len() > HEADER_LEN {
        rows.add(Row::opaque("unread", "bytes", span.start.saturating_add(HEADER_LEN)..span.end));
    }
}

/// Adds the batch of magic 2 that occupies `span` of the input.
fn add_batch(rows: &mut Rows<'_>, batch: &RecordBatch<'_>, name: &str, span: Range<usize>, place: FaultLocation<'_>) {
    let (codec, payload) = (batch.codec(), batch.payload());
    let records = batch.records_count().and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
    let value = match (codec, records) {
        (_, 0) => "empty".to_owned(),
        (Codec::None, n) => count(n, "record", "records"),
        (codec, n) => format!("{}, {codec}", count(n, "record", "records")),
    };
    let about = match records {
        0 => format!("A header of {HEADER_LEN} bytes, and no records."),
        _ => format!(
            "Offsets {} to {}: a header of {HEADER_LEN} bytes, then the records.",
            batch.base_offset(),
            batch.last_offset()
        ),
    };
    let row = Row::new(name, format!("v{}", batch.magic()), span.clone(), Region::Batch);
    rows.open(row.value(value).about(about).role(Role::Batch));
    let crc = rows.checksum(batch);
    add_header(rows, batch, span.start, batch.batch_length(), &about_crc("crc32c", batch, crc));
    if let Err(error) = batch.verify_crc_with(|_| crc) {
        rows.fault(place.wrong_crc(error, crc));
    }
    let mut cursor = Cursor::new(payload, span.start.saturating_add(HEADER_LEN));
    let fault = match batch.assume_intact().records() {
        Ok(records) => add_records(rows, batch, records, &mut cursor, place),
        Err(error) if matches!(error.kind, DecodeErrorKind::Compressed(_)) => {
            add_compressed(rows, batch, cursor.at..span.end, place);
            return;
        }
        Err(error) => Some(place.fault(error)),
    };
    if let Some(fault) = fault {
        if cursor.at < span.end {
            rows.add(Row::opaque("unread", "bytes", cursor.at..span.end));
        }
        rows.fault(fault);
    }
}

/// Adds records and returns the first error in them.
fn add_records(
    rows: &mut Rows<'_>,
    batch: &RecordBatch<'_>,
    records: RecordIter<'_>,
    cursor: &mut Cursor<'_>,
    place: FaultLocation<'_>,
) -> Option<Fault> {
    let (mut hidden, mut shown_to) = (0_usize, cursor.at);
    let mut fault = None;
    for (i, record) in records.enumerate() {
        match record {
            Ok(record) if rows.are_seen() && rows.has_room(i) => {
                record::add(rows, batch, i, &record, cursor);
                shown_to = cursor.at;
            }
            Ok(_) => {
                cursor.skip_record();
                hidden = hidden.saturating_add(1);
            }
            Err(error) => {
                fault = Some(place.record_fault(batch, i, error));
                break;
            }
        }
    }
    rows.add_hidden(hidden, "records", shown_to..cursor.at, Region::Record);
    fault
}

/// Adds the compressed records that occupy `span` of the input, with the decompressed records below them. The row
/// stays open, because it ends with its batch.
fn add_compressed(rows: &mut Rows<'_>, batch: &RecordBatch<'_>, span: Range<usize>, place: FaultLocation<'_>) {
    let codec = batch.codec();
    let name = if batch.magic() < 2 { "value" } else { "records" };
    let size = count(batch.payload().len(), "byte", "bytes");
    let row = Row::new(name, codec.to_string(), span, Region::Record).role(Role::Compressed);
    let row = row.value(format!("compressed ({codec}), {size}"));
    let (payload, codec_fault) = decompress(batch, &rows.budget);
    let codec_fault = codec_fault.map(|fault| fault.shifted(place.at as u64).in_field((place.path)()));
    if payload.is_empty() {
        rows.open(row.about("The records of the batch."));
        codec_fault.into_iter().for_each(|fault| rows.fault(fault));
        return;
    }
    let size = count(payload.len(), "byte", "bytes");
    rows.open(row.about(format!("Decompresses to {size}, whose offsets begin at +0000.")));
    rows.decompressed = true;
    let inner_place = FaultLocation { wrapper: Some((batch, &payload)), ..place };
    let (fault, end) = match batch.assume_intact().records_in(&payload) {
        Ok(records) if batch.magic() < 2 => {
            let end = add_inner_messages(rows, &payload, inner_place);
            let invalid = records.enumerate().find_map(|(i, record)| Some((i, record.err()?)));
            (invalid.map(|(i, error)| inner_place.record_fault(batch, i, error)), end)
        }
        Ok(records) => {
            let mut cursor = Cursor::new(&payload, 0);
            (add_records(rows, batch, records, &mut cursor, inner_place), cursor.at)
        }
        Err(error) => (Some(inner_place.fault(error)), 0),
    };
    if end < payload.len() {
        rows.add(Row::opaque("unread", "bytes", end..payload.len()));
    }
    rows.decompressed = false;
    // If decompression fails, the missing records are not a second error.
    codec_fault.or(fault).into_iter().for_each(|fault| rows.fault(fault));
}

/// Adds the messages inside a decompressed message, and returns the offset at which they end.
fn add_inner_messages(rows: &mut Rows<'_>, payload: &[u8], place: FaultLocation<'_>) -> usize {
    let depth = rows.depth();
    let (mut hidden, mut shown_to, mut end) = (0_usize, 0, 0);
    // A batch of magic 2 is invalid here and ends the messages.
    let messages = Batches::new(payload).map_while(Result::ok).take_while(|message| message.magic() < 2);
    for (i, message) in messages.enumerate() {
        end = message.start().saturating_add(message.size());
        if rows.has_room(i) {
            add_message(rows, &message, "Message", Role::Record(i), message.start()..end, place);
            rows.close_to(depth, end);
            shown_to = end;
        } else {
            hidden = hidden.saturating_add(1);
        }
    }
    rows.add_hidden(hidden, "messages", shown_to..end, Region::Record);
    end
}

/// The row of a number in a batch header. `add_numbers` sets its offset.
fn number(name: &str, kind: &str, size: usize, value: i64, about: &str) -> Row {
    Row::new(name, kind, 0..size, Region::Batch).value(value).about(about)
}

/// Adds the numbers of a header that begins at offset `at`, and returns the offset of its end.
fn add_numbers(rows: &mut Rows<'_>, at: usize, numbers: impl IntoIterator<Item = Row>) -> usize {
    numbers.into_iter().fold(at, |offset, row| {
        let end = offset.saturating_add(row.size);
        rows.add(Row { offset, ..row });
        end
    })
}

/// Describes a checksum field. `crc` is the correct checksum.
fn about_crc(name: &str, batch: &RecordBatch<'_>, crc: u32) -> String {
    if batch.crc() == crc {
        format!("{name} of the bytes that follow: correct.")
    } else {
        format!("{name} of the bytes that follow: WRONG, it should be {crc}.")
    }
}

/// Adds the header of a batch that declares `length`.
fn add_header(rows: &mut Rows<'_>, batch: &RecordBatch<'_>, at: usize, length: i32, about_crc: &str) {
    if !rows.are_seen() {
        return;
    }
    let dated = |about: &str, time: i64| date(time).map_or_else(|| about.to_owned(), |date| format!("{about} {date}"));
    let base_timestamp = if batch.delete_horizon().is_some() {
        "The time from which tombstones may be deleted."
    } else {
        "Record timestamps are relative to this."
    };
    let numbers = [
        number("baseOffset", "int64", 8, batch.base_offset(), "Record offsets are relative to this."),
        number("batchLength", "int32", 4, length.into(), "Number of bytes after this field."),
        number(
            "partitionLeaderEpoch",
            "int32",
            4,
            batch.partition_leader_epoch().into(),
            "Epoch of the leader that appended the batch; -1 from a producer.",
        ),
        number("magic", "int8", 1, batch.magic().into(), "Format of the batch."),
        number("crc", "uint32", 4, batch.crc().into(), about_crc),
        number("attributes", "int16", 2, batch.attributes().into(), &about_attributes(batch)),
        number("lastOffsetDelta", "int32", 4, batch.last_offset_delta().into(), "Last offset minus baseOffset."),
        number("baseTimestamp", "int64", 8, batch.base_timestamp(), &dated(base_timestamp, batch.base_timestamp())),
        number(
            "maxTimestamp",
            "int64",
            8,
            batch.max_timestamp(),
            &dated("Largest timestamp of the records.", batch.max_timestamp()),
        ),
        number("producerId", "int64", 8, batch.producer_id(), "Id of the idempotent producer, or -1."),
        number("producerEpoch", "int16", 2, batch.producer_epoch().into(), "Epoch of the producer, or -1."),
        number("baseSequence", "int32", 4, batch.base_sequence().into(), "Sequence number of the first record, or -1."),
        number("recordsCount", "int32", 4, batch.records_count().unwrap_or(0).into(), "Number of records."),
    ];
    add_numbers(rows, at, numbers);
}

/// Adds the message of magic 0 or 1 that occupies `span` of the input. If it is compressed, it contains other messages.
fn add_message(
    rows: &mut Rows<'_>,
    batch: &RecordBatch<'_>,
    name: &str,
    role: Role,
    span: Range<usize>,
    place: FaultLocation<'_>,
) {
    let (magic, codec, crc) = (batch.magic(), batch.codec(), rows.checksum(batch));
    let (about, about_offset) = match codec {
        Codec::None => ("A record in the format before Kafka 0.11.", "Offset of the record; a producer counts from 0."),
        _ => (
            "Compressed records in the format before Kafka 0.11: one message whose value holds the others.",
            "Offset of the last record inside.",
        ),
    };
    rows.count_element();
    let row = Row::new(name, format!("v{magic}"), span.clone(), Region::Batch).role(role);
    rows.open(row.value(format!("offset {}", batch.base_offset())).about(about));
    let numbers = [
        number("offset", "int64", 8, batch.base_offset(), about_offset),
        number("messageSize", "int32", 4, batch.batch_length().into(), "Number of bytes after this field."),
        number("crc", "uint32", 4, batch.crc().into(), &about_crc("crc32", batch, crc)),
        number("magic", "int8", 1, magic.into(), "Format of the message."),
        number("attributes", "int8", 1, batch.attributes().into(), &about_attributes(batch)),
    ];
    let about_time = date(batch.max_timestamp()).unwrap_or_default();
    let timestamp = (magic == 1).then(|| number("timestamp", "int64", 8, batch.max_timestamp(), &about_time));
    let from = add_numbers(rows, span.start, numbers.into_iter().chain(timestamp));
    if let Err(error) = batch.verify_crc_with(|_| crc) {
        rows.fault(place.wrong_crc(error, crc));
    }
    match batch.assume_intact().records().and_then(|mut records| records.next().transpose()) {
        Err(error) if !matches!(error.kind, DecodeErrorKind::Compressed(_)) => {
            rows.add(Row::opaque("unread", "bytes", from..span.end));
            rows.fault(place.message_fault(batch, error));
        }
        _ => {
            let bytes = batch.as_bytes().get(from.saturating_sub(span.start)..).unwrap_or_default();
            let mut cursor = Cursor::new(bytes, from);
            for name in ["key", "value"] {
                let from = cursor.at;
                let value = match cursor.classic_bytes() {
                    None => "null".to_owned(),
                    // A compressed message inside another one is an error and stays compressed.
                    Some(_) if name == "value" && codec != Codec::None && !rows.decompressed => {
                        add_compressed(rows, batch, from..cursor.at, place);
                        continue;
                    }
                    Some(bytes) => blob(bytes),
                };
                // The key of a compressed message belongs to no record.
                let role = if codec == Codec::None { Role::Field(name) } else { Role::Encoding };
                rows.add(Row::new(name, "bytes", from..cursor.at, Region::Record).value(value).role(role));
            }
        }
    }
}

/// Describes the attributes of a batch.
fn about_attributes(batch: &RecordBatch<'_>) -> String {
    let mut text = match batch.codec() {
        Codec::None => "Not compressed".to_owned(),
        codec => format!("Compressed with {codec}"),
    };
    text += match batch.timestamp_type() {
        TimestampType::LogAppend => ", append time",
        TimestampType::Create => ", create time",
        _ => "",
    };
    for (is_set, word) in [
        (batch.is_transactional(), ", transactional"),
        (batch.is_control(), ", control records"),
        (batch.delete_horizon().is_some(), ", delete horizon"),
    ] {
        text += if is_set { word } else { "" };
    }
    text + "."
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::budget::Budget;
    use serde_json::Value;

    /// The rows and the errors of a records field. Opened rows lack their sizes, so those come from their endings.
    fn rows_of(bytes: &[u8]) -> (Vec<Row>, Vec<Fault>) {
        let mut seen = Vec::new();
        let mut see = |row, opened| seen.push((row, opened));
        let mut rows = Rows::new(Budget::default(), &mut see);
        add(&mut rows, Records::from(bytes), 0, true, &|| "records".to_owned());
        let Rows { endings, faults, .. } = rows;
        let sized =
            |(row, opened): (Row, Option<usize>)| Row { size: opened.map_or(row.size, |at| endings[at].size), ..row };
        (seen.into_iter().map(sized).collect(), faults)
    }

    /// Compressed batches have their decompressed records below them, with offsets of their own.
    #[test]
    fn compressed_records() {
        let text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/data/records/batches.jsonl"))
            .unwrap();
        let mut codecs = std::collections::BTreeSet::new();
        for line in text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
            let batches = line["expect"]["batches"].as_array().unwrap();
            if batches.len() != 1 || batches[0]["magic"] != 2 || batches[0]["codec"] == "none" {
                continue;
            }
            let bytes = hex::decode(line["hex"].as_str().unwrap()).unwrap();
            let (rows, faults) = rows_of(&bytes);
            assert!(faults.is_empty(), "{:?}", faults);
            let piece = rows.iter().position(|row| row.name == "records").unwrap();
            assert_eq!(rows[piece].offset + rows[piece].size, bytes.len());
            assert!(rows[..=piece].iter().all(|row| !row.decompressed));
            assert!(rows[piece + 1..].iter().all(|row| row.decompressed));
            let records: Vec<_> = rows.iter().filter(|row| row.name.starts_with("Record[")).collect();
            assert_eq!(u64::try_from(records.len()).unwrap(), batches[0]["count"].as_u64().unwrap());
            let mut end = 0;
            for record in records {
                assert_eq!(record.offset, end, "{record:?}");
                end += record.size;
            }
            assert!(rows[piece].about.contains(&format!("to {end} bytes")), "{:?}", rows[piece]);
            assert_eq!(rows[piece + 1].json("")["decompressed"], true);

            // Cut the payload, and shorten the length of the batch to match.
            let mut cut = bytes[..bytes.len() - 3].to_vec();
            let length = u32::try_from(cut.len() - 12).unwrap();
            cut[8..12].copy_from_slice(&length.to_be_bytes());
            let (_, faults) = rows_of(&cut);
            let wanted = format!("compressed data ends too early at byte {} of the compressed", cut.len() - 61);
            let fault = faults.iter().map(ToString::to_string).find(|fault| fault.contains(&wanted));
            assert!(fault.is_some(), "{}: {:?}", line["name"], faults);
            codecs.insert(batches[0]["codec"].as_str().unwrap().to_owned());
        }
        assert_eq!(codecs.len(), 4);
    }
}
