//! The floors for record batches, and for the messages that carry them.

use super::{Out, Slice};
use crate::member::Member;
use crate::records::ends;

/// Checks the CRC of a batch.
pub fn verify_crc(crc: u32, bytes: &[u8]) {
    assert_eq!(kafka_view::records::crc32c(bytes), crc);
}

/// Leaves the CRC unchecked.
pub fn ignore_crc(_: u32, _: &[u8]) {}

/// Reads the header of a batch. Returns the base offset, the base timestamp, the number of records, and the records.
#[inline(always)]
fn batch<'a>(set: &mut Slice<'a>, check: impl Fn(u32, &[u8])) -> (u64, u64, u64, Slice<'a>) {
    let base_offset = set.i64();
    let length = set.i32() as usize;
    let mut batch = Slice(set.take(length));
    batch.take(4 + 1);
    let crc = batch.i32() as u32;
    check(crc, batch.0);
    batch.take(2 + 4);
    let base_timestamp = batch.i64();
    batch.take(8 + 8 + 2 + 4);
    let count = batch.i32();
    (base_offset, base_timestamp, count, batch)
}

/// Sums up the offset, timestamp, first and last byte of key and value, and number of headers of every record.
#[inline(always)]
fn every_record(bytes: &[u8], check: impl Fn(u32, &[u8])) -> u64 {
    let ends = |bytes: &[u8]| match bytes {
        [first, .., last] => u64::from(*first) + u64::from(*last),
        [only] => 2 * u64::from(*only),
        [] => 0,
    };
    let mut sum = 0u64;
    let mut set = Slice(bytes);
    while !set.0.is_empty() {
        let (base_offset, base_timestamp, count, mut batch) = batch(&mut set, &check);
        for _ in 0..count {
            let length = batch.varint() as usize;
            let mut record = Slice(batch.take(length));
            record.take(1);
            sum = sum.wrapping_add(base_timestamp.wrapping_add(record.varint() as u64));
            sum = sum.wrapping_add(base_offset.wrapping_add(record.varint() as u64));
            sum = sum.wrapping_add(ends(record.sized())).wrapping_add(ends(record.sized()));
            sum = sum.wrapping_add(record.headers());
        }
    }
    sum
}

/// The sum of the lengths of all values.
pub fn value_lengths(bytes: &[u8], check: impl Fn(u32, &[u8])) -> u64 {
    let mut sum = 0;
    let mut set = Slice(bytes);
    while !set.0.is_empty() {
        let (_, _, count, mut batch) = batch(&mut set, &check);
        for _ in 0..count {
            let length = batch.varint() as usize;
            let mut record = Slice(batch.take(length));
            record.take(1);
            record.varint();
            record.varint();
            record.sized();
            sum += record.sized().len() as u64;
            record.headers();
        }
    }
    sum
}

pub fn read_share_fetch(bytes: &[u8], check: impl Fn(u32, &[u8])) -> u64 {
    let mut s = Slice(bytes);
    let mut sum = s.i32() + s.i16() + s.string() as u64 + s.i32();
    for _ in 0..s.count() {
        sum += u64::from(s.array::<16>()[0]);
        for _ in 0..s.count() {
            sum += s.i32() + s.i16() + s.string() as u64 + s.i16() + s.string() as u64 + s.i32() + s.i32();
            s.tags();
            let n = s.count();
            sum += every_record(s.take(n), &check);
            for _ in 0..s.count() {
                sum += s.i64() + s.i64() + s.i16();
                s.tags();
            }
            s.tags();
        }
        s.tags();
    }
    for _ in 0..s.count() {
        sum += s.i32() + s.string() as u64 + s.i32() + s.string() as u64;
        s.tags();
    }
    s.tags();
    assert!(s.0.is_empty());
    sum
}

pub fn consume_share_fetch(bytes: &[u8], member: &mut Member) -> u64 {
    let mut s = Slice(bytes);
    let mut sum = 0;
    s.take(4 + 2);
    s.string();
    s.take(4);
    for _ in 0..s.count() {
        s.take(16);
        for _ in 0..s.count() {
            s.take(4 + 2);
            s.string();
            s.take(2);
            s.string();
            s.take(4 + 4);
            s.tags();
            let n = s.count();
            let batches = s.take(n);
            member.start((0..s.count()).map(|_| {
                let range = (s.i64() as i64, s.i64() as i64);
                s.take(2);
                s.tags();
                range
            }));
            sum += acquired_records(batches, member) + member.finish();
            s.tags();
        }
        s.tags();
    }
    assert_eq!(s.0, [1, 0], "no node endpoints and no tagged fields");
    sum
}

