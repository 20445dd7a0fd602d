//! Parses a records field into owned values, as simply as possible. Only the codecs come from the library.

use crc::Crc;
use kafka_view::compression::{Codec, Decompressor, decompress_with_magic};
use kafka_view::records::{self, RecordNumbers};

pub static CRC_32: Crc<u32> = Crc::<u32>::new(&crc::CRC_32_ISO_HDLC);
pub static CRC_32C: Crc<u32> = Crc::<u32>::new(&crc::CRC_32_ISCSI);

pub const CONTROL: u8 = 1 << 5;
const LOG_APPEND_TIME: u8 = 1 << 3;

/// A whole batch, or a message of magic 0 or 1.
pub struct Batch {
    pub base_offset: i64,
    pub last_offset: i64,
    /// Whether the checksum matches. If not, there are no items.
    pub is_intact: bool,
    pub is_control: bool,
    /// Whether this is a compressed message of magic 0 or 1.
    pub is_wrapper: bool,
    pub items: Vec<Item>,
}

/// What a reader finds next in a batch.
pub enum Item {
    Record(Record),
    /// A compressed record with a readable offset and a later fault. If it is whole, a reader can skip it.
    Damaged {
        offset: i64,
        is_whole: bool,
    },
    /// A fault that ends the batch.
    Invalid,
}

