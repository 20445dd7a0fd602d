//! Turns an input into a ShareFetch response. The response always decodes, but its batches and ranges may be invalid.
//!
//! A choice of 0 is the ordinary case, and only a few values of each choice cause a fault.

use super::log::{CONTROL, CRC_32, CRC_32C};
use kafka_view::compression::{self, Codec};
use kafka_view_fuzz::{BodyWriter, Input, push_varint};

/// A batch gets no more records once it has this size. It then fits into one stored block of gzip or zstd.
const FULL_BATCH: usize = 20_000;

pub struct Response {
    pub version: i16,
    pub body: Vec<u8>,
    pub error_code: i16,
    pub partitions: Vec<Partition>,
}

pub struct Partition {
    pub topic_id: [u8; 16],
    pub index: i32,
    pub error_code: i16,
    pub acknowledge_error_code: i16,
    pub records: Vec<u8>,
    pub ranges: Vec<Acquired>,
}

/// An element of `acquired_records`.
#[derive(Clone, Copy)]
pub struct Acquired {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i16,
}

pub fn response(mut input: Input<'_>) -> Response {
    let version = i16::from(input.byte() % 3);
    let mut writer = BodyWriter::new(input, true);
    writer.body.extend([0; 4]); // ThrottleTimeMs
    let error_code = writer.error_code();
    writer.nullable_string(); // ErrorMessage
    if version >= 1 {
        writer.body.extend(30_000_i32.to_be_bytes()); // AcquisitionLockTimeoutMs
    }
    let mut partitions = Vec::new();
    for _ in 0..small_count(&mut writer) {
        let topic_id = writer.uuid();
        for _ in 0..small_count(&mut writer) {
            partitions.push(partition(&mut writer, version, topic_id));
        }
        writer.tags();
    }
    writer.write_length(Some(0)); // NodeEndpoints
    writer.tags();
    Response { version, body: writer.body, error_code, partitions }
}

/// Writes the length of an array, which is usually 1.
fn small_count(writer: &mut BodyWriter<'_>) -> usize {
    let count = match writer.input.byte() % 32 {
        choice @ 1..=4 => usize::from(choice % 4),
        _ => 1,
    };
    writer.write_length(Some(count));
    count
}

fn partition(writer: &mut BodyWriter<'_>, version: i16, topic_id: [u8; 16]) -> Partition {
    let index = writer.int32();
    let error_code = writer.error_code();
    writer.write_length(None); // ErrorMessage
    let acknowledge_error_code = writer.error_code();
    writer.write_length(None); // AcknowledgeErrorMessage
    writer.body.extend([0; 8]); // CurrentLeader
    writer.tags();
    let start = match writer.input.byte() {
        byte @ 0..192 => i64::from(byte % 64),
        byte @ 192..208 => (1 << 32) - i64::from(byte % 16),
        byte => i64::MAX - i64::from(byte % 16),
    };
    let ranges = ranges(&mut writer.input, start);
    let records = records_field(&mut writer.input, start);
    let is_null = version == 0 && records.is_empty() && writer.input.bool();
    writer.write_length((!is_null).then_some(records.len()));
    writer.body.extend(&records);
    writer.write_length(Some(ranges.len()));
    for range in &ranges {
        writer.body.extend(range.first.to_be_bytes());
        writer.body.extend(range.last.to_be_bytes());
        writer.body.extend(range.delivery_count.to_be_bytes());
        writer.tags();
    }
    writer.tags();
    Partition { topic_id, index, error_code, acknowledge_error_code, records, ranges }
}

fn ranges(input: &mut Input<'_>, mut next: i64) -> Vec<Acquired> {
    let mut ranges = Vec::new();
    for delivery_count in 1..=(i16::from(input.byte()) + 1) % 8 {
        let first = near(input, next);
        let last = match input.byte() {
            0 => i64::MAX,
            byte @ 1..192 => first.saturating_add(i64::from(byte % 16)),
            _ => near(input, first),
        };
        ranges.push(Acquired { first, last, delivery_count });
        next = last.saturating_add(1);
    }
    ranges
}

