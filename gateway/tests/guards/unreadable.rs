//! Requests that the gateway cannot read, although Kafka may.

use crate::guards::{READ_ONLY, TENANT};
use crate::support::{Broker, Gateway, TOPICS, content_of, framed};
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchRequestView};
use kafka_view::{ApiKey, Decode, Uuid};
use std::io::Write;
use std::time::Duration;

/// Kafka reads this varint as 0, because it drops the bits that do not fit.
const OVERFLOWING_ZERO: [u8; 5] = [0x80, 0x80, 0x80, 0x80, 0x10];

#[test]
fn a_wrong_tag_size_hides_no_topic_id() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    let partitions = [FetchPartition { replica_directory_id: Uuid([9; 16]), ..Default::default() }];
    let topics =
        TOPICS.map(|(_, topic_id)| FetchTopic { topic_id, partitions: (&partitions).into(), ..Default::default() });
    let mut request = content_of(&FetchRequest { topics: (&topics).into(), ..Default::default() }, 17);
    let size = request.windows(16).position(|bytes| bytes == [9; 16]).unwrap() - 1;
    for wrong in [0, 17, 127] {
        request[size] = wrong;
        assert!(!gateway.client().survives(&request));
    }
    gateway.wait_for("refused an unreadable Fetch request of version 17");
    assert!(broker.requests_to(ApiKey::FETCH).is_empty());
}

/// A Metadata request that Kafka reads as one that may create topics.
fn unreadable_metadata() -> Vec<u8> {
    let mut request = content_of(&MetadataRequest { topics: None, ..Default::default() }, 12);
    let count = request.len() - RequestHeaderView::split(&request).unwrap().1.len();
    request.splice(count..=count, OVERFLOWING_ZERO);
    request
}

#[test]
fn only_an_unrestricted_listener_forwards_what_it_cannot_read() {
    for (settings, forwarded) in [(READ_ONLY, 0), (TENANT, 0), ("apis = [\"Metadata\"]", 0), ("", 1)] {
        let broker = Broker::start();
        let gateway = Gateway::start(&broker.address, settings);
        gateway.client().survives(&unreadable_metadata());
        assert_eq!(broker.requests_to(ApiKey::METADATA).len(), forwarded, "{settings}");
    }
}

#[test]
fn earlier_requests_get_their_responses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    broker.state().delay = Duration::from_millis(100);
    let mut client = gateway.client();
    let id = client.send(&HeartbeatRequest::default(), 4);
    client.stream.write_all(&framed(&unreadable_metadata())).unwrap();
    assert_eq!(client.receive()[..4], id.to_be_bytes());
}

#[test]
fn fields_after_streamed_records_are_checked() {
    let records = vec![7; 1_500_000];
    let partitions =
        [0, 1].map(|index| PartitionProduceData { index, records: Some(records[..].into()), ..Default::default() });
    let topic = TopicProduceData { partition_data: (&partitions).into(), ..Default::default() };
    let classic = content_of(&ProduceRequest::new(&[topic]), 8);
    let flexible = content_of(&ProduceRequest::new(&[TopicProduceData { topic_id: TOPICS[0].1, ..topic }]), 13);
    // This one ends with the first partition's last record.
    let cut = &classic[..classic.len() - records.len() - 8];
    let bad_tags = [&flexible[..flexible.len() - 1], &OVERFLOWING_ZERO].concat();
    for settings in [TENANT, "apis = [\"Produce\"]"] {
        let broker = Broker::start();
        let gateway = Gateway::start(&broker.address, settings);
        assert!(!gateway.client().survives(cut) && !gateway.client().survives(&bad_tags));
        gateway.wait_for("refused an unreadable Produce request");
        let mut client = gateway.client();
        assert!(client.survives(&classic) && client.survives(&flexible));
        assert!(broker.requests_to(ApiKey::PRODUCE) == [&classic[..], &flexible]);
    }
}

#[test]
fn a_quota_reaches_a_field_beyond_the_first_bytes() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "bytes_per_second = 1000");
    let id = "x".repeat(30_000);
    let id = Some(id.as_str().into());
    gateway.client().call(&ShareFetchRequest { group_id: id, member_id: id, ..Default::default() }, 1, |_| ());
    let request = &broker.requests_to(ApiKey::SHARE_FETCH)[0];
    let (_, body) = RequestHeaderView::split(request).unwrap();
    assert_eq!(ShareFetchRequestView::decode(body, 1).unwrap().max_bytes, 1000);
}
