//! Checks the plain loops over batches and records, with which a program inspects a response or a server fills one.

use super::fault::Fault;
use super::log::{self, Batch, Log, Record, int32, int64};
use super::model::Model;
use super::settings::Settings;
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::records::{
    self, BatchHeader, BatchSettings, Batches, ChunkedPayload, ControlRecordView, RecordBatch, RecordBatchBuilder,
    RecordIter, RecordReader, TimestampType,
};
use kafka_view::{DecodeError, DecodeErrorKind, ReadError, Window};
use test_support::chunks::{Chunks, Peer};

pub fn check(model: &Model<'_>, decompressor: &mut Decompressor<'_>, buf: &mut [u8]) {
    let field = model.partition.records;
    let mut batches = Batches::new(field);
    for entry in &model.log.entries {
        let start = batches.consumed();
        match (batches.next().expect("an entry is missing"), entry) {
            (Ok(batch), Some(expected)) => {
                assert_eq!((batch.start(), batch.as_bytes()), (start, expected.bytes));
                check_batch(&batch, expected, decompressor, buf);
            }
            (Err(error), None) => {
                let position = if error.kind == DecodeErrorKind::BatchTooSmall { 8 } else { 16 };
                assert_eq!(error.offset as usize, start + position);
            }
            (found, _) => panic!("the model disagrees with {found:?}"),
        }
        assert_eq!(batches.rest(), &field[batches.consumed()..]);
    }
    match batches.next() {
        Some(last) => assert!(last.is_err_and(|error| error.is_incomplete() && error.offset as usize == field.len())),
        None => assert!(model.log.truncated.is_none()),
    }
    assert!(batches.next().is_none());
}

/// Checks that the decompressor asks for more memory or a higher limit only if a batch's whole output does not fit.
///
/// An invalid payload is exempt, because it can lie about its size.
pub fn check_size_faults(log: &Log<'_>, settings: &Settings, buf: &mut [u8]) {
    let room = settings.output_limit.min(settings.memory_len as u64);
    for entry in log.entries.iter().flatten() {
        let mut faults = entry.items.iter().filter_map(|item| item.record().err());
        let Some(fault) = faults.find(|fault| matches!(fault, Fault::Memory | Fault::Limit)) else { continue };
        let batch = Batches::new(entry.bytes).next().and_then(Result::ok).expect("the entry is a whole batch");
        if let Ok(output) = batch.decompress(buf) {
            assert!(output.len() as u64 > room, "{fault:?}, but {} bytes fit into {room}: {batch:?}", output.len());
        }
    }
}

/// Checks that plain loops report an error too. Unlike the model's faults, their errors have a kind and a position.
pub fn assert_reported(field: &[u8], error: ReadError) {
    let ReadError::Decode(error) = error else { return };
    let first_error =
        |batch: RecordBatch<'_>| batch.assume_intact().records().map_or_else(Some, |mut all| all.find_map(Result::err));
    // The codec of a message is reported from its header, before a fault in its key or value.
    let is_codec_of = |message: RecordBatch<'_>| {
        let (DecodeErrorKind::Compressed(codec) | DecodeErrorKind::MessageCodec(codec)) = error.kind else {
            return false;
        };
        message.magic() < 2 && message.codec() == codec && error.offset as usize == message.start() + 17
    };
    let is_reported = Batches::new(field).any(|batch| match batch {
        Ok(message) if is_codec_of(message) => true,
        Ok(batch) => batch.verify_crc() == Err(error) || first_error(batch) == Some(error),
        Err(found) => found == error,
    });
    assert!(is_reported, "plain loops do not report {error:?}");
}

