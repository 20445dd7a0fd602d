//! Runs the gateway between a client and a broker that are part of the test.

#[allow(dead_code, reason = "these tests need only a part of it")]
mod support;

use kafka_view::messages::Message;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatRequestView, TopicPartitions,
};
use kafka_view::messages::create_acls::CreateAclsRequest;
use kafka_view::messages::delete_groups::DeleteGroupsRequest;
use kafka_view::messages::describe_acls::DescribeAclsRequest;
use kafka_view::messages::describe_cluster::DescribeClusterRequest;
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::fetch::{
    self, FetchRequest, FetchRequestView, FetchResponse, FetchTopic, FetchableTopicResponse, NodeEndpoint,
};
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::list_config_resources::*;
use kafka_view::messages::list_groups::*;
use kafka_view::messages::metadata::*;
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestView};
use kafka_view::messages::produce::*;
use kafka_view::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;
use kafka_view::schema::{Entity, MessageKind, Select, Value};
use kafka_view::{ApiKey, Decode, Encode, ErrorCode, Uuid, frame};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use support::{Broker, Client, Gateway, NONE, TOPICS};
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

fn all_topics() -> MetadataRequest<'static> {
    MetadataRequest { topics: None, ..Default::default() }
}

#[test]
fn clients_learn_only_the_gateway() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut client = gateway.client();
    let (host, port) = client.call(&MetadataRequest::default(), 12, |response| {
        let node = response.brokers.iter().next().unwrap();
        (node.host.to_string(), node.port)
    });
    assert_eq!((host.as_str(), port), ("127.0.0.1", i32::from(gateway.port) + 2)); // node 1
    let mut node = Client::connect(port.try_into().unwrap());
    assert_eq!(node.call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
}

/// A client that returns after a restart of the gateway may know the port of a node before the gateway knows the node.
#[test]
fn the_port_of_an_unknown_node_leads_to_any_node() {
    let broker = Broker::start();
    broker.delay.store(200, Ordering::Relaxed);
    let gateway = Gateway::start(&broker.address.replace("127.0.0.1", "localhost"), "nodes = [1]");
    let mut client = Client::connect(gateway.port + 2);
    assert_eq!(client.call(&MetadataRequest::default(), 12, |response| response.brokers.len()), 1);
    // Now the gateway knows where the node is, and the client has to connect again.
    client.send(&MetadataRequest::default(), 12);
    assert!(!matches!(client.stream.read(&mut [0; 8]), Ok(1..)));
    let mut client = Client::connect(gateway.port + 2);
    (0..2).for_each(|_| client.call(&MetadataRequest::default(), 12, |_| ()));
}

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
    let rows = support::rows("Request");
    for row in &rows {
        support::ask(&mut gateway.client(), row.api, row.version, &row.body);
    }
    let requests = broker.requests.lock().unwrap();
    let mut names = 0;
    for request in requests.iter() {
        let (header, body) = RequestHeaderView::split(request).unwrap();
        let (api, version) = (header.request_api_key, header.request_api_version);
        let schema = Message::of(api, MessageKind::Request).unwrap().schema();
        let entities = [Entity::TopicName, Entity::GroupId, Entity::TransactionalId, Entity::AclResource];
        for field in Select::new(schema, body, version, &entities).into_iter().flatten() {
            let Value::String(name) = field.unwrap().value else { continue };
            assert!(name.is_empty() || name.as_bytes().starts_with(b"a."), "{api} {version}: {name}");
            names += 1;
        }
    }
    assert!(requests.len() > rows.len() / 2 && names > 500, "{} {names}", requests.len());
}

/// The same for responses. All their names are of others, and no address is the gateway's.
#[test]
fn no_response_names_a_broker_or_anything_of_others() {
    let broker = Broker::start();
    let (plain, tenant) = (Gateway::start(&broker.address, ""), Gateway::start(&broker.address, "prefix = \"a.\""));
    let (mut answers, mut addresses) = ([0; 2], 0);
    for row in support::rows("Response").iter().filter(|row| row.api != ApiKey::API_VERSIONS) {
        for (gateway, answers) in [&plain, &tenant].into_iter().zip(&mut answers) {
            *broker.body.lock().unwrap() = Some(row.body.clone());
            let request = support::defaults(row.api, row.version);
            let answer = support::ask(&mut gateway.client(), row.api, row.version, &request);
            let is_relayed = broker.body.lock().unwrap().take().is_none();
            let Some(answer) = answer.filter(|_| is_relayed) else { continue };
            *answers += 1;
            let (_, body) = ResponseHeaderView::split(&answer, row.api, row.version).unwrap();
            let schema = Message::of(row.api, MessageKind::Response).unwrap().schema();
            let names = [Entity::TopicName, Entity::GroupId, Entity::TransactionalId];
            let names = if gateway.port == tenant.port { &names[..] } else { &[] };
            let entities = [&[Entity::Host][..], names].concat();
            for field in Select::new(schema, body, row.version, &entities).unwrap() {
                let field = field.unwrap();
                let Value::String(name) = field.value else { continue };
                let is_address = field.entity == Entity::Host && name == "127.0.0.1";
                assert!(name.is_empty() || is_address, "{} {}: {field:?}", row.api, row.version);
                addresses += u32::from(is_address);
            }
        }
    }
    assert!(answers[0] > 500 && answers[1] > 200 && addresses > 50, "{answers:?} {addresses}");
}

