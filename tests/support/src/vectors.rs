//! Loads test vectors: lines of JSON with Kafka's bytes.

use kafka_view::messages::Message;
use kafka_view::records::Record;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::LazyLock;

/// Returns the lines of a file in `tests/data`, or of the same file in `KAFKA_VIEW_SHARED`, if it exists there. An absolute
/// path is read as it is.
pub fn rows(file: &str) -> Vec<Value> {
    let own = crate::project("tests/data").join(file);
    let shared = std::env::var_os("KAFKA_VIEW_SHARED").map(|shared| PathBuf::from(shared).join("vectors").join(file));
    let text = std::fs::read_to_string(shared.filter(|file| file.exists()).unwrap_or(own)).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// The lines of all messages, including those that brokers store, each with its message.
pub static OF_MESSAGES: LazyLock<Vec<(Message, Value, String)>> = LazyLock::new(|| {
    let folder = crate::project("tests/data");
    let of = |kind| std::fs::read_dir(folder.join(kind)).unwrap().map(|file| file.unwrap().path());
    let mut files: Vec<_> = of("messages").chain(of("storage")).collect();
    files.sort();
    let mut rows = Vec::new();
    for file in files {
        for line in std::fs::read_to_string(file).unwrap().lines() {
            let row: Value = serde_json::from_str(line).unwrap();
            if let Some(message) = Message::from_name(row["message"].as_str().unwrap()) {
                rows.push((message, row, line.to_owned()));
            }
        }
    }
    rows
});

/// The bodies of all messages, with their versions.
pub fn bodies() -> Vec<(Message, i16, Vec<u8>)> {
    OF_MESSAGES.iter().map(|(message, row, _)| (*message, version_of(row), bytes_of(row))).collect()
}

/// Changes to a small body, as position and new byte: each flipped bit, and the values around which a length changes its meaning.
pub fn byte_changes(body: &[u8]) -> impl Iterator<Item = (usize, u8)> {
    body.iter().enumerate().flat_map(|(at, &old)| {
        let new: BTreeSet<u8> = (0..8).map(|bit| old ^ 1 << bit).chain([old ^ 0x7f, !old, 0, 0x7f]).collect();
        new.into_iter().filter(move |byte| *byte != old).map(move |byte| (at, byte))
    })
}

pub fn version_of(row: &Value) -> i16 {
    i16::try_from(row["version"].as_i64().unwrap()).unwrap()
}

pub fn bytes_of(row: &Value) -> Vec<u8> {
    hex::decode(row["hex"].as_str().unwrap()).unwrap()
}

pub fn hex_of(bytes: Option<&[u8]>) -> Value {
    bytes.map_or(Value::Null, |bytes| hex::encode(bytes).into())
}

/// Converts a record to the form of `batches.jsonl`, without its sequence.
pub fn record_json(record: &Record<'_>) -> Value {
    let headers: Vec<_> =
        record.headers.iter().map(|h| json!([hex_of(Some(h.key.as_bytes())), hex_of(h.value)])).collect();
    assert_eq!((headers.len(), headers.is_empty()), (record.headers.len(), record.headers.is_empty()));
    json!({
        "offset": record.offset, "timestamp": record.timestamp, "key": hex_of(record.key), "value": hex_of(record.value),
        "headers": headers,
    })
}

/// Computes the checksum of old messages, bit by bit.
pub fn ieee(bytes: &[u8]) -> u32 {
    reflected(bytes, 0xedb8_8320)
}

/// Computes the checksum of batches, bit by bit.
pub fn castagnoli(bytes: &[u8]) -> u32 {
    reflected(bytes, 0x82f6_3b78)
}

fn reflected(bytes: &[u8], polynomial: u32) -> u32 {
    !bytes.iter().fold(!0, |crc, &byte| {
        (0..8).fold(crc ^ u32::from(byte), |crc, _| crc >> 1 ^ if crc & 1 == 1 { polynomial } else { 0 })
    })
}
