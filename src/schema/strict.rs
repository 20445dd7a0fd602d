//! Finds what Kafka accepts but never writes.

use super::{DefaultValue, Event, Field, FieldType, MAX_DEPTH, Names, Path, Schema, Step, Value, Walk};
use crate::error::{DecodeError, FieldId, clamp};
use crate::show::padded;
use crate::varint;
use core::fmt;
use core::iter::FusedIterator;
use heapless::{Deque, Vec};

/// Bytes that decode, but that Kafka never writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Finding {
    /// What is unusual.
    pub kind: FindingKind,
    /// The first byte of the number, length, marker or tag, counted from the start of the body.
    pub offset: u32,
    /// The path to the field. For an unknown tagged field, the path to its struct.
    pub path: Path,
}

/// What Kafka never writes, although its readers accept it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum FindingKind {
    /// A variable-length number with more bytes than necessary: a length, count, tag, size or marker.
    LongVarint,
    /// A negative length other than -1, which is null.
    NegativeLength,
    /// An unusual marker before a nullable struct. Kafka writes 1, or -1 for null. In a tagged field it writes 1, or 0
    /// for null.
    Marker,
    /// A bool that is neither 0 nor 1.
    Bool,
    /// Text that is not valid UTF-8. The offset is that of the first invalid byte.
    InvalidUtf8,
    /// A string above 32767 bytes. Kafka's own classes refuse to write and to read it, although the length could be larger.
    LongString,
    /// A tagged field with a lower tag than the one before (KIP-482).
    TagOrder,
    /// A second tagged field with the same tag. An unknown one is only found right after the first.
    DuplicateTag,
    /// A tag above 2147483646, the largest that Kafka's `RawTaggedFieldWriter` writes.
    HighTag,
    /// A struct with more than 10,000 tagged fields, the most that Kafka 4.4 accepts.
    ManyTags,
    /// A known tagged field with its default value, which Kafka leaves out.
    DefaultTag,
    /// Bytes after the message. Kafka ignores them.
    TrailingBytes,
}

/// Maximum number of tagged fields that Kafka 4.4 accepts in a struct.
const MAX_TAGS: u32 = 10_000;

/// The largest tag that Kafka writes.
const LARGEST_TAG: u32 = i32::MAX.unsigned_abs() - 1;

/// The longest string that Kafka's generated code writes.
const LONGEST_STRING: usize = 0x7fff;

/// The strict check: an iterator over all bytes of a message that Kafka's own serializers would not write, in wire order.
///
/// Like Kafka's readers, decoding accepts several encodings of one value. That matters to code that compares, signs or
/// filters bytes, and unusual bytes are a hint that no Kafka client wrote them.
///
/// An `Err` is the error that decoding returns. It ends the iteration, after all findings before it.
///
/// A message without findings is the one that encoding its value gives. The reverse also holds, except for invalid UTF-8, long
/// strings, and high or many tags, which belong to the value. (Encoding a view copies arrays and unknown tagged fields as they
/// came.) The content of records is not checked.
///
/// The check takes time linear in the length of the message, and no heap. It reads tagged fields once more for each
/// tagged field around them.
///
/// ```
/// use kafka_view::{Decode, messages::header::RequestHeaderView as Header, schema::{FindingKind, Strict}};
///
/// let bytes = [0, 3, 0, 12, 0, 0, 0, 7, 0, 1, b'c', 2, 5, 0, 3, 0x80, 0]; // tags 5 and 3; the size 0 has two bytes
/// let findings: Result<Vec<_>, _> = Strict::new(Header::SCHEMA, Header::NAMES, &bytes, 2)?.collect();
/// let kinds: Vec<_> = findings?.iter().map(|finding| (finding.kind, finding.offset)).collect();
/// assert_eq!(kinds, [(FindingKind::TagOrder, 14), (FindingKind::LongVarint, 15)]);
/// assert!(Header::decode(&bytes, 2).is_ok());
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
#[derive(Clone)]
pub struct Strict<'a> {
    walk: Walk<'a>,
    names: &'static Names,
    /// The tag sections that the walk is inside of, outermost first.
    sections: Vec<Section, MAX_DEPTH>,
    /// What was found in the last step, and not returned yet.
    found: Deque<(FindingKind, u32), MAX_IN_A_STEP>,
    ended: bool,
}

/// A tagged field can have four findings: its order, its tag or its default value, and the length of two varints.
const MAX_IN_A_STEP: usize = 4;

