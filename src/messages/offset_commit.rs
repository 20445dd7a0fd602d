//! OffsetCommit: commits offsets for a consumer group.

use crate::message::is_identified;
use crate::wire::Search;

message! {
    /// Commits offsets for a consumer group.
    ///
    /// Version 0 stored them in ZooKeeper. Version 9 supports the group protocol of KIP-848, and version 10 replaces
    /// topic names with topic IDs (KIP-848).
    request OffsetCommitRequest, OffsetCommitRequestView, OffsetCommitRequestEvent:
        key 8, versions 0..=10, flexible 8.., listeners broker;
        topics identified_in; since values_known_in {
        /// The group ID.
        GroupId                   group_id:                      string, entity(groupId);
        /// The group generation or, with KIP-848, the member epoch; -1 outside a group.
        GenerationIdOrMemberEpoch generation_id_or_member_epoch: int32 @(1..) = -1, essential;
        /// The member ID; empty outside a group.
        MemberId                  member_id:                     string @(1..), essential;
        /// Group instance ID of a static member; null for a dynamic one (KIP-345).
        GroupInstanceId           group_instance_id:             string nullable @(7..) = null;
        /// How long to keep the offsets, in milliseconds; -1 for the broker's config, which later versions always use
        /// (KIP-211).
        RetentionTimeMs           retention_time_ms:             int64 @(2..=4) = -1, essential;
        /// The topics.
        Topics                    topics:
            [OffsetCommitRequestTopic, OffsetCommitRequestTopicView];
    }
    /// The offsets for a topic.
    struct OffsetCommitRequestTopic, OffsetCommitRequestTopicView; search matches {
        /// The topic name; replaced by the topic ID in version 10.
        Name       name:       string @(..=9), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-848).
        TopicId    topic_id:   uuid @(10..), replaced_by(name), our_entity(topicId);
        /// The partitions.
        Partitions partitions: [OffsetCommitRequestPartition, OffsetCommitRequestPartitionView];
    }
    /// The offset for a partition.
    struct OffsetCommitRequestPartition, OffsetCommitRequestPartitionView {
        /// The partition index.
        PartitionIndex       partition_index:        int32;
        /// Offset of the next record to consume.
        CommittedOffset      committed_offset:       int64;
        /// Leader epoch of the last consumed record; -1 if unknown (KIP-320).
        CommittedLeaderEpoch committed_leader_epoch: int32 @(6..) = -1, ignorable;
        /// When the offset was committed, in milliseconds since 1970; -1 for the time of arrival.
        CommitTimestamp      commit_timestamp:       int64 @(1..=1) = -1;
        /// Metadata that the client stores with the offset.
        CommittedMetadata    committed_metadata:     string nullable;
    }
}

message! {
    /// The result of committing offsets.
    response OffsetCommitResponse, OffsetCommitResponseView, OffsetCommitResponseEvent:
        key 8, versions 0..=10, flexible 8.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(3..), ignorable;
        /// The result for each topic.
        Topics         topics:           [OffsetCommitResponseTopic, OffsetCommitResponseTopicView];
    }
    /// The result for a topic.
    struct OffsetCommitResponseTopic, OffsetCommitResponseTopicView {
        /// The topic name; replaced by the topic ID in version 10.
        Name       name:       string @(..=9), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-848).
        TopicId    topic_id:   uuid @(10..), replaced_by(name), our_entity(topicId);
        /// The result for each partition.
        Partitions partitions: [OffsetCommitResponsePartition, OffsetCommitResponsePartitionView];
    }
    /// The result for a partition.
    struct OffsetCommitResponsePartition, OffsetCommitResponsePartitionView {
        /// The partition index.
        PartitionIndex partition_index: int32;
        /// The error for this partition.
        ErrorCode      error_code:      error_code;
    }
}

impl OffsetCommitRequest<'_> {
    fn identified_in(&self, version: i16) -> bool {
        !self.topics.contains(Search::LostIn(version))
    }

    fn values_known_in(&self) -> i16 {
        if self.retention_time_ms != -1 {
            return 2;
        }
        // Version 0 would let a member commit after it has been fenced.
        let is_member = self.generation_id_or_member_epoch != -1 || !self.member_id.is_empty();
        if is_member { 1 } else { 0 }
    }
}

impl OffsetCommitRequestTopic<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_lost_unless(|version| is_identified(self.name, self.topic_id, version >= 10))
    }
}
