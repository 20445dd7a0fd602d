//! Errors of decoding and encoding.

use crate::show::padded;
use core::fmt;

/// Why decoding failed, and at which byte.
///
/// It takes 12 bytes and has no field names. [`named`](Self::named) adds the path of the field.
///
/// ```
/// use kafka_view::{Decode, DecodeErrorKind, messages::offset_fetch::OffsetFetchResponseView};
///
/// let error = OffsetFetchResponseView::decode(&[0, 0, 0, 0, 2, 4, b'g'], 9).unwrap_err();
/// assert_eq!(error.kind, DecodeErrorKind::Incomplete);
/// assert_eq!((error.offset, error.missing), (7, 2)); // the string that starts with "g" has three bytes
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct DecodeError {
    /// What is wrong.
    pub kind: DecodeErrorKind,
    /// The offset of the invalid number, length or marker in the input. If the input ended too early, this is its end.
    pub offset: u32,
    /// For [`Incomplete`](DecodeErrorKind::Incomplete), the minimum number of bytes that must follow. For
    /// [`FrameTooLarge`](DecodeErrorKind::FrameTooLarge), the [frame's length](Self::frame_len). Otherwise 0.
    pub missing: u32,
}

/// What is wrong with the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum DecodeErrorKind {
    /// The input ended too early: more bytes may make it valid. With any other kind, more bytes cannot help.
    Incomplete,
    /// A variable-length number that is too long, or that does not fit its type.
    InvalidVarint,
    /// A length or count that is negative in a non-nullable field, above 2^31 - 1, or too large for the data around it.
    InvalidLength,
    /// Null in a field that cannot be null in this version.
    UnexpectedNull,
    /// A tagged field whose value is shorter or longer than the size before it.
    TagSize,
    /// There are bytes after the value. [`decode_prefix`](crate::Decode::decode_prefix) returns them instead.
    TrailingBytes,
    /// The message does not have this version, or the API is unknown.
    UnsupportedVersion,
    /// A frame with a negative length.
    NegativeFrame,
    /// A frame that is too small for its content.
    FrameTooSmall,
    /// A frame above the caller's limit. [`DecodeError::frame_len`] returns its length.
    FrameTooLarge,
    /// A record batch or old message that is shorter than its header.
    BatchTooSmall,
    /// A record batch or old message in an unknown format.
    UnsupportedMagic(i8),
    /// A record batch whose bytes do not match its checksum.
    CrcMismatch,
    /// A record batch whose header has the wrong record count.
    RecordCount,
    /// A record whose content is shorter or longer than the length before it.
    RecordSize,
    /// The records are compressed. The header of the batch can be read, and the payload can be decompressed.
    Compressed(crate::codec::Codec),
    /// A message of magic 0 or 1 with a codec that these formats do not have: zstd, or an unknown one.
    MessageCodec(crate::codec::Codec),
    /// A compressed message without messages inside it.
    NoMessages,
    /// A compressed message inside another compressed message.
    NestedCompression,
    /// A compressed message with a lower offset than the last message inside it.
    WrapperOffset,
    /// A control record whose key is too short for a type, or has a negative version.
    ControlKey,
    /// A valid message identifies a topic by its ID, but the selection has [`TopicName`](crate::schema::Entity::TopicName) without
    /// [`TopicId`](crate::schema::Entity::TopicId). A rule on names would miss that topic. If you only rename or observe, select
    /// [`UncheckedTopicId`](crate::schema::Entity::UncheckedTopicId).
    UnselectedTopicId,
}

impl DecodeError {
    pub(crate) const fn new(kind: DecodeErrorKind, offset: usize) -> Self {
        DecodeError { kind, offset: clamp(offset), missing: 0 }
    }

    #[inline]
    pub(crate) const fn incomplete(offset: usize, missing: usize) -> Self {
        DecodeError { kind: DecodeErrorKind::Incomplete, offset: clamp(offset), missing: clamp(missing) }
    }

    /// The error for input of `len` bytes that needs at least `needed`.
    #[inline]
    pub(crate) const fn cut(len: usize, needed: usize) -> Self {
        Self::incomplete(len, needed.saturating_sub(len))
    }

    /// The error for a frame with `len` bytes after its length prefix.
    pub(crate) const fn frame_too_large(len: usize) -> Self {
        DecodeError { kind: DecodeErrorKind::FrameTooLarge, offset: 0, missing: clamp(len) }
    }

    /// The length of a frame that is [above the limit](DecodeErrorKind::FrameTooLarge), or `None` for any other error. Like the
    /// limit, it excludes the length prefix.
    #[must_use]
    pub const fn frame_len(&self) -> Option<usize> {
        if matches!(self.kind, DecodeErrorKind::FrameTooLarge) { Some(self.missing as usize) } else { None }
    }

    /// Whether more bytes at the end of the input may help.
    #[must_use]
    pub const fn is_incomplete(&self) -> bool {
        matches!(self.kind, DecodeErrorKind::Incomplete)
    }

