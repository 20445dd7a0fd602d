//! Compares the records of the remote log with Kafka's `RemoteLogMetadataSerde`.

use crate::support::{by_view, java};
use kafka_view::storage::Topic;
use kafka_view::storage::remote_log_metadata::RemoteLogRecord;
use serde_json::Value;
use std::collections::BTreeMap;

/// Returns records that Kafka wrote, and its reading of `lines`.
fn kafka(lines: &[String]) -> [Vec<Value>; 2] {
    let text = java::answers("RemoteLog.java", lines);
    let (written, read) = text.split_once("\n\n").unwrap();
    let parsed = |text: &str| text.lines().map(|line| serde_json::from_str(line).unwrap()).collect::<Vec<Value>>();
    let (written, read) = (parsed(written), parsed(read));
    assert_eq!(read.len(), lines.len());
    [written, read]
}

/// Decodes a record to the name of its message and its JSON.
fn decoded(bytes: &[u8]) -> (&'static str, Value) {
    let stored = Topic::RemoteLogMetadata.value(None, bytes).unwrap();
    let message = stored.message.unwrap();
    (message.name(), by_view::decode(message, stored.version, stored.body).unwrap().json)
}

/// Decodes a record and encodes it again.
fn rewritten(bytes: &[u8]) -> Vec<u8> {
    let mut buf = vec![0; bytes.len()];
    let n = RemoteLogRecord::decode(bytes).unwrap().store(&mut buf).unwrap();
    buf.truncate(n);
    buf
}

#[test]
#[ignore = "needs a JDK and Maven"]
fn same_records_as_kafkas_serde() {
    let vectors = include_str!("../data/storage/storage.jsonl").lines();
    let vectors: Vec<Value> = vectors.map(|line| serde_json::from_str(line).unwrap()).collect();
    let remote = vectors.iter().filter(|row| row["message"].as_str().unwrap().starts_with("Remote"));
    let ours: Vec<Vec<u8>> =
        remote.map(|row| rewritten(&hex::decode(row["framed"].as_str().unwrap()).unwrap())).collect();
    let lines: Vec<String> = ours.iter().map(hex::encode).collect();
    assert!(lines.len() >= 19);
    let [written, read] = kafka(&lines);

    let mut counts = BTreeMap::<&str, usize>::new();
    for line in &written {
        let bytes = hex::decode(line["hex"].as_str().unwrap()).unwrap();
        let (name, json) = decoded(&bytes);
        assert_eq!((line["name"].as_str(), &line["json"]), (Some(name), &json));
        assert_eq!(rewritten(&bytes), bytes, "{line}");
        *counts.entry(name).or_default() += 1;
    }
    assert!(counts.len() == 4 && counts.values().all(|&n| n >= 3), "{counts:?}");

    let (mut accepted, mut refused) = (0, 0);
    for (line, bytes) in read.iter().zip(&ours) {
        // Such as a segment without leader epochs.
        if line["error"].is_string() {
            refused += 1;
            continue;
        }
        let (name, json) = decoded(bytes);
        assert_eq!((line["name"].as_str(), &line["json"]), (Some(name), &json));
        accepted += 1;
    }
    println!("equal: {counts:?} written by Kafka, and {accepted} vectors; Kafka refuses {refused} more");
    assert!(accepted >= 4, "{read:?}");
}
