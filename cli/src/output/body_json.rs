//! Converts a message body to JSON, in the format of Kafka's own converters. [`crate::input::json`] does the reverse.
//!
//! Field names are in camelCase. UUIDs are 22 characters of base64url; bytes and records are standard base64. int64
//! values are exact. NaN and the infinities are strings, as Java prints them.

use super::json::{Json, Object};
use crate::inspect::body::{Content, Node, Struct};
use crate::names::camel_case;
use kafka_view::schema::Value;

/// A header, a body, or a struct in one.
pub(crate) fn struct_json(of: Struct<'_>) -> Json<'_> {
    let members = of.members.into_iter().map(|member| (camel_case(member.info.name), node_json(member.node)));
    members.collect::<Object<'_>>().into()
}

fn node_json(node: Node<'_>) -> Json<'_> {
    match node.content {
        Content::Value(value) => value_json(value),
        Content::Struct(of) => struct_json(of),
        Content::Array(array) => Json::list(move |add| array.elements().for_each(|element| add(node_json(element)))),
    }
}

/// A value that is neither a struct nor an array.
pub(crate) fn value_json(value: Value<'_>) -> Json<'_> {
    match value {
        Value::Bool(value) => Json::of(value),
        Value::Int(value) => Json::of(value),
        Value::Float(value) if value.is_nan() => Json::of("NaN"),
        Value::Float(f64::INFINITY) => Json::of("Infinity"),
        Value::Float(f64::NEG_INFINITY) => Json::of("-Infinity"),
        Value::Float(value) => Json::of(value),
        Value::Uuid(value) => Json::of(value.to_string()),
        Value::String(value) => Json::Text(value),
        Value::Bytes(value) => Json::Base64(value),
        Value::Records(value) => Json::Base64(value.as_bytes()),
        _ => Json::NULL,
    }
}

/// `[{"path","tag","hex"}, ..]` for the unknown tagged fields of some structs, each of which comes with its own path. Returns
/// `None` if there are none.
pub(crate) fn unknown_json<'a>(structs: &[(&'static str, &Struct<'a>)]) -> Option<Json<'a>> {
    let structs: Vec<_> =
        structs.iter().filter(|(_, of)| of.has_unknown()).map(|&(path, of)| (path, of.clone())).collect();
    if structs.is_empty() {
        return None;
    }
    Some(Json::list(move |add| {
        for (path, of) in &structs {
            of.each_unknown(path, &mut |path, field| {
                let members = [("path", Json::of(path)), ("tag", Json::of(field.tag)), ("hex", Json::Hex(field.bytes))];
                add(Object::from_iter(members).into());
            });
        }
    }))
}
