//! Read-only listeners, lists of APIs and quotas.

use crate::relay::all_topics;
use crate::support::{Broker, Gateway, TOPICS};
use kafka_view::messages::describe_cluster::DescribeClusterRequest;
use kafka_view::messages::fetch::{FetchRequest, FetchRequestView};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;
use kafka_view::{ApiKey, Decode, ErrorCode};
use std::io::Read;

#[test]
fn a_listener_can_be_read_only() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "read_only = true");
    let partitions = [PartitionProduceData { index: 4, ..Default::default() }];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    let error = gateway.client().call(&request, 12, |response| {
        let topic = response.responses.iter().next().unwrap();
        topic.partition_responses.iter().next().map(|partition| (partition.index, partition.error_code))
    });
    assert_eq!(error, Some((4, ErrorCode::TOPIC_AUTHORIZATION_FAILED)));

    // A request can be larger than memory.
    let records = vec![1; 3_000_000];
    let partitions = [PartitionProduceData { index: 4, records: Some(records[..].into()), ..Default::default() }; 2];
    let topics =
        [TopicProduceData { topic_id: TOPICS[0].1, partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    let mut client = gateway.client();
    for _ in 0..2 {
        client.call(&kafka_view::UncheckedPartitions(&request), 13, |response| {
            let topic = response.responses.iter().next().unwrap();
            let errors: Vec<_> = topic.partition_responses.iter().map(|partition| partition.error_code).collect();
            assert_eq!((topic.topic_id, errors), (TOPICS[0].1, vec![ErrorCode::TOPIC_AUTHORIZATION_FAILED; 2]));
        });
    }

    // The topology of a streams application can create topics.
    let error = client.call(&StreamsGroupHeartbeatRequest::default(), 0, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);

    // Readers do not create topics by asking for them.
    assert!(all_topics().allow_auto_topic_creation);
    gateway.client().call(&all_topics(), 12, |_| ());
    let request = &broker.requests_to(ApiKey::METADATA)[0];
    let (_, body) = RequestHeaderView::split(request).unwrap();
    assert!(!MetadataRequestView::decode(body, 12).unwrap().allow_auto_topic_creation);
}

#[test]
fn listeners_have_limits() {
    let broker = Broker::start();
    let gateway = Gateway::start(
        &broker.address,
        "apis = [\"Heartbeat\", \"Produce\", \"Fetch\"]\nconnections = 1\nbytes_per_second = 1000",
    );
    let mut client = gateway.client();
    client.call(&HeartbeatRequest::default(), 4, |_| ());
    assert!(!matches!(gateway.client().stream.read(&mut [0; 1]), Ok(1)));
    let error = client.call(&DescribeClusterRequest::default(), 1, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);

    client.call(&ProduceRequest { acks: -1, ..Default::default() }, 9, |_| ());
    assert_eq!(broker.count(ApiKey::PRODUCE), 1);
    client.call(&FetchRequest::default(), 17, |_| ());
    let request = &broker.requests_to(ApiKey::FETCH)[0];
    let (_, body) = RequestHeaderView::split(request).unwrap();
    assert_eq!(FetchRequestView::decode(body, 17).unwrap().max_bytes, 1000);
}
