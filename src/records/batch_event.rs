//! What reading a records field in chunks reports.

use super::batch::RecordBatch;
use super::batch_header::BatchHeader;
use super::record::{Record, RecordNumbers};
use crate::show::{DebugBytes, debug_fields};
use core::fmt;

/// An event of a records field, reported by [`ChunkedEvents`](crate::ChunkedEvents) in wire order.
///
/// A batch is `Begin`, its records, and `End`. Its checksum covers the whole batch, so **records are reported before
/// they are verified.** Wait for `End` before you rely on them. If the checksum does not match, the error
/// [`CrcMismatch`](crate::DecodeErrorKind::CrcMismatch) replaces `End`. A message of magic 0 or 1 counts as a batch.
///
/// The other events come only if you ask for them, so a wildcard arm loses no record.
#[derive(Clone, Copy, PartialEq)]
#[non_exhaustive]
pub enum BatchEvent<'a> {
    /// A batch begins.
    Begin(BatchHeader<'a>),
    /// A record.
    Record(Record<'a>),
    /// A record that is larger than the window. Its key, value and headers follow as pieces. Ask for it with
    /// [`allow_large_records`](crate::ChunkedEvents::allow_large_records).
    LargeRecord {
        /// The size of the record in bytes, including its length field.
        size: usize,
        /// The numbers at the start of the record.
        numbers: RecordNumbers,
    },
    /// A piece of the key, the value or a header of a large record. An empty part is one empty piece; null has no piece.
    Piece {
        /// The part of the record.
        part: RecordPart,
        /// The next bytes of the part. With [`feed`](crate::ChunkedEvents::feed), they may be more than the window holds.
        bytes: &'a [u8],
        /// The number of bytes left in the part.
        left: usize,
    },
    /// A compressed batch that cannot be read record by record, between its `Begin` and its `End`. Ask for it with
    /// [`allow_whole_batches`](crate::ChunkedEvents::allow_whole_batches).
    Whole(RecordBatch<'a>),
    /// The end of the batch, whose checksum matches.
    End,
}

/// The part of a large record that a piece belongs to.
///
/// Each header has a key and a value. If one header key directly follows another, the value between them is null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum RecordPart {
    /// The key.
    Key,
    /// The value.
    Value,
    /// The key of a header.
    HeaderKey,
    /// The value of a header.
    HeaderValue,
}

impl fmt::Debug for BatchEvent<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BatchEvent::Begin(header) => f.debug_tuple("Begin").field(header).finish(),
            BatchEvent::Record(record) => f.debug_tuple("Record").field(record).finish(),
            BatchEvent::LargeRecord { size, numbers } => debug_fields(f, "LargeRecord size numbers", &[size, numbers]),
            BatchEvent::Piece { part, bytes, left } => {
                debug_fields(f, "Piece part bytes left", &[part, &DebugBytes(bytes), left])
            }
            BatchEvent::Whole(batch) => f.debug_tuple("Whole").field(batch).finish(),
            BatchEvent::End => f.write_str("End"),
        }
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for BatchEvent<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        match self {
            BatchEvent::Begin(header) => defmt::write!(f, "Begin({})", header),
            BatchEvent::Record(record) => defmt::write!(f, "Record({})", record),
            BatchEvent::LargeRecord { size, numbers } => {
                defmt::write!(f, "LargeRecord({=usize} bytes, {})", size, numbers);
            }
            BatchEvent::Piece { part, bytes, left } => {
                defmt::write!(f, "Piece({}, {=usize} bytes, {=usize} left)", part, bytes.len(), left);
            }
            BatchEvent::Whole(batch) => defmt::write!(f, "Whole({})", batch),
            BatchEvent::End => defmt::write!(f, "End"),
        }
    }
}
