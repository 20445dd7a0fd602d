//! A record batch, or a message of the older formats.

use super::batch_header::{
    ATTRIBUTES_AT, Base, BatchHeader, COUNT_AT, CRC_AT, HEADER_LEN, HeaderFields, MAGIC_AT, MESSAGE_ATTRIBUTES_AT,
    MESSAGE_CRC_AT,
};
use super::legacy::{self, MessageSet};
use super::record_iter::RecordIter;
use crate::checksum::{crc32, crc32c};
use crate::codec::Codec;
use crate::compression::{DecompressError, DecompressErrorKind, decompress_with_magic};
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use core::ops::Deref;
#[cfg(feature = "alloc")]
use {
    crate::compression::decompress_growing,
    crate::wire::{Buffer, append_with},
    alloc::vec::Vec,
};

/// A record batch of magic 2 (KIP-98), or a message of magic 0 or 1, the older formats.
///
/// It dereferences to its [`BatchHeader`], so the fields in the tables below are methods of a batch. As in Kafka, a message
/// counts as a batch of one record, and a compressed message as a batch of all messages inside it.
///
/// All bytes of the batch are present. Everything else is checked when it is read, so the header is readable even if the
/// checksum, the codec or the records are invalid. [`records`](Self::records), [`records_in`](Self::records_in) and a
/// [`RecordReader`](super::RecordReader) verify the checksum before they return any record.
///
/// | at | size | field of magic 2 | |
/// |---|---|---|---|
/// | 0 | 8 | [`base_offset`](BatchHeader::base_offset) | |
/// | 8 | 4 | [`batch_length`](BatchHeader::batch_length) | number of bytes after this field |
/// | 12 | 4 | [`partition_leader_epoch`](BatchHeader::partition_leader_epoch) | |
/// | 16 | 1 | [`magic`](BatchHeader::magic) | 2 |
/// | 17 | 4 | [`crc`](BatchHeader::crc) | CRC-32C of the bytes after this field |
/// | 21 | 2 | [`attributes`](BatchHeader::attributes) | bits 0 to 2 codec, 3 log append time, 4 transactional, 5 control, 6 delete horizon |
/// | 23 | 4 | [`last_offset_delta`](BatchHeader::last_offset_delta) | |
/// | 27 | 8 | [`base_timestamp`](BatchHeader::base_timestamp) | |
/// | 35 | 8 | [`max_timestamp`](BatchHeader::max_timestamp) | |
/// | 43 | 8 | [`producer_id`](BatchHeader::producer_id) | |
/// | 51 | 2 | [`producer_epoch`](BatchHeader::producer_epoch) | |
/// | 53 | 4 | [`base_sequence`](BatchHeader::base_sequence) | |
/// | 57 | 4 | [`records_count`](BatchHeader::records_count) | |
/// | 61 | | [`payload`](Self::payload) | the records, compressed as a whole or uncompressed |
///
/// | at | size | field of magic 0 and 1 | |
/// |---|---|---|---|
/// | 0 | 8 | [`base_offset`](BatchHeader::base_offset) | offset of the message, or of the last message inside a compressed one |
/// | 8 | 4 | [`batch_length`](BatchHeader::batch_length) | number of bytes after this field |
/// | 12 | 4 | [`crc`](BatchHeader::crc) | CRC-32 of the bytes after this field |
/// | 16 | 1 | [`magic`](BatchHeader::magic) | 0 or 1 |
/// | 17 | 1 | [`attributes`](BatchHeader::attributes) | bits 0 to 2 codec, 3 log append time (magic 1) |
/// | 18 | 8 | [`max_timestamp`](BatchHeader::max_timestamp) | only in magic 1 |
/// | | 4 | key length | negative is null |
/// | | | key | |
/// | | 4 | value length | negative is null |
/// | | | value | in a compressed message the [`payload`](Self::payload): a sequence of messages |
///
/// Batches are equal if their bytes are equal, regardless of where they [start](BatchHeader::start).
#[derive(Clone, Copy)]
pub struct RecordBatch<'a> {
    header: BatchHeader<'a>,
    /// Whether its records are read without verifying the checksum.
    is_assumed_intact: bool,
}