/// Chooses an offset: usually `next`, often a little later, and rarely an earlier or a distant one.
fn near(input: &mut Input<'_>, next: i64) -> i64 {
    match input.byte() {
        byte @ 160..224 => next.wrapping_add(i64::from(byte % 4) + 1),
        byte @ 224..236 => next.wrapping_sub(i64::from(byte % 4) + 1),
        236..240 => next.wrapping_add(any_width(input)),
        240..242 => input.number(),
        _ => next,
    }
}

/// Chooses a number of any bit width and sign, so that varlongs of every length occur.
fn any_width(input: &mut Input<'_>) -> i64 {
    let [width, pattern] = input.chunk();
    let magnitude = (u64::from_be_bytes([pattern; 8]) | 1 << 63) >> 1 >> (63 - width % 64);
    if width < 128 { magnitude as i64 } else { !(magnitude as i64) }
}

fn records_field(input: &mut Input<'_>, mut next: i64) -> Vec<u8> {
    let mut field = Vec::new();
    for _ in 0..input.byte() % 12 {
        let [format, codec] = input.chunk();
        let codec = match codec {
            0..128 => codec % 5,
            128..131 => codec - 123, // unknown
            _ => 0,
        };
        let mut entry = match format % 16 {
            magic @ 1..=2 => legacy_entry(input, magic - 1, codec, &mut next),
            _ => batch(input, codec, &mut next),
        };
        damage(input, &mut entry);
        field.extend(entry);
    }
    let cut = input.byte().saturating_sub(160);
    field.truncate(field.len().saturating_sub(cut.into()));
    field
}

/// Makes a batch of magic 2 with a correct checksum, and moves `next` past its offsets.
fn batch(input: &mut Input<'_>, codec: u8, next: &mut i64) -> Vec<u8> {
    let base_offset = near(input, *next);
    let flags = input.byte();
    let control = if flags % 8 == 1 { CONTROL } else { 0 };
    let attributes = flags & 0b0101_1000 | control | codec;
    let wanted_count = match input.byte() {
        70 => 70, // offset deltas of two bytes
        byte @ 1..160 => byte % 8,
        _ => 1,
    };
    let mut payload = Vec::new();
    let mut count = 0;
    let mut last_delta = -1_i64;
    while count < wanted_count && payload.len() < FULL_BATCH {
        last_delta = near(input, last_delta.wrapping_add(1));
        payload.extend(record(input, last_delta));
        count += 1;
    }
    let last_delta = near(input, last_delta.max(0)) as i32;
    *next = base_offset.wrapping_add(last_delta.into()).wrapping_add(1);
    let stated_count = if input.byte() >= 192 { near(input, count.into()) as i32 } else { count.into() };
    let timestamp = input.number();

    let mut checked = vec![0, attributes];
    checked.extend(last_delta.to_be_bytes());
    checked.extend(timestamp.to_be_bytes());
    checked.extend(timestamp.wrapping_add(1000).to_be_bytes());
    checked.extend([0; 10]); // the producer's ID and epoch
    checked.extend(input.int().to_be_bytes()); // the base sequence
    checked.extend(stated_count.to_be_bytes());
    // A batch that compaction has emptied may keep its codec without a payload.
    if count > 0 || input.bool() {
        checked.extend(compressed_payload(input, codec, payload));
    }
    entry(base_offset, &[&[0, 0, 0, 0, 2], &CRC_32C.checksum(&checked).to_be_bytes(), &checked])
}

fn record(input: &mut Input<'_>, offset_delta: i64) -> Vec<u8> {
    let [style, shape] = input.chunk();
    // One of the record's varints may be padded, even beyond the longest valid length.
    let min_len = |field| if style >> 4 == field { usize::from(style % 16) } else { 1 };
    let mut fields = vec![shape & 0x81];
    push_signed(&mut fields, any_width(input), min_len(8));
    push_signed(&mut fields, offset_delta, min_len(9));
    push_sized(&mut fields, (shape & 1 == 1).then_some(&[shape]), 1);
    push_sized(&mut fields, input.bytes(), min_len(10));
    let header_count = (shape >> 5).saturating_sub(4);
    push_signed(&mut fields, header_count.into(), min_len(11));
    for number in 0..header_count {
        push_sized(&mut fields, Some(&[b'a' + number]), 1);
        push_sized(&mut fields, input.bytes().filter(|value| value.len() < 256), 1);
    }
    if style >> 4 == 12 {
        damage(input, &mut fields);
    }
    let mut record = Vec::new();
    push_sized(&mut record, Some(&fields), min_len(13));
    record
}

