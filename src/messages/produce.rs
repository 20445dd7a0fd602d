//! Produce: appends records to partitions.

use crate::message::{check_partitions, is_identified};
use crate::wire::Search;
use crate::{EncodeErrorKind, Items};

message! {
    /// Appends records to partitions. Producers send it to the partition leaders.
    ///
    /// Version 3 adds transactions and the current batch format (KIP-98). Since version 12, it also adds the partitions
    /// to the transaction (KIP-890). Version 13 replaces topic names with topic IDs (KIP-516).
    request ProduceRequest, ProduceRequestView, ProduceRequestEvent:
        key 0, versions 0..=13, flexible 9.., listeners broker; topics identified_in; old_transactions last_without_adding;
        distinct topic_data by check_repeats {
        /// The transactional ID; null outside transactions (KIP-98).
        TransactionalId transactional_id: string nullable @(3..) = null, entity(transactionalId);
        /// 0 no response, 1 wait for the leader, -1 wait for all in-sync replicas.
        Acks            acks:             int16, preset(-1);
        /// How long to wait for other replicas, in milliseconds.
        TimeoutMs       timeout_ms:       int32, preset(30_000);
        /// The topics.
        TopicData       topic_data:       [TopicProduceData, TopicProduceDataView], has_records;
    }
    /// The records for a topic.
    struct TopicProduceData, TopicProduceDataView; search matches {
        /// The topic name; replaced by the topic ID in version 13.
        Name          name:           string @(..=12), replaced_by(topic_id), map_key, entity(topicName);
        /// The topic ID (KIP-516).
        TopicId       topic_id:       uuid @(13..), replaced_by(name), map_key, our_entity(topicId);
        /// The partitions.
        PartitionData partition_data: [PartitionProduceData, PartitionProduceDataView], has_records;
    }
    /// The records for a partition.
    struct PartitionProduceData, PartitionProduceDataView; search matches {
        /// The partition index.
        Index   index:   int32;
        /// The records; since version 3, exactly one batch with magic 2.
        Records records: records nullable;
    }
}

message! {
    /// The offsets of the appended records. There is no response if `acks` is 0.
    response ProduceResponse, ProduceResponseView, ProduceResponseEvent:
        key 0, versions 0..=13, flexible 9.. {
        /// The result for each topic.
        Responses      responses:        [TopicProduceResponse, TopicProduceResponseView];
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(1..), ignorable;
    } tagged {
        /// Addresses of the brokers in `current_leader` (KIP-951).
        0 => NodeEndpoints node_endpoints: [NodeEndpoint, NodeEndpointView] @(10..);
    }
    /// The result for a topic.
    struct TopicProduceResponse, TopicProduceResponseView {
        /// The topic name; replaced by the topic ID in version 13.
        Name               name:                string @(..=12), replaced_by(topic_id), map_key, entity(topicName);
        /// The topic ID (KIP-516).
        TopicId            topic_id:            uuid @(13..), replaced_by(name), map_key, our_entity(topicId);
        /// The result for each partition.
        PartitionResponses partition_responses: [PartitionProduceResponse, PartitionProduceResponseView];
    }
    /// The result for a partition.
    struct PartitionProduceResponse, PartitionProduceResponseView {
        /// The partition index.
        Index           index:              int32;
        /// The error for this partition.
        ErrorCode       error_code:         error_code;
        /// Offset of the first appended record; -1 if none was appended.
        BaseOffset      base_offset:        int64;
        /// Append time, in milliseconds since 1970; -1 if the records keep the producer's timestamps (KIP-32).
        LogAppendTimeMs log_append_time_ms: int64 @(2..) = -1, ignorable;
        /// The log start offset; -1 if unknown.
        LogStartOffset  log_start_offset:   int64 @(5..) = -1, ignorable;
        /// The records that made the broker reject the batch (KIP-467).
        RecordErrors    record_errors:
            [BatchIndexAndErrorMessage, BatchIndexAndErrorMessageView] @(8..), ignorable;
        /// The error as text; null if there is none (KIP-467).
        ErrorMessage    error_message:      string nullable @(8..) = null, ignorable, our_entity(errorMessage);
    } tagged {
        /// The current leader, if not this broker (KIP-951).
        0 => CurrentLeader current_leader: (LeaderIdAndEpoch, LeaderIdAndEpochView) @(10..);
    }
    /// A record that made the broker reject the batch.
    struct BatchIndexAndErrorMessage, BatchIndexAndErrorMessageView {
        /// Index of the record in the batch, from 0.
        BatchIndex             batch_index:               int32;
        /// The error for this record as text; null if there is none.
        BatchIndexErrorMessage batch_index_error_message: string nullable = null, our_entity(errorMessage);
    }
    /// The leader of a partition.
    struct LeaderIdAndEpoch, LeaderIdAndEpochView {
        /// Broker ID of the leader; -1 if unknown.
        LeaderId    leader_id:    int32 = -1, entity(brokerId);
        /// The leader epoch; -1 if unknown.
        LeaderEpoch leader_epoch: int32 = -1;
    }
    uses NodeEndpoint, NodeEndpointView;
}

shared! {
    /// The address of a broker.
    struct NodeEndpoint, NodeEndpointView {
        /// The node ID.
        NodeId node_id: int32, map_key, entity(brokerId);
        /// The host name.
        Host   host:    string, our_entity(host);
        /// The port.
        Port   port:    int32, our_entity(port);
        /// The rack; null if unknown.
        Rack   rack:    string nullable = null;
    }
}

/// The first version that identifies topics by ID.
const FIRST_WITH_IDS: i16 = 13;

impl<'a> ProduceRequest<'a> {
    /// A request that waits up to 30 seconds for all in-sync replicas.
    #[must_use]
    pub fn new(topics: impl Into<Items<'a, TopicProduceData<'a>, TopicProduceDataView<'a>>>) -> Self {
        Self { topic_data: topics.into(), ..Default::default() }
    }

    fn identified_in(&self, version: i16) -> bool {
        !self.topic_data.contains(Search::LostIn(version))
    }

    /// Later versions add the partitions to the transaction.
    fn last_without_adding(&self) -> Option<i16> {
        self.transactional_id.map(|_| 11)
    }

    #[inline]
    fn check_repeats(&self, version: i16) -> Result<(), EncodeErrorKind> {
        check_partitions(&self.topic_data, |topic| topic.partition_data.len(), version)
    }
}

impl TopicProduceData<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        if let Search::Repeated(repeats) = search {
            let identity = if repeats.version >= FIRST_WITH_IDS { &self.topic_id.0 } else { self.name.as_bytes() };
            return repeats.stops_in(identity, self.partition_data.len(), || self.partition_data.contains(search));
        }
        search.is_lost_unless(|version| is_identified(self.name, self.topic_id, version >= FIRST_WITH_IDS))
    }
}

impl PartitionProduceData<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        matches!(search, Search::Repeated(repeats) if repeats.stops_at(self.index))
    }
}
