//! The reports that the views give for a whole frame.

use super::exchange::Exchange;
use super::seen::{Observed, Partition, Seen, Topic, owned};
use kafka_view::messages::find_coordinator::FindCoordinatorResponseView;
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view::messages::offset_fetch::OffsetFetchResponseView;
use kafka_view::messages::share_acknowledge::{ShareAcknowledgeRequestView, ShareAcknowledgeResponseView};
use kafka_view::messages::share_fetch::{AcknowledgementBatchView, ShareFetchRequestView, ShareFetchResponseView};
use kafka_view::relay::MissCause;
use kafka_view::{ApiKey, Decode, ErrorCode, ErrorScope, Uuid};

/// A batch of acknowledgements with its partition.
pub type Batch<'a> = (Partition, AcknowledgementBatchView<'a>);

/// The batches of a request. `None` if it is invalid.
pub fn batches(exchange: &Exchange) -> Option<Vec<Batch<'_>>> {
    let mut batches = Vec::new();
    // The two requests have different types.
    macro_rules! collect {
        ($view:ty) => {
            for topic in decode::<$view>(exchange.request.body(), exchange.version)?.topics {
                for data in topic.partitions {
                    let partition = (topic.topic_id, data.partition_index);
                    batches.extend(data.acknowledgement_batches.iter().map(|batch| (partition, batch)));
                }
            }
        };
    }
    match exchange.api_key {
        ApiKey::SHARE_FETCH => collect!(ShareFetchRequestView<'_>),
        ApiKey::SHARE_ACKNOWLEDGE => collect!(ShareAcknowledgeRequestView<'_>),
        _ => {}
    }
    Some(batches)
}

/// The reports that a batch has to cause.
pub fn in_batch(exchange: &Exchange, (partition, batch): &Batch<'_>) -> Vec<Observed> {
    let types: Vec<i8> = batch.acknowledge_types.iter().collect();
    let offset_count = i128::from(batch.last_offset) - i128::from(batch.first_offset) + 1;
    if batch.first_offset < 0 || offset_count < 1 {
        return Vec::new();
    }
    let mut seen = Vec::new();
    if let [only] = types[..] {
        seen.push(Seen::Acknowledged(*partition, [batch.first_offset, batch.last_offset], only));
    } else if types.len() as i128 == offset_count {
        let mut start = 0;
        for run in types.chunk_by(PartialEq::eq) {
            let offsets = [start, start + run.len() - 1].map(|index| batch.first_offset + index as i64);
            seen.push(Seen::Acknowledged(*partition, offsets, run[0]));
            start += run.len();
        }
    }
    with_groups(exchange, exchange.group_id.as_deref(), seen)
}

/// The reports that a response has to cause. `None` if it is invalid.
pub fn in_response(exchange: &Exchange) -> Option<Vec<Observed>> {
    let group_id = exchange.remembered_group();
    let seen = match exchange.api_key {
        ApiKey::SHARE_FETCH => in_share_fetch(&response(exchange)?),
        ApiKey::SHARE_ACKNOWLEDGE => in_share_acknowledge(&response(exchange)?),
        ApiKey::OFFSET_FETCH if exchange.needs_group() && group_id.is_none() => {
            vec![Seen::Missed(ApiKey::OFFSET_FETCH, MissCause::UnknownGroup)]
        }
        ApiKey::OFFSET_FETCH => in_offset_fetch(&response(exchange)?, group_id.as_deref().unwrap_or_default()),
        ApiKey::METADATA => in_metadata(&response(exchange)?),
        ApiKey::FIND_COORDINATOR => response::<FindCoordinatorResponseView<'_>>(exchange).map(|_| Vec::new())?,
        _ => Vec::new(),
    };
    Some(with_groups(exchange, group_id.as_deref(), seen))
}

/// The group that a report has to come with, if the head of its message has `group_id`.
pub fn group_of(exchange: &Exchange, group_id: Option<&[u8]>, report: &Seen) -> Option<Vec<u8>> {
    match report {
        Seen::Committed { group_id, .. } | Seen::OffsetFetchFailed(group_id, _) => Some(group_id.clone()),
        _ if exchange.is_share() => group_id.map(<[u8]>::to_vec),
        _ => None,
    }
}

/// The length of the longest group ID or topic name in a valid OffsetFetch response.
pub fn longest_name(exchange: &Exchange) -> usize {
    assert_eq!(exchange.api_key, ApiKey::OFFSET_FETCH);
    let response: OffsetFetchResponseView<'_> = response(exchange).unwrap();
    let mut lens = Vec::from_iter(response.topics.iter().map(|topic| topic.name.len()));
    for group in response.groups {
        lens.push(group.group_id.len());
        lens.extend(group.topics.iter().map(|topic| topic.name.len()));
    }
    lens.into_iter().max().unwrap_or(0)
}

fn with_groups(exchange: &Exchange, group_id: Option<&[u8]>, seen: Vec<Seen>) -> Vec<Observed> {
    seen.into_iter().map(|report| Observed { group_id: group_of(exchange, group_id, &report), report }).collect()
}

fn response<'a, V: Decode<'a>>(exchange: &'a Exchange) -> Option<V> {
    let response = exchange.response.as_ref()?;
    decode(&response.frame[response.body_start..], response.version)
}

fn decode<'a, V: Decode<'a>>(body: &'a [u8], version: i16) -> Option<V> {
    V::decode_prefix(body, version).ok().map(|(view, _)| view)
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

fn in_share_acknowledge(response: &ShareAcknowledgeResponseView<'_>) -> Vec<Seen> {
    let mut seen = Vec::from_iter(failure(response.error_code).map(Seen::ShareAcknowledgeFailed));
    for topic in response.responses {
        for data in topic.partitions {
            let partition = (topic.topic_id, data.partition_index);
            seen.extend(failure(data.error_code).map(|code| Seen::AcknowledgementFailed(partition, code)));
        }
    }
    seen
}

fn in_metadata(response: &MetadataResponseView<'_>) -> Vec<Seen> {
    let topics = response.topics.iter();
    topics.map(|topic| Seen::Topic(Topic::on_wire(topic.name.unwrap_or_default(), topic.topic_id))).collect()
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
