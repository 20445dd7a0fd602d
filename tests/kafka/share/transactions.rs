//! A transaction on a cluster that was upgraded from Kafka 3.9. The test lowers a feature, so it needs a broker of its own.

use super::connection::{Connection, eventually};
use super::constructors::{create, produce};
use kafka_view::ErrorCode;
use kafka_view::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use kafka_view::messages::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::end_txn::EndTxnRequest;
use kafka_view::messages::fetch::IsolationLevel;
use kafka_view::messages::find_coordinator::CoordinatorType;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::list_offsets::{LATEST, ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use kafka_view::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_view::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use kafka_view::records::BatchSettings;

/// The topic, the group and the transactional ID.
const NAME: &str = "old-transactions";

fn disable_new_transactions() {
    const SAFE_DOWNGRADE: i8 = 2;
    let feature = "transaction.version".into();
    let updates =
        [FeatureUpdateKey { feature, max_version_level: 0, upgrade_type: SAFE_DOWNGRADE, ..Default::default() }];
    let mut broker = Connection::open();
    let response = broker.call(&UpdateFeaturesRequest { feature_updates: (&updates).into(), ..Default::default() });
    assert_eq!(response.error_code, ErrorCode::NONE, "{response:?}");
    eventually("the feature is off", || {
        let features = broker.call_in(3, &ApiVersionsRequest::new("kafka-view", "0.1")).finalized_features;
        features.iter().all(|found| found.name != feature).then_some(())
    });
}

#[test]
#[ignore = "needs a broker"]
fn a_transaction_commits_at_level_0() {
    disable_new_transactions();
    let (mut broker, _) = create(NAME);
    broker.await_coordinator(CoordinatorType::TRANSACTION, NAME);
    broker.await_coordinator(CoordinatorType::GROUP, NAME);
    let producer = eventually("there is a producer ID", || {
        Some(broker.call(&InitProducerIdRequest::transactional(NAME))).filter(|id| id.error_code.is_ok())
    });
    let (name, producer_id, producer_epoch) = (NAME.into(), producer.producer_id, producer.producer_epoch);

    let topics = [AddPartitionsToTxnTopic { name, partitions: (&[0]).into(), ..Default::default() }];
    let response = broker.call(&AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: name,
        v3_and_below_producer_id: producer_id,
        v3_and_below_producer_epoch: producer_epoch,
        v3_and_below_topics: (&topics).into(),
        ..Default::default()
    });
    let results = response.results_by_topic_v3_and_below.iter().flat_map(|topic| topic.results_by_partition);
    assert!(results.map(|result| result.partition_error_code).eq([ErrorCode::NONE]), "{response:?}");
    let settings =
        BatchSettings { producer_id, producer_epoch, base_sequence: 0, is_transactional: true, ..Default::default() };
    produce(&mut broker, NAME, settings);

    let (transactional_id, group_id) = (name, name);
    let add = AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id, ..Default::default() };
    eventually("the group is in the transaction", || broker.call(&add).error_code.is_ok().then_some(()));
    let partitions = [TxnOffsetCommitRequestPartition { committed_offset: 2, ..Default::default() }];
    let topics = [TxnOffsetCommitRequestTopic { name, partitions: (&partitions).into(), ..Default::default() }];
    let topics = (&topics).into();
    let commit = TxnOffsetCommitRequest {
        transactional_id,
        group_id,
        producer_id,
        producer_epoch,
        topics,
        ..Default::default()
    };
    eventually("the offset is pending", || {
        broker.call(&commit).topics.iter().flat_map(|topic| topic.partitions).find(|result| result.error_code.is_ok())
    });

    let end = EndTxnRequest { transactional_id, producer_id, producer_epoch, committed: true, ..Default::default() };
    assert_eq!(broker.call(&end).error_code, ErrorCode::NONE);

    let partitions = [ListOffsetsPartition::new(0, LATEST)];
    let topics = [ListOffsetsTopic { name, partitions: (&partitions).into(), ..Default::default() }];
    eventually("the record and its marker follow the first two records", || {
        let response = broker.call(&ListOffsetsRequest::new(IsolationLevel::READ_COMMITTED, &topics));
        response.topics.iter().flat_map(|topic| topic.partitions).find(|stable| stable.offset == 4)
    });
    eventually("the offset is committed", || {
        let response = broker.call(&OffsetFetchRequest::new(&[OffsetFetchRequestGroup::all_topics(NAME)]));
        response.committed_offsets().flatten().find(|committed| committed.offset == Ok(Some(2)))
    });
}