#[test]
fn topic_ids_of_others_are_refused() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let mut client = gateway.client();
    let mut fetch = |topic_id| {
        let topics = [FetchTopic { topic_id, ..Default::default() }];
        let request = FetchRequest { topics: (&topics).into(), ..Default::default() };
        client.call(&request, 17, |response| response.error_code)
    };
    // The gateway has seen none of these IDs yet.
    assert_eq!(fetch(TOPICS[0].1), NONE);
    for id in [TOPICS[1].1, TOPICS[1].1, Uuid([3; 16])] {
        assert_eq!(fetch(id), ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
    }
    assert_eq!(broker.requests_to(ApiKey::FETCH).len(), 1);

    // The last ID counts, even if it comes long after the first ones.
    let mut topics = vec![FetchTopic { topic_id: TOPICS[0].1, ..Default::default() }; 2000];
    for expected in [NONE, ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR] {
        let request = FetchRequest { topics: topics.as_slice().into(), ..Default::default() };
        assert_eq!(client.call(&request, 17, |response| response.error_code), expected);
        topics[1999].topic_id = TOPICS[1].1;
    }
}

/// Topics to send, each with these partitions.
fn topics_with<'a, const N: usize>(
    topics: [(&'a str, Uuid); N],
    partitions: &'a [PartitionProduceData<'a>],
) -> [TopicProduceData<'a>; N] {
    topics.map(|(name, topic_id)| TopicProduceData {
        name: name.into(),
        topic_id,
        partition_data: partitions.into(),
        ..Default::default()
    })
}

/// The gateway cannot know whose topics follow after more records than it can hold.
#[test]
fn topic_ids_cannot_hide_after_large_records() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let records = vec![7; 3_000_000];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = topics_with(TOPICS, &partitions);
    let mut client = gateway.client();
    let request = ProduceRequest { acks: -1, topic_data: topics[..1].into(), ..Default::default() };
    client.call(&request, 13, |_| ());
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    let mut bytes = Vec::new();
    frame::append_request(&request, 13, 9, None, &mut bytes).unwrap();
    let _ = client.stream.write_all(&bytes);
    gateway.wait_for("limits.buffer");
    assert_eq!(broker.requests_to(ApiKey::PRODUCE).len(), 1);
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

#[test]
fn refused_requests_are_answered_in_their_order() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let mut client = gateway.client();
    broker.delay.store(50, Ordering::Relaxed);
    client.send(&HeartbeatRequest::default(), 4);
    client.send(&DescribeAclsRequest::default(), 3);
    client.send(&HeartbeatRequest::default(), 4);
    let ids: Vec<_> = (0..3).map(|_| i32::from_be_bytes(*client.receive().first_chunk().unwrap())).collect();
    assert_eq!(ids, [1, 2, 3]);
    let error = client.call(&DescribeAclsRequest::default(), 3, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    assert!(broker.requests_to(ApiKey::DESCRIBE_ACLS).is_empty());
    let page = gateway.page("/metrics").1;
    assert!(page.contains("request_seconds_count{listener=\"127.0.0.1:") && page.contains("api=\"DescribeAcls\"} 2\n"));

    // There can be more requests at once than the gateway remembers.
    broker.delay.store(1, Ordering::Relaxed);
    let sent: Vec<_> = (0..100).map(|_| client.send(&HeartbeatRequest::default(), 4)).collect();
    let answered: Vec<_> = sent.iter().map(|_| i32::from_be_bytes(*client.receive().first_chunk().unwrap())).collect();
    assert_eq!(answered, sent);
}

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
        client.call(&request, 13, |response| {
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

/// A message of 40 MB passes, also with a changed name, and takes less memory than half of it.
#[test]
fn messages_can_be_larger_than_memory() {
    let records: Vec<u8> = (0..40_000_000u32).map(|i| (i % 251) as u8).collect();
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    for (settings, name) in [("", "t"), ("prefix = \"a.\"", "a.t")] {
        let broker = Broker::start();
        let gateway = Gateway::start(&broker.address, settings);
        gateway.client().call(&request, 12, |_| ());
        let request = &broker.requests_to(ApiKey::PRODUCE)[0];
        let (_, body) = RequestHeaderView::split(request).unwrap();
        let request = ProduceRequestView::decode(body, 12).unwrap();
        assert_eq!(request.topic_data.iter().next().unwrap().name, name);
        assert!(body.ends_with(&[&records[..], &[0; 3]].concat()));

        let peak = gateway.peak_memory();
        assert!(peak.is_none_or(|kilobytes| kilobytes < 20_000), "{peak:?}");
    }
}

/// Messages that have to be seen whole wait for each other, so that many of them fit into a small machine.
#[test]
fn large_messages_share_memory() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let records = vec![7; 900_000];
    std::thread::scope(|scope| {
        for _ in 0..20 {
            scope.spawn(|| {
                let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
                let topics = topics_with([("t", Uuid::ZERO), ("u", Uuid::ZERO)], &partitions);
                let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
                gateway.client().call(&request, 12, |_| ());
            });
        }
    });
    assert_eq!(broker.requests_to(ApiKey::PRODUCE).len(), 20);
    let peak = gateway.peak_memory();
    assert!(peak.is_none_or(|kilobytes| kilobytes < 32_000), "{peak:?}");
}

/// A message that streams does not wait for the memory of those that have to be seen whole.
#[test]
fn a_slow_client_holds_up_no_other() {
    let broker = Broker::start();
    // This is enough for one message of the largest size in each direction.
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"\n[limits]\nmemory = 10485760");
    let records = vec![7; 1_500_000];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = topics_with([("t", TOPICS[0].1), ("u", TOPICS[0].1)], &partitions);
    let mut bytes = Vec::new();
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    frame::append_request(&request, 12, 1, None, &mut bytes).unwrap();
    let mut slow = gateway.client();
    slow.stream.write_all(&bytes[..100_000]).unwrap();
    std::thread::sleep(Duration::from_millis(300));

    let start = Instant::now();
    let request = ProduceRequest { acks: -1, topic_data: topics[..1].into(), ..Default::default() };
    for version in [12, 13] {
        gateway.client().call(&request, version, |_| ());
    }
    assert!(start.elapsed() < Duration::from_secs(5));
    slow.stream.write_all(&bytes[100_000..]).unwrap();
    slow.receive();
}

