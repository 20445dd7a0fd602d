//! The structs of a message, and the parts in which `Events` reads them.

use super::visitor::{Debug, FieldValue, Fields, Visit, Visitor};
use crate::error::clamp;
use crate::schema::{Field, FieldType, StructInfo};
use crate::show::debug_struct;
use crate::wire::{FlatLayout, Read, Reader, SMALL, TaggedFields};
use core::{fmt, ops::Range};

/// A struct of a message in an event of [`Events`](crate::Events): the whole struct, or the fields since its last event.
///
/// A part has a method for each field of the struct, with the field's name. It returns `None` if the event does not have the
/// field. For an array of structs it returns the number of elements, which follow as events. For a nullable field, `Some(None)`
/// is null. A field that the version lacks has its default, as in a view.
///
/// [`ChunkedEvents`](crate::ChunkedEvents) returns the content of bytes and records on its own, so no part has such a field
/// unless it is empty or null.
///
/// ```
/// use kafka_view::messages::metadata::{MetadataResponseEvent, MetadataResponseView};
/// use kafka_view::{ErrorCode, Events};
///
/// # let body = b"\0\0\0\0\0\0\0\x01\0\0\0\x01\0\x05\0\x01t\0\0\0\0\x01\0\x05\0\0\0\0\xff\xff\xff\xff\0\0\0\0\0\0\0\0";
/// let mut error = None;
/// for event in Events::<MetadataResponseView>::new(body, 1)? {
///     if let MetadataResponseEvent::MetadataResponseTopic(topic) = event? {
///         // A topic with partitions has two events. The second one, after the partitions, has no error code.
///         error = topic.error_code().or(error);
///     }
/// }
/// assert_eq!(error, Some(ErrorCode::LEADER_NOT_AVAILABLE));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
#[derive(Clone, Copy, PartialEq)]
pub struct Part<V> {
    pub(crate) fields: V,
    /// The first field that it has, and the one after the last.
    first: u8,
    end: u8,
}

/// The end of a part that ends its struct.
const END: u8 = u8::MAX;

/// The numbers of all fields.
const ALL: Range<u8> = 0..END;

impl<'a, V: MessageStruct<'a>> Part<V> {
    /// Whether the struct starts with this part.
    #[must_use]
    #[inline]
    pub const fn is_start(&self) -> bool {
        self.first == 0
    }

    /// Whether the struct ends with this part.
    #[must_use]
    #[inline]
    pub const fn is_end(&self) -> bool {
        self.end == END
    }

    /// The view of the struct if this part has all of its fields.
    ///
    /// Structs without arrays of structs always have all of them; with [`ChunkedEvents`](crate::ChunkedEvents), only those
    /// without bytes and records, too.
    #[must_use]
    #[inline]
    pub fn whole(&self) -> Option<V> {
        (self.is_start() && self.is_end()).then_some(self.fields)
    }

    /// The tagged fields that the schema does not know in this version. They are at the end of the struct.
    #[must_use]
    pub fn unknown_tagged_fields(&self) -> Option<TaggedFields<'a>> {
        self.is_end().then(|| self.fields.unknown())
    }
}

/// Whether a part has the field with this number. A function compiles faster than one more method of `Part`, to which
/// every struct adds its own.
#[inline]
pub(crate) fn has_field<'a, V: MessageStruct<'a>>(part: &Part<V>, number: u8) -> bool {
    !V::HAS_PARTS || part.first <= number && number < part.end
}

/// Shows the fields that the part has, as a struct of its own.
impl<'a, V: MessageStruct<'a>> Visit for Part<V> {
    fn visit(&self, version: i16, visitor: &mut dyn Visitor) {
        visit(&self.fields, self.first..self.end, version, visitor);
    }
}

impl<'a, V: MessageStruct<'a>> fmt::Debug for Part<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug(&self.fields, self.first..self.end, f)
    }
}

#[cfg(feature = "defmt")]
impl<'a, V: MessageStruct<'a>> defmt::Format for Part<V> {
    fn format(&self, f: defmt::Formatter<'_>) {
        self.fields.format_part(self.first, self.end, f);
    }
}