impl Item {
    pub fn offset(&self) -> Option<i64> {
        match self {
            Item::Record(Record { offset, .. }) | Item::Damaged { offset, .. } => Some(*offset),
            Item::Invalid => None,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Record {
    pub offset: i64,
    offset_delta: i32,
    timestamp: i64,
    timestamp_delta: i64,
    attributes: i8,
    sequence: Option<i32>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl From<records::Record<'_>> for Record {
    fn from(record: records::Record<'_>) -> Self {
        let records::Record { offset, offset_delta, timestamp, timestamp_delta, attributes, sequence, .. } = record;
        let key = record.key.map(Vec::from);
        let value = record.value.map(Vec::from);
        let headers = record.headers.iter();
        let headers = headers.map(|header| (header.key.as_bytes().to_vec(), header.value.map(Vec::from))).collect();
        Record { offset, offset_delta, timestamp, timestamp_delta, attributes, sequence, key, value, headers }
    }
}

impl From<RecordNumbers> for Record {
    fn from(numbers: RecordNumbers) -> Self {
        let RecordNumbers { offset, offset_delta, timestamp, timestamp_delta, attributes, sequence, .. } = numbers;
        Record { offset, offset_delta, timestamp, timestamp_delta, attributes, sequence, ..Record::default() }
    }
}

/// The contents of a records field.
pub struct Log {
    /// The entries, without a truncated last one. `None` is an entry with an invalid length or magic.
    pub entries: Vec<Option<Batch>>,
    /// The base offset of a last entry that is truncated after that offset, and has no other fault.
    pub truncated_offset: Option<i64>,
}

pub fn parse(mut field: &[u8], memory: &mut [u8]) -> Log {
    let mut entries = Vec::new();
    while field.len() >= 12 {
        let length = int32(field, 8);
        let magic = field.get(16).copied().unwrap_or(0);
        let min_length = match magic {
            2 => 49,
            1 => 22,
            _ => 14,
        };
        if length < min_length || magic > 2 {
            entries.push(None);
        }
        if length < min_length || (magic > 2 && field.len() < 12 + length as usize) {
            return Log { entries, truncated_offset: None };
        }
        let Some(entry) = field.split_off(..12 + length as usize) else { break };
        match magic {
            0 | 1 => entries.push(Some(legacy_entry(entry, memory))),
            2 => entries.push(Some(batch(entry, memory))),
            _ => {}
        }
    }
    Log { entries, truncated_offset: (field.len() >= 8).then(|| int64(field, 0)) }
}

fn batch(bytes: &[u8], memory: &mut [u8]) -> Batch {
    let base_offset = int64(bytes, 0);
    let last_offset = base_offset.wrapping_add(int32(bytes, 23).into());
    let is_intact = CRC_32C.checksum(&bytes[21..]) == int32(bytes, 17) as u32;
    let mut items = Vec::new();
    if is_intact && read_records(bytes, memory, &mut items).is_none() {
        items.push(Item::Invalid);
    }
    Batch { base_offset, last_offset, is_intact, is_control: bytes[22] & CONTROL != 0, is_wrapper: false, items }
}

/// Returns `None` at a fault that ends the batch.
fn read_records(batch: &[u8], memory: &mut [u8], items: &mut Vec<Item>) -> Option<()> {
    let count = usize::try_from(int32(batch, 57)).ok()?;
    let codec = Codec::from_id(batch[22] & 7);
    let mut rest = &batch[61..];
    let is_compressed = codec != Codec::None && !rest.is_empty();
    let mut plain = Vec::new();
    let mut is_complete = true;
    if is_compressed {
        is_complete = decompress(codec, rest, memory, &mut plain).is_some();
        rest = &plain;
    } else if count > rest.len() {
        return None;
    }
    for _ in 0..count {
        let len = usize::try_from(varint(&mut rest, 32)?).ok()?;
        let is_whole = len <= rest.len();
        let mut fields = rest.split_off(..len.min(rest.len()))?;
        let mut record = read_numbers(batch, &mut fields)?;
        if is_whole && read_content(fields, &mut record).is_some() {
            items.push(Item::Record(record));
        } else if is_compressed {
            items.push(Item::Damaged { offset: record.offset, is_whole });
        } else {
            return None;
        }
    }
    (rest.is_empty() && is_complete).then_some(())
}

/// Appends the output up to the first fault, because a streaming reader returns the records before it.
fn decompress(codec: Codec, mut payload: &[u8], memory: &mut [u8], out: &mut Vec<u8>) -> Option<()> {
    let mut decompressor = Decompressor::new(memory, super::OUTPUT_LIMIT);
    decompressor.start(codec).ok()?;
    while decompressor.fill(&mut payload).ok()? {
        out.extend(decompressor.take(usize::MAX));
    }
    Some(())
}

fn read_numbers(batch: &[u8], fields: &mut &[u8]) -> Option<Record> {
    let attributes = *fields.split_off_first()? as i8;
    let timestamp_delta = varint(fields, 64)?;
    let offset_delta = varint(fields, 32)?;
    let base_sequence = i64::from(int32(batch, 53));
    let has_append_time = batch[22] & LOG_APPEND_TIME != 0;
    Some(Record {
        offset: int64(batch, 0).wrapping_add(offset_delta),
        offset_delta: offset_delta as i32,
        timestamp: if has_append_time { int64(batch, 35) } else { int64(batch, 27).wrapping_add(timestamp_delta) },
        timestamp_delta,
        attributes,
        sequence: (base_sequence >= 0).then_some((base_sequence + offset_delta).rem_euclid(1 << 31) as i32),
        ..Record::default()
    })
}

fn read_content(mut fields: &[u8], record: &mut Record) -> Option<()> {
    let sized = |fields: &mut &[u8]| nullable_bytes(varint(fields, 32)?, fields);
    record.key = sized(&mut fields)?;
    record.value = sized(&mut fields)?;
    for _ in 0..usize::try_from(varint(&mut fields, 32)?).ok()? {
        let key = sized(&mut fields).flatten()?;
        record.headers.push((key, sized(&mut fields)?));
    }
    fields.is_empty().then_some(())
}

fn legacy_entry(bytes: &[u8], memory: &mut [u8]) -> Batch {
    let offset = int64(bytes, 0);
    let is_intact = CRC_32.checksum(&bytes[16..]) == int32(bytes, 12) as u32;
    let is_wrapper = bytes[17] & 7 != 0;
    let mut items = Vec::new();
    if is_intact && !is_wrapper {
        items.push(message(bytes).map_or(Item::Invalid, Item::Record));
    } else if is_intact && read_wrapped(bytes, memory, &mut items).is_none() {
        items.push(Item::Invalid);
    }
    Batch { base_offset: offset, last_offset: offset, is_intact, is_control: false, is_wrapper, items }
}

/// Reads the messages in a compressed message. Returns `None` at a fault.
fn read_wrapped(bytes: &[u8], memory: &mut [u8], items: &mut Vec<Item>) -> Option<()> {
    let wrapper = message(bytes)?;
    let magic = bytes[16] as i8;
    let codec = Some(Codec::from_id(bytes[17] & 7)).filter(|codec| *codec != Codec::Zstd)?;
    let mut rest = decompress_with_magic(magic, codec, &wrapper.value?, memory).ok()?;
    let mut messages = Vec::new();
    while rest.len() >= 12 && int32(rest, 8) >= 14 {
        let Some(inner) = rest.split_off(..12 + int32(rest, 8) as usize) else { break };
        messages.push(inner);
    }
    let has_invalid_length = rest.len() >= 12 && int32(rest, 8) < 14;
    let last_offset = int64(messages.last()?, 0);
    let is_relative = magic == 1 && wrapper.offset != 0;
    if is_relative && (has_invalid_length || wrapper.offset < last_offset) {
        return None;
    }
    for inner in messages {
        let mut record = message(inner).filter(|record| record.attributes & 7 == 0)?;
        if is_relative {
            record.offset = record.offset.wrapping_add(wrapper.offset).wrapping_sub(last_offset);
        }
        if magic == 1 && inner[16] == 1 && bytes[17] & LOG_APPEND_TIME != 0 {
            record.timestamp = wrapper.timestamp;
        }
        items.push(Item::Record(record));
    }
    (!has_invalid_length).then_some(())
}

fn message(bytes: &[u8]) -> Option<Record> {
    let mut rest = &bytes[18..];
    let timestamp = match bytes[16] {
        0 => -1,
        1 => int64(rest.split_off(..8)?, 0),
        _ => return None,
    };
    let mut sized = || nullable_bytes(int32(rest.split_off(..4)?, 0).into(), &mut rest);
    let key = sized()?;
    let value = sized()?;
    let attributes = bytes[17] as i8;
    rest.is_empty().then(|| Record { offset: int64(bytes, 0), timestamp, attributes, key, value, ..Record::default() })
}

/// Takes `len` bytes. A negative length is null.
fn nullable_bytes(len: i64, rest: &mut &[u8]) -> Option<Option<Vec<u8>>> {
    if len < 0 { Some(None) } else { Some(Some(rest.split_off(..len as usize)?.to_vec())) }
}

/// Takes a zigzag varint whose value has at most this many bits.
fn varint(rest: &mut &[u8], bits: u32) -> Option<i64> {
    let mut zigzag = 0_u128;
    for position in 0..bits.div_ceil(7) {
        let byte = *rest.split_off_first()?;
        zigzag |= u128::from(byte & 0x7f) << (7 * position);
        if byte < 0x80 {
            let half = (zigzag / 2) as i64;
            return (zigzag >> bits == 0).then_some(if zigzag & 1 == 0 { half } else { !half });
        }
    }
    None
}

fn int32(bytes: &[u8], at: usize) -> i32 {
    i32::from_be_bytes(*bytes[at..].first_chunk().expect("the length was checked"))
}

fn int64(bytes: &[u8], at: usize) -> i64 {
    i64::from_be_bytes(*bytes[at..].first_chunk().expect("the length was checked"))
}
