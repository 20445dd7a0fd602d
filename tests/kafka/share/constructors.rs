//! A broker does what the constructors of requests promise, and something else for their defaults.

use super::connection::{Connection, eventually};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use kafka_view::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use kafka_view::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use kafka_view::messages::delete_topics::DeleteTopicsRequest;
use kafka_view::messages::describe_acls::DescribeAclsRequest;
use kafka_view::messages::describe_log_dirs::DescribeLogDirsRequest;
use kafka_view::messages::elect_leaders::ElectLeadersRequest;
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, IsolationLevel};
use kafka_view::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::list_offsets::{
    EARLIEST, LATEST, ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_view::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_view::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::{ErrorCode, Str, Uuid};

/// Creates a topic with two batches of one record in its first partition.
pub fn create(name: &str) -> (Connection, Uuid) {
    let mut broker = Connection::open();
    let topics = [CreatableTopic { name: name.into(), num_partitions: 2, replication_factor: 1, ..Default::default() }];
    broker.call(&CreateTopicsRequest { topics: (&topics).into(), ..Default::default() });
    let id = broker.topic_id(name);
    (0..2).for_each(|_| produce(&mut broker, name, BatchSettings::default()));
    (broker, id)
}

/// Produces by name. A transactional batch uses the name as its transactional ID.
pub fn produce(broker: &mut Connection, name: &str, settings: BatchSettings) {
    let mut buf = [0; 100];
    let mut batch = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    batch.push(&NewRecord { timestamp: -1, ..Default::default() }).unwrap();
    let partitions =
        [PartitionProduceData { records: Some(batch.finish().unwrap().as_bytes().into()), ..Default::default() }];
    let topics = [TopicProduceData { name: name.into(), partition_data: (&partitions).into(), ..Default::default() }];
    let transactional_id = settings.is_transactional.then_some(name.into());
    eventually("the batch is stored", || {
        let response = broker.call(&ProduceRequest { transactional_id, ..ProduceRequest::new(&topics) });
        response.responses.iter().flat_map(|topic| topic.partition_responses).find(|result| result.error_code.is_ok())
    });
}

#[test]
#[ignore = "needs a broker"]
fn consumers_stop_at_an_open_transaction() {
    let name = "constructors-open";
    let (mut broker, _) = create(name);
    broker.await_coordinator(CoordinatorType::TRANSACTION, name);
    assert_eq!(broker.call(&InitProducerIdRequest::default()).error_code, ErrorCode::INVALID_REQUEST);
    let [_, producer] =
        [InitProducerIdRequest::idempotent(), InitProducerIdRequest::transactional(name)].map(|request| {
            eventually("there is a producer ID", || Some(broker.call(&request)).filter(|id| id.error_code.is_ok()))
        });
    let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
    produce(
        &mut broker,
        name,
        BatchSettings { producer_id, producer_epoch, base_sequence: 0, is_transactional: true, ..Default::default() },
    );

    let (committed, uncommitted) = (IsolationLevel::READ_COMMITTED, IsolationLevel::READ_UNCOMMITTED);
    for (level, timestamp, expected) in
        [(committed, LATEST, [2, 3]), (uncommitted, LATEST, [3, 3]), (committed, EARLIEST, [0, 0])]
    {
        let partitions = [ListOffsetsPartition::new(0, timestamp)];
        let topics = [ListOffsetsTopic { name: name.into(), partitions: (&partitions).into(), ..Default::default() }];
        let request = ListOffsetsRequest { isolation_level: level.0, topics: (&topics).into(), ..Default::default() };
        assert_eq!(request.replica_id, ListOffsetsRequest::new(level, &topics).replica_id);
        let offsets = [request, ListOffsetsRequest { replica_id: 0, ..request }].map(|request| {
            broker.call(&request).topics.iter().flat_map(|topic| topic.partitions).next().unwrap().offset
        });
        assert_eq!(offsets, expected);
    }
    let start = FetchPartition::new(0, 0);
    for (level, partitions, batches) in
        [(committed, [start], 2), (uncommitted, [start], 3), (uncommitted, [FetchPartition::default()], 1)]
    {
        let topics = [FetchTopic { topic: name.into(), partitions: (&partitions).into(), ..Default::default() }];
        let response = broker.call(&FetchRequest::new(level, &topics));
        let partition = response.responses.iter().flat_map(|topic| topic.partitions).next().unwrap();
        assert_eq!(partition.records.unwrap().batches().count(), batches);
    }
    let partitions = [OffsetForLeaderPartition::default()];
    let topics = [OffsetForLeaderTopic { topic: name.into(), partitions: (&partitions).into(), ..Default::default() }];
    let response = broker.call(&OffsetForLeaderEpochRequest::new(&topics));
    assert!(response.topics.iter().flat_map(|topic| topic.partitions).map(|epoch| epoch.end_offset).eq([3]));
}

#[test]
#[ignore = "needs a broker"]
fn coordinators_and_offsets_are_found_in_every_version() {
    let (mut broker, topic_id) = create("constructors-offsets");
    broker.await_coordinator(CoordinatorType::GROUP, "constructors-offsets");
    let name = Str::from("constructors-offsets");
    for version in 0..=6 {
        let response =
            broker.call_in(version, &FindCoordinatorRequest::single_key(CoordinatorType::GROUP, &name, version));
        let node = response.coordinator().unwrap();
        assert_eq!(format!("{}:{}", node.host, node.port), crate::support::java::broker());
    }
    let failed = broker.call(&FindCoordinatorRequest::single_key(CoordinatorType::SHARE, &name, 6));
    assert_eq!(
        (failed.error_code, failed.coordinator().unwrap_err().code),
        (ErrorCode::NONE, ErrorCode::INVALID_REQUEST)
    );

    let partitions = [OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }];
    let topics = [OffsetCommitRequestTopic { name, partitions: (&partitions).into(), ..Default::default() }];
    eventually("the offset is committed", || {
        let response =
            broker.call(&OffsetCommitRequest { group_id: name, topics: (&topics).into(), ..Default::default() });
        response.topics.iter().flat_map(|topic| topic.partitions).find(|result| result.error_code.is_ok())
    });
    let partition_indexes = (&[0, 1]).into();
    let old_topics = [OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() }];
    let topics = [OffsetFetchRequestTopics { name, topic_id, partition_indexes, ..Default::default() }];
    let groups = [OffsetFetchRequestGroup::new(name, &topics)];
    for version in 1..=10 {
        let request = match version {
            ..=7 => OffsetFetchRequest::single_group(name, Some((&old_topics).into()), version),
            _ => OffsetFetchRequest::new(&groups),
        };
        let offsets: Vec<_> =
            broker.call_in(version, &request).committed_offsets().map(|found| found?.offset).collect();
        assert_eq!(offsets, [Ok(Some(1)), Ok(None)], "version {version}");
    }
    let groups = [OffsetFetchRequestGroup::all_topics(name)];
    let default = OffsetFetchRequest { group_id: name, ..Default::default() };
    for request in [OffsetFetchRequest::new(&groups), OffsetFetchRequest::single_group(name, None, 7), default] {
        assert!(broker.call(&request).committed_offsets().map(|found| found.unwrap().topic_name).eq([Some(name)]));
    }
}