fn push_signed(out: &mut Vec<u8>, value: i64, min_len: usize) {
    push_varint(out, (value << 1 ^ value >> 63) as u64, min_len);
}

fn push_sized(out: &mut Vec<u8>, bytes: Option<&[u8]>, min_len: usize) {
    push_signed(out, bytes.map_or(-1, |bytes| bytes.len() as i64), min_len);
    out.extend(bytes.unwrap_or_default());
}

/// Makes a message of magic 0 or 1, which wraps other messages if it has a codec.
fn legacy_entry(input: &mut Input<'_>, magic: u8, codec: u8, next: &mut i64) -> Vec<u8> {
    let count = if codec == 0 { 1 } else { input.byte() % 4 };
    let base = if codec != 0 && magic == 1 { *next } else { 0 };
    let mut messages = Vec::new();
    for _ in 0..count {
        let offset = near(input, *next);
        let value = input.bytes();
        messages.extend(message(input, magic, 0, offset.wrapping_sub(base), value));
        *next = offset.wrapping_add(1);
    }
    if codec == 0 {
        return messages;
    }
    let value = compressed_payload(input, codec, messages);
    let offset = near(input, next.wrapping_sub(1));
    message(input, magic, codec, offset, Some(&value))
}

fn message(input: &mut Input<'_>, magic: u8, codec: u8, offset: i64, value: Option<&[u8]>) -> Vec<u8> {
    let flags = input.byte();
    let mut checked = vec![magic, flags & !7 | codec];
    if magic == 1 {
        checked.extend(input.number().to_be_bytes());
    }
    for bytes in [(flags & 1 == 1).then_some(&b"key"[..]), value] {
        checked.extend(bytes.map_or(-1, |bytes| bytes.len() as i32).to_be_bytes());
        checked.extend(bytes.unwrap_or_default());
    }
    damage(input, &mut checked);
    entry(offset, &[&CRC_32.checksum(&checked).to_be_bytes(), &checked])
}

fn entry(offset: i64, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [&offset.to_be_bytes()[..], &(content.len() as i32).to_be_bytes(), &content].concat()
}

/// Compresses into one or two frames. With two, even a small record can span two fills of the decompressor.
fn compressed_payload(input: &mut Input<'_>, codec: u8, mut plain: Vec<u8>) -> Vec<u8> {
    damage(input, &mut plain);
    if !(1..=4).contains(&codec) {
        return plain;
    }
    let (front, back) = plain.split_at(usize::from(input.byte()) % (plain.len() + 1));
    let mut payload = Vec::new();
    if !front.is_empty() {
        payload.extend(frame(Codec::from_id(codec), front));
    }
    payload.extend(frame(Codec::from_id(codec), back));
    damage(input, &mut payload);
    payload
}

/// gzip and zstd get a stored block, because starting their compressors takes longer than the rest of an execution.
fn frame(codec: Codec, plain: &[u8]) -> Vec<u8> {
    let len = plain.len() as u32;
    match codec {
        Codec::Gzip => {
            let header = b"\x1f\x8b\x08\0\0\0\0\0\0\xff\x01";
            let lengths = (len | !len << 16).to_le_bytes();
            [&header[..], &lengths, plain, &CRC_32.checksum(plain).to_le_bytes(), &len.to_le_bytes()].concat()
        }
        Codec::Zstd => [b"\x28\xb5\x2f\xfd\0\x30", &(len << 3 | 1).to_le_bytes()[..3], plain].concat(),
        _ => {
            let mut frame = vec![0; plain.len() + 200];
            let len = compression::compress(codec, plain, &mut frame).expect("the buffer is large enough");
            frame.truncate(len);
            frame
        }
    }
}

/// Rarely changes a byte, removes the last bytes, or appends one.
fn damage(input: &mut Input<'_>, bytes: &mut Vec<u8>) {
    let len = bytes.len();
    match input.byte() {
        224..236 if len > 0 => {
            let [position, mask] = input.chunk();
            bytes[usize::from(position) % len] ^= mask;
        }
        236..239 => bytes.truncate(len.saturating_sub(usize::from(input.byte() % 16))),
        239 => bytes.push(input.byte()),
        _ => {}
    }
}
