//! A message as a tree of values, which [`Message::encode`](kafka_view::messages::Message::encode) writes.

use kafka_view::schema::{FieldInfo, Tree, Value};
use kafka_view::{Str, TaggedField, TaggedFields, Uuid};

/// A message, or a part of one. There can be millions, so it has no spare capacity.
pub(super) enum Node<'u> {
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    Uuid(Uuid),
    String(&'u str),
    /// Bytes or records.
    Bytes(Vec<u8>),
    Array(Box<[Node<'u>]>),
    Struct {
        /// The fields with Kafka's names. The others have their defaults.
        fields: Box<[(&'static str, Node<'u>)]>,
        /// Tagged fields that are not in the schema.
        unknown: Box<[TaggedField<'u>]>,
    },
}

impl<'t> Tree<'t> for &'t Node<'_> {
    fn value(self) -> Option<Value<'t>> {
        Some(match self {
            Node::Null => Value::Null,
            Node::Bool(value) => Value::Bool(*value),
            Node::Int(value) => Value::Int(*value),
            Node::Float(value) => Value::Float(*value),
            Node::Uuid(value) => Value::Uuid(*value),
            Node::String(value) => Value::String(Str::from(*value)),
            Node::Bytes(value) => Value::Bytes(value),
            Node::Array(_) | Node::Struct { .. } => return None,
        })
    }

    fn elements(self) -> Option<usize> {
        if let Node::Array(items) = self { Some(items.len()) } else { None }
    }

    fn item(self, index: usize) -> Option<Self> {
        if let Node::Array(items) = self { items.get(index) } else { None }
    }

    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        let Node::Struct { fields, .. } = self else { return None };
        fields.iter().find(|(name, _)| *name == info.name).map(|(_, node)| node)
    }

    fn unknown_tagged_fields(self) -> TaggedFields<'t> {
        if let Node::Struct { unknown, .. } = self { unknown.as_ref().into() } else { TaggedFields::default() }
    }
}