/// Same as [`every_record`], for the records that the member accepts.
#[inline(always)]
fn acquired_records(bytes: &[u8], member: &mut Member) -> u64 {
    let mut sum = 0;
    let mut set = Slice(bytes);
    while !set.0.is_empty() {
        let is_control = set.0[22] & 0x20 != 0;
        let (base_offset, base_timestamp, count, mut batch) = batch(&mut set, verify_crc);
        if is_control {
            continue;
        }
        for _ in 0..count {
            let length = batch.varint() as usize;
            let mut record = Slice(batch.take(length));
            record.take(1);
            let timestamp = base_timestamp + record.varint() as u64;
            let offset = base_offset + record.varint() as u64;
            if member.accept(offset as i64) {
                sum += offset + timestamp + ends(Some(record.sized())) + ends(Some(record.sized())) + record.headers();
            }
        }
    }
    sum
}

pub fn read_fetch(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    let mut sum = 0;
    s.take(4 + 2 + 4);
    for _ in 0..s.count() {
        s.take(16);
        for _ in 0..s.count() {
            sum += s.i32() + s.i16() + s.i64();
            s.take(8 + 8);
            for _aborted in 1..s.uvarint() {
                s.take(8 + 8);
                s.tags();
            }
            s.take(4);
            let n = s.count();
            sum += every_record(s.take(n), verify_crc);
            s.tags();
        }
        s.tags();
    }
    s.tags();
    assert!(s.0.is_empty());
    sum
}

pub fn read_produce(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    let mut sum = 0;
    s.string();
    s.take(2 + 4);
    for _ in 0..s.count() {
        s.string();
        for _ in 0..s.count() {
            sum += s.i32();
            let n = s.count();
            sum += every_record(s.take(n), verify_crc);
            s.tags();
        }
        s.tags();
    }
    s.tags();
    assert!(s.0.is_empty());
    sum
}

/// The sum of the lengths of all headers' keys and values.
pub fn header_lengths(bytes: &[u8]) -> u64 {
    let mut sum = 0;
    let (_, _, count, mut batch) = batch(&mut Slice(bytes), ignore_crc);
    for _ in 0..count {
        let mut record = Slice(batch.sized());
        record.take(1);
        record.varint();
        record.varint();
        record.sized();
        record.sized();
        for _ in 0..record.varint() {
            sum += record.sized().len() + record.sized().len();
        }
    }
    sum as u64
}

/// Writes a request for one topic, with a batch for each partition.
pub fn write_produce(topic: &str, batches: &[&[u8]], buf: &mut [u8]) -> usize {
    let size = buf.len();
    let mut out = Out(buf);
    out.nullable(None); // transactional ID
    out.put((-1i16).to_be_bytes()); // acks
    out.put(30_000i32.to_be_bytes()); // timeout
    out.count(1);
    out.string(topic);
    out.count(batches.len());
    for (index, batch) in (0i32..).zip(batches) {
        out.put(index.to_be_bytes());
        out.count(batch.len());
        out.bytes(batch);
        out.put([0]);
    }
    out.put([0, 0]);
    size - out.0.len()
}

/// Writes a batch of records with these timestamps and values.
pub fn write_batch(readings: &[(i64, &[u8])], buf: &mut [u8]) -> usize {
    let zigzag = |n: i64| ((n << 1) ^ (n >> 63)) as usize;
    let size_of = |n: usize| (n | 1).ilog2() as usize / 7 + 1;
    let base_timestamp = readings[0].0;
    let mut max_timestamp = base_timestamp;
    let capacity = buf.len();
    let mut out = Out(&mut buf[61..]);
    for (offset, &(timestamp, value)) in readings.iter().enumerate() {
        max_timestamp = max_timestamp.max(timestamp);
        let delta = zigzag(timestamp - base_timestamp);
        out.uvarint(2 * (3 + size_of(delta) + size_of(2 * offset) + size_of(2 * value.len()) + value.len()));
        out.put([0]); // attributes
        out.uvarint(delta);
        out.uvarint(2 * offset);
        out.put([1]); // a null key
        out.uvarint(2 * value.len());
        out.bytes(value);
        out.put([0]); // no headers
    }
    let size = capacity - out.0.len();
    let count = readings.len() as i32;
    let mut header = Out(buf);
    header.put([0; 8]); // base offset
    header.put((size as i32 - 12).to_be_bytes());
    header.put([0xff; 4]); // leader epoch
    header.put([2]); // magic
    header.put([0; 4 + 2]); // CRC and attributes
    header.put((count - 1).to_be_bytes());
    header.put(base_timestamp.to_be_bytes());
    header.put(max_timestamp.to_be_bytes());
    header.put([0xff; 8 + 2 + 4]); // no producer
    header.put(count.to_be_bytes());
    let crc = kafka_view::records::crc32c(&buf[21..size]);
    buf[17..21].copy_from_slice(&crc.to_be_bytes());
    size
}
