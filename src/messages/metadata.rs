//! Metadata: lists the brokers, and the partitions of topics with their leaders.

use crate::wire::Search;
use crate::{Items, Str, Uuid};

message! {
    /// Requests the brokers, and topics with their partitions.
    request MetadataRequest, MetadataRequestView, MetadataRequestEvent:
        key 3, versions 0..=13, flexible 9.., listeners broker; topics identified_in {
        /// The topics; null for all. In version 0, empty means all and null is invalid.
        Topics                             topics:                                [MetadataRequestTopic, MetadataRequestTopicView] nullable(1..);
        /// Whether the broker may create missing topics, if its config allows that.
        AllowAutoTopicCreation             allow_auto_topic_creation:             bool @(4..) = true, strict_preset(false);
        /// Whether to return the client's allowed operations on the cluster (KIP-430).
        IncludeClusterAuthorizedOperations include_cluster_authorized_operations: bool @(8..=10);
        /// Whether to return the client's allowed operations on each topic (KIP-430).
        IncludeTopicAuthorizedOperations   include_topic_authorized_operations:   bool @(8..);
    }
    /// A topic, by name or by topic ID.
    struct MetadataRequestTopic, MetadataRequestTopicView; search matches {
        /// The topic ID; zero if the name is given (KIP-516).
        TopicId topic_id: uuid @(10..), replaced_by(name), our_entity(topicId);
        /// The topic name; null if the topic ID is given.
        Name    name:     string nullable(10..), entity(topicName);
    }
}

message! {
    /// The brokers, and topics with their partitions.
    response MetadataResponse, MetadataResponseView, MetadataResponseEvent:
        key 3, versions 0..=13, flexible 9.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs              throttle_time_ms:              int32 @(3..), ignorable;
        /// The live brokers.
        Brokers                     brokers:                       [MetadataResponseBroker, MetadataResponseBrokerView];
        /// The cluster ID; null if unknown (KIP-78).
        ClusterId                   cluster_id:                    string nullable @(2..) = null, ignorable, our_entity(clusterId);
        /// ID of the node to send controller requests to; -1 if there is none.
        ControllerId                controller_id:                 int32 @(1..) = -1, ignorable, entity(brokerId);
        /// The topics.
        Topics                      topics:                        [MetadataResponseTopic, MetadataResponseTopicView];
        /// Bit field of the client's allowed operations (KIP-430); `i32::MIN` if not requested.
        ClusterAuthorizedOperations cluster_authorized_operations: int32 @(8..=10) = i32::MIN;
        /// The error for the whole request (KIP-1102).
        ErrorCode                   error_code:                    error_code @(13..), repeated_in(topics);
    }
    /// A broker.
    struct MetadataResponseBroker, MetadataResponseBrokerView {
        /// The node ID.
        NodeId node_id: int32, map_key, entity(brokerId);
        /// The host name.
        Host   host:    string, our_entity(host);
        /// The port.
        Port   port:    int32, our_entity(port);
        /// The rack; null if unknown.
        Rack   rack:    string nullable @(1..) = null, ignorable;
    }
    /// A topic.
    struct MetadataResponseTopic, MetadataResponseTopicView; search matches {
        /// The error for this topic.
        ErrorCode                 error_code:                  error_code;
        /// The topic name; null if the requested topic ID is unknown.
        Name                      name:                        string nullable(12..), map_key, entity(topicName);
        /// The topic ID (KIP-516).
        TopicId                   topic_id:                    uuid @(10..), replaced_by(name), our_entity(topicId);
        /// Whether this is an internal topic, such as `__consumer_offsets`.
        IsInternal                is_internal:                 bool @(1..), ignorable;
        /// The partitions, in no particular order.
        Partitions                partitions:                  [MetadataResponsePartition, MetadataResponsePartitionView];
        /// Bit field of the client's allowed operations (KIP-430); `i32::MIN` if not requested.
        TopicAuthorizedOperations topic_authorized_operations: int32 @(8..) = i32::MIN;
    }
    /// A partition.
    struct MetadataResponsePartition, MetadataResponsePartitionView {
        /// The error for this partition.
        ErrorCode       error_code:       error_code;
        /// The partition index.
        PartitionIndex  partition_index:  int32;
        /// Broker ID of the leader; -1 if there is none.
        LeaderId        leader_id:        int32, entity(brokerId);
        /// The leader epoch; -1 if unknown (KIP-320).
        LeaderEpoch     leader_epoch:     int32 @(7..) = -1, ignorable;
        /// Broker IDs of the replicas.
        ReplicaNodes    replica_nodes:    [int32], entity(brokerId);
        /// Broker IDs of the in-sync replicas.
        IsrNodes        isr_nodes:        [int32], entity(brokerId);
        /// Broker IDs of the offline replicas (KIP-112).
        OfflineReplicas offline_replicas: [int32] @(5..), ignorable, entity(brokerId);
    }
}

/// The first version in which a broker looks up topics by ID.
const FIRST_WITH_IDS: i16 = 12;

impl<'a> MetadataRequest<'a> {
    /// Asks for these topics, and creates none. Needs version 4, because older versions cannot forbid that.
    #[must_use]
    pub fn new(topics: impl Into<Items<'a, MetadataRequestTopic<'a>, MetadataRequestTopicView<'a>>>) -> Self {
        Self { topics: Some(topics.into()), ..Default::default() }
    }

    /// Asks for all topics. The default asks for none. Needs version 1.
    #[must_use]
    pub fn all_topics() -> Self {
        // Versions below 4 need the flag. It has no effect, because the request names no topic.
        Self { topics: None, allow_auto_topic_creation: true, ..Default::default() }
    }

    fn identified_in(&self, version: i16) -> bool {
        let topics = self.topics.unwrap_or_default();
        // If any topic has an ID, the broker ignores all names.
        let is_mixed = || topics.contains(Search::HasTopicId(true)) && topics.contains(Search::HasTopicId(false));
        if version >= FIRST_WITH_IDS { !is_mixed() } else { !topics.contains(Search::LostIn(version)) }
    }
}

impl<'a> MetadataRequestTopic<'a> {
    /// The topic with this name.
    #[must_use]
    pub fn by_name(name: impl Into<Str<'a>>) -> Self {
        Self { name: Some(name.into()), ..Default::default() }
    }

    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        let has_id = self.topic_id != Uuid::ZERO;
        match search {
            Search::HasTopicId(wanted) => has_id == wanted,
            Search::LostIn(..=9) => has_id && self.name.is_none_or(Str::is_empty),
            // These versions have the field, but brokers refuse an ID in it.
            Search::LostIn(10..FIRST_WITH_IDS) => has_id,
            _ => false,
        }
    }
}

impl MetadataResponseTopic<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_outcome(self.error_code)
    }
}
