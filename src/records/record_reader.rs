//! Reads the records of a compressed batch that is larger than memory.

use super::batch::RecordBatch;
use super::batch_header::{Base, BatchHeader, COUNT_AT, HeaderFields, MAGIC_AT};
use super::record::{Record, RecordNumbers, needed, record_size};
use super::record_layout::RecordLayout;
use crate::compression::{DecompressError, DecompressErrorKind, Decompressor};
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use crate::read_error::ReadError;
use crate::window::{Halt, Input};
use crate::wire::SMALL;

/// Reads the records of a compressed batch that is larger than memory, one at a time, through a [`Decompressor`].
///
/// This [table](crate::compression#memory) shows how much memory the decompressor needs. An uncompressed batch is copied
/// through it; [`RecordBatch::records`] reads it without a copy.
///
/// ```
/// # #[cfg(feature = "snappy")] {
/// use kafka_view::Records;
/// use kafka_view::compression::Decompressor;
/// use kafka_view::records::RecordReader;
///
/// # let bytes = b"\0\0\0\0\0\0\0\x64\0\0\0\x40\0\0\0\x07\x02\xb1\xc8\x91\x51\0\x02\0\0\0\0\0\0\0\0\0\0\x03\xe8\
/// #     \0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\x01\
/// #     \x0d\x30\x18\0\0\0\x02k\x02v\x02\x02h\x02!";
/// let mut memory = [0; 1000];
/// let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
/// for batch in Records::from(&bytes[..]).batches() {
///     let batch = match batch {
///         Err(error) if error.is_incomplete() => break, // truncated by max_bytes
///         batch => batch?,
///     };
///     if batch.is_control() {
///         batch.verify_crc()?; // damage could make any batch look like a transaction marker
///         continue;
///     }
///     let mut records = RecordReader::new(&batch, &mut decompressor)?;
///     while let Some(record) = records.next_record()? {
///         assert_eq!((record.offset, record.key), (100, Some(&b"k"[..])));
///     }
/// }
/// # }
/// # Ok::<(), kafka_view::ReadError>(())
/// ```
pub struct RecordReader<'a, 'w> {
    payload: Input<'a>,
    records: RecordsToCome,
    decompressor: &'a mut Decompressor<'w>,
    has_failed: bool,
}

impl<'a, 'w> RecordReader<'a, 'w> {
    /// Verifies the checksum of `batch`, and reads its records through `decompressor`.
    ///
    /// # Errors
    /// - [`CrcMismatch`](Kind::CrcMismatch), as for [`RecordBatch::verify_crc`].
    /// - [`Unavailable`](DecompressErrorKind::Unavailable) if the codec is unknown or its feature is disabled.
    /// - [`RecordCount`](Kind::RecordCount) if the count is negative.
    /// - [`UnsupportedMagic`](Kind::UnsupportedMagic) below magic 2, where the offsets depend on the last message. Use
    ///   [`RecordBatch::decompress`] instead.
    #[inline]
    pub fn new(batch: &RecordBatch<'a>, decompressor: &'a mut Decompressor<'w>) -> Result<Self, ReadError> {
        batch.ensure_intact()?;
        let mut reader = Self::idle(decompressor);
        reader.start(batch)?;
        Ok(reader)
    }

    /// A reader that has no batch yet.
    #[inline]
    pub(crate) fn idle(decompressor: &'a mut Decompressor<'w>) -> Self {
        let records = RecordsToCome { left: 0, base: Base::ZERO, payload: 0 };
        RecordReader { payload: Input::new(&[], 0), records, decompressor, has_failed: true }
    }

    /// Moves on to another batch, whose checksum the caller has verified.
    pub(crate) fn start(&mut self, batch: &RecordBatch<'a>) -> Result<(), ReadError> {
        self.records = RecordsToCome::of_batch(batch)?;
        self.records.payload = self.decompressor.start_payload(batch.payload_codec())?;
        (self.payload, self.has_failed) = (Input::new(batch.payload(), 0), false);
        Ok(())
    }

