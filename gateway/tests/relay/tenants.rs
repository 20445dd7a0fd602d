//! Listeners with a prefix.

use crate::relay::{all_topics, topics_with};
use crate::support::{self, Broker, Gateway, NONE, TOPICS};
use kafka_view::messages::Message;
use kafka_view::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatRequestView, TopicPartitions,
};
use kafka_view::messages::fetch::{FetchRequest, FetchRequestView, FetchTopic};
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::messages::list_config_resources::*;
use kafka_view::messages::list_groups::*;
use kafka_view::messages::metadata::*;
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestView};
use kafka_view::messages::produce::*;
use kafka_view::schema::{Entity, MessageKind, Select, Value};
use kafka_view::{ApiKey, Decode, Encode, ErrorCode, Uuid};
use std::time::Duration;
use test_support::cases::one_of;

#[test]
fn tenants_see_only_their_topics_and_groups() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let mut client = gateway.client();
    let names: Vec<_> = client.call(&all_topics(), 12, |response| {
        response.topics.iter().map(|topic| topic.name.unwrap().to_string()).collect()
    });
    assert_eq!(names, ["orders"]);

    let groups = [OffsetFetchRequestGroup { group_id: "g".into(), ..Default::default() }];
    client.call(&OffsetFetchRequest { groups: (&groups).into(), ..Default::default() }, 9, |_| ());
    let request = &broker.requests_to(ApiKey::OFFSET_FETCH)[0];
    let (_, body) = RequestHeaderView::split(request).unwrap();
    let request = OffsetFetchRequestView::decode(body, 9).unwrap();
    assert_eq!(request.groups.iter().next().unwrap().group_id, "a.g");
}

/// Sends every request that Kafka's serializers wrote for the library's tests, and looks at what arrives.
#[test]
fn no_request_names_anything_of_others() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let step = one_of(7);
    let rows: Vec<_> = support::rows("Request").into_iter().step_by(step).collect();
    for row in &rows {
        support::ask(&mut gateway.client(), row.api, row.version, &row.body);
    }
    let requests = broker.state().requests.clone();
    let mut names = 0;
    for request in requests.iter() {
        let (header, body) = RequestHeaderView::split(request).unwrap();
        let (api, version) = (header.request_api_key, header.request_api_version);
        let schema = Message::of(api, MessageKind::Request).unwrap().schema();
        let entities =
            [Entity::TopicName, Entity::TopicId, Entity::GroupId, Entity::TransactionalId, Entity::AclResource];
        for field in Select::new(schema, body, version, &entities).into_iter().flatten() {
            let Value::String(name) = field.unwrap().value else { continue };
            assert!(name.is_empty() || name.as_bytes().starts_with(b"a."), "{api} {version}: {name}");
            names += 1;
        }
    }
    assert!(requests.len() > rows.len() / 2 && names > 500 / step, "{} {names}", requests.len());
}

/// The same for responses. All their names are of others, and no address is the gateway's.
#[test]
fn no_response_names_a_broker_or_anything_of_others() {
    let broker = Broker::start();
    let (plain, tenant) = (Gateway::start(&broker.address, ""), Gateway::start(&broker.address, "prefix = \"a.\""));
    let (mut answers, mut addresses) = ([0; 2], 0);
    let step = one_of(7);
    for row in support::rows("Response").iter().filter(|row| row.api != ApiKey::API_VERSIONS).step_by(step) {
        for (gateway, answers) in [&plain, &tenant].into_iter().zip(&mut answers) {
            broker.state().next_body = Some(row.body.clone());
            let request = support::defaults(row.api, row.version);
            let answer = support::ask(&mut gateway.client(), row.api, row.version, &request);
            let is_relayed = broker.state().next_body.take().is_none();
            let Some(answer) = answer.filter(|_| is_relayed) else { continue };
            *answers += 1;
            let (_, body) = ResponseHeaderView::split(&answer, row.api, row.version).unwrap();
            let schema = Message::of(row.api, MessageKind::Response).unwrap().schema();
            let names = [Entity::TopicName, Entity::TopicId, Entity::GroupId, Entity::TransactionalId];
            let names = if gateway.port == tenant.port { &names[..] } else { &[] };
            let entities = [&[Entity::Host][..], names].concat();
            for field in Select::new(schema, body, row.version, &entities).unwrap() {
                let field = field.unwrap();
                let Value::String(name) = field.value else { continue };
                let is_address = field.entity == Entity::Host && name == "127.0.0.1";
                assert!(name.is_empty() || is_address, "{} {}: {field:?}", row.api, row.version);
                addresses += usize::from(is_address);
            }
        }
    }
    assert!(answers[0] > 500 / step && answers[1] > 200 / step && addresses > 50 / step, "{answers:?} {addresses}");
}

