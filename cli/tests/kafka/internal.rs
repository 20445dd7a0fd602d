//! Compares `kafka-view records --as` with Kafka's dump tool on the internal topics of a broker.
//!
//! Run it with `tests/kafka/run internal`, which starts a broker, fills its topics, and sets `KAFKA_VIEW_DUMP` to the
//! output of the dump tool.

use base64::{Engine, prelude::BASE64_STANDARD};
use kafka_view::messages::Message;
use kafka_view_cli::testing::json;
use kafka_view_cli::testing::{Command, Text};
use serde_json::Value;
use std::collections::BTreeMap;

/// The records of a file as the command shows them, by offset, without control records.
fn by_command(topic: &str, file: &str) -> BTreeMap<i64, Value> {
    let command = Command::parse(["records", "--json", "--show-secrets", "--as", topic, file]).unwrap();
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: None };
    command.execute(&mut std::io::empty(), &mut text, &mut std::io::sink()).unwrap();
    let lines = String::from_utf8(out).unwrap();
    let lines = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let batches = lines.flat_map(|line| line["batches"].as_array().unwrap().clone());
    let data = batches.filter(|batch| batch["control"] == false);
    let records = data.flat_map(|batch| batch["records"].as_array().unwrap().clone());
    records.map(|record| (record["offset"].as_i64().unwrap(), record)).collect()
}

/// A number, which the dump tool may have put in quotes.
fn number(value: &Value) -> i64 {
    value.as_i64().unwrap_or_else(|| value.as_str().unwrap().parse().unwrap())
}

/// Turns `TopicRecord` into `TOPIC_RECORD`.
fn upper(name: &str) -> String {
    let mut upper = String::new();
    for (i, c) in name.chars().enumerate() {
        if i > 0 && c.is_uppercase() {
            upper.push('_');
        }
        upper.extend(c.to_uppercase());
    }
    upper
}

/// Converts a value to the form of the dump tool, which names the status of a transaction, and decodes the subscription
/// and assignment of classic group members.
fn as_dump_tool(data: &Value) -> Value {
    const STATUS: [&str; 8] = [
        "Empty",
        "Ongoing",
        "PrepareCommit",
        "PrepareAbort",
        "CompleteCommit",
        "CompleteAbort",
        "Dead",
        "PrepareEpochFence",
    ];
    let mut data = data.clone();
    if let Some(status) = data.get_mut("transactionStatus") {
        *status = STATUS[usize::try_from(status.as_u64().unwrap()).unwrap()].into();
    }
    for member in data.get_mut("members").and_then(Value::as_array_mut).into_iter().flatten() {
        for (field, name) in
            [("subscription", "ConsumerProtocolSubscription"), ("assignment", "ConsumerProtocolAssignment")]
        {
            let bytes = BASE64_STANDARD.decode(member[field].as_str().unwrap()).unwrap();
            let message = Message::from_name(name).unwrap();
            let (version, body) = message.schema().split_version(&bytes).unwrap();
            member[field] = json::decode(message, version, body).unwrap().json;
        }
    }
    data
}

/// Compares a line of the dump tool with a record, and returns the name of the record's type.
fn compare(line: &str, record: &Value) -> String {
    let (front, payload) = line.split_once("payload: ").unwrap();
    if let Some((_, key)) = front.split_once(" key: ") {
        let key: Value = serde_json::from_str(key).unwrap();
        assert_eq!(number(&key["type"]), record["key"]["type"], "{line}");
        assert_eq!(key["data"], record["key"]["data"], "{line}");
    }
    let Ok(payload) = serde_json::from_str::<Value>(payload) else {
        assert_eq!(payload.trim(), "<DELETE>", "{line}");
        assert_eq!(record["tombstone"], true, "{record}");
        return "tombstone".to_owned();
    };
    let value = &record["value"];
    assert_eq!(number(&payload["version"]), value["version"], "{line}");
    assert_eq!(payload["data"], as_dump_tool(&value["data"]), "{line}");
    let name = value["name"].as_str().unwrap();
    if let Some(kafka) = payload["type"].as_str() {
        assert_eq!(kafka, upper(name), "{line}");
    }
    name.to_owned()
}

#[test]
#[ignore = "needs a dump of a broker's logs"]
fn same_records_as_the_dump_tool() {
    let dump = std::env::var_os("KAFKA_VIEW_DUMP").expect("`tests/kafka/run internal` should set KAFKA_VIEW_DUMP");
    let text = format!("\n{}", std::fs::read_to_string(dump).unwrap());
    let (mut counts, mut snapshots) = (BTreeMap::<String, usize>::new(), 0);
    for part in text.split("\nAs ").skip(1) {
        let (topic, output) = part.split_once('\n').unwrap();
        let (file, output) = output.split_once("Dumping ").unwrap().1.split_once('\n').unwrap();
        let mut ours = by_command(topic, file);
        snapshots += usize::from(file.ends_with(".checkpoint"));
        for line in output.lines().filter(|line| line.contains(" payload: ")) {
            let offset = line.split(' ').nth(2).unwrap().parse().unwrap();
            let record = ours.remove(&offset).unwrap_or_else(|| panic!("{file}: missing: {line}"));
            *counts.entry(compare(line, &record)).or_default() += 1;
        }
        assert!(ours.is_empty(), "{file}: {ours:?}");
    }
    println!("equal: {counts:?}, including {snapshots} snapshots of the metadata log");
    for name in ["OffsetCommitValue", "ShareSnapshotValue", "TransactionLogValue", "PartitionRecord", "tombstone"] {
        assert!(counts.contains_key(name), "no {name}: {counts:?}");
    }
    assert!(snapshots > 0);
}
