//! Reports that own their data, and the ones that the views give for a whole frame.

use super::exchange::Exchange;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view::messages::offset_fetch::OffsetFetchResponseView;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::relay::{MissCause, Report};
use kafka_view::{ApiKey, Decode, ErrorCode, ErrorScope, Str, Uuid};

/// A topic ID and a partition index.
type Partition = (Uuid, i32);

#[derive(Debug, PartialEq)]
pub enum Seen {
    Acquired(Partition, [i64; 3]),
    FetchFailed(Partition, ErrorCode),
    AcknowledgementFailed(Partition, ErrorCode),
    ShareFetchFailed(ErrorCode),
    Throttled(i32),
    Committed {
        group_id: Vec<u8>,
        topic: Topic,
        index: i32,
        offset: Result<Option<i64>, ErrorCode>,
        leader_epoch: Option<i32>,
        metadata: Option<Vec<u8>>,
    },
    OffsetFetchFailed(Vec<u8>, ErrorCode),
    Topic(Topic),
    Missed(MissCause),
}

#[derive(Debug, PartialEq)]
pub struct Topic(Option<Vec<u8>>, Option<Uuid>);

impl Topic {
    /// An empty name and a zero ID identify no topic.
    fn on_wire(name: Str<'_>, id: Uuid) -> Self {
        Topic((!name.is_empty()).then(|| owned(name)), (id != Uuid::ZERO).then_some(id))
    }
}

fn owned(text: Str<'_>) -> Vec<u8> {
    text.as_bytes().to_vec()
}

impl From<Report<'_>> for Seen {
    fn from(report: Report<'_>) -> Self {
        match report {
            Report::Acquired { topic_id, partition_index, range } => {
                let range = [range.first_offset, range.last_offset, range.delivery_count.into()];
                Seen::Acquired((topic_id, partition_index), range)
            }
            Report::FetchFailed { topic_id, partition_index, code } => {
                Seen::FetchFailed((topic_id, partition_index), code)
            }
            Report::AcknowledgementFailed { topic_id, partition_index, code } => {
                Seen::AcknowledgementFailed((topic_id, partition_index), code)
            }
            Report::ShareFetchFailed { code } => Seen::ShareFetchFailed(code),
            Report::Throttled { throttle_time_ms } => Seen::Throttled(throttle_time_ms),
            Report::Committed(committed) => Seen::Committed {
                group_id: owned(committed.group_id.expect("every version reports its group")),
                topic: Topic(committed.topic_name.map(owned), committed.topic_id),
                index: committed.partition_index,
                offset: committed.offset.map_err(|error| error.code),
                leader_epoch: committed.leader_epoch,
                metadata: committed.metadata.map(owned),
            },
            Report::OffsetFetchFailed { group_id, code } => Seen::OffsetFetchFailed(owned(group_id), code),
            Report::Topic { topic_name, topic_id } => Seen::Topic(Topic(topic_name.map(owned), topic_id)),
            Report::Missed { cause, .. } => Seen::Missed(cause),
            other => panic!("the model does not know {other:?}"),
        }
    }
}

fn decode<'a, V: Decode<'a>>(exchange: &'a Exchange) -> Option<V> {
    let (_, body) = ResponseHeaderView::split(&exchange.response[4..], exchange.api_key, exchange.version).unwrap();
    V::decode_prefix(body, exchange.version).ok().map(|(view, _)| view)
}

/// The reports that a response has to cause. `None` if it is invalid.
pub fn in_whole_frame(exchange: &Exchange) -> Option<Vec<Seen>> {
    Some(match exchange.api_key {
        ApiKey::SHARE_FETCH => in_share_fetch(&decode(exchange)?),
        ApiKey::OFFSET_FETCH => in_offset_fetch(&decode(exchange)?, &exchange.group_id),
        _ => {
            let topics = decode::<MetadataResponseView<'_>>(exchange)?.topics.iter();
            topics.map(|topic| Seen::Topic(Topic::on_wire(topic.name.unwrap_or_default(), topic.topic_id))).collect()
        }
    })
}

fn failure(code: ErrorCode) -> Option<ErrorCode> {
    (!code.is_ok()).then_some(code)
}

fn in_share_fetch(response: &ShareFetchResponseView<'_>) -> Vec<Seen> {
    let mut seen = Vec::from_iter(failure(response.error_code).map(Seen::ShareFetchFailed));
    for topic in response.responses {
        for data in topic.partitions {
            let partition = (topic.topic_id, data.partition_index);
            seen.extend(failure(data.error_code).map(|code| Seen::FetchFailed(partition, code)));
            seen.extend(failure(data.acknowledge_error_code).map(|code| Seen::AcknowledgementFailed(partition, code)));
            for range in data.acquired_records {
                seen.push(Seen::Acquired(
                    partition,
                    [range.first_offset, range.last_offset, range.delivery_count.into()],
                ));
            }
        }
    }
    if let Some(ErrorScope::ThrottledFetch { throttle_time_ms }) = response.partitions().err().map(|error| error.scope)
    {
        seen.push(Seen::Throttled(throttle_time_ms));
    }
    seen
}

/// Unlike `committed_offsets`, the relay also reports the partitions of a group that fails after them.
fn in_offset_fetch(response: &OffsetFetchResponseView<'_>, requested_group: &[u8]) -> Vec<Seen> {
    // The two layouts of a partition are different types.
    macro_rules! committed {
        ($group_id:expr, $topic:expr, $partition:ident) => {
            Seen::Committed {
                group_id: $group_id.to_vec(),
                topic: $topic,
                index: $partition.partition_index,
                offset: failure($partition.error_code)
                    .map_or(Ok(Some($partition.committed_offset).filter(|n| *n >= 0)), Err),
                leader_epoch: Some($partition.committed_leader_epoch).filter(|epoch| *epoch >= 0),
                metadata: $partition.metadata.map(owned),
            }
        };
    }
    let mut seen = Vec::new();
    for topic in response.topics {
        for partition in topic.partitions {
            seen.push(committed!(requested_group, Topic::on_wire(topic.name, Uuid::ZERO), partition));
        }
    }
    if let Some(code) = failure(response.error_code) {
        seen.push(Seen::OffsetFetchFailed(requested_group.to_vec(), code));
    }
    for group in response.groups {
        for topic in group.topics {
            for partition in topic.partitions {
                seen.push(committed!(group.group_id.as_bytes(), Topic::on_wire(topic.name, topic.topic_id), partition));
            }
        }
        if let Some(code) = failure(group.error_code) {
            seen.push(Seen::OffsetFetchFailed(owned(group.group_id), code));
        }
    }
    seen
}

/// The length of the longest group ID or topic name that the relay has to remember for a valid response.
pub fn longest_name(exchange: &Exchange) -> usize {
    assert_eq!(exchange.api_key, ApiKey::OFFSET_FETCH);
    let response: OffsetFetchResponseView<'_> = decode(exchange).unwrap();
    let mut lens = vec![if exchange.version <= 7 { exchange.group_id.len() } else { 0 }];
    lens.extend(response.topics.iter().map(|topic| topic.name.len()));
    for group in response.groups {
        lens.push(group.group_id.len());
        lens.extend(group.topics.iter().map(|topic| topic.name.len()));
    }
    lens.into_iter().max().unwrap()
}