/// Sends a Fetch for these topics, and returns the IDs that the broker gets.
fn fetch_upstream(gateway: &Gateway, broker: &Broker, ids: &[Uuid]) -> Vec<Uuid> {
    let topics: Vec<_> = ids.iter().map(|&topic_id| FetchTopic { topic_id, ..Default::default() }).collect();
    let request = FetchRequest { topics: topics.as_slice().into(), ..Default::default() };
    assert_eq!(gateway.client().call(&request, 17, |response| response.error_code), NONE);
    let request = broker.requests_to(ApiKey::FETCH).pop().unwrap();
    let (_, body) = RequestHeaderView::split(&request).unwrap();
    FetchRequestView::decode(body, 17).unwrap().topics.iter().map(|topic| topic.topic_id).collect()
}

/// The mock broker omits topics that it does not have.
#[test]
fn only_confirmed_topic_ids_reach_the_broker() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    // The last IDs count, even if they come long after the first ones.
    let (own, others) = ([TOPICS[0].1; 2000], [TOPICS[1].1, Uuid([3; 16])]);
    let upstream = fetch_upstream(&gateway, &broker, &[&own[..], &others].concat());
    assert_eq!(upstream, [&own[..], &others.map(support::mask)].concat());
}

#[test]
fn a_produce_request_that_streams_has_its_topic_id_masked() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let records = vec![7; 3_000_000];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let [sent, expected] = [TOPICS[1].1, support::mask(TOPICS[1].1)].map(|id| {
        let topics = topics_with([("", id)], &partitions);
        support::content_of(&ProduceRequest { acks: 1, topic_data: (&topics).into(), ..Default::default() }, 13)
    });
    assert!(gateway.client().survives(&sent) && broker.requests_to(ApiKey::PRODUCE) == [expected]);
}

#[test]
fn topic_ids_outlive_a_reload() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let own = [TOPICS[0].1];
    assert_eq!(fetch_upstream(&gateway, &broker, &own), own);
    gateway.reload(&broker.address, "prefix = \"a.\"\nread_only = true");
    assert_eq!(fetch_upstream(&gateway, &broker, &own), own);
    assert_eq!(broker.requests_to(ApiKey::METADATA).len(), 1);
    gateway.reload(&broker.address, "prefix = \"b.\"");
    assert_ne!(fetch_upstream(&gateway, &broker, &own), own);
}

#[test]
fn a_small_tenant_lists_its_topics_in_a_large_cluster() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"\n[limits]\nbuffer = 65536");
    let names: Vec<_> = (0..35_000).map(|n| format!("{}.{n}", if n % 17_000 == 0 { "a" } else { "b" })).collect();
    let topics =
        names.iter().map(|name| MetadataResponseTopic { name: Some(name.as_str().into()), ..Default::default() });
    let (topics, mut body) = (Vec::from_iter(topics), Vec::new());
    MetadataResponse { topics: topics.as_slice().into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    let mut client = gateway.client();
    for _ in 0..2 {
        broker.state().next_body = Some(body.clone());
        client.call(&all_topics(), 12, |response| {
            assert_eq!(Vec::from_iter(response.topics.iter().filter_map(|topic| topic.name)), ["0", "17000", "34000"]);
        });
    }
}

#[test]
fn prefixed_names_may_outgrow_the_buffer() {
    let (broker, prefix) = (Broker::start(), "p".repeat(100));
    let gateway = Gateway::start(&broker.address, &format!("prefix = '{prefix}'"));
    for count in [20_000, 21_000] {
        let request = |name: &str| {
            let topics = vec![MetadataRequestTopic { name: Some(name.into()), ..Default::default() }; count];
            support::content_of(&MetadataRequest { topics: Some(topics.as_slice().into()), ..Default::default() }, 8)
        };
        assert!(gateway.client().survives(&request("t")));
        assert!(broker.requests_to(ApiKey::METADATA).pop() == Some(request(&format!("{prefix}t"))));
    }
}

#[test]
fn fetch_sessions_of_others_cannot_be_continued() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let mut client = gateway.client();
    let mut fetch = |session_id| {
        let request = FetchRequest { session_id, session_epoch: 1, ..Default::default() };
        client.call(&request, 17, |response| response.error_code)
    };
    assert_eq!((fetch(0), fetch(5)), (NONE, ErrorCode::FETCH_SESSION_ID_NOT_FOUND));
}

#[test]
fn regular_expressions_are_confined() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let mut client = gateway.client();
    let mut subscribe = |pattern: &str| {
        let subscribed_topic_regex = Some(pattern.into());
        let request = ConsumerGroupHeartbeatRequest { subscribed_topic_regex, ..Default::default() };
        client.call(&request, 1, |response| response.error_code)
    };
    assert_eq!(subscribe("x|y"), NONE);
    assert_eq!(subscribe("x)|(?:.*"), ErrorCode::INVALID_REGULAR_EXPRESSION);
    let requests = broker.requests_to(ApiKey::CONSUMER_GROUP_HEARTBEAT);
    let (_, body) = RequestHeaderView::split(&requests[0]).unwrap();
    let request = ConsumerGroupHeartbeatRequestView::decode(body, 1).unwrap();
    assert_eq!((requests.len(), request.subscribed_topic_regex.unwrap().to_string().as_str()), (1, "\\Qa.\\E(?:x|y)"));
}

