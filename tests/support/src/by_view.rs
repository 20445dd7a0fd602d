//! Converts messages to JSON through their views. The command does the same through their tables.

use super::any_message::AnyMessage;
use super::json::{Decoded, Unknown, camel_case};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::schema::{FieldType, Secret};
use kafka_view::{DecodeError, Records, Str, TaggedFields, Uuid, Visitor};
use serde_json::{Map, Number, Value};

/// Decodes a message at the start of `bytes`.
pub fn decode(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, DecodeError> {
    let mut builder = Builder::default();
    let len = AnyMessage::from(message).visit(bytes, version, &mut builder)?;
    Ok(Decoded { json: builder.done, unknown: builder.unknown, rest: bytes.len() - len })
}

/// Builds JSON from the fields that a view shows.
#[derive(Default)]
struct Builder {
    /// The arrays and objects around the next value, each with its own name in the one around it.
    open: Vec<(String, Value)>,
    name: String,
    done: Value,
    unknown: Vec<Unknown>,
}

impl Builder {
    fn put(&mut self, value: impl Into<Value>) {
        let name = std::mem::take(&mut self.name);
        match self.open.last_mut() {
            Some((_, Value::Array(items))) => items.push(value.into()),
            Some((_, Value::Object(fields))) => drop(fields.insert(name, value.into())),
            _ => self.done = value.into(),
        }
    }

    fn begin(&mut self, value: Value) {
        self.open.push((std::mem::take(&mut self.name), value));
    }

    fn end(&mut self) {
        let (name, value) = self.open.pop().unwrap();
        self.name = name;
        self.put(value);
    }

    /// The path of the innermost open value.
    fn path(&self) -> String {
        let steps = self.open.iter().zip(self.open.iter().skip(1)).map(|((_, around), (name, _))| match around {
            Value::Array(items) => format!("[{}]", items.len()),
            _ => format!(".{name}"),
        });
        steps.collect::<String>().trim_start_matches('.').to_owned()
    }
}

impl Visitor for Builder {
    fn secret(&mut self, _: Secret) {}
    fn field(&mut self, name: &'static str, _: FieldType) {
        self.name = camel_case(name);
    }
    fn begin_struct(&mut self, _: &'static str) {
        self.begin(Map::new().into());
    }
    fn unknown_tagged_fields(&mut self, fields: TaggedFields<'_>) {
        let path = self.path();
        let unknown = fields.iter().map(|f| Unknown { path: path.clone(), tag: f.tag, bytes: f.bytes.to_vec() });
        self.unknown.extend(unknown);
    }
    fn end_struct(&mut self) {
        self.end();
    }
    fn begin_array(&mut self, _: usize) {
        self.begin(Vec::<Value>::new().into());
    }
    fn end_array(&mut self) {
        self.end();
    }
    fn null(&mut self) {
        self.put(Value::Null);
    }
    fn bool(&mut self, value: bool) {
        self.put(value);
    }
    fn int(&mut self, value: i64) {
        self.put(value);
    }
    fn float(&mut self, value: f64) {
        // JSON numbers are always finite.
        let text = match value {
            f64::INFINITY => "Infinity",
            f64::NEG_INFINITY => "-Infinity",
            _ => "NaN",
        };
        self.put(Number::from_f64(value).map_or_else(|| text.into(), Value::Number));
    }
    fn uuid(&mut self, value: Uuid) {
        self.put(value.to_string());
    }
    fn string(&mut self, value: Str<'_>) {
        self.put(value.to_string());
    }
    fn bytes(&mut self, value: &[u8]) {
        self.put(BASE64_STANDARD.encode(value));
    }
    fn records(&mut self, value: Records<'_>) {
        self.bytes(value.as_bytes());
    }
}
