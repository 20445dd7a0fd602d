//! Asks a leader with ListOffsets where partitions start or end, and passes the results to [`Positions`].

use crate::cluster::{Brokers, Channel, Refusal, Ticket};
use crate::consumer::positions::Positions;
use crate::error::Error;
use crate::fetched::{Answers, Position, Selection};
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
    selection: &Selection,
) -> Option<Ticket> {
    let channel = Channel::open(&mut brokers.links, socket, ApiKey::LIST_OFFSETS, 2..=7)?;
    let mut partition_entries = Selection::room::<ListOffsetsPartition<'_>>();
    let mut topic_entries = Selection::room::<ListOffsetsTopic<'_>>();
    let topics = selection.group(
        &brokers.topics,
        (&mut partition_entries, &mut topic_entries),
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
    let isolation_level = positions.config().read_committed.into();
    let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics: topics.into(), ..Default::default() };
    let ticket = channel.send(&mut brokers.links, &request, 0)?;
    brokers.links[socket].postpone_idle_poll(brokers.context.now());
    positions.fetcher.expect_response(socket, selection);
    Some(ticket)
}

/// Reads a ListOffsets response. Ready once the request has ended. `on_failed` gets each error that is not transient.
#[inline(never)]
pub(super) fn poll_response(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    ticket: Ticket,
    mut on_failed: impl FnMut(PartitionSlot, Error),
) -> Poll<()> {
    let socket = ticket.socket();
    let mut results = Answers::default();
    // A lost request has no results, so all of its partitions back off.
    let _ = ready!(ticket.poll_whole::<ListOffsetsRequest<'_>, _>(brokers, |response, metadata| {
        for topic in response.topics {
            let slot = metadata.topics.find(topic.name.as_bytes());
            for partition in topic.partitions {
                let position = Position::at(partition.offset);
                results.add(metadata.topics, slot, partition.partition_index, partition.error_code, position);
            }
        }
    }));
    for result in results.iter() {
        positions.due.insert(result.slot);
        let cursor = &mut positions.fetcher.cursors[result.slot];
        if !cursor.waits_for(socket) {
            continue;
        }
        if result.code.is_ok() {
            positions.on_offset_listed(result.slot, result.position.offset);
            continue;
        }
        let refusal = Refusal::new(ApiKey::LIST_OFFSETS, result.code);
        refusal.trace_for(brokers, socket, result.slot);
        let is_reported = cursor.refused(brokers, refusal);
        if is_reported {
            positions.on_list_offsets_failed(result.slot, refusal.error());
            on_failed(result.slot, refusal.error());
        }
    }
    positions.on_request_ended(brokers, ticket);
    Poll::Ready(())
}
