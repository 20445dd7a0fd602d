//! Reads the payload of a batch in chunks, for programs that store records and decode them later.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the batch")]

use super::batch_header::{
    ATTRIBUTES_AT, Base, BatchHeader, CRC_AT, EntryPrefix, HEADER_LEN, HeaderFields, MAGIC, MAGIC_AT,
};
use super::record::Record;
use super::record_fields::Short;
use crate::checksum::Checksum;
use crate::codec::Codec;
use crate::compression::Decompressor;
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use crate::read_error::ReadError;
use crate::window::{Halt, Received, Window};
use crate::wire::SMALL;

/// Reads the payload of one batch from a [`Window`] as bytes, and computes its checksum.
///
/// It does not look for records, so their size does not matter. Store the bytes that you need, and decode them with
/// [`BatchHeader::decode_record`] once the checksum matches.
///
/// ```
/// use kafka_view::Window;
/// use kafka_view::records::{BatchHeader, ChunkedPayload};
///
/// # let received = b"\0\0\0\0\0\0\0\x64\0\0\0\x3e\0\0\0\x07\x02\xac\x43\x92\x70\0\0\0\0\0\0\0\0\0\0\0\0\x03\xe8\
/// #     \0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\x01\
/// #     \x18\0\0\0\x02k\x02v\x02\x02h\x02!";
/// let (header, mut socket) = BatchHeader::decode_prefix(received)?;
/// let (mut memory, mut stored) = ([0; 4], Vec::new());
/// let mut window = Window::new(&mut memory);
/// let mut payload = ChunkedPayload::new(&header);
/// while payload.left() > 0 {
///     match std::io::Read::read(&mut socket, window.space()) {
///         Ok(0) => return Err("the connection was closed".into()),
///         Ok(n) => window.filled(n),
///         Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
///         Err(error) => return Err(error.into()),
///     }
///     stored.extend_from_slice(payload.take(&mut window));
/// }
/// payload.verify_crc()?;
/// let (record, _next_records) = header.decode_record(&stored)?;
/// assert_eq!((record.offset, record.value), (100, Some(&b"v"[..])));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct ChunkedPayload {
    /// The position of the next byte, and the length of the payload.
    at: usize,
    end: usize,
    /// The codec, until the decompressor has been started.
    codec: Option<Codec>,
    stated_crc: u32,
    crc: Checksum,
}

impl ChunkedPayload {
    /// Starts the payload that follows a header of magic 2.
    #[must_use]
    pub fn new(header: &BatchHeader<'_>) -> Self {
        let mut crc = Checksum::crc32c();
        crc.update(header.bytes.get(ATTRIBUTES_AT..HEADER_LEN).unwrap_or_default());
        let end = header.size().saturating_sub(HEADER_LEN);
        ChunkedPayload { at: 0, end, codec: Some(header.payload_codec()), stated_crc: header.crc(), crc }
    }

    /// The number of unread bytes in the payload, whether received or not.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.end - self.at
    }

    /// Takes the payload bytes that are in the window, without decompressing them.
    pub fn take<'x>(&mut self, window: &'x mut Window<'_>) -> &'x [u8] {
        self.advance(self.left(), window)
    }

    /// Returns the next decompressed bytes, or `None` after the last. An empty slice means that the window needs more input.
    ///
    /// Use the decompressor for nothing else until the payload ends. The window must hold a compressed block, as with
    /// [`ChunkedEvents::next_with`](crate::ChunkedEvents::next_with).
    ///
    /// # Errors
    /// [`Decompress`](ReadError::Decompress) or [`WindowTooSmall`](ReadError::WindowTooSmall). Corruption can cause either:
    /// [`take`](Self::take) the rest and verify the checksum to find out.
    pub fn decompress<'x>(
        &mut self,
        window: &mut Window<'_>,
        decompressor: &'x mut Decompressor<'_>,
    ) -> Result<Option<&'x [u8]>, ReadError> {
        if let Some(codec) = self.codec {
            decompressor.start(codec)?;
            self.codec = None;
        }
        let (mut input, _) = window.input(self.at, self.end);
        let result = decompressor.fill_to(1, &mut input);
        self.advance(input.at() - self.at, window);
        match result {
            Ok(has_output) => Ok(has_output.then(|| decompressor.take(usize::MAX))),
            Err(Halt::NeedsInput(needed)) if needed > window.capacity() => Err(ReadError::WindowTooSmall { needed }),
            Err(Halt::NeedsInput(_)) => Ok(Some(&[])),
            Err(Halt::Error(error)) => Err(error.into()),
        }
    }

    /// Verifies the checksum, after the last byte.
    ///
    /// # Errors
    /// [`CrcMismatch`](Kind::CrcMismatch), also if bytes are [`left`](Self::left).
    pub fn verify_crc(&self) -> Result<(), DecodeError> {
        if self.left() == 0 && self.crc.value() == self.stated_crc {
            Ok(())
        } else {
            Err(DecodeError::new(Kind::CrcMismatch, CRC_AT))
        }
    }

    fn advance<'x>(&mut self, n: usize, window: &'x mut Window<'_>) -> &'x [u8] {
        let bytes = window.take(n);
        self.crc.update(bytes);
        self.at += bytes.len();
        bytes
    }
}

show!(ChunkedPayload, |payload| { at, end });

impl<'a> BatchHeader<'a> {
    /// Decodes a header of magic 2 from the front of `bytes`, and returns it with the remaining bytes.
    ///
    /// # Errors
    /// [`Incomplete`](Kind::Incomplete), [`BatchTooSmall`](Kind::BatchTooSmall), or
    /// [`UnsupportedMagic`](Kind::UnsupportedMagic) for any other format.
    #[inline]
    pub fn decode_prefix(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), DecodeError> {
        if let Some(magic) = EntryPrefix::read(bytes, bytes.len())?.magic.filter(|magic| *magic != MAGIC) {
            return Err(DecodeError::new(Kind::UnsupportedMagic(magic), MAGIC_AT));
        }
        match bytes.split_at_checked(HEADER_LEN) {
            Some((header, rest)) => Ok((BatchHeader::new(header, 0), rest)),
            None => Err(DecodeError::cut(bytes.len(), HEADER_LEN)),
        }
    }

    /// Same as [`Record::decode_prefix`], but resolves the offset, timestamp and sequence against this header.
    ///
    /// # Errors
    /// Same as [`Record::decode_prefix`].
    #[inline(always)]
    pub fn decode_record<'r>(&self, bytes: &'r [u8]) -> Result<(Record<'r>, &'r [u8]), DecodeError> {
        let base = self.fields.map_or(Base::ZERO, HeaderFields::base);
        // On a microcontroller, the fast path would take 800 bytes of flash.
        if !SMALL {
            let mut r = Short { bytes, at: 0 };
            if let Some(record) = Record::read_short(&mut r, &base) {
                return Ok((record, bytes.get(r.at..).unwrap_or_default()));
            }
        }
        Record::decode_sized(bytes, &base).map(|(record, size)| (record, bytes.get(size..).unwrap_or_default()))
    }
}
