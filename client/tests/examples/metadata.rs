use crate::async_fetch::example::replay::Replay;
use kafka_view::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_view::{ApiKey, ErrorCode, frame};

#[path = "../../examples/metadata.rs"]
#[allow(dead_code, reason = "its `main` connects to a broker")]
mod example;

/// A topic without partitions arrives whole, and one with partitions in parts. The example must handle both.
#[test]
fn the_metadata_example_prints_every_topic() {
    let brokers = [MetadataResponseBroker { node_id: 1, host: "kafka".into(), port: 9092, ..Default::default() }];
    let partitions = [MetadataResponsePartition::default(); 3];
    let topics = [
        MetadataResponseTopic { name: Some("orders".into()), partitions: (&partitions).into(), ..Default::default() },
        MetadataResponseTopic {
            name: Some("ordres".into()),
            error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ..Default::default()
        },
    ];
    let response = MetadataResponse { brokers: (&brokers).into(), topics: (&topics).into(), ..Default::default() };
    let mut input = Vec::new();
    frame::append_response(&response, 12, 1, &mut input).unwrap();

    let network = Replay::new(ApiKey::METADATA, 12, &input);
    let mut printed = Vec::new();
    example::print_metadata(network, "recording", &["orders".into(), "ordres".into()], &mut printed).unwrap();
    let expected = "broker 1 at kafka:9092\ntopic orders: 3 partitions\ntopic ordres: UNKNOWN_TOPIC_OR_PARTITION\n";
    assert_eq!(String::from_utf8(printed).unwrap(), expected);
}
