//! Any message as a tree of owned values. Its depth, and so the depth of every recursion here, is the schema's.

use super::batch;
use crate::error::{EncodeError, clamp};
use crate::schema::{self, DefaultValue, Event, Field, FieldInfo, FieldType, Names, Schema, Tree, Value, Walk};
use crate::wire::append_encoded;
use crate::wire::{TaggedFields, Writer};
use alloc::collections::BTreeMap;
use alloc::{vec, vec::Vec};

/// The value of a field, or an element of an array.
#[derive(Clone)]
pub(super) enum Node {
    /// A tagged field that is left out, a field of another version, or a field that has yet to be completed.
    Absent,
    Null,
    /// A number, a bool or a UUID.
    Fixed(Value<'static>),
    String(Vec<u8>),
    Bytes(Vec<u8>),
    /// Batches that are whole and intact.
    Records(Vec<u8>),
    Array(Vec<Node>),
    Struct(Vec<Member>, UnknownTags),
}

/// A field of a struct, with its value.
#[derive(Clone)]
pub(super) struct Member {
    pub(super) field: &'static Field,
    info: &'static FieldInfo,
    pub(super) node: Node,
}

/// The tagged fields that the schema lacks, as a tag section.
#[derive(Clone, Default)]
pub(super) struct UnknownTags(Vec<u8>);

impl UnknownTags {
    pub(super) fn new(fields: &BTreeMap<u32, Vec<u8>>) -> Self {
        let mut section = Vec::new();
        // A field that is too long leaves the section empty.
        let _ = append_encoded(&mut section, |buf| {
            let mut w = Writer::new(buf, 0, true);
            w.uvarint(clamp(fields.len()));
            for (tag, bytes) in fields {
                w.tag(*tag, |w| w.raw(bytes));
            }
            w.finish()
        });
        UnknownTags(section)
    }

    pub(super) fn to_map(&self) -> BTreeMap<u32, Vec<u8>> {
        self.fields().iter().map(|field| (field.tag, field.bytes.to_vec())).collect()
    }

    fn fields(&self) -> TaggedFields<'_> {
        TaggedFields::section(&self.0, 0)
    }
}

/// What a new array or records field contains.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum NewArrays {
    Empty,
    OneElement,
}

/// A message in one of its versions.
#[derive(Clone, Copy)]
pub(super) struct Layout {
    pub(super) schema: &'static Schema,
    names: &'static Names,
    pub(super) version: i16,
}

impl Layout {
    pub(super) fn new(schema: &'static Schema, names: &'static Names, version: i16) -> Option<Self> {
        schema.has_version(version).then_some(Layout { schema, names, version })
    }

    pub(super) fn is_flexible(self) -> bool {
        self.schema.is_flexible(self.version)
    }

    /// Decodes the message at the front of `bytes`, and returns it with the remaining bytes.
    pub(super) fn decode(self, bytes: &[u8]) -> Option<(Node, &[u8])> {
        let mut walk = Walk::new(self.schema, bytes, self.version).ok()?;
        let first = walk.next()?.ok()?;
        let message = self.read_node(first.event, &mut walk)?;
        Some((message, walk.rest()))
    }

    pub(super) fn append(self, message: &Node, out: &mut Vec<u8>) -> Result<usize, EncodeError> {
        append_encoded(out, |buf| schema::encode(self.schema, self.names, self.version, message, buf))
    }

    /// Reads the node that starts with this event.
    fn read_node(self, first: Event<'_>, walk: &mut Walk<'_>) -> Option<Node> {
        match first {
            Event::Value(value) => Some(value.into()),
            Event::BeginArray { .. } => self.read_array(walk),
            Event::BeginStruct { struct_id } => self.read_struct(struct_id, walk),
            _ => None,
        }
    }

    fn read_array(self, walk: &mut Walk<'_>) -> Option<Node> {
        let mut elements = Vec::new();
        loop {
            match walk.next()?.ok()?.event {
                Event::EndArray => return Some(Node::Array(elements)),
                event => elements.push(self.read_node(event, walk)?),
            }
        }
    }

    fn read_struct(self, struct_id: u8, walk: &mut Walk<'_>) -> Option<Node> {
        let mut members = self.absent_members(struct_id);
        let mut unknown = BTreeMap::new();
        loop {
            let step = walk.next()?.ok()?;
            match step.event {
                Event::EndStruct { .. } => return Some(Node::Struct(members, UnknownTags::new(&unknown))),
                Event::BeginTags { .. } | Event::KnownTag { .. } => {}
                Event::UnknownTag(field) => _ = unknown.insert(field.tag, field.bytes.to_vec()),
                event => members.get_mut(usize::from(step.field?.field))?.node = self.read_node(event, walk)?,
            }
        }
    }

