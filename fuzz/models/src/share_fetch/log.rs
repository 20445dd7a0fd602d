//! Parses a records field into owned values, as simply as possible.
//!
//! Only the decompressor comes from the library. It has the member's memory, so the log also shows which records do not fit.
//! `batches::check_size_faults` checks that verdict against the size of the whole output.

use super::fault::Fault;
use crc::{Crc, Table};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::records::{self, RecordNumbers};

pub static CRC_32: Crc<u32, Table<16>> = Crc::<u32, Table<16>>::new(&crc::CRC_32_ISO_HDLC);
pub static CRC_32C: Crc<u32, Table<16>> = Crc::<u32, Table<16>>::new(&crc::CRC_32_ISCSI);

pub const LOG_APPEND_TIME: u8 = 1 << 3;
pub const TRANSACTIONAL: u8 = 1 << 4;
pub const CONTROL: u8 = 1 << 5;
pub const DELETE_HORIZON: u8 = 1 << 6;

/// The most bytes that a record has before its key: the length, the attributes and two deltas.
const MAX_NUMBERS_LEN: usize = 5 + 1 + 10 + 5;

/// A whole batch, or a message of magic 0 or 1.
pub struct Batch<'a> {
    pub bytes: &'a [u8],
    pub base_offset: i64,
    pub last_offset: i64,
    /// Whether the checksum matches. If not, there are no items.
    pub is_intact: bool,
    pub is_control: bool,
    pub items: Vec<Item>,
}

impl Batch<'_> {
    /// The record count in the header, which only magic 2 has.
    pub fn stated_count(&self) -> Option<i32> {
        (self.bytes[16] == 2).then(|| int32(self.bytes, 57))
    }

    pub fn attributes(&self) -> u8 {
        if self.bytes[16] == 2 { self.bytes[22] } else { self.bytes[17] }
    }

    pub fn is_compressed(&self) -> bool {
        self.attributes() & 7 != 0
    }

    /// The bytes of the record with this index in an uncompressed batch of magic 2. Only the lengths have to be valid.
    pub fn plain_record(&self, index: usize) -> Option<&[u8]> {
        if self.stated_count().is_none() || self.is_compressed() {
            return None;
        }
        let mut rest = &self.bytes[61..];
        std::iter::from_fn(|| rest.split_off(..record_size(rest)?)).nth(index)
    }

    /// The offset of a record that [`plain_record`](Self::plain_record) has returned.
    pub fn offset_of(&self, mut record: &[u8]) -> Option<i64> {
        read_numbers(self.bytes, &mut record).map(|numbers| numbers.offset)
    }

    /// The records before the first fault.
    pub fn leading_records(&self) -> impl Iterator<Item = &Record> {
        self.items.iter().map_while(|item| item.record().ok()).fuse()
    }

    pub fn first_fault(&self) -> Option<Fault> {
        self.items.iter().find_map(|item| item.record().err())
    }
}

/// What a reader finds next in a batch.
pub enum Item {
    Record(Record),
    /// A compressed record of which only the offset can be read.
    Unreadable {
        offset: i64,
        fault: Fault,
    },
    /// A fault that ends the batch.
    Invalid(Fault),
}

impl Item {
    pub fn offset(&self) -> Result<i64, Fault> {
        match self {
            Item::Record(Record { offset, .. }) | Item::Unreadable { offset, .. } => Ok(*offset),
            Item::Invalid(fault) => Err(*fault),
        }
    }

