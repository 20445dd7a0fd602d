//! Reads the header of a batch whose end is missing.

use kafka_view::records::{Batches, HEADER_LEN, RecordBatch};
use std::ops::Range;

/// The length field, which counts the bytes after it.
const LENGTH: Range<usize> = 8..12;
const MAGIC: usize = 16;

/// The first bytes of a batch or a legacy message.
pub(crate) struct CutBatch {
    /// The first offset of a batch, or the last one of a legacy message.
    pub(crate) offset: i64,
    /// The value of the length field.
    pub(crate) length: i32,
    /// The declared size, including the offset and the length.
    pub(crate) size: usize,
    pub(crate) magic: u8,
    /// The header, with the length of a batch without records.
    header: Vec<u8>,
}

impl CutBatch {
    /// Returns `None` if the bytes end before the magic, or are not the start of a batch.
    pub(crate) fn new(bytes: &[u8]) -> Option<Self> {
        let offset = i64::from_be_bytes(*bytes.first_chunk()?);
        let length = i32::from_be_bytes(*bytes.get(LENGTH)?.first_chunk()?);
        let size = usize::try_from(length).ok().filter(|&length| length > 0)? + LENGTH.end;
        let magic = bytes.get(MAGIC).copied().filter(|&magic| magic <= 2)?;
        let mut header = bytes.get(..HEADER_LEN).unwrap_or(bytes).to_vec();
        header.get_mut(LENGTH)?.copy_from_slice(&u32::try_from(HEADER_LEN - LENGTH.end).ok()?.to_be_bytes());
        Some(CutBatch { offset, length, size, magic, header })
    }

    /// The header of magic 2, if it is complete. Its size and its records are meaningless.
    pub(crate) fn header(&self) -> Option<RecordBatch<'_>> {
        Batches::new(&self.header).next()?.ok().filter(|_| self.magic == 2)
    }
}
