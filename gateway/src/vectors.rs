//! For unit tests: the messages that Kafka's serializers wrote for the library's tests.

use kafka_view::messages::header::RequestHeader;
use kafka_view::{ApiKey, Encode};

/// The API, version and body of each message of this kind: "Request" or "Response".
pub fn bodies(kind: &str) -> Vec<(ApiKey, i16, Vec<u8>)> {
    let mut bodies = Vec::new();
    for file in std::fs::read_dir(test_support::project("tests/data/messages")).unwrap() {
        for line in std::fs::read_to_string(file.unwrap().path()).unwrap().lines() {
            let row: serde_json::Value = serde_json::from_str(line).unwrap();
            let api = row["message"].as_str().unwrap().strip_suffix(kind).and_then(ApiKey::from_name);
            let Some(api) = api else { continue };
            let version = row["version"].as_i64().unwrap().try_into().unwrap();
            bodies.push((api, version, hex::decode(row["hex"].as_str().unwrap()).unwrap()));
        }
    }
    assert!(bodies.len() > 500);
    bodies.sort();
    bodies
}

/// The content of a request's frame.
pub fn request(api: ApiKey, version: i16, body: &[u8]) -> Vec<u8> {
    let header = RequestHeader { request_api_key: api, request_api_version: version, ..Default::default() };
    let mut content = Vec::new();
    header.append_to(api.request_header_version(version).unwrap(), &mut content).unwrap();
    content.extend(body);
    content
}
