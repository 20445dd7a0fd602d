//! Generated values of every message in every version.

use super::{agree, by_table_alone, check_any, check_prefix, encode, in_pieces, sorted};
use crate::support::cases::one_of;
use crate::support::strict;
use crate::support::tree::Node;
use crate::support::values::{self, Filling};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view_cli::json::{self, Unknown, camel_case};
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use serde_json::{Map, Number, Value, json};

/// Tries up to `cases` values of every message and version, or the number in `PROPTEST_CASES`.
fn every_message<S: Strategy>(cases: u32, given: impl Fn(Message, i16) -> S, test: impl Fn(Message, i16, S::Value)) {
    let cases = std::env::var("PROPTEST_CASES").map_or(cases.div_ceil(one_of(8)), |cases| cases.parse().unwrap());
    let mut tried = 0;
    for message in Message::all() {
        for version in message.schema().versions() {
            // A failure is printed, not kept in a file.
            let mut runner = TestRunner::new(Config { cases, failure_persistence: None, ..Config::default() });
            let result = runner.run(&given(message, version), |value| {
                test(message, version, value);
                Ok(())
            });
            result.unwrap_or_else(|error| panic!("{message:?} {version}: {error}"));
            tried += cases;
        }
    }
    assert!(tried >= 750 * cases, "{tried}");
}

/// Tree, view, value and JSON of a message encode to the same bytes, in which the strict check finds nothing.
#[test]
fn values_go_every_way() {
    every_message(4, values::any, |message, version, node: Node<'_>| {
        let bytes = node.encode(message, version).unwrap();
        assert!(check_any(message, version, &bytes));
        assert_eq!(strict::findings(message, version, &bytes), Ok(Vec::new()));
        assert_eq!(by_table_alone(message, version, &bytes), Ok(bytes.len()));

        assert_eq!(encode(message, &bytes, version, version, bytes.len()).as_ref(), Ok(&bytes));
        assert_eq!(in_pieces(message, &bytes, version, version), bytes);
        let (given, unknown) = json_of(&node);
        assert_eq!(json::encode(message, version, &given, &unknown).as_ref(), Ok(&bytes));
        let decoded = json::decode(message, version, &bytes).unwrap();
        assert_eq!(decoded.rest, 0);
        assert!(agree(&given, &decoded.json), "{given} {}", decoded.json);
        assert_eq!(sorted(decoded.unknown.clone()), sorted(unknown.clone()));
        // Encoding leaves out tagged fields that hold their default, and only those.
        assert_eq!(json::encode(message, version, &decoded.json, &decoded.unknown).as_ref(), Ok(&bytes));
    });
}

#[test]
fn prefixes_are_incomplete() {
    let given = |message, version| (values::any(message, version), any::<[prop::sample::Index; 6]>());
    every_message(2, given, |message, version, (node, cuts)| {
        let bytes = node.encode(message, version).unwrap();
        if bytes.is_empty() {
            return;
        }
        let last = (1..=bytes.len().min(4)).map(|n| bytes.len() - n);
        for cut in last.chain(cuts.iter().map(|cut| cut.index(bytes.len()))) {
            check_prefix(message, version, &bytes, cut);
        }
    });
}

#[test]
fn changed_bytes() {
    let changes = any::<[(prop::sample::Index, u8); 6]>();
    let given = move |message, version| (values::any(message, version), changes.clone());
    every_message(3, given, |message, version, (node, changes)| {
        let bytes = node.encode(message, version).unwrap();
        for (at, byte) in changes.iter().filter(|_| !bytes.is_empty()) {
            let mut bytes = bytes.clone();
            let at = at.index(bytes.len());
            // Often a neighbour of the old byte, which changes a length, a count or a tag by one.
            bytes[at] = if byte % 4 == 0 { bytes[at].wrapping_add(byte / 4 % 3).wrapping_sub(1) } else { *byte };
            check_any(message, version, &bytes);
        }
    });
}

/// A struct in a tagged field is not left out if it has an unknown tag, even if all of its fields hold their defaults.
#[test]
fn defaults_with_unknown_tags_are_not_the_default() {
    let mut structs = 0;
    for message in Message::all() {
        let of_structs =
            |node| message.schema().fields(node).iter().any(|f| f.tag().is_some() && f.struct_id().is_some());
        for version in message.schema().versions().filter(|_| message.schema().struct_ids().any(of_structs)) {
            let with = Filling { text: "t", bytes: b"b", len: 2, tagged_defaults: true };
            let bytes = values::filled(message, version, with).encode(message, version).unwrap();
            assert!(check_any(message, version, &bytes), "{message:?} {version}");
            assert_eq!(strict::findings(message, version, &bytes), Ok(Vec::new()));
            structs += 1;
        }
    }
    assert!(structs >= 20, "{structs}");
}

/// A value in the form of Kafka's JSON, with all tagged fields that it has, and its unknown tagged fields.
fn json_of(node: &Node<'_>) -> (Value, Vec<Unknown>) {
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