/// The tags of a tag section so far.
#[derive(Clone, Copy, Default)]
struct Section {
    last: Option<u32>,
    /// The tags of known fields, as bits.
    known: u16,
}

impl<'a> Strict<'a> {
    /// A check of a message body that fills `bytes`. The names are needed for the default values.
    ///
    /// # Errors
    /// [`DecodeErrorKind::UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion).
    pub fn new(
        schema: &'static Schema,
        names: &'static Names,
        bytes: &'a [u8],
        version: i16,
    ) -> Result<Self, DecodeError> {
        Ok(Strict {
            walk: Walk::new(schema, bytes, version)?,
            names,
            sections: Vec::new(),
            found: Deque::new(),
            ended: false,
        })
    }

    /// The path to what was checked last, or to what could not be read.
    #[must_use]
    pub fn path(&self) -> Path {
        self.walk.path()
    }

    fn report(&mut self, kind: FindingKind, at: usize) {
        // There is room for all findings of a step.
        let _ = self.found.push_back((kind, clamp(at)));
    }

    fn bytes_from(&self, at: usize) -> &'a [u8] {
        self.walk.bytes.get(at..).unwrap_or(&[])
    }

    fn byte(&self, at: usize) -> u8 {
        self.walk.bytes.get(at).copied().unwrap_or(0)
    }

    fn field(&self, id: Option<FieldId>) -> Option<&'static Field> {
        id.and_then(|id| self.walk.schema.field(id))
    }

    fn check(&mut self, step: &Step<'a>) {
        let at = step.start as usize;
        match step.event {
            Event::BeginStruct { .. } if step.end > step.start => self.check_marker(self.field(step.field), at, 1),
            Event::BeginArray { .. } => self.check_length(at, 4),
            Event::BeginTags { count } => {
                self.check_varint(at);
                if count > MAX_TAGS {
                    self.report(FindingKind::ManyTags, at);
                }
                let _ = self.sections.push(Section::default());
            }
            Event::EndStruct { .. } => _ = self.sections.pop(),
            Event::KnownTag { tag, .. } => self.check_tag(at, tag, true),
            Event::UnknownTag(field) => self.check_tag(at, field.tag, false),
            Event::Value(value) => self.check_value(step, value),
            _ => {}
        }
    }

    /// Checks a varint that the walk has read, and returns where it ends.
    fn check_varint(&mut self, at: usize) -> usize {
        let (_, used) = varint::uvarint(self.bytes_from(at)).unwrap_or((0, 0));
        let end = at.wrapping_add(used);
        // The highest bits come last, so they are only zero if the number is zero or too long.
        if used > 1 && self.byte(end.wrapping_sub(1)) == 0 {
            self.report(FindingKind::LongVarint, at);
        }
        end
    }

    /// Checks a length or a count. `size` is its number of bytes in versions that are not flexible.
    fn check_length(&mut self, at: usize, size: usize) {
        if self.walk.r.flexible {
            self.check_varint(at);
        } else {
            self.check_classic_length(at, size);
        }
    }

    /// Checks a length that is not compact. All bits of -1 are set.
    fn check_classic_length(&mut self, at: usize, size: usize) {
        let length = self.bytes_from(at).get(..size).unwrap_or(&[]);
        if length.first() >= Some(&0x80) && length.iter().any(|byte| *byte != 0xff) {
            self.report(FindingKind::NegativeLength, at);
        }
    }

    /// Checks the marker of a nullable struct. Kafka writes `usual`: 1 if the struct follows, 0 if it is null.
    fn check_marker(&mut self, field: Option<&Field>, at: usize, usual: u8) {
        let is_usual = if field.is_some_and(|field| field.tag().is_some()) {
            self.check_varint(at);
            varint::uvarint(self.bytes_from(at)).is_ok_and(|(marker, _)| marker == u32::from(usual))
        } else {
            // Outside of tagged fields, null is -1.
            self.byte(at) == if usual == 0 { u8::MAX } else { usual }
        };
        if !is_usual {
            self.report(FindingKind::Marker, at);
        }
    }

    fn check_value(&mut self, step: &Step<'a>, value: Value<'a>) {
        let (at, end) = (step.start as usize, step.end as usize);
        let Some(field) = self.field(step.field) else { return };
        match field.field_type() {
            // An array that is null.
            _ if field.is_array() && step.index.is_none() => self.check_length(at, 4),
            FieldType::Struct => self.check_marker(Some(field), at, 0),
            FieldType::Bool if self.byte(at) > 1 => self.report(FindingKind::Bool, at),
            FieldType::String => self.check_length(at, 2),
            FieldType::ClassicString => self.check_classic_length(at, 2),
            FieldType::Bytes | FieldType::Records => self.check_length(at, 4),
            _ => {}
        }
        if let Value::String(text) = value {
            if text.len() > LONGEST_STRING {
                self.report(FindingKind::LongString, at);
            }
            if let Err(error) = text.to_str() {
                let text_at = end.wrapping_sub(text.len());
                self.report(FindingKind::InvalidUtf8, text_at.wrapping_add(error.valid_up_to()));
            }
        }
    }

    /// Checks the tag and the size of a tagged field, and whether it should be there.
    fn check_tag(&mut self, at: usize, tag: u32, is_known: bool) {
        if let Some(section) = self.sections.last_mut() {
            // Known tags are below 16.
            let bit = if is_known { 1u16.checked_shl(tag).unwrap_or(0) } else { 0 };
            let is_duplicate = section.last == Some(tag) || section.known & bit != 0;
            let is_lower = section.last > Some(tag);
            *section = Section { last: Some(tag), known: section.known | bit };
            if is_duplicate {
                self.report(FindingKind::DuplicateTag, at);
            } else if is_lower {
                self.report(FindingKind::TagOrder, at);
            }
        }
        if tag > LARGEST_TAG {
            self.report(FindingKind::HighTag, at);
        }
        if is_known && self.holds_default() {
            self.report(FindingKind::DefaultTag, at);
        }
        let size = self.check_varint(at);
        self.check_varint(size);
    }

    /// Whether the value of the tagged field that comes next is its default.
    fn holds_default(&self) -> bool {
        let mut ahead = self.walk.clone();
        let depth = ahead.levels.len();
        while let Some(Ok(step)) = ahead.next() {
            let default = step.field.and_then(|id| self.names.field_info(id)).map(|info| info.default);
            let is_default = match step.event {
                Event::Value(value) => {
                    let field_type = self.field(step.field).map(Field::field_type);
                    let of_type = |default: DefaultValue| field_type.map(|field_type| default.value(field_type));
                    step.index.is_none() && Some(value) == default.and_then(of_type)
                }
                Event::BeginArray { len } => len == 0 && default == Some(DefaultValue::Zero),
                Event::BeginStruct { .. } => default == Some(DefaultValue::Zero),
                Event::UnknownTag(_) => false,
                _ => true,
            };
            if !is_default {
                return false;
            }
            if ahead.levels.len() == depth {
                return true;
            }
        }
        false
    }
}

