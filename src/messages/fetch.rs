//! Fetch: reads records from partitions, for consumers and replicas.

pub use super::produce::{NodeEndpoint, NodeEndpointView};

use crate::Items;
use crate::message::is_identified;
use crate::wire::Search;

message! {
    /// Fetches records, for consumers, followers and replicas of the metadata log. Version 7 adds sessions, in which
    /// only changes are sent (KIP-227). Version 13 replaces topic names with topic IDs (KIP-516).
    request FetchRequest, FetchRequestView, FetchRequestEvent:
        key 1, versions 0..=18, flexible 12.., listeners broker controller; topics identified_in; since isolation_known_in {
        /// Broker ID of the follower; -1 for a consumer. Replaced by `replica_state` in version 15.
        ReplicaId           replica_id:            int32 @(..=14) = -1, entity(brokerId);
        /// How long to wait for `min_bytes`, in milliseconds.
        MaxWaitMs           max_wait_ms:           int32;
        /// Minimum bytes to collect before responding, unless `max_wait_ms` passes first.
        MinBytes            min_bytes:             int32;
        /// Maximum bytes to return; a larger first batch is still returned (KIP-74).
        MaxBytes            max_bytes:             int32 @(3..) = i32::MAX, ignorable;
        /// 0 read uncommitted, 1 read committed (KIP-98).
        IsolationLevel      isolation_level:       int8 @(4..), essential;
        /// The fetch session ID; 0 if there is none (KIP-227).
        SessionId           session_id:            int32 @(7..), ignorable;
        /// The fetch session epoch: 0 opens a session, -1 closes it or fetches without one (KIP-227). In between, each
        /// request increments it.
        SessionEpoch        session_epoch:         int32 @(7..) = -1, ignorable;
        /// The partitions to fetch, by topic; in a session, only new or changed ones.
        Topics              topics:                [FetchTopic, FetchTopicView];
        /// The partitions to remove from the session, by topic (KIP-227).
        ForgottenTopicsData forgotten_topics_data: [ForgottenTopic, ForgottenTopicView] @(7..);
        /// The consumer's rack, to find a closer replica; empty if unknown (KIP-392).
        RackId              rack_id:               string @(11..), ignorable;
    } tagged {
        /// The cluster ID, for the metadata log; null to skip the check (KIP-595).
        0 => ClusterId    cluster_id:    string nullable @(12..) = null, ignorable, our_entity(clusterId);
        /// The follower that fetches (KIP-903).
        1 => ReplicaState replica_state: (ReplicaState, ReplicaStateView) @(15..);
    }
    /// A follower.
    struct ReplicaState, ReplicaStateView {
        /// Broker ID of the follower; -1 for a consumer.
        ReplicaId    replica_id:    int32 = -1, entity(brokerId);
        /// Broker epoch of the follower, which reveals a restart; -1 if unknown.
        ReplicaEpoch replica_epoch: int64 = -1;
    }
    /// A topic.
    struct FetchTopic, FetchTopicView; search matches {
        /// The topic name; replaced by the topic ID in version 13.
        Topic      topic:      string @(..=12), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-516).
        TopicId    topic_id:   uuid @(13..), replaced_by(topic), our_entity(topicId);
        /// The partitions.
        Partitions partitions: [FetchPartition, FetchPartitionView];
    }
    /// A partition to fetch.
    struct FetchPartition, FetchPartitionView {
        /// The partition index.
        Partition          partition:            int32;
        /// Leader epoch known to the client; -1 skips the check (KIP-320).
        CurrentLeaderEpoch current_leader_epoch: int32 @(9..) = -1, ignorable;
        /// Offset to fetch from.
        FetchOffset        fetch_offset:         int64;
        /// Leader epoch of the follower's last record; -1 if there is none, or to skip the check (KIP-595). The leader
        /// compares it to detect diverging logs.
        LastFetchedEpoch   last_fetched_epoch:   int32 @(12..) = -1;
        /// The follower's log start offset; -1 for a consumer (KIP-107).
        LogStartOffset     log_start_offset:     int64 @(5..) = -1, ignorable;
        /// Maximum bytes to fetch from the partition; a larger first batch is still returned (KIP-74).
        PartitionMaxBytes  partition_max_bytes:  int32;
    } tagged {
        /// The replica's directory ID, for the metadata log (KIP-853).
        0 => ReplicaDirectoryId replica_directory_id: uuid @(17..), ignorable;
        /// The high watermark known to the replica; -1 if unknown, `i64::MAX` if not supported (KIP-1166). If the
        /// leader's is higher, it responds immediately.
        1 => HighWatermark      high_watermark:       int64 @(18..) = i64::MAX, ignorable;
    }
    /// Partitions of a topic to remove from the session.
    struct ForgottenTopic, ForgottenTopicView; search matches {
        /// The topic name; replaced by the topic ID in version 13.
        Topic      topic:      string @(..=12), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-516).
        TopicId    topic_id:   uuid @(13..), replaced_by(topic), our_entity(topicId);
        /// The partition indexes.
        Partitions partitions: [int32];
    }
}