/// Nor does a tenant that starts many messages hold up others.
#[test]
fn tenants_do_not_take_the_memory_of_others() {
    let broker = Broker::start();
    let port = support::free_ports();
    let other = format!("[[listener]]\nlisten = \"127.0.0.1:{port}\"\nports = 8\nprefix = \"b.\"");
    let gateway = Gateway::start(&broker.address, &format!("prefix = \"a.\"\n{other}"));
    let records = vec![7; 1_500_000];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = topics_with([("t", Uuid::ZERO), ("u", Uuid::ZERO)], &partitions);
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    let mut bytes = Vec::new();
    frame::append_request(&request, 12, 1, None, &mut bytes).unwrap();
    let mut greedy: Vec<_> = (0..5).map(|_| gateway.client()).collect();
    greedy.iter_mut().for_each(|client| client.stream.write_all(&bytes[..100_000]).unwrap());
    std::thread::sleep(Duration::from_millis(300));
    let start = Instant::now();
    Client::connect(port).call(&request, 12, |_| ());
    assert!(start.elapsed() < Duration::from_secs(5));
}

/// The addresses come first in a Metadata response, so the topics can stream.
#[test]
fn a_cluster_can_have_more_topics_than_memory() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let name = "t".repeat(249);
    let topics = vec![MetadataResponseTopic { name: Some(name.as_str().into()), ..Default::default() }; 15_000];
    let port = broker.address.rsplit(':').next().unwrap().parse().unwrap();
    let brokers = [MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port, ..Default::default() }];
    let response =
        MetadataResponse { brokers: (&brokers).into(), topics: topics.as_slice().into(), ..Default::default() };
    let mut body = Vec::new();
    response.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    gateway.client().call(&all_topics(), 12, |response| {
        assert_eq!(response.topics.len(), 15_000);
        assert_eq!(response.brokers.iter().next().unwrap().port, i32::from(gateway.port) + 2);
    });

    // Without the topics of others, the length is known only at the end.
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    for (count, is_relayed) in [(3000, true), (30_000, false)] {
        let topics = ["a.t", "b.t"].map(|name| MetadataResponseTopic { name: Some(name.into()), ..Default::default() });
        let topics: Vec<_> = topics.iter().cycle().take(count).copied().collect();
        let partitions = vec![MetadataResponsePartition::default(); 3];
        let topics: Vec<_> = { topics.into_iter() }
            .map(|topic| MetadataResponseTopic { partitions: partitions.as_slice().into(), ..topic })
            .collect();
        let mut body = Vec::new();
        let response = MetadataResponse { topics: topics.as_slice().into(), ..Default::default() };
        response.append_to(12, &mut body).unwrap();
        *broker.body.lock().unwrap() = Some(body);
        if is_relayed {
            gateway.client().call(&all_topics(), 12, |response| assert_eq!(response.topics.len(), count / 2));
        } else {
            gateway.client().send(&all_topics(), 12);
            gateway.wait_for("raise limits.buffer");
        }
    }
}

