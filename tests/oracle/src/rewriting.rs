//! Changes the names and addresses in every vector, and asks Kafka what has changed.

use crate::mutate::{Input, Vector};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::rewrite::Rewriter;
use kafka_view::schema::{Entity, Select, Value};
use serde_json::Value as Json;
use std::collections::BTreeMap;

const PREFIX: &str = "tenant.";

const ADDRESSES: [Entity; 2] = [Entity::Host, Entity::Port];

/// The messages inside bytes that have names, too.
const EMBEDDED: [Entity; 2] = [Entity::ConsumerSubscription, Entity::ConsumerAssignment];

/// Each vector as it was, and with changes.
pub fn inputs(vectors: &[Vector]) -> impl Iterator<Item = Input> {
    vectors.iter().flat_map(|vector| {
        let Input { message, version, bytes } = vector.input();
        let changed = Input { message, version, bytes: changed(message, version, &bytes) };
        [Input { message, version, bytes }, changed]
    })
}

fn changed(message: Message, version: i16, bytes: &[u8]) -> Vec<u8> {
    let entities = [Entity::RENAMING, &ADDRESSES].concat();
    let mut rewriter = Rewriter::new(&entities, |field| match field.value() {
        Value::String(name) => field.replace_pieces(&[PREFIX.as_bytes(), name.as_bytes()]),
        Value::Int(port) => field.replace(Value::Int(other(port))),
        _ => {}
    });
    let mut out = vec![0; 2 * bytes.len() + (1 << 16)];
    match rewriter.message(message.schema(), version, bytes, &mut out).expect("a vector can change") {
        Some(len) => out[..len].to_vec(),
        None => bytes.to_vec(),
    }
}

/// Another port.
fn other(port: i64) -> i64 {
    port ^ 1
}

/// Compares Kafka's answers for both. Returns the number of changes.
pub fn check(original: &Input, answers: [&str; 2]) -> Result<usize, String> {
    let [before, after] = answers.map(|answer| serde_json::from_str::<Json>(answer).unwrap_or_default());
    if after["ok"] != true || after["rest"] != before["rest"] {
        return Err(format!("Kafka refuses the changed message\n  {original}\n  {after}"));
    }
    let mut found = BTreeMap::new();
    differences(&before["json"], &after["json"], String::new(), &mut found);
    let expected = expected(original);
    if found == expected {
        Ok(found.len())
    } else {
        Err(format!("Kafka sees other changes\n  {original}\n  expected {expected:?}\n  found {found:?}"))
    }
}

/// The paths of all values that differ, with the new ones.
fn differences(before: &Json, after: &Json, path: String, all: &mut BTreeMap<String, Json>) {
    match (before, after) {
        (Json::Object(before), Json::Object(after)) if before.len() == after.len() => {
            for ((name, before), (new_name, after)) in before.iter().zip(after) {
                let dot = if path.is_empty() { "" } else { "." };
                let name = if name == new_name { name } else { "other fields" };
                differences(before, after, format!("{path}{dot}{name}"), all);
            }
        }
        (Json::Array(before), Json::Array(after)) if before.len() == after.len() => {
            for (i, (before, after)) in before.iter().zip(after).enumerate() {
                differences(before, after, format!("{path}[{i}]"), all);
            }
        }
        _ if before == after => {}
        _ => drop(all.insert(path, after.clone())),
    }
}

/// The paths of all names and addresses, with their new values. These come from our tables, which were compared with Kafka's schemas.
fn expected(original: &Input) -> BTreeMap<String, Json> {
    let Input { message, version, bytes } = original;
    let entities = [Entity::RENAMING, &ADDRESSES, &EMBEDDED].concat();
    let mut fields = Select::new(message.schema(), bytes, *version, &entities).expect("a vector has a known version");
    let mut all = BTreeMap::new();
    while let Some(field) = fields.next() {
        let field = field.expect("a vector decodes");
        let new = match field.value {
            Value::String(name) => format!("{PREFIX}{name}").into(),
            Value::Int(port) => other(port).into(),
            Value::Bytes(bytes) => match embedded(field.entity, bytes) {
                Some(changed) if changed != bytes => BASE64_STANDARD.encode(changed).into(),
                _ => continue,
            },
            _ => continue,
        };
        all.insert(fields.path().with(message.names()).to_string(), new);
    }
    all
}

/// The bytes with a changed message inside. Kafka checks this message itself with the vectors of its own.
fn embedded(entity: Entity, bytes: &[u8]) -> Option<Vec<u8>> {
    let name = if entity == EMBEDDED[0] { "ConsumerProtocolSubscription" } else { "ConsumerProtocolAssignment" };
    let message = Message::from_name(name)?;
    let declared = message.schema().split_version(bytes).ok().map(|(version, _)| version);
    let mut versions = declared.into_iter().chain((entity == EMBEDDED[0]).then_some(0));
    let body = bytes.get(2..)?;
    let version = versions.find(|&version| kafka_view::schema::skip(message.schema(), body, version).is_ok())?;
    Some([&bytes[..bytes.len() - body.len()], &changed(message, version, body)].concat())
}
