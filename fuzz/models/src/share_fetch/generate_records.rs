//! Turns choices into a records field, whose batches and records may be invalid.

use super::log::{CONTROL, CRC_32, CRC_32C, DELETE_HORIZON, LOG_APPEND_TIME, TRANSACTIONAL};
use crate::{Input, push_varint};
use kafka_view::compression::{self, Codec};

/// A batch gets no more records once it has this size. It then fits into one stored block of gzip or zstd.
const FULL_BATCH: usize = 20_000;

/// Chooses an offset: usually `next`, often a little later, and rarely an earlier or a distant one.
pub fn near(input: &mut Input<'_>, next: i64) -> i64 {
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

pub fn records_field(input: &mut Input<'_>, mut next: i64) -> Vec<u8> {
    let mut field = Vec::new();
    for _ in 0..input.byte() % 12 {
        if input.is_empty() {
            break;
        }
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
    let attributes = flags & (LOG_APPEND_TIME | TRANSACTIONAL | DELETE_HORIZON) | control | codec;
    let wanted_count = match input.byte() {
        126 => input.long_count().unwrap_or(9) as i32,
        byte @ 1..160 => i32::from(byte % 8),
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
    let stated_count = if input.byte() >= 192 { near(input, count.into()) as i32 } else { count };
    let timestamp = input.number();

    let mut checked = vec![0, attributes];
    checked.extend(last_delta.to_be_bytes());
    checked.extend(timestamp.to_be_bytes());
    checked.extend(timestamp.wrapping_add(1000).to_be_bytes());
    checked.extend(1..=10); // the producer's ID and epoch
    checked.extend(input.int().to_be_bytes()); // the base sequence
    checked.extend(stated_count.to_be_bytes());
    // A batch that compaction has emptied may keep its codec without a payload.
    if count > 0 || input.bool() {
        checked.extend(compressed_payload(input, codec, payload));
    }
    entry(base_offset, &[&[0, 0, 0, 4, 2], &CRC_32C.checksum(&checked).to_be_bytes(), &checked])
}

/// Makes a record. Its batch gets a correct checksum even if the record is malformed.
fn record(input: &mut Input<'_>, offset_delta: i64) -> Vec<u8> {
    let [style, shape] = input.chunk();
    let oddity = Oddity::new(style, input);
    let mut fields = vec![shape & 0x81];
    oddity.push(&mut fields, Varint::TimestampDelta, any_width(input));
    oddity.push(&mut fields, Varint::OffsetDelta, offset_delta);
    let transaction_marker_key = [0, 0, 0, shape >> 3 & 1];
    let key: Option<&[u8]> = match shape % 8 {
        1 => Some(std::slice::from_ref(&shape)),
        3 => Some(&transaction_marker_key),
        5 => short_bytes(input),
        _ => None,
    };
    oddity.push_sized(&mut fields, Varint::KeyLength, key);
    oddity.push_sized(&mut fields, Varint::ValueLength, input.bytes());
    let header_count = if shape == 126 { input.byte() % 66 } else { (shape >> 5).saturating_sub(4) };
    oddity.push(&mut fields, Varint::HeaderCount, header_count.into());
    for number in 0..header_count {
        let key = if shape & 0x10 == 0 { &[b'a' + number] } else { short_bytes(input).unwrap_or_default() };
        // Only the last header is odd, so a reader has to check all of them.
        let oddity = if number + 1 == header_count { oddity } else { Oddity::None };
        oddity.push_sized(&mut fields, Varint::HeaderKeyLength, Some(key));
        oddity.push_sized(&mut fields, Varint::HeaderValueLength, short_bytes(input));
    }
    match oddity {
        Oddity::TrailingByte => fields.push(0),
        Oddity::Truncated(len) => fields.truncate(len % fields.len()),
        _ => {}
    }
    let mut record = Vec::new();
    oddity.push_sized(&mut record, Varint::Length, Some(&fields));
    record
}

fn short_bytes<'a>(input: &mut Input<'a>) -> Option<&'a [u8]> {
    input.bytes().filter(|bytes| bytes.len() <= 256)
}

/// The varints of a record.
#[derive(Clone, Copy, PartialEq)]
enum Varint {
    Length,
    TimestampDelta,
    OffsetDelta,
    KeyLength,
    ValueLength,
    HeaderCount,
    HeaderKeyLength,
    HeaderValueLength,
}

/// How a record differs from those that producers write.
#[derive(Clone, Copy)]
enum Oddity {
    None,
    /// The varint has at least this many bytes, which may be too many.
    Padded(Varint, usize),
    /// The varint is wrong by this amount.
    Shifted(Varint, i64),
    /// The varint has its sign bit set, but the same other bits.
    Inverted(Varint),
    /// The varint has this negative value, and no content follows it.
    Null(Varint, i64),
    TrailingByte,
    Truncated(usize),
}

impl Oddity {
    /// Only the rarer oddities take a further choice, so most changes of `style` keep the meaning of the later choices.
    fn new(style: u8, input: &mut Input<'_>) -> Self {
        use Varint::*;
        let all = [
            Length,
            TimestampDelta,
            OffsetDelta,
            KeyLength,
            ValueLength,
            HeaderCount,
            HeaderKeyLength,
            HeaderValueLength,
        ];
        let varint = all[usize::from(style % 8)];
        match style / 8 {
            choice @ 16..=20 => Oddity::Padded(varint, usize::from(choice - 14)),
            21 => Oddity::Padded(varint, usize::from(input.byte() % 12)),
            22 => Oddity::Shifted(varint, 1),
            23 => Oddity::Shifted(varint, -1),
            24 => Oddity::TrailingByte,
            25 => Oddity::Shifted(varint, 1 << (input.byte() % 35)),
            26 => Oddity::Inverted(varint),
            27 => Oddity::Null(varint, -1),
            28 => Oddity::Null(varint, -2),
            29 => Oddity::Truncated(usize::from(style % 8)),
            _ => Oddity::None,
        }
    }

    fn push(self, out: &mut Vec<u8>, varint: Varint, value: i64) {
        match self {
            Oddity::Padded(odd, len) if odd == varint => push_signed(out, value, len),
            Oddity::Shifted(odd, amount) if odd == varint => push_signed(out, value.wrapping_add(amount), 1),
            Oddity::Inverted(odd) if odd == varint => push_signed(out, !value, 1),
            Oddity::Null(odd, negative) if odd == varint => push_signed(out, negative, 1),
            _ => push_signed(out, value, 1),
        }
    }

    fn push_sized(self, out: &mut Vec<u8>, length: Varint, bytes: Option<&[u8]>) {
        self.push(out, length, bytes.map_or(-1, |bytes| bytes.len() as i64));
        if !matches!(self, Oddity::Null(odd, _) if odd == length) {
            out.extend(bytes.unwrap_or_default());
        }
    }
}

fn push_signed(out: &mut Vec<u8>, value: i64, min_len: usize) {
    push_varint(out, (value << 1 ^ value >> 63) as u64, min_len);
}

/// Makes a message of magic 0 or 1, which wraps other messages if it has a codec.
fn legacy_entry(input: &mut Input<'_>, magic: u8, codec: u8, next: &mut i64) -> Vec<u8> {
    let choice = if codec == 0 { 1 } else { input.byte() };
    let count = choice % 4;
    let nested_codec = u8::from(choice >= 240);
    let base = if codec != 0 && magic == 1 { *next } else { 0 };
    let mut messages = Vec::new();
    for _ in 0..count {
        let offset = near(input, *next);
        let value = input.bytes();
        messages.extend(message(input, magic, nested_codec, offset.wrapping_sub(base), value));
        *next = offset.wrapping_add(1);
    }
    if codec == 0 {
        return messages;
    }
    let mut value = compressed_payload(input, codec, messages);
    // Old clients wrote a wrong checksum into the header of an lz4 frame, which only magic 0 tolerates.
    if Codec::from_id(codec) == Codec::Lz4 && choice & 4 != 0 && value.len() > 6 {
        value[6] ^= 1;
    }
    let offset = near(input, next.wrapping_sub(1));
    // Some producers send a wrapper with offset 0.
    let offset = if (208..240).contains(&choice) { 0 } else { offset };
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

/// Compresses into up to eight frames, so that even a small record can span several fills of the decompressor.
fn compressed_payload(input: &mut Input<'_>, codec: u8, mut plain: Vec<u8>) -> Vec<u8> {
    damage(input, &mut plain);
    if !(1..=4).contains(&codec) {
        return plain;
    }
    let choice = usize::from(input.byte());
    let frame_len = choice % 64;
    let max_leading_frames = if choice < 192 { 1 } else { 7 };
    let mut rest = &plain[..];
    let mut payload = Vec::new();
    for _ in 0..max_leading_frames {
        if let Some(front @ [_, ..]) = rest.split_off(..frame_len) {
            payload.extend(frame(Codec::from_id(codec), front));
        }
    }
    payload.extend(frame(Codec::from_id(codec), rest));
    damage(input, &mut payload);
    payload
}

/// Most gzip and zstd frames get a stored block, because starting their compressors takes longer than the rest of an execution.
/// One length in 32 gets the real compressor. Its matches test gzip's history, but not zstd's, because a zstd frame of this size
/// has only one block.
fn frame(codec: Codec, plain: &[u8]) -> Vec<u8> {
    let len = plain.len() as u32;
    let is_stored = len % 32 != 31;
    match codec {
        Codec::Gzip if is_stored => {
            let header = b"\x1f\x8b\x08\0\0\0\0\0\0\xff\x01";
            let lengths = (len | !len << 16).to_le_bytes();
            [&header[..], &lengths, plain, &CRC_32.checksum(plain).to_le_bytes(), &len.to_le_bytes()].concat()
        }
        Codec::Zstd if is_stored => [b"\x28\xb5\x2f\xfd\0\x30", &(len << 3 | 1).to_le_bytes()[..3], plain].concat(),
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
