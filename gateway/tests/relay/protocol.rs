//! Framing, versions and the order of responses.

use crate::relay::{all_topics, topics_with};
use crate::support::{Broker, Client, Gateway, eventually};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::describe_acls::DescribeAclsRequest;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::produce::*;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode, Uuid, frame};
use std::io::{Read, Write};
use std::time::Duration;

#[test]
fn versions_that_the_gateway_does_not_know_are_not_offered() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut client = gateway.client();
    let highest = client.call(&ApiVersionsRequest::default(), 4, |response| {
        let highest = |api| response.api_keys.iter().find(|offered| offered.api_key == api).map(|api| api.max_version);
        [ApiKey::FETCH, ApiKey::DESCRIBE_QUORUM, ApiKey(999)].map(highest)
    });
    assert_eq!(highest, [Some(*ApiKey::FETCH.versions().unwrap().end()), Some(1), None]);

    // A newer client learns which versions there are.
    client.stream.write_all(b"\0\0\0\x0f\0\x12\0\x63\0\0\0\x07\0\x02me\0..").unwrap();
    let answer = client.receive();
    let (id, refusal) = frame::decode_response::<ApiVersionsRequest>(&answer, 99).unwrap();
    assert_eq!((id, refusal.error_code), (7, ErrorCode::UNSUPPORTED_VERSION));
}

#[test]
fn refused_requests_are_answered_in_their_order() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let mut client = gateway.client();
    broker.state().delay = Duration::from_millis(50);
    client.send(&HeartbeatRequest::default(), 4);
    client.send(&DescribeAclsRequest::default(), 3);
    client.send(&HeartbeatRequest::default(), 4);
    let ids: Vec<_> = (0..3).map(|_| i32::from_be_bytes(*client.receive().first_chunk().unwrap())).collect();
    assert_eq!(ids, [1, 2, 3]);
    let error = client.call(&DescribeAclsRequest::default(), 3, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    assert!(broker.requests_to(ApiKey::DESCRIBE_ACLS).is_empty());
    eventually(|| gateway.page("/metrics").1.contains("api=\"DescribeAcls\"} 2\n"));
    assert!(gateway.page("/metrics").1.contains("request_seconds_count{listener=\"127.0.0.1:"));

    // There can be more requests at once than the gateway remembers.
    broker.state().delay = Duration::from_millis(1);
    let sent: Vec<_> = (0..300).map(|_| client.send(&HeartbeatRequest::default(), 4)).collect();
    let answered: Vec<_> = sent.iter().map(|_| i32::from_be_bytes(*client.receive().first_chunk().unwrap())).collect();
    assert_eq!(answered, sent);
}

#[test]
fn other_protocols_do_not_reach_the_broker() {
    let broker = Broker::start();
    for (bytes, reason) in [
        (&b"GET / HTTP/1.1\r\n\r\n"[..], "speaks HTTP"),
        (b"\x16\x03\x01\x02\x00\x01", "speaks TLS"),
        // Java's ClientHello
        (b"\x16\x03\x03\x01\x83\x01", "speaks TLS"),
        (b"\x07\0\0\0", "limits.message"),
    ] {
        // A gateway does not repeat a warning, so each case has its own.
        let gateway = Gateway::start(&broker.address, "");
        let mut client = gateway.client();
        client.stream.write_all(bytes).unwrap();
        assert!(!matches!(client.stream.read(&mut [0; 8]), Ok(1..)));
        gateway.wait_for(reason);
    }
    assert!(broker.state().requests.is_empty());
}

/// After SaslHandshake 0, frames are tokens without a header. A request must not pass as one.
#[test]
fn requests_cannot_pass_as_tokens() {
    let broker = Broker::start();
    let handshake = SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() };
    for limit in ["prefix = \"a.\"", "read_only = true", "apis = [\"Metadata\"]"] {
        let gateway = Gateway::start(&broker.address, limit);
        gateway.client().call(&ApiVersionsRequest::default(), 3, |response| {
            let mut offered = response.api_keys.iter();
            // librdkafka needs to see version 0, although it does not use it.
            assert_eq!(offered.find(|api| api.api_key == ApiKey::SASL_HANDSHAKE).unwrap().min_version, 0);
        });
        gateway.client().send(&handshake, 0);
        gateway.wait_for("SaslHandshake version 0, which this listener does not allow");
    }
    let gateway = Gateway::start(&broker.address, "");
    let mut client = gateway.client();
    client.call(&handshake, 0, |_| ());
    client.stream.write_all(b"\0\0\0\x08\0user\0pw").unwrap();
    // The version is unknown, and the client ID is longer than the frame, so the header does not parse.
    client.stream.write_all(b"\0\0\0\x0c\0\x03\0\x1f\0\0\0\x07\x7f\xff\0\0").unwrap();
    gateway.wait_for("uses Metadata version 31");
    assert!(broker.requests_to(ApiKey::METADATA).is_empty());
}

/// A request without a response must not wait for one. It would take the response to another request, and names in it would not be
/// hidden.
#[test]
fn no_response_is_taken_for_another() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let records = vec![1; 100_000];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = topics_with([("t", Uuid::ZERO)], &partitions);
    // `acks` comes after the name.
    let name = "x".repeat(5000);
    let transactional_id = Some(name.as_str().into());
    let request = ProduceRequest { transactional_id, acks: 0, topic_data: (&topics).into(), ..Default::default() };
    let mut client = gateway.client();
    client.send(&request, 3);
    // It has the same correlation IDs again.
    let mut client = Client::new(client.stream);
    let names: Vec<_> = client.call(&all_topics(), 12, |response| {
        response.topics.iter().map(|topic| topic.name.unwrap().to_string()).collect()
    });
    assert_eq!(names, ["orders"]);

    // Kafka reads this length as 0, because it ignores the highest bits.
    let mut bytes = Vec::new();
    frame::append_request(&ProduceRequest { acks: 0, ..Default::default() }, 9, 1, None, &mut bytes).unwrap();
    bytes.splice(15..16, [0x80, 0x80, 0x80, 0x80, 0x10]);
    bytes[3] += 4;
    client.stream.write_all(&bytes).unwrap();
    gateway.wait_for("the start of a Produce request is invalid");
}
