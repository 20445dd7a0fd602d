//! Messages in the form of Kafka's JSON, as the vectors have them.

use super::tree::Node;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Map, Number, Value, json};

/// A decoded message.
#[derive(Clone, Debug, PartialEq)]
pub struct Decoded {
    pub json: Value,
    pub unknown: Vec<Unknown>,
    /// The number of bytes after the message.
    pub rest: usize,
}

/// A tagged field that is not in the schema.
#[derive(Clone, Debug, PartialEq)]
pub struct Unknown {
    /// The path of the struct that contains it, such as `topics[0].partitions[1]`.
    pub path: String,
    pub tag: u32,
    pub bytes: Vec<u8>,
}

/// The unknown tagged fields that a vector lists.
pub fn unknown_of(row: &Value) -> Vec<Unknown> {
    let field = |field: &Value| Unknown {
        path: field["path"].as_str().unwrap().to_owned(),
        tag: u32::try_from(field["tag"].as_u64().unwrap()).unwrap(),
        bytes: hex::decode(field["hex"].as_str().unwrap()).unwrap(),
    };
    row["unknown"].as_array().into_iter().flatten().map(field).collect()
}

/// Sorts by path and tag.
pub fn sorted(mut unknown: Vec<Unknown>) -> Vec<Unknown> {
    unknown.sort_by(|a, b| (&a.path, a.tag).cmp(&(&b.path, b.tag)));
    unknown
}

/// The key for a field, from Kafka's name.
pub fn camel_case(name: &str) -> String {
    name[..1].to_ascii_lowercase() + &name[1..]
}

/// Whether the fields that both have are equal.
pub fn agree(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Object(a), Value::Object(b)) => a.iter().all(|(name, a)| b.get(name).is_none_or(|b| agree(a, b))),
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| agree(a, b)),
        (a, b) => a == b,
    }
}

/// A value in the form of Kafka's JSON, with all tagged fields that it has, and its unknown tagged fields.
pub fn json_of(node: &Node<'_>) -> (Value, Vec<Unknown>) {
    let mut unknown = Vec::new();
    (json_at(node, &mut String::new(), &mut unknown), unknown)
}

fn json_at(node: &Node<'_>, path: &mut String, all: &mut Vec<Unknown>) -> Value {
    match node {
        Node::Null => Value::Null,
        Node::Bool(value) => json!(value),
        Node::Int(value) => json!(value),
        Node::Float(value) if value.is_nan() => json!("NaN"),
        Node::Float(value) if value.is_infinite() => json!(if *value > 0.0 { "Infinity" } else { "-Infinity" }),
        Node::Float(value) => Value::Number(Number::from_f64(*value).unwrap()),
        Node::Uuid(value) => json!(value.to_string()),
        Node::String(value) => json!(std::str::from_utf8(value).unwrap()),
        Node::Bytes(value) => json!(BASE64_STANDARD.encode(value)),
        Node::Array(items) => {
            let len = path.len();
            let items = items.iter().enumerate().map(|(i, item)| {
                path.push_str(&format!("[{i}]"));
                let item = json_at(item, path, all);
                path.truncate(len);
                item
            });
            Value::Array(items.collect())
        }
        Node::Struct { fields, unknown } => {
            all.extend(unknown.iter().map(|of| Unknown { path: path.clone(), tag: of.tag, bytes: of.bytes.to_vec() }));
            let len = path.len();
            let mut object = Map::new();
            for (name, value) in fields {
                let name = camel_case(name);
                *path += &format!("{}{name}", if len == 0 { "" } else { "." });
                let value = json_at(value, path, all);
                path.truncate(len);
                object.insert(name, value);
            }
            Value::Object(object)
        }
    }
}