/// The view of a struct of a message. Only the macro implements it.
pub trait MessageStruct<'a>: StructId + Copy + Default {
    /// Its fields, the tagged ones last.
    const FIELDS: &'static [Field];
    /// Whether `Events` may read it in parts.
    const HAS_PARTS: bool = has_parts(Self::FIELDS);
    /// Kafka's name of the struct, its documentation, and those of its fields.
    const INFO: &'static StructInfo;
    /// The Rust names of the view and its fields, with spaces between them.
    const RUST_NAMES: &'static str;

    /// Reads the fields from number `first` on, up to the next field at which the `MODE` ends a part, or the end of the struct.
    fn read_part<const MODE: u8>(r: &mut Reader<'a>, first: u8) -> (Part<Self>, PartEnd);

    /// Lends the fields to a function.
    fn with_fields(&self, then: &mut dyn FnMut(&Fields<'_>));

    /// The tagged fields that the schema does not know.
    fn unknown(&self) -> TaggedFields<'a>;

    /// Prints the fields from number `first` up to before `end`.
    #[cfg(feature = "defmt")]
    fn format_part(&self, first: u8, end: u8, f: defmt::Formatter<'_>);
}

/// The number of a struct in its message.
pub trait StructId {
    /// The number; 0 is the message itself.
    const STRUCT_ID: u8;
}

impl<'a, T: MessageStruct<'a>> Read<'a> for T {
    const FLAT: Option<FlatLayout> = Field::flat_layout(T::FIELDS);

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, inline)]
    fn read(r: &mut Reader<'a>) -> Self {
        T::read_part::<WHOLE>(r, 0).0.fields
    }
}

/// The events of a message: reads the next part of the struct number `struct_id`.
pub trait ReadEvent<'a>: Sized {
    /// See [`MessageStruct::read_part`].
    fn read_event<const MODE: u8>(struct_id: u8, first: u8, r: &mut Reader<'a>) -> (Self, PartEnd);
}

/// Whether `Events` may stop at one of these fields: an array of structs or of `int8`, bytes or records.
const fn has_parts(fields: &[Field]) -> bool {
    let mut fields = fields;
    while let [field, rest @ ..] = fields {
        fields = rest;
        let stops = match field.field_type() {
            FieldType::Struct | FieldType::Int8 => field.is_array(),
            FieldType::Bytes | FieldType::Records => !field.is_array(),
            _ => false,
        };
        if stops && field.tag().is_none() {
            return true;
        }
    }
    false
}

impl<'a, V: MessageStruct<'a>> Visit for V {
    fn visit(&self, version: i16, visitor: &mut dyn Visitor) {
        visit(self, ALL, version, visitor);
    }
}

impl<'a, V: MessageStruct<'a>> FieldValue for V {
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug(self, ALL, f)
    }
}

/// Shows fields of a view to a visitor, chosen by their numbers.
fn visit<'a, V: MessageStruct<'a>>(view: &V, numbers: Range<u8>, version: i16, visitor: &mut dyn Visitor) {
    visit_fields(&|then| view.with_fields(then), (V::FIELDS, V::INFO), view.unknown(), numbers, version, visitor);
}

/// Prints fields of a view, chosen by their numbers.
fn debug<'a, V: MessageStruct<'a>>(view: &V, numbers: Range<u8>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    debug_part(&|then| view.with_fields(then), V::RUST_NAMES, view.unknown(), numbers, f)
}

