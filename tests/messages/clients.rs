//! Committed offsets, coordinators, constructors and the choice of a version. `tests/kafka/share` tries them on a broker.

use kafka_view::messages::Message;
use kafka_view::messages::api_versions::{
    ApiVersion, ApiVersionsResponse, ApiVersionsResponseView, FinalizedFeatureKey,
};
use kafka_view::messages::fetch::{FetchRequest, FetchTopic, ForgottenTopic, IsolationLevel};
use kafka_view::messages::find_coordinator::*;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataRequestView};
use kafka_view::messages::offset_fetch::*;
use kafka_view::messages::produce::{ProduceRequest, ProduceRequestView, TopicProduceData};
use kafka_view::messages::{
    alter_partition, delete_topics, describe_delegation_token, end_txn, init_producer_id, list_offsets, offset_commit,
    share_acknowledge, share_fetch, txn_offset_commit,
};
use kafka_view::{
    ApiKey, Decode, Encode, EncodeErrorKind, ErrorCode, ErrorScope, Request, Str, Uuid, VersionError, array_from_iter,
};

const ID: Uuid = Uuid([7; 16]);
const ANY: std::ops::RangeInclusive<i16> = i16::MIN..=i16::MAX;

fn view<V: Decode<'static>>(value: &impl Encode, version: i16) -> V {
    let mut body = Vec::new();
    value.append_to(version, &mut body).unwrap();
    V::decode(body.leak(), version).unwrap()
}

/// A group with this error, and partitions with an offset, without one, and with an error. From version 8, a second group
/// has the same partitions and no error.
fn offsets(version: i16, error_code: ErrorCode) -> OffsetFetchResponseView<'static> {
    let results =
        [(0, 0, 5, ErrorCode::NONE), (1, -1, -1, ErrorCode::NONE), (2, -1, -1, ErrorCode::UNSTABLE_OFFSET_COMMIT)];
    let (name, metadata) = ("t".into(), Some("m".into()));
    if version <= 7 {
        let partitions = results.map(|(partition_index, committed_offset, committed_leader_epoch, error_code)| {
            OffsetFetchResponsePartition {
                partition_index,
                committed_offset,
                committed_leader_epoch,
                metadata,
                error_code,
                ..Default::default()
            }
        });
        let topics = [OffsetFetchResponseTopic { name, partitions: (&partitions).into(), ..Default::default() }];
        return view(&OffsetFetchResponse { topics: (&topics).into(), error_code, ..Default::default() }, version);
    }
    let partitions = results.map(|(partition_index, committed_offset, committed_leader_epoch, error_code)| {
        OffsetFetchResponsePartitions {
            partition_index,
            committed_offset,
            committed_leader_epoch,
            metadata,
            error_code,
            ..Default::default()
        }
    });
    let topics =
        [OffsetFetchResponseTopics { name, topic_id: ID, partitions: (&partitions).into(), ..Default::default() }];
    let groups = [("g", error_code), ("h", ErrorCode::NONE)].map(|(id, error_code)| OffsetFetchResponseGroup {
        group_id: id.into(),
        topics: (&topics).into(),
        error_code,
        ..Default::default()
    });
    view(&OffsetFetchResponse { groups: (&groups).into(), ..Default::default() }, version)
}

#[test]
fn no_offset_differs_from_an_error_in_every_version() {
    for version in OffsetFetchResponse::SCHEMA.versions() {
        let found: Vec<_> = offsets(version, ErrorCode::NONE).committed_offsets().map(Result::unwrap).collect();
        assert_eq!(found.len(), if version >= 8 { 6 } else { 3 });
        assert_eq!((found[0].offset, found[1].offset), (Ok(Some(0)), Ok(None)));
        assert_eq!(format!("{:47}", found[2].offset.unwrap_err()), "partition 2 failed with UNSTABLE_OFFSET_COMMIT ");
        assert_eq!((found[0].leader_epoch, found[1].leader_epoch), ((version >= 5).then_some(5), None));
        assert_eq!((found[2].group_id, found[2].metadata), ((version >= 8).then_some("g".into()), Some("m".into())));
        let topic = if version >= 10 { (None, Some(ID)) } else { (Some("t".into()), None) };
        assert_eq!((found[2].topic_name, found[2].topic_id), topic);
    }
}

