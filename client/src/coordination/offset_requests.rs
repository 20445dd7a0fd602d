//! Encodes OffsetCommit and OffsetFetch, and reads their responses.
//!
//! A group member needs version 9 or later, which carries its ID and epoch. A standalone consumer also works with older
//! brokers, and uses the older layout of OffsetFetch. Each `poll_` function adds the partitions of a response to `results`, and
//! returns the error code of the whole response.

use super::membership::Membership;
use crate::cluster::{Brokers, RequestSender, SentRequest};
use crate::error::Error;
use crate::fetched::{FetchPosition, OffsetResults, PartitionSelection};
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::Poll;
use kafka_view::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_view::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_view::{ApiKey, ErrorCode};

/// The first version of both APIs for a member of a consumer group (KIP-848).
const FIRST_MEMBER_VERSION: i16 = 9;

/// Where a request is sent, and which group and partitions it is about.
#[derive(Clone, Copy)]
pub(super) struct OffsetRequestTarget<'a> {
    pub socket: SocketSlot,
    pub group: &'a str,
    pub selection: &'a PartitionSelection,
}

/// The newest version that can name the selected topics. Version 10 of both APIs has topic IDs instead of names.
fn newest_usable_version(selection: &PartitionSelection) -> i16 {
    if selection.has_topic_ids() { 10 } else { 9 }
}

/// Commits the position that `pending_commit` returns for each selected partition.
pub(super) fn send_commit(
    brokers: &mut Brokers<'_>,
    target: OffsetRequestTarget<'_>,
    member: Option<&Membership>,
    pending_commit: impl Fn(PartitionSlot) -> Option<FetchPosition>,
) -> Option<SentRequest> {
    let oldest_version = if member.is_some() { FIRST_MEMBER_VERSION } else { 2 };
    let versions = oldest_version..=newest_usable_version(target.selection);
    let sender = RequestSender::for_api(&mut brokers.sockets, target.socket, ApiKey::OFFSET_COMMIT, versions)?;
    let metadata = &brokers.topics;
    let mut partition_entries = PartitionSelection::new_request_entry_array::<OffsetCommitRequestPartition<'_>>();
    let mut topic_entries = PartitionSelection::new_request_entry_array::<OffsetCommitRequestTopic<'_>>();
    let topics = target.selection.build_request_topics(
        metadata,
        &mut partition_entries,
        &mut topic_entries,
        |entry, slot, partition| {
            let position = pending_commit(slot);
            debug_assert!(position.is_some(), "only partitions with a commit should be selected");
            let position = position.unwrap_or(FetchPosition::at(-1));
            entry.partition_index = partition.index;
            entry.committed_offset = position.offset;
            entry.committed_leader_epoch = position.leader_epoch;
        },
        |entry, topic, partitions| {
            entry.name = metadata.name(topic).into();
            entry.topic_id = metadata.id(topic);
            entry.partitions = partitions.into();
        },
    );
    let mut request =
        OffsetCommitRequest { group_id: target.group.into(), topics: topics.into(), ..Default::default() };
    if let Some(member) = member {
        request.member_id = member.id();
        request.generation_id_or_member_epoch = member.epoch();
    }
    sender.send(&mut brokers.sockets, &request, 0)
}

pub(super) fn poll_commit(
    brokers: &mut Brokers<'_>,
    sent_request: SentRequest,
    results: &mut OffsetResults,
) -> Poll<Result<ErrorCode, Error>> {
    sent_request.poll_whole_response::<OffsetCommitRequest<'_>, _>(brokers, |response, metadata| {
        for topic in response.topics {
            let topic_slot = metadata.topics.find_by_name_or_id(topic.name, topic.topic_id);
            for partition in topic.partitions {
                results.add(
                    metadata.topics,
                    topic_slot,
                    partition.partition_index,
                    partition.error_code,
                    FetchPosition::at(-1),
                );
            }
        }
        ErrorCode::NONE
    })
}