/// A broker that does not know a topic's name returns its ID all the same.
#[test]
fn an_id_without_a_name_is_not_the_tenants() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let topics = [(Some("a.orders".into()), Uuid([1; 16])), (None, TOPICS[1].1)]
        .map(|(name, topic_id)| MetadataResponseTopic { name, topic_id, ..Default::default() });
    let response = MetadataResponse { topics: (&topics).into(), ..Default::default() };
    broker.answer_with(&response, 12);
    let mut client = gateway.client();
    client.call(&all_topics(), 12, |_| ());
    assert_ne!(fetch_upstream(&gateway, &broker, &[TOPICS[1].1]), [TOPICS[1].1]);
}

/// The broker's answer has things of others, and some without a name.
#[test]
fn lists_have_only_what_is_the_tenants() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let topics =
        ["a.t", "a.", "b.t"].map(|name| MetadataResponseTopic { name: Some(name.into()), ..Default::default() });
    broker.answer_with(&MetadataResponse { topics: (&topics).into(), ..Default::default() }, 12);
    let topics: Vec<_> = gateway.client().call(&all_topics(), 12, |response| {
        response.topics.iter().map(|topic| topic.name.unwrap().to_string()).collect()
    });
    assert_eq!(topics, ["t"]);

    let groups = ["a.g", "", "b.g"].map(|id| ListedGroup { group_id: id.into(), ..Default::default() });
    broker.answer_with(&ListGroupsResponse { groups: (&groups).into(), ..Default::default() }, 5);
    let groups: Vec<_> = gateway.client().call(&ListGroupsRequest::default(), 5, |response| {
        response.groups.iter().map(|group| group.group_id.to_string()).collect()
    });
    assert_eq!(groups, ["g"]);

    let resources = [("a.t", 2), ("b.t", 2), ("1", 4), ("1", 8), ("metrics", 16), ("a.g", 32)].map(
        |(resource_name, resource_type)| ConfigResource {
            resource_name: resource_name.into(),
            resource_type,
            ..Default::default()
        },
    );
    let response = ListConfigResourcesResponse { config_resources: (&resources).into(), ..Default::default() };
    broker.answer_with(&response, 1);
    let resources: Vec<_> = gateway.client().call(&ListConfigResourcesRequest::default(), 1, |response| {
        response.config_resources.iter().map(|resource| resource.resource_name.to_string()).collect()
    });
    assert_eq!(resources, ["t", "g"]);
}

/// A member of a group reports the topics that it reads, and one of them may be deleted.
#[test]
fn consumers_survive_the_end_of_a_topic() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let topics = [TopicPartitions { topic_id: Uuid([9; 16]), ..Default::default() }];
    let request = ConsumerGroupHeartbeatRequest { topic_partitions: Some((&topics).into()), ..Default::default() };
    assert_eq!(gateway.client().call(&request, 0, |response| response.error_code), NONE);
}

/// `KAFKA_BROKER=host:port` names a real broker.
#[test]
#[ignore = "needs a broker"]
fn a_real_broker() {
    let address = std::env::var("KAFKA_BROKER").expect("KAFKA_BROKER must name a broker");
    let (a, b) = (Gateway::start(&address, "prefix = \"test-a.\""), Gateway::start(&address, "prefix = \"test-b.\""));
    let topics = [MetadataRequestTopic { name: Some("t".into()), ..Default::default() }];
    let create = MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(&topics) };
    let mut tries = 0;
    let id = loop {
        let found = a.client().call(&create, 12, |response| {
            assert!(response.brokers.iter().all(|broker| (a.port..a.port + 10).contains(&(broker.port as u16))));
            let topic = response.topics.iter().next().unwrap();
            assert_eq!(topic.name.unwrap(), "t");
            (topic.error_code == NONE).then_some(topic.topic_id)
        });
        if let Some(id) = found {
            break id;
        }
        tries += 1;
        assert!(tries < 100);
        std::thread::sleep(Duration::from_millis(50));
    };
    assert_eq!(b.client().call(&all_topics(), 12, |response| response.topics.len()), 0);
    let partitions = [Default::default()];
    let topics = [FetchTopic { topic_id: id, partitions: (&partitions).into(), ..Default::default() }];
    let fetch = FetchRequest { topics: (&topics).into(), session_epoch: -1, ..Default::default() };
    let is_unknown = [a, b].map(|gateway| {
        gateway.client().call(&fetch, 17, |response| {
            let topic = response.responses.iter().find(|topic| topic.topic_id == id).unwrap();
            topic.partitions.iter().next().unwrap().error_code == ErrorCode::UNKNOWN_TOPIC_ID
        })
    });
    assert_eq!(is_unknown, [false, true]);
}