const _: () = assert!(size_of::<RecordBatch<'_>>() <= 5 * size_of::<usize>());

impl<'a> RecordBatch<'a> {
    /// The complete entry in `bytes`, which begins at position `start` of the records field.
    #[inline]
    pub(super) fn new(bytes: &'a [u8], start: usize) -> Self {
        RecordBatch { header: BatchHeader::new(bytes, start), is_assumed_intact: false }
    }

    /// The header, without the records.
    #[must_use]
    pub const fn header(&self) -> BatchHeader<'a> {
        self.header
    }

    /// The whole batch in wire format.
    #[must_use]
    pub const fn as_bytes(&self) -> &'a [u8] {
        self.header.bytes
    }

    /// The records, or the bytes to decompress if the batch is compressed.
    ///
    /// In magic 2 this is everything after the header. In magic 0 and 1 it is the message itself, or the value of a compressed
    /// message, which is empty if it is null or invalid.
    #[must_use]
    pub fn payload(&self) -> &'a [u8] {
        match self.header.fields {
            Some(_) => self.as_bytes().get(HEADER_LEN..).unwrap_or_default(),
            None if self.codec() == Codec::None => self.as_bytes(),
            None => legacy::wrapped(&self.header).unwrap_or_default(),
        }
    }

    /// The bytes covered by the checksum: everything after it.
    #[must_use]
    #[inline]
    pub fn crc_bytes(&self) -> &'a [u8] {
        let at = if self.header.fields.is_some() { ATTRIBUTES_AT } else { MAGIC_AT };
        self.as_bytes().get(at..).unwrap_or_default()
    }

    /// Computes the checksum in one pass over the batch: the [CRC-32C](crc32c()) in magic 2, otherwise the [CRC-32](crc32).
    #[must_use]
    #[inline]
    pub fn compute_crc(&self) -> u32 {
        if self.header.fields.is_some() { crc32c(self.crc_bytes()) } else { crc32(self.crc_bytes()) }
    }

    /// Verifies the checksum in one pass over the batch. Reading the records does that too, so you need this call only for a batch
    /// that you store or forward unread.
    ///
    /// # Errors
    /// [`CrcMismatch`](Kind::CrcMismatch) at the checksum: byte 17 of the batch, or byte 12 below magic 2.
    #[inline]
    pub fn verify_crc(&self) -> Result<(), DecodeError> {
        self.verify_crc_with(|_| self.compute_crc())
    }

    /// Verifies the checksum with your own function, which may use a peripheral. It receives [`crc_bytes`](Self::crc_bytes) and
    /// returns their CRC-32C, or below [magic](BatchHeader::magic) 2 their CRC-32 (IEEE 802.3). Then read the records
    /// through [`assume_intact`](Self::assume_intact).
    ///
    /// # Errors
    /// As [`verify_crc`](Self::verify_crc).
    #[cfg_attr(not(kafka_view_small), inline)]
    pub fn verify_crc_with(&self, crc: impl FnOnce(&[u8]) -> u32) -> Result<(), DecodeError> {
        if crc(self.crc_bytes()) == self.crc() {
            return Ok(());
        }
        let at = if self.header.fields.is_some() { CRC_AT } else { MESSAGE_CRC_AT };
        Err(self.error(Kind::CrcMismatch, at))
    }

    /// Returns the same batch, marked so that reading its records does not verify the checksum. If the batch is damaged,
    /// **the records can be wrong**.
    ///
    /// Use it after you have verified the checksum yourself, or to salvage records from a damaged log. Functions that write a new
    /// checksum, such as [`rebuild`](Self::rebuild), still verify the old one.
    ///
    /// ```
    /// use kafka_view::{DecodeError, records::RecordBatch};
    ///
    /// fn print(batch: RecordBatch<'_>, crc_unit: impl FnOnce(&[u8]) -> u32) -> Result<(), DecodeError> {
    ///     batch.verify_crc_with(crc_unit)?;
    ///     for record in batch.assume_intact().records()? {
    ///         println!("{:?}", record?.value);
    ///     }
    ///     Ok(())
    /// }
    /// ```
    #[must_use]
    #[inline]
    pub const fn assume_intact(self) -> Self {
        RecordBatch { is_assumed_intact: true, ..self }
    }

    /// Verifies the checksum, unless the batch is assumed intact.
    ///
    /// Inlining keeps the CRC's code out of a program that assumes all of its batches intact.
    #[inline(always)]
    pub(super) fn ensure_intact(&self) -> Result<(), DecodeError> {
        if self.is_assumed_intact { Ok(()) } else { self.verify_crc() }
    }

    /// Verifies the checksum, and iterates over the records.
    ///
    /// A batch that compaction has emptied keeps its codec in the attributes, but there is nothing to decompress. Its iterator
    /// is empty, as in Kafka's `DefaultRecordBatch`.
    ///
    /// # Errors
    /// - [`CrcMismatch`](Kind::CrcMismatch), as for [`verify_crc`](Self::verify_crc).
    /// - [`RecordCount`](Kind::RecordCount) at the count, byte 57, if it is negative or exceeds the number of payload bytes.
    /// - [`Compressed`](Kind::Compressed) with the codec, at the attributes: byte 21 of the batch, or byte 17 below magic 2.
    ///   Use [`decompress`](Self::decompress) or a [`RecordReader`](super::RecordReader) for such a batch.
    /// - [`MessageCodec`](Kind::MessageCodec) at the attributes, if a message of magic 0 or 1 names zstd or an unknown codec.
    /// - [`UnexpectedNull`](Kind::UnexpectedNull) at the length of the value, if a compressed message of magic 0 or 1 has a
    ///   null value, and the errors of a record if key and value do not fill it.
    ///
    /// The iterator itself also returns errors: see [`RecordIter`].
    #[inline(always)]
    pub fn records(&self) -> Result<RecordIter<'a>, DecodeError> {
        // A compressed batch only yields an error here, so verifying it is left to `records_in` or `RecordReader`.
        if !self.is_assumed_intact && self.payload_codec() == Codec::None {
            self.verify_crc()?;
        }
        self.plain_records()
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, inline)]
    fn plain_records(&self) -> Result<RecordIter<'a>, DecodeError> {
        let Some(fields) = self.header.fields else { return self.message_records() };
        let codec = self.payload_codec();
        if codec != Codec::None {
            // Decompression cannot fix a negative count.
            if fields.records_count.get() < 0 {
                return Err(self.error(Kind::RecordCount, COUNT_AT));
            }
            return Err(self.error(Kind::Compressed(codec), ATTRIBUTES_AT));
        }
        let payload = self.as_bytes().get(HEADER_LEN..).unwrap_or_default();
        // Both positions are inside the records field, so they cannot wrap.
        records_of(fields, payload, self.start().wrapping_add(HEADER_LEN), self.start().wrapping_add(COUNT_AT))
    }

    /// Decompresses the [payload](Self::payload) into `output`, and returns the written part. The length of `output` is the limit.
    /// An uncompressed payload is copied. Pass the result to [`records_in`](Self::records_in), which verifies the checksum.
    ///
    /// # Errors
    /// Same as [`decompress`](crate::compression::decompress). Offsets count from the start of the payload. If decompression fails
    /// and the batch's checksum is wrong, the error is [`ChecksumMismatch`](DecompressErrorKind::ChecksumMismatch) at 0.
    pub fn decompress<'o>(&self, output: &'o mut [u8]) -> Result<&'o [u8], DecompressError> {
        decompress_with_magic(self.magic(), self.payload_codec(), self.payload(), output)
            .map_err(|error| self.cause_of(error))
    }

    /// Same as [`decompress`](Self::decompress), but appends at most `limit` bytes to `out`, and returns their number. After an
    /// error, `out` is unchanged.
    ///
    /// # Errors
    /// Same as [`append_decompressed`](crate::compression::append_decompressed), and a wrong checksum as for [`decompress`](Self::decompress).
    #[cfg(feature = "alloc")]
    #[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
    pub fn append_decompressed(&self, limit: usize, out: &mut Vec<u8>) -> Result<usize, DecompressError> {
        append_with(out, |out| {
            decompress_growing(self.magic(), self.payload_codec(), self.payload(), &mut Buffer::after(out, limit))
        })
        .map_err(|error| self.cause_of(error))
    }

    /// Damage can cause any error of a codec, and must not pass for a lack of memory or of that codec.
    #[inline(always)]
    fn cause_of(&self, error: DecompressError) -> DecompressError {
        if self.ensure_intact().is_ok() {
            error
        } else {
            DecompressError::new(DecompressErrorKind::ChecksumMismatch, 0)
        }
    }

    /// Verifies the batch's checksum, and iterates over the records in its decompressed [payload](Self::payload), from
    /// [`decompress`](Self::decompress) or another decompressor.
    ///
    /// The iterator borrows only from `decompressed`, and the offsets of its errors count from there.
    ///
    /// The messages inside a compressed message get the offsets and timestamps that Kafka assigns to them. In magic 0, their
    /// offsets are absolute. In magic 1, they are relative, and the last one has the offset of the compressed message. If that
    /// offset is 0, as some producers send it, the relative offsets count from 0. With
    /// [`TimestampType::LogAppend`](super::TimestampType::LogAppend) all have the timestamp of the compressed message. A
    /// truncated last message is dropped.
    ///
    /// # Errors
    /// - [`CrcMismatch`](Kind::CrcMismatch), as for [`verify_crc`](Self::verify_crc). Unlike the other offsets, this one counts
    ///   from the start of the records field.
    /// - [`RecordCount`](Kind::RecordCount) at the end, if the count in the header is negative or exceeds the number of bytes.
    ///   The [iterator](RecordIter) can also return this error at the end.
    /// - [`NoMessages`](Kind::NoMessages) at the end, if a compressed message contains no messages.
    /// - [`WrapperOffset`](Kind::WrapperOffset) at the offset of the last message inside a compressed message of magic 1, if it
    ///   exceeds the offset of the compressed message, unless that is 0.
    /// - [`BatchTooSmall`](Kind::BatchTooSmall) at the length of a message inside a compressed message of magic 1, if it is
    ///   below 14: the last offset is unknown then.
    /// - [`MessageCodec`](Kind::MessageCodec) at 0, if a message of magic 0 or 1 names zstd or an unknown codec.
    ///
    /// ```
    /// # #[cfg(feature = "snappy")] {
    /// # let bytes = b"\0\0\0\0\0\0\0\x64\0\0\0\x40\0\0\0\x07\x02\xb1\xc8\x91\x51\0\x02\0\0\0\0\0\0\0\0\0\0\x03\xe8\
    /// #     \0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\x01\
    /// #     \x0d\x30\x18\0\0\0\x02k\x02v\x02\x02h\x02!";
    /// use kafka_view::{DecodeErrorKind, records::Batches};
    ///
    /// let batch = Batches::new(bytes).next().unwrap()?;
    /// assert!(matches!(batch.records().unwrap_err().kind, DecodeErrorKind::Compressed(_)));
    /// let mut buf = [0; 1000];
    /// for record in batch.records_in(batch.decompress(&mut buf)?)? {
    ///     assert_eq!(record?.key, Some(&b"k"[..]));
    /// }
    /// # }
    /// # Ok::<(), kafka_view::ReadError>(())
    /// ```
    #[inline(always)]
    pub fn records_in<'d>(&self, decompressed: &'d [u8]) -> Result<RecordIter<'d>, DecodeError> {
        self.ensure_intact()?;
        self.decompressed_records(decompressed)
    }

    #[inline]
    fn decompressed_records<'d>(&self, decompressed: &'d [u8]) -> Result<RecordIter<'d>, DecodeError> {
        if let Some(fields) = self.header.fields {
            return records_of(fields, decompressed, 0, decompressed.len());
        }
        if let kind @ Kind::MessageCodec(_) = compressed_message(self.codec()) {
            return Err(DecodeError::new(kind, 0));
        }
        let set = MessageSet::new(decompressed);
        if set.bytes.is_empty() {
            return Err(DecodeError::new(Kind::NoMessages, decompressed.len()));
        }
        let base = set.base(&self.header).map_err(|(kind, at)| DecodeError::new(kind, at))?;
        Ok(RecordIter::of_messages(&set, base, 0))
    }

    // Without inlining, the caller would keep its iterator on the stack instead of in registers, even for magic 2.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, cold)]
    fn message_records(&self) -> Result<RecordIter<'a>, DecodeError> {
        let codec = self.codec();
        if codec == Codec::None {
            return Ok(RecordIter::of_messages(&MessageSet::new(self.as_bytes()), Base::ZERO, self.start()));
        }
        let (kind, at) = match legacy::wrapped(&self.header) {
            Ok(_) => (compressed_message(codec), MESSAGE_ATTRIBUTES_AT),
            Err(fault) => fault,
        };
        Err(self.error(kind, at))
    }
}

/// What to return for a compressed message of magic 0 or 1 in place of its records. These formats do not have all codecs.
pub(super) const fn compressed_message(codec: Codec) -> Kind {
    match codec {
        Codec::Zstd | Codec::Unknown(_) => Kind::MessageCodec(codec),
        _ => Kind::Compressed(codec),
    }
}

/// The records of a batch of magic 2, whose payload begins at position `start`. An incorrect count is reported at `count_at`.
#[inline]
fn records_of<'p>(
    header: &HeaderFields,
    payload: &'p [u8],
    start: usize,
    count_at: usize,
) -> Result<RecordIter<'p>, DecodeError> {
    match usize::try_from(header.records_count.get()) {
        Ok(count) if count <= payload.len() => Ok(RecordIter::new(payload, count, header.base(), start, count_at)),
        _ => Err(DecodeError::new(Kind::RecordCount, count_at)),
    }
}

impl PartialEq for RecordBatch<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.header == other.header
    }
}

impl Eq for RecordBatch<'_> {}

impl<'a> Deref for RecordBatch<'a> {
    type Target = BatchHeader<'a>;

    fn deref(&self) -> &BatchHeader<'a> {
        &self.header
    }
}

show!(RecordBatch<'_>, |batch| { header });
