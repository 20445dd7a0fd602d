//! `encode`: values that a version has no place for, and the forms of a UUID.

use crate::common::{Output, kafka_view, lines, project};
use serde_json::{Value, json};

fn encode(message: &str, version: &str, json: &Value) -> Output {
    kafka_view(&["encode", message, "--version", version, "--hex"], json.to_string().as_bytes())
}

fn offset_fetch(topics: &Value) -> Value {
    json!({ "groups": [{ "groupId": "g", "topics": topics }] })
}

#[test]
fn a_dropped_value_is_named() {
    let id = "MDEyMzQ1Njc4OWFiY2RlZg";
    for (message, version, json, note) in [
        (
            "OffsetFetchRequest",
            "10",
            offset_fetch(&json!([{ "name": "orders", "topicId": id }])),
            "groups[0].topics[0].name: version 10 lacks this field, which ends with version 9",
        ),
        (
            "OffsetFetchRequest",
            "9",
            offset_fetch(&json!([{ "name": "a" }, { "name": "b", "topicId": id }, { "name": "c", "topicId": id }])),
            "groups[0].topics[1].topicId and 1 more: version 9 lacks this field, which begins with version 10",
        ),
        // Zero is not the default of this field.
        (
            "FetchRequest",
            "4",
            json!({ "sessionEpoch": 0 }),
            "sessionEpoch: version 4 lacks this field, which begins with version 7",
        ),
        // The fields of a dropped struct get no notes of their own.
        (
            "ApiVersionsResponse",
            "2",
            json!({ "finalizedFeatures": [{ "name": "a", "maxVersionLevel": 1 }] }),
            "finalizedFeatures: version 2 lacks this field, which begins with version 3",
        ),
    ] {
        let output = encode(message, version, &json);
        let expected = format!("kafka-view: note: dropped {note}\n");
        assert_eq!((output.status, output.stderr), (0, expected), "{json}");
    }
}

#[test]
fn a_topics_only_name_is_not_dropped() {
    let output = encode("OffsetFetchRequest", "10", &offset_fetch(&json!([{ "name": "orders" }])));
    assert_eq!(output.status, 1);
    assert!(output.stderr.contains("OffsetFetchRequestTopics.Name: this version does not have"), "{}", output.stderr);
}

#[test]
fn a_dropped_default_is_no_loss() {
    for (message, version, json) in [
        ("OffsetFetchRequest", "10", offset_fetch(&json!([{ "name": "" }]))),
        ("OffsetFetchRequest", "9", offset_fetch(&json!([{ "topicId": "AAAAAAAAAAAAAAAAAAAAAA" }]))),
        ("FetchRequest", "4", json!({ "sessionEpoch": -1, "clusterId": null, "replicaState": { "replicaId": -1 } })),
        ("ApiVersionsResponse", "2", json!({ "finalizedFeatures": [], "zkMigrationReady": false })),
    ] {
        let output = encode(message, version, &json);
        assert_eq!((output.status, output.stderr.as_str()), (0, ""), "{json}");
    }
}

#[test]
fn lines_name_each_dropped_field_once() {
    let line = |name| {
        let json = offset_fetch(&json!([{ "name": name, "topicId": "BwcHBwcHBwcHBwcHBwcHBw" }]));
        format!("{}\n", json!({ "message": "OffsetFetchRequest", "version": 10, "json": json }))
    };
    let output = kafka_view(&["encode", "--lines"], ["", "a", "b"].map(line).concat().as_bytes());
    let answers = lines(&output);
    assert_eq!(answers, vec![answers[0].clone(); 3]);
    assert_eq!(answers[0]["ok"], true);
    assert_eq!(output.stderr.lines().count(), 1, "{}", output.stderr);
    assert!(output.stderr.contains("line 2: dropped groups[0].topics[0].name"), "{}", output.stderr);
}

#[test]
fn a_uuid_is_read_as_explain_prints_it() {
    let share_fetch = |id: &str| encode("ShareFetchRequest", "1", &json!({ "topics": [{ "topicId": id }] }));
    let expected = share_fetch("MDEyMzQ1Njc4OWFiY2Rl_w");
    let args = ["explain", "--request", "ShareFetch", "--version", "1", "--body", "--json", "--hex", "-"];
    let rows = lines(&kafka_view(&args, &expected.stdout));
    let printed = rows.iter().find(|row| row["type"] == "uuid").unwrap()["value"].as_str().unwrap();
    assert_eq!(printed, "30313233-3435-3637-3839-6162636465ff");
    for id in [printed, &printed.to_uppercase()] {
        assert_eq!(share_fetch(id).text(), expected.text());
    }
    for wrong in [&printed[1..], &printed.replace('f', "g"), "3031323-33435-3637-3839-6162636465ff"] {
        let output = share_fetch(wrong);
        assert!(output.status == 1 && output.stderr.contains("topicId: expected a UUID"), "{}", output.stderr);
    }
}

#[test]
fn a_topic_is_selected_by_either_form_of_its_id() {
    let capture = project("cli/tests/data/java-share-consumer.pcap");
    let select =
        |topic: &str| lines(&kafka_view(&["pcap", "--json", "--topic", topic, capture.to_str().unwrap()], b""));
    let by_name = select("demo-t");
    let mut topics = by_name.iter().filter_map(|line| line["topics"].as_object()).flatten();
    let (id, _) = topics.find(|(_, name)| *name == "demo-t").unwrap();
    let by_id = select(id);
    assert!(!by_id.is_empty());
    assert_eq!(select(&format!("{:#}", id.parse::<kafka_view::Uuid>().unwrap())), by_id);
}

#[test]
fn a_duplicate_key_is_refused() {
    for (json, key) in [
        (r#"{"errorCode":27,"throttleTimeMs":0,"errorCode":0}"#, "errorCode"),
        (r#"{"errorCode":27,"error\u0043ode":27}"#, "errorCode"),
        (r#"{"topics":[{"name":"a"},{"name":"a","name":"b"}]}"#, "name"),
    ] {
        let error = format!("the key \"{key}\" occurs twice");
        let output = kafka_view(&["encode", "MetadataResponse", "--version", "13"], json.as_bytes());
        assert!(output.status == 1 && output.stdout.is_empty() && output.stderr.contains(&error), "{}", output.stderr);
        let line = format!(r#"{{"message":"MetadataResponse","version":13,"json":{json}}}"#);
        let answer = lines(&kafka_view(&["encode", "--lines"], line.as_bytes())).remove(0);
        assert!(answer["ok"] == false && answer["kind"].as_str().unwrap().contains(&error), "{answer}");
    }
}