    /// The same error for a larger buffer, in which the input starts at `start`.
    #[must_use]
    #[inline]
    pub const fn shifted(self, start: usize) -> Self {
        DecodeError { offset: self.offset.saturating_add(clamp(start)), ..self }
    }

    /// The same error for input that cannot grow: `Incomplete` becomes `InvalidLength`.
    pub(crate) const fn closed(self) -> Self {
        match self.kind {
            DecodeErrorKind::Incomplete => DecodeError { kind: DecodeErrorKind::InvalidLength, missing: 0, ..self },
            _ => self,
        }
    }

    /// The same error for the value of a tagged field: too few or too many bytes become `TagSize`.
    pub(crate) const fn in_tagged_field(self) -> Self {
        match self.kind {
            DecodeErrorKind::Incomplete | DecodeErrorKind::TrailingBytes => {
                DecodeError { kind: DecodeErrorKind::TagSize, missing: 0, ..self }
            }
            _ => self,
        }
    }
}

/// Converts an offset or a length to 32 bits, the width of Kafka's lengths. Larger numbers become the largest.
#[expect(clippy::cast_possible_truncation, reason = "the value was compared with the limit")]
pub(crate) const fn clamp(n: usize) -> u32 {
    if n > u32::MAX as usize { u32::MAX } else { n as u32 }
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            write!(f, "{} at byte {}", self.kind, self.offset)?;
            if let Some(len) = self.frame_len() {
                return write!(f, ": its length is {len} bytes");
            }
            match self.missing {
                0 => Ok(()),
                1 => f.write_str(": needs at least 1 more byte"),
                n => write!(f, ": needs at least {n} more bytes"),
            }
        })
    }
}

impl fmt::Display for DecodeErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            f.write_str(match self {
                DecodeErrorKind::Incomplete => "incomplete",
                DecodeErrorKind::InvalidVarint => "invalid varint",
                DecodeErrorKind::InvalidLength => "invalid length",
                DecodeErrorKind::UnexpectedNull => "unexpected null",
                DecodeErrorKind::TagSize => "tagged field differs from its declared size",
                DecodeErrorKind::TrailingBytes => "trailing bytes",
                DecodeErrorKind::UnsupportedVersion => "unsupported version",
                DecodeErrorKind::NegativeFrame => "negative frame length",
                DecodeErrorKind::FrameTooSmall => "frame too small",
                DecodeErrorKind::FrameTooLarge => "frame above the limit",
                DecodeErrorKind::BatchTooSmall => "record batch too small for its header",
                DecodeErrorKind::CrcMismatch => "checksum mismatch",
                DecodeErrorKind::RecordCount => "record count does not match the records",
                DecodeErrorKind::RecordSize => "record differs from its declared length",
                DecodeErrorKind::NoMessages => "compressed message without messages inside it",
                DecodeErrorKind::NestedCompression => "compressed message inside another compressed message",
                DecodeErrorKind::WrapperOffset => {
                    "compressed message with a lower offset than the last message inside it"
                }
                DecodeErrorKind::ControlKey => "invalid key of a control record",
                DecodeErrorKind::UnselectedTopicId => {
                    "unselected topic ID (select Entity::TopicId to check it; to only rename or observe, select Entity::UncheckedTopicId, as Entity::RENAMING does)"
                }
                DecodeErrorKind::UnsupportedMagic(magic) => {
                    return write!(f, "unsupported record format (magic {magic})");
                }
                DecodeErrorKind::Compressed(codec) => return write!(f, "records are compressed with {codec}"),
                DecodeErrorKind::MessageCodec(codec) => {
                    return write!(f, "messages of magic 0 and 1 cannot be compressed with {codec}");
                }
            })
        })
    }
}

impl core::error::Error for DecodeError {}

/// A field of a message, as two numbers of its [`Schema`](crate::Schema). [`Names::field`](crate::schema::Names::field)
/// returns the names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct FieldId {
    /// The ID of the struct. The message itself is struct 0.
    pub struct_id: u8,
    /// The index of the field in the struct.
    pub field: u8,
}

/// Why a value could not be encoded.
///
/// It has the numbers of the field. [`named`](Self::named) adds its name.
///
/// ```
/// use kafka_view::{Encode, EncodeErrorKind, messages::share_fetch::ShareFetchRequest};
///
/// let request = ShareFetchRequest { max_records: 500, ..Default::default() };
/// let error = request.encode(0, &mut [0; 64]).unwrap_err(); // version 0 has no such limit
/// assert_eq!(error.kind, EncodeErrorKind::FieldNotInVersion);
/// assert_eq!(ShareFetchRequest::NAMES.field(error.field), Some(("ShareFetchRequest", "MaxRecords")));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct EncodeError {
    /// What is wrong.
    pub kind: EncodeErrorKind,
    /// The field that is wrong; the first field of the message if the error is not about a field.
    pub field: FieldId,
    /// The number of bytes before the error, as if the buffer were large enough.
    pub offset: u32,
}

