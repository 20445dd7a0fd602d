//! Answers from the cache.

use crate::relay::all_topics;
use crate::support::{Broker, Client, Gateway, eventually};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::fetch::{self, FetchRequest, FetchResponse, FetchableTopicResponse};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::metadata::*;
use kafka_view::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode};

#[test]
fn repeated_questions_do_not_reach_the_cluster() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "cache_seconds = 600");
    // Discovery's first list of nodes empties the cache.
    gateway.wait_for("the node has a new address");
    let ask = |client: &mut Client| {
        client.call(&ApiVersionsRequest::default(), 4, |response| assert!(response.api_keys.len() > 50));
        client.call(&all_topics(), 12, |response| response.brokers.iter().next().unwrap().port)
    };
    let port = ask(&mut gateway.client());
    let mut second = gateway.client();
    assert_eq!((ask(&mut second), ask(&mut second)), (port, port));
    let asked = || [ApiKey::API_VERSIONS, ApiKey::METADATA].map(|api| broker.requests_to(api).len());
    assert_eq!(asked(), [1, 1]);

    // A missing topic says nothing about the others.
    let topics = [MetadataResponseTopic { error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ..Default::default() }];
    broker.answer_with(&MetadataResponse { topics: (&topics).into(), ..Default::default() }, 12);
    let topics = [MetadataRequestTopic { name: Some("missing".into()), ..Default::default() }];
    second.call(&MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(&topics) }, 12, |_| ());
    ask(&mut second);
    assert_eq!(asked(), [1, 2]);
    // An error that a new leader explains makes the answers worthless.
    broker.answer_with(&HeartbeatResponse { error_code: ErrorCode::NOT_COORDINATOR, ..Default::default() }, 4);
    second.call(&HeartbeatRequest::default(), 4, |_| ());
    ask(&mut second);
    assert_eq!(asked(), [2, 3]);
    // So does one after another error.
    let partitions = [ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::NOT_LEADER_OR_FOLLOWER]
        .map(|error_code| fetch::PartitionData { error_code, ..Default::default() });
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    broker.answer_with(&FetchResponse { responses: (&topics).into(), ..Default::default() }, 12);
    second.call(&FetchRequest::default(), 12, |_| ());
    ask(&mut second);
    assert_eq!(asked(), [3, 4]);

    // The answers to a client that has logged in are only for the same user.
    let log_in = |mechanism: &str, user: &str, error_code| {
        let mut client = gateway.client();
        client.call(&SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() }, 1, |_| ());
        broker.answer_with(&SaslAuthenticateResponse { error_code, ..Default::default() }, 2);
        let token = format!("\0{user}\0secret");
        client.call(&SaslAuthenticateRequest { auth_bytes: token.as_bytes(), ..Default::default() }, 2, |_| ());
        ask(&mut client);
        asked()
    };
    let good = ErrorCode::NONE;
    assert_eq!([log_in("PLAIN", "alice", good), log_in("PLAIN", "alice", good)], [[4, 5], [4, 5]]);
    assert_eq!([log_in("PLAIN", "bob", good), log_in("GSSAPI", "alice", good)], [[5, 6], [6, 7]]);
    assert_eq!(log_in("PLAIN", "alice", ErrorCode::SASL_AUTHENTICATION_FAILED), [7, 8]);
    eventually(|| gateway.page("/metrics").1.contains("api=\"Metadata\"} 12\n"));
}