#[test]
#[ignore = "needs a broker"]
fn requests_for_everything_get_it() {
    let (mut broker, topic_id) = create("constructors-all");
    let found =
        [MetadataRequest::all_topics(), Default::default()].map(|request| !broker.call(&request).topics.is_empty());
    assert_eq!(found, [true, false]);
    let found = [DescribeLogDirsRequest::all_topics(), Default::default()]
        .map(|request| broker.call(&request).results.iter().any(|dir| !dir.topics.is_empty()));
    assert_eq!(found, [true, false]);
    let found = [ElectLeadersRequest::all_partitions(), Default::default()]
        .map(|request| !broker.call(&request).replica_election_results.is_empty());
    assert_eq!(found, [true, false]);
    // The broker validates the filter before it notices that it has no authorizer.
    assert_eq!(broker.call(&DescribeAclsRequest::all()).error_code, ErrorCode::SECURITY_DISABLED);
    assert_eq!(broker.call(&ApiVersionsRequest::default()).error_code, ErrorCode::INVALID_REQUEST);

    let by_id = [MetadataRequestTopic { topic_id, ..Default::default() }];
    let codes = [11, 12]
        .map(|version| broker.call_in(version, &MetadataRequest::new(&by_id)).topics.iter().next().unwrap().error_code);
    assert_eq!(codes, [ErrorCode::INVALID_REQUEST, ErrorCode::NONE]);
}

#[test]
#[ignore = "needs a broker"]
fn topics_grow_shrink_and_go() {
    let (mut broker, _) = create("constructors-admin");
    let name = Str::from("constructors-admin");
    let codes = [CreatePartitionsTopic { name, count: 3, ..Default::default() }, CreatePartitionsTopic::new(name, 3)]
        .map(|topic| broker.call(&CreatePartitionsRequest::new(&[topic])).results.iter().next().unwrap().error_code);
    assert_eq!(codes, [ErrorCode::INVALID_REPLICA_ASSIGNMENT, ErrorCode::NONE]);
    let partitions = [DeleteRecordsPartition { offset: 1, ..Default::default() }];
    let topics = [DeleteRecordsTopic { name, partitions: (&partitions).into(), ..Default::default() }];
    let response = broker.call(&DeleteRecordsRequest::new(&topics));
    assert!(response.topics.iter().flat_map(|topic| topic.partitions).map(|result| result.low_watermark).eq([1]));
    let response = broker.call(&DeleteTopicsRequest::by_name(&[name]));
    assert!(response.responses.iter().map(|result| result.error_code).eq([ErrorCode::NONE]));
}
