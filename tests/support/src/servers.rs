//! Requests for the servers that answer without a heap, and such a server for ShareFetch.

use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::{offset_fetch::*, share_fetch::*};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::{Decode, Records, Request, Uuid, array_from_fn, array_from_iter, frame};

/// The ID of every requested topic. Its name is `orders`.
pub const TOPIC_ID: Uuid = Uuid([1; 16]);

/// The header and body of an OffsetFetch request for the first `partitions` of the topic, or for all topics.
pub fn offset_fetch_request(version: i16, groups: &[&str], partitions: Option<i32>) -> Vec<u8> {
    let indexes = Vec::from_iter(0..partitions.unwrap_or(0));
    let partition_indexes = (&indexes).into();
    let name = "orders".into();
    if version < 8 {
        assert_eq!(groups.len(), 1);
        let topics = [OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() }];
        let topics = partitions.map(|_| (&topics).into());
        return content(&OffsetFetchRequest::single_group(groups[0], topics, version), version);
    }
    let topics = [OffsetFetchRequestTopics { name, topic_id: TOPIC_ID, partition_indexes, ..Default::default() }];
    let groups = Vec::from_iter(groups.iter().map(|&group| match partitions {
        Some(_) => OffsetFetchRequestGroup::new(group, &topics),
        None => OffsetFetchRequestGroup::all_topics(group),
    }));
    content(&OffsetFetchRequest::new(&groups), version)
}

/// The header and body of a ShareFetch request for the first `partitions` of the topic.
pub fn share_fetch_request(version: i16, partitions: i32) -> Vec<u8> {
    let partitions =
        Vec::from_iter((0..partitions).map(|partition_index| FetchPartition { partition_index, ..Default::default() }));
    let topics = [FetchTopic { topic_id: TOPIC_ID, partitions: (&partitions).into(), ..Default::default() }];
    // Version 0 has no record limit.
    content(&ShareFetchRequest { topics: (&topics).into(), max_records: 0, ..Default::default() }, version)
}

fn content(request: &impl Request, version: i16) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::append_request(request, version, 7, None, &mut bytes).unwrap();
    bytes.split_off(frame::PREFIX)
}

/// A log for each partition. Partition `n` has `n % 3` batches of one record.
pub fn logs(partitions: i32) -> Vec<Vec<u8>> {
    let settings = BatchSettings { base_offset: None, ..Default::default() };
    let log = |index: i32| {
        let mut log = Vec::new();
        for offset in 0..i64::from(index % 3) {
            let mut batch = RecordBatchBuilder::appending(&mut log, settings, 1000).unwrap();
            batch
                .push(&NewRecord { offset: Some(offset), value: Some(&index.to_be_bytes()), ..Default::default() })
                .unwrap();
            batch.finish().unwrap();
        }
        log
    };
    (0..partitions).map(log).collect()
}

/// Writes a ShareFetch response that borrows each requested partition's log and acquires its batches. Returns the frame's length.
pub fn respond_to_share_fetch(logs: &[Vec<u8>], request: &[u8], out: &mut [u8]) -> usize {
    let (header, body) = RequestHeaderView::split(request).unwrap();
    let request = ShareFetchRequestView::decode(body, header.request_api_version).unwrap();
    let topics = array_from_fn(|topics| {
        for topic in request.topics {
            let partitions = array_from_fn(|partitions| {
                for FetchPartitionView { partition_index, .. } in topic.partitions {
                    let records = Records::from(&logs[partition_index as usize][..]);
                    let acquired = array_from_iter(records.batches().flatten().map(|batch| AcquiredRecords {
                        first_offset: batch.base_offset(),
                        last_offset: batch.last_offset(),
                        delivery_count: 1,
                        ..Default::default()
                    }));
                    let partition = PartitionData { partition_index, records: Some(records), ..Default::default() };
                    partitions.push(PartitionData { acquired_records: (&acquired).into(), ..partition });
                }
            });
            let partitions = (&partitions).into();
            topics.push(ShareFetchableTopicResponse { topic_id: topic.topic_id, partitions, ..Default::default() });
        }
    });
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    frame::encode_response(&response, header.request_api_version, header.correlation_id, out).unwrap()
}
