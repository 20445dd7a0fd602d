//! Converts a message body to JSON, in the format of Kafka's own converters. [`crate::input::json`] does the reverse.
//!
//! Field names are in camelCase. UUIDs are 22 characters of base64url; bytes and records are standard base64. int64
//! values are exact. NaN and the infinities are strings, as Java prints them. Tagged fields with their default value
//! are omitted.

pub(crate) use crate::input::json::Unknown;

use crate::error::Fault;
use crate::names::{self, camel_case};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::schema::{DefaultValue, Event, Field, FieldInfo, FieldType, Step, Value as Plain, Walk, locate, skip};
use kafka_view::{DecodeError, TaggedField, Uuid};
use serde_json::{Map, Number, Value};

/// A decoded message.
#[derive(Clone, Debug, PartialEq)]
pub struct Decoded {
    /// Its fields.
    pub json: Value,
    /// Tagged fields that are not in the schema.
    pub unknown: Vec<Unknown>,
    /// The number of bytes after it.
    pub rest: usize,
}

/// Decodes the message at the start of `bytes`.
///
/// # Errors
/// Fails if [`Walk`] fails.
pub fn decode(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, DecodeError> {
    let mut walk = Walk::new(message.schema(), bytes, version)?;
    let mut builder = Builder::new(message, version);
    for step in &mut walk {
        // The walk stops at the first missing byte. `skip` knows the minimum number of missing bytes.
        let step = step.map_err(|error| skip(message.schema(), bytes, version).err().unwrap_or(error))?;
        builder.add(&step);
    }
    Ok(Decoded { json: builder.json, unknown: builder.unknown, rest: walk.rest().len() })
}

/// Like [`decode`], but errors include the path of the field.
pub(crate) fn decode_with_path(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, Fault> {
    decode(message, version, bytes).map_err(|error| {
        let path = locate(message.schema(), bytes, version, error.offset);
        Fault::from(error).in_field(path.with(message.names()).to_string())
    })
}

/// Decodes the fields before the first error.
pub(crate) fn decode_start(message: Message, version: i16, bytes: &[u8]) -> Value {
    let mut builder = Builder::new(message, version);
    let steps = Walk::new(message.schema(), bytes, version).into_iter().flatten();
    steps.map_while(Result::ok).for_each(|step| builder.add(&step));
    while !builder.open.is_empty() {
        builder.end();
    }
    builder.json
}

/// Builds JSON from the steps of a walk.
struct Builder<'a> {
    message: Message,
    version: i16,
    /// The arrays and objects that contain the next value, outermost first.
    open: Vec<Open<'a>>,
    /// The name of the next value in the object that contains it.
    name: String,
    /// The whole message, once it is complete.
    json: Value,
    unknown: Vec<Unknown>,
}

/// An array or object under construction.
struct Open<'a> {
    /// Its own name in the object that contains it.
    name: String,
    value: Value,
    unknown: Vec<TaggedField<'a>>,
}

impl<'a> Builder<'a> {
    fn new(message: Message, version: i16) -> Self {
        Builder { message, version, open: Vec::new(), name: String::new(), json: Value::Null, unknown: Vec::new() }
    }

    fn add(&mut self, step: &Step<'a>) {
        if let (Some(field), None) = (step.field, step.index) {
            self.name = self.message.names().field(field).map_or_else(String::new, |(_, name)| camel_case(name));
        }
        match step.event {
            Event::BeginStruct { .. } => self.begin(Value::Object(Map::new())),
            Event::EndStruct { struct_id: node } => self.end_struct(node),
            Event::BeginArray { .. } => self.begin(Value::Array(Vec::new())),
            Event::EndArray => self.end(),
            Event::Value(value) => self.put(plain_json(value)),
            Event::KnownTag { .. } => self.forget_earlier(),
            Event::UnknownTag(field) => {
                if let Some(open) = self.open.last_mut() {
                    open.unknown.push(field);
                }
            }
            _ => {}
        }
    }

    fn put(&mut self, value: Value) {
        let name = std::mem::take(&mut self.name);
        match self.open.last_mut().map(|open| &mut open.value) {
            Some(Value::Array(items)) => items.push(value),
            Some(Value::Object(fields)) => {
                fields.insert(name, value);
            }
            _ => self.json = value,
        }
    }

