//! UpdateMetadata: updates the metadata that a broker returns to clients; removed with ZooKeeper in Kafka 4.0.

message! {
    /// Tells a broker about other brokers and about partitions. It comes from a ZooKeeper controller or, during a
    /// migration, from a KRaft controller (KIP-866).
    request UpdateMetadataRequest, UpdateMetadataRequestView, UpdateMetadataRequestEvent:
        key 6, versions 0..=8, flexible 6.. {
        /// Node ID of the controller.
        ControllerId             controller_id:              int32, our_entity(brokerId);
        /// Whether the sender is a KRaft controller, during a migration from ZooKeeper (KIP-866).
        isKRaftController        is_kraft_controller:        bool @(8..);
        /// The controller epoch; older ones are rejected.
        ControllerEpoch          controller_epoch:           int32;
        /// The broker epoch, which reveals requests from before a restart; -1 if unknown (KIP-380).
        BrokerEpoch              broker_epoch:               int64 @(5..) = -1, ignorable;
        /// The partitions, each with its topic name.
        UngroupedPartitionStates ungrouped_partition_states:
            [UpdateMetadataPartitionState, UpdateMetadataPartitionStateView] @(..=4);
        /// The partitions by topic.
        TopicStates              topic_states:
            [UpdateMetadataTopicState, UpdateMetadataTopicStateView] @(5..);
        /// The live brokers.
        LiveBrokers              live_brokers:               [UpdateMetadataBroker, UpdateMetadataBrokerView];
    } tagged {
        /// 0 unknown, 1 changed metadata only, 2 all metadata (KIP-866).
        0 => Type type_: int8 @(8..);
    }
    /// A partition.
    struct UpdateMetadataPartitionState, UpdateMetadataPartitionStateView {
        /// The topic name; moved to `topic_states` in version 5.
        TopicName       topic_name:       string @(..=4), ignorable, our_entity(topicName);
        /// The partition index.
        PartitionIndex  partition_index:  int32;
        /// Epoch of the controller that decided this state.
        ControllerEpoch controller_epoch: int32;
        /// Broker ID of the leader; -1 if there is none, -2 if the topic is being deleted.
        Leader          leader:           int32, our_entity(brokerId);
        /// The leader epoch.
        LeaderEpoch     leader_epoch:     int32;
        /// Broker IDs of the in-sync replicas.
        Isr             isr:              [int32], our_entity(brokerId);
        /// The version of the partition's znode.
        ZkVersion       zk_version:       int32;
        /// Broker IDs of the replicas.
        Replicas        replicas:         [int32], our_entity(brokerId);
        /// Broker IDs of the offline replicas (KIP-112).
        OfflineReplicas offline_replicas: [int32] @(4..), ignorable, our_entity(brokerId);
    }
    /// A topic.
    struct UpdateMetadataTopicState, UpdateMetadataTopicStateView {
        /// The topic name.
        TopicName       topic_name:       string, our_entity(topicName);
        /// The topic ID (KIP-516).
        TopicId         topic_id:         uuid @(7..), replaced_by(topic_name), our_entity(topicId);
        /// The partitions.
        PartitionStates partition_states: [UpdateMetadataPartitionState, UpdateMetadataPartitionStateView];
    }
    /// A broker.
    struct UpdateMetadataBroker, UpdateMetadataBrokerView {
        /// The broker ID.
        Id        id:        int32, our_entity(brokerId);
        /// The host name; moved to `endpoints` in version 1.
        V0Host    v0_host:   string @(..=0), ignorable, our_entity(host);
        /// The port; moved to `endpoints` in version 1.
        V0Port    v0_port:   int32 @(..=0), ignorable, our_entity(port);
        /// Addresses of the broker, one per listener.
        Endpoints endpoints: [UpdateMetadataEndpoint, UpdateMetadataEndpointView] @(1..), ignorable;
        /// The rack; null if unknown.
        Rack      rack:      string nullable @(2..), ignorable;
    }
    /// A listener of the broker.
    struct UpdateMetadataEndpoint, UpdateMetadataEndpointView {
        /// The port.
        Port             port:              int32, our_entity(port);
        /// The host name.
        Host             host:              string, our_entity(host);
        /// The listener name.
        Listener         listener:          string @(3..), ignorable;
        /// The security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
        SecurityProtocol security_protocol: int16;
    }
}

message! {
    /// The result of updating the metadata.
    response UpdateMetadataResponse, UpdateMetadataResponseView, UpdateMetadataResponseEvent:
        key 6, versions 0..=8, flexible 6.. {
        /// The error for the whole request.
        ErrorCode error_code: error_code;
    }
}
