//! The baseline: a bounds-checked walk over the records of one batch, without the library and without error details.

use core::hint::black_box;

const BASE_TIMESTAMP_AT: usize = 27;
const HEADER_LEN: usize = 61;

/// Reads the offset, timestamp, key, value and header count of every record, and returns the number of records.
#[inline(never)]
pub fn read_records(batch: &[u8]) -> Option<usize> {
    let base_offset = i64::from_be_bytes(*batch.first_chunk()?);
    let base_timestamp = i64::from_be_bytes(*batch.get(BASE_TIMESTAMP_AT..)?.first_chunk()?);
    let mut records = batch.get(HEADER_LEN..)?;
    let mut count = 0;
    while !records.is_empty() {
        let mut fields = sized(&mut records)??.get(1..)?;
        let timestamp = base_timestamp.wrapping_add(varint(&mut fields)?);
        let offset = base_offset.wrapping_add(varint(&mut fields)?);
        let key = sized(&mut fields)?;
        let value = sized(&mut fields)?;
        let headers = usize::try_from(varint(&mut fields)?).ok()?;
        for _ in 0..headers {
            sized(&mut fields)??;
            sized(&mut fields)?;
        }
        if !fields.is_empty() {
            return None;
        }
        black_box((offset, timestamp, key, value, headers));
        count += 1;
    }
    Some(count)
}

/// Reads a length and that number of bytes. A negative length is null.
#[inline(always)]
fn sized<'a>(bytes: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    let Ok(length) = usize::try_from(i32::try_from(varint(bytes)?).ok()?) else { return Some(None) };
    let (front, rest) = bytes.split_at_checked(length)?;
    *bytes = rest;
    Some(Some(front))
}

#[inline(always)]
fn varint(bytes: &mut &[u8]) -> Option<i64> {
    let (zigzag, rest) = match **bytes {
        [low @ ..0x80, ref rest @ ..] => (i32::from(low), rest),
        [low, high @ ..0x80, ref rest @ ..] => (i32::from(low & 0x7f) | i32::from(high) << 7, rest),
        _ => {
            // With a copy, the caller's slice stays in registers.
            let mut copy = *bytes;
            let value = long_varint(&mut copy);
            *bytes = copy;
            return value;
        }
    };
    *bytes = rest;
    Some(((zigzag >> 1) ^ -(zigzag & 1)).into())
}

#[inline(never)]
fn long_varint(bytes: &mut &[u8]) -> Option<i64> {
    let mut zigzag = 0;
    for shift in (0..64).step_by(7) {
        let (&byte, rest) = bytes.split_first()?;
        *bytes = rest;
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
        }
    }
    None
}
