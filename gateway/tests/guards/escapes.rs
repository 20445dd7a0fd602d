//! Valid requests that would reach beyond a tenant, a read-only listener or a login.

use crate::guards::{DEAD_LETTER_TOPIC, READ_ONLY, TENANT};
use crate::support::{Broker, Gateway, NONE, TOPICS, content_of, mask};
use kafka_view::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatRequestView, TopicPartitions,
};
use kafka_view::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use kafka_view::messages::fetch::{FetchRequest, FetchTopic, ReplicaState};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::incremental_alter_configs::*;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, Decode, ErrorCode, Uuid};

#[test]
fn a_tenant_cannot_name_a_dead_letter_topic() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    let set = |name: &str, value: Option<&str>| {
        let configs = [AlterableConfig { name: name.into(), value: value.map(Into::into), ..Default::default() }];
        let group = AlterConfigsResource { resource_type: 32, resource_name: "g".into(), ..Default::default() };
        let resources = [AlterConfigsResource { configs: (&configs).into(), ..group }];
        let request = IncrementalAlterConfigsRequest { resources: (&resources).into(), ..Default::default() };
        gateway.client().call(&request, 1, |response| {
            response.responses.iter().next().map(|group| (group.resource_name.to_string(), group.error_code))
        })
    };
    assert_eq!(set(DEAD_LETTER_TOPIC, Some("b.dead")), Some(("g".into(), ErrorCode::POLICY_VIOLATION)));
    set(DEAD_LETTER_TOPIC, None);
    set(DEAD_LETTER_TOPIC, Some(""));
    set("share.auto.offset.reset", Some("earliest"));
    assert_eq!(broker.requests_to(ApiKey::INCREMENTAL_ALTER_CONFIGS).len(), 3);
}

#[test]
fn follower_fetches_are_refused() {
    const REFUSED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let broker = Broker::start();
    for (settings, as_follower) in [(TENANT, REFUSED), (READ_ONLY, REFUSED), ("", NONE)] {
        let gateway = Gateway::start(&broker.address, settings);
        for (replica_id, expected) in [(2, as_follower), (0, as_follower), (-3, as_follower), (-1, NONE), (-2, NONE)] {
            // Since version 15, the ID comes last: here, after more bytes than the gateway reads at once.
            let topics = vec![FetchTopic { topic_id: TOPICS[0].1, ..Default::default() }; 3000];
            let replica_state = ReplicaState { replica_id, ..Default::default() };
            for (request, version) in [
                (FetchRequest { replica_id, ..Default::default() }, 11),
                (FetchRequest { replica_state, topics: topics.as_slice().into(), ..Default::default() }, 15),
            ] {
                let error = gateway.client().call(&request, version, |response| response.error_code);
                assert_eq!(error, expected, "{settings}: replica {replica_id} in version {version}");
            }
        }
    }
}

#[test]
fn a_heartbeat_loses_foreign_topic_ids() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    let [own, foreign, deleted] = [TOPICS[0].1, TOPICS[1].1, Uuid([3; 16])];
    let topics = [own, foreign, deleted].map(|topic_id| TopicPartitions { topic_id, ..Default::default() });
    let request = ConsumerGroupHeartbeatRequest { topic_partitions: Some((&topics).into()), ..Default::default() };
    gateway.client().call(&request, 1, |_| ());
    let request = &broker.requests_to(ApiKey::CONSUMER_GROUP_HEARTBEAT)[0];
    let (_, body) = RequestHeaderView::split(request).unwrap();
    let topics = ConsumerGroupHeartbeatRequestView::decode(body, 1).unwrap().topic_partitions.unwrap();
    assert_eq!(topics.iter().map(|topic| topic.topic_id).collect::<Vec<_>>(), [own, mask(foreign), mask(deleted)]);
}

/// Kafka's group coordinator reads a subscription as version 0, whatever it declares. kafka-go relies on that.
#[test]
fn a_subscription_that_is_shorter_than_its_version_gets_the_prefix() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    let protocols = [JoinGroupRequestProtocol { metadata: b"\0\x01\0\0\0\x01\0\x03b.t\0\0\0\0", ..Default::default() }];
    gateway.client().call(&JoinGroupRequest { protocols: (&protocols).into(), ..Default::default() }, 1, |_| ());
    assert!(broker.requests_to(ApiKey::JOIN_GROUP)[0].ends_with(b"\0\x05a.b.t\0\0\0\0"));
}

#[test]
fn passwords_of_one_user_share_no_cached_answers() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "cache_seconds = 600");
    // Discovery's first list of nodes empties the cache.
    gateway.wait_for("the node has a new address");
    let asked = [b"\0token\0one", b"\0token\0two", b"\0token\0one"].map(|auth_bytes| {
        let mut client = gateway.client();
        client.call(&SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() }, 1, |_| ());
        client.call(&SaslAuthenticateRequest { auth_bytes, ..Default::default() }, 2, |_| ());
        client.call(&MetadataRequest::default(), 12, |_| ());
        broker.requests_to(ApiKey::METADATA).len()
    });
    assert_eq!(asked, [1, 2, 2]);
}

#[test]
fn strings_that_kafka_could_not_write_again_are_refused() {
    let broker = Broker::start();
    let [tenant, read_only] = [TENANT, READ_ONLY].map(|settings| Gateway::start(&broker.address, settings));
    // Kafka would write 30,000 bytes for the invalid ones.
    let text = |written: usize| [vec![0xff; 10_000], vec![b'x'; written - 30_000]].concat();
    for (written, expected) in [(32_767, NONE), (32_768, ErrorCode::INVALID_REQUEST)] {
        let (id, protocol) = (text(written - "a.".len()), text(written));
        let init = InitProducerIdRequest { transactional_id: Some(id[..].into()), ..Default::default() };
        assert_eq!(tenant.client().call(&init, 4, |response| response.error_code), expected);
        let join = JoinGroupRequest { protocol_type: protocol[..].into(), ..Default::default() };
        for gateway in [&tenant, &read_only] {
            assert_eq!(gateway.client().call(&join, 5, |response| response.error_code), expected);
        }
    }
}

#[test]
fn a_tenant_cannot_add_partitions_as_a_broker() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    gateway.client().call(&ApiVersionsRequest::default(), 0, |response| {
        let api = response.api_keys.iter().find(|api| api.api_key == ApiKey::ADD_PARTITIONS_TO_TXN).unwrap();
        assert_eq!((api.min_version, api.max_version), (0, 3));
    });
    let passes = |version| gateway.client().survives(&content_of(&AddPartitionsToTxnRequest::default(), version));
    assert_eq!([3, 4].map(passes), [true, false]);
}

#[test]
fn a_read_only_client_gets_no_delegation_tokens() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, READ_ONLY);
    let error = gateway.client().call(&DescribeDelegationTokenRequest::default(), 3, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
}

#[test]
fn the_metadata_of_other_protocols_is_prefixed_by_its_shape() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    let join = |group: &str, subscription: &[u8]| {
        let protocols =
            [subscription, b"{}"].map(|metadata| JoinGroupRequestProtocol { metadata, ..Default::default() });
        let request = JoinGroupRequest { group_id: group.into(), protocol_type: "other".into(), ..Default::default() };
        content_of(&JoinGroupRequest { protocols: (&protocols).into(), ..request }, 1)
    };
    assert!(gateway.client().survives(&join("g", b"\0\0\0\0\0\x01\0\x01t\0\0\0\0")));
    assert_eq!(broker.requests_to(ApiKey::JOIN_GROUP), [join("a.g", b"\0\0\0\0\0\x01\0\x03a.t\0\0\0\0")]);
}