/// A client that does not read its records holds up no other, and still finds no broker's address after them.
#[test]
fn responses_wait_for_slow_clients() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut quick = gateway.client();
    quick.call(&all_topics(), 12, |_| ()); // the gateway knows the node now
    let records = vec![7; 10_000_000];
    let partitions = [fetch::PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topic =
        |(_, topic_id)| FetchableTopicResponse { topic_id, partitions: (&partitions).into(), ..Default::default() };
    let port = broker.address.rsplit(':').next().unwrap().parse().unwrap();
    let nodes = [NodeEndpoint { node_id: 1, host: "127.0.0.1".into(), port, ..Default::default() }];
    let topics = TOPICS.map(topic);
    let response = FetchResponse { responses: (&topics).into(), node_endpoints: (&nodes).into(), ..Default::default() };
    let mut body = Vec::new();
    response.append_to(17, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);

    let mut slow = gateway.client();
    slow.send(&FetchRequest::default(), 17);
    while broker.body.lock().unwrap().is_some() {
        std::thread::sleep(Duration::from_millis(1));
    }
    for _ in 0..20 {
        quick.call(&HeartbeatRequest::default(), 4, |_| ());
        std::thread::sleep(Duration::from_millis(10));
    }
    let answer = slow.receive();
    let (_, response) = frame::decode_response::<FetchRequest>(&answer, 17).unwrap();
    let received =
        response.responses.iter().flat_map(|topic| topic.partitions.iter().map(|data| data.records.unwrap()));
    assert_eq!(received.filter(|received| received.as_bytes() == records).count(), 2);
    let ports: Vec<_> = response.node_endpoints.iter().map(|node| node.port).collect();
    assert!(ports.iter().all(|port| *port == i32::from(gateway.port) + 2), "{ports:?}");
}

/// One port serves all nodes, because clients name the node that they want.
#[test]
fn tls_clients_tell_nodes_apart_by_name() {
    let path = |name| std::env::temp_dir().join(format!("kafka-view-gateway-{}.{name}", std::process::id()));
    let renew = || {
        let names = ["gateway.test", "node-1.test", "node-2.test"].map(str::to_owned);
        let certificate = rcgen::generate_simple_self_signed(names).unwrap();
        std::fs::write(path("pem"), certificate.cert.pem()).unwrap();
        std::fs::write(path("key"), certificate.signing_key.serialize_pem()).unwrap();
        certificate.cert
    };
    let old = renew();
    let tls = format!(
        "[listener.tls]\ncertificate = {:?}\nkey = {:?}\nnode_names = \"node-*.test\"",
        path("pem"),
        path("key")
    );
    let broker = Broker::start();
    let listener = format!("advertise = \"gateway.test\"\n{tls}");
    let gateway = Gateway::start(&broker.address, &listener);

    // The client trusts only the new certificate, which the gateway finds although its configuration is the same.
    let new = renew();
    assert_ne!(old.der(), new.der());
    gateway.reload(&broker.address, &listener);
    let mut roots = RootCertStore::empty();
    roots.add(new.der().clone()).unwrap();
    #[expect(deprecated, reason = "as in tls.rs")]
    let provider = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(config.with_root_certificates(roots).with_no_client_auth());
    let connect = |name: &str| {
        let connection = ClientConnection::new(config.clone(), name.to_owned().try_into().unwrap()).unwrap();
        Client::new(StreamOwned::new(connection, gateway.client().stream))
    };
    let node = connect("gateway.test").call(&MetadataRequest::default(), 12, |response| {
        response.brokers.iter().next().map(|node| (node.host.to_string(), node.port))
    });
    assert_eq!(node, Some(("node-1.test".into(), gateway.port.into())));
    assert_eq!(connect("node-1.test").call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
    gateway.wait_for("node=1 requests=1");

    let mut plain = gateway.client();
    plain.send(&HeartbeatRequest::default(), 4);
    gateway.wait_for("the client does not speak TLS");
    ["pem", "key"].iter().for_each(|name| std::fs::remove_file(path(name)).unwrap());
}

#[test]
fn other_protocols_do_not_reach_the_broker() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    for (bytes, reason) in [
        (&b"GET / HTTP/1.1\r\n\r\n"[..], "speaks HTTP"),
        (b"\x16\x03\x01\x02\x00\x01", "speaks TLS"),
        (b"\x07\0\0\0", "limits.message"),
    ] {
        let mut client = gateway.client();
        client.stream.write_all(bytes).unwrap();
        assert!(!matches!(client.stream.read(&mut [0; 8]), Ok(1..)));
        gateway.wait_for(reason);
    }
    assert!(broker.requests.lock().unwrap().is_empty());
}

#[test]
fn requests_in_flight_finish_before_the_end() {
    let broker = Broker::start();
    let mut gateway = Gateway::start(&broker.address, "[limits]\nconnect_seconds = 1");
    let (mut client, mut idle, _silent) = (gateway.client(), gateway.client(), gateway.client());
    idle.call(&HeartbeatRequest::default(), 4, |_| ());
    broker.delay.store(2500, Ordering::Relaxed);
    client.send(&HeartbeatRequest::default(), 4);
    std::thread::sleep(Duration::from_millis(100));
    gateway.signal("TERM");
    let start = Instant::now();
    assert_eq!(client.receive()[..4], [0, 0, 0, 1]);
    assert!(gateway.process.wait().unwrap().success());
    // Clients without a request do not hold up the end.
    assert!(start.elapsed() < Duration::from_secs(5));
}

