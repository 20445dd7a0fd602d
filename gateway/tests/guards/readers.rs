//! Two ways to read what the gateway forwarded: with Kafka's classes, and with the library.

use super::audit::join;
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::schema::{Event, Value, Walk};
use serde_json::{Value as Json, json};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};

/// The values of a message by their paths, in the form of Kafka's JSON.
pub type Values = Vec<(String, Json)>;

pub trait Reader {
    /// Returns the values of a message and the bytes after it. `None` if the reader rejects it.
    fn read<'b>(&mut self, message: &str, version: i16, bytes: &'b [u8]) -> Option<(Values, &'b [u8])>;
}

pub struct Library;

impl Reader for Library {
    fn read<'b>(&mut self, name: &str, version: i16, bytes: &'b [u8]) -> Option<(Values, &'b [u8])> {
        let message = Message::from_name(name).unwrap();
        let mut walk = Walk::new(message.schema(), bytes, version).ok()?;
        let (mut values, mut structs) = (Vec::new(), Vec::<String>::new());
        for step in walk.by_ref() {
            let step = step.ok()?;
            let path = || match structs.last() {
                Some(path) => join(path, message.names().field_info(step.field.unwrap()).unwrap()),
                None => name.to_owned(),
            };
            match step.event {
                Event::BeginStruct { .. } => structs.push(path()),
                Event::EndStruct { .. } => _ = structs.pop(),
                Event::Value(Value::Bool(value)) => values.push((path(), value.into())),
                Event::Value(Value::Int(value)) => values.push((path(), value.into())),
                Event::Value(Value::Uuid(id)) => values.push((path(), id.to_string().into())),
                Event::Value(Value::String(text)) => values.push((path(), text.to_string().into())),
                Event::Value(Value::Bytes(bytes)) => values.push((path(), BASE64_STANDARD.encode(bytes).into())),
                _ => {}
            }
        }
        Some((values, walk.rest()))
    }
}

/// The process of `tests/kafka/oracle`.
pub struct Kafka(Child);

impl Kafka {
    pub fn start(release: &str) -> Self {
        let mut oracle = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/kafka/oracle"));
        Kafka(oracle.env("KAFKA_VERSION", release).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }
}

impl Reader for Kafka {
    fn read<'b>(&mut self, message: &str, version: i16, bytes: &'b [u8]) -> Option<(Values, &'b [u8])> {
        let question = json!({ "message": message, "version": version, "hex": hex::encode(bytes) });
        self.0.stdin.as_mut().unwrap().write_all(format!("{question}\n").as_bytes()).unwrap();
        let line = BufReader::new(self.0.stdout.as_mut().unwrap()).lines().next().expect("the oracle has ended");
        let answer: Json = serde_json::from_str(&line.unwrap()).unwrap();
        if answer["supported"] != true {
            return None;
        }
        let values = flatten(message, &answer["json"]);
        let rest = usize::try_from(answer["rest"].as_u64().unwrap()).unwrap();
        Some((values, &bytes[bytes.len() - rest..]))
    }
}

impl Drop for Kafka {
    fn drop(&mut self) {
        // This closes its input, which ends it.
        let _ = self.0.wait();
    }
}

fn flatten(path: &str, json: &Json) -> Values {
    match json {
        Json::Null => Vec::new(),
        Json::Array(items) => items.iter().flat_map(|item| flatten(path, item)).collect(),
        Json::Object(fields) => {
            fields.iter().flat_map(|(key, value)| flatten(&format!("{path}.{key}"), value)).collect()
        }
        value => vec![(path.to_owned(), value.clone())],
    }
}