message! {
    /// The fetched records. Version 16 adds the addresses of new leaders (KIP-951).
    response FetchResponse, FetchResponseView, FetchResponseEvent:
        key 1, versions 0..=18, flexible 12.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(1..), ignorable;
        /// The error for the whole request.
        ErrorCode      error_code:       error_code @(7..), repeated_in(responses);
        /// The fetch session ID; 0 if there is none (KIP-227).
        SessionId      session_id:       int32 @(7..);
        /// The fetched partitions, by topic; in a session, only those with changes.
        Responses      responses:        [FetchableTopicResponse, FetchableTopicResponseView], has_records;
    } tagged {
        /// Addresses of the brokers in `current_leader` (KIP-951).
        0 => NodeEndpoints node_endpoints: [NodeEndpoint, NodeEndpointView] @(16..);
    }
    /// Fetched partitions of a topic.
    struct FetchableTopicResponse, FetchableTopicResponseView; search matches {
        /// The topic name; replaced by the topic ID in version 13.
        Topic      topic:      string @(..=12), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-516).
        TopicId    topic_id:   uuid @(13..), replaced_by(topic), our_entity(topicId);
        /// The partitions.
        Partitions partitions: [PartitionData, PartitionDataView], has_records;
    }
    /// A fetched partition.
    struct PartitionData, PartitionDataView; search matches {
        /// The partition index.
        PartitionIndex       partition_index:        int32;
        /// The error for this partition.
        ErrorCode            error_code:             error_code;
        /// The high watermark, up to which records are replicated and consumers can read; -1 on error.
        HighWatermark        high_watermark:         int64;
        /// The last stable offset: every transaction before it has ended; -1 if unknown (KIP-98).
        LastStableOffset     last_stable_offset:     int64 @(4..) = -1, ignorable;
        /// The log start offset; -1 if unknown (KIP-107).
        LogStartOffset       log_start_offset:       int64 @(5..) = -1, ignorable;
        /// The aborted transactions in `records`, for read-committed consumers; null for others (KIP-98).
        AbortedTransactions  aborted_transactions:
            [AbortedTransaction, AbortedTransactionView] nullable @(4..), ignorable;
        /// Broker ID of a closer replica to fetch from; -1 to stay with this broker (KIP-392).
        PreferredReadReplica preferred_read_replica: int32 @(11..) = -1, entity(brokerId);
        /// The record batches. The first may start before the requested offset; the last may be cut off.
        Records              records:                records nullable;
    } tagged {
        /// The point where the follower's log diverges from the leader's, to truncate it there (KIP-595).
        0 => DivergingEpoch diverging_epoch: (EpochEndOffset, EpochEndOffsetView) @(12..);
        /// The current leader, if not this broker (KIP-595, KIP-951).
        1 => CurrentLeader  current_leader:  (LeaderIdAndEpoch, LeaderIdAndEpochView) @(12..);
        /// The snapshot to fetch first, if the log no longer has the requested offset (KIP-630).
        2 => SnapshotId     snapshot_id:     (SnapshotId, SnapshotIdView) @(12..);
    }
    /// The end of a leader epoch in the leader's log.
    struct EpochEndOffset, EpochEndOffsetView {
        /// Last leader epoch that is not above the follower's; -1 if the logs agree.
        Epoch     epoch:      int32 = -1;
        /// The offset after the last record of the epoch; -1 if the logs agree.
        EndOffset end_offset: int64 = -1;
    }
    /// The leader of a partition.
    struct LeaderIdAndEpoch, LeaderIdAndEpochView {
        /// Broker ID of the leader; -1 if unknown.
        LeaderId    leader_id:    int32 = -1, entity(brokerId);
        /// The leader epoch; -1 if unknown.
        LeaderEpoch leader_epoch: int32 = -1;
    }
    /// The ID of a metadata log snapshot.
    struct SnapshotId, SnapshotIdView {
        /// The offset after the last record in the snapshot; -1 if there is no snapshot to fetch.
        EndOffset end_offset: int64 = -1;
        /// Leader epoch of the last record in the snapshot.
        Epoch     epoch:      int32 = -1;
    }
    /// An aborted transaction. Read-committed consumers skip the producer's records from `first_offset` to the abort
    /// marker.
    struct AbortedTransaction, AbortedTransactionView {
        /// The producer ID.
        ProducerId  producer_id:  int64, entity(producerId);
        /// Offset of the transaction's first record.
        FirstOffset first_offset: int64;
    }
    uses NodeEndpoint, NodeEndpointView;
}