#[test]
fn a_second_signal_ends_the_gateway_at_once() {
    let broker = Broker::start();
    let mut gateway = Gateway::start(&broker.address, "");
    let mut client = gateway.client();
    broker.delay.store(20_000, Ordering::Relaxed);
    client.send(&HeartbeatRequest::default(), 4);
    std::thread::sleep(Duration::from_millis(200));
    let start = Instant::now();
    gateway.signal("TERM");
    gateway.wait_for("requests in flight may finish");
    gateway.signal("TERM");
    assert!(gateway.process.wait().unwrap().success());
    assert!(start.elapsed() < Duration::from_secs(5));
}

#[test]
fn a_new_configuration_needs_free_addresses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let taken = broker.address.rsplit(':').next().unwrap().parse().unwrap();
    std::fs::write(&gateway.config, support::configuration(&broker.address, taken, "")).unwrap();
    gateway.signal("HUP");
    gateway.wait_for("the old configuration stays: the gateway cannot listen at");
    gateway.client().call(&HeartbeatRequest::default(), 4, |_| ());

    let mut second = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"));
    let output = second.args(["--upstream", &broker.address, "--listen", &broker.address]).output().unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(log.contains("cannot listen at") && log.lines().count() == 1, "{log}");
}

/// For example, the program that reads the log has ended.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_log_that_cannot_be_written_stops_nothing() {
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let broker = Broker::start();
    let port = support::free_ports();
    let mut gateway = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"))
        .args(["--upstream", &broker.address, "--listen", &format!("127.0.0.1:{port}")])
        .stderr(full)
        .spawn()
        .unwrap();
    while TcpStream::connect(("127.0.0.1", port)).is_err() {
        assert!(gateway.try_wait().unwrap().is_none());
        std::thread::sleep(Duration::from_millis(10));
    }
    (0..3).for_each(|_| Client::connect(port).call(&HeartbeatRequest::default(), 4, |_| ()));
    gateway.kill().unwrap();
    gateway.wait().unwrap();
}

#[test]
fn a_wrong_address_of_the_cluster_is_explained() {
    let gateway = Gateway::start(&Broker::start().address, "");
    let own = format!("127.0.0.1:{}", gateway.port);
    gateway.reload(&own, "");
    gateway.wait_for(&format!("{own}: this is the gateway itself"));
    // Kafka closes connections that do not start with TLS.
    for (answer, reason) in
        [("HTTP/1.1 400 Bad Request\r\n\r\n", "it does not speak Kafka"), ("", "add [upstream.tls]")]
    {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = server.local_addr().unwrap().to_string();
        std::thread::spawn(move || {
            for mut stream in server.incoming().map_while(Result::ok) {
                let _ = stream.read(&mut [0; 512]);
                let _ = stream.write_all(answer.as_bytes());
            }
        });
        gateway.reload(&address, "");
        gateway.wait_for(reason);
        assert!(answer.is_empty() || gateway.count(&format!("{address}: {reason}")) > 0);
    }
}

#[test]
fn names_from_brokers_cannot_forge_the_log() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let host = "broker\n\u{1b}[31mERROR";
    let brokers = [MetadataResponseBroker { node_id: 3, host: host.into(), port: 1, ..Default::default() }];
    let mut body = Vec::new();
    MetadataResponse { brokers: (&brokers).into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    gateway.client().call(&all_topics(), 12, |_| ());
    gateway.wait_for("address=broker\\n\\u{1b}[31mERROR:1");
}

#[test]
fn a_new_configuration_keeps_connections() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut old = gateway.client();
    let count = |client: &mut Client| client.call(&all_topics(), 12, |response| response.topics.len());
    assert_eq!(count(&mut old), 2);

    std::fs::write(&gateway.config, "nonsense").unwrap();
    gateway.signal("HUP");
    gateway.wait_for("the old configuration stays");
    // The memory for messages of this size would have to be larger from the start.
    let new = "[limits]\nbuffer = 8000000\nmemory = 100000000";
    std::fs::write(&gateway.config, support::configuration(&broker.address, gateway.port, new)).unwrap();
    gateway.signal("HUP");
    gateway.wait_for("the old configuration stays: limits.buffer");
    let new = support::configuration(&broker.address, gateway.port, "prefix = \"a.\"\nread_only = true");
    std::fs::write(&gateway.config, new).unwrap();
    gateway.signal("HUP");
    let mut tries = 0;
    while count(&mut gateway.client()) != 1 {
        tries += 1;
        assert!(tries < 100);
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(count(&mut old), 2);
}