    #[inline]
    pub(crate) fn decompressor(&mut self) -> &mut Decompressor<'w> {
        self.decompressor
    }

    /// Returns the offset of the next record, without taking the record. Only its numbers have to fit into memory.
    pub(crate) fn peek_offset(&mut self) -> Result<Option<i64>, ReadError> {
        while self.records.left > 0 {
            let unread = self.decompressor.unread();
            let (len, (start, size)) = (unread.len(), record_size(unread).unwrap_or_default());
            let mut fields = unread.get(start..size.min(len)).unwrap_or_default();
            if let Ok(numbers) = RecordNumbers::read(&mut fields, &self.records.base) {
                return Ok(Some(numbers.offset));
            }
            if len >= RecordNumbers::MAX_SIZE || !self.fill_to(len.saturating_add(1))? {
                break;
            }
        }
        // This checks the end of the payload, or gives the error with its position.
        self.decompress_record().map(|_| None)
    }

    /// Streams past the record that [`peek_offset`](Self::peek_offset) found, even after it proved too large to read.
    pub(crate) fn skip_record(&mut self) -> Result<(), ReadError> {
        let (start, mut left) = (self.position(), needed(self.decompressor.unread()));
        while left > 0 {
            if !self.fill_to(1)? {
                return Err(fault(Kind::InvalidLength, start, 0).into_error(self.payload.end()));
            }
            left = left.saturating_sub(self.decompressor.take_record(left).len());
        }
        (self.records.left, self.has_failed) = (self.records.left.saturating_sub(1), false);
        Ok(())
    }

    fn fill_to(&mut self, n: usize) -> Result<bool, DecompressError> {
        self.decompressor.fill_to(n, &mut self.payload).map_err(|halt| halt.into_error(self.payload.end()))
    }

    /// Returns the next record. `None` after the last one, and after an error.
    ///
    /// # Errors
    /// The errors of [`RecordIter`](super::RecordIter) and [`Decompressor::fill`], after all records before the fault.
    #[inline]
    pub fn next_record(&mut self) -> Result<Option<Record<'_>>, ReadError> {
        if let Some(layout) = self.peek_layout(|_| true) {
            return Ok(Some(self.take(layout)));
        }
        // Rebuilding the result field by field keeps the record above in registers.
        let Some(record) = self.decompress_record()? else { return Ok(None) };
        Ok(Some(Record { ..record }))
    }

    /// Returns the layout of the next record, if it is already decompressed, is valid and has short numbers, and if `takes`
    /// accepts its offset.
    #[inline(always)]
    pub(crate) fn peek_layout(&self, takes: impl FnOnce(i64) -> bool) -> Option<RecordLayout> {
        // A microcontroller has no flash to spare for a second copy of the parser.
        if SMALL || self.has_failed || self.records.left == 0 {
            return None;
        }
        RecordLayout::read(self.decompressor.unread(), &self.records.base, takes)
    }

    /// Takes the record that [`peek_layout`](Self::peek_layout) found.
    #[inline]
    pub(crate) fn take(&mut self, layout: RecordLayout) -> Record<'_> {
        self.records.left = self.records.left.wrapping_sub(1);
        let bytes = self.decompressor.take_record(layout.size());
        layout.record_in(bytes)
    }

    /// Same as [`next_record`](Self::next_record), without trying the fast path.
    fn decompress_record(&mut self) -> Result<Option<Record<'_>>, ReadError> {
        if self.has_failed {
            return Ok(None);
        }
        self.records.next(&mut self.payload, self.decompressor).map_err(|halt| {
            self.has_failed = true;
            halt.into_error(self.payload.end())
        })
    }

    /// The position of the next record in the decompressed bytes.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.decompressor.position()
    }
}

/// The unread records of a batch.
#[derive(Clone)]
pub(super) struct RecordsToCome {
    pub(super) left: usize,
    pub(super) base: Base,
    /// The number that the decompressor gave the payload.
    pub(super) payload: usize,
}

impl RecordsToCome {
    /// Starts a batch, which must have magic 2.
    fn of_batch(batch: &RecordBatch<'_>) -> Result<Self, DecodeError> {
        if batch.magic() < 2 {
            return Err(batch.error(Kind::UnsupportedMagic(batch.magic()), MAGIC_AT));
        }
        Self::new(batch)
    }

    /// Starts a batch. A negative record count is an error.
    #[inline]
    pub(super) fn new(header: &BatchHeader<'_>) -> Result<Self, DecodeError> {
        match usize::try_from(header.records_count().unwrap_or(0)) {
            Ok(left) => {
                Ok(RecordsToCome { left, base: header.fields.map_or(Base::ZERO, HeaderFields::base), payload: 0 })
            }
            Err(_) => Err(header.error(Kind::RecordCount, COUNT_AT)),
        }
    }

    /// Decompresses `input` up to the end of the next record, and returns it. `None` at the end of the payload.
    pub(super) fn next<'x>(
        &mut self,
        input: &mut Input<'_>,
        decompressor: &'x mut Decompressor<'_>,
    ) -> Result<Option<Record<'x>>, Halt<ReadError>> {
        let Some(size) = self.fill(input, decompressor)? else { return Ok(None) };
        let start = decompressor.position();
        match Record::read(decompressor.take_record(size), &self.base) {
            Ok((record, _)) => {
                self.left = self.left.saturating_sub(1);
                Ok(Some(record))
            }
            Err((kind, at)) => Err(fault(kind, start, at)),
        }
    }

    /// Decompresses `input` up to the end of the next record, and returns its size. `None` at the end of the payload.
    #[inline]
    fn fill(
        &self,
        input: &mut Input<'_>,
        decompressor: &mut Decompressor<'_>,
    ) -> Result<Option<usize>, Halt<ReadError>> {
        if !decompressor.has_payload(self.payload) {
            return Err(DecompressError::new(DecompressErrorKind::Interrupted, input.at()).into());
        }
        let start = decompressor.position();
        let mut wanted = 1;
        loop {
            let is_there = decompressor.fill_to(wanted, input).map_err(|halt| halt.map(ReadError::Decompress))?;
            let unread = decompressor.unread();
            if self.left == 0 || unread.is_empty() {
                return if self.left == 0 && !is_there { Ok(None) } else { Err(fault(Kind::RecordCount, start, 0)) };
            }
            match record_size(unread) {
                _ if !is_there => return Err(fault(Kind::InvalidLength, start, 0)),
                Ok((_, size)) if size <= unread.len() => return Ok(Some(size)),
                Ok(_) | Err(Kind::Incomplete) => wanted = needed(unread),
                Err(kind) => return Err(fault(kind, start, 0)),
            }
        }
    }
}

/// An error at byte `at` of the record at position `start` of the decompressed bytes.
fn fault(kind: Kind, start: u64, at: usize) -> Halt<ReadError> {
    let start = usize::try_from(start).unwrap_or(usize::MAX);
    Halt::Error(ReadError::Decompressed(DecodeError::new(kind, at).shifted(start)))
}

show!(RecordReader<'_, '_>, |reader| { left: reader.records.left, decompressor: reader.decompressor });
