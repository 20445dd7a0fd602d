//! Reads and writes any message as a tree of values, through its table.

mod node;

use kafka_view::messages::Message;
use kafka_view::schema::{Event, Value, Walk};
use kafka_view::{DecodeError, EncodeError};
pub use node::Node;
use std::collections::BTreeMap;

impl<'b> Node<'b> {
    /// Reads a body. The last one of duplicate tagged fields counts.
    pub fn read(message: Message, version: i16, bytes: &'b [u8]) -> Result<Self, DecodeError> {
        // Open structs and arrays, with the name of the field that holds them, if they are not in an array.
        let mut open: Vec<(Option<&'static str>, Node<'b>)> = Vec::new();
        let mut done = Node::Null;
        for step in Walk::new(message.schema(), bytes, version)? {
            let step = step?;
            let name =
                step.field.filter(|_| step.index.is_none()).map(|id| message.names().field_info(id).unwrap().name);
            let (name, node) = match step.event {
                Event::BeginStruct { .. } => {
                    open.push((name, Node::Struct { fields: BTreeMap::new(), unknown: Vec::new() }));
                    continue;
                }
                Event::BeginArray { .. } => {
                    open.push((name, Node::Array(Vec::new())));
                    continue;
                }
                Event::EndStruct { .. } | Event::EndArray => open.pop().unwrap(),
                Event::UnknownTag(tag) => {
                    let Some((_, Node::Struct { unknown, .. })) = open.last_mut() else { unreachable!() };
                    unknown.push(tag);
                    continue;
                }
                Event::Value(value) => (
                    name,
                    match value {
                        Value::Bool(value) => Node::Bool(value),
                        Value::Int(value) => Node::Int(value),
                        Value::Float(value) => Node::Float(value),
                        Value::Uuid(value) => Node::Uuid(value),
                        Value::String(value) => Node::String(value.as_bytes().to_vec()),
                        Value::Bytes(value) => Node::Bytes(value.to_vec()),
                        Value::Records(value) => Node::Bytes(value.as_bytes().to_vec()),
                        _ => Node::Null,
                    },
                ),
                _ => continue,
            };
            match (open.last_mut(), name) {
                (Some((_, Node::Struct { fields, .. })), Some(name)) => drop(fields.insert(name, node)),
                (Some((_, Node::Array(items))), None) => items.push(node),
                _ => done = node,
            }
        }
        Ok(done)
    }

    /// Encodes the body in a version.
    pub fn encode(&self, message: Message, version: i16) -> Result<Vec<u8>, EncodeError> {
        let mut bytes = Vec::new();
        message.append_to(version, self, &mut bytes)?;
        Ok(bytes)
    }
}