/// Certificates and passwords can be new although the configuration is the same.
#[test]
fn a_reload_keeps_counts_and_forgets_another_cluster() {
    let (old, new) = (Broker::start(), Broker::start());
    let gateway = Gateway::start(&old.address, "[limits]\nconnections = 2");
    let mut first = gateway.client();
    let port = first.call(&MetadataRequest::default(), 12, |response| response.brokers.iter().next().unwrap().port);
    gateway.reload(&old.address, "[limits]\nconnections = 2");
    gateway.reload(&new.address, "[limits]\nconnections = 2");

    let mut node = Client::connect(port.try_into().unwrap());
    node.call(&HeartbeatRequest::default(), 4, |_| ());
    assert_eq!((old.requests_to(ApiKey::HEARTBEAT).len(), new.requests_to(ApiKey::HEARTBEAT).len()), (0, 1));
    // The first connection counts still.
    assert!(!matches!(gateway.client().stream.read(&mut [0; 1]), Ok(1)));
    let metrics = gateway.page("/metrics").1;
    let listener = format!("{{listener=\"127.0.0.1:{}\"}}", gateway.port);
    assert!(metrics.contains(&format!("kafka_gateway_connections{listener} 2\n")), "{metrics}");
    assert!(metrics.contains(&format!("kafka_gateway_refused_connections_total{listener} 1\n")), "{metrics}");
}

#[test]
fn the_cluster_can_come_later() {
    let address = format!("127.0.0.1:{}", support::free_ports());
    let gateway = Gateway::start(&address, "");
    // A connection that asks for nothing does not hold up the others.
    let _idle = TcpStream::connect(("127.0.0.1", gateway.port + 9)).unwrap();
    gateway.wait_for("the cluster cannot be reached");
    let (status, reason) = gateway.page("/health");
    assert!(status == 503 && reason.contains(&address), "{status} {reason}");
    let _broker = Broker::at(&address);
    gateway.wait_for("the node has a new address");
    assert_eq!(gateway.page("/health"), (200, "ok\n".into()));
}

/// A load balancer, for example, accepts connections although its broker is down.
#[test]
fn an_address_that_only_hangs_up_is_no_longer_the_first() {
    let (broker, dead) = (Broker::start(), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let addresses = format!("{},{}", dead.local_addr().unwrap(), broker.address);
    std::thread::spawn(move || dead.incoming().for_each(drop));
    let gateway = Gateway::start(&addresses, "");
    let mut answers = (0..5).map(|_| support::ask(&mut gateway.client(), ApiKey::API_VERSIONS, 0, &[]));
    assert!(answers.any(|answer| answer.is_some()));
}

#[test]
fn silent_clients_hold_no_place() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "[limits]\nconnections = 1\nconnect_seconds = 1");
    // The second one stops within the header.
    for start in [&[0][..], &[0, 0, 0, 99, 0, 12]] {
        let mut silent = gateway.client();
        silent.stream.write_all(start).unwrap();
        assert_eq!(silent.stream.read(&mut [0; 1]).unwrap(), 0);
    }
    gateway.client().call(&HeartbeatRequest::default(), 4, |_| ());
}

#[test]
fn clients_that_have_left_hold_no_place() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "[limits]\nconnect_seconds = 1");
    let mut client = gateway.client();
    broker.delay.store(60_000, Ordering::Relaxed);
    client.send(&HeartbeatRequest::default(), 4);
    while broker.requests_to(ApiKey::HEARTBEAT).is_empty() {
        std::thread::sleep(Duration::from_millis(1));
    }
    drop(client);
    let start = Instant::now();
    while !gateway.page("/metrics").1.contains(&format!("connections{{listener=\"127.0.0.1:{}\"}} 0\n", gateway.port)) {
        assert!(start.elapsed() < Duration::from_secs(10));
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// A client may say that it has no more requests before it has all responses.
#[test]
fn half_closed_connections_get_their_responses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "[limits]\nshutdown_seconds = 1");
    let mut client = gateway.client();
    broker.delay.store(1500, Ordering::Relaxed);
    client.send(&HeartbeatRequest::default(), 4);
    client.stream.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!(client.receive()[..4], [0, 0, 0, 1]);
    assert_eq!(client.stream.read(&mut [0; 1]).unwrap(), 0);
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
    // The length of the client ID is longer than the frame, so the header does not parse.
    client.stream.write_all(b"\0\0\0\x0c\0\x03\0\x0c\0\0\0\x07\x7f\xff\0\0").unwrap();
    gateway.wait_for("the header of a request is invalid");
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

/// A broker that does not know a topic's name returns its ID all the same.
#[test]
fn an_id_without_a_name_is_not_the_tenants() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let topics = [(Some("a.orders".into()), Uuid([1; 16])), (None, TOPICS[1].1)]
        .map(|(name, topic_id)| MetadataResponseTopic { name, topic_id, ..Default::default() });
    let response = MetadataResponse { topics: (&topics).into(), ..Default::default() };
    let mut body = Vec::new();
    response.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    let mut client = gateway.client();
    client.call(&all_topics(), 12, |_| ());
    let topics = [FetchTopic { topic_id: TOPICS[1].1, ..Default::default() }];
    let request = FetchRequest { topics: (&topics).into(), ..Default::default() };
    let error = client.call(&request, 17, |response| response.error_code);
    assert_eq!(error, ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
}

