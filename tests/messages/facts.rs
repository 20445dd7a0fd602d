//! Tests the comparison of declarations with schemas, and the table of APIs. `tests/kafka/schemas.rs` applies the comparison
//! to Kafka's own schemas.

use crate::support::declarations::{changed_row, changes, from_kafka};
use kafka_view::messages::Message;

/// A schema as in Kafka's files, of a release that does not exist.
const HEARTBEAT: &str = r#"
// A comment.
{
  "apiKey": 12, "type": "request", "listeners": ["broker"], "name": "HeartbeatRequest",
  // Another one.
  "validVersions": "VERSIONS", "flexibleVersions": "4+", "headerVersions": { "0-3": "1", "4": "2", "5+": "HEADER" },
  "fields": [
    { "name": "GroupId", "type": "string", "versions": "0+", "entityType": "groupId", "about": "" },
    { "name": "GenerationId", "type": "int32", "versions": "0+" },
    { "name": "MemberId", "type": "string", "versions": "0+" },
    { "name": "GroupInstanceId", "type": "string", "versions": "3+", "nullableVersions": "3+", "default": "null" }
    FIELDS
  ]
}"#;

#[test]
fn new_fields_and_versions_are_printed() {
    let schema = |versions, header, fields| {
        let text = HEARTBEAT.replace("VERSIONS", versions).replace("HEADER", header).replace("FIELDS", fields);
        from_kafka(&text)
    };
    let same = schema("0-4", "2", "");
    assert_eq!((changes(&same), changed_row(&same)), (String::new(), None));
    let older = schema("1-3", "2", "");
    assert_eq!(changes(&older), "");
    let newer = schema(
        "0-5",
        "3",
        r#", { "name": "Type", "type": "int8", "versions": "5+", "default": "-1", "ignorable": true },
        { "name": "Racks", "type": "[]Rack", "versions": "5+", "nullableVersions": "5+", "tag": 0, "taggedVersions": "5+",
          "fields": [
            { "name": "RackId", "type": "string", "versions": "5+", "mapKey": true },
            { "name": "Errors", "type": "[]int16", "versions": "5+" }
          ] }"#,
    );
    assert_eq!(
        changes(&newer),
        "\
HeartbeatRequest
    request: key 12, versions 0..=5, flexible 4.., listeners broker
    struct Rack, RackView {
        RackId rack_id: string, map_key;
        Errors errors:  [int16];
    }
    in HeartbeatRequest
        Type       type_: int8 @(5..) = -1, ignorable;
        0 => Racks racks: [Rack, RackView] nullable @(5..);
"
    );
    assert_eq!(changed_row(&newer).as_deref(), Some("    12 HEARTBEAT \"Heartbeat\" 0..=5, Some(0..=5), [0, 4, 5];\n"));
}

#[test]
fn changed_and_missing_fields_are_printed() {
    let text = HEARTBEAT.replace("VERSIONS", "0-4").replace("HEADER", "2").replace("FIELDS", "");
    let changed = from_kafka(
        &text.replace(r#""name": "GenerationId", "type": "int32""#, r#""name": "GenerationId", "type": "int64""#),
    );
    assert_eq!(
        changes(&changed),
        "HeartbeatRequest\n    in HeartbeatRequest\n        GenerationId generation_id: int64;\n"
    );
    let missing = from_kafka(&text.replace(r#"{ "name": "GenerationId", "type": "int32", "versions": "0+" },"#, ""));
    assert_eq!(
        changes(&missing),
        "HeartbeatRequest\n    in HeartbeatRequest, the order is \"GroupId\", \"MemberId\", \"GroupInstanceId\"\n"
    );
}

#[test]
fn new_messages_are_printed() {
    let text = HEARTBEAT.replace("VERSIONS", "0").replace("HEADER", "2").replace("FIELDS", "");
    let new = from_kafka(&text.replace("Heartbeat", "Pulse").replace(": 12", ": 95").replace("\"4+\"", "\"0+\""));
    assert_eq!(
        changes(&new),
        "\
message! {
    request PulseRequest, PulseRequestView, PulseRequestEvent: key 95, versions 0..=0, flexible 0.., listeners broker {
        GroupId         group_id:          string, entity(groupId);
        GenerationId    generation_id:     int32;
        MemberId        member_id:         string;
        GroupInstanceId group_instance_id: string nullable @(3..) = null;
    }
}
"
    );
    assert_eq!(changed_row(&new).as_deref(), Some("    95 PULSE \"Pulse\" 0..=0, Some(0..=0), [0, 4];\n"));
}

#[test]
fn api_table_agrees_with_the_declarations() {
    for message in Message::all() {
        if let Some(key) = message.schema().api_key {
            assert_eq!(key.versions(), Some(message.schema().versions()), "{message:?}");
            assert_eq!(key.flexible_from(), message.schema().flexible_from(), "{message:?}");
            let name = key.name().unwrap();
            assert!(
                [format!("{name}Request"), format!("{name}Response")].contains(&message.name().to_owned()),
                "{message:?}"
            );
        }
    }
}