fn check_batch(batch: &RecordBatch<'_>, expected: &Batch<'_>, decompressor: &mut Decompressor<'_>, buf: &mut [u8]) {
    check_header(batch, expected);
    let crc_offset = batch.start() + if batch.magic() == 2 { 17 } else { 12 };
    let crc_error = batch.verify_crc().err().map(|error| error.offset as usize);
    assert_eq!(crc_error, (!expected.is_intact).then_some(crc_offset));
    if !expected.is_intact {
        let error = batch.verify_crc().err();
        assert!(batch.records().is_err());
        assert_eq!(batch.records_in(batch.payload()).err(), error);
        assert_eq!(RecordReader::new(batch, decompressor).err(), error.map(ReadError::Decode));
        return;
    }
    if batch.magic() == 2 {
        check_reader(batch, expected, decompressor);
    }
    if expected.first_fault().is_some_and(Fault::is_configuration) {
        return;
    }
    if !expected.is_compressed() {
        check_records(batch.records(), expected);
    } else if let Ok(plain) = batch.decompress(buf) {
        check_records(batch.records_in(plain), expected);
        if batch.magic() == 2 && expected.first_fault().is_none() {
            check_compressed_payload(batch, plain, decompressor);
        }
    } else {
        assert_eq!(expected.first_fault(), Some(Fault::Malformed));
    }
    if batch.magic() == 2 && !expected.is_compressed() && expected.first_fault().is_none() {
        check_payload(expected);
        check_builder(batch, decompressor, buf);
    }
}

fn check_header(header: &BatchHeader<'_>, expected: &Batch<'_>) {
    let bytes = expected.bytes;
    let magic = bytes[16];
    let attributes = expected.attributes();
    assert_eq!((header.magic(), header.size()), (magic.cast_signed(), bytes.len()));
    assert_eq!((header.base_offset(), header.last_offset()), (expected.base_offset, expected.last_offset));
    assert_eq!(header.next_offset(), expected.last_offset.wrapping_add(1));
    assert_eq!(header.records_count(), expected.stated_count());
    assert_eq!(header.codec(), Codec::from_id(attributes & 7));
    assert_eq!(header.is_control(), expected.is_control);
    assert_eq!(header.is_transactional(), magic == 2 && attributes & log::TRANSACTIONAL != 0);
    assert_eq!(
        header.delete_horizon(),
        (magic == 2 && attributes & log::DELETE_HORIZON != 0).then(|| int64(bytes, 27))
    );

    let stated_type =
        if attributes & log::LOG_APPEND_TIME == 0 { TimestampType::Create } else { TimestampType::LogAppend };
    let timestamps = match magic {
        0 => (TimestampType::None, -1, -1),
        1 => (stated_type, int64(bytes, 18), int64(bytes, 18)),
        _ => (stated_type, int64(bytes, 27), int64(bytes, 35)),
    };
    assert_eq!((header.timestamp_type(), header.base_timestamp(), header.max_timestamp()), timestamps);

    let field = |at| if magic == 2 { int32(bytes, at) } else { -1 };
    assert_eq!(header.partition_leader_epoch(), field(12));
    assert_eq!(header.producer_id(), if magic == 2 { int64(bytes, 43) } else { -1 });
    assert_eq!(i32::from(header.producer_epoch()), field(51) >> 16);
    assert_eq!(header.base_sequence(), field(53));
    let next_sequence = (i64::from(field(53)) + i64::from(field(23)) + 1).rem_euclid(1 << 31);
    assert_eq!(header.next_sequence(), (field(53) >= 0).then_some(next_sequence as i32));
}

fn check_records(records: Result<RecordIter<'_>, DecodeError>, expected: &Batch<'_>) {
    let has_fault = expected.first_fault().is_some();
    let Ok(mut records) = records else {
        assert!(has_fault, "{records:?}");
        return;
    };
    let mut wanted = expected.leading_records();
    let len = expected.leading_records().count() + usize::from(has_fault);
    for left in (0..=len).rev() {
        let (min, max) = records.size_hint();
        assert!(min <= left && max.is_none_or(|max| left <= max), "size_hint with {left} items left");
        let item = records.next();
        assert_eq!(item.is_some(), left > 0);
        let record = item.and_then(Result::ok);
        assert_eq!(record.map(Record::from).as_ref(), wanted.next());
        if let Some(marker) = record.filter(|_| expected.is_control) {
            check_marker(&marker);
        }
    }
}

fn check_marker(record: &records::Record<'_>) {
    let expected = match (record.key, record.value) {
        (Some([0..128, _, 0, kind @ (0 | 1), ..]), Some(value @ [0..128, _, _, _, _, _, ..])) => {
            Some((*kind, int32(value, 2)))
        }
        _ => None,
    };
    let found = match record.control() {
        Ok(ControlRecordView::Abort(marker)) => Some((0, marker.coordinator_epoch)),
        Ok(ControlRecordView::Commit(marker)) => Some((1, marker.coordinator_epoch)),
        _ => None,
    };
    assert_eq!(found, expected);
}

