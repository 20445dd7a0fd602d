//! Messages whose names, IDs and addresses lie beyond `limits.buffer`.

use crate::relay::topics_with;
use crate::support::{Broker, Gateway, TOPICS, content_of, mask};
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::fetch::{self, FetchRequest, FetchResponse, FetchableTopicResponse};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::incremental_alter_configs::*;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::{ApiKey, Decode, Uuid, frame};

const TENANT: &str = "prefix = 'a.'";

fn start(settings: &str) -> (Broker, Gateway) {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, settings);
    (broker, gateway)
}

/// A gateway with the smallest buffer, for messages whose many elements would take long otherwise.
fn start_small(settings: &str) -> (Broker, Gateway) {
    start(&format!("{settings}\n[limits]\nbuffer = 65536\nmemory = 327680"))
}

/// The body of the last request to an API.
fn last_body(broker: &Broker, api: ApiKey) -> Vec<u8> {
    RequestHeaderView::split(&broker.requests_to(api).pop().unwrap()).unwrap().1.to_vec()
}

fn names(prefix: &str, count: usize) -> Vec<String> {
    (0..count).map(|index| format!("{prefix}name-{index}")).collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn a_backlog_of_several_topics_passes_in_little_memory() {
    let (broker, gateway) = start(TENANT);
    let records: Vec<u8> = (0..1_000_000u32).map(|i| (i % 251) as u8).collect();
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }; 12];
    // With the prefix, this name's length takes another byte.
    let (long, mut client) = ("t".repeat(126), gateway.client());
    let topics = topics_with([("x", Uuid::ZERO), (&long, Uuid::ZERO), ("y", Uuid::ZERO)], &partitions);
    for (version, acks) in [(7, -1), (9, 0), (12, 1)] {
        let request = ProduceRequest { acks, topic_data: (&topics).into(), ..Default::default() };
        assert!(client.survives(&content_of(&kafka_view::UncheckedPartitions(&request), version)));
        let body = last_body(&broker, ApiKey::PRODUCE);
        let arrived = ProduceRequestView::decode(&body, version).unwrap().topic_data;
        let expected = ["x", &long, "y"].map(|name| format!("a.{name}"));
        assert_eq!(Vec::from_iter(arrived.iter().map(|topic| topic.name.to_string())), expected);
        let batches = arrived.iter().flat_map(|topic| topic.partition_data).filter_map(|data| data.records);
        assert_eq!(batches.filter(|batch| batch.as_bytes() == records).count(), 36);
        broker.state().requests.clear();
    }
    let peak = gateway.peak_data_memory();
    assert!(peak < 6000, "{peak} KB");
}

/// The gateway has not seen any of the IDs before.
#[test]
fn topic_ids_after_large_records_are_masked_unless_they_are_the_tenants() {
    let (broker, gateway) = start(TENANT);
    let ([(_, own), (_, foreign)], unknown, records) = (TOPICS, Uuid([3; 16]), vec![7; 3_000_000]);
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = topics_with([("", unknown), ("", own), ("", foreign)], &partitions);
    let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
    gateway.client().call(&request, 13, |_| ());
    let body = last_body(&broker, ApiKey::PRODUCE);
    let arrived = ProduceRequestView::decode(&body, 13).unwrap().topic_data;
    assert_eq!(Vec::from_iter(arrived.iter().map(|topic| topic.topic_id)), [mask(unknown), own, mask(foreign)]);

    // Without other unknown IDs, the second request on a connection needs no lookup. So the prepared answer is the request's.
    let (mut client, topics) = (gateway.client(), topics_with([("", own), ("", own)], &partitions));
    let repeating = ProduceRequest { topic_data: (&topics).into(), ..request };
    client.call(&kafka_view::UncheckedPartitions(&repeating), 13, |_| ());
    let answers = [own, mask(foreign)].map(|topic_id| TopicProduceResponse { topic_id, ..Default::default() });
    broker.answer_with(&ProduceResponse { responses: (&answers).into(), ..Default::default() }, 13);
    let topics = topics_with([("", own), ("", foreign)], &partitions);
    client.call(&ProduceRequest { topic_data: (&topics).into(), ..request }, 13, |response| {
        assert_eq!(Vec::from_iter(response.responses.iter().map(|topic| topic.topic_id)), [own, foreign]);
    });
}

