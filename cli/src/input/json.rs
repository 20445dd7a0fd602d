//! Converts JSON to a message body. [`crate::output::body_json`] describes the format and does the reverse.

use super::document::Document;
use super::dropped::Dropped;
use super::tree::Node;
use crate::error::{Fault, FaultKind};
use crate::names::{self, is_camel_case_of};
use crate::value::{parse_uuid, quoted};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::schema::{DefaultValue, Field, FieldInfo, FieldType, Tree};
use kafka_view::{NamedEncodeError, TaggedField, Uuid};
use serde_json::Number;
use std::collections::BTreeMap;

/// A tagged field that is not in the schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// The path of the struct that contains it, such as `topics[0].partitions[1]`. Empty for the message itself.
    pub path: String,
    /// Its tag.
    pub tag: u32,
    /// Its content.
    pub bytes: Vec<u8>,
}

/// Encodes JSON as a message body. Missing fields get their defaults. Also returns the fields whose values the version has no
/// place for.
pub(crate) fn encode(
    message: Message,
    version: i16,
    json: &Document<'_>,
    unknown: &[Unknown],
) -> Result<(Vec<u8>, Vec<Dropped>), Fault> {
    let mut by_path: BTreeMap<&str, Vec<TaggedField<'_>>> = BTreeMap::new();
    for field in unknown {
        by_path.entry(&field.path).or_default().push(TaggedField { tag: field.tag, bytes: &field.bytes });
    }
    let mut parser = Parser { message, version, unknown: by_path, dropped: Vec::new() };
    let tree = parser.parse_struct(0, json, String::new())?;
    if let Some(path) = parser.unknown.keys().next() {
        return Err(mismatch((*path).to_owned(), "unknown tagged fields are given for a struct that does not exist"));
    }
    let mut bytes = Vec::new();
    message.append_to(version, &tree, &mut bytes).map_err(|error| {
        let field = NamedEncodeError { error, names: message.names() }.field();
        let path = field.map_or_else(String::new, |(of, name)| format!("{of}.{name}"));
        Fault::new(error.kind).in_field(path)
    })?;
    Ok((bytes, parser.dropped))
}

fn mismatch(path: String, reason: impl Into<FaultKind>) -> Fault {
    Fault::new(reason).in_field(path)
}

/// Converts JSON to the tree of values that the schema describes.
struct Parser<'u> {
    message: Message,
    version: i16,
    unknown: BTreeMap<&'u str, Vec<TaggedField<'u>>>,
    dropped: Vec<Dropped>,
}

