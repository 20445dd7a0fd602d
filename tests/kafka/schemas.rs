//! Compares every declaration with the schemas inside Kafka's jars.

use kafka_view::messages::Message;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use test_support::declarations::{changed_row, changes, from_kafka};
use test_support::java;

/// Only Kafka 4.0 writes these records. The vectors cover them.
const ONLY_IN_4_0: [&str; 2] = ["ShareGroupPartitionMetadataKey", "ShareGroupPartitionMetadataValue"];

/// Has one version more than Kafka 4.4: header 3 comes with 4.5 (KIP-1313).
const AHEAD: &str = "RequestHeader";

/// The schemas of a release, by name.
fn schemas(release: &str) -> BTreeMap<String, Value> {
    let schemas = java::jars(release).into_iter().flat_map(|jar| java::schemas(&jar)).map(|text| from_kafka(&text));
    schemas.map(|schema| (schema["name"].as_str().unwrap().to_owned(), schema)).collect()
}

/// The first and last version of a schema. `None` if Kafka has removed the message.
fn versions(schema: &Value) -> Option<(i16, i16)> {
    let text = schema["versions"].as_str().unwrap();
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    (text != "none").then(|| (first.parse().unwrap(), last.parse().unwrap()))
}

#[test]
#[ignore = "needs a JDK, Maven and unzip"]
fn declarations_match_kafka_4_4() {
    let schemas = schemas("4.4");
    let declared: BTreeSet<_> = Message::all().map(|message| message.name()).collect();
    assert_eq!(declared, schemas.keys().map(String::as_str).chain(ONLY_IN_4_0).collect());
    for (name, schema) in &schemas {
        assert_eq!((changes(schema), changed_row(schema)), (String::new(), None), "{name}");
    }
    println!("equal: {} schemas of Kafka 4.4", schemas.len());
}

/// Each declared version is in Kafka 4.4, or has the layout that it had in 3.9. No API lacks a version of 3.9.
#[test]
#[ignore = "needs a JDK, Maven and unzip"]
fn dropped_versions_match_kafka_3_9() {
    let (old, new) = (schemas("3.9"), schemas("4.4"));
    let mut compared = 0;
    for (name, schema) in &new {
        let message = Message::from_name(name).unwrap();
        let (first, last) = message.schema().versions().into_inner();
        let (before, kept) = (old.get(name).and_then(versions), versions(schema));
        assert_eq!(last, kept.or(before).unwrap().1 + i16::from(name == AHEAD), "{name}");
        // In 3.9, the version of a stored key is its record type.
        if message.schema().api_key.is_some() {
            assert_eq!(first, before.or(kept).unwrap().0, "{name}");
        }

        let last_dropped = kept.map_or(last, |(first_kept, _)| first_kept - 1);
        if first <= last_dropped {
            assert!(before.is_some_and(|before| before.0 <= first && last_dropped <= before.1), "{name}");
            let mut schema = old[name].clone();
            schema["versions"] = format!("{first}-{last_dropped}").into();
            schema["listeners"] = message.names().listeners.into();
            adopt_annotations(message, name, &mut schema);
            assert_eq!(changes(&schema), "");
            compared += last_dropped - first + 1;
        }
    }
    assert!(compared > 100, "{compared}");
    println!("equal: {compared} versions that Kafka 4 dropped");
}

/// Gives a struct of an old schema the annotations of its declaration. They follow 4.4, and do not affect the layout.
fn adopt_annotations(message: Message, name: &str, schema: &mut Value) {
    for common in schema["commonStructs"].as_array_mut().into_iter().flatten() {
        let name = common["name"].clone();
        adopt_annotations(message, name.as_str().unwrap(), common);
    }
    let structs = message.schema().struct_ids().filter_map(|id| message.names().struct_info(id));
    let declared: Vec<_> = structs.filter(|of| of.name == name).flat_map(|of| of.fields).collect();
    for field in schema["fields"].as_array_mut().into_iter().flatten() {
        if let Some(info) = declared.iter().find(|info| field["name"] == info.name) {
            field["ignorable"] = info.is_ignorable.into();
            field["mapKey"] = info.is_map_key.into();
            field["entity"] = info.entity_type.into();
        }
        let kind = field["type"].clone();
        adopt_annotations(message, kind.as_str().unwrap().trim_start_matches("[]"), field);
    }
}
