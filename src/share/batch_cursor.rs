//! Reads the records of a batch of any format and codec, with a look at the next offset.

use crate::compression::Decompressor;
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use crate::read_error::ReadError;
use crate::records::{Record, RecordBatch, RecordIter, RecordLayout, RecordReader};

/// The unread records of a batch.
///
/// A decompressed record borrows from the cursor. So the caller decides by [`peek`](Self::peek) whether it will return
/// the record or skip it, and only then calls [`take`](Self::take) or [`skip`](Self::skip).
pub(super) struct BatchCursor<'a, 'w> {
    reader: RecordReader<'a, 'w>,
    source: Source<'a>,
}

enum Source<'a> {
    Empty,
    /// Uncompressed records, which are not copied.
    Plain {
        records: RecordIter<'a>,
        peeked: Option<Record<'a>>,
    },
    /// A compressed batch, which `reader` decompresses record by record.
    Compressed,
    /// A compressed message of magic 0 or 1. Its offsets depend on its last record, so all of it is decompressed first.
    /// `position` applies to the first `len` bytes in the decompressor.
    Legacy {
        position: RecordIter<'static>,
        len: usize,
    },
}

impl<'a, 'w> BatchCursor<'a, 'w> {
    #[inline]
    pub(super) fn new(decompressor: &'a mut Decompressor<'w>) -> Self {
        BatchCursor { reader: RecordReader::idle(decompressor), source: Source::Empty }
    }

    /// Drops the unread records.
    pub(super) fn clear(&mut self) {
        self.source = Source::Empty;
    }

    /// Starts a batch whose checksum the caller has verified.
    #[inline]
    pub(super) fn start(&mut self, batch: &RecordBatch<'a>) -> Result<(), ReadError> {
        match batch.assume_intact().records() {
            Ok(records) => self.source = Source::Plain { records, peeked: None },
            Err(error) if matches!(error.kind, Kind::Compressed(_)) => self.start_compressed(*batch)?,
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    #[cfg_attr(not(kafka_view_small), inline(never))]
    fn start_compressed(&mut self, batch: RecordBatch<'a>) -> Result<(), ReadError> {
        if batch.magic() >= 2 {
            self.reader.start(&batch)?;
            self.source = Source::Compressed;
            return Ok(());
        }
        let decompressor = self.reader.decompressor();
        let mut payload = batch.payload();
        decompressor.start_with_magic(batch.magic(), batch.codec())?;
        while decompressor.fill(&mut payload)? {}
        let records = batch.assume_intact().records_in(decompressor.unread()).map_err(ReadError::Decompressed)?;
        self.source = Source::Legacy { position: records.with_bytes(&[]), len: records.rest().len() };
        Ok(())
    }

    /// Frees a large window of the decompressor, after the last record that is needed.
    #[inline]
    pub(super) fn finish(&mut self) {
        self.reader.decompressor().abandon_payload();
    }

    /// Whether a batch has been started.
    pub(super) fn has_batch(&self) -> bool {
        !matches!(self.source, Source::Empty)
    }

    /// The unread records, if they are uncompressed and none has been peeked at.
    pub(super) fn plain(&mut self) -> Option<&mut RecordIter<'a>> {
        let Source::Plain { records, peeked: None } = &mut self.source else { return None };
        Some(records)
    }

    /// Returns the layout of the next record, if it is already decompressed, has short numbers, and has this offset.
    #[inline(always)]
    pub(super) fn peek_decompressed(&self, wanted: i64) -> Option<RecordLayout> {
        let Source::Compressed = self.source else { return None };
        self.reader.peek_layout(|offset| offset == wanted)
    }

    /// Takes the record that [`peek_decompressed`](Self::peek_decompressed) found.
    #[inline]
    pub(super) fn take_decompressed(&mut self, layout: RecordLayout) -> Record<'_> {
        self.reader.take(layout)
    }

    /// The offset of the next record; `None` at the end of the batch.
    pub(super) fn peek(&mut self) -> Result<Option<i64>, ReadError> {
        match &mut self.source {
            Source::Empty => Ok(None),
            Source::Plain { records, peeked } => {
                if peeked.is_none() {
                    *peeked = next_plain(records)?;
                }
                Ok(peeked.as_ref().map(|record| record.offset))
            }
            Source::Compressed => self.reader.peek_offset(),
            Source::Legacy { position, len } => {
                let record = next_message(&mut position.clone(), *len, self.reader.decompressor())?;
                Ok(record.map(|record| record.offset))
            }
        }
    }

    /// Skips the record that [`peek`](Self::peek) found. It need not fit into memory.
    pub(super) fn skip(&mut self) -> Result<(), ReadError> {
        match self.source {
            Source::Compressed => self.reader.skip_record(),
            _ => self.take().map(|_| ()),
        }
    }

    /// Takes the record that [`peek`](Self::peek) found.
    pub(super) fn take(&mut self) -> Result<Record<'_>, ReadError> {
        let record = match &mut self.source {
            Source::Empty => None,
            Source::Plain { peeked, .. } => peeked.take(),
            Source::Compressed => self.reader.next_record()?,
            Source::Legacy { position, len } => next_message(position, *len, self.reader.decompressor())?,
        };
        debug_assert!(record.is_some(), "`peek` has found a record");
        record.ok_or(DecodeError::new(Kind::RecordCount, 0).into())
    }
}

/// The slow path has a single copy of the iterator's code.
#[inline(never)]
fn next_plain<'a>(records: &mut RecordIter<'a>) -> Result<Option<Record<'a>>, DecodeError> {
    records.next().transpose()
}

fn next_message<'x>(
    position: &mut RecordIter<'static>,
    len: usize,
    decompressor: &'x Decompressor<'_>,
) -> Result<Option<Record<'x>>, ReadError> {
    let mut records = position.with_bytes(decompressor.unread().get(..len).unwrap_or_default());
    let record = next_plain(&mut records);
    *position = records.with_bytes(&[]);
    record.map_err(ReadError::Decompressed)
}