#[test]
fn refusing_takes_little_memory() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    // The names grow with the prefix, and the answer would have an error for each of them.
    let groups = vec!["".into(); 200_000];
    gateway.client().send(&DeleteGroupsRequest { groups_names: groups.as_slice().into(), ..Default::default() }, 2);
    gateway.wait_for("limits.buffer");
    let acls = vec![Default::default(); 100_000];
    gateway.client().send(&CreateAclsRequest { creations: acls.as_slice().into(), ..Default::default() }, 3);
    gateway.wait_for("more than 20,000 parts");
    // Answers are longer than the requests, and come only after the response to the first request.
    broker.delay.store(1000, Ordering::Relaxed);
    let acls = vec![Default::default(); 1000];
    let acls = CreateAclsRequest { creations: acls.as_slice().into(), ..Default::default() };
    let mut clients: Vec<_> = (0..30).map(|_| gateway.client()).collect();
    for client in &mut clients {
        client.send(&HeartbeatRequest::default(), 4);
        (0..20).for_each(|_| _ = client.send(&acls, 3));
    }
    clients.iter_mut().for_each(|client| (0..21).for_each(|_| _ = client.receive()));
    let peak = gateway.peak_memory();
    assert!(peak.is_none_or(|kilobytes| kilobytes < 24_000), "{peak:?}");
}