#[inline(never)]
pub(super) fn send_standalone_offset_fetch(
    brokers: &mut Brokers<'_>,
    target: OffsetRequestTarget<'_>,
) -> Option<SentRequest> {
    let sender = RequestSender::for_api(&mut brokers.sockets, target.socket, ApiKey::OFFSET_FETCH, 2..=7)?;
    let metadata = &brokers.topics;
    let mut indexes = PartitionSelection::new_request_entry_array::<i32>();
    let mut topic_entries = PartitionSelection::new_request_entry_array::<OffsetFetchRequestTopic<'_>>();
    let topics = target.selection.build_request_topics(
        metadata,
        &mut indexes,
        &mut topic_entries,
        |index, _, partition| *index = partition.index,
        |entry, topic, indexes| {
            entry.name = metadata.name(topic).into();
            entry.partition_indexes = indexes.into();
        },
    );
    let request = OffsetFetchRequest::single_group(target.group, Some(topics.into()), sender.version);
    sender.send(&mut brokers.sockets, &request, 0)
}

pub(super) fn poll_standalone_offset_fetch(
    brokers: &mut Brokers<'_>,
    sent_request: SentRequest,
    results: &mut OffsetResults,
) -> Poll<Result<ErrorCode, Error>> {
    sent_request.poll_whole_response::<OffsetFetchRequest<'_>, _>(brokers, |response, metadata| {
        for topic in response.topics {
            let topic_slot = metadata.topics.find_by_name(topic.name.as_bytes());
            for partition in topic.partitions {
                let position = FetchPosition {
                    offset: partition.committed_offset,
                    leader_epoch: partition.committed_leader_epoch,
                };
                results.add(metadata.topics, topic_slot, partition.partition_index, partition.error_code, position);
            }
        }
        response.error_code
    })
}

#[inline(never)]
pub(super) fn send_member_offset_fetch(
    brokers: &mut Brokers<'_>,
    target: OffsetRequestTarget<'_>,
    member: &Membership,
) -> Option<SentRequest> {
    let versions = FIRST_MEMBER_VERSION..=newest_usable_version(target.selection);
    let sender = RequestSender::for_api(&mut brokers.sockets, target.socket, ApiKey::OFFSET_FETCH, versions)?;
    let metadata = &brokers.topics;
    let mut indexes = PartitionSelection::new_request_entry_array::<i32>();
    let mut topic_entries = PartitionSelection::new_request_entry_array::<OffsetFetchRequestTopics<'_>>();
    let topics = target.selection.build_request_topics(
        metadata,
        &mut indexes,
        &mut topic_entries,
        |index, _, partition| *index = partition.index,
        |entry, topic, indexes| {
            entry.name = metadata.name(topic).into();
            entry.topic_id = metadata.id(topic);
            entry.partition_indexes = indexes.into();
        },
    );
    let groups = [OffsetFetchRequestGroup {
        member_id: Some(member.id()),
        member_epoch: member.epoch(),
        ..OffsetFetchRequestGroup::new(target.group, topics)
    }];
    sender.send(&mut brokers.sockets, &OffsetFetchRequest::new(&groups), 0)
}

pub(super) fn poll_member_offset_fetch(
    brokers: &mut Brokers<'_>,
    sent_request: SentRequest,
    results: &mut OffsetResults,
) -> Poll<Result<ErrorCode, Error>> {
    sent_request.poll_whole_response::<OffsetFetchRequest<'_>, _>(brokers, |response, metadata| {
        let Some(group) = response.groups.iter().next() else { return ErrorCode::NONE };
        for topic in group.topics {
            let topic_slot = metadata.topics.find_by_name_or_id(topic.name, topic.topic_id);
            for partition in topic.partitions {
                let position = FetchPosition {
                    offset: partition.committed_offset,
                    leader_epoch: partition.committed_leader_epoch,
                };
                results.add(metadata.topics, topic_slot, partition.partition_index, partition.error_code, position);
            }
        }
        group.error_code
    })
}
