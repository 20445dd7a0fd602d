//! Asks a leader with ListOffsets where partitions start or end, and passes the results to [`Positions`].

use crate::cluster::{BrokerError, Brokers, RequestSender, SentRequest};
use crate::consumer::positions::Positions;
use crate::error::Error;
use crate::fetched::{FetchPosition, OffsetResults, PartitionSelection};
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::{Poll, ready};
use kafka_view::ApiKey;
use kafka_view::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

/// Sends a ListOffsets request with the next lookup of each selected partition.
#[inline(never)]
pub(super) fn send(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    socket: SocketSlot,
    selection: &PartitionSelection,
    read_committed: bool,
) -> Option<SentRequest> {
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, ApiKey::LIST_OFFSETS, 2..=7)?;
    let mut partition_entries = PartitionSelection::new_request_entry_array::<ListOffsetsPartition<'_>>();
    let mut topic_entries = PartitionSelection::new_request_entry_array::<ListOffsetsTopic<'_>>();
    let topics = selection.build_request_topics(
        &brokers.topics,
        &mut partition_entries,
        &mut topic_entries,
        |entry, slot, metadata| {
            entry.partition_index = metadata.index;
            entry.current_leader_epoch = metadata.leader_epoch;
            entry.timestamp = positions.partitions[slot].start_offset_lookup();
        },
        |entry, topic, partitions| {
            entry.name = brokers.topics.name(topic).into();
            entry.partitions = partitions.into();
        },
    );
    let isolation_level = read_committed.into();
    let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics: topics.into(), ..Default::default() };
    let sent_request = sender.send(&mut brokers.sockets, &request, 0)?;
    brokers.sockets[socket].postpone_idle_poll(brokers.context.now());
    positions.fetcher.mark_awaiting_response(socket, selection);
    Some(sent_request)
}

/// Reads a ListOffsets response. Ready once the request has ended. `on_failed` gets each error that is not transient.
#[inline(never)]
pub(super) fn poll_response(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    sent_request: SentRequest,
    mut on_failed: impl FnMut(PartitionSlot, Error),
) -> Poll<()> {
    let socket = sent_request.socket();
    let mut results = OffsetResults::default();
    // A lost request has no results, so all of its partitions back off.
    let _ = ready!(sent_request.poll_whole_response::<ListOffsetsRequest<'_>, _>(brokers, |response, metadata| {
        for topic in response.topics {
            let slot = metadata.topics.find_by_name(topic.name.as_bytes());
            for partition in topic.partitions {
                let position = FetchPosition::at(partition.offset);
                results.add(metadata.topics, slot, partition.partition_index, partition.error_code, position);
            }
        }
    }));
    for result in results.iter() {
        positions.due.insert(result.slot);
        let cursor = &mut positions.fetcher.cursors[result.slot];
        if !cursor.is_awaiting_response_on(socket) {
            continue;
        }
        if result.code.is_ok() {
            positions.on_offset_listed(result.slot, result.position.offset);
            continue;
        }
        let broker_error = BrokerError::new(ApiKey::LIST_OFFSETS, result.code);
        broker_error.log_for_partition(brokers, socket, result.slot);
        let is_reported = cursor.on_error_code(brokers, broker_error, result.slot, Some(socket));
        if is_reported {
            positions.fail_query_for_end_offset(result.slot, broker_error.error());
            on_failed(result.slot, broker_error.error());
        }
    }
    positions.on_request_ended(brokers, sent_request);
    Poll::Ready(())
}
