//! Sample messages of every API.

use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::schema::MessageKind;

/// A row of the library's test data.
pub struct Row {
    pub api: ApiKey,
    pub version: i16,
    pub body: Vec<u8>,
}

/// The messages of this kind that Kafka's serializers wrote for the library's tests, without those that name nothing.
pub fn rows(kind: &str) -> Vec<Row> {
    let mut rows = Vec::new();
    for file in std::fs::read_dir("../tests/data/messages").unwrap() {
        for line in std::fs::read_to_string(file.unwrap().path()).unwrap().lines() {
            let row: serde_json::Value = serde_json::from_str(line).unwrap();
            let api = row["message"].as_str().unwrap().strip_suffix(kind).and_then(ApiKey::from_name);
            let Some(api) = api.filter(|_| row["kind"] != "default") else { continue };
            let body = hex::decode(row["hex"].as_str().unwrap()).unwrap();
            rows.push(Row { api, version: row["version"].as_i64().unwrap().try_into().unwrap(), body });
        }
    }
    assert!(rows.len() > 500);
    // The order of the files differs between systems, but a sample of the rows must not.
    rows.sort_by_key(|row| row.api.0);
    rows
}

/// The body of a request with nothing but defaults.
pub fn defaults(api: ApiKey, version: i16) -> Vec<u8> {
    let mut body = Vec::new();
    Message::of(api, MessageKind::Request).unwrap().append_to(version, (), &mut body).unwrap();
    body
}
