//! Names the field of a record that holds a byte. The record may be invalid.

use super::record::Cursor;
use kafka_view::records::{HEADER_LEN, RecordBatch};
use kafka_view::{DecodeError, DecodeErrorKind, varint};

/// Returns the field that an error in record `index` of a batch concerns, or `None` if it concerns the whole batch.
/// `decompressed` holds the records if the error's offset counts from their start.
pub(super) fn of_error(
    batch: &RecordBatch<'_>,
    decompressed: Option<&[u8]>,
    index: usize,
    error: DecodeError,
) -> Option<String> {
    use DecodeErrorKind::{Compressed, MessageCodec, RecordCount};
    if matches!(error.kind, RecordCount | Compressed(_) | MessageCodec(_)) {
        return None;
    }
    let (records, start) = match decompressed {
        Some(records) => (records, 0),
        None if batch.magic() < 2 => (batch.as_bytes(), batch.start()),
        None => (batch.payload(), batch.start().saturating_add(HEADER_LEN)),
    };
    let at = (error.offset as usize).checked_sub(start)?;
    Some(name(batch.magic(), records, index, at))
}

/// Returns the field of record `index` that holds byte `at` of `records`, or else the first that cannot be read. The
/// names are those of the rows of `explain`.
pub(super) fn name(magic: i8, records: &[u8], index: usize, at: usize) -> String {
    let mut cursor = Cursor::new(records, 0);
    for _ in 0..index {
        if magic < 2 { cursor.skip_message() } else { cursor.skip_record() }
    }
    let rest = records.get(cursor.at..).unwrap_or_default();
    let mut search = FieldSearch { rest, distance: at.saturating_sub(cursor.at) };
    let found = if magic < 2 { search.message() } else { search.record() };
    // If all fields are readable and end before the byte, the record declares too many bytes.
    found.err().unwrap_or_else(|| if magic < 2 { "messageSize" } else { "length" }.to_owned())
}

/// Steps over fields, and stops with the name of the wanted one as its error.
struct FieldSearch<'a> {
    rest: &'a [u8],
    /// The number of bytes before the wanted byte.
    distance: usize,
}

impl<'a> FieldSearch<'a> {
    fn record(&mut self) -> Result<(), String> {
        let length = self.number().ok_or("length")?;
        self.limit(length).ok_or("length")?;
        self.take(1).ok_or("attributes")?;
        self.number().ok_or("timestampDelta")?;
        self.number().ok_or("offsetDelta")?;
        self.bytes().ok_or("key")?;
        self.bytes().ok_or("value")?;
        let headers = self.number().ok_or("headers.length")?;
        for index in 0..headers {
            self.bytes().ok_or_else(|| format!("header[{index}].key"))?;
            self.bytes().ok_or_else(|| format!("header[{index}].value"))?;
        }
        Ok(())
    }

    /// Searches a message of magic 0 or 1.
    fn message(&mut self) -> Result<(), String> {
        self.take(8).ok_or("offset")?;
        let size = self.int32().ok_or("messageSize")?;
        self.limit(size).ok_or("messageSize")?;
        self.take(4).ok_or("crc")?;
        let magic = self.take(1).ok_or("magic")?;
        self.take(1).ok_or("attributes")?;
        if magic != [0] {
            self.take(8).ok_or("timestamp")?;
        }
        self.classic_bytes().ok_or("key")?;
        self.classic_bytes().ok_or("value")?;
        Ok(())
    }

    /// Ignores the bytes after the record.
    fn limit(&mut self, len: i64) -> Option<()> {
        self.rest = self.rest.get(..usize::try_from(len).ok()?)?;
        Some(())
    }

    /// Returns `None` if the bytes are missing, or include the wanted one.
    fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(len)?;
        self.distance = self.distance.checked_sub(len)?;
        self.rest = rest;
        Some(taken)
    }

    fn number(&mut self) -> Option<i64> {
        let (value, size) = varint::signed_long(self.rest).ok()?;
        self.take(size)?;
        Some(value)
    }

    fn int32(&mut self) -> Option<i64> {
        Some(i32::from_be_bytes(*self.take(4)?.first_chunk()?).into())
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.number()?;
        self.content(length)
    }

    fn classic_bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.int32()?;
        self.content(length)
    }

    /// A negative length means null.
    fn content(&mut self, length: i64) -> Option<&'a [u8]> {
        self.take(usize::try_from(length.max(0)).ok()?)
    }
}
