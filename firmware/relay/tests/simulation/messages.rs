//! The frames that the tests send.

use kafka_view::frame::{append_request, append_response};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use kafka_view::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, PartitionData, ShareFetchRequest, ShareFetchResponse,
    ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::share::AcknowledgeType;
use kafka_view::{ErrorCode, Request, Response, Uuid};

pub const GROUP: &str = "workers";
pub const TOPIC_ID: Uuid = Uuid([7; 16]);

/// That many jobs make a batch of just over 1 MiB.
pub const JOBS_PER_MEGABYTE: usize = 2060;

/// All frames have the same correlation ID.
pub fn request(message: &impl Request, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    append_request(message, version, 1, Some("client".into()), &mut frame).unwrap();
    frame
}

pub fn response(message: &impl Response, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    append_response(message, version, 1, &mut frame).unwrap();
    frame
}

/// A batch of records with 500 bytes each.
pub fn batch(records: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = RecordBatchBuilder::appending(&mut bytes, BatchSettings::default(), usize::MAX).unwrap();
    for number in 0..records {
        let value = format!("{number:010}").repeat(50);
        builder.push(&NewRecord { value: Some(value.as_bytes()), ..Default::default() }).unwrap();
    }
    builder.finish().unwrap();
    bytes
}

pub fn api_versions() -> Vec<u8> {
    request(&ApiVersionsRequest::default(), 3)
}

/// A request with `acks` 0, which needs no response.
pub fn produce(records: &[u8]) -> Vec<u8> {
    let partitions = [PartitionProduceData { index: 0, records: Some(records.into()), ..Default::default() }];
    let topics = [TopicProduceData { name: "jobs".into(), partition_data: (&partitions).into(), ..Default::default() }];
    request(&ProduceRequest { acks: 0, topic_data: (&topics).into(), ..Default::default() }, 12)
}

pub fn share_fetch() -> Vec<u8> {
    let group_id = Some(GROUP.into());
    request(
        &ShareFetchRequest { group_id, member_id: Some("member".into()), max_records: 500, ..Default::default() },
        1,
    )
}

/// A ShareFetch response that acquires the first `jobs` offsets.
pub fn delivery(records: &[u8], jobs: usize) -> Vec<u8> {
    let acquired =
        [AcquiredRecords { first_offset: 0, last_offset: jobs as i64 - 1, delivery_count: 1, ..Default::default() }];
    let acquired_records = (&acquired).into();
    let partitions = [PartitionData { records: Some(records.into()), acquired_records, ..Default::default() }];
    let topics =
        [ShareFetchableTopicResponse { topic_id: TOPIC_ID, partitions: (&partitions).into(), ..Default::default() }];
    response(&ShareFetchResponse { responses: (&topics).into(), ..Default::default() }, 1)
}

/// A ShareFetch response from which the broker has dropped the records, because of a quota.
pub fn throttled() -> Vec<u8> {
    response(&ShareFetchResponse { throttle_time_ms: 500, ..Default::default() }, 1)
}

/// Accepts the first offsets, and rejects the next ones.
pub fn commit(group: &str, accepted: i64, rejected: i64) -> Vec<u8> {
    let range = |first_offset, count: i64, types: &'static [i8]| AcknowledgementBatch {
        first_offset,
        last_offset: first_offset + count - 1,
        acknowledge_types: types.into(),
        ..Default::default()
    };
    let ranges =
        [range(0, accepted, &[AcknowledgeType::ACCEPT.0]), range(accepted, rejected, &[AcknowledgeType::REJECT.0])];
    let partitions = [AcknowledgePartition { acknowledgement_batches: (&ranges).into(), ..Default::default() }];
    let topics = [AcknowledgeTopic { topic_id: TOPIC_ID, partitions: (&partitions).into(), ..Default::default() }];
    let message = ShareAcknowledgeRequest {
        group_id: Some(group.into()),
        member_id: Some("member".into()),
        share_session_epoch: 1,
        topics: (&topics).into(),
        ..Default::default()
    };
    request(&message, 1)
}

pub fn answer_to_commit(error_code: ErrorCode) -> Vec<u8> {
    response(&ShareAcknowledgeResponse { error_code, ..Default::default() }, 1)
}
