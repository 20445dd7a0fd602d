//! Formats the fields of a message, as Kafka's schema JSON or as a table of one version.

use super::text::Line;
use crate::names::{self, type_name};
use crate::value::first_sentence;
use kafka_view::messages::Message;
use kafka_view::schema::{DefaultValue, Field, FieldInfo, FieldType, MessageKind};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The first and the last version. The last is [`OPEN`] if the range has no end.
type Range = (i16, i16);

const OPEN: i16 = i16::MAX;

/// Limits a range of versions to another one.
fn cut((first, last): (i16, Option<i16>), within: Range) -> Range {
    (first.max(within.0), last.unwrap_or(OPEN).min(within.1))
}

/// A range of versions, as Kafka writes it.
fn range_text((first, last): Range) -> String {
    match last {
        OPEN => format!("{first}+"),
        last if first == last => first.to_string(),
        last if first > last => "none".to_owned(),
        last => format!("{first}-{last}"),
    }
}

/// A closed range of versions, as Kafka writes it.
#[must_use]
pub fn versions(range: std::ops::RangeInclusive<i16>) -> String {
    range_text((*range.start(), *range.end()))
}

/// A range of versions without an end, as Kafka writes it. `None` means no versions.
#[must_use]
pub fn from_on(first: Option<i16>) -> String {
    first.map_or_else(|| "none".to_owned(), |first| range_text((first, OPEN)))
}

/// Kafka's name for the kind of a message.
#[must_use]
pub fn kind(message: Message) -> &'static str {
    match message.schema().kind {
        MessageKind::Request => "request",
        MessageKind::Response => "response",
        MessageKind::Header => "header",
        _ => "data",
    }
}

/// The declaration of a message as Kafka's schema JSON.
#[must_use]
pub fn to_json(message: Message) -> Value {
    let mut all = Map::new();
    if let Some(api) = message.schema().api_key {
        all.insert("apiKey".into(), api.0.into());
    }
    all.insert("type".into(), kind(message).into());
    if !message.names().listeners.is_empty() {
        all.insert("listeners".into(), message.names().listeners.into());
    }
    all.insert("name".into(), message.name().into());
    all.insert("validVersions".into(), versions(message.schema().versions()).into());
    all.insert("flexibleVersions".into(), from_on(message.schema().flexible_from()).into());
    // A struct that several fields use is declared once, in `commonStructs`.
    let mut held: BTreeMap<u8, usize> = BTreeMap::new();
    for node in
        message.schema().struct_ids().flat_map(|node| message.schema().fields(node).iter().filter_map(Field::struct_id))
    {
        *held.entry(node).or_default() += 1;
    }
    let common: Vec<u8> = held.into_iter().filter(|(_, times)| *times > 1).map(|(node, _)| node).collect();
    let whole = (*message.schema().versions().start(), OPEN);
    all.insert("fields".into(), fields(message, 0, whole, &common));
    if !common.is_empty() {
        let common = common.iter().filter_map(|&node| {
            let name = message.names().struct_info(node)?.name;
            Some(
                json!({ "name": name, "versions": range_text(whole), "fields": fields(message, node, whole, &common) }),
            )
        });
        all.insert("commonStructs".into(), common.collect());
    }
    Value::Object(all)
}

/// Writes a declaration as Kafka's own files do: a field is one line, and the fields of its struct follow indented.
#[must_use]
pub fn to_kafka_text(declaration: &Value) -> String {
    let mut text = String::new();
    write_object(declaration, 1, &mut text);
    text
}

fn write_object(object: &Value, depth: usize, text: &mut String) {
    for (i, (key, value)) in object.as_object().into_iter().flatten().enumerate() {
        *text += if i == 0 { "{ " } else { ", " };
        *text += &format!("\"{key}\": ");
        let fields = value.as_array().filter(|items| items.iter().any(Value::is_object));
        let Some(fields) = fields else {
            *text += &value.to_string();
            continue;
        };
        for (i, field) in fields.iter().enumerate() {
            *text += &format!("{}\n{:2$}", if i == 0 { "[" } else { "," }, "", 2 * depth);
            write_object(field, depth.saturating_add(1), text);
        }
        text.push(']');
    }
    *text += " }";
}