#[test]
fn a_failed_request_or_group_hides_only_its_own_partitions() {
    for version in OffsetFetchResponse::SCHEMA.versions().skip(2) {
        let mut found = offsets(version, ErrorCode::NOT_COORDINATOR).committed_offsets();
        let error = found.next().unwrap().unwrap_err();
        let (scope, others) =
            if version >= 8 { (ErrorScope::Group { position: 0 }, 3) } else { (ErrorScope::Request, 0) };
        assert_eq!((error.code, error.scope), (ErrorCode::NOT_COORDINATOR, scope));
        assert!(found.map(|other| other.unwrap().group_id).eq(vec![Some("h".into()); others]));
    }
}

#[test]
fn stable_offsets_are_required_from_version_7() {
    assert_eq!(
        [6, 7].map(|version| OffsetFetchRequest::single_group("g", None, version).require_stable),
        [false, true]
    );
    assert!(OffsetFetchRequest::new(&[]).require_stable);
}

#[test]
fn requested_groups_are_alike_in_every_version() {
    let partition_indexes = (&[3, 5]).into();
    let single = [OffsetFetchRequestTopic { name: "t".into(), partition_indexes, ..Default::default() }];
    let batched =
        [OffsetFetchRequestTopics { name: "t".into(), topic_id: ID, partition_indexes, ..Default::default() }];
    let member = OffsetFetchRequestGroup {
        member_id: Some("m".into()),
        member_epoch: 4,
        ..OffsetFetchRequestGroup::new("g", &batched)
    };
    let groups = [member, OffsetFetchRequestGroup::all_topics("h")];
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let request = match version {
            ..=7 => OffsetFetchRequest::single_group("g", Some((&single).into()), version),
            _ => OffsetFetchRequest::new(&groups),
        };
        let found: Vec<_> = view::<OffsetFetchRequestView<'_>>(&request, version).requested_groups().collect();
        let ids: Vec<_> = found.iter().map(|group| group.group_id.to_string()).collect();
        assert_eq!(ids, if version >= 8 { &["g", "h"][..] } else { &["g"] });
        let member = if version >= 9 { (Some("m".into()), 4) } else { (None, -1) };
        assert_eq!((found[0].member_id, found[0].member_epoch), member);
        let topics: Vec<_> = found[0].topics().unwrap().collect();
        assert_eq!(topics.len(), 1);
        let topic = if version >= 10 { ("".into(), ID) } else { ("t".into(), Uuid::ZERO) };
        assert_eq!((topics[0].name, topics[0].topic_id), topic);
        assert!(topics[0].partition_indexes.iter().eq([3, 5]));
    }
}

#[test]
fn a_default_offset_fetch_asks_for_all_topics_or_fails() {
    let single = OffsetFetchRequest { group_id: "g".into(), ..Default::default() };
    for version in 0..=1 {
        assert_eq!(single.encoded_len(version).map_err(|error| error.kind), Err(EncodeErrorKind::NullNotInVersion));
    }
    for version in 2..=7 {
        assert_eq!(view::<OffsetFetchRequestView<'_>>(&single, version).topics, None);
    }

    let groups = [OffsetFetchRequestGroup::all_topics("g")];
    let batched = OffsetFetchRequest { groups: (&groups).into(), ..Default::default() };
    for version in 8..=10 {
        let decoded = view::<OffsetFetchRequestView<'_>>(&batched, version);
        assert_eq!(decoded.groups.len(), 1);
        assert_eq!(OffsetFetchRequest::from(decoded).encoded_len(version), batched.encoded_len(version));
    }

    // Views and tables have the schema's default.
    assert_eq!(OffsetFetchRequestView::default().topics.map(|topics| topics.len()), Some(0));
    let mut body = Vec::new();
    Message::from_name("OffsetFetchRequest").unwrap().append_to(1, (), &mut body).unwrap();
    assert_eq!(body, [0; 6]);
}

#[test]
fn a_default_partition_has_no_committed_offset() {
    assert_eq!(OffsetFetchResponsePartition::default().committed_offset, -1);
    assert_eq!(OffsetFetchResponsePartitions::default().committed_offset, -1);
    assert_eq!(OffsetFetchResponsePartitionView::default().committed_offset, 0);
    assert_eq!(OffsetFetchResponsePartitionsView::default().committed_offset, 0);
}

#[test]
fn all_topics_no_topics_and_no_groups_differ() {
    let topic_counts = |request: &OffsetFetchRequest<'_>, version| -> Vec<_> {
        let groups = view::<OffsetFetchRequestView<'_>>(request, version).requested_groups();
        groups.map(|group| group.topics().map(Iterator::count)).collect()
    };
    for version in 2..=7 {
        assert_eq!(topic_counts(&OffsetFetchRequest::single_group("", None, version), version), [None]);
        assert_eq!(
            topic_counts(&OffsetFetchRequest::single_group("", Some((&[]).into()), version), version),
            [Some(0)]
        );
    }
    let groups = [OffsetFetchRequestGroup::all_topics(""), OffsetFetchRequestGroup::new("", &[])];
    for version in 8..=10 {
        assert_eq!(topic_counts(&OffsetFetchRequest::new(&groups), version), [None, Some(0)]);
        assert_eq!(topic_counts(&OffsetFetchRequest::default(), version), []);
    }
}