/// [`MessageStruct::with_fields`] of a view. All views share the functions that take it.
type WithFields<'v> = &'v dyn Fn(&mut dyn FnMut(&Fields<'_>));

fn visit_fields(
    with_fields: WithFields<'_>,
    (facts, info): (&[Field], &StructInfo),
    unknown: TaggedFields<'_>,
    numbers: Range<u8>,
    version: i16,
    visitor: &mut dyn Visitor,
) {
    visitor.begin_struct(info.name);
    with_fields(&mut |fields| {
        for (((facts, info), (field, is_shown)), number) in facts.iter().zip(info.fields).zip(fields).zip(0..) {
            if *is_shown && numbers.contains(&number) && facts.is_in(version) {
                visitor.field(info.name, facts.field_type());
                if let Some(kind) = info.secret {
                    visitor.secret(kind);
                }
                field.visit(version, visitor);
            }
        }
    });
    if numbers.end == END && !unknown.is_empty() {
        visitor.unknown_tagged_fields(unknown);
    }
    visitor.end_struct();
}

fn debug_part(
    with_fields: WithFields<'_>,
    names: &str,
    unknown: TaggedFields<'_>,
    numbers: Range<u8>,
    f: &mut fmt::Formatter<'_>,
) -> fmt::Result {
    let mut result = Ok(());
    with_fields(&mut |fields| {
        result = debug_struct(f, names, |shown, names| {
            for ((name, (field, _)), number) in names.zip(fields).zip(0..) {
                if numbers.contains(&number) {
                    shown.field(name, &Debug(*field));
                }
            }
            if numbers.end == END {
                shown.field("unknown_tagged_fields", &unknown);
            }
        });
    });
    result
}

/// Reads a struct in one part.
pub const WHOLE: u8 = 0;
/// Ends a part at each array of structs that has elements, so that these can be read one by one.
pub const IN_PARTS: u8 = 1;
/// Also ends a part at bytes and records that are not empty: the reader has a moving window, which may be smaller than they
/// are.
pub const CHUNKED: u8 = 2;
/// Also ends a part at an array of `int8`, whose elements then follow as bytes. A member may send thousands of acknowledgement types.
pub const STREAMED: u8 = 3;

/// Whether a mode reads from a moving window.
pub(crate) const fn is_chunked(mode: u8) -> bool {
    matches!(mode, CHUNKED | STREAMED)
}

/// Where a part of a struct ended, and what comes next.
#[derive(Clone, Copy, Debug)]
pub struct PartEnd {
    /// The number of the next field, or 0 at the end of the struct.
    pub next_field: u8,
    /// What comes before that field. At the end of the struct, it is an empty array.
    pub(crate) content: FieldContent,
    /// The ID of the elements, if the content is an array of structs.
    pub struct_id: u8,
    /// The number of elements, or of bytes.
    pub count: u32,
}

/// The content of the field at which a part ends.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FieldContent {
    Structs,
    Bytes,
    Records,
}

impl FieldContent {
    /// Whether the content follows in pieces, rather than as events.
    pub(crate) fn is_payload(self) -> bool {
        matches!(self, Self::Bytes | Self::Records)
    }
}

/// Tracks the part while the fields of a struct are read in order. Fields are numbered from 0.
pub struct PartReader {
    /// Whether the next field belongs to the part.
    pub is_reading: bool,
    first: u8,
    // The fields of `PartEnd`. One by one, they stay in registers.
    next_field: u8,
    content: FieldContent,
    struct_id: u8,
    count: u32,
}

impl PartReader {
    #[inline]
    pub(crate) fn new(first: u8, has_stops: bool) -> Self {
        // A struct without stops has one part, as the compiler sees here. It then removes all tests of `is_reading`.
        let first = if has_stops { first } else { 0 };
        PartReader {
            is_reading: first == 0,
            first,
            next_field: 0,
            content: FieldContent::Structs,
            struct_id: 0,
            count: 0,
        }
    }

    inline_on_hosts! {
        /// Reads the count of a field at which the part ends unless the count is 0. `None` is null.
        pub(crate) fn stop_at<const MODE: u8>(
            &mut self,
            r: &mut Reader<'_>,
            number: u8,
            is_nullable: bool,
            content: FieldContent,
            struct_id: u8,
        ) -> Option<u32> {
            // In chunks, only the beginning of the elements may be in the buffer yet.
            let count = if const { !is_chunked(MODE) } {
                r.count(is_nullable)
            } else if SMALL {
                r.long_length(is_nullable).map(clamp) // the inlined fast path would cost 90 bytes of flash
            } else {
                r.records_length(is_nullable).map(clamp)
            };
            if let Some(count @ 1..) = count {
                self.next_field = number.wrapping_add(1);
                self.content = content;
                self.struct_id = struct_id;
                self.count = count;
            }
            count
        }
    }

    inline_on_hosts! {
        /// Moves on from a field at which a part may end.
        pub(crate) fn pass_stop(&mut self, number: u8) {
            self.is_reading = self.first <= number.wrapping_add(1) && self.next_field == 0;
        }
    }

    /// Makes a part of what was read.
    #[inline]
    pub(crate) fn finish<V>(self, fields: V) -> (Part<V>, PartEnd) {
        let PartReader { first, next_field, content, struct_id, count, .. } = self;
        let end = match next_field {
            0 => END,
            _ if content.is_payload() => next_field.wrapping_sub(1),
            _ => next_field,
        };
        (Part { fields, first, end }, PartEnd { next_field, content, struct_id, count })
    }
}