impl<'u> Parser<'u> {
    fn parse_struct(&mut self, node: u8, json: &'u Document<'_>, path: String) -> Result<Node<'u>, Fault> {
        let Document::Object(object) = json else {
            return Err(mismatch(path, format!("expected an object, found {}", masked(json))));
        };
        let message = self.message;
        let known = |name: &str| names::fields(message, node).find(|(_, info)| is_camel_case_of(name, info.name));
        let of = message.names().struct_info(node).map_or("the message", |of| of.name);
        let mut parsed = Vec::with_capacity(object.len());
        for (name, value) in object {
            let inner = if path.is_empty() { name.to_string() } else { format!("{path}.{name}") };
            let Some((field, info)) = known(name) else {
                return Err(mismatch(inner, format!("{of} has no such field")));
            };
            let value = if field.is_in(self.version) {
                self.parse_field(field, value, inner)?
            } else {
                self.parse_absent_field(of, field, info, value, inner)?
            };
            parsed.push((info.name, value));
        }
        let unknown = self.unknown.remove(path.as_str()).unwrap_or_default();
        Ok(Node::Struct { fields: parsed.into(), unknown: unknown.into() })
    }

    /// Parses a field of the struct `of` that the version lacks, and records the loss of its value.
    fn parse_absent_field(
        &mut self,
        of: &'static str,
        field: &Field,
        info: &FieldInfo,
        json: &'u Document<'_>,
        path: String,
    ) -> Result<Node<'u>, Fault> {
        // The fields within it are not reported on their own.
        let outer = std::mem::take(&mut self.dropped);
        let node = self.parse_field(field, json, path.clone())?;
        self.dropped = outer;
        if !self.is_default(field, info, &node) {
            Dropped::add(&mut self.dropped, (of, info.name), field, self.version, path);
        }
        Ok(node)
    }

    /// Whether a value is what a reader assumes in a version without the field.
    fn is_default(&self, field: &Field, info: &FieldInfo, node: &Node<'_>) -> bool {
        let number = match info.default {
            DefaultValue::Null => return matches!(node, Node::Null),
            DefaultValue::Int(number) => number,
            _ => 0,
        };
        match node {
            Node::Null => false,
            Node::Bool(value) => i64::from(*value) == number,
            Node::Int(value) => *value == number,
            Node::Float(value) => *value == 0.0,
            Node::Uuid(value) => *value == Uuid::ZERO,
            Node::String(text) => text.is_empty(),
            Node::Bytes(bytes) => bytes.is_empty(),
            Node::Array(items) => items.is_empty(),
            Node::Struct { unknown, .. } => {
                let mut declared = field.struct_id().into_iter().flat_map(|id| names::fields(self.message, id));
                let has_default = |(field, info): (&Field, &'static FieldInfo)| {
                    node.field(info).is_none_or(|node| self.is_default(field, info, node))
                };
                unknown.is_empty() && declared.all(has_default)
            }
        }
    }

    fn parse_field(&mut self, field: &Field, json: &'u Document<'_>, path: String) -> Result<Node<'u>, Fault> {
        if json.is_null() {
            return Ok(Node::Null);
        }
        if !field.is_array() {
            return self.parse_value(field, json, path);
        }
        let Document::Array(items) = json else {
            return Err(mismatch(path, format!("expected an array, found {}", masked(json))));
        };
        let mut parsed = Vec::with_capacity(items.len());
        for (index, item) in items.iter().enumerate() {
            parsed.push(self.parse_value(field, item, format!("{path}[{index}]"))?);
        }
        Ok(Node::Array(parsed.into()))
    }

    fn parse_value(&mut self, field: &Field, json: &'u Document<'_>, path: String) -> Result<Node<'u>, Fault> {
        if let Some(node) = field.struct_id() {
            return self.parse_struct(node, json, path);
        }
        let of = field.field_type();
        let text = json.as_str();
        let node = match of {
            FieldType::Bool => json.as_bool().map(Node::Bool),
            FieldType::Float64 => match text {
                Some("NaN") => Some(Node::Float(f64::NAN)),
                Some("Infinity") => Some(Node::Float(f64::INFINITY)),
                Some("-Infinity") => Some(Node::Float(f64::NEG_INFINITY)),
                _ => json.as_number().and_then(Number::as_f64).map(Node::Float),
            },
            FieldType::Uuid => text.and_then(parse_uuid).map(Node::Uuid),
            FieldType::String | FieldType::ClassicString => text.map(Node::String),
            FieldType::Bytes | FieldType::Records => {
                text.and_then(|text| BASE64_STANDARD.decode(text).ok()).map(Node::Bytes)
            }
            _ => json.as_integer().filter(|number| fits(*number, of)).map(Node::Int),
        };
        node.ok_or_else(|| {
            let expected = match of {
                FieldType::Bytes | FieldType::Records => "a base64 string".to_owned(),
                FieldType::Uuid => "a UUID of 22 characters, or in hex with hyphens".to_owned(),
                _ if of.name().starts_with('i') => format!("an {}", of.name()),
                _ => format!("a {}", of.name()),
            };
            // Secrets are bytes, or the values of configs.
            let may_be_secret = matches!(of, FieldType::Bytes | FieldType::Records) || path.ends_with("value");
            let found = if may_be_secret { masked(json) } else { kind(json) };
            mismatch(path, format!("expected {expected}, found {found}"))
        })
    }
}

/// Whether a number fits its type.
fn fits(number: i64, field_type: FieldType) -> bool {
    match field_type {
        FieldType::Int8 => i8::try_from(number).is_ok(),
        FieldType::Int16 | FieldType::ErrorCode | FieldType::ApiKey => i16::try_from(number).is_ok(),
        FieldType::Uint16 => u16::try_from(number).is_ok(),
        FieldType::Int32 => i32::try_from(number).is_ok(),
        FieldType::Uint32 => u32::try_from(number).is_ok(),
        _ => true,
    }
}

/// Describes a JSON value in an error message. Of long values, only the type is named.
fn kind(json: &Document<'_>) -> String {
    match json {
        Document::Array(_) => "an array".to_owned(),
        Document::Object(_) => "an object".to_owned(),
        Document::String(text) if text.len() > 40 => "a long string".to_owned(),
        Document::String(text) => quoted(text.as_bytes()),
        Document::Number(number) => number.to_string(),
        Document::Bool(value) => value.to_string(),
        Document::Null => "null".to_owned(),
    }
}

/// Like [`kind`], for a value that may be or contain a credential.
fn masked(json: &Document<'_>) -> String {
    match json {
        Document::String(_) => "the string \"***\"".to_owned(),
        Document::Number(_) => "the number ***".to_owned(),
        other => kind(other),
    }
}
