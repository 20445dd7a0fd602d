use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::{offset_fetch::*, share_fetch::*};
use kafka_view::{ApiKey, Decode, ErrorCode, Uuid, array_from_fn, array_from_iter, frame};
use std::{thread::sleep, time::Duration};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const ORDERS_ID: Uuid = Uuid([1; 16]);

/// The only topic is `orders`, and only the group `billing` has committed an offset, for partition 0.
fn push_offsets(group: RequestedGroup<'_>, version: i16, topics: &mut TopicsWriter<'_, '_>) {
    let offset = (group.group_id == "billing").then_some(42);
    let Some(requested) = group.topics() else {
        // The request asks for all topics with committed offsets.
        if offset.is_some() {
            topics.push("orders", ORDERS_ID, [OffsetFetchResponsePartitions::new(0, offset)]);
        }
        return;
    };
    for topic in requested {
        let is_orders = topic.name == "orders" || topic.topic_id == ORDERS_ID; // by ID from version 10
        let is_unknown_id = !is_orders && version >= 10;
        let partitions = topic.partition_indexes.iter().map(|index| match index {
            0 if is_orders => OffsetFetchResponsePartitions::new(index, offset),
            _ if is_unknown_id => OffsetFetchResponsePartitions::failed(index, ErrorCode::UNKNOWN_TOPIC_ID),
            _ => OffsetFetchResponsePartitions::new(index, None),
        });
        topics.push(topic.name, topic.topic_id, partitions);
    }
}

/// Takes a request without its four-byte length. Writes the response's frame into `out`, and returns the frame's length.
fn respond(request: &[u8], out: &mut [u8]) -> Result<usize> {
    let (header, body) = RequestHeaderView::split(request)?;
    let version = header.request_api_version;
    match header.request_api_key {
        ApiKey::OFFSET_FETCH => {
            let (request, _) = OffsetFetchRequestView::decode_prefix(body, version)?;
            let response = request.answer(|group, topics| {
                push_offsets(group, version, topics);
                Ok(())
            });
            Ok(frame::encode_response(&response, version, header.correlation_id, out)?)
        }
        ApiKey::SHARE_FETCH => {
            let (request, _) = ShareFetchRequestView::decode_prefix(body, version)?;
            // There are no records. Without this wait, the consumer would fetch in a busy loop.
            sleep(Duration::from_millis(request.max_wait_ms.clamp(0, 5000) as u64));
            // Each partition that carried acknowledgements needs a result.
            let no_records = |partition: FetchPartitionView<'_>| PartitionData {
                partition_index: partition.partition_index,
                ..Default::default()
            };
            let topics = array_from_fn(|topics| {
                for FetchTopicView { topic_id, partitions, .. } in request.topics {
                    let partitions = &array_from_iter(partitions.iter().map(no_records));
                    topics.push(ShareFetchableTopicResponse { topic_id, partitions: partitions.into(), ..Default::default() });
                }
            });
            let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
            Ok(frame::encode_response(&response, version, header.correlation_id, out)?)
        }
        _ => Err("another API".into()),
    }
}