    pub fn record(&self) -> Result<&Record, Fault> {
        match self {
            Item::Record(record) => Ok(record),
            Item::Unreadable { fault, .. } | Item::Invalid(fault) => Err(*fault),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Record {
    pub offset: i64,
    offset_delta: i32,
    pub timestamp: i64,
    timestamp_delta: i64,
    attributes: i8,
    sequence: Option<i32>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Record {
    /// The fields that do not depend on the record's batch.
    pub fn content(&self) -> impl PartialEq {
        (self.offset, self.timestamp, &self.key, &self.value, &self.headers)
    }
}

impl From<records::Record<'_>> for Record {
    fn from(record: records::Record<'_>) -> Self {
        let records::Record { offset, offset_delta, timestamp, timestamp_delta, attributes, sequence, .. } = record;
        let key = record.key.map(Vec::from);
        let value = record.value.map(Vec::from);
        let headers = record.headers.iter();
        assert_eq!(headers.len(), record.headers.len());
        let headers: Vec<_> =
            headers.map(|header| (header.key.as_bytes().to_vec(), header.value.map(Vec::from))).collect();
        assert_eq!((headers.len(), headers.is_empty()), (record.headers.len(), record.headers.is_empty()));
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
pub struct Log<'a> {
    /// The entries, without a truncated last one. `None` is an entry with an invalid length or magic.
    pub entries: Vec<Option<Batch<'a>>>,
    /// A last entry that is truncated after its base offset, and has no other fault.
    pub truncated: Option<&'a [u8]>,
}

/// `limit` is the decompressor's limit.
pub fn parse<'a>(mut field: &'a [u8], decompressor: &mut Decompressor<'_>, limit: u64) -> Log<'a> {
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
            return Log { entries, truncated: None };
        }
        let Some(entry) = field.split_off(..12 + length as usize) else { break };
        match magic {
            0 | 1 => entries.push(Some(legacy_entry(entry, decompressor))),
            2 => entries.push(Some(batch(entry, decompressor, limit))),
            _ => {}
        }
    }
    Log { entries, truncated: (field.len() >= 8).then_some(field) }
}

fn batch<'a>(bytes: &'a [u8], decompressor: &mut Decompressor<'_>, limit: u64) -> Batch<'a> {
    let base_offset = int64(bytes, 0);
    let last_offset = base_offset.wrapping_add(int32(bytes, 23).into());
    let is_intact = CRC_32C.checksum(&bytes[21..]) == int32(bytes, 17) as u32;
    let mut items = Vec::new();
    if is_intact {
        if let Err(fault) = read_records(bytes, decompressor, limit, &mut items) {
            items.push(Item::Invalid(fault));
        }
    }
    Batch { bytes, base_offset, last_offset, is_intact, is_control: bytes[22] & CONTROL != 0, items }
}

fn read_records(
    batch: &[u8],
    decompressor: &mut Decompressor<'_>,
    limit: u64,
    items: &mut Vec<Item>,
) -> Result<(), Fault> {
    let count = usize::try_from(int32(batch, 57)).or(Err(Fault::Malformed))?;
    let codec = Codec::from_id(batch[22] & 7);
    let payload = &batch[61..];
    if codec == Codec::None || (count == 0 && payload.is_empty()) {
        return read_plain(batch, count, items).ok_or(Fault::Malformed);
    }
    decompressor.start(codec)?;
    let mut stream = Stream { payload, decompressor, limit };
    for _ in 0..count {
        let (item, size) = stream.peek_item(batch)?;
        items.push(item);
        stream.skip(size)?;
    }
    if stream.has(1)? { Err(Fault::Malformed) } else { Ok(()) }
}

/// Returns `None` at a fault.
fn read_plain(batch: &[u8], count: usize, items: &mut Vec<Item>) -> Option<()> {
    let mut rest = Some(&batch[61..]).filter(|payload| count <= payload.len())?;
    for _ in 0..count {
        let bytes = rest.split_off(..record_size(rest)?)?;
        items.push(Item::Record(read_record(batch, bytes)?));
    }
    rest.is_empty().then_some(())
}

/// A compressed payload, which is decompressed only as far as needed.
struct Stream<'a, 'w> {
    payload: &'a [u8],
    decompressor: &'a mut Decompressor<'w>,
    limit: u64,
}

impl Stream<'_, '_> {
    /// Returns the next record and its size.
    fn peek_item(&mut self, batch: &[u8]) -> Result<(Item, usize), Fault> {
        let offset = self.peek_offset(batch)?;
        let size = record_size(self.decompressor.unread()).ok_or(Fault::Malformed)?;
        let record = self.peek(size).and_then(|bytes| read_record(batch, bytes).ok_or(Fault::Malformed));
        match record {
            Ok(record) => Ok((Item::Record(record), size)),
            Err(fault) => Ok((Item::Unreadable { offset: offset.ok_or(fault)?, fault }, size)),
        }
    }

    /// Returns the next record's offset, or `None` if its numbers are malformed.
    fn peek_offset(&mut self, batch: &[u8]) -> Result<Option<i64>, Fault> {
        loop {
            let unread = self.decompressor.unread();
            let len = unread.len();
            let numbers = record_size(unread).and_then(|size| read_numbers(batch, &mut &unread[..size.min(len)]));
            if numbers.is_some() || len >= MAX_NUMBERS_LEN || !self.has(len + 1)? {
                return Ok(numbers.map(|record| record.offset));
            }
        }
    }

    fn skip(&mut self, mut len: usize) -> Result<(), Fault> {
        while len > 0 {
            self.peek(1)?;
            len -= self.decompressor.take(len).len();
        }
        Ok(())
    }

    fn peek(&mut self, len: usize) -> Result<&[u8], Fault> {
        if self.has(len)? { Ok(&self.decompressor.unread()[..len]) } else { Err(Fault::Malformed) }
    }

    /// Decompresses until `len` bytes are unread. Returns `false` if the output ends before that.
    fn has(&mut self, len: usize) -> Result<bool, Fault> {
        let exceeds_limit = self.decompressor.position() + len as u64 > self.limit;
        while self.decompressor.unread().len() < len {
            match self.decompressor.fill(&mut self.payload).map_err(Fault::from) {
                Ok(true) => {}
                // More memory would not help.
                Err(Fault::Memory) if exceeds_limit => return Err(Fault::Limit),
                end => return end,
            }
        }
        Ok(true)
    }
}

/// The size of the record at the front of `bytes`, including its length.
fn record_size(bytes: &[u8]) -> Option<usize> {
    let mut rest = bytes;
    let len = usize::try_from(varint(&mut rest, 32)?).ok()?;
    Some(bytes.len() - rest.len() + len)
}

fn read_numbers(batch: &[u8], fields: &mut &[u8]) -> Option<Record> {
    varint(fields, 32)?; // the length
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

pub fn read_record(batch: &[u8], mut fields: &[u8]) -> Option<Record> {
    let mut record = read_numbers(batch, &mut fields)?;
    let sized = |fields: &mut &[u8]| nullable_bytes(varint(fields, 32)?, fields);
    record.key = sized(&mut fields)?;
    record.value = sized(&mut fields)?;
    for _ in 0..usize::try_from(varint(&mut fields, 32)?).ok()? {
        let key = sized(&mut fields).flatten()?;
        record.headers.push((key, sized(&mut fields)?));
    }
    fields.is_empty().then_some(record)
}

fn legacy_entry<'a>(bytes: &'a [u8], decompressor: &mut Decompressor<'_>) -> Batch<'a> {
    let offset = int64(bytes, 0);
    let is_intact = CRC_32.checksum(&bytes[16..]) == int32(bytes, 12) as u32;
    let mut items = Vec::new();
    if is_intact {
        if let Err(fault) = read_messages(bytes, decompressor, &mut items) {
            items.push(Item::Invalid(fault));
        }
    }
    Batch { bytes, base_offset: offset, last_offset: offset, is_intact, is_control: false, items }
}

fn read_messages(bytes: &[u8], decompressor: &mut Decompressor<'_>, items: &mut Vec<Item>) -> Result<(), Fault> {
    let outer = message(bytes).ok_or(Fault::Malformed)?;
    match Codec::from_id(bytes[17] & 7) {
        Codec::None => items.push(Item::Record(outer)),
        codec @ (Codec::Gzip | Codec::Snappy | Codec::Lz4) => {
            let mut payload = outer.value.as_deref().ok_or(Fault::Malformed)?;
            decompressor.start_with_magic(bytes[16].cast_signed(), codec)?;
            while decompressor.fill(&mut payload)? {}
            read_wrapped(&outer, bytes[16], decompressor.unread(), items).ok_or(Fault::Malformed)?;
        }
        _ => return Err(Fault::Malformed),
    }
    Ok(())
}

/// Reads the messages in the decompressed value of `wrapper`. Returns `None` at a fault.
fn read_wrapped(wrapper: &Record, magic: u8, mut rest: &[u8], items: &mut Vec<Item>) -> Option<()> {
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
        if magic == 1 && inner[16] == 1 && wrapper.attributes.cast_unsigned() & LOG_APPEND_TIME != 0 {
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

pub fn int32(bytes: &[u8], at: usize) -> i32 {
    i32::from_be_bytes(*bytes[at..].first_chunk().expect("the length was checked"))
}

pub fn int64(bytes: &[u8], at: usize) -> i64 {
    i64::from_be_bytes(*bytes[at..].first_chunk().expect("the length was checked"))
}
