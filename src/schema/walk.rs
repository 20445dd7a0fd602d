//! Decodes any message step by step, guided by its schema.

use super::limits::MAX_LEVELS;
use super::value::DebugValue;
use super::{Field, FieldType, Schema, Value, tag};
use crate::error::{DecodeError, DecodeErrorKind as Kind, FieldId, clamp};
use crate::show::debug_fields;
use crate::wire::{Read, Reader, Records, Str, TaggedField, Uuid};
use core::fmt;
use core::iter::FusedIterator;
use heapless::Vec;

/// What a [`Walk`] finds next in a message.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Event<'a> {
    /// A struct begins. [`Step::field`] is `None` for the message itself. The bytes are the null marker, if there is one.
    BeginStruct {
        /// The ID of the struct.
        struct_id: u8,
    },
    /// A struct ends.
    EndStruct {
        /// The ID of the struct.
        struct_id: u8,
    },
    /// An array begins. The bytes are its count.
    BeginArray {
        /// The number of elements.
        len: u32,
    },
    /// An array ends.
    EndArray,
    /// A field or an array element that is no struct. The bytes are its length, if it has one, and its content.
    Value(Value<'a>),
    /// The tag section of the innermost struct begins. The bytes are its count.
    BeginTags {
        /// The number of tagged fields.
        count: u32,
    },
    /// A tagged field of the schema begins. The bytes are its tag and its size; the value comes next.
    KnownTag {
        /// The tag.
        tag: u32,
        /// The size of the value in bytes.
        size: u32,
    },
    /// A tagged field that the schema does not have. The bytes are its tag, its size and its content.
    UnknownTag(TaggedField<'a>),
}

/// An event and its place in the message.
#[derive(Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Step<'a> {
    /// What was found.
    pub event: Event<'a>,
    /// The field that the event belongs to; `None` for the message itself.
    pub field: Option<FieldId>,
    /// The index in the array, if the event is about an element.
    pub index: Option<u32>,
    /// The first byte, counted from the start of the body.
    pub start: u32,
    /// The byte after the last.
    pub end: u32,
    /// Whether the event is a string or bytes that may hold a [credential](super::Secret).
    pub is_secret: bool,
}

impl<'a> Step<'a> {
    /// Returns the event's value for a log, if it has one. It prints strings and bytes, but only the length of a secret.
    #[must_use]
    pub fn debug_value(&self) -> Option<impl fmt::Debug + use<'a>> {
        let Event::Value(value) = self.event else { return None };
        Some(DebugValue { value, is_secret: self.is_secret })
    }
}

impl fmt::Debug for Step<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let print = |event: &dyn fmt::Debug, f: &mut fmt::Formatter<'_>| {
            let values: [&dyn fmt::Debug; 6] =
                [event, &self.field, &self.index, &self.start, &self.end, &self.is_secret];
            debug_fields(f, "Step event field index start end is_secret", &values)
        };
        match self.debug_value() {
            Some(value) => print(&format_args!("Value({value:?})"), f),
            None => print(&self.event, f),
        }
    }
}

/// Decodes any message by its schema: an iterator over its structs, arrays, values and tagged fields, in wire order.
///
/// It accepts what the views accept. An error ends it, and everything before the error is valid.
///
/// ```
/// use kafka_view::{Decode, messages::header::RequestHeaderView, schema::{Event, Value, Walk}};
///
/// let bytes = [0, 78, 0, 1, 0, 0, 0, 7, 0, 1, b'c', 0];
/// let mut walk = Walk::new(RequestHeaderView::SCHEMA, &bytes, 2)?;
/// let numbers = walk.by_ref().filter_map(|step| match step.ok()?.event {
///     Event::Value(Value::Int(value)) => Some(value),
///     _ => None,
/// });
/// assert_eq!(numbers.collect::<Vec<_>>(), [78, 1, 7]);
/// assert_eq!(walk.rest(), []);
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
#[derive(Clone)]
pub struct Walk<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) r: Reader<'a>,
    pub(super) schema: &'static Schema,
    /// The open structs, arrays and tagged fields, outermost first.
    pub(super) levels: Vec<Level, MAX_LEVELS>,
    /// The field of the last event or error, and the index of the element.
    pub(super) at: Option<(FieldId, Option<u32>)>,
    ended: bool,
}

/// A part of a message that contains others.
#[derive(Clone, Copy, Debug)]
pub(super) enum Level {
    /// The bytes, before the message begins.
    Start,
    /// A struct. `next` is the index of its next field. `field` holds the struct, unless the struct is an array element.
    Struct { struct_id: u8, next: u8, field: Option<FieldId> },
    /// An array, whose next element is `index`.
    Array { field: FieldId, index: u32, len: u32 },
    /// The tag section of a struct, with `left` tagged fields to come.
    Tags { struct_id: u8, left: u32 },
    /// A tagged field of the schema, before or after its value. The reader ends with the field; `outer_end` is where it ended
    /// before.
    Tag { field: FieldId, is_read: bool, outer_end: usize },
}

