//! Reads the records of a batch from slices that the caller provides.

use crate::DecodeError;
use crate::records::{Base, Record, RecordBatch, RecordsToCome};

#[deprecated = "use `RecordReader`, `ChunkedEvents` or `Record::decode_prefix`"]
#[derive(Clone)]
pub struct RecordStream {
    left: usize,
    base: Base,
}

impl RecordStream {
    pub const fn new(count: usize) -> Self {
        RecordStream { left: count, base: Base::ZERO }
    }

    pub const fn left(&self) -> usize {
        self.left
    }

    pub fn read<'w>(&mut self, window: &'w [u8]) -> Result<Option<(Record<'w>, usize)>, DecodeError> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        let record = Record::decode_sized(window, &self.base)?;
        self.left = left;
        Ok(Some(record))
    }
}

show!(RecordStream, |stream| { left });

#[doc(hidden)]
impl RecordBatch<'_> {
    #[deprecated = "use `RecordReader`"]
    pub fn stream(&self) -> Result<RecordStream, DecodeError> {
        RecordsToCome::of_batch(self).map(|records| RecordStream { left: records.left, base: records.base })
    }
}