impl Iterator for Strict<'_> {
    type Item = Result<Finding, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((kind, offset)) = self.found.pop_front() {
                return Some(Ok(Finding { kind, offset, path: self.path() }));
            }
            if self.ended {
                return None;
            }
            match self.walk.next() {
                Some(Ok(step)) => self.check(&step),
                Some(Err(error)) => {
                    self.ended = true;
                    return Some(Err(error));
                }
                None => {
                    self.ended = true;
                    if !self.walk.rest().is_empty() {
                        self.report(FindingKind::TrailingBytes, self.walk.r.position());
                    }
                }
            }
        }
    }
}

impl FusedIterator for Strict<'_> {}

show!(Strict<'_>, |strict| { walk: strict.walk });

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| write!(f, "{} at byte {}", self.kind, self.offset))
    }
}

impl fmt::Display for FindingKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            FindingKind::LongVarint => "varint longer than it needs to be",
            FindingKind::NegativeLength => "negative length other than -1",
            FindingKind::Marker => "unusual null marker",
            FindingKind::Bool => "bool that is neither 0 nor 1",
            FindingKind::InvalidUtf8 => "text that is not UTF-8",
            FindingKind::LongString => "string longer than 32767 bytes",
            FindingKind::TagOrder => "tagged field out of order",
            FindingKind::DuplicateTag => "duplicate tagged field",
            FindingKind::HighTag => "tag above 2147483646",
            FindingKind::ManyTags => "more than 10000 tagged fields",
            FindingKind::DefaultTag => "tagged field with its default value",
            FindingKind::TrailingBytes => "trailing bytes",
        })
    }
}
