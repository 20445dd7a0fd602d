//! Replaces the payload of a batch, to compress or decompress its records.

use super::batch::RecordBatch;
use super::batch_header::{HEADER_LEN, HeaderFields};
use super::build_error::BuildError;
use super::builder::seal;
use crate::checksum::crc32c;
use crate::codec::Codec;
use crate::compression::{CompressError, compress};
use crate::window::fill;

impl<'a> RecordBatch<'a> {
    /// Compresses the records, and writes the batch into `out`. Of the header, only codec, length and checksum change.
    ///
    /// If compression does not make the records shorter, the new batch contains them uncompressed. A buffer with the
    /// [size](super::BatchHeader::size) of this batch is therefore always large enough, whatever the records. The
    /// [codec](super::BatchHeader::codec) of the result says whether they are compressed.
    ///
    /// To use another compressor, or a higher level, see [`with_payload`](Self::with_payload).
    ///
    /// # Errors
    /// - [`BufferTooSmall`](BuildError::BufferTooSmall) with the exact size of the new batch.
    /// - [`Compress`](BuildError::Compress) if the codec is unknown, or a [feature](crate::compression#features) that it needs
    ///   is disabled.
    /// - [`Compressed`](BuildError::Compressed) if this batch is compressed already.
    /// - [`CrcMismatch`](BuildError::CrcMismatch) if the checksum of this batch is wrong.
    /// - [`Magic`](BuildError::Magic) for a batch below magic 2.
    ///
    /// ```
    /// # #[cfg(feature = "lz4")] {
    /// use kafka_view::compression::Codec;
    /// use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
    ///
    /// let (mut scratch, mut out) = ([0; 256], [0; 256]);
    /// let mut builder = RecordBatchBuilder::new(&mut scratch, BatchSettings::default())?;
    /// builder.push(&NewRecord { value: Some(&[b'a'; 150]), ..Default::default() })?;
    /// let plain = builder.finish()?;
    /// let batch = plain.compress(Codec::Lz4, &mut out)?;
    /// assert_eq!((plain.size(), batch.size(), batch.codec()), (220, 95, Codec::Lz4));
    /// // Put batch.as_bytes() into a Produce request.
    /// # }
    /// # Ok::<(), kafka_view::records::BuildError>(())
    /// ```
    pub fn compress<'o>(&self, codec: Codec, out: &'o mut [u8]) -> Result<RecordBatch<'o>, BuildError> {
        let mut header = self.verified_header()?;
        if self.payload_codec() != Codec::None {
            return Err(BuildError::Compressed(self.codec()));
        }
        let plain = self.payload();
        if plain.is_empty() && header.records_count.get() != 0 {
            return Err(BuildError::NoRecords);
        }
        let (codec, len) = match compress(codec, plain, out.get_mut(HEADER_LEN..).unwrap_or_default()) {
            Err(error @ (CompressError::Unavailable(_) | CompressError::OutOfMemory)) => {
                return Err(BuildError::Compress(error));
            }
            Ok(len) | Err(CompressError::BufferTooSmall { needed: len }) if len < plain.len() => (codec, len),
            _ => (Codec::None, plain.len()),
        };
        if codec == Codec::None {
            fill(out.get_mut(HEADER_LEN..).unwrap_or_default(), plain);
        }
        header.set_codec(codec);
        seal(out, HEADER_LEN.saturating_add(len), header, crc32c)
    }

    /// Writes the batch into `out` with a new payload, to compress or decompress its records. Of the header, only codec, length
    /// and checksum change.
    ///
    /// `make` receives the old payload and the space for the new one, and returns the number of bytes written.
    ///
    /// # Errors
    /// - The errors of `make`.
    /// - [`BufferTooSmall`](BuildError::BufferTooSmall) if the header does not fit, or `make` returns more than the available
    ///   space.
    /// - [`NoRecords`](BuildError::NoRecords) if `make` wrote nothing for a batch with records.
    /// - [`TooLarge`](BuildError::TooLarge) above 2^31 - 1 bytes.
    /// - [`CrcMismatch`](BuildError::CrcMismatch) if the checksum of this batch is wrong.
    /// - [`Magic`](BuildError::Magic) for a batch below magic 2.
    /// - [`Compress`](BuildError::Compress) for a codec that Kafka 4.4 does not know.
    ///
    /// ```
    /// use kafka_view::compression::Codec;
    /// use kafka_view::records::{BatchSettings, BuildError, NewRecord, RecordBatchBuilder};
    /// # fn gzip(records: &[u8], room: &mut [u8]) -> usize { room[..3].copy_from_slice(b"abc"); 3 }
    ///
    /// let (mut scratch, mut out) = ([0; 256], [0; 256]);
    /// let mut builder = RecordBatchBuilder::new(&mut scratch, BatchSettings::default())?;
    /// builder.push(&NewRecord { value: Some(&[b'a'; 100]), ..Default::default() })?;
    /// let plain = builder.finish()?;
    /// let batch = plain.with_payload(Codec::Gzip, &mut out, |records, room| Ok::<_, BuildError>(gzip(records, room)))?;
    /// assert_eq!((batch.codec(), batch.size()), (Codec::Gzip, 64));
    /// # Ok::<(), BuildError>(())
    /// ```
    pub fn with_payload<'o, E: From<BuildError>>(
        &self,
        codec: Codec,
        out: &'o mut [u8],
        make: impl FnOnce(&'a [u8], &mut [u8]) -> Result<usize, E>,
    ) -> Result<RecordBatch<'o>, E> {
        self.with_payload_and_crc(codec, out, make, crc32c)
    }

    /// Same as [`with_payload`](Self::with_payload), with your own function for the CRC-32C of the new batch. The original
    /// is verified with [`crc32c()`].
    ///
    /// # Errors
    /// Same as [`with_payload`](Self::with_payload).
    pub fn with_payload_and_crc<'o, E: From<BuildError>>(
        &self,
        codec: Codec,
        out: &'o mut [u8],
        make: impl FnOnce(&'a [u8], &mut [u8]) -> Result<usize, E>,
        crc: impl FnOnce(&[u8]) -> u32,
    ) -> Result<RecordBatch<'o>, E> {
        let mut header = self.verified_header()?;
        if let Codec::Unknown(_) = codec {
            return Err(BuildError::Compress(CompressError::Unavailable(codec)).into());
        }
        let room = out.get_mut(HEADER_LEN..).ok_or(BuildError::BufferTooSmall { needed: HEADER_LEN })?;
        let len = make(self.payload(), room)?;
        if len == 0 && header.records_count.get() != 0 {
            return Err(BuildError::NoRecords.into());
        }
        let size = len.checked_add(HEADER_LEN).ok_or(BuildError::TooLarge)?;
        header.set_codec(codec);
        Ok(seal(out, size, header, crc)?)
    }

    /// The header, unless the batch is damaged. Everything that computes a new checksum over its records starts here.
    pub(super) fn verified_header(&self) -> Result<HeaderFields, BuildError> {
        let header = self.fields.ok_or(BuildError::Magic)?;
        if crc32c(self.crc_bytes()) == header.crc.get() { Ok(*header) } else { Err(BuildError::CrcMismatch) }
    }
}