/// The log knows what fits into the decompressor only for a compressed batch.
fn check_reader(batch: &RecordBatch<'_>, expected: &Batch<'_>, decompressor: &mut Decompressor<'_>) {
    if !expected.is_compressed() || batch.payload().is_empty() {
        return;
    }
    let mut reader = match RecordReader::new(batch, decompressor) {
        Ok(reader) => reader,
        Err(error) => {
            assert_eq!(Some(Fault::of(error)), expected.first_fault());
            return;
        }
    };
    for record in expected.leading_records() {
        assert_eq!(reader.next_record().expect("the record is valid").map(Record::from).as_ref(), Some(record));
    }
    assert_eq!(reader.next_record().ok(), expected.first_fault().is_none().then_some(None));
    assert_eq!(reader.next_record(), Ok(None));
}

/// Stores a valid payload in two chunks, and decodes its records afterwards.
fn check_payload(expected: &Batch<'_>) {
    let (header, bytes) = BatchHeader::decode_prefix(expected.bytes).expect("the header is valid");
    let mut payload = ChunkedPayload::new(&header);
    let mut memory = vec![0; bytes.len() / 2 + 1];
    let mut window = Window::new(&mut memory);
    for chunk in bytes.chunks(window.capacity()) {
        assert!(payload.verify_crc().is_err());
        window.space()[..chunk.len()].copy_from_slice(chunk);
        window.filled(chunk.len());
        assert_eq!(payload.take(&mut window), chunk);
    }
    assert_eq!(payload.verify_crc(), Ok(()));
    let mut rest = bytes;
    for record in expected.leading_records() {
        let (found, after) = header.decode_record(rest).expect("the record is valid");
        assert_eq!(Record::from(found), *record);
        let truncated = &rest[..rest.len() - after.len() - 1];
        assert_eq!(header.decode_record(truncated).map_err(|error| error.missing), Err(1));
        rest = after;
    }
    assert!(rest.is_empty());
}

/// Decompresses a valid payload that arrives in two chunks.
fn check_compressed_payload(batch: &RecordBatch<'_>, mut plain: &[u8], decompressor: &mut Decompressor<'_>) {
    let bytes = batch.payload();
    let mut payload = ChunkedPayload::new(&batch.header());
    let mut memory = vec![0; bytes.len()];
    let mut window = Window::new(&mut memory);
    let mut peer = Peer::new(bytes, Chunks::Split(bytes.len() / 2));
    while let Some(piece) = payload.decompress(&mut window, decompressor).expect("the payload is valid") {
        plain = plain.strip_prefix(piece).expect("the output is the same in chunks");
        if piece.is_empty() {
            peer.send(&mut window);
        }
    }
    assert!(plain.is_empty());
    assert_eq!(payload.verify_crc(), Ok(()));
}

/// Copies the records of a valid batch into a new one. The target `builder` checks which records a builder refuses.
fn check_builder(batch: &RecordBatch<'_>, decompressor: &mut Decompressor<'_>, buf: &mut [u8]) {
    let settings = BatchSettings { base_offset: None, ..Default::default() };
    let mut builder = RecordBatchBuilder::new(buf, settings).expect("the buffer holds a header");
    let mut pushed = Vec::new();
    for record in batch.records().expect("the batch is valid").flatten() {
        if builder.push(&record.into()).is_ok() {
            pushed.push(Record::from(record));
        }
    }
    let Some(last) = pushed.last() else { return };
    let built = builder.finish().expect("the batch has records");
    assert_eq!(built.max_timestamp(), pushed.iter().map(|record| record.timestamp).fold(-1, i64::max));
    let log = log::parse(built.as_bytes(), decompressor, 0);
    let [Some(copy)] = &log.entries[..] else { panic!("{built:?} is not one batch") };
    assert_eq!((copy.last_offset, copy.first_fault()), (last.offset, None));
    assert!(copy.leading_records().map(Record::content).eq(pushed.iter().map(Record::content)), "{pushed:?}");
}