#[test]
fn a_failed_lookup_is_never_node_0() {
    let (key, host) = (Str::from("g"), Str::from("kafka"));
    for version in FindCoordinatorResponse::SCHEMA.versions() {
        let request = FindCoordinatorRequest::single_key(CoordinatorType::GROUP, &key, version);
        assert_eq!(request.best_version(0..=version), Ok(version));
        for error_code in [ErrorCode::NONE, ErrorCode::GROUP_AUTHORIZATION_FAILED] {
            let found = [Coordinator { key, error_code, node_id: 3, host, port: 9, ..Default::default() }; 2];
            let (response, keys) = match version {
                ..=3 => (
                    FindCoordinatorResponse { error_code, node_id: 3, host, port: 9, ..Default::default() },
                    vec![None],
                ),
                _ => (
                    FindCoordinatorResponse { coordinators: (&found).into(), ..Default::default() },
                    vec![Some(key); 2],
                ),
            };
            let response: FindCoordinatorResponseView<'_> = view(&response, version);
            let result =
                response.coordinator().map(|node| (node.node_id, node.host, node.port)).map_err(|error| error.code);
            assert_eq!(result, if error_code.is_ok() { Ok((3, host, 9)) } else { Err(error_code) });
            assert!(response.results().map(|(key, _)| key).eq(keys));
        }
        let empty: FindCoordinatorResponseView<'_> = view(&FindCoordinatorResponse::default(), version);
        assert_eq!(empty.coordinator().unwrap_err().code, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    }
}

/// The choice must be the highest version whose bytes contain the name or the ID, whatever the broker's highest is.
fn assert_keeps_topic<R: Request>(request: &R) {
    let mut highest = None;
    for version in R::SCHEMA.versions() {
        let mut body = Vec::new();
        if request.append_to(version, &mut body).is_ok()
            && body.windows(6).any(|bytes| bytes == b"orders" || bytes == [7; 6])
        {
            highest = Some(version);
        }
        assert_eq!(request.best_version(0..=version).ok(), highest, "{} up to {version}", R::API_KEY);
    }
    assert_eq!(request.best_version(ANY), Ok(highest.unwrap()));
}

#[test]
fn the_best_version_keeps_the_topic() {
    for (name, topic_id) in [("orders".into(), Uuid::ZERO), (Str::default(), ID), ("orders".into(), ID)] {
        assert_keeps_topic(&ProduceRequest::new(&[TopicProduceData { name, topic_id, ..Default::default() }]));
        let topics = [FetchTopic { topic: name, topic_id, ..Default::default() }];
        assert_keeps_topic(&FetchRequest::new(IsolationLevel::READ_UNCOMMITTED, &topics));
        let topics = [ForgottenTopic { topic: name, topic_id, ..Default::default() }];
        assert_keeps_topic(&FetchRequest { forgotten_topics_data: (&topics).into(), ..Default::default() });
        let topics = [OffsetFetchRequestTopics { name, topic_id, ..Default::default() }];
        assert_keeps_topic(&OffsetFetchRequest::new(&[OffsetFetchRequestGroup::new("g", &topics)]));
        let topics = [offset_commit::OffsetCommitRequestTopic { name, topic_id, ..Default::default() }];
        assert_keeps_topic(&offset_commit::OffsetCommitRequest { topics: (&topics).into(), ..Default::default() });
        let topics = [txn_offset_commit::TxnOffsetCommitRequestTopic { name, topic_id, ..Default::default() }];
        assert_keeps_topic(&txn_offset_commit::TxnOffsetCommitRequest {
            topics: (&topics).into(),
            ..Default::default()
        });
        let topics = [alter_partition::RequestTopicData { topic_name: name, topic_id, ..Default::default() }];
        assert_keeps_topic(&alter_partition::AlterPartitionRequest { topics: (&topics).into(), ..Default::default() });
    }
    assert_keeps_topic(&delete_topics::DeleteTopicsRequest::by_name(&[Str::from("orders")]));
    assert_keeps_topic(&MetadataRequest::new(&[MetadataRequestTopic::by_name("orders")]));
    let by_id = [MetadataRequestTopic { topic_id: ID, ..Default::default() }];
    assert_eq!(
        [11, 12].map(|max| MetadataRequest::new(&by_id).best_version(0..=max)),
        [Err(VersionError::MissingTopicNameOrId), Ok(12)]
    );
    assert_eq!(OffsetFetchRequest::new(&[OffsetFetchRequestGroup::all_topics("g")]).best_version(ANY), Ok(9));
}

/// A request that gains such a field needs `topics` in its declaration, and a case in the test above.
#[test]
fn no_other_request_can_drop_a_topic() {
    let mut unchecked = Vec::new();
    for file in std::fs::read_dir(crate::support::project("src/messages")).unwrap().map(Result::unwrap) {
        if file.path().is_dir() {
            continue;
        }
        let text = std::fs::read_to_string(file.path()).unwrap();
        let Some((request, _)) = text.split_once("\n    response ") else { continue };
        let is_droppable =
            |field: &str| ["ignorable", "replaced_by", "named_in"].iter().any(|rule| field.contains(rule));
        let can_drop = |field: &str| field.contains("@(") && field.contains("entity(topic") && is_droppable(field);
        if request.split(';').any(can_drop) && !request.contains(" topics identified_in") {
            unchecked.push(file.file_name());
        }
    }
    unchecked.sort();
    // These have a topic name in every version, in one struct or another.
    assert_eq!(unchecked, ["leader_and_isr.rs", "update_metadata.rs"]);
}

#[test]
fn the_error_says_why_no_version_fits() {
    let apis = [(ApiKey::PRODUCE, 3, 13), (ApiKey::OFFSET_FETCH, 1, 7), (ApiKey::METADATA, 90, 99)].map(
        |(api_key, min_version, max_version)| ApiVersion { api_key, min_version, max_version, ..Default::default() },
    );
    let broker: ApiVersionsResponseView<'_> =
        view(&ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() }, 0);
    let mixed = [
        TopicProduceData { name: "t".into(), ..Default::default() },
        TopicProduceData { topic_id: ID, ..Default::default() },
    ];
    assert_eq!(broker.best_version_for(&ProduceRequest::new(&mixed[..1])), Ok(12));
    assert_eq!(broker.best_version_for(&ProduceRequest::new(&mixed)), Err(VersionError::MissingTopicNameOrId));
    assert_eq!(broker.best_version_for(&MetadataRequest::all_topics()), Err(VersionError::Unsupported));
    assert_eq!(broker.best_version_for(&FetchRequest::default()), Err(VersionError::Unsupported));
    let result = broker.best_version_for(&OffsetFetchRequest::new(&[OffsetFetchRequestGroup::all_topics("g")]));
    let Err(VersionError::Encode(error)) = result else { panic!("{result:?}") };
    assert_eq!(OffsetFetchRequest::NAMES.field(error.field), Some(("OffsetFetchRequest", "Groups")));
}

