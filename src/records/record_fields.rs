//! The fields of records and headers: variable-length numbers, and byte strings with a length.
//!
//! There are two readers. [`Short`] is fast: it only reads valid fields with short numbers, which covers nearly all records,
//! and gives up on everything else without building an error. The functions then read the record again, or return its error.

use crate::error::DecodeErrorKind as Kind;
use crate::varint::{self, short_uvarint, short_uvarlong, unzigzag, unzigzag_long};
use crate::wire::SMALL;

/// An error in a record, and its offset from the start of the record.
pub(super) type Fault = (Kind, usize);

/// Reads fields whose numbers are *short*: varints of at most three bytes, and timestamp deltas of at most seven.
pub(super) struct Short<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) at: usize,
}

impl<'a> Short<'a> {
    /// A zigzag-encoded number: the lowest bit is the sign.
    #[inline(always)]
    fn zigzag(&mut self) -> Option<u32> {
        let (value, after) = short_uvarint(self.bytes, self.at)?;
        self.at = after;
        Some(value)
    }

    /// A 32-bit number.
    #[inline(always)]
    pub(super) fn number(&mut self) -> Option<i32> {
        self.zigzag().map(unzigzag)
    }

    /// A timestamp delta. Three bytes cover only 17 minutes, but microcontrollers stop there to save 150 bytes of flash.
    #[inline(always)]
    pub(super) fn timestamp_delta(&mut self) -> Option<i64> {
        if SMALL {
            return self.number().map(i64::from);
        }
        let (value, after) = if usize::BITS >= 64 {
            short_uvarlong(self.bytes, self.at)?
        } else if let Some(delta) = self.number() {
            return Some(delta.into());
        } else {
            rare_uvarlong(self.bytes, self.at)?
        };
        self.at = after;
        Some(unzigzag_long(value))
    }

    /// A non-negative length or count.
    #[inline(always)]
    pub(super) fn length(&mut self) -> Option<usize> {
        let value = self.zigzag()?;
        if value & 1 == 0 { Some((value >> 1) as usize) } else { None }
    }

    /// A length and that number of bytes. A negative length is null.
    #[inline(always)]
    pub(super) fn sized(&mut self) -> Option<Option<&'a [u8]>> {
        let value = self.zigzag()?;
        if value & 1 == 1 {
            return Some(None);
        }
        let bytes = self.bytes.get(self.at..)?.get(..(value >> 1) as usize)?;
        self.at = self.at.wrapping_add(bytes.len());
        Some(Some(bytes))
    }
}

/// Keeps 64-bit arithmetic out of the loops of a 32-bit processor.
#[cold]
#[inline(never)]
fn rare_uvarlong(bytes: &[u8], at: usize) -> Option<(u64, usize)> {
    short_uvarlong(bytes, at)
}

/// Reads a length and that number of bytes. A negative length is null. After an error, `rest` is unchanged.
pub(super) fn sized<'a>(rest: &mut &'a [u8]) -> Result<Option<&'a [u8]>, Kind> {
    let mut after = *rest;
    let Ok(length) = usize::try_from(varint(&mut after)?) else {
        *rest = after;
        return Ok(None);
    };
    let (bytes, after) = after.split_at_checked(length).ok_or(Kind::InvalidLength)?;
    *rest = after;
    Ok(Some(bytes))
}

/// Reads a 32-bit number. After an error, `rest` is unchanged.
pub(super) fn varint(rest: &mut &[u8]) -> Result<i32, Kind> {
    let (value, used) = varint::varint(rest)?;
    *rest = rest.get(used..).unwrap_or_default();
    Ok(value)
}

/// Reads a 64-bit number. After an error, `rest` is unchanged.
pub(super) fn varlong(rest: &mut &[u8]) -> Result<i64, Kind> {
    let (value, used) = varint::varlong(rest)?;
    *rest = rest.get(used..).unwrap_or_default();
    Ok(value)
}