    fn begin(&mut self, value: Value) {
        let name = std::mem::take(&mut self.name);
        self.open.push(Open { name, value, unknown: Vec::new() });
    }

    fn end(&mut self) {
        if let Some(open) = self.open.pop() {
            self.name = open.name;
            self.put(open.value);
        }
    }

    fn end_struct(&mut self, node: u8) {
        let path = self.path();
        if let Some(Open { value: Value::Object(fields), unknown, .. }) = self.open.last_mut() {
            self.unknown.extend(unknown.drain(..).map(|field| Unknown {
                path: path.clone(),
                tag: field.tag,
                bytes: field.bytes.to_vec(),
            }));
            for (field, info) in names::fields(self.message, node).filter(|(field, _)| field.tag().is_some()) {
                let name = camel_case(info.name);
                let Some(value) = fields.shift_remove(&name) else { continue };
                // An unknown field inside makes the value different from the default.
                let is_default = value == default_json(self.message, self.version, field, info)
                    && !self.unknown.iter().any(|unknown| is_within(&unknown.path, &path, &name));
                // Inserting them again puts tagged fields into the order of the schema.
                if !is_default {
                    fields.insert(name, value);
                }
            }
        }
        self.end();
    }

    /// Removes any earlier value of the tagged field that begins now, because the last duplicate wins.
    fn forget_earlier(&mut self) {
        let Some(Open { value: Value::Object(fields), .. }) = self.open.last_mut() else { return };
        if fields.shift_remove(&self.name).is_some() {
            let path = self.path();
            self.unknown.retain(|unknown| !is_within(&unknown.path, &path, &self.name));
        }
    }

    /// The path of the innermost open value.
    fn path(&self) -> String {
        let mut path = String::new();
        for (around, open) in self.open.iter().zip(self.open.iter().skip(1)) {
            match &around.value {
                Value::Array(items) => path += &format!("[{}]", items.len()),
                _ if path.is_empty() => path += &open.name,
                _ => path += &format!(".{}", open.name),
            }
        }
        path
    }
}

/// Whether `path` leads to, or into, the field `field` of the struct at the path `around`.
fn is_within(path: &str, around: &str, field: &str) -> bool {
    let inner = path.strip_prefix(around);
    let inner = if around.is_empty() { inner } else { inner.and_then(|inner| inner.strip_prefix('.')) };
    inner
        .and_then(|inner| inner.strip_prefix(field))
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

fn plain_json(value: Plain<'_>) -> Value {
    match value {
        Plain::Bool(value) => value.into(),
        Plain::Int(value) => value.into(),
        Plain::Float(value) if value.is_nan() => "NaN".into(),
        Plain::Float(f64::INFINITY) => "Infinity".into(),
        Plain::Float(f64::NEG_INFINITY) => "-Infinity".into(),
        Plain::Float(value) => Number::from_f64(value).into(),
        Plain::Uuid(value) => value.to_string().into(),
        Plain::String(value) => value.to_string().into(),
        Plain::Bytes(value) => BASE64_STANDARD.encode(value).into(),
        Plain::Records(value) => BASE64_STANDARD.encode(value.as_bytes()).into(),
        _ => Value::Null,
    }
}

/// The default value of a field.
fn default_json(message: Message, version: i16, field: &Field, info: &FieldInfo) -> Value {
    match (info.default, field.field_type(), field.struct_id()) {
        (DefaultValue::Null, ..) => Value::Null,
        _ if field.is_array() => Value::Array(Vec::new()),
        (_, _, Some(node)) => Value::Object(
            names::fields(message, node)
                .filter(|(field, _)| field.tag().is_none() && field.is_in(version))
                .map(|(field, info)| (camel_case(info.name), default_json(message, version, field, info)))
                .collect(),
        ),
        (DefaultValue::Int(value), FieldType::Bool, _) => Value::Bool(value != 0),
        (DefaultValue::Int(value), ..) => value.into(),
        (_, FieldType::Bool, _) => false.into(),
        (_, FieldType::Float64, _) => 0.0.into(),
        (_, FieldType::Uuid, _) => Uuid::ZERO.to_string().into(),
        (_, FieldType::String | FieldType::ClassicString | FieldType::Bytes | FieldType::Records, _) => "".into(),
        _ => 0.into(),
    }
}