/// The index of a struct's next field when the tag section is over.
pub(super) const AFTER_TAGS: u8 = u8::MAX;

impl<'a> Walk<'a> {
    /// A walk over the message body at the start of `bytes`.
    ///
    /// # Errors
    /// [`UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion).
    pub fn new(schema: &'static Schema, bytes: &'a [u8], version: i16) -> Result<Self, DecodeError> {
        let r = schema.reader(bytes, version)?;
        let mut walk = Walk { bytes, r, schema, levels: Vec::new(), at: None, ended: false };
        walk.enter(Level::Start);
        Ok(walk)
    }

    /// A walk over one struct of a message, whose first field is at the start of `bytes`. It returns to an array element that an
    /// earlier walk has passed.
    ///
    /// The steps are those after the struct's [`BeginStruct`](Event::BeginStruct), up to its [`EndStruct`](Event::EndStruct).
    /// Offsets and paths count from the struct.
    ///
    /// # Errors
    /// [`UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion).
    pub fn in_struct(
        schema: &'static Schema,
        struct_id: u8,
        bytes: &'a [u8],
        version: i16,
    ) -> Result<Self, DecodeError> {
        let mut walk = Walk::new(schema, bytes, version)?;
        walk.levels.clear();
        walk.enter(Level::Struct { struct_id, next: 0, field: None });
        Ok(walk)
    }

    /// The bytes that were not read yet. After the walk, the bytes after the message.
    #[must_use]
    pub fn rest(&self) -> &'a [u8] {
        self.r.rest()
    }

    fn enter(&mut self, level: Level) {
        // There is room for every schema.
        let _ = self.levels.push(level);
    }

    /// Reads on to the next event. `None` at the end of the message.
    pub(super) fn next_event(&mut self) -> Option<Event<'a>> {
        loop {
            match self.levels.last_mut()? {
                level @ Level::Start => {
                    *level = Level::Struct { struct_id: 0, next: 0, field: None };
                    return Some(Event::BeginStruct { struct_id: 0 });
                }
                Level::Struct { struct_id, next, field: holder } => {
                    let (struct_id, index, holder) = (*struct_id, *next, *holder);
                    let field = self.schema.fields(struct_id).get(usize::from(index));
                    if let Some(field) = field.filter(|field| field.tag().is_none()) {
                        *next = index.wrapping_add(1);
                        if field.is_in(self.r.version) {
                            return Some(self.read_field(field, FieldId { struct_id, field: index }));
                        }
                    } else if self.r.flexible && index != AFTER_TAGS {
                        *next = AFTER_TAGS;
                        return Some(self.read_tag_section(struct_id));
                    } else {
                        self.levels.pop();
                        self.at = holder.map(|field| (field, None));
                        return Some(Event::EndStruct { struct_id });
                    }
                }
                Level::Array { field, index, len } if *index < *len => {
                    let (id, element) = (*field, *index);
                    *index = element.wrapping_add(1);
                    self.at = Some((id, Some(element)));
                    let field = self.schema.field(id)?;
                    let Some(struct_id) = field.struct_id() else {
                        return Some(Event::Value(read_value(&mut self.r, field.field_type(), false)));
                    };
                    self.enter(Level::Struct { struct_id, next: 0, field: None });
                    return Some(Event::BeginStruct { struct_id });
                }
                Level::Array { field, .. } => {
                    self.at = Some((*field, None));
                    self.levels.pop();
                    return Some(Event::EndArray);
                }
                Level::Tags { left: 0, .. } => {
                    self.levels.pop();
                }
                Level::Tags { struct_id, left } => {
                    let struct_id = *struct_id;
                    *left = left.wrapping_sub(1);
                    return Some(self.read_tag(struct_id));
                }
                Level::Tag { field, is_read: is_read @ false, .. } => {
                    let id = *field;
                    *is_read = true;
                    return Some(self.read_field(self.schema.field(id)?, id));
                }
                Level::Tag { field, outer_end, .. } => {
                    let (id, outer_end) = (*field, *outer_end);
                    if !self.leave_tag(id, outer_end) {
                        return None;
                    }
                }
            }
        }
    }

    /// Reads the count of a struct's tagged fields.
    pub(super) fn read_tag_section(&mut self, struct_id: u8) -> Event<'a> {
        self.at = None;
        let count = self.r.tag_section();
        self.r.tags_fit(count);
        self.enter(Level::Tags { struct_id, left: count });
        Event::BeginTags { count }
    }

    /// Goes on after a tagged field, unless its value did not fill its size.
    pub(super) fn leave_tag(&mut self, id: FieldId, outer_end: usize) -> bool {
        let is_filled = tag::leave(&mut self.r, self.bytes, outer_end);
        if is_filled {
            self.levels.pop();
        } else {
            self.at = Some((id, None));
        }
        is_filled
    }

    /// Reads a value, or the beginning of an array or a struct.
    pub(super) fn read_field(&mut self, field: &'static Field, id: FieldId) -> Event<'a> {
        self.at = Some((id, None));
        let is_nullable = field.is_nullable_in(self.r.version);
        if field.is_array() {
            let Some(len) = self.r.count(is_nullable) else { return Event::Value(Value::Null) };
            self.enter(Level::Array { field: id, index: 0, len });
            return Event::BeginArray { len };
        }
        let Some(struct_id) = field.struct_id() else {
            return Event::Value(read_value(&mut self.r, field.field_type(), is_nullable));
        };
        if !field.struct_follows(is_nullable, &mut self.r) {
            return Event::Value(Value::Null);
        }
        self.enter(Level::Struct { struct_id, next: 0, field: Some(id) });
        Event::BeginStruct { struct_id }
    }

    /// Reads the tag and size of a tagged field, and the content too if the schema does not have the field.
    pub(super) fn read_tag(&mut self, struct_id: u8) -> Event<'a> {
        self.at = None;
        let tagged = self.r.tagged_field();
        let Some((field, _)) = self.schema.tagged_field(struct_id, tagged.tag, self.r.version) else {
            return Event::UnknownTag(tagged);
        };
        self.at = Some((field, None));
        if !self.r.failed() {
            let outer_end = tag::enter(tagged.bytes, &mut self.r, self.bytes);
            self.enter(Level::Tag { field, is_read: false, outer_end });
        }
        Event::KnownTag { tag: tagged.tag, size: clamp(tagged.bytes.len()) }
    }

    /// Ends the walk with the reader's error. The levels stay as they are: they lead to the field at fault.
    pub(super) fn fail<T>(&mut self) -> Option<Result<T, DecodeError>> {
        (!core::mem::replace(&mut self.ended, true)).then(|| Err(self.error()))
    }

    fn error(&self) -> DecodeError {
        let error = self.r.finish().err().unwrap_or(DecodeError::new(Kind::InvalidLength, self.r.position()));
        let in_tag = self.levels.iter().any(|level| matches!(level, Level::Tag { .. }));
        if in_tag { error.in_tagged_field() } else { error }
    }
}

