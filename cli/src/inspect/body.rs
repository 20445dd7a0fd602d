//! The values of a header or a body, as JSON and `diff` see them.
//!
//! An array stores only its position in the input, and decodes its elements on demand. A message of any size therefore
//! needs little memory, at the cost of one pass per level of nested arrays.

mod cursor;

use crate::error::Fault;
use crate::names::camel_case;
use cursor::Cursor;
use kafka_view::messages::Message;
use kafka_view::schema::{DefaultValue, Event, Field, FieldInfo, Step, Value, locate, skip};
use kafka_view::{DecodeError, FieldId, TaggedField, Uuid};
use std::ops::Range;

/// A valid header or body.
pub(crate) struct Body<'a> {
    pub(crate) fields: Struct<'a>,
    /// The number of bytes after it.
    pub(crate) rest: usize,
}

impl<'a> Body<'a> {
    /// Checks the whole message that begins at offset `start`. An error has the path of its field.
    pub(crate) fn decode(message: Message, version: i16, input: &'a [u8], start: usize) -> Result<Self, Fault> {
        Body::read(message, version, input, start).map_err(|error| {
            let path = locate(message.schema(), input.get(start..).unwrap_or_default(), version, error.offset);
            Fault::from(error).in_field(path.with(message.names()).to_string()).shifted(start as u64)
        })
    }

    /// Like [`Body::decode`], with the library's error, whose offset counts from `start`.
    pub(crate) fn read(message: Message, version: i16, input: &'a [u8], start: usize) -> Result<Self, DecodeError> {
        let mut cursor = Cursor::new(message, version, 0, input, start)?;
        let fields = Struct::read(&mut cursor);
        match cursor.error {
            None => Ok(Body { fields, rest: input.len().saturating_sub(cursor.position) }),
            // The walk stops at the first missing byte. `skip` knows the minimum number of missing bytes.
            Some(error) => {
                Err(skip(message.schema(), input.get(start..).unwrap_or_default(), version).err().unwrap_or(error))
            }
        }
    }
}

/// A value and its bytes in the input.
#[derive(Clone)]
pub(crate) struct Node<'a> {
    pub(crate) span: Range<usize>,
    pub(crate) content: Content<'a>,
}

#[derive(Clone)]
pub(crate) enum Content<'a> {
    Value(Value<'a>),
    Array(Array<'a>),
    Struct(Struct<'a>),
}

impl<'a> Node<'a> {
    /// Reads the value that begins with `step`, if one does.
    fn read(cursor: &mut Cursor<'a>, step: &Step<'a>) -> Option<Self> {
        let content = match step.event {
            Event::Value(value) => Content::Value(value),
            Event::BeginStruct { .. } => Content::Struct(Struct::read(cursor)),
            Event::BeginArray { len } => {
                let first = Box::new(cursor.clone());
                let struct_id = step.field.and_then(|id| cursor.message.schema().field(id)?.struct_id());
                Content::Array(Array { len: len as usize, struct_id, first, may_have_unknown: cursor.leave() })
            }
            _ => return None,
        };
        Some(Node { span: cursor.origin + step.start as usize..cursor.position, content })
    }

    fn may_have_unknown(&self) -> bool {
        match &self.content {
            Content::Value(_) => false,
            Content::Array(array) => array.may_have_unknown,
            Content::Struct(of) => of.has_own_unknown || of.members.iter().any(|it| it.node.may_have_unknown()),
        }
    }

    fn each_unknown(&self, path: &str, see: &mut SeeUnknown<'_>) {
        match &self.content {
            Content::Value(_) => {}
            Content::Struct(of) => of.each_unknown(path, see),
            Content::Array(array) => {
                for (index, element) in array.elements().enumerate().filter(|(_, it)| it.may_have_unknown()) {
                    element.each_unknown(&format!("{path}[{index}]"), see);
                }
            }
        }
    }
}

/// Receives a tagged field that is not in the schema, and the path of its struct.
pub(crate) type SeeUnknown<'s> = dyn FnMut(&str, TaggedField<'_>) + 's;

/// An array that is not null.
#[derive(Clone)]
pub(crate) struct Array<'a> {
    pub(crate) len: usize,
    /// The struct of its elements, if they are structs.
    struct_id: Option<u8>,
    /// A cursor before the first element.
    first: Box<Cursor<'a>>,
    /// Whether the array's bytes contain unknown tagged fields. They may not be visited, because a later duplicate of a
    /// tagged field replaces the value that contains them.
    may_have_unknown: bool,
}

impl<'a> Array<'a> {
    pub(crate) fn elements(&self) -> impl Iterator<Item = Node<'a>> + use<'a> {
        let mut cursor = Cursor::clone(&self.first);
        (0..self.len).map_while(move |_| {
            let step = cursor.next()?;
            Node::read(&mut cursor, &step)
        })
    }

    /// Decodes the element whose span begins at `start` again. Returns `None` if the elements are not structs.
    pub(crate) fn struct_at(&self, start: usize) -> Option<Node<'a>> {
        let mut cursor = self.first.at_struct(self.struct_id?, start).ok()?;
        let content = Content::Struct(Struct::read(&mut cursor));
        Some(Node { span: start..cursor.position, content })
    }
}

