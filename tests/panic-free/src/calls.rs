//! Calls accessors and constructors. `tests/no_alloc` includes this file, and runs it on real values.

use crate::clients::send;
use crate::{output, show};
use core::hint::black_box;
use kafka_view::messages::fetch::IsolationLevel;
use kafka_view::messages::*;
use kafka_view::records::RecordBatch;
use kafka_view::schema::{Names, Schema};
use kafka_view::{ApiKey, ErrorCode, Str};

/// Reads every field of a batch header.
pub fn look(batch: &RecordBatch<'_>) {
    let header = batch.header();
    output((
        header.base_offset(),
        header.batch_length(),
        header.partition_leader_epoch(),
        header.magic(),
        header.crc(),
    ));
    output((header.attributes(), header.last_offset_delta(), header.base_timestamp(), header.max_timestamp()));
    output((header.producer_id(), header.producer_epoch(), header.base_sequence(), header.records_count()));
    output(header.next_sequence());
    output((header.timestamp_type(), header.is_transactional(), header.is_control(), header.start(), header.size()));
    output((batch.as_bytes(), batch.crc_bytes(), batch.compute_crc()));
    output((header.last_offset(), header.next_offset(), header.delete_horizon()));
    output((header.codec().can_decompress(), header.codec().can_compress(), header.codec().id()));
}

/// Reads tables and names.
pub fn facts(schema: &'static Schema, names: &'static Names, version: i16) {
    output((schema.versions(), schema.has_version(version), schema.is_flexible(version), schema.flexible_from()));
    for node in schema.struct_ids() {
        output((names.struct_info(node), names.message()));
        for field in schema.fields(node) {
            output((
                field.field_type().width(),
                field.field_type().name(),
                field.is_array(),
                field.struct_id(),
                field.tag(),
            ));
            output((
                field.is_in(version),
                field.is_nullable_in(version),
                field.versions(),
                field.nullable_versions(),
                field.entity(),
            ));
        }
    }
    let id = black_box(kafka_view::FieldId::default());
    output((schema.field(id), names.field_info(id)));
}

pub fn api_key_and_error_code(api_key: ApiKey, code: ErrorCode, version: i16) {
    show(format_args!("{api_key} {api_key:?} {code} {code:?}"));
    output((api_key.request_header_version(version), api_key.response_header_version(version), code.is_retriable()));
    output((api_key.name(), api_key.versions(), api_key.kafka_versions(), api_key.flexible_from()));
    output((api_key.common_version(version, black_box(version)), code.name(), code.is_ok(), code.action()));
    output((api_key.common_versions(version, black_box(version)), api_key.has_version(version)));
}

pub fn requests(name: Str<'_>, version: i16) {
    let level = IsolationLevel::READ_COMMITTED;
    send(api_versions::ApiVersionsRequest::new(name, name));
    send(create_partitions::CreatePartitionsRequest::new(&[create_partitions::CreatePartitionsTopic::new(name, 2)]));
    send(delete_records::DeleteRecordsRequest::new(&[]));
    send(delete_topics::DeleteTopicsRequest::by_name(&[name]));
    send(describe_acls::DescribeAclsRequest::all());
    send(describe_delegation_token::DescribeDelegationTokenRequest::all_owners());
    send(describe_log_dirs::DescribeLogDirsRequest::all_topics());
    show(describe_share_group_offsets::DescribeShareGroupOffsetsRequestGroup::all_topics(name));
    send(elect_leaders::ElectLeadersRequest::all_partitions());
    send(fetch::FetchRequest::new(level, &[]));
    show(fetch::FetchPartition::new(0, 0));
    send(find_coordinator::FindCoordinatorRequest::single_key(
        find_coordinator::CoordinatorType::GROUP,
        &name,
        version,
    ));
    send(init_producer_id::InitProducerIdRequest::idempotent());
    send(init_producer_id::InitProducerIdRequest::transactional(name));
    send(list_offsets::ListOffsetsRequest::new(level, &[]));
    show(list_offsets::ListOffsetsPartition::new(0, list_offsets::LATEST));
    send(metadata::MetadataRequest::new(&[metadata::MetadataRequestTopic::by_name(name)]));
    send(metadata::MetadataRequest::all_topics());
    send(offset_fetch::OffsetFetchRequest::new(&[offset_fetch::OffsetFetchRequestGroup::new(name, &[])]));
    send(offset_fetch::OffsetFetchRequest::new(&[offset_fetch::OffsetFetchRequestGroup::all_topics(name)]));
    send(offset_fetch::OffsetFetchRequest::single_group(name, None, version));
    send(offset_for_leader_epoch::OffsetForLeaderEpochRequest::new(&[]));
    send(produce::ProduceRequest::new(&[]));
    send(alter_partition::AlterPartitionRequest::default());
    send(offset_commit::OffsetCommitRequest::default());
    send(txn_offset_commit::TxnOffsetCommitRequest::default());
}