#[test]
fn constructors_replace_the_defaults_that_mislead() {
    let request = list_offsets::ListOffsetsRequest::new(IsolationLevel::READ_COMMITTED, &[]);
    assert_eq!((request.replica_id, request.isolation_level), (-1, 1));
    assert_eq!(share_fetch::ShareFetchRequest::new("g", "m", 0, &[]).max_records, 500);
    assert_eq!(OffsetFetchRequestGroup::all_topics("g").topics, None);
    assert_eq!(init_producer_id::InitProducerIdRequest::idempotent().transactional_id, None);
    assert_eq!(ProduceRequest::new(&[]).acks, -1);
    assert!(!MetadataRequest::new(&[]).allow_auto_topic_creation);
    assert_eq!(describe_delegation_token::DescribeDelegationTokenRequest::all_owners().owners, None);
}

#[test]
fn special_timestamps_need_their_versions() {
    use list_offsets::{LATEST, ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
    for (timestamp, needed) in [(-3, 7), (-4, 8), (-5, 9), (-6, 11)] {
        let partitions = [ListOffsetsPartition::new(0, LATEST), ListOffsetsPartition::new(1, timestamp)];
        let topics = [ListOffsetsTopic { name: "t".into(), partitions: (&partitions).into(), ..Default::default() }];
        let request = ListOffsetsRequest::new(IsolationLevel::READ_COMMITTED, &topics);
        let versions = [needed - 1, needed].map(|max| request.best_version(0..=max));
        assert_eq!(versions, [Err(VersionError::TooOld { needed }), Ok(needed)]);
    }
}

#[test]
fn values_do_not_start_with_harmful_defaults() {
    use {list_offsets::*, share_fetch::*};
    let (produce, new_produce) = (ProduceRequest::default(), ProduceRequest::new(&[]));
    assert_eq!([(produce.acks, produce.timeout_ms), (new_produce.acks, new_produce.timeout_ms)], [(-1, 30_000); 2]);
    assert_eq!(ListOffsetsRequest::default().replica_id, -1);
    assert_eq!(
        [ShareFetchRequest::default().batch_size, ShareFetchRequest::new("g", "m", 0, &[]).batch_size],
        [500; 2]
    );

    // Views and tables have the schema's defaults.
    assert_eq!(ShareFetchRequestView::default().batch_size, 0);
    assert_eq!((ProduceRequestView::default().acks, ListOffsetsRequestView::default().replica_id), (0, 0));
    let mut body = Vec::new();
    Message::from_name("ProduceRequest").unwrap().append_to(9, (), &mut body).unwrap();
    assert_eq!(ProduceRequestView::decode(&body, 9).map(|view| (view.acks, view.timeout_ms)), Ok((0, 0)));

    let with_size = |batch_size| ShareFetchRequest { batch_size, max_records: 0, ..Default::default() };
    assert_eq!([0, 500, 7].map(|size| with_size(size).encoded_len(0).is_ok()), [true, true, false]);
    assert_eq!(view::<ShareFetchRequestView<'_>>(&with_size(0), 1).batch_size, 0);
}

#[test]
fn a_default_request_gets_records_and_offsets_and_creates_no_topic() {
    use kafka_view::messages::describe_share_group_offsets::*;
    use share_fetch::{ShareFetchRequest, ShareFetchRequestView};
    assert_eq!(view::<ShareFetchRequestView<'_>>(&ShareFetchRequest::default(), 1).max_records, 500);
    assert_eq!(OffsetFetchRequestGroup::default().topics, None);
    assert_eq!(DescribeShareGroupOffsetsRequestGroup::default().topics, None);
    assert!(!MetadataRequest::default().allow_auto_topic_creation);

    assert_eq!(ShareFetchRequestView::default().max_records, 0);
    assert_eq!(OffsetFetchRequestGroupView::default().topics.map(|topics| topics.len()), Some(0));
    assert_eq!(DescribeShareGroupOffsetsRequestGroupView::default().topics.map(|topics| topics.len()), Some(0));
    assert!(view::<MetadataRequestView<'_>>(&MetadataRequest::all_topics(), 3).allow_auto_topic_creation);
    let [fetch, metadata] = [("ShareFetchRequest", 1), ("MetadataRequest", 4)].map(|(name, version)| {
        let mut body = Vec::new();
        Message::from_name(name).unwrap().append_to(version, (), &mut body).unwrap();
        body
    });
    assert_eq!(ShareFetchRequestView::decode(&fetch, 1).unwrap().max_records, 0);
    assert!(MetadataRequestView::decode(&metadata, 4).unwrap().allow_auto_topic_creation);
}

#[test]
fn a_default_share_response_names_no_leader() {
    let fetch = share_fetch::PartitionData::default().current_leader;
    let acknowledge = share_acknowledge::PartitionData::default().current_leader;
    assert_eq!([fetch.leader_id, fetch.leader_epoch, acknowledge.leader_id, acknowledge.leader_epoch], [-1; 4]);
    assert_eq!(share_fetch::PartitionDataView::default().current_leader.leader_id, 0);
    assert_eq!(share_acknowledge::PartitionDataView::default().current_leader.leader_id, 0);
}

#[test]
fn the_count_of_an_acquired_range_is_checked() {
    for (first_offset, last_offset, expected) in [
        (3, 7, Some(5)),
        (3, 3, Some(1)),
        (3, 2, Some(0)),
        (0, -1, Some(0)),
        (0, i64::MAX, Some(1 << 63)),
        (3, 1, None),
        (-1, 5, None),
        (i64::MIN, i64::MAX, None),
        (i64::MAX, i64::MIN, None),
    ] {
        let mut range = share_fetch::AcquiredRecordsView::default();
        range.first_offset = first_offset;
        range.last_offset = last_offset;
        assert_eq!(range.offset_count(), expected, "{first_offset} to {last_offset}");
    }
}

#[test]
fn the_best_version_keeps_values_that_change_the_result() {
    use share_fetch::{ShareAcquireMode, ShareFetchRequest};
    let fetch = ShareFetchRequest::new("g", "m", 0, &[]);
    let strict = ShareFetchRequest { share_acquire_mode: ShareAcquireMode::RECORD_LIMIT.0, ..fetch };
    assert_eq!(fetch.best_version(1..=1), Ok(1));
    assert_eq!([1, 2].map(|max| strict.best_version(1..=max)), [Err(VersionError::TooOld { needed: 2 }), Ok(2)]);

    assert_eq!(FetchRequest::new(IsolationLevel::READ_UNCOMMITTED, &[]).best_version(0..=3), Ok(3));
    let committed = FetchRequest::new(IsolationLevel::READ_COMMITTED, &[]);
    assert_eq!([3, 4].map(|max| committed.best_version(0..=max)), [Err(VersionError::TooOld { needed: 4 }), Ok(4)]);

    let commit = offset_commit::OffsetCommitRequest::default();
    let retained = offset_commit::OffsetCommitRequest { retention_time_ms: 1000, ..commit };
    let too_new = VersionError::Encode(retained.encoded_len(10).unwrap_err());
    let expected = [Err(VersionError::TooOld { needed: 2 }), Ok(4), Err(too_new)];
    assert_eq!([0..=1, 0..=10, 5..=10].map(|supported| retained.best_version(supported)), expected);
    let of_member = offset_commit::OffsetCommitRequest { generation_id_or_member_epoch: 3, ..commit };
    assert_eq!(
        [commit, of_member].map(|commit| commit.best_version(0..=0)),
        [Ok(0), Err(VersionError::TooOld { needed: 1 })]
    );
}

#[test]
fn metadata_by_name_is_not_mixed_with_metadata_by_id() {
    let by_name = MetadataRequestTopic::by_name("a");
    let by_id = MetadataRequestTopic { topic_id: ID, ..Default::default() };
    let by_both = MetadataRequestTopic { topic_id: ID, ..by_name };
    for (topics, expected) in [
        ([by_name, by_name], Ok(13)),
        ([by_id, by_both], Ok(13)),
        ([by_both, by_name], Ok(9)),
        ([by_name, by_both], Ok(9)),
        ([by_id, by_name], Err(VersionError::MissingTopicNameOrId)),
    ] {
        assert_eq!(MetadataRequest::new(&topics).best_version(ANY), expected);
        assert_eq!(MetadataRequest::new(&array_from_iter(topics)).best_version(ANY), expected);
    }
}

#[test]
fn transactions_follow_the_finalized_feature() {
    let apis = [(ApiKey::PRODUCE, 13), (ApiKey::END_TXN, 5), (ApiKey::TXN_OFFSET_COMMIT, 6)]
        .map(|(api_key, max_version)| ApiVersion { api_key, max_version, ..Default::default() });
    let feature = |name: &'static str, level| FinalizedFeatureKey {
        name: name.into(),
        max_version_level: level,
        min_version_level: level,
        ..Default::default()
    };
    let produce = ProduceRequest::new(&[]);
    for (level, expected) in
        [(None, [13, 11, 4, 4]), (Some(1), [13, 11, 4, 4]), (Some(2), [13, 13, 5, 6]), (Some(3), [13, 13, 5, 6])]
    {
        let mut features = vec![feature("metadata.version", 30)];
        features.extend(level.map(|level| feature("transaction.version", level)));
        let response = ApiVersionsResponse {
            api_keys: (&apis).into(),
            finalized_features: (&features).into(),
            ..Default::default()
        };
        let broker: ApiVersionsResponseView<'_> = view(&response, 4);
        let versions = [
            broker.best_version_for(&produce),
            broker.best_version_for(&ProduceRequest { transactional_id: Some("t".into()), ..produce }),
            broker.best_version_for(&end_txn::EndTxnRequest::default()),
            broker.best_version_for(&txn_offset_commit::TxnOffsetCommitRequest::default()),
        ];
        assert_eq!(versions, expected.map(Ok), "{level:?}");
    }
}
