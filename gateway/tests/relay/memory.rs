//! Large messages and slow clients.

use crate::relay::{all_topics, topics_with};
use crate::support::{self, Broker, Client, FixedTimer, Gateway, PATIENCE, TOPICS, poll};
use kafka_view::messages::create_acls::CreateAclsRequest;
use kafka_view::messages::delete_groups::DeleteGroupsRequest;
use kafka_view::messages::fetch::{self, FetchRequest, FetchResponse, FetchableTopicResponse, NodeEndpoint};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::{ApiKey, Decode, Uuid, frame};
use std::io::Write;
use std::time::Duration;
use test_support::cases::one_of;

/// A message of 40 MB passes, also with a changed name, and takes less memory than a sixth of it.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn messages_can_be_larger_than_memory() {
    let records = Vec::from_iter(0..251u8).repeat(160_000);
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

        let peak = gateway.peak_data_memory();
        assert!(peak < 6000, "{peak} KB");
    }
}

/// Messages that have to be seen whole wait for each other, so that many of them fit into a small machine.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn large_messages_share_memory() {
    poll(PATIENCE, || {
        let broker = Broker::start();
        let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
        let records = vec![7; 900_000];
        let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
        let topics = topics_with([("t", Uuid::ZERO), ("u", Uuid::ZERO)], &partitions);
        let request =
            support::content_of(&ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() }, 12);
        // The gateway disconnects a client that holds contended memory for this long, or waits for it even longer.
        let max_hold = FixedTimer::start(Duration::from_secs(20));
        std::thread::scope(|scope| {
            for _ in 0..20 {
                scope.spawn(|| assert!(gateway.client().survives(&request) || max_hold.may_have_expired()));
            }
        });
        let forwarded = broker.count(ApiKey::PRODUCE);
        if forwarded < 20 && max_hold.may_have_expired() {
            return Err("clients are disconnected for holding memory too long");
        }
        assert_eq!(forwarded, 20);
        let peak = gateway.peak_data_memory();
        assert!(peak < 16_000, "{peak} KB");
        Ok(())
    });
}

/// Sends the start of a request, and returns when the gateway has turned to it.
///
/// A heartbeat precedes it in the same write. The gateway reads on while the heartbeat is on its way to the broker.
fn start_request(gateway: &Gateway, start: &[u8]) -> Client {
    let heartbeat = support::framed(&support::content_of(&HeartbeatRequest::default(), 4));
    let mut client = gateway.client();
    client.stream.write_all(&[&heartbeat, start].concat()).unwrap();
    client.receive();
    client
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
    let mut slow = start_request(&gateway, &bytes[..100_000]);

    let request = ProduceRequest { acks: -1, topic_data: topics[..1].into(), ..Default::default() };
    for version in [12, 13] {
        gateway.client().call(&request, version, |_| ());
    }
    // If they had waited for its memory, it would have been disconnected.
    slow.stream.write_all(&bytes[100_000..]).unwrap();
    slow.receive();
}

/// The addresses come first in a Metadata response, so the topics can stream.
#[test]
fn a_cluster_can_have_more_topics_than_memory() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let name = "t".repeat(249);
    let topics = vec![MetadataResponseTopic { name: Some(name.as_str().into()), ..Default::default() }; 15_000];
    let port = broker.port.into();
    let brokers = [MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port, ..Default::default() }];
    let response =
        MetadataResponse { brokers: (&brokers).into(), topics: topics.as_slice().into(), ..Default::default() };
    broker.answer_with(&response, 12);
    gateway.client().call(&all_topics(), 12, |response| {
        assert_eq!(response.topics.len(), 15_000);
        assert_eq!(response.brokers.iter().next().unwrap().port, i32::from(gateway.port) + 2);
    });

    // Without the topics of others, the length is known only at the end. An entry has 328 bytes, and the pool 12 MiB.
    let gateway = Gateway::start(&broker.address, "prefix = \"a.\"");
    let names = ["a.", "b."].map(|prefix| format!("{prefix}{}", "t".repeat(247)));
    for (count, is_relayed) in [(750, true), (15_000, true), (82_000, false)] {
        let topics = names
            .each_ref()
            .map(|name| MetadataResponseTopic { name: Some(name.as_str().into()), ..Default::default() });
        let topics: Vec<_> = topics.iter().cycle().take(count).copied().collect();
        let partitions = vec![MetadataResponsePartition::default(); 3];
        let topics: Vec<_> = { topics.into_iter() }
            .map(|topic| MetadataResponseTopic { partitions: partitions.as_slice().into(), ..topic })
            .collect();
        let response = MetadataResponse { topics: topics.as_slice().into(), ..Default::default() };
        broker.answer_with(&response, 12);
        if is_relayed {
            gateway.client().call(&all_topics(), 12, |response| assert_eq!(response.topics.len(), count / 2));
        } else {
            // The client stays connected, because the gateway abandons a response some time after its client has left.
            let mut client = gateway.client();
            client.send(&all_topics(), 12);
            gateway.wait_for("raise limits.memory");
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
    let port = broker.port.into();
    let nodes = [NodeEndpoint { node_id: 1, host: "127.0.0.1".into(), port, ..Default::default() }];
    let topics = TOPICS.map(topic);
    let response = FetchResponse { responses: (&topics).into(), node_endpoints: (&nodes).into(), ..Default::default() };
    broker.answer_with(&response, 17);

    let mut slow = gateway.client();
    slow.send(&FetchRequest::default(), 17);
    // The response has started to arrive, and is too large for the sockets.
    slow.stream.peek(&mut [0]).unwrap();
    for _ in 0..20 {
        quick.call(&HeartbeatRequest::default(), 4, |_| ());
    }
    let answer = slow.receive();
    let (_, response) = frame::decode_response::<FetchRequest>(&answer, 17).unwrap();
    let received =
        response.responses.iter().flat_map(|topic| topic.partitions.iter().map(|data| data.records.unwrap()));
    assert_eq!(received.filter(|received| received.as_bytes() == records).count(), 2);
    let ports: Vec<_> = response.node_endpoints.iter().map(|node| node.port).collect();
    assert!(ports.iter().all(|port| *port == i32::from(gateway.port) + 2), "{ports:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn refusing_takes_little_memory() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, &format!("prefix = '{}.'", "a".repeat(99)));
    // With the prefix, the names take 20 MB.
    let groups = vec!["".into(); 200_000];
    let request = DeleteGroupsRequest { groups_names: groups.as_slice().into(), ..Default::default() };
    gateway.client().call(&request, 2, |_| ());
    let acls = vec![Default::default(); 100_000];
    gateway.client().send(&CreateAclsRequest { creations: acls.as_slice().into(), ..Default::default() }, 3);
    gateway.wait_for("more than 20,000 parts");
    // Answers are longer than the requests, and come only after the response to the first request.
    broker.state().delay = Duration::from_secs(1);
    let acls = vec![Default::default(); 1000];
    let acls = CreateAclsRequest { creations: acls.as_slice().into(), ..Default::default() };
    let mut clients: Vec<_> = (0..30 / one_of(15)).map(|_| gateway.client()).collect();
    for client in &mut clients {
        client.send(&HeartbeatRequest::default(), 4);
        (0..20).for_each(|_| _ = client.send(&acls, 3));
    }
    clients.iter_mut().for_each(|client| (0..21).for_each(|_| _ = client.receive()));
    let peak = gateway.peak_data_memory();
    assert!(peak < 8000, "{peak} KB");
}