impl<'a> FetchRequest<'a> {
    /// A consumer's request, without a session. It waits up to 500 ms for a record, and asks for at most 50 MiB.
    ///
    /// The default does not wait, so a loop around it spins.
    #[must_use]
    pub fn new(
        isolation_level: IsolationLevel,
        topics: impl Into<Items<'a, FetchTopic<'a>, FetchTopicView<'a>>>,
    ) -> Self {
        Self {
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: 50 << 20,
            isolation_level: isolation_level.0,
            topics: topics.into(),
            ..Default::default()
        }
    }

    fn identified_in(&self, version: i16) -> bool {
        !self.topics.contains(Search::LostIn(version)) && !self.forgotten_topics_data.contains(Search::LostIn(version))
    }

    fn isolation_known_in(&self) -> i16 {
        if self.isolation_level == IsolationLevel::READ_UNCOMMITTED.0 { 0 } else { 4 }
    }
}

impl FetchTopic<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_lost_unless(|version| is_identified(self.topic, self.topic_id, version >= 13))
    }
}

impl ForgottenTopic<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_lost_unless(|version| is_identified(self.topic, self.topic_id, version >= 13))
    }
}

impl FetchPartition<'_> {
    /// Asks for up to 1 MiB from `fetch_offset` on.
    ///
    /// With the default limit of 0 bytes, the whole response has at most one batch.
    #[must_use]
    pub fn new(partition: i32, fetch_offset: i64) -> Self {
        Self { partition, fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() }
    }
}

/// How far a consumer reads while transactions are open (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct IsolationLevel(pub i8);

impl IsolationLevel {
    /// Up to the high watermark.
    pub const READ_UNCOMMITTED: Self = Self(0);
    /// Up to the last stable offset. Skip aborted batches with [`ReadCommitted`](crate::records::ReadCommitted).
    pub const READ_COMMITTED: Self = Self(1);
}

impl FetchableTopicResponse<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        self.partitions.contains(search)
    }
}

impl PartitionData<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_outcome(self.error_code)
    }
}