/// Reads a value that is no struct.
#[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
pub(super) fn read_value<'a>(r: &mut Reader<'a>, field_type: FieldType, is_nullable: bool) -> Value<'a> {
    let value = match field_type {
        FieldType::Bool => return Value::Bool(bool::read(r)),
        FieldType::Int8 => return Value::Int(i8::read(r).into()),
        FieldType::Int16 | FieldType::ErrorCode | FieldType::ApiKey => return Value::Int(i16::read(r).into()),
        FieldType::Uint16 => return Value::Int(u16::read(r).into()),
        FieldType::Int32 => return Value::Int(i32::read(r).into()),
        FieldType::Uint32 => return Value::Int(u32::read(r).into()),
        FieldType::Int64 => return Value::Int(i64::read(r)),
        FieldType::Float64 => return Value::Float(f64::read(r)),
        FieldType::Uuid => return Value::Uuid(Uuid::read(r)),
        FieldType::String => Str::read_nullable(r, is_nullable).map(Value::String),
        FieldType::ClassicString => r.classic(|r| Str::read_nullable(r, is_nullable)).map(Value::String),
        FieldType::Bytes => <&[u8]>::read_nullable(r, is_nullable).map(Value::Bytes),
        FieldType::Records => Records::read_nullable(r, is_nullable).map(Value::Records),
        FieldType::Struct => None,
    };
    value.unwrap_or(Value::Null)
}

impl<'a> Iterator for Walk<'a> {
    type Item = Result<Step<'a>, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ended {
            return None;
        }
        let start = self.r.position();
        let event = self.next_event();
        if self.r.failed() {
            return self.fail();
        }
        self.ended = event.is_none();
        let (field, index) = self.at.map_or((None, None), |(field, index)| (Some(field), index));
        let event = event?;
        let is_secret = matches!(event, Event::Value(Value::String(_) | Value::Bytes(_)))
            && field.and_then(|id| self.schema.field(id)).is_some_and(Field::is_secret);
        Some(Ok(Step { event, field, index, start: clamp(start), end: clamp(self.r.position()), is_secret }))
    }
}

impl FusedIterator for Walk<'_> {}

show!(Walk<'_>, |walk| { position: walk.r.position(), field: walk.at });