/// What is wrong with a value or its buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum EncodeErrorKind {
    /// The buffer is smaller than the message.
    BufferTooSmall {
        /// The exact length of the message in bytes.
        needed: usize,
    },
    /// The message does not have this version.
    UnsupportedVersion,
    /// A value other than the default, in a version without the field. Only ignorable fields are dropped instead, and only if
    /// the message still identifies its topics, reports its errors and has the same effect.
    FieldNotInVersion,
    /// Null in a field that cannot be null in this version.
    NullNotInVersion,
    /// A string above 32767 bytes in a version with 16-bit lengths, or any length above 2^31 - 1.
    TooLong,
    /// The changes to a frame do not fit into the length that a [`PaddedRewrite`](crate::rewrite::PaddedRewrite) has announced.
    GrowthExceeded,
    /// A [`PaddedRewrite`](crate::rewrite::PaddedRewrite) cannot remove an element, because the count may already have been sent.
    NotRemovable,
    /// An unknown tagged field with the tag of a known one. Readers would take it for the known one.
    TagCollision,
    /// Unknown tagged fields that are not in ascending order of their tags (KIP-482).
    TagOrder,
    /// Unknown tagged fields in a version without tagged fields.
    TagsNotInVersion,
    /// A value that does not have the type of the field, or does not fit it. Only untyped values can have this error.
    WrongType,
    /// The iterator or closure of an [array](crate::Items#generated-elements) yielded different elements than in an earlier run,
    /// so a count or size would have been wrong.
    ElementsChanged,
    /// A Produce, ShareFetch or ShareAcknowledge request lists a partition twice, in the same entry of its topic or in another
    /// one. Kafka would ignore the records or acknowledgements of the earlier one, and usually report success.
    ///
    /// Topics are compared by name up to Produce 12, and otherwise by ID. A request is not checked if its array of topics is a
    /// view's array, even if [`encode_with`](crate::Array::encode_with) changes it. To skip the check, use
    /// [`UncheckedPartitions`](crate::UncheckedPartitions).
    DuplicatePartition,
    /// A request has more than 10,000 partitions or topic entries, which is too many to check for a
    /// [`DuplicatePartition`](Self::DuplicatePartition). The limit does not apply to a single topic entry whose partitions ascend.
    ///
    /// Split the request, or rule out repeats yourself and encode it as [`UncheckedPartitions`](crate::UncheckedPartitions).
    TooManyPartitions,
}

impl EncodeError {
    /// The size that the buffer needs, if it was too small.
    #[must_use]
    pub const fn needed(&self) -> Option<usize> {
        if let EncodeErrorKind::BufferTooSmall { needed } = self.kind { Some(needed) } else { None }
    }

    pub(crate) const fn unsupported_version() -> Self {
        EncodeError { kind: EncodeErrorKind::UnsupportedVersion, field: FieldId { struct_id: 0, field: 0 }, offset: 0 }
    }
}

impl fmt::Display for EncodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self.kind {
            EncodeErrorKind::BufferTooSmall { .. }
            | EncodeErrorKind::UnsupportedVersion
            | EncodeErrorKind::GrowthExceeded => write!(f, "{}", self.kind),
            kind => {
                write!(f, "{kind} (struct {}, field {}, byte {})", self.field.struct_id, self.field.field, self.offset)
            }
        })
    }
}

impl fmt::Display for EncodeErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            f.write_str(match self {
                EncodeErrorKind::UnsupportedVersion => "unsupported version",
                EncodeErrorKind::FieldNotInVersion => {
                    "this version does not have the field, and the value is not the default"
                }
                EncodeErrorKind::NullNotInVersion => "null is not allowed in this version",
                EncodeErrorKind::TooLong => "too long for its length field",
                EncodeErrorKind::GrowthExceeded => "the changes exceed the announced length of the frame",
                EncodeErrorKind::NotRemovable => "elements cannot be removed from a padded frame",
                EncodeErrorKind::TagCollision => "an unknown tagged field has the tag of a known one",
                EncodeErrorKind::TagOrder => "unknown tagged fields are not in ascending order",
                EncodeErrorKind::TagsNotInVersion => "this version does not have tagged fields",
                EncodeErrorKind::WrongType => "value does not fit the field's type",
                EncodeErrorKind::ElementsChanged => "data changed during encoding",
                EncodeErrorKind::DuplicatePartition => "a partition is listed twice",
                EncodeErrorKind::TooManyPartitions => {
                    "too many partitions to check for repeats: split the request, or use UncheckedPartitions"
                }
                EncodeErrorKind::BufferTooSmall { needed } => {
                    return write!(f, "buffer too small: {needed} bytes are needed");
                }
            })
        })
    }
}

impl core::error::Error for EncodeError {}