/// A struct that is not null.
#[derive(Clone, Default)]
pub(crate) struct Struct<'a> {
    /// Its fields, in the order of the schema. Tagged fields with their default value are omitted.
    pub(crate) members: Vec<Member<'a>>,
    /// A cursor before the first tagged field, if there is one.
    tags: Option<Box<Cursor<'a>>>,
    /// Whether one of its own tagged fields is not in the schema.
    has_own_unknown: bool,
}

impl<'a> Struct<'a> {
    /// The fields before the first error of the message that begins at offset `start`.
    pub(crate) fn salvage(message: Message, version: i16, input: &'a [u8], start: usize) -> Self {
        Cursor::new(message, version, 0, input, start).map(|mut cursor| Struct::read(&mut cursor)).unwrap_or_default()
    }

    /// Reads up to the end of the innermost open struct.
    fn read(cursor: &mut Cursor<'a>) -> Self {
        let mut read = Struct::default();
        while let Some(step) = cursor.next() {
            match step.event {
                Event::EndStruct { .. } => break,
                Event::BeginTags { count: 1.. } => read.tags = Some(Box::new(cursor.clone())),
                Event::UnknownTag(_) => read.has_own_unknown = true,
                // The last of duplicate tagged fields wins.
                Event::KnownTag { .. } => read.members.retain(|member| Some(member.id) != step.field),
                _ => read.members.extend(Member::read(cursor, &step)),
            }
        }
        if read.tags.is_some() {
            read.members.retain(|member| member.field.tag().is_none() || !member.is_default());
            read.members.sort_by_key(|member| member.id.field);
        }
        read
    }

    /// Visits the unknown tagged fields: first those within its fields, then its own. `path` is the struct's own path.
    pub(crate) fn each_unknown(&self, path: &str, see: &mut SeeUnknown<'_>) {
        let mut members: Vec<_> = self.members.iter().filter(|member| member.node.may_have_unknown()).collect();
        members.sort_by_key(|member| member.node.span.start);
        for member in members {
            let dot = if path.is_empty() { "" } else { "." };
            member.node.each_unknown(&format!("{path}{dot}{}", camel_case(member.info.name)), see);
        }
        self.own_unknown().for_each(|(field, _)| see(path, field));
    }

    /// Its own tagged fields that are not in the schema, each with the offset of its end.
    pub(crate) fn own_unknown(&self) -> impl Iterator<Item = (TaggedField<'a>, usize)> + use<'a> {
        let mut cursor = self.tags.as_deref().filter(|_| self.has_own_unknown).cloned();
        std::iter::from_fn(move || {
            let cursor = cursor.as_mut()?;
            loop {
                match cursor.next()?.event {
                    Event::EndStruct { .. } => return None,
                    Event::BeginStruct { .. } | Event::BeginArray { .. } => _ = cursor.leave(),
                    Event::UnknownTag(field) => return Some((field, cursor.position)),
                    _ => {}
                }
            }
        })
        .fuse()
    }

    /// Whether [`Struct::each_unknown`] visits any field.
    pub(crate) fn has_unknown(&self) -> bool {
        let mut has_unknown = false;
        self.each_unknown("", &mut |_, _| has_unknown = true);
        has_unknown
    }
}

/// A field of a struct, with its value.
#[derive(Clone)]
pub(crate) struct Member<'a> {
    id: FieldId,
    pub(crate) field: &'static Field,
    pub(crate) info: &'static FieldInfo,
    pub(crate) node: Node<'a>,
}

impl<'a> Member<'a> {
    /// Reads the field that begins with `step`, if one does.
    fn read(cursor: &mut Cursor<'a>, step: &Step<'a>) -> Option<Self> {
        let node = Node::read(cursor, step)?;
        let id = step.field?;
        Some(Member {
            id,
            field: cursor.message.schema().field(id)?,
            info: cursor.message.names().field_info(id)?,
            node,
        })
    }

    fn is_default(&self) -> bool {
        let number = match self.info.default {
            DefaultValue::Null => return matches!(self.node.content, Content::Value(Value::Null)),
            DefaultValue::Int(number) => number,
            _ => 0,
        };
        match &self.node.content {
            Content::Array(array) => array.len == 0,
            // An unknown field inside makes the value different from the default.
            Content::Struct(of) => !of.has_own_unknown && of.members.iter().all(Member::is_default),
            Content::Value(Value::Bool(value)) => i64::from(*value) == number,
            Content::Value(Value::Int(value)) => *value == number,
            Content::Value(Value::Float(value)) => *value == 0.0,
            Content::Value(Value::Uuid(value)) => *value == Uuid::ZERO,
            Content::Value(Value::String(value)) => value.is_empty(),
            Content::Value(Value::Bytes(value)) => value.is_empty(),
            Content::Value(Value::Records(value)) => value.is_empty(),
            Content::Value(_) => false,
        }
    }
}