fn fields(message: Message, node: u8, within: Range, common: &[u8]) -> Value {
    names::fields(message, node)
        .map(|(field, info)| {
            let range = cut(field.versions(), within);
            let mut all = Map::new();
            let mut put = |key: &str, value: Value| all.insert(key.to_owned(), value);
            put("name", info.name.into());
            put("type", kafka_type(message, field).into());
            put("versions", range_text(range).into());
            if let Some(nullable) =
                field.nullable_versions().map(|nullable| cut(nullable, range)).filter(|(first, last)| first <= last)
            {
                put("nullableVersions", range_text(nullable).into());
            }
            if let Some(tag) = field.tag() {
                put("tag", tag.into());
                put("taggedVersions", range_text(range).into());
            }
            if field.field_type() == FieldType::ClassicString {
                put("flexibleVersions", "none".into());
            }
            if let Some(default) = default(field, info) {
                put("default", default.into());
            }
            for (key, is) in [("ignorable", info.is_ignorable), ("mapKey", info.is_map_key)] {
                if is {
                    put(key, true.into());
                }
            }
            if let Some(entity) = info.entity_type {
                put("entityType", entity.into());
            }
            put("about", info.about.into());
            if let Some(node) = field.struct_id().filter(|node| !common.contains(node)) {
                put("fields", fields(message, node, range, common));
            }
            Value::Object(all)
        })
        .collect()
}

/// The type of a field in Kafka's schemas, which have only one type of string.
fn kafka_type(message: Message, field: &Field) -> String {
    type_name(message, field).replace("nullable_string", "string")
}

/// The default of a field, as Kafka writes it. `None` if it is zero or empty.
fn default(field: &Field, info: &FieldInfo) -> Option<String> {
    match (info.default, field.field_type()) {
        (DefaultValue::Null, _) => Some("null".to_owned()),
        (DefaultValue::Int(value), FieldType::Bool) => Some((value != 0).to_string()),
        (DefaultValue::Int(value), _) if value == i64::from(i32::MAX) || value == i64::MAX => {
            Some(format!("{value:#x}"))
        }
        (DefaultValue::Int(value), _) => Some(value.to_string()),
        _ => None,
    }
}

/// The fields of one version as lines of a table.
#[must_use]
pub fn to_lines(message: Message, version: i16) -> Vec<Line> {
    let mut lines = vec![Line {
        name: message.name().to_owned(),
        kind: format!("{} v{version}", kind(message)),
        about: message.names().struct_info(0).map_or("", |of| first_sentence(of.about)).to_owned(),
        ..Line::default()
    }];
    add_lines(message, 0, version, 1, &mut lines);
    lines
}

fn add_lines(message: Message, node: u8, version: i16, depth: usize, lines: &mut Vec<Line>) {
    for (field, info) in names::fields(message, node).filter(|(field, _)| field.is_in(version)) {
        let notes = [
            field.tag().map(|tag| format!("tag {tag}")),
            field.is_nullable_in(version).then(|| "nullable".to_owned()),
            default(field, info).map(|default| format!("default {default}")),
            info.is_map_key.then(|| "map key".to_owned()),
            info.entity_type.map(str::to_owned),
        ];
        lines.push(Line {
            depth,
            name: info.name.to_owned(),
            kind: kafka_type(message, field),
            value: notes.into_iter().flatten().collect::<Vec<_>>().join(", "),
            about: info.about.to_owned(),
            ..Line::default()
        });
        if let Some(node) = field.struct_id() {
            add_lines(message, node, version, depth.saturating_add(1), lines);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kafka_text_is_json_with_a_field_per_line() {
        for message in Message::all() {
            let declaration = to_json(message);
            let text = to_kafka_text(&declaration);
            assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), declaration);
            assert!(text.lines().all(|line| line.matches("\"name\": ").count() == 1), "{text}");
        }
    }
}