#[test]
fn the_configurations_of_many_topics_pass_without_addresses() {
    let value = "v".repeat(1000);
    let config = |name: &'static str| DescribeConfigsResourceResult {
        name: name.into(),
        value: Some(value.as_str().into()),
        ..Default::default()
    };
    let (of_topic, of_broker) = ([config("retention.ms"), config("cleanup.policy")], [config("listeners")]);
    for (settings, prefix, brokers) in [(TENANT, "a.", 0), ("", "", 0), ("", "", 1)] {
        let ((broker, gateway), own, full) = (start(settings), names("", 1500), names(prefix, 1500));
        let resource =
            |resource_type, name| DescribeConfigsResource { resource_type, resource_name: name, ..Default::default() };
        let mut resources: Vec<_> = own.iter().map(|name| resource(2, name.as_str().into())).collect();
        resources.extend(vec![resource(4, "1".into()); brokers]);
        // This makes the request longer than what the gateway reads before it decides.
        let keys = [value.as_str().into(); 40];
        resources[0].configuration_keys = Some((&keys).into());
        let result = |resource_type, resource_name, configs| DescribeConfigsResult {
            resource_type,
            resource_name,
            configs,
            ..Default::default()
        };
        let mut results: Vec<_> = full.iter().map(|name| result(2, name.as_str().into(), (&of_topic).into())).collect();
        results.extend(vec![result(4, "1".into(), (&of_broker).into()); brokers]);
        for version in [1, 4] {
            broker.answer_with(
                &DescribeConfigsResponse { results: results.as_slice().into(), ..Default::default() },
                version,
            );
            let mut client = gateway.client();
            client.send(
                &DescribeConfigsRequest { resources: resources.as_slice().into(), ..Default::default() },
                version,
            );
            let answer = client.receive();
            let (_, response) = frame::decode_response::<DescribeConfigsRequest>(&answer, version).unwrap();
            assert!(
                response
                    .results
                    .iter()
                    .map(|result| result.resource_name)
                    .eq(resources.iter().map(|asked| asked.resource_name))
            );
            for config in response.results.iter().flat_map(|result| result.configs) {
                let is_hidden = config.name == "listeners";
                assert_eq!((config.value.is_none(), config.is_sensitive), (is_hidden, is_hidden));
            }
            // Sarama rejects bytes after the body.
            assert!(version == 4 || brokers > 0 || DescribeConfigsResponseView::decode(&answer[4..], version).is_ok());
        }
    }
}

#[test]
fn records_between_names_pass() {
    let ((broker, gateway), records) = (start(TENANT), vec![7; 3_000_000]);
    let partitions = [fetch::PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topic = |name: &'static str| FetchableTopicResponse {
        topic: name.into(),
        partitions: (&partitions).into(),
        ..Default::default()
    };
    for version in [11, 12] {
        let topics = ["a.x", "a.y"].map(topic);
        broker.answer_with(&FetchResponse { responses: (&topics).into(), ..Default::default() }, version);
        gateway.client().call(&FetchRequest::default(), version, |response| {
            assert_eq!(Vec::from_iter(response.responses.iter().map(|topic| topic.topic)), ["x", "y"]);
            let mut batches = response.responses.iter().flat_map(|topic| topic.partitions);
            assert!(batches.all(|data| data.records.unwrap().as_bytes() == records));
        });
    }
    // A foreign entry cannot be left out any more.
    broker
        .answer_with(&FetchResponse { responses: (&["a.x", "b.secret"].map(topic)).into(), ..Default::default() }, 12);
    assert!(!gateway.client().survives(&content_of(&FetchRequest::default(), 12)));
}