    fn absent_members(self, struct_id: u8) -> Vec<Member> {
        let infos = self.names.struct_info(struct_id).map_or(&[][..], |info| info.fields);
        let fields = self.schema.fields(struct_id).iter().zip(infos);
        fields.map(|(field, info)| Member { field, info, node: Node::Absent }).collect()
    }

    /// A message whose fields are all absent.
    pub(super) fn blank_message(self) -> Node {
        Node::Struct(self.absent_members(0), UnknownTags::default())
    }

    /// A zero, an empty string, or a struct whose fields are all absent.
    pub(super) fn new_element(self, field: &Field) -> Node {
        match field.struct_id() {
            Some(struct_id) => Node::Struct(self.absent_members(struct_id), UnknownTags::default()),
            None => DefaultValue::Zero.value(field.field_type()).into(),
        }
    }

    /// The first value of a field, which is never null.
    pub(super) fn new_value(self, member: &Member, arrays: NewArrays) -> Node {
        let field = member.field;
        match (arrays, member.info.default) {
            (NewArrays::Empty, _) if field.is_array() => Node::Array(Vec::new()),
            (NewArrays::OneElement, _) if field.is_array() => Node::Array(vec![self.new_element(field)]),
            (NewArrays::OneElement, _) if field.field_type() == FieldType::Records => Node::Records(batch::minimal()),
            (_, default @ DefaultValue::Int(_)) => default.value(field.field_type()).into(),
            _ => self.new_element(field),
        }
    }

    /// Adds the fields that this version requires, and removes those that it lacks.
    pub(super) fn complete(self, node: &mut Node, arrays: NewArrays) {
        match node {
            Node::Array(elements) => elements.iter_mut().for_each(|element| self.complete(element, arrays)),
            Node::Struct(members, unknown) => {
                members.iter_mut().for_each(|member| self.complete_member(member, arrays));
                if !self.is_flexible() {
                    *unknown = UnknownTags::default();
                }
            }
            _ => {}
        }
    }

    fn complete_member(self, member: &mut Member, arrays: NewArrays) {
        let field = member.field;
        match member.node {
            _ if !field.is_in(self.version) => member.node = Node::Absent,
            Node::Absent if field.tag().is_none() => member.node = self.new_value(member, arrays),
            Node::Null if !field.is_nullable_in(self.version) => member.node = self.new_value(member, arrays),
            _ => {}
        }
        self.complete(&mut member.node, arrays);
    }
}

impl From<Value<'_>> for Node {
    fn from(value: Value<'_>) -> Self {
        match value {
            Value::Null => Node::Null,
            Value::Bool(value) => Node::Fixed(Value::Bool(value)),
            Value::Int(value) => Node::Fixed(Value::Int(value)),
            Value::Float(value) => Node::Fixed(Value::Float(value)),
            Value::Uuid(value) => Node::Fixed(Value::Uuid(value)),
            Value::String(text) => Node::String(text.as_bytes().to_vec()),
            Value::Bytes(bytes) => Node::Bytes(bytes.to_vec()),
            Value::Records(records) => Node::Records(batch::repaired(records)),
        }
    }
}

impl<'t> Tree<'t> for &'t Node {
    fn value(self) -> Option<Value<'t>> {
        match self {
            Node::Null => Some(Value::Null),
            Node::Fixed(value) => Some(*value),
            Node::String(text) => Some(Value::String(text.as_slice().into())),
            Node::Bytes(bytes) => Some(Value::Bytes(bytes)),
            Node::Records(bytes) => Some(Value::Records(bytes.as_slice().into())),
            Node::Absent | Node::Array(_) | Node::Struct(..) => None,
        }
    }

    fn elements(self) -> Option<usize> {
        let Node::Array(elements) = self else { return None };
        Some(elements.len())
    }

    fn item(self, index: usize) -> Option<Self> {
        let Node::Array(elements) = self else { return None };
        elements.get(index)
    }

    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        let Node::Struct(members, _) = self else { return None };
        // Comparing names would fill the fuzzer's table of compared strings with them.
        let member = members.iter().find(|member| core::ptr::eq(member.info, info))?;
        (!matches!(member.node, Node::Absent)).then_some(&member.node)
    }

    fn unknown_tagged_fields(self) -> TaggedFields<'t> {
        let Node::Struct(_, unknown) = self else { return TaggedFields::default() };
        unknown.fields()
    }
}