#[test]
fn the_configuration_of_a_broker_has_no_addresses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let configs = [("advertised.listeners", "PLAINTEXT://secret:9092"), ("log.dirs", "/data")].map(|(name, value)| {
        DescribeConfigsResourceResult { name: name.into(), value: Some(value.into()), ..Default::default() }
    });
    let results = [DescribeConfigsResult { configs: (&configs).into(), ..Default::default() }];
    let mut body = Vec::new();
    let response = DescribeConfigsResponse { results: (&results).into(), ..Default::default() };
    response.append_to(4, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    let resources = [4, 2].map(|resource_type| DescribeConfigsResource { resource_type, ..Default::default() });
    let request = |of: usize| DescribeConfigsRequest { resources: resources[of..=of].into(), ..Default::default() };
    gateway.client().call(&request(0), 4, |response| {
        let configs = response.results.iter().next().unwrap().configs;
        let values: Vec<_> = configs.iter().map(|config| config.value.map(|value| value.to_string())).collect();
        assert_eq!(values, [None, Some("/data".into())]);
    });

    // The configuration of topics can be larger than memory.
    let value = "v".repeat(30_000);
    let config = DescribeConfigsResourceResult { value: Some(value.as_str().into()), ..Default::default() };
    let configs = vec![config; 100];
    let results = [DescribeConfigsResult { configs: configs.as_slice().into(), ..Default::default() }];
    let mut body = Vec::new();
    let response = DescribeConfigsResponse { results: (&results).into(), ..Default::default() };
    response.append_to(4, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    gateway.client().call(&request(1), 4, |response| {
        assert_eq!(response.results.iter().next().unwrap().configs.len(), 100);
    });
}

/// The broker's answer has things of others, and some without a name.
#[test]
fn lists_have_only_what_is_the_tenants() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let topics =
        ["a.t", "a.", "b.t"].map(|name| MetadataResponseTopic { name: Some(name.into()), ..Default::default() });
    let mut body = Vec::new();
    MetadataResponse { topics: (&topics).into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    let topics: Vec<_> = gateway.client().call(&all_topics(), 12, |response| {
        response.topics.iter().map(|topic| topic.name.unwrap().to_string()).collect()
    });
    assert_eq!(topics, ["t"]);

    let groups = ["a.g", "", "b.g"].map(|id| ListedGroup { group_id: id.into(), ..Default::default() });
    let mut body = Vec::new();
    ListGroupsResponse { groups: (&groups).into(), ..Default::default() }.append_to(5, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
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
    let mut body = Vec::new();
    let response = ListConfigResourcesResponse { config_resources: (&resources).into(), ..Default::default() };
    response.append_to(1, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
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

#[test]
fn nodes_without_a_port_are_reported_once() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    // The gateway asks for the nodes itself at the start. Later, that would make all but one of these missing.
    gateway.wait_for("the node has a new address");
    let nodes: Vec<_> = (0..10)
        .map(|node_id| MetadataResponseBroker { node_id, host: "broker".into(), port: 1, ..Default::default() })
        .collect();
    let mut body = Vec::new();
    MetadataResponse { brokers: nodes.as_slice().into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    for _ in 0..3 {
        *broker.body.lock().unwrap() = Some(body.clone());
        let ports: Vec<_> = gateway.client().call(&all_topics(), 12, |response| {
            response.brokers.iter().map(|node| node.port - i32::from(gateway.port)).collect()
        });
        assert_eq!(ports.iter().filter(|port| **port == 0).count(), 2, "{ports:?}");
    }
    gateway.wait_for("raise ports");
    assert_eq!(gateway.count("raise ports"), 2);
}

#[test]
fn the_command_line_is_enough_for_all_addresses() {
    let check = |more: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"));
        command
            .args(["--check", "--upstream", "broker:9092,other:9092", "--listen", "0.0.0.0:9092"])
            .args(more)
            .output()
            .unwrap()
    };
    assert!(String::from_utf8_lossy(&check(&[]).stderr).contains("needs advertise"));
    assert!(check(&["--advertise", "gateway.local"]).status.success());
}

#[test]
fn it_writes_its_man_page_and_completions() {
    let run = |args: [&str; 2]| {
        let output = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway")).args(args).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    for shell in ["bash", "zsh", "fish"] {
        assert!(run(["completions", shell]).contains("advertise"));
    }
    let dir = concat!(env!("CARGO_TARGET_TMPDIR"), "/gateway-man");
    run(["man", dir]);
    assert!(std::fs::read_to_string(format!("{dir}/kafka-view-gateway.1")).unwrap().contains("advertise"));
    std::fs::remove_dir_all(dir).unwrap();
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

    let start = Instant::now();
    let records = [0; 1500];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    let pause = client.call(&request, 9, |response| response.throttle_time_ms);
    assert!((500..600).contains(&pause), "{pause}");
    client.call(&HeartbeatRequest::default(), 4, |_| ());
    assert!(start.elapsed() > Duration::from_millis(500));
    client.call(&FetchRequest::default(), 17, |_| ());
    let request = &broker.requests_to(ApiKey::FETCH)[0];
    let (_, body) = RequestHeaderView::split(request).unwrap();
    assert_eq!(FetchRequestView::decode(body, 17).unwrap().max_bytes, 1000);
}

#[test]
fn repeated_questions_do_not_reach_the_cluster() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "cache_seconds = 60");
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
    let mut body = Vec::new();
    MetadataResponse { topics: (&topics).into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    let topics = [MetadataRequestTopic { name: Some("missing".into()), ..Default::default() }];
    second.call(&MetadataRequest { topics: Some((&topics).into()), ..Default::default() }, 12, |_| ());
    ask(&mut second);
    assert_eq!(asked(), [1, 2]);
    // An error that a new leader explains makes the answers worthless.
    let mut body = Vec::new();
    HeartbeatResponse { error_code: ErrorCode::NOT_COORDINATOR, ..Default::default() }.append_to(4, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    second.call(&HeartbeatRequest::default(), 4, |_| ());
    ask(&mut second);
    assert_eq!(asked(), [2, 3]);
    // So does one after another error.
    let partitions = [ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::NOT_LEADER_OR_FOLLOWER]
        .map(|error_code| fetch::PartitionData { error_code, ..Default::default() });
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let mut body = Vec::new();
    FetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    second.call(&FetchRequest::default(), 12, |_| ());
    ask(&mut second);
    assert_eq!(asked(), [3, 4]);

    // The answers to a client that has logged in are only for the same user.
    let log_in = |mechanism: &str, user: &str, error_code| {
        let mut client = gateway.client();
        client.call(&SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() }, 1, |_| ());
        let mut body = Vec::new();
        SaslAuthenticateResponse { error_code, ..Default::default() }.append_to(2, &mut body).unwrap();
        *broker.body.lock().unwrap() = Some(body);
        let token = format!("\0{user}\0secret");
        client.call(&SaslAuthenticateRequest { auth_bytes: token.as_bytes(), ..Default::default() }, 2, |_| ());
        ask(&mut client);
        asked()
    };
    let good = ErrorCode::NONE;
    assert_eq!([log_in("PLAIN", "alice", good), log_in("PLAIN", "alice", good)], [[4, 5], [4, 5]]);
    assert_eq!([log_in("PLAIN", "bob", good), log_in("GSSAPI", "alice", good)], [[5, 6], [6, 7]]);
    assert_eq!(log_in("PLAIN", "alice", ErrorCode::SASL_AUTHENTICATION_FAILED), [7, 8]);
    let metrics = gateway.page("/metrics").1;
    assert!(metrics.contains("api=\"Metadata\"} 12\n"), "{metrics}");
}

/// `KAFKA_BROKER=host:port` names a real broker.
#[test]
#[ignore = "needs a broker"]
fn a_real_broker() {
    let address = std::env::var("KAFKA_BROKER").expect("KAFKA_BROKER must name a broker");
    let (a, b) = (Gateway::start(&address, "prefix = \"test-a.\""), Gateway::start(&address, "prefix = \"test-b.\""));
    let topics = [MetadataRequestTopic { name: Some("t".into()), ..Default::default() }];
    let create = MetadataRequest { topics: Some((&topics).into()), ..Default::default() };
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
    let topics = [FetchTopic { topic_id: id, ..Default::default() }];
    let fetch = FetchRequest { topics: (&topics).into(), session_epoch: -1, ..Default::default() };
    assert_eq!(a.client().call(&fetch, 17, |response| response.error_code), NONE);
    assert_eq!(b.client().call(&fetch, 17, |response| response.error_code), ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
}

/// The broker answers every SASL message with success and no bytes. That completes PLAIN, but is no SCRAM challenge.
#[test]
fn the_gateway_logs_in_before_it_relays() {
    let broker = Broker::start();
    let start = |mechanism| {
        let login = format!("[upstream.login]\nmechanism = '{mechanism}'\nuser = 'a'\npassword_env = 'CARGO_PKG_NAME'");
        Gateway::start(&broker.address, &login)
    };
    assert_eq!(start("PLAIN").client().call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
    start("SCRAM-SHA-256").wait_for("the SCRAM challenge is invalid");
}