#[test]
fn many_coordinators_get_the_gateways_address() {
    for (settings, prefix) in [("advertise = 'a-long-name.example'", ""), (TENANT, "a.")] {
        let ((broker, gateway), keys) = (start_small(settings), names(prefix, 5000));
        let port = broker.port.into();
        let at_broker = Coordinator { node_id: 1, host: "127.0.0.1".into(), port, ..Default::default() };
        let coordinators = Vec::from_iter(keys.iter().map(|key| Coordinator { key: key.as_str().into(), ..at_broker }));
        broker.answer_with(
            &FindCoordinatorResponse { coordinators: coordinators.as_slice().into(), ..Default::default() },
            4,
        );
        gateway.client().call(&FindCoordinatorRequest::default(), 4, |response| {
            assert_eq!(
                Vec::from_iter(response.coordinators.iter().map(|found| found.key.to_string())),
                names("", 5000)
            );
            assert!(response.coordinators.iter().all(|found| found.port == i32::from(gateway.port) + 2));
        });
    }
}

#[test]
fn a_reader_may_ask_for_many_topics_but_creates_none() {
    for (settings, prefix) in [("read_only = true".into(), ""), (format!("read_only = true\n{TENANT}"), "a.")] {
        let ((broker, gateway), own, full) = (start_small(&settings), names("", 20_000), names(prefix, 20_000));
        let topics = Vec::from_iter(own.iter().map(|name| MetadataRequestTopic::by_name(name.as_str())));
        let answers =
            full.iter().map(|name| MetadataResponseTopic { name: Some(name.as_str().into()), ..Default::default() });
        let answers: Vec<_> = answers.collect();
        let request = MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(topics.as_slice()) };
        // Topic IDs are looked up before the first such request on a connection. That must not take the prepared answer.
        let mut client = gateway.client();
        client.call(&request, 12, |_| ());
        for version in [4, 12] {
            broker.answer_with(&MetadataResponse { topics: answers.as_slice().into(), ..Default::default() }, version);
            client.call(&request, version, |response| {
                assert!(response.topics.iter().map(|topic| topic.name).eq(topics.iter().map(|topic| topic.name)));
            });
            let body = last_body(&broker, ApiKey::METADATA);
            let arrived = MetadataRequestView::decode(&body, version).unwrap();
            assert!(!arrived.allow_auto_topic_creation);
            assert_eq!(
                Vec::from_iter(arrived.topics.unwrap().iter().map(|topic| topic.name.unwrap().to_string())),
                full
            );
        }
    }
}

#[test]
fn the_last_of_many_settings_is_guarded() {
    let ((broker, gateway), own) = (start_small(TENANT), names("", 5000));
    let config = |name: &'static str| {
        [AlterableConfig { name: name.into(), value: Some("b.secret".into()), ..Default::default() }]
    };
    let (harmless, dead_letter) = (config("retention.ms"), config("errors.deadletterqueue.topic.name"));
    for (resource_type, configs, passes) in [(32, &harmless, true), (32, &dead_letter, false), (4, &harmless, false)] {
        let topic = AlterConfigsResource { resource_type: 2, configs: (&harmless).into(), ..Default::default() };
        let mut resources = Vec::from_iter(
            own.iter().map(|name| AlterConfigsResource { resource_name: name.as_str().into(), ..topic }),
        );
        resources.push(AlterConfigsResource {
            resource_type,
            resource_name: "1".into(),
            configs: configs.into(),
            ..topic
        });
        let request = IncrementalAlterConfigsRequest { resources: resources.as_slice().into(), ..Default::default() };
        assert_eq!(gateway.client().survives(&content_of(&request, 1)), passes);
    }
    assert_eq!(broker.requests_to(ApiKey::INCREMENTAL_ALTER_CONFIGS).len(), 1);
    let body = last_body(&broker, ApiKey::INCREMENTAL_ALTER_CONFIGS);
    let arrived = IncrementalAlterConfigsRequestView::decode(&body, 1).unwrap().resources;
    assert!(
        arrived.len() == 5001 && arrived.iter().all(|resource| resource.resource_name.as_bytes().starts_with(b"a."))
    );
}
