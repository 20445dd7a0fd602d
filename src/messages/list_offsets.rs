//! ListOffsets: finds the first offset, the last offset or the offset for a timestamp.

pub use super::fetch::IsolationLevel;
use crate::Items;
use crate::wire::Search;

message! {
    /// Finds an offset in each partition: the earliest, the latest or the one for a timestamp.
    ///
    /// Version 0 finds only segment boundaries, and returns several offsets. Later versions return one (KIP-79).
    request ListOffsetsRequest, ListOffsetsRequestView, ListOffsetsRequestEvent:
        key 2, versions 0..=11, flexible 6.., listeners broker; since timestamps_known_in {
        /// Broker ID of the follower; -1 for a client, -2 for a debugging client, which any replica answers.
        ReplicaId      replica_id:      int32, preset(-1), entity(brokerId);
        /// 0 read uncommitted, 1 read committed (KIP-98). With 1, the latest offset is the last stable offset,
        /// otherwise the high watermark.
        IsolationLevel isolation_level: int8 @(2..);
        /// The topics.
        Topics         topics:          [ListOffsetsTopic, ListOffsetsTopicView];
        /// How long to wait for tiered storage, in milliseconds (KIP-1075).
        TimeoutMs      timeout_ms:      int32 @(10..), ignorable;
    }
    /// A topic.
    struct ListOffsetsTopic, ListOffsetsTopicView; search matches {
        /// The topic name.
        Name       name:       string, entity(topicName);
        /// The partitions.
        Partitions partitions: [ListOffsetsPartition, ListOffsetsPartitionView];
    }
    /// A partition and the timestamp to look for.
    struct ListOffsetsPartition, ListOffsetsPartitionView; search matches {
        /// The partition index.
        PartitionIndex     partition_index:      int32;
        /// Leader epoch known to the client; -1 skips the check (KIP-320).
        CurrentLeaderEpoch current_leader_epoch: int32 @(4..) = -1, ignorable;
        /// The earliest timestamp to match, in milliseconds since 1970. Or: -1 latest offset, -2 earliest, -3 largest
        /// timestamp (KIP-734), -4 earliest local (KIP-405), -5 latest tiered (KIP-1005), -6 earliest not yet tiered
        /// (KIP-1023).
        Timestamp          timestamp:            int64;
        /// Maximum number of offsets to return.
        MaxNumOffsets      max_num_offsets:      int32 @(..=0) = 1;
    }
}

message! {
    /// The offsets found.
    response ListOffsetsResponse, ListOffsetsResponseView, ListOffsetsResponseEvent:
        key 2, versions 0..=11, flexible 6.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(2..), ignorable;
        /// The result for each topic.
        Topics         topics:           [ListOffsetsTopicResponse, ListOffsetsTopicResponseView];
    }
    /// The result for a topic.
    struct ListOffsetsTopicResponse, ListOffsetsTopicResponseView {
        /// The topic name.
        Name       name:       string, entity(topicName);
        /// The result for each partition.
        Partitions partitions: [ListOffsetsPartitionResponse, ListOffsetsPartitionResponseView];
    }
    /// The result for a partition.
    struct ListOffsetsPartitionResponse, ListOffsetsPartitionResponseView {
        /// The partition index.
        PartitionIndex  partition_index:   int32;
        /// The error for this partition.
        ErrorCode       error_code:        error_code;
        /// Start offsets of the segments last modified at or before the timestamp, highest first.
        OldStyleOffsets old_style_offsets: [int64] @(..=0);
        /// Timestamp of the record at `offset`, in milliseconds since 1970; -1 if not returned.
        Timestamp       timestamp:         int64 @(1..) = -1;
        /// The offset; -1 if none was found.
        Offset          offset:            int64 @(1..) = -1;
        /// Leader epoch of the offset; -1 if unknown (KIP-320).
        LeaderEpoch     leader_epoch:      int32 @(4..) = -1;
    }
}

/// The `timestamp` that asks for the offset after the last readable record.
pub const LATEST: i64 = -1;
/// The `timestamp` that asks for the first offset.
pub const EARLIEST: i64 = -2;
/// The `timestamp` that asks for the record with the largest timestamp, from version 7.
pub const MAX_TIMESTAMP: i64 = -3;
/// The `timestamp` that asks for the first offset on the broker's own disk, from version 8.
pub const EARLIEST_LOCAL: i64 = -4;
/// The `timestamp` that asks for the last offset in tiered storage, from version 9.
pub const LATEST_TIERED: i64 = -5;
/// The `timestamp` that asks for the first offset that is not yet in tiered storage, from version 11.
pub const EARLIEST_PENDING_UPLOAD: i64 = -6;

impl<'a> ListOffsetsRequest<'a> {
    /// A consumer's request, which waits up to 30 seconds for tiered storage.
    #[must_use]
    pub fn new(
        isolation_level: IsolationLevel,
        topics: impl Into<Items<'a, ListOffsetsTopic<'a>, ListOffsetsTopicView<'a>>>,
    ) -> Self {
        Self { isolation_level: isolation_level.0, topics: topics.into(), timeout_ms: 30_000, ..Default::default() }
    }

    fn timestamps_known_in(&self) -> i16 {
        // The usual timestamps are known in version 0, which takes one pass.
        (0..=<Self as crate::Encode>::SCHEMA.versions.1)
            .find(|&version| !self.topics.contains(Search::LostIn(version)))
            .unwrap_or(i16::MAX)
    }
}

impl ListOffsetsTopic<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        self.partitions.contains(search)
    }
}

impl ListOffsetsPartition<'_> {
    /// Asks for [`EARLIEST`], [`LATEST`], or the first record at or after a time in milliseconds since 1970.
    #[must_use]
    pub fn new(partition_index: i32, timestamp: i64) -> Self {
        Self { partition_index, timestamp, ..Default::default() }
    }

    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_lost_unless(|version| match self.timestamp {
            MAX_TIMESTAMP => version >= 7,
            EARLIEST_LOCAL => version >= 8,
            LATEST_TIERED => version >= 9,
            EARLIEST_PENDING_UPLOAD => version >= 11,
            _ => true,
        })
    }
}
